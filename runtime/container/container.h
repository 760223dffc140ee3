// SPDX-License-Identifier: Apache-2.0
/* Starts containers and exec processes. container_spawn() clones a child that sets up its namespaces, network,
 * mounts and limits (child.c), reports over a pipe, and waits for a "go" byte before it execs. There is no policy
 * here; user names are resolved in the container's /etc/passwd and /etc/group.
 * Call from one thread, with descriptors 0 to 2 open. See README.md and the OCI runtime spec 1.0.2. */
#ifndef ORLOP_CONTAINER_H
#define ORLOP_CONTAINER_H

#include <stdint.h>
#include <sys/types.h>

#include "keeper.pb-c.h"
#include "proto/base/err.h"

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
    /* A record that the child writes to last_word_fd if it exits before exec and the keeper is dead. It proves that
     * the workload never ran. */
    int last_word_fd;
    const void *last_word;               /* NULL: none */
    size_t last_word_len;                /* up to CONTAINER_LAST_WORD_MAX */
    const struct container_joins *joins; /* NULL: none */
    const char *stdin_path; /* FIFO for spec.stdin_open without a terminal; NULL: no writer */
    const int *stdio;       /* three overrides for the streams; -1 or NULL: the default */
    int within;             /* pidfd of an enclosing PID namespace's init; 0: none */
    int network;            /* from container_prewarm, single use; 0: create a new one */
};

/* Speeds up the first start by pre-creating a launcher thread and *RET_NETWORK, a network namespace with lo up. */
must_use int container_prewarm(int *ret_network, struct err *err);

/* Clones the container SPEC, whose fd_ fields index FDS. The child opens the existing FIFOs STDOUT_PATH and
 * STDERR_PATH O_RDWR and chowns them to the workload; stdin is /dev/null. On success the caller owns RET's
 * descriptors. On failure no process remains and RET is unchanged.
 * A forked child reads only the request, the stack and static data, so other memory may be MADV_DONTFORK. A
 * launcher's child gets a copy of the request. The caller's ignored signals are cached at the first start. */
must_use int container_spawn(const Orlop__SandboxSpec *spec, const int *fds, size_t n_fds,
                             const struct container_host *host, const char *stdout_path,
                             const char *stderr_path, struct container_process *ret,
                             struct err *err);

/* With spec.memory, the child reports the PID of the restored init and waits. This fills pid, pidfd and start_ticks
 * for that PID. The caller records them and then kills the child. If status_fd is closed first, the child kills the
 * container. */
must_use int container_resumed(pid_t pid, struct container_process *ret, struct err *err);

struct container_exec {
    int target_pidfd; /* the sandbox's pid 1 */
    pid_t target_pid;
    const char *cgroup_parent;
    const char *cgroup; /* SandboxSpec.cgroup; on v2 the group that pid 1 is in now is used */
    int stdio[3];       /* borrowed; ignored with tty */
    bool tty;
    int devpts_fd; /* tty: the container's devpts mount (container_open_devpts) */
    bool hostile;  /* untrusted: the container may stall processes in its cgroup */
};

/* Starts EXEC in a container, confined like its init. Reports as container_spawn does, without a go byte (go_fd is
 * -1). *RET is an intermediate process: reap it, then call container_exec_next(). Until then status_fd reports only
 * failures. The caller owns *ret_master (-1 without tty). */
must_use int container_exec(const Orlop__KeeperExec *exec, const int *fds, size_t n_fds,
                            const struct container_exec *where, struct container_process *ret,
                            int *ret_master, struct err *err);
/* Closes P's pidfd, and makes pid and pidfd those of the workload. False: there is none; status_fd
 * may say why. */
must_use bool container_exec_next(struct container_process *p);
/* Kills and reaps the exec at any stage, and closes its descriptors. */
void container_exec_undo(struct container_process *p);

/* Opens the devpts of PIDFD's container without following paths that the workload controls. With HOSTILE the lookup
 * never blocks, which can fail under some security modules. */
must_use int container_open_devpts(int pidfd, bool hostile, struct err *err);

#endif
