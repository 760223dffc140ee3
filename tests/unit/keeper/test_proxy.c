// SPDX-License-Identifier: Apache-2.0
/* The proxy, run as it is, in a network namespace of its own. The test's sockets are the tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <net/route.h>
#include <nftables/libnftables.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "runtime/keeper/client.h"

enum { PUBLISHED = 8080, WAIT_MS = 20000, TARGETS_MAX = 32 };
enum { ROOM = 16, DESCRIPTORS = 256 + 1024 + 6 * ROOM }; /* for so many connections: proxy_int.h */

static struct {
    bool possible;
    char dir[64];
    pid_t pid;
    struct keeper_client *client;
    uint64_t id;
    size_t unreachable;  /* so many targets more for each port, that have no route */
    uint32_t tenants[8]; /* of the ports of the next lists */
} env;

static int own_network(void) {
    if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0) return -1;
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd < 0 ? -1 : ioctl(fd, SIOCSIFFLAGS, &lo);
}

static void spawn_proxy(void) {
    env.pid = fork();
    if (env.pid) return;
    char log[128];
    snprintf(log, sizeof log, "%s/proxy.log", env.dir);
    int fd = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600), null = open("/dev/null", O_RDWR);
    dup2(null, 0);
    dup2(fd, 1);
    dup2(fd, 2);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){DESCRIPTORS, DESCRIPTORS});
    execl(KEEPER_UNDER_TEST, "orlop-keeper", "proxy", "--run-dir", env.dir, (char *) NULL);
    _exit(127);
}

static int set_up(void **state) {
    (void) state;
    snprintf(env.dir, sizeof env.dir, "/tmp/orlop-proxy-test-XXXXXX");
    env.possible = own_network() == 0 && mkdtemp(env.dir);
    if (!env.possible) return 0;
    spawn_proxy();
    char path[128];
    snprintf(path, sizeof path, "%s/proxy.sock", env.dir);
    for (int64_t end = clock_mono_ms() + WAIT_MS; clock_mono_ms() < end; (void) poll(NULL, 0, 2))
        if (keeper_client_open(path, &env.client, NULL) == 0) return 0;
    return -1;
}

static int tear_down(void **state) {
    (void) state;
    if (!env.possible) return 0;
    keeper_client_free(env.client);
    kill(env.pid, SIGTERM);
    int status = -1;
    waitpid(env.pid, &status, 0);
    return status != 0 || fd_remove_tree(AT_FDCWD, env.dir) < 0 ? -1 : 0;
}

struct want {
    uint32_t protocol;
    const char *host_ip;
    uint32_t port, target_port;
};

/* The list, sent and answered; how many were refused, the first one's errno in *ret_error. */
static size_t apply(const struct want *w, size_t n, int *ret_error) {
    Orlop__ProxyWant want = ORLOP__PROXY_WANT__INIT;
    Orlop__ProxyPort ports[8], *pp[8];
    Orlop__ProxyTarget targets[8][TARGETS_MAX], *tp[8][TARGETS_MAX];
    for (size_t i = 0; i < n; i++) {
        orlop__proxy_port__init(&ports[i]);
        for (size_t k = 0; k <= env.unreachable; k++) {
            orlop__proxy_target__init(&targets[i][k]);
            targets[i][k].address = k ? 0xcb007107 /* 203.0.113.7 */ : INADDR_LOOPBACK;
            targets[i][k].port = w[i].target_port;
            tp[i][k] = &targets[i][k];
        }
        ports[i].protocol = w[i].protocol;
        ports[i].host_ip = strdup(w[i].host_ip);
        ports[i].port = w[i].port;
        ports[i].tenant = env.tenants[i];
        ports[i].n_targets = w[i].target_port ? 1 + env.unreachable : 0;
        ports[i].targets = tp[i];
        pp[i] = &ports[i];
    }
    want.id = ++env.id;
    want.n_ports = n;
    want.ports = pp;
    assert_int_equal(proxy_client_send(env.client, &want, NULL), 0);
    for (size_t i = 0; i < n; i++) free(str_writable(ports[i].host_ip));
    struct pollfd p = {.fd = keeper_client_fd(env.client), .events = POLLIN};
    assert_int_equal(poll(&p, 1, WAIT_MS), 1);
    Orlop__ProxyReply *reply;
    assert_int_equal(proxy_client_read(env.client, &reply, NULL), 0);
    assert_int_equal(reply->id, want.id);
    size_t refused = reply->n_refused;
    if (refused && ret_error) *ret_error = reply->refused[0]->error;
    proxy_reply_free(reply);
    return refused;
}

/* A socket on loopback; *PORT 0 = any, filled in. */
static int serve(int type, uint16_t *port) {
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *) &a, sizeof a), 0);
    if (type == SOCK_STREAM) assert_int_equal(listen(fd, 16), 0);
    getsockname(fd, (struct sockaddr *) &a, &len);
    *port = ntohs(a.sin_port);
    return fd;
}

static int dial4(int type, uint16_t port) {
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    if (connect(fd, (struct sockaddr *) &a, sizeof a) == 0) return fd;
    close(fd);
    return -errno;
}

/* By TCP, from another address of loopback. */
static int dial_from(uint32_t address, uint16_t port) {
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *) &from, sizeof from), 0);
    assert_int_equal(connect(fd, (struct sockaddr *) &to, sizeof to), 0);
    return fd;
}

static void expect(int fd, const char *text) {
    char buf[64] = "";
    struct timeval t = {WAIT_MS / 1000, 0};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
    assert_int_equal(recv(fd, buf, strlen(text), MSG_WAITALL), strlen(text));
    assert_string_equal(buf, text);
}

static void say(int fd, const char *text) {
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

static void test_tcp_goes_both_ways_with_half_close(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int c = dial4(SOCK_STREAM, PUBLISHED);
    int s = accept(server, NULL, NULL);
    say(c, "question");
    shutdown(c, SHUT_WR);
    expect(s, "question");
    char end;
    assert_int_equal(recv(s, &end, 1, 0), 0);
    say(s, "answer");
    close(s);
    expect(c, "answer");
    assert_int_equal(recv(c, &end, 1, 0), 0);
    close(c);
    close(server);
}

static void test_tcp_connection_outlives_its_port_and_the_agent(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "127.0.0.1", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int c = dial4(SOCK_STREAM, PUBLISHED);
    int s = accept(server, NULL, NULL);
    assert_int_equal(apply(NULL, 0, NULL), 0);
    assert_int_equal(dial4(SOCK_STREAM, PUBLISHED), -ECONNREFUSED);
    say(c, "still");
    expect(s, "still");
    say(s, "here");
    expect(c, "here");
    close(c);
    close(s);
    close(server);
}

static void test_a_flood_of_one_port_leaves_room_for_others(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t flooded = 0, quiet = 0;
    int c[3 * ROOM], s[ROOM / 2];
    int server = serve(SOCK_STREAM, &flooded), other = serve(SOCK_STREAM, &quiet);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, flooded},
                       {IPPROTO_TCP, "", PUBLISHED + 1, quiet}};
    assert_int_equal(apply(w, 2, NULL), 0);
    for (size_t i = 0; i < array_len(c); i++)
        assert_true((c[i] = dial4(SOCK_STREAM, PUBLISHED)) > 0);
    for (size_t i = 0; i < array_len(s); i++) s[i] = accept(server, NULL, NULL);
    int mine = dial4(SOCK_STREAM, PUBLISHED + 1);
    struct pollfd comes = {.fd = other, .events = POLLIN};
    assert_int_equal(poll(&comes, 1, WAIT_MS), 1);
    int task = accept(other, NULL, NULL);
    say(mine, "room");
    expect(task, "room");
    close(mine);
    close(task);
    for (size_t i = 0; i < array_len(s); i++) close(s[i]);
    for (size_t i = 0; i < array_len(c); i++) close(c[i]); /* the next ones get in */
    close(accept(server, NULL, NULL));
    close(server);
    close(other);
}

/* Each port would take half of what the one before has left. */
static void test_a_flood_of_a_tenants_ports_leaves_room_for_others(void **state) {
    (void) state;
    if (!env.possible) skip();
    enum { FLOODED = 6 };
    uint16_t flooded = 0, quiet = 0;
    int c[FLOODED][ROOM], mine[2], task[2];
    int server = serve(SOCK_STREAM, &flooded), other = serve(SOCK_STREAM, &quiet);
    struct want w[FLOODED + 2];
    for (uint32_t i = 0; i < array_len(w); i++) {
        w[i] = (struct want){IPPROTO_TCP, "", PUBLISHED + i, i < FLOODED ? flooded : quiet};
        env.tenants[i] = i < FLOODED ? 7 : i - FLOODED; /* then of none, and of another */
    }
    assert_int_equal(apply(w, array_len(w), NULL), 0);
    for (size_t i = 0; i < FLOODED; i++) {
        for (size_t k = 0; k < ROOM; k++)
            assert_true((c[i][k] = dial4(SOCK_STREAM, (uint16_t) w[i].port)) > 0);
        assert_int_equal(apply(w, array_len(w), NULL), 0); /* the proxy has had a turn */
    }
    for (size_t i = 0; i < 2; i++) {
        mine[i] = dial4(SOCK_STREAM, (uint16_t) w[FLOODED + i].port);
        assert_int_equal(poll(&(struct pollfd){.fd = other, .events = POLLIN}, 1, WAIT_MS), 1);
        task[i] = accept(other, NULL, NULL);
    }
    memset(env.tenants, 0, sizeof env.tenants);
    assert_int_equal(apply(w, 0, NULL), 0);
    close(server);
    close(other);
    for (size_t i = 0; i < 2; i++) assert_int_equal(close(mine[i]) | close(task[i]), 0);
    for (size_t i = 0; i < FLOODED * ROOM; i++) close(c[i / ROOM][i % ROOM]);
}

static void test_a_tenants_datagrams_end_no_session_of_others(void **state) {
    (void) state;
    if (!env.possible) skip();
    enum { SESSIONS = 1024 };
    uint16_t flooded = 0, quiet = 0;
    struct sockaddr_in from = {0};
    socklen_t n = sizeof from;
    char byte;
    auto_fd int server = serve(SOCK_DGRAM, &flooded), other = serve(SOCK_DGRAM, &quiet);
    struct want w[] = {{IPPROTO_UDP, "", PUBLISHED, flooded},
                       {IPPROTO_UDP, "", PUBLISHED + 1, quiet}};
    env.tenants[0] = 7;
    assert_int_equal(apply(w, 2, NULL), 0);
    env.tenants[0] = 0;
    auto_fd int mine = dial4(SOCK_DGRAM, PUBLISHED + 1);
    say(mine, "?");
    assert_int_equal(recvfrom(other, &byte, 1, 0, (struct sockaddr *) &from, &n), 1);
    for (size_t i = 0; i < SESSIONS + SESSIONS / 8; i++) { /* some have the port of another */
        auto_fd int c = dial4(SOCK_DGRAM, PUBLISHED);
        say(c, "!");
        expect(server, "!");
    }
    assert_int_equal(sendto(other, "late", 4, 0, (struct sockaddr *) &from, n), 4);
    expect(mine, "late");
    assert_int_equal(apply(w, 0, NULL), 0);
}

static void test_a_tenants_answers_reach_no_program_that_has_the_port_next(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t port = 0;
    struct sockaddr_in from = {0};
    socklen_t n = sizeof from;
    char byte, rules[256];
    auto_fd int server = serve(SOCK_DGRAM, &port);
    struct nft_ctx *nft = nft_ctx_new(NFT_CTX_DEFAULT);
    snprintf(rules, sizeof rules,
             "table ip t { flags owner; chain c { type filter hook input priority 0;"
             "udp sport %u ct state new drop; }; }",
             port); /* as a node has it: a tenant only answers */
    assert_int_equal(nft_run_cmd_from_buffer(nft, rules), 0);
    env.tenants[0] = 7;
    assert_int_equal(apply(&(struct want){IPPROTO_UDP, "", PUBLISHED, port}, 1, NULL), 0);
    env.tenants[0] = 0;
    auto_fd int client = dial4(SOCK_DGRAM, PUBLISHED);
    say(client, "?");
    assert_int_equal(recvfrom(server, &byte, 1, 0, (struct sockaddr *) &from, &n), 1);
    assert_int_equal(apply(NULL, 0, NULL), 0);
    port = ntohs(from.sin_port);
    auto_fd int program = serve(SOCK_DGRAM, &port), other = dial4(SOCK_DGRAM, port);
    assert_int_equal(sendto(server, "late", 4, 0, (struct sockaddr *) &from, n), 4);
    say(other, "mine");
    expect(program, "mine");
    nft_ctx_free(nft);
}

/* The kernel would keep each of them for a minute, and has 28,000. */
static void test_ports_that_connections_left_by_come_again(void **state) {
    (void) state;
    if (!env.possible) skip();
    enum { CONNECTIONS = 7000, PORTS = 4600 };
    static bool seen[65536];
    uint16_t target = 0;
    size_t different = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    for (size_t i = 0; i < CONNECTIONS; i++) {
        struct sockaddr_in from;
        socklen_t n = sizeof from;
        char end;
        int c = dial_from(0x7f000009, PUBLISHED);
        int s = accept(server, (struct sockaddr *) &from, &n);
        close(c);
        assert_int_equal(recv(s, &end, 1, 0), 0);
        close(s);
        different += !seen[ntohs(from.sin_port)];
        seen[ntohs(from.sin_port)] = true;
    }
    assert_in_range(different, 1, PORTS);
    close(server);
}

static void test_port_in_use_is_refused_by_name(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t taken = 0, udp = 0;
    int other = serve(SOCK_STREAM, &taken), other_udp = serve(SOCK_DGRAM, &udp);
    int error = 0;
    struct want w[] = {{IPPROTO_TCP, "", taken, 1},
                       {IPPROTO_TCP, "127.0.0.1", PUBLISHED, 1},
                       {IPPROTO_UDP, "", udp, 1},
                       {IPPROTO_TCP, "203.0.113.7", PUBLISHED, 1}};
    assert_int_equal(apply(w, 1, &error), 1);
    assert_int_equal(error, EADDRINUSE);
    assert_int_equal(apply(w, 4, NULL), 3);
    assert_int_equal(apply(w + 3, 1, &error), 1);
    assert_int_equal(error, EADDRNOTAVAIL);
    close(other);
    close(other_udp);
    assert_int_equal(apply(w, 3, &error), 0); /* free now */
}

static void test_no_target_ends_the_connection(void **state) {
    (void) state;
    if (!env.possible) skip();
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, 0}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int c = dial4(SOCK_STREAM, PUBLISHED);
    char end;
    assert_true(recv(c, &end, 1, 0) <= 0);
    close(c);
}

/* Links that have just gone: whoever can be reached serves. */
static void test_targets_without_a_route_are_passed_over(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    env.unreachable = TARGETS_MAX - 1;
    assert_int_equal(apply(w, 1, NULL), 0);
    env.unreachable = 0;
    for (int i = 0; i < 10; i++) {
        int c = dial4(SOCK_STREAM, PUBLISHED);
        struct pollfd p = {.fd = server, .events = POLLIN}, ended = {.fd = c, .events = POLLIN};
        while (poll(&p, 1, 10) == 0) assert_int_equal(poll(&ended, 1, 0), 0);
        int s = accept(server, NULL, NULL);
        say(s, "here");
        expect(c, "here");
        close(s);
        close(c);
    }
    close(server);
}

/* To 203.0.113.7: what is sent there comes back to who does not know the address, and says nothing. */
static void make_silent(void) {
    struct rtentry r = {.rt_flags = RTF_UP | RTF_HOST, .rt_dev = (char[]){"lo"}};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0xcb007107)};
    memcpy(&r.rt_dst, &to, sizeof to);
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(ioctl(fd, SIOCADDRT, &r), 0);
}

/* Their machine has just died, and nobody knows yet: each connection comes to who lives. */
static void test_silent_targets_are_given_up_for_others(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target), c[6]; /* there is ROOM for them */
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    make_silent();
    env.unreachable = 1;
    assert_int_equal(apply(w, 1, NULL), 0);
    env.unreachable = 0;
    for (size_t i = 0; i < array_len(c); i++) {
        c[i] = dial4(SOCK_STREAM, PUBLISHED);
        say(c[i], "hello");
    }
    for (size_t i = 0; i < array_len(c); i++) {
        struct pollfd p = {.fd = server, .events = POLLIN};
        assert_int_equal(poll(&p, 1, WAIT_MS), 1);
        int s = accept(server, NULL, NULL);
        expect(s, "hello");
        close(s);
    }
    for (size_t i = 0; i < array_len(c); i++) close(c[i]);
    close(server);
}

static void test_ipv6_loopback_reaches_an_ipv4_task(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    struct sockaddr_in6 a = {
        .sin6_family = AF_INET6, .sin6_port = htons(PUBLISHED), .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int c = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(c, (struct sockaddr *) &a, sizeof a) == 0) {
        int s = accept(server, NULL, NULL);
        say(c, "six");
        expect(s, "six");
        close(s);
    } else {
        assert_int_equal(errno, EADDRNOTAVAIL); /* a host without IPv6 */
    }
    close(c);
    close(server);
}

static void test_udp_has_a_session_per_client(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t target = 0;
    int server = serve(SOCK_DGRAM, &target);
    struct want w[] = {{IPPROTO_UDP, "", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int a = dial4(SOCK_DGRAM, PUBLISHED), b = dial4(SOCK_DGRAM, PUBLISHED);
    struct sockaddr_in from[2];
    socklen_t len = sizeof from[0];
    char buf[8];
    say(a, "a");
    assert_int_equal(recvfrom(server, buf, sizeof buf, 0, (struct sockaddr *) &from[0], &len), 1);
    say(b, "b");
    assert_int_equal(recvfrom(server, buf, sizeof buf, 0, (struct sockaddr *) &from[1], &len), 1);
    assert_int_not_equal(from[0].sin_port, from[1].sin_port);
    assert_int_equal(sendto(server, "B", 1, 0, (struct sockaddr *) &from[1], len), 1);
    assert_int_equal(sendto(server, "A", 1, 0, (struct sockaddr *) &from[0], len), 1);
    expect(a, "A");
    expect(b, "B");
    close(a);
    close(b);
    close(server);
}

/* One socket sends all the time, as a log sender does: to one target, to none, to the next one. */
static void test_udp_follows_its_port_to_another_target(void **state) {
    (void) state;
    if (!env.possible) skip();
    uint16_t targets[2] = {0};
    int old = serve(SOCK_DGRAM, &targets[0]), new = serve(SOCK_DGRAM, &targets[1]);
    struct want w[] = {{IPPROTO_UDP, "", PUBLISHED, targets[0]}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int client = dial4(SOCK_DGRAM, PUBLISHED);
    struct sockaddr_in from;
    socklen_t len = sizeof from;
    char buf[8];
    say(client, "1");
    assert_int_equal(recvfrom(old, buf, sizeof buf, 0, (struct sockaddr *) &from, &len), 1);
    w[0].target_port = 0;
    assert_int_equal(apply(w, 1, NULL), 0);
    say(client, "2");
    assert_int_equal(sendto(old, "a", 1, 0, (struct sockaddr *) &from, len), 1);
    expect(client, "a"); /* the answer was under way */
    w[0].target_port = targets[1];
    assert_int_equal(apply(w, 1, NULL), 0);
    say(client, "3");
    struct timeval patience = {WAIT_MS / 1000, 0};
    setsockopt(new, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    do assert_int_equal(recv(new, buf, sizeof buf, 0), 1);
    while (buf[0] == '2'); /* the proxy may have been slower than we */
    assert_int_equal(buf[0], '3');
    assert_int_equal(recv(old, buf, sizeof buf, MSG_DONTWAIT), -1);
    close(client);
    close(old);
    close(new);
}

static void test_much_data_arrives_whole(void **state) {
    (void) state;
    if (!env.possible) skip();
    enum { TOTAL = 8 << 20, CHUNK = 64 * 1024 };
    uint16_t target = 0;
    int server = serve(SOCK_STREAM, &target);
    struct want w[] = {{IPPROTO_TCP, "", PUBLISHED, target}};
    assert_int_equal(apply(w, 1, NULL), 0);
    int c = dial4(SOCK_STREAM, PUBLISHED);
    int s = accept(server, NULL, NULL);
    pid_t writer = fork();
    if (writer == 0) {
        static uint32_t words[CHUNK / 4];
        for (uint32_t n = 0; n < TOTAL / 4; n += CHUNK / 4) {
            for (uint32_t i = 0; i < CHUNK / 4; i++) words[i] = n + i;
            if (fd_write_all(c, words, sizeof words) < 0) _exit(1);
        }
        _exit(0);
    }
    close(c);
    static uint32_t got[CHUNK / 4];
    uint32_t n = 0;
    for (; n < TOTAL / 4; n += CHUNK / 4) {
        assert_int_equal(fd_read_full(s, got, sizeof got), sizeof got);
        for (uint32_t i = 0; i < CHUNK / 4; i++)
            if (got[i] != n + i) fail();
    }
    char end;
    assert_int_equal(recv(s, &end, 1, 0), 0);
    waitpid(writer, NULL, 0);
    close(s);
    close(server);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tcp_goes_both_ways_with_half_close),
        cmocka_unit_test(test_tcp_connection_outlives_its_port_and_the_agent),
        cmocka_unit_test(test_a_flood_of_one_port_leaves_room_for_others),
        cmocka_unit_test(test_a_flood_of_a_tenants_ports_leaves_room_for_others),
        cmocka_unit_test(test_a_tenants_datagrams_end_no_session_of_others),
        cmocka_unit_test(test_a_tenants_answers_reach_no_program_that_has_the_port_next),
        cmocka_unit_test(test_port_in_use_is_refused_by_name),
        cmocka_unit_test(test_no_target_ends_the_connection),
        cmocka_unit_test(test_targets_without_a_route_are_passed_over),
        cmocka_unit_test(test_silent_targets_are_given_up_for_others),
        cmocka_unit_test(test_ipv6_loopback_reaches_an_ipv4_task),
        cmocka_unit_test(test_udp_has_a_session_per_client),
        cmocka_unit_test(test_udp_follows_its_port_to_another_target),
        cmocka_unit_test(test_much_data_arrives_whole),
        cmocka_unit_test(
            test_ports_that_connections_left_by_come_again), /* leaves thousands behind */
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
