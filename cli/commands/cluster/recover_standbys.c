// SPDX-License-Identifier: Apache-2.0
#include "recover_standbys.h"

#include <stdio.h>

#include "cli/core/duration.h"
#include "cli/operations/up/deploy.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

enum { SWAP_POLL_MS = 250, LABEL_MAX = 256 };

static const char *label_of(const Orlop__StandbyStatus *s, char buf[static LABEL_MAX]) {
    snprintf(buf, LABEL_MAX, "%s/%s%s%s", s->app, s->service, *s->tenant ? " of tenant " : "",
             s->tenant);
    return buf;
}

static bool is_same_app(const Orlop__StandbyStatus *a, const Orlop__StandbyStatus *b) {
    return str_eq(a->tenant, b->tenant) && str_eq(a->app, b->app);
}

static const Orlop__StandbyStatus *find_service(const struct lost_primaries *l,
                                                const Orlop__StandbyStatus *s) {
    for (size_t i = 0; i < l->n; i++)
        if (is_same_app(l->v[i], s) && str_eq(l->v[i]->service, s->service)) return l->v[i];
    return NULL;
}

int lost_primaries_fetch(struct client *c, const struct strv *lost, struct arena *a,
                         struct lost_primaries *ret) {
    Orlop__ClusterStatusRequest q = ORLOP__CLUSTER_STATUS_REQUEST__INIT;
    Orlop__ClusterStatus *status;
    int r = client_call(c, ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS, &q, a, &status);
    if (r) return r;

    *ret = (struct lost_primaries){
        .has_leader = status->has_leader, .unknown = status->state_unknown, .v = status->standbys};
    for (size_t i = 0; i < status->n_standbys; i++)
        if (strv_has(lost, status->standbys[i]->primary)) ret->v[ret->n++] = status->standbys[i];
    return 0;
}

bool lost_primaries_were_shown(const struct lost_primaries *now,
                               const struct lost_primaries *shown) {
    for (size_t i = 0; i < now->n; i++) {
        const Orlop__StandbyStatus *before = find_service(shown, now->v[i]);
        if (!before || (now->v[i]->copy_unix_ms && !before->copy_unix_ms)) return false;
    }
    return true;
}

/* Only a leader measures the lag. Without one, the age comes from the wall clocks of two machines. */
static void print_copy(const Orlop__StandbyStatus *s) {
    char label[LABEL_MAX], age[DURATION_TEXT_MAX], taken[DURATION_STAMP_MAX];
    if (!s->copy_unix_ms) {
        render_message("%s has no standby copy, and waits for %s.", label_of(s, label), s->primary);
        return;
    }
    const int64_t wall_ms = clock_unix_ms() - s->copy_unix_ms;
    const uint64_t age_ms = s->lag_known ? s->lag_ms : wall_ms > 0 ? (uint64_t) wall_ms : 0;
    render_message(
        "%s starts on %s from a copy that is %s%s old. Writes since %.19sZ will be lost.",
        label_of(s, label), s->node, s->lag_known ? "" : "about ", duration_exact(age_ms, age),
        duration_stamp(s->copy_unix_ms * 1000000, taken));
    if (*s->reason) render_message("Warning: %s.", s->reason);
}

void lost_primaries_print(const struct lost_primaries *l) {
    if (l->unknown)
        render_message("This scheduler has restarted, so it can show the standby copies only after "
                       "the recovery.");
    else if (!l->n)
        render_message("No service needs a failover from the nodes that you named.");
    for (size_t i = 0; i < l->n; i++) print_copy(l->v[i]);
}

/* --- failovers ------------------------------------------------------------------------------- */

/* An app replaces data in one operation at a time. That may be the failover of another of its services, or one that an
 * interrupted command has begun. If the operation is blocked, the next request reports it. */
static int await_running_swap(struct client *c, const char *app) {
    Orlop__SwapStatusRequest q = ORLOP__SWAP_STATUS_REQUEST__INIT;
    q.app = app;
    for (;;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        Orlop__SwapStatusAnswer *now = NULL;
        int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, &q, &a, &now);
        if (r) return r;
        if (!now->swap || now->swap->phase >= ORLOP__SWAP__PHASE__STARTING || *now->blocker)
            return 0;
        if (client_wait(c, SWAP_POLL_MS) < 0) return cli_fail(EXIT_INTERRUPTED, "interrupted");
    }
}

static int check_primary_has_moved(struct client *c, Orlop__StandbyStatus *s, bool *ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct lost_primaries now;
    int r = lost_primaries_fetch(c, &(struct strv){.v = &s->primary, .n = 1}, &a, &now);
    if (!r) *ret = !find_service(&now, s);
    return r;
}

static int begin_failover(struct client *c, Orlop__StandbyStatus *s) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__FailoverRequest q = ORLOP__FAILOVER_REQUEST__INIT;
    Orlop__FailoverPlan *plan;
    char label[LABEL_MAX];
    bool has_moved = false;
    int r = await_running_swap(c, s->app);
    if (!r) r = check_primary_has_moved(c, s, &has_moved);
    if (r || has_moved) return r;

    q.app = s->app;
    q.service = s->service;
    r = client_call(c, ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER_PLAN, &q, &a, &plan);
    if (r) return r;
    if (plan->lossless)
        return cli_fail(EXIT_FAILED, "%s is up again, so %s stays there", plan->from,
                        label_of(s, label));

    q.accept_loss = q.force = true;
    return client_write(c, ORLOP__SNAPSHOT_METHOD__SERVICE_FAILOVER, &q);
}

/* The scheduler keeps only the latest operation of an app, so an earlier failover is judged by its service. */
static int await_failover(struct client *c, const struct lost_primaries *begun, size_t index,
                          uint32_t timeout_s) {
    Orlop__StandbyStatus *s = begun->v[index];
    for (size_t later = index + 1; later < begun->n; later++)
        if (is_same_app(s, begun->v[later]))
            return deploy_follow(c, &(struct deploy){.app = s->app,
                                                     .only = &s->service,
                                                     .n_only = 1,
                                                     .timeout_s = timeout_s,
                                                     .starts = true});
    return swap_follow(c, s->app, timeout_s);
}

/* All failovers begin before any is awaited, because a service may need another one to become healthy. */
int lost_primaries_fail_over(struct client *c, const struct lost_primaries *l, uint32_t timeout_s) {
    struct lost_primaries begun = {.v = need(mem_array(l->n + 1, sizeof *l->v))};
    int first_error = 0;
    for (size_t i = 0; i < l->n; i++) {
        client_act_for(c, l->v[i]->tenant);
        int r = begin_failover(c, l->v[i]);
        if (!r) begun.v[begun.n++] = l->v[i];
        if (!first_error) first_error = r;
    }

    for (size_t i = 0; i < begun.n && !client_interrupted(c); i++) {
        client_act_for(c, begun.v[i]->tenant);
        int r = await_failover(c, &begun, i, timeout_s);
        if (!first_error) first_error = r;
    }
    client_act_for(c, "");
    mem_free(begun.v);
    return first_error;
}
