// SPDX-License-Identifier: Apache-2.0
/* The files that represent one snapshot tree in a repository. This is a storage format: a change
 * needs a new BackupCatalog.format. The functions are pure.
 *
 *   data/       directories, symbolic links and regular files
 *   sparse.tar  the files that are mostly holes, in GNU tar's sparse format 1.0; absent if none is
 *   listing     the tree's listing, from which a restore takes all metadata
 *
 * restic reads holes as zeros, and before 0.15 also restores them as zeros. That would make the
 * disk of a micro-VM impossible to back up. */
#ifndef ORLOP_RUNTIME_BACKUP_LAYOUT_H
#define ORLOP_RUNTIME_BACKUP_LAYOUT_H

#include "runtime/snapshot/listing.h"

#define LAYOUT_DATA "data"
#define LAYOUT_SPARSE "sparse.tar"
#define LAYOUT_LISTING "listing"

struct sparse_member {
    uint32_t entry;
    struct buf header;
    uint64_t offset;     /* of the header; the file's pieces follow it without gaps */
    uint64_t data_bytes; /* of the pieces */
};

struct sparse_archive {
    struct sparse_member *members; /* in the listing's order */
    size_t n;
    uint64_t size; /* bytes that belong to no member are zero */
};

bool layout_is_sparse(const struct listing_head *h);
/* Appends the relative path of ENTRY. */
void layout_append_entry_path(const struct listing *l, uint32_t entry, struct buf *out);
/* RET starts zeroed, and needs sparse_archive_fini even after a failure. */
must_use int sparse_archive_init(struct sparse_archive *ret, const struct listing *l);
void sparse_archive_fini(struct sparse_archive *a);

#endif
