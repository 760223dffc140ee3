// SPDX-License-Identifier: Apache-2.0
/* How long a node waits for the other end of a snapshot on its way. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/snapshot/stream_pipe.h"

enum { STALL_MS = STREAM_PIPE_STALL_S * 1000, ROUNDS = 1000 };

/* Of ROUNDS, with BYTES after each wait. */
static int rounds_borne(int64_t patience_ms, int64_t wait_ms, size_t bytes) {
    int n = 0;
    for (; n < ROUNDS && wait_ms < patience_ms; n++)
        patience_ms = stream_pipe_timeout_ms(patience_ms, wait_ms, bytes);
    return n;
}

static void test_a_trickle_ends_and_a_slow_line_does_not(void **) {
    assert_int_equal(rounds_borne(STALL_MS, STALL_MS - 1000, 1), 1);
    assert_int_equal(rounds_borne(STALL_MS, 10000, 10 * STREAM_PIPE_LEAST_BYTES_A_SECOND), ROUNDS);
    /* Speed at first buys no time. */
    assert_int_equal(stream_pipe_timeout_ms(STALL_MS, 0, 1 << 30), STALL_MS);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_trickle_ends_and_a_slow_line_does_not)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
