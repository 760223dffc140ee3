// SPDX-License-Identifier: Apache-2.0
#include "layer_blob.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

enum { PREFIX_LEN = sizeof "sha256:" - 1, PIECE = 64 << 10 };
/* Tar overhead per file and per archive. */
enum { HEADERS_BYTES = 16 << 10, SPARE_BYTES = 1 << 20 };

#define TAR "application/vnd.oci.image.layer.v1.tar"

static json_t *new_layer_descriptor(const char *packing, const char *digest, off_t size) {
    return need(json_pack("{s:s++, s:s, s:I}", "mediaType", TAR, *packing ? "+" : "", packing,
                          "digest", digest, "size", (json_int_t) size));
}

/* --- verifying a blob ------------------------------------------------------------------------- */

static uint64_t counted; /* nftw callbacks have no context argument */

static int count_bytes(const char *, const struct stat *st, int type, struct FTW *) {
    if (type != FTW_NS) counted += HEADERS_BYTES + (uint64_t) st->st_size;
    return 0;
}

/* Bounds decompression by the size of the unpacked layer. */
static uint64_t max_tar_bytes(const struct build_base *b, const char *diff) {
    auto_free char *path = need(mem_printf("%s/layers/%s", b->images, diff + PREFIX_LEN));
    counted = SPARE_BYTES;
    (void) nftw(path, count_bytes, 16, FTW_PHYS); /* a failure only lowers the limit */
    return counted;
}

static bool stream_has_digest(int fd, const char *diff, uint64_t most) {
    unsigned char sum[EVP_MAX_MD_SIZE];
    char hex[FILES_HEX];
    auto_free char *piece = need(mem_alloc(PIECE));
    EVP_MD_CTX *md = need(EVP_MD_CTX_new());
    ssize_t n;
    ensure(EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1);
    for (; (n = fd_read_full(fd, piece, PIECE)) > 0 && (uint64_t) n <= most; most -= (uint64_t) n)
        ensure(EVP_DigestUpdate(md, piece, (size_t) n) == 1);
    ensure(EVP_DigestFinal_ex(md, sum, NULL) == 1);
    EVP_MD_CTX_free(md);
    hex_encode(sum, (FILES_HEX - 1) / 2, hex);
    return n == 0 && str_eq(hex, diff + PREFIX_LEN);
}

static bool decompresses_to_digest(const char *packing, int blob, const char *diff, uint64_t most) {
    char path[PROGRAM_PATH_MAX];
    const char *argv[] = {path, "-dc", NULL};
    int ends[2];
    pid_t pid;
    if (program_in_path(packing, path) < 0 || pipe2(ends, O_CLOEXEC) < 0) return false;
    auto_fd int from = ends[0], to = ends[1];
    auto_fd int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    const struct program_fd fds[] = {
        {blob, STDIN_FILENO}, {to, STDOUT_FILENO}, {null, STDERR_FILENO}};
    if (program_spawn(path, argv, fds, array_len(fds), false, &pid) < 0) return false;
    fd_close(&to);
    bool is = stream_has_digest(from, diff, most);
    if (!is) (void) kill(pid, SIGKILL);
    return program_wait(pid) == 0 && is;
}

/* Returns a new descriptor if blob DIGEST unpacks to layer DIFF, or NULL. */
static json_t *verify_blob(const struct build_base *b, const char *digest, const char *diff) {
    char first[2];
    struct stat st;
    if (!build_base_is_digest(digest)) return NULL;
    auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", b->images, digest + PREFIX_LEN));
    auto_fd int blob = open(path, O_RDONLY | O_CLOEXEC);
    if (blob < 0 || fstat(blob, &st) < 0 || pread(blob, first, 2, 0) != 2) return NULL;
    if (str_eq(digest, diff)) return new_layer_descriptor("", digest, st.st_size);
    const char *packing = memcmp(first, "\x1f\x8b", 2) == 0   ? "gzip"
                          : memcmp(first, "\x28\xb5", 2) == 0 ? "zstd"
                                                              : NULL;
    bool is = packing && decompresses_to_digest(packing, blob, diff, max_tar_bytes(b, diff));
    return is ? new_layer_descriptor(packing, digest, st.st_size) : NULL;
}

/* --- lookups: each returns a new reference, or NULL ------------------------------------------- */

void layer_blob_record(const struct build_base *b, const char *diff, const json_t *layer) {
    auto_free char *text = need(json_dumps(layer, JSON_COMPACT));
    (void) files_write_in_dir(b->made, text, strlen(text), NULL, "%s",
                              diff + PREFIX_LEN); /* only a cache */
}

static json_t *find_recorded_blob(const struct build_base *b, const char *diff) {
    auto_free char *path = need(mem_printf("%s/%s", b->made, diff + PREFIX_LEN));
    json_t *layer = json_load_file(path, 0, NULL);
    const char *digest = json_string_value(json_object_get(layer, "digest"));
    if (digest && build_base_is_public(b, digest)) return layer;
    json_decref(layer);
    return NULL;
}

/* Generates the empty layer's blob. Its digest is well known, so an untrusted image could list it
 * with a wrong blob, leaving no valid one in the store. */
static json_t *make_empty_blob(const char *dir, const char *diff) {
    static const char tar[1024];
    char hex[FILES_HEX];
    files_sha256(tar, sizeof tar, hex);
    if (!str_eq(hex, diff + PREFIX_LEN)) return NULL;
    int r = files_write_in_dir(dir, tar, sizeof tar, NULL, "blobs/sha256/%s", hex);
    return r < 0 ? NULL : new_layer_descriptor("", diff, sizeof tar);
}

static json_t *find_in_image(const struct build_base *b, const Orlop__ImageInfo *m,
                             const char *diff) {
    struct err err = {0};
    size_t at = 0;
    while (at < m->n_layers && !str_eq(m->layers[at], diff)) at++;
    if (at == m->n_layers) return NULL;
    if (!build_base_is_public(b, m->digest) && !json_object_get(b->added, m->digest)) return NULL;
    json_auto_t *manifest = build_base_read_json_blob(b, m->digest, &err);
    const json_t *said = json_array_get(json_object_get(manifest, "layers"), at);
    json_t *layer = verify_blob(b, json_string_value(json_object_get(said, "digest")), diff);
    return layer;
}

json_t *layer_blob_find(const struct build_base *b, const Orlop__ImageListAnswer *all,
                        const char *dir, const char *diff, struct err *err) {
    json_t *layer = find_recorded_blob(b, diff);
    if (layer || (layer = make_empty_blob(dir, diff)) != NULL) return layer;
    for (size_t i = 0; !layer && i < all->n_images; i++)
        layer = find_in_image(b, all->images[i], diff);
    if (layer)
        layer_blob_record(b, diff, layer);
    else
        (void) err_say(err, -ENOENT,
                       "a step reproduced layer %.19s, but no stored blob decompresses to it with "
                       "gzip or zstd: install zstd, or remove the images with that layer",
                       diff);
    return layer;
}
