// SPDX-License-Identifier: Apache-2.0
#include "pipeline.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/compose/pre_start.h"
#include "cli/operations/build/build_service.h"
#include "image_volumes.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "route_ports.h"
#include "up.h"

/* The image of a service or of one of its mounts. */
struct image_use {
    Orlop__Service *service;
    bool is_mount;
    size_t mount;
    const char *image, **digest;
    struct compose_pull policy;
    unsigned sources;
    bool uncertain;
};

typedef bool stage_fn(struct pipeline *p);
static stage_fn start_resolving_image, try_next_source, inspect_next_service;

static bool set_next_stage(struct pipeline *p, stage_fn *next) {
    p->resume = next;
    return false;
}

static bool yield_step(struct pipeline *p, enum pipeline_step step, stage_fn *next) {
    p->step = step;
    p->resume = next;
    p->response = NULL;
    return true;
}

static bool finish(struct pipeline *p) {
    return yield_step(p, PIPELINE_DONE, finish);
}

static bool fail_too_large(struct pipeline *p) {
    (void) err_say(&p->error, -E2BIG, "the app is too large");
    return yield_step(p, PIPELINE_FAILED, finish);
}

static bool request_image(struct pipeline *p, uint32_t method, const char *name, stage_fn *next) {
    orlop__image_ref__init(&p->ref);
    p->ref.name = name;
    p->ref.deployer_of = p->app->name;
    p->ref.known = method == ORLOP__METHOD__IMAGE_RESOLVE;
    if (method == ORLOP__METHOD__IMAGE_RESOLVE) p->ref.for_app = p->app->name;
    p->method = method;
    p->request = &p->ref.base;
    p->response_type = &orlop__image_info__descriptor;
    p->error = (struct err){0};
    return yield_step(p, PIPELINE_REQUEST, next);
}

static bool request_failed(const struct pipeline *p) {
    return !p->response && p->error.code != -ENOENT;
}

/* ---- ports and volumes ---- */

bool pipeline_needs_image_config(const struct pipeline *p) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *s = p->app->services[i];
        if (str_eq(s->image, p->image) && (p->lenders[i].lends || route_ports_need_image(s)))
            return true;
    }
    return false;
}

static bool on_inspected(struct pipeline *p) {
    const Orlop__ImageInfo *image = p->response;
    /* A tenant cannot inspect images. It gets a redacted config by resolving the digest. */
    if (p->method == ORLOP__METHOD__IMAGE_INSPECT && p->error.code == -EPERM)
        return request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, p->ref.name, on_inspected);
    if (image && !*image->config_json && p->method == ORLOP__METHOD__IMAGE_RESOLVE &&
        p->ref.name == p->service->image)
        return request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, image->digest, on_inspected);
    const struct err why = p->error;
    Orlop__Service *s = p->service;
    if (image) {
        p->lenders[p->inspected - 1].config_json = image->config_json;
        if (*s->image_digest) route_ports_set_from_image(s, image);
    }
    /* A dry run or --no-deps leaves images that are not pulled. */
    if (image || (why.code == -ENOENT && !*s->image_digest))
        return set_next_stage(p, inspect_next_service);
    p->error = (struct err){0};
    if (p->lenders[p->inspected - 1].lends) {
        (void) err_say(&p->error, why.code,
                       "volumes_from %s: cannot read the volumes of image '%s': %s", s->name,
                       s->image, why.text);
        return yield_step(p, PIPELINE_VOLUMES_UNKNOWN, inspect_next_service);
    }
    (void) err_say(&p->error, why.code, ROUTE_PORTS_UNKNOWN);
    return yield_step(p, PIPELINE_WARNING, inspect_next_service);
}

static bool inspect_next_service(struct pipeline *p) {
    while (p->inspected < p->app->n_services) {
        Orlop__Service *s = p->service = p->app->services[p->inspected++];
        bool needs_ports = *s->image_digest && route_ports_need_image(s);
        if (!needs_ports && !p->lenders[p->inspected - 1].lends) continue;
        snprintf(p->path, sizeof p->path, "services.%s", s->name);
        return request_image(p, ORLOP__METHOD__IMAGE_INSPECT,
                             *s->image_digest ? s->image_digest : s->image, on_inspected);
    }
    p->image = NULL;
    p->error = (struct err){0};
    if (image_volumes_apply_volumes_from(p->project, p->app, p->lenders, p->arena, &p->error) < 0)
        return yield_step(p, PIPELINE_FAILED, finish);
    return finish(p);
}

/* ---- one image ---- */

static bool next_image(struct pipeline *p) {
    p->use++;
    return set_next_stage(p, start_resolving_image);
}

static bool pin_image_digest(struct pipeline *p, const char *digest) {
    struct image_use *u = &p->uses[p->use];
    *u->digest = digest;
    if (!p->provisional) return next_image(p);
    u->uncertain = true;
    return yield_step(p, u->sources == SOURCE_BUILD ? PIPELINE_WOULD_BUILD : PIPELINE_UNCHECKED,
                      next_image);
}

static const char *digest_in_service(const Orlop__Service *s, const char *image) {
    if (str_eq(s->image, image)) return s->image_digest;
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__IMAGE && str_eq(s->mounts[i]->source, image))
            return s->mounts[i]->image_digest;
    return "";
}

/* The app whose Compose file built M, or "". */
static const char *app_that_built_image(const Orlop__ImageInfo *m) {
    for (size_t i = 0; i < m->n_labels; i++)
        if (str_starts(m->labels[i], BUILD_APP_LABEL))
            return m->labels[i] + strlen(BUILD_APP_LABEL);
    return "";
}

/* An image that has lost its tag counts as pulled, so only its label identifies the other app's previous build. */
static bool on_deployed_image(struct pipeline *p) {
    const Orlop__ImageInfo *m = p->response;
    if (m && m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY &&
        !(p->foreign && str_eq(app_that_built_image(m), p->foreign_builder)))
        return pin_image_digest(p, m->digest);
    return set_next_stage(p, try_next_source);
}

/* A tenant's tag may be unknown, and another app's build takes a tag away. In both cases only the
 * deployed revision records which image the app pulled. */
static bool find_deployed_image(struct pipeline *p) {
    const Orlop__App *app = p->deployed;
    if (!app || (!*app->tenant && !p->foreign)) return set_next_stage(p, try_next_source);
    const Orlop__Service *own = up_find_service(app, p->service->name, strlen(p->service->name));
    const char *digest = own ? digest_in_service(own, p->image) : "";
    for (size_t i = 0; !*digest && i < app->n_services; i++)
        digest = digest_in_service(app->services[i], p->image);
    if (p->foreign && str_eq(p->foreign, digest)) return pin_image_digest(p, p->foreign);
    if (!*digest || strchr(p->image, '@')) return set_next_stage(p, try_next_source);
    auto_free char *name = need(mem_printf("%s@%s", p->image, digest));
    char *copy = arena_strdup(p->arena, name);
    if (!copy) return fail_too_large(p);
    return request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, copy, on_deployed_image);
}

static bool on_deployed_app(struct pipeline *p) {
    const Orlop__AppSpecAnswer *m = p->response;
    /* If access to the app is denied, the apply request fails later with a better message. */
    if (request_failed(p) && p->error.code != -EPERM) return yield_step(p, PIPELINE_FAILED, finish);
    if (m) p->deployed = m->app;
    return set_next_stage(p, find_deployed_image);
}

static bool read_deployed_app(struct pipeline *p) {
    if (p->spec.app) return set_next_stage(p, find_deployed_image);
    orlop__app_spec_request__init(&p->spec);
    p->spec.app = p->app->name;
    p->spec.as_accepted = true;
    p->method = ORLOP__METHOD__APP_SPEC;
    p->request = &p->spec.base;
    p->response_type = &orlop__app_spec_answer__descriptor;
    p->error = (struct err){0};
    return yield_step(p, PIPELINE_REQUEST, on_deployed_app);
}

static bool is_built_for_another_app(const struct pipeline *p, const Orlop__ImageInfo *m) {
    const char *builder = app_that_built_image(m);
    return m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY && *builder &&
           !str_eq(builder, p->app->name) &&
           (strchr(p->image, '/') || build_shadows_hub(m, p->image));
}

static bool is_built_by_this_project(const struct pipeline *p) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *s = p->app->services[i];
        if (str_eq(s->image, p->image) && compose_pull_of(p->project, s->name).built) return true;
    }
    return false;
}

/* Only a request to Docker Hub could tell whether the name is purely local. */
static bool warn_of_shared_build(struct pipeline *p, const Orlop__ImageInfo *m) {
    *p->uses[p->use].digest = m->digest;
    (void) err_say(
        &p->error, -EEXIST,
        "'%.100s' is another Compose file's build, not Docker Hub's image; `pull_policy: "
        "never` confirms that, and `always` pulls it",
        p->image);
    return yield_step(p, PIPELINE_WARNING, next_image);
}

static bool on_resolved(struct pipeline *p) {
    const Orlop__ImageInfo *m = p->response;
    bool may_pull = p->sources & SOURCE_PULL;
    bool asked_registry = p->ref.ask != ORLOP__IMAGE_REF__ASK__NEVER;
    if (request_failed(p) && !asked_registry) return yield_step(p, PIPELINE_FAILED, finish);
    if (m) p->lost_on = m->lost_on;
    if (m && may_pull && !p->provisional && m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY &&
        !m->remote && build_may_shadow_hub(m, p->image) && !is_built_by_this_project(p))
        return warn_of_shared_build(p, m);
    if (m && may_pull && is_built_for_another_app(p, m)) {
        p->foreign = m->digest;
        p->foreign_builder = app_that_built_image(m);
        p->sources |= SOURCE_FALLBACK;
    } else if (m && !m->remote && p->foreign) {
        *p->uses[p->use].digest = m->digest;
        (void) err_say(&p->error, -ENOENT,
                       "cannot pull '%s'; using the image that was built for another app",
                       p->image);
        return yield_step(p, PIPELINE_WARNING, next_image);
    } else if (m && (!m->remote || (may_pull && *m->lost_on &&
                                    m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY))) {
        return pin_image_digest(
            p, m->digest); /* nodes pull a lost image by digest, even if its tag has moved */
    }
    if (asked_registry || p->pull_failed) return set_next_stage(p, try_next_source);
    return read_deployed_app(p);
}

static bool request_image_resolve(struct pipeline *p) {
    return request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, p->image, on_resolved);
}

/* The user's last build may be much older than both the deployed image and the user's files. */
static bool on_present_image(struct pipeline *p) {
    if (p->error.code != -ESTALE) return on_resolved(p);
    p->sources = SOURCE_BUILD;
    return set_next_stage(p, try_next_source);
}

static bool request_present_image(struct pipeline *p) {
    (void) request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, p->image, on_present_image);
    if ((p->sources & SOURCE_BUILD) && !p->provisional) p->ref.buildable = p->image;
    return true;
}

static bool on_pulled(struct pipeline *p) {
    const Orlop__ImageInfo *m = p->response;
    p->pull_failed = !m;
    return m ? pin_image_digest(p, m->digest) : set_next_stage(p, try_next_source);
}

static bool consume_image_source_flag(struct pipeline *p, unsigned source) {
    bool had = p->sources & source;
    p->sources &= ~source;
    return had;
}

static bool on_pull_predicted(struct pipeline *p) {
    const Orlop__ImageInfo *m = p->response;
    p->pull_failed = !m;
    if (!m) return yield_step(p, PIPELINE_WARNING, try_next_source);
    if (!m->remote) *p->uses[p->use].digest = m->digest;
    return yield_step(p, PIPELINE_WOULD_PULL, next_image);
}

/* A registry query can move an existing name, so a dry run asks only about a missing or stale image. */
static bool dry_run_pull(struct pipeline *p) {
    if (p->offline) return yield_step(p, PIPELINE_WOULD_PULL, next_image);
    if (p->ref.ask == ORLOP__IMAGE_REF__ASK__STALE && !p->foreign) return on_pull_predicted(p);
    p->provisional = p->foreign != NULL;
    if (p->foreign) return pin_image_digest(p, p->foreign);
    (void) request_image(p, ORLOP__METHOD__IMAGE_RESOLVE, p->image, on_pull_predicted);
    p->ref.known = false;
    p->ref.ask = ORLOP__IMAGE_REF__ASK__MISSING;
    p->ref.platform = p->policy.platform;
    return true;
}

static bool try_next_source(struct pipeline *p) {
    if (consume_image_source_flag(p, SOURCE_FRESH)) {
        (void) request_image_resolve(p);
        if (!p->offline) p->ref.ask = ORLOP__IMAGE_REF__ASK__STALE;
        p->ref.stale_ms = p->policy.stale_ms;
        p->ref.platform = p->policy.platform;
        return true;
    }
    if (consume_image_source_flag(p, SOURCE_PRESENT)) return request_present_image(p);
    if (consume_image_source_flag(p, SOURCE_PULL))
        return p->dry_run ? dry_run_pull(p) : yield_step(p, PIPELINE_PULL, on_pulled);
    if (consume_image_source_flag(p, SOURCE_FALLBACK)) return request_image_resolve(p);
    if (consume_image_source_flag(p, SOURCE_BUILD))
        return p->dry_run ? yield_step(p, PIPELINE_WOULD_BUILD, next_image)
                          : yield_step(p, PIPELINE_BUILD, request_image_resolve);
    p->incomplete = true;
    return yield_step(p, PIPELINE_MISSING, next_image);
}

/* An earlier use whose result also holds for U, or NULL. */
static const struct image_use *find_earlier_use_of_image(const struct pipeline *p,
                                                         const struct image_use *u) {
    const Orlop__Service *owner = u->is_mount ? NULL : pre_start_image_owner(p->app, u->service);
    for (const struct image_use *o = p->uses; o < u; o++) {
        if (!str_eq(o->image, u->image) || (owner && o->service != owner)) continue;
        if (owner || (o->policy.built && !u->policy.built)) return o;
        if (**o->digest && o->sources == u->sources && u->sources != SOURCE_BUILD &&
            str_eq(o->policy.platform, u->policy.platform))
            return o;
    }
    return NULL;
}

static bool start_resolving_image(struct pipeline *p) {
    if (p->use == p->n_uses)
        return set_next_stage(p, p->incomplete ? finish : inspect_next_service);
    struct image_use *u = &p->uses[p->use];
    if (p->keep_pinned && **u->digest) return next_image(p);

    const struct image_use *shared = find_earlier_use_of_image(p, u);
    unsigned exact = SOURCE_PRESENT | (p->offline ? 0 : SOURCE_FRESH);
    p->provisional = p->dry_run && !shared && !(u->sources & exact) && !strchr(u->image, '@');
    u->uncertain = shared && shared->uncertain;
    if (shared) return pin_image_digest(p, *shared->digest);
    p->service = u->service;
    p->image = u->image;
    p->policy = u->policy;
    p->sources = u->sources;
    if (p->dry_run && !(u->sources & SOURCE_FRESH)) p->sources |= SOURCE_PRESENT;
    p->lost_on = "";
    p->foreign = NULL;
    p->pull_failed = false;
    if (u->is_mount)
        snprintf(p->path, sizeof p->path, "services.%s.volumes[%zu].source", u->service->name,
                 u->mount);
    else
        snprintf(p->path, sizeof p->path, "services.%s.%s", u->service->name,
                 u->policy.built ? "build" : "image");
    return set_next_stage(p, try_next_source);
}

/* ---- pull_policy: never ---- */

static bool forbids_pull(const struct image_use *u) {
    return u->policy.when == COMPOSE_PULL_NEVER && !(u->sources & SOURCE_PULL);
}

/* Nodes fetch images by themselves, so the manifest has to tell them the policy. */
static void mark_services_that_never_pull(struct pipeline *p) {
    for (size_t i = 0; i < p->n_uses; i++)
        if (forbids_pull(&p->uses[i])) p->uses[i].service->never_pull = true;
}

/* ---- the list of images ---- */

static void add_image_use(struct pipeline *p, struct image_use u) {
    bool named =
        !u.policy.built || !image_name_is_default(u.service->image, p->app->name, u.service->name);
    u.sources = pull_policy_sources(&u.policy, named, &p->flags);
    p->uses[p->n_uses++] = u;
}

static void add_image_mount_uses(struct pipeline *p, struct image_use u) {
    u.is_mount = true;
    u.policy.built = false;
    if (u.policy.when == COMPOSE_PULL_BUILD) u.policy.when = COMPOSE_PULL_MISSING;
    for (; u.mount < u.service->n_mounts; u.mount++) {
        Orlop__Mount *m = u.service->mounts[u.mount];
        u.image = m->source;
        u.digest = &m->image_digest;
        if (m->kind == ORLOP__MOUNT__KIND__IMAGE) add_image_use(p, u);
    }
}

static void add_service_image_uses(struct pipeline *p, bool built) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        Orlop__Service *s = p->app->services[i];
        if (p->only && p->only->n && !strv_has(p->only, s->name)) continue;
        const struct image_use u = {.service = s,
                                    .image = s->image,
                                    .digest = &s->image_digest,
                                    .policy = pre_start_pull_policy(p->project, p->app, s)};
        if (u.policy.built == built) add_image_use(p, u);
        if (!built) add_image_mount_uses(p, u);
    }
}

static bool collect_image_uses(struct pipeline *p) {
    size_t n = p->app->n_services + 1;
    p->lenders = arena_alloc(p->arena, n * sizeof *p->lenders);
    for (size_t i = 0; i < p->app->n_services; i++) n += p->app->services[i]->n_mounts;
    p->uses = arena_alloc(p->arena, n * sizeof *p->uses);
    if (!p->uses || !p->lenders) return fail_too_large(p);
    image_volumes_flag_source_services(p->project, p->app, p->lenders);
    add_service_image_uses(p, true); /* first, because other services may use their images */
    add_service_image_uses(p, false);
    mark_services_that_never_pull(p);
    return set_next_stage(p, start_resolving_image);
}

void pipeline_list_uncertain_services(const struct pipeline *p, struct strv *ret) {
    for (size_t i = 0; i < p->n_uses; i++)
        if (p->uses[i].uncertain) ensure(strv_add(ret, p->uses[i].service->name) == 0);
}

enum pipeline_step pipeline_next(struct pipeline *p) {
    if (!p->resume) p->resume = collect_image_uses;
    while (!p->resume(p)) continue;
    return p->step;
}
