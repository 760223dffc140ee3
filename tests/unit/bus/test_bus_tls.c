// SPDX-License-Identifier: Apache-2.0
/* Who may connect to whom over tls://, and what each side learns of the other. */
#include <netinet/in.h>
#include <openssl/core_names.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/bus/internal.h"
#include "tls_rig.h"

static void test_each_side_knows_the_other(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    struct bus_peer from = bus_conn_peer(r->accepted), to = bus_conn_peer(r->dialed);
    assert_int_equal(from.role, ROLE_NODE);
    assert_string_equal(from.name, "beta");
    assert_int_equal(from.id, identity_info(node)->id);
    assert_int_equal(from.uid, (uid_t) -1);
    assert_int_equal(to.role, ROLE_SCHEDULER);
    assert_string_equal(to.name, "alpha");
    assert_int_equal(bus_conn_local_ip(r->dialed).v4, INADDR_LOOPBACK);
    assert_echo(r);
}

static void test_who_has_no_certificate_has_no_role(void **state) {
    struct rig *r = *state;
    r->client_id = stranger;
    rig_listen(r);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_NONE);
    assert_false(bus_conn_peer(r->accepted).expired);
    assert_string_equal(bus_conn_peer(r->accepted).name, "");
    assert_echo(r);
}

static void test_expired_certificate_has_a_name_and_no_role(void **state) {
    struct rig *r = *state;
    int64_t long_ago = clock_unix_ms() / 1000 - (int64_t) 2 * CERT_DAYS * 86400;
    struct identity *old = authority_issue(&ours, ROLE_NODE, "old", long_ago);
    r->client_id = old;
    rig_listen(r);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_NONE);
    assert_true(bus_conn_peer(r->accepted).expired);
    assert_string_equal(bus_conn_peer(r->accepted).name, "old");
    assert_ptr_equal(r->accepted->group, &r->listener->strangers);
    identity_free(old);
}

static bool dial_failed(struct rig *r, void *) {
    return r->dial_failures > 0 || r->downs > 0;
}

/* The reason is what the one who dials is told. */
static void assert_fails(struct rig *r, int code, const char *why) {
    struct err err = {0};
    assert_int_equal(bus_new(&r->loop, &r->client), 0);
    assert_int_equal(bus_set_identity(r->client, r->client_id, &err), 0);
    assert_true(rig_try_dial(r, &err));
    assert_true(rig_until(r, dial_failed, NULL));
    const struct err *got = r->dial_failures ? &r->dial_err : &r->down_err;
    assert_int_equal(got->code, code);
    if (!strstr(got->text, why)) fail_msg("'%s' does not say '%s'", got->text, why);
}

static void assert_refused(struct rig *r, const char *why) {
    assert_fails(r, -EACCES, why);
}

/* P-256 and harmless, but to find that out is what may take long. */
static char *key_that_spells_out_its_curve(void) {
    auto_key EVP_PKEY *k = EVP_EC_gen("P-256");
    char *key = NULL;
    assert_true(EVP_PKEY_set_utf8_string_param(k, OSSL_PKEY_PARAM_EC_ENCODING, "explicit"));
    assert_int_equal(cert__write_key(k, &key, NULL), 0);
    return key;
}

static void test_a_curve_that_is_spelled_out_is_not_read(void **state) {
    struct rig *r = *state;
    auto_free char *key = key_that_spells_out_its_curve(), *cert = NULL;
    struct identity *eve;
    assert_int_equal(cert_new_ca(key, &cert, NULL), 0);
    assert_int_equal(identity_new(ours.cert, cert, key, &eve, NULL), 0);
    r->client_id = eve;
    rig_listen(r);
    assert_fails(r, -EPROTO, "TLS failed"); /* not that its CA is unknown */
    assert_int_equal(r->accepted_ups, 0);
    identity_free(eve);
}

static void test_nor_is_it_in_a_request_to_join(void **) {
    auto_free char *key = key_that_spells_out_its_curve(), *request = NULL;
    uint8_t hash[CERT_KEY_LEN];
    assert_int_equal(cert_create_csr(key, &request, NULL), 0);
    assert_int_equal(cert_csr_key_hash(request, hash, NULL), -EBADMSG);
}

static void test_a_long_chain_is_not_read(void **state) {
    struct rig *r = *state;
    struct identity *wordy = authority_issue(&ours, ROLE_SCHEDULER, "alpha", 0);
    for (int i = 0; i < 7; i++) assert_true(sk_X509_push(wordy->certs, cert__parse(theirs.cert)));
    r->server_id = wordy;
    rig_listen(r);
    assert_fails(r, -EPROTO, "TLS failed");
    identity_free(wordy);
}

static void test_scheduler_of_another_cluster_is_refused(void **state) {
    struct rig *r = *state;
    r->client_id = foreigner;
    rig_listen(r);
    assert_refused(r, "the scheduler there belongs to another cluster");
    assert_int_equal(r->accepted_ups, 0);
}

/* It trusts us, and has its certificate from somebody else. */
static void test_certificate_of_another_cluster_is_refused(void **state) {
    struct rig *r = *state;
    auto_free char *both = mem_printf("%s%s", ours.cert, theirs.cert);
    struct authority mixed = {.cert = theirs.cert, .key = theirs.key};
    char *key;
    auto_free char *request = NULL, *cert = NULL;
    struct cert_grant grant = {ROLE_ADMIN, "eve", 1, clock_unix_ms() / 1000, CERT_DAYS};
    struct identity *eve;
    assert_int_equal(cert_new_key(&key, NULL), 0);
    assert_int_equal(cert_create_csr(key, &request, NULL), 0);
    assert_int_equal(cert_issue(mixed.cert, mixed.key, request, &grant, &cert, NULL), 0);
    assert_int_equal(identity_new(both, cert, key, &eve, NULL), 0);
    cert_wipe_and_free_key(key);
    r->client_id = eve;
    rig_listen(r);
    assert_refused(r, "does not trust the local certificate");
    assert_int_equal(r->accepted_ups, 0);
    identity_free(eve);
}

static void test_node_cannot_pass_for_a_scheduler(void **state) {
    struct rig *r = *state;
    r->server_id = node;
    rig_listen(r);
    assert_refused(r, "the peer is not a scheduler");
    assert_int_equal(r->accepted_ups, 0);
}

static void dial_as_node(struct rig *r) {
    snprintf(r->url, sizeof r->url, "node://127.0.0.1:%d", bus_listener_port(r->listener));
}

static void test_node_is_reached_by_who_means_one(void **state) {
    struct rig *r = *state;
    r->server_id = r->client_id = node;
    rig_listen(r);
    dial_as_node(r);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->dialed).role, ROLE_NODE);
    assert_string_equal(bus_conn_peer(r->dialed).name, "beta");
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_NODE);
    assert_echo(r);
}

static struct identity *issue_in_days(enum role role, int64_t days) {
    return authority_issue(&ours, role, "dated", clock_unix_ms() / 1000 + days * 86400);
}

static void test_expired_schedulers_reach_each_other(void **state) {
    struct rig *r = *state;
    struct identity *id = issue_in_days(ROLE_SCHEDULER, -400);
    r->server_id = r->client_id = id;
    rig_listen(r);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->dialed).role, ROLE_SCHEDULER);
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_SCHEDULER);
    identity_free(id);
}

static void test_expired_node_is_refused_as_a_server(void **state) {
    struct rig *r = *state;
    struct identity *id = issue_in_days(ROLE_NODE, -400);
    r->server_id = id;
    rig_listen(r);
    dial_as_node(r);
    assert_refused(r, "the peer's certificate has expired");
    identity_free(id);
}

static void test_people_cannot_pass_for_a_node(void **state) {
    struct rig *r = *state;
    struct identity *admin = authority_issue(&ours, ROLE_ADMIN, "eve", 0);
    r->server_id = admin;
    rig_listen(r);
    dial_as_node(r);
    assert_refused(r, "the peer is not a scheduler");
    identity_free(admin);
}

static void test_node_of_another_cluster_is_no_node(void **state) {
    struct rig *r = *state;
    r->server_id = foreigner;
    rig_listen(r);
    dial_as_node(r);
    assert_refused(r, "belongs to another cluster");
}

static void test_pinned_ca_is_trusted_and_no_other(void **state) {
    struct rig *r = *state;
    uint8_t pin[CERT_PIN_LEN];
    struct identity *pinned;
    assert_int_equal(cert_pem_fingerprint(ours.cert, pin, NULL), 0);
    assert_int_equal(identity_new_pinned(pin, &pinned, NULL), 0);
    r->client_id = pinned;
    rig_listen(r);
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).role, ROLE_NONE);
    assert_int_equal(bus_conn_peer(r->dialed).role, ROLE_SCHEDULER);
    assert_echo(r);
    identity_free(pinned);
    bus_conn_close(r->dialed);
    pin[0] ^= 1;
    assert_int_equal(identity_new_pinned(pin, &pinned, NULL), 0);
    assert_int_equal(bus_set_identity(r->client, pinned, NULL), 0);
    struct err err = {0};
    assert_true(rig_try_dial(r, &err));
    r->downs = 0;
    assert_true(rig_until(r, dial_failed, NULL));
    identity_free(pinned);
}

static void test_next_connection_has_the_new_identity(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    struct identity *next = authority_issue(&ours, ROLE_NODE, "beta", 0);
    assert_int_equal(bus_set_identity(r->client, next, NULL), 0);
    assert_echo(r); /* the standing one goes on */
    assert_int_equal(bus_conn_peer(r->accepted).id, identity_info(node)->id);
    bus_conn_close(r->dialed);
    assert_true(rig_until(r, is_down, NULL));
    r->ups = 0;
    r->client_id = NULL;
    rig_dial(r);
    assert_int_equal(bus_conn_peer(r->accepted).id, identity_info(next)->id);
    identity_free(next);
}

static bool both_done(struct rig *r, void *arg) {
    const struct rec *rec = arg;
    return rec->closed > 0 && r->n_recs > 0;
}

/* More than a window, more than a record, both ways, byte by byte. */
static void test_bulk_arrives_whole(void **state) {
    struct rig *r = *state;
    r->push_messages = 40;
    r->push_size = 300001;
    rig_listen(r);
    rig_dial(r);
    static struct rec in;
    static struct rec out = {.to_send = 100, .size = 77777, .end_after = true};
    (void) rig_request(r, &in, M_PUSH, "");
    (void) rig_request(r, &out, M_TAKE, "");
    rec_pump(&out);
    assert_true(rig_until(r, both_done, &in));
    assert_true(rig_until(r, both_done, &out));
    assert_int_equal(in.bytes, 40 * 300001);
    assert_int_equal(r->recs[1].bytes, 100 * 77777);
    assert_false(in.torn || r->recs[1].torn);
}

/* No TLS: an alert, and the end as soon as the peer has closed its side. Those who say nothing
 * keep nobody waiting. */
static void test_who_speaks_no_tls_is_closed(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    auto_fd int silent = plain_connect(r), other = plain_connect(r);
    static const char text[] = "GET / HTTP/1.0\r\n\r\n";
    assert_int_equal(write(other, text, strlen(text)), strlen(text));
    assert_int_equal(shutdown(other, SHUT_WR), 0);
    assert_true(rig_until(r, is_closed, &other));
    rig_dial(r);
    assert_echo(r);
    assert_true(rig_until(r, is_closed, &silent)); /* WIRE_SHAKE_MS */
}

static bool has_a_caller(struct rig *, void *arg) {
    int *fds = arg;
    if (fds[1] < 0) fds[1] = accept4(fds[0], NULL, NULL, SOCK_CLOEXEC);
    return fds[1] >= 0;
}

/* What answers there sends a long ServerHello, a byte in each record. */
static void test_a_handshake_without_end_is_dialed_again(void **state) {
    static const uint8_t head[] = {2, 0, 0x40, 0};
    static uint8_t records[8000][6];
    struct rig *r = *state;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    struct err err = {0};
    for (size_t i = 0; i < array_len(records); i++)
        memcpy(records[i], (uint8_t[]){22, 3, 3, 0, 1, i < sizeof head ? head[i] : 0}, 6);
    int fds[] = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), -1};
    assert_int_equal(bind(fds[0], (struct sockaddr *) &at, len), 0);
    assert_int_equal(listen(fds[0], 1), 0);
    assert_int_equal(getsockname(fds[0], (struct sockaddr *) &at, &len), 0);
    snprintf(r->url, sizeof r->url, "tls://127.0.0.1:%d", ntohs(at.sin_port));
    assert_int_equal(bus_new(&r->loop, &r->client), 0);
    assert_int_equal(bus_set_identity(r->client, r->client_id, &err), 0);
    assert_true(rig_try_dial(r, &err));
    assert_true(rig_until(r, has_a_caller, fds));
    assert_int_equal(write(fds[1], records, sizeof records), sizeof records);
    assert_true(rig_until(r, dial_failed, NULL));
    fd_close(&fds[0]);
    fd_close(&fds[1]);
}

static void test_no_memory_to_encrypt_ends_the_connection(void **state) {
    struct rig *r = *state;
    rig_listen(r);
    rig_dial(r);
    static struct rec rec = {.to_send = 1, .size = 100000};
    (void) rig_request(r, &rec, M_TAKE, "");
    rec_pump(&rec);
    mem_fail_after(1);
    wire_flush(r->dialed->wire);
    mem_fail_after(0);
    assert_true(rig_until(r, dial_failed, NULL));
    assert_int_equal(r->down_err.code, -ENOMEM);
    assert_int_equal(rec.closed, 1);
}

static void test_tls_needs_an_identity(void **state) {
    struct rig *r = *state;
    struct err err = {0};
    assert_int_equal(bus_new(&r->loop, &r->server), 0);
    assert_false(rig_try_listen(r, &err));
    assert_int_equal(err.code, -ENOKEY);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        T(test_each_side_knows_the_other),
        T(test_who_has_no_certificate_has_no_role),
        T(test_expired_schedulers_reach_each_other),
        T(test_expired_node_is_refused_as_a_server),
        T(test_expired_certificate_has_a_name_and_no_role),
        T(test_scheduler_of_another_cluster_is_refused),
        T(test_certificate_of_another_cluster_is_refused),
        T(test_a_curve_that_is_spelled_out_is_not_read),
        T(test_nor_is_it_in_a_request_to_join),
        T(test_a_long_chain_is_not_read),
        T(test_node_cannot_pass_for_a_scheduler),
        T(test_node_is_reached_by_who_means_one),
        T(test_people_cannot_pass_for_a_node),
        T(test_node_of_another_cluster_is_no_node),
        T(test_pinned_ca_is_trusted_and_no_other),
        T(test_next_connection_has_the_new_identity),
        T(test_bulk_arrives_whole),
        T(test_who_speaks_no_tls_is_closed),
        T(test_a_handshake_without_end_is_dialed_again),
        T(test_no_memory_to_encrypt_ends_the_connection),
        T(test_tls_needs_an_identity),
    };
    return cmocka_run_group_tests(tests, make_identities, forget_identities);
}
