// SPDX-License-Identifier: Apache-2.0
/* cli/docker/shape.h - which members a body of Docker's API may have, and of which types.
 *
 * Role     the one check of a body: who reads it afterwards finds each member of its type, or not at all. Names are read
 *          whatever their case, as Docker does. What clients send for "nothing" (null, false, 0, "", [], {}) is no wish,
 *          whatever its name and type.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_DOCKER_SHAPE_H
#define ORLOP_CLI_DOCKER_SHAPE_H

#include <jansson.h>
#include <stdbool.h>

#include "runtime/base/err.h"

enum shape_type {
    SHAPE_TEXT,
    SHAPE_INTEGER,
    SHAPE_COUNT, /* an integer that is not negative */
    SHAPE_REAL,
    SHAPE_FLAG,
    SHAPE_TEXTS,
    SHAPE_WORDS,  /* a text, or a list of them */
    SHAPE_PAIRS,  /* an object of texts */
    SHAPE_OBJECT, /* with the members OF */
    SHAPE_LIST,   /* each item is what the one row OF says; so is each value of the next */
    SHAPE_MAP,
    SHAPE_OBJECTS, /* a list of objects with the members OF */
    SHAPE_ANY,     /* nobody reads it */
};

/* A table of them ends with {0}. */
struct shape {
    const char *names; /* with blanks between them */
    enum shape_type type;
    const struct shape *of;
};

/* BODY with the names of MEMBERS, without nulls and without what is no wish and has no place: a new reference. NULL: ERR has
 * -EINVAL and a sentence that begins with the member's path. */
json_t *shape_read(const json_t *body, const struct shape *members, struct err *err);

/* Of what was read: "", 0 and false where it is missing. */
const char *shape_text(const json_t *object, const char *name);
json_int_t shape_integer(const json_t *object, const char *name);
bool shape_flag(const json_t *object, const char *name);

#endif
