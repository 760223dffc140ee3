// SPDX-License-Identifier: Apache-2.0
/* API handlers of the images feature. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_FEATURE_H

#include "scheduler/core/method.h"

method_handler api__task_usage;
method_handler api__image_import;
method_handler api__image_list;
method_handler api__image_inspect;
method_handler api__image_remove;
method_handler api__image_resolve;
method_handler api__image_pull;
method_handler api__image_push;
method_handler api__registry_login;
method_handler api__image_tag;
method_handler api__image_save;
method_handler api__image_prune;
method_handler api__image_usage;
method_handler api__volume_create;
method_handler api__volume_list;
method_handler api__volume_remove;

#endif
