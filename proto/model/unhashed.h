// SPDX-License-Identifier: Apache-2.0
/* The fields of a Service that are outside the container's hash (scheduler/state/spec.c): changing one replaces no
 * container. unhashed.c has the table. Pure. */
#ifndef ORLOP_PROTO_MODEL_UNHASHED_H
#define ORLOP_PROTO_MODEL_UNHASHED_H

#include "manifest.pb-c.h"

/* The fields of a group change together. scheduler/state/release/interim.c decides which groups wait until their
 * release is accepted; UNHASHED_OTHER never does. */
enum unhashed_group {
    UNHASHED_COUNT = 1 << 0,
    UNHASHED_ROUTING = 1 << 1,
    UNHASHED_SCHEDULE = 1 << 2,
    UNHASHED_SNAPSHOTS = 1 << 3,
    UNHASHED_STANDBY = 1 << 4,
    UNHASHED_PULL_POLICY = 1 << 5,
    UNHASHED_OTHER = 1 << 6,
};

/* Copies the fields of GROUPS, a set of unhashed_group. TO borrows from FROM. */
void unhashed_copy(unsigned groups, const Orlop__Service *from, Orlop__Service *to);
/* Resets all these fields in S, a shallow copy. */
void unhashed_clear(Orlop__Service *s);

#endif
