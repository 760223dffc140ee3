// SPDX-License-Identifier: Apache-2.0
/* Uploads an encrypted snapshot to S3-compatible storage. orlop-fetch sends the parts and sees only ciphertext.
 * Blocks; any thread. Buffers one part: 16 MiB or 1/9,000 of the snapshot, whichever is larger. */
#ifndef ORLOP_AGENT_SNAPSHOT_UPLOAD_H
#define ORLOP_AGENT_SNAPSHOT_UPLOAD_H

#include "runtime/snapshot/snapstore.h"
#include "snapshot_pack.pb-c.h"

/* O must have a key and a bucket. The object is created atomically. */
must_use int snap_upload_to_bucket(const struct snapstore *store, const struct snapstore_id *trees,
                                   const Orlop__PackOrder *o, struct err *err);

#endif
