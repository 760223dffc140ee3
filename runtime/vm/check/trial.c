// SPDX-License-Identifier: Apache-2.0
#include "trial.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "guest.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/vm/vm.h"

enum { CLOCK_TOLERANCE_MS = 1000, REPORT_BYTES = 4096 };

/* --- starting --- */

static int write_trial_vm_spec(const struct trial_setup *s, enum trial_kind kind, int report,
                               int to) {
    char name[] = WORKLOAD_NAME, path[] = "/" WORKLOAD_NAME, option[] = WORKLOAD_OPTION;
    const char erofs[] = "erofs", *argv[] = {path, option};
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    spec.task = spec.hostname = name;
    spec.argv = argv;
    spec.n_argv = array_len(argv);

    Orlop__GuestDisk root = ORLOP__GUEST_DISK__INIT, *guest_disks[] = {&root};
    root.use = ORLOP__GUEST_DISK__USE__ROOT;
    root.file_system = erofs;
    Orlop__GuestRenew renew = ORLOP__GUEST_RENEW__INIT;
    Orlop__GuestStart start = ORLOP__GUEST_START__INIT;
    start.spec = &spec;
    start.renew = &renew;
    start.disks = guest_disks;
    start.n_disks = 1;

    Orlop__VmDisk disk = ORLOP__VM_DISK__INIT, *disks[] = {&disk};
    disk.fd = s->disk;
    disk.read_only = true;
    Orlop__VmTemplate t = ORLOP__VM_TEMPLATE__INIT;
    t.fd_memory = s->template_memory;
    t.fd_state = s->template_state;
    t.make = kind == TRIAL_MAKE_TEMPLATE;
    Orlop__VmOrder order = ORLOP__VM_ORDER__INIT;
    order.cpus = 1;
    order.memory_bytes = (uint64_t) TRIAL_GUEST_MIB << 20;
    order.emulated = s->emulated;
    order.fd_kernel = s->boot.kernel;
    order.fd_initrd = s->boot.initrd;
    order.fd_report = report;
    order.disks = disks;
    order.n_disks = 1;
    order.start = &start;
    order.template_ = kind == TRIAL_COLD ? NULL : &t;

    size_t n;
    auto_free uint8_t *bytes = pb_pack(&order.base, &n);
    return bytes ? fd_write_all(to, bytes, n) : -ENOMEM;
}

[[noreturn]] static void exec_vm(char *program, const struct trial_setup *s, int order, int report,
                                 int output) {
    const int keep[] = {s->boot.kernel,     s->boot.initrd,    s->disk,
                        s->template_memory, s->template_state, report};
    bool ok = prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && unshare(CLONE_NEWNS) == 0 &&
              sys_mount("none", VM_RUN, "tmpfs", 0, "mode=700") == 0 &&
              dup2(output, STDOUT_FILENO) >= 0 && dup2(order, VM_SPEC_FD) >= 0;
    for (size_t i = 0; ok && i < array_len(keep); i++) ok = fcntl(keep[i], F_SETFD, 0) == 0;
    if (ok) (void) execv(program, (char *[]){program, NULL});
    perror(program);
    _exit(VM_EXIT_FAILED);
}

/* --- memory --- */

struct memory_scan {
    bool in_guest, found_guest;
    uint64_t resident, anonymous, page_tables; /* KiB */
    pid_t child;
};

/* A line of /proc/PID/smaps or status. The guest's memory is the mapping of its size. */
static void add_smaps_or_status_line(char *line, void *ctx) {
    struct memory_scan *m = ctx;
    const char *colon = strchr(line, ':');
    uint64_t kib = colon ? strtoull(colon + 1, NULL, 10) : 0;
    if (str_starts(line, "Size:")) m->in_guest = kib == TRIAL_GUEST_MIB << 10;
    m->found_guest |= m->in_guest;
    if (str_starts(line, "Rss:") && !m->in_guest) m->resident += kib;
    if (str_starts(line, "Anonymous:") && !m->in_guest) m->anonymous += kib;
    if (str_starts(line, "VmPTE:")) m->page_tables += kib;
}

static void parse_child_pid(char *line, void *ctx) {
    ((struct memory_scan *) ctx)->child = (pid_t) strtol(line, NULL, 10);
}

static bool read_proc_file_lines(pid_t pid, const char *file, void (*each)(char *, void *),
                                 struct memory_scan *m) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/task/%d/%s", pid, pid, file);
    return fd_each_line(path, each, m) == 0;
}

static void measure_memory(pid_t vm, struct trial *t) {
    struct memory_scan m = {0};
    if (!read_proc_file_lines(vm, "children", parse_child_pid, &m)) return;
    const pid_t pids[] = {vm, m.child};
    for (size_t i = 0; i < array_len(pids); i++)
        if (!read_proc_file_lines(pids[i], "smaps", add_smaps_or_status_line, &m) ||
            !read_proc_file_lines(pids[i], "status", add_smaps_or_status_line, &m))
            return;
    if (!m.found_guest) return;
    t->own_kib = m.anonymous + m.page_tables;
    t->file_kib = m.resident - m.anonymous;
}

/* --- one trial --- */

static bool read_facts_and_measure_vm(pid_t vm, int output, struct trial *t) {
    int64_t from_ms = clock_mono_ms(), from_unix_ms = clock_unix_ms();
    *t = (struct trial){0};
    if (fd_read_full(output, &t->guest, sizeof t->guest) != sizeof t->guest) return false;
    t->start_ms = clock_mono_ms() - from_ms;
    t->clock_is_right = t->guest.unix_ms >= from_unix_ms - CLOCK_TOLERANCE_MS &&
                        t->guest.unix_ms <= clock_unix_ms() + CLOCK_TOLERANCE_MS;
    measure_memory(vm, t);
    return true;
}

static int check_report(int fd, bool responded, struct err *err) {
    uint8_t bytes[REPORT_BYTES];
    ssize_t n = pread(fd, bytes, sizeof bytes, 0);
    Orlop__VmReport *report = orlop__vm_report__unpack(NULL, n > 0 ? (size_t) n : 0, bytes);
    int r = 0;
    if (report && report->failed)
        r = err_say(err, -EIO, "%s", report->failed->text);
    else if (report && *report->booted_because)
        r = err_say(err, -EIO, "%s", report->booted_because);
    else if (!responded)
        r = err_say(err, -EIO, "the test program did not respond");
    orlop__vm_report__free_unpacked(report, NULL);
    return r;
}

int trial_run(const struct trial_setup *s, enum trial_kind kind, struct trial *ret,
              struct err *err) {
    char program[PROGRAM_PATH_MAX];
    int output[2];
    int r = program_find("orlop-vm", "../runtime/vm", program, err);
    if (r < 0) return r;
    auto_fd int order = sys_memfd_create("order", 0);
    auto_fd int report = order < 0 ? order : sys_memfd_create("report", 0);
    r = report < 0 ? report : write_trial_vm_spec(s, kind, report, order);
    if (r < 0) return err_set(err, r, "cannot write the micro-VM's configuration");
    if (pipe2(output, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot create a pipe");
    auto_fd int from_guest = output[0];
    pid_t vm = fork();
    if (vm == 0) exec_vm(program, s, order, report, output[1]);
    fd_close(&output[1]);
    if (vm < 0) return err_set(err, -errno, "cannot fork");
    bool responded = read_facts_and_measure_vm(vm, from_guest, ret);
    (void) kill(vm, VM_SIGNAL_KILL);
    (void) program_wait(vm);
    return check_report(report, responded, err);
}
