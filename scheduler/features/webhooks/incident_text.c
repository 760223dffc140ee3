// SPDX-License-Identifier: Apache-2.0
#include "incident_text.h"

#include <stdio.h>
#include <sys/param.h>

#include "payload.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/events.h"
#include "scheduler/problems/kinds.h"

enum { LINE_MAX_BYTES = 1024, LAST_LINE_BYTES = 60 };

/* A failover's problems need an operator even though they are warnings. */
static int urgency(const Orlop__Problem *m) {
    if (str_starts(m->code, "failover.")) return 2;
    return str_eq(m->severity, PROBLEM_CRITICAL);
}

void incident_members_add_follower(struct incident_members *all, const Orlop__Problem *m) {
    size_t at = MIN(all->n_followers, INCIDENT_LISTED_MAX);
    all->n_followers++;
    all->has_critical_follower |= str_eq(m->severity, PROBLEM_CRITICAL);
    all->has_blocked_failover |= str_eq(m->code, problem_defs[PROBLEM_FAILOVER_BLOCKED].code);
    for (; at > 0 && urgency(all->followers[at - 1]) < urgency(m); at--)
        if (at < INCIDENT_LISTED_MAX) all->followers[at] = all->followers[at - 1];
    if (at < INCIDENT_LISTED_MAX) all->followers[at] = m;
}

Orlop__Event incident_problem_event(struct arena *a, const Orlop__Problem *m) {
    char app[TENANT_FULL_MAX], text[EVENTS_TEXT_MAX];
    Orlop__Event e = ORLOP__EVENT__INIT;
    (void) !snprintf(text, sizeof text, "%s: %s", m->code, m->text);
    str_make_printable(text, ""); /* truncation can split a character */
    e.kind = "problem.opened";
    e.app = arena_strdup(a, tenant_full(m->tenant, m->app, app));
    e.text = arena_strdup(a, text);
    e.service = m->service;
    e.name = m->node;
    e.code = m->code;
    e.severity = m->severity;
    e.remedy = m->remedy;
    return e;
}

static const char *heading(enum incident_phase before, const Orlop__ChatIncident *now,
                           const struct incident_members *members) {
    const bool has_improved = now->phase < before;
    if (now->phase >= INCIDENT_OUTAGE) return "[critical] outage";
    if (now->phase == INCIDENT_CRITICAL)
        return has_improved ? "[critical] outage ended, cause remains" : "[critical] incident";
    if (members->root)
        return has_improved ? "[warning] outage ended, cause remains" : "[warning] incident";
    return has_improved ? "[warning] recovered, warnings remain" : "[warning] incident";
}

static void write_title(struct buf *b, const char *heading, const Orlop__Event *e, bool has_ended) {
    buf_puts(b, heading);
    if (*e->app) buf_printf(b, " in %.130s%s%.64s", e->app, *e->service ? "/" : "", e->service);
    buf_printf(b, has_ended ? " (was %s)" : ": %s", e->text);
}

/* A remedy is never truncated, because half a command is dangerous. False: the line does not fit. */
static bool write_follower(struct buf *b, const Orlop__Problem *m, bool with_remedy) {
    char app[TENANT_FULL_MAX], line[LINE_MAX_BYTES];
    const char *subject = *m->app ? tenant_full(m->tenant, m->app, app) : m->node;
    /* The rest of a long text often repeats the cause, with advice that does not know about a coming failover. */
    const char *stop = strstr(m->text, ". ");
    const int text_len = (int) MIN(stop ? (size_t) (stop - m->text) : strlen(m->text), 160);
    const int len = snprintf(line, sizeof line, "\n- [%s] %s %s%s%s: %.*s%s%s", m->severity,
                             m->code, subject, *m->service ? "/" : "", m->service, text_len,
                             m->text, with_remedy ? "\n  " : "", with_remedy ? m->remedy : "");
    if ((size_t) len >= sizeof line || b->len + (size_t) len > PAYLOAD_TEXT_MAX - LAST_LINE_BYTES)
        return false;
    buf_puts(b, line);
    return true;
}

static void write_followers(struct buf *b, const struct incident_members *members) {
    size_t n = 0;
    for (; n < MIN(members->n_followers, INCIDENT_LISTED_MAX); n++) {
        const Orlop__Problem *m = members->followers[n];
        const bool root_remedy_suffices = members->root && !urgency(m);
        if (!write_follower(b, m, !root_remedy_suffices) && !write_follower(b, m, false)) break;
    }
    if (n < members->n_followers)
        buf_printf(b, "\nand %zu more; see `orlop status`", members->n_followers - n);
}

/* A problem without relatives reads like its event. */
static void write_lone_problem(struct buf *b, struct arena *a, const Orlop__ChatIncident *now,
                               const struct incident_members *members) {
    Orlop__Event e = *now->title;
    if (now->phase == INCIDENT_OVER)
        e.kind = "problem.resolved";
    else
        e = incident_problem_event(a, members->root ? members->root : members->followers[0]);
    if (!a->exhausted) payload_describe_event(b, &e);
}

void incident_write_message(struct buf *b, struct arena *a, enum incident_phase before,
                            const Orlop__ChatIncident *now,
                            const struct incident_members *members) {
    if (!now->grouped) {
        write_lone_problem(b, a, now, members);
    } else if (now->phase == INCIDENT_OVER) {
        write_title(b, "[ok] incident resolved", now->title, true);
    } else if (members->root) {
        const Orlop__Event root = incident_problem_event(a, members->root);
        if (a->exhausted) return;
        write_title(b, heading(before, now, members), &root, false);
        buf_printf(b, "\n%s", root.remedy);
        write_followers(b, members);
    } else {
        if (now->phase < before)
            write_title(b, heading(before, now, members), now->title, true);
        else
            buf_printf(b, "%s:", heading(before, now, members));
        write_followers(b, members);
    }
}
