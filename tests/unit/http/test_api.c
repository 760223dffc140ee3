// SPDX-License-Identifier: Apache-2.0
/* The pure parts of the HTTP API, that it has every method, and what a viewer can take of its worker. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "bus.pb-c.h"
#include "cli/docker/dump.h"
#include "cli/node/gateway/api/calls.h"
#include "cli/node/gateway/api/http_auth.h"
#include "cli/node/gateway/api/message.h"
#include "cli/node/gateway/api/reply.h"
#include "cli/node/gateway/api/serve.h"
#include "cli/node/gateway/api/ws_frame.h"
#include "cli/node/gateway/docker/docker.h"
#include "cli/node/gateway/server/http_rate_limit.h"
#include "cli/node/gateway/server/server_internal.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/fs/tar.h"
#include "scheduler/core/method.h"

static void test_it_has_each_method_for_people(void **) {
    const struct api_call *call = api_calls;
    for (const struct method *m = method_table; m->number; m++) {
        if (m->flow == FLOW_INTERNAL) continue;
        assert_int_equal(call->method, m->number);
        assert_int_equal(call->flow, m->flow);
        assert_int_equal(call->writes, m->effect == METHOD_WRITES);
        assert_ptr_equal(call->request, m->request);
        assert_ptr_equal(call->answer, m->answer);
        call++;
    }
    assert_null(call->name);
}

static void test_json_that_is_refused(void **) {
    static const char *const cases[][2] = {
        {"[]", "the request: expected an object"},
        {"{\"app\": 1}", "app: expected a string"},
        {"{\"app\": \"a\\u0000b\"}", "invalid JSON"},
        {"{\"names\": [\"a\", null]}", "names[1]: expected a string"},
        {"{\"verb\": \"dance\"}", "verb: unknown value"},
        {"{\"signal\": 2147483648}", "signal: expected a 32-bit integer"},
        {"{\"timeout_ms\": -1}", "timeout_ms: expected a non-negative integer"},
        {"{\"no_deps\": 1}", "no_deps: expected true or false"},
        {"{\"request\": {\"client\": \"0g\"}}", "request.client: expected hex-encoded bytes"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct err err = {0};
        struct arena a;
        arena_init(&a, MESSAGE_BYTES);
        assert_null(message_parse_json(&orlop__app_life_request__descriptor, cases[i][0],
                                       strlen(cases[i][0]), &a, &err));
        if (!str_starts(err.text, cases[i][1])) fail_msg("%s: %s", cases[i][0], err.text);
        arena_fini(&a);
    }
}

static void test_an_answer_is_what_the_command_prints(void **) {
    static const char text[] = "{\"tasks\": [{}, {\"name\": \"a\\n\\\"\", \"slot\": 7, "
                               "\"current\": true, \"status\": {\"state\": \"running\"},"
                               "\"labels\": [{\"key\": \"k\"}, {}]}]}";
    struct buf got, wanted;
    struct arena a;
    size_t len;
    arena_init(&a, MESSAGE_BYTES);
    buf_init(&got, 1 << 20);
    buf_init(&wanted, 1 << 20);
    const ProtobufCMessage *m =
        message_parse_json(&orlop__task_list_answer__descriptor, text, strlen(text), &a, NULL);
    assert_non_null(m);
    auto_free uint8_t *body = pb_pack(m, &len);
    json_t *tree = render_json_of(m);
    dump_json(tree, &wanted);
    assert_true(reply_append_packed_as_json(&got, m->descriptor, body, len));
    assert_string_equal(buf_str(&got), buf_str(&wanted));
    json_decref(tree);
    buf_fini(&got);
    buf_fini(&wanted);
    arena_fini(&a);
}

/* Empty rows: two bytes each on the wire, and hundreds in memory. */
static void test_an_answer_that_swells_is_refused(void **) {
    static uint8_t list[1 << 20];
    struct buf b;
    for (size_t i = 0; i < sizeof list; i += 2) list[i] = 1 << 3 | 2;
    buf_init(&b, 1 << 20);
    assert_false(
        reply_append_packed_as_json(&b, &orlop__task_list_answer__descriptor, list, sizeof list));
    buf_fini(&b);
}

static void test_a_tenant_has_an_eighth_of_the_time(void **) {
    const int64_t ms = 1000000, now = 1000000 * ms,
                  saved = HTTP_RATE_SAVED_MS / HTTP_RATE_PARTS * ms;
    struct err err = {0};
    http_rate_charge("a", saved, now);
    assert_int_equal(http_rate_admit("a", now, &err), 0);
    http_rate_charge("a", 100 * ms, now);
    http_rate_charge("", 100 * saved, now);
    assert_int_equal(http_rate_admit("a", now + 799 * ms, &err), -EAGAIN);
    assert_int_equal(http_rate_admit("a", now + 800 * ms, &err), 0);
    assert_int_equal(http_rate_admit("b", now, &err), 0);
    assert_int_equal(http_rate_admit("", now, &err), 0);
}

static void test_hosts(void **) {
    assert_true(http_auth_is_loopback("localhost") && http_auth_is_loopback("[::1]:80"));
    assert_false(http_auth_is_loopback(NULL) || http_auth_is_loopback("127.0.0.1.example.org") ||
                 http_auth_is_loopback("localhost:80@example.org"));
}

static void test_frames_byte_by_byte(void **) {
    static const char bytes[] = "\x01\x81\x01\0\0\0\x60" /* "a", and more */
                                "\x89\x80\0\0\0\0"       /* a ping between */
                                "\x80\x81\0\0\0\0b";
    struct ws_frame_reader f;
    struct ws_frame_message m = {0};
    int n = 0;
    ws_frame_init(&f);
    for (size_t i = 0; i + 1 < sizeof bytes; i++) {
        (void) buf_putc(&f.in, bytes[i]);
        n += ws_frame_next(&f, &m);
    }
    assert_int_equal(n, 2);
    assert_int_equal(m.kind, WS_FRAME_TEXT);
    assert_string_equal(m.data, "ab");
    (void) buf_add(&f.in, "\x82\xff\xff\xff\xff\xff\xff\xff\xff\xff", 10);
    assert_int_equal(ws_frame_next(&f, &m), -EMSGSIZE);
    ws_frame_fini(&f);
}

/* --- a worker whose clients are viewers, with a scheduler that sends logs ------------------------ */

enum { DEADLINE_MS = 120000, SMALL = 256 << 10, LARGE = 4 << 20 };

static struct {
    uv_loop_t loop;
    struct bus *bus;
    struct orlop orlop;
    struct sockaddr_un at;
    socklen_t at_len;
    unsigned streams_over;
    uint64_t refused_ms, again_ms; /* of the loop: a large request came, and came again */
    struct call *call;             /* the last one */
    struct bus_stream *exec;       /* the last one, which has not ended */
    size_t arena_used;             /* by it, once it was begun */
} w;

static void turn(int64_t deadline) {
    assert_true(clock_mono_ms() < deadline);
    (void) uv_run(&w.loop, UV_RUN_NOWAIT);
}

static void on_viewer(void *ctx, struct http_request *r) {
    if (str_starts(http_path(r), "/containers/") || str_starts(http_path(r), "/exec/")) {
        docker_serve(ctx, r);
        return;
    }
    assert_true(http_mark_authenticated(r, HTTP_RATE_VIEWERS, SERVE_OF_VIEWERS));
    serve_ops.request(ctx, r);
    w.call = r->ctx;
    w.arena_used = w.call->arena.used;
}

/* N zeros are three times as long in JSON. */
static void send_line(struct bus_stream *s, size_t n) {
    auto_free uint8_t *text = mem_zalloc(n);
    Orlop__LogLine line = ORLOP__LOG_LINE__INIT, *lines = &line;
    Orlop__LogBatch batch = ORLOP__LOG_BATCH__INIT;
    line.text = (ProtobufCBinaryData){n, text};
    batch.lines = &lines;
    batch.n_lines = 1;
    assert_int_equal(bus_send_pb(s, &batch.base), 0);
}

static void on_stream_over(void *, struct bus_stream *, const struct err *err) {
    (void) err;
    w.streams_over++;
}

/* Whatever was asked for. */
static void send_profile(struct bus_stream *s) {
    static const struct tar_member file = {.type = '0', .path = ".profile"};
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    struct buf tar;
    buf_init(&tar, TAR_BLOCK);
    assert_int_equal(tar_append_header(&tar, &file), 0);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_OUT;
    m.out = (ProtobufCBinaryData){tar.len, (uint8_t *) tar.data};
    assert_int_equal(bus_send_pb(s, &m.base), 0);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_EXIT;
    m.exit = &(Orlop__ExecExit) ORLOP__EXEC_EXIT__INIT;
    bus_respond_pb(s, &m.base);
    buf_fini(&tar);
}

static void send_container(struct bus_stream *s) {
    Orlop__TaskInspectAnswer m = ORLOP__TASK_INSPECT_ANSWER__INIT;
    Orlop__TaskInfo info = ORLOP__TASK_INFO__INIT;
    m.info = &info;
    bus_respond_pb(s, &m.base);
}

/* One is of no kind. */
static void send_changes(struct bus_stream *s) {
    Orlop__TaskUsage one = ORLOP__TASK_USAGE__INIT;
    Orlop__TaskUsageAnswer m = ORLOP__TASK_USAGE_ANSWER__INIT;
    one.changes = (const char *[]){(char[]){"\u00e9/x"}, (char[]){"A/y"}};
    one.n_changes = 2;
    m.tasks = (Orlop__TaskUsage *[]){&one};
    m.n_tasks = 1;
    bus_respond_pb(s, &m.base);
}

/* It ends twice, and says more after that. */
static void send_exits(struct bus_stream *s) {
    static const struct bus_stream_ops nobody = {0};
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_EXIT;
    m.exit = &(Orlop__ExecExit) ORLOP__EXEC_EXIT__INIT;
    bus_stream_accept(w.exec = s, &nobody, NULL);
    for (int i = 0; i < 2; i++) assert_int_equal(bus_send_pb(s, &m.base), 0);
    send_line(s, CALL_AHEAD);
}

static void refuse_once(struct bus_stream *s) {
    *(w.refused_ms ? &w.again_ms : &w.refused_ms) = uv_now(&w.loop);
    bus_fail(s, w.again_ms ? -ENOENT : -EAGAIN, "no");
}

static void on_request(void *, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *, size_t len) {
    static const struct bus_stream_ops ops = {.closed = on_stream_over};
    static const Orlop__Empty nothing = ORLOP__EMPTY__INIT;
    if (len > CALL_AHEAD) {
        refuse_once(s);
        return;
    }
    if (len > SERVE_SMALL_BODY) { /* meanwhile others have used up the time */
        http_rate_charge(HTTP_RATE_VIEWERS, (int64_t) DEADLINE_MS * 1000000, clock_mono_ns());
        bus_respond_pb(s, &nothing.base);
        return;
    }
    if (method == ORLOP__METHOD__TASK_USAGE || method == ORLOP__METHOD__EXEC) {
        (method == ORLOP__METHOD__EXEC ? send_exits : send_changes)(s);
        return;
    }
    if (method == ORLOP__METHOD__TASK_INSPECT || method == ORLOP__METHOD__COPY) {
        (method == ORLOP__METHOD__COPY ? send_profile : send_container)(s);
        return;
    }
    bus_stream_accept(s, &ops, NULL);
    send_line(s, SMALL); /* more than the client's socket takes */
    send_line(s, LARGE);
    bus_end(s);
}

static int start_worker(void **) {
    static const struct bus_conn_ops scheduler = {.request = on_request}, nothing = {0};
    static struct http_ops ops;
    struct bus_listener *l;
    char url[32];
    ops = serve_ops;
    ops.request = on_viewer;
    list_init(&w.orlop.readers);
    list_init(&w.orlop.execs);
    assert_int_equal(uv_loop_init(w.orlop.loop = &w.loop), 0);
    assert_int_equal(bus_new(&w.loop, &w.bus), 0);
    assert_int_equal(bus_listen(w.bus, "tcp://127.0.0.1:0", &scheduler, NULL, &l, NULL), 0);
    snprintf(url, sizeof url, "tcp://127.0.0.1:%d", bus_listener_port(l));
    assert_int_equal(bus_dial(w.bus, url, &nothing, NULL, &w.orlop.conn, NULL), 0);
    for (int64_t end = clock_mono_ms() + DEADLINE_MS; !bus_conn_is_up(w.orlop.conn);) turn(end);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    w.at.sun_family = AF_UNIX;
    assert_int_equal(bind(fd, (struct sockaddr *) &w.at, sizeof w.at.sun_family), 0); /* any name */
    w.at_len = sizeof w.at;
    assert_int_equal(getsockname(fd, (struct sockaddr *) &w.at, &w.at_len), 0);
    assert_int_equal(listen(fd, 64), 0);
    return http_server_new(&w.loop, fd, &ops, &w.orlop, &w.orlop.server, NULL);
}

static void on_bus_closed(void *) {
    w.bus = NULL;
}

static int stop_worker(void **) {
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    bus_close(w.bus, on_bus_closed, NULL);
    while (w.bus) turn(end);
    return 0;
}

/* LINE: the method and the path. */
static int send_body(const char *line, const char *body) {
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *) &w.at, w.at_len), 0);
    auto_free char *all =
        mem_printf("%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer orlop-api-%032d\r\n"
                   "Content-Length: %zu\r\n\r\n%s",
                   line, 0, strlen(body), body);
    /* At once: nobody reads yet, and small pieces take twice their size of the socket. */
    assert_int_equal(send(fd, all, strlen(all), MSG_DONTWAIT), strlen(all));
    return fd;
}

/* The body has NAMES services, or is empty. */
static int send_request(const char *line, size_t names) {
    struct buf body;
    buf_init(&body, HTTP_BODY_MAX);
    for (size_t i = 0; i < names; i++) buf_puts(&body, i ? ",\"\"" : "{\"services\":[\"\"");
    if (names) buf_puts(&body, "]}");
    int fd = send_body(line, buf_str(&body));
    buf_fini(&body);
    return fd;
}

static void assert_answer(const char *status, int fd) {
    char head[sizeof "HTTP/1.1 200"] = "";
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    while (recv(fd, head, sizeof head - 1, MSG_DONTWAIT) < 0) turn(end);
    assert_string_equal(head + strlen("HTTP/1.1 "), status);
}

static void assert_status(const char *status, const char *line, size_t names) {
    auto_fd int fd = send_request(line, names);
    assert_answer(status, fd);
}

static void test_what_is_refused_for_its_size_is_not_kept(void **) {
    assert_status("413", "POST /api/v1/rollback", 2000);
    assert_in_range(w.arena_used, 0, 2000);
}

static void test_docker_gets_no_file_that_it_has_not_asked_for(void **) {
    assert_status("200", "GET /containers/web/archive?path=/root/.profile", 0);
    assert_status("500", "GET /containers/web/archive?path=/var/log", 0);
}

static void test_what_streams_fetch_ahead_is_bounded_for_all(void **) {
    struct pollfd all[HTTP_KEPT_BYTES / (2 * LARGE) + 1]; /* a buffer doubles */
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    for (size_t i = 0; i < array_len(all); i++) {
        all[i] = (struct pollfd){.fd = send_request("GET /api/v1/logs", 0)};
        while (w.streams_over <= i) turn(end);
    }
    int cut_off = poll(all, array_len(all), 0);
    for (size_t i = 0; i < array_len(all); i++) fd_close(&all[i].fd);
    assert_in_range(cut_off, 1, array_len(all) - 1);
}

static void test_a_node_that_lies_about_changes_ends_no_worker(void **) {
    assert_status("200", "GET /containers/a/changes", 0);
}

/* All that send_exits says has come when this returns. */
static int detach_exec(void) {
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    auto_fd int made = send_body("POST /containers/a/exec", "{\"Cmd\": [\"true\"]}");
    assert_answer("201", made);
    json_t *ids = docker_active_exec_ids(&w.orlop, "");
    auto_free char *line =
        mem_printf("POST /exec/%s/start", json_string_value(json_array_get(ids, 0)));
    json_decref(ids);
    w.exec = NULL;
    int fd = send_body(line, "{\"Detach\": true}");
    while (!w.exec) turn(end);
    assert_status("200", "GET /containers/a/changes", 0);
    return fd;
}

static void test_an_exec_ends_once(void **) {
    uint64_t before = w.orlop.n_told;
    auto_fd int fd = detach_exec();
    bus_end(w.exec);
    assert_answer("200", fd);
    assert_int_equal(w.orlop.n_told - before, 3); /* exec_create, exec_start, exec_die */
}

static void test_what_a_node_says_of_an_exec_takes_nobodys_room(void **) {
    enum { TOO_MANY = 1000 };
    w.orlop.followed += TOO_MANY;
    auto_fd int fd = detach_exec();
    size_t coming = w.orlop.coming;
    w.orlop.followed -= TOO_MANY;
    bus_end(w.exec);
    assert_answer("200", fd);
    assert_in_range(coming, 0, CALL_AHEAD - 1);
}

static void test_a_large_request_is_sent_again_less_often(void **) {
    assert_status("404", "POST /api/v1/task-list", CALL_AHEAD / 2);
    http_rate_charge(HTTP_RATE_VIEWERS, (int64_t) DEADLINE_MS * -1000000,
                     clock_mono_ns()); /* for the next */
    assert_true(w.again_ms - w.refused_ms >= 400);
}

static void test_a_request_under_way_waits_for_its_time(void **) {
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    w.call = NULL;
    auto_fd int fd = send_request("POST /api/v1/task-list", SERVE_SMALL_BODY);
    while (!w.call || !list_empty(&w.call->asks)) turn(end);
    assert_false(http_has_responded(w.call->http));
    http_rate_charge(HTTP_RATE_VIEWERS, (int64_t) DEADLINE_MS * -1000000, clock_mono_ns());
    assert_answer("200", fd);
}

static void test_an_upload_waits_for_its_time(void **) {
    int64_t end = clock_mono_ms() + DEADLINE_MS;
    w.call = NULL;
    auto_fd int fd = send_request("POST /api/v1/snapshot-import", 0);
    while (!w.call) turn(end);
    snprintf(w.call->group, sizeof w.call->group, "acme"); /* a viewer has none */
    http_rate_charge("acme", (int64_t) DEADLINE_MS * 1000000, clock_mono_ns());
    assert_false(w.call->http->take(w.call, "x", 1));
}

static void test_viewers_wait_with_large_requests_alone(void **) {
    http_rate_charge(HTTP_RATE_VIEWERS, (int64_t) DEADLINE_MS * 1000000, clock_mono_ns());
    assert_status("503", "POST /api/v1/app-list", SERVE_SMALL_BODY);
    assert_status("503", "GET /api/v1/exec", 0);
    assert_status("400", "POST /api/v1/app-list", 1); /* it was read */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_has_each_method_for_people),
        cmocka_unit_test(test_json_that_is_refused),
        cmocka_unit_test(test_an_answer_is_what_the_command_prints),
        cmocka_unit_test(test_an_answer_that_swells_is_refused),
        cmocka_unit_test(test_a_tenant_has_an_eighth_of_the_time),
        cmocka_unit_test(test_hosts),
        cmocka_unit_test(test_frames_byte_by_byte),
        cmocka_unit_test(test_what_is_refused_for_its_size_is_not_kept),
        cmocka_unit_test(test_docker_gets_no_file_that_it_has_not_asked_for),
        cmocka_unit_test(test_what_streams_fetch_ahead_is_bounded_for_all),
        cmocka_unit_test(test_a_large_request_is_sent_again_less_often),
        cmocka_unit_test(test_a_node_that_lies_about_changes_ends_no_worker),
        cmocka_unit_test(test_an_exec_ends_once),
        cmocka_unit_test(test_what_a_node_says_of_an_exec_takes_nobodys_room),
        cmocka_unit_test(test_a_request_under_way_waits_for_its_time),
        cmocka_unit_test(test_an_upload_waits_for_its_time),
        cmocka_unit_test(test_viewers_wait_with_large_requests_alone),
    };
    return cmocka_run_group_tests(tests, start_worker, stop_worker);
}
