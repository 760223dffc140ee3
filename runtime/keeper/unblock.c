// SPDX-License-Identifier: Apache-2.0
#include "unblock.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/container/cgroup.h"

enum {
    HOLD_MS = 50,  /* for the keeper to take the lock, empty the FIFO and serve requests */
    TIMEOUT_S = 5, /* reading /proc waits for a process that is in execve */
    PROC_PATH_MAX = 64,
    PROC_FILE_MAX = 64 << 10,
};

struct search {
    struct statx fifo_dir; /* a file system of its own */
    const char *cgroup_parent, *cgroup;
    bool wide;
};

/* Returns 0 at the end of the directory. */
static pid_t next_pid(DIR *d) {
    uint32_t pid;
    for (const struct dirent *e; (e = readdir(d));)
        if (str_to_u32(e->d_name, INT32_MAX, &pid) == 0) return (pid_t) pid;
    return 0;
}

/* Returns NULL if the thread has exited. */
static char *read_proc(pid_t tid, const char *name) {
    char path[PROC_PATH_MAX], *text = NULL;
    snprintf(path, sizeof path, "/proc/%d/%s", (int) tid, name);
    return fd_read_file(AT_FDCWD, path, PROC_FILE_MAX, &text, NULL) < 0 ? NULL : text;
}

/* /proc/TID/syscall shows the number and the arguments of the system call in which a thread is blocked. */
static bool is_splicing(pid_t tid, unsigned ret_fds[static 2]) {
    auto_free char *text = read_proc(tid, "syscall");
    unsigned args[3];
    char *at;
    if (!text) return false;
    long number = strtol(text, &at, 10);
    if (number != SYS_splice && number != SYS_sendfile) return false;
    for (size_t i = 0; i < array_len(args); i++) args[i] = (unsigned) strtoull(at, &at, 16);
    ret_fds[0] = args[0];
    ret_fds[1] = args[number == SYS_splice ? 2 : 1];
    return true;
}

/* AT_STATX_DONT_SYNC: the descriptor may be on a hung network file system. */
static bool is_container_stdio_fifo(const struct search *s, pid_t tid, unsigned fd) {
    char path[PROC_PATH_MAX];
    struct statx st;
    snprintf(path, sizeof path, "/proc/%d/fd/%u", (int) tid, fd);
    return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE, &st) == 0 &&
           S_ISFIFO(st.stx_mode) && st.stx_dev_major == s->fifo_dir.stx_dev_major &&
           st.stx_dev_minor == s->fifo_dir.stx_dev_minor;
}

/* A thread that has a tracer already cannot be seized, but any signal interrupts it, even one that it ignores. */
static void interrupt_thread_syscall(pid_t pid, pid_t tid) {
    if (ptrace(PTRACE_SEIZE, tid, NULL, NULL) == 0)
        (void) ptrace(PTRACE_INTERRUPT, tid, NULL, NULL);
    else
        (void) tgkill(pid, tid, SIGCONT);
}

static void interrupt_fifo_splices(const struct search *s, pid_t pid) {
    char path[PROC_PATH_MAX];
    auto_free char *cgroups = *s->cgroup ? read_proc(pid, "cgroup") : NULL;
    bool inside = cgroups && cgroup_text_is_within(cgroups, s->cgroup_parent, s->cgroup);
    if (*s->cgroup && !inside && !s->wide) return;
    snprintf(path, sizeof path, "/proc/%d/task", (int) pid);
    DIR *threads = opendir(path);
    if (!threads) return;
    for (pid_t tid; (tid = next_pid(threads));) {
        unsigned fds[2];
        if (!is_splicing(tid, fds)) continue;
        if ((inside && s->wide) || is_container_stdio_fifo(s, tid, fds[0]) ||
            is_container_stdio_fifo(s, tid, fds[1]))
            interrupt_thread_syscall(pid, tid);
    }
    closedir(threads);
}

int unblock_main(int argc, char **argv) {
    if (argc < 3) return EXIT_FAILURE;
    struct search s = {.cgroup_parent = argv[1],
                       .cgroup = argv[2],
                       .wide = argc > 3 && str_eq(argv[3], UNBLOCK_WIDE)};
    const pid_t caller = getppid(); /* skipped: the keeper may itself be blocked in a splice */
    (void) alarm(TIMEOUT_S);
    if (statx(AT_FDCWD, argv[0], 0, STATX_TYPE, &s.fifo_dir) < 0) return EXIT_FAILURE;
    DIR *processes = opendir("/proc");
    if (!processes) return EXIT_FAILURE;
    for (pid_t pid; (pid = next_pid(processes));)
        if (pid != caller) interrupt_fifo_splices(&s, pid);
    closedir(processes);
    (void) poll(NULL, 0, HOLD_MS);
    return EXIT_SUCCESS;
}
