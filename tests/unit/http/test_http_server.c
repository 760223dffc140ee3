// SPDX-License-Identifier: Apache-2.0
/* The server with a handler of its own, and clients of all kinds on the same loop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/node/gateway/server/server.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { DEADLINE_MS = 120000, PIECE = 64 << 10, SLOW_MS = 20 };

static struct {
    uv_loop_t loop;
    struct http_server *server;
    char dir[64];
    struct sockaddr_un at;
    struct http_request *held; /* of the path /hold or /stream */
    unsigned came, gone;
    int64_t slow_until_ms;
    struct buf input; /* of who is upgraded */
    size_t taken;     /* of the path /take */
    bool input_over, one_at_a_time;
} w;

static void on_gone(void *) {
    w.gone++;
    w.held = NULL;
}

static bool on_input(void *, const char *data, size_t n) {
    buf_add(&w.input, data, n);
    w.input_over = !n;
    return !w.one_at_a_time;
}

static bool streams(const struct http_request *r) {
    return str_eq(http_method(r), "PUT") && str_eq(http_path(r), "/take");
}

/* A piece at a time; its end is answered. */
static bool on_piece(void *, const char *, size_t n) {
    struct buf b;
    w.taken += n;
    if (n) return false;
    buf_init(&b, PIECE);
    buf_printf(&b, "%zu taken", w.taken);
    http_respond(w.held, 200, "text/plain", &b);
    return true;
}

static void on_request(void *, struct http_request *r) {
    const char *path = http_path(r), *x = http_query(r, "x");
    struct buf b;
    w.came++;
    http_set_cleanup_callback(r, on_gone, NULL);
    if (str_eq(path, "/slow")) w.slow_until_ms = clock_mono_ms() + SLOW_MS;
    while (clock_mono_ms() < w.slow_until_ms) continue;
    if (str_eq(path, "/hold")) {
        if (x)
            assert_true(
                http_mark_authenticated(r, str_eq(x, "admin") ? "" : x, HTTP_CONNECTIONS_MAX));
        w.held = r;
        return;
    }
    if (str_eq(path, "/take")) {
        w.held = r;
        http_set_body_callback(r, on_piece);
        return;
    }
    if (str_eq(path, "/stream")) {
        if (x)
            assert_true(
                http_mark_authenticated(r, str_eq(x, "admin") ? "" : x, HTTP_CONNECTIONS_MAX));
        w.held = r;
        http_stream(r, 200, "text/plain", NULL);
        return;
    }
    if (str_eq(path, "/plain") && http_wants_upgrade(r)) {
        w.held = r;
        http_upgrade(r, "text/plain", on_input, NULL);
        return;
    }
    buf_init(&b, PIECE);
    buf_printf(&b, "%s %s x=%s body=%s", http_method(r), path, x ? x : "", http_body(r));
    http_respond(r, 200, "text/plain", &b);
}

static int setup(void **) {
    static const char *const headers[][2] = {{"Api-Version", "1.45"}, {NULL, NULL}};
    static const struct http_ops ops = {
        .request = on_request, .streams = streams, .headers = headers};
    snprintf(w.dir, sizeof w.dir, "/tmp/orlop-http-XXXXXX");
    assert_non_null(mkdtemp(w.dir));
    w.at.sun_family = AF_UNIX;
    snprintf(w.at.sun_path, sizeof w.at.sun_path, "%s/s", w.dir);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fd, (struct sockaddr *) &w.at, sizeof w.at), 0);
    assert_int_equal(listen(fd, 64), 0);
    assert_int_equal(uv_loop_init(&w.loop), 0);
    return http_server_new(&w.loop, fd, &ops, NULL, &w.server, NULL);
}

static int teardown(void **) {
    (void) unlink(w.at.sun_path);
    return rmdir(w.dir);
}

static void turn(int64_t deadline) {
    assert_true(clock_mono_ms() < deadline);
    (void) uv_run(&w.loop, UV_RUN_NOWAIT);
}

/* After a slow turn the server accepts nothing for a while, so its listen queue can be full. */
static int client(void) {
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    while (connect(fd, (struct sockaddr *) &w.at, sizeof w.at) < 0) {
        assert_int_equal(errno, EAGAIN);
        turn(deadline);
    }
    return fd;
}

/* All of TEXT, unless the server hangs up. */
static void say(int fd, const char *text, size_t n) {
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    while (n) {
        ssize_t k = send(fd, text, n, MSG_NOSIGNAL);
        if (k < 0 && errno != EAGAIN) return;
        if (k > 0) text += k, n -= (size_t) k;
        turn(deadline);
    }
}

/* Until UNTIL has come, or the end where that is NULL. */
static const char *hear(int fd, const char *until) {
    static char text[PIECE];
    size_t n = 0;
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    for (;;) {
        ssize_t k = recv(fd, text + n, sizeof text - 1 - n, 0);
        if (k > 0) n += (size_t) k;
        text[n] = 0;
        if (k == 0 || (k < 0 && errno != EAGAIN)) return text;
        if (until && strstr(text, until)) return text;
        turn(deadline);
    }
}

static const char *ask(const char *request, const char *until) {
    auto_fd int fd = client();
    say(fd, request, strlen(request));
    return hear(fd, until);
}

#define assert_has(text, part) assert_non_null(strstr(text, part))

static void test_requests_of_all_kinds(void **) {
    const char *old =
        ask("GET /a%2Fb?x=%7B1%7D HTTP/1.0\r\n\r\n", NULL); /* without a host; it closes */
    assert_has(old, " 200 OK\r\n");
    assert_has(old, "Api-Version: 1.45\r\n");
    assert_has(old, "\r\n\r\nGET /a/b x={1} body=");
    assert_has(ask("POST /a HTTP/1.1\r\nHost: d\r\nContent-Length: 2\r\n\r\nhi", "body=hi"),
               "POST");
    assert_has(ask("POST /a HTTP/1.1\r\nHost: d\r\nTransfer-Encoding: chunked\r\n\r\n"
                   "2\r\nhi\r\n1\r\n!\r\n0\r\n\r\n",
                   "body=hi!"),
               "POST");
    const char *head = ask("HEAD /a HTTP/1.1\r\nHost: d\r\nConnection: close\r\n\r\n", NULL);
    assert_has(head, "Content-Length: 16\r\n");
    assert_true(str_ends(head, "\r\n\r\n"));
    assert_has(ask("nonsense\r\n\r\n", NULL), "");
}

static void test_an_answer_may_come_later_and_in_pieces(void **) {
    auto_fd int a = client();
    say(a, "GET /stream HTTP/1.1\r\nHost: d\r\n\r\n", 33);
    assert_has(hear(a, "\r\n\r\n"), "chunked");
    http_write(w.held, "one", 3);
    assert_has(hear(a, "one"), "one");
    http_write(w.held, "two", 3);
    http_end(w.held);
    assert_has(hear(a, "0\r\n\r\n"), "two");
    say(a, "GET /next HTTP/1.1\r\nHost: d\r\n\r\n", 31); /* on the same connection */
    assert_has(hear(a, "body="), "GET /next");
}

static void test_a_client_that_leaves_is_noticed(void **) {
    static const char *const paths[] = {"GET /hold HTTP/1.1\r\nHost: d\r\n\r\n",
                                        "GET /stream HTTP/1.1\r\nHost: d\r\n\r\n"};
    for (size_t i = 0; i < array_len(paths); i++) {
        int64_t deadline = clock_mono_ms() + DEADLINE_MS;
        int a = client();
        say(a, paths[i], strlen(paths[i]));
        while (!w.held) turn(deadline);
        unsigned before = w.gone;
        fd_close(&a);
        while (w.gone == before) turn(deadline);
    }
}

static void test_what_has_no_end_is_ended(void **) {
    static char much[PIECE];
    memset(much, 'x', sizeof much);
    assert_has(ask("POST /a HTTP/1.1\r\nHost: d\r\nContent-Length: 99999999999\r\n\r\n", "}"),
               " 413 ");
    auto_fd int head = client();
    say(head, "GET /a HTTP/1.1\r\nX: ", 20);
    say(head, much, sizeof much);
    assert_null(strstr(hear(head, NULL), "200 OK"));
    auto_fd int body = client();
    say(body, "POST /a HTTP/1.1\r\nHost: d\r\nTransfer-Encoding: chunked\r\n\r\n", 58);
    for (size_t sent = 0; sent <= HTTP_BODY_MAX; sent += sizeof much) {
        say(body, "10000\r\n", 7);
        say(body, much, sizeof much);
        say(body, "\r\n", 2);
    }
    assert_null(strstr(hear(body, NULL), "200 OK"));
}

/* Larger than a body that is kept may be; the server reads no more than is taken. */
static void test_a_body_may_come_piece_by_piece(void **) {
    static char much[PIECE];
    size_t left = 2 * HTTP_BODY_MAX;
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    char head[128];
    auto_fd int fd = client();
    snprintf(head, sizeof head, "PUT /take HTTP/1.1\r\nHost: d\r\nContent-Length: %zu\r\n\r\n",
             left);
    say(fd, head, strlen(head));
    while (left) {
        ssize_t n = send(fd, much, left < sizeof much ? left : sizeof much, MSG_DONTWAIT);
        if (n > 0) left -= (size_t) n;
        size_t before = w.taken;
        turn(deadline);
        if (!w.held) continue;
        assert_true(w.taken - before <= sizeof much);
        http_resume_input(w.held);
    }
    while (w.taken < 2 * HTTP_BODY_MAX) {
        http_resume_input(w.held);
        turn(deadline);
    }
    http_resume_input(w.held);
    assert_has(hear(fd, "taken"), "2097152 taken");
}

/* Several chunks are read at once, and taken one by one; who is in the middle of a request goes on as well. */
static void test_chunks_wait_for_their_turn(void **) {
    static const char chunks[] =
        "PUT /take HTTP/1.1\r\nHost: d\r\nTransfer-Encoding: chunked\r\n\r\n"
        "2\r\nhi\r\n3\r\nyou\r\n2\r\nhi\r\n0\r\n\r\n";
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    auto_fd int other = client(), fd = client();
    say(other, "GET /other HTTP/1.1\r\n", 21);
    w.taken = 0;
    w.held = NULL;
    say(fd, chunks, sizeof chunks - 1);
    while (w.taken < 7) {
        if (w.held) http_resume_input(w.held);
        turn(deadline);
    }
    struct http_request *r = w.held;
    say(other, "Host: d\r\n\r\n", 11);
    assert_has(hear(other, "body="), "GET /other");
    w.held = r; /* the other one is gone */
    http_resume_input(r);
    assert_has(hear(fd, "taken"), "7 taken");
}

/* Answers of the scheduler, and the clock, need turns of the loop. */
static void test_who_keeps_asking_leaves_the_loop_its_turns(void **) {
    enum { REQUESTS = 32 };
    static const char one[] = "GET /a HTTP/1.1\r\nHost: d\r\n\r\n";
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    auto_fd int fd = client();
    for (size_t i = 0; i < REQUESTS; i++)
        assert_int_equal(send(fd, one, sizeof one - 1, 0), sizeof one - 1);
    for (w.came = 0; w.came < REQUESTS;) {
        unsigned before = w.came;
        turn(deadline);
        assert_in_range(w.came - before, 0, REQUESTS / 2);
    }
    fd_close(&fd);
    while (http_server_connections(w.server)) turn(deadline);
}

/* The bus reads only so much in one turn. */
static void test_a_long_turn_is_followed_by_many_for_others(void **) {
    static const char slow[] = "GET /slow HTTP/1.0\r\n\r\n", next[] = "GET /a HTTP/1.0\r\n\r\n";
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    unsigned turns = 0;
    auto_fd int first = client(), second = client();
    assert_int_equal(send(first, slow, sizeof slow - 1, 0), sizeof slow - 1);
    for (w.came = 0; !w.came;) turn(deadline);
    assert_int_equal(send(second, next, sizeof next - 1, 0), sizeof next - 1);
    for (; w.came < 2; turns++) turn(deadline);
    assert_true(turns >= SLOW_MS || clock_mono_ms() >= w.slow_until_ms + SLOW_MS / 2);
    assert_has(hear(first, NULL), "GET /slow");
    assert_has(hear(second, NULL), "GET /a");
}

/* Two do not read; more than HTTP_QUEUE_BYTES never waits, and others are served. */
static void test_who_never_reads_is_cut_off(void **) {
    static char much[PIECE];
    struct http_request *r[2];
    int fds[2];
    for (size_t i = 0; i < 2; i++) {
        int64_t deadline = clock_mono_ms() + DEADLINE_MS;
        fds[i] = client();
        w.held = NULL;
        say(fds[i], "GET /stream HTTP/1.1\r\nHost: d\r\n\r\n", 33);
        while (!w.held) turn(deadline);
        r[i] = w.held;
    }
    unsigned before = w.gone;
    http_write(r[1], "a little", 8);
    for (size_t sent = 0; sent <= HTTP_QUEUE_BYTES; sent += sizeof much)
        http_write(r[0], much, sizeof much);
    assert_int_equal(http_unsent_bytes(r[0]), 0);
    assert_int_equal(http_unsent_bytes(r[1]), 8);
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    while (w.gone == before) turn(deadline);
    assert_has(ask("GET /a HTTP/1.0\r\n\r\n", NULL), "200 OK");
    assert_has(hear(fds[1], "a little"), "a little");
    fd_close(&fds[0]);
    fd_close(&fds[1]);
}

static struct http_request *stream(const char *group, int *ret_fd) {
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    char line[64];
    snprintf(line, sizeof line, "GET /stream%s%s HTTP/1.1\r\nHost: d\r\n\r\n", group ? "?x=" : "",
             group ? group : "");
    *ret_fd = client();
    w.held = NULL;
    say(*ret_fd, line, strlen(line));
    while (!w.held) turn(deadline);
    return w.held;
}

/* From here on clients come to a server for strangers. */
static void test_many_small_ones_have_no_large_one_cut_off(void **) {
    enum { VIEWERS = 15, EACH = HTTP_QUEUE_BYTES / (VIEWERS + 1) };
    static const char *const headers[][2] = {{NULL, NULL}};
    static const struct http_ops ops = {
        .request = on_request, .headers = headers, .strangers = true};
    static char much[2 * EACH];
    int fds[VIEWERS + 1];
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(unlink(w.at.sun_path), 0);
    assert_int_equal(bind(listener, (struct sockaddr *) &w.at, sizeof w.at), 0);
    assert_int_equal(listen(listener, 64), 0);
    assert_int_equal(http_server_new(&w.loop, listener, &ops, NULL, &w.server, NULL), 0);
    struct http_request *r[VIEWERS + 1];
    for (size_t i = 0; i <= VIEWERS; i++) r[i] = stream(i < VIEWERS ? "viewers" : "acme", &fds[i]);
    size_t all = 0;
    for (size_t i = 0; i <= VIEWERS; i++) http_write(r[i], much, i < VIEWERS ? EACH : sizeof much);
    for (size_t i = 0; i <= VIEWERS; i++) all += http_unsent_bytes(r[i]);
    assert_int_equal(http_unsent_bytes(r[VIEWERS]), sizeof much);
    assert_int_equal(all, HTTP_QUEUE_BYTES);
    for (size_t i = 0; i <= VIEWERS; i++) fd_close(&fds[i]);
}

/* A stranger may be loading the page, or logging in. */
static void test_strangers_admins_and_groups_have_room_of_their_own(void **) {
    enum { MOST = HTTP_QUEUE_BYTES / 4 * 3 };
    static const char *const groups[] = {"acme", NULL, "admin"};
    static char much[MOST];
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    struct http_request *r[2 * array_len(groups)];
    int fds[array_len(r)];
    while (http_server_connections(w.server)) turn(deadline);
    for (size_t i = 0; i < array_len(r); i++) r[i] = stream(groups[i % array_len(groups)], &fds[i]);
    for (size_t i = 0; i < array_len(groups); i++) http_write(r[i], much, MOST);
    for (size_t i = 0; i < array_len(groups); i++) assert_int_equal(http_unsent_bytes(r[i]), MOST);
    for (size_t i = 0; i < array_len(groups); i++) { /* and no more */
        http_write(r[array_len(groups) + i], much, MOST / 2);
        for (size_t k = 0; k < array_len(groups); k++)
            assert_int_equal(http_unsent_bytes(r[k]), k <= i ? 0 : MOST);
    }
    for (size_t i = 0; i < array_len(r); i++) fd_close(&fds[i]);
}

static int hold(const char *group, size_t body) {
    static char much[HTTP_BODY_MAX];
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    char head[128];
    int fd = client();
    snprintf(head, sizeof head, "POST /hold%s%s HTTP/1.1\r\nHost: d\r\nContent-Length: %zu\r\n\r\n",
             group ? "?x=" : "", group ? group : "", body);
    w.held = NULL;
    w.came = 0;
    say(fd, head, strlen(head));
    say(fd, much, body);
    while (!w.came) turn(deadline);
    return fd;
}

static bool is_open(int fd) {
    return recv(fd, (char[1]){0}, 1, MSG_PEEK) < 0 && errno == EAGAIN;
}

static void test_the_group_that_keeps_most_makes_room(void **) {
    enum { VIEWERS = HTTP_KEPT_BYTES / HTTP_BODY_MAX, BODY = HTTP_BODY_MAX - 1 };
    int fds[VIEWERS];
    unsigned open = 0;
    auto_fd int admin = hold("admin", HTTP_BODY_MAX), tenant = hold("acme", HTTP_BODY_MAX);
    for (size_t i = 0; i < VIEWERS; i++) fds[i] = hold("viewers", BODY);
    for (size_t i = 0; i < VIEWERS; i++) open += is_open(fds[i]);
    for (size_t i = 0; i < VIEWERS; i++) fd_close(&fds[i]);
    assert_true(is_open(admin) && is_open(tenant));
    assert_in_range(open, VIEWERS / 2, VIEWERS - 1);
}

static void test_who_has_made_room_is_not_vouched_for(void **) {
    int fds[HTTP_UNAUTH_MAX];
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    while (http_server_connections(w.server)) turn(deadline);
    auto_fd int oldest = hold(NULL, 0);
    for (size_t i = 0; i < array_len(fds) || w.held; i++) {
        if (i < array_len(fds)) fds[i] = client();
        turn(deadline);
        assert_false(w.held && http_is_authenticated(w.held));
    }
    for (size_t i = 0; i < array_len(fds); i++) fd_close(&fds[i]);
}

static void wait_for_input(const char *text) {
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    while (!str_eq(buf_str(&w.input), text)) turn(deadline);
}

static void test_an_upgraded_connection_closes_by_half(void **) {
    static const char ask_for_it[] = "POST /plain HTTP/1.1\r\nHost: d\r\nConnection: Upgrade\r\n"
                                     "Upgrade: tcp\r\nContent-Length: 0\r\n\r\nearly";
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    buf_init(&w.input, PIECE);
    w.one_at_a_time = true;
    auto_fd int fd = client();
    say(fd, ask_for_it, sizeof ask_for_it - 1);
    assert_has(hear(fd, "\r\n\r\n"), " 101 ");
    wait_for_input("early");
    say(fd, " late", 5);
    for (unsigned i = 0; i < 10; i++) (void) uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_string_equal(buf_str(&w.input), "early"); /* it is not asked for */
    w.one_at_a_time = false;
    http_resume_input(w.held);
    wait_for_input("early late");
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    while (!w.input_over) turn(deadline);
    http_write(w.held, "still here", 10);
    assert_has(hear(fd, "here"), "still here");
    unsigned before = w.gone;
    http_end(w.held);
    assert_string_equal(hear(fd, NULL), "");
    while (w.gone == before) turn(deadline);
    buf_fini(&w.input);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_requests_of_all_kinds),
        cmocka_unit_test(test_an_answer_may_come_later_and_in_pieces),
        cmocka_unit_test(test_a_client_that_leaves_is_noticed),
        cmocka_unit_test(test_what_has_no_end_is_ended),
        cmocka_unit_test(test_a_body_may_come_piece_by_piece),
        cmocka_unit_test(test_chunks_wait_for_their_turn),
        cmocka_unit_test(test_who_keeps_asking_leaves_the_loop_its_turns),
        cmocka_unit_test(test_a_long_turn_is_followed_by_many_for_others),
        cmocka_unit_test(test_who_never_reads_is_cut_off),
        cmocka_unit_test(test_an_upgraded_connection_closes_by_half),
        cmocka_unit_test(test_many_small_ones_have_no_large_one_cut_off),
        cmocka_unit_test(test_strangers_admins_and_groups_have_room_of_their_own),
        cmocka_unit_test(test_the_group_that_keeps_most_makes_room),
        cmocka_unit_test(test_who_has_made_room_is_not_vouched_for),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
