// SPDX-License-Identifier: Apache-2.0
/* Removal of an attempt's resources, of tasks, of a removed app's volumes, and of orphaned files. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/core/keeper_client.h"
#include "agent/health/health.h"
#include "agent/health/hooks.h"
#include "agent/logs/archive.h"
#include "agent/logs/forward.h"
#include "agent/logs/syslog_forward.h"
#include "agent/network/listen_check.h"
#include "agent/network/view.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/cleanup.h"
#include "agent/prepare/prepared.h"
#include "agent/prepare/spec.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/task/actions.h"
#include "agent/task/vm_startup.h"
#include "agent/task/vm_suspension.h"
#include "agent/usage/counters.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/model/tenant.h"
#include "runtime/container/cgroup.h"

enum { LINK_POLL_MS = 20, LINK_CUT_MS = 100, LINK_SAY_MS = 10000 };

/* ---- cleaning an attempt ---- */

struct clean_job {
    struct timer timer;
    bool has_worker; /* that of its docker.sock may be in its cgroup */
    struct agent *agent;
    char id[TASK_ID_MAX], sandbox[TASK_SANDBOX_MAX], cgroup[CGROUP_NAME_MAX];
    const Orlop__TaskSpec
        *spec; /* NULL: a stray's links are not known; stays until the task is deleted */
    int status;
    struct err err;
    int64_t since_ms;
    uint64_t relayed_bytes;
    int sockets; /* -1 = not known */
    bool cut, said, may_restart;
};

void actions__watch_sockets(struct task *t) {
    char path[48];
    if (t->run.pid <= 0 || t->parts.sockets >= 0) return;
    snprintf(path, sizeof path, "/proc/%d/net/sockstat", t->run.pid);
    t->parts.sockets = open(path, O_RDONLY | O_CLOEXEC);
    /* These descriptors are optional, so they must not use up a low limit. */
    if (t->parts.sockets > sysconf(_SC_OPEN_MAX) / 4) fd_close(&t->parts.sockets);
}

/* Nothing of it sends any more, not even the kernel what it has left unsent. */
static bool is_silent(const struct clean_job *j) {
    static const char none[] = "sockets: used 0\n";
    char text[sizeof none];
    ssize_t n = j->sockets < 0 ? 0 : pread(j->sockets, text, sizeof none - 1, 0);
    return n == sizeof none - 1 && memcmp(text, none, sizeof none - 1) == 0;
}

static void clean_run(void *ctx) {
    struct clean_job *j = ctx;
    const struct paths *p = &j->agent->core.paths;
    if (j->has_worker) /* no stray; whether all have ended is seen next */
        (void) !cgroup_kill(p->cgroup, j->cgroup, NULL);
    if (j->may_restart) counters_save_for_next_attempt(p, j->spec, j->sandbox, j->cgroup);
    if (j->spec)
        billing_record_final_usage(&j->agent->billing, j->spec, j->sandbox, j->cgroup,
                                   j->relayed_bytes);
    j->status = cleanup_attempt(p, j->sandbox, j->cgroup, &j->err);
}

static void drop_shared_memory(void *ctx) {
    shared_memory_drop_unused(&((struct agent *) ctx)->microvm.shared);
}

static void on_shared_memory_timer(void *ctx) {
    struct agent *a = ctx;
    core_queue_job(&a->core, CORE_REMOVALS, "", drop_shared_memory, NULL, a);
}

/* The next sandbox of a template often follows soon, and then needs no new copy. */
static void drop_shared_memory_later(struct agent *a) {
    enum { KEPT_MS = 20000 };
    if (a->microvm.shared.bytes && !a->core.stop && !timer_active(&a->shared_memory_timer))
        timer_start(&a->shared_memory_timer, a->core.loop, KEPT_MS, on_shared_memory_timer, a);
}

static void clean_end(struct clean_job *j) {
    struct agent *a = j->agent;
    a->core.jobs--;
    fd_close(&j->sockets);
    drop_shared_memory_later(a);
    if (j->status < 0)
        log_warn("task.clean", "sandbox=%s err=\"%s\" next=\"retry\"", j->sandbox, j->err.text);
    core_event(&a->core,
               &(struct rec_event){.kind = j->status < 0 ? REC_EV_CLEAN_FAILED : REC_EV_CLEANED,
                                   .task = j->id,
                                   .text = j->err.text});
    mem_free(j);
}

/* A task that joined the network is stopped as well, and may need it for that. */
static bool is_shared(const struct clean_job *j) {
    const struct rec_app *app = map_get(&j->agent->core.rec.apps, j->spec->app);
    for (size_t i = 0; app && i < app->tasks.n; i++) {
        const struct task *o = app->tasks.v[i];
        if (!o->st || o->state < TASK_RUNNING || o->state > TASK_CLOSING || o->run.exited) continue;
        const Orlop__TaskSpec *s = o->st->spec;
        if (s->slot == j->spec->slot && str_eq(s->spec->network_of, j->spec->service)) return true;
    }
    return false;
}

static void cut_run(void *ctx) {
    struct clean_job *j = ctx;
    j->status = aview_cut_links(j->spec, j->sandbox, &j->err);
}

static void clean_links(void *ctx);

static void cut_done(void *ctx) {
    struct clean_job *j = ctx;
    if (j->status < 0)
        log_warn("task.links", "sandbox=%s err=\"%s\" next=\"waiting\"", j->sandbox, j->err.text);
    j->status = 0;
    clean_links(j);
}

/* A link vanishes with its namespace, which the kernel takes down at its leisure, one after the other.
 * A namespace lives on without its task while a socket's last packet is not answered, 100 s when the
 * other side has gone, or while somebody holds it open. So the links go alone: at once when there is no
 * socket, else after a while. */
static void clean_links(void *ctx) {
    struct clean_job *j = ctx;
    /* With the rest of the network. A tenant can put that off until its addresses are another's. */
    bool torn_down_later =
        j->agent->core.stop == CORE_HALTS && j->spec && !tenant_of(j->spec->app).set;
    if (!j->spec || torn_down_later || !aview_links_exist(j->spec, j->sandbox)) {
        clean_end(j);
        return;
    }
    int64_t waited = clock_mono_ms() - j->since_ms;
    if (!j->cut && (waited > LINK_CUT_MS || is_silent(j)) && !is_shared(j)) {
        j->cut = true;
        core_queue_job(&j->agent->core, CORE_TASKS, j->spec->app, cut_run, cut_done, j);
        return;
    }
    if (!j->said && waited > LINK_SAY_MS) {
        j->said = true;
        log_warn("task.links",
                 "sandbox=%s err=\"its network interfaces still exist\" next=\"waiting\"",
                 j->sandbox);
    }
    fd_close(&j->sockets); /* it holds the namespace open */
    timer_start(&j->timer, j->agent->core.loop, LINK_POLL_MS, clean_links, j);
}

static void clean_done(void *ctx) {
    struct clean_job *j = ctx;
    if (j->status < 0)
        clean_end(j);
    else
        clean_links(j);
}

void actions__clean(struct agent *a, struct task *t, uint32_t attempt) {
    struct clean_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->agent = a;
    snprintf(j->id, sizeof j->id, "%s", t->id);
    task_sandbox_name(t->id, t->boot, attempt, j->sandbox);
    j->spec = t->st ? t->st->spec : NULL;
    cgroup_name_find_existing(&a->core.paths, j->sandbox, j->spec, j->cgroup);
    j->may_restart = j->spec && j->spec->want == ORLOP__WANT__WANT_RUN && j->spec->spec->restart &&
                     j->spec->spec->restart->condition > ORLOP__RESTART_POLICY__CONDITION__NO;
    if (j->spec) j->relayed_bytes = billing_drain_relayed_bytes(&a->billing, t->st->owner.name);
    prepared_release_after_exit(t->parts.prepared);
    j->has_worker = t->parts.docker != NULL;
    docker_socket_close(t);
    j->since_ms = clock_mono_ms();
    j->sockets = steal_fd(&t->parts.sockets);
    a->core.jobs++; /* until clean_end */
    core_queue_job(&a->core, CORE_TASKS, core_app_of_task(&a->core, t->id), clean_run, clean_done,
                   j);
}

/* ---- deletion: files, then the keeper's records, then the store's ---- */

struct delete_job {
    struct agent *agent;
    char id[TASK_ID_MAX];
    struct retained_log *log; /* NULL: deleted with the task */
    int status;
    struct err err;
};

static void delete_end(struct delete_job *j, enum rec_event_kind kind) {
    j->agent->core.jobs--;
    core_task_event(&j->agent->core, kind, j->id);
    mem_free(j);
}

static void delete_failed(struct delete_job *j, int status, const char *text) {
    if (status != -ENOTCONN && status != -ECONNRESET)
        log_warn("task.delete", "task=%s err=\"%s\" next=\"retry\"", j->id, text);
    delete_end(j, REC_EV_DELETE_FAILED);
}

static void delete_stored(void *ctx) {
    delete_end(ctx, REC_EV_DELETED);
}

static void delete_forgotten(void *ctx, int status) {
    struct delete_job *j = ctx;
    struct agent *a = j->agent;
    if (status < 0) {
        delete_failed(j, status, err_text(status));
        return;
    }
    if (!astore_task(a->core.store, j->id)) {
        delete_end(j, REC_EV_DELETED);
        return;
    }
    struct err err = {0};
    int r = astore_stage_deleted(a->core.store, j->id, &err);
    if (r == 0) r = writer_kick(a->core.writer, delete_stored, j);
    if (r < 0) core_fatal("cannot store a task deletion", r);
}

static void delete_run(void *ctx) {
    struct delete_job *j = ctx;
    int r = j->log ? archive_files_store(j->agent->core.paths.state, j->log) : 0;
    /* A removal must succeed on a full disk. */
    if (r < 0 && r != -ENOENT)
        log_warn("log.retain", "task=%s err=\"%s\" next=deleted", j->id, err_text(r));
    if (r == -ENOENT) retained_log_free(steal_ptr(&j->log));
    j->status = cleanup_task(&j->agent->core.paths, j->id, &j->err);
}

static void delete_done(void *ctx) {
    struct delete_job *j = ctx;
    log_archive_index_deleted_task(j->agent->log_archive, steal_ptr(&j->log));
    int r = j->status < 0 ? j->status : klink_forget(j->agent->klink, j->id, delete_forgotten, j);
    if (r < 0) delete_failed(j, r, j->status < 0 ? j->err.text : err_text(r));
}

void actions_delete_files(struct agent *a, const char *task) {
    struct delete_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->agent = a;
    snprintf(j->id, sizeof j->id, "%s", task);
    const struct astore_task *st = astore_task(a->core.store, task); /* its row has let go of it */
    a->core.jobs++;                                                  /* until delete_end */
    j->log = st ? log_archive_entry_for_task(st->spec) : NULL;
    core_queue_job(&a->core, CORE_REMOVALS, st ? st->spec->app : "", delete_run, delete_done, j);
}

void actions_flush_syslog_and_delete_files(struct agent *a, const char *task) {
    char name[SPEC_NAME_MAX];
    const struct astore_task *st = a->syslog ? astore_task(a->core.store, task) : NULL;
    if (!st || !syslog_forward_flush(a->syslog, st->spec, spec_known_name(st->spec, name)))
        actions_delete_files(a, task);
}

void actions_release(struct task *t) {
    health_unwatch(t);
    mem_free(steal_ptr(&t->parts.probes));
    listen_check_unwatch(t);
    hooks_end(t);
    docker_socket_close(t);
    vm_startup_unwatch(t);
    vm_suspension_unwatch(t);
    list_del(&t->parts.untold);
    prepared_free(steal_ptr(&t->parts.prepared));
    fd_close(&t->parts.sockets);
}

void actions__delete(struct agent *a, struct task *t) {
    actions_release(t);
    if (!log_forward_flush(t->parts.forward)) actions_flush_syslog_and_delete_files(a, t->id);
}

/* ---- volumes of removed apps ---- */

enum { VOLUME_RETRY_MS = 5000 };

struct volume_job {
    struct agent *agent;
    char *name;
    int status;
    struct err err;
};

bool actions_volume_in_use(const struct agent *a, const char *name) {
    void *value;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (!t->st || !task_holds(t)) continue;
        for (size_t k = 0; k < t->st->spec->n_volumes; k++)
            if (str_eq(t->st->spec->volumes[k]->name, name)) return true;
    }
    return false;
}

bool actions_claim_volume(struct agent *a, const char *name) {
    return !map_get(&a->volumes_going, name) && map_set(&a->volumes_going, name, a) == 0;
}

void actions_release_volume(struct agent *a, const char *name) {
    (void) map_del(&a->volumes_going, name);
}

void actions_forget_volumes(struct agent *a) {
    void *id;
    for (size_t i = 0; map_next(&a->volumes_held, &i, NULL, &id);) mem_free(id);
    map_fini(&a->volumes_held);
    map_fini(&a->volumes_going);
}

static void volume_run(void *ctx) {
    struct volume_job *j = ctx;
    char dir[PATHS_FULL_MAX];
    paths_state(&j->agent->core.paths, "volumes", dir);
    /* The word may be old, and one made by hand since then goes by hand alone. */
    j->status = volumes_is_made(dir, j->name)
                    ? -ENOENT
                    : volume_identity_remove(&j->agent->core.paths, j->name, &j->err);
}

static void retry_volume_removals(void *ctx) {
    actions_remove_volumes(ctx);
}

static void volume_done(void *ctx) {
    struct volume_job *j = ctx;
    struct agent *a = j->agent;
    struct err err = {0};
    actions_release_volume(a, j->name);
    bool done = j->status == 0 || j->status == -ENOENT;
    if (!done)
        log_warn("volume.remove", "volume=%s err=\"%s\" next=\"retry\"", j->name, j->err.text);
    /* An idle node has no event that would cause the retry. */
    if (!done && a->core.stop == CORE_RUNS)
        timer_start(&a->volume_retry, a->core.loop, VOLUME_RETRY_MS, retry_volume_removals, a);
    if (j->status == 0) log_info("volume.removed", "volume=%s", j->name);
    if (done) {
        int r = astore_stage_volume_deleted(a->core.store, j->name, &err);
        if (r == 0) r = writer_kick(a->core.writer, NULL, NULL);
        if (r < 0) core_fatal("cannot store a volume removal", r);
    }
    mem_free(j->name);
    mem_free(j);
}

/* It is being removed, or who had it at the last look still has. */
static bool is_settled(const struct agent *a, const char *name) {
    const char *id = map_get(&a->volumes_held, name);
    const struct task *t = id ? rec_task(&a->core.rec, id) : NULL;
    return (t && t->st && task_holds(t)) || map_get(&a->volumes_going, name);
}

static void remove_volume(struct agent *a, const char *name, const struct task *holder) {
    mem_free(map_del(&a->volumes_held, name));
    if (holder && map_set(&a->volumes_held, name, core_require_alloc(mem_strdup(holder->id))) < 0)
        core_fatal("cannot allocate a job", -ENOMEM);
    if (holder || !actions_claim_volume(a, name)) return;
    struct volume_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->agent = a;
    j->name = core_require_alloc(mem_strdup(name));
    core_queue_job(&a->core, CORE_REMOVALS, j->name, volume_run, volume_done, j);
}

/* After every event, and a tenant chooses how many wait, for how long, and how many its tasks have. So these are
 * looked at only for news, and once for all. */
void actions_remove_volumes(struct agent *a) {
    const struct strv *gone = astore_volumes_gone(a->core.store);
    struct map holders = {0};
    bool looked = false;
    if (!a->core.rec.keeper_up || a->core.stop != CORE_RUNS) return;
    for (size_t i = 0; i < gone->n; i++) {
        if (is_settled(a, gone->v[i])) continue;
        if (!looked && rec_volume_holders(&a->core.rec, &holders) < 0)
            core_fatal("cannot allocate a job", -ENOMEM);
        looked = true;
        remove_volume(a, gone->v[i], map_get(&holders, gone->v[i]));
    }
    map_fini(&holders);
}

/* ---- leftovers of nobody ---- */

struct sweep_job {
    struct agent *agent;
    struct strv known;
    int status;
    struct err err;
};

static void sweep_run(void *ctx) {
    struct sweep_job *j = ctx;
    j->status = cleanup_strays(&j->agent->core.paths, &j->known, &j->err);
}

static void sweep_done(void *ctx) {
    struct sweep_job *j = ctx;
    j->agent->sweeping = false;
    if (j->status < 0) log_warn("agent.sweep", "err=\"%s\" next=\"left as it is\"", j->err.text);
    strv_fini(&j->known);
    core_event(&j->agent->core, &(struct rec_event){.kind = REC_EV_RESUME});
    mem_free(j);
}

/* Nothing is prepared meanwhile: what comes after the list was made is not on it. */
void actions_sweep(struct agent *a) {
    if (a->swept) return;
    a->swept = a->sweeping = true;
    struct sweep_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->agent = a;
    void *value;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        char sandbox[TASK_SANDBOX_MAX];
        task_sandbox_name(t->id, t->boot, t->dirty, sandbox);
        if (strv_add(&j->known, sandbox) < 0) core_fatal("cannot allocate a job", -ENOMEM);
    }
    core_queue_job(&a->core, CORE_TASKS, "", sweep_run, sweep_done, j);
}
