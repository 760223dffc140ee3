// SPDX-License-Identifier: Apache-2.0
#include "netloop.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"

void netloop(struct net *net) {
    for (;;) {
        int fds[NET_FDS_MAX], n = net_fds(net, fds);
        struct pollfd p[NET_FDS_MAX + 1] = {{.fd = STDIN_FILENO, .events = POLLIN}};
        for (int i = 0; i < n; i++) p[i + 1] = (struct pollfd){.fd = fds[i], .events = POLLIN};
        (void) poll(p, (nfds_t) n + 1, net_timeout_ms(net, clock_mono_ms()));
        if (p[0].revents) return;
        net_dispatch(net);
    }
}

void netloop_add_ipv6(Orlop__ViewNetwork *n) {
    static Orlop__Ipv6Config config = ORLOP__IPV6_CONFIG__INIT;
    config.subnet = "fd00::/64";
    if (getenv("BENCH_IPV6")) n->ipv6 = &config;
}
