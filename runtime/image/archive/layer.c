// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "runtime/image/archive/read.h"
#include "runtime/image/archive/stream.h"
#include "runtime/image/reader.h"

enum { TAIL_MAX = 16 << 20 }; /* padding behind the end of a tar */

/* Reads what is left, at most REST bytes; then all of it has been what it is called. */
static int check_end(struct image_stream *stream, uint64_t rest, const char *blob_hex,
                     const char *diff_hex, struct err *err) {
    char hex[IMAGE_HEX_MAX], input[IMAGE_HEX_MAX];
    int r = image__stream_end(stream, rest, hex, err);
    if (r == 0 && blob_hex) r = image__stream_input(stream, input, err);
    if (r < 0) return r;
    if (!str_eq(hex, diff_hex))
        return err_set(err, -EBADMSG, "content mismatch: got sha256:%s", hex);
    if (blob_hex && !str_eq(input, blob_hex))
        return err_set(err, -EBADMSG, "digest mismatch: got sha256:%s", input);
    return 0;
}

/* BLOB_HEX NULL: whoever staged the blob has checked it. */
static int unpack_into(int root, int blob, struct image_budget *budget, const char *blob_hex,
                       const char *diff_hex, struct err *err) {
    auto_stream struct image_stream *stream = NULL;
    auto_tar struct image_tar *t = NULL;
    struct image_unpacked got;
    int r = blob_hex ? image__stream_new_checked(blob, budget, &stream, err)
                     : image__stream_new(blob, budget, &stream, err);
    if (r == 0) r = image__tar_from_stream(stream, &t, err);
    if (r == 0) r = image__unpack(root, t, budget, &got, err);
    return r < 0 ? r : check_end(stream, TAIL_MAX, blob_hex, diff_hex, err);
}

static int unpack(struct image_stage *g, struct image_budget *budget, int blob,
                  const char *blob_hex, const char *diff_hex, struct err *err) {
    auto_fd int root = image__stage_layer(g, diff_hex, err);
    if (root < 0) return root;
    int r = unpack_into(root, blob, budget, blob_hex, diff_hex, err);
    return r < 0 ? err_wrap(err, r, "layer sha256:%.12s", diff_hex) : 0;
}

/* Another blob has brought the layer. This one has to unpack to the same: else a config would get any layer by its id. */
static int check_blob(int blob, struct image_budget *budget, const char *blob_hex,
                      const char *diff_hex, struct err *err) {
    auto_stream struct image_stream *stream = NULL;
    int r = image__stream_new_checked(blob, budget, &stream, err);
    if (r == 0) r = check_end(stream, image__limits_default.bytes, blob_hex, diff_hex, err);
    return r < 0 ? err_wrap(err, r, "layer sha256:%.12s", diff_hex) : 0;
}

int image__layer_unpack(struct image_stage *g, struct image_budget *budget, const char *blob_hex,
                        const char *diff_hex, struct err *err) {
    bool there = image__stage_has_layer(g, diff_hex);
    if (there && !g->foreign && !image__is_private(g->store->layers, diff_hex)) return 0;
    auto_fd int blob = image__stage_blob(g, blob_hex);
    if (blob < 0) return err_set(err, blob, "blob sha256:%s", blob_hex);
    if (there) return check_blob(blob, budget, blob_hex, diff_hex, err);
    return unpack(g, budget, blob, NULL, diff_hex, err);
}

int image__read_layer(struct image_stage *g, const char *what, struct err *err) {
    char blob_hex[IMAGE_HEX_MAX] = "";
    struct image_budget budget;
    if (strlen(what) != 2 * IMAGE_HEX_LEN + 1)
        return err_set(err, -EINVAL, "invalid layer '%s'", what);
    const char *diff_hex = what + IMAGE_HEX_MAX;
    memcpy(blob_hex, what, IMAGE_HEX_LEN);
    image__stage_budget(g, &budget);
    auto_fd int blob = image__stage_blob(g, blob_hex);
    if (blob < 0) return err_set(err, blob, "blob sha256:%s", blob_hex);
    if (image__stage_has_layer(g, diff_hex))
        return check_blob(blob, &budget, blob_hex, diff_hex, err);
    return unpack(g, &budget, blob, blob_hex, diff_hex, err);
}
