// SPDX-License-Identifier: Apache-2.0
#include "spec.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "vm.h"

static int require_fd(const char *what, int fd, struct err *err) {
    if (fd > VM_SPEC_FD && fcntl(fd, F_GETFD) >= 0) return 0;
    return err_say(err, -EINVAL, "invalid micro-VM spec: no file descriptor for its %s", what);
}

static int check_fds(const Orlop__VmOrder *o, struct err *err) {
    int r = require_fd("kernel", o->fd_kernel, err);
    if (r == 0) r = require_fd("initramfs", o->fd_initrd, err);
    if (r == 0) r = require_fd("report", o->fd_report, err);
    if (r == 0 && o->template_) r = require_fd("template", o->template_->fd_memory, err);
    if (r == 0 && o->template_) r = require_fd("template", o->template_->fd_state, err);
    if (r == 0 && o->saved) r = require_fd("memory", o->saved->fd_facts, err);
    if (r == 0 && o->saved) r = require_fd("memory", o->saved->fd_state, err);
    if (r == 0 && o->saved) r = require_fd("memory", o->saved->fd_memory, err);
    if (r == 0 && o->suspend) r = require_fd("suspended state", o->suspend->fd_state, err);
    if (r == 0 && o->suspend) r = require_fd("suspended memory", o->suspend->fd_memory, err);
    for (size_t i = 0; r == 0 && i < o->n_disks; i++) r = require_fd("disk", o->disks[i]->fd, err);
    for (size_t i = 0; r == 0 && i < o->n_taps; i++) r = require_fd("network", o->taps[i]->fd, err);
    return r;
}

static int validate_spec(const Orlop__VmOrder *o, struct err *err) {
    uint64_t mib = o->memory_bytes >> 20;
    if (mib < VM_MEMORY_MIN_MIB)
        return err_say(err, -EINVAL,
                       "cannot start a micro-VM with %ju MiB of memory: it needs %d to boot",
                       (uintmax_t) mib, VM_MEMORY_MIN_MIB);
    if (o->cpus < 1 || o->cpus > VM_CPUS_MAX)
        return err_say(err, -EINVAL, "cannot start a micro-VM with %u CPUs: the range is 1 to %d",
                       o->cpus, VM_CPUS_MAX);
    if (o->n_disks + o->n_taps > VM_DEVICES_MAX)
        return err_say(err, -EINVAL,
                       "cannot start a micro-VM with %zu disks and %zu networks: %d at most",
                       o->n_disks, o->n_taps, VM_DEVICES_MAX);
    if (!o->start || !o->start->spec || !o->start->renew)
        return err_say(err, -EINVAL, "cannot start a micro-VM without a workload");
    return check_fds(o, err);
}

int vm_spec_read(int fd, struct arena *a, const Orlop__VmOrder **ret, struct err *err) {
    struct stat st;
    if (fstat(fd, &st) < 0) return err_set(err, -errno, "cannot read the micro-VM spec");
    if (st.st_size <= 0 || st.st_size > GUEST_DOWN_MAX)
        return err_say(err, -EFBIG, "invalid micro-VM spec size: %jd bytes", (intmax_t) st.st_size);
    size_t n = (size_t) st.st_size;
    auto_free char *bytes = mem_alloc(n);
    if (!bytes) return err_set(err, -ENOMEM, "cannot read the micro-VM spec");
    if (pread(fd, bytes, n, 0) != (ssize_t) n)
        return err_say(err, -EIO, "cannot read the micro-VM spec");
    Orlop__VmOrder *o = arena_unpack(a, &orlop__vm_order__descriptor, bytes, n);
    if (!o) return err_say(err, -EBADMSG, "the micro-VM spec is malformed");
    *ret = o;
    return validate_spec(o, err);
}

void vm_spec_write_report(int fd, const Orlop__VmReport *report) {
    uint8_t bytes[4 * ERR_TEXT_MAX]; /* the texts are shorter than ERR_TEXT_MAX */
    size_t n = protobuf_c_message_get_packed_size(&report->base);
    if (fd < 0 || n > sizeof bytes) return;
    protobuf_c_message_pack(&report->base, bytes);
    if (pwrite(fd, bytes, n, 0) == (ssize_t) n) (void) !ftruncate(fd, (off_t) n);
}

int vm_spec_report_failure(int fd, const Orlop__VmReport *report, int error, const char *phase,
                           const char *text) {
    char own_phase[32], own_text[ERR_TEXT_MAX];
    Orlop__KeeperFailure f = ORLOP__KEEPER_FAILURE__INIT;
    Orlop__VmReport r = *report;
    snprintf(own_phase, sizeof own_phase, "%s", phase);
    snprintf(own_text, sizeof own_text, "%s", text);
    f.error = error;
    f.phase = own_phase;
    f.text = own_text;
    r.failed = &f;
    vm_spec_write_report(fd, &r);
    return VM_EXIT_FAILED;
}
