// SPDX-License-Identifier: Apache-2.0
/* Stat cache: known/NAME holds a directory's previous tree and each entry's inode and ctime, so that unchanged files
 * are not read. It is valid for one boot, because after power loss a file can have a new time but old data. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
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

/* The previous tree of a source. */
struct cached_tree {
    struct snapstore_capture *capture;
    struct source *source;
    struct snapstore_id id;
    struct tree_file file;
};

/* A patch omits the chunks of a cached file, so its base must have them. */
static bool base_has_chunks(const struct cached_tree *t, uint32_t entry) {
    struct patch_capture *patch = t->source->patch;
    if (patch_capture_base_is(patch, &t->id)) return true;

    struct table_reader reader = {.fd = t->file.fd, .unread = t->file.tables[entry]};
    struct listing_chunk chunk;
    int r;
    while ((r = table_reader_next(&reader, &chunk)) == 1)
        if (!patch_capture_base_has(patch, &chunk.id)) return false;
    return r == 0;
}

static bool load_listed_chunks(const struct cached_tree *t, uint32_t entry, struct inode *i) {
    if (t->source->patch && !base_has_chunks(t, entry)) return false;

    struct span **tail = &i->spans;
    struct span *s = content_new_span(&tail, 0, 0, t->file.fd);
    if (s) s->listed = t->file.tables[entry];
    return s != NULL;
}

static bool load_stored_chunks(const struct cached_tree *t, uint32_t entry, struct inode *i) {
    struct table_reader reader = {.fd = t->file.fd, .unread = t->file.tables[entry]};
    struct span **tail = &i->spans, *s = NULL;
    struct listing_chunk chunk;
    for (uint32_t left = reader.unread.n; left > 0; left--) {
        if (table_reader_next(&reader, &chunk) != 1) return false;
        if (!s || chunk.place >= s->place + s->n)
            s = content_new_span(&tail, chunk.place, MIN(left, SPAN_CHUNKS), -1);

        const uint32_t len = listing_chunk_len(i->head.size, chunk.place);
        const uint32_t number = chunks_find(t->capture->chunks, &chunk.id, len);
        if (!s || number == CHUNK_NONE) return false;
        s->chunk[chunk.place - s->place] = number;
    }
    return true;
}

static bool load_chunks(const struct cached_tree *t, uint32_t entry, struct inode *i) {
    if (!t->file.tables[entry].n) return true;
    return t->source->patch || t->capture->shelf.options.references
               ? load_listed_chunks(t, entry, i)
               : load_stored_chunks(t, entry, i);
}

static void load_inode(const struct cached_tree *t, uint32_t entry, const struct stamp *stamp) {
    const struct listing_head *h = t->file.outline.entries[entry].head;
    if (!stamp->trusted || !h->mode) return;
    struct inode *i = scan_find_or_add_inode(t->source, stamp->dev, stamp->ino);
    if (!i || i->head.mode) return;

    i->head = *h;
    const size_t extra = (size_t) h->xattrs_len + h->data_len;
    if (extra && !(i->extra = mem_dup(listing_xattrs(h), extra))) return;
    t->source->extra_bytes += extra;
    if (load_chunks(t, entry, i)) i->stamp = *stamp;
}

static bool is_of_this_boot(const struct known_head *head) {
    struct known_head now = {0};
    return read_boot_id(&now) && memcmp(now.boot, head->boot, sizeof now.boot) == 0;
}

uint64_t stat_cache_load(struct snapstore_capture *c, struct source *s) {
    char name[STAT_CACHE_NAME_MAX];
    auto_free char *data = NULL;
    struct known_head head;
    struct stamp stamp;
    size_t len;
    if (stat_cache_name(&c->shelf, s->folder, s->only, name) < 0 ||
        fd_read_file(c->shelf.known, name, KNOWN_MAX, &data, &len) < 0 || len < sizeof head ||
        snapstore__verify_checksum(data, len) < 0)
        return 0;
    memcpy(&head, data, sizeof head);

    struct cached_tree t = {c, s, head.tree, TREE_FILE_CLOSED};
    if (tree_file_open(&t.file, &c->shelf, &t.id, NULL) < 0) return 0;
    const uint32_t n = t.file.outline.n;
    const bool is_usable =
        len == sizeof head + n * sizeof stamp + SNAPSTORE_ID_BYTES && is_of_this_boot(&head);
    for (uint32_t entry = 0; is_usable && entry < n; entry++) {
        memcpy(&stamp, data + sizeof head + entry * sizeof stamp, sizeof stamp);
        load_inode(&t, entry, &stamp);
    }

    const uint64_t bytes = t.file.bytes;
    s->cached_tree = steal_fd(&t.file.fd);
    tree_file_close(&t.file);
    return bytes;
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
