// SPDX-License-Identifier: Apache-2.0
/*   WARMS ─► WARM ─HOOKS─► HOOKS ─► WARMS_AGAIN ─► READY ─FREEZE─► FREEZES ─► SAVES ─► SETTLES ─► SETTLED ─GO_ON─► SEALS ─► OVER
 *
 * SAVES dumps memory into directories, which are stored only after the thaw. GO_ON may arrive during SAVES or
 * SETTLES. Any failure thaws immediately and cancels the pool job; the capture is freed after job and stream. */
#include "agent/snapshot/capture.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/snapshot/dirs.h"
#include "agent/snapshot/memory.h"
#include "agent/snapshot/quiesce.h"
#include "agent/snapshot/sources.h"
#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/standby.h"
#include "proto/model/tenant.h"

enum { CAPTURE_LOOK_MS = 1, CAPTURE_RETRY_MS = 20, CAPTURE_NOTES_MAX = 16 };

enum capture_step {
    CAPTURE_WARMS,
    CAPTURE_WARM,
    CAPTURE_HOOKS,
    CAPTURE_WARMS_AGAIN,
    CAPTURE_READY,
    CAPTURE_FREEZES,
    CAPTURE_SAVES,
    CAPTURE_SETTLES,
    CAPTURE_SETTLED,
    CAPTURE_SEALS,
    CAPTURE_OVER,
};

struct memory_sources {
    struct snapstore_source *v;
    struct snapstore_tree *trees;
    size_t n;
};

/* Zeroed, except for the memory of a running container. */
struct capture_place {
    const struct snapstore_tree *tree;
    const char *memory; /* the path of its temporary directory */
    int folder;
};

/* The part of SNAP_TENANT_MEMORY in use, shared by all captures of one tenant. */
struct capture_spent {
    _Atomic uint64_t bytes;
    unsigned users;
};

struct capture {
    struct asnapshots *part;
    struct list link;
    struct bus_stream *stream; /* NULL: closed */
    struct arena arena;
    const Orlop__CaptureRequest *request;
    struct tenant_id owner;
    enum capture_step step;
    bool working, may_go_on;
    struct quiesce **stills; /* one per requested task; NULL: not active */
    size_t n_stills;         /* 0 if the files were idle */
    size_t awaited;          /* how many of `stills` are pending */
    int64_t frozen_ns;
    struct timer timer;
    Orlop__CaptureNews sealed;
    struct capture_place *places; /* one per requested place */
    uint64_t memory_bytes;        /* an estimate */
    struct capture_spent *spent;

    /* Owned by the thread pool job while one runs. */
    enum capture_step job;
    atomic_bool cancel;
    struct snap_sources files;
    struct snapstore_capture *taking; /* the capture of `files` */
    bool idle;                        /* the files were idle, so the capture needed no freeze */
    struct memory_sources memories;
    uint64_t room_bytes; /* store space for files and memory */
    struct err err;
};

/* ---- in the pool ---- */

/* While a disk fills up, the standby must stay recent enough for a failover. Its differences are small and temporary. */
static void allow_part_of_reserve(const struct paths *p, struct snapstore *store) {
    const uint64_t part = STANDBY_RESERVE_BYTES;
    struct disk_space space;
    if (disk_space_read(p->state, &space) < 0) return;

    const uint64_t keep = space.free_bytes > 2 * part ? space.free_bytes - part : part;
    if (keep < store->keep_free_bytes) store->keep_free_bytes = keep;
}

static int begin_store_capture(struct capture *c, const struct snapstore_source *sources, size_t n,
                               struct snapstore_capture **ret) {
    char path[SNAPDIR_PATH_MAX];
    struct snapstore store =
        snapdir_tenant_store(&c->part->core->paths, c->request->app, &c->cancel, path);
    /* Doubled, because data that changes during the capture is stored again. */
    if (c->request->limited) store.most_written_bytes = 2 * c->request->room_bytes + 1;
    if (c->owner.set) store.most_memory_bytes = SNAP_TENANT_MEMORY;
    if (c->request->for_backup) store.references = c->request->app;
    if (c->request->as_patches) store.bases = c->files.bases;
    if (c->request->for_standby) allow_part_of_reserve(&c->part->core->paths, &store);
    store.memory_bytes = &c->spent->bytes;
    int r = snapstore_begin(&store, sources, n, ret, &c->err);
    if (r < 0 || !c->request->limited) return r;

    /* With `store_counts`, the files are in the store by the time that the memory is added. */
    const uint64_t stored = c->request->store_counts ? snapstore_stored_bytes(*ret) : 0;
    const uint64_t left = stored < c->request->room_bytes ? c->request->room_bytes - stored : 0;
    if (c->request->store_counts) c->room_bytes = 0;
    c->room_bytes += snapstore_estimated_bytes(*ret);
    if (c->room_bytes <= left) return 0;
    return err_say(&c->err, -EDQUOT,
                   "the tenant's snapshots would be above its quota: %llu MiB are left, and this "
                   "one needs %llu MiB; free space with `orlop snapshot rm`, or remove paused "
                   "sandboxes or templates",
                   (unsigned long long) (left >> 20),
                   (unsigned long long) ((c->room_bytes + (1 << 20) - 1) >> 20));
}

static int store_memory_dumps(struct capture *c) {
    struct snapstore_capture *taking = NULL;
    int r = begin_store_capture(c, c->memories.v, c->memories.n, &taking);
    if (r == 0) r = snapstore_final_pass(taking, &c->err);
    if (r == 0) r = snapstore_commit_capture(taking, c->memories.trees, &c->err);
    snapstore_capture_free(taking);
    return r;
}

static int precopy_files(struct capture *c) {
    int r = snapstore_precopy(c->taking, &c->err);
    if (r < 0 || c->job != CAPTURE_WARMS || !c->request->skip_unchanged || c->memories.n) return r;
    r = snapstore_final_pass_if_idle(c->taking, &c->err);
    c->idle = r == 1;
    return r < 0 ? r : 0;
}

static void run_capture_job(void *ctx) {
    struct capture *c = ctx;
    struct snap_sources *s = &c->files;
    int r =
        c->job == CAPTURE_WARMS ? snap_sources_open_binds(s, &c->part->core->paths, &c->err) : 0;
    if (r < 0 || !s->n || (c->idle && c->job < CAPTURE_SEALS)) return;
    if (c->job == CAPTURE_WARMS) r = begin_store_capture(c, s->v, s->n, &c->taking);
    if (r == 0 && !c->request->at_rest &&
        (c->job == CAPTURE_WARMS || c->job == CAPTURE_WARMS_AGAIN))
        r = precopy_files(c);
    if (c->job == CAPTURE_SETTLES) r = snapstore_final_pass(c->taking, &c->err);
    if (c->job == CAPTURE_SEALS) r = snapstore_commit_capture(c->taking, s->trees, &c->err);
    if (r == 0 && c->job == CAPTURE_SEALS && c->memories.n) r = store_memory_dumps(c);
    c->err.code = r;
    if (c->job >= CAPTURE_SEALS) snapstore_capture_free(steal_ptr(&c->taking));
}

static void capture_job_done(void *ctx);

static void queue_capture_job(struct capture *c, enum capture_step step) {
    c->step = c->job = step;
    c->working = true;
    core_queue_job(c->part->core, step == CAPTURE_SETTLES ? CORE_FROZEN : CORE_SNAPSHOTS,
                   c->request->app, run_capture_job, capture_job_done, c);
}

/* --- cleanup ---------------------------------------------------------------------------------- */

/* Frees a finished capture once neither a job nor the stream refers to it. */
static void free_capture_if_unused(struct capture *c) {
    if (!c->working && c->taking) queue_capture_job(c, CAPTURE_OVER);
    if (c->working || c->stream) return;
    for (size_t i = 0; i < c->sealed.n_trees; i++)
        if (c->places[i].memory)
            memory_queue_dump_dir_removal(c->part->core, c->request->app, c->places[i].memory);
    list_del(&c->link);
    timer_stop(&c->timer);
    snap_sources_close(&c->files);
    for (size_t i = 0; i < c->memories.n; i++) fd_close(&c->memories.v[i].folder);
    if (!--c->spent->users) mem_free(c->spent);
    arena_fini(&c->arena);
    mem_free(c);
}

static void fail_capture(struct capture *c, const struct err *err) {
    if (c->step == CAPTURE_OVER) return;
    log_warn("snapshot.capture", "app=%s err=\"%s\"", c->request->app, err->text);
    c->step = CAPTURE_OVER;
    c->cancel = true;
    timer_stop(&c->timer);
    for (size_t i = 0; i < c->n_stills; i++)
        if (c->stills[i]) quiesce_thaw_and_run_after_hook(steal_ptr(&c->stills[i]), NULL, NULL);
    quiesce_cancel_callbacks(c->part, c);
    if (c->stream) bus_fail(c->stream, err->code, "%s", err->text);
}

static void fail_and_release_capture(struct capture *c, int code, const char *text) {
    struct err err;
    err_say(&err, code, "%s", text);
    fail_capture(c, &err);
    free_capture_if_unused(c);
}

/* ---- the steps ---- */

static void report_step(struct capture *c, Orlop__CaptureNews__Step step) {
    Orlop__CaptureNews m = ORLOP__CAPTURE_NEWS__INIT;
    m.step = step;
    if (step == ORLOP__CAPTURE_NEWS__STEP__READY)
        log_info("snapshot.ready", "app=%s", c->request->app);
    if (step == ORLOP__CAPTURE_NEWS__STEP__FROZEN)
        log_info("snapshot.frozen", "app=%s", c->request->app);
    if (bus_send_pb(c->stream, &m.base) < 0)
        fail_and_release_capture(c, -EIO, "cannot report progress to the leader");
}

static void on_capture_timeout(void *ctx) {
    struct capture *c = ctx;
    fail_and_release_capture(
        c, -ETIMEDOUT,
        c->may_go_on
            ? (c->step == CAPTURE_SAVES
                   ? "saving memory took more than 30 s; the containers were resumed"
                   : "too much data changed to copy within 30 s; the containers were resumed")
            : "the leader did not respond; the containers were resumed");
}

static void add_capture_note(struct capture *c, const struct err *err) {
    if (*err->text && c->sealed.n_notes < CAPTURE_NOTES_MAX)
        c->sealed.notes[c->sealed.n_notes++] =
            core_require_alloc(arena_strdup(&c->arena, err->text));
}

static void on_quiesce_ready(void *ctx, const struct err *err) {
    struct capture *c = ctx;
    if (err->code) {
        fail_and_release_capture(c, err->code, err->text);
        return;
    }
    add_capture_note(c, err);
    if (--c->awaited) return;
    /* Files may have changed while the hooks ran or other nodes caught up. */
    queue_capture_job(c, c->step == CAPTURE_SAVES ? CAPTURE_SETTLES : CAPTURE_WARMS_AGAIN);
}

/* Fails if a container has started or stopped since the capture began. */
static int assign_memory_dump_dirs(struct capture *c, struct err *err) {
    const Orlop__CaptureRequest *q = c->request;
    for (size_t i = 0; !c->idle && i < q->n_places; i++) {
        size_t k = 0;
        if (q->places[i]->place->kind != ORLOP__SNAP_PLACE__KIND__MEMORY) continue;
        while (k < q->n_tasks && !str_eq(q->tasks[k]->task, q->places[i]->task)) k++;
        bool runs = k < q->n_tasks && quiesce_enable_memory_dump(c->stills[k], c->places[i].folder);
        if (runs != (c->places[i].memory != NULL))
            return err_say(err, -EBUSY, "a container of %s is starting or stopping: try again",
                           q->places[i]->place->service);
    }
    return 0;
}

/* A container is in one capture at a time. Standby copies are frequent and are retried, so other captures wait for
 * them instead of failing. */
static bool waits_for_standby_copy(const struct capture *c) {
    if (c->request->skip_unchanged) return false;
    list_each_entry (const struct capture, other, &c->part->captures, link) {
        if (other->request->skip_unchanged && str_eq(other->request->app, c->request->app) &&
            (other->stills[0] || other->awaited))
            return true;
    }
    return false;
}

static void run_before_hooks(void *ctx) {
    struct capture *c = ctx;
    struct err err = {0};
    c->step = CAPTURE_HOOKS;
    if (c->idle) c->n_stills = 0;
    if (c->n_stills && waits_for_standby_copy(c)) {
        timer_start(&c->timer, c->part->core->loop, CAPTURE_RETRY_MS, run_before_hooks, c);
        return;
    }
    c->awaited = c->n_stills;
    timer_start(&c->timer, c->part->core->loop, CAPTURE_READY_MS, on_capture_timeout, c);
    for (size_t i = 0; i < c->n_stills; i++) {
        if (quiesce_begin(c->part, c->request->tasks[i], on_quiesce_ready, c, &c->stills[i],
                          &err) == 0)
            continue;
        fail_and_release_capture(c, err.code, err.text);
        return;
    }
    if (assign_memory_dump_dirs(c, &err) < 0)
        fail_and_release_capture(c, err.code, err.text);
    else if (!c->awaited)
        queue_capture_job(c, CAPTURE_WARMS_AGAIN);
}

static void save_all_task_memory(struct capture *c) {
    struct err err = {0};
    c->step = CAPTURE_SAVES;
    for (size_t i = 0; i < c->n_stills; i++) {
        int r = quiesce_start_memory_dump(c->stills[i], &err);
        c->awaited += r == 1;
        if (r >= 0) continue;
        fail_and_release_capture(c, r, err.text);
        return;
    }
    if (!c->awaited) queue_capture_job(c, CAPTURE_SETTLES);
    timer_start(&c->timer, c->part->core->loop, CAPTURE_SILENT_MS, on_capture_timeout, c);
    report_step(c, ORLOP__CAPTURE_NEWS__STEP__FROZEN);
}

static void freeze_all(void *ctx) {
    struct capture *c = ctx;
    struct err err = {0};
    bool all = true, only_guests = true; /* only_guests: all pending tasks are VMs */
    for (size_t i = 0; i < c->n_stills; i++) {
        int r = quiesce_freeze(c->stills[i], &err);
        all = all && r == 1;
        only_guests = only_guests && (r == 1 || quiesce_uses_vm_pause(c->stills[i]));
        if (r >= 0) continue;
        fail_and_release_capture(c, r, err.text);
        return;
    }
    uv_update_time(c->part->core->loop);
    /* A VM must be scheduled before it can respond, so it gets longer than a cgroup freeze. */
    int64_t limit_ms = only_guests ? CAPTURE_FROZEN_MS : CAPTURE_SILENT_MS;
    if (all) {
        save_all_task_memory(c);
    } else if (clock_mono_ns() - c->frozen_ns < limit_ms * 1000000) {
        timer_start(&c->timer, c->part->core->loop, CAPTURE_LOOK_MS, freeze_all, c);
    } else {
        fail_and_release_capture(
            c, -ETIMEDOUT,
            only_guests ? "a micro-VM did not pause within 30 s"
                        : "cannot pause a process: it is blocked on a disk or file server");
    }
}

static void respond_with_stored_trees(struct capture *c) {
    if (c->working || c->awaited) return;
    snap_sources_encode_results(&c->files);
    for (size_t i = 0; i < c->sealed.n_trees; i++)
        if (c->places[i].tree) snap_sources_encode_tree(c->places[i].tree, c->sealed.trees[i]);
    log_info("snapshot.sealed", "app=%s trees=%zu still_us=%u", c->request->app,
             c->files.n + c->memories.n, c->sealed.still_us);
    c->step = CAPTURE_OVER;
    bus_respond_pb(c->stream, &c->sealed.base);
}

static void on_quiesce_ended(void *ctx, const struct err *err) {
    struct capture *c = ctx;
    add_capture_note(c, err);
    c->awaited--;
    respond_with_stored_trees(c);
}

static void thaw_and_seal_if_ready(struct capture *c) {
    struct err err = {0};
    if (c->step != CAPTURE_SETTLED || !c->may_go_on) return;
    for (size_t i = 0; i < c->n_stills; i++) {
        if (quiesce_check_not_restarted(c->stills[i], &err) == 0) continue;
        fail_and_release_capture(c, err.code, err.text);
        return;
    }
    timer_stop(&c->timer);
    c->awaited = c->n_stills;
    for (size_t i = 0; i < c->n_stills; i++)
        quiesce_thaw_and_run_after_hook(steal_ptr(&c->stills[i]), on_quiesce_ended, c);
    if (c->awaited) c->sealed.still_us = (uint32_t) ((clock_mono_ns() - c->frozen_ns) / 1000);
    queue_capture_job(c, CAPTURE_SEALS);
}

static void capture_job_done(void *ctx) {
    struct capture *c = ctx;
    c->working = false;
    if (c->err.code) fail_capture(c, &c->err);
    if (c->step == CAPTURE_OVER) {
        free_capture_if_unused(c);
    } else if (c->step == CAPTURE_SEALS) {
        respond_with_stored_trees(c);
    } else if (c->step++ == CAPTURE_SETTLES) {
        thaw_and_seal_if_ready(c);
    } else {
        report_step(c, c->step == CAPTURE_WARM ? ORLOP__CAPTURE_NEWS__STEP__WARM
                                               : ORLOP__CAPTURE_NEWS__STEP__READY);
    }
}

/* ---- the stream ---- */

static void on_leader_step_request(void *ctx, struct bus_stream *, const uint8_t *body,
                                   size_t len) {
    struct capture *c = ctx;
    struct arena a;
    arena_init(&a, 1 << 16);
    const Orlop__CaptureOrder *m = arena_unpack(&a, &orlop__capture_order__descriptor, body, len);
    Orlop__CaptureOrder__Step order = m ? m->step : ORLOP__CAPTURE_ORDER__STEP__STEP_UNSET;
    arena_fini(&a);
    if (order == ORLOP__CAPTURE_ORDER__STEP__HOOKS && c->step == CAPTURE_WARM) {
        run_before_hooks(c);
    } else if (order == ORLOP__CAPTURE_ORDER__STEP__FREEZE && c->step == CAPTURE_READY) {
        c->step = CAPTURE_FREEZES;
        c->frozen_ns = clock_mono_ns();
        freeze_all(c);
    } else if (order == ORLOP__CAPTURE_ORDER__STEP__GO_ON && !c->may_go_on &&
               c->step >= CAPTURE_SAVES && c->step <= CAPTURE_SETTLED) {
        c->may_go_on = true;
        timer_start(&c->timer, c->part->core->loop, CAPTURE_FROZEN_MS, on_capture_timeout, c);
        if (!c->n_stills) timer_stop(&c->timer); /* nothing is frozen */
        thaw_and_seal_if_ready(c);
    } else {
        fail_and_release_capture(c, -EPROTO, "the leader sent a snapshot step out of order");
    }
}

static void on_capture_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct capture *c = ctx;
    (void) err;
    c->stream = NULL;
    fail_and_release_capture(c, -ECANCELED, "the operation was cancelled");
}

/* --- setup ------------------------------------------------------------------------------------ */

static int prepare_memory_dump_dir(struct capture *c, size_t i, struct err *err) {
    const struct task *t = rec_task(&c->part->core->rec, c->request->places[i]->task);
    char path[SNAPDIR_PATH_MAX];
    if (t->state != TASK_RUNNING) return 0;
    if (!c->files.n)
        return err_say(err, -EPROTO, "cannot save a container's memory without its files");
    int r = memory_check_can_dump(c->part, t, c->request, &c->memory_bytes, err);
    if (r == 0) r = memory_make_dump_dir(&c->part->core->paths, path, err);
    if (r < 0) return r;
    c->places[i].memory = core_require_alloc(arena_strdup(&c->arena, path));
    c->places[i].folder = r;
    c->places[i].tree = &c->memories.trees[c->memories.n];
    c->memories.v[c->memories.n++].folder = r;
    return 0;
}

static void *alloc_capture_array(struct capture *c, size_t n, size_t size) {
    return core_require_alloc(arena_alloc(&c->arena, (n + 1) * size));
}

static int open_capture_sources(struct capture *c, struct err *err) {
    size_t n = c->request->n_places;
    c->arena.budget = SIZE_MAX / 2; /* further allocations are proportional to the request */
    orlop__capture_news__init(&c->sealed);
    c->sealed.step = ORLOP__CAPTURE_NEWS__STEP__SEALED;
    c->sealed.notes = alloc_capture_array(c, CAPTURE_NOTES_MAX, sizeof *c->sealed.notes);
    c->n_stills = c->request->n_tasks;
    c->stills = alloc_capture_array(c, c->n_stills, sizeof *c->stills);
    c->places = alloc_capture_array(c, n, sizeof *c->places);
    c->memories.v = alloc_capture_array(c, n, sizeof *c->memories.v);
    c->memories.trees = alloc_capture_array(c, n, sizeof *c->memories.trees);
    int r = snap_sources_open(&c->files, &c->arena, c->part->core, c->request, err);
    c->sealed.trees = c->files.results;
    c->sealed.n_trees = n;
    for (size_t i = 0; r == 0 && i < n; i++)
        if (c->request->places[i]->place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY)
            r = prepare_memory_dump_dir(c, i, err);
    return r;
}

static struct capture_spent *tenant_memory_counter(const struct asnapshots *p,
                                                   const struct tenant_id *owner) {
    list_each_entry (const struct capture, other, &p->captures, link)
        if (owner->set && tenant_eq(&other->owner, owner)) return other->spent;
    return core_require_alloc(mem_zalloc(sizeof(struct capture_spent)));
}

static bool can_capture_as_patches(const Orlop__CaptureRequest *q) {
    for (size_t i = 0; i < q->n_places; i++)
        if (!q->places[i]->place || q->places[i]->place->kind != ORLOP__SNAP_PLACE__KIND__VOLUME)
            return false;
    return !q->for_backup;
}

void capture_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                            size_t len) {
    static const struct bus_stream_ops ops = {.data = on_leader_step_request,
                                              .closed = on_capture_stream_closed};
    struct err err = {0};
    struct capture *c = core_require_alloc(mem_zalloc(sizeof *c));
    arena_init(&c->arena, ASNAPSHOTS_REQUEST_BUDGET);
    c->request = arena_unpack(&c->arena, &orlop__capture_request__descriptor, body, len);
    if (!c->request || (c->request->as_patches && !can_capture_as_patches(c->request))) {
        bus_fail(s, EBADMSG, "malformed request");
        arena_fini(&c->arena);
        mem_free(c);
        return;
    }
    c->part = p;
    c->stream = s;
    c->owner = tenant_of(c->request->app);
    c->spent = tenant_memory_counter(p, &c->owner);
    c->spent->users++;
    list_add_tail(&p->captures, &c->link);
    bus_stream_accept(s, &ops, c);
    bus_stream_urgent(s);
    if (open_capture_sources(c, &err) < 0)
        fail_capture(c, &err);
    else
        queue_capture_job(c, CAPTURE_WARMS);
}

void captures_cancel(struct asnapshots *p) {
    list_each_safe (it, &p->captures)
        fail_and_release_capture(list_entry(it, struct capture, link), -ESHUTDOWN,
                                 "the agent is shutting down");
}
