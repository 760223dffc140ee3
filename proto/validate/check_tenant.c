// SPDX-License-Identifier: Apache-2.0
#include "check_tenant.h"

#include <errno.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/shared_ns.h"

static int check_definition_size(const Orlop__App *a, const char *what, const char *name,
                                 size_t bytes, struct err *err) {
    if (bytes <= CHECK_TENANT_DEFINITION) return 0;
    return err_say(err, -EINVAL,
                   "%s %.80s: tenant %s must not have a definition of %zu KiB, labels included; at "
                   "most %d KiB",
                   what, name, a->tenant, bytes >> 10, CHECK_TENANT_DEFINITION >> 10);
}

static int check_count(const Orlop__App *a, const char *what, size_t n, size_t most,
                       struct err *err) {
    if (n <= most) return 0;
    return err_say(err, -EINVAL, "tenant %s must not have %zu %s in one app; at most %zu",
                   a->tenant, n, what, most);
}

static size_t packed_size(const void *message) {
    return message ? protobuf_c_message_get_packed_size(message) : 0;
}

static int check_secret_config_metadata_size(const Orlop__App *a, const char *what,
                                             Orlop__Content *const *v, size_t n, struct err *err) {
    int r = 0;
    for (size_t i = 0; i < n && !r; i++)
        r = check_definition_size(a, what, v[i]->name, packed_size(v[i]) - v[i]->data.len, err);
    return r;
}

static bool is_too_long(const char *name) {
    return strnlen(name, CHECK_NAME_MAX + 1) > CHECK_NAME_MAX;
}

/* Bounds the length of references, even dangling ones: every pass over the app compares them. */
static int check_service_reference_lengths(const Orlop__Service *s, struct err *err) {
    bool bad = is_too_long(s->network_of) || is_too_long(s->pid_of) || is_too_long(s->ipc_of);
    for (size_t i = 0; i < s->n_depends_on; i++) bad |= is_too_long(s->depends_on[i]->service);
    for (size_t i = 0; i < s->n_mounts; i++) bad |= is_too_long(s->mounts[i]->of_service);
    if (!bad) return 0;
    return err_say(
        err, -EINVAL,
        "service %.80s refers to an invalid service name: a name has at most %d characters",
        s->name, CHECK_NAME_MAX);
}

/* Limits the services that share a namespace of service NAME. */
static int check_namespace_sharers_of(const Orlop__App *a, const char *name, struct err *err) {
    size_t sharers = 0, needs = 0;
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__Service *s = a->services[i];
        const char *joined[SHARED_NS_MAX];
        size_t n = shared_ns_services(s, joined);
        while (n && !str_eq(joined[n - 1], name)) n--;
        if (!n) continue;
        sharers++;
        needs += s->n_mounts + (s->placement ? s->placement->n_constraints : 0);
    }
    int r = check_count(a, "services sharing one service's namespaces", sharers,
                        CHECK_TENANT_SHARERS, err);
    return r ? r
             : check_count(a, "mounts and constraints of services sharing one service's namespaces",
                           needs, CHECK_TENANT_SHARERS_NEEDS, err);
}

static int check_namespace_sharing_limits(const Orlop__App *a, struct err *err) {
    int r = 0;
    for (size_t i = 0; i < a->n_services && !r; i++) {
        const char *joined[SHARED_NS_MAX];
        for (size_t n = shared_ns_services(a->services[i], joined); n && !r; n--)
            r = check_namespace_sharers_of(a, joined[n - 1], err);
    }
    return r;
}

static int check_scheduling_input_limits(const Orlop__App *a, struct err *err) {
    size_t dependencies = 0, constraints = 0, bytes = 0;
    for (size_t i = 0; i < a->n_services; i++) {
        const Orlop__Service *s = a->services[i];
        dependencies += s->n_depends_on;
        bytes += packed_size(s->placement) + packed_size(s->choice);
        if (s->placement && s->placement->n_constraints > constraints)
            constraints = s->placement->n_constraints;
    }
    int r = check_count(a, "dependencies", dependencies, CHECK_TENANT_DEPENDENCIES, err);
    if (!r)
        r = check_count(a, "constraints of one service", constraints, CHECK_TENANT_CONSTRAINTS,
                        err);
    return r ? r
             : check_count(a, "bytes of constraints and preferences", bytes, CHECK_TENANT_PLACEMENT,
                           err);
}

int check__tenant_definition_limits(const Orlop__App *a, struct err *err) {
    size_t mentions = 0, templates = 0;
    if (!*a->tenant) return 0;
    int r = check_count(a, "volumes", a->n_volumes, CHECK_TENANT_VOLUMES, err);
    for (size_t i = 0; i < a->n_networks && !r; i++)
        r = check_definition_size(a, "network", a->networks[i]->key, packed_size(a->networks[i]),
                                  err);
    for (size_t i = 0; i < a->n_volumes && !r; i++) {
        r = check_definition_size(a, "volume", a->volumes[i]->key, packed_size(a->volumes[i]), err);
        templates += strstr(a->volumes[i]->name, "{{") != NULL;
    }
    for (size_t i = 0; i < a->n_services && !r; i++) {
        const Orlop__Service *s = a->services[i];
        mentions += s->n_networks + s->n_mounts + s->n_secrets + s->n_configs;
        r = check_service_reference_lengths(s, err);
    }
    if (!r) r = check_scheduling_input_limits(a, err);
    if (!r) r = check_namespace_sharing_limits(a, err);
    if (!r) r = check_secret_config_metadata_size(a, "secret", a->secrets, a->n_secrets, err);
    if (!r) r = check_secret_config_metadata_size(a, "config", a->configs, a->n_configs, err);
    if (!r)
        r = check_count(a, "volumes with placeholders in their names", templates,
                        CHECK_TENANT_TEMPLATES, err);
    return r ? r
             : check_count(a, "networks, mounts, secrets and configs of services", mentions,
                           CHECK_TENANT_MENTIONS, err);
}

static uint64_t referenced_definition_bytes(const struct check_refs *r, const Orlop__Service *s) {
    uint64_t n = 0;
    for (size_t i = 0; i < s->n_networks; i++)
        n += packed_size(map_get(&r->networks, s->networks[i]->network));
    for (size_t i = 0; i < s->n_mounts; i++)
        n += packed_size(map_get(&r->volumes, s->mounts[i]->source));
    for (size_t i = 0; i < s->n_secrets; i++)
        n += packed_size(map_get(&r->secrets, s->secrets[i]->source));
    for (size_t i = 0; i < s->n_configs; i++)
        n += packed_size(map_get(&r->configs, s->configs[i]->source));
    return n;
}

int check__tenant_referenced_bytes(const struct check_refs *r, struct err *err) {
    const Orlop__App *a = r->app;
    uint64_t bytes = 0;
    for (size_t i = 0; *a->tenant && i < a->n_services && bytes <= CHECK_TENANT_USES; i++)
        bytes += referenced_definition_bytes(r, a->services[i]);
    if (bytes <= CHECK_TENANT_USES) return 0;
    return err_say(err, -EINVAL,
                   "tenant %s must not have secrets, configs, volumes and networks of more than %d "
                   "MiB in one app, each counted for every service that has it",
                   a->tenant, CHECK_TENANT_USES >> 20);
}
