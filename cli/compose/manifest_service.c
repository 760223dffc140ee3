// SPDX-License-Identifier: Apache-2.0
/* Converts one service to its manifest form. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "manifest.h"
#include "network_options.h"
#include "proto/model/standby.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"

/* ---- parts ---- */

static void words(struct cf_manifest *m, const struct cf_node *list, protobuf_c_boolean *has,
                  const char ***v, size_t *n) {
    if (!list) return;
    *has = true;
    cf_m_texts(m, list, v, n);
}

static void capabilities(struct cf_manifest *m, const struct cf_node *list, const char ***v,
                         size_t *n) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        char *name = cf_m_text(m, list->items[i]->s);
        for (char *p = name; *p; p++) *p = (char) toupper((unsigned char) *p);
        CF_M_ADD(m, *v, *n, str_starts(name, "CAP_") ? name + 4 : name);
    }
}

static void add_alias(struct cf_manifest *m, Orlop__ServiceNetwork *net, const char *alias) {
    for (size_t i = 0; i < net->n_aliases; i++)
        if (str_eq(net->aliases[i], alias)) return;
    CF_M_ADD(m, net->aliases, net->n_aliases, cf_m_text(m, alias));
}

/* "db:database" of a service OTHER makes "database" a name of db in the networks of both: for all
 * who are in them, so it must be nobody's name. */
static void link_aliases(struct cf_manifest *m, const Orlop__Service *s, Orlop__ServiceNetwork *net,
                         const struct cf_node *other) {
    const struct cf_node *links = cf_get(other, "links"), *services = cf_get(m->model, "services");
    size_t len = strlen(s->name);
    bool on_bridge = str_eq(net->network, COMPOSE_BRIDGE) && cf_m_uses_bridge(other);
    if (!on_bridge && !cf_get(cf_get(other, "networks"), net->network)) return;
    for (uint32_t i = 0; links && i < links->n; i++) {
        const char *text = links->items[i]->s, *alias = text + len + 1;
        if (strncmp(text, s->name, len) != 0 || text[len] != ':' || str_eq(alias, s->name))
            continue;
        if (cf_get(services, alias))
            cf_refuse(m->c, links->items[i],
                      "a link by the name of another service, %.100s, is "
                      "not supported",
                      alias);
        else
            add_alias(m, net, alias);
        cf_check_value(m->c, links->items[i], alias, value_alias);
    }
}

/* Other tasks find it by these names too. */
static void more_aliases(struct cf_manifest *m, const Orlop__Service *s,
                         Orlop__ServiceNetwork *net) {
    const struct cf_node *services = cf_get(m->model, "services");
    if (*s->container_name && !str_eq(s->container_name, s->name))
        add_alias(m, net, s->container_name);
    for (uint32_t i = 0; i < services->n; i++) link_aliases(m, s, net, services->entries[i].value);
    services = m->c->unselected; /* a service is the same, whoever else is started */
    for (uint32_t i = 0; services && i < services->n; i++)
        link_aliases(m, s, net, services->entries[i].value);
}

static const char *const priorities[] = {"gw_priority", "priority"};

/* Of two keys the larger first; what is not there is 0. */
static bool comes_before(const struct cf_node *a, const struct cf_node *b) {
    for (size_t i = 0; i < array_len(priorities); i++) {
        const struct cf_node *x = cf_get(a, priorities[i]), *y = cf_get(b, priorities[i]);
        int64_t left = x ? cf_int(x) : 0, right = y ? cf_int(y) : 0;
        if (left != right) return left > right;
    }
    return false;
}

/* Numbers the interfaces of each prefix from 0. Returns NULL if the network KEY sets no prefix. */
static const char *prefixed_interface(struct cf_manifest *m, const Orlop__Service *s,
                                      const char *key) {
    const struct cf_node *network = cf_get(cf_get(m->model, "networks"), key);
    const char *prefix = cf_get_str(cf_get(network, "driver_opts"), NETWORK_OPTION_PREFIX);
    unsigned number = 0;
    if (str_empty(prefix) || str_eq(prefix, "eth")) return NULL;
    for (size_t i = 0; i < s->n_networks; i++)
        number += str_starts(s->networks[i]->interface_name, prefix);
    return cf_printf(m->c, "%s%u", prefix, number);
}

/* Templates use 00:00:00:00:00:00 as a placeholder for "any". */
static char *mac_address(struct cf_manifest *m, const struct cf_node *n) {
    const char *text = cf_get_str(n, "mac_address");
    uint64_t mac;
    return cf_m_text(m, text && str_to_mac(text, &mac) == 0 && mac == 0 ? "" : text);
}

static void add_network(struct cf_manifest *m, Orlop__Service *s, const char *key,
                        const struct cf_node *n) {
    Orlop__ServiceNetwork *net = cf_m_alloc(m, sizeof *net);
    orlop__service_network__init(net);
    net->network = cf_m_text(m, key);
    cf_m_texts(m, cf_get(n, "aliases"), &net->aliases, &net->n_aliases);
    more_aliases(m, s, net);
    net->ipv4_address = cf_m_text(m, cf_get_str(n, "ipv4_address"));
    net->ipv6_address = cf_m_text(m, cf_get_str(n, "ipv6_address"));
    net->mac_address = mac_address(m, n);
    net->interface_name = cf_m_text(m, cf_get_str(n, "interface_name"));
    if (!*net->interface_name) net->interface_name = cf_m_text(m, prefixed_interface(m, s, key));
    const struct cf_node *by_name = cf_get(n, "use_service_name_alias");
    net->no_service_name = by_name && !by_name->b;
    CF_M_ADD(m, s->networks, s->n_networks, net);
}

/* In the order of the task's links: the first that leads outside has the default route. */
static void networks(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *map) {
    size_t n = map ? map->n : 0;
    if (n > LIMIT_NETWORKS) { /* here already: routes compare each with all of the app */
        cf_issue(m->c, map, "range", "%zu networks; at most %d", n, LIMIT_NETWORKS);
        n = LIMIT_NETWORKS;
    }
    const struct cf_entry **order = cf_m_alloc(m, (n + 1) * sizeof(void *));
    for (size_t i = 0; i < n; i++) {
        size_t at = i;
        for (; at > 0 && comes_before(map->entries[i].value, order[at - 1]->value); at--)
            order[at] = order[at - 1];
        order[at] = &map->entries[i];
    }
    for (size_t i = 0; i < n; i++) add_network(m, s, order[i]->key, order[i]->value);
}

int compose_ranked(const struct compose_project *p, struct strv *ret) {
    const struct cf_node *services = cf_get(p->model, "services");
    int r = 0;
    for (uint32_t i = 0; services && i < services->n; i++) {
        const struct cf_node *map = cf_get(services->entries[i].value, "networks");
        bool ranked = false;
        for (uint32_t k = 0; map && k < map->n; k++)
            for (size_t j = 0; j < array_len(priorities); j++)
                ranked |= cf_get(map->entries[k].value, priorities[j]) != NULL;
        if (ranked && r == 0) r = strv_add(ret, services->entries[i].key);
    }
    return r;
}

static void dependencies(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *map) {
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_node *n = map->entries[i].value;
        const char *condition = cf_get_str(n, "condition");
        Orlop__Dependency *d = cf_m_alloc(m, sizeof *d);
        if (!cf_get(cf_get(m->model, "services"), map->entries[i].key))
            continue; /* optional, and not there */
        orlop__dependency__init(d);
        d->service = cf_m_text(m, map->entries[i].key);
        d->condition = str_eq(condition, "service_healthy") ? ORLOP__DEPENDENCY__CONDITION__HEALTHY
                       : str_eq(condition, "service_completed_successfully")
                           ? ORLOP__DEPENDENCY__CONDITION__COMPLETED
                           : ORLOP__DEPENDENCY__CONDITION__STARTED;
        d->restart = cf_get_bool(n, "restart");
        d->optional = !cf_get_bool(n, "required");
        CF_M_ADD(m, s->depends_on, s->n_depends_on, d);
    }
}

static void extra_hosts(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        const char *text = list->items[i]->s, *eq = strchr(text, '=');
        Orlop__KeyValue *kv = cf_m_alloc(m, sizeof *kv);
        orlop__key_value__init(kv);
        kv->key = cf_m_text(m, cf_strndup(m->c, text, (size_t) (eq - text)));
        kv->value = cf_m_text(m, eq + 1);
        cf_check_value(m->c, list->items[i], kv->key, value_alias);
        cf_check_value(m->c, list->items[i], kv->value, value_host_address);
        CF_M_ADD(m, s->extra_hosts, s->n_extra_hosts, kv);
    }
}

/* "NAME" or "NAME:ALIAS". */
static void external_links(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        const char *text = list->items[i]->s;
        size_t len = strcspn(text, ":");
        Orlop__KeyValue *kv = cf_m_alloc(m, sizeof *kv);
        orlop__key_value__init(kv);
        kv->value = cf_m_text(m, cf_strndup(m->c, text, len));
        kv->key = text[len] ? cf_m_text(m, text + len + 1) : kv->value;
        cf_check_value(m->c, list->items[i], kv->value, value_alias);
        cf_check_value(m->c, list->items[i], kv->key, value_alias);
        CF_M_ADD(m, s->external_links, s->n_external_links, kv);
    }
}

static uint32_t replicas(struct cf_manifest *m, const struct cf_node *n) {
    const struct cf_node *r = cf_get(cf_get(n, "deploy"), "replicas"), *scale = cf_get(n, "scale");
    if (!r) r = scale;
    return r ? (uint32_t) cf_m_amount(m, r, "replicas", LIMIT_REPLICAS) : 1;
}

/* 0 would mean the default. */
static uint64_t drain(struct cf_manifest *m, const struct cf_node *n) {
    const struct cf_node *x = cf_get(n, "x-orlop");
    uint64_t ms = cf_m_ms(m, x, "drain");
    return cf_get(x, "drain") && !ms ? 1 : ms;
}

/* It may be on a file server. */
static bool has_options(const struct cf_manifest *m, const char *volume) {
    return cf_get(cf_get(cf_get(m->model, "volumes"), volume), "driver_opts") != NULL;
}

/* A container that has its data on one machine never runs on another: nothing is to be kept from running
 * twice, and it would end for nothing. */
static void on_partition(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct cf_node *at = cf_get(cf_get(n, "x-orlop"), "on_partition");
    if (!at || !str_eq(at->s, "stop")) return;
    s->on_partition = ORLOP__SERVICE__ON_PARTITION__STOP;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *v = s->mounts[i];
        if (v->kind != ORLOP__MOUNT__KIND__VOLUME || !*v->source || has_options(m, v->source))
            continue;
        cf_issue(m->c, at, "conflict",
                 "volume %s pins the service to one node, so it never runs twice: remove "
                 "`on_partition: stop`",
                 v->source);
    }
}

/* check_app validates the policy, because that depends on the other services. */
static void standby(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *x = cf_get(service, "x-orlop"), *n = cf_get(x, "standby");
    if (!n) return;
    Orlop__StandbyPolicy *p = s->standby = cf_m_alloc(m, sizeof *p);
    orlop__standby_policy__init(p);
    p->every_ms = n->kind == CF_MAP ? cf_m_ms(m, n, "every") : cf_m_ms(m, x, "standby");
    p->after_ms = cf_get(n, "after") ? cf_m_ms(m, n, "after") : STANDBY_AFTER_DEFAULT_MS;
    p->max_loss_ms = cf_m_ms(m, n, "max_loss");
    const struct cf_node *max_loss = cf_get(n, "max_loss");
    if (max_loss && cf_int(max_loss) == 0)
        cf_issue(m->c, max_loss, "range",
                 "max_loss cannot be 0: a standby lacks the writes since its last copy");
}

/* Docker Compose mounts the file itself, so a script needs no `mode` there. */
static void keep_executable(struct cf_manifest *m, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_configs; i++)
        if (!s->configs[i]->mode && cf_m_config_is_executable(m, s->configs[i]->source))
            s->configs[i]->mode = 0555;
}

static void simple(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct {
        const char **field;
        const char *key;
    } texts[] = {{&s->user, "user"},
                 {&s->working_dir, "working_dir"},
                 {&s->hostname, "hostname"},
                 {&s->container_name, "container_name"},
                 {&s->stop_signal, "stop_signal"}};
    for (size_t i = 0; i < array_len(texts); i++)
        *texts[i].field = cf_m_text(m, cf_get_str(n, texts[i].key));
    s->has_stop_grace = cf_get(n, "stop_grace_period") != NULL;
    s->stop_grace_ms = cf_m_ms(m, n, "stop_grace_period");
    s->replicas = replicas(m, n);
    s->drain_ms = drain(m, n);
}

static void add_hooks(struct cf_manifest *m, const struct cf_node *list, Orlop__Hook ***hooks,
                      size_t *n) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        const struct cf_node *from = list->items[i];
        Orlop__Hook *h = cf_m_alloc(m, sizeof *h);
        orlop__hook__init(h);
        cf_m_texts(m, cf_get(from, "command"), &h->command, &h->n_command);
        h->user = cf_m_text(m, cf_get_str(from, "user"));
        h->working_dir = cf_m_text(m, cf_get_str(from, "working_dir"));
        h->privileged = cf_get_bool(from, "privileged");
        cf_m_pairs(m, cf_get(from, "environment"), &h->environment, &h->n_environment);
        CF_M_ADD(m, *hooks, *n, h);
    }
}

static int compare_names(const void *a, const void *b) {
    return strcmp(*(char *const *) a, *(char *const *) b);
}

static void environment(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *map) {
    cf_m_pairs(m, map, &s->environment, &s->n_environment);
    for (uint32_t i = 0; map && i < map->n; i++)
        if (map->entries[i].value->kind == CF_NULL)
            CF_M_ADD(m, s->unset_environment, s->n_unset_environment,
                     cf_m_text(m, map->entries[i].key));
    /* Reordering the file must not recreate containers. */
    if (s->n_unset_environment)
        qsort(s->unset_environment, s->n_unset_environment, sizeof(char *), compare_names);
}

void cf_m_service(struct cf_manifest *m, const char *name, const struct cf_node *n) {
    Orlop__Service *s = cf_m_alloc(m, sizeof *s);
    orlop__service__init(s);
    s->name = cf_m_text(m, name);
    CF_M_ADD(m, m->app->services, m->app->n_services, s);
    s->image = cf_m_text(m, cf_image_name(m->c, s->name, n));
    simple(m, s, n);
    words(m, cf_get(n, "command"), &s->has_command, &s->command, &s->n_command);
    words(m, cf_get(n, "entrypoint"), &s->has_entrypoint, &s->entrypoint, &s->n_entrypoint);
    environment(m, s, cf_get(n, "environment"));
    cf_m_pairs(m, cf_get(n, "labels"), &s->labels, &s->n_labels);
    cf_m_pairs(m, cf_get(n, "annotations"), &s->annotations, &s->n_annotations);
    add_hooks(m, cf_get(n, "post_start"), &s->post_start, &s->n_post_start);
    add_hooks(m, cf_get(n, "pre_stop"), &s->pre_stop, &s->n_pre_stop);
    capabilities(m, cf_get(n, "cap_add"), &s->cap_add, &s->n_cap_add);
    capabilities(m, cf_get(n, "cap_drop"), &s->cap_drop, &s->n_cap_drop);
    networks(m, s, cf_get(n, "networks"));
    if (cf_m_uses_bridge(n)) add_network(m, s, COMPOSE_BRIDGE, NULL);
    if (s->n_networks && !*s->networks[0]->mac_address)
        s->networks[0]->mac_address = mac_address(m, n);
    dependencies(m, s, cf_get(n, "depends_on"));
    extra_hosts(m, s, cf_get(n, "extra_hosts"));
    external_links(m, s, cf_get(n, "external_links"));
    cf_m_runtime(m, s, n);
    cf_m_ports(m, s, n);
    cf_m_mounts(m, s, n);
    keep_executable(m, s);
    on_partition(m, s, n);
    standby(m, s, n);
    cf_m_policies(m, s, n);
    cf_m_deploy(m, s, n);
    cf_m_schedule_and_autoscale(m, s, n);
    cf_m_snapshot(m, s, n);
    cf_m_routes(m, s, n);
    cf_m_egress(m, s, n);
    cf_m_canary(m, s, n);
    cf_m_isolation(m, s, n);
}
