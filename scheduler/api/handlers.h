// SPDX-License-Identifier: Apache-2.0
/* Request handlers (`method_handler`) for the table in methods.c. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_HANDLERS_H
#define ORLOP_SCHEDULER_API_HANDLERS_H

#include "api.h"

void api__app_apply(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_scale(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_restart(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__job_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__job_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_head(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_read(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_import(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_adopt(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_copy(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__snapshot_rollback(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req);
void api__app_clone(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__service_move(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__swap_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_life(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__dry_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_outline(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_spec(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__container_list(struct sched *s, struct bus_stream *stream,
                         const Orlop__TaskListRequest *r);
void api__task_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__task_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__task_usage(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__usage_history(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__metrics(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__port_forward(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__webhook_add(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__webhook_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__webhook_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_label(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_rebalance(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_placement(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_mode(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__node_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__why(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__events(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__logs(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__exec(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__attach(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__copy(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
/* Resolves the container NAME relative to APP. During a replacement, two tasks share a name. */
const struct task *api__container(const struct state *s, const char *app, const char *name);
/* The same for status queries: picks the newest task, but prefers a running one to a finished one. */
const struct task *api__status_task(const struct state *s, const char *app, const char *name);
void api__image_import(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_pull(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_push(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__registry_login(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_tag(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_save(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_prune(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_usage(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__image_resolve(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__content_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__content_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__content_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__network_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__network_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__pools(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__network_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__volume_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__volume_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__volume_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__route_set(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__route_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__tenant_set(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__tenant_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__tenant_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__token_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__token_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__token_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__principal_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

void api__overview(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* Response builders shared by handlers. They fail with NULL or -ENOMEM. ID holds TOKEN_ID_MAX bytes. */
struct describe;
Orlop__AppSummary *api__app_summary(struct describe *d, const struct app *a);
must_use int api__node_info(const struct sched *s, const struct store_view *v, const struct node *n,
                            struct arena *a, Orlop__NodeInfo *m);
void api__token_info(const struct state *s, const Orlop__StoredToken *t, char *id,
                     Orlop__TokenInfo *m);

#endif
