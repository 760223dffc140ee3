// SPDX-License-Identifier: Apache-2.0
/* Preserves the DNS sockets across agent restarts. Duplicates are queued on a connection that the keeper holds and
 * passes to the next agent (runtime/keeper/fdstore.h). Event loop only. */
#ifndef ORLOP_AGENT_DNS_HANDOVER_H
#define ORLOP_AGENT_DNS_HANDOVER_H

#include <stddef.h>

#include "proto/base/err.h"

struct dns_handover {
    char *keeper;   /* socket path */
    int connection; /* holds the duplicates; -1: none */
    bool empty;     /* no duplicates are queued yet */
    bool changed;   /* the set of sockets has changed */
};

must_use int dns_handover_open(struct dns_handover *k, const char *keeper);
void dns_handover_close(struct dns_handover *k);

/* Passes the previous agent's sockets to EACH, which takes one by setting it to -1. Blocks up to 2 s if the keeper
 * is being replaced. If it returns true, call dns_handover_store_sockets() immediately. */
bool dns_handover_receive_sockets(struct dns_handover *k,
                                  void (*each)(void *arg, int *udp, int *tcp), void *arg);
/* Saves FDS (UDP and TCP pairs) for the next agent. If the keeper is unreachable, the next call retries. */
void dns_handover_store_sockets(struct dns_handover *k, const int *fds, size_t n);

#endif
