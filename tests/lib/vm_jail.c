// SPDX-License-Identifier: Apache-2.0
/* vm_jail [MODE] PROGRAM KERNEL INITRD ROOT FS MIB COMMAND [ARGUMENT...]: a micro-VM by itself, in a jail as the agent makes
 * them, but without agent and keeper. PROGRAM is orlop-vm. Emulated unless KVM runs. Modes:
 *
 *   (none)         its streams are ours, and so is its exit code
 *   --turns        for bench_turns: a start for each byte that is read
 *   --warm-turns   the same, as copies of a first one
 *   --resume-turns the same for one copy that is suspended: COMMAND must echo its input
 *   --copies       one that leaves a template, then two copies at once, each with a link; and whether the template is as it was
 *   --accelerator  says which it would be: kvm, tcg */
#include <errno.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "guest.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/vm/files.h"
#include "runtime/vm/kvm.h"
#include "runtime/vm/vm.h"

enum { UID = 64321, HIGH = 100 }; /* HIGH: above the numbers that descriptors get in the jail */
enum {
    FD_KERNEL = VM_SPEC_FD + 1,
    FD_INITRD,
    FD_ROOT,
    FD_REPORT,
    FD_MEMORY,
    FD_STATE,
    FD_TAP,
    FD_SUSPEND_STATE,
    FD_SUSPEND_MEMORY,
    FD__END
};

static struct {
    const char **argv; /* from PROGRAM on */
    int argc;
    bool emulated, templates, links, suspends;
    int input; /* the workload's if its output is redirected; 0: none */
    struct strv files;
    int fds[FD__END]; /* by their numbers in the jail */
} vm;

static void must(int r, const char *what) {
    if (r >= 0) return;
    fprintf(stderr, "vm_jail: %s: %s\n", what, err_text(errno));
    exit(99);
}

static int high(int fd, const char *what) {
    must(fd, what);
    int r = fcntl(fd, F_DUPFD_CLOEXEC, HIGH);
    must(r, what);
    close(fd);
    return r;
}

/* --- the order --- */

static int pack(const Orlop__VmOrder *order) {
    size_t n = orlop__vm_order__get_packed_size(order);
    uint8_t *bytes = mem_alloc(n);
    int fd = sys_memfd_create("order", 0);
    must(fd < 0 || !bytes ? -1 : 0, "order");
    orlop__vm_order__pack(order, bytes);
    must(fd_write_all(fd, bytes, n), "write the order");
    mem_free(bytes);
    return fd;
}

/* For the machine NUMBER, which has 10.77.0.NUMBER. */
static int make_order(unsigned number) {
    Orlop__SandboxSpec spec = ORLOP__SANDBOX_SPEC__INIT;
    Orlop__SandboxLink link = ORLOP__SANDBOX_LINK__INIT, *links[] = {&link};
    Orlop__GuestRenew renew = ORLOP__GUEST_RENEW__INIT;
    Orlop__GuestDisk root = ORLOP__GUEST_DISK__INIT, *disks[] = {&root};
    Orlop__GuestStart start = ORLOP__GUEST_START__INIT;
    Orlop__VmDisk disk = ORLOP__VM_DISK__INIT, *vm_disks[] = {&disk};
    Orlop__VmTap tap = ORLOP__VM_TAP__INIT, *taps[] = {&tap};
    Orlop__VmTemplate template = ORLOP__VM_TEMPLATE__INIT;
    Orlop__VmOrder order = ORLOP__VM_ORDER__INIT;
    char task[] = "1", host[] = "vm", path[] = "PATH=/bin:/usr/bin";
    const char *env[] = {path};
    char eth[] = "eth0";
    spec.task = task;
    spec.hostname = host;
    spec.argv = vm.argv + 6;
    spec.n_argv = (size_t) vm.argc - 6;
    spec.env = env;
    spec.n_env = 1;
    link.name = eth;
    link.address = 0x0a4d0000 | number;
    link.prefix_len = 24;
    link.mac = UINT64_C(0x02000a4d0000) | number;
    spec.links = links;
    spec.n_links = vm.links;
    root.use = ORLOP__GUEST_DISK__USE__ROOT;
    root.file_system = vm.argv[4];
    start.spec = &spec;
    start.renew = &renew;
    start.disks = disks;
    start.n_disks = 1;
    disk.fd = FD_ROOT;
    disk.read_only = true;
    tap.fd = FD_TAP;
    order.cpus = 1;
    order.memory_bytes = strtoull(vm.argv[5], NULL, 10) << 20;
    order.emulated = vm.emulated;
    order.fd_kernel = FD_KERNEL;
    order.fd_initrd = FD_INITRD;
    order.fd_report = FD_REPORT;
    order.disks = vm_disks;
    order.n_disks = 1;
    order.taps = taps;
    order.n_taps = vm.links;
    order.start = &start;
    template.fd_memory = FD_MEMORY;
    template.fd_state = FD_STATE;
    template.make = !(fcntl(vm.fds[FD_MEMORY], F_GET_SEALS) & F_SEAL_WRITE);
    if (vm.templates) order.template_ = &template;
    Orlop__VmSuspend suspend = ORLOP__VM_SUSPEND__INIT;
    suspend.after_ms = 1;
    suspend.fd_state = FD_SUSPEND_STATE;
    suspend.fd_memory = FD_SUSPEND_MEMORY;
    if (vm.suspends) order.suspend = &suspend;
    spec.stdin_open = vm.input != 0;
    return pack(&order);
}

/* In our own network namespace. */
static int make_tap(unsigned number) {
    struct ifreq r = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    snprintf(r.ifr_name, sizeof r.ifr_name, "vm%u", number);
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    must(fd, "/dev/net/tun");
    must(ioctl(fd, TUNSETIFF, &r), "make a tap");
    return fd;
}

/* --- the jail --- */

static void bind_file(const char *root, const char *from, const char *at) {
    char path[4096], folder[4096];
    snprintf(path, sizeof path, "%s%s", root, at);
    memcpy(folder, path, sizeof folder);
    *strrchr(folder, '/') = 0;
    must(fd_mkdirs(AT_FDCWD, folder, 0755), folder);
    int fd = open(path, O_CREAT | O_RDONLY | O_CLOEXEC, 0755);
    must(fd, path);
    close(fd);
    must(sys_mount(from, path, NULL, MS_BIND, NULL), from);
}

static void enter_root(void) {
    static const char root[] = "/mnt"; /* of our own mount namespace */
    must(sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), "private mounts");
    must(sys_mount("none", root, "tmpfs", 0, "mode=755"), "root");
    for (size_t i = 0; i < vm.files.n; i++) bind_file(root, vm.files.v[i], vm.files.v[i]);
    bind_file(root, vm.argv[0], VM_PROGRAM);
    bind_file(root, "/dev/null", "/dev/null");
    bind_file(root, "/dev/urandom", "/dev/urandom");
    if (!vm.emulated) bind_file(root, "/dev/kvm", "/dev/kvm");
    must(chdir(root), root);
    must(mkdir("proc", 0755), "proc");
    must(mkdir("run", 0755), "run");
    must(sys_mount("none", "proc", "proc", 0, NULL), "proc");
    must(sys_mount("none", "run", "tmpfs", 0, "mode=700,uid=64321,size=64k"), "run");
    must(sys_mount(NULL, root, NULL, MS_REMOUNT | MS_RDONLY, NULL), "read-only root");
    must(sys_pivot_root(".", "."), "pivot_root");
    must(sys_umount2(".", MNT_DETACH), "leave the host's root");
}

[[noreturn]] static void become(int out) {
    char own[] = VM_PROGRAM, *argv[] = {own, NULL}, *env[] = {NULL};
    if (out != 1)
        must(dup2(vm.input ? vm.input : open("/dev/null", O_RDONLY | O_CLOEXEC), 0), "stdin");
    must(dup2(out, 1), "stdout");
    enter_root();
    for (int i = VM_SPEC_FD; i < FD__END; i++)
        if (vm.fds[i] >= 0) must(dup2(vm.fds[i], i), "dup2");
    must(setresgid(UID, UID, UID), "gid");
    must(setresuid(UID, UID, UID), "uid");
    must(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0), "end with the test");
    must(execve(own, argv, env), own);
    _exit(99);
}

static pid_t start(unsigned number, int out) {
    struct clone_args a = {.flags = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC |
                                    CLONE_NEWUTS,
                           .exit_signal = SIGCHLD};
    vm.fds[VM_SPEC_FD] = high(make_order(number), "order");
    if (vm.links) vm.fds[FD_TAP] = high(make_tap(number), "tap");
    pid_t pid = sys_clone3(&a, sizeof a);
    must(pid, "clone");
    if (pid == 0) become(out);
    fd_close(&vm.fds[VM_SPEC_FD]);
    fd_close(&vm.fds[FD_TAP]);
    return pid;
}

static int wait_for(pid_t pid, struct rusage *ret) {
    int status;
    while (wait4(pid, &status, 0, ret) < 0) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void tell_failure(void) {
    uint8_t bytes[1024];
    ssize_t n = pread(vm.fds[FD_REPORT], bytes, sizeof bytes, 0);
    Orlop__VmReport *r = orlop__vm_report__unpack(NULL, n > 0 ? (size_t) n : 0, bytes);
    if (r && r->failed) fprintf(stderr, "%s: %s\n", r->failed->phase, r->failed->text);
}

/* --- modes --- */

static int run_one(void) {
    struct rusage u;
    int code = wait_for(start(1, 1), &u);
    tell_failure();
    return code;
}

static int64_t us(const struct timeval *t) {
    return (int64_t) t->tv_sec * 1000000 + t->tv_usec;
}

/* Microseconds to the first byte that the workload writes, to the end of all, and of CPU. */
static void turn(bool tell) {
    int out[2];
    char byte;
    struct rusage u;
    must(pipe2(out, O_CLOEXEC), "pipe");
    int64_t from = clock__ns(CLOCK_MONOTONIC);
    pid_t pid = start(1, out[1]);
    close(out[1]);
    if (read(out[0], &byte, 1) != 1) exit(1);
    int64_t first = clock__ns(CLOCK_MONOTONIC);
    if (wait_for(pid, &u) != 0) exit(1);
    close(out[0]);
    if (!tell) return;
    printf("%jd %jd %jd\n", (intmax_t) (first - from) / 1000,
           (intmax_t) (clock__ns(CLOCK_MONOTONIC) - from) / 1000,
           (intmax_t) (us(&u.ru_utime) + us(&u.ru_stime)));
    fflush(stdout);
}

static int answer_turns(void) {
    char byte;
    if (vm.templates) turn(false);
    while (read(0, &byte, 1) == 1) turn(true);
    return 0;
}

static void enable_suspension(void) {
    vm.suspends = true;
    for (int i = FD_SUSPEND_STATE; i <= FD_SUSPEND_MEMORY; i++)
        vm.fds[i] = high(open("/var/tmp", O_RDWR | O_TMPFILE | O_CLOEXEC, 0600), "saved files");
}

static void await_suspension(pid_t pid) {
    for (bool suspended = false; !suspended;) {
        uint8_t bytes[1024];
        (void) poll(NULL, 0, 20);
        if (waitpid(pid, NULL, WNOHANG) != 0) exit(1);
        ssize_t n = pread(vm.fds[FD_REPORT], bytes, sizeof bytes, 0);
        Orlop__VmReport *r = orlop__vm_report__unpack(NULL, n > 0 ? (size_t) n : 0, bytes);
        suspended = r && r->suspended;
        orlop__vm_report__free_unpacked(r, NULL);
    }
}

/* Microseconds from a byte of input to its echo. A turn ends suspended, so that saving disturbs no other. */
static int answer_resume_turns(void) {
    struct rusage u;
    int in[2], out[2];
    char byte;
    must(pipe2(in, O_CLOEXEC), "pipe");
    must(pipe2(out, O_CLOEXEC), "pipe");
    vm.templates = true;
    if (wait_for(start(1, out[1]), &u) != 0) return 1; /* leaves the template */
    vm.input = in[0];
    enable_suspension();
    pid_t pid = start(1, out[1]);
    close(out[1]);
    await_suspension(pid);
    while (read(0, &byte, 1) == 1) {
        int64_t from = clock__ns(CLOCK_MONOTONIC);
        if (write(in[1], &byte, 1) != 1 || read(out[0], &byte, 1) != 1) return 1;
        int64_t took = clock__ns(CLOCK_MONOTONIC) - from;
        await_suspension(pid);
        printf("%jd\n", (intmax_t) took / 1000);
        fflush(stdout);
    }
    close(in[1]);
    return wait_for(pid, &u);
}

/* Of what was written to the template's memory, and how much that is. */
static uint64_t look_at_template(blkcnt_t *ret_blocks) {
    struct stat st;
    uint64_t sum = 0;
    must(fstat(vm.fds[FD_MEMORY], &st), "template");
    char *all = mmap(NULL, (size_t) st.st_size, PROT_READ, MAP_SHARED, vm.fds[FD_MEMORY], 0);
    for (off_t at = 0; (at = lseek(vm.fds[FD_MEMORY], at, SEEK_DATA)) >= 0;) {
        off_t end = lseek(vm.fds[FD_MEMORY], at, SEEK_HOLE);
        sum = sum * 31 + str_hash(all + at, (size_t) (end - at));
        at = end;
    }
    munmap(all, (size_t) st.st_size);
    *ret_blocks = st.st_blocks;
    return sum;
}

static int run_copies(void) {
    struct rusage u;
    blkcnt_t blocks, blocks_after;
    if (wait_for(start(1, 1), &u) != 0) {
        tell_failure();
        return 1;
    }
    uint64_t sum = look_at_template(&blocks);
    pid_t pids[] = {start(2, 1), start(3, 1)};
    int code = wait_for(pids[0], &u);
    code |= wait_for(pids[1], &u);
    tell_failure();
    bool same = sum == look_at_template(&blocks_after) && blocks == blocks_after && blocks > 0;
    puts(same ? "template unchanged" : "template changed");
    return code;
}

int main(int argc, char **argv) {
    struct err err = {0};
    const char *mode = argc > 1 && str_starts(argv[1], "--") ? argv[1] : "";
    vm.emulated = vm_check_kvm_works(&err) < 0;
    if (str_eq(mode, "--accelerator")) return puts(vm.emulated ? "tcg" : "kvm") < 0;
    vm.argv = (const char **) (void *) (argv + 1 + (*mode != 0));
    vm.argc = argc - 1 - (*mode != 0);
    vm.links = str_eq(mode, "--copies");
    vm.templates = vm.links || str_eq(mode, "--warm-turns");
    if (vm.argc < 7) {
        fputs("usage: vm_jail [MODE] PROGRAM KERNEL INITRD ROOT FS MIB COMMAND...\n", stderr);
        return 2;
    }
    if (vm_list_qemu_jail_files(&vm.files, &err) < 0) {
        fprintf(stderr, "%s\n", err.text);
        return 99;
    }
    for (int i = 0; i < FD__END; i++) vm.fds[i] = -1;
    for (int i = FD_KERNEL; i <= FD_ROOT; i++)
        vm.fds[i] = high(open(vm.argv[i - FD_KERNEL + 1], O_RDONLY | O_CLOEXEC), "open files");
    vm.fds[FD_REPORT] = high(sys_memfd_create("report", 0), "report");
    vm.fds[FD_MEMORY] = high(memfd_create("memory", MFD_CLOEXEC | MFD_ALLOW_SEALING), "template");
    vm.fds[FD_STATE] = high(memfd_create("state", MFD_CLOEXEC | MFD_ALLOW_SEALING), "template");
    if (vm.links) return run_copies();
    if (str_eq(mode, "--resume-turns")) return answer_resume_turns();
    return *mode ? answer_turns() : run_one();
}
