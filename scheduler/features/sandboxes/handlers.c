// SPDX-License-Identifier: Apache-2.0
/* Handlers of the methods that change a sandbox. Each has a decide_ callback (request.h). */
#include "info.h"
#include "manifest.h"
#include "proto/base/clock.h"
#include "request.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "state/quota.h"
#include "warm.h"

enum { TIMEOUT_MAX_DAYS = 30, NODE_PATIENCE_MS = 20000 };
/* sandbox_request.stage */
enum { STAGE_FIRST, STAGE_ASKED, STAGE_RESUMING };

static int read_timeout(uint64_t given_ms, uint64_t default_ms, uint64_t *ret, struct err *why) {
    *ret = given_ms ? given_ms : default_ms;
    if (*ret <= TIMEOUT_MAX_DAYS * UINT64_C(86400000)) return 0;
    return err_say(why, -EINVAL, "the timeout can be at most %d days", TIMEOUT_MAX_DAYS);
}

static int respond_with_info(struct sandbox_request *r, struct sandbox_plan *p,
                             const Orlop__Sandbox *m, bool with_tokens) {
    Orlop__SandboxInfo *info = sandbox_info(p->arena, p->state, m);
    if (info && with_tokens) {
        info->access_token = m->access_token;
        info->traffic_token = m->traffic_token;
        info->was_paused = r->stage == STAGE_RESUMING;
    }
    r->response = info ? &info->base : NULL;
    return DECIDED_RESPOND;
}

/* The client does not wait for a slow or down node: the sandbox's app is removed eventually anyway. */
static bool should_wait_for_vm_removal(const struct sandbox_request *r,
                                       const struct sandbox_plan *p, const Orlop__Sandbox *m) {
    const struct task *t = sandbox_task(p->state, m);
    return !sandbox_app_is_gone(p->state, m) && (!t || !t->node || t->node->up) &&
           clock_mono_ms() - r->began_ms < NODE_PATIENCE_MS;
}

/* --- create --- */

static bool has_key(Orlop__KeyValue *const *list, size_t n, const char *key) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(list[i]->key, key)) return true;
    return false;
}

/* Processes in a snapshot keep the template's environment variables, so new commands get them too. */
static Orlop__SandboxSettings *merge_settings(struct arena *a, const Orlop__SandboxCreateRequest *q,
                                              const Orlop__SandboxTemplate *t) {
    if (q->fork && t->settings) return t->settings;
    Orlop__SandboxSettings *m = pb_new(a, sandbox_settings);
    if (m && q->settings) *m = *q->settings;
    if (!m || !t->settings) return m;
    Orlop__KeyValue **given = steal_ptr(&m->environment);
    const size_t n_given = m->n_environment;
    m->n_environment = 0;
    for (size_t i = 0; i < t->settings->n_environment; i++)
        if (!has_key(given, n_given, t->settings->environment[i]->key))
            PB_LIST_ADD(a, m, environment, t->settings->environment[i]);
    for (size_t i = 0; i < n_given; i++) PB_LIST_ADD(a, m, environment, given[i]);
    return m;
}

/* A fork is wanted at once, and only once, so its snapshot is not sent to a less busy node. */
static struct run_origin origin_of_creation(const struct state *s, const Orlop__SandboxTemplate *t,
                                            bool is_fork) {
    const Orlop__Snap *saved = is_fork ? sandbox_find_snapshot(s, t->tenant, t->snapshot) : NULL;
    return (struct run_origin){.snapshot = t->snapshot,
                               .with_memory = *t->source && !t->without_memory,
                               .node = saved ? snap_live_node_with_all_parts(s, saved) : NULL,
                               .template = t};
}

/* Warm memory is a cache, so its helper must not take the room that a client needs. */
static int yield_room_of_warmers(struct sandbox_plan *p, const char *tenant, int error) {
    const Orlop__Sandbox *m;
    if (error != -EDQUOT && error != -ENOSPC) return error;
    for (size_t i = 0; (m = sandbox_index_next_active(p->state, &i));) {
        const Orlop__SandboxTemplate *t = map_get(&p->state->sandbox_templates, m->id);
        if (!m->helper || !str_eq(m->tenant, tenant) || (t && t->capturing)) continue;
        const struct task *task = sandbox_task(p->state, m);
        if (task && task->node && !task->node->up) continue;
        if (!t || !t->warming) return DECIDED_WAIT;
        plan_init_sandbox(p, p->state, p->arena, p->now_ms);
        warm_plan_later(p, t, "");
        return DECIDED_CHANGE;
    }
    return error;
}

static int plan_creation(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxCreateRequest *q = r->wish;
    const Orlop__SandboxTemplate *t =
        sandbox_template_lookup(p->state, q->tenant, q->template_, why);
    if (!t) return -ENOENT;
    int e = q->settings ? manifest_check_settings(p->state, q->tenant, q->settings, why) : 0;
    if (e < 0) return e;
    Orlop__Sandbox *m = run_plan_sandbox_of(p, t, r->id);
    const Orlop__Sandbox *source = q->fork ? map_get(&p->state->sandboxes, t->source) : NULL;
    if (source) m->template_ = source->template_;
    if (!(m->settings = merge_settings(p->arena, q, t)))
        return err_say(why, -ENOMEM, "out of memory");
    e = read_timeout(q->timeout_ms, SANDBOX_DEFAULT_TIMEOUT_MS, &m->timeout_ms, why);
    m->first_timeout_ms = m->timeout_ms;
    if (!e && t->settings) e = manifest_check_settings(p->state, q->tenant, m->settings, why);
    if (!e) e = sandbox_quota_check(p->state, q->tenant, why);
    if (!e) e = sandbox_check_template(p->state, t, why);
    if (e < 0) return e;

    e = run_plan_start(p, origin_of_creation(p->state, t, q->fork), why);
    return e < 0 ? yield_room_of_warmers(p, q->tenant, e) : DECIDED_CHANGE;
}

static int decide_creation(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxCreateRequest *q = r->wish;
    const Orlop__Sandbox *m = map_get(&p->state->sandboxes, r->id);
    if (!m && r->stage == STAGE_FIRST) return plan_creation(r, p, why);
    r->stage = STAGE_ASKED;
    if (m && !str_eq(m->tenant, q->tenant))
        return err_say(why, -EEXIST, "another request has used this request ID");
    if (m && m->phase == SANDBOX_REMOVING && *m->error)
        return err_say(why, -EIO, "cannot start the sandbox: %.200s", m->error);
    if (!m || m->phase == SANDBOX_REMOVING)
        return err_say(why, -ECANCELED, "the sandbox was removed while it started");
    return m->phase == SANDBOX_STARTING ? DECIDED_WAIT : respond_with_info(r, p, m, true);
}

void api__sandbox_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SandboxCreateRequest *q = (const void *) req;
    sandbox_request_begin(s, stream, req, q->request, decide_creation);
}

/* --- connect and timeout --- */

static int decide_resume(struct sandbox_request *r, struct sandbox_plan *p, const Orlop__Sandbox *m,
                         uint64_t timeout_ms, struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    if (r->stage == STAGE_RESUMING && *m->error)
        return err_say(why, -EIO, "cannot resume the sandbox, which stays paused: %.200s",
                       m->error);
    if (m->moving || should_wait_for_vm_removal(r, p, m)) return DECIDED_WAIT;
    if (sandbox_active_swap(p->state, m) ||
        (sandbox_app(p->state, m) && !sandbox_app(p->state, m)->removing))
        return err_say(why, -EBUSY, "the sandbox's previous run has not ended yet; retry");
    int e = run_plan_resume(p, m, timeout_ms, !q->without_memory, why);
    return e < 0 ? yield_room_of_warmers(p, m->tenant, e) : DECIDED_CHANGE;
}

static int decide_connect_request(struct sandbox_request *r, struct sandbox_plan *p,
                                  struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    const Orlop__Sandbox *m = sandbox_lookup(p->state, q->tenant, q->id, why);
    uint64_t timeout_ms;
    if (!m) return -ENOENT;
    if (q->only_token) return respond_with_info(r, p, m, true);
    if (read_timeout(q->timeout_ms, SANDBOX_DEFAULT_TIMEOUT_MS, &timeout_ms, why) < 0)
        return -EINVAL;
    if (m->phase == SANDBOX_PAUSED) return decide_resume(r, p, m, timeout_ms, why);
    if (m->phase == SANDBOX_STARTING && *m->snapshot) r->stage = STAGE_RESUMING;
    if (m->phase != SANDBOX_RUNNING) return DECIDED_WAIT;
    if (!lifecycle_running_task(p->state, m, why)) return why->code;
    const int64_t requested_ms = p->now_ms - (clock_mono_ms() - r->began_ms);
    if (m->deadline_unix_ms + SANDBOX_ACK_POLL_MS >= requested_ms + (int64_t) timeout_ms)
        return respond_with_info(r, p, m, true);
    plan_edit_sandbox(p, m)->deadline_unix_ms = p->now_ms + (int64_t) timeout_ms;
    return DECIDED_CHANGE;
}

void api__sandbox_connect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_connect_request);
}

static int decide_timeout(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    const Orlop__Sandbox *m = map_get(&p->state->sandboxes, q->id);
    uint64_t timeout_ms;
    if (m && r->deadline_unix_ms && m->deadline_unix_ms == r->deadline_unix_ms)
        return respond_with_info(r, p, m, false);
    if (!(m = sandbox_lookup(p->state, q->tenant, q->id, why))) return -ENOENT;
    if (read_timeout(q->timeout_ms, 0, &timeout_ms, why) < 0) return -EINVAL;
    if (m->phase == SANDBOX_PAUSED && !m->moving)
        return err_say(why, -EBUSY, "sandbox %s is paused, and has no timeout", m->id);
    if (m->phase != SANDBOX_RUNNING) return DECIDED_WAIT;
    r->deadline_unix_ms = plan_edit_sandbox(p, m)->deadline_unix_ms =
        p->now_ms + (int64_t) timeout_ms;
    return DECIDED_CHANGE;
}

void api__sandbox_timeout(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_timeout);
}

/* --- network --- */

static bool is_same_list(const char *const *a, size_t n_a, const char *const *b, size_t n_b) {
    for (size_t i = 0; n_a == n_b && i < n_a; i++)
        if (!str_eq(a[i], b[i])) return false;
    return n_a == n_b;
}

static bool is_same_network(const Orlop__SandboxNetwork *a, const Orlop__SandboxNetwork *b) {
    return a && !a->deny_others == !b->deny_others &&
           is_same_list(a->allow, a->n_allow, b->allow, b->n_allow) &&
           is_same_list(a->deny, a->n_deny, b->deny, b->n_deny);
}

static int decide_network(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    const Orlop__Sandbox *m = sandbox_lookup(p->state, q->tenant, q->id, why);
    if (!m) return -ENOENT;
    if (!q->network) return err_say(why, -EINVAL, "the request has no network");
    if (!is_same_network(m->settings->network, q->network)) {
        Orlop__SandboxSettings *settings = arena_copy(p->arena, &m->settings->base);
        if (!settings) return err_say(why, -ENOMEM, "out of memory");
        settings->network = q->network;
        plan_edit_sandbox(p, m)->settings = settings;
        int e = manifest_check_settings(p->state, q->tenant, settings, why);
        return e < 0 ? e : DECIDED_CHANGE;
    }
    const struct task *t = m->phase == SANDBOX_PAUSED ? NULL : sandbox_task(p->state, m);
    if (!t || !t->node || sandbox_node_has_acked(r->op.sched, m, t))
        return respond_with_info(r, p, m, false);
    if (t->node->up && clock_mono_ms() - r->began_ms < NODE_PATIENCE_MS)
        return DECIDED_WAIT_FOR_NODE;
    return err_say(why, -EHOSTDOWN,
                   "the sandbox's node does not respond; it applies the rules when it returns");
}

void api__sandbox_network(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_network);
}

/* --- pause and remove --- */

static int decide_pause(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    const Orlop__Sandbox *m = sandbox_lookup(p->state, q->tenant, q->id, why);
    if (!m) return -ENOENT;
    if (m->moving) return DECIDED_WAIT;
    if (m->phase == SANDBOX_PAUSING) r->stage = STAGE_ASKED;
    if (m->phase == SANDBOX_PAUSED && r->stage == STAGE_FIRST)
        return err_say(why, -EALREADY, "sandbox %s is already paused", m->id);
    if (m->phase == SANDBOX_PAUSED)
        return should_wait_for_vm_removal(r, p, m) ? DECIDED_WAIT
                                                   : respond_with_info(r, p, m, false);
    if (r->stage == STAGE_ASKED && m->phase != SANDBOX_PAUSING)
        return *m->error ? err_say(why, -EIO, "cannot pause the sandbox: %.200s", m->error)
                         : respond_with_info(r, p, m, false); /* another request has resumed it */
    if (m->phase != SANDBOX_RUNNING) return DECIDED_WAIT;
    if (!lifecycle_running_task(p->state, m, why)) return why->code;
    run_plan_pause(p, m, !q->without_memory);
    return DECIDED_CHANGE;
}

void api__sandbox_pause(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_pause);
}

static int decide_removal(struct sandbox_request *r, struct sandbox_plan *p, struct err *why) {
    const Orlop__SandboxRequest *q = r->wish;
    const Orlop__Sandbox *m = sandbox_lookup(p->state, q->tenant, q->id, why);
    if (m) {
        run_plan_removal(p, m);
        return DECIDED_CHANGE;
    }
    if (!r->proposals) return -ENOENT;
    m = map_get(&p->state->sandboxes, q->id);
    const bool lingers =
        m && (should_wait_for_vm_removal(r, p, m) || sandbox_app_is_gone(p->state, m));
    return lingers ? DECIDED_WAIT : DECIDED_RESPOND;
}

void api__sandbox_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    sandbox_request_begin(s, stream, req, NULL, decide_removal);
}
