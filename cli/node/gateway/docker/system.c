// SPDX-License-Identifier: Apache-2.0
/* The ping, version, info and plugin endpoints. */
#include <stdio.h>
#include <sys/utsname.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/output/render.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

/* The Docker version whose API this implements, because clients compare it with Docker's versions.
 * Orlop's own version is listed under Components. */
#define ENGINE_VERSION "26.1.0-orlop"

void docker_ping(struct call *c) {
    call_respond_text(c, 200, "text/plain; charset=utf-8", "OK");
}

static const char *go_architecture(const char *machine) {
    if (str_eq(machine, "x86_64")) return "amd64";
    return str_eq(machine, "aarch64") ? "arm64" : machine;
}

static void respond_version(struct call *c) {
    const Orlop__VersionAnswer *v = *(const Orlop__VersionAnswer **) c->data;
    struct utsname u;
    ensure(uname(&u) == 0);
    const char *arch = go_architecture(u.machine);
    json_t *engine =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:s, s:s, s:s}}", "Name", "Engine", "Version",
                  ENGINE_VERSION, "Details", "ApiVersion", ENDPOINT_VERSION, "MinAPIVersion",
                  ENDPOINT_VERSION_OLDEST, "Arch", arch, "Os", "linux", "KernelVersion", u.release);
    docker_add_defaults(
        json_object_get(engine, "Details"),
        "{'BuildTime': '', 'Experimental': 'false', 'GitCommit': '', 'GoVersion': ''}");
    call_respond(
        c, 200,
        json_pack("{s:{s:s}, s:[o, {s:s, s:s}], s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}",
                  "Platform", "Name", "Orlop", "Components", engine, "Name", "Orlop", "Version",
                  v->version, "Version", ENGINE_VERSION, "ApiVersion", ENDPOINT_VERSION,
                  "MinAPIVersion", ENDPOINT_VERSION_OLDEST, "Os", "linux", "Arch", arch,
                  "KernelVersion", u.release, "GitCommit", "", "GoVersion", "", "BuildTime", ""));
}

void docker_version(struct call *c) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__VersionAnswer **version = c->data = need(arena_alloc(&c->arena, sizeof *version));
    call_request(c, ORLOP__METHOD__VERSION, &q, version);
    call_then(c, respond_version);
}

void docker_plugins(struct call *c) {
    call_respond(c, 200, json_array());
}

void docker_inspect_plugin(struct call *c) {
    call_refuse(c, 404, "plugin \"%s\" not found", c->name);
}

/* --- processors -------------------------------------------------------------------------------- */

void docker_fetch_nodes_for_cpu_check(struct call *c, const json_t *host,
                                      const Orlop__NodeListAnswer **ret, struct err *why) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    if (schema_integer(host, "NanoCpus") > 0) /* optional: tenants cannot list nodes */
        call_try(c, ORLOP__METHOD__NODE_LIST, &q, ret, why);
}

bool docker_check_cpu_limit(struct call *c, const json_t *host, const Orlop__NodeListAnswer *all,
                            const char *node) {
    uint64_t max_millis = 0;
    for (size_t i = 0; all && i < all->n_nodes; i++) {
        const Orlop__NodeInfo *n = all->nodes[i];
        if (n->inventory && (!*node || str_eq(n->name, node)) &&
            n->inventory->cpu_millis > max_millis)
            max_millis = n->inventory->cpu_millis;
    }
    if (!max_millis || (uint64_t) schema_integer(host, "NanoCpus") / 1000000 <= max_millis)
        return true;
    call_refuse(c, 400, "range of CPUs is from 0.01 to %.2f, as there are only %g CPUs available",
                (double) max_millis / 1000, (double) max_millis / 1000);
    return false;
}

/* --- info -------------------------------------------------------------------------------------- */

static const char *root_dir; /* NULL: the clients are containers or remote */

void docker_set_root_dir(const char *path) {
    root_dir = path;
}

struct info {
    const Orlop__NodeListAnswer *nodes;
    const Orlop__TaskListAnswer *tasks;
    const Orlop__ImageListAnswer *images;
};

struct totals {
    int containers, running, paused, stopped, unknown;
    uint64_t cpu_millis, memory_bytes;
};

static struct totals count_totals(const struct info *i) {
    struct totals t = {0};
    for (size_t k = 0; k < i->tasks->n_tasks; k++) {
        const char *state = render_container_state(i->tasks->tasks[k]);
        if (!render_is_current(i->tasks->tasks[k])) continue;
        t.containers++;
        t.running += str_eq(state, "running");
        t.unknown += str_eq(state, "unknown");
        t.paused += str_eq(state, "paused");
        t.stopped +=
            str_eq(state, "exited") || str_eq(state, "created") || str_eq(state, "restarting");
    }
    for (size_t k = 0; k < i->nodes->n_nodes; k++) {
        const Orlop__Inventory *has = i->nodes->nodes[k]->inventory;
        if (!has || !str_eq(i->nodes->nodes[k]->state, "up")) continue;
        t.cpu_millis += has->cpu_millis;
        t.memory_bytes += has->memory_bytes;
    }
    return t;
}

static void add_engine_settings(json_t *to, const Orlop__NodeListAnswer *nodes) {
    const Orlop__Inventory *first = nodes->n_nodes ? nodes->nodes[0]->inventory : NULL;
    bool v2 = first && str_eq(first->cgroup_mode, "v2");
    json_auto_t *more = need(json_pack(
        "{s:s, s:s, s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:s, s:{s:{}}, s:[s], s:[], s:[], s:s, "
        "s:o}",
        "CgroupDriver", "cgroupfs", "CgroupVersion", v2 ? "2" : "1", "SwapLimit", 1, "CpuCfsPeriod",
        1, "CPUShares", 1, "CPUSet", 1, "OomKillDisable", !v2, "Debug", 0, "ExperimentalBuild", 0,
        "LiveRestoreEnabled", 1, "DefaultRuntime", "runc", "Runtimes", "runc", "SecurityOptions",
        "name=seccomp,profile=builtin", "Labels", "DriverStatus", "IndexServerAddress",
        "https://index.docker.io/v1/", "SystemTime", docker_json_timestamp(clock_unix_ms())));
    ensure(json_object_update(to, more) == 0);
    docker_add_defaults(
        to,
        "{'InitBinary': 'orlop-init', 'Isolation': '', 'KernelMemoryTCP': false,"
        "'RegistryConfig': {'InsecureRegistryCIDRs': ['127.0.0.0/8'], 'IndexConfigs': {'docker.io':"
        "{'Name': 'docker.io', 'Mirrors': [], 'Secure': true, 'Official': true}}}}");
}

/* Totals cover the whole cluster. The hostname, kernel and architecture are this node's. */
static void respond_info(struct call *c) {
    const struct info *i = c->data;
    struct totals t = count_totals(i);
    struct utsname u;
    ensure(uname(&u) == 0);
    json_t *j = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "ID", u.nodename, "Name",
                          u.nodename, "ServerVersion", ENGINE_VERSION, "OSType", "linux",
                          "OperatingSystem", "Linux", "Architecture", u.machine, "KernelVersion",
                          u.release, "Driver", "overlay2", "LoggingDriver", "json-file");
    json_t *more = json_pack(
        "{s:i, s:i, s:i, s:i, s:i, s:i, s:I, s:b, s:b, s:b, s:b, s:n, s:{s:[s], s:[s, s, s, s], "
        "s:n, s:[s, "
        "s, s]}, "
        "s:o}",
        "Containers", t.containers, "ContainersRunning", t.running, "ContainersPaused", t.paused,
        "ContainersStopped", t.stopped, "Images", (int) i->images->n_images, "NCPU",
        (int) (t.cpu_millis / 1000), "MemTotal", (json_int_t) t.memory_bytes, "MemoryLimit", 1,
        "CpuCfsQuota", 1, "PidsLimit", 1, "IPv4Forwarding", 1, "Warnings", "Plugins", "Volume",
        "local", "Network", "bridge", "host", "null", "overlay", "Authorization", "Log",
        "json-file", "journald", "syslog", "Swarm", docker_swarm_info(i->nodes));
    ensure(j && more && json_object_update(j, more) == 0);
    json_decref(more);
    add_engine_settings(j, i->nodes);
    if (t.unknown)
        create_set(
            j, "Warnings",
            json_pack("[o]", json_sprintf(
                                 "WARNING: containers in an unknown state on unreachable nodes: %d",
                                 t.unknown)));
    if (root_dir && str_is_utf8(root_dir, strlen(root_dir)))
        ensure(json_object_set_new(j, "DockerRootDir", json_string(root_dir)) == 0);
    call_respond(c, 200, j);
}

void docker_info(struct call *c) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__ImageListRequest images = ORLOP__IMAGE_LIST_REQUEST__INIT;
    Orlop__TaskListRequest all = ORLOP__TASK_LIST_REQUEST__INIT;
    struct info *i = c->data = need(arena_alloc(&c->arena, sizeof *i));
    all.all = true;
    call_request(c, ORLOP__METHOD__NODE_LIST, &q, &i->nodes);
    call_request(c, ORLOP__METHOD__TASK_LIST, &all, &i->tasks);
    call_request(c, ORLOP__METHOD__IMAGE_LIST, &images, &i->images);
    call_then(c, respond_info);
}
