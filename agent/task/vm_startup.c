// SPDX-License-Identifier: Apache-2.0
#include "agent/task/vm_startup.h"

#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>

#include "agent/prepare/microvm_task.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

struct machine {
    struct core *core;
    uv_fs_event_t report;
    struct task *task;
    struct rec_entry entry;
};

static void on_closed(uv_handle_t *h) {
    mem_free(container_of((uv_fs_event_t *) h, struct machine, report));
}

void vm_startup_unwatch(struct task *t) {
    struct machine *v = steal_ptr(&t->parts.booting);
    if (v) uv_close((uv_handle_t *) &v->report, on_closed);
}

static void log_cold_boot(const char *task, const struct microvm_state *s) {
    if (*s->booted_because)
        log_warn("vm.copy", "task=%s err=\"%s\" next=\"booted instead\"", task, s->booted_because);
}

static void on_status_file_changed(uv_fs_event_t *h, const char *, int, int status) {
    struct machine *v = container_of(h, struct machine, report);
    struct microvm_state s;
    microvm_read_state(&v->core->paths, v->task->id, &s);
    if (!s.runs && status == 0) return; /* the keeper reports an exit */
    log_cold_boot(v->task->id, &s);
    vm_startup_unwatch(v->task); /* V stays valid until its handle has closed */
    core_entry_event(v->core, REC_EV_STARTED, &v->entry);
}

bool vm_startup_watch(struct core *core, struct task *t, const struct rec_entry *e) {
    char path[MICROVM_REPORT_MAX];
    struct microvm_state s;
    vm_startup_unwatch(t); /* an earlier attempt's watch */
    struct machine *v = t->parts.booting = core_require_alloc(mem_zalloc(sizeof *v));
    *v = (struct machine){.core = core, .task = t, .entry = *e};
    v->entry.task = t->id;
    microvm_report_path(&core->paths, t->id, path);
    int r = uv_fs_event_init(core->loop, &v->report);
    ensure(r == 0);
    r = uv_fs_event_start(&v->report, on_status_file_changed, path, 0);
    microvm_read_state(&core->paths, t->id, &s); /* the report may predate the watch */
    if (r == 0 && !s.runs) return true;
    log_cold_boot(t->id, &s);
    vm_startup_unwatch(t);
    return false;
}

/* Maps the codes that describe the keeper's own state to EIO, so that a guest cannot fake them. */
static int sanitize_guest_error(int error) {
    static const int keepers[] = {EALREADY, ESHUTDOWN, EBUSY, ESRCH};
    for (size_t i = 0; i < array_len(keepers); i++)
        if (error == keepers[i]) return EIO;
    return error;
}

/* Reports a failed start in the guest like one from the keeper, with a phase and a message. */
bool vm_startup_report_failed_boot(struct core *core, struct task *t, const struct rec_entry *e) {
    const struct machine *v = t->parts.booting;
    struct microvm_state s;
    if (!v || v->entry.attempt != e->attempt) return false;
    microvm_read_state(&core->paths, e->task, &s);
    vm_startup_unwatch(t);
    if (s.runs) { /* the VM started and exited before the report was read */
        core_entry_event(core, REC_EV_STARTED, e);
        return false;
    }
    if (!s.error) {
        s.error = ECHILD;
        snprintf(s.phase, sizeof s.phase, "vm");
        snprintf(s.text, sizeof s.text,
                 "the micro-VM exited with status %d before its command started",
                 WIFEXITED(e->wait_status) ? WEXITSTATUS(e->wait_status)
                                           : 128 + WTERMSIG(e->wait_status));
    }
    core_event(core, &(struct rec_event){.kind = REC_EV_START_FAILED,
                                         .task = e->task,
                                         .attempt = e->attempt,
                                         .error = -sanitize_guest_error(s.error),
                                         .phase = s.phase,
                                         .text = s.text});
    return true;
}
