// SPDX-License-Identifier: Apache-2.0
/* Measures the state directory for `system df`. It visits every file, so run it in the thread pool. */
#ifndef ORLOP_AGENT_IMAGES_STATE_USAGE_H
#define ORLOP_AGENT_IMAGES_STATE_USAGE_H

#include "api.pb-c.h"
#include "proto/codec/arena.h"
#include "runtime/image/image.h"

/* IMAGES has the measured images of each app of Q. *RET is allocated in A, and borrows from Q. */
must_use int state_usage_measure(const char *state, const Orlop__ImageUsageRequest *q,
                                 const struct image_group *images, struct arena *a,
                                 Orlop__StateUsage **ret, struct err *err);

#endif
