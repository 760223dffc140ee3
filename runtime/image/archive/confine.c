// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/archive/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/mount.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/confine/confine.h"

#define CAP(name) (UINT64_C(1) << CAP_##name)

static const unsigned inert = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC;

/* A mount of its own that is in no namespace: reached by its descriptor alone. */
static int open_apart(const char *path, unsigned more, struct err *err) {
    struct mount_attr a = {.attr_set = inert | more};
    auto_fd int fd = sys_open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    int r = fd < 0 ? fd : sys_mount_setattr(fd, "", AT_EMPTY_PATH, &a);
    if (r < 0) return err_set(err, r, "cannot create a detached mount of %s", path);
    int dir = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC); /* the tree's own is O_PATH */
    return dir < 0 ? err_set(err, -errno, "cannot open %s", path) : dir;
}

/* SYS_ADMIN for trusted.overlay.opaque; the calls that it opens are not in the list. */
static const struct confinement reader = {
    .capabilities = CAP(CHOWN) | CAP(DAC_OVERRIDE) | CAP(FOWNER) | CAP(FSETID) | CAP(MKNOD) |
                    CAP(SETFCAP) | CAP(SYS_ADMIN),
    .calls = (const char *const[]){
        /* files */
        "access", "close", "copy_file_range", "dup", "faccessat", "faccessat2", "fadvise64",
        "fallocate", "fchmod", "fchmodat", "fchown", "fchownat", "fcntl", "fdatasync", "fgetxattr",
        "flistxattr", "fsetxattr", "fstat", "fstatfs", "fsync", "ftruncate", "futimesat",
        "getdents64", "linkat", "lseek", "mkdirat", "mknodat", "newfstatat", "openat", "openat2",
        "pread64", "pwrite64", "pwritev", "read", "readlink", "readlinkat", "readv", "renameat",
        "renameat2", "rmdir", "setxattr", "lsetxattr", "statx", "symlinkat", "unlinkat",
        "utimensat", "write", "writev",
        /* memory, time, its own end, the socket to the agent */
        "brk", "madvise", "mmap", "mprotect", "mremap", "munmap", "clock_gettime", "exit",
        "exit_group", "futex", "getpid", "getrandom", "gettid", "gettimeofday", "poll", "recvfrom",
        "restart_syscall", "rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sched_yield",
        "sendto", "sigaltstack", "tgkill", "uname", NULL}};

/* libarchive keeps the whole map of a file with holes, in ten times the bytes that the archive has for it. */
static int bound_memory(struct err *err) {
    const struct rlimit most = {(rlim_t) IMAGE_READER_MIB << 20, (rlim_t) IMAGE_READER_MIB << 20};
    if (!IMAGE_READER_IS_BOUNDED || setrlimit(RLIMIT_DATA, &most) == 0) return 0;
    return errno == EPERM
               ? 0
               : err_set(err, -errno, "cannot limit the memory of orlop-import"); /* it has less */
}

int image__confine(const char *store, const char *stage, int *ret_store, int *ret_stage,
                   struct err *err) {
    auto_fd int all = open_apart(store, MOUNT_ATTR_RDONLY, err);
    if (all < 0) return all;
    auto_fd int own = open_apart(stage, 0, err);
    if (own < 0) return own;
    int r = bound_memory(err);
    if (r == 0) r = confine_self(&reader, err);
    if (r < 0) return r;
    *ret_store = steal_fd(&all);
    *ret_stage = steal_fd(&own);
    return 0;
}
