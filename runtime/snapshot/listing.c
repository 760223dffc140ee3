// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/listing.h"

#include <errno.h>
#include <linux/limits.h>
#include <sys/stat.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"

void listing_append_entry(struct buf *b, unsigned depth, const char *name,
                          const struct listing_head *h) {
    buf_putc(b, (char) depth);
    buf_add(b, name, strlen(name) + 1);
    buf_add(b, h, sizeof *h);
}

void listing_put_xattr(struct buf *b, const char *name, const void *value, uint32_t len) {
    buf_add(b, name, strlen(name) + 1);
    buf_add(b, &len, sizeof len);
    buf_add(b, value, len);
}

bool listing_is_valid_file_name(const char *name) {
    return *name && !str_eq(name, ".") && !str_eq(name, "..") && !strchr(name, '/');
}

bool listing_keeps_xattr(const char *name) {
    static const char *const local[] = {"trusted.overlay.origin", "trusted.overlay.impure",
                                        "trusted.overlay.nlink",  "trusted.overlay.upper",
                                        "trusted.overlay.uuid",   "security.selinux"};
    for (size_t i = 0; i < array_len(local); i++)
        if (str_eq(name, local[i])) return false;
    if (str_starts(name, "trusted.SGI_")) return false; /* XFS's own view of ACLs */
    return str_starts(name, "user.") || str_starts(name, "trusted.") ||
           str_starts(name, "security.") || str_starts(name, "system.posix_acl_");
}

const struct listing_chunk *listing_file_chunks(const struct listing_head *h, size_t *ret_n) {
    *ret_n = S_ISREG(h->mode) ? h->data_len / sizeof(struct listing_chunk) : 0;
    return (const struct listing_chunk *) listing_data(h);
}

bool listing_next_xattr(const struct listing_head *h, size_t *at, struct listing_xattr *ret) {
    const char *p = listing_xattrs(h) + *at;
    size_t left = h->xattrs_len - *at;
    size_t name = strnlen(p, left), before = name + 1 + sizeof ret->len;
    if (name > XATTR_NAME_MAX || before > left) return false;
    memcpy(&ret->len, p + name + 1, sizeof ret->len);
    if (ret->len > XATTR_SIZE_MAX || ret->len > left - before) return false;
    ret->name = p;
    ret->value = p + before;
    *at += before + ret->len;
    return true;
}

bool listing_next_chunk(const struct listing *l, struct listing_cursor *k) {
    for (; k->entry < l->n; k->entry++, k->next = 0) {
        const struct listing_head *h = l->entries[k->entry].head;
        size_t n;
        const struct listing_chunk *p = listing_file_chunks(h, &n);
        if (k->next == n) continue;
        k->id = &p[k->next].id;
        k->len = listing_chunk_len(h->size, p[k->next++].place);
        return true;
    }
    return false;
}

static bool xattrs_are_valid(const struct listing_head *h) {
    size_t at = 0;
    for (struct listing_xattr x; listing_next_xattr(h, &at, &x);)
        if (!listing_keeps_xattr(x.name)) return false;
    return at == h->xattrs_len && at <= LISTING_XATTRS_MAX;
}

static bool validate_and_count_chunks(struct listing *l, const struct listing_head *h) {
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    if (h->size > INT64_MAX || h->data_len != n * sizeof *p) return false;
    for (size_t i = 0; i < n; i++) {
        if (!listing_place_is_valid(h->size, i ? p[i - 1].place + 1 : 0, p[i].place)) return false;
        l->bytes += listing_chunk_len(h->size, p[i].place);
    }
    l->pieces += n;
    return true;
}

static bool is_valid_hard_link_target(const struct listing *l, uint64_t number) {
    return number < l->n && l->entries[number].head->mode &&
           !S_ISDIR(l->entries[number].head->mode);
}

static bool validate_entry_body(struct listing *l, const struct listing_head *h) {
    if (h->mode & ~(uint32_t) (S_IFMT | 07777) || h->mtime_ns > 999999999 || h->uid == UINT32_MAX ||
        h->gid == UINT32_MAX || !xattrs_are_valid(h))
        return false;
    switch (h->mode & S_IFMT) {
    case 0:
        return !h->mode && !h->xattrs_len && !h->data_len && is_valid_hard_link_target(l, h->size);
    case S_IFREG:
        return validate_and_count_chunks(l, h);
    case S_IFLNK:
        return h->data_len > 1 && h->data_len <= PATH_MAX &&
               strnlen(listing_data(h), h->data_len) == h->data_len - 1;
    case S_IFDIR:
    case S_IFCHR:
    case S_IFBLK:
    case S_IFIFO:
    case S_IFSOCK:
        return !h->data_len;
    default:
        return false;
    }
}

struct parser {
    struct listing *l;
    size_t at;
    size_t cap;
    unsigned depth;                         /* of the last entry */
    uint32_t last[SNAPSTORE_DEPTH_MAX + 2]; /* the last entry at each depth */
};

static bool is_in_order(const struct parser *p, unsigned depth, const struct listing_entry *e) {
    const struct listing_entry *all = p->l->entries;
    if (!p->l->n) return depth == 0 && str_eq(e->name, ".") && S_ISDIR(e->head->mode);
    if (!depth || depth > p->depth + 1 || depth > SNAPSTORE_DEPTH_MAX) return false;
    if (!listing_is_valid_file_name(e->name)) return false;
    return depth > p->depth ? S_ISDIR(all[p->last[p->depth]].head->mode)
                            : strcmp(all[p->last[depth]].name, e->name) < 0;
}

static void set_subtree_end_indexes(struct parser *p, unsigned depth) {
    for (unsigned d = depth; p->l->n && d <= p->depth; d++) p->l->entries[p->last[d]].end = p->l->n;
}

static int grow_entries(struct parser *p) {
    if (p->l->n == LISTING_ENTRIES_MAX) return -EBADMSG;
    return array_grow(&p->l->entries, &p->cap, p->l->n + 1);
}

static int parse_entry(struct parser *p) {
    struct listing *l = p->l;
    unsigned depth = (uint8_t) l->data[p->at++];
    struct listing_entry e = {.name = l->data + p->at};
    size_t left = l->len - p->at, name = strnlen(e.name, left), len = name + 1 + sizeof *e.head;
    if (name > NAME_MAX || len > left) return -EBADMSG;
    e.head = (const struct listing_head *) (e.name + name + 1);
    len += (size_t) e.head->xattrs_len + e.head->data_len;
    if (len > left || !is_in_order(p, depth, &e) || !validate_entry_body(l, e.head))
        return -EBADMSG;
    int r = grow_entries(p);
    if (r < 0) return r;
    set_subtree_end_indexes(p, depth);
    e.parent = depth ? p->last[depth - 1] : 0;
    p->at += len;
    p->depth = depth;
    p->last[depth] = l->n;
    l->entries[l->n++] = e;
    return 0;
}

int listing_parse(char *data, size_t len, struct listing *ret, struct err *err) {
    struct listing l = {.data = data, .len = len};
    struct parser p = {.l = &l, .at = strlen(LISTING_MAGIC)};
    int r = len > p.at && len <= LISTING_MAX && !memcmp(data, LISTING_MAGIC, p.at) ? 0 : -EBADMSG;
    while (r == 0 && p.at < len) r = parse_entry(&p);
    if (r < 0) {
        err_set(err, r, "the list of files cannot be read at its entry %u", l.n + 1);
        listing_fini(&l);
        return r;
    }
    set_subtree_end_indexes(&p, 0);
    *ret = l;
    return 0;
}

void listing_fini(struct listing *l) {
    mem_free(l->data);
    mem_free(l->entries);
    *l = (struct listing){0};
}

uint32_t listing_find(const struct listing *l, const char *path) {
    uint32_t at = 0;
    while (*path) {
        size_t len = strcspn(path, "/");
        uint32_t end = l->entries[at++].end;
        while (at < end &&
               (strncmp(l->entries[at].name, path, len) != 0 || l->entries[at].name[len]))
            at = l->entries[at].end;
        if (at >= end) return l->n;
        path += len + (path[len] == '/');
    }
    return at;
}

/* A hard link to a file outside the subtree becomes a full entry. FIRST_NAMES maps old entries to new ones. */
static void put_subtree(const struct listing *l, uint32_t top, const char *name,
                        uint32_t *first_names, struct buf *b) {
    for (uint32_t i = top; i < l->entries[top].end; i++) {
        const struct listing_entry *e = &l->entries[i];
        const uint32_t inode = listing_inode(l, i);
        const struct listing_head link = {.size = first_names[inode]};
        const struct listing_head *h = link.size ? &link : l->entries[inode].head;
        unsigned depth = 1;
        for (uint32_t up = i; up != top; up = l->entries[up].parent) depth++;
        listing_append_entry(b, depth, i == top ? name : e->name, h);
        if (link.size) continue;
        buf_add(b, listing_xattrs(h), (size_t) h->xattrs_len + h->data_len);
        first_names[inode] = i - top + 1;
    }
}

int listing_narrow_to_subtree(struct listing *l, const char *path, const char *name,
                              struct err *err) {
    const struct listing_head root = {
        .mode = S_IFDIR | 0700, .uid = l->entries[0].head->uid, .gid = l->entries[0].head->gid};
    const uint32_t top = listing_find(l, path);
    struct buf b;
    if (top == l->n) return err_say(err, -ENOENT, "the snapshot does not have \"%.160s\"", path);
    auto_free uint32_t *first_names = mem_array(l->n, sizeof *first_names);
    if (!first_names) return err_set(err, -ENOMEM, "cannot read the list of files");
    buf_init(&b, LISTING_MAX);
    buf_puts(&b, LISTING_MAGIC);
    listing_append_entry(&b, 0, ".", &root);
    put_subtree(l, top, name, first_names, &b);
    listing_fini(l);
    size_t len = b.len;
    int r = buf_error(&b) < 0 ? err_set(err, buf_error(&b), "cannot read the list of files")
                              : listing_parse(buf_take(&b), len, l, err);
    buf_fini(&b);
    return r;
}
