// SPDX-License-Identifier: Apache-2.0
/* Schema validation of Docker API request bodies. Afterwards each field has its declared type or is absent. Names
 * are case-insensitive, as in Docker. Empty values (null, false, 0, "", [], {}) are accepted for any name and type.
 * No I/O. */
#ifndef ORLOP_CLI_DOCKER_SCHEMA_H
#define ORLOP_CLI_DOCKER_SCHEMA_H

#include <jansson.h>

#include "proto/base/err.h"

enum schema_type {
    SCHEMA_TEXT,
    SCHEMA_INTEGER,
    SCHEMA_COUNT, /* an integer that is not negative */
    SCHEMA_REAL,
    SCHEMA_FLAG,
    SCHEMA_TEXTS,
    SCHEMA_WORDS,  /* a string, or a list of strings */
    SCHEMA_PAIRS,  /* an object of strings */
    SCHEMA_OBJECT, /* with the members OF */
    SCHEMA_LIST,   /* OF describes each item; for SCHEMA_MAP, each value */
    SCHEMA_MAP,
    SCHEMA_OBJECTS, /* a list of objects with the members OF */
    SCHEMA_ANY,     /* accepted and ignored */
    SCHEMA_REFUSED, /* Docker acts on it and Orlop cannot, so only an empty value is accepted */
};

/* A table of them ends with {0}. */
struct schema {
    const char *names; /* space-separated */
    enum schema_type type;
    const struct schema *of;
};

/* Returns a copy of BODY with canonical names, without nulls and without empty values that do not fit the schema. On
 * NULL, ERR has -EINVAL and starts with the field's path. */
json_t *schema_validate(const json_t *body, const struct schema *members, struct err *err);

/* Docker ignores fields that it does not know, and clients rely on that. Call this on a request before
 * schema_validate: it deletes them from BODY, and appends a text for the first few to WARNINGS, which may be NULL. */
void schema_drop_unknown(json_t *body, const struct schema *members, json_t *warnings);

/* Getters for a validated object; "", 0 or false if the field is missing. */
const char *schema_text(const json_t *object, const char *name);
json_int_t schema_integer(const json_t *object, const char *name);
bool schema_flag(const json_t *object, const char *name);

#endif
