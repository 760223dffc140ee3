// SPDX-License-Identifier: Apache-2.0
#include "scheduler/features/descriptors.h"

static const struct method_binding methods[] = {{0}};

const struct feature previews_feature = {.methods = methods};
