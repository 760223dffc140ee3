// SPDX-License-Identifier: Apache-2.0
/* Records who created each revision, and which nodes may retain logs of an app's deleted tasks. Part of apply; does
 * nothing before RULES_HISTORY. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_APP_HISTORY_H
#define ORLOP_SCHEDULER_STATE_RELEASE_APP_HISTORY_H

#include "scheduler/state/state.h"

/* Call when A's newest revision has been replaced. The author comes from the entry's audit record. -ENOMEM. */
must_use int app_history_record_revision(struct app *a);
/* The same for a new app. Also sets its instance, so that it does not inherit the logs of a removed app of its name. */
must_use int app_history_init_new_app(struct app *a);
/* Copies the user from the audit record of the entry being applied. Leaves USER unchanged if there is none. -ENOMEM. */
must_use int app_history_entry_user(const struct state *s, char *user, size_t size);
/* Stores the fields of these names in AppApplyRequest. -ENOMEM. */
must_use int app_history_set_origin(struct spec *p, bool restricted, const Orlop__Commit *commit);
/* What the request R to A is part of. Always SPEC_DEPLOY before RULES_ACCEPTED. */
enum spec_cause app_history_cause(const struct app *a, const Orlop__AppApplyRequest *r);
/* The newest revision has reverted the previous one, because SERVICE failed. */
void app_history_record_revert(const struct app *a, const char *service, enum spec_cause cause,
                               const char *reason);
must_use int app_history_record_log_node(const struct task *t);
bool app_history_has_logs_on(const struct app *a, const struct node *n);

/* Lists, in ARENA, the services of A's revision P whose update or one-shot run failed. CHANGED: only those that the
 * newest revision defines differently, so that a rollback to P would fail again. NULL: out of memory. */
char **app_history_list_failed_services(const struct app *a, const struct spec *p, bool changed,
                                        struct arena *arena, size_t *ret_n);
/* Whether that list has a service for P that was not merely superseded. */
bool app_history_has_failed(const struct app *a, const struct spec *p);
/* Whether an update or a migration of A's newest revision has failed. */
bool app_history_is_rejected(const struct app *a);

/* The last revision that was accepted as a whole, and that differs from the newest. NULL: none is retained. */
struct spec *app_history_rollback_target(const struct app *a);
/* Whether the search for that target skips P, because a rollback has undone it or it was staged. */
bool app_history_rollback_skips(const struct app *a, const struct spec *p);
/* The revision that completed the staged revision P by removing what P had kept; P itself if there is none. */
const struct spec *app_history_as_accepted(const struct app *a, const struct spec *p);
/* Why the whole release was reverted, until the next deployment. NULL for all but the first of its rejected services. */
const char *app_history_revert_reason(const struct service *svc);

/* Index 0 is the newest revision. NULL: beyond the oldest retained one. */
struct spec *app_history_at(const struct app *a, size_t index);

/* Raft snapshots. Decode after A's revisions. -ENOMEM. */
must_use int app_history_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out);
must_use int app_history_decode(struct app *a, const Orlop__SnapshotApp *m);

#endif
