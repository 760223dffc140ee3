// SPDX-License-Identifier: Apache-2.0
/* bench_compose_load ROUNDS FILE... - the loader without its process: from a Compose file's name to
 * its model. Prints the mean over all files, of each the fastest of ROUNDS. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/compose/compose.h"
#include "proto/base/clock.h"

/* In nanoseconds; below 0 when the file does not load. */
static int64_t load(const char *path) {
    char *const environment[] = {NULL};
    struct compose_options o = {.environ = environment, .project_name = "bench"};
    struct compose_project *p;
    if (strv_add(&o.files, path) < 0) return -1;
    int64_t start = clock__ns(CLOCK_MONOTONIC);
    int r = compose_load(&o, &p);
    compose_project_free(p);
    int64_t end = clock__ns(CLOCK_MONOTONIC);
    strv_fini(&o.files);
    return r < 0 ? -1 : end - start;
}

int main(int argc, char **argv) {
    int rounds = argc > 2 ? atoi(argv[1]) : 0;
    if (rounds < 1) return 2;
    int64_t sum = 0;
    for (int i = 2; i < argc; i++) {
        int64_t fastest = INT64_MAX;
        for (int k = 0; k < rounds; k++) {
            int64_t t = load(argv[i]);
            if (t < 0) {
                fprintf(stderr, "bench_compose_load: %s does not load\n", argv[i]);
                return 1;
            }
            if (t < fastest) fastest = t;
        }
        sum += fastest;
    }
    printf("   the loader alone: %.0f us a file\n", (double) sum / 1e3 / (argc - 2));
    return 0;
}
