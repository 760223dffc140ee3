// SPDX-License-Identifier: Apache-2.0
#include "urgency.h"

#include "proto/model/tenant.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/rules.h"

static bool reports_ended_task(const Orlop__EntryTaskStatus *e) {
    for (size_t i = 0; i < e->n_tasks; i++)
        if (e->tasks[i]->gone || e->tasks[i]->state >= ORLOP__TASK_STATE__COMPLETE) return true;
    return false;
}

static bool scales_down(const struct state *s, const Orlop__AppScaleRequest *q) {
    for (size_t i = 0; i < q->n_services; i++) {
        const struct service *svc = state_service(s, q->app, q->services[i]->service);
        if (!svc || q->services[i]->replicas > rule_replicas(svc)) return false;
    }
    return true;
}

static enum urgency urgency_of_lifecycle_command(Orlop__LifeVerb verb) {
    switch ((int) verb) {
    case ORLOP__LIFE_VERB__LIFE_STOP:
    case ORLOP__LIFE_VERB__LIFE_KILL:
    case ORLOP__LIFE_VERB__LIFE_REMOVE:
        return URGENCY_VITAL;
    case ORLOP__LIFE_VERB__LIFE_PAUSE: /* same urgency as the status reports that they wait for */
    case ORLOP__LIFE_VERB__LIFE_UNPAUSE:
        return URGENCY_ROUTINE;
    default:
        return URGENCY_NONE;
    }
}

static enum urgency urgency_of_sandbox(const Orlop__SandboxChange *c) {
    if (c->remove || (c->sandbox && c->sandbox->phase == ORLOP__SANDBOX__PHASE__REMOVING))
        return URGENCY_VITAL;
    return c->sandbox && !c->deploy && !c->swap ? URGENCY_ROUTINE : URGENCY_NONE;
}

static enum urgency urgency_of_entry(const struct state *s, const Orlop__Entry *e) {
    switch ((int) e->what_case) {
    case ORLOP__ENTRY__WHAT_LEADER_START:
    case ORLOP__ENTRY__WHAT_INCARNATION:
    case ORLOP__ENTRY__WHAT_RULES:
    case ORLOP__ENTRY__WHAT_CLOCK_SET:
    case ORLOP__ENTRY__WHAT_NODE_REGISTER:
    case ORLOP__ENTRY__WHAT_NODE_SYNC:
    case ORLOP__ENTRY__WHAT_NODE_UP:
    case ORLOP__ENTRY__WHAT_NODE_DOWN:
    case ORLOP__ENTRY__WHAT_NODE_REMOVE:
    case ORLOP__ENTRY__WHAT_APP_REMOVE:
    case ORLOP__ENTRY__WHAT_APP_DELETE:
    case ORLOP__ENTRY__WHAT_TASK_DRAIN:
    case ORLOP__ENTRY__WHAT_TASK_STOP:
    case ORLOP__ENTRY__WHAT_RUN_REMOVE:
    case ORLOP__ENTRY__WHAT_JOB_STOP:
    case ORLOP__ENTRY__WHAT_SNAP_REMOVE:
    case ORLOP__ENTRY__WHAT_DATA_REMOVE:
    case ORLOP__ENTRY__WHAT_CONTENT_REMOVE:
    case ORLOP__ENTRY__WHAT_NETWORK_REMOVE:
    case ORLOP__ENTRY__WHAT_WEBHOOK_REMOVE:
    case ORLOP__ENTRY__WHAT_TOKEN_REMOVE:
    case ORLOP__ENTRY__WHAT_PRINCIPAL_REMOVE:
    case ORLOP__ENTRY__WHAT_TENANT_REMOVE:
        return URGENCY_VITAL;
    case ORLOP__ENTRY__WHAT_APP_RUN: /* the way to delete files in a stopped container's volume */
    case ORLOP__ENTRY__WHAT_JOURNAL:
    case ORLOP__ENTRY__WHAT_NODE_MODE:
    case ORLOP__ENTRY__WHAT_TASK_CREATE:
    case ORLOP__ENTRY__WHAT_TASKS_MAKE:
    case ORLOP__ENTRY__WHAT_TASK_ASSIGN:
    case ORLOP__ENTRY__WHAT_TASK_PLACE:
    case ORLOP__ENTRY__WHAT_RELEASE_STEP:
    case ORLOP__ENTRY__WHAT_UPDATE_STEP:
    case ORLOP__ENTRY__WHAT_SWAP_STEP:
    case ORLOP__ENTRY__WHAT_TENANT_TAG:
    case ORLOP__ENTRY__WHAT_LOCAL_IMAGE:
        return URGENCY_ROUTINE;
    case ORLOP__ENTRY__WHAT_TASK_STATUS:
        return reports_ended_task(e->task_status) ? URGENCY_VITAL : URGENCY_ROUTINE;
    case ORLOP__ENTRY__WHAT_VOLUME:
        return *e->volume->node ? URGENCY_ROUTINE : URGENCY_VITAL;
    case ORLOP__ENTRY__WHAT_IMAGE_NAME:
        return *e->image_name->digest ? URGENCY_ROUTINE : URGENCY_VITAL;
    case ORLOP__ENTRY__WHAT_APP_LIFE:
        return urgency_of_lifecycle_command(e->app_life->verb);
    case ORLOP__ENTRY__WHAT_SANDBOX:
        return urgency_of_sandbox(e->sandbox);
    case ORLOP__ENTRY__WHAT_APP_SCALE:
        return scales_down(s, e->app_scale) ? URGENCY_VITAL : URGENCY_NONE;
    default:
        return URGENCY_NONE;
    }
}

enum urgency urgency_of(const struct state *s, Orlop__Entry *const *entries, size_t n) {
    char tenant[TENANT_NAME_MAX];
    enum urgency most = URGENCY_NONE;
    for (size_t i = 0; i < n && most != URGENCY_VITAL; i++) {
        enum urgency u = urgency_of_entry(s, entries[i]);
        /* A tenant that repeats requests must not use up the disk reserve that the administrator needs. */
        if (u == URGENCY_VITAL && *apply_tenant_of(entries[i], tenant)) u = URGENCY_ROUTINE;
        if (u > most) most = u;
    }
    return most;
}
