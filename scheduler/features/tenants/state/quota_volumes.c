// SPDX-License-Identifier: Apache-2.0
#include "quota_volumes.h"

#include <errno.h>

#include "proto/base/str.h"
#include "quota_math.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

/* One volume, by its expanded name. */
struct row {
    uint64_t size_bytes; /* the largest requested size */
    size_t copies;       /* existing copies on nodes */
    size_t fills;        /* new copies that swaps will create */
    bool wanted, everywhere;
    bool lacks_home; /* a replica may be placed on a node without a copy */
};

struct count {
    const struct state *s;
    struct arena arena;
    struct map rows;
    /* The first pass computes an upper bound without expanding names. The exact pass by name runs
     * only if that bound is small enough. */
    bool by_name;
    struct quota_volumes sum;
};

static void add_copies(struct count *c, uint64_t copies, uint64_t size_bytes) {
    c->sum.copies += copies;
    quota_add(&c->sum.bytes, size_bytes, copies);
}

static struct row *get_or_add_volume_row(struct count *c, const char *name) {
    struct row *r = map_get(&c->rows, name);
    if (r) return r;
    r = arena_alloc(&c->arena, sizeof *r);
    return r && map_set(&c->rows, name, r) == 0 ? r : NULL;
}

/* --- what apps want -------------------------------------------------------------------------- */

/* D is the service that mounts the volume, or NULL if it is only declared. */
static int record_desired_volume(struct count *c, const char *name, const Orlop__Volume *v,
                                 const Orlop__Service *d) {
    struct row *r = get_or_add_volume_row(c, name);
    if (!r) return -ENOMEM;
    r->wanted = true;
    if (v->size_bytes > r->size_bytes) r->size_bytes = v->size_bytes;
    if (d && quota_is_global(d)) r->everywhere |= !template_has(v->name, TEMPLATE_TASK_SLOT);
    if (d && !quota_is_global(d)) r->lacks_home = true;
    return 0;
}

/* For a global service, the slot is the node's number. */
static int count_mounted_volume(struct count *c, const Orlop__Volume *v, const Orlop__Service *d) {
    char name[TEMPLATE_VOLUME_MAX];
    bool each = template_has(v->name, TEMPLATE_TASK_SLOT);
    uint64_t replicas = quota_replicas(d, map_len(&c->s->nodes));
    void *node;
    int r = 0;
    if (!replicas) return 0;
    if (!c->by_name) {
        c->sum.n += each ? replicas : 1;
        add_copies(c, each || quota_is_global(d) ? replicas : 1, v->size_bytes);
    } else if (each && quota_is_global(d)) {
        for (size_t i = 0; !r && map_next(&c->s->nodes, &i, NULL, &node);)
            r = record_desired_volume(
                c, volname_of(v, d, ((const struct node *) node)->number, name), v, d);
    } else {
        for (uint32_t slot = 1; !r && slot <= (each ? replicas : 1); slot++)
            r = record_desired_volume(c, volname_of(v, d, slot, name), v, d);
    }
    return r;
}

static int count_declared_volume(struct count *c, const Orlop__Volume *v) {
    if (c->by_name) return record_desired_volume(c, v->name, v, NULL);
    c->sum.n++;
    add_copies(c, 1, v->size_bytes);
    return 0;
}

/* Counts the volumes that the service ONLY mounts, or all volumes of A if ONLY is NULL. */
static int count_app_volumes(struct count *c, const Orlop__App *a, const Orlop__Service *only) {
    struct map own = {0};
    int r = 0;
    for (size_t i = 0; i < a->n_volumes && !r; i++) {
        Orlop__Volume *v = a->volumes[i];
        if (!v->external) r = map_set(&own, v->key, v);
        if (!r && !v->external && !only && !strstr(v->name, "{{")) r = count_declared_volume(c, v);
    }
    for (size_t i = 0; i < a->n_services && !r; i++) {
        const Orlop__Service *d = a->services[i];
        for (size_t k = 0; (!only || d == only) && k < d->n_mounts && !r; k++) {
            const Orlop__Volume *v = map_get(&own, d->mounts[k]->source);
            if (v && d->mounts[k]->kind == ORLOP__MOUNT__KIND__VOLUME)
                r = count_mounted_volume(c, v, d);
        }
    }
    map_fini(&own);
    return r;
}

static int count_oneoff_volumes(struct count *c, const struct app *a) {
    int r = 0;
    map_each_while (!r, const struct service, svc, &a->services)
        if (svc->oneoff && !svc->removed && !rule_oneoff_over(svc))
            r = count_app_volumes(c, svc->oneoff->app, spec_find(svc->oneoff, svc->name)->def);
    return r;
}

/* A rolled-back service mounts the volumes of its old revision, with APP's replica count. If it was
 * global, it still has a copy on every node. */
static int count_rolled_back_volumes(struct count *c, const struct app *a, const Orlop__App *app) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        const struct service *svc = map_get(&a->services, app->services[i]->name);
        if (!rule_reverted_def(svc)) continue;
        Orlop__Service d = *rule_reverted_def(svc)->def, *one = &d;
        Orlop__App then = *svc->update.good->app;
        d.replicas = app->services[i]->replicas;
        if (!quota_is_global(&d)) d.mode = app->services[i]->mode;
        then.services = &one;
        then.n_services = 1;
        r = count_app_volumes(c, &then, &d);
    }
    return r;
}

/* A rollback or clone also creates volumes that no replica mounts. A move does not change their
 * number. */
static int count_swap_volumes(struct count *c, const char *tenant, const Orlop__Swap *w) {
    char own[TENANT_FULL_MAX];
    if (!c->by_name || w->kind == ORLOP__SWAP__KIND__MOVE || w->back ||
        w->phase > ORLOP__SWAP__PHASE__SWAPPING ||
        !tenant_same(tenant_full(tenant, "", own), w->app))
        return 0;
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (!*f->place->volume || !*f->tree) continue;
        struct row *r = get_or_add_volume_row(c, f->place->volume);
        if (!r) return -ENOMEM;
        r->wanted = true;
        /* Restoring a volume whose node is unavailable replaces that copy, and adds none. */
        r->fills += !*f->awaited && !locality_is_on(c->s, f->place->volume, f->node);
        if (f->limit_bytes > r->size_bytes) r->size_bytes = f->limit_bytes;
    }
    return 0;
}

static int count_desired_volumes(struct count *c, const char *tenant, struct quota_change next) {
    int r = next.app ? count_app_volumes(c, next.app, next.oneoff) : 0;
    map_each_while (!r, const struct app, a, &c->s->apps) {
        const Orlop__App *app = a->spec->app;
        if (a->removing || !str_eq(app->tenant, tenant)) continue;
        bool replaced = next.app && !next.oneoff && str_eq(app->name, next.app->name);
        if (!replaced) r = count_app_volumes(c, app, NULL);
        if (!r) r = count_oneoff_volumes(c, a);
        if (!r) r = count_rolled_back_volumes(c, a, replaced ? next.app : app);
    }
    const Orlop__Swap *w;
    for (size_t i = 0; !r && (w = snaps_next_swap(c->s, &i));) r = count_swap_volumes(c, tenant, w);
    return !r && next.swap ? count_swap_volumes(c, tenant, next.swap) : r;
}

/* --- what nodes have ------------------------------------------------------------------------- */

static int count_existing_copy(struct count *c, const char *key, const struct home *h) {
    char name[LOCALITY_COPY_MAX];
    size_t len = strcspn(key, "/");
    snprintf(name, sizeof name, "%.*s", (int) len, key);
    struct row *r = get_or_add_volume_row(c, name);
    if (!r) return -ENOMEM;
    r->copies++;
    if (!key[len]) r->lacks_home = false;
    add_copies(c, 1, h->size_bytes > r->size_bytes ? h->size_bytes : r->size_bytes);
    if (!r->wanted) c->sum.one = quota_first_of(c->sum.one, key);
    if (!r->wanted && h->size_bytes) c->sum.sized = quota_first_of(c->sum.sized, key);
    if (r->wanted && h->size_bytes > r->size_bytes)
        c->sum.shrunk = quota_first_of(c->sum.shrunk, key);
    return 0;
}

static int count_existing_copies(struct count *c, const char *tenant) {
    char own[TENANT_FULL_MAX];
    const char *key;
    void *home;
    int r = 0;
    tenant_full(tenant, "", own);
    for (size_t i = 0; !r && map_next(&c->s->homes, &i, &key, &home);) {
        if (tenant_same(own, key))
            r = count_existing_copy(c, key, home);
        else
            c->sum.of_others += tenant_of(key).set;
    }
    return r;
}

/* Counts the volume copies that apps need, and that no node has yet. */
static void count_copies_to_create(struct count *c) {
    size_t nodes = map_len(&c->s->nodes);
    map_each (const struct row, r, &c->rows) {
        c->sum.n++;
        if (r->copies < nodes && r->everywhere)
            add_copies(c, nodes - r->copies, r->size_bytes);
        else if (r->fills)
            add_copies(c, r->fills, r->size_bytes);
        else if (!r->copies || (r->copies < nodes && r->lacks_home))
            add_copies(c, 1, r->size_bytes);
    }
}

int quota_volumes_count(const struct state *s, const char *tenant, struct quota_change next,
                        struct quota_volumes *ret) {
    struct count c = {.s = s};
    arena_init(&c.arena, SIZE_MAX / 2); /* bounded by the known copies and the first pass */
    int r = count_desired_volumes(&c, tenant, next);
    c.by_name = c.sum.n <= STATE_HOMES_MAX;
    if (c.by_name) c.sum = (struct quota_volumes){0};
    if (!r && c.by_name) r = count_desired_volumes(&c, tenant, next);
    if (!r) r = count_existing_copies(&c, tenant);
    count_copies_to_create(&c);
    map_fini(&c.rows);
    arena_fini(&c.arena);
    if (!r) *ret = c.sum;
    return r;
}
