// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/shop.h - the app "shop" on a rig: db, and web, which needs it and has replicas. */
#ifndef ORLOP_TEST_SHOP_H
#define ORLOP_TEST_SHOP_H

#include "proto/base/err.h"
#include "rig.h"

int shop_setup(void **state); /* *state: struct rig, whose scheduler runs */
int shop_teardown(void **state);

/* NUMBER of the request; 0: a new one. */
void shop_apply(struct rig *r, const char *replicas, uint64_t number, struct err *err,
                uint64_t *ret_revision);
bool shop_is(struct rig *r, bool exists, size_t settled);   /* SETTLED: so many of its services */
bool shop_wait(struct rig *r, bool exists, size_t settled); /* false: RIG_DEADLINE_MS are over */

bool shop_node_is(struct rig *r, const char *name, const char *state);
void shop_lose_node(struct rig *r); /* n1, until it is down */

#endif
