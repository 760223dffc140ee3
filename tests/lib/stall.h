// SPDX-License-Identifier: Apache-2.0
/* tests/lib/stall.h - a system call that waits for its buffer with its locks held, as on a slow disk. */
#ifndef TESTS_LIB_STALL_H
#define TESTS_LIB_STALL_H

#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/err.h"

enum { STALL_BYTES = 64 << 10 };

struct stall {
    void (*call)(int fd, void *buffer);
    int fd, faults;
    void *buffer;
    pthread_t thread;
};

static inline bool stall_is_possible(void) {
    int fd = (int) syscall(SYS_userfaultfd, O_CLOEXEC);
    return fd >= 0 && close(fd) == 0;
}

static inline void *stall__run(void *arg) {
    struct stall *s = arg;
    s->call(s->fd, s->buffer);
    return NULL;
}

/* Returns when CALL waits. */
static inline void stall_begin(struct stall *s, int fd, void (*call)(int fd, void *buffer)) {
    struct uffd_msg fault;
    *s =
        (struct stall){.call = call, .fd = fd, .faults = (int) syscall(SYS_userfaultfd, O_CLOEXEC)};
    s->buffer = mmap(NULL, STALL_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    struct uffdio_register ours = {.range = {(uintptr_t) s->buffer, STALL_BYTES},
                                   .mode = UFFDIO_REGISTER_MODE_MISSING};
    ensure(ioctl(s->faults, UFFDIO_API, &(struct uffdio_api){.api = UFFD_API}) == 0);
    ensure(ioctl(s->faults, UFFDIO_REGISTER, &ours) == 0);
    ensure(pthread_create(&s->thread, NULL, stall__run, s) == 0);
    ensure(read(s->faults, &fault, sizeof fault) == sizeof fault);
}

static inline void stall_end(struct stall *s) {
    struct uffdio_range ours = {(uintptr_t) s->buffer, STALL_BYTES};
    ensure(ioctl(s->faults, UFFDIO_UNREGISTER, &ours) == 0 && pthread_join(s->thread, NULL) == 0);
    ensure(munmap(s->buffer, STALL_BYTES) == 0 && close(s->faults) == 0);
}

#endif
