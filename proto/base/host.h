// SPDX-License-Identifier: Apache-2.0
/* Host addresses: "HOST:PORT", or "[HOST]:PORT" for IPv6. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_HOST_H
#define ORLOP_PROTO_BASE_HOST_H

#include <stdint.h>
#include <string.h>

/* IPv6 takes precedence if set. All zeros: no address. */
struct host_ip {
    uint32_t v4; /* host byte order */
    uint8_t v6[16];
};

static inline bool host_is_v6(const struct host_ip *ip) {
    static const uint8_t none[sizeof ip->v6];
    return memcmp(ip->v6, none, sizeof none) != 0;
}

static inline bool host_is_known(const struct host_ip *ip) {
    return ip->v4 || host_is_v6(ip);
}

/* The HOST of ADDRESS without brackets. *ret_port, which may be NULL: ":PORT", or "". */
enum { HOST_MAX = 256 };
const char *host_of(const char *address, char ret[static HOST_MAX], const char **ret_port);

/* False if HOST is a name or not a usable host address. */
bool host_to_ip(const char *host, struct host_ip *ret);
enum { HOST_IP_MAX = 48 };
const char *host_from_ip(const struct host_ip *ip, char buf[static HOST_IP_MAX]); /* returns BUF */

/* Finds the local source address for HOST, without sending packets. False if HOST is unreachable or a name. */
bool host_source_ip_toward(const char *host, struct host_ip *ret);
/* True if HOST is a local address. Names are not resolved, and always give true. */
bool host_is_local(const char *host);

#endif
