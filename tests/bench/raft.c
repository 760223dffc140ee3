// SPDX-License-Identifier: Apache-2.0
/* Writes of 256 bytes, N under way at a time, for some seconds; prints "COUNT-PER-SECOND P50 P99" (ms).
 *
 *   bench_raft fsync FILE SECONDS 1 1       the disk alone: 4 KiB written and synced, one after the other
 *   bench_raft commit DIR SECONDS N 1       a scheduler's own log, of one member, in this process
 *   bench_raft orlop PORT SECONDS N MEMBERS to raft_member, N streams of one connection to who leads
 *   bench_raft asked PORT SECONDS N MEMBERS the same requests, but nothing is written
 *   bench_raft etcd PORT SECONDS N MEMBERS  to the JSON gateway of etcd, N connections that stay
 *   bench_raft join PORT MEMBERS            makes a Raft of members that have begun */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/bus/bus.h"
#include "scheduler/raft/store.h"
#include "tests/lib/raft_member.h"

enum { SAMPLES_MAX = 1 << 22, VALUE = 256, N_MAX = 256, ANSWER_MAX = 4096 };

static double *samples; /* ms */
static size_t n_samples;
static int64_t begin_ns, end_ns;

static int64_t now_ns(void) {
    return clock__ns(CLOCK_MONOTONIC);
}

static void note(int64_t since_ns) {
    size_t at = __atomic_fetch_add(&n_samples, 1, __ATOMIC_RELAXED);
    ensure(at < SAMPLES_MAX);
    samples[at] = (double) (now_ns() - since_ns) / 1e6;
}

static int compare(const void *a, const void *b) {
    double x = *(const double *) a, y = *(const double *) b;
    return x < y ? -1 : x > y;
}

static void report(void) {
    double seconds = (double) (now_ns() - begin_ns) / 1e9;
    ensure(n_samples);
    qsort(samples, n_samples, sizeof *samples, compare);
    printf("%.0f %.3f %.3f\n", (double) n_samples / seconds, samples[n_samples / 2],
           samples[n_samples * 99 / 100]);
}

/* --- the disk -------------------------------------------------------------------------------- */

static void run_fsync(const char *path) {
    static uint8_t block[4096];
    enum { ROUND = 1024 }; /* blocks that are there already, as in a log that was made ahead */
    auto_fd int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    for (int i = 0; i < ROUND; i++) ensure(write(fd, block, sizeof block) == sizeof block);
    ensure(fsync(fd) == 0);
    begin_ns = now_ns();
    for (off_t at = 0; now_ns() < end_ns; at = (at + 1) % ROUND) {
        int64_t t = now_ns();
        ensure(pwrite(fd, block, sizeof block, at * (off_t) sizeof block) == sizeof block);
        ensure(fdatasync(fd) == 0);
        note(t);
    }
}

/* --- members --------------------------------------------------------------------------------- */

enum { LEADER_CHANGED = 3 };

static uv_loop_t loop;
static struct bus *bus;
static struct bus_conn *conns[RAFT_MEMBERS + 1];

struct answer {
    bool over;
    struct raft_said said;
};

static void on_answer(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    if (len == sizeof(struct raft_said)) memcpy(&((struct answer *) ctx)->said, body, len);
}

static void on_answered(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    ((struct answer *) ctx)->over = true;
}

static struct raft_said ask(uint32_t id, struct raft_op op) {
    static const struct bus_stream_ops ops = {.data = on_answer, .closed = on_answered};
    struct answer a = {.said = {.status = -EIO}};
    struct bus_stream *s;
    if (bus_request(conns[id], RAFT_METHOD, &op, sizeof op, &ops, &a, &s) < 0)
        uv_run(&loop, UV_RUN_ONCE);
    else
        while (!a.over) uv_run(&loop, UV_RUN_ONCE);
    return a.said;
}

static void dial_members(uint32_t port, uint32_t n) {
    static const struct bus_conn_ops ops = {0};
    char url[64];
    uv_loop_init(&loop);
    ensure(bus_new(&loop, &bus) == 0);
    for (uint32_t id = 1; id <= n; id++) {
        snprintf(url, sizeof url, "tcp://127.0.0.1:%u", port + id);
        ensure(bus_dial(bus, url, &ops, NULL, &conns[id], NULL) == 0);
        while (!bus_conn_is_up(conns[id])) uv_run(&loop, UV_RUN_ONCE);
    }
}

static uint32_t find_leader(uint32_t n) {
    for (uint32_t id = 1;; id = 1 + id % n)
        if (ask(id, (struct raft_op){.kind = RAFT_LOOK}).value == 1) return id;
}

/* 2 to N join the one that has begun alone. */
static void join_members(uint32_t n) {
    for (uint32_t i = 0; i < 3 * (n - 1);) {
        struct raft_op op = {RAFT_STEP, STORE_ADD + i % 3, 2 + i / 3};
        if (ask(find_leader(n), op).status == 0) i++;
    }
}

/* --- orlop ----------------------------------------------------------------------------------- */

static bool writes;

struct writer {
    struct bus_conn *conn;
    int64_t since_ns;
    uint32_t key;
    bool over;
};

static void write_next(struct writer *w);

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct writer *w = ctx;
    struct raft_said said;
    ensure(len == sizeof said);
    memcpy(&said, body, sizeof said);
    if (said.status != 0) exit(LEADER_CHANGED); /* on a busy machine: the round is void */
    note(w->since_ns);
    write_next(w);
}

static void write_next(struct writer *w) {
    static const struct bus_stream_ops ops = {.data = on_data};
    struct {
        struct raft_op op;
        uint8_t rest[VALUE - sizeof(struct raft_op)];
    } body = {{writes ? RAFT_PUT : RAFT_LOOK, w->key, 1}, {0}};
    struct bus_stream *s;
    w->since_ns = now_ns();
    w->over = w->since_ns > end_ns;
    if (w->over) return;
    ensure(bus_request(w->conn, RAFT_METHOD, &body, sizeof body, &ops, w, &s) == 0);
}

static void run_orlop(uint32_t n_members, uint32_t n) {
    static struct writer writers[N_MAX];
    struct bus_conn *conn = conns[find_leader(n_members)];
    begin_ns = now_ns();
    for (uint32_t i = 0; i < n; i++) {
        writers[i] = (struct writer){.conn = conn, .key = i};
        write_next(&writers[i]);
    }
    for (uint32_t i = 0; i < n; i++)
        while (!writers[i].over) uv_run(&loop, UV_RUN_ONCE);
}

/* --- the log alone --------------------------------------------------------------------------- */

static struct store *store;
static bool leads;
static uint32_t n_committing;

static void apply(void *, uint64_t, const uint8_t *, size_t) {
}

static int snapshot(void *, uint8_t **ret, size_t *ret_len) {
    *ret = mem_zalloc(VALUE);
    *ret_len = VALUE;
    return *ret ? 0 : -ENOMEM;
}

static int restore(void *, uint64_t, const uint8_t *, size_t) {
    return 0;
}

static void leading(void *, bool is, uint64_t) {
    leads = is;
}

static void commit_next(struct writer *w);

static void on_committed(void *ctx, int status, uint64_t) {
    struct writer *w = ctx;
    ensure(status == 0);
    n_committing--;
    note(w->since_ns);
    commit_next(w);
}

static void commit_next(struct writer *w) {
    static const uint8_t value[VALUE];
    w->since_ns = now_ns();
    if (w->since_ns > end_ns) return;
    ensure(store_propose(store, value, sizeof value, on_committed, w) == 0);
    n_committing++;
}

static void run_commit(const char *dir, uint32_t n) {
    static const struct store_ops ops = {apply, snapshot, restore, leading, NULL};
    static struct writer writers[N_MAX];
    uv_loop_init(&loop);
    ensure(store_open(&loop, dir, &ops, NULL, &store, NULL) == 0);
    while (!leads) uv_run(&loop, UV_RUN_ONCE);
    begin_ns = now_ns();
    for (uint32_t i = 0; i < n; i++) commit_next(&writers[i]);
    while (n_committing) uv_run(&loop, UV_RUN_ONCE);
}

/* --- etcd ------------------------------------------------------------------------------------ */

static uint32_t etcd_port;

static int connect_etcd(void) {
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons((uint16_t) etcd_port)};
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    ensure(fd >= 0 && connect(fd, (struct sockaddr *) &a, sizeof a) == 0);
    ensure(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    return fd;
}

/* The whole answer: its head says how long the rest is. */
static void read_answer(int fd) {
    char buf[ANSWER_MAX + 1];
    size_t n = 0;
    for (;;) {
        ssize_t got = read(fd, buf + n, ANSWER_MAX - n);
        ensure(got > 0);
        n += (size_t) got;
        buf[n] = 0;
        const char *body = strstr(buf, "\r\n\r\n"), *length = strstr(buf, "Content-Length: ");
        if (!body || !length) continue;
        if (n >= (size_t) (body - buf) + 4 + strtoul(length + 16, NULL, 10)) break;
    }
    ensure(str_starts(buf, "HTTP/1.1 200"));
}

static void *etcd_writer(void *arg) {
    char value[VALUE * 4 / 3 + 4], request[1024], key[8];
    uint32_t i = *(uint32_t *) arg;
    memset(value, 'A', sizeof value);
    value[VALUE / 3 * 4] = 0; /* base64 */
    snprintf(key, sizeof key, "k%03u", i % 1000);
    key[4] = 0;
    auto_free char *body = mem_printf("{\"key\":\"%s\",\"value\":\"%s\"}", key, value);
    int len =
        snprintf(request, sizeof request,
                 "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s",
                 strlen(body), body);
    auto_fd int fd = connect_etcd();
    while (now_ns() < end_ns) {
        int64_t t = now_ns();
        ensure(fd_write_all(fd, request, (size_t) len) == 0);
        read_answer(fd);
        note(t);
    }
    return NULL;
}

static void run_etcd(uint32_t port, uint32_t n) {
    pthread_t threads[N_MAX];
    uint32_t numbers[N_MAX];
    etcd_port = port;
    begin_ns = now_ns();
    for (uint32_t i = 0; i < n; i++) {
        numbers[i] = i;
        ensure(pthread_create(&threads[i], NULL, etcd_writer, &numbers[i]) == 0);
    }
    for (uint32_t i = 0; i < n; i++) pthread_join(threads[i], NULL);
}

static void run(char **argv, uint32_t n) {
    uint32_t seconds, port = 0, members = 1;
    ensure(str_to_u32(argv[3], 3600, &seconds) == 0);
    samples = mem_array(SAMPLES_MAX, sizeof *samples);
    ensure(samples);
    bool asked = str_eq(argv[1], "asked");
    if (asked || str_eq(argv[1], "orlop")) {
        ensure(str_to_u32(argv[2], 65535, &port) == 0);
        ensure(str_to_u32(argv[5], RAFT_MEMBERS, &members) == 0);
        dial_members(port, members);
        (void) find_leader(members);
    }
    end_ns = now_ns() + (int64_t) seconds * 1000000000;
    if (str_eq(argv[1], "fsync")) run_fsync(argv[2]);
    if (str_eq(argv[1], "commit")) run_commit(argv[2], n);
    writes = !asked;
    if (asked || str_eq(argv[1], "orlop")) run_orlop(members, n);
    if (str_eq(argv[1], "etcd")) ensure(str_to_u32(argv[2], 65535, &port) == 0);
    if (str_eq(argv[1], "etcd")) run_etcd(port, n);
    report();
}

int main(int argc, char **argv) {
    uint32_t port, n;
    if (argc == 4 && str_eq(argv[1], "join")) {
        ensure(str_to_u32(argv[2], 65535, &port) == 0 &&
               str_to_u32(argv[3], RAFT_MEMBERS, &n) == 0);
        dial_members(port, n);
        join_members(n);
        return 0;
    }
    ensure(argc == 6 && str_to_u32(argv[4], N_MAX, &n) == 0);
    run(argv, n);
    return 0;
}
