// SPDX-License-Identifier: Apache-2.0
/* The options of Docker's bridge and macvlan drivers: a network's `driver_opts`, or `network create --opt`. Pure. */
#ifndef ORLOP_CLI_COMPOSE_NETWORK_OPTIONS_H
#define ORLOP_CLI_COMPOSE_NETWORK_OPTIONS_H

#include "manifest.pb-c.h"

#define NETWORK_OPTION_HOST_IP "com.docker.network.bridge.host_binding_ipv4"
#define NETWORK_OPTION_PREFIX "com.docker.network.container_iface_prefix"

enum network_option {
    NETWORK_OPTION_APPLIED,
    NETWORK_OPTION_FOR_SERVICES, /* one of the two above: the caller applies it to the services */
    NETWORK_OPTION_IGNORED,
    NETWORK_OPTION_REFUSED,
};

/* Applies one option to N, which may keep VALUE. *RET_WHY is a static explanation, unless the option was applied. */
enum network_option network_option_apply(Orlop__Network *n, const char *key, const char *value,
                                         const char **ret_why);

/* Sets N's subnet for one family, from an entry of Docker's IPAM configuration. N borrows the contents of C. Returns why
 * the entry is refused, or NULL. */
struct network_subnet {
    const char *subnet, *gateway, *ip_range; /* "": unset */
    const char **aux_addresses;
    size_t n_aux_addresses;
};
const char *network_set_subnet(Orlop__Network *n, bool v6, const struct network_subnet *c);

#endif
