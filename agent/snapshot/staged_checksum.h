// SPDX-License-Identifier: Apache-2.0
/* Notices changes to the files that a restore has staged. A standby keeps them for months, and nothing else reads them.
 * The checksum covers each entry's path, type, mode and owner, and each file's size and modification time. So it costs one stat
 * per file, and survives `rsync -a` to another disk. DIR is the staging directory. Blocking. */
#ifndef ORLOP_AGENT_SNAPSHOT_STAGED_CHECKSUM_H
#define ORLOP_AGENT_SNAPSHOT_STAGED_CHECKSUM_H

#include "runtime/snapshot/snapstore.h"

#define STAGED_CHECKSUM_FILE "checksum"

/* Durably records the checksum of the directory FILES in DIR. */
must_use int staged_checksum_record(int dir, const char *files);
/* -EUCLEAN if FILES differs from the record or cannot be read. Without a record, which release 0.5 did not write, any files
 * pass. CANCEL may be NULL. */
must_use int staged_checksum_verify(int dir, const char *files, const atomic_bool *cancel);
/* Makes every later verification fail. For damage that only reading the files has revealed. */
must_use int staged_checksum_invalidate(int dir);

#endif
