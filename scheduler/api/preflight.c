// SPDX-License-Identifier: Apache-2.0
#include "preflight.h"

#include <errno.h>
#include <string.h>

#include "bus.pb-c.h"
#include "describe.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/microvm.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/state/network_admin/net_standalone.h"

enum { NODES_MAX = 64, TIMEOUT_MS = 20000, RESPONSE_BYTES = 1 << 20 };

struct node_check {
    struct preflight *of;
    const char *node;
    struct strv services; /* in the order of the request */
    size_t n_placed;      /* how many of `services` would run here; the rest only publish ports */
    struct node_call *call;
    bool responded;
};

struct preflight {
    struct bus_stream *stream;
    struct arena arena;
    Orlop__DryRunAnswer *plan;
    struct node_check nodes[NODES_MAX];
    size_t n_nodes, pending;
};

static void preflight_free(struct preflight *p) {
    for (size_t i = 0; i < p->n_nodes; i++) {
        node_call_cancel(p->nodes[i].call);
        strv_fini(&p->nodes[i].services);
    }
    arena_fini(&p->arena);
    mem_free(p);
}

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    preflight_free(ctx);
}

static void respond_and_free(struct preflight *p) {
    static const struct bus_stream_ops detached = {0};
    bus_stream_accept(p->stream, &detached, NULL);
    bus_respond_pb(p->stream, &p->plan->base);
    preflight_free(p);
}

/* --- findings --- */

static bool starts_container(const Orlop__DryRunChange *c) {
    return *c->node && (c->what == ORLOP__DRY_RUN_CHANGE__WHAT__CREATED ||
                        c->what == ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED ||
                        c->what == ORLOP__DRY_RUN_CHANGE__WHAT__STARTED);
}

/* TEXT may come from an untrusted node. */
static const char *copy_sanitized(struct preflight *p, const char *text) {
    struct err bounded;
    (void) err_say(&bounded, -EINVAL, "%s", text);
    str_make_printable(bounded.text, "");
    char *copy = arena_strdup(&p->arena, bounded.text);
    return copy ? copy : "out of memory";
}

static void mark_node_changes_unchecked(const struct node_check *n, const char *reason) {
    const char *text = copy_sanitized(n->of, reason);
    for (size_t i = 0; i < n->of->plan->n_changes; i++) {
        Orlop__DryRunChange *c = n->of->plan->changes[i];
        if (starts_container(c) && str_eq(c->node, n->node) && strv_has(&n->services, c->service))
            c->unchecked = text;
    }
}

static void set_service_error_on_node(const struct node_check *n, const char *service,
                                      const char *error) {
    const char *text = copy_sanitized(n->of, error);
    for (size_t i = 0; i < n->of->plan->n_changes; i++) {
        Orlop__DryRunChange *c = n->of->plan->changes[i];
        if (starts_container(c) && str_eq(c->node, n->node) && str_eq(c->service, service))
            c->error = text;
    }
}

/* A port conflict does not stop the container, so it is a warning, as in `up`. Only one node is reported. */
static void note_port_conflict(const struct node_check *n, const char *service, const char *error) {
    struct err note;
    (void) err_say(&note, -EADDRINUSE, "not reachable through node %s, where %s", n->node, error);
    for (size_t i = 0; i < n->of->plan->n_changes; i++) {
        Orlop__DryRunChange *c = n->of->plan->changes[i];
        if (!starts_container(c) || !str_eq(c->service, service)) continue;
        if (!*c->text) c->text = copy_sanitized(n->of, note.text);
        return;
    }
}

static void on_response(void *ctx, struct node_call *, const void *message) {
    struct node_check *n = ctx;
    const Orlop__PreflightResponse *m = message;
    n->responded = m && m->n_errors == n->services.n;
    for (size_t i = 0; n->responded && i < n->services.n; i++)
        if (*m->errors[i])
            (i < n->n_placed ? set_service_error_on_node : note_port_conflict)(n, n->services.v[i],
                                                                               m->errors[i]);
}

static void on_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct node_check *n = ctx;
    if (!n->responded)
        mark_node_changes_unchecked(n, call->timed_out ? "the node did not respond"
                                       : err->code     ? err->text
                                                       : "the node's response is invalid");
    if (--n->of->pending == 0) respond_and_free(n->of);
}

/* --- findings that are the same on every node --- */

static bool is_within(const char *path, const char *dir) {
    return str_starts(path, dir) && strchr("/", path[strlen(dir)]);
}

/* The rule of runtime/container/mounts.c, except for symlinks in the image. */
static bool mounts_over_kernel_fs(const Orlop__Service *s, const Orlop__Mount *m, bool of_tenant) {
    bool sys_allowed = m->kind != ORLOP__MOUNT__KIND__TMPFS && (!of_tenant || microvm_wanted(s));
    bool covers = is_within(m->target, "/proc") || is_within(m->target, "/dev/pts") ||
                  (is_within(m->target, "/sys") && !sys_allowed);
    for (size_t i = 0; covers && i < s->n_mounts; i++)
        if (s->mounts[i] != m && is_within(m->target, s->mounts[i]->target)) return false;
    return covers;
}

/* C is the first container of its service that starts. */
static void check_mount_targets(struct preflight *p, const struct spec *spec,
                                Orlop__DryRunChange *c) {
    const Orlop__Service *s = spec_find(spec, c->service)->def;
    struct err finding;
    for (size_t i = 0; !*c->error && i < s->n_mounts; i++) {
        if (!mounts_over_kernel_fs(s, s->mounts[i], *spec->app->tenant)) continue;
        (void) err_say(
            &finding, -EPERM,
            "cannot mount on %s: it is a kernel file system; choose a target below /host",
            s->mounts[i]->target);
        c->error = copy_sanitized(p, finding.text);
    }
}

static void note_ignored_traefik_labels(struct preflight *p, const Orlop__Service *s,
                                        Orlop__DryRunChange *c) {
    if (!*s->unread_labels) return;
    auto_free char *note = mem_printf("%s%sits Traefik labels get no route: %s", c->text,
                                      *c->text ? "; " : "", s->unread_labels);
    if (note) c->text = copy_sanitized(p, note);
}

/* --- requests --- */

static const char *volume_option(const Orlop__Volume *v, const char *key) {
    for (size_t i = 0; v && i < v->n_options; i++)
        if (str_eq(v->options[i]->key, key)) return v->options[i]->value;
    return NULL;
}

/* The host path that M mounts, or NULL. */
static const char *host_path(const struct spec *spec, const Orlop__Service *s,
                             const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__BIND)
        return m->is_socket || docker_socket_is(s, m) ? NULL : m->source;
    const Orlop__Volume *v =
        m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(spec, m->source) : NULL;
    const char *type = volume_option(v, "type");
    return str_empty(type) || str_eq(type, "none") ? volume_option(v, "device") : NULL;
}

/* Copies only the fields that the node checks. It may never run the service, so it gets no environment. */
static Orlop__Service *copy_fields_for_node_check(const struct spec *spec,
                                                  const Orlop__Service *from, struct arena *a) {
    Orlop__Service *s = arena_alloc(a, sizeof *s);
    Orlop__Mount *mounts = arena_alloc(a, (from->n_mounts + 1) * sizeof *mounts);
    Orlop__Mount **list = arena_alloc(a, (from->n_mounts + 1) * sizeof *list);
    if (!s || !mounts || !list) return NULL;
    orlop__service__init(s);
    s->name = from->name;
    s->privileged = from->privileged;
    s->resources = from->resources;
    s->ports = from->ports, s->n_ports = from->n_ports;
    s->networks = from->networks, s->n_networks = from->n_networks;
    s->devices = from->devices, s->n_devices = from->n_devices;
    if (!microvm_wanted(from)) {
        s->sysctls = from->sysctls, s->n_sysctls = from->n_sysctls;
        s->ulimits = from->ulimits, s->n_ulimits = from->n_ulimits;
        s->cap_add = from->cap_add, s->n_cap_add = from->n_cap_add;
        s->cap_drop = from->cap_drop, s->n_cap_drop = from->n_cap_drop;
        s->seccomp_profile = from->seccomp_profile;
        s->apparmor = from->apparmor;
    }
    s->mounts = list;
    for (size_t i = 0; i < from->n_mounts; i++) {
        mounts[i] = *from->mounts[i];
        mounts[i].source = host_path(spec, from, from->mounts[i]);
        if (mounts[i].source) list[s->n_mounts++] = &mounts[i];
    }
    return s;
}

static bool is_published_on_every_node(const Orlop__Port *p) {
    return p->published && !p->host && (!*p->host_ip || str_eq(p->host_ip, "0.0.0.0"));
}

static Orlop__Service *copy_with_only_cluster_ports(const Orlop__Service *from, struct arena *a) {
    Orlop__Service *s = pb_new(a, service);
    if (!s) return NULL;
    s->name = from->name;
    s->ports = arena_alloc(a, (from->n_ports + 1) * sizeof *s->ports);
    for (size_t i = 0; s->ports && i < from->n_ports; i++)
        if (is_published_on_every_node(from->ports[i])) s->ports[s->n_ports++] = from->ports[i];
    return s->ports ? s : NULL;
}

static int add_networks(const struct state *after, const struct spec *spec,
                        Orlop__PreflightRequest *q, struct arena *a) {
    Orlop__Network *all = arena_alloc(a, (spec->app->n_networks + 1) * sizeof *all);
    q->networks = arena_alloc(a, (spec->app->n_networks + 1) * sizeof *q->networks);
    if (!all || !q->networks) return -ENOMEM;
    for (size_t i = 0; i < spec->app->n_networks; i++) {
        const char *key = spec->app->networks[i]->key;
        const struct network *n = state_network_of(after, spec, key);
        const Orlop__Network *definition = n ? net_definition(n) : NULL;
        if (!definition) continue;
        all[i] = *definition;
        all[i].key = key;
        all[i].n_labels = 0;
        q->networks[q->n_networks++] = &all[i];
    }
    return 0;
}

static int send_request(struct sched *s, const struct state *after, const struct app *app,
                        struct node_check *n) {
    static const struct node_call_ops ops = {.type = &orlop__preflight_response__descriptor,
                                             .decode_bytes = RESPONSE_BYTES,
                                             .response = on_response,
                                             .done = on_done};
    Orlop__PreflightRequest q = ORLOP__PREFLIGHT_REQUEST__INIT;
    struct arena a;
    arena_init(&a, DESCRIBE_BUDGET_BYTES);
    q.app = app->name;
    q.services = arena_alloc(&a, (n->services.n + 1) * sizeof *q.services);
    int r = q.services ? add_networks(after, app->spec, &q, &a) : -ENOMEM;
    for (size_t i = 0; r == 0 && i < n->services.n; i++) {
        const Orlop__Service *def = spec_find(app->spec, n->services.v[i])->def;
        q.services[q.n_services++] = i < n->n_placed
                                         ? copy_fields_for_node_check(app->spec, def, &a)
                                         : copy_with_only_cluster_ports(def, &a);
        if (!q.services[i]) r = -ENOMEM;
    }
    if (r == 0)
        r = node_call_start(s, n->node, ORLOP__METHOD__NODE_PREFLIGHT, &q.base, &ops, n, &n->call);
    if (r == 0) node_call_set_timeout(s, n->call, TIMEOUT_MS);
    arena_fini(&a);
    return r;
}

/* Returns NULL if there are too many nodes, or no memory. */
static struct node_check *add_check(struct preflight *p, const char *node, const char *service) {
    size_t i = 0;
    while (i < p->n_nodes && !str_eq(p->nodes[i].node, node)) i++;
    if (i == NODES_MAX) return NULL;
    if (i == p->n_nodes)
        p->nodes[p->n_nodes++] = (struct node_check){.of = p, .node = copy_sanitized(p, node)};
    struct node_check *n = &p->nodes[i];
    return strv_has(&n->services, service) || strv_add(&n->services, service) == 0 ? n : NULL;
}

static void add_port_checks_on_all_nodes(struct preflight *p, const struct state *after,
                                         const Orlop__Service *s) {
    bool publishes = false;
    for (size_t i = 0; i < s->n_ports; i++) publishes |= is_published_on_every_node(s->ports[i]);
    map_each_while (publishes, const struct node, n, &after->nodes)
        if (n->up && !add_check(p, n->name, s->name)) return;
}

static void choose_checks(struct preflight *p, const struct state *after, const struct spec *spec) {
    const char *previous = "";
    for (size_t i = 0; i < p->plan->n_changes; i++) {
        Orlop__DryRunChange *c = p->plan->changes[i];
        if (!starts_container(c) || !spec_find(spec, c->service)) continue;
        struct node_check *n = add_check(p, c->node, c->service);
        if (n)
            n->n_placed = n->services.n;
        else
            c->unchecked = "a dry run checks at most 64 nodes";
    }
    for (size_t i = 0; i < p->plan->n_changes; i++) { /* they are grouped by service */
        const Orlop__DryRunChange *c = p->plan->changes[i];
        if (!starts_container(c) || str_eq(c->service, previous) || !spec_find(spec, c->service))
            continue;
        previous = c->service;
        check_mount_targets(p, spec, p->plan->changes[i]);
        note_ignored_traefik_labels(p, spec_find(spec, c->service)->def, p->plan->changes[i]);
        add_port_checks_on_all_nodes(p, after, spec_find(spec, c->service)->def);
    }
}

void preflight_check_and_respond(struct sched *s, struct bus_stream *stream,
                                 const struct state *after, const struct app *app,
                                 const Orlop__DryRunAnswer *plan) {
    static const struct bus_stream_ops client_ops = {.closed = on_client_closed};
    size_t len;
    auto_free uint8_t *packed = pb_pack(&plan->base, &len);
    struct preflight *p = packed ? mem_zalloc(sizeof *p) : NULL;
    if (p) {
        arena_init(&p->arena, DESCRIBE_BUDGET_BYTES);
        p->plan = arena_unpack(&p->arena, &orlop__dry_run_answer__descriptor, packed, len);
    }
    if (!p || !p->plan) {
        if (p) preflight_free(p);
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    p->stream = stream;
    bus_stream_accept(stream, &client_ops, p);
    choose_checks(p, after, app->spec);
    for (size_t i = 0; i < p->n_nodes; i++) {
        int r = send_request(s, after, app, &p->nodes[i]);
        if (r == 0)
            p->pending++;
        else
            mark_node_changes_unchecked(&p->nodes[i],
                                        r == -ENOTCONN ? "the node is not connected" : err_text(r));
    }
    if (!p->pending) respond_and_free(p);
}
