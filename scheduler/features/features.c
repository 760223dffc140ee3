// SPDX-License-Identifier: Apache-2.0
/* The features of the scheduler process. */
#include "descriptors.h"

/* Tenants precede images: access is checked by digest, which the former requires.
 * Previews rewrite a manifest after snapshots have adapted it for a clone.
 * Ingress, traffic and canary each extend the view that the previous one built. */
const struct feature *const sched_features[SCHED_FEATURES_MAX + 1] = {
    &tenants_feature, &images_feature,   &snapshots_feature, &jobs_feature,      &ingress_feature,
    &metrics_feature, &webhooks_feature, &backups_feature,   &verify_feature,    &traffic_feature,
    &canary_feature,  &data_feature,     &links_feature,     &standby_feature,   &sandboxes_feature,
    &usage_feature,   &silences_feature, &sources_feature,   &variables_feature, &previews_feature,
    &sso_feature,     &syslog_feature,   &history_feature,   &audit_feature,     &programs_feature,
};
