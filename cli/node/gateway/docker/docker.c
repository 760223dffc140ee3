// SPDX-License-Identifier: Apache-2.0
#include "docker.h"

#include "proto/base/str.h"

const char *const docker_headers[][2] = {{"Api-Version", ENDPOINT_VERSION},
                                         {"Docker-Experimental", "false"},
                                         /* The classic builder, not BuildKit. */
                                         {"Builder-Version", "1"},
                                         {"Ostype", "linux"},
                                         {"Swarm", "active/manager"},
                                         {NULL, NULL}};

/* The first match wins. A route without a handler is unsupported, and `instead` has the advice. */
static const struct function {
    const char *method, *path;
    void (*handler)(struct call *c);
    const char *instead;
} routes[] = {
    {"GET", "/_ping", docker_ping, NULL},
    {"HEAD", "/_ping", docker_ping, NULL},
    {"GET", "/version", docker_version, NULL},
    {"GET", "/info", docker_info, NULL},
    {"GET", "/plugins", docker_plugins, NULL},
    {"GET", "/plugins/*/json", docker_inspect_plugin, NULL},
    {"POST", "/containers/create", docker_create_container, NULL},
    {"POST", "/containers/prune", docker_prune_containers, NULL},
    {"GET", "/containers/json", docker_list_containers, NULL},
    {"GET", "/containers/*/json", docker_inspect_container, NULL},
    {"GET", "/containers/*/logs", docker_read_logs, NULL},
    {"GET", "/containers/*/top", docker_show_processes, NULL},
    {"GET", "/containers/*/stats", docker_show_stats, NULL},
    {"GET", "/containers/*/changes", docker_show_changes, NULL},
    {"GET", "/containers/*/export", docker_export, NULL},
    {"GET", "/containers/*/archive", docker_read_archive, NULL},
    {"HEAD", "/containers/*/archive", docker_stat_path, NULL},
    {"PUT", "/containers/*/archive", docker_write_archive, NULL},
    {"GET", "/containers/*/attach/ws", NULL, "use 'orlop attach'"},
    {"POST", "/containers/*/attach", docker_attach, NULL},
    {"POST", "/containers/*/exec", docker_create_exec, NULL},
    {"POST", "/containers/*/start", docker_start, NULL},
    {"POST", "/containers/*/stop", docker_stop, NULL},
    {"POST", "/containers/*/restart", docker_restart, NULL},
    {"POST", "/containers/*/kill", docker_kill, NULL},
    {"POST", "/containers/*/wait", docker_wait, NULL},
    {"POST", "/containers/*/pause", docker_pause, NULL},
    {"POST", "/containers/*/unpause", docker_unpause, NULL},
    {"POST", "/containers/*/resize", docker_resize_container, NULL},
    {"POST", "/containers/*/rename", docker_rename, NULL},
    {"POST", "/containers/*/update", docker_update_container, NULL},
    {"GET", "/containers/*/checkpoints", NULL, "use 'orlop snapshot ls'"},
    {"POST", "/containers/*/checkpoints", NULL, "use 'orlop snapshot create --memory'"},
    {"DELETE", "/containers/*", docker_remove_container, NULL},
    {"POST", "/exec/*/start", docker_start_exec, NULL},
    {"POST", "/exec/*/resize", docker_resize_exec, NULL},
    {"GET", "/exec/*/json", docker_inspect_exec, NULL},
    {"GET", "/images/json", docker_list_images, NULL},
    {"POST", "/images/create", docker_pull_or_import_image, NULL},
    {"POST", "/images/load", docker_load_images, NULL},
    {"POST", "/images/prune", docker_prune_images, NULL},
    {"GET", "/images/get", docker_save_images, NULL},
    {"GET", "/images/search", NULL, "search on the registry's website"},
    {"GET", "/images/*/json", docker_inspect_image, NULL},
    {"GET", "/images/*/get", docker_save_image, NULL},
    {"GET", "/images/*/history", docker_show_history, NULL},
    {"POST", "/images/*/tag", docker_tag_image, NULL},
    {"POST", "/images/*/push", docker_push_image, NULL},
    {"DELETE", "/images/*", docker_remove_image, NULL},
    {"GET", "/networks", docker_list_networks, NULL},
    {"GET", "/networks/", docker_list_networks, NULL},
    {"GET", "/networks/*", docker_inspect_network, NULL},
    {"POST", "/networks/create", docker_create_network, NULL},
    {"POST", "/networks/prune", docker_prune_networks, NULL},
    {"POST", "/networks/*/connect", docker_connect_network, NULL},
    {"POST", "/networks/*/disconnect", docker_disconnect_network, NULL},
    {"DELETE", "/networks/*", docker_remove_network, NULL},
    {"GET", "/volumes", docker_list_volumes, NULL},
    {"GET", "/volumes/*", docker_inspect_volume, NULL},
    {"POST", "/volumes/create", docker_create_volume, NULL},
    {"POST", "/volumes/prune", docker_prune_volumes, NULL},
    {"PUT", "/volumes/*", NULL, "a volume cannot be updated"},
    {"DELETE", "/volumes/*", docker_remove_volume, NULL},
    {"GET", "/events", docker_follow_events, NULL},
    {"GET", "/system/df", docker_show_disk_usage, NULL},
    {"POST", "/auth", docker_login, NULL},
    {"GET", "/distribution/*/json", docker_inspect_distribution, NULL},
    {"POST", "/build", docker_build, NULL},
    {"POST", "/build/prune", docker_prune_builds, NULL},
    {"POST", "/build/cancel", NULL, "disconnect to cancel a build"},
    {"POST", "/session", NULL, "BuildKit is not available; set DOCKER_BUILDKIT=0"},
    {"POST", "/grpc", NULL, "BuildKit is not available; set DOCKER_BUILDKIT=0"},
    {"POST", "/commit", docker_commit, NULL},
    {"GET", "/swarm", docker_inspect_swarm, NULL},
    {"GET", "/swarm/unlockkey", docker_show_unlock_key, NULL},
    {"POST", "/swarm/init", docker_init_swarm, NULL},
    {"POST", "/swarm/join", docker_join_swarm, NULL},
    {"POST", "/swarm/leave", docker_leave_swarm, NULL},
    {"POST", "/swarm/update", docker_update_swarm, NULL},
    {"POST", "/swarm/unlock", docker_unlock_swarm, NULL},
    {"GET", "/nodes", docker_list_nodes, NULL},
    {"GET", "/nodes/*", docker_inspect_node, NULL},
    {"POST", "/nodes/*/update", docker_update_node, NULL},
    {"DELETE", "/nodes/*", docker_remove_node, NULL},
    {"GET", "/services", docker_list_services, NULL},
    {"POST", "/services/create", docker_create_service, NULL},
    {"GET", "/services/*/logs", docker_read_service_logs, NULL},
    {"GET", "/services/*", docker_inspect_service, NULL},
    {"POST", "/services/*/update", docker_update_service, NULL},
    {"DELETE", "/services/*", docker_remove_service, NULL},
    {"GET", "/tasks", docker_show_tasks, NULL},
    {"GET", "/tasks/*/logs", docker_read_task_logs, NULL},
    {"GET", "/tasks/*", docker_show_tasks, NULL},
    {"GET", "/secrets", docker_list_secrets_or_configs, NULL},
    {"POST", "/secrets/create", docker_create_secret_or_config, NULL},
    {"GET", "/secrets/*", docker_inspect_secret_or_config, NULL},
    {"POST", "/secrets/*/update", docker_update_secret_or_config, NULL},
    {"DELETE", "/secrets/*", docker_remove_secret_or_config, NULL},
    {"GET", "/configs", docker_list_secrets_or_configs, NULL},
    {"POST", "/configs/create", docker_create_secret_or_config, NULL},
    {"GET", "/configs/*", docker_inspect_secret_or_config, NULL},
    {"POST", "/configs/*/update", docker_update_secret_or_config, NULL},
    {"DELETE", "/configs/*", docker_remove_secret_or_config, NULL},
};

static const struct function *find_route(const char *method, const char *path,
                                         char name[static ENDPOINT_NAME_MAX]) {
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (str_eq(routes[i].method, method) && endpoint_matches(routes[i].path, path, name))
            return &routes[i];
    return NULL;
}

bool docker_has_streamed_body(const struct http_request *r) {
    char name[ENDPOINT_NAME_MAX];
    const char *rest = endpoint_strip_api_version(http_path(r), NULL);
    const struct function *f = rest ? find_route(http_method(r), rest, name) : NULL;
    return f && (f->handler == docker_build || f->handler == docker_load_images ||
                 f->handler == docker_pull_or_import_image || f->handler == docker_write_archive);
}

static void refuse_path(struct call *c) {
    struct err err = {0};
    const char *path = endpoint_strip_api_version(http_path(c->http), &err);
    if (path)
        call_refuse(c, 404, "page not found");
    else
        call_fail(c, &err);
}

static void refuse_unsupported(struct call *c) {
    char name[ENDPOINT_NAME_MAX];
    const char *path = endpoint_strip_api_version(http_path(c->http), NULL);
    const struct function *f = find_route(http_method(c->http), path, name);
    call_refuse(c, 501, "not supported by Orlop's Docker API: %s", f->instead);
}

void docker_serve(void *orlop, struct http_request *http) {
    char name[ENDPOINT_NAME_MAX] = "";
    const char *path = endpoint_strip_api_version(http_path(http), NULL);
    const struct function *f = path ? find_route(http_method(http), path, name) : NULL;
    call_begin(orlop, http, name, !f ? refuse_path : f->handler ? f->handler : refuse_unsupported);
}
