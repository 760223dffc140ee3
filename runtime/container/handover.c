// SPDX-License-Identifier: Apache-2.0
#include "handover.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "container.h"
#include "proto/base/fd.h"
#include "proto/platform/sys.h"

struct handover *handover_open(void) {
    void *page = mmap(NULL, sizeof(struct handover), PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return page == MAP_FAILED ? NULL : page;
}

int handover_keep(struct handover *h) {
    return madvise(h, sizeof *h, MADV_DONTFORK) < 0 ? -errno : 0;
}

/* By clone, not clone3, which the sandbox's filter refuses. The kernel writes the pid: one that is
 * killed right after the clone has told it, too. */
int handover_leave(struct handover *h) {
    int r = handover_keep(h);
    if (r < 0) return r;
    pid_t pid = sys_clone(CLONE_PARENT | CLONE_PARENT_SETTID, &h->pid);
    if (pid > 0) _exit(0);
    return pid;
}

bool container_exec_next(struct container_process *p) {
    if (!p->handover) return false;
    pid_t pid = p->handover->pid;
    (void) munmap(p->handover, sizeof *p->handover);
    p->handover = NULL;
    fd_close(&p->pidfd);
    if (pid == 0) return false;
    p->pid = pid;
    p->pidfd = sys_pidfd_open(pid, 0); /* our child, and not reaped: nobody else's pid */
    if (p->pidfd < 0) (void) kill(pid, SIGKILL);
    return p->pidfd >= 0;
}

void container_exec_undo(struct container_process *p) {
    do {
        if (p->pidfd < 0) continue;
        (void) sys_pidfd_send_signal(p->pidfd, SIGKILL);
        (void) !waitpid(p->pid, NULL, 0); /* a moment */
    } while (container_exec_next(p));
    fd_close(&p->pidfd);
    fd_close(&p->status_fd);
}
