// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/ship.h - the file of a snapshot, encrypted, as one object of an S3-like store.
 *
 * Role     cuts it into parts, which an orlop-fetch uploads: that sees nothing in clear.
 * Thread   [any]; blocks.
 * Limits   one part in memory: 16 MiB, or the 9,000th of the snapshot if that is more.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_SHIP_H
#define ORLOP_AGENT_SNAPSHOT_SHIP_H

#include "runtime/snapshot/snapstore.h"
#include "snapshot_pack.pb-c.h"

/* O has a key and a bucket; TREES are its trees. The object is whole, or not there. */
must_use int ship_run(const struct snapstore *store, const struct snapstore_id *trees,
                      const Orlop__PackOrder *o, struct err *err);

#endif
