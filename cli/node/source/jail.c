// SPDX-License-Identifier: Apache-2.0
#include "jail.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <linux/mount.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

#define ROOT "root"

enum { EXTRA_FD = 3, PROCESSES_MAX = 4096, INODES_PER_MIB = 1024 };

int jail_make_directory(const char *path, struct err *err) {
    if (mkdir(path, 0755) == 0 && chown(path, JAIL_USER, JAIL_USER) == 0) return 0;
    return err_set(err, -errno, "cannot create %s", path);
}

int jail_write_file(const char *path, const char *text, struct err *err) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 || fchown(fd, JAIL_USER, JAIL_USER) < 0 ? -errno : 0;
    if (r == 0) r = fd_write_all(fd, text, strlen(text));
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

int jail_mount_and_enter_tmpfs(const char *directory, uint64_t max_bytes, struct err *err) {
    char options[96], passwd[64];
    snprintf(options, sizeof options, "size=%" PRIu64 ",nr_inodes=%" PRIu64 ",mode=755", max_bytes,
             (max_bytes >> 20) * INODES_PER_MIB);
    snprintf(passwd, sizeof passwd, "orlop:x:%d:%d::/home:/bin/sh\n", JAIL_USER, JAIL_USER);
    umask(022);
    int r =
        unshare(CLONE_NEWNS) < 0 ? -errno : sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    if (r == 0) r = sys_mount("tmpfs", directory, "tmpfs", MS_NOSUID | MS_NODEV, options);
    if (r == 0 && (chdir(directory) < 0 || mkdir(ROOT, 0755) < 0)) r = -errno;
    if (r < 0) return err_set(err, r, "cannot mount a tmpfs on %s", directory);
    r = jail_make_directory("tmp", err);
    return r < 0 ? r : jail_write_file("passwd", passwd, err); /* ssh needs its user's entry */
}

static int make_mount_point(const char *path, bool is_directory) {
    auto_free char *parent = mem_strdup(path);
    if (!parent) return -ENOMEM;
    if (!is_directory) *strrchr(parent, '/') = '\0';
    const int r = fd_mkdirs(AT_FDCWD, parent, 0755);
    return r < 0 || is_directory ? r : mknod(path, S_IFREG | 0600, 0) < 0 ? -errno : 0;
}

static int add_mounts(const struct jail_mount *list, struct err *err) {
    for (const struct jail_mount *m = list; m && m->from; m++) {
        char to[PROGRAM_PATH_MAX];
        struct stat st;
        if (stat(m->from, &st) < 0) continue;
        snprintf(to, sizeof to, ROOT "%s", m->to ? m->to : m->from);
        int r = make_mount_point(to, S_ISDIR(st.st_mode));
        if (r == 0) r = sys_mount(m->from, to, NULL, MS_BIND | MS_REC, NULL);
        if (r == 0 && !m->writable)
            r = sys_mount(NULL, to, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY | MS_NOSUID | MS_NODEV,
                          NULL);
        if (r < 0) return err_set(err, r, "cannot mount %s", m->from);
    }
    return 0;
}

static int build_root(const struct jail *j, struct err *err) {
    static const struct jail_mount always[] = {
        {"tmp", "/tmp", true}, {"/dev/null", NULL, true}, {"/dev/urandom", NULL, true}, {0}};
    static const struct jail_mount programs[] = {{.from = "/usr"},
                                                 {.from = "/bin"},
                                                 {.from = "/lib"},
                                                 {.from = "/lib64"},
                                                 {.from = "/etc/alternatives"},
                                                 {.from = "/etc/ld.so.cache"},
                                                 {"passwd", "/etc/passwd", false},
                                                 {0}};
    static const struct jail_mount network[] = {{.from = "/etc/hosts"},
                                                {.from = "/etc/resolv.conf"},
                                                {.from = "/etc/ssl"},
                                                {.from = "/etc/pki"},
                                                {.from = "/etc/ca-certificates"},
                                                {.from = "/var/lib/ca-certificates"},
                                                {.from = "/etc/crypto-policies"},
                                                {0}};
    int r = sys_mount("tmpfs", ROOT, "tmpfs", MS_NOSUID, "size=64k,mode=755");
    if (r == 0) r = make_mount_point(ROOT "/proc", true);
    if (r == 0)
        r = sys_mount("proc", ROOT "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, "subset=pid");
    if (r < 0) return err_set(err, r, "cannot create the root");
    r = add_mounts(always, err);
    if (r == 0 && j->programs) r = add_mounts(programs, err);
    if (r == 0 && j->network) r = add_mounts(network, err);
    if (r == 0) r = add_mounts(j->mounts, err);
    if (!j->programs) text_preload(); /* for Compose files and env files */
    if (r == 0 &&
        (symlink("/proc/self/fd/0", ROOT "/dev/stdin") < 0 || chdir(ROOT) < 0 || chroot(".") < 0))
        r = err_set(err, -errno, "cannot enter the root");
    return r;
}

/* The kernel clears the parent-death signal with the change of user. PARENT is a pidfd. */
static int drop_privileges(int parent, struct err *err) {
    const struct rlimit processes = {PROCESSES_MAX, PROCESSES_MAX}, no_core = {0, 0};
    (void) setrlimit(RLIMIT_NPROC, &processes); /* fails only if the limit is lower */
    if (setrlimit(RLIMIT_CORE, &no_core) < 0 || setgroups(0, NULL) < 0 ||
        setresgid(JAIL_USER, JAIL_USER, JAIL_USER) < 0 ||
        setresuid(JAIL_USER, JAIL_USER, JAIL_USER) < 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return err_set(err, -errno, "cannot drop privileges");
    if (poll(&(struct pollfd){.fd = parent, .events = POLLIN}, 1, 0) != 0) _exit(JAIL_SETUP_FAILED);
    return 0;
}

/* Duplicates all descriptors first, because one may have the number that another is moved to. */
static int arrange_descriptors(const struct jail *j) {
    int from[] = {j->in, j->out, j->errors, j->extra};
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (size_t i = 0; i < array_len(from); i++)
        if ((from[i] = fcntl(from[i] < 0 ? null : from[i], F_DUPFD, EXTRA_FD + 1)) < 0)
            return -errno;
    for (size_t i = 0; i < array_len(from); i++)
        if (dup2(from[i], (int) i) < 0) return -errno;
    return sys_close_range(j->extra < 0 ? EXTRA_FD : EXTRA_FD + 1, ~0U, 0);
}

[[noreturn]] static void exit_with_error(const struct err *err) {
    fprintf(stderr, "orlop: cannot set up the jail: %s\n", err->text);
    _exit(JAIL_SETUP_FAILED);
}

/* The first child only creates the PID namespace, whose first process is the second. */
[[noreturn]] static void run_child(const struct jail *j, pid_t worker) {
    struct err err = {0};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != worker || arrange_descriptors(j) < 0)
        _exit(JAIL_SETUP_FAILED);
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "1000"); /* best effort */
    int self = sys_pidfd_open(getpid(), 0);
    const int flags = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC | (j->network ? 0 : CLONE_NEWNET);
    const pid_t pid = self < 0 || unshare(flags) < 0 ? -1 : fork();
    if (pid < 0) {
        (void) err_set(&err, -errno, "cannot create namespaces");
        exit_with_error(&err);
    }
    if (pid > 0) {
        const int status = program_wait(pid);
        _exit(status < 0            ? JAIL_SETUP_FAILED
              : WIFSIGNALED(status) ? 128 + WTERMSIG(status)
                                    : WEXITSTATUS(status));
    }
    if (build_root(j, &err) < 0 || drop_privileges(self, &err) < 0) exit_with_error(&err);
    fd_close(&self);
    const int code = j->run(j->ctx);
    (void) fflush(NULL);
    _exit(code);
}

int jail_start(const struct jail *j, pid_t *ret, struct err *err) {
    const pid_t worker = getpid();
    *ret = fork();
    if (*ret == 0) run_child(j, worker);
    return *ret < 0 ? err_set(err, -errno, "cannot start a process") : 0;
}
