// SPDX-License-Identifier: Apache-2.0
/* Requests about containers are restricted as for `docker_api: app` (socket_app.c). This file adds deployments. */
#include "deployer.h"

#include <errno.h>

#include "build.pb-c.h"
#include "bus.pb-c.h"
#include "history.pb-c.h"
#include "preview.pb-c.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/bind_image.h"
#include "proto/model/built_image.h"
#include "scheduler/core/feature.h"
#include "scheduler/state/admission/app_access.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/release/release.h"
#include "socket.h"
#include "traffic.pb-c.h"
#include "variables.pb-c.h"

struct deployer {
    const struct state *state;
    char *name;
    const struct app *app; /* NULL: it does not exist */
    enum role role;
    unsigned rights;
    const Orlop__BuildPermission *build; /* to build without root; NULL: none */
    bool may_use_any_image;
    struct arena *arena;
    struct consequences *denied;
    struct err *why;
};

static const char *holder_name(enum role role) {
    return role == ROLE_DEVELOPER ? "developer" : "deploy token";
}

static int restrict_app(const struct deployer *d, const char **app) {
    if (**app && !str_eq(*app, d->name))
        return err_say(d->why, -EPERM, "this %s is for app %s, not for %.64s",
                       d->role == ROLE_DEPLOYER ? "deploy token" : "request", d->name, *app);
    *app = d->name;
    return 0;
}

/* For requests whose handlers look only within their `app`. */
static int restrict_app_field(const struct deployer *d, void *req) {
    const ProtobufCMessage *m = req;
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, "app");
    return restrict_app(d, (const char **) (void *) ((char *) req + f->offset));
}

static int restrict_why_request(const struct deployer *d, void *req) {
    Orlop__WhyRequest *r = req;
    const int e = restrict_app(d, &r->app);
    if (e < 0 || !*r->subject || state_service(d->state, d->name, r->subject)) return e;
    const struct task *t = names_find_task(d->state, d->name, r->subject);
    return t && t->service->app == d->app
               ? 0
               : err_say(d->why, -ENOENT, "no such service or container: %.64s", r->subject);
}

/* --- deployments ----------------------------------------------------------------------------- */

/* The project's directory selects the bind mounts that snapshots include. It is a path on the node that the deployer's
 * own directory must not replace. */
static int keep_project_directory(const struct deployer *d, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const struct spec_service *old =
            d->app ? spec_find(d->app->spec, app->services[i]->name) : NULL;
        const Orlop__SnapshotPolicy *had = old ? old->def->snapshot : NULL;
        Orlop__SnapshotPolicy **policy = &app->services[i]->snapshot;
        if (!*policy && had && *had->project_directory) {
            if (!(*policy = arena_alloc(d->arena, sizeof **policy)))
                return err_say(d->why, -ENOMEM, "out of memory");
            orlop__snapshot_policy__init(*policy);
        }
        if (*policy) (*policy)->project_directory = had ? had->project_directory : "";
    }
    return 0;
}

/* WHY keeps the first refusal, which may be an earlier one. */
static int check_images(const struct deployer *d, const Orlop__App *app, const struct strv *only,
                        int r) {
    for (size_t i = 0; !d->may_use_any_image && i < app->n_services; i++) {
        struct err why = {0};
        int e = 0;
        Orlop__App one = *app;
        one.services = &app->services[i];
        one.n_services = !only->n || strv_has(only, app->services[i]->name);
        feature_each (f, admit_deployer_images)
            e = e ? e : f->admit_deployer_images(d->state, &one, &why);
        if (e == -EPERM)
            consequence_add(
                d->denied, CONSEQUENCE_WIDER_ACCESS, one.services[0]->name, NULL,
                "%s gets an image that was imported or built outside the app, as %.200s",
                one.services[0]->name, one.services[0]->image);
        if (e < 0 && !r) r = err_say(d->why, e, "%s", why.text);
    }
    return r;
}

static int restrict_manifest(const struct deployer *d, Orlop__App *app, const struct strv *only,
                             bool is_run) {
    if (!app) return err_say(d->why, -EINVAL, "the request has no app");
    int r = restrict_app(d, &app->name);
    if (r < 0) return r;
    const bool may_create = d->rights & DEPLOYER_SOURCE || d->role == ROLE_DEVELOPER;
    if (!may_create && (!d->app || d->app->removing))
        return err_say(d->why, -EPERM,
                       "app %s does not exist; an administrator must deploy it first", d->name);
    /* Each of these would let the app be removed, or lose its ports. */
    if (app->verification || app->remove_ended || app->ports_at_run)
        return err_say(d->why, -EPERM,
                       "only an administrator can deploy anything but Compose files");
    r = keep_project_directory(d, app);
    if (r < 0 || d->rights & DEPLOYER_APPROVED) return r;
    /* Replacing an administrator's unfinished release could keep a service whose access it revokes. */
    if (d->app && !is_run && release_has_pending_admin_removal(d->app))
        return err_say(d->why, -EBUSY,
                       "an administrator's release of %s is still rolling out; retry", d->name);
    r = app_access_check(d->state, d->app, app, only, d->denied, d->why);
    return r < 0 && r != -EPERM ? r : check_images(d, app, only, r);
}

/* NULL for a deploy token. */
static const Orlop__SourceCredentials *source_credentials(const struct deployer *d) {
    const Orlop__StoredSource *m = map_get(&d->state->sources, d->name);
    return m && d->rights & DEPLOYER_SOURCE ? m->credentials : NULL;
}

/* The app needs the source's registry credentials, because nodes pull its images later. */
static int add_source_logins(const struct deployer *d, Orlop__App *app) {
    const Orlop__SourceCredentials *stored = source_credentials(d);
    if (!stored || !stored->n_logins) return 0;
    const Orlop__SourceCredentials *copy = arena_copy(d->arena, &stored->base);
    if (!copy) return err_say(d->why, -ENOMEM, "out of memory");
    app->logins = copy->logins;
    app->n_logins = copy->n_logins;
    return 0;
}

static int restrict_apply_request(const struct deployer *d, void *req) {
    Orlop__AppApplyRequest *r = req;
    r->files = "";
    r->restricted = !(d->rights & DEPLOYER_APPROVED);
    const int e = restrict_manifest(d, r->app, &(struct strv){.v = r->only, .n = r->n_only}, false);
    return e < 0 ? e : add_source_logins(d, r->app);
}

static int restrict_run_request(const struct deployer *d, void *req) {
    return restrict_manifest(d, ((Orlop__AppRunRequest *) req)->app, &(struct strv){0}, true);
}

static int restrict_dry_run_request(const struct deployer *d, void *req) {
    const Orlop__DryRunRequest *r = req;
    struct deployer planner = *d;
    planner.may_use_any_image |= (d->rights & DEPLOYER_PLANS) != 0;
    int e = r->remove ? deployer_check_method(d->role, ORLOP__METHOD__APP_REMOVE, d->why) : 0;
    if (!e && r->apply) e = restrict_apply_request(&planner, r->apply);
    if (!e && r->scale) e = restrict_app(d, &r->scale->app);
    if (!e && r->rollback) e = restrict_app(d, &r->rollback->app);
    return !e && r->life ? restrict_app(d, &r->life->app) : e;
}

/* --- images ---------------------------------------------------------------------------------- */

/* A copy of bind-mounted files gets the app's name as its tag, so a deployer can neither read nor replace that of another
 * app. Returns 1 for such a NAME. */
static int tag_bind_image_with_app(const struct deployer *d, const char **name) {
    if (!str_starts(*name, BIND_IMAGE_PREFIX)) return 0;
    const int len = (int) strcspn(*name, ":@");
    auto_free char *tagged = mem_printf("%.*s:%s", len, *name, d->name);
    *name = tagged ? arena_strdup(d->arena, tagged) : NULL;
    return *name ? 1 : err_say(d->why, -ENOMEM, "out of memory");
}

static int restrict_import_request(const struct deployer *d, void *req) {
    Orlop__ImageImportRequest *r = req;
    const int e = tag_bind_image_with_app(d, &r->name);
    if (e) return e < 0 ? e : 0;
    return err_say(d->why, -EPERM, "a %s cannot import images; push them to a registry",
                   holder_name(d->role));
}

/* Uses the credentials of the source, or else those that the app was last deployed with. */
static void add_stored_login(const struct deployer *d, const char *image,
                             Orlop__RegistryLogin **login) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (*login || image_name_parse(image, &full, hex, NULL) < 0 || !full) return;
    full[strcspn(full, "/")] = '\0';
    const Orlop__SourceCredentials *source = source_credentials(d);
    const Orlop__RegistryLogin *stored =
        source ? credentials_find(source->logins, source->n_logins, full) : NULL;
    if (!stored && d->app) stored = credentials_find(d->app->logins.v, d->app->logins.n, full);
    if (stored) *login = arena_copy(d->arena, &stored->base);
}

static int check_pull(const struct deployer *d, const char *image) {
    int r = 0;
    feature_each (f, admit_deployer_pull)
        r = r ? r : f->admit_deployer_pull(d->state, d->name, image, d->why);
    return r;
}

/* A name that the app has built means that build. */
static int prefer_own_build(const struct deployer *d, const char **name) {
    auto_free char *stored = d->build ? built_image_stored_name(d->name, *name) : NULL;
    bool exists = false;
    feature_each (f, has_image_name) exists |= stored && f->has_image_name(d->state, stored);
    if (!exists) return 0;
    *name = arena_strdup(d->arena, stored);
    return *name ? 0 : err_say(d->why, -ENOMEM, "out of memory");
}

static int restrict_image_ref_request(const struct deployer *d, void *req) {
    Orlop__ImageRef *r = req;
    int e = tag_bind_image_with_app(d, &r->name);
    if (!e && !r->ask) e = prefer_own_build(d, &r->name);
    r->without_values = true;
    r->with_manifest = false;
    if (e < 0 || !r->ask) return e < 0 ? e : 0;
    add_stored_login(d, r->name, &r->login);
    return r->keep_name ? 0 : check_pull(d, r->name);
}

static int restrict_pull_request(const struct deployer *d, void *req) {
    Orlop__ImagePullRequest *r = req;
    add_stored_login(d, r->name, &r->login);
    return check_pull(d, r->name);
}

/* --- builds ---------------------------------------------------------------------------------- */

/* Returns 1 if the deployer builds without root, and 0 if it builds as root. */
static int check_may_build(const struct deployer *d) {
    if (d->rights & DEPLOYER_BUILDS_AS_ROOT) return 0;
    if (d->build) return 1;
    return err_say(d->why, -EPERM,
                   "this deploy token cannot build, because it was created without --build");
}

static int restrict_build_node_request(const struct deployer *d, void *req) {
    const int r = check_may_build(d);
    ((Orlop__BuildNodeRequest *) req)->unprivileged = r > 0;
    return r < 0 ? r : 0;
}

static int restrict_build_request(const struct deployer *d, void *req) {
    int r = check_may_build(d);
    if (r <= 0) return r;

    Orlop__UnprivilegedBuild *m = pb_new(d->arena, unprivileged_build);
    if (!m) return err_say(d->why, -ENOMEM, "out of memory");
    m->app = d->name;
    ((Orlop__BuildNode *) req)->unprivileged = m;

    r = 0;
    feature_each (f, list_base_images)
        r = r ? r : f->list_base_images(d->state, d->build, m, d->arena);
    return r < 0 ? err_say(d->why, r, "out of memory") : 0;
}

/* The deployer can only record a name that its builder has given on the node. */
static int restrict_tag_request(const struct deployer *d, void *req) {
    Orlop__ImageTagRequest *r = req;
    const int e = check_may_build(d);
    if (e <= 0) return e;

    auto_free char *stored = built_image_stored_name(d->name, r->to);
    if (!stored) return err_say(d->why, -EINVAL, "invalid image name '%.100s'", r->to);
    r->to = arena_strdup(d->arena, stored);
    r->built = true;
    return r->to ? 0 : err_say(d->why, -ENOMEM, "out of memory");
}

/* --- sources --------------------------------------------------------------------------------- */

static int refuse_approval(const struct deployer *d) {
    return err_say(d->why, -EPERM, "only an administrator can approve a commit");
}

/* A source keeps the base images that an administrator has given it. */
static int restrict_source_add_request(const struct deployer *d, void *req) {
    Orlop__SourceSettings *m = ((Orlop__SourceAddRequest *) req)->settings;
    if (!m) return err_say(d->why, -EINVAL, "the request lacks the source's settings");
    if (m->allow_build)
        return err_say(d->why, -EPERM,
                       "only an administrator can allow builds as root; use --build");

    const Orlop__StoredSource *old = map_get(&d->state->sources, d->name);
    const Orlop__BuildPermission *allowed =
        old && old->settings->build ? old->settings->build : d->build;
    const struct strv images = {.v = allowed->base_images, .n = allowed->n_base_images};
    for (size_t i = 0; m->build && i < m->build->n_base_images; i++)
        if (!strv_has(&images, m->build->base_images[i]))
            return err_say(d->why, -EPERM, "only an administrator can allow the base image %.100s",
                           m->build->base_images[i]);
    if (m->build && !(m->build = arena_copy(d->arena, &allowed->base)))
        return err_say(d->why, -ENOMEM, "out of memory");
    return restrict_app(d, &m->app);
}

static int restrict_sync_request(const struct deployer *d, void *req) {
    Orlop__SourceSyncRequest *r = req;
    return *r->approve ? refuse_approval(d) : restrict_app(d, &r->app);
}

static int restrict_promote_request(const struct deployer *d, void *req) {
    Orlop__SourcePromoteRequest *r = req;
    return r->approve ? refuse_approval(d) : restrict_app(d, &r->app);
}

static int restrict_preview_request(const struct deployer *d, void *req) {
    if (d->rights & DEPLOYER_SOURCE)
        return err_say(d->why, -EPERM, "a source cannot call this method");
    return restrict_app_field(d, req);
}

/* --- the methods ----------------------------------------------------------------------------- */

static const struct deployer_method {
    uint32_t method;
    int (*narrow)(const struct deployer *d, void *req);
} methods[] = {
    {ORLOP__METHOD__APP_APPLY, restrict_apply_request},
    {ORLOP__METHOD__APP_RUN, restrict_run_request},
    {ORLOP__METHOD__DRY_RUN, restrict_dry_run_request},
    {ORLOP__METHOD__APP_SPEC, restrict_app_field},
    {ORLOP__METHOD__APP_RESTART, restrict_app_field},
    {ORLOP__HISTORY_METHOD__APP_HISTORY, restrict_app_field},
    {ORLOP__HISTORY_METHOD__APP_DIFF, restrict_app_field},
    {ORLOP__HISTORY_METHOD__APP_CHECKOUT, restrict_app_field},
    {ORLOP__HISTORY_METHOD__APP_ROLLBACK, restrict_app_field}, /* rollback.c checks the manifest */
    {ORLOP__HISTORY_METHOD__APP_ROLLBACK_PLAN, restrict_app_field},
    {ORLOP__METHOD__JOB_RUN, restrict_app_field},
    {ORLOP__METHOD__JOB_LIST, restrict_app_field},
    {ORLOP__METHOD__ROUTE_LIST, restrict_app_field},
    {ORLOP__TRAFFIC_METHOD__CANARY_LIST, restrict_app_field},
    {ORLOP__TRAFFIC_METHOD__CANARY_DECIDE, restrict_app_field},
    {ORLOP__VARIABLE_METHOD__VARIABLE_LIST, restrict_app_field},
    {ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, restrict_app_field},
    {ORLOP__METHOD__WHY, restrict_why_request},
    {ORLOP__METHOD__IMAGE_IMPORT, restrict_import_request},
    {ORLOP__METHOD__IMAGE_INSPECT, restrict_image_ref_request},
    {ORLOP__METHOD__IMAGE_RESOLVE, restrict_image_ref_request},
    {ORLOP__METHOD__IMAGE_PULL, restrict_pull_request},
    {ORLOP__METHOD__REGISTRY_LOGIN, NULL}, /* only verifies the caller's own credentials */
    {ORLOP__BUILD_METHOD__BUILD_NODE, restrict_build_node_request},
    {ORLOP__BUILD_METHOD__BUILD_RUN, restrict_build_request},
    {ORLOP__METHOD__IMAGE_TAG, restrict_tag_request},
    {ORLOP__SOURCE_METHOD__SOURCE_LIST, restrict_app_field},
    {ORLOP__SOURCE_METHOD__SOURCE_LOGS, restrict_app_field},
    {ORLOP__PREVIEW_METHOD__PREVIEW_OPEN, restrict_preview_request},
    {ORLOP__PREVIEW_METHOD__PREVIEW_CLOSE, restrict_preview_request},
    {ORLOP__PREVIEW_METHOD__PREVIEW_LIST, restrict_app_field},
    {0},
};

/* Not for deploy tokens, whose holder is a program: a variable or a source can change what an administrator deploys next. */
static const struct deployer_method developer_methods[] = {
    {ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, restrict_app_field},
    {ORLOP__SOURCE_METHOD__SOURCE_ADD, restrict_source_add_request},
    {ORLOP__SOURCE_METHOD__SOURCE_CHANGE, restrict_app_field},
    {ORLOP__SOURCE_METHOD__SOURCE_SYNC, restrict_sync_request},
    {ORLOP__SOURCE_METHOD__SOURCE_KEY, restrict_app_field},
    {ORLOP__SOURCE_METHOD__SOURCE_PROMOTE, restrict_promote_request},
    {ORLOP__SOURCE_METHOD__SOURCE_PROMOTE_PLAN, restrict_promote_request},
    {0},
};

static const struct deployer_method *find_in(const struct deployer_method *m, uint32_t method) {
    while (m->method && m->method != method) m++;
    return m->method ? m : NULL;
}

static const struct deployer_method *find_method(enum role role, uint32_t method) {
    const struct deployer_method *m = find_in(methods, method);
    return !m && role == ROLE_DEVELOPER ? find_in(developer_methods, method) : m;
}

int deployer_check_method(enum role role, uint32_t method, struct err *why) {
    if (find_method(role, method) || socket__app_allows_method(method)) return 0;
    return err_say(why, -EPERM, "a %s cannot do this; `orlop help team` says what it can",
                   holder_name(role));
}

int deployer_restrict_request(const struct state *s, const struct scope *q, ProtobufCMessage *req,
                              struct arena *a, struct consequences *denied, struct err *why) {
    const struct deployer d = {.state = s,
                               .name = arena_strdup(a, q->deploy_app),
                               .app = state_app(s, q->deploy_app),
                               .role = q->role,
                               .rights = q->source_rights,
                               .build = q->build,
                               /* Such a build could read any image. */
                               .may_use_any_image = q->source_rights & DEPLOYER_BUILDS_AS_ROOT,
                               .arena = a,
                               .denied = denied,
                               .why = why};
    const struct deployer_method *m = find_method(q->role, q->method);
    if (!d.name) return err_say(why, -ENOMEM, "out of memory");
    if (!*d.name) return err_say(why, -EPERM, "this deploy token names no app");
    if (m) return m->narrow ? m->narrow(&d, req) : 0;
    if (q->method == ORLOP__METHOD__VERSION) return 0;
    return socket__app_restrict_request(s, d.name, NULL, q->method, req, a, why);
}
