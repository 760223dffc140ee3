// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/net_standing.h - networks of no app: made by hand, or left by their app to others
 * that are joined.
 *
 * Role     apps join them as `external`, like those of other apps; they go by `network rm` alone.
 * Thread   [loop].
 * Limits   NET_STANDING_MAX made by hand, NET_DEFINITION_BYTES each.
 */
#ifndef ORLOP_SCHEDULER_STATE_NET_STANDING_H
#define ORLOP_SCHEDULER_STATE_NET_STANDING_H

#include "state.h"

enum { NET_STANDING_MAX = 1024, NET_DEFINITION_BYTES = 16 << 10 };

/* Clients' writes: 0, -ENOMEM (fatal), or refused with a sentence. */
must_use int apply__network_create(struct state *s, const Orlop__NetworkCreateRequest *r,
                                   struct err *why);
must_use int apply__network_remove(struct state *s, const Orlop__NetworkRemoveRequest *r,
                                   struct err *why);

/* What refuses them, by itself. */
must_use int net_may_create(const struct state *s, const Orlop__NetworkCreateRequest *r,
                            struct err *why);
must_use int net_may_remove(const struct state *s, const Orlop__NetworkRemoveRequest *r,
                            struct err *why);

/* How N was asked for: by its app's newest revision, or by hand. NULL: that revision lacks it. */
const Orlop__Network *net_definition(const struct network *n);

/* To the observer. TEXT may be NULL. */
void net_tell(struct state *s, enum change_kind kind, const struct network *n, const char *text);

/* Does A use N: has it tasks there, or names it, now or in a revision that it may go back to? */
bool net_is_used(const struct network *n, const struct app *a);
/* An app, not BUT (may be NULL), that uses N; NULL = none. */
const struct app *net_user(const struct state *s, const struct network *n, const struct app *but);

/* Its app goes, others are joined: N stays for them, and for the app when it comes back. One that is retired goes with
 * the last of them. */
must_use int net_leave(struct state *s, struct network *n);
/* The network that an app of A's name has left and that DEF means again; NULL = none. */
struct network *net_left(const struct state *s, const Orlop__App *a, const Orlop__Network *def);
void net_take_back(struct state *s, struct app *a, struct network *n);

#endif
