// SPDX-License-Identifier: Apache-2.0
/* The blocking checks of preflight.h. They run in the thread pool. */
#ifndef ORLOP_AGENT_TASK_PREFLIGHT_HOST_H
#define ORLOP_AGENT_TASK_PREFLIGHT_HOST_H

#include "agent/network/port_owner.h"
#include "api.pb-c.h"
#include "proto/base/err.h"

/* Checks S, one of Q's services. LISTENERS is a cache for all of them. */
must_use int preflight_host_check(const Orlop__PreflightRequest *q, Orlop__Service *s,
                                  struct port_owners *listeners, struct err *err);

#endif
