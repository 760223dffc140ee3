// SPDX-License-Identifier: Apache-2.0
#include "attached_rules.h"

#include "wait_started.h"

bool attached_has_ended(const Orlop__TaskInfo *t) {
    return t->status && t->status->state >= ORLOP__TASK_STATE__COMPLETE;
}

int attached_task_exit_code(const Orlop__TaskInfo *t) {
    if (t->status->exit_known) return t->status->exit_code;
    return t->status->state == ORLOP__TASK_STATE__COMPLETE ? 0 : 1;
}

/* T has exited, or waits for a condition that can no longer be met. */
static bool has_exited_or_cannot_start(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t) {
    return attached_has_ended(t) || (s->failed && !s->running && !str_empty(t->waiting));
}

bool attached_should_exit(const struct attached *a, const Orlop__AppStatusAnswer *now,
                          int *ret_code) {
    const struct strv *of = a->end == ATTACHED_ALL ? a->shown : a->services;
    size_t living = 0;
    *ret_code = 0;
    if (!now->exists || now->removing) return true;
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (!strv_has(of, s->service)) continue;
        living += s->replicas && !s->n_tasks;
        for (size_t k = 0; k < s->n_tasks; k++) {
            const Orlop__TaskInfo *t = s->tasks[k];
            if (!t->newest) continue;
            if (started_task_exited_before_up(a->before, t) || !has_exited_or_cannot_start(s, t)) {
                living++;
                continue;
            }
            int code = attached_has_ended(t) ? attached_task_exit_code(t) : 1;
            bool harmless = a->end == ATTACHED_FAILURE || strv_has(a->jobs, s->service);
            if (a->end == ATTACHED_ALL || (harmless && !code)) continue;
            *ret_code = code;
            return true;
        }
    }
    return living == 0 && !a->stays;
}
