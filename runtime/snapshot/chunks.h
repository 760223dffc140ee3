// SPDX-License-Identifier: Apache-2.0
/* The chunk store. All indexes are loaded into memory, at about 100 bytes per chunk. New chunks go into one segment,
 * which is private until chunks_commit.
 * chunks_add is thread-safe. chunks_find and chunks_read are thread-safe while no thread adds. The rest is not. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CHUNKS_H
#define ORLOP_RUNTIME_SNAPSHOT_CHUNKS_H

#include <pthread.h>

#include "proto/base/str.h"
#include "runtime/snapshot/delta.h"
#include "runtime/snapshot/store.h"

constexpr uint32_t CHUNK_NONE = UINT32_MAX;

struct chunk_record { /* an index entry; sorted by AT */
    struct snapstore_id id;
    struct chunk_fingerprint print;
    uint64_t at;
    uint64_t len;
};

struct chunk {
    struct chunk_record is; /* its index entry */
    uint32_t segment;
    bool has_id;
    bool used; /* the caller's mark: only these are kept by commit and prune */
};

struct chunks {
    const struct snapdir *shelf; /* the open store */
    pthread_mutex_t lock;
    struct chunk *all;          /* in segment order, indexed by chunk number */
    uint32_t n, room;           /* length and capacity of ALL */
    uint32_t *by_id, *by_print; /* open addressing, 2 * room slots */
    uint64_t salt;
    struct strv segments;
    uint32_t first_new; /* chunks from here on are in the new segment, the last one */
    int new_fd;
    uint64_t new_bytes;
};

/* Per-thread state for chunk I/O. */
struct chunk_io {
    struct fingerprint_ctx printer;
    struct keyed_id_ctx keyed;
    struct delta_codec *codec; /* NULL until a patch needs it */
    uint8_t *data;             /* CHUNK_BYTES */
    int fd;                    /* of the segment that it has read last */
    uint32_t segment;
};
must_use int chunk_io_init(struct chunk_io *h,
                           const struct snapdir *s); /* fini also after a failure */
void chunk_io_fini(struct chunk_io *h);

/* Ignores damaged indexes. */
must_use int chunks_open(const struct snapdir *s, struct chunks **ret, struct err *err);
void chunks_free(struct chunks *c); /* discards uncommitted chunks */
static inline void chunks__auto_free(struct chunks **c) {
    chunks_free(*c);
}
#define auto_chunks __attribute__((cleanup(chunks__auto_free)))

uint32_t chunks_find(const struct chunks *c, const struct snapstore_id *id, uint32_t len);
bool chunks_cover(const struct chunks *c,
                  const struct listing *l); /* whether all chunks of L are stored */
/* Reads and verifies a chunk into H->data. CHUNK_NONE gives -EBADMSG. */
must_use int chunks_read(const struct chunks *c, struct chunk_io *h, uint32_t number,
                         struct err *err);

/* Stores H->data unless it is a duplicate. HURRY defers the SHA-256 to chunks_compute_id. */
must_use int chunks_add(struct chunks *c, struct chunk_io *h, uint32_t len, bool hurry,
                        uint32_t *ret_number, struct err *err);
/* Thread-safe for distinct NUMBERs. The chunk is not added to the lookup table by ID. */
must_use int chunks_compute_id(struct chunks *c, struct chunk_io *h, uint32_t number,
                               struct err *err);
/* Reserve a chunk, then store its data, which the caller has verified. */
must_use int chunks_reserve_incoming(struct chunks *c, const struct snapstore_id *id, uint32_t len,
                                     uint32_t *ret_number, struct err *err);
must_use int chunks_write_reserved(struct chunks *c, struct chunk_io *h, uint32_t number,
                                   struct err *err);

/* Durably publishes the new chunks that are marked as used. Later chunks start a new segment. */
must_use int chunks_commit(struct chunks *c, struct err *err);
/* Deletes unmarked chunks, and files that belong to no segment. */
must_use int chunks_prune(struct chunks *c, struct err *err);

#endif
