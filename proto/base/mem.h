// SPDX-License-Identifier: Apache-2.0
/* Fallible heap allocation and scope-based cleanup. All of proto, runtime, scheduler and agent allocate through
 * mem_*, where NULL means -ENOMEM. Thread-safe, except for mem_fail_after, which is for single-threaded tests. */
#ifndef ORLOP_PROTO_BASE_MEM_H
#define ORLOP_PROTO_BASE_MEM_H

#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include "err.h"

must_use void *mem_alloc(size_t n);                        /* uninitialised */
must_use void *mem_zalloc(size_t n);                       /* zeroed */
must_use void *mem_array(size_t n, size_t size);           /* zeroed; NULL on overflow */
must_use void *mem_resize(void *p, size_t n, size_t size); /* realloc; P stays valid on failure */
must_use char *mem_strdup(const char *s);
must_use char *mem_strndup(const char *s, size_t n);
must_use void *mem_dup(const void *p, size_t n);
must_use char *mem_printf(const char *fmt, ...) printf_like(1, 2);
void mem_free(void *p); /* NULL allowed */

/* Tunes malloc for a daemon: one arena for all threads, and freed memory is returned to the kernel. */
void mem_tune_daemon(void);

/* While set, the daemon keeps freed blocks below 1 MiB. This avoids page faults when they are allocated repeatedly. */
void mem_keep_large(bool keep);

/* Let the Nth allocation from now (1 = the next) fail, and only that one; 0 = none. */
void mem_fail_after(unsigned long nth);

/* Scope-bound ownership: declare and initialise on one line. */
static inline void mem__auto_free(void *p) {
    mem_free(*(void **) p);
}
#define auto_free __attribute__((cleanup(mem__auto_free)))

/* Hand an auto_free pointer over. */
#define steal_ptr(pp)                                                                              \
    ({                                                                                             \
        __auto_type steal__p_ = (pp);                                                              \
        __auto_type steal__v_ = *steal__p_;                                                        \
        *steal__p_ = NULL;                                                                         \
        steal__v_;                                                                                 \
    })

#define container_of(ptr, type, member)                                                            \
    ((type *) (void *) ((char *) (uintptr_t) (ptr) -offsetof(type, member)))
#define array_len(a) countof(a) /* refuses a pointer */

#endif
