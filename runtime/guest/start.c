// SPDX-License-Identifier: Apache-2.0
#include "start.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "machine.h"
#include "port.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/model/limits.h"
#include "proto/model/sandbox.h"
#include "proto/platform/sys.h"
#include "renew.h"
#include "root.h"
#include "runtime/container/cgroup.h"

static const char parent[] = "orlop", group[] = "workload", daemon_socket[] = "/sandbox.sock";

/* The request to the container code: the spec, and the descriptors that it refers to by index. */
struct request {
    struct arena *arena;
    Orlop__SandboxSpec *spec;
    Orlop__SandboxMount **mounts;
    size_t n_mounts;
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
};

static int add_fd(struct request *q, int fd) {
    ensure(q->n_fds < LIMIT_PACKET_FDS); /* a root, a filter, LIMIT_MOUNTS */
    q->fds[q->n_fds] = fd;
    return (int) q->n_fds++;
}

static void close_fds(struct request *q) {
    for (size_t i = 0; i < q->n_fds; i++) fd_close(&q->fds[i]);
}

/* The agent rejects these settings earlier, with a message in Compose terms. */
static int reject_host_features(const Orlop__SandboxSpec *s, struct err *err) {
    bool host = s->host_network || s->host_pid || s->host_ipc || s->host_uts || s->host_cgroup,
         joins = *s->join_network || *s->join_pid || *s->join_ipc;
    if (host || joins || s->n_hooks || s->n_devices || s->user_namespace)
        return err_say(err, -EOPNOTSUPP, "a micro-VM cannot use the host's namespaces or devices");
    return 0;
}

/* --- mounts --- */

static size_t depth(const char *path) {
    size_t n = 0;
    for (; *path; path++) n += *path == '/' && path[1] != '/' && path[1] != 0;
    return n;
}

/* Parents are mounted before their children. Mounts of equal depth keep their order. */
static void insert_by_depth(struct request *q, Orlop__SandboxMount *m) {
    size_t at = q->n_mounts++;
    for (; at > 0 && depth(q->mounts[at - 1]->target) > depth(m->target); at--)
        q->mounts[at] = q->mounts[at - 1];
    q->mounts[at] = m;
}

/* Takes ownership of FD, which may be a negative errno from opening it. */
static int add_detached_mount(struct request *q, int fd, const char *target, bool file,
                              struct err *err) {
    if (fd < 0) return err_wrap(err, fd, "mount %s", target);
    Orlop__SandboxMount *m = arena_alloc(q->arena, sizeof *m);
    if (!m) {
        fd_close(&fd);
        return err_set(err, -ENOMEM, "cannot mount %s", target);
    }
    orlop__sandbox_mount__init(m);
    m->kind = ORLOP__SANDBOX_MOUNT__KIND__DETACHED;
    m->target = target;
    m->file = file;
    m->fd = add_fd(q, fd);
    insert_by_depth(q, m);
    return 0;
}

static int add_volume(struct request *q, const Orlop__GuestDisk *d, struct err *err) {
    struct stat st;
    if (d->use != ORLOP__GUEST_DISK__USE__VOLUME) return 0;
    int fd = root_create_volume_mount(d, q->fds[q->spec->fd_root], err);
    bool file = fd >= 0 && fstat(fd, &st) == 0 && !S_ISDIR(st.st_mode);
    return add_detached_mount(q, fd, d->target, file, err);
}

static int add_mounts(struct request *q, const Orlop__GuestStart *s, struct err *err) {
    Orlop__SandboxSpec *spec = q->spec;
    static char daemon[] = SANDBOX_DAEMON;
    size_t n = spec->n_mounts + s->n_disks + s->n_files + (s->sandbox != 0);
    if (n > LIMIT_MOUNTS)
        return err_say(err, -E2BIG, "the micro-VM has more than %d mounts", LIMIT_MOUNTS);
    q->mounts = arena_alloc(q->arena, (n + 1) * sizeof *q->mounts);
    if (!q->mounts) return err_set(err, -ENOMEM, "mounts");
    int r = 0;
    for (size_t i = 0; i < spec->n_mounts; i++) {
        if (spec->mounts[i]->kind != ORLOP__SANDBOX_MOUNT__KIND__TMPFS)
            return err_say(err, -EINVAL, "mount %s: a micro-VM cannot mount host paths",
                           spec->mounts[i]->target);
        insert_by_depth(q, spec->mounts[i]);
    }
    for (size_t i = 0; r == 0 && i < s->n_disks; i++) r = add_volume(q, s->disks[i], err);
    for (size_t i = 0; r == 0 && i < s->n_files; i++)
        r = add_detached_mount(q, root_create_file_mount(s->files[i], i, err), s->files[i]->target,
                               true, err);
    if (r == 0 && s->sandbox)
        r = add_detached_mount(q, root_clone_init_binary_mount(err), daemon, true, err);
    spec->mounts = q->mounts;
    spec->n_mounts = q->n_mounts;
    return r;
}

/* --- the rest --- */

static int add_root(struct request *q, const Orlop__GuestStart *s, struct err *err) {
    int root = root_mount_overlay(s, err);
    if (root < 0) return root;
    q->spec->fd_root = add_fd(q, root);
    return s->renew ? renew_write_machine_id(root, s->renew->machine_id, err) : 0;
}

static int add_seccomp_filter(struct request *q, const Orlop__GuestStart *s, struct err *err) {
    q->spec->fd_seccomp = -1;
    if (s->seccomp.len == 0) return 0;
    auto_fd int fd = sys_memfd_create("seccomp", 0);
    int r = fd < 0 ? fd : fd_write_all(fd, s->seccomp.data, s->seccomp.len);
    if (r < 0) return err_set(err, r, "the seccomp program");
    q->spec->fd_seccomp = add_fd(q, steal_fd(&fd));
    return 0;
}

/* Takes ownership of FD. */
static int set_stdin(struct request *q, int fd, struct err *err) {
    const int index = add_fd(q, fd);
    Orlop__SandboxStreams *own = pb_new(q->arena, sandbox_streams);
    if (!own) return err_set(err, -ENOMEM, "standard input");
    own->fd_stdin = index;
    own->fd_stdout = own->fd_stderr = -1;
    q->spec->attached = own;
    return 0;
}

/* An open stdin is a pipe that is fed from the control channel. */
static int add_stdin_pipe(struct request *q, int *ret_input, struct err *err) {
    const Orlop__SandboxStreams *asked = q->spec->attached;
    int ends[2];
    bool wanted = q->spec->stdin_open || (asked && asked->fd_stdin >= 0);
    q->spec->attached = NULL; /* its descriptor numbers are the host's */
    if (q->spec->tty || !wanted) return 0;
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "standard input");
    *ret_input = ends[1];
    return set_stdin(q, ends[0], err);
}

/* The daemon gets its listening socket as stdin, so clients can connect before it starts, and the commands that it
 * runs cannot reach the socket. */
static int add_daemon_listener(struct request *q, struct guest_workload *w, struct err *err) {
    int fd = port_listen_unix_socket(daemon_socket, err);
    w->daemon_socket = daemon_socket;
    return fd < 0 ? fd : set_stdin(q, fd, err);
}

static int assign_network_devices(struct request *q, struct err *err) {
    for (size_t i = 0; i < q->spec->n_links; i++) {
        char name[IF_NAMESIZE];
        int r = machine_find_network_device((unsigned) i, name, err);
        if (r < 0) return r;
        q->spec->links[i]->host_name = arena_strdup(q->arena, name);
        if (!q->spec->links[i]->host_name) return err_set(err, -ENOMEM, "links");
        q->spec->links[i]->device = true;
    }
    return 0;
}

/* This cgroup restricts devices and counts OOM kills. The host's cgroup limits CPU and memory. */
static int make_cgroup(uint64_t pids, bool privileged, struct err *err) {
    static const struct cgroup_device any = {'a', -1, -1, "rwm"};
    const struct cgroup_limits limits = {.pids = pids, .devices = &any, .n_devices = privileged};
    return cgroup_make(parent, group, &limits, err);
}

static int network; /* a network namespace prepared for the workload */

int start_prewarm_cgroup_and_netns(struct err *err) {
    int r = make_cgroup(0, false, err);
    return r < 0 ? r : container_prewarm(&network, err);
}

/* The prewarmed cgroup has the default limits. */
static int configure_workload_cgroup(struct request *q, const Orlop__GuestStart *s,
                                     struct err *err) {
    q->spec->cgroup = arena_strdup(q->arena, group);
    if (!q->spec->cgroup) return err_set(err, -ENOMEM, "cgroup");
    return s->pids || q->spec->privileged ? make_cgroup(s->pids, q->spec->privileged, err) : 0;
}

static int prepare_request(struct request *q, const Orlop__GuestStart *s, const char **phase,
                           struct err *err) {
    *phase = "vm";
    int r = reject_host_features(q->spec, err);
    if (r == 0) r = machine_probe_virtio_devices(err);
    if (r == 0 && s->renew) r = renew_clock_and_entropy(s->renew, err);
    if (r < 0) return r;
    *phase = "root";
    if ((r = add_root(q, s, err)) < 0) return r;
    *phase = "mounts";
    if ((r = add_mounts(q, s, err)) < 0) return r;
    *phase = "network";
    if ((r = assign_network_devices(q, err)) < 0) return r;
    *phase = "cgroup";
    if ((r = configure_workload_cgroup(q, s, err)) < 0) return r;
    *phase = "seccomp";
    return add_seccomp_filter(q, s, err);
}

int start_workload(const Orlop__GuestStart *s, struct arena *a, const char *const fifo[static 2],
                   struct guest_workload *ret, const char **phase, struct err *err) {
    const struct container_host host = {.cgroup_parent = parent, .network = network};
    struct request q = {.arena = a, .spec = s->spec};
    int r = prepare_request(&q, s, phase, err);
    if (r == 0) {
        *phase = "clone";
        r = s->sandbox ? add_daemon_listener(&q, ret, err) : add_stdin_pipe(&q, &ret->input, err);
    }
    if (r == 0)
        r = container_spawn(q.spec, q.fds, q.n_fds, &host, fifo[0], fifo[1], &ret->process, err);
    if (r == 0 && q.spec->fd_seccomp >= 0) ret->filter = steal_fd(&q.fds[q.spec->fd_seccomp]);
    fd_close(&network);
    ret->cgroup_parent = parent;
    ret->cgroup = group;
    close_fds(&q);
    return r;
}

/* No need to wait for the freeze to complete: no process returns to user space after this. */
bool start_set_workload_frozen(bool frozen) {
    return cgroup_freeze(parent, group, frozen, NULL) >= 0;
}
