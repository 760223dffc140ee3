// SPDX-License-Identifier: Apache-2.0
/* cli/sim/picture.h - who is where, as SVG: a box for each node, filled by its apps.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_SIM_PICTURE_H
#define ORLOP_CLI_SIM_PICTURE_H

#include <stdio.h>

#include "sim.pb-c.h"

void picture_print(const Orlop__SimCluster *c, FILE *out);

#endif
