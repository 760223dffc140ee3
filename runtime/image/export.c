// SPDX-License-Identifier: Apache-2.0
/* Streams images as an OCI layout tar; the importer verifies the digests. Named images also get a manifest.json for
 * older Docker versions. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "runtime/fs/tar.h"
#include "runtime/image/blob_list.h"

enum { TEXT_MAX = 8 << 20, DOCUMENTS = 3 };

static const char *const document_names[DOCUMENTS] = {"oci-layout", "index.json", "manifest.json"};

struct part { /* a member of the tar: a document, or the blob HEX */
    char hex[IMAGE_HEX_MAX];
    uint64_t size;
};

struct image_export {
    struct image_store *store;
    struct strv held; /* digests */
    struct buf documents[DOCUMENTS];
    struct part *parts; /* documents first, then blobs */
    size_t n_documents, n, cap, at;
    uint64_t done; /* bytes read of the current part, including its header */
    int fd;        /* the current blob */
    uint8_t header[TAR_BLOCK];
};

/* ---- reading ---- */

static const char *current_document_text(const struct image_export *e) {
    return e->at < e->n_documents ? buf_str(&e->documents[e->at]) : NULL;
}

static int begin_tar_member(struct image_export *e, struct err *err) {
    const struct part *p = &e->parts[e->at];
    char blob[sizeof "blobs/sha256/" + IMAGE_HEX_MAX];
    snprintf(blob, sizeof blob, "blobs/sha256/%s", p->hex);
    tar_file_header(e->header, current_document_text(e) ? document_names[e->at] : blob, p->size);
    if (current_document_text(e)) return 0;
    e->fd = image__blob_open(e->store, p->hex, err);
    return e->fd < 0 ? e->fd : 0;
}

/* AT is an offset in the current part's content. */
static ssize_t read_content(const struct image_export *e, void *buf, size_t n, uint64_t at,
                            struct err *err) {
    const char *text = current_document_text(e);
    if (text) {
        memcpy(buf, text + at, n);
        return (ssize_t) n;
    }
    ssize_t got = pread(e->fd, buf, n, (off_t) at);
    if (got < 0) return err_set(err, -errno, "cannot read blob sha256:%s", e->parts[e->at].hex);
    if (got == 0) return err_set(err, -EBADMSG, "blob sha256:%s is truncated", e->parts[e->at].hex);
    return got;
}

/* Returns the part's size in the archive, including header and padding. */
static uint64_t padded_member_size(const struct part *p) {
    return TAR_BLOCK + p->size + tar_padding(p->size);
}

/* Reads the next bytes of the current tar member: header, content or padding. */
static ssize_t read_tar_member(struct image_export *e, uint8_t *buf, size_t n, struct err *err) {
    uint64_t size = e->parts[e->at].size, end = padded_member_size(&e->parts[e->at]);
    uint64_t at = e->done, to = at < TAR_BLOCK          ? TAR_BLOCK
                                : at < TAR_BLOCK + size ? TAR_BLOCK + size
                                                        : end;
    if (n > to - at) n = (size_t) (to - at);
    ssize_t got = (ssize_t) n;
    if (at < TAR_BLOCK)
        memcpy(buf, e->header + at, n);
    else if (at < TAR_BLOCK + size)
        got = read_content(e, buf, n, at - TAR_BLOCK, err);
    else
        memset(buf, 0, n);
    if (got < 0) return got;
    e->done += (uint64_t) got;
    if (e->done < end) return got;
    fd_close(&e->fd);
    e->done = 0;
    e->at++;
    return got;
}

/* Reads the end-of-archive marker, two empty blocks. */
static ssize_t read_end_of_archive(struct image_export *e, uint8_t *buf, size_t n) {
    if (n > 2 * TAR_BLOCK - e->done) n = 2 * TAR_BLOCK - (size_t) e->done;
    memset(buf, 0, n);
    e->done += n;
    return (ssize_t) n;
}

ssize_t image_export_read(struct image_export *e, void *buf, size_t n, struct err *err) {
    size_t have = 0;
    while (have < n) {
        if (e->at < e->n && e->done == 0) {
            int r = begin_tar_member(e, err);
            if (r < 0) return r;
        }
        uint8_t *to = (uint8_t *) buf + have;
        ssize_t got = e->at < e->n ? read_tar_member(e, to, n - have, err)
                                   : read_end_of_archive(e, to, n - have);
        if (got < 0) return got;
        if (got == 0) break;
        have += (size_t) got;
    }
    return (ssize_t) have;
}

/* ---- contents ---- */

/* Images may share layers, so each blob is added only once. */
static int add_blob(struct image_export *e, const char *hex, uint64_t size) {
    for (size_t i = e->n_documents; i < e->n; i++)
        if (str_eq(e->parts[i].hex, hex)) return 0;
    if (array_grow(&e->parts, &e->cap, e->n + 1) < 0) return -ENOMEM;
    e->parts[e->n] = (struct part){.size = size};
    snprintf(e->parts[e->n++].hex, IMAGE_HEX_MAX, "%s", hex);
    return 0;
}

static void add_separator(struct buf *list) {
    if (list->len && list->data[list->len - 1] != '[') buf_putc(list, ',');
}

/* M is a manifest, or a multi-platform index. NAME may be NULL. */
static void add_index_entry(struct image_export *e, const struct image_piece *m, const char *name) {
    struct buf *b = &e->documents[1];
    add_separator(b);
    buf_printf(b, "{\"mediaType\":\"%s\",\"digest\":\"sha256:%s\",\"size\":%llu", m->type, m->hex,
               (unsigned long long) m->size);
    if (name)
        buf_printf(b,
                   ",\"annotations\":{\"io.containerd.image.name\":\"%s\","
                   "\"org.opencontainers.image.ref.name\":\"%s\"}",
                   name, name);
    buf_putc(b, '}');
}

static void add_manifest_json_entry(struct image_export *e, const struct image_manifest *m,
                                    const char *name) {
    struct buf *b = &e->documents[2];
    add_separator(b);
    buf_printf(b, "{\"Config\":\"blobs/sha256/%s\",\"RepoTags\":[", m->config.hex);
    if (name) buf_printf(b, "\"%s\"", image_name_short(name));
    buf_puts(b, "],\"Layers\":[");
    for (size_t i = 0; i < m->n_layers; i++)
        buf_printf(b, "%s\"blobs/sha256/%s\"", i ? "," : "", m->layers[i].hex);
    buf_puts(b, "]}");
}

/* Adds ROOT and all blobs that it refers to. For a transfer between nodes ROOT is a manifest, so
 * other platforms are omitted. */
static int add_manifest_and_blobs(struct image_export *e, const char *root, const char *name,
                                  struct err *err) {
    struct image_pieces p = {0};
    int r = image__blobs_list(e->store, root, &p, err);
    if (r < 0) return r;
    add_index_entry(e, &p.v[p.n - 1], name);
    for (size_t i = p.n; r == 0 && i-- > 0;)
        if ((r = add_blob(e, p.v[i].hex, p.v[i].size)) < 0)
            (void) err_set(err, r, "cannot export the image");
    image__blobs_fini(&p);
    return r;
}

/* TEXT: a name or a digest. */
static int add_image(struct image_export *e, const char *text, bool named, struct err *err) {
    struct image_entry entry = {0};
    struct image_manifest m = {0};
    auto_free char *full = NULL;
    char digest[IMAGE_DIGEST_MAX];
    int r = image__store_find(e->store, text, &entry, &full, err);
    if (r < 0) return r;
    snprintf(digest, sizeof digest, "sha256:%s", entry.hex);
    r = image_hold(e->store, digest, err);
    if (r == 0 && (r = strv_add(&e->held, digest)) < 0) {
        image_release(e->store, digest);
        (void) err_set(err, r, "cannot export the image");
    }
    if (r == 0) r = image__store_manifest(e->store, entry.hex, &m, err);
    if (r < 0) return r;
    if (named) add_manifest_json_entry(e, &m, full);
    image__manifest_fini(&m);
    r = add_manifest_and_blobs(e, named ? image__root_of(&entry) : entry.hex, named ? full : NULL,
                               err);
    return r;
}

static int finish_documents(struct image_export *e, struct err *err) {
    int r = 0;
    buf_puts(&e->documents[0], "{\"imageLayoutVersion\":\"1.0.0\"}");
    buf_puts(&e->documents[1], "]}");
    buf_puts(&e->documents[2], "]");
    for (size_t i = 0; i < e->n_documents; i++) {
        e->parts[i].size = e->documents[i].len;
        if (r == 0) r = buf_error(&e->documents[i]);
    }
    return r < 0 ? err_set(err, r, "cannot export the image") : 0;
}

static int create_export(struct image_store *s, const char *const *names, size_t n, bool named,
                         struct image_export **ret, struct err *err) {
    struct image_export *e = mem_zalloc(sizeof *e);
    if (!e) return err_set(err, -ENOMEM, "cannot export the image");
    e->store = s;
    e->fd = -1;
    e->n = e->n_documents = named ? DOCUMENTS : DOCUMENTS - 1;
    e->parts = mem_array(e->n, sizeof *e->parts);
    for (size_t i = 0; i < DOCUMENTS; i++) buf_init(&e->documents[i], TEXT_MAX);
    buf_puts(&e->documents[1], "{\"schemaVersion\":2,\"manifests\":[");
    buf_puts(&e->documents[2], "[");
    int r = e->parts ? 0 : err_set(err, -ENOMEM, "cannot export the image");
    for (size_t i = 0; r == 0 && i < n; i++) r = add_image(e, names[i], named, err);
    if (r == 0) r = finish_documents(e, err);
    if (r < 0)
        image_export_close(e);
    else
        *ret = e;
    return r;
}

int image_export_seek(struct image_export *e, uint64_t from, struct err *err) {
    fd_close(&e->fd);
    for (e->at = 0; e->at < e->n && from >= padded_member_size(&e->parts[e->at]); e->at++)
        from -= padded_member_size(&e->parts[e->at]);
    if (e->at == e->n && from > 2 * TAR_BLOCK)
        return err_set(err, -ERANGE, "the resume offset is beyond the end of the image");
    int r = from && e->at < e->n ? begin_tar_member(e, err) : 0;
    e->done = from;
    return r;
}

int image_export_open(struct image_store *s, const char *digest, uint64_t from,
                      struct image_export **ret, struct err *err) {
    struct image_export *e;
    char copy[IMAGE_DIGEST_MAX];
    const char *names[] = {copy};
    snprintf(copy, sizeof copy, "%s", digest);
    int r = create_export(s, names, 1, false, &e, err);
    if (r < 0) return r;
    r = image_export_seek(e, from, err);
    if (r < 0)
        image_export_close(e);
    else
        *ret = e;
    return r;
}

int image_export_list_blobs(struct image_store *s, const char *digest,
                            struct image_export_blobs *ret, struct err *err) {
    struct image_export *e;
    const int r = image_export_open(s, digest, 0, &e, err);
    if (r < 0) return r;

    const size_t manifest = e->n_documents; /* the importer reads it from the archive */
    uint64_t offset = 0;
    ret->n = 0;
    for (size_t i = 0; i < e->n && ret->n < IMAGE_EXPORT_BLOBS_MAX; i++) {
        const uint64_t len = padded_member_size(&e->parts[i]);
        if (i > manifest) {
            struct image_export_blob *b = &ret->v[ret->n++];
            *b = (struct image_export_blob){.offset = offset, .len = len};
            snprintf(b->digest, sizeof b->digest, "sha256:%s", e->parts[i].hex);
        }
        offset += len;
    }
    image_export_close(e);
    return 0;
}

int image_export_open_named(struct image_store *s, const char *const *names, size_t n,
                            struct image_export **ret, struct err *err) {
    return create_export(s, names, n, true, ret, err);
}

void image_export_close(struct image_export *e) {
    if (!e) return;
    for (size_t i = 0; i < e->held.n; i++) image_release(e->store, e->held.v[i]);
    for (size_t i = 0; i < DOCUMENTS; i++) buf_fini(&e->documents[i]);
    strv_fini(&e->held);
    fd_close(&e->fd);
    mem_free(e->parts);
    mem_free(e);
}
