// SPDX-License-Identifier: Apache-2.0
/* Handlers for log entries. Each returns 0, -ENOMEM (fatal), or another negative errno with a message in WHY, which
 * means that the entry was rejected and changed nothing. */
#ifndef ORLOP_SCHEDULER_STATE_APPLY_APPLY_INTERNAL_H
#define ORLOP_SCHEDULER_STATE_APPLY_APPLY_INTERNAL_H

#include "proto/base/buf.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state.h"
#include "scheduler/state/tables.h"

/* Encodes the response M into ANSWER, with the current log position in its field VERSION. */
must_use int apply__respond(const struct state *s, ProtobufCMessage *m, Orlop__Version **version,
                            struct buf *answer);

/* Client writes. ANSWER receives the encoded response. */
int apply__app_apply(struct state *s, const Orlop__AppApplyRequest *r, struct buf *answer,
                     struct err *why);
int apply__app_remove(struct state *s, const Orlop__AppRemoveRequest *r, struct err *why);
int apply__app_scale(struct state *s, const Orlop__AppScaleRequest *r, struct err *why);
int apply__app_restart(struct state *s, const Orlop__AppRestartRequest *r, struct err *why);
int apply__app_lifecycle(struct state *s, const Orlop__AppLifeRequest *r, struct buf *answer,
                         struct err *why);
int apply__app_run(struct state *s, const Orlop__AppRunRequest *r, struct err *why);
/* Their preconditions, which admission also checks. */
int apply__admits_oneoff(const struct state *s, const Orlop__AppRunRequest *r, struct err *why);
int apply__may_remove(const struct state *s, const Orlop__AppRemoveRequest *r, struct err *why);
int apply__may_restart(const struct state *s, const Orlop__AppRestartRequest *r, struct err *why);
int apply__check_lifecycle_request(const struct state *s, const Orlop__AppLifeRequest *r,
                                   struct err *why);
/* Checks AppApplyRequest.revision and in_place for P, the next spec of A (may be NULL). */
int apply__check_in_place(const struct state *s, const struct app *a, const struct spec *p,
                          const Orlop__AppApplyRequest *r, struct err *why);
must_use int apply__update_tasks_in_place(struct state *s,
                                          struct app *a); /* A already has its new spec */
/* LIFE_RENAME, of A. */
int apply__may_rename(const struct state *s, const struct app *a, const Orlop__AppLifeRequest *r,
                      struct err *why);
int apply__rename(struct state *s, struct app *a, const Orlop__AppLifeRequest *r, struct err *why);
int apply__run_remove(struct state *s, const Orlop__EntryRunRemove *e, struct err *why);
/* Stops and deletes the one-off SVC; immediately if it has no tasks left. */
int apply__drop_oneoff(struct state *s, struct service *svc);
/* apply__app_apply() and apply__app_remove() for use by a swap, which would otherwise block them. */
int apply__take_app(struct state *s, const Orlop__AppApplyRequest *r, struct buf *answer,
                    struct err *why);
must_use int apply__remove_app(struct state *s, struct app *a, const Orlop__AppRemoveRequest *r);
/* apply_scale.c */
int apply__autoscale(struct state *s, const Orlop__EntryAutoscale *e, struct err *why);
/* Call after A's spec has replaced OLD, before its services are updated. */
void apply__carry_over_replica_counts(struct state *s, struct app *a, const struct spec *old);
/* Runs the migrations again that depend on SERVICES, and are running or have completed since SINCE_MS. -ENOMEM. */
must_use int apply__repeat_migrations(struct state *s, struct app *a, const char *const *services,
                                      size_t n, int64_t since_ms);
/* Unlike `up`, a Git deployment starts no exited container. This repeats the migrations that depend on a service that it
 * replaces, because that may start with other data. -ENOMEM. */
must_use int apply__repeat_migrations_for_commit(struct state *s, struct app *a);
/* For `up`: starts the stopped and exited containers of the services in R. */
uint32_t apply__start_stopped_containers(struct state *s, struct app *a,
                                         const Orlop__AppApplyRequest *r);
/* Gives each replica of SVC that has no container a stopped one. -ENOMEM. */
must_use int apply__create_missing_containers(struct service *svc);
/* For `up --no-start`: creates the containers of the services in R, and leaves them stopped. */
must_use int apply__create_without_start(struct state *s, struct app *a,
                                         const Orlop__AppApplyRequest *r);
/* Applies R's stop timeout to the tasks that R replaces. */
int apply__stop_timeout(struct state *s, struct app *a, const Orlop__AppApplyRequest *r);
/* Keeps replaced tasks from passing on their anonymous volumes. */
int apply__renew_anonymous_volumes(struct state *s, struct app *a);
/* Clears the stopped mark of all slots. */
void apply__clear_stopped(struct service *svc);
int apply__app_delete(struct state *s, const Orlop__EntryAppDelete *e, struct err *why);

int apply__restore(struct state *s, const Orlop__EntryRestore *e, struct err *why);

int apply__node_label(struct state *s, const Orlop__NodeLabelRequest *r, struct err *why);
int apply__node_mode(struct state *s, const Orlop__NodeModeRequest *r, struct err *why);
int apply__node_remove(struct state *s, const Orlop__NodeRemoveRequest *r, struct err *why);
int apply__node_rebalance(struct state *s, const Orlop__NodeRebalanceRequest *r,
                          struct buf *answer);
int apply__end_all(struct state *s, struct node *n, const char *why); /* its tasks are lost */
int apply__node_register(struct state *s, const Orlop__EntryNodeRegister *e, struct err *why);
int apply__volume(struct state *s, const Orlop__EntryVolume *e);
int apply__node_sync(struct state *s, const Orlop__EntryNodeSync *e, struct err *why);
int apply__node_up(struct state *s, const Orlop__EntryNodeUp *e, struct err *why);
int apply__node_down(struct state *s, const Orlop__EntryNodeDown *e, struct err *why);

int apply__task_create(struct state *s, const Orlop__EntryTaskCreate *e, struct err *why);
int apply__task_assign(struct state *s, const Orlop__EntryTaskAssign *e, struct quota_tally *tally,
                       struct err *why);
int apply__tasks_make(struct state *s, const Orlop__EntryTasksMake *e, struct quota_tally *tally,
                      struct err *why);
int apply__task_place(struct state *s, const Orlop__EntryTaskPlace *e, struct err *why);
int apply__task_claim(struct state *s, const Orlop__EntryTaskClaim *e, struct err *why);
void apply__drain_task(struct state *s, struct task *t);
int apply__task_drain(struct state *s, const Orlop__EntryTaskDrain *e, struct err *why);
int apply__task_stop(struct state *s, const Orlop__EntryTaskStop *e, struct err *why);
int apply__task_status(struct state *s, const Orlop__EntryTaskStatus *e, struct err *why);
int apply__update_step(struct state *s, const Orlop__EntryUpdateStep *e, struct err *why);
/* The parts of that step. The second sets a phase after a failure, and returns SVC to its accepted definition if that can run. */
must_use int apply__block_update(struct state *s, struct service *svc, bool blocked,
                                 struct err *why);
must_use int apply__enter_update_phase(struct service *svc, Orlop__UpdatePhase phase,
                                       struct update_count *c);
void apply__announce_update(struct service *svc, const char *reason);
/* 1: SVC may run its accepted definition. If its tenant may not, C's reason says so. -ENOMEM. */
must_use int apply__may_go_back(const struct state *s, struct service *svc, struct update_count *c);
/* The service of a planned entry. -ENOENT, -ESTALE. */
must_use int apply__service_for(const struct state *s, const char *app, const char *name,
                                uint64_t mod, struct service **ret, struct err *why);
/* Fails the canary of SVC. */
int apply__update_revert(struct service *svc, const char *reason);

/* Merges a status report from N. Ignores stale or inconsistent reports. */
int apply__merge_status(struct state *s, struct node *n, const Orlop__TaskStatus *st);
/* Ends T without a report from its node. LOST: it is to be replaced. */
int apply__end_task(struct state *s, struct task *t, Orlop__TaskState state, bool lost,
                    const char *reason);

/* Tells T's node to stop it, without waiting for a drain. */
int apply__stop_task(struct state *s, struct task *t);
/* Prunes SLOT's ended tasks beyond the retention limit. A removed service is deleted with its last task. */
int apply__settle_ended(struct state *s, struct service *svc, uint32_t slot);
/* Prunes ended tasks in unwanted slots. A removed service is deleted with its last task. */
int apply__prune_unwanted(struct state *s, struct service *svc);
/* As unsaved__release. It may delete T and its service. */
int apply__release_data(struct state *s, struct task *t, unsigned parts);

/* Merges R with BASE (may be NULL) into the next revision of A, and checks that. A partial restore keeps the networks
 * of NETWORKS. ASKED: at admission. */
must_use int apply__make_revision(const struct state *s, const struct app *a,
                                  const Orlop__AppApplyRequest *r, enum spec_cause cause,
                                  const Orlop__App *base, const struct spec *networks, bool asked,
                                  struct spec **ret, struct err *why);
/* The current network KEY of A, which may be NULL. */
struct network *apply__own_network(const struct app *a, const char *key);
/* Checks P for conflicts with the rest of the cluster. A is NULL for a new app. RESTS: P is not started yet. */
int apply__check_spec(const struct state *s, const struct app *a, const struct spec *p, bool rests,
                      struct err *why);
/* Checks P's published ports for conflicts. */
int apply__check_ports(const struct state *s, const struct spec *p, struct err *why);
/* The same for a P that is not started yet: only other tenants' ports conflict. */
int apply__check_stopped_ports(const struct state *s, const struct spec *p, struct err *why);
/* Checks that A's stopped services can reclaim the ports that they released. */
int apply__check_ports_for_start(const struct state *s, const struct app *a, struct err *why);
int apply__choose_ports(const struct state *s, struct spec *p, const struct app *old,
                        struct err *why);
/* Raises the generation of SVC and of its dependents with depends_on.restart. ONLY_FAILED: working tasks join the
 * new generation without a restart; if all do, the dependents are left alone. */
void apply__restart_service(struct state *s, struct app *a, struct service *svc, bool only_failed);

/* Capacity checks at admission (SAME: Q is not a new revision) and at apply. -EDQUOT, -ENOSPC, -EINVAL. */
struct quota_nodes;
must_use int apply__admit_capacity(const struct state *s, const struct quota_nodes *q, bool same,
                                   struct err *why);
must_use int apply__check_capacity(const struct state *s, const struct quota_nodes *q,
                                   struct err *why);
/* Bounds the cost of sealing APP, which may have grown since admission through a merge or a larger secret. */
must_use int apply__check_manifest_complexity(const struct state *s, const Orlop__App *app,
                                              struct err *why);
/* Admission check; call after apply__may_rename(). */
must_use int apply__admits_rename(const struct state *s, const struct app *a,
                                  const Orlop__AppLifeRequest *r, struct err *why);

/* Updates the cached totals after A gains a revision, a one-off or registry credentials. */
void apply__update_quota_usage(const struct app *a);

#endif
