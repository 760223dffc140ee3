// SPDX-License-Identifier: Apache-2.0
/* Downloads and uploads. Files are written in place, so that watchers, links and open descriptors see the change. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <zlib.h>

#include "download.h"
#include "entry.h"
#include "handlers.h"
#include "multipart.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

#define METADATA_HEADER "X-Metadata-"
enum { GZIP_WINDOW_BITS = 16 + MAX_WBITS };

/* A FIFO would block the open. */
static int open_regular(const char *path, int flags, struct stat *ret, struct err *err) {
    auto_fd int fd = open(path, flags | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0644);
    if (fd < 0 || fstat(fd, ret) < 0) return err_set(err, -errno, "cannot open %s", path);
    if (S_ISREG(ret->st_mode)) return steal_fd(&fd);
    return err_say(err, -EINVAL, "%.200s is %s", path,
                   S_ISDIR(ret->st_mode) ? "a directory" : "not a regular file");
}

/* LENGTH -1: until its end. */
static int send_file(struct request *q, int fd, int64_t length) {
    for (uint64_t left = length < 0 ? UINT64_MAX : (uint64_t) length; left;) {
        const ssize_t n = read(fd, q->buffer, left < sizeof q->buffer ? left : sizeof q->buffer);
        if (n <= 0) return n < 0 ? -errno : 0;
        const int r = fd_write_all(q->fd, q->buffer, (size_t) n);
        if (r < 0) return r;
        left -= (uint64_t) n;
    }
    return 0;
}

int transfer_download(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    char path[PATH_MAX];
    struct stat st = {0};
    int r = account_load(q->user, &a, err);
    if (r == 0) r = account_resolve_path(&a, request_query(q, "path"), path, err);
    auto_fd int fd = r < 0 ? r : open_regular(path, O_RDONLY, &st, err);
    if (fd < 0) return fd;

    /* The files of /proc and /sys have no blocks, and their st_size is meaningless. */
    struct download d;
    download_plan(&q->head, path, st.st_blocks ? st.st_size : -1, &d);
    if (d.offset && lseek(fd, d.offset, SEEK_SET) < 0)
        return err_set(err, -errno, "cannot read %s", path);
    r = response_send_head_with(q, d.status, d.type, d.length, d.headers);
    return r < 0 ? r : send_file(q, fd, d.length);
}

/* --- uploads --- */

struct upload {
    struct request *request;
    struct account account;
    struct multipart *parts; /* NULL: the body is the file */
    char path[PATH_MAX];
    int fd,
        staged; /* STAGED has the new content of an existing file until it is complete, or is -1 */
    json_t *written;
    struct err *err;
};

/* Replaces the metadata of an earlier upload. */
static int write_metadata_xattrs(const struct upload *u) {
    const struct http1_head *h = &u->request->head;
    json_auto_t *old = entry_xattr_metadata_json(u->path);
    char name[XATTR_NAME_MAX + 1];
    for (void *it = json_object_iter(old); it; it = json_object_iter_next(old, it)) {
        snprintf(name, sizeof name, ENTRY_METADATA_PREFIX "%s", json_object_iter_key(it));
        if (fremovexattr(u->fd, name) < 0 && errno != ENODATA) return -errno;
    }
    for (size_t i = 0; i < h->n_fields; i++) {
        if (strncasecmp(h->fields[i].name, METADATA_HEADER, strlen(METADATA_HEADER)) != 0) continue;
        if (snprintf(name, sizeof name, ENTRY_METADATA_PREFIX "%s",
                     h->fields[i].name + strlen(METADATA_HEADER)) > XATTR_NAME_MAX)
            return -ENAMETOOLONG;
        for (char *c = name; *c; c++) *c = (char) tolower((unsigned char) *c);
        if (fsetxattr(u->fd, name, h->fields[i].value, strlen(h->fields[i].value), 0) < 0)
            return -errno;
    }
    return 0;
}

/* The staging file is not in the destination directory, where file watchers would see it. */
static int open_staging_file(void) {
    char path[] = "/var/tmp/.upload-XXXXXX";
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) (void) unlink(path);
    return fd;
}

/* Writes in place, so that links and watchers keep working. The space is reserved first. */
static int copy_staged_file_in_place(const struct upload *u) {
    const off_t size = lseek(u->staged, 0, SEEK_CUR);
    if (size > 0 && fallocate(u->fd, FALLOC_FL_KEEP_SIZE, 0, size) < 0 && errno != EOPNOTSUPP)
        return -errno;
    for (off_t at = 0; at < size;)
        if (sendfile(u->fd, u->staged, &at, (size_t) (size - at)) < 0) return -errno;
    return ftruncate(u->fd, size) < 0 ? -errno : 0;
}

static int open_upload(void *ctx, const char *file_name) {
    struct upload *u = ctx;
    const char *given = request_query(u->request, "path");
    struct stat st = {0};
    if (*given ? json_array_size(u->written) != 0 : !*file_name)
        return err_say(u->err, -EINVAL, "each file of an upload needs its own path");
    int r = account_resolve_path(&u->account, *given ? given : file_name, u->path, u->err);
    if (r == 0) r = account_make_parents(&u->account, u->path, u->err);
    if (r == 0) r = u->fd = open_regular(u->path, O_WRONLY | O_CREAT, &st, u->err);
    if (r < 0) return r;
    if (st.st_size && st.st_blocks) u->staged = open_staging_file();
    if (u->staged < 0 && st.st_size && ftruncate(u->fd, 0) < 0)
        return err_set(u->err, -errno, "cannot write %s", u->path);
    if (fchown(u->fd, u->account.id.uid, u->account.id.gid) < 0)
        return err_set(u->err, -errno, "cannot set the owner of %s", u->path);
    r = write_metadata_xattrs(u);
    return r < 0 ? err_set(u->err, r, "cannot set the metadata of %s", u->path) : 0;
}

static int write_upload(void *ctx, const char *data, size_t n) {
    const struct upload *u = ctx;
    int r = fd_write_all(u->staged < 0 ? u->fd : u->staged, data, n);
    return r < 0 ? err_set(u->err, r, "cannot write %s", u->path) : 0;
}

static int close_upload(void *ctx) {
    struct upload *u = ctx;
    int r = u->staged < 0 ? 0 : copy_staged_file_in_place(u);
    fd_close(&u->staged);
    fd_close(&u->fd);
    if (r < 0) return err_set(u->err, r, "cannot write %s", u->path);
    json_auto_t *metadata = entry_xattr_metadata_json(u->path);
    json_t *info =
        json_pack("{s:o, s:s, s:o, s:O*}", "name", json_string_sanitized(strrchr(u->path, '/') + 1),
                  "type", "file", "path", json_string_sanitized(u->path), "metadata",
                  json_object_size(metadata) ? metadata : NULL);
    return json_array_append_new(u->written, info) < 0 ? -ENOMEM : 0;
}

static int write_decoded_body(struct upload *u, const char *data, size_t n) {
    int r = u->parts ? multipart_feed(u->parts, data, n) : write_upload(u, data, n);
    return r == -EBADMSG ? err_say(u->err, -EINVAL, "the multipart body is malformed") : r;
}

/* Returns 1 if a gzip member ends with DATA. */
static int inflate_and_write_body(struct upload *u, z_stream *z, char *data, size_t n) {
    char out[8 << 10];
    int status;
    z->next_in = (Bytef *) data;
    z->avail_in = (uInt) n;
    do {
        z->next_out = (Bytef *) out;
        z->avail_out = sizeof out;
        status = inflate(z, Z_NO_FLUSH);
        if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR)
            return err_say(u->err, -EINVAL, "the gzip body is damaged");
        int r = write_decoded_body(u, out, sizeof out - z->avail_out);
        if (r < 0) return r;
        if (status == Z_STREAM_END) (void) inflateReset(z);
    } while (z->avail_in || (!z->avail_out && status != Z_STREAM_END));
    return status == Z_STREAM_END;
}

static int read_upload_body(struct upload *u, bool gzip) {
    z_stream z = {0};
    char *data;
    int r = 0;
    if (gzip && inflateInit2(&z, GZIP_WINDOW_BITS) != Z_OK) return -ENOMEM;
    for (ssize_t n; r >= 0 && (n = request_read_body_chunk(u->request, &data, u->err)) != 0;)
        r = n < 0  ? (int) n
            : gzip ? inflate_and_write_body(u, &z, data, (size_t) n)
                   : write_decoded_body(u, data, (size_t) n);
    if (gzip) (void) inflateEnd(&z);
    if (r >= 0 && ((gzip && r == 0) || (u->parts && u->parts->state != MULTIPART_DONE)))
        return err_say(u->err, -EINVAL, "the body is truncated");
    return r < 0 ? r : 0;
}

int transfer_upload(struct request *q, struct err *err) {
    static const struct multipart_ops ops = {open_upload, write_upload, close_upload};
    const char *type = http1_field(&q->head, "Content-Type"),
               *coding = http1_field(&q->head, "Content-Encoding");
    const bool gzip = coding && strcasecmp(coding, "gzip") == 0;
    struct multipart parts = {0};
    json_auto_t *written = json_array();
    struct upload u = {.request = q, .fd = -1, .staged = -1, .written = written, .err = err};
    if (coding && !gzip && strcasecmp(coding, "identity") != 0)
        return err_say(err, -EINVAL, "Content-Encoding %.40s is not supported", coding);
    if (type && strncasecmp(type, "multipart/", strlen("multipart/")) == 0) u.parts = &parts;
    int r = account_load(q->user, &u.account, err);
    if (r == 0) r = u.parts ? multipart_init(&parts, type, &ops, &u) : open_upload(&u, "");
    if (r == 0) r = read_upload_body(&u, gzip);
    if (r == 0 && !u.parts) r = close_upload(&u);
    if (r == 0 && !json_array_size(written) && *request_query(q, "path"))
        r = err_say(err, -EINVAL, "the form has no field `file`");
    fd_close(&u.fd);
    fd_close(&u.staged);
    multipart_fini(&parts);
    account_fini(&u.account);
    return r < 0 ? r : response_send_json(q, json_incref(written));
}
