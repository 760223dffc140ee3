// SPDX-License-Identifier: Apache-2.0
/* All that the scheduler asks of scheduler/legacy, which has the release rules of state versions 1 to 9. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_LEGACY_H
#define ORLOP_SCHEDULER_STATE_RELEASE_LEGACY_H

#include "proto/base/buf.h"
#include "update.h"

static inline bool legacy_applies(const struct app *a) {
    return !a->release.accepted;
}
/* A is NULL for a new app. */
static inline bool legacy_applies_to_deployment(const struct state *s, const struct app *a) {
    return a ? legacy_applies(a) : s->rules < RULES_STORED_RELEASE;
}

/* Migrates the apps of S to the state version RULES. -ENOMEM. */
must_use int legacy_upgrade(struct state *s, uint32_t rules);

/* --- only if legacy_applies() ---------------------------------------------------------------- */

extern const struct replica_rules legacy_replica_rules;

struct spec *legacy_pin_accepted(const struct app *a);
const struct spec *legacy_accepted_spec_of(const struct service *svc);
const struct spec *legacy_job_spec(const struct service *job);
bool legacy_has_candidate(const struct service *svc);
bool legacy_is_failing(const struct app *a, const struct spec_service *def);
struct spec *legacy_served_revision(const struct app *a);
bool legacy_reverts_network_change(const struct service *svc);

must_use int legacy_make_revision(const struct state *s, const struct app *a,
                                  const Orlop__AppApplyRequest *r, bool asked, struct spec **ret,
                                  struct err *why);
bool legacy_is_deployed(const struct app *a, const struct spec *p);
must_use int legacy_deploy(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r);
void legacy_after_deployment(struct app *a, const Orlop__AppApplyRequest *r, bool changed);
must_use int legacy_scale_requested(const struct app *a, const Orlop__AppScaleRequest *r,
                                    struct spec *p, struct err *why);
must_use int legacy_record_revision(struct app *a, struct spec *old);
must_use int legacy_update_step(struct service *svc, const Orlop__EntryUpdateStep *e,
                                struct err *why);
must_use int legacy_revert_update(struct service *svc, const char *reason);
void legacy_note_working(const struct task *t);
void legacy_after_completion(struct service *svc);
void legacy_after_swap(struct app *a, const Orlop__Swap *w);

/* --- these have no effect on other apps ------------------------------------------------------ */

/* The revision P without the parts that it keeps until its acceptance, or NULL. */
static inline const struct spec *legacy_requested(const struct spec *p) {
    return p->requested;
}
/* The revision that completed P by removing those parts; P itself if there is none. */
const struct spec *legacy_as_accepted(const struct app *a, const struct spec *p);
/* The network KEY of P, a revision of A, or the network that has replaced it. */
const Orlop__Network *legacy_network_def(const struct app *a, const struct spec *p,
                                         const char *key);
bool legacy_is_ready_to_accept(const struct app *a);
/* Iterates over the revisions to which services of A could return. */
const struct spec *legacy_next_fallback(const struct app *a, size_t *pos);
bool legacy_is_added(const struct service *svc);
bool legacy_is_stopped(const struct service *svc);
/* -EBUSY: a restore or a move prevents the revert of a network change for now. */
must_use int legacy_check_revert(const struct service *svc, struct err *why);
const Orlop__Service *legacy_task_definition(const struct task *t);
bool legacy_drops_port(const struct task *t, uint32_t port);
void legacy_encode_service(const struct service *svc, Orlop__SnapshotService *out);
must_use int legacy_decode_service(struct service *svc, const Orlop__SnapshotService *m,
                                   struct err *err);

#endif
