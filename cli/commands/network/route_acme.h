// SPDX-License-Identifier: Apache-2.0
/* The options of `route set` for the DNS challenge and external account binding. Functions return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_NETWORK_ROUTE_ACME_H
#define ORLOP_CLI_COMMANDS_NETWORK_ROUTE_ACME_H

#include "cli/client/client.h"

struct route_acme_options {
    const char *provider, *credentials, *resolver, *eab_id, *eab_key; /* NULL: unchanged */
    struct strv domains;
};

/* clang-format off */
#define ROUTE_ACME_OPTS(o)                                                                         \
    {0, "dns", "PROVIDER", OPT_TEXT, &(o).provider,                                                \
     "lego's provider for the DNS challenge, or 'none'"},                                          \
    {0, "dns-credentials", "FILE", OPT_TEXT, &(o).credentials,                                     \
     "the provider's variables, as NAME=VALUE lines"},                                             \
    {0, "dns-domain", "DOMAIN", OPT_LIST, &(o).domains,                                            \
     "use DNS for all hosts in DOMAIN (repeatable), or 'none'"},                                   \
    {0, "dns-resolver", "HOST", OPT_TEXT, &(o).resolver,                                           \
     "resolver for finding the public zone, or 'none'"},                                           \
    {0, "eab-id", "ID", OPT_TEXT, &(o).eab_id,                                                     \
     "key ID for external account binding, or 'none'"},                                            \
    {0, "eab-key", "FILE", OPT_TEXT, &(o).eab_key, "its HMAC key, in base64url"}
/* clang-format on */

bool route_acme_has_options(const struct route_acme_options *o);
/* Applies O to Q, whose `wanted` is set. OLD are the current settings. */
must_use int route_acme_apply(const struct route_acme_options *o, const Orlop__Routing *old,
                              struct arena *a, Orlop__RouteSetRequest *q);
void route_acme_print(const Orlop__Routing *r);

#endif
