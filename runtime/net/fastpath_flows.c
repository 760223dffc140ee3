// SPDX-License-Identifier: Apache-2.0
/* Scans and expires the fast path's flow table. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <netinet/in.h>
#include <time.h>

#include <bpf/bpf.h>

#include "fastpath.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    BATCH = 1024,
    SWEEP_MS = 10000,
    /* Timeouts in FASTPATH_TICKS. FINISHED allows for retransmission of the last packets. */
    FINISHED = 10,
    UNANSWERED = 60,
    HALF_FINISHED = 600,
    SILENT = 5 * 24 * 3600, /* as conntrack */
};

static int tcp_state_from_flags(uint32_t bits) {
    bool asker = bits & FASTPATH_ASKER_FINISHED, answerer = bits & FASTPATH_ANSWERER_FINISHED;
    if (asker && answerer) return TCP_CONNTRACK_TIME_WAIT;
    if (asker || answerer) return TCP_CONNTRACK_FIN_WAIT;
    return bits & FASTPATH_ANSWERED ? TCP_CONNTRACK_ESTABLISHED : TCP_CONNTRACK_SYN_SENT;
}

static struct conntrack_entry flow_to_conntrack_entry(const struct fastpath_tuple *t,
                                                      const struct fastpath_flow *f) {
    return (struct conntrack_entry){.source = ntohl(t->source),
                                    .destination = ntohl(t->destination),
                                    .reply_source = ntohl(f->to.destination),
                                    .port = ntohs(t->destination_port),
                                    .protocol = IPPROTO_TCP,
                                    .tcp_state = tcp_state_from_flags(f->bits),
                                    .asker_finished = f->bits & FASTPATH_ASKER_FIRST};
}

static void delete_flow_pair(const struct fastpath *f, const struct fastpath_tuple *t,
                             const struct fastpath_tuple *to) {
    const struct fastpath_tuple answer = {to->destination, to->source, to->destination_port,
                                          to->source_port};
    (void) bpf_map_delete_elem(f->flows, t);
    (void) bpf_map_delete_elem(f->flows, &answer);
}

/* Returns true to delete the entry, together with that of the reverse direction. */
typedef bool (*over_cb)(const void *arg, const struct fastpath_tuple *t,
                        const struct fastpath_flow *f);

static int delete_matching(struct fastpath *f, over_cb over, const void *arg) {
    static struct fastpath_tuple tuples[BATCH]; /* network thread only */
    static struct fastpath_flow flows[BATCH];
    uint32_t cursor = 0, next = 0;
    bool begun = false, more = f->open;
    int forgotten = 0;
    while (more) {
        uint32_t n = BATCH;
        int r =
            bpf_map_lookup_batch(f->flows, begun ? &cursor : NULL, &next, tuples, flows, &n, NULL);
        more = r == 0; /* the last ones come with -ENOENT */
        if (r < 0 && r != -ENOENT) break;
        for (uint32_t i = 0; i < n; i++) {
            if (!over(arg, &tuples[i], &flows[i])) continue;
            delete_flow_pair(f, &tuples[i], &flows[i].to);
            forgotten++;
        }
        cursor = next;
        begun = true;
    }
    return forgotten;
}

struct question {
    conntrack_wrong_cb over;
    const void *arg;
};

static bool matches_predicate(const void *arg, const struct fastpath_tuple *t,
                              const struct fastpath_flow *f) {
    const struct question *q = arg;
    if (!(f->bits & FASTPATH_ASKER)) return false;
    struct conntrack_entry e = flow_to_conntrack_entry(t, f);
    return q->over(q->arg, &e);
}

int fastpath_delete_matching_flows(struct fastpath *f, conntrack_wrong_cb over, const void *arg) {
    return delete_matching(f, matches_predicate, &(struct question){over, arg});
}

/* --- expiry --- */

static uint32_t timeout_ticks(uint32_t bits) {
    if (!(bits & FASTPATH_ASKER)) return SILENT;
    switch (tcp_state_from_flags(bits)) {
    case TCP_CONNTRACK_TIME_WAIT:
        return FINISHED;
    case TCP_CONNTRACK_SYN_SENT:
        return UNANSWERED;
    case TCP_CONNTRACK_FIN_WAIT:
        return HALF_FINISHED;
    default:
        return SILENT;
    }
}

static bool is_expired(const void *arg, const struct fastpath_tuple *,
                       const struct fastpath_flow *f) {
    const uint32_t *now = arg;
    return (int32_t) (*now - f->seen) > (int32_t) timeout_ticks(f->bits);
}

int64_t fastpath_next_sweep_ms(const struct fastpath *f) {
    return f->open ? f->sweep_mono_ms : -1;
}

uint32_t fastpath_current_tick(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &t);
    return FASTPATH_TICKS((uint64_t) t.tv_sec * 1000000000 + (uint64_t) t.tv_nsec);
}

void fastpath_delete_expired_flows(struct fastpath *f, uint32_t tick) {
    (void) delete_matching(f, is_expired, &tick);
    f->sweep_mono_ms = clock_mono_ms() + SWEEP_MS;
}
