// SPDX-License-Identifier: Apache-2.0
/* Diffs HAProxy's reported state against the route table, and produces runtime API commands. It is stateless, so it
 * resumes after a crash. To drop no request, servers are added before the map refers to them, and removals come
 * last. Any thread; no I/O. */
#ifndef ORLOP_AGENT_INGRESS_DIFF_H
#define ORLOP_AGENT_INGRESS_DIFF_H

#include "agent/ingress/table.h"
#include "proto/base/buf.h"

/* HAProxy cannot add backends at run time. The spare ones cover removed routes that still have connections. */
enum { STEPS_BACKENDS = ROUTES_MAX + 250 };
/* Deletions of draining servers attempted per round. */
enum { STEPS_DELETIONS = 512 };

/* Map keys that no request can match. */
#define STEPS_READY "?ready"
#define STEPS_THUMBPRINT "?thumbprint"

enum steps_question { STEPS_MAP, STEPS_SERVERS, STEPS_STORED, STEPS_LISTED, STEPS_QUESTIONS };
extern const char *const steps_questions[STEPS_QUESTIONS];

struct steps {
    struct buf commands; /* NUL-terminated; steps_fini wipes the private keys in them */
    size_t needed;       /* how many are required to serve the table */
    struct err fault;    /* why part of the table cannot be applied */
};

/* ANSWERS are the responses to steps_questions, and are modified. Call steps_fini even after -ENOMEM. */
must_use int steps_plan(const struct route_table *t, char *const answers[static STEPS_QUESTIONS],
                        struct steps *ret);
void steps_fini(struct steps *s);

#endif
