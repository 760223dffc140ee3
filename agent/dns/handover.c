// SPDX-License-Identifier: Apache-2.0
#include "agent/dns/handover.h"

#include <errno.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/fdstore.h"
#include "runtime/keeper/outq.h"
#include "runtime/linux/user.h"

enum {
    KEEPER_TIMEOUT_MS = 2000,
    KEEPER_RETRY_MS = 5,
    PACKET_FDS = LIMIT_PACKET_FDS / 2 * 2 /* even: UDP and TCP pairs */
};

int dns_handover_open(struct dns_handover *k, const char *keeper) {
    *k = (struct dns_handover){.keeper = mem_strdup(keeper), .connection = -1};
    return k->keeper ? 0 : -ENOMEM;
}

void dns_handover_close(struct dns_handover *k) {
    fd_close(&k->connection);
    mem_free(k->keeper);
}

static int send_keeper_request(const struct dns_handover *k, enum fdstore_op op) {
    struct fdstore_record r = {.magic = FDSTORE_MAGIC, .op = op};
    auto_fd int fd = packet_connect(k->keeper);
    int e = fd < 0 ? fd : packet_send(fd, &r, sizeof r, NULL, 0);
    return e < 0 ? e : steal_fd(&fd);
}

static void receive_sockets(int from, void (*each)(void *arg, int *udp, int *tcp), void *arg) {
    int fds[LIMIT_PACKET_FDS];
    size_t n;
    char byte;
    while (packet_receive(from, &byte, sizeof byte, fds, &n) > 0) {
        for (size_t i = 0; i + 1 < n; i += 2) each(arg, &fds[i], &fds[i + 1]);
        for (size_t i = 0; i < n; i++) fd_close(&fds[i]);
    }
}

static int fetch_sockets_from_keeper(struct dns_handover *k,
                                     void (*each)(void *arg, int *udp, int *tcp), void *arg) {
    struct fdstore_record r;
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
    auto_fd int fd = send_keeper_request(k, FDSTORE_ASK);
    if (fd < 0) return fd;
    struct pollfd answer = {.fd = fd, .events = POLLIN};
    if (poll(&answer, 1, KEEPER_TIMEOUT_MS) != 1) return -ETIMEDOUT;
    int n = packet_receive(fd, &r, sizeof r, fds, &n_fds);
    if (n <= 0) return -ECONNRESET;
    if (n_fds) receive_sockets(fds[0], each, arg);
    for (size_t i = 0; i < n_fds; i++) fd_close(&fds[i]);
    k->connection = steal_fd(&fd);
    k->empty = true;
    return 0;
}

/* Retries, because an address cannot be bound again while the keeper holds its socket. ENOENT means
 * that there is no keeper. */
bool dns_handover_receive_sockets(struct dns_handover *k,
                                  void (*each)(void *arg, int *udp, int *tcp), void *arg) {
    int64_t end = clock_mono_ms() + KEEPER_TIMEOUT_MS;
    int r;
    while ((r = fetch_sockets_from_keeper(k, each, arg)) < 0 && r != -ENOENT &&
           clock_mono_ms() < end)
        (void) poll(NULL, 0, KEEPER_RETRY_MS);
    return r == 0;
}

static bool is_connected(const struct dns_handover *k) {
    char byte;
    int fds[LIMIT_PACKET_FDS];
    size_t n;
    return k->connection >= 0 && packet_receive(k->connection, &byte, 1, fds, &n) == -EAGAIN;
}

/* Only of this thread, unlike setresuid(). The effective UID, and so all permissions, stay. */
static bool set_real_uid(uid_t uid) {
    return syscall(SYS_setresuid, uid, -1, -1) == 0;
}

/* The kernel counts unread descriptors for the sender's real UID. An unprivileged process of that UID cannot pass any once they
 * exceed its RLIMIT_NOFILE, so some hundred networks would break nginx and CRIU in each container that runs as root. */
static int send_sockets_to_keeper(const struct dns_handover *k, const int *fds, size_t n) {
    const uid_t own = getuid();
    const bool is_switched = set_real_uid(USER_PARKED_DESCRIPTORS); /* it may be unmapped */
    int r = 0;
    for (size_t i = 0, some; r == 0 && i < n; i += some) {
        some = n - i < PACKET_FDS ? n - i : PACKET_FDS;
        r = packet_send(k->connection, "", 1, fds + i, some);
    }
    if (is_switched) ensure(set_real_uid(own));
    return r;
}

void dns_handover_store_sockets(struct dns_handover *k, const int *fds, size_t n) {
    if (!k->empty) {
        if (!k->changed && is_connected(k)) return;
        int fd = send_keeper_request(k, FDSTORE_HOLD);
        fd_close(&k->connection);
        k->connection = fd < 0 ? -1 : fd;
    }
    k->empty = false;
    k->changed = k->connection < 0 || send_sockets_to_keeper(k, fds, n) < 0;
}
