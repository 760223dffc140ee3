// SPDX-License-Identifier: Apache-2.0
/* At most one job is on the network thread. It commits all DNS responses that arrived meanwhile in one transaction,
 * and once a second also reads the counters. */
#include "agent/network/egress.h"

#include <stdio.h>

#include "agent/network/dns_client.h"
#include "agent/store/store.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/base/vec.h"
#include "runtime/net/egress_filter.h"

enum {
    POLL_MS = 1000,
    REPORTS_MAX = 16, /* per heartbeat */
    HELD_PER_CLIENT_MAX = 64,
    TIME_SHARE = 8, /* the jobs get an eighth of the thread's time, */
    BURST_MS = 250, /* in bursts of this length */
};

struct response {
    uint32_t client;
    char name[DNS_NAME_MAX];
    struct dns_addresses addresses;
};

struct batch {
    VEC(struct response) responses;
    struct list holds;
};

struct denied_packets {
    char task[TASK_ID_MAX], destination[EGRESS_DESTINATION_MAX];
    uint64_t packets;
};

struct denials {
    Orlop__EgressDenials m; /* its strings are below */
    char task[TASK_ID_MAX], destination[EGRESS_DESTINATION_MAX], name[DNS_NAME_MAX];
};

struct aegress {
    struct core *core;
    struct net_thread *kernel;
    struct dns_filter filter;
    struct map clients; /* dns_client_find_task_by_address's cache */
    struct map denials; /* by task */
    size_t report_at;
    Orlop__EgressDenials *reports[REPORTS_MAX];
    struct timer timer;
    struct ratelimit time_limit;
    int64_t poll_mono_ms; /* when the next poll is due; 0: nothing is restricted */
    struct batch batches[2], *waiting;

    struct batch *running; /* NULL: no job. Otherwise the thread owns its responses, and these: */
    struct net_thread_job job;
    bool polls, is_empty, ok;
    int64_t took_ms;
    VEC(struct denied_packets) denied;
};

/* --- denials --- */

/* Returns NULL without memory; the denial is then not counted. */
static struct denials *find_or_add_denials(struct aegress *e, const char *task) {
    struct denials *d = map_get(&e->denials, task);
    if (d) return d;
    d = mem_zalloc(sizeof *d);
    if (!d || map_set(&e->denials, task, d) < 0) {
        mem_free(d);
        return NULL;
    }
    snprintf(d->task, sizeof d->task, "%s", task);
    orlop__egress_denials__init(&d->m);
    d->m.task = d->task;
    d->m.destination = d->destination;
    d->m.name = d->name;
    return d;
}

static void count_denied_packets(struct aegress *e, const struct denied_packets *p) {
    struct denials *d = find_or_add_denials(e, p->task);
    if (!d) return;
    d->m.packets += p->packets;
    if (*p->destination) memcpy(d->destination, p->destination, sizeof d->destination);
}

static void count_denied_query(struct aegress *e, const char *task, const char *name) {
    struct denials *d = find_or_add_denials(e, task);
    if (!d) return;
    d->m.queries++;
    if (*name) snprintf(d->name, sizeof d->name, "%s", name);
}

/* Totals are repeated, so that neither a lost heartbeat nor a new leader loses any. */
void aegress_add_denials_to_heartbeat(struct aegress *e, Orlop__Heartbeat *h) {
    void *value;
    h->egress_denials = e->reports;
    while (map_next(&e->denials, &e->report_at, NULL, &value)) {
        struct denials *d = value;
        if (astore_task(e->core->store, d->task))
            e->reports[h->n_egress_denials++] = &d->m;
        else
            mem_free(map_del(&e->denials, d->task));
        if (h->n_egress_denials == REPORTS_MAX) return;
    }
    e->report_at = 0;
}

/* --- on the network thread --- */

static void collect_denied(void *arg, const char *task, uint64_t packets, const char *destination) {
    struct aegress *e = arg;
    struct denied_packets p = {.packets = packets};
    snprintf(p.task, sizeof p.task, "%s", task);
    snprintf(p.destination, sizeof p.destination, "%s", destination);
    (void) vec_push(&e->denied, p); /* without memory they are not counted */
}

static void commit_resolved_addresses(struct net_thread_job *j, struct net *n) {
    struct aegress *e = container_of(j, struct aegress, job);
    struct egress_filter *f = net_egress_filter(n);
    int64_t began_ms = clock_mono_ms();
    struct err err = {0};
    if (e->polls) {
        int r = egress_filter_report_denials(f, collect_denied, e);
        if (r < 0) log_debug("egress.counters", "err=\"%s\"", err_text(r));
        egress_filter_expire_dns_results(f, began_ms);
    }
    e->ok = true;
    for (size_t i = 0; i < e->running->responses.n; i++) {
        const struct response *r = &e->running->responses.v[i];
        const struct dns_addresses *a = &r->addresses;
        for (size_t k = 0; k < a->n; k++)
            e->ok &= egress_filter_allow_dns_result(f, r->client, r->name, &a->v[k], a->ttl_s) == 0;
    }
    if (net_commit_egress(n, &err) < 0) {
        log_warn("egress.commit", "err=\"%s\" next=\"reload the rules\"", err.text);
        e->ok = false;
    }
    e->is_empty = egress_filter_is_empty(f);
    e->took_ms = clock_mono_ms() - began_ms;
}

/* --- on the event loop --- */

static void start_job(void *ctx) {
    struct aegress *e = ctx;
    e->running = e->waiting;
    e->waiting = &e->batches[e->running == &e->batches[0]];
    e->polls = !e->running->responses.n || clock_mono_ms() >= e->poll_mono_ms;
    if (e->polls) e->poll_mono_ms = clock_mono_ms() + POLL_MS;
    net_thread_queue(e->kernel, &e->job);
}

static void schedule_next_job(struct aegress *e) {
    if (e->running || (!e->waiting->responses.n && !e->poll_mono_ms)) return;
    int64_t now = clock_mono_ms();
    int64_t delay = ratelimit_delay(&e->time_limit, (int64_t) TIME_SHARE * BURST_MS, now);
    if (delay > POLL_MS) delay = POLL_MS; /* one stalled commit must not stop DNS for long */
    if (!e->waiting->responses.n && e->poll_mono_ms - now > delay) delay = e->poll_mono_ms - now;
    timer_start(&e->timer, e->core->loop, delay, start_job, e);
}

static void finish_job(struct net_thread_job *j) {
    struct aegress *e = container_of(j, struct aegress, job);
    for (size_t i = 0; i < e->denied.n; i++) count_denied_packets(e, &e->denied.v[i]);
    while (!list_empty(&e->running->holds)) {
        struct dns_hold *h = list_entry(e->running->holds.next, struct dns_hold, node);
        h->release(h, e->ok);
    }
    e->denied.n = e->running->responses.n = 0;
    e->running = NULL;
    if (e->is_empty) e->poll_mono_ms = 0;
    ratelimit_charge(&e->time_limit, TIME_SHARE * e->took_ms, clock_mono_ms());
    schedule_next_job(e);
}

void aegress_start_polling_counters(struct aegress *e) {
    if (e->poll_mono_ms) return;
    e->poll_mono_ms = clock_mono_ms() + POLL_MS;
    schedule_next_job(e);
}

/* --- the DNS filter --- */

static enum dns_access check_query(struct dns_filter *f, uint32_t client,
                                   const struct dns_query *q) {
    struct aegress *e = container_of(f, struct aegress, filter);
    const struct astore *s = e->core->store;
    const Orlop__TaskSpec *t =
        dns_client_find_task_by_address(astore_tasks(s), &e->clients, client);
    if (!t) return DNS_ACCESS_DENY; /* a query that outlived its task and policy */
    enum dns_access access = dns_client_check_egress_policy(t, astore_networks(s), q);
    if (access == DNS_ACCESS_DENY) count_denied_query(e, t->task, q->plain ? q->name : "");
    return access;
}

static int delay_response_until_allowed(struct dns_filter *f, uint32_t client, const char *name,
                                        const struct dns_addresses *addresses, struct dns_hold *h) {
    struct aegress *e = container_of(f, struct aegress, filter);
    struct batch *b = e->waiting;
    struct response r = {.client = client, .addresses = *addresses};
    size_t held = 0;
    for (size_t i = 0; i < b->responses.n; i++) held += b->responses.v[i].client == client;
    if (held >= HELD_PER_CLIENT_MAX) return -EBUSY;
    snprintf(r.name, sizeof r.name, "%s", name);
    if (vec_push(&b->responses, r) < 0) return -ENOMEM;
    list_add_tail(&b->holds, &h->node);
    if (b->responses.n == 1) schedule_next_job(e);
    return 0;
}

struct dns_filter *aegress_dns_filter(struct aegress *e) {
    return &e->filter;
}

int aegress_new(struct core *core, struct net_thread *kernel, struct aegress **ret) {
    struct aegress *e = mem_alloc(sizeof *e);
    if (!e) return -ENOMEM;
    *e = (struct aegress){.core = core,
                          .kernel = kernel,
                          .filter = {.check = check_query, .hold = delay_response_until_allowed},
                          .waiting = &e->batches[0],
                          .job = {.run = commit_resolved_addresses, .after = finish_job}};
    for (size_t i = 0; i < array_len(e->batches); i++) list_init(&e->batches[i].holds);
    *ret = e;
    return 0;
}

void aegress_free(struct aegress *e) {
    void *value;
    ensure(!e->running && list_empty(&e->waiting->holds));
    timer_stop(&e->timer);
    for (size_t i = 0; map_next(&e->denials, &i, NULL, &value);) mem_free(value);
    for (size_t i = 0; i < array_len(e->batches); i++) mem_free(e->batches[i].responses.v);
    map_fini(&e->denials);
    map_fini(&e->clients);
    mem_free(e->denied.v);
    mem_free(e);
}
