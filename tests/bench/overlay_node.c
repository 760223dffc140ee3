// SPDX-License-Identifier: Apache-2.0
/* bench_overlay_node NUMBER - machine NUMBER (1 or 2) of two, until stdin ends; says "ready". Its
 * address is 10.99.0.NUMBER; tasks 10.80.N.0/24 are on machine N, and 10.80.2.2 alone serves the VIP
 * 10.96.0.2 and port 8080. Run it in a network namespace of its own.
 * Two more arguments enable WireGuard: files with its private key and the peer's public key. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/net/net.h"
#include "tests/bench/netloop.h"

enum { TASKS = 0x0a500000, VIPS = 0x0a600000, MACHINES = 0x0a630000, GROUP = 0x4f520001 };

static struct err err;

static void ck(int r, const char *what) {
    if (r >= 0) return;
    fprintf(stderr, "bench_overlay_node: %s: %s\n", what, err.text);
    exit(1);
}

int main(int argc, char **argv) {
    if ((argc != 2 && argc != 4) || (argv[1][0] != '1' && argv[1][0] != '2')) return 2;
    uint32_t own = argv[1][0] == '1' ? 1 : 2, other = 3 - own;
    char name[] = "other", text[] = "bench", task[] = "1.1.1";
    Orlop__ViewPeer peer = ORLOP__VIEW_PEER__INIT, *peers[] = {&peer};
    peer.node = name;
    peer.number = other;
    peer.address = MACHINES + other;
    Orlop__ViewRoute route = ORLOP__VIEW_ROUTE__INIT, *routes[] = {&route};
    route.node = name;
    route.address = TASKS + (other << 8);
    route.prefix_len = 24;
    Orlop__ViewNetwork network = ORLOP__VIEW_NETWORK__INIT, *networks[] = {&network};
    network.id = GROUP;
    network.app = network.name = text;
    network.subnet = TASKS;
    network.prefix_len = 16;
    network.gateway = TASKS + 1;
    netloop_add_ipv6(&network);
    network.routes = routes;
    network.n_routes = 1;
    Orlop__Endpoint endpoint = ORLOP__ENDPOINT__INIT, *endpoints[] = {&endpoint};
    endpoint.task = task;
    endpoint.address = TASKS + (2 << 8) + 2;
    endpoint.serving = true;
    Orlop__Port port = ORLOP__PORT__INIT, *ports[] = {&port};
    port.target = 80;
    port.published = 8080;
    Orlop__ViewService service = ORLOP__VIEW_SERVICE__INIT, *services[] = {&service};
    service.id = 1;
    service.app = service.service = text;
    service.network = GROUP;
    service.vip = VIPS + 2;
    service.endpoints = endpoints;
    service.ports = ports;
    service.n_endpoints = service.n_ports = 1;
    struct net_local local = {task, TASKS + (own << 8) + 2, GROUP, network.gateway, true};
    struct net_view view = {.networks = networks,
                            .n_networks = 1,
                            .services = services,
                            .n_services = 1,
                            .local = &local,
                            .n_local = 1,
                            .own = {own, {.v4 = MACHINES + own}},
                            .peers = peers,
                            .n_peers = 1};
    struct net_config cfg = {
        .task_pool = TASKS, .task_pool_prefix = 12, .vip_pool = VIPS, .vip_pool_prefix = 16};
    auto_free char *key = NULL;
    if (argc == 4) {
        cfg.wireguard = argv[2];
        ck(fd_read_file(AT_FDCWD, argv[3], NET_KEY_BYTES, &key, &peer.wireguard_key.len), argv[3]);
        peer.wireguard_key.data = (uint8_t *) key;
    }
    struct net *net;
    ck(net_open(&cfg, &net, &err), "open");
    ck(net_apply(net, &view, &err), "apply");
    puts("ready");
    fflush(stdout);
    netloop(net);
    ck(net_teardown(net, &err), "teardown");
    net_free(net);
    return 0;
}
