// SPDX-License-Identifier: Apache-2.0
/* Opens pseudo-terminals in a container's devpts. Uses descriptors only, because the workload could replace paths. */
#ifndef ORLOP_CONTAINER_TERMINAL_H
#define ORLOP_CONTAINER_TERMINAL_H

#include <stdint.h>

#include "proto/base/err.h"

struct terminal {
    int devpts, master, slave;
};
#define TERMINAL_NONE ((struct terminal){-1, -1, -1})

/* Returns a detached mount of a new devpts. FIRST_ID: as in struct process. */
must_use int terminal__make_instance(bool tenant, uint32_t first_id, struct err *err);
/* Opens a master in DEVPTS with its slave locked. A size of 0 by 0 keeps the default. */
must_use int terminal__open_master(struct terminal *t, int devpts, uint32_t rows, uint32_t cols,
                                   struct err *err);
/* Unlocks and opens the slave. The container can then open it too, and hold its locks. Safe in the child. */
must_use int terminal__open_slave(int master, struct err *err);
void terminal__close(struct terminal *t);

#endif
