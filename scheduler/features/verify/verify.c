// SPDX-License-Identifier: Apache-2.0
#include "verify.h"

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/schedule.h"
#include "proto/model/snapshot_names.h"
#include "scheduler/api/describe.h"
#include "scheduler/features/backups/fetch.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/jobs/state/cron.h"
#include "scheduler/features/snapshots/state/clone.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/features/snapshots/temporary.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

#define VERIFY_PREFIX "orlop-verify-"
enum {
    VERIFY_NAME_LEN = sizeof VERIFY_PREFIX - 1 + 16,
    VERIFY_POLL_MS = 500,
    VERIFY_RETRY_MS = 60000,
    VERIFY_REMOVAL_MS = 60000
};

struct verification {
    struct operation op;
    struct verifier *x;
    char app[TENANT_FULL_MAX];
    char clone[TENANT_FULL_MAX]; /* also the name of a snapshot fetched from a backup */
    bool of_backup;
    bool tested; /* `err` is the result, and the clone may be removed */
    struct operation *fetch;
    uint8_t client[16];
    uint32_t timeout_s;
    int64_t deadline_ms; /* monotonic; 0: the containers have not started */
    Orlop__SnapVerifyAnswer answer;
    struct err err;
};

static op_step poll_clone;

static struct verification *verification_of(struct operation *op) {
    return container_of(op, struct verification, op);
}

static void fill_random(void *data, size_t len) {
    ensure(getrandom(data, len, 0) == (ssize_t) len); /* no short reads at this size */
}

static Orlop__RequestId new_request_id(uint8_t client[static 16]) {
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    fill_random(client, 16);
    id.client = (ProtobufCBinaryData){16, client};
    id.number = 1;
    return id;
}

static bool is_fetched_for_verify(const Orlop__Snap *m) {
    return m->imported && str_starts(m->name, VERIFY_PREFIX) && strlen(m->name) == VERIFY_NAME_LEN;
}

const Orlop__Snap *verify_newest_snapshot(const struct state *s, const char *app,
                                          const char *service) {
    const Orlop__Snap *m, *newest = NULL;
    for (size_t i = 0; (m = snaps_next_of_app(s, app, &i));)
        if (!m->slot && !m->replaced && !is_fetched_for_verify(m) && !snap_is_temporary(m->name) &&
            (!service || snap_covers(m, service)) &&
            (!newest || m->moment_unix_ms >= newest->moment_unix_ms))
            newest = m;
    return newest;
}

/* --- the steps ------------------------------------------------------------------------------- */

/* The clone has the services of the original, in their order, except for those that are left out. */
static void list_skipped_services(struct verification *v, const Orlop__App *original,
                                  const Orlop__App *clone) {
    for (size_t i = 0, k = 0; i < original->n_services; i++) {
        if (k < clone->n_services && str_eq(clone->services[k]->name, original->services[i]->name))
            k++;
        else
            PB_LIST_ADD_WORD(&v->op.arena, &v->answer, skipped, original->services[i]->name);
    }
}

static int start_clone(struct operation *op) {
    struct verification *v = verification_of(op);
    const struct state *s = &v->x->sched->state;
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__RequestId id = new_request_id(v->client);
    char key[TENANT_FULL_MAX];
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const Orlop__Snap *m =
        snaps_find(s, v->of_backup ? v->clone : tenant_beside(v->app, v->answer.snapshot, key));
    if (!m) return err_say(&op->err, -ENOENT, "there is no snapshot to verify");
    int r = clone_plan_test_restore(&a, s, m, tenant_bare(v->clone), &begin, &op->err);
    if (r < 0) return r;
    list_skipped_services(v, snaps_manifest(s, m->manifest), begin.manifest);
    begin.request = &id;
    begin.swap->verification = true;
    fill_random(&begin.swap->id, sizeof begin.swap->id);
    begin.swap->id |= 1;
    op->on_error = NULL; /* a Raft log failure is not a verification result */
    return op_propose(op, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin, poll_clone);
}

static void check_clone_health(struct verification *v, const struct app *a) {
    bool late = clock_mono_ms() > v->deadline_ms;
    struct describe d;
    void *value;
    describe_init(&d, v->x->sched);
    for (size_t i = 0; !v->err.code && map_next(&a->services, &i, NULL, &value);) {
        const Orlop__ServiceStatus *st = describe_service(&d, value, false);
        const struct task *t = swaps_placed_task(value, 1);
        bool unhealthy = t && t->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY;
        if (st && (unhealthy || (st->failed && !st->blocked) || (late && !st->settled)))
            err_say(&v->err, -EIO, "%s did not become healthy: %s", st->service, st->detail);
    }
    arena_fini(&d.arena);
    if (late && !v->err.code)
        err_say(&v->err, -EIO, "the app did not become healthy within %u s", v->timeout_s);
}

static void list_service_results(struct verification *v, const struct app *a) {
    const char *name;
    void *svc;
    for (size_t i = 0; map_next(&a->services, &i, &name, &svc);) {
        const struct list *tasks = &((const struct service *) svc)->tasks;
        const struct task *t =
            list_empty(tasks) ? NULL : list_entry(tasks->prev, struct task, service_link);
        if (!t || release_migration_rerun_failed(t))
            PB_LIST_ADD_WORD(&v->op.arena, &v->answer, skipped, name);
        else if (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY)
            PB_LIST_ADD_WORD(&v->op.arena, &v->answer, healthy, name);
        else
            PB_LIST_ADD_WORD(&v->op.arena, &v->answer, unchecked, name);
    }
    if (!v->answer.n_healthy && !v->answer.n_unchecked)
        err_say(&v->err, -EIO, "no service has run");
}

/* Returns true once the clone's test run is complete. Stores a failure in V->err. */
static bool check_clone_progress(struct verification *v) {
    const struct state *s = &v->x->sched->state;
    const Orlop__Swap *w = snaps_find_app_swap(s, v->clone);
    const struct app *a = state_app(s, v->clone);
    const struct client *refused = state_client(s, v->client);
    if (!w || w->back || w->phase == ORLOP__SWAP__PHASE__FAILED) {
        err_say(&v->err, -EIO, "cannot create the clone: %s",
                w         ? w->text
                : refused ? refused->error_text
                          : "unknown error");
        return false;
    }
    if (w->phase < ORLOP__SWAP__PHASE__STARTING) return false;
    if (!v->deadline_ms)
        v->deadline_ms = clock_mono_ms() + v->timeout_s * INT64_C(1000) + SWAPS_PROVEN_MS;
    if (!a || a->removing)
        err_say(&v->err, -ECANCELED, "the clone was removed");
    else if (w->phase == ORLOP__SWAP__PHASE__DONE)
        list_service_results(v, a);
    else
        check_clone_health(v, a);
    return w->phase == ORLOP__SWAP__PHASE__DONE;
}

/* Waits for verify_tick to remove the clone and the fetched snapshot. */
static int await_removal(struct operation *op) {
    const struct verification *v = verification_of(op);
    const struct state *s = &op->sched->state;
    bool gone = !state_app(s, v->clone) && !snaps_find(s, v->clone);
    return gone || clock_mono_ms() > v->deadline_ms ? OP_DONE
                                                    : op_delay(op, VERIFY_POLL_MS, await_removal);
}

static int record_result(struct operation *op) {
    struct verification *v = verification_of(op);
    Orlop__SnapVerification e = ORLOP__SNAP_VERIFICATION__INIT;
    v->tested = true;
    v->deadline_ms = clock_mono_ms() + VERIFY_REMOVAL_MS;
    str_make_printable(v->err.text, "");
    log_info("snapshot.verify", "app=%s snapshot=%s error=\"%s\"", v->app, v->answer.snapshot,
             v->err.text);
    /* An interrupted verification is not recorded as a failure. */
    if (v->err.code == -ECANCELED || v->err.code == -EAGAIN || v->err.code == -EBUSY) {
        if (v->err.code != -ECANCELED) v->x->not_before_ms = clock_mono_ms() + VERIFY_RETRY_MS;
        return await_removal(op);
    }
    e.app = v->app;
    e.snapshot = v->answer.snapshot;
    if (v->err.code) e.error = v->err.text;
    return op_propose(op, ORLOP__ENTRY__WHAT_SNAP_VERIFIED, &e, await_removal);
}

static int record_failure(struct operation *op) {
    verification_of(op)->err = op->err;
    return record_result(op);
}

static int poll_clone(struct operation *op) {
    struct verification *v = verification_of(op);
    return check_clone_progress(v) || v->err.code ? record_result(op)
                                                  : op_delay(op, VERIFY_POLL_MS, poll_clone);
}

static void on_verify_fetched(void *ctx, const struct err *err) {
    verification_of(ctx)->fetch = NULL;
    op_resume(ctx, err);
}

static int start_verification(struct operation *op) {
    struct verification *v = verification_of(op);
    Orlop__BackupFetchRequest q = ORLOP__BACKUP_FETCH_REQUEST__INIT;
    op->on_error = record_failure;
    if (!v->of_backup) return start_clone(op);
    q.app = v->app;
    q.single_use = true;
    q.name = tenant_bare(v->clone);
    v->fetch = backup_fetch_start(op->sched, &q, on_verify_fetched, op, &op->err);
    return v->fetch ? op_await(op, start_clone) : op->err.code;
}

static void finish_verification(struct operation *op) {
    struct verification *v = verification_of(op);
    if (v->fetch) backup_fetch_cancel(v->fetch);
    if (op->err.code && !op->cancelled) v->x->not_before_ms = clock_mono_ms() + VERIFY_RETRY_MS;
    if (v->err.code) op->err = v->err;
    if (op->client && !op->err.code) bus_respond_pb(op->client, &v->answer.base);
    map_del(&v->x->verifications, v->app);
}

int verify_begin(struct verifier *x, const struct verify_order *o, struct err *why) {
    static const struct op_kind kind = {.size = sizeof(struct verification),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES,
                                        .finish = finish_verification};
    char name[VERIFY_NAME_LEN + 1], full[TENANT_FULL_MAX];
    unsigned long long random;
    if (map_get(&x->verifications, o->app))
        return err_say(why, -EBUSY, "app %s is already being verified", tenant_bare(o->app));
    struct verification *v = op_new(x->sched, &kind, o->stream);
    v->x = x;
    v->of_backup = !o->snapshot;
    v->timeout_s = o->timeout_s ? o->timeout_s : VERIFY_TIMEOUT_S;
    orlop__snap_verify_answer__init(&v->answer);
    fill_random(&random, sizeof random);
    snprintf(name, sizeof name, VERIFY_PREFIX "%016llx", random);
    snprintf(v->app, sizeof v->app, "%s", o->app);
    snprintf(v->clone, sizeof v->clone, "%s", tenant_beside(v->app, name, full));
    if (o->snapshot) v->answer.snapshot = arena_strdup(&v->op.arena, o->snapshot);
    if (!v->answer.snapshot || map_set(&x->verifications, v->app, v) < 0)
        sched_die("out of memory");
    op_run(&v->op, start_verification);
    return 0;
}

/* --- cleanup and schedules ------------------------------------------------------------------- */

static bool is_under_test(const struct verifier *x, const char *name) {
    map_each (const struct verification, v, &x->verifications)
        if (!v->tested && str_eq(tenant_bare(v->clone), name)) return true;
    return false;
}

/* A proposal that fails is repeated by the next tick. */
static void remove_clone(struct sched *s, const struct app *a) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    uint8_t client[16];
    Orlop__RequestId id = new_request_id(client);
    if (swaps_check_removal(&s->state, a->name, NULL) < 0) return;
    q.request = &id;
    q.app = a->name;
    q.volumes = q.leave_networks = true;
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_APP_REMOVE, &q, NULL, NULL);
}

static bool is_verify_due(const struct app *a, const Orlop__SnapshotPolicy *p, int64_t now_s) {
    struct schedule when;
    if (!p || !*p->verify || schedule_parse(p->verify, p->zone, &when, NULL) < 0) return false;
    const Orlop__SnapVerification *last = snaps_verification(a->state, a->name);
    int64_t since_s = (last ? last->unix_ms : a->updated_ms) / 1000;
    return since_s > now_s + CRON_CORRECTION_S || schedule_next(&when, since_s) <= now_s;
}

/* Only one verification runs at a time, because each starts a second copy of an app. */
static void start_if_due(struct verifier *x, const struct app *a) {
    if (map_len(&x->verifications) || clock_mono_ms() < x->not_before_ms) return;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (!is_verify_due(a, def->snapshot, sched_now_ms(x->sched) / 1000)) continue;
        const Orlop__Snap *m = verify_newest_snapshot(a->state, a->name, def->name);
        struct verify_order o = {.app = a->name, .snapshot = m ? m->name : ""};
        if (backups_last_app_backup_ms(a->state, a->name) && !def->snapshot->no_backup)
            o.snapshot = NULL;
        if (verify_begin(x, &o, NULL) < 0) x->not_before_ms = clock_mono_ms() + VERIFY_RETRY_MS;
        return;
    }
}

void verify_tick(struct verifier *x, bool may_plan) {
    const struct state *s = &x->sched->state;
    const Orlop__Snap *m;
    if (!may_plan) return;
    map_each (const struct app, a, &s->apps) {
        if (a->removing) continue;
        if (a->spec->app->verification && !is_under_test(x, tenant_bare(a->name)))
            remove_clone(x->sched, a);
        else if (a->spec->takes_snapshots && !a->owner.set)
            start_if_due(x, a);
    }
    for (size_t i = 0; (m = snaps_next_in(s, SNAPS_IMPORTED, &i));)
        if (is_fetched_for_verify(m) && !is_under_test(x, m->name))
            temporary_propose_snapshot_removal(x->sched, m);
}

void verify_fini(struct verifier *x) {
    map_fini(&x->verifications);
}
