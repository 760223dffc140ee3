// SPDX-License-Identifier: Apache-2.0
/* Restores a file's owner, mode, extended attributes and modification time. Thread-safe. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_RESTORE_ATTRS_H
#define ORLOP_RUNTIME_SNAPSHOT_RESTORE_ATTRS_H

#include "runtime/snapshot/listing.h"

/* E must exist in DIR with the listed type. Unlisted extended attributes are removed. */
must_use int restore_attrs(int dir, const struct listing_entry *e);
/* Gives the directory TO the owner, mode and extended attributes of the directory FROM. */
must_use int restore_attrs_copy_from_fd(int from, int to);

#endif
