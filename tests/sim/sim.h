// SPDX-License-Identifier: Apache-2.0
/* tests/sim/sim.h - a cluster in one process: time, chance, processes that may die at any event.
 *
 * Role     the product's own objects (scheduler loop, sessions, apply, plan; agent session, store,
 *          reconcile, actions, keeper link) are linked as they are; what they stand on (libuv, bus,
 *          clock, heap, disk, keeper, network) is defined here instead, under the same names.
 * Thread   one. One seed = one run: nothing asks the machine for anything.
 * Owns     every byte that a simulated process allocates: SIGKILL frees them without a word.
 * See      README.md
 */
#ifndef ORLOP_TESTS_SIM_H
#define ORLOP_TESTS_SIM_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/list.h"

/* The machines have an agent, a keeper, disks and a kernel each; the first ones have a scheduler too.
 * What happens at one, and all that follows from it, happens with sim.machine set to it. */
#ifndef SIM_MACHINES
#define SIM_MACHINES 3
#endif

/* Who runs, allocates and dies. The world is what does not: keeper's sandboxes, disks, clients. */
enum sim_role { SIM_WORLD, SIM_AGENT, SIM_SCHED };

struct sim_process {
    struct list blocks; /* of the heap */
    uint64_t life;      /* raised by its death: events of an earlier one are void */
    bool up;
    int64_t paused_until_us; /* it stands still: what would happen to it happens then */
};

struct sim {
    uint64_t seed, random, events, order;
    int64_t now_us;
    enum sim_role who;
    unsigned machine, machines;                         /* the present one; how many there are */
    unsigned schedulers;                                /* one, or three */
    struct sim_process processes[1 + 2 * SIM_MACHINES]; /* SIM_PROCESS */
    bool jobs;        /* a leader looks at the clock each second: that costs events */
    unsigned release; /* the number of the last release with a canary stage; 0: this run has none */
    bool standby;     /* this run has a service with a standby */
    bool verbose;
    struct buf *story; /* golden traces: what is said goes here */
    /* What may happen by itself; all off: every delay is one millisecond, nothing fails. */
    bool chaos; /* delays, failing calls, full disks, crashes of workloads */
    bool lossy; /* messages of a session are lost, doubled, overtaken */
    /* Golden traces: a call fails for as long as it says. */
    bool disk_full, view_fails[SIM_MACHINES];
    int64_t stuck_until_us[SIM_MACHINES]; /* its agent cannot apply updates */
    bool stuck_on_disk; /* because it cannot store them; or its proxy does not respond */
    const char *naive;  /* what the simulated keeper or disk does wrong: a proof that checks fire */
};
extern struct sim sim;
#define SIM_PROCESS(who)                                                                           \
    (&sim.processes[(who) == SIM_WORLD   ? 0                                                       \
                    : (who) == SIM_AGENT ? 1 + sim.machine                                         \
                                         : 1 + SIM_MACHINES + sim.machine])

/* engine.c */
struct sim_event;
typedef void (*sim_fn)(void *arg);
void sim_reset(uint64_t seed);
struct sim_event *sim_after_us(enum sim_role who, int64_t us, sim_fn fn, void *arg);
void sim_cancel(struct sim_event *e);
bool sim_step(void); /* the next event; false: there is none */
int64_t sim_next_us(void);
void sim_run_until_us(int64_t us);
uint32_t sim_below(uint32_t n);
bool sim_chance(uint32_t permille); /* never without chaos */
/* MIN..MAX under chaos, most of them near MIN; else MIN or 1 ms, whichever is more. */
int64_t sim_delay_us(int64_t min_us, int64_t max_us);
enum sim_role sim_as(enum sim_role who); /* the one before */
unsigned sim_at(unsigned machine);       /* likewise */
bool sim_is_paused(enum sim_role who);
bool sim_is_naive(const char *what);

/* heap.c */
void sim_heap_init(void);
void sim_heap_drop(struct sim_process *p);

/* log.c: SAY is for golden traces and people, TRACE for people. */
void sim_say(const char *fmt, ...) printf_like(1, 2);
void sim_trace(const char *fmt, ...) printf_like(1, 2);
/* A check did not hold: prints NAME ("I1 ..."), seed, and ends the process with 1. */
[[noreturn]] void sim_violated(const char *name, const char *fmt, ...) printf_like(2, 3);

/* disk.c, raft.c */
void sim_raft_reset(void);
void sim_raft_look(void);       /* who hears whom has changed: there may be an election */
struct sched *sim_leader(void); /* NULL: none leads */
void sim_disk_reset(void);
void sim_disk_power_loss(void);
void sim_disk_new_store(void);  /* the agent's store is gone */
void sim_disk_sched_died(void); /* before its heap goes: what is in flight may be written */

/* uv.c */
void sim_uv_reset(void);

/* bus.c */
struct bus_conn;
struct bus_conn_ops;
void sim_bus_reset(void);
/* The scheduler of machine TO, for ever. */
struct bus_conn *sim_dial(enum sim_role who, unsigned to, const struct bus_conn_ops *ops,
                          void *ctx);
void sim_bus_role_died(enum sim_role who);
uint64_t
sim_message_idx(void); /* what had been applied by the scheduler that sent the present one */
void sim_link_break(enum sim_role who); /* WHO's connections to the scheduler */
void sim_link_cut(bool cut);            /* the agent cannot dial */
/* The machine's cable: nobody hears it; it hears nobody. */
void sim_unplug(bool mute, bool deaf);
void sim_pause(enum sim_role who, int64_t us); /* it stands still */
bool sim_hears(unsigned machine, unsigned other);
enum sim_hold { SIM_HOLD_NONE, SIM_HOLD_DOWN, SIM_HOLD_UP };
void sim_link_hold(enum sim_hold which);      /* golden traces: messages of that way wait */
void sim_link_drop_next(bool up, unsigned n); /* the next N Applied, or Wanted, are lost */

/* keeper.c */
void sim_lease_reset(void); /* lease.c */
void sim_keeper_reset(void);
void sim_keeper_client_reset(void);
void sim_keeper_start(void);
void sim_keeper_die(bool anchor_too);
bool sim_keeper_up(void);
void sim_keeper_reboot(void);
void sim_keeper_hold(bool hold);
/* End the newest sandbox of TASK, wherever it is; false: none lives. */
bool sim_sandbox_exit(const char *task, int wait_status);
size_t sim_sandboxes_living(void);
bool sim_sandbox_lives(const char *task); /* anywhere */
const char *sim_sandbox_random(void);

/* agent.c, sched.c */
struct agent;
struct sched;
extern struct agent *sim_agents[SIM_MACHINES]; /* NULL: it does not run */
#define sim_agent (sim_agents[sim.machine])
extern struct sched *sim_scheds[SIM_MACHINES]; /* likewise */
#define sim_sched (sim_scheds[sim.machine])
void sim_agent_start(void);
void sim_agent_die(void);
void sim_agent_stop(bool halt); /* SIGTERM, SIGUSR1 */
bool sim_agent_halting(void);
bool sim_agent_ending(void); /* it halts, or leaves its tasks running */
void sim_places_reset(void);
void sim_sched_start(void);
void sim_sched_die(void);
extern unsigned sim_boots[SIM_MACHINES]; /* what the kernel's boot id is made of */
#define sim_boot (sim_boots[sim.machine])

/* standby.c */
struct bus_stream;
void sim_standby_begin(void); /* needs a leader */
/* Serves an agent's request about the files of the volume. False: METHOD is no such request. */
bool sim_standby_request(struct bus_stream *s, uint32_t method, const uint8_t *body, size_t len);
unsigned sim_standby_primary(void); /* the machine */

/* client.c, reads.c */
void sim_client_reset(void);
void sim_reads_reset(void);
void sim_client_write(char *line); /* "apply APP ...", "scale ...": see README */
void sim_snapshot_or_restore(void);
bool sim_client_idle(void);

#endif
