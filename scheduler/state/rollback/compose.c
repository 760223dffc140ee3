// SPDX-License-Identifier: Apache-2.0
/* There are three kinds of rollback:
 *
 *   whole app   the target, but each service keeps its data
 *   services    the running manifest, with those services as the target has them
 *   code only   the current release, with the target's code in all services but databases */
#include "compose.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/base/image_name.h"
#include "proto/model/revision.h"
#include "proto/model/rollback_effects.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "service_parts.h"

struct composer {
    const struct rollback_input *in;
    struct draft draft;
    struct arena *arena;
    Orlop__AppRollbackPlan *plan;
};

static bool is_stateful(const struct app *a, const Orlop__Service *def) {
    const struct service *svc = map_get(&a->services, def->name);
    return svc && release_is_stateful(svc, def);
}

static bool has_dependents(const struct spec_service *service) {
    for (size_t i = 0; i < service->app->n_services; i++) {
        const Orlop__Service *other = service->app->services[i];
        for (size_t k = 0; k < other->n_depends_on; k++)
            if (str_eq(other->depends_on[k]->service, service->def->name)) return true;
    }
    return false;
}

/* Whether DEF depends on a long-running service, directly or through migrations. A database may have dependencies too,
 * but those are usually steps that prepare its files. Without memory the result is "no", which is the safe one. */
static bool depends_on_server(const struct spec *p, const Orlop__Service *def) {
    auto_strv struct strv reached = {0};
    for (size_t next = 0; def;) {
        for (size_t i = 0; i < def->n_depends_on; i++) {
            const struct spec_service *d = spec_find(p, def->depends_on[i]->service);
            if (!d || strv_has(&reached, d->def->name)) continue;
            if (!d->once) return true;
            if (strv_add(&reached, d->def->name) < 0) return false;
        }
        def = next < reached.n ? spec_find(p, reached.v[next++])->def : NULL;
    }
    return false;
}

/* A manifest does not say which services are databases. A stateful one counts as such unless it looks like the app's own
 * code: a wrong "yes" costs the user a second command, but a wrong "no" starts old software on new data. */
static bool is_database(const struct app *a, const struct spec *p, const char *name) {
    const struct spec_service *service = spec_find(p, name);
    const Orlop__Service *def = service->def;
    if (service->once || def->schedule || def->n_routes || !is_stateful(a, def)) return false;

    const bool is_built = image_name_is_default(def->image, service->app->name, def->name);
    const bool is_client = depends_on_server(p, def) && (is_built || !has_dependents(service));
    return !is_client;
}

static bool is_serving(const struct app *a, const struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    if (!svc) return false;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_serving(t) && spec_is_alike(t->def, def)) return true;
    return false;
}

/* The manifest that has the current definition of SERVICE. A rollback abandons the candidate, but not the data that its
 * containers have begun to write. */
static const struct spec *current_spec(const struct composer *c, const char *service) {
    const struct app *a = c->in->app;
    const struct spec_service *running = spec_find(a->spec, service);
    if (!running) return c->in->accepted;

    const bool has_new_data =
        is_database(a, a->spec, service) ||
        rollback_find_moved_mount(a->spec->app, c->in->accepted->app, service, c->arena);
    return has_new_data && is_serving(a, running) ? a->spec : c->in->accepted;
}

static Orlop__Service *keep_service(struct composer *c, const struct spec *current,
                                    const char *service) {
    Orlop__Service *def =
        draft_import_service(&c->draft, current, spec_find(current, service)->def);
    if (def) service_parts_use_data(&c->draft, def, current);
    return def;
}

/* --- the whole app --------------------------------------------------------------------------- */

static void keep_data(struct composer *c, const char *service) {
    const struct spec *current = current_spec(c, service), *target = c->in->target;
    const char *path = rollback_find_moved_mount(current->app, target->app, service, c->arena);
    Orlop__Service *def = map_get(&c->draft.services, service);
    if (!path || !def) return;

    /* A database's new volume usually has a format that its old version cannot read. */
    const bool stays = is_database(c->in->app, current, service);
    if (stays)
        keep_service(c, current, service);
    else
        service_parts_use_data(&c->draft, def, current);
    rollback_warn(c->plan, c->arena,
                  "%s %s, because revision %" PRIu64
                  " does not mount its data at %s; to move it anyway, name the service",
                  service, stays ? "is not rolled back" : "keeps its volumes", target->revision,
                  path);
}

static void compose_app(struct composer *c) {
    const struct spec *target = c->in->target;
    draft_init(&c->draft, target->app, c->arena);
    for (size_t i = 0; i < target->app->n_services; i++)
        keep_data(c, target->app->services[i]->name);
    draft_use_networks(&c->draft, target);

    const Orlop__App *running = c->in->app->spec->app;
    for (size_t i = 0; i < running->n_services; i++) {
        const Orlop__Service *def = running->services[i];
        if (!spec_find(target, def->name) && is_stateful(c->in->app, def))
            rollback_warn(c->plan, c->arena, "the rollback removes %s, which has data", def->name);
    }
}

/* --- named services -------------------------------------------------------------------------- */

/* A secret or config that a named service shares goes back for all its users, as with `up SERVICE`. */
static void keep_other_resources(struct composer *c, const Orlop__App *running) {
    const Orlop__App *target = c->in->target->app;
    const struct strv *named = &c->in->named;
    struct draft *d = &c->draft;

    for (size_t i = 0; i < running->n_secrets; i++)
        if (!revisions_services_need(target, named, "secret", running->secrets[i]->name))
            draft_put(d, &d->secrets, running->secrets[i]->name, running->secrets[i]);
    for (size_t i = 0; i < running->n_configs; i++)
        if (!revisions_services_need(target, named, "config", running->configs[i]->name))
            draft_put(d, &d->configs, running->configs[i]->name, running->configs[i]);
    for (size_t i = 0; i < running->n_volumes; i++)
        if (!revisions_services_need(target, named, "volume", running->volumes[i]->key))
            draft_put(d, &d->volumes, running->volumes[i]->key, running->volumes[i]);
    draft_add_definitions(d, running);
}

static void compose_services(struct composer *c) {
    const struct spec *running = c->in->app->spec;
    const Orlop__App *target = c->in->target->app;
    draft_init(&c->draft, target, c->arena);

    for (size_t i = 0; i < target->n_services; i++) {
        const char *name = target->services[i]->name;
        if (!strv_has(&c->in->named, name) && !spec_find(running, name))
            map_del(&c->draft.services, name);
    }

    bool has_others = false;
    for (size_t i = 0; i < running->app->n_services; i++) {
        if (strv_has(&c->in->named, running->app->services[i]->name)) continue;
        draft_put_service(&c->draft, running->app->services[i]);
        has_others = true;
    }
    if (has_others) keep_other_resources(c, running->app);
}

/* --- code only ------------------------------------------------------------------------------- */

static bool uses_other_ports(const Orlop__Service *now, const Orlop__Service *old) {
    for (size_t i = 0; i < now->n_routes; i++) {
        const Orlop__Route *route = draft_find_route(old, now->routes[i]);
        if (route && route->port != now->routes[i]->port) return true;
    }
    for (size_t i = 0; i < now->n_ports && i < old->n_ports; i++)
        if (now->ports[i]->target != old->ports[i]->target) return true;
    return false;
}

/* Why the code of SERVICE must stay as it is in CURRENT, or NULL. */
static const char *reason_to_keep_code(const struct composer *c, const struct spec *current,
                                       const char *service) {
    const struct spec *target = c->in->target;
    if (!spec_find(target, service)) return "it was added later";
    if (!is_database(c->in->app, current, service)) return NULL;
    if (rollback_find_moved_mount(current->app, target->app, service, c->arena))
        return "it has moved to other volumes";
    return c->in->named.n ? NULL : "it may be a database; to include it, name the service";
}

static void roll_back_code(struct composer *c, const char *service) {
    const struct spec *current = current_spec(c, service), *target = c->in->target;
    const struct spec_service *now = spec_find(current, service), *old = spec_find(target, service);
    if (!now) {
        rollback_warn(c->plan, c->arena, "%s was removed, and only a full rollback adds it again",
                      service);
        return;
    }

    Orlop__Service *def = keep_service(c, current, service);
    if (!def || (old && spec_is_alike(now, old))) return;

    const char *reason = reason_to_keep_code(c, current, service);
    if (reason) {
        if (!old || service_parts_code_differs(now, old))
            rollback_warn(c->plan, c->arena, "%s is not rolled back, because %s", service, reason);
        return;
    }

    service_parts_use_code(&c->draft, def, target);
    if (old && uses_other_ports(def, old->def))
        rollback_warn(c->plan, c->arena,
                      "%s keeps its container ports, although revision %" PRIu64 " used others",
                      service, target->revision);
}

static void compose_code_of_app(struct composer *c) {
    const Orlop__App *accepted = c->in->accepted->app, *target = c->in->target->app;
    draft_init(&c->draft, accepted, c->arena);
    for (size_t i = 0; i < accepted->n_services; i++)
        roll_back_code(c, accepted->services[i]->name);
    for (size_t i = 0; i < target->n_services; i++)
        if (!spec_find(c->in->accepted, target->services[i]->name))
            roll_back_code(c, target->services[i]->name);
    draft_use_networks(&c->draft, c->in->accepted);
}

static void compose_code_of_services(struct composer *c) {
    draft_init(&c->draft, c->in->app->spec->app, c->arena);
    for (size_t i = 0; i < c->in->named.n; i++) roll_back_code(c, c->in->named.v[i]);
    draft_use_networks(&c->draft, c->in->app->spec);
}

/* --- the result ------------------------------------------------------------------------------ */

int rollback_compose(const struct rollback_input *in, struct arena *arena, struct rollback *ret) {
    struct composer c = {.in = in, .arena = arena, .plan = &ret->plan};
    if (in->code_only && in->named.n)
        compose_code_of_services(&c);
    else if (in->code_only)
        compose_code_of_app(&c);
    else if (in->named.n)
        compose_services(&c);
    else
        compose_app(&c);

    Orlop__App app;
    if (draft_finish(&c.draft, &app) < 0) return -ENOMEM;
    app.n_repeated_migrations = 0;
    ret->manifest = arena_copy(arena, &app.base);
    return ret->manifest ? 0 : -ENOMEM;
}
