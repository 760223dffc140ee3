// SPDX-License-Identifier: Apache-2.0
#include "agent/network/probes.h"

#include <stdio.h>

#include "agent/network/probe_table.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/model/node_files.h"
#include "runtime/net/probe_socket.h"

enum {
    ROUND_MS = 1000,
    RETRY_MS = 500,
    READS_PER_ROUND = 1024, /* bounds the cost of a flood from a compromised node */
};

struct aprobes {
    struct core *core;
    struct net_thread *kernel;
    void (*changed)(void *ctx);
    void *ctx;
    struct probe_table table;
    struct probe_socket socket;
    uv_poll_t poll; /* valid while the socket is open */
    unsigned reads;
    struct timer round, publish;
    struct probe_result saved;
    bool has_unencrypted_peer;
    Orlop__PathFault faults[NODE_PATH_FAULTS_MAX], *fault_list[NODE_PATH_FAULTS_MAX];

    /* The network thread reads these while `reconnecting` is set. */
    struct net_thread_job job;
    struct {
        uint32_t number;
        bool alternate;
    } reconnects[PROBE_PENDING_MAX + PROBE_BATCH];
    size_t n_reconnects;
    bool reconnecting;
};

static bool has_wireguard(const struct core *c) {
    static const uint8_t none[sizeof c->wireguard_key];
    return memcmp(c->wireguard_key, none, sizeof none) != 0;
}

/* ---- results ---- */

static Orlop__PathFault path_fault_of_peer(const struct aprobes *p, const struct probe_peer *peer) {
    Orlop__PathFault f = ORLOP__PATH_FAULT__INIT;
    f.number = peer->number;
    f.kind = peer->fault;
    f.bytes =
        probe_socket_max_wire_bytes(&p->socket, peer->encrypted, host_is_v6(&p->core->address));
    return f;
}

void aprobes_add_faults_to_heartbeat(struct aprobes *p, Orlop__Heartbeat *h) {
    size_t n = 0;
    list_each (it, &p->table.failed) {
        if (n == NODE_PATH_FAULTS_MAX) break;
        p->faults[n] = path_fault_of_peer(p, list_entry(it, struct probe_peer, queue));
        p->fault_list[n] = &p->faults[n];
        n++;
    }
    h->path_faults = p->fault_list;
    h->n_path_faults = n;
}

static void describe_failure(const struct aprobes *p, const struct probe_peer *peer,
                             struct probe_result *ret) {
    const struct astore_info *info = astore_info(p->core->store);
    const struct astore_object *o = map_get(astore_peers(p->core->store), peer->name);
    if (!o || ((const Orlop__ViewPeer *) o->message)->down)
        return; /* the next view drops this peer */
    const struct path_end from = {p->core->node, info->address, info->nat, has_wireguard(p->core)};
    const struct path_end to = path_end_of_peer(o->message);
    const Orlop__PathFault fault = path_fault_of_peer(p, peer);
    ret->state = PROBES_FAILED;
    node_path_describe_fault(&from, &to, &fault, ret->text);
    snprintf(ret->remedy, sizeof ret->remedy, "%s", node_path_remedy(&from, &to, &fault));
}

static void save_result(struct aprobes *p) {
    const struct probe_table *t = &p->table;
    struct probe_result now = {.state = PROBES_UNKNOWN};
    if (!list_empty(&t->failed))
        describe_failure(p, list_entry(t->failed.next, struct probe_peer, queue), &now);
    else if (t->own_number && (t->n_confirmed == t->n || t->n_confirmed >= PROBE_PENDING_MAX))
        now.state = PROBES_OK;
    now.unencrypted = p->has_unencrypted_peer || !has_wireguard(p->core);
    if (now.state == p->saved.state && str_eq(now.text, p->saved.text) &&
        now.unencrypted == p->saved.unencrypted)
        return;
    if (now.state == PROBES_FAILED) log_warn("net.probe", "what=\"%s\"", now.text);
    int r = probe_result_save(&p->core->paths, &now);
    if (r < 0)
        log_warn("net.probe", "what=\"cannot save the result\" err=\"%s\"", err_text(r));
    else
        p->saved = now;
}

static void update_unreachable_peers(void *ctx) {
    struct aprobes *p = ctx;
    struct map now = {0}, *before = &p->core->unreachable;
    bool same = true;
    if (p->core->stop != CORE_RUNS) return;
    list_each (it, &p->table.failed) {
        const char *name = list_entry(it, struct probe_peer, queue)->name;
        if (map_set(&now, name, p) < 0) core_fatal("cannot record a failed path", -ENOMEM);
        same = same && map_get(before, name);
    }
    same = same && map_len(&now) == map_len(before);
    map_fini(before);
    *before = now;
    save_result(p);
    if (!same) p->changed(p->ctx);
}

static void schedule_unreachable_update(struct aprobes *p) {
    if (p->table.changed) timer_start(&p->publish, p->core->loop, 0, update_unreachable_peers, p);
    p->table.changed = false;
}

/* ---- packets ---- */

static void send_probes(void *ctx, const struct probe_peer *peer, enum probe_kind kind) {
    const struct probe_socket *s = &((struct aprobes *) ctx)->socket;
    const struct probe_packet small = {peer->number, PROBE_REQUEST, PROBE_SMALL_BYTES, 0};
    struct probe_packet full = small, notice = small;
    full.bytes = probe_socket_max_payload_bytes(s, peer->encrypted);
    full.flags = kind == PROBE_KIND_OUTBOUND ? PROBE_ACCEPTS_ACK : 0;
    notice.type = PROBE_NOTICE;

    probe_socket_send(s, kind == PROBE_KIND_SMALL ? small : full);
    if (kind != PROBE_KIND_DIAGNOSE) return;
    probe_socket_send(s, small);
    probe_socket_send(s, notice);
}

static void receive_probe_packets(struct aprobes *p) {
    struct probe_packet in;
    for (; p->reads < READS_PER_ROUND && probe_socket_receive(&p->socket, &in); p->reads++) {
        struct probe_peer *peer = probe_table_find(&p->table, in.node);
        if (in.node && in.type == PROBE_REQUEST)
            probe_socket_send(&p->socket, probe_response_to(in));
        else if (peer && in.type == PROBE_RESPONSE)
            probe_table_handle_response(&p->table, peer, in.bytes > PROBE_SMALL_BYTES);
        else if (peer && in.type == PROBE_ACK)
            probe_table_handle_response(&p->table, peer, true);
        else if (peer && in.type == PROBE_NOTICE)
            probe_table_handle_fault_notice(&p->table, peer);
    }
}

/* libuv stops polling after an error, such as the device going down. The next round resumes it. */
static void on_readable(uv_poll_t *h, int, int) {
    struct aprobes *p = h->data;
    receive_probe_packets(p);
    if (p->reads == READS_PER_ROUND) uv_poll_stop(h);
    schedule_unreachable_update(p);
}

static void listen_for_probes(struct aprobes *p) {
    probe_socket_refresh_device(&p->socket);
    if (!uv_is_active((uv_handle_t *) &p->poll)) uv_poll_start(&p->poll, UV_READABLE, on_readable);
}

/* ---- reconnecting ---- */

static void queue_peer_reconnect(void *ctx, const struct probe_peer *peer) {
    struct aprobes *p = ctx;
    if (p->reconnecting || p->n_reconnects == array_len(p->reconnects)) return; /* retried later */
    p->reconnects[p->n_reconnects].number = peer->number;
    p->reconnects[p->n_reconnects++].alternate = peer->alternate;
}

/* Runs on the network thread. */
static void reconnect(struct net_thread_job *j, struct net *n) {
    const struct aprobes *p = container_of(j, struct aprobes, job);
    for (size_t i = 0; i < p->n_reconnects; i++)
        net_reconnect_peer(n, p->reconnects[i].number, p->reconnects[i].alternate);
}

/* Probes at once, so that the peer sees a working path before it reconnects too. */
static void on_peers_reconnected(struct net_thread_job *j) {
    struct aprobes *p = container_of(j, struct aprobes, job);
    for (size_t i = 0; i < p->n_reconnects; i++) {
        const struct probe_peer *peer = probe_table_find(&p->table, p->reconnects[i].number);
        if (peer) send_probes(p, peer, PROBE_KIND_DIAGNOSE);
    }
    p->n_reconnects = 0;
    p->reconnecting = false;
}

/* ---- rounds ---- */

static void on_round(void *ctx) {
    struct aprobes *p = ctx;
    if (p->core->stop != CORE_RUNS || !p->table.n) return;
    p->reads = 0;
    listen_for_probes(p);
    if (!list_empty(&p->table.pending))
        receive_probe_packets(p); /* after a stall, timers run before I/O */
    bool overdue = probe_table_run_round(&p->table);
    timer_start(&p->round, p->core->loop, overdue ? RETRY_MS : ROUND_MS, on_round, p);
    schedule_unreachable_update(p);
    if (!p->n_reconnects || p->reconnecting) return;
    p->reconnecting = true;
    net_thread_queue(p->kernel, &p->job);
}

static bool open_socket(struct aprobes *p) {
    if (p->socket.fd >= 0) return true;
    int r = probe_socket_open(&p->socket);
    if (r == 0) r = uv_poll_init(p->core->loop, &p->poll, p->socket.fd);
    p->poll.data = p;
    if (r == 0) return true;
    log_error("net.probe", "what=\"cannot open a packet socket\" err=\"%s\" next=\"no probes\"",
              err_text(r));
    probe_socket_close(&p->socket);
    return false;
}

void aprobes_set_peers(struct aprobes *p, uint32_t own_number, Orlop__ViewPeer *const *peers,
                       size_t n) {
    if (own_number && !open_socket(p)) return;
    struct probe_peer *v = core_require_alloc(mem_array(n + 1, sizeof *v));
    size_t count = 0;
    p->has_unencrypted_peer = false;
    for (size_t i = 0; own_number && i < n; i++) {
        const Orlop__ViewPeer *m = peers[i];
        if (m->down || !m->answers_probes) continue;
        v[count] = (struct probe_peer){.number = m->number,
                                       .encrypted = m->wireguard_key.len && has_wireguard(p->core)};
        snprintf(v[count].name, sizeof v->name, "%s", m->node);
        p->has_unencrypted_peer |= !v[count].encrypted;
        count++;
    }
    if (own_number) listen_for_probes(p);
    probe_table_set_peers(&p->table, own_number, v, count);
    if (count && !timer_active(&p->round))
        timer_start(&p->round, p->core->loop, RETRY_MS, on_round, p);
    schedule_unreachable_update(p);
}

struct aprobes *aprobes_new(struct core *core, struct net_thread *kernel,
                            void (*changed)(void *ctx), void *ctx) {
    static const struct probe_ops ops = {send_probes, queue_peer_reconnect};
    struct aprobes *p = core_require_alloc(mem_alloc(sizeof *p));
    *p = (struct aprobes){.core = core,
                          .kernel = kernel,
                          .changed = changed,
                          .ctx = ctx,
                          .socket = {.fd = -1},
                          .job = {.run = reconnect, .after = on_peers_reconnected}};
    probe_table_init(&p->table, &ops, p);
    (void) probe_result_save(&core->paths, &p->saved); /* discards the previous agent's result */
    return p;
}

static void on_closed(uv_handle_t *h) {
    struct aprobes *p = h->data;
    probe_socket_close(&p->socket);
    mem_free(p);
}

void aprobes_close(struct aprobes *p) {
    ensure(!p->reconnecting);
    timer_stop(&p->round);
    timer_stop(&p->publish);
    probe_table_fini(&p->table);
    map_fini(&p->core->unreachable);
    if (p->socket.fd >= 0)
        uv_close((uv_handle_t *) &p->poll, on_closed);
    else
        mem_free(p);
}
