// SPDX-License-Identifier: Apache-2.0
/* orlop-vm-check: boots test guests for `orlop doctor --microvm`. It prints one line for each finding:
 *     ok|note|lacks TAB text TAB remedy
 * Its files are on a tmpfs in a private mount namespace, so it leaves nothing behind even if it is killed. */
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/host_programs.h"
#include "proto/platform/sys.h"
#include "runtime/image/archive/erofs.h"
#include "runtime/vm/files.h"
#include "runtime/vm/kvm.h"
#include "runtime/vm/vm.h"
#include "trial.h"

static const char ok[] = "ok", note[] = "note", lacks[] = "lacks";
static const char install_kernel[] = "install the release's orlop-kernel (see 'orlop help "
                                     "microvms'), or Debian's linux-image-cloud-amd64";

/* Returns false for a finding that prevents micro-VMs. */
static printf_like(3, 4) bool print_finding(const char *grade, const char *remedy, const char *fmt,
                                            ...) {
    char text[2 * ERR_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (char *c = text; *c; c++) /* the text may quote the guest's console */
        if (*c < ' ' || *c > '~') *c = '?';
    printf("%s\t%s\t%s\n", grade, text, remedy);
    return grade != lacks;
}

/* --- prerequisites --- */

static bool check_kvm(struct trial_setup *s) {
    struct err err = {0};
    if (vm_check_kvm_works(&err) == 0) return print_finding(ok, "", "KVM works");
    s->emulated = !str_empty(getenv("ORLOP_MICROVM_EMULATION"));
    return s->emulated
               ? print_finding(note, "", "using emulation, which is not a security boundary: %s",
                               err.text)
               : print_finding(lacks, "", "%s; enable virtualization in the firmware or hypervisor",
                               err.text);
}

static bool print_missing(const char *program, const char *problem) {
    const struct program_advice advice =
        host_program_install_advice(host_program_named(program), "", package_manager_find(""));
    return print_finding(lacks, advice.remedy, "%s", problem);
}

static bool check_tools(void) {
    struct err err = {0};
    struct strv files = {0};
    bool fine = true;
    if (vm_list_qemu_jail_files(&files, &err) < 0) fine = print_missing("QEMU", err.text);
    strv_fini(&files);
    if (access("/sbin/mke2fs", X_OK) < 0) fine = print_missing("mke2fs", "mke2fs is missing");
    if (access("/dev/net/tun", F_OK) < 0)
        fine = print_finding(lacks, "modprobe tun", "/dev/net/tun is missing");
    return fine;
}

static bool check_kernel(struct trial_setup *s) {
    struct err err = {0};
    const char *kernel = getenv("ORLOP_MICROVM_KERNEL");
    if (vm_boot_open(VM_RUN, str_empty(kernel) ? NULL : kernel, &s->boot, &err) < 0)
        return print_finding(lacks, str_empty(kernel) ? install_kernel : "", "%s", err.text);
    return print_finding(ok, "", "guest kernel %s", s->boot.version);
}

/* The guest's root holds only this program. */
static int make_test_root_disk(struct err *err) {
    static const char path[] = VM_RUN "/disk";
    struct image_budget budget;
    auto_fd int self = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    auto_fd int disk = self < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0400);
    if (disk < 0) return err_set(err, -errno, "cannot create a disk");
    image__budget_init(&budget, &image__limits_default, disk);
    int r = image__write_erofs_single_entry(self, WORKLOAD_NAME, disk, &budget, err);
    if (r < 0) return r;
    r = open(path, O_RDONLY | O_CLOEXEC);
    return r < 0 ? err_set(err, -errno, "cannot open the disk") : r;
}

static int set_up_trial_environment(struct trial_setup *s, struct err *err) {
    /* The dup2() reserves the descriptor number for the VmOrder. */
    int r = dup2(STDIN_FILENO, VM_SPEC_FD) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
                    unshare(CLONE_NEWNS) < 0
                ? -errno
                : 0;
    if (r == 0) r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    if (r == 0) r = sys_mount("none", VM_RUN, "tmpfs", 0, "mode=700");
    if (r < 0) return err_set(err, r, "cannot create a mount namespace");
    s->template_memory = memfd_create("vm-memory", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    s->template_state = memfd_create("vm-state", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (s->template_memory < 0 || s->template_state < 0)
        return err_set(err, -errno, "cannot create a template");
    s->disk = make_test_root_disk(err);
    return s->disk < 0 ? s->disk : 0;
}

/* --- guests --- */

static void report_guest_findings(const struct trial_setup *s, const struct trial *t) {
    if (!t->clock_is_right) print_finding(lacks, "", "the guest's clock is wrong");
    if (t->guest.nested_virtualization && !s->emulated)
        print_finding(lacks, "", "the guest has access to nested virtualization");
    if (!t->guest.pressure)
        print_finding(note, install_kernel,
                      "the guest kernel lacks PSI: a guest that runs out of memory can stall");
    if (!t->guest.containers)
        print_finding(note, install_kernel,
                      "the guest kernel lacks the networking that container engines need");
}

static void check_warm_start(const struct trial_setup *s, const struct trial *original) {
    struct err err = {0};
    struct trial t = {0};
    if (s->boot.reads_disks)
        print_finding(note, install_kernel,
                      "no warm starts: the guest kernel has virtio_blk built in");
    else if (trial_run(s, TRIAL_WARM, &t, &err) < 0)
        print_finding(note, "", "no warm starts: %s", err.text);
    else if (!t.clock_is_right || t.guest.random == original->guest.random)
        print_finding(lacks, "",
                      "a warm start does not renew the guest's clock and random numbers");
    else
        print_finding(ok, "", "warm start: %jd ms", (intmax_t) t.start_ms);
}

static void run_trials(const struct trial_setup *s) {
    struct err err = {0};
    struct trial first = {0}, cold = {0};
    /* The first boot is not timed: it also reads QEMU from the disk. */
    if (trial_run(s, TRIAL_MAKE_TEMPLATE, &first, &err) < 0 ||
        trial_run(s, TRIAL_COLD, &cold, &err) < 0) {
        print_finding(lacks, "", "a test guest failed: %s", err.text);
        return;
    }
    report_guest_findings(s, &cold);
    print_finding(ok, "", "cold start: %jd ms", (intmax_t) cold.start_ms);
    check_warm_start(s, &first);
    if (cold.own_kib)
        print_finding(ok, "",
                      "memory overhead: %.1f MiB for each micro-VM, and %.1f MiB shared by all",
                      (double) cold.own_kib / 1024, (double) cold.file_kib / 1024);
    else
        print_finding(note, "", "memory overhead: unknown");
}

int main(int argc, char **argv) {
    struct trial_setup s = {0};
    struct err err = {0};
    fd_fill_standard();
    if (argc == 2 && str_eq(argv[1], WORKLOAD_OPTION)) return workload_report_guest_facts();
    if (argc != 1) {
        (void) fputs("orlop-vm-check is started by `orlop doctor --microvm`\n", stderr);
        return 2;
    }
    if (set_up_trial_environment(&s, &err) < 0) {
        print_finding(lacks, geteuid() ? "sudo orlop doctor --microvm" : "", "not checked: %s",
                      err.text);
        return EXIT_SUCCESS;
    }
    bool kvm = check_kvm(&s), tools = check_tools(), kernel = check_kernel(&s);
    if (kvm && tools && kernel) run_trials(&s);
    return EXIT_SUCCESS;
}
