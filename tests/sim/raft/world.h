// SPDX-License-Identifier: Apache-2.0
/* tests/sim/raft/world.h - up to five stores with the real C-Raft, and the disks, cables and clocks under them.
 *
 * Role     scheduler/raft, base/storelog.c and base/fd.c run as they are. System calls, libuv and the bus are
 *          defined here; events, chance and the heap are those of the whole system's simulator (sim.h). Each machine
 *          has one process, its SIM_SCHED.
 * Thread   one. One seed = one run.
 * See      ../README.md
 */
#ifndef ORLOP_TESTS_SIM_RAFT_WORLD_H
#define ORLOP_TESTS_SIM_RAFT_WORLD_H

#include "scheduler/raft/store.h"
#include "tests/sim/sim.h"

enum { MS = 1000, SECOND = 1000 * MS, ENTRIES_MAX = 1 << 14 };

/* Defines what the product calls in the place of NAME (the linker's --wrap). */
#define WRAP(type, name, ...)                                                                      \
    type wrap_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                        \
    type wrap_##name(__VA_ARGS__)

/* What the log is applied to. */
struct tally {
    uint64_t idx, hash; /* of the last write; of all of them, in their order */
};

struct member {
    uint64_t id;         /* 0: the machine has none */
    bool wanted;         /* in the cluster */
    struct store *store; /* NULL: no process, or one that closes */
    bool joined;         /* its directory is made */
    bool ready;          /* leads, and has applied an entry of its own */
    struct tally tally;
};
extern struct member members[SIM_MACHINES];
#define here (&members[sim.machine])

/* --- main.c */
void *world_alloc(size_t n); /* zeros that outlive the processes, until the run ends */
void world_step(void);
[[noreturn]] void world_leave(void); /* the present event: its process has died */
void world_after(unsigned machine, enum sim_role who, int64_t us, sim_fn fn, void *arg);

/* --- loop.c: libuv, the log's thread, the clock */
void loop_reset(void);
void loop_died(void);
void loop_turn(void);               /* behind each event of a process */
void loop_slow_disk(int64_t us);    /* the thread's next job takes so long */
void clock_drift(unsigned percent); /* 100: true; 0: it stands */
void clock_jump(int64_t us);

/* --- disk.c: one directory */
struct inode;
struct disk_file {
    char name[64];
    struct inode *inode;
};
enum { DISK_FILES = 32 };
struct disk_names {
    struct disk_file v[DISK_FILES];
    unsigned n;
};
void disk_reset(void); /* empty */
const struct disk_names *disk_names(void);
struct inode *disk_find(const char *name);
struct inode *disk_create(const char *name);
void disk_link(const char *from, const char *to, bool move); /* TO NULL: unlink */
uint64_t disk_size(const struct inode *f);
size_t disk_read(const struct inode *f, void *to, size_t n, uint64_t at);
size_t disk_write(struct inode *f, const void *data, size_t n, uint64_t at); /* fewer: full */
bool disk_allocate(struct inode *f, uint64_t size);
void disk_resize(struct inode *f, uint64_t size);
void disk_sync(struct inode *f); /* NULL: the directory */
uint64_t disk_free(void);
void disk_set_free(uint64_t bytes);
void disk_power_cut(void);
void disk_damage(void); /* one byte, behind a power cut */
bool disk_was_damaged(void);
bool disk_repair(void); /* false: nothing was damaged */

/* --- calls.c: the system calls of the process */
enum mishap { MISHAP_KILL = 1, MISHAP_POWER, MISHAP_EIO };
void calls_reset(void);
void calls_died(void);
void calls_arm(enum mishap what, unsigned after); /* so many calls that change the disk; 0: none */
bool calls_have_failed(void);                     /* one of this process */

/* --- cables.c: the bus */
void cables_reset(void);
void cables_dial(void); /* whoever can reach somebody now */
void cables_died(void);
void cables_set(unsigned from, unsigned to, bool out);
void cables_break(unsigned from, unsigned to); /* that connection */

/* --- member.c: a process, and what a scheduler does with its store */
void members_reset(void);
void member_new(void);   /* on this machine, with an empty disk */
void member_scrap(void); /* for good */
void member_start_after(int64_t us);
void member_die(bool power); /* it is started again, some time */
void member_close(void);     /* likewise */
void member_write(void);
void member_read(void);
void member_arrange(void); /* one step towards the members that are wanted */
bool member_is_arranged(void);
void member_hand_over(void);
void member_recover(void);

/* --- check.c: what no process knows */
void check_reset(void);
uint32_t check_new_write(void);
void check_applied(uint64_t idx, uint32_t write);
void check_restored(uint64_t idx);
void check_answered(uint32_t write, int status, uint64_t idx);
uint64_t check_acknowledged(void); /* the highest index */
uint64_t check_committed(void);
void check_read(uint64_t acknowledged);
void check_leads(uint64_t term);
void check_started(void);
void check_new_member(void);
bool check_has_stored_all(void); /* that is committed */
void check_recovery(void);

/* --- shadow.c: what each log has */
void shadow_stands(void);  /* for election */
void shadow_commits(void); /* an entry that nobody has applied yet */

/* --- chaos.c */
void chaos_run(uint64_t seed, unsigned steps);
/* Moments at which a fault hurts most. */
void chaos_leader_acts(void);
void chaos_started(void);
void chaos_rare_call(unsigned permille);
bool chaos_large_write(void);
extern size_t chaos_snapshot_bytes;

#endif
