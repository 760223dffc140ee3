// SPDX-License-Identifier: Apache-2.0
/* Bodies of POST /services/create. What is taken pleases the scheduler's check, and is shown in members that a client may send
 * back. */
#include <stddef.h>
#include <stdint.h>

#include "cli/docker/service.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void show(const Orlop__App *app, const json_t *sent) {
    struct err err = {0};
    json_t *shown = swarm_render_spec(app, app->services[0]),
           *again = schema_validate(shown, swarm_service_schema, &err);
    ensure(again);
    (void) swarm_only_replicas_differ(shown, sent);
    json_decref(again);
    json_decref(shown);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct err err = {0};
    struct arena a;
    Orlop__App *app = NULL;
    json_t *body = json_loadb((const char *) data, size, JSON_REJECT_DUPLICATES, NULL),
           *spec = body ? schema_validate(body, swarm_service_schema, &err) : NULL,
           *warnings = json_array();
    arena_init(&a, 64 << 20);
    if (spec && swarm_spec_to_app(spec, &a, &app, warnings, &err) == 0) {
        ensure(check_app(app, &err) == 0);
        show(app, spec);
    } else if (body) {
        ensure(err.text[0]);
        if (spec)
            (void) swarm_only_replicas_differ(spec, spec); /* as for a service of a Compose file */
    }
    arena_fini(&a);
    json_decref(warnings);
    json_decref(spec);
    json_decref(body);
    return 0;
}
