// SPDX-License-Identifier: Apache-2.0
#include "scheduler/state/quota_nodes.h"
