// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "blocker.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/model/disk_space.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/core/feature.h"
#include "scheduler/plan/plan.h"
#include "scheduler/plan/rebalance.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/path_faults.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/rules.h"
#include "write.h"

enum { STAYS_MAX = 32, ONLY_COPIES_MAX = 1000 };

/* blocker_of_drain() walks all replicas, so MOVING remembers the services that it found unblocked. */
static bool is_drain_blocked(struct service *svc, struct map *moving, struct err *why) {
    char key[32];
    snprintf(key, sizeof key, "%p", (void *) svc);
    if (map_get(moving, key)) return false;
    if (blocker_of_drain(svc, why) < 0) return true;
    (void) !map_set(moving, key, svc); /* without memory it is examined again */
    return false;
}

/* Why T does not leave its node, which is drained; "": it is on its way. */
static void explain_stay(const struct state *s, const struct task *t, struct map *moving,
                         struct err *ret) {
    char what[LOCALITY_TEXT_MAX], name[STATE_NAME_MAX];
    const struct task *next = rule_newest(s, t->service, t->slot);
    struct err why = {0};
    *ret = (struct err){0};
    state_task_name(t, name);
    if (rule_final(next) && !rule_current(next)) next = t; /* that was an update's, which failed */
    if (data_pins_task(t, what)) {
        err_say(ret, -EBUSY, "%s stays: %s is here", name, what);
        feature_each (f, drain_hint) f->drain_hint(t, ret);
        return;
    }
    if (next != t && rule_final(next))
        err_say(ret, -EBUSY, "%s stays: its replacement has failed%s%s", name,
                *next->status.reason ? ": " : "", next->status.reason);
    else if ((next == t && plan_moves_to(s, t, &why) < 0) ||
             is_drain_blocked(t->service, moving, &why))
        err_say(ret, -EBUSY, "%s stays: %s", name, why.text);
}

static void explain_missing_image(const struct sched *s, const struct task *t, struct err *ret) {
    char name[STATE_NAME_MAX];
    feature_each (f, image_status) {
        const struct err *fetch = f->image_status(s, t->service);
        if (fetch && fetch->code != -EINPROGRESS)
            err_say(ret, -EBUSY, "%s stays: %s", state_task_name(t, name), fetch->text);
    }
}

static int add_stays(const struct sched *s, const struct node *n, struct arena *a,
                     Orlop__NodeInfo *m) {
    if (n->mode != ORLOP__NODE_MODE__NODE_DRAINING) return 0;
    m->stays = arena_alloc(a, STAYS_MAX * sizeof *m->stays);
    if (!m->stays) return -ENOMEM;
    feature_each (f, drain_copies) m->pending_copies += f->drain_copies(s, n);
    struct map moving = {0};
    int r = 0;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        struct err why;
        if (m->n_stays == STAYS_MAX || !rule_lives(t) || spec_is_global(t->def)) continue;
        explain_stay(&s->state, t, &moving, &why);
        if (!why.code) explain_missing_image(s, t, &why);
        if (why.code && !(m->stays[m->n_stays++] = arena_strdup(a, why.text))) r = -ENOMEM;
    }
    map_fini(&moving);
    return r;
}

/* Frames between two nodes are encrypted when both can. */
static const char *network_of(const struct sched *s, const struct node *n) {
    if (map_len(&s->state.nodes) < 2) return "";
    if (!n->inventory->address && !n->inventory->address6.len)
        return "unreachable from other nodes: it has no known address";
    if (!n->inventory->wireguard_key.len) return "not encrypted: its kernel has no WireGuard";
    return "encrypted by WireGuard, to nodes that support it";
}

static int add_notes(const struct state *s, const struct node *n, struct arena *a,
                     Orlop__NodeInfo *m) {
    char sentence[POOLS_TEXT_MAX];
    m->notes = arena_alloc(a, (n->inventory->n_reaches + 1) * sizeof *m->notes);
    if (!m->notes) return -ENOMEM;
    for (size_t i = 0; i < n->inventory->n_reaches; i++)
        if (net_node_meets(s, n, i, sentence) &&
            !(m->notes[m->n_notes++] = arena_strdup(a, sentence)))
            return -ENOMEM;
    return 0;
}

int api__node_info(const struct sched *s, const struct store_view *v, const struct node *n,
                   struct arena *a, Orlop__NodeInfo *m) {
    struct agents_info soft = agents_info_of(s->agents, n->name);
    orlop__node_info__init(m);
    m->name = n->name;
    m->state = cluster_lacks_quorum(v) ? "unknown"
               : n->up                 ? "up"
               : n->returning_idx      ? "returning"
                                       : "down";
    m->inventory = n->inventory;
    m->cpu_reserved_millis = n->cpu_reserved_millis;
    m->memory_reserved_bytes = n->memory_reserved_bytes;
    m->tasks = (uint32_t) n->n_tasks;
    m->boot = n->boot;
    m->memory_used_bytes = soft.memory_used_bytes;
    m->cpu_permille = soft.cpu_permille;
    m->acked_idx = soft.acked_idx;
    m->connected = soft.connected;
    if (soft.connected && soft.disk.bytes) {
        m->disk = arena_alloc(a, sizeof *m->disk);
        if (!m->disk) return -ENOMEM;
        disk_space_to_pb(&soft.disk, m->disk);
    }
    m->mode = n->mode;
    m->number = n->number;
    m->down_unix_ms = n->down_ms;
    m->network = network_of(s, n);
    m->scheduler = cluster_raft_role_of_node(s, v, n->name);
    int r = add_stays(s, n, a, m);
    if (!r) r = add_notes(&s->state, n, a, m);
    return r < 0 ? r : state_encode_labels(a, n, &m->labels, &m->n_labels);
}

/* What is to move is found here, once; the log has the list. */
void api__node_rebalance(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__NodeRebalanceRequest r = *(const Orlop__NodeRebalanceRequest *) (const void *) req;
    struct arena a;
    arena_init(&a, API_BUDGET_BYTES);
    if (rebalance_find_moves(&s->state, &a, &r.moves, &r.n_moves) < 0) {
        bus_fail(stream, -ENOMEM, "out of memory");
    } else if (r.dry_run) {
        Orlop__NodeRebalanceAnswer m = ORLOP__NODE_REBALANCE_ANSWER__INIT;
        m.moves = r.moves;
        m.n_moves = r.n_moves;
        bus_respond_pb(stream, &m.base);
    } else {
        api__write(s, stream, ORLOP__ENTRY__WHAT_NODE_REBALANCE, &r.base, r.request);
    }
    arena_fini(&a);
}

void api__node_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    (void) req;
    struct arena a;
    arena_init(&a, API_BUDGET_BYTES);
    size_t n = map_len(&s->state.nodes);
    Orlop__NodeListAnswer m = ORLOP__NODE_LIST_ANSWER__INIT;
    struct store_view v = {0};
    char note[256];
    Orlop__Placing placing;
    place_policy_to_message(&s->state.placing, &placing);
    m.placing = &placing;
    store_get_membership_status(s->store, &v);
    m.note = cluster_quorum_warning(&v, note, sizeof note);
    Orlop__NodeInfo *infos = arena_alloc(&a, (n + 1) * sizeof *infos);
    m.nodes = arena_alloc(&a, (n + 1) * sizeof *m.nodes);
    int r = infos && m.nodes ? 0 : -ENOMEM;
    void *value;
    for (size_t i = 0; !r && map_next(&s->state.nodes, &i, NULL, &value); m.n_nodes++) {
        r = api__node_info(s, &v, value, &a, &infos[m.n_nodes]);
        m.nodes[m.n_nodes] = &infos[m.n_nodes];
    }
    if (r < 0)
        bus_fail(stream, r, "out of memory");
    else
        bus_respond_pb(stream, &m.base);
    arena_fini(&a);
}

/* This scans all volumes and snapshots, so the list of all nodes omits it. */
static int add_only_copies(const struct sched *s, const struct node *n, struct arena *a,
                           Orlop__NodeInfo *m) {
    struct strv list = {0};
    char more[48];
    int r = only_copy_list(n, &list);
    feature_each (f, list_only_on) r = r ? r : f->list_only_on(s, n, &list);
    size_t shown = list.n < ONLY_COPIES_MAX ? list.n : ONLY_COPIES_MAX;
    snprintf(more, sizeof more, "and %zu more", list.n - shown);
    m->only_copies = arena_alloc(a, (shown + 1) * sizeof *m->only_copies);
    if (!m->only_copies) r = -ENOMEM;
    for (size_t i = 0; !r && i < list.n && i <= shown; i++)
        if (!(m->only_copies[m->n_only_copies++] = arena_strdup(a, i < shown ? list.v[i] : more)))
            r = -ENOMEM;
    strv_fini(&list);
    return r;
}

static int add_links(const struct sched *s, const struct node *n, struct arena *a,
                     Orlop__NodeInfo *m) {
    const struct path_end from = path_end_of_inventory(n->name, n->inventory);
    Orlop__PathFault faults[NODE_PATH_FAULTS_MAX];
    size_t n_faults = path_faults_of(s->agents, n, faults), most = map_len(&s->state.nodes);
    Orlop__NodeLink *links = arena_alloc(a, most * sizeof *links);
    char text[NODE_PATH_TEXT_MAX];
    void *value;
    m->links = arena_alloc(a, most * sizeof *m->links);
    if (!links || !m->links) return -ENOMEM;
    for (size_t i = 0; map_next(&s->state.nodes, &i, NULL, &value);) {
        const struct node *peer = value;
        if (peer == n) continue;
        const struct path_end to = path_end_of_inventory(peer->name, peer->inventory);
        Orlop__NodeLink *l = &links[m->n_links];
        orlop__node_link__init(l);
        l->node = peer->name;
        l->encrypted = from.wireguard && to.wireguard;
        l->endpoint = arena_strdup(a, node_path_endpoint(&from, &to, text));
        for (size_t k = 0; k < n_faults; k++)
            if (faults[k].number == peer->number)
                l->fault = arena_strdup(a, node_path_describe_fault(&from, &to, &faults[k], text));
        if (!l->endpoint || !l->fault) return -ENOMEM;
        m->links[m->n_links++] = l;
    }
    return 0;
}

void api__node_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__NodeInspectRequest *r = (const void *) req;
    const struct node *n = state_node(&s->state, r->node);
    if (!n) {
        bus_fail(stream, -ENOENT, "no such node: %s", r->node);
        return;
    }
    Orlop__NodeInfo info;
    struct store_view v = {0};
    struct arena a;
    store_get_membership_status(s->store, &v);
    arena_init(&a, API_BUDGET_BYTES);
    if (api__node_info(s, &v, n, &a, &info) < 0 || add_only_copies(s, n, &a, &info) < 0 ||
        add_links(s, n, &a, &info) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &info.base);
    arena_fini(&a);
}

/* Apply's refusal comes before those of the consequences, because no consent overcomes it. Then refuses to lose what
 * only the leader knows of. */
static int admit_node_removal(const struct sched *s, const struct node *n, struct err *why) {
    auto_strv struct strv list = {0};
    int r = apply_admits_node_removal(&s->state, n, false, why);
    if (r < 0) return r;

    feature_each (f, list_only_on) r = r ? r : f->list_only_on(s, n, &list);
    return r < 0 ? err_say(why, r, "out of memory") : only_copy_check_list(n, &list, why);
}

void api__node_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__NodeRemoveRequest *r = (const void *) req;
    const struct node *n = state_node(&s->state, r->node);
    struct err why = {0};
    if (n && !r->force && admit_node_removal(s, n, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_NODE_REMOVE, req, r->request);
}
