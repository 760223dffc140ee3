// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/blob_list.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"

struct walk {
    struct image_store *store;
    struct image_pieces pieces;
    struct map seen; /* keyed by hex digest */
};

static int append_blob(struct walk *w, const struct image_piece *p, struct err *err) {
    struct image_pieces *all = &w->pieces;
    if (all->n == IMAGE_PIECES_MAX)
        return err_say(err, -EFBIG, "the index has more than %d manifests and layers",
                       IMAGE_PIECES_MAX);
    return vec_push(all, *p) < 0 ? err_set(err, -ENOMEM, "cannot list an image") : 0;
}

/* Returns 1 if HEX was not seen before. */
static int mark_seen(struct walk *w, const char *hex, struct err *err) {
    if (map_get(&w->seen, hex)) return 0;
    int r = map_set(&w->seen, hex, w);
    return r < 0 ? err_set(err, r, "cannot list an image") : 1;
}

static int collect_blob_and_children(struct walk *w, const struct image_descriptor *d,
                                     bool document, int depth, struct err *err);

static int collect_referenced_blobs(struct walk *w, struct image_piece *p, int depth,
                                    struct err *err) {
    auto_free char *text = NULL;
    size_t n = 0;
    struct image_document doc = {0};
    int r = image__store_read(w->store, p->hex, &text, &n, err);
    if (r == -ENOENT) return 0;
    if (r == 0) r = image__document_parse(text, n, "manifest", &doc, err);
    if (r < 0) return r;
    p->size = n;
    (void) snprintf(p->type, sizeof p->type, "%s", doc.type);
    if (doc.is_index && depth == IMAGE_INDEX_DEPTH_MAX)
        r = err_say(err, -EINVAL, "indexes are nested deeper than %d", IMAGE_INDEX_DEPTH_MAX);
    for (size_t i = 0; r == 0 && i < doc.n; i++)
        r = collect_blob_and_children(w, &doc.v[i], doc.is_index, depth + 1, err);
    image__document_fini(&doc);
    return r;
}

static int collect_blob_and_children(struct walk *w, const struct image_descriptor *d,
                                     bool document, int depth, struct err *err) {
    struct image_piece p = {.size = d->size, .document = document};
    memcpy(p.hex, d->hex, sizeof p.hex);
    memcpy(p.type, d->type, sizeof p.type);
    int r = mark_seen(w, d->hex, err);
    if (r <= 0) return r;
    r = document ? collect_referenced_blobs(w, &p, depth, err) : 0;
    return r < 0 ? r : append_blob(w, &p, err);
}

int image__blobs_list(struct image_store *s, const char *hex, struct image_pieces *ret,
                      struct err *err) {
    struct walk w = {.store = s};
    struct image_descriptor root = {0};
    (void) snprintf(root.hex, sizeof root.hex, "%s", hex);
    int r = collect_blob_and_children(&w, &root, true, 0, err);
    map_fini(&w.seen);
    if (r < 0)
        image__blobs_fini(&w.pieces);
    else
        *ret = w.pieces;
    return r;
}

void image__blobs_fini(struct image_pieces *p) {
    mem_free(p->v);
    *p = (struct image_pieces){0};
}

int image__blob_open(const struct image_store *s, const char *hex, struct err *err) {
    int fd = openat(s->blobs, hex, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) return fd;
    if (errno != ENOENT) return err_set(err, -errno, "cannot open blob sha256:%s", hex);
    return err_say(err, -ENOENT, "blob sha256:%.12s is missing: pull the image again", hex);
}
