// SPDX-License-Identifier: Apache-2.0
/* cli/http/docker.h - Docker's API: the table of its functions, and their handlers, a file for each group.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_CLI_HTTP_DOCKER_H
#define ORLOP_CLI_HTTP_DOCKER_H

#include "api.pb-c.h"
#include "call.h"

extern const char *const docker_headers[][2]; /* of every answer */

/* Answer HTTP, whatever it asks. ORLOP: struct orlop. */
void docker_serve(void *orlop, struct http_request *http);

/* Is the body for whom it is sent to, however long it is? */
bool docker_streams(const char *method, const char *path);

/* system.c */
void docker_ping(struct call *c);
void docker_version(struct call *c);
void docker_info(struct call *c);
void docker_plugins(struct call *c);
void docker_plugin(struct call *c);
/* HOST, a `HostConfig`, may want processors: then *RET is asked for, else NULL. */
void docker_ask_cpus(struct call *c, const json_t *host, const Orlop__NodeListAnswer **ret,
                     struct err *why);
/* False: NODE, or where that is "" any, has fewer, and it is answered. */
must_use bool docker_check_cpus(struct call *c, const json_t *host,
                                const Orlop__NodeListAnswer *all, const char *node);

/* containers.c */
void docker_list_containers(struct call *c);
void docker_inspect_container(struct call *c);
/* All of them as a list has them, which THEN takes; from there on `data` and `fini` of C are its own. */
void docker_gather_containers(struct call *c, bool sizes,
                              void (*then)(struct call *c, json_t *list,
                                           const Orlop__VolumeListAnswer *volumes));
/* The container that the path names: "web", "/web", an id. The client gets a 404 where there is none. */
void docker_find_container(struct call *c, const Orlop__TaskInspectAnswer **ret);

/* events.c, logs.c */
void docker_follow_events(struct call *c);
/* An event of a container that Orlop does not know of. MORE, attributes or NULL, is taken. ACTOR: docker_actor. */
void docker_tell(struct call *c, const Orlop__TaskInfo *t, const char *action, json_t *more);
void docker_tell_of(struct orlop *o, const json_t *actor, const char *action, json_t *more);
void docker_read_logs(struct call *c);
/* For `attach` with `logs`, and for who is not the first there. From there on `data` and `fini` of C are its own. */
void docker_attach_logs(struct call *c, bool follow);
/* Of a service, or of one of its tasks. From there on `data` and `fini` of C are its own. */
struct docker_source {
    const char *app, *service, *task; /* TASK NULL: all */
    bool tty;
};
void docker_read_logs_of(struct call *c, const struct docker_source *source);
/* A point in time in the query, as clients write it; 0 where it is missing. False: it is wrong, and answered. */
must_use bool docker_time(struct call *c, const char *name, int64_t *ret_ns);

/* live.c */
void docker_show_processes(struct call *c);
void docker_show_changes(struct call *c);
void docker_show_stats(struct call *c);

/* life.c */
void docker_start(struct call *c);
void docker_stop(struct call *c);
void docker_restart(struct call *c);
void docker_kill(struct call *c);
void docker_pause(struct call *c);
void docker_unpause(struct call *c);
void docker_rename(struct call *c);
void docker_remove_container(struct call *c);
/* T has --rm, and has run to its end: it goes, whatever is said to it. */
bool docker_is_leaving(const Orlop__TaskInfo *t);
/* Of a container by itself; where there is none it is gone already. */
void docker_remove_app(struct call *c, char *app, bool volumes, const Orlop__WriteAnswer **ret);

/* create.c, wait.c */
void docker_create_container(struct call *c);
/* False: no container is called so, and it is answered. */
must_use bool docker_check_name(struct call *c, const char *name);
void docker_wait(struct call *c);

/* exec.c */
void docker_make_exec(struct call *c);
void docker_start_exec(struct call *c);
void docker_inspect_exec(struct call *c);
void docker_resize_exec(struct call *c);
json_t *docker_exec_ids(struct orlop *o, const char *container); /* of those that are not over */
void docker_attach(struct call *c);
void docker_resize_container(struct call *c);
/* T is about to be started: who waits for it at ATTACH? */
Orlop__Client docker_expect_client(struct orlop *o, const Orlop__TaskInfo *t,
                                   const Orlop__Service *spec);

/* amend.c */
void docker_update_container(struct call *c);
void docker_connect(struct call *c);
void docker_disconnect(struct call *c);
void docker_remove_link(struct call *c);

/* build.c, commit.c, usage.c */
void docker_build(struct call *c);
void docker_prune_builds(struct call *c);
void docker_commit(struct call *c);
void docker_read_changes(struct call *c, struct strv *ret);      /* of the query, line by line */
const char *docker_query_text(struct call *c, const char *name); /* for JSON; NULL: it is missing */
void docker_show_usage(struct call *c);
/* Of a list of containers: an image's digest, a volume's name -> how many have it. */
json_t *docker_count_users(const json_t *containers);

/* prune.c */
void docker_prune_containers(struct call *c);
void docker_prune_images(struct call *c);
void docker_prune_networks(struct call *c);
void docker_prune_volumes(struct call *c);

/* registry.c */
void docker_login(struct call *c);
void docker_ask_registry(struct call *c);
void docker_pull_image(struct call *c);
void docker_push_image(struct call *c);
/* A line of an answer that tells of progress. LINE is taken. */
void docker_say(struct call *c, json_t *line);
/* The header NAME, a JSON object in base64: a new reference. NULL: there is none, or it is wrong, and answered. */
json_t *docker_read_header(struct call *c, const char *name);
/* `X-Registry-Auth`, for the registry of IMAGE; *RET is NULL without one. False: it is wrong, and answered. */
must_use bool docker_read_login(struct call *c, const char *image, Orlop__RegistryLogin **ret);

/* images.c */
/* Of "nginx" and "1.25", or a digest, or NULL. */
char *docker_image_name(struct call *c, const char *name, const char *tag);
/* An image that its client gives no name is made under one of ours, which it loses then. NEXT goes on after that. */
char *docker_unnamed(struct call *c);
void docker_drop_name(struct call *c, char *name, void (*next)(struct call *c));
json_t *docker_removed_images(const Orlop__ImageRemoveAnswer *a);
void docker_create_image(struct call *c);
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

/* make.c */
/* FROM: an object of texts, or NULL. They live as the answers of C do. */
Orlop__KeyValue **docker_read_pairs(struct call *c, json_t *from, size_t *ret_n);
/* Where APP is in the network of those that name none: that is made; -EEXIST in *WHY: it is there. */
void docker_make_bridge(struct call *c, const Orlop__App *app, void *ret, struct err *why);
void docker_create_network(struct call *c);
void docker_remove_network(struct call *c);
void docker_create_volume(struct call *c);
void docker_remove_volume(struct call *c);

/* things.c */
void docker_list_images(struct call *c);
void docker_inspect_image(struct call *c);
void docker_show_history(struct call *c);
void docker_ask_networks(struct call *c, const Orlop__NetworkListAnswer **ret); /* all */
void docker_list_networks(struct call *c);
void docker_inspect_network(struct call *c);
void docker_list_volumes(struct call *c);
void docker_inspect_volume(struct call *c);

/* services.c, deploy.c */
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
void docker_leave_swarm(struct call *c);
void docker_list_nodes(struct call *c);
void docker_inspect_node(struct call *c);
void docker_update_node(struct call *c);
void docker_remove_node(struct call *c);
/* Who changes something of a swarm names the version that it has read. False: that is not NOW, and it is answered. */
must_use bool docker_check_version(struct call *c, uint64_t now);

/* contents.c: secrets or configs, as the path says */
void docker_list_contents(struct call *c);
void docker_inspect_content(struct call *c);
void docker_create_content(struct call *c);
void docker_update_content(struct call *c);
void docker_remove_content(struct call *c);

#endif
