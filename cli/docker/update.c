// SPDX-License-Identifier: Apache-2.0
#include "update.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "fields.h"
#include "proto/base/mem.h"

const struct schema docker_connect_schema[] = {
    {"Container", SCHEMA_TEXT, NULL},
    {"EndpointConfig", SCHEMA_OBJECT, create_endpoint_schema},
    {0}};
const struct schema docker_disconnect_schema[] = {
    {"Container", SCHEMA_TEXT, NULL}, {"Force", SCHEMA_FLAG, NULL}, {0}};

/* Converts BODY as a create request with APP's names and image. Takes ownership of BODY. */
static int convert_as_create(const Orlop__App *app, json_t *body, struct arena *a, Orlop__App **ret,
                             struct err *err) {
    const struct docker_create_options options = {.container = app->services[0]->name,
                                                  .app = app->name};
    json_auto_t *warnings = need(json_array());
    create_set(need(body), "Image", json_string(app->services[0]->image));
    int r = docker_create_request_to_app(body, &options, a, ret, warnings, err);
    json_decref(body);
    return r;
}

/* NanoCpus and CpuQuota are mutually exclusive. The one that FROM sets replaces the other. */
static void merge_cpu_limit(json_t *to, const json_t *from) {
    static const char *const keys[] = {"NanoCpus", "CpuQuota", "CpuPeriod"};
    if (schema_integer(from, "CpuQuota")) (void) json_object_del(to, "NanoCpus");
    if (schema_integer(from, "NanoCpus")) (void) json_object_del(to, "CpuQuota");
    if (schema_integer(from, "NanoCpus")) (void) json_object_del(to, "CpuPeriod");
    for (size_t i = 0; i < array_len(keys); i++)
        if (schema_integer(from, keys[i]))
            create_set(to, keys[i], json_integer(schema_integer(from, keys[i])));
}

int docker_update_limits(Orlop__App *app, json_t *body, struct arena *a, struct err *err) {
    Orlop__Service *s = app->services[0];
    Orlop__App *made = NULL;
    json_t *host = docker_render_config_fields(F_LIMIT, NULL, s, NULL),
           *sent = docker_load_sent_host_config(s), *v;
    const char *key;
    merge_cpu_limit(host, sent);
    merge_cpu_limit(host, body);
    if (sent) merge_cpu_limit(sent, body);
    if (sent) docker_store_sent_host_config(s, sent, a);
    json_decref(sent);
    json_object_foreach(body, key, v) {
        if (!create_is_empty_value(v)) create_set(host, key, json_incref(v));
    }
    int r = convert_as_create(app, json_pack("{s:o}", "HostConfig", host), a, &made, err);
    if (r < 0) return r;
    s->resources = made->services[0]->resources;
    if (*schema_text(json_object_get(body, "RestartPolicy"), "Name"))
        s->restart = made->services[0]->restart;
    if (app->remove_ended && s->restart &&
        s->restart->condition > ORLOP__RESTART_POLICY__CONDITION__NO)
        return err_say(err, -EEXIST,
                       "Restart policy cannot be updated because AutoRemove is enabled");
    return 0;
}

static Orlop__Network **find_network(Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_networks; i++)
        if (str_eq(app->networks[i]->name, name)) return &app->networks[i];
    return NULL;
}

static void *copy_with_extra_slot(struct arena *a, const void *list, size_t n) {
    void *more = need(arena_alloc(a, (n + 1) * sizeof(void *)));
    return n ? memcpy(more, list, n * sizeof(void *)) : more;
}

static bool has_interface(const Orlop__Service *s, const char *name) {
    for (size_t i = 0; i < s->n_networks; i++)
        if (str_eq(s->networks[i]->interface_name, name)) return true;
    return false;
}

/* An existing interface must keep its name when other networks are connected or disconnected. */
static void pin_interface_names(Orlop__Service *s, struct arena *a) {
    char name[16];
    for (size_t i = 0; i < s->n_networks; i++)
        for (unsigned k = 0; !*s->networks[i]->interface_name; k++) {
            snprintf(name, sizeof name, "eth%u", k);
            if (!has_interface(s, name))
                s->networks[i]->interface_name = need(arena_strdup(a, name));
        }
}

int docker_update_connect(Orlop__App *app, const char *network, json_t *endpoint, struct arena *a,
                          struct err *err) {
    Orlop__Service *s = app->services[0];
    Orlop__App *made = NULL;
    if (*s->network_mode && !str_eq(s->network_mode, "none"))
        return err_say(err, -EINVAL, "container %s has network mode %s and cannot join a network",
                       s->container_name, s->network_mode);
    if (find_network(app, network))
        return err_say(err, -EEXIST, "endpoint with name %s already exists in network %s",
                       s->container_name, network);
    if (!str_is_utf8(network, strlen(network)))
        return err_say(err, -ENOENT, "invalid network name");
    int r =
        convert_as_create(app,
                          json_pack("{s:{s:s}, s:{s:{s:O?}}}", "HostConfig", "NetworkMode", network,
                                    "NetworkingConfig", "EndpointsConfig", network, endpoint),
                          a, &made, err);
    if (r < 0) return r;
    if (!made->n_networks)
        return err_say(err, -EINVAL, "cannot connect a container to network %s", network);
    app->networks = copy_with_extra_slot(a, app->networks, app->n_networks);
    app->networks[app->n_networks++] = made->networks[0];
    s->networks = copy_with_extra_slot(a, s->networks, s->n_networks);
    s->networks[s->n_networks++] = made->services[0]->networks[0];
    s->network_mode = made->services[0]->network_mode;
    for (size_t i = 0; i < made->services[0]->n_external_links; i++) {
        const Orlop__KeyValue *link = made->services[0]->external_links[i];
        size_t k = 0;
        while (k < s->n_external_links && !str_eq(s->external_links[k]->key, link->key)) k++;
        if (k < s->n_external_links)
            s->external_links[k]->value = link->value;
        else
            create_add_pair(&s->external_links, &s->n_external_links, link->key, link->value, a);
    }
    docker_store_driver_opts(s, made->networks[0]->key, endpoint, a);
    pin_interface_names(s, a);
    return 0;
}

int docker_update_disconnect(Orlop__App *app, const char *network, struct arena *a,
                             struct err *err) {
    Orlop__Service *s = app->services[0];
    Orlop__Network **at = find_network(app, network);
    size_t n = 0;
    if (!at)
        return err_say(err, -EINVAL, "container %s is not connected to network %s",
                       s->container_name, network);
    pin_interface_names(s, a);
    for (size_t i = 0; i < s->n_networks; i++)
        if (!str_eq(s->networks[i]->network, (*at)->key)) s->networks[n++] = s->networks[i];
    s->n_networks = n;
    docker_store_driver_opts(s, (*at)->key, NULL, a);
    *at = app->networks[--app->n_networks];
    if (!n) s->network_mode = need(arena_strdup(a, "none"));
    return 0;
}

int docker_update_unlink(Orlop__App *app, const char *alias, struct err *err) {
    Orlop__Service *s = app->services[0];
    for (size_t i = 0; i < s->n_external_links; i++) {
        if (!str_eq(s->external_links[i]->key, alias)) continue;
        s->external_links[i] = s->external_links[--s->n_external_links];
        return 0;
    }
    return err_say(err, -ENOENT, "container %s has no link %.64s", s->container_name, alias);
}
