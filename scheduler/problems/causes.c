// SPDX-License-Identifier: Apache-2.0
#include "causes.h"

#include <stdio.h>

#include "kinds.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rules.h"

enum cause_role {
    OF_ITS_NODE = 1 << 0, /* follows the failure of the node that it names or proposes */
    OF_APP_NODE = 1 << 1, /* follows the failure of a node of its app */
    OF_SERVICE = 1 << 2,  /* follows a fault of its service, or of a dependency */
    OF_ROLLOUT = 1 << 3,  /* follows the failed rollout of its service */
    EXPLAINS = 1 << 4,
};

static const uint8_t roles[PROBLEM__KINDS] = {
    [PROBLEM_NODE_DOWN] = EXPLAINS,
    [PROBLEM_VOLUME_MISSING] = EXPLAINS,
    [PROBLEM_IMAGE_MISSING] = EXPLAINS,
    [PROBLEM_OOM_KILLED] = EXPLAINS,
    [PROBLEM_ROLLOUT_FAILED] = EXPLAINS,
    [PROBLEM_JOB_FAILED] = OF_APP_NODE | OF_ROLLOUT,
    [PROBLEM_SCHEDULER_DOWN] = OF_ITS_NODE,
    [PROBLEM_PATH_BLOCKED] = OF_ITS_NODE,
    [PROBLEM_PATH_ONE_WAY] = OF_ITS_NODE,
    [PROBLEM_PROXY_DOWN] = OF_ITS_NODE,
    [PROBLEM_PROXY_DEGRADED] = OF_ITS_NODE,
    [PROBLEM_FAILOVER_WRITES_LOST] = OF_ITS_NODE,
    [PROBLEM_STANDBY_NO_QUORUM] = OF_ITS_NODE,
    [PROBLEM_STANDBY_MISSING] = OF_ITS_NODE | OF_APP_NODE,
    [PROBLEM_STANDBY_LATE] = OF_ITS_NODE | OF_APP_NODE,
    [PROBLEM_STANDBY_NO_ROOM] = OF_APP_NODE,
    [PROBLEM_FAILOVER_BLOCKED] = OF_ITS_NODE | OF_APP_NODE,
    [PROBLEM_UNREACHABLE] = OF_APP_NODE,
    [PROBLEM_UNSCHEDULABLE] = OF_APP_NODE | EXPLAINS,
    [PROBLEM_CRASH_LOOP] = OF_APP_NODE | OF_SERVICE | EXPLAINS,
    [PROBLEM_UNAVAILABLE] = OF_APP_NODE | OF_SERVICE | EXPLAINS,
    [PROBLEM_DEGRADED] = OF_APP_NODE | OF_SERVICE,
    [PROBLEM_ROLLOUT_BLOCKED] = OF_APP_NODE | OF_SERVICE,
    [PROBLEM_ROUTE_UNAVAILABLE] = OF_ITS_NODE | OF_APP_NODE,
    [PROBLEM_ROUTE_ERRORS] = OF_APP_NODE | OF_SERVICE,
};

/* Each fault of a service can explain those after it, and never one before it. */
static const enum problem_kind service_faults[] = {PROBLEM_OOM_KILLED, PROBLEM_CRASH_LOOP,
                                                   PROBLEM_UNSCHEDULABLE, PROBLEM_UNAVAILABLE};

static unsigned role_of(const char *code) {
    for (size_t i = 0; i < PROBLEM__KINDS; i++)
        if (roles[i] && str_eq(problem_defs[i].code, code)) return roles[i];
    return 0;
}

bool problem_can_be_grouped(const char *code) {
    return role_of(code) != 0;
}

static const char *key_of(enum problem_kind kind, const char *app, const char *service,
                          const char *node, char buf[static PROBLEM_KEY_MAX]) {
    Orlop__Problem m = ORLOP__PROBLEM__INIT;
    m.code = problem_defs[kind].code;
    m.app = app;
    m.service = service;
    m.node = node;
    return problem_key(&m, buf);
}

const char *problem_node_down_key(const char *node, char buf[static PROBLEM_KEY_MAX]) {
    return key_of(PROBLEM_NODE_DOWN, "", "", node, buf);
}

/* --- evidence in the state --------------------------------------------------------------------- */

static bool failed_around(const struct node *n, int64_t since_ms) {
    return since_ms >= n->down_ms - CAUSE_BEFORE_MS && since_ms <= n->down_ms + CAUSE_AFTER_MS;
}

/* A replica that waits for its node explains its service's symptoms for as long as it waits. Any other task on a down
 * node explains only what began at about the time of the failure. Neither explains an older problem. */
const struct node *problem_find_down_node(const struct service *svc, int64_t since_ms) {
    const struct node *of_app = NULL;
    map_each (const struct node, n, &svc->app->state->nodes) {
        if (n->up || since_ms < n->down_ms - CAUSE_BEFORE_MS) continue;
        list_each_entry (const struct task, t, &n->tasks, node_link) {
            if (t->service == svc && rule_lives(t)) return n;
            if (t->service->app == svc->app && failed_around(n, since_ms)) of_app = n;
        }
    }
    return of_app;
}

static bool has_serving_replica(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (rule_serving(list_entry(it, struct task, service_link))) return true;
    return false;
}

static bool has_dependency_down(const struct service *svc, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct service *other = map_get(&svc->app->services, def->depends_on[i]->service);
        if (other && !rule_is_oneshot(other) && !has_serving_replica(other)) return true;
    }
    return false;
}

bool problem_release_is_suspect(const struct service *svc, int64_t now_ms) {
    const struct spec *newest = app_history_at(svc->app, 0);
    const struct spec_service *def = rule_wanted(svc);
    const bool is_recent =
        newest->cause == SPEC_DEPLOY && now_ms - newest->created_ms < CAUSE_RELEASE_MS;
    if (!def || !is_recent) return false;

    const struct spec *target = app_history_rollback_target(svc->app);
    const bool rollback_changes_it = target && !spec_has_alike(target, def);
    return rollback_changes_it && !has_dependency_down(svc, def->def) &&
           !problem_find_down_node(svc, now_ms);
}

/* --- the search among the open problems -------------------------------------------------------- */

struct search {
    const struct problem_table *table;
    const Orlop__Problem *m;
    const struct service *svc; /* may be NULL */
    int64_t since_ms;
};

static const struct problem *find_open(const struct search *x, const char *scope, const char *key) {
    const struct problem *p = problem_table_get(x->table, scope, key);
    return p && p->open ? p : NULL;
}

static const struct problem *find_node_failure(const struct search *x, unsigned role) {
    char key[PROBLEM_KEY_MAX];
    const struct problem *p = NULL;
    if (role & OF_ITS_NODE)
        p = find_open(x, "", *x->m->cause ? x->m->cause : problem_node_down_key(x->m->node, key));
    if (p && x->since_ms >= p->m.since_unix_ms - CAUSE_BEFORE_MS) return p;

    const struct node *n =
        (role & OF_APP_NODE) && x->svc ? problem_find_down_node(x->svc, x->since_ms) : NULL;
    return n ? find_open(x, "", problem_node_down_key(n->name, key)) : NULL;
}

static const struct problem *find_own_fault(const struct search *x) {
    char key[PROBLEM_KEY_MAX];
    const struct problem *p = NULL;
    for (size_t i = 0; !p && i < array_len(service_faults); i++) {
        if (str_eq(problem_defs[service_faults[i]].code, x->m->code)) break;
        p = find_open(x, x->svc->app->name,
                      key_of(service_faults[i], x->m->app, x->m->service, "", key));
    }
    return p;
}

/* Both keep a replica from starting, so they explain nothing about a service whose replicas all run. */
static const struct problem *find_missing_input(const struct search *x) {
    char key[PROBLEM_KEY_MAX], app[TENANT_FULL_MAX];
    list_each_entry (const struct task, t, &x->svc->tasks, service_link) {
        if (!rule_lives(t) || t->status.state >= ORLOP__TASK_STATE__RUNNING) continue;

        const struct problem *p = NULL;
        if (t->node && t->status.setup_blocked)
            p = find_open(x, "", key_of(PROBLEM_VOLUME_MISSING, "", "", t->node->name, key));
        if (!p)
            p = find_open(x, "",
                          key_of(PROBLEM_IMAGE_MISSING, tenant_full(x->m->tenant, x->m->app, app),
                                 "", "", key));
        if (p) return p;
    }
    return NULL;
}

static const struct problem *find_unavailable_dependency(const struct search *x) {
    char key[PROBLEM_KEY_MAX];
    const struct spec_service *def = rule_wanted(x->svc);
    const struct problem *p = NULL;
    for (size_t i = 0; def && !p && i < def->def->n_depends_on; i++)
        p = find_open(
            x, x->svc->app->name,
            key_of(PROBLEM_UNAVAILABLE, x->m->app, def->def->depends_on[i]->service, "", key));
    return p;
}

static const struct problem *find_failed_rollout(const struct search *x) {
    char key[PROBLEM_KEY_MAX];
    return find_open(x, x->svc->app->name,
                     key_of(PROBLEM_ROLLOUT_FAILED, x->m->app, x->m->service, "", key));
}

/* From the most general explanation to the most specific one. */
static const struct problem *find_explanation(const struct search *x, unsigned role) {
    const struct problem *p = find_node_failure(x, role);
    if (p || !x->svc) return p;
    if (role & OF_ROLLOUT) return find_failed_rollout(x);
    if (!(role & OF_SERVICE)) return NULL;

    p = find_unavailable_dependency(x);
    if (!p) p = find_missing_input(x);
    return p ? p : find_own_fault(x);
}

/* A cause stays when its problem is resolved, so that the incident ends as a whole. It changes only if the old cause
 * has turned out to follow from another problem. */
static const char *keep_cause(const struct search *x, const char *cause) {
    const struct problem *root = x->svc ? find_open(x, x->svc->app->name, cause) : NULL;
    return root && *root->m.cause ? root->m.cause : cause;
}

const char *problem_find_cause(const struct problem_table *t, const struct state *s,
                               const Orlop__Problem *m, char buf[static PROBLEM_KEY_MAX]) {
    char app[TENANT_FULL_MAX], own[PROBLEM_KEY_MAX];
    const unsigned role = role_of(m->code);
    if (!(role & ~(unsigned) EXPLAINS)) return "";

    const struct problem *old = problem_table_find(t, m);
    const struct search x = {
        .table = t,
        .m = m,
        .svc =
            *m->service ? state_service(s, tenant_full(m->tenant, m->app, app), m->service) : NULL,
        .since_ms = old ? old->m.since_unix_ms : m->since_unix_ms};
    const char *cause = "";
    if (old && *old->m.cause) {
        cause = keep_cause(&x, old->m.cause);
    } else {
        const struct problem *p = find_explanation(&x, role);
        if (p) cause = *p->m.cause ? p->m.cause : problem_key(&p->m, own);
    }
    snprintf(buf, PROBLEM_KEY_MAX, "%s", cause);
    return str_eq(buf, problem_key(m, own)) ? "" : buf;
}
