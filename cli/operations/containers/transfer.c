// SPDX-License-Identifier: Apache-2.0
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/os.h"
#include "runtime/fs/tree.h"

static int warn_skipped(size_t n) {
    tree_warn_skipped(n, STDERR_FILENO);
    return EXIT_OK;
}

static int write_path_as_tar(const char *path, int top, int out) {
    char name[TREE_NAME_MAX];
    struct err err = {0};
    size_t left_out;
    const struct tree_pack how = {.top = top, .name = tree_base_name(path, name), .out = out};
    int r = tree_pack(&how, &left_out, &err);
    if (r == -EPIPE) return EXIT_OK; /* the other end has printed the error */
    return r < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : warn_skipped(left_out);
}

static int extract_tar_to_path(const char *from, const char *path, bool owners, int in) {
    char name[TREE_NAME_MAX];
    struct err err = {0};
    size_t left_out;
    const struct tree_unpack how = {
        .in = in, .root = -1, .to = path, .name = tree_base_name(from, name), .owners = owners};
    int r = tree_unpack(&how, &left_out, &err);
    if (r == -ENODATA) return EXIT_FAILED; /* the other end has printed the error */
    return r < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : warn_skipped(left_out);
}

static int relay_tar_stream(const char *from, int in, int out) {
    struct err err = {0};
    int r = tree_forward_validated_tar(in, out, from, &err);
    if (r == -ENODATA || r == -EPIPE) return EXIT_FAILED; /* that end printed the error */
    return r < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : EXIT_OK;
}

/* *RET_CHILD is the child's end of the pipe in the child, and -1 in the parent. */
static int fork_with_pipe(bool child_writes, struct transfer *ret, int *ret_child) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    fflush(NULL);
    ret->pid = fork();
    if (ret->pid < 0) return cli_fail(EXIT_FAILED, "fork: %s", err_text(errno));
    bool child = ret->pid == 0;
    int mine = child == child_writes ? 1 : 0;
    fd_close(&ends[!mine]);
    *ret_child = child ? ends[mine] : -1;
    ret->fd = child ? -1 : ends[mine];
    return 0;
}

int transfer_spawn_tar_packer(const char *path, bool follow, struct transfer *ret) {
    bool itself = !follow && !str_ends(path, "/");
    auto_fd int top = open(path, OS_OPEN_HANDLE | O_CLOEXEC | (itself ? O_NOFOLLOW : 0));
    if (top < 0) return cli_fail(EXIT_FAILED, "%s: %s", path, err_text(errno));
    int out, r = fork_with_pipe(true, ret, &out);
    if (!r && out >= 0) _exit(write_path_as_tar(path, top, out));
    return r;
}

int transfer_spawn_tar_extractor(const char *from, const char *path, bool owners,
                                 struct transfer *ret) {
    int in, r = fork_with_pipe(false, ret, &in);
    if (!r && in >= 0) _exit(extract_tar_to_path(from, path, owners, in));
    return r;
}

int transfer_spawn_tar_relay(const char *from, int in, struct transfer *ret) {
    int out, r = fork_with_pipe(true, ret, &out);
    if (!r && out >= 0) _exit(relay_tar_stream(from, in, out));
    return r;
}

int transfer_close_and_wait(struct transfer *t) {
    int status = 0;
    fd_close(&t->fd);
    while (t->pid > 0 && waitpid(t->pid, &status, 0) < 0 && errno == EINTR) continue;
    t->pid = 0;
    /* SIGPIPE follows from a failure at the other end, which has been reported. */
    if (WIFSIGNALED(status) && WTERMSIG(status) != SIGPIPE)
        return cli_fail(EXIT_FAILED, "the copy was killed by signal %d", WTERMSIG(status));
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
}
