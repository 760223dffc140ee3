// SPDX-License-Identifier: Apache-2.0
#include "agent/session/schedulers.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/bus/renewal.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"

enum { MEMBERS_BUDGET = 1 << 20, ADDRESS_MAX = 256 };

struct place {
    char node[CERT_NAME_MAX + 1]; /* "": unused slot */
    char address[ADDRESS_MAX];
    struct bus_conn *conn;
    int64_t since_ms; /* start of the connection attempt */
    bool up, wanted;
};

struct schedulers {
    struct core *core;
    struct bus *bus;
    struct identity *identity; /* NULL: not in a cluster */
    struct renewal *renewal;   /* NULL: not in a cluster */
    const struct schedulers_ops *ops;
    void *ctx;
    char dir[PATHS_FULL_MAX]; /* STATE/cluster */
    struct bus_conn *own;     /* api.sock; NULL: no local scheduler */
    struct place places[SCHEDULERS_MAX];
    uint64_t idx;       /* log index of the member list */
    bool demoted;       /* has a scheduler certificate but is not a member */
    struct timer again; /* active while a scheduler is unreachable */
    bool closing;
};

static bool is_local_node(const struct schedulers *s, const char *node) {
    return s->identity && str_eq(identity_info(s->identity)->name, node);
}

/* ---- connections ---- */

static struct place *find_scheduler_by_conn(struct schedulers *s, const struct bus_conn *c) {
    for (size_t i = 0; i < SCHEDULERS_MAX; i++)
        if (s->places[i].conn == c) return &s->places[i];
    return NULL;
}

static void on_retry_timer(void *ctx);

static void start_retry_timer(struct schedulers *s) {
    if (!s->closing && !timer_active(&s->again))
        timer_repeat(&s->again, s->core->loop, SCHEDULERS_DIAL_MS, SCHEDULERS_DIAL_MS,
                     on_retry_timer, s);
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct schedulers *s = ctx;
    struct place *p = find_scheduler_by_conn(s, c);
    if (c != s->own && !p) return; /* already disconnected */
    if (p) {
        struct bus_peer who = bus_conn_peer(c);
        if (who.role != ROLE_SCHEDULER || !str_eq(who.name, p->node)) {
            log_warn("scheduler.stranger", "address=\"%s\" wanted=\"%s\" answers=\"%s\" role=%s",
                     p->address, p->node, who.name, role_name(who.role));
            return;
        }
        p->up = true;
    }
    if (s->renewal) renewal_on_connected(s->renewal, c);
    log_info("scheduler.up", "node=\"%s\" next=\"hello\"", p ? p->node : "");
    s->ops->up(s->ctx, c);
}

/* LOST may never return, and the certificate would expire if no other scheduler were polled. */
static void fail_over_renewal(struct schedulers *s, const struct bus_conn *lost) {
    if (!s->renewal || !renewal_on_disconnected(s->renewal, lost)) return;
    for (size_t i = 0; i < SCHEDULERS_MAX; i++) {
        if (!s->places[i].up) continue;
        renewal_on_connected(s->renewal, s->places[i].conn);
        return;
    }
}

static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct schedulers *s = ctx;
    struct place *p = find_scheduler_by_conn(s, c);
    if (c == s->own || (p && p->up))
        log_warn("scheduler.down",
                 "node=\"%s\" err=\"%s\" next=\"tasks keep running; reconnecting\"",
                 p ? p->node : "", why->text);
    if (p) {
        p->up = false;
        p->since_ms = clock_mono_ms();
        start_retry_timer(s);
    }
    fail_over_renewal(s, c);
    s->ops->down(s->ctx, c);
}

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *stream, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct schedulers *s = ctx;
    const struct place *p = find_scheduler_by_conn(s, c);
    if (s->renewal && (c == s->own || (p && p->up)) && method == ORLOP__METHOD__RENEW) {
        renewal_on_connected(s->renewal, c); /* the CA has changed */
        const Orlop__Empty yes = ORLOP__EMPTY__INIT;
        bus_respond_pb(stream, &yes.base);
    } else if (c == s->own || (p && p->up)) {
        s->ops->request(s->ctx, stream, method, body, len);
    } else
        bus_fail(stream, EPERM, "only the cluster's schedulers may send requests to an agent");
}

static void on_dial_failed(void *ctx, struct bus_conn *c, const struct err *) {
    struct place *p = find_scheduler_by_conn(ctx, c);
    if (p) p->since_ms = clock_mono_ms(); /* restart the timeout for the next attempt */
}

static const struct bus_conn_ops conn_ops = {
    .up = on_up, .down = on_down, .request = on_request, .dial_failed = on_dial_failed};

static void dial(struct schedulers *s, struct place *p) {
    char url[ADDRESS_MAX + 8];
    struct err err = {0};
    snprintf(url, sizeof url, "tls://%s", p->address);
    p->up = false;
    p->since_ms = clock_mono_ms();
    if (bus_dial(s->bus, url, &conn_ops, s, &p->conn, &err) == 0) return;
    p->conn = NULL;
    log_warn("scheduler.dial", "node=\"%s\" err=\"%s\" next=\"retry\"", p->node, err.text);
}

static void disconnect_scheduler(struct schedulers *s, struct place *p) {
    struct bus_conn *c = p->conn;
    p->conn = NULL;
    p->up = false;
    if (!c) return;
    fail_over_renewal(s, c);
    s->ops->down(s->ctx, c);
    bus_conn_close(c);
}

/* A demoted scheduler asks all others for a worker certificate. The request is repeated, because
 * they may not have applied the demotion yet. */
static void request_worker_certificate(struct schedulers *s) {
    for (size_t i = 0; i < SCHEDULERS_MAX && s->demoted && s->renewal; i++)
        if (s->places[i].up) renewal_on_connected(s->renewal, s->places[i].conn);
}

static void on_retry_timer(void *ctx) {
    struct schedulers *s = ctx;
    int64_t now = clock_mono_ms();
    bool missing = s->demoted;
    request_worker_certificate(s);
    for (size_t i = 0; i < SCHEDULERS_MAX; i++) {
        struct place *p = &s->places[i];
        if (!*p->node || p->up) continue;
        missing = true;
        if (now - p->since_ms < SCHEDULERS_DIAL_MS) continue;
        disconnect_scheduler(s, p);
        dial(s, p);
    }
    if (!missing) timer_stop(&s->again);
}

/* --- membership ------------------------------------------------------------------------------- */

/* A scheduler's own address is in the member list. A worker uses the source address of its route to
 * a scheduler. */
static void detect_own_cluster_address(struct schedulers *s, const Orlop__Members *m) {
    bool found = false;
    for (size_t i = 0; i < m->n_members; i++) {
        char host[HOST_MAX];
        struct host_ip ip;
        if (!host_source_ip_toward(host_of(m->members[i]->address, host, NULL), &ip)) continue;
        if (!found || is_local_node(s, m->members[i]->node)) s->core->address = ip;
        found = true;
    }
}

static void ensure_member_connection(struct schedulers *s, const Orlop__Member *m) {
    struct place *place = NULL;
    if (!*m->address || is_local_node(s, m->node)) return;
    for (size_t i = 0; i < SCHEDULERS_MAX; i++) {
        struct place *p = &s->places[i];
        if (str_eq(p->node, m->node) && str_eq(p->address, m->address)) {
            p->wanted = true;
            return;
        }
        if (!*p->node && !place) place = p;
    }
    if (!place || strlen(m->node) >= sizeof place->node ||
        strlen(m->address) >= sizeof place->address) {
        log_warn("scheduler.member", "node=\"%s\" next=\"skipped\"", m->node);
        return;
    }
    place->wanted = true;
    snprintf(place->node, sizeof place->node, "%s", m->node);
    snprintf(place->address, sizeof place->address, "%s", m->address);
    dial(s, place);
}

/* Connects to new addresses before closing old ones, so a moved scheduler stays reachable. */
static void apply_members(struct schedulers *s, const Orlop__Members *m) {
    s->idx = m->idx;
    detect_own_cluster_address(s, m);
    for (size_t i = 0; i < SCHEDULERS_MAX; i++) s->places[i].wanted = false;
    s->demoted = identity_info(s->identity)->role == ROLE_SCHEDULER;
    for (size_t i = 0; i < m->n_members; i++) {
        ensure_member_connection(s, m->members[i]);
        if (is_local_node(s, m->members[i]->node)) s->demoted = false;
    }
    for (size_t i = 0; i < SCHEDULERS_MAX; i++) {
        struct place *p = &s->places[i];
        if (!*p->node || p->wanted) continue;
        disconnect_scheduler(s, p);
        *p = (struct place){0};
    }
    start_retry_timer(s);
}

/* On a scheduler node, the scheduler process writes the member file itself. */
static void save_members(const struct schedulers *s, const Orlop__Members *m) {
    struct err err = {0};
    if (identity_info(s->identity)->role == ROLE_SCHEDULER) return;
    if (members_save(s->dir, m, &err) < 0)
        log_warn("scheduler.members", "err=\"%s\" next=\"a restart loads the old list\"", err.text);
}

/* Reconnects if the old certificate had expired, because no scheduler accepted it. */
static void on_certificate_renewed(void *ctx, bool expired, bool demoted) {
    struct schedulers *s = ctx;
    s->core->cert_until_s = renewal_expiry_s(s->renewal);
    if (demoted) { /* the local scheduler exits on its own */
        log_info("agent.demoted", "next=\"restart as a worker node\"");
        (void) kill(getpid(), SIGTERM);
        return;
    }
    for (size_t i = 0; expired && i < SCHEDULERS_MAX; i++) {
        struct place *p = &s->places[i];
        if (!p->conn) continue;
        disconnect_scheduler(s, p);
        dial(s, p);
    }
}

static int start_certificate_renewal(struct schedulers *s, struct err *err) {
    static const struct renewal_ops ops = {.renewed = on_certificate_renewed};
    int r = renewal_new(s->core->loop, s->bus, s->dir, &ops, s, &s->renewal, err);
    if (r == 0) s->core->cert_until_s = renewal_expiry_s(s->renewal);
    return r;
}

/* Restarts the agent if `orlop init` ran after it started, so that Hello carries the node's cluster
 * name, address and key. */
static bool restart_if_joined(struct schedulers *s) {
    struct identity *id;
    if (s->identity || identity_load(s->dir, &id, NULL) < 0) return false;
    identity_free(id);
    log_info("agent.joined", "next=\"restart as a cluster member\"");
    return kill(getpid(), SIGTERM) == 0;
}

void schedulers_set_members(struct schedulers *s, const Orlop__Members *m) {
    if (restart_if_joined(s) || !s->identity || s->closing || m->idx <= s->idx || !m->n_members)
        return;
    apply_members(s, m);
    save_members(s, m);
}

static int load_membership(struct schedulers *s, struct err *err) {
    struct arena a;
    const Orlop__Members *m;
    int r = start_certificate_renewal(s, err);
    if (r < 0) return r;
    arena_init(&a, MEMBERS_BUDGET);
    r = members_load(s->dir, &a, &m, err);
    if (r == 0) apply_members(s, m);
    arena_fini(&a);
    return r == -ENOENT ? 0 : r;
}

static int dial_local_scheduler(struct schedulers *s, struct err *err) {
    char url[PATHS_FULL_MAX + 8], path[PATHS_FULL_MAX];
    if (s->identity && identity_info(s->identity)->role != ROLE_SCHEDULER) return 0;
    snprintf(url, sizeof url, "ipc://%s", paths_run(&s->core->paths, "api.sock", path));
    return bus_dial(s->bus, url, &conn_ops, s, &s->own, err);
}

int schedulers_new(struct core *core, struct bus *bus, struct identity *id,
                   const struct schedulers_ops *ops, void *ctx, struct schedulers **ret,
                   struct err *err) {
    struct schedulers *s = mem_zalloc(sizeof *s);
    if (!s) {
        identity_free(id);
        return err_set(err, -ENOMEM, "cannot connect to the schedulers");
    }
    *s = (struct schedulers){.core = core, .bus = bus, .identity = id, .ops = ops, .ctx = ctx};
    paths_state(&core->paths, "cluster", s->dir);
    *ret = s;
    int r = dial_local_scheduler(s, err);
    return r == 0 && id ? load_membership(s, err) : r;
}

void schedulers_close(struct schedulers *s) {
    if (!s || s->closing) return;
    s->closing = true;
    renewal_close(steal_ptr(&s->renewal));
    timer_stop(&s->again);
}

void schedulers_free(struct schedulers *s) {
    if (!s) return;
    identity_free(s->identity);
    mem_free(s);
}
