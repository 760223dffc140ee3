// SPDX-License-Identifier: Apache-2.0
#include "execs.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "runtime/keeper/outq.h"

struct exec {
    struct list node;
    int client;
    int order;  /* the request's memfd, until it is sent to the guest */
    bool begun; /* its streams have been received */
    bool over;  /* ANSWER is sent after the last output */
    bool told_broken;
    bool background; /* KeeperExec.background */
    bool is_port;
    struct relay relay;
    struct exec_packet answer;
};

int execs_init(struct execs *e, const char *path, struct err *err) {
    *e = (struct execs){.listener = packet_listen(path, err)};
    list_init(&e->all);
    return e->listener < 0 ? e->listener : 0;
}

static void free_exec(struct execs *e, struct exec *x) {
    list_del(&x->node);
    fd_close(&x->client);
    fd_close(&x->order);
    relay_fini(&x->relay);
    mem_free(x);
    e->n--;
}

void execs_fini(struct execs *e) {
    list_each_safe (it, &e->all) free_exec(e, list_entry(it, struct exec, node));
    fd_close(&e->listener);
}

static void set_result(struct exec *x, enum exec_kind kind, int value, const char *text) {
    x->over = true;
    x->answer = (struct exec_packet){.kind = kind, .value = {(uint32_t) value}};
    snprintf(x->answer.text, sizeof x->answer.text, "%s", text);
}

/* --- client requests --- */

static void accept_all(struct execs *e) {
    while (e->n < GUEST_PROCESSES_MAX) {
        int client = accept4(e->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (client < 0) return;
        struct exec *x = mem_zalloc(sizeof *x);
        if (!x) {
            fd_close(&client);
            return;
        }
        x->client = client;
        x->order = -1;
        relay_init(&x->relay, 0, -1, -1, -1);
        list_add_tail(&e->all, &x->node);
        e->n++;
    }
}

static int read_exec(int fd, struct arena *a, Orlop__KeeperExec **ret, struct err *err) {
    struct stat st;
    if (fstat(fd, &st) < 0 || st.st_size <= 0 || st.st_size > LIMIT_PACKET_BYTES)
        return err_say(err, -EBADMSG, "invalid exec request");
    auto_free char *bytes = mem_alloc((size_t) st.st_size);
    if (!bytes || pread(fd, bytes, (size_t) st.st_size, 0) != st.st_size)
        return err_say(err, -ENOMEM, "cannot read the exec request");
    *ret = arena_unpack(a, &orlop__keeper_exec__descriptor, bytes, (size_t) st.st_size);
    return *ret ? 0 : err_say(err, -EBADMSG, "invalid exec request");
}

static int send_exec_request(struct link *l, struct exec *x, struct err *err) {
    struct arena a;
    arena_init(&a, 8 * LIMIT_PACKET_BYTES);
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.process = x->relay.process;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_EXEC;
    int r = read_exec(x->order, &a, &m.exec, err);
    if (r == 0) x->background = m.exec->background;
    if (r == 0) x->is_port = m.exec->port != 0;
    if (r == 0) r = link_send(l, &m, err);
    arena_fini(&a);
    return r;
}

/* The first packet: descriptors are {exec, stdin, stdout, stderr}. */
static void adopt_descriptors(struct exec *x, int *fds, size_t n) {
    x->begun = true;
    if (n != 4) {
        for (size_t i = 0; i < n; i++) fd_close(&fds[i]);
        set_result(x, EXEC_FAILED, EBADMSG, "the exec request has no streams");
        return;
    }
    x->order = fds[0];
    relay_init(&x->relay, 0, fds[1], fds[2], fds[3]);
}

/* Waits for the workload to start. Process numbers must increase in the order of the requests. */
static void start_when_ready(struct execs *e, struct link *l, struct exec *x) {
    struct err err = {0};
    const struct guest_process *workload = guest_session_find(&l->session, 0);
    if (x->order < 0 || !workload || !workload->started) return;
    x->relay.process = ++e->last;
    int r = send_exec_request(l, x, &err);
    if (r < 0) set_result(x, EXEC_FAILED, -r, err.text);
    fd_close(&x->order);
}

static int forward_to_guest(struct link *l, const struct exec *x, const struct exec_packet *p,
                            struct err *err) {
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    Orlop__GuestSize size = ORLOP__GUEST_SIZE__INIT;
    m.process = x->relay.process;
    if (p->kind == EXEC_RESIZE) {
        size.rows = p->value[0];
        size.cols = p->value[1];
        m.what_case = ORLOP__GUEST_DOWN__WHAT_RESIZE;
        m.resize = &size;
    } else {
        m.what_case = ORLOP__GUEST_DOWN__WHAT_SIGNAL;
        m.signal = p->value[0];
    }
    return link_send(l, &m, err);
}

/* Returns 1 if a packet was read, 0 if none is pending, or -EPIPE if the client disconnected. */
static int read_client_packet(struct link *l, struct exec *x, struct err *err) {
    struct exec_packet p;
    int fds[LIMIT_PACKET_FDS];
    size_t n;
    int r = packet_receive(x->client, &p, sizeof p, fds, &n);
    if (r == -EAGAIN) return 0;
    if (r == sizeof p && !x->begun) {
        adopt_descriptors(x, fds, n);
        return 1;
    }
    for (size_t i = 0; i < n; i++) fd_close(&fds[i]);
    if (r != sizeof p) return -EPIPE;
    r = x->relay.process && !x->over ? forward_to_guest(l, x, &p, err) : 0;
    return r < 0 ? r : 1;
}

/* --- the loop --- */

static int signal_guest_process(struct link *l, const struct exec *x, uint32_t sig,
                                struct err *err) {
    const struct exec_packet p = {.kind = EXEC_SIGNAL, .value = {sig}};
    return x->relay.process && !x->over ? forward_to_guest(l, x, &p, err) : 0;
}

/* Returns 1 when the exec is finished, or -errno for a failure of the guest. */
static int service_exec(struct execs *e, struct link *l, struct exec *x, struct err *err) {
    int r;
    do r = read_client_packet(l, x, err);
    while (r == 1);
    if (r == -EPIPE) {
        r = signal_guest_process(l, x, SIGKILL, err);
        return r < 0 ? r : 1;
    }
    start_when_ready(e, l, x);
    if (r == 0 && x->relay.process) r = link_relay_stdio(l, &x->relay, err);
    if (r == 0 && x->relay.broken && !x->told_broken) {
        x->told_broken = true;
        r = signal_guest_process(l, x, SIGPIPE, err);
    }
    if (r < 0 || !x->over || !relay_done(&x->relay)) return r;
    /* The client may be gone. */
    (void) packet_send(x->client, &x->answer, sizeof x->answer, NULL, 0);
    return 1;
}

int execs_process_io(struct execs *e, struct link *l, struct err *err) {
    accept_all(e);
    list_each_safe (it, &e->all) {
        struct exec *x = list_entry(it, struct exec, node);
        int r = service_exec(e, l, x, err);
        if (r < 0) return r;
        if (r == 1 && !x->background) l->used = true;
        if (r == 1) free_exec(e, x);
    }
    return 0;
}

void execs_add_poll_fds(const struct execs *e, const struct link *l, struct watches *w) {
    if (e->n < GUEST_PROCESSES_MAX) watch(w, e->listener, POLLIN);
    list_each_entry (const struct exec, x, &e->all, node) {
        watch(w, x->client, POLLIN);
        if (x->relay.process) link_add_relay_poll_fds(l, &x->relay, w);
    }
}

/* --- guest messages --- */

/* Returns NULL if the client has disconnected, although its process may still produce output. */
static struct exec *find_exec(struct execs *e, uint64_t process) {
    list_each_entry (struct exec, x, &e->all, node)
        if (x->relay.process == process) return x;
    return NULL;
}

int execs_handle_guest_message(struct execs *e, const Orlop__GuestUp *m, struct err *err) {
    static const struct exec_packet connected = {.kind = EXEC_CONNECTED};
    struct exec *x = find_exec(e, m->process);
    int r = 0;
    if (!x) return 0;
    if (m->what_case == ORLOP__GUEST_UP__WHAT_OUTPUT)
        r = relay_buffer_output(&x->relay, RELAY_OUTPUT, m->output.data, m->output.len);
    else if (m->what_case == ORLOP__GUEST_UP__WHAT_ERRORS)
        r = relay_buffer_output(&x->relay, RELAY_ERRORS, m->errors.data, m->errors.len);
    else if (m->what_case == ORLOP__GUEST_UP__WHAT_ENDED)
        set_result(x, EXEC_ENDED, m->ended->wait_status, "");
    else if (m->what_case == ORLOP__GUEST_UP__WHAT_FAILED)
        set_result(x, EXEC_FAILED, m->failed->error, m->failed->text);
    else if (m->what_case == ORLOP__GUEST_UP__WHAT_STARTED &&
             x->is_port) /* the client may be gone */
        (void) packet_send(x->client, &connected, sizeof connected, NULL, 0);
    return r < 0 ? err_set(err, r, "output of an exec") : 0;
}
