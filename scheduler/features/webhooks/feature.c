// SPDX-License-Identifier: Apache-2.0
/* The webhooks feature: delivers events to HTTP endpoints. Responses never contain a webhook's
 * secret or full URL. */
#include "scheduler/features/webhooks/state/webhooks.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/api/write.h"
#include "scheduler/core/events.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/webhooks/notifier.h"

static bool matches_any_kind(const char *pattern) {
    const char *kind;
    for (size_t i = 0; (kind = events_kind_at(i)); i++)
        if (*kind && webhooks_kind_matches(pattern, kind)) return true;
    return false;
}

/* The set of event kinds differs between releases. It is checked here because applying the entry
 * must be deterministic. */
static void webhook_add(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__WebhookAddRequest *r = (const void *) req;
    for (size_t i = 0; r->webhook && i < r->webhook->n_kinds; i++) {
        if (matches_any_kind(r->webhook->kinds[i])) continue;
        bus_fail(stream, -EINVAL, "unknown event kind '%.64s'; see `orlop help events`",
                 r->webhook->kinds[i]);
        return;
    }
    api__write(s, stream, ORLOP__ENTRY__WHAT_WEBHOOK_ADD, req, r->request);
}

static void webhook_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__WebhookInfo infos[WEBHOOKS_MAX], *list[WEBHOOKS_MAX];
    Orlop__WebhookListAnswer m = ORLOP__WEBHOOK_LIST_ANSWER__INIT;
    char hosts[WEBHOOKS_MAX][280];
    const char *name;
    m.webhooks = list;
    for (size_t i = 0, n = 0; map_next(&s->state.webhooks, &i, &name, NULL); n++) {
        const Orlop__StoredWebhook *w = webhooks_find(&s->state, name);
        Orlop__WebhookInfo *info = list[m.n_webhooks++] = &infos[n];
        int len;
        const char *host = webhook_host(w->url, &len);
        snprintf(hosts[n], sizeof *hosts, "%.*s://%.*s", (int) strcspn(w->url, ":"), w->url, len,
                 host);
        orlop__webhook_info__init(info);
        info->name = w->name;
        info->host = hosts[n];
        info->kinds = w->kinds;
        info->n_kinds = w->n_kinds;
        info->app = w->app;
        info->format = *w->format ? w->format : "standard";
        info->created_unix_ms = w->created_unix_ms;
        notifier_stats(feature_data(s, &webhooks_feature), w->name, info);
    }
    bus_respond_pb(stream, &m.base);
}

static void start(struct sched *s) {
    notifier_start(feature_data(s, &webhooks_feature), s);
}

static void tick(struct sched *s, bool) {
    notifier_tick(feature_data(s, &webhooks_feature));
}

static void stop(struct sched *s) {
    notifier_close(feature_data(s, &webhooks_feature));
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__WEBHOOK_ADD, .handler = webhook_add},
    {ORLOP__METHOD__WEBHOOK_REMOVE, .entry = ORLOP__ENTRY__WHAT_WEBHOOK_REMOVE},
    {ORLOP__METHOD__WEBHOOK_LIST, .handler = webhook_list},
    {0},
};

const struct feature webhooks_feature = {
    .methods = methods,
    .data_size = sizeof(struct notifier),
    .start = start,
    .tick = tick,
    .stop = stop,
};
