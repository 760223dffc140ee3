// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/devices.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"

enum { DIRECTORY_DEPTH_MAX = 8, DIRECTORY_ENTRIES_MAX = 4096 };

static int look_at(const char *source, struct stat *st, struct err *err) {
    /* No magic link: /proc/self/fd/3 would be a descriptor of ours. */
    auto_fd int fd = sys_openat2(AT_FDCWD, source, O_PATH, 0, RESOLVE_NO_MAGICLINKS);
    if (fd < 0) return err_set(err, fd, "device %s on this node", source);
    if (fstat(fd, st) < 0) return err_set(err, -errno, "device %s on this node", source);
    if (S_ISDIR(st->st_mode)) return err_say(err, -ENODEV, "%s is a directory", source);
    if (!S_ISCHR(st->st_mode) && !S_ISBLK(st->st_mode))
        return err_say(err, -ENODEV, "%s is not a device", source);
    return 0;
}

static int add_node(const Orlop__SandboxDevice *node, const char *access, struct prepared *out,
                    struct cgroup_device *ret_rule, struct err *err) {
    Orlop__SandboxDevice *n = arena_alloc(&out->arena, sizeof *n);
    if (!n) return err_set(err, -ENOMEM, "cannot set up the container's devices");
    *n = *node;
    out->spec.devices[out->spec.n_devices++] = n;
    *ret_rule =
        (struct cgroup_device){n->block ? 'b' : 'c', (int) n->major, (int) n->minor, access};
    return 0;
}

/* The service's `devices`. Node I has rule I. */
struct host_devices {
    struct prepared *out;
    struct cgroup_device *rules;
    size_t max, entries;
    const Orlop__Device *current;
};

static int add_file(struct host_devices *h, const struct stat *st, const char *target,
                    struct err *err) {
    Orlop__SandboxDevice n = ORLOP__SANDBOX_DEVICE__INIT;
    size_t count = h->out->spec.n_devices;
    if (count >= h->max) return err_say(err, -E2BIG, "more than %d devices", LIMIT_DEVICES);
    n.target = arena_strdup(&h->out->arena, target);
    if (!n.target) return err_set(err, -ENOMEM, "cannot set up the container's devices");
    n.block = S_ISBLK(st->st_mode);
    n.major = major(st->st_rdev);
    n.minor = minor(st->st_rdev);
    n.mode = st->st_mode & 0777;
    n.uid = st->st_uid;
    n.gid = st->st_gid;
    return add_node(&n, h->current->access, h->out, &h->rules[count], err);
}

/* Includes subdirectories. Skips symbolic links and regular files. */
static int add_directory(struct host_devices *h, int fd, const char *target, int depth,
                         struct err *err) {
    const char *source = h->current->source;
    auto_dir DIR *dir = fd_entries(fd);
    if (!dir) return err_set(err, -errno, "device directory %s", source);
    int r = 0;
    for (struct dirent *e; r == 0 && (e = fd_next_entry(dir));) {
        char path[PATH_MAX];
        struct stat st;
        if (depth > DIRECTORY_DEPTH_MAX || ++h->entries > DIRECTORY_ENTRIES_MAX ||
            snprintf(path, sizeof path, "%s/%s", target, e->d_name) >= (int) sizeof path)
            return err_say(err, -E2BIG, "%s is too large: list its devices individually", source);
        auto_fd int entry = openat(fd, e->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (entry < 0 && errno == ENOENT) continue; /* unplugged */
        if (entry < 0 || fstat(entry, &st) < 0)
            return err_set(err, -errno, "device directory %s", source);
        if (S_ISDIR(st.st_mode)) r = add_directory(h, entry, path, depth + 1, err);
        if (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode)) r = add_file(h, &st, path, err);
    }
    return r;
}

static int add_host_device(struct host_devices *h, const Orlop__Device *d, struct err *err) {
    size_t before = h->out->spec.n_devices;
    h->current = d;
    auto_fd int dir =
        sys_openat2(AT_FDCWD, d->source, O_PATH | O_DIRECTORY, 0, RESOLVE_NO_MAGICLINKS);
    if (dir < 0) {
        struct stat st;
        int r = look_at(d->source, &st, err);
        return r < 0 ? r : add_file(h, &st, d->target, err);
    }
    int r = add_directory(h, dir, d->target, 0, err);
    if (r == 0 && h->out->spec.n_devices == before)
        return err_say(err, -ENODEV, "directory %s contains no devices", d->source);
    return r;
}

/* Mounts are made after the nodes. */
static int check_seen(const struct prepared *out, const char *path, struct err *err) {
    for (size_t i = 0; i < out->spec.n_mounts; i++) {
        const char *target = out->spec.mounts[i]->target;
        size_t n = strlen(target);
        if (strncmp(target, path, n) == 0 && (!path[n] || path[n] == '/'))
            return err_say(err, -EINVAL, "device %.100s would be hidden by the mount at %.100s",
                           path, target);
    }
    return 0;
}

/* The file's numbers count, else those of the node's device. */
static int add_described(const struct cdi_node *d, struct prepared *out,
                         struct cgroup_device *ret_rule, struct err *err) {
    struct stat st;
    Orlop__SandboxDevice n = ORLOP__SANDBOX_DEVICE__INIT;
    int r = check_seen(out, d->path, err);
    if (r == 0 && !d->has_numbers) r = look_at(d->host_path, &st, err);
    if (r < 0) return r;
    n.target = arena_strdup(&out->arena, d->path);
    if (!n.target) return err_set(err, -ENOMEM, "cannot set up the container's devices");
    n.block = d->has_numbers ? d->type == 'b' : S_ISBLK(st.st_mode);
    if (d->type && n.block != (d->type == 'b'))
        return err_say(err, -EINVAL, "the device type of %s does not match its CDI file",
                       d->host_path);
    n.major = d->has_numbers ? d->major : major(st.st_rdev);
    n.minor = d->has_numbers ? d->minor : minor(st.st_rdev);
    n.mode = d->mode & 0777;
    n.uid = d->uid;
    n.gid = d->gid;
    return add_node(&n, d->access, out, ret_rule, err);
}

static int add_all(const Orlop__Service *s, const struct cdi_edits *e, struct prepared *out,
                   struct cgroup_device *rules, size_t *ret_n, struct err *err) {
    struct host_devices host = {
        .out = out, .rules = rules, .max = LIMIT_DEVICES - s->n_device_rules - e->n_nodes};
    int r = 0;
    /* Privileged: the keeper makes all nodes that there are. */
    for (size_t i = 0; r == 0 && !s->privileged && i < s->n_devices; i++)
        r = add_host_device(&host, s->devices[i], err);
    size_t n = out->spec.n_devices;
    for (size_t i = 0; r == 0 && i < e->n_nodes; i++) {
        r = add_described(&e->nodes[i], out, &rules[n], err);
        n += *e->nodes[i].access != 0; /* without a rule it is a node that nobody can open */
    }
    for (size_t i = 0; r == 0 && i < s->n_device_rules; i++) {
        const Orlop__DeviceRule *d = s->device_rules[i];
        rules[n++] = (struct cgroup_device){*d->type, (int) d->major, (int) d->minor, d->access};
    }
    *ret_n = n;
    return r;
}

int devices_add(const Orlop__Service *s, const struct cdi_edits *e, struct prepared *out,
                struct cgroup_device **ret_rules, size_t *ret_n, struct err *err) {
    static struct cgroup_device any = {'a', -1, -1, "rwm"};
    size_t n = s->n_devices + s->n_device_rules + e->n_nodes;
    if (n > LIMIT_DEVICES) return err_say(err, -E2BIG, "more than %d devices", LIMIT_DEVICES);
    if (s->n_devices) n = LIMIT_DEVICES; /* a directory adds several */
    struct cgroup_device *rules = arena_alloc(&out->arena, (n + 1) * sizeof *rules);
    out->spec.devices = arena_alloc(&out->arena, (n + 1) * sizeof *out->spec.devices);
    if (!rules || !out->spec.devices)
        return err_set(err, -ENOMEM, "cannot set up the container's devices");
    int r = add_all(s, e, out, rules, ret_n, err);
    *ret_rules = s->privileged ? &any : rules;
    if (s->privileged) *ret_n = 1;
    return r;
}
