// SPDX-License-Identifier: Apache-2.0
#include "clone_context.h"

#include <stdio.h>

#include "binds.h"
#include "proto/base/subpath.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/removed_clones.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/release.h"

bool clone_context_find(const struct state *s, const Orlop__App *manifest,
                        struct clone_context *ret) {
    char buf[TENANT_FULL_MAX];
    *ret = (struct clone_context){.state = s};
    snprintf(ret->key, sizeof ret->key, "%s", state_app_key(s, manifest, buf));
    ret->preview = state_preview(s, ret->key);
    ret->original_name =
        ret->preview ? ret->preview->original : removed_clones_original_of(s, ret->key);
    if (!ret->original_name) return false;

    /* A clone may have taken the name of its removed original. */
    const struct app *original = state_app(s, tenant_beside(ret->key, ret->original_name, buf));
    ret->clone = state_app(s, ret->key);
    ret->original = original == ret->clone ? NULL : original;
    return true;
}

/* --- the original ---------------------------------------------------------------------------- */

static bool any_original_service(const struct clone_context *x,
                                 bool (*has)(const Orlop__Service *d, const void *what),
                                 const void *what) {
    const struct spec *p;
    for (size_t i = 0; x->original && (p = release_claim(x->original, i)); i++)
        for (size_t k = 0; k < p->app->n_services; k++)
            if (has(p->app->services[k], what)) return true;
    return false;
}

static uint32_t first_port(const Orlop__Port *p) {
    return p->slot ? p->first : p->published;
}

static uint32_t last_port(const Orlop__Port *p) {
    return p->slot ? p->last : p->published;
}

static bool has_port(const Orlop__Service *d, const void *what) {
    const Orlop__Port *port = what;
    for (size_t i = 0; i < d->n_ports; i++) {
        const Orlop__Port *p = d->ports[i];
        const bool same_address =
            !*p->host_ip || !*port->host_ip || str_eq(p->host_ip, port->host_ip);
        const bool overlaps = first_port(p) <= last_port(port) && first_port(port) <= last_port(p);
        if (p->protocol == port->protocol && same_address && overlaps) return true;
    }
    return false;
}

static bool has_host(const Orlop__Service *d, const void *host) {
    for (size_t i = 0; i < d->n_routes; i++)
        if (str_eq(d->routes[i]->host, host)) return true;
    return false;
}

static bool mounts_path(const Orlop__Service *d, const void *path) {
    return binds_can_access_path(d, path);
}

bool clone_original_has_port(const struct clone_context *x, const Orlop__Port *port) {
    return any_original_service(x, has_port, port);
}

bool clone_original_has_host(const struct clone_context *x, const char *host) {
    return any_original_service(x, has_host, host);
}

bool clone_original_mounts_path(const struct clone_context *x, const char *path) {
    return any_original_service(x, mounts_path, path);
}

/* --- the clone's copies ---------------------------------------------------------------------- */

const char *clone_bind_key(const char *path, char buf[static CLONE_KEY_MAX]) {
    snprintf(buf, CLONE_KEY_MAX, "bind-%016llx", (unsigned long long) str_hash(path, strlen(path)));
    return buf;
}

bool clone_has_volume(const struct clone_context *x, const char *name) {
    const Orlop__App *app = x->clone ? x->clone->spec->app : NULL;
    for (size_t i = 0; app && i < app->n_volumes; i++)
        if (str_eq(tenant_bare(app->volumes[i]->name), name)) return true;
    return false;
}

enum { BIND_VOLUME_MAX = TENANT_FULL_MAX + CLONE_KEY_MAX };

/* The volume also counts if a revision has stopped mounting it, or `down` has left it behind. */
static bool has_volume_for_path(const struct clone_context *x, const char *path,
                                char name[static BIND_VOLUME_MAX]) {
    char key[CLONE_KEY_MAX];
    snprintf(name, BIND_VOLUME_MAX, "%s_%s", x->key, clone_bind_key(path, key));
    return (x->clone && spec_volume(x->clone->spec, key)) || locality_node(x->state, name);
}

const char *clone_find_bind_copy(const struct clone_context *x, const Orlop__Mount *m,
                                 char ret[static PATH_MAX]) {
    char volume[BIND_VOLUME_MAX];
    if (tenant_of(x->key).set) return NULL; /* tenants cannot have bind mounts */

    snprintf(ret, PATH_MAX, "%s", m->source);
    if (has_volume_for_path(x, ret, volume)) {
        /* The copy of a single file lies inside its volume. */
        const char *subpath = data_records_cloned_subpath(x->state, x->key, volume),
                   *slash = strrchr(ret, '/');
        return slash && str_eq(subpath, slash + 1) ? subpath : "";
    }

    for (char *slash; (slash = strrchr(ret, '/'));) {
        *slash = '\0';
        if (has_volume_for_path(x, ret, volume)) return subpath_of(m->source, ret);
    }
    return NULL;
}
