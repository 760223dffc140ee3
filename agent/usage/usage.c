// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/usage.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sysinfo.h>

#include "agent/core/pending_call.h"
#include "agent/health/probe_log.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/dirs.h"
#include "agent/usage/fs_diff.h"
#include "agent/usage/process.h"
#include "api.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/cgroup_counters.h"
#include "runtime/image/image.h"
#include "runtime/net/net.h"

enum { PASSWD_MAX = 1 << 20 };

struct sandbox {
    char name[TASK_SANDBOX_MAX], cgroup[CGROUP_NAME_MAX];
    int32_t pid;
    bool own_network, of_tenant;
    /* A micro-VM's taps, which are outside its process's namespace. */
    char (*links)[NET_IFNAME_MAX];
    size_t n_links;
    const Orlop__Service *mounted; /* set only if changes were requested */
};

struct job {
    struct core *core;
    struct pending_call call;
    struct arena arena;
    bool processes, accepted, without_values, sizes, changes, counters, health;
    struct image_store *images;
    const char *passwd;
    uint64_t memory_bytes; /* the node's total */
    int64_t boot_unix_ms;
    struct sandbox *sandboxes; /* parallel to answer.tasks */
    size_t listed;             /* number of processes listed */
    Orlop__TaskUsageAnswer answer;
};

/* --- in the thread pool ----------------------------------------------------------------------- */

struct listing {
    struct job *job;
    const struct sandbox *in;
    Orlop__TaskUsage *of;
    size_t room;
};

static void add_process(pid_t pid, void *arg) {
    struct listing *l = arg;
    Orlop__TaskUsage *u = l->of;
    if (u->n_processes == l->room) {
        size_t room = l->room ? 2 * l->room : 16;
        Orlop__Process **more = arena_alloc(&l->job->arena, room * sizeof *more);
        if (more && u->n_processes) memcpy(more, u->processes, u->n_processes * sizeof *more);
        if (more) u->processes = more;
        if (more) l->room = room;
    }
    bool fits = u->n_processes < l->room && l->job->listed < USAGE_PROCESSES_MAX &&
                !l->job->arena.exhausted;
    /* A tenant's process can take any uid, so the host's passwd would leak account names. */
    const char *passwd = l->in->of_tenant ? "root:x:0:" : l->job->passwd;
    Orlop__Process *p =
        fits ? process_describe(&l->job->arena, pid, l->in->name, passwd, l->job->boot_unix_ms)
             : NULL;
    /* Redact arguments. */
    if (p && l->job->without_values) str_writable(p->command)[strcspn(p->command, " ")] = '\0';
    if (p) u->processes[u->n_processes++] = p;
    if (p) l->job->listed++;
    if (!fits) u->unlisted++;
}

struct changes {
    const Orlop__Service *spec;
    struct strv all, layers;
    size_t bytes;
    uint32_t unlisted;
};

/* The runtime creates mount points in the writable layer. They are not the container's changes. */
static bool is_mount_point(const Orlop__Service *s, const char *path) {
    static const char *const own[] = {
        "/dev", "/proc", "/sys", "/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/.dockerenv"};
    for (size_t i = 0; i < array_len(own); i++)
        if (str_eq(path, own[i])) return true;
    for (size_t i = 0; i < s->n_mounts; i++)
        if (str_eq(path, s->mounts[i]->target)) return true;
    return false;
}

/* Drops a trailing "/etc" entry, which means that /etc contains only mount points. */
static void drop_trailing_etc_change(struct strv *all) {
    if (!all->n || !str_eq(all->v[all->n - 1] + 1, "/etc")) return;
    mem_free(str_writable(all->v[--all->n]));
    all->v[all->n] = NULL;
}

static void add_change(void *ctx, char kind, const char *path) {
    struct changes *c = ctx;
    if (!str_starts(path, "/etc/")) drop_trailing_etc_change(&c->all);
    if (is_mount_point(c->spec, path)) return;
    c->bytes += strlen(path) + 4 * sizeof(char *);
    auto_free char *text = c->bytes < USAGE_BYTES / 2 ? mem_printf("%c%s", kind, path) : NULL;
    if (!text || strv_add(&c->all, text) < 0) c->unlisted++;
    if (c->bytes >= USAGE_BYTES / 2) strv_fini(&c->layers); /* the rest is only counted */
}

static void scan_writable_layer(struct job *j, const struct sandbox *s, Orlop__TaskUsage *u) {
    char dir[PREPARE_PATH_MAX], upper[PREPARE_PATH_MAX + 16];
    struct changes c = {.spec = s->mounted};
    struct fs_diff w = {.layers = &c.layers,
                        .unwanted = &j->call.cancelled,
                        .each = j->changes ? add_change : NULL,
                        .ctx = &c};
    snprintf(upper, sizeof upper, "%s/" PREPARE_ROOT,
             prepare_task_dir(&j->core->paths, u->task, dir));
    if (j->changes && image_layers(j->images, s->mounted->image_digest, &c.layers, NULL) < 0)
        c.unlisted++;
    fs_diff_scan(upper, &w);
    drop_trailing_etc_change(&c.all);
    u->root_bytes = w.bytes;
    u->changes = arena_alloc(&j->arena, (c.all.n + 1) * sizeof *u->changes);
    while (u->changes && u->n_changes < c.all.n &&
           (u->changes[u->n_changes] = arena_strdup(&j->arena, c.all.v[u->n_changes])))
        u->n_changes++;
    if (j->changes) u->unlisted += c.unlisted + w.unseen + (uint32_t) (c.all.n - u->n_changes);
    strv_fini(&c.all);
    strv_fini(&c.layers);
}

static void read_counters(struct job *j, const char *parent, const struct sandbox *s,
                          Orlop__TaskUsage *u) {
    u->counters = arena_alloc(&j->arena, COUNTER__COUNT * sizeof *u->counters);
    if (!u->counters) return;
    while (u->n_counters < COUNTER__COUNT) u->counters[u->n_counters++] = COUNTER_UNKNOWN;
    cgroup_read_counters(parent, s->cgroup, true, u->counters);
}

static void read_traffic(const struct sandbox *s, Orlop__TaskUsage *u) {
    struct process_traffic received = {0}, sent = {0};
    if (s->own_network) process_read_net_counters(s->pid, s->name, &received, &sent);
    for (size_t i = 0; i < s->n_links; i++)
        process_read_vm_tap_counters(s->links[i], &received, &sent);
    u->received_bytes = received.v[0];
    u->sent_bytes = sent.v[0];
    for (size_t i = 0; u->counters && s->own_network && i < array_len(sent.v); i++) {
        u->counters[COUNTER_RECEIVED_BYTES + i] = (int64_t) received.v[i];
        u->counters[COUNTER_SENT_BYTES + i] = (int64_t) sent.v[i];
    }
}

static void read_task_usage(struct job *j, const char *parent, const struct sandbox *s,
                            Orlop__TaskUsage *u) {
    struct cgroup_usage usage = {0};
    struct cgroup_stats stats;
    if ((j->sizes || j->changes) && !u->own_kernel) scan_writable_layer(j, s, u);
    if (cgroup_read_usage(parent, s->cgroup, &usage) < 0 ||
        cgroup_read_stats(parent, s->cgroup, &stats) < 0)
        return; /* the container is exiting */
    u->time_usec = (uint64_t) clock__ns(CLOCK_MONOTONIC) / 1000;
    u->cpu_usec = usage.cpu_usec;
    u->memory_bytes = usage.memory_bytes;
    u->memory_limit_bytes =
        stats.memory_limit_bytes < j->memory_bytes ? stats.memory_limit_bytes : j->memory_bytes;
    u->read_bytes = stats.read_bytes;
    u->written_bytes = stats.written_bytes;
    u->pids = usage.pids;
    if (j->counters) read_counters(j, parent, s, u);
    read_traffic(s, u);
    if (j->accepted && s->own_network && !u->own_kernel)
        u->has_accepted = process_read_tcp_passive_opens(s->pid, s->name, &u->accepted);
    struct listing l = {.job = j, .in = s, .of = u};
    if (j->processes && !u->own_kernel)
        (void) cgroup_list_processes(parent, s->cgroup, add_process, &l);
}

static void read_usage(void *ctx) {
    struct job *j = ctx;
    char *text = NULL;
    struct sysinfo machine;
    if (sysinfo(&machine) == 0) j->memory_bytes = (uint64_t) machine.totalram * machine.mem_unit;
    if (j->processes && fd_read_file(AT_FDCWD, "/etc/passwd", PASSWD_MAX, &text, NULL) < 0)
        text = NULL;
    j->passwd = text ? text : "";
    j->boot_unix_ms = clock_unix_ms() - clock_boot_ms();
    for (size_t i = 0; i < j->answer.n_tasks && !j->call.cancelled; i++)
        read_task_usage(j, j->core->paths.cgroup, &j->sandboxes[i], j->answer.tasks[i]);
    mem_free(text);
}

/* --- on the event loop ------------------------------------------------------------------------ */

static void free_job(struct job *j) {
    arena_fini(&j->arena);
    mem_free(j);
}

static void send_usage(void *ctx) {
    struct job *j = ctx;
    struct bus_stream *s = pending_call_detach_stream(&j->call);
    if (s) bus_respond_pb(s, &j->answer.base);
    free_job(j);
}

static bool is_selected(const Orlop__TaskUsageRequest *q, const struct map *named,
                        const struct task *t) {
    bool lives = t->st && t->state >= TASK_RUNNING && t->state <= TASK_STOPPING;
    bool also_exited = t->st && (q->sizes || q->changes || q->health);
    return q->n_tasks ? (lives || also_exited) && map_get(named, t->id) : lives;
}

static bool add_vm_tap_names(struct job *j, const Orlop__TaskSpec *spec, struct sandbox *s) {
    if (!microvm_wanted(spec->spec) || !spec->n_addresses) return true;
    s->links = arena_alloc(&j->arena, spec->n_addresses * sizeof *s->links);
    for (size_t i = 0; s->links && i < spec->n_addresses; i++)
        net_link_name(s->name, spec->addresses[i]->network, s->links[s->n_links++]);
    return s->links;
}

static Orlop__HealthLog *encode_health_check_log(struct arena *a, struct probe_log *log) {
    Orlop__HealthProbe probes[PROBE_LOG_MAX], *list[PROBE_LOG_MAX];
    Orlop__HealthLog m = ORLOP__HEALTH_LOG__INIT;
    for (size_t i = 0; i < log->n; i++) {
        orlop__health_probe__init(list[i] = &probes[i]);
        probes[i].started_unix_ms = log->results[i].started_unix_ms;
        probes[i].ended_unix_ms = log->results[i].ended_unix_ms;
        probes[i].exit_code = log->results[i].exit_code;
        probes[i].output = log->results[i].output;
    }
    m.failing_streak = log->failing_streak;
    m.probes = list;
    m.n_probes = log->n;
    return arena_copy(a, &m.base);
}

static bool add_task(struct job *j, const struct task *t) {
    Orlop__TaskUsage *u = pb_new(&j->arena, task_usage);
    if (!u) return false;
    u->task = arena_strdup(&j->arena, t->id);
    struct sandbox *s = &j->sandboxes[j->answer.n_tasks];
    *s = (struct sandbox){.pid = t->run.pid,
                          .of_tenant = t->st->owner.set,
                          .own_network = !str_eq(t->st->spec->spec->network_mode, "host")};
    task_sandbox_name(t->id, t->boot, t->attempt, s->name);
    cgroup_name_of_task(&j->core->paths, t, s->cgroup);
    u->own_kernel = microvm_wanted(t->st->spec->spec);
    u->revision = t->st->amended ? t->parts.amended : t->st->revision;
    u->trouble = arena_strdup(&j->arena, t->parts.amend_failed);
    if (j->health && t->parts.probes)
        u->health = encode_health_check_log(&j->arena, t->parts.probes);
    if (j->changes) s->mounted = arena_copy(&j->arena, &t->st->spec->spec->base);
    j->answer.tasks[j->answer.n_tasks++] = u;
    return u->task && u->trouble && (s->mounted || !j->changes) &&
           add_vm_tap_names(j, t->st->spec, s);
}

/* Collects the requested tasks that are on this node. A viewer may name any number, so allocations
 * are sized by this result. */
static int find_requested_tasks(const struct rec *rec, const Orlop__TaskUsageRequest *q,
                                struct map *ret) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < q->n_tasks; i++) {
        struct task *t = rec_task(rec, q->tasks[i]);
        if (t) r = map_set(ret, t->id, t);
    }
    return r;
}

static int add_tasks(struct job *j, const Orlop__TaskUsageRequest *q, const struct map *named) {
    size_t most = map_len(q->n_tasks ? named : &j->core->rec.tasks) + 1;
    void *value;
    j->answer.tasks = arena_alloc(&j->arena, most * sizeof *j->answer.tasks);
    j->sandboxes = arena_alloc(&j->arena, most * sizeof *j->sandboxes);
    if (!j->answer.tasks || !j->sandboxes) return -ENOMEM;
    for (size_t i = 0; map_next(&j->core->rec.tasks, &i, NULL, &value);)
        if (is_selected(q, named, value) && !add_task(j, value)) return -ENOMEM;
    return 0;
}

static int select_tasks(struct job *j, const uint8_t *body, size_t len) {
    const Orlop__TaskUsageRequest *q =
        arena_unpack(&j->arena, &orlop__task_usage_request__descriptor, body, len);
    if (!q) return -EBADMSG;
    struct map named = {0};
    j->processes = q->processes;
    j->accepted = q->accepted;
    j->without_values = q->without_values;
    j->counters = q->counters;
    j->health = q->health;
    j->sizes = q->sizes;
    j->changes = q->changes;
    if (q->changes && q->without_values) return -EACCES;
    int r = find_requested_tasks(&j->core->rec, q, &named);
    if (r == 0) r = add_tasks(j, q, &named);
    map_fini(&named);
    return r;
}

/* A request that spans tenants is queued under none of them, so it does not wait behind one
 * tenant's requests. */
static const char *app_for_work_queue(const struct job *j) {
    const Orlop__TaskUsageAnswer *m = &j->answer;
    const char *app = m->n_tasks ? core_app_of_task(j->core, m->tasks[0]->task) : "";
    for (size_t i = 1; i < m->n_tasks; i++)
        if (!tenant_same(app, core_app_of_task(j->core, m->tasks[i]->task))) return "";
    return app;
}

bool usage_queue_has_capacity(const struct core *c, const char *app, bool files) {
    size_t waiting =
        workq_count_tenant_waiting(&c->threads[files ? CORE_WALKS : CORE_QUERIES], app);
    if (!tenant_of(app).set)
        return waiting < (files ? WORKQ_WAITING_MAX : WORKQ_OTHERS_WAITING_MAX);
    return waiting < (files ? USAGE_FILES_WAITING_MAX : USAGE_WAITING_MAX);
}

void usage_handle_request(struct core *c, struct image_store *images, struct bus_stream *s,
                          const uint8_t *body, size_t len) {
    struct job *j = mem_zalloc(sizeof *j);
    if (!j) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    *j = (struct job){.core = c, .images = images, .answer = ORLOP__TASK_USAGE_ANSWER__INIT};
    arena_init(&j->arena, USAGE_BYTES);
    int r = select_tasks(j, body, len);
    const char *app = r == 0 ? app_for_work_queue(j) : "";
    if (r == 0 && !usage_queue_has_capacity(c, app, j->sizes || j->changes)) r = -EAGAIN;
    if (r < 0) {
        bus_fail(s, -r, "%s",
                 r == -ENOMEM   ? "out of memory"
                 : r == -EAGAIN ? "too many concurrent container stats requests on this node; retry"
                 : r == -EACCES ? "viewers may not inspect container files"
                                : "malformed request");
        free_job(j);
        return;
    }
    pending_call_accept(&j->call, s);
    core_queue_job(c, j->sizes || j->changes ? CORE_WALKS : CORE_QUERIES, app, read_usage,
                   send_usage, j);
}
