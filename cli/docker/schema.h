// SPDX-License-Identifier: Apache-2.0
/* Schema validation of Docker API request bodies. Afterwards each field has its declared type or is absent. Names
 * are case-insensitive, as in Docker. Empty values (null, false, 0, "", [], {}) are accepted for any name and type.
 * No I/O. */
#ifndef ORLOP_CLI_DOCKER_SCHEMA_H
#define ORLOP_CLI_DOCKER_SCHEMA_H

#include <jansson.h>
#include <stdbool.h>

#include "proto/base/err.h"

enum shape_type {
    SHAPE_TEXT,
    SHAPE_INTEGER,
    SHAPE_COUNT, /* an integer that is not negative */
    SHAPE_REAL,
    SHAPE_FLAG,
    SHAPE_TEXTS,
    SHAPE_WORDS,  /* a string, or a list of strings */
    SHAPE_PAIRS,  /* an object of strings */
    SHAPE_OBJECT, /* with the members OF */
    SHAPE_LIST,   /* OF describes each item; for SHAPE_MAP, each value */
    SHAPE_MAP,
    SHAPE_OBJECTS, /* a list of objects with the members OF */
    SHAPE_ANY,     /* accepted and ignored */
};

/* A table of them ends with {0}. */
struct shape {
    const char *names; /* space-separated */
    enum shape_type type;
    const struct shape *of;
};

/* Returns a copy of BODY with canonical names, without nulls and without empty values that do not fit the schema. On
 * NULL, ERR has -EINVAL and starts with the field's path. */
json_t *shape_read(const json_t *body, const struct shape *members, struct err *err);

/* Getters for a validated object; "", 0 or false if the field is missing. */
const char *shape_text(const json_t *object, const char *name);
json_int_t shape_integer(const json_t *object, const char *name);
bool shape_flag(const json_t *object, const char *name);

#endif
