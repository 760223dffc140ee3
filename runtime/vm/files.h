// SPDX-License-Identifier: Apache-2.0
/* Lists the host files that QEMU needs in its container. Runs two programs and blocks for 0.1 s. */
#ifndef ORLOP_VM_FILES_H
#define ORLOP_VM_FILES_H

#include "proto/base/str.h"

/* Adds absolute paths of files to RET, to be found at the same paths in the jail: QEMU, its loader and
 * libraries, its firmware. -ENOENT: QEMU is missing, or too old; ERR says it for `orlop why`. */
must_use int vm_list_qemu_jail_files(struct strv *ret, struct err *err);

/* What `ld.so --list` and `qemu --version` print: for vm_list_qemu_jail_files and tests. */
must_use int vm_parse_libraries(const char *text, struct strv *ret);
int vm_parse_version(const char *text); /* the first number; 0: there is none */

#endif
