// SPDX-License-Identifier: Apache-2.0
/* orlop-vm with a program in QEMU's place (fake_vmm.c): streams, ends, execs; guests and monitors that do
 * not keep to the rules; what the cage refuses.
 * Seen to fail when cage.c loads no filter (V1). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/outq.h"
#include "runtime/vm/client.h"
#include "runtime/vm/machine.h"
#include "runtime/vm/qmp.h"
#include "runtime/vm/template_cache.h"
#include "runtime/vm/vm.h"

static const char *mode, *copy_mode; /* of a copy; NULL: it boots */
static char folder[] = "/tmp/test_vm_machine.XXXXXX", socket_path[64], save_path[64];

static int fake_arguments(const Orlop__VmOrder *o, const struct vmm_ends *e, struct strv *ret) {
    char *const words[] = {mem_strdup("fake_vmm"), mem_strdup(o->template_ ? copy_mode : mode),
                           mem_printf("%d", e->control), mem_printf("%d", e->monitor),
                           mem_printf("%d", e->console)};
    for (size_t i = 0; i < array_len(words); i++)
        if (strv_take(ret, words[i]) < 0) return -ENOMEM;
    return 0;
}

static int fake_load(struct vmm_monitor *, int in, struct err *err) {
    return !copy_mode || str_eq(copy_mode, "other QEMU")
               ? err_say(err, -EPROTO, "state of another version")
               : fcntl(in, F_GETFD);
}
static int fake_save(struct vmm_monitor *, const struct vmm_save *how, struct err *err) {
    dprintf(2, "stopped\n");
    return write(how->out, "state", 5) == 5 ? 0 : err_set(err, -errno, "the state");
}
static int fake_go_on(struct vmm_monitor *m, struct err *err) {
    (void) err;
    if (str_eq(mode, "still")) dprintf(2, "goes on\n");
    return m->fd < 0 ? -EPIPE : 0;
}

static struct vmm_ops fake = {.program = FAKE_VMM,
                              .boot_ms = 60000,
                              .arguments = fake_arguments,
                              .hear = qmp_receive,
                              .save = fake_save,
                              .load = fake_load,
                              .go_on = fake_go_on};

enum { TEMPLATE_BYTES = 1 << 16 };
static int template_fd = -1;
static Orlop__VmSuspend *suspend;
static Orlop__VmDisk *disks[3];
static size_t n_disks;

struct vm {
    pid_t pid;
    int in, out, errors, report;
};

/* In a process of its own, as the first process of a jail. */
[[noreturn]] static void run_machine(const int in[2], const int out[2], const int errors[2],
                                     int report) {
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__GuestRenew renew = ORLOP__GUEST_RENEW__INIT;
    Orlop__GuestStart start = ORLOP__GUEST_START__INIT;
    Orlop__VmOrder order = ORLOP__VM_ORDER__INIT;
    start.spec = &spec;
    start.renew = &renew;
    order.start = &start;
    order.fd_kernel = order.fd_initrd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    order.fd_report = report;
    order.disks = disks;
    order.n_disks = n_disks;
    order.fixed_disk_sizes = true;
    order.suspend = suspend;
    Orlop__VmTemplate template = ORLOP__VM_TEMPLATE__INIT;
    template.fd_memory = template_fd;
    template.fd_state = fcntl(template_fd, F_DUPFD_CLOEXEC, 0);
    order.memory_bytes = TEMPLATE_BYTES;
    if (copy_mode) order.template_ = &template;
    order.emulated = true; /* else it must be able to open /dev/kvm */
    if (dup2(in[0], 0) < 0 || dup2(out[1], 1) < 0 || dup2(errors[1], 2) < 0) _exit(99);
    close(in[1]); /* else its input never ends */
    close(out[0]);
    close(errors[0]);
    _exit(machine_run(&fake, &order, socket_path, save_path));
}

static struct vm start_vm(const char *what) {
    int in[2], out[2], errors[2];
    mode = what;
    assert_int_equal(pipe2(in, O_CLOEXEC), 0);
    assert_int_equal(pipe2(out, O_CLOEXEC), 0);
    assert_int_equal(pipe2(errors, O_CLOEXEC), 0);
    struct vm v = {.report = memfd_create("report", MFD_CLOEXEC)};
    v.pid = fork();
    if (v.pid == 0) run_machine(in, out, errors, v.report);
    close(in[0]);
    close(out[1]);
    close(errors[1]);
    v.in = in[1];
    v.out = out[0];
    v.errors = errors[0];
    return v;
}

static int end_vm(struct vm *v) {
    int status;
    fd_close(&v->in);
    fd_close(&v->out);
    fd_close(&v->errors);
    assert_int_equal(waitpid(v->pid, &status, 0), v->pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static Orlop__VmReport *read_report(struct vm *v) {
    uint8_t bytes[2048];
    ssize_t n = pread(v->report, bytes, sizeof bytes, 0);
    assert_true(n >= 0);
    fd_close(&v->report);
    return orlop__vm_report__unpack(NULL, (size_t) n, bytes);
}

static char *read_all(int fd, char *text, size_t size) {
    ssize_t n = fd_read_full(fd, text, size - 1);
    assert_true(n >= 0);
    text[n] = 0;
    return text;
}

static void wait_for_ready(const struct vm *v) {
    char text[7] = "";
    assert_int_equal(fd_read_full(v->out, text, 6), 6);
    assert_string_equal(text, "ready\n");
}

/* --- the monitor --- */

static int take(struct vmm_monitor *m, const char *line) {
    return qmp_handle_line(m, line, strlen(line), NULL);
}

/* QEMU answers our greeting, too: that is no command's answer. */
static void test_answers_belong_to_commands(void **) {
    struct vmm_monitor m = {.fd = open("/dev/null", O_WRONLY | O_CLOEXEC)};
    assert_int_equal(take(&m, "{\"QMP\": {\"version\": {\"qemu\": {\"major\": 7}}}}"), 0);
    assert_false(m.greeted);
    assert_int_equal(take(&m, "{\"return\": {}}"), 0);
    assert_true(m.greeted);
    assert_int_equal(m.answer, 0);
    assert_int_equal(take(&m, "{\"return\": {\"status\": \"inmigrate\"}}"), 0);
    assert_int_equal(m.answer, 1);
    assert_string_equal(m.text, "inmigrate");
    assert_int_equal(take(&m, "{\"error\": {\"class\": \"x\", \"desc\": \"no such thing\"}}"), 0);
    assert_int_equal(m.answer, -EPROTO);
    assert_string_equal(m.text, "no such thing");
    assert_int_equal(take(&m, "[1"), -EPROTO);
    fd_close(&m.fd);
}

/* It says yes to everything, and sends a state by the descriptor that it gets, if that is a socket. */
[[noreturn]] static void play_qemu_11(int monitor) {
    static const char yes[] = "{\"return\": {\"status\": \"completed\"}}\n";
    for (;;) {
        char command[256];
        alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
        struct iovec iov = {command, sizeof command};
        struct msghdr m = {.msg_iov = &iov,
                           .msg_iovlen = 1,
                           .msg_control = control,
                           .msg_controllen = sizeof control};
        if (recvmsg(monitor, &m, 0) <= 0) _exit(0);
        const struct cmsghdr *c = CMSG_FIRSTHDR(&m);
        int fd = -1;
        if (c) memcpy(&fd, CMSG_DATA(c), sizeof fd);
        if (c && send(fd, "state", 5, MSG_NOSIGNAL) != 5) _exit(1);
        fd_close(&fd);
        if (fd_write_all(monitor, yes, sizeof yes - 1) < 0) _exit(1);
    }
}

static void test_a_state_is_saved_through_a_socket(void **) {
    int ends[2], status;
    char saved[8] = "";
    auto_fd int file = memfd_create("state", MFD_CLOEXEC);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    pid_t pid = fork();
    fd_close(&ends[pid == 0 ? 0 : 1]);
    if (pid == 0) play_qemu_11(ends[1]);
    struct vmm_monitor m = {.fd = ends[0], .greeted = true};
    buf_init(&m.in, VMM_LINE_MAX);
    int r = qmp_save(&m, &(struct vmm_save){.out = file, .max_bytes = VMM_STATE_MAX, .cancel = -1},
                     NULL);
    buf_fini(&m.in);
    fd_close(&m.fd);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(r, 0);
    assert_int_equal(pread(file, saved, sizeof saved - 1, 0), 5);
    assert_string_equal(saved, "state");
}

/* --- how workloads end --- */

static void test_a_workload_runs_and_ends(void **) {
    char text[64];
    struct vm v = start_vm("code");
    assert_string_equal(read_all(v.out, text, sizeof text), "to stdout\n");
    assert_string_equal(read_all(v.errors, text, sizeof text), "to stderr\n");
    assert_int_equal(end_vm(&v), 7);
    Orlop__VmReport *r = read_report(&v);
    assert_true(r->running);
    assert_null(r->failed);
    orlop__vm_report__free_unpacked(r, NULL);
}

/* What becomes of a copy; "": it runs. */
static void test_a_copy_that_does_not_wake_is_booted(void **) {
    static const struct {
        const char *mode, *out, *why;
    } cases[] = {{"copy", "a copy\n", ""},
                 {"refusal", "to stdout\n", "the virtual machine exited with code 1: "},
                 {"other version", "to stdout\n", "the guest init uses protocol version "},
                 {"other QEMU", "to stdout\n", "state of another version"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        char text[64];
        template_fd = memfd_create("template", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        assert_int_equal(ftruncate(template_fd, TEMPLATE_BYTES), 0);
        copy_mode = cases[i].mode;
        struct vm v = start_vm("code");
        copy_mode = NULL;
        assert_string_equal(read_all(v.out, text, sizeof text), cases[i].out);
        assert_int_equal(end_vm(&v), *cases[i].why ? 7 : 0);
        Orlop__VmReport *r = read_report(&v);
        assert_true(r->running);
        assert_null(r->failed);
        assert_int_equal(strncmp(r->booted_because, cases[i].why, strlen(cases[i].why)), 0);
        assert_int_equal(*r->booted_because != 0, *cases[i].why != 0);
        assert_int_equal(fcntl(template_fd, F_GET_SEALS), *cases[i].why ? VM_TEMPLATE_BAD : 0);
        orlop__vm_report__free_unpacked(r, NULL);
        fd_close(&template_fd);
    }
}

static void test_a_machine_that_runs_keeps_no_template(void **) {
    char path[48], link[32] = "";
    template_fd = memfd_create("template", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    assert_int_equal(ftruncate(template_fd, TEMPLATE_BYTES), 0);
    copy_mode = "other QEMU";
    struct vm v = start_vm("signal");
    copy_mode = NULL;
    wait_for_ready(&v);
    snprintf(path, sizeof path, "/proc/%d/fd/%d", v.pid, template_fd);
    (void) !readlink(path, link, sizeof link - 1);
    assert_int_equal(kill(v.pid, SIGTERM), 0);
    assert_int_equal(end_vm(&v), 128 + SIGTERM);
    fd_close(&v.report);
    fd_close(&template_fd);
    assert_null(strstr(link, "template"));
}

static struct vm_save_response await_answer(int socket) {
    struct vm_save_response a;
    assert_int_equal(poll(&(struct pollfd){socket, POLLIN, 0}, 1, -1), 1);
    assert_int_equal(recv(socket, &a, sizeof a, 0), sizeof a);
    return a;
}

/* The guest ends with 0 when it is told to go on. */
static void test_it_goes_on_whenever_its_saver_goes(void **) {
    enum { UNANSWERED, STANDS, ASKED, SAVED, FAILED, STEPS };
    for (int step = 0; step < STEPS; step++) {
        char text[64];
        auto_fd int file = step == FAILED ? open("/dev/null", O_RDONLY | O_CLOEXEC)
                                          : memfd_create("saved", MFD_CLOEXEC);
        struct vm v = start_vm(step == UNANSWERED ? "still late" : "still");
        wait_for_ready(&v);
        int socket = packet_connect(save_path);
        assert_true(socket >= 0);
        if (step >= STANDS) assert_false(await_answer(socket).failed);
        if (step >= ASKED)
            assert_int_equal(packet_send(socket, "", 1, (int[]){file, file, file}, 3), 0);
        if (step >= SAVED) assert_int_equal(await_answer(socket).failed, step == FAILED);
        fd_close(&socket);
        assert_string_equal(read_all(v.errors, text, sizeof text),
                            step >= ASKED ? "stopped\ngoes on\n" : "");
        assert_string_equal(read_all(v.out, text, sizeof text), "asked\n");
        assert_int_equal(end_vm(&v), 0);
        fd_close(&v.report);
    }
}

/* --- faults in a suspension; tests/integration/microvm/vm_suspend.sh has the rest --- */

static struct vm start_idle_vm(int state_file) {
    Orlop__VmSuspend s = ORLOP__VM_SUSPEND__INIT;
    auto_fd int memory = memfd_create("memory", MFD_CLOEXEC);
    s.after_ms = 1;
    s.fd_state = state_file;
    s.fd_memory = memory;
    suspend = &s;
    struct vm v = start_vm("idle");
    suspend = NULL;
    return v;
}

static void test_a_vm_that_cannot_be_saved_keeps_running(void **) {
    char text[64];
    auto_fd int full = open("/dev/full", O_WRONLY | O_CLOEXEC);
    struct vm v = start_idle_vm(full);
    assert_string_equal(read_all(v.errors, text, sizeof text), "stopped\n");
    assert_int_equal(end_vm(&v), 0);
    Orlop__VmReport *r = read_report(&v);
    assert_false(r->suspending || r->suspended);
    assert_non_null(strstr(r->suspend_error, "No space left"));
    orlop__vm_report__free_unpacked(r, NULL);
}

static bool is_suspended(const struct vm *v) {
    struct vm copy = {.report = fcntl(v->report, F_DUPFD_CLOEXEC, 0)};
    Orlop__VmReport *r = read_report(&copy);
    bool suspended = r && r->suspended;
    orlop__vm_report__free_unpacked(r, NULL);
    return suspended;
}

static void test_a_vm_that_cannot_be_resumed_fails(void **) {
    auto_fd int file = memfd_create("state", MFD_CLOEXEC);
    struct vm v = start_idle_vm(file);
    while (!is_suspended(&v)) assert_int_equal(poll(&(struct pollfd){v.out, POLLIN, 0}, 1, 10), 0);
    assert_int_equal(end_vm(&v), VM_EXIT_FAILED); /* the end of its input wakes it */
    Orlop__VmReport *r = read_report(&v);
    assert_string_equal(r->failed->text,
                        "cannot resume the suspended micro-VM: state of another version");
    orlop__vm_report__free_unpacked(r, NULL);
}

static void test_who_stands_still_unasked_is_ended(void **) {
    struct vm v = start_vm("still unasked");
    assert_int_equal(end_vm(&v), VM_EXIT_FAILED);
    Orlop__VmReport *r = read_report(&v);
    assert_non_null(strstr(r->failed->text, "unexpected freeze"));
    orlop__vm_report__free_unpacked(r, NULL);
}

static void test_want_of_memory_is_told(void **) {
    struct vm v = start_vm("oom");
    assert_int_equal(end_vm(&v), 128 + SIGKILL);
    Orlop__VmReport *r = read_report(&v);
    assert_true(r->out_of_memory);
    orlop__vm_report__free_unpacked(r, NULL);
}

static void test_signals_reach_the_workload(void **) {
    static const struct {
        int sent, got;
    } cases[] = {
        {SIGTERM, SIGTERM}, {SIGUSR1, SIGUSR1}, {SIGPIPE, SIGPIPE}, {VM_SIGNAL_KILL, SIGKILL}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct vm v = start_vm("signal");
        wait_for_ready(&v);
        assert_int_equal(kill(v.pid, cases[i].sent), 0);
        assert_int_equal(end_vm(&v), 128 + cases[i].got);
        fd_close(&v.report);
    }
}

/* Signals that wait are one of each kind, and the first tells whose it is. */
static void test_an_end_behind_a_users_sigchld_is_heard(void **) {
    char path[64];
    auto_free char *child = NULL;
    size_t n;
    int status;
    struct vm v = start_vm("signal");
    wait_for_ready(&v);
    assert_int_equal(kill(v.pid, SIGSTOP), 0);
    assert_int_equal(waitpid(v.pid, &status, WUNTRACED), v.pid);
    assert_int_equal(kill(v.pid, SIGCHLD), 0);
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", v.pid, v.pid);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 64, &child, &n), 0);
    pid_t monitor = atoi(child);
    assert_true(monitor > 1);
    struct pollfd end = {.fd = (int) syscall(SYS_pidfd_open, monitor, 0), .events = POLLIN};
    assert_int_equal(kill(monitor, SIGKILL), 0);
    assert_int_equal(poll(&end, 1, -1), 1);
    assert_int_equal(kill(v.pid, SIGCONT), 0);
    assert_int_equal(end_vm(&v), VM_EXIT_FAILED);
    fd_close(&end.fd);
    fd_close(&v.report);
}

static void test_a_stop_while_it_boots_ends_it(void **) {
    struct vm v = start_vm("silence");
    assert_int_equal(kill(v.pid, 0), 0);
    struct timespec ms = {.tv_nsec = 1000000};
    while (access(socket_path, F_OK) < 0)
        nanosleep(&ms, NULL); /* its signals are blocked by then */
    assert_int_equal(kill(v.pid, SIGTERM), 0);
    assert_int_equal(end_vm(&v), 128 + SIGTERM);
    Orlop__VmReport *r = read_report(&v);
    assert_false(r->running);
    orlop__vm_report__free_unpacked(r, NULL);
}

/* More than there is credit for at once, and than pipes hold. */
static void test_streams_carry_any_amount(void **) {
    enum { SIZE = 3 << 20 };
    struct vm v = start_vm("cat");
    pid_t writer = fork();
    char *text = mem_alloc(SIZE), *back = mem_alloc(SIZE + 1);
    for (size_t i = 0; i < SIZE; i++) text[i] = (char) (i * 7 + i / 255);
    if (writer == 0) _exit(fd_write_all(v.in, text, SIZE) < 0);
    fd_close(&v.in);
    assert_int_equal(fd_read_full(v.out, back, SIZE + 1), SIZE);
    assert_memory_equal(text, back, SIZE);
    assert_int_equal(waitpid(writer, NULL, 0), writer);
    assert_int_equal(end_vm(&v), 0);
    fd_close(&v.report);
    mem_free(text);
    mem_free(back);
}

/* --- what is told when it does not work --- */

static void test_failures_say_why(void **) {
    static const struct {
        const char *mode, *phase, *text;
    } cases[] = {
        {"fail", "exec", "\"nginxx\": executable file not found in $PATH"},
        {"panic", "vm", "the guest kernel panicked: Kernel panic - not syncing: no init"},
        {"refusal", "vm",
         "the virtual machine exited with code 1: qemu-system-x86_64: -M microvm: unsupported "
         "machine type"},
        {"old", "vm", "QEMU 5 is too old: micro-VMs need 7 or newer"},
        {"other version", "vm", "the guest init uses protocol version 2, not 1"},
        {"unknown process", "vm", "frame for an unknown process"},
        {"idle unasked", "vm", "unexpected idle check frame"},
        {"long frame", "vm", "a frame of 2147483647 bytes, more than 33792"},
        {"noise", "vm", "malformed GuestUp frame"},
        {"monitor flood", "vm", "QEMU's monitor: a line of more than 65536 bytes"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct vm v = start_vm(cases[i].mode);
        int code = end_vm(&v);
        Orlop__VmReport *r = read_report(&v);
        if (code != VM_EXIT_FAILED || !r->failed || strcmp(r->failed->text, cases[i].text) != 0 ||
            strcmp(r->failed->phase, cases[i].phase) != 0)
            fail_msg("%s: code %d, %s: %s", cases[i].mode, code, r->failed ? r->failed->phase : "-",
                     r->failed ? r->failed->text : "-");
        orlop__vm_report__free_unpacked(r, NULL);
    }
}

static void test_a_guest_that_never_answers_is_ended(void **) {
    fake.boot_ms = 50;
    struct vm v = start_vm("silence");
    fake.boot_ms = 60000;
    assert_int_equal(end_vm(&v), VM_EXIT_FAILED);
    Orlop__VmReport *r = read_report(&v);
    assert_string_equal(r->failed->text, "the guest has not answered");
    orlop__vm_report__free_unpacked(r, NULL);
}

static void test_without_a_monitor_it_says_so(void **) {
    fake.program = "/nowhere/qemu";
    struct vm v = start_vm("code");
    fake.program = FAKE_VMM;
    assert_int_equal(end_vm(&v), VM_EXIT_FAILED);
    Orlop__VmReport *r = read_report(&v);
    assert_string_equal(r->failed->text, "/nowhere/qemu: No such file or directory");
    assert_int_equal(r->failed->error, ENOENT);
    orlop__vm_report__free_unpacked(r, NULL);
}

/* Output that nobody reads, beyond the credit: the guest is ended, whatever it would still send. */
static void test_more_than_there_is_credit_for_ends_it(void **) {
    struct vm v = start_vm("too much");
    int status;
    struct rusage u;
    /* Nobody reads its output while it is at it. */
    struct timespec ms = {.tv_nsec = 1000000};
    Orlop__VmReport *r = NULL;
    for (bool failed = false; !failed; nanosleep(&ms, NULL)) {
        uint8_t bytes[2048];
        ssize_t n = pread(v.report, bytes, sizeof bytes, 0);
        if (r) orlop__vm_report__free_unpacked(r, NULL);
        r = orlop__vm_report__unpack(NULL, (size_t) n, bytes);
        failed = r && r->failed;
    }
    assert_non_null(strstr(r->failed->text, "bytes of output, with credit for 0"));
    orlop__vm_report__free_unpacked(r, NULL);
    fd_close(&v.in);
    fd_close(&v.out);
    assert_int_equal(wait4(v.pid, &status, 0, &u), v.pid);
    assert_int_equal(WEXITSTATUS(status), VM_EXIT_FAILED);
    fd_close(&v.errors);
    fd_close(&v.report);
}

static void test_a_flood_on_the_console_costs_no_memory(void **) {
    struct vm v = start_vm("console flood");
    int status;
    struct rusage u;
    assert_int_equal(wait4(v.pid, &status, 0, &u), v.pid);
    assert_int_equal(status, 0);
    assert_in_range(u.ru_maxrss, 1,
                    (16 << 10) * (SANITIZED ? 8 : 1)); /* KiB, this program's own with it */
    fd_close(&v.in);
    fd_close(&v.out);
    fd_close(&v.errors);
    fd_close(&v.report);
}

/* --- execs --- */

/* `orlop-vm exec` with WORD; its stdout in TEXT. A wait status. */
static pid_t start_exec(const char *word, int *ret_out) {
    int out[2];
    assert_int_equal(pipe2(out, O_CLOEXEC), 0);
    pid_t pid = fork();
    if (pid == 0) {
        uint8_t bytes[256];
        auto_free char *own = mem_strdup(word);
        const char *argv[] = {own, NULL};
        Orlop__KeeperExec x = ORLOP__KEEPER_EXEC__INIT;
        x.argv = argv;
        x.n_argv = 1;
        size_t n = orlop__keeper_exec__pack(&x, bytes);
        int fd = memfd_create("exec", 0);
        if (fd < 0 || write(fd, bytes, n) != (ssize_t) n || dup2(out[1], 1) < 0) _exit(99);
        if (fd != VM_SPEC_FD && dup2(fd, VM_SPEC_FD) < 0) _exit(99);
        _exit(client_run_exec(socket_path));
    }
    close(out[1]);
    *ret_out = out[0];
    return pid;
}

static int wait_exec(pid_t pid) {
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status;
}

static void test_execs_end_as_they_end_in_the_guest(void **) {
    char text[64];
    int out, other;
    pid_t sleeper = start_exec("sleep", &other); /* it waits: for a socket, then for the workload */
    struct vm v = start_vm("execs");
    wait_for_ready(&v);
    assert_int_equal(fd_read_full(other, text, 5), 5);
    pid_t pid = start_exec("date", &out);
    assert_string_equal(read_all(out, text, sizeof text), "date");
    assert_int_equal(wait_exec(pid), 3 << 8);
    assert_int_equal(kill(sleeper, SIGUSR2), 0); /* the other one is as it was */
    assert_int_equal(wait_exec(sleeper), SIGUSR2);
    /* One that is killed takes its process along: this fake ends when the workload does. */
    pid = start_exec("sleep", &out);
    assert_int_equal(fd_read_full(out, text, 5), 5);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(wait_exec(pid), SIGKILL);
    assert_int_equal(kill(v.pid, SIGTERM), 0);
    assert_int_equal(end_vm(&v), 128 + SIGTERM);
    fd_close(&v.report);
    fd_close(&out);
    fd_close(&other);
}

static void test_an_exec_without_a_machine_fails(void **) {
    int out;
    pid_t pid = start_exec("date", &out);
    assert_int_equal(wait_exec(pid), 126 << 8);
    fd_close(&out);
}

/* --- the cage --- */

static void test_the_monitor_can_do_next_to_nothing(void **) {
    static const char expected[] = "open to write: refused\n"
                                   "open /dev/null to write: refused\n"
                                   "creat: refused\n"
                                   "unlink: absent\n"
                                   "socket: refused\n"
                                   "connect: refused\n"
                                   "fork: refused\n"
                                   "clone: refused\n"
                                   "clone3: absent\n"
                                   "unshare: absent\n"
                                   "execve: refused\n"
                                   "execveat: refused\n"
                                   "ptrace: refused\n"
                                   "process_vm_writev: absent\n"
                                   "mount: refused\n"
                                   "kill another: refused\n"
                                   "tgkill another: refused\n"
                                   "pidfd_open: absent\n"
                                   "bpf: absent\n"
                                   "io_uring_setup: absent\n"
                                   "seccomp: absent\n"
                                   "prctl for a filter: refused\n"
                                   "setsockopt: absent\n"
                                   "huge pages: refused\n"
                                   "a file of huge pages: refused\n"
                                   "flock: absent\n"
                                   "own name: done\n"
                                   "own signal: done\n"
                                   "thread: done\n"
                                   "open to read: done\n";
    char text[2048];
    struct vm v = start_vm("cage");
    assert_string_equal(read_all(v.out, text, sizeof text), expected);
    assert_int_equal(end_vm(&v), 0);
    fd_close(&v.report);
}

/* Its image is larger. A smaller disk would be within its file size limit, so it must get no descriptor of that. */
static void test_the_monitor_cannot_grow_its_disk(void **) {
    static const char expected[] = "write its last byte: done\n"
                                   "write behind it: failed\n"
                                   "truncate: failed\n"
                                   "allocate: failed\n"
                                   "zero: failed\n"
                                   "discard: done\n"
                                   "reserve: refused\n"
                                   "reserve zeros: refused\n"
                                   "insert: refused\n"
                                   "reserve by ioctl: refused\n"
                                   "KVM: done\n"
                                   "FIONBIO: done\n"
                                   "offloads of a tap: done\n"
                                   "keep a tap: refused\n"
                                   "line discipline: refused\n"
                                   "flags: done\n"
                                   "lock a part: refused\n"
                                   "lock by its opening: refused\n"
                                   "lease: refused\n";
    static Orlop__VmDisk own = ORLOP__VM_DISK__INIT, image = ORLOP__VM_DISK__INIT;
    char text[512];
    static Orlop__VmDisk small = ORLOP__VM_DISK__INIT;
    small.fd = memfd_create("disk", MFD_CLOEXEC); /* the fake takes the first of this name */
    assert_int_equal(ftruncate(small.fd, 4096), 0);
    own.fd = memfd_create("disk", MFD_CLOEXEC);
    image.fd = memfd_create("image", MFD_CLOEXEC);
    image.read_only = true;
    assert_int_equal(ftruncate(own.fd, 1 << 20), 0);
    assert_int_equal(ftruncate(image.fd, 2 << 20), 0);
    disks[0] = &image;
    disks[1] = &own;
    disks[2] = &small;
    n_disks = 3;
    struct vm v = start_vm("disk");
    n_disks = 0;
    assert_string_equal(read_all(v.out, text, sizeof text), expected);
    assert_int_equal(end_vm(&v), 0);
    fd_close(&v.report);
    fd_close(&own.fd);
    fd_close(&small.fd);
    fd_close(&image.fd);
}

static int make_folder(void **) {
    if (!mkdtemp(folder)) return -1;
    snprintf(socket_path, sizeof socket_path, "%s/s", folder);
    snprintf(save_path, sizeof save_path, "%s/save", folder);
    return 0;
}

static int remove_folder(void **) {
    return fd_remove_tree(AT_FDCWD, folder);
}

static int remove_socket(void **) {
    unlink(socket_path);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_belong_to_commands),
        cmocka_unit_test(test_a_state_is_saved_through_a_socket),
        cmocka_unit_test(test_a_workload_runs_and_ends),
        cmocka_unit_test(test_a_copy_that_does_not_wake_is_booted),
        cmocka_unit_test(test_a_machine_that_runs_keeps_no_template),
        cmocka_unit_test(test_it_goes_on_whenever_its_saver_goes),
        cmocka_unit_test(test_a_vm_that_cannot_be_saved_keeps_running),
        cmocka_unit_test(test_a_vm_that_cannot_be_resumed_fails),
        cmocka_unit_test(test_who_stands_still_unasked_is_ended),
        cmocka_unit_test(test_want_of_memory_is_told),
        cmocka_unit_test(test_signals_reach_the_workload),
        cmocka_unit_test(test_an_end_behind_a_users_sigchld_is_heard),
        cmocka_unit_test_setup(test_a_stop_while_it_boots_ends_it, remove_socket),
        cmocka_unit_test(test_streams_carry_any_amount),
        cmocka_unit_test(test_failures_say_why),
        cmocka_unit_test(test_a_guest_that_never_answers_is_ended),
        cmocka_unit_test(test_without_a_monitor_it_says_so),
        cmocka_unit_test(test_more_than_there_is_credit_for_ends_it),
        cmocka_unit_test(test_a_flood_on_the_console_costs_no_memory),
        cmocka_unit_test_setup(test_execs_end_as_they_end_in_the_guest, remove_socket),
        cmocka_unit_test(test_an_exec_without_a_machine_fails),
        cmocka_unit_test(test_the_monitor_can_do_next_to_nothing),
        cmocka_unit_test(test_the_monitor_cannot_grow_its_disk),
    };
    return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
