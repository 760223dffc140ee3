// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/archive/stream.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/archive/gunzip.h"

enum { BLOCK = 128 << 10, MAGIC_MAX = 4 };

struct image_stream {
    int fd;
    const struct image_budget *budget;
    struct image_gunzip *gunzip;   /* or */
    struct archive *unpacker;      /* or, both NULL: not compressed */
    struct image_hash hash, input; /* input: of what goes in, if somebody wants it */
    uint64_t in_bytes, out_bytes;
    size_t peeked; /* bytes of block that were read to see the magic and not yet given out */
    int error;     /* of the read below the decompressor */
    unsigned char block[BLOCK];
};

static int hash_input(struct image_stream *s, const void *data, ssize_t n) {
    return s->input.ctx && n > 0 ? image__hash_add(&s->input, data, (size_t) n) : 0;
}

/* What the decompressor gets next. */
static ssize_t next_block(void *ctx, const void **ret) {
    struct image_stream *s = ctx;
    ssize_t n = (ssize_t) s->peeked;
    s->peeked = 0;
    while (n == 0) {
        n = read(s->fd, s->block, sizeof s->block);
        if (n >= 0) break;
        if (errno != EINTR) return -errno;
        n = 0;
    }
    int r = hash_input(s, s->block, n);
    if (r < 0) return r;
    s->in_bytes += (uint64_t) n;
    *ret = s->block;
    return n;
}

/* libarchive's read callback. */
static la_ssize_t source_read(struct archive *a, void *ctx, const void **ret) {
    struct image_stream *s = ctx;
    ssize_t n = next_block(s, ret);
    if (n >= 0) return n;
    s->error = (int) n;
    archive_set_error(a, -s->error, "read");
    return -1;
}

static int unpacker_error(struct image_stream *s, struct err *err) {
    if (s->error) return err_set(err, s->error, "cannot read the archive");
    const char *why = archive_error_string(s->unpacker);
    if (archive_errno(s->unpacker) == ENOMEM)
        return err_set(err, -ENOMEM, "cannot decompress the archive");
    return err_set(err, -EBADMSG, "damaged compressed data: %.120s", why ? why : "unknown");
}

static int unpacker_open(struct image_stream *s, int filter, struct err *err) {
    struct archive_entry *e = NULL;
    s->unpacker = archive_read_new();
    if (!s->unpacker) return err_set(err, -ENOMEM, "cannot decompress the archive");
    if (archive_read_append_filter(s->unpacker, filter) != ARCHIVE_OK ||
        archive_read_support_format_raw(s->unpacker) != ARCHIVE_OK ||
        archive_read_support_format_empty(s->unpacker) != ARCHIVE_OK ||
        archive_read_open(s->unpacker, s, NULL, source_read, NULL) != ARCHIVE_OK)
        return unpacker_error(s, err);
    int r = archive_read_next_header(s->unpacker, &e);
    if (r == ARCHIVE_EOF) return 0; /* nothing was compressed: reads give 0 */
    return r == ARCHIVE_OK ? 0 : unpacker_error(s, err);
}

static int gzip_open(struct image_stream *s, struct err *err) {
    int r = image__gunzip_new(next_block, s, &s->gunzip);
    if (r == -ENOSYS) return unpacker_open(s, ARCHIVE_FILTER_GZIP, err);
    return r < 0 ? err_set(err, r, "cannot decompress the archive") : 0;
}

/* What S is packed with, by its first N bytes. */
static int open_packed(struct image_stream *s, size_t n, bool archive, struct err *err) {
    static const struct {
        const char *magic;
        int filter;
        bool archive; /* no layer is packed with it */
    } kinds[] = {{"\x1f\x8b", ARCHIVE_FILTER_GZIP, false},
                 {"\x28\xb5\x2f\xfd", ARCHIVE_FILTER_ZSTD, false},
                 {"\xfd"
                  "7zX",
                  ARCHIVE_FILTER_XZ, true},
                 {"BZh", ARCHIVE_FILTER_BZIP2, true}};
    for (size_t i = 0; i < array_len(kinds); i++) {
        size_t len = strlen(kinds[i].magic);
        if (n < len || memcmp(s->block, kinds[i].magic, len) != 0 || (kinds[i].archive && !archive))
            continue;
        return i == 0 ? gzip_open(s, err) : unpacker_open(s, kinds[i].filter, err);
    }
    return 0;
}

static int stream_new(int fd, const struct image_budget *budget, bool checked, bool archive,
                      struct image_stream **ret, struct err *err) {
    auto_stream struct image_stream *s = mem_alloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "archive");
    memset(s, 0, offsetof(struct image_stream, block));
    s->fd = fd;
    s->budget = budget;
    int r = image__hash_init(&s->hash);
    if (r == 0 && checked) r = image__hash_init(&s->input);
    if (r < 0) return err_set(err, r, "archive");
    ssize_t n = fd_read_full(fd, s->block, MAGIC_MAX);
    if (n < 0) return err_set(err, (int) n, "cannot read the archive");
    s->peeked = (size_t) n;
    r = open_packed(s, (size_t) n, archive, err);
    if (r < 0) return r;
    *ret = steal_ptr(&s);
    return 0;
}

int image__stream_new(int fd, const struct image_budget *budget, struct image_stream **ret,
                      struct err *err) {
    return stream_new(fd, budget, false, false, ret, err);
}

int image__stream_new_archive(int fd, const struct image_budget *budget, struct image_stream **ret,
                              struct err *err) {
    return stream_new(fd, budget, false, true, ret, err);
}

bool image__stream_is_packed(const struct image_stream *s) {
    return s->gunzip || s->unpacker;
}

int image__stream_new_checked(int fd, const struct image_budget *budget, struct image_stream **ret,
                              struct err *err) {
    return stream_new(fd, budget, true, false, ret, err);
}

void image__stream_free(struct image_stream *s) {
    if (!s) return;
    image__gunzip_free(s->gunzip);
    (void) archive_read_free(s->unpacker); /* read side: nothing can be lost */
    image__hash_fini(&s->hash);
    image__hash_fini(&s->input);
    mem_free(s);
}

/* A decompressor may leave what is behind its end. */
int image__stream_input(struct image_stream *s, char ret_hex[static IMAGE_HEX_MAX],
                        struct err *err) {
    ssize_t n;
    while ((n = fd_read_full(s->fd, s->block, sizeof s->block)) > 0)
        if ((n = hash_input(s, s->block, n)) < 0) break;
    int r = n < 0 ? (int) n : image__hash_end(&s->input, ret_hex);
    return r < 0 ? err_set(err, r, "cannot hash the archive") : 0;
}

static ssize_t plain_read(struct image_stream *s, void *buf, size_t n, struct err *err) {
    if (s->peeked) {
        size_t k = s->peeked < n ? s->peeked : n;
        if (hash_input(s, s->block, (ssize_t) k) < 0)
            return err_set(err, -EIO, "cannot hash the archive");
        memcpy(buf, s->block, k);
        memmove(s->block, s->block + k, s->peeked - k);
        s->peeked -= k;
        return (ssize_t) k;
    }
    for (;;) {
        ssize_t k = read(s->fd, buf, n);
        if (k >= 0)
            return hash_input(s, buf, k) < 0 ? err_set(err, -EIO, "cannot hash the archive") : k;
        if (errno != EINTR) return err_set(err, -errno, "cannot read the archive");
    }
}

static ssize_t unpacked_read(struct image_stream *s, void *buf, size_t n, struct err *err) {
    ssize_t k = s->gunzip ? image__gunzip_read(s->gunzip, buf, n, err)
                          : archive_read_data(s->unpacker, buf, n);
    if (k < 0) return s->gunzip ? k : unpacker_error(s, err);
    const struct image_limits *l = &s->budget->left;
    uint64_t out = s->out_bytes + (uint64_t) k;
    if (out > l->ratio_free && out - l->ratio_free > s->in_bytes * l->ratio)
        return err_say(err, -EFBIG, "compressed data expands more than %llu times",
                       (unsigned long long) l->ratio);
    return k;
}

ssize_t image__stream_read(struct image_stream *s, void *buf, size_t n, struct err *err) {
    ssize_t k =
        image__stream_is_packed(s) ? unpacked_read(s, buf, n, err) : plain_read(s, buf, n, err);
    if (k <= 0) return k;
    s->out_bytes += (uint64_t) k;
    int r = image__hash_add(&s->hash, buf, (size_t) k);
    return r < 0 ? err_set(err, r, "cannot hash the archive") : k;
}

int image__stream_end(struct image_stream *s, uint64_t max, char ret_hex[static IMAGE_HEX_MAX],
                      struct err *err) {
    unsigned char scrap[8192];
    for (;;) {
        ssize_t n = image__stream_read(s, scrap, sizeof scrap, err);
        if (n < 0) return (int) n;
        if (n == 0) break;
        if ((uint64_t) n > max)
            return err_say(err, -EFBIG, "too much data after the end of the archive");
        max -= (uint64_t) n;
    }
    int r = image__hash_end(&s->hash, ret_hex);
    return r < 0 ? err_set(err, r, "cannot hash the archive") : 0;
}
