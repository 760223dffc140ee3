// SPDX-License-Identifier: Apache-2.0
/* Networks and volumes that clients make and remove. Orlop has one kind of each: who names another one hears so. */
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "runtime/base/mem.h"

struct making {
    char *name;
    const Orlop__WriteAnswer *written;
    const Orlop__VolumeListAnswer *volumes;
    const Orlop__Empty *empty;
};

static struct making *begin(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct making)));
}

/* NULL: it is answered. */
static struct making *begin_with_body(struct call *c, const struct shape *members) {
    struct making *m = begin(c);
    if (!call_body(c, members)) return NULL;
    m->name = call_text(c, shape_text(c->body, "Name"));
    return m;
}

Orlop__KeyValue **docker_read_pairs(struct call *c, json_t *from, size_t *ret_n) {
    Orlop__KeyValue **all =
        need(arena_alloc(&c->arena, (json_object_size(from) + 1) * sizeof *all));
    const char *name;
    json_t *v;
    *ret_n = 0;
    json_object_foreach(from, name, v) {
        Orlop__KeyValue *kv = all[(*ret_n)++] = need(arena_alloc(&c->arena, sizeof *kv));
        orlop__key_value__init(kv);
        kv->key = call_text(c, name);
        kv->value = call_text(c, json_string_value(v));
    }
    return all;
}

/* --- networks ---------------------------------------------------------------------------------- */

static const struct shape subnet_shape[] = {
    {"Subnet Gateway IPRange", SHAPE_TEXT, NULL}, {"AuxiliaryAddresses", SHAPE_PAIRS, NULL}, {0}};
static const struct shape ipam_shape[] = {
    {"Driver", SHAPE_TEXT, NULL}, {"Config", SHAPE_OBJECTS, subnet_shape}, {0}};
static const struct shape network_shape[] = {
    {"Name Driver Scope", SHAPE_TEXT, NULL},
    {"CheckDuplicate Internal Attachable EnableIPv4", SHAPE_FLAG, NULL},
    {"IPAM", SHAPE_OBJECT, ipam_shape},
    {"Labels", SHAPE_PAIRS, NULL},
    {0}};

static void say_network(struct call *c) {
    const struct making *m = c->data;
    call_answer(c, 201, json_pack("{s:s, s:s}", "Id", m->name, "Warning", ""));
}

static bool read_addresses(struct call *c, const json_t *ipam, Orlop__Network *n) {
    const json_t *all = json_object_get(ipam, "Config"), *one = json_array_get(all, 0);
    json_t *aux = json_object_get(one, "AuxiliaryAddresses"), *v;
    const char *name, *driver = json_string_value(json_object_get(ipam, "Driver"));
    if (!str_empty(driver) && !str_eq(driver, "default")) {
        call_refuse(c, 400, "IPAM.Driver %s is not supported by Orlop", driver);
        return false;
    }
    if (json_array_size(all) > 1) {
        call_refuse(c, 400, "IPAM.Config: a network of Orlop has one subnet");
        return false;
    }
    n->subnet = call_text(c, shape_text(one, "Subnet"));
    n->gateway = call_text(c, shape_text(one, "Gateway"));
    n->ip_range = call_text(c, shape_text(one, "IPRange"));
    n->aux_addresses =
        need(arena_alloc(&c->arena, (json_object_size(aux) + 1) * sizeof *n->aux_addresses));
    json_object_foreach(aux, name, v) {
        n->aux_addresses[n->n_aux_addresses++] = call_text(c, json_string_value(v));
    }
    return true;
}

void docker_create_network(struct call *c) {
    struct making *m = begin_with_body(c, network_shape);
    Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__Network n = ORLOP__NETWORK__INIT;
    Orlop__RequestId id;
    if (!m) return;
    const char *driver = json_string_value(json_object_get(c->body, "Driver"));
    if (!str_empty(driver) && !str_eq(driver, "bridge") && !str_eq(driver, "overlay")) {
        call_refuse(c, 400, "Driver: Orlop has no networks of the kind %s", driver);
        return;
    }
    if (!read_addresses(c, json_object_get(c->body, "IPAM"), &n)) return;
    n.labels = docker_read_pairs(c, json_object_get(c->body, "Labels"), &n.n_labels);
    n.name = n.key = m->name;
    n.internal = json_is_true(json_object_get(c->body, "Internal"));
    call_request_id(c, &id);
    q.request = &id;
    q.network = &n;
    call_ask(c, ORLOP__METHOD__NETWORK_CREATE, &q.base, &orlop__write_answer__descriptor,
             &m->written);
    call_then(c, say_network);
}

static void say_done(struct call *c) {
    call_answer_text(c, 204, "text/plain", "");
}

void docker_remove_network(struct call *c) {
    struct making *m = begin(c);
    Orlop__NetworkRemoveRequest q = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    c->kind = "network";
    call_request_id(c, &id);
    q.request = &id;
    q.name = c->name;
    call_ask(c, ORLOP__METHOD__NETWORK_REMOVE, &q.base, &orlop__write_answer__descriptor,
             &m->written);
    call_then(c, say_done);
}

/* --- volumes ----------------------------------------------------------------------------------- */

static const struct shape volume_shape[] = {
    {"Name Driver", SHAPE_TEXT, NULL}, {"DriverOpts Labels", SHAPE_PAIRS, NULL}, {0}};

static void say_volume(struct call *c) {
    const struct making *m = c->data;
    for (size_t i = 0; i < m->volumes->n_volumes; i++) {
        if (!str_eq(m->volumes->volumes[i]->name, m->name)) continue;
        call_answer(c, 201, docker_volume(m->volumes->volumes[i]));
        return;
    }
    call_refuse(c, 404, "volume %s is gone already", m->name);
}

static void find_volume(struct call *c) {
    struct making *m = c->data;
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    call_ask(c, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
             &m->volumes);
    call_then(c, say_volume);
}

/* As long as Docker's, which scripts may tell from names by that. */
static char *made_up_name(struct call *c) {
    uint8_t random[32];
    char *name = need(arena_alloc(&c->arena, 2 * sizeof random + 1));
    (void) !getrandom(random, sizeof random, 0); /* so few bytes never come short */
    for (size_t i = 0; i < sizeof random; i++) snprintf(name + 2 * i, 3, "%02x", random[i]);
    return name;
}

void docker_create_volume(struct call *c) {
    struct making *m = begin_with_body(c, volume_shape);
    Orlop__VolumeCreateRequest q = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    if (!m) return;
    const char *driver = json_string_value(json_object_get(c->body, "Driver"));
    if (!str_empty(driver) && !str_eq(driver, "local")) {
        call_refuse(c, 400, "Driver: Orlop has no volumes of the kind %s", driver);
        return;
    }
    q.labels = docker_read_pairs(c, json_object_get(c->body, "Labels"), &q.n_labels);
    q.options = docker_read_pairs(c, json_object_get(c->body, "DriverOpts"), &q.n_options);
    q.unnamed = !*m->name;
    if (q.unnamed) m->name = made_up_name(c);
    q.name = m->name;
    call_ask(c, ORLOP__METHOD__VOLUME_CREATE, &q.base, &orlop__empty__descriptor, &m->empty);
    call_then(c, find_volume);
}

void docker_remove_volume(struct call *c) {
    struct making *m = begin(c);
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    c->kind = "volume";
    q.name = c->name;
    call_ask(c, ORLOP__METHOD__VOLUME_REMOVE, &q.base, &orlop__empty__descriptor, &m->empty);
    call_then(c, say_done);
}
