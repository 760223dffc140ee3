// SPDX-License-Identifier: Apache-2.0
/* A process with a store, which uses it as a scheduler does: a new leader first writes an entry of its own, and answers
 * reads and changes the members only behind that (scheduler/loop.c, scheduler/cluster/members.c). */
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "world.h"

enum { LARGE_BYTES = 70000 }; /* more than a log has room for ahead */

struct member members[SIM_MACHINES];
static uint64_t last_id;

void members_reset(void) {
    memset(members, 0, sizeof members);
    last_id = 0;
}

/* --- the state ------------------------------------------------------------------------------- */

/* A write is its number, and then bytes that follow from it: none of them 0, so that no sector looks unwritten. */
static uint8_t filling(uint32_t write) {
    return (uint8_t) (write % 255 + 1);
}

static void apply(void *, uint64_t idx, const uint8_t *data, size_t len) {
    uint32_t write = 0;
    if (len >= sizeof write) memcpy(&write, data, sizeof write);
    for (size_t i = sizeof write; i < len; i++)
        if (data[i] != filling(write)) write = 0;
    check_applied(idx, write);
}

static int snapshot(void *, uint8_t **ret, size_t *ret_len) {
    sim_trace("takes a snapshot behind %llu", (unsigned long long) here->tally.idx);
    *ret_len = sizeof here->tally + chaos_snapshot_bytes;
    *ret = mem_alloc(*ret_len);
    memset(*ret, 1, *ret_len);
    memcpy(*ret, &here->tally, sizeof here->tally);
    return 0;
}

static int restore(void *, uint64_t idx, const uint8_t *data, size_t len) {
    if (len != sizeof here->tally + chaos_snapshot_bytes ||
        (chaos_snapshot_bytes && data[len - 1] != 1))
        sim_violated("R3 all apply the same", "snapshot %llu is damaged", (unsigned long long) idx);
    memcpy(&here->tally, data, sizeof here->tally);
    check_restored(idx);
    return 0;
}

/* --- requests -------------------------------------------------------------------------------- */

static void on_written(void *ctx, int status, uint64_t idx) {
    check_answered((uint32_t) (uintptr_t) ctx, status, idx);
}

static void propose(bool vital, size_t len, store_cb cb) {
    static uint8_t data[LARGE_BYTES];
    uint32_t write = check_new_write();
    memset(data, filling(write), len);
    memcpy(data, &write, sizeof write);
    void *ctx = (void *) (uintptr_t) write; /* NOLINT(performance-no-int-to-ptr) */
    int r =
        (vital ? store_propose_using_disk_reserve : store_propose)(here->store, data, len, cb, ctx);
    if (r < 0) check_answered(write, r, 0);
}

void member_write(void) {
    size_t most = sim_chance(10) ? 5900 : sim_chance(100) ? 1200 : 40;
    size_t len = chaos_large_write() ? LARGE_BYTES : sizeof(uint32_t) + sim_below((uint32_t) most);
    if (here->ready) propose(false, len, on_written);
}

static void on_confirmed(void *ctx, int status) {
    if (status == 0) check_read((uintptr_t) ctx);
}

void member_read(void) {
    void *known = (void *) (uintptr_t) check_acknowledged(); /* NOLINT(performance-no-int-to-ptr) */
    if (here->ready) (void) store_confirm_leadership(here->store, on_confirmed, known);
}

static void write_first(void *arg);

static void on_first_written(void *ctx, int status, uint64_t idx) {
    on_written(ctx, status, idx);
    if (!here->store) return;
    here->ready = status == 0;
    if (!here->ready) sim_after_us(SIM_SCHED, 100 * MS, write_first, NULL);
    if (here->ready && store_is_recovering(here->store)) store_finish_recovery(here->store);
}

static void write_first(void *) {
    if (here->store && !here->ready && store_is_leader(here->store))
        propose(true, sizeof(uint32_t), on_first_written);
}

static void leading(void *, bool now, uint64_t term) {
    sim_trace("%s in term %llu", now ? "leads" : "leads no more", (unsigned long long) term);
    here->ready = false;
    if (!now || !here->store) return;
    check_leads(term);
    write_first(NULL);
    chaos_leader_acts();
}

/* --- who is a member ------------------------------------------------------------------------- */

static bool is_wanted(uint64_t id) {
    for (unsigned m = 0; m < SIM_MACHINES; m++)
        if (members[m].id == id) return members[m].wanted;
    return false;
}

/* 0: all are what they are wanted to be. */
static enum store_change next_change(uint64_t *ret_id) {
    struct store_view v;
    store_get_membership_status(here->store, &v);
    for (size_t i = 0; i < v.n; i++)
        if (v.members[i].id != v.self && !is_wanted(*ret_id = v.members[i].id)) return STORE_REMOVE;
    enum store_change what = 0;
    for (unsigned m = 0; m < SIM_MACHINES; m++) {
        enum store_role role = 0;
        for (size_t i = 0; i < v.n; i++)
            if (v.members[i].id == members[m].id) role = v.members[i].role;
        if (!members[m].wanted || role == STORE_VOTER) continue;
        enum store_change next = !role               ? STORE_ADD
                                 : role == STORE_NEW ? STORE_LEARN
                                                     : STORE_PROMOTE;
        if (what && what <= next) continue;
        what = next;
        *ret_id = members[m].id;
    }
    if (what || here->wanted) return what;
    *ret_id = v.self;
    return STORE_REMOVE;
}

bool member_is_arranged(void) {
    uint64_t id;
    struct store_view v;
    store_get_membership_status(here->store, &v);
    return !v.changing && !next_change(&id);
}

static void on_changed(void *, int status) {
    sim_trace("the change has ended with %d", status);
    if (status == 0) member_arrange();
}

static bool is_heard(uint64_t id) {
    struct store_view v;
    store_get_membership_status(here->store, &v);
    for (size_t i = 0; i < v.n; i++)
        if (v.members[i].id == id) return v.members[i].heard;
    return false;
}

static void on_handed_over(void *) {
}

void member_hand_over(void) {
    if (!here->store || store_transfer_leadership(here->store, on_handed_over, NULL) < 0) return;
    sim_trace("hands over");
    chaos_leader_acts();
}

void member_arrange(void) {
    static const char *const names[] = {"", "adds", "teaches", "promotes", "removes"};
    uint64_t id = 0;
    enum store_change what = here->ready ? next_change(&id) : 0;
    if (what == STORE_PROMOTE && !is_heard(id)) return;
    if (what == STORE_REMOVE && id == here->id) {
        member_hand_over();
    } else if (what && store_change(here->store, what, id, on_changed, NULL) == 0) {
        sim_trace("%s #%llu", names[what], (unsigned long long) id);
        chaos_leader_acts();
    }
}

/* --- the process ----------------------------------------------------------------------------- */

static void refused(const struct err *err) {
    sim_trace("does not start: %s", err->text);
    if (!calls_have_failed() && !(err->code == -EBADMSG && disk_repair()))
        sim_violated("R7 no process gives up", "it does not start: %s", err->text);
    member_die(false);
}

static void start(void *) {
    static const struct store_ops ops = {apply, snapshot, restore, leading, NULL};
    static uv_loop_t loop;
    struct err err = {0};
    struct store *store = NULL;
    if (!here->id || SIM_PROCESS(SIM_SCHED)->up) return;
    SIM_PROCESS(SIM_SCHED)->up = true;
    sim_trace("starts");
    int r = here->joined ? 0 : store_init_joining_member("raft", here->id, &err);
    here->joined = r == 0;
    if (r == 0) r = store_open(&loop, "raft", &ops, NULL, &store, &err);
    if (r < 0) {
        refused(&err);
        return;
    }
    (void) disk_repair(); /* it has made up for the damage, or does not need that file */
    here->store = store;
    check_started();
    chaos_started();
    cables_dial();
}

void member_start_after(int64_t us) {
    sim_after_us(SIM_SCHED, us, start, NULL);
}

void member_die(bool power) {
    struct sim_process *p = SIM_PROCESS(SIM_SCHED);
    sim_trace(power ? "loses its power" : "is gone");
    p->life++;
    p->up = false;
    p->paused_until_us = 0;
    here->store = NULL;
    here->ready = false;
    here->tally = (struct tally){0};
    cables_died();
    loop_died();
    calls_died();
    sim_heap_drop(p);
    if (power) disk_power_cut();
    member_start_after(sim_delay_us(20 * MS, 1500 * MS));
}

static void end(void *) {
    member_die(false);
}

static void on_closed(void *ctx) {
    sim_after_us(SIM_SCHED, 1, end, ctx);
}

void member_close(void) {
    struct store *store = here->store;
    if (!store) return;
    sim_trace("closes");
    here->store = NULL;
    here->ready = false;
    store_close(store, on_closed, NULL);
}

void member_new(void) {
    *here = (struct member){.id = ++last_id, .wanted = true};
    here->joined = here->id == 1;
    disk_reset();
    check_new_member();
    member_start_after(0);
}

void member_scrap(void) {
    member_die(false);
    *here = (struct member){0};
}

/* As `orlop recover`: the others are lost for good. Only where nothing is lost with them, which the checks could not tell
 * from a fault. */
void member_recover(void) {
    struct err err = {0};
    unsigned self = sim.machine;
    if (!sim.chaos || !here->store || !here->tally.idx || !check_has_stored_all()) return;
    sim_trace("goes on alone");
    sim.chaos = false;
    calls_arm(0, 0);
    disk_set_free(1 << 30);
    ensure(store_request_quorum_recovery(here->store, &err) == 0);
    sim.chaos = true;
    for (sim.machine = 0; sim.machine < SIM_MACHINES; sim.machine++) {
        if (sim.machine == self || !here->id) continue;
        member_scrap();
        member_new();
    }
    sim.machine = self;
    here->wanted = true;
    check_recovery();
    member_close();
}
