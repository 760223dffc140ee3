// SPDX-License-Identifier: Apache-2.0
#include "dry_run.h"

#include <stdarg.h>
#include <stdio.h>

#include "cli/core/consent.h"
#include "proto/base/mem.h"

void dry_run_print(const char *kind, const char *name, const char *fmt, ...) {
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    fprintf(stderr, DRY_RUN_PREFIX "%s %s  %s\n", kind, name, text);
}

static const char *change_label(Orlop__DryRunChange__What what) {
    static const char *const words[] = {
        [ORLOP__DRY_RUN_CHANGE__WHAT__KEPT] = "Unchanged",
        [ORLOP__DRY_RUN_CHANGE__WHAT__CREATED] = "Created",
        [ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED] = "Recreated",
        [ORLOP__DRY_RUN_CHANGE__WHAT__STARTED] = "Started",
        [ORLOP__DRY_RUN_CHANGE__WHAT__STOPPED] = "Stopped",
        [ORLOP__DRY_RUN_CHANGE__WHAT__REMOVED] = "Removed",
        [ORLOP__DRY_RUN_CHANGE__WHAT__WAITING] = "Waiting",
        [ORLOP__DRY_RUN_CHANGE__WHAT__PREEMPTED] = "Preempted",
    };
    return (size_t) what < array_len(words) ? words[what] : "Changed";
}

static void print_change(const Orlop__DryRunChange *e, bool image_may_change) {
    bool unknown = image_may_change && (e->what == ORLOP__DRY_RUN_CHANGE__WHAT__KEPT ||
                                        e->what == ORLOP__DRY_RUN_CHANGE__WHAT__STARTED);
    dry_run_print("Container", e->name, "%s%s%s%s%s%s", unknown ? "Unknown" : change_label(e->what),
                  *e->node ? " on " : "", e->node,
                  unknown ? ": recreated if its image changes" : "",
                  !*e->text ? ""
                  : unknown ? "; "
                            : ": ",
                  e->text);
}

static const ProtobufCMessage *request_in(const Orlop__DryRunRequest *q) {
    if (q->apply) return &q->apply->base;
    if (q->remove) return &q->remove->base;
    if (q->scale) return &q->scale->base;
    return q->life ? &q->life->base : &q->rollback->base;
}

int dry_run_preview(struct client *c, const Orlop__DryRunRequest *q) {
    return dry_run_preview_unknown_images(c, q, NULL);
}

int dry_run_preview_unknown_images(struct client *c, const Orlop__DryRunRequest *q,
                                   const struct strv *uncertain) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__DryRunRequest checked = *q;
    checked.preflight = true;
    Orlop__DryRunAnswer *answer;
    Orlop__Consent **consent = consent_field(request_in(q));
    *consent = consent_current();
    int r = client_call(c, ORLOP__METHOD__DRY_RUN, &checked, &a, &answer);
    *consent = NULL;
    const Orlop__DryRunAnswer *m = r ? NULL : answer;
    for (size_t i = 0; m && i < m->n_changes; i++) {
        const Orlop__DryRunChange *e = m->changes[i];
        print_change(e, uncertain && strv_has(uncertain, e->service));
        if (*e->unchecked) dry_run_print("Container", e->name, "Not checked: %s", e->unchecked);
        if (*e->error) dry_run_print("Container", e->name, "Error: %s", e->error);
        if (*e->error) r = EXIT_FAILED;
    }
    if (!m || !consent_print_refused(m->consequences, m->n_consequences)) return r;

    struct err err = {0};
    (void) consent_explain_refusal(m->consequences, m->n_consequences, &err);
    return cli_fail(EXIT_FAILED, "%s", err.text);
}
