// SPDX-License-Identifier: Apache-2.0
/* Endpoints that create and remove networks and volumes. Unsupported drivers are rejected. */
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/compose/network_options.h"
#include "cli/core/cli.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "cli/docker/network.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

enum { RELEASE_MS = 10000, RELEASE_POLL_MS = 200 };

struct making {
    char *name;
    const Orlop__WriteAnswer *written;
    const Orlop__VolumeListAnswer *volumes;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__TaskInspectAnswer *member; /* a container on the network that is being removed */
    int64_t deadline_ms;
    const Orlop__Empty *empty;
    struct err why;
    const char *ignored; /* one of the network options that have no effect, or NULL */
};

static struct making *init_call_data(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct making)));
}

/* Returns NULL after sending an error response. */
static struct making *init_with_body(struct call *c, const struct schema *members) {
    struct making *m = init_call_data(c);
    if (!call_parse_json_body(c, members)) return NULL;
    m->name = call_strdup(c, schema_text(c->body, "Name"));
    return m;
}

Orlop__KeyValue **docker_json_to_key_values(struct call *c, json_t *from, size_t *ret_n) {
    Orlop__KeyValue **all =
        need(arena_alloc(&c->arena, (json_object_size(from) + 1) * sizeof *all));
    const char *name;
    json_t *v;
    *ret_n = 0;
    json_object_foreach(from, name, v) {
        Orlop__KeyValue *kv = all[(*ret_n)++] = need(arena_alloc(&c->arena, sizeof *kv));
        orlop__key_value__init(kv);
        kv->key = call_strdup(c, name);
        kv->value = call_strdup(c, json_string_value(v));
    }
    return all;
}

/* --- networks ---------------------------------------------------------------------------------- */

static const struct schema subnet_shape[] = {
    {"Subnet Gateway IPRange", SCHEMA_TEXT, NULL}, {"AuxiliaryAddresses", SCHEMA_PAIRS, NULL}, {0}};
static const struct schema ipam_shape[] = {{"Driver", SCHEMA_TEXT, NULL},
                                           {"Config", SCHEMA_OBJECTS, subnet_shape},
                                           {"Options", SCHEMA_PAIRS, NULL},
                                           {0}};
static const struct schema network_shape[] = {
    {"Name Driver Scope", SCHEMA_TEXT, NULL},
    {"CheckDuplicate Internal Attachable EnableIPv4 EnableIPv6", SCHEMA_FLAG, NULL},
    {"IPAM", SCHEMA_OBJECT, ipam_shape},
    {"Labels Options", SCHEMA_PAIRS, NULL},
    {"Ingress ConfigOnly ConfigFrom", SCHEMA_REFUSED, NULL},
    {0}};

static void respond_network(struct call *c) {
    const struct making *m = c->data;
    char id[DOCKER_ID_MAX];
    bool ipam = json_object_size(json_object_get(json_object_get(c->body, "IPAM"), "Options"));
    const char *ignored = ipam ? "IPAM.Options" : m->ignored;
    call_respond(c, 201,
                 json_pack("{s:s, s:o}", "Id", docker_id_from_hash(m->name, id), "Warning",
                           ignored ? json_sprintf("%s has no effect on a network of Orlop", ignored)
                                   : json_string("")));
}

/* Unsupported options that restrict access are rejected, because ignoring them would be unsafe. */
static bool reject_restricting_options(struct call *c) {
    const json_t *options = json_object_get(c->body, "Options");
    const char *key = "com.docker.network.bridge.enable_icc";
    bool refused = !endpoint_parse_bool(json_string_value(json_object_get(options, key)), true);
    if (!refused) key = "com.docker.network.bridge.host_binding_ipv4";
    if (!refused)
        refused = *schema_text(options, key) && !str_eq(schema_text(options, key), "0.0.0.0");
    if (!refused) key = "encrypted";
    if (!refused && !json_object_get(options, key)) return true;
    call_refuse(c, 400, "Options: %s is not supported by Orlop", key);
    return false;
}

static void apply_options(struct call *c, Orlop__Network *n) {
    struct making *m = c->data;
    const char *key, *why;
    json_t *value;
    json_object_foreach(json_object_get(c->body, "Options"), key, value) {
        if (network_option_apply(n, key, call_strdup(c, json_string_value(value)), &why) !=
            NETWORK_OPTION_APPLIED)
            m->ignored = key;
    }
}

/* Stores Docker-only settings in a label, from which docker_render_api_network() reports them. */
static void store_docker_settings_label(struct call *c, Orlop__Network *n) {
    const json_t *ipam = json_object_get(c->body, "IPAM"),
                 *addresses = json_array_get(json_object_get(ipam, "Config"), 0);
    if (strchr(schema_text(addresses, "Subnet"), ':'))
        addresses = json_array_get(json_object_get(ipam, "Config"), 1);
    const char *scope = schema_text(c->body, "Scope");
    bool overlay = str_eq(schema_text(c->body, "Driver"), "overlay");
    if (!*scope) scope = overlay ? "swarm" : "local";
    json_auto_t *sent = need(json_pack("{s:s, s:s, s:b, s:O*, s:O*, s:O*}", "Driver",
                                       overlay ? "overlay" : "bridge", "Scope", scope, "Attachable",
                                       schema_flag(c->body, "Attachable"), "Options",
                                       json_object_get(c->body, "Options"), "AuxiliaryAddresses",
                                       json_object_get(addresses, "AuxiliaryAddresses"),
                                       "IPAMOptions", json_object_get(ipam, "Options")));
    auto_free char *text = need(json_dumps(sent, JSON_COMPACT));
    create_add_pair(&n->labels, &n->n_labels, DOCKER_MADE, text, &c->arena);
}

/* Returns true after sending an error response. */
static bool refuse_predefined(struct call *c, const char *name) {
    if (!docker_is_predefined_network(name)) return false;
    call_refuse(c, 403, "%s is a pre-defined network and cannot be created or removed", name);
    return true;
}

void docker_ensure_bridge_network(struct call *c, const Orlop__App *app,
                                  const Orlop__WriteAnswer **ret, struct err *why) {
    Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__Network n = ORLOP__NETWORK__INIT;
    for (size_t i = 0; i < app->n_networks; i++)
        if (str_eq(app->networks[i]->name, CREATE_BRIDGE)) n.name = n.key = app->networks[i]->name;
    if (!*n.name) return;
    q.request = call_next_request_id(c);
    q.network = &n;
    call_try(c, ORLOP__METHOD__NETWORK_CREATE, &q, ret, why);
}

static const char *read_subnet(struct call *c, const json_t *entry, Orlop__Network *n) {
    json_t *aux = json_object_get(entry, "AuxiliaryAddresses"), *v;
    const char *name;
    struct network_subnet s = {.subnet = call_strdup(c, schema_text(entry, "Subnet")),
                               .gateway = call_strdup(c, schema_text(entry, "Gateway")),
                               .ip_range = call_strdup(c, schema_text(entry, "IPRange")),
                               .aux_addresses = need(arena_alloc(
                                   &c->arena, (json_object_size(aux) + 1) * sizeof(char *)))};
    json_object_foreach(aux, name, v) {
        s.aux_addresses[s.n_aux_addresses++] = call_strdup(c, json_string_value(v));
    }
    return network_set_subnet(n, strchr(s.subnet, ':'), &s);
}

static bool read_ipam_config(struct call *c, const json_t *ipam, Orlop__Network *n) {
    const json_t *all = json_object_get(ipam, "Config");
    const char *why = NULL, *driver = json_string_value(json_object_get(ipam, "Driver"));
    if (!str_empty(driver) && !str_eq(driver, "default")) {
        call_refuse(c, 400, "IPAM.Driver %s is not supported by Orlop", driver);
        return false;
    }
    if (json_is_false(json_object_get(c->body, "EnableIPv4")) && n->ipv6) {
        call_refuse(c, 400, "EnableIPv4: a network without IPv4 is not supported by Orlop");
        return false;
    }
    for (size_t i = 0; !why && i < json_array_size(all); i++)
        why = read_subnet(c, json_array_get(all, i), n);
    if (why) call_refuse(c, 400, "IPAM.Config: %s", why);
    return !why;
}

void docker_create_network(struct call *c) {
    struct making *m = init_with_body(c, network_shape);
    Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__Network n = ORLOP__NETWORK__INIT;
    if (!m || refuse_predefined(c, m->name) || !reject_restricting_options(c)) return;
    const char *driver = json_string_value(json_object_get(c->body, "Driver"));
    Orlop__Macvlan macvlan = ORLOP__MACVLAN__INIT;
    if (driver && str_eq(driver, "macvlan")) {
        const json_t *options = json_object_get(c->body, "Options");
        macvlan.parent = call_strdup(c, schema_text(options, "parent"));
        macvlan.mode = call_strdup(c, schema_text(options, "macvlan_mode"));
        n.macvlan = &macvlan;
    } else if (!str_empty(driver) && !str_eq(driver, "bridge") && !str_eq(driver, "overlay")) {
        call_refuse(c, 400, "Driver: unsupported network driver %s", driver);
        return;
    }
    Orlop__Ipv6Config ipv6 = ORLOP__IPV6_CONFIG__INIT;
    if (schema_flag(c->body, "EnableIPv6")) n.ipv6 = &ipv6;
    if (!read_ipam_config(c, json_object_get(c->body, "IPAM"), &n)) return;
    n.labels = docker_json_to_key_values(c, json_object_get(c->body, "Labels"), &n.n_labels);
    apply_options(c, &n);
    store_docker_settings_label(c, &n);
    n.name = n.key = m->name;
    n.internal = json_is_true(json_object_get(c->body, "Internal"));
    q.request = call_next_request_id(c);
    q.network = &n;
    call_request(c, ORLOP__METHOD__NETWORK_CREATE, &q, &m->written);
    call_then(c, respond_network);
}

static void respond_no_content(struct call *c) {
    call_respond_text(c, 204, "text/plain", "");
}

static void respond_network_removed(struct call *c) {
    const struct making *m = c->data;
    if (m->why.code == -EBUSY)
        call_refuse(c, 403, "%s: it has active endpoints", m->why.text);
    else if (m->why.code)
        call_fail(c, &m->why);
    else
        respond_no_content(c);
}

static void remove_network(struct call *c) {
    struct making *m = c->data;
    Orlop__NetworkRemoveRequest q = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    q.name = m->name;
    q.request = call_next_request_id(c);
    call_try(c, ORLOP__METHOD__NETWORK_REMOVE, &q, &m->written, &m->why);
    call_then(c, respond_network_removed);
}

static void request_attached_containers(struct call *c);

/* A container that has just exited keeps its address until its node has deleted the interface. */
static void await_address_release(struct call *c) {
    struct making *m = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    const Orlop__TaskInfo *t = m->member ? m->member->info : NULL;
    if (!t || !container_has_ended(t) || *t->unknown || clock_mono_ms() >= m->deadline_ms) {
        remove_network(c);
        return;
    }
    q.task = t->task;
    q.seen_mark = m->member->mark;
    q.hold_ms = RELEASE_POLL_MS;
    call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, &m->member);
    call_then(c, request_attached_containers);
}

static void inspect_attached_container(struct call *c) {
    struct making *m = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    if (!m->networks || !m->networks->n_networks || !m->networks->networks[0]->n_containers) {
        remove_network(c);
        return;
    }
    q.task = m->networks->networks[0]->containers[0]->task;
    call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, &m->member);
    call_then(c, await_address_release);
}

static void request_attached_containers(struct call *c) {
    struct making *m = c->data;
    Orlop__NetworkListRequest q = ORLOP__NETWORK_LIST_REQUEST__INIT;
    q.name = m->name;
    call_request_optional(c, ORLOP__METHOD__NETWORK_LIST, &q, &m->networks);
    call_then(c, inspect_attached_container);
}

static void resolve_network(struct call *c) {
    struct making *m = c->data;
    m->name = call_strdup(c, docker_resolve_network_name(m->networks, c->name));
    m->deadline_ms = clock_mono_ms() + RELEASE_MS;
    if (!refuse_predefined(c, m->name)) request_attached_containers(c);
}

void docker_remove_network(struct call *c) {
    docker_fetch_networks(c, &init_call_data(c)->networks);
    call_then(c, resolve_network);
}

/* --- volumes ----------------------------------------------------------------------------------- */

static const struct schema volume_shape[] = {{"Name Driver", SCHEMA_TEXT, NULL},
                                             {"DriverOpts Labels", SCHEMA_PAIRS, NULL},
                                             {"ClusterVolumeSpec", SCHEMA_REFUSED, NULL},
                                             {0}};

static void respond_volume(struct call *c) {
    const struct making *m = c->data;
    for (size_t i = 0; i < m->volumes->n_volumes; i++) {
        if (!str_eq(m->volumes->volumes[i]->name, m->name)) continue;
        call_respond(c, 201, docker_volume(m->volumes->volumes[i]));
        return;
    }
    call_refuse(c, 404, "volume %s has already been removed", m->name);
}

static void request_created_volume(struct call *c) {
    struct making *m = c->data;
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    if (m->why.code && m->why.code != -EEXIST) { /* an existing volume is returned as is */
        call_fail(c, &m->why);
        return;
    }
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &q, &m->volumes);
    call_then(c, respond_volume);
}

/* 64 hex digits, as in Docker: scripts recognize anonymous volumes by the length. */
static char *random_volume_name(struct call *c) {
    uint8_t random[32];
    char *name = need(arena_alloc(&c->arena, 2 * sizeof random + 1));
    (void) !getrandom(random, sizeof random, 0); /* small reads are never short */
    return hex_encode(random, sizeof random, name);
}

void docker_create_volume(struct call *c) {
    struct making *m = init_with_body(c, volume_shape);
    Orlop__VolumeCreateRequest q = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    if (!m) return;
    const char *driver = json_string_value(json_object_get(c->body, "Driver"));
    if (!str_empty(driver) && !str_eq(driver, "local")) {
        call_refuse(c, 400, "Driver: unsupported volume driver %s", driver);
        return;
    }
    q.labels = docker_json_to_key_values(c, json_object_get(c->body, "Labels"), &q.n_labels);
    q.options = docker_json_to_key_values(c, json_object_get(c->body, "DriverOpts"), &q.n_options);
    q.unnamed = !*m->name;
    if (q.unnamed) m->name = random_volume_name(c);
    q.name = m->name;
    call_try(c, ORLOP__METHOD__VOLUME_CREATE, &q, &m->empty, &m->why);
    call_then(c, request_created_volume);
}

static void respond_volume_removed(struct call *c) {
    const struct making *m = c->data;
    if (m->why.code == -EBUSY)
        call_refuse(c, 409, "volume is in use - %s", m->why.text);
    else if (!m->why.code ||
             (m->why.code == -ENOENT && endpoint_parse_bool(http_query(c->http, "force"), false)))
        respond_no_content(c);
    else
        call_fail(c, &m->why);
}

void docker_remove_volume(struct call *c) {
    struct making *m = init_call_data(c);
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    c->kind = "volume";
    q.name = c->name;
    q.unless_named = true; /* stopped containers also count as users */
    call_try(c, ORLOP__METHOD__VOLUME_REMOVE, &q, &m->empty, &m->why);
    call_then(c, respond_volume_removed);
}
