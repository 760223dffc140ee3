// SPDX-License-Identifier: Apache-2.0
/* Sandboxes QEMU against a guest escape with resource limits, no_new_privs and a seccomp allowlist. The enclosing
 * container provides namespaces, an empty root and dropped capabilities. Runs between fork and exec; must not
 * allocate. */
#ifndef ORLOP_RUNTIME_VM_SANDBOX_H
#define ORLOP_RUNTIME_VM_SANDBOX_H

#include <linux/filter.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

/* A secret, passed in three unused registers, that permits one execve. The new program cannot recover it: the kernel
 * clears the registers and hides the filter. */
struct vm_sandbox_key {
    uint64_t words[3];
};

enum { VM_SANDBOX_MAX = 512 };

struct vm_sandbox {
    struct sock_filter program[VM_SANDBOX_MAX];
    size_t n;
};

/* For the process SELF, the only one that it may signal. WRITABLE: it opens /dev/kvm, or a template's memory,
 * for writing; what there is else in its root is read-only. */
void vm_sandbox_make(struct vm_sandbox *c, pid_t self, bool writable,
                     const struct vm_sandbox_key *key);

/* Execs PROGRAM in the sandbox, without an environment and with files limited to FILE_BYTES. Returns only on
 * failure. */
int vm_sandbox_exec(const char *program, char *const argv[], bool writable, uint64_t file_bytes,
                    struct err *err);

#endif
