// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/counters.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/core/pending_call.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/dirs.h"
#include "agent/traffic/meters.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/container/cgroup_counters.h"
#include "runtime/linux/self_usage.h"
#include "runtime/net/net.h"

enum { COUNTERS_TEXT_MAX = 16 << 20 };
/* A line of /proc/net/dev has eight numbers for each direction; bytes, packets, errors and drops are the first of them. */
enum { LINK_NUMBERS = 16, LINK_SENT = 8, LINK_KINDS = 4 };

/* --- in the thread pool ----------------------------------------------------------------------- */

static char *read_proc_file(const char *path) {
    char *text = NULL;
    return fd_read_file(AT_FDCWD, path, COUNTERS_TEXT_MAX, &text, NULL) < 0 ? NULL : text;
}

/* Maps each interface name to its counters in TEXT. Interfaces dropped by an allocation failure are
 * reported as unknown. */
static void index_net_dev_lines(char *text, struct map *ret) {
    char *rest;
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *colon = strchr(line, ':');
        if (!colon) continue;
        *colon = '\0';
        (void) map_set(ret, line + strspn(line, " "), colon + 1);
    }
}

static void add_interface_counters(char *numbers, int64_t sum[static LINK_NUMBERS]) {
    for (size_t i = 0; i < LINK_NUMBERS; i++) sum[i] += strtoll(numbers, &numbers, 10);
}

static void read_task_network_counters(const struct map *links, struct counted *t) {
    int64_t sum[LINK_NUMBERS] = {0};
    for (size_t i = 0; i < t->n_networks; i++) {
        char name[NET_IFNAME_MAX];
        net_link_name(t->sandbox, t->networks[i], name);
        char *numbers = map_get(links, name);
        if (!numbers) return;
        add_interface_counters(numbers, sum);
    }
    /* The host side sees directions reversed. */
    for (size_t i = 0; t->n_networks && i < LINK_KINDS; i++) {
        t->values[COUNTER_RECEIVED_BYTES + i] = sum[LINK_SENT + i];
        t->values[COUNTER_SENT_BYTES + i] = sum[i];
    }
}

/* Sums physical interfaces only, because bridges, bonds and tunnels count the same traffic again. A
 * node without any, as in a network namespace, sums the virtual ones. */
static void read_node_network_counters(const struct map *links, int64_t *node) {
    int64_t nics[LINK_NUMBERS] = {0}, others[LINK_NUMBERS] = {0}, *sum = others;
    const char *name;
    void *numbers;
    for (size_t i = 0; map_next(links, &i, &name, &numbers);) {
        char path[64];
        if (str_eq(name, "lo") || str_starts(name, "ol")) continue;
        snprintf(path, sizeof path, "/sys/class/net/%s/device", name);
        bool is_nic = access(path, F_OK) == 0;
        if (is_nic) sum = nics;
        add_interface_counters(numbers, is_nic ? nics : others);
    }
    if (!map_len(links)) return;
    node[NODE_COUNTER_RECEIVED_BYTES] = sum[0];
    node[NODE_COUNTER_SENT_BYTES] = sum[LINK_SENT];
}

static int64_t meminfo_bytes(const char *text, const char *key) {
    const char *at = text ? strstr(text, key) : NULL;
    return at ? strtoll(at + strlen(key), NULL, 10) * 1024 : COUNTER_UNKNOWN;
}

static void read_node_cpu_and_memory(int64_t *node) {
    auto_free char *stat = read_proc_file("/proc/stat");
    auto_free char *memory = read_proc_file("/proc/meminfo");
    int64_t user, nice, system, irq, soft;
    if (stat && sscanf(stat, "cpu %" SCNd64 " %" SCNd64 " %" SCNd64 " %*u %*u %" SCNd64 " %" SCNd64,
                       &user, &nice, &system, &irq, &soft) == 5)
        node[NODE_COUNTER_BUSY_USEC] =
            (user + nice + system + irq + soft) * (1000000 / sysconf(_SC_CLK_TCK));
    int64_t all = meminfo_bytes(memory, "MemTotal:"), free = meminfo_bytes(memory, "MemAvailable:");
    node[NODE_COUNTER_MEMORY_BYTES] = all;
    if (free >= 0 && all >= free) node[NODE_COUNTER_MEMORY_USED_BYTES] = all - free;
}

static void read_agent_and_disk_usage(const struct paths *paths, int64_t *node) {
    struct statvfs disk;
    node[NODE_COUNTER_CORES] = sysconf(_SC_NPROCESSORS_ONLN);
    node[NODE_COUNTER_AGENT_CPU_USEC] = self_cpu_usec();
    node[NODE_COUNTER_AGENT_RESIDENT_BYTES] = self_resident_bytes();
    if (statvfs(paths->state, &disk) < 0) return;
    node[NODE_COUNTER_DISK_BYTES] = (int64_t) (disk.f_blocks * disk.f_frsize);
    node[NODE_COUNTER_DISK_FREE_BYTES] = (int64_t) (disk.f_bavail * disk.f_frsize);
}

static void read_task_cgroup_counters(const struct counters *c, struct counted *t) {
    char name[CGROUP_NAME_MAX];
    Orlop__TaskSpec which = ORLOP__TASK_SPEC__INIT;
    which.task = t->task;
    which.root = t->root;
    which.app = t->app;
    cgroup_read_counters(c->paths->cgroup,
                         cgroup_name_find_existing(c->paths, t->sandbox, &which, name), c->all,
                         t->values);
}

/* The file "counters" in a task's directory: the sums of its attempts up to SANDBOX. */
struct carried {
    char sandbox[TASK_SANDBOX_MAX];
    int64_t values[COUNTER__COUNT];
};

static int open_saved_counters(const struct paths *p, const char *task, int flags) {
    char dir[PREPARE_PATH_MAX], path[PREPARE_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/counters", prepare_task_dir(p, task, dir));
    return open(path, flags | O_CLOEXEC, 0600);
}

static bool is_gauge(size_t counter) {
    return (counter >= COUNTER_MEMORY_BYTES && counter <= COUNTER_SWAP_BYTES) ||
           counter == COUNTER_THREADS;
}

/* Returns false if the file already includes T's attempt. Sandbox names of one boot differ only after the dot. */
static bool add_earlier_attempt_counters(const struct paths *p, struct counted *t) {
    struct carried old;
    auto_fd int fd = open_saved_counters(p, t->task, O_RDONLY);
    if (fd < 0 || fd_read_full(fd, &old, sizeof old) != sizeof old ||
        strncmp(old.sandbox, t->sandbox, strcspn(t->sandbox, ".") + 1) != 0)
        return true;
    if (strncmp(old.sandbox, t->sandbox, sizeof old.sandbox) == 0) return false;
    for (size_t i = 0; i < COUNTER__COUNT; i++)
        if (!is_gauge(i) && t->values[i] >= 0 && old.values[i] > 0 &&
            old.values[i] < INT64_MAX - t->values[i])
            t->values[i] += old.values[i];
    return true;
}

/* Asks for each interface, because /proc/net/dev lists those of all containers. */
static void read_final_network_counters(const Orlop__TaskSpec *spec, struct counted *t) {
    static_assert((int) LINK_KINDS == NET_LINK_COUNTERS, "the same counters, in the same order");
    /* If the interfaces are gone already, the sums of earlier attempts still carry over. */
    for (size_t i = 0; i < LINK_KINDS; i++)
        t->values[COUNTER_RECEIVED_BYTES + i] = t->values[COUNTER_SENT_BYTES + i] = 0;

    for (size_t i = 0; i < spec->n_addresses; i++) {
        char name[NET_IFNAME_MAX];
        struct net_link_counters host;
        net_link_name(t->sandbox, spec->addresses[i]->network, name);
        if (net_link_read_counters(name, &host) < 0) continue;
        for (size_t k = 0; k < LINK_KINDS; k++) {
            t->values[COUNTER_RECEIVED_BYTES + k] += (int64_t) host.sent[k];
            t->values[COUNTER_SENT_BYTES + k] += (int64_t) host.received[k];
        }
    }
}

bool counters_read_final(const struct paths *p, const Orlop__TaskSpec *spec, char *sandbox,
                         const char *cgroup, struct counted *ret) {
    *ret = (struct counted){.task = spec->task, .sandbox = sandbox};
    for (size_t i = 0; i < COUNTER__COUNT; i++) ret->values[i] = COUNTER_UNKNOWN;
    cgroup_read_counters(p->cgroup, cgroup, true, ret->values);
    if (ret->values[COUNTER_CPU_USEC] <= 0) return false;
    read_final_network_counters(spec, ret);
    return true;
}

void counters_save_for_next_attempt(const struct paths *p, const Orlop__TaskSpec *spec,
                                    char *sandbox, const char *cgroup) {
    struct counted t;
    struct carried sum = {0};
    if (!counters_read_final(p, spec, sandbox, cgroup, &t)) return;
    if (!add_earlier_attempt_counters(p, &t)) return;
    snprintf(sum.sandbox, sizeof sum.sandbox, "%s", sandbox);
    memcpy(sum.values, t.values, sizeof sum.values);
    auto_fd int fd = open_saved_counters(p, t.task, O_WRONLY | O_CREAT);
    if (fd >= 0) (void) fd_write_all(fd, &sum, sizeof sum);
}

void counters_read(struct counters *c) {
    struct map links = {0};
    c->read_ns = clock_mono_ns();
    auto_free char *text = read_proc_file("/proc/thread-self/net/dev");
    if (text) index_net_dev_lines(text, &links);
    read_node_cpu_and_memory(c->node);
    read_node_network_counters(&links, c->node);
    if (c->all) read_agent_and_disk_usage(c->paths, c->node);
    for (size_t i = 0; i < c->n; i++) {
        read_task_cgroup_counters(c, &c->v[i]);
        read_task_network_counters(&links, &c->v[i]);
        if (c->all && c->v[i].restarted && !add_earlier_attempt_counters(c->paths, &c->v[i]))
            c->v[i].values[COUNTER_CPU_USEC] = COUNTER_UNKNOWN; /* the attempt has just ended */
    }
    map_fini(&links);
}

/* --- on the event loop ------------------------------------------------------------------------ */

static bool init_task_counters(struct arena *a, const struct task *t, struct counted *ret) {
    const Orlop__TaskSpec *spec = t->st->spec;
    char sandbox[TASK_SANDBOX_MAX];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    *ret = (struct counted){
        .task = arena_strdup(a, t->id),
        .root = arena_strdup(a, spec->root),
        .sandbox = arena_strdup(a, sandbox),
        .app = arena_strdup(a, spec->app),
        .service =
            arena_strdup(a, spec->spec->oneoff ? spec->spec->oneoff->service : spec->service),
        .slot = spec->spec->oneoff ? 0 : spec->slot,
        .restarted = t->attempt > 1,
        .networks = arena_alloc(a, (spec->n_addresses + 1) * sizeof *ret->networks),
        .n_networks = spec->n_addresses};
    for (size_t i = 0; i < COUNTER__COUNT; i++) ret->values[i] = COUNTER_UNKNOWN;
    for (size_t i = 0; ret->networks && i < ret->n_networks; i++)
        ret->networks[i] = spec->addresses[i]->network;
    return !a->exhausted;
}

int counters_list_running_tasks(const struct core *c, const char *tenant, bool all,
                                struct counters *ret) {
    char of[TENANT_FULL_MAX];
    *ret = (struct counters){.paths = &c->paths, .all = all};
    for (size_t i = 0; i < NODE_COUNTER__COUNT; i++) ret->node[i] = COUNTER_UNKNOWN;
    arena_init(&ret->arena, COUNTERS_BYTES);
    ret->v = arena_alloc(&ret->arena, (map_len(&c->rec.tasks) + 1) * sizeof *ret->v);
    if (!ret->v) return -ENOMEM;
    tenant_full(tenant, "", of);
    map_each (const struct task, t, &c->rec.tasks) {
        if (!t->st || t->state < TASK_RUNNING || t->state > TASK_STOPPING) continue;
        if (*tenant && !tenant_same(of, t->st->spec->app)) continue;
        if (!init_task_counters(&ret->arena, t, &ret->v[ret->n++])) return -ENOMEM;
    }
    return 0;
}

void counters_fini(struct counters *c) {
    arena_fini(&c->arena);
}

/* --- NODE_COUNTERS ---------------------------------------------------------------------------- */

struct counters_call {
    struct core *core;
    struct pending_call call;
    struct counters counters;
    const struct meters *routes;
    char of[TENANT_FULL_MAX]; /* "<tenant>@"; "": all */
};

static void free_call(struct counters_call *k) {
    counters_fini(&k->counters);
    mem_free(k);
}

static void send_counters(struct bus_stream *s, struct counters_call *k) {
    enum { ROUTES_BYTES = 32 << 20 };
    SCOPED_ARENA(a, ROUTES_BYTES);
    const Orlop__RouteStatsList routes = meters_stats(k->routes, *k->of ? k->of : NULL, 0, &a);
    struct counters *c = &k->counters;
    Orlop__NodeCounters m = ORLOP__NODE_COUNTERS__INIT;
    Orlop__ContainerCounters *all = arena_alloc(&c->arena, (c->n + 1) * sizeof *all);
    m.containers = arena_alloc(&c->arena, (c->n + 1) * sizeof *m.containers);
    if (!all || !m.containers || a.exhausted) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    m.routes = routes.routes;
    m.n_routes = routes.n_routes;
    for (size_t i = 0; i < m.n_routes; i++) m.routes[i]->n_revisions = 0;
    m.values = c->node;
    m.n_values = NODE_COUNTER__COUNT;
    for (size_t i = 0; i < c->n; i++) {
        if (c->v[i].values[COUNTER_CPU_USEC] < 0) continue; /* the attempt has just ended */
        orlop__container_counters__init(&all[i]);
        all[i].task = c->v[i].task;
        all[i].values = c->v[i].values;
        all[i].n_values = COUNTER__COUNT;
        m.containers[m.n_containers++] = &all[i];
    }
    bus_respond_pb(s, &m.base);
}

static void run_call(void *ctx) {
    struct counters_call *k = ctx;
    if (!k->call.cancelled) counters_read(&k->counters);
}

static void call_done(void *ctx) {
    struct counters_call *k = ctx;
    struct bus_stream *s = pending_call_detach_stream(&k->call);
    if (s) send_counters(s, k);
    free_call(k);
}

/* RET_OF receives the tenant prefix under which the work is queued. */
static int parse_request_and_list_tasks(struct counters_call *k, const uint8_t *body, size_t len,
                                        char ret_of[static TENANT_FULL_MAX], struct err *why) {
    enum { REQUEST_BYTES = 64 << 10 };
    struct arena a;
    arena_init(&a, REQUEST_BYTES);
    const Orlop__NodeCountersRequest *q =
        arena_unpack(&a, &orlop__node_counters_request__descriptor, body, len);
    int r = q ? 0 : err_say(why, -EBADMSG, "malformed request");
    tenant_full(q ? q->tenant : "", "", ret_of);
    if (!r &&
        workq_count_tenant_waiting(&k->core->threads[CORE_QUERIES], ret_of) >= WORKQ_WAITING_MAX)
        r = err_say(why, -EAGAIN, "too many concurrent metrics requests on this node; retry");
    if (!r && counters_list_running_tasks(k->core, q->tenant, true, &k->counters) < 0)
        r = err_say(why, -ENOMEM, "out of memory");
    arena_fini(&a);
    return r;
}

void counters_serve(struct core *c, const struct meters *routes, struct bus_stream *s,
                    const uint8_t *body, size_t len) {
    struct err why = {0};
    struct counters_call *k = mem_zalloc(sizeof *k);
    if (!k) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    k->core = c;
    k->routes = routes;
    if (parse_request_and_list_tasks(k, body, len, k->of, &why) < 0) {
        bus_fail(s, why.code, "%s", why.text);
        free_call(k);
        return;
    }
    pending_call_accept(&k->call, s);
    core_queue_job(c, CORE_QUERIES, k->of, run_call, call_done, k);
}
