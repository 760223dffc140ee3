// SPDX-License-Identifier: Apache-2.0
#include "policy.h"

#include "proto/model/defaults.h"

const Orlop__Tenant *state_tenant(const struct state *s, const char *name) {
    return map_get(&s->tenants, name);
}

const char *state_app_key(const struct state *s, const Orlop__App *a,
                          char buf[static TENANT_FULL_MAX]) {
    bool has = *a->tenant && state_tenant(s, a->tenant);
    return tenant_full(has ? a->tenant : "", a->name, buf);
}

uint32_t tenants_connections(const Orlop__Tenant *t) {
    return t->connections == UINT32_MAX ? 0
           : t->connections             ? t->connections
                                        : DEFAULT_TENANT_CONNECTIONS;
}
