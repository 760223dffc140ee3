// SPDX-License-Identifier: Apache-2.0
/* A node and a scheduler that signs: when the node asks for another certificate, and what it says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/bus/renewal.h"
#include "proto/codec/arena.h"
#include "tests/lib/authority.h"

enum { DEADLINE_MS = 60000, DAY_S = 86400 };

struct fixture {
    char dir[64];
    uv_loop_t loop;
    struct authority first, second;
    const struct authority *signs;
    struct bus *scheduler, *node;
    struct bus_conn *conn;
    struct renewal *renewal;
    unsigned asked, signed_for, renewed, closed;
    unsigned rotate_at;   /* the CA changes while the response to this request is in flight */
    int64_t scheduler_ms; /* the time in its responses; 0: none, as of an older release */
    bool expired, demoted;
    char told[CERT_NAME_MAX + 1]; /* the CA that the node named last */
};

/* --- the scheduler --------------------------------------------------------------------------- */

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct fixture *f = ctx;
    struct arena a;
    struct cert_info ca;
    Orlop__RenewAnswer m = ORLOP__RENEW_ANSWER__INIT;
    auto_free char *cert = NULL;
    arena_init(&a, 1 << 20);
    const Orlop__RenewRequest *q = arena_unpack(&a, &orlop__renew_request__descriptor, body, len);
    ensure(method == ORLOP__METHOD__RENEW && q && cert_inspect(f->signs->cert, &ca, NULL) == 0);
    f->asked++;
    snprintf(f->told, sizeof f->told, "%s", q->ca);
    if (*q->request) {
        cert = authority_sign(f->signs, ROLE_NODE, "beta", 0, q->request);
        m.cert = cert;
        f->signed_for++;
    }
    m.time_unix_ms = f->scheduler_ms ? f->scheduler_ms : clock_unix_ms();
    m.ca = ca.name;
    m.cas = f->signs->cert;
    m.role = "node";
    bus_respond_pb(s, &m.base);
    arena_fini(&a);
    if (f->asked != f->rotate_at) return;
    f->signs = &f->second;
    renewal_on_connected(f->renewal, f->conn); /* the leader's notification */
}

static const struct bus_conn_ops scheduler_ops = {.request = on_request};

/* --- the node -------------------------------------------------------------------------------- */

static void on_up(void *ctx, struct bus_conn *c) {
    renewal_on_connected(((struct fixture *) ctx)->renewal, c);
}

static void on_down(void *ctx, struct bus_conn *c, const struct err *) {
    renewal_on_disconnected(((struct fixture *) ctx)->renewal, c);
}

static const struct bus_conn_ops node_ops = {.up = on_up, .down = on_down};

static void on_renewed(void *ctx, bool expired, bool demoted) {
    struct fixture *f = ctx;
    f->renewed++;
    f->expired = expired;
    f->demoted = demoted;
}

/* Its certificate was made so many days ago. */
static void start(struct fixture *f, enum role role, int64_t days) {
    static const struct renewal_ops ops = {on_renewed};
    struct err err = {0};
    struct bus_listener *l;
    char url[64];
    struct identity *id = authority_issue(&f->first, ROLE_SCHEDULER, "alpha", 0);
    authority_install(&f->first, role, "beta", clock_unix_ms() / 1000 - days * DAY_S, f->dir);
    assert_int_equal(bus_set_identity(f->scheduler, id, NULL), 0);
    identity_free(id);
    assert_int_equal(bus_listen(f->scheduler, "tls://127.0.0.1:0", &scheduler_ops, f, &l, &err), 0);
    assert_int_equal(renewal_new(&f->loop, f->node, f->dir, &ops, f, &f->renewal, &err), 0);
    snprintf(url, sizeof url, "tls://127.0.0.1:%d", bus_listener_port(l));
    assert_int_equal(bus_dial(f->node, url, &node_ops, f, &f->conn, &err), 0);
}

static void on_deadline(uv_timer_t *t) {
    *(bool *) t->data = true;
}

static void until(struct fixture *f, const unsigned *count, unsigned n) {
    bool late = false;
    uv_timer_t timer;
    uv_timer_init(&f->loop, &timer);
    timer.data = &late;
    uv_timer_start(&timer, on_deadline, DEADLINE_MS, 0);
    while (*count < n && !late) uv_run(&f->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &timer, NULL);
    uv_run(&f->loop, UV_RUN_NOWAIT);
    assert_false(late);
}

/* --- tests ----------------------------------------------------------------------------------- */

static int setup(void **state) {
    struct fixture *f = mem_zalloc(sizeof *f);
    snprintf(f->dir, sizeof f->dir, "%s/orlop-renewal-XXXXXX", P_tmpdir);
    if (!mkdtemp(f->dir)) return -1;
    uv_loop_init(&f->loop);
    authority_init(&f->first);
    authority_init(&f->second);
    f->signs = &f->first;
    *state = f;
    return bus_new(&f->loop, &f->scheduler) || bus_new(&f->loop, &f->node);
}

static void on_closed(void *ctx) {
    ((struct fixture *) ctx)->closed++;
}

static int teardown(void **state) {
    struct fixture *f = *state;
    renewal_close(f->renewal);
    bus_close(f->node, on_closed, f);
    bus_close(f->scheduler, on_closed, f);
    until(f, &f->closed, 2);
    authority_fini(&f->first);
    authority_fini(&f->second);
    int r = uv_loop_close(&f->loop) || fd_remove_tree(AT_FDCWD, f->dir);
    mem_free(f);
    return r;
}

static void test_young_certificate_stays(void **state) {
    struct fixture *f = *state;
    start(f, ROLE_NODE, CERT_DAYS / 2 - 2);
    until(f, &f->asked, 1);
    while (f->asked < 2) { /* the next question is the same one, not for a certificate */
        renewal_on_connected(f->renewal, f->conn);
        uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_int_equal(f->signed_for, 0);
    assert_int_equal(f->renewed, 0);
}

static void test_old_certificate_is_replaced_and_that_is_told(void **state) {
    struct fixture *f = *state;
    struct cert_info ca;
    start(f, ROLE_NODE, CERT_DAYS / 2 + 2);
    until(f, &f->asked, 3);
    assert_int_equal(f->signed_for, 1);
    assert_int_equal(f->renewed, 1);
    assert_false(f->expired);
    assert_int_equal(cert_inspect(f->first.cert, &ca, NULL), 0);
    assert_string_equal(f->told, ca.name);
}

static void test_machine_that_was_off_for_a_year_comes_back(void **state) {
    struct fixture *f = *state;
    start(f, ROLE_NODE, 365);
    until(f, &f->renewed, 1);
    assert_true(f->expired);
    struct identity *id;
    assert_int_equal(identity_load(f->dir, &id, NULL), 0);
    assert_true(identity_info(id)->until_s > clock_unix_ms() / 1000);
    identity_free(id);
}

static void test_certificate_from_the_future_is_replaced(void **state) {
    struct fixture *f = *state;
    start(f, ROLE_NODE, -60);
    until(f, &f->renewed, 1);
    assert_true(renewal_expiry_s(f->renewal) <=
                clock_unix_ms() / 1000 + (int64_t) CERT_DAYS * DAY_S);
}

static void test_the_schedulers_clock_decides(void **state) {
    struct fixture *f = *state;
    f->scheduler_ms = clock_unix_ms() + INT64_C(60000) * DAY_S;
    start(f, ROLE_NODE, 0);
    until(f, &f->renewed, 1);
}

static void test_other_ca_is_taken_up(void **state) {
    struct fixture *f = *state;
    struct cert_info ca;
    f->signs = &f->second;
    start(f, ROLE_NODE, 0);
    until(f, &f->asked, 3);
    assert_int_equal(f->signed_for, 1);
    assert_int_equal(cert_inspect(f->second.cert, &ca, NULL), 0);
    assert_string_equal(f->told, ca.name);
}

static void test_rotation_during_a_query_is_not_missed(void **state) {
    struct fixture *f = *state;
    f->rotate_at = 1;
    start(f, ROLE_NODE, 0);
    until(f, &f->renewed, 1);
}

static void test_rotation_during_a_renewal_is_not_missed(void **state) {
    struct fixture *f = *state;
    f->rotate_at = 2;
    start(f, ROLE_NODE, CERT_DAYS / 2 + 2);
    until(f, &f->renewed, 2);
}

static void test_scheduler_that_is_none_any_more_becomes_a_node(void **state) {
    struct fixture *f = *state;
    start(f, ROLE_SCHEDULER, 0);
    until(f, &f->renewed, 1);
    assert_true(f->demoted);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_young_certificate_stays),
        T(test_old_certificate_is_replaced_and_that_is_told),
        T(test_machine_that_was_off_for_a_year_comes_back),
        T(test_certificate_from_the_future_is_replaced),
        T(test_the_schedulers_clock_decides),
        T(test_other_ca_is_taken_up),
        T(test_rotation_during_a_query_is_not_missed),
        T(test_rotation_during_a_renewal_is_not_missed),
        T(test_scheduler_that_is_none_any_more_becomes_a_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
