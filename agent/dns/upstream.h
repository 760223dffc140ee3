// SPDX-License-Identifier: Apache-2.0
/* Forwards DNS queries to upstream servers. Event loop only; callbacks are never synchronous.
 * Against spoofing, each try has its own connected socket, with an unpredictable port and ID. A timeout, refusal or
 * SERVFAIL moves on to the next server. resolv.conf is reloaded every few seconds.
 * In flight: ASKS_MAX each for tenants and non-tenants, ASKS_PER_TENANT_MAX per tenant, ASKS_PER_ASKER_MAX per
 * address. A tenant gets 1,000 tries a second with a burst of DNS_TENANT_TRIES; TCP costs DNS_TCP_TRIES. */
#ifndef ORLOP_AGENT_DNS_UPSTREAM_H
#define ORLOP_AGENT_DNS_UPSTREAM_H

#include <sys/socket.h>
#include <uv.h>

#include "agent/dns/message.h"

enum { DNS_SERVERS_MAX = 3, DNS_TRY_MS = 1500 };
enum { DNS_TENANT_TRIES = 1000, DNS_TCP_TRIES = 10 };

struct dns_upstream;
struct dns_lookup;

/* True if this server listens on ADDRESS, so that forwarding there would loop. */
typedef bool (*dns_own_cb)(void *arg, uint32_t address);
must_use int dns_upstream_new(uv_loop_t *loop, const char *resolv_conf, dns_own_cb own, void *arg,
                              struct dns_upstream **ret);

/* MESSAGE is the answer, its id is QUERY's, borrowed and writable during the call; NULL = no server
 * answered. */
typedef void (*dns_answer_cb)(void *arg, uint8_t *message, size_t n);

/* The client. SERVERS, if any, replace the host's. A loopback server means the client's address, not the node's. */
struct dns_requester {
    uint32_t address;
    const char *app; /* "<tenant>@<app>"; "": not known */
    bool by_tcp;
    const char *const *servers;
    size_t n_servers;
};

/* -ENOENT: the host has no nameserver; -EBUSY: too many queries; -ENOMEM. */
must_use int dns_upstream_query(struct dns_upstream *u, const struct dns_query *query,
                                const struct dns_requester *asker, dns_answer_cb cb, void *arg,
                                struct dns_lookup **ret);
void dns_upstream_cancel(struct dns_lookup *a); /* suppresses the callback; A may be NULL */

/* Cancels all queries, and calls CB once they are freed. */
void dns_upstream_close(struct dns_upstream *u, void (*cb)(void *arg), void *arg);

/* Parses the nameservers in resolv.conf TEXT and returns their count. */
size_t dns_upstream_servers(const char *text, struct sockaddr_storage ret[static DNS_SERVERS_MAX],
                            dns_own_cb own, void *arg);

#endif
