// SPDX-License-Identifier: Apache-2.0
#include "agent/task/oom_rank.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/settings.h"
#include "proto/model/tenant.h"
#include "runtime/container/cgroup.h"

/* The lowest score stays above that of Orlop's own processes, -900. */
enum { SCORE_STEP = 400, LOWEST_SCORE = -OOM_RANK_OTHER * SCORE_STEP, APPLY_PASSES_MAX = 3 };

/* ---- the decision ---- */

static uint64_t reserved_bytes(const Orlop__TaskSpec *task) {
    return task->spec->resources ? task->spec->resources->memory_reservation_bytes : 0;
}

static bool mounts_data(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        const bool is_named_volume = m->kind == ORLOP__MOUNT__KIND__VOLUME && *m->source;
        if (!m->read_only && (is_named_volume || m->kind == ORLOP__MOUNT__KIND__BIND)) return true;
    }
    return false;
}

bool oom_rank_depends_on_usage(const Orlop__TaskSpec *task) {
    return !settings_has_oom_score(task->spec) && !tenant_of(task->app).set && reserved_bytes(task);
}

enum oom_rank oom_rank_of(const Orlop__TaskSpec *task, bool has_anonymous_volumes,
                          uint64_t used_bytes) {
    if (settings_has_oom_score(task->spec)) return OOM_RANK_EXPLICIT;
    if (tenant_of(task->app).set) return OOM_RANK_OTHER;
    if (reserved_bytes(task) && used_bytes <= reserved_bytes(task))
        return OOM_RANK_WITHIN_RESERVATION;

    const bool is_disposable = task->spec->snapshot && task->spec->snapshot->disposable;
    const bool has_data = mounts_data(task->spec) || (has_anonymous_volumes && !is_disposable);
    return has_data ? OOM_RANK_HAS_DATA : OOM_RANK_OTHER;
}

int oom_rank_score(enum oom_rank rank, bool may_lower) {
    ensure(rank != OOM_RANK_EXPLICIT);
    return (may_lower ? LOWEST_SCORE : 0) + (int) rank * SCORE_STEP;
}

/* ---- the kernel ---- */

static int read_score(const char *path, int *ret) {
    auto_free char *text = NULL;
    const int r = fd_read_file(AT_FDCWD, path, 16, &text, NULL);
    if (r == 0) *ret = (int) strtol(text, NULL, 10);
    return r;
}

static int write_score(const char *path, int score) {
    char text[16];
    snprintf(text, sizeof text, "%d", score);
    return fd_write_file(AT_FDCWD, path, text);
}

bool oom_rank_may_lower(void) {
    static const char own[] = "/proc/self/oom_score_adj";
    int original;
    if (read_score(own, &original) < 0) return false;

    const bool may_lower = write_score(own, LOWEST_SCORE) == 0;
    (void) !write_score(own, original); /* it was allowed before */
    return may_lower;
}

struct application {
    int score;
    bool may_lower, has_changed_any;
};

static bool is_score_of_a_rank(int score, bool may_lower) {
    for (enum oom_rank rank = 0; rank < OOM_RANK_EXPLICIT; rank++)
        if (score == oom_rank_score(rank, may_lower)) return true;
    return false;
}

static void apply_to_process(pid_t pid, void *arg) {
    struct application *a = arg;
    char path[40];
    int current;
    snprintf(path, sizeof path, "/proc/%d/oom_score_adj", (int) pid);
    if (read_score(path, &current) < 0 || current == a->score) return;

    if (is_score_of_a_rank(current, a->may_lower) && write_score(path, a->score) == 0)
        a->has_changed_any = true;
}

/* A process that was forked during a pass may have inherited the old score. */
void oom_rank_apply(const char *parent, const char *cgroup, enum oom_rank rank, bool may_lower) {
    for (int pass = 0; pass < APPLY_PASSES_MAX; pass++) {
        struct application a = {.score = oom_rank_score(rank, may_lower), .may_lower = may_lower};
        if (cgroup_list_processes(parent, cgroup, apply_to_process, &a) < 0)
            return; /* it has ended */
        if (!a.has_changed_any) return;
    }
}
