// SPDX-License-Identifier: Apache-2.0
#include "sources.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/validate/source_settings.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"

enum { ROW_BUDGET = 2 << 20 };

size_t sources_max(const struct state *s) {
    return s->rules < RULES_LARGER_LIMITS ? SOURCES_MAX_BEFORE : SOURCES_MAX;
}

bool source_run_is_rejected(const Orlop__SourceRun *run) {
    return str_eq(run->result, "rejected");
}

static void free_source(void *row) {
    const Orlop__StoredSource *m = row;
    if (!m) return;
    explicit_bzero(str_writable(m->credentials->ssh_key), strlen(m->credentials->ssh_key));
    explicit_bzero(str_writable(m->credentials->token), strlen(m->credentials->token));
    explicit_bzero(str_writable(m->credentials->status_token),
                   strlen(m->credentials->status_token));
    row_free(row);
}

int sources_put(struct state *s, const Orlop__StoredSource *m, struct err *why) {
    void *row, *old = map_get(&s->sources, m->settings->app);
    int r = row_new(&m->base, ROW_BUDGET, "source", &row, why);
    if (r < 0) return r;
    r = map_set(&s->sources, m->settings->app, row);
    free_source(r < 0 ? row : old);
    return r;
}

static bool same_list(const char *const *a, size_t n_a, const char *const *b, size_t n_b) {
    for (size_t i = 0; i < n_a && i < n_b; i++)
        if (!str_eq(a[i], b[i])) return false;
    return n_a == n_b;
}

/* Changing only credentials or the interval must not redeploy the commit, which would undo a rollback. */
static bool selects_same_compose_files(const Orlop__SourceSettings *a,
                                       const Orlop__SourceSettings *b) {
    return str_eq(a->path, b->path) && same_list(a->files, a->n_files, b->files, b->n_files) &&
           same_list(a->profiles, a->n_profiles, b->profiles, b->n_profiles);
}

int sources_replace(struct state *s, Orlop__StoredSource m, struct err *why) {
    const Orlop__StoredSource *old = sources_find(s, m.settings->app);
    Orlop__SourceCredentials credentials = *m.credentials;
    m.created_unix_ms = old ? old->created_unix_ms : s->now_ms;
    if (old) {
        const bool rejected = old->n_runs && source_run_is_rejected(old->runs[0]);
        m.runs = old->runs;
        m.n_runs = old->n_runs;
        m.promotion = old->promotion;
        const bool same_values =
            source_reads_sops_literally(old->settings) == source_reads_sops_literally(m.settings);
        if (!rejected && same_values && selects_same_compose_files(old->settings, m.settings))
            m.handled = old->handled;
        if (!*credentials.known_hosts && str_eq(old->settings->url, m.settings->url))
            credentials.known_hosts = old->credentials->known_hosts;
    }
    m.credentials = &credentials;
    m.changed_idx = s->applied_idx;
    return sources_put(s, &m, why);
}

void sources_remove(struct state *s, const char *app) {
    free_source(map_del(&s->sources, app));
}

void sources_remove_all(struct state *s) {
    rows_fini(&s->sources, free_source);
}

int sources_refuse_preview(const struct state *s, const char *app, struct err *why) {
    const Orlop__Preview *p = state_preview(s, app);
    if (!p) return 0;
    return err_say(why, -EPERM, "%s is a preview; only the source of %s can deploy it from Git",
                   app, p->original);
}

int sources_check_promotion_target(const struct state *s, const char *app, struct err *why) {
    const Orlop__StoredSource *m = sources_find(s, app);
    if (sources_refuse_preview(s, app, why) < 0) return -EPERM;
    if (!m)
        return err_say(why, -ENOENT,
                       "app %.64s has no source for its Compose file; add one with `orlop source "
                       "add %.64s URL --promote-only`",
                       app, app);
    if (!m->paused) return 0;
    return err_say(why, -EBUSY, "the source of %s is paused; run `orlop source resume %s`", app,
                   app);
}
