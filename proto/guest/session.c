// SPDX-License-Identifier: Apache-2.0
#include "session.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/wait.h>

#include "frame.h"
#include "proto/base/mem.h"

enum { PHASE_MAX = 31, KERNEL_MAX = 64, SIGNAL_MAX = 64, TERMINAL_MAX = 65535, ERRNO_MAX = 4095 };

const struct guest_process *guest_session_find(const struct guest_session *s, uint64_t number) {
    for (size_t i = 0; i < array_len(s->processes); i++)
        if (s->processes[i].used && s->processes[i].number == number) return &s->processes[i];
    return NULL;
}

static struct guest_process *find_process(struct guest_session *s, uint64_t number) {
    const struct guest_process *p = guest_session_find(s, number);
    return p ? &s->processes[p - s->processes] : NULL;
}

static int add_process(struct guest_session *s, uint64_t number, struct err *err) {
    for (size_t i = 0; i < array_len(s->processes); i++) {
        if (s->processes[i].used) continue;
        s->processes[i] = (struct guest_process){
            .used = true, .number = number, .output = GUEST_WINDOW, .input = GUEST_WINDOW};
        return 0;
    }
    return err_say(err, -EMFILE, "more than %d processes in a micro-VM at a time",
                   GUEST_PROCESSES_MAX - 1);
}

static int add_flow_control_credit(uint32_t *credit, uint32_t more, struct err *err) {
    if (more == 0 || more > GUEST_CREDIT_MAX - *credit)
        return err_say(err, -EPROTO, "invalid flow control credit of %u bytes with %u outstanding",
                       more, *credit);
    *credit += more;
    return 0;
}

/* --- host to guest --- */

static int track_workload_start(struct guest_session *s, const Orlop__GuestDown *m,
                                struct err *err) {
    if (m->process != 0 || s->asked || !m->start->spec)
        return err_say(err, -EPROTO, "duplicate or invalid start request");
    int r = add_process(s, 0, err);
    s->asked = r == 0;
    return r;
}

static int track_exec_start(struct guest_session *s, const Orlop__GuestDown *m, struct err *err) {
    const struct guest_process *workload = find_process(s, 0);
    if (!workload || !workload->started) return err_say(err, -ESRCH, "the workload is not running");
    if (m->process <= s->last_exec)
        return err_say(err, -EPROTO, "an exec in the micro-VM reuses a process number");
    int r = add_process(s, m->process, err);
    if (r == 0) s->last_exec = m->process;
    return r;
}

static int charge_input_credit(struct guest_process *p, size_t n, struct err *err) {
    if (p->input_ended) return err_say(err, -EPROTO, "input after end of file");
    if (n > GUEST_DATA_MAX)
        return err_say(err, -EPROTO, "input frame of %zu bytes is too large", n);
    if (n > p->input)
        return err_say(err, -EAGAIN, "input to the micro-VM exceeds the flow control window");
    p->input -= (uint32_t) n;
    p->input_ended = n == 0;
    return 0;
}

static int check_terminal_size(const Orlop__GuestSize *z, struct err *err) {
    if (z->rows <= TERMINAL_MAX && z->cols <= TERMINAL_MAX) return 0;
    return err_say(err, -EPROTO, "invalid terminal size %u by %u", z->rows, z->cols);
}

static int check_process_frame(struct guest_session *s, const Orlop__GuestDown *m,
                               struct err *err) {
    struct guest_process *p = find_process(s, m->process);
    bool existed = m->process ? m->process <= s->last_exec : s->asked;
    if (!p) return err_say(err, existed ? -ESRCH : -EPROTO, "no such process");
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_INPUT)
        return charge_input_credit(p, m->input.len, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_CREDIT)
        return add_flow_control_credit(&p->output, m->credit, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_RESIZE) return check_terminal_size(m->resize, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_SIGNAL && m->signal >= 1 && m->signal <= SIGNAL_MAX)
        return 0;
    return err_say(err, -EPROTO, "unknown frame type or signal number");
}

/* Sent to a VM that was cloned from a template, before it has a workload. */
static int restart_handshake(struct guest_session *s, struct err *err) {
    if (s->asked)
        return err_say(err, -EPROTO, "handshake request after the micro-VM's workload started");
    s->greeted = false;
    return 0;
}

/* Sent to a restored VM. Only the workload survives from its previous session. */
static int track_workload_resume(struct guest_session *s, const Orlop__GuestDown *m,
                                 struct err *err) {
    if (m->process != 0 || !m->resume->spec)
        return err_say(err, -EPROTO, "invalid request to resume a micro-VM");
    *s = (struct guest_session){.greeted = true, .asked = true};
    return add_process(s, 0, err);
}

static int track_freeze_request(struct guest_session *s, struct err *err) {
    if (!s->asked) return err_say(err, -EPROTO, "no workload to freeze");
    s->stills++;
    return 0;
}

static int set_checking_idle(struct guest_session *s, bool checking, struct err *err) {
    if (s->checking_idle == checking) return err_say(err, -EPROTO, "unexpected idle check frame");
    s->checking_idle = checking;
    return 0;
}

int guest_session_check_host_frame(struct guest_session *s, const Orlop__GuestDown *m,
                                   struct err *err) {
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_GREET) return restart_handshake(s, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_RESUME) return track_workload_resume(s, m, err);
    if (!s->greeted)
        return err_say(err, -EPROTO, "the host sent a frame before the guest's handshake");
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_STILL) return track_freeze_request(s, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_CHECK_IDLE) return set_checking_idle(s, true, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_START) return track_workload_start(s, m, err);
    if (m->what_case == ORLOP__GUEST_DOWN__WHAT_EXEC) return track_exec_start(s, m, err);
    return m->what_case == ORLOP__GUEST_DOWN__WHAT_RENEW ? 0 : check_process_frame(s, m, err);
}

/* --- guest to host --- */

static int accept_hello(struct guest_session *s, const Orlop__GuestHello *h, struct err *err) {
    if (s->greeted) return err_say(err, -EPROTO, "the guest repeated its handshake");
    if (h->version != GUEST_VERSION)
        return err_say(err, -EPROTO, "the guest init uses protocol version %u, not %d", h->version,
                       GUEST_VERSION);
    if (strlen(h->kernel) > KERNEL_MAX)
        return err_say(err, -EPROTO, "the guest's kernel version is too long");
    s->greeted = true;
    return 0;
}

static int charge_output_credit(struct guest_process *p, size_t n, struct err *err) {
    if (n == 0 || n > GUEST_DATA_MAX || n > p->output)
        return err_say(err, -EPROTO, "%zu bytes of output, with credit for %u", n, p->output);
    p->output -= (uint32_t) n;
    return 0;
}

static int track_process_exit(struct guest_process *p, const Orlop__GuestEnd *e, struct err *err) {
    if (!WIFEXITED(e->wait_status) && !WIFSIGNALED(e->wait_status))
        return err_say(err, -EPROTO, "invalid wait status %d", e->wait_status);
    p->used = false;
    return 0;
}

static int track_start_failure(struct guest_process *p, const Orlop__KeeperFailure *f,
                               struct err *err) {
    if (f->error <= 0 || f->error > ERRNO_MAX || strlen(f->phase) > PHASE_MAX ||
        strlen(f->text) >= ERR_TEXT_MAX)
        return err_say(err, -EPROTO, "malformed failure report");
    p->used = false;
    return 0;
}

static int check_running_frame(struct guest_process *p, const Orlop__GuestUp *m, struct err *err) {
    if (m->what_case == ORLOP__GUEST_UP__WHAT_OUTPUT)
        return charge_output_credit(p, m->output.len, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_ERRORS)
        return charge_output_credit(p, m->errors.len, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_ENDED) return track_process_exit(p, m->ended, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_CREDIT)
        return add_flow_control_credit(&p->input, m->credit, err);
    return err_say(err, -EPROTO, "unexpected frame for a running process");
}

static int accept_freeze_ack(struct guest_session *s, struct err *err) {
    if (!s->stills) return err_say(err, -EPROTO, "unexpected freeze acknowledgement");
    s->stills--;
    return 0;
}

int guest_session_check_guest_frame(struct guest_session *s, const Orlop__GuestUp *m,
                                    struct err *err) {
    if (m->what_case == ORLOP__GUEST_UP__WHAT_HELLO) return accept_hello(s, m->hello, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_STILL) return accept_freeze_ack(s, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_IDLE) return set_checking_idle(s, false, err);
    struct guest_process *p = find_process(s, m->process);
    if (!p) return err_say(err, -EPROTO, "frame for an unknown process");
    if (p->started) return check_running_frame(p, m, err);
    if (m->what_case == ORLOP__GUEST_UP__WHAT_FAILED) return track_start_failure(p, m->failed, err);
    if (m->what_case != ORLOP__GUEST_UP__WHAT_STARTED || m->started == 0)
        return err_say(err, -EPROTO, "unexpected frame for a starting process");
    p->started = true;
    return 0;
}
