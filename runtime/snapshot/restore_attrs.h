// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/restore_attrs.h - owner, mode, extended attributes and time of what was restored. [any] */
#ifndef ORLOP_RUNTIME_SNAPSHOT_RESTORE_ATTRS_H
#define ORLOP_RUNTIME_SNAPSHOT_RESTORE_ATTRS_H

#include "runtime/snapshot/listing.h"

/* E is in DIR, and of the type that it says. Extended attributes that it should not have are removed. */
must_use int restore_attrs(int dir, const struct listing_entry *e);

#endif
