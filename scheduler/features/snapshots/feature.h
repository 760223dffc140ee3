// SPDX-License-Identifier: Apache-2.0
/* The snapshots feature: app snapshots, rollbacks, clones and moves. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FEATURE_H

#include "scheduler/core/feature.h"

extern const struct feature snapshots_feature;

method_handler api__snapshot_create;
method_handler api__snapshot_list;
method_handler api__snapshot_remove;
method_handler api__snapshot_rollback;
method_handler api__app_clone;
method_handler api__service_move;
method_handler api__swap_status;
method_handler api__snapshot_head;
method_handler api__snapshot_read;
method_handler api__snapshot_import;
method_handler api__snapshot_adopt;
method_handler api__snapshot_copy;

#endif
