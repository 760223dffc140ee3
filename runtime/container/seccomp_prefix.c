// SPDX-License-Identifier: Apache-2.0
/* BPF prefixes that restrict a seccomp filter for tenants and project quotas. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/fs.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <seccomp.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/sendfile.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "prepare.h"
#include "process.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/linux/user.h"

enum {
    FILE_SETATTR = 469,  /* Linux 6.17, everywhere */
    OLD_SETOPTIONS = 21, /* of ptrace: x86 still takes it */
    FILTER_BYTES_MAX = PROCESS_FILTER_MAX * (int) sizeof(struct sock_filter)
};

/* A quota counts the files of a project, and without a user namespace the owner of a file may give it to another project,
 * or a folder's new files to none. The usual program forbids the former to all; the latter has other uses. */
static int write_project(int fd) {
    const uint32_t notty = SECCOMP_RET_ERRNO | ENOTTY, nosys = SECCOMP_RET_ERRNO | ENOSYS;
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 8), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FILE_SETATTR, 5, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ioctl, 0, 5),
        /* The kernel looks at the lower half only. */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FS_IOC_FSSETXATTR, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, FS_IOC_SETFLAGS, 0, 2),
        BPF_STMT(BPF_RET | BPF_K, notty),
        BPF_STMT(BPF_RET | BPF_K, nosys),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* The kernel holds a pipe's lock while these two wait for a silent socket at their other end, and whoever looks at the pipe
 * waits with them, past any signal: the relay of a container's output. A sendfile with an offset, as web servers use it,
 * reads from no socket. EINVAL is what files answer that cannot do it, so programs go on with read and write.
 * By tee a process would keep the pages of its input, which count for who wrote them. */
static int write_pipes(int fd) {
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 9), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_tee, 6, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_splice, 5, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_sendfile, 0, 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2]) + 4),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* A lease keeps us from opening a file, as to empty it. Since Linux 6.19 there is a second kind, F_SETDELEG, so no command
 * is allowed that is newer than those that we know. The answer is that of a kernel without them.
 * What waits in the pipe of its input counts for us. The answer is that for a size above fs.pipe-max-size. */
static int write_fcntl(int fd) {
    enum { USUAL_BYTES = 64 << 10 };
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 10), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fcntl, 0, 8),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, F_SETLEASE, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, F_SET_FILE_RW_HINT, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, F_SETPIPE_SZ, 0, 3),
        /* The kernel drops an upper half, or refuses it. */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2])),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, USUAL_BYTES, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

enum { PROTOCOL_SMC = 256 }; /* IPPROTO_SMC, since Linux 6.11 */

/* A system call with two arguments of these values. Both are ints: the kernel looks at the lower halves only. */
static const struct call_rule {
    uint32_t call;
    struct {
        uint32_t place, value;
    } args[2];
    uint32_t error;
} call_rules[] = {
    /* Whoever closes such a socket last waits, for as long as its maker likes. One that is left in a unix socket is closed
     * by others: by us, or by the kernel's collector in any process. No error, as servers give up on one. */
    {SYS_setsockopt, {{1, SOL_SOCKET}, {2, SO_LINGER}}, 0},
    /* The kernel's TLS and SMC have waits of their own in a close. The answers are those of a kernel without them. */
    {SYS_setsockopt, {{1, IPPROTO_TCP}, {2, TCP_ULP}}, ENOENT},
    {SYS_socket, {{0, AF_INET}, {2, PROTOCOL_SMC}}, EPROTONOSUPPORT},
    {SYS_socket, {{0, AF_INET6}, {2, PROTOCOL_SMC}}, EPROTONOSUPPORT},
    /* The node has one audit log. The answer is that of a kernel without it, which sshd and su go on with. */
    {SYS_socket, {{0, AF_NETLINK}, {2, NETLINK_AUDIT}}, EPROTONOSUPPORT},
    /* The kernel has one pool for all compiled filters (net.core.bpf_jit_limit), and no micro-VM starts when it is full.
     * The answers are those of a kernel without them: a success would tell a program of a sandbox that it has not.
     * Our own rules are one program, so nothing is loaded behind these. */
    {SYS_seccomp, {{0, SECCOMP_SET_MODE_FILTER}, {0, SECCOMP_SET_MODE_FILTER}}, EINVAL},
    {SYS_prctl, {{0, PR_SET_SECCOMP}, {0, PR_SET_SECCOMP}}, EINVAL},
    {SYS_setsockopt, {{1, SOL_SOCKET}, {2, SO_ATTACH_FILTER}}, ENOPROTOOPT},
    {SYS_setsockopt, {{1, SOL_SOCKET}, {2, SO_ATTACH_REUSEPORT_CBPF}}, ENOPROTOOPT},
};

static int write_call_rule(int fd, const struct call_rule *r) {
    const uint32_t args = offsetof(struct seccomp_data, args);
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 7), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, r->call, 0, 5),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, args + 8 * r->args[0].place),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, r->args[0].value, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, args + 8 * r->args[1].place),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, r->args[1].value, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | r->error),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* The kernel loads the code of any other family on demand, and some of these linger unasked: TIPC does for 8 s. The close of
 * each packet socket waits for a grace period of RCU, and such a socket can send past the limit of its link. With SOCK_PACKET
 * AF_INET makes one, too. The answer is that of a kernel without them. */
static int write_families(int fd) {
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 12), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socketpair, 0, 9),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_UNIX, 7, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET6, 6, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_NETLINK, 5, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~(uint32_t) (SOCK_CLOEXEC | SOCK_NONBLOCK)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SOCK_PACKET, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EAFNOSUPPORT),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* With this option a process stops before its exit, also after SIGKILL, until its tracer lets go or has ended. Two that
 * trace each other stay, with their memory, until the node restarts. The answer is that for an unknown option. */
static int write_traces(int fd) {
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 9), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ptrace, 0, 7),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PTRACE_SEIZE, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PTRACE_SETOPTIONS, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, OLD_SETOPTIONS, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[3])),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, PTRACE_O_TRACEEXIT, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* The kernel counts by the real user, which is the first argument of each. The answer is that for a user that cannot be.
 * identity.c holds the first user of a process to this, too. */
static int write_users(int fd) {
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 8), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setuid, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setreuid, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setresuid, 0, 4),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, USER_JAILS_FIRST, 0, 2),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, USER_JAILS_FIRST + USER_JAILS, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* The node's pool of huge pages is open to all, and no memory limit counts them. */
static const struct huge_rule {
    uint32_t call, place, flag;
} huge_rules[] = {
    {SYS_mmap, 3, MAP_HUGETLB},
    {SYS_memfd_create, 1, MFD_HUGETLB},
    {SYS_shmget, 2, SHM_HUGETLB},
};

/* The answer is that for an empty pool, and programs take usual pages. */
static int write_huge_rule(int fd, const struct huge_rule *r) {
    const uint32_t args = offsetof(struct seccomp_data, args);
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 5), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, r->call, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, args + 8 * r->place),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, r->flag, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOMEM),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

/* A request that waits takes six times the memory that is counted for it, and a poll waits for as long as its maker likes.
 * The answer is that of a kernel without AIO. */
static int write_aio(int fd) {
    const struct sock_filter prefix[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, seccomp_arch_native(), 0, 3), /* killed below */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
    };
    return fd_write_all(fd, prefix, sizeof prefix);
}

static int write_tenant(int fd) {
    int r = write_pipes(fd);
    if (r == 0) r = write_fcntl(fd);
    if (r == 0) r = write_traces(fd);
    if (r == 0) r = write_families(fd);
    if (r == 0) r = write_users(fd);
    if (r == 0) r = write_aio(fd);
    for (size_t i = 0; r == 0 && i < array_len(call_rules); i++)
        r = write_call_rule(fd, &call_rules[i]);
    for (size_t i = 0; r == 0 && i < array_len(huge_rules); i++)
        r = write_huge_rule(fd, &huge_rules[i]);
    return r;
}

/* From its begin, whatever place the duplicates of FROM share. */
static int copy(int from, int to) {
    ssize_t n;
    for (off_t at = 0; (n = sendfile(to, from, &at, FILTER_BYTES_MAX)) > 0;) {
    }
    return n < 0 ? -errno : 0;
}

static int put_before(int (*write_prefix)(int fd), int filter, struct err *err) {
    auto_fd int fd = sys_memfd_create("orlop-seccomp", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    int r = fd < 0 ? fd : write_prefix(fd);
    if (r == 0) r = copy(filter, fd);
    if (r < 0) return err_set(err, r, "seccomp program");
    if (lseek(fd, 0, SEEK_END) > FILTER_BYTES_MAX)
        return err_say(err, -E2BIG, "the seccomp profile is too large for the kernel");
    if (fcntl(fd, F_ADD_SEALS, F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE) < 0)
        return err_set(err, -errno, "cannot seal the seccomp program");
    return steal_fd(&fd);
}

int prepare_seccomp_in_project(int filter, struct err *err) {
    return put_before(write_project, filter, err);
}

int prepare_seccomp_of_tenant(int filter, struct err *err) {
    return put_before(write_tenant, filter, err);
}
