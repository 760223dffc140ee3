// SPDX-License-Identifier: Apache-2.0
#include "app_history.h"

#include <errno.h>
#include <stdio.h>

#include "accepted_spec.h"
#include "added.h"
#include "problems.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "proto/model/state_version.h"
#include "scheduler/state/swap_locks.h"
#include "update.h"

enum { AUDIT_BUDGET_BYTES = 1 << 20 };

static void set_author(struct spec *p, const char *user) {
    if (strlen(user) < sizeof p->author) memcpy(p->author, user, strlen(user) + 1);
}

/* A release has added or changed SVC without an update that could fail, and it has only crashed. */
static bool has_never_worked(const struct service *svc, const struct spec_service *def) {
    if (svc->acceptance.proven || svc->update.phase || def->once ||
        svc->app->state->rules < RULES_ACCEPTED)
        return false;
    bool crashed = false;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->newer || t->spec->revision == 1 || !spec_is_alike(t->def, def)) continue;
        const bool recovered =
            t->ready_ms && svc->app->state->now_ms >= t->ready_ms + UPDATE_CANARY_MS;
        crashed = t->status.state == ORLOP__TASK_STATE__FAILED
                      ? t->status.exit_code && t->want == ORLOP__WANT__WANT_RUN
                      : t->status.failures >= UPDATE_FAILURES && !recovered;
        if (!crashed) break;
    }
    return crashed;
}

/* DEF is of the revision that A's services were last updated to. */
static bool is_failing(const struct app *a, const struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    if (!svc || svc->acceptance.repeated) return false;
    const struct task *t = def->once || def->awaited ? state_newest(svc, 1) : NULL;
    return update_has_failed(svc) || has_never_worked(svc, def) ||
           (t && t->status.state == ORLOP__TASK_STATE__FAILED && spec_is_alike(t->def, def));
}

char **app_history_list_failed_services(const struct app *a, const struct spec *p, bool changed,
                                        struct arena *arena, size_t *ret_n) {
    char **names = arena_alloc(arena, (p->app->n_services + 1) * sizeof *names);
    *ret_n = 0;
    for (size_t i = 0; names && i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i];
        if (!(p == a->spec ? is_failing(a, def) : def->failed)) continue;
        const struct spec_service *now = changed ? spec_find(a->spec, def->def->name) : NULL;
        if (!now || !spec_is_alike(now, def)) names[(*ret_n)++] = def->def->name;
    }
    return names;
}

bool app_history_has_failed(const struct app *a, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i];
        if (p == a->spec ? is_failing(a, def) : def->failed && !def->superseded) return true;
    }
    return false;
}

bool app_history_is_rejected(const struct app *a) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        const struct service *svc = map_get(&a->services, def->def->name);
        if (svc && accepted_has_candidate(svc) && is_failing(a, def)) return true;
    }
    return false;
}

/* Whether P would deploy a definition that failed, or was replaced before it was accepted. */
static bool has_unaccepted(const struct app *a, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i], *now = spec_find(a->spec, def->def->name);
        if (def->failed && !(now && spec_is_alike(now, def))) return true;
    }
    return false;
}

static bool same_release(const struct spec *a, const struct spec *b) {
    return !revisions_differ(a->app, b->app, NULL, 0);
}

static struct spec *revision_at(const struct app *a, size_t index) {
    ensure(index <= a->n_history);
    return index ? a->history[index - 1] : a->spec;
}

/* The index of the newest revision that the rollback at INDEX has not undone. A rollback of single services may equal no
 * older revision; it undoes the release that it replaced. */
static size_t index_after_undone_revisions(const struct app *a, size_t index) {
    size_t i;
    for (i = index + 1; i <= a->n_history; i++)
        if (same_release(revision_at(a, index), revision_at(a, i))) return i;
    for (i = index + 2; i <= a->n_history; i++)
        if (!same_release(revision_at(a, index + 1), revision_at(a, i))) break;
    return i;
}

/* The index of the release before that at INDEX. */
static size_t previous_release(const struct app *a, size_t index) {
    size_t i = revision_at(a, index)->cause == SPEC_ROLLBACK
                   ? index_after_undone_revisions(a, index)
                   : index + 1;
    while (i <= a->n_history && revision_at(a, i)->staged) i++;
    return i;
}

bool app_history_rollback_skips(const struct app *a, const struct spec *p) {
    for (size_t i = 0; i <= a->n_history; i = previous_release(a, i))
        if (revision_at(a, i) == p) return false;
    return true;
}

const struct spec *app_history_as_accepted(const struct app *a, const struct spec *p) {
    for (size_t i = a->n_history + 1; p->staged && i-- > 0;) {
        const struct spec *later = revision_at(a, i);
        if (later->revision <= p->revision) continue;
        if (later->cause == SPEC_ACCEPT) return later;
        if (!later->staged || !same_release(p, later)) break;
    }
    return p;
}

struct spec *app_history_rollback_target(const struct app *a) {
    struct spec *served = NULL;
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        struct spec *p = accepted_has_candidate(svc) && !svc->acceptance.withdrawn
                             ? accepted_spec_of(svc)
                             : NULL;
        if (p && (!served || p->revision < served->revision)) served = p;
    }
    for (size_t i = 0; (i = served ? i + 1 : previous_release(a, i)) <= a->n_history;) {
        struct spec *p = revision_at(a, i);
        if ((served ? p->revision <= served->revision
                    : revisions_differ(a->spec->app, p->app, NULL, 0)) &&
            !has_unaccepted(a, p))
            return p;
    }
    return served;
}

/* An update or a migration is replaced before it was accepted. */
static bool is_abandoned(const struct service *svc, const struct spec_service *def) {
    const struct spec_service *next = spec_find(svc->app->spec, svc->name);
    if (next && spec_is_alike(next, def)) return false;
    if (!def->def->schedule && svc->acceptance.spec) return true;
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING &&
           (svc->app->state->rules >= RULES_ACCEPTED ||
            (def->def->canary && !svc->update.promoted));
}

/* An update can span several revisions with the same definition, as after `scale`. They fail together. */
static void mark_unaccepted(const struct app *a, const struct spec_service *def, bool superseded) {
    for (size_t i = 0; i < a->n_history; i++) {
        struct spec *p = a->history[i];
        const struct spec_service *same = spec_find(p, def->def->name);
        if (!same || !spec_is_alike(same, def)) return;
        struct spec_service *marked = &p->services[same - p->services];
        marked->superseded = superseded && (marked->superseded || !marked->failed);
        marked->failed = true;
    }
}

static void mark_update_failed(const struct app *a, const struct spec_service *def) {
    mark_unaccepted(a, def, false);
}

static void record_result(const struct app *a, struct spec_service *def) {
    const struct service *svc = map_get(&a->services, def->def->name);
    def->failed = svc && (is_failing(a, def) || is_abandoned(svc, def));
    def->superseded = def->failed && a->state->rules >= RULES_ACCEPTED && !is_failing(a, def);
    if (def->failed && accepted_has_candidate(svc)) mark_unaccepted(a, def, def->superseded);
}

enum spec_cause app_history_cause(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (!r || a->state->rules < RULES_ACCEPTED) return SPEC_DEPLOY;
    /* Only the swap itself can write a revision in this phase. */
    const Orlop__Swap *w = snaps_find_app_swap(a->state, a->name);
    if (w && w->phase == ORLOP__SWAP__PHASE__SWAPPING && w->kind == ORLOP__SWAP__KIND__ROLLBACK)
        return SPEC_RESTORE;
    return r->skip_canary ? SPEC_ROLLBACK : SPEC_DEPLOY;
}

static void set_revert_reason(struct spec *p, const char *reason) {
    snprintf(p->revert_reason, sizeof p->revert_reason, "%.*s", SPEC_REASON_MAX - 1, reason);
}

void app_history_record_revert(const struct app *a, const char *service, enum spec_cause cause,
                               const char *reason) {
    a->spec->cause = cause;
    if (cause == SPEC_REVERT) set_revert_reason(a->spec, reason);
    mark_update_failed(a, spec_find(a->history[0], service));
}

const char *app_history_revert_reason(const struct service *svc) {
    const struct app *a = svc->app;
    const struct spec *rejected =
        a->spec->cause == SPEC_REVERT && *a->spec->revert_reason ? app_history_at(a, 1) : NULL;
    for (size_t i = 0; rejected && i < rejected->app->n_services; i++) {
        const struct spec_service *def = &rejected->services[i];
        if (def->failed && !def->once && spec_find(a->spec, def->def->name))
            return str_eq(def->def->name, svc->name) ? a->spec->revert_reason : NULL;
    }
    /* The revert has removed the service that failed. */
    for (size_t i = rejected ? a->spec->app->n_services : 0; i-- > 0;) {
        const struct spec_service *def = &a->spec->services[i];
        if (!def->once && !def->def->schedule)
            return str_eq(def->def->name, svc->name) ? a->spec->revert_reason : NULL;
    }
    return NULL;
}

int app_history_record_revision(struct app *a) {
    const struct state *s = a->state;
    if (s->rules < RULES_HISTORY) return 0;
    a->spec->created_ms = s->now_ms;
    struct spec *previous = app_history_at(a, 1);
    for (size_t i = 0; previous && i < previous->app->n_services; i++)
        record_result(a, &previous->services[i]);
    const Orlop__Swap *w = snaps_find_app_swap(s, a->name);
    if (w && w->phase == ORLOP__SWAP__PHASE__SWAPPING) set_author(a->spec, w->user);
    return app_history_entry_user(s, a->spec->author, sizeof a->spec->author);
}

int app_history_set_origin(struct spec *p, bool restricted, const Orlop__Commit *commit) {
    p->restricted = restricted;
    p->commit = commit ? arena_copy(&p->arena, &commit->base) : NULL;
    return commit && !p->commit ? -ENOMEM : 0;
}

int app_history_entry_user(const struct state *s, char *user, size_t size) {
    if (!s->audit.len) return 0;
    SCOPED_ARENA(arena, AUDIT_BUDGET_BYTES);
    const Orlop__Journal *j =
        arena_unpack(&arena, &orlop__journal__descriptor, s->audit.data, s->audit.len);
    if (j && j->n_audit && strlen(j->audit[0]->user) < size)
        snprintf(user, size, "%s", j->audit[0]->user);
    return arena.exhausted && !arena.over ? -ENOMEM : 0;
}

int app_history_init_new_app(struct app *a) {
    const struct state *s = a->state;
    /* The time tells clusters apart, for a node that moves to another. */
    if (s->rules >= RULES_HISTORY) a->instance = ((uint64_t) s->now_ms << 20) + s->applied_idx;
    return app_history_record_revision(a);
}

bool app_history_has_logs_on(const struct app *a, const struct node *n) {
    for (size_t i = 0; i < a->n_log_nodes; i++)
        if (a->log_nodes[i] == n->number) return true;
    return false;
}

int app_history_record_log_node(const struct task *t) {
    struct app *a = t->service->app;
    if (a->state->rules < RULES_HISTORY || !t->node || t->service->oneoff ||
        app_history_has_logs_on(a, t->node))
        return 0;
    uint32_t *v = mem_resize(a->log_nodes, a->n_log_nodes + 1, sizeof *v);
    if (!v) return -ENOMEM;
    v[a->n_log_nodes++] = t->node->number;
    a->log_nodes = v;
    return 0;
}

struct spec *app_history_at(const struct app *a, size_t index) {
    return index > a->n_history ? NULL : revision_at(a, index);
}

int app_history_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out) {
    struct spec *p;
    out->instance = a->instance;
    out->log_nodes = a->log_nodes;
    out->n_log_nodes = a->n_log_nodes;
    out->authors = arena_alloc(arena, (a->n_history + 1) * sizeof(void *));
    if (!out->authors) return -ENOMEM;
    for (size_t i = 0; (p = app_history_at(a, i)); i++) {
        size_t n_failed = 0;
        char **failed = i ? app_history_list_failed_services(a, p, false, arena, &n_failed) : NULL;
        if (i && !failed) return -ENOMEM;
        if (!p->created_ms && !n_failed && !p->cause && !p->staged) continue;
        Orlop__SnapshotAuthor *m = arena_alloc(arena, sizeof *m);
        if (!m) return -ENOMEM;
        orlop__snapshot_author__init(m);
        m->revision = p->revision;
        m->time_unix_ms = p->created_ms;
        m->user = p->author;
        m->cause = p->cause;
        m->staged = p->staged;
        m->restricted = p->restricted;
        m->commit = (Orlop__Commit *) (uintptr_t) p->commit;
        m->revert_reason = p->revert_reason;
        m->failed = failed;
        m->n_failed = n_failed;
        m->superseded = arena_alloc(arena, (n_failed + 1) * sizeof *m->superseded);
        if (!m->superseded) return -ENOMEM;
        for (size_t k = 0; k < n_failed; k++)
            if (spec_find(p, failed[k])->superseded) m->superseded[m->n_superseded++] = failed[k];
        out->authors[out->n_authors++] = m;
    }
    return 0;
}

static void mark_failed(struct spec *p, const Orlop__SnapshotAuthor *m) {
    for (size_t i = 0; i < m->n_failed; i++) {
        const struct spec_service *def = spec_find(p, m->failed[i]);
        if (def) p->services[def - p->services].failed = true;
    }
    for (size_t i = 0; i < m->n_superseded; i++) {
        const struct spec_service *def = spec_find(p, m->superseded[i]);
        if (def) p->services[def - p->services].superseded = def->failed;
    }
}

int app_history_decode(struct app *a, const Orlop__SnapshotApp *m) {
    struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        for (size_t k = 0; k < m->n_authors; k++) {
            if (m->authors[k]->revision != p->revision) continue;
            p->created_ms = m->authors[k]->time_unix_ms;
            set_author(p, m->authors[k]->user);
            if (m->authors[k]->cause <= SPEC_ACCEPT) p->cause = m->authors[k]->cause;
            p->staged = m->authors[k]->staged;
            set_revert_reason(p, m->authors[k]->revert_reason);
            mark_failed(p, m->authors[k]);
            if (app_history_set_origin(p, m->authors[k]->restricted, m->authors[k]->commit) < 0)
                return -ENOMEM;
        }
    a->instance = m->instance;
    if (!m->n_log_nodes) return 0;
    a->log_nodes = mem_dup(m->log_nodes, m->n_log_nodes * sizeof *m->log_nodes);
    if (!a->log_nodes) return -ENOMEM;
    a->n_log_nodes = m->n_log_nodes;
    return 0;
}
