// SPDX-License-Identifier: Apache-2.0
/* Buildah reuses the first cached step that matches, which is the oldest. Later builds would then undo a build with
 * --no-cache, and return outdated packages. */
#ifndef ORLOP_CLI_BUILD_STEP_ORDER_H
#define ORLOP_CLI_BUILD_STEP_ORDER_H

#include "proto/base/err.h"

/* Sorts the images in Buildah's store CACHE. Other builds may be running. */
must_use int step_order_newest_first(const char *cache, struct err *err);

#endif
