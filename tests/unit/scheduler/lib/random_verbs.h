// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/random_verbs.h - scenarios of all that two tenants, an administrator and nodes can do, on few names.
 *
 * Each seed uses only some of the verbs and some of the keys of a manifest: a fault that takes ten steps among five verbs is
 * never met among fifty.
 */
#ifndef ORLOP_TEST_RANDOM_VERBS_H
#define ORLOP_TEST_RANDOM_VERBS_H

#include "proto/base/buf.h"

void random_seed(uint64_t seed);
uint32_t random_below(uint32_t n);
/* The commands (scenario.h) of SEED. */
void random_verbs(struct buf *b, uint64_t seed);

#endif
