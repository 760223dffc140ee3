// SPDX-License-Identifier: Apache-2.0
#include "index.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/state/rows.h"

struct sandbox_index {
    struct map tenants; /* name -> struct tenant_sandboxes */
    struct map active;  /* ID -> row */
};

static bool precedes(const Orlop__Sandbox *m, int64_t created_unix_ms, const char *id) {
    return m->created_unix_ms != created_unix_ms ? m->created_unix_ms < created_unix_ms
                                                 : strcmp(m->id, id) < 0;
}

size_t sandbox_index_position(const struct tenant_sandboxes *of, int64_t created_unix_ms,
                              const char *id) {
    size_t low = 0, high = of->ordered.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (precedes(of->ordered.v[middle], created_unix_ms, id))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* These parts are as large as a client makes them, and never change in place. */
static size_t size_of_settings(const Orlop__Sandbox *m) {
    return (m->settings ? orlop__sandbox_settings__get_packed_size(m->settings) : 0) +
           (m->program ? orlop__sandbox_program__get_packed_size(m->program) : 0);
}

static void free_tenant(void *value) {
    struct tenant_sandboxes *of = value;
    mem_free(of->ordered.v);
    mem_free(of);
}

static void remove_row(struct sandbox_index *x, const Orlop__Sandbox *m) {
    struct tenant_sandboxes *of = map_get(&x->tenants, m->tenant);
    const size_t at = sandbox_index_position(of, m->created_unix_ms, m->id);
    ensure(at < of->ordered.n && of->ordered.v[at] == m);
    of->ordered.n--;
    memmove(&of->ordered.v[at], &of->ordered.v[at + 1], (of->ordered.n - at) * sizeof(void *));
    of->bytes -= size_of_settings(m);
    if (!of->ordered.n) free_tenant(map_del(&x->tenants, m->tenant));
    map_del(&x->active, m->id);
}

static int add_row(struct sandbox_index *x, Orlop__Sandbox *m) {
    struct tenant_sandboxes *of = map_get(&x->tenants, m->tenant);
    if (!of && (!(of = mem_zalloc(sizeof *of)) || map_set(&x->tenants, m->tenant, of) < 0)) {
        mem_free(of);
        return -ENOMEM;
    }
    if (vec_reserve(&of->ordered, 1) < 0) return -ENOMEM;

    const size_t at = sandbox_index_position(of, m->created_unix_ms, m->id);
    memmove(&of->ordered.v[at + 1], &of->ordered.v[at], (of->ordered.n - at) * sizeof(void *));
    of->ordered.v[at] = m;
    of->ordered.n++;
    of->bytes += size_of_settings(m);

    const bool rests = m->phase == ORLOP__SANDBOX__PHASE__PAUSED && !m->moving;
    return rests ? 0 : map_set(&x->active, m->id, m);
}

int sandbox_index_replace(struct state *s, const Orlop__Sandbox *old, Orlop__Sandbox *m) {
    if (!s->sandbox_index && !(s->sandbox_index = mem_zalloc(sizeof *s->sandbox_index)))
        return -ENOMEM;
    if (old) remove_row(s->sandbox_index, old);
    return m ? add_row(s->sandbox_index, m) : 0;
}

void sandbox_index_free(struct state *s) {
    auto_free struct sandbox_index *x = steal_ptr(&s->sandbox_index);
    if (!x) return;
    rows_fini(&x->tenants, free_tenant);
    map_fini(&x->active);
}

const struct tenant_sandboxes *sandbox_index_of_tenant(const struct state *s, const char *tenant) {
    static const struct tenant_sandboxes none;
    const struct tenant_sandboxes *of =
        s->sandbox_index ? map_get(&s->sandbox_index->tenants, tenant) : NULL;
    return of ? of : &none;
}

Orlop__Sandbox *sandbox_index_next_active(const struct state *s, size_t *pos) {
    return s->sandbox_index ? map_next_value(&s->sandbox_index->active, pos) : NULL;
}
