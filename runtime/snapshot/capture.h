// SPDX-License-Identifier: Apache-2.0
/* Internals of a capture. Each step scans all names (scan.c). Results are kept per inode, so they survive renames;
 * the last pass determines the names. The owning thread scans, and the thread pool fills the spans. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CAPTURE_H
#define ORLOP_RUNTIME_SNAPSHOT_CAPTURE_H

#include <sys/stat.h>

#include "proto/base/map.h"
#include "runtime/snapshot/patch_capture.h"
#include "runtime/snapshot/reflink.h"
#include "runtime/snapshot/thread_pool.h"
#include "runtime/snapshot/tree_file.h"

enum { CAPTURE_QUIET_MS = 1000, SPAN_CHUNKS = 64, INODE_KEY_MAX = 40, STAT_CACHE_NAME_MAX = 64 };

enum capture_step { CAPTURE_BEGIN = 1, CAPTURE_WARM, CAPTURE_SETTLE, CAPTURE_SEAL, CAPTURE_OVER };

/* Consecutive chunks of a file. Either they are stored, or only their IDs are *listed*, for a patch or for references. */
struct span {
    struct span *next;
    const struct inode *inode; /* set while it is read */
    uint64_t place;            /* file offset, in chunks */
    struct chunk_table listed; /* without the chunks of zeros */
    int listed_fd;             /* borrowed: the file that has LISTED; -1 if the chunks are stored */
    uint32_t n;
    uint32_t chunk[]; /* only if they are stored. CHUNK_NONE: zeros */
};

struct stamp {
    uint64_t dev, ino;
    int64_t ctime_s, ctime_ns;
    uint64_t trusted; /* an unchanged ctime implies unchanged content */
};

struct inode {
    struct stamp stamp;
    struct listing_head head; /* a file's data_len is not set */
    char *extra;              /* xattrs; a symlink's target */
    struct span *spans;
    struct reflink reflink;
    struct patch_capture *patch; /* of its source */
    unsigned pass;               /* the last pass that saw it */
    uint32_t entry;              /* its first name in that pass */
};

struct found { /* a directory entry seen by the scan */
    char *name;
    struct inode *inode;
    unsigned depth;
};

struct source {
    int folder;
    int cached_tree; /* the listing of the stat cache, to which spans may refer; or -1 */
    struct patch_capture *patch; /* NULL: its chunks are stored */
    char *only;                  /* see snapstore_source.only */
    bool honest_times;           /* an mmap write to a clean page updates the timestamps */
    bool reference_idle;         /* the next pass does not copy idle files */
    bool active;                 /* this pass saw an entry that can change without a new ctime */
    enum { REFLINKS_UNTRIED, REFLINKS_WORK, REFLINKS_FAIL } reflinks;
    struct map inodes;
    struct found *found;
    uint32_t n_found;
    size_t cap_found;
    uint64_t bytes, listed_bytes;      /* of this pass: in the files, and in their listing */
    uint64_t uncached_bytes;           /* of the files that are new or changed at the start */
    uint64_t busy_bytes;               /* of those among them that must be copied */
    uint64_t names_bytes, extra_bytes; /* memory: for `found`; for the inodes' `extra` */
    uint64_t memory_bytes;             /* as the capture has counted it */
};

struct snapstore_capture {
    struct snapdir shelf;                       /* the open store */
    struct chunks *chunks;                      /* NULL if the sources have patches */
    struct thread_pool *pool, *background_pool; /* the latter only for patches */
    struct thread_pool *crew;                   /* the one of these that the current step uses */
    struct source *sources;
    size_t n_sources;
    enum capture_step step;
    unsigned pass;
    uint64_t room_bytes;
    _Atomic uint64_t memory_bytes; /* total of all sources, unless the options supply a counter */
    char reflinks_name[SNAPDIR_NAME_MAX]; /* a directory in work/ */
    int reflinks;
    int listed; /* a temporary file for the spans whose chunks are listed; or -1 */
    _Atomic uint64_t listed_bytes;
    uint64_t n_reflinks;
    bool flushed; /* this pass has reflinked a file */
};

static inline bool source_is_first_hard_link(const struct source *s, uint32_t entry) {
    return s->found[entry].inode->entry == entry;
}

/* scan.c: runs one pass. Thread pool jobs may still be running afterwards. */
must_use int scan_source(struct snapstore_capture *c, struct source *s, struct err *err);
const char *scan_inode_key(uint64_t dev, uint64_t ino, char buf[static INODE_KEY_MAX]);
must_use struct inode *scan_find_or_add_inode(struct source *s, uint64_t dev,
                                              uint64_t ino); /* finds or creates */
/* Updates the memory accounting of S. -EDQUOT if all sources together exceed the limit. */
must_use int scan_charge_memory(struct snapstore_capture *c, struct source *s, struct err *err);
void scan_clear_source(struct source *s); /* frees its names and inodes */

/* content.c: captures the data of the file FD as the current step requires. */
must_use int content_capture_file(struct snapstore_capture *c, struct source *s, struct inode *i,
                                  int fd, struct err *err);
must_use int content_read_reflink(struct snapstore_capture *c, struct inode *i, struct err *err);
must_use struct span *content_new_span(struct span ***tail, uint64_t place, uint32_t n,
                                       int listed_fd);
void content_free_spans(struct inode *i); /* frees its spans */

/* capture_listing.c: writes the listing of S's last pass to FD. */
must_use int capture_write_listing(const struct chunks *chunks, const struct source *s, int fd);

/* stat_cache.c: stat cache from a directory's previous capture. It can safely be lost at any time. */
must_use int stat_cache_name(const struct snapdir *shelf, int folder, const char *only,
                             char ret[static STAT_CACHE_NAME_MAX]);
/* Returns the size of the directory's previous tree; 0 if unknown. */
uint64_t stat_cache_load(struct snapstore_capture *c, struct source *s);
/* FOUND: one for each entry of the tree, or none. */
void stat_cache_save(const struct snapdir *shelf, int folder, const char *only,
                     const struct snapstore_id *tree, const struct found *found, uint32_t n);
must_use int stat_cache_sweep(const struct snapdir *shelf);

#endif
