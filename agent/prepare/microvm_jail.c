// SPDX-License-Identifier: Apache-2.0
/* The jail: an empty root with only the files that QEMU needs, run as a unique user. */
#include <errno.h>
#include <linux/mount.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/prepare/microvm.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/settings.h"
#include "proto/platform/program.h"
#include "runtime/container/prepare.h"
#include "runtime/vm/vm.h"

enum { RUN_BYTES = 64 << 10, RUN_MODE = 0700, USER_LEN = 24 };

static Orlop__SandboxMount *add_mount(struct microvm *vm, Orlop__SandboxSpec *s,
                                      const char *target) {
    Orlop__SandboxMount *m = arena_alloc(&vm->out->arena, sizeof *m);
    char *own = arena_strdup(&vm->out->arena, target);
    if (!m || !own) return NULL;
    orlop__sandbox_mount__init(m);
    m->target = own;
    s->mounts[s->n_mounts++] = m;
    return m;
}

/* Takes ownership of FD, a detached mount. */
static int add_detached_mount(struct microvm *vm, Orlop__SandboxSpec *s, int fd, bool file,
                              const char *target, struct err *err) {
    if (s->n_mounts == LIMIT_MOUNTS || vm->out->n_fds == LIMIT_MOUNTS) {
        fd_close(&fd);
        return err_say(err, -E2BIG, "QEMU needs more than %zu files", s->n_mounts);
    }
    int at = (int) vm->out->n_fds;
    vm->out->fds[vm->out->n_fds++] = fd;
    Orlop__SandboxMount *m = add_mount(vm, s, target);
    if (!m) return err_set(err, -ENOMEM, "micro-VM");
    m->kind = ORLOP__SANDBOX_MOUNT__KIND__DETACHED;
    m->fd = at;
    m->file = file;
    return 0;
}

static int bind_host_file_read_only(struct microvm *vm, Orlop__SandboxSpec *s, const char *source,
                                    const char *target, struct err *err) {
    const struct prepare_bind how = {
        .source = source, .read_only = true, .attributes = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV};
    bool file;
    int fd = prepare_bind_as(&how, &file, err);
    return fd < 0 ? fd : add_detached_mount(vm, s, fd, file, target, err);
}

/* A guest's memory is a file if it uses a template, and Linux gives a memfd no huge pages by default. The cgroup limits
 * this tmpfs, and QEMU's sandbox cannot create files in it. */
static int mount_guest_memory_tmpfs(struct microvm *vm, Orlop__SandboxSpec *s, struct err *err) {
    char options[80];
    if (vm->order.emulated || access("/sys/kernel/mm/transparent_hugepage", F_OK) < 0) return 0;
    snprintf(options, sizeof options, "huge=advise,size=0,nr_inodes=8,noexec,mode=700,uid=%u",
             vm->user);
    int fd = prepare_filesystem("tmpfs", "", options, false, err);
    return fd < 0 ? fd : add_detached_mount(vm, s, fd, false, VM_MEMORY_DIR, err);
}

static int mount_qemu_files(struct microvm *vm, Orlop__SandboxSpec *s, const struct strv *files,
                            struct err *err) {
    char program[PROGRAM_PATH_MAX];
    s->mounts = arena_alloc(&vm->out->arena, LIMIT_MOUNTS * sizeof(void *));
    if (!s->mounts) return err_set(err, -ENOMEM, "micro-VM");
    Orlop__SandboxMount *run = add_mount(vm, s, VM_RUN);
    if (!run) return err_set(err, -ENOMEM, "micro-VM");
    run->kind = ORLOP__SANDBOX_MOUNT__KIND__TMPFS;
    run->size_bytes = RUN_BYTES;
    run->mode = RUN_MODE;
    run->uid = run->gid = vm->user;
    int r = program_find(&VM_PROGRAM[1], "../runtime/vm", program, err);
    if (r == 0) r = bind_host_file_read_only(vm, s, program, VM_PROGRAM, err);
    for (size_t i = 0; r == 0 && i < files->n; i++)
        r = bind_host_file_read_only(vm, s, files->v[i], files->v[i], err);
    return r;
}

/* Replaces the image's root, which the guest gets as a disk, with an empty tmpfs. */
static int set_empty_tmpfs_root(struct microvm *vm, Orlop__SandboxSpec *s, struct err *err) {
    int fd = prepare_filesystem("tmpfs", "", "size=256k,mode=755", false, err);
    if (fd < 0) return fd;
    s->fd_root = vm->out->spec.fd_root;
    fd_close(&vm->out->fds[s->fd_root]);
    vm->out->fds[s->fd_root] = fd;
    return 0;
}

static int set_seccomp_filter(struct microvm *vm, Orlop__SandboxSpec *s, struct err *err) {
    int fd = prepare_seccomp(0, err);
    if (fd < 0) return fd;
    s->fd_seccomp = (int32_t) vm->out->n_fds;
    vm->out->fds[vm->out->n_fds++] = fd;
    return 0;
}

static int set_jail_command_and_user(const struct microvm *vm, Orlop__SandboxSpec *s,
                                     struct err *err) {
    static const char name[] = "microvm", *argv[] = {VM_PROGRAM, NULL};
    const Orlop__SandboxSpec *w = vm->start.spec;
    char user[USER_LEN];
    snprintf(user, sizeof user, "%u:%u", vm->user, vm->user);
    s->task = w->task;
    s->boot = w->boot;
    s->attempt = w->attempt;
    s->argv = argv;
    s->n_argv = 1;
    s->hostname = name;
    s->user = arena_strdup(&vm->out->arena, user);
    s->no_new_privs = true;
    s->read_only = true;
    return s->user ? 0 : err_set(err, -ENOMEM, "micro-VM");
}

/* The host side of each link is configured when the jail starts. */
static int copy_links_as_taps(const struct microvm *vm, Orlop__SandboxSpec *s, struct err *err) {
    const Orlop__SandboxSpec *w = vm->start.spec;
    s->links = arena_alloc(&vm->out->arena, (w->n_links + 1) * sizeof *s->links);
    if (!s->links) return err_set(err, -ENOMEM, "cannot set up network interfaces");
    for (; s->n_links < w->n_links; s->n_links++) {
        Orlop__SandboxLink *l = arena_alloc(&vm->out->arena, sizeof *l);
        if (!l) return err_set(err, -ENOMEM, "cannot set up network interfaces");
        *l = *w->links[s->n_links];
        l->tap = true;
        s->links[s->n_links] = l;
    }
    return 0;
}

static int add_kvm(const struct microvm *vm, Orlop__SandboxSpec *s, struct err *err) {
    if (vm->order.emulated) return 0;
    Orlop__SandboxDevice *d = arena_alloc(&vm->out->arena, sizeof *d);
    s->devices = arena_alloc(&vm->out->arena, sizeof *s->devices);
    if (!d || !s->devices) return err_set(err, -ENOMEM, "micro-VM");
    orlop__sandbox_device__init(d);
    d->target = "/dev/kvm";
    d->major = MICROVM_KVM_MAJOR;
    d->minor = MICROVM_KVM_MINOR;
    d->mode = 0600;
    d->uid = d->gid = vm->user;
    s->devices[s->n_devices++] = d;
    return 0;
}

int microvm__build_jail_spec(struct microvm *vm, const struct strv *files, struct err *err) {
    const Orlop__SandboxSpec *outer = &vm->out->spec; /* source of the host-side settings */
    Orlop__SandboxSpec s = ORLOP__SANDBOX_SPEC__INIT;
    s.cgroup = outer->cgroup;
    s.log = outer->log;
    s.lease = outer->lease;
    s.lease_extra_ms = outer->lease_extra_ms;
    s.relayed = outer->relayed; /* a compromised QEMU could open the jail's terminals */
    settings_copy_to_monitor(outer, &s);
    s.keep_fds = vm->keep;
    s.n_keep_fds = vm->n_keep;
    int r = set_jail_command_and_user(vm, &s, err);
    if (r == 0) r = copy_links_as_taps(vm, &s, err);
    if (r == 0) r = mount_qemu_files(vm, &s, files, err);
    if (r == 0) r = mount_guest_memory_tmpfs(vm, &s, err);
    if (r == 0) r = add_kvm(vm, &s, err);
    if (r == 0) r = set_seccomp_filter(vm, &s, err);
    if (r == 0) r = set_empty_tmpfs_root(vm, &s, err);
    if (r == 0) vm->out->spec = s;
    return r;
}
