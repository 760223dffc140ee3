// SPDX-License-Identifier: Apache-2.0
/* Machines are copied as QEMU migrates them: `x-ignore-shared` leaves out the memory that lies in a file, and the
 * rest, a quarter of a megabyte without other memory, goes through a socket: of files by descriptor QEMU 11 knows nothing any more. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/fd_pass.h"
#include "qmp.h"

enum { ANSWER_MS = 20000, SLICE_MS = 1000, AGAIN_MS = 2, PIECES_AT_ONCE = 64 };

static const char capabilities[] =
    "{\"execute\":\"migrate-set-capabilities\",\"arguments\":{\"capabilities\":"
    "[{\"capability\":\"x-ignore-shared\",\"state\":true}]}}";
static const char stop[] = "{\"execute\":\"stop\"}", cont[] = "{\"execute\":\"cont\"}";
static const char at_full_speed[] =
    "{\"execute\":\"migrate-set-parameters\",\"arguments\":{\"max-bandwidth\":1099511627776}}";
static const char cancel[] = "{\"execute\":\"migrate_cancel\"}";
static const char get_fd[] = "{\"execute\":\"getfd\",\"arguments\":{\"fdname\":\"state\"}}";
static const char migrate[] = "{\"execute\":\"migrate\",\"arguments\":{\"uri\":\"fd:state\"}}";
static const char incoming[] =
    "{\"execute\":\"migrate-incoming\",\"arguments\":{\"uri\":\"fd:state\"}}";
static const char query_migrate[] = "{\"execute\":\"query-migrate\"}";
static const char query_status[] = "{\"execute\":\"query-status\"}";

/* COMMAND in one piece, with FD beside it unless that is -1. */
static int send_command(int socket, const char *command, int fd) {
    char text[256];
    int n = snprintf(text, sizeof text, "%s\n", command);
    return fd_send(socket, text, (size_t) n, &fd, fd >= 0, 0) == n ? 0 : -EPIPE;
}

/* --- the state on its way --- */

struct flow {
    int socket; /* QEMU has the other end; -1: all of it is there */
    int file;
    bool out;           /* from QEMU into the file */
    off_t at;           /* in the file */
    uint64_t max_bytes; /* of what comes out */
};

static int flow_open(struct flow *f, int file, bool out, int *ret_other, struct err *err) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create a socket for the VM state");
    *f = (struct flow){.socket = pair[0], .file = file, .out = out};
    *ret_other = pair[1];
    return 0;
}

/* Some of what goes without waiting. */
static int flow_move(struct flow *f, struct err *err) {
    static char bytes[64 << 10];
    for (int i = 0; f->socket >= 0 && i < PIECES_AT_ONCE; i++) {
        ssize_t n = f->out ? recv(f->socket, bytes, sizeof bytes, MSG_DONTWAIT)
                           : pread(f->file, bytes, sizeof bytes, f->at);
        if (n > 0 && f->out && (uint64_t) (f->at + n) > f->max_bytes)
            return err_say(err, -EFBIG, "the VM state exceeds its size limit");
        if (n > 0)
            n = f->out ? pwrite(f->file, bytes, (size_t) n, f->at)
                       : send(f->socket, bytes, (size_t) n, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
        if (n < 0) return err_set(err, -errno, "cannot transfer the VM state");
        if (n == 0) fd_close(&f->socket);
        f->at += n;
    }
    return 0;
}

static struct pollfd flow_poll(const struct flow *f) {
    return (struct pollfd){f ? f->socket : -1, f && f->out ? POLLIN : POLLOUT, 0};
}

/* For a moment, or until there is more of it. */
static int flow_rest(struct flow *f, int ms, struct err *err) {
    struct pollfd p = flow_poll(f);
    return poll(&p, 1, ms) > 0 ? flow_move(f, err) : 0;
}

/* --- questions --- */

/* Until it has greeted us, or answered. It may be able to only when F goes on. Time counts in slices: while the jail is
 * frozen, nobody is late. */
static int wait_for(struct vmm_monitor *m, bool greeting, struct flow *f, struct err *err) {
    int64_t left = ANSWER_MS;
    while (greeting ? !m->greeted : m->answer == 0) {
        struct pollfd p[] = {{m->fd, POLLIN, 0}, flow_poll(f)};
        int64_t before = clock_mono_ms();
        if (left <= 0) return err_say(err, -ETIMEDOUT, "QEMU's monitor does not respond");
        (void) poll(p, 2, SLICE_MS); /* else nothing has happened */
        int64_t took = clock_mono_ms() - before;
        if (!p[1].revents) left -= took < SLICE_MS ? took : SLICE_MS;
        int r = p[1].revents ? flow_move(f, err) : 0;
        if (r == 0 && p[0].revents) r = qmp_receive(m, err);
        if (r < 0) return r;
    }
    return 0;
}

static int ask_on(struct vmm_monitor *m, const char *command, int fd, struct flow *f,
                  struct err *err) {
    int r = wait_for(m, true, f, err);
    if (r < 0) return r;
    m->answer = 0;
    r = send_command(m->fd, command, fd);
    if (r == 0) r = wait_for(m, false, f, err);
    if (r < 0) return r;
    return m->answer < 0 ? err_say(err, m->answer, "QEMU's monitor: %s", m->text) : 0;
}

static int ask(struct vmm_monitor *m, const char *command, int fd, struct err *err) {
    return ask_on(m, command, fd, NULL, err);
}

/* --- a copy --- */

int qmp_await(struct vmm_monitor *m, struct err *err) {
    return wait_for(m, true, NULL, err);
}

static int save(struct vmm_monitor *m, struct flow *f, int cancel_fd, struct err *err) {
    int r = ask_on(m, migrate, -1, f, err);
    while (r == 0) {
        r = ask_on(m, query_migrate, -1, f, err);
        if (r < 0 || str_eq(m->text, "completed")) break;
        if (str_eq(m->text, "failed")) return err_say(err, -EIO, "QEMU cannot save the VM");
        if (poll(&(struct pollfd){cancel_fd, POLLIN, 0}, 1, 0) > 0)
            return err_say(err, -ECANCELED, "the save was cancelled");
        r = flow_rest(f, AGAIN_MS, err);
    }
    int64_t deadline = clock_mono_ms() + ANSWER_MS;
    while (r == 0 && f->socket >= 0 && clock_mono_ms() < deadline) r = flow_rest(f, AGAIN_MS, err);
    return r == 0 && f->socket >= 0 ? err_say(err, -ETIMEDOUT, "timed out reading the VM state")
                                    : r;
}

/* One that went on would stop the machine again. */
static void end_migration(struct vmm_monitor *m) {
    int r = ask(m, cancel, -1, NULL);
    for (int ms = 0; r == 0 && ms < ANSWER_MS; ms += AGAIN_MS) {
        r = ask(m, query_migrate, -1, NULL);
        if (!str_eq(m->text, "cancelling")) return;
        (void) poll(NULL, 0, AGAIN_MS);
    }
}

int qmp_save(struct vmm_monitor *m, const struct vmm_save *how, struct err *err) {
    struct flow f = {.socket = -1};
    auto_fd int other = -1;
    int r = ask(m, capabilities, -1, err);
    if (r == 0) r = ask(m, at_full_speed, -1, err);
    if (r == 0) m->stop_requested = true;
    if (r == 0) r = ask(m, stop, -1, err);
    if (r == 0) r = flow_open(&f, how->out, true, &other, err);
    f.max_bytes = how->max_bytes;
    if (r == 0) r = ask(m, get_fd, other, err);
    fd_close(&other); /* or it would never end */
    if (r == 0) r = save(m, &f, how->cancel, err);
    fd_close(&f.socket);
    if (r < 0) end_migration(m);
    return r;
}

int qmp_load(struct vmm_monitor *m, int in, struct err *err) {
    struct flow f = {.socket = -1};
    auto_fd int other = -1;
    int r = ask(m, capabilities, -1, err);
    if (r == 0) r = flow_open(&f, in, false, &other, err);
    if (r == 0) r = ask(m, get_fd, other, err);
    fd_close(&other);
    if (r == 0) r = ask_on(m, incoming, -1, &f, err);
    while (r == 0) {
        r = ask_on(m, query_status, -1, &f, err); /* one that cannot be loaded ends QEMU */
        if (r < 0 || !str_eq(m->text, "inmigrate")) break;
        r = flow_rest(&f, AGAIN_MS, err);
    }
    fd_close(&f.socket);
    return r;
}

/* It refuses for a moment after a migration has ended. */
int qmp_resume(struct vmm_monitor *m, struct err *err) {
    int r = -EPROTO;
    for (int ms = 0; r == -EPROTO && ms < ANSWER_MS; ms += AGAIN_MS) {
        if (ms) (void) poll(NULL, 0, AGAIN_MS);
        r = ask(m, cont, -1, err);
    }
    return r;
}
