// SPDX-License-Identifier: Apache-2.0
#include "discover.h"

#include "inventory.h"

struct overview {
    json_t *info, *containers, *services;
};

static int read_docker_overview(const struct engine *e, struct overview *o) {
    int r = engine_capture_json(e, "info --format {{.|json}}", NULL, &o->info);
    if (!r)
        r = engine_list_and_inspect(e, "ps -aq --no-trunc", "container inspect", &o->containers);
    if (!r && json_is_true(swarm_json_get_path(o->info, "Swarm.ControlAvailable")))
        r = engine_list_and_inspect(e, "service ls -q", "service inspect", &o->services);
    return r;
}

static void overview_fini(struct overview *o) {
    json_decref(o->info);
    json_decref(o->containers);
    json_decref(o->services);
}

/* A Compose project hides a stack with the same name. */
static void record_app_service(json_t *apps, const char *name, bool stack, const char *service,
                               bool runs) {
    if (!*name) return;
    if (!json_object_get(apps, name) && *service)
        create_set(apps, name, json_pack("{s:b, s:[]}", "Stack", stack, "Services"));
    json_t *app = json_object_get(apps, name);
    if (!app || schema_flag(app, "Stack") != stack) return;
    if (*service) inventory_add_unique_string(json_object_get(app, "Services"), service);
    create_set(app, "Running", json_integer(schema_integer(app, "Running") + runs));
}

static json_t *group_into_apps(const struct overview *o) {
    json_t *apps = need(json_object()), *each;
    size_t i;
    json_array_foreach(o->containers, i, each) {
        if (inventory_is_compose_replica(each))
            record_app_service(apps, inventory_label(each, INVENTORY_PROJECT), false,
                               inventory_label(each, INVENTORY_COMPOSE "service"),
                               inventory_is_running(each));
    }
    json_array_foreach(o->services, i, each) {
        record_app_service(apps, inventory_label(each, SWARM_STACK), true,
                           inventory_string_at_path(each, "Spec.Name"), false);
    }
    json_array_foreach(o->containers, i, each) {
        record_app_service(apps, inventory_label(each, SWARM_STACK), true, "",
                           inventory_is_running(each));
    }
    return apps;
}

int discover_apps(const struct engine *e, json_t **ret) {
    struct overview o = {0};
    int r = read_docker_overview(e, &o);
    if (!r) *ret = group_into_apps(&o);
    overview_fini(&o);
    return r;
}

/* Stores LIST in FOUND[TO] as an object indexed by each item's KEY. Takes ownership of LIST. */
static void store_indexed(json_t *found, const char *to, json_t *list, const char *key) {
    json_t *all = need(json_object()), *each;
    size_t i;
    json_array_foreach(list, i, each) {
        if (*inventory_string_at_path(each, key))
            create_set(all, inventory_string_at_path(each, key), json_incref(each));
    }
    create_set(found, to, all);
    json_decref(list);
}

static int read_stack(const struct engine *e, const struct overview *o, json_t *found) {
    json_t *own = need(json_array()), *ids = need(json_array()), *configs = need(json_array()),
           *names = NULL, *tasks = NULL, *contents = NULL, *each, *config;
    size_t i, k;
    json_array_foreach(o->services, i, each) {
        if (!inventory_belongs_to_app(found, each)) continue;
        create_push(own, json_incref(each));
        inventory_add_unique_string(ids, schema_text(each, "ID"));
        json_array_foreach(swarm_json_get_path(each, "Spec.TaskTemplate.ContainerSpec.Configs"), k,
                           config) {
            inventory_add_unique_string(configs, schema_text(config, "ConfigID"));
        }
    }
    create_set(found, "Services", own);
    int r = engine_capture_lines(e, "service ps -q --no-trunc", ids, &names);
    if (!r) r = engine_capture_json(e, "inspect --type task", names, &tasks);
    if (!r) r = engine_capture_json(e, "config inspect", configs, &contents);
    store_indexed(found, "Configs", contents, "Spec.Name");
    inventory_select_stack_containers(found, o->containers, tasks);
    json_decref(ids);
    json_decref(configs);
    json_decref(names);
    json_decref(tasks);
    return r;
}

static int inspect_images_networks_volumes(const struct engine *e, json_t *found) {
    json_t *ids = need(json_array()), *images = NULL, *networks = NULL, *volumes = NULL, *each;
    size_t i;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        inventory_add_unique_string(ids, schema_text(each, "Image"));
    }
    int r = engine_capture_json(e, "image inspect", ids, &images);
    if (r)
        (void) cli_fail(EXIT_FAILED, "a rebuild can remove the image of a running container: run "
                                     "'docker compose up -d --force-recreate', then retry");
    if (!r)
        r = engine_list_and_inspect(e, "network ls -q --no-trunc", "network inspect", &networks);
    if (!r) r = engine_list_and_inspect(e, "volume ls -q", "volume inspect", &volumes);
    store_indexed(found, "Images", images, "Id");
    store_indexed(found, "Networks", networks, "Name");
    store_indexed(found, "Volumes", volumes, "Name");
    json_decref(ids);
    return r;
}

/* With user namespaces, file owners on disk differ from those that the containers see. */
static int check_no_userns(const json_t *info) {
    const json_t *options = json_object_get(info, "SecurityOptions");
    if (!inventory_has_string(options, "name=rootless") &&
        !inventory_has_string(options, "name=userns"))
        return 0;
    return cli_fail(EXIT_FAILED,
                    "this Docker is rootless or remaps users, so copied volumes would have the "
                    "wrong owners: migrate manually, see 'orlop help migration'");
}

int discover_app(const struct engine *e, const char *name, json_t **ret) {
    struct overview o = {0};
    int r = read_docker_overview(e, &o);
    json_t *apps = group_into_apps(&o), *app = json_object_get(apps, name);
    json_auto_t *found =
        need(json_pack("{s:s, s:b, s:s}", "Name", name, "Stack", schema_flag(app, "Stack"), "Node",
                       inventory_string_at_path(o.info, "Swarm.NodeID")));
    if (!r && !app)
        r = cli_fail(EXIT_NOT_FOUND,
                     "Docker has no Compose project %s and manages no such stack: 'orlop migrate' "
                     "lists them",
                     name);
    if (!r) r = check_no_userns(o.info);
    if (!r && schema_flag(app, "Stack")) r = read_stack(e, &o, found);
    if (!r && !schema_flag(app, "Stack")) inventory_select_project_containers(found, o.containers);
    if (!r) r = inspect_images_networks_volumes(e, found);
    if (!r) *ret = json_incref(found);
    json_decref(apps);
    overview_fini(&o);
    return r;
}
