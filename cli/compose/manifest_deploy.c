// SPDX-License-Identifier: Apache-2.0
/* deploy: mode, placement, labels; and how many replicas that makes. */
#include <string.h>

#include "manifest.h"
#include "proto/model/constraint.h"
#include "proto/model/defaults.h"
#include "proto/model/limits.h"

static bool is_job(const Orlop__Service *s) {
    return s->mode == ORLOP__SERVICE__MODE__REPLICATED_JOB ||
           s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

static bool is_global(const Orlop__Service *s) {
    return s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

static void mode(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *deploy) {
    static const struct {
        const char *word;
        Orlop__Service__Mode mode;
    } modes[] = {{"global", ORLOP__SERVICE__MODE__GLOBAL},
                 {"replicated-job", ORLOP__SERVICE__MODE__REPLICATED_JOB},
                 {"global-job", ORLOP__SERVICE__MODE__GLOBAL_JOB}};
    const char *word = cf_get_str(deploy, "mode");
    for (size_t i = 0; word && i < array_len(modes); i++)
        if (str_eq(word, modes[i].word)) s->mode = modes[i].mode;
    if (is_global(s) && s->replicas > 1)
        cf_issue(m->c, cf_get(deploy, "mode"), "conflict",
                 "a global service runs once on each node: remove the replica count");
}

/* A job is done when it has succeeded: one that starts again for ever is none. */
static void job_restart(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    if (!is_job(s)) return;
    if (!s->restart) {
        s->restart = cf_m_alloc(m, sizeof *s->restart);
        orlop__restart_policy__init(s->restart);
        s->restart->condition = ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    }
    const struct cf_node *policy = cf_get(cf_get(n, "deploy"), "restart_policy");
    if (policy && !cf_get(policy, "condition"))
        s->restart->condition = ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    if (s->restart->condition != ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE &&
        s->restart->condition != ORLOP__RESTART_POLICY__CONDITION__NO)
        cf_issue(m->c, policy ? policy : cf_get(n, "restart"), "conflict",
                 "a job cannot restart after it succeeds: use on-failure or none");
}

static void constraints(struct cf_manifest *m, Orlop__Placement *p, const struct cf_node *list) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        struct constraint c;
        struct err err;
        if (constraint_parse(list->items[i]->s, &c, &err) < 0)
            cf_issue(m->c, list->items[i], "placement", "%s", err.text);
    }
    cf_m_texts(m, list, &p->constraints, &p->n_constraints);
}

/* OS, ARCH or OS/ARCH[/VARIANT]: nothing is emulated, so it is a node's kind that is asked for. */
static void platform(struct cf_manifest *m, Orlop__Placement *p, const struct cf_node *n) {
    const char *arch = n ? n->s : "linux";
    if (str_starts(arch, "linux/")) arch += strlen("linux/");
    if (str_eq(arch, "linux")) return;
    size_t len = strcspn(arch, "/");
    const char *text =
        cf_printf(m->c, "node.platform.arch == %.*s", (int) (len < 32 ? len : 32), arch);
    if (!len || str_starts(arch, "windows") || str_starts(arch, "darwin"))
        cf_refuse(m->c, n, "platform \"%.60s\" is not supported: nodes are Linux", n->s);
    else
        CF_M_ADD(m, p->constraints, p->n_constraints, cf_m_text(m, text));
}

static void placement(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *n = cf_get(cf_get(service, "deploy"), "placement"),
                         *kind = cf_get(service, "platform");
    if (!n && !kind) return;
    Orlop__Placement *p = cf_m_alloc(m, sizeof *p);
    orlop__placement__init(p);
    const struct cf_node *list = cf_get(n, "preferences"),
                         *most = cf_get(n, "max_replicas_per_node");
    constraints(m, p, cf_get(n, "constraints"));
    platform(m, p, kind);
    for (uint32_t i = 0; list && i < list->n; i++) {
        const char *spread = cf_get_str(list->items[i], "spread");
        if (spread && p->n_spread == LIMIT_SPREADS)
            cf_warn(m->c, list->items[i], "ignored", "only the first %d preferences count",
                    LIMIT_SPREADS);
        if (spread) CF_M_ADD(m, p->spread, p->n_spread, cf_m_text(m, spread));
    }
    if (most) p->max_replicas_per_node = (uint32_t) most->u;
    s->placement = p;
}

static void leanings(struct cf_manifest *m, const Orlop__Service *s, const struct cf_node *list,
                     bool avoid) {
    if (list && list->n > LIMIT_AFFINITIES)
        cf_issue(m->c, list, "range", "%u items; at most %d", list->n, LIMIT_AFFINITIES);
    if (list && list->n && is_global(s))
        cf_issue(m->c, list, "conflict",
                 "a global service runs on each node: use `deploy.placement.constraints` to "
                 "exclude nodes");
    for (uint32_t i = 0; list && i < list->n; i++) {
        struct constraint c;
        struct err err;
        if (constraint_parse_affinity(list->items[i]->s, &c, &err) < 0)
            cf_issue(m->c, list->items[i], "placement", "%s", err.text);
        else if (!avoid && constraint_is_service(&c) && str_eq(c.value, s->name))
            cf_issue(m->c, list->items[i], "conflict",
                     "a service cannot prefer itself: `orlop node placement --strategy pack` puts "
                     "replicas together");
    }
}

static void choice(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *ours) {
    const struct cf_node *priority = cf_get(ours, "priority"), *prefer = cf_get(ours, "prefer"),
                         *avoid = cf_get(ours, "avoid");
    if (!priority && !prefer && !avoid) return;
    Orlop__Choice *c = s->choice = cf_m_alloc(m, sizeof *c);
    orlop__choice__init(c);
    if (priority) c->priority = (uint32_t) priority->u;
    leanings(m, s, prefer, false);
    leanings(m, s, avoid, true);
    cf_m_texts(m, prefer, &c->prefer, &c->n_prefer);
    cf_m_texts(m, avoid, &c->avoid, &c->n_avoid);
}

static uint32_t permille(struct cf_manifest *m, const struct cf_node *ratio) {
    if (!ratio) return 0;
    double f = ratio->kind == CF_FLOAT ? ratio->f : (double) cf_int(ratio);
    if (f >= 0 && f <= 1) return (uint32_t) (f * 1000 + 0.5);
    cf_issue(m->c, ratio, "range", "max_failure_ratio must be from 0 to 1");
    return 0;
}

static Orlop__UpdateConfig *update(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    const struct cf_node *parallelism = cf_get(n, "parallelism");
    const char *action = cf_m_text(m, cf_get_str(n, "failure_action"));
    const char *order = cf_m_text(m, cf_get_str(n, "order"));
    Orlop__UpdateConfig *u = cf_m_alloc(m, sizeof *u);
    orlop__update_config__init(u);
    u->parallelism = parallelism ? (uint32_t) parallelism->u : 1;
    u->delay_ms = cf_m_ms(m, n, "delay");
    u->monitor_ms = cf_get(n, "monitor") ? cf_m_ms(m, n, "monitor") : DEFAULT_MONITOR_MS;
    u->start_first = str_eq(order, "start-first");
    u->stop_first = str_eq(order, "stop-first");
    u->max_failure_permille = permille(m, cf_get(n, "max_failure_ratio"));
    u->failure_action = str_eq(action, "continue") ? ORLOP__UPDATE_CONFIG__ACTION__CONTINUE
                        : str_eq(action, "pause")  ? ORLOP__UPDATE_CONFIG__ACTION__PAUSE
                                                   : ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK;
    return u;
}

/* Swarm takes `rollback` here, too, and pauses. */
static void rollback(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    s->rollback = update(m, n);
    if (!s->rollback || s->rollback->failure_action != ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK)
        return;
    s->rollback->failure_action = ORLOP__UPDATE_CONFIG__ACTION__PAUSE;
    const struct cf_node *given = cf_get(n, "failure_action");
    if (given)
        cf_warn(m->c, given, "ignored", "a failed rollback cannot be rolled back: it pauses");
}

void cf_m_deploy(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct cf_node *deploy = cf_get(n, "deploy"), *name = cf_get(n, "container_name");
    const char *endpoints = cf_get_str(deploy, "endpoint_mode");
    s->no_vip = endpoints && str_eq(endpoints, "dnsrr");
    mode(m, s, deploy);
    job_restart(m, s, n);
    placement(m, s, n);
    choice(m, s, cf_get(n, "x-orlop"));
    s->update = update(m, cf_get(deploy, "update_config"));
    rollback(m, s, cf_get(deploy, "rollback_config"));
    cf_m_pairs(m, cf_get(deploy, "labels"), &s->service_labels, &s->n_service_labels);
    if (name && s->replicas > 1)
        cf_issue(m->c, name, "conflict", "container_name is for one replica, not %u", s->replicas);
}
