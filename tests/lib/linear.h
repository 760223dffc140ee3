// SPDX-License-Identifier: Apache-2.0
/* tests/lib/linear.h - is a history of one register linearizable?
 *
 * Role     is there an order of all operations, each between its begin and its end, in which every
 *          read has the value of the last write before it? Search with memory of what was tried
 *          (Wing and Gong, Lowe). Pure.
 * Limits   LINEAR_MAX operations a register: the test takes the next register then.
 */
#ifndef ORLOP_TESTS_LINEAR_H
#define ORLOP_TESTS_LINEAR_H

#include <stddef.h>
#include <stdint.h>

enum { LINEAR_MAX = 64 };

struct linear_op {
    int64_t begin, end; /* end INT64_MAX: unknown whether it was done, and when */
    bool write;
    uint64_t value; /* written, or read */
};

enum linear_verdict { LINEAR_YES = 1, LINEAR_NO, LINEAR_TOO_LONG };

/* The register begins with 0. */
enum linear_verdict linear_check(const struct linear_op *ops, size_t n);

#endif
