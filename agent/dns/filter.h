// SPDX-License-Identifier: Apache-2.0
/* The interface through which an egress policy restricts a client's external DNS queries. Event loop only. */
#ifndef ORLOP_AGENT_DNS_FILTER_H
#define ORLOP_AGENT_DNS_FILTER_H

#include "agent/dns/message.h"
#include "proto/base/list.h"

enum dns_access {
    DNS_ACCESS_ALLOW,
    DNS_ACCESS_DENY, /* the query is not forwarded, and gets NXDOMAIN */
    DNS_ACCESS_HOLD, /* the response waits until the client can connect to its addresses */
};

/* A response that is being held. Its owner cancels it by unlinking NODE. */
struct dns_hold {
    struct list node;
    void (*release)(struct dns_hold *h, bool ok); /* unlinks and frees H */
};

struct dns_filter {
    enum dns_access (*check)(struct dns_filter *f, uint32_t client, const struct dns_query *q);
    /* On success, links H and releases it in a later turn of the loop. NAME and ADDRESSES are copied. */
    int (*hold)(struct dns_filter *f, uint32_t client, const char *name,
                const struct dns_addresses *addresses, struct dns_hold *h);
};

#endif
