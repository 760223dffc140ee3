// SPDX-License-Identifier: Apache-2.0
/* Turns a finding into a Problem message. The rules are in derive_app.c and derive_node.c. */
#include "derive.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { PROBLEM_TEXT_MAX = 640, PROBLEM_REMEDY_MAX = 400 };

/* These commands refuse --tenant. */
static bool is_cluster_command(const char *command) {
    static const char *const prefixes[] = {"node ",       "system ",   "recover",
                                           "route retry", "route set", "tenant "};
    for (size_t i = 0; i < array_len(prefixes); i++)
        if (str_starts(command, prefixes[i])) return true;
    return str_starts(command, "backup ") && !str_starts(command, "backup verify");
}

/* Without --tenant, an administrator's command would act on another app of the same name. */
static void expand_remedy(const char *from, const Orlop__Problem *m,
                          char to[static PROBLEM_REMEDY_MAX]) {
    static const char program[] = "`orlop ";
    char for_tenant[TENANT_FULL_MAX];
    snprintf(for_tenant, sizeof for_tenant, "%s--tenant %s ", program, m->tenant);
    const char *const names[][2] = {
        {"NODE", m->node}, {"APP", m->app}, {"SERVICE", m->service}, {program, for_tenant}};
    size_t len = 0;
    while (*from) {
        size_t i = 0;
        while (i < array_len(names) && !str_starts(from, names[i][0])) i++;
        bool is_name = i < array_len(names);
        if (str_starts(from, program)) {
            const char *command = from + strlen(program);
            is_name &=
                *m->tenant && !is_cluster_command(command) && !str_starts(command, "--tenant");
        }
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
    char text[PROBLEM_TEXT_MAX], remedy[PROBLEM_REMEDY_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, ""); /* parts of it come from nodes and containers */
    m.code = (char *) (uintptr_t) def->code;
    m.severity = (char *) (uintptr_t) def->severity;
    m.since_unix_ms = f.since_ms > 0 && f.since_ms < to->now_ms ? f.since_ms : to->now_ms;
    if (f.node) m.node = (char *) (uintptr_t) f.node;
    if (f.service) {
        m.tenant = f.service->app->spec->app->tenant;
        m.app = (char *) (uintptr_t) tenant_bare(f.service->app->name);
        m.service = f.service->name;
    }
    expand_remedy(f.remedy ? f.remedy : def->remedy, &m, remedy);
    m.text = text;
    m.remedy = remedy;
    to->add(to->ctx, &m, f.delay_ms);
}
