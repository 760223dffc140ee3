// SPDX-License-Identifier: Apache-2.0
/* Sandboxes QEMU against a guest escape with resource limits, no_new_privs and a seccomp allowlist. The enclosing
 * container provides namespaces, an empty root and dropped capabilities. Runs between fork and exec; must not
 * allocate. */
#ifndef ORLOP_RUNTIME_VM_SANDBOX_H
#define ORLOP_RUNTIME_VM_SANDBOX_H

#include <linux/filter.h>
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

struct vm_sandbox_options {
    bool writable; /* may open /dev/kvm or the guest's memory for writing; all else is read-only */
    bool taps_in_use;    /* packets wait in the taps, whose header size must not change */
    uint64_t file_bytes; /* RLIMIT_FSIZE */
};

/* Sandboxes the calling process. */
must_use int vm_sandbox_enter(const struct vm_sandbox_options *o, struct err *err);

/* Execs PROGRAM in the sandbox, without an environment. Returns only on failure. */
int vm_sandbox_exec(const char *program, const char *const argv[],
                    const struct vm_sandbox_options *o, struct err *err);

#endif
