// SPDX-License-Identifier: Apache-2.0
/* The transitions of an app's releases: release/README.md. Unless stated otherwise, all errors are -ENOMEM. */
#ifndef ORLOP_SCHEDULER_STATE_APPLY_APPLY_RELEASE_H
#define ORLOP_SCHEDULER_STATE_APPLY_APPLY_RELEASE_H

#include "scheduler/state/state.h"

/* --- what users request: apply_release.c ------------------------------------------------------ */

/* The release that R is merged with. */
const struct spec *apply__deployment_base(const struct app *a, const Orlop__AppApplyRequest *r);
/* Whether deploying P, which was made from R, would change nothing. */
bool apply__is_deployed(const struct app *a, const struct spec *p, const Orlop__AppApplyRequest *r);
/* Makes the validated revision P the candidate of A, or its accepted release. */
must_use int apply__deploy(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r);
void apply__restore_repeated_migrations(const struct app *a, const Orlop__AppApplyRequest *r);
/* For a rollback: leaves the one-shot services stopped that would run, and counts them as completed. -ENOMEM. */
must_use int apply__skip_migrations(const struct app *a);
/* Records P, which the caller installs, as a revision that is accepted at once. A has no candidate. */
must_use int apply__record_edit(struct app *a, struct spec *p);
/* A is being removed. */
void apply__abandon_candidate(struct app *a);

/* Whether all releases of A have the replica counts of R. */
bool apply__has_counts(const struct app *a, const Orlop__AppScaleRequest *r);
/* Refuses counts that the candidate of A, if it has one, does not allow. */
must_use int apply__check_candidate_scaling(const struct app *a, const Orlop__AppScaleRequest *r,
                                            struct err *why);
/* RUNNING is app.spec with the counts of R, and the next revision number. */
must_use int apply__scale_releases(struct app *a, struct spec *running,
                                   const Orlop__AppScaleRequest *r);

/* --- what the rollout decides: apply_decision.c ----------------------------------------------- */

/* Checks that A can switch to P, one of its own manifests, without a user's request. */
must_use int apply_check_switch(const struct app *a, const struct spec *p, struct err *why);
/* -ECANCELED if E is stale. */
must_use int apply__release_step(struct state *s, const Orlop__EntryReleaseStep *e,
                                 struct err *why);
/* Call after each status report on SVC. */
must_use int apply__join_if_completed(struct service *svc);
/* SERVICE has failed. May delete services. */
must_use int apply__reject_candidate(struct app *a, const char *service, const char *reason);
/* Marks the candidates of a restored state as failed. */
void apply__fail_restored_candidates(struct state *s);

#endif
