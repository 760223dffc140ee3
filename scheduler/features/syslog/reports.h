// SPDX-License-Identifier: Apache-2.0
/* The nodes' reports on log forwarding. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SYSLOG_REPORTS_H
#define ORLOP_SCHEDULER_FEATURES_SYSLOG_REPORTS_H

#include "scheduler/session/agent_state.h"

/* NULL unless the cluster has a syslog server, and N is connected and has reported on it. */
const struct agents_syslog *syslog_report_of(const struct sched *s, const struct node *n);

#endif
