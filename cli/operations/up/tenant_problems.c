// SPDX-License-Identifier: Apache-2.0
#include "tenant_problems.h"

#include <errno.h>
#include <stdio.h>

#include "cli/client/hint.h"
#include "cli/output/render.h"
#include "client_binds.h"
#include "proto/base/mem.h"
#include "proto/validate/check_service.h"

struct problem_list {
    const struct app_images *how;
    const char *service;
    struct strv lines;
};

static bool add_problem(void *ctx, const char *text) {
    struct problem_list *l = ctx;
    auto_free char *path = need(mem_printf("services.%s", l->service));
    const char *file;
    unsigned line, column;
    auto_free char *place = compose_locate(l->how->project, path, &file, &line, &column)
                                ? need(mem_printf("%s:%u:%u: ", file, line, column))
                                : NULL;
    auto_free char *whole =
        need(mem_printf("%sservice %s: %s", place ? place : "", l->service, text));
    if (!strv_has(&l->lines, whole)) ensure(strv_add(&l->lines, whole) == 0);
    return true;
}

static const Orlop__Tenant *fetch_own_tenant(struct client *c, struct arena *a) {
    Orlop__TenantListRequest q = ORLOP__TENANT_LIST_REQUEST__INIT;
    const Orlop__TenantListAnswer *m;
    if (client_try(c, ORLOP__METHOD__TENANT_LIST, &q, a, &m, NULL) < 0) return NULL;
    return m->own && m->n_tenants == 1 ? m->tenants[0]->wanted : NULL;
}

static void check_no_build_needed(struct problem_list *l, const Orlop__Service *s,
                                  struct arena *a) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageInfo *response;
    q.name = s->image;
    if (!compose_pull_of(l->how->project, s->name).built || l->how->no_build ||
        (!l->how->build && client_try(l->how->client, ORLOP__METHOD__IMAGE_RESOLVE, &q, a,
                                      &response, NULL) != -ENOENT))
        return;
    auto_free char *text =
        need(mem_printf("a tenant cannot build; build elsewhere, and use a registry or `%s image "
                        "import FILE %s`",
                        hint_command(), s->image));
    (void) add_problem(l, text);
}

static void check_required_resource_limits(struct problem_list *l, const Orlop__Tenant *t,
                                           const Orlop__Resources *r) {
    if (t->cpu_millis && !t->default_cpu_millis && !(r && r->cpu_limit_millis))
        (void) add_problem(l, "the tenant's CPU quota requires `cpus`");
    if (t->memory_bytes && !t->default_memory_bytes && !(r && r->memory_limit_bytes))
        (void) add_problem(l, "the tenant's memory quota requires `mem_limit`");
}

static void check_service(struct problem_list *l, const Orlop__Tenant *t, Orlop__App app,
                          Orlop__Service s, struct arena *a) {
    Orlop__Mount **mounts = need(arena_alloc(a, (s.n_mounts + 1) * sizeof *mounts));
    size_t n = 0;
    for (size_t i = 0; i < s.n_mounts; i++)
        if (!client_binds_can_send(l->how, &app, &s, s.mounts[i])) mounts[n++] = s.mounts[i];
    s.mounts = mounts;
    s.n_mounts = n;
    app.tenant = t->name;
    if (*t->isolation && *s.isolation && !str_eq(s.isolation, t->isolation))
        (void) add_problem(l, "the tenant does not allow this `isolation`; remove that key");
    if (*t->isolation) s.isolation = t->isolation;
    check_no_build_needed(l, &s, a);
    (void) check_tenant_restrictions(&app, &s, add_problem, l);
    check_required_resource_limits(l, t, s.resources);
}

void tenant_problems_print(const struct app_images *how, const Orlop__App *app) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct problem_list l = {.how = how};
    const Orlop__Tenant *t = fetch_own_tenant(how->client, &a);
    for (size_t i = 0; t && i < app->n_services; i++) {
        l.service = app->services[i]->name;
        if (!how->only->n || strv_has(how->only, l.service))
            check_service(&l, t, *app, *app->services[i], &a);
    }
    if (t && l.lines.n > 1) {
        render_message("orlop: the file has %zu problems for tenant %s:", l.lines.n, t->name);
        for (size_t i = 0; i < l.lines.n; i++) render_message("  %s", l.lines.v[i]);
    }
    strv_fini(&l.lines);
}
