// SPDX-License-Identifier: Apache-2.0
/* The part of orlop-vm-check that runs in the guest. */
#ifndef ORLOP_VM_CHECK_WORKLOAD_H
#define ORLOP_VM_CHECK_WORKLOAD_H

#include <stdint.h>

#define WORKLOAD_NAME "check" /* in the guest's root directory */
#define WORKLOAD_OPTION "--guest"

struct guest_facts {
    int64_t unix_ms;
    uint64_t random;
    bool nested_virtualization;
    bool pressure;   /* PSI, for the guard against thrashing */
    bool containers; /* bridges, netfilter and tun */
};

/* Writes a struct guest_facts to stdout, and waits to be killed. Returns an exit code on failure. */
int workload_report_guest_facts(void);

#endif
