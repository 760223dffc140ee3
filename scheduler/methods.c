// SPDX-License-Identifier: Apache-2.0
#include "methods.h"

#include "scheduler/api/bearer.h"
#include "scheduler/api/handlers.h"
#include "scheduler/api/problem_list.h"
#include "scheduler/cluster/ca.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/join.h"
#include "scheduler/cluster/members.h"
#include "scheduler/cluster/rekey.h"
#include "scheduler/cluster/renew.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/listeners/http_port.h"
#include "scheduler/session/agents.h"

static void answer_version(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__VersionAnswer a = ORLOP__VERSION_ANSWER__INIT;
    a.version = ORLOP_VERSION;
    a.role = "scheduler";
    a.state_version = s->state.rules;
    bus_respond_pb(stream, &a.base);
}

static void forward_node_programs_request(struct sched *s, struct bus_stream *stream,
                                          const ProtobufCMessage *req) {
    const Orlop__ProgramsRequest *q = (const void *) req;
    forward_to_node(s, stream, q->node, ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS, req);
}

static void open_agent_session(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *) {
    agents_accept(s->agents, stream);
}

const struct method_binding sched_core_methods[] = {
    {ORLOP__METHOD__VERSION, .handler = answer_version},
    {ORLOP__METHOD__APP_APPLY, .handler = api__app_apply},
    {ORLOP__METHOD__APP_REMOVE, .entry = ORLOP__ENTRY__WHAT_APP_REMOVE},
    {ORLOP__METHOD__APP_LIST, .handler = api__app_list},
    {ORLOP__METHOD__APP_STATUS, .handler = api__app_status},
    {ORLOP__METHOD__APP_SPEC, .handler = api__app_spec},
    {ORLOP__METHOD__APP_OUTLINE, .handler = api__app_outline},
    {ORLOP__METHOD__APP_SCALE, .entry = ORLOP__ENTRY__WHAT_APP_SCALE},
    {ORLOP__METHOD__APP_RESTART, .entry = ORLOP__ENTRY__WHAT_APP_RESTART},
    {ORLOP__METHOD__APP_LIFE, .entry = ORLOP__ENTRY__WHAT_APP_LIFE},
    {ORLOP__METHOD__APP_RUN, .handler = api__app_run},
    {ORLOP__METHOD__DRY_RUN, .handler = api__dry_run},
    {ORLOP__METHOD__TASK_LIST, .handler = api__task_list},
    {ORLOP__METHOD__TASK_INSPECT, .handler = api__task_inspect},
    {ORLOP__METHOD__WHY, .handler = api__why},
    {ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS, .handler = api__cluster_status},
    {ORLOP__METHOD__EVENTS, .handler = api__events},
    {ORLOP__METHOD__LOGS, .handler = api__logs},
    {ORLOP__METHOD__EXEC, .handler = api__exec},
    {ORLOP__METHOD__ATTACH, .handler = api__attach},
    {ORLOP__METHOD__COPY, .handler = api__copy_container_files},
    {ORLOP__METHOD__PORT_FORWARD, .handler = api__port_forward},
    {ORLOP__METHOD__CONTENT_CREATE, .handler = api__content_create},
    {ORLOP__METHOD__CONTENT_REMOVE, .entry = ORLOP__ENTRY__WHAT_CONTENT_REMOVE},
    {ORLOP__METHOD__CONTENT_LIST, .handler = api__content_list},
    {ORLOP__METHOD__NETWORK_CREATE, .entry = ORLOP__ENTRY__WHAT_NETWORK_CREATE},
    {ORLOP__METHOD__NETWORK_REMOVE, .entry = ORLOP__ENTRY__WHAT_NETWORK_REMOVE},
    {ORLOP__METHOD__NETWORK_LIST, .handler = api__network_list},
    {ORLOP__METHOD__TASK_USAGE, .handler = api__task_usage},
    {ORLOP__METHOD__VOLUME_CREATE, .handler = api__volume_create},
    {ORLOP__METHOD__VOLUME_LIST, .handler = api__volume_list},
    {ORLOP__METHOD__VOLUME_REMOVE, .handler = api__volume_remove},
    {ORLOP__METHOD__POOLS, .entry = ORLOP__ENTRY__WHAT_POOLS_SET},
    {ORLOP__METHOD__NODE_LABEL, .entry = ORLOP__ENTRY__WHAT_NODE_LABEL},
    {ORLOP__METHOD__NODE_REMOVE, .handler = api__node_remove},
    {ORLOP__METHOD__NODE_REBALANCE, .handler = api__node_rebalance},
    {ORLOP__METHOD__NODE_PLACEMENT, .entry = ORLOP__ENTRY__WHAT_NODE_PLACEMENT},
    {ORLOP__METHOD__NODE_MODE, .entry = ORLOP__ENTRY__WHAT_NODE_MODE},
    {ORLOP__METHOD__NODE_LIST, .handler = api__node_list},
    {ORLOP__METHOD__NODE_INSPECT, .handler = api__node_inspect},
    {ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS, .handler = forward_node_programs_request},
    {ORLOP__METHOD__MEMBER_LIST, .handler = cluster_list_schedulers},
    {ORLOP__METHOD__MEMBER_REMOVE, .handler = cluster_remove_scheduler},
    {ORLOP__METHOD__CLUSTER_INIT, .handler = ca_handle_cluster_init},
    {ORLOP__METHOD__CLUSTER_SHOW, .handler = ca_handle_cluster_show},
    {ORLOP__METHOD__CA_ROTATE, .handler = ca_rotate},
    {ORLOP__METHOD__TOKEN_CREATE, .entry = ORLOP__ENTRY__WHAT_TOKEN_CREATE},
    {ORLOP__METHOD__TOKEN_REMOVE, .entry = ORLOP__ENTRY__WHAT_TOKEN_REMOVE},
    {ORLOP__METHOD__TOKEN_LIST, .handler = api__token_list},
    {ORLOP__TEAM_METHOD__USER_LIST, .handler = api__user_list},
    {ORLOP__TEAM_METHOD__USER_REVOKE, .entry = ORLOP__ENTRY__WHAT_USER_REVOKE},
    {ORLOP__METHOD__PRINCIPAL_REMOVE, .handler = api__principal_remove},
    {ORLOP__METHOD__MEMBER_RECOVER, .handler = cluster_recover},
    {ORLOP__METHOD__BACKUP, .handler = cluster_backup_stream},
    {ORLOP__METHOD__RESTORE, .handler = cluster_restore},
    {ORLOP__METHOD__RESTORE_PLAN, .handler = cluster_restore_plan},
    {ORLOP__METHOD__OVERVIEW, .handler = api__overview},
    {ORLOP__METHOD__HTTP_OPEN, .handler = http_port_handle_open},
    {ORLOP__METHOD__TOKEN_SHOW, .handler = bearer_handle_token_show},
    {ORLOP__METHOD__TOKEN_EXCHANGE, .handler = bearer_exchange_login_link},
    {ORLOP__METHOD__TOKEN_END, .handler = bearer_revoke_session},
    {ORLOP__METHOD__JOIN, .handler = join_handle_request},
    {ORLOP__METHOD__RENEW, .handler = renew_handle_request},
    {ORLOP__METHOD__LOG_KEY, .handler = rekey_handle_new_key},
    {ORLOP__METHOD__SESSION, .handler = open_agent_session},
    {ORLOP__METHOD__RAFT, .handler = cluster_accept_raft_stream},
    {ORLOP__METHOD__MEMBER_HELLO, .handler = members_handle_hello},
    {0},
};
