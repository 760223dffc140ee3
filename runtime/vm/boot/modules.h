// SPDX-License-Identifier: Apache-2.0
/* The drivers that a guest needs, in the order in which they load.
 *
 * Thread: [any]; pure.
 * See modules.dep(5), depmod(8)
 */
#ifndef ORLOP_VM_BOOT_MODULES_H
#define ORLOP_VM_BOOT_MODULES_H

#include "proto/base/str.h"

/* DEP and BUILTIN are the texts of modules.dep and modules.builtin. Paths as DEP has them are added to
 * RET. -ENOENT: the kernel lacks a driver, and ERR names it. */
must_use int modules_choose(const char *dep, const char *builtin, struct strv *ret,
                            struct err *err);

/* Is the driver of disks not among those CHOSEN, and so built in? */
bool modules_lack_virtio_blk(const struct strv *chosen);

/* "kernel/fs/erofs/erofs.ko.xz" -> "erofs.ko". */
enum { MODULE_NAME_MAX = 64 };
void module_name(const char *path, char ret[static MODULE_NAME_MAX]);

/* Returns MODULE's length without its signature. The guest trusts the host, and verifying signatures takes 0.1 s
 * under emulation. */
size_t module_size_without_signature(const char *module, size_t n);

#endif
