// SPDX-License-Identifier: Apache-2.0
/* Signs certificates with the cluster CA. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_SIGN_H
#define ORLOP_SCHEDULER_CLUSTER_SIGN_H

#include "scheduler/state/state.h"

/* Issues P's certificate, followed by the cross-signed chain to an older CA. Free *ret with mem_free. */
must_use int sign_issue_certificate(const struct state *s, const Orlop__StoredPrincipal *p,
                                    const char *request, char **ret, struct err *err);
/* All CAs that are trusted, PEM. NULL: out of memory. */
must_use char *sign_trusted_ca_bundle(const struct state *s);

#endif
