// SPDX-License-Identifier: Apache-2.0
#include "network_options.h"

#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/value.h"

#define BRIDGE "com.docker.network.bridge."

enum { MTU_MIN = 68, PREFIX_MAX = 13 /* leaves two digits of an interface name */ };

/* Options with one supported value, which is also Docker's default. */
static const struct {
    const char *key, *value, *why;
} fixed[] = {
    {BRIDGE "enable_icc", "true", "containers on one network can always reach each other"},
    {BRIDGE "enable_ip_masquerade", "true", "use `internal: true` to block outbound traffic"},
    {BRIDGE "gateway_mode_ipv4", "nat", "outbound traffic is always masqueraded"},
    {BRIDGE "inhibit_ipv4", "false", "the node always has the gateway address"},
    {BRIDGE "default_bridge", "false", "there is no default bridge"},
    {"com.docker.network.enable_ipv4", "true", "containers always have IPv4 addresses"},
    {BRIDGE "gateway_mode_ipv6", "nat", "outbound traffic is always masqueraded"},
};

static bool option_value_equals(const char *text, const char *value) {
    return strcasecmp(str_eq(text, "1") ? "true" : str_eq(text, "0") ? "false" : text, value) == 0;
}

static const char *set_mtu(Orlop__Network *n, const char *value) {
    uint32_t mtu;
    if (str_to_u32(value, UINT16_MAX, &mtu) < 0 || (mtu && mtu < MTU_MIN))
        return "the MTU must be from 68 to 65535";
    n->mtu = mtu;
    return NULL;
}

/* Returns why the option is refused, or NULL. */
static const char *apply_option(Orlop__Network *n, const char *key, const char *value) {
    uint32_t address;
    if (n->macvlan && (str_eq(key, "parent") || str_eq(key, "macvlan_mode"))) {
        *(str_eq(key, "parent") ? &n->macvlan->parent : &n->macvlan->mode) = value;
        return NULL;
    }
    for (size_t i = 0; i < array_len(fixed); i++)
        if (str_eq(key, fixed[i].key))
            return option_value_equals(value, fixed[i].value) ? NULL : fixed[i].why;
    if (str_eq(key, "com.docker.network.enable_ipv6"))
        return option_value_equals(value, n->ipv6 ? "true" : "false")
                   ? NULL
                   : "it must agree with `enable_ipv6` or --ipv6";
    if (str_eq(key, "com.docker.network.driver.mtu")) return set_mtu(n, value);
    if (str_eq(key, NETWORK_OPTION_HOST_IP))
        return str_to_ipv4(value, &address) < 0 ? "expected an IPv4 address" : NULL;
    if (str_eq(key, NETWORK_OPTION_PREFIX))
        return strlen(value) > PREFIX_MAX || value_interface(value, NULL) < 0
                   ? "expected an interface name of at most 13 characters"
                   : NULL;
    if (str_eq(key, "encrypted"))
        return "remove it; all traffic between nodes is encrypted if their kernels have WireGuard";
    return "Orlop's network driver has no such option";
}

enum network_option network_option_apply(Orlop__Network *n, const char *key, const char *value,
                                         const char **ret_why) {
    *ret_why = "there is no bridge, so firewall rules must match the subnet instead";
    if (str_eq(key, BRIDGE "name")) return NETWORK_OPTION_IGNORED;
    *ret_why = apply_option(n, key, value);
    if (*ret_why) return NETWORK_OPTION_REFUSED;
    *ret_why = "it works only in the Compose file that defines the network";
    bool for_services = str_eq(key, NETWORK_OPTION_PREFIX) ||
                        (str_eq(key, NETWORK_OPTION_HOST_IP) && !str_eq(value, "0.0.0.0"));
    return for_services ? NETWORK_OPTION_FOR_SERVICES : NETWORK_OPTION_APPLIED;
}

const char *network_set_subnet(Orlop__Network *n, bool v6, const struct network_subnet *c) {
    Orlop__Ipv6Config *ipv6 = n->ipv6;
    if (v6 && !ipv6) return "an IPv6 subnet needs `enable_ipv6: true` or --ipv6";
    if (*(v6 ? ipv6->subnet : n->subnet))
        return "a network can have only one subnet of each address family";
    *(v6 ? &ipv6->subnet : &n->subnet) = c->subnet;
    *(v6 ? &ipv6->gateway : &n->gateway) = c->gateway;
    *(v6 ? &ipv6->ip_range : &n->ip_range) = c->ip_range;
    *(v6 ? &ipv6->aux_addresses : &n->aux_addresses) = c->aux_addresses;
    *(v6 ? &ipv6->n_aux_addresses : &n->n_aux_addresses) = c->n_aux_addresses;
    return NULL;
}
