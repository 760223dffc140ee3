// SPDX-License-Identifier: Apache-2.0
/* Mark and sweep: what the index reaches stays, the rest goes. There is no count of references that
 * could be wrong. A removed layer is renamed into tmp/ first, so that layers/HEX is whole or
 * absent. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "runtime/fs/walk.h"
#include "runtime/image/blob_list.h"

static int mark(struct map *m, const char *hex) {
    return map_set(m, hex, m);
}

static int mark_image(struct image_store *s, const char *hex, struct map *blobs, struct map *layers,
                      struct err *err) {
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    int r = image__store_config(s, hex, &m, &c, NULL, err);
    if (r < 0) return r;
    r = mark(blobs, hex);
    if (r == 0) r = mark(blobs, m.config.hex);
    for (size_t i = 0; r == 0 && i < m.n_layers; i++) r = mark(blobs, m.layers[i].hex);
    for (size_t i = 0; r == 0 && i < c.diff_ids.n; i++)
        r = mark(layers, c.diff_ids.v[i] + sizeof "sha256:" - 1);
    image__manifest_fini(&m);
    image__config_doc_fini(&c);
    return r < 0 ? err_set(err, r, "cannot collect garbage in the image store") : 0;
}

/* An index with all its platforms. One that makes no sense can be neither pushed nor saved, so it keeps nothing: a
 * registry must not end all collecting. */
static int mark_index(struct image_store *s, const char *hex, struct map *blobs, struct err *err) {
    struct image_pieces p = {0};
    struct err why = {0};
    int r = image__blobs_list(s, hex, &p, &why);
    if (r == -EINVAL || r == -EFBIG) return 0;
    if (r < 0) return err_say(err, r, "%s", why.text);
    for (size_t i = 0; r == 0 && i < p.n; i++) r = mark(blobs, p.v[i].hex);
    image__blobs_fini(&p);
    return r < 0 ? err_set(err, r, "cannot collect garbage in the image store") : 0;
}

struct tree_size {
    uint64_t bytes, entry_min;
};

/* Each name of a file adds its share, because all of them are in one layer. */
static int add_entry(const struct walk_entry *e, void *ctx) {
    struct tree_size *t = ctx;
    if (e->error) return 0;
    uint64_t bytes = (uint64_t) e->st.st_blocks * 512, links = walk_links(e);
    t->bytes += ((bytes > t->entry_min ? bytes : t->entry_min) + links - 1) / links;
    if (S_ISDIR(e->st.st_mode)) (void) walk_children(e, 0, add_entry, t);
    return 0;
}

uint64_t image__tree_bytes(int fd, uint64_t least) {
    struct tree_size t = {.entry_min = least};
    (void) walk_dir(fd, 0, add_entry, &t);
    fd_close(&fd);
    return t.bytes;
}

static int delete_file(int dir, const char *name, uint64_t *freed) {
    struct stat st;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0) *freed += (uint64_t) st.st_blocks * 512;
    return unlinkat(dir, name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

struct swept {
    uint64_t freed;
    struct strv layers; /* their names in tmp/ */
};

static int delete_blob(struct image_store *s, const char *name, struct swept *w) {
    return delete_file(s->blobs, name, &w->freed);
}

static int delete_disk(struct image_store *s, const char *name, struct swept *w) {
    return delete_file(s->disks, name, &w->freed);
}

/* By a number, as stages have: the same layer may come and go again while this one is deleted. */
static int put_layer_aside(struct image_store *s, const char *name, struct swept *w) {
    char aside[24];
    pthread_mutex_lock(&s->mutex);
    (void) snprintf(aside, sizeof aside, "%" PRIu64, s->next_stage++);
    pthread_mutex_unlock(&s->mutex);
    if (strv_add(&w->layers, aside) < 0) return -ENOMEM;
    return renameat(s->layers, name, s->tmp, aside) < 0 ? -errno : 0;
}

/* They may have millions of files: nobody waits for that. */
static int delete_layers(struct image_store *s, struct swept *w) {
    int first = 0;
    if (!w->layers.n) return 0;
    pthread_mutex_unlock(&s->ingest);
    for (size_t i = 0; i < w->layers.n; i++) {
        int fd = openat(s->tmp, w->layers.v[i], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0) w->freed += image__tree_bytes(fd, 0);
        int r = fd_remove_tree(s->tmp, w->layers.v[i]);
        if (first == 0) first = r;
    }
    pthread_mutex_lock(&s->ingest);
    return first;
}

static int sweep(struct image_store *s, int dir, const struct map *keep,
                 int (*delete)(struct image_store *, const char *, struct swept *),
                 struct swept *w) {
    auto_dir DIR *d = fd_entries(dir);
    int r = d ? 0 : -errno;
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d)) != NULL;)
        if (!map_get(keep, e->d_name)) r = delete (s, e->d_name, w);
    return r;
}

static int sweep_all(struct image_store *s, const struct map *blobs, const struct map *layers,
                     uint64_t *ret_freed) {
    struct swept w = {0};
    int r = sweep(s, s->blobs, blobs, delete_blob, &w);
    if (r == 0) r = sweep(s, s->layers, layers, put_layer_aside, &w);
    if (r == 0) r = sweep(s, s->disks, blobs, delete_disk, &w); /* named as manifests are */
    int deleted = delete_layers(s, &w);
    strv_fini(&w.layers);
    *ret_freed = w.freed;
    return r < 0 ? r : deleted;
}

int image__gc(struct image_store *s, uint64_t *ret_freed, struct err *err) {
    struct map blobs = {0}, layers = {0}, followed = {0};
    struct image_index x = {0};
    uint64_t freed = 0;
    pthread_mutex_lock(&s->mutex);
    int r = image__index_copy(&s->index, &x);
    pthread_mutex_unlock(&s->mutex);
    if (r < 0) (void) err_set(err, r, "cannot collect garbage in the image store");
    for (size_t i = 0; r == 0 && i < x.n; i++) {
        const char *index = x.v[i].index;
        const char *hex = x.v[i].hex; /* each name of an image has an entry */
        if (*index && !map_get(&followed, index)) r = mark_index(s, index, &blobs, err);
        if (r == 0 && !map_get(&followed, hex)) r = mark_image(s, hex, &blobs, &layers, err);
        if (r == 0 && (mark(&followed, index) < 0 || mark(&followed, hex) < 0))
            r = err_set(err, -ENOMEM, "cannot collect garbage in the image store");
    }
    if (r == 0 && (r = sweep_all(s, &blobs, &layers, &freed)) < 0)
        (void) err_set(err, r, "cannot collect garbage in the image store");
    map_fini(&blobs);
    map_fini(&layers);
    map_fini(&followed);
    image__index_fini(&x);
    if (r == 0 && ret_freed) *ret_freed = freed;
    return r;
}
