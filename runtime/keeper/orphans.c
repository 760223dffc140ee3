// SPDX-License-Identifier: Apache-2.0
/* Reaps unexpected children. A container can create them with CLONE_PARENT or by making the keeper its tracer, and
 * cannot exit until they are reaped. */
#include <errno.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/fd.h"
#include "reap.h"
#include "runtime/container/handover.h"

enum { REAP_DELAY_MS = 50 }; /* a container can cause SIGCHLD at any rate */

static void schedule_reap(struct keeper *k) {
    k->strays_ms = k->now_ms + REAP_DELAY_MS;
    loop_events(&k->loop, &k->children, 0);
}

static void on_child(struct loop_source *s, uint32_t) {
    struct signalfd_siginfo info;
    (void) !read(s->fd, &info, sizeof info);
    schedule_reap(container_of(s, struct keeper, children));
}

int keeper__orphans_init(struct keeper *k) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    (void) sigprocmask(SIG_BLOCK, &set, NULL);
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    int r = fd < 0 ? -errno : loop_add(&k->loop, &k->children, fd, 0, on_child);
    if (r < 0)
        fd_close(&fd);
    else
        schedule_reap(k); /* children inherited across a re-exec */
    return r;
}

static bool pid_belongs_to_exec(const struct exec *e, pid_t pid) {
    const struct container_process *p = &e->process;
    return (e->pidfd.ready && p->pid == pid) || (p->handover && p->handover->pid == pid) ||
           (e->relay.ready && e->relay_pid == pid);
}

static bool pid_has_exit_handler(struct keeper *k, pid_t pid) {
    for (size_t i = 0; i < array_len(k->execs); i++)
        list_each (it, &k->execs[i])
            if (pid_belongs_to_exec(list_entry(it, struct exec, place.node), pid)) return true;
    return keeper__pid_lives(k, pid) || (k->hold.child_pidfd.ready && k->hold.child == pid);
}

/* A zombie with its own exit handler is left to that handler. Until it is reaped, waitid() reports no later zombie. */
static int reap_unless_watched(void *ctx, const struct reaped *dead) {
    if (pid_has_exit_handler(ctx, dead->pid)) return -EBUSY;
    reap_plain(dead->pid);
    return 0;
}

void keeper__reap_orphans_if_due(struct keeper *k) {
    if (k->now_ms < k->strays_ms) return;
    if (reap_all(reap_unless_watched, k) < 0) {
        schedule_reap(k);
        return;
    }
    k->strays_ms = INT64_MAX;
    loop_events(&k->loop, &k->children, EPOLLIN);
}
