// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/endpoints.h"
#include "scenario_int.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/rebalance.h"
#include "scheduler/session/view.h"
#include "tests/lib/made.h"

void scenario__sync(struct scenario *sc, const char **w, size_t n) {
    Orlop__EntryNodeSync sync = ORLOP__ENTRY_NODE_SYNC__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    Orlop__TaskStatus *list[WORDS_MAX], all[WORDS_MAX];
    sync.node = w[1];
    acked.inc = sc->s.inc;
    acked.idx = sc->s.applied_idx;
    sync.acked = &acked;
    sync.tasks = list;
    for (size_t i = 2; i < n; i++)
        task_export_status(state_task_named(&sc->s, w[i]), list[sync.n_tasks++] = &all[i - 2]);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_SYNC, &sync);
}

static void node_up(struct scenario *sc, const char *name) {
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    up.node = name;
    up.acked_idx = sc->s.applied_idx;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_UP, &up);
    if (!state_node(&sc->s, name)) return;
    state_node(&sc->s, name)->leased = true;
    if (sc->follower) state_node(sc->follower, name)->leased = true;
}

/* It is heard again, and all that it should have is there. */
void scenario__up(struct scenario *sc, const char *name) {
    static Orlop__TaskStatus *list[4096], all[4096];
    Orlop__EntryNodeSync sync = ORLOP__ENTRY_NODE_SYNC__INIT;
    if (!state_node(&sc->s, name)) return;
    sync.node = name;
    sync.tasks = list;
    list_each_entry (struct task, t, &state_node(&sc->s, name)->tasks, node_link) {
        if (!t->holds) continue;
        list[sync.n_tasks] = &all[sync.n_tasks];
        task_export_status(t, list[sync.n_tasks++]);
    }
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    up.node = name;
    up.acked_idx = UINT64_MAX;
    Orlop__Entry entries[] = {ORLOP__ENTRY__INIT, ORLOP__ENTRY__INIT};
    Orlop__Entry *both[] = {&entries[0], &entries[1]};
    entries[0].what_case = ORLOP__ENTRY__WHAT_NODE_SYNC;
    entries[0].node_sync = &sync;
    entries[1].what_case = ORLOP__ENTRY__WHAT_NODE_UP;
    entries[1].node_up = &up;
    scenario__apply(sc, both, 2);
}

void scenario__node(struct scenario *sc, const char **w, size_t n, uint8_t store) {
    Orlop__EntryNodeRegister r = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    uint8_t id[16] = {store};
    uint32_t mib = 4096;
    inv.no_microvms = "there is no /dev/kvm";
    inv.rules = STATE_VERSION_NEWEST;
    inv.standby = inv.limits_disk = true;
    for (size_t i = 2; i < n; i++) {
        if (str_starts(w[i], "microvms="))
            inv.microvms = w[i] + strlen("microvms=");
        else if (str_starts(w[i], "gpus="))
            made_gpus(&inv, (size_t) (w[i][strlen("gpus=")] - '0'));
        else if (str_starts(w[i], "arch="))
            inv.arch = w[i] + strlen("arch=");
        else if (str_eq(w[i], "standby=no"))
            inv.standby = false;
        else if (str_starts(w[i], "disk="))
            inv.limits_disk = str_eq(w[i], "disk=limited");
        else
            ensure(str_starts(w[i], "memory=") && str_to_u32(w[i] + 7, UINT32_MAX, &mib) == 0);
    }
    inv.memory_bytes = (uint64_t) mib << 20;
    inv.cpu_millis = 4000;
    r.node = w[1];
    r.boot = 1;
    r.store = (ProtobufCBinaryData){sizeof id, id};
    r.inventory = &inv;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_REGISTER, &r);
    scenario__sync(sc, w, 2);
    node_up(sc, w[1]);
}

/* found|missing|returned VOLUME NODE; give-up VOLUME */
void scenario__volume(struct scenario *sc, const char **w, size_t n) {
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    e.volume = w[1];
    if (n > 2) e.node = w[2];
    if (str_eq(w[0], "missing")) e.report = ORLOP__ENTRY_VOLUME__REPORT__MISSING;
    if (str_eq(w[0], "returned")) e.report = ORLOP__ENTRY_VOLUME__REPORT__RETURNED;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_VOLUME, &e);
}

void scenario__data_rm(struct scenario *sc, const char **w) {
    Orlop__DataRemoveRequest r = ORLOP__DATA_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.name = w[1];
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_DATA_REMOVE, &r);
}

void scenario__mode(struct scenario *sc, const char **w) {
    static const char *const words[] = {"active", "cordoned", "draining"};
    Orlop__NodeModeRequest r = ORLOP__NODE_MODE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.node = w[1];
    for (size_t i = 0; i < array_len(words); i++)
        if (str_eq(w[2], words[i])) r.mode = (Orlop__NodeMode) i;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_MODE, &r);
}

void scenario__placement(struct scenario *sc, const char **w, size_t n) {
    Orlop__NodePlacementRequest r = ORLOP__NODE_PLACEMENT_REQUEST__INIT;
    Orlop__Placing p = ORLOP__PLACING__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.placing = &p;
    for (size_t i = 1; i < n; i++) {
        if (str_eq(w[i], "pack")) p.strategy = ORLOP__PLACING__STRATEGY__PACK;
        if (str_eq(w[i], "spread")) p.strategy = ORLOP__PLACING__STRATEGY__SPREAD;
        if (str_starts(w[i], "cpu=")) ensure(str_to_u32(w[i] + 4, UINT32_MAX, &p.cpu_percent) == 0);
        if (str_starts(w[i], "memory="))
            ensure(str_to_u32(w[i] + 7, UINT32_MAX, &p.memory_percent) == 0);
    }
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_PLACEMENT, &r);
}

void scenario__rm(struct scenario *sc, const char **w, size_t n) {
    Orlop__NodeRemoveRequest r = ORLOP__NODE_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.node = w[1];
    r.force = n > 2;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_REMOVE, &r);
}

void scenario__rebalance(struct scenario *sc, bool dry_run) {
    Orlop__NodeRebalanceRequest r = ORLOP__NODE_REBALANCE_REQUEST__INIT;
    Orlop__RequestId id;
    struct arena a;
    arena_init(&a, 1 << 20);
    scenario__request_id(sc, &id);
    r.request = &id;
    ensure(rebalance_find_moves(&sc->s, &a, &r.moves, &r.n_moves) == 0);
    for (size_t i = 0; dry_run && i < r.n_moves; i++)
        buf_printf(sc->out, "  %s from %s to %s\n", r.moves[i]->name, r.moves[i]->from,
                   r.moves[i]->to);
    if (!dry_run) scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_REBALANCE, &r);
    arena_fini(&a);
}

void scenario__label(struct scenario *sc, const char **w) {
    Orlop__NodeLabelRequest r = ORLOP__NODE_LABEL_REQUEST__INIT;
    Orlop__RequestId id;
    Orlop__KeyValue kv = ORLOP__KEY_VALUE__INIT, *set[] = {&kv};
    char *value = strchr(w[2], '=');
    scenario__request_id(sc, &id);
    r.request = &id;
    r.node = w[1];
    r.remove = &w[2];
    r.n_remove = !value;
    r.set = set;
    r.n_set = value != NULL;
    if (value) *value++ = '\0';
    kv.key = w[2];
    kv.value = value;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_LABEL, &r);
}

static void show_network(struct scenario *sc, const Orlop__ViewNetwork *n) {
    char text[STR_IPV4_MAX];
    buf_printf(sc->out, "  network %s:", n->name);
    for (size_t i = 0; i < n->n_routes; i++)
        buf_printf(sc->out, " %s/%u at %s", str_from_ipv4(n->routes[i]->address, text),
                   n->routes[i]->prefix_len, n->routes[i]->node);
    buf_putc(sc->out, '\n');
}

/* Which of its tasks get new connections. */
static void show_service(struct scenario *sc, const Orlop__ViewService *s) {
    buf_printf(sc->out, "  service %s of %s:", s->service, s->app);
    for (size_t i = 0; i < s->n_endpoints; i++)
        if (s->endpoints[i]->serving) buf_printf(sc->out, " %s", s->endpoints[i]->task);
    buf_putc(sc->out, '\n');
}

static void show_part(struct scenario *sc, const struct view_part *part) {
    struct arena a;
    arena_init(&a, 64 << 20);
    const Orlop__AgentDown *m =
        arena_unpack(&a, &orlop__agent_down__descriptor, part->data, part->len);
    ensure(m);
    const Orlop__Wanted *w = m->wanted;
    buf_printf(sc->out, "  number %u\n", w->number);
    for (size_t i = 0; i < w->n_peers; i++)
        buf_printf(sc->out, "  peer %s, number %u%s\n", w->peers[i]->node, w->peers[i]->number,
                   w->peers[i]->down ? ", down" : "");
    for (size_t i = 0; i < w->n_peers_gone; i++)
        buf_printf(sc->out, "  no peer: %s\n", w->peers_gone[i]);
    for (size_t i = 0; i < w->n_networks; i++) show_network(sc, w->networks[i]);
    for (size_t i = 0; i < w->n_services; i++) {
        Orlop__ViewService whole;
        ensure(endpoints_apply_changes(NULL, w->services[i], &a, &whole) == 0);
        show_service(sc, &whole);
    }
    arena_fini(&a);
}

/* A new session would receive all its networks, changed or not. */
static void assume_networks_are_known(const struct view_request *r) {
    const struct view_scope_query q = {.node = r->node, .shared = r->shared, .full = true};
    struct view_scope_change change = {0};
    ensure(view_scope_update(&r->sent->scope, &q, &change) == 0);
    index_fini(&change.added);
}

void scenario__view(struct scenario *sc, const char **w, size_t n) {
    struct list parts;
    struct view_sent sent = {0};
    struct view_shared shared = {0};
    bool any;
    if (!state_node(&sc->s, w[1])) return;
    list_init(&parts);
    struct view_request r = {.s = &sc->s,
                             .node = state_node(&sc->s, w[1]),
                             .full = n < 3,
                             .from = sc->viewed_idx,
                             .sent = &sent,
                             .shared = &shared};
    if (!r.full) assume_networks_are_known(&r);
    int e = view_build(&r, &parts, &any);
    ensure(e == 0 || e == -ESTALE);
    list_each (it, &parts) show_part(sc, list_entry(it, struct view_part, link));
    view_free_parts(&parts);
    view_sent_fini(&sent);
    view_shared_fini(&shared);
    sc->viewed_idx = sc->s.applied_idx;
}

void scenario__down(struct scenario *sc, const char **w) {
    Orlop__EntryNodeDown d = ORLOP__ENTRY_NODE_DOWN__INIT;
    d.node = w[1];
    d.reason = "no heartbeat";
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_DOWN, &d);
}

static Orlop__TaskState state_of(const char *name) {
    for (int i = ORLOP__TASK_STATE__PENDING; i <= ORLOP__TASK_STATE__ORPHANED; i++)
        if (str_eq(gate_state_name((Orlop__TaskState) i), name)) return (Orlop__TaskState) i;
    return ORLOP__TASK_STATE__SHUTDOWN; /* "shutdown": a word */
}

static void say_word(Orlop__TaskStatus *st, const char *w) {
    uint32_t v = 0;
    if (str_eq(w, "healthy")) st->health = ORLOP__HEALTH__HEALTH_HEALTHY;
    if (str_eq(w, "unhealthy")) st->health = ORLOP__HEALTH__HEALTH_UNHEALTHY;
    if (str_eq(w, "starting")) st->health = ORLOP__HEALTH__HEALTH_STARTING;
    if (str_eq(w, "anonymous")) st->anonymous = true, st->anonymous_unchanged = false;
    if (str_eq(w, "no-anonymous")) st->anonymous = st->anonymous_unchanged = false;
    if (str_eq(w, "unchanged")) st->anonymous = st->anonymous_unchanged = true;
    if (str_eq(w, "unmonitored")) st->unmonitored = true;
    if (str_eq(w, "gone")) st->gone = true;
    static uint32_t silent;
    if (str_starts(w, "silent=")) {
        ensure(str_to_u32(w + 7, UINT16_MAX, &silent) == 0);
        st->silent_ports = &silent;
        st->n_silent_ports = 1;
    }
    if (str_starts(w, "restarts=")) ensure(str_to_u32(w + 9, 1000, &st->restarts) == 0);
    if (str_starts(w, "attempt=")) ensure(str_to_u32(w + 8, 1000, &st->attempt) == 0);
    if (str_starts(w, "late=")) ensure(str_to_u32(w + 5, 1000, &st->late_crashes) == 0);
    if (str_starts(w, "failures=")) ensure(str_to_u32(w + 9, 1000, &st->failures) == 0);
    if (str_starts(w, "reason=")) st->reason = (char *) (uintptr_t) (w + 7);
    if (!str_starts(w, "exit=")) return;
    ensure(str_to_u32(w + 5, 255, &v) == 0);
    st->exit_known = true;
    st->exit_code = (int32_t) v;
}

void scenario__say(struct scenario *sc, const char **w, size_t n) {
    struct task *t = scenario__task(sc, w[1]);
    if (!t || !t->node) fprintf(stderr, "%s  nowhere: %s\n", buf_str(sc->out), w[1]);
    ensure(t && t->node);
    Orlop__TaskStatus st = ORLOP__TASK_STATUS__INIT, *list[] = {&st};
    st.task = t->id;
    st.boot = 1;
    st.attempt = t->status.attempt ? t->status.attempt : 1;
    st.state = state_of(w[2]);
    st.started_unix_ms = t->status.started_unix_ms;
    if (st.state == ORLOP__TASK_STATE__RUNNING) st.started_unix_ms = sc->now_ms;
    st.anonymous = t->status.anonymous;
    st.anonymous_unchanged = t->status.anonymous_unchanged;
    for (size_t i = 3; i < n; i++) say_word(&st, w[i]);
    Orlop__EntryTaskStatus e = ORLOP__ENTRY_TASK_STATUS__INIT;
    e.node = t->node->name;
    e.tasks = list;
    e.n_tasks = 1;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_TASK_STATUS, &e);
}
