// SPDX-License-Identifier: Apache-2.0
/* Egress policies: where a task may connect outside its own networks. The functions are pure.
 *
 *   policy       "" (unrestricted) | "none" | rule { "," rule }
 *   rule         destination [ ":" port [ "-" port ] [ "/tcp" | "/udp" ] ]
 *   destination  "public" | IPv4 [ "/" length ] | "[" IPv6 [ "/" length ] "]" | [ "*." ] DNS name
 *
 * Orlop itself also writes rules that begin with "!", which deny. The first matching rule decides.
 * A name stands for the public addresses that it resolves to. A rule that cannot be parsed allows nothing. */
#ifndef ORLOP_PROTO_MODEL_EGRESS_H
#define ORLOP_PROTO_MODEL_EGRESS_H

#include "manifest.pb-c.h"
#include "proto/base/cidr.h"
#include "proto/base/err.h"

#define EGRESS_NONE "none"
#define EGRESS_ANY "any" /* in a request: no policy */

enum { EGRESS_RULES_MAX = 64 };
/* Buffer sizes, including the NUL. */
enum { EGRESS_POLICY_MAX = 2048, EGRESS_NAME_MAX = 256, EGRESS_DESTINATION_MAX = 64 };

/* A task has one policy at each level, and both must allow a connection. */
enum egress_level { EGRESS_TENANT, EGRESS_SERVICE, EGRESS_LEVELS };

struct egress_rule {
    enum { EGRESS_PUBLIC, EGRESS_CIDR, EGRESS_NAME } kind;
    struct cidr cidr;
    char name[EGRESS_NAME_MAX];     /* lower case; may start with "*." */
    uint32_t first_port, last_port; /* 0: every protocol and port */
    bool tcp, udp, denies;
};

/* These return -EINVAL with a message that names the problem. */
must_use int egress_check(const char *policy, struct err *err);
must_use int egress_check_service(const Orlop__Service *s, struct err *err);
/* Returns -EPERM, naming the rule, unless each rule of SERVICE lies within one rule of TENANT. */
must_use int egress_check_within_tenant_policy(const char *tenant, const char *service,
                                               struct err *err);

/* Reads the next rule of a policy, and advances *AT. Returns false at the end. */
bool egress_next_rule(const char **at, struct egress_rule *ret);

/* Here and below, NAME is in lower case without a final dot. */
bool egress_rule_matches(const struct egress_rule *rule, const char *name);
bool egress_has_dns_name_rules(const char *policy);
/* True if a name rule matches NAME. */
bool egress_lists_name(const char *policy, const char *name);
/* True if NAME is listed, or if the policy allows connections to the whole internet on some port. */
bool egress_allows_query(const char *policy, const char *name);
/* True if both TCP and UDP are allowed to PORT of ADDRESS, without regard to name rules. */
bool egress_allows_address(const char *policy, const struct cidr *address, uint16_t port);

#endif
