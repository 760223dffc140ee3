// SPDX-License-Identifier: Apache-2.0
#include "devices.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/device_kinds.h"

bool devices_are_known(const struct node *n) {
    return n && n->inventory->reports_devices && n->state->rules >= RULES_DEVICES;
}

/* --- what a node has ------------------------------------------------------------------------- */

/* The name in DEVICE, "KIND=name"; NULL if it is of another kind. */
static const char *name_in_kind(const char *device, const char *kind) {
    size_t len = strlen(kind);
    return strncmp(device, kind, len) == 0 && device[len] == '=' ? device + len + 1 : NULL;
}

/* NAME NULL: all of KIND. */
static uint32_t count_named(const char *const *devices, size_t n, const char *kind,
                            const char *name) {
    uint32_t count = 0;
    for (size_t i = 0; i < n; i++) {
        const char *found = name_in_kind(devices[i], kind);
        count += found && (!name || str_eq(found, name));
    }
    return count;
}

static bool has_device(const Orlop__Inventory *m, const char *kind, const char *name) {
    return count_named(m->devices, m->n_devices, kind, name) ||
           count_named(m->device_aliases, m->n_device_aliases, kind, name);
}

/* Docker's order, as in agent/cdi. */
static const char *default_gpu_kind(const struct node *n) {
    bool amd = !has_device(n->inventory, DEVICE_KIND_NVIDIA, NULL) &&
               has_device(n->inventory, DEVICE_KIND_AMD, NULL);
    return amd ? DEVICE_KIND_AMD : DEVICE_KIND_NVIDIA;
}

static const char *requested_kind(const Orlop__DeviceRequest *d, const char *gpu_kind) {
    return *d->kind ? d->kind : gpu_kind;
}

static uint32_t count_devices(const struct node *n, const char *kind) {
    return devices_are_known(n)
               ? count_named(n->inventory->devices, n->inventory->n_devices, kind, NULL)
               : 0;
}

/* A label that is no number counts as 0. */
static uint32_t count_in_label(const struct node *n, const char *kind) {
    char key[TENANT_FULL_MAX];
    uint32_t count = 0;
    snprintf(key, sizeof key, "resource.%s", kind);
    const char *value = map_get(&n->labels, key);
    return value && str_to_u32(value, UINT32_MAX, &count) == 0 ? count : 0;
}

uint32_t devices_gpu_count(const struct node *n) {
    return count_devices(n, default_gpu_kind(n));
}

uint32_t devices_gpu_load(const Orlop__Service *def) {
    uint32_t load = 0;
    for (size_t i = 0; i < def->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = def->device_requests[i];
        if (*d->kind && !str_eq(d->kind, DEVICE_KIND_NVIDIA) && !str_eq(d->kind, DEVICE_KIND_AMD))
            continue;
        if (str_eq(d->name, DEVICE_ALL)) return GPU_LOAD_ALL;
        load++;
    }
    return load;
}

/* --- what a service needs -------------------------------------------------------------------- */

/* Counts the reserved or the shared requests for any device of KIND. */
static uint32_t count_requests(const Orlop__Service *def, const char *kind, const char *gpu_kind,
                               bool reserved) {
    uint32_t count = 0;
    for (size_t i = 0; i < def->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = def->device_requests[i];
        count +=
            d->any && reserved == (*d->resource != 0) && str_eq(requested_kind(d, gpu_kind), kind);
    }
    return count;
}

static int refuse_device(const struct node *n, const char *kind, const char *name,
                         struct err *why) {
    const Orlop__Inventory *m = n->inventory;
    char available[ERR_TEXT_MAX / 2] = "none";
    size_t len = 0;
    for (size_t i = 0; why && i < m->n_devices && len < sizeof available; i++)
        len += (size_t) snprintf(available + len, sizeof available - len, "%s%s", i ? ", " : "",
                                 m->devices[i]);
    return err_say(why, -ENOSPC, "node %s has no device %s=%s; %s: %s", n->name, kind, name,
                   *m->device_error ? "skipped" : "available",
                   *m->device_error ? m->device_error : available);
}

static int check_request(const struct node *n, const Orlop__Service *def,
                         const Orlop__DeviceRequest *d, struct err *why) {
    if (!devices_are_known(n) && !*d->resource)
        return 0; /* the node checks when the container starts */
    const char *gpu_kind = default_gpu_kind(n), *kind = requested_kind(d, gpu_kind);
    const char *error = n->inventory->device_error;
    if (!d->any)
        return has_device(n->inventory, kind, d->name) ? 0 : refuse_device(n, kind, d->name, why);
    uint32_t wanted = count_requests(def, kind, gpu_kind, *d->resource != 0),
             has = count_devices(n, kind);
    if (wanted <= has) return 0;
    return err_say(why, -ENOSPC, "%s needs %u of %s; node %s reports %u from its CDI files%s%s",
                   def->name, wanted, kind, n->name, has, *error ? "; skipped: " : "", error);
}

int devices_check_present(const struct node *n, const Orlop__Service *def, struct err *why) {
    int r = 0;
    if (n->state->rules < RULES_DEVICES) return 0;
    for (size_t i = 0; !r && i < def->n_device_requests; i++)
        r = check_request(n, def, def->device_requests[i], why);
    for (size_t i = 0; !r && i < def->n_generic_resources; i++) {
        const Orlop__GenericResource *g = def->generic_resources[i];
        if (g->count > count_in_label(n, g->kind))
            r = err_say(why, -ENOSPC,
                        "%s needs %u of %s; node %s has %u, according to its label resource.%s",
                        def->name, g->count, g->kind, n->name, count_in_label(n, g->kind), g->kind);
    }
    return r;
}

/* --- reservations ---------------------------------------------------------------------------- */

/* A CDI kind has a slash and a generic one has none, so their names cannot collide. */
static int64_t reserved_by(const Orlop__Service *def, const char *kind, const char *gpu_kind) {
    int64_t count = count_requests(def, kind, gpu_kind, true);
    for (size_t i = 0; i < def->n_generic_resources; i++)
        if (str_eq(def->generic_resources[i]->kind, kind))
            count += def->generic_resources[i]->count;
    return count;
}

static int check_device_kind_free(const struct node *n, const Orlop__Service *def, const char *kind,
                                  const struct planned_reservation *planned, struct err *why) {
    const char *gpu_kind = default_gpu_kind(n);
    if (!*kind) kind = gpu_kind;
    uint32_t size = strchr(kind, '/') ? count_devices(n, kind) : count_in_label(n, kind);
    int64_t wanted = reserved_by(def, kind, gpu_kind), taken = 0;
    for (const struct task_devices *u = n->device_users; u; u = u->next)
        taken += reserved_by(u->task->def->def, kind, gpu_kind);
    for (; planned; planned = planned->next)
        taken += planned->by * reserved_by(planned->def, kind, gpu_kind);
    if (taken + wanted <= size) return 0;
    return err_say(why, -ENOSPC, "%s needs %lld of %s; %lld of %u are reserved on node %s",
                   def->name, (long long) wanted, kind, (long long) taken, size, n->name);
}

int devices_check_free(const struct node *n, const Orlop__Service *def,
                       const struct planned_reservation *planned, struct err *why) {
    const char *checked = NULL;
    int r = 0;
    if (n->state->rules < RULES_DEVICES && devices_reserves(def))
        return err_say(why, -ENOSPC,
                       "generic_resources need this version of Orlop on all schedulers");
    for (size_t i = 0; !r && i < def->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = def->device_requests[i];
        if (!*d->resource || (checked && str_eq(checked, d->kind))) continue;
        checked = d->kind;
        r = check_device_kind_free(n, def, d->kind, planned, why);
    }
    for (size_t i = 0; !r && i < def->n_generic_resources; i++)
        r = check_device_kind_free(n, def, def->generic_resources[i]->kind, planned, why);
    return r;
}

/* --- the choice of devices ------------------------------------------------------------------- */

struct device_use {
    uint32_t reserved, shared;
};

/* Adds the uses of one device by DEF, whose N requests have got NAMES. A name is NULL until chosen. */
static void add_uses(struct device_use *use, const Orlop__Service *def, const char *const *names,
                     size_t n, const char *kind, const char *name, const char *gpu_kind) {
    for (size_t i = 0; i < n && i < def->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = def->device_requests[i];
        if (!names[i] || !str_eq(names[i], name) || !str_eq(requested_kind(d, gpu_kind), kind))
            continue;
        use->reserved += *d->resource != 0;
        use->shared += !*d->resource;
    }
}

/* Lower is better. A service that both reserves and requests a GPU gets the same one for both. */
static uint64_t cost_of(struct device_use own, struct device_use others, bool reserves) {
    if (reserves ? own.reserved : own.shared) return UINT64_MAX;
    return own.reserved ? 0 : 1 + index_pair(others.reserved, others.shared);
}

static const char *least_used_device(const struct node *n, const Orlop__Service *def,
                                     const char *const *chosen, const Orlop__DeviceRequest *d) {
    const char *gpu_kind = default_gpu_kind(n), *kind = requested_kind(d, gpu_kind);
    uint64_t lowest = UINT64_MAX;
    const char *best = d->name;
    for (size_t i = 0; i < n->inventory->n_devices; i++) {
        struct device_use own = {0}, others = {0};
        const char *name = name_in_kind(n->inventory->devices[i], kind);
        if (!name) continue;
        add_uses(&own, def, chosen, def->n_device_requests, kind, name, gpu_kind);
        for (const struct task_devices *u = n->device_users; u; u = u->next)
            add_uses(&others, u->task->def->def, u->names, u->n, kind, name, gpu_kind);
        uint64_t cost = cost_of(own, others, *d->resource != 0);
        if (cost >= lowest) continue;
        lowest = cost;
        best = name;
    }
    return best;
}

int devices__choose(struct task *t, const struct node *n) {
    const Orlop__Service *def = t->def->def;
    Orlop__DeviceRequest *const *requests = def->device_requests;
    size_t count = def->n_device_requests;
    if (!count || !devices_are_known(n)) return devices__set(t, NULL, 0);
    auto_free const char **names = mem_array(count, sizeof *names);
    if (!names) return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        if (!requests[i]->any) names[i] = requests[i]->name;
        if (*requests[i]->resource) names[i] = least_used_device(n, def, names, requests[i]);
    }
    for (size_t i = 0; i < count; i++)
        if (!names[i]) names[i] = least_used_device(n, def, names, requests[i]);
    return devices__set(t, names, count);
}

/* Without NAMES, the task has the devices that it requested by name. */
int devices__set(struct task *t, const char *const *names, size_t n) {
    const Orlop__Service *def = t->def->def;
    size_t count = def->n_device_requests,
           size = sizeof(struct task_devices) + count * sizeof *names;
    if (!count && !def->n_generic_resources) return 0;
    for (size_t i = 0; i < count; i++)
        size += strlen(i < n ? names[i] : def->device_requests[i]->name) + 1;
    struct task_more *more = task__ensure_rare_fields(t);
    struct task_devices *d = more ? mem_zalloc(size) : NULL;
    if (!d) return -ENOMEM;
    char *text = (char *) &d->names[count];
    for (size_t i = 0; i < count; i++) {
        d->names[d->n++] = text;
        text = stpcpy(text, i < n ? names[i] : def->device_requests[i]->name) + 1;
    }
    d->task = t;
    mem_free(more->devices);
    more->devices = d;
    return 0;
}

void devices__update_node_usage(struct node *n, const struct task *t, int sign) {
    struct task_devices *d = t->more->devices, **link = &n->device_users;
    n->gpu_load += (uint32_t) sign * devices_gpu_load(t->def->def);
    if (sign > 0) {
        d->next = *link;
        *link = d;
        return;
    }
    while (*link != d) link = &(*link)->next;
    *link = d->next;
}
