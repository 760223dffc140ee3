// SPDX-License-Identifier: Apache-2.0
#include "runtime/backup/device_number.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"

static bool hold_next_number(struct device_reservation *d) {
    auto_fd int fs = sys_fsopen("ramfs", FSOPEN_CLOEXEC);
    if (fs < 0 || sys_fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0) return false;
    d->held[d->n++] = steal_fd(&fs);
    return true;
}

/* Works once for each file system. 0: unknown. */
static unsigned number_of(int fs) {
    struct stat st;
    auto_fd int root = sys_fsmount(fs, FSMOUNT_CLOEXEC, MOUNT_ATTR_RDONLY);
    return root < 0 || fstat(root, &st) < 0 ? 0 : minor(st.st_dev);
}

void device_numbers_reserve(struct device_reservation *ret) {
    ret->n = 0;
    if (!hold_next_number(ret)) return;
    const unsigned first = number_of(ret->held[0]),
                   target = (first / DEVICE_NUMBER_STEP + 1) * DEVICE_NUMBER_STEP;
    while (ret->n < target - first)
        if (!hold_next_number(ret)) break;
    /* Numbers in use were skipped, so the last ones may be too high. Unmounting is slow, hence the bisection. */
    for (size_t low = 1; low < ret->n;) {
        const size_t middle = (low + ret->n) / 2;
        if (number_of(ret->held[middle]) < target)
            low = middle + 1;
        else
            while (ret->n > middle) fd_close(&ret->held[--ret->n]);
    }
}

void device_numbers_release(struct device_reservation *d) {
    while (d->n) fd_close(&d->held[--d->n]);
}
