// SPDX-License-Identifier: Apache-2.0
/* Collects the host's subnets from the kernel and resolv.conf. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/host_subnets.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum {
    MIN_PREFIX_LEN = 8, /* shorter prefixes act as default routes, like a VPN's two /1s */
    ANSWER_MAX = 65536,
    RESOLV_MAX = 65536,
};

/* --- kernel routes, which include the host's own addresses ------------------------------------ */

struct route {
    uint32_t subnet, gateway, link;
    bool has_gateway;
};

static void parse_attributes(const char *at, size_t left, struct route *ret) {
    struct rtattr a;
    while (left >= sizeof a) {
        uint32_t value;
        memcpy(&a, at, sizeof a);
        if (a.rta_len < sizeof a || a.rta_len > left) return;
        if (a.rta_len == sizeof a + sizeof value) {
            memcpy(&value, at + sizeof a, sizeof value);
            if (a.rta_type == RTA_DST) ret->subnet = ntohl(value);
            if (a.rta_type == RTA_OIF) ret->link = value;
            if (a.rta_type == RTA_GATEWAY) ret->gateway = ntohl(value);
            ret->has_gateway |= a.rta_type == RTA_GATEWAY;
        }
        size_t step = RTA_ALIGN(a.rta_len);
        if (step > left) return;
        at += step;
        left -= step;
    }
}

static void add_route(struct host_subnets *l, const char *body, size_t len) {
    struct rtmsg m;
    struct route r = {0};
    char by[IF_NAMESIZE] = "a route";
    if (len < sizeof m) return;
    memcpy(&m, body, sizeof m);
    if (m.rtm_family != AF_INET || m.rtm_dst_len > 32 ||
        (m.rtm_type != RTN_UNICAST && m.rtm_type != RTN_LOCAL))
        return;
    parse_attributes(body + NLMSG_ALIGN(sizeof m), len - sizeof m, &r);
    if (r.link) (void) if_indextoname(r.link, by);
    if (str_starts(by, "ol")) return; /* Orlop's own interfaces */
    if (m.rtm_dst_len >= MIN_PREFIX_LEN) host_subnets_add(l, r.subnet, m.rtm_dst_len, by);
    if (r.has_gateway) host_subnets_add(l, r.gateway, 32, by);
}

/* Returns true at the end of the dump. */
static bool parse_response(struct host_subnets *l, const char *at, size_t left, int *ret) {
    struct nlmsghdr h;
    while (left >= sizeof h) {
        memcpy(&h, at, sizeof h);
        if (h.nlmsg_len < sizeof h || h.nlmsg_len > left) break;
        if (h.nlmsg_type == NLMSG_DONE) return true;
        if (h.nlmsg_type == NLMSG_ERROR) *ret = -EIO;
        if (h.nlmsg_type == NLMSG_ERROR) return true;
        if (h.nlmsg_type == RTM_NEWROUTE)
            add_route(l, at + NLMSG_HDRLEN, h.nlmsg_len - NLMSG_HDRLEN);
        size_t step = NLMSG_ALIGN(h.nlmsg_len);
        if (step > left) break;
        at += step;
        left -= step;
    }
    return false;
}

static int scan_routes(struct host_subnets *l) {
    struct {
        struct nlmsghdr h;
        struct rtmsg m;
    } q = {.h = {.nlmsg_len = sizeof q,
                 .nlmsg_type = RTM_GETROUTE,
                 .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
           .m = {.rtm_family = AF_INET}};
    auto_free char *answer = mem_alloc(ANSWER_MAX);
    auto_fd int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (!answer) return -ENOMEM;
    if (fd < 0 || send(fd, &q, sizeof q, 0) < 0) return -errno;
    int r = 0;
    for (;;) {
        ssize_t n = recv(fd, answer, ANSWER_MAX, 0);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return n < 0 ? -errno : -EIO;
        if (parse_response(l, answer, (size_t) n, &r)) return r;
    }
}

/* --- resolvers ------------------------------------------------------------------------------- */

static void scan_resolvers(struct host_subnets *l, const char *path) {
    auto_free char *text = NULL;
    char word[64], address[64];
    uint32_t ip;
    if (fd_read_file(AT_FDCWD, path, RESOLV_MAX, &text, NULL) < 0) return;
    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (sscanf(line, "%63s %63s", word, address) == 2 && str_eq(word, "nameserver") &&
            str_to_ipv4(address, &ip) == 0)
            host_subnets_add(l, ip, 32, "resolv.conf");
    }
}

int host_subnets_scan(struct host_subnets *ret, struct err *err) {
    *ret = (struct host_subnets){0};
    int r = scan_routes(ret);
    if (r < 0) return err_set(err, r, "cannot list this node's IP routes");
    scan_resolvers(ret, "/etc/resolv.conf");
    scan_resolvers(ret, "/run/systemd/resolve/resolv.conf"); /* upstreams of 127.0.0.53 */
    return 0;
}
