// SPDX-License-Identifier: Apache-2.0
/* The methods of previews. See README.md. */
#include <errno.h>
#include <stdlib.h>

#include "driver.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "proto/model/preview.h"
#include "scheduler/api/api.h"
#include "scheduler/api/status.h"
#include "scheduler/api/write.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/rows.h"
#include "state/hosts.h"
#include "state/manifest.h"
#include "state/previews.h"

static struct preview_driver *driver_of(const struct sched *s) {
    return feature_data(s, &previews_feature);
}

/* --- writes ---------------------------------------------------------------------------------- */

static void configure(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__PreviewConfigureRequest r = *(const Orlop__PreviewConfigureRequest *) (const void *) req;
    pb_forget_unknown(&r.base);
    api__write(s, stream, ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE, &r.base, r.request);
}

/* Only the scheduler ties a preview to a pull request, which exempts it from expiry. */
static Orlop__PreviewRequest client_fields_of(const ProtobufCMessage *req) {
    const Orlop__PreviewRequest *sent = (const void *) req;
    Orlop__PreviewRequest r = ORLOP__PREVIEW_REQUEST__INIT;
    r.request = sent->request;
    r.app = sent->app;
    r.name = sent->name;
    r.ttl_ms = sent->ttl_ms;
    return r;
}

static void open_preview(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__PreviewRequest r = client_fields_of(req);
    const Orlop__Preview *m = previews_find(&s->state, &r);
    if (m) preview_driver_retry(driver_of(s), m->app);
    api__write(s, stream, ORLOP__ENTRY__WHAT_PREVIEW_OPEN, &r.base, r.request);
}

static void close_preview(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__PreviewRequest r = client_fields_of(req);
    api__write(s, stream, ORLOP__ENTRY__WHAT_PREVIEW_CLOSE, &r.base, r.request);
}

/* --- the list -------------------------------------------------------------------------------- */

struct described_preview {
    Orlop__Preview *preview;
    struct arena *arena;
};

static void set_state(const struct described_preview *d, const char *state) {
    d->preview->state = arena_strdup(d->arena, state);
}

static void report_failure(const struct described_preview *d, const Orlop__ServiceStatus *s) {
    auto_free char *text =
        mem_printf("service %s: %s", s->service, *s->update_text ? s->update_text : s->detail);
    set_state(d, PREVIEW_FAILED);
    if (text) d->preview->error = arena_strdup(d->arena, text);
}

/* The stored state only says that the preview accepts deployments. */
static void set_state_from_services(void *ctx, const Orlop__AppStatusAnswer *status) {
    const struct described_preview *d = ctx;
    bool has_replicas = false;
    for (size_t i = 0; i < status->n_services; i++) {
        const Orlop__ServiceStatus *s = status->services[i];
        if (s->failed || *s->update_text) {
            report_failure(d, s);
            return;
        }
        if (!s->settled) set_state(d, PREVIEW_STARTING);
        has_replicas |= s->replicas > 0;
    }
    if (!has_replicas) set_state(d, PREVIEW_EMPTY);
}

static Orlop__Preview *describe_preview(struct sched *s, const Orlop__Preview *row,
                                        struct arena *a) {
    char url[PREVIEW_URL_MAX];
    Orlop__Preview *m = arena_alloc(a, sizeof *m);
    if (!m) return NULL;
    *m = *row;
    m->n_image_names = m->n_image_digests = 0;
    m->url = arena_strdup(a, previews_url(&s->state, row->app, url));
    m->error = arena_strdup(a, preview_driver_error(driver_of(s), row->app));
    if (!str_eq(row->state, PREVIEW_READY)) return m;

    struct described_preview d = {m, a};
    if (!state_app(&s->state, row->app))
        set_state(&d, PREVIEW_EMPTY);
    else if (app_status_read(s, row->app, set_state_from_services, &d) < 0)
        set_state(&d, PREVIEW_UNKNOWN);
    return m;
}

static int compare_previews(const void *a, const void *b) {
    return strcmp((*(Orlop__Preview *const *) a)->app, (*(Orlop__Preview *const *) b)->app);
}

static void send_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const char *app = ((const Orlop__PreviewListRequest *) (const void *) req)->app;
    Orlop__PreviewList list = ORLOP__PREVIEW_LIST__INIT;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    map_each (const Orlop__Preview, m, &s->state.previews)
        if (!*app || str_eq(m->original, app))
            PB_LIST_ADD(&a, &list, previews, describe_preview(s, m, &a));
    map_each (const Orlop__PreviewSettings, settings, &s->state.preview_settings)
        if (!*app || str_eq(settings->app, app)) PB_LIST_ADD(&a, &list, settings, settings);
    int r = 0;
    feature_each (f, preview_errors) r = r ? r : f->preview_errors(s, app, &a, &list);
    if (r < 0 || a.exhausted) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }

    if (list.n_previews)
        qsort(list.previews, list.n_previews, sizeof *list.previews, compare_previews);
    LIST_TRUNCATE(&list, previews, LIST_FIRST);
    bus_respond_pb(stream, &list.base);
}

/* --- the feature ----------------------------------------------------------------------------- */

static void start(struct sched *s) {
    preview_driver_start(driver_of(s), s);
}

static void tick(struct sched *s, bool may_plan) {
    preview_driver_tick(driver_of(s), may_plan);
}

static void fini(struct sched *s) {
    preview_driver_fini(driver_of(s));
}

static const struct method_binding methods[] = {
    {ORLOP__PREVIEW_METHOD__PREVIEW_CONFIGURE, .handler = configure},
    {ORLOP__PREVIEW_METHOD__PREVIEW_OPEN, .handler = open_preview},
    {ORLOP__PREVIEW_METHOD__PREVIEW_CLOSE, .handler = close_preview},
    {ORLOP__PREVIEW_METHOD__PREVIEW_LIST, .handler = send_list},
    {0},
};

const struct feature previews_feature = {
    .methods = methods,
    .data_size = sizeof(struct preview_driver),
    .start = start,
    .tick = tick,
    .fini = fini,
    .rewrite_app = preview_rewrite_app,
};
