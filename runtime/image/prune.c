// SPDX-License-Identifier: Apache-2.0
/* Removes sets of images: those that a prune request selects, and those of one class of garbage (eviction.h). Each
 * removal surveys the index once, so its time is linear in the number of names. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "proto/base/clock.h"
#include "proto/base/image_name.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "runtime/image/alias.h"
#include "runtime/image/eviction.h"
#include "runtime/image/store.h"

struct surveyed_image {
    char digest[IMAGE_DIGEST_MAX];
    struct garbage_image facts;
    bool has_tag, is_selected;
};

/* One entry for each image of the index. */
struct survey {
    struct surveyed_image *v;
    size_t n;
    struct map by_hex, in_use, kept, only;
};

static const char *hex_of(const struct surveyed_image *image) {
    return image->digest + strlen("sha256:");
}

static void survey_fini(struct survey *w) {
    map_fini(&w->by_hex);
    map_fini(&w->in_use);
    map_fini(&w->kept);
    map_fini(&w->only);
    mem_free(w->v);
}

static int read_request(struct survey *w, const struct image_store *s,
                        const struct image_prune *p) {
    int r = image__set_add(&w->kept, p->keep, p->n_keep);
    if (r == 0) r = image__set_add(&w->in_use, s->held.v, s->held.n);
    if (r == 0 && p->in_use) r = image__set_add(&w->in_use, p->in_use->v, p->in_use->n);
    return r == 0 && p->only ? image__set_add(&w->only, p->only->v, p->only->n) : r;
}

static struct surveyed_image *find_or_add_image(struct survey *w, const struct image_prune *p,
                                                const char *hex) {
    struct surveyed_image *image = map_get(&w->by_hex, hex);
    if (image) return image;

    image = &w->v[w->n++];
    snprintf(image->digest, sizeof image->digest, "sha256:%s", hex);
    const int64_t *superseded_ms = p->superseded ? map_get(p->superseded, image->digest) : NULL;
    const bool is_filtered_out = p->only && !map_get(&w->only, image->digest);
    image->facts = (struct garbage_image){
        .used = is_filtered_out || map_get(&w->in_use, image->digest),
        .held = map_get(&w->kept, image->digest) != NULL,
        .superseded = superseded_ms != NULL,
        .superseded_ms = superseded_ms ? *superseded_ms : 0,
    };
    return map_set(&w->by_hex, hex, image) < 0 ? NULL : image;
}

/* Requires the mutex. */
static int survey_index(struct survey *w, const struct image_store *s,
                        const struct image_prune *p) {
    w->v = mem_array(s->index.n + 1, sizeof *w->v);
    if (!w->v || read_request(w, s, p) < 0) return -ENOMEM;

    for (size_t i = 0; i < s->index.n; i++) {
        const struct image_entry *e = &s->index.v[i];
        struct surveyed_image *image = find_or_add_image(w, p, e->hex);
        if (!image) return -ENOMEM;

        const bool is_tag = e->name && !image__is_alias(e->name);
        image->has_tag |= is_tag;
        image->facts.has_built_tag |= is_tag && e->built;
        image->facts.has_own_tag |= is_tag && !e->built && !e->pulled;
        if (e->requested_ms > image->facts.requested_ms)
            image->facts.requested_ms = e->requested_ms;
        image->facts.used |= e->taken > p->takes;
        /* The leader lists an image only while a revision has it. If something holds it again, the list decides. */
        image->facts.superseded |= e->superseded && !image->facts.held;
    }
    return 0;
}

/* The config blob's mtime is the time of the image's arrival or last use (query.c). */
static int64_t read_last_use_ms(struct image_store *s, const char *hex) {
    struct image_manifest m = {0};
    struct stat st;
    if (image__store_manifest(s, hex, &m, NULL) < 0) return clock_unix_ms();
    const int r = fstatat(s->blobs, m.config.hex, &st, AT_SYMLINK_NOFOLLOW);
    image__manifest_fini(&m);
    return r < 0 ? clock_unix_ms() : st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;
}

/* --- selection --- */

static void select_for_prune(struct image_store *s, const struct image_prune *p, struct survey *w) {
    for (size_t i = 0; i < w->n; i++) {
        struct surveyed_image *image = &w->v[i];
        if (image->facts.used || image->facts.held || (image->has_tag && !p->all)) continue;

        const int64_t idle_ms =
            p->unused_ms ? clock_unix_ms() - read_last_use_ms(s, hex_of(image)) : 0;
        image->is_selected = idle_ms >= 0 && (uint64_t) idle_ms >= p->unused_ms;
    }
}

static bool is_garbage(struct image_store *s, struct surveyed_image *image,
                       enum image_garbage wanted) {
    /* The time of its last use costs a read, and can only rule an image out. */
    image->facts.last_use_ms = 0;
    if (image__classify_garbage(&image->facts, clock_unix_ms()) != wanted) return false;

    image->facts.last_use_ms = read_last_use_ms(s, hex_of(image));
    return image__classify_garbage(&image->facts, clock_unix_ms()) == wanted;
}

static void select_garbage(struct image_store *s, const struct image_prune *p, struct survey *w) {
    struct surveyed_image *oldest = NULL;
    for (size_t i = 0; i < w->n; i++) {
        struct surveyed_image *image = &w->v[i];
        if (!is_garbage(s, image, p->garbage)) continue;

        image->is_selected = !p->oldest_only;
        if (!oldest || image->facts.last_use_ms < oldest->facts.last_use_ms) oldest = image;
    }
    if (oldest) oldest->is_selected = true;
}

/* --- removal --- */

static int list_selected(const struct image_index *x, const struct survey *w,
                         struct image_removed *out) {
    int r = 0;
    for (size_t i = x->n; r == 0 && i-- > 0;) {
        const struct image_entry *e = &x->v[i];
        const struct surveyed_image *image = map_get(&w->by_hex, e->hex);
        if (image->is_selected && e->name && !image__is_alias(e->name))
            r = strv_add(&out->untagged, image_name_short(e->name));
    }
    for (size_t i = w->n; r == 0 && i-- > 0;)
        if (w->v[i].is_selected) r = strv_add(&out->deleted, w->v[i].digest);
    return r;
}

/* Drops the selected images from X. With P's list of superseded images, also stores which they are. Returns whether X has
 * changed. */
static bool update_entries(struct image_index *x, const struct survey *w,
                           const struct image_prune *p) {
    bool has_changed = false;
    size_t kept = 0;
    for (size_t i = 0; i < x->n; i++) {
        struct image_entry *e = &x->v[i];
        const struct surveyed_image *image = map_get(&w->by_hex, e->hex);
        const bool superseded = p->superseded ? image->facts.superseded : e->superseded;
        has_changed |= image->is_selected || superseded != e->superseded;
        e->superseded = superseded;
        if (image->is_selected)
            mem_free(e->name);
        else
            x->v[kept++] = *e;
    }
    x->n = kept;
    return has_changed;
}

/* Requires the mutex. */
static int remove_from_index(struct image_store *s, const struct image_prune *p,
                             struct image_removed *out, struct err *err) {
    struct survey w = {0};
    struct image_index x = {0};
    int r = survey_index(&w, s, p);
    if (r == 0) (p->garbage ? select_garbage : select_for_prune)(s, p, &w);
    if (r == 0) r = image__index_copy(&s->index, &x);
    if (r == 0) r = list_selected(&x, &w, out);
    if (r < 0)
        (void) err_set(err, r, "cannot remove images");
    else if (!p->dry_run && update_entries(&x, &w, p))
        r = image__store_swap(s, &x, err);
    image__index_fini(&x);
    survey_fini(&w);
    return r;
}

int image_prune(struct image_store *s, const struct image_prune *p, struct image_removed *ret,
                struct err *err) {
    struct image_removed out = {0};
    pthread_mutex_lock(&s->ingest);
    pthread_mutex_lock(&s->mutex);
    int r = remove_from_index(s, p, &out, err);
    pthread_mutex_unlock(&s->mutex);
    if (r == 0 && out.deleted.n && !p->dry_run) r = image__gc(s, &out.freed_bytes, err);
    pthread_mutex_unlock(&s->ingest);

    if (r < 0)
        image_removed_fini(&out);
    else
        *ret = out;
    return r;
}

uint64_t image_store_bytes_to_free(const struct image_store *s) {
    struct statvfs v;
    if (fstatvfs(s->dir, &v) < 0) return 0;
    return image__bytes_above_disk_limit((uint64_t) v.f_blocks * v.f_frsize,
                                         (uint64_t) v.f_bavail * v.f_frsize);
}
