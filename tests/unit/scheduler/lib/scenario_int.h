// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/scenario_int.h - between the files of the scenarios: what people and the planner do
 * (scenario.c), what nodes do and what is done with them (scenario_nodes.c). */
#ifndef ORLOP_TEST_SCENARIO_INT_H
#define ORLOP_TEST_SCENARIO_INT_H

#include "scenario.h"
#include "scheduler/plan/samples.h"
#include "scheduler/session/view_shared.h"
#include "scheduler/state/state.h"
#include "tests/lib/manifest_text.h"

enum { WORDS_MAX = 32, PROPOSALS_MAX = 16 };

struct proposal { /* an EntryBatch */
    uint8_t *data;
    size_t len;
};

struct scenario {
    struct state s;
    struct buf *out;
    struct manifest_text manifest;
    uint64_t idx, requests, frozen_ack, viewed_idx;
    int64_t now_ms;
    int64_t wall_ahead_ms; /* the leader's wall clock, of now_ms */
    struct samples figures;
    uint64_t cpu_usec; /* that each replica has taken */
    uint8_t *backup;
    size_t backup_len;
    bool acks, asks, late;
    bool skip_invariants; /* for speed: the caller checks them, and has no follower */
    struct proposal proposals[PROPOSALS_MAX]; /* on their way */
    size_t n_proposals;
    struct map most_tasks;  /* by tenant */
    struct state *follower; /* NULL: there is none */
    struct map sessions;    /* by node: scenario_sessions.c, as are the next two */
    struct view_shared views;
    uint64_t views_inc;
};

/* scenario.c */
void scenario__init(struct scenario *sc, struct buf *out); /* SC must be zeroed */
void scenario__fini(struct scenario *sc);
struct task *scenario__task(const struct scenario *sc, const char *name); /* or its id */
void scenario__lines(struct scenario *sc, const char *input);

/* scenario_log.c */
void scenario__commit(struct scenario *sc);
void scenario__follow(struct scenario *sc);
void scenario__unfollow(struct scenario *sc);
char *scenario__tenant(const char *full, char buf[static TENANT_NAME_MAX]); /* of "TENANT@NAME" */
void scenario__apply(struct scenario *sc, Orlop__Entry **entries, size_t n);
void scenario__apply_one(struct scenario *sc, Orlop__Entry__WhatCase what, void *body);
void scenario__request_id(struct scenario *sc, Orlop__RequestId *id);

/* scenario_periodic.c, scenario_owned.c, scenario_who.c; false: it is none of their commands. */
bool scenario__periodic(struct scenario *sc, const char **w, size_t n);
bool scenario__owned(struct scenario *sc, const char **w, size_t n);
bool scenario__who(struct scenario *sc, const char **w, size_t n);
bool scenario__save_removed(struct scenario *sc); /* false: there is nothing to save */
bool scenario__snapshot(struct scenario *sc, const char **w, size_t n); /* scenario_snapshot.c */
bool scenario__standby(struct scenario *sc, const char **w, size_t n);  /* scenario_standby.c */

/* scenario_sessions.c */
void scenario__push_views(struct scenario *sc);
void scenario__updates(struct scenario *sc);
void scenario__close_session(struct scenario *sc, const char *node);
void scenario__close_sessions(struct scenario *sc);

/* scenario_nodes.c: W are the words of a command. */
void scenario__sync(struct scenario *sc, const char **w, size_t n);
void scenario__node(struct scenario *sc, const char **w, size_t n, uint8_t store);
void scenario__label(struct scenario *sc, const char **w);
void scenario__volume(struct scenario *sc, const char **w, size_t n);
void scenario__data_rm(struct scenario *sc, const char **w);
void scenario__mode(struct scenario *sc, const char **w);
void scenario__rm(struct scenario *sc, const char **w, size_t n);
void scenario__placement(struct scenario *sc, const char **w, size_t n);
void scenario__rebalance(struct scenario *sc, bool dry_run);
void scenario__view(struct scenario *sc, const char **w, size_t n);
void scenario__down(struct scenario *sc, const char **w);
void scenario__up(struct scenario *sc, const char *name);
void scenario__say(struct scenario *sc, const char **w, size_t n);

#endif
