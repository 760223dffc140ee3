// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/sign.h - certificates by the cluster's CA, whose key is in the state.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_SIGN_H
#define ORLOP_SCHEDULER_CLUSTER_SIGN_H

#include "scheduler/state/state.h"

/* A certificate for P, and behind it what joins our CA to an older one. *ret: mem_free. */
must_use int sign_issue(const struct state *s, const Orlop__StoredPrincipal *p, const char *request,
                        char **ret, struct err *err);
/* All CAs that are trusted, PEM. NULL: no memory. */
must_use char *sign_trusted(const struct state *s);

#endif
