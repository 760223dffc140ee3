// SPDX-License-Identifier: Apache-2.0
#include "report.h"

#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/consent.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"
#include "redact.h"
#include "worker.h"

static struct strv errors, missing_variables;
static struct arena consequences_arena;
static struct consequences consequences = {.arena = &consequences_arena};

/* --- in the jail ----------------------------------------------------------------------------- */

/* Users know the paths of their repository, not those of the jail. */
static void remove_checkout_prefixes(char *text) {
    static const char prefix[] = "/" WORKER_CHECKOUT "/";
    for (char *at = text; (at = strstr(at, prefix)) != NULL;) {
        if (at > text && !strchr(" '\"", at[-1]))
            at++;
        else
            memmove(at, at + strlen(prefix), strlen(at + strlen(prefix)) + 1);
    }
}

static void add_error(const char *text) {
    auto_free char *line = need(mem_strdup(text));
    remove_checkout_prefixes(line);
    line[strnlen(line, REPORT_ERROR_BYTES)] = '\0';
    if (errors.n < REPORT_ERRORS_MAX && !strv_has(&errors, line))
        ensure(strv_add(&errors, line) == 0);
}

static void add_consequence(const Orlop__Consequence *m) {
    for (enum consequence_kind kind = 0; kind <= CONSEQUENCE_NOTICE; kind++)
        if (str_eq(m->kind, consequence_kind_names[kind]))
            consequence_add(&consequences, kind, m->object, m->remedy, "%s", m->text);
}

void report_collect_errors(void) {
    cli_observe_errors(add_error);
    arena_init(&consequences_arena, CONSEQUENCES_BUDGET_BYTES);
    consent_await_approval(add_consequence);
}

void report_forget_errors(void) {
    strv_fini(&errors);
}

bool report_mentions(const char *text) {
    for (size_t i = 0; i < errors.n; i++)
        if (strstr(errors.v[i], text)) return true;
    return false;
}

void report_add_compose_errors(const struct compose_project *p) {
    const struct compose_issue *issues;
    for (size_t i = 0, n = p ? compose_issues(p, &issues) : 0; i < n; i++) {
        const struct compose_issue *m = &issues[i];
        if (m->warning) continue;
        auto_free char *place = need(m->line ? mem_printf("%s:%u:%u", m->file, m->line, m->column)
                                             : mem_strdup(m->file));
        auto_free char *text = need(mem_printf("%s%s%s%s%s", place, *place ? ": " : "", m->path,
                                               *m->path ? ": " : "", m->text));
        add_error(text);
    }
}

void report_set_missing_variables(const struct strv *names) {
    for (size_t i = 0; i < names->n && i < REPORT_VARIABLES_MAX; i++)
        ensure(strv_take(&missing_variables, need(mem_printf("%.100s", names->v[i]))) == 0);
}

/* They are stored with the run, so their size is limited. */
static void attach_consequences(Orlop__SourceRun *m) {
    static Orlop__Consequence more = ORLOP__CONSEQUENCE__INIT;
    size_t bytes = 0;
    m->consequences = consequences.v;
    for (; m->n_consequences < consequences.n; m->n_consequences++) {
        bytes += orlop__consequence__get_packed_size(consequences.v[m->n_consequences]);
        if (bytes <= REPORT_CONSEQUENCES_BYTES) continue;
        more.kind = consequence_kind_names[CONSEQUENCE_WIDER_ACCESS];
        more.object = "*";
        more.text = "there is more than can be listed here; read the Compose files";
        more.refused = true;
        m->consequences[m->n_consequences++] = &more;
        return;
    }
}

void report_write_details(struct report *r, Orlop__SourceBuild **builds, size_t n_builds) {
    Orlop__SourceRun m = ORLOP__SOURCE_RUN__INIT;
    m.errors = errors.v, m.n_errors = errors.n;
    m.missing_variables = missing_variables.v, m.n_missing_variables = missing_variables.n;
    m.builds = builds, m.n_builds = n_builds;
    m.needs_approval = report_mentions(SOURCE_NEEDS_APPROVAL);
    if (errors.n) attach_consequences(&m);
    /* The rest always fits. An image without a record is only built again. */
    while (orlop__source_run__get_packed_size(&m) > sizeof r->details) m.n_builds--;
    r->len = orlop__source_run__pack(&m, r->details);
}

/* --- in the worker --------------------------------------------------------------------------- */

static void make_all_printable(const char **texts, size_t n) {
    for (size_t i = 0; i < n; i++) str_make_printable(str_writable(texts[i]), "");
}

void report_read_details(const struct report *r, const Orlop__AppVariables *variables,
                         Orlop__SourceRun *run, struct arena *a) {
    const Orlop__SourceRun *m =
        r->len > sizeof r->details
            ? NULL
            : arena_unpack(a, &orlop__source_run__descriptor, r->details, r->len);
    if (!m || m->n_errors > REPORT_ERRORS_MAX) return;

    for (size_t i = 0; i < m->n_errors; i++)
        redact_variables(str_writable(m->errors[i]), variables);
    make_all_printable(m->errors, m->n_errors);
    make_all_printable(m->missing_variables, m->n_missing_variables);
    for (size_t i = 0; i < m->n_builds; i++) {
        make_all_printable((const char *[]){m->builds[i]->inputs, m->builds[i]->digest}, 2);
        make_all_printable(m->builds[i]->base_images, m->builds[i]->n_base_images);
    }
    run->errors = m->errors, run->n_errors = m->n_errors;
    run->missing_variables = m->missing_variables,
    run->n_missing_variables = m->n_missing_variables;
    run->builds = m->builds, run->n_builds = m->n_builds;
    run->needs_approval = m->needs_approval;

    /* Not redacted: an administrator must see the paths that an approval grants. */
    for (size_t i = 0; i < m->n_consequences; i++) {
        const Orlop__Consequence *c = m->consequences[i];
        make_all_printable((const char *[]){c->kind, c->object, c->text, c->remedy}, 4);
    }
    run->consequences = m->consequences, run->n_consequences = m->n_consequences;
}
