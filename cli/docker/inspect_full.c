// SPDX-License-Identifier: Apache-2.0
/* A container's full inspect response: adds image defaults, the client's original values, and the fields that
 * clients assume exist. */
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "fields.h"
#include "inspect.h"
#include "network.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"

/* --- Config ------------------------------------------------------------------------------------ */

/* Returns false if NAMES already has the name of VARIABLE. */
static bool record_env_name(json_t *names, const json_t *variable) {
    const char *text = json_string_value(variable);
    size_t n = strcspn(text, "="), before = json_object_size(names);
    ensure(json_object_setn_new(names, text, n + (text[n] != 0), json_true()) == 0);
    return json_object_size(names) > before;
}

static void inherit_image_field(json_t *config, json_t *image, const char *key) {
    json_t *own = json_object_get(config, key), *inherited = json_object_get(image, key);
    if (create_is_empty_value(own) && !create_is_empty_value(inherited))
        create_set(config, key, json_deep_copy(inherited));
    else if (json_is_object(own) && json_is_object(inherited))
        ensure(json_object_update_missing(own, inherited) == 0);
}

static void merge_image_defaults(json_t *config, const Orlop__Service *s, json_t *image) {
    static const char *const keys[] = {"User",    "WorkingDir",   "StopSignal", "Entrypoint",
                                       "Volumes", "ExposedPorts", "Labels"},
                             *const lists[] = {"Cmd", "Entrypoint", "Volumes"};
    json_t *env = json_object_get(config, "Env"), *names = need(json_object()), *each;
    size_t i;
    json_array_foreach(env, i, each) {
        (void) record_env_name(names, each);
    }
    json_array_foreach(json_object_get(image, "Env"), i, each) {
        if (json_is_string(each) && record_env_name(names, each))
            create_push(env, json_incref(each));
    }
    json_decref(names);
    for (i = 0; i < array_len(keys); i++) inherit_image_field(config, image, keys[i]);
    if (!s->has_command && !s->has_entrypoint) inherit_image_field(config, image, "Cmd");
    if (!s->healthcheck) inherit_image_field(config, image, "Healthcheck");
    for (i = 0; i < array_len(lists); i++)
        if (create_is_empty_value(json_object_get(config, lists[i])))
            create_set(config, lists[i], json_null());
}

/* Hides the variables that links appended, and restores those without a value. Must run before the
 * image's variables are appended. */
static void restore_sent_environment(json_t *config, const Orlop__Service *s) {
    json_t *env = json_object_get(config, "Env"),
           *linked = docker_get_json_annotation(s, DOCKER_NOTE_LINKED),
           *unset = docker_get_json_annotation(s, DOCKER_NOTE_UNSET), *each;
    size_t i;
    for (json_int_t n = json_integer_value(linked); n > 0 && json_array_size(env); n--)
        (void) json_array_remove(env, json_array_size(env) - 1);
    json_array_foreach(unset, i, each) {
        if (json_is_string(each)) create_push(env, json_incref(each));
    }
    json_decref(linked);
    json_decref(unset);
}

static void set_path_and_args(json_t *to, const json_t *config) {
    json_t *words = need(json_array()), *entry = json_object_get(config, "Entrypoint");
    if (json_string_length(json_array_get(entry, 0))) (void) json_array_extend(words, entry);
    (void) json_array_extend(words, json_object_get(config, "Cmd"));
    create_set(to, "Path",
               json_array_size(words) ? json_incref(json_array_get(words, 0)) : json_string(""));
    (void) json_array_remove(words, 0);
    create_set(to, "Args", words);
}

/* --- HostConfig -------------------------------------------------------------------------------- */

static void restore_sent_fields(json_t *j, const Orlop__TaskInfo *t, const Orlop__Service *s) {
    json_t *host = json_object_get(j, "HostConfig"), *sent = docker_load_sent_host_config(s);
    for (size_t i = 0; i < s->n_annotations; i++)
        if (str_starts(s->annotations[i]->key, DOCKER_MADE))
            (void) json_object_del(json_object_get(host, "Annotations"), s->annotations[i]->key);
    if (!json_object_size(json_object_get(host, "Annotations")))
        (void) json_object_del(host, "Annotations");
    if (!sent) return;
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->flags & F_SENT) (void) json_object_del(host, f->name);
    ensure(json_object_update(host, sent) == 0);
    create_set(host, "Links", docker_render_links(json_object_get(sent, "Links"), s, t->name));
    json_decref(sent);
}

static void add_host_config_defaults(json_t *host) {
    for (const struct container_field *f = container_fields; f->name; f++)
        if (f->unset && !json_object_get(host, f->name))
            create_set(host, f->name,
                       f->type == SCHEMA_TEXT ? json_string(f->unset)
                                              : json_loads(f->unset, JSON_DECODE_ANY, NULL));
    /* Fields that Orlop does not support. */
    docker_add_defaults(host, "{'Cgroup': '', 'CpuRealtimePeriod': 0, 'CpuCount': 0,"
                              "'CpuRealtimeRuntime': 0, 'CpuPercent': 0, 'IOMaximumIOps': 0,"
                              "'IOMaximumBandwidth': 0}");
}

/* Returns the MODE of the "SOURCE:TARGET:MODE" entry in BINDS, or "". */
static const char *find_bind_mode(const json_t *binds, const char *target) {
    auto_free char *middle = need(mem_printf(":%s:", target));
    json_t *each;
    size_t i;
    json_array_foreach(binds, i, each) {
        const char *at = strstr(json_string_value(each), middle);
        if (at) return at + strlen(middle);
    }
    return "";
}

static void finish_mounts(json_t *j, const Orlop__Service *s, const Orlop__App *app) {
    json_t *host = json_object_get(j, "HostConfig"), *unnamed = need(json_object()), *each,
           *config = json_object_get(j, "Config");
    size_t i;
    json_array_foreach(json_object_get(j, "Mounts"), i, each) {
        const Orlop__Mount *m = s->mounts[i];
        bool bind = m->kind == ORLOP__MOUNT__KIND__BIND;
        create_set(each, "Mode",
                   json_string(find_bind_mode(json_object_get(host, "Binds"), m->target)));
        create_set(each, "Propagation",
                   json_string(bind && !*m->propagation ? "rprivate" : m->propagation));
        for (size_t k = 0; app && k < app->n_volumes; k++)
            if (str_eq(app->volumes[k]->key, m->source) &&
                docker_volume_is_anonymous(app->volumes[k]))
                create_set(unnamed, m->target, json_object());
    }
    if (json_object_size(unnamed)) create_set(config, "Volumes", json_incref(unnamed));
    json_decref(unnamed);
}

/* --- NetworkSettings --------------------------------------------------------------------------- */

static json_t *links_of(const Orlop__Service *s) {
    json_t *list = s->n_external_links ? need(json_array()) : json_null();
    for (size_t i = 0; i < s->n_external_links; i++)
        create_push(list,
                    json_sprintf("%s:%s", s->external_links[i]->value, s->external_links[i]->key));
    return list;
}

static void add_driver_opts(json_t *to, const Orlop__Service *s, const char *network) {
    json_t *all = docker_get_json_annotation(s, DOCKER_NOTE_OPTIONS),
           *own = json_object_get(all, network);
    create_set(to, "DriverOpts", json_is_object(own) ? json_incref(own) : json_null());
    json_decref(all);
}

static void finish_endpoint(json_t *to, const Orlop__TaskInfo *t, const Orlop__Service *s,
                            const Orlop__ServiceNetwork *n) {
    json_t *aliases = docker_json_string_array(n->aliases, n->n_aliases),
           *names = need(json_pack("[s]", t->name));
    if (!docker_is_standalone(s->service_labels, s->n_service_labels, NULL) && !n->no_service_name)
        create_push(aliases, json_string(t->service));
    ensure(json_array_extend(names, aliases) == 0);
    create_set(to, "DNSNames", names);
    create_set(to, "Aliases", json_array_size(aliases) ? json_incref(aliases) : json_null());
    create_set(to, "Links", links_of(s));
    add_driver_opts(to, s, n->network);
    if (*n->ipv4_address || *n->ipv6_address)
        create_set(to, "IPAMConfig",
                   json_pack("{s:s*, s:s*}", "IPv4Address",
                             *n->ipv4_address ? n->ipv4_address : NULL, "IPv6Address",
                             *n->ipv6_address ? n->ipv6_address : NULL));
    docker_add_defaults(to, "{'IPAMConfig': null, 'IPv6Gateway': '',"
                            "'GlobalIPv6Address': '', 'GlobalIPv6PrefixLen': 0}");
    json_decref(aliases);
}

static void finish_networks(json_t *to, const Orlop__TaskInfo *t, const Orlop__Service *s,
                            const Orlop__App *app) {
    json_t *all = json_object_get(to, "Networks"), *bridge = json_object_get(all, CREATE_BRIDGE);
    for (size_t i = 0; i < s->n_networks; i++) {
        const char *name = docker_network_of_key(app, s->networks[i]->network);
        json_t *one = json_object_get(all, name);
        if (one) finish_endpoint(one, t, s, s->networks[i]);
    }
    docker_add_defaults(
        to, "{'Bridge': '', 'SandboxID': '', 'SandboxKey': '', 'Gateway': "
            "'', 'IPPrefixLen': 0, 'MacAddress': '', 'EndpointID': '', "
            "'GlobalIPv6Address': '', 'GlobalIPv6PrefixLen': 0, 'IPv6Gateway': '', 'HairpinMode': "
            "false, 'LinkLocalIPv6Address': '', 'LinkLocalIPv6PrefixLen': 0, "
            "'SecondaryIPAddresses': null, 'SecondaryIPv6Addresses': null}");
    if (bridge) ensure(json_object_update_existing(to, bridge) == 0);
}

/* --- the response ------------------------------------------------------------------------------ */

static void finish_state(json_t *state, const Orlop__TaskInfo *t) {
    if (json_is_null(json_object_get(state, "Health"))) (void) json_object_del(state, "Health");
    if (t->status && t->status->state >= ORLOP__TASK_STATE__COMPLETE && !t->status->started_unix_ms)
        create_set(state, "Error", json_string(t->status->reason));
    if (!t->status || t->status->state != ORLOP__TASK_STATE__SHUTDOWN || t->status->started_unix_ms)
        return;
    create_set(state, "Error", json_string("")); /* created, but never started */
    create_set(state, "FinishedAt", docker_json_timestamp(0));
}

/* Traefik takes its default port from this list, which includes the image's EXPOSE. */
static void add_unpublished_ports(json_t *ports, json_t *exposed) {
    const char *name;
    json_t *unused;
    json_object_foreach(exposed, name, unused) {
        if (!json_object_get(ports, name)) create_set(ports, name, json_null());
    }
}

json_t *docker_container_full(const Orlop__TaskInspectAnswer *a, const struct docker_related *x,
                              json_t *image) {
    static const Orlop__Service none = ORLOP__SERVICE__INIT;
    const Orlop__Service *s = a->spec ? a->spec : &none;
    json_t *j = docker_container(a, x), *config = json_object_get(j, "Config"),
           *network = json_object_get(j, "NetworkSettings"), *state = json_object_get(j, "State");
    restore_sent_fields(j, a->info, s);
    restore_sent_environment(config, s);
    finish_mounts(j, s, x->app);
    merge_image_defaults(config, s, image);
    add_unpublished_ports(json_object_get(network, "Ports"),
                          json_object_get(config, "ExposedPorts"));
    set_path_and_args(j, config);
    create_set(config, "OnBuild", json_null());
    finish_networks(network, a->info, s, x->app);
    finish_state(state, a->info);
    if (!schema_flag(state, "Running") || str_eq(s->network_mode, "none"))
        json_object_clear(json_object_get(network, "Ports"));
    add_host_config_defaults(json_object_get(j, "HostConfig"));
    docker_add_defaults(j, "{'Driver': 'overlay2', 'Platform': 'linux', 'ExecIDs': null,"
                           "'GraphDriver': {'Name': 'overlay2', 'Data': null}, 'LogPath': '',"
                           "'ResolvConfPath': '', 'HostnamePath': '', 'HostsPath': '',"
                           "'MountLabel': '', 'ProcessLabel': ''}");
    const bool by_default = a->info->status && a->info->status->default_apparmor;
    create_set(j, "AppArmorProfile",
               json_string(by_default ? APPARMOR_DEFAULT_PROFILE : s->apparmor));
    return j;
}
