// SPDX-License-Identifier: Apache-2.0
/* The container endpoints `top`, `changes` and `stats`. */
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/docker/ps.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/counters.h"

enum { SAMPLE_INTERVAL_MS = 1000 };

struct sample {
    Orlop__TaskUsage usage; /* a shallow copy: only the numbers are valid */
    int64_t counters[COUNTER__COUNT];
};

struct live {
    const Orlop__TaskInspectAnswer *found;
    const Orlop__TaskUsageAnswer *answer;
    const Orlop__NodeInfo *node;
    char *name;
    struct sample now, before;
    int64_t now_ms, before_ms;
    uint64_t cpus;
    struct timer timer;
    bool stream;
    bool once; /* one-shot: do not wait for a second sample */
};

static void fini(struct call *c) {
    struct live *l = c->data;
    timer_stop(&l->timer);
    mem_free(l->name);
    mem_free(l);
}

static struct live *init_call_data(struct call *c) {
    struct live *l = c->data = need(mem_zalloc(sizeof *l));
    c->fini = fini;
    return l;
}

static void request_usage(struct call *c, bool processes, void (*next)(struct call *c)) {
    struct live *l = c->data;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    q.tasks = &l->found->info->task;
    q.n_tasks = 1;
    q.processes = processes;
    q.counters = !processes;
    call_request(c, ORLOP__METHOD__TASK_USAGE, &q, &l->answer);
    call_then(c, next);
}

/* --- top --------------------------------------------------------------------------------------- */

static void respond_process_table(struct call *c, const Orlop__TaskUsage *u) {
    const char *args = http_query(c->http, "ps_args");
    struct err err = {0};
    json_t *table = docker_top_table(u, args ? args : "", &err);
    if (!table) {
        call_fail(c, &err);
        return;
    }
    docker_emit_container_event(c, ((struct live *) c->data)->found->info, "top", NULL);
    call_respond(c, 200, table);
}

static void respond_processes(struct call *c) {
    const struct live *l = c->data;
    const Orlop__TaskUsage *u = l->answer->n_tasks ? l->answer->tasks[0] : NULL;
    if (!u)
        call_refuse(c, 409, "container %s is not running", c->name);
    else if (u->own_kernel)
        call_refuse(c, 501, "cannot list the processes of %s: it runs in a micro-VM", c->name);
    else
        respond_process_table(c, u);
}

static void request_processes(struct call *c) {
    request_usage(c, true, respond_processes);
}

void docker_show_processes(struct call *c) {
    docker_find_container(c, &init_call_data(c)->found);
    call_then(c, request_processes);
}

/* --- changes ----------------------------------------------------------------------------------- */

static void respond_changes(struct call *c) {
    const struct live *l = c->data;
    const Orlop__TaskUsage *u = l->answer->n_tasks ? l->answer->tasks[0] : NULL;
    if (u && (u->own_kernel || u->unlisted)) {
        call_refuse(c, u->own_kernel ? 501 : 500, "%s %s", c->name,
                    u->own_kernel ? "runs in a micro-VM, so its changes cannot be listed"
                                  : "has more changes than can be listed");
        return;
    }
    if (!u && l->found->info->status && l->found->info->status->started_unix_ms) {
        call_refuse(c, 503, "the node of %s is not responding", c->name);
        return;
    }
    json_t *list = need(json_array());
    for (size_t i = 0; u && i < u->n_changes; i++) {
        const char *text = u->changes[i];
        str_make_printable(str_writable(text), "");
        if (*text == 'A' || *text == 'C' || *text == 'D') /* node input is untrusted */
            ensure(json_array_append_new(list, json_pack("{s:s, s:i}", "Path", text + 1, "Kind",
                                                         *text == 'D' ? 2 : *text == 'A')) == 0);
    }
    call_respond(c, 200, list);
}

static void request_changes(struct call *c) {
    struct live *l = c->data;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    q.tasks = &l->found->info->task;
    q.n_tasks = 1;
    q.changes = true;
    call_request(c, ORLOP__METHOD__TASK_USAGE, &q, &l->answer);
    call_then(c, respond_changes);
}

void docker_show_changes(struct call *c) {
    docker_find_container(c, &init_call_data(c)->found);
    call_then(c, request_changes);
}

/* --- stats ------------------------------------------------------------------------------------- */

/* Omits a counter that the node did not report. */
static void add_counter(json_t *to, const char *key, int64_t value, int64_t scale) {
    if (value >= 0 && value <= INT64_MAX / scale) create_set(to, key, json_integer(value * scale));
}

static json_t *render_cpu_stats(const struct live *l, const struct sample *s) {
    json_t *usage =
               need(json_pack("{s:I}", "total_usage", (json_int_t) (s->usage.cpu_usec * 1000))),
           *throttling = need(json_object());
    add_counter(usage, "usage_in_kernelmode", s->counters[COUNTER_CPU_SYSTEM_USEC], 1000);
    add_counter(usage, "usage_in_usermode", s->counters[COUNTER_CPU_USER_USEC], 1000);
    add_counter(throttling, "periods", s->counters[COUNTER_PERIODS], 1);
    add_counter(throttling, "throttled_periods", s->counters[COUNTER_THROTTLED_PERIODS], 1);
    add_counter(throttling, "throttled_time", s->counters[COUNTER_THROTTLED_USEC], 1000);
    return need(json_pack("{s:o, s:o, s:I, s:I}", "cpu_usage", usage, "throttling_data", throttling,
                          "system_cpu_usage", (json_int_t) (s->usage.time_usec * 1000 * l->cpus),
                          "online_cpus", (json_int_t) l->cpus));
}

static json_t *render_network_stats(const struct sample *s) {
    json_t *j = need(json_pack("{s:I, s:I}", "rx_bytes", (json_int_t) s->usage.received_bytes,
                               "tx_bytes", (json_int_t) s->usage.sent_bytes));
    add_counter(j, "rx_packets", s->counters[COUNTER_RECEIVED_PACKETS], 1);
    add_counter(j, "rx_errors", s->counters[COUNTER_RECEIVE_ERRORS], 1);
    add_counter(j, "rx_dropped", s->counters[COUNTER_RECEIVE_DROPS], 1);
    add_counter(j, "tx_packets", s->counters[COUNTER_SENT_PACKETS], 1);
    add_counter(j, "tx_errors", s->counters[COUNTER_SEND_ERRORS], 1);
    add_counter(j, "tx_dropped", s->counters[COUNTER_SEND_DROPS], 1);
    return j;
}

static json_t *stats_of(const struct live *l) {
    const Orlop__TaskUsage *u = &l->now.usage;
    json_t *j = need(json_pack(
        "{s:o, s:o, s:o, s:s, s:{s:I}, s:o, s:o, s:{s:I, s:I, s:{}}}", "read",
        docker_json_timestamp(l->now_ms), "preread", docker_json_timestamp(l->before_ms), "name",
        json_sprintf("/%s", l->name), "id", l->found->info->container, "pids_stats", "current",
        (json_int_t) u->pids, "cpu_stats", render_cpu_stats(l, &l->now), "precpu_stats",
        render_cpu_stats(l, &l->before), "memory_stats", "usage", (json_int_t) u->memory_bytes,
        "limit", (json_int_t) u->memory_limit_bytes, "stats"));
    json_auto_t *more = need(json_pack(
        "{s:{s:[{s:i, s:i, s:s, s:I}, {s:i, s:i, s:s, s:I}]}, s:{s:o}}", "blkio_stats",
        "io_service_bytes_recursive", "major", 0, "minor", 0, "op", "read", "value",
        (json_int_t) u->read_bytes, "major", 0, "minor", 0, "op", "write", "value",
        (json_int_t) u->written_bytes, "networks", "eth0", render_network_stats(&l->now)));
    ensure(json_object_update(j, more) == 0);
    /* The host's traffic cannot be attributed to a container. */
    if (l->found->spec && str_eq(l->found->spec->network_mode, "host"))
        (void) json_object_del(j, "networks");
    docker_add_defaults(j, "{'num_procs': 0, 'storage_stats': {}}"); /* only set on Windows */
    return j;
}

static void poll_usage(void *ctx);

static struct sample sample_of(const Orlop__TaskUsage *u) {
    struct sample s = {.usage = *u};
    for (size_t i = 0; i < COUNTER__COUNT; i++)
        s.counters[i] = i < u->n_counters ? u->counters[i] : COUNTER_UNKNOWN;
    return s;
}

static void handle_sample(struct call *c) {
    static const struct sample none = {.usage = ORLOP__TASK_USAGE__INIT};
    struct live *l = c->data;
    bool first = !l->now_ms;
    l->before = l->now;
    l->before_ms = l->now_ms;
    /* Docker reports zeros for a container that is not running. */
    l->now = l->answer->n_tasks ? sample_of(l->answer->tasks[0]) : none;
    l->now_ms = clock_unix_ms();
    if (l->now.usage.cpu_usec < l->before.usage.cpu_usec)
        l->before = none; /* the container was restarted */
    if (l->stream || !first || l->once) {
        if (http_unsent_bytes(c->http) <= CALL_AHEAD) /* a slow client misses samples */
            call_write_json(c, stats_of(l), "\n");
        if (!l->stream) {
            http_end(c->http);
            return;
        }
    }
    timer_start(&l->timer, c->orlop->loop, SAMPLE_INTERVAL_MS, poll_usage, c);
}

static void request_sample(struct call *c) {
    struct live *l = c->data;
    if (l->found && l->found->info && !*l->found->info->unknown)
        request_usage(c, false, handle_sample);
    else
        http_end(c->http); /* the container was removed, or its node is unreachable */
}

static void poll_usage(void *ctx) {
    struct call *c = ctx;
    struct live *l = c->data;
    docker_poll_container(c, l->name, 0, 0, &l->found);
    call_then(c, request_sample);
}

static void begin_stats(struct call *c) {
    struct live *l = c->data;
    l->cpus = l->node && l->node->inventory ? l->node->inventory->cpu_millis / 1000 : 0;
    if (!l->cpus) l->cpus = 1;
    call_begin_streamed_response(c, "application/json");
    request_sample(c);
}

static void request_node(struct call *c) {
    struct live *l = c->data;
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    if (*l->found->info->unknown) { /* zeros would make the container look idle */
        call_refuse(c, 503, "the node of %s is not responding", c->name);
        return;
    }
    l->name = need(mem_strdup(l->found->info->name));
    q.node = l->found->info->node;
    call_request_optional(c, ORLOP__METHOD__NODE_INSPECT, &q, &l->node);
    call_then(c, begin_stats);
}

void docker_show_stats(struct call *c) {
    struct live *l = init_call_data(c);
    l->stream = endpoint_parse_bool(http_query(c->http, "stream"), true);
    l->once = endpoint_parse_bool(http_query(c->http, "one-shot"), false);
    if (l->once && l->stream) {
        call_refuse(c, 400, "cannot have stream=true and one-shot=true");
        return;
    }
    docker_find_container(c, &l->found);
    call_then(c, request_node);
}
