// SPDX-License-Identifier: Apache-2.0
/* Keeps a context's list of schedulers current. Pure. */
#ifndef ORLOP_CLI_CLIENT_SCHEDULER_LIST_H
#define ORLOP_CLI_CLIENT_SCHEDULER_LIST_H

#include "agent.pb-c.h"
#include "proto/codec/arena.h"

/* Sets RET to KNOWN without the schedulers that have left, and with those that have joined. An address without a scheduler's ID
 * was given by the user, and stays: it may be the only one that is reachable from here. False: nothing needs to be saved. */
bool scheduler_list_merge(const Orlop__Members *known, const Orlop__Members *current,
                          struct arena *a, Orlop__Members *ret);

#endif
