// SPDX-License-Identifier: Apache-2.0
/* Opens the micro-VM kernel and initramfs, which orlop-vm-boot prepares and caches. Blocks for a second on first
 * use, and milliseconds later. */
#ifndef ORLOP_VM_BOOT_H
#define ORLOP_VM_BOOT_H

#include "proto/base/err.h"

struct vm_boot {
    int kernel, initrd; /* open for reading, the caller's */
    char version[65];   /* "6.1.0-59-cloud-amd64" */
    char key[33];       /* identifies the kernel and initramfs */
    bool reads_disks;   /* the disk driver is built in, and probes during boot */
};

/* Creates the cache directory FOLDER if needed. KERNEL is a path, or NULL for the newest in /boot. ERR names
 * anything missing. */
must_use int vm_boot_open(const char *folder, const char *kernel, struct vm_boot *ret,
                          struct err *err);
void vm_boot_close(struct vm_boot *b);

#endif
