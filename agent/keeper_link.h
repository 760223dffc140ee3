// SPDX-License-Identifier: Apache-2.0
/* agent/keeper_link.h - the standing connection to the keeper.
 *
 * Role     connects to keeper.sock for ever, asks for the list after each connect, turns messages
 *          into callbacks. What was not answered when the keeper went away is not repeated here:
 *          the next list tells reconcile, and every exec gets `closed`.
 * Thread   [loop]; callbacks never run inside a call of this header.
 * Owns     the socket, requests in flight, packets that did not fit into the socket (with
 *          duplicates of their descriptors).
 * Limits   no exec or attach while KLINK_QUEUE_MAX packets wait (-EAGAIN).
 */
#ifndef ORLOP_AGENT_KEEPER_LINK_H
#define ORLOP_AGENT_KEEPER_LINK_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "keeper.pb-c.h"
#include "runtime/base/err.h"

enum {
    KLINK_QUEUE_MAX = 4096,
    KLINK_LIST_MAX = 100000,
    KLINK_RETRY_MIN_MS = 50,
    KLINK_RETRY_MAX_MS = 1000
};

struct klink;

/* Another exec in place of one, with a descriptor behind the caller's. */
struct klink_way {
    Orlop__KeeperExec exec;
    int fd; /* closed when it was sent */
    int32_t at;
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
    char *(*app)(void *ctx, const char *task);
    /* How E, which has N_FDS descriptors, gets into its task. 0: as it is. 1: by *RET. */
    int (*way)(void *ctx, const Orlop__KeeperExec *e, size_t n_fds, struct klink_way *ret);
};

must_use int klink_new(uv_loop_t *loop, const char *socket, const struct klink_ops *ops, void *ctx,
                       struct klink **ret);
void klink_close(struct klink *k); /* no callback after it; freed in a later loop turn */

bool klink_knows_groups(const struct klink *k); /* as the last list said */
uint64_t klink_losses(const struct klink *k);   /* how often `lost` was called */

/* All of these: -ENOTCONN while it is down (nothing happens then), -EAGAIN, -ENOMEM. */
must_use int klink_list(struct klink *k);
/* FDS are borrowed. Answer: started or start_failed. */
must_use int klink_start(struct klink *k, Orlop__SandboxSpec *spec, const int *fds, size_t n_fds);
must_use int klink_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt,
                          int signal);
must_use int klink_close_task(struct klink *k, const char *task);

/* STATUS 0, or a negative errno of the keeper's, or -ECONNRESET. Exactly once when 0 was returned.
 */
typedef void (*klink_done_cb)(void *ctx, int status);
must_use int klink_forget(struct klink *k, const char *task, klink_done_cb cb, void *ctx);

/* One more process in a sandbox. */
struct klink_exec_ops {
    /* MASTER: the pty with tty, the callee's; else -1. NULL allowed. */
    void (*started)(void *ctx, int32_t pid, int master);
    /* The last callback. WAIT_STATUS is valid when STATUS is 0; else it did not start (negative
     * errno, sentence in ERR) or the keeper was lost (-ECONNRESET: it was killed). */
    void (*closed)(void *ctx, int status, int32_t wait_status, const struct err *err);
    /* May be NULL. The last callback in place of closed, when all was there but the program: it was
     * not found (-ENOENT) or cannot be executed. */
    void (*no_program)(void *ctx, int status, const struct err *err);
};
/* STATUS of `closed` says nothing of the process or its task: it may be tried again. */
static inline bool klink_exec_had_no_place(int status) {
    return status == -ECONNRESET || status == -EBUSY;
}
must_use int klink_exec(struct klink *k, Orlop__KeeperExec *e, const int *fds, size_t n_fds,
                        const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec);
/* A client at TASK's own process: E's pipes get its output. Answer: started, with its terminal or the
 * end of the pipe that it reads (-1: neither), or closed: it was refused. */
must_use int klink_attach(struct klink *k, Orlop__KeeperAttach *e, const int *fds, size_t n_fds,
                          const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_attach);
/* A client's signals, to an exec and to a task's own process. One is under way at a time; of those that wait the same
 * ones become one, as in the kernel. */
must_use int klink_exec_signal(struct klink *k, uint64_t exec, int signal);
must_use int klink_pass_signal(struct klink *k, const char *task, uint64_t boot, uint32_t attempt,
                               int signal);
/* The caller is no longer interested: the process is killed, no callback comes. */
void klink_exec_abandon(struct klink *k, uint64_t exec);
/* The same, but the process goes on. */
void klink_exec_leave(struct klink *k, uint64_t exec);

#endif
