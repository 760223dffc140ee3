// SPDX-License-Identifier: Apache-2.0
/* Stores the blocked links in the replicated state. state/reach.h reads them. */
#include "proto/base/mem.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/state_feature.h"

static void free_links(struct state *s) {
    if (s->links) arena_fini(&s->links->arena);
    mem_free(steal_ptr(&s->links));
}

static int set_links(struct state *s, const Orlop__BlockedLinks *m, struct err *why) {
    for (size_t i = 1; i < m->n_nodes; i++)
        if (m->nodes[i - 1]->number >= m->nodes[i]->number)
            return err_say(why, -EINVAL, "the blocked links are not sorted by node");
    free_links(s);
    derived_invalidate(s);
    if (!m->n_nodes) return 0;
    if (!(s->links = mem_zalloc(sizeof *s->links))) return -ENOMEM;
    arena_init(&s->links->arena, SIZE_MAX / 2); /* M was decoded within a budget */
    s->links->blocked = arena_copy(&s->links->arena, &m->base);
    return s->links->blocked ? 0 : -ENOMEM;
}

/* Reachability decides whether a task or its replacement gets the requests. */
static void resend_endpoints(struct state *s) {
    map_each (struct task, t, &s->tasks)
        if (t->newer && t->holds) state__touch_service(s, t->service);
}

static int apply_links(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_BLOCKED_LINKS) return ENTRY_NOT_HANDLED;
    int r = set_links(s, e->blocked_links, why);
    if (!r) resend_endpoints(s);
    return r;
}

static int save_links(struct arena *, const struct state *s, Orlop__Snapshot *out) {
    out->blocked_links = s->links ? s->links->blocked : NULL;
    return 0;
}

static int load_links(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = m->blocked_links ? set_links(s, m->blocked_links, why) : 0;
    return state_load_result(r, "the list of blocked links", why);
}

static int forget_restored_links(struct state *s, struct replaced_state *) {
    free_links(s);
    return 0;
}

const struct state_feature links_state = {
    .apply = apply_links,
    .save = save_links,
    .load = load_links,
    .fini = free_links,
    .backup_restored = forget_restored_links,
};
