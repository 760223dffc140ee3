// SPDX-License-Identifier: Apache-2.0
#include "image_access.h"

#include <errno.h>
#include <string.h>

#include "leader.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/bind_image.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/tenants/state/tenants.h"

struct given {
    int64_t since_ms; /* the tenant is of then: another one had its name before */
    struct strv tags; /* "NAME:TAG@DIGEST" */
    struct strv digests;
    size_t next; /* once there are IMAGE_ACCESS_MAX: whose place is taken */
};

static void forget(struct given *g) {
    strv_fini(&g->digests);
    strv_fini(&g->tags);
    g->next = 0;
}

static struct given *find(const struct sched *s, const Orlop__Tenant *t) {
    struct given *g = map_get(&images_leader(s)->grants, t->name);
    return g && g->since_ms == t->created_unix_ms ? g : NULL;
}

/* Rows stay when their tenant has gone, until there are too many. */
static struct given *make(struct sched *s, const Orlop__Tenant *t) {
    struct map *all = &images_leader(s)->grants;
    struct given *g = map_get(all, t->name);
    const char *name;
    void *value;
    if (!g && map_len(all) >= TENANTS_MAX)
        for (size_t i = 0; map_next(all, &i, &name, &value);) {
            if (state_tenant(&s->state, name)) continue;
            forget(value);
            mem_free(map_del(all, name));
        }
    if (!g) {
        g = mem_zalloc(sizeof *g);
        if (!g || map_set(all, t->name, g) < 0) {
            mem_free(g);
            return NULL;
        }
    }
    if (g->since_ms != t->created_unix_ms) forget(g);
    g->since_ms = t->created_unix_ms;
    return g;
}

static bool is_bind_image(const struct state *s, const char *digest) {
    const Orlop__ImageName *m;
    for (size_t i = 0; (m = images_next(s, &i));)
        if (str_starts(m->name, BIND_IMAGE_PREFIX) && str_eq(m->digest, digest)) return true;
    return false;
}

void image_access_grant(struct sched *s, const char *tenant, const char *digest) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    struct given *g = t && *digest ? make(s, t) : NULL;
    if (!g || strv_has(&g->digests, digest) || is_bind_image(&s->state, digest)) return;
    if (g->digests.n < IMAGE_ACCESS_MAX) {
        (void) !strv_add(&g->digests, digest); /* without memory it is asked for again */
        return;
    }
    char *one = mem_strdup(digest);
    if (!one) return;
    mem_free(g->digests.v[g->next]);
    g->digests.v[g->next] = one;
    g->next = (g->next + 1) % IMAGE_ACCESS_MAX;
}

static char **find_tag(const struct given *g, const char *full) {
    for (size_t i = 0; g && i < g->tags.n; i++)
        if (str_starts(g->tags.v[i], full) && g->tags.v[i][strlen(full)] == '@')
            return &g->tags.v[i];
    return NULL;
}

void image_access_set_tag(struct sched *s, const char *tenant, const char *full,
                          const char *digest) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    struct given *g = t ? find(s, t) : NULL;
    if (!g || !strv_has(&g->digests, digest)) return;
    auto_free char *pinned = mem_printf("%s@%s", full, digest);
    if (!pinned || g->tags.n == IMAGE_ACCESS_MAX) strv_fini(&g->tags);
    char **old = find_tag(g, full);
    if (old) {
        mem_free(*old);
        *old = steal_ptr(&pinned);
    } else if (pinned) {
        (void) !strv_add(&g->tags, pinned); /* without the tag, an app keeps its image */
    }
}

const char *image_access_tag(const struct sched *s, const char *tenant, const char *full) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    char **tag = t ? find_tag(find(s, t), full) : NULL;
    return tag ? *tag : NULL;
}

void image_access_clear_tags(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&images_leader(s)->grants, &i, NULL, &value);)
        strv_fini(&((struct given *) value)->tags);
}

/* --- what it may run ------------------------------------------------------------------------- */

static int add_apps(const struct state *s, const char *tenant, struct map *ret) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        if (str_eq(a->spec->app->tenant, tenant)) r = images_of_app(a, ret);
    }
    return r;
}

static int add_files(const struct state *s, struct map *ret) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(s, &i));)
        if (m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE && !str_starts(m->name, BIND_IMAGE_PREFIX))
            r = map_set(ret, m->digest, m->digest);
    return r;
}

static int add_given(const struct given *g, struct map *ret) {
    int r = 0;
    for (size_t i = 0; g && !r && i < g->digests.n; i++)
        r = map_set(ret, g->digests.v[i], g->digests.v[i]);
    return r;
}

/* The digests of all that T may run are keys of RET, which borrows them. */
static int collect(const struct sched *s, const Orlop__Tenant *t, struct map *ret) {
    int r = add_apps(&s->state, t->name, ret);
    if (!r) r = add_files(&s->state, ret);
    return r ? r : add_given(find(s, t), ret);
}

bool image_access_has(const struct sched *s, const char *tenant, const char *digest) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    struct map may = {0};
    bool has = t && *digest && collect(s, t, &may) == 0 && map_get(&may, digest);
    map_fini(&may);
    return has;
}

struct check {
    const char *tenant;
    struct map may;
};

static int check_one(void *ctx, const Orlop__Service *d, const char *image, const char *digest,
                     struct err *why) {
    const struct check *c = ctx;
    if (map_get(&c->may, digest)) return 0;
    return err_say(why, -EPERM,
                   "service %s: tenant %s has no verified access to image %.200s; `orlop up` "
                   "verifies it with the tenant's registry credentials",
                   d->name, c->tenant, image);
}

int image_access_check(const struct sched *s, const Orlop__App *app, char *const *only,
                       size_t n_only, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(&s->state, app->tenant) : NULL;
    struct check c = {.tenant = app->tenant};
    if (!t) return 0; /* of nobody: the log says so */
    int r = collect(s, t, &c.may);
    r = r < 0 ? err_say(why, r, "out of memory")
              : tenants_images(app, only, n_only, check_one, &c, why);
    map_fini(&c.may);
    return r;
}

void image_access_fini(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&images_leader(s)->grants, &i, NULL, &value);) {
        forget(value);
        mem_free(value);
    }
    map_fini(&images_leader(s)->grants);
}
