// SPDX-License-Identifier: Apache-2.0
/* Resolves command-line names: first as a service of the current app, then as a container of any app, by name, ID,
 * ID prefix of at least 12 digits, or task ID. Event loop only; changes only caches. */
#ifndef ORLOP_SCHEDULER_STATE_NAMES_H
#define ORLOP_SCHEDULER_STATE_NAMES_H

#include "scheduler/state/state.h"

/* Whether APP matches NAME. Both are full names (proto/model/tenant.h); "" and "<tenant>@" match all apps of that owner. */
bool names_app(const char *app, const char *name);
/* Returns the newest task of the container NAME. Only containers of APP's tenant are visible. */
struct task *names_find_task(const struct state *s, const char *app, const char *name);
/* Finds a container by an ID prefix of any length. NULL: no match, or ambiguous. */
struct task *names_find_by_container_id(const struct state *s, const char *app, const char *id);

/* The set of names in a request. Matching a task against it takes constant time. */
struct names {
    struct map said;     /* the names as given */
    struct map id_heads; /* the first 12 digits of those that may be ids */
    uint64_t id_lengths; /* bit N - 1: one of them may be the first N digits of a container's id */
};
/* Copies V. Call names_fini() even after -ENOMEM. */
must_use int names_init(struct names *names, const char *const *v, size_t n);
void names_fini(struct names *names);
bool names_has(const struct names *names, const char *name);
/* Whether one of NAMES refers to T. APP is the current app, or "". */
bool names_match(const struct state *s, const char *app, const struct names *names,
                 const struct task *t);

/* Is NAME an id of T, or of its container? */
bool names_matches_task_id(const struct task *t, const char *name);
/* Returns 0, or -ENOENT with a list of the valid names. Containers removed by `orlop rm` do not count. */
int names_check(const struct state *s, const char *app, const char *name, struct err *why);
/* Whether NAME is a service or container with logs, even one being removed. IN_APP: search only APP. */
bool names_is_known_log_source(const struct state *s, const char *app, const char *name,
                               bool in_app);
/* Sets the error of names_check(). Returns -ENOENT. */
int names_not_found_error(const struct state *s, const char *app, const char *name,
                          struct err *why);

#endif
