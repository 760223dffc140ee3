// SPDX-License-Identifier: Apache-2.0
#include "rollback_effects.h"

#include <stdarg.h>
#include <stdio.h>

#include "bind_image.h"
#include "docker_socket.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "revision.h"

enum { WARNINGS_MAX = 1000, WARNING_BYTES = 1024, NAMES_PER_LINE_BYTES = 200 };

void rollback_warn(Orlop__AppRollbackPlan *plan, struct arena *a, const char *fmt, ...) {
    if (!plan->warnings) plan->warnings = arena_alloc(a, WARNINGS_MAX * sizeof *plan->warnings);
    if (!plan->warnings || plan->n_warnings == WARNINGS_MAX) return;

    char text[WARNING_BYTES];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    if (strv_has(&(struct strv){.v = plan->warnings, .n = plan->n_warnings}, text)) return;

    const bool is_last = plan->n_warnings == WARNINGS_MAX - 1;
    char *copy = arena_strdup(a, is_last ? "more warnings are not shown" : text);
    if (copy) plan->warnings[plan->n_warnings++] = copy;
}

/* --- data ------------------------------------------------------------------------------------ */

bool rollback_mount_has_data(const Orlop__Service *def, const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__VOLUME) return true;
    return m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only && !m->is_socket &&
           !docker_socket_is(def, m);
}

/* Identifies the data of a mount. A volume's key does not: revisions can give it different names. */
struct location {
    const Orlop__Mount *mount;
    const char *name, *device;
};

static struct location locate(const Orlop__App *app, const Orlop__Mount *m) {
    struct location l = {.mount = m, .name = *m->source ? m->source : m->target, .device = ""};
    for (size_t i = 0; m->kind == ORLOP__MOUNT__KIND__VOLUME && i < app->n_volumes; i++) {
        const Orlop__Volume *v = app->volumes[i];
        if (!str_eq(v->key, m->source)) continue;
        l.name = v->name;
        for (size_t k = 0; k < v->n_options; k++)
            if (str_eq(v->options[k]->key, "device")) l.device = v->options[k]->value;
    }
    return l;
}

static bool is_same_data(const struct location *a, const struct location *b) {
    return a->mount->kind == b->mount->kind && str_eq(a->name, b->name) &&
           str_eq(a->device, b->device) && str_eq(a->mount->subpath, b->mount->subpath);
}

static bool stays_mounted(const struct location *data, const struct location *mounts, size_t n) {
    bool at_other_path = false;
    for (size_t i = 0; i < n; i++) {
        const bool same = is_same_data(data, &mounts[i]);
        if (str_eq(data->mount->target, mounts[i].mount->target)) return same;
        at_other_path |= same;
    }
    return at_other_path;
}

const char *rollback_find_moved_mount(const Orlop__App *before, const Orlop__App *after,
                                      const char *service, struct arena *a) {
    const Orlop__Service *now = revisions_find_service(before, service);
    const Orlop__Service *next = revisions_find_service(after, service);
    if (!now || !next) return NULL;

    struct location *mounts = arena_alloc(a, (next->n_mounts + 1) * sizeof *mounts);
    if (!mounts) return NULL;
    for (size_t i = 0; i < next->n_mounts; i++) mounts[i] = locate(after, next->mounts[i]);

    for (size_t i = 0; i < now->n_mounts; i++) {
        if (!rollback_mount_has_data(now, now->mounts[i])) continue;
        const struct location data = locate(before, now->mounts[i]);
        if (!stays_mounted(&data, mounts, next->n_mounts)) return data.mount->target;
    }
    return NULL;
}

/* --- secrets, configs and variables ---------------------------------------------------------- */

struct comparison {
    const Orlop__App *before, *after;
    struct arena *arena;
    Orlop__AppRollbackPlan *plan;
};

enum content_kind { SECRET, CONFIG };

static const Orlop__Content *find_content(const Orlop__App *app, enum content_kind kind,
                                          const char *name) {
    Orlop__Content *const *all = kind == SECRET ? app->secrets : app->configs;
    const size_t n = kind == SECRET ? app->n_secrets : app->n_configs;
    for (size_t i = 0; i < n; i++)
        if (str_eq(all[i]->name, name)) return all[i];
    return NULL;
}

/* A client gets no data of external secrets, and compares their names. */
static bool has_same_value(const Orlop__Content *a, const Orlop__Content *b) {
    if (!str_eq(a->external, b->external) || a->data.len != b->data.len) return false;
    return !a->data.len || memcmp(a->data.data, b->data.data, a->data.len) == 0;
}

static void compare_content(const struct comparison *c, enum content_kind kind,
                            const char *name_before, const char *name_after) {
    const Orlop__Content *now = find_content(c->before, kind, name_before);
    const Orlop__Content *next = find_content(c->after, kind, name_after);
    if (!next || (now && has_same_value(now, next))) return;

    rollback_warn(c->plan, c->arena,
                  "the rollback restores an earlier value of %s %s; check that it is still valid",
                  kind == SECRET ? "secret" : "config",
                  *next->version_of ? next->version_of : next->name);
}

/* Files are matched by path, because a rotation may give the new value another name. */
static const char *current_source(Orlop__ContentUse *const *current, size_t n,
                                  const Orlop__ContentUse *use) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(current[i]->target, use->target)) return current[i]->source;
    return use->source;
}

static void compare_files(const struct comparison *c, const Orlop__Service *now,
                          const Orlop__Service *next) {
    for (size_t i = 0; i < next->n_secrets; i++)
        compare_content(c, SECRET, current_source(now->secrets, now->n_secrets, next->secrets[i]),
                        next->secrets[i]->source);
    for (size_t i = 0; i < next->n_configs; i++)
        compare_content(c, CONFIG, current_source(now->configs, now->n_configs, next->configs[i]),
                        next->configs[i]->source);
}

static const char *image_mounted_at(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_mounts; i++)
        if (str_eq(def->mounts[i]->target, path)) return def->mounts[i]->image_digest;
    return "";
}

/* A remote client's read-only bind mounts are part of the revision, and may hold certificates or passwords. */
static void compare_uploaded_files(const struct comparison *c, const Orlop__Service *now,
                                   const Orlop__Service *next) {
    for (size_t i = 0; i < next->n_mounts; i++) {
        const Orlop__Mount *m = next->mounts[i];
        const bool is_uploaded =
            m->kind == ORLOP__MOUNT__KIND__IMAGE && str_starts(m->source, BIND_IMAGE_PREFIX);
        if (is_uploaded && !str_eq(m->image_digest, image_mounted_at(now, m->target)))
            rollback_warn(c->plan, c->arena, "the rollback restores the earlier files of %s at %s",
                          next->name, m->target);
    }
}

static const Orlop__RouteBasicAuth *basic_auth_of(const Orlop__Route *r) {
    static const Orlop__RouteBasicAuth none = ORLOP__ROUTE_BASIC_AUTH__INIT;
    return r->options && r->options->basic_auth ? r->options->basic_auth : &none;
}

static void compare_route(const struct comparison *c, const Orlop__Service *now,
                          const Orlop__Route *next) {
    const Orlop__Route *current = next;
    for (size_t i = 0; i < now->n_routes; i++) {
        const Orlop__Route *r = now->routes[i];
        if (str_eq(r->host, next->host) && str_eq(r->path, next->path) && r->match == next->match)
            current = r;
    }

    compare_content(c, SECRET, current->certificate, next->certificate);
    compare_content(c, SECRET, current->key, next->key);
    compare_content(c, SECRET, basic_auth_of(current)->secret, basic_auth_of(next)->secret);
    if (!revisions_messages_equal(&basic_auth_of(current)->base, &basic_auth_of(next)->base))
        rollback_warn(c->plan, c->arena,
                      "the rollback changes the basic authentication of route %s%s", next->host,
                      next->path);
}

/* Lists the keys of VARIABLES, on several lines if there are many. */
static void warn_variables(const struct comparison *c, const char *effect, const char *service,
                           const struct map *variables) {
    struct buf line;
    const char *name;
    size_t left = map_len(variables);
    buf_init(&line, WARNING_BYTES);
    for (size_t i = 0; map_next(variables, &i, &name, NULL);) {
        if (buf_printf(&line, "%s%.200s", line.len ? ", " : "", name) < 0)
            c->arena->exhausted = true;
        if (--left && line.len < NAMES_PER_LINE_BYTES) continue;
        rollback_warn(c->plan, c->arena, "the rollback %s variables of %s: %s", effect, service,
                      buf_str(&line));
        buf_reset(&line);
    }
    buf_fini(&line);
}

static void compare_variables(const struct comparison *c, const Orlop__Service *now,
                              const Orlop__Service *next) {
    struct map removed = {0}, restored = {0};
    for (size_t i = 0; i < now->n_environment; i++)
        if (map_set(&removed, now->environment[i]->key, str_writable(now->environment[i]->value)) <
            0)
            c->arena->exhausted = true;

    for (size_t i = 0; i < next->n_environment; i++) {
        Orlop__KeyValue *variable = next->environment[i];
        const char *current = map_del(&removed, variable->key);
        if (current && str_eq(current, variable->value)) continue;
        if (map_set(&restored, variable->key, variable) < 0) c->arena->exhausted = true;
    }

    warn_variables(c, "restores earlier values of", next->name, &restored);
    warn_variables(c, "removes", next->name, &removed);
    map_fini(&removed);
    map_fini(&restored);
}

/* --- the plan -------------------------------------------------------------------------------- */

static void add_image(const struct comparison *c, const Orlop__Service *def) {
    /* A tenant cannot look up the nodes' images by digest. */
    if (*c->after->tenant || !*def->image_digest) return;
    for (size_t i = 0; i < c->plan->n_images; i++)
        if (str_eq(c->plan->images[i]->digest, def->image_digest)) return;

    Orlop__RevisionImage *image = pb_new(c->arena, revision_image);
    if (!image) return;
    image->service = def->name;
    image->image = def->image;
    image->digest = def->image_digest;
    image->never_pull = def->never_pull;
    c->plan->images[c->plan->n_images++] = image;
}

/* Old software may not understand what a newer version has stored. */
static void compare_data(const struct comparison *c, const Orlop__Service *now,
                         const Orlop__Service *next) {
    const char *moved = rollback_find_moved_mount(c->before, c->after, next->name, c->arena);
    if (moved) {
        rollback_warn(c->plan, c->arena, "%s will no longer see the data that it now has at %s",
                      next->name, moved);
        return;
    }

    for (size_t i = 0; i < now->n_mounts && !str_eq(now->image_digest, next->image_digest); i++) {
        const Orlop__Mount *m = now->mounts[i];
        if (m->read_only || !rollback_mount_has_data(now, m)) continue;
        rollback_warn(c->plan, c->arena, "another image of %s will use its current data at %s",
                      next->name, m->target);
        return;
    }
}

static void compare_service(const struct comparison *c, const Orlop__Service *next) {
    static const Orlop__Service absent = ORLOP__SERVICE__INIT;
    const Orlop__Service *now = revisions_find_service(c->before, next->name);
    if (!now) now = &absent;

    compare_files(c, now, next);
    compare_uploaded_files(c, now, next);
    for (size_t i = 0; i < next->n_routes; i++) compare_route(c, now, next->routes[i]);
    compare_variables(c, now, next);
    compare_data(c, now, next);
    if (!str_eq(now->image_digest, next->image_digest)) add_image(c, next);
}

void rollback_describe_effects(const Orlop__App *before, const Orlop__App *after,
                               const struct strv *named, struct arena *a,
                               Orlop__AppRollbackPlan *plan) {
    const struct comparison c = {.before = before, .after = after, .arena = a, .plan = plan};
    plan->services = arena_alloc(a, (after->n_services + 1) * sizeof *plan->services);
    plan->images = arena_alloc(a, (after->n_services + 1) * sizeof(void *));
    if (!plan->services || !plan->images) return;

    for (size_t i = 0; i < after->n_services; i++) {
        const Orlop__Service *def = after->services[i];
        const bool selected = !named->n || strv_has(named, def->name);
        if (selected) compare_service(&c, def);

        const Orlop__Service *now = revisions_find_service(before, def->name);
        const bool shares =
            !selected && now && revisions_mounted_values_changed(before, after, named, now);
        if (selected || shares) plan->services[plan->n_services++] = def->name;
        if (shares)
            rollback_warn(plan, a,
                          "%s is replaced too, because it shares a secret or config that goes back",
                          def->name);
    }
}
