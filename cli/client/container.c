// SPDX-License-Identifier: Apache-2.0
#include "container.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum {
    HOLD_MS = 30000,
    APPEAR_TIMEOUT_MS = 1000, /* short, because the container may have been removed already */
    EXIT_NOT_STARTED = 125,
};

static int inspect_task(struct client *c, const char *name, uint64_t seen, uint32_t hold_ms,
                        struct arena *a, const Orlop__TaskInspectAnswer **ret, struct err *err) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = need(arena_strdup(a, name));
    q.hold_ms = seen == CONTAINER_ABSENT ? APPEAR_TIMEOUT_MS : hold_ms;
    q.seen_mark = seen;
    Orlop__TaskInspectAnswer *answer = NULL;
    int r = client_try(c, ORLOP__METHOD__TASK_INSPECT, &q, a, &answer, err);
    *ret = answer;
    return r;
}

int container_wait_for_change(struct client *c, const char *name, uint64_t *seen, struct arena *a,
                              const Orlop__TaskInspectAnswer **ret, struct err *err) {
    for (;;) {
        int r = inspect_task(c, name, *seen, HOLD_MS, a, ret, err);
        if (r < 0) return r;
        if ((*ret)->mark == *seen) continue;
        *seen = (*ret)->mark;
        return 0;
    }
}

int container_poll(struct client *c, const char *name, uint64_t *seen, struct wait *w,
                   struct arena *a, const Orlop__TaskInspectAnswer **ret, struct err *err) {
    arena_fini(a);
    arena_init(a, CLIENT_ARENA_MAX);
    int r = inspect_task(c, name, *seen, wait_long_poll_ms(w, clock_mono_ms()), a, ret, err);
    if (r < 0) return r;
    const Orlop__TaskInfo *t = (*ret)->info;
    if (!t || !t->status) return err_say(err, -EBADMSG, "the scheduler sent no status of %s", name);
    *seen = (*ret)->mark;
    bool blocked = !container_has_ended(t) && !str_empty(t->blocker);
    return wait_check(w, blocked, clock_mono_ms()) == WAIT_CONTINUE ? 0 : -EDEADLK;
}

bool container_has_ended(const Orlop__TaskInfo *t) {
    return t->status && t->status->state >= ORLOP__TASK_STATE__COMPLETE;
}

int container_exit_code(const Orlop__TaskInfo *t) {
    const Orlop__TaskStatus *s = t->status;
    bool ran = s->exit_known && s->attempt;
    if (!ran || (s->exit_code >= EXIT_NOT_STARTED && s->exit_code <= 127 && !str_empty(s->reason)))
        (void) cli_fail(EXIT_FAILED, "%s: %s", t->name,
                        str_empty(s->reason) ? "the container never started" : s->reason);
    return ran ? s->exit_code : EXIT_NOT_STARTED;
}
