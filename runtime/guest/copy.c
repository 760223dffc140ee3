// SPDX-License-Identifier: Apache-2.0
#include "copy.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/fs/tree.h"

enum { ROOT = 3 }; /* the first descriptor after stderr */

static int run_copy(const Orlop__KeeperCopy *c) {
    const struct tree_copy how = {.path = c->path,
                                  .write = c->write,
                                  .follow = c->follow,
                                  .one_mount = c->one_mount,
                                  .into = c->into,
                                  .owners = c->owners,
                                  .changes = c->changes};
    struct err err = {0};
    size_t left_out = 0;
    int r = tree_copy(&how, ROOT, c->write ? 0 : 1, &left_out, &err);
    if (r >= 0) tree_warn_skipped(left_out, 2);
    /* If the peer stopped sending or reading, it has reported the error itself. */
    bool already_reported = r == -EPIPE || (r == -ENODATA && !c->into);
    if (r < 0 && !already_reported) dprintf(2, "orlop: %s\n", err.text);
    return r < 0;
}

/* The child keeps only its stdio and the root descriptor, so that it holds no other pipe open. */
[[noreturn]] static void run_child(const Orlop__KeeperCopy *c, int root,
                                   const int stdio[static 3]) {
    bool ready = true;
    for (int i = 0; i < ROOT; i++) ready = ready && dup2(stdio[i], i) == i;
    ready = ready && dup2(root, ROOT) == ROOT && sys_close_range(ROOT + 1, ~0U, 0) == 0;
    if (ready && c->sync) sync();
    _exit(!ready ? 1 : c->sync ? 0 : run_copy(c));
}

int copy_spawn_process(const Orlop__KeeperCopy *c, pid_t workload, const int stdio[static 3],
                       struct container_process *ret, struct err *err) {
    char path[48];
    snprintf(path, sizeof path, "/proc/%d/root", workload);
    auto_fd int root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0) return err_set(err, -errno, "cannot access the workload's files");
    /* The copy sends no start report, so its status descriptor is at EOF from the start. */
    auto_fd int status = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (status < 0) return err_set(err, -errno, "cannot open /dev/null");
    pid_t pid = fork();
    if (pid == 0) run_child(c, root, stdio);
    if (pid < 0) return err_set(err, -errno, "cannot fork");
    int pidfd = sys_pidfd_open(pid, 0); /* only this process reaps the child */
    if (pidfd < 0) {
        (void) kill(pid, SIGKILL);
        (void) !waitpid(pid, NULL, 0);
        return err_set(err, pidfd, "cannot watch the copy process");
    }
    *ret = (struct container_process){
        .pid = pid, .pidfd = pidfd, .status_fd = steal_fd(&status), .go_fd = -1, .master = -1};
    return 0;
}
