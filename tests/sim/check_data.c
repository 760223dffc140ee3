// SPDX-License-Identifier: Apache-2.0
#include "check_data.h"

#include <stdio.h>

#include "scheduler/features/jobs/state/jobs.h" /* before check.h */

#include "chaos.h"
#include "check.h"
#include "proto/base/mem.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"

enum { SECOND = 1000000, TIMEOUT_S = 300, REPLICAS_MAX = 2 * SIM_MACHINES };

/* --- the only copy --------------------------------------------------------------------------- */

static bool is_removed_without_force(const struct node *n) {
    static uint8_t client[16] = {8};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    Orlop__NodeRemoveRequest request = ORLOP__NODE_REMOVE_REQUEST__INIT;
    Orlop__Entry entry = ORLOP__ENTRY__INIT, *entries[] = {&entry};
    Orlop__EntryBatch batch = ORLOP__ENTRY_BATCH__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = 1;
    request.request = &id;
    request.node = n->name;
    entry.what_case = ORLOP__ENTRY__WHAT_NODE_REMOVE;
    entry.node_remove = &request;
    batch.time_unix_ms = check_truth.now_ms;
    batch.entries = entries;
    batch.n_entries = 1;

    auto_free uint8_t *data = NULL;
    size_t len;
    struct state copy;
    struct err result = {0};
    state_init(&copy);
    ensure(state_encode(&check_truth, &data, &len) == 0);
    ensure(state_decode(&copy, data, len, &result) == 0);
    ensure(apply_batch(&copy, copy.applied_idx + 1, &batch, &result) == 0);
    bool removed = !state_node(&copy, n->name);
    state_fini(&copy);
    return removed;
}

static const char *volume_on(const struct node *n) {
    const char *volume;
    for (size_t i = 0; (volume = check_next_volume(&i));)
        if (locality_is_on(&check_truth, volume, n->name) &&
            !locality_is_lost(&check_truth, volume))
            return volume;
    return NULL;
}

void check_only_copies(void) {
    enum sim_role was = sim_as(SIM_WORLD);
    map_each (const struct node, n, &check_truth.nodes) {
        const char *volume = n->up ? NULL : volume_on(n);
        if (volume && is_removed_without_force(n))
            sim_violated("I37", "`node rm %s` gives up volume %s without --force", n->name, volume);
    }
    sim_as(was);
}

/* --- one worker is unavailable --------------------------------------------------------------- */

static struct {
    uint32_t replicas;
    const struct node *unavailable;               /* NULL: all nodes work */
    const struct node *node_of[REPLICAS_MAX + 1]; /* by slot: where its volume was created */
} degraded;

static void run_until(bool (*done)(void), const char *invariant, const char *failure) {
    for (unsigned s = 0; !done(); s++) {
        if (s == TIMEOUT_S) {
            check_show();
            sim_violated(invariant, "%s", failure);
        }
        chaos_run_for(SECOND);
    }
}

static void command(const char *fmt, ...) printf_like(1, 2);
static void command(const char *fmt, ...) {
    char line[256];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(line, sizeof line, fmt, ap);
    va_end(ap);
    sim_trace("the user: %s", line);
    sim_client_write(line);
    run_until(sim_client_idle, "I30", "a request gets no response");
}

static void deploy(const char *job_options) {
    command("volume data-{{.Task.Slot}}");
    command("service db replicas=%u mount=data-{{.Task.Slot}}:/data restart=always",
            degraded.replicas);
    if (job_options) command("service report schedule=@every_5s %s", job_options);
    command("apply store");
}

static const struct task *replica(uint32_t slot) {
    const struct service *db = state_service(&check_truth, "store", "db");
    return db ? state_newest(db, slot) : NULL;
}

static bool unaffected_replicas_run(void) {
    for (uint32_t slot = 1; slot <= degraded.replicas; slot++) {
        const struct task *t = replica(slot);
        const struct node *home = degraded.node_of[slot];
        if (home && t && t->node && t->node != home)
            sim_violated("I37", "task %s starts without its volume", t->id);
        if (home && home == degraded.unavailable) continue;
        if (!t || !rule_serving(t) || !sim_sandbox_lives(t->id)) return false;
    }
    return true;
}

static bool app_is_gone(void) {
    return !state_app(&check_truth, "store");
}

static bool worker_is_down(void) {
    return !degraded.unavailable->up;
}

static bool job_has_run(void) {
    return state_service(&check_truth, "store", "report")->job.runs > 0;
}

static bool job_has_completed(void) {
    void *svc;
    for (size_t i = 0; map_next(&state_app(&check_truth, "store")->services, &i, NULL, &svc);)
        if (jobs_run_of(svc) && jobs_completed(svc)) return true;
    return false;
}

static void set_available(unsigned machine, bool by_network, bool available) {
    char name[16];
    snprintf(name, sizeof name, "n%u", machine + 1);
    degraded.unavailable = available ? NULL : state_node(&check_truth, name);
    if (!by_network) {
        command("mode %s %s", name, available ? "active" : "draining");
        return;
    }
    sim_at(machine);
    sim_unplug(!available, !available);
    sim_link_break(SIM_AGENT);
    sim_at(0);
    if (!available) run_until(worker_is_down, "I30", "an unplugged node stays up");
}

void check_degraded_cluster(void) {
    /* The first job crashes for ever, and the second fits on no node. */
    static const char *const broken_jobs[] = {"image=bad restart=on-failure", "memory=1000000"};
    unsigned worker = 1 + sim_below(sim.machines - 1);
    bool by_network = sim_below(2);
    chaos_run_for(60 * SECOND); /* a timer of an earlier fault would reconnect the worker */
    sim.jobs = true;            /* the scheduler reads this when it starts */
    sim_sched_die();
    sim_sched_start();
    memset(&degraded, 0, sizeof degraded);
    degraded.replicas = sim.machines + sim_below(sim.machines + 1);
    deploy(NULL);
    run_until(unaffected_replicas_run, "I26", "replicas do not start on a healthy cluster");
    for (uint32_t slot = 1; slot <= degraded.replicas; slot++) {
        const struct task *t = replica(slot);
        ensure(t);
        degraded.node_of[slot] = t->node;
    }
    command("remove store");
    run_until(app_is_gone, "I30", "an app is not removed from a healthy cluster");

    set_available(worker, by_network, false);
    check_only_copies();
    deploy(broken_jobs[sim_below(2)]);
    run_until(unaffected_replicas_run, "I36", "a replica that cannot be placed blocks another");
    run_until(job_has_run, "I36", "a replica that cannot be placed blocks a job");
    deploy("restart=on-failure");
    run_until(job_has_completed, "I36", "a stuck run blocks its job after the repair");

    set_available(worker, by_network, true);
    run_until(unaffected_replicas_run, "I26", "a replica does not start when its node is back");
    command("remove store volumes");
}
