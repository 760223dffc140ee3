// SPDX-License-Identifier: Apache-2.0
/* Data that a write deletes or leaves behind, and writers that it adds. */
#include <stdio.h>

#include "proto/model/data_mount.h"
#include "proto/model/revision.h"
#include "proto/model/template.h"
#include "rules.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"

enum { REMEDY_MAX = 600, FULL_VOLUME_MAX = TENANT_FULL_MAX + TEMPLATE_VOLUME_MAX };

static const char *noun_of(const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__VOLUME ? "volume" : "host path";
}

static const char *qualify_volume(const Orlop__App *app, const Orlop__Volume *v,
                                  char buf[static FULL_VOLUME_MAX]) {
    snprintf(buf, FULL_VOLUME_MAX, "%s%s%s", app->tenant, *app->tenant ? "@" : "",
             tenant_bare(v->name));
    return buf;
}

/* --- data that stays behind ------------------------------------------------------------------ */

static void describe_how_to_keep(const Orlop__Mount *m, const char *name,
                                 char remedy[static REMEDY_MAX]) {
    if (m->of_checkout)
        snprintf(remedy, REMEDY_MAX,
                 "deploy through the app's Git source, or mount {type: volume, source: %.64s, "
                 "target: %.200s, volume: {subpath: %.200s}}",
                 m->source, m->target, m->subpath);
    else if (m->kind == ORLOP__MOUNT__KIND__VOLUME)
        snprintf(remedy, REMEDY_MAX, "to keep the data, mount a volume with `name: %.255s`", name);
    else
        snprintf(remedy, REMEDY_MAX, "to keep the data, mount %.400s", name);
}

/* A mount that the manifest no longer has is what its author asked for. Other data at the same path usually is not. */
static void compare_mount(const struct manifest_change *c, const Orlop__Service *next,
                          const Orlop__Mount *m) {
    char remedy[REMEDY_MAX];
    const char *name = data_mount_name(c->before->app, m);
    const Orlop__Mount *successor = data_mount_at(next, m->target);
    if (!successor || !data_mount_holds_data(next, successor)) {
        consequence_add(c->list, CONSEQUENCE_NOTICE, next->name, NULL,
                        "%s no longer mounts %s %.200s, which keeps its data", next->name,
                        noun_of(m), name);
        return;
    }

    describe_how_to_keep(m, name, remedy);
    consequence_add(
        c->list, CONSEQUENCE_DATA_LOSS, next->name, c->cause == SPEC_DEPLOY ? remedy : NULL,
        "%s leaves its data behind in %s %.200s, and gets %s %.200s at %.100s", next->name,
        noun_of(m), name, noun_of(successor), data_mount_name(c->after, successor), m->target);
}

/* Correcting the mounts of a service that has never worked leaves nothing behind. */
static bool has_been_ready(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->ready_ms) return true;
    return svc->has_worked;
}

void consequences__moved_data(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *now = spec_find(c->before, next->name);
    const struct service *svc = map_get(&c->app->services, next->name);
    if (!now || !svc || !has_been_ready(svc)) return;

    for (size_t i = 0; i < now->def->n_mounts; i++) {
        const Orlop__Mount *m = now->def->mounts[i];
        const bool has_written = data_mount_holds_data(now->def, m) && !m->read_only &&
                                 (*m->source || release_has_data_in_containers(svc));
        if (has_written && !data_mount_stays(c->before->app, m, c->after, next))
            compare_mount(c, next, m);
    }
}

/* A name with a template may stand for any volume. */
static bool may_declare_volume(const Orlop__App *app, const char *volume) {
    for (size_t i = 0; i < app->n_volumes; i++) {
        const char *name = tenant_bare(app->volumes[i]->name);
        if (str_eq(name, tenant_bare(volume)) || template_has(name, TEMPLATE_TASK_SLOT))
            return true;
    }
    return false;
}

static const Orlop__Mount *find_mount_of_new_volume(const struct manifest_change *c,
                                                    const Orlop__Service *def) {
    char full[FULL_VOLUME_MAX];
    for (size_t i = 0; def && i < def->n_mounts; i++) {
        const Orlop__Volume *v = data_mount_volume(c->after, def->mounts[i]);
        if (!v || v->external || v->n_options || def->mounts[i]->read_only) continue;
        if (!locality_node(c->state, qualify_volume(c->after, v, full))) return def->mounts[i];
    }
    return NULL;
}

/* The records of such an app name a service of each volume, but not its path. */
void consequences__volumes_of_removed_app(const struct manifest_change *c, const char *app) {
    char remedy[REMEDY_MAX];
    map_each (const Orlop__DataEntry, e, &c->state->data_records) {
        if (e->kind != DATA_KIND(VOLUME) || !str_eq(e->app, app) ||
            !locality_node(c->state, e->name))
            continue;
        if (may_declare_volume(c->after, e->name) || volname_user(c->state, e->name, NULL))
            continue;

        const Orlop__Mount *m =
            find_mount_of_new_volume(c, revisions_find_service(c->after, e->service));
        if (!m) continue;
        describe_how_to_keep(&(Orlop__Mount){.kind = ORLOP__MOUNT__KIND__VOLUME},
                             tenant_bare(e->name), remedy);
        consequence_add(
            c->list, CONSEQUENCE_DATA_LOSS, e->service, remedy,
            "%s leaves its data behind in volume %.200s, and gets volume %.200s at %.100s",
            e->service, tenant_bare(e->name), data_mount_name(c->after, m), m->target);
    }
}

void consequences__scaling_to_zero(const struct service *svc, struct consequences *list) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->forget || !unsaved_data_kinds_of_task(t, true)) continue;
        consequence_add(
            list, CONSEQUENCE_DATA_LOSS, svc->name,
            "`orlop stop` keeps the containers, and a named volume keeps the data",
            "%s has data in its containers, and would start empty after they are removed; "
            "only a snapshot keeps that data",
            svc->name);
        return;
    }
}

void consequences__removed_container(const struct task *t, struct consequences *list) {
    char name[STATE_NAME_MAX];
    if (t->forget || !unsaved_would_be_lost(t)) return;
    state_task_name(t, name);
    consequence_add(list, CONSEQUENCE_DATA_LOSS, name,
                    "save it with `orlop cp`, or delete it with -v",
                    "this deletes the %s of %s without a snapshot, because it is a one-off "
                    "container",
                    t->status.anonymous ? "anonymous volumes" : "micro-VM disk", name);
}

/* --- nodes ----------------------------------------------------------------------------------- */

static void report_what_stays(const struct node *n, struct consequences *list) {
    char text[DATA_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    if (data_list(n->state, (struct data_filter){.node = n->name}, &data) < 0)
        list->arena->exhausted = true;
    if (!data.n) return;

    char more[48] = "";
    if (data.n > 1) snprintf(more, sizeof more, " and %zu more", data.n - 1);
    consequence_add(list, CONSEQUENCE_NOTICE, n->name,
                    "`orlop data ls` lists the data, and `orlop move` moves it",
                    "a drain moves no data, so node %s keeps %s%s", n->name,
                    data_describe(data.v[0], text), more);
}

void consequences__node_leaves(const struct node *n, bool is_removed, struct consequences *list) {
    auto_strv struct strv only_here = {0};
    if (n && !is_removed) report_what_stays(n, list);
    if (n && is_removed && only_copy_list(n, &only_here) < 0) list->arena->exhausted = true;
    for (size_t i = 0; i < only_here.n; i++)
        consequence_add(list, CONSEQUENCE_DATA_LOSS, n->name, NULL,
                        "node %s has the only copy of %s", n->name, only_here.v[i]);
}

/* --- writers --------------------------------------------------------------------------------- */

/* Volumes with driver options, such as NFS, are meant to be shared, and the app's own code usually mounts its sources. */
static bool is_for_one_writer(const Orlop__App *app, const Orlop__Service *def,
                              const Orlop__Mount *m) {
    if (m->read_only || !*m->source || !data_mount_holds_data(def, m)) return false;
    if (m->kind == ORLOP__MOUNT__KIND__BIND) return !release_is_own_code(app, def);

    const Orlop__Volume *v = data_mount_volume(app, m);
    return v && !v->n_options && !template_has(v->name, TEMPLATE_TASK_SLOT);
}

static bool is_shared_already(const struct service *svc, const Orlop__App *app,
                              const Orlop__Mount *m) {
    const struct spec_service *now = svc ? spec_find(svc->app->spec, svc->name) : NULL;
    return now && now->def->replicas > 1 && data_mount_stays(app, m, now->app, now->def);
}

/* Without an origin, the manifest itself is the declaration. */
static bool declares_several_writers(const Orlop__Service *def) {
    if (def->autoscale || (def->update && def->update->start_first)) return true;
    return def->origin ? def->origin->replicas > 1 : def->replicas > 1;
}

void consequences__writers(const struct service *svc, const Orlop__App *manifest,
                           const Orlop__Service *next, uint32_t replicas,
                           struct consequences *list) {
    char remedy[REMEDY_MAX];
    if (replicas < 2 || next->mode != ORLOP__SERVICE__MODE__REPLICATED) return;

    const bool is_declared = declares_several_writers(next);
    for (size_t i = 0; i < next->n_mounts; i++) {
        const Orlop__Mount *m = next->mounts[i];
        const bool is_volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        if (!is_for_one_writer(manifest, next, m) || is_shared_already(svc, manifest, m)) continue;
        if (is_declared && !is_volume) continue;

        snprintf(remedy, sizeof remedy,
                 "%sa database needs a volume for each replica, such as "
                 "'%.100s-{{.Task.Slot}}:%.200s'",
                 is_declared ? "" : "for shared files, set `deploy.replicas` in the Compose file; ",
                 is_volume ? m->source : "data", m->target);
        consequence_add(list, is_declared ? CONSEQUENCE_NOTICE : CONSEQUENCE_SECOND_WRITER,
                        next->name, remedy, "all replicas of %s write to the %s %.300s", next->name,
                        noun_of(m), m->source);
    }
}

static bool writes_to_volume(const Orlop__App *app, const Orlop__Volume *v) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (m->kind == ORLOP__MOUNT__KIND__VOLUME && !m->read_only && str_eq(m->source, v->key))
                return true;
        }
    }
    return false;
}

/* A second project from the same Compose file gets the same volume if the file gives it a `name`. */
void consequences__volumes_of_other_apps(const struct manifest_change *c) {
    const Orlop__App *app = c->after;
    char full[FULL_VOLUME_MAX];
    for (size_t i = 0; i < app->n_volumes; i++) {
        const Orlop__Volume *v = app->volumes[i];
        const char *name = tenant_bare(v->name);
        const bool has_own_prefix = str_starts(name, app->name) && name[strlen(app->name)] == '_';
        qualify_volume(app, v, full);
        if (v->external || has_own_prefix || (c->before && volname_is_in_spec(c->before, full)))
            continue;

        const struct app *other = volname_user(c->state, full, c->app);
        if (!other || other->removing || !writes_to_volume(app, v)) continue;
        consequence_add(c->list, CONSEQUENCE_SECOND_WRITER, name,
                        "give it another `name`, or declare it `external: true` if both apps "
                        "shall have the same data",
                        "app %.64s also uses volume %.255s", tenant_bare(other->name), name);
    }
}
