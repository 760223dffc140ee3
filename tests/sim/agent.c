// SPDX-License-Identifier: Apache-2.0
/* The agent's process: agent/main.c without signals, lock, network and images. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/network/view.h"
#include "agent/session/lease.h"
#include "agent/session/session.h"
#include "agent/task/actions.h"
#include "agent/wiring.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "check.h"
#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "sim.h"

struct agent *sim_agents[SIM_MACHINES];
unsigned sim_boots[SIM_MACHINES];
static bool endings[SIM_MACHINES];
#define ending (endings[sim.machine])

static void conn_up(void *ctx, struct bus_conn *c) {
    struct agent *a = ctx;
    asession_conn_up(a->session, c);
}

static void conn_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct agent *a = ctx;
    (void) why;
    asession_conn_down(a->session, c);
}

/* A store that is lost takes no volume along here: the node has all that the log knows. */
static void conn_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                         const uint8_t *body, size_t len) {
    enum { VOLUMES_TOLD_MAX = 64 };
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    const char *name;
    (void) ctx, (void) c;
    if (sim.standby && sim_standby_request(s, method, body, len)) return;
    if (method != ORLOP__METHOD__VOLUME_LIST) {
        bus_fail(s, -ENOSYS, "no requests here");
        return;
    }
    Orlop__VolumeInfo all[VOLUMES_TOLD_MAX], *list[VOLUMES_TOLD_MAX];
    m.volumes = list;
    for (size_t i = 0; (name = check_next_volume(&i)) != NULL; m.n_volumes++) {
        ensure(m.n_volumes < VOLUMES_TOLD_MAX);
        orlop__volume_info__init(list[m.n_volumes] = &all[m.n_volumes]);
        all[m.n_volumes].name = (char *) (uintptr_t) name;
    }
    bus_respond_pb(s, &m.base);
}

static const struct bus_conn_ops conn_ops = {
    .up = conn_up, .down = conn_down, .request = conn_request};

static void writer_failed(void *ctx, const struct err *err) {
    (void) ctx;
    core_fatal(err->text, err->code);
}

static void end_now(void *arg) {
    (void) arg;
    sim_say("the agent ends");
    sim_agent_die();
}

static void perform(void *ctx, const struct rec_action *action) {
    actions_perform(ctx, action);
}

static void check_stop(const struct core *c) {
    if (ending || c->stop == CORE_RUNS || c->jobs || !writer_idle(c->writer)) return;
    if (c->stop == CORE_HALTS && !rec_halted(&c->rec)) return;
    ending = true;
    sim_after_us(SIM_AGENT, 0, end_now, NULL);
}

static void settled(void *ctx) {
    struct agent *a = ctx;
    actions_remove_volumes(a);
    asession_open_due_streams(a->session);
    check_stop(&a->core);
}

static const struct core_ops core_ops = {.perform = perform, .settled = settled};

static void answered(void *ctx, int64_t sent_ms, bool needed) {
    struct agent *a = ctx;
    alease_renew(a->lease, sent_ms, needed);
}

static const struct asession_ops session_ops = {.answered = answered};

static void start_parts(struct agent *a) {
    core_init(&a->core, &core_ops, a);
    ensure(alease_new(&a->core, &a->lease, NULL) == 0);
    ensure(net_thread_new(&a->core, a->net, NULL, NULL, &a->kernel) == 0);
    ensure(wiring_create_components(a, &session_ops) == 0);
    if (astore_info(a->core.store)->idx) aview_changed(a->view);
    for (unsigned i = 0; i < sim.schedulers; i++) sim_dial(SIM_AGENT, i, &conn_ops, a);
}

/* The store wants a folder; its files are in disk.c. */
void sim_agent_start(void) {
    if (sim_agent) return;
    char boot_id[32], name[8];
    struct err err = {0};
    snprintf(boot_id, sizeof boot_id, "boot-%u", sim_boot);
    snprintf(name, sizeof name, "n%u", sim.machine + 1);
    SIM_PROCESS(SIM_AGENT)->up = true;
    enum sim_role was = sim_as(SIM_AGENT);
    struct agent *a = mem_zalloc(sizeof *a);
    a->core.loop = mem_zalloc(sizeof *a->core.loop);
    int r = astore_open("/proc/self", boot_id, name, &a->core.store, &err);
    if (r == -ENOSPC) { /* the anchor starts the next one */
        sim_trace("the agent ends: %s", err.text);
        sim_as(was);
        sim_agent = a;
        sim_agent_die();
        return;
    }
    if (r < 0) sim_violated("agent starts", "%s", err.text);
    sim_agent = a;
    ending = false;
    ensure(writer_new(a->core.loop, a->core.store, writer_failed, a, &a->core.writer) == 0);
    check_agent_starts(a);
    start_parts(a);
    sim_as(was);
    sim_say("an agent runs");
}

void sim_agent_die(void) {
    if (!sim_agent) return;
    sim_agent = NULL;
    SIM_PROCESS(SIM_AGENT)->up = false;
    SIM_PROCESS(SIM_AGENT)->life++;
    SIM_PROCESS(SIM_AGENT)->paused_until_us = 0;
    sim_bus_role_died(SIM_AGENT);
    sim_heap_drop(SIM_PROCESS(SIM_AGENT));
    close_range(3, 1023, 0); /* the simulator has none of its own */
}

static void check_again(void *arg) {
    (void) arg;
    core_event(&sim_agent->core, &(struct rec_event){.kind = REC_EV_TICK});
    if (!ending) sim_after_us(SIM_AGENT, 20000, check_again, NULL);
}

bool sim_agent_halting(void) {
    return sim_agent && sim_agent->core.stop == CORE_HALTS;
}

bool sim_agent_ending(void) {
    return sim_agent && sim_agent->core.stop != CORE_RUNS;
}

void sim_agent_stop(bool halt) {
    struct agent *a = sim_agent;
    enum core_stop how = halt ? CORE_HALTS : CORE_EXITS;
    if (!a || a->core.stop >= how || sim_is_paused(SIM_AGENT)) return;
    sim_say("the agent is told to %s", halt ? "stop the node" : "end");
    enum sim_role was = sim_as(SIM_AGENT);
    a->core.stop = how;
    if (halt) {
        check_node_stops();
        core_event(&a->core, &(struct rec_event){.kind = REC_EV_HALT});
    }
    check_again(NULL);
    sim_as(was);
}

/* The agent acknowledges a view only once HAProxy has it. Unlike a failing write, that does not delay its next Report. */
/* NOLINTBEGIN(bugprone-reserved-identifier) */
typeof(asession_applied) __wrap_asession_applied, __real_asession_applied;
void __wrap_asession_applied(struct asession *s, uint64_t idx) {
    if (sim.stuck_on_disk || sim.now_us >= sim.stuck_until_us[sim.machine])
        __real_asession_applied(s, idx);
}
/* NOLINTEND(bugprone-reserved-identifier) */
