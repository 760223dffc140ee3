// SPDX-License-Identifier: Apache-2.0
/* Reverts a failed network change (network_change.h) by deploying the accepted release on the previous networks. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "scheduler/state/accepted.h"
#include "scheduler/state/app_history.h"
#include "scheduler/state/network_change.h"

enum { RESPONSE_BYTES = 1024 };

static int deploy_accepted(struct state *s, const struct app *a, const struct spec *networks) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__AppApplyRequest request = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__App app;
    struct buf response;
    struct err why = {0};
    int r = accepted_manifest(a, networks, &arena, &app);
    if (r < 0) return r;
    request.app = &app;
    request.tenant = app.tenant;
    request.remove_orphans = request.skip_canary = true;
    buf_init(&response, RESPONSE_BYTES);
    r = apply__app_apply(s, &request, &response, &why);
    buf_fini(&response);
    return r;
}

int apply__revert_network_change(struct state *s, struct service *svc, const char *reason) {
    if (!network_change_reverts(svc)) return 0;
    struct app *a = svc->app;
    struct spec *networks = spec_pin(svc->update.good);
    const uint64_t rejected = a->spec->revision;
    int r = deploy_accepted(s, a, networks);
    spec_unpin(networks);
    if (r < 0 || a->spec->revision == rejected) return r == -ENOMEM ? r : 0;
    app_history_record_revert(svc, reason);
    char text[SPEC_REASON_MAX + 40];
    snprintf(text, sizeof text, "rolled back with its network: %s", a->spec->revert_reason);
    state__emit(s, CHANGE_UPDATE, a, svc, NULL, text);
    return 1;
}
