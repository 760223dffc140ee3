// SPDX-License-Identifier: Apache-2.0
/* Compares Compose files with the running containers. Files and variables may have changed since `docker compose
 * up`; sudo drops most variables. */
#include <strings.h>

#include "cli/compose/compose.h"
#include "cli/docker/inspect.h"
#include "describe.h"
#include "proto/base/image_name.h"
#include "proto/model/template.h"
#include "proto/validate/check_service.h"

struct compared {
    const Orlop__App *app;
    const Orlop__Service *s;
    const json_t *container, *config, *image, *volumes;
    struct strv *ret;
};

static void note_difference(const struct compared *x, const char *what, const char *which) {
    inventory_add_message(x->ret, "%s: %s%s%s", x->s->name, what, *which ? " " : "", which);
}

static bool is_same_image(const char *a, const char *b) {
    auto_free char *x = NULL, *y = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(a, &x, hex, NULL) == 0 && image_name_parse(b, &y, hex, NULL) == 0 &&
           x && y && str_eq(x, y);
}

/* HAS is false if the file uses the image's default. */
static void compare_command_or_entrypoint(const struct compared *x, const char *member,
                                          const char *what, bool has, const char **words,
                                          size_t n) {
    json_t *actual = json_object_get(x->config, member),
           *in_file = docker_json_string_array(words, n);
    const json_t *wanted = has && n ? in_file : json_object_get(x->image, member);
    if (create_is_empty_value(actual) ? has && n : !json_equal(actual, wanted))
        note_difference(x, what, "");
    json_decref(in_file);
}

static void compare_environment(const struct compared *x) {
    json_t *in_file = need(json_array()), *actual = json_object_get(x->config, "Env"), *each;
    size_t i;
    for (i = 0; i < x->s->n_environment; i++) {
        const Orlop__KeyValue *v = x->s->environment[i];
        auto_free char *pair = need(mem_printf("%s=%s", v->key, v->value));
        if (!inventory_has_string(actual, pair)) note_difference(x, "the variable", v->key);
        inventory_add_unique_string(in_file, pair);
    }
    json_array_foreach(actual, i, each) {
        const char *pair = json_string_value(each);
        if (!pair || !strchr(pair, '=') || inventory_has_string(in_file, pair) ||
            inventory_has_string(json_object_get(x->image, "Env"), pair))
            continue;
        auto_free char *name = need(mem_strndup(pair, strcspn(pair, "=")));
        note_difference(x, "the variable", name);
    }
    json_decref(in_file);
}

/* Docker Compose mounts secrets and configs from their files. */
static bool is_secret_or_config_target(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_secrets; i++)
        if (str_eq(s->secrets[i]->target, target)) return true;
    for (size_t i = 0; i < s->n_configs; i++)
        if (str_eq(s->configs[i]->target, target)) return true;
    return false;
}

/* Driver options must match, because they can point a volume at any host directory. */
static bool has_same_driver_options(const json_t *actual, const Orlop__Volume *v) {
    for (size_t i = 0; i < v->n_options; i++)
        if (!str_eq(schema_text(json_object_get(actual, "Options"), v->options[i]->key),
                    v->options[i]->value))
            return false;
    return true;
}

static bool is_same_mount(const struct compared *x, const json_t *actual, const Orlop__Mount *m) {
    char name[TEMPLATE_VOLUME_MAX];
    const char *target = schema_text(actual, "Destination"), *volume = schema_text(actual, "Name");
    if (m && !m->read_only && json_is_false(json_object_get(actual, "RW"))) return false;
    if (str_eq(schema_text(actual, "Type"), "bind"))
        return m ? m->kind == ORLOP__MOUNT__KIND__BIND &&
                       str_eq(m->source, schema_text(actual, "Source"))
                 : is_secret_or_config_target(x->s, target);
    if (!str_eq(schema_text(actual, "Type"), "volume"))
        return !m || m->kind != ORLOP__MOUNT__KIND__BIND;
    if (m && m->kind != ORLOP__MOUNT__KIND__VOLUME) return false;
    if (!m && !inventory_image_volume(x->image, target)) return false;
    const Orlop__Volume *v = m ? inventory_volume_in(x->app, m->source) : NULL;
    uint32_t slot = (uint32_t) schema_integer(x->container, "Slot");
    return v ? str_eq(template_volume(v->name, x->s->name, slot, name), volume) &&
                   has_same_driver_options(json_object_get(x->volumes, volume), v)
             : inventory_is_anonymous_volume(volume);
}

static void compare_mounts(const struct compared *x) {
    json_t *seen = need(json_array()), *each;
    size_t i;
    json_array_foreach(json_object_get(x->container, "Mounts"), i, each) {
        const char *target = schema_text(each, "Destination");
        const Orlop__Mount *m = inventory_mount_in(x->s, target);
        if (m) inventory_add_unique_string(seen, m->target);
        if (!is_same_mount(x, each, m)) note_difference(x, "the mount at", target);
    }
    for (i = 0; i < x->s->n_mounts; i++) {
        const Orlop__Mount *m = x->s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__TMPFS && !inventory_has_string(seen, m->target))
            note_difference(x, "the mount at", m->target);
    }
    json_decref(seen);
}

/* Reports the strings that are in only one of the lists. Takes ownership of both. */
static void compare_lists(const struct compared *x, const char *what, json_t *a, json_t *b) {
    json_t *each;
    size_t i;
    json_array_foreach(a, i, each) {
        if (!inventory_has_string(b, json_string_value(each)))
            note_difference(x, what, json_string_value(each));
    }
    json_array_foreach(b, i, each) {
        if (!inventory_has_string(a, json_string_value(each)))
            note_difference(x, what, json_string_value(each));
    }
    json_decref(a);
    json_decref(b);
}

static json_t *port_text(const char *address, uint32_t published, const char *target) {
    bool any = !*address || str_eq(address, "0.0.0.0");
    return json_sprintf("%s%s%u:%s", any ? "" : address, any ? "" : ":", published, target);
}

/* Compares fixed ports only, not those assigned dynamically or from a range. */
static void compare_ports(const struct compared *x) {
    json_t *actual = need(json_array()), *in_file = need(json_array()), *list, *each;
    const char *target;
    size_t i;
    uint32_t published;
    json_object_foreach(swarm_json_get_path(x->container, "HostConfig.PortBindings"), target,
                        list) {
        json_array_foreach(list, i, each) {
            if (str_to_u32(schema_text(each, "HostPort"), UINT16_MAX, &published) == 0 && published)
                create_push(actual, port_text(schema_text(each, "HostIp"), published, target));
        }
    }
    for (i = 0; i < x->s->n_ports; i++) {
        const Orlop__Port *p = x->s->ports[i];
        auto_free char *to = need(mem_printf("%u/%s", p->target, docker_protocol(p->protocol)));
        if (p->published && !p->first)
            create_push(in_file, port_text(p->host_ip, p->published, to));
    }
    compare_lists(x, "the port", actual, in_file);
}

static void compare_networks(const struct compared *x) {
    json_t *actual = need(json_array()), *in_file = need(json_array()), *each;
    const char *name;
    json_object_foreach(swarm_json_get_path(x->container, "NetworkSettings.Networks"), name, each) {
        if (!str_eq(name, x->s->network_mode)) inventory_add_unique_string(actual, name);
    }
    for (size_t i = 0; i < x->s->n_networks; i++)
        for (size_t k = 0; k < x->app->n_networks; k++)
            if (str_eq(x->app->networks[k]->key, x->s->networks[i]->network))
                inventory_add_unique_string(in_file,
                                            str_eq(x->app->networks[k]->key, COMPOSE_BRIDGE)
                                                ? "bridge"
                                                : x->app->networks[k]->name);
    compare_lists(x, "the network", actual, in_file);
}

/* --- privileges: a container may be able to modify its own Compose file ------------------------- */

/* Searches LIST's strings, or the MEMBER of its objects, ignoring case and a CAP_ prefix. */
static bool list_contains_ignoring_case(const json_t *list, const char *member, const char *text) {
    json_t *each;
    size_t i;
    json_array_foreach(list, i, each) {
        const char *word = member ? schema_text(each, member) : json_string_value(each);
        if (word && strcasecmp(word + (str_starts(word, "CAP_") ? 4 : 0), text) == 0) return true;
    }
    return false;
}

/* Returns the value after "KEY=" or "KEY:" in SecurityOpt, or "". */
static const char *security_option(const json_t *host, const char *key) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(host, "SecurityOpt"), i, each) {
        const char *text = json_string_value(each);
        if (text && str_starts(text, key) && text[strlen(key)]) return text + strlen(key) + 1;
    }
    return "";
}

static bool has_device_cgroup_rule(const json_t *host, const Orlop__DeviceRule *r) {
    char major[24] = "*", minor[24] = "*";
    if (r->major >= 0) snprintf(major, sizeof major, "%lld", (long long) r->major);
    if (r->minor >= 0) snprintf(minor, sizeof minor, "%lld", (long long) r->minor);
    auto_free char *text = need(mem_printf("%s %s:%s %s", r->type, major, minor, r->access));
    return list_contains_ignoring_case(json_object_get(host, "DeviceCgroupRules"), NULL, text);
}

static void drop_privileges_docker_grants(const json_t *host, Orlop__Service *s) {
    while (s->n_cap_add && list_contains_ignoring_case(json_object_get(host, "CapAdd"), NULL,
                                                       s->cap_add[s->n_cap_add - 1]))
        s->n_cap_add--;
    while (s->n_devices &&
           list_contains_ignoring_case(json_object_get(host, "Devices"), "PathOnHost",
                                       s->devices[s->n_devices - 1]->source))
        s->n_devices--;
    while (s->n_device_rules &&
           has_device_cgroup_rule(host, s->device_rules[s->n_device_rules - 1]))
        s->n_device_rules--;
    if (json_array_size(json_object_get(host, "DeviceRequests"))) s->n_device_requests = 0;
    if (list_contains_ignoring_case(json_object_get(host, "Ulimits"), "Name", "rtprio"))
        s->n_ulimits = 0;
}

/* Removes the privileges that Docker's container already has, and reports any host access that
 * remains. A privilege that this function does not know is thus reported by default. */
static void compare_privileges(const struct compared *x) {
    const json_t *host = json_object_get(x->container, "HostConfig");
    const char *seccomp = security_option(host, "seccomp");
    Orlop__Service rest = *x->s;
    if (schema_flag(host, "Privileged")) return;
    rest.n_mounts = 0;     /* see compare_mounts() */
    rest.resources = NULL; /* limits grant no access */
    drop_privileges_docker_grants(host, &rest);
    if (str_eq(rest.pid_mode, schema_text(host, "PidMode"))) rest.pid_mode = "";
    if (str_eq(rest.ipc_mode, schema_text(host, "IpcMode"))) rest.ipc_mode = "";
    if (str_eq(rest.network_mode, schema_text(host, "NetworkMode"))) rest.network_mode = "";
    if (str_eq(rest.apparmor, security_option(host, "apparmor"))) rest.apparmor = "";
    if (str_eq(schema_text(host, "UTSMode"), "host")) rest.host_uts = false;
    if (str_eq(schema_text(host, "CgroupnsMode"), "host")) rest.host_cgroup = false;
    if (str_eq(seccomp, "unconfined")) rest.seccomp_unconfined = false;
    if (*seccomp) rest.seccomp_profile = NULL;
    const json_t *masked = json_object_get(host, "MaskedPaths");
    if (json_is_array(masked) && !json_array_size(masked)) rest.system_paths_unconfined = false;
    if (rest.oom_score_adj >= schema_integer(host, "OomScoreAdj")) rest.oom_score_adj = 0;
    if (rest.logging &&
        str_eq(rest.logging->driver, inventory_string_at_path(host, "LogConfig.Type")))
        rest.logging = NULL;
    if (check_opens_node(&rest)) note_difference(x, "only the file has", check_opens_node(&rest));
}

static bool is_depended_on(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_depends_on; k++)
            if (str_eq(app->services[i]->depends_on[k]->service, name)) return true;
    return false;
}

/* This service has no container to compare with, but will start as a dependency. A volume or
 * network that Docker lacks could belong to another Orlop app. */
static void check_absent_dependency(const struct compared *x, const json_t *found) {
    const char *what = check_opens_node(x->s);
    for (size_t i = 0; !what && i < x->s->n_mounts; i++) {
        const Orlop__Volume *v = inventory_volume_in(x->app, x->s->mounts[i]->source);
        if (v && v->n_options) what = "driver_opts of a volume";
        if (v && !json_object_get(json_object_get(found, "Volumes"), v->name))
            note_difference(x, "only the file has the volume", v->name);
    }
    for (size_t i = 0; i < x->s->n_networks; i++)
        for (size_t k = 0; k < x->app->n_networks; k++) {
            const Orlop__Network *n = x->app->networks[k];
            if (str_eq(n->key, x->s->networks[i]->network) &&
                !json_object_get(json_object_get(found, "Networks"), n->name))
                note_difference(x, "only the file has the network", n->name);
        }
    if (what) note_difference(x, "only the file has", what);
}

static bool has_bind(const json_t *container, const char *source, const char *target) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(container, "Mounts"), i, each) {
        if (str_eq(schema_text(each, "Type"), "bind") &&
            str_eq(schema_text(each, "Source"), source) &&
            str_eq(schema_text(each, "Destination"), target))
            return true;
    }
    return false;
}

/* Root reads the source files, so each must already be mounted in the container. Docker Compose
 * does not support external secrets or configs. */
static void compare_secret_or_config_files(const struct compared *x, const json_t *declared,
                                           Orlop__ContentUse *const *uses, size_t n) {
    for (size_t i = 0; i < n; i++) {
        const json_t *definition = json_object_get(declared, uses[i]->source);
        const char *file = schema_text(definition, "file");
        if (!definition || schema_flag(definition, "external") ||
            (*file && !has_bind(x->container, file, uses[i]->target)))
            note_difference(x, "the mount at", uses[i]->target);
    }
}

void describe_secret_config_differences(const json_t *found, const Orlop__App *app,
                                        const json_t *model, struct strv *ret) {
    for (size_t i = 0; !schema_flag(found, "Stack") && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const struct compared x = {
            .s = s, .container = inventory_first_container(found, s->name), .ret = ret};
        if (!x.container && !is_depended_on(app, s->name)) continue;
        compare_secret_or_config_files(&x, json_object_get(model, "secrets"), s->secrets,
                                       s->n_secrets);
        compare_secret_or_config_files(&x, json_object_get(model, "configs"), s->configs,
                                       s->n_configs);
    }
}

/* --- the whole app ------------------------------------------------------------------------------ */

static void compare_container(const struct compared *x, bool of_stack) {
    const Orlop__Service *s = x->s;
    const char *user = schema_text(x->config, "User");
    if (!is_same_image(s->image, schema_text(x->config, "Image")))
        note_difference(x, "the image", "");
    compare_command_or_entrypoint(x, "Entrypoint", "the entrypoint", s->has_entrypoint,
                                  s->entrypoint, s->n_entrypoint);
    compare_command_or_entrypoint(x, "Cmd", "the command", s->has_command, s->command,
                                  s->n_command);
    if (!str_eq(user, s->user) && (*s->user || !str_eq(user, schema_text(x->image, "User"))))
        note_difference(x, "the user", "");
    compare_environment(x);
    compare_mounts(x);
    if (of_stack) return; /* Swarm keeps the rest in the service spec */
    compare_ports(x);
    compare_networks(x);
    compare_privileges(x);
}

void describe_differences(const json_t *found, const Orlop__App *app, struct strv *ret) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        const struct compared x = {.app = app,
                                   .s = inventory_service_in(app, schema_text(each, "Service")),
                                   .container = each,
                                   .config = json_object_get(each, "Config"),
                                   .image = inventory_image_config(found, each),
                                   .volumes = json_object_get(found, "Volumes"),
                                   .ret = ret};
        if (x.s) compare_container(&x, schema_flag(found, "Stack"));
        if (!x.s) inventory_add_message(ret, "%s: the whole service", schema_text(each, "Service"));
    }
    for (i = 0; !schema_flag(found, "Stack") && i < app->n_services; i++)
        if (!inventory_first_container(found, app->services[i]->name) &&
            is_depended_on(app, app->services[i]->name))
            check_absent_dependency(
                &(struct compared){.app = app, .s = app->services[i], .ret = ret}, found);
}
