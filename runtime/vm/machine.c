// SPDX-License-Identifier: Apache-2.0
/*   BOOTING --hello--> STARTING --started--> RUNNING --ended--> LEAVING --monitor ended--> GONE
 *      |                  |failed               |                  |
 *      +------------------+--- monitor ended, timeout, bad frame --+---> GONE
 *
 * A VM from a snapshot begins with STARTING. A suspended VM stays RUNNING (suspend.h).
 * The guest reports the workload's exit after all of its output, and QEMU is then killed. Anything
 * that ends the VM earlier is a failure, and only the first failure is reported. */
#include "machine.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "checkpoint.h"
#include "execs.h"
#include "launch.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "renew.h"
#include "runtime/keeper/outq.h"
#include "spec.h"
#include "suspend.h"
#include "tail.h"
#include "template.h"
#include "vm.h"

enum phase { BOOTING, STARTING, RUNNING, LEAVING, GONE };

enum {
    COPY_MS = 15000, /* hello timeout for a VM restored from a template */
    EMULATED = 4,    /* timeout factor under emulation */
    START_MS = 60000,
    CLOCK_MS = 60000, /* an emulated guest's clock drifts by seconds a day */
    LEAVE_MS = 10000,
    DRAIN_MS = 10000, /* output still unread after this is lost */
};

struct machine {
    const struct vmm_ops *vmm;
    const Orlop__VmOrder *order;
    bool copy; /* started from a template */
    enum phase phase;
    int64_t deadline_ms; /* CLOCK_MONOTONIC; in RUNNING, the next clock update */
    struct launched process;
    struct vmm_monitor monitor;
    struct tail console, errors;
    struct link link;
    struct relay workload;
    struct execs execs;
    int saves;   /* listens for checkpoint requests */
    bool frozen; /* whether the guest's last freeze (`still`) succeeded */
    int signals; /* signalfd */
    int code;    /* this process's exit code */
    char why[ERR_TEXT_MAX];
    Orlop__VmReport report;
    struct suspend suspend;
    bool idle; /* the guest reported being idle in this loop iteration */
    struct err suspend_error;
};

/* --- phases and failures --- */

static void record_failure(struct machine *m, int error, const char *phase, const char *text) {
    snprintf(m->why, sizeof m->why, "%s", text);
    m->code = vm_spec_report_failure(m->order->fd_report, &m->report, error, phase, text);
}

static void enter_phase(struct machine *m, enum phase next) {
    int64_t slow = m->order->emulated ? EMULATED : 1;
    const int64_t ms[] = {(m->copy ? COPY_MS : m->vmm->boot_ms) * slow, START_MS * slow, CLOCK_MS,
                          LEAVE_MS, DRAIN_MS};
    m->phase = next;
    m->deadline_ms = clock_mono_ms() + ms[next];
}

/* --- the VMM (QEMU) process --- */

static void kill_vmm(struct machine *m) {
    if (m->process.pid > 0) (void) kill(m->process.pid, SIGKILL); /* QEMU may have exited */
}

/* Stopping and starting the VMM replaces the control socket, but keeps the session with the guest. */
static int start_vmm(struct machine *m, const Orlop__VmOrder *spec, struct err *err) {
    int r = launch(m->vmm, spec, &m->process, err);
    if (r < 0) return r;
    m->monitor = (struct vmm_monitor){.fd = steal_fd(&m->process.monitor)};
    buf_init(&m->monitor.in, VMM_LINE_MAX);
    guest_channel_init(&m->link.channel, steal_fd(&m->process.control), GUEST_UP_MAX);
    return 0;
}

static void stop_vmm(struct machine *m) {
    launch_stop(&m->process);
    fd_close(&m->monitor.fd);
    buf_fini(&m->monitor.in);
    link_fini(&m->link);
    m->errors.n = 0;
}

/* Call when the guest violates the protocol or times out. */
static void abort_vm(struct machine *m, int error, const char *text) {
    kill_vmm(m);
    if (m->phase >= LEAVING) return;
    record_failure(m, error, "vm", text);
    enter_phase(m, LEAVING);
}

static void record_unexpected_exit(struct machine *m, int wait_status) {
    char last_line[ERR_TEXT_MAX], text[ERR_TEXT_MAX + 64];
    tail_panic_or_last_line(&m->console, last_line);
    if (m->monitor.end == VMM_END_RESET) {
        snprintf(text, sizeof text, "the guest kernel panicked: %s", last_line);
    } else if (m->monitor.end == VMM_END_OFF) {
        snprintf(text, sizeof text, "the guest powered off%s%s", *last_line ? ": " : "", last_line);
    } else if (WIFSIGNALED(wait_status)) {
        snprintf(text, sizeof text, "the virtual machine was killed by signal %d%s",
                 WTERMSIG(wait_status),
                 WTERMSIG(wait_status) == SIGKILL ? " (the node may be low on memory)" : "");
    } else {
        tail_panic_or_last_line(&m->errors, last_line);
        snprintf(text, sizeof text, "the virtual machine exited with code %d%s%s",
                 WEXITSTATUS(wait_status), *last_line ? ": " : "", last_line);
    }
    record_failure(m, ECHILD, "vm", text);
}

/* Returns true if it read any data. */
static bool read_into_tail_buffer(int *fd, struct tail *t) {
    char bytes[TAIL_BYTES];
    ssize_t n = *fd < 0 ? -1 : read(*fd, bytes, sizeof bytes);
    if (n > 0) tail_add(t, bytes, (size_t) n);
    if (n == 0) fd_close(fd);
    return n > 0;
}

/* A QEMU that cannot load a state prints the reason and exits. */
static void explain_load_failure(struct machine *m, int error, struct err *err) {
    char last_line[ERR_TEXT_MAX];
    while (read_into_tail_buffer(&m->process.errors, &m->errors)) {
    }
    tail_panic_or_last_line(&m->errors, last_line);
    if (*last_line || !*err->text)
        err_say(err, error, "its memory cannot be loaded: %s",
                *last_line ? last_line : err_text(error));
}

static void read_qmp_messages(struct machine *m) {
    struct err err = {0};
    int r = m->monitor.fd < 0 ? 0 : m->vmm->hear(&m->monitor, &err);
    if (r == -EPIPE) fd_close(&m->monitor.fd);
    if (r < 0 && r != -EPIPE) abort_vm(m, -r, err.text);
}

static int handle_frames(struct machine *m, struct err *err);

/* Reads all remaining output first, because it may explain the exit. */
static void handle_vmm_exit(struct machine *m, int wait_status) {
    struct err err = {0};
    m->process.pid = 0;
    while (m->monitor.fd >= 0) read_qmp_messages(m);
    while (read_into_tail_buffer(&m->process.console, &m->console)) {
    }
    while (read_into_tail_buffer(&m->process.errors, &m->errors)) {
    }
    int r = 0;
    while (r == 0) r = handle_frames(m, &err); /* until -EPIPE */
    if (r != -EPIPE && r != -EAGAIN) abort_vm(m, -r, err.text);
    if (m->phase < LEAVING) record_unexpected_exit(m, wait_status);
    enter_phase(m, GONE);
}

/* As PID 1 of its namespace, this process also reaps orphans. */
static void reap(struct machine *m) {
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        if (pid == m->process.pid)
            handle_vmm_exit(m, status);
        else if (launch_forget_nbd_server(&m->process, pid) && status != 0)
            abort_vm(m, EIO, "the server of one of its disks failed");
}

/* --- the guest --- */

static int start_workload(struct machine *m, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    const Orlop__VmTemplate *t = m->order->template_;
    if (t && t->make) {
        int made = template_make(m->vmm, &m->monitor, t, m->process.memory, err);
        if (made < 0) return made;
    }
    d.what_case = ORLOP__GUEST_DOWN__WHAT_START;
    d.start = m->order->start;
    enter_phase(m, STARTING);
    int r = renew_set_time_entropy_and_id(d.start->renew, err);
    return r < 0 ? r : link_send(&m->link, &d, err);
}

static int send_terminal_size(struct machine *m, struct err *err) {
    struct winsize w;
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    Orlop__GuestSize size = ORLOP__GUEST_SIZE__INIT;
    if (!m->order->start->spec->tty || ioctl(0, TIOCGWINSZ, &w) < 0 || !w.ws_row) return 0;
    size.rows = w.ws_row;
    size.cols = w.ws_col;
    d.what_case = ORLOP__GUEST_DOWN__WHAT_RESIZE;
    d.resize = &size;
    return link_send(&m->link, &d, err);
}

static int send_time(struct machine *m, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    Orlop__GuestRenew renew = ORLOP__GUEST_RENEW__INIT;
    renew.unix_ns = clock_unix_ns();
    d.what_case = ORLOP__GUEST_DOWN__WHAT_RENEW;
    d.renew = &renew;
    enter_phase(m, RUNNING);
    return link_send(&m->link, &d, err);
}

static void workload_ended(struct machine *m, const Orlop__GuestEnd *end) {
    int status = end->wait_status;
    m->code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    m->report.out_of_memory = end->out_of_memory;
    if (end->out_of_memory) vm_spec_write_report(m->order->fd_report, &m->report);
    enter_phase(m, LEAVING);
    kill_vmm(m);
}

/* The agent may delete a template or checkpoint at any time. If it stayed open here, it would use
 * space that nothing accounts for. */
static void close_template_and_checkpoint(const Orlop__VmOrder *o) {
    if (o->template_) {
        (void) close(o->template_->fd_memory);
        (void) close(o->template_->fd_state);
    }
    if (o->saved) {
        (void) close(o->saved->fd_facts);
        (void) close(o->saved->fd_state);
        (void) close(o->saved->fd_memory);
    }
}

static int handle_workload_message(struct machine *m, const Orlop__GuestUp *u, struct err *err) {
    int r = 0;
    if (u->what_case == ORLOP__GUEST_UP__WHAT_HELLO) return start_workload(m, err);
    if (u->what_case == ORLOP__GUEST_UP__WHAT_OUTPUT)
        r = relay_buffer_output(&m->workload, RELAY_OUTPUT, u->output.data, u->output.len);
    if (u->what_case == ORLOP__GUEST_UP__WHAT_ERRORS)
        r = relay_buffer_output(&m->workload, RELAY_ERRORS, u->errors.data, u->errors.len);
    if (r < 0) return err_set(err, r, "output of the workload");
    if (u->what_case == ORLOP__GUEST_UP__WHAT_ENDED) workload_ended(m, u->ended);
    if (u->what_case == ORLOP__GUEST_UP__WHAT_FAILED) {
        record_failure(m, u->failed->error, u->failed->phase, u->failed->text);
        enter_phase(m, LEAVING);
        kill_vmm(m);
    }
    if (u->what_case != ORLOP__GUEST_UP__WHAT_STARTED) return 0;
    enter_phase(m, RUNNING);
    close_template_and_checkpoint(m->order);
    m->report.running = true;
    m->report.limits_disk_rate = m->order->disk_rate_bytes != 0;
    m->report.resumed = m->order->saved != NULL;
    vm_spec_write_report(m->order->fd_report, &m->report);
    return send_terminal_size(m, err);
}

static int handle_frame(struct machine *m, struct err *err) {
    struct arena a;
    Orlop__GuestUp *u = NULL;
    arena_init(&a, GUEST_UP_BUDGET);
    int r = guest_channel_next(&m->link.channel, &orlop__guest_up__descriptor, &a, &u, err);
    if (r == 1) {
        int e = guest_session_check_guest_frame(&m->link.session, u, err);
        if (e == 0 && u->what_case == ORLOP__GUEST_UP__WHAT_STILL) m->frozen = u->still;
        if (e == 0 && u->what_case == ORLOP__GUEST_UP__WHAT_IDLE) {
            m->idle = u->idle;
            if (!u->idle) suspend_note_activity(&m->suspend);
        }
        if (e == 0)
            e = u->process ? execs_handle_guest_message(&m->execs, u, err)
                           : handle_workload_message(m, u, err);
        if (e < 0) r = e;
    }
    arena_fini(&a);
    return r;
}

/* Handles the available frames. Returns -EAGAIN if there was no data, or -EPIPE once QEMU has
 * closed the port. */
static int handle_frames(struct machine *m, struct err *err) {
    int end = m->link.channel.fd < 0 ? -EPIPE : guest_channel_read(&m->link.channel), r;
    do r = handle_frame(m, err);
    while (r == 1);
    return r < 0 ? r : end;
}

/* Ignores a closed socket, because QEMU's last frames still have to be read. */
static int flush_guest_channel(struct machine *m) {
    int r = m->link.channel.fd < 0 ? 0 : guest_channel_flush(&m->link.channel);
    return r == -EPIPE || r == -ECONNRESET ? 0 : r;
}

/* --- signals --- */

static int pass_signal(struct machine *m, int sig, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    d.what_case = ORLOP__GUEST_DOWN__WHAT_SIGNAL;
    d.signal = (uint32_t) (sig == VM_SIGNAL_KILL ? SIGKILL : sig);
    suspend_note_signal(&m->suspend, sig);
    if (m->phase >= RUNNING) return m->phase == RUNNING ? link_send(&m->link, &d, err) : 0;
    /* The workload has not started, so a termination signal ends the VM instead. */
    if (sig != SIGTERM && sig != SIGINT && sig != SIGQUIT && sig != VM_SIGNAL_KILL) return 0;
    m->code = 128 + (int) d.signal;
    enter_phase(m, LEAVING);
    kill_vmm(m);
    return 0;
}

static int handle_signals(struct machine *m, struct err *err) {
    struct signalfd_siginfo s;
    int r = 0;
    while (r == 0 && read(m->signals, &s, sizeof s) == sizeof s) {
        int sig = (int) s.ssi_signo;
        if (sig == SIGCHLD) reap(m); /* a user's SIGCHLD may have coalesced with QEMU's */
        if (sig == SIGCHLD && s.ssi_code != SI_USER) continue;
        if (sig == SIGIO && s.ssi_code == SI_KERNEL)
            suspend_note_packet(&m->suspend);
        else if (sig == SIGWINCH && m->order->start->spec->tty)
            r = m->phase == RUNNING ? send_terminal_size(m, err) : 0;
        else if (sig != SIGPIPE || (pid_t) s.ssi_pid != getpid()) /* skip our own SIGPIPE */
            r = pass_signal(m, sig, err);
    }
    return r;
}

/* --- checkpoints (vm.h). The loop does not run meanwhile --- */

static struct saved_machine checkpoint_context_of(struct machine *m) {
    return (struct saved_machine){m->vmm, &m->monitor, m->order, m->process.memory};
}

static void send_save_response(int saver, int code, const struct err *why) {
    struct vm_save_response a = {.failed = code < 0};
    if (code < 0) snprintf(a.why, sizeof a.why, "%s", *why->text ? why->text : err_text(code));
    (void) packet_send(saver, &a, sizeof a, NULL, 0); /* the saver may be gone */
}

/* Freezes the workload and drains the channel, because a partial frame in the snapshot could never
 * be completed. Returns 1 if frozen, 0 if not or if CANCEL is readable, or -errno for a failure of
 * the guest. */
static int quiesce_guest(struct machine *m, int cancel, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    d.what_case = ORLOP__GUEST_DOWN__WHAT_STILL;
    d.still = true;
    int r = link_send(&m->link, &d, err);
    while (r == 0 && m->link.session.stills && m->phase == RUNNING) {
        struct watches w = {.n = 0};
        watch(&w, cancel, POLLIN);
        link_watch(&m->link, &w);
        (void) poll(w.fds, w.n, -1); /* all I/O below is non-blocking */
        if (w.fds[0].revents) return 0;
        r = flush_guest_channel(m);
        if (r == 0) r = handle_frames(m, err);
        if (r == -EPIPE) return 0;
        if (r == -EAGAIN) r = 0;
    }
    return r < 0 ? r : m->phase == RUNNING && m->frozen;
}

static void wait_for_save_client(int saver) {
    while (poll(&(struct pollfd){saver, POLLIN, 0}, 1, -1) < 1) {
    }
}

/* Ignores EPIPE, since the main loop reports QEMU's exit, and ETIMEDOUT, since a QEMU blocked on I/O resumes later. */
static int unpause(struct machine *m, struct err *err) {
    int r = m->vmm->go_on(&m->monitor, err);
    return r == -EPIPE || r == -ETIMEDOUT ? 0 : r;
}

/* Returns false if the workload was killed meanwhile. Its disk is saved, so it need not run to be synced. */
static bool stay_paused_after_save(struct machine *m) {
    struct pollfd events[] = {
        {m->signals, POLLIN, 0}, {m->execs.listener, POLLIN, 0}, {m->saves, POLLIN, 0}};
    sigset_t pending;
    (void) poll(events, array_len(events), VM_SAVE_HOLD_MS);
    if (sigpending(&pending) < 0 || !sigismember(&pending, VM_SIGNAL_KILL)) return true;
    m->code = 128 + SIGKILL;
    enter_phase(m, LEAVING);
    kill_vmm(m);
    return false;
}

/* A failed save is reported to SAVER. Returns an error only if the VM cannot continue. */
static int write_requested_checkpoint(struct machine *m, int saver, struct err *err) {
    const struct saved_machine saved = checkpoint_context_of(m);
    struct err why = {0};
    int files[LIMIT_PACKET_FDS];
    size_t n;
    char mode = 0;
    wait_for_save_client(saver);
    bool asked = packet_receive(saver, &mode, 1, files, &n) == 1 && n == VM_SAVED__COUNT;
    int r = asked ? vm_checkpoint_write(&saved, files, saver, &why) : 0;
    for (size_t i = 0; i < n; i++) fd_close(&files[i]);
    if (!asked) return 0;
    send_save_response(saver, r, &why);
    if (r == 0) wait_for_save_client(saver);
    if (r == 0 && mode == VM_SAVE_HOLD && !stay_paused_after_save(m)) return 0;
    return unpause(m, err);
}

static int serve_save_request(struct machine *m, struct err *err) {
    static const struct err cannot_freeze = {-EBUSY,
                                             "its workload has exited, or cannot be frozen"};
    auto_fd int saver = m->phase == RUNNING ? accept4(m->saves, NULL, NULL, SOCK_CLOEXEC) : -1;
    if (saver < 0) return 0;
    int r = quiesce_guest(m, saver, err);
    send_save_response(saver, r == 1 ? 0 : cannot_freeze.code, &cannot_freeze);
    if (r == 1) r = write_requested_checkpoint(m, saver, err);
    return r < 0 || m->phase != RUNNING ? r : send_time(m, err); /* also thaws the workload */
}

/* --- suspension (suspend.h). The loop does not run meanwhile --- */

static void report_suspension(struct machine *m, bool suspending, bool suspended) {
    m->report.suspending = suspending;
    m->report.suspended = suspended;
    m->report.suspend_error = m->suspend_error.text;
    vm_spec_write_report(m->order->fd_report, &m->report);
}

static int stop_vmm_until_wakeup(struct machine *m, int wakeup, struct err *err) {
    Orlop__VmSaved files;
    const Orlop__VmOrder spec = suspend_resume_spec(&m->suspend, &files);
    stop_vmm(m);
    m->suspend_error = (struct err){0};
    report_suspension(m, false, true);
    suspend_wait_for_wakeup(wakeup);
    int r = start_vmm(m, &spec, err);
    const struct saved_machine saved = checkpoint_context_of(m);
    if (r == 0) r = suspend_load(&saved, err);
    if (r == 0) return 0;
    explain_load_failure(m, r, err);
    return err_wrap(err, r, "cannot resume the suspended micro-VM");
}

/* A failed save is only reported: the VM keeps running. */
static int save_and_suspend_frozen_vm(struct machine *m, int wakeup, struct err *err) {
    const struct saved_machine saved = checkpoint_context_of(m);
    struct err why = {0};
    report_suspension(m, true, false);
    int r = suspend_save(&m->suspend, &saved, wakeup, &why);
    if (r < 0 && r != -ECANCELED) m->suspend_error = why;
    r = r < 0 ? 0 : stop_vmm_until_wakeup(m, wakeup, err);
    return r < 0 ? r : unpause(m, err);
}

static int suspend_until_needed(struct machine *m, struct err *err) {
    struct watches w = {.n = 0};
    watch(&w, m->signals, POLLIN);
    watch(&w, m->saves, POLLIN);
    execs_add_poll_fds(&m->execs, &m->link, &w);
    link_add_relay_poll_fds(&m->link, &m->workload, &w);
    auto_fd int wakeup = suspend_open_wakeup_epoll(&m->suspend, &w, &m->suspend_error);
    int r = wakeup < 0 ? 0 : quiesce_guest(m, wakeup, err);
    relay_flush_output(&m->workload);
    if (r == 1) r = relay_done(&m->workload) ? save_and_suspend_frozen_vm(m, wakeup, err) : 0;
    if (r < 0 || m->phase != RUNNING) return r;
    report_suspension(m, false, false);
    suspend_note_packet(&m->suspend);
    (void) suspend_update_idle_timer(&m->suspend); /* sets the timer */
    return send_time(m, err);                      /* also thaws the workload */
}

static int suspend_if_idle(struct machine *m, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    bool confirmed = m->idle;
    if (m->link.used) suspend_note_activity(&m->suspend);
    m->idle = m->link.used = false;
    if (!suspend_update_idle_timer(&m->suspend) || m->execs.n || !relay_done(&m->workload))
        return 0;
    if (confirmed) return suspend_until_needed(m, err);
    d.what_case = ORLOP__GUEST_DOWN__WHAT_CHECK_IDLE;
    d.check_idle = true;
    return m->link.session.checking_idle ? 0 : link_send(&m->link, &d, err);
}

/* --- the loop --- */

static int service_channels(struct machine *m, struct err *err) {
    int r = handle_frames(m, err);
    if (r == -EPIPE) fd_close(&m->link.channel.fd); /* SIGCHLD reports QEMU's exit soon */
    if (r == -EPIPE || r == -EAGAIN) r = 0;
    if (r == 0) r = serve_save_request(m, err);
    if (r == 0) r = link_relay_stdio(&m->link, &m->workload, err);
    if (r == 0) r = execs_process_io(&m->execs, &m->link, err);
    if (r == 0 && m->phase == RUNNING) r = suspend_if_idle(m, err);
    return r < 0 ? r : flush_guest_channel(m);
}

static bool vm_has_finished(const struct machine *m) {
    return m->phase == GONE && (relay_done(&m->workload) || clock_mono_ms() >= m->deadline_ms);
}

/* Descriptors are closed on hangup, so they cannot make the poll spin. */
static void wait_for_work(const struct machine *m) {
    struct watches w = {.n = 0};
    int64_t timer = m->phase == RUNNING ? m->suspend.timer_ms : 0;
    int64_t left = (timer && timer < m->deadline_ms ? timer : m->deadline_ms) - clock_mono_ms();
    watch(&w, m->signals, POLLIN);
    watch(&w, m->phase == RUNNING ? m->saves : -1, POLLIN);
    watch(&w, m->monitor.fd, POLLIN);
    watch(&w, m->process.console, POLLIN);
    watch(&w, m->process.errors, POLLIN);
    link_watch(&m->link, &w);
    link_add_relay_poll_fds(&m->link, &m->workload, &w);
    execs_add_poll_fds(&m->execs, &m->link, &w);
    (void) poll(w.fds, w.n, left < 0 ? 0 : (int) left); /* the loop tries all sources */
}

static void check_deadline(struct machine *m) {
    static const char *const texts[] = {[BOOTING] = "the guest has not answered",
                                        [STARTING] = "the guest has not started the workload"};
    char last_line[ERR_TEXT_MAX], text[ERR_TEXT_MAX + 64];
    struct err err = {0};
    if (clock_mono_ms() < m->deadline_ms) return;
    if (m->phase < RUNNING) {
        tail_panic_or_last_line(&m->console, last_line);
        snprintf(text, sizeof text, "%s%s%s", texts[m->phase], *last_line ? "; its console: " : "",
                 last_line);
        abort_vm(m, ETIMEDOUT, text);
    } else if (m->phase == RUNNING) {
        if (send_time(m, &err) < 0) abort_vm(m, EPROTO, err.text);
    } else if (m->phase == LEAVING) { /* QEMU dies with this process */
        enter_phase(m, GONE);
    }
}

static void run_loop(struct machine *m) {
    while (!vm_has_finished(m)) {
        struct err err = {0};
        wait_for_work(m);
        read_qmp_messages(m);
        (void) read_into_tail_buffer(&m->process.console, &m->console);
        (void) read_into_tail_buffer(&m->process.errors, &m->errors);
        int r = handle_signals(m, &err);
        if (r == 0) r = service_channels(m, &err);
        if (r < 0) abort_vm(m, -r, err.text);
        check_deadline(m);
    }
}

static int open_signals(void) {
    sigset_t all;
    sigfillset(&all);
    (void) sigprocmask(SIG_SETMASK, &all, NULL); /* cannot fail */
    return signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* The guest's terminal does the line processing. */
static void set_terminal_raw(const Orlop__VmOrder *order) {
    struct termios t;
    if (!order->start->spec->tty || tcgetattr(0, &t) < 0) return;
    cfmakeraw(&t);
    (void) tcsetattr(0, TCSANOW, &t); /* a failure is only cosmetic */
}

/* The guest sent its hello when the template was made, so request another. */
static int restore_template(struct machine *m, struct err *err) {
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    d.what_case = ORLOP__GUEST_DOWN__WHAT_GREET;
    d.greet = true;
    int r = template_restore_vm(m->vmm, &m->monitor, m->order->template_, m->process.memory, err);
    return r < 0 ? r : link_send(&m->link, &d, err);
}

static int restore_checkpoint(struct machine *m, struct err *err) {
    const struct saved_machine saved = checkpoint_context_of(m);
    Orlop__GuestDown d = ORLOP__GUEST_DOWN__INIT;
    int r = vm_checkpoint_load(&saved, err);
    if (r < 0 && r != -ESTALE) explain_load_failure(m, r, err);
    if (r < 0) return r;
    d.what_case = ORLOP__GUEST_DOWN__WHAT_RESUME;
    d.resume = m->order->start;
    enter_phase(m, STARTING);
    r = renew_set_time_entropy_and_id(d.resume->renew, err);
    return r < 0 ? r : link_send(&m->link, &d, err);
}

static int start_vm(struct machine *m, struct err *err) {
    const Orlop__VmTemplate *t = m->order->template_;
    m->copy = t && !t->make;
    link_init(&m->link, -1);
    int r = start_vmm(m, m->order, err);
    if (r < 0) return r;
    enter_phase(m, BOOTING);
    return m->order->saved ? restore_checkpoint(m, err) : m->copy ? restore_template(m, err) : 0;
}

/* Used when a template cannot be loaded, for example after a QEMU upgrade, or its guest does not
 * respond. The workload has not started then. Also used when a checkpoint does not resume, in which
 * case its disks are as after a power failure. */
static int fall_back_to_cold_boot(struct machine *m, struct err *err) {
    static Orlop__VmOrder cold;
    stop_vmm(m);
    if (m->copy) template_invalidate(m->order->template_);
    close_template_and_checkpoint(m->order);
    cold = *m->order;
    cold.template_ = NULL;
    cold.saved = NULL;
    m->order = &cold;
    m->code = 0;
    m->console = m->errors = (struct tail){0};
    m->report.booted_because = m->why;
    vm_spec_write_report(m->order->fd_report, &m->report);
    return start_vm(m, err);
}

static int run_with_cold_boot_fallback(struct machine *m, struct err *err) {
    int r = start_vm(m, err);
    if (r == 0) run_loop(m);
    bool awake = m->order->saved ? m->report.running : !m->copy || m->link.session.greeted;
    if (awake || (r == 0 && m->code != VM_EXIT_FAILED)) return r;
    if (r < 0) snprintf(m->why, sizeof m->why, "%s", err->text);
    *err = (struct err){0};
    r = fall_back_to_cold_boot(m, err);
    if (r == 0) run_loop(m);
    return r;
}

int machine_run(const struct vmm_ops *vmm, const Orlop__VmOrder *order, const char *socket,
                const char *save_socket) {
    static struct machine m; /* one per process */
    struct err err = {0};
    m = (struct machine){.vmm = vmm,
                         .order = order,
                         .process = {0, -1, -1, -1, -1, -1, {0}},
                         .suspend = {.order = order},
                         .monitor = {.fd = -1},
                         .link = {.channel = {.fd = -1}},
                         .report = ORLOP__VM_REPORT__INIT};
    m.signals = open_signals();
    if (m.signals < 0) err_set(&err, -errno, "cannot receive signals");
    if (!err.code) (void) execs_init(&m.execs, socket, &err);
    if (!err.code) m.saves = packet_listen(save_socket, &err);
    set_terminal_raw(order);
    relay_init(&m.workload, 0, 0, 1, 2);
    int r = err.code ? err.code : run_with_cold_boot_fallback(&m, &err);
    if (r < 0) return vm_spec_report_failure(order->fd_report, &m.report, -r, "vm", err.text);
    kill_vmm(&m);
    execs_fini(&m.execs);
    return m.code;
}
