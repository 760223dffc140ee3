// SPDX-License-Identifier: Apache-2.0
/* Parses and evaluates placement constraints such as "node.role == manager", for the Compose loader, validation and
 * the planner. */
#ifndef ORLOP_PROTO_MODEL_CONSTRAINT_H
#define ORLOP_PROTO_MODEL_CONSTRAINT_H

#include "proto/base/err.h"
#include "proto/base/map.h"

enum { CONSTRAINT_TEXT_MAX = 256 };

struct constraint {
    char key[CONSTRAINT_TEXT_MAX], value[CONSTRAINT_TEXT_MAX];
    bool differs; /* != */
};

/* -EINVAL: not "KEY == VALUE" or "KEY != VALUE", or an unknown key. */
must_use int constraint_parse(const char *text, struct constraint *ret, struct err *err);

/* Parses a `prefer` or `avoid` item: a constraint, or "service == NAME" for the nodes that run that service of the
 * app. */
must_use int constraint_parse_affinity(const char *text, struct constraint *ret, struct err *err);
bool constraint_is_service(const struct constraint *c);

/* Node attributes that constraints can test. */
struct constraint_node {
    const char *id, *hostname, *arch;
    const struct map *labels; /* name -> value */
    bool manager;             /* else a worker */
    bool exact_labels;        /* compare label values case-sensitively */
};
bool constraint_holds(const struct constraint *c, const struct constraint_node *n);

#endif
