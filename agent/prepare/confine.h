// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/confine.h - what a service's processes may do: the same for its start, an exec and a probe.
 *
 * Thread   [any]
 * See      runtime/container/prepare.h
 */
#ifndef ORLOP_AGENT_PREPARE_CONFINE_H
#define ORLOP_AGENT_PREPARE_CONFINE_H

#include <stdbool.h>

#include "agent.pb-c.h"
#include "keeper.pb-c.h"
#include "runtime/base/err.h"

must_use int confine_caps(const Orlop__Service *s, uint64_t *ret, struct err *err);
/* APP: S's, by its full name. *ret: the filter's descriptor, the caller's; -1: there is none. */
must_use int confine_filter(const char *app, const Orlop__Service *s, uint64_t capabilities,
                            int *ret, struct err *err);
bool confine_no_new_privs(const Orlop__Service *s);

/* All of that for one more process of the service, with its groups: fields of E, borrowed from S.
 * PRIVILEGED: as if the service were. *ret_filter as above. */
must_use int confine_exec(const char *app, const Orlop__Service *s, bool privileged,
                          Orlop__KeeperExec *e, int *ret_filter, struct err *err);

#endif
