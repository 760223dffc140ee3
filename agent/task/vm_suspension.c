// SPDX-License-Identifier: Apache-2.0
#include "agent/task/vm_suspension.h"

#include "agent/health/health.h"
#include "agent/prepare/microvm_task.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

struct vm_suspension {
    struct core *core;
    struct task *task;
    uv_fs_event_t report;
};

static void update_suspension_state(const struct vm_suspension *v) {
    struct task *t = v->task;
    struct microvm_state s;
    microvm_read_state(&v->core->paths, t->id, &s);
    if (!s.runs) return; /* the report is being rewritten, and another event follows */
    bool asleep = s.suspending || s.suspended;
    if (asleep || t->parts.asleep) health_ignore_failure(t); /* the probe had to wait */
    t->parts.asleep = asleep;
    core_event(v->core, &(struct rec_event){.kind = REC_EV_SUSPENDED,
                                            .task = t->id,
                                            .attempt = t->attempt,
                                            .idx = s.suspended,
                                            .text = s.suspend_error});
}

static void on_report_changed(uv_fs_event_t *h, const char *, int, int) {
    update_suspension_state(h->data);
}

void vm_suspension_watch(struct core *core, struct task *t) {
    char path[MICROVM_REPORT_MAX];
    if (t->parts.suspension || !t->st || !t->st->spec->spec->suspend_after_ms) return;
    struct vm_suspension *v = t->parts.suspension = core_require_alloc(mem_zalloc(sizeof *v));
    v->core = core;
    v->task = t;
    int r = uv_fs_event_init(core->loop, &v->report);
    ensure(r == 0);
    v->report.data = v;
    microvm_report_path(&core->paths, t->id, path);
    r = uv_fs_event_start(&v->report, on_report_changed, path, 0);
    if (r == 0)
        update_suspension_state(v); /* an adopted VM may be suspended already */
    else
        log_warn("vm.suspend", "task=%s err=\"%s\" next=\"its suspensions are not reported\"",
                 t->id, err_text(r));
}

static void on_watch_closed(uv_handle_t *h) {
    mem_free(h->data);
}

void vm_suspension_unwatch(struct task *t) {
    struct vm_suspension *v = steal_ptr(&t->parts.suspension);
    t->parts.asleep = false;
    if (v) uv_close((uv_handle_t *) &v->report, on_watch_closed);
}
