// SPDX-License-Identifier: Apache-2.0
/* runtime/container/container.h - clone a sandbox and exec into one: what the keeper links.
 *
 * Role     container_spawn() clones a child that builds its own namespaces, network, mounts and
 *          limits (child.c: the ordered phases as a table), reports over a pipe and waits for the
 *          go byte; container_exec() starts one more process inside. No policy, no names looked up
 *          but users in the container's own /etc/passwd and /etc/group.
 * Thread   [keeper]: one thread calls; the others of its process are launcher.h's. The child uses
 *          no heap. The caller has its own standard streams open: descriptors below 3 are never
 *          used for anything.
 * See      README.md; OCI runtime spec 1.0.2, config-linux.md
 */
#ifndef ORLOP_CONTAINER_H
#define ORLOP_CONTAINER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "keeper.pb-c.h"
#include "runtime/base/err.h"

/* What the child writes to status_fd, once, when a phase fails; then it ends with code 127. The end
 * of the file without a report means that execve succeeded (the fd is CLOEXEC) or that the child
 * was killed: look at the pidfd. */
struct container_report {
    int32_t error; /* errno, positive */
    char phase[32];
    char text[ERR_TEXT_MAX];
    pid_t pid; /* with spec.memory, and error 0: see container_resumed */
};

/* With container_host.report_ready the child first writes one with error 0 and phase "ready", when
 * only the go byte is missing. */

struct container_process {
    pid_t pid;
    int pidfd;
    int status_fd; /* non-blocking read end */
    int go_fd;     /* write one byte: exec. Closing it without one ends the child. Nothing of the
                    * workload has run before. */
    uint64_t
        start_ticks; /* /proc/PID/stat field 22: tells this process from a later one of the pid */
    int master;      /* spec.tty: the terminal's master; else -1 */
    struct handover *handover; /* of container_exec; see container_exec_next */
};

/* Sandboxes whose namespaces are shared: pidfds of their pid 1, borrowed; -1 = none. A sandbox that
 * has ended is -ESRCH, here or in the child's report. */
struct container_joins {
    int network, pid, ipc;
};

enum { CONTAINER_LAST_WORD_MAX = 128 };

struct container_host {
    const char *cgroup_parent; /* paths.cgroup */
    bool report_ready;         /* see container_report */
    /* Written to last_word_fd by a child that ends before its exec when the keeper is dead: nobody
     * else may be left who knows that nothing of the workload has run. */
    int last_word_fd;
    const void *last_word;               /* NULL: none */
    size_t last_word_len;                /* up to CONTAINER_LAST_WORD_MAX */
    const struct container_joins *joins; /* NULL: none */
    const char *stdin_path; /* spec.stdin_open without a terminal: a FIFO; NULL: nobody can write */
    const int *stdio; /* three, in place of what it would open; -1: that one it does. NULL: all */
    int within; /* pidfd: the sandbox ends with that process, the first of its namespace; 0: none */
    int network; /* of container_make_ahead, for this one sandbox; 0: the child makes its own */
};

/* What a start needs whatever is to run: the caller's thread for it (launcher.h), and *RET_NETWORK, a network namespace
 * with lo up. For who has time before the first start, not after it is asked for. */
must_use int container_make_ahead(int *ret_network, struct err *err);

/* A child that is a copy of the caller reads SPEC (an exec: EXEC, WHERE), the stack and static data;
 * the rest may be MADV_DONTFORK. One that runs in the caller's memory (launcher.h) has its own copy
 * of the request. Which signals the caller ignores is looked up at its first start.
 *
 * Clone SPEC. FDS are the descriptors that spec's fd_ fields index. STDOUT_PATH and STDERR_PATH are
 * the FIFOs (on their own tmpfs, already made); the child opens them O_RDWR and gives them to the
 * workload's uid. stdin is /dev/null. On success RET's descriptors are the caller's.
 * On failure nothing lives and RET is untouched. */
must_use int container_spawn(const Orlop__SandboxSpec *spec, const int *fds, size_t n_fds,
                             const struct container_host *host, const char *stdout_path,
                             const char *stderr_path, struct container_process *ret,
                             struct err *err);

/* With spec.memory the child is not the sandbox's first process, but names it in a report, as PID, and waits. *RET gets pid, pidfd and
 * start_ticks of that one. Who has written them down kills the child; the sandbox is an orphan then. If status_fd is closed before
 * that, the child kills the sandbox. */
must_use int container_resumed(pid_t pid, struct container_process *ret, struct err *err);

struct container_exec {
    int target_pidfd; /* the sandbox's pid 1 */
    pid_t target_pid;
    const char *cgroup_parent;
    const char *cgroup; /* SandboxSpec.cgroup; on v2 the group that pid 1 is in now is used */
    int stdio[3];       /* borrowed; ignored with tty */
    bool tty;
    int devpts_fd; /* tty: the container's devpts mount (container_open_devpts) */
    bool hostile;  /* it may keep what is in its cgroup from running */
};

/* Start EXEC inside. The same report pipe as container_spawn; no go byte (go_fd is -1). *RET is the
 * process that makes all ready: when it has ended and was reaped, container_exec_next() has what
 * it left in its place; until then status_fd tells only of failures.
 * With tty *ret_master is the pty's master, the caller's; else -1. Capabilities, seccomp,
 * no_new_privs, user, groups, rlimits as for the sandbox's pid 1. */
must_use int container_exec(const Orlop__KeeperExec *exec, const int *fds, size_t n_fds,
                            const struct container_exec *where, struct container_process *ret,
                            int *ret_master, struct err *err);
/* Closes P's pidfd, and makes pid and pidfd those of the workload. False: there is none; status_fd
 * may say why. */
must_use bool container_exec_next(struct container_process *p);
/* Kill and reap what container_exec started, whatever it is now; close all. */
void container_exec_undo(struct container_process *p);

/* The devpts instance inside the mount namespace of PIDFD's process, as an fd for openat("ptmx");
 * found without walking a path that the workload controls (checks the file system's magic). HOSTILE: and
 * without waiting for it; a security module that the kernel cannot ask so may make that fail. */
must_use int container_open_devpts(int pidfd, bool hostile, struct err *err);

#endif
