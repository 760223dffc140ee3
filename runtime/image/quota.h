// SPDX-License-Identifier: Apache-2.0
/* Per-tenant image quotas. An unnamed image is charged to the tenant that added it (an xattr on its manifest), and
 * in full to each tenant that runs it (users.h). A tenant can always drop its charge; the image is removed when none
 * remains. Usage is measured on demand, blocking in proportion to the number of files. */
#ifndef ORLOP_RUNTIME_IMAGE_QUOTA_H
#define ORLOP_RUNTIME_IMAGE_QUOTA_H

#include "runtime/image/stage.h"

/* Sets *RET to the quota left after images in use (0: unlimited). -EDQUOT: no bytes or slots left. -EAGAIN: eviction
 * is needed first. -ENOSPC: the rest of the index is reserved for administrators. */
must_use int image__quota_remaining_bytes(struct image_store *s, const struct image_quota *share,
                                          uint64_t *ret, struct err *err);
/* Sets and returns the -EDQUOT error for an image larger than ROOM. */
int image__quota_exceeded_error(const struct image_quota *share, uint64_t room, struct err *err);
/* Sets *RET to the size limit of HEX's micro-VM disk, which expands sparse files; 0 if no tenant owns the image.
 * -ENOMEM. */
must_use int image__quota_max_vm_disk_bytes(struct image_store *s, const char *hex, uint64_t *ret);
/* Before creating a disk for a tenant-owned image, evicts the tenant's unused disks, oldest first, to meet the
 * quota. Disks share no layers. -EDQUOT if those in use fill it. */
must_use int image__quota_evict_vm_disks(struct image_store *s, const struct image_quota *share,
                                         const char *hex, struct err *err);
/* Does the disk of the image HEX count for the tenant? */
bool image__quota_uses_vm_disk(struct image_store *s, const struct image_quota *share,
                               const char *hex);

/* Appends "BLOB/DIFF" for each layer that the tenant supplied, and so may reuse. */
must_use int image__quota_list_pulled_layers(struct image_store *s, const struct image_quota *share,
                                             struct strv *ret);
/* Protects DIGEST, if it fits the quota, from other tenants' evictions until the waiting task starts. */
void image__quota_try_charge(struct image_store *s, const struct image_quota *share,
                             const char *digest);
/* Makes HEX public and uncharged, after an administrator has added or tagged it. */
void image__quota_make_shared(struct image_store *s, const char *hex);
/* As image__import_commit; an image that was not here is the tenant's from now on. Under ingest. */
must_use int image__quota_commit_import(struct image_stage *g, const struct image_quota *share,
                                        const struct image_index *found, struct image_info *ret,
                                        struct err *err);

#endif
