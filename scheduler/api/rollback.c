// SPDX-License-Identifier: Apache-2.0
/* Turns a rollback into an APP_APPLY request, which is then authorized, admitted and logged like a client's. */
#include "scheduler/state/rollback/rollback.h"

#include "bus.pb-c.h"
#include "consent.h"
#include "deployer.h"
#include "handlers.h"
#include "write.h"

/* The app keeps its registry credentials, and apply reads external secrets from the store again. */
static void remove_stored_values(Orlop__App *app) {
    app->n_logins = 0;
    for (size_t i = 0; i < app->n_secrets; i++)
        if (*app->secrets[i]->external) app->secrets[i]->data = (ProtobufCBinaryData){0};
}

/* An earlier revision may have access that an administrator has since taken from a deploy token. */
static int authorize(const struct sched *s, struct bus_stream *stream,
                     Orlop__AppApplyRequest *apply, struct arena *arena, struct err *why) {
    struct scope caller = *s->scope;
    struct consequences denied = {.arena = arena};
    caller.method = ORLOP__METHOD__APP_APPLY;
    int r = scope_apply_tenant(caller.tenant, &apply->base, arena, why);
    if (r < 0 || !*caller.deploy_app) return r;

    r = deployer_restrict_request(&s->state, &caller, &apply->base, arena, &denied, why);
    if (r < 0 && denied.n) consent_send_denial(&s->state, stream, apply, &denied);
    return r;
}

/* Sends the rollback's notes as part of a response of type DESC. False: STREAM has received an error. */
static bool make_apply_request(const struct sched *s, struct bus_stream *stream,
                               const Orlop__AppRollbackRequest *request,
                               const ProtobufCMessageDescriptor *desc, struct arena *arena,
                               Orlop__AppApplyRequest *apply) {
    struct rollback rollback;
    struct err why = {0};
    int r = rollback_prepare(&s->state, request, arena, &rollback, &why);
    if (r == 0) {
        *apply = rollback.apply;
        remove_stored_values(apply->app);
        r = authorize(s, stream, apply, arena, &why);
    }
    if (r == 0) r = consent_send(stream, &rollback.notes, desc, &why);
    if (r < 0) bus_fail(stream, r, "%s", why.code ? why.text : err_text(r));
    return r == 0;
}

void api__app_rollback(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AppRollbackRequest *request = (const void *) req;
    Orlop__AppApplyRequest apply = ORLOP__APP_APPLY_REQUEST__INIT;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);

    /* A retry gets the stored response. The first attempt has changed the history, so it must not look for a target. */
    if (api__is_retry(s, request->request))
        api__write(s, stream, ORLOP__ENTRY__WHAT_APP_APPLY, &apply.base, request->request);
    else if (make_apply_request(s, stream, request, &orlop__app_apply_answer__descriptor, &arena,
                                &apply))
        api__app_apply(s, stream, &apply.base);
}

void api__dry_run_rollback(struct sched *s, struct bus_stream *stream,
                           const Orlop__DryRunRequest *request) {
    Orlop__AppApplyRequest apply = ORLOP__APP_APPLY_REQUEST__INIT;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    if (!make_apply_request(s, stream, request->rollback, &orlop__dry_run_answer__descriptor,
                            &arena, &apply))
        return;

    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    dry.apply = &apply;
    dry.preflight = request->preflight;
    api__dry_run(s, stream, &dry.base);
}
