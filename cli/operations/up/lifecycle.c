// SPDX-License-Identifier: Apache-2.0
#include "lifecycle.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/core/consent.h"
#include "cli/core/duration.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "deploy.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    POLL_FIRST_MS = 10,
    POLL_MAX_MS = 200,
    HELD_MS = 2000,           /* gives the planner time to act */
    EXPLAIN_AFTER_MS = 15000, /* longer than the default grace period */
    KEY_MAX = 512,
};

struct container {
    const char *app, *name, *service, *before;
    bool ended, hidden, oneoff;
    bool has_data, saved; /* in anonymous volumes; its removal takes a snapshot */
    bool older;           /* NAME is its ID, because a newer container has its name */
    enum progress_mark mark;
    int64_t held_ms; /* since when a failed replica holds back its restart; 0: none does */
    const Orlop__TaskInfo *now; /* from the latest poll */
    const Orlop__ServiceStatus *of;
};

/* The selection within one app. */
struct part {
    const char *app;
    bool whole;
    struct strv services, containers;
};

struct run {
    const struct life *life;
    struct client *client;
    struct arena arena; /* owns the strings and responses */
    char *app;          /* the current app, or NULL */
    const struct args *names;
    bool by_file;
    struct strv jobs; /* services of APP with a schedule */
    struct strv file; /* the Compose file's services; others are ignored */
    struct part *parts;
    size_t n_parts;
    struct container *list;
    size_t n, room;
    struct map by_key; /* "<app>/<name>" -> index + 1 */
    bool by_service;   /* a whole service or app is selected */
    uint64_t timeout_ms;
    struct wait wait;
    int64_t explain_at_ms;
    bool dry_run;
    int code;
};

/* --- which containers ------------------------------------------------------------------------ */

static const char *format_container_key(const char *app, const char *name, char buf[KEY_MAX]) {
    snprintf(buf, KEY_MAX, "%s/%s", app, name);
    return buf;
}

static void add_container(struct run *x, struct container c) {
    char key[KEY_MAX];
    format_container_key(c.app, c.name, key);
    if (map_get(&x->by_key, key)) return;
    if (x->n == x->room) {
        struct container *more = need(mem_array(2 * x->room + 16, sizeof *more));
        for (size_t i = 0; i < x->n; i++) more[i] = x->list[i];
        mem_free(x->list);
        x->list = more;
        x->room = 2 * x->room + 16;
    }
    x->list[x->n++] = c;
    ensure(map_set(&x->by_key, key, (void *) (uintptr_t) x->n) == 0);
}

static struct part *get_or_add_app_selection(struct run *x, const char *app) {
    for (size_t i = 0; i < x->n_parts; i++)
        if (str_eq(x->parts[i].app, app)) return &x->parts[i];
    x->parts[x->n_parts].app = app;
    return &x->parts[x->n_parts++];
}

static bool is_start_or_restart(Orlop__LifeVerb verb) {
    return verb == ORLOP__LIFE_VERB__LIFE_START || verb == ORLOP__LIFE_VERB__LIFE_RESTART;
}

static bool is_in_current_app(const struct run *x, const Orlop__TaskInfo *t) {
    return x->app && str_eq(t->app, x->app);
}

/* A job can be stopped and started without having a container. */
static void fetch_scheduled_jobs(struct run *x) {
    Orlop__JobListRequest q = ORLOP__JOB_LIST_REQUEST__INIT;
    const Orlop__JobListAnswer *a;
    if (!x->app || x->life->verb == ORLOP__LIFE_VERB__LIFE_REMOVE) return;
    q.app = x->app;
    if (client_try(x->client, ORLOP__METHOD__JOB_LIST, &q, &x->arena, &a, NULL) < 0) return;
    for (size_t i = 0; i < a->n_jobs; i++) ensure(strv_add(&x->jobs, a->jobs[i]->service) == 0);
}

static bool is_chosen_job(const struct run *x, const char *job) {
    for (size_t i = 0; i < x->n_parts; i++)
        if (x->parts[i].whole || strv_has(&x->parts[i].services, job)) return true;
    return false;
}

static bool has_chosen_job(const struct run *x) {
    for (size_t i = 0; i < x->jobs.n; i++)
        if (is_chosen_job(x, x->jobs.v[i])) return true;
    return false;
}

static void print_schedule_changes(const struct run *x, Orlop__LifeVerb verb) {
    if (x->dry_run || (verb != ORLOP__LIFE_VERB__LIFE_STOP && !is_start_or_restart(verb))) return;
    for (size_t i = 0; i < x->jobs.n; i++)
        if (is_chosen_job(x, x->jobs.v[i]))
            fprintf(stderr, " Schedule %s  %s\n", x->jobs.v[i],
                    is_start_or_restart(verb) ? "Started" : "Stopped");
}

/* Selects OPERAND if it is a service or job of the current app, as the scheduler would. */
static bool choose_service(struct run *x, const Orlop__TaskListAnswer *a, const char *operand) {
    bool is = strv_has(&x->jobs, operand);
    for (size_t i = 0; i < a->n_tasks && !is; i++)
        is = is_in_current_app(x, a->tasks[i]) && !a->tasks[i]->oneoff &&
             str_eq(a->tasks[i]->service, operand);
    if (is) ensure(strv_add(&get_or_add_app_selection(x, x->app)->services, operand) == 0);
    return is;
}

/* T was selected by ID and a newer container has its name, so a kill must target only T. */
static bool targets_replaced_container(const struct run *x, const Orlop__TaskListAnswer *a,
                                       const Orlop__TaskInfo *t, const char *operand) {
    if (x->life->verb != ORLOP__LIFE_VERB__LIFE_KILL || str_eq(t->name, operand) ||
        !lifecycle_command_applies(x->life->verb, t))
        return false;
    for (size_t i = 0; i < a->n_tasks; i++)
        if (a->tasks[i]->newest && str_eq(a->tasks[i]->container, t->container)) return false;
    return true;
}

static bool choose_container(struct run *x, const Orlop__TaskListAnswer *a, const char *operand) {
    for (size_t i = 0; i < a->n_tasks; i++) {
        const Orlop__TaskInfo *t = a->tasks[i];
        if (!str_eq(t->name, operand) && !str_eq(t->task, operand) &&
            !str_starts(t->container, operand))
            continue;
        bool older = targets_replaced_container(x, a, t, operand);
        ensure(strv_add(&get_or_add_app_selection(x, t->app)->containers,
                        older ? t->task : t->name) == 0);
        if (older)
            add_container(x, (struct container){.app = t->app,
                                                .name = t->task,
                                                .service = t->service,
                                                .before = t->task,
                                                .older = true});
        return true;
    }
    return false;
}

static void select_whole_app(struct run *x, const Orlop__TaskListAnswer *a) {
    struct part *p = get_or_add_app_selection(x, x->app);
    p->whole = true;
    for (size_t i = 0; x->by_file && i < a->n_tasks; i++)
        if (!a->tasks[i]->oneoff && !strv_has(&x->file, a->tasks[i]->service)) p->whole = false;
    for (size_t i = 0; x->by_file && i < x->jobs.n; i++)
        if (!strv_has(&x->file, x->jobs.v[i])) p->whole = false;
    for (size_t i = 0; !p->whole && i < x->jobs.n; i++)
        if (strv_has(&x->file, x->jobs.v[i])) ensure(strv_add(&p->services, x->jobs.v[i]) == 0);
    for (size_t i = 0; !p->whole && i < a->n_tasks; i++) {
        const char *service = a->tasks[i]->service;
        if (strv_has(&x->file, service) && !strv_has(&p->services, service))
            ensure(strv_add(&p->services, service) == 0);
    }
}

static int resolve_operands(struct run *x, const Orlop__TaskListAnswer *a) {
    x->parts = need(arena_alloc(&x->arena, ((size_t) x->names->n + 1) * sizeof *x->parts));
    for (int i = 0; i <= x->names->n; i++) x->parts[i] = (struct part){0};
    if (!x->names->n) select_whole_app(x, a);
    for (int i = 0; i < x->names->n; i++) {
        const char *operand = x->names->operands[i];
        if (choose_service(x, a, operand) || choose_container(x, a, operand) || x->app) continue;
        return cli_fail(EXIT_NOT_FOUND,
                        "no compose.yaml here or above for service %s: name its app with -p, or "
                        "use a container name from 'orlop ps'",
                        operand);
    }
    return 0;
}

/* Whether T is selected. *RET_BY_NAME: only its own name can select it. A service does not select
 * its one-offs, except for job runs when the verb is not a start. */
static bool is_chosen(struct run *x, const Orlop__TaskInfo *t, bool *ret_by_name) {
    for (size_t i = 0; i < x->n_parts; i++) {
        const struct part *p = &x->parts[i];
        if (!str_eq(p->app, t->app)) continue;
        bool of_job = t->run && x->jobs.n && !is_start_or_restart(x->life->verb);
        *ret_by_name = (t->oneoff && !of_job) || (!p->whole && !strv_has(&p->services, t->service));
        return !*ret_by_name || strv_has(&p->containers, t->name);
    }
    return false;
}

/* An earlier command already requested the start of T, but `start` succeeds only once it runs. */
static bool is_start_pending(Orlop__LifeVerb verb, const Orlop__TaskInfo *t) {
    return verb == ORLOP__LIFE_VERB__LIFE_START && t->status &&
           t->status->state < ORLOP__TASK_STATE__RUNNING && !t->status->started_unix_ms &&
           !t->status->failures;
}

static void select_container(struct run *x, const Orlop__TaskInfo *t, bool ended) {
    add_container(x, (struct container){.app = t->app,
                                        .name = t->name,
                                        .service = t->service,
                                        .before = t->task,
                                        .ended = ended,
                                        .has_data = t->status && t->status->anonymous &&
                                                    !t->status->anonymous_unchanged,
                                        .saved = t->removal == ORLOP__TASK_INFO__REMOVAL__SAVED,
                                        .oneoff = t->oneoff});
}

static int select_containers(struct run *x) {
    const struct life *l = x->life;
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (x->app) q.app = x->app;
    q.services = x->names->operands;
    q.n_services = (size_t) x->names->n;
    q.all = true;
    Orlop__TaskListAnswer *answer;
    int r = client_call(x->client, ORLOP__METHOD__TASK_LIST, &q, &x->arena, &answer);
    if (!r) fetch_scheduled_jobs(x);
    if (!r) r = resolve_operands(x, answer);
    const Orlop__TaskListAnswer *a = answer;
    for (size_t i = 0; !r && i < a->n_tasks; i++) {
        const Orlop__TaskInfo *t = a->tasks[i];
        bool by_name = false;
        if (!t->newest || !is_chosen(x, t, &by_name)) continue;
        bool ended = lifecycle_command_applies(ORLOP__LIFE_VERB__LIFE_REMOVE, t);
        if (t->run && ended && !by_name) continue; /* kept as job history */
        bool end_first = l->stop || (l->force && by_name);
        const char *why_not = end_first ? NULL : lifecycle_refusal_reason(l->verb, t, by_name);
        if (why_not) x->code = cli_fail(EXIT_FAILED, "container %s %s", t->name, why_not);
        x->by_service |= !by_name;
        if (end_first || lifecycle_command_applies(l->verb, t) || is_start_pending(l->verb, t))
            select_container(x, t, ended);
    }
    return r;
}

/* --- the request ----------------------------------------------------------------------------- */

/* Adds the dependencies that the scheduler started as well. */
static void add_started_dependencies(struct run *x, const struct part *p,
                                     const Orlop__AppLifeAnswer *a) {
    for (size_t i = 0; i < a->n_containers; i++) {
        const Orlop__LifeContainer *c = a->containers[i];
        add_container(
            x, (struct container){
                   .app = p->app, .name = c->name, .service = c->service, .before = c->task});
    }
}

/* N = 0 selects the whole app. With MAY_BE_GONE, a missing container is a success. */
static int send_lifecycle_request(struct run *x, const struct part *p, Orlop__LifeVerb verb,
                                  const char **names, size_t n, bool may_be_gone) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    Orlop__RequestId id;
    q.names = names;
    q.n_names = n;
    client_request_id(x->client, &id);
    q.request = &id;
    q.app = p->app;
    q.verb = verb;
    q.signal = x->life->signal;
    q.has_timeout = x->life->timeout != NULL;
    q.timeout_ms = x->timeout_ms;
    q.no_deps = x->life->no_deps;
    q.volumes = x->life->volumes;
    if (x->dry_run) {
        Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
        dry.life = &q;
        return dry_run_preview(x->client, &dry);
    }
    Orlop__AppLifeAnswer *answer;
    struct err err = {0};
    int r = client_try(x->client, ORLOP__METHOD__APP_LIFE, &q, &x->arena, &answer, &err);
    if (r == -ENOENT && may_be_gone) return 0;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    add_started_dependencies(x, p, answer);
    return 0;
}

static bool is_oneoff(const struct run *x, const struct part *p, const char *name) {
    char key[KEY_MAX];
    uintptr_t at = (uintptr_t) map_get(&x->by_key, format_container_key(p->app, name, key));
    return at && x->list[at - 1].oneoff;
}

static int send_requests_for_app(struct run *x, const struct part *p, Orlop__LifeVerb verb,
                                 bool by_name) {
    size_t n = 0;
    const char **names =
        need(arena_alloc(&x->arena, (p->services.n + p->containers.n + 1) * sizeof *names));
    for (size_t i = 0; i < p->services.n && !by_name; i++) names[n++] = p->services.v[i];
    for (size_t i = 0; i < p->containers.n; i++) {
        const char *name = p->containers.v[i];
        if (verb != ORLOP__LIFE_VERB__LIFE_REMOVE || !is_oneoff(x, p, name)) {
            names[n++] = name;
            continue;
        }
        int r = send_lifecycle_request(x, p, verb, &name, 1,
                                       true); /* `run --rm` may have been quicker */
        if (r) return r;
    }
    return n || (p->whole && !by_name) ? send_lifecycle_request(x, p, verb, names, n, false) : 0;
}

/* --- progress --------------------------------------------------------------------------------- */

/* A signal other than SIGKILL need not end the container, so there is nothing to wait for. */
static bool must_wait_for_completion(const struct run *x, Orlop__LifeVerb verb) {
    return verb != ORLOP__LIFE_VERB__LIFE_KILL || !x->life->signal || x->life->signal == SIGKILL;
}

static void update_from_status(struct run *x, const Orlop__AppStatusAnswer *a) {
    char key[KEY_MAX];
    for (size_t i = 0; i < a->n_services; i++)
        for (size_t k = 0; k < a->services[i]->n_tasks; k++) {
            const Orlop__TaskInfo *t = a->services[i]->tasks[k];
            uintptr_t at =
                (uintptr_t) map_get(&x->by_key, format_container_key(a->app, t->name, key));
            if (!at || !t->newest) continue;
            x->list[at - 1].now = t;
            x->list[at - 1].of = a->services[i];
        }
}

/* The app's status omits one-offs and replaced containers. Returns 0, or a result for poll_status(). */
static int refresh_container_by_id(struct run *x, struct container *c, struct arena *arena) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = c->before;
    Orlop__TaskInspectAnswer *answer;
    struct err err = {0};
    const int r = client_try(x->client, ORLOP__METHOD__TASK_INSPECT, &q, arena, &answer, &err);
    if (r == 0) c->now = answer->info;
    if (r == -EINTR) return -1;
    return r == 0 || client_error_means_absent(r) ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
}

/* C waits for a condition that can no longer be met. */
static bool can_never_start(const struct container *c) {
    if (!c->of || !c->now) return false;
    return c->of->blocked || lifecycle_is_stuck(c->of, c->now) ||
           (c->of->failed && !c->of->running && !str_empty(c->now->waiting));
}

/* As in `up`, a service that others await is ready only once it has completed. */
static enum lifecycle_wait wait_condition_for(const struct run *x, const struct container *c) {
    enum lifecycle_wait wait = x->life->wait;
    return wait != LIFECYCLE_STARTED && c->of && c->of->awaited ? LIFECYCLE_COMPLETED : wait;
}

static void print_progress(struct run *x, struct progress *p, Orlop__LifeVerb verb) {
    const struct lifecycle_words *words = lifecycle_words(verb);
    size_t done = 0;
    for (size_t i = 0; i < x->n; i++) done += x->list[i].mark == PROGRESS_DONE;
    progress_title(p, "[+] %s %zu/%zu", words->doing ? words->doing : words->done, done, x->n);
    for (size_t i = 0; i < x->n; i++) {
        const struct container *c = &x->list[i];
        const char *word = c->mark == PROGRESS_DONE     ? words->done
                           : c->mark == PROGRESS_FAILED ? "Error"
                                                        : words->doing;
        bool slow = c->mark == PROGRESS_BUSY && clock_mono_ms() >= x->explain_at_ms;
        const char *reason = slow ? lifecycle_wait_reason(verb, c->of, c->now, c->before) : "";
        if (!word && *reason) word = "Waiting";
        if (!word || c->hidden) continue;
        auto_free char *text = need(mem_printf("%s%s%s", word, *reason ? ": " : "", reason));
        progress_state(p, c->mark, c->name, word, text);
    }
    progress_show(p);
}

static bool is_unhealthy(const struct container *c) {
    return c->now && c->now->status && c->now->status->health == ORLOP__HEALTH__HEALTH_UNHEALTHY;
}

/* As in `up`, an unhealthy container fails the command if others are waiting for dependencies. */
static void fail_unhealthy_if_others_wait(struct run *x) {
    bool waits = false;
    for (size_t i = 0; i < x->n; i++)
        waits |= x->list[i].mark == PROGRESS_BUSY && x->list[i].now &&
                 !str_empty(x->list[i].now->waiting);
    for (size_t i = 0; i < x->n && waits; i++)
        if (is_unhealthy(&x->list[i])) x->list[i].mark = PROGRESS_FAILED;
}

static int report_failure(struct run *x, const struct container *c) {
    const char *why = !c->now                       ? "it no longer exists"
                      : !str_empty(c->now->unknown) ? c->now->unknown
                      : !str_empty(c->now->waiting) ? c->now->waiting
                      : c->of && c->of->blocked     ? c->of->detail
                      : is_unhealthy(c)             ? "its health check fails"
                      : c->now->stopped             ? "another command has stopped it"
                      : c->now->status              ? c->now->status->reason
                                                    : "";
    if (c->held_ms) why = c->of->detail;
    if (c->of && *why && strstr(c->of->blocker, why)) why = c->of->blocker; /* adds the remedy */
    if (c->held_ms)
        (void) cli_fail(EXIT_DEPLOYMENT,
                        "container %s is not restarted until all replicas of %s run: %s", c->name,
                        c->service, why);
    else
        (void) cli_fail(EXIT_DEPLOYMENT, "container %s failed: %s", c->name,
                        str_empty(why) ? "unknown reason" : why);
    deploy_print_why(x->client, c->app, c->service);
    return EXIT_DEPLOYMENT;
}

/* Whether condition IS has held for MS. */
static bool has_been_true_for(bool is, int64_t *since_ms, int64_t ms) {
    if (!is || !*since_ms) *since_ms = is ? clock_mono_ms() : 0;
    return is && clock_mono_ms() - *since_ms >= ms;
}

/* No node has capacity for another replica of the service, so the restart fails, as `up` would. */
static bool is_behind_stuck_replica(struct container *c, Orlop__LifeVerb verb) {
    bool held = verb == ORLOP__LIFE_VERB__LIFE_RESTART && c->now && c->of &&
                lifecycle_is_behind_stuck_replica(c->of, c->now, c->before);
    return has_been_true_for(held, &c->held_ms, HELD_MS);
}

static const char *blocker_of(const struct container *c, Orlop__LifeVerb verb) {
    return c->mark == PROGRESS_BUSY ? lifecycle_blocker(verb, c->of, c->now, c->before) : "";
}

/* VERB only prepares a removal, which does not need C's node. */
static bool can_be_removed_unstopped(const struct run *x, const struct container *c,
                                     Orlop__LifeVerb verb) {
    if (x->life->before_removal) return *blocker_of(c, verb);
    return x->life->verb == ORLOP__LIFE_VERB__LIFE_REMOVE && verb != x->life->verb && c->now &&
           lifecycle_command_applies(x->life->verb, c->now);
}

/* Called while some containers are not done. Returns an exit code, or -1 to keep waiting. */
static int check_timeout_and_blockers(struct run *x, Orlop__LifeVerb verb) {
    size_t i = 0;
    while (i < x->n && !*blocker_of(&x->list[i], verb)) i++;
    enum wait_result result = wait_check(&x->wait, i < x->n, clock_mono_ms());
    if (result == WAIT_CONTINUE) return -1;
    for (const char *last = ""; i < x->n; i++) {
        const char *blocker = blocker_of(&x->list[i], verb);
        if (!*blocker || str_eq(blocker, last)) continue;
        (void) cli_fail(EXIT_DEPLOYMENT, "container %s is blocked: %s", x->list[i].name, blocker);
        last = blocker;
    }
    if (result == WAIT_BLOCKED)
        return cli_fail(EXIT_DEPLOYMENT, "no longer waiting; the request stays in effect");
    return cli_fail(EXIT_DEPLOYMENT, "timed out after %u s waiting for containers: see 'orlop why'",
                    x->life->wait_timeout_s);
}

/* Returns an exit code, or -1 to poll again. */
static int poll_status(struct run *x, struct progress *p, Orlop__LifeVerb verb,
                       struct arena *arena) {
    size_t busy = 0;
    for (size_t i = 0; i < x->n; i++) {
        x->list[i].now = NULL;
        x->list[i].of = NULL;
    }
    for (size_t i = 0; i < x->n_parts; i++) {
        Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
        q.app = x->parts[i].app;
        q.last_good = true;
        Orlop__AppStatusAnswer *answer;
        struct err err = {0};
        int r = client_try(x->client, ORLOP__METHOD__APP_STATUS, &q, arena, &answer, &err);
        if (r == -EINTR) return -1;
        if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
        update_from_status(x, answer);
    }
    for (size_t i = 0; i < x->n; i++) {
        struct container *c = &x->list[i];
        if (c->mark != PROGRESS_BUSY) continue;
        const int r = c->oneoff || c->older ? refresh_container_by_id(x, c, arena) : 0;
        if (r) return r;
        if (must_wait_for_completion(x, verb))
            c->mark = lifecycle_progress(verb, wait_condition_for(x, c), c->now, c->before);
        else if (!*blocker_of(c, verb))
            c->mark = PROGRESS_DONE;
        if (c->mark == PROGRESS_BUSY &&
            ((is_start_or_restart(verb) && can_never_start(c)) || is_behind_stuck_replica(c, verb)))
            c->mark = PROGRESS_FAILED;
        busy += c->mark == PROGRESS_BUSY && !can_be_removed_unstopped(x, c, verb);
    }
    if (is_start_or_restart(verb)) fail_unhealthy_if_others_wait(x);
    print_progress(x, p, verb);
    for (size_t i = 0; i < x->n; i++)
        if (x->list[i].mark == PROGRESS_FAILED) return report_failure(x, &x->list[i]);
    return busy ? check_timeout_and_blockers(x, verb) : EXIT_OK;
}

static int wait_with_progress(struct run *x, Orlop__LifeVerb verb) {
    struct progress p;
    x->wait = wait_start(x->life->wait_timeout_s, clock_mono_ms());
    x->explain_at_ms = clock_mono_ms() + EXPLAIN_AFTER_MS;
    for (size_t i = 0; i < x->n; i++) x->list[i].now = NULL;
    int r = -1;
    progress_begin(&p);
    p.kind = "Container";
    print_progress(x, &p, verb);
    client_catch_interrupt(x->client);
    for (unsigned pause = POLL_FIRST_MS; r < 0;
         pause = (unsigned) backoff_next(pause, POLL_FIRST_MS, POLL_MAX_MS)) {
        struct arena arena;
        arena_init(&arena, CLIENT_ARENA_MAX);
        r = poll_status(x, &p, verb, &arena);
        arena_fini(&arena);
        if (r < 0 && client_wait(x->client, pause) == -EINTR) r = EXIT_INTERRUPTED;
    }
    progress_end(&p);
    if (r == EXIT_INTERRUPTED)
        fprintf(stderr, "\norlop: no longer waiting; the operation continues\n");
    return r;
}

static int send_command_and_wait(struct run *x, Orlop__LifeVerb verb, bool by_name) {
    int r = 0;
    for (size_t i = 0; i < x->n_parts && !r; i++)
        r = send_requests_for_app(x, &x->parts[i], verb, by_name);
    if (!r) print_schedule_changes(x, verb);
    if (r || x->life->detach || x->dry_run || !x->n) return r;
    for (size_t i = 0; i < x->n; i++) {
        x->list[i].hidden = by_name && x->list[i].ended;
        x->list[i].mark = PROGRESS_BUSY;
    }
    return wait_with_progress(x, verb);
}

/* --- the command ------------------------------------------------------------------------------ */

int lifecycle_parse_timeout(const struct usage *u, const char *text, uint64_t *ret_ms) {
    uint32_t s = 0;
    *ret_ms = INT32_MAX; /* "-1": no timeout */
    if (!text || str_eq(text, "-1")) return 0;
    if (duration_parse_seconds(text, INT32_MAX / 1000, &s) < 0)
        return args_error(u, "--timeout: '%s' is not a number of seconds, or a time such as 5m",
                          text);
    *ret_ms = (uint64_t) s * 1000;
    return 0;
}

static int fetch_app_status(struct run *x, const Orlop__AppStatusAnswer **ret) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = x->app;
    Orlop__AppStatusAnswer *answer;
    int r = client_call(x->client, ORLOP__METHOD__APP_STATUS, &q, &x->arena, &answer);
    *ret = r ? NULL : answer;
    return r;
}

/* As in `down`, this is not an error, but the message reveals a misspelled app name. */
static int report_nothing_to_do(struct run *x) {
    const Orlop__AppStatusAnswer *a;
    if (x->code) return 0;
    if (x->life->nothing) {
        fprintf(stderr, "%s\n", x->life->nothing);
        return 0;
    }
    int r = x->names->n ? 0 : fetch_app_status(x, &a);
    if (!r && !x->names->n && !a->exists)
        fprintf(stderr, "orlop: no such app %s: nothing to do\n", x->app);
    return r;
}

static bool has_container(const Orlop__ServiceStatus *s) {
    for (size_t i = 0; i < s->n_tasks; i++)
        if (s->tasks[i]->newest) return true;
    return false;
}

/* Unlike `up`, `start` does not create containers. */
static int check_services_have_containers(struct run *x) {
    const struct args *names = x->names;
    if (!x->app) return 0;
    const Orlop__AppStatusAnswer *a;
    int r = fetch_app_status(x, &a);
    for (size_t i = 0; !r && i < a->n_services; i++) {
        const Orlop__ServiceStatus *s = a->services[i];
        bool named = !names->n && (!x->by_file || strv_has(&x->file, s->service));
        for (int k = 0; k < names->n; k++) named |= str_eq(names->operands[k], s->service);
        if (named && s->replicas && !has_container(s))
            r = cli_fail(EXIT_FAILED,
                         "service %s has no container to start: 'orlop up' creates one",
                         s->service);
    }
    return r;
}

static bool selects_containers_by_name(const struct run *x) {
    for (size_t i = 0; i < x->n_parts; i++)
        if (x->parts[i].containers.n) return true;
    return false;
}

static bool has_running(const struct run *x) {
    for (size_t i = 0; i < x->n; i++)
        if (!x->list[i].ended) return true;
    return false;
}

/* The scheduler's dry run covers one request, so it cannot preview a stop followed by a removal. */
static int preview_removal(const struct run *x) {
    for (size_t i = 0; i < x->n; i++) {
        const struct container *c = &x->list[i];
        dry_run_print("Container", c->name, "Removed%s",
                      c->saved && !x->life->volumes ? ": a snapshot keeps its data"
                      : c->saved || c->has_data     ? ": its data is deleted"
                                                    : "");
    }
    return 0;
}

static int select_confirm_and_apply(struct run *x) {
    const struct life *l = x->life;
    int r = l->verb == ORLOP__LIFE_VERB__LIFE_START ? check_services_have_containers(x) : 0;
    if (!r) r = select_containers(x);
    bool stops_job = !r && l->verb == ORLOP__LIFE_VERB__LIFE_STOP && has_chosen_job(x);
    if (!r && !x->n && !is_start_or_restart(l->verb) && !stops_job) return report_nothing_to_do(x);
    if (!r && l->confirm && x->by_service && !x->dry_run) {
        struct strv names = {0};
        for (size_t i = 0; i < x->n; i++) ensure(strv_add(&names, x->list[i].name) == 0);
        bool yes = l->confirm(l, &names);
        strv_fini(&names);
        if (!yes) return 0;
    }
    if (l->confirm && l->force) consent_allow_kind(CONSEQUENCE_DATA_LOSS);
    if (!r && x->dry_run && l->verb == ORLOP__LIFE_VERB__LIFE_REMOVE && has_running(x))
        return preview_removal(x);
    if (!r && x->dry_run) return send_command_and_wait(x, l->verb, false);
    if (!r && l->stop)
        r = send_command_and_wait(x, ORLOP__LIFE_VERB__LIFE_STOP, false);
    else if (!r && l->force && selects_containers_by_name(x))
        r = send_command_and_wait(x, ORLOP__LIFE_VERB__LIFE_KILL, true);
    return r ? r : send_command_and_wait(x, l->verb, false);
}

int lifecycle_run(struct cli *cli, const struct usage *u, const struct life *l,
                  const struct args *names) {
    struct run x = {.life = l, .names = names, .dry_run = cli->dry_run};
    int r = lifecycle_parse_timeout(u, l->timeout, &x.timeout_ms);
    if (!r) r = project_app(cli, names->n > 0, &x.app);
    if (!r && !names->n && !l->whole && mode_of(cli)->by_file)
        r = stored_variables_list_services(cli, false, &x.file, &x.by_file);
    if (!r) r = client_open(cli, &x.client);
    arena_init(&x.arena, CLIENT_ARENA_MAX);
    if (!r) r = select_confirm_and_apply(&x);
    for (size_t i = 0; i < x.n_parts; i++) {
        strv_fini(&x.parts[i].services);
        strv_fini(&x.parts[i].containers);
    }
    strv_fini(&x.file);
    strv_fini(&x.jobs);
    map_fini(&x.by_key);
    mem_free(x.list);
    mem_free(x.app);
    arena_fini(&x.arena);
    client_close(x.client);
    return r ? r : x.code;
}
