// SPDX-License-Identifier: Apache-2.0
/* Lists the blobs that a manifest or index references, for push, save and garbage collection. After `pull
 * --all-platforms`, image_entry.index names the complete index. */
#ifndef ORLOP_RUNTIME_IMAGE_BLOB_LIST_H
#define ORLOP_RUNTIME_IMAGE_BLOB_LIST_H

#include "runtime/image/store.h"

enum { IMAGE_PIECES_MAX = 8192 };

struct image_piece { /* a blob */
    char hex[IMAGE_HEX_MAX], type[128];
    uint64_t size;
    bool document; /* an index or a manifest */
};
struct image_pieces { /* unique, in dependency order; the root is last */
    struct image_piece *v;
    size_t n, cap;
};

/* Walks the manifest or index HEX, without following missing documents. -EBADMSG if one is corrupt. */
must_use int image__blobs_list(struct image_store *s, const char *hex, struct image_pieces *ret,
                               struct err *err);
void image__blobs_fini(struct image_pieces *p);

/* What E's name stands for: the index when all of it is here, else the manifest. */
static inline const char *image__root_of(const struct image_entry *e) {
    return *e->index ? e->index : e->hex;
}

/* For reading. -ENOENT, with a message: it is gone. */
must_use int image__blob_open(const struct image_store *s, const char *hex, struct err *err);

#endif
