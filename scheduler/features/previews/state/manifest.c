// SPDX-License-Identifier: Apache-2.0
#include "manifest.h"

#include <errno.h>

#include "hosts.h"
#include "proto/base/subpath.h"
#include "proto/model/preview.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/app_history.h"

int preview_check_ready(const Orlop__Preview *m, struct err *why) {
    if (str_eq(m->state, PREVIEW_READY)) return 0;
    if (str_eq(m->state, PREVIEW_REMOVING))
        return err_say(why, -EBUSY, "preview %s is being removed", m->app);
    return err_say(why, -EBUSY, "preview %s is not ready: the data of %s is still being copied",
                   m->app, m->original);
}

struct origin {
    const struct app *app;
    const Orlop__PreviewSettings *settings;
};

static bool is_shared(const struct origin *o, const char *name) {
    return *name && pb_list_has(o->settings->shared, o->settings->n_shared, name);
}

/* --- routes ---------------------------------------------------------------------------------- */

/* The host that becomes APP.DOMAIN. It follows the original, so that a branch that adds or reorders routes keeps its URL. */
static const char *choose_main_host(const struct origin *o, const Orlop__App *app,
                                    bool is_partial) {
    char own[PREVIEW_HOST_MAX];
    if (preview_find_route(app, preview_main_host(app->name, o->settings->domain, own))) return "";

    const char *host = preview_first_host(o->app->spec->app);
    if (host && (is_partial || preview_find_route(app, host))) return host;
    host = preview_first_host(app);
    return host ? host : "";
}

/* A path on another app's host would take requests away from that app. */
static int check_host_is_free(const struct state *s, const char *preview, const char *host,
                              struct err *why) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, &name, &value);) {
        const struct app *a = value;
        if (a->spec->has_routes && !a->removing && !str_eq(name, preview) &&
            preview_find_route(a->spec->app, host))
            return err_say(why, -EADDRINUSE, "host name %.120s belongs to another app", host);
    }
    return 0;
}

/* The original's certificate is for other names, unless the administrator shares a wildcard certificate. */
static void drop_unshared_certificate(const struct origin *o, Orlop__Route *r) {
    if (!is_shared(o, r->certificate) || !is_shared(o, r->key)) r->certificate = r->key = "";
}

static int rewrite_routes(const struct origin *o, Orlop__App *app, bool is_partial, struct arena *a,
                          struct err *why) {
    /* New names depend on all the old ones, so they are chosen from a copy. */
    const Orlop__App *before = arena_copy(a, &app->base);
    if (!before) return -ENOMEM;
    int e = 0;
    const char *main_host = choose_main_host(o, before, is_partial), *domain = o->settings->domain;

    for (size_t i = 0; !e && i < app->n_services; i++)
        for (size_t k = 0; !e && k < app->services[i]->n_routes; k++) {
            Orlop__Route *r = app->services[i]->routes[k];
            char host[PREVIEW_HOST_MAX];
            if (!preview_owns_host(app->name, domain, r->host)) {
                drop_unshared_certificate(o, r);
                r->host =
                    arena_strdup(a, str_eq(r->host, main_host)
                                        ? preview_main_host(app->name, domain, host)
                                        : preview_further_host(before, r->host, domain, host));
            }
            e = r->host ? check_host_is_free(o->app->state, app->name, r->host, why) : -ENOMEM;
        }
    return e;
}

/* --- sharing --------------------------------------------------------------------------------- */

static int refuse_unshared(const struct origin *o, const char *kind, const char *name,
                           struct err *why) {
    return err_say(why, -EPERM,
                   "the preview would get %s %.60s of %.40s; give it another, or allow that with "
                   "`orlop preview enable --share`",
                   kind, name, o->app->name);
}

static bool service_uses_secret(const Orlop__Service *d, const char *name) {
    for (size_t i = 0; i < d->n_secrets; i++)
        if (str_eq(d->secrets[i]->source, name)) return true;
    for (size_t i = 0; i < d->n_routes; i++) {
        const Orlop__Route *r = d->routes[i];
        const Orlop__RouteBasicAuth *auth = r->options ? r->options->basic_auth : NULL;
        if (str_eq(r->certificate, name) || str_eq(r->key, name) ||
            (auth && str_eq(auth->secret, name)))
            return true;
    }
    return false;
}

/* Jobs and certificates are gone by now, and their secrets need no permission. */
static void drop_unused_secrets(Orlop__App *app) {
    const size_t had = app->n_secrets;
    app->n_secrets = 0;
    for (size_t i = 0; i < had; i++) {
        bool used = false;
        for (size_t k = 0; !used && k < app->n_services; k++)
            used = service_uses_secret(app->services[k], app->secrets[i]->name);
        if (used) app->secrets[app->n_secrets++] = app->secrets[i];
    }
}

static bool same_bytes(ProtobufCBinaryData a, const void *data, size_t len) {
    return len && a.len == len && memcmp(a.data, data, len) == 0;
}

static bool is_value_of_shared_variable(const struct origin *o, ProtobufCBinaryData data) {
    const Orlop__AppVariables *row = variables_find(o->app->state, o->app->name);
    for (size_t i = 0; row && i < row->n_variables; i++) {
        const Orlop__Variable *v = row->variables[i];
        const bool same = v->file ? same_bytes(data, v->data.data, v->data.len)
                                  : same_bytes(data, v->value, strlen(v->value));
        if (same && is_shared(o, v->name)) return true;
    }
    return false;
}

/* The original's name counts, since the preview's Compose file can call a secret anything. */
static int check_secret(const struct origin *o, const Orlop__App *original, const Orlop__Content *c,
                        struct err *why) {
    const Orlop__Content *unshared = NULL;
    for (size_t i = 0; i < original->n_secrets; i++) {
        const Orlop__Content *theirs = original->secrets[i];
        const bool same = *c->external ? str_eq(c->external, theirs->external)
                                       : same_bytes(c->data, theirs->data.data, theirs->data.len);
        if (!same) continue;
        if (is_shared(o, theirs->name) || is_shared(o, theirs->version_of) ||
            is_shared(o, theirs->external))
            return 0;
        unshared = theirs;
    }
    if (!unshared || (!*c->external && is_value_of_shared_variable(o, c->data))) return 0;
    return refuse_unshared(o, "secret",
                           *unshared->version_of ? unshared->version_of : unshared->name, why);
}

static bool mounts_overlapping_path(const Orlop__App *app, const char *path) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++) {
            const Orlop__Mount *m = app->services[i]->mounts[k];
            if (m->kind == ORLOP__MOUNT__KIND__BIND &&
                (subpath_of(m->source, path) || subpath_of(path, m->source)))
                return true;
        }
    return false;
}

static bool is_shared_path(const struct origin *o, const char *path) {
    for (size_t i = 0; i < o->settings->n_shared; i++)
        if (*o->settings->shared[i] == '/' && subpath_of(path, o->settings->shared[i])) return true;
    return false;
}

static int check_host_paths(const struct origin *o, const Orlop__App *original,
                            const Orlop__Service *d, struct err *why) {
    for (size_t i = 0; i < d->n_mounts; i++) {
        const Orlop__Mount *m = d->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__BIND || !mounts_overlapping_path(original, m->source))
            continue;
        if (!is_shared_path(o, m->source)) return refuse_unshared(o, "host path", m->source, why);
    }
    return 0;
}

static const char *device_option(const Orlop__Volume *v) {
    for (size_t i = 0; i < v->n_options; i++)
        if (str_eq(v->options[i]->key, "device") && !str_eq(v->options[i]->value, "tmpfs"))
            return v->options[i]->value;
    return NULL;
}

static int check_volume(const struct origin *o, const Orlop__App *original, const Orlop__Volume *v,
                        struct err *why) {
    const char *device = device_option(v);
    for (size_t i = 0; device && i < original->n_volumes; i++) {
        const Orlop__Volume *theirs = original->volumes[i];
        const char *their_device = device_option(theirs);
        if (their_device && str_eq(device, their_device) && !is_shared(o, theirs->key))
            return refuse_unshared(o, "volume", theirs->key, why);
    }
    return 0;
}

static int check_against(const struct origin *o, const Orlop__App *original, const Orlop__App *app,
                         struct err *why) {
    int e = 0;
    for (size_t i = 0; !e && i < app->n_secrets; i++)
        e = check_secret(o, original, app->secrets[i], why);
    for (size_t i = 0; !e && i < app->n_services; i++)
        e = check_host_paths(o, original, app->services[i], why);
    for (size_t i = 0; !e && i < app->n_volumes; i++)
        e = check_volume(o, original, app->volumes[i], why);
    return e;
}

static int check_sharing(const struct origin *o, const Orlop__App *app, struct err *why) {
    /* A deployer may use what an earlier revision of the original was allowed, so those count too. */
    const struct spec *p;
    int e = check_against(o, o->app->spec->app, app, why);
    for (size_t i = 0; !e && (p = app_history_at(o->app, i)); i++) {
        e = check_against(o, p->app, app, why);
        if (!p->restricted) break;
    }
    return e;
}

int preview_rewrite_app(const struct state *s, Orlop__App *app, const struct strv *only,
                        struct arena *a, struct strv *, struct err *why) {
    char key[TENANT_FULL_MAX];
    const Orlop__Preview *m = state_preview(s, state_app_key(s, app, key));
    if (!m) return 0;
    int e = preview_check_ready(m, why);
    if (e < 0) return e;

    const struct origin o = {state_app(s, m->original), state_preview_settings(s, m->original)};
    if (!o.app || !o.settings) return err_say(why, -EBUSY, "preview %s is being removed", m->app);
    e = rewrite_routes(&o, app, only->n > 0, a, why);
    if (e < 0) return e;

    /* A preview has too few requests for a verdict, and its user waits for the new code. */
    for (size_t i = 0; i < app->n_services; i++) app->services[i]->canary = NULL;

    drop_unused_secrets(app);
    return check_sharing(&o, app, why);
}
