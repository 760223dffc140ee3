// SPDX-License-Identifier: Apache-2.0
#include "node_gc.h"

#include <inttypes.h>

#include "app_files.h"
#include "image_names.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/app_disk_usage.h"
#include "prune_lists.h"
#include "scheduler/api/api.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/session/agents.h"

enum {
    UNTAGGED_IDLE_MS = 7 * 24 * 3600 * 1000,
    RESPONSE_BYTES_MAX = 16 << 20,
    MEASURE_INTERVAL_MS = 10 * 60 * 1000, /* it visits every file of the node */
    LARGEST_APPS = 3,
};

static uint64_t mib(uint64_t bytes) {
    return bytes / (1 << 20) + (bytes % (1 << 20) != 0);
}

/* --- which apps use a disk --- */

static const char *largest_part(const Orlop__AppDiskUsage *m) {
    const struct {
        const char *name;
        uint64_t bytes;
    } parts[] = {{"volumes", m->volume_bytes},
                 {"images", m->image_bytes},
                 {"container files", m->container_bytes},
                 {"logs", m->log_bytes}};
    size_t largest = 0;
    for (size_t i = 1; i < array_len(parts); i++)
        if (parts[i].bytes > parts[largest].bytes) largest = i;
    return parts[largest].name;
}

static void on_measured(void *ctx, struct node_call *call, const void *message) {
    const struct sched *s = ctx;
    const Orlop__ImageUsageAnswer *m = message;
    struct agents_disk_users *users =
        s->closing ? NULL : agents_disk_users_of(s->agents, call->node);
    if (!users || !m || !m->n_nodes) return;

    struct buf text;
    buf_init(&text, sizeof users->text);
    for (size_t i = 0; i < m->nodes[0]->n_apps && i < LARGEST_APPS; i++) {
        const Orlop__AppDiskUsage *usage = m->nodes[0]->apps[i];
        if (!state_app(&s->state, usage->app)) continue; /* the node is untrusted */
        buf_printf(&text, "%s%.60s (%" PRIu64 " MiB, mostly %s)", text.len ? ", " : "", usage->app,
                   mib(app_disk_usage_total(usage)), largest_part(usage));
    }
    snprintf(users->text, sizeof users->text, "%s", buf_str(&text));
    buf_fini(&text);
}

static void measure_apps_if_due(struct sched *s, const char *node) {
    static const struct node_call_ops ops = {.type = &orlop__image_usage_answer__descriptor,
                                             .decode_bytes = RESPONSE_BYTES_MAX,
                                             .response = on_measured};
    const struct agents_info info = agents_info_of(s->agents, node);
    struct agents_disk_users *users = agents_disk_users_of(s->agents, node);
    if (!users || disk_level(&info.disk) == DISK_OK || clock_mono_ms() < users->due_ms) return;
    users->due_ms = clock_mono_ms() + MEASURE_INTERVAL_MS;

    Orlop__ImageUsageRequest q = ORLOP__IMAGE_USAGE_REQUEST__INIT;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    q.state = true;
    if (app_files_add(&a, &s->state, &q) == 0)
        (void) node_call_start(s, node, ORLOP__METHOD__IMAGE_USAGE, &q.base, &ops, s, NULL);
}

/* --- the collection --- */

static const char *separator(const struct buf *list) {
    return list->len ? ", " : "";
}

static void describe_reclaimed(const Orlop__Reclaimed *m, struct buf *b) {
    if (m->partial_bytes) buf_puts(b, "partial downloads");
    if (m->build_cache_bytes) buf_printf(b, "%sthe build cache", separator(b));
    if (m->unused_images)
        buf_printf(b, "%s%" PRIu32 " unused image%s", separator(b), m->unused_images,
                   m->unused_images == 1 ? "" : "s");
    if (m->release_images)
        buf_printf(b, "%s%" PRIu32 " image%s of old releases", separator(b), m->release_images,
                   m->release_images == 1 ? "" : "s");
    if (m->log_bytes) buf_printf(b, "%srotated container logs", separator(b));
}

static void report_reclaimed(struct sched *s, const char *node, const Orlop__Reclaimed *m) {
    char text[EVENTS_TEXT_MAX];
    struct buf list;
    buf_init(&list, sizeof text);
    describe_reclaimed(m, &list);
    if (list.len) {
        snprintf(text, sizeof text, "freed %" PRIu64 " MiB of disk space: deleted %s",
                 mib(m->partial_bytes + m->build_cache_bytes + m->image_bytes + m->log_bytes),
                 buf_str(&list));
        log_info("node.space_freed", "node=%s what=\"%s\"", node, text);
        events_emit(s->events, "node.space_freed", sched_now_ms(s), "", node, text);
        sched__wake_loop(s);
    }
    buf_fini(&list);
}

static void on_collected(void *ctx, struct node_call *call, const void *message) {
    static const Orlop__ImagePruneRequest request = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    const Orlop__ImageRemoveAnswer *m = message;
    struct sched *s = ctx;
    if (!m || !s->ready || s->closing) return;

    image_names_on_removed(s, &request.base, message, call->node);
    if (m->reclaimed) report_reclaimed(s, call->node, m->reclaimed);
    measure_apps_if_due(s, call->node);
}

void node_gc_start(struct sched *s, const char *node) {
    static const struct node_call_ops ops = {.type = &orlop__image_remove_answer__descriptor,
                                             .decode_bytes = RESPONSE_BYTES_MAX,
                                             .response = on_collected};
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    q.unused_ms = UNTAGGED_IDLE_MS;
    q.until_roomy = true;
    if (prune_lists_add(&a, s, &q) == 0)
        (void) node_call_start(s, node, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &ops, s, NULL);
}
