// SPDX-License-Identifier: Apache-2.0
#include "images.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant_image.h"
#include "proto/validate/check.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/spec.h"
#include "scheduler/state/state_feature.h"

enum { ROW_BYTES = 4096, NAME_BYTES_MAX = 1024 };

const Orlop__ImageName *images_find(const struct state *s, const char *full) {
    return map_get(&s->images, full);
}

const Orlop__ImageName *images_next(const struct state *s, size_t *pos) {
    return map_next_value(&s->images, pos);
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

/* With one tag for each commit, such removals would fill the table and evict the names that are in use. */
static bool has_expired(const struct state *s, const Orlop__ImageName *removal) {
    return s->rules >= RULES_EXPIRED_TAGS && removal->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY;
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
    if (!*m->digest && (is_tenant_image_name(s, m->name) || has_expired(s, m))) {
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
    out->local_images = rows_list(a, &s->local_images, &out->n_local_images);
    return out->images && out->tenant_tags && out->local_images ? 0 : -ENOMEM;
}

void images_fini(struct state *s) {
    rows_fini(&s->images, row_free);
    rows_fini(&s->tenant_tags, row_free);
    rows_fini(&s->local_images, row_free);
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

bool images_app_uses(const Orlop__App *app, const char *digest) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        if (str_eq(d->image_digest, digest)) return true;
        for (size_t k = 0; k < d->n_mounts; k++)
            if (str_eq(d->mounts[k]->image_digest, digest)) return true;
    }
    return false;
}

bool images_name_expands_to(const char *image, const char *full) {
    auto_free char *name = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(image, &name, hex, NULL) == 0 && !*hex && str_eq(name, full);
}

static const char *find_digest_in_revision(const struct spec *p, const char *full) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        if (*d->image_digest && images_name_expands_to(d->image, full)) return d->image_digest;
        for (size_t k = 0; k < d->n_mounts; k++)
            if (*d->mounts[k]->image_digest && images_name_expands_to(d->mounts[k]->source, full))
                return d->mounts[k]->image_digest;
    }
    return NULL;
}

const char *images_newest_deployed_digest(const struct state *s, const char *full) {
    const char *newest = NULL;
    int64_t newest_ms = INT64_MIN;
    map_each (const struct app, a, &s->apps) {
        /* A deployer can pin any image under any name. */
        const bool is_trusted = !*a->spec->app->tenant && !a->spec->restricted;
        const char *digest = !is_trusted || a->updated_ms < newest_ms
                                 ? NULL
                                 : find_digest_in_revision(a->spec, full);
        if (!digest) continue;
        newest = digest;
        newest_ms = a->updated_ms;
    }
    return newest;
}

bool images_used_by_tenants(const struct state *s, const char *full) {
    map_each (const struct app, a, &s->apps)
        if (*a->spec->app->tenant && find_digest_in_revision(a->spec, full)) return true;
    return false;
}
