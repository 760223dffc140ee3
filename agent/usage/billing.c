// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/billing.h"

#include <errno.h>

#include "agent/core/pending_call.h"
#include "agent/usage/counters.h"
#include "agent/usage/ledger.h"
#include "proto/base/mem.h"

int billing_init(struct billing *b, struct core *core) {
    char path[PATHS_FULL_MAX];
    paths_state(&core->paths, "usage", path);
    *b = (struct billing){.core = core, .ledger = ledger_new(path)};
    return b->ledger ? 0 : -ENOMEM;
}

void billing_fini(struct billing *b) {
    void *bytes;
    for (size_t i = 0; map_next(&b->relayed, &i, NULL, &bytes);) mem_free(bytes);
    map_fini(&b->relayed);
    ledger_free(steal_ptr(&b->ledger));
}

uint64_t *billing_relayed_bytes_counter(struct billing *b, const char *tenant) {
    uint64_t *bytes = map_get(&b->relayed, tenant);
    if (!bytes && (bytes = mem_zalloc(sizeof *bytes)) && map_set(&b->relayed, tenant, bytes) < 0)
        mem_free(steal_ptr(&bytes));
    return bytes;
}

uint64_t billing_drain_relayed_bytes(struct billing *b, const char *tenant) {
    uint64_t *counter = map_get(&b->relayed, tenant), bytes = counter ? *counter : 0;
    if (counter) *counter = 0;
    return bytes;
}

static struct ledger_sample ledger_sample_of_task(const struct counted *t, const char *tenant,
                                                  bool ended) {
    return (struct ledger_sample){tenant, t->sandbox, t->values[COUNTER_CPU_USEC],
                                  t->values[COUNTER_SENT_BYTES], ended};
}

void billing_record_final_usage(const struct billing *b, const Orlop__TaskSpec *spec, char *sandbox,
                                const char *cgroup, uint64_t relayed_bytes) {
    const struct tenant_id owner = tenant_of(spec->app);
    struct counted t;
    if (!owner.set || !b->ledger) return;
    (void) counters_read_final(&b->core->paths, spec, sandbox, cgroup, &t);
    const struct ledger_sample samples[] = {
        ledger_sample_of_task(&t, owner.name, true),
        {.tenant = owner.name, .sent_bytes = (int64_t) relayed_bytes}};
    ledger_add(b->ledger, samples, array_len(samples));
}

/* --- NODE_USAGE_REPORT --- */

struct report_call {
    struct pending_call call;
    struct ledger *ledger;
    struct counters counters; /* its arena also holds the request and the samples */
    struct ledger_sample *samples;
    size_t n_samples;
    uint64_t counted;
    Orlop__UsageReport report;
    int result;
};

static void make_report(void *ctx) {
    struct report_call *k = ctx;
    struct counters *c = &k->counters;
    if (c->n) counters_read(c);
    for (size_t i = 0; i < c->n; i++) {
        *strchr(c->v[i].app, '@') = 0; /* leaves the tenant */
        k->samples[k->n_samples++] = ledger_sample_of_task(&c->v[i], c->v[i].app, false);
    }
    ledger_add(k->ledger, k->samples, k->n_samples);
    k->result = ledger_ack_and_get_report(k->ledger, k->counted, &c->arena, &k->report);
}

static void send_report(void *ctx) {
    struct report_call *k = ctx;
    struct bus_stream *s = pending_call_detach_stream(&k->call);
    if (s && k->result < 0)
        bus_fail(s, k->result, "cannot save the usage report: %s", err_text(k->result));
    else if (s)
        bus_respond_pb(s, &k->report.base);
    counters_fini(&k->counters);
    mem_free(k);
}

static int collect_tenant_usage_sources(struct billing *b, struct report_call *k) {
    struct counters *c = &k->counters;
    const char *tenant;
    size_t n = 0;
    int r = counters_list_running_tasks(b->core, "", false, c);
    if (r < 0) return r;
    for (size_t i = 0; i < c->n; i++)
        if (tenant_of(c->v[i].app).set) c->v[n++] = c->v[i];
    c->n = n;
    k->samples = arena_alloc(&c->arena, (n + map_len(&b->relayed) + 1) * sizeof *k->samples);
    for (size_t i = 0; k->samples && map_next(&b->relayed, &i, &tenant, NULL);)
        k->samples[k->n_samples++] =
            (struct ledger_sample){.tenant = arena_strdup(&c->arena, tenant),
                                   .sent_bytes = (int64_t) billing_drain_relayed_bytes(b, tenant)};
    return c->arena.exhausted ? -ENOMEM : 0;
}

void billing_handle_report_request(struct billing *b, struct bus_stream *s, const uint8_t *body,
                                   size_t len) {
    struct report_call *k = mem_zalloc(sizeof *k);
    const Orlop__UsageCursor *q =
        k && collect_tenant_usage_sources(b, k) == 0
            ? arena_unpack(&k->counters.arena, &orlop__usage_cursor__descriptor, body, len)
            : NULL;
    if (!q) {
        bus_fail(s, EBADMSG, "malformed request, or out of memory");
        if (k) counters_fini(&k->counters);
        mem_free(k);
        return;
    }
    k->ledger = b->ledger;
    k->counted = q->report;
    pending_call_accept(&k->call, s);
    core_queue_job(b->core, CORE_QUERIES, "", make_report, send_report, k);
}
