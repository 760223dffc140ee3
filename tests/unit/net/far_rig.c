// SPDX-License-Identifier: Apache-2.0
#include "far_rig.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

/* Each machine has a /27 of each network, but for what it has of B: single addresses. */
#define PART(n) ((uint32_t) (n) *32 + 32)
#define A(n, host) (IP(10, 80, 0, 0) + PART(n) + (host))
#define B(n, host) (IP(172, 20, 4, 0) + PART(n) + (host))
#define I(n, host) (IP(10, 80, 8, 0) + PART(n) + (host))

const struct far_task far_tasks[TASKS] = {
    [WEB1] = {"web1", 0, NET_A, A(0, 1)},   [WEB2] = {"web2", 1, NET_A, A(1, 1)},
    [WEB3] = {"web3", 2, NET_A, A(2, 1)},   [ASK1] = {"ask1", 0, NET_A, A(0, 2)},
    [DB3] = {"db3", 2, NET_B, B(2, 1)},     [HIDE1] = {"hide1", 0, NET_I, I(0, 1)},
    [HIDE2] = {"hide2", 1, NET_I, I(1, 1)}, [BOTH_A] = {"both", 0, NET_A, A(0, 3)},
    [BOTH_B] = {"both", 0, NET_B, B(0, 3)},
};
static const char *const names[MACHINES] = {"one", "two", "three"};

struct far f;

static uint32_t gateway(uint32_t network) {
    return network == NET_A   ? IP(10, 80, 0, 1)
           : network == NET_B ? IP(172, 20, 4, 1)
                              : IP(10, 80, 8, 1);
}

/* --- the view --- */

static void add_parts(struct view *v, int machine) {
    const uint32_t subnets[] = {IP(10, 80, 0, 0), IP(172, 20, 4, 0), IP(10, 80, 8, 0)};
    const uint32_t ids[] = {NET_A, NET_B, NET_I};
    for (int i = 0; i < 3; i++) {
        Orlop__ViewNetwork *n =
            view_network(v, ids[i], subnets[i], gateway(ids[i]), ids[i] == NET_I);
        for (int m = 0; m < MACHINES; m++)
            if (m != machine && ids[i] != NET_B) view_route(n, subnets[i] + PART(m), 27, names[m]);
        for (int t = 0; t < TASKS; t++)
            if (ids[i] == NET_B && far_tasks[t].network == NET_B && far_tasks[t].machine != machine)
                view_route(n, far_tasks[t].address, 32, names[far_tasks[t].machine]);
    }
}

static void serve(Orlop__ViewService *s, int task, unsigned down) {
    const struct far_task *t = &far_tasks[task];
    view_endpoint(s, t->name, t->address, !(down >> t->machine & 1));
}

struct view *far_view(int machine, unsigned down) {
    struct view *v = view_new();
    v->own = (struct net_own){(uint32_t) machine + 1, {.v4 = MACHINE(machine)}};
    if (f.six >> machine & 1) memcpy(v->own.address.v6, f.address6[machine], 16);
    for (int m = 0; m < MACHINES; m++)
        if (m != machine && !(down >> m & 1)) {
            view_peer(v, names[m], (uint32_t) m + 1, MACHINE(m));
            if (f.six >> m & 1)
                v->peers[v->n_peers - 1]->address6 = (ProtobufCBinaryData){16, f.address6[m]};
            if (f.sealed && m < 2)
                v->peers[v->n_peers - 1]->wireguard_key =
                    (ProtobufCBinaryData){NET_KEY_BYTES, f.key[m]};
        }
    add_parts(v, machine);
    Orlop__ViewService *web = view_service(v, "web", NET_A, VIP_WEB);
    for (int t = WEB1; t <= WEB3; t++) serve(web, t, down);
    view_port(web, ORLOP__PORT__PROTOCOL__TCP, 80, 8080, "");
    view_port(web, ORLOP__PORT__PROTOCOL__UDP, 80, 8080, "");
    view_port(web, ORLOP__PORT__PROTOCOL__TCP, 80, 8081, "");
    web->ports[2]->host = true;
    Orlop__ViewService *db = view_service(v, "db", NET_B, VIP_DB);
    serve(db, DB3, down);
    view_port(db, ORLOP__PORT__PROTOCOL__TCP, 80, 8083, "");
    serve(view_service(v, "hide", NET_I, VIP_HIDE), HIDE2, down);
    for (int t = 0; t < TASKS; t++) {
        const struct net_local *last = v->n_local ? &v->local[v->n_local - 1] : NULL;
        bool asks = !last || strcmp(last->task, far_tasks[t].name) != 0;
        if (far_tasks[t].machine == machine)
            v->local[v->n_local++] =
                (struct net_local){far_tasks[t].name, far_tasks[t].address, far_tasks[t].network,
                                   gateway(far_tasks[t].network), asks};
    }
    return v;
}

void far_apply(int machine) {
    struct err err = {0};
    struct net_view v = view_of(f.view[machine]);
    world_enter(f.machine[machine]);
    if (net_apply(f.net[machine], &v, &err) < 0) fail_msg("net_apply: %s", err.text);
}

/* --- the machines --- */

static void on_repair(void *, const char *text) {
    snprintf(f.said, sizeof f.said, "%s", text);
}

static bool forwards(void *arg, const Orlop__Port *port) {
    const uint32_t *own_port = arg;
    return port->published != *own_port;
}

void far_open(int machine) {
    struct err err = {0};
    struct net_config cfg = {.task_pool = IP(10, 80, 0, 0),
                             .task_pool_prefix = 12,
                             .vip_pool = IP(10, 96, 0, 0),
                             .vip_pool_prefix = 16,
                             .on_repair = on_repair,
                             .forwards = forwards,
                             .arg = &f.own_port[machine],
                             .wireguard = f.sealed && machine < 2 ? f.key_path[machine] : NULL};
    world_enter(f.machine[machine]);
    if (net_open(&cfg, &f.net[machine], &err) < 0) fail_msg("net_open: %s", err.text);
}

static struct world_link task_link(int t) {
    static char host_names[TASKS][16];
    snprintf(host_names[t], sizeof host_names[t], "olvt%d", t);
    return (struct world_link){.host_name = host_names[t],
                               .group = far_tasks[t].network,
                               .netns = f.task[t],
                               .name = t == BOTH_B ? "eth1" : "eth0",
                               .address = far_tasks[t].address,
                               .prefix_len = 22,
                               .gateway = t == BOTH_B ? 0 : gateway(far_tasks[t].network)};
}

static void wire_tasks(void) {
    for (int t = 0; t < TASKS; t++) {
        f.task[t] = t == BOTH_B ? f.task[BOTH_A] : world_netns();
        f.tcp[t] = f.udp[t] = -1;
    }
    for (int t = 0; t < BOTH_B; t++) {
        struct world_link links[] = {task_link(t), task_link(BOTH_B)};
        world_enter(f.machine[far_tasks[t].machine]);
        world_task_links(links, t == BOTH_A ? 2 : 1);
        f.tcp[t] = world_listen(f.task[t], SOCK_STREAM, 80);
        f.udp[t] = world_listen(f.task[t], SOCK_DGRAM, 80);
    }
}

void far_relink(int task) {
    struct world_link l = task_link(task);
    world_enter(f.machine[far_tasks[task].machine]);
    world_delete_link(l.host_name);
    world_task_links(&l, 1);
}

int far_setup(void **) {
    static const char *const ports[] = {"p0", "p1", "p2"};
    f.said[0] = 0;
    memset(f.own_port, 0, sizeof f.own_port);
    for (int m = 0; m < MACHINES; m++)
        memcpy(f.address6[m], (const uint8_t[16]){0xfd, 0x99, [15] = (uint8_t) (m + 1)}, 16);
    for (int m = 0; m < MACHINES; m++)
        snprintf(f.key_path[m], sizeof f.key_path[m], "/tmp/orlop-test-key.%d.%d", getpid(), m);
    f.original = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    f.bridge = world_netns();
    f.outside = world_netns();
    world_enter(f.bridge);
    world_bridge("br");
    world_plug("br", &(struct world_link){"out", 0, f.outside, "eth0", OUTSIDE, 24, 0});
    for (int m = 0; m < MACHINES; m++) {
        f.machine[m] = world_netns();
        world_plug("br",
                   &(struct world_link){ports[m], 0, f.machine[m], "eth0", MACHINE(m), 24, 0});
        world_enter(f.machine[m]);
        world_ipv6_address("eth0", f.address6[m]);
        world_enter(f.bridge);
    }
    wire_tasks();
    f.outside_tcp = world_listen(f.outside, SOCK_STREAM, 80);
    for (int m = 0; m < MACHINES; m++) far_open(m);
    for (int m = 0; f.sealed && m < 2; m++) {
        struct err err = {0};
        world_enter(f.machine[m]);
        if (net_public_key(f.net[m], f.key[m], &err) < 0) fail_msg("key: %s", err.text);
    }
    for (int m = 0; m < MACHINES; m++) {
        f.view[m] = far_view(m, 0);
        far_apply(m);
    }
    return 0;
}

int far_teardown(void **) {
    for (int m = 0; m < MACHINES; m++) {
        unlink(f.key_path[m]);
        net_free(f.net[m]);
        view_free(f.view[m]);
    }
    world_enter(f.original);
    for (int t = 0; t < TASKS; t++) {
        fd_close(&f.tcp[t]);
        fd_close(&f.udp[t]);
        if (t != BOTH_B) fd_close(&f.task[t]);
    }
    for (int m = 0; m < MACHINES; m++) fd_close(&f.machine[m]);
    int *fds[] = {&f.outside_tcp, &f.outside, &f.bridge, &f.original};
    for (size_t i = 0; i < array_len(fds); i++) fd_close(fds[i]);
    return 0;
}

int far_run(const struct CMUnitTest *tests, size_t n) {
    if (geteuid() == 0) return _cmocka_run_group_tests("overlay", tests, n, NULL, NULL);
    printf("skipped: network namespaces need root\n");
    return 0;
}

void far_dispatch(int machine, bool (*done)(void)) {
    int64_t deadline = clock_mono_ms() + 60000;
    struct net *n = f.net[machine];
    world_enter(f.machine[machine]);
    while (!done()) {
        int fds[NET_FDS_MAX], n_fds = net_fds(n, fds);
        struct pollfd p[NET_FDS_MAX];
        for (int i = 0; i < n_fds; i++) p[i] = (struct pollfd){.fd = fds[i], .events = POLLIN};
        int wait = net_timeout_ms(n, clock_mono_ms());
        (void) poll(p, (nfds_t) n_fds, wait < 0 || wait > 500 ? 500 : wait);
        net_dispatch(n);
        if (clock_mono_ms() > deadline) fail_msg("nothing happened");
    }
}

/* --- packets --- */

void far_shut(int machine) {
    static const char rules[] = "table ip stranger {\n"
                                " chain c { type filter hook forward priority -200; policy drop;\n"
                                " }\n}\n";
    char output[1024];
    const char *argv[] = {(char[]){"nft"}, (char[]){"-f"}, (char[]){"-"}, NULL};
    world_enter(f.machine[machine]);
    if (program_run("/usr/sbin/nft", argv, rules, 10000, output, sizeof output) != 0)
        fail_msg("nft: %s", output);
}

int far_who_got(int type, uint32_t *ret_from, int *ret_fd) {
    struct pollfd p[TASKS];
    for (int t = 0; t < TASKS; t++)
        p[t] = (struct pollfd){.fd = type == SOCK_STREAM ? f.tcp[t] : f.udp[t], .events = POLLIN};
    (void) poll(p, TASKS, WORLD_PATIENCE_MS);
    for (int t = 0; t < TASKS; t++)
        if (p[t].revents && world_take(p[t].fd, type, ret_from, ret_fd)) return t;
    return -1;
}

struct far_seen far_ask(int from, int type, uint32_t address, uint16_t port, int times) {
    struct far_seen s = {0};
    for (int i = 0; i < times; i++) {
        auto_fd int fd = world_connect(from, type, address, port);
        int task = fd < 0 ? -1 : far_who_got(type, &s.from, NULL);
        if (task >= 0) {
            s.count[task]++;
        } else {
            s.failures++;
            s.last_error = fd;
        }
    }
    return s;
}

/* --- frames --- */

struct frame { /* what a VXLAN packet carries, for port 80 */
    uint8_t vxlan[8], to[6], from[6], type[2];
    uint8_t ip[20], text[20];
};

static uint16_t checksum(const uint8_t *p, size_t n) {
    uint32_t sum = 0;
    for (size_t i = 0; i < n; i += 2) sum += (uint32_t) (p[i] << 8 | p[i + 1]);
    while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t) ~sum;
}

static void put32(uint8_t *p, uint32_t v) {
    v = htonl(v);
    memcpy(p, &v, sizeof v);
}

/* TEXT: the datagram or segment itself. */
static void send_frame(int sender, uint8_t from, uint32_t source, int protocol, const uint8_t *text,
                       uint8_t n) {
    struct frame p = {
        .vxlan = {0x08, 0, 0, 0, 0, 0x4f, 0x52, 0},
        .to = {0x02, 0x4f, 0x58, 0, 0, 2},
        .from = {0x02, 0x4f, 0x58, 0, 0, from},
        .type = {0x08, 0},
        .ip = {0x45, 0, 0, (uint8_t) (sizeof p.ip + n), 0, 0, 0, 0, 64, (uint8_t) protocol}};
    size_t size = offsetof(struct frame, text) + n;
    put32(p.ip + 12, source);
    put32(p.ip + 16, far_tasks[WEB2].address);
    uint16_t sum = htons(checksum(p.ip, sizeof p.ip));
    memcpy(p.ip + 10, &sum, sizeof sum);
    memcpy(p.text, text, n);
    world_enter(sender);
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(7671), .sin_addr.s_addr = htonl(MACHINE(1))};
    assert_int_equal(sendto(fd, &p, size, 0, (struct sockaddr *) &to, sizeof to), size);
}

void far_send_datagram(int sender, uint8_t from, uint32_t source, uint16_t port) {
    const uint8_t datagram[12] = {0x10, 0,  (uint8_t) (port >> 8), (uint8_t) port, 0, 12, 0, 0, 'h',
                                  'e',  'y'};
    send_frame(sender, from, source, IPPROTO_UDP, datagram, sizeof datagram);
}

bool far_frame_arrives(int sender, uint8_t from, uint32_t source) {
    far_send_datagram(sender, from, source, 80);
    return world_await(f.udp[WEB2]) && world_take(f.udp[WEB2], SOCK_DGRAM, NULL, NULL);
}

static void send_segment(int sender, uint8_t from, uint32_t source, uint16_t port, uint8_t flags) {
    enum { WORDS = 5 << 4 };
    struct {
        uint8_t source[4], destination[4], protocol[2],
            length[2]; /* what the checksum covers, too */
        uint8_t tcp[20];
    } p = {.protocol = {0, IPPROTO_TCP},
           .length = {0, sizeof p.tcp},
           .tcp = {(uint8_t) (port >> 8), (uint8_t) port, 0, 80, [12] = WORDS, flags, 0xff, 0xff}};
    put32(p.source, source);
    put32(p.destination, far_tasks[WEB2].address);
    uint16_t sum = htons(checksum((const uint8_t *) &p, sizeof p));
    memcpy(p.tcp + 16, &sum, sizeof sum);
    send_frame(sender, from, source, IPPROTO_TCP, p.tcp, sizeof p.tcp);
}

void far_send_syn(int sender, uint8_t from, uint32_t source, uint16_t port) {
    enum { SYN = 2 };
    send_segment(sender, from, source, port, SYN);
}

void far_send_reset(int sender, uint8_t from, uint32_t source, uint16_t port) {
    enum { RST = 4 };
    send_segment(sender, from, source, port, RST);
}
