// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/internal.h - `struct cluster`, which the files of this folder share. */
#ifndef ORLOP_SCHEDULER_CLUSTER_INTERNAL_H
#define ORLOP_SCHEDULER_CLUSTER_INTERNAL_H

#include "bus.pb-c.h"
#include "copies.h"
#include "pace.h"
#include "proto/identity/identity.h"
#include "proto/identity/seal.h"
#include "scheduler/state/members.h"

enum {
    PEERS_BEAT_MS = 500,
    PEERS_DIAL_MS = 1000, /* a dial that hangs, and a connection that is silent, begin anew */
    PEERS_LED_MS = 300,   /* who leads is heard each 50 ms */
};

/* The standing connections to another scheduler. */
struct peer {
    struct member member;  /* whom we dial, as in the book */
    struct bus_conn *conn; /* NULL: this place is free */
    int64_t since_ms;      /* of the dial, or of its success */
    bool up;
    struct bus_conn *requests; /* a second one, for all but Raft; it ends with the first */
    int64_t requests_ms;       /* of its dial */
    bool hears_askers;         /* it has said so on this connection */
};

/* What the parts tell cluster.c, which knows them all. */
struct cluster_ops {
    void (*peer_up)(struct cluster *c, const struct member *other, struct bus_conn *conn);
    /* Each PEERS_BEAT_MS while there are others: for each that is up, then once. */
    void (*peer_beat)(struct cluster *c, const struct member *other, struct bus_conn *conn);
    void (*beat)(struct cluster *c);
    uv_timer_cb minute; /* once we are a scheduler of a cluster */
};

struct cluster {
    struct sched *sched;
    const struct cluster_ops *ops;
    const struct bus_conn_ops *port_ops; /* who takes the requests that come by our port */
    char dir[PATHS_FULL_MAX];            /* STATE/cluster */
    struct identity *identity;           /* NULL: a cluster of one that nobody can join */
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
    struct list searches; /* fetch.c */
    struct map spreading; /* digest -> struct spread_image: of those that nodes have asked for */
    uint64_t leader;      /* as of the last look */
    bool closing, proposing, dropping;
    bool renewed; /* our certificate, and the CAs that we trust, since the last minute */
    bool removed; /* the others have gone on without us */

    char log_dir[PATHS_FULL_MAX]; /* "" unless we join */
    void (*joined)(void *ctx);
    void *joined_ctx;
    bool asking; /* a request for our id is in flight, to peers[asked_peer] */
    size_t asked_peer;

    struct map notes; /* renew.c: those on their way into the log */
    struct pace renewals;
    struct pace strangers; /* what is asked without a role: join.c, forward.c */

    struct { /* of the leader: the log's next key */
        uint8_t key[SEAL_KEY_LEN];
        char ca[CERT_NAME_MAX + 1]; /* that it comes with */
        size_t open;                /* schedulers that are being told */
        bool failed;
        int told; /* errno of the last refusal that was logged */
    } rekey;
};

#endif
