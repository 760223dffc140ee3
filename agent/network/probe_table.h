// SPDX-License-Identifier: Apache-2.0
/* Decides which nodes to probe, and which paths have failed. No I/O and no clock: time is counted in rounds, so a
 * stall of this node does not look like packet loss. A round's work does not depend on the number of peers.
 *
 *   idle --its turn--> pending --PROBE_LIMIT lost probes--> failed
 *     ^------------------+---------- full-size response ------+
 *
 * Routine probes are small, because full-size ones would be most of an idle node's traffic. Each peer also gets a size
 * check, whose period is PROBE_SIZE_LAG_ROUNDS longer than that of the turns. An MTU fault is still found as soon as a
 * blocked path: while small probes pass, several full-size ones are sent per round, so PROBE_LIMIT is reached sooner.
 */
#ifndef ORLOP_AGENT_NETWORK_PROBE_TABLE_H
#define ORLOP_AGENT_NETWORK_PROBE_TABLE_H

#include "agent.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/list.h"

enum {
    PROBE_BATCH = 4, /* idle peers per round, and as many failed ones */
    PROBE_PENDING_MAX = 16,
    PROBE_SIZE_LAG_ROUNDS = 3,
    PROBE_SIZE_RETRIES = 2, /* additional full-size probes in a round in which a small one passed */
    PROBE_LIMIT = 12, /* with 10 % loss each way, 2 in a billion probes fail this often in a row */
};

/* In order of increasing thoroughness. */
enum probe_kind {
    PROBE_KIND_SMALL,
    PROBE_KIND_OUTBOUND, /* a full-size request, with a small response; the peer checks the other direction */
    PROBE_KIND_ECHO,     /* a full-size request and response */
    PROBE_KIND_DIAGNOSE, /* an echo, a small request and a notice */
};

struct probe_peer {
    uint32_t number;
    char name[64];
    bool encrypted;

    struct list queue;
    Orlop__PathFault__Kind fault;
    bool confirmed;         /* a full-size probe has succeeded at some time */
    bool alternate;         /* use the peer's second endpoint */
    bool prompted;          /* a notice has caused an extra probe since its last round */
    enum probe_kind next;   /* for its next turn */
    enum probe_kind last;   /* the most recently sent */
    uint32_t unanswered;    /* probes since it was idle, without the small ones of a diagnosis */
    uint32_t missed_any;    /* rounds since any response */
    uint32_t notice_rounds; /* for which its last notice still counts */
};

struct probe_ops {
    void (*send)(void *ctx, const struct probe_peer *p, enum probe_kind kind);
    void (*reconnect)(void *ctx, const struct probe_peer *p);
};

struct probe_table {
    const struct probe_ops *ops; /* these must not change the table */
    void *ctx;
    uint32_t own_number;
    struct probe_peer *peers; /* sorted by number */
    size_t n, n_confirmed;
    struct list idle, pending, failed;
    size_t round;
    bool changed; /* a fault or n_confirmed has changed; the caller resets it */
};

void probe_table_init(struct probe_table *t, const struct probe_ops *ops, void *ctx);
void probe_table_fini(struct probe_table *t);
/* TAKES PEERS, which are zeroed except for their first three members. Known peers keep their state. Starts to probe
 * new ones. */
void probe_table_set_peers(struct probe_table *t, uint32_t own_number, struct probe_peer *peers,
                           size_t n);
struct probe_peer *probe_table_find(const struct probe_table *t, uint32_t number);

/* Returns true if a response is overdue, so that the next round should come sooner. */
bool probe_table_run_round(struct probe_table *t);
/* FULL_SIZE: the request was. */
void probe_table_handle_response(struct probe_table *t, struct probe_peer *p, bool full_size);
void probe_table_handle_fault_notice(struct probe_table *t, struct probe_peer *p);

#endif
