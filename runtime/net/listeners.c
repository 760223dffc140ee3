// SPDX-License-Identifier: Apache-2.0
#include "listeners.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <string.h>

#include "proto/base/fd.h"

/* An IPv4-mapped address such as ::ffff:127.0.0.1 counts as loopback too. */
static bool is_loopback(uint8_t family, const __be32 *address) {
    struct in6_addr v6;
    memcpy(&v6, address, sizeof v6);
    bool v4 = family == AF_INET || IN6_IS_ADDR_V4MAPPED(&v6);
    if (!v4) return IN6_IS_ADDR_LOOPBACK(&v6);
    return ntohl(address[family == AF_INET ? 0 : 3]) >> 24 == IN_LOOPBACKNET;
}

int listeners__parse(const struct nlmsghdr *h, struct listener *ret) {
    const struct inet_diag_msg *m = mnl_nlmsg_get_payload(h);
    if (h->nlmsg_type != SOCK_DIAG_BY_FAMILY || mnl_nlmsg_get_payload_len(h) < sizeof *m ||
        (m->idiag_family != AF_INET && m->idiag_family != AF_INET6))
        return -EBADMSG;
    *ret = (struct listener){.port = ntohs(m->id.idiag_sport),
                             .loopback = is_loopback(m->idiag_family, m->id.idiag_src),
                             .ipv6 = m->idiag_family == AF_INET6};
    return 0;
}

struct walk {
    listeners_each_cb each;
    void *arg;
};

static int on_socket(const struct nlmsghdr *h, void *arg) {
    const struct walk *w = arg;
    struct listener l;
    int r = listeners__parse(h, &l);
    if (r == 0) w->each(&l, w->arg);
    return r;
}

static int dump_listening_sockets(struct netlink *n, uint8_t family, struct walk *w) {
    alignas(struct nlmsghdr) char buf[256];
    struct inet_diag_req_v2 *want;
    struct nlmsghdr *request = netlink_begin(buf, SOCK_DIAG_BY_FAMILY, 0, sizeof *want, &want);
    want->sdiag_family = family;
    want->sdiag_protocol = IPPROTO_TCP;
    want->idiag_states = 1U << TCP_LISTEN;
    int r = netlink_dump(n, request, on_socket, w);
    return r == -EINTR ? 0 : r; /* the next poll corrects an inconsistent dump */
}

/* A socket belongs to the namespace in which it was made. */
static int open_sock_diag_in_netns(int netns, struct netlink *ret, struct err *err) {
    auto_fd int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0) return err_set(err, -errno, "cannot open the network namespace of this thread");
    if (setns(netns, CLONE_NEWNET) < 0)
        return err_set(err, -errno, "cannot enter a network namespace");
    int r = netlink_open(ret, NETLINK_SOCK_DIAG, err);
    ensure(setns(own, CLONE_NEWNET) == 0); /* the thread must not stay in NETNS */
    return r;
}

int listeners_list(int netns, listeners_each_cb each, void *arg, struct err *err) {
    struct walk w = {each, arg};
    struct netlink n;
    int r = open_sock_diag_in_netns(netns, &n, err);
    if (r < 0) return r;
    r = dump_listening_sockets(&n, AF_INET, &w);
    if (r == 0) r = dump_listening_sockets(&n, AF_INET6, &w);
    netlink_close(&n);
    return r < 0 ? err_set(err, r, "cannot ask for listening sockets") : 0;
}
