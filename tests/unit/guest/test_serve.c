// SPDX-License-Identifier: Apache-2.0
/* The init of a micro-VM without a machine: what it does for its workload, it does here for a container of
 * the host. We are at the other end of its channel. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"
#include "rig.h"
#include "runtime/guest/serve.h"

static struct rig rig;
static const char *cannot;

#define SH(script) ((const char *const[]){"/bin/sh", "-c", script, NULL})

/* --- the guest, a process of its own --- */

static struct rig_spec box; /* made before: the rig counts its roots */

static int start(const Orlop__GuestStart *s, struct arena *, const char *const fifo[static 2],
                 struct guest_workload *ret, const char **phase, struct err *err) {
    const struct container_host host = {.cgroup_parent = rig.cgroup_parent};
    *phase = "clone";
    box.spec.argv = s->spec->argv;
    box.spec.n_argv = s->spec->n_argv;
    box.spec.tty = s->spec->tty;
    ret->cgroup = "";
    ret->cgroup_parent = rig.cgroup_parent;
    return container_spawn(&box.spec, box.fds, box.n_fds, &host, fifo[0], fifo[1], &ret->process,
                           err);
}
static int renew(const Orlop__GuestRenew *r, struct err *err) {
    return r->unix_ns ? 0 : err_say(err, -EINVAL, "no time");
}
static void ended(void) {
}
static bool lost(int) {
    return false;
}

static bool freeze(bool) {
    return true;
}
static int resume(const Orlop__GuestStart *s, int, struct err *err) {
    return s->spec->tty ? err_say(err, -EADDRNOTAVAIL, "it cannot") : 0;
}

/* --- the host --- */

struct host {
    struct guest_channel channel;
    struct guest_session session;
    pid_t guest;
    char folder[128];
    bool gives_credit;
    /* of what was heard last, and of all output of process NUMBER */
    uint64_t number;
    Orlop__GuestUp__WhatCase last;
    struct buf out, err;
    int wait_status;
    char phase[32], text[ERR_TEXT_MAX];
};

static int tell(struct host *h, uint64_t process, Orlop__GuestDown *m) {
    struct err err = {0};
    m->process = process;
    if (guest_session_check_host_frame(&h->session, m, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(guest_channel_queue_frame(&h->channel, &m->base), 0);
    return guest_channel_flush(&h->channel);
}

static void say(struct host *h, uint64_t process, Orlop__GuestDown *m) {
    assert_int_equal(tell(h, process, m), 0);
}

/* Reset: what we said last was not read. */
static bool is_gone(int r) {
    return r == -EPIPE || r == -ECONNRESET;
}

static void give_credit(struct host *h, uint64_t process, size_t n) {
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_CREDIT;
    m.credit = (uint32_t) n;
    int r = n && h->gives_credit ? tell(h, process, &m) : 0;
    assert_true(r == 0 || is_gone(r)); /* behind its last words */
}

static void keep(struct host *h, const Orlop__GuestUp *m) {
    if (m->process != h->number && m->what_case != ORLOP__GUEST_UP__WHAT_HELLO) return;
    h->last = m->what_case;
    if (m->what_case == ORLOP__GUEST_UP__WHAT_OUTPUT) {
        (void) buf_add(&h->out, m->output.data, m->output.len);
        give_credit(h, m->process, m->output.len);
    } else if (m->what_case == ORLOP__GUEST_UP__WHAT_ERRORS) {
        (void) buf_add(&h->err, m->errors.data, m->errors.len);
        give_credit(h, m->process, m->errors.len);
    } else if (m->what_case == ORLOP__GUEST_UP__WHAT_ENDED) {
        h->wait_status = m->ended->wait_status;
    } else if (m->what_case == ORLOP__GUEST_UP__WHAT_FAILED) {
        strncpy(h->phase, m->failed->phase, sizeof h->phase - 1);
        strncpy(h->text, m->failed->text, sizeof h->text - 1);
    }
}

/* The next frame; false: the guest has gone. */
static bool hear(struct host *h) {
    struct arena a;
    struct err err = {0};
    Orlop__GuestUp *m;
    arena_init(&a, GUEST_UP_BUDGET);
    int r;
    while ((r = guest_channel_next(&h->channel, &orlop__guest_up__descriptor, &a, &m, &err)) == 0) {
        struct pollfd p = {.fd = h->channel.fd, .events = POLLIN};
        (void) poll(&p, 1, -1);
        if ((r = guest_channel_read(&h->channel)) < 0) break;
    }
    if (r == 1 && guest_session_check_guest_frame(&h->session, m, &err) < 0)
        fail_msg("%s", err.text);
    if (r == 1) keep(h, m);
    arena_fini(&a);
    assert_true(r == 1 || is_gone(r));
    return r == 1;
}

static void await(struct host *h, Orlop__GuestUp__WhatCase what) {
    h->last = ORLOP__GUEST_UP__WHAT__NOT_SET;
    while (h->last != what)
        if (!hear(h)) fail_msg("the guest has gone; its last failure: %s", h->text);
}

static void listen_to(struct host *h, uint64_t number) {
    h->number = number;
    buf_reset(&h->out);
    buf_reset(&h->err);
}

static void send_start(struct host *h, const char *const *argv, bool tty) {
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__GuestStart s = ORLOP__GUEST_START__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    const char *words[8] = {NULL};
    while (argv[spec.n_argv]) {
        words[spec.n_argv] = (char *) argv[spec.n_argv];
        spec.n_argv++;
    }
    spec.argv = words;
    spec.tty = tty;
    s.spec = &spec;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_START;
    m.start = &s;
    listen_to(h, 0);
    say(h, 0, &m);
}

static void send_exec(struct host *h, uint64_t number, const char *script, bool tty) {
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    const char *words[] = {(char *) "/bin/sh", (char *) "-c", (char *) script};
    e.argv = words;
    e.n_argv = 3;
    e.tty = tty;
    e.rows = 24;
    e.cols = 80;
    e.fd_seccomp = -1;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_EXEC;
    m.exec = &e;
    listen_to(h, number);
    say(h, number, &m);
}

static void send_signal(struct host *h, uint64_t number, int signal) {
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_SIGNAL;
    m.signal = (uint32_t) signal;
    say(h, number, &m);
}

static void boot(struct host *h, const char *const *argv, bool tty) {
    int ends[2];
    if (cannot) {
        print_message("skipped: %s\n", cannot);
        skip();
    }
    memset(h, 0, sizeof *h);
    h->gives_credit = true;
    snprintf(h->folder, sizeof h->folder, "%s/guest-XXXXXX", rig.dir);
    assert_non_null(mkdtemp(h->folder));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    rig_spec_init(&rig, &box, argv);
    h->guest = fork();
    if (h->guest == 0) {
        const struct guest_ops ops = {start, renew, ended, lost, h->folder, freeze, resume};
        struct err err = {0};
        (void) close(ends[0]);
        (void) signal(SIGPIPE, SIG_IGN);
        int r = guest_serve(ends[1], &ops, &err);
        if (r < 0) (void) dprintf(2, "guest: %s\n", err.text);
        _exit(r < 0);
    }
    (void) close(ends[1]);
    rig_spec_fini(&box);
    guest_channel_init(&h->channel, ends[0], GUEST_UP_MAX);
    buf_init(&h->out, 64 << 20);
    buf_init(&h->err, 1 << 20);
    await(h, ORLOP__GUEST_UP__WHAT_HELLO);
    send_start(h, argv, tty);
}

static int halt(struct host *h) {
    int status;
    while (hear(h)) {
    }
    assert_int_equal(waitpid(h->guest, &status, 0), h->guest);
    fd_close(&h->channel.fd);
    guest_channel_fini(&h->channel);
    buf_fini(&h->out);
    buf_fini(&h->err);
    return status;
}

static void kill_and_halt(struct host *h) {
    listen_to(h, 0);
    send_signal(h, 0, SIGKILL);
    await(h, ORLOP__GUEST_UP__WHAT_ENDED);
    assert_true(WIFSIGNALED(h->wait_status) && WTERMSIG(h->wait_status) == SIGKILL);
    assert_int_equal(halt(h), 0);
}

/* --- the tests --- */

#define AWAIT(h, x) await(h, ORLOP__GUEST_UP__WHAT_##x)

static void test_output_comes_before_the_end(void **) {
    struct host h;
    boot(&h, SH("echo out; echo err >&2; exit 3"), false);
    AWAIT(&h, STARTED);
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "out\n");
    assert_string_equal(buf_str(&h.err), "err\n");
    assert_int_equal(h.wait_status, 3 << 8);
    assert_int_equal(halt(&h), 0);
}

static void test_missing_program_is_told_with_its_phase(void **) {
    struct host h;
    boot(&h, (const char *const[]){"/no/such", NULL}, false);
    AWAIT(&h, FAILED);
    assert_string_equal(h.phase, "exec");
    assert_non_null(strstr(h.text, "/no/such"));
    assert_int_equal(halt(&h), 0);
}

/* The host refuses a frame whose text is none: the end of a long sentence may be half a letter. */
static void test_any_name_can_be_told(void **) {
    struct host h;
    char name[251] = "/", odd[251] = "/x";
    for (size_t i = 1; i + 2 < sizeof name; i += 2) memcpy(name + i, "\xc3\xbc", 2);
    memcpy(odd + 2, name + 1, 246);
    for (int i = 0; i < 2; i++) {
        boot(&h, (const char *const[]){i ? odd : name, NULL}, false);
        AWAIT(&h, FAILED);
        assert_non_null(strstr(h.text, "\xc3\xbc\xc3\xbc"));
        assert_int_equal(halt(&h), 0);
    }
}

/* More than all windows and pipes together, both ways. */
static void test_exec_gets_input_and_its_end(void **) {
    struct host h;
    static uint8_t piece[GUEST_DATA_MAX];
    for (size_t i = 0; i < sizeof piece; i++) piece[i] = (uint8_t) (i * 31 >> 2);
    boot(&h, SH("exec sleep 1000"), false);
    AWAIT(&h, STARTED);
    send_exec(&h, 7, "cat; echo end >&2; exit 5", false);
    AWAIT(&h, STARTED);
    enum { PIECES = 100 };
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_INPUT;
    for (int i = 0; i < PIECES; i++) {
        m.input = (ProtobufCBinaryData){sizeof piece, piece};
        while (guest_session_find(&h.session, 7)->input < sizeof piece) assert_true(hear(&h));
        say(&h, 7, &m);
    }
    m.input.len = 0;
    say(&h, 7, &m);
    AWAIT(&h, ENDED);
    assert_int_equal(h.wait_status, 5 << 8);
    assert_int_equal(h.out.len, PIECES * sizeof piece);
    for (size_t i = 0; i < PIECES; i++)
        assert_memory_equal(h.out.data + i * sizeof piece, piece, sizeof piece);
    assert_string_equal(buf_str(&h.err), "end\n");
    kill_and_halt(&h);
}

static void test_process_waits_for_credit(void **) {
    struct host h;
    boot(&h, SH("yes"), false);
    AWAIT(&h, STARTED);
    h.gives_credit = false;
    while (h.out.len < GUEST_WINDOW) assert_true(hear(&h));
    send_exec(&h, 1, "echo still there", false); /* the others go on */
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "still there\n");
    assert_int_equal(guest_session_find(&h.session, 0)->output, 0);
    h.gives_credit = true;
    listen_to(&h, 0);
    give_credit(&h, 0, GUEST_WINDOW);
    kill_and_halt(&h);
}

/* As another host, to which the guest has said nothing since it stood still. */
static void stand_and_resume(struct host *h, bool fails) {
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__GuestStart s = ORLOP__GUEST_START__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    listen_to(h, 0);
    h->gives_credit = false;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_STILL;
    m.still = true;
    say(h, 0, &m);
    AWAIT(h, STILL);
    h->session = (struct guest_session){0};
    spec.tty = fails;
    s.spec = &spec;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_RESUME;
    m.resume = &s;
    say(h, 0, &m);
    listen_to(h, 0);
    assert_true(hear(h));
}

static void test_a_saved_guest_begins_anew_with_another_host(void **) {
    struct host h;
    boot(&h, SH("yes"), false);
    AWAIT(&h, STARTED);
    send_exec(&h, 1, "exec yes", false);
    AWAIT(&h, OUTPUT);
    stand_and_resume(&h, false);
    assert_int_equal(h.last, ORLOP__GUEST_UP__WHAT_STARTED);
    while (h.out.len < GUEST_WINDOW) assert_true(hear(&h));
    send_exec(&h, 1, "echo again", false);
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "again\n");
    stand_and_resume(&h, true);
    assert_int_equal(h.last, ORLOP__GUEST_UP__WHAT_FAILED);
    assert_string_equal(h.text, "it cannot");
    assert_int_equal(halt(&h), 0);
}

static void test_exec_has_a_terminal_of_its_size(void **) {
    struct host h;
    boot(&h, SH("exec sleep 1000"), false);
    AWAIT(&h, STARTED);
    send_exec(&h, 1, "stty size; read x; stty size; echo \"got $x\"; exit 4", true);
    while (!strstr(buf_str(&h.out), "24 80\r\n")) assert_true(hear(&h));
    Orlop__GuestSize size = ORLOP__GUEST_SIZE__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    size.rows = 50;
    size.cols = 132;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_RESIZE;
    m.resize = &size;
    say(&h, 1, &m);
    m.what_case = ORLOP__GUEST_DOWN__WHAT_INPUT;
    m.input = (ProtobufCBinaryData){6, (uint8_t *) "hello\r"};
    say(&h, 1, &m);
    AWAIT(&h, ENDED);
    assert_int_equal(h.wait_status, 4 << 8);
    assert_non_null(strstr(buf_str(&h.out), "50 132\r\ngot hello\r\n"));
    kill_and_halt(&h);
}

static void test_workload_with_a_terminal(void **) {
    struct host h;
    boot(&h, SH("tty; echo err >&2"), true);
    AWAIT(&h, ENDED);
    assert_non_null(strstr(buf_str(&h.out), "/dev/"));
    assert_non_null(strstr(buf_str(&h.out), "err\r\n"));
    assert_int_equal(halt(&h), 0);
}

static void test_signals_reach_whom_they_are_for(void **) {
    struct host h;
    boot(&h, SH("trap 'echo bye; exit 9' TERM; echo ready; while :; do sleep 0.01; done"), false);
    while (!strstr(buf_str(&h.out), "ready")) assert_true(hear(&h));
    send_exec(&h, 1, "echo up; exec sleep 1000", false);
    while (!strstr(buf_str(&h.out), "up")) assert_true(hear(&h));
    send_signal(&h, 1, SIGTERM);
    AWAIT(&h, ENDED);
    assert_true(WIFSIGNALED(h.wait_status) && WTERMSIG(h.wait_status) == SIGTERM);
    listen_to(&h, 0);
    send_signal(&h, 0, SIGTERM);
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "bye\n");
    assert_int_equal(h.wait_status, 9 << 8);
    assert_int_equal(halt(&h), 0);
}

/* Who is left behind keeps the streams open, and may not keep the end from being told. */
static void test_exec_ends_though_others_have_its_streams(void **) {
    struct host h;
    boot(&h, SH("exec sleep 1000"), false);
    AWAIT(&h, STARTED);
    send_exec(&h, 1, "sleep 1000 & echo first", false);
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "first\n");
    send_exec(&h, 2, "yes & sleep 0.1", false);
    AWAIT(&h, ENDED);
    kill_and_halt(&h);
}

static void send_copy(struct host *h, uint64_t number, const char *path, bool write) {
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    Orlop__KeeperCopy c = ORLOP__KEEPER_COPY__INIT;
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    c.path = (char *) path;
    c.write = c.owners = write;
    e.copy = &c;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_EXEC;
    m.exec = &e;
    listen_to(h, number);
    say(h, number, &m);
}

static void send_input(struct host *h, uint64_t number, const void *data, size_t n) {
    Orlop__GuestDown m = ORLOP__GUEST_DOWN__INIT;
    m.what_case = ORLOP__GUEST_DOWN__WHAT_INPUT;
    m.input = (ProtobufCBinaryData){n, (uint8_t *) data};
    say(h, number, &m);
}

static void test_files_are_copied_both_ways(void **) {
    struct host h;
    static char tar[64 << 10];
    boot(&h,
         SH("cd /dev/shm && mkdir a && echo text >a/f && chown 5:6 a/f && chmod 604 a/f && "
            "ln -s /nowhere a/l && echo ready && exec sleep 1000"),
         false);
    while (!strstr(buf_str(&h.out), "ready")) assert_true(hear(&h));
    send_copy(&h, 1, "/dev/shm/a", false);
    AWAIT(&h, ENDED);
    assert_int_equal(h.wait_status, 0);
    assert_string_equal(buf_str(&h.err), "");
    size_t n = h.out.len;
    assert_in_range(n, 1024, sizeof tar);
    memcpy(tar, h.out.data, n);
    send_copy(&h, 2, "/dev/shm/b", true);
    AWAIT(&h, STARTED);
    send_input(&h, 2, tar, n);
    send_input(&h, 2, "", 0);
    AWAIT(&h, ENDED);
    assert_int_equal(h.wait_status, 0);
    send_exec(&h, 3, "cd /dev/shm/b && stat -c '%u %g %a' f && cat f && readlink l", false);
    AWAIT(&h, ENDED);
    assert_string_equal(buf_str(&h.out), "5 6 604\ntext\n/nowhere\n");
    send_copy(&h, 4, "/no/such", false);
    AWAIT(&h, ENDED);
    assert_int_equal(h.wait_status, 1 << 8);
    assert_string_equal(buf_str(&h.err),
                        "orlop: cannot open /no/such: No such file or directory\n");
    kill_and_halt(&h);
}

static size_t count_descriptors(pid_t pid) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/fd", pid);
    DIR *d = opendir(path);
    assert_non_null(d);
    size_t n = 0;
    while (readdir(d)) n++;
    closedir(d);
    return n;
}

/* A health check is one each few seconds, for months. */
static void test_execs_leave_nothing_behind(void **) {
    struct host h;
    size_t before = 0;
    boot(&h, SH("exec sleep 1000"), false);
    AWAIT(&h, STARTED);
    for (uint64_t i = 1; i <= 12; i++) {
        send_exec(&h, i, i % 3 ? "echo ok" : "exit 1", i % 2 == 0);
        AWAIT(&h, ENDED);
        if (i == 2) before = count_descriptors(h.guest);
    }
    assert_int_equal(count_descriptors(h.guest), before);
    kill_and_halt(&h);
}

static void test_host_that_goes_ends_the_workload(void **) {
    struct host h;
    int status;
    boot(&h, SH("exec sleep 1000"), false);
    AWAIT(&h, STARTED);
    fd_close(&h.channel.fd);
    assert_int_equal(waitpid(h.guest, &status, 0), h.guest);
    assert_int_equal(status, 1 << 8);
    guest_channel_fini(&h.channel);
    buf_fini(&h.out);
    buf_fini(&h.err);
}

int main(void) {
    (void) signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_output_comes_before_the_end),
        cmocka_unit_test(test_missing_program_is_told_with_its_phase),
        cmocka_unit_test(test_any_name_can_be_told),
        cmocka_unit_test(test_exec_gets_input_and_its_end),
        cmocka_unit_test(test_process_waits_for_credit),
        cmocka_unit_test(test_a_saved_guest_begins_anew_with_another_host),
        cmocka_unit_test(test_exec_has_a_terminal_of_its_size),
        cmocka_unit_test(test_workload_with_a_terminal),
        cmocka_unit_test(test_signals_reach_whom_they_are_for),
        cmocka_unit_test(test_exec_ends_though_others_have_its_streams),
        cmocka_unit_test(test_files_are_copied_both_ways),
        cmocka_unit_test(test_execs_leave_nothing_behind),
        cmocka_unit_test(test_host_that_goes_ends_the_workload),
    };
    cannot = rig_set_up(&rig);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    rig_tear_down(&rig);
    return r;
}
