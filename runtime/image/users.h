// SPDX-License-Identifier: Apache-2.0
/* Tracks which tenants run which images, to charge them (quota.h) and prevent eviction by others. Kept in memory and
 * rebuilt when the agent starts. An entry ends when its tenant evicts the image or the image is removed. Requires
 * the store's mutex. */
#ifndef ORLOP_IMAGE_USERS_H
#define ORLOP_IMAGE_USERS_H

#include "runtime/image/store.h"

struct image_user {
    uint64_t taken; /* this tenant's last image_take */
    bool as_disk;   /* a micro-VM of it has had the image's disk */
};

/* "<tenant>@" -> struct image_user. NULL: the image HEX has none. */
const struct map *image__users(const struct image_store *s, const char *hex);
struct image_user *image__user(const struct image_store *s, const char *hex, const char *tenant);
/* Idempotent. -ENOENT if the image is missing; -ENOMEM. */
must_use int image__user_add(struct image_store *s, const char *hex, const char *tenant,
                             bool as_disk);
/* True: it was the last to use the image's disk. */
bool image__user_drop(struct image_store *s, const char *hex, const char *tenant);
/* Drops the entries of removed images. */
void image__users_trim(struct image_store *s);

#endif
