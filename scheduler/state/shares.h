// SPDX-License-Identifier: Apache-2.0
/* Fair shares for tenants. One tenant must leave capacity for the others, and all tenants together
 * for administrators. Any thread. */
#ifndef ORLOP_SCHEDULER_STATE_SHARES_H
#define ORLOP_SCHEDULER_STATE_SHARES_H

#include <stddef.h>

/* One tenant may use an eighth of MAX, and all tenants three quarters. */
static inline size_t shares_one(size_t max) {
    return max / 8;
}
static inline size_t shares_all(size_t max) {
    return max - max / 4;
}

#endif
