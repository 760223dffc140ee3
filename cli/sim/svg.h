// SPDX-License-Identifier: Apache-2.0
/* Draws a simulated placement as SVG: one box per node, filled by its apps. */
#ifndef ORLOP_CLI_SIM_SVG_H
#define ORLOP_CLI_SIM_SVG_H

#include <stdio.h>

#include "sim.pb-c.h"

void svg_print(const Orlop__SimCluster *c, FILE *out);

#endif
