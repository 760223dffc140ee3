// SPDX-License-Identifier: Apache-2.0
#include "images.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/state_version.h"
#include "proto/model/tenant_image.h"
#include "proto/validate/check.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

enum { ROW_BYTES = 4096, NAME_BYTES_MAX = 1024 };

const Orlop__ImageName *images_find(const struct state *s, const char *full) {
    return map_get(&s->images, full);
}

const Orlop__ImageName *images_next(const struct state *s, size_t *pos) {
    return rows_next(&s->images, pos);
}

static int check_image_name(const Orlop__ImageName *m, struct err *why) {
    char hex[IMAGE_HEX_MAX];
    if (!*m->name || strlen(m->name) > NAME_BYTES_MAX || !check_is_name(m->node, CHECK_NAME_MAX) ||
        m->origin > ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY)
        return err_say(why, -EINVAL, "the name of an image is damaged");
    return *m->digest ? image_digest_parse(m->digest, hex, why) : 0;
}

/* Such a name is never evicted, because the tenant could not use its image without it. */
static bool is_tenant_image_name(const struct state *s, const char *name) {
    return s->rules >= RULES_TENANT_IMAGES && image_name_is_of_tenant(name);
}

static void evict_oldest_name(struct state *s) {
    const char *name;
    for (size_t i = 0; map_next(&s->images, &i, &name, NULL);) {
        if (is_tenant_image_name(s, name)) continue;
        row_free(map_del(&s->images, name));
        return;
    }
}

int images_store_name(struct state *s, const Orlop__ImageName *m, struct err *why) {
    void *row;
    int r = check_image_name(m, why);
    if (!r) r = row_new(&m->base, ROW_BYTES, "the name of an image", &row, why);
    if (r < 0) return r;
    row_free(map_del(&s->images, m->name)); /* reinserting makes it the newest entry */
    if (!*m->digest && is_tenant_image_name(s, m->name)) {
        row_free(row);
        return 0;
    }
    if (map_len(&s->images) >= STATE_IMAGES_MAX) evict_oldest_name(s);
    if (map_set(&s->images, m->name, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

int images_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->images = rows_list(a, &s->images, &out->n_images);
    out->tenant_tags = rows_list(a, &s->tenant_tags, &out->n_tenant_tags);
    return out->images && out->tenant_tags ? 0 : -ENOMEM;
}

void images_fini(struct state *s) {
    rows_fini(&s->images, row_free);
    rows_fini(&s->tenant_tags, row_free);
}

const Orlop__ImageName *images_find_imported(const struct state *s, const char *image,
                                             const char *digest) {
    auto_free char *name = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(image, &name, hex, NULL) < 0) return NULL;
    const Orlop__ImageName *m = images_find(s, name);
    return m && m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE &&
                   (!digest || str_eq(m->digest, digest))
               ? m
               : NULL;
}

static bool has_unnamed_build(const struct state *s, const Orlop__App *app, const char *digest) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        if (str_eq(def->image_digest, digest) &&
            image_name_is_default(def->image, app->name, def->name) &&
            images_find_imported(s, def->image, NULL))
            return true;
    }
    return false;
}

bool images_is_unnamed_build(const struct state *s, const char *digest) {
    const struct spec *p;
    void *app;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);)
        for (size_t k = 0; (p = app_history_at(app, k)); k++)
            if (has_unnamed_build(s, p->app, digest)) return true;
    return false;
}

const Orlop__ImageName *images_of_tenant(const struct state *s, const char *tenant,
                                         const char *image) {
    auto_free char *stored = tenant_image_stored_name(tenant, image);
    return stored && is_tenant_image_name(s, stored) ? images_find(s, stored) : NULL;
}

int images_check_tenant_removal(const struct state *s, const char *tenant, struct err *why) {
    const Orlop__ImageName *m;
    for (size_t i = 0; (m = images_next(s, &i));) {
        if (!is_tenant_image_name(s, m->name) || !tenant_image_is_of(m->name, tenant)) continue;
        auto_free char *own = tenant_image_name_from_stored(m->name);
        return own ? state_tenant_in_use(why, tenant, "images", "image rm", own) : -ENOMEM;
    }
    return 0;
}

static bool are_all_imported(const struct state *s, const Orlop__Service *d) {
    bool all = images_find_imported(s, d->image, d->image_digest) != NULL;
    for (size_t i = 0; all && i < d->n_mounts; i++)
        all = !*d->mounts[i]->image_digest ||
              images_find_imported(s, d->mounts[i]->source, d->mounts[i]->image_digest);
    return all;
}

uint64_t images_tenant_quota_bytes(const struct state *s, const Orlop__Tenant *tenant,
                                   const Orlop__Service *d) {
    if (!tenant || are_all_imported(s, d)) return 0;
    return tenant->disk_bytes ? tenant->disk_bytes : UINT64_MAX;
}

/* --- images in app revisions ------------------------------------------------------------------ */

static bool image_expands_to(const char *image, const char *full) {
    auto_free char *name = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(image, &name, hex, NULL) == 0 && !*hex && str_eq(name, full);
}

static const char *find_digest_in_revision(const struct spec *p, const char *full) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        if (*d->image_digest && image_expands_to(d->image, full)) return d->image_digest;
        for (size_t k = 0; k < d->n_mounts; k++)
            if (*d->mounts[k]->image_digest && image_expands_to(d->mounts[k]->source, full))
                return d->mounts[k]->image_digest;
    }
    return NULL;
}

const char *images_newest_deployed_digest(const struct state *s, const char *full) {
    const char *newest = NULL;
    int64_t newest_ms = INT64_MIN;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        const char *digest = *a->spec->app->tenant || a->updated_ms < newest_ms
                                 ? NULL
                                 : find_digest_in_revision(a->spec, full);
        if (!digest) continue;
        newest = digest;
        newest_ms = a->updated_ms;
    }
    return newest;
}

bool images_used_by_tenants(const struct state *s, const char *full) {
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        if (*a->spec->app->tenant && find_digest_in_revision(a->spec, full)) return true;
    }
    return false;
}

static int add_service_digests(const Orlop__Service *d, struct map *ret) {
    int r = map_set(ret, d->image_digest, d->image_digest);
    /* Access is only checked for image mounts. */
    for (size_t i = 0; i < d->n_mounts && !r; i++)
        if (d->mounts[i]->kind == ORLOP__MOUNT__KIND__IMAGE)
            r = map_set(ret, d->mounts[i]->image_digest, d->mounts[i]->image_digest);
    return r;
}

static int add_digests(const Orlop__App *app, struct map *ret) {
    int r = 0;
    for (size_t i = 0; i < app->n_services && !r; i++)
        r = add_service_digests(app->services[i], ret);
    return r;
}

int images_collect_container_digests(const struct state *s, struct map *ret) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (rule_is_container(s, t)) r = add_service_digests(t->def->def, ret);
    }
    return r;
}

/* A job, a service without replicas and either side of an update may have no container yet. */
static int add_future_container_digests(const struct service *svc, struct map *ret) {
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    const struct spec_service *accepted = state_def_in(release_accepted_spec_of(svc), svc);
    bool is_stopped = svc->n_resting && !rule_active(svc);
    if (svc->oneoff || !rule_wanted(svc) || is_stopped) return 0;
    int r = newest ? add_service_digests(newest->def, ret) : 0;
    return !r && accepted ? add_service_digests(accepted->def, ret) : r;
}

int images_collect_required_digests(const struct state *s, struct map *ret) {
    void *app, *svc;
    int r = images_collect_container_digests(s, ret);
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &app);)
        for (size_t k = 0; !r && map_next(&((struct app *) app)->services, &k, NULL, &svc);)
            r = add_future_container_digests(svc, ret);
    return r < 0 ? r : images_collect_snapshot_digests(s, ret);
}

int images_collect_app_digests(const struct app *a, struct map *ret) {
    int r = a->spec ? add_digests(a->spec->app, ret) : 0;
    for (size_t k = 0; k < a->n_history && !r; k++) r = add_digests(a->history[k]->app, ret);
    return r;
}

int images_collect_snapshot_digests(const struct state *s, struct map *ret) {
    return STATE_FEATURES_CALL(list_saved_apps, s, add_digests, ret);
}
