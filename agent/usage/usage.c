// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/usage.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sysinfo.h>

#include "agent/usage/process.h"
#include "api.pb-c.h"
#include "proto/microvm.h"
#include "runtime/base/clock.h"
#include "runtime/base/fd.h"
#include "runtime/base/mem.h"
#include "runtime/container/cgroup.h"
#include "runtime/net/net.h"

enum { PASSWD_MAX = 1 << 20 };

struct sandbox {
    char name[TASK_SANDBOX_MAX];
    int32_t pid;
    uint64_t start_ticks;
    bool own_network;
    char (*links)[NET_IFNAME_MAX]; /* of a micro-VM: its network is not that of its process */
    size_t n_links;
};

struct job {
    uv_work_t work;
    struct core *core;         /* NULL: it is done */
    struct bus_stream *stream; /* NULL: closed meanwhile */
    struct arena arena;
    bool processes, accepted, without_values;
    char *passwd;
    uint64_t memory_bytes; /* of the machine */
    int64_t boot_unix_ms;
    struct sandbox *sandboxes; /* of answer.tasks, one by one */
    size_t listed;             /* processes */
    Orlop__TaskUsageAnswer answer;
};

/* --- [pool] ----------------------------------------------------------------------------------- */

struct listing {
    struct job *job;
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
    Orlop__Process *p =
        fits ? process_describe(&l->job->arena, pid, l->job->passwd, l->job->boot_unix_ms) : NULL;
    if (p && l->job->without_values) p->command[strcspn(p->command, " ")] = '\0'; /* the program */
    if (p) u->processes[u->n_processes++] = p;
    if (p) l->job->listed++;
    if (!fits) u->unlisted++;
}

static void read_one(struct job *j, const char *parent, const struct sandbox *s,
                     Orlop__TaskUsage *u) {
    struct cgroup_usage usage = {0};
    struct cgroup_stats stats;
    if (cgroup_read_usage(parent, s->name, &usage) < 0 ||
        cgroup_read_stats(parent, s->name, &stats) < 0)
        return; /* it is just ending */
    u->time_usec = (uint64_t) clock__ns(CLOCK_MONOTONIC) / 1000;
    u->cpu_usec = usage.cpu_usec;
    u->memory_bytes = usage.memory_bytes;
    u->memory_limit_bytes =
        stats.memory_limit_bytes < j->memory_bytes ? stats.memory_limit_bytes : j->memory_bytes;
    u->read_bytes = stats.read_bytes;
    u->written_bytes = stats.written_bytes;
    u->pids = usage.pids;
    if (s->own_network) process_net(s->pid, s->start_ticks, &u->received_bytes, &u->sent_bytes);
    if (j->accepted && s->own_network && !u->own_kernel)
        u->has_accepted = process_accepted(s->pid, s->start_ticks, &u->accepted);
    for (size_t i = 0; i < s->n_links; i++)
        process_guest_net(s->links[i], &u->received_bytes, &u->sent_bytes);
    struct listing l = {.job = j, .of = u};
    if (j->processes && !u->own_kernel)
        (void) !cgroup_list_processes(parent, s->name, add_process, &l);
}

static void run(uv_work_t *w) {
    struct job *j = container_of(w, struct job, work);
    static char nobody[] = "";
    char *text = NULL;
    struct sysinfo machine;
    if (sysinfo(&machine) == 0) j->memory_bytes = (uint64_t) machine.totalram * machine.mem_unit;
    if (j->processes && fd_read_file(AT_FDCWD, "/etc/passwd", PASSWD_MAX, &text, NULL) < 0)
        text = NULL;
    j->passwd = text ? text : nobody;
    j->boot_unix_ms = clock_unix_ms() - clock_boot_ms();
    for (size_t i = 0; i < j->answer.n_tasks; i++)
        read_one(j, j->core->paths.cgroup, &j->sandboxes[i], j->answer.tasks[i]);
    mem_free(text);
}

/* --- [loop] ----------------------------------------------------------------------------------- */

static void free_job(struct job *j) {
    arena_fini(&j->arena);
    mem_free(j);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct job *j = ctx;
    (void) s;
    (void) err;
    j->stream = NULL;
    if (!j->core) free_job(j);
}

static void done(uv_work_t *w, int status) {
    struct job *j = container_of(w, struct job, work);
    (void) status;
    j->core->jobs--;
    j->core = NULL;
    if (j->stream)
        bus_answer_pb(j->stream, &j->answer.base); /* on_closed frees it */
    else
        free_job(j);
}

static bool is_meant(const Orlop__TaskUsageRequest *q, const struct task *t) {
    bool lives = t->st && t->state >= TASK_RUNNING && t->state <= TASK_STOPPING;
    for (size_t i = 0; lives && i < q->n_tasks; i++)
        if (str_eq(q->tasks[i], t->id)) return true;
    return lives && !q->n_tasks;
}

static bool add_links(struct job *j, const Orlop__TaskSpec *spec, struct sandbox *s) {
    if (!microvm_wanted(spec->spec) || !spec->n_addresses) return true;
    s->links = arena_alloc(&j->arena, spec->n_addresses * sizeof *s->links);
    for (size_t i = 0; s->links && i < spec->n_addresses; i++)
        net_link_name(s->name, spec->addresses[i]->network, s->links[s->n_links++]);
    return s->links;
}

static bool add_task(struct job *j, const struct task *t) {
    Orlop__TaskUsage *u = arena_alloc(&j->arena, sizeof *u);
    if (!u) return false;
    orlop__task_usage__init(u);
    u->task = arena_strdup(&j->arena, t->id);
    struct sandbox *s = &j->sandboxes[j->answer.n_tasks];
    *s = (struct sandbox){.pid = t->run.pid,
                          .start_ticks = t->run.start_ticks,
                          .own_network = !str_eq(t->st->spec->spec->network_mode, "host")};
    task_sandbox_name(t->id, t->boot, t->attempt, s->name);
    u->own_kernel = microvm_wanted(t->st->spec->spec);
    j->answer.tasks[j->answer.n_tasks++] = u;
    return u->task && add_links(j, t->st->spec, s);
}

static int choose(struct job *j, const uint8_t *body, size_t len) {
    const Orlop__TaskUsageRequest *q =
        arena_unpack(&j->arena, &orlop__task_usage_request__descriptor, body, len);
    if (!q) return -EBADMSG;
    size_t most = map_len(&j->core->rec.tasks) + 1, i = 0;
    void *value;
    j->processes = q->processes;
    j->accepted = q->accepted;
    j->without_values = q->without_values;
    j->answer.tasks = arena_alloc(&j->arena, most * sizeof *j->answer.tasks);
    j->sandboxes = arena_alloc(&j->arena, most * sizeof *j->sandboxes);
    if (!j->answer.tasks || !j->sandboxes) return -ENOMEM;
    while (map_next(&j->core->rec.tasks, &i, NULL, &value))
        if (is_meant(q, value) && !add_task(j, value)) return -ENOMEM;
    return 0;
}

void usage_answer(struct core *c, struct bus_stream *s, const uint8_t *body, size_t len) {
    static const struct bus_stream_ops ops = {.closed = on_closed};
    struct job *j = mem_zalloc(sizeof *j);
    if (!j) {
        bus_fail(s, ENOMEM, "no memory");
        return;
    }
    *j = (struct job){.core = c, .stream = s, .answer = ORLOP__TASK_USAGE_ANSWER__INIT};
    arena_init(&j->arena, USAGE_BYTES);
    int r = choose(j, body, len);
    if (r < 0) {
        bus_fail(s, -r, "%s", r == -ENOMEM ? "no memory" : "the request does not decode");
        free_job(j);
        return;
    }
    bus_stream_accept(s, &ops, j);
    const char *app = j->answer.n_tasks ? core_app_of(c, j->answer.tasks[0]->task) : "";
    core_queue(c, CORE_LOOKS, app, &j->work, run, done);
}
