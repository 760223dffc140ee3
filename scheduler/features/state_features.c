// SPDX-License-Identifier: Apache-2.0
/* The features of the replicated state machine, each defined in NAME/state/feature.c. Hooks run in
 * this order, so changing it can change the result of a replay. */
#include "scheduler/state/state_feature.h"

extern const struct state_feature tenants_state, webhooks_state, images_state, snapshots_state,
    ingress_state, jobs_state, backups_state, canary_state, data_state, links_state, standby_state,
    sandboxes_state, usage_state, silences_state, sources_state, variables_state, previews_state,
    sso_state, syslog_state, names_state;

const struct state_feature *const state_features[] = {
    &tenants_state,   &webhooks_state, &images_state,
    &snapshots_state, &ingress_state,  &jobs_state,
    &backups_state,   &canary_state,   &data_state,
    &links_state,     &standby_state,  &sandboxes_state,
    &usage_state,     &silences_state, &sources_state,
    &variables_state, &previews_state, &sso_state,
    &syslog_state,    &names_state,    NULL,
};
