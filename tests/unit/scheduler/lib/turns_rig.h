// SPDX-License-Identifier: Apache-2.0
/* A scheduler without log and bus. Its one client is played, and what is dear is counted. */
#ifndef TEST_TURNS_RIG_H
#define TEST_TURNS_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/loop.h"
#include "tenancy.h"

extern uv_loop_t loop;
extern struct sched sched;

struct seen {
    const struct bus_stream_ops *ops;
    void *ctx;
    unsigned answers, looks, compared;
    int code;         /* of the last failure */
    sched_cb applied; /* of the last proposal, with CTX */
    time_t spent_s;   /* of the processor, beside what was */
};
extern struct seen seen;

extern struct bus_stream *const client;

extern size_t *logs_asked; /* NULL: no node is connected */

/* The scheduler takes over the state of F, in which acme and globex have a shop each, as has nobody. */
void start(struct fixture *f, uint32_t acmes_replicas);
int teardown(void **state);
void apply_one(Orlop__Entry__WhatCase what, void *body);
void close_client(void);

#endif
