// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/server_changes.h"

#include "agent/ingress/options.h"

static bool has_service(const struct server_changes *c, uint64_t id) {
    for (size_t i = 0; i < c->n; i++)
        if (c->services[i] == id) return true;
    return false;
}

static bool add_service(struct server_changes *c, const Orlop__ViewService *s) {
    if (!s->n_routes || has_service(c, s->id)) return true;
    if (c->n_routes + s->n_routes > SERVER_CHANGES_MAX) return false;
    c->services[c->n++] = s->id;
    c->n_routes += s->n_routes;
    return true;
}

static bool differs_only_in_servers(Orlop__ViewService *const *before,
                                    Orlop__ViewService *const *now, size_t n, size_t at) {
    /* The options of other services' routes list the addresses of their authentication service. */
    if (route_options_may_authenticate(before[at], before, n) ||
        route_options_may_authenticate(now[at], now, n))
        return false;

    struct route_table old, new;
    int old_error = table_make_part(&old, &before[at], 1, before, n);
    int new_error = table_make_part(&new, &now[at], 1, now, n);
    bool same = !old_error && !new_error && table_equal_except_servers(&old, &new);
    table_fini(&old);
    table_fini(&new);
    return same;
}

bool server_changes_add(struct server_changes *c, Orlop__ViewService *const *before,
                        Orlop__ViewService *const *now, size_t n) {
    size_t changed = 0;
    for (size_t i = 0; i < n; i++) {
        if (before[i] == now[i]) continue;
        if (before[i]->id != now[i]->id || ++changed > SERVER_CHANGES_MAX) return false;
        if (!add_service(c, now[i]) || !differs_only_in_servers(before, now, n, i)) return false;
    }
    return true;
}

int server_changes_table(const struct server_changes *c, Orlop__ViewService *const *all, size_t n,
                         struct route_table *ret) {
    Orlop__ViewService *part[SERVER_CHANGES_MAX];
    size_t n_part = 0;
    for (size_t i = 0; i < n && n_part < c->n; i++)
        if (has_service(c, all[i]->id)) part[n_part++] = all[i];
    return table_make_part(ret, part, n_part, all, n);
}
