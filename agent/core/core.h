// SPDX-License-Identifier: Apache-2.0
/* agent/core/core.h - what every part of the agent stands on: the store, the tasks, their events.
 *
 * Role     core_event() is the only way into the reconciler, core_ops.perform the only way out. Knows
 *          none of the parts: each is given this, the parts that it calls, and callbacks for the others.
 * Thread   [loop]
 * Owns     the reconciler with the rows of the tasks, and the queue in front of it. Borrows store and writer.
 */
#ifndef ORLOP_AGENT_CORE_CORE_H
#define ORLOP_AGENT_CORE_CORE_H

#include <uv.h>

#include "agent/core/threads.h"
#include "agent/core/writer.h"
#include "agent/prepare/prepare_task.h"
#include "agent/reconcile/reconcile.h"
#include "agent/store/store.h"
#include "runtime/base/list.h"
#include "runtime/base/paths.h"

enum core_stop {
    CORE_RUNS,
    CORE_LEAVES, /* SIGTERM: everything else lives on */
    CORE_HALTS,  /* SIGUSR1: sandboxes end, nothing of ours stays in the kernel */
};

/* threads.h */
enum core_work {
    CORE_TASKS,
    CORE_REMOVALS,
    CORE_LOOKS,
    CORE_WALKS,
    CORE_SNAPSHOTS,
    CORE_MOMENTS,
    CORE_WORKS
};

struct core_ops {
    void (*perform)(void *ctx, const struct rec_action *action);
    /* All events are handled: what waits for something to change may look. */
    void (*settled)(void *ctx);
};

struct core {
    uv_loop_t *loop;
    struct paths paths;
    struct astore *store;
    struct writer *writer;
    char node[ASTORE_NODE_MAX + 1]; /* what this machine is called */
    struct host_ip
        address; /* by which other machines reach it; none: there are none, or it is unknown */
    int64_t
        cert_until_s; /* when this node's certificate expires; 0: it does not, or there is none */
    const char *microvms, *no_microvms; /* as Inventory says it */
    bool limits_disk;
    uint8_t wireguard_key[32]; /* the public one; zeros: it has no WireGuard, or is in no cluster */

    struct rec rec;
    size_t jobs; /* pool jobs under way */
    struct threads threads[CORE_WORKS];
    enum core_stop stop;

    const struct core_ops *ops;
    void *ctx;
    struct rec_actions actions;
    struct list events;
    bool stepping;
    uv_timer_t tick;
};

/* Loop, paths, store and writer are set; without a name the store's is taken. */
void core_init(struct core *c, const struct core_ops *ops, void *ctx);
void core_fini(struct core *c);

/* Feed the reconciler; EV and what it points to are copied. Never fails: without memory the process
 * ends and the next one learns the same from store and keeper. */
void core_event(struct core *c, const struct rec_event *ev);
void core_task_event(struct core *c, enum rec_event_kind kind, const char *task);
void core_entry_event(struct core *c, enum rec_event_kind kind, const struct rec_entry *e);

/* The app of the task ID, "<tenant>@<app>"; "": it is not known. Borrowed until return to the loop. */
char *core_app_of(const struct core *c, const char *id);

/* A job in the pool, counted: the process does not end before AFTER, which lowers `jobs`. OF: an app's or a
 * volume's full name, "" for what is nobody's. W's `data` is taken. */
void core_queue(struct core *c, enum core_work kind, const char *of, uv_work_t *w, uv_work_cb run,
                uv_after_work_cb after);
void core_init_threads(struct core *c);

/* Say why and end the process: what must survive is not in it. */
_Noreturn void core_fatal(const char *what, int code);
/* P, or the end of the process: without memory for a job it is of no use. */
void *core_must(void *p);

#endif
