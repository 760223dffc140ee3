// SPDX-License-Identifier: Apache-2.0
#include "chaos.h"

#include <stdio.h>
#include <string.h>

#include "check.h"
#include "check_data.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "sim.h"

enum { SECOND = 1000000, REST_MAX_S = 1500, CREATIONS_MAX = 400, PERIOD_S = 20 };

static void write_line(const char *fmt, ...) printf_like(1, 2);
static void write_line(const char *fmt, ...) {
    char line[256];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(line, sizeof line, fmt, ap);
    va_end(ap);
    sim_trace("the user: %s", line);
    sim_client_write(line);
}

/* --- the user -------------------------------------------------------------------------------- */

static const char *pick(const char *const *v, size_t n) {
    return v[sim_below((uint32_t) n)];
}

/* A job, and two services that want more room than there is: a node has it for two. */
static void apply_jobs(const char *app) {
    static const char *const how[] = {
        "", "", " overlap=allow", " overlap=replace", " deadline=8000", " timeout=3000"};
    static const char *const leanings[] = {"", " prefer=service==api", " avoid=service==db"};
    write_line("network default");
    write_line("service db net=default restart=always");
    write_line("service migrate net=default schedule=@every_%us keep=1 restart=no%s", PERIOD_S,
               pick(how, 6));
    write_line("service api net=default replicas=%u memory=1500 restart=always",
               1 + sim_below(2 * sim.machines));
    write_line("service web net=default replicas=%u memory=1500 restart=always priority=5%s",
               sim_below(2 + sim.machines), pick(leanings, 3));
    write_line("apply %s", app);
}

/* Each release has new images, whose tag is its number. In half of the runs, every second one replaces the network. */
static void apply_release(void) {
    static const char *const how[] = {"", "", " health", " partition=stop"};
    unsigned n = ++sim.release;
    const bool removes = sim.seed / 160 % 2; /* a route and a service, so that it is staged */
    write_line("network default name=one%u", sim.seed / 80 % 2 ? n / 2 : 0);
    write_line("service migrate net=default image=%s:%u restart=no",
               n > 1 && !sim_below(5) ? "bad" : "migrate", n);
    write_line("service api net=default replicas=%u image=%s:%u needs=migrate:completed "
               "restart=always route=one%u.test canary=30%s",
               1 + n % 3, n > 1 && !sim_below(5) ? "bad" : "api", n, removes ? n : 0,
               how[sim.seed / 20 % 4]);
    if (removes) write_line("service worker%u net=default restart=always", n % 2);
    write_line("service report net=default image=report:%u schedule=@every_%us keep=1 restart=no",
               n, PERIOD_S);
    write_line("apply one");
}

static void release_user(void) {
    if (sim_below(2))
        apply_release();
    else if (sim_below(2))
        write_line("scale one api=%u", 1 + sim_below(5));
    else
        write_line("canary one %s", sim_below(2) ? "abort" : "promote");
}

/* db <- migrate (one-shot) <- api <- web, of changing images, sizes, policies and conditions. */
static void apply_app(const char *app) {
    static const char *const policies[] = {"always", "always", "on-failure", "on-failure:3", "no"};
    static const char *const conditions[] = {"started", "healthy", "started:restart"};
    static const char *const updates[] = {"",
                                          " order=start-first",
                                          " order=start-first failure=rollback monitor=5000",
                                          " failure=rollback parallel=2 monitor=1000",
                                          " order=start-first failure=continue parallel=0",
                                          " ratio=400 monitor=5000 delay=3000",
                                          " partition=stop"};
    static const char *const forced[] = {"", "", "", "", " force=db", " again=db", " again=api"};
    if (sim.jobs && str_eq(app, "one")) {
        if (sim.seed % 20 == 19)
            apply_release();
        else
            apply_jobs(app);
        return;
    }
    write_line("network default");
    if (sim_below(3)) write_line("network back internal");
    write_line("volume data");
    write_line("service db net=default image=db:%u mount=data:/data restart=%s%s", sim_below(2),
               pick(policies, 2), sim_below(2) ? " grace=500" : "");
    if (sim_below(3))
        write_line("service migrate net=default image=migrate:%u needs=db:started restart=%s",
                   sim_below(2), pick(policies + 2, 3));
    else
        write_line("service migrate net=default restart=no");
    write_line("service api net=default replicas=%u image=api:%u needs=migrate:completed "
               "restart=%s health%s",
               sim_below(4), sim_below(3), pick(policies, 5), pick(updates, 7));
    if (sim_below(4))
        write_line("service web net=default replicas=%u image=%s:%u needs=api:%s restart=%s%s",
                   1 + sim_below(3), sim_below(3) ? "web" : "bad", sim_below(2),
                   pick(conditions, 3), pick(policies, 5), pick(updates, 7));
    write_line("apply %s%s", app, pick(forced, 7));
}

static void nodes(void) {
    static const char *const modes[] = {"active", "active", "cordoned", "draining"};
    if (sim_below(4))
        write_line("mode n%u %s", 1 + sim_below(sim.machines), pick(modes, 4));
    else
        write_line("rebalance all");
}

static void user(void) {
    static const char *const apps[] = {"one", "two"};
    static const char *const life[] = {"stop", "stop",  "start",   "start", "again",
                                       "kill", "pause", "unpause", "rm"};
    static const char *const whom[] = {"", " web", " migrate", " db api", " api signal=1"};
    const char *app = pick(apps, 2);
    if (!sim_client_idle()) return;
    if (sim.machines > 1 && sim_below(5) == 0) {
        nodes();
        return;
    }
    if (sim.release && sim_below(3)) {
        release_user();
        return;
    }
    switch (sim_below(8)) {
    case 0:
    case 1:
        apply_app(app);
        return;
    case 2:
    case 3:
        write_line("scale %s api=%u", app, sim_below(5));
        return;
    case 4:
        write_line("restart %s%s", app, sim_below(2) ? "" : " db");
        return;
    case 5:
    case 6:
        write_line("%s %s%s", pick(life, 9), app, pick(whom, 5));
        return;
    default:
        write_line("remove %s%s", app, sim_below(2) ? "" : " volumes");
    }
}

/* --- faults ---------------------------------------------------------------------------------- */

static void start_agent(void *arg) {
    (void) arg;
    sim_agent_start();
}

static void start_sched(void *arg) {
    (void) arg;
    sim_sched_start();
}

static void start_keeper(void *arg) {
    (void) arg;
    sim_keeper_start();
}

/* Somebody starts it again: soon, as a rule. */
static void comes_back(sim_fn start) {
    int64_t max = sim_below(8) ? 2 * SECOND : 30 * SECOND;
    sim_after_us(SIM_WORLD, sim_delay_us(5000, max), start, NULL);
}

static void kill_agent(void) {
    if (!sim_agent) return;
    sim_say("the agent is killed");
    sim_agent_die();
    comes_back(start_agent);
}

static void kill_keeper(bool anchor) {
    sim_keeper_die(anchor);
    comes_back(start_keeper);
}

static void kill_sched(void) {
    sim_sched_die();
    comes_back(start_sched);
}

void chaos_power_loss(void) {
    sim_say("power loss");
    sim_agent_die();
    sim_sched_die();
    sim_keeper_reboot();
    sim_disk_power_loss();
    check_rebooted();
    sim_boot++;
}

static void reboot(void) {
    chaos_power_loss();
    comes_back(start_agent);
    comes_back(start_sched); /* if it does not run */
    comes_back(start_keeper);
}

void chaos_wipe(void) {
    sim_say("the agent's store is lost");
    sim_agent_die();
    sim_disk_new_store();
    check_wiped();
}

/* With or without a reboot. */
static void wipe(void) {
    if (sim_below(2)) reboot();
    chaos_wipe();
    comes_back(start_agent);
}

static void join(void *arg) {
    (void) arg;
    sim_link_cut(false);
}

static void plug_in(void *arg) {
    (void) arg;
    sim_unplug(false, false);
}

/* Often one way only. */
static void unplug(void) {
    static const bool how[][2] = {{true, true}, {true, false}, {false, true}};
    unsigned i = sim_below(3);
    sim_say("machine %u %s", sim.machine + 1,
            i == 0   ? "is cut off"
            : i == 1 ? "is not heard"
                     : "hears nobody");
    sim_unplug(how[i][0], how[i][1]);
    sim_after_us(SIM_WORLD, sim_delay_us(100000, 60 * SECOND), plug_in, NULL);
}

/* Of the machine's processes one or both stand still, as on a machine that swaps. */
static void stand_still(void) {
    unsigned whom = sim_below(3);
    int64_t us = sim_delay_us(100000, 20 * SECOND);
    sim_say("%s of machine %u stands still", whom == 0 ? "the agent" : "the scheduler",
            sim.machine + 1);
    if (whom != 1) sim_pause(SIM_AGENT, us);
    if (whom != 0) sim_pause(SIM_SCHED, us);
}

static void cut(void) {
    sim_link_cut(true);
    sim_after_us(SIM_WORLD, sim_delay_us(100000, 60 * SECOND), join, NULL);
}

static void crash_workload(void) {
    const char *task = sim_sandbox_random();
    if (task) (void) sim_sandbox_exit(task, sim_below(2) ? 1 << 8 : sim_below(2) ? 0 : 9);
}

static void agent_started_again(void *arg) {
    (void) arg;
    if (!sim_agent) sim_agent_start();
}

/* Told to end, or to stop the node; the next one comes when it has ended. */
static void stop_agent(bool halt) {
    sim_agent_stop(halt);
    for (int i = 1; i < 40; i++) sim_after_us(SIM_WORLD, i * SECOND, agent_started_again, NULL);
}

/* The leader looks 5 ms after the second, and its entry takes a little more. */
static void kill_leader_at_moment(int64_t away_us) {
    chaos_run_for(PERIOD_S * SECOND - sim.now_us % (PERIOD_S * SECOND) + sim_below(12000));
    for (unsigned i = 0; i < sim.schedulers; i++)
        if (sim_scheds[i] && sim_scheds[i] == sim_leader()) sim_at(i);
    sim_sched_die();
    sim_after_us(SIM_WORLD, away_us, start_sched, NULL);
}

static void fault(void) {
    if (sim.jobs && sim_below(20) == 0) {
        kill_leader_at_moment(sim_delay_us(5000, 30 * SECOND));
        return;
    }
    sim_at(sim_below(sim.machines));
    switch (sim_below(26)) {
    case 0:
    case 1:
    case 2:
    case 3:
        kill_agent();
        return;
    case 4:
    case 5:
    case 6:
        kill_keeper(sim_below(4) == 0);
        return;
    case 7:
    case 8:
    case 9:
        kill_sched();
        return;
    case 10:
        kill_agent();
        kill_keeper(sim_below(2) == 0);
        if (sim_below(2)) kill_sched();
        return;
    case 11:
    case 12:
        reboot();
        return;
    case 13:
        if (sim_below(3) == 0) wipe();
        return;
    case 14:
        stop_agent(sim_below(2) == 0);
        return;
    case 15:
    case 16:
        sim_link_break(SIM_AGENT);
        return;
    case 17:
        cut();
        return;
    case 18:
        sim_link_break(SIM_WORLD);
        return;
    case 19:
    case 20:
        unplug();
        return;
    case 21:
    case 22:
        stand_still();
        return;
    default:
        crash_workload();
    }
}

/* --- one run --------------------------------------------------------------------------------- */

void chaos_run_for(int64_t us) {
    int64_t end = sim.now_us + us;
    while (sim_next_us() <= end) {
        (void) sim_step();
        if (sim_agent) check_agent_step();
    }
    sim_at(0);
    sim.now_us = end;
}

static int64_t pause_us(void) {
    static const int64_t longest[] = {3000,       3000,       100000,     500000,
                                      2 * SECOND, 2 * SECOND, 8 * SECOND, 40 * SECOND};
    if (sim_below(60) == 0) return 150 * (int64_t) SECOND;
    return sim_below((uint32_t) longest[sim_below(8)]);
}

static void each_machine(void (*fn)(void)) {
    for (unsigned i = 0; i < sim.machines; i++) {
        sim_at(i);
        fn();
    }
    sim_at(0);
}

static void begin_machine(void) {
    sim_sched_start();
    sim_keeper_start();
    sim_agent_start();
}

/* What was lost for good is asked for anew. */
static void heal_machine(void) {
    sim_unplug(false, false);
    sim_link_cut(false);
    sim_sched_start();
    sim_keeper_start();
    if (!sim_agent_halting()) sim_agent_start();
    sim_link_break(SIM_AGENT);
}

static void start_stopped(void) {
    if (!sim_agent) sim_agent_start();
}

void chaos_begin(uint64_t seed, bool chaos, unsigned schedulers, bool jobs) {
    sim_reset(seed);
    sim.jobs = jobs;
    sim.standby = false;
    memset(sim.stuck_until_us, 0, sizeof sim.stuck_until_us);
    sim.chaos = chaos;
    sim.machines = sim.schedulers = schedulers;
    if (chaos && seed % 3 == 0) sim.machines = 2 + seed / 3 % 2;
    sim.lossy = chaos && (seed % 4 == 0 || seed % 24 == 3);
    sim_disk_reset();
    sim_uv_reset();
    sim_places_reset();
    sim_bus_reset();
    sim_keeper_reset();
    sim_keeper_client_reset();
    check_reset();
    for (unsigned i = 0; i < SIM_MACHINES; i++) {
        sim_boots[i] = 1;
        sim_agents[i] = NULL;
        sim_scheds[i] = NULL;
    }
    sim_client_reset();
    sim_reads_reset();
    each_machine(begin_machine);
}

static void peace(void) {
    sim_say("peace");
    sim.chaos = sim.lossy = false;
    each_machine(heal_machine);
    for (unsigned i = 0; sim.machines > 1 && i < sim.machines; i++) {
        for (unsigned s = 0; s < 600 && !sim_client_idle(); s++) chaos_run_for(SECOND);
        if (sim_client_idle()) write_line("mode n%u active", i + 1);
    }
}

/* An agent that is still shutting down would take its node down later, and nobody would start it again. */
static bool is_any_agent_ending(void) {
    bool any = false;
    for (unsigned i = 0; i < sim.machines; i++) {
        sim_at(i);
        any |= sim_agent_ending();
    }
    sim_at(0);
    return any;
}

static void comes_to_rest(void) {
    struct err why = {0};
    unsigned created = check.created;
    for (int64_t s = 0; s < REST_MAX_S; s += 10) {
        chaos_run_for(10 * SECOND);
        each_machine(start_stopped);
        if (sim_client_idle() && !is_any_agent_ending() && check_rest(&why) == 0) break;
        if (check.created - created > CREATIONS_MAX)
            sim_violated("I25", "%u tasks made and no end", check.created - created);
    }
    bool rest = check_rest(&why) == 0 && sim_client_idle();
    if (!rest) check_show();
    if (!rest)
        sim_violated("I23", "no rest: %s",
                     sim_client_idle() ? why.text : "a write is not answered");
}

/* All is well, but for the leader's death: that moment is not missed. */
static void leader_dies_in_peace(void) {
    check.on_time = true;
    kill_leader_at_moment(sim_below(3 * SECOND));
    comes_to_rest();
}

/* --- a run with a standby -------------------------------------------------------------------- */

/* A node that is unreachable during this keeps the lease of the previous policy. */
static void apply_standby(const char *policy) {
    write_line("volume data");
    write_line("service db mount=data:/data restart=always standby=3000:%s", policy);
    write_line("service sidecar mount=data:/data restart=always");
    write_line("apply one");
}

/* For about as long as a lease, so that the node often returns during the failover. */
static void isolate_primary(void) {
    const int64_t us = sim_below(2) ? 9 * SECOND + sim_below(3 * SECOND) : sim_below(50 * SECOND);
    sim_at(sim_standby_primary());
    sim_say("machine %u, which has the volume, is cut off", sim.machine + 1);
    sim_unplug(true, sim_below(2));
    if (!sim_below(3)) sim_pause(SIM_AGENT, us);
    sim_after_us(SIM_WORLD, us, plug_in, NULL);
}

/* The agent keeps sending heartbeats, but cannot apply the restart or anything after it. */
static void block_primary(int64_t us) {
    sim.stuck_on_disk = sim_below(2);
    sim_say("machine %u, which has the volume, is stuck", sim_standby_primary() + 1);
    sim.stuck_until_us[sim_standby_primary()] = sim.now_us + us;
    write_line("restart one sidecar");
}

static void await_standby(void) {
    struct err why = {0};
    comes_to_rest();
    for (unsigned s = 0; check_standby_rest(&why) < 0; s++) {
        if (s == REST_MAX_S) sim_violated("I41", "%s", why.text);
        chaos_run_for(SECOND);
        each_machine(start_stopped);
    }
}

static void check_stuck_node_fails_over(void) {
    enum { STUCK_S = 120 };
    for (unsigned i = 0; i < sim.machines; i++) {
        write_line("mode n%u active", 1 + i);
        chaos_run_for(SECOND);
    }
    apply_standby("200000:12000");
    await_standby();
    chaos_run_for(20 * SECOND); /* until the last failover is proven */
    const unsigned primary = sim_standby_primary();
    block_primary(STUCK_S * SECOND);
    chaos_run_for(STUCK_S * SECOND);
    if (sim_standby_primary() == primary) sim_violated("I41", "a stuck node does not fail over");
    await_standby();
}

void chaos_run_standby(uint64_t seed, unsigned steps) {
    static const char *const policies[] = {"60000:10000", "60000:10000", "25000:10000",
                                           "90000:30000", "0"};
    chaos_begin(seed, false, 3, true);
    chaos_run_for(10 * SECOND);
    sim_standby_begin();
    chaos_run_for(SECOND);
    apply_standby(pick(policies, 5));
    chaos_run_for(10 * SECOND);
    sim.chaos = true;
    for (unsigned i = 0; i < steps; i++) {
        const unsigned what = sim_below(8);
        if (what == 0 && sim_client_idle())
            apply_standby(pick(policies, 5));
        else if (what == 1 && sim_client_idle())
            write_line("mode n%u draining", 1 + sim_standby_primary());
        else if (what < 4 && sim_client_idle())
            write_line("mode n%u active", 1 + sim_below(sim.machines));
        else if (what == 4 && !sim_below(4) && sim_client_idle())
            block_primary(sim_below(100 * SECOND));
        else if (what < 6)
            isolate_primary();
        else
            fault();
        chaos_run_for(sim_below(3) ? sim_below(20 * SECOND) : sim_below(2 * SECOND));
    }
    peace();
    for (unsigned i = 0; i < sim.machines; i++)
        if (sim.stuck_until_us[i] > sim.now_us) chaos_run_for(sim.stuck_until_us[i] - sim.now_us);
    await_standby();
    if (seed % 5 == 0) check_stuck_node_fails_over();
}

/* Every third seed has several machines, every twelfth three schedulers. Those that end in 9 have a job, and
 * either priorities or canary releases. Every hundredth first has a run with a standby. */
void chaos_run(uint64_t seed, unsigned steps) {
    if (seed % 100 == 0) chaos_run_standby(seed, steps);
    chaos_begin(seed, true, seed % 12 == 3 ? 3 : 1, seed % 10 == 9);
    apply_app("one");
    for (unsigned i = 0; i < steps; i++) {
        chaos_run_for(pause_us());
        check_only_copies();
        if (sim.release > 1 && seed / 160 % 2 && !sim_below(3)) sim_snapshot_or_restore();
        if (sim_below(3) == 0)
            user();
        else
            fault();
    }
    peace();
    comes_to_rest();
    if (sim.jobs) leader_dies_in_peace();
    if (sim.machines > sim.schedulers && sim.schedulers == 1 && seed % 5 < 2) {
        check_degraded_cluster();
        comes_to_rest();
    }
}
