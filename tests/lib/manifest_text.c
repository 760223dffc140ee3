// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/manifest_text.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

void manifest_text_init(struct manifest_text *m) {
    *m = (struct manifest_text){.app = ORLOP__APP__INIT};
    arena_init(&m->arena, 4 << 20);
}

void manifest_text_fini(struct manifest_text *m) {
    arena_fini(&m->arena);
}

static char *keep(struct manifest_text *m, const char *s) {
    char *p = arena_strdup(&m->arena, s);
    ensure(p);
    return p;
}

static void *make(struct manifest_text *m, const ProtobufCMessageDescriptor *d) {
    void *p = arena_alloc(&m->arena, d->sizeof_message);
    ensure(p);
    protobuf_c_message_init(d, p);
    return p;
}

static uint32_t number(const char *s) {
    uint32_t v = 0;
    ensure(str_to_u32(s, UINT32_MAX, &v) == 0);
    return v;
}

/* LIST of N with one more at the end. */
static void *append(struct manifest_text *m, void *list, size_t n, void *item) {
    void **v = arena_alloc(&m->arena, (n + 1) * sizeof *v);
    ensure(v);
    for (size_t i = 0; i < n; i++) v[i] = ((void **) list)[i];
    v[n] = item;
    return v;
}

static void add_dependency(struct manifest_text *m, Orlop__Service *s, char *text) {
    Orlop__Dependency *d = make(m, &orlop__dependency__descriptor);
    char *condition = strchr(text, ':');
    ensure(condition);
    *condition++ = '\0';
    char *restart = strchr(condition, ':');
    d->restart = restart != NULL;
    if (restart) *restart = '\0';
    d->service = keep(m, text);
    d->condition = str_eq(condition, "healthy")   ? ORLOP__DEPENDENCY__CONDITION__HEALTHY
                   : str_eq(condition, "started") ? ORLOP__DEPENDENCY__CONDITION__STARTED
                                                  : ORLOP__DEPENDENCY__CONDITION__COMPLETED;
    s->depends_on = append(m, s->depends_on, s->n_depends_on++, d);
}

static void add_port(struct manifest_text *m, Orlop__Service *s, char *text) {
    Orlop__Port *p = make(m, &orlop__port__descriptor);
    char *udp = strstr(text, "/udp"), *host = strstr(text, "/host"), *target = strchr(text, ':');
    if (udp) *udp = '\0';
    if (host) *host = '\0';
    p->host = host != NULL;
    ensure(target);
    *target++ = '\0';
    p->protocol = udp ? ORLOP__PORT__PROTOCOL__UDP : ORLOP__PORT__PROTOCOL__TCP;
    p->published = number(text);
    p->target = number(target);
    s->ports = append(m, s->ports, s->n_ports++, p);
}

static void add_mount(struct manifest_text *m, Orlop__Service *s, char *text) {
    Orlop__Mount *v = make(m, &orlop__mount__descriptor);
    char *target = strchr(text, ':');
    ensure(target);
    *target++ = '\0';
    v->kind = *text == '/' ? ORLOP__MOUNT__KIND__BIND : ORLOP__MOUNT__KIND__VOLUME;
    v->source = keep(m, text);
    char *mode = strstr(target, ":ro");
    if (mode) *mode = '\0';
    v->read_only = mode != NULL;
    v->target = keep(m, target);
    s->mounts = append(m, s->mounts, s->n_mounts++, v);
}

static void add_resource(struct manifest_text *m, Orlop__Service *s, const char *kind) {
    Orlop__GenericResource *g = make(m, &orlop__generic_resource__descriptor);
    g->kind = keep(m, kind);
    g->count = 1;
    s->generic_resources = append(m, s->generic_resources, s->n_generic_resources++, g);
}

static void add_gpu(struct manifest_text *m, Orlop__Service *s, const char *name) {
    Orlop__DeviceRequest *d = make(m, &orlop__device_request__descriptor);
    if (str_eq(name, "reserved")) d->resource = keep(m, "gpu");
    d->any = *d->resource || str_eq(name, "any");
    d->name = keep(m, d->any ? "0" : name);
    s->device_requests = append(m, s->device_requests, s->n_device_requests++, d);
}

static void add_secret(struct manifest_text *m, Orlop__Service *s, char *value) {
    const char *name = strsep(&value, ":");
    Orlop__ContentUse *use = make(m, &orlop__content_use__descriptor);
    use->source = keep(m, name);
    use->target = keep(m, "/run/secret");
    s->secrets = append(m, s->secrets, s->n_secrets++, use);
    for (size_t i = 0; i < m->app.n_secrets; i++)
        if (str_eq(m->app.secrets[i]->name, name)) return;
    Orlop__Content *c = make(m, &orlop__content__descriptor);
    c->name = use->source;
    if (value)
        c->data = (ProtobufCBinaryData){strlen(value), (uint8_t *) keep(m, value)};
    else
        c->external = use->source;
    m->app.secrets = append(m, m->app.secrets, m->app.n_secrets++, c);
}

static void add_route(struct manifest_text *m, Orlop__Service *s, const char *host, bool labels) {
    Orlop__Route *r = make(m, &orlop__route__descriptor);
    r->host = keep(m, host);
    r->port = 80;
    r->of_labels = labels;
    s->routes = append(m, s->routes, s->n_routes++, r);
}

static void add_canary(struct manifest_text *m, Orlop__Service *s, const char *percent) {
    s->canary = make(m, &orlop__canary__descriptor);
    s->canary->percent = number(percent);
    s->canary->duration_ms = 300000;
    s->canary->has_min_requests = true; /* 0, because nothing sends requests to it */
}

static Orlop__Resources *resources(struct manifest_text *m, Orlop__Service *s) {
    if (!s->resources) s->resources = make(m, &orlop__resources__descriptor);
    return s->resources;
}

static void add_restart(struct manifest_text *m, Orlop__Service *s, char *text) {
    Orlop__RestartPolicy *p = s->restart = make(m, &orlop__restart_policy__descriptor);
    char *max = strchr(text, ':');
    if (max) *max++ = '\0';
    p->condition = str_eq(text, "no")       ? ORLOP__RESTART_POLICY__CONDITION__NO
                   : str_eq(text, "always") ? ORLOP__RESTART_POLICY__CONDITION__ALWAYS
                                            : ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    if (max) p->max_attempts = number(max);
}

static void add_healthcheck(struct manifest_text *m, Orlop__Service *s) {
    s->healthcheck = make(m, &orlop__healthcheck__descriptor);
    s->healthcheck->test = append(m, NULL, 0, keep(m, "CMD"));
    s->healthcheck->test = append(m, s->healthcheck->test, 1, keep(m, "true"));
    s->healthcheck->n_test = 2;
}

static Orlop__UpdateConfig *update(struct manifest_text *m, Orlop__Service *s) {
    if (!s->update) {
        s->update = make(m, &orlop__update_config__descriptor);
        s->update->parallelism = 1;
    }
    return s->update;
}

static Orlop__Placement *placement(struct manifest_text *m, Orlop__Service *s) {
    if (!s->placement) s->placement = make(m, &orlop__placement__descriptor);
    return s->placement;
}

static void choice(struct manifest_text *m, Orlop__Service *s, const char *key, const char *value) {
    if (!s->choice) s->choice = make(m, &orlop__choice__descriptor);
    Orlop__Choice *c = s->choice;
    if (str_eq(key, "priority")) c->priority = number(value);
    if (str_eq(key, "prefer")) c->prefer = append(m, c->prefer, c->n_prefer++, keep(m, value));
    if (str_eq(key, "avoid")) c->avoid = append(m, c->avoid, c->n_avoid++, keep(m, value));
}

/* What stands behind `schedule=`, whose blanks are written as _. */
static bool option_of_job(struct manifest_text *m, Orlop__Service *s, const char *key,
                          char *value) {
    Orlop__Schedule *d = s->schedule;
    if (str_eq(key, "schedule")) {
        d = s->schedule = make(m, &orlop__schedule__descriptor);
        d->text = keep(m, value);
        for (char *at; (at = strchr(d->text, '_'));) *at = ' ';
        d->keep = 3;
        s->replicas = 0;
    } else if (d && str_eq(key, "zone")) {
        d->zone = make(m, &orlop__zone__descriptor);
        d->zone->name = d->zone->rule = keep(m, value);
    } else if (d && str_eq(key, "overlap")) {
        d->overlap = str_eq(value, "allow") ? ORLOP__SCHEDULE__OVERLAP__ALLOW
                                            : ORLOP__SCHEDULE__OVERLAP__REPLACE;
    } else if (d && str_eq(key, "deadline")) {
        d->deadline_ms = number(value);
    } else if (d && str_eq(key, "timeout")) {
        d->timeout_ms = number(value);
    } else if (d && str_eq(key, "keep")) {
        d->keep = number(value);
    } else {
        return false;
    }
    return true;
}

/* MIN:MAX, by 50% of its processor time; up after 3 s, down after 10 s. */
static void add_autoscale(struct manifest_text *m, Orlop__Service *s, char *text) {
    Orlop__Autoscale *a = s->autoscale = make(m, &orlop__autoscale__descriptor);
    a->min = number(strsep(&text, ":"));
    ensure(text);
    s->replicas = a->max = number(text);
    a->cpu_percent = 50;
    a->up_after_ms = 3000;
    a->down_after_ms = 10000;
}

static void add_standby(struct manifest_text *m, Orlop__Service *s, char *text) {
    s->standby = make(m, &orlop__standby_policy__descriptor);
    s->standby->every_ms = number(strsep(&text, ":"));
    s->standby->max_loss_ms = text ? number(strsep(&text, ":")) : 0;
    s->standby->after_ms = text ? number(text) : 10000;
}

static Orlop__SnapshotPolicy *snapshot_policy(struct manifest_text *m, Orlop__Service *s) {
    if (!s->snapshot) s->snapshot = make(m, &orlop__snapshot_policy__descriptor);
    return s->snapshot;
}

static void add_saved_bind(struct manifest_text *m, Orlop__Service *s, const char *path) {
    Orlop__SnapshotPolicy *p = snapshot_policy(m, s);
    p->binds = append(m, p->binds, p->n_binds++, keep(m, path));
}

static bool option_of_cluster(struct manifest_text *m, Orlop__Service *s, const char *key,
                              char *value) {
    if (str_eq(key, "secret"))
        add_secret(m, s, value);
    else if (str_eq(key, "standby"))
        add_standby(m, s, value);
    else if (str_eq(key, "saved"))
        add_saved_bind(m, s, value);
    else if (str_eq(key, "backup"))
        snapshot_policy(m, s)->no_backup = str_eq(value, "false");
    else if (str_eq(key, "disposable"))
        snapshot_policy(m, s)->disposable = str_eq(value, "true");
    else if (str_eq(key, "suspend"))
        s->suspend_after_ms = number(value);
    else if (str_eq(key, "canary"))
        add_canary(m, s, value);
    else if (str_eq(key, "route") || str_eq(key, "labelled"))
        add_route(m, s, value, str_eq(key, "labelled"));
    else
        return false;
    return true;
}

static void option(struct manifest_text *m, Orlop__Service *s, const char *key, char *value) {
    if (str_eq(key, "replicas")) {
        s->replicas = number(value);
    } else if (str_eq(key, "scale")) {
        add_autoscale(m, s, value);
    } else if (str_eq(key, "mode")) {
        ensure(str_eq(value, "global"));
        s->mode = ORLOP__SERVICE__MODE__GLOBAL;
    } else if (str_eq(key, "partition")) {
        ensure(str_eq(value, "stop"));
        s->on_partition = ORLOP__SERVICE__ON_PARTITION__STOP;
    } else if (str_eq(key, "spread")) {
        Orlop__Placement *p = placement(m, s);
        p->spread = append(m, p->spread, p->n_spread++, keep(m, value));
    } else if (str_eq(key, "image")) {
        s->image = keep(m, value);
    } else if (str_eq(key, "container")) {
        s->container_name = keep(m, value);
    } else if (str_eq(key, "needs")) {
        add_dependency(m, s, value);
    } else if (str_eq(key, "shares")) {
        s->network_of = keep(m, value);
    } else if (str_eq(key, "port")) {
        add_port(m, s, value);
    } else if (str_eq(key, "mount")) {
        add_mount(m, s, value);
    } else if (str_eq(key, "resource")) {
        add_resource(m, s, value);
    } else if (str_eq(key, "gpu")) {
        add_gpu(m, s, value);
    } else if (str_eq(key, "memory")) {
        resources(m, s)->memory_reservation_bytes = (uint64_t) number(value) << 20;
    } else if (str_eq(key, "memory_limit")) {
        resources(m, s)->memory_limit_bytes = (uint64_t) number(value) << 20;
    } else if (str_eq(key, "cpu_limit")) {
        resources(m, s)->cpu_limit_millis = number(value);
    } else if (str_eq(key, "docker_api")) {
        ensure(str_eq(value, "all"));
        s->docker_api = ORLOP__SERVICE__DOCKER_API__ALL;
    } else if (str_eq(key, "root")) {
        resources(m, s)->root_bytes = (uint64_t) number(value) << 20;
    } else if (str_eq(key, "cpu")) {
        resources(m, s)->cpu_reservation_millis = number(value);
    } else if (str_eq(key, "restart")) {
        add_restart(m, s, value);
    } else if (str_eq(key, "grace")) {
        s->has_stop_grace = true;
        s->stop_grace_ms = number(value);
    } else if (str_eq(key, "parallel")) {
        update(m, s)->parallelism = number(value);
    } else if (str_eq(key, "delay")) {
        update(m, s)->delay_ms = number(value);
    } else if (str_eq(key, "order")) {
        update(m, s)->start_first = str_eq(value, "start-first");
    } else if (str_eq(key, "monitor")) {
        update(m, s)->monitor_ms = number(value);
    } else if (str_eq(key, "ratio")) {
        update(m, s)->max_failure_permille = number(value);
    } else if (str_eq(key, "failure")) {
        update(m, s)->failure_action =
            str_eq(value, "rollback")   ? ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK
            : str_eq(value, "continue") ? ORLOP__UPDATE_CONFIG__ACTION__CONTINUE
                                        : ORLOP__UPDATE_CONFIG__ACTION__PAUSE;
    } else if (str_eq(key, "where")) {
        Orlop__Placement *p = placement(m, s);
        p->constraints = append(m, p->constraints, p->n_constraints++, keep(m, value));
    } else if (str_eq(key, "isolation")) {
        s->isolation = keep(m, value);
    } else if (str_eq(key, "priority") || str_eq(key, "prefer") || str_eq(key, "avoid")) {
        choice(m, s, key, value);
    } else if (str_eq(key, "per_node")) {
        placement(m, s)->max_replicas_per_node = number(value);
    } else if (str_eq(key, "net")) {
        Orlop__ServiceNetwork *n = make(m, &orlop__service_network__descriptor);
        n->network = keep(m, value);
        s->networks = append(m, s->networks, s->n_networks++, n);
    } else if (str_eq(key, "ip")) {
        ensure(s->n_networks);
        s->networks[s->n_networks - 1]->ipv4_address = keep(m, value);
    } else {
        fprintf(stderr, "manifest text: %s?\n", key);
        abort();
    }
}

static void add_service(struct manifest_text *m, const char **words, size_t n) {
    Orlop__Service *s = make(m, &orlop__service__descriptor);
    s->name = keep(m, words[1]);
    s->image = keep(m, "image:1");
    s->replicas = 1;
    for (size_t i = 2; i < n; i++) {
        char *value = strchr(words[i], '=');
        if (!value && str_eq(words[i], "health")) {
            add_healthcheck(m, s);
            continue;
        }
        ensure(value);
        *value++ = '\0';
        if (!option_of_job(m, s, words[i], value) && !option_of_cluster(m, s, words[i], value))
            option(m, s, words[i], value);
    }
    m->services[m->app.n_services++] = s;
}

static void add_network(struct manifest_text *m, const char **words, size_t n) {
    Orlop__Network *net = make(m, &orlop__network__descriptor);
    net->key = keep(m, words[1]);
    for (size_t i = 2; i < n; i++) {
        if (str_eq(words[i], "external"))
            net->external = true;
        else if (str_eq(words[i], "internal"))
            net->internal = true;
        else if (str_starts(words[i], "name="))
            net->name = keep(m, words[i] + 5);
        else if (str_starts(words[i], "subnet="))
            net->subnet = keep(m, words[i] + 7);
        else if (str_starts(words[i], "gateway="))
            net->gateway = keep(m, words[i] + 8);
        else if (str_starts(words[i], "range="))
            net->ip_range = keep(m, words[i] + 6);
        else if (str_starts(words[i], "aux="))
            net->aux_addresses =
                append(m, net->aux_addresses, net->n_aux_addresses++, keep(m, words[i] + 4));
        else
            abort();
    }
    m->networks[m->app.n_networks++] = net;
}

static void add_volume(struct manifest_text *m, const char **words, size_t n) {
    Orlop__Volume *v = make(m, &orlop__volume__descriptor);
    v->key = keep(m, words[1]);
    for (size_t i = 2; i < n; i++) {
        if (str_eq(words[i], "external"))
            v->external = true;
        else if (str_starts(words[i], "size="))
            v->size_bytes = strtoull(words[i] + 5, NULL, 10) << 20;
        else if (str_starts(words[i], "name="))
            v->name = keep(m, words[i] + 5);
        else
            abort();
    }
    m->volumes[m->app.n_volumes++] = v;
}

void manifest_text_add(struct manifest_text *m, const char **words, size_t n) {
    ensure(n >= 2);
    if (str_eq(words[0], "service")) {
        add_service(m, words, n);
    } else if (str_eq(words[0], "network")) {
        add_network(m, words, n);
    } else {
        add_volume(m, words, n);
    }
}

static char *full_name(struct manifest_text *m, const char *app, const char *key) {
    char name[256];
    snprintf(name, sizeof name, "%s_%s", app, key);
    return keep(m, name);
}

Orlop__App *manifest_text_app(struct manifest_text *m, const char *name) {
    m->app.name = keep(m, name);
    m->app.services = m->services;
    m->app.networks = m->networks;
    m->app.volumes = m->volumes;
    for (size_t i = 0; i < m->app.n_networks; i++)
        if (!*m->networks[i]->name) m->networks[i]->name = full_name(m, name, m->networks[i]->key);
    for (size_t i = 0; i < m->app.n_volumes; i++)
        if (!*m->volumes[i]->name) m->volumes[i]->name = full_name(m, name, m->volumes[i]->key);
    return &m->app;
}
