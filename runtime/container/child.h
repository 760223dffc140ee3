// SPDX-License-Identifier: Apache-2.0
/* State and setup phases of the child process that becomes a container. container.c or exec.c fills struct child;
 * the child owns it after the clone and runs the table of phases in child.c.
 * The child may share the keeper's memory (launcher.h), so it must not allocate, map memory, write static data or
 * call thread-aware libc functions. All descriptors are CLOEXEC. The child exits if a phase fails. */
#ifndef ORLOP_CONTAINER_CHILD_H
#define ORLOP_CONTAINER_CHILD_H

#include <sys/resource.h>

#include "cgroup.h"
#include "container.h"
#include "process.h"
#include "proto/base/paths.h"
#include "proto/model/limits.h"

enum {
    CHILD_SYS_PARTS = 7, /* of a tenant's /sys */
    /* proc, sys, pts, cgroups of each hierarchy */
    CHILD_KERNELS_MAX = 4 + CHILD_SYS_PARTS + CGROUP_JOIN_MAX,
    CHILD_NAME_MAX = 160, /* longer than any valid name, so truncation is detected */
};

struct child {
    struct process process;
    const struct child_phase *phases;
    struct launcher *launcher; /* owns this memory; NULL if the child was forked */
    int fds[LIMIT_PACKET_FDS]; /* descriptors sent with the request */
    size_t n_fds;
    char cgroup_parent[CHILD_NAME_MAX], cgroup[CHILD_NAME_MAX]; /* cgroup "" = none */
    int within;       /* a process in the pid namespace above the new one; 0: ours */
    int clone_cgroup; /* v2: for CLONE_INTO_CGROUP, the keeper's; else negative */

    uint64_t ignored_signals; /* bit mask of the keeper's ignored signals; bit 0 is signal 1 */

    /* Used only by a start. */
    const Orlop__SandboxSpec *spec;
    char fifo[2][PATHS_FULL_MAX], fifo_in[PATHS_FULL_MAX];
    bool report_ready;
    int last_word_fd; /* see container_host.last_word */
    char last_word[CONTAINER_LAST_WORD_MAX];
    size_t last_word_len; /* 0: none */
    int oom_score_adj;
    struct container_joins join;
    int network; /* pre-created network namespace; 0: none */
    int shm;     /* the joined sandbox's /dev/shm, a detached mount; else -1 */
    int devpts;  /* tty: the instance made by the keeper; else -1 */
    int root;    /* the container's root directory */
    int null;    /* its /dev/null, character device 1:3 */
    uint64_t kernels[CHILD_KERNELS_MAX]; /* mount IDs of its kernel file systems */
    size_t n_kernels;

    /* Used only by an exec. */
    const struct container_exec *where;
    bool user_namespace;                /* the sandbox has one */
    struct rlimit limits[RLIM_NLIMITS]; /* of the sandbox's pid 1 */
    struct handover *handover;          /* receives the workload's pid */
};

struct child_phase {  /* one setup step; an empty entry ends the table */
    const char *name; /* what `orlop why` shows; below sizeof container_report.phase */
    int (*run)(struct child *c, struct err *err);
};

uint64_t child__ignored_signals(void); /* bit mask for this process */
void child__set_cgroup(struct child *c, const char *parent, const char *name); /* may be NULL */

/* Creates a container network namespace without links, and without entering it. */
must_use int child__make_network(struct err *err);

/* Run the phases, report, wait for the go byte if there is one, exec. */
[[noreturn]] void child__run(struct child *c);

/* Close all descriptors but 0 to 2 and what the child needs: a waiting child must not keep the
 * pipes of its siblings open. Reset signals. */
int child__isolate(struct child *c, struct err *err);
int child__apparmor(struct child *c, struct err *err);
/* Closes the descriptors that the child does not need, except ALSO. */
int child__close_others(const struct child *c, const int *also, size_t n_also);
int child__join_tasks(struct child *c, struct err *err);
int child__make_namespaces(struct child *c, struct err *err);
int child__set_sysctls(struct child *c, struct err *err);
int child__set_hostname(struct child *c, struct err *err);
int child__set_oom_score(struct child *c, struct err *err);
int child__look_up_user(struct child *c, struct err *err);
int child__stdio(struct child *c, struct err *err);
/* Sets the keyring, working directory and user, just before the program lookup. */
int child__become(struct child *c, struct err *err);
int child__find_program(struct child *c, struct err *err);

extern const struct child_phase child__start_phases[];

/* resume.c */
extern const struct child_phase resume__phases[];
int resume__restore_with_criu(struct child *c, pid_t *ret, struct err *err);
/* Waits to be killed by the keeper. If the keeper dies instead, kills FIRST and returns. */
void resume__kill_on_keeper_hangup(const struct child *c, pid_t first);

/* rootfs.c */
int rootfs__private(struct child *c, struct err *err);
int rootfs__attach(struct child *c, struct err *err);
int rootfs__proc(struct child *c, struct err *err);
int rootfs__sys(struct child *c, struct err *err);
int rootfs__cgroup(struct child *c, struct err *err);
int rootfs__dev(struct child *c, struct err *err);
int rootfs__console(struct child *c, struct err *err);
int rootfs__lock(struct child *c, struct err *err); /* applies spec.read_only */
int rootfs__pivot(struct child *c, struct err *err);

/* mounts.c */
int mounts__apply(struct child *c, struct err *err);
int mounts__workdir(struct child *c, struct err *err);
int mounts__set_nodev(const struct child *c, int mount, struct err *err); /* with guard_proc */
/* Whether FD is in the container's own /proc, /sys or /dev/pts. */
bool mounts__is_kernel_fs(const struct child *c, int fd);
/* Checks that TARGET (NAME in the spec) is an allowed mount point. */
int mounts__check_target(const struct child *c, int target, const char *name, struct err *err);

/* join.c */
int join__network(struct child *c, struct err *err);
int join__ipc(struct child *c, struct err *err);

/* devices.c */
int devices__apply(struct child *c, struct err *err);

/* hooks.c */
int hooks__run(struct child *c, struct err *err);

/* masks.c */
int masks__apply(struct child *c, struct err *err);

/* stdio.c */
int stdio__open_fifos(struct child *c, struct err *err);

#endif
