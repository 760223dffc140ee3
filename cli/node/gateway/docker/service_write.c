// SPDX-License-Identifier: Apache-2.0
/* Creates, updates and removes Swarm services. Each is a separate app whose revision is its version, so updates to
 * different services of a stack never conflict. Services from a Compose file can only be scaled. */
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/network.h"
#include "cli/docker/service.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "services.h"

/* How long to wait for a removed service's tasks. `docker stack rm` removes its networks and
 * secrets next. */
enum { REMOVAL_MS = 60000 };

struct deployment {
    Orlop__App *app;
    const struct swarm_service *before; /* NULL for a new service */
    Orlop__RegistryLogin *login;
    const Orlop__ImageInfo *image;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__AppApplyAnswer *applied;
    const Orlop__WriteAnswer *written;
    char **warnings;
    size_t n_warnings;
};

static struct deployment *deployment_of(const struct call *c) {
    return ((struct services *) c->data)->data;
}

static void init_deployment(struct call *c) {
    struct services *s = services_alloc_call_state(c);
    s->data = need(arena_alloc(&c->arena, sizeof(struct deployment)));
}

/* --- the write --------------------------------------------------------------------------------- */

static void respond_applied(struct call *c) {
    const struct deployment *d = deployment_of(c);
    json_t *warnings = need(json_array());
    char id[SWARM_ID_MAX];
    for (size_t i = 0; i < d->n_warnings; i++) create_push(warnings, json_string(d->warnings[i]));
    for (size_t i = 0; d->applied && i < d->applied->n_warnings; i++)
        create_push(warnings, json_string(d->applied->warnings[i]));
    if (d->before) {
        call_respond(c, 200, json_pack("{s:o}", "Warnings", warnings));
        return;
    }
    swarm_service_id(d->app->name, d->app->services[0]->name, id);
    call_respond(c, 201, json_pack("{s:s, s:o}", "ID", id, "Warnings", warnings));
}

static void apply_app(struct call *c) {
    struct deployment *d = deployment_of(c);
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    if (d->image) d->app->services[0]->image_digest = d->image->digest;
    d->app->logins = &d->login;
    d->app->n_logins = d->login ? 1 : 0;
    q.request = call_next_request_id(c);
    q.app = d->app;
    q.remove_orphans = q.has_revision = true;
    q.revision = d->before ? d->before->of->revision : 0;
    call_request(c, ORLOP__METHOD__APP_APPLY, &q, &d->applied);
    call_then(c, respond_applied);
}

/* If no node has the image, the registry resolves its name to a digest, which each node pulls. */
static void resolve_in_registry(struct call *c) {
    struct deployment *d = deployment_of(c);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (!d->image) {
        q.name = d->app->services[0]->image;
        q.ask = ORLOP__IMAGE_REF__ASK__MISSING;
        q.login = d->login;
        call_request(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &d->image);
    }
    call_then(c, apply_app);
}

/* An unchanged image name keeps its digest, so that scaling replaces no task. */
static void resolve_image_digest(struct call *c) {
    struct deployment *d = deployment_of(c);
    Orlop__Service *s = d->app->services[0];
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    if (!docker_read_registry_auth(c, s->image, &d->login)) return;
    const Orlop__Service *before = d->before ? services_effective_definition(d->before) : NULL;
    if (before && str_eq(before->image, s->image)) {
        s->image_digest = before->image_digest;
        apply_app(c);
        return;
    }
    q.name = s->image;
    call_request_optional(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &d->image);
    call_then(c, resolve_in_registry);
}

static void resolve_network_ids(json_t *spec, const Orlop__NetworkListAnswer *all) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(spec, "Networks"), i, each) {
        create_set(each, "Target",
                   json_string(docker_resolve_network_name(all, schema_text(each, "Target"))));
    }
}

static void label_creation_time(struct call *c, const struct deployment *d) {
    char ms[24];
    snprintf(ms, sizeof ms, "%lld",
             (long long) (d->before ? swarm_created_ms(d->before->def) : clock_unix_ms()));
    create_add_label(d->app->services[0], SWARM_CREATED, ms, &c->arena);
}

static void convert_spec(struct call *c) {
    struct deployment *d = deployment_of(c);
    resolve_network_ids(c->body, d->networks);
    resolve_network_ids(json_object_get(c->body, "TaskTemplate"), d->networks);
    json_t *warnings = need(json_array());
    struct err err = {0};
    int r = swarm_spec_to_app(c->body, &c->arena, &d->app, warnings, &err);
    d->warnings = need(arena_alloc(&c->arena, (json_array_size(warnings) + 1) * sizeof(char *)));
    for (; d->n_warnings < json_array_size(warnings); d->n_warnings++)
        d->warnings[d->n_warnings] =
            call_strdup(c, json_string_value(json_array_get(warnings, d->n_warnings)));
    json_decref(warnings);
    if (r < 0) {
        call_fail(c, &err);
        return;
    }
    label_creation_time(c, d);
    resolve_image_digest(c);
}

static void fetch_networks_and_convert_spec(struct call *c) {
    docker_fetch_networks(c, &deployment_of(c)->networks);
    call_then(c, convert_spec);
}

/* --- create ------------------------------------------------------------------------------------ */

static void create_if_absent(struct call *c) {
    const char *name = schema_text(c->body, "Name");
    const struct swarm_service *other = services_find(c->data, name);
    if (other && str_eq(schema_text(json_object_get(other->shown, "Spec"), "Name"), name))
        call_refuse(c, 409, "name conflicts with an existing object: service %s already exists",
                    name);
    else
        fetch_networks_and_convert_spec(c);
}

void docker_create_service(struct call *c) {
    uint32_t random = 0;
    init_deployment(c);
    if (!call_parse_json_body(c, swarm_service_schema)) return;
    (void) !getrandom(&random, sizeof random, 0); /* small reads are never short */
    if (!*schema_text(c->body, "Name"))
        create_set(c->body, "Name", json_sprintf("unnamed-%08x", random));
    services_fetch_all(c, create_if_absent);
}

/* --- update ------------------------------------------------------------------------------------ */

static bool is_api_created(const struct swarm_service *one) {
    return swarm_is_api_created(one->def->service_labels, one->def->n_service_labels);
}

static void refuse_compose_service(struct call *c, const struct swarm_service *one,
                                   const char *instead) {
    call_refuse(c, 409, "service %s is defined by the Compose file of app %s: %s", one->def->name,
                one->of->app->name, instead);
}

static void scale_compose_service(struct call *c) {
    struct deployment *d = deployment_of(c);
    Orlop__AppScaleRequest q = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__ScaleTo to = ORLOP__SCALE_TO__INIT, *list = &to;
    const json_t *replicas = json_object_get(
        json_object_get(json_object_get(c->body, "Mode"), "Replicated"), "Replicas");
    bool scales = replicas && json_integer_value(replicas) <= UINT32_MAX &&
                  swarm_only_replicas_differ(json_object_get(d->before->shown, "Spec"), c->body);
    if (!scales) {
        refuse_compose_service(c, d->before,
                               "this API can only scale it; use 'orlop up' for other changes");
        return;
    }
    to.service = d->before->def->name;
    to.replicas = (uint32_t) json_integer_value(replicas);
    q.request = call_next_request_id(c);
    q.app = d->before->of->app->name;
    q.services = &list;
    q.n_services = 1;
    call_request(c, ORLOP__METHOD__APP_SCALE, &q, &d->written);
    call_then(c, respond_applied);
}

/* As in Swarm, the target is the service's PreviousSpec, so a second rollback undoes the first. */
static void apply_previous_spec(struct call *c) {
    const struct services *s = c->data;
    struct deployment *d = deployment_of(c);
    if (!s->previous) {
        call_refuse(c, 409, "service %s does not have a previous spec", c->name);
        return;
    }

    Orlop__AppRollbackRequest q = ORLOP__APP_ROLLBACK_REQUEST__INIT;
    const char *service = d->before->def->name;
    q.request = call_next_request_id(c);
    q.app = d->before->of->app->name;
    q.services = &service;
    q.n_services = 1;
    q.to = s->previous->revision;
    q.all = true; /* Docker returns to the whole previous specification */
    q.revision = d->before->of->revision;
    call_request(c, ORLOP__HISTORY_METHOD__APP_ROLLBACK, &q, &d->applied);
    call_then(c, respond_applied);
}

static void roll_back(struct call *c) {
    const struct swarm_service *one = deployment_of(c)->before;
    if (is_api_created(one))
        services_fetch_previous_spec(c, one, apply_previous_spec);
    else
        refuse_compose_service(c, one, "use 'orlop app rollback'");
}

static void update(struct call *c) {
    const struct swarm_service *one = deployment_of(c)->before = services_find_or_404(c);
    const char *back = http_query(c->http, "rollback");
    if (!one || !docker_check_object_version(c, one->of->revision)) return;
    if (!*schema_text(c->body, "Name"))
        create_set(c->body, "Name",
                   json_string(schema_text(json_object_get(one->shown, "Spec"), "Name")));
    if (!str_empty(back) && !str_eq(back, "none") && !str_eq(back, "previous"))
        call_refuse(c, 400, "rollback: expected \"previous\" or \"none\"");
    else if (back && str_eq(back, "previous"))
        roll_back(c);
    else if (!is_api_created(one))
        scale_compose_service(c);
    else if (!str_eq(schema_text(c->body, "Name"), one->def->name))
        call_refuse(c, 400, "Name: renaming services is not supported");
    else
        fetch_networks_and_convert_spec(c);
}

void docker_update_service(struct call *c) {
    init_deployment(c);
    if (call_parse_json_body(c, swarm_service_schema)) services_fetch_all(c, update);
}

/* --- remove ------------------------------------------------------------------------------------ */

static void respond_removed(struct call *c) {
    call_respond_text(c, 200, "text/plain", "");
}

static void remove_service(struct call *c) {
    const struct swarm_service *one = services_find_or_404(c);
    if (!one) return;
    if (!is_api_created(one)) {
        refuse_compose_service(c, one, "delete it there and run 'orlop up', or run 'orlop down'");
        return;
    }
    docker_remove_app(c, one->of->app->name, false, &deployment_of(c)->written);
    call_await_app_removal(c, one->of->app->name, REMOVAL_MS, respond_removed);
}

void docker_remove_service(struct call *c) {
    init_deployment(c);
    services_fetch_all(c, remove_service);
}
