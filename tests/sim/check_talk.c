// SPDX-License-Identifier: Apache-2.0
/* What is said between agent and scheduler, and the state at rest. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "scheduler/core/sched.h" /* before check.h */

#include "check.h"
#include "proto/base/mem.h"
#include "scheduler/state/rules.h"
#include "sim.h"
#include "tests/lib/invariants.h"

/* --- up: what the agent tells ---------------------------------------------------------------- */

static bool code_is_true(const Orlop__TaskStatus *st, int wait_status) {
    if (WIFSIGNALED(wait_status)) return st->exit_code == 128 + WTERMSIG(wait_status);
    return st->exit_code == WEXITSTATUS(wait_status);
}

static void told(const Orlop__TaskStatus *st) {
    struct check_task *t = check_task(st->task);
    if (!t || t->store != CHECK_HERE->store || !rule_state_is_final(st->state)) return;
    char key[32];
    snprintf(key, sizeof key, "%llu.%u", (unsigned long long) st->boot, st->attempt);
    const struct check_attempt *a = map_get(&t->attempts, key);
    t->told_end = true;
    if (a && !a->ended) sim_violated("I3", "task %s lives and is told to have ended", t->id);
    if (st->gone && sim_sandbox_lives(t->id))
        sim_violated("I17", "task %s lives and is told to be gone", t->id);
    if (a && a->told && st->state == ORLOP__TASK_STATE__COMPLETE)
        sim_violated("I27", "task %s was told to end and is told to have completed", t->id);
    if (a && st->exit_known && !code_is_true(st, a->wait_status))
        sim_violated("I5", "task %s ended with %#x and is told to have ended with %d", t->id,
                     (unsigned) a->wait_status, st->exit_code);
}

static void goes_up(const Orlop__AgentUp *m) {
    if (m->what_case == ORLOP__AGENT_UP__WHAT_STATUS)
        for (size_t i = 0; i < m->status->n_tasks; i++) told(m->status->tasks[i]);
    if (m->what_case == ORLOP__AGENT_UP__WHAT_REPORT)
        for (size_t i = 0; i < m->report->n_tasks; i++) told(m->report->tasks[i]);
    if (m->what_case == ORLOP__AGENT_UP__WHAT_APPLIED && m->applied->idx > CHECK_HERE->view_idx)
        sim_violated("I20", "idx %llu is told to be applied, the maps are those of %llu",
                     (unsigned long long) m->applied->idx,
                     (unsigned long long) CHECK_HERE->view_idx);
}

/* --- down: what the scheduler tells ---------------------------------------------------------- */

static void committed_is_true(const Orlop__TaskStatus *st) {
    const struct check_task *t = check_task(st->task);
    if (t && st->gone && rule_state_is_final(st->state) && t->prepared && !t->gone)
        sim_violated("I6", "task %s is said to be committed as gone and is not", st->task);
}

static void goes_down(const Orlop__AgentDown *m, unsigned scheduler) {
    bool ready = sim_scheds[scheduler]->ready;
    if (m->what_case == ORLOP__AGENT_DOWN__WHAT_ANSWER &&
        (!ready || CHECK_HERE->downs_open[scheduler]))
        sim_violated("I15", "a heartbeat is answered (%s)",
                     ready ? "the node's end is proposed" : "before the leader's start");
    if (m->what_case == ORLOP__AGENT_DOWN__WHAT_COMMITTED)
        for (size_t i = 0; i < m->committed->n_tasks; i++)
            committed_is_true(m->committed->tasks[i]);
}

void check_message(bool up, unsigned scheduler, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, 64 << 20);
    const void *m = arena_unpack(
        &a, up ? &orlop__agent_up__descriptor : &orlop__agent_down__descriptor, body, len);
    ensure(m);
    if (up)
        goes_up(m);
    else
        goes_down(m, scheduler);
    arena_fini(&a);
}

bool check_is_set(bool up, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, 64 << 20);
    const Orlop__AgentUp *u = NULL;
    const Orlop__AgentDown *d = NULL;
    if (up)
        u = arena_unpack(&a, &orlop__agent_up__descriptor, body, len);
    else
        d = arena_unpack(&a, &orlop__agent_down__descriptor, body, len);
    bool is = (u && u->what_case == ORLOP__AGENT_UP__WHAT_APPLIED) ||
              (d && d->what_case == ORLOP__AGENT_DOWN__WHAT_WANTED);
    arena_fini(&a);
    return is;
}

/* --- at rest --------------------------------------------------------------------------------- */

static int is_wanted_so(const struct check_held *k, struct err *why) {
    const struct task *t = state_task(&check_truth, k->task);
    if (!t) return err_say(why, -EAGAIN, "I12: the agent still has task %s", k->task);
    if (!k->in_set) return err_say(why, -EAGAIN, "I12: %s is not in the agent's set", k->task);
    Orlop__Want want = rule_final(t) ? ORLOP__WANT__WANT_STOP : t->want;
    return k->want == want ? 0 : err_say(why, -EAGAIN, "I12: task %s: other wish", k->task);
}

static int agent_has_all(struct err *why) {
    char name[16];
    snprintf(name, sizeof name, "n%u", sim.machine + 1);
    const struct node *n = state_node(&check_truth, name);
    if (!n || !n->up) return err_say(why, -EAGAIN, "node %s is not up", name);
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (!t->status.gone && !check_agent_has(t->id))
            return err_say(why, -EAGAIN, "I12: the agent lacks task %s", t->id);
        bool runs = t->status.state == ORLOP__TASK_STATE__RUNNING;
        if (runs != sim_sandbox_lives(t->id))
            return err_say(why, -EAGAIN, "task %s: what runs is not what is said", t->id);
    }
    return 0;
}

static int machine_at_rest(struct err *why) {
    if (!sim_agent) return err_say(why, -EAGAIN, "not all run");
    int r = agent_has_all(why);
    return r < 0 ? r : check_agent_each(is_wanted_so, why);
}

static int schedulers_at_rest(struct err *why) {
    const struct sched *leader = sim_leader();
    if (!leader || !leader->ready) return err_say(why, -EAGAIN, "nobody leads");
    for (unsigned i = 0; i < sim.schedulers; i++) {
        const struct sched *s = sim_scheds[i];
        if (!s || s->state.applied_idx != check_truth.applied_idx || (s->ready && s != leader))
            return err_say(why, -EAGAIN, "the scheduler of machine %u is behind", i + 1);
        check_same_state(s);
    }
    return 0;
}

int check_rest(struct err *why) {
    int r = schedulers_at_rest(why);
    if (r == 0) r = invariants_at_rest(&check_truth, why);
    if (r == 0 && sim.jobs) r = check_jobs_rest(why);
    unsigned was = sim.machine;
    for (unsigned i = 0; i < sim.machines && r == 0; i++) {
        sim_at(i);
        r = machine_at_rest(why);
    }
    sim_at(was);
    return r;
}
