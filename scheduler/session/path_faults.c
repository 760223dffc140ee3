// SPDX-License-Identifier: Apache-2.0
#include "path_faults.h"

#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "session.h"

enum { HEARTBEAT_FRESH_MS = 2500 }; /* less than PATH_CONFIRM_MS in derive_node.c */

static int by_peer_number(const void *a, const void *b) {
    const struct agents_path_fault *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

void path_faults_record(struct agent *g, const Orlop__Heartbeat *h) {
    size_t n = 0;
    for (size_t i = 0; i < h->n_path_faults && n < NODE_PATH_FAULTS_MAX; i++) {
        const Orlop__PathFault *f = h->path_faults[i];
        if (f->kind >= ORLOP__PATH_FAULT__KIND__NO_RESPONSE &&
            f->kind <= ORLOP__PATH_FAULT__KIND__MTU)
            g->path_faults[n++] = (struct agents_path_fault){f->number, f->bytes, f->kind};
    }
    qsort(g->path_faults, n, sizeof *g->path_faults, by_peer_number);
    g->n_path_faults = n;
}

/* Whether N is responsive and has applied the current addresses of both ends. */
static bool has_current_addresses(const struct agent *g, const struct node *n,
                                  const struct node *other) {
    const struct session *s = g ? g->session : NULL;
    return n->up && s && s->stage == SESSION_SYNCED && s->acked_idx >= n->ver &&
           s->acked_idx >= other->ver && clock_mono_ms() - g->heard_ms < HEARTBEAT_FRESH_MS;
}

static bool reports_one_way(const struct agent *g, uint32_t number) {
    for (size_t i = 0; i < g->n_path_faults; i++)
        if (g->path_faults[i].number == number)
            return g->path_faults[i].kind == ORLOP__PATH_FAULT__KIND__ONE_WAY;
    return false;
}

size_t path_faults_of(const struct agents *a, const struct node *n,
                      Orlop__PathFault ret[static NODE_PATH_FAULTS_MAX]) {
    const struct agent *g = map_get(&a->by_node, n->name);
    size_t count = 0;
    for (size_t i = 0; g && i < g->n_path_faults; i++) {
        const struct agents_path_fault *f = &g->path_faults[i];
        const struct node *peer = state_node_numbered(&a->sched->state, f->number);
        if (!peer || peer == n) continue;
        const struct agent *other = map_get(&a->by_node, peer->name);
        if (!has_current_addresses(g, n, peer) || !has_current_addresses(other, peer, n)) continue;
        /* N's requests do arrive: the peer's report names the direction that fails. */
        if (f->kind == ORLOP__PATH_FAULT__KIND__NO_RESPONSE && reports_one_way(other, n->number))
            continue;
        orlop__path_fault__init(&ret[count]);
        ret[count].number = f->number;
        ret[count].bytes = f->bytes;
        ret[count++].kind = f->kind;
    }
    return count;
}
