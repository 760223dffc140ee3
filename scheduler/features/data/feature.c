// SPDX-License-Identifier: Apache-2.0
/* The inventory of data for clients: its methods, and the problems of diverged copies and lost data. */
#include <errno.h>
#include <stdio.h>

#include "list.h"
#include "pinned.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/derive.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/data_losses.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volume_groups.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules.h"

/* A restarted agent reports anonymous volumes as changed until it has scanned them. */
enum { DIVERGED_SCAN_MS = 3000 };

enum { OTHERS_TEXT_MAX = 80 };

static const struct service *service_of_record(const struct state *s, const Orlop__DataEntry *e) {
    return data_deployed_app(s, e->app) ? state_service(s, e->app, e->service) : NULL;
}

/* The list of problems keeps one finding for each kind, node and service, so its text must count the others. */
static const char *describe_other_records_on_node(const struct state *s, const char *node,
                                                  const struct service *svc, bool lost,
                                                  char buf[static OTHERS_TEXT_MAX]) {
    unsigned n = 0;
    map_each (const Orlop__DataEntry, e, &s->data_diverged)
        n += !e->lost == !lost && !e->failed_over && str_eq(e->node, node) &&
             service_of_record(s, e) == svc;
    if (svc && !lost)
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            n += data_has_diverged(t) && str_eq(t->node->name, node);
    if (n < 2) return "";
    snprintf(buf, OTHERS_TEXT_MAX, "; `orlop data ls` lists %u more on that node", n - 1);
    return buf;
}

static void report_diverged_task(const struct problem_sink *to, const struct task *t) {
    char name[STATE_NAME_MAX], remedy[DATA_TEXT_MAX], others[OTHERS_TEXT_MAX];
    snprintf(remedy, sizeof remedy,
             "copy what you need from tasks/%s in the state directory of %s, then run `orlop data "
             "rm %s`",
             t->id, t->node->name, t->id);
    const struct finding f = {.kind = PROBLEM_DATA_DIVERGED,
                              .node = t->node->name,
                              .service = t->service,
                              .delay_ms = DIVERGED_SCAN_MS,
                              .remedy = remedy};
    problem_report(
        to, f,
        "node %s has a diverged copy of the %s of %s, which has continued without that data%s",
        t->node->name, data_in_anonymous_volumes(t) ? "anonymous volumes" : "disk",
        state_task_name(t, name),
        describe_other_records_on_node(t->service->app->state, t->node->name, t->service, false,
                                       others));
}

static void report_loss(const struct problem_sink *to, const struct state *s, Orlop__DataEntry e,
                        const struct service *svc) {
    char remedy[DATA_TEXT_MAX], what[DATA_TEXT_MAX], others[OTHERS_TEXT_MAX];
    const bool is_path = e.kind == DATA_KIND(BIND);
    const char *quote = is_path ? "'" : "";
    if (svc && !is_path) e.name = tenant_bare(e.name);
    snprintf(remedy, sizeof remedy,
             "restore it from a snapshot or a complete backup, or %s with "
             "`orlop data rm --node %s %s%s%s`",
             e.awaited ? "start with whatever files are there" : "accept the current files", e.node,
             quote, e.name, quote);
    const struct finding f = {
        .kind = PROBLEM_DATA_LOST, .node = e.node, .service = svc, .remedy = remedy};
    const char *event = !state_node(s, e.node) ? "was removed with"
                        : is_path || e.kind == DATA_KIND(VOLUME)
                            ? "rejoined without its state, and may have lost"
                            : "rejoined without its state, and has lost";
    problem_report(to, f, "node %s %s %s%s", e.node, event, data_describe(&e, what),
                   describe_other_records_on_node(s, e.node, svc, true, others));
}

static void report_absent_disk(const struct problem_sink *to, const Orlop__DataEntry *e,
                               const struct service *svc, const char *name) {
    char remedy[DATA_TEXT_MAX];
    snprintf(remedy, sizeof remedy,
             "mount that disk, and Orlop saves them as a snapshot; if it is lost, accept that with "
             "`orlop data rm --node %s %s`",
             e->node, name);
    const struct finding f = {
        .kind = PROBLEM_FAILOVER_WRITES_LOST, .node = e->node, .service = svc, .remedy = remedy};
    problem_report(to, f,
                   "volume %s has failed over; any writes after its last standby copy are only on "
                   "the missing disk of node %s",
                   name, e->node);
}

/* A diverged copy is not reported while its node is down, because no remedy would work then.
 * But a failover can be automatic, and the operator must learn that it lost writes. */
static void report_diverged_record(const struct problem_sink *to, const struct state *s,
                                   const Orlop__DataEntry *e, const struct service *svc) {
    char remedy[DATA_TEXT_MAX], others[OTHERS_TEXT_MAX];
    const struct node *n = state_node(s, e->node);
    const bool is_volume = e->kind == DATA_KIND(VOLUME);
    const char *name = is_volume && svc ? tenant_bare(e->name) : e->name;
    if (e->failed_over)
        report_absent_disk(to, e, svc, name);
    else if (e->lost)
        report_loss(to, s, *e, svc);
    if (e->lost || !n) return;
    if (e->salvage && !*e->saved_as) /* then the snapshot has this problem */
        problem_report(
            to,
            (struct finding){.kind = PROBLEM_FAILOVER_WRITES_LOST, .node = e->node, .service = svc},
            "volume %s has failed over; any writes after its last standby copy are only on node %s",
            name, e->node);
    if (!n->up) return;
    if (is_volume)
        snprintf(remedy, sizeof remedy,
                 "copy what you need from volumes/%s in the state directory of %s, then run `orlop "
                 "volume rm --node %s %s`",
                 e->name, e->node, e->node, name);
    else
        snprintf(remedy, sizeof remedy,
                 "copy what you need from that path, then run `orlop data rm --node %s '%s'`",
                 e->node, name);
    const struct finding f = {.kind = PROBLEM_DATA_DIVERGED,
                              .node = e->node,
                              .service = svc,
                              .delay_ms = e->salvage ? PROBLEM_STARTUP_MS : 0,
                              .remedy = remedy};
    problem_report(to, f,
                   "node %s has a diverged copy of %s %s; the current copy is on another node%s",
                   e->node, is_volume ? "volume" : "host path", name,
                   describe_other_records_on_node(s, e->node, svc, false, others));
}

/* The delay covers a move or restore, which changes a volume's node before the old container has gone. */
static void check_second_copy(const struct problem_sink *to, const struct task *t) {
    char buf[TEMPLATE_VOLUME_MAX], name[STATE_NAME_MAX], remedy[ERR_TEXT_MAX];
    const char *volume = volume_group_find_second_copy(t, buf);
    if (!volume || !rule_lives(t) || t->want != ORLOP__WANT__WANT_RUN) return;

    const char *home = locality_node(t->node->state, volume);
    snprintf(remedy, sizeof remedy,
             "copy what you need from volumes/%s in the state directory of %s, then run `orlop -p "
             "%s move %s %s`",
             volume, t->node->name, tenant_bare(t->service->app->name), t->service->name, home);
    const struct finding f = {.kind = PROBLEM_DATA_SECOND_COPY,
                              .node = t->node->name,
                              .service = t->service,
                              .delay_ms = PROBLEM_STARTUP_MS,
                              .remedy = remedy};
    problem_report(to, f, "%s has its own copy of volume %s; backups save only the one on node %s",
                   state_task_name(t, name), tenant_bare(volume), home);
}

static int report_app_data_problems(const struct problem_sink *to, const struct app *a,
                                    const struct app_facts *) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);)
        list_each_entry (const struct task, t, &((const struct service *) value)->tasks,
                         service_link) {
            if (data_has_diverged(t) && t->node->up) report_diverged_task(to, t);
            check_second_copy(to, t);
        }
    map_each (const Orlop__DataEntry, e, &a->state->data_diverged) {
        const struct service *svc = str_eq(e->app, a->name) ? service_of_record(a->state, e) : NULL;
        if (svc) report_diverged_record(to, a->state, e, svc);
    }
    return 0;
}

static void report_problems_without_service(struct sched *s, const struct problem_sink *to) {
    map_each (const Orlop__DataEntry, e, &s->state.data_diverged)
        if (!service_of_record(&s->state, e)) report_diverged_record(to, &s->state, e, NULL);
}

static int add_expected_paths_to_task(const struct task *t, struct arena *a, Orlop__TaskSpec *out) {
    const Orlop__Service *def = t->def->def;
    if (!t->node || !def->n_mounts || !data_losses_find(t->node->state)) return 0;

    out->expected_paths = arena_alloc(a, def->n_mounts * sizeof *out->expected_paths);
    if (!out->expected_paths) return -ENOMEM;
    for (size_t i = 0; i < def->n_mounts; i++)
        if (data_losses_may_include_path(t, def->mounts[i]->source))
            out->expected_paths[out->n_expected_paths++] = def->mounts[i]->source;
    return 0;
}

static const struct method_binding data_methods[] = {
    {ORLOP__DATA_METHOD__DATA_LIST, .handler = api__data_list},
    {ORLOP__DATA_METHOD__DATA_REMOVE, .entry = ORLOP__ENTRY__WHAT_DATA_REMOVE},
    {0},
};

const struct feature data_feature = {
    .methods = data_methods,
    .data_size = sizeof(struct data_leader),
    .view_task = add_expected_paths_to_task,
    .service_status = pinned_add_service_note,
    .cluster_status = pinned_list_in_cluster_status,
    .app_problems = report_app_data_problems,
    .cluster_problems = report_problems_without_service,
};
