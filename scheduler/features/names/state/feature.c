// SPDX-License-Identifier: Apache-2.0
/* Keeps the next app with a name from getting what belongs to the last one (belongings.h).
 *
 * While a removed app has belongings, state.former_apps records where it was deployed from. A deployment from elsewhere
 * needs consent, and `orlop app rm` deletes them. */
#include "belongings.h"
#include "proto/model/consequence.h"
#include "proto/model/upgrade.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

enum { ROW_BYTES = 4096 };

/* --- the table ------------------------------------------------------------------------------- */

static int put_row(struct state *s, const Orlop__FormerApp *m) {
    void *row, *old = map_get(&s->former_apps, m->app);
    int r = row_new(&m->base, ROW_BYTES, "a former app", &row, NULL);
    if (r < 0) return r;

    r = map_set(&s->former_apps, m->app, row);
    row_free(r < 0 ? row : old);
    return r;
}

static void remove_row(struct state *s, const char *app) {
    row_free(map_del(&s->former_apps, app));
}

static bool has_access_to_pass_on(const struct state *s, const char *app) {
    const struct belongings b = belongings_count(s, app);
    return b.variables || b.credentials || b.sign_in_rules;
}

static int record_origin(struct state *s, const char *app, bool) {
    const struct app *a = state_app(s, app);
    if (!upgrade_is_complete(s->rules) || !a || !*a->checkout.id || state_preview(s, app)) return 0;
    if (!has_access_to_pass_on(s, app)) return 0;

    Orlop__FormerApp m = ORLOP__FORMER_APP__INIT;
    m.app = app;
    m.checkout = a->checkout.id;
    m.had_source = map_get(&s->sources, app) != NULL;

    /* This bounds the table by the number of variables and credentials. */
    map_each (const Orlop__FormerApp, other, &s->former_apps)
        if (!has_access_to_pass_on(s, other->app)) remove_row(s, other->app);
    return put_row(s, &m);
}

static int forget_origin(struct state *s, struct app *a, const struct spec *) {
    remove_row(s, a->name);
    return 0;
}

static int save(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->former_apps = rows_list(a, &s->former_apps, &out->n_former_apps);
    return out->former_apps ? 0 : -ENOMEM;
}

static int load(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_former_apps; i++)
        r = strlen(m->former_apps[i]->app) < TENANT_FULL_MAX ? put_row(s, m->former_apps[i])
                                                             : -EINVAL;
    return state_load_result(r, "a former app", why);
}

static void fini(struct state *s) {
    rows_fini(&s->former_apps, row_free);
}

/* --- app rm ---------------------------------------------------------------------------------- */

static const Orlop__AppRemoveRequest *as_complete_removal(Orlop__Entry__WhatCase what,
                                                          const void *request) {
    const Orlop__AppRemoveRequest *r = request;
    return what == ORLOP__ENTRY__WHAT_APP_REMOVE && r->belongings ? r : NULL;
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    const Orlop__AppRemoveRequest *r = as_complete_removal(what, request);
    if (!r) return 0;
    if (state_app(s, r->app) || state_preview(s, r->app))
        return err_say(why, -EBUSY, "app %.64s still exists", tenant_bare(r->app));
    if (strlen(r->app) < TENANT_FULL_MAX && belongings_exist(belongings_count(s, r->app))) return 0;
    return err_say(why, -ENOENT, "nothing belongs to an app %.64s", tenant_bare(r->app));
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    const Orlop__AppRemoveRequest *r = as_complete_removal(e->what_case, e->app_remove);
    if (!r) return ENTRY_NOT_HANDLED;

    const int refusal = admit_write(s, e->what_case, r, why);
    if (refusal < 0) return refusal;
    remove_row(s, r->app);
    return belongings_delete(s, r->app);
}

/* --- consequences ---------------------------------------------------------------------------- */

static void list_inheritance(const struct state *s, const Orlop__AppApplyRequest *r,
                             struct consequences *list) {
    char key[TENANT_FULL_MAX], text[BELONGINGS_TEXT_MAX];
    const Orlop__FormerApp *former = map_get(&s->former_apps, state_app_key(s, r->app, key));
    if (!former || !has_access_to_pass_on(s, former->app)) return;
    if (r->commit ? former->had_source : str_eq(r->checkout, former->checkout)) return;

    const char *name = r->app->name;
    consequence_add(list, CONSEQUENCE_OTHER_PROJECT, name,
                    "if this is another project, run `orlop app rm` first, or choose another name",
                    "an earlier app %s was deployed from elsewhere, and this one would get its %s",
                    name, belongings_describe(belongings_count(s, former->app), text));
}

static void list_deletions(const struct state *s, const char *app, struct consequences *list) {
    char text[BELONGINGS_TEXT_MAX];
    const char *name = tenant_bare(app);
    const Orlop__BackupState *backups = backups_get(s);
    consequence_add(list, CONSEQUENCE_NOTICE, name, NULL, "this deletes the %s of %s",
                    belongings_describe(belongings_count(s, app), text), name);
    if (backups && backups->record->attempt && !tenant_of(app).set)
        consequence_add(list, CONSEQUENCE_NOTICE, name, "`orlop backup ls` lists them",
                        "backups keep what they have of %s until they expire", name);
}

static void list_consequences(const struct state *s, Orlop__Entry__WhatCase what,
                              const void *request, struct consequences *list) {
    const Orlop__AppRemoveRequest *removal = as_complete_removal(what, request);
    if (removal) list_deletions(s, removal->app, list);
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY) list_inheritance(s, request, list);
}

const struct state_feature names_state = {
    .apply = apply_entry,
    .admit = admit_write,
    .save = save,
    .load = load,
    .fini = fini,
    .app_removing = record_origin,
    .revision_installed = forget_origin,
    .list_consequences = list_consequences,
};
