// SPDX-License-Identifier: Apache-2.0
/* The log entries, hooks and Raft snapshots of sources. */
#include "age_keys.h"
#include "preview_sources.h"
#include "proto/base/mem.h"
#include "proto/model/consequence.h"
#include "proto/validate/source_settings.h"
#include "proto/validate/source_status.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"
#include "sources.h"

static void set_key_seed_if_unset(struct state *s, ProtobufCBinaryData seed) {
    if (!sources_have_seed(s) && seed.len == sizeof s->source_seed)
        memcpy(s->source_seed, seed.data, seed.len);
}

static int check_add(const struct state *s, const Orlop__SourceAddRequest *r, struct err *why) {
    if (!r->settings || !r->credentials)
        return err_say(why, -EINVAL, "the request lacks the source's settings");
    if (sources_refuse_preview(s, r->settings->app, why) < 0) return -EPERM;
    const bool exists = sources_find(s, r->settings->app);
    if (exists && !r->replace)
        return err_say(why, -EEXIST, "app %s already has a source; pass --replace to change it",
                       r->settings->app);
    if (exists || map_len(&s->sources) < sources_max(s)) return 0;
    return err_say(why, -ENOSPC, "a cluster has at most %zu sources", sources_max(s));
}

static int add_source(struct state *s, const Orlop__SourceAddRequest *r, struct err *why) {
    Orlop__StoredSource m = ORLOP__STORED_SOURCE__INIT;
    int e = check_add(s, r, why);
    if (e < 0) return e;

    const char *app = r->settings->app;
    const Orlop__StoredSource *old = sources_find(s, app);
    const bool keeps_previews = old && preview_sources_same_repository(old->settings, r->settings);
    m.settings = r->settings;
    m.credentials = r->credentials;
    m.user = r->user;
    m.paused = old && old->paused;
    e = sources_replace(s, m, why);
    if (e < 0) return e;

    set_key_seed_if_unset(s, r->seed);
    /* In another repository, the same number may be a pull request from a fork. */
    return keeps_previews ? preview_sources_update(s, app) : preview_sources_close_all(s, app);
}

static int check_change_request(const struct state *s, const Orlop__SourceChangeRequest *r,
                                struct err *why) {
    if (!sources_find(s, r->app)) return err_say(why, -ENOENT, "app %.64s has no source", r->app);
    if (sources_refuse_preview(s, r->app, why) < 0) return -EPERM;
    if (str_eq(r->action, "pause") || str_eq(r->action, "resume") || str_eq(r->action, "remove"))
        return 0;
    return err_say(why, -EINVAL, "the action must be pause, resume or remove");
}

static int change_source(struct state *s, const Orlop__SourceChangeRequest *r, struct err *why) {
    Orlop__StoredSource *m = map_get(&s->sources, r->app);
    const int e = check_change_request(s, r, why);
    if (e < 0) return e;
    if (str_eq(r->action, "remove")) {
        sources_remove(s, r->app);
        return preview_sources_close_all(s, r->app);
    }

    const bool paused = str_eq(r->action, "pause");
    if (m->paused == paused) return 0;
    m->paused = paused;
    m->changed_idx = s->applied_idx;
    return preview_sources_update(s, r->app);
}

static bool is_valid_promotion(const Orlop__Promotion *p) {
    return p && *p->from_app && source_is_commit_id(p->commit);
}

static int promote(struct state *s, const Orlop__SourcePromoteRequest *r, struct err *why) {
    const int e = sources_check_promotion_target(s, r->app, why);
    if (e < 0) return e;
    if (!is_valid_promotion(r->promotion)) return err_say(why, -EINVAL, "invalid promotion");

    Orlop__StoredSource m = *sources_find(s, r->app);
    m.promotion = r->promotion;
    m.handled = ""; /* the same commit may have other images now */
    m.changed_idx = s->applied_idx;
    return sources_put(s, &m, why);
}

/* Removes the logs of M's older runs that exceed its share of SOURCE_LOGS_BYTES. COPIES holds the changed runs. */
static void drop_excess_logs(const struct state *s, Orlop__StoredSource *m,
                             Orlop__SourceRun copies[static SOURCE_RUNS_MAX]) {
    static const char dropped[] = "(the log was dropped, because the cluster has many sources)\n";
    const size_t share = SOURCE_LOGS_BYTES / map_len(&s->sources);
    size_t bytes = strlen(m->runs[0]->log);
    for (size_t i = 1; i < m->n_runs; i++) {
        const size_t len = strlen(m->runs[i]->log);
        bytes += len;
        if (bytes <= share || len < sizeof dropped) continue;
        copies[i] = *m->runs[i];
        copies[i].log = dropped;
        m->runs[i] = &copies[i];
    }
}

static int record_progress(struct state *s, const Orlop__SourceProgress *e, struct err *why) {
    const Orlop__StoredSource *old = sources_find(s, e->app);
    Orlop__SourceRun *runs[SOURCE_RUNS_MAX], shortened[SOURCE_RUNS_MAX], run;
    set_key_seed_if_unset(s, e->seed);
    if (!old || old->changed_idx != e->changed_idx) return 0;
    Orlop__StoredSource m = *old;
    Orlop__SourceCredentials credentials = *old->credentials;
    if (!*credentials.known_hosts) credentials.known_hosts = e->known_hosts;
    m.credentials = &credentials;
    if (e->run && e->run->commit) {
        run = *e->run;
        run.time_unix_ms = s->now_ms;
        runs[0] = &run;
        m.runs = runs;
        m.n_runs = 1;
        m.handled = run.commit->id;
        if (!*run.promoted_from) m.promotion = NULL;
        /* Commits that change nothing must not displace the build logs of the retained revisions. */
        bool has_deployed = !source_run_is_rejected(&run);
        for (size_t i = 0; i < old->n_runs && m.n_runs < SOURCE_RUNS_MAX; i++) {
            const bool rejected = source_run_is_rejected(old->runs[i]);
            if (rejected ? i < SOURCE_RUNS_MAX / 4
                         : !has_deployed || !str_eq(old->runs[i]->result, "unchanged"))
                runs[m.n_runs++] = old->runs[i];
            has_deployed |= !rejected;
        }
        if (s->rules >= RULES_LARGER_LIMITS) drop_excess_logs(s, &m, shortened);
    }
    return sources_put(s, &m, why);
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_SOURCE_ADD) return add_source(s, e->source_add, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SOURCE_CHANGE)
        return change_source(s, e->source_change, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SOURCE_PROGRESS)
        return record_progress(s, e->source_progress, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE)
        return age_keys_change(s, e->source_key_change, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SOURCE_PROMOTE)
        return promote(s, e->source_promote, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    const Orlop__SourceAddRequest *add = request;
    if (what == ORLOP__ENTRY__WHAT_SOURCE_CHANGE) return check_change_request(s, request, why);
    if (what == ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE) return age_keys_check_change(s, request, why);
    if (what != ORLOP__ENTRY__WHAT_SOURCE_ADD) return preview_sources_admit(s, what, request, why);
    int r = source_settings_check(add->settings, add->credentials, why);
    if (!r) r = source_status_check(add->settings, add->credentials, why);
    return r < 0 ? r : check_add(s, add, why);
}

/* Otherwise the next push would undo `orlop down`. */
static int pause_source_of_removed_app(struct state *s, const char *app, bool) {
    Orlop__StoredSource *m = map_get(&s->sources, app);
    if (!m) return 0;
    m->paused = true;
    m->handled = "";
    m->changed_idx = s->applied_idx;
    return preview_sources_update(s, app);
}

static bool has_active_source(const struct app *a) {
    const Orlop__StoredSource *m = sources_find(a->state, a->name);
    return m && !m->paused;
}

/* The restored cluster may be a copy beside the original, or have data that the newest commit would migrate again. */
static int pause_all(struct state *s, struct replaced_state *) {
    map_each (Orlop__StoredSource, m, &s->sources) {
        m->paused = true;
        m->changed_idx = s->applied_idx;
    }
    return 0;
}

static int save(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!sources_have_seed(s)) return 0;
    Orlop__SourceState *m = out->sources = pb_new(a, source_state);
    if (!m) return -ENOMEM;
    m->seed = (ProtobufCBinaryData){sizeof s->source_seed, (uint8_t *) (uintptr_t) s->source_seed};
    m->sources = rows_list(a, &s->sources, &m->n_sources);
    return m->sources ? age_keys_save(a, s, m) : -ENOMEM;
}

static bool is_valid_stored_source(const Orlop__StoredSource *m) {
    for (size_t i = 0; i < m->n_runs; i++)
        if (!m->runs[i]->commit) return false;
    return m->n_runs <= SOURCE_RUNS_MAX && (!m->promotion || is_valid_promotion(m->promotion)) &&
           source_settings_check(m->settings, m->credentials, NULL) == 0 &&
           source_status_check(m->settings, m->credentials, NULL) == 0;
}

static int load(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    const Orlop__SourceState *m = snapshot->sources;
    int r = m && m->n_sources > SOURCES_MAX ? -EINVAL : 0;
    if (m) set_key_seed_if_unset(s, m->seed);
    for (size_t i = 0; m && !r && i < m->n_sources; i++)
        r = is_valid_stored_source(m->sources[i]) ? sources_put(s, m->sources[i], why) : -EINVAL;
    if (m && !r) r = age_keys_load(s, m, why);
    return state_load_result(r, "a source", why);
}

static void fini(struct state *s) {
    sources_remove_all(s);
    rows_fini(&s->source_age_keys, row_free);
    explicit_bzero(s->source_seed, sizeof s->source_seed);
}

static void list_closed_previews(const struct state *s, const char *app,
                                 struct consequences *list) {
    map_each (const Orlop__Preview, p, &s->previews)
        if (p->pull_request && str_eq(p->original, app) && !str_eq(p->state, "removing"))
            consequence_add(
                list, CONSEQUENCE_DATA_LOSS, app, NULL,
                "preview %s follows a pull request of this source, and is deleted with its volumes",
                p->app);
}

/* A form cannot show the stored credentials, so it is easy to replace them with none. */
static void list_dropped_credentials(const Orlop__StoredSource *old,
                                     const Orlop__SourceAddRequest *r, struct consequences *list) {
    const Orlop__SourceCredentials *now = old->credentials, *next = r->credentials;
    const bool has_credential = *now->token || *now->ssh_key;
    const bool gets_credential = next && (*next->token || *next->ssh_key);
    if (has_credential && !gets_credential && str_eq(old->settings->url, r->settings->url))
        consequence_add(list, CONSEQUENCE_DATA_LOSS, r->settings->app, "enter it again",
                        "the source of %s loses its %s", r->settings->app,
                        *now->token ? "access token" : "SSH key");
}

static void list_source_consequences(const struct state *s, Orlop__Entry__WhatCase what,
                                     const void *request, struct consequences *list) {
    const Orlop__SourceChangeRequest *change =
        what == ORLOP__ENTRY__WHAT_SOURCE_CHANGE ? request : NULL;
    if (change && str_eq(change->action, "remove")) list_closed_previews(s, change->app, list);

    const Orlop__SourceAddRequest *add = what == ORLOP__ENTRY__WHAT_SOURCE_ADD ? request : NULL;
    const Orlop__StoredSource *old = add ? sources_find(s, add->settings->app) : NULL;
    if (!old) return;
    if (!preview_sources_same_repository(old->settings, add->settings))
        list_closed_previews(s, add->settings->app, list);
    list_dropped_credentials(old, add, list);
}

const struct state_feature sources_state = {
    .list_consequences = list_source_consequences,
    .apply = apply_entry,
    .admit = admit_write,
    .save = save,
    .load = load,
    .fini = fini,
    .backup_restored = pause_all,
    .app_removing = pause_source_of_removed_app,
    .preview_changed = preview_sources_preview_changed,
    .deploys_app = has_active_source,
};
