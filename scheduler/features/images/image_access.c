// SPDX-License-Identifier: Apache-2.0
#include "image_access.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "leader.h"
#include "proto/base/clock.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/bind_image.h"
#include "proto/model/tenant_image.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/images/state/tenant_tags.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "tag_moves.h"

enum { TAG_LOG_INTERVAL_MS = 60000 }; /* for a tag that has not moved */

/* A tenant's resolved tag, cached on the leader so that it is usable before its Raft entry commits. */
struct tag {
    int64_t resolved_ms;
    char digest[];
};

struct given {
    int64_t since_ms; /* the tenant's creation time; detects a reused tenant name */
    struct map tags;  /* "NAME:TAG" -> struct tag */
    struct strv digests;
    size_t next; /* index to overwrite once there are IMAGE_ACCESS_MAX digests */
};

static void clear_tags(struct given *g) {
    void *tag;
    for (size_t i = 0; map_next(&g->tags, &i, NULL, &tag);) mem_free(tag);
    map_fini(&g->tags);
}

static void clear_grants(struct given *g) {
    strv_fini(&g->digests);
    clear_tags(g);
    g->next = 0;
}

static struct given *find_grants(const struct sched *s, const Orlop__Tenant *t) {
    struct given *g = map_get(&images_leader(s)->grants, t->name);
    return g && g->since_ms == t->created_unix_ms ? g : NULL;
}

/* Entries of deleted tenants are only removed when the table is full. */
static struct given *find_or_add_grants(struct sched *s, const Orlop__Tenant *t) {
    struct map *all = &images_leader(s)->grants;
    struct given *g = map_get(all, t->name);
    const char *name;
    void *value;
    if (!g && map_len(all) >= TENANTS_MAX)
        for (size_t i = 0; map_next(all, &i, &name, &value);) {
            if (state_tenant(&s->state, name)) continue;
            clear_grants(value);
            mem_free(map_del(all, name));
        }
    if (!g) {
        g = mem_zalloc(sizeof *g);
        if (!g || map_set(all, t->name, g) < 0) {
            mem_free(g);
            return NULL;
        }
    }
    if (g->since_ms != t->created_unix_ms) clear_grants(g);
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
    struct given *g = t && *digest ? find_or_add_grants(s, t) : NULL;
    if (!g || strv_has(&g->digests, digest) || is_bind_image(&s->state, digest)) return;
    if (g->digests.n < IMAGE_ACCESS_MAX) {
        (void) strv_add(&g->digests, digest); /* on failure, access is verified again */
        return;
    }
    char *one = mem_strdup(digest);
    if (!one) return;
    mem_free(str_writable(g->digests.v[g->next]));
    g->digests.v[g->next] = one;
    g->next = (g->next + 1) % IMAGE_ACCESS_MAX;
}

/* Ignores a tag that is older than T, because it belongs to a removed tenant of the same name. */
static const Orlop__TenantTag *find_replicated_tag(const struct state *s, const Orlop__Tenant *t,
                                                   const char *full) {
    const Orlop__TenantTag *m = tenant_tags_find(s, t->name, full);
    return m && m->time_unix_ms >= t->created_unix_ms ? m : NULL;
}

static void propose_tenant_tag(struct sched *s, const Orlop__Tenant *t, const char *full,
                               const char *digest, const char *app) {
    const Orlop__TenantTag *was = find_replicated_tag(&s->state, t, full);
    Orlop__TenantTag m = ORLOP__TENANT_TAG__INIT;
    char hex[IMAGE_HEX_MAX];
    m.tenant = t->name;
    m.name = full;
    m.digest = digest;
    m.time_unix_ms = sched_now_ms(s);
    if (image_digest_parse(digest, hex, NULL) < 0) return;

    Orlop__TagMove move;
    const bool moved = tag_moves_next(s, (struct tag_key){t->name, full}, digest, app, &move);
    if (!moved && was && m.time_unix_ms < was->time_unix_ms + TAG_LOG_INTERVAL_MS) return;
    m.move = &move;

    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_TENANT_TAG;
    e.tenant_tag = &m;
    tag_moves_propose(s, &e);
}

void image_access_set_tag(struct sched *s, const char *tenant, const char *full, const char *digest,
                          const char *app) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    struct given *g = t ? find_grants(s, t) : NULL;
    if (!g || !strv_has(&g->digests, digest)) return;
    propose_tenant_tag(s, t, full, digest, app);
    mem_free(map_del(&g->tags, full));
    if (map_len(&g->tags) == IMAGE_ACCESS_MAX) clear_tags(g);
    size_t size = strlen(digest) + 1;
    struct tag *tag = mem_alloc(sizeof *tag + size);
    if (!tag) return;
    tag->resolved_ms = clock_mono_ms();
    memcpy(tag->digest, digest, size);
    if (map_set(&g->tags, full, tag) < 0) mem_free(tag);
}

const char *image_access_digest_of_tag(struct sched *s, const char *tenant, const char *full,
                                       uint64_t max_age_ms) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    const struct given *g = t ? find_grants(s, t) : NULL;
    const struct tag *tag = g ? map_get(&g->tags, full) : NULL;
    if (tag)
        return (uint64_t) (clock_mono_ms() - tag->resolved_ms) <= max_age_ms ? tag->digest : NULL;
    const Orlop__TenantTag *m = t ? find_replicated_tag(&s->state, t, full) : NULL;
    return m && (uint64_t) (sched_now_ms(s) - m->time_unix_ms) <= max_age_ms ? m->digest : NULL;
}

bool image_access_any_tenant_has_tag(struct sched *s, const char *full) {
    void *t;
    for (size_t i = 0; map_next(&s->state.tenants, &i, NULL, &t);)
        if (image_access_digest_of_tag(s, ((const Orlop__Tenant *) t)->name, full, UINT64_MAX))
            return true;
    return false;
}

void image_access_clear_tags(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&images_leader(s)->grants, &i, NULL, &value);) clear_tags(value);
}

/* --- images that a tenant may run ------------------------------------------------------------- */

static int add_app_images(const struct state *s, const char *tenant, struct map *ret) {
    int r = 0;
    map_each_while (!r, const struct app, a, &s->apps)
        if (str_eq(a->spec->app->tenant, tenant))
            r = image_holders_visit_app(a, HOLDERS_ALL, image_holders_add_digest, ret);
    return r;
}

static bool is_available_to(const Orlop__ImageName *m, const char *tenant) {
    if (image_name_is_of_tenant(m->name)) return tenant_image_is_of(m->name, tenant);
    return m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE && !str_starts(m->name, BIND_IMAGE_PREFIX);
}

static int add_imported_images(const struct state *s, const char *tenant, struct map *ret) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(s, &i));)
        if (is_available_to(m, tenant)) r = map_set(ret, m->digest, str_writable(m->digest));
    return r;
}

static int add_granted_images(const struct given *g, struct map *ret) {
    int r = 0;
    for (size_t i = 0; g && !r && i < g->digests.n; i++)
        r = map_set(ret, g->digests.v[i], str_writable(g->digests.v[i]));
    return r;
}

static int add_pulled_images(const struct state *s, const Orlop__Tenant *t, struct map *ret) {
    const Orlop__TenantTag *m;
    int r = 0;
    for (size_t i = 0; !r && (m = tenant_tags_next(s, &i));)
        if (str_eq(m->tenant, t->name) && m->time_unix_ms >= t->created_unix_ms)
            r = map_set(ret, m->digest, str_writable(m->digest));
    return r;
}

/* Adds the digests of all images that T may run to RET. The values are borrowed. */
static int collect_allowed_images(const struct sched *s, const Orlop__Tenant *t, struct map *ret) {
    int r = add_app_images(&s->state, t->name, ret);
    if (!r) r = add_imported_images(&s->state, t->name, ret);
    if (!r) r = add_pulled_images(&s->state, t, ret);
    return r ? r : add_granted_images(find_grants(s, t), ret);
}

bool image_access_has(const struct sched *s, const char *tenant, const char *digest) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant);
    struct map may = {0};
    bool has = t && *digest && collect_allowed_images(s, t, &may) == 0 && map_get(&may, digest);
    map_fini(&may);
    return has;
}

struct check {
    const char *tenant;
    struct map may;
};

static int check_image_allowed(void *ctx, const Orlop__Service *d, const char *image,
                               const char *digest, struct err *why) {
    const struct check *c = ctx;
    if (map_get(&c->may, digest)) return 0;
    return err_say(why, -EPERM,
                   "service %s: tenant %s has no verified access to image %.200s; `orlop up` "
                   "verifies it with the tenant's registry credentials",
                   d->name, c->tenant, image);
}

int image_access_check(const struct sched *s, const Orlop__App *app, const char *const *only,
                       size_t n_only, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(&s->state, app->tenant) : NULL;
    struct check c = {.tenant = app->tenant};
    if (!t) return 0; /* no tenant, or an unknown one, which apply rejects */
    int r = collect_allowed_images(s, t, &c.may);
    r = r < 0 ? err_say(why, r, "out of memory")
              : tenants_for_each_image(app, only, n_only, check_image_allowed, &c, why);
    map_fini(&c.may);
    return r;
}

void image_access_fini(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&images_leader(s)->grants, &i, NULL, &value);) {
        clear_grants(value);
        mem_free(value);
    }
    map_fini(&images_leader(s)->grants);
}
