// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_nodes.h - how much nodes may be told.
 *
 * Role     each node keeps its own tasks, with all that they are made of, and the names and addresses of all services.
 *          One that is told more than it takes leaves its session, comes back, and is told the same again. So who would
 *          make it too much is refused when the change is asked for, before the log has it; a tenant also when it is applied.
 * Thread   [loop]. Pure.
 * See      proto/limits.h: LIMIT_NODE_TASKS_BYTES, LIMIT_VIEW_BYTES
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_NODES_H
#define ORLOP_SCHEDULER_STATE_QUOTA_NODES_H

#include "state.h"

/* What is to be in the place of APP (NULL: none), or, with ONEOFF, its service beside it. */
struct quota_nodes {
    const struct app *app;
    const struct spec *spec; /* sealed */
    const char *oneoff;
    Orlop__RegistryLogin *const *logins; /* that come with it */
    size_t n_logins;
};

/* -EDQUOT, -ENOSPC with a sentence. What takes no more than it did may always come. */
must_use int quota_nodes_check(const struct state *s, const struct quota_nodes *q, struct err *why);
/* The same of SVC as the revision has it that its update goes back to. */
must_use int quota_nodes_check_back(const struct service *svc, struct err *why);

/* After A has got a revision, a one-off or a login. */
void quota_nodes_note(const struct app *a);
/* What all apps take, of what each node is told, and in tasks. */
void quota_nodes_all(const struct state *s, uint64_t *ret_view, uint64_t *ret_tasks);

#endif
