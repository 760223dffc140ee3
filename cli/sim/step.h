// SPDX-License-Identifier: Apache-2.0
/* cli/sim/step.h - a line of `orlop sim` as a step.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_SIM_STEP_H
#define ORLOP_CLI_SIM_STEP_H

#include "proto/simulator.h"

struct step {
    Orlop__SimStep what; /* of `up` and `run` without the app: */
    const char *app;     /* NULL: as the file says */
    const char *file;    /* of `up`; NULL: the one that any verb would find */
    const char *model;   /* of `run`: a Compose file's text; else NULL */
};

/* Pure. *RET points into A. -EINVAL with a sentence. */
must_use int step_parse(const char *line, struct arena *a, struct step *ret, struct err *why);

#endif
