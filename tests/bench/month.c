// SPDX-License-Identifier: Apache-2.0
/* bench_month DIRECTORY SERIES: writes 31 days of that many series, as an agent would. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/metrics/metric_files.h"

int main(int argc, char **argv) {
    const struct metric_sums sums = {.samples = 20, .known = 15, .values = {1, 2, 3, 4}};
    const int directory = argc == 3 ? open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (directory < 0) return 2;
    for (long i = strtol(argv[2], NULL, 10); i > 0; i--) {
        char service[32];
        snprintf(service, sizeof service, "service%ld", i);
        for (int64_t step = 1; step <= SERIES_LONG_STEPS / 30 * 31; step++)
            if (metric_files_add(directory, (struct metric_key){"app", service, ""}, step, &sums) <
                0)
                return 1;
    }
    return 0;
}
