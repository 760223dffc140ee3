// SPDX-License-Identifier: Apache-2.0
#include "tsc.h"

#include <stdint.h>
#include <x86intrin.h>

#include "proto/base/clock.h"

enum { MEASURE_NS = 20000000, TOGETHER_NS = 2000, TRIES = 1000 };

/* Retries if the thread was preempted between the readings. */
static uint64_t read_tsc_and_clock(int64_t *ret_ns) {
    uint64_t ticks;
    int64_t before;
    int tries = TRIES;
    do {
        before = clock__ns(CLOCK_MONOTONIC_RAW);
        ticks = __rdtsc();
        *ret_ns = clock__ns(CLOCK_MONOTONIC_RAW);
    } while (*ret_ns - before > TOGETHER_NS && --tries);
    return ticks;
}

unsigned tsc_khz(void) {
    int64_t from_ns, ns;
    uint64_t from = read_tsc_and_clock(&from_ns), ticks;
    do ticks = read_tsc_and_clock(&ns);
    while (ns - from_ns < MEASURE_NS);
    return (unsigned) ((ticks - from) * 1000000 / (uint64_t) (ns - from_ns));
}
