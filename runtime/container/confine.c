// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/keyctl.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "process.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "seccomp_eval.h"

/* A session keyring of its own, else the workload could read what ours holds. A kernel without
 * keys, or one that is out of quota, has nothing to leak or denies keyctl by the filter anyway. */
int confine__keyring(struct err *err) {
    if (syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) >= 0) return 0;
    int e = errno;
    if (e == ENOSYS || e == EDQUOT || e == EPERM || e == EACCES) return 0;
    return err_set(err, -e, "cannot make a session keyring");
}

/* apparmor(7), "exec" of /proc/PID/attr: it counts from the next exec on. Before 5.1 the interface
 * was shared with other modules and had no folder of its own. */
int confine__apparmor(const struct process *p, struct err *err) {
    if (str_empty(p->apparmor)) return 0;
    char text[PROCESS_APPARMOR_MAX + 8];
    int n = snprintf(text, sizeof text, "exec %s", p->apparmor);
    auto_fd int fd = open("/proc/self/attr/apparmor/exec", O_WRONLY | O_CLOEXEC);
    if (fd < 0) return err_say(err, -EOPNOTSUPP, "this node has no AppArmor");
    if (n > 0 && (size_t) n < sizeof text && write(fd, text, (size_t) n) == n) return 0;
    return errno == ENOENT
               ? err_say(err, -ENOENT, "this node has not loaded the profile %s", p->apparmor)
               : err_set(err, -errno, "AppArmor profile %s", p->apparmor);
}

/* --- the filter --- */

int confine__read_filter(struct process *p, int fd, struct err *err) {
    static struct sock_filter program[PROCESS_FILTER_MAX + 1];
    ssize_t n = pread(fd, program, sizeof program, 0);
    if (n < 0) return err_set(err, -errno, "cannot read the seccomp program");
    p->filter = program;
    p->n_filter = (size_t) n / sizeof *program;
    if (n == 0 || (size_t) n % sizeof *program || p->n_filter > PROCESS_FILTER_MAX)
        return err_say(err, -EBADMSG, "the seccomp program has an invalid size (read %zd bytes)",
                       n);
    return 0;
}

int confine__filter(struct process *p, struct err *err) {
    if (!p->n_filter) return 0;
    struct sock_fprog prog = {.len = (unsigned short) p->n_filter, .filter = p->filter};
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &prog) < 0)
        return err_set(err, -errno, "cannot load the seccomp program");
    p->n_filter = 0;
    return 0;
}

#if defined __x86_64__
enum { NATIVE = (int) AUDIT_ARCH_X86_64 };
#elif defined __aarch64__
enum { NATIVE = (int) AUDIT_ARCH_AARCH64 };
#else
enum { NATIVE = 0 }; /* a program kills what is of no architecture */
#endif

bool confine__lets(const struct process *p, int call) {
    const struct seccomp_data d = {.nr = call, .arch = (uint32_t) NATIVE};
    return !p->n_filter || seccomp_eval(p->filter, p->n_filter, &d) == SECCOMP_RET_ALLOW;
}

/* A service's own profile may deny the call as such, and that is for the time after the start. */
bool confine__lets_user(const struct process *p, uid_t uid) {
    const struct seccomp_data d = {.nr = SYS_setresuid, .arch = (uint32_t) NATIVE, .args = {uid}};
    return uid < USER_JAILS_FIRST || uid >= USER_JAILS_FIRST + USER_JAILS || !p->n_filter ||
           seccomp_eval(p->filter, p->n_filter, &d) != (SECCOMP_RET_ERRNO | EINVAL);
}

bool confine__lets_fork(const struct process *p) {
    return confine__lets(p, SYS_clone) && confine__lets(p, SYS_setsid) &&
           confine__lets(p, SYS_ioctl);
}
