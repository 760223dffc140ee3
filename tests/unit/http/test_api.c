// SPDX-License-Identifier: Apache-2.0
/* The pure parts of the HTTP API, and that it has every method. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/docker/dump.h"
#include "cli/http/api/calls.h"
#include "cli/http/api/frames.h"
#include "cli/http/api/gate.h"
#include "cli/http/api/message.h"
#include "cli/http/api/reply.h"
#include "cli/http/pace.h"
#include "cli/screen/render.h"
#include "runtime/base/mem.h"
#include "scheduler/api/methods.h"

static void test_it_has_each_method_for_people(void **state) {
    const struct api_call *call = api_calls;
    (void) state;
    for (const struct method *m = api_methods.rows; m < api_methods.rows + api_methods.n; m++) {
        if (m->flow == FLOW_INNER) continue;
        assert_int_equal(call->method, m->number);
        assert_int_equal(call->flow, m->flow);
        assert_int_equal(call->writes, m->effect == METHOD_WRITES);
        assert_ptr_equal(call->request, m->request);
        assert_ptr_equal(call->answer, m->answer);
        call++;
    }
    assert_null(call->name);
}

static void test_json_that_is_refused(void **state) {
    static const char *const cases[][2] = {
        {"[]", "the request: an object"},
        {"{\"app\": 1}", "app: a string"},
        {"{\"app\": \"a\\u0000b\"}", "the request is no JSON"},
        {"{\"names\": [\"a\", null]}", "names[1]: a string"},
        {"{\"verb\": \"dance\"}", "verb: this is none"},
        {"{\"signal\": 2147483648}", "signal: a whole number of 32"},
        {"{\"timeout_ms\": -1}", "timeout_ms: a whole number of 0"},
        {"{\"no_deps\": 1}", "no_deps: true or false"},
        {"{\"request\": {\"client\": \"0g\"}}", "request.client: bytes"},
    };
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct err err = {0};
        struct arena a;
        arena_init(&a, MESSAGE_BYTES);
        assert_null(message_of_text(&orlop__app_life_request__descriptor, cases[i][0],
                                    strlen(cases[i][0]), &a, &err));
        if (!str_starts(err.text, cases[i][1])) fail_msg("%s: %s", cases[i][0], err.text);
        arena_fini(&a);
    }
}

static void test_an_answer_is_what_the_command_prints(void **state) {
    static const char text[] = "{\"tasks\": [{}, {\"name\": \"a\\n\\\"\", \"slot\": 7, "
                               "\"current\": true, \"status\": {\"state\": \"running\"},"
                               "\"labels\": [{\"key\": \"k\"}, {}]}]}";
    struct buf got, wanted;
    struct arena a;
    size_t len;
    (void) state;
    arena_init(&a, MESSAGE_BYTES);
    buf_init(&got, 1 << 20);
    buf_init(&wanted, 1 << 20);
    const ProtobufCMessage *m =
        message_of_text(&orlop__task_list_answer__descriptor, text, strlen(text), &a, NULL);
    assert_non_null(m);
    auto_free uint8_t *body = pb_pack(m, &len);
    json_t *tree = render_json_of(m);
    dump_json(tree, &wanted);
    assert_true(reply_add_packed(&got, m->descriptor, body, len));
    assert_string_equal(buf_str(&got), buf_str(&wanted));
    json_decref(tree);
    buf_fini(&got);
    buf_fini(&wanted);
    arena_fini(&a);
}

/* Empty rows: two bytes each on the wire, and hundreds in memory. */
static void test_an_answer_that_swells_is_refused(void **state) {
    static uint8_t list[1 << 20];
    struct buf b;
    (void) state;
    for (size_t i = 0; i < sizeof list; i += 2) list[i] = 1 << 3 | 2;
    buf_init(&b, 1 << 20);
    assert_false(reply_add_packed(&b, &orlop__task_list_answer__descriptor, list, sizeof list));
    buf_fini(&b);
}

static void test_a_tenant_has_an_eighth_of_the_time(void **state) {
    const int64_t ms = 1000000, now = 1000000 * ms, saved = PACE_SAVED_MS / PACE_PARTS * ms;
    struct err err = {0};
    (void) state;
    pace_take("a", saved, now);
    assert_int_equal(pace_admit("a", now, &err), 0);
    pace_take("a", 100 * ms, now);
    pace_take("@viewers", 100 * saved, now);
    pace_take("", 100 * saved, now);
    assert_int_equal(pace_admit("a", now + 799 * ms, &err), -EAGAIN);
    assert_int_equal(pace_admit("a", now + 800 * ms, &err), 0);
    assert_int_equal(pace_admit("b", now, &err), 0);
    assert_int_equal(pace_admit("@viewers", now, &err), 0);
    assert_int_equal(pace_admit("", now, &err), 0);
}

static void test_hosts(void **state) {
    (void) state;
    assert_true(gate_is_loopback("localhost") && gate_is_loopback("[::1]:80"));
    assert_false(gate_is_loopback(NULL) || gate_is_loopback("127.0.0.1.example.org") ||
                 gate_is_loopback("localhost:80@example.org"));
}

static void test_frames_byte_by_byte(void **state) {
    static const char bytes[] = "\x01\x81\x01\0\0\0\x60" /* "a", and more */
                                "\x89\x80\0\0\0\0"       /* a ping between */
                                "\x80\x81\0\0\0\0b";
    struct frames f;
    struct frames_message m = {0};
    int n = 0;
    (void) state;
    frames_init(&f);
    for (size_t i = 0; i + 1 < sizeof bytes; i++) {
        (void) buf_putc(&f.in, bytes[i]);
        n += frames_next(&f, &m);
    }
    assert_int_equal(n, 2);
    assert_int_equal(m.kind, FRAMES_TEXT);
    assert_string_equal(m.data, "ab");
    (void) buf_add(&f.in, "\x82\xff\xff\xff\xff\xff\xff\xff\xff\xff", 10);
    assert_int_equal(frames_next(&f, &m), -EMSGSIZE);
    frames_fini(&f);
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
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
