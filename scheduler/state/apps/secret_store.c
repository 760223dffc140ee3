// SPDX-License-Identifier: Apache-2.0
#include "secret_store.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"

enum {
    KEY_MAX = TENANT_FULL_MAX + 16,
    CONTENT_BUDGET = 4 << 20,
    LABELS_BYTES = 64 << 10, /* packed, with the name: they fit the budget however short each is */
    TENANT_LABELS_BYTES = 4 << 10,
    TENANT_CONTENTS_MAX = 100,
};

static const char *word(bool config) {
    return config ? "config" : "secret";
}

static const char *key_of(const char *tenant, bool config, const char *name,
                          char buf[static KEY_MAX]) {
    char full[TENANT_FULL_MAX];
    snprintf(buf, KEY_MAX, "%s %s", word(config), tenant_full(tenant, name, full));
    return buf;
}

const struct stored_content *secret_store_find(const struct state *s, const char *tenant,
                                               bool config, const char *name) {
    char key[KEY_MAX];
    return strlen(name) > CHECK_RESOURCE_NAME_MAX
               ? NULL
               : map_get(&s->contents, key_of(tenant, config, name, key));
}

void secret_store_free(struct stored_content *c) {
    if (!c) return;
    if (c->m && c->m->data.len) explicit_bzero(c->m->data.data, c->m->data.len);
    arena_fini(&c->arena);
    mem_free(c);
}

struct secret_store_size secret_store_max(const struct state *s) {
    static const struct secret_store_size before = {1000, 16 << 20};
    static const struct secret_store_size now = {SECRET_STORE_ITEMS_MAX, SECRET_STORE_BYTES};
    return s->rules < RULES_LARGER_LIMITS ? before : now;
}

struct secret_store_size secret_store_size_of_tenants(const struct state *s) {
    struct secret_store_size sum = {0};
    void *value;
    for (size_t i = 0; map_len(&s->tenants) && map_next(&s->contents, &i, NULL, &value);) {
        const Orlop__StoredContent *m = ((const struct stored_content *) value)->m;
        if (!*m->tenant) continue;
        sum.items++;
        sum.bytes += m->data.len;
    }
    return sum;
}

static size_t count_of(const struct state *s, const char *tenant) {
    size_t n = 0;
    void *value;
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);)
        n += str_eq(((const struct stored_content *) value)->m->tenant, tenant);
    return n;
}

static int check(const struct state *s, const Orlop__StoredContent *m, struct err *why) {
    int r = value_resource(m->name, why);
    if (r < 0) return r;
    if (m->data.len > CHECK_CONTENT_BYTES)
        return err_say(why, -EINVAL, "%s %s has %zu bytes; at most %d", word(m->config), m->name,
                       m->data.len, CHECK_CONTENT_BYTES);
    if (secret_store_find(s, m->tenant, m->config, m->name))
        return err_say(why, -EEXIST, "%s %s already exists: remove it, or choose another name",
                       word(m->config), m->name);
    if (*m->tenant && count_of(s, m->tenant) >= TENANT_CONTENTS_MAX)
        return err_say(why, -EDQUOT, "a tenant has at most %d secrets and configs",
                       TENANT_CONTENTS_MAX);
    const struct secret_store_size max = secret_store_max(s);
    if (map_len(&s->contents) >= max.items || s->contents_bytes + m->data.len > max.bytes)
        return err_say(why, -ENOSPC,
                       "the store has room for %zu secrets and configs, %zu MiB in all", max.items,
                       max.bytes >> 20);
    return 0;
}

int secret_store_restore(struct state *s, const Orlop__StoredContent *m, struct err *why) {
    char key[KEY_MAX];
    int r = check(s, m, why);
    if (r < 0) return r;
    struct stored_content *c = mem_zalloc(sizeof *c);
    if (!c) return -ENOMEM;
    arena_init(&c->arena, CONTENT_BUDGET);
    c->m = arena_copy(&c->arena, &m->base);
    if (!c->m)
        r = arena_error(&c->arena, word(m->config), why);
    else
        r = map_set(&s->contents, key_of(m->tenant, m->config, m->name, key), c);
    if (r < 0) {
        secret_store_free(c);
        return r;
    }
    s->contents_bytes += c->m->data.len;
    return 0;
}

static int may_create(const struct state *s, const Orlop__ContentCreateRequest *r,
                      Orlop__StoredContent *ret, struct err *why) {
    if (!r->content) return err_say(why, -EINVAL, "the request has no content");
    *ret = *r->content;
    ret->created_unix_ms = s->now_ms;
    ret->tenant = r->tenant;
    return s->admitted ? 0 : state_policy.check_secret(s, r->tenant, ret->data.len, why);
}

int secret_store_admit(const struct state *s, const Orlop__ContentCreateRequest *r,
                       struct err *why) {
    if (!r->content) return err_say(why, -EINVAL, "the request has no content");
    pb_forget_unknown(&r->content->base);
    Orlop__StoredContent bare = *r->content;
    bare.data.len = 0;
    int most = *r->tenant ? TENANT_LABELS_BYTES : LABELS_BYTES;
    if (protobuf_c_message_get_packed_size(&bare.base) > (size_t) most)
        return err_say(why, -EINVAL, "the labels of a %s may total at most %d KiB",
                       word(bare.config), most >> 10);
    int e = may_create(s, r, &bare, why);
    return e ? e : check(s, &bare, why);
}

int apply__content_create(struct state *s, const Orlop__ContentCreateRequest *r, struct err *why) {
    Orlop__StoredContent m;
    int e = may_create(s, r, &m, why);
    return e ? e : secret_store_restore(s, &m, why);
}

/* Returns the first nonzero result of VISIT. */
static int visit_manifest(const Orlop__App *app, secret_store_visitor *visit, void *ctx) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_secrets; i++)
        if (*app->secrets[i]->external) r = visit(ctx, false, app->secrets[i]->external);
    for (size_t i = 0; !r && i < app->n_configs; i++)
        if (*app->configs[i]->external) r = visit(ctx, true, app->configs[i]->external);
    return r;
}

int secret_store_visit_used(const struct app *a, secret_store_visitor *visit, void *ctx) {
    const struct spec *p;
    int r = 0;
    for (size_t i = 0; !r && (p = legacy_next_fallback(a, &i));)
        r = visit_manifest(p->app, visit, ctx);
    for (size_t i = 0; !r && (p = release_claim(a, i)); i++) r = visit_manifest(p->app, visit, ctx);
    return r;
}

static int is_wanted_content(void *wanted, bool config, const char *name) {
    const Orlop__StoredContent *m = wanted;
    return config == (m->config != 0) && str_eq(name, m->name);
}

bool secret_store_is_used(const struct app *a, const char *tenant, bool config, const char *name) {
    Orlop__StoredContent wanted = {.config = config, .name = name};
    return str_eq(a->spec->app->tenant, tenant) &&
           secret_store_visit_used(a, is_wanted_content, &wanted);
}

int secret_store_may_remove(const struct state *s, const Orlop__ContentRemoveRequest *r,
                            struct err *why) {
    const struct stored_content *c = secret_store_find(s, r->tenant, r->config, r->name);
    if (!c) return err_say(why, -ENOENT, "there is no %s %.255s", word(r->config), r->name);
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (secret_store_is_used(value, r->tenant, r->config, r->name))
            return err_say(why, -EBUSY, "%s %s is in use by app %s", word(r->config), r->name,
                           tenant_bare(((const struct app *) value)->name));
    return 0;
}

int apply__content_remove(struct state *s, const Orlop__ContentRemoveRequest *r, struct err *why) {
    int e = secret_store_may_remove(s, r, why);
    if (e < 0) return e;
    char key[KEY_MAX];
    struct stored_content *c = map_del(&s->contents, key_of(r->tenant, r->config, r->name, key));
    s->contents_bytes -= c ? c->m->data.len : 0;
    secret_store_free(c);
    return 0;
}

static int fill(const struct state *s, struct arena *a, const char *tenant, Orlop__Content ***list,
                size_t n, bool config, struct err *why) {
    Orlop__Content **filled = arena_alloc(a, (n + 1) * sizeof *filled);
    if (!filled) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        filled[i] = (*list)[i];
        if (!*filled[i]->external) continue;
        const struct stored_content *c = secret_store_find(s, tenant, config, filled[i]->external);
        if (!c)
            return err_say(why, -ENOENT,
                           "there is no %s %.255s: create it with `orlop secret create%s`",
                           word(config), filled[i]->external, config ? " --config" : "");
        Orlop__Content *one = arena_alloc(a, sizeof *one);
        if (!one) return -ENOMEM;
        *one = *filled[i];
        one->data = c->m->data;
        filled[i] = one;
    }
    *list = filled;
    return 0;
}

int secret_store_fill(const struct state *s, struct arena *a, Orlop__App *app, struct err *why) {
    int r = fill(s, a, app->tenant, &app->secrets, app->n_secrets, false, why);
    return r < 0 ? r : fill(s, a, app->tenant, &app->configs, app->n_configs, true, why);
}
