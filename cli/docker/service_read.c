// SPDX-License-Identifier: Apache-2.0
/* Converts a Swarm service spec to a Compose file. */
#include <errno.h>
#include <stdio.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "fields.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/model/template.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "service.h"

#define TASK "TaskTemplate."
#define CONTAINER SWARM_CONTAINER

/* --- values ------------------------------------------------------------------------------------ */

static json_t *integer_to_string(const json_t *n) {
    return json_sprintf("%lld", (long long) json_integer_value(n));
}

static json_t *duration(const json_t *ns) {
    return json_sprintf("%lldus", (long long) json_integer_value(ns) / 1000);
}

/* Normalizes "nginx" to "nginx:latest", as clients send it back. A changed spelling would replace
 * the tasks. */
static json_t *normalize_image_name(const json_t *name) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    const char *text = json_string_value(name);
    bool plain = !strchr(text, '@') && !str_starts(text, "sha256:") &&
                 image_name_parse(text, &full, hex, NULL) == 0 && full;
    return json_string(plain ? image_name_short(full) : text);
}

/* LINES are in /etc/hosts format: "10.0.0.2 db db.local". */
static json_t *convert_hosts_lines(const json_t *lines) {
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(lines, i, each) {
        const char *line = json_string_value(each), *at = line + strcspn(line, " ");
        int address = (int) (at - line);
        do { /* the Compose loader reports a missing name */
            at += strspn(at, " ");
            int n = (int) strcspn(at, " ");
            create_push(out, json_sprintf("%.*s=%.*s", n, at, address, line));
            at += n;
        } while (at[strspn(at, " ")]);
    }
    return out;
}

static json_t *seccomp(const json_t *mode) {
    if (str_eq(json_string_value(mode), "default")) return json_array();
    return str_eq(json_string_value(mode), "unconfined") ? json_pack("[s]", "seccomp=unconfined")
                                                         : NULL;
}

static json_t *preferences(const json_t *list) {
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        create_push(
            out, json_pack("{s:s}", "spread",
                           schema_text(swarm_json_get_path(each, "Spread"), "SpreadDescriptor")));
    }
    return out;
}

static json_t *generic_resources(const json_t *list) {
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        const json_t *spec = swarm_json_get_path(each, "DiscreteResourceSpec");
        create_push(out,
                    json_pack("{s:{s:s, s:I}}", "discrete_resource_spec", "kind",
                              schema_text(spec, "Kind"), "value", schema_integer(spec, "Value")));
    }
    return out;
}

static json_t *force_update_annotation(const json_t *count) {
    return json_pack("{s:o}", SWARM_FORCED, integer_to_string(count));
}

static json_t *ports(const json_t *list) {
    static const char *const texts[][2] = {
        {"Protocol", "protocol"}, {"PublishMode", "mode"}, {"Name", "name"}};
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        json_t *one = need(json_pack("{s:I}", "target", schema_integer(each, "TargetPort")));
        json_int_t published = schema_integer(each, "PublishedPort");
        if (published) create_set(one, "published", json_sprintf("%lld", (long long) published));
        for (size_t k = 0; k < array_len(texts); k++)
            if (*schema_text(each, texts[k][0]))
                create_set(one, texts[k][1], json_string(schema_text(each, texts[k][0])));
        create_push(out, one);
    }
    return out;
}

/* As in Swarm, all tasks are replaced at once without Parallelism, and a failure pauses without FailureAction. */
static json_t *convert_update_config(const json_t *from) {
    static const char *const times[][2] = {{"Delay", "delay"}, {"Monitor", "monitor"}};
    const char *action = schema_text(from, "FailureAction"), *order = schema_text(from, "Order");
    json_t *out = need(json_pack("{s:I, s:f}", "parallelism", schema_integer(from, "Parallelism"),
                                 "max_failure_ratio",
                                 json_number_value(swarm_json_get_path(from, "MaxFailureRatio"))));
    create_set(out, "failure_action", json_string(*action ? action : "pause"));
    if (*order) create_set(out, "order", json_string(order));

    for (size_t i = 0; i < array_len(times); i++)
        if (schema_integer(from, times[i][0]))
            create_set(out, times[i][1], duration(swarm_json_get_path(from, times[i][0])));
    return out;
}

static json_t *accept_only_default(const json_t *v) {
    return str_eq(json_string_value(v), "default") ? json_null() : NULL;
}

static json_t *accept_only_container_runtime(const json_t *v) {
    return str_eq(json_string_value(v), "container") ? json_null() : NULL;
}

/* Detects a template that Swarm would expand, but that would reach the program unchanged here. */
static bool has_unknown_template(const char *text) {
    struct template_values values;
    size_t size = strlen(text) + 1;
    auto_free char *rest = need(mem_alloc(size));
    for (size_t i = 0; i < TEMPLATE__COUNT; i++) values.of[i] = "x";
    (void) template_expand(text, &values, rest, size);
    return strstr(rest, "{{") != NULL;
}

static json_t *copy_env_if_templates_valid(const json_t *list) {
    json_t *each;
    size_t i;
    json_array_foreach(list, i, each) {
        if (has_unknown_template(json_string_value(each))) return NULL;
    }
    return json_deep_copy(list);
}

/* Maps the member FROM to the Compose key TO, for members that fields.def lacks or converts differently. */
static const struct field {
    const char *from, *to;
    json_t *(*turn)(const json_t *value);
    const char *refusal; /* the error if TURN returns NULL */
    bool taken;          /* converted by a function below; the row only names it in errors */
} fields[] = {
    {"Labels", "deploy.labels", create_key_value_list, "a label needs a name", false},
    {CONTAINER "Image", "image", normalize_image_name, "", false},
    {CONTAINER "Labels", "labels", create_key_value_list, "a label needs a name", false},
    {CONTAINER "Args", "command", NULL, NULL, false},
    {CONTAINER "Env", "environment", copy_env_if_templates_valid,
     "templates support only .Service.Name, .Node.ID, .Node.Hostname, .Task.ID, .Task.Name and "
     ".Task.Slot",
     false},
    {CONTAINER "StopGracePeriod", "stop_grace_period", NULL, NULL, true},
    {CONTAINER "Hosts", "extra_hosts", convert_hosts_lines, "", false},
    {CONTAINER "DNSConfig.Nameservers", "dns", NULL, NULL, false},
    {CONTAINER "DNSConfig.Search", "dns_search", NULL, NULL, false},
    {CONTAINER "DNSConfig.Options", "dns_opt", NULL, NULL, false},
    {CONTAINER "Ulimits", "ulimits", create_convert_ulimits, "each limit needs Soft and Hard",
     false},
    {CONTAINER "Privileges.Seccomp.Mode", "security_opt", seccomp,
     "only \"default\" and \"unconfined\" are supported by Orlop", false},
    {CONTAINER "Isolation", NULL, accept_only_default, "only \"default\" is supported by Orlop",
     false},
    {CONTAINER "Mounts", "volumes", NULL, NULL, true},
    {CONTAINER "Secrets", "secrets", NULL, NULL, true},
    {CONTAINER "Configs", "configs", NULL, NULL, true},
    {TASK "Resources.Limits.NanoCPUs", "deploy.resources.limits.cpus", create_convert_nano_cpus, "",
     false},
    {TASK "Resources.Limits.MemoryBytes", "deploy.resources.limits.memory", integer_to_string, "",
     false},
    {TASK "Resources.Limits.Pids", "deploy.resources.limits.pids", NULL, NULL, false},
    {TASK "Resources.Reservations.NanoCPUs", "deploy.resources.reservations.cpus",
     create_convert_nano_cpus, "", false},
    {TASK "Resources.Reservations.MemoryBytes", "deploy.resources.reservations.memory",
     integer_to_string, "", false},
    {TASK "Resources.Reservations.GenericResources",
     "deploy.resources.reservations.generic_resources", generic_resources, "", false},
    {TASK "RestartPolicy.Condition", "deploy.restart_policy.condition", NULL, NULL, true},
    {TASK "RestartPolicy.Delay", "deploy.restart_policy.delay", duration, "", false},
    {TASK "RestartPolicy.MaxAttempts", "deploy.restart_policy.max_attempts", NULL, NULL, false},
    {TASK "RestartPolicy.Window", "deploy.restart_policy.window", duration, "", false},
    {TASK "Placement.Constraints", "deploy.placement.constraints", NULL, NULL, false},
    {TASK "Placement.Preferences", "deploy.placement.preferences", preferences, "", false},
    {TASK "Placement.MaxReplicas", "deploy.placement.max_replicas_per_node", NULL, NULL, false},
    {TASK "Networks", "networks", NULL, NULL, true},
    {TASK "LogDriver.Name", "logging.driver", NULL, NULL, false},
    {TASK "LogDriver.Options", "logging.options", NULL, NULL, false},
    {TASK "ForceUpdate", "annotations", force_update_annotation, "", false},
    {TASK "Runtime", NULL, accept_only_container_runtime,
     "only \"container\" is supported by Orlop", false},
    {"Mode", "deploy.replicas", NULL, NULL, true},
    {"UpdateConfig", "deploy.update_config", convert_update_config, "", false},
    {"RollbackConfig", "deploy.rollback_config", convert_update_config, "", false},
    {"EndpointSpec.Mode", "deploy.endpoint_mode", NULL, NULL, false},
    {"EndpointSpec.Ports", "ports", ports, "", false},
};

static int convert_fields(const json_t *spec, json_t *service, struct err *err) {
    for (size_t i = 0; i < array_len(fields); i++) {
        const struct field *f = &fields[i];
        const json_t *v = swarm_json_get_path(spec, f->from);
        if (f->taken || create_is_empty_value(v)) continue;
        json_t *value = f->turn ? f->turn(v) : need(json_deep_copy(v));
        if (!value) return err_say(err, -EINVAL, "%s: %s", f->from, f->refusal);
        if (f->to)
            swarm_json_set_path(service, f->to, value);
        else
            json_decref(value);
    }
    for (const struct container_field *f = container_fields; f->name; f++) {
        const json_t *v = f->swarm ? swarm_json_get_path(spec, f->swarm) : NULL;
        if (create_is_empty_value(v) || json_object_get(service, f->key)) continue;
        json_t *value = f->convert ? f->convert(v) : need(json_deep_copy(v));
        if (!value) return err_say(err, -EINVAL, "%s: invalid value", f->swarm);
        create_set(service, f->key, value);
    }
    return 0;
}

static bool key_is_at_or_below(const char *key, const char *parent) {
    return parent && str_starts(key, parent) && strchr(".[", key[strlen(parent)]);
}

static const char *api_field_for_compose_key(const char *key) {
    for (size_t i = 0; i < array_len(fields); i++)
        if (key_is_at_or_below(key, fields[i].to)) return fields[i].from;
    for (const struct container_field *f = container_fields; f->name; f++)
        if (key_is_at_or_below(key, f->key)) return f->swarm;
    return NULL;
}

/* --- fields with their own conversion ---------------------------------------------------------- */

static int convert_mode(const json_t *spec, json_t *service, struct err *err) {
    const json_t *mode = swarm_json_get_path(spec, "Mode"),
                 *job = swarm_json_get_path(mode, "ReplicatedJob");
    const char *condition =
        schema_text(swarm_json_get_path(spec, TASK "RestartPolicy"), "Condition");
    json_t *replicas = job ? swarm_json_get_path(job, "MaxConcurrent")
                           : swarm_json_get_path(mode, "Replicated.Replicas");
    bool is_job = job || swarm_json_get_path(mode, "GlobalJob");
    if (json_object_size(mode) > 1) return err_say(err, -EINVAL, "Mode: only one mode can be set");
    if (swarm_json_get_path(job, "TotalCompletions") &&
        schema_integer(job, "TotalCompletions") != (replicas ? json_integer_value(replicas) : 1))
        return err_say(
            err, -EINVAL,
            "Mode.ReplicatedJob.MaxConcurrent: Orlop always runs all TotalCompletions at once");
    swarm_json_set_path(service, "deploy.mode",
                        json_string(job                                   ? "replicated-job"
                                    : is_job                              ? "global-job"
                                    : swarm_json_get_path(mode, "Global") ? "global"
                                                                          : "replicated"));
    if (replicas) swarm_json_set_path(service, "deploy.replicas", json_incref(replicas));
    if (!*condition || str_eq(condition, "any")) condition = is_job ? "on-failure" : "any";
    swarm_json_set_path(service, "deploy.restart_policy.condition", json_string(condition));
    return 0;
}

static bool has_platform(const json_t *list, const char *names) {
    json_t *each;
    size_t i;
    json_array_foreach(list, i, each) {
        const char *os = schema_text(each, "OS"), *arch = schema_text(each, "Architecture");
        if ((!*os || str_eq(os, "linux")) && (!*arch || value_has_word(names, arch))) return true;
    }
    return false;
}

/* Platforms are alternatives, but constraints must all hold, so exclude each architecture that is
 * not listed. */
static void convert_platforms(const json_t *spec, json_t *service) {
    static const char *const machines[] = {"x86_64,amd64", "aarch64,arm64"};
    static const char path[] = "deploy.placement.constraints";
    const json_t *list = swarm_json_get_path(spec, TASK "Placement.Platforms");
    for (size_t i = 0; json_array_size(list) && i < array_len(machines); i++) {
        if (has_platform(list, machines[i])) continue;
        if (!swarm_json_get_path(service, path)) swarm_json_set_path(service, path, json_array());
        create_push(swarm_json_get_path(service, path),
                    json_sprintf("node.platform.arch != %s", strchr(machines[i], ',') + 1));
    }
}

/* KEY is "secrets" or "configs", and WORD is "Secret" or "Config". Their IDs are their names. */
static int convert_secrets_or_configs(const json_t *list, const char *key, const char *word,
                                      json_t *file, json_t *service, struct err *err) {
    auto_free char *by_id = need(mem_printf("%sID", word)),
                   *by_name = need(mem_printf("%sName", word));
    json_t *uses = need(json_array()), *all = need(json_object()), *each;
    size_t i;
    create_set(service, key, uses);
    create_set(file, key, all);
    json_array_foreach(list, i, each) {
        const json_t *as = swarm_json_get_path(each, "File");
        const char *name = schema_text(each, *schema_text(each, by_id) ? by_id : by_name),
                   *path = schema_text(as, "Name");
        if (!check_is_name(name, CHECK_RESOURCE_NAME_MAX) || !*path)
            return err_say(err, -EINVAL, CONTAINER "%ss[%zu] needs a %s and a File.Name", word, i,
                           by_id);
        const char *directory = *path == '/' ? "" : *key == 's' ? "/run/secrets/" : "/";
        json_t *one = need(json_pack("{s:s, s:o, s:s, s:s}", "source", name, "target",
                                     json_sprintf("%s%s", directory, path), "uid",
                                     *schema_text(as, "UID") ? schema_text(as, "UID") : "0", "gid",
                                     *schema_text(as, "GID") ? schema_text(as, "GID") : "0"));
        if (schema_integer(as, "Mode"))
            create_set(one, "mode",
                       json_sprintf("0%llo", (unsigned long long) schema_integer(as, "Mode")));
        create_push(uses, one);
        create_set(all, name, json_pack("{s:b, s:s}", "external", 1, "name", name));
    }
    return 0;
}

/* A service that lists no network gets a private one. */
static void convert_networks(const json_t *spec, json_t *file, json_t *service) {
    const json_t *own = swarm_json_get_path(spec, TASK "Networks"),
                 *list = json_array_size(own) ? own : swarm_json_get_path(spec, "Networks");
    json_t *endpoints = need(json_object()), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        create_set(endpoints, schema_text(each, "Target"), json_incref(each));
    }
    json_auto_t *host =
        need(json_pack("{s:s, s:o}", "NetworkMode", schema_text(json_array_get(list, 0), "Target"),
                       "EndpointsConfig", endpoints));
    create_networks(host, host, file, service);
}

static int convert_mounts(const json_t *spec, json_t *file, json_t *service, struct err *err) {
    json_auto_t *host =
        need(json_pack("{s:O?}", "Mounts", swarm_json_get_path(spec, CONTAINER "Mounts")));
    return create_convert_mounts(NULL, host, NULL, file, service, err);
}

json_t *swarm_spec_to_compose(const json_t *spec, struct err *err) {
    const json_t *grace = swarm_json_get_path(spec, CONTAINER "StopGracePeriod");
    json_t *service = need(json_object());
    json_t *file = need(json_pack("{s:{s:o}, s:{}, s:{}}", "services", schema_text(spec, "Name"),
                                  service, "volumes", "networks"));
    int r = convert_fields(spec, service, err);
    if (grace)
        swarm_json_set_path(service, "stop_grace_period", duration(grace)); /* 0 is a valid value */
    convert_networks(spec, file, service);
    convert_platforms(spec, service);
    if (!r) r = convert_mode(spec, service, err);
    if (!r) r = convert_mounts(spec, file, service, err);
    if (!r)
        r = convert_secrets_or_configs(swarm_json_get_path(spec, CONTAINER "Secrets"), "secrets",
                                       "Secret", file, service, err);
    if (!r)
        r = convert_secrets_or_configs(swarm_json_get_path(spec, CONTAINER "Configs"), "configs",
                                       "Config", file, service, err);
    if (!r) return file;
    json_decref(file);
    return NULL;
}

/* --- the app ----------------------------------------------------------------------------------- */

void swarm_app_name(const char *name, char ret[static SWARM_APP_MAX]) {
    char id[SWARM_ID_MAX];
    swarm_service_id("", name, id);
    snprintf(ret, SWARM_APP_MAX, "service-%.8s", id);
}

int swarm_spec_to_app(const json_t *spec, struct arena *a, Orlop__App **ret, json_t *warnings,
                      struct err *err) {
    const char *name = schema_text(spec, "Name");
    char app[SWARM_APP_MAX];
    if (!check_is_name(name, CHECK_NAME_MAX))
        return err_say(err, -EINVAL,
                       "Name: must be at most %d characters of [a-zA-Z0-9][a-zA-Z0-9_.-]",
                       CHECK_NAME_MAX);
    if (create_is_empty_value(swarm_json_get_path(spec, CONTAINER "Image")))
        return err_say(err, -EINVAL, CONTAINER "Image is required");
    if (json_object_get(swarm_json_get_path(spec, "Labels"), DOCKER_MADE) ||
        json_object_get(swarm_json_get_path(spec, "Labels"), SWARM_MADE) ||
        json_object_get(swarm_json_get_path(spec, "Labels"), SWARM_CREATED))
        return err_say(err, -EINVAL, "Labels: " DOCKER_MADE " and " SWARM_MADE " are reserved");
    json_t *file = swarm_spec_to_compose(spec, err);
    if (!file) return -EINVAL;
    swarm_app_name(name, app);
    const struct create_file what = {
        .file = file, .app = app, .service = name, .field_of = api_field_for_compose_key};
    int r = create_load(&what, a, ret, warnings, err);
    json_decref(file);
    if (r < 0) return r;
    swarm_store_sent_fields(*ret, spec, a);
    return check_app(*ret, err);
}

/* Sorts the keys first, because clients send objects back in any order. */
static json_t *to_compose_without_replicas(const json_t *spec) {
    auto_free char *text = need(json_dumps(spec, JSON_SORT_KEYS));
    json_t *sorted = need(json_loads(text, 0, NULL)), *file = swarm_spec_to_compose(sorted, NULL),
           *service =
               json_object_get(swarm_json_get_path(file, "services"), schema_text(spec, "Name"));
    (void) json_object_del(swarm_json_get_path(service, "deploy"), "replicas");
    json_decref(sorted);
    return file;
}

bool swarm_only_replicas_differ(const json_t *before, const json_t *after) {
    json_auto_t *a = to_compose_without_replicas(before), *b = to_compose_without_replicas(after);
    return json_equal(a, b);
}
