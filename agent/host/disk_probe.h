// SPDX-License-Identifier: Apache-2.0
/* Detects a stalled disk: now and then, a thread of its own overwrites one byte in the state directory and waits until it
 * is stored. Event loop only; does not block. */
#ifndef ORLOP_AGENT_HOST_DISK_PROBE_H
#define ORLOP_AGENT_HOST_DISK_PROBE_H

#include <stdint.h>

#include "proto/base/paths.h"

/* Starts a write if one is due. Returns how long the unfinished one has taken so far, or 0. */
uint64_t disk_probe_stalled_ms(const struct paths *p);

#endif
