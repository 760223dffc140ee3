// SPDX-License-Identifier: Apache-2.0
/* Credentials and software that a newer revision had replaced, and that a write brings back. Reports names, never values. */
#include "proto/model/bind_image.h"
#include "proto/model/data_mount.h"
#include "proto/model/origin.h"
#include "proto/model/revision.h"
#include "rules.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/release.h"

static const char *const redeploy_remedy =
    "deploy the earlier Compose file with `orlop up`, which uses the current values";

/* Whether the manifest P has VALUE, which is a Content or an image digest. */
typedef bool value_test(const struct spec *p, const void *value);

/* Whether NEXT was in use before CURRENT ever was. After a return to NEXT, CURRENT therefore still counts as newer. */
static bool is_older(const struct manifest_change *c, value_test *has, const void *next,
                     const void *current) {
    if (c->cause == SPEC_RESTORE) return true;
    for (size_t i = c->app->n_history + 1; i-- > 0;) {
        const struct spec *p = app_history_at(c->app, i);
        if (has(p, current)) return false;
        if (has(p, next) && !*p->revert_reason && !app_history_has_unaccepted(c->app, p))
            return true;
    }
    return false;
}

/* --- secrets --------------------------------------------------------------------------------- */

/* A request has no data of external secrets, and a stored secret never changes. */
static bool has_same_value(const Orlop__Content *a, const Orlop__Content *b) {
    if (*a->external || *b->external) return str_eq(a->external, b->external);
    return a->data.len == b->data.len &&
           (!a->data.len || memcmp(a->data.data, b->data.data, a->data.len) == 0);
}

static bool has_secret_value(const struct spec *p, const void *value) {
    for (size_t i = 0; i < p->app->n_secrets; i++)
        if (has_same_value(p->app->secrets[i], value)) return true;
    return false;
}

static void compare_secret(const struct manifest_change *c, const char *current_name,
                           const char *next_name) {
    const Orlop__Content *now = spec_secret(c->before, current_name), *next = NULL;
    for (size_t i = 0; now && i < c->after->n_secrets; i++)
        if (str_eq(c->after->secrets[i]->name, next_name)) next = c->after->secrets[i];
    if (!next || has_same_value(now, next) || !is_older(c, has_secret_value, next, now)) return;

    /* In the middle of a rotation, the app has both values. */
    if (c->cause == SPEC_DEPLOY && has_secret_value(c->before, next)) return;
    const char *name = *next->version_of ? next->version_of : next->name;
    consequence_add(c->list, CONSEQUENCE_OLD_CREDENTIAL, name,
                    c->cause == SPEC_DEPLOY ? "check that its file is up to date" : NULL,
                    "secret %s gets an earlier value, which may have been revoked", name);
}

static const char *password_secret_of(const Orlop__Route *r) {
    return r->options && r->options->basic_auth ? r->options->basic_auth->secret : "";
}

/* Files are matched by path, because a rotation may give the new value another name. */
void consequences__old_secrets(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *found = spec_find(c->before, next->name);
    const Orlop__Service *now = found ? found->def : next;

    for (size_t i = 0; i < next->n_secrets; i++) {
        const Orlop__ContentUse *use = next->secrets[i];
        const Orlop__ContentUse *current = revisions_find_secret_at(now, use->target);
        compare_secret(c, (current ? current : use)->source, use->source);
    }
    for (size_t i = 0; i < next->n_routes; i++) {
        const Orlop__Route *route = next->routes[i], *current = draft_find_route(now, route);
        if (!current) current = route;
        compare_secret(c, current->key, route->key);
        compare_secret(c, password_secret_of(current), password_secret_of(route));
    }
}

/* --- variables ------------------------------------------------------------------------------- */

static void add_old_variable(const struct manifest_change *c, const Orlop__Service *next,
                             const char *name) {
    consequence_add(c->list, CONSEQUENCE_OLD_CREDENTIAL, name,
                    c->cause == SPEC_ROLLBACK ? redeploy_remedy : NULL,
                    "%s gets an earlier value of variable %.200s, which may have been revoked",
                    next->name, name);
}

/* DIGESTS maps the variables of the accepted release to those of their values. */
static void compare_interpolations(const struct manifest_change *c, const Orlop__Service *next,
                                   const struct map *digests) {
    for (size_t i = 0; next->origin && i < next->origin->n_interpolations; i++) {
        const Orlop__Interpolation *m = next->origin->interpolations[i];
        for (size_t k = 0; k < m->n_variables; k++) {
            const char *current = map_get(digests, m->variables[k]->key);
            if (current && !str_eq(current, m->variables[k]->value))
                add_old_variable(c, next, m->variables[k]->key);
        }
    }
}

static void index_digests(const struct manifest_change *c, const Orlop__Service *def,
                          struct map *digests) {
    for (size_t i = 0; def->origin && i < def->origin->n_interpolations; i++) {
        const Orlop__Interpolation *m = def->origin->interpolations[i];
        for (size_t k = 0; k < m->n_variables; k++)
            if (map_set(digests, m->variables[k]->key, str_writable(m->variables[k]->value)) < 0)
                c->list->arena->exhausted = true;
    }
}

/* Values that no digest covers: those of env files, and those of a revision without an origin. */
static void compare_environment(const struct manifest_change *c, const Orlop__Service *now,
                                const Orlop__Service *next) {
    struct environment current, earlier;
    const int a = environment_index(now, &current), b = environment_index(next, &earlier);
    c->list->arena->exhausted |= a < 0 || b < 0;

    for (size_t i = 0; i < next->n_environment; i++) {
        const char *key = next->environment[i]->key, *value = map_get(&current.values, key);
        if (!value || str_eq(value, next->environment[i]->value)) continue;

        const bool is_of_file = map_get(&current.of_files, key) || map_get(&earlier.of_files, key);
        if (is_of_file || (!next->origin && map_get(&current.interpolated, key)))
            add_old_variable(c, next, key);
        else if (!next->origin && !now->origin)
            consequence_add(c->list, CONSEQUENCE_NOTICE, key, NULL,
                            "%s gets an earlier value of variable %.200s", next->name, key);
    }
    environment_fini(&current);
    environment_fini(&earlier);
}

void consequences__old_variables(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *now = spec_find(c->before, next->name);
    struct map digests = {0};

    /* After `up SERVICE`, the services may have different values. Its own is the one that changes. */
    for (size_t i = 0; !now && i < c->before->app->n_services; i++)
        index_digests(c, c->before->app->services[i], &digests);
    if (now) index_digests(c, now->def, &digests);
    compare_interpolations(c, next, &digests);
    map_fini(&digests);

    if (now) compare_environment(c, now->def, next);
}

/* --- uploaded files -------------------------------------------------------------------------- */

/* A remote client's read-only bind mounts are part of the release, like its images. They may also hold certificates. */
void consequences__old_files(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *now = spec_find(c->before, next->name);
    for (size_t i = 0; now && i < next->n_mounts; i++) {
        const Orlop__Mount *m = next->mounts[i], *current = data_mount_at(now->def, m->target);
        const bool is_uploaded =
            m->kind == ORLOP__MOUNT__KIND__IMAGE && str_starts(m->source, BIND_IMAGE_PREFIX);
        if (is_uploaded && current && !str_eq(m->image_digest, current->image_digest))
            consequence_add(c->list, CONSEQUENCE_NOTICE, next->name, NULL,
                            "%s gets its earlier files at %.200s", next->name, m->target);
    }
}

/* --- software -------------------------------------------------------------------------------- */

struct image_on_data {
    const char *digest;
    const Orlop__App *app; /* of the mount */
    const Orlop__Mount *mount;
};

/* Another service may have run the same image without that data, and the service may have had another name. */
static const Orlop__Service *find_writer(const Orlop__App *in, const struct image_on_data *x,
                                         const char *digest) {
    for (size_t i = 0; i < in->n_services; i++) {
        const Orlop__Service *def = in->services[i];
        if ((!digest || str_eq(def->image_digest, digest)) &&
            data_mount_is_written_by(x->app, x->mount, in, def))
            return def;
    }
    return NULL;
}

static bool has_image_on_data(const struct spec *p, const void *value) {
    const struct image_on_data *x = value;
    return find_writer(p->app, x, x->digest) != NULL;
}

void consequences__old_software(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *same = spec_find(c->before, next->name);
    const bool keeps_image = same && str_eq(same->def->image_digest, next->image_digest);
    if (keeps_image || !*next->image_digest || release_is_own_code(c->after, next)) return;

    for (size_t i = 0; i < next->n_mounts; i++) {
        const Orlop__Mount *m = next->mounts[i];
        if (m->read_only || !data_mount_holds_data(next, m)) continue;

        const struct image_on_data earlier = {next->image_digest, c->after, m};
        const Orlop__Service *writer =
            same ? same->def : find_writer(c->before->app, &earlier, NULL);
        if (!writer || !data_mount_is_written_by(c->after, m, c->before->app, writer)) continue;

        const struct image_on_data current = {writer->image_digest, c->after, m};
        if (!is_older(c, has_image_on_data, &earlier, &current)) continue;
        consequence_add(c->list, CONSEQUENCE_OLD_SOFTWARE, next->name,
                        "`orlop restore` brings back software and data together",
                        "%s returns to an earlier image, %.200s, with the data that a newer one "
                        "has written to %.200s",
                        next->name, next->image, m->target);
        return;
    }
}
