// SPDX-License-Identifier: Apache-2.0
/* Translates simulation steps into log entries. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/constraint.h"
#include "proto/model/device_kinds.h"
#include "scheduler/state/rules.h"
#include "simulation.h"

enum { NAME_MAX_BYTES = 24, LABEL_BYTES = 512 };

/* --- nodes ----------------------------------------------------------------------------------- */

/* Labels the Ith node of the group N. */
static int label_node(struct simulation *m, char *node, const Orlop__SimNodes *n, uint32_t i,
                      struct err *why) {
    int r = 0;
    for (size_t k = 0; !r && k < n->n_labels; k++) {
        const Orlop__SimLabel *l = n->labels[k];
        Orlop__NodeLabelRequest q = ORLOP__NODE_LABEL_REQUEST__INIT;
        Orlop__KeyValue kv = ORLOP__KEY_VALUE__INIT, *set = &kv;
        char value[LABEL_BYTES];
        if (l->cycle) snprintf(value, sizeof value, "%s%u", l->value, i % l->cycle + 1);
        kv.key = l->key;
        kv.value = l->cycle ? value : l->value;
        q.node = node;
        q.set = &set;
        q.n_set = 1;
        r = sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_NODE_LABEL, &q.base, &q.request,
                                         why);
    }
    return r;
}

static int add_node(struct simulation *m, const Orlop__SimNodes *n, uint32_t i, struct err *why) {
    Orlop__Inventory node_inventory = ORLOP__INVENTORY__INIT;
    Orlop__EntryNodeRegister registration = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__EntryNodeSync sync = ORLOP__ENTRY_NODE_SYNC__INIT;
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    uint8_t store[16] = {1};
    char name[NAME_MAX_BYTES], kvm[] = "kvm", arch[] = "x86_64";
    char gpu_names[DEVICES_PER_NODE_MAX][32];
    const char *gpus[DEVICES_PER_NODE_MAX];
    const char *alias = DEVICE_KIND_NVIDIA "=" DEVICE_ALL;
    if (n->gpus > DEVICES_PER_NODE_MAX)
        return err_say(why, -EINVAL, "a node has at most %d GPUs", DEVICES_PER_NODE_MAX);
    do snprintf(name, sizeof name, "node%u", m->next_node++);
    while (state_node(&m->state, name));
    node_inventory.hostname = registration.node = sync.node = up.node = name;
    node_inventory.cpu_millis = n->cpu_millis;
    node_inventory.memory_bytes = n->memory_bytes;
    node_inventory.arch = arch;
    node_inventory.microvms = kvm;
    node_inventory.limits_disk = node_inventory.user_namespaces = true;
    node_inventory.rules = STATE_VERSION_NEWEST;
    node_inventory.reports_devices = true;
    node_inventory.devices = gpus;
    node_inventory.device_aliases = &alias;
    node_inventory.n_device_aliases = n->gpus > 0;
    for (uint32_t k = 0; k < n->gpus; k++) {
        snprintf(gpu_names[k], sizeof gpu_names[k], DEVICE_KIND_NVIDIA "=%u", k);
        gpus[node_inventory.n_devices++] = gpu_names[k];
    }
    registration.boot = 1;
    registration.store = (ProtobufCBinaryData){sizeof store, store};
    registration.inventory = &node_inventory;
    up.acked_idx = UINT64_MAX;
    int r = sim__apply_entry(m, ORLOP__ENTRY__WHAT_NODE_REGISTER, &registration, why);
    if (!r) r = sim__apply_entry(m, ORLOP__ENTRY__WHAT_NODE_SYNC, &sync, why);
    if (!r) r = sim__apply_entry(m, ORLOP__ENTRY__WHAT_NODE_UP, &up, why);
    up.leased = true;
    if (!r) r = sim__apply_entry(m, ORLOP__ENTRY__WHAT_NODE_UP, &up, why);
    return r ? r : label_node(m, name, n, i, why);
}

static int add_nodes(struct simulation *m, const Orlop__SimNodes *n, struct err *why) {
    if (map_len(&m->state.nodes) + n->count > state_nodes_max(&m->state))
        return err_say(why, -EINVAL, "a cluster has at most %u nodes", state_nodes_max(&m->state));
    int r = 0;
    for (uint32_t i = 0; !r && i < n->count; i++) r = add_node(m, n, i, why);
    return r;
}

static int lose_node(struct simulation *m, const struct node *n, struct err *why) {
    Orlop__EntryNodeDown down = ORLOP__ENTRY_NODE_DOWN__INIT;
    if (!n->up) return 0;
    list_each (it, &n->tasks) m->out->lost += rule_lives(list_entry(it, struct task, node_link));
    down.node = n->name;
    return sim__apply_entry(m, ORLOP__ENTRY__WHAT_NODE_DOWN, &down, why);
}

static int drain_node(struct simulation *m, const struct node *n, struct err *why) {
    Orlop__NodeModeRequest q = ORLOP__NODE_MODE_REQUEST__INIT;
    q.node = n->name;
    q.mode = ORLOP__NODE_MODE__NODE_DRAINING;
    return sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_NODE_MODE, &q.base, &q.request, why);
}

static int each_node(struct simulation *m, const Orlop__SimWhich *w,
                     int (*act)(struct simulation *, const struct node *, struct err *),
                     struct err *why) {
    struct constraint parsed;
    size_t found = 0;
    int r = *w->node ? 0 : constraint_parse(w->constraint, &parsed, why);
    map_each_while (!r, const struct node, n, &m->state.nodes) {
        if (*w->node ? !str_eq(n->name, w->node) : !rule_meets(n, w->constraint)) continue;
        found++;
        r = act(m, n, why);
    }
    if (r || found) return r;
    return *w->node ? err_say(why, -ENOENT, "no such node: %s", w->node)
                    : err_say(why, -ENOENT, "no node matches %s", w->constraint);
}

/* --- apps ------------------------------------------------------------------------------------ */

/* No registry is contacted: an unchanged image name keeps its previous digest. */
static void keep_digests(const struct app *previous, Orlop__App *app) {
    for (size_t i = 0; previous && i < app->n_services; i++) {
        Orlop__Service *d = app->services[i];
        const struct spec_service *before = spec_find(previous->spec, d->name);
        if (before && str_eq(before->def->image, d->image))
            d->image_digest = before->def->image_digest;
    }
}

static int up(struct simulation *m, Orlop__App *app, struct arena *a, struct err *why) {
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    const struct app *previous = state_app(&m->state, app->name);
    const char *origin =
        previous ? previous->origin : NULL; /* the node that bind mounts refer to */
    size_t first = 0;
    if (!origin && !map_next(&m->state.nodes, &first, &origin, NULL)) origin = "";
    keep_digests(previous, app);
    q.app = app;
    q.origin = arena_strdup(a, origin);
    q.remove_orphans = q.start = true;
    return q.origin ? sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_APP_APPLY, &q.base,
                                                   &q.request, why)
                    : -ENOMEM;
}

static int down(struct simulation *m, const char *app, struct err *why) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    if (!state_app(&m->state, app)) return err_say(why, -ENOENT, "no such app: %s", app);
    q.app = app;
    return sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_APP_REMOVE, &q.base, &q.request, why);
}

static int scale_app(struct simulation *m, Orlop__AppScaleRequest *q, struct err *why) {
    return sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_APP_SCALE, &q->base, &q->request,
                                        why);
}

static int scale_by_factor(struct simulation *m, const Orlop__SimTimes *t, struct arena *a,
                           struct err *why) {
    Orlop__AppScaleRequest q = ORLOP__APP_SCALE_REQUEST__INIT;
    const struct app *app = state_app(&m->state, t->app);
    if (!app) return err_say(why, -ENOENT, "no such app: %s", t->app);
    size_t n = app->spec->app->n_services;
    Orlop__ScaleTo *to = arena_alloc(a, n * sizeof *to);
    q.app = t->app;
    q.services = arena_alloc(a, n * sizeof *q.services);
    if (!to || !q.services) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        const struct spec_service *def = &app->spec->services[i];
        if (spec_is_global(def) || def->once || def->def->schedule || def->def->autoscale) continue;
        uint64_t replicas = (def->def->replicas * t->thousandths + 999) / 1000;
        orlop__scale_to__init(&to[i]);
        to[i].service = arena_strdup(a, def->def->name);
        to[i].replicas = replicas < UINT32_MAX ? (uint32_t) replicas : UINT32_MAX;
        if (!to[i].service) return -ENOMEM;
        q.services[q.n_services++] = &to[i];
    }
    return scale_app(m, &q, why);
}

static int set_placement(struct simulation *m, Orlop__Placing *how, struct err *why) {
    Orlop__NodePlacementRequest q = ORLOP__NODE_PLACEMENT_REQUEST__INIT;
    q.placing = how;
    return sim__admit_and_apply_request(m, ORLOP__ENTRY__WHAT_NODE_PLACEMENT, &q.base, &q.request,
                                        why);
}

int sim__step(struct simulation *m, Orlop__SimStep *step, struct arena *a, struct err *why) {
    switch (step->what_case) {
    case ORLOP__SIM_STEP__WHAT_UP:
        return up(m, step->up, a, why);
    case ORLOP__SIM_STEP__WHAT_DOWN:
        return down(m, step->down, why);
    case ORLOP__SIM_STEP__WHAT_SCALE:
        return scale_app(m, step->scale, why);
    case ORLOP__SIM_STEP__WHAT_TIMES:
        return scale_by_factor(m, step->times, a, why);
    case ORLOP__SIM_STEP__WHAT_NODES:
        sim__queue_all_apps(m);
        return add_nodes(m, step->nodes, why);
    case ORLOP__SIM_STEP__WHAT_LOSE:
        sim__queue_all_apps(m);
        return each_node(m, step->lose, lose_node, why);
    case ORLOP__SIM_STEP__WHAT_DRAIN:
        sim__queue_all_apps(m);
        return each_node(m, step->drain, drain_node, why);
    case ORLOP__SIM_STEP__WHAT_PLACING:
        sim__queue_all_apps(m);
        return set_placement(m, step->placing, why);
    case ORLOP__SIM_STEP__WHAT__NOT_SET:
    case _ORLOP__SIM_STEP__WHAT__CASE_IS_INT_SIZE:
        break;
    }
    return 0;
}
