// SPDX-License-Identifier: Apache-2.0
/* Chooses the node for a sandbox that starts from a snapshot, before the planner sees its task. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_PLACEMENT_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_PLACEMENT_H

#include "state/table.h"

struct placement_wish {
    const struct node *preferred; /* may be NULL */
    const Orlop__SandboxTemplate
        *template;  /* may be NULL; nodes that can load its memory come first */
    const char *id; /* spreads concurrent requests over equally busy nodes */
};

/* An active node with room for DEF: the preferred one, or else the least busy. NULL with -ENOSPC in WHY. */
const struct node *placement_choose(const struct state *s, const struct spec_service *def,
                                    const struct placement_wish *wish, struct err *why);
/* The same for the only service of APP. */
must_use int placement_choose_for_app(const struct state *s, const Orlop__App *app,
                                      const struct placement_wish *wish, const struct node **ret,
                                      struct err *why);
/* A number that orders the nodes differently for each NAME. */
uint64_t placement_shuffle(const struct node *n, const char *name);

#endif
