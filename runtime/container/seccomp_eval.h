// SPDX-License-Identifier: Apache-2.0
/* Evaluates a seccomp filter in user space. Supports the classic BPF instructions that libseccomp emits. Safe on any
 * thread and in the container's child. */
#ifndef ORLOP_RUNTIME_CONTAINER_SECCOMP_EVAL_H
#define ORLOP_RUNTIME_CONTAINER_SECCOMP_EVAL_H

#include <stddef.h>
#include <stdint.h>

struct sock_filter;
struct seccomp_data;

/* Returns the action; SECCOMP_RET_KILL_PROCESS also for an unknown instruction or a missing return. */
uint32_t seccomp_eval(const struct sock_filter *program, size_t n, const struct seccomp_data *d);

#endif
