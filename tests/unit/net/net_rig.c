// SPDX-License-Identifier: Apache-2.0
#include "net_rig.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

const uint32_t addresses[TASKS] = {
    [A1] = IP(10, 80, 0, 2),  [A2] = IP(10, 80, 0, 3),  [A3] = IP(10, 80, 0, 4),
    [B1] = IP(172, 20, 4, 2), [M_A] = IP(10, 80, 0, 5), [M_B] = IP(172, 20, 4, 5),
    [I1] = IP(10, 80, 8, 2),
};
static const uint32_t gateways[TASKS] = {GW_A, GW_A, GW_A, GW_B, GW_A, GW_B, GW_I};

struct net_world w;

static void on_repair(void *arg, const char *text) {
    (void) arg;
    snprintf(w.said, sizeof w.said, "%s", text);
    w.n_said++;
}

static void on_links(void *arg, const struct net_lost_links *lost) {
    (void) arg;
    assert_true(lost->n || lost->incomplete);
    w.n_links_gone++;
}

struct net_config config(void) {
    return (struct net_config){.task_pool = IP(10, 80, 0, 0),
                               .task_pool_prefix = 12,
                               .vip_pool = IP(10, 96, 0, 0),
                               .vip_pool_prefix = 16,
                               .record = w.record,
                               .on_repair = on_repair,
                               .on_links = on_links};
}

struct world_link task_link(int task, const char *name, uint32_t network) {
    return (struct world_link){.host_name = name,
                               .group = network,
                               .netns = w.task[task],
                               .name = task == M_B ? "eth1" : "eth0",
                               .address = addresses[task],
                               .prefix_len = 22,
                               .gateway = task == M_B ? 0 : gateways[task]};
}

static void wire_tasks(void) {
    const struct world_link links[TASKS] = {
        task_link(A1, "olva1", NET_A),  task_link(A2, "olva2", NET_A),
        task_link(A3, "olva3", NET_A),  task_link(B1, "olvb1", NET_B),
        task_link(M_A, "olvma", NET_A), task_link(M_B, "olvmb", NET_B),
        task_link(I1, "olvi1", NET_I),
    };
    for (int i = 0; i < TASKS; i++)
        if (i != M_B) world_task_links(&links[i], i == M_A ? 2 : 1);
}

static void wire(void) {
    w.host = world_netns();
    w.outside = world_netns();
    w.outside2 = world_netns();
    for (int i = 0; i < TASKS; i++) w.task[i] = i == M_B ? w.task[M_A] : world_netns();
    world_enter(w.host);
    world_sysctl("/proc/sys/net/ipv4/ip_forward", "0");
    world_cable(&(struct world_link){"up0", 0, w.outside, "eth0", OUTSIDE, 24, 0}, HOST);
    world_cable(&(struct world_link){"up1", 0, w.outside2, "eth0", OUTSIDE2, 24, HOST2}, HOST2);
    wire_tasks();
    for (int i = 0; i < TASKS; i++) {
        if (i == M_B) {
            w.tcp[i] = w.udp[i] = -1;
            continue;
        }
        w.tcp[i] = world_listen(w.task[i], SOCK_STREAM, 80);
        w.udp[i] = world_listen(w.task[i], SOCK_DGRAM, 80);
    }
    w.outside_tcp = world_listen(w.outside, SOCK_STREAM, 80);
    w.host_tcp = world_listen(w.host, SOCK_STREAM, 22);
}

/* The view that most tests begin with. */
static struct view *usual_view(void) {
    struct view *v = view_new();
    view_network(v, NET_A, IP(10, 80, 0, 0), GW_A, false);
    view_network(v, NET_B, IP(172, 20, 4, 0), GW_B, false);
    view_network(v, NET_I, IP(10, 80, 8, 0), GW_I, true);
    Orlop__ViewService *web = view_service(v, "web", NET_A, VIP_WEB);
    view_endpoint(web, "a1", addresses[A1], true);
    view_endpoint(web, "a2", addresses[A2], true);
    view_endpoint(web, "a3", addresses[A3], true);
    view_port(web, ORLOP__PORT__PROTOCOL__TCP, 80, 8080, "");
    view_port(web, ORLOP__PORT__PROTOCOL__UDP, 80, 8080, "0.0.0.0");
    view_port(web, ORLOP__PORT__PROTOCOL__TCP, 80, 8081, "10.99.0.1");
    view_port(web, ORLOP__PORT__PROTOCOL__TCP, 80, 8082, "127.0.0.1");
    Orlop__ViewService *db = view_service(v, "db", NET_B, VIP_DB);
    view_endpoint(db, "b1", addresses[B1], true);
    view_port(db, ORLOP__PORT__PROTOCOL__TCP, 80, 8083, "");
    Orlop__ViewService *both = view_service(v, "proxy", NET_A, 0);
    view_endpoint(both, "m", addresses[M_A], true);
    both = view_service(v, "proxy", NET_B, IP(10, 96, 0, 5));
    view_endpoint(both, "m", addresses[M_B], true);
    Orlop__ViewService *none = view_service(v, "none", NET_A, VIP_NONE);
    view_endpoint(none, "a1", addresses[A1], false);
    Orlop__ViewService *batch = view_service(v, "batch", NET_I, VIP_BATCH);
    view_endpoint(batch, "i1", addresses[I1], true);
    view_port(batch, ORLOP__PORT__PROTOCOL__TCP, 80, 8090, "");
    for (int i = 0; i < TASKS; i++) view_local(v, addresses[i], gateways[i]);
    return v;
}

void apply(struct view *v) {
    struct err err = {0};
    struct net_view nv = view_of(v);
    int r = net_apply(w.net, &nv, &err);
    if (r < 0) fail_msg("net_apply: %s", err.text);
}

/* A child that inherits the socket which owns orlop_hold would keep the next agent out. */
static bool sockets_close_on_exec(void) {
    for (int fd = 3; fd < 256; fd++) {
        int domain = 0, flags = fcntl(fd, F_GETFD);
        socklen_t n = sizeof domain;
        if (flags < 0 || getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &n) < 0) continue;
        if (domain == AF_NETLINK && !(flags & FD_CLOEXEC)) return false;
    }
    return true;
}

int setup(void **state) {
    (void) state;
    struct err err = {0};
    w.n_said = 0;
    w.original = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    snprintf(w.record, sizeof w.record, "/tmp/orlop-test-net.%d", getpid());
    wire();
    struct net_config cfg = config();
    if (net_open(&cfg, &w.net, &err) < 0) {
        fprintf(stderr, "net_open: %s\n", err.text);
        return -1;
    }
    if (!sockets_close_on_exec()) {
        fprintf(stderr, "net_open left a descriptor to children\n");
        return -1;
    }
    w.stranger = nft_ctx_new(NFT_CTX_DEFAULT);
    nft_ctx_buffer_output(w.stranger);
    nft_ctx_buffer_error(w.stranger);
    w.view = usual_view();
    apply(w.view);
    return 0;
}

int teardown(void **state) {
    (void) state;
    view_free(w.view);
    net_free(w.net);
    nft_ctx_free(w.stranger);
    world_enter(w.original);
    for (int i = 0; i < TASKS; i++) {
        fd_close(&w.tcp[i]);
        fd_close(&w.udp[i]);
        if (i != M_B) fd_close(&w.task[i]);
    }
    int *fds[] = {&w.outside_tcp, &w.host_tcp, &w.host, &w.outside, &w.outside2, &w.original};
    for (size_t i = 0; i < array_len(fds); i++) fd_close(fds[i]);
    unlink(w.record);
    return 0;
}

int who_has(int type, uint32_t *ret_from, int *ret_fd) {
    for (int i = 0; i < TASKS; i++) {
        int fd = type == SOCK_STREAM ? w.tcp[i] : w.udp[i];
        if (fd >= 0 && world_take(fd, type, ret_from, ret_fd)) return i;
    }
    return -1;
}

int who_got(int type, uint32_t *ret_from, int *ret_fd) {
    struct pollfd p[TASKS];
    for (int i = 0; i < TASKS; i++)
        p[i] = (struct pollfd){.fd = type == SOCK_STREAM ? w.tcp[i] : w.udp[i], .events = POLLIN};
    (void) poll(p, TASKS, WORLD_PATIENCE_MS);
    return who_has(type, ret_from, ret_fd);
}

/* The refusal of a datagram is as slow as its delivery. */
static int late_refusal(int fd) {
    int code = 0;
    socklen_t n = sizeof code;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &n) < 0 ? -errno : -code;
}

struct seen ask(int netns, int type, uint32_t address, uint16_t port, int times) {
    struct seen s = {0};
    for (int i = 0; i < times; i++) {
        auto_fd int fd = world_connect(netns, type, address, port);
        int task = fd < 0 ? -1 : who_got(type, &s.from, NULL);
        if (task >= 0) {
            s.count[task]++;
        } else {
            s.failures++;
            s.last_error = fd < 0 ? fd : late_refusal(fd);
        }
    }
    return s;
}

char *ruleset(void) {
    nft_run_cmd_from_buffer(w.stranger, "list ruleset");
    return mem_strdup(nft_ctx_get_output_buffer(w.stranger));
}

bool table_has(const char *what) {
    auto_free char *text = ruleset();
    return strstr(text, what) != NULL;
}

void dispatch_for(bool (*done)(void)) {
    int64_t deadline = clock_mono_ms() + 60000;
    while (!done()) {
        int fds[NET_FDS_MAX], n = net_fds(w.net, fds);
        struct pollfd p[NET_FDS_MAX];
        for (int i = 0; i < n; i++) p[i] = (struct pollfd){.fd = fds[i], .events = POLLIN};
        int wait = net_timeout_ms(w.net, clock_mono_ms());
        if (wait < 0 || wait > 500) wait = 500;
        (void) poll(p, (nfds_t) n, wait);
        net_dispatch(w.net);
        if (clock_mono_ms() > deadline) fail_msg("nothing happened");
    }
}

bool said_something(void) {
    return w.n_said > 0;
}

int run_net_tests(const struct CMUnitTest *tests, size_t n) {
    if (geteuid() == 0) return _cmocka_run_group_tests("net", tests, n, NULL, NULL);
    printf("skipped: network namespaces need root\n");
    return 0;
}
