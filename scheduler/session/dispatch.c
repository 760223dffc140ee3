// SPDX-License-Identifier: Apache-2.0
#include "dispatch.h"

#include "heartbeat.h"
#include "hello.h"
#include "status.h"

void session_dispatch(struct session *s, const Orlop__AgentUp *m) {
    if (m->what_case == ORLOP__AGENT_UP__WHAT_HELLO) {
        if (session_within_rate(s, AGENTS_SHARE_VIEWS, 0)) session_hello(s, m->hello);
        return;
    }
    /* Drop messages that precede Hello or belong to another session. */
    if (session_over(s) || m->session != s->number || m->inc != s->agents->sched->state.inc) return;
    switch (m->what_case) {
    case ORLOP__AGENT_UP__WHAT_REPORT:
        session_handle_full_report(s, m->report);
        break;
    case ORLOP__AGENT_UP__WHAT_APPLIED:
        session_handle_applied_ack(s, m->applied);
        break;
    case ORLOP__AGENT_UP__WHAT_HEARTBEAT:
        session_heartbeat(s, m->heartbeat);
        break;
    case ORLOP__AGENT_UP__WHAT_STATUS:
        session_handle_status_batch(s, m->status);
        break;
    case ORLOP__AGENT_UP__WHAT_RESYNC:
        if (!session_within_rate(s, AGENTS_SHARE_VIEWS, 0)) break;
        s->want_full = true;
        sched__wake_loop(s->agents->sched);
        break;
    case ORLOP__AGENT_UP__WHAT_HELLO:
    case ORLOP__AGENT_UP__WHAT__NOT_SET:
    case _ORLOP__AGENT_UP__WHAT__CASE_IS_INT_SIZE:
        break; /* ignore messages from newer versions */
    }
}
