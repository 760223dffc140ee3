// SPDX-License-Identifier: Apache-2.0
#include "urgency.h"

#include "backup.pb-c.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/rules.h"

enum {
    VITAL_TRIES = 3, /* of one replica in a row; after that it counts as a crash loop */
    BACKUP_CHANGE_BUDGET = 1 << 20,
};

static enum urgency vital_or(enum urgency otherwise, bool is_vital) {
    return is_vital ? URGENCY_VITAL : otherwise;
}

/* --- tasks ----------------------------------------------------------------------------------- */

/* A failover or a rollback ends the outage only when its tasks are ready. So the entries that lead there are vital, unlike
 * those of a task that keeps restarting or failing its health check. T may be NULL. */
static bool is_starting_for_first_time(const struct task *t) {
    return t && t->tries < VITAL_TRIES && !t->status.restarts && !t->ready_ms &&
           !t->status.setup_blocked && t->status.health != ORLOP__HEALTH__HEALTH_UNHEALTHY;
}

static enum urgency urgency_of_placement(const struct state *s, const char *task) {
    return vital_or(URGENCY_ROUTINE, is_starting_for_first_time(state_task(s, task)));
}

static enum urgency urgency_of_task_creation(const struct state *s,
                                             const Orlop__EntryTaskCreate *e) {
    const struct service *svc = state_service(s, e->app, e->service);
    const struct task *old = svc ? rule_newest(s, svc, e->slot) : NULL;
    return vital_or(URGENCY_ROUTINE, !old || !rule_current(old) || old->tries < VITAL_TRIES);
}

static enum urgency urgency_of_statuses(const struct state *s, const Orlop__EntryTaskStatus *e) {
    for (size_t i = 0; i < e->n_tasks; i++) {
        const Orlop__TaskStatus *m = e->tasks[i];
        const bool has_ended = m->gone || m->state >= ORLOP__TASK_STATE__COMPLETE;
        if (has_ended || is_starting_for_first_time(state_task(s, m->task))) return URGENCY_VITAL;
    }
    return URGENCY_ROUTINE;
}

/* --- entries with several purposes ----------------------------------------------------------- */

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
    case ORLOP__LIFE_VERB__LIFE_START:
    case ORLOP__LIFE_VERB__LIFE_RESTART:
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

/* Failovers, restores and moves off a bad disk are vital, and so are the decisions that end them. */
static enum urgency urgency_of_swap(const Orlop__SwapBeginRequest *q) {
    const bool is_clone = q->swap && q->swap->kind == ORLOP__SWAP__KIND__CLONE;
    return vital_or(URGENCY_NONE, q->undo || q->accept || !is_clone);
}

/* A removal waits for the snapshot of its containers, and a restore for the one that it reads or that saves the old data. */
static enum urgency urgency_of_snapshot(const Orlop__EntrySnapAdd *e) {
    if (e->n_saved_tasks) return URGENCY_VITAL;
    return vital_or(URGENCY_NONE, e->snap && (e->snap->replaced || e->snap->imported));
}

static enum urgency urgency_of_backup(const Orlop__EntryBackup *e) {
    SCOPED_ARENA(a, BACKUP_CHANGE_BUDGET);
    const Orlop__BackupChange *c =
        arena_unpack(&a, &orlop__backup_change__descriptor, e->change.data, e->change.len);
    return vital_or(URGENCY_NONE, c && (c->disable || *c->restored_app));
}

/* --- all entries ----------------------------------------------------------------------------- */

enum urgency urgency_of_entry(const struct state *s, const Orlop__Entry *e) {
    switch ((int) e->what_case) {
    /* What a scheduler needs to lead, and to know its nodes. */
    case ORLOP__ENTRY__WHAT_LEADER_START:
    case ORLOP__ENTRY__WHAT_INCARNATION:
    case ORLOP__ENTRY__WHAT_RULES:
    case ORLOP__ENTRY__WHAT_POOLS:
    case ORLOP__ENTRY__WHAT_CLOCK_SET:
    case ORLOP__ENTRY__WHAT_MEMBER:
    case ORLOP__ENTRY__WHAT_NODE_REGISTER:
    case ORLOP__ENTRY__WHAT_NODE_SYNC:
    case ORLOP__ENTRY__WHAT_NODE_UP:
    case ORLOP__ENTRY__WHAT_NODE_DOWN:
    /* Stops and removals. */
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
    case ORLOP__ENTRY__WHAT_SILENCE_REMOVE:
    case ORLOP__ENTRY__WHAT_PREVIEW_CLOSE:
    case ORLOP__ENTRY__WHAT_TENANT_REMOVE:
    /* Revocations, and the replacement of leaked keys. */
    case ORLOP__ENTRY__WHAT_TOKEN_REMOVE:
    case ORLOP__ENTRY__WHAT_PRINCIPAL_REMOVE:
    case ORLOP__ENTRY__WHAT_USER_REVOKE:
    case ORLOP__ENTRY__WHAT_SIGN_IN_EXPIRY:
    case ORLOP__ENTRY__WHAT_CA:
    case ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE:
    /* Remedies for an outage, and their steps. */
    case ORLOP__ENTRY__WHAT_APP_RESTART:
    case ORLOP__ENTRY__WHAT_NODE_MODE:
    case ORLOP__ENTRY__WHAT_NODE_LABEL:
    case ORLOP__ENTRY__WHAT_NODE_PLACEMENT:
    case ORLOP__ENTRY__WHAT_ROUTE_SET:
    case ORLOP__ENTRY__WHAT_RELEASE_STEP:
    case ORLOP__ENTRY__WHAT_UPDATE_STEP:
    case ORLOP__ENTRY__WHAT_SWAP_STEP:
    case ORLOP__ENTRY__WHAT_TASKS_MAKE:
        return URGENCY_VITAL;

    case ORLOP__ENTRY__WHAT_APP_RUN: /* the way to delete files in a stopped container's volume */
    case ORLOP__ENTRY__WHAT_TOKEN_CREATE: /* with the next: signing in, and joining another node */
    case ORLOP__ENTRY__WHAT_PRINCIPAL:
    case ORLOP__ENTRY__WHAT_JOURNAL:
    case ORLOP__ENTRY__WHAT_TASK_PLACE:
    case ORLOP__ENTRY__WHAT_TENANT_TAG:
    case ORLOP__ENTRY__WHAT_LOCAL_IMAGE:
    case ORLOP__ENTRY__WHAT_BLOCKED_LINKS:
    case ORLOP__ENTRY__WHAT_NETWORK_GROW:
    case ORLOP__ENTRY__WHAT_CERTIFICATE:
    case ORLOP__ENTRY__WHAT_SNAP_VERIFIED:
    case ORLOP__ENTRY__WHAT_SILENCE_ADD:
    case ORLOP__ENTRY__WHAT_SILENCE_END:
        return URGENCY_ROUTINE;

    case ORLOP__ENTRY__WHAT_RESTORE: /* a whole state could use up the reserve */
    case ORLOP__ENTRY__WHAT_CONTENT_CREATE:
    case ORLOP__ENTRY__WHAT_NETWORK_CREATE:
    case ORLOP__ENTRY__WHAT_POOLS_SET:
    case ORLOP__ENTRY__WHAT_WEBHOOK_ADD:
    case ORLOP__ENTRY__WHAT_NODE_REBALANCE:
    case ORLOP__ENTRY__WHAT_JOB_RUN:
    case ORLOP__ENTRY__WHAT_JOB_DUE:
    case ORLOP__ENTRY__WHAT_USAGE:
    case ORLOP__ENTRY__WHAT_SOURCE_ADD:
    case ORLOP__ENTRY__WHAT_SOURCE_PROGRESS:
    case ORLOP__ENTRY__WHAT_SOURCE_PROMOTE:
    case ORLOP__ENTRY__WHAT_PREVIEW_OPEN:
        return URGENCY_NONE;

    case ORLOP__ENTRY__WHAT_TASK_CREATE:
        return urgency_of_task_creation(s, e->task_create);
    case ORLOP__ENTRY__WHAT_TASK_CLAIM:
        return urgency_of_placement(s, e->task_claim->task);
    case ORLOP__ENTRY__WHAT_TASK_ASSIGN:
        return urgency_of_placement(s, e->task_assign->task);
    case ORLOP__ENTRY__WHAT_TASK_STATUS:
        return urgency_of_statuses(s, e->task_status);
    case ORLOP__ENTRY__WHAT_APP_APPLY:
        return vital_or(URGENCY_NONE, e->app_apply->rollback_to);
    case ORLOP__ENTRY__WHAT_APP_LIFE:
        return urgency_of_lifecycle_command(e->app_life->verb);
    case ORLOP__ENTRY__WHAT_APP_SCALE:
        return vital_or(URGENCY_NONE, scales_down(s, e->app_scale));
    case ORLOP__ENTRY__WHAT_AUTOSCALE:
        return e->autoscale->to < e->autoscale->from ? URGENCY_ROUTINE : URGENCY_NONE;
    case ORLOP__ENTRY__WHAT_CANARY_DECIDE:
        return vital_or(URGENCY_ROUTINE, str_eq(e->canary_decide->action, "abort"));
    case ORLOP__ENTRY__WHAT_CANARY_VERDICT:
        return vital_or(URGENCY_ROUTINE, !e->canary_verdict->promote);
    case ORLOP__ENTRY__WHAT_VOLUME:
        return vital_or(URGENCY_ROUTINE, !*e->volume->node || e->volume->report);
    case ORLOP__ENTRY__WHAT_IMAGE_NAME:
        return vital_or(URGENCY_ROUTINE, !*e->image_name->digest);
    case ORLOP__ENTRY__WHAT_SWAP_BEGIN:
        return urgency_of_swap(e->swap_begin);
    case ORLOP__ENTRY__WHAT_SNAP_ADD:
        return urgency_of_snapshot(e->snap_add);
    case ORLOP__ENTRY__WHAT_SNAP_COPY:
        return e->snap_copy->gone ? URGENCY_ROUTINE : URGENCY_NONE;
    case ORLOP__ENTRY__WHAT_STANDBY:
        return vital_or(URGENCY_ROUTINE, e->standby->remove);
    case ORLOP__ENTRY__WHAT_BACKUP:
        return urgency_of_backup(e->backup);
    case ORLOP__ENTRY__WHAT_SANDBOX:
        return urgency_of_sandbox(e->sandbox);
    case ORLOP__ENTRY__WHAT_TENANT_SET:
        return vital_or(URGENCY_NONE, e->tenant_set->access);
    case ORLOP__ENTRY__WHAT_VARIABLE_CHANGE:
        return vital_or(URGENCY_NONE, !e->variable_change->n_set);
    case ORLOP__ENTRY__WHAT_SOURCE_CHANGE:
        return vital_or(URGENCY_NONE, !str_eq(e->source_change->action, "resume"));
    case ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE:
        return vital_or(URGENCY_NONE, !e->preview_configure->settings);
    case ORLOP__ENTRY__WHAT_PREVIEW_PROGRESS:
        return vital_or(URGENCY_ROUTINE, !str_eq(e->preview_progress->state, "ready"));
    case ORLOP__ENTRY__WHAT_SYSLOG_SET:
        return vital_or(URGENCY_NONE, !e->syslog_set->server);
    case ORLOP__ENTRY__WHAT_SSO_CHANGE:
        return vital_or(URGENCY_NONE, !e->sso_change->provider && !e->sso_change->allow);
    default:
        return URGENCY_UNDECLARED;
    }
}

/* A tenant that repeats requests must not use up the reserve that the administrator needs. It cannot request a failover. */
static bool may_be_from_tenant(const Orlop__Entry *e) {
    char tenant[TENANT_NAME_MAX];
    const Orlop__Swap *w =
        e->what_case == ORLOP__ENTRY__WHAT_SWAP_BEGIN ? e->swap_begin->swap : NULL;
    return !(w && w->failover) && *apply_tenant_of(e, tenant);
}

enum urgency urgency_of(const struct state *s, Orlop__Entry *const *entries, size_t n) {
    enum urgency most = URGENCY_NONE;
    for (size_t i = 0; i < n && most != URGENCY_VITAL; i++) {
        enum urgency u = urgency_of_entry(s, entries[i]);
        if (u == URGENCY_VITAL && may_be_from_tenant(entries[i])) u = URGENCY_ROUTINE;
        if (u > most) most = u;
    }
    return most;
}

/* Among the entries that may use the reserve, these can contain a manifest or a key. */
static bool may_contain_secrets(const Orlop__Entry *e) {
    switch ((int) e->what_case) {
    case ORLOP__ENTRY__WHAT_APP_APPLY:
    case ORLOP__ENTRY__WHAT_APP_RUN:
    case ORLOP__ENTRY__WHAT_CA:
    case ORLOP__ENTRY__WHAT_CERTIFICATE:
    case ORLOP__ENTRY__WHAT_RESTORE:
    case ORLOP__ENTRY__WHAT_ROUTE_SET:
    case ORLOP__ENTRY__WHAT_SNAP_ADD:
    case ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE:
    case ORLOP__ENTRY__WHAT_SWAP_BEGIN:
        return true;
    default:
        return false;
    }
}

bool urgency_allows_plain_text(const struct state *s, Orlop__Entry *const *entries, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (may_contain_secrets(entries[i])) return false;
    return urgency_of(s, entries, n) != URGENCY_NONE;
}
