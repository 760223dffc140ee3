// SPDX-License-Identifier: Apache-2.0
/* Webhooks without a receiver: the state, letters, the queue. With one: tests/integration/monitoring/webhooks.sh. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/features/webhooks/delivery.h"
#include "scheduler/features/webhooks/state/webhooks.h"
#include "scheduler/state/persist/state_codec.h"

static Orlop__StoredWebhook webhook(const char *name) {
    Orlop__StoredWebhook m = ORLOP__STORED_WEBHOOK__INIT;
    m.name = name;
    m.url = "https://user:word@hooks.example.org:8443/a@b";
    m.secret = (ProtobufCBinaryData){24, (uint8_t *) "0123456789abcdefghijklmn"};
    return m;
}

static void test_they_are_few_and_in_the_snapshot(void **state) {
    static struct state s, restored;
    char name[8] = "w0";
    Orlop__StoredWebhook m = webhook(name);
    Orlop__WebhookAddRequest add = ORLOP__WEBHOOK_ADD_REQUEST__INIT;
    struct err why = {0};
    uint8_t *bytes;
    size_t len;
    (void) state;
    state_init(&s);
    state_init(&restored);
    add.webhook = &m;
    for (int i = 0; i <= WEBHOOKS_MAX; i++) {
        snprintf(name, sizeof name, "w%d", i);
        assert_int_equal(apply__webhook_add(&s, &add, &why), i < WEBHOOKS_MAX ? 0 : -ENOSPC);
    }
    assert_int_equal(state_encode(&s, &bytes, &len), 0);
    assert_int_equal(state_decode(&restored, bytes, len, &why), 0);
    assert_int_equal(map_len(&restored.webhooks), WEBHOOKS_MAX);
    assert_memory_equal(webhooks_find(&restored, "w3")->secret.data, m.secret.data, m.secret.len);
    mem_free(bytes);
    state_fini(&s);
    state_fini(&restored);
}

static void test_filters_and_the_host(void **) {
    Orlop__StoredWebhook m = webhook("w");
    int len;
    const char *host = webhook_host(m.url, &len);
    assert_int_equal(len, strlen("hooks.example.org:8443"));
    assert_memory_equal(host, "hooks.example.org:8443", (size_t) len);
    assert_true(webhooks_wants(&m, "node.down", "") && webhooks_wants(&m, "app.run", "acme@shop"));
    m.kinds = (const char *[]){"task.*", "node.down"};
    m.n_kinds = 2;
    assert_true(webhooks_wants(&m, "node.down", "") && webhooks_wants(&m, "task.oom", "shop"));
    assert_false(webhooks_wants(&m, "node.downs", ""));
    m.app = "shop";
    assert_false(webhooks_wants(&m, "node.down", "") ||
                 webhooks_wants(&m, "task.oom", "acme@shop"));
    m.app = "acme@";
    assert_true(webhooks_wants(&m, "task.oom", "acme@shop"));
    assert_false(webhooks_wants(&m, "task.oom", "shop"));
}

/* The signature is that of Python's hmac. */
static void test_a_letter_is_json_and_signed(void **) {
    const Orlop__StoredWebhook m = webhook("w");
    Orlop__Event e = ORLOP__EVENT__INIT;
    struct webhook_post post;
    e.kind = "task.failed";
    e.time_unix_ms = 1700000000007;
    e.app = "acme@shop";
    e.text = "a\"\\\n\xc3";
    e.exited = true;
    e.exit_code = 3;
    auto_free struct webhook_payload *l = payload_new(&e, "msg_1", "");
    assert_true(payload_build_signed_post(l, &m, 1700000000, &post));
    assert_string_equal(
        post.body,
        "{\"type\":\"task.failed\",\"timestamp\":\"2023-11-14T22:13:20.007Z\",\"data\":{"
        "\"tenant\":\"acme\",\"app\":\"shop\",\"service\":\"\",\"name\":\"\",\"task\":\"\","
        "\"container\":\"\",\"image\":\"\",\"text\":\"a\\\"\\\\\\u000a?\",\"exit_code\":3}}");
    assert_string_equal(post.headers[2],
                        "webhook-signature: v1,JnlKG50DpkV6fvjpaeZNlJ2x+Wk1XppCQ9qKN3ZdkDE=");
}

static void test_chat_messages_contain_no_markup(void **) {
    Orlop__Event e = ORLOP__EVENT__INIT;
    char longest[3000] = "";
    e.kind = "problem.opened";
    e.severity = "critical";
    e.app = "shop";
    e.service = "web";
    e.text = "<!channel> & ```";
    e.remedy = "orlop why";
    auto_free struct webhook_payload *slack = payload_new(&e, "msg_1", "slack");
    assert_string_equal(
        slack->body,
        "{\"text\":\"[critical] problem.opened shop/web: &lt;!channel&gt; &amp; ```\\u000aorlop "
        "why\",\"mrkdwn\":false,\"unfurl_links\":false,\"unfurl_media\":false}");
    auto_free struct webhook_payload *discord = payload_new(&e, "msg_1", "discord");
    assert_string_equal(discord->body,
                        "{\"content\":\"```\\u000a[critical] problem.opened shop/web: <!channel> & "
                        "'''\\u000aorlop why\\u000a```\",\"allowed_mentions\":{\"parse\":[]}}");

    Orlop__Event over = e;
    over.kind = "problem.resolved";
    over.text = "node.down";
    auto_free struct webhook_payload *resolved = payload_new(&over, "msg_1", "slack");
    assert_non_null(
        strstr(resolved->body, "[ok] problem.resolved shop/web: this has ended (was node.down)"));

    memset(longest, '&', sizeof longest - 1);
    e.app = e.service = e.text = e.remedy = longest;
    e.name = longest + 1;
    auto_free struct webhook_payload *escaped = payload_new(&e, "msg_1", "slack");
    auto_free struct webhook_payload *cut = payload_new(&e, "msg_1", "discord");
    assert_non_null(escaped);
    assert_true(strlen(cut->body) < 2000);
}

static void test_pauses_grow_and_end(void **) {
    struct webhook_result r = {.status = 400};
    assert_int_equal(payload_retry_delay_ms(1, &r), 1000);
    for (unsigned i = 2; i < PAYLOAD_TRIES; i++)
        assert_true(payload_retry_delay_ms(i, &r) > payload_retry_delay_ms(i - 1, &r));
    assert_int_equal(payload_retry_delay_ms(PAYLOAD_TRIES, &r), -1);
    r.retry_after_s = 120;
    assert_int_equal(payload_retry_delay_ms(1, &r), 120000);
    r.retry_after_s = INT64_MAX;
    assert_int_equal(payload_retry_delay_ms(1, &r), PAYLOAD_PAUSE_MAX_MS);
    r.status = 410;
    assert_int_equal(payload_retry_delay_ms(1, &r), -1);

    static const int unavailable[] = {0, 429, 502, 503, 504};
    for (size_t i = 0; i < array_len(unavailable); i++) {
        r = (struct webhook_result){.status = unavailable[i]};
        assert_int_equal(payload_retry_delay_ms(PAYLOAD_TRIES, &r), 1800 * 1000);
        assert_int_equal(payload_retry_delay_ms(1000, &r), 1800 * 1000);
    }
}

/* It is closed before its loop has a turn: nothing is sent. */
static void test_the_queue_is_bounded(void **) {
    const Orlop__StoredWebhook m = ORLOP__STORED_WEBHOOK__INIT;
    const Orlop__Event e = ORLOP__EVENT__INIT;
    Orlop__WebhookInfo info = ORLOP__WEBHOOK_INFO__INIT;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct delivery_queue *c = delivery_new(&loop, &m);
    for (int i = 0; i < DELIVERY_QUEUE_MAX + 5; i++) delivery_add(c, payload_new(&e, "msg_1", ""));
    delivery_stats(c, &info);
    delivery_close(c);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(info.waiting, DELIVERY_QUEUE_MAX);
    assert_int_equal(info.dropped, 5);
}

static void test_tenants_push_out_no_event_of_the_cluster(void **) {
    const Orlop__StoredWebhook m = ORLOP__STORED_WEBHOOK__INIT;
    Orlop__Event e = ORLOP__EVENT__INIT;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct delivery_queue *c = delivery_new(&loop, &m);
    struct webhook_payload *tried = payload_new(&e, "msg_1", "");
    delivery_add(c, tried);
    delivery_add(c, payload_new(&e, "down", ""));
    e.app = "acme@shop";
    for (int i = 0; i < DELIVERY_QUEUE_MAX; i++) delivery_add(c, payload_new(&e, "msg_2", ""));
    assert_string_equal(list_entry(tried->link.next, struct webhook_payload, link)->id, "down");
    delivery_close(c);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_critical_alerts_overtake_the_queue(void **) {
    const Orlop__StoredWebhook m = ORLOP__STORED_WEBHOOK__INIT;
    Orlop__Event e = ORLOP__EVENT__INIT;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct delivery_queue *c = delivery_new(&loop, &m);
    struct webhook_payload *oldest = payload_new(&e, "oldest", "");
    delivery_add(c, oldest);
    for (int i = 0; i < 100; i++) delivery_add(c, payload_new(&e, "other", ""));
    e.severity = "critical";
    struct webhook_payload *first = payload_new(&e, "first", ""),
                           *second = payload_new(&e, "second", "");
    delivery_add(c, first);
    delivery_add(c, second);
    assert_ptr_equal(first->link.next, &second->link);
    assert_ptr_equal(second->link.next, &oldest->link);
    delivery_close(c);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_they_are_few_and_in_the_snapshot),
        cmocka_unit_test(test_filters_and_the_host),
        cmocka_unit_test(test_a_letter_is_json_and_signed),
        cmocka_unit_test(test_chat_messages_contain_no_markup),
        cmocka_unit_test(test_pauses_grow_and_end),
        cmocka_unit_test(test_the_queue_is_bounded),
        cmocka_unit_test(test_tenants_push_out_no_event_of_the_cluster),
        cmocka_unit_test(test_critical_alerts_overtake_the_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
