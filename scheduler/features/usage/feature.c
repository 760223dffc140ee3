// SPDX-License-Identifier: Apache-2.0
/* The usage feature, and its method TENANT_USAGE. */
#include <errno.h>
#include <stdlib.h>

#include "collector.h"
#include "proto/base/str.h"
#include "proto/base/timestamp.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "state/account.h"

enum { DEFAULT_DAYS_BEFORE = 30, ROWS_MAX = 32000 };

struct usage_query {
    const Orlop__TenantUsageRequest *request;
    int64_t now_ms, first_day, last_day;
    struct arena *arena;
    Orlop__TenantUsageList list;
};

static const char *date_of_day(int64_t day, char buf[static TIMESTAMP_MAX]) {
    return timestamp_utc(day * (USAGE_DAY_MS / 1000), TIMESTAMP_DATE, buf);
}

static int parse_day(const char *text, int64_t otherwise, int64_t *ret, struct err *why) {
    char midnight[TIMESTAMP_MAX];
    int64_t ms = otherwise * USAGE_DAY_MS;
    snprintf(midnight, sizeof midnight, "%.20sT00:00:00Z", text);
    const bool is_valid = !*text || timestamp_parse_ms(midnight, &ms) == 0;
    *ret = ms / USAGE_DAY_MS;
    if (is_valid) return 0;
    return err_say(why, -EINVAL, "'%.40s' is not a date such as 2026-01-31", text);
}

static void list_account(struct usage_query *q, const Orlop__UsageAccount *stored) {
    char date[TIMESTAMP_MAX];
    SCOPED_ARENA(scratch, USAGE_ACCOUNT_BYTES);
    const Orlop__UsageAccount *m = usage_account_advance(&scratch, stored, q->now_ms, NULL);
    q->arena->exhausted |= !m;
    for (size_t i = 0; m && i < m->n_days; i++) {
        const Orlop__UsageDay *d = m->days[i];
        if (d->day < q->first_day || d->day > q->last_day) continue;
        Orlop__TenantUsageDay *row = pb_new(q->arena, tenant_usage_day);
        if (!row) return;
        row->tenant = stored->tenant;
        row->tenant_created_unix_ms = stored->tenant_created_unix_ms;
        row->day = arena_strdup(q->arena, date_of_day(d->day, date));
        row->cpu_ms = d->cpu_usec / 1000;
        row->reserved_cpu_ms = d->reserved_cpu_usec / 1000;
        row->memory_mib_seconds = d->memory_mib_ms / 1000;
        row->disk_mib_seconds = d->disk_mib_ms / 1000;
        row->sent_bytes = d->sent_bytes;
        row->uncounted_seconds = d->uncounted_ms / 1000;
        PB_LIST_ADD(q->arena, &q->list, days, row);
    }
}

static int compare_rows(const void *left, const void *right) {
    const Orlop__TenantUsageDay *a = *(Orlop__TenantUsageDay *const *) left,
                                *b = *(Orlop__TenantUsageDay *const *) right;
    int order = strcmp(a->tenant, b->tenant);
    if (!order) order = strcmp(a->day, b->day);
    return order ? order : a->tenant_created_unix_ms < b->tenant_created_unix_ms ? -1 : 1;
}

static int list_accounts(const struct state *s, struct usage_query *q, struct err *why) {
    const Orlop__Tenant *own = state_tenant(s, q->request->tenant);
    const char *name = own ? own->name : q->request->name;
    bool exists = !*name || state_tenant(s, name);
    if (own && *q->request->name && !str_eq(q->request->name, name))
        return err_say(why, -EPERM, "this request is for tenant %s only", name);
    map_each_while (q->list.n_days <= ROWS_MAX, const Orlop__UsageAccount, m, &s->usage_accounts) {
        if ((*name && !str_eq(m->tenant, name)) ||
            (own && own->created_unix_ms != m->tenant_created_unix_ms))
            continue;
        exists = true;
        list_account(q, m);
    }
    if (!exists) return err_say(why, -ENOENT, "no such tenant: %.64s", name);
    if (q->list.n_days > ROWS_MAX)
        return err_say(why, -E2BIG, "more than %d rows; ask for fewer days or one tenant",
                       ROWS_MAX);
    if (q->arena->exhausted) return err_say(why, -ENOMEM, "out of memory");
    if (q->list.n_days) qsort(q->list.days, q->list.n_days, sizeof *q->list.days, compare_rows);
    return 0;
}

static int run_query(const struct sched *s, struct usage_query *q, struct err *why) {
    if (parse_day(q->request->until, q->now_ms / USAGE_DAY_MS, &q->last_day, why) < 0 ||
        parse_day(q->request->since, q->last_day - DEFAULT_DAYS_BEFORE, &q->first_day, why) < 0)
        return -EINVAL;
    if (q->first_day > q->last_day) return err_say(why, -EINVAL, "the first day is after the last");
    map_each (struct node, n, &s->state.nodes) {
        if (!usage_node_is_not_reporting(s, n)) continue;
        q->list.incomplete = true;
        if (!*q->request->tenant) PB_LIST_ADD(q->arena, &q->list, silent_nodes, n->name);
    }
    return list_accounts(&s->state, q, why);
}

static void api__tenant_usage(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    struct usage_query q = {.request = (const void *) req,
                            .now_ms = sched_now_ms(s),
                            .arena = &a,
                            .list = ORLOP__TENANT_USAGE_LIST__INIT};
    struct err why = {0};
    if (run_query(s, &q, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        bus_respond_pb(stream, &q.list.base);
}

static const struct method_binding methods[] = {
    {ORLOP__USAGE_METHOD__TENANT_USAGE, .handler = api__tenant_usage},
    {0},
};

const struct feature usage_feature = {
    .methods = methods,
    .data_size = sizeof(struct usage_collector),
    .stop = usage_collector_stop,
    .tick = usage_collector_tick,
};
