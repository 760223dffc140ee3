// SPDX-License-Identifier: Apache-2.0
/* The files of the volume with a standby, and I39 to I41. Containers write all the time, so the content of a copy is
 * the time of its last write. Its tree ID is that number. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "scheduler/core/sched.h" /* before check.h */

#include "bus.pb-c.h"
#include "check.h"
#include "proto/base/clock.h"
#include "scheduler/features/snapshots/tree_transfer.h"
#include "scheduler/features/standby/state/group.h"
#include "scheduler/state/data/locality.h"
#include "snapshot_api.pb-c.h"

enum { STAGED_MAX = 64, REQUEST_BYTES = 1 << 20 };

/* Times are 0 for files that do not exist. */
static struct files {
    int64_t written_ms, set_aside_ms;
    struct staged {
        uint64_t swap; /* 0: unused */
        int64_t written_ms;
        bool begun;
    } staged[STAGED_MAX];
} machines[SIM_MACHINES];

static struct index captures; /* content -> the last time at which it was captured */

static int64_t last_capture_ms(int64_t written_ms) {
    return (intptr_t) index_get(&captures, (uint64_t) written_ms);
}

static unsigned machine_of(const char *node) {
    return (unsigned) (node[1] - '1');
}

unsigned sim_standby_primary(void) {
    const char *home = locality_node(&check_truth, "one_data");
    return home ? machine_of(home) : 0;
}

static void count_writer(const struct sandbox *, void *n) {
    ++*(unsigned *) n;
}

static bool has_writer(unsigned machine) {
    unsigned n = 0, was = sim_at(machine);
    sim_sandboxes_each(count_writer, &n);
    sim_at(was);
    return n > 0;
}

static int64_t last_write_ms(unsigned machine) {
    return has_writer(machine) ? clock_unix_ms() : machines[machine].written_ms;
}

/* --- invariants ------------------------------------------------------------------------------ */

void check_writer_starts(const struct sandbox *s) {
    if (sim.machine != sim_standby_primary())
        sim_violated("I39", "task %s starts on an old copy", s->task);
    for (unsigned i = 0; i < sim.machines; i++) {
        if (i != sim.machine && has_writer(i))
            sim_violated("I39", "task %s starts while machine %u still writes", s->task, i + 1);
        if (machines[i].written_ms && !machines[sim.machine].written_ms)
            sim_violated("I37", "task %s starts with an empty volume", s->task);
    }
    machines[sim.machine].written_ms = clock_unix_ms();
}

void check_writer_ends(const struct sandbox *) {
    machines[sim.machine].written_ms = clock_unix_ms();
}

void check_failover(const struct change *c) {
    struct standby b;
    if (c->kind != CHANGE_SWAP) return;
    sim_say("log: %s", c->text);
    if (!str_starts(c->text, "failover of")) return;
    const Orlop__Failover *f = snaps_find_app_swap(&check_truth, "one")->failover;
    const unsigned from = machine_of(f->from);
    const int64_t kept_ms = machines[machine_of(f->to)].written_ms;
    const int64_t last_ms = last_write_ms(from) ? last_write_ms(from) : machines[from].set_aside_ms;
    ensure(standby_of(state_service(&check_truth, "one", "db"), &b));
    if (has_writer(from)) sim_violated("I39", "node %s still writes after the failover", f->from);
    if (!f->loss_known || f->loss_ms > b.policy->max_loss_ms)
        sim_violated("I40", "the failover exceeds `max_loss`");
    if (kept_ms != last_ms && (!f->loss_ms || last_ms > f->copy_unix_ms + (int64_t) f->loss_ms))
        sim_violated("I40", "the failover loses writes after the reported interval");
    if (f->loss_ms && last_capture_ms(kept_ms) < f->copy_unix_ms)
        sim_violated("I40", "the failover loses writes before the reported interval");
}

static struct staged *find_staged(unsigned machine, uint64_t swap) {
    for (size_t i = 0; i < STAGED_MAX; i++)
        if (machines[machine].staged[i].swap == swap) return &machines[machine].staged[i];
    return NULL;
}

int check_standby_rest(struct err *why) {
    const Orlop__Standby *m = snaps_standby(&check_truth, "one", "db");
    if (!m || !m->ready->n_parts || m->ready->unix_ms < clock_unix_ms() - 10000)
        return err_say(why, -EAGAIN, "there is no recent copy");
    const struct staged *ready = find_staged(machine_of(m->node), m->ready->swap);
    if (!ready || ready->begun || ready->written_ms != strtoll(m->ready->parts[0]->tree, NULL, 16))
        return err_say(why, -EAGAIN, "the recorded copy is not staged");
    return map_len(&check_truth.data_diverged) ? err_say(why, -EAGAIN, "an old copy was not saved")
                                               : 0;
}

/* --- the agent's part ------------------------------------------------------------------------ */

static void send_news(struct bus_stream *s, Orlop__CaptureNews__Step step, size_t n_places) {
    Orlop__CaptureNews m = ORLOP__CAPTURE_NEWS__INIT;
    Orlop__CapturedTree volume = ORLOP__CAPTURED_TREE__INIT, none = volume;
    Orlop__CapturedTree *trees[] = {&volume, &none, &none, &none,
                                    &none}; /* containers have no files */
    char id[SNAPS_DIGEST_MAX];
    const int64_t written_ms = last_write_ms(sim.machine);
    ensure(n_places <= array_len(trees));
    m.step = step;
    if (step != ORLOP__CAPTURE_NEWS__STEP__SEALED) {
        (void) bus_send_pb(s, &m.base);
        return;
    }
    snprintf(id, sizeof id, "%064llx", (unsigned long long) written_ms);
    if (written_ms) volume.tree = id;
    const enum sim_role was = sim_as(SIM_WORLD);
    if (written_ms)
        ensure(index_set(&captures, (uint64_t) written_ms, (void *) (intptr_t) clock_unix_ms()) ==
               0);
    sim_as(was);
    m.trees = trees;
    m.n_trees = n_places;
    bus_respond_pb(s, &m.base);
}

static void on_capture_order(void *n_places, struct bus_stream *s, const uint8_t *body,
                             size_t len) {
    SCOPED_ARENA(a, REQUEST_BYTES);
    const Orlop__CaptureOrder *m = arena_unpack(&a, &orlop__capture_order__descriptor, body, len);
    ensure(m);
    send_news(s, (Orlop__CaptureNews__Step) (m->step + 1), (uintptr_t) n_places);
}

static void start_capture(struct bus_stream *s, const Orlop__CaptureRequest *q) {
    static const struct bus_stream_ops ops = {.data = on_capture_order};
    bus_stream_accept(s, &ops, (void *) (uintptr_t) q->n_places);
    send_news(s, ORLOP__CAPTURE_NEWS__STEP__WARM, 0);
}

static int swap_files(const Orlop__NodeSwapRequest *q) {
    struct files *here = &machines[sim.machine];
    struct staged *dir = find_staged(sim.machine, q->id);
    const int64_t tree_ms = strtoll(q->fills[0]->tree, NULL, 16);
    if (q->step == ORLOP__NODE_SWAP_REQUEST__STEP__VERIFY)
        return dir && dir->written_ms == tree_ms ? 0 : -ENODATA;
    if (!dir) dir = find_staged(sim.machine, 0);
    ensure(dir);
    dir->swap = q->id;
    if (q->step == ORLOP__NODE_SWAP_REQUEST__STEP__STAGE) {
        if (q->only_new && !q->fills[0]->was_here && here->written_ms) return -EEXIST;
        if (dir->begun || dir->written_ms == tree_ms) return 0;
        dir->written_ms = sim_chance(30) ? 0 : tree_ms;
        return dir->written_ms ? 0 : -ENOSPC;
    }
    if (has_writer(sim.machine)) return -EBUSY;
    if (q->step == ORLOP__NODE_SWAP_REQUEST__STEP__BACK) {
        if (dir->begun) here->written_ms = here->set_aside_ms;
    } else if (!dir->begun) {
        if (dir->written_ms != tree_ms) sim_violated("I40", "the copy to promote is not staged");
        here->set_aside_ms = here->written_ms;
        here->written_ms = tree_ms;
        dir->begun = true;
        if (sim_chance(100)) return -EIO;
    }
    return 0;
}

static void sweep(const Orlop__NodeSweepRequest *q) {
    for (size_t i = 0; i < STAGED_MAX; i++) {
        struct staged *dir = &machines[sim.machine].staged[i];
        bool named = false;
        for (size_t k = 0; k < q->n_swaps; k++) named |= q->swaps[k] == dir->swap;
        if (!named) *dir = (struct staged){0};
    }
}

static void delete_volume(void) {
    const int64_t written_ms = last_write_ms(sim.machine);
    const Orlop__Snap *m;
    bool saved = !written_ms;
    for (size_t i = 0; (m = snaps_next(&check_truth, &i));)
        saved |= strtoll(m->parts[0]->tree, NULL, 16) == written_ms;
    if (!saved) sim_violated("I40", "a volume that no snapshot has is deleted");
    machines[sim.machine].written_ms = 0;
}

static void send_clock(struct bus_stream *s) {
    Orlop__NodeClock m = ORLOP__NODE_CLOCK__INIT;
    char boot[32];
    snprintf(boot, sizeof boot, "%u-%u", sim.machine, sim_boot);
    m.boot_id = boot;
    m.boottime_ms =
        (uint64_t) clock_mono_ms() + sim_boot * 7919 % 10 * 100000; /* boots are unrelated */
    bus_respond_pb(s, &m.base);
}

bool sim_standby_request(struct bus_stream *s, uint32_t method, const uint8_t *body, size_t len) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, REQUEST_BYTES);
    int r = 0;
    switch (method) {
    case ORLOP__SNAPSHOT_METHOD__NODE_CLOCK:
        send_clock(s);
        return true;
    case ORLOP__SNAPSHOT_METHOD__NODE_CAPTURE:
        start_capture(s, arena_unpack(&a, &orlop__capture_request__descriptor, body, len));
        return true;
    case ORLOP__SNAPSHOT_METHOD__NODE_SWAP:
        r = swap_files(arena_unpack(&a, &orlop__node_swap_request__descriptor, body, len));
        break;
    case ORLOP__SNAPSHOT_METHOD__NODE_SWEEP:
        sweep(arena_unpack(&a, &orlop__node_sweep_request__descriptor, body, len));
        break;
    case ORLOP__METHOD__VOLUME_REMOVE:
        delete_volume();
        break;
    default:
        return false;
    }
    if (r < 0)
        bus_fail(s, r, "a simulated failure");
    else
        bus_respond_pb(s, &empty.base);
    return true;
}

/* A tree's ID is its content, so every node has it. */
/* NOLINTBEGIN(bugprone-reserved-identifier) */
typeof(tree_transfer_begin) __wrap_tree_transfer_begin;
int __wrap_tree_transfer_begin(struct sched *, const struct tree_transfer_request *,
                               struct tree_transfer **, struct err *) {
    return 1;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* --- setup ----------------------------------------------------------------------------------- */

/* The simulated log has a fixed membership, which the state does not know. */
static void record_members(void *leader) {
    Orlop__Member member = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    char name[16];
    member.node = name;
    e.member = &member;
    for (unsigned i = 0; i < sim.schedulers; i++) {
        snprintf(name, sizeof name, "n%u", i + 1);
        ensure(sched_propose_one(leader, ORLOP__ENTRY__WHAT_MEMBER, &e, NULL, NULL) == 0);
    }
}

void sim_standby_begin(void) {
    memset(machines, 0, sizeof machines);
    captures = (struct index){0}; /* the previous run has dropped its heap */
    sim.standby = true;
    ensure(sim_leader());
    for (unsigned i = 0; i < sim.schedulers; i++)
        if (sim_scheds[i] == sim_leader()) sim_at(i);
    sim_after_us(SIM_SCHED, 0, record_members, sim_leader());
}
