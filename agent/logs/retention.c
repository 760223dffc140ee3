// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/retention.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

/* ---- expiry ---- */

/* The logs of one tenant, or of one app without a tenant, newest first. */
struct group {
    struct retained_log **v;
    size_t n;
    uint64_t charged;
};

struct plan {
    uint64_t min_charge, charged;
    struct disk_space disk;
};

static int compare_owners(const struct retained_log *a, const struct retained_log *b) {
    return strncmp(a->info->app, b->info->app, strcspn(a->info->app, "@") + 1);
}

static int by_age(const void *x, const void *y) {
    const struct retained_log *a = *(void *const *) x, *b = *(void *const *) y;
    if (a->info->last_unix_ns == b->info->last_unix_ns) return strcmp(b->task, a->task);
    return a->info->last_unix_ns > b->info->last_unix_ns ? -1 : 1;
}

static int by_owner_and_age(const void *x, const void *y) {
    int order = compare_owners(*(void *const *) x, *(void *const *) y);
    return order ? order : by_age(x, y);
}

/* With a minimum charge, the size limit also bounds the number of logs. */
static uint64_t accounted_log_bytes(const struct plan *p, const struct retained_log *log) {
    return log->usage.bytes > p->min_charge ? log->usage.bytes : p->min_charge;
}

static void count_as_free(struct plan *p, const struct retained_log *log) {
    p->disk.free_bytes += log->usage.bytes;
    p->disk.free_inodes += log->usage.inodes;
}

static void expire(struct plan *p, struct group *g, struct retained_log *log) {
    if (log->state != RETENTION_KEPT) return;
    log->state = RETENTION_EXPIRED;
    g->charged -= accounted_log_bytes(p, log);
    p->charged -= accounted_log_bytes(p, log);
    count_as_free(p, log);
}

static void expire_by_age_and_quota(struct plan *p, struct group *g, int64_t now_ms) {
    uint64_t quota = g->v[0]->info->tenant_disk_bytes, bytes = 0;
    for (size_t i = 0; i < g->n; i++) {
        struct retained_log *log = g->v[i];
        if (log->state != RETENTION_KEPT && log->on_disk == RETENTION_KEPT) count_as_free(p, log);
        if (log->state != RETENTION_KEPT) continue;
        g->charged += accounted_log_bytes(p, log);
        p->charged += accounted_log_bytes(p, log);
        if (log->info->expires_unix_ms <= now_ms ||
            (quota && bytes + log->usage.bytes > quota / RETENTION_TENANT_DIVISOR))
            expire(p, g, log);
        else
            bytes += log->usage.bytes;
    }
}

/* The largest group loses its oldest log, so a verbose app cannot evict the logs of quiet ones. */
static void expire_to_fit_size_limit(struct plan *p, struct group *groups, size_t n,
                                     uint64_t max_bytes) {
    while (p->charged > max_bytes || (p->charged && disk_level(&p->disk) != DISK_OK)) {
        struct group *largest = groups;
        for (size_t i = 1; i < n; i++)
            if (groups[i].charged > largest->charged) largest = &groups[i];
        ensure(largest->n);
        expire(p, largest, largest->v[--largest->n]);
    }
}

/* Keeps the newest marker of each container. */
static int prune_expiry_markers(struct retained_log **v, size_t n) {
    char key[TENANT_FULL_MAX + RETENTION_NAME_MAX + 24];
    struct map seen = {0};
    int r = 0;
    qsort(v, n, sizeof(void *), by_age);
    for (size_t i = 0; i < n && !r; i++) {
        const Orlop__RetainedLog *m = v[i]->info;
        if (v[i]->state != RETENTION_EXPIRED) continue;
        snprintf(key, sizeof key, "%" PRIx64 "/%s/%s", m->app_instance, m->app, m->name);
        if (map_get(&seen, key) || map_len(&seen) == RETENTION_MARKERS_MAX)
            v[i]->state = RETENTION_DELETED;
        else
            r = map_set(&seen, key, v[i]);
    }
    map_fini(&seen);
    return r;
}

int retention_plan(struct retained_log **v, size_t n, int64_t now_ms, uint64_t max_bytes,
                   struct disk_space disk) {
    struct plan p = {.min_charge = max_bytes / (RETENTION_LOGS_MAX + 1) + 1, .disk = disk};
    auto_free struct group *groups = mem_array(n + 1, sizeof *groups);
    size_t n_groups = 0;
    if (!groups) return -ENOMEM;
    qsort(v, n, sizeof(void *), by_owner_and_age);
    for (size_t i = 0; i < n; i++) {
        if (!i || compare_owners(v[i - 1], v[i])) groups[n_groups++].v = &v[i];
        groups[n_groups - 1].n++;
    }
    for (size_t i = 0; i < n_groups; i++) expire_by_age_and_quota(&p, &groups[i], now_ms);
    expire_to_fit_size_limit(&p, groups, n_groups, max_bytes);
    return prune_expiry_markers(v, n);
}

/* ---- selection ---- */

static bool log_matches_request(const Orlop__LogsRequest *q, const struct retained_log *log) {
    const Orlop__RetainedLog *m = log->info;
    bool selected = false;
    for (size_t i = 0; i < q->n_retained && !selected; i++) {
        const Orlop__AppInstance *a = q->retained[i];
        selected = a->instance == m->app_instance && str_eq(a->app, m->app) &&
                   (!*a->only || str_eq(a->only, m->service) || str_eq(a->only, m->name) ||
                    str_eq(a->only, log->task));
    }
    for (size_t i = 0; i < q->n_tasks && selected; i++) selected = !str_eq(q->tasks[i], log->task);
    return selected;
}

static void drop_oldest_from_selection(struct log_selection *s) {
    struct selected_log *oldest = s->v;
    for (size_t i = 1; i < s->n; i++)
        if (s->v[i].last_ns < oldest->last_ns) oldest = &s->v[i];
    if (oldest->last_ns > s->skipped_ns) s->skipped_ns = oldest->last_ns;
    memmove(oldest, &s->v[--s->n], sizeof *oldest);
}

int retention_select_if_matching(const Orlop__LogsRequest *q, const struct retained_log *log,
                                 struct log_selection *s) {
    const Orlop__RetainedLog *m = log->info;
    if (m->last_unix_ns < q->since_unix_ns || m->revision < q->revision ||
        !log_matches_request(q, log))
        return 0;
    if (log->state != RETENTION_KEPT) { /* a marker also stands for earlier logs and revisions */
        if (m->last_unix_ns > s->expired_ns) s->expired_ns = m->last_unix_ns;
        return 0;
    }
    if (q->revision && m->revision != q->revision) return 0;
    if (q->until_unix_ns && m->first_unix_ns >= q->until_unix_ns) return 0;
    struct selected_log *v = mem_resize(s->v, s->n + 1, sizeof *v);
    if (!v) return -ENOMEM;
    s->v = v;
    struct selected_log *added = &v[s->n++];
    *added = (struct selected_log){.revision = m->revision, .last_ns = m->last_unix_ns};
    memcpy(added->task, log->task, sizeof added->task);
    snprintf(added->name, sizeof added->name, "%s", m->name);
    if (s->n > LOGGING_SEARCH_MAX) drop_oldest_from_selection(s);
    return 0;
}
