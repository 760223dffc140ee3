// SPDX-License-Identifier: Apache-2.0
#include "prune_lists.h"

#include <errno.h>

#include "image_names.h"
#include "proto/base/str.h"
#include "scheduler/fanout/fanout.h"
#include "state/image_holders.h"
#include "state/images.h"

int prune_lists_append_digests(struct arena *a, const struct map *digests, const char ***list,
                               size_t *n) {
    void *digest;
    *list = fanout_grow_array(a, *list, *n, map_len(digests));
    if (!*list) return -ENOMEM;
    for (size_t i = 0; map_next(digests, &i, NULL, &digest);) (*list)[(*n)++] = digest;
    return 0;
}

/* Keeps images whose tag is stored on an unavailable node; other nodes see them as untagged. */
static int keep_images_tagged_on_down_nodes(struct map *keep, const struct sched *s) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(&s->state, &i));)
        if (image_names_node_is_unavailable(s, m))
            r = map_set(keep, m->digest, str_writable(m->digest));
    return r;
}

struct superseded_search {
    struct arena *arena;
    int64_t now_ms;
    const struct map *required;
    struct map found; /* digest -> Orlop__SupersededImage */
};

static int add_if_superseded(void *ctx, const struct image_holder *h) {
    struct superseded_search *x = ctx;
    if (map_get(x->required, h->digest)) return 0;

    const uint64_t age_ms =
        x->now_ms > h->replaced_ms ? (uint64_t) (x->now_ms - h->replaced_ms) : 0;
    Orlop__SupersededImage *m = map_get(&x->found, h->digest);
    if (m) {
        if (age_ms < m->age_ms) m->age_ms = age_ms;
        return 0;
    }

    m = pb_new(x->arena, superseded_image);
    if (!m) return -ENOMEM;
    m->digest = h->digest;
    m->age_ms = age_ms;
    return map_set(&x->found, h->digest, m);
}

static int list_superseded(struct arena *a, struct sched *s, const struct map *required,
                           Orlop__ImagePruneRequest *q) {
    struct superseded_search x = {.arena = a, .now_ms = sched_now_ms(s), .required = required};
    int r = image_holders_visit(&s->state, HOLDER_OLD_REVISION | FORMER_HOLDER_REVISION,
                                add_if_superseded, &x);
    q->superseded = arena_alloc(a, (map_len(&x.found) + 1) * sizeof(void *));
    if (!q->superseded) r = -ENOMEM;

    void *m;
    for (size_t i = 0; !r && map_next(&x.found, &i, NULL, &m);)
        q->superseded[q->n_superseded++] = m;
    map_fini(&x.found);
    return r;
}

int prune_lists_add(struct arena *a, struct sched *s, Orlop__ImagePruneRequest *q) {
    struct map keep = {0};
    int r = 0;

    /* First the images that stay even on a full disk. */
    for (size_t i = 0; !r && i < q->n_keep; i++)
        r = map_set(&keep, q->keep[i], str_writable(q->keep[i]));
    if (!r)
        r = image_holders_visit(&s->state, HOLDERS_ALL & ~HOLDER_OLD_REVISION,
                                image_holders_add_digest, &keep);
    if (!r && !q->all) r = keep_images_tagged_on_down_nodes(&keep, s);

    q->n_keep = q->n_superseded = 0;
    if (!r && q->until_roomy) r = list_superseded(a, s, &keep, q);
    if (!r)
        r = image_holders_visit(&s->state, HOLDER_OLD_REVISION, image_holders_add_digest, &keep);
    if (!r) r = prune_lists_append_digests(a, &keep, &q->keep, &q->n_keep);
    map_fini(&keep);
    return r;
}
