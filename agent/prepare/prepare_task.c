// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/prepare_task.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/apparmor.h"
#include "agent/prepare/cdi_apply.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/confine.h"
#include "agent/prepare/devices.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/microvm.h"
#include "agent/prepare/mounts.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/resources.h"
#include "agent/prepare/userns.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/ipv6.h"
#include "proto/model/logging.h"
#include "proto/model/microvm.h"
#include "proto/model/settings.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"
#include "proto/platform/os_names.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/prepare.h"
#include "runtime/keeper/client.h"
#include "runtime/linux/migration_hold.h"
#include "runtime/linux/reserve.h"
#include "runtime/net/net.h"

struct prepare {
    const struct prepare_input *in;
    struct prepared *out;
    struct image_config image;
    struct strv layers;
    char sandbox[TASK_SANDBOX_MAX];
    char task_dir[PREPARE_PATH_MAX], private_dir[PREPARE_PATH_MAX];
    const struct cdi_edits *edits; /* of devices by name */
    struct cgroup_device *devices; /* beyond the default ones */
    size_t n_devices;
    struct helper namespaces;
    struct microvm *vm; /* NULL: a container */
    int memory;         /* the folder that it goes on from; -1: it starts anew */
};

static bool has_share(const struct prepare *p) {
    return p->in->owner.set && p->in->task->image_bytes;
}

/* All at once: they are weighed together. */
static int take_for_tenant(const struct prepare *p, bool has_run, struct err *err) {
    const Orlop__TaskSpec *task = p->in->task;
    char tenant[TENANT_FULL_MAX];
    tenant_beside(task->app, "", tenant);
    const struct image_quota share = {.tenant = tenant, .bytes = task->image_bytes};
    int r = image_quota_charge(p->in->images, &share, &p->out->images, has_run, err);
    return r < 0 ? err_wrap(err, r, "image %s", task->spec->image) : 0;
}

static int find_image(struct prepare *p, const char *image, const char *pinned, struct err *err) {
    char digest[IMAGE_DIGEST_MAX];
    const char *name = str_empty(pinned) ? image : pinned;
    int r = has_share(p) ? image_resolve(p->in->images, name, digest, err)
                         : image_take(p->in->images, name, digest, err);
    if (r == -ENOENT && str_starts(pinned, "sha256:"))
        snprintf(p->in->ret_missing, IMAGE_DIGEST_MAX, "%s", pinned);
    if (r == -ENOENT)
        return err_say(err, r, "image %s is not on this node: load it with `orlop image import`",
                       image);
    if (r == 0 && (r = strv_add(&p->out->images, digest)) < 0)
        err_set(err, r, "cannot record the image digest");
    return r < 0 ? err_wrap(err, r, "image %s", image) : 0;
}

static int read_images(struct prepare *p, bool has_run, struct err *err) {
    const Orlop__Service *s = p->in->task->spec;
    int r = find_image(p, s->image, s->image_digest, err);
    for (size_t i = 0; r == 0 && i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__IMAGE)
            r = find_image(p, s->mounts[i]->source, s->mounts[i]->image_digest, err);
    if (r == 0 && has_share(p)) r = take_for_tenant(p, has_run, err);
    if (r < 0) return r;
    r = image_read_config(p->in->images, p->out->images.v[0], &p->image, err);
    if (r < 0) return err_wrap(err, r, "image %s", s->image);
    return spec_merge(&p->out->kept, p->in->task, &p->image, &p->out->merged, err);
}

static int make_dir(const char *path, mode_t mode, struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, path, mode);
    if (r == 0 && chmod(path, mode) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot create %s", path) : 0;
}

/* What a root consists of beside its image. */
struct writable {
    char upper[PREPARE_PATH_MAX + 16], work[PREPARE_PATH_MAX + 16], scratch[PREPARE_PATH_MAX + 16];
};

static void name_writable(const char *task_dir, struct writable *w) {
    snprintf(w->upper, sizeof w->upper, "%s/" PREPARE_ROOT, task_dir);
    snprintf(w->work, sizeof w->work, "%s/work", task_dir);
    snprintf(w->scratch, sizeof w->scratch, "%s/scratch", task_dir);
}

static int make_writable(const char *task_dir, const struct writable *w, struct err *err) {
    int r = make_dir(task_dir, 0700, err);
    if (r == 0) r = make_dir(w->upper, 0755, err); /* its mode is that of "/" inside */
    if (r == 0) r = make_dir(w->work, 0700, err);
    return r == 0 ? make_dir(w->scratch, 0700, err) : r;
}

static int find_devices(struct prepare *p, struct err *err) {
    const Orlop__Service *s = p->in->task->spec;
    static const struct cdi_edits none;
    struct cdi_dirs dirs;
    p->edits = &none;
    if (!s->n_device_requests && !s->n_generic_resources) return 0;
    struct cdi_edits *edits = arena_alloc(&p->out->arena, sizeof *edits);
    if (!edits) return err_set(err, -ENOMEM, "cannot set up the container's devices");
    p->edits = edits;
    cdi_dirs_init(&dirs);
    return cdi_resolve_task(&dirs, p->in->task, &p->out->arena, edits, err);
}

static void set_root(struct prepare *p, int fd) {
    p->out->spec.fd_root = (int32_t) p->out->n_fds;
    p->out->fds[p->out->n_fds++] = fd;
}

/* Its disk is made of the image as it is; what is written lies on another. */
static int make_machine_root(struct prepare *p, const char *scratch, struct err *err) {
    bool file;
    int fd =
        prepare_image((const char *const *) p->layers.v, p->layers.n, scratch, NULL, &file, err);
    if (fd < 0) return err_wrap(err, fd, "root file system");
    set_root(p, fd);
    return microvm_add_root_disks(p->vm, fd, err);
}

static int mount_root(struct prepare *p, const struct writable *w, struct err *err) {
    const struct prepare_layers how = {.layers = (const char *const *) p->layers.v,
                                       .n_layers = p->layers.n,
                                       .upper = w->upper,
                                       .work = w->work,
                                       .scratch = w->scratch};
    bool file;
    int fd = userns_mount_layers(p->out, how, &file, err);
    if (fd < 0) return err_wrap(err, fd, "root file system");
    set_root(p, fd);
    return 0;
}

/* The mount writes to `work`, and when it cannot, the root is read-only (xfs refuses root, too): a full one needs more
 * room for that moment. A tenant's gets little, as others may write to its anonymous volumes meanwhile. */
static int mount_limited(struct prepare *p, const struct writable *w, uint64_t bytes,
                         struct err *err) {
    enum { MORE_BYTES = 4 << 20, MORE_FILES = 256 };
    uint64_t files = p->in->owner.set ? quota_files(bytes) : 0;
    int r = files ? quota_limit(p->in->paths, w->upper, w->work, bytes + MORE_BYTES,
                                files + MORE_FILES, err)
                  : quota_limit(p->in->paths, w->upper, w->work, 0, 0, err);
    if (r < 0) return r;
    r = orphans_record_project_owner(p->in->paths, p->in->task, w->upper, err);
    if (r == 0) r = mount_root(p, w, err);
    int limited = quota_limit(p->in->paths, w->upper, w->work, bytes, files, r < 0 ? NULL : err);
    return r < 0 ? r : limited;
}

static int make_root(struct prepare *p, struct err *err) {
    const Orlop__Resources *limits = p->in->task->spec->resources;
    uint64_t bytes = limits ? limits->root_bytes : 0;
    struct writable w;
    if (p->in->task->spec->oneoff)
        reserve_release_space_if_full(RESERVE_FOR_START); /* it may be there to delete files */
    name_writable(p->task_dir, &w);
    int r = make_writable(p->task_dir, &w, err);
    if (r == 0) r = image_layers(p->in->images, p->out->images.v[0], &p->layers, err);
    if (r < 0) return r;
    if (p->vm) return make_machine_root(p, w.scratch, err);
    return bytes ? mount_limited(p, &w, bytes, err) : mount_root(p, &w, err);
}

static int make_private(const struct prepare *p, struct err *err) {
    int r = fd_remove_tree(AT_FDCWD, p->private_dir); /* of an agent that died in the middle */
    if (r == 0) r = fd_mkdirs(AT_FDCWD, p->private_dir, 0700);
    return r < 0 ? err_set(err, r, "cannot create %s", p->private_dir) : 0;
}

static int begin_machine(struct prepare *p, struct err *err) {
    if (!microvm_wanted(p->in->task->spec)) return 0;
    p->vm = arena_alloc(&p->out->arena, sizeof *p->vm);
    if (!p->vm) return err_set(err, -ENOMEM, "micro-VM");
    *p->vm = (struct microvm){.in = p->in,
                              .out = p->out,
                              .task_dir = p->task_dir,
                              .private_dir = p->private_dir,
                              .memory = p->memory};
    return microvm_init_config(p->vm, err);
}

static int add_mounts(struct prepare *p, struct err *err) {
    struct mounts m = {
        .in = p->in, .out = p->out, .image = &p->image, .private_dir = p->private_dir, .vm = p->vm};
    int r = mounts_add_service(&m, err);
    if (r == 0) r = orphans_check_within_quota(p->in->paths, p->in->task, err);
    if (r == 0) r = mounts_add_cdi(&m, p->edits, err);
    if (r == 0) r = mounts_add_files(&m, err);
    if (r == 0) mounts_sort(p->out);
    return r;
}

static int make_cgroup(struct prepare *p, struct err *err) {
    struct cgroup_limits limits;
    int r = resources_of(p->in->task, p->in->paths->state, &p->out->arena, &limits, err);
    if (r < 0) return r;
    limits.devices = p->devices;
    limits.n_devices = p->n_devices;
    if (p->vm && (r = microvm_add_memory_and_limits(p->vm, &limits, err)) < 0) return r;
    char name[CGROUP_NAME_MAX];
    cgroup_name_format(p->sandbox, p->in->task, name);
    p->out->spec.cgroup = arena_strdup(&p->out->arena, name);
    if (!p->out->spec.cgroup) return err_set(err, -ENOMEM, "cannot name the container's cgroup");
    return cgroup_make(p->in->paths->cgroup, name, &limits, err);
}

static int confine(struct prepare *p, struct err *err) {
    const Orlop__Service *s = p->in->task->spec;
    Orlop__SandboxSpec *spec = &p->out->spec;
    int fd = -1;
    int r = confine_caps(s, &spec->capabilities, err);
    if (r == 0) r = confine_filter(p->in->task->app, s, spec->capabilities, &fd, err);
    if (r < 0) return r;
    spec->fd_seccomp = -1;
    if (fd >= 0) {
        spec->fd_seccomp = (int32_t) p->out->n_fds;
        p->out->fds[p->out->n_fds++] = fd;
    }
    spec->no_new_privs = confine_no_new_privs(s);
    settings_copy(s, spec);
    if (!settings_has_oom_score(s)) spec->oom_score_adj = p->in->oom_score;
    if (!p->vm) apparmor_load_default(p->in->paths);
    spec->apparmor = apparmor_profile_of(p->in->task->app, s);
    spec->relayed = p->in->owner.set;
    spec->guard_proc = spec->relayed && !p->vm;
    spec->host_pid = str_eq(s->pid_mode, "host");
    spec->lease = s->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP || s->lease_extra_ms;
    spec->lease_extra_ms = s->lease_extra_ms;
    spec->host_ipc = str_eq(s->ipc_mode, "host");
    spec->host_cgroup = s->host_cgroup;
    spec->system_paths_unconfined = s->system_paths_unconfined;
    spec->extra_groups = s->group_add;
    spec->n_extra_groups = s->n_group_add;
    spec->extra_group_names = s->group_names;
    spec->n_extra_group_names = s->n_group_names;
    return 0;
}

static int add_sysctls(struct prepare *p, struct err *err) {
    const Orlop__Service *s = p->in->task->spec;
    Orlop__SandboxSpec *spec = &p->out->spec;
    spec->sysctls = arena_alloc(&p->out->arena, (s->n_sysctls + 1) * sizeof *spec->sysctls);
    for (size_t i = 0; spec->sysctls && i < s->n_sysctls; i++) {
        Orlop__SandboxSysctl *c = arena_alloc(&p->out->arena, sizeof *c);
        if (!c) return err_set(err, -ENOMEM, "cannot set sysctls");
        orlop__sandbox_sysctl__init(c);
        c->name = s->sysctls[i]->key;
        c->value = s->sysctls[i]->value;
        spec->sysctls[spec->n_sysctls++] = c;
    }
    return spec->sysctls ? 0 : err_set(err, -ENOMEM, "cannot set sysctls");
}

/* What the kernel counts by user, and root of all containers is one: tenants together leave a part to others. They
 * have no limit, which is better, where the anchor could raise its own (keeper/process.c). */
static const struct {
    __rlimit_resource_t resource;
    unsigned part; /* 1 / PART is for tenants */
} by_user[] = {{RLIMIT_SIGPENDING, 8}, {RLIMIT_MSGQUEUE, 2}};

static int add_tenant_limits(struct prepare *p, struct err *err) {
    Orlop__SandboxSpec *spec = &p->out->spec;
    if (spec->user_namespace) return 0; /* its root is the tenant's own user */
    for (size_t i = 0; p->in->owner.set && i < array_len(by_user); i++) {
        struct rlimit has;
        if (prlimit(0, by_user[i].resource, NULL, &has) < 0 || has.rlim_max == RLIM_INFINITY)
            continue;
        Orlop__SandboxLimit *l = arena_alloc(&p->out->arena, sizeof *l);
        if (!l) return err_set(err, -ENOMEM, "cannot set ulimits");
        orlop__sandbox_limit__init(l);
        l->resource = (uint32_t) by_user[i].resource;
        l->soft = l->hard = has.rlim_max / by_user[i].part;
        spec->limits[spec->n_limits++] = l;
    }
    return 0;
}

static int add_limits(struct prepare *p, struct err *err) {
    const Orlop__Service *s = p->in->task->spec;
    Orlop__SandboxSpec *spec = &p->out->spec;
    spec->limits =
        arena_alloc(&p->out->arena, (s->n_ulimits + array_len(by_user)) * sizeof *spec->limits);
    if (!spec->limits) return err_set(err, -ENOMEM, "cannot set ulimits");
    for (size_t i = 0; i < s->n_ulimits; i++) {
        Orlop__SandboxLimit *l = arena_alloc(&p->out->arena, sizeof *l);
        if (!l) return err_set(err, -ENOMEM, "cannot set ulimits");
        int resource = os_rlimit(s->ulimits[i]->name, err);
        if (resource < 0) return resource;
        if (resource == RLIMIT_NPROC && p->in->owner.set && !p->vm)
            continue; /* its cgroup counts them: resources.c */
        orlop__sandbox_limit__init(l);
        l->resource = (uint32_t) resource;
        l->soft = s->ulimits[i]->soft;
        l->hard = s->ulimits[i]->hard;
        if (l->soft > l->hard)
            return err_say(err, -EINVAL, "ulimit %s: the soft limit exceeds the hard limit",
                           s->ulimits[i]->name);
        spec->limits[spec->n_limits++] = l;
    }
    return add_tenant_limits(p, err);
}

static Orlop__SandboxLink *make_link(struct arena *a, const char *sandbox, size_t i,
                                     const struct prepare_network *n) {
    Orlop__SandboxLink *l = arena_alloc(a, sizeof *l);
    char host[NET_IFNAME_MAX], name[NET_IFNAME_MAX];
    if (!l) return NULL;
    net_link_name(sandbox, n->id, host);
    snprintf(name, sizeof name, "eth%u", (unsigned) i % 1000);
    if (*n->interface) snprintf(name, sizeof name, "%s", n->interface);
    orlop__sandbox_link__init(l);
    l->host_name = arena_strdup(a, host);
    l->name = arena_strdup(a, name);
    l->group = n->id;
    l->address = n->address;
    l->prefix_len = n->prefix_len;
    l->gateway = n->gateway;
    l->mac = n->mac;
    l->mtu = n->mtu;
    l->bytes = n->bytes;
    l->macvlan_parent = arena_strdup(a, n->macvlan_parent);
    l->macvlan_mode = n->macvlan_mode;
    return l->host_name && l->name && l->macvlan_parent ? l : NULL;
}

/* The first external network gets the default route. Each other one gets a route to its own VIPs. */
static bool add_ipv6(struct arena *a, const struct prepare_network *n, bool *routed,
                     Orlop__SandboxLink *l) {
    char text[CIDR_TEXT_MAX];
    struct cidr address = n->address6, vips = ipv6_vip_range(n->id);
    if (!address.v6) return true;
    address.prefix_len = n->prefix_len6;
    l->address6 = arena_strdup(a, cidr_text(&address, text));
    l->gateway6 = arena_strdup(a, cidr_text(&n->gateway6, text));
    l->route6 = arena_strdup(a, n->internal || *routed ? cidr_text(&vips, text) : "::/0");
    *routed = *routed || !n->internal;
    return l->address6 && l->gateway6 && l->route6;
}

Orlop__SandboxLink **prepare_task_links(struct arena *a, const char *sandbox,
                                        const struct prepare_network *networks, size_t n) {
    Orlop__SandboxLink **links = arena_alloc(a, (n + 1) * sizeof *links);
    bool routed = false, routed6 = false;
    for (size_t i = 0; links && i < n; i++) {
        links[i] = make_link(a, sandbox, i, &networks[i]);
        if (!links[i] || !add_ipv6(a, &networks[i], &routed6, links[i])) return NULL;
        links[i]->default_route = !networks[i].internal && !routed;
        routed = routed || links[i]->default_route;
    }
    const struct prepare_network *primary = prepare_primary_network(networks, n);
    Orlop__SandboxLink *to_node = links && primary ? links[primary - networks] : NULL;
    if (to_node && !to_node->default_route) {
        to_node->route = primary->vips;
        to_node->route_prefix_len = primary->vips_len;
    }
    return links;
}

static int add_links(struct prepare *p, struct err *err) {
    Orlop__SandboxSpec *spec = &p->out->spec;
    if (p->in->network_of) return 0; /* they are there */
    spec->links =
        prepare_task_links(&p->out->arena, p->sandbox, p->in->networks, p->in->n_networks);
    spec->n_links = spec->links ? p->in->n_networks : 0;
    return spec->links ? 0 : err_set(err, -ENOMEM, "cannot set up network interfaces");
}

static int set_log(struct prepare *p, struct err *err) {
    static const Orlop__Logging defaults = ORLOP__LOGGING__INIT;
    const Orlop__Logging *l = p->in->task->spec->logging ? p->in->task->spec->logging : &defaults;
    Orlop__LogOptions *log = arena_alloc(&p->out->arena, sizeof *log);
    if (!log) return err_set(err, -ENOMEM, "cannot configure logging");
    if (str_eq(l->driver, "journald") && access(LOGGING_JOURNAL, F_OK) < 0)
        return err_say(err, -ENOENT,
                       "logging driver journald: this node has no journal (" LOGGING_JOURNAL ")");
    orlop__log_options__init(log);
    log->none = str_eq(l->driver, "none");
    log->max_bytes = l->max_size_bytes ? l->max_size_bytes : DEFAULT_LOG_BYTES;
    log->max_files = l->max_files ? l->max_files : DEFAULT_LOG_FILES;
    p->out->spec.log = log;
    return 0;
}

static char *writable(struct arena *a, const char *s) {
    return arena_strdup(a, s ? s : "");
}

static int set_identity(struct prepare *p, struct err *err) {
    Orlop__SandboxSpec *spec = &p->out->spec;
    const struct spec_merged *m = &p->out->merged;
    struct arena *a = &p->out->arena;
    char host[SPEC_HOSTNAME_MAX];
    spec->task = writable(a, p->in->task->task);
    spec->boot = p->in->boot;
    spec->attempt = p->in->attempt;
    spec->argv = m->argv;
    spec->n_argv = m->n_argv;
    spec->env = m->env;
    spec->n_env = m->n_env;
    spec->user = writable(a, m->user);
    spec->cwd = writable(a, m->cwd);
    spec->hostname = writable(a, spec_hostname(p->in->task, host));
    spec->host_uts = p->in->task->spec->host_uts;
    spec->host_network = str_eq(p->in->task->spec->network_mode, "host");
    spec->join_network = writable(a, p->in->join_network);
    spec->join_pid = writable(a, p->in->join_pid);
    spec->join_ipc = writable(a, p->in->join_ipc);
    if (!spec->join_network || !spec->join_pid || !spec->join_ipc)
        return err_set(err, -ENOMEM, "cannot build the container's configuration");
    if (!spec->task || !spec->user || !spec->cwd || !spec->hostname)
        return err_set(err, -ENOMEM, "cannot build the container's configuration");
    return keeper_client_check(m->argv, m->n_argv, m->env, m->n_env, err);
}

static void add_memory(const struct prepare *p) {
    struct err why = {0};
    if (memory_container_prepare_restore(p->in, p->out, p->memory, &why) < 0)
        prepare_memory_save_resume_result(p->in->paths, p->in->task->task, why.text);
}

static int check_not_being_migrated(const struct prepare_input *in, struct err *err) {
    char path[PATHS_FULL_MAX + TENANT_FULL_MAX];
    const char *app = in->task->app;
    snprintf(path, sizeof path, "%s/" MIGRATIONS_DIR "/" MIGRATION_HOLD_FORMAT, in->paths->state,
             app);
    if (access(path, F_OK) < 0) return 0;

    return err_say(err, -ENODATA,
                   "its volumes are not yet copied from Docker: run `orlop migrate %.64s` again, "
                   "or with --undo",
                   app);
}

static int run(struct prepare *p, struct err *err) {
    int r = check_not_being_migrated(p->in, err);
    if (r == 0) r = read_images(p, p->in->has_run, err);
    if (r == 0) r = find_devices(p, err);
    if (r == 0) r = set_identity(p, err);
    if (r == 0) r = make_private(p, err);
    if (r == 0) r = prepare_memory_claim_snapshot(p->in, &p->memory, err);
    if (r == 0) r = begin_machine(p, err);
    if (r == 0) r = userns_create_with_helper(p->in, &p->namespaces, p->out, err);
    if (r == 0) r = make_root(p, err);
    if (r == 0) r = add_mounts(p, err);
    if (r == 0)
        r = devices_add(p->in->task->spec, p->edits, p->out, &p->devices, &p->n_devices, err);
    if (r == 0) r = make_cgroup(p, err);
    if (r == 0) r = confine(p, err);
    if (r == 0) r = cdi_apply(p->edits, p->private_dir, p->out, err);
    if (r == 0) r = add_sysctls(p, err);
    if (r == 0) r = add_limits(p, err);
    if (r == 0) r = add_links(p, err);
    if (r == 0) r = set_log(p, err);
    if (r == 0) r = userns_collect_namespace_fds(&p->namespaces, p->out, err);
    if (r == 0 && p->vm) r = microvm_finish_config(p->vm, err);
    if (r == 0 && !p->vm && p->memory >= 0) add_memory(p);
    return r;
}

bool prepare_is_transient(int code) {
    return code == -ENOMEM || code == -ENOSPC || code == -EDQUOT || code == -EMFILE ||
           code == -ENFILE || code == -EAGAIN || code == -EBUSY || code == -EINTR || code == -EIO;
}

static void begin(struct prepare *p, const struct prepare_input *in) {
    *p = (struct prepare){.in = in, .out = prepared_new(), .memory = -1};
    task_sandbox_name(in->task->task, in->boot, in->attempt, p->sandbox);
    prepare_task_dir(in->paths, in->task->task, p->task_dir);
    prepare_private_dir(in->paths, p->sandbox, p->private_dir);
}

static int end(struct prepare *p, int r, struct prepared **ret) {
    image_config_fini(&p->image);
    strv_fini(&p->layers);
    fd_close(&p->memory);
    (void) helper_stop(&p->namespaces, SIGKILL);
    if (r < 0)
        prepared_free(p->out);
    else
        *ret = p->out;
    return r;
}

int prepare_task_run(const struct prepare_input *in, struct prepared **ret, bool *ret_retry,
                     struct err *err) {
    struct prepare p;
    begin(&p, in);
    int r = p.out ? run(&p, err) : err_set(err, -ENOMEM, "cannot prepare the container");
    *ret_retry = prepare_is_transient(r);
    return end(&p, r, ret);
}

int prepare_task_describe(const struct prepare_input *in, struct prepared **ret, struct err *err) {
    struct prepare p;
    begin(&p, in);
    int r = p.out ? read_images(&p, true, err)
                  : err_set(err, -ENOMEM, "cannot recover the container's configuration");
    if (r == 0) prepared_release_fds_and_spec(p.out);
    return end(&p, r, ret);
}

int prepare_open_root(const struct prepare_input *in, struct err *err) {
    const Orlop__Service *s = in->task->spec;
    uint64_t bytes = s->resources ? s->resources->root_bytes : 0;
    uint64_t files = in->owner.set ? quota_files(bytes) : 0;
    char dir[PREPARE_PATH_MAX];
    struct writable w;
    struct strv layers = {0};
    bool limits = !in->has_run && bytes; /* one that has run has them */
    name_writable(prepare_task_dir(in->paths, in->task->task, dir), &w);
    int r = image_layers(in->images, s->image_digest, &layers, err);
    if (r == 0 && !in->has_run) r = make_writable(dir, &w, err);
    if (r == 0 && access(w.upper, F_OK) < 0)
        r = err_say(err, -ENOENT, "the container's files no longer exist");
    if (r == 0 && limits) r = quota_limit(in->paths, w.upper, w.work, bytes, files, err);
    if (r == 0 && limits) r = orphans_record_project_owner(in->paths, in->task, w.upper, err);
    if (r == 0)
        r = prepare_overlay((const char *const *) layers.v, layers.n, w.upper, w.work, w.scratch,
                            err);
    strv_fini(&layers);
    return r;
}
