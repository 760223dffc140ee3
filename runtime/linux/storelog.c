// SPDX-License-Identifier: Apache-2.0
#include "runtime/linux/storelog.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/linux/torn.h"

enum { MAGIC = 0x324c4f53 /* "SOL2" */, HEADER_BYTES = 16, GROW = 64 << 10 };

struct header {
    uint32_t magic, len, crc;
    uint32_t check; /* of the three before it: LEN can be believed though the bytes are torn */
};
static const uint32_t magic = MAGIC;
static const char zeros[HEADER_BYTES]; /* always behind the last record */
static_assert(sizeof(struct header) == HEADER_BYTES, "header is written as it is in memory");

static uint32_t crc_add(uint32_t crc, const void *data, size_t len) {
    /* CRC-32C (Castagnoli), four bits at a time. */
    static const uint32_t step[16] = {
        0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3,
        0x61c69362, 0x7198540d, 0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9,
        0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75,
    };
    const uint8_t *p = data;
    while (len--) {
        crc ^= *p++;
        crc = (crc >> 4) ^ step[crc & 15];
        crc = (crc >> 4) ^ step[crc & 15];
    }
    return crc;
}

uint32_t storelog_crc32c(const void *data, size_t len) {
    return ~crc_add(~0U, data, len);
}

static struct header make_header(const void *data, size_t len) {
    struct header h = {.magic = MAGIC, .len = (uint32_t) len};
    h.crc = storelog_crc32c(data, len);
    h.check = storelog_crc32c(&h, offsetof(struct header, check));
    return h;
}

static bool header_at(const char *file, size_t size, size_t at, struct header *ret) {
    if (size - at < HEADER_BYTES) return false;
    memcpy(ret, file + at, sizeof *ret);
    return ret->magic == MAGIC && ret->len <= STORELOG_RECORD_MAX &&
           ret->check == storelog_crc32c(ret, offsetof(struct header, check));
}

/* Length of the whole record at AT, 0 = there is none. */
static size_t record_at(const char *file, size_t size, size_t at) {
    struct header h;
    if (!header_at(file, size, at, &h) || h.len > size - at - HEADER_BYTES) return 0;
    bool whole = h.crc == storelog_crc32c(file + at + HEADER_BYTES, h.len);
    return whole ? HEADER_BYTES + (size_t) h.len : 0;
}

static bool any_record_after(const char *file, size_t size, size_t at) {
    while (at < size) {
        const char *hit = memmem(file + at, size - at, &magic, sizeof magic);
        if (!hit) return false;
        at = (size_t) (hit - file);
        if (record_at(file, size, at)) return true;
        at++;
    }
    return false;
}

/* AT is behind the last whole record, and not all zero from there on. 0: a torn write. */
static int judge(const char *file, size_t size, size_t at) {
    struct header h;
    bool known = header_at(file, size, at, &h);
    size_t need = known ? HEADER_BYTES + (size_t) h.len : HEADER_BYTES;
    /* Its own bytes may be a stranger's, and look like records. */
    if (any_record_after(file, size, at + (known ? need : 1))) return -EBADMSG;
    if (need > size - at) return -ENODATA;
    return torn_lacks_sector(file, at, at + need) ? 0 : -EBADMSG;
}

static int load(struct storelog *l, const char *file, size_t size, storelog_cb cb, void *ctx,
                uint64_t *ret_torn, struct err *err) {
    size_t at = 0;
    for (size_t n; at < size && (n = record_at(file, size, at)); at += n) {
        int r = cb(ctx, (const uint8_t *) file + at + HEADER_BYTES, n - HEADER_BYTES, err);
        if (r < 0) return err_wrap(err, r, "%s, record at byte %zu", l->name, at);
    }
    l->end = at;
    l->size = size;
    *ret_torn = 0;
    int r = size - at < HEADER_BYTES ? -ENODATA : 0; /* its end is not there */
    if (r == 0 && !torn_is_zero(file + at, size - at)) {
        r = judge(file, size, at);
        for (size_t end = size; !*ret_torn; end--)
            if (file[end - 1]) *ret_torn = end - at;
    }
    if (r == 0) return 0;
    return err_say(err, -EBADMSG, "%s is %s at byte %zu", l->name,
                   r == -ENODATA ? "truncated" : "damaged", at);
}

/* Zero again from END on, as if nothing had been written there. The file never gets shorter: who is killed then
 * would leave one that is cut off. */
static int clear_end(struct storelog *l) {
    static const char page[4096];
    int r = 0;
    for (uint64_t left = l->stale; r == 0 && left;) {
        size_t n = left < sizeof page ? (size_t) left : sizeof page;
        left -= n;
        r = fd_pwrite_all(l->fd, page, n, l->end + left);
    }
    /* What a full disk has not taken has no room for zeros, either. */
    if (r < 0 && fallocate(l->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) l->end,
                           (off_t) l->stale) == 0)
        r = 0;
    if (r == 0) l->stale = 0;
    return r;
}

static int make_new(int dirfd, const char *name) {
    auto_free char *empty = mem_zalloc(GROW);
    return empty ? fd_replace_file(dirfd, name, empty, GROW, 0600) : -ENOMEM;
}

static int open_file(int dirfd, const char *name, int *ret, struct err *err) {
    int r = faccessat(dirfd, name, F_OK, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
    if (r == -ENOENT) r = make_new(dirfd, name);
    if (r < 0) return err_set(err, r, "cannot create %s", name);
    *ret = openat(dirfd, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    return *ret < 0 ? err_set(err, -errno, "cannot open %s", name) : 0;
}

int storelog_open(struct storelog *l, int dirfd, const char *name, storelog_cb cb, void *ctx,
                  uint64_t *ret_torn, struct err *err) {
    struct storelog new = {.dirfd = dirfd, .fd = -1, .name = name};
    auto_fd int fd = -1;
    int r = open_file(dirfd, name, &fd, err);
    if (r < 0) return r;
    auto_free char *file = NULL;
    size_t size = 0;
    r = fd_read_file(dirfd, name, STORELOG_FILE_MAX, &file, &size);
    if (r < 0) return err_set(err, r, "cannot read %s", name);
    r = load(&new, file, size, cb, ctx, ret_torn, err);
    if (r < 0) return r;
    new.fd = fd;
    new.stale = *ret_torn;
    if (*ret_torn && (r = clear_end(&new)) < 0)
        return err_set(err, r, "cannot discard the incomplete last record of %s", name);
    /* A writer that was killed may not have synced what was just read, or the file's name. */
    if (fsync(fd) < 0 || fsync(dirfd) < 0) return err_set(err, -errno, "cannot sync %s", name);
    fd = -1;
    *l = new;
    return 0;
}

void storelog_close(struct storelog *l) {
    fd_close(&l->fd);
}

/* Synced before it is written to: a record whose begin has arrived in a file that has not grown looks like one of a
 * file that was cut off. */
static int make_room(struct storelog *l, size_t len) {
    uint64_t need = l->end + HEADER_BYTES + len + HEADER_BYTES;
    if (need <= l->size) return 0;
    uint64_t size = (need + GROW - 1) / GROW * GROW;
    if (ftruncate(l->fd, (off_t) size) < 0 || fsync(l->fd) < 0) return -errno;
    l->size = size;
    return 0;
}

/* Bytes that look like records must not arrive without the header that says whose they are (judge). So its sectors go
 * ahead, one by one, and each whole: half of one would pass for damage. */
static int write_header_ahead(const struct storelog *l, const struct header *h, const void *data,
                              size_t len) {
    char begin[HEADER_BYTES + TORN_SECTOR] = {0};
    size_t n = len < TORN_SECTOR ? len : TORN_SECTOR;
    memcpy(begin, h, sizeof *h);
    memcpy(begin + sizeof *h, data, n);
    n += sizeof *h;
    for (size_t done = 0; done < sizeof *h;) {
        done += TORN_SECTOR - (l->end + done) % TORN_SECTOR;
        int r = fd_pwrite_all(l->fd, begin, done < n ? done : n, l->end);
        if (r < 0) return r;
        if (fdatasync(l->fd) < 0) return -errno;
    }
    return 0;
}

/* In one call when the kernel takes all of it. */
static int write_record(const struct storelog *l, struct header *h, const void *data, size_t len) {
    const struct iovec v[] = {{h, sizeof *h}, {(void *) (uintptr_t) data, len}};
    if (pwritev(l->fd, v, 2, (off_t) l->end) == (ssize_t) (sizeof *h + len)) return 0;
    int r = fd_pwrite_all(l->fd, h, sizeof *h, l->end);
    return r < 0 ? r : fd_pwrite_all(l->fd, data, len, l->end + HEADER_BYTES);
}

int storelog_preallocate(struct storelog *l, size_t room) {
    if (l->size - l->end >= room) return 0;
    uint64_t size = (l->end + room + GROW - 1) / GROW * GROW;
    if (size > STORELOG_FILE_MAX) size = STORELOG_FILE_MAX; /* a longer one is not opened */
    auto_free char *empty = mem_zalloc(size - l->size);
    if (!empty) return -ENOMEM;
    int r = fd_pwrite_all(l->fd, empty, size - l->size, l->size);
    if (r == 0 && fdatasync(l->fd) < 0) r = -errno;
    if (r == 0) l->size = size;
    return r;
}

int storelog_append(struct storelog *l, const void *data, size_t len, bool sync, struct err *err) {
    if (len > STORELOG_RECORD_MAX || l->end + len + GROW > STORELOG_FILE_MAX)
        return err_set(err, -EFBIG, "%s would grow over its limit", l->name);
    struct header h = make_header(data, len);
    int r = clear_end(l); /* of a write that failed */
    if (r == 0) r = make_room(l, len);
    if (r == 0) l->stale = sizeof h + len;
    if (r == 0 && sync && len && memmem(data, len, &magic, sizeof magic))
        r = write_header_ahead(l, &h, data, len);
    if (r == 0) r = write_record(l, &h, data, len);
    if (r == 0 && sync && fdatasync(l->fd) < 0) r = -errno;
    if (r < 0) {
        (void) !clear_end(l); /* the next one does it, too; a torn end is recognised as such */
        return err_set(err, r, "cannot write %s", l->name);
    }
    l->stale = 0;
    l->end += HEADER_BYTES + len;
    return 0;
}

size_t storelog_size(size_t len) {
    return HEADER_BYTES + len;
}

int storelog_frame(struct buf *b, const void *data, size_t len) {
    if (len > STORELOG_RECORD_MAX) return -EFBIG;
    struct header h = make_header(data, len);
    int r = buf_add(b, &h, sizeof h);
    return r < 0 ? r : buf_add(b, data, len);
}

int storelog_rewrite(struct storelog *l, struct buf *records, struct err *err) {
    size_t end = records->len;
    int r = buf_add(records, zeros, sizeof zeros);
    if (r == 0) r = fd_replace_file(l->dirfd, l->name, records->data, records->len, 0600);
    if (r < 0) return err_set(err, r, "cannot rewrite %s", l->name);
    fd_close(
        &l->fd); /* the old file: when the new one can't be opened every append fails, loudly */
    l->fd = openat(l->dirfd, l->name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (l->fd < 0) {
        (void) err_set(err, -errno, "cannot open %s", l->name);
        return -EIO;
    }
    l->end = end;
    l->stale = 0;
    l->size = records->len;
    return 0;
}
