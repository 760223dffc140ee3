// SPDX-License-Identifier: Apache-2.0
#include "cgroup_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/mountinfo.h"
#include "proto/platform/sys.h"

enum { NAME_LEN_MAX = CGROUP_PLACE_MAX - 2 };

/* --- discovery --- */

static const char *const v1_controllers[] = {
    "cpu",     "cpuacct", "cpuset",   "memory",     "devices", "freezer", "blkio",
    "net_cls", "pids",    "net_prio", "perf_event", "hugetlb", "rdma",    "misc",
};

static bool is_controller(const char *word, size_t n) {
    if (n > 5 && memcmp(word, "name=", 5) == 0) return true;
    for (size_t i = 0; i < array_len(v1_controllers); i++)
        if (strlen(v1_controllers[i]) == n && memcmp(v1_controllers[i], word, n) == 0) return true;
    return false;
}

static void copy_controllers(const char *super, size_t len,
                             char ret[static CGROUP_CONTROLLERS_MAX]) {
    size_t at = 0;
    ret[0] = 0;
    for (size_t i = 0; i < len;) {
        size_t n = 0;
        while (i + n < len && super[i + n] != ',') n++;
        if (is_controller(super + i, n) && at + n + 2 < CGROUP_CONTROLLERS_MAX) {
            if (at) ret[at++] = ',';
            memcpy(ret + at, super + i, n);
            at += n;
            ret[at] = 0;
        }
        i += n + 1;
    }
}

static void add_tree(const struct mountinfo *m, void *ctx) {
    struct cgroup_forest *f = ctx;
    bool v2 = str_eq(m->type, "cgroup2");
    if (!v2 && !str_eq(m->type, "cgroup")) return;
    /* A bind mount of a subtree, or a path with unusual characters, is not a standard mount point. */
    size_t n = strcspn(m->point, " \t\n\\");
    if (!str_eq(m->root, "/") || m->point[n] || n >= CGROUP_PATH_MAX) return;
    if (v2 ? f->has_v2 : f->n_v1 == CGROUP_JOIN_MAX) return;
    struct cgroup_tree t = {.path = ""};
    if (!v2) copy_controllers(m->super_options, strlen(m->super_options), t.controllers);
    if (!v2 && !t.controllers[0]) return;
    for (size_t i = 0; !v2 && i < f->n_v1; i++)
        if (str_eq(f->v1[i].controllers, t.controllers)) return; /* mounted twice */
    memcpy(t.path, m->point, n);
    *(v2 ? &f->v2 : &f->v1[f->n_v1++]) = t;
    f->has_v2 = f->has_v2 || v2;
}

static enum cgroup_mode mode_of(const struct cgroup_forest *f) {
    bool controllers = false;
    for (size_t i = 0; i < f->n_v1; i++)
        controllers = controllers || !str_starts(f->v1[i].controllers, "name=");
    if (controllers) return f->has_v2 ? CGROUP_MODE_HYBRID : CGROUP_MODE_V1;
    return f->has_v2 ? CGROUP_MODE_V2 : CGROUP_MODE_NONE;
}

static void set_mode(struct cgroup_forest *f) {
    f->mode = mode_of(f);
    if (f->mode == CGROUP_MODE_V2) f->n_v1 = 0; /* a lone name=systemd tree holds nothing of ours */
}

void cgroup__parse_mountinfo(const char *text, struct cgroup_forest *ret) {
    auto_free char *copy = mem_strdup(text);
    struct mountinfo m;
    *ret = (struct cgroup_forest){.error = copy ? 0 : -ENOMEM};
    for (char *rest = copy; mountinfo_next(&rest, &m);) add_tree(&m, ret);
    set_mode(ret);
}

void cgroup__read_mountinfo(const char *path, struct cgroup_forest *ret) {
    *ret = (struct cgroup_forest){.mode = CGROUP_MODE_NONE};
    ret->error = mountinfo_each(path, add_tree, ret);
    set_mode(ret);
}

static struct cgroup_forest forest;

static void look_once(void) {
    cgroup__read_mountinfo("/proc/self/mountinfo", &forest);
}

const struct cgroup_forest *cgroup__forest(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void) pthread_once(&once, look_once);
    return &forest;
}

bool cgroup__tree_has(const struct cgroup_tree *t, const char *controller) {
    size_t len = strlen(controller);
    for (const char *p = t->controllers; *p;) {
        size_t n = strcspn(p, ",");
        if (n == len && memcmp(p, controller, n) == 0) return true;
        p += n + (p[n] == ',');
    }
    return false;
}

const struct cgroup_tree *cgroup__v1_with(const struct cgroup_forest *f, const char *controller) {
    for (size_t i = 0; i < f->n_v1; i++)
        if (cgroup__tree_has(&f->v1[i], controller)) return &f->v1[i];
    return NULL;
}

/* --- opening --- */

bool cgroup__name_ok(const char *name) {
    if (str_empty(name) || name[0] == '.' || strlen(name) > NAME_LEN_MAX) return false;
    return name[strspn(name,
                       "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")] == 0;
}

const char *cgroup__group(const char *name) {
    return strchr(name, '@');
}

const char *cgroup__leaf(const char *name, char buf[static CGROUP_PLACE_MAX]) {
    snprintf(buf, CGROUP_PLACE_MAX, "%.*s", (int) strcspn(name, "@"), name);
    return buf;
}

const char *cgroup__place(const char *name, char buf[static CGROUP_PLACE_MAX]) {
    const char *group = cgroup__group(name);
    int len = (int) strcspn(name, "@");
    snprintf(buf, CGROUP_PLACE_MAX, "%s%s%.*s", group ? group : "", group && len ? "/" : "", len,
             name);
    return buf;
}

bool cgroup__member_ok(const char *name) {
    char leaf[CGROUP_PLACE_MAX];
    if (!name || strlen(name) > NAME_LEN_MAX) return false;
    const char *group = cgroup__group(name);
    return cgroup__name_ok(cgroup__leaf(name, leaf)) && (!group || cgroup__name_ok(group + 1));
}

/* T's folder, PARENT in it, NAME in that (NULL: not so deep); FILE in the last of them, or itself. */
static int open_in(const struct cgroup_tree *t, const char *parent, const char *name,
                   const char *file, int flags, unsigned long magic) {
    char path[CGROUP_PATH_MAX + 2 * CGROUP_PLACE_MAX + sizeof "/tasks"], place[CGROUP_PLACE_MAX];
    struct statfs fs;
    if (parent && !cgroup__name_ok(parent)) return -EINVAL;
    if (name && !(*name == '@' ? cgroup__name_ok(name + 1) : cgroup__member_ok(name)))
        return -EINVAL;
    snprintf(path, sizeof path, "%s%s%s%s%s%s", t->path, parent ? "/" : "", parent ? parent : "",
             name ? "/" : "", name ? cgroup__place(name, place) : "", file);
    auto_fd int fd = sys_openat2(AT_FDCWD, path, (uint64_t) flags, 0, RESOLVE_NO_SYMLINKS);
    if (fd < 0) return fd;
    if (fstatfs(fd, &fs) < 0) return -errno;
    return (unsigned long) fs.f_type == magic ? steal_fd(&fd) : -ENODEV;
}

int cgroup__open(const struct cgroup_forest *f, const struct cgroup_tree *t, const char *parent,
                 const char *name) {
    return open_in(t, parent, name, "", O_RDONLY | O_DIRECTORY,
                   t == &f->v2 ? CGROUP2_SUPER_MAGIC : CGROUP_SUPER_MAGIC);
}

int cgroup__open_tasks(const struct cgroup_tree *t, const char *parent, const char *name) {
    if (!parent || !name) return -EINVAL;
    return open_in(t, parent, name, "/tasks", O_WRONLY, CGROUP_SUPER_MAGIC);
}
