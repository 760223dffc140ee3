// SPDX-License-Identifier: Apache-2.0
#include "machine.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/node/linux/anchor.h"
#include "cli/node/linux/ip_batch.h"
#include "dev_daemon.h"
#include "lan.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

#define BOOT_ID "/proc/sys/kernel/random/boot_id"

enum {
    NAMESPACES = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWUTS | CLONE_NEWIPC,
    UUID_MAX = 64,
    OFF_MS = 30000,
    THAW_INTERVAL_MS = 200,
    TREE_DEPTH = 16, /* descriptors that nftw may use */
};

int machine_describe_by_number(const struct paths *whole, unsigned number, struct machine *ret) {
    char run[PATHS_FULL_MAX], state[PATHS_FULL_MAX], name[32];
    struct err err = {0};
    *ret = (struct machine){.number = number};
    snprintf(ret->name, sizeof ret->name, "node%u", number);
    snprintf(ret->address, sizeof ret->address, LAN_ADDRESS, number);
    snprintf(name, sizeof name, "nodes/%s", ret->name);
    if (paths_init(&ret->paths, paths_state(whole, name, state), paths_run(whole, name, run),
                   &err) < 0)
        return cli_fail(EXIT_USAGE, "%s", err.text);
    return 0;
}

pid_t machine_get_init_pid(const struct machine *m) {
    return anchor_holder(&m->paths, "machine");
}

/* --- power on --------------------------------------------------------------------------------- */

/* Creates the veth pair in the LAN's namespace, with its peer as eth0 in the machine. */
static int connect_to_lan(const struct machine *m, pid_t lan) {
    char text[512], netns[64];
    pid_t init = machine_get_init_pid(m);
    snprintf(netns, sizeof netns, "/proc/%d/fd/%d", (int) lan, LAN_NETNS_FD);
    snprintf(text, sizeof text,
             "link add %s type veth peer name eth0 netns %d\n"
             "link set %s master " LAN_BRIDGE " up\n",
             m->name, (int) init, m->name);
    int r = ip_batch_at(netns, text);
    if (r) return r;
    snprintf(text, sizeof text,
             "link set lo up\n"
             "address add %s/%d dev eth0\n"
             "link set eth0 up\n"
             "route add default via " LAN_ADDRESS "\n",
             m->address, LAN_PREFIX, LAN_SELF);
    return ip_batch(init, text);
}

int machine_on(const struct machine *m, pid_t lan) {
    int r = anchor_make_dirs(&m->paths);
    if (!r) r = dev_daemon_start(&m->paths, "machine");
    return r ? r : connect_to_lan(m, lan);
}

/* --- power off -------------------------------------------------------------------------------- */

static int remove_cgroup(const char *path, const struct stat *, int type, struct FTW *) {
    if (type == FTW_DP) (void) rmdir(path); /* the next agent handles leftovers */
    return 0;
}

/* With cgroup v1, a frozen process does not act on SIGKILL until it is thawed. */
static int thaw_cgroup(const char *path, const struct stat *, int type, struct FTW *at) {
    static const char thawed[] = "THAWED";
    if (type != FTW_F || strcmp(path + at->base, "freezer.state") != 0) return 0;
    auto_fd int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd >= 0) (void) !write(fd, thawed, sizeof thawed - 1); /* the caller retries */
    return 0;
}

/* Visits the machine's cgroups in every hierarchy. Unlike on a real machine, they survive a
 * power-off. */
static void walk_cgroups(const struct paths *p,
                         int (*visit)(const char *, const struct stat *, int, struct FTW *)) {
    for (int each = 0; each < 2; each++) { /* the v2 layout, then v1 */
        char pattern[128];
        glob_t found = {0};
        snprintf(pattern, sizeof pattern, "/sys/fs/cgroup/%s%s", each ? "*/" : "", p->cgroup);
        if (glob(pattern, 0, NULL, &found) == 0)
            for (size_t i = 0; i < found.gl_pathc; i++)
                (void) nftw(found.gl_pathv[i], visit, TREE_DEPTH, FTW_DEPTH | FTW_PHYS);
        globfree(&found);
    }
}

/* Killing PID 1 kills its whole PID namespace. The pidfd becomes readable after the last process
 * has exited. */
static int kill_pid_namespace(const struct machine *m, pid_t init) {
    auto_fd int fd = sys_pidfd_open(init, 0);
    if (fd < 0 || machine_get_init_pid(m) != init) return 0; /* already exited */
    struct pollfd f = {.fd = fd, .events = POLLIN};
    int r = sys_pidfd_send_signal(fd, SIGKILL);
    for (int waited = 0; r == 0 && waited < OFF_MS; waited += THAW_INTERVAL_MS) {
        if (poll(&f, 1, THAW_INTERVAL_MS) == 1) return 0;
        walk_cgroups(&m->paths, thaw_cgroup);
    }
    return cli_fail(EXIT_FAILED, "the processes of %s (pid %d) did not exit", m->name, (int) init);
}

int machine_off(const struct machine *m) {
    pid_t init = machine_get_init_pid(m);
    int r = init > 0 ? kill_pid_namespace(m, init) : 0;
    if (r) return r;
    walk_cgroups(&m->paths, remove_cgroup);
    r = fd_remove_tree(AT_FDCWD, m->paths.run);
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot remove %s: %s", m->paths.run, err_text(r)) : 0;
}

/* --- running a command in a machine ----------------------------------------------------------- */

struct machine_call {
    const struct machine *machine;
    int (*run)(struct cli *cli, void *ctx);
    void *ctx;
};

static int run_in_child(int (*run)(const struct machine_call *e), const struct machine_call *e) {
    fflush(NULL);
    pid_t pid = fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (pid == 0) {
        int r = run(e);
        fflush(NULL);
        _exit(r);
    }
    int status = program_wait(pid);
    if (status >= 0 && WIFSIGNALED(status) && WTERMSIG(status) != SIGPIPE)
        return cli_fail(EXIT_FAILED, "the command was killed by signal %d", WTERMSIG(status));
    return status >= 0 && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
}

static int run_quietly(const struct machine_call *e) {
    struct cli cli = {.run_dir = e->machine->paths.run,
                      .state_dir = e->machine->paths.state,
                      .context = "default"};
    auto_fd int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null < 0 || dup2(null, STDOUT_FILENO) < 0)
        return cli_fail(EXIT_FAILED, "cannot open /dev/null: %s", err_text(errno));
    return e->run(&cli, e->ctx);
}

/* Runs in a child, so that the CLI keeps its namespaces. Forks again, because entering a PID
 * namespace only affects new children. */
static int enter_and_run(const struct machine_call *e) {
    auto_fd int init = sys_pidfd_open(machine_get_init_pid(e->machine), 0);
    if (init < 0 || setns(init, NAMESPACES) < 0)
        return cli_fail(EXIT_FAILED, "cannot enter %s: %s", e->machine->name, err_text(errno));
    return run_in_child(run_quietly, e);
}

int machine_run(const struct machine *m, int (*run)(struct cli *cli, void *ctx), void *ctx) {
    const struct machine_call e = {m, run, ctx};
    return run_in_child(enter_and_run, &e);
}

/* --- pid 1 ------------------------------------------------------------------------------------ */

/* Bind-mounts a fresh boot ID over the kernel's, so that the daemons detect a reboot. */
static int mount_new_boot_id(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    auto_free char *uuid = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, "/proc/sys/kernel/random/uuid", UUID_MAX, &uuid, &n);
    if (r == 0) r = fd_replace_file(AT_FDCWD, paths_run(p, "boot_id", path), uuid, n, 0444);
    return r ? r : sys_mount(path, BOOT_ID, NULL, MS_BIND, NULL);
}

static int set_up_namespaces(const struct paths *p) {
    const char *name = strrchr(p->run, '/') + 1;
    int r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    if (r == 0) r = sys_mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL);
    if (r == 0) r = mount_new_boot_id(p);
    if (r == 0 && sethostname(name, strlen(name)) < 0) r = -errno;
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot set up %s: %s", name, err_text(r)) : 0;
}

static int reap_for_ever(void) {
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    if (sigprocmask(SIG_BLOCK, &child, NULL) < 0) return EXIT_FAILED;
    for (;;) {
        while (waitpid(-1, NULL, WNOHANG) > 0) {
        }
        (void) sigwaitinfo(&child, NULL);
    }
}

int machine_main(const struct paths *p) {
    if (unshare(NAMESPACES) < 0)
        return cli_fail(EXIT_FAILED, "cannot create namespaces: %s", err_text(errno));
    int r = dev_daemon_fork_and_exit_parent(); /* the child is pid 1 */
    if (!r) r = set_up_namespaces(p);
    if (!r) r = dev_daemon_lock_and_notify_ready(p, "machine");
    return r ? r : reap_for_ever();
}
