// SPDX-License-Identifier: Apache-2.0
#include "reports.h"

#include "scheduler/session/agents.h"

const struct agents_syslog *syslog_report_of(const struct sched *s, const struct node *n) {
    if (!s->state.syslog || !s->agents || !n->up || !agents_conn(s->agents, n->name)) return NULL;
    const struct agent *g = map_get(&s->agents->by_node, n->name);
    return g && g->syslog.reported ? &g->syslog : NULL;
}
