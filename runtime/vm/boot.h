// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/boot.h - the kernel and the initramfs that micro-VMs boot.
 *
 * Role     the agent's side of orlop-vm-boot, which finds, unpacks and keeps them.
 * Thread   [pool]: it takes a second the first time, milliseconds later.
 */
#ifndef ORLOP_VM_BOOT_H
#define ORLOP_VM_BOOT_H

#include <stdbool.h>

#include "runtime/base/err.h"

struct vm_boot {
    int kernel, initrd; /* open for reading, the caller's */
    char version[65];   /* "6.1.0-59-cloud-amd64" */
    char key[33];       /* other kernel or initramfs, other key */
    bool reads_disks;   /* before it says hello: it has their driver built in */
};

/* FOLDER is made where it is missing. KERNEL: a path, or NULL: the newest of /boot. What is missing on this
 * node is said in ERR, in words for `orlop why`. */
must_use int vm_boot_open(const char *folder, const char *kernel, struct vm_boot *ret,
                          struct err *err);
void vm_boot_close(struct vm_boot *b);

#endif
