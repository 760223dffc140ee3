// SPDX-License-Identifier: Apache-2.0
#include "dns_rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/dns/dns.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define NET_A 0x4f520001u
#define NET_B 0x4f520002u

#define UPSTREAM IP(127, 0, 0, 11)
#define UPSTREAM_2 IP(127, 0, 0, 12)

struct dns_rig w;

void write_resolv(const char *text) {
    assert_int_equal(fd_replace_file(AT_FDCWD, w.resolv, text, strlen(text), 0600), 0);
}

static void fill_view(void) {
    struct view *v = w.view = view_new();
    view_network(v, NET_A, IP(10, 80, 0, 0), GW_A, false);
    view_network(v, NET_B, IP(10, 80, 4, 0), GW_B, true);
    view_network(v, NET_I, IP(10, 80, 8, 0), GW_I, true);
    Orlop__ViewService *s = view_service(v, "Web", NET_A, VIP_WEB);
    view_endpoint(s, "t1", WEB_1, true);
    view_endpoint(s, "t2", WEB_2, true);
    s->aliases[s->n_aliases++] = mem_strdup("www");
    s = view_service(v, "db", NET_B, VIP_DB);
    view_endpoint(s, "t3", DB_1, false);
    s = view_service(v, "proxy", NET_A, 0);
    view_endpoint(s, "t4", PROXY_A, true);
    s = view_service(v, "proxy", NET_B, 0);
    view_endpoint(s, "t4", PROXY_B, true);
    s = view_service(v, "batch", NET_I, VIP_BATCH);
    view_endpoint(s, "t5", BATCH_1, true);
    s = view_service(v, "shy", NET_I, VIP_BATCH);
    s->no_service_name = true;
    s->aliases[s->n_aliases++] = mem_strdup("store");
    s = view_service(v, "web", NET_A, VIP_BLOG); /* another app on the same network */
    mem_free(str_writable(s->app));
    s->app = mem_strdup("blog");
    view_endpoint(s, "t6", BLOG_1, true);
    view_link(s, "Store", "web.shop");
}

int apply(struct err *err) {
    return agent_dns_apply(w.dns, w.view->networks.v, w.view->networks.n, w.view->services.v,
                           w.view->services.n, err);
}

int upstream_at(int type, uint32_t address) {
    int fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1;
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(53), .sin_addr.s_addr = htonl(address)};
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    assert_int_equal(bind(fd, (struct sockaddr *) &a, sizeof a), 0);
    if (type == SOCK_STREAM) assert_int_equal(listen(fd, 8), 0);
    return fd;
}

int setup(void **) {
    memset(&w, 0, sizeof w);
    struct err err = {0};
    w.original = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    w.netns = world_netns();
    world_enter(w.netns);
    const uint32_t mine[] = {GW_A,    GW_B, GW_I,    WEB_1,  PROXY_A,
                             PROXY_B, DB_1, BATCH_1, BLOG_1, IP(10, 80, 0, 77)};
    for (size_t i = 0; i < array_len(mine); i++) world_local_address(mine[i]);
    snprintf(w.resolv, sizeof w.resolv, "/tmp/orlop-test-resolv.%d", getpid());
    write_resolv("nameserver 127.0.0.11\nnameserver 127.0.0.12\n");
    w.upstream = upstream_at(SOCK_DGRAM, UPSTREAM);
    w.upstream_tcp = upstream_at(SOCK_STREAM, UPSTREAM);
    w.upstream_2 = upstream_at(SOCK_DGRAM, UPSTREAM_2);
    assert_int_equal(uv_loop_init(&w.loop), 0);
    assert_int_equal(agent_dns_new(&w.loop, w.resolv, "/none", &w.dns, &err), 0);
    fill_view();
    if (apply(&err) < 0) {
        fprintf(stderr, "%s\n", err.text);
        return -1;
    }
    return 0;
}

static void on_closed(void *arg) {
    *(bool *) arg = true;
}

int teardown(void **) {
    bool closed = false;
    agent_dns_close(w.dns, on_closed, &closed);
    assert_int_equal(uv_run(&w.loop, UV_RUN_DEFAULT), 0);
    assert_true(closed);
    assert_int_equal(uv_loop_close(&w.loop), 0);
    view_free(w.view);
    unlink(w.resolv);
    world_enter(w.original);
    int *fds[] = {&w.original, &w.netns, &w.upstream, &w.upstream_tcp, &w.upstream_2};
    for (size_t i = 0; i < array_len(fds); i++) fd_close(fds[i]);
    return 0;
}

void serve(int fd, int *asked) {
    uint8_t buf[2048];
    struct sockaddr_in from;
    socklen_t len = sizeof from;
    ssize_t n = recvfrom(fd, buf, 512, MSG_DONTWAIT, (struct sockaddr *) &from, &len);
    if (n < 12) return;
    (*asked)++;
    if (fd == w.upstream && w.silent) return;
    uint8_t forged[2048]; /* first one that has not guessed the id */
    memcpy(forged, buf, (size_t) n);
    forged[0] ^= 0x55;
    size_t size = wire_answer_a(forged, (size_t) n, IP(6, 6, 6, 6));
    for (int i = fd == w.upstream ? w.babble : 0; i >= 0; i--)
        (void) sendto(fd, forged, size, 0, (struct sockaddr *) &from, len);
    size = wire_answer_a(buf, (size_t) n, IP(1, 2, 3, 4));
    uint8_t rcode = fd == w.upstream ? w.rcode : w.rcode_2;
    if (rcode) {
        buf[3] |= rcode;
        buf[7] = 0;
        size -= 16;
    }
    if (w.upstream_truncates) buf[2] |= 2;
    (void) sendto(fd, buf, size, 0, (struct sockaddr *) &from, len);
}

static void serve_tcp(void) {
    auto_fd int fd = accept4(w.upstream_tcp, NULL, NULL, SOCK_CLOEXEC);
    uint8_t buf[2048];
    if (fd < 0) return;
    for (ssize_t n = 0, got; n < 2 || n < 2 + (buf[0] << 8 | buf[1]); n += got) {
        /* the question is written by our own loop */
        uv_run(&w.loop, UV_RUN_NOWAIT);
        got = recv(fd, buf + n, sizeof buf - (size_t) n, MSG_DONTWAIT);
        if (got < 0 && errno == EAGAIN) got = 0;
        if (got < 0) return;
    }
    size_t size = wire_answer_a(buf + 2, (size_t) (buf[0] << 8 | buf[1]), IP(5, 6, 7, 8));
    buf[0] = (uint8_t) (size >> 8);
    buf[1] = (uint8_t) size;
    assert_int_equal(write(fd, buf, 2 + size), 2 + size);
}

void wait_for(int fd) {
    int64_t deadline = clock_mono_ms() + 15000;
    struct pollfd p = {.fd = fd, .events = POLLIN};
    while (poll(&p, 1, 1) == 0) {
        uv_run(&w.loop, UV_RUN_NOWAIT);
        serve(w.upstream, &w.asked);
        serve(w.upstream_2, &w.asked_2);
        serve_tcp();
        if (clock_mono_ms() > deadline) fail_msg("no answer");
    }
}

int socket_of(int type, uint32_t asker, uint32_t gateway) {
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(asker)};
    assert_int_equal(bind(fd, (struct sockaddr *) &a, sizeof a), 0);
    a.sin_port = htons(53);
    a.sin_addr.s_addr = htonl(gateway);
    assert_int_equal(connect(fd, (struct sockaddr *) &a, sizeof a), 0);
    return fd;
}

const struct wire_answer *ask(uint32_t asker, uint32_t gateway, const char *name, uint16_t type) {
    uint8_t buf[2048];
    auto_fd int fd = socket_of(SOCK_DGRAM, asker, gateway);
    size_t n = wire_query(buf, 0x4711, name, type, 0);
    assert_int_equal(send(fd, buf, n, 0), n);
    wait_for(fd);
    ssize_t got = recv(fd, buf, sizeof buf, 0);
    if (got < 0 || !wire_parse(buf, (size_t) got, &w.answer))
        fail_msg("no good answer for %s", name);
    assert_int_equal(w.answer.id, 0x4711);
    return &w.answer;
}

const struct wire_answer *ask_tcp(uint32_t asker, uint32_t gateway, const char *name) {
    static uint8_t buf[2 + WIRE_MAX];
    auto_fd int fd = socket_of(SOCK_STREAM, asker, gateway);
    size_t n = wire_query(buf + 2, 0x4711, name, DNS_A, 0);
    dns_put16(buf, (uint16_t) n);
    assert_int_equal(send(fd, buf, 2 + n, 0), 2 + n);
    size_t have = 0;
    do {
        wait_for(fd);
        ssize_t got = recv(fd, buf + have, sizeof buf - have, 0);
        if (got <= 0) fail_msg("closed");
        have += (size_t) got;
    } while (have < 2 || have < 2u + dns_get16(buf));
    assert_true(wire_parse(buf + 2, have - 2, &w.answer));
    return &w.answer;
}
