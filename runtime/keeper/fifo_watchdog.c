// SPDX-License-Identifier: Apache-2.0
#include "fifo_watchdog.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/program.h"
#include "unblock.h"

enum {
    CHECK_INTERVAL_MS = 20,
    NARROW_ATTEMPTS = 10,
    WIDE_INTERVAL_MS = 1000, /* by then the cause is more likely a slow disk */
    STACK_BYTES = 256 << 10,
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t entered;
    bool started;
    unsigned depth;
    uint64_t section; /* sequence number of the guarded section */
    const struct paths *paths;
    const char *cgroup;
} guard = {.lock = PTHREAD_MUTEX_INITIALIZER, .entered = PTHREAD_COND_INITIALIZER};

struct target {
    char fifo_dir[PATHS_FULL_MAX], cgroup_parent[PATHS_FULL_MAX], cgroup[PATHS_FULL_MAX];
};

static uint64_t wait_for_section_after(uint64_t last) {
    (void) pthread_mutex_lock(&guard.lock);
    while (guard.section == last) (void) pthread_cond_wait(&guard.entered, &guard.lock);
    uint64_t section = guard.section;
    (void) pthread_mutex_unlock(&guard.lock);
    return section;
}

static bool section_is_still_active(uint64_t section, struct target *ret) {
    (void) pthread_mutex_lock(&guard.lock);
    bool inside = guard.depth > 0 && guard.section == section;
    if (inside) {
        paths_run(guard.paths, "fifo", ret->fifo_dir);
        snprintf(ret->cgroup_parent, sizeof ret->cgroup_parent, "%s", guard.paths->cgroup);
        snprintf(ret->cgroup, sizeof ret->cgroup, "%s", guard.cgroup);
    }
    (void) pthread_mutex_unlock(&guard.lock);
    return inside;
}

/* Whether the main thread is in uninterruptible sleep, rather than waiting for a CPU. */
static bool main_thread_is_blocked(void) {
    char text[64] = "";
    auto_fd int fd = open("/proc/self/stat", O_RDONLY | O_CLOEXEC);
    return fd < 0 || read(fd, text, sizeof text - 1) <= 0 || strstr(text, ") D ");
}

/* If this fails, the caller retries. */
static void run_unblock_helper(struct target *t, bool wide) {
    char program[] = "orlop-keeper", role[] = UNBLOCK_ROLE, flag[] = UNBLOCK_WIDE;
    const char *argv[] = {
        program, role, t->fifo_dir, t->cgroup_parent, t->cgroup, wide ? flag : NULL, NULL};
    pid_t pid;
    if (program_spawn("/proc/self/exe", argv, NULL, 0, false, &pid) == 0)
        (void) program_wait(pid); /* the main thread may reap it first */
}

static void unblock_until_section_ends(uint64_t section) {
    struct target target;
    unsigned attempts = 0;
    for (int pause_ms = 0;; pause_ms -= pause_ms > 0 ? CHECK_INTERVAL_MS : 0) {
        (void) poll(NULL, 0, CHECK_INTERVAL_MS);
        if (!section_is_still_active(section, &target)) return;
        if (pause_ms > 0 || !main_thread_is_blocked()) continue;
        bool wide = ++attempts > NARROW_ATTEMPTS;
        run_unblock_helper(&target, wide);
        if (wide) pause_ms = WIDE_INTERVAL_MS;
    }
}

[[noreturn]] static void *watchdog_thread(void *) {
    for (uint64_t section = 0;;) {
        section = wait_for_section_after(section);
        unblock_until_section_ends(section);
    }
}

static bool start_thread(void) {
    pthread_t thread;
    pthread_attr_t attr;
    sigset_t all, before;
    if (pthread_attr_init(&attr) != 0) return false;
    (void) pthread_attr_setstacksize(&attr, STACK_BYTES);
    (void) pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    sigfillset(&all);
    (void) pthread_sigmask(SIG_SETMASK, &all, &before);
    int r = pthread_create(&thread, &attr, watchdog_thread, NULL);
    (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void) pthread_attr_destroy(&attr);
    return r == 0;
}

void fifo_watchdog_enter(const struct paths *paths, const char *cgroup) {
    if (!guard.started) guard.started = start_thread();
    (void) pthread_mutex_lock(&guard.lock);
    if (guard.depth++ == 0) {
        guard.section++;
        guard.paths = paths;
        guard.cgroup = cgroup;
    }
    (void) pthread_mutex_unlock(&guard.lock);
    (void) pthread_cond_signal(&guard.entered);
}

void fifo_watchdog_leave(void) {
    (void) pthread_mutex_lock(&guard.lock);
    guard.depth--;
    (void) pthread_mutex_unlock(&guard.lock);
}
