// SPDX-License-Identifier: Apache-2.0
/* Loads the fast path's BPF program and maps. Runs on the event loop. */
#ifndef ORLOP_NET_FASTPATH_LOAD_H
#define ORLOP_NET_FASTPATH_LOAD_H

#include "fastpath.h"

/* The table of connections that PROGRAM, which an earlier agent loaded, works with; -1 = none. */
must_use int fastpath__open_flow_map(uint32_t program);
/* Loads the program, reusing the flow TABLE unless it is -1. */
must_use int fastpath__load(struct fastpath *f, int table);

/* Cancels the scan thread and waits for it. Call it before closing the maps. */
void fastpath__join_scan_thread(struct fastpath *f);

#endif
