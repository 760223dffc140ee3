// SPDX-License-Identifier: Apache-2.0
#include "release_model.h"

enum { NO_DEPENDENCY = -1 };

static const int dependency[SERVICES] = {
    [DB] = NO_DEPENDENCY, [SCHEMA] = DB,           [SEED] = SCHEMA,       [WEB] = SEED,
    [WORKER] = DB,        [EXTRA] = NO_DEPENDENCY, [JOB] = NO_DEPENDENCY,
};
static const struct model_version none;

static bool same(struct model_version a, struct model_version b) {
    return a.image == b.image && a.secret == b.secret;
}

static bool has(const struct model_release *r, int s) {
    return r->of[s].version.image != 0;
}

static bool changes_data(int s) {
    return s == DB || model_is_migration(s);
}

/* Rule 2: the candidate decides the containers. */
static struct model_version wanted_version(const struct model *m, int s) {
    bool in_candidate = m->services[s].updating && !m->services[s].returned;
    return (in_candidate ? &m->candidate : &m->accepted)->of[s].version;
}

/* Rule 3: the accepted release decides their number, unless it has none. */
static int wanted_count(const struct model *m, int s) {
    if (m->services[s].stopped) return 0;
    if (m->accepted.of[s].replicas) return m->accepted.of[s].replicas;
    return m->has_candidate ? m->candidate.of[s].replicas : 0;
}

static bool is_serving(const struct model_service *svc) {
    for (int i = 0; i < REPLICAS_MAX; i++)
        if (svc->replicas[i].image) return true;
    return false;
}

static bool is_updated(const struct model *m, int s) {
    for (int i = 0; i < wanted_count(m, s); i++)
        if (!same(m->services[s].replicas[i], wanted_version(m, s))) return false;
    return wanted_count(m, s) > 0;
}

static bool has_failed(const struct model *m, int s) {
    return m->services[s].failed.image && same(m->services[s].failed, wanted_version(m, s));
}

static bool waits_for_dependency(const struct model *m, int s) {
    int d = dependency[s];
    if (d == NO_DEPENDENCY) return false;
    if (m->services[d].stopped) return !same(m->services[d].replicas[0], wanted_version(m, d));
    return !is_updated(m, d) || m->services[d].repeats;
}

static bool in_canary_stage(const struct model *m, int s) {
    return m->setup->canary[s] && m->services[s].tested && !m->services[s].promoted &&
           !m->rejecting;
}

static enum failure_action action_of(const struct model *m, int s) {
    return m->setup->canary[s] ? ACTION_ROLLBACK : m->setup->action[s];
}

/* --- containers ------------------------------------------------------------------------------ */

/* Starts a container, which takes the place of *OLD if it works. */
static void replace(struct model *m, int s, struct model_version *old, struct model_version next) {
    struct model_service *svc = &m->services[s];
    if (same(*old, next)) return;
    if (s == DB) *old = none; /* rule 6 */

    if (m->setup->images[next.image] == GOOD) {
        *old = next;
        svc->restarting = false;
        svc->completions += model_is_migration(s);
    } else if (!same(svc->failed, next)) {
        svc->starting = next;
    }
}

/* While an update waits, missing replicas and those of an earlier candidate get the accepted definition. */
static void fill_from_accepted(struct model *m, int s) {
    struct model_service *svc = &m->services[s];
    if (changes_data(s) || !svc->tested || !has(&m->accepted, s)) return;
    if (dependency[s] != NO_DEPENDENCY && !is_serving(&m->services[dependency[s]])) return;

    for (int i = 0; i < wanted_count(m, s); i++)
        if (!same(svc->replicas[i], m->candidate.of[s].version))
            replace(m, s, &svc->replicas[i], m->accepted.of[s].version);
}

static void update_containers(struct model *m, int s) {
    struct model_service *svc = &m->services[s];
    struct model_version wanted = wanted_version(m, s);
    int count = wanted_count(m, s);
    bool has_started = same(svc->starting, wanted);

    svc->starting = none;
    if (model_is_migration(s) && svc->stopped) return;
    for (int i = count; i < REPLICAS_MAX; i++) svc->replicas[i] = none;
    if (!count || !in_canary_stage(m, s) || !same(svc->canary, wanted)) svc->canary = none;
    if (!wanted.image) svc->worked = none;
    if (!count) return;

    bool is_cancelled =
        m->rejecting && svc->updating && !svc->returned && !same(svc->replicas[0], wanted);
    bool waits = waits_for_dependency(m, s) && !(svc->returned && dependency[s] == SEED);
    if (!waits && m->setup->images[wanted.image] == GOOD) svc->repeats = false;

    /* The page does not say whether a restart with the accepted definition waits for an indirect dependency. */
    if (s == WEB && svc->restarting && (svc->tested || svc->returned))
        m->unspecified |= m->services[DB].starting.image != 0;

    if (!has_started && (is_cancelled || waits)) {
        fill_from_accepted(m, s);
    } else if (in_canary_stage(m, s)) {
        fill_from_accepted(m, s);
        replace(m, s, &svc->canary, wanted);
    } else {
        for (int i = 0; i < count; i++)
            if (!svc->paused || !svc->replicas[i].image) replace(m, s, &svc->replicas[i], wanted);
    }

    if (changes_data(s) && is_updated(m, s)) { /* rule 5 */
        m->accepted.of[s].version = wanted;
        svc->updating = svc->tested = false;
    }
    if (same(svc->replicas[0], m->accepted.of[s].version)) svc->worked = svc->replicas[0];
}

static bool fail_bad_containers(struct model *m) {
    bool any = false;
    for (int s = 0; s < JOB; s++) {
        struct model_service *svc = &m->services[s];
        if (m->setup->images[svc->starting.image] != BAD) continue;
        svc->failed = svc->starting;
        svc->starting = none;
        any = true;
    }
    return any;
}

/* --- decisions ------------------------------------------------------------------------------- */

static void drop_candidate(struct model *m) {
    m->has_candidate = m->rejecting = false;
    for (int s = 0; s < JOB; s++) {
        struct model_service *svc = &m->services[s];
        svc->updating = svc->tested = svc->promoted = false;
    }
}

static void accept_candidate(struct model *m) {
    m->accepted = m->candidate;
    drop_candidate(m);
}

static bool runs_earlier_candidate(const struct model *m, int s) {
    struct model_version v = m->services[s].replicas[0];
    return v.image && !same(v, m->accepted.of[s].version) && !same(v, m->candidate.of[s].version);
}

/* Rules 4 and 5. */
static void reject_candidate(struct model *m) {
    bool waits = false;
    for (int s = 0; s < JOB; s++) {
        struct model_service *svc = &m->services[s];
        if (changes_data(s) && svc->starting.image &&
            !same(svc->starting, m->accepted.of[s].version)) {
            waits = true;
        } else if (svc->tested && !svc->returned && has(&m->accepted, s) &&
                   !model_is_migration(s)) {
            svc->paused = action_of(m, s) == ACTION_PAUSE;
            svc->returned = true;
            m->unspecified |= svc->paused && runs_earlier_candidate(m, s);
        }
    }
    if (waits) return;

    for (int s = SCHEMA; s <= SEED; s++)
        if (m->services[s].updating) m->services[s].stopped = true; /* the return runs none */
    drop_candidate(m);
}

static bool fails_test(const struct model *m, int s) {
    for (int d = dependency[s]; d != NO_DEPENDENCY; d = dependency[d])
        if (has_failed(m, d) && !is_updated(m, s)) return true;
    return has_failed(m, s) && action_of(m, s) != ACTION_CONTINUE;
}

static bool passes_test(const struct model *m, int s) {
    if (!wanted_count(m, s) || in_canary_stage(m, s)) return false;
    return is_updated(m, s) || has_failed(m, s);
}

static void decide(struct model *m) {
    bool all_passed = true;
    for (int s = 0; s < JOB; s++) {
        if (!m->services[s].tested) continue;
        m->rejecting |= fails_test(m, s);
        all_passed &= passes_test(m, s);
    }

    if (m->rejecting)
        reject_candidate(m);
    else if (all_passed)
        accept_candidate(m);
}

void model_settle(struct model *m) {
    do {
        for (int s = 0; s < JOB; s++) update_containers(m, s);
        if (m->has_candidate) decide(m);
        for (int s = 0; s < JOB; s++) update_containers(m, s);
    } while (fail_bad_containers(m));
}

/* --- commands -------------------------------------------------------------------------------- */

static bool is_changed(const struct model *m, int s) {
    return !same(m->candidate.of[s].version, m->accepted.of[s].version);
}

static bool has_worked(const struct model *m, int s) {
    return has(&m->accepted, s) && same(m->services[s].worked, m->accepted.of[s].version);
}

/* "What is tested". A second `up` keeps the choice of the first. */
static void choose_test(struct model *m, int s, bool was_active) {
    struct model_service *svc = &m->services[s];
    if (!is_changed(m, s)) {
        /* The page does not say what a pending restart waits for once its update is withdrawn. */
        m->unspecified |= svc->updating && svc->restarting && was_active;
        svc->updating = svc->tested = false;
    } else if (!svc->updating && m->candidate.of[s].replicas) {
        svc->updating = true;
        svc->tested =
            !has(&m->accepted, s) || model_is_migration(s) || (was_active && has_worked(m, s));

        /* The page does not say whether a canary takes the place of a replica that has yet to start. */
        m->unspecified |=
            was_active && in_canary_stage(m, s) && !svc->replicas[wanted_count(m, s) - 1].image;
    }
}

/* Rule 7: the candidate changes or removes something of S that has worked. */
static bool is_at_risk(const struct model *m, int s) {
    const struct model_definition *old = &m->accepted.of[s], *next = &m->candidate.of[s];
    if (!has(&m->accepted, s) || (s != JOB && !has_worked(m, s))) return false;
    return is_changed(m, s) || next->route != old->route || next->replicas < old->replicas;
}

bool model_selects(int only, int service) {
    for (int s = only; s >= 0; s = dependency[s])
        if (s == service) return true;
    return only == ALL_SERVICES;
}

static void start_service(struct model *m, int s) {
    struct model_service *svc = &m->services[s];
    svc->restarting |= svc->stopped;
    svc->stopped = false;
    svc->failed = none;
    svc->repeats = model_is_migration(s);
}

static void edit_candidate(struct model *m, const struct model_release *file, int only) {
    for (int s = 0; s < SERVICES; s++) {
        struct model_service *svc = &m->services[s];
        struct model_definition *def = &m->candidate.of[s];
        struct model_version before = def->version;
        bool selected = model_selects(only, s);

        def->version.secret = file->of[s].version.secret; /* all its users get a new value */
        if (selected) {
            *def = file->of[s];
            start_service(m, s);
        }

        bool edited = !same(before, def->version);
        if (edited) svc->promoted = false;
        if (edited || selected) {
            svc->returned = svc->paused = false;
            if (!def->replicas) svc->updating = svc->tested = false;
        }
    }
}

void model_up(struct model *m, const struct model_release *file, int only) {
    bool was_active[SERVICES];
    for (int s = 0; s < SERVICES; s++) was_active[s] = wanted_count(m, s) > 0;

    if (!m->has_candidate || m->rejecting) m->candidate = m->accepted;
    m->has_candidate = true;
    m->rejecting = false;
    edit_candidate(m, file, only);

    bool any_tested = false, any_at_risk = false;
    for (int s = 0; s < SERVICES; s++) {
        choose_test(m, s, was_active[s]);
        any_tested |= m->services[s].tested;
        any_at_risk |= is_at_risk(m, s);
    }
    if (!any_tested || !any_at_risk) accept_candidate(m); /* rule 7 */
}

void model_scale(struct model *m, int service, int replicas) {
    /* The page does not say whether a canary survives this while its update waits. */
    if (replicas > wanted_count(m, service) && m->services[service].canary.image)
        m->unspecified |= waits_for_dependency(m, service);

    m->services[service].restarting |= !replicas;
    if (has(&m->accepted, service)) m->accepted.of[service].replicas = replicas;
    if (has(&m->candidate, service)) m->candidate.of[service].replicas = replicas;
}

void model_stop(struct model *m, int service) {
    m->services[service].stopped = true;
}

void model_start(struct model *m, int service) {
    for (int s = 0; s < JOB; s++)
        if (model_selects(service, s)) start_service(m, s);
}

void model_promote(struct model *m, int service) {
    m->services[service].promoted = true;
}

void model_abort(struct model *m) {
    m->rejecting = true;
}
