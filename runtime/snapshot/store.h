// SPDX-License-Identifier: Apache-2.0
/* Handle of an open snapshot store. It holds a flock on the directory, exclusive only for a sweep, and is
 * thread-safe once open. Layout:
 * key             fingerprint key
 * trees/HEX       a listing; written after its chunks and removed before them
 * chunks/N.data   chunks from one capture or pack; a sweep punches holes in it
 * chunks/N.index  its index, written once the data is durable
 * known/NAME      stat cache of a directory's last capture
 * blocks/         see block_hashes.h
 * loose/          see loose.h
 * references/     see references.h
 * work/           temporary files, and patches (patch.h) */
#ifndef ORLOP_RUNTIME_SNAPSHOT_STORE_H
#define ORLOP_RUNTIME_SNAPSHOT_STORE_H

#include <sys/types.h>

#include "proto/base/str.h"
#include "runtime/snapshot/digest.h"
#include "runtime/snapshot/listing.h"

enum { SNAPDIR_NAME_MAX = 48 };

enum shelf_use { SNAPDIR_READ = 1, SNAPDIR_WRITE, SNAPDIR_SWEEP };

struct snapdir {
    struct snapstore options; /* without its path */
    int top, trees, chunks, known, work;
    uint8_t key[FINGERPRINT_KEY_BYTES];
};
#define SNAPDIR_CLOSED                                                                             \
    ((struct snapdir){.top = -1, .trees = -1, .chunks = -1, .known = -1, .work = -1})

/* S must be SNAPDIR_CLOSED, and must be closed even after a failure. -ENOENT: the store does not exist yet. */
must_use int snapdir_open(struct snapdir *s, const struct snapstore *options, enum shelf_use use,
                          struct err *err);
void snapdir_close(struct snapdir *s);
#define auto_snapdir __attribute__((cleanup(snapdir_close)))

must_use int snapdir_check_cancel(const struct snapdir *s, struct err *err); /* -ECANCELED */
/* Do BYTES more fit the file system of FD? -ENOSPC */
must_use int snapdir_check_free_space(const struct snapdir *s, int fd, uint64_t bytes,
                                      struct err *err);
/* May a capture write BYTES in total? -EDQUOT */
must_use int snapdir_check_quota(const struct snapdir *s, uint64_t bytes, struct err *err);
/* Generates a unique name of 32 characters. */
must_use int snapdir_random_name(char ret[static SNAPDIR_NAME_MAX]);
/* Creates and opens a directory in work/. */
must_use int snapdir_make_work_dir(const struct snapdir *s, char ret_name[static SNAPDIR_NAME_MAX],
                                   struct err *err);
/* Returns a descriptor of an empty file in work/ that has no name. */
must_use int snapdir_open_scratch(const struct snapdir *s);

/* A file in work/ that gets its name once it is complete. Initialize it to SNAPDIR_NO_DRAFT. */
struct snapdir_draft {
    int fd, work; /* WORK is borrowed */
    char name[SNAPDIR_NAME_MAX];
};
#define SNAPDIR_NO_DRAFT ((struct snapdir_draft){.fd = -1})
must_use int snapdir_draft_begin(const struct snapdir *s, struct snapdir_draft *ret);
must_use int snapdir_draft_rename(struct snapdir_draft *d, int dir, const char *name,
                                  unsigned flags);   /* also closes it */
void snapdir_draft_discard(struct snapdir_draft *d); /* unless it was renamed */
#define auto_draft __attribute__((cleanup(snapdir_draft_discard)))

/* Atomically replaces NAME in DIR. Durable once DIR is synced. */
must_use int snapdir_write_atomically(const struct snapdir *s, int dir, const char *name,
                                      const void *data, size_t len);

/* Lists DIR, sorted. -EFBIG: more than MAX names. The caller frees RET, even after a failure. */
must_use int snapdir_list_sorted_names(int dir, size_t max, struct strv *ret);
must_use ssize_t snapdir_pread(int fd, void *data, size_t len, uint64_t at); /* short only at EOF */
must_use int snapdir_pread_all(int fd, void *data, size_t len, uint64_t at); /* -EBADMSG at EOF */
/* Reads piece P of the file H from its place in FD into DATA. -EBADMSG: its digest differs. */
must_use int snapdir_read_file_chunk(int fd, const struct listing_head *h,
                                     const struct listing_chunk *p, uint8_t *data);

/* Returns a descriptor of the listing, whose digest it has verified. */
must_use int snapdir_open_tree(const struct snapdir *s, const struct snapstore_id *id,
                               struct err *err);
/* These read all of it into memory. See also tree_file.h. */
must_use int snapdir_read_listing(int fd, struct listing *ret, struct err *err);
must_use int snapdir_read_tree(const struct snapdir *s, const struct snapstore_id *id,
                               struct listing *ret, struct err *err);
/* Durably stores a listing and refreshes its timestamp. Its chunks must already be durable. */
must_use int snapdir_put_tree(const struct snapdir *s, const struct snapstore_id *id,
                              const void *data, size_t len, struct err *err);
must_use int snapdir_put_tree_draft(const struct snapdir *s, const struct snapstore_id *id,
                                    struct snapdir_draft *listing, struct err *err);

#endif
