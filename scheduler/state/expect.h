// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/expect.h - ask for memory before it is needed: a large cluster is more than a processor keeps at hand.
 *
 * Thread   [any].
 */
#ifndef ORLOP_SCHEDULER_STATE_EXPECT_H
#define ORLOP_SCHEDULER_STATE_EXPECT_H

/* P is soon read or written. To gcc a function that only prefetches does nothing, and calls of it are dropped: hence the asm. */
static inline void expect(const void *p) {
    __builtin_prefetch(p);
    __asm__ volatile("");
}

#endif
