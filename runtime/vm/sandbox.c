// SPDX-License-Identifier: Apache-2.0
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/if_tun.h>
#include <linux/kvm.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/mem.h"

/* The system calls that QEMU, glibc and their threads need, given that they open files read-only,
 * create no processes, and use only inherited sockets. Unlisted calls fail with ENOSYS, so that
 * libraries fall back. None of these can load a BPF filter, because all share one kernel pool
 * (net.core.bpf_jit_limit). */
static const int allowed[] = {
    /* descriptors */
    SYS_read,
    SYS_write,
    SYS_readv,
    SYS_writev,
    SYS_pread64,
    SYS_pwrite64,
    SYS_preadv,
    SYS_pwritev,
    SYS_preadv2,
    SYS_pwritev2,
    SYS_close,
    SYS_close_range,
    SYS_lseek,
    SYS_dup,
    SYS_dup2,
    SYS_dup3,
    SYS_fstat,
    SYS_stat,
    SYS_lstat,
    SYS_newfstatat,
    SYS_statx,
    SYS_fstatfs,
    SYS_statfs,
    SYS_access,
    SYS_faccessat,
    SYS_faccessat2,
    SYS_readlink,
    SYS_readlinkat,
    SYS_getdents64,
    SYS_getcwd,
    SYS_fchdir,
    SYS_fsync,
    SYS_fdatasync,
    SYS_sync_file_range,
    SYS_ftruncate,
    SYS_fadvise64,
    SYS_pipe,
    SYS_pipe2,
    SYS_sendmsg,
    SYS_recvmsg,
    SYS_sendto,
    SYS_recvfrom,
    SYS_shutdown,
    SYS_getsockopt,
    SYS_getsockname,
    SYS_getpeername,
    /* waiting */
    SYS_poll,
    SYS_ppoll,
    SYS_select,
    SYS_pselect6,
    SYS_epoll_create1,
    SYS_epoll_ctl,
    SYS_epoll_wait,
    SYS_epoll_pwait,
    SYS_epoll_pwait2,
    SYS_eventfd2,
    SYS_signalfd4,
    SYS_timerfd_create,
    SYS_timerfd_settime,
    SYS_timerfd_gettime,
    SYS_futex,
    SYS_restart_syscall,
    /* memory */
    SYS_munmap,
    SYS_mprotect,
    SYS_mremap,
    SYS_madvise,
    SYS_msync,
    SYS_mincore,
    SYS_brk,
    SYS_mlock,
    SYS_mlock2,
    SYS_munlock,
    SYS_membarrier,
    SYS_get_mempolicy,
    SYS_set_mempolicy,
    SYS_mbind,
    /* itself and its threads */
    SYS_exit,
    SYS_exit_group,
    SYS_getpid,
    SYS_getppid,
    SYS_gettid,
    SYS_getpgrp,
    SYS_setpgid,
    SYS_getuid,
    SYS_geteuid,
    SYS_getgid,
    SYS_getegid,
    SYS_getresuid,
    SYS_getresgid,
    SYS_getgroups,
    SYS_arch_prctl,
    SYS_set_tid_address,
    SYS_set_robust_list,
    SYS_rseq,
    SYS_prlimit64,
    SYS_getrlimit,
    SYS_getrusage,
    SYS_umask,
    SYS_rt_sigaction,
    SYS_rt_sigprocmask,
    SYS_rt_sigreturn,
    SYS_rt_sigsuspend,
    SYS_rt_sigtimedwait,
    SYS_rt_sigpending,
    SYS_sigaltstack,
    SYS_sched_yield,
    SYS_sched_getaffinity,
    SYS_sched_getparam,
    SYS_sched_getscheduler,
    SYS_sched_get_priority_max,
    SYS_sched_get_priority_min,
    SYS_getcpu,
    /* time, and the machine */
    SYS_clock_gettime,
    SYS_clock_getres,
    SYS_clock_nanosleep,
    SYS_nanosleep,
    SYS_gettimeofday,
    SYS_time,
    SYS_timer_create,
    SYS_timer_settime,
    SYS_timer_gettime,
    SYS_timer_getoverrun,
    SYS_timer_delete,
    SYS_uname,
    SYS_sysinfo,
    SYS_getrandom,
};

#define NAMESPACES                                                                                 \
    (CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID |  \
     CLONE_NEWNET)

enum { DENY = (int) (SECCOMP_RET_ERRNO | EPERM), ABSENT = (int) (SECCOMP_RET_ERRNO | ENOSYS) };

static void emit(struct vm_sandbox *c, struct sock_filter f) {
    ensure(c->n < VM_SANDBOX_MAX);
    c->program[c->n++] = f;
}

static void emit_return(struct vm_sandbox *c, uint32_t value) {
    emit(c, (struct sock_filter) BPF_STMT(BPF_RET | BPF_K, value));
}

static void emit_load(struct vm_sandbox *c, size_t offset) {
    emit(c, (struct sock_filter) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t) offset));
}

static void emit_load_arg_low32(struct vm_sandbox *c,
                                int argument) { /* the lower half: little-endian */
    emit_load(c, offsetof(struct seccomp_data, args) + sizeof(uint64_t) * (size_t) argument);
}

/* Skips the next COUNT instructions unless the system call is NR. */
static void emit_skip_unless_syscall(struct vm_sandbox *c, int nr, uint8_t count) {
    emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t) nr, 0, count));
}

static void allow(struct vm_sandbox *c, int nr) {
    emit_skip_unless_syscall(c, nr, 1);
    emit_return(c, SECCOMP_RET_ALLOW);
}

static void refuse(struct vm_sandbox *c, int nr) {
    emit_skip_unless_syscall(c, nr, 1);
    emit_return(c, DENY);
}

/* Allows NR if ARGUMENT & MASK equals one of the N VALUES. Otherwise it fails with ERROR. */
static void allow_if_arg_in(struct vm_sandbox *c, int nr, int argument, uint32_t mask,
                            const uint32_t *values, uint8_t n, uint32_t error) {
    emit_skip_unless_syscall(c, nr, (uint8_t) (n + 4));
    emit_load_arg_low32(c, argument);
    emit(c, (struct sock_filter) BPF_STMT(BPF_ALU | BPF_AND | BPF_K, mask));
    for (uint8_t i = 0; i < n; i++)
        emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, values[i],
                                              (uint8_t) (n - i), 0));
    emit_return(c, SECCOMP_RET_ERRNO | error);
    emit_return(c, SECCOMP_RET_ALLOW);
}

static void allow_if_masked_arg_equals(struct vm_sandbox *c, int nr, int argument, uint32_t mask,
                                       uint32_t wanted) {
    allow_if_arg_in(c, nr, argument, mask, &wanted, 1, EPERM);
}

/* Other fallocate modes bypass RLIMIT_FSIZE, by reserving space past the end or inserting a range.
 * They fail as on a file system that lacks them. */
static void allow_safe_fallocate_modes(struct vm_sandbox *c) {
    static const uint32_t modes[] = {0, FALLOC_FL_ZERO_RANGE,
                                     FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE};
    allow_if_arg_in(c, SYS_fallocate, 1, UINT32_MAX, modes, array_len(modes), EOPNOTSUPP);
}

/* Denies hugetlb memory, because no memory limit counts the node's reserved huge pages. */
static void allow_memory_without_hugetlb(struct vm_sandbox *c) {
    allow_if_masked_arg_equals(c, SYS_mmap, 3, MAP_HUGETLB, 0);
    allow_if_masked_arg_equals(c, SYS_memfd_create, 1, MFD_HUGETLB, 0);
}

/* Byte-range locks use memory that no limit counts, and a lease would block others from opening a
 * disk. */
static void allow_safe_fcntl_commands(struct vm_sandbox *c) {
    static const uint32_t commands[] = {F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD,     F_SETFD,
                                        F_GETFL, F_SETFL,         F_GET_SEALS, F_ADD_SEALS};
    allow_if_arg_in(c, SYS_fcntl, 1, UINT32_MAX, commands, array_len(commands), EPERM);
}

/* Allows KVM's ioctls and those listed. File system ioctls can reserve space, and others can make a
 * tap persistent or write to the kernel log. */
static void allow_ioctls(struct vm_sandbox *c) {
    static const uint32_t named[] = {
        FIONBIO,         TUNGETIFF,       TUNGETFEATURES, TUNSETOFFLOAD, TUNSETSNDBUF,
        TUNGETVNETHDRSZ, TUNSETVNETHDRSZ, TUNSETVNETLE,   TUNSETVNETBE,  TUNSETSTEERINGEBPF};
    const uint8_t n = array_len(named);
    emit_skip_unless_syscall(c, SYS_ioctl, n + 5);
    emit_load_arg_low32(c, 1);
    for (uint8_t i = 0; i < n; i++)
        emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, named[i],
                                              (uint8_t) (n - i + 2), 0));
    emit(c,
         (struct sock_filter) BPF_STMT(BPF_ALU | BPF_AND | BPF_K, _IOC_TYPEMASK << _IOC_TYPESHIFT));
    emit(c,
         (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, KVMIO << _IOC_TYPESHIFT, 1, 0));
    emit_return(c, SECCOMP_RET_ERRNO | ENOTTY);
    emit_return(c, SECCOMP_RET_ALLOW);
}

/* A starting QEMU resets a tap's header size, and reads one packet before it has loaded the size that the guest
 * negotiated. That would corrupt the packet that resumes a suspended VM, so the ioctl succeeds without effect. */
static void keep_tap_header_size(struct vm_sandbox *c) {
    emit_skip_unless_syscall(c, SYS_ioctl, 4);
    emit_load_arg_low32(c, 1);
    emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TUNSETVNETHDRSZ, 0, 1));
    emit_return(c, SECCOMP_RET_ERRNO | 0);
    emit_load(c, offsetof(struct seccomp_data, nr));
}

static void allow_safe_prctl_options(struct vm_sandbox *c) {
    static const uint32_t options[] = {PR_SET_NAME, PR_GET_NAME, PR_SET_TIMERSLACK, PR_MCE_KILL,
                                       PR_CAPBSET_READ};
    allow_if_arg_in(c, SYS_prctl, 0, UINT32_MAX, options, array_len(options), EPERM);
}

/* Allows execve only with KEY in its unused arguments. BPF compares 32 bits at a time. */
static void allow_execve_with_key(struct vm_sandbox *c, const struct vm_sandbox_key *key) {
    enum { HALVES = 6, FIRST_UNUSED = 3 };
    emit_skip_unless_syscall(c, SYS_execve, 2 * HALVES + 2);
    for (int i = 0; i < HALVES; i++) {
        uint32_t half = (uint32_t) (key->words[i / 2] >> (i % 2 ? 32 : 0));
        emit_load(c, offsetof(struct seccomp_data, args) + sizeof(uint64_t) * FIRST_UNUSED +
                         sizeof half * (size_t) i);
        uint8_t to_denial = (uint8_t) (2 * (HALVES - 1 - i) + 1);
        emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, half, 0, to_denial));
    }
    emit_return(c, SECCOMP_RET_ALLOW);
    emit_return(c, DENY);
}

/* SELF is the only process that may be signalled. */
static void build_filter(struct vm_sandbox *c, pid_t self, const struct vm_sandbox_options *o,
                         const struct vm_sandbox_key *key) {
    const uint32_t changes =
        O_CREAT | O_TRUNC | O_APPEND | (O_TMPFILE & ~O_DIRECTORY) | (o->writable ? 0 : O_ACCMODE);
    static const int refused[] = {SYS_socket, SYS_socketpair, SYS_connect, SYS_bind,  SYS_listen,
                                  SYS_accept, SYS_accept4,    SYS_fork,    SYS_vfork, SYS_execveat,
                                  SYS_ptrace, SYS_mount,      SYS_tkill,   SYS_creat};
    c->n = 0;
    emit_load(c, offsetof(struct seccomp_data, arch));
    emit_skip_unless_syscall(c, (int) AUDIT_ARCH_X86_64, 1);
    emit(c, (struct sock_filter) BPF_JUMP(BPF_JMP | BPF_JA, 1, 0, 0));
    emit_return(c, SECCOMP_RET_KILL_PROCESS);
    emit_load(c, offsetof(struct seccomp_data, nr));
    /* Each of these loads an argument only for its own system call, and then returns. */
    allow_if_masked_arg_equals(c, SYS_clone, 0, CLONE_THREAD | NAMESPACES, CLONE_THREAD);
    allow_if_masked_arg_equals(c, SYS_open, 1, changes, 0);
    allow_if_masked_arg_equals(c, SYS_openat, 2, changes, 0);
    allow_if_masked_arg_equals(c, SYS_kill, 0, UINT32_MAX, (uint32_t) self);
    allow_if_masked_arg_equals(c, SYS_tgkill, 0, UINT32_MAX, (uint32_t) self);
    allow_safe_fallocate_modes(c);
    allow_memory_without_hugetlb(c);
    allow_safe_fcntl_commands(c);
    if (o->taps_in_use) keep_tap_header_size(c);
    allow_ioctls(c);
    allow_safe_prctl_options(c);
    allow_execve_with_key(c, key);
    for (size_t i = 0; i < array_len(refused); i++) refuse(c, refused[i]);
    for (size_t i = 0; i < array_len(allowed); i++) allow(c, allowed[i]);
    emit_return(c, ABSENT);
}

/* Core dumps are disabled, because they would contain the guest's memory. */
static int set_rlimits(uint64_t file_bytes, struct err *err) {
    static const struct rlimit none = {0, 0}, files = {1024, 1024};
    const struct rlimit size = {file_bytes, file_bytes};
    if (setrlimit(RLIMIT_CORE, &none) < 0 || setrlimit(RLIMIT_NOFILE, &files) < 0 ||
        setrlimit(RLIMIT_FSIZE, &size) < 0)
        return err_set(err, -errno, "cannot set QEMU's resource limits");
    return 0;
}

static int apply_rlimits_and_seccomp(const struct vm_sandbox_options *o, struct vm_sandbox_key *ret,
                                     struct err *err) {
    static struct vm_sandbox sandbox;
    int r = set_rlimits(o->file_bytes, err);
    if (r < 0) return r;
    if (getrandom(ret, sizeof *ret, 0) != sizeof *ret)
        return err_set(err, -EIO, "cannot generate random bytes for the QEMU sandbox");
    build_filter(&sandbox, getpid(), o, ret);
    struct sock_fprog filter = {.len = (unsigned short) sandbox.n, .filter = sandbox.program};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
        syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) < 0)
        return err_set(err, -errno, "cannot load the seccomp program");
    explicit_bzero(&sandbox, sizeof sandbox); /* it contains the key */
    return 0;
}

int vm_sandbox_enter(const struct vm_sandbox_options *o, struct err *err) {
    struct vm_sandbox_key key;
    int r = apply_rlimits_and_seccomp(o, &key, err);
    explicit_bzero(&key, sizeof key);
    return r;
}

int vm_sandbox_exec(const char *program, const char *const argv[],
                    const struct vm_sandbox_options *o, struct err *err) {
    static char *const no_environment[] = {NULL};
    struct vm_sandbox_key key = {{0}};
    int r = apply_rlimits_and_seccomp(o, &key, err);
    if (r < 0) return r;
    syscall(SYS_execve, program, argv, no_environment, key.words[0], key.words[1], key.words[2]);
    return err_set(err, -errno, "%s", program);
}
