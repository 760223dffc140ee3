// SPDX-License-Identifier: Apache-2.0
/* CPU and memory usage of this process. Thread-safe. */
#ifndef ORLOP_RUNTIME_LINUX_SELF_USAGE_H
#define ORLOP_RUNTIME_LINUX_SELF_USAGE_H

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static inline int64_t self_cpu_usec(void) {
    return clock__ns(CLOCK_PROCESS_CPUTIME_ID) / 1000;
}

/* -1: it is not known. */
static inline int64_t self_resident_bytes(void) {
    auto_free char *text = NULL;
    if (fd_read_file(AT_FDCWD, "/proc/self/statm", 256, &text, NULL) < 0) return -1;
    return strtoll(text + strcspn(text, " "), NULL, 10) * sysconf(_SC_PAGESIZE);
}

#endif
