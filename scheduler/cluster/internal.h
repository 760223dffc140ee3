// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/internal.h - what cluster.c, peers.c, members.c and forward.c share. */
#ifndef ORLOP_SCHEDULER_CLUSTER_INTERNAL_H
#define ORLOP_SCHEDULER_CLUSTER_INTERNAL_H

#include "bus.pb-c.h"
#include "cluster.h"
#include "copies.h"
#include "pace.h"
#include "proto/identity/identity.h"
#include "proto/identity/seal.h"
#include "scheduler/state/members.h"
#include "spread.h"

enum {
    PEERS_BEAT_MS = 500,
    PEERS_DIAL_MS = 1000, /* a dial that hangs, and a connection that is silent, begin anew */
    PEERS_LED_MS = 300,   /* who leads is heard each 50 ms */
};

/* A standing connection to another scheduler. */
struct peer {
    struct member member;  /* whom we dial, as in the book */
    struct bus_conn *conn; /* NULL: this place is free */
    int64_t since_ms;      /* of the dial, or of its success */
    bool up;
};

struct cluster {
    struct sched *sched;
    char dir[PATHS_FULL_MAX];  /* STATE/cluster */
    struct identity *identity; /* NULL: a cluster of one that nobody can join */
    struct bus_listener *listener;
    char address[sizeof((struct member *) 0)->address]; /* where others find us */
    /* Who there is: the replicated table, or the file while that is newer. */
    struct member book[STATE_MEMBERS_MAX];
    size_t n_book;
    uint64_t book_idx;
    struct peer peers[STATE_MEMBERS_MAX];
    uv_timer_t beat;   /* runs while there are others */
    uv_timer_t minute; /* ca_turn, in a cluster */
    struct sched_waiter waiter;
    struct copies copies;
    struct spread spread;
    uint64_t leader; /* as of the last look */
    bool closing, proposing, dropping;
    bool removed; /* the others have gone on without us */

    char log_dir[PATHS_FULL_MAX]; /* "" unless we join */
    void (*joined)(void *ctx);
    void *joined_ctx;
    bool asking;

    struct pace renewals;

    struct { /* of the leader: the log's next key */
        uint8_t key[SEAL_KEY_LEN];
        char ca[CERT_NAME_MAX + 1]; /* that it comes with */
        size_t open;                /* schedulers that are being told */
        bool failed;
    } rekey;
};

const char *cluster__name(const struct cluster *c); /* of this node */
const struct member *cluster__find(const struct cluster *c, uint64_t id, const char *node);
bool cluster__is_joining(const struct cluster *c);
void cluster__follow_table(struct cluster *c); /* the schedulers that the state has */
void cluster__take_members(struct cluster *c, const Orlop__Members *m);

/* peers.c */
void peers_sync(struct cluster *c); /* dial who is in the book, hang up on who is not */
/* Another one leads now: what was passed on to the last one, and is not heard any more, is asked again. */
void peers_follow(struct cluster *c);
void peers_connect(struct cluster *c); /* the log is open: those that are up are Raft's */
void peers_close(struct cluster *c);
struct bus_conn *peers_conn(const struct cluster *c, uint64_t id); /* NULL: it is not up */

/* rekey.c: the next step towards another key of the log, after entries were applied and each minute. */
void rekey_turn(struct cluster *c);

/* members.c */
void members_turn(struct cluster *c); /* as leader: the next step */
/* Say to OTHER who and where we are, or ask it for a number. */
void members_greet(struct cluster *c, const struct member *other, struct bus_conn *conn);
bool members_have_moved(const struct cluster *c); /* the book does not have our address */

#endif
