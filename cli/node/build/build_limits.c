// SPDX-License-Identifier: Apache-2.0
#include "build_limits.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/core/quantity.h"
#include "proto/base/str.h"

enum {
    BYTES_MIN = 64 << 20,
    PROCESSES_MIN = 128,
    PROCESSES_DEFAULT = 4096,
    PROCESSES_MAX = 4 << 20
};

static int read_size(const char *name, uint64_t *value, struct err *err) {
    const char *text = getenv(name);
    if (str_empty(text)) return 0;
    if (quantity_bytes(text, value) == 0 && *value >= BYTES_MIN && *value <= UINT64_C(1) << 43)
        return 0;
    return err_say(err, -EINVAL, "%s must be a size between 64m and 8192g", name);
}

static int read_processes(uint64_t *value, struct err *err) {
    const char *text = getenv("ORLOP_BUILD_PROCESSES");
    uint32_t n = PROCESSES_DEFAULT;
    if (!str_empty(text) && (str_to_u32(text, PROCESSES_MAX, &n) < 0 || n < PROCESSES_MIN))
        return err_say(err, -EINVAL, "ORLOP_BUILD_PROCESSES must be a number between %d and %d",
                       PROCESSES_MIN, PROCESSES_MAX);
    *value = n;
    return 0;
}

int build_limits_read(struct build_limits *ret, struct err *err) {
    const uint64_t node_bytes =
        (uint64_t) sysconf(_SC_PHYS_PAGES) * (uint64_t) sysconf(_SC_PAGESIZE);
    *ret =
        (struct build_limits){.memory_bytes = node_bytes / 4 * 3, .disk_bytes = UINT64_C(20) << 30};

    int r = read_size("ORLOP_BUILD_MEMORY", &ret->memory_bytes, err);
    if (r == 0) r = read_size("ORLOP_BUILD_DISK", &ret->disk_bytes, err);
    return r < 0 ? r : read_processes(&ret->processes, err);
}

bool build_is_unprivileged(void) {
    return getenv(BUILD_UNPRIVILEGED_VARIABLE) != NULL;
}
