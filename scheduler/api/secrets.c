// SPDX-License-Identifier: Apache-2.0
/* Handlers for secrets and configs. Responses never contain their data. */
#include <errno.h>
#include <openssl/crypto.h>

#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "proto/model/tenant.h"
#include "scheduler/state/apps/secret_store.h"
#include "write.h"

static bool has_label(const Orlop__StoredContent *m, const Orlop__KeyValue *label) {
    for (size_t i = 0; i < m->n_labels; i++)
        if (str_eq(m->labels[i]->key, label->key)) return str_eq(m->labels[i]->value, label->value);
    return false;
}

static bool is_same(const Orlop__StoredContent *have, const Orlop__StoredContent *sent) {
    bool same = have->n_labels == sent->n_labels && have->data.len == sent->data.len &&
                CRYPTO_memcmp(have->data.data, sent->data.data, sent->data.len) == 0;
    for (size_t i = 0; same && i < have->n_labels; i++) same = has_label(sent, have->labels[i]);
    return same;
}

/* It tells no more than who may create one finds out by mounting it. */
static void compare(const struct state *s, struct bus_stream *stream,
                    const Orlop__ContentCreateRequest *r) {
    static const Orlop__WriteAnswer same = ORLOP__WRITE_ANSWER__INIT;
    const Orlop__StoredContent *m = r->content;
    const struct stored_content *c = secret_store_find(s, r->tenant, m->config, m->name);
    const char *kind = m->config ? "config" : "secret";
    if (!c)
        bus_fail(stream, -ENOENT, "no such %s: %.255s", kind, m->name);
    else if (!is_same(c->m, m))
        bus_fail(stream, -EEXIST,
                 "%s %s already exists with different data or labels, and is immutable; choose "
                 "another name",
                 kind, m->name);
    else
        bus_respond_pb(stream, &same.base);
}

void api__content_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ContentCreateRequest *r = (const void *) req;
    if (r->compare && r->content)
        compare(&s->state, stream, r);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_CONTENT_CREATE, req, r->request);
}

struct content_listing {
    const struct state *state;
    struct arena *arena;
    struct index infos;    /* address of a struct stored_content -> its ContentInfo */
    const struct app *app; /* whose secrets and configs are being visited */
};

static int add_content(struct content_listing *l, const struct stored_content *stored,
                       Orlop__ContentListAnswer *out) {
    static char config[] = "config", secret[] = "secret";
    const Orlop__StoredContent *c = stored->m;
    Orlop__ContentInfo *m = out->contents[out->n_contents++] = arena_alloc(l->arena, sizeof *m);
    if (!m) return -ENOMEM;
    orlop__content_info__init(m);
    m->name = c->name;
    m->kind = c->config ? config : secret;
    m->size_bytes = c->data.len;
    m->created_unix_ms = c->created_unix_ms;
    m->labels = c->labels;
    m->n_labels = c->n_labels;
    return index_set(&l->infos, (uintptr_t) stored, m);
}

static int add_app_to_content(void *ctx, bool config, const char *name) {
    const struct content_listing *l = ctx;
    const char *app = tenant_bare(l->app->name);
    const struct stored_content *c = secret_store_find(l->state, l->app->owner.name, config, name);
    Orlop__ContentInfo *m = c ? index_get(&l->infos, (uintptr_t) c) : NULL;
    if (!m || (m->n_apps && m->apps[m->n_apps - 1] == app)) return 0;

    const bool is_full = (m->n_apps & (m->n_apps - 1)) == 0; /* it doubles at each power of two */
    if (is_full) {
        const char **apps = arena_alloc(l->arena, (2 * m->n_apps + 1) * sizeof *apps);
        if (!apps) return -ENOMEM;
        if (m->n_apps) memcpy(apps, m->apps, m->n_apps * sizeof *apps);
        m->apps = apps;
    }
    m->apps[m->n_apps++] = app;
    return 0;
}

/* Visits the store once, and then each app once. */
static int list_contents(const struct state *s, const Orlop__ContentListRequest *q, struct arena *a,
                         Orlop__ContentListAnswer *out) {
    struct content_listing l = {.state = s, .arena = a};
    void *value;
    out->contents = arena_alloc(a, (map_len(&s->contents) + 1) * sizeof *out->contents);
    int r = out->contents ? 0 : -ENOMEM;
    for (size_t i = 0; !r && map_next(&s->contents, &i, NULL, &value);) {
        const struct stored_content *c = value;
        if (str_eq(q->tenant, c->m->tenant) && (!*q->name || str_eq(q->name, c->m->name)))
            r = add_content(&l, c, out);
    }
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &value);) {
        l.app = value;
        if (str_eq(q->tenant, l.app->owner.name))
            r = secret_store_visit_used(l.app, add_app_to_content, &l);
    }
    index_fini(&l.infos);
    return r;
}

void api__content_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ContentListRequest *r = (const void *) req;
    if (*r->name && !secret_store_find(&s->state, r->tenant, false, r->name) &&
        !secret_store_find(&s->state, r->tenant, true, r->name)) {
        bus_fail(stream, -ENOENT, "no such secret or config: %s", r->name);
        return;
    }
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    Orlop__ContentListAnswer m = ORLOP__CONTENT_LIST_ANSWER__INIT;
    if (list_contents(&s->state, r, &a, &m) < 0) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    LIST_TRUNCATE(&m, contents, LIST_FIRST);
    bus_respond_pb(stream, &m.base);
}
