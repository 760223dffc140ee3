// SPDX-License-Identifier: Apache-2.0
/* The Docker Engine API: the dispatcher and the endpoint handlers, grouped by file. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_DOCKER_H
#define ORLOP_CLI_GATEWAY_DOCKER_DOCKER_H

#include "api.pb-c.h"
#include "cli/node/gateway/server/call.h"

extern const char *const docker_headers[][2]; /* sent with every response */

/* Dispatches a request. ORLOP is a struct orlop. */
void docker_serve(void *orlop, struct http_request *http);

/* True if the endpoint streams its request body, with no size limit. */
bool docker_has_streamed_body(const struct http_request *r);

/* system.c */
void docker_ping(struct call *c);
void docker_version(struct call *c);
void docker_info(struct call *c);
void docker_set_root_dir(const char *path); /* for `info`; PATH must stay valid */
void docker_plugins(struct call *c);
void docker_inspect_plugin(struct call *c);
/* Fetches the node list into *RET if HOST, a `HostConfig`, sets CPUs; otherwise *RET is NULL. */
void docker_fetch_nodes_for_cpu_check(struct call *c, const json_t *host,
                                      const Orlop__NodeListAnswer **ret, struct err *why);
/* Sends an error and returns false if NODE ("": every node) has too few CPUs. */
must_use bool docker_check_cpu_limit(struct call *c, const json_t *host,
                                     const Orlop__NodeListAnswer *all, const char *node);

/* containers.c */
void docker_list_containers(struct call *c);
void docker_inspect_container(struct call *c);
/* Lists all containers for THEN, which takes the list. Takes over C's `data` and `fini`. */
void docker_fetch_container_list(struct call *c, bool sizes,
                                 void (*then)(struct call *c, json_t *list,
                                              const Orlop__VolumeListAnswer *volumes));
/* Looks up the container in the request path ("web", "/web" or an ID). Sends a 404 if there is none. */
void docker_find_container(struct call *c, const Orlop__TaskInspectAnswer **ret);

/* events.c, logs.c */
void docker_follow_events(struct call *c);
/* Emit a worker-generated container event. TAKE MORE (attributes, or NULL). ACTOR is from docker_event_actor. */
void docker_emit_container_event(struct call *c, const Orlop__TaskInfo *t, const char *action,
                                 json_t *more);
void docker_emit_actor_event(struct orlop *o, const json_t *actor, const char *action,
                             json_t *more);
void docker_read_logs(struct call *c);
/* Serves `attach` with `logs`, or for a second client. Takes over C's `data` and `fini`. */
void docker_attach_logs(struct call *c, bool follow);
/* The logs of a service or task. docker_stream_swarm_logs takes over C's `data` and `fini`. */
struct docker_source {
    const char *app, *service, *task; /* TASK NULL: all */
    bool tty;
};
void docker_stream_swarm_logs(struct call *c, const struct docker_source *source);
/* Parses a timestamp parameter; 0 if absent. False: an error response was sent. */
must_use bool docker_parse_time_query(struct call *c, const char *name, int64_t *ret_ns);

/* stats.c */
void docker_show_processes(struct call *c);
void docker_show_changes(struct call *c);
void docker_show_stats(struct call *c);

/* lifecycle.c */
/* A request to apply VERB to the container *NAME, with a new request ID. It borrows APP and NAME. */
Orlop__AppLifeRequest docker_make_lifecycle_request(struct call *c, Orlop__LifeVerb verb,
                                                    const char *app, const char **name);
void docker_start(struct call *c);
void docker_stop(struct call *c);
void docker_restart(struct call *c);
void docker_kill(struct call *c);
void docker_pause(struct call *c);
void docker_unpause(struct call *c);
void docker_rename(struct call *c);
void docker_remove_container(struct call *c);
/* True if T has --rm and has exited, so its removal is certain. */
bool docker_is_due_for_auto_remove(const Orlop__TaskInfo *t);
/* Removes a standalone container's app. A missing app is not an error. */
void docker_remove_app(struct call *c, const char *app, bool volumes,
                       const Orlop__WriteAnswer **ret);

/* create.c, wait.c */
void docker_create_container(struct call *c);
/* Sends an error and returns false if NAME is not a valid container name. */
must_use bool docker_check_container_name(struct call *c, const char *name);
void docker_wait(struct call *c);
/* Frees earlier responses, and inspects the container NAME once its mark differs from SEEN, or after HOLD_MS.
 * *RET becomes NULL if it does not exist. */
void docker_poll_container(struct call *c, const char *name, uint64_t seen, uint32_t hold_ms,
                           const Orlop__TaskInspectAnswer **ret);

/* exec.c */
void docker_create_exec(struct call *c);
void docker_start_exec(struct call *c);
void docker_inspect_exec(struct call *c);
void docker_resize_exec(struct call *c);
json_t *docker_active_exec_ids(struct orlop *o, const char *container); /* unfinished execs */
void docker_attach(struct call *c);
void docker_resize_container(struct call *c);
/* For T, which is about to start: the kind of client that is waiting to attach. */
Orlop__Client docker_claim_waiting_attach(struct orlop *o, const Orlop__TaskInfo *t,
                                          const Orlop__Service *spec);

/* update.c */
void docker_update_container(struct call *c);
void docker_connect_network(struct call *c);
void docker_disconnect_network(struct call *c);
void docker_remove_link(struct call *c);

/* build.c, commit.c, disk_usage.c */
void docker_build(struct call *c);
void docker_prune_builds(struct call *c);
void docker_commit(struct call *c);
void docker_read_changes_query(struct call *c, struct strv *ret); /* of the query, line by line */
const char *docker_query_text(struct call *c, const char *name); /* for JSON; NULL: it is missing */
void docker_show_disk_usage(struct call *c);
/* Maps each image digest and volume name to the number of CONTAINERS that use it. */
json_t *docker_count_image_and_volume_refs(const json_t *containers);

/* prune.c */
void docker_prune_containers(struct call *c);
void docker_prune_images(struct call *c);
void docker_prune_networks(struct call *c);
void docker_prune_volumes(struct call *c);

/* registry.c */
void docker_login(struct call *c);
void docker_inspect_distribution(struct call *c);
void docker_pull_image(struct call *c);
void docker_push_image(struct call *c);
/* Writes a JSON progress line. TAKES LINE. */
void docker_write_progress(struct call *c, json_t *line);
void docker_end_progress(struct call *c, const char *error); /* NULL: none */
/* Decodes a base64 JSON header as a new reference. NULL if absent, or after sending an error response. */
json_t *docker_decode_json_header(struct call *c, const char *name);
/* Reads `X-Registry-Auth` for IMAGE's registry; *RET is NULL if absent. False: an error response was sent. */
must_use bool docker_read_registry_auth(struct call *c, const char *image,
                                        Orlop__RegistryLogin **ret);

/* images.c */
/* Joins NAME with TAG, which is a tag, a digest or NULL. */
char *docker_join_image_reference(struct call *c, const char *name, const char *tag);
/* An untagged image is created under a temporary name. docker_untag_image removes it, then runs NEXT. */
char *docker_random_image_tag(struct call *c);
void docker_untag_image(struct call *c, char *name, void (*next)(struct call *c));
json_t *docker_removed_images(const Orlop__ImageRemoveAnswer *a);
void docker_pull_or_import_image(struct call *c);
void docker_tag_image(struct call *c);
void docker_remove_image(struct call *c);
void docker_save_image(struct call *c);
void docker_save_images(struct call *c);

/* import.c */
void docker_load_images(struct call *c);
void docker_import_image(struct call *c);

/* archive.c */
void docker_stat_path(struct call *c);
void docker_read_archive(struct call *c);
void docker_write_archive(struct call *c);
void docker_export(struct call *c);

/* resource_write.c */
/* FROM is an object of strings, or NULL. The result lives as long as C's responses. */
Orlop__KeyValue **docker_json_to_key_values(struct call *c, json_t *from, size_t *ret_n);
/* Creates the default network if APP uses it. *WHY is -EEXIST if it already exists. */
void docker_ensure_bridge_network(struct call *c, const Orlop__App *app,
                                  const Orlop__WriteAnswer **ret, struct err *why);
void docker_create_network(struct call *c);
void docker_remove_network(struct call *c);
void docker_create_volume(struct call *c);
void docker_remove_volume(struct call *c);

/* resource_read.c */
void docker_list_images(struct call *c);
void docker_inspect_image(struct call *c);
void docker_show_history(struct call *c);
void docker_fetch_networks(struct call *c, const Orlop__NetworkListAnswer **ret); /* all */
void docker_list_networks(struct call *c);
void docker_inspect_network(struct call *c);
void docker_list_volumes(struct call *c);
void docker_inspect_volume(struct call *c);

/* services.c, service_write.c */
void docker_list_services(struct call *c);
void docker_inspect_service(struct call *c);
void docker_show_tasks(struct call *c);
void docker_read_service_logs(struct call *c);
void docker_read_task_logs(struct call *c);
void docker_create_service(struct call *c);
void docker_update_service(struct call *c);
void docker_remove_service(struct call *c);

/* nodes.c */
json_t *docker_swarm_info(const Orlop__NodeListAnswer *all); /* for `info` */
void docker_inspect_swarm(struct call *c);
void docker_init_swarm(struct call *c);
void docker_update_swarm(struct call *c);
void docker_unlock_swarm(struct call *c);
void docker_join_swarm(struct call *c);
void docker_show_unlock_key(struct call *c);
void docker_leave_swarm(struct call *c);
void docker_list_nodes(struct call *c);
void docker_inspect_node(struct call *c);
void docker_update_node(struct call *c);
void docker_remove_node(struct call *c);
/* Swarm's optimistic locking: sends an error and returns false unless the request's version is NOW. */
must_use bool docker_check_object_version(struct call *c, uint64_t now);

/* secrets.c: secrets or configs, as the path says */
void docker_list_secrets_or_configs(struct call *c);
void docker_inspect_secret_or_config(struct call *c);
void docker_create_secret_or_config(struct call *c);
void docker_update_secret_or_config(struct call *c);
void docker_remove_secret_or_config(struct call *c);

#endif
