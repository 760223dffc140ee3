// SPDX-License-Identifier: Apache-2.0
#include "agent/network/listen_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/microvm.h"
#include "runtime/net/listeners.h"

struct listen_check {
    struct core *core;
    struct task *task; /* NULL: not watched any more */
    struct task_ports ports;
    struct task_ports published; /* constant; its `silent` array lists the published ports */
    bool dual_stack;
    Orlop__Ipv4OnlyPort ipv4_only; /* port 0: none */
    int64_t waited_ms;             /* the sum of the intervals so far */
    struct timer timer;
    bool looking; /* a thread pool job owns `ports` and the fields below */
    int pid;
    bool had_closed_ports;
    uint32_t found_ipv4_only;
    struct err err;
};

static size_t port_index(const uint32_t *v, uint32_t n, uint32_t port) {
    size_t i = 0;
    while (i < n && v[i] != port) i++;
    return i;
}

/* Keeps the list sorted, so that the same sockets always produce the same status. */
static void add_listening_port(struct task_ports *p, uint32_t port) {
    uint32_t i = p->n_heard;
    if (port_index(p->heard, p->n_heard, port) < p->n_heard || i == LIMIT_STATUS_PORTS) return;
    for (; i > 0 && p->heard[i - 1] > port; i--) p->heard[i] = p->heard[i - 1];
    p->heard[i] = port;
    p->n_heard++;
}

/* A loopback listener is reported only if it is on an expected port. */
void listen_check__record_listener(struct task_ports *p, uint32_t port, bool loopback) {
    size_t at = port_index(p->silent, p->n_silent, port);
    bool silent = at < p->n_silent;
    if (!loopback || silent) add_listening_port(p, port);
    if (loopback || !silent) return;
    p->silent[at] = p->silent[--p->n_silent];
    p->silent[p->n_silent] = 0;
}

struct scan {
    struct task_ports ports;
    uint32_t ipv4_only[LIMIT_STATUS_PORTS], n_ipv4_only;
};

/* IPv4 sockets are listed first. */
static void on_listener(const struct listener *l, void *arg) {
    struct scan *s = arg;
    listen_check__record_listener(&s->ports, l->port, l->loopback);
    if (l->loopback) return;
    size_t at = port_index(s->ipv4_only, s->n_ipv4_only, l->port);
    if (l->ipv6 && at < s->n_ipv4_only)
        s->ipv4_only[at] = s->ipv4_only[--s->n_ipv4_only];
    else if (!l->ipv6 && at == s->n_ipv4_only && at < LIMIT_STATUS_PORTS)
        s->ipv4_only[s->n_ipv4_only++] = l->port;
}

/* PID reuse is harmless: the keeper reports the exit, which ends the attempt and discards whatever
 * was read from the wrong namespace. */
static void scan_listeners(void *ctx) {
    struct listen_check *w = ctx;
    char path[64];
    struct scan now = {.ports = w->ports};
    memset(now.ports.heard, 0, sizeof now.ports.heard);
    now.ports.n_heard = 0;
    snprintf(path, sizeof path, "/proc/%d/ns/net", w->pid);
    auto_fd int netns = open(path, O_RDONLY | O_CLOEXEC);
    if (netns < 0 || listeners_list(netns, on_listener, &now, &w->err) < 0) return;
    w->ports = now.ports.n_silent ? now.ports : (struct task_ports){0};
    w->found_ipv4_only = now.n_ipv4_only ? now.ipv4_only[0] : 0;
    /* Only one port is reported, and a published one matters most. */
    for (uint32_t i = w->published.n_silent; i-- > 0;)
        if (port_index(now.ipv4_only, now.n_ipv4_only, w->published.silent[i]) < now.n_ipv4_only)
            w->found_ipv4_only = w->published.silent[i];
}

int64_t listen_check__interval_ms(int64_t waited_ms, bool has_closed_port) {
    int64_t max_ms = has_closed_port && waited_ms < LISTEN_CHECK_STARTUP_MS
                         ? LISTEN_CHECK_STARTUP_PAUSE_MS
                         : LISTEN_CHECK_PAUSE_MAX_MS;
    int64_t doubled_ms = waited_ms + LISTEN_CHECK_FIRST_MS;
    return doubled_ms < max_ms ? doubled_ms : max_ms;
}

static void on_timer(void *ctx);

static void schedule_poll(struct listen_check *w) {
    int64_t interval_ms = listen_check__interval_ms(w->waited_ms, w->ports.n_silent > 0);
    w->waited_ms += interval_ms;
    timer_start(&w->timer, w->core->loop, interval_ms, on_timer, w);
}

static void on_scan_done(void *ctx) {
    struct listen_check *w = ctx;
    struct core *core = w->core;
    struct task *t = w->task;
    int r = w->err.code;
    w->looking = false;
    if (!t) {
        mem_free(w);
        return;
    }
    /* Skipping the check lets the task get requests and replace its predecessor, so transient
     * errors are retried instead. */
    bool transient =
        r == -ENOMEM || r == -EMFILE || r == -ENFILE || r == -ENOBUFS || r == -ETIMEDOUT;
    if (r < 0 && !transient) {
        log_warn("task.ports", "task=%s err=\"%s\" next=\"skip the listening port check\"", t->id,
                 w->err.text);
        w->ports = (struct task_ports){0};
        w->dual_stack = false;
    }
    struct rec_event ev = {
        .kind = REC_EV_PORTS, .task = t->id, .attempt = t->attempt, .ports = w->ports};
    const bool report_ports = w->had_closed_ports,
               starting = w->waited_ms < LISTEN_CHECK_STARTUP_MS;
    w->ipv4_only.port = w->dual_stack ? w->found_ipv4_only : 0;
    if (w->ports.n_silent || w->ipv4_only.port || (w->dual_stack && starting)) {
        schedule_poll(w);
    } else {
        listen_check_unwatch(t);
    }
    if (report_ports) core_event(core, &ev);
}

static void on_timer(void *ctx) {
    struct listen_check *w = ctx;
    ensure(w->task->state == TASK_RUNNING); /* only running tasks are watched */
    w->pid = w->task->run.pid;
    w->err = (struct err){0};
    w->had_closed_ports = w->ports.n_silent > 0;
    w->looking = true;
    core_queue_job(w->core, CORE_QUERIES, w->task->st->spec->app, scan_listeners, on_scan_done, w);
}

/* The sockets of a micro-VM are not visible from the host. */
static bool is_dual_stack(const struct task *t) {
    const Orlop__TaskSpec *spec = t->st ? t->st->spec : NULL;
    for (size_t i = 0; spec && i < spec->n_addresses; i++)
        if (*spec->addresses[i]->address6) return !microvm_wanted(spec->spec);
    return false;
}

void listen_check_report_ipv4_only(const struct core *core, struct listen_report *storage,
                                   Orlop__Heartbeat *h) {
    void *value;
    h->ipv4_only = storage->ports;
    for (size_t i = 0; h->n_ipv4_only < array_len(storage->ports) &&
                       map_next(&core->rec.tasks, &i, NULL, &value);) {
        struct listen_check *w = ((struct task *) value)->parts.silent;
        if (w && w->ipv4_only.port) h->ipv4_only[h->n_ipv4_only++] = &w->ipv4_only;
    }
}

void listen_check_watch(struct core *core, struct task *t) {
    struct task_ports ports;
    task_published_ports(t, &ports);
    if (!ports.n_silent && !is_dual_stack(t)) return;
    struct listen_check *w = t->parts.silent = core_require_alloc(mem_zalloc(sizeof *w));
    *w = (struct listen_check){.core = core,
                               .task = t,
                               .ports = ports,
                               .published = ports,
                               .dual_stack = is_dual_stack(t),
                               .ipv4_only = ORLOP__IPV4_ONLY_PORT__INIT};
    w->ipv4_only.task = t->id;
    schedule_poll(w);
}

void listen_check_unwatch(struct task *t) {
    struct listen_check *w = steal_ptr(&t->parts.silent);
    if (!w) return;
    w->task = NULL;
    timer_stop(&w->timer);
    if (!w->looking) mem_free(w);
}
