// SPDX-License-Identifier: Apache-2.0
/* DRY_RUN: each container as it is and as it would be. */
#include <errno.h>
#include <stdio.h>

#include "consent.h"
#include "describe.h"
#include "handlers.h"
#include "preflight.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/service_diff.h"
#include "proto/model/settings.h"
#include "proto/model/tenant.h"
#include "rollout_consequences.h"
#include "scheduler/core/feature.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/plan/predict.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/network/net_macvlan.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/order.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/slots.h"

struct dry {
    struct describe d; /* reads the simulated copy of the state */
    const struct app *before, *after;
    const Orlop__AppApplyRequest *apply; /* NULL: another kind of write */
    bool deletes_volumes;
    Orlop__DryRunAnswer m;
    size_t room;
    const struct spec_service *compared[2]; /* the definitions that `difference` describes */
    char *difference;
};

static bool task_is_not_final(const struct task *t) {
    return t && !rule_final(t);
}

static Orlop__DryRunChange__What classify_change(const struct task *was, const struct task *is) {
    if (!is) return ORLOP__DRY_RUN_CHANGE__WHAT__REMOVED;
    if (task_is_not_final(is) && !is->node) return ORLOP__DRY_RUN_CHANGE__WHAT__WAITING;
    if (!was) return ORLOP__DRY_RUN_CHANGE__WHAT__CREATED;
    if (task_is_not_final(was) && !task_is_not_final(is) && is->want == ORLOP__WANT__WANT_STOP)
        return ORLOP__DRY_RUN_CHANGE__WHAT__STOPPED;
    if (str_eq(was->id, is->id)) return ORLOP__DRY_RUN_CHANGE__WHAT__KEPT;
    bool goes_on =
        !task_is_not_final(was) && str_eq(task_root(was), task_root(is)); /* keeps its files */
    return goes_on ? ORLOP__DRY_RUN_CHANGE__WHAT__STARTED : ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED;
}

/* Replicas of a service share the text. NULL: out of memory. */
static char *describe_difference(struct dry *y, const struct task *was, const struct task *is) {
    char list[SERVICE_DIFF_MAX], text[SERVICE_DIFF_MAX + sizeof " changed"] = "";
    if (y->compared[0] == was->def && y->compared[1] == is->def) return y->difference;
    if (service_diff(was->spec->app, is->spec->app, is->service->name, list))
        snprintf(text, sizeof text, "%s changed", list);
    y->compared[0] = was->def;
    y->compared[1] = is->def;
    y->difference = arena_strdup(&y->d.arena, text);
    return y->difference;
}

/* Whether the real command would wait for SVC, and fail with it. */
static bool request_deploys_service(const struct dry *y, const struct service *svc) {
    const Orlop__AppApplyRequest *q = y->apply;
    if (!q || q->create) return false;
    for (size_t i = 0; i < q->n_only; i++)
        if (str_eq(q->only[i], svc->name)) return true;
    for (size_t i = 0; i < q->n_keep; i++)
        if (str_eq(q->keep[i], svc->name)) return false;
    return !q->n_only;
}

/* Describes what happens to the anonymous volumes or VM disk of the old task WAS, or returns NULL. */
static const char *effect_on_data(const struct dry *y, const struct task *was,
                                  const struct task *is) {
    if (!was || (is && str_eq(task_root(was), task_root(is)))) return NULL;
    const unsigned saved = y->deletes_volumes ? 0 : unsaved_data_kinds_of_task(was, true);
    if (is && !data_in_vm_disk(was))
        return is->more->orders.new_volumes && y->apply && y->apply->renew_volumes &&
                       data_in_anonymous_volumes(was)
                   ? "its anonymous volumes are deleted"
                   : NULL;
    if (is)
        return saved & UNSAVED_DISK ? "the disk of its micro-VM is deleted after a snapshot"
                                    : "the disk of its micro-VM is deleted";
    if (saved) return "a snapshot keeps its data";
    if (data_in_vm_disk(was)) return "the disk of its micro-VM is deleted";
    return data_in_anonymous_volumes(was) ? "its anonymous volumes are deleted" : NULL;
}

static int add_change(struct dry *y, const struct task *was, const struct task *is) {
    const struct task *t = is ? is : was;
    char name[STATE_NAME_MAX];
    if (y->m.n_changes == y->room) return -ENOMEM;
    Orlop__DryRunChange *c = pb_new(&y->d.arena, dry_run_change);
    if (!c) return -ENOMEM;
    c->what = classify_change(was, is);
    c->name = arena_strdup(&y->d.arena, state_task_name(t, name));
    c->service = arena_strdup(&y->d.arena, t->service->name);
    c->node = arena_strdup(&y->d.arena, is && is->node ? is->node->name : "");
    if (c->what == ORLOP__DRY_RUN_CHANGE__WHAT__WAITING) {
        struct err why;
        describe_trouble(&y->d, is, &why);
        c->text = arena_strdup(&y->d.arena, why.text);
        bool unschedulable = why.code == -ENOSPC || why.code == -EHOSTDOWN || why.code == -ENODATA;
        if (unschedulable && request_deploys_service(y, is->service))
            c->error = arena_strdup(&y->d.arena, "no node can run it");
    }
    /* An update that fits on no node leaves the container as it is. */
    if (is && update_has_failed(is->service) && is->service->update.reason &&
        request_deploys_service(y, is->service))
        c->error = arena_strdup(&y->d.arena, is->service->update.reason);
    if (c->what == ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED)
        c->text = describe_difference(y, was, is);
    const char *effect = c->text ? effect_on_data(y, was, is) : NULL;
    if (effect) c->text = describe_printf(&y->d, "%s%s%s", c->text, *c->text ? "; " : "", effect);
    if (!c->name || !c->service || !c->node || !c->text || !c->error) return -ENOMEM;
    y->m.changes[y->m.n_changes++] = c;
    return 0;
}

static struct service *service_of(const struct app *a, const char *name) {
    return a ? map_get(&a->services, name) : NULL;
}

/* Whether T, a task of the simulated state, is preempted there but not in the real state S. */
static bool is_newly_preempted(const struct state *s, const struct task *t) {
    const struct task *was = t && t->node && preemption_left_for(t) ? state_task(s, t->id) : NULL;
    return was && !preemption_left_for(was);
}

/* After a rejected update, the task that serves is not the newest. SVC may be NULL. */
static const struct task *live_or_newest_task_in_slot(const struct service *svc, uint32_t slot) {
    const struct task *newest = svc ? state_newest(svc, slot) : NULL;
    const struct task *live = newest && !rule_lives(newest) ? rule_beside(svc, slot, newest) : NULL;
    return live ? live : newest;
}

static int add_replica_changes(struct dry *y, const struct state *s, const char *name) {
    const struct service *was = service_of(y->before, name), *is = service_of(y->after, name);
    for (uint32_t slot = 1; slot <= SLOTS_MAX; slot++) {
        const struct task *old = live_or_newest_task_in_slot(was, slot);
        const struct task *new = live_or_newest_task_in_slot(is, slot);
        if (old && y->after && is_newly_preempted(s, state_task(y->d.s, old->id)))
            continue; /* reported by add_all_preempted_tasks() */
        if (old && old->forget) old = NULL;
        if (new && (new->forget || is->removed || slot > rule_replicas(is))) new = NULL;
        if (!old && !new &&slot > (was ? rule_replicas(was) : 0) &&
            slot > (is ? rule_replicas(is) : 0))
            break;
        if ((old || new) && add_change(y, old, new) < 0) return -ENOMEM;
    }
    return 0;
}

static const Orlop__Service *definition_in(const struct app *a, const char *name) {
    const struct spec_service *found = a && !a->removing ? spec_find(a->spec, name) : NULL;
    return found ? found->def : NULL;
}

/* The manifest that the deployment replaces for the job NAME. A rejected definition never ran. */
static const Orlop__App *previous_manifest_of_job(const struct dry *y, const char *name) {
    const struct service *job = service_of(y->before, name);
    return (job && release_job_def(job) && request_deploys_service(y, job) ? release_job_spec(job)
                                                                           : y->before->spec)
        ->app;
}

/* A scheduled job has no replicas, so one entry stands for its future runs. */
static int add_scheduled_job_change(struct dry *y, const Orlop__Service *was,
                                    const Orlop__Service *is) {
    char list[SERVICE_DIFF_MAX];
    Orlop__DryRunChange *c = arena_alloc(&y->d.arena, sizeof *c);
    if (!c || y->m.n_changes == y->room) return -ENOMEM;
    orlop__dry_run_change__init(c);
    c->service = (is ? is : was)->name;
    c->name = describe_printf(&y->d, "%s-%s-run", y->apply->app->name, c->service);
    if (!is || !is->schedule) {
        c->what = ORLOP__DRY_RUN_CHANGE__WHAT__REMOVED;
    } else if (!was || !was->schedule) {
        c->what = ORLOP__DRY_RUN_CHANGE__WHAT__CREATED;
        c->text = arena_strdup(&y->d.arena, "at each scheduled run");
    } else if (service_diff(previous_manifest_of_job(y, is->name), y->after->spec->app, is->name,
                            list)) {
        c->what = ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED;
        c->text = describe_printf(&y->d, "from the next scheduled run, %s changed", list);
    }
    y->m.changes[y->m.n_changes++] = c;
    return c->name && c->text ? 0 : -ENOMEM;
}

/* Some settings, such as routes, change without a new container. */
static int note_in_place_changes(struct dry *y, Orlop__DryRunChange *c) {
    char list[SERVICE_DIFF_MAX];
    if (c->what == ORLOP__DRY_RUN_CHANGE__WHAT__KEPT && !*c->error &&
        service_diff(y->before->spec->app, y->after->spec->app, c->service, list))
        c->text = describe_printf(&y->d, "the service's %s changed", list);
    return c->text ? 0 : -ENOMEM;
}

static int add_service_changes(struct dry *y, const struct state *s, const char *name) {
    const Orlop__Service *was = definition_in(y->before, name), *is = definition_in(y->after, name);
    size_t first = y->m.n_changes;
    int r = add_replica_changes(y, s, name);
    if (r < 0 || !y->apply || !y->before) return r;
    if ((was && was->schedule) || (is && is->schedule)) return add_scheduled_job_change(y, was, is);
    if (!was || !is || first == y->m.n_changes || revisions_services_equal(was, is)) return 0;
    return note_in_place_changes(y, y->m.changes[first]);
}

/* T may be of any app. */
static int add_preempted(struct dry *y, const struct task *t) {
    const struct task *next = rule_newest(y->d.s, t->service, t->slot);
    const char *app = t->service->app->name;
    bool others = y->after && !tenant_same(app, y->after->name), goes_on = next != t && next->node;
    char name[STATE_NAME_MAX], full[TENANT_FULL_MAX];
    Orlop__DryRunChange *c = arena_alloc(&y->d.arena, sizeof *c);
    if (!c || y->m.n_changes == y->room) return -ENOMEM;
    orlop__dry_run_change__init(c);
    c->what = ORLOP__DRY_RUN_CHANGE__WHAT__PREEMPTED;
    c->name = describe_printf(&y->d, "%s",
                              tenant_beside(others ? app : "", state_task_name(t, name), full));
    c->service = t->service->name;
    c->node = t->node->name;
    c->text = describe_printf(&y->d, "for %s; it %s%s", preemption_left_for(t),
                              goes_on ? "moves to node " : "waits for capacity",
                              goes_on ? next->node->name : "");
    y->m.changes[y->m.n_changes++] = c;
    return c->name && c->text ? 0 : -ENOMEM;
}

static int add_all_preempted_tasks(struct dry *y, const struct state *s) {
    int r = 0;
    map_each_while (!r, const struct task, t, &y->d.s->tasks) {
        if (!y->after || !is_newly_preempted(s, t)) continue;
        if (!y->after->owner.set || tenant_same(y->after->name, t->service->app->name))
            r = add_preempted(y, t);
    }
    return r;
}

static int list_changes(struct dry *y, const struct state *s) {
    const char *name;
    int r = 0;
    y->room = 2 * map_len(&s->tasks) + map_len(&y->d.s->tasks) + 1;
    if (y->before) y->room += map_len(&y->before->services);
    if (y->after) y->room += map_len(&y->after->services);
    y->m.changes = arena_alloc(&y->d.arena, y->room * sizeof(void *));
    if (!y->m.changes) return -ENOMEM;
    for (size_t i = 0; y->after && !y->after->removing && !r && i < y->after->spec->app->n_services;
         i++)
        r = add_service_changes(y, s, y->after->spec->app->services[i]->name);
    for (size_t i = 0; y->before && !r && map_next(&y->before->services, &i, &name, NULL);)
        if (!y->after || y->after->removing || !spec_find(y->after->spec, name))
            r = add_service_changes(y, s, name);
    return r ? r : add_all_preempted_tasks(y, s);
}

/* Like a deployment, a dry run reports the rollout only of a new revision. */
static void list_rollout_consequences(struct dry *y, const struct app *written) {
    struct consequences list = {.arena = &y->d.arena};
    if (written && (!y->before || state_revision(written) != state_revision(y->before)))
        rollout_list_consequences(written, &list);
    consent_fill_response(&y->m.base, &list);
}

/* Builds the log entry E for the request. Returns the app's name, or NULL if the request is
 * empty. */
static const char *build_entry_from_request(struct sched *s, struct bus_stream *stream,
                                            const Orlop__DryRunRequest *r,
                                            Orlop__AppApplyRequest *apply, Orlop__Entry *e,
                                            char key[static TENANT_FULL_MAX]) {
    if (r->apply && r->apply->app) {
        const char *here = forward_local_node(s, stream);
        *apply = *r->apply;
        apply->origin = here && !apply->rollback_to ? here : "";
        e->what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
        e->app_apply = apply;
        const char *name = state_app_key(&s->state, apply->app, key);
        const struct app *a = state_app(&s->state, name);
        if (a) order_lists_like_old_manifest(apply, a->spec->app);
        return name;
    }
    if (r->remove) {
        e->what_case = ORLOP__ENTRY__WHAT_APP_REMOVE;
        e->app_remove = r->remove;
        return r->remove->app;
    }
    if (r->scale) {
        e->what_case = ORLOP__ENTRY__WHAT_APP_SCALE;
        e->app_scale = r->scale;
        return r->scale->app;
    }
    e->what_case = ORLOP__ENTRY__WHAT_APP_LIFE;
    e->app_life = r->life;
    return r->life ? r->life->app : NULL;
}

static bool is_within_rate_limit(const struct sched_dry_runs *d, const char *app, int64_t now_ns) {
    return tenant_owns(&d->last, app) ? now_ns >= d->again_ns
                                      : !ratelimit_delay(&d->all, 0, now_ns);
}

/* APP's tenant waits twice as long as the others, so that the most frequent caller cannot starve
 * them. */
static void charge_rate_limit(struct sched_dry_runs *d, const char *app, int64_t began_ns) {
    enum { PAUSE_FACTOR = 9 }; /* dry runs get a tenth of the loop's time */
    int64_t now_ns = clock_mono_ns(), pause_ns = PAUSE_FACTOR * (now_ns - began_ns);
    ratelimit_charge(&d->all, pause_ns, now_ns);
    d->again_ns = now_ns + 2 * pause_ns;
    d->last = tenant_of(app);
}

/* A dry run copies the whole state and blocks the event loop, so tenants are rate limited. */
void api__dry_run(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__DryRunRequest *request = (const void *) req;
    if (request->rollback) {
        api__dry_run_rollback(s, stream, request);
        return;
    }

    Orlop__AppApplyRequest apply;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    char key[TENANT_FULL_MAX];
    const char *app = build_entry_from_request(s, stream, request, &apply, &e, key);
    if (!app) {
        bus_fail(stream, -EINVAL, "the dry run request is empty");
        return;
    }
    int64_t began_ns = clock_mono_ns();
    if (tenant_of(app).set && !is_within_rate_limit(&s->dry_runs, app, began_ns)) {
        bus_fail(stream, -EAGAIN, "dry runs are rate limited; retry");
        return;
    }
    struct err why = {0};
    struct state copy;
    bool applies = e.what_case == ORLOP__ENTRY__WHAT_APP_APPLY;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    int r = applies ? macvlan_admit_app(&s->state, &apply.app, &arena, &why) : 0;
    feature_each (f, prepare_app)
        r = r || !applies ? r : f->prepare_app(&s->state, apply.app, &arena, &why);
    if (applies) microvm_set_page_table_reservations(apply.app);
    if (!r) r = consent_admit(&s->state, stream, &e, true, &why);
    if (r < 0) {
        bus_fail(stream, r, "%s", r == -ENOMEM ? "out of memory" : why.text);
        return;
    }
    r = predict_write_on_copy(&s->state, sched_now_ms(s), &e, &copy, &why);
    struct dry y = {.d = {.s = &copy, .acked_idx = UINT64_MAX},
                    .apply = applies ? &apply : NULL,
                    .deletes_volumes = (request->remove && request->remove->volumes) ||
                                       (request->life && request->life->volumes),
                    .before = state_app(&s->state, app),
                    .m = ORLOP__DRY_RUN_ANSWER__INIT};
    arena_init(&y.d.arena, DESCRIBE_BUDGET_BYTES);
    if (r == 0 && applies) list_rollout_consequences(&y, state_app(&copy, app));
    if (r == 0) r = predict_outcome(&copy, &e, app, &why);
    if (r == 0) {
        y.after = state_app(&copy, app);
        r = list_changes(&y, &s->state);
    }
    if (r == 0 && y.after && y.m.n_changes && request->preflight)
        preflight_check_and_respond(s, stream, &copy, y.after, &y.m);
    else if (r == 0)
        bus_respond_pb(stream, &y.m.base);
    else
        bus_fail(stream, r, "%s", r == -ENOMEM ? "out of memory" : why.text);
    arena_fini(&y.d.arena);
    state_fini(&copy);
    if (tenant_of(app).set) charge_rate_limit(&s->dry_runs, app, began_ns);
}
