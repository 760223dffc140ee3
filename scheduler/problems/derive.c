// SPDX-License-Identifier: Apache-2.0
/* Turns a finding into a Problem message. The rules are in derive_app.c and derive_node.c. */
#include "derive.h"

#include <stdarg.h>
#include <stdio.h>

#include "causes.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/command_hint.h"

enum { PROBLEM_TEXT_MAX = 640 };

static void expand_remedy(const char *from, const Orlop__Problem *m,
                          char to[static PROBLEM_REMEDY_MAX]) {
    const char *const names[][2] = {{"NODE", m->node}, {"APP", m->app}, {"SERVICE", m->service}};
    size_t len = 0;
    while (*from) {
        size_t i = 0;
        while (i < array_len(names) && !str_starts(from, names[i][0])) i++;
        bool is_name = i < array_len(names);
        size_t n = is_name ? strlen(names[i][1]) : 1;
        if (len + n >= PROBLEM_REMEDY_MAX) break;
        memcpy(to + len, is_name ? names[i][1] : from, n);
        len += n;
        from += is_name ? strlen(names[i][0]) : 1;
    }
    to[len] = '\0';
}

void problem_report(const struct problem_sink *to, struct finding f, const char *fmt, ...) {
    const struct problem_def *def = &problem_defs[f.kind];
    Orlop__Problem m = ORLOP__PROBLEM__INIT;
    char draft[PROBLEM_TEXT_MAX], text[PROBLEM_TEXT_MAX], remedy[PROBLEM_REMEDY_MAX];
    char cause[PROBLEM_KEY_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(draft, sizeof draft, fmt, ap);
    va_end(ap);
    m.code = def->code;
    m.severity = (f.severity ? f.severity : def->severity);
    m.since_unix_ms = f.since_ms > 0 && f.since_ms < to->now_ms ? f.since_ms : to->now_ms;
    if (f.node) m.node = f.node;
    if (f.app) m.app = f.app;
    if (f.limit) m.limit = f.limit;
    if (f.down_node) m.cause = problem_node_down_key(f.down_node->name, cause);
    if (f.service) {
        m.tenant = f.service->app->spec->app->tenant;
        m.app = tenant_bare(f.service->app->name);
        m.service = f.service->name;
    }
    const struct hint_target target = command_hint_target(f.service ? f.service->app : NULL);
    command_hint_adapt(draft, target, text, sizeof text);
    str_make_printable(text, ""); /* parts of it come from nodes and containers */
    expand_remedy(f.template ? f.template : def->remedy, &m, draft);
    command_hint_adapt(f.remedy ? f.remedy : draft, target, remedy, sizeof remedy);
    m.text = text;
    m.remedy = remedy;
    to->add(to->ctx, &m, f.delay_ms);
}
