// SPDX-License-Identifier: Apache-2.0
#include "list_images.h"

#include <errno.h>

#include "scheduler/features/backups/state/coverage.h"
#include "scheduler/features/images/leader.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/images/state/local_images.h"
#include "scheduler/features/snapshots/state/pb_list.h"

struct selected_image {
    struct image_holder first;
    unsigned holders; /* their kinds */
};

struct image_listing {
    const struct state *state;
    const Orlop__DataListRequest *request;
    struct arena *arena;
    struct map selected; /* by digest */
};

static bool selects_holder(const struct image_listing *x, const struct image_holder *h) {
    const struct tenant_id tenant = tenant_of(x->request->app);
    const char *app = tenant_bare(x->request->app);
    if (!*x->request->app) return true;
    if (!str_eq(tenant.name, h->app->tenant) || (*app && !str_eq(app, h->app->name))) return false;

    /* An image that an administrator shares is not a tenant's data. */
    return !tenant.set || !images_find_imported(x->state, h->image, h->digest);
}

static int select_image(void *ctx, const struct image_holder *h) {
    struct image_listing *x = ctx;
    if (!selects_holder(x, h)) return 0;

    struct selected_image *image = map_get(&x->selected, h->digest);
    if (!image) {
        image = arena_alloc(x->arena, sizeof *image);
        if (!image || map_set(&x->selected, h->digest, image) < 0) return -ENOMEM;
        *image = (struct selected_image){.first = *h};
    }
    image->holders |= h->kind;
    return 0;
}

/* The requested node if it has a copy, or without such a request preferably one that is up. NULL: there is none. */
static const struct node *choose_listed_node(const struct image_listing *x,
                                             const struct image_locations *all) {
    const struct image_location *l;
    const struct node *best = NULL;
    for (size_t i = 0; (l = image_locations_next_copy(all, &i));) {
        const bool is_selected = !*x->request->node || str_eq(x->request->node, l->node);
        if (is_selected && !(best && best->up)) best = state_node(x->state, l->node);
    }
    return best;
}

static const char *image_entry_state(const struct image_locations *all, const struct node *n,
                                     unsigned holders) {
    if (image_locations_is_missing(all)) return "missing";
    if (n && !n->up) return "node down";
    return holders & (HOLDER_CONTAINER | HOLDERS_DEPLOYED) ? "in use" : "held";
}

static void add_image_backup(const struct state *s, const struct selected_image *image,
                             Orlop__DataInfo *m) {
    const Orlop__BackupState *backups = backups_get(s);
    const Orlop__BackupImages *saved = backups ? backups->record->images : NULL;

    if (saved && pb_list_has(saved->digests, saved->n_digests, image->first.digest)) {
        m->backup = saved->backup;
        m->backup_unix_ms = saved->time_unix_ms;
    }
    if (!(image->holders & (COVERAGE_REQUIRED_HOLDERS | COVERAGE_OPTIONAL_HOLDERS)))
        m->excluded = "only earlier revisions or snapshots need it";
    m->backup_known = saved || !backups || !backups->record->attempt || *m->excluded;
}

static Orlop__DataInfo *describe_image_entry(const struct image_listing *x,
                                             const struct selected_image *image,
                                             const struct tracked_image *tracked,
                                             const struct node *n) {
    const struct image_holder *h = &image->first;
    const char *owner = tenant_of(x->request->app).set ? "" : h->app->tenant;
    char label[IMAGE_LABEL_MAX], app[TENANT_FULL_MAX];
    struct arena *a = x->arena;
    Orlop__DataInfo *m = pb_new(a, data_info);
    if (!m) return NULL;

    m->kind = "image";
    m->name = arena_strdup(a, image_copies_label(h->image, h->digest, label));
    if (h->kind != HOLDER_TEMPLATE) m->app = arena_strdup(a, tenant_full(owner, h->app->name, app));
    m->state = arena_strdup(a, image_entry_state(&tracked->locations, n, image->holders));
    m->size_known = tracked->size_bytes != 0;
    m->size_bytes = tracked->size_bytes;

    /* `drain` and `node rm` send such a request, and warn that each entry with a backup must be restored. */
    const bool is_for_node_removal = *x->request->node && !x->request->sizes;
    if (!is_for_node_removal) add_image_backup(x->state, image, m);
    if (!n) return m;

    const struct image_location *l;
    m->node = arena_strdup(a, n->name);
    for (size_t i = 0; (l = image_locations_next_copy(&tracked->locations, &i));)
        if (!str_eq(l->node, n->name)) PB_LIST_ADD_WORD(a, m, copies, l->node);
    return m;
}

int data_list_add_images(const struct sched *s, const Orlop__DataListRequest *q, size_t max_entries,
                         struct arena *a, Orlop__DataList *out) {
    struct image_listing x = {.state = &s->state, .request = q, .arena = a};
    struct image_copies *copies = &images_leader(s)->copies;
    const char *digest;
    void *image;
    int r = image_copies_scan(copies, 0);
    if (!r) r = local_images_visit(&s->state, HOLDERS_ALL, select_image, &x);

    for (size_t i = 0; !r && map_next(&x.selected, &i, &digest, &image);) {
        const struct tracked_image *tracked = map_get(&copies->images, digest);
        const struct node *n = tracked ? choose_listed_node(&x, &tracked->locations) : NULL;
        if (!tracked || (*q->node && !n)) continue;
        if (out->n_entries < max_entries)
            PB_LIST_ADD(a, out, entries, describe_image_entry(&x, image, tracked, n));
        else
            out->omitted++;
    }
    map_fini(&x.selected);
    return r;
}
