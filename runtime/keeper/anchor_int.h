// SPDX-License-Identifier: Apache-2.0
/* Supervisor internals, shared by anchor.c, roles.c (supervised processes) and anchor_fdstore.c (descriptor store). */
#ifndef ORLOP_KEEPER_ANCHOR_INT_H
#define ORLOP_KEEPER_ANCHOR_INT_H

#include <stdint.h>
#include <sys/types.h>

#include "anchor.h"
#include "lease.h"
#include "loop.h"
#include "outq.h"
#include "proto/base/map.h"
#include "proto/base/paths.h"
#include "records.h"

enum {
    ROLE_BACKOFF_MIN_MS = 100,
    ROLE_BACKOFF_MAX_MS = 5000,
    ROLE_STEADY_MS = 10000, /* uptime that resets the back-off */
    ROLE_LOG_MAX = 4 << 20, /* bytes; a larger log is truncated */
    ROLE_TRIM_MS = 60000,
    ANCHOR_STOP_MS = 10000, /* then SIGKILL (never the keeper) */
    ANCHOR_USR1_MS = 1000,  /* a restarted agent has its handler by then */
    ANCHOR_DRAIN_TRIES = 3, /* agent exits before the drain is abandoned */
    HELD_RETRY_MS = 10,
    LEASE_AGAIN_MS = 1000,
    HELD_QUEUE_MAX = 8 << 20,
};

enum role_id { ROLE_KEEPER, ROLE_PROXY, ROLE_SCHEDULER, ROLE_AGENT, ROLE_HTTP, ROLE__COUNT };

struct role { /* a supervised process */
    const char *name;
    char **argv;      /* NULL: not wanted */
    const char *file; /* "/proc/self/exe", or orlop's path */
    pid_t pid;        /* 0: does not run */
    bool child;       /* watched by SIGCHLD; an adopted process by pidfd */
    struct loop_source pidfd;
    int64_t started_ms, next_start_ms, backoff_ms;
    unsigned restarts;
};

enum anchor_phase { ANCHOR_RUNNING, ANCHOR_DRAINING /* SIGUSR1 */, ANCHOR_STOPPING };

struct anchor {
    struct paths paths;
    struct loop loop;
    struct loop_source signals;
    struct records records;
    struct role roles[ROLE__COUNT];
    struct loop_source keeper; /* hold.sock */
    struct outq to_keeper;
    struct lease *lease;    /* opened lazily */
    bool leased;            /* a held container depends on the lease */
    int64_t lease_check_ms; /* the next check, once the lease has expired */
    struct map held;        /* FIFO's name -> struct held */
    int64_t next_connect_ms;
    int64_t next_trim_ms;
    int64_t now_ms;
    int64_t deadline_ms; /* of DRAINING's reminder, or of STOPPING */
    int64_t reap_ms;     /* when to reap what was left over */
    int phase;
    unsigned drain_failures;
    bool stop_keeper; /* the shutdown includes the keeper */
    bool ready;       /* systemd was told */
    bool compared;    /* the keeper's executable was checked for an upgrade */
    bool end;
    int exit_code;
};

/* roles.c */
void anchor__roles_init(struct anchor *a, const struct anchor_config *cfg);
void anchor__roles_adopt(struct anchor *a); /* finds running processes by their locks */
void anchor__roles_turn(struct anchor *a);  /* start what is due */
int64_t anchor__roles_deadline_ms(const struct anchor *a);
void anchor__role_signal(struct anchor *a, enum role_id id, int sig);
void anchor__role_ended(struct anchor *a, struct role *r,
                        int wait_status); /* anchor.c decides more */
struct role *anchor__role_of_child(struct anchor *a, pid_t pid);
void anchor__on_role_end(struct anchor *a, enum role_id id, int wait_status); /* anchor.c */

/* anchor_fdstore.c */
void anchor__fdstore_turn(struct anchor *a);     /* connect to the keeper when it is time */
void anchor__fdstore_rest(struct anchor *a);     /* drains a dead keeper's messages */
void anchor__fdstore_farewell(struct anchor *a); /* tells the keeper not to restart the anchor */
void anchor__lease_turn(struct anchor *a);       /* kills leased containers on expiry */
int64_t anchor__lease_deadline_ms(const struct anchor *a);

#endif
