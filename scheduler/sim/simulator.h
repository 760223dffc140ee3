// SPDX-License-Identifier: Apache-2.0
/* The planner for `orlop sim`. */
#ifndef ORLOP_SCHEDULER_SIM_SIMULATOR_H
#define ORLOP_SCHEDULER_SIM_SIMULATOR_H

#include "proto/ipc/simulator.h"

extern const struct simulator scheduler_simulator;

#endif
