// SPDX-License-Identifier: Apache-2.0
#include "task_report.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/model/task_role.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

enum { SPAN_MAX = 32 };

static const char *format_duration(int64_t ms, char ret[static SPAN_MAX]) {
    static const struct {
        int64_t ms;
        const char *name;
    } units[] = {{86400000, "days"}, {3600000, "h"}, {60000, "min"}};
    size_t i = 0;
    while (i < array_len(units) && ms < 2 * units[i].ms) i++;
    bool small = i == array_len(units);
    snprintf(ret, SPAN_MAX, "%lld %s", (long long) (small ? ms / 1000 : ms / units[i].ms),
             small ? "s" : units[i].name);
    return ret;
}

bool task_report_node_down(const struct node *n, int64_t now_ms,
                           char ret[static TASK_REPORT_TEXT_MAX]) {
    char since[SPAN_MAX];
    *ret = 0;
    if (n->up) return false;
    if (n->returning_idx)
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s is reconnecting", n->name);
    else if (n->down_ms && now_ms >= n->down_ms)
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s has been down for %s", n->name,
                 format_duration(now_ms - n->down_ms, since));
    else
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s is down", n->name);
    return true;
}

bool task_report_predates_restore(const struct task *t) {
    const struct state *s = t->service->app->state;
    return s->restored && t->node && !rule_final(t) && t->node->synced_inc != s->inc;
}

bool task_report_state_unknown(const struct task *t, int64_t now_ms,
                               char ret[static TASK_REPORT_TEXT_MAX]) {
    *ret = 0;
    if (t->node && !rule_final(t) && task_report_node_down(t->node, now_ms, ret)) return true;
    if (!t->node || !task_report_predates_restore(t)) return false;
    snprintf(ret, TASK_REPORT_TEXT_MAX, "%s has not reported since the restore", t->node->name);
    return true;
}

bool task_report_service_exited(const struct task *t) {
    return t->status.state == ORLOP__TASK_STATE__COMPLETE && !rule_is_oneshot(t->service);
}

bool task_report_unreachable(const struct task *t, int64_t now_ms,
                             char ret[static TASK_REPORT_TEXT_MAX]) {
    const struct reach_query q = {.port = t->status.n_silent_ports ? t->more->silent_ports[0] : 0,
                                  .now_ms = now_ms};
    char name[STATE_NAME_MAX];
    struct err why;
    *ret = 0;
    if (!rule_serving(t) || reach_of(t, q, &why) != REACH_NO) return false;
    if (why.code == -ENETUNREACH)
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s is unreachable: %s", state_task_name(t, name),
                 why.text);
    else if (why.code == -ENOLINK)
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s is %s", state_task_name(t, name), why.text);
    else
        snprintf(ret, TASK_REPORT_TEXT_MAX, "%s", why.text);
    return true;
}

const char *task_report_port_wait(const struct task *t, char ret[static TASK_REPORT_TEXT_MAX]) {
    char heard[REACH_PORTS_TEXT_MAX];
    size_t n = reach_format_listening_ports(t, heard);
    int len =
        snprintf(ret, TASK_REPORT_TEXT_MAX, "nothing listens on port %u of the new replica yet%s%s",
                 t->more->silent_ports[0], n ? "; it listens on " : "", heard);
    if (update_is_silent(t))
        snprintf(ret + len, TASK_REPORT_TEXT_MAX - (size_t) len,
                 "; the update fails if this lasts for %d s", UPDATE_SILENT_MS / 1000);
    return ret;
}

const char *task_report_strip_failed_prefix(const char *text) {
    static const char prefix[] = "failed: ";
    return str_starts(text, prefix) ? text + strlen(prefix) : text;
}

bool task_report_crash_loop(const struct task *t, int64_t now_ms) {
    if (rule_final(t) || t->status.failures < TASK_REPORT_FAILURES) return false;
    return t->status.state != ORLOP__TASK_STATE__RUNNING || !t->ready_ms ||
           now_ms - t->ready_ms < TASK_REPORT_STABLE_MS;
}

bool task_report_restarts(const struct task *t, int64_t now_ms,
                          char ret[static TASK_REPORT_TEXT_MAX]) {
    const struct task_status *st = &t->status;
    char up[SPAN_MAX + 16] = "", since[SPAN_MAX];
    *ret = 0;
    if (!st->restarts || rule_final(t)) return false;
    if (st->state == ORLOP__TASK_STATE__RUNNING && st->started_unix_ms > 0) {
        int64_t ms = now_ms - st->started_unix_ms; /* by its node's clock */
        snprintf(up, sizeof up, "up for %s; ", format_duration(ms > 0 ? ms : 0, since));
    }
    snprintf(ret, TASK_REPORT_TEXT_MAX, "%srestarted %u time%s in %s%s%s", up, st->restarts,
             st->restarts == 1 ? "" : "s", format_duration(now_ms - t->created_ms, since),
             *t->more->last_end ? ", last: " : "", t->more->last_end);
    return true;
}

const struct task *task_report_find_running_task(const struct service *svc, uint32_t slot) {
    const struct task *best = NULL;
    list_each (it, &svc->tasks) { /* oldest first */
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->status.state != ORLOP__TASK_STATE__RUNNING || (slot && t->slot != slot)) continue;
        bool stays = t->want == ORLOP__WANT__WANT_RUN;
        if (!best || t->slot < best->slot || (t->slot == best->slot && stays)) best = t;
    }
    return best;
}

const char *task_report_role_in_update(const struct task *t) {
    const struct task *other = rule_final(t) ? NULL : rule_beside(t->service, t->slot, t);
    if (!other) return "";
    if (t->want != ORLOP__WANT__WANT_RUN) return TASK_ROLE_STOPPING;
    return rule_newest(t->service->app->state, t->service, t->slot) != t ? TASK_ROLE_OLD
                                                                         : TASK_ROLE_NEW;
}
