// SPDX-License-Identifier: Apache-2.0
/* The store's index.json, as a list of (digest, name). A digest has one entry per name, or a single unnamed entry.
 * Changes are made on a copy, which is saved and then swapped in. Guarded by the store's mutex. */
#ifndef ORLOP_IMAGE_INDEX_H
#define ORLOP_IMAGE_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/image/digest.h"
#include "runtime/image/image.h"

struct image_entry {
    char hex[IMAGE_HEX_MAX]; /* of the manifest */
    uint64_t size;
    char type[128];
    char *name;                          /* full; NULL = none */
    bool removed;                        /* removal is deferred while a task uses it */
    bool pulled;                         /* can be pulled again, and so evicted */
    bool built;                          /* a build has set the name, and not a person */
    bool superseded;                     /* as in struct garbage_image */
    char platforms[IMAGE_PLATFORMS_MAX]; /* for an alias (alias.h): the platforms in its index */
    char index[IMAGE_HEX_MAX]; /* the name's index, if all platforms are stored; else "" */
    bool if_known;             /* when adding: keep INDEX only if the store already has it */
    uint64_t taken;            /* image_takes() counter at the image's last use; not saved */
    int64_t requested_ms;      /* as in struct garbage_image; not saved */
};

struct image_index {
    struct image_entry *v;
    size_t n, cap;
};

void image__index_fini(struct image_index *x);
must_use int image__index_copy(const struct image_index *x, struct image_index *ret);
must_use int image__index_load(int dirfd, struct image_index *ret, struct err *err);
must_use int image__index_save(int dirfd, const struct image_index *x, struct err *err);

/* Points the optional NAME at this manifest. An image that had the name is kept. */
must_use int image__index_add(struct image_index *x, const char *hex, uint64_t size,
                              const char *type, const char *name);
/* The image of this name came from its registry. */
void image__index_set_pulled(struct image_index *x, const char *full);
/* Each of its names came from its registry, or it has none. */
bool image__index_is_pulled(const struct image_index *x, const char *hex);
/* Copies `pulled` and `built` (if set), `platforms` and `index` from E to the entry of the same name. */
void image__index_mark(struct image_index *x, const struct image_entry *e);
void image__index_set_requested(struct image_index *x, const char *hex, int64_t unix_ms);
/* Take the name from entry I; the image stays as one without name when it was the last. */
void image__index_untag(struct image_index *x, size_t i);
void image__index_drop(struct image_index *x, const char *hex); /* all entries of a manifest */

const struct image_entry *image__index_by_name(const struct image_index *x, const char *full);
const struct image_entry *image__index_by_hex(const struct image_index *x, const char *hex);
/* Hex digits that one manifest starts with. -ENOENT, -EEXIST (several). */
must_use int image__index_by_prefix(const struct image_index *x, const char *prefix,
                                    const struct image_entry **ret);

#endif
