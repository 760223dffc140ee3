// SPDX-License-Identifier: Apache-2.0
/* There are three modes of rollback, each for the whole app or for named services:
 *
 *   file   the target, with the current values of variables and secrets (values.h) and route restrictions
 *   code   the current release, with the target's code
 *   all    the target
 *
 * Only a named service moves to other data. In the first two modes, only a named one goes back if it is a one-shot service,
 * or if it is ready-made software with data. */
#include "compose.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/model/data_mount.h"
#include "proto/model/revision.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/restrictions.h"
#include "scheduler/state/rules.h"
#include "service_parts.h"
#include "values.h"

struct composer {
    const struct rollback_input *in;
    struct draft draft;
    struct arena *arena;
    struct consequences *notes;
};

#define add_note(c, service, ...)                                                                  \
    consequence_add((c)->notes, CONSEQUENCE_NOTICE, service, NULL, __VA_ARGS__)

static bool is_stateful(const struct app *a, const Orlop__Service *def) {
    const struct service *svc = map_get(&a->services, def->name);
    return svc && release_is_stateful(svc, def);
}

static bool is_one_shot(const struct spec_service *service) {
    return service->once && !service->def->schedule;
}

/* Its older version may not understand what it has stored. The app's own code must, because it keeps serving during an update. */
static bool is_ready_made_with_data(const struct app *a, const struct spec_service *service) {
    const Orlop__Service *def = service->def;
    return !service->once && !def->schedule && is_stateful(a, def) &&
           !release_is_own_code(service->app, def);
}

static bool is_serving(const struct app *a, const struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    if (!svc) return false;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_serving(t) && spec_is_alike(t->def, def)) return true;
    return false;
}

const struct spec *rollback_current_spec(const struct app *a, const struct spec *accepted,
                                         const char *service) {
    const struct spec_service *running = spec_find(a->spec, service);
    if (!running) return accepted;

    const bool has_new_data = is_ready_made_with_data(a, running) ||
                              data_mount_find_moved(a->spec->app, accepted->app, service);
    return has_new_data && is_serving(a, running) ? a->spec : accepted;
}

static const struct spec *current_spec(const struct composer *c, const char *service) {
    return rollback_current_spec(c->in->app, c->in->accepted, service);
}

static Orlop__Service *keep_service(struct composer *c, const struct spec *current,
                                    const char *service) {
    Orlop__Service *def =
        draft_import_service(&c->draft, current, spec_find(current, service)->def);
    if (def) service_parts_use_data(&c->draft, def, current);
    return def;
}

/* Why NOW, the current definition of a service, must not return to OLD; or NULL. */
static const char *reason_to_keep(const struct composer *c, const struct spec_service *now,
                                  const struct spec_service *old) {
    if (c->in->named.n) return NULL;
    if (is_one_shot(now))
        return "a rollback runs no migration; to run the earlier one, name the service";
    if (!is_ready_made_with_data(c->in->app, now)) return NULL;
    if (data_mount_find_moved(now->app, old->app, now->def->name))
        return "it has moved to other volumes; to move it back, name the service";
    if (str_eq(now->def->image_digest, old->def->image_digest)) return NULL;
    return "its earlier image may not understand its data; to include it, name the service";
}

/* --- the whole app --------------------------------------------------------------------------- */

static void keep_data(struct composer *c, Orlop__Service *def) {
    const char *service = def->name;
    const struct spec *current = current_spec(c, service), *target = c->in->target;
    const char *path = data_mount_find_moved(current->app, target->app, service);
    if (!path) return;

    /* A database's new volume usually has a format that its old version cannot read. */
    const bool stays = is_ready_made_with_data(c->in->app, spec_find(current, service));
    if (stays)
        keep_service(c, current, service);
    else
        service_parts_use_data(&c->draft, def, current);
    add_note(c, service,
             "%s %s, because revision %" PRIu64
             " does not mount its data at %s; to move it anyway, name the service",
             service, stays ? "is not rolled back" : "keeps its volumes", target->revision, path);
}

/* OLD is a service of the target, and is in the draft. */
static void roll_back_file(struct composer *c, const struct spec_service *old) {
    const char *service = old->def->name;
    const struct spec *current = current_spec(c, service);
    const struct spec_service *now = spec_find(current, service);
    Orlop__Service *def = map_get(&c->draft.services, service);
    if (!def) return;

    if (!now && is_one_shot(old) && !c->in->named.n) {
        map_del(&c->draft.services, service);
        add_note(c, service, "%s does not return, because a rollback runs no migration", service);
        return;
    }
    values_keep(&c->draft, def, current);
    restrictions_keep(&c->draft, def, current);

    const char *reason = now ? reason_to_keep(c, now, old) : NULL;
    if (reason && (!is_one_shot(now) || service_parts_code_differs(now, old)))
        add_note(c, service, "%s is not rolled back, because %s", service, reason);
    if (reason)
        keep_service(c, current, service);
    else if (!c->in->named.n)
        keep_data(c, def);
}

/* Whether the target would use the data, port or name of DEF, which it does not have. Then the service was renamed. */
static bool has_predecessor(const struct composer *c, const struct spec *current,
                            const Orlop__Service *def) {
    const struct spec *target = c->in->target;
    for (size_t i = 0; i < target->app->n_services; i++) {
        const Orlop__Service *old = target->app->services[i];
        if (draft_services_collide(old, def) || draft_services_share_route(old, def) ||
            draft_takes_over_writable_mount(current, def, target, old->name))
            return true;
    }
    return false;
}

static void roll_back_added_service(struct composer *c, const char *service) {
    const struct spec *current = current_spec(c, service);
    const struct spec_service *now = spec_find(current, service);
    if (!now || !is_stateful(c->in->app, now->def)) return;

    const bool stays = c->in->mode == ROLLBACK_FILE && is_ready_made_with_data(c->in->app, now) &&
                       !has_predecessor(c, current, now->def);
    if (stays) {
        keep_service(c, current, service);
        add_note(c, service, "%s was added later, but stays because it has data", service);
    } else {
        add_note(c, service, "the rollback removes %s, which has data", service);
    }
}

static void compose_app(struct composer *c) {
    const struct spec *target = c->in->target;
    draft_init(&c->draft, target->app, c->arena);
    for (size_t i = 0; i < target->app->n_services; i++) {
        Orlop__Service *def = map_get(&c->draft.services, target->app->services[i]->name);
        if (c->in->mode == ROLLBACK_FILE)
            roll_back_file(c, &target->services[i]);
        else if (def)
            keep_data(c, def);
    }

    const Orlop__App *running = c->in->app->spec->app;
    for (size_t i = 0; i < running->n_services; i++)
        if (!spec_find(target, running->services[i]->name))
            roll_back_added_service(c, running->services[i]->name);
    draft_use_networks(&c->draft, target);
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

    for (size_t i = 0; c->in->mode == ROLLBACK_FILE && i < c->in->named.n; i++)
        roll_back_file(c, spec_find(c->in->target, c->in->named.v[i]));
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

/* Why NOW must keep its code, or NULL. The code alone never moves a database back to its earlier volume. */
static const char *reason_to_keep_code(const struct composer *c, const struct spec_service *now,
                                       const struct spec_service *old) {
    if (!old) return "it was added later";
    const bool has_moved = data_mount_find_moved(now->app, old->app, now->def->name);
    if (has_moved && is_ready_made_with_data(c->in->app, now))
        return "it has moved to other volumes";
    return reason_to_keep(c, now, old);
}

static void roll_back_code(struct composer *c, const char *service) {
    const struct spec *current = current_spec(c, service), *target = c->in->target;
    const struct spec_service *now = spec_find(current, service), *old = spec_find(target, service);
    if (!now) {
        add_note(c, service, "%s was removed, and --code-only does not add it again", service);
        return;
    }

    Orlop__Service *def = keep_service(c, current, service);
    if (!def || (old && spec_is_alike(now, old))) return;

    const char *reason = reason_to_keep_code(c, now, old);
    if (reason) {
        if (!old || service_parts_code_differs(now, old))
            add_note(c, service, "%s is not rolled back, because %s", service, reason);
        return;
    }

    service_parts_use_code(&c->draft, def, target);
    if (old && uses_other_ports(def, old->def))
        add_note(c, service,
                 "%s keeps its container ports, although revision %" PRIu64 " used others", service,
                 target->revision);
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
    struct composer c = {.in = in, .arena = arena, .notes = &ret->notes};
    if (in->mode == ROLLBACK_CODE && in->named.n)
        compose_code_of_services(&c);
    else if (in->mode == ROLLBACK_CODE)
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
