// SPDX-License-Identifier: Apache-2.0
/* Decides the next step of a template that needs no client. No I/O.
 *
 *   AWAITING_RECIPE -> RUNNING_STEPS -> WARMING -> complete
 *
 * A build skips the stages that it does not need. Each of the last two has a helper: a sandbox that ends in a snapshot. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_TEMPLATE_STEPS_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_TEMPLATE_STEPS_H

#include "lifecycle.h"

enum { TEMPLATE_BUILD_MS = 3600 * 1000, TEMPLATE_RESULT_KEPT_MS = 10 * 60 * 1000 };

/* The snapshot that a template is waiting for. */
struct template_capture {
    const char *sandbox, *name; /* NAME "": none */
    bool with_memory;
};
struct template_capture template_capture_of(const Orlop__SandboxTemplate *t);

/* A change may be one of T's helper. */
enum lifecycle_step template_next_step(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                       const struct step_facts *facts);
/* The same for a complete template without a helper, whose memory may need to be warmed or dropped. */
enum lifecycle_step template_next_idle_step(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                            bool may_warm);
/* Moves the edited template from its stage to the next that it needs. */
void template_plan_next_stage(struct sandbox_plan *p);
bool template_wants_helper(const struct state *s, const Orlop__Sandbox *helper);

#endif
