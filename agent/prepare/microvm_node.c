// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/microvm_node.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "runtime/vm/files.h"
#include "runtime/vm/kvm.h"
#include "runtime/vm/vm.h"

enum {
    REFRESH_MS = 60000,  /* another kernel or QEMU may have been installed */
    TEMPLATES_SHARE = 8, /* templates are used only if they fit in 1/8 of the node's memory */
    TEMPLATES_GUEST_MIB = 2048, /* a larger guest's page metadata would exceed VM_TEMPLATE_MIB */
};

void microvm_node_init(struct microvm_node *n, const struct paths *p, bool emulate) {
    struct err err = {0};
    *n = (struct microvm_node){.boot = {.kernel = -1, .initrd = -1}};
    pthread_mutex_init(&n->mutex, NULL); /* cannot fail with default attributes */
    paths_state(p, "vm", n->folder);
    bool kvm = vm_kvm_runs(&err) == 0;
    n->emulated = !kvm && emulate;
    n->offered = kvm || emulate;
    if (n->offered && access(VM_QEMU, X_OK) < 0) {
        n->offered = false;
        err_say(&err, -ENOENT, "QEMU is missing: install qemu-system-x86");
    }
    if (!n->offered) snprintf(n->why, sizeof n->why, "%s", err.text);
}

const char *microvm_node_class(const struct microvm_node *n) {
    return !n->offered ? "" : n->emulated ? "emulated" : "kvm";
}

static void drop_boot_files(struct microvm_node *n) {
    vm_boot_close(&n->boot);
    strv_fini(&n->files);
    n->seen_ms = 0;
}

void microvm_node_fini(struct microvm_node *n) {
    drop_boot_files(n);
    vm_templates_fini(&n->templates);
    pthread_mutex_destroy(&n->mutex);
}

static int refresh_boot_files(struct microvm_node *n, struct err *err) {
    const char *kernel = getenv("ORLOP_MICROVM_KERNEL");
    int64_t now = clock_mono_ms();
    if (n->seen_ms && now - n->seen_ms < REFRESH_MS) return 0;
    drop_boot_files(n);
    int r = vm_jail_files(&n->files, err);
    if (r == 0) r = vm_boot_open(n->folder, str_empty(kernel) ? NULL : kernel, &n->boot, err);
    if (r == 0) n->seen_ms = now;
    return r;
}

static int dup_boot_files(const struct microvm_node *n, struct vm_boot *ret, struct strv *files) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < n->files.n; i++) r = strv_add(files, n->files.v[i]);
    if (r < 0) return r;
    *ret = n->boot;
    ret->kernel = fcntl(n->boot.kernel, F_DUPFD_CLOEXEC, 3);
    ret->initrd = fcntl(n->boot.initrd, F_DUPFD_CLOEXEC, 3);
    if (ret->kernel >= 0 && ret->initrd >= 0) return 0;
    r = -errno;
    vm_boot_close(ret);
    return r;
}

int microvm_node_base(struct microvm_node *n, struct vm_boot *ret, struct strv *files,
                      struct err *err) {
    if (!n->offered) return err_say(err, -EOPNOTSUPP, "this node cannot run micro-VMs: %s", n->why);
    pthread_mutex_lock(&n->mutex);
    int r = refresh_boot_files(n, err);
    if (r == 0 && (r = dup_boot_files(n, ret, files)) < 0)
        err_set(err, r, "cannot open the micro-VM boot files");
    pthread_mutex_unlock(&n->mutex);
    return r;
}

static bool can_use_template(const struct vm_kind *k) {
    long pages = sysconf(_SC_PHYS_PAGES), size = sysconf(_SC_PAGESIZE);
    uint64_t mib = pages > 0 && size > 0 ? (uint64_t) pages * (uint64_t) size >> 20 : 0;
    return mib / TEMPLATES_SHARE >= TEMPLATES_MAX * VM_TEMPLATE_MIB &&
           k->memory_bytes >> 20 <= TEMPLATES_GUEST_MIB;
}

enum vm_template_use microvm_node_template(struct microvm_node *n, struct vm_kind *k,
                                           int ret_fds[static 2]) {
    enum vm_template_use use = VM_TEMPLATE_NONE;
    int fds[2];
    if (!can_use_template(k)) return use;
    pthread_mutex_lock(&n->mutex);
    if (refresh_boot_files(n, NULL) == 0) { /* the start reports a failure */
        k->boot = n->boot.key;
        k->reads_disks = n->boot.reads_disks;
        use = vm_templates_choose(&n->templates, k, clock_mono_ms(), fds);
    }
    for (int i = 0; i < 2 && use != VM_TEMPLATE_NONE; i++)
        ret_fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
    pthread_mutex_unlock(&n->mutex);
    return use;
}
