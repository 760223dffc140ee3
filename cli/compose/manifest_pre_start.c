// SPDX-License-Identifier: Apache-2.0
/* Converts `pre_start` steps to services (pre_start.h). */
#include "load.h"
#include "manifest.h"
#include "pre_start.h"
#include "proto/model/microvm.h"

/* Keys that identify a replica, send it traffic, or apply only to a long-running process. */
static const char *const not_inherited[] = {
    "command", "container_name", "deploy",   "entrypoint", "expose",     "healthcheck", "hostname",
    "labels",  "mac_address",    "networks", "ports",      "post_start", "pre_stop",    "restart",
    "scale",   "stdin_open",     "tty",      "x-orlop",    NULL};

/* Not inherited either, as in Docker Compose 5.5, so that a step can prepare a volume for a restricted service. */
static const char *const process_keys[] = {"cap_drop", "privileged",  "read_only",
                                           "user",     "working_dir", NULL};

static void put_all(struct compose_project *c, struct cf_node *to, const struct cf_node *from) {
    for (uint32_t i = 0; from && i < from->n; i++)
        cf_put(c, to, from->entries[i].key, from->entries[i].value);
}

static struct cf_node *subset(struct compose_project *c, const struct cf_node *map,
                              const char *const *keys) {
    struct cf_node *part = cf_new(c, CF_MAP, map);
    for (; *keys; keys++)
        if (cf_get(map, *keys)) cf_put(c, part, *keys, cf_get(map, *keys));
    return part;
}

static struct cf_node *build_step_from_service(struct compose_project *c,
                                               const struct cf_node *service,
                                               const struct cf_node *hook) {
    static const char *const of_deploy[] = {"placement", "resources", NULL};
    static const char *const of_orlop[] = {"docker_api", "egress", "priority", NULL};
    static const char *const of_network[] = {"gw_priority", "priority", "interface_name", NULL};
    struct cf_node *step = cf_new(c, CF_MAP, hook), *networks = cf_new(c, CF_MAP, hook),
                   *environment = cf_new(c, CF_MAP, hook), *health = cf_new(c, CF_MAP, hook);
    for (uint32_t i = 0; i < service->n; i++)
        if (!cf_is_word(service->entries[i].key, not_inherited) &&
            !cf_is_word(service->entries[i].key, process_keys))
            cf_put(c, step, service->entries[i].key, service->entries[i].value);
    put_all(c, step, hook);
    cf_put(c, step, "deploy", subset(c, cf_get(service, "deploy"), of_deploy));
    cf_put(c, step, "x-orlop", subset(c, cf_get(service, "x-orlop"), of_orlop));

    const struct cf_node *joined = cf_get(service, "networks");
    for (uint32_t i = 0; joined && i < joined->n; i++)
        cf_put(c, networks, joined->entries[i].key,
               subset(c, joined->entries[i].value, of_network));
    if (joined) cf_put(c, step, "networks", networks);
    put_all(c, environment, cf_get(service, "environment"));
    put_all(c, environment, cf_get(hook, "environment"));
    cf_put(c, step, "environment", environment);
    cf_put(c, health, "disable", cf_new_bool(c, true, hook));
    cf_put(c, step, "healthcheck", health);
    return step;
}

static void add_completion_dependency(struct cf_manifest *m, Orlop__Service *s,
                                      const Orlop__Service *step) {
    Orlop__Dependency *d = cf_m_alloc(m, sizeof *d);
    orlop__dependency__init(d);
    d->service = step->name;
    d->condition = ORLOP__DEPENDENCY__CONDITION__COMPLETED;
    d->restart = true;
    CF_M_ADD(m, s->depends_on, s->n_depends_on, d);
}

static Orlop__Service *add_pre_start_service(struct cf_manifest *m, const Orlop__Service *s,
                                             const struct cf_node *service, uint32_t number) {
    struct compose_project *c = m->c;
    const struct cf_node *hook = cf_get(service, "pre_start")->items[number];
    const char *name = cf_printf(c, "%s" PRE_START_INFIX "%u", s->name, number);
    struct cf_node *n = build_step_from_service(c, service, hook);
    if (!cf_get(n, "image")) cf_put(c, n, "image", cf_new_str(c, s->image, hook));
    if (cf_get(cf_get(m->model, "services"), name))
        cf_issue(c, hook, "conflict", "this step needs the name %s: rename that service", name);
    size_t issues = c->n_issues, errors = c->n_errors;
    cf_m_service(m, name, n);
    if (c->n_errors == errors) c->n_issues = issues; /* the service has had the same warnings */
    Orlop__Service *step = m->app->services[m->app->n_services - 1];
    step->pre_start_of = s->name;
    step->no_vip = true;
    return step;
}

static void check_service_allows_pre_start(struct cf_manifest *m, const Orlop__Service *s,
                                           const struct cf_node *hooks) {
    if (s->schedule) cf_issue(m->c, hooks, "conflict", "a scheduled job cannot have `pre_start`");
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *v = s->mounts[i];
        if (v->kind != ORLOP__MOUNT__KIND__VOLUME || *v->of_service) continue;
        if (!*v->source)
            cf_warn(m->c, hooks, "ignored",
                    "the steps do not share the anonymous volume at %.200s: use a named volume",
                    v->target);
        else if (microvm_wanted(s))
            cf_issue(m->c, hooks, "conflict", "a micro-VM cannot share volume %s with a step",
                     v->source);
    }
}

void cf_m_pre_start(struct cf_manifest *m) {
    const struct cf_node *services = cf_get(m->model, "services");
    if (m->c->per_replica)
        cf_refuse(m->c, m->c->per_replica,
                  "`per_replica` is not supported: a pre_start step runs once for all replicas");
    for (uint32_t i = 0; i < services->n; i++) {
        const struct cf_node *service = services->entries[i].value,
                             *hooks = cf_get(service, "pre_start");
        Orlop__Service *s = m->app->services[i], *previous = NULL;
        if (!hooks || !hooks->n) continue;
        check_service_allows_pre_start(m, s, hooks);
        for (uint32_t k = 0; k < hooks->n; k++) {
            Orlop__Service *step = add_pre_start_service(m, s, service, k);
            if (previous) add_completion_dependency(m, step, previous);
            add_completion_dependency(
                m, s, step); /* on every step, so that `orlop why` names the failed one */
            previous = step;
        }
    }
}
