// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/chunks.h - which chunks a store has, and where; and new ones.
 *
 * Role     reads all indexes into memory, about 100 bytes a chunk. What is added goes into one new segment, which is
 *          nobody else's until chunks_commit.
 * Thread   chunks_add [any]; chunks_find and chunks_read [any] while nobody adds; the rest has one owner.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CHUNKS_H
#define ORLOP_RUNTIME_SNAPSHOT_CHUNKS_H

#include <pthread.h>

#include "runtime/base/str.h"
#include "runtime/snapshot/store.h"

#define CHUNK_NONE UINT32_MAX

struct chunk_record { /* of an index; they ascend by AT */
    struct snapstore_id id;
    struct print print;
    uint64_t at;
    uint64_t len;
};

struct chunk {
    struct chunk_record is;
    uint32_t segment;
    bool has_id;
    bool used; /* the caller's mark: only these are kept by commit and prune */
};

struct chunks {
    const struct shelf *shelf;
    pthread_mutex_t lock;
    struct chunk *all; /* segment by segment; a chunk's number is its place here */
    uint32_t n, room;
    uint32_t *by_id, *by_print; /* open addressing, 2 * room places */
    uint64_t salt;
    struct strv segments;
    uint32_t first_new; /* chunks from here on are in the new segment, the last one */
    int new_fd;
    uint64_t new_bytes;
};

/* What one thread needs for chunks. */
struct hand {
    struct printer printer;
    uint8_t *data; /* CHUNK_BYTES */
    int fd;        /* of the segment that it has read last */
    uint32_t segment;
};
must_use int hand_init(struct hand *h, const struct shelf *s); /* fini also after a failure */
void hand_fini(struct hand *h);

/* An index that is damaged counts as none. */
must_use int chunks_open(const struct shelf *s, struct chunks **ret, struct err *err);
void chunks_free(struct chunks *c); /* takes back what is not committed */
static inline void chunks__auto_free(struct chunks **c) {
    chunks_free(*c);
}
#define auto_chunks __attribute__((cleanup(chunks__auto_free)))

uint32_t chunks_find(const struct chunks *c, const struct snapstore_id *id, uint32_t len);
/* Into H->data, checked. NUMBER may be CHUNK_NONE: -EBADMSG. */
must_use int chunks_read(const struct chunks *c, struct hand *h, uint32_t number, struct err *err);

/* H->data, unless the store has that. In a HURRY it gets no id, which chunks_give_id makes up for. */
must_use int chunks_add(struct chunks *c, struct hand *h, uint32_t len, bool hurry,
                        uint32_t *ret_number, struct err *err);
/* [any], each for another NUMBER. Such a chunk is not found by its id. */
must_use int chunks_give_id(struct chunks *c, struct hand *h, uint32_t number, struct err *err);
/* A chunk that will come, and then its bytes, which the caller has checked. */
must_use int chunks_expect(struct chunks *c, const struct snapstore_id *id, uint32_t len,
                           uint32_t *ret_number, struct err *err);
must_use int chunks_fill(struct chunks *c, struct hand *h, uint32_t number, struct err *err);

/* The used ones of those that were added become durable, and the store's. What follows begins a new segment. */
must_use int chunks_commit(struct chunks *c, struct err *err);
/* For a sweep: all that is not used goes, and all files that belong to no segment. */
must_use int chunks_prune(struct chunks *c, struct err *err);

#endif
