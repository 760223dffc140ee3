// SPDX-License-Identifier: Apache-2.0
/* Crash-safe append-only file of opaque, checksummed records, used for the agent's store and the Raft log.
 * A record is {magic, length, payload crc32c, header crc32c} and the payload. The file is extended in advance, so
 * zeros always follow the last record. Appends are synced, so only the last can be torn (linux/torn.h); it is
 * discarded and reported. Truncation or corruption cannot result from a crash, so such a file is rejected.
 * Not thread-safe. Appending and rewriting block in fsync. */
#ifndef ORLOP_RUNTIME_LINUX_STORELOG_H
#define ORLOP_RUNTIME_LINUX_STORELOG_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

/* A record holds the largest entry of the scheduler's log, a backup. */
enum { STORELOG_RECORD_MAX = 640 << 20, STORELOG_FILE_MAX = 1 << 30 };

struct storelog {
    int dirfd; /* borrowed */
    int fd;
    uint64_t end;   /* offset after the last complete record */
    uint64_t size;  /* of the file; zeros from END on, */
    uint64_t stale; /* except this many bytes of a failed write */
    const char *name;
};

/* One record at load; a negative return ends the load with it. DATA is borrowed. */
typedef int (*storelog_cb)(void *ctx, const uint8_t *data, size_t len, struct err *err);

/* Opens or creates NAME (kept) in DIRFD, passes every record to CB in order, and syncs the file. A torn tail of
 * *ret_torn bytes is discarded. -EBADMSG: damaged or truncated; the message gives file and offset. */
must_use int storelog_open(struct storelog *l, int dirfd, const char *name, storelog_cb cb,
                           void *ctx, uint64_t *ret_torn, struct err *err);
void storelog_close(struct storelog *l);

/* Append one record; SYNC: it survives power loss once 0 is returned. On failure the file is as
 * before. */
must_use int storelog_append(struct storelog *l, const void *data, size_t len, bool sync,
                             struct err *err);

/* Preallocates at least ROOM bytes of zeros, so that appends need no disk space and do not wait for the file system
 * journal (3 ms instead of 30 on a busy disk). */
must_use int storelog_preallocate(struct storelog *l, size_t room);

/* On-disk size of a record with a payload of LEN bytes. */
size_t storelog_size(size_t len);
/* Add a record to BUF, for storelog_rewrite. */
must_use int storelog_frame(struct buf *b, const void *data, size_t len);
/* Atomically replaces the file with the framed RECORDS, to which a terminator is appended. On failure the old file
 * is intact, except that after -EIO either version may be present. */
must_use int storelog_rewrite(struct storelog *l, struct buf *records, struct err *err);

uint32_t storelog_crc32c(const void *data, size_t len);

#endif
