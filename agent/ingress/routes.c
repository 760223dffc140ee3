// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/routes.h"

#include <errno.h>
#include <stdio.h>

#include "agent/ingress/config.h"
#include "agent/ingress/diff.h"
#include "agent/ingress/haproxy.h"
#include "agent/ingress/health.h"
#include "agent/ingress/options.h"
#include "agent/ingress/passwords.h"
#include "agent/ingress/server_changes.h"
#include "agent/network/avoid.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/base/vec.h"
#include "proto/model/own_routes.h"
#include "proto/model/view_route.h"
#include "runtime/linux/work_thread.h"

enum {
    ROUTES_LOOK_MS = 250,
    ROUTES_AGAIN_MS = 1000,
    SERVICE_KEY_MAX = 512,
    ROUTES_PASSES = 4,
    ROUTES_ANSWER_MAX = 128 << 20
};

enum sync_scope {
    SYNC_ALL,
    SYNC_SERVERS, /* only those of aroutes.changes */
    SYNC_HEALTH,
};

/* The desired state: references to store objects, which are immutable while held. */
struct desired_routes {
    struct astore_proxy proxy;
    struct astore_object **held; /* the services, then networks */
    Orlop__ViewService **services;
    struct astore_object *own_routes[OWN_ROUTES]; /* also held; unused ones are NULL */
    Orlop__ViewRoute **lost;
    size_t n_held, n_services, n_lost, lost_cap;
    struct arena avoided; /* storage for avoid_unreachable_endpoints */
    bool avoids;
    const char *health; /* from route_health_state */
};

struct aroutes {
    struct core *core;
    const struct aroutes_ops *ops;
    void *ctx;
    struct timer timer;
    struct work_thread *lane; /* NULL: this node has never run HAProxy */
    uint64_t view_idx;
    bool behind; /* a view arrived while the worker was busy */
    bool owed;   /* the worker's view is not yet reported as applied */
    Orlop__ProxyStatus status;
    struct err fault;
    int64_t again_ms; /* time of the next retry; 0: none */
    int64_t renew_health_ms;
    bool busy, halted;
    bool retries_all; /* the next retry is a SYNC_ALL */

    /* Owned by the worker thread while `busy` is set. */
    struct haproxy haproxy;
    struct desired_routes wish;
    uint64_t wish_idx;
    enum sync_scope scope;
    struct server_changes changes; /* kept until their old servers are deleted */
    struct map backends;           /* as of the last SYNC_ALL that succeeded */
    size_t turns;
    struct err outcome;
    bool serves, untidy, verifies_passwords;
};

/* --- worker thread ---------------------------------------------------------------------------- */

/* REFUSAL receives the first command that HAProxy rejected, with its response. */
static int run_commands(struct aroutes *r, const struct route_diff *s, struct buf *answer,
                        struct err *refusal) {
    int e = 0;
    for (size_t at = 0; !e && at < s->commands.len; at += strlen(s->commands.data + at) + 1) {
        const char *command = s->commands.data + at;
        e = haproxy_command(&r->haproxy, command, answer, &r->outcome);
        const char *said = buf_str(answer);
        bool fine = strlen(said) < 2 || strstr(said, "Success") || str_starts(said, "New ") ||
                    str_starts(said, "Transaction ") || str_starts(command, "del ");
        if (!e && !fine && !refusal->code)
            (void) err_say(refusal, -EPROTO, "HAProxy rejected `%.*s`: %s",
                           (int) strcspn(command, "<\n"), command, said);
    }
    return e;
}

static int plan_all_changes(struct aroutes *r, const struct route_table *t, struct buf *answer,
                            struct route_diff *ret) {
    char *answers[ROUTE_DIFF_QUERIES] = {0};
    int e = 0;
    *ret = (struct route_diff){0};
    for (size_t i = 0; !e && i < ROUTE_DIFF_QUERIES; i++) {
        e = haproxy_command(&r->haproxy, route_diff_queries[i], answer, &r->outcome);
        if (!e) answers[i] = core_require_alloc(mem_strdup(buf_str(answer)));
    }
    if (!e && (e = route_diff_plan(t, r->haproxy.n_backends, answers, ret)) < 0)
        (void) err_set(&r->outcome, e, "cannot compute the ingress route changes");
    for (size_t i = 0; i < ROUTE_DIFF_QUERIES; i++) mem_free(answers[i]);
    return e;
}

static int query_servers(struct aroutes *r, const struct route_table *t, struct buf *answer,
                         struct buf *ret) {
    const char *key;
    for (size_t i = 0; map_next(&t->routes, &i, &key, NULL);) {
        char command[64];
        snprintf(command, sizeof command, "%s b%u", route_diff_queries[ROUTE_DIFF_SERVERS],
                 route_diff_backend_of(&r->backends, key));
        int e = haproxy_command(&r->haproxy, command, answer, &r->outcome);
        if (e < 0) return e;
        buf_puts(ret, buf_str(answer));
    }
    int e = buf_error(ret);
    return e < 0 ? err_set(&r->outcome, e, "cannot read HAProxy's servers") : 0;
}

static int plan_server_changes(struct aroutes *r, const struct route_table *t, struct buf *answer,
                               struct route_diff *ret) {
    struct buf servers;
    buf_init(&servers, ROUTES_ANSWER_MAX);
    *ret = (struct route_diff){0};
    int e = query_servers(r, t, answer, &servers);
    if (!e && (e = route_diff_plan_servers(t, &r->backends, servers.data, ret)) < 0)
        (void) err_set(&r->outcome, e, "cannot compute the ingress route changes");
    buf_fini(&servers);
    return e;
}

/* Success is judged by reading HAProxy's state back, not by its responses. Remaining cleanup
 * commands wait for a later round. */
static void apply_route_table(struct aroutes *r, const struct route_table *t) {
    struct err refusal = {0};
    struct buf answer;
    bool done = false;
    int e = 0;
    buf_init(&answer, ROUTES_ANSWER_MAX);
    for (int pass = 0; !e && !done && pass < ROUTES_PASSES; pass++) {
        struct route_diff s;
        e = r->scope == SYNC_ALL ? plan_all_changes(r, t, &answer, &s)
                                 : plan_server_changes(r, t, &answer, &s);
        done = !s.needed;
        if (!e && done && r->scope == SYNC_ALL && !t->has_duplicates) {
            r->backends = s.backends;
            s.backends = (struct map){0};
        }
        r->untidy = s.commands.len > 0;
        if (!e && (!pass || !done)) e = run_commands(r, &s, &answer, &refusal);
        if (!e) r->outcome = s.fault;
        route_diff_fini(&s);
    }
    buf_fini(&answer);
    r->serves = !e;
    if (!e && !done)
        (void) err_say(&r->outcome, -EPROTO, "%s",
                       refusal.code ? refusal.text : "HAProxy did not apply the routes");
}

static int publish_health(struct aroutes *r) {
    char command[80];
    struct buf response;
    snprintf(command, sizeof command, "set map health state %s:%lld", r->wish.health,
             (long long) clock_unix_ms() / 1000 + ROUTE_HEALTH_VALID_S);
    buf_init(&response, ROUTES_ANSWER_MAX);
    int e = haproxy_command(&r->haproxy, command, &response, &r->outcome);
    buf_fini(&response);
    return e;
}

static uint32_t required_backends(const struct desired_routes *w) {
    size_t n_routes = 0;
    for (size_t i = 0; i < OWN_ROUTES; i++) n_routes += w->own_routes[i] != NULL;
    for (size_t i = 0; i < w->n_services; i++) n_routes += w->services[i]->n_routes;
    return route_diff_backends_for(n_routes);
}

static void sync_routes(struct aroutes *r) {
    const struct desired_routes *w = &r->wish;
    struct astore_proxy_message proxy;
    struct route_table t;
    struct err verifier = {0};
    r->outcome = (struct err){0};
    r->serves = r->untidy = r->verifies_passwords = false;
    r->changes = (struct server_changes){0};
    map_fini(&r->backends);
    if (!w->proxy.http_port) {
        haproxy_stop_gracefully(&r->haproxy);
        r->untidy = r->haproxy.leaving >= 0;
        return;
    }
    if (haproxy_ensure_running(&r->haproxy, w->proxy.http_port, w->proxy.https_port,
                               required_backends(w), &r->outcome) < 0)
        return;
    if (table_make(&t, w->services, w->n_services, astore_proxy_to_pb(&w->proxy, &proxy)) < 0)
        core_fatal("cannot build the route table", -ENOMEM);
    for (size_t i = 0; i < OWN_ROUTES; i++)
        if (w->own_routes[i] && table_add_own_route(&t, w->own_routes[i]->message) < 0)
            core_fatal("cannot build the route table", -ENOMEM);
    t.lost = w->lost;
    t.n_lost = w->n_lost;
    t.turn = r->turns++;
    r->verifies_passwords =
        t.has_passwords && passwords_ensure_verifier(&r->haproxy, &verifier) == 0;
    apply_route_table(r, &t);
    if (!r->outcome.code) r->outcome = verifier;
    r->untidy |= r->haproxy.leaving >= 0;
    table_fini(&t);
}

static bool knows_backends(const struct aroutes *r, const struct route_table *t) {
    const char *key;
    for (size_t i = 0; map_next(&t->routes, &i, &key, NULL);)
        if (route_diff_backend_of(&r->backends, key) == ROUTE_DIFF_BACKENDS) return false;
    return true;
}

/* False: nothing was done, and all routes must be compared. */
static bool sync_servers(struct aroutes *r) {
    struct route_table t;
    if (server_changes_table(&r->changes, r->wish.services, r->wish.n_services, &t) < 0)
        core_fatal("cannot build the route table", -ENOMEM);
    t.lost = r->wish.lost;
    t.n_lost = r->wish.n_lost;
    t.turn = r->turns++;

    bool possible = !r->outcome.code && haproxy_is_running(&r->haproxy) && knows_backends(r, &t);
    if (possible) apply_route_table(r, &t);
    if (possible && !r->untidy) r->changes = (struct server_changes){0};
    table_fini(&t);
    return possible;
}

static void sync_proxy(void *ctx) {
    struct aroutes *r = ctx;
    if (r->scope == SYNC_SERVERS && !sync_servers(r)) r->scope = SYNC_ALL;
    if (r->scope == SYNC_ALL) sync_routes(r);
    if (r->serves) r->serves = publish_health(r) == 0;
}

/* --- event loop ------------------------------------------------------------------------------- */

static void desired_fini(struct desired_routes *w) {
    for (size_t i = 0; i < w->n_held; i++) astore_release(w->held[i]);
    for (size_t i = 0; i < OWN_ROUTES; i++)
        if (w->own_routes[i]) astore_release(w->own_routes[i]);
    mem_free(w->held);
    mem_free(w->services);
    mem_free(w->lost);
    arena_fini(&w->avoided);
    *w = (struct desired_routes){0};
}

static void collect_down_node_subnets(struct desired_routes *w, const struct astore *s,
                                      struct astore_object *o) {
    const Orlop__ViewNetwork *n = o->message;
    size_t before = w->n_lost;
    for (size_t i = 0; i < n->n_routes; i++) {
        const struct astore_object *peer = map_get(astore_peers(s), n->routes[i]->node);
        if (peer && !((const Orlop__ViewPeer *) peer->message)->down) continue;
        if (array_grow(&w->lost, &w->lost_cap, w->n_lost + 1) < 0)
            core_fatal("out of memory", -ENOMEM);
        w->lost[w->n_lost++] = n->routes[i];
    }
    if (w->n_lost > before) astore_hold(w->held[w->n_held++] = o);
}

static const char *service_key(const Orlop__ViewService *v, char buf[static SERVICE_KEY_MAX]) {
    snprintf(buf, SERVICE_KEY_MAX, "%s/%s", v->app, v->service);
    return buf;
}

static void hold_service(struct desired_routes *w, struct astore_object *o) {
    astore_hold(w->held[w->n_held++] = o);
    w->services[w->n_services++] = o->message;
}

static bool has_forward_auth(const struct desired_routes *w) {
    for (size_t i = 0; i < w->n_services; i++)
        for (size_t k = 0; k < w->services[i]->n_routes; k++)
            if (route_options_forward_auth(w->services[i]->routes[k])) return true;
    return false;
}

/* Forward authentication resolves names on every network of a service, and only one entry has the route ports. */
static void collect_other_networks(struct desired_routes *w, const struct astore *s) {
    struct map routed = {0};
    char key[SERVICE_KEY_MAX];
    void *value;
    for (size_t i = 0; i < w->n_services; i++)
        if (map_set(&routed, service_key(w->services[i], key), w->services[i]) < 0)
            core_fatal("out of memory", -ENOMEM);
    for (size_t i = 0; map_next(astore_services(s), &i, NULL, &value);) {
        const Orlop__ViewService *v = ((struct astore_object *) value)->message;
        if (!v->n_route_ports && map_get(&routed, service_key(v, key))) hold_service(w, value);
    }
    map_fini(&routed);
}

static void collect_routed_services(struct desired_routes *w, const struct astore *s) {
    void *value;
    for (size_t i = 0; map_next(astore_services(s), &i, NULL, &value);) {
        const Orlop__ViewService *v = ((struct astore_object *) value)->message;
        if (v->n_route_ports) hold_service(w, value);
    }
    if (has_forward_auth(w)) collect_other_networks(w, s);
}

static struct desired_routes collect_desired(const struct astore *s) {
    struct desired_routes w = {.proxy = astore_info(s)->proxy};
    size_t most = map_len(astore_services(s)) + 1;
    void *value;
    if (!w.proxy.http_port) return w;
    w.services = core_require_alloc(mem_array(most, sizeof *w.services));
    w.held = core_require_alloc(mem_array(most + map_len(astore_networks(s)), sizeof *w.held));
    collect_routed_services(&w, s);
    for (size_t i = 0, n = 0; n < OWN_ROUTES && map_next(astore_own_routes(s), &i, NULL, &value);
         n++)
        astore_hold(w.own_routes[n] = value);
    for (size_t i = 0; w.n_services && map_next(astore_networks(s), &i, NULL, &value);)
        collect_down_node_subnets(&w, s, value);
    return w;
}

static const char *compute_ingress_health(const struct core *c, const struct desired_routes *w) {
    struct route_health h = {
        .draining = w->proxy.draining, .nodes = 1, .unreachable_nodes = map_len(&c->unreachable)};
    void *value;
    if (!h.unreachable_nodes) return route_health_state(&h);
    for (size_t i = 0; map_next(astore_peers(c->store), &i, NULL, &value);) {
        const Orlop__ViewPeer *peer = ((struct astore_object *) value)->message;
        h.nodes += !peer->down;
    }
    for (size_t i = 0; i < w->n_services; i++) {
        if (!w->services[i]->n_routes) continue;
        enum avoid_reach reach = avoid_service_reachability(c, w->services[i]);
        h.services += reach != AVOID_NO_REPLICAS;
        h.cut_off_services += reach == AVOID_CUT_OFF;
    }
    return route_health_state(&h);
}

static bool held_equal(const struct desired_routes *a, const struct desired_routes *b, size_t from,
                       size_t to) {
    return from == to || memcmp(a->held + from, b->held + from, (to - from) * sizeof *a->held) == 0;
}

/* Each service may still differ. */
static bool same_surroundings(const struct desired_routes *a, const struct desired_routes *b) {
    if (a->avoids || b->avoids || !astore_proxy_equal(&a->proxy, &b->proxy)) return false;
    if (memcmp(a->own_routes, b->own_routes, sizeof a->own_routes) != 0) return false;
    if (a->proxy.http_port && !str_eq(a->health, b->health)) return false;
    return a->n_services == b->n_services && a->n_held == b->n_held && a->n_lost == b->n_lost &&
           held_equal(a, b, a->n_services, a->n_held);
}

static void report_view_applied(struct aroutes *r, uint64_t idx) {
    r->owed = false;
    r->ops->applied(r->ctx, idx);
}

/* Views do not wait for an HAProxy that is down. They do wait for one that only lacks a
 * certificate, because it still serves requests. */
static bool is_proxy_down(const struct aroutes *r) {
    return r->fault.code && !r->status.idx;
}

static void start_sync(struct aroutes *r, enum sync_scope scope) {
    r->scope = scope;
    r->renew_health_ms = clock_mono_ms() + ROUTE_HEALTH_RENEW_MS;
    r->busy = true;
    r->core->jobs++;
    r->wish_idx = r->view_idx;
    work_thread_run(r->lane);
}

/* The store, and thus HAProxy, may be ahead of the kernel's network state. A connection that is
 * attempted too early is retried. */
static void sync_if_desired_changed(struct aroutes *r) {
    struct desired_routes w = collect_desired(r->core->store);
    w.health = compute_ingress_health(r->core, &w);
    w.avoids = avoid_unreachable_backends(r->core, w.services, w.n_services, &w.avoided);
    bool comparable = same_surroundings(&w, &r->wish);
    bool same = comparable && held_equal(&w, &r->wish, 0, w.n_services);
    bool only_servers = comparable && !same &&
                        server_changes_add(&r->changes, r->wish.services, w.services, w.n_services);
    desired_fini(&r->wish);
    r->wish = w;
    r->behind = false;
    r->owed = true;
    if (!same) start_sync(r, only_servers ? SYNC_SERVERS : SYNC_ALL);
    if (same && r->status.idx) r->status.idx = r->view_idx;
    if (same || is_proxy_down(r)) report_view_applied(r, r->view_idx);
}

/* Partial syncs do not postpone a full one that is due. */
static void schedule_retry(struct aroutes *r) {
    if (r->retries_all && r->scope != SYNC_ALL) return;
    r->retries_all = r->fault.code || (r->scope == SYNC_ALL && r->untidy);
    r->again_ms = r->retries_all || r->changes.n ? clock_mono_ms() + ROUTES_AGAIN_MS : 0;
}

static void on_proxy_synced(void *ctx) {
    struct aroutes *r = ctx;
    bool news = !str_eq(r->fault.text, r->outcome.text) || !r->status.idx == r->serves;
    r->busy = false;
    r->core->jobs--;
    if (news && r->outcome.code)
        log_warn("routes.fault", "err=\"%s\" next=\"retry every second\"", r->outcome.text);
    r->fault = r->outcome;
    r->status.idx = r->serves ? r->wish_idx : 0;
    schedule_retry(r);
    if (news) r->ops->news(r->ctx);
    if (r->owed) report_view_applied(r, r->wish_idx);
    if (r->behind) sync_if_desired_changed(r);
    if (!r->wish.proxy.http_port && !r->again_ms && !r->busy) timer_stop(&r->timer);
}

static void on_routes_timer(void *ctx) {
    struct aroutes *r = ctx;
    if (r->busy || r->halted || r->core->stop != CORE_RUNS) return;
    bool retry_is_due = r->again_ms && clock_mono_ms() >= r->again_ms;
    if ((retry_is_due && r->retries_all) || (r->status.idx && !haproxy_is_running(&r->haproxy)) ||
        (r->verifies_passwords && !passwords_verifier_is_running(&r->haproxy)))
        start_sync(r, SYNC_ALL);
    else if (retry_is_due)
        start_sync(r, SYNC_SERVERS);
    else if (r->status.idx && clock_mono_ms() >= r->renew_health_ms)
        start_sync(r, SYNC_HEALTH);
}

void aroutes_apply_view(struct aroutes *r, uint64_t idx) {
    bool first = !r->view_idx && !r->lane, wanted = astore_info(r->core->store)->proxy.http_port;
    bool left = first && !wanted && haproxy_run_dir_exists(&r->haproxy);
    r->view_idx = idx;
    if (r->halted || (!r->lane && !wanted && !left)) {
        report_view_applied(r, idx);
        return;
    }
    if (!r->lane && work_thread_new(r->core->loop, sync_proxy, on_proxy_synced, r, &r->lane) < 0)
        core_fatal("cannot start the ingress thread", -ENOMEM);
    if ((wanted || left) && !timer_active(&r->timer))
        timer_repeat(&r->timer, r->core->loop, ROUTES_LOOK_MS, ROUTES_LOOK_MS, on_routes_timer, r);
    if (left) start_sync(r, SYNC_ALL);
    r->behind = true;
    if (!r->busy)
        sync_if_desired_changed(r);
    else if (is_proxy_down(r))
        report_view_applied(r, idx);
}

Orlop__ProxyStatus *aroutes_status(struct aroutes *r) {
    r->status.fault = r->fault.text;
    return astore_info(r->core->store)->proxy.http_port ? &r->status : NULL;
}

int aroutes_new(struct core *core, const struct aroutes_ops *ops, void *ctx, struct aroutes **ret) {
    struct aroutes *r = mem_zalloc(sizeof *r);
    if (!r) return -ENOMEM;
    *r =
        (struct aroutes){.core = core, .ops = ops, .ctx = ctx, .status = ORLOP__PROXY_STATUS__INIT};
    haproxy_init(&r->haproxy, &core->paths);
    *ret = r;
    return 0;
}

void aroutes_kill_haproxy(struct aroutes *r) {
    ensure(!r->busy);
    r->halted = true;
    haproxy_kill(&r->haproxy);
}

void aroutes_close(struct aroutes *r) {
    ensure(!r->busy);
    work_thread_close(r->lane);
    desired_fini(&r->wish);
    map_fini(&r->backends);
    haproxy_fini(&r->haproxy);
    timer_stop(&r->timer);
    mem_free(r);
}
