// SPDX-License-Identifier: Apache-2.0
/* The consequences that only the state after a deployment shows, such as downtime. None of them is harmful. */
#ifndef ORLOP_SCHEDULER_API_ROLLOUT_CONSEQUENCES_H
#define ORLOP_SCHEDULER_API_ROLLOUT_CONSEQUENCES_H

#include "proto/model/consequence.h"
#include "scheduler/state/state.h"

/* APP has just got a new revision, in the real state or in that of a dry run. */
void rollout_list_consequences(const struct app *app, struct consequences *list);

#endif
