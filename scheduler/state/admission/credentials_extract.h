// SPDX-License-Identifier: Apache-2.0
/* Extracts registry credentials from a request's manifest; credentials.h explains why. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_CREDENTIALS_EXTRACT_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_CREDENTIALS_EXTRACT_H

#include "scheduler/state/state.h"

/* At admission, moves APP's credentials to *RET (shallow). APP keeps any that an older release stored in its current
 * revision, so that they do not appear changed. While such a scheduler is in the cluster, all stay in APP. */
must_use int credentials_extract(const struct state *s, Orlop__App *app,
                                 Orlop__RegistryLogin ***ret, size_t *ret_n, struct err *why);

#endif
