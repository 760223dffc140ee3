// SPDX-License-Identifier: Apache-2.0
#include "feature.h"

static const struct method_binding methods[] = {
    {ORLOP__METHOD__USAGE_HISTORY, .handler = api__usage_history},
    {ORLOP__METHOD__METRICS, .handler = api__metrics},
    {0},
};

const struct feature metrics_feature = {
    .methods = methods,
};
