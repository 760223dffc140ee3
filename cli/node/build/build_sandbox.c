// SPDX-License-Identifier: Apache-2.0
#include "build_sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "build_net.h"
#include "cli/core/cli.h"
#include "cli/node/linux/ip_batch.h"
#include "piped_secret.h"
#include "proto/base/buf.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/confine/join.h"
#include "runtime/fs/id_map.h"
#include "sandbox_root.h"
#include "view.h"

/* No cgroup namespace: crun puts a step at the root of the hierarchy, and systemd's `nsdelegate`
 * forbids moving a process out of its namespace. */
enum { NAMESPACES = CLONE_NEWNS | CLONE_NEWIPC | CLONE_NEWUTS };
enum { PIPED_FD = STDERR_FILENO + 1 };
enum { CONTROL_FD = STDERR_FILENO + 1, USERNS_FD }; /* of the outer sandbox */

struct sandbox {
    const char *network, *dir, *program;
    char **argv;
    const char *cgroup_parent, *cgroup; /* only for the outer sandbox */
    int (*enter)(const struct sandbox *s, struct err *err);
    unsigned first_closed_fd;
};

/* --- in the sandbox --------------------------------------------------------------------------- */

static int mount_proc_and_resolver(const struct sandbox *s, unsigned long propagation) {
    auto_free char *resolver = need(mem_printf("%s/resolv.conf", s->dir));
    int r = sys_mount(NULL, "/", NULL, MS_REC | propagation, NULL);
    if (r == 0) r = sys_mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL);
    if (r == 0 && str_eq(s->network, "default"))
        r = sys_mount(resolver, "/etc/resolv.conf", NULL, MS_BIND, NULL);
    return r;
}

/* Hides the cgroup v2 tree of a hybrid host, because crun fails if it has a controller. */
static int enter_for_buildah(const struct sandbox *s, struct err *err) {
    static const char unified[] = "/sys/fs/cgroup/unified";
    auto_free char *empty = need(mem_printf("%s/empty", s->dir)),
                   *views = need(mem_printf("%s/views", s->dir));
    int r = mount_proc_and_resolver(s, MS_PRIVATE);
    if (r == 0 && access(unified, F_OK) == 0)
        (void) sys_umount2(unified, MNT_DETACH); /* may not be a mount */
    if (r == 0) r = views_mount(views, err);
    if (r == 0) r = sandbox_root_enter(s->dir, true, err);
    if (r == 0) r = piped_secret_unpack(PIPED_FD, err);
    return r == 0 && chdir(empty) < 0 ? -errno : r;
}

/* The node's cgroups would show its containers. crun needs a file system there even if it uses none. */
static int mount_sys_without_cgroups(void) {
    const unsigned long flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC;
    const int r = sys_mount("sysfs", "/sys", "sysfs", flags, NULL);
    return r < 0 ? r : sys_mount("cgroup", "/sys/fs/cgroup", "tmpfs", flags, "mode=755");
}

/* The user namespace does not own the network, so steps get by sysctl what their capabilities would allow. */
static int allow_low_ports_and_ping(void) {
    auto_free char *groups = need(mem_printf("%d %d", USERNS_BASE, USERNS_BASE + USERNS_IDS - 1));
    const int r = fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
    return r < 0 ? r : fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/ping_group_range", groups);
}

/* Mounts of base images still arrive (shown_images.h). /proc stays unmasked, or the inner sandbox could not mount its own. */
static int enter_without_root(const struct sandbox *s, struct err *err) {
    int r = confine_join_cgroup(s->cgroup_parent, s->cgroup, err);
    if (r == 0) r = mount_proc_and_resolver(s, MS_SLAVE);
    /* If the node runs out of memory, a build is easier to repeat than anything else. */
    if (r == 0) r = fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "1000");
    if (r == 0) r = mount_sys_without_cgroups();
    if (r == 0) r = allow_low_ports_and_ping();
    if (r == 0) r = sandbox_root_enter(s->dir, false, err);
    if (r < 0) return r;

    const bool entered = setns(USERNS_FD, CLONE_NEWUSER) == 0 && setgroups(0, NULL) == 0 &&
                         setresgid(0, 0, 0) == 0 && setresuid(0, 0, 0) == 0;
    return entered ? 0 : err_set(err, -errno, "cannot enter the build's user namespace");
}

static int enter_and_exec(const struct sandbox *s) {
    struct err err = {0};
    int r = s->enter(s, &err);
    if (r < 0 && !err.code) (void) err_set(&err, r, "cannot set up the build sandbox");
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);

    /* An inherited directory descriptor would give access outside the sandbox. */
    r = sys_close_range(s->first_closed_fd, ~0U, 0);
    if (r < 0) return cli_fail(EXIT_FAILED, "close descriptors: %s", err_text(r));
    execv(s->program, s->argv);
    return cli_fail(EXIT_FAILED, "%s: %s", s->program, err_text(errno));
}

enum { EXIT_SIGNAL_BASE = 128 };

int build_sandbox_exit_code(int status) {
    if (status < 0) return EXIT_FAILED;
    return WIFSIGNALED(status) ? EXIT_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
}

bool build_sandbox_describe_kill(int exit_code, char ret[static BUILD_SANDBOX_LINE_MAX]) {
    const int sig = exit_code - EXIT_SIGNAL_BASE;
    if (sig <= 0) return false;
    snprintf(ret, BUILD_SANDBOX_LINE_MAX, "the build was killed by signal %d%s", sig,
             sig == SIGKILL ? " (possibly low on memory)" : "");
    return true;
}

/* PID 1 of the sandbox; waits for the network on socket OTHER. slirp4netns keeps the host's root
 * directory, which Buildah could reach through /proc/PID/root, so Buildah gets a nested PID
 * namespace. */
static int run_sandbox_init(const struct sandbox *s, int other) {
    char byte;
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* cannot fail for a valid signal */
    if (unshare(NAMESPACES | (str_eq(s->network, "host") ? 0 : CLONE_NEWNET)) < 0)
        return cli_fail(EXIT_FAILED, "cannot create namespaces: %s", err_text(errno));
    if (fd_write_all(other, "+", 1) < 0 || fd_read_full(other, &byte, 1) != 1) return EXIT_FAILED;
    pid_t pid = unshare(CLONE_NEWPID) < 0 ? -1 : fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    return pid ? build_sandbox_exit_code(program_wait(pid)) : enter_and_exec(s);
}

/* --- the supervisor process ------------------------------------------------------------------- */

static int set_up_network(const char *network, const char *dir, pid_t pid) {
    if (str_eq(network, "host")) return 0;
    return str_eq(network, "none") ? ip_batch(pid, "link set lo up\n")
                                   : build_net_connect_sandbox(dir, pid);
}

/* Returns PID's status. Reaps all children, because a namespace's PID 1 cannot finish exiting until
 * its other processes are reaped. */
static int wait_for_all(pid_t pid) {
    int status = -1, one;
    for (pid_t p; (p = waitpid(-1, &one, 0)) > 0 || errno == EINTR;)
        if (p == pid) status = one;
    return status;
}

/* Children forked after the first join its PID namespace, and are killed when it exits. */
static int supervise(const struct sandbox *s) {
    int ends[2];
    char byte;
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* cannot fail for a valid signal */
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 || unshare(CLONE_NEWPID) < 0)
        return cli_fail(EXIT_FAILED, "cannot create namespaces: %s", err_text(errno));
    pid_t pid = fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (pid == 0) {
        (void) close(ends[0]);
        _exit(run_sandbox_init(s, ends[1]));
    }
    (void) close(ends[1]);
    int r = fd_read_full(ends[0], &byte, 1) == 1 ? set_up_network(s->network, s->dir, pid)
                                                 : EXIT_FAILED;
    if (r == 0) r = fd_write_all(ends[0], "+", 1);
    (void) close(ends[0]);
    int status = wait_for_all(pid);
    if (r) return r < 0 ? EXIT_FAILED : r;
    return build_sandbox_exit_code(status);
}

int build_sandbox_main(int argc, char **argv) {
    if (argc < 4) return EXIT_USAGE;
    return supervise(&(struct sandbox){.network = argv[0],
                                       .dir = argv[1],
                                       .program = argv[2],
                                       .argv = argv + 3,
                                       .enter = enter_for_buildah,
                                       .first_closed_fd = STDERR_FILENO + 1});
}

int build_sandbox_outer_main(int argc, char **argv) {
    if (argc < 5) return EXIT_USAGE;
    return supervise(&(struct sandbox){.network = "default",
                                       .cgroup_parent = argv[0],
                                       .cgroup = argv[1],
                                       .dir = argv[2],
                                       .program = argv[3],
                                       .argv = argv + 4,
                                       .enter = enter_without_root,
                                       .first_closed_fd = CONTROL_FD + 1});
}

/* --- in the caller ---------------------------------------------------------------------------- */

/* Prints Buildah's output by line. A line that may be the final error is held until the next. */
struct output_reader {
    struct buf line, shown;
    struct build_progress *progress;
    char *error;
    bool quiet;
};

static void print_output(struct output_reader *h, const char *s) {
    if (h->quiet)
        buf_puts(&h->shown, s);
    else
        fputs(s, stderr);
}

static void handle_output_line(struct output_reader *h) {
    auto_free char *line = build_progress_rewrite_line(h->progress, buf_str(&h->line));
    if (*h->error) {
        print_output(h, h->error);
        print_output(h, "\n");
        *h->error = 0;
    }
    if (str_starts(line, "Error: "))
        snprintf(h->error, BUILD_SANDBOX_LINE_MAX, "%.*s", (int) strcspn(line, "\n"), line);
    else
        print_output(h, line);
    buf_reset(&h->line);
}

/* Waits until FD is readable. False: the file system of DISK has come down to its reserve. */
static bool await_output(int fd, int disk) {
    enum { DISK_POLL_MS = 20 };
    struct pollfd output = {.fd = fd, .events = POLLIN};
    do {
        if (disk_has_less_than(disk, DISK_IMAGE_RESERVE_BYTES)) return false;
    } while (poll(&output, 1, DISK_POLL_MS) <= 0);
    return true;
}

/* Returns 0 at the end of the output, or -ENOSPC as soon as the build must stop. */
static int read_output(struct output_reader *h, int fd, int disk) {
    char piece[4096];
    for (;;) {
        if (!await_output(fd, disk)) return -ENOSPC;
        ssize_t n = read(fd, piece, sizeof piece);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) break;
        for (ssize_t i = 0; i < n; i++) {
            buf_putc(&h->line, piece[i]);
            if (piece[i] == '\n' || h->line.len == BUILD_SANDBOX_LINE_MAX - 1)
                handle_output_line(h);
        }
    }
    if (h->line.len) handle_output_line(h);
    return 0;
}

/* The supervisor's death kills the sandbox, whose processes hold FD open until they have exited. */
static void kill_sandbox(pid_t supervisor, int fd) {
    char piece[4096];
    (void) kill(supervisor, SIGKILL); /* it is an unreaped child */
    while (fd_read_full(fd, piece, sizeof piece) > 0) continue;
}

/* Saves the current values of ENV's variables, which a later build may use as arguments. */
static void save_environment(const struct strv *env, struct strv *ret) {
    for (size_t i = 0; env && i < env->n; i++) {
        auto_free char *name = need(mem_strndup(env->v[i], strcspn(env->v[i], "=")));
        const char *old = getenv(name);
        ensure(strv_take(ret, need(old ? mem_printf("%s=%s", name, old) : mem_strdup(name))) == 0);
    }
}

/* "NAME=VALUE" sets a variable; "NAME" unsets it. */
static void set_environment(const struct strv *env) {
    for (size_t i = 0; env && i < env->n; i++) {
        auto_free char *name = need(mem_strndup(env->v[i], strcspn(env->v[i], "=")));
        const char *value = strchr(env->v[i], '=');
        ensure((value ? setenv(name, value + 1, 1) : unsetenv(name)) == 0);
    }
}

int build_sandbox_run(const struct build_sandbox *room, const char *program,
                      const struct strv *args, const struct strv *env,
                      char ret_error[static BUILD_SANDBOX_LINE_MAX]) {
    static char self[PROGRAM_PATH_MAX];
    struct err err = {0};
    struct strv all = {0}, old = {0}, logins = {0};
    int ends[2];
    pid_t pid;
    const char *const head[] = {"orlop",       "build",   BUILD_SANDBOX_FLAG,
                                room->network, room->dir, program};
    *ret_error = 0;
    if (program_self(self, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    if (pipe2(ends, O_CLOEXEC) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    auto_fd int from = ends[0], to = ends[1];
    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    for (size_t i = 0; i < array_len(head); i++) ensure(strv_add(&all, head[i]) == 0);
    for (size_t i = 0; i < args->n; i++) ensure(strv_add(&all, args->v[i]) == 0);
    const struct program_fd fds[] = {
        {null, STDIN_FILENO}, {to, STDOUT_FILENO}, {to, STDERR_FILENO}, {room->piped, PIPED_FD}};
    /* Buildah needs no registry credentials, and fails if these point to missing files. */
    ensure(strv_add(&logins, "DOCKER_CONFIG") == 0 &&
           strv_add(&logins, "REGISTRY_AUTH_FILE") == 0 &&
           strv_add(&logins, "XDG_RUNTIME_DIR") == 0);
    save_environment(env, &old);
    save_environment(&logins, &old);
    set_environment(env);
    set_environment(&logins);
    ensure(setenv("TMPDIR", room->own, 1) == 0);
    /* crun creates a file in /tmp at each start, ignoring TMPDIR, and leaks it if interrupted. */
    ensure(setenv("_LIBCONTAINER_STATEDIR", room->own, 1) == 0);
    int r = program_spawn(self, all.v, fds, array_len(fds), false, &pid);
    set_environment(&old);
    strv_fini(&old);
    strv_fini(&logins);
    strv_fini(&all);
    if (r < 0) return cli_fail(EXIT_FAILED, "start %s: %s", self, err_text(r));
    fd_close(&to);
    struct output_reader h = {.progress = room->progress, .error = ret_error, .quiet = room->quiet};
    buf_init(&h.line, BUILD_SANDBOX_LINE_MAX);
    buf_init(&h.shown, 16 << 20);
    auto_fd int disk = open(room->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_stopped = read_output(&h, from, disk) == -ENOSPC;
    if (is_stopped) kill_sandbox(pid, from);
    r = build_sandbox_exit_code(program_wait(pid));
    if (!*ret_error) (void) build_sandbox_describe_kill(r, ret_error);
    if (r && h.quiet) fputs(buf_str(&h.shown), stderr);
    buf_fini(&h.line);
    buf_fini(&h.shown);
    return is_stopped ? -ENOSPC : r;
}

int build_sandbox_start_outer(const struct outer_sandbox *how, const char *const argv[], pid_t *ret,
                              struct err *err) {
    char self[PROGRAM_PATH_MAX];
    int r = program_self(self, err);
    if (r < 0) return r;

    const char *const head[] = {
        "orlop",  "build", BUILD_SANDBOX_OUTER_FLAG, how->cgroup_parent, how->cgroup,
        how->dir, self};
    auto_strv struct strv all = {0};
    for (size_t i = 0; i < array_len(head); i++) ensure(strv_add(&all, head[i]) == 0);
    for (size_t i = 0; argv[i]; i++) ensure(strv_add(&all, argv[i]) == 0);

    /* The copies have numbers that no other descriptor is moved to. */
    auto_fd int control = fcntl(how->control, F_DUPFD_CLOEXEC, USERNS_FD + 1);
    auto_fd int userns = fcntl(how->userns, F_DUPFD_CLOEXEC, USERNS_FD + 1);
    const struct program_fd fds[] = {
        {how->input, STDIN_FILENO}, {control, CONTROL_FD}, {userns, USERNS_FD}};
    r = control < 0 || userns < 0 ? -errno
                                  : program_spawn(self, all.v, fds, array_len(fds), false, ret);
    return r < 0 ? err_set(err, r, "cannot start %s", self) : 0;
}
