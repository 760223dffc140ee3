// SPDX-License-Identifier: Apache-2.0
/* Micro-VM root disks: vmroot/HEX is a file system followed by its digest. Each is verified once after the store is
 * opened, and rebuilt if corrupt. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "runtime/image/digest.h"
#include "runtime/image/quota.h"
#include "runtime/image/reader.h"
#include "runtime/image/users.h"

enum { SEAL_BYTES = 4096, CHUNK = 1 << 20 };
struct seal {
    char text[SEAL_BYTES];
};

static int open_disk(struct image_store *s, const char *hex) {
    int fd = openat(s->disks, hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return -errno;
    /* Marks the disk as in use (quota.c). A micro-VM's own lock must not block the agent. */
    (void) flock(fd, LOCK_SH | LOCK_NB);
    return fd;
}

/* --- the seal --- */

static int hash_bytes(int fd, off_t size, struct image_hash *h) {
    auto_free char *chunk = mem_alloc(CHUNK);
    if (!chunk) return -ENOMEM;
    for (off_t at = 0; at < size;) {
        off_t left = size - at;
        ssize_t n = pread(fd, chunk, left < CHUNK ? (size_t) left : CHUNK, at);
        if (n <= 0) return n < 0 ? -errno : -EIO;
        int r = image__hash_add(h, chunk, (size_t) n);
        if (r < 0) return r;
        at += n;
    }
    return 0;
}

/* Computes the digest trailer for the first SIZE bytes of FD. */
static int compute_digest_trailer(int fd, off_t size, struct seal *ret) {
    struct image_hash h = {0};
    char hex[IMAGE_HEX_MAX];
    int r = image__hash_init(&h);
    if (r == 0) r = hash_bytes(fd, size, &h);
    if (r == 0) r = image__hash_end(&h, hex);
    image__hash_fini(&h);
    if (r < 0) return r;
    *ret = (struct seal){{0}};
    snprintf(ret->text, sizeof ret->text, "orlop disk sha256:%s\n", hex);
    return 0;
}

static int seal(int fd) {
    struct seal own;
    off_t size = lseek(fd, 0, SEEK_END); /* also positions the write below */
    int r = size < 0 ? -errno : compute_digest_trailer(fd, size, &own);
    return r < 0 ? r : fd_write_all(fd, &own, sizeof own);
}

/* Returns -EBADMSG if the disk is corrupt. */
static int verify_digest_trailer(int fd) {
    struct seal own, stored;
    struct stat st;
    if (fstat(fd, &st) < 0) return -errno;
    off_t size = st.st_size - SEAL_BYTES;
    if (size <= 0 || pread(fd, &stored, sizeof stored, size) != sizeof stored) return -EBADMSG;
    int r = compute_digest_trailer(fd, size, &own);
    if (r < 0) return r == -EIO ? -EBADMSG : r; /* treat a read error as corruption */
    return memcmp(&own, &stored, sizeof own) == 0 ? 0 : -EBADMSG;
}

/* --- the disk --- */

/* The file is synced before it is renamed into place. */
static int build_disk(struct image_store *s, const char *hex, int root,
                      const struct image_quota *share, struct err *err) {
    struct image_stage g = {.dir = -1};
    int r = image__stage_open(s, &g, err);
    auto_fd int all =
        openat(root, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* ROOT may be O_PATH */
    if (r == 0 && all < 0) r = err_set(err, -errno, "cannot open the image's files");
    if (r == 0 && share) r = image__quota_evict_vm_disks(s, share, hex, err);
    if (r == 0 && (r = image__quota_max_vm_disk_bytes(s, hex, &g.room)) < 0)
        (void) err_set(err, r, "cannot measure the image");
    if (r == 0) r = image__make_disk(&g, all, err);
    if (r == -EDQUOT && g.room)
        r = err_say(err, -EFBIG, /* not retried */
                    "a tenant's image must not take more than %llu MiB as a disk; sparse files "
                    "count at full size",
                    (unsigned long long) (g.room >> 20));
    if (r == 0) {
        auto_fd int fd = openat(g.dir, IMAGE_DISK_STAGED, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
        r = fd < 0 ? -errno : seal(fd);
        if (r == 0 && (fchmod(fd, 0444) < 0 || fdatasync(fd) < 0 ||
                       renameat(g.dir, IMAGE_DISK_STAGED, s->disks, hex) < 0))
            r = -errno;
        if (r < 0) err_set(err, r, "cannot store the image's disk");
        s->changes++;
    }
    image__stage_discard(&g);
    return r;
}

static bool disk_was_verified(struct image_store *s, const char *hex) {
    pthread_mutex_lock(&s->mutex);
    bool verified = strv_has(&s->checked, hex);
    pthread_mutex_unlock(&s->mutex);
    return verified;
}

static int record_disk_verified(struct image_store *s, const char *hex) {
    pthread_mutex_lock(&s->mutex);
    int r = strv_has(&s->checked, hex) ? 0 : strv_add(&s->checked, hex);
    pthread_mutex_unlock(&s->mutex);
    return r;
}

/* Ensures that the disk exists and is intact. */
static int verify_or_build_disk(struct image_store *s, const char *hex, int root,
                                const struct image_quota *share, struct err *err) {
    auto_fd int fd = open_disk(s, hex);
    int r = fd < 0 ? fd : disk_was_verified(s, hex) ? 0 : verify_digest_trailer(fd);
    if (r == -EBADMSG)
        log_warn("image.disk", "image=%s err=\"checksum mismatch\" next=\"rebuild\"", hex);
    if (r == -ENOENT || r == -EBADMSG) r = build_disk(s, hex, root, share, err);
    if (r == 0) r = record_disk_verified(s, hex);
    return r < 0 && !err->code ? err_set(err, r, "cannot verify the image's disk") : r;
}

/* Serializes builds per image. They do not hold the `ingest` lock, because the image's owner
 * controls how long they take. */
struct image_maker {
    struct list node;
    const char *hex;
};

static bool disk_build_in_progress(const struct image_store *s, const char *hex) {
    list_each (it, &s->makers)
        if (str_eq(list_entry(it, struct image_maker, node)->hex, hex)) return true;
    return false;
}

static int verify_or_build_disk_exclusively(struct image_store *s, const char *hex, int root,
                                            const struct image_quota *share, struct err *err) {
    struct image_maker self = {.hex = hex};
    pthread_mutex_lock(&s->mutex);
    while (disk_build_in_progress(s, hex)) pthread_cond_wait(&s->made, &s->mutex);
    list_add_tail(&s->makers, &self.node);
    pthread_mutex_unlock(&s->mutex);
    int r = verify_or_build_disk(s, hex, root, share, err);
    pthread_mutex_lock(&s->mutex);
    list_del(&self.node);
    pthread_cond_broadcast(&s->made);
    pthread_mutex_unlock(&s->mutex);
    return r;
}

static int open_or_build_disk(struct image_store *s, const char *hex, int root,
                              const struct image_quota *share, struct err *err) {
    int fd = disk_was_verified(s, hex) ? open_disk(s, hex) : -ENOENT;
    if (fd != -ENOENT) return fd < 0 ? err_set(err, fd, "cannot open the image's disk") : fd;
    char held[IMAGE_DIGEST_MAX];
    (void) snprintf(held, sizeof held, "sha256:%s", hex);
    int r = image_hold(s, held, err);
    if (r < 0) return r;
    fd = verify_or_build_disk_exclusively(s, hex, root, share, err);
    if (fd == 0) fd = open_disk(s, hex);
    image_release(s, held);
    return fd < 0 ? err_wrap(err, fd, "the image's disk") : fd;
}

int image_open_vm_root_disk(struct image_store *s, const char *digest, int root,
                            const struct image_quota *share, struct err *err) {
    struct image_entry e = {0};
    int r = image__store_find(s, digest, &e, NULL, err);
    if (r < 0) return r;
    bool is_new = share && share->bytes && !image__quota_uses_vm_disk(s, share, e.hex);
    /* An existing disk counts towards the quota just like a new one. */
    if (is_new && faccessat(s->disks, e.hex, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        r = image__quota_evict_vm_disks(s, share, e.hex, err);
    auto_fd int fd = r < 0 ? r : open_or_build_disk(s, e.hex, root, share, err);
    if (fd < 0 || !is_new) return steal_fd(&fd);
    pthread_mutex_lock(&s->mutex);
    r = image__add_tenant_use(s, e.hex, share->tenant, true);
    pthread_mutex_unlock(&s->mutex);
    return r < 0 ? err_set(err, r, "cannot record the use of the image's disk") : steal_fd(&fd);
}
