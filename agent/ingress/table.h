// SPDX-License-Identifier: Apache-2.0
/* The desired ingress routes, built from the view's services. All text that reaches an HAProxy command is validated
 * again here. No I/O or locking. */
#ifndef ORLOP_AGENT_INGRESS_TABLE_H
#define ORLOP_AGENT_INGRESS_TABLE_H

#include "agent.pb-c.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"
#include "proto/validate/route.h"

enum { TABLE_SERVER_MAX = 32, TABLE_CERTIFICATE_MAX = ROUTE_HOST_MAX + 20, TABLE_ID_MAX = 34 };

#define TABLE_CHALLENGE_PATH "/.well-known/acme-challenge/"

/* Flags for what a route needs of its backend. */
enum {
    TABLE_SUSPENDS = 1, /* its servers may have to resume before they accept a connection */
    TABLE_WEIGHTED = 2, /* it has canary releases */
    TABLE_BACKEND_KINDS = 4
};

/* HAProxy's maps, other than "routes". */
enum table_map {
    TABLE_DATA, /* options ID -> options (options.h); server -> its cookie; "cookie:<cookie>" -> server */
    TABLE_CHALLENGES, /* prefix of "path/" -> thumbprint */
    TABLE_TRUSTED_PROXIES,
    TABLE_PROXY_PROTOCOL,
    TABLE_MAPS
};
extern const char *const table_map_names[TABLE_MAPS];

struct table_server {
    char name[TABLE_SERVER_MAX]; /* encodes all but the weight: "10.80.0.2-8080-h2" */
    uint32_t address, port, weight;
    bool h2c, tls;
};

struct table_route {
    const char *http;           /* "plain" serves HTTP; "tls", "found" and "moved" redirect it */
    char options[TABLE_ID_MAX]; /* "@<hash>"; "": none */
    unsigned backend_kind;
    struct table_server *servers; /* the replicas that accept traffic */
    size_t n;
};

struct table_certificate {
    char name[TABLE_CERTIFICATE_MAX]; /* "<host>_<hash of the PEM>", with "+" for "*" */
    ProtobufCBinaryData pem;          /* as received */
    bool given;                       /* supplied by the user; takes precedence */
};

struct route_table {
    struct arena arena;
    struct map routes;       /* route_key -> struct table_route */
    struct map certificates; /* host -> struct table_certificate */
    struct map maps[TABLE_MAPS];
    bool has_passwords;
    bool has_duplicates; /* two services have the same route, and the last one has got it */
    Orlop__ViewRoute *const *lost; /* subnets of nodes that are down */
    size_t n_lost;
    size_t turn; /* counts sync rounds */
};

/* RET borrows from SERVICES and PROXY. Call table_fini even after -ENOMEM. */
must_use int table_make(struct route_table *ret, Orlop__ViewService *const *services, size_t n,
                        const Orlop__ViewProxy *proxy);
/* Like table_make, with only the routes of PART and without the proxy's settings. ALL has their authentication services. */
must_use int table_make_part(struct route_table *ret, Orlop__ViewService *const *part,
                             size_t n_part, Orlop__ViewService *const *all, size_t n);
/* Adds a route to the scheduler on this node (proto/model/own_routes.h). T borrows from M. -ENOMEM. */
must_use int table_add_own_route(struct route_table *t, Orlop__ViewRouteName *m);
bool table_equal_except_servers(const struct route_table *a, const struct route_table *b);
void table_fini(struct route_table *t);

#endif
