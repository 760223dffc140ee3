// SPDX-License-Identifier: Apache-2.0
#include "plan.h"

enum { DEPTH_MAX = 64 };

static json_t *plan_section(const struct migration *p, const char *name) {
    return json_object_get(p->steps, name);
}

/* --- services ---------------------------------------------------------------------------------- */

static void plan_image(const struct migration_input *in, const Orlop__Service *s,
                       struct migration *p) {
    json_t *each;
    size_t i;
    if (strchr(s->image, '@') || !inventory_first_container(in->found, s->name)) {
        inventory_add_unique_string(plan_section(p, "Pull"), s->image);
        return;
    }
    json_array_foreach(json_object_get(in->found, "Containers"), i, each) {
        const char *id = schema_text(each, "Image"),
                   *before = schema_text(plan_section(p, "Images"), s->image);
        if (!str_eq(schema_text(each, "Service"), s->name)) continue;
        if (*before && !str_eq(before, id))
            inventory_add_message(
                &p->obstacles,
                "containers run two versions of the image %s: update them in Docker first",
                s->image);
        create_set(plan_section(p, "Images"), s->image, json_string(id));
    }
}

static void warn_about_bind_mounts(const Orlop__Service *s, struct migration *p) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__BIND) continue;
        if (str_ends(m->source, "/docker.sock"))
            inventory_add_message(&p->notes,
                                  "%s: its docker.sock will show Orlop's containers, not Docker's",
                                  s->name);
        else if (!m->read_only)
            inventory_add_message(&p->notes,
                                  "%s is mounted in place: --undo does not revert writes to it",
                                  m->source);
    }
}

static void plan_service(const struct migration_input *in, const char *name, bool starts,
                         struct migration *p) {
    const Orlop__Service *s = inventory_service_in(in->app, name);
    if (!s) {
        inventory_add_message(
            &p->notes, "%s is not in the Compose file: it will be stopped and not replaced", name);
        return;
    }
    if (starts) inventory_add_unique_string(plan_section(p, "Start"), name);
    if (inventory_has_string(plan_section(p, "Services"), name)) return;
    inventory_add_unique_string(plan_section(p, "Services"), name);
    plan_image(in, s, p);
    warn_about_bind_mounts(s, p);
}

static bool is_dependency_of_any(const Orlop__App *app, const json_t *by, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_depends_on; k++)
            if (inventory_has_string(by, app->services[i]->name) &&
                str_eq(app->services[i]->depends_on[k]->service, name))
                return true;
    return false;
}

/* Like `up`, also starts the dependencies of started services. */
static void plan_stopped_services(const struct migration_input *in, struct migration *p) {
    for (size_t before = 0; before != json_array_size(plan_section(p, "Start"));) {
        before = json_array_size(plan_section(p, "Start"));
        for (size_t i = 0; i < in->app->n_services; i++) {
            const char *name = in->app->services[i]->name;
            if (inventory_has_string(plan_section(p, "Start"), name) ||
                !is_dependency_of_any(in->app, plan_section(p, "Start"), name))
                continue;
            inventory_add_message(
                &p->notes, "%s is not running in Docker, but will be started as a dependency",
                name);
            plan_service(in, name, true, p);
        }
    }
    for (size_t i = 0; i < in->app->n_services; i++)
        if (!inventory_has_string(plan_section(p, "Start"), in->app->services[i]->name))
            inventory_add_message(&p->notes, "%s is not running in Docker and will not be started",
                                  in->app->services[i]->name);
}

/* --- a project's containers -------------------------------------------------------------------- */

/* Maps each service to its dependency depth. A valid manifest has no cycles. */
static json_t *compute_dependency_depths(const Orlop__App *app) {
    json_t *all = need(json_object());
    bool moved = true;
    for (int round = 0; moved && round < DEPTH_MAX; round++) {
        moved = false;
        for (size_t i = 0; i < app->n_services; i++) {
            const Orlop__Service *s = app->services[i];
            for (size_t k = 0; k < s->n_depends_on; k++) {
                json_int_t below = schema_integer(all, s->depends_on[k]->service);
                if (below < schema_integer(all, s->name)) continue;
                create_set(all, s->name, json_integer(below + 1));
                moved = true;
            }
        }
    }
    return all;
}

static void plan_scale(const struct migration_input *in, const char *name, struct migration *p) {
    const Orlop__Service *s = inventory_service_in(in->app, name);
    size_t n = inventory_count_containers(in->found, name);
    if (!s || s->replicas == n) return;
    create_set(plan_section(p, "Scale"), name, json_integer((json_int_t) n));
    inventory_add_message(&p->notes,
                          "%s keeps its %zu containers until the next 'orlop up': the file says %u",
                          name, n, s->replicas);
}

static void plan_containers(const struct migration_input *in, struct migration *p) {
    json_t *depths = compute_dependency_depths(in->app), *each;
    size_t i;
    json_array_foreach(json_object_get(in->found, "Containers"), i, each) {
        const char *service = schema_text(each, "Service");
        json_t *restart =
            create_convert_restart_policy(swarm_json_get_path(each, "HostConfig.RestartPolicy"));
        const char *policy = json_string_value(restart);
        /* These two policies restart a stopped container when the Docker daemon starts. */
        bool restarts_on_boot =
            policy && (str_eq(policy, "always") || str_starts(policy, "on-failure"));
        if (restarts_on_boot)
            inventory_add_message(
                &p->notes, "Docker's %s gets 'restart: no', so that no reboot brings it back",
                inventory_container_name(each));
        if (json_is_true(swarm_json_get_path(each, "HostConfig.AutoRemove")))
            inventory_add_message(&p->obstacles, "Docker would remove %s when it stops",
                                  inventory_container_name(each));
        create_push(plan_section(p, "Containers"),
                    json_pack("{s:s, s:s, s:s, s:b, s:s, s:I}", "Id", schema_text(each, "Id"),
                              "Service", service, "Name", inventory_container_name(each), "Running",
                              inventory_is_running(each), "Restart", restarts_on_boot ? policy : "",
                              "Depth", schema_integer(depths, service)));
        json_decref(restart);
        plan_service(in, service, inventory_is_running(each), p);
        plan_scale(in, service, p);
    }
    json_decref(depths);
}

/* --- a stack's services ------------------------------------------------------------------------ */

/* Stops a service in a single update, so that `docker service rollback` can revert it. Ports are
 * removed too, because a service holds them even without tasks. */
static json_t *service_stop_update_flags(const json_t *spec) {
    struct buf b;
    json_t *each;
    size_t i;
    buf_init(&b, 1 << 20);
    (void) buf_puts(&b, swarm_json_get_path(spec, "Mode.Global")
                            ? "--constraint-add node.id==" PLAN_PARKED
                            : "--replicas 0");
    json_array_foreach(swarm_json_get_path(spec, "EndpointSpec.Ports"), i, each) {
        const char *protocol = schema_text(each, "Protocol");
        if (str_eq(schema_text(each, "PublishMode"), "host")) continue;
        (void) buf_printf(&b, " --publish-rm target=%lld,protocol=%s",
                          (long long) schema_integer(each, "TargetPort"),
                          str_eq(protocol, "udp") || str_eq(protocol, "sctp") ? protocol : "tcp");
    }
    json_t *text = need(json_string(buf_str(&b)));
    buf_fini(&b);
    return text;
}

static void plan_stack(const struct migration_input *in, struct migration *p) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(in->found, "Services"), i, each) {
        const json_t *spec = json_object_get(each, "Spec");
        const char *key = inventory_service_key(in->found, each);
        bool long_running = swarm_json_get_path(spec, "Mode.Global") ||
                            swarm_json_get_path(spec, "Mode.Replicated");
        if (*inventory_label(each, PLAN_PARKED))
            inventory_add_message(
                &p->obstacles,
                "%s was stopped by another migration: run 'docker service rollback %s'", key,
                schema_text(spec, "Name"));
        if (json_array_size(swarm_json_get_path(spec, "TaskTemplate.Placement.Constraints")))
            inventory_add_message(
                &p->notes, "%s has constraints: Orlop's nodes need matching names and labels", key);
        if (long_running) /* an update would run a job again */
            create_push(plan_section(p, "Parked"),
                        json_pack("{s:s, s:o}", "Id", schema_text(each, "ID"), "Options",
                                  service_stop_update_flags(spec)));
        plan_service(in, key, long_running, p);
    }
}

/* --- networks, secrets, configs ---------------------------------------------------------------- */

static void warn_about_network_peers(const struct migration_input *in, const char *network,
                                     struct migration *p) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(in->found, "Others"), i, each) {
        if (inventory_is_running(each) &&
            json_object_get(swarm_json_get_path(each, "NetworkSettings.Networks"), network))
            inventory_add_message(
                &p->notes,
                "%s stays in Docker's network %s and loses its connection to the app there",
                inventory_container_name(each), network);
    }
}

static void plan_network(const struct migration_input *in, const Orlop__Network *n,
                         struct migration *p) {
    const json_t *inspected = json_object_get(json_object_get(in->found, "Networks"), n->name);
    const char *driver = schema_text(inspected, "Driver");
    json_t *each;
    size_t i;
    if (n->external && !inventory_has_string(json_object_get(in->ours, "Networks"), n->name))
        create_set(plan_section(p, "Networks"), n->name,
                   json_pack("{s:b}", "Internal", schema_flag(inspected, "Internal")));
    bool on_lan = str_eq(driver, "macvlan");
    if (on_lan && !n->macvlan &&
        (!n->external || json_object_get(plan_section(p, "Networks"), n->name)))
        inventory_add_message(
            &p->notes,
            "the network %s uses the driver macvlan and becomes an ordinary network, unless you "
            "create it with 'orlop network create -d macvlan' and it is external",
            n->name);
    if (*driver && !on_lan && !str_eq(driver, "bridge") && !str_eq(driver, "overlay"))
        inventory_add_message(&p->notes,
                              "the network %s uses the driver %s and becomes an ordinary network",
                              n->name, driver);
    if (schema_flag(inspected, "EnableIPv6") && !n->ipv6)
        inventory_add_message(&p->notes, "the network %s loses IPv6", n->name);
    json_array_foreach(swarm_json_get_path(inspected, "IPAM.Config"), i, each) {
        const char *subnet = schema_text(each, "Subnet");
        if (*subnet && str_eq(driver, "bridge") &&
            (str_eq(subnet, n->subnet) || (n->ipv6 && str_eq(subnet, n->ipv6->subnet))))
            inventory_add_message(
                &p->obstacles,
                "Docker keeps %s for its network %s, to allow --undo: pass a file with "
                "another subnet with -f",
                subnet, n->name);
    }
    warn_about_network_peers(in, n->name, p);
}

/* Tells the user how to copy the secret or config out of a running container. */
static void report_missing_secret_or_config(const struct migration_input *in,
                                            const Orlop__Content *c, bool config,
                                            struct migration *p) {
    const char *container = "CONTAINER", *path = "PATH";
    for (size_t i = 0; i < in->app->n_services; i++) {
        const Orlop__Service *s = in->app->services[i];
        const json_t *runs = inventory_first_container(in->found, s->name);
        Orlop__ContentUse *const *uses = config ? s->configs : s->secrets;
        for (size_t k = 0; k < (config ? s->n_configs : s->n_secrets); k++) {
            if (!str_eq(uses[k]->source, c->name) || !inventory_is_running(runs)) continue;
            container = inventory_container_name(runs);
            path = uses[k]->target;
        }
    }
    inventory_add_message(
        &p->obstacles,
        "Docker does not reveal the %s %s. Copy it: docker exec %s cat %s | orlop secret "
        "create %s%s",
        config ? "config" : "secret", c->external, container, path, config ? "--config " : "",
        c->external);
}

static void plan_external_secret_or_config(const struct migration_input *in,
                                           const Orlop__Content *c, bool config,
                                           struct migration *p) {
    const char *kind = config ? "config" : "secret";
    const json_t *inspected = json_object_get(json_object_get(in->found, "Configs"), c->external);
    if (!*c->external) return;
    if (inventory_has_string(json_object_get(in->ours, kind), c->external)) return;
    if (config && *inventory_string_at_path(inspected, "Spec.Data") &&
        !swarm_json_get_path(inspected, "Spec.Templating"))
        inventory_add_unique_string(plan_section(p, "Configs"), c->external);
    else
        report_missing_secret_or_config(in, c, config, p);
}

/* --- the whole app ----------------------------------------------------------------------------- */

void migration_plan(const struct migration_input *in, struct migration *p) {
    const char *name = schema_text(in->found, "Name");
    bool stack = schema_flag(in->found, "Stack");
    p->steps =
        need(json_pack("{s:s, s:b, s:[], s:[], s:{}, s:{}, s:[], s:{}, s:[], s:[], s:[], s:[]}",
                       "Name", name, "Stack", stack, "Services", "Start", "Scale", "Images", "Pull",
                       "Networks", "Configs", "Containers", "Parked", "Volumes"));
    if (inventory_has_string(json_object_get(in->ours, "Apps"), name))
        inventory_add_message(&p->obstacles, "app %s already exists in Orlop", name);
    if (stack) plan_stack(in, p);
    if (!stack) plan_containers(in, p);
    plan_stopped_services(in, p);
    if (!json_array_size(plan_section(p, "Services")))
        inventory_add_message(&p->obstacles,
                              "the Compose file has none of the services that Docker has");
    for (size_t i = 0; i < in->app->n_networks; i++) plan_network(in, in->app->networks[i], p);
    for (size_t i = 0; i < in->app->n_secrets; i++)
        plan_external_secret_or_config(in, in->app->secrets[i], false, p);
    for (size_t i = 0; i < in->app->n_configs; i++)
        plan_external_secret_or_config(in, in->app->configs[i], true, p);
    migration__plan_volumes(in, p);
    inventory_add_message(&p->notes, "logs and files written outside volumes are not migrated");
}

void migration_fini(struct migration *p) {
    json_decref(p->steps);
    strv_fini(&p->notes);
    strv_fini(&p->obstacles);
    *p = (struct migration){0};
}
