// SPDX-License-Identifier: Apache-2.0
/* proto/base/mem.h for processes that may be killed: each block is in the list of who asked for
 * it, and goes with it. */
#include <stdarg.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "sim.h"

struct block {
    alignas(16) struct list link;
    size_t bytes;
    bool used;
};

/* Small blocks that were freed wait here for the next of their size: malloc takes a tenth of a run
 * otherwise. Not under ASan, which has to see them go. */
#ifdef __SANITIZE_ADDRESS__
enum { GRAIN = 1, SIZES = 1 };
#else
enum { GRAIN = 32, SIZES = 256 };
#endif
static struct list *spare[SIZES]; /* by link.next */

static size_t grains(size_t bytes) {
    return bytes / GRAIN + (bytes % GRAIN != 0);
}

static struct block *take(size_t bytes) {
    size_t size = grains(bytes);
    if (size >= SIZES) return malloc(sizeof(struct block) + bytes);
    struct list *first = spare[size];
    if (!first) return malloc(sizeof(struct block) + size * GRAIN);
    spare[size] = first->next;
    __builtin_prefetch(first->next, 1); /* it may have been freed long ago */
    return container_of(first, struct block, link);
}

static void give_back(struct block *b) {
    size_t size = grains(b->bytes);
    b->used = false;
    if (size >= SIZES) {
        free(b);
        return;
    }
    b->link.next = spare[size];
    spare[size] = &b->link;
}

void sim_heap_init(void) {
    for (size_t i = 0; i < array_len(sim.processes); i++) list_init(&sim.processes[i].blocks);
}

void sim_heap_drop(struct sim_process *p) {
    struct list *all = &p->blocks;
    for (struct list *it = all->next, *next; it != all; it = next) {
        next = it->next;
        give_back(container_of(it, struct block, link));
    }
    list_init(all);
}

void mem_fail_after(unsigned long nth) {
    (void) nth;
}

void *mem_alloc(size_t n) {
    struct block *b = take(n);
    ensure(b);
    b->bytes = n;
    b->used = true;
    list_add_tail(&SIM_PROCESS(sim.who)->blocks, &b->link);
    return b + 1;
}

void *mem_zalloc(size_t n) {
    return memset(mem_alloc(n), 0, n);
}

void *mem_array(size_t n, size_t size) {
    size_t bytes;
    return ckd_mul(&bytes, n, size) ? NULL : mem_zalloc(bytes);
}

void *mem_resize(void *p, size_t n, size_t size) {
    size_t bytes;
    if (ckd_mul(&bytes, n, size)) return NULL;
    void *moved = mem_alloc(bytes);
    if (!p) return moved;
    size_t had = ((struct block *) p - 1)->bytes;
    memcpy(moved, p, had < bytes ? had : bytes);
    mem_free(p);
    return moved;
}

void mem_free(void *p) {
    if (!p) return;
    struct block *b = (struct block *) p - 1;
    ensure(b->used);
    list_del(&b->link);
    give_back(b);
}

void *mem_dup(const void *p, size_t n) {
    void *d = mem_alloc(n);
    if (n) memcpy(d, p, n);
    return d;
}

char *mem_strndup(const char *s, size_t n) {
    size_t len = strnlen(s, n);
    char *d = mem_alloc(len + 1);
    memcpy(d, s, len);
    d[len] = 0;
    return d;
}

char *mem_strdup(const char *s) {
    return mem_strndup(s, (size_t) -1 / 2);
}

char *mem_printf(const char *fmt, ...) {
    char text[4096];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return mem_strdup(text);
}

void mem_keep_large(bool keep) {
    (void) keep; /* nothing is mapped */
}
