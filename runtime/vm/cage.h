// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/cage.h - what a virtual machine monitor may still do once its guest has taken it over.
 *
 * Role     the last steps of the monitor's process before its program runs: limits, no new rights, and a
 *          seccomp program that lets through the system calls in cage.c's list and nothing else. The
 *          namespaces, the empty root and the lost capabilities are the jail's, which a container is.
 * Thread   a child between fork and exec: no heap.
 */
#ifndef ORLOP_VM_CAGE_H
#define ORLOP_VM_CAGE_H

#include <linux/filter.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "runtime/base/err.h"

/* One execve, the one that has this in the three registers that execve does not use. Whoever runs
 * after it cannot know it: the kernel clears the registers, and shows nobody the program. */
struct cage_key {
    uint64_t words[3];
};

enum { CAGE_MAX = 512 };

struct cage {
    struct sock_filter program[CAGE_MAX];
    size_t n;
};

/* For the process SELF, the only one that it may signal. WRITABLE: it opens /dev/kvm, or a template's memory,
 * for writing; what there is else in its root is read-only. */
void cage_make(struct cage *c, pid_t self, bool writable, const struct cage_key *key);

/* Become PROGRAM in the cage, with no environment. It can make no file larger than FILE_BYTES. Returns only on failure. */
int cage_exec(const char *program, char *const argv[], bool writable, uint64_t file_bytes,
              struct err *err);

#endif
