// SPDX-License-Identifier: Apache-2.0
/* Where packets go, and from whom they seem to come. */
#include "net_rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/dns/upstream.h"
#include "dns_wire.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/net/conntrack.h"
#include "runtime/net/netlink.h"

/* --- VIPs --- */

static void test_vip_spreads_over_all_serving_tasks(void **state) {
    (void) state;
    const int types[] = {SOCK_STREAM, SOCK_DGRAM};
    for (int i = 0; i < 2; i++) {
        struct seen s = ask(w.task[M_A], types[i], VIP_WEB, 80, 60);
        assert_int_equal(s.failures, 0);
        assert_true(s.count[A1] > 0 && s.count[A2] > 0 && s.count[A3] > 0);
        assert_int_equal(s.from, addresses[M_A]); /* the client's own address */
    }
}

static void test_vip_to_itself_comes_from_the_gateway(void **state) {
    (void) state;
    bool itself = false;
    /* One of nine: where the fast path has chosen the asker, the rules choose again. */
    for (int i = 0; i < 40 || (!itself && i < 400); i++) {
        uint32_t from = 0;
        auto_fd int fd = world_connect(w.task[A1], SOCK_STREAM, VIP_WEB, 80);
        assert_true(fd >= 0);
        int task = who_got(SOCK_STREAM, &from, NULL);
        assert_int_equal(from, task == A1 ? GW_A : addresses[A1]);
        itself = itself || task == A1;
    }
    assert_true(itself);
}

static void test_vip_without_serving_task_refuses_at_once(void **state) {
    (void) state;
    for (int i = 0; i < 20; i++) /* more than ICMP's rate limit lets through */
        assert_int_equal(world_connect(w.task[A2], SOCK_STREAM, VIP_NONE, 80), -ECONNREFUSED);
    struct seen s = ask(w.task[A2], SOCK_DGRAM, VIP_NONE, 80, 1);
    assert_int_equal(s.last_error, -ECONNREFUSED);
    assert_int_equal(world_connect(w.task[A2], SOCK_STREAM, IP(10, 96, 7, 7), 80), -ECONNREFUSED);
}

static void test_vip_closed_port_is_refused_by_the_task(void **state) {
    (void) state;
    assert_int_equal(world_connect(w.task[A2], SOCK_STREAM, VIP_WEB, 81), -ECONNREFUSED);
}

static void test_vip_of_second_network_works_with_the_address_there(void **state) {
    (void) state;
    struct seen s = ask(w.task[M_A], SOCK_STREAM, VIP_DB, 80, 3);
    assert_int_equal(s.count[B1], 3);
    assert_int_equal(s.from, addresses[M_B]);
    s = ask(w.task[M_A], SOCK_STREAM, IP(10, 96, 0, 5), 80, 3); /* itself over there */
    assert_int_equal(s.count[M_A], 3);
    assert_int_equal(s.from, GW_B);
    s = ask(w.task[B1], SOCK_STREAM, IP(10, 96, 0, 5), 80, 3);
    assert_int_equal(s.count[M_A], 3);
    assert_int_equal(s.from, addresses[B1]);
}

/* --- isolation --- */

static void test_networks_are_shut_from_each_other(void **state) {
    (void) state;
    struct {
        const char *name;
        int from;
        uint32_t to;
        uint16_t port;
    } cases[] = {
        {"task of another network", B1, addresses[A1], 80},
        {"VIP of another network", B1, VIP_WEB, 80},
        {"internal network from outside of it", A1, addresses[I1], 80},
        {"VIP of an internal network", A1, VIP_BATCH, 80},
        {"another network's gateway", A1, GW_B, 53},
        {"another network's gateway, other port", A1, GW_B, 22},
        {"out of an internal network", I1, OUTSIDE, 80},
        {"out of an internal network into another", I1, addresses[A1], 80},
        {"the host's service from an internal network", I1, HOST, 22},
        {"the gateway's service from an internal network", I1, GW_I, 22},
        {"a published port from an internal network", I1, HOST, 8080},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_fd int fd =
            world_connect(w.task[cases[i].from], SOCK_STREAM, cases[i].to, cases[i].port);
        if (fd != -ECONNREFUSED)
            fail_msg("%s: %s", cases[i].name, fd < 0 ? err_text(fd) : "worked");
    }
    assert_int_equal(who_has(SOCK_STREAM, NULL, NULL), -1);
    auto_fd int fd = world_connect(w.task[A1], SOCK_STREAM, GW_A, 22);
    assert_true(fd >= 0); /* the host's own services are open to ordinary networks */
}

static void test_metadata_and_forged_sources_are_dropped(void **state) {
    (void) state;
    /* Clouds have it at a link-local address: here one of the host's, which would answer. */
    const uint32_t link_local = IP(169, 254, 77, 1);
    world_enter(w.host);
    world_local_address(link_local);
    assert_int_equal(world_connect(w.task[A1], SOCK_STREAM, link_local, 22), -ETIMEDOUT);
    /* Its other network's address, sent by the link of this one. */
    auto_fd int fd = world_connect_from(w.task[M_A], SOCK_STREAM, addresses[M_B], VIP_WEB, 80);
    assert_int_equal(fd, -ETIMEDOUT);
    /* The host's. */
    world_enter(w.task[A1]);
    world_local_address(HOST);
    auto_fd int other = world_connect_from(w.task[A1], SOCK_STREAM, HOST, addresses[A2], 80);
    assert_int_equal(other, -ETIMEDOUT);
}

static void test_egress_is_masqueraded(void **state) {
    (void) state;
    const int tasks[] = {A1, B1};
    for (size_t i = 0; i < array_len(tasks); i++) {
        uint32_t from = 0;
        auto_fd int fd = world_connect(w.task[tasks[i]], SOCK_STREAM, OUTSIDE, 80);
        assert_true(fd >= 0);
        assert_true(world_expect(w.outside_tcp));
        assert_true(world_take(w.outside_tcp, SOCK_STREAM, &from, NULL));
        assert_int_equal(from, HOST);
    }
}

static void test_host_does_not_become_a_router(void **state) {
    (void) state;
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/conf/up1/forwarding"), "1");
    assert_string_equal(world_read_sysctl("/proc/sys/net/ipv4/ip_forward"), "0");
    assert_int_equal(world_connect(w.outside2, SOCK_STREAM, OUTSIDE, 80), -ETIMEDOUT);
}

/* Its network has left the view before it: for a node that was out of reach all of that is one change. */
static void test_a_task_without_a_network_reaches_nobody(void **state) {
    (void) state;
    const uint32_t others[] = {HOST, OUTSIDE, addresses[B1]};
    const uint16_t ports[] = {22, 80, 80};
    w.view->networks.n = w.view->services.n = w.view->n_local = 0;
    apply(w.view);
    for (size_t i = 0; i < array_len(others); i++)
        assert_true(world_connect(w.task[A1], SOCK_STREAM, others[i], ports[i]) < 0);
}

/* --- published ports --- */

static void test_published_port_keeps_the_clients_address(void **state) {
    (void) state;
    struct seen s = ask(w.outside, SOCK_STREAM, HOST, 8080, 60);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.from, OUTSIDE);
    assert_true(s.count[A1] > 0 && s.count[A2] > 0 && s.count[A3] > 0);
    s = ask(w.outside, SOCK_DGRAM, HOST, 8080, 3);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.from, OUTSIDE);
    s = ask(w.outside, SOCK_STREAM, HOST, 8083, 3);
    assert_int_equal(s.count[B1], 3);
    assert_int_equal(s.from, OUTSIDE);
    s = ask(w.outside2, SOCK_STREAM, HOST2, 8080, 3); /* on every address */
    assert_int_equal(s.failures, 0);
    s = ask(w.host, SOCK_STREAM, HOST, 8080, 3); /* the host itself */
    assert_int_equal(s.failures, 0);
    s = ask(w.task[B1], SOCK_STREAM, HOST, 8080, 3); /* another app's task */
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.from, addresses[B1]);
}

static void test_host_ip_is_honoured_never_widened(void **state) {
    (void) state;
    struct seen s = ask(w.outside, SOCK_STREAM, HOST, 8081, 3);
    assert_int_equal(s.failures, 0);
    assert_int_equal(world_connect(w.outside2, SOCK_STREAM, HOST2, 8081), -ECONNREFUSED);
    assert_int_equal(world_connect(w.outside, SOCK_STREAM, HOST, 8082),
                     -ECONNREFUSED); /* loopback's */
    assert_int_equal(world_connect(w.outside, SOCK_STREAM, HOST, 8090),
                     -ECONNREFUSED); /* internal */
}

static void test_task_address_from_outside_is_refused(void **state) {
    (void) state;
    assert_int_equal(world_connect(w.outside2, SOCK_STREAM, addresses[A1], 80), -ECONNREFUSED);
}

/* A neighbour of the host answers in the place of the task that was asked, before that one does. */
static void test_a_stranger_has_no_part_in_datagrams_of_tasks(void **state) {
    (void) state;
    struct sockaddr_in asker, asked = {.sin_family = AF_INET,
                                       .sin_port = htons(80),
                                       .sin_addr.s_addr = htonl(addresses[A2])};
    socklen_t len = sizeof asker;
    char got[16] = "";
    world_enter(w.host); /* as most hosts have it, or loose */
    world_sysctl("/proc/sys/net/ipv4/conf/all/rp_filter", "0");
    world_sysctl("/proc/sys/net/ipv4/conf/up1/rp_filter", "0");
    auto_fd int fd = world_connect(w.task[A1], SOCK_DGRAM, addresses[A2], 80);
    assert_true(fd >= 0 && world_expect(w.udp[A2]));
    assert_int_equal(getsockname(fd, (struct sockaddr *) &asker, &len), 0);

    world_enter(w.outside2);
    world_local_address(addresses[A2]);
    auto_fd int stranger = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(stranger, (struct sockaddr *) &asked, sizeof asked), 0);
    assert_int_equal(sendto(stranger, "forged", 6, 0, (struct sockaddr *) &asker, len), 6);
    assert_int_equal(sendto(w.udp[A2], "true", 4, 0, (struct sockaddr *) &asker, len), 4);
    assert_true(world_expect(fd) && recv(fd, got, sizeof got - 1, 0) > 0);
    assert_string_equal(got, "true");
}

/* The name server would take it for that task, which has only so many questions. The host's own come behind it. */
static void test_a_stranger_asks_for_no_name_as_a_task(void **state) {
    (void) state;
    uint32_t from = 0;
    auto_fd int names = world_listen(w.host, SOCK_DGRAM, 53);
    world_enter(w.host);
    world_sysctl("/proc/sys/net/ipv4/conf/all/rp_filter", "0");
    world_sysctl("/proc/sys/net/ipv4/conf/up1/rp_filter", "0");
    world_enter(w.outside2);
    world_local_address(addresses[A2]);
    auto_fd int forged = world_connect_from(w.outside2, SOCK_DGRAM, addresses[A2], GW_A, 53);
    auto_fd int honest = world_connect_from(w.outside2, SOCK_DGRAM, OUTSIDE2, HOST2, 53);
    assert_true(forged >= 0 && honest >= 0);
    assert_true(world_expect(names) && world_take(names, SOCK_DGRAM, &from, NULL));
    assert_int_equal(from, OUTSIDE2);
    auto_fd int own = world_connect_from(w.host, SOCK_DGRAM, GW_A, GW_A, 53);
    assert_true(own >= 0 && world_expect(names) && world_take(names, SOCK_DGRAM, &from, NULL));
    assert_int_equal(from, GW_A);
}

/* --- connections --- */

static int open_connections(uint32_t address) {
    struct net_connections v[] = {{.address = address}, {.address = addresses[A2]}};
    assert_int_equal(net_connections(w.net, v, 1, NULL), 0);
    int n = v[0].open;
    assert_int_equal(net_connections(w.net, v, 2, NULL), 0); /* the same when asked for many */
    assert_int_equal(v[v[0].address == address ? 0 : 1].open, n);
    return n;
}

static int (*way_to_forget)(struct net *, struct net_connections *, size_t,
                            struct err *) = net_connections;

static void forget(uint32_t address, enum net_forget what) {
    struct net_connections v[] = {{.address = addresses[M_B]},
                                  {.address = address, .forget = what}};
    assert_int_equal(way_to_forget(w.net, v, 2, NULL), 0);
}

static void test_open_ones_are_counted_and_forgotten(void **state) {
    (void) state;
    int fd[3], server[3];
    for (int i = 0; i < 3; i++) {
        /* two by the VIP, one directly */
        fd[i] =
            i < 2 ? world_connect(w.task[M_A], SOCK_STREAM, VIP_DB, 80)
                  : world_connect_from(w.task[M_A], SOCK_STREAM, addresses[M_B], addresses[B1], 80);
        assert_true(fd[i] >= 0);
        assert_int_equal(who_got(SOCK_STREAM, NULL, &server[i]), B1);
    }
    assert_int_equal(open_connections(addresses[B1]), 3);
    assert_int_equal(open_connections(addresses[A1]), 0);
    forget(addresses[B1], NET_FORGET_DATAGRAMS);
    assert_int_equal(open_connections(addresses[B1]), 3);
    /* The asker has said all it has to say: the answer is still to come. */
    assert_int_equal(shutdown(fd[0], SHUT_WR), 0);
    assert_int_equal(open_connections(addresses[B1]), 3);
    close(server[0]);
    close(fd[0]);
    for (int i = 0; i < 1000 && open_connections(addresses[B1]) > 2; i++) (void) poll(NULL, 0, 5);
    assert_int_equal(open_connections(addresses[B1]), 2); /* the last packets may take a moment */
    forget(addresses[B1], NET_FORGET_ALL);
    assert_int_equal(open_connections(addresses[B1]), 0);
    for (int i = 1; i < 3; i++) {
        close(fd[i]);
        close(server[i]);
    }
}

/* Who drains does not wait for a client that is dead. */
static void test_a_dead_asker_is_forgotten(void **state) {
    (void) state;
    for (size_t n = 1; n <= 2; n++) { /* alone, and among others */
        int server;
        auto_fd int fd =
            world_connect_from(w.task[M_A], SOCK_STREAM, addresses[M_B], addresses[B1], 80);
        assert_true(fd >= 0);
        assert_int_equal(who_got(SOCK_STREAM, NULL, &server), B1);
        assert_int_equal(open_connections(addresses[B1]), 1);
        struct net_connections v[] = {{.address = addresses[M_B], .forget = NET_FORGET_ALL},
                                      {.address = addresses[A2]}};
        assert_int_equal(way_to_forget(w.net, v, n, NULL), 0);
        assert_int_equal(open_connections(addresses[B1]), 0);
        close(server);
    }
}

static void test_udp_leaves_a_gone_task_when_forgotten(void **state) {
    (void) state;
    auto_fd int fd = world_connect(w.task[M_A], SOCK_DGRAM, VIP_WEB, 80);
    int first = who_got(SOCK_DGRAM, NULL, NULL);
    assert_true(first >= A1 && first <= A3);
    view_endpoint_at(w.view, 0, (size_t) first)->serving = false;
    apply(w.view);
    assert_int_equal(send(fd, "again", 5, 0), 5);
    assert_int_equal(who_got(SOCK_DGRAM, NULL, NULL), first); /* it sticks */
    forget(addresses[first], NET_FORGET_DATAGRAMS);
    assert_int_equal(send(fd, "again", 5, 0), 5);
    int second = who_got(SOCK_DGRAM, NULL, NULL);
    assert_true(second >= A1 && second <= A3 && second != first);
}

/* Runs TEST with net_forget, beside a connection that it has nothing to do with. */
static void where_nothing_is_counted(void (*test)(void **), void **state) {
    int server;
    auto_fd int other = world_connect(w.task[M_A], SOCK_STREAM, addresses[A3], 80);
    assert_true(other >= 0);
    assert_int_equal(who_got(SOCK_STREAM, NULL, &server), A3);
    way_to_forget = net_forget;
    test(state);
    way_to_forget = net_connections;
    assert_int_equal(open_connections(addresses[A3]), 1);
    close(server);
}

static void test_open_ones_are_flushed(void **state) {
    where_nothing_is_counted(test_open_ones_are_counted_and_forgotten, state);
}

static void test_a_dead_asker_is_flushed(void **state) {
    where_nothing_is_counted(test_a_dead_asker_is_forgotten, state);
}

static void test_udp_is_flushed(void **state) {
    where_nothing_is_counted(test_udp_leaves_a_gone_task_when_forgotten, state);
}

/* --- shares --- */

/* FROM asks somebody outside. Neither ends it: *FDS has both ends. */
static int hold_one(int from, int fds[2]) {
    uint32_t asker;
    fds[0] = world_connect(w.task[from], SOCK_STREAM, OUTSIDE, 80);
    if (fds[0] < 0) return fds[0];
    assert_true(world_expect(w.outside_tcp) &&
                world_take(w.outside_tcp, SOCK_STREAM, &asker, &fds[1]));
    return 0;
}

static void test_a_tenants_networks_share_what_they_may_hold(void **state) {
    (void) state;
    enum { MAY = 32 };
    const char acme[] = "acme", *none = w.view->networks.v[0]->tenant;
    uint32_t crowded[NET_CROWDED_MAX];
    int fds[MAY + 1][2], ends[2];
    for (int i = 0; i < 2; i++) { /* A and B, but not I */
        w.view->networks.v[i]->tenant = acme;
        w.view->networks.v[i]->connections = MAY;
    }
    apply(w.view);
    for (int i = 0; i < MAY; i++) assert_int_equal(hold_one(i % 2 ? A1 : B1, fds[i]), 0);
    assert_int_equal(hold_one(A2, ends), -ECONNREFUSED);
    assert_int_equal(hold_one(B1, ends), -ECONNREFUSED);
    assert_int_equal(world_connect(w.outside, SOCK_STREAM, HOST, 8080), -ECONNREFUSED);
    assert_int_equal(net_over_quota(w.net, crowded), 1);
    assert_int_equal(crowded[0], net_tenant_conn_limit_key(w.view->networks.v[1]));
    auto_fd int other = world_connect(w.outside, SOCK_STREAM, HOST, 22);
    assert_true(other >= 0);
    for (int i = 0; i < 2; i++) w.view->networks.v[i]->connections = 2 * MAY;
    apply(w.view);
    assert_int_equal(hold_one(A2, fds[MAY]), 0);
    for (int i = 0; i <= MAY; i++)
        for (int k = 0; k < 2; k++) fd_close(&fds[i][k]);
    for (int i = 0; i < 2; i++) w.view->networks.v[i]->tenant = none;
}

/* Datagrams of which the host has pieces. */
static long unfinished(void) {
    auto_free char *text = NULL;
    world_enter(w.host);
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/thread-self/net/sockstat", 4096, &text, NULL),
                     0);
    return strtol(strstr(text, "FRAG: inuse") + strlen("FRAG: inuse"), NULL, 10);
}

/* N first pieces in the name of SOURCE; how many of them the host keeps. A whole datagram behind them says that all
 * have come. */
static long kept_of(int task, uint32_t source, int n) {
    static uint16_t id;
    const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(OUTSIDE)};
    struct {
        struct iphdr ip;
        uint8_t data[8];
    } p = {.ip = {.version = 4,
                  .ihl = 5,
                  .frag_off = htons(IP_MF),
                  .ttl = 64,
                  .protocol = IPPROTO_UDP,
                  .saddr = htonl(source),
                  .daddr = htonl(OUTSIDE)}};
    long before = unfinished();
    auto_fd int outside = world_listen(w.outside, SOCK_DGRAM, 9000);
    world_enter(w.task[task]);
    auto_fd int raw = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    for (int i = 0; i < n; i++) {
        p.ip.id = htons(++id);
        assert_int_equal(sendto(raw, &p, sizeof p, 0, (const struct sockaddr *) &to, sizeof to),
                         sizeof p);
    }
    auto_fd int whole = world_connect(w.task[task], SOCK_DGRAM, OUTSIDE, 9000);
    assert_true(world_expect(outside));
    return unfinished() - before;
}

static void test_a_tenants_pieces_are_its_own_and_few(void **state) {
    (void) state;
    enum { MANY = 3000 };
    const char acme[] = "acme", *none = w.view->networks.v[0]->tenant;
    assert_false(table_has("chain pieces"));
    for (int round = 0; round < 2; round++) { /* it comes again, too */
        w.view->networks.v[0]->tenant = round ? none : acme;
        apply(w.view);
        assert_int_equal(table_has("chain pieces"), !round);
    }
    w.view->networks.v[0]->tenant = acme;
    w.view->networks.v[0]->connections = 32;
    apply(w.view);
    w.view->networks.v[0]->tenant = none;
    assert_int_equal(kept_of(A1, addresses[B1], 10), 0);
    assert_int_equal(kept_of(A1, addresses[A1], 10), 10);
    int64_t began_ms = clock_mono_ms();
    long kept = kept_of(A1, addresses[A1], MANY / 2) + kept_of(A2, addresses[A2], MANY / 2);
    assert_in_range(kept, 1000, 1024 + (clock_mono_ms() - began_ms + 100) * 256 / 1000);
    assert_int_equal(kept_of(B1, addresses[B1], MANY / 2), MANY / 2);
}

struct remembered {
    uint32_t s;
    bool tcp;
};

static int note_attribute(const struct nlattr *a, void *ud) {
    struct remembered *r = ud;
    if (mnl_attr_get_type(a) == CTA_TIMEOUT) r->s = ntohl(mnl_attr_get_u32(a));
    if (mnl_attr_get_type(a) == CTA_PROTOINFO) r->tcp = true;
    return MNL_CB_OK;
}

static int note_timeout(const struct nlmsghdr *h, void *longest) {
    struct remembered r = {0};
    if (mnl_attr_parse(h, sizeof(struct nfgenmsg), note_attribute, &r) < 0) return -EBADMSG;
    if (r.tcp && r.s > *(uint32_t *) longest) *(uint32_t *) longest = r.s;
    return 0;
}

/* Seconds until the host has forgotten all connections by TCP. */
static uint32_t remembered_s(void) {
    alignas(struct nlmsghdr) char buf[256];
    struct netlink n;
    struct nfgenmsg *m;
    uint32_t longest = 0;
    assert_int_equal(netlink_open(&n, NETLINK_NETFILTER, NULL), 0);
    struct nlmsghdr *h =
        netlink_begin(buf, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, 0, sizeof *m, &m);
    m->nfgen_family = AF_INET;
    assert_int_equal(netlink_dump(&n, h, note_timeout, &longest), 0);
    netlink_close(&n);
    return longest;
}

/* They do not count any more, and the kernel has one table for all. */
static void test_a_tenants_ended_connections_are_soon_forgotten(void **state) {
    (void) state;
    static char acme[] = "acme";
    const char *none = w.view->networks.v[0]->tenant;
    int ends[2];
    w.view->networks.v[0]->tenant = acme;
    w.view->networks.v[0]->connections = 32;
    apply(w.view);
    w.view->networks.v[0]->tenant = none;
    assert_int_equal(hold_one(A1, ends), 0);
    assert_true(remembered_s() > 120);
    fd_close(&ends[0]);
    assert_true(world_expect(ends[1]));
    assert_int_equal(shutdown(ends[1], SHUT_WR), 0);
    for (int i = 0; i < WORLD_PATIENCE_MS / 100 && remembered_s() > 2; i++)
        (void) poll(NULL, 0, 100);
    assert_true(remembered_s() <= 2);
    fd_close(&ends[1]);
}

static uint32_t table_size; /* 0: it was asked for */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
uint32_t __wrap_conntrack_size(void);
uint32_t __wrap_conntrack_size(void) {
    uint32_t size = table_size;
    table_size = 0;
    return size;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static bool has_looked(void) {
    return table_size == 0;
}

static int begun;

static bool count_begun(const void *source, const struct conntrack_entry *e) {
    begun += e->protocol == IPPROTO_TCP && e->source == *(const uint32_t *) source;
    return false;
}

static int begun_by(uint32_t source) {
    struct conntrack c = {0};
    begun = 0;
    world_enter(w.host);
    assert_int_equal(conntrack_open(&c, NULL), 0);
    assert_int_equal(conntrack_forget(&c, count_begun, &source, NULL), 0);
    conntrack_close(&c);
    return begun;
}

static void ask_task(int netns, uint32_t source, uint32_t address, uint16_t port, int fds[2]) {
    uint32_t from;
    assert_true((fds[0] = world_connect_from(netns, SOCK_STREAM, source, address, port)) >= 0);
    assert_true(who_got(SOCK_STREAM, &from, &fds[1]) >= 0);
}

/* These were never counted, as they are older than the share. */
static void test_a_table_that_fills_loses_a_tenants_excess(void **state) {
    (void) state;
    enum { MAY = 16, MANY = 2 * MAY + 3, ASKERS = 5 };
    static char acme[] = "acme";
    const char *none = w.view->networks.v[0]->tenant;
    int fds[MANY][ASKERS][2];
    for (int i = 0; i < MANY; i++) {
        assert_int_equal(hold_one(i % 2 ? A1 : A2, fds[i][0]), 0);
        assert_int_equal(hold_one(B1, fds[i][1]), 0);
        ask_task(w.host, GW_A, addresses[A1], 80, fds[i][2]);
        ask_task(w.outside, 0, HOST, 8080, fds[i][3]);
        fds[i][4][0] = fds[i][4][1] = -1;
        if (i < MAY) ask_task(w.outside2, 0, HOST2, 8080, fds[i][4]);
    }
    w.view->networks.v[0]->tenant = acme;
    w.view->networks.v[0]->connections = MAY;
    apply(w.view);
    w.view->networks.v[0]->tenant = none;
    for (int fills = 0; fills < 2; fills++) {
        world_enter(w.host);
        table_size = (fills ? 2 : 3) * conntrack_count();
        dispatch_for(has_looked);
        assert_int_equal(begun_by(addresses[A1]) + begun_by(addresses[A2]), fills ? 2 * MAY : MANY);
        assert_int_equal(begun_by(OUTSIDE), fills ? 2 * MAY : MANY);
        assert_int_equal(begun_by(OUTSIDE2), MAY);
        assert_int_equal(begun_by(addresses[B1]), MANY);
        assert_int_equal(begun_by(GW_A), MANY);
    }
    for (int i = 0; i < MANY; i++)
        for (int k = 0; k < 2 * ASKERS; k++) fd_close(&fds[i][k / 2][k % 2]);
}

static void make_a_tenants(void) {
    static char acme[] = "acme";
    const char *none = w.view->networks.v[0]->tenant;
    w.view->networks.v[0]->tenant = acme;
    apply(w.view);
    w.view->networks.v[0]->tenant = none;
}

/* By the port of a program of the host's it would get what that one is sent. */
static void test_a_tenant_does_not_choose_the_port_that_it_leaves_by(void **state) {
    (void) state;
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(9000), .sin_addr.s_addr = htonl(OUTSIDE)};
    const int tasks[] = {A1, B1};
    make_a_tenants();
    auto_fd int outside = world_listen(w.outside, SOCK_DGRAM, 9000);
    for (size_t i = 0; i < array_len(tasks); i++) {
        struct sockaddr_in from = {0};
        socklen_t len = sizeof from;
        char c;
        auto_fd int fd = world_listen(w.task[tasks[i]], SOCK_DGRAM, 514);
        assert_int_equal(sendto(fd, "x", 1, 0, (const struct sockaddr *) &to, sizeof to), 1);
        assert_true(world_expect(outside));
        assert_int_equal(recvfrom(outside, &c, 1, 0, (struct sockaddr *) &from, &len), 1);
        assert_int_equal(ntohl(from.sin_addr.s_addr), HOST);
        assert_int_equal(ntohs(from.sin_port) == 514, tasks[i] == B1);
    }
}

/* A1 tells the owner of FD that nobody listens where that has sent to. */
static void say_unreachable(int fd) {
    struct sockaddr_in own, peer;
    socklen_t len = sizeof own;
    assert_int_equal(getsockname(fd, (struct sockaddr *) &own, &len), 0);
    assert_int_equal(getpeername(fd, (struct sockaddr *) &peer, &len), 0);
    union {
        struct {
            struct icmphdr icmp;
            struct iphdr ip;
            struct udphdr udp;
        };
        uint16_t words[18];
    } p = {.icmp = {.type = ICMP_DEST_UNREACH, .code = ICMP_PORT_UNREACH},
           .ip = {.version = 4,
                  .ihl = 5,
                  .protocol = IPPROTO_UDP,
                  .saddr = own.sin_addr.s_addr,
                  .daddr = peer.sin_addr.s_addr},
           .udp = {.source = own.sin_port, .dest = peer.sin_port}};
    uint32_t sum = 0;
    for (size_t i = 0; i < array_len(p.words); i++) sum += p.words[i];
    while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
    p.icmp.checksum = (uint16_t) ~sum;
    world_enter(w.task[A1]);
    auto_fd int raw = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMP);
    assert_int_equal(sendto(raw, &p, sizeof p, 0, (struct sockaddr *) &own, len), sizeof p);
}

static int error_of(int fd) {
    int error = 0;
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}), 0);
    return error;
}

static void test_a_tenants_errors_are_about_its_own_connections(void **state) {
    (void) state;
    make_a_tenants();
    auto_fd int outside = world_listen(w.outside, SOCK_DGRAM, 9000);
    auto_fd int of_other = world_connect(w.task[B1], SOCK_DGRAM, addresses[M_B], 80);
    auto_fd int of_host = world_connect(w.host, SOCK_DGRAM, OUTSIDE, 9000);
    auto_fd int own = world_connect(w.task[A2], SOCK_DGRAM, addresses[A1], 80);
    assert_true(world_expect(w.udp[M_A]));
    assert_true(world_expect(outside) && world_expect(w.udp[A1]));
    say_unreachable(of_other);
    say_unreachable(of_host);
    say_unreachable(own); /* behind the others */
    assert_true(world_expect(own));
    assert_int_equal(error_of(own), ECONNREFUSED);
    assert_int_equal(error_of(of_other), 0);
    assert_int_equal(error_of(of_host), 0);
}

static void never_answered(void *arg, uint8_t *message, size_t n) {
    (void) arg, (void) n;
    fail_msg("an answer: %p", (void *) message);
}

static void do_nothing(void *arg) {
    (void) arg;
}

static void test_a_tenants_name_server_reaches_no_program_by_its_answers(void **state) {
    char plain[STR_IPV4_MAX], mapped[32];
    const char *servers[] = {plain, mapped};
    uint8_t text[DNS_QUERY_MAX];
    struct dns_query q;
    struct dns_upstream *u;
    uv_loop_t loop;
    (void) state;
    make_a_tenants();
    snprintf(mapped, sizeof mapped, "::ffff:%s", str_from_ipv4(addresses[A1], plain));
    auto_fd int server = world_listen(w.task[A1], SOCK_DGRAM, 53);
    assert_int_equal(dns_parse_query(text, wire_query(text, 1, "example.org", DNS_A, 0), &q), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(dns_upstream_new(&loop, "/none", NULL, NULL, &u), 0);
    for (size_t i = 0; i < array_len(servers); i++) {
        const struct dns_requester asker = {addresses[A1], "acme@shop", false, &servers[i], 1};
        struct sockaddr_in from = {0};
        socklen_t len = sizeof from;
        struct dns_lookup *a;
        world_enter(w.host);
        assert_int_equal(dns_upstream_query(u, &q, &asker, never_answered, NULL, &a), 0);
        assert_true(world_expect(server));
        assert_true(recvfrom(server, text, sizeof text, 0, (struct sockaddr *) &from, &len) > 0);
        dns_upstream_cancel(a);
        auto_fd int program = world_listen(w.host, SOCK_DGRAM, ntohs(from.sin_port));
        assert_int_equal(sendto(server, "x", 1, 0, (struct sockaddr *) &from, len), 1);
        /* behind the datagram */
        assert_int_equal(world_connect(w.task[A1], SOCK_STREAM, GW_A, 1), -ECONNREFUSED);
        assert_int_equal(recv(program, text, 1, MSG_DONTWAIT), -1);
    }
    dns_upstream_close(u, do_nothing, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT) + uv_loop_close(&loop), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_vip_spreads_over_all_serving_tasks),
        T(test_vip_to_itself_comes_from_the_gateway),
        T(test_vip_without_serving_task_refuses_at_once),
        T(test_vip_closed_port_is_refused_by_the_task),
        T(test_vip_of_second_network_works_with_the_address_there),
        T(test_networks_are_shut_from_each_other),
        T(test_metadata_and_forged_sources_are_dropped),
        T(test_a_task_without_a_network_reaches_nobody),
        T(test_egress_is_masqueraded),
        T(test_host_does_not_become_a_router),
        T(test_published_port_keeps_the_clients_address),
        T(test_host_ip_is_honoured_never_widened),
        T(test_task_address_from_outside_is_refused),
        T(test_a_stranger_has_no_part_in_datagrams_of_tasks),
        T(test_a_stranger_asks_for_no_name_as_a_task),
        T(test_open_ones_are_counted_and_forgotten),
        T(test_a_dead_asker_is_forgotten),
        T(test_udp_leaves_a_gone_task_when_forgotten),
        T(test_open_ones_are_flushed),
        T(test_a_dead_asker_is_flushed),
        T(test_udp_is_flushed),
        T(test_a_tenants_networks_share_what_they_may_hold),
        T(test_a_tenants_pieces_are_its_own_and_few),
        T(test_a_tenants_ended_connections_are_soon_forgotten),
        T(test_a_table_that_fills_loses_a_tenants_excess),
        T(test_a_tenant_does_not_choose_the_port_that_it_leaves_by),
        T(test_a_tenants_errors_are_about_its_own_connections),
        T(test_a_tenants_name_server_reaches_no_program_by_its_answers),
    };
    return run_net_tests(tests, array_len(tests));
}
