// SPDX-License-Identifier: Apache-2.0
#include "agent/task/memory_watch.h"

#include <errno.h>
#include <stdio.h>

#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/dirs.h"
#include "agent/session/session.h"
#include "agent/task/oom_rank.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/memory_shortage.h"
#include "runtime/container/cgroup.h"

enum {
    SHORT_PERCENT = 10,
    SHORT_BYTES_MAX = 1 << 30,
    RESAMPLE_PERCENT = 2, /* of the memory; a smaller change does not read the containers */
    SHORT_RESAMPLE_MS = 10000,
    REPORT_SHORT_MS = 60000, /* so that a node at the threshold raises one alert */
    REPORT_KILL_MS = 600000,
    KILL_NOTICE_POLLS = 3, /* a kill can be noticed this long after its shortage has ended */
};

struct node_memory {
    uint64_t total, available;
    bool is_cgroup_limit;
};

struct memory_user {
    char name[MEMORY_USER_NAME_MAX];
    uint64_t bytes;
};

struct shortage {
    struct node_memory memory;                  /* zeros: it was too brief to be seen */
    struct memory_user users[MEMORY_USERS_MAX]; /* the largest first */
};

struct memory_watch {
    struct core *core;
    bool may_lower;
    bool ranks_ordinary; /* some container needs protection, so the others' scores are raised */
    struct node_memory now, sampled;
    int64_t sampled_ms;

    /* The current or recent shortage. */
    int64_t report_until_ms;
    struct shortage latest, at_kill;
    unsigned polls_since_short;
    char victim[MEMORY_USER_NAME_MAX];
    int64_t victim_until_ms; /* a lasting shortage outlives its kill */

    Orlop__MemoryShortage message;
    Orlop__MemoryUser message_users[MEMORY_USERS_MAX], *message_pointers[MEMORY_USERS_MAX];
};

static const char *service_name(const struct task *t, char buf[static MEMORY_USER_NAME_MAX]) {
    snprintf(buf, MEMORY_USER_NAME_MAX, "%s/%s", t->st->spec->app, t->st->spec->service);
    return buf;
}

static bool is_running(const struct task *t) {
    return t->st && t->state == TASK_RUNNING;
}

static uint64_t used_bytes(const struct memory_watch *w, const struct task *t) {
    char cgroup[CGROUP_NAME_MAX];
    struct cgroup_memory m;
    cgroup_name_of_task(&w->core->paths, t, cgroup);
    return cgroup_read_memory(w->core->paths.cgroup, cgroup, &m) == 0 ? m.used_bytes : 0;
}

/* ---- the node ---- */

static struct node_memory read_node_memory(const struct memory_watch *w) {
    const char *parent = w->core->paths.cgroup;
    struct node_memory machine = {0};
    struct cgroup_memory all;
    inventory_read_memory(&machine.total, &machine.available);

    const uint64_t limit = cgroup_memory_limit(parent, NULL);
    if (limit >= machine.total || cgroup_read_memory(parent, NULL, &all) < 0) return machine;
    const uint64_t left = limit > all.used_bytes ? limit - all.used_bytes : 0;
    return left < machine.available ? (struct node_memory){limit, left, true} : machine;
}

static bool is_short(const struct node_memory *m) {
    return m->available < m->total / 100 * SHORT_PERCENT && m->available < SHORT_BYTES_MAX;
}

static bool needs_sample(const struct memory_watch *w) {
    const uint64_t before = w->sampled.available, now = w->now.available;
    const uint64_t moved = now > before ? now - before : before - now;
    if (moved > w->now.total / 100 * RESAMPLE_PERCENT) return true;

    const bool is_stale = clock_mono_ms() - w->sampled_ms >= SHORT_RESAMPLE_MS;
    return is_short(&w->now) && (!is_short(&w->sampled) || is_stale);
}

/* ---- ranks ---- */

static void update_rank(struct memory_watch *w, struct task *t) {
    const Orlop__TaskSpec *spec = t->st->spec;
    const bool has_reservation = oom_rank_depends_on_usage(spec);
    const bool is_new = t->parts.ranked_attempt != t->attempt;
    const enum oom_rank rank =
        oom_rank_of(spec, prepare_has_anonymous_volumes(&w->core->paths, t->id),
                    has_reservation ? used_bytes(w, t) : 0);
    const bool has_changed = is_new || (int) rank != t->parts.oom_rank;
    t->parts.ranked_attempt = t->attempt;
    t->parts.oom_rank = (int) rank;

    /* An earlier agent may have protected a container with a reservation. */
    const bool is_ordinary = is_new && rank == OOM_RANK_OTHER && !has_reservation;
    if (!has_changed || rank == OOM_RANK_EXPLICIT || (is_ordinary && !w->ranks_ordinary)) return;

    char cgroup[CGROUP_NAME_MAX];
    oom_rank_apply(w->core->paths.cgroup, cgroup_name_of_task(&w->core->paths, t, cgroup), rank,
                   w->may_lower);
}

/* Returns whether any container is protected. */
static bool update_ranks(struct memory_watch *w, bool usage_has_moved) {
    bool any_protected = false;
    map_each (struct task, t, &w->core->rec.tasks) {
        if (!is_running(t)) continue;

        const bool is_new = t->parts.ranked_attempt != t->attempt;
        const bool may_have_changed = oom_rank_depends_on_usage(t->st->spec) ||
                                      t->parts.oom_rank == OOM_RANK_WITHIN_RESERVATION;
        if (is_new || (usage_has_moved && may_have_changed)) update_rank(w, t);
        any_protected |= t->parts.oom_rank < OOM_RANK_OTHER;
    }
    return any_protected;
}

static void start_ranking_ordinary_containers(struct memory_watch *w) {
    void *t;
    w->ranks_ordinary = true;
    for (size_t i = 0; map_next(&w->core->rec.tasks, &i, NULL, &t);)
        ((struct task *) t)->parts.ranked_attempt = 0;
    (void) update_ranks(w, false);
}

int memory_watch_initial_score(const struct memory_watch *w) {
    return w->ranks_ordinary ? oom_rank_score(OOM_RANK_OTHER, w->may_lower) : 0;
}

/* ---- the shortage ---- */

static void add_if_among_largest(struct memory_watch *w, const char *name, uint64_t bytes) {
    size_t at = MEMORY_USERS_MAX;
    for (; at > 0 && bytes > w->latest.users[at - 1].bytes; at--)
        if (at < MEMORY_USERS_MAX) w->latest.users[at] = w->latest.users[at - 1];
    if (at == MEMORY_USERS_MAX) return;

    snprintf(w->latest.users[at].name, sizeof w->latest.users[at].name, "%s", name);
    w->latest.users[at].bytes = bytes;
}

static void find_largest_users(struct memory_watch *w) {
    struct map kib_by_service = {0};
    char name[MEMORY_USER_NAME_MAX];
    uint64_t in_containers = 0;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&w->core->rec.tasks, &i, NULL, &value);) {
        if (!is_running(value)) continue;
        const uint64_t bytes = used_bytes(w, value);
        const uintptr_t kib = (uintptr_t) map_get(&kib_by_service, service_name(value, name));
        in_containers += bytes;
        /* Without memory, the list is incomplete. */
        if (bytes >> 10)
            (void) map_set(&kib_by_service, name, (void *) (kib + (uintptr_t) (bytes >> 10)));
    }

    memset(w->latest.users, 0, sizeof w->latest.users);
    for (size_t i = 0; map_next(&kib_by_service, &i, &key, &value);)
        add_if_among_largest(w, key, (uint64_t) (uintptr_t) value << 10);
    map_fini(&kib_by_service);

    const uint64_t in_use = w->now.total - w->now.available;
    if (!w->now.is_cgroup_limit && in_use > in_containers)
        add_if_among_largest(w, "", in_use - in_containers);
}

static void extend_report(struct memory_watch *w, int64_t duration_ms) {
    const int64_t now_ms = clock_mono_ms();
    if (now_ms >= w->report_until_ms) {
        w->latest = (struct shortage){0};
        w->victim[0] = 0;
    }
    if (now_ms + duration_ms > w->report_until_ms) w->report_until_ms = now_ms + duration_ms;
}

/* The users of an earlier shortage must not be blamed, unless it has hit the same service. */
static void record_kill(struct memory_watch *w, const struct task *t) {
    char name[MEMORY_USER_NAME_MAX];
    extend_report(w, REPORT_KILL_MS);
    if (w->polls_since_short < KILL_NOTICE_POLLS)
        w->at_kill = w->latest;
    else if (!str_eq(w->victim, service_name(t, name)))
        w->at_kill = (struct shortage){0};

    w->victim_until_ms = w->report_until_ms;
    service_name(t, w->victim);
}

void memory_watch_poll(struct memory_watch *w) {
    w->now = read_node_memory(w);
    const bool samples = needs_sample(w);
    if (samples) {
        w->sampled = w->now;
        w->sampled_ms = clock_mono_ms();
    }

    const bool any_protected = update_ranks(w, samples);
    if (any_protected && !w->may_lower && !w->ranks_ordinary) start_ranking_ordinary_containers(w);

    w->polls_since_short = is_short(&w->now) ? 0 : w->polls_since_short + 1;
    if (!is_short(&w->now)) return;
    if (clock_mono_ms() >= w->victim_until_ms) w->victim[0] = 0;
    extend_report(w, REPORT_SHORT_MS);
    if (!samples) return;

    w->latest.memory = w->now;
    find_largest_users(w);
}

bool memory_watch_explain_kill(struct memory_watch *w, const struct task *t, const char *cgroup) {
    struct cgroup_memory m;
    if (cgroup_read_memory(w->core->paths.cgroup, cgroup, &m) < 0) return false;

    /* A tenant's containers also share the limit of their group. */
    const bool may_be_a_limit = m.limit == CGROUP_LIMIT_REACHED || (t && t->st && t->st->owner.set);
    const bool was_shortage =
        m.limit != CGROUP_LIMIT_CAUSED_OOM && (!may_be_a_limit || is_short(&w->now));
    if (was_shortage && t && t->st) record_kill(w, t);
    return was_shortage;
}

Orlop__MemoryShortage *memory_watch_report(struct memory_watch *w) {
    Orlop__MemoryShortage *m = &w->message;
    struct shortage *s = *w->victim ? &w->at_kill : &w->latest;
    if (clock_mono_ms() >= w->report_until_ms) return NULL;

    orlop__memory_shortage__init(m);
    m->total_bytes = s->memory.total;
    m->available_bytes = s->memory.available;
    m->victim = w->victim;
    m->users = w->message_pointers;
    for (size_t i = 0; s->memory.total && i < MEMORY_USERS_MAX && s->users[i].bytes; i++) {
        Orlop__MemoryUser *user = m->users[m->n_users++] = &w->message_users[i];
        orlop__memory_user__init(user);
        user->name = s->users[i].name;
        user->bytes = s->users[i].bytes;
    }
    return m;
}

int memory_watch_new(struct core *core, struct memory_watch **ret) {
    struct memory_watch *w = mem_zalloc(sizeof *w);
    if (!w) return -ENOMEM;
    w->core = core;
    w->may_lower = oom_rank_may_lower();
    *ret = w;
    return 0;
}
