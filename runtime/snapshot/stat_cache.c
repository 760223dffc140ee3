// SPDX-License-Identifier: Apache-2.0
/* Stat cache: known/NAME holds a directory's previous tree and each entry's inode and ctime, so that unchanged files
 * are not read. It is valid for one boot, because after power loss a file can have a new time but old data. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/capture.h"

enum { KNOWN_MAX = 256 + LISTING_ENTRIES_MAX * sizeof(struct stamp) };

struct known_head {
    struct snapstore_id tree;
    char boot[40];
};

/* Captures of patches have a cache of their own, because their chunks have other IDs. */
int stat_cache_name(const struct snapdir *shelf, int folder, const char *only,
                    char ret[static STAT_CACHE_NAME_MAX]) {
    struct stat st;
    if (fstat(folder, &st) < 0) return -errno;
    snprintf(ret, STAT_CACHE_NAME_MAX, "%llx-%llx-%llx%s", (unsigned long long) st.st_dev,
             (unsigned long long) st.st_ino,
             only ? (unsigned long long) str_hash(only, strlen(only)) : 0,
             shelf->options.bases ? "-patch" : "");
    return 0;
}

static bool read_boot_id(struct known_head *h) {
    auto_fd int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fd_read_full(fd, h->boot, sizeof h->boot) > 0;
}

void stat_cache_save(const struct snapdir *shelf, int folder, const char *only,
                     const struct snapstore_id *tree, const struct found *found, uint32_t n) {
    struct known_head head = {.tree = *tree};
    char name[STAT_CACHE_NAME_MAX];
    struct buf b;
    if (stat_cache_name(shelf, folder, only, name) < 0 || !read_boot_id(&head)) return;
    buf_init(&b, KNOWN_MAX);
    buf_add(&b, &head, sizeof head);
    for (uint32_t i = 0; i < n; i++) buf_add(&b, &found[i].inode->stamp, sizeof(struct stamp));
    if (snapstore__append_checksum(&b) == 0 &&
        snapdir_write_atomically(shelf, shelf->known, name, b.data, b.len) < 0)
        (void) unlinkat(shelf->known, name, 0); /* the cache is optional */
    buf_fini(&b);
}

static bool load_cached_file_chunks(const struct chunks *chunks, struct inode *i,
                                    const struct listing_head *h) {
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    struct span **tail = &i->spans;
    for (size_t from = 0, to; from < n; from = to) {
        for (to = from + 1; to < n && p[to].place == p[to - 1].place + 1;) to++;
        struct span *s = content_new_span(&tail, p[from].place, (uint32_t) (to - from),
                                          i->patch || chunks->shelf->options.references);
        if (!s) return false;
        for (size_t k = from; k < to; k++) {
            if (i->patch && !patch_capture_base_has(i->patch, &p[k].id)) return false;
            if (s->ids) s->ids[k - from] = p[k].id;
            s->chunk[k - from] =
                s->ids ? CHUNK_REFERENCED
                       : chunks_find(chunks, &p[k].id, listing_chunk_len(h->size, p[k].place));
            if (s->chunk[k - from] == CHUNK_NONE) return false;
        }
    }
    return true;
}

static void load_cached_inode(const struct chunks *chunks, struct source *s,
                              const struct stamp *stamp, const struct listing_head *h) {
    struct inode *i = scan_find_or_add_inode(s, stamp->dev, stamp->ino);
    if (!i || i->head.mode) return;
    i->head = *h;
    if (S_ISREG(h->mode)) i->head.data_len = 0;
    size_t extra = (size_t) i->head.xattrs_len + i->head.data_len;
    if (extra && !(i->extra = mem_dup(listing_xattrs(h), extra))) return;
    s->extra_bytes += extra;
    if (load_cached_file_chunks(chunks, i, h)) i->stamp = *stamp;
}

uint64_t stat_cache_load(struct snapstore_capture *c, struct source *s) {
    char name[STAT_CACHE_NAME_MAX];
    auto_free char *data = NULL;
    auto_listing struct listing l = {0};
    struct known_head head, now = {0};
    struct stamp stamp;
    size_t len;
    if (stat_cache_name(&c->shelf, s->folder, s->only, name) < 0 ||
        fd_read_file(c->shelf.known, name, KNOWN_MAX, &data, &len) < 0 || len < sizeof head ||
        snapstore__verify_checksum(data, len) < 0)
        return 0;
    memcpy(&head, data, sizeof head);
    if (snapdir_read_tree(&c->shelf, &head.tree, &l, NULL) < 0) return 0;
    if (len != sizeof head + l.n * sizeof stamp + SNAPSTORE_ID_BYTES || !read_boot_id(&now) ||
        memcmp(now.boot, head.boot, sizeof now.boot) != 0)
        return l.bytes;
    for (uint32_t i = 0; i < l.n; i++) {
        memcpy(&stamp, data + sizeof head + i * sizeof stamp, sizeof stamp);
        if (stamp.trusted && l.entries[i].head->mode)
            load_cached_inode(c->chunks, s, &stamp, l.entries[i].head);
    }
    return l.bytes;
}

static bool cached_tree_exists(const struct snapdir *shelf, const char *name) {
    struct snapstore_id tree;
    char hex[SNAPSTORE_HEX_MAX];
    auto_fd int fd = openat(shelf->known, name, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fd_read_full(fd, &tree, sizeof tree) == sizeof tree &&
           faccessat(shelf->trees, snapstore_id_hex(&tree, hex), F_OK, 0) == 0;
}

int stat_cache_sweep(const struct snapdir *shelf) {
    struct strv names = {0};
    int r = snapdir_list_sorted_names(shelf->known, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++)
        if (!cached_tree_exists(shelf, names.v[i]) && unlinkat(shelf->known, names.v[i], 0) < 0)
            r = -errno;
    strv_fini(&names);
    return r;
}
