// SPDX-License-Identifier: Apache-2.0
#include "file_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <unistd.h>

#include "build.pb-c.h"
#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "runtime/fs/walk.h"

/* One directory of a scan. */
struct level {
    struct file_tree *tree;
    const struct strv *ignored;
    size_t root_len;
    struct err *err;
    const char *path;
    VEC(Orlop__BuildEntry *) entries;
};

void file_tree_init(struct file_tree *t) {
    *t = (struct file_tree){0};
    arena_init(&t->arena, SIZE_MAX / 2); /* local files: about 300 bytes each */
}

void file_tree_fini(struct file_tree *t) {
    map_fini(&t->objects);
    arena_fini(&t->arena);
}

const struct file_object *file_tree_find(const struct file_tree *t,
                                         const uint8_t hash[static FILE_TREE_HASH]) {
    char hex[2 * FILE_TREE_HASH + 1];
    return map_get(&t->objects, hex_encode(hash, FILE_TREE_HASH, hex));
}

int file_tree_hash_fd(int fd, uint8_t ret[static FILE_TREE_HASH]) {
    static char block[64 << 10];
    EVP_MD_CTX *digest = need(EVP_MD_CTX_new());
    ssize_t n;
    ensure(EVP_DigestInit_ex(digest, EVP_sha256(), NULL));
    while ((n = fd_read_full(fd, block, sizeof block)) > 0)
        ensure(EVP_DigestUpdate(digest, block, (size_t) n));
    ensure(EVP_DigestFinal_ex(digest, ret, NULL));
    EVP_MD_CTX_free(digest);
    return (int) n;
}

/* A file can have the same hash as a directory listing. It must not replace that in-memory object. */
static void add_object(struct file_tree *t, const uint8_t *hash, struct file_object object) {
    char hex[2 * FILE_TREE_HASH + 1];
    if (object.path && file_tree_find(t, hash)) return;
    struct file_object *copy = need(arena_alloc(&t->arena, sizeof *copy));
    *copy = object;
    ensure(map_set(&t->objects, hex_encode(hash, FILE_TREE_HASH, hex), copy) == 0);
}

static void hash_and_add_blob(struct file_tree *t, const void *data, size_t len,
                              uint8_t *ret_hash) {
    ensure(SHA256(data, len, ret_hash));
    add_object(t, ret_hash, (struct file_object){.data = data, .len = len});
}

static int by_name(const void *a, const void *b) {
    return strcmp((const char *) (*(Orlop__BuildEntry *const *) a)->name.data,
                  (const char *) (*(Orlop__BuildEntry *const *) b)->name.data);
}

static void hash_directory_listing(struct level *l, uint8_t *ret_hash) {
    Orlop__BuildListing m = ORLOP__BUILD_LISTING__INIT;
    if (l->entries.n) qsort(l->entries.v, l->entries.n, sizeof(void *), by_name);
    m.entries = l->entries.v;
    m.n_entries = l->entries.n;
    uint8_t *data =
        need(arena_alloc(&l->tree->arena, orlop__build_listing__get_packed_size(&m) + 1));
    hash_and_add_blob(l->tree, data, orlop__build_listing__pack(&m, data), ret_hash);
    mem_free(l->entries.v);
}

static int add_file(struct file_tree *t, const struct walk_entry *e, const char *path,
                    uint8_t *ret_hash) {
    auto_fd int fd = openat(e->parent, e->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int r = fd < 0 ? -errno : file_tree_hash_fd(fd, ret_hash);
    if (r == 0)
        add_object(t, ret_hash, (struct file_object){.path = need(arena_strdup(&t->arena, path))});
    return r;
}

static int add_link(struct file_tree *t, const struct walk_entry *e, uint8_t *ret_hash) {
    static char target[PATH_MAX];
    ssize_t n = readlinkat(e->parent, e->name, target, sizeof target);
    if (n < 0) return -errno;
    hash_and_add_blob(t, need(arena_strndup(&t->arena, target, (size_t) n)), (size_t) n, ret_hash);
    return 0;
}

static void add_entry(struct level *l, const struct walk_entry *e, uint8_t *hash) {
    Orlop__BuildEntry *m = need(pb_new(&l->tree->arena, build_entry));
    m->name = (ProtobufCBinaryData){strlen(e->name),
                                    (uint8_t *) need(arena_strdup(&l->tree->arena, e->name))};
    m->mode = S_ISLNK(e->st.st_mode) ? S_IFLNK : e->st.st_mode;
    m->hash = (ProtobufCBinaryData){FILE_TREE_HASH, hash};
    ensure(vec_push(&l->entries, m) == 0);
}

static int scan_entry(const struct walk_entry *e, void *ctx) {
    struct level *l = ctx;
    auto_free char *path = need(mem_printf("%s/%s", l->path, e->name));
    const char *relative = path + l->root_len + 1;
    bool excluded = ignore_matches(l->ignored, relative);
    if (excluded &&
        (e->error || !S_ISDIR(e->st.st_mode) || !ignore_may_reinclude_below(l->ignored, relative)))
        return 0;
    uint8_t *hash = need(arena_alloc(&l->tree->arena, FILE_TREE_HASH));
    int r = 0;
    if (e->error) {
        r = e->error;
    } else if (S_ISDIR(e->st.st_mode)) {
        struct level below = {.tree = l->tree,
                              .ignored = l->ignored,
                              .root_len = l->root_len,
                              .err = l->err,
                              .path = path};
        r = walk_children(e, 0, scan_entry, &below);
        excluded &= !below.entries.n;
        hash_directory_listing(&below, hash);
    } else if (S_ISREG(e->st.st_mode)) {
        r = add_file(l->tree, e, path, hash);
    } else if (S_ISLNK(e->st.st_mode)) {
        r = add_link(l->tree, e, hash);
    } else {
        excluded = true;
    }
    if (r < 0) return l->err->code ? r : err_set(l->err, r, "cannot read %s", path);
    if (!excluded) add_entry(l, e, hash);
    return 0;
}

int file_tree_scan(struct file_tree *t, const char *dir, const struct strv *ignored,
                   uint8_t ret[static FILE_TREE_HASH], struct err *err) {
    struct err inner = {0};
    struct level top = {
        .tree = t, .ignored = ignored, .root_len = strlen(dir), .err = &inner, .path = dir};
    auto_fd int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = fd < 0 ? -errno : walk_dir(fd, 0, scan_entry, &top);
    hash_directory_listing(&top, ret);
    if (inner.code) return err_say(err, r, "%s", inner.text);
    return r < 0 ? err_set(err, r, "cannot read %s", dir) : 0;
}
