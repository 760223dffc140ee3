// SPDX-License-Identifier: Apache-2.0
/* The metrics feature: Prometheus metrics and usage history. */
#include "api.h"
#include "scheduler/features/descriptors.h"

static const struct method_binding methods[] = {
    {ORLOP__METHOD__USAGE_HISTORY, .handler = api__usage_history},
    {ORLOP__METHOD__METRICS, .handler = api__metrics},
    {0},
};

const struct feature metrics_feature = {
    .methods = methods,
};
