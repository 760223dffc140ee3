// SPDX-License-Identifier: Apache-2.0
#include "info.h"
#include "manifest.h"
#include "request.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/limits.h"
#include "state/quota.h"

/* A sandbox that could not be paused at its deadline loses all egress. */
static int add_sandbox_orders_to_task(const struct task *t, struct arena *a, Orlop__TaskSpec *out) {
    char egress[EGRESS_POLICY_MAX + 1];
    if (!*t->def->def->sandbox) return 0;
    const Orlop__Sandbox *m = sandbox_of_service(t->service);
    if (!(out->sandbox = arena_alloc(a, sizeof *out->sandbox))) return -ENOMEM;
    orlop__sandbox_orders__init(out->sandbox);
    out->sandbox->pausing = m && m->phase == SANDBOX_PAUSING;
    out->sandbox->share_memory = m && m->program->share_memory;
    out->sandbox->from_template =
        m && sandbox_template_of_snapshot(t->service->app->state, m->origin);
    out->sandbox->egress = arena_strdup(
        a, m && !lifecycle_pause_is_overdue(m)
               ? manifest_egress(t->service->app->state, m->tenant, m->settings->network, egress)
               : EGRESS_NONE);
    return out->sandbox->egress ? 0 : -ENOMEM;
}

static void explain_drain(const struct task *t, struct err *text) {
    const Orlop__Sandbox *m = sandbox_of_service(t->service);
    struct err obstacle = {0};
    if (!m) return;
    if (m->pause_failed_unix_ms) (void) err_say(&obstacle, -EIO, "%.200s", m->error);
    if (m->phase != SANDBOX_RUNNING ||
        (!obstacle.code && lifecycle_can_move(t->service->app->state, m, &obstacle)))
        *text = (struct err){0};
    else
        (void) err_say(text, -EBUSY, "sandbox %s cannot move (%.150s); pause or remove it", m->id,
                       obstacle.text);
}

static void check_limits(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"sandboxes", "sandboxes, including paused ones",
                                           "remove unused ones, or set a tenant's --paused-ttl"};
    const size_t all = map_len(&s->state.sandboxes);
    limit_check_shared(to, &limit, (struct limit_usage){all, SANDBOXES_MAX},
                       all - sandbox_index_of_tenant(&s->state, "")->ordered.n);
}

static const struct method_binding methods[] = {
    {ORLOP__SANDBOX_METHOD__SANDBOX_CREATE, .handler = api__sandbox_create},
    {ORLOP__SANDBOX_METHOD__SANDBOX_LIST, .handler = api__sandbox_list},
    {ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT, .handler = api__sandbox_connect},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TIMEOUT, .handler = api__sandbox_timeout},
    {ORLOP__SANDBOX_METHOD__SANDBOX_NETWORK, .handler = api__sandbox_network},
    {ORLOP__SANDBOX_METHOD__SANDBOX_PAUSE, .handler = api__sandbox_pause},
    {ORLOP__SANDBOX_METHOD__SANDBOX_REMOVE, .handler = api__sandbox_remove},
    {ORLOP__SANDBOX_METHOD__SANDBOX_SNAPSHOT, .handler = api__sandbox_snapshot},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_CREATE, .handler = api__sandbox_template_create},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_LIST, .handler = api__sandbox_template_list},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, .handler = api__sandbox_template_remove},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_TAG, .handler = api__sandbox_template_tag},
    {ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_START, .handler = api__sandbox_build_start},
    {ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_STATUS, .handler = api__sandbox_build_status},
    {ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_FILE, .handler = api__sandbox_build_file},
    {ORLOP__SANDBOX_METHOD__SANDBOX_BUILD_UPLOAD, .handler = api__sandbox_build_upload},
    {ORLOP__SANDBOX_METHOD__SANDBOX_OPEN, .handler = api__sandbox_open},
    {0},
};

const struct feature sandboxes_feature = {
    .methods = methods,
    .tenant_counts = sandbox_quota_count,
    .data_size = sizeof(struct sandbox_driver),
    .start = sandbox_driver_start,
    .stop = sandbox_driver_stop,
    .fini = sandbox_driver_fini,
    .tick = sandbox_driver_tick,
    .drain_copies = copies_count_for_drain,
    .cluster_problems = check_limits,
    .drain_hint = explain_drain,
    .view_task = add_sandbox_orders_to_task,
};
