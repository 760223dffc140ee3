// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/microvm.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/memory.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"
#include "runtime/net/attach.h"
#include "runtime/vm/vm.h"

enum {
    JAIL_PIDS = 256, /* QEMU's threads and exec processes */
    FILTER_BYTES = 64 << 10,
};

enum { TREE_DIGEST_MAX = 65 };

static int out_of_memory_error(struct err *err) {
    return err_set(err, -ENOMEM, "micro-VM");
}

/* --- CPUs and memory --- */

/* The CPU limit rounded up, at least 1 and at most the host's CPU count. */
static uint32_t count_cpus(const Orlop__Resources *r) {
    long here = sysconf(_SC_NPROCESSORS_ONLN);
    uint64_t most = here > 0 && here < VM_CPUS_MAX ? (uint64_t) here : VM_CPUS_MAX,
             n = r ? (r->cpu_limit_millis + 999) / 1000 : 0;
    return (uint32_t) (n == 0 ? 1 : n < most ? n : most);
}

int microvm_init_config(struct microvm *vm, struct err *err) {
    const Orlop__Resources *r = vm->in->task->spec->resources;
    struct arena *a = &vm->out->arena;
    uint64_t bytes = r ? r->memory_limit_bytes : 0;
    orlop__vm_order__init(&vm->order);
    orlop__guest_start__init(&vm->start);
    vm->order.emulated = vm->in->microvm->emulated;
    vm->order.memory_bytes = bytes ? bytes : (uint64_t) DEFAULT_MICROVM_MIB << 20;
    vm->order.cpus = count_cpus(r);
    vm->order.disk_rate_bytes = vm->in->task->device_bytes;
    vm->order.fixed_disk_sizes = vm->in->task->disk_bytes != 0;
    vm->order.may_share_memory = vm->in->task->sandbox && vm->in->task->sandbox->share_memory;
    vm->order.start = &vm->start;
    vm->start.sandbox = *vm->in->task->spec->sandbox != 0;
    vm->start.pids = r ? r->pids_limit : 0;
    vm->order.disks = arena_alloc(a, VM_DEVICES_MAX * sizeof(void *));
    vm->order.taps = arena_alloc(a, LIMIT_NETWORKS * sizeof(void *));
    vm->start.disks = arena_alloc(a, LIMIT_MOUNTS * sizeof(void *));
    vm->start.files = arena_alloc(a, LIMIT_MOUNTS * sizeof(void *));
    vm->start.renew = arena_alloc(a, sizeof *vm->start.renew);
    vm->keep = arena_alloc(a, LIMIT_KEEP_FDS * sizeof *vm->keep);
    if (!vm->order.disks || !vm->order.taps || !vm->start.disks || !vm->start.files ||
        !vm->start.renew || !vm->keep)
        return out_of_memory_error(err);
    orlop__guest_renew__init(vm->start.renew); /* orlop-vm fills it in */
    vm->n_keep = 1;                            /* slot 0 is for the VmOrder file */
    int e = microvm_jail_uid(vm->private_dir, &vm->user);
    return e < 0 ? err_set(err, e, "cannot stat %s", vm->private_dir) : 0;
}

int microvm__add_inherited_fd(struct microvm *vm, int fd, struct err *err) {
    if (vm->n_keep == LIMIT_KEEP_FDS || vm->out->n_fds == LIMIT_MOUNTS) {
        fd_close(&fd);
        return err_say(err, -E2BIG, "a micro-VM can have at most %d file descriptors",
                       LIMIT_KEEP_FDS);
    }
    vm->keep[vm->n_keep] = (int32_t) vm->out->n_fds;
    vm->out->fds[vm->out->n_fds++] = fd;
    return VM_SPEC_FD + (int) vm->n_keep++;
}

static int add_boot_template(struct microvm *vm, struct err *err) {
    struct vm_kind kind = {.memory_bytes = vm->order.memory_bytes,
                           .cpus = vm->order.cpus,
                           .disks = (uint32_t) vm->order.n_disks,
                           .taps = (uint32_t) vm->in->n_networks,
                           .emulated = vm->order.emulated};
    int fds[2];
    if (vm->order.may_share_memory) return 0; /* it has other devices */
    enum vm_template_use use =
        microvm_node_choose_template(vm->in->microvm, vm->in->task->spec->kernel, &kind, fds);
    if (use == VM_TEMPLATE_NONE) return 0;
    Orlop__VmTemplate *t = arena_alloc(&vm->out->arena, sizeof *t);
    int memory = microvm__add_inherited_fd(vm, fds[0], err),
        state = microvm__add_inherited_fd(vm, fds[1], err);
    if (memory < 0 || state < 0) return memory < 0 ? memory : state;
    if (!t) return out_of_memory_error(err);
    orlop__vm_template__init(t);
    t->fd_memory = memory;
    t->fd_state = state;
    t->make = use == VM_TEMPLATE_MAKE;
    vm->order.template_ = t;
    return 0;
}

/* Whether all NAMES are regular files. They may come from another node and are untrusted, so they are parsed only in
 * the jail. */
static bool has_saved_vm_files(int folder, const char *const names[static VM_SAVED__COUNT]) {
    struct stat st;
    for (size_t i = 0; i < VM_SAVED__COUNT; i++)
        if (fstatat(folder, names[i], &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
            return false;
    return true;
}

/* Replaces *FD by its shared image if possible. Otherwise the VM makes its own copy. */
static bool share_saved_memory(const struct microvm *vm, int *fd) {
    const Orlop__TaskSpec *task = vm->in->task;
    auto_free char *tree = NULL;
    if (!vm->order.may_share_memory || !task->sandbox->from_template ||
        fd_read_file(vm->memory, VM_SAVED_TREE, TREE_DIGEST_MAX, &tree, NULL) < 0)
        return false;

    const int image = shared_memory_open(&vm->in->microvm->shared, tenant_of(task->app).name, tree,
                                         *fd, vm->order.memory_bytes);
    if (image < 0) {
        log_warn("microvm.share", "task=%s err=\"%s\" next=\"copy the memory\"", task->task,
                 image == -ENOSPC ? "shared memory has reached its limit" : err_text(image));
        return false;
    }
    fd_close(fd);
    *fd = image;
    return true;
}

static int add_saved_vm_state(struct microvm *vm, struct err *err) {
    static const char *const names[] = VM_SAVED_FILES;
    if (!has_saved_vm_files(vm->memory, names)) {
        prepare_memory_save_resume_result(vm->in->paths, vm->in->task->task,
                                          "the saved memory is not from a micro-VM");
        return 0;
    }
    Orlop__VmSaved *s = vm->order.saved = pb_new(&vm->out->arena, vm_saved);
    if (!s) return out_of_memory_error(err);
    int32_t *const at[] = {&s->fd_facts, &s->fd_state, &s->fd_memory};
    for (size_t i = 0; i < VM_SAVED__COUNT; i++) {
        int fd = openat(vm->memory, names[i], O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0 && i == VM_SAVED_MEMORY) s->is_shared = share_saved_memory(vm, &fd);
        *at[i] = fd < 0 ? err_set(err, -errno, "cannot open the saved memory")
                        : microvm__add_inherited_fd(vm, fd, err);
        if (*at[i] < 0) return *at[i];
    }
    return 0;
}

int microvm_add_memory_and_limits(struct microvm *vm, struct cgroup_limits *l, struct err *err) {
    static const struct cgroup_device kvm = {'c', MICROVM_KVM_MAJOR, MICROVM_KVM_MINOR, "rw"};
    int r = vm->memory < 0 ? add_boot_template(vm, err) : add_saved_vm_state(vm, err);
    if (r < 0) return r;
    l->memory_bytes = vm->order.memory_bytes + microvm_page_table_bytes(vm->order.memory_bytes) +
                      vm_overhead_bytes(vm->order.cpus, vm->order.emulated);
    if (vm->order.template_ && vm->order.template_->make)
        l->memory_bytes += (uint64_t) VM_TEMPLATE_MIB << 20;
    /* A write to a hole of the shared image fills that too, at the cost of the first VM. */
    if (vm->order.saved && vm->order.saved->is_shared) l->memory_bytes += vm->order.memory_bytes;
    l->pids = JAIL_PIDS;
    l->devices = &kvm; /* never the workload's rules: `privileged` applies only in the guest */
    l->n_devices = vm->order.emulated ? 0 : 1;
    return 0;
}

/* --- files --- */

bool microvm_has_mount_target(const struct microvm *vm, const char *target) {
    for (size_t i = 0; i < vm->start.n_disks; i++)
        if (str_eq(vm->start.disks[i]->target, target)) return true;
    for (size_t i = 0; i < vm->start.n_files; i++)
        if (str_eq(vm->start.files[i]->target, target)) return true;
    return false;
}

int microvm_add_file(struct microvm *vm, const Orlop__GuestFile *f, struct err *err) {
    if (vm->start.n_files == LIMIT_MOUNTS)
        return err_say(err, -E2BIG,
                       "a micro-VM cannot have more than %d files for secrets, configs and /etc",
                       LIMIT_MOUNTS);
    Orlop__GuestFile *own = arena_copy(&vm->out->arena, &f->base);
    if (!own) return out_of_memory_error(err);
    vm->start.files[vm->start.n_files++] = own;
    return 0;
}

/* --- network interfaces --- */

/* The tap device is deleted when its last descriptor is closed. Addresses and routes are added at
 * the start, as for a container. */
static int open_tap(const char *name, struct err *err) {
    struct ifreq r = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    auto_fd int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, -errno, "cannot open /dev/net/tun, which a micro-VM's network needs");
    snprintf(r.ifr_name, sizeof r.ifr_name, "%s", name);
    if (ioctl(fd, TUNSETIFF, &r) < 0)
        return err_set(err, -errno, "cannot create interface %s", name);
    return steal_fd(&fd);
}

/* Packets that a guest does not read queue in host memory that no cgroup accounts for. For a
 * tenant's VM, all its queues together are limited to a quarter of the guest's memory. */
static int limit_tap_queue_length(const struct microvm *vm, const char *name, struct err *err) {
    enum { PACKET_BYTES = 64 << 10, DEFAULT_PACKETS = 1000 };
    uint64_t packets = vm->order.memory_bytes / 4 / PACKET_BYTES / vm->out->spec.n_links;
    if (!vm->in->owner.set || packets >= DEFAULT_PACKETS) return 0;
    struct ifreq r = {.ifr_qlen = (int) packets};
    snprintf(r.ifr_name, sizeof r.ifr_name, "%s", name);
    auto_fd int any = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (any >= 0 && ioctl(any, SIOCSIFTXQLEN, &r) == 0) return 0;
    return err_set(err, -errno, "cannot set the queue length of interface %s", name);
}

static int add_tap(struct microvm *vm, Orlop__SandboxLink *l, struct err *err) {
    Orlop__VmTap *t = arena_alloc(&vm->out->arena, sizeof *t);
    if (!t) return out_of_memory_error(err);
    int fd = open_tap(l->host_name, err);
    if (fd >= 0) fd = microvm__add_inherited_fd(vm, fd, err);
    if (fd < 0) return fd;
    orlop__vm_tap__init(t);
    t->fd = fd;
    vm->order.taps[vm->order.n_taps++] = t;
    l->mac = attach_mac(l);
    return limit_tap_queue_length(vm, l->host_name, err);
}

static int add_tap_devices(struct microvm *vm, struct err *err) {
    const Orlop__SandboxSpec *s = &vm->out->spec;
    int r = 0;
    if (vm->order.n_disks + s->n_links > VM_DEVICES_MAX)
        return err_say(err, -E2BIG, "a micro-VM has at most %d disks and networks together",
                       VM_DEVICES_MAX);
    for (size_t i = 0; r == 0 && i < s->n_links; i++) r = add_tap(vm, s->links[i], err);
    return r;
}

/* --- the VM configuration (VmOrder) --- */

static int read_seccomp_filter(struct microvm *vm, struct err *err) {
    const Orlop__SandboxSpec *s = &vm->out->spec;
    if (s->fd_seccomp < 0) return 0;
    uint8_t *bytes = arena_alloc(&vm->out->arena, FILTER_BYTES);
    if (!bytes) return out_of_memory_error(err);
    ssize_t n = pread(vm->out->fds[s->fd_seccomp], bytes, FILTER_BYTES, 0);
    if (n <= 0) return err_set(err, n < 0 ? -errno : -EIO, "seccomp profile");
    vm->start.seccomp = (ProtobufCBinaryData){(size_t) n, bytes};
    return 0;
}

/* orlop-vm reports the start and exit in this file, which survives an agent restart. */
static int add_status_report_file(struct microvm *vm, struct err *err) {
    char path[MICROVM_REPORT_MAX];
    microvm_report_path(vm->in->paths, vm->in->task->task, path);
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return err_set(err, -errno, "cannot create %s", path);
    return vm->order.fd_report = microvm__add_inherited_fd(vm, fd, err);
}

/* The file has no name, so the guest's memory is deleted however the VM ends. */
static int add_suspend_file(struct microvm *vm, struct err *err) {
    int fd = open(vm->task_dir, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
    return fd < 0 ? err_set(err, -errno, "cannot create a file in %s", vm->task_dir)
                  : microvm__add_inherited_fd(vm, fd, err);
}

/* An `orlop run` VM is never suspended, because nothing would resume it. */
static int add_idle_suspend_config(struct microvm *vm, struct err *err) {
    const Orlop__Service *service = vm->in->task->spec;
    if (!service->suspend_after_ms || service->oneoff) return 0;
    Orlop__VmSuspend *s = vm->order.suspend = pb_new(&vm->out->arena, vm_suspend);
    if (!s) return out_of_memory_error(err);
    s->after_ms = service->suspend_after_ms;
    s->stop_signal = vm->out->merged.stop_signal;
    s->fd_state = add_suspend_file(vm, err);
    s->fd_memory = s->fd_state < 0 ? s->fd_state : add_suspend_file(vm, err);
    return s->fd_memory < 0 ? s->fd_memory : 0;
}

/* Adds the kernel and initrd, and lists the jail's files in FILES. */
static int add_boot_files(struct microvm *vm, struct strv *files, struct err *err) {
    struct vm_boot boot;
    int r = microvm_node_open_boot_files(vm->in->microvm, vm->in->task->spec->kernel, &boot, files,
                                         err);
    if (r < 0) return r;
    vm->order.fd_kernel = microvm__add_inherited_fd(vm, boot.kernel, err);
    vm->order.fd_initrd = microvm__add_inherited_fd(vm, boot.initrd, err);
    if (!(vm->order.boot_key = arena_strdup(&vm->out->arena, boot.key)))
        return out_of_memory_error(err);
    return vm->order.fd_kernel < 0 ? vm->order.fd_kernel : vm->order.fd_initrd;
}

/* Copies the sandbox spec for the guest, without the host-only fields. */
static int add_guest_container_spec(struct microvm *vm, struct err *err) {
    const Orlop__OneOff *of = vm->in->task->spec->oneoff;
    Orlop__SandboxSpec *w = arena_alloc(&vm->out->arena, sizeof *w);
    if (!w) return out_of_memory_error(err);
    *w = vm->out->spec;
    w->fd_root = w->fd_seccomp = -1;
    w->cgroup = "";
    w->log = NULL;
    w->lease = false;
    w->lease_extra_ms = 0;
    w->stdin_open |= of && of->attached && of->input; /* the client attaches later */
    vm->start.spec = w;
    return 0;
}

static int write_vm_config_memfd(struct microvm *vm, struct err *err) {
    size_t n;
    auto_free uint8_t *bytes = pb_pack(&vm->order.base, &n);
    auto_fd int fd = sys_memfd_create("order", 0);
    int r = !bytes ? -ENOMEM : fd < 0 ? fd : fd_write_all(fd, bytes, n);
    if (r < 0) return err_set(err, r, "cannot write the micro-VM's configuration");
    vm->keep[0] = (int32_t) vm->out->n_fds;
    vm->out->fds[vm->out->n_fds++] = steal_fd(&fd);
    return 0;
}

int microvm_finish_config(struct microvm *vm, struct err *err) {
    struct strv files = {0};
    int r = read_seccomp_filter(vm, err);
    if (r == 0) r = add_tap_devices(vm, err);
    if (r == 0) r = add_idle_suspend_config(vm, err);
    if (r == 0) r = add_status_report_file(vm, err);
    if (r >= 0) r = add_boot_files(vm, &files, err);
    if (r >= 0) r = add_guest_container_spec(vm, err);
    if (r == 0) r = write_vm_config_memfd(vm, err);
    if (r == 0) r = microvm__build_jail_spec(vm, &files, err);
    strv_fini(&files);
    return r;
}
