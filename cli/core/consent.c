// SPDX-License-Identifier: Apache-2.0
#include "consent.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"

static struct strv allowed, printed;
static char planned[64];
static void (*approval_observer)(const Orlop__Consequence *m);

/* --- what is allowed ------------------------------------------------------------------------- */

void consent_allow(const char *allow) {
    if (!strv_has(&allowed, allow)) ensure(strv_add(&allowed, allow) == 0);
}

void consent_allow_kind(enum consequence_kind kind) {
    consent_allow(consequence_kind_names[kind]);
}

/* An item for "*" stands for those that did not fit into the list. */
static char *allow_of(const Orlop__Consequence *m) {
    return need(str_eq(m->object, "*") ? mem_strdup(m->kind)
                                       : mem_printf("%s:%s", m->kind, m->object));
}

void consent_grant(Orlop__Consequence *const *v, size_t n, const char *plan) {
    for (size_t i = 0; i < n; i++) {
        auto_free char *allow = allow_of(v[i]);
        if (v[i]->refused) consent_allow(allow);
    }
    snprintf(planned, sizeof planned, "%s", plan);
}

Orlop__Consent *consent_current(void) {
    static Orlop__Consent m = ORLOP__CONSENT__INIT;
    m.allow = allowed.v;
    m.n_allow = allowed.n;
    m.plan = planned;
    return allowed.n || *planned ? &m : NULL;
}

void consent_forget_plan(void) {
    *planned = '\0';
}

/* --- output ---------------------------------------------------------------------------------- */

static void print_item(const char *label, const Orlop__Consequence *m) {
    auto_free char *line =
        need(mem_printf("%s: %s%s%s", label, m->text, *m->remedy ? "; " : "", m->remedy));
    str_make_printable(line, "");
    fprintf(stderr, "orlop: %s\n", line);
}

void consent_print_reports(Orlop__Consequence *const *v, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (v[i]->refused || strv_has(&printed, v[i]->text)) continue;
        ensure(strv_add(&printed, v[i]->text) == 0);
        print_item("warning", v[i]);
    }
}

bool consent_print_refused(Orlop__Consequence *const *v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (v[i]->refused) print_item(v[i]->kind, v[i]);
    return consequences_find_refused(v, n) != NULL;
}

int consent_explain_refusal(Orlop__Consequence *const *v, size_t n, struct err *err) {
    auto_strv struct strv options = {0};
    struct buf text;
    if (approval_observer)
        return err_say(err, -ECANCELED, SOURCE_NEEDS_APPROVAL " can allow this: %s",
                       consequences_find_refused(v, n)->text);

    buf_init(&text, CONSEQUENCES_BUDGET_BYTES);
    for (size_t i = 0; i < n; i++) {
        auto_free char *allow = allow_of(v[i]);
        if (!v[i]->refused || strv_has(&options, allow)) continue;
        ensure(strv_add(&options, allow) == 0);
        str_make_printable(allow, "");
        buf_printf(&text, " --allow %s", allow);
    }

    /* An error is too short for many options. */
    const bool fits = text.len < ERR_TEXT_MAX / 2;
    if (!fits) fprintf(stderr, " %s\n", buf_str(&text));
    (void) err_say(err, -ECANCELED, "nothing was changed; to accept this, add%s",
                   fits ? buf_str(&text) : " the options above");
    buf_fini(&text);
    return -ECANCELED;
}

/* --- refusals -------------------------------------------------------------------------------- */

static bool user_accepts(void) {
    char line[64];
    if (approval_observer || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) return false;

    /* A process in the background would be stopped by the question. */
    if (tcgetpgrp(STDIN_FILENO) != getpgrp()) return false;
    fputs("Continue? [y/N] ", stderr);
    return read(STDIN_FILENO, line, sizeof line) > 0 && (*line == 'y' || *line == 'Y');
}

int consent_handle_failure(const Orlop__Consequences *m, struct err *err) {
    const bool is_refusal =
        err->code == -EBUSY && consequences_find_refused(m->consequences, m->n_consequences);

    /* What a failed request would have done is of no interest, unless that is why it has failed. */
    if (!is_refusal && err->code != -EPERM && err->code != -ENOENT) return err->code;
    for (size_t i = 0; approval_observer && i < m->n_consequences; i++)
        approval_observer(m->consequences[i]);
    consent_print_reports(m->consequences, m->n_consequences);
    (void) consent_print_refused(m->consequences, m->n_consequences);
    if (!is_refusal) return err->code;

    if (!user_accepts()) return consent_explain_refusal(m->consequences, m->n_consequences, err);
    consent_grant(m->consequences, m->n_consequences, m->plan);
    return 0;
}

void consent_await_approval(void (*observer)(const Orlop__Consequence *m)) {
    approval_observer = observer;
}
