// SPDX-License-Identifier: Apache-2.0
/* The FUSE node ID of a file in a snapshot part is (1 + the part's index) << 32 | item. */
#include "runtime/backup/view.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/backup/layout.h"
#include "runtime/snapshot/chunks.h"
#include "runtime/snapshot/references.h"

enum { VIEW_APP = TREE_VIEW_ROOT + 1 };
enum { ITEM_PART, ITEM_SPARSE, ITEM_LISTING, ITEM_DATA /* + the index of an entry */ };

struct view_tree {
    const struct tree_view_part *part;
    struct listing listing;
    struct sparse_archive sparse;
    uint32_t *by_name;     /* entries without the root, sorted by parent and name */
    uint32_t *extra_links; /* for each entry */
};

struct tree_view {
    struct snapdir store;
    struct chunks *chunks;
    struct chunk_io io;
    const struct listing_head *open_head; /* the referenced file that was read last */
    int open_file;
    const char *app;
    size_t n;
    struct view_tree trees[] __attribute__((counted_by(n)));
};

static int compare_entry(const struct listing_entry *e, uint32_t parent, const char *name) {
    if (e->parent != parent) return e->parent < parent ? -1 : 1;
    return strcmp(e->name, name);
}

static int by_parent_and_name(const void *a, const void *b, void *ctx) {
    const struct listing_entry *entries = ctx, *other = &entries[*(const uint32_t *) b];
    return compare_entry(&entries[*(const uint32_t *) a], other->parent, other->name);
}

static int load_tree(struct tree_view *v, struct view_tree *t, struct err *err) {
    struct listing *l = &t->listing;
    int r = snapdir_read_tree(&v->store, &t->part->tree, l, err);
    if (r < 0) return r;
    t->by_name = mem_array(l->n, sizeof *t->by_name);
    t->extra_links = mem_array(l->n, sizeof *t->extra_links);
    if (!t->by_name || !t->extra_links || sparse_archive_init(&t->sparse, l) < 0)
        return err_set(err, -ENOMEM, "cannot read the snapshot");
    for (uint32_t i = 1; i < l->n; i++) {
        t->by_name[i - 1] = i;
        if (!l->entries[i].head->mode) t->extra_links[l->entries[i].head->size]++;
    }
    qsort_r(t->by_name, l->n - 1, sizeof *t->by_name, by_parent_and_name, l->entries);
    return 0;
}

int tree_view_new(const struct snapstore *s, const char *app, const struct tree_view_part *parts,
                  size_t n, struct tree_view **ret, struct err *err) {
    struct tree_view *v = mem_zalloc(sizeof *v + n * sizeof *v->trees);
    if (!v) return err_set(err, -ENOMEM, "cannot read the snapshot");
    *v = (struct tree_view){
        .store = SNAPDIR_CLOSED, .io.fd = -1, .open_file = -1, .app = app, .n = n};
    int r = snapdir_open(&v->store, s, SNAPDIR_READ, err);
    if (r == 0) r = chunks_open(&v->store, &v->chunks, err);
    if (r == 0 && chunk_io_init(&v->io, &v->store) < 0)
        r = err_set(err, -ENOMEM, "cannot read the snapshot");
    for (size_t i = 0; r == 0 && i < n; i++) {
        v->trees[i].part = &parts[i];
        r = load_tree(v, &v->trees[i], err);
    }
    if (r < 0)
        tree_view_free(v);
    else
        *ret = v;
    return r;
}

void tree_view_free(struct tree_view *v) {
    if (!v) return;
    for (size_t i = 0; i < v->n; i++) {
        listing_fini(&v->trees[i].listing);
        sparse_archive_fini(&v->trees[i].sparse);
        mem_free(v->trees[i].by_name);
        mem_free(v->trees[i].extra_links);
    }
    fd_close(&v->open_file);
    chunk_io_fini(&v->io);
    chunks_free(v->chunks);
    snapdir_close(&v->store);
    mem_free(v);
}

/* ---- names ---- */

static const struct view_tree *tree_of(const struct tree_view *v, uint64_t node) {
    ensure(node >> 32 && node >> 32 <= v->n);
    return &v->trees[(node >> 32) - 1];
}

static bool is_data_node(uint64_t node) {
    return node > VIEW_APP && (uint32_t) node >= ITEM_DATA;
}

static uint32_t entry_index_of_node(uint64_t node) {
    return (uint32_t) node - ITEM_DATA;
}

/* Resolves hard links. 0: ENTRY does not appear in data/. */
static uint64_t node_of_entry(const struct listing *l, uint64_t dir, uint32_t entry) {
    entry = listing_inode(l, entry);
    const struct listing_head *h = l->entries[entry].head;
    bool shown = S_ISDIR(h->mode) || S_ISLNK(h->mode) || (S_ISREG(h->mode) && !layout_is_sparse(h));
    return shown ? dir - entry_index_of_node(dir) + entry : 0;
}

static uint64_t next_data_dir_entry(const struct listing *l, uint64_t dir, uint64_t *position,
                                    const char **ret_name) {
    uint64_t node = 0;
    if (*position <= entry_index_of_node(dir)) *position = entry_index_of_node(dir) + 1;
    while (!node && *position < l->entries[entry_index_of_node(dir)].end) {
        node = node_of_entry(l, dir, (uint32_t) *position);
        *ret_name = l->entries[*position].name;
        *position = l->entries[*position].end;
    }
    return node;
}

uint64_t tree_view_readdir(const struct tree_view *v, uint64_t dir, uint64_t *position,
                           const char **ret_name) {
    static const char *const items[] = {
        [ITEM_SPARSE] = LAYOUT_SPARSE, [ITEM_LISTING] = LAYOUT_LISTING, [ITEM_DATA] = LAYOUT_DATA};
    if (is_data_node(dir))
        return next_data_dir_entry(&tree_of(v, dir)->listing, dir, position, ret_name);
    if (dir == TREE_VIEW_ROOT) {
        *ret_name = v->app;
        return (*position)++ ? 0 : VIEW_APP;
    }
    if (dir == VIEW_APP) {
        if (*position >= v->n) return 0;
        *ret_name = v->trees[*position].part->name;
        return ++*position << 32;
    }
    if (*position >= ITEM_DATA) return 0;
    if (++*position == ITEM_SPARSE && !tree_of(v, dir)->sparse.n) ++*position;
    *ret_name = items[*position];
    return dir + *position;
}

uint64_t tree_view_lookup(const struct tree_view *v, uint64_t dir, const char *name) {
    if (!is_data_node(dir)) {
        const char *found = "";
        for (uint64_t position = 0, node; (node = tree_view_readdir(v, dir, &position, &found));)
            if (str_eq(found, name)) return node;
        return 0;
    }
    const struct view_tree *t = tree_of(v, dir);
    for (uint32_t low = 0, high = t->listing.n - 1; low < high;) {
        uint32_t middle = (low + high) / 2, entry = t->by_name[middle];
        int order = compare_entry(&t->listing.entries[entry], entry_index_of_node(dir), name);
        if (order == 0) return node_of_entry(&t->listing, dir, entry);
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return 0;
}

/* ---- attributes ---- */

static uint64_t hash_path(const struct view_tree *t, uint32_t entry) {
    const struct listing_entry *e = &t->listing.entries[entry];
    const char *name = entry ? e->name : t->part->name;
    const uint64_t hashes[] = {entry ? hash_path(t, e->parent) : 0, str_hash(name, strlen(name))};
    return str_hash(hashes, sizeof hashes);
}

static struct timespec hash_as_time(const void *digests, size_t len) {
    uint64_t hash = str_hash(digests, len);
    return (struct timespec){(time_t) (hash >> 33), (long) (hash % 1000000000)};
}

static uint64_t size_of_node(const struct view_tree *t, uint64_t node) {
    if (is_data_node(node)) return t->listing.entries[entry_index_of_node(node)].head->size;
    return (uint32_t) node == ITEM_LISTING ? t->listing.len : t->sparse.size;
}

struct stat tree_view_stat(const struct tree_view *v, uint64_t node) {
    struct stat st = {.st_ino = node, .st_mode = S_IFDIR | 0700, .st_nlink = 1};
    if (node <= VIEW_APP || (uint32_t) node == ITEM_PART) return st;
    const struct view_tree *t = tree_of(v, node);
    st.st_size = (off_t) size_of_node(t, node);
    if (!is_data_node(node)) {
        st.st_mode = S_IFREG | 0600;
        st.st_ctim = hash_as_time(&t->part->tree, sizeof t->part->tree);
        return st;
    }
    const struct listing_head *h = t->listing.entries[entry_index_of_node(node)].head;
    st.st_ino = hash_path(t, entry_index_of_node(node));
    st.st_mode = h->mode;
    st.st_nlink += t->extra_links[entry_index_of_node(node)];
    st.st_uid = h->uid;
    st.st_gid = h->gid;
    st.st_mtim = (struct timespec){h->mtime_s, h->mtime_ns};
    st.st_ctim = hash_as_time(listing_data(h), h->data_len);
    return st;
}

const char *tree_view_readlink(const struct tree_view *v, uint64_t node) {
    return listing_data(tree_of(v, node)->listing.entries[entry_index_of_node(node)].head);
}

/* ---- contents. Each function fills the start of OUT, and returns how many bytes it wrote. ---- */

static ssize_t copy_or_zero(uint8_t *out, size_t len, const void *from, uint64_t available) {
    if (len > available) len = available;
    if (from)
        memcpy(out, from, len);
    else
        memset(out, 0, len);
    return (ssize_t) len;
}

static int read_chunk_from_source_file(struct tree_view *v, const struct view_tree *t,
                                       uint32_t entry, const struct listing_chunk *p,
                                       struct err *err) {
    const struct listing_entry *e = &t->listing.entries[entry];
    if (v->open_head != e->head) {
        fd_close(&v->open_file);
        v->open_head = e->head;
        v->open_file = references_open_source_file(&v->store, &t->part->tree, &t->listing, entry);
    }
    int r = v->open_file < 0
                ? v->open_file
                : references_read_file_chunk(&v->store, v->open_file, e->head, p, v->io.data);
    if (r == 0) return 0;
    if (r == -ETXTBSY)
        err_say(err, r, "\"%.60s\" changed before it was uploaded", e->name);
    else
        err_set(err, r, "cannot read \"%.60s\"", e->name);
    if (err) str_make_printable(err->text, "");
    return r;
}

static ssize_t read_file_chunk(struct tree_view *v, const struct view_tree *t, uint32_t entry,
                               const struct listing_chunk *p, uint64_t offset, uint8_t *out,
                               size_t len, struct err *err) {
    uint32_t size = listing_chunk_len(t->listing.entries[entry].head->size, p->place),
             skip = offset % CHUNK_BYTES;
    uint32_t number = chunks_find(v->chunks, &p->id, size);
    int r = number == CHUNK_NONE && v->store.options.references
                ? read_chunk_from_source_file(v, t, entry, p, err)
                : chunks_read(v->chunks, &v->io, number, err);
    return r < 0 ? r : copy_or_zero(out, len, v->io.data + skip, size - skip);
}

static int compare_chunk_position(const void *key, const void *piece) {
    uint64_t a = *(const uint64_t *) key, b = ((const struct listing_chunk *) piece)->place;
    return (a > b) - (a < b);
}

static ssize_t read_data_file(struct tree_view *v, const struct view_tree *t, uint32_t entry,
                              uint64_t offset, uint8_t *out, size_t len, struct err *err) {
    size_t n;
    const uint64_t place = offset / CHUNK_BYTES;
    const struct listing_chunk *p = listing_file_chunks(t->listing.entries[entry].head, &n);
    p = n ? bsearch(&place, p, n, sizeof *p, compare_chunk_position) : NULL;
    return p ? read_file_chunk(v, t, entry, p, offset, out, len, err)
             : copy_or_zero(out, len, NULL, CHUNK_BYTES - offset % CHUNK_BYTES);
}

static ssize_t read_sparse_archive(struct tree_view *v, const struct view_tree *t, uint64_t offset,
                                   uint8_t *out, size_t len, struct err *err) {
    const struct sparse_member *m = t->sparse.members, *last = m + t->sparse.n - 1;
    size_t n;
    for (n = t->sparse.n; n > 1; n -= n / 2) /* finds the last member that starts before OFFSET */
        if (m[n / 2].offset <= offset) m += n / 2;
    uint64_t at = offset - m->offset;
    if (at < m->header.len) return copy_or_zero(out, len, m->header.data + at, m->header.len - at);
    at -= m->header.len;
    if (at >= m->data_bytes)
        return copy_or_zero(out, len, NULL, m == last ? len : m[1].offset - offset);
    const struct listing_head *h = t->listing.entries[m->entry].head;
    return read_file_chunk(v, t, m->entry, &listing_file_chunks(h, &n)[at / CHUNK_BYTES], at, out,
                           len, err);
}

ssize_t tree_view_read(struct tree_view *v, uint64_t node, uint64_t offset, uint8_t *out,
                       size_t len, struct err *err) {
    const struct view_tree *t = tree_of(v, node);
    uint64_t size = size_of_node(t, node);
    if (offset >= size) return 0;
    len = MIN(len, size - offset);
    if ((uint32_t) node == ITEM_LISTING)
        return copy_or_zero(out, len, t->listing.data + offset, len);
    for (size_t done = 0; done < len;) {
        ssize_t n = is_data_node(node)
                        ? read_data_file(v, t, entry_index_of_node(node), offset + done, out + done,
                                         len - done, err)
                        : read_sparse_archive(v, t, offset + done, out + done, len - done, err);
        if (n < 0) return n;
        done += (size_t) n;
    }
    return (ssize_t) len;
}
