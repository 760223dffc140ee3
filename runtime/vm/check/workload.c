// SPDX-License-Identifier: Apache-2.0
#include "workload.h"

#include <cpuid.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"

static bool cpuid_ecx_has(unsigned leaf, unsigned bit) {
    unsigned a, b, c, d;
    return __get_cpuid(leaf, &a, &b, &c, &d) && (c >> bit & 1);
}

int workload_report_guest_facts(void) {
    enum { VMX = 5, SVM = 2 };
    static struct guest_facts f;
    f.unix_ms = clock_unix_ms();
    f.nested_virtualization = cpuid_ecx_has(1, VMX) || cpuid_ecx_has(0x80000001, SVM);
    f.pressure = access("/proc/pressure/memory", F_OK) == 0;
    f.containers =
        access("/proc/sys/net/bridge", F_OK) == 0 && access("/sys/class/misc/tun", F_OK) == 0;
    if (getrandom(&f.random, sizeof f.random, 0) == sizeof f.random &&
        fd_write_all(STDOUT_FILENO, &f, sizeof f) == 0)
        (void) pause();
    return EXIT_FAILURE;
}
