// SPDX-License-Identifier: Apache-2.0
#include "archives.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "run.h"
#include "scheduler/state/rows.h"

enum {
    ARCHIVES_OF_TENANT = 128,
    ARCHIVES_MAX = 512,
    TENANT_MIB = 1024,
    ALL_MIB = 4096,
    DISK_RESERVE_MIB = 1024, /* for the Raft log */
    UNUSED_MS = 15 * 60 * 1000,
    IN_USE_MS = 60 * 1000, /* a newer archive does not replace one that was used so recently */
};

struct archive {
    char tenant[TENANT_NAME_MAX], hash[ARCHIVE_HASH_MAX + 1], ticket[2 * SANDBOX_ID_LEN + 1];
    int fd; /* -1: no upload has begun */
    uint64_t bytes, received;
    struct bus_stream *upload;
    bool is_complete;
    int64_t used_ms;
};

bool archives_is_hash(const char *text) {
    const size_t len =
        strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-");
    return len && len <= ARCHIVE_HASH_MAX && !text[len];
}

static struct archive *find_archive(const struct archives *all, const char *tenant,
                                    const char *hash) {
    map_each (struct archive, m, &all->by_ticket) {
        if (!str_eq(m->hash, hash) || !str_eq(m->tenant, tenant)) continue;
        m->used_ms = clock_mono_ms();
        return m;
    }
    return NULL;
}

int archives_find(struct archives *all, const char *tenant, const char *hash) {
    const struct archive *m = find_archive(all, tenant, hash);
    return m && m->is_complete ? m->fd : -ENOENT;
}

static void free_archive(void *value) {
    fd_close(&((struct archive *) value)->fd);
    mem_free(value);
}

/* --- limits --- */

static bool has_room(const struct archives *all, const char *tenant, size_t count, uint64_t bytes) {
    size_t own_count = count;
    uint64_t own_bytes = bytes;
    map_each (const struct archive, m, &all->by_ticket) {
        bytes += m->bytes;
        if (!str_eq(m->tenant, tenant)) continue;
        own_count++;
        own_bytes += m->bytes;
    }
    return own_count <= ARCHIVES_OF_TENANT && map_len(&all->by_ticket) + count <= ARCHIVES_MAX &&
           own_bytes <= (uint64_t) TENANT_MIB << 20 && bytes <= (uint64_t) ALL_MIB << 20;
}

static bool remove_least_used(struct archives *all, const char *tenant) {
    struct archive *m, *oldest = NULL;
    for (size_t i = 0; (m = map_next_value(&all->by_ticket, &i));)
        if (str_eq(m->tenant, tenant) && !m->upload && (!oldest || m->used_ms < oldest->used_ms))
            oldest = m;
    if (!oldest || clock_mono_ms() - oldest->used_ms < IN_USE_MS) return false;
    free_archive(map_del(&all->by_ticket, oldest->ticket));
    return true;
}

static int make_room(struct archives *all, const char *tenant, size_t count, uint64_t bytes,
                     struct err *why) {
    while (!has_room(all, tenant, count, bytes))
        if (!remove_least_used(all, tenant))
            return err_say(why, -EDQUOT,
                           "the builds in progress have too many files to copy: the limit is %d "
                           "archives and %d MiB for a tenant, and four times that for all",
                           ARCHIVES_OF_TENANT, TENANT_MIB);
    return 0;
}

int archives_offer_upload(struct archives *all, const char *tenant, const char *hash,
                          Orlop__SandboxBuildFile *ret, struct err *why) {
    if (!archives_is_hash(hash)) return err_say(why, -EINVAL, "'%.64s' is not a valid hash", hash);
    struct archive *m = find_archive(all, tenant, hash);
    if (!m) {
        if (make_room(all, tenant, 1, 0, why) < 0) return why->code;
        if (!(m = mem_alloc(sizeof *m))) return err_say(why, -ENOMEM, "out of memory");
        *m = (struct archive){.fd = -1, .used_ms = clock_mono_ms()};
        snprintf(m->tenant, sizeof m->tenant, "%s", tenant);
        snprintf(m->hash, sizeof m->hash, "%s", hash);
        run_make_id(NULL, m->ticket);
        run_make_id(NULL, m->ticket + SANDBOX_ID_LEN);
        if (map_set(&all->by_ticket, m->ticket, m) < 0) sched_die("out of memory");
    }
    ret->present = m->is_complete;
    ret->ticket = m->ticket;
    return 0;
}

/* --- uploads --- */

static void discard_content(struct archive *m) {
    fd_close(&m->fd);
    m->bytes = m->received = 0;
    m->is_complete = false;
}

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct archive *m = ctx;
    m->used_ms = clock_mono_ms();
    m->received += len;
    const int r = m->received > m->bytes ? -EFBIG : fd_write_all(m->fd, body, len);
    if (r < 0) bus_fail(stream, r, "cannot store the archive: %s", err_text(r));
}

static void on_end(void *ctx, struct bus_stream *stream) {
    struct archive *m = ctx;
    m->is_complete = m->received == m->bytes && !bus_has_failed(stream);
    if (m->is_complete)
        bus_end(stream);
    else
        bus_fail(stream, -EINVAL, "the archive is truncated");
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct archive *m = ctx;
    (void) err;
    m->upload = NULL;
    if (!m->is_complete) discard_content(m);
}

static int open_file_with_room(const char *directory, uint64_t bytes, struct err *why) {
    struct statvfs disk;
    auto_fd int fd = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0 || fstatvfs(fd, &disk) < 0) return err_set(why, -errno, "cannot store the archive");
    if (disk.f_bavail * disk.f_frsize < bytes + ((uint64_t) DISK_RESERVE_MIB << 20))
        return err_say(why, -ENOSPC, "the leader's disk has no room for the archive");

    /* Concurrent uploads must not count on the same free space. */
    if (bytes && fallocate(fd, 0, 0, (off_t) bytes) < 0 && errno != EOPNOTSUPP)
        return err_set(why, -errno, "cannot store the archive");
    return steal_fd(&fd);
}

int archives_receive(struct archives *all, const char *directory,
                     const Orlop__SandboxBuildUpload *q, struct bus_stream *stream,
                     struct err *why) {
    static const struct bus_stream_ops ops = {.data = on_data, .end = on_end, .closed = on_closed};
    static const Orlop__Empty accepted = ORLOP__EMPTY__INIT;
    struct archive *m = map_get(&all->by_ticket, q->ticket);
    if (!m) return err_say(why, -ENOENT, "the upload's URL has expired; start the build again");
    if (m->upload) return err_say(why, -EAGAIN, "another upload of these files is in progress");
    if (q->bytes > (uint64_t) TENANT_MIB << 20)
        return err_say(why, -EFBIG, "the files of a COPY step can take at most %d MiB", TENANT_MIB);

    discard_content(m);
    m->used_ms = clock_mono_ms();
    if (make_room(all, m->tenant, 0, q->bytes, why) < 0) return why->code;
    const int fd = open_file_with_room(directory, q->bytes, why);
    if (fd < 0) return fd;

    m->fd = fd;
    m->bytes = q->bytes;
    m->upload = stream;
    bus_stream_accept(stream, &ops, m);
    const int r = bus_send_pb(stream, &accepted.base);
    return r < 0 ? err_set(why, r, "cannot accept the upload") : 0;
}

void archives_expire(struct archives *all) {
    map_each (struct archive, m, &all->by_ticket) {
        if (clock_mono_ms() - m->used_ms < UNUSED_MS) continue;
        if (m->upload)
            bus_fail(m->upload, -ETIMEDOUT, "the upload has stalled");
        else
            free_archive(map_del(&all->by_ticket, m->ticket));
    }
}

void archives_fini(struct archives *all) {
    rows_fini(&all->by_ticket, free_archive);
}
