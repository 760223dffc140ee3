// SPDX-License-Identifier: Apache-2.0
/* The desired ingress routes, built from the view's services. All text that reaches an HAProxy command is validated
 * again here. No I/O or locking. */
#ifndef ORLOP_AGENT_INGRESS_TABLE_H
#define ORLOP_AGENT_INGRESS_TABLE_H

#include "agent.pb-c.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"
#include "proto/validate/route.h"

enum { TABLE_SERVER_MAX = 32, TABLE_CERTIFICATE_MAX = ROUTE_HOST_MAX + 20 };

struct table_server {
    char name[TABLE_SERVER_MAX]; /* encodes the other fields: "10.80.0.2-8080-h2" */
    uint32_t address, port;
    bool h2c;
};

struct table_route {
    bool plain;    /* also served over HTTP, without TLS */
    bool suspends; /* its servers may have to resume before they accept a connection */
    struct table_server *servers; /* the replicas that accept traffic */
    size_t n;
};

struct table_certificate {
    char name[TABLE_CERTIFICATE_MAX]; /* "<host>_<hash of the PEM>" */
    ProtobufCBinaryData pem;          /* as received */
    bool given;                       /* supplied by the user; takes precedence */
};

struct route_table {
    struct arena arena;
    struct map routes;             /* route_key -> struct table_route */
    struct map certificates;       /* host -> struct table_certificate */
    const char *thumbprint;        /* of the ACME account key; "": none */
    Orlop__ViewRoute *const *lost; /* subnets of nodes that are down */
    size_t n_lost;
    size_t turn; /* counts sync rounds */
};

/* RET borrows from SERVICES and THUMBPRINT. Call table_fini even after -ENOMEM. */
must_use int table_make(struct route_table *ret, Orlop__ViewService *const *services, size_t n,
                        const char *thumbprint);
void table_fini(struct route_table *t);

#endif
