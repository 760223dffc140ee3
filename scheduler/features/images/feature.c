// SPDX-License-Identifier: Apache-2.0
/* The images feature: image and volume methods, image distribution and garbage collection. */

#include "feature.h"
#include "distribute.h"
#include "image_access.h"
#include "node_gc.h"
#include "scheduler/api/describe.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "state/images.h"

/* A replica is still to get its image, or could not. */
static bool lacks_image(const struct service *svc) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_current(t) && rule_newest(svc->app->state, svc, t->slot) == t &&
            (t->status.state == ORLOP__TASK_STATE__PREPARING ||
             t->status.state == ORLOP__TASK_STATE__REJECTED))
            return true;
    }
    return false;
}

/* The image of DEF came as a file to a node that is down: no registry need have it. */
static bool is_image_away(const struct describe *d, const Orlop__Service *def,
                          char text[static ERR_TEXT_MAX]) {
    const Orlop__ImageName *m = images_given(d->s, def->image, def->image_digest);
    const struct node *n = m ? state_node(d->s, m->node) : NULL;
    if (!n || n->up) return false;
    snprintf(text, ERR_TEXT_MAX,
             "its image was imported on %s, which is down; run `orlop image import FILE %s` on "
             "another node",
             n->name, def->image);
    return true;
}

static int note_image(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out) {
    char text[ERR_TEXT_MAX];
    const struct spec_service *wanted = rule_wanted(svc);
    if (!d->cluster || !wanted) return 0;
    if (!cluster_lacks_copy(d->cluster, svc, wanted->def->image_digest, text) &&
        !(lacks_image(svc) && is_image_away(d, wanted->def, text)))
        return 0;
    out->notes[out->n_notes] = arena_strdup(&d->arena, text);
    return out->notes[out->n_notes++] ? 0 : -ENOMEM;
}

static void view_task(const struct task *t, Orlop__TaskSpec *out) {
    const struct state *s = t->service->app->state;
    out->image_bytes = images_share_bytes(s, state_tenant(s, t->spec->app->tenant), t->def->def);
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__TASK_USAGE, .handler = api__task_usage},
    {ORLOP__METHOD__IMAGE_IMPORT, .handler = api__image_import},
    {ORLOP__METHOD__IMAGE_LIST, .handler = api__image_list},
    {ORLOP__METHOD__IMAGE_INSPECT, .handler = api__image_inspect},
    {ORLOP__METHOD__IMAGE_REMOVE, .handler = api__image_remove},
    {ORLOP__METHOD__IMAGE_RESOLVE, .handler = api__image_resolve},
    {ORLOP__METHOD__IMAGE_PULL, .handler = api__image_pull},
    {ORLOP__METHOD__IMAGE_PUSH, .handler = api__image_push},
    {ORLOP__METHOD__REGISTRY_LOGIN, .handler = api__registry_login},
    {ORLOP__METHOD__IMAGE_TAG, .handler = api__image_tag},
    {ORLOP__METHOD__IMAGE_SAVE, .handler = api__image_save},
    {ORLOP__METHOD__IMAGE_PRUNE, .handler = api__image_prune},
    {ORLOP__METHOD__IMAGE_USAGE, .handler = api__image_usage},
    {ORLOP__METHOD__VOLUME_CREATE, .handler = api__volume_create},
    {ORLOP__METHOD__VOLUME_LIST, .handler = api__volume_list},
    {ORLOP__METHOD__VOLUME_REMOVE, .handler = api__volume_remove},
    {ORLOP__METHOD__IMAGE_FETCH, .handler = cluster_fetch_image},
    {ORLOP__IMAGES_METHOD__IMAGE_SOURCE, .handler = distribute_request},
    {0},
};

const struct feature images_feature = {
    .methods = methods,
    .fini = image_access_fini,
    .disk_pressure = node_gc_start,
    .admit_images = image_access_check,
    .service_status = note_image,
    .view_task = view_task,
};
