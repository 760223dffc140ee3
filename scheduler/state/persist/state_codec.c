// SPDX-License-Identifier: Apache-2.0
/* Encodes a Raft snapshot. The message borrows from the state until it is packed; the rest is built in an arena. */
#include "state_codec.h"
#include "scheduler/state/data/locality.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/sanitize.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release_codec.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/state_feature.h"

/* A list of N new messages of TYPE in OUT->FIELD. */
#define NEW_LIST(a, out, field, n, type)                                                           \
    ((out)->field = arena_alloc((a), ((n) + 1) * sizeof(type *)), (out)->field != NULL)

static int put_app(struct arena *a, const struct app *app, Orlop__SnapshotApp *out) {
    out->spec = app_history_at(app, 0)->app;
    out->revision = state_revision(app);
    if (app->spec->requested) out->requested = app->spec->requested->app;
    out->removing = app->removing;
    out->remove_volumes = app->remove_volumes;
    out->leave_networks = app->leave_networks;
    out->updated_unix_ms = app->updated_ms;
    out->mod = app->mod;
    if (app->origin) out->origin = app->origin;
    if (app->files) out->files = app->files;
    out->checkout = app->checkout.id;
    out->checkout_revision = app->checkout.revision;
    out->logins = app->logins.v;
    out->n_logins = app->logins.n;
    out->history_revisions = arena_alloc(a, (app->n_history + 1) * sizeof(uint64_t));
    if (!NEW_LIST(a, out, history, app->n_history, Orlop__App) || !out->history_revisions)
        return -ENOMEM;
    for (size_t i = 0; i < app->n_history; i++) {
        out->history[i] = app->history[i]->app;
        out->history_revisions[i] = app->history[i]->revision;
    }
    out->n_history = out->n_history_revisions = app->n_history;
    const int r = app_history_encode(app, a, out);
    return r < 0 ? r : release_encode(app, a, out);
}

static Orlop__TaskAddress *address(struct arena *a, uint32_t network, uint32_t addr) {
    Orlop__TaskAddress *m = pb_new(a, task_address);
    if (!m) return NULL;
    m->network = network;
    m->address = addr;
    return m;
}

static Orlop__SnapshotUpdate *update(struct arena *a, const struct update *u) {
    Orlop__SnapshotUpdate *m = pb_new(a, snapshot_update);
    if (!m) return NULL;
    m->phase = u->phase;
    m->fallback = u->fallback;
    m->promoted = u->promoted;
    m->follows = u->follows;
    m->good_revision = u->good ? spec_id(u->good) : 0;
    m->first_revision = u->first_revision;
    m->unrunnable_revision = u->unrunnable ? spec_id(u->unrunnable) : 0;
    m->good_from = u->good_from;
    if (u->reason) m->reason = u->reason;
    m->since_unix_ms = u->since_ms;
    return m;
}

static int put_resting_slots(struct arena *a, const struct service *svc,
                             Orlop__SnapshotService *out) {
    out->resting = arena_alloc(a, svc->n_resting * sizeof *out->resting);
    if (!out->resting) return -ENOMEM;
    for (uint32_t slot = 1; slot <= SLOTS_MAX; slot++)
        if (slots_has(&svc->resting, slot)) out->resting[out->n_resting++] = slot;
    return 0;
}

static int put_service(struct arena *a, const struct service *svc, Orlop__SnapshotService *out) {
    out->app = svc->app->name;
    out->service = svc->name;
    out->id = svc->id;
    out->mod = svc->mod;
    out->generation = svc->generation;
    out->removed = svc->removed;
    out->current_from = svc->current_from + 1;
    out->restarted_idx = svc->restarted_idx;
    out->fresh_from = svc->fresh_from;
    out->unreserved = net_unreserved(svc->app->state, svc);
    if (svc->oneoff) out->oneoff = svc->oneoff->app;
    release_encode_service(svc, out);
    if (jobs_save_to_snapshot(a, svc, out) < 0 || scale_save_to_snapshot(a, svc, out) < 0)
        return -ENOMEM;
    if (svc->n_resting && put_resting_slots(a, svc, out) < 0) return -ENOMEM;
    if (svc->update.phase && !(out->update = update(a, &svc->update))) return -ENOMEM;
    if (!NEW_LIST(a, out, vips, svc->n_vips, Orlop__TaskAddress)) return -ENOMEM;
    for (size_t i = 0; i < svc->n_vips; i++) {
        out->vips[i] = address(a, svc->vips[i].network, svc->vips[i].address);
        if (!out->vips[i]) return -ENOMEM;
    }
    out->n_vips = svc->n_vips;
    return 0;
}

static int put_task(struct arena *a, struct task *t, Orlop__SnapshotTask *out) {
    out->task = t->id;
    out->app = t->service->app->name;
    out->service = t->service->name;
    out->slot = t->slot;
    out->revision = spec_id(t->spec);
    if (t->node) out->node = t->node->name;
    out->want = t->want;
    out->status = task_status_to_message(t, a);
    out->created_unix_ms = t->created_ms;
    out->assigned_idx = t->assigned_idx;
    out->drain_idx = t->drain_idx;
    out->drain_unix_ms = t->drain_ms;
    out->ended_unix_ms = t->ended_ms;
    out->generation = t->generation;
    out->forced = t->forced;
    out->lost = t->lost;
    out->tries = t->tries;
    out->ready_unix_ms = t->ready_ms;
    out->renew = t->renew;
    out->forget = t->forget;
    out->anonymous_released = t->anonymous_released;
    out->disk_released = t->disk_released;
    out->unsaved = t->unsaved;
    out->superseded = t->superseded;
    out->move = t->move;
    if (preemption_claim(t)) out->claim = t->more->preemption->node->name;
    if (preemption_left_for(t)) out->preempted_for = t->more->preemption->left_for;
    out->orders = (Orlop__TaskOrders *) (uintptr_t) &t->more->orders;
    if (t->more->devices && t->holds && t->node->state->rules >= RULES_DEVICES) {
        out->devices = t->more->devices->names;
        out->n_devices = t->more->devices->n;
    }
    out->root = task_root(t);
    out->addresses = task_addresses_to_messages(t, a);
    out->n_addresses = t->n_addresses;
    return out->status && out->addresses ? 0 : -ENOMEM;
}

static int put_apps(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    if (!NEW_LIST(a, out, apps, map_len(&s->apps), Orlop__SnapshotApp)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        Orlop__SnapshotApp *m = pb_new(a, snapshot_app);
        if (!m || put_app(a, value, m) < 0) return -ENOMEM;
        out->apps[out->n_apps++] = m;
    }
    return 0;
}

static int put_facts(struct arena *a, const struct service *svc, Orlop__Snapshot *out) {
    for (size_t i = svc->n_facts; i > 0; i--) { /* oldest first: they are pushed again in order */
        Orlop__ViewFact *m = pb_new(a, view_fact);
        if (!m) return -ENOMEM;
        m->app = svc->app->name;
        m->service = svc->name;
        m->spec_hash = arena_strdup(a, svc->facts[i - 1]);
        if (!m->spec_hash) return -ENOMEM;
        out->facts[out->n_facts++] = m;
    }
    return 0;
}

static int put_services_of(struct arena *a, const struct app *app, Orlop__Snapshot *out) {
    void *value;
    for (size_t i = 0; map_next(&app->services, &i, NULL, &value);) {
        Orlop__SnapshotService *m = pb_new(a, snapshot_service);
        if (!m || put_service(a, value, m) < 0 || put_facts(a, value, out) < 0) return -ENOMEM;
        out->services[out->n_services++] = m;
    }
    return 0;
}

/* As apply goes through them, not in the order of `changed`: what applies entries to a restored
 * state must do it in the same order as what never restored one, or the two drift apart. */
static int put_services(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    size_t n = 0;
    list_each (it, &s->services_changed) n++;
    if (!NEW_LIST(a, out, services, n, Orlop__SnapshotService) ||
        !NEW_LIST(a, out, facts, n * STATE_FACTS_MAX, Orlop__ViewFact))
        return -ENOMEM;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (put_services_of(a, value, out) < 0) return -ENOMEM;
    return 0;
}

static int put_tasks(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    if (!NEW_LIST(a, out, tasks, map_len(&s->tasks), Orlop__SnapshotTask)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) {
        Orlop__SnapshotTask *m = pb_new(a, snapshot_task);
        if (!m || put_task(a, value, m) < 0) return -ENOMEM;
        out->tasks[out->n_tasks++] = m;
    }
    return 0;
}

int state_encode_labels(struct arena *a, const struct node *n, Orlop__KeyValue ***ret,
                        size_t *ret_n) {
    const char *name;
    void *value;
    Orlop__KeyValue **v = arena_alloc(a, (map_len(&n->labels) + 1) * sizeof *v);
    for (size_t i = 0; v && map_next(&n->labels, &i, &name, &value);) {
        Orlop__KeyValue *m = pb_new(a, key_value);
        if (!m) return -ENOMEM;
        m->key = name;
        m->value = value;
        v[(*ret_n)++] = m;
    }
    *ret = v;
    return v ? 0 : -ENOMEM;
}

static int put_nodes(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    if (!NEW_LIST(a, out, nodes, map_len(&s->nodes), Orlop__SnapshotNode)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        struct node *n = value;
        Orlop__SnapshotNode *m = pb_new(a, snapshot_node);
        if (!m) return -ENOMEM;
        m->name = n->name;
        m->store = (ProtobufCBinaryData){sizeof n->store, n->store};
        m->boot = n->boot;
        m->inventory = n->inventory;
        m->up = n->up;
        m->mod = n->mod;
        m->synced_inc = n->synced_inc;
        m->number = n->number;
        m->mode = n->mode;
        m->returning_idx = n->returning_idx;
        m->leased = n->leased;
        m->down_unix_ms = n->down_ms;
        if (state_encode_labels(a, n, &m->labels, &m->n_labels) < 0) return -ENOMEM;
        out->nodes[out->n_nodes++] = m;
    }
    return 0;
}

static Orlop__SnapshotNetwork *network(struct arena *a, const struct state *s,
                                       const struct network *n) {
    Orlop__SnapshotNetwork *m = pb_new(a, snapshot_network);
    if (!m) return NULL;
    m->id = n->id;
    if (n->app) {
        m->app = n->app->name;
    } else {
        m->definition = n->def;
        m->tenant = n->tenant;
        if (n->left_by) m->left_by = n->left_by;
    }
    m->key = n->key;
    m->name = n->name;
    m->subnet = n->subnet;
    m->prefix_len = n->prefix_len;
    m->gateway = n->gateway;
    m->internal = n->internal;
    m->macvlan = n->macvlan;
    if (n->ipv6) m->ipv6 = n->ipv6->config;
    m->next_host = n->next_host;
    m->retired = n->retired;
    m->nameless = state_network_named(s, n->tenant, n->name) != n;
    m->created_unix_ms = n->created_ms;
    return m;
}

static int put_networks_of(struct arena *a, const struct state *s, const struct list *networks,
                           Orlop__Snapshot *out) {
    list_each (it, networks) {
        Orlop__SnapshotNetwork *m = network(a, s, list_entry(it, struct network, app_link));
        if (!m) return -ENOMEM;
        out->networks[out->n_networks++] = m;
    }
    return 0;
}

/* In the order of each list, for the same reason. */
static int put_networks(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    if (!NEW_LIST(a, out, networks, s->networks.n, Orlop__SnapshotNetwork)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (put_networks_of(a, s, &((struct app *) value)->networks, out) < 0) return -ENOMEM;
    return put_networks_of(a, s, &s->standing, out);
}

static int put_clients(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!NEW_LIST(a, out, clients, map_len(&s->clients), Orlop__SnapshotClient)) return -ENOMEM;
    list_each (it, &s->clients_by_age) {
        struct client *c = list_entry(it, struct client, age);
        Orlop__SnapshotClient *m = pb_new(a, snapshot_client);
        if (!m) return -ENOMEM;
        m->client = (ProtobufCBinaryData){strlen(c->key), (uint8_t *) c->key};
        m->number = c->number;
        m->time_unix_ms = c->time_ms;
        m->answer = (ProtobufCBinaryData){c->answer_len, c->answer};
        m->error = c->error;
        m->error_text = c->error_text;
        m->tenant = c->tenant;
        out->clients[out->n_clients++] = m;
    }
    return 0;
}

static int put_resting(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!NEW_LIST(a, out, resting, s->addresses.n, Orlop__SnapshotRest)) return -ENOMEM;
    list_each (it, &s->resting) {
        const struct holding *h = list_entry(it, struct holding, rest);
        Orlop__SnapshotRest *m = pb_new(a, snapshot_rest);
        if (!m) return -ENOMEM;
        m->network = h->network;
        m->address = h->address;
        m->released_unix_ms = h->released_ms;
        m->barrier_idx = h->barrier_idx;
        if (s->rules >= RULES_ADDRESSES_COUNT) m->had_by = h->had_by;
        out->resting[out->n_resting++] = m;
    }
    return 0;
}

static int put_volumes(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!NEW_LIST(a, out, volumes_gone, s->n_volumes_gone, Orlop__SnapshotVolume)) return -ENOMEM;
    list_each (it, &s->volumes_gone) {
        const struct tomb *t = list_entry(it, struct tomb, link);
        Orlop__SnapshotVolume *m = pb_new(a, snapshot_volume);
        if (!m) return -ENOMEM;
        m->name = t->name;
        m->idx = t->idx;
        out->volumes_gone[out->n_volumes_gone++] = m;
    }
    return 0;
}

static int put_homes(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    const char *volume;
    void *value;
    if (!NEW_LIST(a, out, homes, map_len(&s->homes), Orlop__SnapshotHome)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->homes, &i, &volume, &value);) {
        struct home *h = value;
        Orlop__SnapshotHome *m = pb_new(a, snapshot_home);
        if (!m) return -ENOMEM;
        m->volume = volume;
        m->node = h->node;
        m->size_bytes = h->size_bytes;
        m->lost = h->lost;
        m->missing = h->missing;
        out->homes[out->n_homes++] = m;
    }
    return 0;
}

static int put_contents(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    void *value;
    if (!NEW_LIST(a, out, contents, map_len(&s->contents), Orlop__StoredContent)) return -ENOMEM;
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);)
        out->contents[out->n_contents++] = ((struct stored_content *) value)->m;
    return 0;
}

int state_encode(const struct state *s, uint8_t **ret, size_t *ret_len) {
    return state_encode_with_journal(s, (ProtobufCBinaryData){0}, ret, ret_len);
}

int state_encode_with_journal(const struct state *s, ProtobufCBinaryData journal, uint8_t **ret,
                              size_t *ret_len) {
    struct arena a;
    arena_init(&a, SIZE_MAX / 2); /* lists only: as large as the state */
    Orlop__Snapshot m = ORLOP__SNAPSHOT__INIT;
    m.format = s->rules < STATE_CODEC_CHECKED_FROM_VERSION ? STATE_CODEC_FORMAT
                                                           : STATE_CODEC_FORMAT_CHECKED;
    m.journal = journal;
    m.inc = s->inc;
    m.restored = s->restored;
    m.rules = s->rules;
    m.applied_idx = s->applied_idx;
    m.next_network = s->next_network;
    m.next_service = s->next_service;
    m.next_vip = s->next_vip;
    Orlop__Pools pools;
    pools_to_pb(&s->pools, &pools);
    if (s->pools.chosen) m.pools = &pools;
    Orlop__Placing placing;
    place_policy_to_message(&s->placing, &placing);
    if (s->rules >= RULES_CHOICE) m.placing = &placing;
    m.next_node = s->next_node;
    m.time_unix_ms = s->now_ms;
    m.node_up_unix_ms = s->node_up_ms;
    int r = put_apps(&a, s, &m);
    if (!r) r = put_services(&a, s, &m);
    if (!r) r = put_tasks(&a, s, &m);
    if (!r) r = put_nodes(&a, s, &m);
    if (!r) r = put_networks(&a, s, &m);
    if (!r) r = put_clients(&a, s, &m);
    if (!r) r = put_resting(&a, s, &m);
    if (!r) r = put_volumes(&a, s, &m);
    if (!r) r = put_contents(&a, s, &m);
    if (!r) r = members_list(s, &a, &m.members, &m.n_members);
    m.next_member = s->next_member;
    if (!r) r = identities_save_to_snapshot(&a, s, &m);
    if (!r) r = put_homes(&a, s, &m);
    if (!r) r = STATE_FEATURES_CALL(save, &a, s, &m);
    if (!r) *ret = pb_pack(&m.base, ret_len);
    if (!r && !*ret) r = -ENOMEM;
    if (!r) (void) sanitize_strings(m.base.descriptor, *ret, *ret_len);
    arena_fini(&a);
    return r;
}
