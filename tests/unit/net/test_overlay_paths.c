// SPDX-License-Identifier: Apache-2.0
/* Probes on the overlay. With WireGuard: encryption fails closed, and peers behind NAT. */
#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "far_rig.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "runtime/net/ifname.h"
#include "runtime/net/probe_socket.h"

enum { OUTPUT_MAX = 4096, TRIES = 40 };

static int shell(int netns, const char *script, char output[static OUTPUT_MAX]) {
    const char *argv[] = {(char[]){"sh"}, (char[]){"-e"}, NULL};
    world_enter(netns);
    return program_run("/bin/sh", argv, script, 120000, output, OUTPUT_MAX);
}

static void run(int netns, const char *script) {
    char output[OUTPUT_MAX];
    if (shell(netns, script, output) != 0) fail_msg("%s: %s", script, output);
}

/* No process reads probes on machine TO, so its kernel must respond. */
static void expect_response(int from, int to, uint8_t flags) {
    struct probe_socket s;
    struct probe_packet in = {0};
    world_enter(f.machine[from]);
    assert_int_equal(probe_socket_open(&s), 0);
    probe_socket_refresh_device(&s);
    const struct probe_packet out = {(uint32_t) to + 1, PROBE_REQUEST,
                                     probe_socket_max_payload_bytes(&s, f.sealed), flags};
    for (int i = 0; i < TRIES && !probe_socket_receive(&s, &in); i++) {
        probe_socket_send(&s, out);
        (void) world_await(s.fd);
    }
    probe_socket_close(&s);
    const struct probe_packet expected = probe_response_to(out);
    assert_int_equal(in.type, expected.type);
    assert_int_equal(in.node, out.node);
    assert_int_equal(in.bytes, flags ? PROBE_SMALL_BYTES : out.bytes);
    assert_int_equal(in.bytes, expected.bytes);
}

static void expect_probe_response(int from, int to) {
    expect_response(from, to, 0);
}

static void use_ipv6(void) {
    f.six = 7;
    for (int m = 0; m < MACHINES; m++) {
        view_free(f.view[m]);
        f.view[m] = far_view(m, 0);
        far_apply(m);
    }
    f.six = 0;
}

static void test_the_kernel_responds_to_probes(void **) {
    expect_probe_response(0, 1);
    expect_response(0, 1, PROBE_ACCEPTS_ACK);
    use_ipv6();
    expect_probe_response(0, 1);
    expect_response(0, 1, PROBE_ACCEPTS_ACK);
}

static void test_reconnect_restores_a_forwarding_entry(void **) {
    run(f.machine[0], "bridge fdb del 02:4f:58:00:00:02 dev olx0");
    net_reconnect_peer(f.net[0], 2, false);
    expect_probe_response(0, 1);
}

/* --- encryption --- */

static const char secret[] = "confidential";

static bool captured_secret(int capture) {
    char packet[2048];
    bool found = false;
    for (ssize_t n; (n = recv(capture, packet, sizeof packet, MSG_DONTWAIT)) >= 0;)
        found |= memmem(packet, (size_t) n, secret, sizeof secret) != NULL;
    return found;
}

static void send_secret(int fd) {
    for (int i = 0; i < 2; i++) /* the first call may only return an earlier ICMP error */
        (void) send(fd, secret, sizeof secret, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* Responds to the datagram of CLIENT at TASK, which establishes the flow. Returns its source. */
static struct sockaddr_in respond(int task, int client) {
    struct sockaddr_in from = {0};
    char byte;
    assert_true(client >= 0 && world_expect(f.udp[task]));
    assert_true(recvfrom(f.udp[task], &byte, 1, 0, (void *) &from, &(socklen_t){sizeof from}) >= 0);
    assert_int_equal(sendto(f.udp[task], "x", 1, 0, (void *) &from, sizeof from), 1);
    assert_true(world_expect(client));
    return from;
}

/* Prints a command for each object of Orlop's on the way to other nodes. */
static const char list_deletions[] =
    "for v in 6 4; do\n"
    "  ip -$v route show table all proto 80 | sed \"s/ metric.*//; s/^/ip -$v route del /\"\n"
    "  ip -$v rule | grep proto.80 | sed \"s/:.*//; s/^/ip -$v rule del pref /\"\n"
    "done\n"
    "ip route show type unreachable | sed 's/^/ip route del /'\n"
    "echo ip link del olw0; echo nft delete table inet orlop; echo ip link del olx0\n";

static size_t count_lines(const char *text) {
    size_t n = 0;
    for (; *text; text++) n += *text == '\n';
    return n;
}

static size_t n_objects;

static bool is_repaired(void) {
    char output[OUTPUT_MAX];
    net_dispatch(f.net[0]);
    assert_int_equal(shell(f.machine[0], list_deletions, output), 0);
    return count_lines(output) == n_objects;
}

static void check_no_cleartext(void) {
    char commands[OUTPUT_MAX];
    uint32_t web2 = far_tasks[WEB2].address;
    run(f.machine[0], "ip route add default via 10.99.0.100");
    auto_fd int capture = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    const struct sockaddr_ll link = {.sll_family = AF_PACKET,
                                     .sll_protocol = htons(ETH_P_ALL),
                                     .sll_ifindex = (int) ifname_index("eth0")};
    assert_int_equal(bind(capture, (const void *) &link, sizeof link), 0);
    auto_fd int control = world_connect(f.task[ASK1], SOCK_STREAM, OUTSIDE, 80);
    assert_int_equal(send(control, secret, sizeof secret, 0), sizeof secret); /* must be captured */
    while (!captured_secret(capture)) assert_true(world_expect(capture));

    expect_probe_response(0, 1);
    auto_fd int tcp = world_connect(f.task[ASK1], SOCK_STREAM, web2, 80);
    auto_fd int udp = world_connect(f.task[ASK1], SOCK_DGRAM, web2, 80);
    respond(WEB2, udp);
    auto_fd int host = world_connect(f.machine[0], SOCK_DGRAM, web2, 80);
    /* A client of machine two's published port, served on machine one. */
    view_endpoint_at(f.view[1], 0, WEB2)->serving = false;
    view_endpoint_at(f.view[1], 0, WEB3)->serving = false;
    far_apply(1);
    auto_fd int client = world_connect(f.outside, SOCK_DGRAM, MACHINE(1), 8080);
    const struct sockaddr_in to_client = respond(WEB1, client);
    assert_true(tcp >= 0 && host >= 0);
    (void) captured_secret(capture);

    assert_int_equal(shell(f.machine[0], list_deletions, commands), 0);
    n_objects = count_lines(commands);
    assert_true(n_objects > 15);
    for (int repair = 1; repair >= 0; repair--) { /* one at a time, then cumulatively */
        auto_free char *copy = mem_strdup(commands);
        for (char *rest = copy, *command; *(command = strsep(&rest, "\n"));) {
            run(f.machine[0], command);
            send_secret(tcp);
            send_secret(udp);
            send_secret(host);
            (void) sendto(f.udp[WEB1], secret, sizeof secret, 0, (const void *) &to_client,
                          sizeof to_client);
            if (repair) far_dispatch(0, is_repaired);
            if (captured_secret(capture)) fail_msg("cleartext after: %s", command);
        }
        if (repair) expect_probe_response(0, 1);
    }
}

static void test_no_cleartext_over_ipv4(void **) {
    check_no_cleartext();
}

static void test_no_cleartext_over_ipv6(void **) {
    use_ipv6();
    check_no_cleartext();
}

/* --- NAT --- */

static void apply_with_nat(int machine, struct node_nat nat) {
    struct err err = {0};
    struct net_view v = view_of(f.view[machine]);
    v.nat = nat;
    world_enter(f.machine[machine]);
    if (net_apply(f.net[machine], &v, &err) < 0) fail_msg("net_apply: %s", err.text);
}

/* Both have one private address. The public address of machine two is wrong, so machine one must learn it. */
static void test_equal_addresses_and_a_learned_endpoint(void **) {
    const uint32_t private = IP(192, 168, 1, 5);
    const struct node_nat nat[] = {{MACHINE(0), 7672, true}, {OUTSIDE, 7672, true}};
    Orlop__NodeNat messages[2];
    for (int m = 0; m < 2; m++) {
        run(f.machine[m],
            "ip address add 192.168.1.5/32 dev eth0; ip route add default via 10.99.0.100");
        f.view[m]->own.address.v4 = f.view[m]->peers[0]->address = private;
        f.view[m]->peers[0]->nat = node_nat_to_pb(&nat[1 - m], &messages[m]);
        apply_with_nat(m, nat[m]);
        net_reconnect_peer(f.net[m], 2 - (uint32_t) m, false);
    }
    expect_probe_response(1, 0);
    net_free(f.net[0]);
    far_open(0);
    apply_with_nat(0, nat[0]);
    assert_int_equal(far_ask(f.task[ASK1], SOCK_DGRAM, far_tasks[WEB2].address, 80, 1).failures, 0);
    for (int m = 0; m < 2; m++) f.view[m]->peers[0]->nat = NULL;
}

int main(void) {
    const struct CMUnitTest plain[] = {
        FAR(test_the_kernel_responds_to_probes),
        FAR(test_reconnect_restores_a_forwarding_entry),
    };
    const struct CMUnitTest encrypted[] = {
        FAR(test_no_cleartext_over_ipv4),
        FAR(test_no_cleartext_over_ipv6),
        FAR(test_equal_addresses_and_a_learned_endpoint),
    };
    char output[OUTPUT_MAX];
    int r = far_run(plain, array_len(plain));
    if (r || geteuid() != 0) return r;
    auto_fd int netns = world_netns();
    if (shell(netns, "ip link add wg0 type wireguard", output) != 0) {
        puts("SKIP: this kernel has no WireGuard");
        return 0;
    }
    f.sealed = true;
    return far_run(encrypted, array_len(encrypted));
}
