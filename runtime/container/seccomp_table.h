// SPDX-License-Identifier: Apache-2.0
/* The default seccomp allowlist, grouped by required capability. Argument filters are in prepare_seccomp.c. */
#ifndef ORLOP_CONTAINER_SECCOMP_TABLE_H
#define ORLOP_CONTAINER_SECCOMP_TABLE_H

#include <stdint.h>

struct seccomp_group {
    uint64_t any_of;          /* capabilities of which one is needed; 0 = none is */
    const char *const *names; /* NULL-terminated; unknown names are skipped */
};

extern const struct seccomp_group seccomp_groups[];
extern const unsigned seccomp_n_groups;

#endif
