// SPDX-License-Identifier: Apache-2.0
#include "agent/wiring.h"

#include <errno.h>
#include <string.h>

#include "agent/core/keeper_client.h"
#include "agent/host/disk_rates.h"
#include "agent/ingress/routes.h"
#include "agent/network/firewall.h"
#include "agent/network/relink.h"
#include "agent/network/view.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/microvm_task.h"
#include "agent/requests.h"
#include "agent/session/session.h"
#include "agent/task/actions.h"
#include "agent/task/live_update.h"
#include "agent/task/oom.h"
#include "agent/task/vm_startup.h"
#include "agent/traffic/traffic.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/criu.h"

/* ---- the keeper's messages ---- */

static void add_oom_details(const struct agent *a, const Orlop__SandboxEntry *e,
                            struct rec_entry *ret) {
    const struct task *t = rec_task(&a->core.rec, e->task);
    char sandbox[TASK_SANDBOX_MAX], name[CGROUP_NAME_MAX];
    struct cgroup_usage usage;
    task_sandbox_name(e->task, e->boot, e->attempt, sandbox);
    cgroup_name_find_existing(&a->core.paths, sandbox, t && t->st ? t->st->spec : NULL, name);
    ret->oom = cgroup_read_usage(a->core.paths.cgroup, name, &usage) == 0 && usage.oom_kills > 0;
    ret->shortage = ret->oom && oom_was_shortage(a->oom, t, name);
}

/* Returns the task if it is a micro-VM, or NULL. */
static struct task *find_vm_task(const struct agent *a, const char *task) {
    struct task *t = rec_task(&a->core.rec, task);
    return t && t->st && microvm_wanted(t->st->spec->spec) ? t : NULL;
}

/* Adds the OOM flag and the error from the micro-VM's report. */
static void add_vm_exit_details(const struct agent *a, const char *task, struct rec_entry *ret) {
    struct microvm_state s;
    microvm_read_state(&a->core.paths, task, &s);
    ret->oom = ret->oom || s.oom;
    if (s.error) snprintf(ret->why, sizeof ret->why, "%s: %.160s", s.phase, s.text);
}

/* QEMU limits a micro-VM's disk rate, unless release 0.3 started it. */
static bool uses_cgroup_disk_limit(const struct agent *a, const char *task) {
    struct microvm_state s;
    if (!find_vm_task(a, task)) return true;
    microvm_read_state(&a->core.paths, task, &s);
    return s.runs && !s.limits_disk_rate;
}

static void track_disk_rate_limit(const struct agent *a, const Orlop__SandboxEntry *e) {
    const struct task *t = rec_task(&a->core.rec, e->task);
    char sandbox[TASK_SANDBOX_MAX], name[CGROUP_NAME_MAX];
    task_sandbox_name(e->task, e->boot, e->attempt, sandbox);
    if (e->ended) disk_rates_remove_write_limit(a->disk_rates, sandbox);
    if (e->ended || !t || !t->st || !t->st->spec->device_bytes ||
        !uses_cgroup_disk_limit(a, e->task))
        return;
    cgroup_name_find_existing(&a->core.paths, sandbox, t->st->spec, name);
    int r = disk_rates_add_write_limit(a->disk_rates, sandbox, name, t->st->spec->device_bytes);
    if (r < 0)
        log_warn("disk.rate", "task=%s err=\"%s\" next=\"its rate limit may block syncs\"", t->id,
                 err_text(r));
}

static struct rec_entry keeper_entry_to_rec_entry(const struct agent *a,
                                                  const Orlop__SandboxEntry *e) {
    struct rec_entry r = {.task = e->task,
                          .boot = e->boot,
                          .attempt = e->attempt,
                          .pid = e->pid,
                          .start_ticks = e->start_ticks,
                          .ended = e->ended,
                          .closed = e->closed,
                          .exit_known = e->exit_known,
                          .never_ran = e->never_ran,
                          .wait_status = e->wait_status,
                          .started_unix_ms = e->started_unix_ns / 1000000,
                          .ended_unix_ms = e->ended_unix_ns / 1000000};
    if (e->resumed) prepare_memory_save_resume_result(&a->core.paths, e->task, NULL);
    /* Also after exit code 0: a supervisor may exit cleanly because its worker was killed. */
    if (e->ended && e->exit_known) add_oom_details(a, e, &r);
    if (e->ended && find_vm_task(a, e->task)) add_vm_exit_details(a, e->task, &r);
    if (e->ended && e->relay_lost)
        snprintf(r.why, sizeof r.why,
                 "killed: its orlop-relay process exited, so its output was lost");
    return r;
}

/* Resumes the log forwarding that a previous agent left unfinished. */
static void forward_logs(struct agent *a) {
    void *t;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &t);) actions_forward_log(a, t);
}

static void on_keeper_container_list(void *ctx, Orlop__SandboxEntry *const *entries, size_t n) {
    struct agent *a = ctx;
    struct rec_entry *list = mem_array(n + 1, sizeof *list);
    if (!list) core_fatal("cannot copy the container list", -ENOMEM);
    size_t k = 0;
    for (size_t i = 0; i < n; i++) {
        if (strlen(entries[i]->task) >= TASK_ID_MAX) continue;
        track_disk_rate_limit(a, entries[i]);
        list[k++] = keeper_entry_to_rec_entry(a, entries[i]);
    }
    log_info("keeper.listed", "sandboxes=%zu", k);
    core_event(&a->core, &(struct rec_event){.kind = REC_EV_LISTED, .list = list, .n_list = k});
    mem_free(list);
    forward_logs(a);
    actions_sweep(a);
    relink_check(&a->core, a->view); /* interfaces deleted while no agent ran */
}

static void on_keeper_lost(void *ctx, const struct err *why) {
    log_warn("keeper.lost", "err=\"%s\" next=\"reconnecting\"", why->text);
    struct agent *a = ctx;
    core_event(&a->core, &(struct rec_event){.kind = REC_EV_KEEPER_LOST});
}

static void on_started(void *ctx, const Orlop__SandboxEntry *m) {
    struct agent *a = ctx;
    track_disk_rate_limit(a, m);
    struct rec_entry e = keeper_entry_to_rec_entry(a, m);
    struct task *t = find_vm_task(a, e.task);
    if (!e.ended && t && vm_startup_watch(&a->core, t, &e)) return;
    core_entry_event(&a->core, REC_EV_STARTED, &e);
    if (e.ended) /* a repeated start of a container that has since exited */
        core_entry_event(&a->core, REC_EV_EXITED, &e);
}

static void on_start_failed(void *ctx, const char *task, uint32_t attempt,
                            const Orlop__KeeperFailure *f) {
    struct agent *a = ctx;
    if (str_eq(f->phase, CRIU_PHASE))
        prepare_memory_save_resume_result(&a->core.paths, task, f->text);
    core_event(&a->core, &(struct rec_event){.kind = REC_EV_START_FAILED,
                                             .task = task,
                                             .attempt = attempt,
                                             .error = f->error > 0 ? -f->error : -EIO,
                                             .phase = f->phase,
                                             .text = f->text});
}

static void on_exited(void *ctx, const Orlop__SandboxEntry *m) {
    struct agent *a = ctx;
    track_disk_rate_limit(a, m);
    struct rec_entry e = keeper_entry_to_rec_entry(a, m);
    struct task *t = find_vm_task(a, e.task);
    if (!t || !vm_startup_report_failed_boot(&a->core, t, &e))
        core_entry_event(&a->core, REC_EV_EXITED, &e);
}

static void on_closed(void *ctx, const char *task) {
    struct agent *a = ctx;
    core_task_event(&a->core, REC_EV_CLOSED, task);
}

static const char *app_of(void *ctx, const char *id) {
    return core_app_of_task(&((const struct agent *) ctx)->core, id);
}

static int route_vm_exec(void *ctx, const Orlop__KeeperExec *e, size_t n_fds,
                         struct klink_way *ret) {
    struct agent *a = ctx;
    char sandbox[TASK_SANDBOX_MAX], dir[PREPARE_PATH_MAX];
    const struct task *t = find_vm_task(a, e->task);
    if (!t) return 0;
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    int r = microvm_wrap_exec_request(prepare_private_dir(&a->core.paths, sandbox, dir), e,
                                      &ret->exec, ret->user, sizeof ret->user);
    if (r < 0) return r;
    ret->fd = r;
    ret->at = (int32_t) n_fds;
    ret->exec.keep_fds = &ret->at;
    ret->exec.n_keep_fds = 1;
    return 1;
}

static const struct klink_ops klink_ops = {
    .listed = on_keeper_container_list,
    .lost = on_keeper_lost,
    .started = on_started,
    .start_failed = on_start_failed,
    .exited = on_exited,
    .closed = on_closed,
    .app = app_of,
    .way = route_vm_exec,
};

/* --- callbacks of the other components -------------------------------------------------------- */

static void on_network_view_applied(void *ctx, uint64_t idx, bool whole) {
    struct agent *a = ctx;
    afirewall_rescan_if_mode_changed(a->firewall);
    live_update_all(a);
    requests_apply_syslog_setting(a);
    if (a->port_forwards.billing) port_forwards_close_if_pausing(&a->port_forwards);
    if (whole) relink_widen_all(&a->core, a->view);
    if (aview_has_rechecked(a->view))
        core_event(&a->core, &(struct rec_event){.kind = REC_EV_RESUME});
    if (a->traffic) traffic_update_routes_from_view(a->traffic);
    aroutes_apply_view(a->routes, idx);
}

/* Acknowledges the view only once HAProxy has it too, because a draining task is stopped when all
 * nodes have acknowledged. */
static void on_ingress_routes_applied(void *ctx, uint64_t idx) {
    struct agent *a = ctx;
    if (a->session) asession_applied(a->session, idx);
}

static void on_ingress_status_changed(void *ctx) {
    asession_heartbeat(((struct agent *) ctx)->session);
}

static const struct aroutes_ops routes_ops = {.applied = on_ingress_routes_applied,
                                              .news = on_ingress_status_changed};

int wiring_create_components(struct agent *a, const struct asession_ops *ops) {
    char path[PATHS_FULL_MAX];
    struct core *c = &a->core;
    int r = klink_new(c->loop, paths_run(&c->paths, "keeper.sock", path), &klink_ops, a, &a->klink);
    if (r == 0) r = traffic_new(c, &a->traffic);
    if (r == 0) r = aroutes_new(c, &routes_ops, a, &a->routes);
    if (r == 0) r = aview_new(c, a->kernel, a->ports, on_network_view_applied, a, &a->view);
    if (r == 0) r = asession_new(c, a->view, a->firewall, ops, a, &a->session);
    return r;
}
