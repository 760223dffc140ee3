// SPDX-License-Identifier: Apache-2.0
/* Parses one step of an `orlop sim` scenario. */
#ifndef ORLOP_CLI_SIM_STEP_H
#define ORLOP_CLI_SIM_STEP_H

#include "proto/ipc/simulator.h"

struct step {
    Orlop__SimStep what; /* for `up` and `run`, the app is described below */
    const char *app;     /* NULL: the name in the file */
    const char *file;    /* for `up`; NULL: the default Compose file */
    const char *model;   /* of `run`: a Compose file's text; else NULL */
};

/* Parses LINE without I/O, allocating in A. On -EINVAL, WHY has the message. */
must_use int step_parse(const char *line, struct arena *a, struct step *ret, struct err *why);

#endif
