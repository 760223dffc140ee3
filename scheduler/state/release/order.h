// SPDX-License-Identifier: Apache-2.0
/* Keeps reordering in a Compose file from replacing containers. Variables, labels, sysctls, ulimits, networks and
 * dependencies are mappings in the file but lists in the manifest, where order affects the spec hash. Admission
 * therefore restores the previous order. The app is not validated yet, so the work is kept linear. Any thread. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_ORDER_H
#define ORLOP_SCHEDULER_STATE_RELEASE_ORDER_H

#include "api.pb-c.h"

/* Reorders the lists of R's app in place to match OLD. Services in R's `ranked` keep their network order. */
void order_lists_like_old_manifest(const Orlop__AppApplyRequest *r, const Orlop__App *old);

#endif
