// SPDX-License-Identifier: Apache-2.0
/* The build sandbox. Buildah runs as pid 1 in new namespaces with a restricted root (sandbox_root.h), so its processes and
 * mounts end with it. `orlop build --as-room NETWORK DIR PROGRAM ARGS...` is the intermediate process. Both are
 * killed when the client exits. */
#ifndef ORLOP_CLI_BUILD_BUILD_SANDBOX_H
#define ORLOP_CLI_BUILD_BUILD_SANDBOX_H

#include <stddef.h>
#include <sys/types.h>

#include "progress.h"
#include "proto/base/err.h"
#include "proto/base/str.h"

/* Content of DIR/resolv.conf: the DNS server of slirp4netns. */
#define BUILD_SANDBOX_RESOLVER "nameserver 10.0.2.3\n"
#define BUILD_SANDBOX_FLAG "--as-room"
#define BUILD_SANDBOX_OUTER_FLAG "--as-outer-sandbox"

struct build_sandbox {
    const char *network; /* "default": build_net.h; "host"; "none" */
    const char *dir; /* Buildah runs in DIR/empty, as it sometimes reads its working directory */
    const char *own; /* TMPDIR, which holds cache mounts */
    bool quiet;      /* show output only on failure */
    int piped;       /* memfd with the piped secrets (piped_secret.h) */
    struct build_progress *progress;
};

enum { BUILD_SANDBOX_LINE_MAX = 4096 };

/* Runs PROGRAM with ENV added to the environment. Output goes to stderr, except a final "Error: ..." line, which
 * goes to RET_ERROR, as does a death by a signal. Returns the exit code. A setup error is printed and leaves RET_ERROR empty.
 * Kills PROGRAM and returns -ENOSPC once the disk has less than DISK_IMAGE_RESERVE_BYTES free. */
must_use int build_sandbox_run(const struct build_sandbox *room, const char *program,
                               const struct strv *args, const struct strv *env,
                               char ret_error[static BUILD_SANDBOX_LINE_MAX]);

/* A build without root has a second sandbox around its whole process. That one has the default network, and enters a cgroup
 * and a user namespace. */
struct outer_sandbox {
    const char *dir;
    const char *cgroup_parent, *cgroup;
    int input, control; /* become descriptors 0 and 3 of the program */
    int userns;
};

/* Starts this program with ARGV in the sandbox. The caller reaps *RET. */
must_use int build_sandbox_start_outer(const struct outer_sandbox *how, const char *const argv[],
                                       pid_t *ret, struct err *err);

/* The exit code for the result of program_wait(). The sandbox's processes pass on a signal as 128 + N. */
int build_sandbox_exit_code(int status);
/* False unless EXIT_CODE stands for a signal. */
bool build_sandbox_describe_kill(int exit_code, char ret[static BUILD_SANDBOX_LINE_MAX]);

/* Entry points of the intermediate process. They return an exit code. */
int build_sandbox_main(int argc, char **argv);
int build_sandbox_outer_main(int argc, char **argv);

#endif
