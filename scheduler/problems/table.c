// SPDX-License-Identifier: Apache-2.0
#include "table.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "kinds.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

const char *problem_key(const Orlop__Problem *m, char buf[static PROBLEM_KEY_MAX]) {
    snprintf(buf, PROBLEM_KEY_MAX, "%s/%s/%s/%s%s%s", m->code, m->app, m->service, m->node,
             *m->limit ? "/" : "", m->limit);
    return buf;
}

static const char *scope_of(const Orlop__Problem *m, char buf[static TENANT_FULL_MAX]) {
    return tenant_full(m->tenant, *m->service ? m->app : "", buf);
}

static struct problem *problem_new(const Orlop__Problem *from) {
    Orlop__Problem m = *from;
    const char **fields[] = {&m.code, &m.severity, &m.tenant, &m.app,   &m.service,
                             &m.node, &m.text,     &m.remedy, &m.limit, &m.cause};
    size_t size = 0;
    for (size_t i = 0; i < array_len(fields); i++) size += strlen(*fields[i]) + 1;
    struct problem *p = mem_zalloc(sizeof *p + size);
    if (!p) return NULL;
    for (size_t i = 0, at = 0; i < array_len(fields); i++) {
        size_t n = strlen(*fields[i]) + 1;
        *fields[i] = memcpy(p->strings + at, *fields[i], n);
        at += n;
    }
    m.base = (ProtobufCMessage) PROTOBUF_C_MESSAGE_INIT(&orlop__problem__descriptor);
    p->m = m;
    return p;
}

static void free_scope(struct map *items) {
    void *p;
    for (size_t i = 0; map_next(items, &i, NULL, &p);) mem_free(p);
    map_fini(items);
    mem_free(items);
}

void problem_table_clear(struct problem_table *t) {
    void *items;
    for (size_t i = 0; map_next(&t->scopes, &i, NULL, &items);) free_scope(items);
    map_fini(&t->scopes);
}

struct problem *problem_table_next(const struct problem_table *t, struct problem_cursor *at) {
    void *items, *p;
    if (at->only) {
        items = map_get(&t->scopes, at->only);
        return items && map_next(items, &at->item, NULL, &p) ? p : NULL;
    }
    for (size_t i = at->scope; map_next(&t->scopes, &i, NULL, &items); at->scope = i, at->item = 0)
        if (map_next(items, &at->item, NULL, &p)) return p;
    return NULL;
}

struct problem *problem_table_find(const struct problem_table *t, const Orlop__Problem *m) {
    char scope[TENANT_FULL_MAX], key[PROBLEM_KEY_MAX];
    return problem_table_get(t, scope_of(m, scope), problem_key(m, key));
}

struct problem *problem_table_get(const struct problem_table *t, const char *scope,
                                  const char *key) {
    const struct map *items = map_get(&t->scopes, scope);
    return items ? map_get(items, key) : NULL;
}

struct problem *problem_table_put(struct problem_table *t, const Orlop__Problem *m) {
    char scope[TENANT_FULL_MAX], key[PROBLEM_KEY_MAX];
    struct map *items = map_get(&t->scopes, scope_of(m, scope));
    if (!items && (!(items = mem_zalloc(sizeof *items)) || map_set(&t->scopes, scope, items) < 0)) {
        mem_free(items);
        return NULL;
    }
    struct problem *old = map_get(items, problem_key(m, key)), *p = problem_new(m);
    if (!p || map_set(items, key, p) < 0) {
        mem_free(p);
        return NULL;
    }
    mem_free(old);
    p->open = p->present = true;
    return p;
}

void problem_table_remove(struct problem_table *t, const Orlop__Problem *m) {
    char scope[TENANT_FULL_MAX], key[PROBLEM_KEY_MAX];
    struct map *items = map_get(&t->scopes, scope_of(m, scope));
    if (!items) return;
    mem_free(map_del(items, problem_key(m, key)));
    if (!map_len(items)) free_scope(map_del(&t->scopes, scope));
}

int problem_table_add(struct problem_table *t, const Orlop__Problem *m, int64_t delay_ms,
                      int64_t now_ms) {
    const struct problem *old = problem_table_find(t, m);
    if (old && old->found) return 0;
    /* A warning that becomes critical is announced again. */
    bool was_open = old && old->open;
    const bool escalates =
        was_open && !str_eq(old->m.severity, m->severity) && str_eq(m->severity, PROBLEM_CRITICAL);
    int64_t first_ms = old ? old->first_ms : now_ms;
    int64_t since_ms = old ? old->m.since_unix_ms : m->since_unix_ms;
    struct problem *p = problem_table_put(t, m);
    if (!p) return -ENOMEM;
    p->m.since_unix_ms = since_ms;
    p->first_ms = first_ms;
    p->resolve_ms = now_ms + PROBLEM_RESOLVE_MS;
    p->found = true;
    p->open = was_open || now_ms - first_ms >= delay_ms;
    if (p->open && (!was_open || escalates) && t->notify) t->notify(t->ctx, &p->m, true);
    return 0;
}

void problem_table_end_pass(struct problem_table *t, const char *scope, int64_t now_ms) {
    struct map *items = map_get(&t->scopes, scope);
    const char *key;
    void *value;
    if (!items) return;
    for (size_t i = 0; map_next(items, &i, &key, &value);) {
        struct problem *p = value;
        p->present = p->found;
        p->found = false;
        if (p->present || (p->open && now_ms < p->resolve_ms)) continue;
        if (p->open && t->notify) t->notify(t->ctx, &p->m, false);
        mem_free(map_del(items, key));
    }
    if (!map_len(items)) free_scope(map_del(&t->scopes, scope));
}
