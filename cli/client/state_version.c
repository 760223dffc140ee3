// SPDX-License-Identifier: Apache-2.0
#include "state_version.h"

#include <stdio.h>

#include "proto/model/settings.h"
#include "proto/model/state_version.h"

int client_state_version(struct client *c, uint32_t *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__VersionAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__VERSION, &q, &a, &answer);
    if (!r) *ret = answer->state_version;
    return r;
}

/* Release 0.3.0 reports no state version, so features that it already had are checked only by the leader. */
int client_require_feature(struct client *c, enum gated_setting setting) {
    uint32_t version = 0;
    struct err why;
    if (gated_scheduler_version(setting) < RULES_LEADER_ADMITS) return 0;
    int r = client_state_version(c, &version);
    if (r || gated_check_schedulers(setting, version, &why) == 0) return r;
    return cli_fail(EXIT_FAILED, "%s", why.text);
}

/* An older leader would store the field without reading it. */
static int drop_unsupported_order(struct client *c, const Orlop__App *app) {
    const enum gated_setting newest = gated_newest_setting_in_app(app);
    uint32_t version = 0;
    if (newest == GATED__COUNT ||
        gated_scheduler_version(newest) < gated_scheduler_version(GATED_STOP_FIRST))
        return 0;

    const int r = client_state_version(c, &version);
    const char *warning = r ? NULL : gated_drop_stop_first(app, version);
    if (warning) fprintf(stderr, "orlop: warning: %s\n", warning);
    return r;
}

/* An older leader would see the unknown field as a change, and replace the containers. Its nodes use a score of 0 anyway. */
static int drop_unsupported_oom_score(struct client *c, const Orlop__App *app) {
    uint32_t version = 0;
    if (!settings_app_has_zero_oom_score(app)) return 0;

    const int r = client_state_version(c, &version);
    if (!r) settings_drop_unsupported(app, version);
    return r;
}

int client_check_app_supported(struct client *c, const Orlop__App *app) {
    int r = drop_unsupported_order(c, app);
    if (!r) r = drop_unsupported_oom_score(c, app);
    if (r) return r;

    const enum gated_setting newest = gated_newest_setting_in_app(app);
    return newest == GATED__COUNT ? 0 : client_require_feature(c, newest);
}
