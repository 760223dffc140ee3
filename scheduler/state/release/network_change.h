// SPDX-License-Identifier: Apache-2.0
/* Releases that replace one of the app's networks. Containers on the old network cannot reach those on the new one, so
 * such a release does not stay half deployed (apply/apply_revert.c). Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_NETWORK_CHANGE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_NETWORK_CHANGE_H

#include "scheduler/state/state.h"

/* The key of a network that SVC's unfinished update replaces, or NULL. */
const char *network_change_of(const struct service *svc);
/* The key of a network of SVC in revision OLD that the newest revision replaces, or NULL. */
const char *network_change_since(const struct service *svc, const struct spec *old);
/* The warning about the downtime. CANARY: a service on that network has a canary stage. */
void network_change_describe(const char *key, bool canary, struct err *ret);
/* Whether a failure of SVC's update returns the whole app to its previous networks. */
bool network_change_needs_full_revert(const struct service *svc);
/* -EBUSY: a restore or a move prevents that for now, so the update must not be declared failed yet. WHY may be NULL. */
must_use int network_change_check_revert(const struct service *svc, struct err *why);
/* The network KEY of P, a revision of A, or the network that has replaced it under another name. */
const Orlop__Network *network_change_effective_def(const struct app *a, const struct spec *p,
                                                   const char *key);

#endif
