// SPDX-License-Identifier: Apache-2.0
/* `struct cluster`, private to this directory. */
#ifndef ORLOP_SCHEDULER_CLUSTER_INTERNAL_H
#define ORLOP_SCHEDULER_CLUSTER_INTERNAL_H

#include "bus.pb-c.h"
#include "cert_limit.h"
#include "proto/identity/identity.h"
#include "proto/identity/seal.h"
#include "scheduler/core/sched.h"
#include "scheduler/state/identity/members.h"

enum {
    PEERS_BEAT_MS = 500,
    PEERS_DIAL_MS = 1000, /* timeout for connecting and for idle connections */
    PEERS_LED_MS = 300,   /* the leader sends a heartbeat every 50 ms */
};

/* The persistent connections to another scheduler. */
struct peer {
    struct member member;  /* copied from the member list */
    struct bus_conn *conn; /* NULL: unused slot */
    int64_t since_ms;      /* when connecting began, or succeeded */
    bool up;
    struct bus_conn *requests; /* for non-Raft traffic; closed with CONN */
    int64_t requests_ms;       /* when connecting `requests` began */
    uint32_t state_version;    /* from its hello; 0: none yet */
    bool too_old;              /* Raft does not get CONN */
};

/* Callbacks into cluster.c. */
struct cluster_ops {
    void (*peer_up)(struct cluster *c, const struct member *other, struct bus_conn *conn);
    /* Every PEERS_BEAT_MS while there are peers: peer_beat for each connected one, then beat. */
    void (*peer_beat)(struct cluster *c, const struct member *other, struct bus_conn *conn);
    void (*beat)(struct cluster *c);
    timer_fn *minute; /* once we are a scheduler of a cluster */
};

struct cluster {
    struct sched *sched;
    const struct cluster_ops *ops;
    const struct bus_conn_ops *port_ops; /* serves the cluster port */
    char dir[PATHS_FULL_MAX];            /* STATE/cluster */
    struct identity *identity;           /* NULL before `orlop init` */
    struct bus_listener *listener;
    char address[sizeof((struct member *) 0)->address]; /* advertised address */
    /* The member list: from the state, or from the file while that is newer. */
    struct member book[STATE_MEMBERS_MAX];
    size_t n_book;
    uint64_t book_idx; /* log index of that list */
    struct peer peers[STATE_MEMBERS_MAX];
    struct timer beat;   /* runs while there are peers */
    struct timer minute; /* ca_renew_and_continue_rotation, in a cluster */
    struct sched_waiter waiter;
    uint64_t leader;                   /* the leader's Raft ID at the last check */
    bool closing, proposing, dropping; /* dropping: removal of the old CA is proposed */
    bool renewed;                      /* certificate and CAs were refreshed in this minute */
    bool removed;                      /* this scheduler was removed from the cluster */

    char log_dir[PATHS_FULL_MAX]; /* "" unless we join */
    void (*joined)(void *ctx);
    void *joined_ctx;
    bool asking; /* a request for our id is in flight, to peers[asked_peer] */
    size_t asked_peer;

    struct map notes; /* renew.c: pending proposals */
    struct cert_limit renewals;
    struct cert_limit strangers; /* unauthenticated requests: join.c, forward.c */

    struct { /* on the leader: the next log encryption key */
        uint8_t key[SEAL_KEY_LEN];
        char ca[CERT_NAME_MAX + 1]; /* the CA that it belongs to */
        size_t open;                /* pending LOG_KEY requests */
        bool failed;
        int told; /* errno of the last refusal that was logged */
    } rekey;
};

#endif
