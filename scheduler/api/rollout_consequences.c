// SPDX-License-Identifier: Apache-2.0
#include "rollout_consequences.h"

#include <errno.h>

#include "describe.h"
#include "scheduler/plan/plan.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/network_change.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

/* The one replica of SVC that serves, if it is to be replaced. */
static const struct task *last_one(const struct service *svc) {
    const struct task *last = NULL;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!rule_serving(t)) continue;
        if (last) return NULL;
        last = t;
    }
    return last && !rule_current(last) && rule_wants(svc, last->slot) ? last : NULL;
}

static void report_gap(const struct service *svc, size_t *steps, struct consequences *list) {
    const struct task *t = last_one(svc);
    struct err why = {0};
    const int r = t && describe_may_search(t, steps) ? plan_successor(svc->app->state, t, &why) : 0;
    if (r == -ENOSPC)
        consequence_add(list, CONSEQUENCE_NOTICE, svc->name, NULL,
                        "%s is not updated: no node can run the new replica: %s", svc->name,
                        why.text);
    else if (r)
        consequence_add(list, CONSEQUENCE_DOWNTIME, svc->name, NULL,
                        "%s is unavailable while it is replaced: %s", svc->name, why.text);
}

static void report_early_stop(const struct service *svc, struct consequences *list) {
    const struct spec_service *was = spec_find(release_accepted_spec_of(svc), svc->name);
    if (svc->removed && !svc->oneoff && was && !was->once && was->def->replicas)
        consequence_add(list, CONSEQUENCE_DOWNTIME, svc->name, NULL,
                        "%s stops first, because it cannot run beside the new release", svc->name);
}

static void report_skipped_canary(const struct service *svc, struct consequences *list) {
    struct err reason = {0};
    const struct spec *newest = app_history_at(svc->app, 0);
    if (newest->cause == SPEC_DEPLOY &&
        canary_is_bypassed(release_accepted_spec_of(svc), newest, svc->name, &reason))
        consequence_add(list, CONSEQUENCE_NOTICE, svc->name, NULL, "%s", reason.text);
}

static void report_replaced_vm_disk(const struct service *svc, struct consequences *list) {
    char name[STATE_NAME_MAX];
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if ((!rule_lives(t) && t->newer) || !data_update_replaces_vm_disk(t)) continue;
        const bool is_saved = unsaved_data_kinds_of_task(t, true) & UNSAVED_DISK;
        consequence_add(list, CONSEQUENCE_NOTICE, svc->name, NULL,
                        "the update replaces the disk of micro-VM %s%s%s", state_task_name(t, name),
                        rule_replicas(svc) > 1 ? " and of its other replicas" : "",
                        is_saved ? "; a snapshot keeps the old one" : "");
        return;
    }
}

static void report_removed_container(const struct service *svc, struct consequences *list) {
    char name[STATE_NAME_MAX];
    const struct spec_service *def = spec_find(app_history_at(svc->app, 0), svc->name);
    const uint32_t most = !def                  ? 0
                          : def->def->autoscale ? def->def->autoscale->max
                                                : def->def->replicas;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const bool stays = def && (spec_is_global(def) || t->slot <= most);
        if (stays || !unsaved_data_kinds_of_task(t, true)) continue;
        consequence_add(list, CONSEQUENCE_NOTICE, svc->name, NULL,
                        "%s is removed; a snapshot keeps its data: see `orlop snapshot ls`",
                        state_task_name(t, name));
        return;
    }
}

static void report_network_downtime(const struct app *app, struct consequences *list) {
    struct err text = {0};
    const char *key = NULL;
    bool canary = false;
    map_each (const struct service, svc, &app->services) {
        if (!key) key = network_change_of(svc);
        canary |= canary_is_undecided(svc) && !canary_is_active(svc);
    }
    if (!key) return;
    network_change_describe(key, canary, &text);
    consequence_add(list, CONSEQUENCE_DOWNTIME, key, NULL, "%s", text.text);
}

void rollout_list_consequences(const struct app *app, struct consequences *list) {
    size_t steps = 0;
    map_each (const struct service, svc, &app->services) {
        report_gap(svc, &steps, list);
        report_replaced_vm_disk(svc, list);
        report_removed_container(svc, list);
        report_early_stop(svc, list);
        report_skipped_canary(svc, list);
    }
    report_network_downtime(app, list);
}
