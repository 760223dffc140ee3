// SPDX-License-Identifier: Apache-2.0
/* Decodes a Raft snapshot: rows first, then their references. It is validated like untrusted input, so that
 * corruption fails the start instead of causing a crash later. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/sanitize.h"
#include "proto/model/upgrade.h"
#include "proto/validate/check.h"
#include "scheduler/state/apps/checkout.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release_codec.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/tables.h"
#include "state_codec.h"

#define BAD(err, ...) err_say((err), -EBADMSG, "Raft snapshot: " __VA_ARGS__)

static int make_spec(const Orlop__App *app, uint64_t revision, struct spec **ret, struct err *err) {
    int r = app ? check_app_stored(app, err) : -EINVAL;
    if (r == -EINVAL) return BAD(err, "an app's revision is damaged");
    return r < 0 ? r : spec_copy_sealed(app, revision, ret);
}

static int get_history(struct app *a, const Orlop__SnapshotApp *m, struct err *err) {
    for (size_t i = m->n_history; i > 0; i--) { /* oldest first: each is put before the others */
        struct spec *old;
        int r = make_spec(m->history[i - 1], m->history_revisions[i - 1], &old, err);
        if (!r) r = app_history_push(a, old);
        if (r < 0) return r;
    }
    return 0;
}

static int get_app(struct state *s, const Orlop__SnapshotApp *m, struct err *err) {
    struct spec *p;
    struct app *a;
    if (m->n_history != m->n_history_revisions)
        return BAD(err, "an app's history lacks revision numbers");
    int r = make_spec(m->spec, m->revision, &p, err);
    if (r < 0) return r;
    char key[TENANT_FULL_MAX];
    if (state_app(s, state_app_key(s, p->app, key))) {
        spec_unref(p);
        return BAD(err, "duplicate app");
    }
    r = state__add_app(s, key, &a);
    if (r < 0) {
        spec_unref(p);
        return r;
    }
    a->spec = p;
    a->removing = m->removing;
    a->remove_volumes = m->remove_volumes;
    a->leave_networks = m->leave_networks;
    a->updated_ms = m->updated_unix_ms;
    a->mod = m->mod;
    if (*m->origin && !(a->origin = mem_strdup(m->origin))) return -ENOMEM;
    if (*m->files && !(a->files = mem_strdup(m->files))) return -ENOMEM;
    checkout_record(a, m->checkout, m->checkout_revision);
    if (check_logins(m->logins, m->n_logins, NULL) < 0)
        return BAD(err, "registry credentials are damaged");
    r = credentials_merge(NULL, m->logins, m->n_logins, &a->logins, err);
    if (r >= 0 && m->requested) r = make_spec(m->requested, m->revision, &p->requested, err);
    if (r >= 0) r = get_history(a, m, err);
    if (r >= 0) r = app_history_decode(a, m);
    return r < 0 ? r : release_decode(a, m->release, err);
}

static int get_network(struct state *s, const Orlop__SnapshotNetwork *m, struct err *err) {
    struct app *a = state_app(s, m->app);
    bool standing = !*m->app && m->definition;
    if ((!a && !standing) || !m->id || state_network(s, m->id) || m->prefix_len < 8 ||
        m->prefix_len > 29 || (m->subnet & ~net_mask(m->prefix_len)))
        return BAD(err, "network %s is damaged", m->name);
    int r = net_restore(s, a, m);
    return r == -EINVAL ? BAD(err, "network %s is damaged", m->name) : r;
}

static int get_vips(struct state *s, struct service *svc, const Orlop__SnapshotService *m,
                    struct err *err) {
    svc->vips = mem_array(m->n_vips + 1, sizeof *svc->vips);
    if (!svc->vips) return -ENOMEM;
    for (size_t i = 0; i < m->n_vips; i++) {
        struct vip v = {m->vips[i]->network, m->vips[i]->address};
        struct network *n = state_network(s, v.network);
        const struct holding *h = state_holding(s, 0, v.address);
        if (!n || (h && h->held)) return BAD(err, "a virtual address is damaged");
        if (index_set(&n->services, svc->id, svc) < 0) return -ENOMEM;
        svc->vips[svc->n_vips++] = v;
        n->n_users++;
        int r = v.address ? net_hold_global(s, v.address) : 0;
        if (r < 0) return r;
    }
    return 0;
}

static int get_update(struct service *svc, const Orlop__SnapshotUpdate *m, struct err *err) {
    struct spec *good = m->good_revision ? app_history_find(svc->app, m->good_revision) : NULL;
    struct spec *unrunnable =
        m->unrunnable_revision ? app_history_find(svc->app, m->unrunnable_revision) : NULL;
    if (m->phase < ORLOP__UPDATE_PHASE__UPDATE_DONE ||
        m->phase > ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK || !good != !m->good_revision ||
        (good && !spec_find(good, svc->name)) ||
        (m->unrunnable_revision &&
         (!unrunnable || m->phase != ORLOP__UPDATE_PHASE__UPDATE_PAUSED)) ||
        (m->fallback && m->phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING))
        return BAD(err, "the update of service %s is damaged", svc->name);
    svc->update.phase = m->phase;
    svc->update.fallback = m->fallback;
    svc->update.promoted = m->promoted;
    svc->update.follows = m->follows;
    svc->update.good = good ? spec_ref(good) : NULL;
    svc->update.unrunnable = unrunnable ? spec_ref(unrunnable) : NULL;
    svc->update.first_revision = m->first_revision;
    svc->update.good_from = m->good_from;
    svc->update.since_ms = m->since_unix_ms;
    return *m->reason ? update_set_reason(svc, m->reason) : 0;
}

static int get_service(struct state *s, const Orlop__SnapshotService *m, struct err *err) {
    struct app *a = state_app(s, m->app);
    if (!a || map_get(&a->services, m->service) || !check_is_name(m->service, CHECK_NAME_MAX) ||
        (!m->removed && !m->oneoff && !spec_find(a->spec, m->service)))
        return BAD(err, "service %.80s is damaged", m->service);
    struct service *svc;
    int r = state__add_service(s, a, m->service, &svc);
    if (!r && m->oneoff) r = make_spec(m->oneoff, 0, &svc->oneoff, err);
    if (r < 0) return r;
    if (svc->oneoff && !spec_find(svc->oneoff, m->service))
        return BAD(err, "one-off %.80s is damaged", m->service);
    svc->id = m->id;
    svc->mod = svc->mod_before = m->mod;
    svc->generation = m->generation;
    svc->current_from = m->current_from ? m->current_from - 1 : m->generation;
    svc->restarted_idx = m->restarted_idx;
    svc->fresh_from = m->fresh_from;
    svc->removed = m->removed;
    for (size_t i = 0; i < m->n_resting; i++) {
        if (!m->resting[i] || m->resting[i] > SLOTS_MAX)
            return BAD(err, "a slot of service %s is damaged", svc->name);
        svc->n_resting += slots_add(&svc->resting, m->resting[i]);
    }
    if (m->update) r = get_update(svc, m->update, err);
    if (!r) r = release_decode_service(svc, m, err);
    if (!r) r = jobs_load_from_snapshot(svc, m->job, err);
    if (!r) r = scale_load_from_snapshot(svc, m->scale);
    if (!r) r = get_vips(s, svc, m, err);
    return r < 0 ? r : net_reserve_but(s, svc, m->unreserved);
}

static int take_number(struct state *s, struct node *n, const Orlop__SnapshotNode *m,
                       struct err *err) {
    const struct node *other = state_node_numbered(s, m->number);
    if (m->number > STATE_NODES_MAX || (other && other != n))
        return BAD(err, "the number of node %s is damaged", m->name);
    return state__set_node_number(n, m->number);
}

static int get_node(struct state *s, const Orlop__SnapshotNode *m, struct err *err) {
    if (!check_is_name(m->name, CHECK_NAME_MAX) || m->store.len != 16 || !m->inventory ||
        state_node(s, m->name) || map_len(&s->nodes) >= state_nodes_max(s))
        return BAD(err, "node %.80s is damaged", m->name);
    struct node *n;
    int r = state__add_node(s, m->name, &n);
    if (r < 0) return r;
    r = state__set_node_inventory(n, m->inventory);
    if (r < 0) return r;
    memcpy(n->store, m->store.data, 16);
    if (m->number) r = take_number(s, n, m, err);
    if (r < 0) return r;
    n->boot = m->boot;
    n->up = m->up;
    n->returning_idx = m->returning_idx;
    n->leased = m->leased;
    n->down_ms = m->down_unix_ms;
    if (m->mode > ORLOP__NODE_MODE__NODE_DRAINING)
        return BAD(err, "the mode of node %s is damaged", m->name);
    n->mode = m->mode;
    n->mod = n->mod_before = m->mod;
    n->synced_inc = m->synced_inc;
    if (m->n_labels > STATE_LABELS_MAX) return BAD(err, "node %s has too many labels", m->name);
    for (size_t i = 0; i < m->n_labels && !r; i++) {
        r = check_node_label(m->labels[i]->key, m->labels[i]->value, err);
        if (!r) r = state__set_label(n, m->labels[i]->key, m->labels[i]->value);
    }
    return r;
}

/* --- tasks ----------------------------------------------------------------------------------- */

static int get_addresses(struct state *s, struct task *t, const Orlop__SnapshotTask *m,
                         struct err *err) {
    if (task__set_addresses(t, m->addresses, m->n_addresses) < 0) return -ENOMEM;
    for (size_t i = 0; t->holds && i < t->n_addresses; i++) {
        const struct task_address *to = &t->addresses[i];
        struct network *n = state_network(s, to->network);
        if (!n || !net_contains(n, to->address) || blocks_holder(n, to->address))
            return BAD(err, "an address of task %s is damaged", t->id);
        uint32_t next_host = n->next_host;
        int r = net_hold(s, n, to->address, t->node);
        if (!r && i < t->def->def->n_networks)
            r = net_ipv6_reserve_static(s, n, to->address, t->def->def->networks[i]);
        if (r < 0) return r;
        n->next_host = next_host;
    }
    return 0;
}

static int check_task(const struct state *s, const Orlop__SnapshotTask *m, struct err *err) {
    Orlop__TaskStatus *st = m->status;
    if (!check_is_task_id(m->task) || (*m->root && !check_is_task_id(m->root)) ||
        state_task(s, m->task) || !st || check_statuses(&st, 1, NULL) < 0 || m->slot == 0 ||
        m->slot > SLOTS_MAX || m->n_addresses > UINT8_MAX || m->want < ORLOP__WANT__WANT_RUN ||
        m->want > ORLOP__WANT__WANT_STOP || (*m->node && !state_node(s, m->node)))
        return BAD(err, "task %.80s is damaged", m->task);
    bool final = rule_state_is_final(st->state), pending = st->state == ORLOP__TASK_STATE__PENDING;
    if (!final && pending != !*m->node)
        return BAD(err, "the state of task %s contradicts its node assignment", m->task);
    if (st->gone && !final)
        return BAD(err, "task %s is marked as cleaned up, but has not ended", m->task);
    return 0;
}

static int get_preemption(struct state *s, struct task *t, const Orlop__SnapshotTask *m,
                          struct err *err) {
    struct node *n = state_node(s, m->claim);
    if (!*m->claim) return *m->preempted_for ? preemption__mark_victim(t, m->preempted_for) : 0;
    if (!n || t->node || rule_final(t))
        return BAD(err, "the preemption record of task %s is damaged", m->task);
    return preemption__claim(t, n);
}

int state_decode_task(struct state *s, const Orlop__SnapshotTask *m, struct err *err) {
    int r = check_task(s, m, err);
    if (r < 0) return r;
    struct service *svc = state_service(s, m->app, m->service);
    struct spec *p = svc && svc->oneoff ? svc->oneoff : NULL;
    if (svc && !p) p = app_history_find(svc->app, m->revision);
    if (!p || !spec_find(p, m->service)) return BAD(err, "task %s has no spec", m->task);
    struct task *t;
    r = state__add_task(s, svc, m->task, m->slot, p, &t);
    if (!r) r = task__set_status(t, m->status);
    if (!r && *m->node) r = devices__set(t, m->devices, m->n_devices);
    if (!r && m->orders) r = task__set_orders(t, m->orders);
    if (!r && *m->root) r = task__set_first_task_id(t, m->root);
    if (r < 0) return r;
    t->status.gone = m->status->gone;
    t->want = m->want;
    t->generation = m->generation;
    t->forced = m->forced;
    t->lost = m->lost;
    t->tries = m->tries;
    t->ready_ms = m->ready_unix_ms;
    t->renew = m->renew;
    t->forget = m->forget;
    t->anonymous_released = m->anonymous_released;
    t->disk_released = m->disk_released;
    if (unsaved__set(s, t, m->unsaved) < 0) return -ENOMEM;
    t->superseded = m->superseded;
    t->move = m->move;
    t->created_ms = m->created_unix_ms;
    t->assigned_idx = m->assigned_idx;
    t->drain_idx = m->drain_idx;
    t->drain_ms = m->drain_unix_ms;
    t->ended_ms = m->ended_unix_ms;
    struct node *n = *m->node ? state_node(s, m->node) : NULL;
    if (n) state__assign_task_to_node(t, n, !t->status.gone);
    r = get_preemption(s, t, m, err);
    return r < 0 ? r : get_addresses(s, t, m, err);
}

/* --- the rest -------------------------------------------------------------------------------- */

static int get_client(struct state *s, const Orlop__SnapshotClient *m, struct err *err) {
    char key[33] = "";
    if (m->client.len != 32) return BAD(err, "a client's id is damaged");
    memcpy(key, m->client.data, 32);
    if (map_get(&s->clients, key) || strspn(key, "0123456789abcdef") != 32)
        return BAD(err, "a client's id is damaged");
    struct client *c;
    int r = state__add_client(s, key, &c);
    if (r < 0) return r;
    c->number = m->number;
    c->time_ms = m->time_unix_ms;
    if (state__set_client_tenant(c, m->tenant) < 0 ||
        state__set_client_error(c, m->error, m->error_text) < 0)
        return -ENOMEM;
    c->answer_len = m->answer.len;
    if (!m->answer.len) return 0;
    c->answer = mem_dup(m->answer.data, m->answer.len);
    return c->answer ? 0 : -ENOMEM;
}

static int get_fact(struct state *s, const Orlop__ViewFact *m, struct err *err) {
    struct service *svc = state_service(s, m->app, m->service);
    if (!svc || strlen(m->spec_hash) != SPEC_HASH_MAX - 1)
        return BAD(err, "a completion record of %.80s is damaged", m->service);
    state__record_completed_hash(svc, m->spec_hash);
    return 0;
}

static int get_home(struct state *s, const Orlop__SnapshotHome *m, struct err *err) {
    if (!*m->volume || !check_is_name(m->node, CHECK_NAME_MAX))
        return BAD(err, "the location of a volume is damaged");
    int r = locality_insert_volume_record(s, m->volume, m->node, m->size_bytes);
    if (!r && m->lost) locality_set_lost(s, m->volume, true);
    if (!r && m->missing) locality_set_missing(s, m->volume, true);
    return r;
}

static int get_content(struct state *s, const Orlop__StoredContent *m, struct err *err) {
    return state_load_result(secret_store_restore(s, m, err), "a secret or config", err);
}

/* Of a release that had one node, and nowhere else to look for a volume. */
static int settle_all(struct state *s) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->tasks, &i, NULL, &value);)
        if (((struct task *) value)->node) r = locality_record_task(s, value);
    return r;
}

#define EACH(list, n, get)                                                                         \
    for (size_t i_ = 0; i_ < (n) && !r; i_++) r = get(s, (list)[i_], err)

static int fill(struct state *s, const Orlop__Snapshot *m, struct err *err) {
    int r = 0;
    s->inc = m->inc;
    s->restored = m->restored;
    s->rules = m->rules;
    s->applied_idx = s->tombs_since = m->applied_idx;
    s->now_ms = m->time_unix_ms;
    s->next_node = m->next_node; /* what is free from there on is not in the snapshot */
    s->node_up_ms = m->node_up_unix_ms;
    s->pools = pools_from_pb(m->pools);
    if (place_policy_update_from_message(&s->placing, m->placing, NULL) < 0)
        return BAD(err, "the placement settings are damaged");
    r = STATE_FEATURES_CALL(load_before_apps, s, m, err);
    EACH(m->apps, m->n_apps, get_app);
    EACH(m->networks, m->n_networks, get_network);
    EACH(m->services, m->n_services, get_service);
    EACH(m->nodes, m->n_nodes, get_node);
    EACH(m->tasks, m->n_tasks, state_decode_task);
    for (size_t i = 0; i < m->n_volumes_gone && !r; i++)
        r = state__add_volume_tombstone(s, m->volumes_gone[i]->name, m->volumes_gone[i]->idx);
    EACH(m->homes, m->n_homes, get_home);
    if (!m->next_node && !r) r = settle_all(s);
    EACH(m->clients, m->n_clients, get_client);
    EACH(m->facts, m->n_facts, get_fact);
    EACH(m->contents, m->n_contents, get_content);
    if (!r) r = STATE_FEATURES_CALL(load, s, m, err);
    if (!r) r = identities_restore(s, m, err);
    for (size_t i = 0; i < m->n_resting && !r; i++) r = net_restore_cooldown(s, m->resting[i]);
    if (!r) r = members_restore(s, m, err);
    s->next_network = m->next_network;
    s->next_service = m->next_service;
    s->next_vip = m->next_vip;
    if (m->next_node) s->next_node = m->next_node;
    return r;
}

static bool is_index(const ProtobufCFieldDescriptor *f) {
    size_t n = strlen(f->name);
    if (f->type != PROTOBUF_C_TYPE_UINT64 || f->label == PROTOBUF_C_LABEL_REPEATED) return false;
    return str_eq(f->name, "mod") || (n >= 3 && str_eq(f->name + n - 3, "idx"));
}

/* Every index below M, whatever it is of, so that none is forgotten when there is a new one. */
static void cap_indices(ProtobufCMessage *m, uint64_t idx) {
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        char *at = (char *) m + f->offset;
        if (is_index(f)) {
            uint64_t *v = (uint64_t *) (void *) at;
            if (*v > idx) *v = idx;
        }
        if (f->type != PROTOBUF_C_TYPE_MESSAGE || (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
            continue;
        bool many = f->label == PROTOBUF_C_LABEL_REPEATED;
        size_t n = many ? *(size_t *) (void *) ((char *) m + f->quantifier_offset) : 1;
        ProtobufCMessage **list = many ? *(ProtobufCMessage ***) (void *) at : (void *) at;
        for (size_t k = 0; k < n; k++)
            if (list[k]) cap_indices(list[k], idx);
    }
}

/* Releases up to 0.2.0 have written texts that were cut within a character. */
static Orlop__Snapshot *unpack(struct arena *a, const uint8_t *data, size_t len) {
    const ProtobufCMessageDescriptor *desc = &orlop__snapshot__descriptor;
    Orlop__Snapshot *m = arena_unpack(a, desc, data, len);
    if (m || a->exhausted) return m;
    arena_fini(a);
    auto_free uint8_t *copy = mem_dup(data, len);
    a->exhausted = !copy;
    return copy && sanitize_strings(desc, copy, len) ? arena_unpack(a, desc, copy, len) : NULL;
}

static int decode(struct state *s, uint64_t idx, const uint8_t *data, size_t len,
                  ProtobufCBinaryData *ret_journal, struct err *err) {
    struct arena a;
    arena_init(&a, STATE_DECODE_BUDGET(len));
    Orlop__Snapshot *m = unpack(&a, data, len);
    int r;
    if (!m && a.exhausted && !a.over)
        r = -ENOMEM; /* others may have had it */
    else if (!m)
        r = BAD(err, "invalid encoding");
    else if (m->format != STATE_CODEC_FORMAT && m->format != STATE_CODEC_FORMAT_CHECKED)
        r = BAD(err, "format %u is from another version of orlop", m->format);
    else if (m->rules > STATE_VERSION_NEWEST)
        r = err_say(err, -ENOTSUP, "the state is from a newer version of Orlop; upgrade this node");
    else {
        if (idx != UINT64_MAX) cap_indices(&m->base, idx);
        r = fill(s, m, err);
        if (!r && ret_journal && m->journal.len) {
            ret_journal->len = m->journal.len;
            ret_journal->data = mem_dup(m->journal.data, m->journal.len);
            if (!ret_journal->data) r = -ENOMEM;
        }
    }
    arena_fini(&a);
    return r;
}

int state_decode(struct state *s, const uint8_t *data, size_t len, struct err *err) {
    return decode(s, UINT64_MAX, data, len, NULL, err);
}

int state_decode_as_of(struct state *s, uint64_t idx, const uint8_t *data, size_t len,
                       struct err *err) {
    return decode(s, idx, data, len, NULL, err);
}

int state_decode_with_journal(struct state *s, const uint8_t *data, size_t len,
                              ProtobufCBinaryData *ret_journal, struct err *err) {
    *ret_journal = (ProtobufCBinaryData){0};
    return decode(s, UINT64_MAX, data, len, ret_journal, err);
}
