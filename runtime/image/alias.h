// SPDX-License-Identifier: Apache-2.0
/* Maps the digest of a multi-platform index to the local platform's manifest, since users pin the former. An alias
 * is a hidden name, such as "docker.io/library/nginx@sha256:HEX", and does not prevent removal. The caller
 * serializes access. */
#ifndef ORLOP_IMAGE_ALIAS_H
#define ORLOP_IMAGE_ALIAS_H

#include "runtime/image/index.h"

static inline bool image__is_alias(const char *name) {
    return strchr(name, '@') != NULL;
}

/* Whether NAME (may be NULL) is an administrator's tag. Only such a name exempts an image from tenants' quotas. */
static inline bool image__is_shared_name(const char *name) {
    return name && !image__is_alias(name) && !image_name_is_of_tenant(name);
}

/* The image of the index HEX; NULL: none is known. */
const struct image_entry *image__find_by_repo_digest(const struct image_index *x, const char *hex);
/* Returns the digest that the name FULL resolved to at its last pull, or "". */
void image__known_registry_digest(const struct image_index *x, const char *full,
                                  char ret_hex[static IMAGE_HEX_MAX]);

#endif
