// SPDX-License-Identifier: Apache-2.0
/* runtime/image/share.h - what tenants have brought into the store, and how much more they may.
 *
 * Role     an image is a tenant's when it came for that tenant and has no name. An extended attribute of its manifest
 *          says so, and goes with it. Nothing is counted ahead: what is on the disk is measured when it is asked for.
 * Thread   [pool]; measuring takes as long as the tenant's images have files.
 */
#ifndef ORLOP_IMAGE_SHARE_H
#define ORLOP_IMAGE_SHARE_H

#include "runtime/image/stage.h"

/* *RET: what may come beside the tenant's images that are in use; 0: there is no limit. -EDQUOT: nothing may, by bytes or number.
 * -EAGAIN: not until its excess is removed. */
must_use int image__share_room(struct image_store *s, const struct image_share *share,
                               uint64_t *ret, struct err *err);
/* -EDQUOT, with the sentence: an image does not fit into ROOM. */
int image__share_exceeded(const struct image_share *share, uint64_t room, struct err *err);
/* What the disk for micro-VMs of the image HEX may take: its files' holes are written there, and were never weighed.
 * *RET 0: it is no tenant's. -ENOMEM. */
must_use int image__share_disk_room(struct image_store *s, const char *hex, uint64_t *ret);
/* Before the disk of the image HEX is made, if that is the tenant's: its disks that no machine has go, the oldest first, until
 * its images are within the share. Each has all its layers anew, however many images share them. -EDQUOT: those in use fill it. */
must_use int image__share_shed_disks(struct image_store *s, const struct image_share *share,
                                     const char *hex, struct err *err);

/* Adds "BLOB/DIFF" for each layer of the tenant's own images: what it has shown that it may have. */
must_use int image__share_layers(struct image_store *s, const struct image_share *share,
                                 struct strv *ret);
/* Who is no tenant has brought or named the image HEX: it counts for nobody, and nothing of it is private any more. */
void image__share_adopt(struct image_store *s, const char *hex);
/* As image__import_commit; an image that was not here is the tenant's from now on. Under ingest. */
must_use int image__share_commit(struct image_stage *g, const struct image_share *share,
                                 const struct image_index *found, struct image_info *ret,
                                 struct err *err);

#endif
