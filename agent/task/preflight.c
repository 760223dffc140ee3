// SPDX-License-Identifier: Apache-2.0
#include "agent/task/preflight.h"

#include <errno.h>

#include "agent/core/pending_call.h"
#include "agent/prepare/prepared.h"
#include "agent/store/proxy.h"
#include "agent/task/preflight_host.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { BUDGET_BYTES = 16 << 20 };

struct preflight {
    struct core *core;
    struct places *places;
    struct pending_call call;
    struct arena arena;
    Orlop__PreflightRequest *request;
    struct err *errors; /* one per service */
    Orlop__PreflightResponse response;
    size_t service, mount; /* the next mount to try */
    struct prepared_mount trial;
    bool may_be_missing; /* a start would create or skip the trial's source */
};

static void preflight_free(struct preflight *p) {
    arena_fini(&p->arena);
    mem_free(p);
}

static void respond(struct preflight *p) {
    struct bus_stream *stream = pending_call_detach_stream(&p->call);
    for (size_t i = 0; i < p->request->n_services; i++)
        p->response.errors[p->response.n_errors++] = p->errors[i].text;
    if (stream) bus_respond_pb(stream, &p->response.base);
    p->core->jobs--;
    preflight_free(p);
}

/* --- host paths: a file server can hang, so the mount helper opens them --- */

static void try_next_mount(void *ctx);

static void on_mounted(void *ctx, int fd, bool, const struct err *err) {
    struct preflight *p = ctx;
    if (fd >= 0)
        fd_close(&fd);
    else if (fd != -ENOENT || !p->may_be_missing)
        (void) err_say(&p->errors[p->service], fd, "%s", err->text);
    try_next_mount(p);
}

static void try_next_mount(void *ctx) {
    struct preflight *p = ctx;
    for (; p->service < p->request->n_services && !p->call.cancelled; p->service++, p->mount = 0) {
        const Orlop__Service *s = p->request->services[p->service];
        if (p->errors[p->service].code || p->mount == s->n_mounts) continue;
        const Orlop__Mount *m = s->mounts[p->mount++];
        /* Nobody can create a directory in procfs or sysfs. Other file systems are mounted in /sys/fs. */
        p->may_be_missing = m->create_host_path && !str_starts(m->source, "/proc/") &&
                            (!str_starts(m->source, "/sys/") || str_starts(m->source, "/sys/fs/"));
        p->trial = (struct prepared_mount){.name = m->source,
                                           .how = {.type = "",
                                                   .source = m->source,
                                                   .options = "",
                                                   .subpath = "",
                                                   .propagation = m->propagation,
                                                   .target = m->target,
                                                   .recursive = true,
                                                   .read_only = true}};
        mount_helper_mount(p->places, &p->trial, -1, on_mounted, p);
        return;
    }
    respond(p);
}

/* --- ports that Orlop itself listens on --- */

/* On any address: the scheduler has ruled out conflicts between apps. */
static bool is_port_held_by_orlop_proxy(const struct astore *store, const struct ports *ports,
                                        const Orlop__Port *port) {
    void *value;
    for (size_t i = 0; map_next(astore_services(store), &i, NULL, &value);) {
        const Orlop__ViewService *s = ((const struct astore_object *) value)->message;
        for (size_t k = 0; k < s->n_ports; k++)
            if (s->ports[k]->published == port->published &&
                s->ports[k]->protocol == port->protocol && ports_forwards(ports, s->ports[k]))
                return true;
    }
    return false;
}

static bool uses_host_network(const struct astore *store, const char *app, const char *service) {
    void *value;
    for (size_t i = 0; map_next(astore_tasks(store), &i, NULL, &value);) {
        const Orlop__TaskSpec *t = ((const struct astore_task *) value)->spec;
        if (t->spec && str_eq(t->spec->network_mode, "host") && str_eq(t->app, app) &&
            str_eq(t->service, service))
            return true;
    }
    return false;
}

static void exclude_ports_held_by_orlop(const struct preflight *p, const struct ports *ports,
                                        Orlop__Service *s) {
    size_t n = 0;
    /* The listener may be the container that is being replaced. */
    if (s->n_ports && uses_host_network(p->core->store, p->request->app, s->name)) s->n_ports = 0;
    for (size_t i = 0; i < s->n_ports; i++)
        if (s->ports[i]->published &&
            !is_port_held_by_orlop_proxy(p->core->store, ports, s->ports[i]))
            s->ports[n++] = s->ports[i];
    s->n_ports = n;
}

static void check_ingress_port_conflict(const struct astore_proxy *proxy, const Orlop__Service *s,
                                        struct err *err) {
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *port = s->ports[i];
        if (port->protocol != ORLOP__PORT__PROTOCOL__UDP &&
            (port->published == proxy->http_port || port->published == proxy->https_port))
            (void) err_say(err, -EADDRINUSE, "port %u/tcp is taken by Orlop's route proxy",
                           port->published);
    }
}

/* --- the request --- */

/* Runs in the thread pool. */
static void check_host(void *ctx) {
    struct preflight *p = ctx;
    struct port_owners listeners = {0};
    for (size_t i = 0; i < p->request->n_services && !p->call.cancelled; i++)
        if (!p->errors[i].code)
            p->errors[i].code = preflight_host_check(p->request, p->request->services[i],
                                                     &listeners, &p->errors[i]);
    port_owners_fini(&listeners);
}

static int read_request(struct preflight *p, const uint8_t *body, size_t len, struct err *err) {
    p->request = arena_unpack(&p->arena, &orlop__preflight_request__descriptor, body, len);
    if (!p->request) return err_say(err, -EINVAL, "invalid preflight request");
    p->errors = arena_alloc(&p->arena, (p->request->n_services + 1) * sizeof *p->errors);
    p->response.errors = arena_alloc(&p->arena, (p->request->n_services + 1) * sizeof(char *));
    if (!p->errors || !p->response.errors) return err_set(err, -ENOMEM, "preflight request");
    return workq_check_queue_limit(&p->core->threads[CORE_QUERIES], p->request->app, err);
}

void preflight_handle_request(struct core *core, const struct ports *ports, struct places *places,
                              struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct err err = {0};
    struct preflight *p = core_require_alloc(mem_zalloc(sizeof *p));
    p->core = core;
    p->places = places;
    orlop__preflight_response__init(&p->response);
    arena_init(&p->arena, BUDGET_BYTES);
    int r = read_request(p, body, len, &err);
    if (r < 0) {
        bus_fail(stream, -r, "%s", err.text);
        preflight_free(p);
        return;
    }
    for (size_t i = 0; i < p->request->n_services; i++) {
        exclude_ports_held_by_orlop(p, ports, p->request->services[i]);
        check_ingress_port_conflict(&astore_info(core->store)->proxy, p->request->services[i],
                                    &p->errors[i]);
    }
    pending_call_accept(&p->call, stream);
    core->jobs++; /* until respond */
    core_queue_job(core, CORE_QUERIES, p->request->app, check_host, try_next_mount, p);
}
