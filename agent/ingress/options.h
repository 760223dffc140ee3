// SPDX-License-Identifier: Apache-2.0
/* Encodes a route's options for options.lua: NUL-terminated names and values in turn, in base64. HAProxy's parsers
 * therefore never see a user's text. Pure. */
#ifndef ORLOP_AGENT_INGRESS_OPTIONS_H
#define ORLOP_AGENT_INGRESS_OPTIONS_H

#include "agent.pb-c.h"
#include "proto/codec/arena.h"

/* R is a valid route of S, with options. USERS is its htpasswd file. AUTH serves its forward authentication; without it, those
 * requests get 503. Returns NULL if out of memory. */
char *route_options_encode(const Orlop__Route *r, const Orlop__ViewService *s,
                           ProtobufCBinaryData users, const Orlop__ViewService *auth,
                           struct arena *a);

/* NULL: the route has none. */
const Orlop__RouteForwardAuth *route_options_forward_auth(const Orlop__ViewRouteName *m);

/* Finds the service that AUTH names among ALL. It must belong to the tenant of FROM, share a network with FROM, and
 * accept proxies on the port. FROM's own app takes precedence. NULL: there is none, or the name is ambiguous. */
const Orlop__ViewService *route_options_find_auth_service(const Orlop__RouteForwardAuth *auth,
                                                          const Orlop__ViewService *from,
                                                          Orlop__ViewService *const *all, size_t n);
/* True if the forward authentication of some route among ALL has a name of S. */
bool route_options_may_authenticate(const Orlop__ViewService *s, Orlop__ViewService *const *all,
                                    size_t n);

#endif
