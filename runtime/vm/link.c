// SPDX-License-Identifier: Apache-2.0
#include "link.h"

#include <errno.h>

#include "proto/base/fd.h"

void link_init(struct link *l, int fd) {
    guest_channel_init(&l->channel, fd, GUEST_UP_MAX);
    l->session = (struct guest_session){0};
}

void link_fini(struct link *l) {
    guest_channel_fini(&l->channel);
    fd_close(&l->channel.fd);
}

int link_send(struct link *l, const Orlop__GuestDown *m, struct err *err) {
    int r = guest_session_check_host_frame(&l->session, m, err);
    if (r == -ESRCH && m->what_case != ORLOP__GUEST_DOWN__WHAT_EXEC) return 0;
    if (r < 0) return r;
    r = guest_channel_queue_frame(&l->channel, &m->base);
    if (r == -ENOBUFS) return err_say(err, r, "the guest is not reading its control channel");
    return r < 0 ? err_set(err, r, "cannot send to the guest") : 0;
}

static uint32_t input_credit(const struct link *l, const struct relay *r) {
    const struct guest_process *p = guest_session_find(&l->session, r->process);
    return p && p->started && r->input >= 0 ? p->input : 0;
}

static int relay_input(struct link *l, struct relay *r, struct err *err) {
    uint8_t bytes[GUEST_DATA_MAX / 4];
    uint32_t credit = input_credit(l, r);
    if (!credit) return 0;
    int n = relay_read_stdin(r, bytes, credit < sizeof bytes ? credit : sizeof bytes);
    if (n < 0) return 0;
    if (r->process == 0) l->used = true;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.process = r->process;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_INPUT;
    m.input = (ProtobufCBinaryData){(size_t) n, bytes};
    return link_send(l, &m, err);
}

static int relay_output(struct link *l, struct relay *r, struct err *err) {
    relay_flush_output(r);
    uint32_t credit = relay_take_output_credit(r);
    if (!credit) return 0;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.process = r->process;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_CREDIT;
    m.credit = credit;
    return link_send(l, &m, err);
}

int link_relay_stdio(struct link *l, struct relay *r, struct err *err) {
    int e = relay_input(l, r, err);
    return e < 0 ? e : relay_output(l, r, err);
}

void watch(struct watches *w, int fd, short events) {
    if (fd < 0 || !events) return;
    ensure(w->n < WATCHES_MAX);
    w->fds[w->n++] = (struct pollfd){.fd = fd, .events = events};
}

void link_watch(const struct link *l, struct watches *w) {
    short events = guest_channel_pending(&l->channel) ? POLLIN | POLLOUT : POLLIN;
    watch(w, l->channel.fd, events);
}

void link_add_relay_poll_fds(const struct link *l, const struct relay *r, struct watches *w) {
    if (input_credit(l, r)) watch(w, r->input, POLLIN);
    for (int i = 0; i < RELAY__STREAMS; i++)
        if (relay_waits(r, (enum relay_stream) i)) watch(w, r->out[i], POLLOUT);
}
