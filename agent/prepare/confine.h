// SPDX-License-Identifier: Apache-2.0
/* A service's capabilities, seccomp filter and no_new_privs, shared by starts, execs and probes. Any thread. */
#ifndef ORLOP_AGENT_PREPARE_CONFINE_H
#define ORLOP_AGENT_PREPARE_CONFINE_H

#include "agent.pb-c.h"
#include "keeper.pb-c.h"
#include "proto/base/err.h"

must_use int confine_caps(const Orlop__Service *s, uint64_t *ret, struct err *err);
/* APP is the full name of S's app. *ret is the filter's descriptor, owned by the caller, or -1. */
must_use int confine_filter(const char *app, const Orlop__Service *s, uint64_t capabilities,
                            int *ret, struct err *err);
bool confine_no_new_privs(const Orlop__Service *s);

/* Sets these and the groups in exec E, borrowing from S. PRIVILEGED treats the service as privileged. *ret_filter is
 * as above. */
must_use int confine_exec(const char *app, const Orlop__Service *s, bool privileged,
                          Orlop__KeeperExec *e, int *ret_filter, struct err *err);

#endif
