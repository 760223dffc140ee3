// SPDX-License-Identifier: Apache-2.0
/* Writes a reproducible initramfs in cpio "newc" format: owned by root, without timestamps. Check buf_error for
 * errors. */
#ifndef ORLOP_VM_BOOT_CPIO_H
#define ORLOP_VM_BOOT_CPIO_H

#include "proto/base/buf.h"

void cpio_add_dir(struct buf *b, const char *name);
void cpio_add_file(struct buf *b, const char *name, unsigned mode, const void *data, size_t n);
void cpio_add_device(struct buf *b, const char *name, unsigned mode, unsigned major,
                     unsigned minor); /* a character device */
void cpio_end(struct buf *b);

#endif
