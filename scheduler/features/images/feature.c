// SPDX-License-Identifier: Apache-2.0
/* The images feature: image methods, distribution and garbage collection. */

#include <errno.h>

#include "copy_status.h"
#include "deployer_images.h"
#include "distribute.h"
#include "handlers.h"
#include "image_access.h"
#include "image_prefetch.h"
#include "leader.h"
#include "node_gc.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/why.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "state/images.h"

/* Whether a replica is still fetching its image, or may have failed to. */
static bool lacks_image(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (rule_current(t) && rule_newest(svc->app->state, svc, t->slot) == t &&
            (t->status.state == ORLOP__TASK_STATE__PREPARING ||
             t->status.state == ORLOP__TASK_STATE__REJECTED))
            return true;
    }
    return false;
}

/* Whether the image of DEF was imported on a node that is down. Such an image may not exist in any
 * registry. */
static bool is_import_node_down(const struct describe *d, const Orlop__Service *def,
                                char text[static ERR_TEXT_MAX]) {
    const Orlop__ImageName *m = images_find_imported(d->s, def->image, def->image_digest);
    const struct node *n = m ? state_node(d->s, m->node) : NULL;
    if (!n || n->up) return false;
    snprintf(text, ERR_TEXT_MAX,
             "its image was built or imported on %s, which is down; build it again, or run `orlop "
             "image import FILE %s` on another node",
             n->name, def->image);
    return true;
}

/* Whether a failure pauses or reverts the update. If not, the status must report it, or `up` would wait forever. */
static bool update_stops_on_failure(const struct service *svc) {
    return update_next(svc, &(struct update_count){.failed = rule_active(svc), .left = true}) !=
           svc->update.phase;
}

static int add_image_status(struct describe *d, const struct service *svc,
                            Orlop__ServiceStatus *out) {
    char text[ERR_TEXT_MAX];
    const struct spec_service *wanted = rule_wanted(svc);
    if (!d->sched || !wanted) return 0;
    const struct err *fetch = image_prefetch_status(d->sched, svc);
    if (fetch) snprintf(text, sizeof text, "%s", fetch->text);
    if (fetch && out->outdated) {
        out->detail = arena_strdup(&d->arena, fetch->text);
        out->failed |= fetch->code != -EINPROGRESS && !update_stops_on_failure(svc);
    }
    if (!fetch && !(lacks_image(svc) && is_import_node_down(d, wanted->def, text)) &&
        !copy_status_warn(d->sched, svc, wanted->def->image_digest, text))
        return 0;
    out->notes[out->n_notes] = arena_strdup(&d->arena, text);
    return out->notes[out->n_notes++] ? 0 : -ENOMEM;
}

/* A job has no status of its own to which add_image_status() could add. */
static void explain_job_image(struct why *w, const struct service *svc) {
    char text[ERR_TEXT_MAX];
    const struct spec_service *job = svc->oneoff ? NULL : release_job_def(svc);
    if (job && w->d.sched && copy_status_warn(w->d.sched, svc, job->def->image_digest, text))
        why_printf(w, "%s: %s", svc->name, text);
}

static int set_task_image_quota(const struct task *t, struct arena *, Orlop__TaskSpec *out) {
    const struct state *s = t->service->app->state;
    out->image_bytes =
        images_tenant_quota_bytes(s, state_tenant(s, t->spec->app->tenant), t->def->def);
    return 0;
}

static void init_images_feature(struct sched *s) {
    images_leader(s)->copies.sched = s;
    list_init(&images_leader(s)->searches);
    list_init(&images_leader(s)->proposed_tags);
}

static void tick_images(struct sched *s, bool) {
    image_copies_tick(&images_leader(s)->copies);
}

static void stop_images_feature(struct sched *s) {
    image_copies_clear(&images_leader(s)->copies);
    image_access_clear_tags(s);
    image_prefetch_clear(s);
    distribute_close(s);
}

const struct feature images_feature = {
    .methods = images_methods,
    .data_size = sizeof(struct images_leader),
    .start = init_images_feature,
    .tick = tick_images,
    .stop = stop_images_feature,
    .fini = image_access_fini,
    .check_images = image_prefetch_check,
    .image_status = image_prefetch_status,
    .collect_garbage = node_gc_start,
    .admit_deployer_images = deployer_images_check,
    .admit_deployer_pull = deployer_images_check_pull,
    .has_image_name = deployer_images_has_name,
    .list_base_images = deployer_images_list_bases,
    .admit_images = image_access_check,
    .drain_copies = copy_status_count_drain_copies,
    .list_only_on = copy_status_list_only_on,
    .cluster_problems = copy_status_report_missing,
    .service_status = add_image_status,
    .why_service = explain_job_image,
    .view_task = set_task_image_quota,
};
