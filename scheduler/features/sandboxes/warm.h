// SPDX-License-Identifier: Apache-2.0
/* The warm memory of templates, which is a cache. One snapshot serves all nodes with the same version of Orlop, except
 * those that have failed to load it; these get another. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_WARM_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_WARM_H

#include "run.h"
#include "warm_choice.h"

enum { WARM_MAX = 4 }; /* for each template */

bool warm_is_wanted(const Orlop__SandboxTemplate *t);
/* Whether any active node has one. */
bool warm_is_available(const struct state *s, const Orlop__SandboxTemplate *t);

/* Each of these plans a change of T. Those with a result return false if none is needed. */
bool warm_plan_dropping_unused(struct sandbox_plan *p, const Orlop__SandboxTemplate *t);
/* Chooses a node that lacks warm memory. -EALREADY: none does. */
must_use int warm_plan_beginning(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                 struct err *why);
/* T->warming has its snapshot. */
void warm_plan_success(struct sandbox_plan *p, const Orlop__SandboxTemplate *t);
/* Gives up T->warming, if any, and postpones the next attempt. ERROR may be "". */
void warm_plan_later(struct sandbox_plan *p, const Orlop__SandboxTemplate *t, const char *error);
/* Records that the starting sandbox M could not load its template's memory. */
bool warm_plan_unfit_node(struct sandbox_plan *p, const Orlop__Sandbox *m);

#endif
