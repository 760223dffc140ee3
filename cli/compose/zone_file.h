// SPDX-License-Identifier: Apache-2.0
/* cli/compose/zone_file.h - a time zone as this machine has it (RFC 8536), for a manifest.
 *
 * Role     of its history only what comes after ZONE_FILE_FROM_S is taken, and of that only what its rule does not say
 *          anyway: for most zones nothing.
 * Thread   [any].
 */
#ifndef ORLOP_CLI_COMPOSE_ZONE_FILE_H
#define ORLOP_CLI_COMPOSE_ZONE_FILE_H

#include "proto/arena.h"
#include "proto/zone.h"

enum { ZONE_FILE_FROM_S = 1735689600 }; /* 2025; not today, as a manifest is the same every day */

/* Pure. RET, whose name is set, gets the rest, in A. -EINVAL, -ENOMEM. */
must_use int zone_file_parse(const uint8_t *data, size_t len, struct arena *a, Orlop__Zone *ret,
                             struct err *err);
/* NAME: "Europe/Berlin", below $TZDIR or /usr/share/zoneinfo. */
must_use int zone_file_load(const char *name, struct arena *a, Orlop__Zone **ret, struct err *err);
/* For a process that is about to lose its files: zone_file_load finds what is read now. To the process's end. */
void zone_file_keep_all(void);

#endif
