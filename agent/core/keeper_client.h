// SPDX-License-Identifier: Apache-2.0
/* The agent's client for the keeper (container monitor). It reconnects forever, and lists the containers after each
 * connect. Requests lost in a disconnect are not retried: the reconciler recovers from the next list, and each exec
 * gets `closed`.
 * Event loop only; callbacks are never synchronous. Exec and attach return -EAGAIN while KLINK_QUEUE_MAX packets are
 * queued. */
#ifndef ORLOP_AGENT_CORE_KEEPER_CLIENT_H
#define ORLOP_AGENT_CORE_KEEPER_CLIENT_H

#include <errno.h>
#include <stdint.h>
#include <uv.h>

#include "keeper.pb-c.h"
#include "proto/base/err.h"

enum {
    KLINK_QUEUE_MAX = 4096,
    KLINK_LIST_MAX = 100000,
    KLINK_RETRY_MIN_MS = 50,
    KLINK_RETRY_MAX_MS = 1000
};

struct klink;

/* A substitute exec (to enter a micro-VM), with one descriptor appended to the caller's. */
struct klink_way {
    Orlop__KeeperExec exec;
    int fd;     /* closed when it was sent */
    int32_t at; /* FD's index among the descriptors that are sent */
    char user[32];
};

struct klink_ops {
    /* The whole list; entries are borrowed. The connection is up from here on. */
    void (*listed)(void *ctx, Orlop__SandboxEntry *const *entries, size_t n);
    void (*lost)(void *ctx, const struct err *why); /* after `listed`, or instead of it */
    void (*started)(void *ctx, const Orlop__SandboxEntry *e);
    void (*start_failed)(void *ctx, const char *task, uint32_t attempt,
                         const Orlop__KeeperFailure *f);
    void (*exited)(void *ctx, const Orlop__SandboxEntry *e);
    void (*closed)(void *ctx, const char *task);
    /* The app of TASK, with its tenant; borrowed until return. */
    const char *(*app)(void *ctx, const char *task);
    /* May rewrite E, which has N_FDS descriptors. Returns 0 to send E unchanged, 1 to send *RET. */
    int (*way)(void *ctx, const Orlop__KeeperExec *e, size_t n_fds, struct klink_way *ret);
};

must_use int klink_new(uv_loop_t *loop, const char *socket, const struct klink_ops *ops, void *ctx,
                       struct klink **ret);
void klink_close(struct klink *k); /* frees K; not from one of its callbacks */

uint64_t klink_losses(const struct klink *k); /* how often `lost` was called */

/* All requests can fail with -ENOTCONN (nothing was sent), -EAGAIN or -ENOMEM. */
must_use int klink_list(struct klink *k);
/* FDS are borrowed. Answer: started or start_failed. */
must_use int klink_start(struct klink *k, Orlop__SandboxSpec *spec, const int *fds, size_t n_fds);
must_use int klink_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt,
                          int signal);
/* Kills TASK and makes the keeper reject later starts. Response: `closed`. */
must_use int klink_close_task(struct klink *k, const char *task);

/* Called exactly once if the request returned 0. STATUS is 0, the keeper's negative errno, or -ECONNRESET. */
typedef void (*klink_done_cb)(void *ctx, int status);
/* Deletes the keeper's records of a task that has exited and is closed. */
must_use int klink_forget(struct klink *k, const char *task, klink_done_cb cb, void *ctx);

/* Callbacks of an exec or attach. */
struct klink_exec_ops {
    /* Optional. The callee owns MASTER, the pty master, which is -1 without a tty. */
    void (*started)(void *ctx, int32_t pid, int master);
    /* The final callback. WAIT_STATUS is valid if STATUS is 0. Otherwise the process did not start (see ERR), or was
     * killed because the keeper was lost (-ECONNRESET). */
    void (*closed)(void *ctx, int status, int32_t wait_status, const struct err *err);
    /* Optional. Replaces `closed` if the program was not found (-ENOENT) or is not executable. */
    void (*no_program)(void *ctx, int status, const struct err *err);
};
/* True if STATUS means that the keeper was lost or busy, so the exec can be retried. */
static inline bool klink_exec_is_retryable(int status) {
    return status == -ECONNRESET || status == -EBUSY;
}
must_use int klink_exec(struct klink *k, Orlop__KeeperExec *e, const int *fds, size_t n_fds,
                        const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec);
/* Attaches E's pipes to the output of a container's main process. Calls `started` with its terminal, stdin pipe or
 * -1, or `closed` on failure. */
must_use int klink_attach(struct klink *k, Orlop__KeeperAttach *e, const int *fds, size_t n_fds,
                          const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_attach);
/* Forward a client's signal to an exec or a main process. One is in flight at a time, and queued duplicates are
 * merged. */
must_use int klink_exec_signal(struct klink *k, uint64_t exec, int signal);
must_use int klink_pass_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt,
                               int signal);
/* Kills the process and suppresses further callbacks. */
void klink_exec_abandon(struct klink *k, uint64_t exec);
/* Suppresses further callbacks and leaves the process running. */
void klink_exec_leave(struct klink *k, uint64_t exec);

#endif
