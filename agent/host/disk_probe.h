// SPDX-License-Identifier: Apache-2.0
/* Detects a disk that is stalled or rejects writes. Every few seconds, a thread of its own overwrites one byte in the state
 * directory, and on the disk for volumes if there is one, and waits until it is stored. Event loop only; does not block. */
#ifndef ORLOP_AGENT_HOST_DISK_PROBE_H
#define ORLOP_AGENT_HOST_DISK_PROBE_H

#include "agent.pb-c.h"
#include "proto/base/paths.h"

/* Starts a probe if one is due, and sets the fields of H for both disks. */
void disk_probe_report(const struct paths *p, Orlop__Heartbeat *h);

#endif
