// SPDX-License-Identifier: Apache-2.0
/* Applies an older revision again, like `orlop app rollback`, but does not wait for the rollout. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/core/args.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/revisions.h"
#include "cli/operations/up/rollback_images.h"
#include "cli/operations/up/up.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "reply.h"

enum { ROLLBACK_NAMES_MAX = 1000 };

struct rollback {
    const Orlop__RollbackRequest *params;
    struct args names;
    const Orlop__AppStatusAnswer *status;
    const Orlop__AppSpecAnswer *newest, *old;
    const Orlop__AppSpecAnswer *result; /* NULL: unknown */
    struct err result_error;
    struct rollback_images images;
    size_t tried; /* index into newest->kept */
    const Orlop__AppApplyAnswer *applied;
    const Orlop__DryRunAnswer *foreseen;
};

static void request_revision(struct call *c, uint64_t revision, const Orlop__AppSpecAnswer **ret,
                             void (*next)(struct call *c)) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = ((struct rollback *) c->data)->params->app;
    q.revision = revision;
    q.as_accepted = revision != 0;
    call_request(c, ORLOP__METHOD__APP_SPEC, &q, ret);
    call_then(c, next);
}

static void list_warnings(const struct rollback *r, struct strv *ret) {
    for (size_t i = 0; i < r->old->n_failed; i++) {
        if (r->names.n && !up_is_service_in_args(&r->names, r->old->failed[i])) continue;
        auto_free char *text =
            need(mem_printf("service %s was not accepted in revision %llu", r->old->failed[i],
                            (unsigned long long) r->old->revision));
        ensure(strv_add(ret, text) == 0);
    }
    app_changes_list_rollback_warnings(r->newest->app, (r->result ? r->result : r->old)->app,
                                       r->result ? NULL : &r->names, ret);
    for (size_t i = 0; r->applied && i < r->applied->n_warnings; i++)
        ensure(strv_add(ret, r->applied->warnings[i]) == 0);
}

static void reply_rolled_back(struct call *c) {
    const struct rollback *r = c->data;
    Orlop__RollbackAnswer m = ORLOP__ROLLBACK_ANSWER__INIT;
    m.app = r->params->app;
    m.as_revision = r->old->revision;
    m.dry_run = r->params->dry_run;
    if (m.dry_run) {
        m.changes = r->foreseen->changes;
        m.n_changes = r->foreseen->n_changes;
        m.changed = deploy_would_change(r->foreseen);
    } else {
        m.revision = r->applied->revision;
        m.changed = r->applied->changed;
    }
    auto_strv struct strv warnings = {0};
    list_warnings(r, &warnings);
    m.warnings = warnings.v;
    m.n_warnings = warnings.n;
    reply_message(c, &m.base);
}

/* The scheduler decides what a rollback of single services restores. */
static void request_applied_revision(struct call *c) {
    struct rollback *r = c->data;
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = r->params->app;
    q.revision = r->applied->revision;
    call_try(c, ORLOP__METHOD__APP_SPEC, &q, &r->result, &r->result_error);
    call_then(c, reply_rolled_back);
}

static void apply_target_revision(struct call *c) {
    struct rollback *r = c->data;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    for (size_t i = 0; i < r->params->n_services; i++) {
        const char *name = r->params->services[i];
        if (up_find_service(r->old->app, name, strlen(name))) continue;
        reply_error_with_status(c, 404, -ENOENT, "revision %llu has no service %s",
                                (unsigned long long) r->old->revision, name);
        return;
    }
    q.request = call_next_request_id(c);
    q.app = r->old->app;
    q.skip_canary = true;
    q.remove_orphans = !r->params->n_services;
    q.only = r->params->services;
    q.n_only = r->params->n_services;
    dry.apply = &q;
    dry.preflight = true;
    if (r->params->dry_run)
        call_request(c, ORLOP__METHOD__DRY_RUN, &dry, &r->foreseen);
    else
        call_request(c, ORLOP__METHOD__APP_APPLY, &q, &r->applied);
    call_then(c, r->params->dry_run || !r->names.n ? reply_rolled_back : request_applied_revision);
}

static void check_target_images(struct call *c) {
    struct rollback *r = c->data;
    struct rollback_images *x = &r->images;
    if (!x->target)
        *x = (struct rollback_images){.now = r->newest->app,
                                      .target = r->old->app,
                                      .services = &r->names,
                                      .arena = &c->arena};
    if (rollback_images_next(x)) {
        call_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &x->request, &x->response, &x->error);
        call_then(c, check_target_images);
    } else if (x->error.code) {
        reply_error_with_status(c, 404, x->error.code, "%s", x->error.text);
    } else {
        apply_target_revision(c);
    }
}

static void find_older_target_revision(struct call *c) {
    struct rollback *r = c->data;
    if (r->old && revisions_is_rollback_target(r->newest, r->old, &r->names))
        check_target_images(c);
    else if (++r->tried < r->newest->n_kept)
        request_revision(c, r->newest->kept[r->tried], &r->old, find_older_target_revision);
    else
        reply_error_with_status(
            c, 404, -ENOENT,
            "no stored revision of %s differs from the current one in %s and did not fail",
            r->params->app, r->params->n_services ? r->params->services[0] : "anything");
}

static void choose_revision(struct call *c) {
    struct rollback *r = c->data;
    uint64_t target =
        r->params->to ? r->params->to : revisions_find_last_good(r->status, r->newest, &r->names);
    if (target)
        request_revision(c, target, &r->old, check_target_images);
    else
        find_older_target_revision(c);
}

void rollback_begin(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    const Orlop__RollbackRequest *params = (void *) request;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    (void) what;
    if (params->n_services > ROLLBACK_NAMES_MAX) { /* bounds the copy that the call retains */
        reply_error_with_status(c, 413, -E2BIG, "too many service names (at most %d)",
                                ROLLBACK_NAMES_MAX);
        return;
    }
    struct rollback *r = c->data = need(arena_alloc(&c->arena, sizeof *r));
    r->params = need(arena_copy(&c->arena, request));
    r->names = (struct args){.operands = r->params->services, .n = (int) r->params->n_services};
    q.app = r->params->app;
    call_request(c, ORLOP__METHOD__APP_STATUS, &q, &r->status);
    request_revision(c, 0, &r->newest, choose_revision);
}
