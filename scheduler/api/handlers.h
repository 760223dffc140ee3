// SPDX-License-Identifier: Apache-2.0
/* Request handlers (`method_handler`) for the table in methods.c. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_HANDLERS_H
#define ORLOP_SCHEDULER_API_HANDLERS_H

#include "api.h"
#include "scheduler/core/method.h"

method_handler api__app_apply;
method_handler api__app_run;
method_handler api__dry_run;
method_handler api__app_list;
method_handler api__app_status;
method_handler api__app_outline;
method_handler api__app_spec;
void api__container_list(struct sched *s, struct bus_stream *stream,
                         const Orlop__TaskListRequest *r);
method_handler api__task_list;
method_handler api__task_inspect;
method_handler api__port_forward;
method_handler api__node_rebalance;
method_handler api__node_list;
method_handler api__node_inspect;
method_handler api__node_remove;
method_handler api__why;
method_handler api__events;
method_handler api__logs;
method_handler api__exec;
method_handler api__attach;
method_handler api__copy_container_files;
/* Resolves the container NAME relative to APP. During a replacement, two tasks share a name. */
const struct task *api__find_container_task(const struct state *s, const char *app,
                                            const char *name);
/* The same for status queries: picks the newest task, but prefers a running one to a finished one. */
const struct task *api__find_task_to_inspect(const struct state *s, const char *app,
                                             const char *name);
method_handler api__content_create;
method_handler api__content_list;
method_handler api__task_usage;
method_handler api__volume_create;
method_handler api__volume_list;
method_handler api__volume_remove;
method_handler api__network_list;
method_handler api__token_list, api__user_list;
method_handler api__principal_remove;

method_handler api__overview;

/* Response builders shared by handlers. They fail with NULL or -ENOMEM. ID holds TOKEN_ID_MAX bytes. */
struct describe;
Orlop__AppSummary *api__app_summary(struct describe *d, const struct app *a);
must_use int api__node_info(const struct sched *s, const struct store_view *v, const struct node *n,
                            struct arena *a, Orlop__NodeInfo *m);
void api__fill_token_info(const struct state *s, const Orlop__StoredToken *t, char *id,
                          Orlop__TokenInfo *m);

/* rollback.c */
void api__app_rollback(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__dry_run_rollback(struct sched *s, struct bus_stream *stream,
                           const Orlop__DryRunRequest *request);

#endif
