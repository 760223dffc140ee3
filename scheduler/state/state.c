// SPDX-License-Identifier: Apache-2.0
#include "state.h"

#include <stdio.h>
#include <string.h>

#include "place_policy.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

void state_init(struct state *s) {
    *s = (struct state){
        .inc = 0, .next_service = 1, .pools = POOLS_FIXED, .placing = PLACE_POLICY_DEFAULT};
    list_init(&s->derived.stirred);
    list_init(&s->resting);
    list_init(&s->clients_by_age);
    list_init(&s->services_changed);
    list_init(&s->networks_changed);
    list_init(&s->nodes_changed);
    list_init(&s->standing);
    list_init(&s->tombs);
    list_init(&s->volumes_gone);
}

void state_observe(struct state *s, state_observer fn, void *ctx) {
    s->observer = fn;
    s->observer_ctx = ctx;
}

uint32_t state_nodes_max(const struct state *s) {
    return s->rules < RULES_MANY_NODES ? STATE_NODES_MAX_BEFORE : STATE_NODES_MAX;
}

struct app *state_app(const struct state *s, const char *name) {
    return map_get(&s->apps, name);
}

struct service *state_service(const struct state *s, const char *app, const char *service) {
    struct app *a = state_app(s, app);
    return a ? map_get(&a->services, service) : NULL;
}

struct task *state_task(const struct state *s, const char *id) {
    return map_get(&s->tasks, id);
}

/* Each container by itself is an app: there may be thousands to pass over. One-offs have revisions of their own. */
static bool lacks_name(const struct app *a, uint64_t bits) {
    return a->spec && (a->spec->name_bits & bits) != bits &&
           map_len(&a->services) == map_len(&a->spec->by_name);
}

static const struct service *with_container_name(const struct app *a, const char *name) {
    void *value;
    if (!a || !tenant_same(a->name, name)) return NULL;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        const struct spec_service *def = spec_find(state_newest_spec(svc), svc->name);
        if (def && str_eq(def->def->container_name, tenant_bare(name))) return svc;
    }
    return NULL;
}

static const struct service *scan_for_container_name(const struct state *s, const char *name) {
    const struct service *svc = NULL;
    uint64_t bits = spec_name_bits(tenant_bare(name));
    void *app;
    for (size_t i = 0; !svc && map_next(&s->apps, &i, NULL, &app);)
        if (!lacks_name(app, bits)) svc = with_container_name(app, name);
    return svc;
}

static struct task *by_container_name(const struct state *s, const char *name) {
    const struct app *only;
    if (!*tenant_bare(name)) return NULL; /* most services have none */
    const struct service *svc = derived_app_of_container_name(s, tenant_bare(name), &only)
                                    ? with_container_name(only, name)
                                    : scan_for_container_name(s, name);
    return svc ? state_newest(svc, 1) : NULL;
}

/* Names of apps and services may have dashes themselves: every way to read NAME is tried. */
struct task *state_task_named(const struct state *s, const char *name) {
    char key[STATE_SLOT_KEY_MAX];
    size_t n = strlen(name);
    const char *last = strrchr(name, '-');
    uint32_t slot;
    if (!last || n >= sizeof key || last[1] == '0' || str_to_u32(last + 1, SLOTS_MAX, &slot) < 0)
        return by_container_name(s, name);
    memcpy(key, name, n + 1);
    key[last - name] = '\0';
    for (char *dash = strchr(key, '-'); dash; dash = strchr(dash + 1, '-')) {
        *dash = '\0';
        const struct service *svc = state_service(s, key, dash + 1);
        if (svc && state_newest(svc, slot)) return state_newest(svc, slot);
        *dash = '-';
    }
    return by_container_name(s, name);
}

struct node *state_node(const struct state *s, const char *name) {
    return map_get(&s->nodes, name);
}

const struct client *state_client(const struct state *s, const uint8_t id[static 16]) {
    char key[33];
    for (size_t i = 0; i < 16; i++) snprintf(key + 2 * i, 3, "%02x", id[i]);
    return map_get(&s->clients, key);
}

const char *state_task_name(const struct task *t, char buf[static STATE_NAME_MAX]) {
    const char *own = t->def->def->container_name;
    if (*own && strlen(own) < STATE_NAME_MAX)
        snprintf(buf, STATE_NAME_MAX, "%s", own);
    else
        snprintf(buf, STATE_NAME_MAX, "%s-%s-%u", tenant_bare(t->service->app->name),
                 t->service->name, t->slot);
    return buf;
}

const char *state__slot_key(const struct service *svc, uint32_t slot,
                            char buf[static STATE_SLOT_KEY_MAX]) {
    snprintf(buf, STATE_SLOT_KEY_MAX, "%s/%s/%u", svc->app->name, svc->name, slot);
    return buf;
}

struct node *state_node_numbered(const struct state *s, uint32_t number) {
    return number < s->n_numbered ? s->numbered[number] : NULL;
}

struct network *state_network(const struct state *s, uint32_t id) {
    return index_get(&s->networks, id);
}

const struct holding *state_holding(const struct state *s, uint32_t network, uint32_t address) {
    if (!s->n_holdings[(uint8_t) network]) return NULL;
    return index_get(&s->addresses, index_pair(network, address));
}

const char *state__network_key(const char *tenant, const char *name,
                               char buf[static STATE_NETWORK_KEY_MAX]) {
    size_t n = strnlen(tenant, STATE_NETWORK_KEY_MAX - 2),
           more = strnlen(name, STATE_NETWORK_KEY_MAX - 2 - n);
    memcpy(buf, tenant,
           n); /* for each address that is given: snprintf takes longer than the rest */
    buf[n] = '/';
    memcpy(buf + n + 1, name, more);
    buf[n + 1 + more] = '\0';
    return buf;
}

struct network *state_network_named(const struct state *s, const char *tenant, const char *name) {
    char full[STATE_NETWORK_KEY_MAX];
    return map_get(&s->network_names, state__network_key(tenant, name, full));
}

struct network *state_network_of(const struct state *s, const struct spec *spec, const char *key) {
    const Orlop__Network *def = spec_network(spec, key);
    return def ? state_network_named(s, spec->app->tenant, def->name) : NULL;
}
