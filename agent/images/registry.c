// SPDX-License-Identifier: Apache-2.0
/* IMAGE_PULL, IMAGE_PUSH, REGISTRY_LOGIN, and IMAGE_RESOLVE when it contacts a registry.
 * A slow client gets only the latest progress of each layer. A disconnect cancels the pull, and the next pull
 * resumes it. */
#include <errno.h>

#include "agent/images/pull.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"

struct call {
    struct bus_stream *stream; /* NULL: closed */
    struct pull *pull;         /* NULL: finished */
};

static void free_if_done(struct call *c) {
    if (!c->stream && !c->pull) mem_free(c);
}

static void send_progress(void *ctx, struct pull *p) {
    const struct call *c = ctx;
    Orlop__ImagePullAnswer m;
    struct pull_text buf;
    while (c->stream && pull_next_progress_message(p, &m, &buf)) {
        if (bus_send_pb(c->stream, &m.base) == 0) continue;
        pull_requeue_progress_message(p, &m); /* on_writable retries, unless the stream closes */
        return;
    }
}

static void respond_with_pulled_image(const struct call *c, Orlop__ImageInfo *image) {
    Orlop__ImagePullAnswer m = ORLOP__IMAGE_PULL_ANSWER__INIT;
    m.what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE;
    m.image = image;
    m.was_here = pull_was_up_to_date(c->pull);
    bus_respond_pb(c->stream, &m.base);
}

static void finish_call(void *ctx, int result, const struct err *err, const struct image_info *info,
                        bool remote, bool pulls) {
    struct call *c = ctx;
    if (c->stream && result < 0)
        bus_fail(c->stream, -result, "%s", err->text[0] ? err->text : err_text(result));
    else if (c->stream) {
        Orlop__ImageInfo m;
        agent_images__fill_info(&m, info, NULL);
        m.remote = remote;
        if (pulls)
            respond_with_pulled_image(c, &m);
        else
            bus_respond_pb(c->stream, &m.base);
    }
    c->pull = NULL;
    free_if_done(c);
}

static void on_pulled(void *ctx, int result, const struct err *err, const struct image_info *info,
                      bool remote) {
    finish_call(ctx, result, err, info, remote, true);
}

static void on_resolved(void *ctx, int result, const struct err *err, const struct image_info *info,
                        bool remote) {
    finish_call(ctx, result, err, info, remote, false);
}

static void on_writable(void *ctx, struct bus_stream *) {
    struct call *c = ctx;
    if (c->pull) send_progress(c, c->pull);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct call *c = ctx;
    (void) err;
    c->stream = NULL;
    if (c->pull) pull_stop(c->pull);
    free_if_done(c);
}

static void start_registry_call(struct agent_images *a, struct bus_stream *s,
                                const struct pull_order *o) {
    static const struct bus_stream_ops stream_ops = {
        .data = agent_images__reject_stream_data, .writable = on_writable, .closed = on_closed};
    static const struct pull_ops pulls = {.news = send_progress, .over = on_pulled},
                                 asks = {.over = on_resolved};
    struct err err = {0};
    struct call *c = mem_zalloc(sizeof *c);
    int r = c ? pull_start(a, o, o->ask || o->try_login ? &asks : &pulls, c, &c->pull, &err)
              : err_set(&err, -ENOMEM, "cannot pull an image");
    if (r < 0) {
        mem_free(c);
        bus_fail(s, -r, "%s", err.text);
        return;
    }
    c->stream = s;
    bus_stream_accept(s, &stream_ops, c);
}

void agent_images__pull(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePullRequest *m) {
    char owner[TENANT_FULL_MAX];
    start_registry_call(a, s,
                        &(struct pull_order){.name = m->name,
                                             .platform = m->platform,
                                             .all_platforms = m->all_platforms,
                                             .image_bytes = m->image_bytes,
                                             .login = m->login,
                                             .owner = tenant_full(m->tenant, "", owner)});
}

void agent_images__resolve(struct agent_images *a, struct bus_stream *s, const Orlop__ImageRef *m) {
    char owner[TENANT_FULL_MAX];
    start_registry_call(a, s,
                        &(struct pull_order){.name = m->name,
                                             .platform = m->platform,
                                             .login = m->login,
                                             .ask = m,
                                             .owner = tenant_full(m->tenant, "", owner)});
}

void agent_images__push(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePushRequest *m) {
    start_registry_call(a, s,
                        &(struct pull_order){.name = m->name, .login = m->login, .push = true});
}

/* The pull code takes the registry from an image name, so this passes a dummy name. */
void agent_images__test_registry_login(struct agent_images *a, struct bus_stream *s,
                                       const Orlop__RegistryLogin *m) {
    char owner[TENANT_FULL_MAX];
    auto_free char *name = mem_printf("%s/any", m->registry);
    if (name)
        start_registry_call(a, s,
                            &(struct pull_order){.name = name,
                                                 .login = m,
                                                 .try_login = true,
                                                 .owner = tenant_full(m->tenant, "", owner)});
    else
        bus_fail(s, ENOMEM, "out of memory");
}
