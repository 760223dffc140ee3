// SPDX-License-Identifier: Apache-2.0
#include "pre_start.h"

#include <errno.h>
#include <string.h>

#include "cf.h"

int cf_pre_start_names(const struct cf_node *services, struct strv *ret) {
    for (uint32_t i = 0; services && i < services->n; i++) {
        const struct cf_node *hooks = cf_get(services->entries[i].value, "pre_start");
        for (uint32_t k = 0; hooks && k < hooks->n; k++) {
            auto_free char *name =
                mem_printf("%s" PRE_START_INFIX "%u", services->entries[i].key, k);
            if (!name || strv_add(ret, name) < 0) return -ENOMEM;
        }
    }
    return 0;
}

bool pre_start_is_step(const char *name, const struct strv *services) {
    for (size_t i = 0; i < services->n; i++)
        if (str_starts(name, services->v[i]) &&
            str_starts(name + strlen(services->v[i]), PRE_START_INFIX))
            return true;
    return false;
}

int pre_start_add_to_selection(const Orlop__App *app, struct strv *services) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (!*s->pre_start_of || !strv_has(services, s->pre_start_of)) continue;
        if (!strv_has(services, s->name) && strv_add(services, s->name) < 0) return -ENOMEM;
    }
    return 0;
}

static const Orlop__Service *find_service(const Orlop__App *app, const char *name) {
    for (size_t i = 0; *name && i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

const Orlop__Service *pre_start_image_owner(const Orlop__App *app, const Orlop__Service *s) {
    const Orlop__Service *owner = find_service(app, s->pre_start_of);
    return owner && str_eq(owner->image, s->image) ? owner : NULL;
}

struct compose_pull pre_start_pull_policy(const struct compose_project *p, const Orlop__App *app,
                                          const Orlop__Service *s) {
    struct compose_pull policy = compose_pull_of(p, *s->pre_start_of ? s->pre_start_of : s->name);
    if (*s->pre_start_of &&
        !pre_start_image_owner(app, s)) { /* only the service's image is built */
        policy.built = false;
        if (policy.when == COMPOSE_PULL_BUILD) policy.when = COMPOSE_PULL_MISSING;
    }
    return policy;
}

void pre_start_drop_dependencies(const Orlop__App *app, Orlop__Service *service) {
    size_t n = 0;
    for (size_t i = 0; i < service->n_depends_on; i++) {
        const Orlop__Service *s = find_service(app, service->depends_on[i]->service);
        if (!s || !*s->pre_start_of) service->depends_on[n++] = service->depends_on[i];
    }
    service->n_depends_on = n;
}
