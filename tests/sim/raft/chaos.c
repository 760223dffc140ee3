// SPDX-License-Identifier: Apache-2.0
/* A run: one member begins, others join, people write and read, and faults come in steps; then peace, in which all must
 * come to be as it is wanted. Each seed has its own few kinds of faults, so that these come often and meet. */
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "world.h"

enum { PEACE_US = 200 * SECOND, ROOMY = 1 << 30 };

size_t chaos_snapshot_bytes;

static struct chaos {
    unsigned machines;
    uint32_t kinds;   /* bits: the rows of `faults` that this run has */
    int64_t pause_us; /* of people, at most */
    bool hunts;       /* a leader that is new, changes the members or hands over is hit */
    bool shakes;      /* who has just started, renames or makes a file longer is hit */
    bool asks;        /* people do */
} chaos;

static void on_each(void (*fn)(void)) {
    unsigned was = sim.machine;
    for (sim.machine = 0; sim.machine < chaos.machines; sim.machine++) fn();
    sim.machine = was;
}

/* --- people ---------------------------------------------------------------------------------- */

static void in_process(void *arg) {
    void (*const *fn)(void) = arg;
    (*fn)();
    loop_turn();
}

/* *FN is called in this machine's process, unless that dies before. */
static void ask(void (*const *fn)(void)) {
    sim_after_us(SIM_SCHED, 0, in_process, (void *) (uintptr_t) fn);
}

static void use(void) {
    member_arrange();
    for (unsigned n = sim_below(4); n && chaos.asks; n--) member_write();
    if (chaos.asks && sim_below(2)) member_read();
}

static void ask_leader(void) {
    static void (*const fn)(void) = use;
    if (here->ready && !sim_is_paused(SIM_SCHED)) ask(&fn);
}

static void people(void *arg) {
    on_each(ask_leader);
    sim_after_us(SIM_WORLD, MS + sim_below((uint32_t) chaos.pause_us), people, arg);
}

/* --- faults, each of sim.machine --------------------------------------------------------------- */

static unsigned other(void) {
    return sim_below(chaos.machines);
}

static void kill_it(void) {
    member_die(false);
}

static void cut_power(void) {
    member_die(true);
}

static void cut_all_power(void) {
    on_each(cut_power);
}

static void close_it(void) {
    static void (*const fn)(void) = member_close;
    ask(&fn);
}

static void mishap(enum mishap what) {
    calls_arm(what, 1 + sim_below(sim_below(2) ? 4 : 30));
}

static void kill_in_a_call(void) {
    mishap(MISHAP_KILL);
}

static void cut_power_in_a_call(void) {
    mishap(MISHAP_POWER);
}

static void fail_a_call(void) {
    mishap(MISHAP_EIO);
}

static void damage(void) {
    member_die(true);
    disk_damage();
}

static void fill_disk(void) {
    static const uint32_t left[] = {0, 0, 8 << 10, 20 << 20, 40 << 20, ROOMY, ROOMY, ROOMY};
    disk_set_free(left[sim_below(array_len(left))]);
    sim_trace("has %llu bytes free", (unsigned long long) disk_free());
}

static void slow_disk(void) {
    loop_slow_disk(sim_below(1500 * MS));
}

static void unplug(void) {
    unsigned how = sim_below(4);
    sim_trace("%s", how == 0 ? "is not heard" : how == 1 ? "hears nobody" : "is cut off");
    for (unsigned m = 0; m < chaos.machines; m++) {
        if (how != 1) cables_set(sim.machine, m, true);
        if (how != 0) cables_set(m, sim.machine, true);
    }
}

/* Most connections have not survived it. */
static void plug_in(void) {
    for (unsigned m = 0; m < chaos.machines; m++) cables_set(sim.machine, m, false);
    cables_dial();
}

static void break_all(void) {
    for (unsigned m = 0; m < chaos.machines; m++) cables_break(sim.machine, m);
}

static void heal(void) {
    sim_trace("all cables are back");
    if (sim_below(2)) on_each(break_all);
    on_each(plug_in);
}

static void split(void) {
    uint32_t side = sim_below(1U << chaos.machines);
    sim_trace("the machines %#x are apart from the others", side);
    if (sim_below(2)) on_each(break_all);
    for (unsigned a = 0; a < chaos.machines; a++)
        for (unsigned b = 0; b < chaos.machines; b++) cables_set(a, b, (side >> a ^ side >> b) & 1);
    cables_dial();
}

static void cut_one_way(void) {
    unsigned to = other();
    sim_trace("is not heard by m%u", to);
    cables_set(sim.machine, to, true);
}

static void break_one(void) {
    cables_break(sim.machine, other());
}

static void stand_still(void) {
    sim_trace("stands still");
    SIM_PROCESS(SIM_SCHED)->paused_until_us = sim.now_us + sim_below(1500 * MS);
}

static void drift(void) {
    static const unsigned percent[] = {0, 50, 90, 110, 300, 1000};
    unsigned p = percent[sim_below(array_len(percent))];
    sim_trace("its clock runs at %u %%", p);
    clock_drift(p);
}

static void jump(void) {
    clock_jump(sim_below(8) ? sim_below(2 * SECOND) : 100 * SECOND);
}

static void jump_all(void) {
    sim_trace("all clocks jump");
    on_each(jump);
}

static void hand_over(void) {
    static void (*const fn)(void) = member_hand_over;
    ask(&fn);
}

static void recover(void) {
    static void (*const fn)(void) = member_recover;
    if (sim_below(4) == 0) ask(&fn);
}

/* Who is not wanted runs on, as one does that has not heard of it; its machine is taken for a new member when all that are
 * wanted have stored that it is none. */
static bool is_forgotten(uint64_t id) {
    for (unsigned m = 0; m < chaos.machines; m++) {
        struct store_view v;
        if (!members[m].wanted) continue;
        if (!members[m].store || members[m].tally.idx != check_committed()) return false;
        store_get_membership_status(members[m].store, &v);
        for (size_t i = 0; i < v.n; i++)
            if (v.changing || v.members[i].id == id) return false;
    }
    return true;
}

static unsigned voters_wanted(void) {
    unsigned n = 0;
    for (unsigned m = 0; m < chaos.machines; m++) {
        struct store_view v = {0};
        if (members[m].wanted && members[m].store)
            store_get_membership_status(members[m].store, &v);
        for (size_t i = 0; i < v.n; i++)
            n += v.members[i].id == v.self && v.members[i].role == STORE_VOTER &&
                 members[m].tally.idx == check_committed();
    }
    return n;
}

static void join_or_leave(void) {
    if (!here->id) {
        member_new();
    } else if (here->wanted && voters_wanted() > 1) {
        sim_trace("is not wanted any more");
        here->wanted = false;
    } else if (!here->wanted && is_forgotten(here->id)) {
        member_scrap();
        member_new();
    }
}

static void (*const faults[])(void) = {
    kill_it,     cut_power, cut_all_power, close_it,     kill_in_a_call, cut_power_in_a_call,
    fail_a_call, damage,    fill_disk,     slow_disk,    unplug,         split,
    cut_one_way, break_one, stand_still,   drift,        jump,           jump_all,
    hand_over,   recover,   join_or_leave, join_or_leave};

static void fault(void *) {
    unsigned kind;
    if (!sim.chaos) return;
    do kind = sim_below(array_len(faults));
    while (!(chaos.kinds >> kind & 1));
    if (here->id || faults[kind] == join_or_leave) faults[kind]();
}

static void hunt(void *arg) {
    if (sim.chaos && sim_below(2))
        unplug();
    else
        fault(arg);
}

void chaos_leader_acts(void) {
    if (chaos.hunts && sim_chance(500))
        sim_after_us(SIM_WORLD, sim_delay_us(0, 100 * MS), hunt, NULL);
}

static void aftershock(void *) {
    if (sim.chaos && here->id) cut_power();
}

void chaos_started(void) {
    if (chaos.shakes && sim_chance(300))
        sim_after_us(SIM_WORLD, sim_below(200 * MS), aftershock, NULL);
}

bool chaos_large_write(void) {
    return chaos.shakes && sim_chance(1);
}

void chaos_rare_call(unsigned permille) {
    if (chaos.shakes && sim_chance(permille))
        calls_arm(MISHAP_KILL + sim_below(3), 1 + sim_below(5));
}

/* --- a run ----------------------------------------------------------------------------------- */

static void run_for(int64_t us) {
    int64_t end = sim.now_us + us;
    while (sim_next_us() <= end) world_step();
    sim.now_us = end;
}

/* With sim.machine set to it. */
static bool find_leader(void) {
    unsigned first = other();
    for (unsigned i = 0; i < chaos.machines; i++) {
        sim.machine = (first + i) % chaos.machines;
        if (here->ready) return true;
    }
    return false;
}

static bool is_at_rest(void) {
    if (!find_leader() || !member_is_arranged()) return false;
    for (unsigned m = 0; m < chaos.machines; m++)
        if (members[m].wanted && members[m].tally.idx != check_committed()) return false;
    return true;
}

static void mend(void) {
    calls_arm(0, 0);
    clock_drift(100);
    loop_slow_disk(0);
    if (here->id) disk_set_free(ROOMY);
    SIM_PROCESS(SIM_SCHED)->paused_until_us = 0;
    member_start_after(0);
}

static void ask_to_write(void) {
    static void (*const fn)(void) = member_write;
    if (here->ready) ask(&fn);
}

static void peace(void) {
    sim_trace("peace");
    heal();
    sim.chaos = chaos.asks = false;
    on_each(mend);
    uint64_t before = check_acknowledged();
    int64_t end = sim.now_us + PEACE_US;
    while (check_acknowledged() == before || !is_at_rest()) {
        if (sim.now_us > end) sim_violated("R8 peace brings progress", "nothing is at rest");
        if (check_acknowledged() == before) on_each(ask_to_write);
        run_for(60 * MS);
    }
}

static void begin(uint64_t seed) {
    static const char *const snapshot_entries[] = {"3", "8", "20", "2048"};
    sim_reset(seed);
    members_reset();
    check_reset();
    calls_reset();
    cables_reset();
    setenv("ORLOP_TEST_SNAPSHOT_ENTRIES", snapshot_entries[sim_below(4)], 1);
    chaos_snapshot_bytes = sim_below(8) ? sim_below(100) : sim_below(10000);
    chaos = (struct chaos){.machines = sim_below(4) ? 3 : 2 + sim_below(SIM_MACHINES - 1),
                           .pause_us = 50 * MS << sim_below(4),
                           .hunts = sim_below(2),
                           .shakes = sim_below(4) == 0,
                           .asks = true};
    for (unsigned n = 2 + sim_below(7); n; n--) chaos.kinds |= 1U << sim_below(array_len(faults));
    loop_reset();
    on_each(disk_reset);
    for (; sim.machine < chaos.machines; sim.machine++)
        if (sim.machine == 0 || sim_below(12)) member_new();
    sim.machine = 0;
    people(NULL);
}

void chaos_run(uint64_t seed, unsigned steps) {
    begin(seed);
    if (sim_below(4)) /* or the faults hit a cluster that is being made */
        for (unsigned i = 0; i < 50 && !is_at_rest(); i++) run_for(50 * MS);
    sim.chaos = true;
    for (unsigned i = 0; i < steps; i++) {
        if (sim_below(3) || !find_leader()) sim.machine = other();
        if (sim_below(6))
            fault(NULL);
        else
            heal();
        /* Elections without the wait for them. */
        if (sim_below(4) == 0 && !find_leader()) on_each(jump);
        run_for(sim_below(sim_below(3) ? 100 * MS : 500 * MS));
    }
    peace();
}
