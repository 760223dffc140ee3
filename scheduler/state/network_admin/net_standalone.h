// SPDX-License-Identifier: Apache-2.0
/* Standalone networks: created by `network create`, or left by a removed app while others use them. Apps join them
 * as `external`, and only `network rm` deletes them. Users can create NET_STANDALONE_MAX. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_NET_STANDALONE_H
#define ORLOP_SCHEDULER_STATE_NET_STANDALONE_H

#include "scheduler/state/state.h"

enum { NET_STANDALONE_MAX = 1024, NET_DEFINITION_BYTES = 16 << 10 };

/* Client writes. Return 0, -ENOMEM (fatal), or a rejection with a message in WHY. */
must_use int apply__network_create(struct state *s, const Orlop__NetworkCreateRequest *r,
                                   struct err *why);
must_use int apply__network_remove(struct state *s, const Orlop__NetworkRemoveRequest *r,
                                   struct err *why);

/* Their preconditions. */
must_use int net_may_create(const struct state *s, const Orlop__NetworkCreateRequest *r,
                            struct err *why);
must_use int net_may_remove(const struct state *s, const Orlop__NetworkRemoveRequest *r,
                            struct err *why);

/* As in Docker, a stopped standalone container does not keep its networks. Before A starts, net_check_start requires
 * that they exist, and net_reattach_stopped_container joins those that were created again. Both ignore other apps. */
must_use int net_check_start(const struct state *s, const struct app *a, struct err *why);
must_use int net_reattach_stopped_container(struct state *s, struct app *a);

/* N's own definition, or that in its app's newest revision. NULL if that revision lacks it. */
const Orlop__Network *net_definition(const struct network *n);

/* Emits an event. TEXT may be NULL. */
void net_emit(struct state *s, enum change_kind kind, const struct network *n, const char *text);

/* Whether A has tasks on N, or names it in the current revision or a rollback target. */
bool net_is_used(const struct network *n, const struct app *a);
/* An app, not BUT (may be NULL), that uses N; NULL = none. */
const struct app *net_find_app_using(const struct state *s, const struct network *n,
                                     const struct app *but);
/* An app other than N's own that has a candidate, and needs N now or after the decision on it. It may have no address there. */
const struct app *net_find_undecided_user(const struct state *s, const struct network *n);

/* Keeps N for other apps when its own is removed. A retired network is deleted with its last user. */
must_use int net_detach_from_app(struct state *s, struct network *n);
/* The network matching DEF that an earlier app with A's name left behind, or NULL. */
struct network *net_find_left_by_app(const struct state *s, const Orlop__App *a,
                                     const Orlop__Network *def);
/* Makes A the owner of such a network again. */
void net_return_to_app(struct state *s, struct app *a, struct network *n);

#endif
