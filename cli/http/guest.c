// SPDX-License-Identifier: Apache-2.0
#include "guest.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/confine/confine.h"
#include "runtime/container/cgroup.h"
#include "worker.h"

enum { LISTENER = 3 };

static int join(const char *parent, const char *name, struct err *err) {
    int fds[CGROUP_JOIN_MAX], n = cgroup_open_tasks(parent, name, fds), r = n < 0 ? n : 0;
    for (int i = 0; i < n; i++) {
        if (r == 0) r = fd_write_all(fds[i], "0", 1);
        fd_close(&fds[i]);
    }
    auto_fd int v2 = cgroup_open_v2(parent, name);
    if (r == 0 && v2 != -ENOENT) r = v2 < 0 ? v2 : fd_write_file(v2, "cgroup.procs", "0");
    return r < 0 ? err_set(err, r, "join cgroup %s/%s", parent, name) : 0;
}

int guest_main(int argc, char *argv[]) {
    struct err err = {0};
    log_init("http");
    mem_be_thrifty();
    (void) signal(SIGPIPE, SIG_IGN);
    int r = argc == 1 || argc == 3 ? 0 : err_say(&err, -EINVAL, "--for is for the agent");
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) < 0) r = err_set(&err, -errno, "tie processes");
    if (r == 0 && argc == 3) r = join(argv[1], argv[2], &err);
    if (r == 0) r = worker_confine(argv[0], &err);
    if (r == 0) r = worker_run(LISTENER, -1, "ipc:///" CONFINE_SOCKET, &err);
    if (r < 0) log_error("http.worker", "err=\"%s\"", err.text);
    _exit(r < 0 ? EXIT_FAILURE : EXIT_SUCCESS); /* threads go with it */
}
