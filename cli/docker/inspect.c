// SPDX-License-Identifier: Apache-2.0
#include "inspect.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "cli/docker/create.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/id.h"
#include "cli/output/render.h"
#include "fields.h"
#include "proto/base/mem.h"
#include "proto/model/ipv6.h"
#include "proto/model/shared_ns.h"
#include "proto/model/tenant.h"

json_t *docker_json_string_array(const char *const *v, size_t n) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++) create_push(list, json_string(v[i]));
    return list;
}

json_t *docker_json_string_map(Orlop__KeyValue *const *v, size_t n) {
    json_t *object = need(json_object());
    for (size_t i = 0; i < n; i++) create_set(object, v[i]->key, json_string(v[i]->value));
    return object;
}

void docker_add_defaults(json_t *to, const char *defaults) {
    auto_free char *text = need(mem_strdup(defaults));
    for (char *at = text; (at = strchr(at, '\''));) *at = '"';
    json_auto_t *more = need(json_loads(text, 0, NULL));
    ensure(json_object_update_missing(to, more) == 0);
}

json_t *docker_json_timestamp(int64_t unix_ms) {
    char text[DURATION_STAMP_MAX];
    return need(json_string(unix_ms > 0 ? duration_stamp(unix_ms * 1000000, text)
                                        : "0001-01-01T00:00:00Z"));
}

/* --- containers ------------------------------------------------------------------------------ */

enum { UNKNOWN_NUMBER = -1, HEALTH_LOG_MAX = 5 };

bool docker_init_health_log_request(Orlop__TaskInfo *t, Orlop__TaskUsageRequest *ret) {
    orlop__task_usage_request__init(ret);
    ret->tasks = &t->task;
    ret->n_tasks = 1;
    ret->health = true;
    return t->status && t->status->health && str_empty(t->unknown);
}

static json_t *render_health_probe(const Orlop__HealthProbe *p) {
    auto_free char *output = need(mem_strdup(p->output));
    str_make_printable(output, "\n\r\t"); /* node input is untrusted */
    return json_pack("{s:o, s:o, s:i, s:s}", "Start", docker_json_timestamp(p->started_unix_ms),
                     "End", docker_json_timestamp(p->ended_unix_ms), "ExitCode", (int) p->exit_code,
                     "Output", output);
}

/* If the node is unreachable, or its agent was restarted, only the output of the last failure is known. Clients read
 * an omitted number as 0, which would mean success. */
static json_t *health(const Orlop__TaskStatus *s, const Orlop__TaskUsageAnswer *usage) {
    const Orlop__HealthLog *h = usage && usage->n_tasks ? usage->tasks[0]->health : NULL;
    bool known = h && (h->n_probes || s->health == ORLOP__HEALTH__HEALTH_STARTING);
    json_t *log = need(json_array());
    for (size_t i = 0; known && i < h->n_probes && i < HEALTH_LOG_MAX; i++)
        create_push(log, render_health_probe(h->probes[i]));
    if (!known && *s->health_output)
        create_push(
            log, json_pack("{s:i, s:s}", "ExitCode", UNKNOWN_NUMBER, "Output", s->health_output));
    return json_pack("{s:s, s:I, s:o}", "Status", render_health(s->health), "FailingStreak",
                     known ? (json_int_t) h->failing_streak : UNKNOWN_NUMBER, "Log", log);
}

int docker_exit_code(const Orlop__TaskInfo *t) {
    const Orlop__TaskStatus *s = t->status;
    const char *state = render_container_state(t);
    if (!s) return 0;
    if (str_eq(state, "restarting"))
        return s->last_exit_known ? s->last_exit_code : DOCKER_EXIT_LOST;
    bool lost =
        container_has_ended(t) && !str_eq(state, "created") && !s->exit_known && !s->exit_code;
    return lost ? DOCKER_EXIT_LOST : s->exit_code;
}

static json_t *state(const Orlop__TaskInfo *t, const struct docker_related *around) {
    static const Orlop__TaskStatus none = ORLOP__TASK_STATUS__INIT;
    const Orlop__TaskStatus *s = t->status ? t->status : &none;
    const char *word = render_container_state(t);
    bool runs = str_eq(word, "running") || str_eq(word, "paused");
    json_t *j = need(json_pack(
        "{s:s, s:b, s:b, s:b, s:b, s:b, s:i, s:i, s:s, s:o, s:o}", "Status", word, "Running", runs,
        "Paused", str_eq(word, "paused"), "Restarting", str_eq(word, "restarting"), "OOMKilled",
        (int) s->oom, "Dead", 0, "Pid", runs ? (int) s->pid : 0, "ExitCode", docker_exit_code(t),
        "Error", s->exit_known ? "" : s->reason, "StartedAt",
        docker_json_timestamp(s->started_unix_ms), "FinishedAt",
        docker_json_timestamp(s->ended_unix_ms ? s->ended_unix_ms : s->last_ended_unix_ms)));
    /* Format templates test for null. */
    create_set(j, "Health", s->health ? health(s, around->health) : json_null());
    return j;
}

const char *docker_protocol(Orlop__Port__Protocol p) {
    return p == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp";
}

/* {"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"}], "443/tcp": null} */
static json_t *ports(Orlop__Port *const *v, size_t n, uint32_t slot) {
    json_t *all = need(json_object());
    for (size_t i = 0; i < n; i++) {
        const Orlop__Port *p = v[i];
        char key[32], number[16];
        if (p->slot && slot && p->slot != slot) continue;
        snprintf(key, sizeof key, "%u/%s", p->target, docker_protocol(p->protocol));
        snprintf(number, sizeof number, "%u", p->published);
        json_t *list = json_object_get(all, key);
        if (!json_is_array(list)) {
            list = p->published ? need(json_array()) : need(json_null());
            create_set(all, key, list);
        }
        if (p->published)
            create_push(list, json_pack("{s:s, s:s}", "HostIp",
                                        str_empty(p->host_ip) ? "0.0.0.0" : p->host_ip, "HostPort",
                                        number));
    }
    return all;
}

json_t *docker_ports(const Orlop__TaskInfo *t) {
    return ports(t->ports, t->n_ports, t->slot);
}

/* Adds the ports that are exposed but not published. Takes ownership of VALUE. */
static void add_exposed(json_t *to, const Orlop__Service *s, json_t *value) {
    char key[32];
    for (size_t i = 0; i < s->n_expose; i++) {
        snprintf(key, sizeof key, "%u/%s", s->expose[i]->port,
                 docker_protocol(s->expose[i]->protocol));
        if (!json_object_get(to, key)) ensure(json_object_set(to, key, value) == 0);
    }
    json_decref(value);
}

json_t *docker_exposed_ports(const Orlop__Service *s) {
    json_t *all = need(json_object()), *empty = need(json_object());
    char key[32];
    for (size_t i = 0; i < s->n_ports; i++) {
        snprintf(key, sizeof key, "%u/%s", s->ports[i]->target,
                 docker_protocol(s->ports[i]->protocol));
        ensure(json_object_set(all, key, empty) == 0);
    }
    add_exposed(all, s, empty);
    return all;
}

/* Sets the volume's name and path. An anonymous volume has no name here, and a remote one no path.
 * Several nodes may have a volume of that name, so only NODE's is used. */
static void set_volume_name_and_source(json_t *mount, const char *key, const char *node,
                                       const struct docker_related *x) {
    const char *name = NULL;
    for (size_t i = 0; x->app && i < x->app->n_volumes; i++)
        if (str_eq(x->app->volumes[i]->key, key)) name = x->app->volumes[i]->name;
    create_set(mount, "Driver", json_string("local"));
    if (name) create_set(mount, "Name", json_string(name));
    for (size_t i = 0; name && x->volumes && i < x->volumes->n_volumes; i++) {
        const Orlop__VolumeInfo *v = x->volumes->volumes[i];
        if (!str_eq(v->name, name) || (*v->node && !str_eq(v->node, node))) continue;
        create_set(mount, "Source", json_string(v->path));
        return;
    }
}

const char *docker_mount_type(const Orlop__Mount *m) {
    static const char *const kinds[] = {"", "volume", "bind", "tmpfs", "image"};
    return (size_t) m->kind < array_len(kinds) ? kinds[m->kind] : "";
}

static json_t *mounts(const Orlop__Service *s, const char *node, const struct docker_related *x) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        bool volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        json_t *one =
            need(json_pack("{s:s, s:s, s:s, s:b}", "Type", docker_mount_type(m), "Source",
                           volume ? "" : m->source, "Destination", m->target, "RW", !m->read_only));
        if (volume) set_volume_name_and_source(one, m->source, node, x);
        create_push(list, one);
    }
    return list;
}

static json_t *environment(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_environment; i++)
        create_push(list, json_sprintf("%s=%s", s->environment[i]->key, s->environment[i]->value));
    return list;
}

void docker_add_compose_labels(json_t *to, const char *app, const char *service, unsigned slot) {
    create_set(to, "com.docker.compose.container-number", json_sprintf("%u", slot));
    create_set(to, "com.docker.compose.project", json_string(app));
    create_set(to, "com.docker.compose.service", json_string(service));
}

int64_t docker_created_ms(const Orlop__TaskInfo *t) {
    uint64_t ms;
    for (size_t i = 0; i < t->n_service_labels; i++)
        if (str_eq(t->service_labels[i]->key, DOCKER_CREATED) &&
            str_to_u64(t->service_labels[i]->value, INT64_MAX / 1000000, &ms) == 0)
            return (int64_t) ms;
    return t->created_unix_ms;
}

const char *docker_network_of_key(const Orlop__App *app, const char *key) {
    for (size_t i = 0; app && i < app->n_networks; i++)
        if (str_eq(app->networks[i]->key, key)) return app->networks[i]->name;
    return key;
}

json_t *docker_network_mode(const Orlop__TaskInfo *t, const Orlop__Service *s,
                            const struct docker_related *x) {
    if (!str_empty(s->network_mode)) return need(json_string(s->network_mode));
    if (!str_empty(s->network_of))
        return need(json_sprintf("container:%s-%s-%u", t->app, s->network_of, t->slot));
    return need(json_string(s->n_networks && x->app
                                ? docker_network_of_key(x->app, s->networks[0]->network)
                                : "default"));
}

static void add_network(json_t *to, const char *name, const char *address, const char *gateway,
                        uint32_t bits, const struct docker_related *x) {
    char id[DOCKER_ID_MAX];
    create_set(to, name,
               json_pack("{s:s, s:s, s:s, s:s, s:i, s:s}", "NetworkID",
                         x->api ? docker_id_from_hash(name, id) : name, "EndpointID", "",
                         "IPAddress", address, "Gateway", gateway, "IPPrefixLen", (int) bits,
                         "MacAddress", ""));
}

static void add_endpoint_if_in_subnet(json_t *to, const struct docker_subnet *s,
                                      const Orlop__TaskAddress *a, const struct docker_related *x) {
    const Orlop__NetworkInfo *n = s->network;
    char quad[STR_IPV4_MAX];
    struct ipv6_network v6;
    if (!docker_subnet_has(s, a->address)) return;
    add_network(to, n->name, str_from_ipv4(a->address, quad), n->gateway, s->bits, x);
    if (!ipv6_network_parse(n->ipv6, &v6)) return;
    json_t *endpoint = json_object_get(to, n->name);
    create_set(endpoint, "IPv6Gateway", json_string(n->ipv6->gateway));
    create_set(endpoint, "GlobalIPv6Address", json_string(a->address6));
    create_set(endpoint, "GlobalIPv6PrefixLen", json_integer(v6.subnet.prefix_len));
}

/* Unless the user set a MAC address, the node derives it from the IPv4 address. */
static json_t *mac_of(const Orlop__ServiceNetwork *n, const char *address) {
    uint32_t a;
    if (*n->mac_address || str_to_ipv4(address, &a) < 0) return json_string(n->mac_address);
    return json_sprintf("02:4f:%02x:%02x:%02x:%02x", a >> 24, a >> 16 & 255, a >> 8 & 255, a & 255);
}

static void set_endpoint_ids_and_macs(json_t *all, const Orlop__TaskInfo *t,
                                      const Orlop__Service *s, const Orlop__App *app) {
    char id[DOCKER_ID_MAX];
    for (size_t i = 0; i < s->n_networks; i++) {
        const char *name = docker_network_of_key(app, s->networks[i]->network);
        json_t *one = json_object_get(all, name);
        if (!one) continue;
        const char *address = schema_text(one, "IPAddress");
        create_set(one, "MacAddress", mac_of(s->networks[i], address));
        if (*address)
            create_set(one, "EndpointID", json_string(docker_endpoint_id(t->task, name, id)));
    }
}

static json_t *networks(const Orlop__TaskInfo *t, const Orlop__Service *s,
                        const struct docker_related *x) {
    json_t *object = need(json_object());
    for (size_t i = 0; i < t->n_addresses; i++) {
        struct docker_subnet one;
        for (size_t k = 0; k < x->n_networks; k++)
            if (docker_parse_subnet(x->networks[k], &one))
                add_endpoint_if_in_subnet(object, &one, t->addresses[i], x);
    }
    for (size_t i = 0; x->api && !t->n_addresses && i < s->n_networks; i++)
        add_network(object, docker_network_of_key(x->app, s->networks[i]->network), "", "", 0, x);
    if (*s->network_mode && !shared_ns_container(s->network_mode))
        add_network(object, s->network_mode, "", "", 0, x);
    set_endpoint_ids_and_macs(object, t, s, x->app);
    return object;
}

/* Adds the default host name, as the agent derives it. It is not known here for a one-off, for a container that uses the node's
 * name, or if the agent shortens it. */
static json_t *config_of(const Orlop__TaskInfo *t, const Orlop__Service *s,
                         const struct docker_related *x) {
    enum { HOSTNAME_LEN_MAX = 63 };
    json_t *config = docker_render_config_fields(F_CONFIG, t, s, x);
    if (*s->hostname) return config;
    auto_free char *name = need(mem_printf("%s-%s-%u", tenant_bare(t->app), t->service, t->slot));
    if (!t->oneoff && !s->host_uts && !str_eq(s->network_mode, "host") &&
        strlen(name) <= HOSTNAME_LEN_MAX)
        create_set(config, "Hostname", json_string(name));
    return config;
}

json_t *docker_container(const Orlop__TaskInspectAnswer *a, const struct docker_related *around) {
    static const Orlop__Service none = ORLOP__SERVICE__INIT;
    const Orlop__TaskInfo *t = a->info;
    const Orlop__Service *s = a->spec ? a->spec : &none;
    char quad[STR_IPV4_MAX];
    json_t *all_ports = docker_ports(t);
    add_exposed(all_ports, s, need(json_null()));
    json_t *network = need(json_pack(
        "{s:o, s:o, s:s}", "Ports", all_ports, "Networks", networks(t, s, around), "IPAddress",
        t->n_addresses ? str_from_ipv4(t->addresses[0]->address, quad) : ""));
    return need(json_pack(
        "{s:s, s:o, s:o, s:s, s:o, s:s, s:i, s:o, s:o, s:o, s:o}", "Id", t->container, "Created",
        docker_json_timestamp(docker_created_ms(t)), "State", state(t, around), "Image",
        t->image_digest, "Name", json_sprintf("/%s", t->name), "Command", t->command,
        "RestartCount", t->status ? (int) t->status->restarts : 0, "HostConfig",
        docker_render_config_fields(F_HOST, t, s, around), "Mounts", mounts(s, t->node, around),
        "Config", config_of(t, s, around), "NetworkSettings", network));
}

/* --- services, volumes, networks and nodes --------------------------------------------------- */

json_t *docker_service(const Orlop__App *app, const Orlop__Service *s) {
    bool global =
        s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
    json_t *mode =
        need(global ? json_pack("{s:{}}", "Global")
                    : json_pack("{s:{s:i}}", "Replicated", "Replicas", (int) s->replicas));
    json_t *container =
        need(json_pack("{s:s, s:o, s:o, s:o, s:o}", "Image", s->image, "Command",
                       docker_json_string_array(s->entrypoint, s->n_entrypoint), "Args",
                       docker_json_string_array(s->command, s->n_command), "Env", environment(s),
                       "Labels", docker_json_string_map(s->labels, s->n_labels)));
    json_t *name = need(json_sprintf("%s_%s", app->name, s->name));
    return need(json_pack("{s:O, s:{s:o, s:o, s:o, s:{s:o}}, s:{s:o}}", "ID", name, "Spec", "Name",
                          name, "Labels",
                          docker_json_string_map(s->service_labels, s->n_service_labels), "Mode",
                          mode, "TaskTemplate", "ContainerSpec", container, "Endpoint", "Ports",
                          ports(s->ports, s->n_ports, 0)));
}

json_t *docker_volume(const Orlop__VolumeInfo *v) {
    return need(json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o}", "Name", v->name, "Driver", "local",
                          "Mountpoint", v->path, "Scope", "local", "CreatedAt",
                          docker_json_timestamp(v->created_unix_ms), "Labels",
                          docker_json_string_map(v->labels, v->n_labels), "Options",
                          docker_json_string_map(v->options, v->n_options)));
}

static json_t *add_ipv6_fields(const Orlop__NetworkInfo *n, json_t *j) {
    const Orlop__Ipv6Config *c = n->ipv6;
    if (!c || !j) return need(j);
    create_set(j, "EnableIPv6", json_true());
    create_push(json_object_get(json_object_get(j, "IPAM"), "Config"),
                json_pack("{s:s, s:s, s:s*}", "Subnet", c->subnet, "Gateway", c->gateway, "IPRange",
                          *c->ip_range ? c->ip_range : NULL));
    for (size_t i = 0; i < n->n_containers; i++) {
        const Orlop__NetworkContainer *in = n->containers[i];
        json_t *one = json_object_get(json_object_get(j, "Containers"), in->container);
        create_set(one, "IPv6Address",
                   json_sprintf("%s%s", in->address6, c->subnet + strcspn(c->subnet, "/")));
    }
    return j;
}

json_t *docker_network(const Orlop__NetworkInfo *n) {
    json_t *containers = need(json_object());
    const char *bits = strchr(n->subnet, '/');
    for (size_t i = 0; i < n->n_containers; i++)
        create_set(containers, n->containers[i]->container,
                   json_pack("{s:s, s:o}", "Name", n->containers[i]->name, "IPv4Address",
                             json_sprintf("%s%s", n->containers[i]->address, bits ? bits : "")));
    return add_ipv6_fields(
        n, json_pack("{s:s, s:s, s:o, s:s, s:s, s:b, s:{s:[{s:s, s:s}]}, s:o, s:o}", "Name",
                     n->name, "Id", n->name, "Created", docker_json_timestamp(n->created_unix_ms),
                     "Scope", "swarm", "Driver", n->macvlan ? "macvlan" : "overlay", "Internal",
                     (int) n->internal, "IPAM", "Config", "Subnet", n->subnet, "Gateway",
                     n->gateway, "Containers", containers, "Labels",
                     docker_json_string_map(n->labels, n->n_labels)));
}

json_t *docker_node(const Orlop__NodeInfo *n) {
    static const Orlop__Inventory none = ORLOP__INVENTORY__INIT;
    static const char *const modes[] = {"active", "pause", "drain"};
    const Orlop__Inventory *inv = n->inventory ? n->inventory : &none;
    json_t *j = need(
        json_pack("{s:s, s:{s:o, s:s, s:s}, s:{s:s, s:{s:s, s:s}, s:{s:I, s:I}, s:{s:s}}, s:{s:s}}",
                  "ID", n->name, "Spec", "Labels", docker_json_string_map(n->labels, n->n_labels),
                  "Role", *n->scheduler ? "manager" : "worker", "Availability",
                  (size_t) n->mode < array_len(modes) ? modes[n->mode] : "", "Description",
                  "Hostname", n->name, "Platform", "Architecture", inv->arch, "OS", "linux",
                  "Resources", "NanoCPUs", (json_int_t) inv->cpu_millis * 1000000, "MemoryBytes",
                  (json_int_t) inv->memory_bytes, "Engine", "EngineVersion", inv->version, "Status",
                  "State", str_eq(n->state, "up") ? "ready" : "down"));
    if (inv->n_addresses)
        create_set(json_object_get(j, "Status"), "Addr", json_string(inv->addresses[0]));
    if (*n->scheduler)
        create_set(j, "ManagerStatus",
                   json_pack("{s:b, s:s}", "Leader", str_eq(n->scheduler, "leader"), "Reachability",
                             str_eq(n->scheduler, "silent") ? "unreachable" : "reachable"));
    return j;
}
