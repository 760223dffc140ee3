// SPDX-License-Identifier: Apache-2.0
/* Renders the status of services and tasks in Swarm's format. */
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "create_parts.h"
#include "inspect.h"
#include "network.h"
#include "proto/base/mem.h"
#include "service.h"

/* Swarm reports "running" only once a task is healthy, and proxies route requests by that state. */
static const char *state_of(const Orlop__TaskStatus *s) {
    static const char *const words[] = {
        [ORLOP__TASK_STATE__TASK_STATE_UNSET] = "new", [ORLOP__TASK_STATE__PENDING] = "pending",
        [ORLOP__TASK_STATE__ASSIGNED] = "assigned",    [ORLOP__TASK_STATE__PREPARING] = "preparing",
        [ORLOP__TASK_STATE__STARTING] = "starting",    [ORLOP__TASK_STATE__RUNNING] = "running",
        [ORLOP__TASK_STATE__STOPPING] = "running",     [ORLOP__TASK_STATE__COMPLETE] = "complete",
        [ORLOP__TASK_STATE__FAILED] = "failed",        [ORLOP__TASK_STATE__SHUTDOWN] = "shutdown",
        [ORLOP__TASK_STATE__REJECTED] = "rejected",    [ORLOP__TASK_STATE__ORPHANED] = "orphaned"};
    bool healthy =
        s->health == ORLOP__HEALTH__HEALTH_NONE || s->health == ORLOP__HEALTH__HEALTH_HEALTHY;
    if (s->state == ORLOP__TASK_STATE__RUNNING && !healthy) return "starting";
    return (size_t) s->state < array_len(words) ? words[s->state] : "new";
}

static bool is_job(const json_t *spec) {
    const json_t *mode = json_object_get(spec, "Mode");
    return json_object_get(mode, "ReplicatedJob") || json_object_get(mode, "GlobalJob");
}

/* --- a service --------------------------------------------------------------------------------- */

static json_t *render_task_counts(const Orlop__ServiceStatus *now, bool job) {
    int running = 0, completed = 0;
    for (size_t i = 0; i < now->n_tasks; i++) {
        const Orlop__TaskInfo *t = now->tasks[i];
        if (!t->status || *t->unknown) continue;
        running += str_eq(state_of(t->status), "running");
        completed +=
            job && t->newest && t->current && t->status->state == ORLOP__TASK_STATE__COMPLETE;
    }
    return json_pack("{s:i, s:i, s:i}", "RunningTasks", running, "DesiredTasks",
                     (int) now->replicas - completed, "CompletedTasks", completed);
}

/* Virtual IPs lie outside their networks' subnets, hence /32. */
static json_t *virtual_ips(const Orlop__ServiceStatus *now) {
    json_t *list = need(json_array());
    char id[DOCKER_ID_MAX];
    for (size_t i = 0; i < now->n_vips; i++)
        create_push(list,
                    json_pack("{s:s, s:o}", "NetworkID", docker_id_from_hash(now->vips[i]->key, id),
                              "Addr", json_sprintf("%s/32", now->vips[i]->value)));
    return list;
}

int64_t swarm_created_ms(const Orlop__Service *s) {
    uint64_t ms;
    for (size_t i = 0; i < s->n_service_labels; i++)
        if (str_eq(s->service_labels[i]->key, SWARM_CREATED) &&
            str_to_u64(s->service_labels[i]->value, INT64_MAX / 1000000, &ms) == 0)
            return (int64_t) ms;
    return 0;
}

json_t *swarm_service(json_t *spec, const Orlop__AppSpecAnswer *of, const Orlop__Service *s,
                      const Orlop__ServiceStatus *now, int64_t updated_unix_ms) {
    static const char *const phases[] = {
        [ORLOP__UPDATE_PHASE__UPDATE_ROLLING] = "updating",
        [ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK] = "rollback_started",
        [ORLOP__UPDATE_PHASE__UPDATE_PAUSED] = "paused",
        [ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK] = "rollback_completed"};
    json_t *endpoint = json_object_get(spec, "EndpointSpec");
    char id[SWARM_ID_MAX];
    swarm_service_id(of->app->name, s->name, id);
    json_t *j = need(json_pack("{s:s, s:{s:I}, s:o, s:O, s:{s:O, s:O?}}", "ID", id, "Version",
                               "Index", (json_int_t) of->revision, "UpdatedAt",
                               docker_json_timestamp(updated_unix_ms), "Spec", spec, "Endpoint",
                               "Spec", endpoint, "Ports", json_object_get(endpoint, "Ports")));
    create_set(j, "CreatedAt", docker_json_timestamp(swarm_created_ms(s)));
    /* Clients use JobIteration to tell a job's runs apart. It is constant here; the tasks of
     * earlier runs are reported as not up to date instead. */
    if (is_job(spec))
        create_set(j, "JobStatus", json_pack("{s:{s:i}}", "JobIteration", "Index", 0));
    if (now && now->n_vips)
        create_set(json_object_get(j, "Endpoint"), "VirtualIPs", virtual_ips(now));
    if (now) create_set(j, "ServiceStatus", render_task_counts(now, is_job(spec)));
    if (now && now->update && (size_t) now->update < array_len(phases))
        create_set(j, "UpdateStatus",
                   json_pack("{s:s, s:s}", "State", phases[now->update], "Message",
                             *now->update_text ? now->update_text : now->detail));
    return j;
}

/* --- a task ------------------------------------------------------------------------------------ */

/* After a failed update, Orlop's current tasks are those of the previous revision. `Spec` shows
 * that revision too, unless the update is paused. */
bool swarm_task_is_up_to_date(const Orlop__TaskInfo *t, const json_t *service) {
    const char *state = schema_text(json_object_get(service, "UpdateStatus"), "State");
    if (!str_eq(state, "paused")) return t->current;
    return (json_int_t) t->revision == schema_integer(json_object_get(service, "Version"), "Index");
}

static const char *task_error(const Orlop__TaskInfo *t, const Orlop__TaskStatus *s) {
    if (*t->unknown) return t->unknown;
    if (*t->waiting) return t->waiting;
    if (s->state == ORLOP__TASK_STATE__COMPLETE || s->state == ORLOP__TASK_STATE__SHUTDOWN)
        return "";
    if (s->state != ORLOP__TASK_STATE__RUNNING) return *s->reason ? s->reason : s->last_end;
    return s->health == ORLOP__HEALTH__HEALTH_UNHEALTHY ? "the health check is failing" : "";
}

static json_t *status(const Orlop__TaskInfo *t) {
    static const Orlop__TaskStatus none = ORLOP__TASK_STATUS__INIT;
    const Orlop__TaskStatus *s = t->status ? t->status : &none;
    int64_t since_ms = container_has_ended(t) ? s->ended_unix_ms : s->started_unix_ms;
    json_t *j = need(json_pack("{s:o, s:s, s:s}", "Timestamp",
                               docker_json_timestamp(since_ms ? since_ms : t->created_unix_ms),
                               "State", state_of(s), "Err", task_error(t, s)));
    create_set(j, "Message", json_string(state_of(s)));
    if (s->started_unix_ms)
        create_set(j, "ContainerStatus",
                   json_pack("{s:s, s:i, s:i}", "ContainerID", t->container, "PID",
                             container_has_ended(t) ? 0 : (int) s->pid, "ExitCode",
                             docker_exit_code(t)));
    return j;
}

static json_t *render_network_attachments(const Orlop__TaskInfo *t,
                                          const struct docker_index *networks) {
    json_t *list = need(json_array());
    char quad[STR_IPV4_MAX], id[DOCKER_ID_MAX];
    for (size_t i = 0; i < t->n_addresses; i++) {
        const struct docker_subnet *in = docker_index_subnet(networks, t->addresses[i]->address);
        if (!in) continue;
        const Orlop__NetworkInfo *n = in->network;
        create_push(list,
                    json_pack("{s:{s:s, s:{s:s, s:o}}, s:[o]}", "Network", "ID",
                              docker_id_from_hash(n->name, id), "Spec", "Name", n->name, "Labels",
                              docker_json_string_map(n->labels, n->n_labels), "Addresses",
                              json_sprintf("%s/%u", str_from_ipv4(t->addresses[i]->address, quad),
                                           in->bits)));
    }
    return list;
}

json_t *swarm_task(const Orlop__TaskInfo *t, const json_t *service,
                   const struct docker_index *networks) {
    const json_t *spec = json_object_get(service, "Spec"), *mode = json_object_get(spec, "Mode");
    bool wanted = t->want == ORLOP__WANT__WANT_RUN;
    const char *desired = wanted && is_job(spec)              ? "complete"
                          : wanted && !container_has_ended(t) ? "running"
                                                              : "shutdown";
    json_t *template = swarm_task_is_up_to_date(t, service)
                           ? json_incref(json_object_get(spec, "TaskTemplate"))
                           : json_pack("{s:{s:s, s:o}}", "ContainerSpec", "Image", t->image,
                                       "Labels", docker_json_string_map(t->labels, t->n_labels));
    json_t *j = need(json_pack("{s:s, s:o, s:{}, s:o, s:s, s:s, s:o, s:s, s:o}", "ID", t->task,
                               "CreatedAt", docker_json_timestamp(t->created_unix_ms), "Labels",
                               "Spec", template, "ServiceID", schema_text(service, "ID"), "NodeID",
                               t->node, "Status", status(t), "DesiredState", desired,
                               "NetworksAttachments", render_network_attachments(t, networks)));
    create_set(j, "UpdatedAt", json_incref(swarm_json_get_path(j, "Status.Timestamp")));
    /* Clients sort a slot's tasks by version. */
    create_set(j, "Version", json_pack("{s:I}", "Index", (json_int_t) t->created_unix_ms));
    if (json_object_get(mode, "Replicated")) create_set(j, "Slot", json_integer(t->slot));
    if (json_object_get(mode, "ReplicatedJob"))
        create_set(j, "Slot", json_integer(t->slot - 1)); /* Swarm's job slots start at 0 */
    if (is_job(spec)) create_set(j, "JobIteration", json_pack("{s:i}", "Index", 0));
    return j;
}
