// SPDX-License-Identifier: Apache-2.0
/* A job runs choose_step() until its preview is ready or gone.
 *
 *   copying    snapshot the original ──► clone it (a swap) ──► "ready"
 *   removing   remove the app ──► remove its images ──► delete the row and what else is left */
#include "driver.h"

#include "images.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/preview.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/create.h"
#include "scheduler/features/snapshots/state/clone.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/snapshots/temporary.h"
#include "scheduler/state/rows.h"
#include "state/previews.h"

enum {
    POLL_MS = 25,
    SLOW_POLL_MS = 500,
    BUSY_RETRY_MS = 250,
    /* A copy pauses the original for its snapshot, so it is not repeated often. */
    RETRY_MS = 10000,
    RETRY_MAX_MS = 15 * 60000,
};

/* A snapshot can outlive the job that asked for it. */
struct capture {
    struct preview_job *job; /* NULL: it has ended */
};

struct preview_job {
    struct operation op;
    struct preview_driver *driver;
    char app[TENANT_FULL_MAX];
    int64_t created_unix_ms;
    struct capture *capture; /* NULL: none is running */
    uint8_t client[16];      /* of the last request that was proposed */
    uint64_t failed_swap;    /* the ID of the last one whose failure was recorded */
    bool app_removal_applied;
    struct preview_images images;
    unsigned failures;
    int64_t retry_ms; /* monotonic */
    struct err error;
};

static op_step choose_step;

static struct preview_job *job_of(struct operation *op) {
    return container_of(op, struct preview_job, op);
}

static int poll_again(struct preview_job *j) {
    return op_delay(&j->op, j->error.code ? SLOW_POLL_MS : POLL_MS, choose_step);
}

/* A node that is down, and has a container of APP or takes part in its swap. NULL: there is none. */
static const struct node *find_missing_node(const struct state *s, const char *app) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    for (size_t i = 0; w && i < w->n_fills; i++) {
        const struct node *n = state_node(s, w->fills[i]->node);
        if (n && !n->up) return n;
    }

    const struct app *a = state_app(s, app);
    void *svc;
    for (size_t i = 0; a && map_next(&a->services, &i, NULL, &svc);)
        list_each (it, &((struct service *) svc)->tasks) {
            const struct node *n = list_entry(it, struct task, service_link)->node;
            if (n && !n->up) return n;
        }
    return NULL;
}

static int wait_for_nodes(struct preview_job *j) {
    const struct node *n = find_missing_node(&j->op.sched->state, j->app);
    j->error = (struct err){0};
    if (n) err_say(&j->error, -EAGAIN, "waiting for node %s to return, or to be removed", n->name);
    return poll_again(j);
}

static Orlop__RequestId new_request_id(struct preview_job *j) {
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    ensure(os_random(j->client, sizeof j->client) == 0);
    id.client = (ProtobufCBinaryData){sizeof j->client, j->client};
    id.number = 1;
    return id;
}

/* An entry that was rejected would otherwise be proposed in a tight loop. */
static int after_progress(struct operation *op) {
    const Orlop__Preview *m = state_preview(&op->sched->state, job_of(op)->app);
    if (!m || str_eq(m->state, PREVIEW_READY)) return OP_DONE;
    return op_delay(op, BUSY_RETRY_MS, choose_step);
}

static int propose_progress(struct preview_job *j, const char *state) {
    Orlop__PreviewProgress e = ORLOP__PREVIEW_PROGRESS__INIT;
    e.app = j->app;
    e.created_unix_ms = j->created_unix_ms;
    e.state = state;
    return op_propose(&j->op, ORLOP__ENTRY__WHAT_PREVIEW_PROGRESS, &e, after_progress);
}

/* --- copying --------------------------------------------------------------------------------- */

static void record_failure(struct preview_job *j, int code, const char *text) {
    struct sched *s = j->op.sched;
    if (code == -EBUSY) { /* another snapshot or a restore of the original is running */
        j->retry_ms = clock_mono_ms() + BUSY_RETRY_MS;
        return;
    }

    err_say(&j->error, code, "%s", text);
    str_make_printable(j->error.text, "");
    j->retry_ms = clock_mono_ms() + backoff_nth(j->failures++, RETRY_MS, RETRY_MAX_MS);
    log_warn("preview.copy", "app=%s error=\"%s\" next=\"retry\"", j->app, j->error.text);

    /* The snapshot may be the cause, for example if its node is gone. */
    char name[SNAP_TEMPORARY_NAME_MAX];
    const Orlop__Preview *m = state_preview(&s->state, j->app);
    const Orlop__Snap *snap = m ? snaps_find(&s->state, preview_snapshot_name(m, name)) : NULL;
    if (snap) temporary_propose_snapshot_removal(s, snap);
}

static void on_captured(void *ctx, const struct err *result) {
    auto_free struct capture *c = ctx;
    if (!c->job) return;
    c->job->capture = NULL;
    if (result->code) record_failure(c->job, result->code, result->text);
}

static int take_snapshot(struct preview_job *j, const Orlop__Preview *m, const char *name) {
    struct sched *s = j->op.sched;
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const int r = clone_precheck_preview(&a, &s->state, m->original, j->app, &why);
    if (r < 0) { /* the original is not paused in vain */
        record_failure(j, r, why.text);
        return poll_again(j);
    }

    if (!(j->capture = mem_alloc(sizeof *j->capture))) sched_die("out of memory");
    j->capture->job = j;
    create_snapshot(snapshots_of(s),
                    &(struct create_order){.app = state_app(&s->state, m->original),
                                           .select = SELECT_BINDS,
                                           .name = name,
                                           .id = snapshots_new_swap_id(),
                                           .ended = on_captured,
                                           .ctx = j->capture});
    return poll_again(j);
}

static int after_swap_proposed(struct operation *op) {
    struct preview_job *j = job_of(op);
    const struct client *c = state_client(&op->sched->state, j->client);
    if (c && c->error) record_failure(j, c->error, c->error_text);
    return poll_again(j);
}

static int begin_swap(struct preview_job *j, const Orlop__Snap *snap, const Orlop__App *original) {
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__RequestId id = new_request_id(j);
    struct err why = {0};
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    const int r = clone_plan_preview(&a, &j->op.sched->state, snap, original, j->app, &begin, &why);
    if (r < 0) {
        record_failure(j, r, why.text);
        return poll_again(j);
    }
    begin.request = &id;
    begin.swap->id = snapshots_new_swap_id();
    return op_propose(&j->op, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin, after_swap_proposed);
}

static bool may_have_data(const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++) {
            const Orlop__Mount *m = app->services[i]->mounts[k];
            if (m->kind == ORLOP__MOUNT__KIND__VOLUME && *m->source) return true;
            if (m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only) return true;
        }
    return false;
}

static int begin_copy(struct preview_job *j, const Orlop__Preview *m) {
    char name[SNAP_TEMPORARY_NAME_MAX];
    const struct state *s = &j->op.sched->state;
    const Orlop__Snap *snap = snaps_find(s, preview_snapshot_name(m, name));
    if (snap && str_eq(snap->app, m->original))
        return begin_swap(j, snap, snaps_manifest(s, snap->manifest));

    const struct spec *original = state_app(s, m->original)->spec;
    if (may_have_data(original->app)) return take_snapshot(j, m, name);

    Orlop__Snap empty = ORLOP__SNAP__INIT;
    empty.app = m->original;
    empty.name = name;
    empty.revision = original->revision;
    return begin_swap(j, &empty, original->app);
}

static int continue_copy(struct preview_job *j, const Orlop__Preview *m) {
    const struct state *s = &j->op.sched->state;
    const Orlop__Swap *w = snaps_find_app_swap(s, j->app);
    if (preview_is_copied(s, m)) return propose_progress(j, PREVIEW_READY);

    if (w && w->phase == ORLOP__SWAP__PHASE__FAILED && w->id != j->failed_swap) {
        j->failed_swap = w->id;
        record_failure(j, -EIO, w->text);
    }

    if (w && !snaps_swap_is_over(w)) return wait_for_nodes(j);

    /* A swap that was undone removes its app. */
    if (state_app(s, j->app) || clock_mono_ms() < j->retry_ms) return poll_again(j);
    return begin_copy(j, m);
}

/* --- removing -------------------------------------------------------------------------------- */

static int after_removal_proposed(struct operation *op) {
    struct preview_job *j = job_of(op);
    const struct client *c = state_client(&op->sched->state, j->client);
    j->app_removal_applied = c && !c->error;
    return op_delay(op, j->app_removal_applied ? POLL_MS : BUSY_RETRY_MS, choose_step);
}

static int remove_app(struct preview_job *j) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id = new_request_id(j);
    q.request = &id;
    q.app = j->app;
    q.volumes = q.leave_networks = true;
    return op_propose(&j->op, ORLOP__ENTRY__WHAT_APP_REMOVE, &q, after_removal_proposed);
}

static int continue_removal(struct preview_job *j, const Orlop__Preview *m) {
    const struct state *s = &j->op.sched->state;
    const struct app *a = state_app(s, j->app);
    j->error = (struct err){0};

    /* Also after a plain `down`, which leaves the volumes. */
    const bool needs_removal = a && (!a->removing || !j->app_removal_applied);
    if (needs_removal && swaps_check_removal(s, j->app, NULL) == 0) return remove_app(j);
    if (!preview_app_is_gone(s, m)) return wait_for_nodes(j);

    const int r = preview_images_remove_next(&j->images, &j->op, m, choose_step);
    return r == OP_DONE ? propose_progress(j, "") : r;
}

/* --- jobs ------------------------------------------------------------------------------------ */

static int choose_step(struct operation *op) {
    struct preview_job *j = job_of(op);
    const struct state *s = &op->sched->state;
    const Orlop__Preview *m = state_preview(s, j->app);
    op->on_error = NULL;
    op->err = (struct err){0};
    if (!m || m->created_unix_ms != j->created_unix_ms) return OP_DONE;
    if (j->capture) return poll_again(j);

    if (str_eq(m->state, PREVIEW_REMOVING)) return continue_removal(j, m);
    if (preview_must_end(s, m, sched_now_ms(op->sched)))
        return propose_progress(j, PREVIEW_REMOVING);
    return str_eq(m->state, PREVIEW_COPYING) ? continue_copy(j, m) : OP_DONE;
}

static int first_step(struct operation *op) {
    return op_delay(op, 0, choose_step);
}

static void finish_job(struct operation *op) {
    struct preview_job *j = job_of(op);
    if (j->capture) j->capture->job = NULL;
    preview_images_fini(&j->images);
    map_del(&j->driver->jobs, j->app);
}

static void start_job(struct preview_driver *d, const Orlop__Preview *m) {
    static const struct op_kind kind = {.size = sizeof(struct preview_job), .finish = finish_job};
    struct preview_job *j = op_new(d->sched, &kind, NULL);
    j->driver = d;
    j->created_unix_ms = m->created_unix_ms;
    snprintf(j->app, sizeof j->app, "%s", m->app);
    if (map_set(&d->jobs, j->app, j) < 0) sched_die("out of memory");
    op_run(&j->op, first_step);
}

static void start_due_jobs(struct preview_driver *d) {
    struct sched *s = d->sched;
    d->may_plan &= s->ready && !s->closing;
    map_each_while (d->may_plan, const Orlop__Preview, m, &s->state.previews) {
        const bool has_work =
            !str_eq(m->state, PREVIEW_READY) || preview_must_end(&s->state, m, sched_now_ms(s));
        if (has_work && !map_get(&d->jobs, m->app)) start_job(d, m);
    }
}

static void on_state_changed(struct sched_waiter *w) {
    start_due_jobs(container_of(w, struct preview_driver, waiter));
}

void preview_driver_tick(struct preview_driver *d, bool may_plan) {
    d->may_plan = may_plan;
    start_due_jobs(d);
}

void preview_driver_start(struct preview_driver *d, struct sched *s) {
    *d = (struct preview_driver){.sched = s, .waiter.turn = on_state_changed};
    sched_add_waiter(s, &d->waiter);
}

void preview_driver_fini(struct preview_driver *d) {
    sched_drop_waiter(&d->waiter);
    map_fini(&d->jobs);
}

const char *preview_driver_error(const struct preview_driver *d, const char *app) {
    const struct preview_job *j = map_get(&d->jobs, app);
    return j ? j->error.text : "";
}

void preview_driver_retry(struct preview_driver *d, const char *app) {
    struct preview_job *j = map_get(&d->jobs, app);
    if (!j) return;
    j->error = (struct err){0};
    j->retry_ms = 0;
}
