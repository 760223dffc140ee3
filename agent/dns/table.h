// SPDX-License-Identifier: Apache-2.0
/* Per-network DNS records, built from the network view. Any thread; no I/O.
 * A client sees only its own networks, and its own app's names first. Its source address is trusted, because the
 * packet filter drops spoofed ones.
 * - service, service.app, alias: the VIP, or the serving tasks if there is none
 * - tasks.service[.app]: the serving tasks; app-service-slot: that task
 * - an alias with {{.Task.Slot}}, which is the service's `hostname`: the task in that slot
 * - any of these with .network appended, or by an external_links alias
 * - PTR: app-service-slot, or service.app for a VIP */
#ifndef ORLOP_AGENT_DNS_TABLE_H
#define ORLOP_AGENT_DNS_TABLE_H

#include "agent.pb-c.h"
#include "agent/dns/message.h"

struct dns_table;

must_use int dns_table_new(Orlop__ViewNetwork *const *networks, size_t n_networks,
                           Orlop__ViewService *const *services, size_t n_services,
                           struct dns_table **ret);
void dns_table_free(struct dns_table *t);
/* Adds or replaces SERVICES and removes the IDs in GONE, in one pass. -ENOMEM: nothing changed. */
must_use int dns_table_change(struct dns_table *t, Orlop__ViewService *const *services,
                              size_t n_services, const uint64_t *gone, size_t n_gone);

enum dns_verdict {
    DNS_DROP,    /* the client is not in this network */
    DNS_ANSWER,  /* finish *reply with dns_reply_end() */
    DNS_FORWARD, /* not a local name, and the client may resolve external ones */
};
/* Answer QUERY that ASKER sent to the gateway of NETWORK, into REPLY's BUF of CAP bytes. */
enum dns_verdict dns_table_answer(const struct dns_table *t, uint32_t network, uint32_t asker,
                                  const struct dns_query *query, struct dns_reply *reply,
                                  uint8_t *buf, size_t cap);

/* Used to avoid forwarding queries to this server itself. */
bool dns_table_is_gateway(const struct dns_table *t, uint32_t address);

#endif
