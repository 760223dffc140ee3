// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/snapstore.h - folders as they were at one moment, kept by content.
 *
 * Role     captures folders as trees, makes folders of trees, and sweeps. It knows no app and no name.
 * Thread   [any], side by side, also in several processes. Everything blocks, and uses threads of its own meanwhile.
 *          A capture has one owner at a time, which may be another thread at each step.
 * Owns     what is in the store's folder. Descriptors and strings are borrowed for the call, unless said.
 * Errors   -ECANCELED; -ENOSPC; -ENOENT: no such tree; -EBADMSG: the store is damaged; each with a sentence.
 * See      README.md; tests/unit/snapshot.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_SNAPSTORE_H
#define ORLOP_RUNTIME_SNAPSHOT_SNAPSTORE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/base/err.h"

enum {
    SNAPSTORE_ID_BYTES = 32,
    SNAPSTORE_HEX_MAX = 2 * SNAPSTORE_ID_BYTES + 1,
    SNAPSTORE_DEPTH_MAX = 200, /* folders in folders */
};

struct snapstore_id { /* a SHA-256 */
    uint8_t v[SNAPSTORE_ID_BYTES];
};
const char *snapstore_id_hex(const struct snapstore_id *id, char buf[static SNAPSTORE_HEX_MAX]);
must_use int snapstore_id_parse(const char *hex, struct snapstore_id *ret); /* -EINVAL */

struct snapstore {
    const char *path;          /* one for each tenant; made, with what is above it, by who writes */
    uint64_t keep_free_bytes;  /* -ENOSPC rather than leave less on a file system that is written */
    const atomic_bool *cancel; /* may be NULL */
    int64_t quiet_ms; /* 0: a second. A file that changed less long ago may be changing still */
    /* Of a capture, for all its sources and passes; 0: no limit. -EDQUOT. */
    uint64_t most_written_bytes; /* chunks, also those that are outdated by its end */
    uint64_t most_memory_bytes;  /* for names, inodes and attributes */
    /* May be NULL. Captures that have the same one keep to that limit together. */
    _Atomic uint64_t *memory_bytes;
    /* Who uses a store has about 100 bytes in memory for each chunk. It may have so many, and one more for each 16 KiB in them;
     * 0: no limit. -EDQUOT. */
    uint64_t most_small_chunks;
};

struct snapstore_tree {
    struct snapstore_id id;
    uint64_t files; /* and folders, links, devices */
    uint64_t bytes; /* what is in them, without holes */
    uint64_t listing_bytes;
    uint64_t new_bytes; /* of a capture: what the store has grown by for it */
};

/* A tree that is there is whole. */
must_use int snapstore_look(const struct snapstore *s, const struct snapstore_id *id,
                            struct snapstore_tree *ret, struct err *err);

/* ---- Capture: begin, warm, (freeze), settle, (thaw), seal, free. After a failure only free is left. */

struct snapstore_source {
    int folder;       /* O_PATH will do. What is mounted below it is left out */
    const char *only; /* NULL, or the one name in it that is taken */
};

struct snapstore_capture;

/* All N folders that shall be of one moment. S and SOURCES are copied, but what S points to must outlive the capture.
 * Looks at every file, reads none, and refuses with -ENOSPC what will not fit. */
must_use int snapstore_begin(const struct snapstore *s, const struct snapstore_source *sources,
                             size_t n, struct snapstore_capture **ret, struct err *err);
/* What begin has estimated: all of a folder that is new to the store, and what the others have grown by. */
uint64_t snapstore_room(const struct snapstore_capture *c);
/* The bulk, while the folders are written. Any number of times: none for folders that nobody writes. */
must_use int snapstore_warm(struct snapstore_capture *c, struct err *err);
/* The moment: nobody may write until it returns. Then the folders are not needed any more. */
must_use int snapstore_settle(struct snapstore_capture *c, struct err *err);
/* Makes it durable. RET has room for N trees, in the order of the sources. */
must_use int snapstore_seal(struct snapstore_capture *c, struct snapstore_tree *ret,
                            struct err *err);
void snapstore_capture_free(struct snapstore_capture *c); /* at any step; NULL too */

/* ---- Restore. Every chunk is checked against its digest. What has returned 0 survives a power cut. */

struct snapstore_restore {
    struct snapstore_id tree;
    /* NULL: the folder is empty. Else it is this tree, untouched since its restore: only the difference is written. */
    const struct snapstore_id *from;
    bool obey_quotas; /* see sys_obey_quotas */
};

/* FOLDER, which nobody else uses, becomes the tree, with the owner, mode and times of its top. After a failure or
 * a kill it is neither tree: remove it. So restore beside the place, and rename. */
must_use int snapstore_restore(const struct snapstore *s, const struct snapstore_restore *what,
                               int folder, struct err *err);

/* ---- Sweep */

struct snapstore_sweep {
    const struct snapstore_id *roots; /* those that are not there do no harm */
    size_t n_roots;
    /* Trees that were sealed or received since then stay too: the roots may not know them yet. INT64_MAX: none. */
    int64_t spare_since_unix_ms;
};

struct snapstore_swept {
    uint64_t freed_bytes, kept_bytes;
    size_t spared; /* trees that stayed only for their age: sweep again later */
};

/* Removes all else, also what killed captures have left. -EBUSY: the store is in use; try later. */
must_use int snapstore_sweep(const struct snapstore *s, const struct snapstore_sweep *what,
                             struct snapstore_swept *ret, struct err *err);

#endif
