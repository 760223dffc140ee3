// SPDX-License-Identifier: Apache-2.0
#include "agent/task/live_update.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/core/process.h"
#include "agent/network/relink.h"
#include "agent/network/view.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/etc.h"
#include "agent/prepare/resources.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"
#include "proto/platform/sys.h"
#include "runtime/net/ifname.h"
#include "runtime/net/link_remove.h"
#include "runtime/net/net.h"

enum { ARENA_MAX = 64 << 20, TEXT_MAX = 1 << 20 };

struct job {
    struct agent *agent;
    struct arena arena;
    struct prepare_input in; /* paths, task, owner and networks */
    char sandbox[TASK_SANDBOX_MAX];
    int32_t pid;
    uint64_t start_ticks;
    uint32_t *others; /* networks in the view that the task is not on */
    size_t n_others;
    int status;
    struct err err;
};

/* ---- in the thread pool ---- */

static int remove_interface(const struct job *j, uint32_t network, struct err *err) {
    char name[NET_IFNAME_MAX];
    net_link_name(j->sandbox, network, name);
    unsigned index = ifname_index(name);
    int r = index ? link_remove_and_await_cleanup(index) : 0;
    return r < 0 ? err_set(err, r, "cannot delete network interface %s", name) : 0;
}

/* If the default route went with a removed interface, deletes the first external interface so that
 * it is recreated with that route. Its connections survive. */
static int drop_link_if_no_default_route(struct job *j, int proc) {
    auto_free char *routes = NULL;
    size_t i = 0;
    while (i < j->in.n_networks && j->in.networks[i].internal) i++;
    if (i == j->in.n_networks || fd_read_file(proc, "net/route", TEXT_MAX, &routes, NULL) < 0)
        return 0;
    for (const char *line = routes; (line = strchr(line + 1, '\n'));)
        if (str_starts(line + strcspn(line, "\t"), "\t00000000\t")) return 0;
    return remove_interface(j, j->in.networks[i].id, &j->err);
}

static bool is_same_inode(const struct stat *a, const struct stat *b) {
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Finds the agent's file that is mounted at PATH in the container, by the inode in ITS. */
static bool find_generated_file(const struct job *j, const char *path, const struct stat *its,
                                char ret[static PREPARE_PATH_MAX + 16]) {
    char dir[PREPARE_PATH_MAX];
    struct stat ours;
    prepare_etc_file_path(j->in.paths, j->in.task->task, path, ret);
    if (lstat(ret, &ours) == 0 && is_same_inode(&ours, its)) return true;
    prepare_private_dir(j->in.paths, j->sandbox, dir);
    for (unsigned i = 0;; i++) {
        snprintf(ret, PREPARE_PATH_MAX + 16, "%s/%u", dir, i);
        if (lstat(ret, &ours) < 0) return false;
        if (is_same_inode(&ours, its)) return true;
    }
}

/* Skips PATH if the user has mounted something else there. O_NONBLOCK, because the container may
 * hold a file lease. */
static int rewrite_generated_file(struct job *j, int root, const char *path,
                                  const struct buf *text) {
    char name[PREPARE_PATH_MAX + 16];
    struct stat its;
    auto_fd int seen = sys_open_in_root(root, path, O_PATH | O_CLOEXEC, 0);
    if (seen < 0 || fstat(seen, &its) < 0 || buf_error(text) ||
        !find_generated_file(j, path, &its, name))
        return 0;
    auto_fd int fd = open(name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int r = fd < 0 ? -errno : fd_write_all(fd, text->data, text->len);
    if (r == 0 && ftruncate(fd, (off_t) text->len) < 0) r = -errno;
    return r < 0 ? err_set(&j->err, r, "cannot write the container's %s", path) : 0;
}

static int rewrite_hosts_and_resolv_conf(struct job *j, int proc) {
    char host[SPEC_HOSTNAME_MAX];
    auto_free char *of_node = NULL;
    auto_fd int root = openat(proc, "root", O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct buf b;
    if (root < 0) return -ESRCH;
    buf_init(&b, TEXT_MAX);
    etc_hosts(&j->in, spec_hostname(j->in.task, host), &b);
    int r = rewrite_generated_file(j, root, "/etc/hosts", &b);
    buf_reset(&b);
    bool has = fd_read_file(AT_FDCWD, "/etc/resolv.conf", TEXT_MAX / 2, &of_node, NULL) == 0;
    etc_resolv_conf(&j->in, has ? of_node : "", &b);
    if (r == 0) r = rewrite_generated_file(j, root, "/etc/resolv.conf", &b);
    buf_fini(&b);
    return r;
}

static int apply_network_changes(struct job *j) {
    const char *mode = j->in.task->spec->network_mode;
    if (str_eq(mode, "host") || shared_ns_container(mode) || *j->in.task->spec->network_of)
        return 0;
    auto_fd int proc = process_open_by_start_time(j->pid, j->start_ticks);
    int r = proc < 0 ? -ESRCH : 0;
    for (size_t i = 0; r == 0 && i < j->n_others; i++)
        r = remove_interface(j, j->others[i], &j->err);
    if (r == 0) r = drop_link_if_no_default_route(j, proc);
    if (r == 0) r = relink_make(proc, j->sandbox, j->in.networks, j->in.n_networks, &j->err);
    return r < 0 ? r : rewrite_hosts_and_resolv_conf(j, proc);
}

static void apply_update(void *ctx) {
    struct job *j = ctx;
    struct cgroup_limits limits;
    char name[CGROUP_NAME_MAX];
    cgroup_name_find_existing(j->in.paths, j->sandbox, j->in.task, name);
    int r = apply_network_changes(j);
    if (r == 0) r = resources_of(j->in.task, j->in.paths->state, &j->arena, &limits, &j->err);
    j->status = r < 0 ? r : cgroup_limit(j->in.paths->cgroup, name, &limits, &j->err);
}

/* ---- on the event loop ---- */

static void on_update_done(void *ctx) {
    struct job *j = ctx;
    struct task *t = rec_task(&j->agent->core.rec, j->in.task->task);
    bool failed = j->status < 0 && j->status != -ESRCH;
    if (failed) log_warn("task.amend", "task=%s err=\"%s\"", j->in.task->task, j->err.text);
    if (t) {
        t->parts.relinking = false;
        t->parts.amended = j->in.task->revision;
        snprintf(t->parts.amend_failed, sizeof t->parts.amend_failed, "%.127s",
                 failed ? j->err.text : "");
        live_update_task(j->agent, t); /* the spec may have changed again */
    }
    arena_fini(&j->arena);
    mem_free(j);
}

static void list_other_networks(struct job *j, const struct astore_task *t) {
    const struct map *all = astore_networks(j->agent->core.store);
    void *value;
    j->others = core_require_alloc(arena_alloc(&j->arena, (map_len(all) + 1) * sizeof *j->others));
    for (size_t i = 0; map_next(all, &i, NULL, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        size_t k = 0;
        while (k < t->spec->n_addresses && t->spec->addresses[k]->network != n->id) k++;
        if (k == t->spec->n_addresses) j->others[j->n_others++] = n->id;
    }
}

void live_update_task(struct agent *a, struct task *t) {
    if (!t->st || !t->st->amended || t->parts.amended == t->st->revision) return;
    if (t->state != TASK_RUNNING || t->run.pid <= 0 || t->parts.relinking ||
        microvm_wanted(t->st->spec->spec) || a->core.stop != CORE_RUNS)
        return;
    struct job *j = core_require_alloc(mem_zalloc(sizeof *j));
    Orlop__TaskSpec bare = *t->st->spec;
    bare.n_contents = 0;
    bare.revision = t->st->revision;
    arena_init(&j->arena, ARENA_MAX);
    j->agent = a;
    j->pid = t->run.pid;
    j->start_ticks = t->run.start_ticks;
    j->in.paths = &a->core.paths;
    j->in.owner = t->st->owner;
    j->in.task = core_require_alloc(arena_copy(&j->arena, &bare.base));
    j->in.n_networks = aview_task_networks(a->view, j->in.task, j->in.networks);
    task_sandbox_name(t->id, t->boot, t->attempt, j->sandbox);
    list_other_networks(j, t->st);
    t->parts.relinking = true;
    core_queue_job(&a->core, CORE_TASKS, bare.app, apply_update, on_update_done, j);
}

void live_update_all(struct agent *a) {
    void *t;
    if (!astore_info(a->core.store)->amended) return;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &t);) live_update_task(a, t);
}
