// SPDX-License-Identifier: Apache-2.0
/* Strips the settings added by Docker and the image, converts each container or service with cli/docker, and merges
 * the resulting Compose files. */
#include "describe.h"

#include <errno.h>

#include "cli/docker/create.h"
#include "proto/model/shared_ns.h"
#include "proto/validate/check.h"

enum { SHORT_ID = 12, DEFAULT_SHM_BYTES = 64 << 20 };

static void delete_key(json_t *from, const char *key) {
    (void) json_object_del(from, key);
}

static void drop_labels(json_t *labels, const char *prefix, const json_t *of_image) {
    json_t *each;
    const char *key;
    void *next;
    json_object_foreach_safe(labels, next, key, each) {
        if (str_starts(key, prefix) || json_equal(each, json_object_get(of_image, key)))
            delete_key(labels, key);
    }
}

static void remove_strings_from_list(json_t *list, const json_t *texts) {
    for (size_t i = json_array_size(list); i-- > 0;) {
        const char *text = json_string_value(json_array_get(list, i));
        if (text && inventory_has_string(texts, text)) (void) json_array_remove(list, i);
    }
}

/* The running image is copied from Docker. A registry digest would not resolve to that copy, so the
 * service refers to it by name. */
static void set_image_name(const json_t *found, const char *key, json_t *service) {
    const char *image = schema_text(service, "image");
    if (!inventory_first_container(found, key)) return;
    if (str_starts(image, "sha256:") || inventory_is_anonymous_volume(image))
        create_set(service, "image", json_sprintf("%s-%s", schema_text(found, "Name"), key));
    else
        create_set(service, "image", json_stringn(image, strcspn(image, "@")));
}

/* --- a container ------------------------------------------------------------------------------- */

static bool is_short_id(const json_t *container, const char *text) {
    return strlen(text) == SHORT_ID && str_starts(schema_text(container, "Id"), text);
}

static void strip_inherited_config(json_t *config, const json_t *container, const json_t *image) {
    static const char *const inherited[] = {
        "User", "WorkingDir", "StopSignal", "Healthcheck", "Entrypoint", "ExposedPorts", "Volumes"};
    const char *host = schema_text(config, "Hostname");
    for (size_t i = 0; i < array_len(inherited); i++)
        if (json_equal(json_object_get(config, inherited[i]), json_object_get(image, inherited[i])))
            delete_key(config, inherited[i]);
    if (create_is_empty_value(
            json_object_get(config, "Entrypoint")) && /* an entrypoint resets Cmd */
        json_equal(json_object_get(config, "Cmd"), json_object_get(image, "Cmd")))
        delete_key(config, "Cmd");
    remove_strings_from_list(json_object_get(config, "Env"), json_object_get(image, "Env"));
    drop_labels(json_object_get(config, "Labels"), INVENTORY_COMPOSE,
                json_object_get(image, "Labels"));
    const char *mode = inventory_string_at_path(container, "HostConfig.NetworkMode");
    if (is_short_id(container, host) || str_eq(host, inventory_container_name(container)) ||
        str_eq(mode, "host") || shared_ns_container(mode))
        delete_key(config, "Hostname");
}

static void strip_default_host_config(json_t *host) {
    static const char *const usual[] = {"MaskedPaths", "ReadonlyPaths", "CgroupnsMode",
                                        "VolumesFrom"};
    json_t *each;
    size_t i;
    for (i = 0; i < array_len(usual); i++) delete_key(host, usual[i]);
    if (schema_integer(host, "ShmSize") == DEFAULT_SHM_BYTES) delete_key(host, "ShmSize");
    if (str_eq(inventory_string_at_path(host, "LogConfig.Type"), "json-file") &&
        create_is_empty_value(swarm_json_get_path(host, "LogConfig.Config")))
        delete_key(host, "LogConfig");
    /* Compose sets Source to pass an anonymous volume on to a recreated container. */
    json_array_foreach(json_object_get(host, "Mounts"), i, each) {
        if (inventory_is_anonymous_volume(schema_text(each, "Source"))) delete_key(each, "Source");
    }
}

static json_t *build_endpoints_config(const json_t *container) {
    json_t *all = need(json_object()), *each, *alias;
    const char *network;
    size_t i;
    json_object_foreach(swarm_json_get_path(container, "NetworkSettings.Networks"), network, each) {
        json_t *aliases = need(json_array());
        json_array_foreach(json_object_get(each, "Aliases"), i, alias) {
            const char *text = json_string_value(alias);
            if (text && !is_short_id(container, text) &&
                !str_eq(text, inventory_container_name(container)) &&
                !str_eq(text, schema_text(container, "Service")))
                inventory_add_unique_string(aliases, text);
        }
        create_set(all, network,
                   json_pack("{s:o, s:O?}", "Aliases", aliases, "IPAMConfig",
                             json_object_get(each, "IPAMConfig")));
    }
    return all;
}

/* Returns the service of the container with ID or name WORD, or NULL if it is not in the app. */
static const char *service_of_container(const json_t *found, const char *word) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        if (str_eq(schema_text(each, "Id"), word) || str_eq(inventory_container_name(each), word))
            return schema_text(each, "Service");
    }
    return NULL;
}

/* Converts references to other containers' namespaces and volumes. Returns false if one of those
 * containers is outside the app. */
static bool add_shared_resources(const json_t *found, const json_t *host, json_t *service) {
    static const char *const modes[][2] = {
        {"NetworkMode", "network_mode"}, {"PidMode", "pid"}, {"IpcMode", "ipc"}};
    json_t *each;
    size_t i;
    for (i = 0; i < array_len(modes); i++) {
        const char *word = shared_ns_container(schema_text(host, modes[i][0]));
        const char *other = word ? service_of_container(found, word) : NULL;
        if (word && !other) return false;
        if (other) create_set(service, modes[i][1], json_sprintf("service:%s", other));
    }
    create_set(service, "volumes_from", json_array());
    json_array_foreach(json_object_get(host, "VolumesFrom"), i, each) {
        auto_free char *word = json_is_string(each) ? create_text_before_colon(each) : NULL;
        const char *other = word ? service_of_container(found, word) : NULL;
        if (!other) return false;
        create_push(json_object_get(service, "volumes_from"),
                    json_sprintf("%s%s", other, json_string_value(each) + strlen(word)));
    }
    return true;
}

/* The label is "db:service_healthy:false,cache:service_started:false". */
static json_t *parse_depends_on_label(const json_t *found, const json_t *container) {
    json_t *all = need(json_object());
    for (const char *at = inventory_label(container, INVENTORY_COMPOSE "depends_on"); *at;
         at += strspn(at, ",")) {
        size_t n = strcspn(at, ":,");
        auto_free char *name = need(mem_strndup(at, n));
        const char *how = at + n + (at[n] == ':');
        n = strcspn(how, ":,");
        if (inventory_first_container(found, name))
            create_set(all, name,
                       json_pack("{s:o, s:b}", "condition",
                                 n ? json_stringn(how, n) : json_string("service_started"),
                                 "restart", str_starts(how + n, ":true")));
        at += strcspn(at, ",");
    }
    return all;
}

static bool has_custom_name(const json_t *found, const json_t *container) {
    const char *app = schema_text(found, "Name"), *service = schema_text(container, "Service");
    auto_free char *now = need(mem_printf("%s-%s-", app, service)),
                   *once = need(mem_printf("%s_%s_", app, service));
    return !strstr(inventory_container_name(container), now) &&
           !strstr(inventory_container_name(container), once);
}

static json_t *container_to_compose_file(const json_t *found, const json_t *container,
                                         struct err *err) {
    const char *key = schema_text(container, "Service");
    const json_t *config = json_object_get(container, "Config"),
                 *host = json_object_get(container, "HostConfig");
    if (!json_is_object(config) || !json_is_object(host)) {
        (void) err_say(err, -EINVAL, "Docker reports no configuration for the container");
        return NULL;
    }
    json_auto_t *body = need(json_deep_copy(config));
    strip_inherited_config(body, container, inventory_image_config(found, container));
    create_set(body, "HostConfig", json_deep_copy(host));
    strip_default_host_config(json_object_get(body, "HostConfig"));
    create_set(body, "NetworkingConfig",
               json_pack("{s:o}", "EndpointsConfig", build_endpoints_config(container)));
    const struct docker_create_options wish = {.container = key, .app = key, .as_service = true};
    json_t *file = docker_container_to_compose(body, &wish, err);
    json_t *service = json_object_get(json_object_get(file, "services"), key);
    if (!file) return NULL;
    if (!add_shared_resources(found, host, service)) {
        (void) err_say(err, -EINVAL,
                       "it uses namespaces or volumes of a container outside the app");
        json_decref(file);
        return NULL;
    }
    size_t n = inventory_count_containers(found, key);
    create_set(service, "depends_on", parse_depends_on_label(found, container));
    create_set(service, "container_name",
               json_string(n == 1 && has_custom_name(found, container)
                               ? inventory_container_name(container)
                               : ""));
    if (n > 1) swarm_json_set_path(service, "deploy.replicas", json_integer((json_int_t) n));
    return file;
}

/* --- a service of a stack ---------------------------------------------------------------------- */

static const char *network_name_by_id(const json_t *found, const char *id) {
    json_t *each;
    const char *name;
    json_object_foreach(json_object_get(found, "Networks"), name, each) {
        if (str_eq(schema_text(each, "Id"), id)) return name;
    }
    return id;
}

/* Also adds FULL as a network alias, because Swarm resolves the stack-prefixed name too. */
static void replace_ids_with_names(const json_t *found, json_t *spec, const char *full) {
    json_t *each;
    size_t i;
    json_array_foreach(swarm_json_get_path(spec, "TaskTemplate.Networks"), i, each) {
        create_set(each, "Target",
                   json_string(network_name_by_id(found, schema_text(each, "Target"))));
        if (!json_object_get(each, "Aliases")) create_set(each, "Aliases", json_array());
        inventory_add_unique_string(json_object_get(each, "Aliases"), full);
    }
    json_array_foreach(swarm_json_get_path(spec, "TaskTemplate.ContainerSpec.Secrets"), i, each) {
        delete_key(each, "SecretID");
    }
    json_array_foreach(swarm_json_get_path(spec, "TaskTemplate.ContainerSpec.Configs"), i, each) {
        delete_key(each, "ConfigID");
    }
}

static json_t *swarm_service_to_compose_file(const json_t *found, const json_t *service,
                                             struct err *err) {
    json_t *spec = schema_validate(json_object_get(service, "Spec"), swarm_service_schema, err);
    if (!spec) return NULL;
    create_set(spec, "Name", json_string(inventory_service_key(found, service)));
    replace_ids_with_names(found, spec, inventory_string_at_path(service, "Spec.Name"));
    drop_labels(json_object_get(spec, "Labels"), "com.docker.stack.", NULL);
    drop_labels(swarm_json_get_path(spec, "TaskTemplate.ContainerSpec.Labels"), "com.docker.stack.",
                NULL);
    delete_key(json_object_get(spec, "TaskTemplate"), "ForceUpdate");
    json_t *file = swarm_spec_to_compose(spec, err);
    json_decref(spec);
    return file;
}

/* --- the whole app ----------------------------------------------------------------------------- */

static void remove_default_values(json_t *from) {
    json_t *each;
    const char *key;
    void *next;
    json_object_foreach_safe(from, next, key, each) {
        if (create_is_empty_value(each) && !str_eq(key, "entrypoint")) delete_key(from, key);
    }
}

/* Merges ONE, the file for service KEY, into FILE. Takes ownership of ONE. */
static void merge_service_file(const json_t *found, json_t *file, const char *key, json_t *one) {
    json_t *service = json_object_get(json_object_get(one, "services"), key), *part;
    const char *name;
    set_image_name(found, key, service);
    remove_default_values(service);
    json_object_foreach(one, name, part) {
        if (!json_object_get(file, name)) create_set(file, name, json_object());
        ensure(json_object_update(json_object_get(file, name), part) == 0);
    }
    json_decref(one);
}

static bool has_fixed_address(const json_t *file, const char *network, bool v6) {
    json_t *each;
    const char *key;
    json_object_foreach(json_object_get(file, "services"), key, each) {
        if (*schema_text(json_object_get(json_object_get(each, "networks"), network),
                         v6 ? "ipv6_address" : "ipv4_address"))
            return true;
    }
    return false;
}

/* Copies to NETWORK only the subnets that static addresses need. */
static void keep_static_address_subnets(const json_t *file, const char *name, const json_t *config,
                                        json_t *network) {
    json_auto_t *kept = need(json_array());
    for (size_t i = 0; i < json_array_size(config); i++) {
        const char *subnet = schema_text(json_array_get(config, i), "Subnet");
        if (has_fixed_address(file, name, strchr(subnet, ':')))
            create_push(kept, json_pack("{s:s}", "subnet", subnet));
    }
    if (json_array_size(kept)) create_set(network, "ipam", json_pack("{s:O}", "config", kept));
}

/* Networks that the app created are declared as its own. The others stay external. */
static void declare_networks(const json_t *found, json_t *file) {
    json_t *each;
    const char *name;
    json_object_foreach(json_object_get(file, "networks"), name, each) {
        const json_t *inspected = json_object_get(json_object_get(found, "Networks"), name);
        if (!inventory_belongs_to_app(found, inspected)) continue;
        delete_key(each, "external");
        if (schema_flag(inspected, "Internal")) create_set(each, "internal", json_true());
        if (schema_flag(inspected, "EnableIPv6")) create_set(each, "enable_ipv6", json_true());
        keep_static_address_subnets(file, name, swarm_json_get_path(inspected, "IPAM.Config"),
                                    each);
    }
}

static void declare_volumes(const json_t *found, json_t *file) {
    json_t *each;
    const char *name;
    json_object_foreach(json_object_get(file, "volumes"), name, each) {
        const json_t *inspected = json_object_get(json_object_get(found, "Volumes"), name);
        json_t *options = json_object_get(inspected, "Options");
        delete_key(each, "labels");
        if (json_object_size(options))
            create_set(each, "driver_opts", json_deep_copy(options));
        else if (inspected && !inventory_belongs_to_app(found, inspected))
            create_set(each, "external", json_true());
    }
}

json_t *describe_app_as_compose_file(const json_t *found, struct strv *obstacles) {
    bool stack = schema_flag(found, "Stack");
    json_t *file = need(json_pack("{s:s, s:{}}", "name", schema_text(found, "Name"), "services")),
           *each;
    size_t i;
    json_array_foreach(json_object_get(found, stack ? "Services" : "Containers"), i, each) {
        struct err err = {.text = "invalid service name"};
        const char *key = stack ? inventory_service_key(found, each) : schema_text(each, "Service");
        if (!stack && inventory_first_container(found, key) != each) continue;
        json_t *one = !check_is_name(key, CHECK_NAME_MAX) ? NULL
                      : stack ? swarm_service_to_compose_file(found, each, &err)
                              : container_to_compose_file(found, each, &err);
        if (one) merge_service_file(found, file, key, one);
        if (!one) inventory_add_message(obstacles, "%s: %s", key, err.text);
    }
    declare_networks(found, file);
    declare_volumes(found, file);
    remove_default_values(file);
    return file;
}
