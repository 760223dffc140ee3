// SPDX-License-Identifier: Apache-2.0
/* A fixed-size bit set of a service's slots (replica numbers). */
#ifndef ORLOP_SCHEDULER_STATE_SLOTS_H
#define ORLOP_SCHEDULER_STATE_SLOTS_H

#include <stdint.h>

#include "proto/model/limits.h"

enum { SLOTS_MAX = 15000 }; /* a global service has one slot per node */
static_assert(SLOTS_MAX >= (int) LIMIT_REPLICAS, "each replica has a slot");

struct slots {
    uint8_t bits[SLOTS_MAX / 8 + 1];
};

static inline bool slots_has(const struct slots *v, uint32_t slot) {
    return v->bits[slot / 8] & 1U << slot % 8;
}

/* True: it was not there before. */
static inline bool slots_add(struct slots *v, uint32_t slot) {
    bool is_new = !slots_has(v, slot);
    v->bits[slot / 8] |= (uint8_t) (1U << slot % 8);
    return is_new;
}

/* True: it was there. */
static inline bool slots_del(struct slots *v, uint32_t slot) {
    bool was = slots_has(v, slot);
    v->bits[slot / 8] &= (uint8_t) ~(1U << slot % 8);
    return was;
}

#endif
