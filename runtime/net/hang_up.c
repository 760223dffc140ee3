// SPDX-License-Identifier: Apache-2.0
#include "hang_up.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "attach_netlink.h"

static void add_udp_conntrack_tuple(struct attach_batch *b, const struct sockaddr_in *from,
                                    const struct sockaddr_in *to) {
    const uint8_t udp = IPPROTO_UDP;
    size_t tuple = attach_nest(b, CTA_TUPLE_ORIG), part = attach_nest(b, CTA_TUPLE_IP);
    attach_attr_u32(b, CTA_IP_V4_SRC, from->sin_addr.s_addr);
    attach_attr_u32(b, CTA_IP_V4_DST, to->sin_addr.s_addr);
    attach_nest_end(b, part);
    part = attach_nest(b, CTA_TUPLE_PROTO);
    attach_attr(b, CTA_PROTO_NUM, &udp, sizeof udp);
    attach_attr(b, CTA_PROTO_SRC_PORT, &from->sin_port, sizeof from->sin_port);
    attach_attr(b, CTA_PROTO_DST_PORT, &to->sin_port, sizeof to->sin_port);
    attach_nest_end(b, part);
    attach_nest_end(b, tuple);
}

void hang_up(int *netlink, int fd) {
    const struct nfgenmsg head = {.nfgen_family = AF_INET, .version = NFNETLINK_V0};
    struct sockaddr_in own = {0}, peer = {0};
    struct attach_batch b;
    if (getsockname(fd, (struct sockaddr *) &own, &(socklen_t){sizeof own}) < 0 ||
        getpeername(fd, (struct sockaddr *) &peer, &(socklen_t){sizeof peer}) < 0 ||
        own.sin_family != AF_INET)
        return;
    if (*netlink < 0)
        *netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    attach_batch_init(&b);
    attach_batch_add(&b, "delete a conntrack entry",
                     NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, 0, &head, sizeof head);
    add_udp_conntrack_tuple(&b, &own, &peer);
    (void) attach_batch_run(&b, *netlink, NULL); /* the entry may not exist */
}
