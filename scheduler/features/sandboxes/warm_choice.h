// SPDX-License-Identifier: Apache-2.0
/* Chooses the warm memory (warm.h) that a node loads. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_WARM_CHOICE_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_WARM_CHOICE_H

#include "state/table.h"

bool warm_suits_node(const Orlop__SandboxWarm *w, const struct node *n);
bool warm_can_be_loaded(const struct state *s, const char *tenant, const Orlop__SandboxWarm *w);
/* NULL: a sandbox of T has to boot on N. */
const Orlop__SandboxWarm *warm_for_node(const struct state *s, const Orlop__SandboxTemplate *t,
                                        const struct node *n);

#endif
