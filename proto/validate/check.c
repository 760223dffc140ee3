// SPDX-License-Identifier: Apache-2.0
#include "check.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>

#include "check_service.h"
#include "check_tenant.h"
#include "proto/base/host_subnets.h"
#include "proto/base/map.h"
#include "proto/base/str.h"
#include "proto/model/device_kinds.h"
#include "proto/model/egress.h"
#include "proto/model/ipv6.h"
#include "proto/model/macvlan.h"
#include "proto/model/standby.h"
#include "proto/model/template.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"

/* --- words ----------------------------------------------------------------------------------- */

/* --- nodes ----------------------------------------------------------------------------------- */

int check_node_label(const char *name, const char *value, struct err *err) {
    if (!check_is_name(name, CHECK_LABEL_MAX))
        return err_say(err, -EINVAL, "invalid label name \"%.100s\": use letters, digits and _.-",
                       name);
    size_t n = strlen(value);
    for (size_t i = 0; i < n; i++)
        if ((unsigned char) value[i] < ' ' || value[i] == 127) n = CHECK_LABEL_MAX + 1;
    if (n <= CHECK_LABEL_MAX) return 0;
    return err_say(err, -EINVAL,
                   "label %s: its value has control characters, or more than %d bytes", name,
                   CHECK_LABEL_MAX);
}

/* --- definitions of an app ------------------------------------------------------------------- */

static int unique(struct map *seen, const char *what, const char *name, struct err *err) {
    if (map_get(seen, name)) return err_say(err, -EINVAL, "%s %s is defined twice", what, name);
    return map_set(seen, name, seen);
}

/* Which addresses of its subnet tasks may have. */
static int check_ranges(const Orlop__Network *n, struct err *err) {
    uint32_t subnet, len, range, range_len, address;
    if (!*n->ip_range && !n->n_aux_addresses) return 0;
    if (str_to_cidr4(n->subnet, &subnet, &len) < 0)
        return err_say(err, -EINVAL, "network %s: ip_range and aux_addresses require a subnet",
                       n->key);
    if (*n->ip_range && (str_to_cidr4(n->ip_range, &range, &range_len) < 0 || range_len < len ||
                         !value_subnets_overlap(subnet, len, range, range_len)))
        return err_say(err, -EINVAL, "network %s: ip_range \"%.40s\" is not within %s", n->key,
                       n->ip_range, n->subnet);
    if (n->n_aux_addresses > CHECK_AUX_MAX)
        return err_say(err, -EINVAL, "network %s: %zu aux_addresses; at most %d", n->key,
                       n->n_aux_addresses, CHECK_AUX_MAX);
    for (size_t i = 0; i < n->n_aux_addresses; i++)
        if (str_to_ipv4(n->aux_addresses[i], &address) < 0 ||
            !value_subnets_overlap(subnet, len, address, 32))
            return err_say(err, -EINVAL, "network %s: aux address \"%.40s\" is not in %s", n->key,
                           n->aux_addresses[i], n->subnet);
    return 0;
}

int check_network(const Orlop__Network *n, struct err *err) {
    uint32_t subnet, prefix_len, gateway;
    int r = value_resource(n->key, err);
    if (!r) r = value_resource(n->name, err);
    if (!r && *n->subnet) r = value_subnet(n->subnet, err);
    if (!r && n->macvlan) r = macvlan_check_network(n, err);
    if (!r && n->ipv6) r = ipv6_check_network(n, err);
    if (r < 0) return err_wrap(err, r, "network %.255s", n->key);
    r = check_ranges(n, err);
    if (r < 0 || !*n->gateway) return r;
    if (str_to_cidr4(n->subnet, &subnet, &prefix_len) < 0 || str_to_ipv4(n->gateway, &gateway) < 0)
        return err_say(err, -EINVAL, "network %s: the gateway must be an address in its subnet",
                       n->key);
    uint32_t hosts = UINT32_MAX >> prefix_len;
    if ((gateway & ~hosts) != subnet || (gateway & hosts) == 0 || (gateway & hosts) == hosts)
        return err_say(err, -EINVAL, "network %s: gateway %s is not in %s", n->key, n->gateway,
                       n->subnet);
    return 0;
}

static int check_networks(const Orlop__App *a, struct err *err) {
    struct map keys = {0}, names = {0};
    int r = 0;
    if (a->n_networks > CHECK_NETWORKS_MAX)
        r = err_say(err, -EINVAL, "%zu networks; at most %d", a->n_networks, CHECK_NETWORKS_MAX);
    for (size_t i = 0; i < a->n_networks && !r; i++) {
        r = check_network(a->networks[i], err);
        if (!r) r = unique(&keys, "network", a->networks[i]->key, err);
        if (!r) r = unique(&names, "network name", a->networks[i]->name, err);
    }
    map_fini(&keys);
    map_fini(&names);
    return r;
}

/* Release 0.2.0 has kept a tenant's name for a volume as far as there was room, also to the middle of a placeholder. */
static bool was_cut(const char *full) {
    const char *name = tenant_bare(full);
    for (const char *c = name; *c; c++)
        if (!isalnum((unsigned char) *c) && !strchr("_.-{} ", *c)) return false;
    return strlen(full) == TENANT_FULL_MAX - 1 && strstr(name, "{{");
}

static int check_volumes(const Orlop__App *a, bool stored, struct err *err) {
    struct map keys = {0};
    int r = 0;
    if (a->n_volumes > LIMIT_LIST)
        r = err_say(err, -EINVAL, "%zu volumes; at most %d", a->n_volumes, LIMIT_LIST);
    for (size_t i = 0; i < a->n_volumes && !r; i++) {
        const Orlop__Volume *v = a->volumes[i];
        r = value_volume(v->key, err);
        const struct tenant_id owner =
            tenant_of(v->name); /* the scheduler stores qualified names */
        bool own = *a->tenant && str_eq(owner.name, a->tenant);
        if (!r && !(stored && own && was_cut(v->name)))
            r = value_volume(own ? tenant_bare(v->name) : v->name, err);
        if (!r) r = check__volume_options(a, v, err);
        if (r < 0) err_wrap(err, r, "volume %.255s", v->key);
        if (!r) r = unique(&keys, "volume", v->key, err);
    }
    map_fini(&keys);
    return r;
}

static int check_template(const Orlop__Content *c, struct err *err) {
    return template_check((const char *) c->data.data, c->data.len, err);
}

static int check_contents(Orlop__Content *const *v, size_t n, const char *what, size_t *total,
                          struct err *err) {
    struct map names = {0};
    int r = 0;
    if (n > LIMIT_LIST) r = err_say(err, -EINVAL, "%zu %ss; at most %d", n, what, LIMIT_LIST);
    for (size_t i = 0; i < n && !r; i++) {
        *total += v[i]->data.len;
        r = value_resource(v[i]->name, err);
        if (!r && *v[i]->external) r = value_resource(v[i]->external, err);
        if (!r && *v[i]->version_of) r = value_resource(v[i]->version_of, err);
        if (r < 0)
            err_wrap(err, r, "%s", what);
        else if (v[i]->data.len > CHECK_CONTENT_BYTES)
            r = err_say(err, -EINVAL, "%s %s has %zu bytes; at most %d", what, v[i]->name,
                        v[i]->data.len, CHECK_CONTENT_BYTES);
        else if (*total > CHECK_CONTENTS_BYTES)
            r = err_say(err, -EINVAL, "secrets and configs have more than %d bytes in total",
                        CHECK_CONTENTS_BYTES);
        else if (v[i]->is_template && (r = check_template(v[i], err)) < 0)
            err_wrap(err, r, "%s %s", what, v[i]->name);
        if (!r) r = unique(&names, what, v[i]->name, err);
    }
    map_fini(&names);
    return r;
}

/* Nothing of a login is in the sentences. */
int check_logins(Orlop__RegistryLogin *const *v, size_t n, struct err *err) {
    if (n > CHECK_LOGINS_MAX)
        return err_say(err, -EINVAL, "%zu registry credentials; at most %d", n, CHECK_LOGINS_MAX);
    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(v[i]->registry);
        if (len == 0 || len > CHECK_RESOURCE_NAME_MAX)
            return err_say(err, -EINVAL, "registry credentials have no valid registry name");
        if (strlen(v[i]->user) > CHECK_LOGIN_BYTES || strlen(v[i]->password) > CHECK_LOGIN_BYTES ||
            strlen(v[i]->identity_token) > CHECK_LOGIN_BYTES)
            return err_say(err, -EINVAL, "registry credentials are longer than %d bytes",
                           CHECK_LOGIN_BYTES);
    }
    return 0;
}

/* --- dependencies ---------------------------------------------------------------------------- */

enum mark { UNSEEN = 0, OPEN = 1, DONE = 2 };

struct graph {
    const Orlop__App *app;
    struct map index; /* name -> its mark */
    unsigned char marks[CHECK_SERVICES_MAX];
    uint32_t stack[CHECK_SERVICES_MAX]; /* services on the way down */
    uint32_t next[CHECK_SERVICES_MAX];  /* dependency to look at next */
};

static int enter(struct graph *g, const char *name, size_t *depth, const char *from,
                 struct err *err) {
    unsigned char *m = map_get(&g->index, name);
    if (!m || *m == DONE) return 0; /* optional and missing; or seen */
    if (*m == OPEN)
        return err_say(err, -EINVAL,
                       "dependency cycle: service %s depends on %s, which depends on it", from,
                       name);
    *m = OPEN;
    g->stack[*depth] = (uint32_t) (m - g->marks);
    g->next[(*depth)++] = 0;
    return 0;
}

/* Depth first without recursion: the manifest decides how deep. */
static int walk(struct graph *g, const char *root, struct err *err) {
    size_t depth = 0;
    int r = enter(g, root, &depth, root, err);
    while (depth && !r) {
        const Orlop__Service *s = g->app->services[g->stack[depth - 1]];
        uint32_t i = g->next[depth - 1]++;
        if (i < s->n_depends_on) {
            r = enter(g, s->depends_on[i]->service, &depth, s->name, err);
            continue;
        }
        g->marks[g->stack[--depth]] = DONE;
    }
    return r;
}

static int check_circles(const Orlop__App *a, struct err *err) {
    struct graph g = {.app = a};
    int r = 0;
    for (size_t i = 0; i < a->n_services && !r; i++)
        r = map_set(&g.index, a->services[i]->name, &g.marks[i]);
    for (size_t i = 0; i < a->n_services && !r; i++) r = walk(&g, a->services[i]->name, err);
    map_fini(&g.index);
    return r;
}

/* --- the app --------------------------------------------------------------------------------- */

/* What leads to its replicas, in the kernel of each node: a port of a range to one of them. */
static uint64_t count_targets(const Orlop__Service *s) {
    uint64_t n = (uint64_t) s->replicas * (s->n_networks + s->n_routes);
    for (size_t i = 0; i < s->n_ports; i++) n += s->ports[i]->slot ? 1 : s->replicas;
    return n;
}

int check_app_targets(const Orlop__App *a, struct err *err) {
    uint64_t n = 0;
    for (size_t i = 0; i < a->n_services; i++) n += count_targets(a->services[i]);
    if (n <= LIMIT_TARGETS) return 0;
    return err_say(err, -EINVAL,
                   "the app has %llu network targets (each replica counts once per network, "
                   "published port and route); at most %d",
                   (unsigned long long) n, LIMIT_TARGETS);
}

/* Of the next replica: the search for it goes on where that for BEFORE has ended. */
static bool continues_range(const Orlop__Port *before, const Orlop__Port *p) {
    return before->slot && before->slot + 1 == p->slot && before->first == p->first &&
           before->last == p->last && before->protocol == p->protocol && before->host == p->host &&
           str_eq(before->host_ip, p->host_ip);
}

/* Each number may be looked at before a free one is found, and everybody waits for that. */
static int check_tenants_ranges(const Orlop__App *a, struct err *err) {
    uint64_t n = 0;
    for (size_t i = 0; *a->tenant && i < a->n_services; i++)
        for (size_t k = 0; k < a->services[i]->n_ports; k++) {
            const Orlop__Port *p = a->services[i]->ports[k];
            if (p->slot && !(k && continues_range(a->services[i]->ports[k - 1], p)))
                n += p->last - p->first + 1;
        }
    if (n <= CHECK_TENANT_RANGES) return 0;
    return err_say(
        err, -EINVAL,
        "tenant %s must not have published port ranges covering %llu ports in one app; at most %d",
        a->tenant, (unsigned long long) n, CHECK_TENANT_RANGES);
}

static int check_services(const Orlop__App *a, bool kept, size_t *ret_service, struct err *err) {
    struct check_refs refs = {.app = a, .kept = kept};
    struct map containers = {0};
    uint64_t replicas = 0;
    size_t ports = 0;
    int r = check__refs_init(&refs, err);
    for (size_t i = 0; i < a->n_services && !r; i++) {
        replicas += a->services[i]->replicas;
        ports += a->services[i]->n_ports;
        r = check__service(&refs, a->services[i], err);
        if (!r && !kept && *a->services[i]->container_name)
            r = unique(&containers, "container_name", a->services[i]->container_name, err);
        if (r < 0) *ret_service = i;
        if (r < 0 && r != -ENOMEM) err_wrap(err, r, "service %s", a->services[i]->name);
    }
    if (!r && replicas > LIMIT_REPLICAS)
        r = err_say(err, -EINVAL, "%lu replicas in total; at most %d", (unsigned long) replicas,
                    LIMIT_REPLICAS);
    if (!r && !kept) r = check_app_targets(a, err);
    if (!r && !kept) r = check_tenants_ranges(a, err);
    if (!r && !kept) r = check__tenant_referenced_bytes(&refs, err);
    if (!r && !kept && ports > LIMIT_PORTS)
        r = err_say(err, -EINVAL, "%zu published ports in total; at most %d", ports, LIMIT_PORTS);
    map_fini(&containers);
    check__refs_fini(&refs);
    return r;
}

enum origin { ASKED, KEPT, STORED };

static int check(const Orlop__App *a, enum origin from, size_t *ret_service, struct err *err) {
    const bool kept = from != ASKED;
    /* Release 0.2.0 has not asked again after it had added names, sizes and ports. */
    const size_t most = from == STORED ? 2 * (size_t) CHECK_APP_BYTES : CHECK_APP_BYTES;
    *ret_service = SIZE_MAX;
    if (!check_is_app_name(a->name))
        return err_say(err, -EINVAL,
                       "app name \"%.80s\": use at most %d lower-case letters, digits, - and _, "
                       "starting with a letter or digit",
                       a->name, CHECK_NAME_MAX);
    if (*a->tenant && !check_is_app_name(a->tenant))
        return err_say(err, -EINVAL, "tenant \"%.80s\" is not a valid name", a->tenant);
    if (a->n_services == 0 || a->n_services > CHECK_SERVICES_MAX)
        return err_say(err, -EINVAL, "%zu services; an app must have 1 to %d", a->n_services,
                       CHECK_SERVICES_MAX);
    size_t total = 0;
    int r = kept ? 0 : check__tenant_definition_limits(a, err);
    if (!r) r = egress_check(a->clone_egress, err);
    if (!r) r = check_networks(a, err);
    if (!r) r = check_volumes(a, from == STORED, err);
    if (!r) r = check_contents(a->secrets, a->n_secrets, "secret", &total, err);
    if (!r) r = check_contents(a->configs, a->n_configs, "config", &total, err);
    if (!r) r = check_logins(a->logins, a->n_logins, err);
    if (!r) r = check_services(a, kept, ret_service, err);
    if (!r) r = check_circles(a, err);
    for (size_t i = 0; !r && from != STORED && i < a->n_services; i++)
        if ((r = standby_check(a, a->services[i], err)) < 0) *ret_service = i;
    if (!r && protobuf_c_message_get_packed_size(&a->base) > most)
        r = err_say(err, -EINVAL, "the app is larger than %d bytes", CHECK_APP_BYTES);
    return r;
}

int check_app(const Orlop__App *a, struct err *err) {
    size_t service;
    return check(a, ASKED, &service, err);
}

int check_app_at(const Orlop__App *a, size_t *ret_service, struct err *err) {
    return check(a, ASKED, ret_service, err);
}

int check_app_kept(const Orlop__App *a, struct err *err) {
    size_t service;
    return check(a, KEPT, &service, err);
}

int check_app_stored(const Orlop__App *a, struct err *err) {
    size_t service;
    return check(a, STORED, &service, err);
}

int check_app_work(const Orlop__App *a, struct err *err) {
    struct check_refs refs = {.app = a};
    int r = check__tenant_definition_limits(a, err);
    if (!r) r = check_app_targets(a, err);
    if (!r) r = check__refs_init(&refs, err);
    if (!r) r = check__tenant_referenced_bytes(&refs, err);
    check__refs_fini(&refs);
    return r;
}

/* --- what agents say ------------------------------------------------------------------------- */

static int check_status_ports(const char *task, const uint32_t *v, size_t n, struct err *err) {
    if (n > LIMIT_STATUS_PORTS)
        return err_say(err, -EINVAL, "task %s: %zu ports; at most %d", task, n, LIMIT_STATUS_PORTS);
    for (size_t i = 0; i < n; i++)
        if (v[i] == 0 || v[i] > UINT16_MAX)
            return err_say(err, -EINVAL, "task %s: invalid port %u", task, v[i]);
    return 0;
}

static int check_status(const Orlop__TaskStatus *t, struct err *err) {
    if (!check_is_task_id(t->task))
        return err_say(err, -EINVAL, "invalid task id \"%.80s\"", t->task);
    if (t->state < ORLOP__TASK_STATE__PENDING || t->state > ORLOP__TASK_STATE__ORPHANED)
        return err_say(err, -EINVAL, "task %s: unknown state %d", t->task, (int) t->state);
    if (t->health < ORLOP__HEALTH__HEALTH_NONE || t->health > ORLOP__HEALTH__HEALTH_UNHEALTHY)
        return err_say(err, -EINVAL, "task %s: unknown health %d", t->task, (int) t->health);
    if (strlen(t->reason) > CHECK_TEXT_MAX || strlen(t->health_output) > CHECK_TEXT_MAX ||
        strlen(t->last_end) > CHECK_TEXT_MAX || strlen(t->command) > CHECK_TEXT_MAX ||
        strlen(t->not_resumed) > CHECK_TEXT_MAX || strlen(t->displaced_files) > CHECK_TEXT_MAX)
        return err_say(err, -EINVAL, "task %s: a status text exceeds %d bytes", t->task,
                       CHECK_TEXT_MAX);
    int r = check_status_ports(t->task, t->silent_ports, t->n_silent_ports, err);
    return r < 0 ? r : check_status_ports(t->task, t->heard_ports, t->n_heard_ports, err);
}

int check_statuses(Orlop__TaskStatus *const *v, size_t n, struct err *err) {
    if (n > CHECK_REPORT_TASKS_MAX)
        return err_say(err, -EINVAL, "the node reports %zu tasks; at most %d", n,
                       CHECK_REPORT_TASKS_MAX);
    for (size_t i = 0; i < n; i++) {
        int r = check_status(v[i], err);
        if (r < 0) return r;
    }
    return 0;
}

int check_hello(const Orlop__Hello *h, struct err *err) {
    if (!check_is_name(h->node, CHECK_NAME_MAX))
        return err_say(err, -EINVAL, "node name \"%.80s\" is not valid", h->node);
    if (h->store.len != 16) return err_say(err, -EINVAL, "the agent's store id must have 16 bytes");
    if (h->boot == 0)
        return err_say(err, -EINVAL, "the agent reports boot number 0; boot numbers start at 1");
    if (!h->inventory) return err_say(err, -EINVAL, "the node inventory is missing");
    if (h->inventory->n_addresses > LIMIT_LIST || h->inventory->n_addresses6 > LIMIT_LIST ||
        h->inventory->n_reaches > HOST_SUBNETS_MAX ||
        protobuf_c_message_get_packed_size(&h->inventory->base) > 64 << 10)
        return err_say(err, -EINVAL, "the node inventory is too large");
    if (h->inventory->wireguard_key.len && h->inventory->wireguard_key.len != 32)
        return err_say(err, -EINVAL, "a WireGuard key must have 32 bytes");
    for (size_t i = 0; i < h->inventory->n_reaches; i++)
        if (h->inventory->reaches[i]->prefix_len > 32)
            return err_say(err, -EINVAL, "a subnet prefix must have at most 32 bits");
    if (h->inventory->n_devices > DEVICES_PER_NODE_MAX)
        return err_say(err, -EINVAL, "a node has at most %d devices", DEVICES_PER_NODE_MAX);
    if (h->inventory->address6.len && h->inventory->address6.len != 16)
        return err_say(err, -EINVAL, "an IPv6 address must have 16 bytes");
    return 0;
}
