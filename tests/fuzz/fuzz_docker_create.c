// SPDX-License-Identifier: Apache-2.0
/* Bodies of POST /containers/create. What is taken pleases the scheduler's check, and can be shown. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/docker/create.h"
#include "cli/docker/inspect.h"
#include "cli/node/migrate/describe.h"
#include "cli/node/migrate/plan.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void show(const Orlop__App *app) {
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    const Orlop__TaskInspectAnswer a = {.info = &t, .spec = app->services[0]};
    const struct docker_related x = {.app = app, .api = true};
    t.app = app->name;
    json_decref(docker_container_full(&a, &x, NULL));
}

static bool is_empty(const char *folder) {
    return !*folder;
}

/* The same bytes as what `orlop migrate` is told by Docker. */
static void migrate(json_t *found) {
    const struct strv skipped = {0};
    struct migration p = {0};
    struct arena a;
    struct err err = {0};
    Orlop__App *app = NULL;
    json_t *warnings = json_array();
    create_set(found, "Name", json_string("app"));
    if (schema_flag(found, "Stack"))
        inventory_select_stack_containers(found, json_object_get(found, "All"),
                                          json_object_get(found, "AllTasks"));
    else
        inventory_select_project_containers(found, json_object_get(found, "All"));
    json_t *file = describe_app_as_compose_file(found, &p.obstacles);
    arena_init(&a, 64 << 20);
    if (create_load(&(struct create_file){.file = file, .app = "app", .service = " "}, &a, &app,
                    warnings, &err) == 0) {
        describe_differences(found, app, &p.notes);
        migration_plan(
            &(struct migration_input){
                .found = found, .app = app, .skipped = &skipped, .is_empty = is_empty},
            &p);
    }
    migration_fini(&p);
    arena_fini(&a);
    json_decref(file);
    json_decref(warnings);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    json_t *others = json_pack("{s:{s:s, s:s, s:[{s:s, s:s, s:s}]}}", "a", "Name", "/a", "Id",
                               "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
                               "Mounts", "Type", "volume", "Name", "v", "Destination", "/v");
    const struct docker_create_options wish = {
        .container = "web", .app = "web-1", .others = others};
    json_t *body = json_loadb((const char *) data, size, JSON_REJECT_DUPLICATES, NULL),
           *warnings = json_array();
    struct err err = {0};
    struct arena a;
    Orlop__App *app = NULL;
    arena_init(&a, 64 << 20);
    int r = body ? docker_create_request_to_app(body, &wish, &a, &app, warnings, &err) : -EINVAL;
    if (r == 0) ensure(check_app(app, &err) == 0);
    if (r == 0) show(app);
    if (r < 0 && body) ensure(err.text[0]);
    if (json_object_get(body, "All")) migrate(body);
    arena_fini(&a);
    json_decref(warnings);
    json_decref(body);
    json_decref(others);
    return 0;
}
