// SPDX-License-Identifier: Apache-2.0
/* Extracts vmlinux from an x86 bzImage for PVH boot, which saves the guest 0.3 s (2.6 s with XZ). See
 * Documentation/arch/x86/boot.rst. */
#ifndef ORLOP_VM_BOOT_KERNEL_H
#define ORLOP_VM_BOOT_KERNEL_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { KERNEL_VERSION_MAX = 65 }; /* as uname(2) */

/* "6.1.0-59-cloud-amd64". */
must_use int kernel_version(const uint8_t *image, size_t n, char ret[static KERNEL_VERSION_MAX],
                            struct err *err);

/* *RET is the caller's (mem_free). -EBADMSG. */
must_use int kernel_unpack(const uint8_t *image, size_t n, uint8_t **ret, size_t *ret_len,
                           struct err *err);

#endif
