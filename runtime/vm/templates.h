// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/templates.h - the agent's templates of booted machines (VmOrder.template).
 *
 * Role     decides which start leaves one, and which begins as a copy. A template costs VM_TEMPLATE_MIB: it is
 *          made when a machine of its kind starts for the second time.
 * Thread   one owner.
 * Owns     two memfds for each of TEMPLATES_MAX kinds; the one that was used longest ago makes room.
 */
#ifndef ORLOP_VM_TEMPLATES_H
#define ORLOP_VM_TEMPLATES_H

#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/err.h"

enum { TEMPLATES_MAX = 4, TEMPLATES_KEY_MAX = 96 };
#define VM_TEMPLATE_BAD                                                                            \
    F_SEAL_FUTURE_WRITE /* one seal more on its state: a copy of it failed, or it was not made: then its state is the reason */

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
        int memory, state;           /* -1: seen once */
        int64_t used_ms, made_ms;
        bool told; /* that it failed */
    } all[TEMPLATES_MAX];
};

enum vm_template_use {
    VM_TEMPLATE_NONE, /* boot */
    VM_TEMPLATE_MAKE, /* boot, and fill the two */
    VM_TEMPLATE_COPY,
};

/* What a machine of kind K that starts at NOW_MS does. RET_FDS are memory and state, borrowed until the next call. */
enum vm_template_use vm_templates_choose(struct vm_templates *t, const struct vm_kind *k,
                                         int64_t now_ms, int ret_fds[static 2]);
void vm_templates_fini(struct vm_templates *t); /* copies go on */

#endif
