// SPDX-License-Identifier: Apache-2.0
/* Limits how long the keeper or the anchor waits for the lock of a container's FIFO.
 *
 * Splice(2) and sendfile(2) hold a pipe's lock while they wait for the socket at their other end. To open, read or
 * close that pipe then blocks, despite O_NONBLOCK, and no signal ends the wait. A relay (relay.h) avoids this, but
 * costs a process for each container and a wake-up for each line.
 * A thread notices that a guarded section is blocked, and runs `orlop-keeper unblock` (unblock.h). The first
 * section starts the thread; it sleeps while none is entered.
 * Thread: [keeper] or the anchor's main thread.
 */
#ifndef ORLOP_RUNTIME_KEEPER_FIFO_WATCHDOG_H
#define ORLOP_RUNTIME_KEEPER_FIFO_WATCHDOG_H

#include "proto/base/paths.h"

/* CGROUP: of the container whose FIFOs the section uses; "": unknown. Both are borrowed until the section is left. A nested
 * section counts as part of the outer one. */
void fifo_watchdog_enter(const struct paths *paths, const char *cgroup);
void fifo_watchdog_leave(void);

#endif
