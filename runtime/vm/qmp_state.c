// SPDX-License-Identifier: Apache-2.0
/* Saves and loads VMs through QEMU's migration. `x-ignore-shared` omits file-backed memory, which
 * leaves about 256 KiB of state. The state goes through a socket, because QEMU 11 no longer
 * migrates to a descriptor of a regular file. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/fd_pass.h"
#include "qmp.h"
#include "ram_stream.h"

enum { RESPONSE_TIMEOUT_MS = 20000, SLICE_MS = 1000, POLL_INTERVAL_MS = 2 };
enum { CHUNK_BYTES = 64 << 10, CHUNKS_AT_ONCE = 64 };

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

/* Sends COMMAND in one message, with FD attached unless it is -1. */
static int send_command(int socket, const char *command, int fd) {
    char text[256];
    int n = snprintf(text, sizeof text, "%s\n", command);
    return fd_send(socket, text, (size_t) n, &fd, fd >= 0, 0) == n ? 0 : -EPIPE;
}

/* --- transferring the state --- */

struct flow {
    int socket; /* QEMU has the other end; -1 when complete */
    int file;
    bool out;            /* from QEMU into the file */
    off_t at;            /* in the file */
    uint64_t max_bytes;  /* limit on the saved state */
    struct split *split; /* NULL: the file gets the whole stream */
};

/* Moves the pages in a stream to a memory file. */
struct split {
    struct ram_stream stream;
    int memory;
    uint64_t written_end;   /* the file has only holes from here */
    uint64_t received, len; /* in all, and in BYTES */
    uint8_t bytes[CHUNK_BYTES + RAM_STREAM_ITEM_MAX];
};

static int state_transfer_open(struct flow *f, int file, bool out, int *ret_other,
                               struct err *err) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create a socket for the VM state");
    *f = (struct flow){.socket = pair[0], .file = file, .out = out};
    *ret_other = pair[1];
    return fcntl(f->socket, F_SETFL, O_NONBLOCK) < 0
               ? err_set(err, -errno, "cannot configure the socket for the VM state")
               : 0;
}

static int write_exactly(int fd, const void *data, size_t len, off_t at) {
    const ssize_t n = pwrite(fd, data, len, at);
    return n < 0 ? -errno : (size_t) n == len ? 0 : -ENOSPC;
}

static int write_state(struct flow *f, const void *data, size_t len) {
    if ((uint64_t) f->at + len > f->max_bytes) return -EMSGSIZE;
    f->at += (off_t) len;
    return write_exactly(f->file, data, len, f->at - (off_t) len);
}

/* END is that of the item. A page can come twice. */
static int write_page(struct split *s, const struct ram_item *item, const uint8_t *end) {
    static const uint8_t zeros[RAM_STREAM_PAGE];
    const bool is_zero = item->kind == RAM_ITEM_ZERO_PAGE;
    if (is_zero && item->offset >= s->written_end) return 0;
    if (item->offset >= s->written_end) s->written_end = item->offset + RAM_STREAM_PAGE;
    return write_exactly(s->memory, is_zero ? zeros : end - RAM_STREAM_PAGE, RAM_STREAM_PAGE,
                         (off_t) item->offset);
}

static int write_complete_items(struct flow *f, struct split *s) {
    struct ram_item item;
    size_t at = 0;
    for (ssize_t n; (n = ram_stream_next(&s->stream, s->bytes + at, s->len - at, &item)) != 0;) {
        if (n < 0) return (int) n;
        const int r = item.kind == RAM_ITEM_STATE ? write_state(f, s->bytes + at, (size_t) n)
                                                  : write_page(s, &item, s->bytes + at + n);
        if (r < 0) return r;
        at += (size_t) n;
    }
    s->len -= at;
    memmove(s->bytes, s->bytes + at, s->len);
    return 0;
}

static ssize_t receive_and_split_chunk(struct flow *f, struct split *s) {
    const ssize_t n = recv(f->socket, s->bytes + s->len, CHUNK_BYTES, 0);
    if (n < 0) return -errno;
    if (n == 0) return s->stream.state == RAM_STREAM_DEVICES ? 0 : -EBADMSG;
    s->len += (size_t) n;
    s->received += (size_t) n;
    if (s->received > f->max_bytes + 2 * s->stream.memory_bytes) return -EMSGSIZE;
    const int r = write_complete_items(f, s);
    return r < 0 ? r : n;
}

/* Like send_chunk(), returns the number of bytes, 0 at the end, or a negative errno. */
static ssize_t receive_chunk(struct flow *f) {
    static char bytes[CHUNK_BYTES];
    if (f->split) return receive_and_split_chunk(f, f->split);
    const ssize_t n = recv(f->socket, bytes, sizeof bytes, 0);
    const int r = n < 0 ? -errno : write_state(f, bytes, (size_t) n);
    return r < 0 ? r : n;
}

/* The state can include the guest's whole memory, and sendfile avoids copying that twice. */
static ssize_t send_chunk(struct flow *f) {
    const ssize_t n = sendfile(f->socket, f->file, &f->at, CHUNK_BYTES);
    return n < 0 ? -errno : n;
}

/* Transfers a bounded amount of data without blocking. */
static int state_transfer_pump(struct flow *f, struct err *err) {
    for (int i = 0; f->socket >= 0 && i < CHUNKS_AT_ONCE; i++) {
        const ssize_t n = f->out ? receive_chunk(f) : send_chunk(f);
        if (n == -EAGAIN || n == -EINTR) return 0;
        if (n == -EMSGSIZE) return err_say(err, -EFBIG, "the VM state exceeds its size limit");
        if (n < 0) return err_set(err, (int) n, "cannot transfer the VM state");
        if (n == 0) fd_close(&f->socket);
    }
    return 0;
}

static struct pollfd state_transfer_pollfd(const struct flow *f) {
    return (struct pollfd){f ? f->socket : -1, f && f->out ? POLLIN : POLLOUT, 0};
}

/* Waits up to MS for the socket, then transfers data. */
static int state_transfer_wait_and_pump(struct flow *f, int ms, struct err *err) {
    struct pollfd p = state_transfer_pollfd(f);
    return poll(&p, 1, ms) > 0 ? state_transfer_pump(f, err) : 0;
}

/* --- commands --- */

/* Waits for QEMU's greeting or response, and keeps F moving because QEMU may be blocked on it. Time
 * is counted in slices, so that freezing the jail causes no timeout. */
static int wait_for_qmp_message(struct vmm_monitor *m, bool greeting, struct flow *f,
                                struct err *err) {
    int64_t left = RESPONSE_TIMEOUT_MS;
    while (greeting ? !m->greeted : m->answer == 0) {
        struct pollfd p[] = {{m->fd, POLLIN, 0}, state_transfer_pollfd(f)};
        int64_t before = clock_mono_ms();
        if (left <= 0) return err_say(err, -ETIMEDOUT, "QEMU's monitor does not respond");
        (void) poll(p, 2, SLICE_MS); /* an error leaves revents at 0 */
        int64_t took = clock_mono_ms() - before;
        if (!p[1].revents) left -= took < SLICE_MS ? took : SLICE_MS;
        int r = p[1].revents ? state_transfer_pump(f, err) : 0;
        if (r == 0 && p[0].revents) r = qmp_receive(m, err);
        if (r < 0) return r;
    }
    return 0;
}

static int execute_and_pump_state(struct vmm_monitor *m, const char *command, int fd,
                                  struct flow *f, struct err *err) {
    int r = wait_for_qmp_message(m, true, f, err);
    if (r < 0) return r;
    m->answer = 0;
    r = send_command(m->fd, command, fd);
    if (r == 0) r = wait_for_qmp_message(m, false, f, err);
    if (r < 0) return r;
    return m->answer < 0 ? err_say(err, m->answer, "QEMU's monitor: %s", m->text) : 0;
}

static int execute(struct vmm_monitor *m, const char *command, int fd, struct err *err) {
    return execute_and_pump_state(m, command, fd, NULL, err);
}

/* --- save and load --- */

int qmp_wait_for_greeting(struct vmm_monitor *m, struct err *err) {
    return wait_for_qmp_message(m, true, NULL, err);
}

static int migrate_out(struct vmm_monitor *m, struct flow *f, int cancel_fd, struct err *err) {
    int r = execute_and_pump_state(m, migrate, -1, f, err);
    while (r == 0) {
        r = execute_and_pump_state(m, query_migrate, -1, f, err);
        if (r < 0 || str_eq(m->text, "completed")) break;
        if (str_eq(m->text, "failed")) return err_say(err, -EIO, "QEMU cannot save the VM");
        if (poll(&(struct pollfd){cancel_fd, POLLIN, 0}, 1, 0) > 0)
            return err_say(err, -ECANCELED, "the save was cancelled");
        r = state_transfer_wait_and_pump(f, POLL_INTERVAL_MS, err);
    }
    int64_t deadline = clock_mono_ms() + RESPONSE_TIMEOUT_MS;
    while (r == 0 && f->socket >= 0 && clock_mono_ms() < deadline)
        r = state_transfer_wait_and_pump(f, POLL_INTERVAL_MS, err);
    return r == 0 && f->socket >= 0 ? err_say(err, -ETIMEDOUT, "timed out reading the VM state")
                                    : r;
}

/* A migration that kept running would stop the VM again. */
static void cancel_migration(struct vmm_monitor *m) {
    int r = execute(m, cancel, -1, NULL);
    for (int ms = 0; r == 0 && ms < RESPONSE_TIMEOUT_MS; ms += POLL_INTERVAL_MS) {
        r = execute(m, query_migrate, -1, NULL);
        if (!str_eq(m->text, "cancelling")) return;
        (void) poll(NULL, 0, POLL_INTERVAL_MS);
    }
}

static int begin_split(struct flow *f, const struct vmm_save *how, struct err *err) {
    static struct split split;
    split.stream = (struct ram_stream){.memory_bytes = how->memory_bytes};
    split.memory = how->memory_out;
    split.written_end = split.received = split.len = 0;
    f->split = &split;
    return ftruncate(split.memory, (off_t) how->memory_bytes) < 0
               ? err_set(err, -errno, "cannot write the micro-VM's memory")
               : 0;
}

int qmp_save(struct vmm_monitor *m, const struct vmm_save *how, struct err *err) {
    struct flow f = {.socket = -1};
    auto_fd int other = -1;
    int r = execute(m, capabilities, -1, err);
    if (r == 0) r = execute(m, at_full_speed, -1, err);
    if (r == 0) m->stop_requested = true;
    if (r == 0) r = execute(m, stop, -1, err);
    if (r == 0) r = state_transfer_open(&f, how->out, true, &other, err);
    f.max_bytes = how->max_bytes;
    if (r == 0 && how->memory_bytes) r = begin_split(&f, how, err);
    if (r == 0) r = execute(m, get_fd, other, err);
    fd_close(&other); /* otherwise the flow never sees EOF */
    if (r == 0) r = migrate_out(m, &f, how->cancel, err);
    fd_close(&f.socket);
    if (r < 0) cancel_migration(m);
    return r;
}

int qmp_load(struct vmm_monitor *m, int in, struct err *err) {
    struct flow f = {.socket = -1};
    auto_fd int other = -1;
    int r = execute(m, capabilities, -1, err);
    if (r == 0) r = state_transfer_open(&f, in, false, &other, err);
    if (r == 0) r = execute(m, get_fd, other, err);
    fd_close(&other);
    if (r == 0) r = execute_and_pump_state(m, incoming, -1, &f, err);
    while (r == 0) {
        r = execute_and_pump_state(m, query_status, -1, &f, err); /* QEMU exits if the load fails */
        if (r < 0 || !str_eq(m->text, "inmigrate")) break;
        r = state_transfer_wait_and_pump(&f, POLL_INTERVAL_MS, err);
    }
    fd_close(&f.socket);
    return r;
}

/* QEMU briefly rejects `cont` after a migration. */
int qmp_resume(struct vmm_monitor *m, struct err *err) {
    int r = -EPROTO;
    for (int ms = 0; r == -EPROTO && ms < RESPONSE_TIMEOUT_MS; ms += POLL_INTERVAL_MS) {
        if (ms) (void) poll(NULL, 0, POLL_INTERVAL_MS);
        r = execute(m, cont, -1, err);
    }
    return r;
}
