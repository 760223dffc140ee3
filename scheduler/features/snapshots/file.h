// SPDX-License-Identifier: Apache-2.0
/* The header of an exported snapshot file, and the record created on import. A file supplies only data; the app's
 * current revision supplies the configuration. Results are in the arena and may borrow from the arguments. Loop
 * thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FILE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FILE_H

#include "proto/identity/seal.h"
#include "proto/validate/snapshot_file.h"
#include "scheduler/features/snapshots/state/snaps.h"

/* KEY is NULL, or the SNAP_FILE_KEY_BYTES that encrypt the packs; the header is then encrypted too. */
must_use int snap_file_make_header(struct arena *a, const struct state *s, struct seal *seal,
                                   const Orlop__Snap *m, uint8_t *key, Orlop__SnapFileHead *ret,
                                   struct err *why);
/* FOREIGN skips the verification of an unencrypted file. -EPERM: the file is from another cluster, or was modified. */
must_use int snap_file_open_header(struct arena *a, const struct state *s, struct seal *seal,
                                   bool foreign, const Orlop__SnapFileHead *head,
                                   const Orlop__SnapFileContent **ret, struct err *why);
/* Builds the record of C for the app of the same name in Q's tenant, and selects the node for its trees. Rejects
 * parts that the app does not define. */
must_use int snap_file_build_import_entry(struct arena *a, const struct state *s,
                                          const Orlop__SnapImportRequest *q,
                                          const Orlop__SnapFileContent *c, Orlop__EntrySnapAdd *ret,
                                          const char **ret_node, struct err *why);

#endif
