// SPDX-License-Identifier: Apache-2.0
#include "tls_rig.h"

#include <netinet/in.h>
#include <sys/socket.h>

struct authority ours, theirs;
struct identity *scheduler, *node, *stranger, *foreigner;

int make_identities(void **) {
    authority_init(&ours);
    authority_init(&theirs);
    scheduler = authority_issue(&ours, ROLE_SCHEDULER, "alpha", 0);
    node = authority_issue(&ours, ROLE_NODE, "beta", 0);
    stranger = authority_stranger(&ours);
    foreigner = authority_issue(&theirs, ROLE_NODE, "gamma", 0);
    return 0;
}

int forget_identities(void **) {
    identity_free(scheduler);
    identity_free(node);
    identity_free(stranger);
    identity_free(foreigner);
    authority_fini(&ours);
    authority_fini(&theirs);
    return 0;
}

int setup(void **state) {
    int r = rig_setup(state);
    struct rig *rig = *state;
    snprintf(rig->url, sizeof rig->url, "tls://127.0.0.1:0");
    rig->server_id = scheduler;
    rig->client_id = node;
    return r;
}

void assert_echo(struct rig *r) {
    struct rec rec = {.next_in = 'x'};
    (void) rig_request(r, &rec, M_ECHO, "x");
    assert_true(rig_until_closed(r, &rec));
    assert_int_equal(rec.err.code, 0);
    assert_int_equal(rec.bytes, 1);
}

bool is_down(struct rig *r, void *) {
    return r->downs > 0;
}

int connect_from(const struct rig *r, uint32_t address) {
    const struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    to.sin_port = htons((uint16_t) bus_listener_port(r->listener));
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (const struct sockaddr *) &from, sizeof from), 0);
    assert_int_equal(connect(fd, (struct sockaddr *) &to, sizeof to), 0);
    return fd;
}

int plain_connect(const struct rig *r) {
    return connect_from(r, INADDR_LOOPBACK);
}

bool is_closed(struct rig *, void *arg) {
    char c[64];
    ssize_t n = recv(*(int *) arg, c, sizeof c, MSG_DONTWAIT);
    return n == 0 || (n < 0 && errno != EAGAIN);
}
