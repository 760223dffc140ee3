// SPDX-License-Identifier: Apache-2.0
#include "host.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "fd.h"

/* --- text --- */

const char *host_of(const char *address, char ret[static HOST_MAX], const char **ret_port) {
    bool v6 = *address == '[';
    const char *host = address + v6;
    size_t n = strcspn(host, v6 ? "]" : ":");
    const char *port = host + n;
    snprintf(ret, HOST_MAX, "%.*s", (int) n, host);
    if (ret_port) *ret_port = port + (*port == ']');
    return ret;
}

/* Rejects IPv6 link-local addresses, which need an interface, and multicast and IPv4-mapped
 * ones. */
bool host_to_ip(const char *host, struct host_ip *ret) {
    struct in_addr v4;
    struct in6_addr v6;
    *ret = (struct host_ip){0};
    if (inet_pton(AF_INET, host, &v4) == 1) {
        ret->v4 = ntohl(v4.s_addr);
        return ret->v4 != 0;
    }
    if (inet_pton(AF_INET6, host, &v6) != 1 || IN6_IS_ADDR_LINKLOCAL(&v6) ||
        IN6_IS_ADDR_MULTICAST(&v6) || IN6_IS_ADDR_V4MAPPED(&v6))
        return false;
    memcpy(ret->v6, &v6, sizeof ret->v6);
    return host_is_v6(ret);
}

const char *host_from_ip(const struct host_ip *ip, char buf[static HOST_IP_MAX]) {
    struct in_addr v4 = {htonl(ip->v4)};
    bool v6 = host_is_v6(ip);
    (void) inet_ntop(v6 ? AF_INET6 : AF_INET, v6 ? (const void *) ip->v6 : &v4, buf, HOST_IP_MAX);
    return buf;
}

/* --- local addresses --- */

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* No packet is sent, so any port works. PREFER_PUBLIC is IPV6_PREFER_SRC_PUBLIC: the advertised
 * address must be stable, not a temporary privacy address. */
enum { DISCARD = 9, PREFER_PUBLIC = 2 };

static socklen_t fill_sockaddr(union address *a, const struct host_ip *ip, uint16_t port) {
    *a = (union address){.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)}};
    if (host_is_v6(ip)) {
        memcpy(&a->v6.sin6_addr, ip->v6, sizeof ip->v6);
        return sizeof a->v6;
    }
    a->v4 = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(ip->v4)};
    return sizeof a->v4;
}

bool host_source_ip_toward(const char *host, struct host_ip *ret) {
    struct host_ip ip;
    union address a;
    *ret = (struct host_ip){0};
    if (!host_to_ip(host, &ip)) return false;
    socklen_t len = fill_sockaddr(&a, &ip, DISCARD);
    auto_fd int fd = socket(a.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
#ifdef IPV6_ADDR_PREFERENCES /* not on macOS */
    int which = PREFER_PUBLIC;
    if (fd >= 0 && host_is_v6(&ip))
        (void) setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &which, sizeof which);
#endif
    if (fd < 0 || connect(fd, &a.any, len) < 0 || getsockname(fd, &a.any, &len) < 0) return false;
    if (host_is_v6(&ip))
        memcpy(ret->v6, &a.v6.sin6_addr, sizeof ret->v6);
    else
        ret->v4 = ntohl(a.v4.sin_addr.s_addr);
    return true;
}

bool host_is_local(const char *host) {
    struct host_ip ip;
    union address a;
    if (!host_to_ip(host, &ip)) return true;
    socklen_t len = fill_sockaddr(&a, &ip, 0);
    auto_fd int fd = socket(a.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd < 0 || bind(fd, &a.any, len) == 0;
}
