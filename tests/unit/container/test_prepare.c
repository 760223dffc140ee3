// SPDX-License-Identifier: Apache-2.0
/* Seen to fail without prepare_seccomp.c's rule for FS_IOC_FSSETXATTR (R15). */
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/fs.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <seccomp.h>
#include <sys/xattr.h>

#include "manifest.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os_names.h"
#include "proto/platform/sys.h"
#include "runtime/container/prepare.h"
#include "runtime/container/seccomp_eval.h"
#include "runtime/fs/copy_tree.h"
#include "runtime/linux/userns.h"

#define MS_PRIVATE_REC ((1u << 14) | (1u << 18))
#define CAP(name) (UINT64_C(1) << CAP_##name)
static const uint64_t docker14 = 0xa80425fb;

/* --- names --- */

static uint64_t caps_of(const char *const *add, const char *const *drop, int *ret) {
    const char *a[4] = {NULL}, *d[4] = {NULL};
    size_t na = 0, nd = 0;
    for (; add && add[na]; na++) a[na] = strdup(add[na]);
    for (; drop && drop[nd]; nd++) d[nd] = strdup(drop[nd]);
    uint64_t caps = 0;
    *ret = prepare_caps(a, na, d, nd, &caps, NULL);
    while (na) free(str_writable(a[--na]));
    while (nd) free(str_writable(d[--nd]));
    return caps;
}

#define L(...) ((const char *const[]){__VA_ARGS__, NULL})

static void test_caps_lists_give_sets(void **state) {
    (void) state;
    const struct {
        const char *const *add, *const *drop;
        int result;
        uint64_t caps;
    } t[] = {
        {NULL, NULL, 0, docker14},
        {NULL, L("ALL"), 0, 0},
        {NULL, L("CHOWN", "CAP_MKNOD"), 0, docker14 & ~(CAP(CHOWN) | CAP(MKNOD))},
        {L("NET_ADMIN"), NULL, 0, docker14 | CAP(NET_ADMIN)},
        {L("cap_net_admin"), NULL, 0, docker14 | CAP(NET_ADMIN)},
        {L("CHOWN"), L("ALL"), 0, CAP(CHOWN)},
        {L("NET_ADMIN"), L("NET_ADMIN"), 0, docker14},
        {L("NOT_THERE"), NULL, -EINVAL, 0},
        {NULL, L("CAP_"), -EINVAL, 0},
        {L(""), NULL, -EINVAL, 0},
    };
    for (size_t i = 0; i < array_len(t); i++) {
        int r;
        uint64_t caps = caps_of(t[i].add, t[i].drop, &r);
        if (r != t[i].result || caps != t[i].caps) print_message("case %zu\n", i);
        assert_int_equal(r, t[i].result);
        assert_true(caps == t[i].caps);
    }
    int r;
    uint64_t all = caps_of(L("ALL"), L("SYS_ADMIN"), &r);
    assert_int_equal(r, 0);
    assert_true(all & CAP(NET_ADMIN));
    assert_false(all & CAP(SYS_ADMIN));
}

static void test_signal_names_give_numbers(void **state) {
    (void) state;
    static const struct {
        const char *name;
        int number;
    } t[] = {{"SIGTERM", SIGTERM}, {"TERM", SIGTERM}, {"sigquit", SIGQUIT},
             {"15", 15},           {"9", SIGKILL},    {"WINCH", SIGWINCH},
             {"64", 64},           {"0", -EINVAL},    {"65", -EINVAL},
             {"", -EINVAL},        {"SIG", -EINVAL},  {"SIGSIGTERM", -EINVAL},
             {"-9", -EINVAL},      {"0x9", -EINVAL},  {"TERM ", -EINVAL},
             {"IOT", SIGABRT},     {"POLL", SIGIO}};
    for (size_t i = 0; i < array_len(t); i++) {
        if (os_signal(t[i].name, NULL) != t[i].number) print_message("\"%s\"\n", t[i].name);
        assert_int_equal(os_signal(t[i].name, NULL), t[i].number);
    }
    assert_int_equal(os_signal("SIGRTMIN+3", NULL), SIGRTMIN + 3);
    assert_int_equal(os_signal("RTMAX-1", NULL), SIGRTMAX - 1);
    assert_int_equal(os_signal("RTMIN+99", NULL), -EINVAL);
    assert_int_equal(os_rlimit("nofile", NULL), RLIMIT_NOFILE);
    assert_int_equal(os_rlimit("memlock", NULL), RLIMIT_MEMLOCK);
    assert_int_equal(os_rlimit("NOFILE", NULL), -EINVAL);
}

/* --- seccomp: the program is run here, not in the kernel --- */

static struct sock_filter program[4096];
static size_t n_program;

static void read_program(int fd) {
    assert_true(fd >= 0);
    ssize_t n = pread(fd, program, sizeof program, 0);
    assert_true(n > 0 && (size_t) n % sizeof *program == 0);
    n_program = (size_t) n / sizeof *program;
    assert_true(n_program < 4096);
}

static void load_program(uint64_t caps) {
    struct err e = {.code = 0};
    auto_fd int fd = prepare_seccomp(caps, &e);
    if (fd < 0) print_message("%s\n", e.text);
    read_program(fd);
}

static uint32_t answer(uint32_t arch, int nr, uint64_t a0) {
    const struct seccomp_data d = {.nr = nr, .arch = arch, .args = {a0}};
    return seccomp_eval(program, n_program, &d);
}

enum {
    ALLOW = (int) SECCOMP_RET_ALLOW,
    NOSYS = (int) (SECCOMP_RET_ERRNO | ENOSYS),
    NOTTY = (int) (SECCOMP_RET_ERRNO | ENOTTY),
    PERM = (int) (SECCOMP_RET_ERRNO | EPERM)
};

static void test_seccomp_answers_of_the_default_set_r12(void **state) {
    (void) state;
    static const struct {
        const char *name;
        uint64_t a0;
        int answer;
    } t[] = {
        {"read", 0, ALLOW},
        {"execve", 0, ALLOW},
        {"futex", 0, ALLOW},
        {"chroot", 0, ALLOW},
        {"socket", AF_INET, ALLOW},
        {"socket", AF_UNIX, ALLOW},
        {"socket", AF_NETLINK, ALLOW},
        {"socket", AF_PACKET, ALLOW},
        {"socket", AF_ALG, PERM},
        {"socket", AF_VSOCK, PERM},
        {"socket", UINT64_C(0x100000000) | AF_ALG, PERM},
        {"socket", UINT64_C(0x100000000) | AF_VSOCK, PERM},
        {"clone", SIGCHLD, ALLOW},
        {"clone", 0x3d0f00, ALLOW},
        {"clone", CLONE_NEWUSER | SIGCHLD, PERM},
        {"clone", CLONE_NEWNS, PERM},
        {"clone", CLONE_NEWCGROUP, PERM},
        {"clone", UINT64_C(0xffffffff00000000) | CLONE_NEWUSER, PERM},
        {"clone3", 0, NOSYS},
        {"unshare", CLONE_NEWUSER, PERM},
        {"setns", 0, PERM},
        {"mount", 0, PERM},
        {"fsopen", 0, PERM},
        {"open_tree", 0, PERM},
        {"move_mount", 0, PERM},
        {"bpf", 0, PERM},
        {"perf_event_open", 0, PERM},
        {"io_uring_setup", 0, PERM},
        {"io_uring_enter", 0, PERM},
        {"keyctl", 0, PERM},
        {"add_key", 0, PERM},
        {"userfaultfd", 0, PERM},
        {"kexec_load", 0, PERM},
        {"init_module", 0, PERM},
        {"reboot", 0, PERM},
        {"settimeofday", 0, PERM},
        {"open_by_handle_at", 0, PERM},
        {"syslog", 0, PERM},
        {"personality", 0, ALLOW},
        {"personality", 0x40000, PERM},
        {"swapon", 0, PERM},
        {"ptrace", 0, ALLOW},
    };
    load_program(docker14);
    uint32_t arch = seccomp_arch_native();
    for (size_t i = 0; i < array_len(t); i++) {
        int nr = seccomp_syscall_resolve_name(t[i].name);
        if (nr < 0) continue; /* not on this machine */
        int got = (int) answer(arch, nr, t[i].a0);
        if (got != t[i].answer)
            print_message("%s(%#llx)\n", t[i].name, (unsigned long long) t[i].a0);
        assert_int_equal(got, t[i].answer);
    }
    assert_int_equal((int) answer(arch, 1000, 0), NOSYS);
    assert_int_equal((int) answer(arch, 462, 0), NOSYS); /* mseal: newer than the list */
#ifdef __x86_64__
    assert_int_equal((int) answer(AUDIT_ARCH_I386, 102, 0), (int) SECCOMP_RET_KILL_PROCESS);
    assert_int_equal((int) answer(arch, 0x40000000, 0), (int) SECCOMP_RET_KILL_PROCESS);
#endif
}

static void test_seccomp_capabilities_open_their_calls(void **state) {
    (void) state;
    static const struct {
        uint64_t caps;
        const char *name;
        uint64_t a0;
    } t[] = {
        {CAP(SYS_ADMIN), "mount", 0},
        {CAP(SYS_ADMIN), "clone3", 0},
        {CAP(SYS_ADMIN), "unshare", CLONE_NEWUSER},
        {CAP(SYS_ADMIN), "clone", CLONE_NEWUSER},
        {CAP(BPF), "bpf", 0},
        {CAP(SYS_TIME), "settimeofday", 0},
        {CAP(SYS_PTRACE), "kcmp", 0},
        {CAP(DAC_READ_SEARCH), "open_by_handle_at", 0},
        {CAP(SYS_NICE), "mbind", 0},
    };
    for (size_t i = 0; i < array_len(t); i++) {
        load_program(docker14 | t[i].caps);
        int nr = seccomp_syscall_resolve_name(t[i].name);
        assert_int_equal((int) answer(seccomp_arch_native(), nr, t[i].a0), ALLOW);
        load_program(docker14);
        assert_int_not_equal((int) answer(seccomp_arch_native(), nr, t[i].a0), ALLOW);
    }
    load_program(docker14 & ~CAP(SYS_CHROOT));
    assert_int_equal((int) answer(seccomp_arch_native(), seccomp_syscall_resolve_name("chroot"), 0),
                     PERM);
}

static void test_seccomp_same_set_is_compiled_once(void **state) {
    (void) state;
    auto_fd int a = prepare_seccomp(docker14, NULL);
    auto_fd int b = prepare_seccomp(docker14 | CAP(NET_ADMIN), NULL); /* opens no call */
    struct stat sa, sb;
    assert_int_equal(fstat(a, &sa), 0);
    assert_int_equal(fstat(b, &sb), 0);
    assert_true(sa.st_ino == sb.st_ino && a != b);
    assert_int_equal(write(a, "x", 1), -1); /* sealed */
    assert_int_equal(errno, EPERM);
}

static uint32_t ioctl_answer(unsigned long command) {
    const struct seccomp_data d = {
        .nr = SYS_ioctl, .arch = seccomp_arch_native(), .args = {3, command}};
    return seccomp_eval(program, n_program, &d);
}

/* Nobody fills another task's quota with files of his own. */
static void test_seccomp_keeps_files_from_other_projects(void **state) {
    (void) state;
    load_program(docker14);
    assert_int_equal((int) ioctl_answer(FS_IOC_FSSETXATTR), NOTTY);
    assert_int_equal((int) ioctl_answer(UINT64_C(1) << 32 | FS_IOC_FSSETXATTR), NOTTY);
    assert_int_equal((int) ioctl_answer(FS_IOC_FSGETXATTR), ALLOW);
    assert_int_equal((int) ioctl_answer(FS_IOC_SETFLAGS), ALLOW);
}

static void test_seccomp_keeps_files_in_their_project(void **state) {
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_in_project(usual, NULL);
    static const struct {
        unsigned long command;
        int answer;
    } t[] = {{FS_IOC_FSSETXATTR, NOTTY},
             {FS_IOC_SETFLAGS, NOTTY},
             {UINT64_C(1) << 32 | FS_IOC_SETFLAGS, NOTTY},
             {FS_IOC_FSGETXATTR, ALLOW},
             {TIOCGWINSZ, ALLOW}};
    read_program(fd);
    uint32_t arch = seccomp_arch_native();
    for (size_t i = 0; i < array_len(t); i++)
        assert_int_equal((int) ioctl_answer(t[i].command), t[i].answer);
    assert_int_equal((int) answer(arch, SYS_read, 0), ALLOW);
    assert_int_equal((int) answer(arch, SYS_mount, 0), PERM);
    assert_int_equal((int) answer(arch, 469, 0), NOSYS); /* file_setattr */
#ifdef __x86_64__
    assert_int_equal((int) answer(AUDIT_ARCH_I386, 54, 0), (int) SECCOMP_RET_KILL_PROCESS);
#endif
}

static uint32_t sendfile_answer(uint64_t offset_at) {
    const struct seccomp_data d = {
        .nr = SYS_sendfile, .arch = seccomp_arch_native(), .args = {1, 3, offset_at}};
    return seccomp_eval(program, n_program, &d);
}

static void test_seccomp_lets_nobody_hold_a_pipe(void **state) {
    const uint32_t arch = seccomp_arch_native(), invalid = SECCOMP_RET_ERRNO | EINVAL;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    assert_int_equal(answer(arch, SYS_splice, 0), invalid);
    assert_int_equal(answer(arch, SYS_tee, 0), invalid);
    assert_int_equal(sendfile_answer(0), invalid);
    assert_int_equal((int) sendfile_answer(4096), ALLOW);
    assert_int_equal((int) sendfile_answer(UINT64_C(1) << 32), ALLOW);
    assert_int_equal((int) answer(arch, SYS_read, 0), ALLOW);
    assert_int_equal((int) answer(arch, SYS_mount, 0), PERM);
}

static uint32_t option_answer(uint64_t level, uint64_t name) {
    const struct seccomp_data d = {
        .nr = SYS_setsockopt, .arch = seccomp_arch_native(), .args = {3, level, name}};
    return seccomp_eval(program, n_program, &d);
}

static uint32_t socket_answer(uint64_t family, uint64_t protocol) {
    const struct seccomp_data d = {
        .nr = SYS_socket, .arch = seccomp_arch_native(), .args = {family, SOCK_RAW, protocol}};
    return seccomp_eval(program, n_program, &d);
}

static void test_seccomp_lets_no_socket_of_a_tenant_linger(void **state) {
    const uint64_t upper = UINT64_C(1) << 32;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    assert_int_equal(option_answer(SOL_SOCKET, SO_LINGER), SECCOMP_RET_ERRNO);
    assert_int_equal(option_answer(upper | SOL_SOCKET, upper | SO_LINGER), SECCOMP_RET_ERRNO);
    assert_int_equal((int) option_answer(SOL_SOCKET, SO_KEEPALIVE), ALLOW);
    assert_int_equal((int) option_answer(SOL_PACKET, SO_LINGER), ALLOW);
    assert_int_equal(option_answer(IPPROTO_TCP, TCP_ULP), SECCOMP_RET_ERRNO | ENOENT);
    assert_int_equal((int) option_answer(IPPROTO_TCP, TCP_NODELAY), ALLOW);
    assert_int_equal(socket_answer(AF_INET, 256 /* SMC */), SECCOMP_RET_ERRNO | EPROTONOSUPPORT);
    assert_int_equal(socket_answer(AF_INET6, 256), SECCOMP_RET_ERRNO | EPROTONOSUPPORT);
}

static void test_seccomp_compiles_no_filter_of_a_tenant(void **state) {
    const uint32_t arch = seccomp_arch_native(), invalid = SECCOMP_RET_ERRNO | EINVAL;
    const uint32_t unknown = SECCOMP_RET_ERRNO | ENOPROTOOPT;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    for (uint64_t upper = 0; upper <= UINT64_C(1) << 32; upper += UINT64_C(1) << 32) {
        assert_int_equal(answer(arch, SYS_seccomp, upper | SECCOMP_SET_MODE_FILTER), invalid);
        assert_int_equal(answer(arch, SYS_prctl, upper | PR_SET_SECCOMP), invalid);
        assert_int_equal(option_answer(upper | SOL_SOCKET, upper | SO_ATTACH_FILTER), unknown);
        assert_int_equal(option_answer(SOL_SOCKET, upper | SO_ATTACH_REUSEPORT_CBPF), unknown);
    }
    assert_int_equal((int) answer(arch, SYS_prctl, PR_SET_NO_NEW_PRIVS), ALLOW);
    assert_int_equal((int) option_answer(SOL_SOCKET, SO_REUSEPORT), ALLOW);
    assert_int_equal((int) option_answer(IPPROTO_IPV6, IPV6_V6ONLY), ALLOW); /* the same number */
    assert_int_equal((int) answer(arch, SYS_bpf, 0), PERM);
    assert_int_equal(answer(AUDIT_ARCH_I386, 102 /* socketcall */, 0), SECCOMP_RET_KILL_PROCESS);
}

static void test_seccomp_keeps_a_tenant_from_the_users_of_jails(void **state) {
    static const int calls[] = {SYS_setuid, SYS_setreuid, SYS_setresuid};
    const uint32_t arch = seccomp_arch_native(), invalid = SECCOMP_RET_ERRNO | EINVAL;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    for (size_t i = 0; i < array_len(calls); i++) {
        assert_int_equal(answer(arch, calls[i], 0x60000000), invalid);
        assert_int_equal(answer(arch, calls[i], UINT64_C(1) << 32 | 0x6fffffff), invalid);
        assert_int_equal((int) answer(arch, calls[i], 0x5fffffff), ALLOW);
        assert_int_equal((int) answer(arch, calls[i], 0x70000000), ALLOW);
        assert_int_equal((int) answer(arch, calls[i], UINT32_MAX /* as it is */), ALLOW);
    }
    assert_int_equal((int) answer(arch, SYS_read, 0x60000000), ALLOW);
}

static uint32_t fcntl_answer(uint64_t command, uint64_t value) {
    const struct seccomp_data d = {
        .nr = SYS_fcntl, .arch = seccomp_arch_native(), .args = {3, command, value}};
    return seccomp_eval(program, n_program, &d);
}

static void test_seccomp_gives_a_tenant_no_lease_or_large_pipe(void **state) {
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    assert_int_equal(fcntl_answer(F_SETLEASE, 0), SECCOMP_RET_ERRNO | EINVAL);
    assert_int_equal(fcntl_answer(UINT64_C(1) << 32 | F_SETLEASE, 0), SECCOMP_RET_ERRNO | EINVAL);
    assert_int_equal(fcntl_answer(1040 /* F_SETDELEG */, 0), SECCOMP_RET_ERRNO | EINVAL);
    assert_int_equal((int) fcntl_answer(F_SET_FILE_RW_HINT, 0), ALLOW);
    assert_int_equal((int) fcntl_answer(F_DUPFD_CLOEXEC, 1 << 20), ALLOW);
    assert_int_equal((int) fcntl_answer(F_SETLK, 1 << 20), ALLOW);
    assert_int_equal((int) fcntl_answer(F_SETPIPE_SZ, 64 << 10), ALLOW);
    assert_int_equal((int) fcntl_answer(F_SETPIPE_SZ, (64 << 10) + 1), PERM);
    assert_int_equal((int) fcntl_answer(UINT64_C(1) << 32 | F_SETPIPE_SZ, 1 << 20), PERM);
}

static void test_seccomp_keeps_a_tenant_from_the_audit_log(void **state) {
    const uint32_t none = SECCOMP_RET_ERRNO | EPROTONOSUPPORT;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    assert_int_equal(socket_answer(AF_NETLINK, NETLINK_AUDIT), none);
    assert_int_equal(socket_answer(AF_NETLINK, UINT64_C(1) << 32 | NETLINK_AUDIT), none);
    assert_int_equal((int) socket_answer(AF_NETLINK, NETLINK_ROUTE), ALLOW);
    assert_int_equal((int) socket_answer(AF_INET, NETLINK_AUDIT), ALLOW);
}

static void test_seccomp_gives_a_tenant_few_families(void **state) {
    const uint32_t arch = seccomp_arch_native(), none = SECCOMP_RET_ERRNO | EAFNOSUPPORT;
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    for (unsigned f = 0; f < 64; f++) {
        bool has = f == AF_UNIX || f == AF_INET || f == AF_INET6 || f == AF_NETLINK;
        assert_int_equal(answer(arch, SYS_socket, f), has ? SECCOMP_RET_ALLOW : none);
        assert_int_equal(answer(arch, SYS_socketpair, f), has ? SECCOMP_RET_ALLOW : none);
    }
    assert_int_equal(answer(arch, SYS_socketpair, UINT64_C(1) << 32 | AF_TIPC), none);
    assert_int_equal((int) answer(arch, SYS_read, AF_TIPC), ALLOW);
    const uint64_t flags[] = {0, SOCK_CLOEXEC, SOCK_NONBLOCK, UINT64_C(1) << 32};
    for (size_t i = 0; i < array_len(flags); i++)
        for (uint64_t type = 0; type < 16; type++) {
            const struct seccomp_data d = {
                .nr = SYS_socket, .arch = arch, .args = {AF_INET, type | flags[i]}};
            assert_int_equal(seccomp_eval(program, n_program, &d),
                             type == SOCK_PACKET ? none : SECCOMP_RET_ALLOW);
        }
}

static uint32_t ptrace_answer(uint64_t request, uint64_t data) {
    const struct seccomp_data d = {
        .nr = SYS_ptrace, .arch = seccomp_arch_native(), .args = {request, 1, 0, data}};
    return seccomp_eval(program, n_program, &d);
}

static void test_seccomp_lets_no_tenant_hold_a_process_at_its_exit(void **state) {
    static const uint64_t with_options[] = {PTRACE_SEIZE, PTRACE_SETOPTIONS,
                                            21 /* its old number */};
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    for (size_t i = 0; i < array_len(with_options); i++) {
        assert_int_equal(ptrace_answer(with_options[i], PTRACE_O_TRACEEXIT | PTRACE_O_TRACEFORK),
                         SECCOMP_RET_ERRNO | EINVAL);
        assert_int_equal((int) ptrace_answer(with_options[i], PTRACE_O_TRACEFORK), ALLOW);
    }
    assert_int_equal((int) ptrace_answer(PTRACE_POKEDATA, PTRACE_O_TRACEEXIT), ALLOW);
    assert_int_equal((int) answer(seccomp_arch_native(), SYS_mount, PTRACE_SEIZE), PERM);
}

static void test_seccomp_gives_a_tenant_no_huge_pages(void **state) {
    static const struct {
        int call, place;
        uint64_t usual, huge;
    } t[] = {{SYS_mmap, 3, MAP_PRIVATE | MAP_ANONYMOUS, MAP_HUGETLB},
             {SYS_memfd_create, 1, MFD_CLOEXEC, MFD_HUGETLB},
             {SYS_shmget, 2, IPC_CREAT | 0777, SHM_HUGETLB}};
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    for (size_t i = 0; i < array_len(t); i++) {
        struct seccomp_data d = {.nr = t[i].call, .arch = seccomp_arch_native()};
        memset(d.args, 0xff, sizeof d.args);
        d.args[t[i].place] = t[i].usual;
        assert_int_equal((int) seccomp_eval(program, n_program, &d), ALLOW);
        d.args[t[i].place] |= t[i].huge;
        assert_int_equal(seccomp_eval(program, n_program, &d), SECCOMP_RET_ERRNO | ENOMEM);
        d.nr = SYS_read;
        assert_int_equal((int) seccomp_eval(program, n_program, &d), ALLOW);
    }
}

static void test_seccomp_gives_a_tenant_no_aio(void **state) {
    (void) state;
    auto_fd int usual = prepare_seccomp(docker14, NULL);
    read_program(usual);
    assert_int_equal((int) answer(seccomp_arch_native(), SYS_io_setup, 128), ALLOW);
    auto_fd int fd = prepare_seccomp_of_tenant(usual, NULL);
    read_program(fd);
    assert_int_equal((int) answer(seccomp_arch_native(), SYS_io_setup, 128), NOSYS);
    assert_int_equal((int) answer(seccomp_arch_native(), SYS_read, 0), ALLOW);
}

/* An old profile under a new libc: what it cannot know is not there, what it leaves out is
 * denied. */
static void test_seccomp_calls_newer_than_a_profile_are_not_there(void **state) {
    (void) state;
    static const struct {
        char usual[24];
        int newer;
    } t[] = {{"SCMP_ACT_ERRNO", NOSYS},
             {"SCMP_ACT_KILL_PROCESS", NOSYS},
             {"SCMP_ACT_ALLOW", ALLOW},
             {"SCMP_ACT_LOG", (int) SECCOMP_RET_LOG}};
    char allow[] = "SCMP_ACT_ALLOW", read[] = "read", newest[] = "openat2", cap[] = "CAP_SYS_ADMIN";
    const char *names[] = {read};
    const char *others[] = {newest};
    const char *caps[] = {cap};
    char usual[24];
    Orlop__SeccompCondition in = ORLOP__SECCOMP_CONDITION__INIT;
    Orlop__SeccompRule a = ORLOP__SECCOMP_RULE__INIT, b = a, *rules[] = {&a, &b};
    Orlop__SeccompProfile p = ORLOP__SECCOMP_PROFILE__INIT;
    in.caps = caps;
    in.n_caps = 1;
    b.includes = &in; /* it knows the call, though it does not allow it here */
    a.action = b.action = allow;
    a.names = names;
    b.names = others;
    a.n_names = b.n_names = 1;
    p.default_action = usual;
    p.rules = rules;
    p.n_rules = array_len(rules);
    for (size_t i = 0; i < array_len(t); i++) {
        memcpy(usual, t[i].usual, sizeof usual);
        auto_fd int fd = prepare_seccomp_profile(&p, docker14, NULL);
        read_program(fd);
        uint32_t arch = seccomp_arch_native();
        assert_int_equal((int) answer(arch, SYS_read, 0), ALLOW);
        assert_int_equal((int) answer(arch, SYS_openat2 + 1, 0), t[i].newer);
        if (i == 0) assert_int_equal((int) answer(arch, SYS_openat2, 0), PERM);
        if (i == 0) assert_int_equal((int) answer(arch, SYS_mount, 0), PERM);
    }
}

/* --- mounts --- */

static char top[64];
static bool mounts_work;

static int set_up_mounts(void **state) {
    (void) state;
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0) return 0;
    if (sys_mount(NULL, "/", NULL, MS_PRIVATE_REC, NULL) < 0) return 0;
    snprintf(top, sizeof top, "/tmp/orlop-prepare-XXXXXX");
    if (!mkdtemp(top) || sys_mount("orlop-test", top, "tmpfs", 0, "mode=755") < 0) return 0;
    mounts_work = chdir(top) == 0;
    return 0;
}

static int tear_down_mounts(void **state) {
    (void) state;
    if (!top[0]) return 0;
    if (chdir("/") < 0) return -1;
    (void) sys_umount2(top, 2);
    return rmdir(top);
}

static void need_mounts(void) {
    if (mounts_work) return;
    print_message("skipped: needs root and a mount namespace\n");
    skip();
}

static void path_of(char *buf, size_t n, const char *name) {
    snprintf(buf, n, "%s/%s", top, name);
}

static void make_file(const char *path, const char *text) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    assert_true(fd >= 0);
    assert_int_equal(fd_write_all(fd, text, strlen(text)), 0);
}

static void test_overlay_of_many_layers_shows_the_top_one(void **state) {
    (void) state;
    need_mounts();
    enum { LAYERS = 300 };
    static char names[LAYERS][96];
    static const char *layers[LAYERS];
    for (int i = 0; i < LAYERS; i++) {
        char name[32];
        snprintf(name, sizeof name, "lay:er,%d", i);
        path_of(names[i], sizeof names[i], name);
        assert_int_equal(mkdir(name, 0755), 0);
        layers[i] = names[i];
    }
    make_file("lay:er,0/who", "top");
    make_file("lay:er,299/who", "bottom");
    make_file("lay:er,299/below", "x");
    char upper[96], work[96], scratch[96];
    path_of(upper, sizeof upper, "upper");
    path_of(work, sizeof work, "work");
    path_of(scratch, sizeof scratch, "scratch");
    assert_int_equal(mkdir("upper", 0755) | mkdir("work", 0755) | mkdir("scratch", 0755), 0);
    struct err e = {.code = 0};
    auto_fd int root = prepare_overlay(layers, LAYERS, upper, work, scratch, &e);
    if (root < 0) print_message("%s\n", e.text);
    assert_true(root >= 0);
    auto_free char *text = NULL;
    assert_int_equal(fd_read_file(root, "who", 16, &text, NULL), 0);
    assert_string_equal(text, "top");
    assert_int_equal(faccessat(root, "below", F_OK, 0), 0);
    auto_fd int made = openat(root, "made", O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    assert_true(made >= 0);
    assert_int_equal(access("upper/made", F_OK), 0);
    assert_int_equal(access("scratch/who", F_OK), -1); /* nothing is left at the scratch place */
    char at[96];
    assert_non_null(getcwd(at, sizeof at));
    assert_string_equal(at, top);
}

static void test_overlay_missing_layer_is_named(void **state) {
    (void) state;
    need_mounts();
    const char *layers[] = {"/nowhere/at/all"};
    struct err e = {.code = 0};
    assert_int_equal(prepare_overlay(layers, 1, top, top, top, &e), -ENOENT);
    assert_non_null(strstr(e.text, "/nowhere/at/all"));
    assert_int_equal(prepare_overlay(layers, 501, top, top, top, &e), -EINVAL);
}

static void test_image_is_read_only_and_not_left(void **state) {
    (void) state;
    need_mounts();
    char one[96], two[96], scratch[96];
    path_of(one, sizeof one, "one");
    path_of(two, sizeof two, "two");
    path_of(scratch, sizeof scratch, "place");
    assert_int_equal(mkdir("one", 0755) | mkdir("two", 0755) | mkdir("place", 0755), 0);
    assert_int_equal(mkdir("one/sub", 0755) | mkdir("two/sub", 0755), 0);
    make_file("one/sub/who", "one");
    make_file("two/sub/who", "two");
    make_file("two/sub/below", "x");
    assert_int_equal(symlink("/etc", "one/sub/out"), 0);
    const char *layers[] = {one, two};
    struct err e = {.code = 0};
    for (size_t n = 1; n <= array_len(layers); n++) {
        bool file = true;
        auto_free char *text = NULL;
        auto_fd int all = prepare_image(layers, n, scratch, "", &file, &e);
        assert_true(all >= 0 && !file);
        assert_int_equal(fd_read_file(all, "sub/who", 16, &text, NULL), 0);
        assert_string_equal(text, "one");
        assert_int_equal(openat(all, "new", O_WRONLY | O_CREAT | O_CLOEXEC, 0600), -1);
        assert_int_equal(errno, EROFS);
        auto_fd int part = prepare_image(layers, n, scratch, "sub", &file, &e);
        assert_true(part >= 0 && !file);
        assert_int_equal(faccessat(part, "below", F_OK, 0), n == 1 ? -1 : 0);
        auto_fd int who = prepare_image(layers, n, scratch, "sub/who", &file, &e);
        assert_true(who >= 0 && file);
    }
    bool file;
    assert_int_equal(prepare_image(layers, 2, scratch, "sub/out", &file, &e), -EXDEV);
    assert_int_equal(prepare_image(layers, 2, scratch, "none", &file, &e), -ENOENT);
    assert_int_equal(rmdir("place"), 0); /* nothing is mounted there */
}

static void test_a_volume_gets_no_host_ids_from_a_mapped_root(void **state) {
    struct vfs_ns_cap_data caps = {VFS_CAP_REVISION_3, {{.permitted = 1}}, USERNS_BASE};
    struct {
        uint32_t version;
        struct posix_acl_xattr_entry e[5];
    } acl = {POSIX_ACL_XATTR_VERSION,
             {{ACL_USER_OBJ, 6, 0},
              {ACL_USER, 4, USERNS_BASE + 33},
              {ACL_GROUP_OBJ, 0, 0},
              {ACL_MASK, 4, 0},
              {ACL_OTHER, 0, 0}}};
    (void) state;
    need_mounts();
    assert_int_equal(mkdir("mapped", 0755) | mkdir("volume", 0755), 0);
    assert_int_equal(chown("mapped", USERNS_BASE, USERNS_BASE), 0);
    make_file("mapped/f", "x");
    assert_int_equal(setxattr("mapped/f", "security.capability", &caps, sizeof caps, 0), 0);
    assert_int_equal(setxattr("mapped/f", "system.posix_acl_access", &acl, sizeof acl, 0), 0);
    auto_fd int root = open("mapped", O_PATH | O_CLOEXEC);
    assert_int_equal(copy_image_dir_if_volume_empty(root, "/", "volume", NULL), 0);
    /* The kernel shows a capability of the host's root without an ID. */
    assert_int_equal(getxattr("volume/f", "security.capability", &caps, sizeof caps),
                     XATTR_CAPS_SZ_2);
    assert_int_equal(getxattr("volume/f", "system.posix_acl_access", &acl, sizeof acl), sizeof acl);
    assert_int_equal(acl.e[1].e_id, 33);
}

static void test_bind_of_file_and_folder(void **state) {
    (void) state;
    need_mounts();
    make_file("source", "s");
    char path[96];
    path_of(path, sizeof path, "source");
    bool file = false;
    auto_fd int m = prepare_bind(path, false, true, &file, NULL);
    assert_true(m >= 0 && file);
    auto_fd int dir = prepare_bind(top, true, false, &file, NULL);
    assert_true(dir >= 0 && !file);
    auto_fd int ro = prepare_bind(top, true, true, &file, NULL);
    assert_int_equal(openat(ro, "new", O_WRONLY | O_CREAT | O_CLOEXEC, 0600), -1);
    assert_int_equal(errno, EROFS);
    struct err e = {.code = 0};
    assert_int_equal(prepare_bind("/no/such", true, false, &file, &e), -ENOENT);
    assert_int_equal(prepare_bind("/proc/self/root", true, false, &file, &e), -ELOOP);
}

static void test_subpath_leaves_its_volume_by_no_way(void **state) {
    (void) state;
    need_mounts();
    char link[96];
    bool file = false;
    struct err e = {.code = 0};
    make_file("plain", "s");
    path_of(link, sizeof link, "out");
    assert_int_equal(symlink("/etc", link), 0);
    struct prepare_bind how = {.source = top, .subpath = "plain"};
    auto_fd int good = prepare_bind_as(&how, &file, &e);
    assert_true(good >= 0 && file);
    static const char *const bad[] = {"out", "out/passwd", "..", "/etc"};
    for (size_t i = 0; i < array_len(bad); i++) {
        how.subpath = bad[i];
        assert_int_equal(prepare_bind_as(&how, &file, &e), -EXDEV);
    }
    how.subpath = "none";
    assert_int_equal(prepare_bind_as(&how, &file, &e), -ENOENT);
}

static void test_filesystem_of_its_own_has_its_options(void **state) {
    (void) state;
    need_mounts();
    struct err e = {.code = 0};
    struct stat st;
    auto_fd int m = prepare_filesystem("tmpfs", "tmpfs", "rw,noexec,,size=1m,mode=711", true, &e);
    assert_true(m >= 0);
    assert_int_equal(fstat(m, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0711);
    assert_int_equal(mkdirat(m, "new", 0700), -1);
    assert_int_equal(errno, EROFS);
    assert_int_equal(prepare_filesystem("tmpfs", "tmpfs", "color=red", true, &e), -EINVAL);
    assert_non_null(strstr(e.text, "color"));
    assert_int_equal(prepare_filesystem("nosuchfs", "x", "", true, &e), -ENODEV);
    assert_string_equal(e.text, "this node's kernel has no file system nosuchfs");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_caps_lists_give_sets),
        cmocka_unit_test(test_signal_names_give_numbers),
        cmocka_unit_test(test_seccomp_answers_of_the_default_set_r12),
        cmocka_unit_test(test_seccomp_capabilities_open_their_calls),
        cmocka_unit_test(test_seccomp_same_set_is_compiled_once),
        cmocka_unit_test(test_seccomp_keeps_files_from_other_projects),
        cmocka_unit_test(test_seccomp_keeps_files_in_their_project),
        cmocka_unit_test(test_seccomp_lets_nobody_hold_a_pipe),
        cmocka_unit_test(test_seccomp_lets_no_socket_of_a_tenant_linger),
        cmocka_unit_test(test_seccomp_gives_a_tenant_no_lease_or_large_pipe),
        cmocka_unit_test(test_seccomp_keeps_a_tenant_from_the_audit_log),
        cmocka_unit_test(test_seccomp_compiles_no_filter_of_a_tenant),
        cmocka_unit_test(test_seccomp_keeps_a_tenant_from_the_users_of_jails),
        cmocka_unit_test(test_seccomp_gives_a_tenant_few_families),
        cmocka_unit_test(test_seccomp_lets_no_tenant_hold_a_process_at_its_exit),
        cmocka_unit_test(test_seccomp_gives_a_tenant_no_huge_pages),
        cmocka_unit_test(test_seccomp_gives_a_tenant_no_aio),
        cmocka_unit_test(test_seccomp_calls_newer_than_a_profile_are_not_there),
        cmocka_unit_test(test_overlay_of_many_layers_shows_the_top_one),
        cmocka_unit_test(test_overlay_missing_layer_is_named),
        cmocka_unit_test(test_image_is_read_only_and_not_left),
        cmocka_unit_test(test_a_volume_gets_no_host_ids_from_a_mapped_root),
        cmocka_unit_test(test_bind_of_file_and_folder),
        cmocka_unit_test(test_subpath_leaves_its_volume_by_no_way),
        cmocka_unit_test(test_filesystem_of_its_own_has_its_options),
    };
    return cmocka_run_group_tests(tests, set_up_mounts, tear_down_mounts);
}
