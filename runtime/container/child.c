// SPDX-License-Identifier: Apache-2.0
#include "child.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cgroup.h"
#include "criu.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/sysctl.h"
#include "proto/model/defaults.h"
#include "proto/platform/os_names.h"
#include "proto/platform/sys.h"
#include "rlimits.h"
#include "runtime/net/attach.h"

enum { EXIT_NOT_STARTED = 127, KEEP_MAX = 384 };

/* --- alone --- */

static void keep(int *fds, size_t *n, int fd) {
    if (fd < 3 || *n == KEEP_MAX) return;
    size_t i = (*n)++;
    for (; i > 0 && fds[i - 1] > fd; i--) fds[i] = fds[i - 1];
    fds[i] = fd;
}

int child__close_others(const struct child *c, const int *also, size_t n_also) {
    int fds[KEEP_MAX + 1];
    size_t n = 0;
    for (size_t i = 0; i < n_also; i++) keep(fds, &n, also[i]);
    for (size_t i = 0; i < c->n_fds; i++) keep(fds, &n, c->fds[i]);
    for (int i = 0; i < 3; i++) keep(fds, &n, c->process.stdio[i]);
    for (size_t i = 0; i < c->process.n_keep; i++) keep(fds, &n, c->process.keep[i]);
    keep(fds, &n, c->process.status_fd);
    keep(fds, &n, c->process.go_fd);
    keep(fds, &n, c->devpts);
    if (c->where) keep(fds, &n, c->where->target_pidfd);
    if (c->last_word_len) keep(fds, &n, c->last_word_fd);
    keep(fds, &n, c->join.network);
    keep(fds, &n, c->network);
    keep(fds, &n, c->join.ipc);
    unsigned from = 3;
    for (size_t i = 0; i < n; i++) {
        unsigned fd = (unsigned) fds[i];
        int r = fd > from ? sys_close_range(from, fd - 1, 0) : 0;
        if (r < 0) return r;
        from = fd + 1;
    }
    return sys_close_range(from, ~0u, 0);
}

/* The clone has reset the handlers, but none of the keeper's dispositions (SIGPIPE ignored) may
 * reach the workload either. By number: libc keeps two signals to itself and would leave them as
 * they are. The mask is opened only before exec: a signal for the workload waits until then. */
enum { SIGNAL_LAST = 64, SIGNAL_MASK_BYTES = 8 };

uint64_t child__ignored_signals(void) {
    static const void *const ignore = (void *) SIG_IGN;
    uint64_t ignored = 0;
    for (int s = 1; s <= SIGNAL_LAST; s++) {
        void *old[8] = {NULL}; /* the kernel's struct sigaction: the handler comes first */
        (void) syscall(SYS_rt_sigaction, s, NULL, old, SIGNAL_MASK_BYTES);
        if (old[0] == ignore) ignored |= UINT64_C(1) << (s - 1);
    }
    return ignored;
}

static void reset_signals(uint64_t ignored) {
    static const unsigned char dfl[64]; /* the kernel's struct sigaction, whatever its layout */
    sigset_t all;
    sigfillset(&all);
    (void) sigprocmask(SIG_BLOCK, &all, NULL);
    for (int s = 1; s <= SIGNAL_LAST; s++)
        if (ignored >> (s - 1) & 1)
            (void) syscall(SYS_rt_sigaction, s, dfl, NULL, SIGNAL_MASK_BYTES);
}

int child__isolate(struct child *c, struct err *err) {
    reset_signals(c->ignored_signals);
    (void) umask(0);
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot mark the container process as not dumpable");
    int r = child__close_others(c, NULL, 0);
    if (r < 0) return err_set(err, r, "cannot close inherited descriptors");
    return process__take_strings(&c->process, err);
}

int child__apparmor(struct child *c, struct err *err) {
    return confine__apparmor(&c->process, err);
}

/* --- phases of a start without a file of their own --- */

/* v1: "0" written by oneself; somebody else's pid would wait for an RCU grace period. */
int child__join_tasks(struct child *c, struct err *err) {
    if (!*c->cgroup) return 0;
    int fds[CGROUP_JOIN_MAX];
    int n = cgroup_open_tasks(c->cgroup_parent, c->cgroup, fds);
    if (n < 0) return err_set(err, n, "cgroup %s", c->cgroup);
    int r = 0;
    for (int i = 0; i < n; i++) {
        if (r == 0 && write(fds[i], "0", 1) != 1) r = -errno;
        fd_close(&fds[i]);
    }
    return r < 0 ? err_set(err, r, "cannot join cgroup %s", c->cgroup) : 0;
}

/* Capabilities count only in the namespaces that the user namespace owns, which the agent has created. The mount, PID
 * and cgroup namespaces remain the host's, so no capability lets the container undo their setup. */
static int enter_owned(const struct child *c, int flags, struct err *err) {
    const Orlop__SandboxNamespaces *ns = c->spec->namespaces;
    const struct {
        int flag, index;
    } owned[] = {
        {CLONE_NEWNET, ns->fd_network}, {CLONE_NEWIPC, ns->fd_ipc}, {CLONE_NEWUTS, ns->fd_uts}};
    for (size_t i = 0; i < array_len(owned); i++)
        if (flags & owned[i].flag && setns(c->fds[owned[i].index], owned[i].flag) < 0)
            return err_set(err, -errno, "cannot enter the container's namespaces");
    return 0;
}

/* Linux 6.1 hides net.core from a network namespace that the host does not own. */
static bool needs_hidden_sysctl(const Orlop__SandboxSpec *s) {
    for (size_t i = 0; i < s->n_sysctls; i++)
        if (str_starts(s->sysctls[i]->name, "net.core."))
            return access("/proc/sys/net/core/somaxconn", F_OK) < 0;
    return false;
}

/* Here and not by the clone: the keeper's one thread has other work than to copy mount tables.
 * After the cgroups are joined: the root of that namespace is where the process is at this
 * moment. */
static int leave_namespaces(const struct child *c, struct err *err) {
    const Orlop__SandboxSpec *s = c->spec;
    bool network = s->host_network || *s->join_network || c->network > 0,
         ipc = s->host_ipc || *s->join_ipc;
    int flags = CLONE_NEWNS | (s->host_cgroup ? 0 : CLONE_NEWCGROUP) |
                (network ? 0 : CLONE_NEWNET) | (ipc ? 0 : CLONE_NEWIPC) |
                (s->host_uts ? 0 : CLONE_NEWUTS);
    if (s->user_namespace) {
        int r = enter_owned(c, flags, err);
        if (r < 0) return r;
        flags &= CLONE_NEWNS | CLONE_NEWCGROUP | (needs_hidden_sysctl(s) ? CLONE_NEWNET : 0);
    }
    return unshare(flags) < 0 ? err_set(err, -errno, "cannot make the namespaces") : 0;
}

/* Low ports and ping need no capability inside, as under Docker: they are the container's own. */
static int open_low_ports(struct err *err) {
    int r = fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
    if (r == 0) r = fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/ping_group_range", "0 2147483647");
    return r < 0 ? err_set(err, r, "cannot apply the settings of the new network namespace") : 0;
}

int child__make_network(struct err *err) {
    auto_fd int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0) return err_set(err, -errno, "cannot open the current network namespace");
    if (unshare(CLONE_NEWNET) < 0) return err_set(err, -errno, "cannot make a network namespace");
    int r = attach_links(NULL, NULL, 0, err);
    if (r == 0) r = open_low_ports(err);
    auto_fd int made = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (r == 0 && made < 0) r = err_set(err, -errno, "the new network namespace");
    ensure(setns(own, CLONE_NEWNET) == 0);
    return r < 0 ? r : steal_fd(&made);
}

static int enter_network(const struct child *c, const struct attach_host *host, struct err *err) {
    if (setns(c->network, CLONE_NEWNET) < 0)
        return err_set(err, -errno, "cannot enter the network namespace");
    return c->spec->n_links ? attach_links(host, c->spec->links, c->spec->n_links, err) : 0;
}

/* Those of another sandbox are entered, not made. */
int child__make_namespaces(struct child *c, struct err *err) {
    struct attach_host host = {.netlink = -1}; /* opened before, used after */
    int r = c->spec->n_links ? attach_host_open(&host, err) : 0;
    if (r == 0) r = leave_namespaces(c, err);
    if (r == 0 && c->join.network >= 0) {
        r = join__network(c, err);
    } else if (r == 0 && c->network > 0) {
        r = enter_network(c, &host, err);
    } else if (r == 0 && !c->spec->host_network) {
        r = attach_links(&host, c->spec->links, c->spec->n_links, err);
        if (r == 0) r = open_low_ports(err);
    }
    attach_host_close(&host);
    return r;
}

/* The kernel reads a range of groups as the writer's IDs. Leaves an empty or malformed range as it is. */
static const char *host_groups(uint32_t first_id, const char *value, char ret[static 24]) {
    char *second, *end;
    unsigned long low = strtoul(value, &second, 10), high = strtoul(second, &end, 10);
    if (end == second || low > high || low >= USERNS_IDS) return value;
    snprintf(ret, 24, "%u %u", first_id + (uint32_t) low,
             first_id + (high < USERNS_IDS ? (uint32_t) high : USERNS_IDS - 1));
    return ret;
}

static int write_sysctl(uint32_t first_id, const char *path, const char *value) {
    char groups[24];
    if (first_id && str_ends(path, "/ping_group_range"))
        value = host_groups(first_id, value, groups);
    int r = fd_write_file(AT_FDCWD, path, value);
    if (r != -EACCES || !first_id) return r;
    /* Since Linux 6.9, IPC sysctls are writable only by the root of the owning user namespace. */
    r = userns_set_effective_ids(first_id);
    if (r == 0) r = fd_write_file(AT_FDCWD, path, value);
    return r < 0 ? r : userns_set_effective_ids(0);
}

/* Only what belongs to the new namespaces: the host's /proc leads there, and a name that is not
 * theirs is the node's. */
int child__set_sysctls(struct child *c, struct err *err) {
    static const char prefix[] = "/proc/sys/";
    for (size_t i = 0; i < c->spec->n_sysctls; i++) {
        const Orlop__SandboxSysctl *s = c->spec->sysctls[i];
        char path[256];
        bool network = c->spec->host_network || *c->spec->join_network;
        if (!sysctl_is_namespaced(s->name, network, c->spec->host_ipc || *c->spec->join_ipc))
            return err_say(err, -EPERM,
                           "sysctl %.100s is not in a namespace that the container owns", s->name);
        int n = snprintf(path, sizeof path, "%s%s", prefix, s->name);
        if (n < 0 || (size_t) n >= sizeof path) return err_set(err, -ENAMETOOLONG, "sysctl");
        for (char *p = path + sizeof prefix - 1; *p; p++)
            if (*p == '.') *p = '/';
        int r = write_sysctl(c->process.first_id, path, s->value);
        if (r == -EINVAL)
            return err_say(err, r, "sysctl %s: the kernel rejected the value %.100s", s->name,
                           s->value);
        if (r < 0) return err_set(err, r, "sysctl %s", s->name);
    }
    return 0;
}

int child__set_hostname(struct child *c, struct err *err) {
    const char *name = c->spec->hostname, *domain = c->spec->domainname;
    if (c->spec->host_uts) return 0;
    if (!str_empty(name) && sethostname(name, strlen(name)) < 0)
        return err_set(err, -errno, "cannot set the host name %s", name);
    if (!str_empty(domain) && setdomainname(domain, strlen(domain)) < 0)
        return err_set(err, -errno, "cannot set the domain name %s", domain);
    return 0;
}

static int set_limit(uint32_t resource, uint64_t soft, uint64_t hard, struct err *err) {
    struct rlimit rl = {.rlim_cur = soft, .rlim_max = hard};
    if (syscall(SYS_prlimit64, 0, resource, &rl, NULL) == 0) return 0;
    int r = -errno;
    char own[64] = "";
    if (r == -EPERM && syscall(SYS_prlimit64, 0, resource, NULL, &rl) == 0)
        snprintf(own, sizeof own, " (the node's own limit is %llu)",
                 (unsigned long long) rl.rlim_max);
    return err_set(err, r, "cannot set %s to %llu:%llu%s", os_rlimit_name(resource),
                   (unsigned long long) soft, (unsigned long long) hard, own);
}

/* The keeper raised its own; what programs expect is this. */
static int default_nofile(struct err *err) {
    struct rlimit rl;
    if (getrlimit(RLIMIT_NOFILE, &rl) < 0)
        return err_set(err, -errno, "cannot set the open files limit");
    uint64_t hard = rl.rlim_max < DEFAULT_NOFILE_HARD ? rl.rlim_max : DEFAULT_NOFILE_HARD;
    return set_limit(RLIMIT_NOFILE, hard < DEFAULT_NOFILE_SOFT ? hard : DEFAULT_NOFILE_SOFT, hard,
                     err);
}

static int set_limits(struct child *c, struct err *err) {
    bool nofile = false;
    int r = 0;
    for (size_t i = 0; r == 0 && i < c->spec->n_limits; i++) {
        const Orlop__SandboxLimit *l = c->spec->limits[i];
        nofile = nofile || l->resource == RLIMIT_NOFILE;
        r = set_limit(l->resource, l->soft, l->hard, err);
    }
    return r < 0 || nofile ? r : default_nofile(err);
}

/* Always written: the keeper's own score, which a child inherits, is lower than a workload's. */
int child__set_oom_score(struct child *c, struct err *err) {
    char text[16];
    snprintf(text, sizeof text, "%d", c->oom_score_adj);
    int r = fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", text);
    return r < 0 ? err_set(err, r, "cannot set oom_score_adj %s", text) : 0;
}

/* Mount points, /dev and the working directory are to belong to the container's root. */
static int own_new_files(struct child *c, struct err *err) {
    (void) err;
    if (c->process.first_id) userns_create_files_as(c->process.first_id);
    return 0;
}

int child__look_up_user(struct child *c, struct err *err) {
    int r = identity__lookup(&c->process, c->root, err);
    if (r == 0) process__complete_env(&c->process);
    return r;
}

int child__stdio(struct child *c, struct err *err) {
    if (c->process.stdio[0] < 0) c->process.stdio[0] = c->null;
    int r = stdio__install(&c->process, err);
    return r < 0 ? r : stdio__install_kept(&c->process, &c->last_word_fd, err);
}

static int lead_session(struct child *c, struct err *err) {
    return stdio__lead_session(&c->process, err);
}

/* Some folders only root may enter, some only the user: what works before or after will do. */
int child__become(struct child *c, struct err *err) {
    struct process *p = &c->process;
    if (p->first_id) userns_create_files_as(0); /* the keyring counts against root's quota */
    int r = confine__keyring(err);
    if (r < 0) return r;
    struct err ignored;
    bool entered = program__enter_cwd(p, &ignored) == 0;
    if ((r = identity__switch(p, err)) < 0) return r;
    r = program__enter_cwd(p, err);
    return r == -EACCES && entered ? 0 : r;
}

int child__find_program(struct child *c, struct err *err) {
    return program__find(&c->process, err);
}

/* clang-format off */
const struct child_phase child__start_phases[] = {
    {"prepare", child__isolate},        /* first: no pipe of a sibling stays open */
    {"apparmor", child__apparmor},
    {"log", stdio__open_fifos},       /* the FIFOs are the host's paths */
    {"cgroup", child__join_tasks},
    {"network", child__make_namespaces},     /* needs the host's /proc */
    {"ipc", join__ipc},               /* another sandbox's /dev/shm: before we have a new root */
    {"sysctls", child__set_sysctls},
    {"mounts", rootfs__private},
    {"mounts", own_new_files},
    {"root", rootfs__attach},
    {"proc", rootfs__proc},
    {"sys", rootfs__sys},
    {"cgroup", rootfs__cgroup},
    {"dev", rootfs__dev},
    {"dev", rootfs__console},
    {"devices", devices__apply},      /* before the service's mounts: nobody else can write there */
    {"mounts", mounts__apply},        /* after the kernel's: a target on those is seen, and refused */
    {"workdir", mounts__workdir},
    {"hook", hooks__run},             /* all is mounted, and the root is still writable */
    {"masks", masks__apply},          /* the last mounts: nothing covers a mask */
    {"oom", child__set_oom_score},    /* needs /proc */
    {"root", rootfs__pivot},
    {"hostname", child__set_hostname},       /* while there are capabilities */
    {"user", child__look_up_user},
    {"stdio", child__stdio},
    {"stdio", lead_session},
    {"limits", set_limits},           /* late: the phases above must not run into them */
    {"user", child__become},
    {"exec", child__find_program},    /* as the user: a missing program is known before the go byte */
    {NULL, NULL},
};
/* clang-format on */

/* --- running them --- */

static int report(const struct child *c, int code, const char *phase, const struct err *e) {
    struct container_report rep = {.error = -code};
    snprintf(rep.phase, sizeof rep.phase, "%s", phase);
    if (code < 0) memcpy(rep.text, e->text, sizeof rep.text);
    return fd_write_all(c->process.status_fd, &rep, sizeof rep); /* SIGPIPE is blocked */
}

/* The keeper is dead. Who reaps us may be pid 1, which tells nobody. */
[[noreturn]] static void end_alone(const struct child *c) {
    if (c->last_word_len) (void) !write(c->last_word_fd, c->last_word, c->last_word_len);
    _exit(EXIT_NOT_STARTED);
}

[[noreturn]] static void fail(const struct child *c, int code, const char *phase,
                              const struct err *e) {
    if (report(c, code, phase, e) == -EPIPE) end_alone(c);
    _exit(EXIT_NOT_STARTED);
}

/* No byte: the keeper died, perhaps before it had written down that we exist. Then we must not
 * run. */
static void wait_for_go(struct child *c) {
    char byte;
    if (c->process.go_fd < 0) return;
    if (fd_read_full(c->process.go_fd, &byte, 1) != 1) end_alone(c);
    fd_close(&c->process.go_fd);
}

/* What is left for after the go byte: the filter, closing, the exec. */
static int finish(struct child *c, struct err *err) {
    struct process *p = &c->process;
    (void) umask(022);
    int r = identity__filter(p, err); /* unless it is loaded: identity.c, exec.c */
    if (r == 0 && c->spec && c->spec->init) r = init__split(p, err);
    if (r == 0 && (r = sys_close_range(3 + (unsigned) p->n_keep, ~0u, CLOSE_RANGE_CLOEXEC)) < 0)
        (void) err_set(err, r, "cannot close descriptors");
    if (r < 0) return r;
    sigset_t none;
    sigemptyset(&none);
    (void) sigprocmask(SIG_SETMASK, &none, NULL);
    return program__exec(p, err);
}

/* In the place of the exec. */
[[noreturn]] static void resume(struct child *c, struct err *err) {
    struct container_report rep = {.phase = CRIU_PHASE};
    int r = resume__restore_with_criu(c, &rep.pid, err);
    if (r < 0) fail(c, r, CRIU_PHASE, err);
    (void) !fd_write_all(c->process.status_fd, &rep, sizeof rep);
    resume__kill_on_keeper_hangup(c, rep.pid);
    end_alone(c);
}

[[noreturn]] void child__run(struct child *c) {
    struct err e = {.code = 0};
    for (const struct child_phase *p = c->phases; p->run; p++) {
        int r = p->run(c, &e);
        if (r < 0) fail(c, r, p->name, &e);
    }
    if (c->report_ready) (void) !report(c, 0, "ready", &e);
    wait_for_go(c);
    if (c->spec && c->spec->memory) resume(c, &e);
    fail(c, finish(c, &e), "exec", &e);
}
