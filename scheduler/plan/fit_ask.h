// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/fit_ask.h - what a service asks of nodes whatever they hold, answered for each class (fit_nodes.h).
 *
 * Role     services that ask the same share the answers: a question is the text of what is asked.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_ASK_H
#define ORLOP_SCHEDULER_PLAN_FIT_ASK_H

#include "fit_nodes.h"

enum fit_question {
    FIT_ALLOWS, /* 1: its constraints hold */
    FIT_TIER,   /* lower is better: it can limit the disk, then the leanings about nodes */
    FIT_ZONE,   /* by each spread; nodes without the label are a zone, too */
    FIT_QUESTIONS = FIT_ZONE + SPREADS_MAX,
};

/* RET: NULL for what the service does not ask. -ENOMEM as fit_nodes_ask. */
must_use int fit_ask(struct fit_nodes *x, const struct place *p, const struct leanings *l,
                     const struct fit_answers *ret[static FIT_QUESTIONS]);

#endif
