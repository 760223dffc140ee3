// SPDX-License-Identifier: Apache-2.0
/* For each name, sends IMAGE_RESOLVE to all nodes, then IMAGE_KEEP and IMAGE_NAME to a trusted
 * node. Finally forwards IMAGE_SAVE to that node. */
#include "image_save.h"

#include <errno.h>

#include "image_names.h"
#include "images.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/api.h"

struct saving {
    struct sched *sched;
    struct arena arena;
    const Orlop__ImageSaveRequest *request;
    const char *node; /* the trusted node */
    size_t next;
    const char *name; /* the image being processed */
};

static const struct fanout_ops empty_response_ops = {.answer = &orlop__empty__descriptor};

static void saving_free(struct saving *x) {
    if (x) arena_fini(&x->arena);
    mem_free(x);
}

/* If the step failed or the client is gone, frees X and returns true. */
static bool abort_on_failure(struct saving *x, struct bus_stream *stream,
                             const struct fanout_result *r) {
    if (stream && r->node) return false;
    if (stream)
        bus_fail(stream, r->err.code && r->err.code != -EBUSY ? r->err.code : -EAGAIN,
                 "cannot verify and save image %s on node %s: %s", x->name, x->node,
                 r->err.code ? r->err.text : "it is not connected");
    saving_free(x);
    return true;
}

static void save_next_image(struct saving *x, struct bus_stream *stream);

static void on_image_name_set(void *ctx, struct bus_stream *stream, const struct fanout_result *r) {
    if (!abort_on_failure(ctx, stream, r)) save_next_image(ctx, stream);
}

static void on_fetched(void *ctx, struct bus_stream *stream, const struct fanout_result *r) {
    struct saving *x = ctx;
    Orlop__ImageName name;
    if (abort_on_failure(x, stream, r)) return;
    if (image_names_lookup_record(x->sched, x->name, &x->arena, &name))
        fanout_with_callback(x->sched, stream, x->node, ORLOP__METHOD__IMAGE_NAME, &name.base,
                             &empty_response_ops, on_image_name_set, x);
    else
        save_next_image(x, stream);
}

static void on_resolved(void *ctx, struct bus_stream *stream, const struct fanout_result *r) {
    struct saving *x = ctx;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    if (abort_on_failure(x, stream, r)) return;
    const Orlop__ImageInfo *m = (const void *) r->answer;
    Orlop__ImageName name;
    if (m->all_platforms && !forward_is_scheduler_node(x->sched, r->node) &&
        image_names_lookup_record(x->sched, x->name, &x->arena, &name) &&
        str_eq(name.node, r->node)) {
        bus_fail(stream, -ENOTSUP,
                 "only worker node %s has all platforms of %s; pull the image on a scheduler node",
                 r->node, x->name);
        saving_free(x);
        return;
    }
    ref.name = m->digest;
    fanout_with_callback(x->sched, stream, x->node, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &ref.base,
                         &empty_response_ops, on_fetched, x);
}

/* Advances X->next to a name that the cluster knows. Returns false if none is left. */
static bool skip_to_known_name(struct saving *x) {
    const Orlop__ImageSaveRequest *q = x->request;
    while (x->next < q->n_names && !image_names_is_known(x->sched, q->names[x->next])) x->next++;
    return x->next < q->n_names;
}

static void save_next_image(struct saving *x, struct bus_stream *stream) {
    static const struct fanout_ops resolve_ops = {.answer = &orlop__image_info__descriptor,
                                                  .first = true,
                                                  .counts = image_names_digest_is_plausible};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    if (!skip_to_known_name(x)) {
        forward_to_node(x->sched, stream, x->node, ORLOP__METHOD__IMAGE_SAVE, &x->request->base);
        saving_free(x);
        return;
    }
    ref.name = x->name = x->request->names[x->next++];
    fanout_with_callback(x->sched, stream, NULL, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base,
                         &resolve_ops, on_resolved, x);
}

void image_save_via_trusted_node(struct sched *s, struct bus_stream *stream, const char *plain,
                                 const ProtobufCMessage *req) {
    const Orlop__ImageSaveRequest *r = (const void *) req;
    const char *trusted = forward_pick_scheduler_node(s);
    if (!skip_to_known_name(&(struct saving){.sched = s, .request = r})) {
        forward_to_node(s, stream, plain, ORLOP__METHOD__IMAGE_SAVE, &r->base);
        return;
    }
    if (!trusted) {
        bus_fail(stream, -EAGAIN,
                 "images from worker node %s must be verified on a scheduler node, and none is "
                 "connected",
                 plain);
        return;
    }
    struct saving *x = mem_zalloc(sizeof *x);
    if (x) {
        x->sched = s;
        arena_init(&x->arena, API_BUDGET_BYTES);
        x->request = arena_copy(&x->arena, &r->base);
        x->node = arena_strdup(&x->arena, trusted);
    }
    if (x && x->request && x->node) {
        save_next_image(x, stream);
        return;
    }
    bus_fail(stream, -ENOMEM, "out of memory");
    saving_free(x);
}
