// SPDX-License-Identifier: Apache-2.0
#include "create.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "fields.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/limits.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"

/* Compose keys that are built from several API fields, with the field names to use in errors. */
static const char *const parts[][2] = {{"ports", "HostConfig.PortBindings"},
                                       {"expose", "Config.ExposedPorts"},
                                       {"volumes", "HostConfig.Binds and Mounts"},
                                       {"tmpfs", "HostConfig.Tmpfs"},
                                       {"external_links", "HostConfig.Links"},
                                       {"networks", "NetworkingConfig.EndpointsConfig"},
                                       {"network_mode", "HostConfig.NetworkMode"},
                                       {"blkio_config", "HostConfig.Blkio..."},
                                       {"container_name", "name"}};

/* --- the fields -------------------------------------------------------------------------------- */

static bool is_unset(const struct container_field *f, const json_t *v) {
    if (f->flags & F_ZERO && json_is_integer(v)) return f->implied && json_integer_value(v) == -1;
    return create_is_empty_value(v) ||
           (f->implied && json_is_string(v) && str_eq(json_string_value(v), f->implied));
}

static int convert_fields(const json_t *config, const json_t *host, json_t *service,
                          struct err *err) {
    for (const struct container_field *f = container_fields; f->name; f++) {
        const char *parent = f->flags & F_HOST ? "HostConfig" : "Config";
        const json_t *v = json_object_get(f->flags & F_HOST ? host : config, f->name);
        if (is_unset(f, v) || (!f->key && !f->implied)) continue;
        if (!f->key)
            return err_say(err, -EINVAL, "%s.%s: only \"%s\" is supported by Orlop", parent,
                           f->name, f->implied);
        json_t *value = f->convert ? f->convert(v) : need(json_deep_copy(v));
        if (!value) return err_say(err, -EINVAL, "%s.%s: invalid value", parent, f->name);
        if (f->flags & F_ZERO || !create_is_empty_value(value))
            create_set(service, f->key, value);
        else
            json_decref(value);
    }
    return 0;
}

/* Maps a Compose key to its API field for error messages: "mem_limit" gives "Memory". */
static const char *api_field_for_compose_key(const char *key) {
    size_t len = strcspn(key, ".[");
    for (size_t i = 0; len && i < array_len(parts); i++)
        if (strlen(parts[i][0]) == len && strncmp(parts[i][0], key, len) == 0) return parts[i][1];
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->key && strlen(f->key) == len && strncmp(f->key, key, len) == 0) return f->name;
    return NULL;
}

/* --- the app ----------------------------------------------------------------------------------- */

bool docker_is_standalone(Orlop__KeyValue *const *labels, size_t n, const char *word) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(labels[i]->key, DOCKER_MADE))
            return !word || value_has_word(labels[i]->value, word);
    return false;
}

/* Builds the comma-separated flags that docker_is_standalone() tests. */
static void collect_standalone_flags(const json_t *config, struct buf *ret) {
    const json_t *host = json_object_get(config, "HostConfig");
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->word && schema_flag(f->flags & F_HOST ? host : config, f->name))
            (void) buf_printf(ret, "%s%s", ret->len ? "," : "", f->word);
}

static void mark_standalone(Orlop__App *app, const char *words, int64_t now_ms, struct arena *a) {
    Orlop__Service *s = app->services[0];
    char now[24];
    snprintf(now, sizeof now, "%lld", (long long) now_ms);
    create_add_label(s, DOCKER_MADE, words, a);
    if (now_ms) create_add_label(s, DOCKER_CREATED, now, a);
    app->ports_at_run = true;
    app->remove_ended = docker_is_standalone(s->service_labels, 1, "remove");
}

/* A Compose file cannot join the shared bridge, so the generated file declares a private network,
 * which is made external here. */
static void make_bridge_network_external(Orlop__App *app) {
    for (size_t i = 0; i < app->n_networks; i++) {
        if (!str_eq(app->networks[i]->key, CREATE_BRIDGE)) continue;
        app->networks[i]->name = app->networks[i]->key;
        app->networks[i]->external = true;
    }
}

/* As in Docker, the container's names resolve to its own address instead of a virtual IP. Its name
 * is also its default hostname. */
static void set_network_identity(Orlop__App *app) {
    Orlop__Service *s = app->services[0];
    s->no_vip = true;
    if (!*s->hostname && !s->host_uts && !str_eq(s->network_mode, "host") &&
        value_hostname(s->container_name, NULL) == 0)
        s->hostname = s->container_name;
}

/* Container lists and label filters must see the image's labels too. */
static void inherit_image_labels(json_t *config, json_t *image) {
    json_t *labels = create_take_object(config, "Labels"), *each;
    const char *key;
    json_object_foreach(json_object_get(image, "Labels"), key, each) {
        if (*key && json_is_string(each) && !json_object_get(labels, key))
            create_set(labels, key, json_incref(each));
    }
    create_set(config, "Labels", labels);
}

static void warn_if_set(json_t *warnings, const json_t *in, const char *member) {
    if (!create_is_empty_value(json_object_get(in, member)))
        create_push(warnings, json_sprintf("%s has no effect with Orlop", member));
}

/* Warns about settings without effect, and stores those that `inspect` must return. None of them
 * restricts access, so ignoring them is safe. */
static void record_ignored_settings(Orlop__Service *s, const json_t *config, json_t *warnings,
                                    struct arena *a) {
    json_t *unset = need(json_array()), *each;
    const char *key;
    size_t i;
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->flags & F_WARN)
            warn_if_set(warnings, json_object_get(config, "HostConfig"), f->name);
    json_array_foreach(json_object_get(config, "Env"), i, each) {
        if (!strchr(json_string_value(each), '=')) create_push(unset, json_incref(each));
    }
    docker_set_json_annotation(s, DOCKER_NOTE_UNSET, unset, a);
    json_object_foreach(
        json_object_get(json_object_get(config, "NetworkingConfig"), "EndpointsConfig"), key,
        each) {
        warn_if_set(warnings, each, "DriverOpts");
        docker_store_driver_opts(s, str_eq(key, "default") ? CREATE_BRIDGE : key, each, a);
    }
}

/* Rejects log drivers that Docker does not know either. The Compose loader reports those that only
 * Orlop lacks. */
static int check_drivers(const json_t *host, const json_t *file, struct err *err) {
    const char *volumes = schema_text(host, "VolumeDriver"),
               *logs = schema_text(json_object_get(host, "LogConfig"), "Type");
    if (*volumes && !str_eq(volumes, "local") && json_object_size(json_object_get(file, "volumes")))
        return err_say(err, -EINVAL,
                       "HostConfig.VolumeDriver: only \"local\" is supported by Orlop");
    if (*logs &&
        !value_has_word("json-file,local,none,syslog,journald,gelf,fluentd,awslogs,splunk,gcplogs",
                        logs))
        return err_say(err, -EINVAL, "logger: no log driver named '%.64s' is registered", logs);
    return 0;
}

/* Rejects early: validation would fail anyway, and converting so many entries would block the event
 * loop. */
static int check_image_entry_counts(const json_t *image, struct err *err) {
    static const char *const members[] = {"Volumes", "ExposedPorts", "Labels"};
    for (size_t i = 0; i < array_len(members); i++)
        if (json_object_size(json_object_get(image, members[i])) > (size_t) 2 * LIMIT_LIST)
            return err_say(err, -EINVAL, "the image has too many %s", members[i]);
    return 0;
}

/* Fills in the only service of FILE. */
static int convert_request_to_service(json_t *file, json_t *config,
                                      const struct docker_create_options *w, struct err *err) {
    if (check_image_entry_counts(w->image, err) < 0) return -EINVAL;
    json_t *service = json_object_get(json_object_get(file, "services"), w->container);
    json_auto_t *host = create_take_object(config, "HostConfig"),
                *networking = create_take_object(config, "NetworkingConfig");
    create_clear_container_ns_modes(host);
    inherit_image_labels(config, w->image);
    if (schema_flag(config, "NetworkDisabled"))
        create_set(host, "NetworkMode", json_string("none"));
    int r = create_convert_ports(config, host, w->image, service, err);
    if (!r) r = create_convert_mounts(config, host, w, file, service, err);
    if (!r) r = check_drivers(host, file, err);
    if (!r) r = create_links(host, networking, w->others, service, err);
    if (!r) create_networks(host, networking, file, service);
    if (!r) create_convert_blkio(host, service);
    if (!r) r = convert_fields(config, host, service, err);
    return r;
}

static json_t *new_compose_file(const char *container) {
    return need(json_pack("{s:{s:{s:s}}, s:{}, s:{}}", "services", container, "container_name",
                          container, "volumes", "networks"));
}

json_t *docker_container_to_compose(const json_t *body, const struct docker_create_options *w,
                                    struct err *err) {
    json_t *config = schema_validate(body, create_schema, err);
    if (!config) return NULL;
    json_t *file = new_compose_file(w->container);
    int r = convert_request_to_service(file, config, w, err);
    json_decref(config);
    if (r == 0) return file;
    json_decref(file);
    return NULL;
}

int docker_create_request_to_app(const json_t *body, const struct docker_create_options *w,
                                 struct arena *a, Orlop__App **ret, json_t *warnings,
                                 struct err *err) {
    json_t *config = schema_validate(body, create_schema, err);
    if (!config) return -EINVAL;
    json_auto_t *file = new_compose_file(w->container);
    struct buf words;
    buf_init(&words, 256);
    collect_standalone_flags(config, &words);
    int r = create_resolve_namespace_modes(json_object_get(config, "HostConfig"), w->others, err);
    json_t *all = need(json_deep_copy(config)), *sent = json_object_get(all, "HostConfig");
    if (!r) r = convert_request_to_service(file, config, w, err);
    const struct create_file what = {.file = file,
                                     .app = w->app,
                                     .service = w->container,
                                     .field_of = api_field_for_compose_key};
    if (!r) r = create_load(&what, a, ret, warnings, err);
    if (!r) {
        mark_standalone(*ret, buf_str(&words), w->now_ms, a);
        create_set_container_ns_modes((*ret)->services[0], sent, a);
        docker_store_sent_host_config((*ret)->services[0], sent, a);
        create_link_variables((*ret)->services[0], sent, w->others, a);
        record_ignored_settings((*ret)->services[0], all, warnings, a);
        make_bridge_network_external(*ret);
        set_network_identity(*ret);
        r = check_app(*ret, err);
    }
    buf_fini(&words);
    json_decref(all);
    json_decref(config);
    return r;
}
