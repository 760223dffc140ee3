// SPDX-License-Identifier: Apache-2.0
#include "template.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "template_cache.h"
#include "vm.h"

int template_memory(const Orlop__VmOrder *o, int *ret, struct err *err) {
    off_t size = (off_t) o->memory_bytes;
    *ret = -1;
    if (vm_maps_shared_memory(o)) {
        *ret = fcntl(o->saved->fd_memory, F_DUPFD_CLOEXEC, 3);
        return *ret < 0 ? err_set(err, -errno, "cannot open the shared memory") : 0;
    }
    if (!o->template_ && !o->may_share_memory &&
        !(o->saved && lseek(o->saved->fd_memory, 0, SEEK_END) > 0))
        return 0;

    auto_fd int fd = open(VM_MEMORY_DIR, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0 && errno == ENOENT) fd = memfd_create("guest", MFD_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot set up memory for the guest");
    if (ftruncate(fd, size) < 0) return err_set(err, -errno, "cannot set up memory for the guest");
    *ret = steal_fd(&fd);
    return 0;
}

/* --- creating a template --- */

static int seal(int fd) {
    const int all = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE;
    return fcntl(fd, F_ADD_SEALS, all) < 0 ? -errno : 0;
}

/* QEMU must never get a descriptor of the shared template, so its state is copied. */
static int save_template(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                         const Orlop__VmTemplate *t, int memory, struct err *err) {
    struct stat st, all;
    auto_fd int state = sys_memfd_create("state", MFD_CLOEXEC);
    if (state < 0) return state;
    int r = vmm->save(
        monitor, &(struct vmm_save){.out = state, .max_bytes = VMM_STATE_MAX, .cancel = -1}, err);
    if (r < 0) return r;
    if (fstat(state, &st) < 0 || fstat(memory, &all) < 0) return -errno;
    if (st.st_size <= 0 || st.st_size > VMM_STATE_MAX) return -EFBIG;
    r = sparse_copy_file(memory, t->fd_memory, all.st_size);
    if (r == 0) r = sparse_copy_file(state, t->fd_state, st.st_size);
    if (r == 0) r = seal(t->fd_memory);
    return r == 0 ? seal(t->fd_state) : r;
}

/* Stores the error text in place of the state, so that the agent can log it. */
static void record_failure(const Orlop__VmTemplate *t, int code, const struct err *why) {
    const char *text = why->text[0] ? why->text : err_text(code);
    if (ftruncate(t->fd_state, 0) == 0) (void) !pwrite(t->fd_state, text, strlen(text), 0);
    template_invalidate(t);
}

int template_make(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                  const Orlop__VmTemplate *t, int memory, struct err *err) {
    struct err why = {0};
    int r = save_template(vmm, monitor, t, memory, &why);
    if (r < 0) record_failure(t, r, &why);
    return vmm->go_on(monitor, err);
}

/* --- using a template --- */

int template_restore_vm(const struct vmm_ops *vmm, struct vmm_monitor *monitor,
                        const Orlop__VmTemplate *t, int memory, struct err *err) {
    char path[32];
    struct stat st;
    int r = fstat(memory, &st) < 0 ? -errno : sparse_copy_file(t->fd_memory, memory, st.st_size);
    if (r < 0) return err_set(err, r, "cannot set up memory for the guest");
    snprintf(path, sizeof path, "/proc/self/fd/%d", t->fd_state);
    auto_fd int state = open(path, O_RDONLY | O_CLOEXEC); /* for a private file offset */
    if (state < 0) return err_set(err, -errno, "the template's state");
    r = vmm->load(monitor, state, err);
    return r == 0 ? vmm->go_on(monitor, err) : r;
}

void template_invalidate(const Orlop__VmTemplate *t) {
    /* On failure, the next VM tries the template again. */
    (void) fcntl(t->fd_state, F_ADD_SEALS, VM_TEMPLATE_BAD);
}
