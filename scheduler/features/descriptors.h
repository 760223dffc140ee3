// SPDX-License-Identifier: Apache-2.0
/* The descriptor of each feature, defined in its feature.c. The feature's other files use its
 * address as the key for feature_data. */
#ifndef ORLOP_SCHEDULER_FEATURES_DESCRIPTORS_H
#define ORLOP_SCHEDULER_FEATURES_DESCRIPTORS_H

#include "scheduler/core/feature.h"

extern const struct feature audit_feature;
extern const struct feature backups_feature;
extern const struct feature canary_feature;
extern const struct feature data_feature;
extern const struct feature history_feature;
extern const struct feature images_feature;
extern const struct feature ingress_feature;
extern const struct feature jobs_feature;
extern const struct feature links_feature;
extern const struct feature metrics_feature;
extern const struct feature previews_feature;
extern const struct feature programs_feature;
extern const struct feature sandboxes_feature;
extern const struct feature silences_feature;
extern const struct feature snapshots_feature;
extern const struct feature sources_feature;
extern const struct feature sso_feature;
extern const struct feature standby_feature;
extern const struct feature syslog_feature;
extern const struct feature tenants_feature;
extern const struct feature traffic_feature;
extern const struct feature usage_feature;
extern const struct feature variables_feature;
extern const struct feature verify_feature;
extern const struct feature webhooks_feature;

#endif
