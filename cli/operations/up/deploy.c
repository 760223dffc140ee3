// SPDX-License-Identifier: Apache-2.0
#include "deploy.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/hint.h"
#include "cli/output/progress.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    LINGER_MS = 500,  /* for what starts and fails at once */
    LISTEN_MS = 3000, /* for what publishes a port and does not listen there yet */
    SHAKY_MS = 3000,  /* for what has just failed, and was started again */
};

int deploy_next_status(struct client *c, const char *app, struct deploy_seen *seen,
                       uint32_t hold_ms, struct arena *a, const Orlop__AppStatusAnswer **ret,
                       struct err *err) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = need(arena_strdup(a, app));
    q.seen_mark = seen->mark;
    q.seen_idx = seen->idx;
    q.revision = seen->revision;
    q.last_good = seen->last_good;
    q.hold_ms = hold_ms;
    if (client_interrupted(c)) return err_say(err, -EINTR, "interrupted");
    Orlop__AppStatusAnswer *answer;
    int r = client_try(c, ORLOP__METHOD__APP_STATUS, &q, a, &answer, err);
    if (r < 0) return r;
    *ret = answer;
    seen->mark = (*ret)->mark;
    seen->idx = (*ret)->version ? (*ret)->version->idx : 0;
    return 0;
}

static bool concerns(const struct deploy *d, const char *service) {
    for (size_t i = 0; i < d->n_only; i++)
        if (str_eq(d->only[i], service)) return true;
    return d->n_only == 0;
}

bool deploy_update_failed(const Orlop__ServiceStatus *s) {
    return s->update == ORLOP__UPDATE_PHASE__UPDATE_PAUSED ||
           s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
}

bool deploy_caused_failure(const Orlop__ServiceStatus *s) {
    if (s->blocked) return false;
    return s->failed || (*s->update_text && !s->follows_failure);
}

/* People have stopped some of it, and it stays so. */
static bool is_stopped(const Orlop__ServiceStatus *s) {
    return s->settled && s->ready + s->ended < s->replicas;
}

static bool has_failed(const struct deploy *d, const Orlop__ServiceStatus *s) {
    return s->failed || (d->updates && deploy_update_failed(s)) ||
           (d->starts && is_stopped(s) && !strv_has(&d->may_stay_stopped, s->service));
}

static const Orlop__ServiceStatus *find(const Orlop__AppStatusAnswer *a, const char *service) {
    for (size_t i = 0; i < a->n_services; i++)
        if (str_eq(a->services[i]->service, service)) return a->services[i];
    return NULL;
}

static int say_replaced(const Orlop__AppStatusAnswer *a, uint64_t revision, uint64_t by,
                        const char *service) {
    return cli_fail(EXIT_DEPLOYMENT,
                    "revision %llu of %s was replaced: another command has written revision %llu, "
                    "which %s now uses",
                    (unsigned long long) revision, a->app, (unsigned long long) by, service);
}

/* Somebody else has said how many there are to be. 0 or an exit code. */
static int check_replicas(const Orlop__AppStatusAnswer *now, const struct deploy *d) {
    for (size_t i = 0; d->replicas && i < d->n_only; i++) {
        const Orlop__ServiceStatus *s = find(now, d->only[i]);
        if (s && s->replicas != d->replicas[i])
            return cli_fail(
                EXIT_DEPLOYMENT,
                "service %s of %s was scaled to %u replicas, not %u, by another command",
                s->service, d->app, s->replicas, d->replicas[i]);
    }
    return 0;
}

int deploy_check_replaced(const Orlop__AppStatusAnswer *now, uint64_t revision,
                          const char *const *services, size_t n) {
    if (!revision || now->revision <= revision) return 0;
    /* Before state version 10, a revert was a revision of its own. */
    if (*now->revert_reason && !now->accepted_revision)
        return cli_fail(EXIT_DEPLOYMENT,
                        "the update failed and the whole release is reverted, as revision %llu: %s",
                        (unsigned long long) now->revision, now->revert_reason);
    /* A rejection removes the services that the release has added, and added jobs exist only after acceptance. */
    bool rejected = *now->revert_reason || now->has_candidate;
    for (size_t i = 0; i < n; i++) {
        const Orlop__ServiceStatus *s = find(now, services[i]);
        rejected |= s && s->update >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    }
    for (size_t i = 0; i < n && !rejected; i++)
        if (!find(now, services[i])) return say_replaced(now, revision, now->revision, services[i]);
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        for (size_t k = 0; s->replaced_by && (k < n || !n); k++)
            if (!n || str_eq(services[k], s->service))
                return say_replaced(now, revision, s->replaced_by, s->service);
    }
    return 0;
}

/* It has to complete, and runs. */
static bool is_awaited(const Orlop__ServiceStatus *s) {
    return s->awaited && s->running && !s->settled && !s->outdated;
}

/* A migration that fails when a rollback repeats it counts as ended. */
static bool has_ignored_failure(const Orlop__ServiceStatus *s) {
    for (size_t i = 0; s->awaited && i < s->n_tasks; i++) {
        const Orlop__TaskStatus *st = s->tasks[i]->status;
        if (s->tasks[i]->current && st && (st->state == ORLOP__TASK_STATE__FAILED || st->failures))
            return true;
    }
    return false;
}

static const char *word_of(const Orlop__ServiceStatus *s) {
    if (s->failed) return s->blocked ? "blocked" : "failed";
    if (s->update == ORLOP__UPDATE_PHASE__UPDATE_PAUSED) return "update failed";
    if (s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK) return "rolling back";
    if (s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK) return "rolled back";
    if (is_awaited(s)) return "running";
    if (is_stopped(s)) return "stopped";
    if (s->settled && s->ended)
        return has_ignored_failure(s) ? "failed, which is ignored" : "exited with code 0";
    if (s->settled && s->silent) return "running, nothing listens on its port yet";
    if (s->settled) return s->oneshot_done ? "completed" : "ready";
    if (!str_empty(s->blocker)) return "blocked";
    if (s->canary) return "canary release";
    if (s->outdated || s->update == ORLOP__UPDATE_PHASE__UPDATE_ROLLING) return "updating";
    return s->ready < s->replicas ? "waiting" : "running";
}

/* A detail may begin with the word that is said before it. */
static const char *without_word(const char *detail) {
    static const char word[] = "failed: ";
    return str_starts(detail, word) ? detail + strlen(word) : detail;
}

/* FAILING: the diagnosis will follow, so the line does not repeat it. */
static void show_service(struct progress *p, const struct deploy *d, const Orlop__ServiceStatus *s,
                         bool failing) {
    enum progress_mark mark = has_failed(d, s) ? PROGRESS_FAILED
                              : s->settled     ? PROGRESS_DONE
                                               : PROGRESS_BUSY;
    const char *detail =
        failing || s->settled || str_eq(s->detail, s->update_text) ? "" : s->detail;
    char older[48] = "";
    if (!str_empty(s->schedule) && !s->running) {
        progress_line(p, mark, s->service, "scheduled, %s", s->schedule);
        return;
    }
    if (s->older_ready)
        snprintf(older, sizeof older, ", %u old replica%s still serving", s->older_ready,
                 s->older_ready == 1 ? "" : "s");
    auto_free char *state = need(mem_printf("%s, %u of %u %s", word_of(s), s->ready, s->replicas,
                                            s->settled && s->ended ? "run" : "ready"));
    auto_free char *message =
        need(mem_printf("%s%s%s%s", state, older, *detail ? ": " : "", detail));
    /* A line about a closed port is replaced as soon as the port opens. */
    auto_free char *key = need(mem_printf("%s %d", state, s->silent));
    progress_state(p, mark, s->service, key, message);
}

/* A replica runs, but not for long, and its attempt before has failed. By its node's clock. */
static bool is_shaky(const Orlop__ServiceStatus *s) {
    for (size_t i = 0; i < s->n_tasks; i++) {
        const Orlop__TaskStatus *st = s->tasks[i]->status;
        if (s->tasks[i]->current && st && st->state == ORLOP__TASK_STATE__RUNNING && st->failures &&
            st->started_unix_ms > clock_unix_ms() - SHAKY_MS)
            return true;
    }
    return false;
}

/* During a canary stage, `scale` changes the replicas of the accepted release, and does not wait for the verdict. */
static bool is_settled(const struct deploy *d, const Orlop__ServiceStatus *s) {
    return s->settled || (d->replicas && s->canary && s->older_ready == s->replicas &&
                          s->outdated == s->replicas);
}

static bool is_unaccepted(const struct deploy *d, const Orlop__AppStatusAnswer *a) {
    return d->updates && a->accepted_revision && a->accepted_revision < d->revision;
}

struct tally {
    unsigned all, settled, publishing, failed, silent, shaky;
};

static struct tally show(struct progress *p, const struct deploy *d,
                         const Orlop__AppStatusAnswer *a) {
    struct tally t = {0};
    for (size_t i = 0; i < a->n_services; i++) {
        if (!concerns(d, a->services[i]->service)) continue;
        t.all++;
        t.settled += is_settled(d, a->services[i]) ? 1 : 0;
        t.publishing += a->services[i]->publishing ? 1 : 0;
        t.failed += has_failed(d, a->services[i]) ? 1 : 0;
        t.silent += a->services[i]->silent ? 1 : 0;
        t.shaky += is_shaky(a->services[i]) ? 1 : 0;
    }
    if (is_unaccepted(d, a) && a->has_candidate && t.all < d->n_only) t.all = (unsigned) d->n_only;
    progress_title(p, "%s: %u of %u services ready", d->app, t.settled, t.all);
    for (size_t i = 0; i < a->n_services; i++) {
        Orlop__ServiceStatus shown = *a->services[i];
        shown.settled |= shown.publishing; /* too brief for a line of its own */
        if (concerns(d, shown.service)) show_service(p, d, &shown, t.failed > 0);
    }
    progress_show(p);
    return t;
}

void deploy_print_why(struct client *c, const char *app, const char *service) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__WhyRequest q = ORLOP__WHY_REQUEST__INIT;
    q.app = need(arena_strdup(&a, app));
    q.subject = need(arena_strdup(&a, service));
    const Orlop__WhyAnswer *why;
    if (client_try(c, ORLOP__METHOD__WHY, &q, &a, &why, NULL) == 0) {
        for (size_t i = 0; i < why->n_lines; i++) render_message("  %s", why->lines[i]);
    }
}

/* A blocker that includes the detail adds the remedy to it. */
static const char *failure_reason(const Orlop__ServiceStatus *s) {
    if (str_empty(s->detail)) return "unknown reason";
    return strstr(s->blocker, s->detail) ? s->blocker : without_word(s->detail);
}

static int say_failed(struct client *c, const struct deploy *d, const Orlop__AppStatusAnswer *a) {
    bool has_cause = false;
    for (size_t i = 0; d->updates && i < a->n_services; i++)
        has_cause |= deploy_caused_failure(a->services[i]) && concerns(d, a->services[i]->service);
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__ServiceStatus *s = a->services[i];
        if (!(has_cause ? deploy_caused_failure(s) : has_failed(d, s)) || !concerns(d, s->service))
            continue;
        if (s->failed)
            (void) cli_fail(EXIT_DEPLOYMENT, "service %s of %s failed: %s", s->service, d->app,
                            failure_reason(s));
        else
            (void) cli_fail(EXIT_DEPLOYMENT, "service %s of %s: %s", s->service, d->app,
                            *s->update_text ? s->update_text : "another command has stopped it");
        if (!d->brief) deploy_print_why(c, d->app, s->service);
    }
    return EXIT_DEPLOYMENT;
}

static const char *late_reason(const Orlop__ServiceStatus *s) {
    if (!str_empty(s->blocker)) return s->blocker;
    if (!str_empty(s->detail)) return s->detail;
    if (s->publishing) return "its nodes have not applied its published ports yet";
    return is_awaited(s) ? "still running; other services wait for it to complete"
                         : "unknown reason";
}

static int say_late(const struct deploy *d, const Orlop__AppStatusAnswer *a) {
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__ServiceStatus *s = a->services[i];
        if (s->settled || !concerns(d, s->service)) continue;
        (void) cli_fail(EXIT_DEPLOYMENT, "service %s of %s is not ready after %u s: %s", s->service,
                        d->app, d->timeout_s, late_reason(s));
    }
    return EXIT_DEPLOYMENT;
}

static bool is_blocked(const struct deploy *d, const Orlop__ServiceStatus *s) {
    return !str_empty(s->blocker) && concerns(d, s->service);
}

static enum wait_result check_wait(struct wait *w, const struct deploy *d,
                                   const Orlop__AppStatusAnswer *a) {
    bool blocked = false;
    for (size_t i = 0; i < a->n_services; i++) blocked |= is_blocked(d, a->services[i]);
    return wait_check(w, blocked, clock_mono_ms());
}

static void print_blockers(const struct deploy *d, const Orlop__AppStatusAnswer *a) {
    for (size_t i = 0; i < a->n_services; i++)
        if (is_blocked(d, a->services[i]))
            render_message("orlop: service %s of %s is blocked: %s", a->services[i]->service,
                           d->app, a->services[i]->blocker);
}

int deploy_check_wait(struct wait *w, const struct deploy *d, const Orlop__AppStatusAnswer *now) {
    enum wait_result result = check_wait(w, d, now);
    if (result == WAIT_CONTINUE) return 0;
    if (result == WAIT_TIMED_OUT) return say_late(d, now);
    print_blockers(d, now);
    return cli_fail(EXIT_DEPLOYMENT,
                    "no longer waiting; the deployment of %s continues once that is resolved",
                    d->app);
}

/* All runs; what is to be known nevertheless. */
static void say_notes(const struct deploy *d, const Orlop__AppStatusAnswer *a) {
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__ServiceStatus *s = a->services[i];
        for (size_t k = 0; k < s->n_notes && concerns(d, s->service); k++)
            render_message("%s: %s", s->service, s->notes[k]);
        const Orlop__StandbyStatus *copy = concerns(d, s->service) ? s->standby : NULL;
        if (copy && (str_eq(copy->state, "missing") || str_eq(copy->state, "no room") ||
                     str_eq(copy->state, "no quorum")))
            render_message("%s: warning: no usable standby: %s", s->service, copy->reason);
    }
}

/* The app's next status, shown. 0, or the exit code with which the waiting is over. */
static int look(struct client *c, const struct deploy *d, struct progress *p,
                struct deploy_seen *seen, uint32_t hold_ms, struct arena *arena,
                const Orlop__AppStatusAnswer **ret, struct tally *ret_tally) {
    struct err err = {0};
    int r = deploy_next_status(c, d->app, seen, hold_ms, arena, ret, &err);
    if (r == -EINTR) return EXIT_INTERRUPTED;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    const Orlop__AppStatusAnswer *a = *ret;
    if (!a->exists || a->removing)
        return cli_fail(EXIT_DEPLOYMENT, "app %s was removed meanwhile", d->app);
    r = deploy_check_replaced(a, d->revision, d->only, d->n_only);
    if (!r) r = check_replicas(a, d);
    if (r) return r;
    *ret_tally = show(p, d, a);
    if (ret_tally->failed) return say_failed(c, d, a);

    /* A service that the command does not wait for can fail its release too. */
    if (is_unaccepted(d, a) && *a->revert_reason && ret_tally->settled == ret_tally->all)
        return cli_fail(EXIT_DEPLOYMENT, "the release of %s was rejected: %s", d->app,
                        a->revert_reason);
    return 0;
}

/* Waits until all services have settled. *SINCE_MS, 0 at first, is when all containers became ready. 0 or an exit code. */
static int wait_until_ready(struct client *c, const struct deploy *d, struct progress *p,
                            struct deploy_seen *seen, struct wait *w, int64_t *since_ms) {
    for (;;) {
        struct arena arena;
        struct tally t;
        const Orlop__AppStatusAnswer *a;
        arena_init(&arena, CLIENT_ARENA_MAX);
        int r = look(c, d, p, seen, wait_long_poll_ms(w, clock_mono_ms()), &arena, &a, &t);
        bool ready = !r && t.settled == t.all;
        if (r || t.settled + t.publishing < t.all)
            *since_ms = 0;
        else if (!*since_ms)
            *since_ms = clock_mono_ms();
        if (!r && !ready) r = deploy_check_wait(w, d, a);
        arena_fini(&arena);
        if (r || ready) return r;
    }
}

/* All was ready: does it stay so, without a break? Longer while a port that somebody is about to ask does
 * not answer, and for what has just failed. -1: it does not, look again. */
static int linger(struct client *c, const struct deploy *d, struct progress *p,
                  struct deploy_seen *seen, int64_t begin) {
    int64_t end = begin + LINGER_MS;
    for (;;) {
        struct arena arena;
        struct tally t;
        const Orlop__AppStatusAnswer *a;
        arena_init(&arena, CLIENT_ARENA_MAX);
        int64_t left_ms = end - clock_mono_ms();
        int r = look(c, d, p, seen, left_ms > 0 ? (uint32_t) left_ms : 0, &arena, &a, &t);
        bool ready = !r && t.settled + t.publishing == t.all;
        if (ready)
            end = begin + (t.silent || t.publishing ? LISTEN_MS : t.shaky ? SHAKY_MS : LINGER_MS);
        bool over = !ready || clock_mono_ms() >= end;
        if (ready && t.publishing) ready = false;
        if (ready && over) say_notes(d, a);
        arena_fini(&arena);
        if (over) return r || ready ? r : -1; /* what ends again and again was ready at times */
    }
}

int deploy_follow(struct client *c, const struct deploy *d) {
    struct progress p;
    struct deploy_seen seen = {.revision = d->revision, .last_good = !d->updates};
    struct wait w = wait_start(d->timeout_s, clock_mono_ms());
    int r = -1;
    progress_begin(&p);
    client_catch_interrupt(c);
    while (r < 0) {
        int64_t since_ms = 0;
        r = wait_until_ready(c, d, &p, &seen, &w, &since_ms);
        if (!r) r = linger(c, d, &p, &seen, since_ms);
    }
    progress_end(&p);
    if (r == EXIT_INTERRUPTED)
        fprintf(stderr,
                "\norlop: no longer waiting; the deployment of %s continues. '%s -p %s ps' "
                "shows it, "
                "'%s -p %s down' removes the whole app\n",
                d->app, hint_command(), d->app, hint_command(), d->app);
    return r;
}

static int look_for_removal(struct client *c, const char *app, struct progress *p,
                            struct deploy_seen *seen, struct wait *w, struct arena *arena) {
    const struct deploy all = {.app = app};
    const Orlop__AppStatusAnswer *a;
    struct err err = {0};
    int r =
        deploy_next_status(c, app, seen, wait_long_poll_ms(w, clock_mono_ms()), arena, &a, &err);
    if (r == -ENOENT) return EXIT_OK;
    if (r == -EINTR) return EXIT_INTERRUPTED;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    if (!a->exists) return EXIT_OK;
    if (!a->removing) return cli_fail(EXIT_FAILED, "%s was redeployed during its removal", app);
    size_t tasks = 0;
    progress_title(p, "%s: removing", app);
    for (size_t i = 0; i < a->n_services; i++) {
        size_t n = a->services[i]->n_tasks;
        tasks += n;
        progress_line(p, n ? PROGRESS_BUSY : PROGRESS_DONE, a->services[i]->service,
                      n ? "stopping, %zu left" : "removed (%zu left)", n);
    }
    progress_show(p);
    if (check_wait(w, &all, a) == WAIT_CONTINUE) return -1;
    print_blockers(&all, a);
    return cli_fail(EXIT_FAILED,
                    "%s is not removed yet; the removal continues. '%s -p %s ps -a' lists the "
                    "remaining containers (%zu)",
                    app, hint_command(), app, tasks);
}

int deploy_follow_removal(struct client *c, const char *app, uint32_t timeout_s) {
    struct progress p;
    struct deploy_seen seen = {0};
    struct wait w = wait_start(timeout_s, clock_mono_ms());
    int r = -1;
    progress_begin(&p);
    client_catch_interrupt(c);
    while (r < 0) {
        struct arena arena;
        arena_init(&arena, CLIENT_ARENA_MAX);
        r = look_for_removal(c, app, &p, &seen, &w, &arena);
        arena_fini(&arena);
    }
    progress_end(&p);
    if (r == EXIT_INTERRUPTED)
        fprintf(stderr, "\norlop: no longer waiting; the removal of %s continues\n", app);
    return r;
}
