// SPDX-License-Identifier: Apache-2.0
/* The agent's own tables. */
#include <stdio.h>
#include <string.h>

#include "agent/agent.h"
#include "check.h"
#include "sim.h"

static void version_rises(const struct astore_info *i) {
    if (i->inc < CHECK_HERE->inc || (i->inc == CHECK_HERE->inc && i->idx < CHECK_HERE->idx))
        sim_violated("I10", "the agent goes back from idx %llu to %llu",
                     (unsigned long long) CHECK_HERE->idx, (unsigned long long) i->idx);
    CHECK_HERE->inc = i->inc;
    CHECK_HERE->idx = i->idx;
}

void check_agent_starts(const struct agent *a) {
    const struct astore_info *i = astore_info(a->core.store);
    bool same_store = memcmp(i->id, CHECK_HERE->store_id, sizeof CHECK_HERE->store_id) == 0;
    if (!same_store) CHECK_HERE->boot = 0;
    bool same_boot = same_store && CHECK_HERE->kernel_boot == sim_boot;
    if (same_boot ? i->boot != CHECK_HERE->boot : i->boot <= CHECK_HERE->boot)
        sim_violated("I1", "boot %llu follows boot %llu", (unsigned long long) i->boot,
                     (unsigned long long) CHECK_HERE->boot);
    memcpy(CHECK_HERE->store_id, i->id, sizeof CHECK_HERE->store_id);
    CHECK_HERE->boot = i->boot;
    CHECK_HERE->kernel_boot = sim_boot;
    if (CHECK_HERE->halting) CHECK_HERE->halting_until_us = sim.now_us + 1000000;
    CHECK_HERE->halting = false;
    version_rises(i);
}

/* Every wait that others wait for has an end. */
static void wait_has_an_end(const struct task *t) {
    bool bounded = t->state == TASK_PREPARING || t->state == TASK_STARTING ||
                   t->state == TASK_DRAINING || t->state == TASK_STOPPING;
    if (bounded && t->deadline_ms == INT64_MAX)
        sim_violated("I30", "task %s waits in %s without an end", t->id,
                     task_states[t->state].name);
}

/* A row that is neither the store's nor from the keeper's list is one that a late answer has made. */
static void deleted_stays_deleted(const struct task *t) {
    if (!t->st && t->state == TASK_NEW)
        sim_violated("I32", "task %s has a row, and neither store nor keeper has it", t->id);
    if (t->state == TASK_DELETING && task_has_parts(t))
        sim_violated("I32", "task %s is being deleted, and a part has something of it", t->id);
}

void check_agent_step(void) {
    const struct agent *a = sim_agent;
    version_rises(astore_info(a->core.store));
    void *value;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        wait_has_an_end(value);
        deleted_stays_deleted(value);
    }
}

bool check_agent_forces(const char *task) {
    const struct task *t = sim_agent ? rec_task(&sim_agent->core.rec, task) : NULL;
    return !t || str_starts(t->reason, "forced");
}

bool check_agent_fences(const char *task) {
    const struct task *t = sim_agent ? rec_task(&sim_agent->core.rec, task) : NULL;
    return t && t->run.fenced;
}

bool check_agent_noted_halt(const char *task) {
    const struct astore_task *t = sim_agent ? astore_task(sim_agent->core.store, task) : NULL;
    return t && t->last.halted;
}

bool check_agent_has(const char *task) {
    return astore_task(sim_agent->core.store, task) != NULL;
}

int check_agent_each(int (*fn)(const struct check_held *h, struct err *why), struct err *why) {
    void *value;
    for (size_t i = 0; map_next(astore_tasks(sim_agent->core.store), &i, NULL, &value);) {
        const struct astore_task *k = value;
        int r = fn(&(struct check_held){k->id, k->in_set, k->want}, why);
        if (r < 0) return r;
    }
    return 0;
}
