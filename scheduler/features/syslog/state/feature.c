// SPDX-License-Identifier: Apache-2.0
#include "scheduler/state/state_feature.h"

const struct state_feature syslog_state = {0};
