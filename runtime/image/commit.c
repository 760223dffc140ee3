// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/commit.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "runtime/image/query.h"

/* Whether an earlier pull stored all platforms of the index HEX. */
static bool has_multi_platform_index(const struct image_index *x, const char *hex) {
    for (size_t i = 0; i < x->n; i++)
        if (*hex && str_eq(x->v[i].index, hex)) return true;
    return false;
}

static int add_imported_entries(struct image_index *x, const struct image_index *found) {
    int r = 0;
    bool known = found->n && has_multi_platform_index(
                                 x, found->v[0].index); /* all entries come from one pull */
    for (size_t i = 0; r == 0 && i < found->n; i++) {
        struct image_entry e = found->v[i];
        if (e.if_known && !known) *e.index = 0;
        r = image__index_add(x, e.hex, e.size, e.type, e.name);
        if (r == 0) image__index_mark(x, &e);
    }
    return r;
}

static bool has_all_imported_images(const struct image_index *x, const struct image_index *found) {
    for (size_t i = 0; i < found->n; i++)
        if (!image__index_by_hex(x, found->v[i].hex)) return false;
    return true;
}

/* An image that the store already had is wanted again, and must not be collected before it is deployed. */
static void record_arrival(struct image_store *s, const struct image_index *found) {
    char digest[IMAGE_DIGEST_MAX] = "";
    for (size_t i = 0; i < found->n; i++) {
        if (i && str_eq(found->v[i].hex, found->v[i - 1].hex)) continue;
        snprintf(digest, sizeof digest, "sha256:%s", found->v[i].hex);
        image_use(s, digest);
        /* A copy from another node has no name. */
        if (found->v[i].name)
            image__index_set_requested(&s->index, found->v[i].hex, clock_unix_ms());
    }
}

/* Saving the index is the commit point. The caller holds the mutex. */
static int save_index_with_entries(struct image_store *s, const struct image_index *found,
                                   struct err *err) {
    struct image_index x = {0};
    int r = image__index_copy(&s->index, &x);
    if (r == 0) r = add_imported_entries(&x, found);
    if (r < 0) (void) err_set(err, r, "cannot write the index of the image store");
    if (r == 0) r = image__store_swap(s, &x, err);
    if (r == 0) record_arrival(s, found);
    image__index_fini(&x);
    return r;
}

/* Checks and publishes under one lock. A removal in between would leave names without blobs. */
int image__add_names_if_stored(struct image_store *s, const struct image_index *found,
                               struct err *err) {
    pthread_mutex_lock(&s->mutex);
    int r = has_all_imported_images(&s->index, found) ? save_index_with_entries(s, found, err)
                                                      : -ENOENT;
    pthread_mutex_unlock(&s->mutex);
    return r;
}

int image__import_commit(struct image_stage *g, const struct image_index *found,
                         struct image_info *ret, struct err *err) {
    struct image_store *s = g->store;
    if (found->n == 0) return err_set(err, -EINVAL, "the archive has no image");
    int r = image__stage_commit(g, err);
    pthread_mutex_lock(&s->mutex);
    if (r == 0) r = save_index_with_entries(s, found, err);
    pthread_mutex_unlock(&s->mutex);
    if (r == 0) return image__info(s, found->v[0].hex, false, ret, err);
    /* If this fails, the next removal or the next open collects the garbage. */
    if (image__gc(s, NULL, NULL) < 0) log_debug("image.gc", "import=failed");
    return r;
}
