// SPDX-License-Identifier: Apache-2.0
/* The last step of garbage collection (collection.h). Blocks. */
#ifndef ORLOP_AGENT_IMAGES_ROTATED_LOGS_H
#define ORLOP_AGENT_IMAGES_ROTATED_LOGS_H

#include <stdint.h>

#include "proto/base/paths.h"

/* Deletes all log files of each container except its current one. Best effort; returns the freed bytes. */
uint64_t rotated_logs_remove(const struct paths *p);

#endif
