// SPDX-License-Identifier: Apache-2.0
#include "methods.h"

#include <errno.h>

#include "bearer.h"
#include "handlers.h"
#include "http.pb-c.h"
#include "images.pb-c.h"
#include "metrics.pb-c.h"
#include "problem_list.h"
#include "problems.pb-c.h"
#include "rpc.pb-c.h"
#include "scheduler/cluster/ca.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/join.h"
#include "scheduler/cluster/members.h"
#include "scheduler/cluster/rekey.h"
#include "scheduler/cluster/renew.h"
#include "scheduler/features/images/distribute.h"
#include "scheduler/listeners/http_port.h"
#include "scheduler/session/agents.h"
#include "snapshot_api.pb-c.h"
#include "snapshot_pack.pb-c.h"

static void answer_version(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    (void) s;
    (void) req;
    Orlop__VersionAnswer a = ORLOP__VERSION_ANSWER__INIT;
    a.version = (char *) (uintptr_t) ORLOP_VERSION;
    a.role = (char *) (uintptr_t) "scheduler";
    bus_respond_pb(stream, &a.base);
}

static void open_session(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    (void) req;
    agents_accept(s->agents, stream);
}

static void not_here(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    (void) s;
    (void) req;
    bus_fail(stream, -ENOSYS, "schedulers do not serve this method");
}

/* Method, least role, effect, tenants, who answers, how a node is waited for; request, handler; what follows, answer.
 * cli/gateway/api/calls.cmake reads these rows, too. */
static const struct method rows[] = {
    {ORLOP__METHOD__VERSION, NEED_READ, METHOD_READS_LOCAL, TENANTS_MAY, BY_THIS, NODE_NONE,
     &orlop__empty__descriptor, answer_version, FLOW_ONE, &orlop__version_answer__descriptor},

    /* Apps and their containers. */
    {ORLOP__METHOD__APP_APPLY, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_apply_request__descriptor, api__app_apply, FLOW_ONE,
     &orlop__app_apply_answer__descriptor},
    {ORLOP__METHOD__APP_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_remove_request__descriptor, api__app_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__APP_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_list_request__descriptor, api__app_list, FLOW_ONE,
     &orlop__app_list_answer__descriptor},
    {ORLOP__METHOD__APP_STATUS, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_status_request__descriptor, api__app_status, FLOW_ONE,
     &orlop__app_status_answer__descriptor},
    {ORLOP__METHOD__APP_SPEC, NEED_WRITE, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_spec_request__descriptor, api__app_spec, FLOW_ONE,
     &orlop__app_spec_answer__descriptor},
    {ORLOP__METHOD__APP_OUTLINE, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_spec_request__descriptor, api__app_outline, FLOW_ONE,
     &orlop__app_spec_answer__descriptor},
    {ORLOP__METHOD__APP_SCALE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_scale_request__descriptor, api__app_scale, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__APP_RESTART, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_restart_request__descriptor, api__app_restart, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__APP_LIFE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_life_request__descriptor, api__app_life, FLOW_ONE,
     &orlop__app_life_answer__descriptor},
    {ORLOP__METHOD__APP_RUN, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__app_run_request__descriptor, api__app_run, FLOW_ONE, &orlop__write_answer__descriptor},
    {ORLOP__METHOD__JOB_RUN, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__job_run_request__descriptor, api__job_run, FLOW_ONE,
     &orlop__job_run_answer__descriptor},
    {ORLOP__METHOD__JOB_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__job_list_request__descriptor, api__job_list, FLOW_ONE,
     &orlop__job_list_answer__descriptor},
    {ORLOP__METHOD__DRY_RUN, NEED_WRITE, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__dry_run_request__descriptor, api__dry_run, FLOW_ONE,
     &orlop__dry_run_answer__descriptor},
    {ORLOP__METHOD__TASK_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__task_list_request__descriptor, api__task_list, FLOW_ONE,
     &orlop__task_list_answer__descriptor},
    {ORLOP__METHOD__TASK_INSPECT, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__task_inspect_request__descriptor, api__task_inspect, FLOW_ONE,
     &orlop__task_inspect_answer__descriptor},
    {ORLOP__METHOD__TASK_USAGE, NEED_READ, METHOD_READS, TENANTS_MAY, BY_NODE, NODE_QUICK,
     &orlop__task_usage_request__descriptor, api__task_usage, FLOW_ONE,
     &orlop__task_usage_answer__descriptor},
    {ORLOP__METHOD__WHY, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__why_request__descriptor, api__why, FLOW_ONE, &orlop__why_answer__descriptor},
    {ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS, NEED_READ, METHOD_READS, TENANTS_MAY,
     BY_LEADER_OR_THIS, NODE_NONE, &orlop__cluster_status_request__descriptor, api__cluster_status,
     FLOW_ONE, &orlop__cluster_status__descriptor},
    {ORLOP__METHOD__EVENTS, NEED_READ, METHOD_READS_LOCAL, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__events_request__descriptor, api__events, FLOW_MANY, &orlop__event_batch__descriptor},
    {ORLOP__METHOD__LOGS, NEED_READ, METHOD_READS, TENANTS_MAY, BY_NODE, NODE_SLOW,
     &orlop__logs_request__descriptor, api__logs, FLOW_MANY, &orlop__log_batch__descriptor},

    /* The client's input follows at once, so these do not wait for a majority. The node refuses a task that it does not have. */
    {ORLOP__METHOD__EXEC, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_NODE, NODE_ONCE,
     &orlop__exec_request__descriptor, api__exec, FLOW_INTERACTIVE,
     &orlop__exec_output__descriptor},
    {ORLOP__METHOD__ATTACH, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_NODE, NODE_SLOW,
     &orlop__attach_request__descriptor, api__attach, FLOW_INTERACTIVE,
     &orlop__exec_output__descriptor},
    {ORLOP__METHOD__COPY, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_NODE, NODE_SLOW,
     &orlop__copy_request__descriptor, api__copy, FLOW_INTERACTIVE,
     &orlop__exec_output__descriptor},

    /* Figures, forwarded ports, webhooks. */
    {ORLOP__METHOD__USAGE_HISTORY, NEED_READ, METHOD_READS_LOCAL, TENANTS_MAY, BY_NODE, NODE_QUICK,
     &orlop__usage_history_request__descriptor, api__usage_history, FLOW_ONE,
     &orlop__usage_history_answer__descriptor},
    {ORLOP__METHOD__METRICS, NEED_READ, METHOD_READS_LOCAL, TENANTS_MAY, BY_LEADER_OR_THIS,
     NODE_NONE, &orlop__metrics_request__descriptor, api__metrics, FLOW_DOWNLOAD, NULL},
    {ORLOP__METHOD__NODE_COUNTERS, NEED_PEER, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE,
     NODE_QUICK, &orlop__node_counters_request__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__PORT_FORWARD, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_NODE, NODE_SLOW,
     &orlop__port_forward_request__descriptor, api__port_forward, FLOW_PIPE, NULL},
    {ORLOP__METHOD__WEBHOOK_ADD, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__webhook_add_request__descriptor, api__webhook_add, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__WEBHOOK_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__webhook_remove_request__descriptor, api__webhook_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__WEBHOOK_LIST, NEED_WRITE, METHOD_READS, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__empty__descriptor, api__webhook_list, FLOW_ONE,
     &orlop__webhook_list_answer__descriptor},

    /* Routes. */
    {ORLOP__METHOD__ROUTE_SET, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__route_set_request__descriptor, api__route_set, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__ROUTE_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__route_list_request__descriptor, api__route_list, FLOW_ONE,
     &orlop__route_list_answer__descriptor},

    /* Snapshots. */
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_create_request__descriptor, api__snapshot_create, FLOW_ONE,
     &orlop__snap_info__descriptor},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_list_request__descriptor, api__snapshot_list, FLOW_ONE,
     &orlop__snap_list_answer__descriptor},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_remove_request__descriptor, api__snapshot_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_rollback_request__descriptor, api__snapshot_rollback, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__SNAPSHOT_METHOD__APP_CLONE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__app_clone_request__descriptor, api__app_clone, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__SNAPSHOT_METHOD__SERVICE_MOVE, NEED_WRITE, METHOD_WRITES, TENANTS_BY_ADMIN, BY_LEADER,
     NODE_NONE, &orlop__service_move_request__descriptor, api__service_move, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__swap_status_request__descriptor, api__swap_status, FLOW_ONE,
     &orlop__swap_status_answer__descriptor},
    {ORLOP__PACK_METHOD__SNAPSHOT_HEAD, NEED_WRITE, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__snap_head_request__descriptor, api__snapshot_head, FLOW_ONE,
     &orlop__snap_file_head__descriptor},
    {ORLOP__PACK_METHOD__SNAPSHOT_READ, NEED_WRITE, METHOD_READS_LOCAL, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_read_request__descriptor, api__snapshot_read, FLOW_DOWNLOAD, NULL},
    {ORLOP__PACK_METHOD__SNAPSHOT_IMPORT, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER,
     NODE_NONE, &orlop__snap_import_request__descriptor, api__snapshot_import, FLOW_UPLOAD,
     &orlop__snap_info__descriptor},
    {ORLOP__PACK_METHOD__SNAPSHOT_ADOPT, NEED_WRITE, METHOD_WRITES, TENANTS_BY_ADMIN, BY_LEADER,
     NODE_NONE, &orlop__snap_import_request__descriptor, api__snapshot_adopt, FLOW_UPLOAD,
     &orlop__snap_info__descriptor},
    {ORLOP__PACK_METHOD__SNAPSHOT_COPY, NEED_WRITE, METHOD_WRITES, TENANTS_BY_ADMIN, BY_LEADER,
     NODE_NONE, &orlop__snap_copy_request__descriptor, api__snapshot_copy, FLOW_ONE,
     &orlop__snap_info__descriptor},

    /* Images. */
    {ORLOP__METHOD__IMAGE_IMPORT, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_TRUSTED_NODE,
     NODE_ONCE, &orlop__image_import_request__descriptor, api__image_import, FLOW_UPLOAD,
     &orlop__image_info__descriptor},
    {ORLOP__METHOD__IMAGE_LIST, NEED_READ, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE, NODE_QUICK,
     &orlop__empty__descriptor, api__image_list, FLOW_ONE, &orlop__image_list_answer__descriptor},
    {ORLOP__METHOD__IMAGE_INSPECT, NEED_READ, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE,
     NODE_QUICK, &orlop__image_ref__descriptor, api__image_inspect, FLOW_ONE,
     &orlop__image_info__descriptor},
    {ORLOP__METHOD__IMAGE_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_ref__descriptor, api__image_remove, FLOW_ONE,
     &orlop__image_remove_answer__descriptor},
    {ORLOP__METHOD__IMAGE_RESOLVE, NEED_WRITE, METHOD_READS_LOCAL, TENANTS_MAY, BY_TRUSTED_NODE,
     NODE_QUICK, &orlop__image_ref__descriptor, api__image_resolve, FLOW_ONE,
     &orlop__image_info__descriptor},
    {ORLOP__METHOD__IMAGE_PULL, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_TRUSTED_NODE, NODE_SLOW,
     &orlop__image_pull_request__descriptor, api__image_pull, FLOW_MANY,
     &orlop__image_pull_answer__descriptor},
    {ORLOP__METHOD__IMAGE_PUSH, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_TRUSTED_NODE,
     NODE_SLOW, &orlop__image_push_request__descriptor, api__image_push, FLOW_MANY,
     &orlop__image_pull_answer__descriptor},
    {ORLOP__METHOD__REGISTRY_LOGIN, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_TRUSTED_NODE,
     NODE_SLOW, &orlop__registry_login__descriptor, api__registry_login, FLOW_ONE,
     &orlop__empty__descriptor},
    {ORLOP__METHOD__IMAGE_TAG, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_tag_request__descriptor, api__image_tag, FLOW_ONE,
     &orlop__image_tag_answer__descriptor},
    {ORLOP__METHOD__IMAGE_SAVE, NEED_WRITE, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_save_request__descriptor, api__image_save, FLOW_DOWNLOAD, NULL},
    {ORLOP__METHOD__IMAGE_PRUNE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_prune_request__descriptor, api__image_prune, FLOW_ONE,
     &orlop__image_remove_answer__descriptor},
    {ORLOP__METHOD__IMAGE_USAGE, NEED_READ, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_usage_request__descriptor, api__image_usage, FLOW_ONE,
     &orlop__image_usage_answer__descriptor},

    /* Secrets and configs, networks, volumes. */
    {ORLOP__METHOD__CONTENT_CREATE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__content_create_request__descriptor, api__content_create, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__CONTENT_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__content_remove_request__descriptor, api__content_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__CONTENT_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__content_list_request__descriptor, api__content_list, FLOW_ONE,
     &orlop__content_list_answer__descriptor},
    {ORLOP__METHOD__NETWORK_CREATE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__network_create_request__descriptor, api__network_create, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NETWORK_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__network_remove_request__descriptor, api__network_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NETWORK_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__network_list_request__descriptor, api__network_list, FLOW_ONE,
     &orlop__network_list_answer__descriptor},
    {ORLOP__METHOD__VOLUME_CREATE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__volume_create_request__descriptor, api__volume_create, FLOW_ONE,
     &orlop__empty__descriptor},
    {ORLOP__METHOD__VOLUME_LIST, NEED_READ, METHOD_READS_LOCAL, TENANTS_MAY, BY_NODE, NODE_QUICK,
     &orlop__volume_list_request__descriptor, api__volume_list, FLOW_ONE,
     &orlop__volume_list_answer__descriptor},
    {ORLOP__METHOD__VOLUME_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_MAY, BY_NODE, NODE_SLOW,
     &orlop__volume_ref__descriptor, api__volume_remove, FLOW_ONE, &orlop__empty__descriptor},
    {ORLOP__METHOD__POOLS, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__pools_request__descriptor, api__pools, FLOW_ONE, &orlop__write_answer__descriptor},

    /* The cluster: its nodes, schedulers, members and tenants. */
    {ORLOP__METHOD__NODE_LABEL, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_label_request__descriptor, api__node_label, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NODE_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_remove_request__descriptor, api__node_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NODE_REBALANCE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_rebalance_request__descriptor, api__node_rebalance, FLOW_ONE,
     &orlop__node_rebalance_answer__descriptor},
    {ORLOP__METHOD__NODE_PLACEMENT, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_placement_request__descriptor, api__node_placement, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NODE_MODE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_mode_request__descriptor, api__node_mode, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__NODE_LIST, NEED_READ, METHOD_READS, TENANTS_NEVER, BY_LEADER_OR_THIS, NODE_NONE,
     &orlop__empty__descriptor, api__node_list, FLOW_ONE, &orlop__node_list_answer__descriptor},
    {ORLOP__METHOD__NODE_INSPECT, NEED_READ, METHOD_READS, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__node_inspect_request__descriptor, api__node_inspect, FLOW_ONE,
     &orlop__node_info__descriptor},
    {ORLOP__METHOD__MEMBER_LIST, NEED_READ, METHOD_READS_LOCAL, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__empty__descriptor, cluster_list, FLOW_ONE, &orlop__member_list_answer__descriptor},
    {ORLOP__METHOD__MEMBER_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__member_remove_request__descriptor, cluster_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__CLUSTER_INIT, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__cluster_init_request__descriptor, ca_init, FLOW_ONE, &orlop__cluster__descriptor},
    {ORLOP__METHOD__CLUSTER_SHOW, NEED_READ, METHOD_READS, TENANTS_BY_ADMIN, BY_LEADER, NODE_NONE,
     &orlop__empty__descriptor, ca_show, FLOW_ONE, &orlop__cluster__descriptor},
    {ORLOP__METHOD__CA_ROTATE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__empty__descriptor, ca_rotate, FLOW_ONE, &orlop__cluster__descriptor},
    {ORLOP__METHOD__TOKEN_CREATE, NEED_WRITE, METHOD_WRITES, TENANTS_BY_ADMIN, BY_LEADER, NODE_NONE,
     &orlop__token_create_request__descriptor, api__token_create, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__TOKEN_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__token_remove_request__descriptor, api__token_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__TOKEN_LIST, NEED_WRITE, METHOD_READS, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__empty__descriptor, api__token_list, FLOW_ONE, &orlop__token_list_answer__descriptor},
    {ORLOP__METHOD__PRINCIPAL_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER,
     NODE_NONE, &orlop__principal_remove_request__descriptor, api__principal_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__TENANT_SET, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__tenant_set_request__descriptor, api__tenant_set, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__TENANT_REMOVE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__tenant_remove_request__descriptor, api__tenant_remove, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__TENANT_LIST, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__tenant_list_request__descriptor, api__tenant_list, FLOW_ONE,
     &orlop__tenant_list_answer__descriptor},
    {ORLOP__METHOD__MEMBER_RECOVER, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__member_recover_request__descriptor, cluster_recover, FLOW_ONE,
     &orlop__write_answer__descriptor},
    {ORLOP__METHOD__BACKUP, NEED_WRITE, METHOD_READS, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__empty__descriptor, cluster_backup, FLOW_DOWNLOAD, NULL},
    {ORLOP__METHOD__RESTORE, NEED_WRITE, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__restore_request__descriptor, cluster_restore, FLOW_UPLOAD,
     &orlop__write_answer__descriptor},

    /* The HTTP API and its page. */
    {ORLOP__METHOD__OVERVIEW, NEED_READ, METHOD_READS, TENANTS_MAY, BY_LEADER, NODE_NONE,
     &orlop__overview_request__descriptor, api__overview, FLOW_MANY, &orlop__overview__descriptor},
    {ORLOP__METHOD__HTTP_OPEN, NEED_WRITE, METHOD_WRITES, TENANTS_BY_ADMIN, BY_THIS, NODE_NONE,
     &orlop__empty__descriptor, http_port_answer, FLOW_ONE, &orlop__http_open_answer__descriptor},
    {ORLOP__METHOD__TOKEN_SHOW, NEED_NOTHING, METHOD_READS_LOCAL, TENANTS_IGNORED, BY_THIS,
     NODE_NONE, &orlop__own_token_request__descriptor, bearer_show, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__TOKEN_EXCHANGE, NEED_NOTHING, METHOD_WRITES, TENANTS_IGNORED, BY_LEADER,
     NODE_NONE, &orlop__own_token_request__descriptor, bearer_exchange, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__TOKEN_END, NEED_NOTHING, METHOD_WRITES, TENANTS_IGNORED, BY_LEADER, NODE_NONE,
     &orlop__own_token_request__descriptor, bearer_end, FLOW_INTERNAL, NULL},

    /* What nodes and other schedulers ask. */
    {ORLOP__METHOD__IMAGE_FETCH, NEED_NODE, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_ref__descriptor, cluster_fetch_image, FLOW_INTERNAL, NULL},
    {ORLOP__IMAGES_METHOD__IMAGE_SOURCE, NEED_NODE, METHOD_READS_LOCAL, TENANTS_NEVER, BY_LEADER,
     NODE_NONE, &orlop__image_wanted__descriptor, distribute_request, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__JOIN, NEED_NOTHING, METHOD_WRITES, TENANTS_NEVER, BY_LEADER, NODE_NONE,
     &orlop__join_request__descriptor, join_request, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__RENEW, NEED_NOTHING, METHOD_WRITES, TENANTS_IGNORED, BY_THIS, NODE_NONE,
     &orlop__renew_request__descriptor, renew_request, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__LOG_KEY, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__log_key__descriptor, rekey_request, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__SESSION, NEED_NODE, METHOD_WRITES, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__empty__descriptor, open_session, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__RAFT, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__raft_open__descriptor, cluster_raft, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__MEMBER_HELLO, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__member_hello__descriptor, members_hello, FLOW_INTERNAL, NULL},

    /* What is asked of nodes alone. */
    {ORLOP__SNAPSHOT_METHOD__NODE_CAPTURE, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE,
     NODE_SLOW, &orlop__capture_request__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__PACK_METHOD__NODE_PACK, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__pack_order__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__SNAPSHOT_METHOD__NODE_SWAP, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__node_swap_request__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__SNAPSHOT_METHOD__NODE_SWEEP, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE,
     NODE_SLOW, &orlop__node_sweep_request__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__IMAGE_NAME, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_QUICK,
     &orlop__image_name__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__IMAGES_METHOD__IMAGE_KEEP, NEED_PEER, METHOD_WRITES, TENANTS_NEVER, BY_NODE, NODE_SLOW,
     &orlop__image_ref__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__IMAGES_METHOD__IMAGE_OFFER, NEED_PEER, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE,
     NODE_SLOW, &orlop__image_offer__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__IMAGES_METHOD__IMAGE_TAKE, NEED_NODE, METHOD_READS_LOCAL, TENANTS_NEVER, BY_NODE,
     NODE_SLOW, &orlop__image_take__descriptor, not_here, FLOW_INTERNAL, NULL},

    /* Another request is in it, and the row of that one counts besides: scope.c takes it out. */
    {ORLOP__METHOD__FOR_TENANT, NEED_READ, METHOD_READS_LOCAL, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__for_tenant__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__FOR_MEMBER, NEED_PEER, METHOD_READS_LOCAL, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__for_member__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__FOR_BEARER, NEED_PEER, METHOD_READS_LOCAL, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__for_bearer__descriptor, not_here, FLOW_INTERNAL, NULL},
    {ORLOP__METHOD__FOR_TASK, NEED_NODE, METHOD_READS_LOCAL, TENANTS_NEVER, BY_THIS, NODE_NONE,
     &orlop__for_task__descriptor, not_here, FLOW_INTERNAL, NULL},
};

const struct methods api_methods = {rows, array_len(rows)};
