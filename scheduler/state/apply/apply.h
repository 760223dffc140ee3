// SPDX-License-Identifier: Apache-2.0
/* The replicated state machine: applies committed log entries, and is the only writer of the state. Event loop only.
 * It is deterministic. Each entry is applied, or rejected without effect. The only error returned is -ENOMEM, which
 * is fatal: a half-applied entry must never be visible, and replay restores the state.
 * Some messages are stored, so rewording them changes the result of a replay: errors of client writes, the reasons
 * of tasks, updates, jobs, swaps, scaling and preemption, and Service.unread_labels. */
#ifndef ORLOP_SCHEDULER_STATE_APPLY_H
#define ORLOP_SCHEDULER_STATE_APPLY_H

#include "scheduler/state/state.h"

/* RESULTS (may be NULL): one for each entry, code 0 = done. */
must_use int apply_batch(struct state *s, uint64_t idx, const Orlop__EntryBatch *batch,
                         struct err *results);

/* Admission control: checks client write REQUEST, of type WHAT, before it is logged. Requests that create or run
 * containers must also pass the newest validation. Concurrent writes do not see each other here, so apply checks the
 * invariants again, and also the policy unless the entry has an admitted_idx (api/write.h). */
must_use int apply_admits(const struct state *s, Orlop__Entry__WhatCase what,
                          const ProtobufCMessage *request, struct err *why);

/* Admission by request type. This one checks the app that would result, and may set R's revision. */
must_use int apply_admits_app(const struct state *s, const Orlop__AppApplyRequest *r,
                              struct err *why);

must_use int apply_admits_restore(const struct state *s, const Orlop__AppApplyRequest *r,
                                  struct err *why);
must_use int apply_admits_scale(const struct state *s, const Orlop__AppScaleRequest *r,
                                struct err *why);

must_use int apply_admits_run(const struct state *s, const Orlop__AppRunRequest *r,
                              struct err *why);

must_use int apply_admits_node_removal(const struct state *s, const struct node *n, bool force,
                                       struct err *why);

/* The manifest that R would give A (NULL: a new app), with the services that stay. Shallow, with lists in ARENA. -ENOMEM. */
must_use int apply_merge_manifest(const struct app *a, const Orlop__AppApplyRequest *r,
                                  struct arena *arena, Orlop__App *ret);
/* The tenant that the write E is for; "": none. */
const char *apply_tenant_of(const Orlop__Entry *e, char buf[static TENANT_NAME_MAX]);

/* Decodes and applies one committed proposal. Undecodable data is a no-op. */
enum { APPLY_BUDGET_BYTES = 160 << 20, APPLY_ENTRIES_MAX = 65536 };
must_use int apply_bytes(struct state *s, uint64_t idx, const uint8_t *data, size_t len);

#endif
