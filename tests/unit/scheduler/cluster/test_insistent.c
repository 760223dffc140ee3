// SPDX-License-Identifier: Apache-2.0
/* A member or a joiner that asks without end has a share, and others keep theirs. Real schedulers in a network of
 * their own. */
#include <errno.h>
#include <fcntl.h>

#include "lockout_rig.h"
#include "proto/base/mem.h"
#include "proto/identity/token.h"
#include "proto/model/upgrade.h"

/* The way to the leader is everybody's, and Raft's. With the leader gone, a refusal is the second one's own. */
static void test_scheduler_passes_on_a_tenants_share_alone(void **state) {
    struct members *w = *state;
    struct members second = {0};
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant acme = ORLOP__TENANT__INIT;
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    const void *answer;
    struct who t = members_join(w, "tenant", "t");
    client_request_id(w->root, &id);
    acme.name = "acme";
    acme.requests = 1;
    set.request = &id;
    set.wanted = &acme;
    members_must(w, ORLOP__METHOD__TENANT_SET, &set.base, &orlop__write_answer__descriptor,
                 &answer);
    struct who s = members_join(w, "scheduler", "s"), ada = members_join(w, "admin", "ada");
    run_second(w, &s, &second);
    struct client *c = dial_at("tls://127.0.0.1:7673", &ada);
    client_set_retry_ms(c, MEMBERS_PATIENCE_MS); /* who knows her has all before */
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__TOKEN_LIST, &q.base,
                                 &orlop__token_list_answer__descriptor, &answer, &err),
                     0);
    client_close(c);
    members_kill(w);
    for (int i = 0; i < 20 && !strstr(err.text, "exceeded its rate limit"); i++)
        (void) ask_once("tls://127.0.0.1:7673", &t, ORLOP__METHOD__APP_REMOVE, &q.base, &err);
    members_kill(&second);
    assert_non_null(strstr(err.text, "tenant acme exceeded its rate limit of 1 requests"));
    members_forget(&t, false);
    members_forget(&s, false);
    members_forget(&ada, false);
}

/* One certificate in several places, as in a CI's secret: each renews what it was given, again and again. */
static void test_copies_of_a_certificate_are_renewed_apart(void **state) {
    struct members *w = *state;
    struct who ada = members_join(w, "admin", "ada"), got[12] = {0};
    for (size_t i = 0; i < array_len(got); i++) assert_int_equal(renew(w, &ada, NULL, &got[i]), 0);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
    assert_int_equal(use(w, &got[array_len(got) - 1], ORLOP__METHOD__TOKEN_LIST), 0);
    for (size_t i = 0; i < array_len(got); i++) members_forget(&got[i], false);
    members_forget(&ada, false);
}

enum { AT_ONCE = 50 };

struct crowd {
    int open, given, refused;
};

static void crowd_answered(void *ctx, struct bus_stream *, const struct err *err) {
    struct crowd *c = ctx;
    c->open--;
    c->given += err->code == 0;
    c->refused += err->code == -EBUSY;
}

/* Each is a signature and an entry of the log: who asks for too many gets some, and the others theirs. */
static void test_nobody_renews_for_all(void **state) {
    static const struct bus_stream_ops ops = {.closed = crowd_answered};
    struct members *w = *state;
    struct who got = {0}, bob = members_join(w, "viewer", "bob"),
               ann = members_join(w, "node", "n");
    struct client *c = members_dial(&bob);
    struct crowd crowd = {.open = AT_ONCE};
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    struct bus_stream *stream;
    char *csr = NULL;
    assert_int_equal(cert_create_csr(bob.key, &csr, NULL), 0);
    q.request = csr;
    for (int i = 0; i < AT_ONCE; i++)
        assert_int_equal(
            bus_request_pb(client_conn(c), ORLOP__METHOD__RENEW, &q.base, &ops, &crowd, &stream),
            0);
    while (crowd.open) client_run_once(c);
    assert_true(crowd.refused > 0);
    assert_int_equal(crowd.given + crowd.refused, AT_ONCE);
    assert_int_equal(renew(w, &ann, NULL, &got), 0);
    client_close(c);
    mem_free(csr);
    members_forget(&got, false);
    members_forget(&bob, false);
    members_forget(&ann, false);
}

/* They are sent together, so that nearly all come before the first is in the log. */
static void test_what_a_member_repeats_is_noted_once(void **state) {
    static const struct bus_stream_ops ops = {.closed = crowd_answered};
    struct members *w = *state;
    struct who bob = members_join(w, "viewer", "bob");
    struct client *c = members_dial(&bob);
    struct crowd crowd = {.open = AT_ONCE};
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    struct bus_stream *stream;
    uint64_t before = members_look_inside(w)->applied_idx;
    assert_false(keeps_key(w, "bob"));
    q.keeps_key = true;
    for (int i = 0; i < AT_ONCE; i++)
        assert_int_equal(
            bus_request_pb(client_conn(c), ORLOP__METHOD__RENEW, &q.base, &ops, &crowd, &stream),
            0);
    while (crowd.open) client_run_once(c);
    (void) members_token(w, "viewer"); /* behind all of them in the log */
    assert_true(keeps_key(w, "bob"));
    assert_in_range(members_look_inside(w)->applied_idx - before, 2, AT_ONCE / 5);
    client_close(c);
    members_forget(&bob, false);
}

/* Somebody without a certificate asks at URL to join with T and KEY, up to N times: is he told to wait? */
static bool is_held_up(struct members *w, const char *url, struct token *t, const char *key,
                       int n) {
    Orlop__JoinRequest q = ORLOP__JOIN_REQUEST__INIT;
    q.state_version = STATE_VERSION_NEWEST;
    struct identity *pinned;
    struct client *c;
    struct err err = {0};
    char *csr = NULL;
    assert_int_equal(cert_create_csr(key, &csr, NULL), 0);
    q.request = csr;
    q.secret = (ProtobufCBinaryData){sizeof t->secret, t->secret};
    assert_int_equal(identity_new_pinned(w->cluster->pin.data, &pinned, NULL), 0);
    assert_int_equal(client_dial(url, pinned, MEMBERS_PATIENCE_MS, &c, &err), 0);
    identity_free(pinned);
    bool held = false; /* not when a follower has lost its leader for a moment */
    for (int i = 0; i < n && !held; i++) {
        begin_asking(c, ORLOP__METHOD__JOIN, &q.base, &err);
        held = end_asking(c, &err) == -EAGAIN && (strstr(err.text, "cannot forward more") ||
                                                  strstr(err.text, "too many join requests"));
    }
    client_close(c);
    mem_free(csr);
    return held;
}

/* Each join is a signature, and takes the way to the leader. Who brings machines in waits for nothing. */
static void test_nobody_joins_without_end(void **state) {
    static const char there[] = "tls://127.0.0.1:7673";
    struct members *w = *state;
    struct members second = {0};
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const void *answer;
    struct err err;
    struct token unknown = {0}, of_tenant = members_token(w, "tenant"),
                 of_nodes = members_token(w, "node");
    struct who s = members_join(w, "scheduler", "s"), ada = members_join(w, "admin", "ada");
    run_second(w, &s, &second);
    struct client *c = dial_at(there, &ada);
    client_set_retry_ms(c, MEMBERS_PATIENCE_MS); /* who knows her knows the tokens */
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__TOKEN_LIST, &q.base,
                                 &orlop__token_list_answer__descriptor, &answer, &err),
                     0);
    client_close(c);
    bool stranger_waits = is_held_up(w, there, &unknown, ada.key, 4 * AT_ONCE),
         tenant_waits = is_held_up(w, members_url, &of_tenant, ada.key, 4 * AT_ONCE);
    bool node_waits = is_held_up(w, there, &of_nodes, ada.key, AT_ONCE / 2);
    members_kill(&second);
    assert_true(stranger_waits);
    assert_true(tenant_waits);
    assert_false(node_waits);
    members_forget(&s, false);
    members_forget(&ada, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_scheduler_passes_on_a_tenants_share_alone), TEST(test_nobody_renews_for_all),
        TEST(test_what_a_member_repeats_is_noted_once),       TEST(test_nobody_joins_without_end),
        TEST(test_copies_of_a_certificate_are_renewed_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
