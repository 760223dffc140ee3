// SPDX-License-Identifier: Apache-2.0
#include "app_history.h"

#include <errno.h>
#include <stdio.h>

#include "legacy.h"
#include "problems.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "proto/model/upgrade.h"
#include "scheduler/state/swap_locks.h"
#include "update.h"

enum { AUDIT_BUDGET_BYTES = 1 << 20 };

static void set_author(struct spec *p, const char *user) {
    if (strlen(user) < sizeof p->author) memcpy(p->author, user, strlen(user) + 1);
}

bool app_history_has_never_worked(const struct service *svc, const struct spec_service *def) {
    if (svc->has_worked || svc->update.phase || def->once) return false;
    bool crashed = false;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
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

/* Whether the nodes could not create any container of DEF. */
static bool has_never_started(const struct service *svc, const struct spec_service *def) {
    bool is_rejected = false;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->newer || t->spec->revision == 1 || !spec_is_alike(t->def, def)) continue;
        is_rejected = t->status.state == ORLOP__TASK_STATE__REJECTED;
        if (!is_rejected) break;
    }
    return is_rejected && !svc->has_worked && !svc->update.phase;
}

/* DEF of the newest revision was accepted without a trial, and does not work. */
static bool is_failing(const struct app *a, const struct spec_service *def) {
    if (legacy_applies(a)) return legacy_is_failing(a, def);

    const struct service *svc = map_get(&a->services, def->def->name);
    if (!svc || svc->repeats_migration) return false;
    if (!def->once) return app_history_has_never_worked(svc, def) || has_never_started(svc, def);

    const struct task *t = state_newest(svc, 1);
    return t && t->status.state == ORLOP__TASK_STATE__FAILED && spec_is_alike(t->def, def);
}

const char **app_history_list_failed_services(const struct app *a, const struct spec *p,
                                              bool changed, struct arena *arena, size_t *ret_n) {
    const char **names = arena_alloc(arena, (p->app->n_services + 1) * sizeof *names);
    *ret_n = 0;
    for (size_t i = 0; names && i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i];
        if (!def->failed && !(p == app_history_at(a, 0) && is_failing(a, def))) continue;
        const struct spec_service *now = changed ? spec_find(a->spec, def->def->name) : NULL;
        if (!now || !spec_is_alike(now, def)) names[(*ret_n)++] = def->def->name;
    }
    return names;
}

bool app_history_has_failed(const struct app *a, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i];
        if (def->failed && !def->superseded) return true;
        if (p == app_history_at(a, 0) && is_failing(a, def)) return true;
    }
    return false;
}

bool app_history_is_rejected(const struct app *a) {
    return *a->release.newest->revert_reason != '\0';
}

bool app_history_was_dropped(const struct task *t) {
    const struct spec *p =
        t->spec->variant ? app_history_find(t->service->app, t->spec->revision) : t->spec;
    const struct spec_service *def = p ? spec_find(p, t->service->name) : NULL;
    return def && def->failed && spec_is_alike(def, t->def);
}

bool app_history_accepted_was_rollback(const struct app *a) {
    const struct spec *p = app_history_find(a, a->release.accepted->revision);
    return p && p->cause == SPEC_ROLLBACK;
}

/* Of consecutive revisions that have DEF, only the last has its result. A later deployment of DEF may have failed on a
 * newer schema, so one success is enough. */
bool app_history_succeeded_before(const struct app *a, const struct spec_service *def) {
    bool next_has_it = false;
    for (size_t i = 0; i < a->n_history; i++) {
        const struct spec_service *then = spec_find(a->history[i], def->def->name);
        const bool has_it = then && spec_is_alike(then, def);
        if (has_it && !next_has_it && !then->failed) return true;
        next_has_it = has_it;
    }
    return false;
}

bool app_history_has_unaccepted(const struct app *a, const struct spec *p) {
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
    if (index) return a->history[index - 1];
    return a->release.newest ? a->release.newest : a->spec;
}

/* The index of the newest revision that the rollback or restore at INDEX has not undone. A rollback of single services may equal no
 * older revision; it undoes the release that it replaced. */
static size_t index_after_undone_revisions(const struct app *a, size_t index) {
    size_t i;
    for (i = index + 1; i <= a->n_history; i++)
        if (revision_at(a, i)->revision <= revision_at(a, index)->rollback_to) return i;
    for (i = index + 1; i <= a->n_history; i++)
        if (same_release(revision_at(a, index), revision_at(a, i))) return i;
    for (i = index + 2; i <= a->n_history; i++)
        if (!same_release(revision_at(a, index + 1), revision_at(a, i))) break;
    return i;
}

/* The index of the release before that at INDEX. */
static size_t previous_release(const struct app *a, size_t index) {
    const enum spec_cause cause = revision_at(a, index)->cause;
    const bool went_back =
        cause == SPEC_ROLLBACK || (cause == SPEC_RESTORE && upgrade_is_complete(a->state->rules));
    size_t i = went_back ? index_after_undone_revisions(a, index) : index + 1;
    while (i <= a->n_history && revision_at(a, i)->staged) i++;
    return i;
}

bool app_history_rollback_skips(const struct app *a, const struct spec *p) {
    for (size_t i = 0; i <= a->n_history; i = previous_release(a, i))
        if (revision_at(a, i) == p) return false;
    return true;
}

/* The revision that was accepted before a rollout that is in progress or has failed; NULL: there is none. */
static struct spec *revision_before_rollout(const struct app *a) {
    const struct releases *r = &a->release;
    uint64_t revision = r->accepted == r->newest ? UINT64_MAX : r->accepted->revision;

    /* `scale`, or a deployment of other services, leaves a failed update on record. */
    map_each_while (r->accepted == r->newest, const struct service, svc, &a->services) {
        const struct spec *good = svc->update.good;
        if (good && good->revision < revision) revision = good->revision;
    }
    return app_history_find(a, revision);
}

/* `run` adds a service that is not deployed with 0 replicas. That is no release that a user would roll back. */
static bool only_adds_idle_services(const struct spec *older, const struct spec *newer) {
    if (newer->app->n_services <= older->app->n_services) return false;

    size_t shared = 0;
    for (size_t i = 0; i < newer->app->n_services; i++) {
        const Orlop__Service *def = newer->app->services[i];
        const bool is_added = !spec_find(older, def->name);
        if (is_added ? def->replicas || def->schedule
                     : revisions_differ(older->app, newer->app, &def->name, 1))
            return false;
        shared += !is_added;
    }
    return shared == older->app->n_services;
}

/* The last revision before the one at INDEX that was accepted as a whole, and that differs from CURRENT. */
static struct spec *find_earlier_release(const struct app *a, size_t index,
                                         const struct spec *current) {
    for (size_t i = previous_release(a, index); i <= a->n_history; i = previous_release(a, i)) {
        struct spec *p = revision_at(a, i);
        const bool differs = !same_release(current, p) && !only_adds_idle_services(p, current);
        if (differs && !app_history_has_unaccepted(a, p)) return p;
    }
    return NULL;
}

struct spec *app_history_before_rollout(const struct app *a) {
    return legacy_applies(a) ? legacy_served_revision(a) : revision_before_rollout(a);
}

struct spec *app_history_rollback_target(const struct app *a) {
    struct spec *served = app_history_before_rollout(a);
    return served ? served : find_earlier_release(a, 0, a->spec);
}

void app_history_recent_releases(const struct app *a,
                                 const struct spec *ret[static APP_RECENT_RELEASES]) {
    const struct spec *served = app_history_before_rollout(a);
    size_t index = 0;
    while (served && index < a->n_history && revision_at(a, index)->revision > served->revision)
        index++;

    ret[0] = revision_at(a, 0);
    ret[1] = served;
    ret[2] = find_earlier_release(a, index, served ? served : a->spec);
}

enum spec_cause app_history_cause(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (!r) return SPEC_DEPLOY;
    /* Only the swap itself can write a revision in this phase. */
    const Orlop__Swap *w = snaps_find_app_swap(a->state, a->name);
    if (w && w->phase == ORLOP__SWAP__PHASE__SWAPPING && w->kind == ORLOP__SWAP__KIND__ROLLBACK)
        return SPEC_RESTORE;
    return r->skip_canary ? SPEC_ROLLBACK : SPEC_DEPLOY;
}

static void set_revert_reason(struct spec *p, const char *reason) {
    snprintf(p->revert_reason, sizeof p->revert_reason, "%.*s", SPEC_REASON_MAX - 1, reason);
}

/* A candidate can span several revisions, as after `scale`. Returns the one at INDEX, or NULL. */
static struct spec *candidate_revision(const struct app *a, size_t index) {
    struct spec *p = app_history_at(a, index);
    if (!p || p->revision <= a->release.accepted->revision) return NULL;

    const bool was_rejected_earlier = index > 0 && *p->revert_reason;
    return was_rejected_earlier ? NULL : p;
}

bool app_history_is_candidate(const struct app *a, const struct spec *p) {
    return a->release.candidate && p == a->release.newest;
}

void app_history_record_failure(const struct app *a, const char *service, const char *reason) {
    struct spec *p = a->release.newest;
    set_revert_reason(p, reason);
    str_make_printable(p->revert_reason, ""); /* truncated UTF-8 could not be stored */

    const struct spec_service *failed = spec_find(p, service);
    for (size_t i = 0; failed && (p = candidate_revision(a, i)) && spec_has_alike(p, failed); i++)
        p->services[spec_find(p, service) - p->services].failed = true;
}

void app_history_record_dropped(const struct app *a, const struct spec *successor) {
    struct spec *p;
    for (size_t i = 0; (p = candidate_revision(a, i)); i++) {
        for (size_t k = 0; k < p->app->n_services; k++) {
            struct spec_service *def = &p->services[k];
            const bool stays =
                spec_has_alike(a->release.accepted, def) || spec_has_alike(successor, def);
            if (!stays && !def->failed) def->failed = def->superseded = true;
        }
    }
}

int app_history_stamp(const struct app *a, struct spec *p) {
    const struct state *s = a->state;
    if (s->rules < RULES_HISTORY) return 0;

    p->created_ms = s->now_ms;
    const Orlop__Swap *w = snaps_find_app_swap(s, a->name);
    if (w && w->phase == ORLOP__SWAP__PHASE__SWAPPING) set_author(p, w->user);
    return app_history_entry_user(s, p->author, sizeof p->author);
}

int app_history_push(struct app *a, struct spec *old) {
    struct spec **v = mem_resize(a->history, a->n_history + 1, sizeof *v);
    if (!v) return -ENOMEM;
    memmove(v + 1, v, a->n_history * sizeof *v);
    v[0] = old;
    a->history = v;
    a->n_history++;
    return 0;
}

int app_history_add(struct app *a, struct spec *p) {
    struct spec *previous = a->release.newest;
    a->release.newest = spec_ref(p);
    if (!previous) return 0; /* app_history_init_new_app() has stamped it */

    for (size_t i = 0; i < previous->app->n_services; i++)
        previous->services[i].failed |= is_failing(a, &previous->services[i]);
    const int r = app_history_push(a, previous);
    return r < 0 ? r : app_history_stamp(a, p);
}

static void trim_variants(struct releases *r) {
    size_t kept = 0;
    for (size_t i = 0; i < r->n_variants; i++) {
        if (r->variants[i]->refs == 1)
            spec_unref(r->variants[i]);
        else
            r->variants[kept++] = r->variants[i];
    }
    r->n_variants = kept;
}

static bool has_variant(const struct releases *r, const struct spec *p) {
    for (size_t i = 0; i < r->n_variants; i++)
        if (r->variants[i]->revision == p->revision) return true;
    return false;
}

size_t app_history_count_retained(const struct app *a, size_t n_newer) {
    const bool has_long_history = a->state->rules >= RULES_LONG_HISTORY && !a->owner.set;
    const size_t most = (has_long_history ? STATE_HISTORY_MAX : STATE_HISTORY) - n_newer;
    size_t n = 0, extra_bytes = 0;
    for (; n < a->n_history && n < most; n++) {
        if (n + n_newer < STATE_HISTORY) continue;
        extra_bytes += protobuf_c_message_get_packed_size(&a->history[n]->app->base);
        if (extra_bytes > STATE_HISTORY_EXTRA_BYTES) break;
    }
    return n;
}

/* Revisions that a task or a possible rollback still references are kept beyond those. So is the newest unrestricted
 * one (app_access.h). */
void app_history_trim(struct app *a) {
    trim_variants(&a->release);

    size_t kept = app_history_count_retained(a, 0);
    bool found = !revision_at(a, 0)->restricted;
    for (size_t i = 0; i < kept; i++) found |= !a->history[i]->restricted;
    for (size_t i = kept; i < a->n_history; i++) {
        const bool grants = !found && !a->history[i]->restricted;
        found |= grants;
        if (a->history[i]->refs == 1 && !grants && !has_variant(&a->release, a->history[i]))
            spec_unref(a->history[i]);
        else
            a->history[kept++] = a->history[i];
    }
    a->n_history = kept;
}

struct spec *app_history_find(const struct app *a, uint64_t id) {
    for (size_t i = 0; i <= a->n_history; i++)
        if (revision_at(a, i)->revision == id) return revision_at(a, i);
    for (size_t i = 0; i < a->release.n_variants; i++)
        if (spec_id(a->release.variants[i]) == id) return a->release.variants[i];
    return NULL;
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
    return app_history_stamp(a, a->spec);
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

static int record_lost_logs(struct app *a, const struct node *n) {
    struct lost_logs *lost = &a->lost_logs;
    const int64_t now_ms = a->state->now_ms;
    if (lost->node && lost->removed_ms == now_ms && str_eq(lost->node, n->name)) return 0;
    char *name = mem_strdup(n->name);
    if (!name) return -ENOMEM;
    mem_free(lost->node);
    *lost = (struct lost_logs){name, now_ms, lost->removed_ms};
    return 0;
}

int app_history_record_lost_logs(struct state *s, const struct node *n) {
    void *app;
    int r = 0;
    if (s->rules < RULES_LOG_SEARCH) return 0;
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &app);)
        if (app_history_has_logs_on(app, n)) r = record_lost_logs(app, n);
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        const Orlop__OneOff *oneoff = t->def->def->oneoff;
        const bool is_in_app_logs = !oneoff || oneoff->run; /* a replica, or a job run */
        if (!r && is_in_app_logs) r = record_lost_logs(t->service->app, n);
    }
    return r;
}

void app_history_forget_log_node(struct state *s, const struct node *n) {
    if (s->rules < RULES_LOG_SEARCH) return;
    map_each (struct app, a, &s->apps) {
        size_t kept = 0;
        for (size_t k = 0; k < a->n_log_nodes; k++)
            if (a->log_nodes[k] != n->number) a->log_nodes[kept++] = a->log_nodes[k];
        a->n_log_nodes = kept;
    }
}

static int encode_lost_logs(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out) {
    if (!a->lost_logs.node) return 0;
    out->lost_logs = pb_new(arena, snapshot_lost_logs);
    if (!out->lost_logs) return -ENOMEM;
    out->lost_logs->node = a->lost_logs.node;
    out->lost_logs->unix_ms = a->lost_logs.removed_ms;
    out->lost_logs->previous_unix_ms = a->lost_logs.previous_ms;
    return 0;
}

static int decode_lost_logs(struct app *a, const Orlop__SnapshotLostLogs *m) {
    if (!m) return 0;
    a->lost_logs = (struct lost_logs){mem_strdup(m->node), m->unix_ms, m->previous_unix_ms};
    return a->lost_logs.node ? 0 : -ENOMEM;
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
    if (!out->authors || encode_lost_logs(a, arena, out) < 0) return -ENOMEM;
    for (size_t i = 0; (p = app_history_at(a, i)); i++) {
        size_t n_failed = 0;
        const char **failed = arena_alloc(arena, (p->app->n_services + 1) * sizeof *failed);
        if (!failed) return -ENOMEM;
        for (size_t k = 0; k < p->app->n_services; k++)
            if (p->services[k].failed) failed[n_failed++] = p->app->services[k]->name;
        if (!p->created_ms && !n_failed && !p->cause && !p->staged && !*p->revert_reason) continue;
        Orlop__SnapshotAuthor *m = pb_new(arena, snapshot_author);
        if (!m) return -ENOMEM;
        m->revision = p->revision;
        m->time_unix_ms = p->created_ms;
        m->user = p->author;
        m->cause = p->cause;
        m->rollback_to = p->rollback_to;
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
            p->rollback_to = m->authors[k]->rollback_to;
            p->staged = m->authors[k]->staged;
            set_revert_reason(p, m->authors[k]->revert_reason);
            mark_failed(p, m->authors[k]);
            if (app_history_set_origin(p, m->authors[k]->restricted, m->authors[k]->commit) < 0)
                return -ENOMEM;
        }
    a->instance = m->instance;
    if (decode_lost_logs(a, m->lost_logs) < 0) return -ENOMEM;
    if (!m->n_log_nodes) return 0;
    a->log_nodes = mem_dup(m->log_nodes, m->n_log_nodes * sizeof *m->log_nodes);
    if (!a->log_nodes) return -ENOMEM;
    a->n_log_nodes = m->n_log_nodes;
    return 0;
}
