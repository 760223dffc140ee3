// SPDX-License-Identifier: Apache-2.0
/* An operand of `orlop restore` names a service or a volume. A prefix selects the volume if both have that name. */
#ifndef ORLOP_PROTO_MODEL_RESTORE_OPERAND_H
#define ORLOP_PROTO_MODEL_RESTORE_OPERAND_H

#include <string.h>

#include "proto/base/str.h"

#define RESTORE_VOLUME_PREFIX "volume:"

static inline bool restore_operand_is_only_volume(const char *operand) {
    return str_starts(operand, RESTORE_VOLUME_PREFIX);
}

static inline const char *restore_operand_volume_name(const char *operand) {
    return operand + (restore_operand_is_only_volume(operand) ? strlen(RESTORE_VOLUME_PREFIX) : 0);
}

/* Whether OPERAND can mean VOLUME, a name without its tenant. An empty VOLUME never matches. */
static inline bool restore_operand_matches_volume(const char *operand, const char *volume) {
    return *volume && str_eq(restore_operand_volume_name(operand), volume);
}

#endif
