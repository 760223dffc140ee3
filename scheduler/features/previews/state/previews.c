// SPDX-License-Identifier: Apache-2.0
#include "previews.h"

#include <errno.h>

#include "hosts.h"
#include "inherited.h"
#include "leftover.h"
#include "proto/model/preview.h"
#include "proto/validate/check.h"
#include "proto/validate/route.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

constexpr int64_t DAY_MS = 86400000;
enum { ROW_BUDGET = 1 << 20, SHARED_NAME_MAX = 1024 };

static char copying[] = PREVIEW_COPYING, ready[] = PREVIEW_READY, removing[] = PREVIEW_REMOVING;

/* --- facts ----------------------------------------------------------------------------------- */

static bool is_deployed(const struct state *s, const char *app) {
    const struct app *a = state_app(s, app);
    return a && !a->removing;
}

bool preview_must_end(const struct state *s, const Orlop__Preview *m, int64_t now_ms) {
    const bool expired = m->expires_unix_ms && m->expires_unix_ms <= now_ms;
    const bool lost_app = str_eq(m->state, ready) && !is_deployed(s, m->app);
    return expired || lost_app || !is_deployed(s, m->original);
}

bool preview_is_copied(const struct state *s, const Orlop__Preview *m) {
    const Orlop__Swap *w = snaps_find_app_swap(s, m->app);
    return is_deployed(s, m->app) && (!w || w->phase == ORLOP__SWAP__PHASE__DONE);
}

bool preview_app_is_gone(const struct state *s, const Orlop__Preview *m) {
    const Orlop__Swap *w = snaps_find_app_swap(s, m->app);
    return !state_app(s, m->app) && (!w || w->phase >= ORLOP__SWAP__PHASE__STARTING);
}

char *preview_snapshot_name(const Orlop__Preview *m, char ret[static SNAP_TEMPORARY_NAME_MAX]) {
    const uint64_t id = str_hash(m->app, strlen(m->app)) ^ (uint64_t) m->created_unix_ms;
    snprintf(ret, SNAP_TEMPORARY_NAME_MAX, SNAP_TEMPORARY_PREFIX "%016" PRIx64, id);
    return ret;
}

/* --- rows ------------------------------------------------------------------------------------ */

int previews_put_row(struct map *table, const char *app, const ProtobufCMessage *m,
                     struct err *why) {
    void *row, *old = map_get(table, app);
    int r = row_new(m, ROW_BUDGET, "a preview", &row, why);
    if (r < 0) return r;
    r = map_set(table, app, row);
    row_free(r < 0 ? row : old);
    return r;
}

/* NEXT is a shallow copy of the row. Its pointers are invalid afterwards. */
static int enter_state(struct state *s, Orlop__Preview next, char *state) {
    char app[TENANT_FULL_MAX];
    snprintf(app, sizeof app, "%s", next.app);
    next.state = state;
    if (previews_put_row(&s->previews, app, &next.base, NULL) < 0) return -ENOMEM;
    return STATE_FEATURES_CALL(preview_changed, s, state_preview(s, app));
}

static int begin_removal(struct state *s, const Orlop__Preview *m) {
    Orlop__Preview next = *m;
    SCOPED_ARENA(a, ROW_BUDGET);
    if (str_eq(m->state, removing)) return 0;
    int r = preview_list_images(s, &next, &a);
    if (!r) r = preview_delete_snapshots(s, m->app); /* they would keep its images on the nodes */
    return r < 0 ? r : enter_state(s, next, removing);
}

int previews_end(struct state *s, const char *app) {
    int r = 0;
    map_each_while (!r, const Orlop__Preview, m, &s->previews)
        if (!app || str_eq(m->app, app) || str_eq(m->original, app)) r = begin_removal(s, m);
    return r;
}

/* --- settings -------------------------------------------------------------------------------- */

static int check_ttl(int64_t ttl_ms, struct err *why) {
    if (ttl_ms >= 0 && ttl_ms <= PREVIEW_DAYS_MAX * DAY_MS) return 0;
    return err_say(why, -EINVAL, "a preview lasts for up to %d days", PREVIEW_DAYS_MAX);
}

static int check_original(const struct state *s, const char *app, struct err *why) {
    const Orlop__Preview *m = state_preview(s, app);
    if (m)
        return err_say(why, -EINVAL, "%s is a preview of %s, and cannot have previews", app,
                       m->original);
    if (!check_is_app_name(app) || !is_deployed(s, app))
        return err_say(why, -ENOENT, "no such app: %.64s", app);
    return 0;
}

static int check_values(const Orlop__PreviewSettings *m, struct err *why) {
    if (strlen(m->domain) > PREVIEW_DOMAIN_MAX || route_check_host(m->domain, NULL) < 0)
        return err_say(why, -EINVAL, "previews need a domain, such as preview.example.org");
    if (m->max > PREVIEWS_MAX)
        return err_say(why, -EINVAL, "an app can have at most %d previews", PREVIEWS_MAX);
    if (m->n_shared > PREVIEW_SHARED_MAX)
        return err_say(why, -EINVAL, "at most %d names can be shared", PREVIEW_SHARED_MAX);
    /* An invalid name is not repeated, since it may contain a value. */
    for (size_t i = 0; i < m->n_shared; i++)
        if (!*m->shared[i] || strlen(m->shared[i]) > SHARED_NAME_MAX || strchr(m->shared[i], '='))
            return err_say(
                why, -EINVAL,
                "share the name of a variable, a secret or a host path, without a value");
    return check_ttl(m->ttl_ms, why);
}

int previews_check_settings(const struct state *s, const Orlop__PreviewConfigureRequest *r,
                            struct err *why) {
    const bool is_enabled = state_preview_settings(s, r->app) != NULL;
    if (!r->settings)
        return is_enabled ? 0 : err_say(why, -ENOENT, "previews of %.64s are not enabled", r->app);

    if (!is_enabled && map_len(&s->preview_settings) >= PREVIEWS_MAX)
        return err_say(why, -ENOSPC, "at most %d apps can have previews", PREVIEWS_MAX);
    const int e = check_original(s, r->app, why);
    return e < 0 ? e : check_values(r->settings, why);
}

int previews_configure(struct state *s, const Orlop__PreviewConfigureRequest *r, struct err *why) {
    char hosts[PREVIEW_HOST_MAX];
    int e = previews_check_settings(s, r, why);
    if (e < 0) return e;
    if (!r->settings) {
        row_free(map_del(&s->preview_settings, r->app));
        return previews_end(s, r->app);
    }

    Orlop__PreviewSettings m = *r->settings;
    snprintf(hosts, sizeof hosts, "*.%s", m.domain);
    m.app = r->app;
    m.hosts = hosts;
    if (!m.ttl_ms) m.ttl_ms = PREVIEW_DEFAULT_DAYS * DAY_MS;
    if (!m.max) m.max = PREVIEWS_DEFAULT_MAX;
    e = previews_put_row(&s->preview_settings, r->app, &m.base, why);
    if (!e) routes_mark_services_changed(s, NULL); /* the domain selects their certificate */
    return e;
}

/* --- open and close -------------------------------------------------------------------------- */

static char *app_name_of(const Orlop__PreviewRequest *r, char ret[static TENANT_FULL_MAX]) {
    snprintf(ret, TENANT_FULL_MAX, "%s-%s", r->app, r->name);
    return ret;
}

Orlop__Preview *previews_find(const struct state *s, const Orlop__PreviewRequest *r) {
    char app[TENANT_FULL_MAX];
    Orlop__Preview *m = map_get(&s->previews, app_name_of(r, app));
    return m && str_eq(m->original, r->app) ? m : NULL;
}

/* Two hyphens separate a preview's name from the suffix of a further host. */
static int check_name(const Orlop__PreviewRequest *r, struct err *why) {
    const size_t len = strspn(r->name, "abcdefghijklmnopqrstuvwxyz0123456789-");
    if (!len || r->name[len] || *r->name == '-' || r->name[len - 1] == '-' || strstr(r->name, "--"))
        return err_say(why, -EINVAL,
                       "invalid preview name: use lower-case letters, digits and single hyphens, "
                       "such as new-cart");
    if (strlen(r->app) + 1 + len > PREVIEW_APP_MAX)
        return err_say(why, -EINVAL, "APP-NAME can have at most %d characters", PREVIEW_APP_MAX);
    return 0;
}

static int check_room(const struct state *s, const Orlop__PreviewSettings *settings,
                      struct err *why) {
    uint32_t n = 0;
    map_each (const Orlop__Preview, m, &s->previews)
        n += str_eq(m->original, settings->app) && !str_eq(m->state, removing);
    if (n >= settings->max)
        return err_say(
            why, -EDQUOT,
            "%s has reached its limit of %u previews; remove one with `orlop preview rm`",
            settings->app, settings->max);
    if (map_len(&s->previews) >= PREVIEWS_MAX)
        return err_say(why, -ENOSPC, "a cluster has at most %d previews", PREVIEWS_MAX);
    return 0;
}

static int check_update(const Orlop__Preview *m, const Orlop__PreviewRequest *r, struct err *why) {
    if (str_eq(m->state, removing))
        return err_say(why, -EBUSY, "preview %s is being removed", m->app);
    if (m->pull_request == r->pull_request) return 0;
    if (!m->pull_request)
        return err_say(why, -EEXIST, "preview %s was created by hand; remove it first", m->app);
    return err_say(why, -EEXIST, "preview %s follows pull request %" PRIu64 "; choose another name",
                   m->app, m->pull_request);
}

int previews_check_open(const struct state *s, const Orlop__PreviewRequest *r, struct err *why) {
    char app[TENANT_FULL_MAX];
    int e = check_original(s, r->app, why);
    if (!e) e = check_name(r, why);
    if (!e) e = check_ttl(r->ttl_ms, why);
    if (e < 0) return e;

    const Orlop__PreviewSettings *settings = state_preview_settings(s, r->app);
    if (!settings)
        return err_say(
            why, -EPERM,
            "previews of %s are not enabled; an administrator runs `orlop preview enable "
            "%s --domain DOMAIN`",
            r->app, r->app);
    if (r->ttl_ms > settings->ttl_ms)
        return err_say(why, -EINVAL, "previews of %s last for at most %" PRId64 " s", r->app,
                       settings->ttl_ms / 1000);

    const Orlop__Preview *m = previews_find(s, r);
    if (m) return check_update(m, r, why);
    if (state_preview(s, app_name_of(r, app)))
        return err_say(why, -EEXIST, "%s is a preview of another app; choose another name", app);
    e = preview_check_name_is_unused(s, app, why);
    return e < 0 ? e : check_room(s, settings, why);
}

int previews_open(struct state *s, const Orlop__PreviewRequest *r, struct err *why) {
    char app[TENANT_FULL_MAX], host[PREVIEW_HOST_MAX], title[PREVIEW_TITLE_MAX];
    int e = previews_check_open(s, r, why);
    if (e < 0) return e;

    const Orlop__PreviewSettings *settings = state_preview_settings(s, r->app);
    const Orlop__Preview *old = previews_find(s, r);
    preview_main_host(app_name_of(r, app), settings->domain, host);
    e = old ? preview_variables_set_host(s, app, host, why)
            : preview_variables_create(s, r->app, app, host, why);
    if (e < 0) return e;

    Orlop__Preview m = ORLOP__PREVIEW__INIT;
    snprintf(title, sizeof title, "%s", r->title);
    str_make_printable(title, "");
    m.app = app;
    m.original = r->app;
    m.name = r->name;
    m.pull_request = r->pull_request;
    m.title = title;
    m.created_unix_ms = old ? old->created_unix_ms : s->now_ms;
    if (!r->pull_request)
        m.expires_unix_ms = s->now_ms + (r->ttl_ms ? r->ttl_ms : settings->ttl_ms);
    if (old) {
        m.state = old->state;
        return previews_put_row(&s->previews, app, &m.base, why);
    }

    /* The leader would take the result of an earlier clone of this name for that of the copy. */
    if (snaps_find_app_swap(s, app)) snaps__delete_swap(s, app);
    return enter_state(s, m, copying);
}

int previews_check_close(const struct state *s, const Orlop__PreviewRequest *r, struct err *why) {
    if (previews_find(s, r)) return 0;
    return err_say(why, -ENOENT, "app %.64s has no preview %.64s", r->app, r->name);
}

int previews_close(struct state *s, const Orlop__PreviewRequest *r, struct err *why) {
    const int e = previews_check_close(s, r, why);
    return e < 0 ? e : begin_removal(s, previews_find(s, r));
}

/* --- the leader's progress ------------------------------------------------------------------- */

static int delete_temporary_snapshot(struct state *s, const Orlop__Preview *m) {
    char name[SNAP_TEMPORARY_NAME_MAX];
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    q.name = preview_snapshot_name(m, name);
    return snaps_find(s, name) ? apply__snap_remove(s, &q, NULL) : 0;
}

/* Nodes need them to pull the same private images. Containers never see them. */
static int copy_registry_logins(struct state *s, const Orlop__Preview *m, struct err *why) {
    const struct app *original = state_app(s, m->original);
    struct credentials logins;
    if (!original) return 0;
    const int r = credentials_merge(NULL, original->logins.v, original->logins.n, &logins, why);
    if (!r) credentials_replace_with_merged(&state_app(s, m->app)->logins, &logins);
    return r;
}

static int finish_copy(struct state *s, const Orlop__Preview *m, struct err *why) {
    int r = copy_registry_logins(s, m, why);
    if (!r) r = delete_temporary_snapshot(s, m);
    return r < 0 ? r : enter_state(s, *m, ready);
}

static int finish_removal(struct state *s, const Orlop__Preview *m, struct err *why) {
    int r = delete_temporary_snapshot(s, m);
    if (!r) r = preview_delete_leftovers(s, m, why);
    if (!r) row_free(map_del(&s->previews, m->app));
    return r;
}

/* The entry may be stale, so each transition checks its condition again. */
int previews_advance(struct state *s, const Orlop__PreviewProgress *e, struct err *why) {
    const Orlop__Preview *m = state_preview(s, e->app);
    if (m && m->created_unix_ms == e->created_unix_ms) {
        if (str_eq(e->state, ready) && str_eq(m->state, copying) && preview_is_copied(s, m))
            return finish_copy(s, m, why);
        if (str_eq(e->state, removing) && preview_must_end(s, m, s->now_ms))
            return begin_removal(s, m);
        if (!*e->state && str_eq(m->state, removing) && preview_app_is_gone(s, m))
            return finish_removal(s, m, why);
    }
    return err_say(why, -ESTALE, "preview %.64s has changed since this step was planned", e->app);
}
