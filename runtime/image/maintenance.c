// SPDX-License-Identifier: Apache-2.0
/* Image maintenance: tag, prune and disk usage. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "runtime/image/alias.h"
#include "runtime/image/blob_list.h"
#include "runtime/image/eviction.h"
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

/* ---- prune ---- */

/* A prune request, with its lists of images converted to sets. */
struct prune {
    const struct image_prune *asked;
    struct map kept, only;
};

static int prune_init(struct prune *p, const struct image_prune *asked) {
    *p = (struct prune){.asked = asked};
    int r = image__set_add(&p->kept, asked->keep, asked->n_keep);
    if (r == 0 && asked->in_use) r = image__set_add(&p->kept, asked->in_use->v, asked->in_use->n);
    return r == 0 && asked->only ? image__set_add(&p->only, asked->only->v, asked->only->n) : r;
}

static bool is_exempt_from_prune(const struct image_store *s, const struct prune *p,
                                 const char *hex) {
    char digest[IMAGE_DIGEST_MAX];
    (void) snprintf(digest, sizeof digest, "sha256:%s", hex);
    return (p->asked->only && !map_get(&p->only, digest)) ||
           image__is_used(s, &p->kept, p->asked->takes, hex);
}

/* The config blob's mtime is the time of the pull, or of the last task creation (query.c). */
static uint64_t unused_ms(struct image_store *s, const char *hex) {
    struct image_manifest m = {0};
    struct stat st;
    if (image__store_manifest(s, hex, &m, NULL) < 0) return 0;
    int r = fstatat(s->blobs, m.config.hex, &st, AT_SYMLINK_NOFOLLOW);
    image__manifest_fini(&m);
    if (r < 0) return 0;
    int64_t at = (int64_t) st.st_mtim.tv_sec * 1000, now = clock_unix_ms();
    return now > at ? (uint64_t) (now - at) : 0;
}

static bool image_has_tag(const struct image_index *x, const char *hex) {
    for (size_t i = 0; i < x->n; i++)
        if (x->v[i].name && !image__is_alias(x->v[i].name) && str_eq(x->v[i].hex, hex)) return true;
    return false;
}

/* Removes the image HEX and all its names from X. */
static int drop_image(struct image_index *x, const char *hex, struct image_removed *out) {
    char digest[IMAGE_DIGEST_MAX];
    int r = 0;
    for (size_t i = 0; r == 0 && i < x->n; i++)
        if (x->v[i].name && !image__is_alias(x->v[i].name) && str_eq(x->v[i].hex, hex))
            r = strv_add(&out->untagged, image_name_short(x->v[i].name));
    (void) snprintf(digest, sizeof digest, "sha256:%s", hex);
    if (r == 0) r = strv_add(&out->deleted, digest);
    if (r == 0) image__index_drop(x, hex);
    return r;
}

static int drop_unused(struct image_store *s, const struct prune *p, struct image_index *x,
                       struct image_removed *out) {
    int r = 0;
    for (size_t i = x->n; r == 0 && i-- > 0;) {
        char hex[IMAGE_HEX_MAX];
        if (i >= x->n) continue; /* the last removal dropped several names */
        memcpy(hex, x->v[i].hex, sizeof hex);
        if (is_exempt_from_prune(s, p, hex) || (!p->asked->all && image_has_tag(x, hex))) continue;
        if (p->asked->unused_ms && unused_ms(s, hex) < p->asked->unused_ms) continue;
        r = drop_image(x, hex, out);
    }
    return r;
}

static int drop_oldest(struct image_store *s, const struct prune *p, struct image_index *x,
                       struct image_removed *out) {
    auto_free struct garbage_image *v = mem_array(x->n + 1, sizeof *v);
    if (!v) return -ENOMEM;
    for (size_t i = 0; i < x->n; i++) {
        const char *hex = x->v[i].hex;
        v[i] = (struct garbage_image){.used = is_exempt_from_prune(s, p, hex),
                                      .pulled = image__index_is_pulled(x, hex)};
        if (!v[i].used && v[i].pulled) v[i].idle_ms = unused_ms(s, hex);
    }
    size_t i = image__pick_eviction_victim(v, x->n);
    if (i == x->n) return 0;
    char hex[IMAGE_HEX_MAX];
    memcpy(hex, x->v[i].hex, sizeof hex);
    return drop_image(x, hex, out);
}

typedef int choose_fn(struct image_store *s, const struct prune *p, struct image_index *x,
                      struct image_removed *out);

/* Removes the images that CHOSEN drops from the index. The caller holds `ingest`. Returns 1 if any
 * was removed. */
static int remove_selected_images(struct image_store *s, const struct prune *p, choose_fn *chosen,
                                  struct image_removed *out, struct err *err) {
    const size_t before = out->deleted.n;
    struct image_index x = {0};
    uint64_t freed = 0;
    pthread_mutex_lock(&s->mutex);
    int r = image__index_copy(&s->index, &x);
    if (r == 0) r = chosen(s, p, &x, out);
    if (r < 0) (void) err_set(err, r, "cannot remove images");
    if (r == 0 && out->deleted.n > before) r = image__store_swap(s, &x, err);
    pthread_mutex_unlock(&s->mutex);
    image__index_fini(&x);
    if (r < 0 || out->deleted.n == before) return r;
    r = image__gc(s, &freed, err);
    out->freed_bytes += freed;
    return r < 0 ? r : 1;
}

bool image_store_is_low_on_space(const struct image_store *s) {
    struct disk_space d;
    return disk_space_read(s->path, &d) == 0 && disk_level(&d) != DISK_OK;
}

int image_prune(struct image_store *s, const struct image_prune *p, struct image_removed *ret,
                struct err *err) {
    struct image_removed out = {0};
    struct prune sets;
    int r = prune_init(&sets, p);
    pthread_mutex_lock(&s->ingest);
    r = r < 0 ? err_set(err, r, "cannot remove images")
              : remove_selected_images(s, &sets, drop_unused, &out, err);
    /* Remove one at a time: with shared layers, the freed space is known only afterwards. */
    bool more = r >= 0;
    while (more && (out.freed_bytes < p->excess_bytes ||
                    (p->while_low && image_store_is_low_on_space(s)))) {
        r = remove_selected_images(s, &sets, drop_oldest, &out, err);
        more = r > 0;
    }
    pthread_mutex_unlock(&s->ingest);
    map_fini(&sets.kept);
    map_fini(&sets.only);
    if (r < 0)
        image_removed_fini(&out);
    else
        *ret = out;
    return r < 0 ? r : 0;
}

uint64_t image_store_bytes_to_free(const struct image_store *s) {
    struct statvfs v;
    if (fstatvfs(s->dir, &v) < 0) return 0;
    return image__bytes_above_disk_limit((uint64_t) v.f_blocks * v.f_frsize,
                                         (uint64_t) v.f_bavail * v.f_frsize);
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

static int account_image(struct image_store *s, const struct image_index *x,
                         const struct image_usage *u, struct map *objects,
                         struct image_usage *add_to) {
    const char *hex = u->digest + PREFIX_LEN;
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

int image_usage(struct image_store *s, struct image_usage **ret, size_t *ret_n, uint64_t *ret_bytes,
                struct err *err) {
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
        r = account_image(s, &x, &u[i], &objects, NULL);
    }
    uint64_t bytes = sum_bytes_and_reset(&objects);
    for (size_t i = 0; r == 0 && i < n; i++) r = account_image(s, &x, &u[i], &objects, &u[i]);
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
