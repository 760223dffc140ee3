// SPDX-License-Identifier: Apache-2.0
/* Handle of an open snapshot store. It holds a flock on the directory, exclusive only for a sweep, and is
 * thread-safe once open. Layout:
 * key             fingerprint key
 * trees/HEX       a listing; written after its chunks and removed before them
 * chunks/N.data   chunks from one capture or pack; a sweep punches holes in it
 * chunks/N.index  its index, written once the data is durable
 * known/NAME      stat cache of a directory's last capture
 * work/           temporary files */
#ifndef ORLOP_RUNTIME_SNAPSHOT_STORE_H
#define ORLOP_RUNTIME_SNAPSHOT_STORE_H

#include <sys/types.h>

#include "proto/base/str.h"
#include "runtime/snapshot/digest.h"
#include "runtime/snapshot/listing.h"

enum { SHELF_NAME_MAX = 48 };

enum shelf_use { SHELF_READ = 1, SHELF_WRITE, SHELF_SWEEP };

struct shelf {
    struct snapstore options; /* without its path */
    int top, trees, chunks, known, work;
    uint8_t key[PRINT_KEY_BYTES];
};
#define SHELF_CLOSED ((struct shelf){.top = -1, .trees = -1, .chunks = -1, .known = -1, .work = -1})

/* S must be SHELF_CLOSED, and must be closed even after a failure. -ENOENT: the store does not exist yet. */
must_use int shelf_open(struct shelf *s, const struct snapstore *options, enum shelf_use use,
                        struct err *err);
void shelf_close(struct shelf *s);
#define auto_shelf __attribute__((cleanup(shelf_close)))

must_use int shelf_go_on(const struct shelf *s, struct err *err); /* -ECANCELED */
/* Do BYTES more fit the file system of FD? -ENOSPC */
must_use int shelf_fits(const struct shelf *s, int fd, uint64_t bytes, struct err *err);
/* Generates a unique name of 32 characters. */
must_use int shelf_new_name(char ret[static SHELF_NAME_MAX]);
/* Atomically replaces NAME in DIR. Durable once DIR is synced. */
must_use int shelf_put(const struct shelf *s, int dir, const char *name, const void *data,
                       size_t len);

/* Lists DIR, sorted. -EFBIG: more than MAX names. The caller frees RET, even after a failure. */
must_use int shelf_names(int dir, size_t max, struct strv *ret);
must_use ssize_t shelf_pread(int fd, void *data, size_t len, uint64_t at); /* short only at EOF */
must_use int shelf_pwrite(int fd, const void *data, size_t len, uint64_t at);

must_use int shelf_read_tree(const struct shelf *s, const struct snapstore_id *id,
                             struct listing *ret, struct err *err);
/* Durably stores a listing and refreshes its timestamp. Its chunks must already be durable. */
must_use int shelf_put_tree(const struct shelf *s, const struct snapstore_id *id, const void *data,
                            size_t len, struct err *err);

#endif
