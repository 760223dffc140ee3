// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/microvm_node.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "runtime/vm/files.h"
#include "runtime/vm/kvm.h"
#include "runtime/vm/vm.h"

enum {
    REFRESH_MS = 60000,      /* another kernel or QEMU may have been installed */
    SHARED_MEMORY_SHARE = 8, /* no reservation covers it */
    TEMPLATES_SHARE = 8,     /* templates are used only if they fit in 1/8 of the node's memory */
    TEMPLATES_GUEST_MIB = 2048, /* a larger guest's page metadata would exceed VM_TEMPLATE_MIB */
};

static uint64_t physical_bytes(void) {
    const long pages = sysconf(_SC_PHYS_PAGES), size = sysconf(_SC_PAGESIZE);
    return pages > 0 && size > 0 ? (uint64_t) pages * (uint64_t) size : 0;
}

void microvm_node_init(struct microvm_node *n, const struct paths *p, bool emulate) {
    struct err err = {0};
    *n = (struct microvm_node){0};
    pthread_mutex_init(&n->mutex, NULL); /* cannot fail with default attributes */
    shared_memory_init(&n->shared, physical_bytes() / SHARED_MEMORY_SHARE);
    paths_state(p, "vm", n->folder);
    paths_state(p, MICROVM_KERNELS, n->kernels);
    const bool has_qemu = access(VM_QEMU, X_OK) == 0;
    if (has_qemu) vm_load_kvm_module();
    bool kvm = vm_check_kvm_works(&err) == 0;
    n->emulated = !kvm && emulate;
    n->offered = kvm || emulate;
    if (n->offered && !has_qemu) {
        n->offered = false;
        err_say(&err, -ENOENT, "QEMU is missing: install qemu-system-x86");
    }
    if (!n->offered) snprintf(n->why, sizeof n->why, "%s", err.text);
}

const char *microvm_node_accelerator_name(const struct microvm_node *n) {
    return !n->offered ? "" : n->emulated ? "emulated" : "kvm";
}

static void drop_boot_files(struct microvm_node *n) {
    void *boot;
    for (size_t i = 0; map_next(&n->boots, &i, NULL, &boot);) {
        vm_boot_close(boot);
        mem_free(boot);
    }
    map_fini(&n->boots);
    strv_fini(&n->files);
    n->seen_ms = 0;
}

void microvm_node_fini(struct microvm_node *n) {
    drop_boot_files(n);
    vm_templates_fini(&n->templates);
    shared_memory_fini(&n->shared);
    pthread_mutex_destroy(&n->mutex);
}

static int open_kernel(const struct microvm_node *n, const char *name, struct vm_boot *ret,
                       struct err *err) {
    const char *configured = getenv("ORLOP_MICROVM_KERNEL");
    if (!*name) return vm_boot_open(n->folder, str_empty(configured) ? NULL : configured, ret, err);
    auto_free char *cache = mem_printf("%s/named/%s", n->folder, name);
    auto_free char *directory = mem_printf("%s/%s/boot", n->kernels, name);
    return cache && directory ? vm_boot_open(cache, directory, ret, err)
                              : err_set(err, -ENOMEM, "cannot open the guest kernel");
}

/* *RET is valid while the mutex is held. */
static int find_boot_files(struct microvm_node *n, const char *kernel, const struct vm_boot **ret,
                           struct err *err) {
    const int64_t now = clock_mono_ms();
    if (!n->seen_ms || now - n->seen_ms >= REFRESH_MS) {
        drop_boot_files(n);
        int r = vm_list_qemu_jail_files(&n->files, err);
        if (r < 0) return r;
        n->seen_ms = now;
    }
    if ((*ret = map_get(&n->boots, kernel)) != NULL) return 0;
    auto_free struct vm_boot *boot = mem_alloc(sizeof *boot);
    int r = boot ? open_kernel(n, kernel, boot, err) : -ENOMEM;
    if (r == 0 && (r = map_set(&n->boots, kernel, boot)) < 0) vm_boot_close(boot);
    if (r == 0) *ret = steal_ptr(&boot);
    return r == -ENOMEM ? err_set(err, r, "cannot open the guest kernel") : r;
}

static int dup_boot_files(const struct microvm_node *n, const struct vm_boot *boot,
                          struct vm_boot *ret, struct strv *files) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < n->files.n; i++) r = strv_add(files, n->files.v[i]);
    if (r < 0) return r;
    *ret = *boot;
    ret->kernel = fcntl(boot->kernel, F_DUPFD_CLOEXEC, 3);
    ret->initrd = fcntl(boot->initrd, F_DUPFD_CLOEXEC, 3);
    if (ret->kernel >= 0 && ret->initrd >= 0) return 0;
    r = -errno;
    vm_boot_close(ret);
    return r;
}

int microvm_node_open_boot_files(struct microvm_node *n, const char *kernel, struct vm_boot *ret,
                                 struct strv *files, struct err *err) {
    const struct vm_boot *boot;
    if (!n->offered) return err_say(err, -EOPNOTSUPP, "this node cannot run micro-VMs: %s", n->why);
    pthread_mutex_lock(&n->mutex);
    int r = find_boot_files(n, kernel, &boot, err);
    if (r == 0 && (r = dup_boot_files(n, boot, ret, files)) < 0)
        err_set(err, r, "cannot open the micro-VM boot files");
    pthread_mutex_unlock(&n->mutex);
    return r;
}

static bool can_use_template(const struct vm_kind *k) {
    return (physical_bytes() >> 20) / TEMPLATES_SHARE >= TEMPLATES_MAX * VM_TEMPLATE_MIB &&
           k->memory_bytes >> 20 <= TEMPLATES_GUEST_MIB;
}

enum vm_template_use microvm_node_choose_template(struct microvm_node *n, const char *kernel,
                                                  struct vm_kind *k, int ret_fds[static 2]) {
    enum vm_template_use use = VM_TEMPLATE_NONE;
    const struct vm_boot *boot;
    int fds[2];
    if (!can_use_template(k)) return use;
    pthread_mutex_lock(&n->mutex);
    if (find_boot_files(n, kernel, &boot, NULL) == 0) { /* the start reports a failure */
        k->boot = boot->key;
        k->reads_disks = boot->reads_disks;
        use = vm_templates_choose(&n->templates, k, clock_mono_ms(), fds);
    }
    for (int i = 0; i < 2 && use != VM_TEMPLATE_NONE; i++)
        ret_fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
    pthread_mutex_unlock(&n->mutex);
    return use;
}
