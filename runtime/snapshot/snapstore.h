// SPDX-License-Identifier: Apache-2.0
/* Content-addressed store of point-in-time directory trees: capture, restore and garbage collection. It knows
 * nothing about apps or snapshot names. See README.md.
 * Several threads and processes can use a store at once. Calls block and start their own threads. A capture is used
 * by one thread at a time. Descriptors and strings are borrowed for the call, unless noted.
 * Errors: -ECANCELED, -ENOSPC, -ENOENT (no such tree), -EBADMSG (damaged store). */
#ifndef ORLOP_RUNTIME_SNAPSHOT_SNAPSTORE_H
#define ORLOP_RUNTIME_SNAPSHOT_SNAPSTORE_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/err.h"
#include "runtime/fs/walk.h"

enum {
    SNAPSTORE_ID_BYTES = 32,
    SNAPSTORE_HEX_MAX = 2 * SNAPSTORE_ID_BYTES + 1,
    SNAPSTORE_DEPTH_MAX = WALK_DEPTH_MAX, /* also limits stored listings, so it must not decrease */
};

struct snapstore_id { /* a SHA-256 */
    uint8_t v[SNAPSTORE_ID_BYTES];
};
static inline bool snapstore_id_eq(const struct snapstore_id *a, const struct snapstore_id *b) {
    return memcmp(a, b, sizeof *a) == 0;
}
const char *snapstore_id_hex(const struct snapstore_id *id, char buf[static SNAPSTORE_HEX_MAX]);
must_use int snapstore_id_parse(const char *hex, struct snapstore_id *ret); /* -EINVAL */

struct snapstore {
    const char *path;          /* one per tenant; writers create it and its parents */
    uint64_t keep_free_bytes;  /* minimum free space to leave; -ENOSPC otherwise */
    const atomic_bool *cancel; /* may be NULL */
    int64_t quiet_ms; /* files modified this recently count as being written; 0: one second */
    /* Limits per capture, over all sources and passes; 0: none. -EDQUOT. */
    uint64_t most_written_bytes; /* including chunks that a later pass supersedes */
    uint64_t most_memory_bytes;  /* for names, inodes and attributes */
    /* Optional counter through which several captures share the memory limit. */
    _Atomic uint64_t *memory_bytes;
    /* Limits the store to this many chunks plus one per 16 KiB of data, as each takes about 100 bytes of memory; 0:
     * no limit. -EDQUOT. */
    uint64_t most_small_chunks;
    /* Set by live.c: a capture passes each chunk to FORWARD, and stores only its index entry. DATA is NULL for a
     * chunk that is in the index already. Several threads call it. */
    int (*forward)(void *ctx, const void *data, uint32_t len, struct err *err);
    void *forward_ctx;
    /* Unless NULL, names a series of captures that copy only what is likely to change. For other files they store
     * digests, and a reader must find the data unchanged in the source. See references.h. */
    const char *references;
    /* Unless NULL, an earlier tree for each source, or zeros. The capture then stores no chunks, only a patch from that
     * tree (patch.h), and has a low priority except in the final pass. */
    const struct snapstore_id *bases;
};

struct snapstore_tree {
    struct snapstore_id id;
    uint64_t files; /* including directories, links and devices */
    uint64_t bytes; /* file data, excluding holes */
    uint64_t listing_bytes;
    uint64_t new_bytes; /* bytes that the capture added to the store */
};

/* Returns a tree's sizes. A stored tree is complete, unless it came as loose files (loose.h) or as a patch (patch.h). */
must_use int snapstore_stat(const struct snapstore *s, const struct snapstore_id *id,
                            struct snapstore_tree *ret, struct err *err);
/* -ENODATA if the store has only the tree's listing: neither all its chunks, nor loose files, nor a patch. */
must_use int snapstore_check_has_data(const struct snapstore *s, const struct snapstore_id *id,
                                      struct err *err);
/* -ENOENT unless the tree has the relative PATH. */
must_use int snapstore_check_path_exists(const struct snapstore *s, const struct snapstore_id *id,
                                         const char *path, struct err *err);

/* ---- Capture: begin, warm, (freeze), settle, (thaw), seal, free. After a failure only free is left. */

struct snapstore_source {
    int folder;       /* may be O_PATH; submounts are skipped */
    const char *only; /* capture only this entry; NULL: all */
};

/* A restore into a mount point has its work directory there: this prefix and 16 hexadecimal digits. A capture skips such a name
 * at the top of a source. */
#define SNAPSTORE_WORK_PREFIX ".orlop-restore-"
bool snapstore_is_temp_name(const char *name);

struct snapstore_capture;

/* Starts a consistent capture of N directories. S and SOURCES are copied, but pointers in S must outlive the
 * capture. Stats every file without reading it, and returns -ENOSPC if the data will not fit. */
must_use int snapstore_begin(const struct snapstore *s, const struct snapstore_source *sources,
                             size_t n, struct snapstore_capture **ret, struct err *err);
/* Estimated space needed: the size of directories new to the store, plus the growth of the others. */
uint64_t snapstore_estimated_bytes(const struct snapstore_capture *c);
/* The size of the data that the store has already; shared data counts once. */
uint64_t snapstore_stored_bytes(const struct snapstore_capture *c);
/* Pre-copies data while the directories are in use. Optional and repeatable. */
must_use int snapstore_precopy(struct snapstore_capture *c, struct err *err);
/* Captures the final state. Writers must be frozen until it returns; the directories are not needed afterwards. */
must_use int snapstore_final_pass(struct snapstore_capture *c, struct err *err);
/* Tries to settle without a freeze, after snapstore_precopy. Returns 1 if the directories were idle and the capture is
 * settled, or 0 if the caller must freeze and call snapstore_final_pass. */
must_use int snapstore_final_pass_if_idle(struct snapstore_capture *c, struct err *err);
/* Commits the capture durably. RET receives N trees, in source order. */
must_use int snapstore_commit_capture(struct snapstore_capture *c, struct snapstore_tree *ret,
                                      struct err *err);
void snapstore_capture_free(struct snapstore_capture *c); /* at any step; NULL too */

/* ---- Restore. Every chunk is verified. A successful restore is durable. */

#define SNAPSTORE_ENTRY "entry"

struct snapstore_restore {
    struct snapstore_id tree;
    /* NULL if the directory is empty. Otherwise the tree that it holds, unmodified; only the difference is written. */
    const struct snapstore_id *from;
    bool obey_quotas; /* see sys_obey_quotas */
    bool
        take_loose; /* move the tree's loose files (loose.h) instead of copying them, and delete its patch */
    /* Unless NULL, the directory BASE_DIR has the files of this tree. They supply what the store lacks (patch.h). */
    const struct snapstore_id *base;
    int base_dir;
    /* Unless NULL, restore only this path of the tree ("": its root), under the name SNAPSTORE_ENTRY. */
    const char *path;
};

/* Restores the tree, including its root's attributes, into FOLDER, which must not be in use. A failure or crash
 * leaves FOLDER inconsistent, so restore into a temporary directory and rename it. */
must_use int snapstore_restore(const struct snapstore *s, const struct snapstore_restore *what,
                               int folder, struct err *err);

/* ---- Sweep */

struct snapstore_sweep {
    const struct snapstore_id *roots; /* trees to keep; missing ones are ignored */
    size_t n_roots;
    /* Also keep trees stored since this time, which the roots may not include yet. INT64_MAX: none. */
    int64_t spare_since_unix_ms;
};

struct snapstore_swept {
    uint64_t freed_bytes, kept_bytes;
    size_t spared; /* trees that stayed only for their age: sweep again later */
};

/* Deletes all other data, including leftovers of interrupted captures. -EBUSY: the store is in use; retry later. */
must_use int snapstore_sweep(const struct snapstore *s, const struct snapstore_sweep *what,
                             struct snapstore_swept *ret, struct err *err);

#endif
