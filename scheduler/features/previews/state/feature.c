// SPDX-License-Identifier: Apache-2.0
/* Registers previews with the state machine. */
#include "inherited.h"
#include "manifest.h"
#include "previews.h"
#include "proto/base/mem.h"
#include "proto/model/consequence.h"
#include "proto/model/preview.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE)
        return previews_configure(s, e->preview_configure, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_PREVIEW_OPEN)
        return previews_open(s, e->preview_open, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_PREVIEW_CLOSE)
        return previews_close(s, e->preview_close, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_PREVIEW_PROGRESS)
        return previews_advance(s, e->preview_progress, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_VARIABLE_CHANGE &&
        str_ends(e->variable_change->app, PREVIEW_ALL_SUFFIX))
        return preview_variables_change_all(s, e->variable_change, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE)
        return previews_check_settings(s, request, why);
    if (what == ORLOP__ENTRY__WHAT_PREVIEW_OPEN) return previews_check_open(s, request, why);
    if (what == ORLOP__ENTRY__WHAT_PREVIEW_CLOSE) return previews_check_close(s, request, why);
    return 0;
}

/* If the preview was removed during the build, its manifest would be deployed unchanged, and could mount the original's
 * volumes. */
static int guard_deployment(const struct state *s, const Orlop__AppApplyRequest *r,
                            struct err *why) {
    char key[TENANT_FULL_MAX];
    if (!r->app) return 0;
    const Orlop__Preview *m = state_preview(s, state_app_key(s, r->app, key));
    if (m) return preview_check_ready(m, why);
    if (!r->for_preview) return 0;
    return err_say(why, -ENOENT, "preview %.64s was removed in the meantime", r->app->name);
}

static int guard_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY) return guard_deployment(s, request, why);
    if (what != ORLOP__ENTRY__WHAT_SWAP_BEGIN) return 0;

    const Orlop__Swap *w = ((const Orlop__SwapBeginRequest *) request)->swap;
    const Orlop__Preview *m = w ? state_preview(s, w->app) : NULL;
    return m ? preview_check_ready(m, why) : 0;
}

/* A deployment may have been admitted just before the row changed. Only the swap that copies the data can create the app. */
static int check_revision(const struct state *s, const struct app *, struct spec *p,
                          bool at_admission, struct err *why) {
    char key[TENANT_FULL_MAX];
    const Orlop__Preview *m = state_preview(s, state_app_key(s, p->app, key));
    if (!m || at_admission || snaps_swap_holds(snaps_find_app_swap(s, m->app))) return 0;
    return preview_check_ready(m, why);
}

/* Like its volumes, an app's preview settings outlive a plain `down`. */
static int on_app_removing(struct state *s, const char *app, bool volumes) {
    if (volumes) row_free(map_del(&s->preview_settings, app));
    return previews_end(s, app);
}

/* Backups have none of their data. */
static int end_restored_previews(struct state *s, struct replaced_state *) {
    return previews_end(s, NULL);
}

static int clamp_times(struct state *s) {
    map_each (Orlop__Preview, m, &s->previews) {
        const Orlop__PreviewSettings *settings = state_preview_settings(s, m->original);
        if (settings && m->expires_unix_ms > s->now_ms + settings->ttl_ms)
            m->expires_unix_ms = s->now_ms + settings->ttl_ms;
    }
    return 0;
}

static int save(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!map_len(&s->previews) && !map_len(&s->preview_settings)) return 0;
    Orlop__PreviewState *m = out->previews = pb_new(a, preview_state);
    if (!m) return -ENOMEM;
    m->settings = rows_list(a, &s->preview_settings, &m->n_settings);
    m->previews = rows_list(a, &s->previews, &m->n_previews);
    return m->settings && m->previews ? 0 : -ENOMEM;
}

static bool is_valid_row(const Orlop__Preview *m) {
    const bool has_state = str_eq(m->state, PREVIEW_COPYING) || str_eq(m->state, PREVIEW_READY) ||
                           str_eq(m->state, PREVIEW_REMOVING);
    return has_state && *m->app && strlen(m->app) < TENANT_FULL_MAX && *m->original;
}

static int load(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    const Orlop__PreviewState *m = snapshot->previews;
    if (!m) return 0;
    int r = m->n_settings > PREVIEWS_MAX || m->n_previews > PREVIEWS_MAX ? -EINVAL : 0;
    for (size_t i = 0; !r && i < m->n_settings; i++)
        r = previews_put_row(&s->preview_settings, m->settings[i]->app, &m->settings[i]->base, why);
    for (size_t i = 0; !r && i < m->n_previews; i++)
        r = is_valid_row(m->previews[i])
                ? previews_put_row(&s->previews, m->previews[i]->app, &m->previews[i]->base, why)
                : -EINVAL;
    return state_load_result(r, "a preview", why);
}

static void fini(struct state *s) {
    rows_fini(&s->previews, row_free);
    rows_fini(&s->preview_settings, row_free);
}

static void list_ended_previews(const struct state *s, Orlop__Entry__WhatCase what,
                                const void *request, struct consequences *list) {
    const Orlop__AppRemoveRequest *r = what == ORLOP__ENTRY__WHAT_APP_REMOVE ? request : NULL;
    map_each_while (r, const Orlop__Preview, p, &s->previews)
        if (str_eq(p->original, r->app))
            consequence_add(list, CONSEQUENCE_NOTICE, p->app, NULL,
                            "preview %s is deleted too, with its copy of the data", p->app);
}

const struct state_feature previews_state = {
    .list_consequences = list_ended_previews,
    .apply = apply_entry,
    .admit = admit_write,
    .guard = guard_write,
    .save = save,
    .load_before_apps = load,
    .fini = fini,
    .clamp_times = clamp_times,
    .backup_restored = end_restored_previews,
    .prepare_revision = check_revision,
    .app_removing = on_app_removing,
};
