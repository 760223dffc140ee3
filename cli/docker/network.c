// SPDX-License-Identifier: Apache-2.0
#include "network.h"

#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "inspect.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const char *const predefined[] = {CREATE_BRIDGE, "host", "none"};

bool docker_is_predefined_network(const char *name) {
    for (size_t i = 0; i < array_len(predefined); i++)
        if (str_eq(name, predefined[i])) return true;
    return false;
}

const char *docker_resolve_network_name(const Orlop__NetworkListAnswer *all, const char *word) {
    const char *found = NULL;
    char id[DOCKER_ID_MAX];
    for (size_t i = 0; docker_may_be_id(word) && i < all->n_networks + array_len(predefined); i++) {
        const char *name =
            i < all->n_networks ? all->networks[i]->name : predefined[i - all->n_networks];
        if (str_eq(name, word)) return word;
        if (!str_starts(docker_id_from_hash(name, id), word)) continue;
        found = found && !str_eq(found, name) ? word : name;
    }
    return found ? found : word;
}

static json_t *network_skeleton(const char *name, const char *driver, const char *scope) {
    char id[DOCKER_ID_MAX];
    return need(json_pack(
        "{s:s, s:s, s:o, s:s, s:s, s:b, s:{s:s, s:n, s:[]}, s:b, s:b, s:b, s:{s:s}, s:b, s:{}, "
        "s:{}, s:{}}",
        "Name", name, "Id", docker_id_from_hash(name, id), "Created", docker_json_timestamp(0),
        "Scope", scope, "Driver", driver, "EnableIPv6", 0, "IPAM", "Driver", "default", "Options",
        "Config", "Internal", 0, "Attachable", str_eq(scope, "swarm"), "Ingress", 0, "ConfigFrom",
        "Network", "", "ConfigOnly", 0, "Containers", "Options", "Labels"));
}

json_t *docker_predefined_network(const char *name) {
    return network_skeleton(name, str_eq(name, "none") ? "null" : name, "local");
}

/* Adds the settings that the client sent at creation, and that Orlop only stores. */
static void restore_sent_fields(json_t *to, json_t *addresses, const char *text) {
    static const struct schema members[] = {
        {"Driver Scope", SCHEMA_TEXT, NULL},
        {"Attachable", SCHEMA_FLAG, NULL},
        {"Options AuxiliaryAddresses IPAMOptions", SCHEMA_PAIRS, NULL},
        {0}};
    json_auto_t *label = json_loads(text, 0, NULL),
                *sent = label ? schema_validate(label, members, NULL) : NULL;
    json_t *aux = json_object_get(sent, "AuxiliaryAddresses"),
           *ipam = json_object_get(sent, "IPAMOptions");
    if (ipam) create_set(json_object_get(to, "IPAM"), "Options", json_incref(ipam));
    if (aux) create_set(addresses, "AuxiliaryAddresses", json_incref(aux));
    if (sent) ensure(json_object_update_existing(to, sent) == 0);
}

static void add_container_endpoint_fields(json_t *all, const Orlop__NetworkInfo *n) {
    char id[DOCKER_ID_MAX];
    for (size_t i = 0; i < n->n_containers; i++) {
        const Orlop__NetworkContainer *in = n->containers[i];
        json_t *one = json_object_get(all, in->container);
        create_set(one, "EndpointID", json_string(docker_endpoint_id(in->task, n->name, id)));
        create_set(one, "MacAddress", json_string(""));
        if (!n->ipv6) create_set(one, "IPv6Address", json_string(""));
    }
}

json_t *docker_render_api_network(const Orlop__NetworkInfo *n) {
    json_t *j = docker_is_predefined_network(n->name)
                    ? docker_predefined_network(n->name)
                    : network_skeleton(n->name, "overlay", "swarm");
    json_t *own = docker_network(n), *labels = json_object_get(own, "Labels"),
           *addresses = need(json_pack("{s:s, s:s}", "Subnet", n->subnet, "Gateway", n->gateway));
    if (*n->ip_range) create_set(addresses, "IPRange", json_string(n->ip_range));
    restore_sent_fields(j, addresses, schema_text(labels, DOCKER_MADE));
    (void) json_object_del(labels, DOCKER_MADE);
    json_t *subnets = json_object_get(json_object_get(own, "IPAM"), "Config");
    ensure(json_array_set_new(subnets, 0, addresses) == 0);
    create_set(json_object_get(j, "IPAM"), "Config", json_incref(subnets));
    create_set(j, "EnableIPv6", json_boolean(n->ipv6));
    create_set(j, "Created", docker_json_timestamp(n->created_unix_ms));
    create_set(j, "Internal", json_boolean(n->internal));
    if (n->macvlan) {
        create_set(j, "Driver", json_string("macvlan"));
        create_set(json_object_get(j, "Options"), "parent", json_string(n->macvlan->parent));
    }
    create_set(j, "Labels", json_incref(labels));
    create_set(j, "Containers", json_incref(json_object_get(own, "Containers")));
    add_container_endpoint_fields(json_object_get(own, "Containers"), n);
    json_decref(own);
    return j;
}

json_t *docker_render_api_networks(const Orlop__NetworkListAnswer *all) {
    json_t *list = need(json_array());
    for (size_t k = 0; k < array_len(predefined); k++) {
        size_t i = 0;
        while (i < all->n_networks && !str_eq(all->networks[i]->name, predefined[k])) i++;
        if (i == all->n_networks) create_push(list, docker_predefined_network(predefined[k]));
    }
    for (size_t i = 0; i < all->n_networks; i++)
        create_push(list, docker_render_api_network(all->networks[i]));
    return list;
}
