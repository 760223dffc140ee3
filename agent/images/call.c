// SPDX-License-Identifier: Apache-2.0
/* A unary request that runs in the thread pool and responds on the loop. It is freed once the job is done and the
 * stream is closed. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/images/internal.h"
#include "proto/base/mem.h"

void agent_images__reject_stream_data(void *, struct bus_stream *s, const uint8_t *, size_t) {
    bus_fail(s, EPROTO, "this request takes no data");
}

static void free_call(struct images_call *c) {
    struct agent_images *owner = c->owner;
    strv_fini(&c->in_use);
    c->ops->free(c);
    agent_images__unref(owner);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct images_call *c = ctx;
    (void) err;
    c->stream = NULL;
    c->needless = c->job.threads != &c->owner->threads;
    if (!c->working) free_call(c);
}

static void run_call(void *ctx) {
    struct images_call *c = ctx;
    c->result = c->needless ? -ECANCELED : c->ops->run(c);
}

void agent_images__finish_call(struct images_call *c) {
    c->working = false;
    if (!c->stream)
        free_call(c);
    else if (c->result < 0) /* on_closed frees C later */
        bus_fail(c->stream, -c->result, "%s", c->err.text[0] ? c->err.text : err_text(c->result));
    else
        c->ops->answer(c);
}

static void on_done(void *ctx) {
    agent_images__finish_call(ctx);
}

void agent_images__collect_in_use(struct images_call *c, const struct agent_images *a) {
    if (a->in_use) a->in_use(a->ctx, NULL, &c->in_use);
    c->takes = image_takes(a->store);
}

static int compare_digest(const void *digest, const void *item) {
    return strcmp(digest, *(char *const *) item);
}

bool agent_images__has_digest(const struct strv *sorted, const char *digest) {
    return sorted->n && bsearch(digest, sorted->v, sorted->n, sizeof *sorted->v, compare_digest);
}

void agent_images__start_call_on(struct images_call *c, const struct images_call_ops *ops,
                                 struct agent_images *a, struct bus_stream *s, struct workq *t,
                                 const char *of) {
    static const struct bus_stream_ops stream_ops = {.data = agent_images__reject_stream_data,
                                                     .closed = on_closed};
    c->ops = ops;
    c->owner = a;
    c->stream = s;
    a->refs++;
    bus_stream_accept(s, &stream_ops, c);
    c->working = true;
    workq_queue(t, &c->job, of, run_call, on_done, c);
}

void agent_images__start_call(struct images_call *c, const struct images_call_ops *ops,
                              struct agent_images *a, struct bus_stream *s) {
    agent_images__start_call_on(c, ops, a, s, &a->threads, "");
}

void agent_images__respond_removed(struct bus_stream *s, const struct image_removed *removed,
                                   Orlop__Reclaimed *reclaimed) {
    Orlop__ImageRemoveAnswer m = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    m.untagged = removed->untagged.v;
    m.n_untagged = removed->untagged.n;
    m.deleted = removed->deleted.v;
    m.n_deleted = removed->deleted.n;
    m.freed_bytes = removed->freed_bytes;
    m.reclaimed = reclaimed;
    bus_respond_pb(s, &m.base);
}
