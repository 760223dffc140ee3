// SPDX-License-Identifier: Apache-2.0
/* The cluster as a swarm: schedulers are its managers, and a node's id is its name. */
#include <stdio.h>
#include <sys/utsname.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"

#define NAME_LABEL "orlop.docker-api.name" /* stores a node's display name, `Spec.Name` */
#define SWARM_SETTINGS "Orchestration Raft Dispatcher CAConfig TaskDefaults EncryptionConfig Labels"

struct nodes {
    const Orlop__NodeListAnswer *all;
    const Orlop__Cluster *cluster;
    const Orlop__WriteAnswer *written;
    json_t *filters;
    Orlop__NodeMode mode; /* the requested mode */
    struct err why;
};

static void fini(struct call *c) {
    json_decref(((struct nodes *) c->data)->filters);
}

static struct nodes *init_call_data(struct call *c) {
    c->fini = fini;
    return c->data = need(arena_alloc(&c->arena, sizeof(struct nodes)));
}

static void request_nodes(struct call *c, void (*next)(struct call *c)) {
    struct nodes *x = c->data;
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    call_request(c, ORLOP__METHOD__NODE_LIST, &q, &x->all);
    call_then(c, next);
}

/* --- the cluster ------------------------------------------------------------------------------- */

/* A standalone node reports no scheduler role until it is opened for joins. */
static const char *scheduler_role(const Orlop__NodeListAnswer *all, const Orlop__NodeInfo *n) {
    return all->n_nodes == 1 && !*n->scheduler ? "leader" : n->scheduler;
}

/* The worker knows only its hostname, and that its node has a scheduler. If several schedulers
 * have that hostname, returns the first. */
static const Orlop__NodeInfo *own_node(const Orlop__NodeListAnswer *all) {
    const Orlop__NodeInfo *found = NULL;
    struct utsname u;
    ensure(uname(&u) == 0);
    for (size_t i = all->n_nodes; i-- > 0;) {
        const Orlop__NodeInfo *n = all->nodes[i];
        if (*scheduler_role(all, n) &&
            (!found || (n->inventory && str_eq(n->inventory->hostname, u.nodename))))
            found = n;
    }
    return found;
}

json_t *docker_swarm_info(const Orlop__NodeListAnswer *all) {
    const Orlop__NodeInfo *own = own_node(all);
    const Orlop__Inventory *has = own ? own->inventory : NULL;
    int managers = 0;
    for (size_t i = 0; i < all->n_nodes; i++) managers += *scheduler_role(all, all->nodes[i]) != 0;
    return need(json_pack("{s:s, s:s, s:s, s:b, s:s, s:i, s:i}", "NodeID", own ? own->name : "",
                          "NodeAddr", has && has->n_addresses ? has->addresses[0] : "",
                          "LocalNodeState", "active", "ControlAvailable", 1, "Error", "", "Nodes",
                          (int) all->n_nodes, "Managers", managers));
}

/* The swarm ID is a prefix of the CA pin. A standalone node has no pin, and uses its name. */
static void respond_swarm(struct call *c) {
    const struct nodes *x = c->data;
    /* `docker swarm join-token` prints this. */
    static const char no_token[] = "(none: nodes join with orlop join)";
    char id[25] = "";
    if (x->cluster && x->cluster->pin.len >= sizeof id / 2)
        hex_encode(x->cluster->pin.data, sizeof id / 2, id);
    call_respond(c, 200,
                 json_pack("{s:s, s:{s:s, s:{}, s:{s:b}}, s:{s:i}, s:{s:s, s:s}}", "ID",
                           *id || !x->all->n_nodes ? id : x->all->nodes[0]->name, "Spec", "Name",
                           "default", "Labels", "EncryptionConfig", "AutoLockManagers", 0,
                           "Version", "Index", 1, "JoinTokens", "Worker", no_token, "Manager",
                           no_token));
}

void docker_inspect_swarm(struct call *c) {
    struct nodes *x = init_call_data(c);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    call_try(c, ORLOP__METHOD__CLUSTER_SHOW, &q, &x->cluster, &x->why);
    request_nodes(c, respond_swarm);
}

static void respond_own_node(struct call *c) {
    const Orlop__NodeInfo *own = own_node(((struct nodes *) c->data)->all);
    call_respond(c, 200, json_string(own ? own->name : ""));
}

/* Swarm mode is always on, but scripts start with `swarm init`, so it succeeds. Settings that would
 * have no effect are rejected. */
void docker_init_swarm(struct call *c) {
    static const struct schema spec[] = {{SWARM_SETTINGS, SCHEMA_REFUSED, NULL}, {0}};
    static const struct schema members[] = {
        {"ListenAddr AdvertiseAddr DataPathAddr SubnetSize", SCHEMA_ANY,
         NULL}, /* irrelevant until nodes join */
        {"Spec", SCHEMA_OBJECT, spec},
        {"ForceNewCluster AutoLockManagers DefaultAddrPool DataPathPort Availability",
         SCHEMA_REFUSED, NULL},
        {0}};
    (void) init_call_data(c);
    if (call_parse_json_body(c, members)) request_nodes(c, respond_own_node);
}

/* Accepts the specification that docker_inspect_swarm() returns, and refuses every change. */
void docker_update_swarm(struct call *c) {
    static const char *const rotations[] = {"rotateWorkerToken", "rotateManagerToken",
                                            "rotateManagerUnlockKey"};
    static const struct schema members[] = {
        {"Name", SCHEMA_TEXT, NULL}, {SWARM_SETTINGS, SCHEMA_REFUSED, NULL}, {0}};
    bool rotates = false;
    if (!call_parse_json_body(c, members) || !docker_check_object_version(c, 1)) return;
    const char *name = schema_text(c->body, "Name");
    for (size_t i = 0; i < array_len(rotations); i++)
        rotates |= endpoint_parse_bool(http_query(c->http, rotations[i]), false);
    if (rotates)
        call_refuse(c, 501, "Orlop has no Swarm tokens or keys to rotate; see 'orlop token'");
    else if (*name && !str_eq(name, "default"))
        call_refuse(c, 400, "swarm spec must be named \"default\"");
    else
        call_respond_text(c, 200, "text/plain", "");
}

void docker_unlock_swarm(struct call *c) {
    call_refuse(c, 409, "swarm is not locked");
}

void docker_join_swarm(struct call *c) {
    call_refuse(c, 503, "This node is already part of a swarm. Use 'orlop join' to join a cluster");
}

/* Clusters have no autolock. */
void docker_show_unlock_key(struct call *c) {
    call_respond(c, 200, json_pack("{s:s}", "UnlockKey", ""));
}

/* Clients expect 503 from a node that has no swarm to leave. */
void docker_leave_swarm(struct call *c) {
    call_refuse(c, 503,
                "swarm mode is always on in Orlop; 'orlop node rm' removes a node from a cluster");
}

/* --- reads ------------------------------------------------------------------------------------- */

bool docker_check_object_version(struct call *c, uint64_t now) {
    const char *text = http_query(c->http, "version");
    uint64_t seen = 0;
    if (!text || str_to_u64(text, UINT64_MAX, &seen) < 0)
        call_refuse(c, 400, "version: missing or invalid");
    else if (seen != now)
        call_refuse(c, 409, "update out of sequence");
    return !http_has_responded(c->http);
}

/* The version is a hash of the Spec, so it changes when the Spec does. */
static json_t *node_to_json(struct call *c, const Orlop__NodeInfo *n) {
    Orlop__NodeInfo info = *n;
    info.scheduler = call_strdup(c, scheduler_role(((struct nodes *) c->data)->all, n));
    json_t *j = docker_node(&info), *labels = json_object_get(json_object_get(j, "Spec"), "Labels"),
           *name = json_object_get(labels, NAME_LABEL);
    if (name) create_set(json_object_get(j, "Spec"), "Name", json_incref(name));
    (void) json_object_del(labels, NAME_LABEL);
    auto_free char *spec = need(json_dumps(json_object_get(j, "Spec"), JSON_SORT_KEYS));
    create_set(j, "Version",
               json_pack("{s:I}", "Index", (json_int_t) (uint32_t) str_hash(spec, strlen(spec))));
    return j;
}

static bool matches_filters(const json_t *f, const Orlop__NodeInfo *n, const json_t *shown) {
    const json_t *spec = json_object_get(shown, "Spec");
    return endpoint_filter_matches_prefix(f, "id", n->name) &&
           endpoint_filter_matches_prefix(f, "name", n->name) &&
           endpoint_filter_equals(f, "role", schema_text(spec, "Role")) &&
           endpoint_filter_equals(f, "membership", "accepted") &&
           endpoint_has_labels(json_object_get(f, "node.label"), json_object_get(spec, "Labels"));
}

static void respond_list(struct call *c) {
    const struct nodes *x = c->data;
    json_t *list = need(json_array());
    for (size_t i = 0; i < x->all->n_nodes; i++) {
        json_t *one = node_to_json(c, x->all->nodes[i]);
        if (matches_filters(x->filters, x->all->nodes[i], one)) create_push(list, json_incref(one));
        json_decref(one);
    }
    call_respond(c, 200, list);
}

void docker_list_nodes(struct call *c) {
    struct nodes *x = init_call_data(c);
    x->filters = call_parse_filters(c, ",id,membership,name,node.label,role,");
    if (x->filters) request_nodes(c, respond_list);
}

/* Returns NULL after sending an error response. */
static const Orlop__NodeInfo *find_node(struct call *c) {
    const struct nodes *x = c->data;
    for (size_t i = 0; i < x->all->n_nodes; i++)
        if (str_eq(x->all->nodes[i]->name, c->name)) return x->all->nodes[i];
    call_refuse(c, 404, "node %s not found", c->name);
    return NULL;
}

static void respond_node(struct call *c) {
    const Orlop__NodeInfo *n = find_node(c);
    if (n) call_respond(c, 200, node_to_json(c, n));
}

void docker_inspect_node(struct call *c) {
    (void) init_call_data(c);
    request_nodes(c, respond_node);
}

/* --- writes ------------------------------------------------------------------------------------ */

static void respond_ok(struct call *c) {
    call_respond_text(c, 200, "text/plain", "");
}

static void set_node_availability(struct call *c) {
    struct nodes *x = c->data;
    Orlop__NodeModeRequest q = ORLOP__NODE_MODE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.node = c->name;
    q.mode = x->mode;
    call_request(c, ORLOP__METHOD__NODE_MODE, &q, &x->written);
    call_then(c, respond_ok);
}

static void replace_node_labels(struct call *c, const Orlop__NodeInfo *n) {
    struct nodes *x = c->data;
    Orlop__NodeLabelRequest q = ORLOP__NODE_LABEL_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.node = c->name;
    q.set = docker_json_to_key_values(c, json_object_get(c->body, "Labels"), &q.n_set);
    if (*schema_text(c->body, "Name"))
        create_add_pair(&q.set, &q.n_set, NAME_LABEL, schema_text(c->body, "Name"), &c->arena);
    q.remove = need(arena_alloc(&c->arena, (n->n_labels + 1) * sizeof *q.remove));
    for (; q.n_remove < n->n_labels; q.n_remove++)
        q.remove[q.n_remove] = n->labels[q.n_remove]->key;
    call_request(c, ORLOP__METHOD__NODE_LABEL, &q, &x->written);
    call_then(c, set_node_availability);
}

/* Returns false after sending an error response. */
static bool parse_availability(struct call *c, Orlop__NodeMode *ret) {
    static const char *const modes[] = {[ORLOP__NODE_MODE__NODE_ACTIVE] = "active",
                                        [ORLOP__NODE_MODE__NODE_CORDONED] = "pause",
                                        [ORLOP__NODE_MODE__NODE_DRAINING] = "drain"};
    for (size_t i = 0; i < array_len(modes); i++) {
        *ret = (Orlop__NodeMode) i;
        if (!strcasecmp(schema_text(c->body, "Availability"), modes[i])) return true;
    }
    call_refuse(c, 400, "Availability: expected active, pause or drain");
    return false;
}

static void update_node(struct call *c) {
    struct nodes *x = c->data;
    const Orlop__NodeInfo *n = find_node(c);
    if (!n) return;
    json_t *now = node_to_json(c, n);
    uint64_t version = (uint64_t) schema_integer(json_object_get(now, "Version"), "Index");
    bool same_role = !strcasecmp(schema_text(c->body, "Role"),
                                 schema_text(json_object_get(now, "Spec"), "Role"));
    json_decref(now);
    if (!docker_check_object_version(c, version) || !parse_availability(c, &x->mode)) return;
    if (same_role)
        replace_node_labels(c, n);
    else
        call_refuse(c, 400,
                    "Role: cannot be changed here; a manager must join as a scheduler, and 'orlop "
                    "node demote' makes it a worker");
}

void docker_update_node(struct call *c) {
    static const struct schema members[] = {
        {"Name Role Availability", SCHEMA_TEXT, NULL}, {"Labels", SCHEMA_PAIRS, NULL}, {0}};
    (void) init_call_data(c);
    if (call_parse_json_body(c, members)) request_nodes(c, update_node);
}

static void remove_node(struct call *c) {
    struct nodes *x = c->data;
    const Orlop__NodeInfo *n = find_node(c);
    Orlop__NodeRemoveRequest q = ORLOP__NODE_REMOVE_REQUEST__INIT;
    if (!n) return;
    if (*scheduler_role(x->all, n)) {
        call_refuse(c, 400, "node %s is a manager: 'orlop node demote' makes it a worker", n->name);
        return;
    }
    q.request = call_next_request_id(c);
    q.node = c->name;
    q.force = endpoint_parse_bool(http_query(c->http, "force"), false);
    call_request(c, ORLOP__METHOD__NODE_REMOVE, &q, &x->written);
    call_then(c, respond_ok);
}

void docker_remove_node(struct call *c) {
    (void) init_call_data(c);
    request_nodes(c, remove_node);
}
