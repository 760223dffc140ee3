// SPDX-License-Identifier: Apache-2.0
#include "agent/task/oom.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/prepare/cgroup_name.h"
#include "agent/task/memory_watch.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "runtime/container/cgroup.h"

enum { VMSTAT_MAX = 64 * 1024 };

struct oom {
    struct core *core;
    struct memory_watch *memory;
    struct timer timer;
    uint64_t seen;
    bool look_again; /* the kernel counts for the machine first, then for the cgroup */
};

static uint64_t kills_on_this_machine(void) {
    static const char key[] = "\noom_kill ";
    auto_free char *text = NULL;
    uint64_t n = 0;
    if (fd_read_file(AT_FDCWD, "/proc/vmstat", VMSTAT_MAX, &text, NULL) < 0) return 0;
    const char *at = strstr(text, key);
    return at && sscanf(at + sizeof key - 1, "%" SCNu64, &n) == 1 ? n : 0;
}

int oom_initial_score(const struct oom *o) {
    return o ? memory_watch_initial_score(o->memory) : 0;
}

bool oom_was_shortage(struct oom *o, const struct task *t, const char *cgroup) {
    return o && memory_watch_explain_kill(o->memory, t, cgroup);
}

Orlop__MemoryShortage *oom_report_shortage(struct oom *o) {
    return o ? memory_watch_report(o->memory) : NULL;
}

static void look_at(struct oom *o, const struct task *t) {
    struct core *core = o->core;
    char name[CGROUP_NAME_MAX];
    struct cgroup_usage usage;
    cgroup_name_of_task(&core->paths, t, name);
    if (cgroup_read_usage(core->paths.cgroup, name, &usage) < 0) return; /* it is just ending */
    if (usage.oom_kills == t->run.oom_kills) return;
    log_warn("task.oom", "task=%s kills=%" PRIu64, t->id, usage.oom_kills);
    core_event(core, &(struct rec_event){.kind = REC_EV_OOM,
                                         .task = t->id,
                                         .attempt = t->attempt,
                                         .idx = usage.oom_kills,
                                         .shortage = oom_was_shortage(o, t, name)});
}

static void look_for_kills(struct oom *o) {
    struct core *core = o->core;
    if (!core->rec.keeper_up || !map_len(&core->rec.tasks)) return;
    uint64_t now = kills_on_this_machine();
    if (now == o->seen && !o->look_again) return;
    o->look_again = now != o->seen;
    o->seen = now;
    void *value;
    for (size_t i = 0; map_next(&core->rec.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (t->state == TASK_RUNNING) look_at(o, t); /* the event drops none: it only tells */
    }
}

/* Kills come first: they are explained by the memory that was available before them. */
static void on_look(void *ctx) {
    struct oom *o = ctx;
    look_for_kills(o);
    memory_watch_poll(o->memory);
}

int oom_new(struct core *core, struct oom **ret) {
    struct oom *o = mem_zalloc(sizeof *o);
    if (!o || memory_watch_new(core, &o->memory) < 0) {
        mem_free(o);
        return -ENOMEM;
    }
    o->core = core;
    timer_repeat(&o->timer, o->core->loop, OOM_POLL_MS, OOM_POLL_MS, on_look, o);
    *ret = o;
    return 0;
}

void oom_close(struct oom *o) {
    if (!o) return;
    timer_stop(&o->timer);
    mem_free(o->memory);
    mem_free(o);
}
