// SPDX-License-Identifier: Apache-2.0
/* Image maintenance: tags and disk usage. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "runtime/image/blob_list.h"
#include "runtime/image/quota.h"

enum {
    PREFIX_LEN = sizeof "sha256:" - 1,
};

/* ---- tag ---- */

int image_tag(struct image_store *s, const char *name, const char *to, bool pulled,
              struct err *err) {
    auto_free char *full = NULL;
    struct image_entry e = {0};
    struct image_index x = {0};
    int r = image_name_parse(to, &full, NULL, err);
    if (r == 0) r = image__store_find(s, name, &e, NULL, err);
    if (r < 0) return r;
    pthread_mutex_lock(&s->mutex);
    const struct image_entry *now = image__index_by_hex(&s->index, e.hex);
    r = now ? image__index_copy(&s->index, &x) : -ENOENT;
    if (r == 0) r = image__index_add(&x, e.hex, e.size, e.type, full);
    struct image_entry marks = {.name = full, .pulled = pulled};
    memcpy(marks.index, e.index, sizeof marks.index);
    if (r == 0) image__index_mark(&x, &marks);
    if (r < 0) (void) err_set(err, r, "cannot tag the image");
    if (r == 0) r = image__store_swap(s, &x, err);
    pthread_mutex_unlock(&s->mutex);
    image__index_fini(&x);
    if (r == 0 && !image_name_is_of_tenant(full)) image__quota_make_shared(s, e.hex);
    return r;
}

/* ---- usage ---- */

/* A blob or layer, with its size and the number of images that use it. */
struct thing {
    uint64_t bytes;
    unsigned images;
    const struct image_usage *last; /* avoids counting it twice for one image */
};

static uint64_t blob_bytes(const struct image_store *s, const char *hex) {
    struct stat st;
    return fstatat(s->blobs, hex, &st, AT_SYMLINK_NOFOLLOW) < 0 ? 0 : (uint64_t) st.st_blocks * 512;
}

static uint64_t layer_bytes(const struct image_store *s, const char *hex) {
    int fd = openat(s->layers, hex, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? 0 : image__tree_bytes(fd, 0);
}

static int count_reference(struct map *objects, const struct image_usage *u, const char *key,
                           const char *hex,
                           uint64_t (*bytes)(const struct image_store *s, const char *hex),
                           const struct image_store *s) {
    struct thing *t = map_get(objects, key);
    if (!t) {
        t = mem_zalloc(sizeof *t);
        if (!t || map_set(objects, key, t) < 0) {
            mem_free(t);
            return -ENOMEM;
        }
        t->bytes = bytes(s, hex);
    }
    t->images += t->last != u;
    t->last = u;
    return 0;
}

/* The first pass (ADD_TO is NULL) counts references. The second adds the size to ADD_TO. */
static int account_blob_or_layer(struct image_store *s, const struct image_usage *u,
                                 struct map *objects, struct image_usage *add_to, bool layer,
                                 const char *hex) {
    char key[IMAGE_HEX_MAX + 2];
    snprintf(key, sizeof key, "%s%s", layer ? "l" : "b", hex);
    if (!add_to) return count_reference(objects, u, key, hex, layer ? layer_bytes : blob_bytes, s);
    struct thing *t = map_get(objects, key);
    if (!t || t->last == u) return 0;
    t->last = u;
    *(t->images > 1 ? &add_to->shared_bytes : &add_to->own_bytes) += t->bytes;
    return 0;
}

/* Blobs of other platforms count towards the image too. */
static int account_blobs(struct image_store *s, const struct image_usage *u, struct map *objects,
                         struct image_usage *add_to, const char *root) {
    struct image_pieces p = {0};
    int r = image__blobs_list(s, root, &p, NULL);
    if (r < 0) return r == -ENOMEM ? r : 0; /* a damaged image counts as empty */
    for (size_t i = 0; r == 0 && i < p.n; i++)
        r = account_blob_or_layer(s, u, objects, add_to, false, p.v[i].hex);
    image__blobs_fini(&p);
    return r;
}

static int account_image(struct image_store *s, const struct image_index *x, const char *hex,
                         const struct image_usage *u, struct map *objects,
                         struct image_usage *add_to) {
    struct image_manifest m = {0};
    struct image_config_doc c = {0};
    int r = image__store_config(s, hex, &m, &c, NULL, NULL);
    if (r < 0) return r == -ENOMEM ? r : 0;
    r = account_blobs(s, u, objects, add_to, hex);
    for (size_t i = 0; r == 0 && i < x->n; i++)
        if (str_eq(x->v[i].hex, hex) && *x->v[i].index)
            r = account_blobs(s, u, objects, add_to, x->v[i].index);
    for (size_t i = 0; r == 0 && i < c.diff_ids.n; i++)
        r = account_blob_or_layer(s, u, objects, add_to, true, c.diff_ids.v[i] + PREFIX_LEN);
    image__manifest_fini(&m);
    image__config_doc_fini(&c);
    return r;
}

void image_usage_free(struct image_usage *u, size_t n) {
    for (size_t i = 0; i < n; i++) strv_fini(&u[i].names);
    mem_free(u);
}

static uint64_t sum_bytes_and_reset(struct map *objects) {
    uint64_t sum = 0;
    void *t;
    for (size_t i = 0; map_next(objects, &i, NULL, &t);) {
        sum += ((struct thing *) t)->bytes;
        ((struct thing *) t)->last = NULL;
    }
    return sum;
}

/* Needs the first pass over all images. */
static int account_group(struct image_store *s, const struct image_index *x,
                         struct image_group *group, struct map *objects) {
    char hex[IMAGE_HEX_MAX];
    int r = 0;
    for (size_t i = 0; r == 0 && i < group->n_digests; i++)
        if (image_digest_parse(group->digests[i], hex, NULL) == 0)
            r = account_image(s, x, hex, &group->usage, objects, &group->usage);
    return r;
}

int image_usage(struct image_store *s, struct image_group *groups, size_t n_groups,
                struct image_usage **ret, size_t *ret_n, uint64_t *ret_bytes, struct err *err) {
    struct image_info *list = NULL;
    struct image_index x = {0};
    struct map objects = {0};
    size_t n = 0;
    void *t;
    int r = image_list(s, &list, &n, err);
    if (r < 0) return r;
    pthread_mutex_lock(&s->mutex);
    r = image__index_copy(&s->index, &x);
    pthread_mutex_unlock(&s->mutex);
    struct image_usage *u = mem_array(n + 1, sizeof *u);
    if (!u) r = -ENOMEM;
    for (size_t i = 0; r == 0 && i < n; i++) {
        memcpy(u[i].digest, list[i].digest, sizeof u[i].digest);
        u[i].names = list[i].names;
        list[i].names = (struct strv){0};
        r = account_image(s, &x, u[i].digest + PREFIX_LEN, &u[i], &objects, NULL);
    }
    uint64_t bytes = sum_bytes_and_reset(&objects);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = account_image(s, &x, u[i].digest + PREFIX_LEN, &u[i], &objects, &u[i]);
    for (size_t i = 0; r == 0 && i < n_groups; i++) r = account_group(s, &x, &groups[i], &objects);
    for (size_t i = 0; map_next(&objects, &i, NULL, &t);) mem_free(t);
    map_fini(&objects);
    image__index_fini(&x);
    for (size_t i = 0; i < n; i++) image_info_fini(&list[i]);
    mem_free(list);
    if (r < 0) {
        if (u) image_usage_free(u, n);
        return err_set(err, r, "cannot measure the images");
    }
    *ret = u;
    *ret_n = n;
    *ret_bytes = bytes;
    return 0;
}
