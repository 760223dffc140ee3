// SPDX-License-Identifier: Apache-2.0
/* Renders a service spec as the inverse of service_read.c, because clients send it back with their changes. */
#include <openssl/evp.h>
#include <stdio.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "fields.h"
#include "proto/base/mem.h"
#include "service.h"

bool swarm_is_api_created(Orlop__KeyValue *const *service_labels, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(service_labels[i]->key, SWARM_MADE)) return true;
    return false;
}

void swarm_service_id(const char *app, const char *service, char ret[static SWARM_ID_MAX]) {
    auto_free char *both = need(mem_printf("%s/%s", app, service));
    unsigned char sum[EVP_MAX_MD_SIZE];
    ensure(EVP_Digest(both, strlen(both), sum, NULL, EVP_sha256(), NULL) == 1);
    for (size_t i = 0; i < SWARM_ID_MAX - 1; i++) ret[i] = "0123456789abcdef"[sum[i] & 15];
    ret[SWARM_ID_MAX - 1] = '\0';
}

/* Takes ownership of VALUE. Docker also omits empty values. */
static void set_unless_empty(json_t *to, const char *key, json_t *value) {
    if (create_is_empty_value(need(value)))
        json_decref(value);
    else
        create_set(to, key, value);
}

static json_t *number(uint64_t n) {
    return json_integer((json_int_t) n);
}

static json_t *nanoseconds(uint64_t ms) {
    return number(ms * 1000000);
}

/* --- ContainerSpec ----------------------------------------------------------------------------- */

static void add_volume_source_and_options(json_t *mount, const Orlop__App *app, const char *key) {
    json_t *options = json_object_get(mount, "VolumeOptions");
    for (size_t i = 0; i < app->n_volumes; i++) {
        const Orlop__Volume *v = app->volumes[i];
        if (!str_eq(v->key, key)) continue;
        json_t *more = docker_json_string_map(v->options, v->n_options),
               *driver = need(json_object());
        if (v->size_bytes)
            create_set(more, "size", json_sprintf("%lu", (unsigned long) v->size_bytes));
        set_unless_empty(driver, "Options", more);
        set_unless_empty(options, "DriverConfig", driver);
        set_unless_empty(options, "Labels", docker_json_string_map(v->labels, v->n_labels));
        create_set(mount, "Source", json_string(v->name));
    }
    if (!schema_flag(options, "NoCopy")) (void) json_object_del(options, "NoCopy");
    if (!*schema_text(options, "Subpath")) (void) json_object_del(options, "Subpath");
    if (create_is_empty_value(options)) (void) json_object_del(mount, "VolumeOptions");
}

static json_t *mounts(const Orlop__App *app, const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_mounts; i++) {
        json_t *one = docker_render_mount(s->mounts[i], s->mounts[i]->source);
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            add_volume_source_and_options(one, app, s->mounts[i]->source);
        create_push(list, one);
    }
    return list;
}

static json_t *render_secrets_or_configs(const Orlop__App *app, const Orlop__Service *s,
                                         bool config) {
    Orlop__ContentUse *const *uses = config ? s->configs : s->secrets;
    Orlop__Content *const *all = config ? app->configs : app->secrets;
    json_t *list = need(json_array());
    for (size_t i = 0; i < (config ? s->n_configs : s->n_secrets); i++) {
        const Orlop__ContentUse *u = uses[i];
        const char *name = u->source, *path = u->target;
        for (size_t k = 0; k < (config ? app->n_configs : app->n_secrets); k++)
            if (str_eq(all[k]->name, u->source) && *all[k]->external) name = all[k]->external;
        if (!config && str_starts(path, "/run/secrets/")) path += strlen("/run/secrets/");
        create_push(list, json_pack("{s:s, s:s, s:{s:s, s:o, s:o, s:i}}",
                                    config ? "ConfigID" : "SecretID", name,
                                    config ? "ConfigName" : "SecretName", name, "File", "Name",
                                    path, "UID", json_sprintf("%u", u->uid), "GID",
                                    json_sprintf("%u", u->gid), "Mode", (int) u->mode));
    }
    return list;
}

static json_t *hosts(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_extra_hosts; i++)
        create_push(list, json_sprintf("%s %s", s->extra_hosts[i]->value, s->extra_hosts[i]->key));
    return list;
}

/* FIELDS is the docker_render_config_fields output for S. */
static json_t *render_container_spec(const Orlop__App *app, const Orlop__Service *s,
                                     const json_t *fields) {
    json_t *j = need(json_object()), *dns = need(json_object()), *privileges = need(json_object());
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->swarm)
            set_unless_empty(j, f->swarm + strlen(SWARM_CONTAINER),
                             json_pack("O?", json_object_get(fields, f->name)));
    if (s->has_stop_grace) create_set(j, "StopGracePeriod", nanoseconds(s->stop_grace_ms));
    set_unless_empty(dns, "Nameservers", docker_json_string_array(s->dns, s->n_dns));
    set_unless_empty(dns, "Search", docker_json_string_array(s->dns_search, s->n_dns_search));
    set_unless_empty(dns, "Options", docker_json_string_array(s->dns_options, s->n_dns_options));
    set_unless_empty(j, "DNSConfig", dns);
    set_unless_empty(privileges, "NoNewPrivileges",
                     json_boolean(!s->new_privileges && !s->privileged));
    if (s->seccomp_unconfined)
        set_unless_empty(privileges, "Seccomp", json_pack("{s:s}", "Mode", "unconfined"));
    set_unless_empty(j, "Privileges", privileges);
    set_unless_empty(j, "Labels", docker_json_string_map(s->labels, s->n_labels));
    set_unless_empty(j, "Isolation", json_string("default"));
    set_unless_empty(j, "Hosts", hosts(s));
    set_unless_empty(j, "Mounts", mounts(app, s));
    set_unless_empty(j, "Secrets", render_secrets_or_configs(app, s, false));
    set_unless_empty(j, "Configs", render_secrets_or_configs(app, s, true));
    return j;
}

/* --- TaskTemplate ------------------------------------------------------------------------------ */

/* A reservation of devices has one request for each device. */
static json_t *generic_resources(const Orlop__Service *s) {
    json_auto_t *counts = need(json_object());
    json_t *list = need(json_array()), *count;
    const char *kind;
    for (size_t i = 0; i < s->n_device_requests; i++) {
        kind = s->device_requests[i]->resource;
        if (*kind) create_set(counts, kind, json_integer(schema_integer(counts, kind) + 1));
    }
    for (size_t i = 0; i < s->n_generic_resources; i++)
        create_set(counts, s->generic_resources[i]->kind, number(s->generic_resources[i]->count));
    json_object_foreach(counts, kind, count) {
        create_push(list, json_pack("{s:{s:s, s:O}}", "DiscreteResourceSpec", "Kind", kind, "Value",
                                    count));
    }
    return list;
}

static json_t *resources(const Orlop__Service *s) {
    const Orlop__Resources *r = s->resources;
    json_t *j = need(json_object()), *limits = need(json_object()), *reserved = need(json_object());
    if (r) {
        set_unless_empty(limits, "NanoCPUs", number(r->cpu_limit_millis * 1000000));
        set_unless_empty(limits, "MemoryBytes", number(r->memory_limit_bytes));
        set_unless_empty(limits, "Pids", number(r->pids_limit));
        set_unless_empty(reserved, "NanoCPUs", number(r->cpu_reservation_millis * 1000000));
        set_unless_empty(reserved, "MemoryBytes", number(r->memory_reservation_bytes));
    }
    set_unless_empty(reserved, "GenericResources", generic_resources(s));
    set_unless_empty(j, "Limits", limits);
    set_unless_empty(j, "Reservations", reserved);
    return j;
}

static json_t *render_restart_policy(const Orlop__RestartPolicy *r) {
    static const char *const words[] = {"none", "none", "any", "on-failure", "any"};
    json_t *j =
        need(json_pack("{s:s}", "Condition",
                       words[r && (size_t) r->condition < array_len(words) ? r->condition : 0]));
    if (!r) return j;
    set_unless_empty(j, "Delay", nanoseconds(r->delay_ms));
    set_unless_empty(j, "Window", nanoseconds(r->window_ms));
    set_unless_empty(j, "MaxAttempts", number(r->max_attempts));
    return j;
}

static json_t *placement(const Orlop__Placement *p) {
    json_t *j = need(json_object());
    if (!p) return j;
    json_t *preferences = need(json_array());
    for (size_t i = 0; i < p->n_spread; i++)
        create_push(preferences,
                    json_pack("{s:{s:s}}", "Spread", "SpreadDescriptor", p->spread[i]));
    set_unless_empty(j, "Constraints", docker_json_string_array(p->constraints, p->n_constraints));
    set_unless_empty(j, "Preferences", preferences);
    set_unless_empty(j, "MaxReplicas", number(p->max_replicas_per_node));
    return j;
}

/* Omits the implicit network of a service that listed none. */
static json_t *networks(const Orlop__App *app, const Orlop__Service *s, bool api_created) {
    json_t *list = need(json_array());
    if (*s->network_mode) create_push(list, json_pack("{s:s}", "Target", s->network_mode));
    for (size_t i = 0; i < s->n_networks; i++)
        for (size_t k = 0; k < app->n_networks; k++) {
            const Orlop__Network *n = app->networks[k];
            if (!str_eq(n->key, s->networks[i]->network) ||
                (api_created && !n->external && s->n_networks == 1 && !s->networks[i]->n_aliases))
                continue;
            json_t *one = need(json_pack("{s:s}", "Target", api_created ? n->key : n->name));
            set_unless_empty(
                one, "Aliases",
                docker_json_string_array(s->networks[i]->aliases, s->networks[i]->n_aliases));
            create_push(list, one);
        }
    return list;
}

static uint64_t force_update_count(const Orlop__Service *s) {
    uint64_t n = 0;
    for (size_t i = 0; i < s->n_annotations; i++)
        if (str_eq(s->annotations[i]->key, SWARM_FORCED))
            (void) str_to_u64(s->annotations[i]->value, INT64_MAX, &n);
    return n;
}

static json_t *render_task_template(const Orlop__App *app, const Orlop__Service *s,
                                    bool api_created) {
    static const Orlop__TaskInfo no_task = ORLOP__TASK_INFO__INIT;
    const struct docker_related around = {.app = app};
    json_auto_t *fields = docker_render_config_fields(F_CONFIG | F_HOST, &no_task, s, &around);
    json_t *j = need(json_pack("{s:o, s:o, s:o, s:o, s:o, s:s}", "ContainerSpec",
                               render_container_spec(app, s, fields), "Resources", resources(s),
                               "RestartPolicy", render_restart_policy(s->restart), "Placement",
                               placement(s->placement), "ForceUpdate",
                               number(force_update_count(s)), "Runtime", "container"));
    set_unless_empty(j, "Networks", networks(app, s, api_created));
    if (s->logging)
        set_unless_empty(
            j, "LogDriver",
            json_pack("{s:s, s:O}", "Name", s->logging->driver, "Options",
                      json_object_get(json_object_get(fields, "LogConfig"), "Config")));
    return j;
}

/* --- the rest ---------------------------------------------------------------------------------- */

static json_t *mode(const Orlop__Service *s) {
    if (s->mode == ORLOP__SERVICE__MODE__GLOBAL) return json_pack("{s:{}}", "Global");
    if (s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB) return json_pack("{s:{}}", "GlobalJob");
    if (s->mode == ORLOP__SERVICE__MODE__REPLICATED_JOB)
        return json_pack("{s:{s:i, s:i}}", "ReplicatedJob", "MaxConcurrent", (int) s->replicas,
                         "TotalCompletions", (int) s->replicas);
    return json_pack("{s:{s:i}}", "Replicated", "Replicas", (int) s->replicas);
}

static json_t *render_update_config(const Orlop__UpdateConfig *u) {
    static const char *const actions[] = {"pause", "continue", "rollback"};
    if (!u) return json_null();

    /* Docker has no word for Orlop's default, and either of its two would be sent back as the user's choice. */
    const char *order = u->start_first ? "start-first" : u->stop_first ? "stop-first" : "";
    return json_pack(
        "{s:i, s:o, s:s, s:o, s:f, s:s}", "Parallelism", (int) u->parallelism, "Delay",
        nanoseconds(u->delay_ms), "FailureAction",
        actions[(size_t) u->failure_action < array_len(actions) ? u->failure_action : 0], "Monitor",
        nanoseconds(u->monitor_ms), "MaxFailureRatio", u->max_failure_permille / 1000.0, "Order",
        order);
}

static json_t *endpoint(const Orlop__Service *s) {
    json_t *j = need(json_pack("{s:s}", "Mode", s->no_vip ? "dnsrr" : "vip")),
           *ports = need(json_array());
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *p = s->ports[i];
        create_push(ports,
                    json_pack("{s:s, s:i, s:i, s:s}", "Protocol",
                              p->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp",
                              "TargetPort", (int) p->target, "PublishedPort", (int) p->published,
                              "PublishMode", p->host ? "host" : "ingress"));
    }
    set_unless_empty(j, "Ports", ports);
    return j;
}

json_t *swarm_render_spec(const Orlop__App *app, const Orlop__Service *s) {
    bool api_created = swarm_is_api_created(s->service_labels, s->n_service_labels);
    json_t *labels = docker_json_string_map(s->service_labels, s->n_service_labels);
    (void) json_object_del(labels, SWARM_MADE);
    (void) json_object_del(labels, SWARM_CREATED);
    if (!api_created) create_set(labels, SWARM_STACK, json_string(app->name));
    json_t *j = need(
        json_pack("{s:o, s:o, s:o, s:o, s:o}", "Name",
                  api_created ? json_string(s->name) : json_sprintf("%s_%s", app->name, s->name),
                  "Labels", labels, "TaskTemplate", render_task_template(app, s, api_created),
                  "Mode", mode(s), "EndpointSpec", endpoint(s)));
    set_unless_empty(j, "UpdateConfig", render_update_config(s->update));
    set_unless_empty(j, "RollbackConfig", render_update_config(s->rollback));
    swarm_restore_sent_fields(j, s);
    return j;
}
