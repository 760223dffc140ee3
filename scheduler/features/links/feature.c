// SPDX-License-Identifier: Apache-2.0
/* The links feature: copies the probe failures that nodes report to the leader into the replicated state. */
#include "isolation.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/session/path_faults.h"
#include "scheduler/state/reach.h"

enum {
    /* Reports lapse briefly when a node or the leader changes. This also limits the rate of log entries. */
    CONFIRM_TICKS = 3,
    ARENA_BYTES = 64 << 20,
};

struct link_watch {
    unsigned differing_ticks; /* for which the reports have differed from the state */
};

static bool links_match_state(const struct state *s, const Orlop__BlockedLinks *m) {
    size_t len, recorded_len;
    if (!s->links) return !m->n_nodes;
    auto_free uint8_t *packed = pb_pack(&m->base, &len);
    auto_free uint8_t *recorded = pb_pack(&s->links->blocked->base, &recorded_len);
    return packed && recorded && len == recorded_len && memcmp(packed, recorded, len) == 0;
}

/* NULL: no change, or out of memory. */
static Orlop__BlockedLinks *compute_links_if_changed(const struct sched *s, struct arena *a) {
    VEC(struct blocked_link) links = {0};
    int r = 0;
    list_each_entry (const struct node, n, &s->state.nodes_changed, changed) {
        Orlop__PathFault faults[NODE_PATH_FAULTS_MAX];
        for (size_t i = path_faults_of(s->agents, n, faults); !r && i--;) {
            const struct blocked_link link = {n, state_node_numbered(&s->state, faults[i].number)};
            /* With an MTU fault, connections still open. */
            if (faults[i].kind != ORLOP__PATH_FAULT__KIND__MTU) r = vec_push(&links, link);
        }
    }
    Orlop__BlockedLinks *m = !r && (links.n || s->state.links)
                                 ? isolation_find_isolated_nodes(&s->state, links.v, links.n, a)
                                 : NULL;
    mem_free(links.v);
    return m && !links_match_state(&s->state, m) ? m : NULL;
}

static void on_recorded(void *sched, int status, uint64_t) {
    if (status == 0) sched_replan_all_apps(sched);
}

static void tick_links(struct sched *s, bool may_plan) {
    struct link_watch *w = feature_data(s, &links_feature);
    SCOPED_ARENA(a, ARENA_BYTES);
    Orlop__BlockedLinks *m = may_plan ? compute_links_if_changed(s, &a) : NULL;
    if (m && ++w->differing_ticks < CONFIRM_TICKS) return;
    w->differing_ticks = 0;
    /* After a failure, a later tick finds the same change. */
    if (m) (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_BLOCKED_LINKS, m, on_recorded, s);
}

const struct feature links_feature = {
    .data_size = sizeof(struct link_watch),
    .tick = tick_links,
};
