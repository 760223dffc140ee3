// SPDX-License-Identifier: Apache-2.0
/* Tracks which tenants run which images, to charge them (quota.h) and prevent eviction by others. Kept in memory and
 * rebuilt when the agent starts. An entry ends when its tenant evicts the image or the image is removed. Requires
 * the store's mutex. */
#ifndef ORLOP_IMAGE_USERS_H
#define ORLOP_IMAGE_USERS_H

#include "runtime/image/store.h"

struct image_user {
    uint64_t taken; /* image_takes() counter at this tenant's last use; not a time */
    bool
        as_disk; /* the tenant ran it in a micro-VM, so its disk file (image_open_vm_root_disk) is charged too */
};

/* Returns the users of image HEX as a map from "<tenant>@" to struct image_user, or NULL if there are none. */
const struct map *image__tenants_using(const struct image_store *s, const char *hex);
struct image_user *image__find_tenant_use(const struct image_store *s, const char *hex,
                                          const char *tenant);
/* Records that TENANT uses image HEX. Set AS_DISK for a micro-VM; it stays set. Idempotent. -ENOENT if the image is
 * missing; -ENOMEM. */
must_use int image__add_tenant_use(struct image_store *s, const char *hex, const char *tenant,
                                   bool as_disk);
/* Removes TENANT's entry. Returns true if it was the last user of the image's micro-VM disk. */
bool image__drop_tenant_use(struct image_store *s, const char *hex, const char *tenant);
/* Drops the entries of removed images. */
void image__drop_uses_of_removed(struct image_store *s);

#endif
