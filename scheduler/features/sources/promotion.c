// SPDX-License-Identifier: Apache-2.0
#include "promotion.h"

#include <errno.h>
#include <inttypes.h>

#include "job.h"
#include "proto/base/mem.h"
#include "proto/model/revision.h"
#include "proto/validate/source_settings.h"
#include "scheduler/api/write.h"
#include "scheduler/state/consequences/consequences.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/serving.h"
#include "sources_data.h"
#include "state/sources.h"

enum { ARENA_BYTES = 4 << 20, PLANS_MAX = 4 };

/* --- what an app has accepted ---------------------------------------------------------------- */

/* The newest run with the same definition decides, because scaling writes a revision without a run. */
static bool has_old_image(const struct app *a, const struct spec *accepted) {
    const Orlop__StoredSource *m = sources_find(a->state, a->name);
    for (size_t i = 0; m && i < m->n_runs; i++) {
        const struct spec *p = app_history_find(a, m->runs[i]->revision);
        if (p && p->revision <= accepted->revision &&
            !revisions_differ(p->app, accepted->app, NULL, 0))
            return m->runs[i]->has_stale_image;
    }
    return false;
}

static bool add_image(Orlop__Promotion *to, struct arena *a, const char *service, const char *name,
                      const char *digest) {
    Orlop__PromotedImage *m = pb_new(a, promoted_image);
    if (!m) return false;
    if (service) m->service = service;
    m->name = name;
    m->digest = digest;
    to->images[to->n_images++] = m;
    return true;
}

/* The texts are borrowed from APP. */
static bool list_images(const Orlop__App *app, struct arena *a, Orlop__Promotion *to) {
    size_t most = app->n_services + 1;
    for (size_t i = 0; i < app->n_services; i++) most += app->services[i]->n_mounts;
    bool ok = (to->images = arena_alloc(a, most * sizeof *to->images)) != NULL;

    for (size_t i = 0; ok && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (*s->image_digest) ok = add_image(to, a, s->name, s->image, s->image_digest);
        for (size_t k = 0; ok && k < s->n_mounts; k++) {
            const Orlop__Mount *m = s->mounts[k];
            if (*m->image_digest) ok = add_image(to, a, NULL, m->source, m->image_digest);
        }
    }
    return ok;
}

static int find_release_to_promote(const struct state *s, const Orlop__SourcePromoteRequest *r,
                                   const struct spec **ret, const Orlop__Commit **ret_commit,
                                   struct err *why) {
    const struct app *from = state_app(s, r->from_app);
    if (!from) return err_say(why, -ENOENT, "app %.64s is not deployed", r->from_app);
    const struct serving serving = serving_of(from);
    if (!(*ret = serving.revision))
        return err_say(why, -ESTALE, "%s has no accepted release; see `orlop app history %s`",
                       from->name, from->name);

    /* Deploying the accepted release again would drop the newer one. */
    if (str_eq(r->app, from->name) && from->release.candidate)
        return err_say(why, -EBUSY,
                       "%s is deploying a newer release; wait until that is accepted or rejected",
                       from->name);
    if (r->from_revision && r->from_revision != (*ret)->revision)
        return err_say(why, -ESTALE, "%s has accepted revision %" PRIu64 " meanwhile", from->name,
                       (*ret)->revision);
    if (!(*ret_commit = serving.commit))
        return err_say(why, -ESTALE,
                       "no commit defines the accepted release of %s, because it was deployed or "
                       "partly changed by hand; let its source deploy it first",
                       from->name);
    if (has_old_image(from, *ret))
        return err_say(why, -ESTALE,
                       "%s runs an image that is not of its commit %.7s; wait until CI has pushed "
                       "that",
                       from->name, (*ret_commit)->id);
    return 0;
}

/* RET borrows from the state and from R. */
static int make_promotion(struct sched *s, const Orlop__SourcePromoteRequest *r, struct arena *a,
                          Orlop__Promotion *ret, const Orlop__Commit **ret_commit,
                          struct err *why) {
    const struct spec *release = NULL;
    int e = source_check_app_name(r->app, why);
    if (e == 0) e = sources_check_promotion_target(&s->state, r->app, why);
    if (e == 0) e = consequences_check_plan(&s->state, r->app, r->plan, why);
    if (e == 0) e = find_release_to_promote(&s->state, r, &release, ret_commit, why);
    if (e < 0) return e;

    orlop__promotion__init(ret);
    ret->from_app = r->from_app;
    ret->from_revision = release->revision;
    ret->commit = (*ret_commit)->id;
    ret->approved = r->approve;
    ret->user = r->user;
    ret->replaces = poller_commit_of_ref(s, sources_find(&s->state, r->app));
    return list_images(release->app, a, ret) ? 0 : err_say(why, -ENOMEM, "out of memory");
}

void promotion_handle_request(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    Orlop__SourcePromoteRequest r = *(const Orlop__SourcePromoteRequest *) (const void *) req;
    SCOPED_ARENA(a, ARENA_BYTES);
    Orlop__Promotion promotion = ORLOP__PROMOTION__INIT;
    const Orlop__Commit *commit;
    struct err why = {0};
    r.promotion = &promotion;
    if (!api__is_retry(s, r.request) && make_promotion(s, &r, &a, &promotion, &commit, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }

    pb_forget_unknown(&r.base);
    api__write(s, stream, ORLOP__ENTRY__WHAT_SOURCE_PROMOTE, &r.base, r.request);
}

/* --- the dry run ----------------------------------------------------------------------------- */

struct plan_call {
    struct sched *sched;
    struct bus_stream *stream;
    struct source_job *job; /* NULL once it has ended */
    struct arena arena;
    Orlop__PromotionPlan plan;
    char app[];
};

static struct map *plans_of(const struct sched *s) {
    return &sources_data_of(s)->plans.by_app;
}

/* Also detaches K from its stream, which closes later. */
static void free_plan_call(struct plan_call *k) {
    static const struct bus_stream_ops nobody = {0};
    if (k->stream) bus_stream_accept(k->stream, &nobody, NULL);
    source_job_cancel(k->job);
    (void) map_del(plans_of(k->sched), k->app);
    arena_fini(&k->arena);
    mem_free(k);
}

static void on_plan_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct plan_call *k = ctx;
    (void) err;
    k->stream = NULL;
    free_plan_call(k);
}

static void on_planned(void *ctx, Orlop__SourceResult *result) {
    struct plan_call *k = ctx;
    k->job = NULL;
    if (*result->error || !result->run) {
        bus_fail(k->stream, -EIO, "%s", result->error);
    } else {
        k->plan.changes = result->run->log;
        k->plan.error = result->run->error;
        bus_respond_pb(k->stream, &k->plan.base);
    }
    free_plan_call(k);
}

static int start_plan(struct plan_call *k, const Orlop__SourcePromoteRequest *r, struct err *why) {
    SCOPED_ARENA(a, ARENA_BYTES);
    Orlop__Promotion promotion;
    const Orlop__Commit *commit = NULL;
    const int e = make_promotion(k->sched, r, &a, &promotion, &commit, why);
    if (e < 0) return e;

    const struct app *to = state_app(&k->sched->state, r->app);
    const Orlop__Commit *current = serving_of(to).commit;
    k->plan.plan = consequences_name_plan(&k->sched->state, r->app, &k->arena);
    k->plan.from_revision = promotion.from_revision;
    k->plan.commit = arena_copy(&k->arena, &commit->base);
    k->plan.current = current ? arena_copy(&k->arena, &current->base) : NULL;
    if (!k->plan.commit || !k->plan.plan || (current && !k->plan.current))
        return err_say(why, -ENOMEM, "out of memory");

    const struct source_job_options o = {.source = sources_find(&k->sched->state, r->app),
                                         .full_ref = promotion.commit,
                                         .head = promotion.commit,
                                         .approved = "",
                                         .promotion = &promotion,
                                         .dry_run = true,
                                         .done = on_planned,
                                         .ctx = k};
    return source_job_start(k->sched, &o, &k->job, why);
}

void promotion_handle_plan_request(struct sched *s, struct bus_stream *stream,
                                   const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = on_plan_client_closed};
    const Orlop__SourcePromoteRequest *r = (const void *) req;
    if (map_get(plans_of(s), r->app) || map_len(plans_of(s)) == PLANS_MAX) {
        bus_fail(stream, -EBUSY, "another promotion is being checked; retry");
        return;
    }

    struct plan_call *k = mem_zalloc(sizeof *k + strlen(r->app) + 1);
    if (!k || map_set(plans_of(s), r->app, k) < 0) sched_die("out of memory");
    *k = (struct plan_call){.sched = s, .stream = stream, .plan = ORLOP__PROMOTION_PLAN__INIT};
    memcpy(k->app, r->app, strlen(r->app) + 1);
    arena_init(&k->arena, ARENA_BYTES);
    bus_stream_accept(stream, &ops, k);

    struct err why = {0};
    if (start_plan(k, r, &why) == 0) return;
    bus_fail(stream, why.code, "%s", why.text);
    free_plan_call(k);
}

void promotion_stop(struct sched *s) {
    map_each (struct plan_call, k, plans_of(s)) {
        bus_fail(k->stream, -EAGAIN, "the scheduler is stopping; retry");
        free_plan_call(k);
    }
    map_fini(plans_of(s));
}
