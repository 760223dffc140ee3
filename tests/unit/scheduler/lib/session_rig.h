// SPDX-License-Identifier: Apache-2.0
/* The sessions of a scheduler. The bus and the log are played: what is proposed is counted. */
#ifndef TEST_SESSION_RIG_H
#define TEST_SESSION_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/core/sched.h"
#include "scheduler/session/view.h"

struct bus_conn {
    struct bus_peer peer;
    size_t queued;
};
struct bus_stream {
    struct bus_conn conn;
    const struct bus_stream_ops *ops;
    void *ctx;
    int failed;
    bool full;               /* it has no credit */
    unsigned sets, answers;  /* that it was sent */
    unsigned members;        /* the same */
    unsigned sets_at_answer; /* when the last one came */
    uint64_t last_idx;       /* as that has it */
};

struct session_rig {
    struct sched sched;
    uv_loop_t loop;
    struct agents *agents;
    unsigned events;
    size_t statuses;        /* in the last entry that has some */
    unsigned proposed[512]; /* of each kind of entry */
    sched_cb raised;        /* waits for the log */
    void *raised_ctx;
    bool applies; /* what is proposed alone is applied, though its proposer hears that it was not */
    Orlop__Inventory says; /* of the next Hello */
    sched_cb synced;       /* the same */
    void *synced_ctx;
    sched_cb up; /* the same */
    bool takes_up, takes_register, confirms;
    sched_cb registered; /* the same, of the first such entry */
    void *registered_ctx;
    void (*confirmed)(void *ctx, int status);
    void *confirmed_ctx;
    enum view_news news;     /* for each node */
    const struct node *own;  /* but this one has news of its own */
    size_t set_bytes;        /* that stay in the queue of its connection */
    struct bus_stream asked; /* of a node, last */
};
extern struct session_rig f;

int setup(void **state);
int teardown(void **state);
void apply_one(Orlop__Entry__WhatCase what, void *body);
void hello(struct bus_stream *s, const char *node, Orlop__Version *acked);
void close_stream(struct bus_stream *s);
void sync_node(const char *node);
void say(struct bus_stream *s, Orlop__AgentUp__WhatCase what, void *body);
/* NODE, which is up, has a new session S. It reports a task that is not its own. */
void begin_session_of(struct bus_stream *s, const char *node);
void sync_is_applied(void);

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

#endif
