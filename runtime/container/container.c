// SPDX-License-Identifier: Apache-2.0
#include "container.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/sched.h>
#include <stdio.h>
#include <string.h>

#include "cgroup.h"
#include "child.h"
#include "launcher.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "spawn.h"
#include "terminal.h"

/* --- what the keeper checks before it clones --- */

static bool is_fd(int index, size_t n_fds, const int *fds) {
    return index >= 0 && (size_t) index < n_fds && fds[index] >= 0;
}

static int check_mounts(const Orlop__SandboxSpec *s, const int *fds, size_t n_fds,
                        struct err *err) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__SandboxMount *m = s->mounts[i];
        bool detached = m->kind == ORLOP__SANDBOX_MOUNT__KIND__DETACHED;
        if (!detached && m->kind != ORLOP__SANDBOX_MOUNT__KIND__TMPFS)
            return err_say(err, -EINVAL, "mount %s has an unknown type", m->target);
        if (detached && !is_fd(m->fd, n_fds, fds))
            return err_say(err, -EINVAL,
                           "invalid container request: no file descriptor for mount %s", m->target);
    }
    return 0;
}

static int check_hooks(const Orlop__SandboxSpec *s, struct err *err) {
    if (strlen(s->bundle) + sizeof "/rootfs" > PATHS_FULL_MAX)
        return err_say(err, -ENAMETOOLONG, "the OCI bundle path for hooks is too long: %s",
                       s->bundle);
    return 0;
}

static bool has_namespaces(const Orlop__SandboxSpec *s, const int *fds, size_t n_fds) {
    const Orlop__SandboxNamespaces *ns = s->namespaces;
    return ns && s->id_map_first && is_fd(ns->fd_user, n_fds, fds) &&
           is_fd(ns->fd_network, n_fds, fds) && is_fd(ns->fd_ipc, n_fds, fds) &&
           is_fd(ns->fd_uts, n_fds, fds);
}

static int check_spec(const Orlop__SandboxSpec *s, const int *fds, size_t n_fds, struct err *err) {
    if (s->user_namespace && !has_namespaces(s, fds, n_fds))
        return err_say(err, -EINVAL,
                       "invalid container request: no file descriptors for the user namespace");
    if (n_fds > LIMIT_PACKET_FDS)
        return err_say(err, -E2BIG, "invalid container request: more than %d descriptors",
                       LIMIT_PACKET_FDS);
    if (!is_fd(s->fd_root, n_fds, fds))
        return err_say(err, -EINVAL,
                       "invalid container request: no file descriptor for the root file system");
    if (s->fd_seccomp >= 0 && !is_fd(s->fd_seccomp, n_fds, fds))
        return err_say(err, -EINVAL,
                       "invalid container request: no file descriptor for the seccomp program");
    if (s->host_network && s->n_links)
        return err_say(err, -EINVAL,
                       "a container on the host network cannot have its own network interfaces");
    if (*s->join_network && (s->n_links || s->host_network))
        return err_say(
            err, -EINVAL,
            "a container that shares another's network cannot have its own network interfaces");
    if (s->memory && !is_fd(s->memory->fd_folder, n_fds, fds))
        return err_say(err, -EINVAL,
                       "invalid container request: no file descriptor for the memory checkpoint");
    int r = check_hooks(s, err);
    return r < 0 ? r : check_mounts(s, fds, n_fds, err);
}

static int fill_process(struct process *p, const Orlop__SandboxSpec *s, const int *fds,
                        size_t n_fds, struct err *err) {
    int r = process__init(p, s->argv, s->n_argv, s->env, s->n_env, err);
    if (r < 0) return r;
    p->cwd = s->cwd;
    p->user = s->user;
    p->extra_groups = s->extra_groups;
    p->n_extra_groups = s->n_extra_groups;
    p->group_names = s->extra_group_names;
    p->n_group_names = s->n_extra_group_names;
    p->capabilities = s->capabilities;
    p->no_new_privs = s->no_new_privs;
    p->tty = s->tty;
    p->apparmor = s->apparmor;
    if (s->user_namespace) {
        p->first_id = (uint32_t) s->id_map_first;
        p->userns = fds[s->namespaces->fd_user];
    }
    r = process__keep(p, s->keep_fds, s->n_keep_fds, fds, n_fds, err);
    if (r < 0) return r;
    return s->fd_seccomp < 0 ? 0 : confine__read_filter(p, fds[s->fd_seccomp], err);
}

void child__set_cgroup(struct child *c, const char *parent, const char *name) {
    snprintf(c->cgroup_parent, sizeof c->cgroup_parent, "%s", parent ? parent : "");
    snprintf(c->cgroup, sizeof c->cgroup, "%s", name ? name : "");
}

/* --- the start --- */

/* The terminal's devpts is made here: its master is the keeper's, and the child only moves the
 * mount. */
static int make_terminal(struct child *c, struct terminal *t, struct err *err) {
    if (!c->process.tty) return 0;
    t->devpts = terminal__make_instance(c->spec->relayed, c->process.first_id, err);
    int r = t->devpts < 0 ? t->devpts : terminal__open_master(t, t->devpts, 0, 0, err);
    if (r < 0) return r;
    if ((t->slave = terminal__open_slave(t->master, err)) < 0) return t->slave;
    c->devpts = t->devpts;
    for (int i = 0; i < 3; i++) c->process.stdio[i] = t->slave;
    return 0;
}

/* C is not read after the clone: it may be the child's alone. */
static int spawn(struct child *c, struct container_process *ret, struct err *err) {
    struct terminal t = TERMINAL_NONE;
    uint64_t flags = c->spec->host_pid || c->spec->memory ? 0 : CLONE_NEWPID;
    int target = c->join.pid;
    (void) cgroup_mode(); /* looked up here, once: the child has no heap for it */
    int cgroup = *c->cgroup ? cgroup_open_v2(c->cgroup_parent, c->cgroup) : -ENOENT;
    if (cgroup < 0 && cgroup != -ENOENT) return err_set(err, cgroup, "cgroup %s", c->cgroup);
    c->clone_cgroup = cgroup;
    int r = make_terminal(c, &t, err);
    if (r == 0 && target >= 0)
        r = spawn__clone_into(target, c, 0, true, ret, err);
    else if (r == 0)
        r = spawn__clone(c, flags, true, ret, err);
    if (r == 0) ret->master = steal_fd(&t.master);
    terminal__close(&t);
    if (cgroup >= 0) fd_close(&cgroup);
    return r;
}

struct request { /* the arguments of container_spawn */
    const Orlop__SandboxSpec *spec;
    const int *fds;
    size_t n_fds;
    const struct container_host *host;
    const char *fifo[2];
};

static int fill(struct child *c, const struct request *q, struct launcher *l, struct err *err) {
    static const struct container_joins none = {-1, -1, -1};
    const struct container_host *h = q->host;
    *c = (struct child){
        .phases = q->spec->memory ? resume__phases : child__start_phases,
        .launcher = l,
        .n_fds = q->n_fds,
        .spec = q->spec,
        .report_ready = h->report_ready,
        .last_word_fd = h->last_word_fd,
        .last_word_len = h->last_word ? h->last_word_len : 0,
        .oom_score_adj = q->spec->oom_score_adj,
        .join = h->joins ? *h->joins : none,
        .within = h->within,
        .network = h->network,
        .shm = -1,
        .devpts = -1,
        .root = -1,
        .null = -1,
    };
    int r = fill_process(&c->process, q->spec, q->fds, q->n_fds, err);
    if (r < 0) return r;
    if (h->stdio) memcpy(c->process.stdio, h->stdio, sizeof c->process.stdio);
    memcpy(c->fds, q->fds, q->n_fds * sizeof *q->fds);
    if (c->last_word_len) memcpy(c->last_word, h->last_word, c->last_word_len);
    for (int i = 0; i < 2; i++) snprintf(c->fifo[i], sizeof c->fifo[i], "%s", q->fifo[i]);
    if (h->stdin_path) snprintf(c->fifo_in, sizeof c->fifo_in, "%s", h->stdin_path);
    child__set_cgroup(c, h->cgroup_parent, q->spec->cgroup);
    return 0;
}

/* --- in a launcher's memory, or as a copy of us --- */

/* A child that forks needs memory of its own; and in a pid namespace that others have, they may
 * trace it. */
static bool may_share_memory(const struct request *q) {
    return !q->spec->init && q->host->within == 0 && q->spec->n_hooks == 0 && !q->spec->host_pid &&
           !q->spec->memory && (!q->host->joins || q->host->joins->pid < 0);
}

static Orlop__SandboxSpec *copy_spec(const Orlop__SandboxSpec *s, struct budget *b) {
    size_t n = orlop__sandbox_spec__get_packed_size(s);
    uint8_t *packed = budget_alloc(b, n);
    if (!packed) return NULL;
    (void) orlop__sandbox_spec__pack(s, packed);
    return orlop__sandbox_spec__unpack(&b->allocator, n, packed);
}

/* The seccomp program, and room for the words that exec wants, for the child alone. All of a
 * launcher's memory is touched here: a page that is missing would be the sandbox's to pay for. */
static bool own_arrays(struct process *p, struct budget *b) {
    size_t filter = p->n_filter * sizeof *p->filter,
           strings = process__strings_room(p->n_argv, p->n_env);
    struct sock_filter *own = budget_alloc(b, filter);
    p->strings = budget_alloc(b, strings);
    if (!own || !p->strings) return false;
    if (filter) memcpy(own, p->filter, filter);
    memset(p->strings, 0, strings);
    p->filter = own;
    return true;
}

/* False: nothing of it was begun, a copy of us will do. */
static bool spawn_by_launcher(const struct request *q, struct container_process *ret, int *ret_r,
                              struct err *err) {
    struct launcher *l = may_share_memory(q) ? launcher_take() : NULL;
    if (!l) return false;
    struct budget *b = launcher_memory(l);
    struct request own = *q;
    struct child *c = budget_alloc(b, sizeof *c);
    own.spec = copy_spec(q->spec, b);
    if (!c || !own.spec) return false; /* too large a request */
    *ret_r = fill(c, &own, l, err);
    if (*ret_r == 0 && !own_arrays(&c->process, b)) return false;
    if (*ret_r == 0) *ret_r = spawn(c, ret, err);
    return true;
}

int container_prewarm(int *ret_network, struct err *err) {
    (void) launcher_take(); /* it stays idle; without one a copy of us is cloned */
    int fd = child__make_network(err);
    if (fd < 0) return fd;
    *ret_network = fd;
    return 0;
}

int container_spawn(const Orlop__SandboxSpec *spec, const int *fds, size_t n_fds,
                    const struct container_host *host, const char *stdout_path,
                    const char *stderr_path, struct container_process *ret, struct err *err) {
    const struct request q = {spec, fds, n_fds, host, {stdout_path, stderr_path}};
    int r = check_spec(spec, fds, n_fds, err);
    if (r == 0 && host->last_word_len > CONTAINER_LAST_WORD_MAX)
        r = err_say(err, -E2BIG, "the record of an aborted container start exceeds %d bytes",
                    CONTAINER_LAST_WORD_MAX);
    if (r < 0 || spawn_by_launcher(&q, ret, &r, err)) return r;
    struct child c;
    r = fill(&c, &q, NULL, err);
    return r < 0 ? r : spawn(&c, ret, err);
}
