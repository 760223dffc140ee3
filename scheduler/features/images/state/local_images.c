// SPDX-License-Identifier: Apache-2.0
#include "local_images.h"

#include <errno.h>

#include "images.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/bind_image.h"
#include "scheduler/state/rows.h"

enum { LOCAL_IMAGE_ROW_BYTES = 8192 };

/* --- which images are local --- */

struct local_filter {
    const struct state *state;
    struct map tagged; /* the digests that have a tag from a build, an import or `image tag` */
    struct map
        pullable; /* digest -> a name by which nodes can pull it; revisions repeat most images */
    struct image_holder last; /* the replicas of a service get the same result */
    bool last_is_local;
    image_holder_visitor *visit;
    void *ctx;
};

/* Depends only on the image's name and digest. */
static bool has_local_origin(const struct local_filter *f, const struct image_holder *h) {
    if (str_starts(h->image, BIND_IMAGE_PREFIX) || image_name_is_digest(h->image)) return true;

    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(h->image, &full, hex, NULL) < 0) return true;
    const Orlop__ImageName *tag = images_find(f->state, full);
    const Orlop__ImageOrigin origin = tag ? tag->origin : ORLOP__IMAGE_ORIGIN__IMAGE_ORIGIN_UNSET;
    if (origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY && str_eq(tag->digest, h->digest))
        return false;

    /* The tag's digest is not compared, because a newer build may have taken the name. */
    return origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE || map_get(&f->tagged, h->digest) ||
           map_get(&f->state->local_images, h->digest);
}

static bool is_local_image(struct local_filter *f, const struct image_holder *h) {
    if (h->service->never_pull) return true;
    if (*h->app->tenant && images_of_tenant(f->state, h->app->tenant, h->image)) return true;

    const char *pullable = map_get(&f->pullable, h->digest);
    if (pullable && str_eq(pullable, h->image)) return false;
    if (has_local_origin(f, h)) return true;

    (void) map_set(&f->pullable, h->digest, str_writable(h->image)); /* only a cache */
    return false;
}

static int visit_if_local(void *ctx, const struct image_holder *h) {
    struct local_filter *f = ctx;
    if (h->digest != f->last.digest) f->last_is_local = is_local_image(f, h);
    f->last = *h;
    return f->last_is_local ? f->visit(f->ctx, h) : 0;
}

int local_images_visit(const struct state *s, unsigned kinds, image_holder_visitor *visit,
                       void *ctx) {
    struct local_filter f = {.state = s, .visit = visit, .ctx = ctx};
    const Orlop__ImageName *tag;
    int r = 0;

    for (size_t i = 0; !r && (tag = images_next(s, &i));)
        if (tag->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE)
            r = map_set(&f.tagged, tag->digest, str_writable(tag->digest));
    if (!r) r = image_holders_visit(s, kinds, visit_if_local, &f);
    map_fini(&f.tagged);
    map_fini(&f.pullable);
    return r;
}

/* --- whether a node may try a registry --- */

struct pull_query {
    const struct state *state;
    const char *digest;
    bool is_held, may_pull, is_unnamed_build;
};

static int add_pull_permission(void *ctx, const struct image_holder *h) {
    struct pull_query *q = ctx;
    if (!str_eq(h->digest, q->digest)) return 0;

    q->is_held = true;
    q->may_pull |= !h->service->never_pull;
    /* A service without `image` gets a name that would refer to Docker Hub. */
    q->is_unnamed_build |= image_name_is_default(h->image, h->app->name, h->service->name) &&
                           images_find_imported(q->state, h->image, NULL);
    return 0;
}

bool local_images_forbid_pull(const struct state *s, const char *digest) {
    struct pull_query q = {.state = s, .digest = digest};
    ensure(image_holders_visit(s, HOLDERS_ALL, add_pull_permission, &q) == 0);
    return q.is_unnamed_build || (q.is_held && !q.may_pull);
}

/* --- the table --- */

int local_images_store(struct state *s, const Orlop__LocalImage *m, struct err *why) {
    char hex[IMAGE_HEX_MAX];
    void *row = NULL;
    if (m->n_nodes > LOCAL_IMAGE_NODES_MAX)
        return err_say(why, -EINVAL, "the record of an image has too many nodes");
    int r = image_digest_parse(m->digest, hex, why);
    if (!r && !m->remove)
        r = row_new(&m->base, LOCAL_IMAGE_ROW_BYTES, "the record of an image", &row, why);
    if (r < 0) return r;

    row_free(map_del(&s->local_images, m->digest));
    if (!row || map_set(&s->local_images, m->digest, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}
