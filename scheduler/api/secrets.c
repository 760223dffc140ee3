// SPDX-License-Identifier: Apache-2.0
/* Handlers for secrets and configs. Responses never contain their data. */
#include <errno.h>
#include <openssl/crypto.h>

#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/secret_store.h"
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

static Orlop__ContentInfo *describe(const struct state *s, struct arena *a,
                                    const Orlop__StoredContent *c) {
    Orlop__ContentInfo *m = arena_alloc(a, sizeof *m);
    if (!m) return NULL;
    orlop__content_info__init(m);
    m->name = c->name;
    m->kind = arena_strdup(a, c->config ? "config" : "secret");
    m->size_bytes = c->data.len;
    m->created_unix_ms = c->created_unix_ms;
    m->labels = c->labels;
    m->n_labels = c->n_labels;
    m->apps = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof *m->apps);
    void *value;
    for (size_t i = 0; m->apps && map_next(&s->apps, &i, NULL, &value);)
        if (secret_store_is_used(value, c->tenant, c->config, c->name))
            m->apps[m->n_apps++] =
                (char *) (uintptr_t) tenant_bare(((const struct app *) value)->name);
    return m->apps && m->kind ? m : NULL;
}

void api__content_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ContentListRequest *r = (const void *) req;
    if (*r->name && !secret_store_find(&s->state, r->tenant, false, r->name) &&
        !secret_store_find(&s->state, r->tenant, true, r->name)) {
        bus_fail(stream, -ENOENT, "no such secret or config: %s", r->name);
        return;
    }
    struct arena a;
    arena_init(&a, API_BUDGET_BYTES);
    Orlop__ContentListAnswer m = ORLOP__CONTENT_LIST_ANSWER__INIT;
    m.contents = arena_alloc(&a, (map_len(&s->state.contents) + 1) * sizeof(void *));
    bool ok = m.contents != NULL;
    void *value;
    for (size_t i = 0; ok && map_next(&s->state.contents, &i, NULL, &value);) {
        const Orlop__StoredContent *c = ((const struct stored_content *) value)->m;
        if (!str_eq(r->tenant, c->tenant) || (*r->name && !str_eq(r->name, c->name))) continue;
        m.contents[m.n_contents] = describe(&s->state, &a, c);
        ok = m.contents[m.n_contents++] != NULL;
    }
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    arena_fini(&a);
}
