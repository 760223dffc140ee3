// SPDX-License-Identifier: Apache-2.0
/* This node's ingress settings: ViewProxy as a value that can be copied and compared. Pure. */
#ifndef ORLOP_AGENT_STORE_PROXY_H
#define ORLOP_AGENT_STORE_PROXY_H

#include "agent.pb-c.h"
#include "proto/base/cidr.h"
#include "proto/validate/route_options.h"

struct astore_ranges {
    size_t n;
    struct cidr v[ROUTE_LIST_MAX];
};

struct astore_proxy {
    uint32_t http_port, https_port; /* 0: not an ingress node */
    bool draining;
    char thumbprint[48], challenge_token[136];
    struct astore_ranges trusted_proxies, proxy_protocol;
};

struct astore_proxy_message {
    Orlop__ViewProxy m;
    const char *lists[2][ROUTE_LIST_MAX];
    char texts[2][ROUTE_LIST_MAX][ROUTE_RANGE_MAX];
};

void astore_proxy_from_pb(struct astore_proxy *p, const Orlop__ViewProxy *m); /* M may be NULL */
/* The result borrows from P and STORAGE. NULL if this is not an ingress node. */
Orlop__ViewProxy *astore_proxy_to_pb(const struct astore_proxy *p,
                                     struct astore_proxy_message *storage);
bool astore_proxy_equal(const struct astore_proxy *a, const struct astore_proxy *b);

#endif
