// SPDX-License-Identifier: Apache-2.0
#include "preview_sources.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "proto/validate/source_status.h"
#include "scheduler/features/previews/state/previews.h"
#include "scheduler/state/rows.h"
#include "sources.h"

/* --- admission ------------------------------------------------------------------------------- */

bool preview_sources_are_wanted(const struct state *s, const char *original) {
    const Orlop__PreviewSettings *m = state_preview_settings(s, original);
    return m && m->pull_requests;
}

static int check_can_list(const struct state *s, const char *original, struct err *why) {
    const Orlop__StoredSource *m = sources_find(s, original);
    if (!m)
        return err_say(why, -ENOENT,
                       "previews of pull requests need a source; run `orlop source add %.64s URL "
                       "--status PROVIDER --status-token FILE`",
                       original);
    if (!source_reports_statuses(m->settings))
        return err_say(why, -EINVAL,
                       "listing pull requests needs a token; repeat `orlop source add %s` with "
                       "--replace --status PROVIDER --status-token FILE",
                       original);
    return 0;
}

int preview_sources_check_original(const struct state *s, const char *original, struct err *why) {
    const int r = check_can_list(s, original, why);
    if (r < 0 || !sources_find(s, original)->paused) return r;
    return err_say(why, -EBUSY, "the source of %s is paused; run `orlop source resume %s`",
                   original, original);
}

static int admit_settings(const struct state *s, const Orlop__PreviewConfigureRequest *r,
                          struct err *why) {
    if (!r->settings || !r->settings->pull_requests) return 0;
    const bool is_enabled = preview_sources_are_wanted(s, r->app);
    return is_enabled ? check_can_list(s, r->app, why)
                      : preview_sources_check_original(s, r->app, why);
}

static int admit_preview(const struct state *s, const Orlop__PreviewRequest *r, struct err *why) {
    char app[256];
    snprintf(app, sizeof app, "%.100s-%.100s", r->app, r->name);
    if (state_preview(s, app)) return 0;
    if (sources_find(s, app))
        return err_say(why, -EEXIST, "the name %.100s is taken by the app of a source", app);
    if (!r->pull_request || map_len(&s->sources) < sources_max(s)) return 0;
    return err_say(why, -ENOSPC, "a cluster has at most %zu sources", sources_max(s));
}

int preview_sources_admit(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                          struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE) return admit_settings(s, request, why);
    return what == ORLOP__ENTRY__WHAT_PREVIEW_OPEN ? admit_preview(s, request, why) : 0;
}

/* --- the rows -------------------------------------------------------------------------------- */

static bool needs_source(const Orlop__Preview *p) {
    return p->pull_request && str_eq(p->state, PREVIEW_READY);
}

static int derive_source(struct state *s, const Orlop__Preview *p,
                         const Orlop__StoredSource *original) {
    static Orlop__BuildPermission without_root = ORLOP__BUILD_PERMISSION__INIT;
    Orlop__SourceSettings settings = *original->settings;
    const bool is_gitlab = str_eq(settings.status_provider, "gitlab");
    char ref[64];
    snprintf(ref, sizeof ref, "refs/%s/%" PRIu64 "/head", is_gitlab ? "merge-requests" : "pull",
             p->pull_request);
    settings.app = p->app;
    settings.ref = ref;
    settings.promote_only = false;

    /* Nobody has reviewed a pull request yet, so it never builds as root. */
    if (settings.allow_build) settings.build = &without_root;
    settings.allow_build = false;

    Orlop__StoredSource m = ORLOP__STORED_SOURCE__INIT;
    m.settings = &settings;
    m.credentials = original->credentials;
    m.user = original->user;
    m.paused = original->paused;
    struct err why = {0};
    return sources_replace(s, m, &why) == -ENOMEM ? -ENOMEM : 0;
}

int preview_sources_preview_changed(struct state *s, const Orlop__Preview *p) {
    const Orlop__StoredSource *original = sources_find(s, p->original);
    if (!needs_source(p) || !original) {
        sources_remove(s, p->app);
        return 0;
    }
    const bool has_room = map_len(&s->sources) < sources_max(s);
    return has_room && !sources_find(s, p->app) ? derive_source(s, p, original) : 0;
}

int preview_sources_update(struct state *s, const char *original) {
    int r = 0;
    map_each_while (!r, const Orlop__Preview, p, &s->previews)
        if (str_eq(p->original, original) && sources_find(s, p->app))
            r = derive_source(s, p, sources_find(s, original));
    return r;
}

bool preview_sources_same_repository(const Orlop__SourceSettings *a,
                                     const Orlop__SourceSettings *b) {
    char url_a[SOURCE_STATUS_URL_MAX], url_b[SOURCE_STATUS_URL_MAX];
    return str_eq(a->status_provider, b->status_provider) && source_api_url(a, url_a) &&
           source_api_url(b, url_b) && str_eq(url_a, url_b);
}

int preview_sources_close_all(struct state *s, const char *original) {
    int r = 0;
    map_each_while (!r, const Orlop__Preview, p, &s->previews) {
        if (!p->pull_request || !str_eq(p->original, original)) continue;
        char app[TENANT_FULL_MAX]; /* the row is replaced */
        snprintf(app, sizeof app, "%s", p->app);
        r = previews_end(s, app);
    }
    return r;
}
