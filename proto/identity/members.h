// SPDX-License-Identifier: Apache-2.0
/* Caches the last known schedulers (Members in agent.proto) in STATE/cluster/members, so that a node can start
 * offline. Thread-safe; blocks. */
#ifndef ORLOP_PROTO_IDENTITY_MEMBERS_H
#define ORLOP_PROTO_IDENTITY_MEMBERS_H

#include "agent.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

/* DIR: STATE/cluster. -ENOENT: none are known. What is returned lives in A. */
must_use int members_load(const char *dir, struct arena *a, const Orlop__Members **ret,
                          struct err *err);
must_use int members_save(const char *dir, const Orlop__Members *m, struct err *err);

#endif
