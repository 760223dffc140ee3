// SPDX-License-Identifier: Apache-2.0
#include "draining.h"

#include "cli/core/cli.h"
#include "cli/docker/event.h"
#include "proto/base/mem.h"

void draining_override_health(const Orlop__TaskInfo *t, json_t *inspected) {
    json_t *state = json_object_get(inspected, "State");
    bool leaves = t->want == ORLOP__WANT__WANT_DRAIN || t->want == ORLOP__WANT__WANT_STOP;
    if (!leaves || !json_is_true(json_object_get(state, "Running"))) return;
    json_t *health = json_pack("{s:s, s:i, s:[]}", "Status", "draining", "FailingStreak", 0, "Log");
    ensure(json_object_set_new(state, "Health", health) == 0);
}

json_t *draining_health_event(const Orlop__Event *e) {
    if (!str_eq(e->kind, "task.draining")) return NULL;
    return docker_container_message(e, "health_status: draining");
}
