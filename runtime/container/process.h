// SPDX-License-Identifier: Apache-2.0
/* Process setup shared by start and exec: arguments, user, confinement, streams and pipes. process__init() validates
 * in the keeper; the rest runs in the child, which must not allocate. */
#ifndef ORLOP_CONTAINER_PROCESS_H
#define ORLOP_CONTAINER_PROCESS_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/model/limits.h"
#include "runtime/linux/user.h"
#include "runtime/linux/userns.h"

enum {
    PROCESS_STRINGS_MAX = 65536, /* argv and env each: the kernel's own limit is on bytes */
    PROCESS_STRINGS_FEW = 64,    /* argv and env entries stored inline */
    PROCESS_FILTER_MAX = 4096,   /* BPF_MAXINSNS */
    PROCESS_APPARMOR_MAX = 256,
};

struct sock_filter;

struct process {
    /* given; borrowed until process__take_strings() */
    const char **argv;
    const char **env; /* then with free slots behind the last for HOME, PATH and TERM */
    size_t n_argv, n_env;
    const char *cwd, *user;
    const char *apparmor; /* profile; "" = none */
    const uint32_t *extra_groups;
    size_t n_extra_groups;
    const char *const *group_names; /* looked up in the container's own /etc/group */
    size_t n_group_names;
    uint64_t capabilities;
    bool no_new_privs;
    bool tty;
    uint32_t first_id;          /* of its user namespace (runtime/linux/userns.h); 0: none */
    int userns;                 /* valid with first_id */
    struct sock_filter *filter; /* seccomp; n_filter 0: none, or loaded */
    size_t n_filter;
    int stdio[3];             /* -1 = not yet known */
    int keep[LIMIT_KEEP_FDS]; /* inherited as descriptors 3 and up */
    size_t n_keep;
    int status_fd, go_fd; /* the child's ends; see struct container_process */

    /* worked out in the child */
    struct user_identity who;
    char path[PATH_MAX];
    char home[USER_HOME_MAX + 8];
    const char *few[PROCESS_STRINGS_FEW]; /* inline storage for a short argv and env */
    const char **strings; /* room for all of them, process__strings_room(); NULL: FEW, or mapped */
};

/* Borrows ARGV and ENV. */
must_use int process__init(struct process *p, const char **argv, size_t n_argv, const char **env,
                           size_t n_env, struct err *err);

/* Selects the descriptors of FDS that the program inherits. */
must_use int process__keep(struct process *p, const int32_t *keep, size_t n_keep, const int *fds,
                           size_t n_fds, struct err *err);

size_t process__strings_room(size_t n_argv, size_t n_env); /* bytes */
/* Reads a seccomp filter from FD into a static buffer, valid until the next call. */
must_use int confine__read_filter(struct process *p, int fd, struct err *err);

/* --- child only, from here on --- */

/* Make the arrays that execve needs; the strings stay where they are. */
must_use int process__take_strings(struct process *p, struct err *err);

/* The value of NAME in the environment; NULL = not there. */
const char *process__env(const struct process *p, const char *name);
/* Complete the environment: HOME from the user, PATH and TERM when missing. */
void process__complete_env(struct process *p);

must_use int identity__lookup(struct process *p, int root, struct err *err);
/* User namespace, bounding set, groups, uid, capabilities, no_new_privs. Loads the filter when no_new_privs is off;
 * else CAP_SYS_ADMIN may stay permitted until identity__filter(). */
must_use int identity__switch(struct process *p, struct err *err);
/* Loads the filter if there is one, once. Then it has no more capabilities than the workload. */
must_use int identity__filter(struct process *p, struct err *err);

must_use int confine__keyring(struct err *err);
/* Sets the profile for the next exec, also in forks. Needs the host's /proc. */
must_use int confine__apparmor(const struct process *p, struct err *err);
must_use int confine__filter(struct process *p, struct err *err); /* for identity__filter() */
bool confine__lets(const struct process *p, int call); /* true if the filter allows CALL */
/* Returns false if a tenant's filter forbids UID because it is reserved for micro-VMs. */
bool confine__lets_user(const struct process *p, uid_t uid);
/* Would the filter let this process fork, and its child begin a session? */
bool confine__lets_fork(const struct process *p);

must_use int stdio__install(struct process *p, struct err *err);
/* Moves the inherited descriptors to 3 and up, relocating LAST_WORD_FD if needed. */
must_use int stdio__install_kept(struct process *p, int *last_word_fd, struct err *err);
/* A session of its own, on the terminal if there is one. */
must_use int stdio__lead_session(const struct process *p, struct err *err);

/* chdir to the working directory and prove that it lies below the root. */
must_use int program__enter_cwd(const struct process *p, struct err *err);
must_use int program__find(struct process *p, struct err *err);
/* Does not return when it succeeds. */
int program__exec(const struct process *p, struct err *err);

/* Fork the workload and stay as pid 1. Returns in the workload only. */
must_use int init__split(struct process *p, struct err *err);

#endif
