// SPDX-License-Identifier: Apache-2.0
/* Creates a snapshot: selects, captures and logs it. One runs per app and CREATE_AT_ONCE in total, with shares for
 * tenants. A scheduled one times out after CREATE_SCHEDULED_HOURS, or after CREATE_TURN_MS if a snapshot that does
 * not involve the slow node needs its slot. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_CREATE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_CREATE_H

#include "leader.h"
#include "scheduler/fanout/operation.h"
#include "snap_capture.h"

enum { CREATE_AT_ONCE = 64, CREATE_SCHEDULED_HOURS = 3, CREATE_TURN_MS = 600000 };

typedef void create_failed_fn(struct snapshots *x, const char *app, const char *schedule,
                              const struct err *why);

struct create_order {
    const struct app *app;
    const char *const *services; /* as for selection_make */
    size_t n_services;
    uint32_t slot;
    unsigned select;  /* SELECT_* */
    const char *name; /* "": generated from the app and the time */
    uint64_t id;
    const Orlop__SnapshotPolicy *policy; /* NULL unless scheduled */
    struct bus_stream *stream;           /* the client, which gets a SnapInfo and may cancel */
    int64_t elapsed_ms;                  /* with a policy: as for retention_choose_expired */
    void (*ended)(void *ctx,
                  const struct err *result); /* may be NULL; may run before the call returns */
    void *ctx;
    create_failed_fn *failed; /* with a policy; may be NULL */
};

/* Idempotent by ID. A scheduled snapshot's failure emits an event. O is borrowed until return. */
void create_snapshot(struct snapshots *x, const struct create_order *o);
void creations_tick(struct snapshots *x, int64_t mono_ms);

/* An unused name in A, such as "shop-LABEL-20260131-080000", in UTC. LABEL may be "". */
char *create_unique_snapshot_name(struct arena *a, const struct state *s, const char *app,
                                  const char *label, int64_t now_ms);
/* Checks that apply would accept E. RET_ROOM is as for snaps_quota_check. */
must_use int create_check_snapshot_entry(const struct state *s, const Orlop__EntrySnapAdd *e,
                                         uint64_t *ret_room, struct err *why);

/* The capture of an operation that logs a snapshot. Zero-initialize it. */
struct create_capture {
    struct operation *op;
    struct snap_capture *running;
};
/* An action of OP: checks E and captures C, then continues with NEXT. All are borrowed until then. */
must_use int create_capture_begin(struct create_capture *k, struct operation *op, struct choice *c,
                                  const Orlop__EntrySnapAdd *e, op_step *next);
void create_capture_cancel(struct create_capture *k); /* if it is running */

#endif
