// SPDX-License-Identifier: Apache-2.0
#include "request_counts.h"

#include <string.h>

static const uint32_t bounds_ms[REQUEST_BUCKETS - 1] = {5,   10,   25,   50,   100,  250,
                                                        500, 1000, 2500, 5000, 10000};

void request_counts_add(struct request_counts *c, uint32_t status, uint32_t latency_ms,
                        uint64_t bytes) {
    size_t bucket = 0;
    while (bucket < REQUEST_BUCKETS - 1 && latency_ms > bounds_ms[bucket]) bucket++;
    c->statuses[request_class(status)]++;
    c->latencies[bucket]++;
    c->latency_sum_ms += latency_ms;
    c->response_bytes += bytes;
}

void request_counts_merge(struct request_counts *c, const Orlop__RequestCounts *m) {
    if (!m) return;
    for (size_t i = 0; i < m->n_statuses && i < REQUEST_CLASSES; i++)
        c->statuses[i] += m->statuses[i];
    for (size_t i = 0; i < m->n_latencies && i < REQUEST_BUCKETS; i++)
        c->latencies[i] += m->latencies[i];
    c->latency_sum_ms += m->latency_sum_ms;
    c->response_bytes += m->response_bytes;
}

/* Interpolates within the bucket, like Prometheus' histogram_quantile(). */
static uint32_t quantile_ms(const struct request_counts *c, uint64_t requests, double quantile) {
    double rank = (double) requests * quantile;
    uint32_t lower = 0;
    for (size_t i = 0; requests && i < REQUEST_BUCKETS - 1; lower = bounds_ms[i++]) {
        double n = (double) c->latencies[i];
        if (rank <= n) return lower + (uint32_t) ((bounds_ms[i] - lower) * rank / n);
        rank -= n;
    }
    return lower;
}

Orlop__RequestCounts *request_counts_encode(struct request_counts *c, struct arena *a) {
    Orlop__RequestCounts *m = pb_new(a, request_counts);
    if (!m) return NULL;
    for (size_t i = 0; i < REQUEST_CLASSES; i++) m->requests += c->statuses[i];
    m->statuses = c->statuses;
    m->n_statuses = REQUEST_CLASSES;
    m->latencies = c->latencies;
    m->n_latencies = REQUEST_BUCKETS;
    m->latency_sum_ms = c->latency_sum_ms;
    m->response_bytes = c->response_bytes;
    m->p50_ms = quantile_ms(c, m->requests, 0.5);
    m->p95_ms = quantile_ms(c, m->requests, 0.95);
    m->p99_ms = quantile_ms(c, m->requests, 0.99);
    return m;
}

struct revision_counts *revision_counts_get(struct revision_counts v[static REQUEST_REVISIONS],
                                            uint64_t revision) {
    size_t i = 0;
    while (i < REQUEST_REVISIONS && v[i].revision > revision) i++;
    if (!revision || i == REQUEST_REVISIONS) return NULL;
    if (v[i].revision != revision) {
        memmove(v + i + 1, v + i, (REQUEST_REVISIONS - 1 - i) * sizeof *v);
        v[i] = (struct revision_counts){.revision = revision};
    }
    return &v[i];
}

void revision_counts_encode(struct revision_counts v[static REQUEST_REVISIONS], struct arena *a,
                            Orlop__RouteStats *out) {
    out->revisions = arena_alloc(a, REQUEST_REVISIONS * sizeof *out->revisions);
    for (size_t i = 0; out->revisions && i < REQUEST_REVISIONS && v[i].revision; i++) {
        Orlop__RevisionStats *m = pb_new(a, revision_stats);
        if (!m) return;
        m->revision = v[i].revision;
        m->last_unix_ms = v[i].last_ms;
        m->total = request_counts_encode(&v[i].counts, a);
        out->revisions[out->n_revisions++] = m;
    }
}
