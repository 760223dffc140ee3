// SPDX-License-Identifier: Apache-2.0
/* Warns when replicas share a writable volume, which would corrupt a database. */
#ifndef ORLOP_CLI_OPERATIONS_UP_SHARED_VOLUMES_H
#define ORLOP_CLI_OPERATIONS_UP_SHARED_VOLUMES_H

#include "api.pb-c.h"

/* Warns if scaling S from BEFORE to REPLICAS makes a volume shared. */
void shared_volumes_warn(const Orlop__App *app, const Orlop__Service *s, uint32_t before,
                         uint32_t replicas);

#endif
