// SPDX-License-Identifier: Apache-2.0
#include "image_authz.h"

#include "image_prefetch.h"
#include "leader.h"
#include "proto/base/str.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/spec.h"
#include "scheduler/state/swap_locks.h"

bool image_authz_task_uses(const struct task *t, const char *digest) {
    const Orlop__Service *def = t->def->def;
    bool has = str_eq(def->image_digest, digest);
    for (size_t i = 0; !has && i < def->n_mounts; i++)
        has = str_eq(def->mounts[i]->image_digest, digest);
    return has;
}

static bool move_needs_image_on_node(const struct state *s, const Orlop__Swap *w, const char *node,
                                     const char *digest) {
    if (w->kind != ORLOP__SWAP__KIND__MOVE || w->n_fills < 2 || !str_eq(w->fills[1]->node, node))
        return false;
    for (size_t i = 0; i < w->n_only; i++) {
        const struct service *svc = state_service(s, w->app, w->only[i]);
        const struct spec_service *def = svc ? rule_wanted(svc) : NULL;
        if (def && str_eq(def->def->image_digest, digest)) return true;
    }
    return false;
}

bool image_authz_node_may_fetch(const struct sched *s, const char *node, const char *digest) {
    const struct node *n = state_node(&s->state, node);
    if (state_member_on(&s->state, node)) return true; /* schedulers export images for workers */
    if (!n || !*digest) return false;                  /* "" would match every non-image mount */
    list_each (it, &n->tasks)
        if (image_authz_task_uses(list_entry(it, struct task, node_link), digest)) return true;
    const Orlop__Swap *w;
    for (size_t i = 0; (w = snaps_next_swap(&s->state, &i));)
        if (move_needs_image_on_node(&s->state, w, node, digest)) return true;
    return image_copies_pending(&images_leader(s)->copies, digest, node) ||
           image_prefetch_pending(s, digest, node);
}

bool image_authz_peer_may_fetch(const struct sched *s, const struct bus_conn *c,
                                const char *digest) {
    struct bus_peer p = bus_conn_peer(c);
    return p.uid != (uid_t) -1 || image_authz_node_may_fetch(s, p.name, digest);
}
