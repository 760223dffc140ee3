// SPDX-License-Identifier: Apache-2.0
/* Growing arrays on the heap. A zeroed vector is empty; mem_free(vec.v) frees it. Growing moves the items. The macros
 * return 0, or -ENOMEM with the array unchanged, and evaluate the vector more than once. */
#ifndef ORLOP_PROTO_BASE_VEC_H
#define ORLOP_PROTO_BASE_VEC_H

#include <errno.h>

#include "mem.h"

/* Clang needs the count declared before the pointer. */
#define VEC(type)                                                                                  \
    struct {                                                                                       \
        size_t n, cap;                                                                             \
        type *v __attribute__((counted_by(cap)));                                                  \
    } /* NOLINT(bugprone-macro-parentheses) */

must_use int vec__grow(void *array_ptr, size_t *cap, size_t n, size_t size);

/* Gives *ARRAY_PTR, whose capacity is *CAP, room for at least N items. New items are uninitialised. */
#define array_grow(array_ptr, cap, n)                                                              \
    vec__grow((void *) (array_ptr), (cap), (n), sizeof **(array_ptr))

/* These take a pointer to any struct with the members of VEC. */
#define vec_reserve(vec, more) array_grow(&(vec)->v, &(vec)->cap, (vec)->n + (more))
#define vec_push(vec, ...)                                                                         \
    (vec_reserve(vec, 1) < 0 ? -ENOMEM : ((vec)->v[(vec)->n] = (__VA_ARGS__), (vec)->n++, 0))

#endif
