// SPDX-License-Identifier: Apache-2.0
/* Two ends of the filter, and what one sends carried to the other by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "proto/bus/tls_pipe.h"
#include "tests/lib/authority.h"

enum { ROOM = 4096 };

struct ends {
    struct authority authority;
    struct identity *scheduler, *stranger;
    struct tls_contexts there, here;
    struct tls *client, *server;
};

static void carry(struct tls *from, struct tls *to) {
    size_t n = bytes_left(&from->out);
    uint8_t *room = n ? bytes_append_uninitialized(&to->in, n) : NULL;
    if (room) memcpy(room, from->out.p + from->out.at, n);
    from->out.at = from->out.len;
}

static int setup(void **state) {
    struct ends *e = mem_zalloc(sizeof *e);
    *state = e;
    authority_init(&e->authority);
    e->scheduler = authority_issue(&e->authority, ROLE_SCHEDULER, "alpha", 0);
    e->stranger = authority_stranger(&e->authority);
    if (tls_contexts_init(&e->there, e->scheduler, NULL) < 0 ||
        tls_contexts_init(&e->here, e->stranger, NULL) < 0)
        return -1;
    e->server = tls_new(&e->there, true);
    e->client = tls_new(&e->here, false);
    for (int i = 0; i < 4 && !(e->client->up && e->server->up); i++) {
        if (!e->client->up && tls_handshake(e->client, NULL) < 0) return -1;
        carry(e->client, e->server);
        if (!e->server->up && tls_handshake(e->server, NULL) < 0) return -1;
        carry(e->server, e->client);
    }
    return e->client->up && e->server->up ? 0 : -1;
}

static int teardown(void **state) {
    struct ends *e = *state;
    tls_free(e->client);
    tls_free(e->server);
    tls_contexts_fini(&e->there);
    tls_contexts_fini(&e->here);
    identity_free(e->scheduler);
    identity_free(e->stranger);
    authority_fini(&e->authority);
    mem_free(e);
    return 0;
}

static void demand_keys(struct ends *e, int times) {
    for (int i = 0; i < times; i++) {
        assert_int_equal(SSL_key_update(e->client->ssl, SSL_KEY_UPDATE_NOT_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(e->client->ssl), 1);
        carry(e->client, e->server);
    }
}

static void send_text(struct ends *e, size_t n) {
    auto_free uint8_t *text = mem_zalloc(n);
    struct wire_bytes plain = {.p = text, .len = n, .cap = n};
    memset(text, 'x', n);
    while (bytes_left(&plain)) assert_int_equal(tls_encrypt_output(e->client, &plain), 0);
    carry(e->client, e->server);
}

static int receive(struct ends *e, size_t *ret_n) {
    uint8_t room[ROOM];
    int r;
    *ret_n = 0;
    do {
        struct wire_bytes rx = {.p = room, .cap = sizeof room};
        r = tls_decrypt_input(e->server, &rx, NULL);
        *ret_n += rx.len;
    } while (r == 1);
    return r;
}

static void test_new_keys_now_and_then_are_fine(void **state) {
    struct ends *e = *state;
    size_t n;
    for (int i = 0; i < 20; i++) {
        demand_keys(e, 10);
        send_text(e, 600 << 10);
        assert_int_equal(receive(e, &n), 0);
        assert_int_equal(n, 600 << 10);
        assert_true(e->server->dry);
    }
}

static void test_who_demands_them_all_the_time_is_ended(void **state) {
    struct ends *e = *state;
    size_t n;
    demand_keys(e, 1000);
    assert_int_equal(receive(e, &n), -EPROTO);
    assert_true(bytes_left(&e->server->in) > 0); /* the rest was not even looked at */
}

/* A byte between them makes it no better. */
static void test_a_little_data_buys_no_keys(void **state) {
    struct ends *e = *state;
    size_t n;
    for (int i = 0; i < 100; i++) {
        demand_keys(e, 1);
        send_text(e, 1);
    }
    assert_int_equal(receive(e, &n), -EPROTO);
}

static int give_inner(void *ctx, const struct bus_peer *) {
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    *(int *) ctx = ends[1];
    return ends[0];
}

static void is_not_over(void *) {
    fail();
}

static void test_a_pipe_whose_client_does_not_read_is_seen_to_be_left(void **state) {
    static const struct tls_pipe_ops ops = {give_inner, is_not_over};
    struct ends *e = *state;
    struct tls *client = tls_new(&e->here, false);
    char block[ROOM] = {0};
    int outer[2], worker = -1;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, outer), 0);
    struct tls_pipe *p = tls_pipe_new(&loop, &e->there, outer[0], &ops, &worker);
    for (int i = 0; i < 8 && worker < 0; i++) {
        ssize_t n = read(outer[1], block, sizeof block);
        if (n > 0) memcpy(bytes_append_uninitialized(&client->in, (size_t) n), block, (size_t) n);
        assert_true(client->up || tls_handshake(client, NULL) >= 0);
        n = write(outer[1], client->out.p + client->out.at, bytes_left(&client->out));
        client->out.at += n > 0 ? (size_t) n : 0;
        (void) uv_run(&loop, UV_RUN_NOWAIT);
    }
    while (write(worker, block, sizeof block) > 0) (void) uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(errno, EAGAIN);
    assert_false(tls_pipe_is_draining(p));
    assert_int_equal(shutdown(worker, SHUT_RDWR), 0);
    (void) uv_run(&loop, UV_RUN_NOWAIT);
    assert_true(tls_pipe_is_draining(p));
    tls_pipe_close(p);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    tls_free(client);
    close(worker);
    close(outer[1]);
}

static void test_the_address_with_most_handshakes_makes_room(void **state) {
    static const struct tls_pipe_ops ops = {give_inner, is_not_over};
    static const uint32_t senders[] = {1, 2, 0, 2, 0, 0};
    struct ends *e = *state;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    struct tls_pipe *pipes[array_len(senders)];
    int clients[array_len(senders)], listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(bind(listener, (struct sockaddr *) &at, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *) &at, &len), 0);
    for (size_t i = 0; i < array_len(senders); i++) {
        struct sockaddr_in from = {.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK + senders[i])};
        clients[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(bind(clients[i], (struct sockaddr *) &from, len), 0);
        assert_int_equal(connect(clients[i], (struct sockaddr *) &at, len), 0);
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        pipes[i] = tls_pipe_new(&loop, &e->there, fd, &ops, &clients[i]);
    }
    assert_ptr_equal(tls_pipe_choose_to_evict(pipes, 3), &clients[0]);
    assert_ptr_equal(tls_pipe_choose_to_evict(pipes, 5), &clients[1]);
    assert_ptr_equal(tls_pipe_choose_to_evict(pipes, 6), &clients[2]);
    for (size_t i = 0; i < array_len(senders); i++) {
        tls_pipe_close(pipes[i]);
        close(clients[i]);
    }
    close(listener);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* queues.c ends a node whose buffer is larger. */
static void test_what_may_wait_fits_the_queue(void **) {
    struct wire_bytes b = {0};
    assert_non_null(bytes_append_uninitialized(&b, BUS_QUEUE_BYTES - (1 << 20)));
    b.at = (BUS_QUEUE_BYTES / 2) - 1;
    assert_non_null(bytes_append_uninitialized(&b, BUS_FRAME_MAX));
    assert_int_equal(b.cap, BUS_QUEUE_BYTES);
    mem_free(b.p);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_new_keys_now_and_then_are_fine),
        T(test_who_demands_them_all_the_time_is_ended),
        T(test_a_little_data_buys_no_keys),
        T(test_a_pipe_whose_client_does_not_read_is_seen_to_be_left),
        T(test_the_address_with_most_handshakes_makes_room),
        cmocka_unit_test(test_what_may_wait_fits_the_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
