// SPDX-License-Identifier: Apache-2.0
/* The agent's LRU cache of up to TEMPLATES_MAX VM templates, two memfds each. A template costs VM_TEMPLATE_MIB, so
 * it is created on the second start of a VM configuration. Not thread-safe. */
#ifndef ORLOP_RUNTIME_VM_TEMPLATE_CACHE_H
#define ORLOP_RUNTIME_VM_TEMPLATE_CACHE_H

#include <fcntl.h>
#include <stdint.h>

#include "proto/base/err.h"

enum { TEMPLATES_MAX = 4, TEMPLATES_KEY_MAX = 96 };
#define VM_TEMPLATE_BAD                                                                            \
    F_SEAL_FUTURE_WRITE /* seal on the state of a failed template; if creation failed, the state holds the reason */

/* Machines that differ in any of this cannot be copies of each other. */
struct vm_kind {
    const char *boot; /* vm_boot.key */
    uint64_t memory_bytes;
    uint32_t cpus, disks, taps;
    bool emulated;
    bool reads_disks; /* vm_boot.reads_disks: such a machine is never copied */
};

struct vm_templates {
    struct vm_template {
        char key[TEMPLATES_KEY_MAX]; /* "": free */
        int memory, state;           /* memfds; -1 until the second start */
        int64_t used_ms, made_ms;
        bool told; /* its failure was logged */
    } all[TEMPLATES_MAX];
};

enum vm_template_use {
    VM_TEMPLATE_NONE, /* boot */
    VM_TEMPLATE_MAKE, /* boot, then save a template into RET_FDS */
    VM_TEMPLATE_COPY,
};

/* Chooses how a VM starts. RET_FDS (memory, state) are valid until the next call. */
enum vm_template_use vm_templates_choose(struct vm_templates *t, const struct vm_kind *k,
                                         int64_t now_ms, int ret_fds[static 2]);
void vm_templates_fini(struct vm_templates *t); /* running clones are unaffected */

#endif
