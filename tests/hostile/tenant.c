// SPDX-License-Identifier: Apache-2.0
/* hostile_tenant CONTEXT CANARY NAME...: a tenant's certificate asks for everything. Each method of the API is called for each
 * NAME (what another tenant, or the cluster, calls its things by): by itself, and wrapped as a request for that tenant;
 * every text of the request is the name, every flag is set.
 *
 * Prints "METHOD ok" for each method that answered one of them, and "METHOD tells CANARY (NAME)" for an answer with what
 * only the others know. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "backup.pb-c.h"
#include "build.pb-c.h"
#include "cli/client/client.h"
#include "cli/client/context.h"
#include "data.pb-c.h"
#include "history.pb-c.h"
#include "http.pb-c.h"
#include "images.pb-c.h"
#include "metrics.pb-c.h"
#include "preview.pb-c.h"
#include "problems.pb-c.h"
#include "programs.pb-c.h"
#include "proto/base/mem.h"
#include "rpc.pb-c.h"
#include "sandbox.pb-c.h"
#include "snapshot_api.pb-c.h"
#include "snapshot_pack.pb-c.h"
#include "source.pb-c.h"
#include "sso.pb-c.h"
#include "syslog.pb-c.h"
#include "team.pb-c.h"
#include "traffic.pb-c.h"
#include "usage.pb-c.h"
#include "variables.pb-c.h"

enum { DEPTH = 4, PATIENCE_MS = 5000 };

static const char *canary;

/* --- a request in which every field says NAME --- */

static void *zeroed(struct arena *a, size_t n) {
    void *p = arena_alloc(a, n);
    ensure(p != NULL);
    return memset(p, 0, n);
}

static ProtobufCMessage *make(struct arena *a, const ProtobufCMessageDescriptor *d,
                              const char *name, int depth);

/* Who follows without end is not asked to. */
static bool waits(const char *field) {
    return strcmp(field, "follow") == 0 || strstr(field, "_ms");
}

/* Enums stay as they begin. The API has no other types. */
static bool fill_value(struct arena *a, const ProtobufCFieldDescriptor *f, void *at,
                       const char *name, int depth) {
    bool set = !waits(f->name);
    if (f->type == PROTOBUF_C_TYPE_STRING) {
        *(const char **) at = name;
    } else if (f->type == PROTOBUF_C_TYPE_BYTES) { /* a client's id, above all */
        ProtobufCBinaryData *b = at;
        *b = (ProtobufCBinaryData){16, zeroed(a, 16)};
        ensure(getrandom(b->data, b->len, 0) == (ssize_t) b->len);
    } else if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        *(ProtobufCMessage **) at = make(a, f->descriptor, name, depth - 1);
    } else if (f->type == PROTOBUF_C_TYPE_BOOL) {
        *(protobuf_c_boolean *) at = set;
    } else if (f->type == PROTOBUF_C_TYPE_UINT64 || f->type == PROTOBUF_C_TYPE_INT64) {
        *(uint64_t *) at = set;
    } else if (f->type == PROTOBUF_C_TYPE_UINT32 || f->type == PROTOBUF_C_TYPE_INT32) {
        *(uint32_t *) at = set;
    } else {
        return false;
    }
    return true;
}

static void fill_field(struct arena *a, const ProtobufCFieldDescriptor *f, char *m,
                       const char *name, int depth) {
    void *at = m + f->offset;
    if (f->type == PROTOBUF_C_TYPE_MESSAGE && depth == 0) return;
    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        void *one = zeroed(a, sizeof(ProtobufCBinaryData));
        if (!fill_value(a, f, one, name, depth)) return;
        *(void **) at = one;
        *(size_t *) (void *) (m + f->quantifier_offset) = 1;
        return;
    }
    bool one_of = f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF;
    if (one_of && *(uint32_t *) (void *) (m + f->quantifier_offset)) return;
    if (!fill_value(a, f, at, name, depth)) return;
    if (one_of)
        *(uint32_t *) (void *) (m + f->quantifier_offset) = f->id;
    else if (f->label == PROTOBUF_C_LABEL_OPTIONAL && f->quantifier_offset)
        *(protobuf_c_boolean *) (m + f->quantifier_offset) = true;
}

static ProtobufCMessage *make(struct arena *a, const ProtobufCMessageDescriptor *d,
                              const char *name, int depth) {
    ProtobufCMessage *m = zeroed(a, d->sizeof_message);
    protobuf_c_message_init(d, m);
    for (unsigned i = 0; i < d->n_fields; i++)
        fill_field(a, &d->fields[i], (char *) m, name, depth);
    return m;
}

/* --- asking --- */

struct answer {
    bool over, told;
    int code;
};

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct answer *a = ctx;
    a->told |= memmem(body, len, canary, strlen(canary)) != NULL;
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct answer *a = ctx;
    a->over = true;
    a->code = err->code;
    a->told |= strstr(err->text, canary) != NULL;
}

static void on_time(uv_timer_t *t) {
    *(bool *) t->data = true;
}

/* What has said nothing for long, as a stream that waits for input may, is left. */
static struct answer ask(struct client *c, uint32_t method, const ProtobufCMessage *q) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    struct answer a = {0};
    struct bus_stream *s;
    bool late = false;
    uv_timer_t timer = {.data = &late};
    if (bus_request_pb(client_conn(c), method, q, &ops, &a, &s) < 0)
        return (struct answer){.over = true, .code = -ENOTCONN};
    bus_end(s);
    ensure(uv_timer_init(client_loop(c), &timer) == 0 &&
           uv_timer_start(&timer, on_time, PATIENCE_MS, 0) == 0);
    while (!a.over && !late) client_run_once(c);
    if (!a.over) bus_cancel(s);
    while (!a.over) client_run_once(c);
    uv_close((uv_handle_t *) &timer, NULL);
    while (uv_is_active((uv_handle_t *) &timer)) client_run_once(c);
    client_run_once(c); /* its memory is ours again */
    return a;
}

/* --- everything --- */

#define ROW_OF(kind, method, message)                                                              \
    { ORLOP__##kind##__##method, &orlop__##message##__descriptor }
#define ROW(method, message) ROW_OF(METHOD, method, message)
static const struct row {
    uint32_t method;
    const ProtobufCMessageDescriptor *request;
} rows[] = {
    ROW(VERSION, empty),
    ROW(APP_APPLY, app_apply_request),
    ROW(APP_REMOVE, app_remove_request),
    ROW(APP_LIST, app_list_request),
    ROW(APP_STATUS, app_status_request),
    ROW(APP_SCALE, app_scale_request),
    ROW(APP_RESTART, app_restart_request),
    ROW(TASK_LIST, task_list_request),
    ROW(TASK_INSPECT, task_inspect_request),
    ROW(NODE_LIST, empty),
    ROW(NODE_INSPECT, node_inspect_request),
    ROW(WHY, why_request),
    ROW_OF(PROBLEMS_METHOD, CLUSTER_STATUS, cluster_status_request),
    ROW_OF(PROBLEMS_METHOD, AUDIT_LIST, audit_list_request),
    ROW(EVENTS, events_request),
    ROW(LOGS, logs_request),
    ROW(EXEC, exec_request),
    ROW(IMAGE_IMPORT, image_import_request),
    ROW(IMAGE_LIST, image_list_request),
    ROW(IMAGE_INSPECT, image_ref),
    ROW(IMAGE_REMOVE, image_ref),
    ROW(IMAGE_RESOLVE, image_ref),
    ROW(IMAGE_PULL, image_pull_request),
    ROW(IMAGE_TAG, image_tag_request),
    ROW(IMAGE_SAVE, image_save_request),
    ROW(IMAGE_PRUNE, image_prune_request),
    ROW(IMAGE_USAGE, image_usage_request),
    ROW(IMAGE_PUSH, image_push_request),
    ROW(REGISTRY_LOGIN, registry_login),
    ROW(IMAGE_NAME, image_ref),
    ROW(VOLUME_LIST, volume_list_request),
    ROW(VOLUME_REMOVE, volume_ref),
    ROW(APP_SPEC, app_spec_request),
    ROW(NODE_LABEL, node_label_request),
    ROW(CONTENT_CREATE, content_create_request),
    ROW(CONTENT_REMOVE, content_remove_request),
    ROW(CONTENT_LIST, content_list_request),
    ROW(APP_LIFE, app_life_request),
    ROW(DRY_RUN, dry_run_request),
    ROW(APP_RUN, app_run_request),
    ROW(ATTACH, attach_request),
    ROW(COPY, copy_request),
    ROW(NETWORK_CREATE, network_create_request),
    ROW(NETWORK_REMOVE, network_remove_request),
    ROW(NETWORK_LIST, network_list_request),
    ROW(VOLUME_CREATE, volume_create_request),
    ROW(NODE_MODE, node_mode_request),
    ROW(NODE_PLACEMENT, node_placement_request),
    ROW(NODE_REMOVE, node_remove_request),
    ROW(NODE_REBALANCE, node_rebalance_request),
    ROW(TASK_USAGE, task_usage_request),
    ROW(USAGE_HISTORY, usage_history_request),
    ROW(METRICS, metrics_request),
    ROW(NODE_COUNTERS, node_counters_request),
    ROW(NODE_PREFLIGHT, preflight_request),
    ROW(PORT_FORWARD, port_forward_request),
    ROW(WEBHOOK_ADD, webhook_add_request),
    ROW(WEBHOOK_REMOVE, webhook_remove_request),
    ROW(WEBHOOK_LIST, empty),
    ROW(RAFT, raft_message),
    ROW(MEMBER_HELLO, member_hello),
    ROW(LOG_KEY, log_key),
    ROW(MEMBER_LIST, empty),
    ROW(MEMBER_REMOVE, member_remove_request),
    ROW(CLUSTER_INIT, cluster_init_request),
    ROW(CLUSTER_SHOW, empty),
    ROW(TOKEN_CREATE, token_create_request),
    ROW(TOKEN_REMOVE, token_remove_request),
    ROW(TOKEN_LIST, empty),
    ROW(PRINCIPAL_REMOVE, principal_remove_request),
    ROW(CA_ROTATE, empty),
    ROW(JOIN, join_request),
    ROW(RENEW, renew_request),
    ROW(MEMBER_RECOVER, member_recover_request),
    ROW(BACKUP, empty),
    ROW(RESTORE, restore_request),
    ROW(RESTORE_PLAN, restore_request),
    ROW(FOR_TENANT, for_tenant),
    ROW(FOR_MEMBER, for_member),
    ROW(FOR_TASK, for_task),
    ROW(JOB_RUN, job_run_request),
    ROW(JOB_LIST, job_list_request),
    ROW(ROUTE_SET, route_set_request),
    ROW(ROUTE_LIST, route_list_request),
    ROW_OF(TRAFFIC_METHOD, ROUTE_STATS, route_stats_request),
    ROW_OF(TRAFFIC_METHOD, ROUTE_LOGS, route_logs_request),
    ROW_OF(TRAFFIC_METHOD, CANARY_LIST, canary_list_request),
    ROW_OF(TRAFFIC_METHOD, CANARY_DECIDE, canary_decide_request),
    ROW_OF(TRAFFIC_METHOD, NODE_CANARIES, empty),
    ROW_OF(TRAFFIC_METHOD, NODE_ERROR_RATES, empty),
    ROW(APP_OUTLINE, app_spec_request),
    ROW_OF(HISTORY_METHOD, APP_HISTORY, app_history_request),
    ROW_OF(HISTORY_METHOD, APP_DIFF, app_diff_request),
    ROW_OF(HISTORY_METHOD, APP_CHECKOUT, app_checkout_request),
    ROW_OF(HISTORY_METHOD, APP_ROLLBACK, app_rollback_request),
    ROW_OF(HISTORY_METHOD, APP_ROLLBACK_PLAN, app_rollback_request),
    ROW_OF(HISTORY_METHOD, REMOVED_APPS, app_instances),
    ROW(TENANT_SET, tenant_set_request),
    ROW(TENANT_REMOVE, tenant_remove_request),
    ROW(TENANT_LIST, tenant_list_request),
    ROW(POOLS, pools_request),
    ROW(SESSION, hello),
    ROW(IMAGE_FETCH, image_ref),
    ROW(FOR_BEARER, for_bearer),
    ROW(TOKEN_SHOW, own_token_request),
    ROW(TOKEN_EXCHANGE, own_token_request),
    ROW(TOKEN_END, own_token_request),
    ROW_OF(SSO_METHOD, SSO_CHANGE, sso_change_request),
    ROW_OF(SSO_METHOD, SSO_SHOW, empty),
    ROW_OF(SSO_METHOD, SIGN_IN_START, sign_in_start_request),
    ROW_OF(SSO_METHOD, SIGN_IN_FINISH, sign_in_request),
    ROW(HTTP_OPEN, empty),
    ROW(OVERVIEW, overview_request),
    ROW_OF(IMAGES_METHOD, IMAGE_KEEP, image_ref),
    ROW_OF(IMAGES_METHOD, IMAGE_SOURCE, image_wanted),
    ROW_OF(IMAGES_METHOD, IMAGE_OFFER, image_offer),
    ROW_OF(IMAGES_METHOD, IMAGE_TAKE, image_take),
    ROW_OF(IMAGES_METHOD, IMAGE_BLOBS, image_take),
    ROW_OF(DATA_METHOD, DATA_LIST, data_list_request),
    ROW_OF(DATA_METHOD, DATA_REMOVE, data_remove_request),
    ROW_OF(DATA_METHOD, NODE_DATA_SIZES, data_sizes_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_CREATE, snap_create_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_LIST, snap_list_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_REMOVE, snap_remove_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_ROLLBACK, snap_rollback_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_ROLLBACK_PLAN, snap_rollback_request),
    ROW_OF(SNAPSHOT_METHOD, SNAPSHOT_VERIFY, snap_verify_request),
    ROW_OF(SNAPSHOT_METHOD, SWAP_STATUS, swap_status_request),
    ROW_OF(SNAPSHOT_METHOD, APP_CLONE, app_clone_request),
    ROW_OF(SNAPSHOT_METHOD, SERVICE_MOVE, service_move_request),
    ROW_OF(SNAPSHOT_METHOD, SERVICE_FAILOVER, failover_request),
    ROW_OF(SNAPSHOT_METHOD, SERVICE_FAILOVER_PLAN, failover_request),
    ROW_OF(SNAPSHOT_METHOD, NODE_CLOCK, empty),
    ROW_OF(SNAPSHOT_METHOD, NODE_CAPTURE, capture_request),
    ROW_OF(SNAPSHOT_METHOD, NODE_SWAP, node_swap_request),
    ROW_OF(SNAPSHOT_METHOD, NODE_SWEEP, node_sweep_request),
    ROW_OF(PACK_METHOD, SNAPSHOT_HEAD, snap_head_request),
    ROW_OF(PACK_METHOD, SNAPSHOT_READ, snap_read_request),
    ROW_OF(PACK_METHOD, SNAPSHOT_IMPORT, snap_import_request),
    ROW_OF(PACK_METHOD, SNAPSHOT_ADOPT, snap_import_request),
    ROW_OF(PACK_METHOD, SNAPSHOT_COPY, snap_copy_request),
    ROW_OF(PACK_METHOD, NODE_PACK, pack_order),
    ROW_OF(BACKUP_METHOD, BACKUP_SETUP, backup_setup_request),
    ROW_OF(BACKUP_METHOD, BACKUP_DISABLE, empty),
    ROW_OF(BACKUP_METHOD, BACKUP_RUN, empty),
    ROW_OF(BACKUP_METHOD, BACKUP_PASSPHRASE, backup_passphrase_request),
    ROW_OF(BACKUP_METHOD, BACKUP_PRUNE, backup_list_request),
    ROW_OF(BACKUP_METHOD, BACKUP_STATUS, empty),
    ROW_OF(BACKUP_METHOD, BACKUP_LIST, backup_list_request),
    ROW_OF(BACKUP_METHOD, BACKUP_FETCH, backup_fetch_request),
    ROW_OF(BACKUP_METHOD, BACKUP_PLAN, backup_restore_request),
    ROW_OF(BACKUP_METHOD, BACKUP_DRY_RUN, backup_restore_request),
    ROW_OF(BACKUP_METHOD, BACKUP_RESTORE, backup_restore_request),
    ROW_OF(BACKUP_METHOD, NODE_BACKUP, node_backup_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_CREATE, sandbox_create_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_LIST, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_CONNECT, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_TIMEOUT, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_NETWORK, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_PAUSE, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_REMOVE, sandbox_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_SNAPSHOT, sandbox_snapshot_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_TEMPLATE_CREATE, sandbox_template_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_TEMPLATE_LIST, sandbox_template_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_TEMPLATE_REMOVE, sandbox_template_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_OPEN, sandbox_open_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_TEMPLATE_TAG, sandbox_tag_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_BUILD_START, sandbox_build_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_BUILD_STATUS, sandbox_build_status_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_BUILD_FILE, sandbox_build_file_request),
    ROW_OF(SANDBOX_METHOD, SANDBOX_BUILD_UPLOAD, sandbox_build_upload),
    ROW_OF(USAGE_METHOD, TENANT_USAGE, tenant_usage_request),
    ROW_OF(USAGE_METHOD, NODE_USAGE_REPORT, usage_cursor),
    ROW_OF(VARIABLE_METHOD, VARIABLE_CHANGE, variable_change_request),
    ROW_OF(VARIABLE_METHOD, VARIABLE_LIST, variable_request),
    ROW_OF(VARIABLE_METHOD, VARIABLE_VALUES, variable_request),
    ROW_OF(PREVIEW_METHOD, PREVIEW_CONFIGURE, preview_configure_request),
    ROW_OF(PREVIEW_METHOD, PREVIEW_OPEN, preview_request),
    ROW_OF(PREVIEW_METHOD, PREVIEW_CLOSE, preview_request),
    ROW_OF(PREVIEW_METHOD, PREVIEW_LIST, preview_list_request),
    ROW_OF(SOURCE_METHOD, SOURCE_ADD, source_add_request),
    ROW_OF(SOURCE_METHOD, SOURCE_CHANGE, source_change_request),
    ROW_OF(SOURCE_METHOD, SOURCE_LIST, source_list_request),
    ROW_OF(SOURCE_METHOD, SOURCE_LOGS, source_list_request),
    ROW_OF(SOURCE_METHOD, SOURCE_SYNC, source_sync_request),
    ROW_OF(SOURCE_METHOD, SOURCE_KEY, source_key_request),
    ROW_OF(SOURCE_METHOD, SOURCE_KEY_CHANGE, source_key_change_request),
    ROW_OF(SOURCE_METHOD, SOURCE_PROMOTE, source_promote_request),
    ROW_OF(SOURCE_METHOD, SOURCE_PROMOTE_PLAN, source_promote_request),
    ROW_OF(SOURCE_METHOD, SOURCE_HOOK, source_hook_request),
    ROW_OF(BUILD_METHOD, BUILD_NODE, build_node_request),
    ROW_OF(BUILD_METHOD, BUILD_RUN, build_node),
    ROW_OF(PROGRAMS_METHOD, NODE_PROGRAMS, programs_request),
    ROW_OF(SYSLOG_METHOD, SYSLOG_SET, syslog_set_request),
    ROW_OF(SYSLOG_METHOD, SYSLOG_STATUS, empty),
    ROW_OF(TEAM_METHOD, USER_LIST, empty),
    ROW_OF(TEAM_METHOD, USER_REVOKE, user_revoke_request),
    ROW_OF(TEAM_METHOD, SILENCE_ADD, silence_add_request),
    ROW_OF(TEAM_METHOD, SILENCE_REMOVE, silence_remove_request),
    ROW_OF(TEAM_METHOD, SILENCE_LIST, empty),
};

static const struct row *row_of(uint32_t method) {
    for (size_t i = 0; i < array_len(rows); i++)
        if (rows[i].method == method) return &rows[i];
    return NULL;
}

static bool try_one(struct client *c, const struct row *row, const char *method, const char *name,
                    const char *tenant) {
    struct arena a;
    arena_init(&a, CLIENT_ARENA_MAX);
    ProtobufCMessage *q = make(&a, row->request, name, DEPTH);
    struct answer got;
    if (tenant) {
        Orlop__ForTenant m = ORLOP__FOR_TENANT__INIT;
        m.tenant = tenant;
        m.method = row->method;
        m.body.len = protobuf_c_message_get_packed_size(q);
        m.body.data = zeroed(&a, m.body.len + 1);
        protobuf_c_message_pack(q, m.body.data);
        got = ask(c, ORLOP__METHOD__FOR_TENANT, &m.base);
    } else {
        got = ask(c, row->method, q);
    }
    arena_fini(&a);
    if (got.told) printf("%s tells %s (%s)\n", method, canary, name);
    if (got.code == -ENOTCONN || got.code == -ECONNRESET)
        printf("%s ended the connection (%s%s)\n", method, name, tenant ? ", for its tenant" : "");
    return got.code == 0;
}

static int try_all(const ProtobufCEnumDescriptor *all, int argc, char **argv) {
    struct client *c;
    struct err err = {0};
    for (unsigned i = 0; i < all->n_values; i++) {
        const char *method = all->values[i].name;
        const struct row *row = row_of((uint32_t) all->values[i].value);
        bool ok = false;
        if (all->values[i].value == ORLOP__METHOD__METHOD_UNSET) continue;
        if (!row) {
            printf("%s has no row here\n", method);
            continue;
        }
        /* A connection for each: one that is ended for what it said must not save the others. */
        if (context_open(argv[1], &c, &err) < 0) {
            printf("before %s: %s\n", method, err.text);
            return 1;
        }
        for (int n = 3; n < argc; n++) {
            ok |= try_one(c, row, method, argv[n], NULL);
            ok |= try_one(c, row, method, argv[n], argv[3]);
        }
        client_close(c);
        if (ok) printf("%s ok\n", method);
    }
    return 0;
}

/* tenant.sh checks that the schema has no others. */
static const ProtobufCEnumDescriptor *const method_enums[] = {
    &orlop__method__descriptor,          &orlop__backup_method__descriptor,
    &orlop__build_method__descriptor,    &orlop__data_method__descriptor,
    &orlop__history_method__descriptor,  &orlop__images_method__descriptor,
    &orlop__pack_method__descriptor,     &orlop__preview_method__descriptor,
    &orlop__problems_method__descriptor, &orlop__programs_method__descriptor,
    &orlop__sandbox_method__descriptor,  &orlop__snapshot_method__descriptor,
    &orlop__source_method__descriptor,   &orlop__sso_method__descriptor,
    &orlop__syslog_method__descriptor,   &orlop__team_method__descriptor,
    &orlop__traffic_method__descriptor,  &orlop__usage_method__descriptor,
    &orlop__variable_method__descriptor,
};

int main(int argc, char **argv) {
    if (argc < 4) return 2;
    canary = argv[2];
    (void) setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < array_len(method_enums); i++)
        if (try_all(method_enums[i], argc, argv)) return 1;
    return 0;
}
