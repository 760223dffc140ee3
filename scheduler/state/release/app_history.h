// SPDX-License-Identifier: Apache-2.0
/* An app's revisions as they were requested, with their authors and results, and the nodes that may retain logs of its
 * deleted tasks. Only apply changes them. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_APP_HISTORY_H
#define ORLOP_SCHEDULER_STATE_RELEASE_APP_HISTORY_H

#include "scheduler/state/state.h"

/* Makes P the newest revision. -ENOMEM. */
must_use int app_history_add(struct app *a, struct spec *p);
/* Inserts OLD behind the newest revision, and takes over the reference. -ENOMEM. */
must_use int app_history_push(struct app *a, struct spec *old);
/* How many of A's older revisions are retained in any case, after N_NEWER (0 or 1) more have been added. */
size_t app_history_count_retained(const struct app *a, size_t n_newer);
/* Deletes unused variants, and unused revisions beyond that number. */
void app_history_trim(struct app *a);
/* The candidate of A has failed because of SERVICE, which may be "". */
void app_history_record_failure(const struct app *a, const char *service, const char *reason);
/* The candidate gives way to SUCCESSOR, so its other definitions were never accepted. */
void app_history_record_dropped(const struct app *a, const struct spec *successor);
/* Sets the time of P, and its author from the entry's audit record. -ENOMEM. */
must_use int app_history_stamp(const struct app *a, struct spec *p);
/* The same for a new app. Also sets its instance, so that it does not inherit the logs of a removed app of its name. */
must_use int app_history_init_new_app(struct app *a);
/* Copies the user from the audit record of the entry being applied. Leaves USER unchanged if there is none. -ENOMEM. */
must_use int app_history_entry_user(const struct state *s, char *user, size_t size);
/* Stores the fields of these names in AppApplyRequest. -ENOMEM. */
must_use int app_history_set_origin(struct spec *p, bool restricted, const Orlop__Commit *commit);
/* What the request R to A is part of. */
enum spec_cause app_history_cause(const struct app *a, const Orlop__AppApplyRequest *r);
must_use int app_history_record_log_node(const struct task *t);
bool app_history_has_logs_on(const struct app *a, const struct node *n);
/* Records in each app with logs on N that they are lost. Call it when N is removed, before its tasks are. -ENOMEM. */
must_use int app_history_record_lost_logs(struct state *s, const struct node *n);
/* Call it after N's tasks have been detached: another node may get its number. */
void app_history_forget_log_node(struct state *s, const struct node *n);

/* Lists, in ARENA, the services of A's revision P whose update or one-shot run failed. CHANGED: only those that the
 * newest revision defines differently, so that a rollback to P would fail again. NULL: out of memory. */
const char **app_history_list_failed_services(const struct app *a, const struct spec *p,
                                              bool changed, struct arena *arena, size_t *ret_n);
/* Whether that list has a service for P that was not merely superseded. */
bool app_history_has_failed(const struct app *a, const struct spec *p);
/* Whether SVC has only crashed since a release gave it DEF without a trial. */
bool app_history_has_never_worked(const struct service *svc, const struct spec_service *def);
/* Whether P would deploy a definition that failed, or was never accepted. */
bool app_history_has_unaccepted(const struct app *a, const struct spec *p);
/* Whether T runs such a definition. */
bool app_history_was_dropped(const struct task *t);
/* Whether the migration DEF succeeded in an earlier revision. */
bool app_history_succeeded_before(const struct app *a, const struct spec_service *def);
bool app_history_accepted_was_rollback(const struct app *a);
/* Whether the revision P is the candidate of A. */
bool app_history_is_candidate(const struct app *a, const struct spec *p);
/* Whether A's newest revision was rejected. */
bool app_history_is_rejected(const struct app *a);
/* The revision that was accepted before a rollout that is in progress or has failed; NULL: there is none. */
struct spec *app_history_before_rollout(const struct app *a);

/* The last revision that was accepted as a whole, and that differs from the newest. NULL: none is retained. */
struct spec *app_history_rollback_target(const struct app *a);
/* The newest revision, the one that serves while that is not accepted, and the release before. Each may be NULL. */
enum { APP_RECENT_RELEASES = 3 };
void app_history_recent_releases(const struct app *a,
                                 const struct spec *ret[static APP_RECENT_RELEASES]);
/* Whether the search for a rollback's target skips P, because a rollback has undone it or it was staged. */
bool app_history_rollback_skips(const struct app *a, const struct spec *p);

/* Index 0 is the newest revision. NULL: beyond the oldest retained one. */
struct spec *app_history_at(const struct app *a, size_t index);

/* The revision or variant with this spec_id(), or NULL. */
struct spec *app_history_find(const struct app *a, uint64_t id);

/* Raft snapshots. Decode after A's revisions. -ENOMEM. */
must_use int app_history_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out);
must_use int app_history_decode(struct app *a, const Orlop__SnapshotApp *m);

#endif
