// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/store.h: the log that a majority has, and who thinks that it leads. C-Raft itself is not
 * simulated, but what it promises: what was acknowledged is there whoever dies, what was in flight may be. One
 * that was cut off, or stood still, goes on believing that it leads until it hears otherwise; who follows is
 * behind. Snapshots come often, so that each run restores some. */
#include <errno.h>
#include <string.h>

#include "check.h"
#include "proto/base/mem.h"
#include "scheduler/raft/store.h"
#include "sim.h"

struct entry {
    struct list node;
    uint64_t idx;
    size_t len;
    uint8_t data[];
};

enum { NOBODY = -1 };

static struct {
    struct list entries;
    uint64_t last_idx, snapshot_idx, term, every;
    uint8_t *snapshot;
    size_t snapshot_len;
    int leader; /* whom a majority follows */
    struct sim_event *election;
} raft;

struct proposal {
    struct list node;
    store_cb cb;
    void *ctx;
    uint64_t idx; /* once it is committed */
    size_t len;
    uint8_t data[];
};

struct store {
    const struct store_ops *ops;
    void *ctx;
    struct list queue, flight;
    struct sim_event *step;   /* what comes next for the flight */
    struct sim_event *follow; /* others' entries are on their way */
    bool sent; /* the flight, to a majority: it may be committed whatever happens here */
    bool leading;
    uint64_t term, applied;
};
static struct store *running[SIM_MACHINES];
#define running_here (running[sim.machine])

void sim_raft_reset(void) {
    memset(&raft, 0, sizeof raft);
    memset(running, 0, sizeof running);
    list_init(&raft.entries);
    raft.leader = NOBODY;
    raft.every = sim.chaos ? 5 + sim_below(120) : STORE_SNAPSHOT_ENTRIES;
}

struct sched *sim_leader(void) {
    return raft.leader == NOBODY ? NULL : sim_scheds[raft.leader];
}

/* --- who hears whom -------------------------------------------------------------------------- */

static bool is_awake(unsigned machine) {
    unsigned was = sim_at(machine);
    bool awake = running_here && !sim_is_paused(SIM_SCHED);
    sim_at(was);
    return awake;
}

static bool has_majority(unsigned machine) {
    unsigned n = 0;
    for (unsigned i = 0; i < sim.schedulers; i++)
        n += is_awake(i) && sim_hears(i, machine) && sim_hears(machine, i);
    return is_awake(machine) && 2 * n > sim.schedulers;
}

/* --- the log --------------------------------------------------------------------------------- */

static void trim(void) {
    while (!list_empty(&raft.entries)) {
        struct entry *e = list_entry(raft.entries.next, struct entry, node);
        if (e->idx > raft.snapshot_idx) return;
        list_del(&e->node);
        mem_free(e);
    }
}

static void take_snapshot(struct store *s) {
    if (s->applied - raft.snapshot_idx < raft.every) return;
    uint8_t *data;
    size_t len;
    if (s->ops->snapshot(s->ctx, &data, &len) < 0) return;
    enum sim_role was = sim_as(SIM_WORLD);
    mem_free(raft.snapshot);
    raft.snapshot = mem_dup(data, len);
    raft.snapshot_len = len;
    raft.snapshot_idx = s->applied;
    trim();
    sim_as(was);
    mem_free(data);
}

static void commit(struct proposal *p) {
    enum sim_role was = sim_as(SIM_WORLD);
    struct entry *e = mem_alloc(sizeof *e + p->len);
    *e = (struct entry){.idx = ++raft.last_idx, .len = p->len};
    memcpy(e->data, p->data, p->len);
    list_add_tail(&raft.entries, &e->node);
    p->idx = e->idx;
    check_committed(e->idx, e->data, e->len);
    sim_as(was);
}

/* Nobody here will learn what became of the flight. */
static void leave_flight(struct store *s) {
    if (!s->sent || (sim.chaos && sim_below(2))) return;
    list_each (it, &s->flight) {
        struct proposal *p = list_entry(it, struct proposal, node);
        if (!p->idx) commit(p);
    }
    s->sent = false;
}

/* --- applying -------------------------------------------------------------------------------- */

static void answer(struct proposal *p, int status) {
    list_del(&p->node);
    if (status == 0)
        check_applied(p->idx, p->data, p->len);
    else
        check_refused(p->data, p->len);
    if (p->cb) p->cb(p->ctx, status, status == 0 ? p->idx : 0);
    mem_free(p);
}

static void answer_all(struct list *l, int status) {
    while (!list_empty(l)) answer(list_entry(l->next, struct proposal, node), status);
}

static void catch_up(struct store *s) {
    if (s->applied < raft.snapshot_idx) {
        ensure(s->ops->restore(s->ctx, raft.snapshot_idx, raft.snapshot, raft.snapshot_len) == 0);
        s->applied = raft.snapshot_idx;
    }
    list_each (it, &raft.entries) {
        struct entry *e = list_entry(it, struct entry, node);
        if (e->idx <= s->applied) continue;
        s->ops->apply(s->ctx, e->idx, e->data, e->len);
        s->applied = e->idx;
        if (list_empty(&s->flight)) continue;
        struct proposal *p = list_entry(s->flight.next, struct proposal, node);
        if (p->idx == e->idx) answer(p, 0);
    }
}

static void stop_leading(struct store *s) {
    if (!s->leading) return;
    s->leading = false;
    sim_cancel(s->step);
    s->step = NULL;
    answer_all(&s->flight, -ECONNABORTED);
    answer_all(&s->queue, -ECONNABORTED);
    s->ops->leading(s->ctx, false, s->term);
}

static void follow(void *arg) {
    struct store *s = arg;
    s->follow = NULL;
    if (raft.leader == (int) sim.machine) return;
    bool hears = raft.leader != NOBODY && sim_hears(sim.machine, (unsigned) raft.leader);
    /* It hears of the newer one, or has heard nobody for too long. */
    if (s->leading && (hears || !sim_is_naive("old-leader"))) stop_leading(s);
    if (hears) catch_up(s);
}

static void tell_followers(int64_t at_most_us) {
    unsigned was = sim.machine;
    for (unsigned i = 0; i < sim.schedulers; i++) {
        struct store *s = running[i];
        if (!s || s->follow || (int) i == raft.leader) continue;
        sim_at(i);
        s->follow = sim_after_us(SIM_SCHED, sim_delay_us(1000, at_most_us), follow, s);
    }
    sim_at(was);
}

/* --- leadership ------------------------------------------------------------------------------ */

static void elected(void *arg) {
    struct store *s = arg;
    if (raft.leader != (int) sim.machine || s->leading) return;
    if (sim.schedulers > 1) sim_say("the scheduler of machine %u leads", sim.machine + 1);
    s->leading = true;
    s->term = raft.term;
    raft.last_idx++; /* raft's own entry */
    /* It has all of the log, and need not have applied it. */
    if (!sim.chaos || s->applied < raft.snapshot_idx || sim_below(2)) catch_up(s);
    s->ops->leading(s->ctx, true, s->term);
}

static int choose(void) {
    unsigned first = sim.chaos ? sim_below(sim.schedulers) : 0;
    for (unsigned i = 0; i < sim.schedulers; i++)
        if (has_majority((first + i) % sim.schedulers)) return (int) ((first + i) % sim.schedulers);
    return NOBODY;
}

static void elect(void *arg) {
    (void) arg;
    raft.election = NULL;
    if (raft.leader != NOBODY && has_majority((unsigned) raft.leader)) {
        tell_followers(300000); /* who was away */
        return;
    }
    if (raft.leader != NOBODY && running[raft.leader]) leave_flight(running[raft.leader]);
    raft.leader = choose();
    raft.term++;
    tell_followers(2000000);
    if (raft.leader == NOBODY) {
        sim_raft_look(); /* one that stands still goes on without a word */
        return;
    }
    unsigned was = sim_at((unsigned) raft.leader);
    sim_after_us(SIM_SCHED, sim_delay_us(1000, 800000), elected, running_here);
    sim_at(was);
}

void sim_raft_look(void) {
    if (sim.schedulers > 1 && !raft.election)
        raft.election = sim_after_us(SIM_WORLD, sim_delay_us(1000000, 2500000), elect, NULL);
}

void sim_disk_sched_died(void) {
    struct store *s = running_here;
    if (s) leave_flight(s);
    running_here = NULL;
    if (raft.leader == (int) sim.machine) raft.leader = NOBODY;
    sim_raft_look();
}

/* --- proposals ------------------------------------------------------------------------------- */

static void begin(void *arg);

static void next(struct store *s, int64_t us, sim_fn fn) {
    s->step = sim_after_us(SIM_SCHED, us, fn, s);
}

static void next_flight(struct store *s) {
    s->step = NULL;
    if (!list_empty(&s->queue)) next(s, 0, begin);
}

static void apply_all(void *arg) {
    struct store *s = arg;
    catch_up(s);
    take_snapshot(s);
    tell_followers(500000);
    next_flight(s);
}

static void written(void *arg) {
    struct store *s = arg;
    if (raft.leader != (int) sim.machine || !has_majority(sim.machine)) {
        next(s, 100000, written); /* or it stops leading */
        return;
    }
    list_each (it, &s->flight) commit(list_entry(it, struct proposal, node));
    s->sent = false;
    next(s, sim_delay_us(10, 3000), apply_all);
}

static void begin(void *arg) {
    struct store *s = arg;
    while (!list_empty(&s->queue)) {
        struct list *p = s->queue.next;
        list_del(p);
        list_add_tail(&s->flight, p);
    }
    if (sim_chance(10)) { /* the disk is full */
        answer_all(&s->flight, -ENOSPC);
        next_flight(s);
        return;
    }
    s->sent = raft.leader == (int) sim.machine && has_majority(sim.machine);
    next(s, sim_delay_us(200, 300000), written);
}

int store_propose(struct store *s, const uint8_t *data, size_t len, store_cb cb, void *ctx) {
    if (!s->leading) return -ECONNABORTED;
    struct proposal *p = mem_zalloc(sizeof *p + len);
    *p = (struct proposal){.cb = cb, .ctx = ctx, .len = len};
    memcpy(p->data, data, len);
    list_add_tail(&s->queue, &p->node);
    check_proposed(p->data, len);
    if (!s->step) next(s, 0, begin);
    return 0;
}

void store_when_drained(struct store *s, store_drained_cb cb, void *ctx) {
    const bool tenants_are_simulated = false;
    (void) s, (void) cb, (void) ctx;
    ensure(tenants_are_simulated);
}

bool store_disk_reserve_is_low(const struct store *s) {
    (void) s;
    return false;
}

int store_propose_using_disk_reserve(struct store *s, const uint8_t *data, size_t len, store_cb cb,
                                     void *ctx) {
    return store_propose(s, data, len, cb, ctx);
}

struct question {
    struct store *store;
    void (*cb)(void *ctx, int status);
    void *ctx;
};

static void confirmed(void *arg) {
    struct question *q = arg;
    bool leads = q->store->leading && raft.leader == (int) sim.machine && has_majority(sim.machine);
    q->cb(q->ctx, leads || sim_is_naive("old-leader") ? 0 : -EAGAIN);
    mem_free(q);
}

int store_confirm_leadership(struct store *s, void (*cb)(void *ctx, int status), void *ctx) {
    if (!s->leading) return -EAGAIN;
    struct question *q = mem_alloc(sizeof *q);
    *q = (struct question){s, cb, ctx};
    sim_after_us(SIM_SCHED, sim.schedulers > 1 ? sim_delay_us(100, 200000) : 0, confirmed, q);
    return 0;
}

/* --- life ------------------------------------------------------------------------------------ */

/* The simulated log takes its snapshots at random. */
void store_request_snapshot(struct store *) {
}

int store_open(uv_loop_t *loop, const char *dir, const struct store_ops *ops, void *ctx,
               struct store **ret, struct err *err) {
    (void) loop;
    (void) dir;
    (void) err;
    struct store *s = mem_zalloc(sizeof *s);
    *s = (struct store){.ops = ops, .ctx = ctx};
    list_init(&s->queue);
    list_init(&s->flight);
    *ret = running_here = s;
    catch_up(s);
    if (sim.schedulers > 1) {
        sim_raft_look();
        return 0;
    }
    raft.leader = 0;
    raft.term = 1;
    sim_after_us(SIM_SCHED, sim_delay_us(1000, 800000), elected, s);
    return 0;
}

bool store_is_recovering(const struct store *s) {
    (void) s;
    return false;
}

void store_finish_recovery(struct store *s) {
    (void) s;
}

uint64_t store_id(const struct store *s) {
    (void) s;
    return 1 + sim.machine;
}

bool store_is_leader(const struct store *s) {
    return s->leading;
}

uint64_t store_last_applied(const struct store *s) {
    return s->applied;
}

void store_get_membership_status(struct store *s, struct store_view *ret) {
    (void) s;
    *ret = (struct store_view){0};
}

void store_close(struct store *s, void (*done)(void *ctx), void *ctx) {
    (void) s;
    done(ctx);
}
