// SPDX-License-Identifier: Apache-2.0
#include "list_filter.h"

#include <stdio.h>

#include "cli/docker/id.h"
#include "cli/docker/inspect.h"
#include "cli/docker/labels.h"
#include "cli/docker/list_entry.h"
#include "cli/node/gateway/server/endpoint.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static bool matches_name_filter(const json_t *f, const Orlop__TaskInfo *t) {
    char name[ENDPOINT_NAME_MAX];
    snprintf(name, sizeof name, "/%s", t->name);
    return endpoint_filter_matches_regex(f, "name", name) ||
           endpoint_filter_matches_regex(f, "name", t->name);
}

static bool matches_id_filter(const json_t *f, const Orlop__TaskInfo *t) {
    return endpoint_filter_matches_prefix(f, "id", t->container);
}

static bool matches_label_filter(const json_t *f, const Orlop__TaskInfo *t) {
    struct docker_labels l;
    json_t *each;
    size_t i;
    docker_labels_init(&l, t);
    json_array_foreach(json_object_get(f, "label"), i, each) {
        if (!docker_labels_match_filter(&l, json_string_value(each))) return false;
    }
    return true;
}

static bool matches_is_task_filter(const json_t *f, const Orlop__TaskInfo *t) {
    return endpoint_filter_matches_bool(
        f, "is-task", swarm_is_api_created(t->service_labels, t->n_service_labels));
}

static bool matches_status_filter(const json_t *f, const Orlop__TaskInfo *t) {
    return endpoint_filter_equals(f, "status", render_container_state(t));
}

static bool matches_exited_filter(const json_t *f, const Orlop__TaskInfo *t) {
    char code[16];
    snprintf(code, sizeof code, "%d", docker_exit_code(t));
    return str_eq(render_container_state(t), "exited") && endpoint_filter_equals(f, "exited", code);
}

static bool matches_health_filter(const json_t *f, const Orlop__TaskInfo *t) {
    const char *word = render_task_health(t);
    return endpoint_filter_equals(f, "health", *word ? word : "none");
}

static bool matches_volume_filter(const json_t *f, const Orlop__TaskInfo *t) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    for (size_t i = 0; i < at->n_mounts; i++)
        if (endpoint_filter_equals(f, "volume", at->mounts[i]->source) ||
            endpoint_filter_equals(f, "volume", at->mounts[i]->target))
            return true;
    return false;
}

static bool network_matches(const json_t *f, const char *name) {
    char id[DOCKER_ID_MAX];
    return endpoint_filter_equals(f, "network", name) ||
           endpoint_filter_matches_prefix(f, "network", docker_id_from_hash(name, id));
}

static bool matches_network_filter(const json_t *f, const Orlop__TaskInfo *t) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    for (size_t i = 0; i < at->n_networks; i++)
        if (network_matches(f, at->networks[i])) return true;
    return *at->network_mode && network_matches(f, at->network_mode);
}

/* WANTED holds values such as "80", "80/udp" and "8000-8080/tcp". */
static bool port_matches(const json_t *wanted, uint32_t port, Orlop__Port__Protocol protocol) {
    char first[8], last[8];
    uint32_t from, to;
    json_t *each;
    size_t i;
    json_array_foreach(wanted, i, each) {
        const char *text = json_string_value(each), *slash = strchr(text, '/');
        int n = sscanf(text, "%7[0-9]-%7[0-9]", first, last);
        if (n > 0 && str_to_u32(first, UINT16_MAX, &from) == 0 &&
            str_to_u32(n > 1 ? last : first, UINT16_MAX, &to) == 0 && port >= from && port <= to &&
            str_eq(docker_protocol(protocol), slash ? slash + 1 : "tcp"))
            return true;
    }
    return false;
}

static bool has_port(const json_t *wanted, const Orlop__TaskInfo *t, bool published) {
    for (size_t i = 0; i < t->n_ports; i++) {
        const Orlop__Port *p = t->ports[i];
        if (docker_port_is_listed(t, p) &&
            port_matches(wanted, published ? p->published : p->target, p->protocol))
            return true;
    }
    return false;
}

static bool matches_publish_filter(const json_t *f, const Orlop__TaskInfo *t) {
    return has_port(json_object_get(f, "publish"), t, true);
}

static bool matches_expose_filter(const json_t *f, const Orlop__TaskInfo *t) {
    const Orlop__TaskPlaces *at = docker_task_attachments(t);
    const json_t *wanted = json_object_get(f, "expose");
    for (size_t i = 0; i < at->n_expose && docker_port_is_listed(t, NULL); i++)
        if (port_matches(wanted, at->expose[i]->port, at->expose[i]->protocol)) return true;
    return has_port(wanted, t, false);
}

static bool ancestor_matches(const struct list_filter *s, const Orlop__TaskInfo *t) {
    return endpoint_filter_equals(s->filters, "ancestor", t->image_digest) ||
           (s->ancestor && str_eq(s->ancestor->digest, t->image_digest)) ||
           endpoint_filter_matches_image(s->filters, "ancestor", t->image);
}

static bool is_alive(const Orlop__TaskInfo *t) {
    const char *state = render_container_state(t);
    return str_eq(state, "running") || str_eq(state, "paused") || str_eq(state, "restarting");
}

bool list_filter_matches(const struct list_filter *s, const Orlop__TaskInfo *t) {
    static const struct {
        const char *name;
        bool (*passes)(const json_t *f, const Orlop__TaskInfo *t);
    } tests[] = {{"label", matches_label_filter},     {"name", matches_name_filter},
                 {"id", matches_id_filter},           {"status", matches_status_filter},
                 {"exited", matches_exited_filter},   {"health", matches_health_filter},
                 {"is-task", matches_is_task_filter}, {"volume", matches_volume_filter},
                 {"publish", matches_publish_filter}, {"network", matches_network_filter},
                 {"expose", matches_expose_filter}};
    if (!render_is_current(t) || !(s->ended || is_alive(t))) return false;
    if ((s->before && docker_created_ms(t) >= docker_created_ms(s->before->info)) ||
        (s->since && docker_created_ms(t) <= docker_created_ms(s->since->info)))
        return false;
    for (size_t i = 0; json_object_size(s->filters) && i < array_len(tests); i++)
        if (json_object_get(s->filters, tests[i].name) && !tests[i].passes(s->filters, t))
            return false;
    return ancestor_matches(s, t);
}
