// SPDX-License-Identifier: Apache-2.0
/* Bodies of POST /containers/create. What is taken pleases the scheduler's check, and can be shown. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/docker/create.h"
#include "cli/docker/inspect.h"
#include "proto/check.h"
#include "runtime/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void show(const Orlop__App *app) {
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    const Orlop__TaskInspectAnswer a = {.info = &t, .spec = app->services[0]};
    const struct docker_around x = {.app = app, .api = true};
    t.app = app->name;
    json_decref(docker_whole_container(&a, &x, NULL));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    json_t *others = json_pack("{s:{s:s, s:s, s:[{s:s, s:s, s:s}]}}", "a", "Name", "/a", "Id",
                               "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
                               "Mounts", "Type", "volume", "Name", "v", "Destination", "/v");
    const struct docker_wish wish = {.container = "web", .app = "web-1", .others = others};
    json_t *body = json_loadb((const char *) data, size, JSON_REJECT_DUPLICATES, NULL),
           *warnings = json_array();
    struct err err = {0};
    struct arena a;
    Orlop__App *app = NULL;
    arena_init(&a, 64 << 20);
    int r = body ? docker_create(body, &wish, &a, &app, warnings, &err) : -EINVAL;
    if (r == 0) ensure(check_app(app, &err) == 0);
    if (r == 0) show(app);
    if (r < 0 && body) ensure(err.text[0]);
    arena_fini(&a);
    json_decref(warnings);
    json_decref(body);
    json_decref(others);
    return 0;
}
