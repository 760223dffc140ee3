// SPDX-License-Identifier: Apache-2.0
/* Validates the options of an ingress route. The functions are pure, and return 0, or -EINVAL with a message that
 * quotes no password hash or header value. */
#ifndef ORLOP_PROTO_VALIDATE_ROUTE_OPTIONS_H
#define ORLOP_PROTO_VALIDATE_ROUTE_OPTIONS_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

enum {
    ROUTE_LIST_MAX = 64,          /* items in each list */
    ROUTE_RANGE_MAX = 50,         /* a CIDR range, with its terminator */
    ROUTE_OPTIONS_MAX = 20 << 10, /* encoded; with the users, it must fit one HAProxy command */
    ROUTE_USERS_MAX = 8 << 10,    /* an htpasswd file */
    ROUTE_HEADERS_MAX = 8 << 10,  /* added to a request, or to a response */
};

must_use int route_options_check(const Orlop__RouteOptions *o, struct err *err);
/* Whether O has CORS or regular expressions. O may be NULL. */
bool route_options_need_v9(const Orlop__RouteOptions *o);
/* Why every request gets 503, or NULL. O may be NULL. */
const char *route_options_disabled_reason(const Orlop__RouteOptions *o);
/* Makes the releases that would ignore one of O's options close the route instead. O is not valid without this. */
void route_options_disable_on_old_nodes(Orlop__RouteOptions *o);

must_use int route_check_ip_ranges(const char *const *ranges, size_t n, struct err *err);
/* Rejects unknown formats, and costs at which one login would delay those of other apps. */
must_use int route_check_password_hash(const char *hash, struct err *err);

/* Validates the htpasswd FILE, and calls VISIT (optional) with each "name:hash" before the first invalid line. */
must_use int route_parse_htpasswd(ProtobufCBinaryData file,
                                  void (*visit)(void *ctx, const char *user), void *ctx,
                                  struct err *err);

#endif
