// SPDX-License-Identifier: Apache-2.0
/* Three members in processes of their own, clients that write and read without a pause, and somebody
 * who kills, stops and cuts off members meanwhile. What the clients have seen must be what one
 * register after the other could have answered (linear.h). By hand: ORLOP_CHAOS_SECONDS, _SEED,
 * _MEMBERS. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "scheduler/raft/store.h"
#include "tests/lib/linear.h"
#include "tests/lib/raft_member.h"

enum {
    CLIENTS = 6,
    PORT = 7000,
    REGISTERS = 16384,
    REGISTER_OPS = LINEAR_MAX - CLIENTS, /* then the clients take the next one */
    ANSWER_MS = 1500,                    /* a stopped member never answers */
    PAUSE_MS = 10,
    PEACE_MS = 60000,
};

static uint32_t members = 3;

struct world;

struct client {
    struct world *w;
    uv_timer_t timer;
    struct bus_stream *stream;
    struct raft_op op;
    struct linear_op seen;
    uint32_t to; /* member */
    bool answered, idle;
};

struct history {
    struct linear_op ops[LINEAR_MAX];
    size_t n, begun;
};

struct world {
    uv_loop_t loop;
    uv_timer_t nemesis, redial;
    struct bus *bus;
    struct bus_conn *conns[RAFT_MEMBERS + 1];
    char dir[64];
    pid_t pids[RAFT_MEMBERS + 1];
    struct client clients[CLIENTS];
    struct history *registers;
    uint32_t now; /* the register that is in use */
    uint64_t values, random;
    size_t done, unknown;
    uint32_t hit; /* member that something was done to, 0: none */
    int how;      /* SIGKILL, SIGSTOP, 0: cut off */
    int64_t end_ms;
    bool peace, bus_closed;
};

static uint32_t below(struct world *w, uint32_t n) {
    w->random = w->random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t) (w->random >> 33) % n;
}

/* --- clients --------------------------------------------------------------------------------- */

static void next_op(struct client *c);

static void try_again(uv_timer_t *t);

static void pause_then_ask(struct client *c) {
    uv_timer_start(&c->timer, try_again, PAUSE_MS, 0);
}

static void record(struct client *c, int64_t end) {
    struct world *w = c->w;
    struct history *h = &w->registers[c->op.key];
    c->seen.end = end;
    h->ops[h->n++] = c->seen;
    w->done += end != INT64_MAX;
    w->unknown += end == INT64_MAX;
}

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct client *c = ctx;
    struct raft_said said;
    if (len != sizeof said) return;
    memcpy(&said, body, len);
    c->answered = true;
    if (said.status == -EAGAIN) {
        c->to = said.leader && said.leader != c->to ? said.leader : 1 + c->to % members;
        pause_then_ask(c);
        return;
    }
    if (!c->seen.write) c->seen.value = said.value;
    if (said.status == 0)
        record(c, clock_mono_ms() * 1000 + 999);
    else if (c->seen.write)
        record(c, INT64_MAX);
    next_op(c);
}

/* Nobody knows whether it was done; a read is of no interest then. */
static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct client *c = ctx;
    (void) err;
    if (c->stream != s) return;
    c->stream = NULL;
    if (c->answered) return;
    if (c->seen.write) record(c, INT64_MAX);
    c->to = 1 + c->to % members;
    next_op(c);
}

static void on_late(uv_timer_t *t) {
    struct client *c = t->data;
    if (c->stream) bus_cancel(c->stream);
}

static void ask(struct client *c) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    struct bus_conn *conn = c->w->conns[c->to];
    c->answered = false;
    if (conn && bus_request(conn, RAFT_METHOD, &c->op, sizeof c->op, &ops, c, &c->stream) == 0) {
        uv_timer_start(&c->timer, on_late, ANSWER_MS, 0);
        return;
    }
    c->to = 1 + c->to % members;
    pause_then_ask(c);
}

static void try_again(uv_timer_t *t) {
    ask(t->data);
}

static void next_op(struct client *c) {
    struct world *w = c->w;
    uv_timer_stop(&c->timer);
    if (w->registers[w->now].begun >= REGISTER_OPS && w->now + 1 < REGISTERS) w->now++;
    c->idle = w->peace || w->registers[w->now].begun >= REGISTER_OPS;
    if (c->idle) return;
    w->registers[w->now].begun++;
    bool write = below(w, 2);
    c->op = (struct raft_op){write ? RAFT_PUT : RAFT_GET, w->now, write ? ++w->values : 0};
    c->seen = (struct linear_op){clock_mono_ms() * 1000, 0, write, c->op.value};
    pause_then_ask(c);
}

/* --- members --------------------------------------------------------------------------------- */

static void run_member(struct world *w, uint32_t id) {
    char dir[96], number[16], port[16];
    snprintf(dir, sizeof dir, "%s/%u", w->dir, id);
    snprintf(number, sizeof number, "%u", id);
    snprintf(port, sizeof port, "%d", PORT);
    w->pids[id] = fork();
    if (w->pids[id]) return;
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* also when a check has failed */
    execl(RAFT_MEMBER, "raft_member", dir, number, port, NULL);
    _exit(127);
}

static void on_redial(uv_timer_t *t) {
    static const struct bus_conn_ops ops = {0};
    struct world *w = t->data;
    char url[64];
    for (uint32_t id = 1; id <= members; id++) {
        if (w->conns[id] && bus_conn_is_up(w->conns[id])) continue;
        if (w->conns[id]) bus_conn_close(w->conns[id]);
        snprintf(url, sizeof url, "tcp://127.0.0.1:%u", PORT + id);
        if (bus_dial(w->bus, url, &ops, NULL, &w->conns[id], NULL) < 0) w->conns[id] = NULL;
    }
}

struct answer {
    bool over;
    struct raft_said said;
};

static void answer_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    if (len == sizeof(struct raft_said)) memcpy(&((struct answer *) ctx)->said, body, len);
}

static void answer_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct answer *a = ctx;
    a->over = true;
    if (err->code) a->said.status = err->code;
}

/* A member that nobody has killed runs. */
static void say_how_it_is(const struct world *w, uint32_t id) {
    int status = 0;
    if (waitpid(w->pids[id], &status, WNOHANG) == 0)
        print_message("member %u runs\n", id);
    else
        print_message("member %u has ended: signal %d, exit code %d\n", id, WTERMSIG(status),
                      WEXITSTATUS(status));
}

/* Until member ID has answered something. */
static struct raft_said tell(struct world *w, uint32_t id, struct raft_op op) {
    static const struct bus_stream_ops ops = {.data = answer_data, .closed = answer_closed};
    for (int64_t end = clock_mono_ms() + PEACE_MS; clock_mono_ms() < end;) {
        struct answer a = {.said = {.status = -EIO}};
        struct bus_stream *s;
        if (!w->conns[id] ||
            bus_request(w->conns[id], RAFT_METHOD, &op, sizeof op, &ops, &a, &s) < 0) {
            uv_run(&w->loop, UV_RUN_ONCE);
            continue;
        }
        while (!a.over) uv_run(&w->loop, UV_RUN_ONCE);
        if (a.said.status != -ECONNRESET) return a.said;
    }
    say_how_it_is(w, id);
    fail_msg("member %u does not answer", id);
    return (struct raft_said){0};
}

/* To whoever leads, until it is done. */
static void insist(struct world *w, struct raft_op op) {
    uint32_t to = 1;
    for (int64_t end = clock_mono_ms() + PEACE_MS; clock_mono_ms() < end;) {
        struct raft_said said = tell(w, to, op);
        if (said.status == 0) return;
        if (said.status == -EAGAIN) to = said.leader ? said.leader : 1 + to % members;
        uv_run(&w->loop, UV_RUN_ONCE);
    }
    fail_msg("no leader does %u %u", op.kind, op.key);
}

static void cut(struct world *w, uint32_t id, bool on) {
    for (uint32_t other = 1; other <= members; other++) {
        struct raft_op op = {.kind = RAFT_CUT, .value = on ? UINT64_C(1) << id : 0};
        if (on && other == id) op.value = ~UINT64_C(0);
        static const struct bus_stream_ops nobody = {0};
        struct bus_stream *s;
        if (w->conns[other])
            (void) bus_request(w->conns[other], RAFT_METHOD, &op, sizeof op, &nobody, NULL, &s);
    }
}

static void heal(struct world *w) {
    if (w->hit && w->how == SIGKILL) run_member(w, w->hit);
    if (w->hit && w->how == SIGSTOP) kill(w->pids[w->hit], SIGCONT);
    if (w->hit && w->how == 0) cut(w, w->hit, false);
    w->hit = 0;
}

static void strike(struct world *w) {
    static const int ways[] = {SIGKILL, SIGSTOP, 0};
    w->hit = 1 + below(w, members);
    w->how = ways[below(w, 3)];
    if (w->how) kill(w->pids[w->hit], w->how);
    if (w->how == SIGKILL) waitpid(w->pids[w->hit], NULL, 0);
    if (w->how == 0) cut(w, w->hit, true);
}

static void on_nemesis(uv_timer_t *t) {
    struct world *w = t->data;
    if (w->hit)
        heal(w);
    else if (clock_mono_ms() < w->end_ms)
        strike(w);
    else
        w->peace = true;
    if (!w->peace) uv_timer_start(&w->nemesis, on_nemesis, 100 + below(w, 1900), 0);
}

/* --- the test -------------------------------------------------------------------------------- */

static uint64_t number(const char *name, uint64_t otherwise) {
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static bool own_loopback(void) {
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0) return false;
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
}

static void begin(struct world *w) {
    snprintf(w->dir, sizeof w->dir, "/tmp/orlop-test-chaos-XXXXXX");
    assert_non_null(mkdtemp(w->dir));
    w->registers = mem_array(REGISTERS, sizeof *w->registers);
    uv_loop_init(&w->loop);
    uv_timer_init(&w->loop, &w->redial);
    uv_timer_init(&w->loop, &w->nemesis);
    w->redial.data = w->nemesis.data = w;
    assert_int_equal(bus_new(&w->loop, &w->bus), 0);
    for (uint32_t id = 1; id <= members; id++) run_member(w, id);
    uv_timer_start(&w->redial, on_redial, 0, 100);
    for (uint32_t id = 2; id <= members; id++)
        for (uint32_t step = STORE_ADD; step <= STORE_PROMOTE; step++)
            insist(w, (struct raft_op){RAFT_STEP, step, id});
}

static void on_bus_closed(void *ctx) {
    ((struct world *) ctx)->bus_closed = true;
}

static void end(struct world *w) {
    for (uint32_t id = 1; id <= members; id++) {
        kill(w->pids[id], SIGKILL);
        waitpid(w->pids[id], NULL, 0);
    }
    for (size_t i = 0; i < CLIENTS; i++) uv_close((uv_handle_t *) &w->clients[i].timer, NULL);
    uv_close((uv_handle_t *) &w->nemesis, NULL);
    uv_close((uv_handle_t *) &w->redial, NULL);
    bus_close(w->bus, on_bus_closed, w);
    while (!w->bus_closed) uv_run(&w->loop, UV_RUN_ONCE);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    mem_free(w->registers);
    assert_int_equal(fd_remove_tree(AT_FDCWD, w->dir), 0);
}

static bool all_idle(const struct world *w) {
    for (size_t i = 0; i < CLIENTS; i++)
        if (!w->clients[i].idle) return false;
    return true;
}

static void print_history(const struct history *h) {
    for (size_t i = 0; i < h->n; i++)
        print_message("%jd to %jd: %s %ju\n", (intmax_t) h->ops[i].begin,
                      h->ops[i].end == INT64_MAX ? -1 : (intmax_t) h->ops[i].end,
                      h->ops[i].write ? "write" : "read", (uintmax_t) h->ops[i].value);
}

static void check(const struct world *w) {
    size_t undecided = 0;
    for (uint32_t r = 0; r <= w->now; r++) {
        const struct history *h = &w->registers[r];
        enum linear_verdict v = linear_check(h->ops, h->n);
        undecided += v == LINEAR_TOO_LONG;
        if (v != LINEAR_NO) continue;
        print_history(h);
        fail_msg("register %u: no order of these could be", r);
    }
    print_message("%zu operations, %zu more of which nobody knows, %u registers, %zu undecided\n",
                  w->done, w->unknown, w->now + 1, undecided);
}

static void test_members_answer_as_one_register(void **) {
    static struct world w;
    uint64_t seed = number("ORLOP_CHAOS_SEED", (uint64_t) clock_unix_ns());
    if (!own_loopback()) skip();
    members = (uint32_t) number("ORLOP_CHAOS_MEMBERS", members);
    print_message("ORLOP_CHAOS_SEED=%ju\n", (uintmax_t) seed);
    setenv("ORLOP_TEST_SNAPSHOT_ENTRIES", "100", 1);
    w.random = seed;
    begin(&w);
    w.end_ms = clock_mono_ms() + (int64_t) number("ORLOP_CHAOS_SECONDS", 15) * 1000;
    for (size_t i = 0; i < CLIENTS; i++) {
        w.clients[i] = (struct client){.w = &w, .to = 1};
        uv_timer_init(&w.loop, &w.clients[i].timer);
        w.clients[i].timer.data = &w.clients[i];
        next_op(&w.clients[i]);
    }
    uv_timer_start(&w.nemesis, on_nemesis, 500, 0);
    while (!w.peace || !all_idle(&w)) uv_run(&w.loop, UV_RUN_ONCE);
    insist(&w, (struct raft_op){RAFT_PUT, REGISTERS, 1}); /* they still can */
    check(&w);
    end(&w);
}

static void test_linear_tells_what_cannot_be(void **) {
    const int64_t never = INT64_MAX;
    const struct linear_op stale[] = {{1, 2, true, 5}, {3, 4, false, 0}};
    const struct linear_op fresh[] = {{1, 2, true, 5}, {3, 4, false, 5}};
    const struct linear_op either[] = {{1, never, true, 5}, {3, 4, false, 0}, {5, 6, false, 5}};
    const struct linear_op back[] = {{1, never, true, 5}, {3, 4, false, 5}, {5, 6, false, 0}};
    assert_int_equal(linear_check(stale, 2), LINEAR_NO);
    assert_int_equal(linear_check(fresh, 2), LINEAR_YES);
    assert_int_equal(linear_check(either, 3), LINEAR_YES);
    assert_int_equal(linear_check(back, 3), LINEAR_NO);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_linear_tells_what_cannot_be),
        cmocka_unit_test(test_members_answer_as_one_register),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
