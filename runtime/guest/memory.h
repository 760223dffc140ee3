// SPDX-License-Identifier: Apache-2.0
/* Triggers the guest's OOM killer when memory pressure (PSI) stalls all processes. Otherwise a kernel without swap
 * thrashes for a minute first. Runs as a separate process. */
#ifndef ORLOP_GUEST_MEMORY_H
#define ORLOP_GUEST_MEMORY_H

#include "proto/base/err.h"

must_use int memory_start_pressure_killer(struct err *err);

#endif
