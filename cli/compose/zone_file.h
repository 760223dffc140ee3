// SPDX-License-Identifier: Apache-2.0
/* Reads a TZif time zone file (RFC 8536) for a manifest. Keeps only transitions after ZONE_FILE_FROM_S that the
 * zone's rule does not cover. Any thread. */
#ifndef ORLOP_CLI_COMPOSE_ZONE_FILE_H
#define ORLOP_CLI_COMPOSE_ZONE_FILE_H

#include "proto/codec/arena.h"
#include "proto/model/zone.h"

enum { ZONE_FILE_FROM_S = 1735689600 }; /* 2025; fixed, so manifests are reproducible */

/* Fills RET, whose name is already set, allocating in A. -EINVAL, -ENOMEM. */
must_use int zone_file_parse(const uint8_t *data, size_t len, struct arena *a, Orlop__Zone *ret,
                             struct err *err);
/* NAME: "Europe/Berlin", below $TZDIR or /usr/share/zoneinfo. */
must_use int zone_file_load(const char *name, struct arena *a, Orlop__Zone **ret, struct err *err);
/* Caches all zones permanently, before the process enters a sandbox. */
void zone_file_preload_all(void);

#endif
