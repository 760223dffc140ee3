// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_GUARD_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_GUARD_H

#include "table.h"

/* Implements state_feature.guard: clients cannot change or imitate the apps and snapshots of sandboxes. */
must_use int sandbox_guard_generic_request(const struct state *s, Orlop__Entry__WhatCase what,
                                           const void *request, struct err *why);

#endif
