// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/store.h - a store's folder, while it is used.
 *
 * Layout   key             for prints
 *          trees/HEX       a listing. Written last, removed first: so all its chunks are there
 *          chunks/N.data   what one capture or pack has added; a sweep punches holes into it
 *          chunks/N.index  what is where in it. Written when the data are durable
 *          known/NAME      what the last capture of a folder has learned
 *          work/           whatever is not whole yet
 * Owns     a flock on the folder: shared, but for a sweep.
 * Thread   [any] once it is open.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_STORE_H
#define ORLOP_RUNTIME_SNAPSHOT_STORE_H

#include <sys/types.h>

#include "runtime/base/str.h"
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

/* S is SHELF_CLOSED, and must be closed also after a failure. -ENOENT: nobody has written it yet. */
must_use int shelf_open(struct shelf *s, const struct snapstore *options, enum shelf_use use,
                        struct err *err);
void shelf_close(struct shelf *s);
#define auto_shelf __attribute__((cleanup(shelf_close)))

must_use int shelf_go_on(const struct shelf *s, struct err *err); /* -ECANCELED */
/* Do BYTES more fit the file system of FD? -ENOSPC */
must_use int shelf_fits(const struct shelf *s, int fd, uint64_t bytes, struct err *err);
/* One that nobody else has, 32 characters long. */
must_use int shelf_new_name(char ret[static SHELF_NAME_MAX]);
/* NAME in the folder DIR is these bytes, or what it was. Durable once DIR is synced. */
must_use int shelf_put(const struct shelf *s, int dir, const char *name, const void *data,
                       size_t len);

/* Sorted. -EFBIG: more than MAX. RET is the caller's to end, also after a failure. */
must_use int shelf_names(int dir, size_t max, struct strv *ret);
must_use ssize_t shelf_pread(int fd, void *data, size_t len, uint64_t at); /* less: its end */
must_use int shelf_pwrite(int fd, const void *data, size_t len, uint64_t at);

must_use int shelf_read_tree(const struct shelf *s, const struct snapstore_id *id,
                             struct listing *ret, struct err *err);
/* Its chunks are durable. So is the tree after this, and it counts as young. */
must_use int shelf_put_tree(const struct shelf *s, const struct snapstore_id *id, const void *data,
                            size_t len, struct err *err);

#endif
