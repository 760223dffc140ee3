// SPDX-License-Identifier: Apache-2.0
/* agent/routes/steps.h - the commands that make what HAProxy says it has equal to the table. Pure.
 *
 * Role     nothing is remembered: whoever asks the proxy finds where an agent that was killed has stopped. The order drops no
 *          request: what is new is there before the map leads to it, and what is old goes last.
 * Thread   [any].
 * See      README.md; tests/unit/agent/test_routes.c
 */
#ifndef ORLOP_AGENT_ROUTES_STEPS_H
#define ORLOP_AGENT_ROUTES_STEPS_H

#include "agent/routes/table.h"
#include "runtime/base/buf.h"

/* HAProxy makes none while it runs. Beyond the routes: those that are gone, and still have connections. */
enum { STEPS_BACKENDS = ROUTES_MAX + 250 };
/* Servers that are gone, and may still have connections: so many are tried in one turn. */
enum { STEPS_DELETIONS = 512 };

/* Keys of the map that no request has. */
#define STEPS_READY "?ready"
#define STEPS_THUMBPRINT "?thumbprint"

enum steps_question { STEPS_MAP, STEPS_SERVERS, STEPS_STORED, STEPS_LISTED, STEPS_QUESTIONS };
extern const char *const steps_questions[STEPS_QUESTIONS];

struct steps {
    struct buf commands; /* a NUL behind each; they have keys: steps_fini wipes them */
    size_t needed;       /* of them, those without which it does not serve the table */
    struct err fault;    /* a part of the table for which there are none */
};

/* ANSWERS: to steps_questions; they are cut up. -ENOMEM; end RET whatever is returned. */
must_use int steps_plan(const struct route_table *t, char *const answers[static STEPS_QUESTIONS],
                        struct steps *ret);
void steps_fini(struct steps *s);

#endif
