// SPDX-License-Identifier: Apache-2.0
#include "launcher.h"

#include <errno.h>

/* A sanitizer keeps its own books of threads and stacks: there every child is a copy, so that both
 * ways are tested. */
#if defined __x86_64__ && !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__

#include <linux/futex.h>
#include <linux/sched.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/mem.h"

enum { LAUNCHERS_MAX = 8 };
/* One mapping: what must not be touched, the child's stack, the thread's. */
enum { GUARD_BYTES = 64 << 10, STACK_BYTES = 256 << 10, THREAD_BYTES = 64 << 10 };
enum { STACKS_BYTES = GUARD_BYTES + STACK_BYTES + THREAD_BYTES };
enum { STACK_USED = 32 << 10 }; /* twice what a start was seen to need */

/* IDLE -> ASKED by us -> CLONED by the child -> IDLE by the thread, when the child has left. */
enum state { IDLE, ASKED, CLONED };

struct launcher {
    _Atomic uint32_t state; /* a futex */
    _Atomic pid_t pid;      /* by the kernel, before the child runs */
    struct budget memory;
    char *stacks;
    struct clone_args *args;
    void (*run)(void *);
    void *arg;
};

static struct launcher *launchers[LAUNCHERS_MAX];

static void set_state(struct launcher *l, enum state to) {
    atomic_store(&l->state, to);
    (void) syscall(SYS_futex, &l->state, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

/* Until it changes; ASKED at most for a ms. */
static void wait_state(struct launcher *l, enum state from) {
    static const struct timespec most = {.tv_nsec = 1000000};
    const struct timespec *t = from == ASKED ? &most : NULL;
    (void) syscall(SYS_futex, &l->state, FUTEX_WAIT_PRIVATE, from, t, NULL, 0);
}

/* clone3 with a stack: libc has no function for it that is open to others. The child begins with
 * nothing on its stack, so it cannot return from a call that was made in C. */
long launcher__clone3(struct clone_args *args, size_t size, void (*run)(void *), void *arg);
__asm__(".pushsection .text\n"
        ".type launcher__clone3, @function\n"
        "launcher__clone3:\n"
        "  mov %rcx, %r8\n" /* the kernel keeps all but rax, rcx and r11 */
        "  mov $435, %eax\n"
        "  syscall\n"
        "  test %rax, %rax\n"
        "  jz 1f\n"
        "  ret\n"
        "1: xor %ebp, %ebp\n"
        "  mov %r8, %rdi\n"
        "  call *%rdx\n"
        "  ud2\n"
        ".size launcher__clone3, . - launcher__clone3\n"
        ".popsection\n");

static void enter(void *launcher) {
    struct launcher *l = launcher;
    set_state(l, CLONED);
    l->run(l->arg);
}

static void *serve(void *launcher) {
    struct launcher *l = launcher;
    for (;;) {
        enum state s;
        while ((s = atomic_load(&l->state)) != ASKED) wait_state(l, s);
        long r = launcher__clone3(l->args, sizeof *l->args, enter, l);
        if (r < 0) atomic_store(&l->pid, (pid_t) r);
        budget_reset(&l->memory);
        set_state(l, IDLE);
    }
    return NULL;
}

/* Else the child would have to find the pages, and page tables, in a sandbox that may have no memory
 * left. The lowest one is for its table. */
static void touch_stack(char *stack) {
    const size_t page = 4096;
    for (size_t at = STACK_BYTES - STACK_USED; at < STACK_BYTES; at += page)
        ((volatile char *) stack)[at] = 0;
    *(volatile char *) stack = 0;
}

/* Copies of us (an exec, `init: true`) get nothing of other tasks' starts. They do get the threads'
 * stacks, where fork(3) looks for its own tables. */
static int make_memory(struct launcher *l) {
    int r = budget_init(&l->memory);
    if (r < 0) return r;
    l->stacks = mmap(NULL, STACKS_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (l->stacks == MAP_FAILED) l->stacks = NULL;
    if (!l->stacks) return -ENOMEM;
    if (mprotect(l->stacks + GUARD_BYTES, STACK_BYTES + THREAD_BYTES, PROT_READ | PROT_WRITE) < 0 ||
        madvise(l->stacks, GUARD_BYTES + STACK_BYTES, MADV_DONTFORK) < 0 ||
        madvise(l->memory.memory, BUDGET_BYTES, MADV_DONTFORK) < 0)
        return -errno;
    touch_stack(l->stacks + GUARD_BYTES);
    return 0;
}

/* Signals are for the keeper's own thread. */
static int start_thread(struct launcher *l) {
    sigset_t all, before;
    pthread_t thread;
    pthread_attr_t attr;
    if (pthread_attr_init(&attr) != 0) return -ENOMEM;
    (void) pthread_attr_setstack(&attr, l->stacks + GUARD_BYTES + STACK_BYTES, THREAD_BYTES);
    (void) pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    sigfillset(&all);
    (void) pthread_sigmask(SIG_SETMASK, &all, &before);
    int r = pthread_create(&thread, &attr, serve, l);
    (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void) pthread_attr_destroy(&attr);
    return -r;
}

static struct launcher *make(void) {
    struct launcher *l = mem_zalloc(sizeof *l);
    if (l && make_memory(l) == 0 && start_thread(l) == 0) return l;
    if (l) budget_fini(&l->memory);
    if (l && l->stacks) (void) munmap(l->stacks, STACKS_BYTES);
    mem_free(l);
    return NULL;
}

/* A fork of ours has neither the threads nor their memory. */
static void forget_another_process(void) {
    static pid_t owner;
    pid_t self = getpid();
    if (owner != self) memset(launchers, 0, sizeof launchers);
    owner = self;
}

struct launcher *launcher_take(void) {
    forget_another_process();
    for (size_t i = 0; i < LAUNCHERS_MAX; i++) {
        if (!launchers[i]) launchers[i] = make();
        if (!launchers[i]) return NULL;
        if (atomic_load(&launchers[i]->state) != IDLE) continue;
        budget_reset(&launchers[i]->memory); /* taken before, and not used */
        return launchers[i];
    }
    return NULL;
}

struct budget *launcher_memory(struct launcher *l) {
    return &l->memory;
}

pid_t launcher_clone(struct launcher *l, struct clone_args *args, void (*run)(void *), void *arg) {
    args->flags |= CLONE_VM | CLONE_VFORK | CLONE_PARENT_SETTID;
    args->parent_tid = (uint64_t) (uintptr_t) &l->pid;
    args->stack = (uint64_t) (uintptr_t) l->stacks + GUARD_BYTES;
    args->stack_size = STACK_BYTES;
    l->args = args;
    l->run = run;
    l->arg = arg;
    atomic_store(&l->pid, 0);
    set_state(l, ASKED);
    /* A child that is born into a frozen cgroup says nothing, but it has its pid. */
    while (atomic_load(&l->state) == ASKED && atomic_load(&l->pid) == 0) wait_state(l, ASKED);
    return atomic_load(&l->pid);
}

#else

struct launcher *launcher_take(void) {
    return NULL;
}
struct budget *launcher_memory(struct launcher *l) {
    (void) l;
    return NULL;
}
pid_t launcher_clone(struct launcher *l, struct clone_args *args, void (*run)(void *), void *arg) {
    (void) l, (void) args, (void) run, (void) arg;
    return -ENOSYS;
}

#endif
