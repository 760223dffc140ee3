// SPDX-License-Identifier: Apache-2.0
#include "docker_side.h"

#include <poll.h>
#include <stdio.h>

#include "plan.h"
#include "proto/base/clock.h"

enum { POLL_MS = 250 };

static char *app_label_filter(const json_t *steps) {
    return need(mem_printf("--filter label=%s=%s",
                           schema_flag(steps, "Stack") ? SWARM_STACK : INVENTORY_PROJECT,
                           schema_text(steps, "Name")));
}

static int list_app_objects(const struct engine *e, const json_t *steps, const char *verb,
                            json_t **ret) {
    auto_free char *filter = app_label_filter(steps),
                   *words = need(mem_printf("%s %s", verb, filter));
    return engine_capture_lines(e, words, NULL, ret);
}

static int run_docker_on_id(const struct engine *e, const char *verb, const char *id) {
    json_auto_t *one = need(json_pack("[s]", id));
    return engine_run_command(e, verb, one);
}

/* --- a project --------------------------------------------------------------------------------- */

/* Sets *RET to the planned containers that still exist in Docker. */
static int list_remaining_containers(const struct engine *e, const json_t *steps, json_t **ret) {
    json_t *ids = NULL, *each;
    size_t i;
    int r = list_app_objects(e, steps, "ps -aq --no-trunc", &ids);
    *ret = need(json_array());
    json_array_foreach(json_object_get(steps, "Containers"), i, each) {
        if (inventory_has_string(ids, schema_text(each, "Id")))
            create_push(*ret, json_incref(each));
    }
    json_decref(ids);
    return r;
}

/* Runs VERB once per dependency depth. With UPWARDS, dependencies come first, and only containers
 * that were running are included. */
static int run_in_dependency_order(const struct engine *e, const char *verb,
                                   const json_t *containers, bool upwards) {
    json_t *each;
    json_int_t deepest = 0;
    size_t i;
    int r = 0;
    json_array_foreach(containers, i, each) {
        if (schema_integer(each, "Depth") > deepest) deepest = schema_integer(each, "Depth");
    }
    for (json_int_t n = 0; n <= deepest; n++) {
        json_t *ids = need(json_array());
        json_array_foreach(containers, i, each) {
            if (schema_integer(each, "Depth") == (upwards ? n : deepest - n) &&
                (!upwards || schema_flag(each, "Running")))
                inventory_add_unique_string(ids, schema_text(each, "Id"));
        }
        int one = engine_run_command(e, verb, ids); /* continue after a failure */
        if (!r) r = one;
        json_decref(ids);
    }
    return r;
}

static int set_restart_policies(const struct engine *e, const json_t *containers, bool restore) {
    json_t *each;
    size_t i;
    int r = 0;
    json_array_foreach(containers, i, each) {
        const char *policy = schema_text(each, "Restart");
        auto_free char *verb =
            need(mem_printf("update --restart %.*s", restore ? (int) strcspn(policy, " ") : 2,
                            restore ? policy : "no"));
        if (!r && *policy) r = run_docker_on_id(e, verb, schema_text(each, "Id"));
    }
    return r;
}

static int stop_project(const struct engine *e, const json_t *steps) {
    json_t *containers;
    int r = list_remaining_containers(e, steps, &containers);
    if (!r) r = set_restart_policies(e, containers, false);
    if (!r) r = run_in_dependency_order(e, "stop", containers, false);
    json_decref(containers);
    return r;
}

static int start_project(const struct engine *e, const json_t *steps, bool stopping) {
    json_t *containers;
    int r = list_remaining_containers(e, steps, &containers);
    size_t gone =
        json_array_size(json_object_get(steps, "Containers")) - json_array_size(containers);
    if (!r && gone)
        fprintf(
            stderr,
            "%s: Docker no longer has %zu of its containers: 'docker compose up' recreates them\n",
            schema_text(steps, "Name"), gone);
    /* Docker continues a stop after its client has died. Wait for it, or `start` would do nothing
     * and the container would stop afterwards. */
    if (!r && stopping) (void) run_in_dependency_order(e, "stop", containers, false);
    int restarts = r ? r : set_restart_policies(e, containers, true);
    if (!r) r = run_in_dependency_order(e, "start", containers, true);
    json_decref(containers);
    return r ? r : restarts;
}

/* --- a stack ----------------------------------------------------------------------------------- */

/* *RET maps the ID of each of the stack's services to its `docker service inspect` output. */
static int inspect_remaining_services(const struct engine *e, const json_t *steps, json_t **ret) {
    json_auto_t *ids = NULL, *all = NULL;
    json_t *each;
    size_t i;
    int r = list_app_objects(e, steps, "service ls -q", &ids);
    if (!r) r = engine_capture_json(e, "service inspect", ids, &all);
    *ret = need(json_object());
    json_array_foreach(all, i, each) {
        create_set(*ret, schema_text(each, "ID"), json_incref(each));
    }
    return r;
}

/* The label makes this idempotent. A second update would overwrite the previous spec, which the
 * rollback needs. */
static int set_stack_stopped(const struct engine *e, const json_t *steps, bool park) {
    json_t *services, *each;
    size_t i;
    int r = inspect_remaining_services(e, steps, &services);
    json_array_foreach(json_object_get(steps, "Parked"), i, each) {
        const json_t *now = json_object_get(services, schema_text(each, "Id"));
        if (!now || park == (*inventory_label(now, PLAN_PARKED) != 0) || (r && park)) continue;
        auto_free char *update = need(mem_printf(
            "service update --detach --no-resolve-image --label-add " PLAN_PARKED "=true %s",
            schema_text(each, "Options")));
        int one = run_docker_on_id(e, park ? update : "service rollback --detach",
                                   schema_text(each, "Id"));
        if (!r) r = one;
    }
    json_decref(services);
    return r;
}

static int has_running_tasks(const struct engine *e, const json_t *steps, bool *ret) {
    json_auto_t *ids = NULL, *states = NULL;
    json_t *each;
    size_t i;
    int r = list_app_objects(e, steps, "service ls -q", &ids);
    if (!r) r = engine_capture_lines(e, "service ps --format {{.CurrentState}}", ids, &states);
    json_array_foreach(states, i, each) {
        *ret |= str_starts(json_string_value(each), "Running") ||
                str_starts(json_string_value(each), "Starting");
    }
    return r;
}

/* --- projects and stacks ----------------------------------------------------------------------- */

int docker_side_count_workloads(const struct engine *e, const json_t *steps, size_t *ret) {
    json_auto_t *ids = NULL;
    int r =
        list_app_objects(e, steps, schema_flag(steps, "Stack") ? "service ls -q" : "ps -aq", &ids);
    *ret = json_array_size(ids);
    return r;
}

int docker_side_is_running(const struct engine *e, const json_t *steps, bool *ret) {
    bool stack = schema_flag(steps, "Stack");
    json_auto_t *ids = NULL;
    int r = list_app_objects(
        e, steps, stack ? "ps -q" : "ps -q --filter label=" INVENTORY_COMPOSE "oneoff=False", &ids);
    *ret = json_array_size(ids) > 0;
    return r || *ret || !stack ? r : has_running_tasks(e, steps, ret);
}

int docker_side_stop(const struct engine *e, const json_t *steps, uint32_t wait_s) {
    enum {
        LIST_LAG_S = 10
    }; /* `docker ps` can still list a container after `docker stop` returns */
    bool stack = schema_flag(steps, "Stack"), runs = true;
    int r = stack ? set_stack_stopped(e, steps, true) : stop_project(e, steps);
    if (!stack) wait_s = LIST_LAG_S;
    int64_t until_ms = clock_mono_ms() + (int64_t) wait_s * 1000;
    while (!r && !(r = docker_side_is_running(e, steps, &runs)) && runs) {
        if (wait_s && clock_mono_ms() > until_ms)
            return cli_fail(EXIT_FAILED, "containers of %s still run in Docker",
                            schema_text(steps, "Name"));
        (void) poll(NULL, 0, POLL_MS);
    }
    return r;
}

int docker_side_start(const struct engine *e, const json_t *steps, bool stopping) {
    return schema_flag(steps, "Stack") ? set_stack_stopped(e, steps, false)
                                       : start_project(e, steps, stopping);
}

int docker_side_remove(const struct engine *e, const json_t *steps) {
    bool stack = schema_flag(steps, "Stack");
    json_auto_t *ids = NULL, *networks = NULL;
    int r = list_app_objects(
        e, steps,
        stack ? "service ls -q" : "ps -aq --filter label=" INVENTORY_COMPOSE "oneoff=False", &ids);
    if (!r) r = engine_run_command(e, stack ? "service rm" : "rm", ids);
    if (!r) r = list_app_objects(e, steps, "network ls -q", &networks);
    if (!r && engine_run_command(e, "network rm", networks)) /* other containers may use it */
        fprintf(stderr, "%s: a network could not be removed from Docker\n",
                schema_text(steps, "Name"));
    return r;
}
