// SPDX-License-Identifier: Apache-2.0
/* Decides which problem follows from which. A problem and its followers are one incident. Problem.cause always names
 * the root, so an incident has two levels. Pure. See README.md */
#ifndef ORLOP_SCHEDULER_PROBLEMS_CAUSES_H
#define ORLOP_SCHEDULER_PROBLEMS_CAUSES_H

#include "scheduler/state/state.h"
#include "table.h"

enum {
    CAUSE_BEFORE_MS = 60000, /* symptoms can appear before the node is declared down */
    CAUSE_AFTER_MS = 300000,
    CAUSE_RELEASE_MS = 3600000,
};

/* The cause of the finding M, which is about to be added to T; "": none. M->cause may propose a node.down. */
const char *problem_find_cause(const struct problem_table *t, const struct state *s,
                               const Orlop__Problem *m, char buf[static PROBLEM_KEY_MAX]);
const char *problem_node_down_key(const char *node, char buf[static PROBLEM_KEY_MAX]);
/* Whether a problem with CODE can have a cause, or be one. */
bool problem_can_be_grouped(const char *code);

/* The down node that explains a symptom of SVC which began at SINCE_MS, or NULL. */
const struct node *problem_find_down_node(const struct service *svc, int64_t since_ms);
/* Whether a recent release has changed SVC, and nothing else explains its errors. */
bool problem_release_is_suspect(const struct service *svc, int64_t now_ms);

#endif
