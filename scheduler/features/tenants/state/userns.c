// SPDX-License-Identifier: Apache-2.0
#include "userns.h"

#include <errno.h>

#include "proto/model/userns_mode.h"
#include "scheduler/state/policy.h"

const char *tenant_userns_intern(const char *setting) {
    static const char on[] = "auto", off[] = "host", unset[] = "";
    return str_eq(setting, on) ? on : str_eq(setting, off) ? off : unset;
}

static size_t supporting_nodes(const struct state *s) {
    size_t n = 0;
    void *node;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &node);)
        n += ((const struct node *) node)->inventory->user_namespaces ? 1 : 0;
    return n;
}

int tenant_userns_admit(const struct state *s, const Orlop__TenantSetRequest *r, struct err *why) {
    Orlop__Tenant *t = r->wanted;
    if (!t) return 0;
    if (*t->userns && !*tenant_userns_intern(t->userns))
        return err_say(why, -EINVAL, "userns \"%.40s\" is not auto or host", t->userns);
    const Orlop__Tenant *old = state_tenant(s, t->name);
    bool enables = str_eq(t->userns, "auto") && !(old && str_eq(old->userns, "auto"));
    size_t n = supporting_nodes(s);
    if (enables && !n)
        return err_say(why, -ENOTSUP,
                       "no node supports user namespaces; the event userns.unsupported in a node's "
                       "log gives the reason");
    if (r->create && !*t->userns && n && n == map_len(&s->nodes))
        t->userns = tenant_userns_intern("auto");
    return 0;
}

static uint32_t find_unused_id_range(const struct state *s) {
    bool taken[TENANTS_MAX + 1] = {true};
    const char *name;
    uint32_t range = 0;
    for (size_t i = 0; map_next(&s->tenants, &i, &name, NULL);) {
        uint32_t used = state_tenant(s, name)->id_range;
        if (used <= TENANTS_MAX) taken[used] = true;
    }
    while (range <= TENANTS_MAX && taken[range]) range++;
    return range;
}

/* A tenant keeps its range when the setting is turned off: running containers still use it. */
void tenant_userns_assign(const struct state *s, const Orlop__Tenant *old, Orlop__Tenant *t) {
    if (old && !*t->userns) t->userns = old->userns;
    t->id_range = old ? old->id_range : 0;
    if (*t->userns && !t->id_range) t->id_range = find_unused_id_range(s);
}

void tenant_userns_apply_to_services(const Orlop__Tenant *t, const Orlop__App *app) {
    static char mode[] = USERNS_MODE_PRIVATE;
    for (size_t i = 0; t && str_eq(t->userns, "auto") && i < app->n_services; i++)
        if (!microvm_wanted(app->services[i])) app->services[i]->userns_mode = mode;
}
