// SPDX-License-Identifier: Apache-2.0
/* Reads Service.origin: which settings came from variables and env files. Pure. */
#ifndef ORLOP_PROTO_MODEL_ORIGIN_H
#define ORLOP_PROTO_MODEL_ORIGIN_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/map.h"

/* The prefixes of Interpolation.setting. */
#define ORIGIN_ENVIRONMENT "environment."
#define ORIGIN_CONFIGS "configs."

/* A service's environment by key. Borrows from the service. */
struct environment {
    struct map values;       /* strings */
    struct map interpolated; /* Orlop__Interpolation */
    struct map of_files;     /* not NULL: an env file sets it */
};

/* Call environment_fini() even after -ENOMEM. */
must_use int environment_index(const Orlop__Service *def, struct environment *ret);
void environment_fini(struct environment *e);

/* NULL: SETTING of DEF uses no variable, or that is unknown. */
Orlop__Interpolation *origin_find(const Orlop__Service *def, const char *setting);

#endif
