// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/order.h - parts of an app whose order means nothing, in the order that they had.
 *
 * Role     variables, labels, sysctls, ulimits, networks and dependencies are mappings in the file, and lists in the
 *          manifest: written in another order they would be another spec, and containers would be replaced for
 *          nothing. They are put in order before the log has them: hashes stay what they are.
 * Thread   [any]. Pure.
 * Limits   the app has not been checked yet: the work is that of reading both once.
 */
#ifndef ORLOP_SCHEDULER_STATE_ORDER_H
#define ORLOP_SCHEDULER_STATE_ORDER_H

#include "api.pb-c.h"

/* Give the app of R, whose lists are R's own, the order of OLD. `ranked` of R says whose networks keep theirs. */
void order_as_before(const Orlop__AppApplyRequest *r, const Orlop__App *old);

#endif
