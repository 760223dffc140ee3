// SPDX-License-Identifier: Apache-2.0
/* The standby feature, and `orlop failover`. See README.md. */
#include <stdio.h>

#include "driver.h"
#include "health.h"
#include "proto/base/mem.h"
#include "scheduler/api/write.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/leader.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/problems/limits.h"

struct requested_failover {
    struct standby standby;
    Orlop__FailoverPlan plan;
    Orlop__SwapBeginRequest begin;
};

/* For --force, when the plan without loss was refused with WHY. WHY stays if the copy is unusable too. */
static int plan_with_copy_instead(struct arena *a, struct standby_facts facts,
                                  struct requested_failover *ret, const struct err *why) {
    orlop__failover_plan__init(&ret->plan);
    orlop__swap_begin_request__init(&ret->begin);
    facts.use_copy = true;
    struct err ignored = {0};
    if (failover_plan(a, &ret->standby, &facts, &ret->plan, &ret->begin, &ignored) < 0)
        return why->code;
    return (ret->plan.abandon_reason = arena_strdup(a, why->text)) ? 0 : -ENOMEM;
}

static int plan_requested_failover(struct sched *s, struct arena *a,
                                   const Orlop__FailoverRequest *q, struct requested_failover *ret,
                                   struct err *why) {
    const struct service *svc = state_service(&s->state, q->app, q->service);
    orlop__failover_plan__init(&ret->plan);
    orlop__swap_begin_request__init(&ret->begin);
    const Orlop__Standby *m = snaps_standby(&s->state, q->app, q->service);
    if (m && standbys_blocks_redeployment(&s->state, m))
        return err_say(
            why, -EBUSY,
            "`down -v` is waiting for node %s: start it, or run `orlop node rm --force %s` "
            "and `orlop up` first",
            m->primary, m->primary);
    if (m && standbys_is_last_copy(&s->state, m) && !standby_of(svc, &ret->standby))
        return err_say(why, -EINVAL,
                       "node %s has a standby copy of %s: first deploy that service with "
                       "x-orlop.standby, using `orlop up`",
                       m->node, m->service);
    if (!state_app(&s->state, q->app))
        return err_say(why, -ENOENT, "no such app: %s", tenant_bare(q->app));
    if (!svc)
        return err_say(why, -ENOENT, "app %s has no service %.100s", tenant_bare(q->app),
                       q->service);
    if (!standby_of(svc, &ret->standby))
        return err_say(why, -EINVAL, "%s has no standby: add x-orlop.standby to it", svc->name);
    struct standby_facts facts = standby_facts_of(s, &ret->standby);
    facts.use_copy = q->use_copy;
    int r = failover_plan(a, &ret->standby, &facts, &ret->plan, &ret->begin, why);
    const bool is_primary_up = m && standbys_primary_status(&s->state, m) == SOURCE_UP;
    if (r < 0 && q->force && is_primary_up && !snapshots_is_transient(r))
        r = plan_with_copy_instead(a, facts, ret, why);
    if (r < 0) return err_wrap(why, r, "%s cannot fail over", svc->name);

    if (q->force && ret->plan.abandons_volumes) ret->begin.swap->failover->forced = true;
    return 0;
}

/* Returns the standby status for a FailoverPlan, with its `reason` replaced by a warning about the failover: data would
 * be lost, or a stopped service would start. */
static Orlop__StandbyStatus *describe_standby(struct sched *s, struct arena *a,
                                              const struct requested_failover *f) {
    char text[2 * ERR_TEXT_MAX];
    const struct service *svc = f->standby.owner;
    Orlop__StandbyStatus *m = standby_status(s, &f->standby, a);
    if (!m) return NULL;
    /* What has prevented every copy will probably prevent this one too. */
    const bool has_no_copy = !m->copy_unix_ms && str_eq(m->state, "missing");
    const char *flaw = f->plan.lossless && !has_no_copy ? "" : m->reason;
    char failure[ERR_TEXT_MAX + 32];
    const struct standby_tracker *t = standby_tracker_find(s, &f->standby);
    if (!*flaw && t && t->failure.code && !snapshots_is_transient(t->failure.code)) {
        snprintf(failure, sizeof failure, "the last copy failed: %s", t->failure.text);
        flaw = failure;
    }
    if (standby_service_should_run(svc))
        snprintf(text, sizeof text, "%s", flaw);
    else
        snprintf(text, sizeof text, "%s is stopped, and the failover starts it%s%s", svc->name,
                 *flaw ? "; " : "", flaw);
    return (m->reason = arena_strdup(a, text)) ? m : NULL;
}

static void handle_failover_plan(struct sched *s, struct bus_stream *stream,
                                 const ProtobufCMessage *req) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    struct requested_failover f;
    struct err why = {0};
    int r = plan_requested_failover(s, &a, (const void *) req, &f, &why);
    if (!r && !(f.plan.standby = describe_standby(s, &a, &f)))
        r = err_set(&why, -ENOMEM, "failover");
    if (r < 0)
        bus_fail(stream, r, "%s", why.text);
    else
        bus_respond_pb(stream, &f.plan.base);
}

static int admit_failover(struct sched *s, const Orlop__FailoverRequest *q,
                          const struct requested_failover *f, struct err *why) {
    if (!f->plan.lossless && !q->accept_loss)
        return err_say(why, -EHOSTDOWN,
                       "the volumes of %s are unavailable, so a failover loses the writes since "
                       "the last copy; confirm that with --yes",
                       q->service);
    if (f->plan.needs_force && !q->force && f->plan.abandons_volumes)
        return err_say(why, -EBUSY, "node %s may be unable to stop %s; accept that with --force",
                       f->plan.from, q->service);
    if (f->plan.needs_force && !q->force)
        return err_say(why, -EBUSY,
                       "%s may still be running on its old node: make sure that the machine is "
                       "off, then add --force",
                       q->service);
    if (f->plan.wait_ms && !q->force)
        return err_say(why, -EAGAIN, "the lease of node %s ends in %llu s", f->plan.from,
                       (unsigned long long) (f->plan.wait_ms + 999) / 1000);
    return standby_prepare_failover(s, &f->standby, f->begin.swap)
               ? 0
               : err_say(why, -EAGAIN, "a standby copy is being recorded; retry");
}

static void handle_failover(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    const Orlop__FailoverRequest *q = (const void *) req;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    struct requested_failover f = {.begin = ORLOP__SWAP_BEGIN_REQUEST__INIT};
    Orlop__Swap bare = ORLOP__SWAP__INIT;
    struct err why = {0};
    int r = 0;
    bare.app = q->app;
    if (snapshots_has_stored_response(&s->state, q->request))
        f.begin.swap = &bare;
    else if ((r = plan_requested_failover(s, &a, q, &f, &why)) == 0)
        r = admit_failover(s, q, &f, &why);
    f.begin.request = q->request;
    if (r < 0)
        bus_fail(stream, r, "%s", why.text);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &f.begin.base, q->request);
}

static void free_standby_data(struct sched *s) {
    struct standby_leader *x = standby_leader(s);
    void *t;
    for (size_t i = 0; map_next(&x->trackers, &i, NULL, &t);) mem_free(t);
    map_fini(&x->trackers);
    map_fini(&x->salvages);
}

static const struct method_binding standby_methods[] = {
    {ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER, .handler = handle_failover},
    {ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER_PLAN, .handler = handle_failover_plan},
    {0},
};

static void check_standby_limit(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"standbys", "standbys",
                                           "remove `x-orlop.standby` where backups are enough"};
    const Orlop__Standby *m;
    size_t of_tenants = 0;
    for (size_t i = 0; (m = snaps_next_standby(&s->state, &i));)
        of_tenants += tenant_of(m->app).set;
    limit_check_shared(to, &limit,
                       (struct limit_usage){snaps_count_standbys(&s->state), STANDBYS_MAX},
                       of_tenants);
}

const struct feature standby_feature = {
    .methods = standby_methods,
    .data_size = sizeof(struct standby_leader),
    .fini = free_standby_data,
    .tick = standby_tick,
    .service_status = standby_service_status,
    .cluster_status = standby_cluster_status,
    .cluster_problems = check_standby_limit,
    .app_problems = standby_problems,
    .automatic_recovery = standby_automatic_recovery,
    .drain_hint = standby_drain_hint,
};
