// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/meters.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/tenant.h"
#include "proto/model/view_route.h"
#include "proto/validate/route.h"

struct step_counts {
    int64_t step; /* the time in units of REQUEST_STEP_MS */
    uint32_t requests, errors;
    uint64_t latency_ms;
};

/* Only requests that went to a container. */
struct error_step {
    int64_t step; /* the time in units of ERROR_RATE_STEP_MS */
    uint32_t requests, errors;
    uint64_t revision; /* has most of the errors, if any revision has: Boyer-Moore majority vote */
    uint32_t votes;
};

struct route_meter {
    struct service_meter *service;
    uint64_t round;
    struct request_counts total;
    struct meter_counts fresh; /* since meters_drain_new_counts */
    struct revision_counts revisions[REQUEST_REVISIONS];
    struct step_counts steps[REQUEST_STEPS];
    struct error_step error_steps[ERROR_RATE_STEPS];
};

struct task_revision {
    uint32_t address;
    uint64_t revision;
};

struct service_meter {
    char *app, *name;
    uint64_t view_id;  /* of the service's entry that has the routes */
    struct map routes; /* host and path -> struct route_meter */
    VEC(struct task_revision) tasks;
    int64_t canary_id;
    /* The oldest revision of the canaries; 0: none has served. A canary that crashes leaves the view's list before its
     * failed requests are logged, so requests are told apart by revision. */
    uint64_t canary_from;
    Orlop__CanaryCounts canary;
};

static uint64_t revision_of_backend_address(const struct service_meter *s, uint32_t address) {
    for (size_t i = 0; i < s->tasks.n; i++)
        if (s->tasks.v[i].address == address) return s->tasks.v[i].revision;
    return 0;
}

/* --- the view -------------------------------------------------------------------------------- */

static void *get_or_add(struct map *m, const char *key, size_t size) {
    void *value = key ? map_get(m, key) : NULL;
    if (!key || value || !(value = mem_zalloc(size))) return value;
    if (map_set(m, key, value) == 0) return value;
    mem_free(value);
    return NULL;
}

static int update_revisions_and_canary(struct service_meter *s, const Orlop__ViewTraffic *m) {
    static const Orlop__ViewTraffic from_older_leader = ORLOP__VIEW_TRAFFIC__INIT;
    if (!m) m = &from_older_leader;
    s->tasks.n = 0;
    for (size_t i = 0; i < m->n_addresses && i < m->n_revisions; i++)
        if (vec_push(&s->tasks, (struct task_revision){m->addresses[i], m->revisions[i]}) < 0)
            return -ENOMEM;
    if (s->canary_id != m->canary_id) {
        s->canary_id = m->canary_id;
        s->canary_from = 0;
        orlop__canary_counts__init(&s->canary);
    }
    for (size_t i = 0; i < m->n_canaries; i++) {
        uint64_t revision = revision_of_backend_address(s, m->canaries[i]);
        if (!s->canary_from || revision < s->canary_from) s->canary_from = revision;
    }
    return 0;
}

void meters_begin_route_update(struct meters *m) {
    m->round++;
    map_fini(&m->ids);
}

int meters_add_service_routes(struct meters *m, const Orlop__ViewService *s) {
    auto_free char *key = mem_printf("%s %s", s->app, s->service);
    struct service_meter *service = get_or_add(&m->services, key, sizeof *service);
    if (!service) return -ENOMEM;
    if (!service->app) service->app = mem_strdup(s->app);
    if (!service->name) service->name = mem_strdup(s->service);
    if (!service->app || !service->name) return -ENOMEM;
    for (size_t i = 0; i < s->n_routes; i++) {
        char id[ROUTE_KEY_MAX];
        const Orlop__Route *r = view_route(s->routes[i]);
        if (!r) continue;
        auto_free char *name = mem_printf("%s%s", r->host, r->path);
        struct route_meter *route = get_or_add(&service->routes, name, sizeof *route);
        if (!route || map_set(&m->ids, route_key(r, id), route) < 0) return -ENOMEM;
        route->service = service;
        route->round = m->round;
    }
    service->view_id = s->id;
    return update_revisions_and_canary(service, s->traffic);
}

static bool has_same_routes(const struct meters *m, const struct service_meter *service,
                            const Orlop__ViewService *s) {
    char id[ROUTE_KEY_MAX];
    if (map_len(&service->routes) != s->n_routes) return false;
    for (size_t i = 0; i < s->n_routes; i++) {
        const Orlop__Route *r = view_route(s->routes[i]);
        if (!r) return false;
        auto_free char *name = mem_printf("%s%s", r->host, r->path);
        const struct route_meter *route = name ? map_get(&service->routes, name) : NULL;
        if (!route || map_get(&m->ids, route_key(r, id)) != route) return false;
    }
    return true;
}

int meters_update_service(struct meters *m, const Orlop__ViewService *s) {
    auto_free char *key = mem_printf("%s %s", s->app, s->service);
    if (!key) return -ENOMEM;
    struct service_meter *service = map_get(&m->services, key);
    if (!service || service->view_id != s->id) return s->n_routes ? -EAGAIN : 0;
    if (!has_same_routes(m, service, s)) return -EAGAIN;
    return update_revisions_and_canary(service, s->traffic);
}

void meters_remove_stale_routes(struct meters *m) {
    const char *key, *name;
    void *value, *route;
    for (size_t i = 0; map_next(&m->services, &i, &key, &value);) {
        struct service_meter *s = value;
        for (size_t k = 0; map_next(&s->routes, &k, &name, &route);)
            if (((struct route_meter *) route)->round != m->round)
                mem_free(map_del(&s->routes, name));
        if (map_len(&s->routes)) continue;
        map_fini(&s->routes);
        mem_free(s->tasks.v);
        mem_free(s->app);
        mem_free(s->name);
        mem_free(map_del(&m->services, key));
    }
}

void meters_fini(struct meters *m) {
    meters_begin_route_update(m);
    meters_remove_stale_routes(m);
    map_fini(&m->services);
}

/* --- counting -------------------------------------------------------------------------------- */

static bool is_server_error(const struct request_line *line) {
    return request_class(line->status) == REQUEST_CLASS_5XX;
}

static void count_in_time_bucket(struct route_meter *r, const struct request_line *line) {
    int64_t step = line->time_ms / REQUEST_STEP_MS;
    struct step_counts *c = &r->steps[step % REQUEST_STEPS];
    if (c->step != step) *c = (struct step_counts){.step = step};
    c->requests++;
    c->errors += is_server_error(line);
    c->latency_ms += line->latency_ms;
    r->fresh.requests++;
    r->fresh.errors += is_server_error(line);
    r->fresh.latency_ms += line->latency_ms;
}

static void count_error_rate(struct route_meter *r, uint64_t revision,
                             const struct request_line *line) {
    if (!revision || !line->status) return;
    int64_t step = line->time_ms / ERROR_RATE_STEP_MS;
    struct error_step *c = &r->error_steps[step % ERROR_RATE_STEPS];
    if (c->step != step) *c = (struct error_step){.step = step};
    c->requests++;
    if (!is_server_error(line)) return;
    c->errors++;
    if (!c->votes) c->revision = revision;
    c->votes = c->revision == revision ? c->votes + 1 : c->votes - 1;
}

static void count_canary(struct service_meter *s, uint64_t revision,
                         const struct request_line *line) {
    if (!s->canary_from || !revision || !line->status) return;
    if (revision >= s->canary_from) {
        s->canary.new_requests++;
        s->canary.new_errors += is_server_error(line);
    } else {
        s->canary.old_requests++;
        s->canary.old_errors += is_server_error(line);
        s->canary.redispatched += line->redispatched;
    }
}

bool meters_count_request(struct meters *m, const char *id, const struct request_line *line,
                          struct request_owner *ret) {
    char server[STR_IPV4_MAX];
    uint32_t address;
    struct route_meter *r = map_get(&m->ids, id);
    if (!r) return false;
    *ret = (struct request_owner){r->service->app, r->service->name, 0};
    if (span_copy(line->server, server, sizeof server) && str_to_ipv4(server, &address) == 0)
        ret->revision = revision_of_backend_address(r->service, address);
    request_counts_add(&r->total, line->status, line->latency_ms, line->bytes);
    count_in_time_bucket(r, line);
    count_error_rate(r, ret->revision, line);
    count_canary(r->service, ret->revision, line);
    struct revision_counts *c = revision_counts_get(r->revisions, ret->revision);
    if (c) {
        request_counts_add(&c->counts, line->status, line->latency_ms, line->bytes);
        c->last_ms = line->time_ms;
    }
    return true;
}

/* --- reports --------------------------------------------------------------------------------- */

void meters_drain_new_counts(struct meters *m, meters_visit *visit, void *ctx) {
    const char *name;
    void *value, *route;
    for (size_t i = 0; map_next(&m->services, &i, NULL, &value);) {
        const struct service_meter *s = value;
        for (size_t k = 0; map_next(&s->routes, &k, &name, &route);) {
            struct route_meter *r = route;
            if (r->fresh.requests)
                visit(ctx, (struct request_owner){s->app, s->name, 0}, name, r->fresh);
            r->fresh = (struct meter_counts){0};
        }
    }
}

static void encode_history(const struct route_meter *r, int64_t until_ms, struct arena *a,
                           Orlop__RouteStats *out) {
    int64_t first = until_ms / REQUEST_STEP_MS - (REQUEST_STEPS - 1);
    uint64_t(*lists)[REQUEST_STEPS] = arena_alloc(a, 3 * sizeof *lists);
    if (!lists) return;
    out->step_requests = lists[0];
    out->step_errors = lists[1];
    out->step_latency_sum_ms = lists[2];
    out->n_step_requests = out->n_step_errors = out->n_step_latency_sum_ms = REQUEST_STEPS;
    for (const struct step_counts *c = r->steps; c < r->steps + REQUEST_STEPS; c++) {
        int64_t i = c->step - first;
        if (!c->requests || i < 0 || i >= REQUEST_STEPS) continue;
        out->step_requests[i] = c->requests;
        out->step_errors[i] = c->errors;
        out->step_latency_sum_ms[i] = c->latency_ms;
    }
}

static Orlop__RouteStats *encode_route(struct route_meter *r, const char *name, int64_t until_ms,
                                       struct arena *a) {
    Orlop__RouteStats *m = pb_new(a, route_stats);
    if (!m) return NULL;
    m->app = r->service->app;
    m->service = r->service->name;
    m->route = arena_strdup(a, name);
    m->total = request_counts_encode(&r->total, a);
    revision_counts_encode(r->revisions, a, m);
    if (until_ms) encode_history(r, until_ms, a, m);
    return m;
}

Orlop__RouteStatsList meters_stats(const struct meters *m, const char *app, int64_t until_ms,
                                   struct arena *a) {
    Orlop__RouteStatsList list = ORLOP__ROUTE_STATS_LIST__INIT;
    const char *name;
    void *value, *route;
    list.routes = arena_alloc(a, ROUTES_MAX * sizeof *list.routes);
    for (size_t i = 0; list.routes && map_next(&m->services, &i, NULL, &value);) {
        const struct service_meter *s = value;
        if (app && !(*tenant_bare(app) ? str_eq(app, s->app) : tenant_same(app, s->app))) continue;
        for (size_t k = 0; map_next(&s->routes, &k, &name, &route);) {
            list.truncated = list.n_routes == (until_ms ? ROUTE_HISTORIES_MAX : ROUTES_MAX);
            if (list.truncated) return list;
            list.routes[list.n_routes++] = encode_route(route, name, until_ms, a);
        }
    }
    return list;
}

/* NULL: the route is idle, or out of memory. */
static Orlop__RouteErrorRate *encode_error_rate(const struct route_meter *r, const char *name,
                                                int64_t now_ms, struct arena *a) {
    struct {
        Orlop__RouteErrorRate m;
        uint32_t requests[ERROR_RATE_STEPS], errors[ERROR_RATE_STEPS];
        uint64_t revisions[ERROR_RATE_STEPS];
    } *out = NULL;
    for (const struct error_step *c = r->error_steps; c < r->error_steps + ERROR_RATE_STEPS; c++) {
        int64_t age = now_ms / ERROR_RATE_STEP_MS - c->step;
        if (!c->requests || age < 0 || age >= ERROR_RATE_STEPS) continue;
        if (!out && !(out = arena_alloc(a, sizeof *out))) return NULL;
        out->requests[age] = c->requests;
        out->errors[age] = c->errors;
        out->revisions[age] = c->revision;
    }
    if (!out) return NULL;
    Orlop__RouteErrorRate *m = &out->m;
    orlop__route_error_rate__init(m);
    m->app = r->service->app;
    m->service = r->service->name;
    m->route = arena_strdup(a, name);
    m->requests = out->requests;
    m->errors = out->errors;
    m->revisions = out->revisions;
    m->n_requests = m->n_errors = m->n_revisions = ERROR_RATE_STEPS;
    return m;
}

Orlop__NodeErrorRates meters_error_rates(const struct meters *m, int64_t now_ms, struct arena *a) {
    Orlop__NodeErrorRates list = ORLOP__NODE_ERROR_RATES__INIT;
    const char *name;
    void *value, *route;
    list.routes = arena_alloc(a, ROUTES_MAX * sizeof *list.routes);
    for (size_t i = 0; list.routes && map_next(&m->services, &i, NULL, &value);) {
        const struct service_meter *s = value;
        for (size_t k = 0; list.n_routes < ROUTES_MAX && map_next(&s->routes, &k, &name, &route);) {
            Orlop__RouteErrorRate *rate = encode_error_rate(route, name, now_ms, a);
            if (rate) list.routes[list.n_routes++] = rate;
        }
    }
    return list;
}

Orlop__NodeCanaries meters_canary_counts(const struct meters *m, struct arena *a) {
    Orlop__NodeCanaries list = ORLOP__NODE_CANARIES__INIT;
    list.canaries = arena_alloc(a, (map_len(&m->services) + 1) * sizeof *list.canaries);
    map_each_while (list.canaries, struct service_meter, s, &m->services) {
        Orlop__NodeCanary *c = s->canary_id ? arena_alloc(a, sizeof *c) : NULL;
        if (!c) continue;
        orlop__node_canary__init(c);
        c->app = s->app;
        c->service = s->name;
        c->id = s->canary_id;
        c->counts = &s->canary;
        list.canaries[list.n_canaries++] = c;
    }
    return list;
}
