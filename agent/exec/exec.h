// SPDX-License-Identifier: Apache-2.0
/* Exec, attach and copy sessions: streams a process's I/O over RPC, with its exit code last. Event loop only.
 * The keeper starts the process; the session owns its pipes or terminal master. An exec is killed when the client
 * disconnects or the agent loses the keeper.
 * Tenants and non-tenants each get EXECS_MAX sessions, and one tenant EXECS_TENANT_MAX. Both directions are
 * flow-controlled. Above 32 MiB of buffered input in total, the session with the most is closed. */
#ifndef ORLOP_AGENT_EXEC_EXEC_H
#define ORLOP_AGENT_EXEC_EXEC_H

#include <uv.h>

#include "agent/core/keeper_client.h"
#include "api.pb-c.h"
#include "proto/base/err.h"
#include "proto/bus/bus.h"
#include "proto/codec/arena.h"

enum { EXECS_MAX = 256, EXECS_TENANT_MAX = 32 };

/* Where the files of a container are. */
struct copy_files {
    bool machine; /* a running micro-VM: the guest does the copy */
    int32_t pid;  /* 0 if not running */
    uint64_t start_ticks;
};

/* The callback owns ROOT. A negative ROOT is an errno, explained by ERR. */
typedef void (*copy_root_cb)(void *ctx, int root, const struct err *err);

struct execs_ops {
    const char *(*app)(void *ctx, const char *task); /* "<tenant>@<app>"; "": not known */
    /* Fills EXEC for REQ->task: task, its environment (without REQ->env), default user and cwd, capabilities and
     * no_new_privs. Strings live in ARENA or until control returns to the loop. *RET_SECCOMP is a memfd that the
     * session closes, or -1. */
    int (*resolve)(void *ctx, const Orlop__ExecRequest *req, struct arena *arena,
                   Orlop__KeeperExec *exec, int *ret_seccomp, struct err *err);
    /* Returns 0 if TASK is running, or (*RET_AWAITS) will start once a client attaches. */
    int (*look)(void *ctx, const char *task, bool *ret_awaits, struct err *err);
    void (*client_came)(void *ctx, const char *task); /* a client attached to a waiting task */
    void (*signal)(void *ctx, const char *task, int signal);
    int (*files)(void *ctx, const char *task, struct copy_files *ret, struct err *err);
    /* Opens the root directory of a running container. Any thread. */
    int (*open_root)(const struct copy_files *f, struct err *err);
    /* Mounts that of a stopped one, and calls CB later. REQ stays valid until then. */
    void (*mount_root)(void *ctx, const Orlop__CopyRequest *req, copy_root_cb cb, void *cb_ctx);
};

struct execs;

must_use int execs_new(uv_loop_t *loop, struct klink *klink, const struct execs_ops *ops, void *ctx,
                       struct execs **ret);

/* Serve an opened stream of the method EXEC. */
void execs_handle_request(struct execs *x, struct bus_stream *s, const uint8_t *body, size_t len);

/* Serves ATTACH. The container's process keeps running when the client leaves. */
void attach_handle_request(struct execs *x, struct bus_stream *s, const uint8_t *body, size_t len);
/* Returns stdio pipe ends for starting TASK, owned by the caller; stdin is -1 without WITH_STDIN. -EAGAIN: no client
 * is attached yet. */
must_use int attach_create_stdio_for_start(struct execs *x, const char *task, bool with_stdin,
                                           int ret[static 3]);
/* Call after sending that START to the keeper. */
void attach_on_container_started(struct execs *x, const char *task, bool tty);

/* Serves COPY: reads or writes container files as a tar stream. */
void copy_handle_request(struct execs *x, struct bus_stream *s, const uint8_t *body, size_t len);

/* Kill all (the clients get ESHUTDOWN); X frees itself in the loop turns that follow. Before
 * klink_close and bus_close. */
void execs_close(struct execs *x);

#endif
