// SPDX-License-Identifier: Apache-2.0
/* Cached per-tenant image usage for `orlop tenant ls`. One thread pool job refreshes it on request if the store
 * changed. */
#include "agent/images/internal.h"
#include "proto/base/mem.h"

struct images_use {
    struct workq_job job;
    struct agent_images *owner;
    bool measuring; /* the thread pool owns MEASURED and RESULT meanwhile */
    struct image_taken measured;
    int result;
    uint64_t changes; /* the store's change counter when the last measurement began */
    struct arena arena;
    Orlop__ImageUse *report; /* in ARENA; NULL: nothing is measured yet */
    uint64_t serial;         /* incremented when REPORT is replaced */
};

static Orlop__ImageUse *build_report(const struct map *tenants, struct arena *a) {
    Orlop__ImageUse *m = arena_alloc(a, sizeof *m);
    const char *tenant;
    void *bytes;
    if (!m) return NULL;
    orlop__image_use__init(m);
    if (!(m->tenants = arena_alloc(a, (map_len(tenants) + 1) * sizeof(void *)))) return NULL;
    for (size_t i = 0; map_next(tenants, &i, &tenant, &bytes);) {
        Orlop__ImageUse__Of *of = m->tenants[m->n_tenants++] = arena_alloc(a, sizeof *of);
        if (!of) return NULL;
        orlop__image_use__of__init(of);
        of->bytes = *(const uint64_t *) bytes;
        if (!(of->tenant = arena_strdup(a, tenant))) return NULL;
        str_writable(of->tenant)[strcspn(tenant, "@")] = 0;
    }
    return m;
}

static void measure_tenants(void *ctx) {
    struct images_use *u = ctx;
    u->result = image_tenant_usage_measure(u->owner->store, &u->measured);
}

static void on_measured(void *ctx) {
    struct images_use *u = ctx;
    u->measuring = false;
    u->report = NULL; /* if it stays NULL, the next request measures again */
    arena_fini(&u->arena);
    arena_init(&u->arena, AGENT_IMAGES_ANSWER_MAX);
    if (u->result == 0) u->report = build_report(&u->measured.tenants, &u->arena);
    u->serial++;
    agent_images__unref(u->owner);
}

Orlop__ImageUse *agent_images_tenant_usage(struct agent_images *a, uint64_t *ret_serial) {
    if (!a->use && (a->use = mem_zalloc(sizeof *a->use))) arena_init(&a->use->arena, 0);
    struct images_use *u = a->use;
    if (!u) return NULL;
    uint64_t changes = image_tenant_usage_generation(a->store);
    if (!u->measuring && (!u->report || u->changes != changes)) {
        u->owner = a;
        u->changes = changes;
        u->measuring = true;
        a->refs++;
        workq_queue(&a->walks, &u->job, "", measure_tenants, on_measured, u);
    }
    *ret_serial = u->serial;
    return u->report;
}

void agent_images__free_tenant_usage(struct agent_images *a) {
    if (!a->use) return;
    image_tenant_usage_fini(&a->use->measured);
    arena_fini(&a->use->arena);
    mem_free(a->use);
}
