// SPDX-License-Identifier: Apache-2.0
/* The descriptor store protocol: fixed-size records, some with a descriptor.
 * Keeper to anchor (supervisor), on RUN/hold.sock, where the keeper listens:
 * - HOLD name +fd: keep this open
 * - DROP name: close it
 * - LEASE name: kill this pidfd when the lease expires (lease.h)
 * - ASK name: return a copy of a terminal master
 * - SYNC: all descriptors have been sent
 * Anchor to keeper:
 * - GIVE name +fd: answers ASK; if none precedes SYNCED, the terminal is lost
 * - SYNCED: answers SYNC; known exits are recorded
 * - FAREWELL: deliberate exit, do not restart
 * - UPGRADE +fd: exec this file (after SYNC)
 * FIFOs are reopened by name and pidfds are not returned.
 * On RUN/names.sock the agent parks its DNS sockets, unread, in one connection. Its first record is ASK, answered by
 * GIVE with the previous agent's connection if any, or HOLD to discard that. Later records carry sockets for the
 * next agent. */
#ifndef ORLOP_RUNTIME_KEEPER_FDSTORE_H
#define ORLOP_RUNTIME_KEEPER_FDSTORE_H

#include <stdint.h>

enum fdstore_op {
    FDSTORE_UNSET,
    FDSTORE_HOLD,
    FDSTORE_DROP,
    FDSTORE_SYNC,
    FDSTORE_FAREWELL,
    FDSTORE_UPGRADE,
    FDSTORE_SYNCED,
    FDSTORE_ASK,
    FDSTORE_GIVE,
    FDSTORE_LEASE
};
enum { FDSTORE_NAME_MAX = 124, FDSTORE_MAGIC = 0x3248524f /* "ORH2" */ };

#define FDSTORE_PROCESS                                                                            \
    ".pid" /* how the name of a pidfd ends; FIFOs are ATTEMPT.out and ATTEMPT.err */
#define FDSTORE_TERMINAL ".tty"
#define FDSTORE_NAMES "names" /* the connection of the agent's nameserver */

struct fdstore_record {
    uint32_t magic;
    uint32_t op;
    union {
        uint64_t start_ticks; /* HOLD: identifies a pidfd's process, which may already be reaped */
        uint32_t lease_extra_ms; /* LEASE */
    };
    int32_t pid;
    char name[FDSTORE_NAME_MAX];
};

#endif
