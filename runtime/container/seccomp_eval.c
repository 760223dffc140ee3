// SPDX-License-Identifier: Apache-2.0
#include "seccomp_eval.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>

static bool compare(const struct sock_filter *f, uint32_t a) {
    switch (BPF_OP(f->code)) {
    case BPF_JEQ:
        return a == f->k;
    case BPF_JGT:
        return a > f->k;
    case BPF_JGE:
        return a >= f->k;
    default:
        return a & f->k;
    }
}

uint32_t seccomp_eval(const struct sock_filter *program, size_t n, const struct seccomp_data *d) {
    uint32_t a = 0;
    for (size_t pc = 0; pc < n; pc++) {
        const struct sock_filter *f = &program[pc];
        switch (f->code) {
        case BPF_RET | BPF_K:
            return f->k;
        case BPF_LD | BPF_W | BPF_ABS:
            if (f->k > sizeof *d - sizeof a) return SECCOMP_RET_KILL_PROCESS;
            memcpy(&a, (const char *) d + f->k, sizeof a);
            break;
        case BPF_ALU | BPF_AND | BPF_K:
            a &= f->k;
            break;
        case BPF_JMP | BPF_JA:
            pc += f->k;
            break;
        case BPF_JMP | BPF_JEQ | BPF_K:
        case BPF_JMP | BPF_JGT | BPF_K:
        case BPF_JMP | BPF_JGE | BPF_K:
        case BPF_JMP | BPF_JSET | BPF_K:
            pc += compare(f, a) ? f->jt : f->jf;
            break;
        default:
            return SECCOMP_RET_KILL_PROCESS;
        }
    }
    return SECCOMP_RET_KILL_PROCESS;
}
