// SPDX-License-Identifier: Apache-2.0
#include "image_holders.h"

#include "images.h"
#include "proto/base/str.h"
#include "sandbox.pb-c.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"
#include "tag_choice.h"

struct holder_walk {
    unsigned kinds;
    image_holder_visitor *visit;
    void *ctx;
    int result;
};

static bool wants(const struct holder_walk *w, unsigned kinds) {
    return !w->result && (w->kinds & kinds);
}

/* --- the images of a definition --- */

static void visit_image(struct holder_walk *w, struct image_holder *h, const char *image,
                        const char *digest) {
    h->image = image;
    h->digest = digest;
    if (*digest && wants(w, h->kind)) w->result = w->visit(w->ctx, h);
}

static void visit_service(struct holder_walk *w, struct image_holder h) {
    visit_image(w, &h, h.service->image, h.service->image_digest);

    /* Old logs can have a digest on other mounts, and a tenant's access to that was never checked. */
    for (size_t i = 0; i < h.service->n_mounts; i++) {
        const Orlop__Mount *m = h.service->mounts[i];
        if (m->kind == ORLOP__MOUNT__KIND__IMAGE) visit_image(w, &h, m->source, m->image_digest);
    }
}

static void visit_manifest(struct holder_walk *w, enum image_holder_kind kind,
                           const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        visit_service(w,
                      (struct image_holder){.kind = kind, .app = app, .service = app->services[i]});
}

/* --- the holders --- */

static void visit_containers(struct holder_walk *w, const struct state *s) {
    map_each_while (wants(w, HOLDER_CONTAINER), const struct task, t, &s->tasks) {
        if (!rule_is_container(s, t)) continue;
        visit_service(w, (struct image_holder){.kind = HOLDER_CONTAINER,
                                               .app = t->spec->app,
                                               .service = t->def->def,
                                               .task = t});
    }
}

static void visit_release(struct holder_walk *w, const struct app *a, const Orlop__App *release) {
    for (size_t i = 0; i < release->n_services; i++) {
        const Orlop__Service *def = release->services[i];
        const struct service *svc = map_get(&a->services, def->name);
        const bool is_stopped = svc && svc->n_resting && !rule_active(svc);
        const enum image_holder_kind kind = is_stopped ? HOLDER_STOPPED_SERVICE : HOLDER_SERVICE;
        visit_service(w, (struct image_holder){.kind = kind, .app = release, .service = def});
    }
}

static enum image_holder_kind revision_kind(const struct spec *p, size_t index,
                                            const struct spec *const *recent) {
    for (size_t i = 0; i < APP_RECENT_RELEASES; i++)
        if (p == recent[i]) return HOLDER_REVISION;
    const bool is_referenced = p->refs > 1;
    return index <= STATE_HISTORY || is_referenced ? HOLDER_OLD_REVISION : FORMER_HOLDER_REVISION;
}

static void visit_revisions(struct holder_walk *w, const struct app *a) {
    const struct spec *recent[APP_RECENT_RELEASES], *p;
    app_history_recent_releases(a, recent);
    for (size_t i = 0; (p = app_history_at(a, i)); i++) {
        struct image_holder h = {.kind = revision_kind(p, i, recent),
                                 .app = p->app,
                                 .replaced_ms = i ? app_history_at(a, i - 1)->created_ms : 0};
        for (size_t k = 0; wants(w, h.kind) && k < p->app->n_services; k++) {
            h.service = p->app->services[k];
            visit_service(w, h);
        }
    }
}

static void visit_app(struct holder_walk *w, const struct app *a) {
    const struct spec *p;
    if (a->removing) return;

    for (size_t i = 0; wants(w, HOLDERS_DEPLOYED) && (p = release_claim(a, i)); i++)
        visit_release(w, a, p->app);
    if (wants(w, HOLDER_REVISION | HOLDER_OLD_REVISION | FORMER_HOLDER_REVISION))
        visit_revisions(w, a);
}

static void visit_snapshot(void *ctx, const Orlop__App *app) {
    visit_manifest(ctx, HOLDER_SNAPSHOT, app);
}

static void visit_templates(struct holder_walk *w, const struct state *s) {
    map_each_while (wants(w, HOLDER_TEMPLATE), const Orlop__SandboxTemplate, t,
                    &s->sandbox_templates)
        visit_manifest(w, HOLDER_TEMPLATE, t->program->app);
}

static void visit_removed_apps(struct holder_walk *w, const struct state *s) {
    map_each_while (wants(w, HOLDER_REMOVED_APP), const Orlop__App, app, &s->data_apps)
        visit_manifest(w, HOLDER_REMOVED_APP, app);
}

static void visit_pending_update(struct holder_walk *w, const struct app *a,
                                 const Orlop__ImageName *tag) {
    const Orlop__App *app = a->spec->app;
    const char *update = tag_choice_of(a, tag->name, tag->move).update;
    for (size_t i = 0; update && i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        struct image_holder h = {.kind = HOLDER_NEXT_DEPLOYMENT, .app = app, .service = def};
        if (images_name_expands_to(def->image, tag->name)) visit_image(w, &h, def->image, update);

        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (m->kind == ORLOP__MOUNT__KIND__IMAGE &&
                images_name_expands_to(m->source, tag->name))
                visit_image(w, &h, m->source, update);
        }
    }
}

/* The tags of tenants are left out, because they name only images that a registry has. */
static void visit_next_deployments(struct holder_walk *w, const struct state *s) {
    const Orlop__ImageName *tag;
    for (size_t i = 0; wants(w, HOLDER_NEXT_DEPLOYMENT) && (tag = images_next(s, &i));) {
        if (!tag->move || !*tag->move->app || !*tag->move->explicit_digest) continue;

        map_each (const struct app, a, &s->apps)
            if (!a->removing && !a->owner.set) visit_pending_update(w, a, tag);
    }
}

int image_holders_visit(const struct state *s, unsigned kinds, image_holder_visitor *visit,
                        void *ctx) {
    struct holder_walk w = {.kinds = kinds, .visit = visit, .ctx = ctx};
    void *app;

    visit_containers(&w, s);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) visit_app(&w, app);
    if (wants(&w, HOLDER_SNAPSHOT)) STATE_FEATURES_NOTIFY(visit_saved_apps, s, visit_snapshot, &w);
    visit_templates(&w, s);
    visit_removed_apps(&w, s);
    visit_next_deployments(&w, s);
    return w.result;
}

int image_holders_visit_app(const struct app *a, unsigned kinds, image_holder_visitor *visit,
                            void *ctx) {
    struct holder_walk w = {.kinds = kinds, .visit = visit, .ctx = ctx};
    visit_app(&w, a);
    return w.result;
}

/* --- common visitors --- */

int image_holders_add_digest(void *ctx, const struct image_holder *h) {
    return map_set(ctx, h->digest, str_writable(h->digest));
}

struct holder_query {
    const char *digest;
    unsigned kinds;
};

static int add_holder_kind(void *ctx, const struct image_holder *h) {
    struct holder_query *q = ctx;
    if (str_starts(h->digest, q->digest)) q->kinds |= h->kind;
    return 0;
}

unsigned image_holders_of(const struct state *s, const char *digest) {
    struct holder_query q = {.digest = digest};
    ensure(image_holders_visit(s, HOLDERS_ALL, add_holder_kind, &q) == 0);
    return q.kinds;
}
