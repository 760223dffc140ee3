// SPDX-License-Identifier: Apache-2.0
/* Silences keep problems out of webhooks for a time. They change neither the list of problems nor the cluster's health. */
#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/api/write.h"
#include "scheduler/core/events.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/rows.h"
#include "state/silences.h"

struct silencer {
    bool proposing;
    char announced[24]; /* the ID of a silence whose end could not be logged yet */
};

static bool matches_any_code(const Orlop__Silence *m) {
    for (size_t i = 0; i < PROBLEM__KINDS; i++)
        if (silence_matches(m, (struct silence_subject){problem_defs[i].code, m->app, m->node}))
            return true;
    return false;
}

static void silence_add(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SilenceAddRequest *r = (const void *) req;
    const Orlop__Silence *m = r->silence;
    if (m && !matches_any_code(m))
        bus_fail(stream, -EINVAL, "unknown problem code '%.64s'; see `orlop help problems`",
                 m->code);
    else if (m && *m->node && !state_node(&s->state, m->node))
        bus_fail(stream, -ENOENT, "no such node: %.64s", m->node);
    else if (m && *m->app && !state_app(&s->state, m->app) && !map_get(&s->state.sources, m->app))
        bus_fail(stream, -ENOENT, "no such app: %.130s", m->app);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_SILENCE_ADD, req, r->request);
}

static void silence_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__SilenceList list = ORLOP__SILENCE_LIST__INIT;
    Orlop__Silence *active[SILENCES_MAX], *m;
    list.silences = active;
    for (size_t i = 0; (m = map_next_value(&s->state.silences, &i));)
        if (m->until_unix_ms > sched_now_ms(s)) active[list.n_silences++] = m;
    bus_respond_pb(stream, &list.base);
}

static struct silence_subject subject_of(const Orlop__Problem *m,
                                         char app[static TENANT_FULL_MAX]) {
    return (struct silence_subject){m->code, tenant_full(m->tenant, m->app, app), m->node};
}

static int annotate_silenced_problems(const struct sched *s, const char *tenant, struct arena *a,
                                      Orlop__ClusterStatus *out) {
    const int64_t now_ms = sched_now_ms((struct sched *) (uintptr_t) s);
    char app[TENANT_FULL_MAX];
    for (size_t i = 0; !*tenant && map_len(&s->state.silences) && i < out->n_problems; i++) {
        const int64_t until_ms =
            silences_until_ms(&s->state, subject_of(out->problems[i], app), now_ms);
        if (!until_ms) continue;
        if (!(out->problems[i] = arena_copy(a, &out->problems[i]->base))) return -ENOMEM;
        out->problems[i]->silenced_until_unix_ms = until_ms;
    }
    return 0;
}

/* Webhooks skip the problems that another silence still covers. */
static void reemit_unsilenced_problems(struct sched *s, const Orlop__Silence *ended) {
    char app[TENANT_FULL_MAX];
    const Orlop__Problem *m;
    for (struct problem_cursor at = {0}; (m = problems_next(s, &at));)
        if (silence_matches(ended, subject_of(m, app)))
            events_problem(s->events, m, true, sched_now_ms(s));
    sched__wake_loop(s);
}

static void on_logged(void *ctx, int status, uint64_t idx) {
    (void) status, (void) idx; /* the next tick repeats a failed entry */
    ((struct silencer *) ctx)->proposing = false;
}

static void end_expired_silence(struct sched *s, bool may_plan) {
    struct silencer *self = feature_data(s, &silences_feature);
    Orlop__SilenceEnd e = ORLOP__SILENCE_END__INIT;
    const Orlop__Silence *m = NULL;
    if (!may_plan || self->proposing) return;
    for (size_t i = 0; (m = map_next_value(&s->state.silences, &i));)
        if (m->until_unix_ms <= sched_now_ms(s)) break;
    if (!m) return;
    if (!str_eq(self->announced, m->id)) reemit_unsilenced_problems(s, m);
    snprintf(self->announced, sizeof self->announced, "%s", m->id);
    e.id = m->id;
    self->proposing = true;
    if (sched_propose_one(s, ORLOP__ENTRY__WHAT_SILENCE_END, &e, on_logged, self) < 0)
        self->proposing = false;
}

static const struct method_binding methods[] = {
    {ORLOP__TEAM_METHOD__SILENCE_ADD, .handler = silence_add},
    {ORLOP__TEAM_METHOD__SILENCE_REMOVE, .entry = ORLOP__ENTRY__WHAT_SILENCE_REMOVE},
    {ORLOP__TEAM_METHOD__SILENCE_LIST, .handler = silence_list},
    {0},
};

const struct feature silences_feature = {
    .methods = methods,
    .data_size = sizeof(struct silencer),
    .tick = end_expired_silence,
    .cluster_status = annotate_silenced_problems,
};
