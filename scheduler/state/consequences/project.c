// SPDX-License-Identifier: Apache-2.0
/* Whether a deployment comes from the project that the app belongs to, and what it lacks. */
#include "proto/model/revision.h"
#include "rules.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/app_history.h"

static bool has_commit_in_history(const struct app *a) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (p->commit) return true;
    return false;
}

/* A deploy token is for one app, wherever its job runs. A request without files is not a project's. */
static bool comes_from_elsewhere(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (r->commit) return !has_commit_in_history(a);
    if (r->restricted) return false;
    if (*r->checkout && *a->checkout.id) return !str_eq(r->checkout, a->checkout.id);
    return *r->files && a->files && !str_eq(r->files, a->files);
}

static bool is_in_use(const Orlop__Service *def) {
    return (def->replicas || def->schedule) && !*def->pre_start_of;
}

/* Without its tag or digest. A port of a registry is followed by a slash. */
static size_t repository_length(const char *image) {
    const size_t end = strcspn(image, "@");
    const char *colon = memrchr(image, ':', end);
    const bool has_tag = colon && !memchr(colon, '/', end - (size_t) (colon - image));
    return has_tag ? (size_t) (colon - image) : end;
}

static bool keeps_some_software(const Orlop__App *before, const Orlop__App *after) {
    for (size_t i = 0; i < before->n_services; i++) {
        const Orlop__Service *now = before->services[i];
        const Orlop__Service *next = revisions_find_service(after, now->name);
        const size_t len = repository_length(now->image);
        if (next && repository_length(next->image) == len && !memcmp(now->image, next->image, len))
            return true;
    }
    return !before->n_services;
}

/* `environment: [NAME]` passes a variable on only if it is set, and the source lacks the shell of the earlier deployment. */
static void compare_passed_variables(const struct manifest_change *c, const Orlop__Service *now,
                                     const Orlop__Service *next) {
    const struct strv unset = {.v = next->unset_environment, .n = next->n_unset_environment};
    for (size_t i = 0; unset.n && i < now->n_environment; i++) {
        const char *name = now->environment[i]->key;
        if (strv_has(&unset, name))
            consequence_add(c->list, CONSEQUENCE_DATA_LOSS, name, "store it with `orlop env set`",
                            "service %s would lose its variable %.200s", next->name, name);
    }
}

void consequences__other_project(const struct manifest_change *c, const Orlop__AppApplyRequest *r) {
    const char *name = c->after->name;
    const Orlop__Preview *preview = state_preview(c->state, c->app->name);
    if (preview && !r->for_preview && !r->commit && *r->files)
        consequence_add(
            c->list, CONSEQUENCE_OTHER_PROJECT, name,
            "choose another name with -p, or update the preview with `orlop preview up`",
            "%s is a preview of app %s, and is deleted with its data when it expires", name,
            preview->original);
    if (preview || !comes_from_elsewhere(c->app, r)) return;

    auto_strv struct strv removed = {0};
    for (size_t i = 0; i < c->before->app->n_services; i++) {
        const Orlop__Service *now = c->before->app->services[i];
        const Orlop__Service *next = revisions_find_service(c->after, now->name);
        if (next && r->commit) compare_passed_variables(c, now, next);
        if (!next && is_in_use(now) && strv_add(&removed, now->name) < 0)
            c->list->arena->exhausted = true;
    }

    const char *remedy = "if this is another project, give it its own name with -p or `name:`";
    for (size_t i = 0; i < removed.n; i++)
        consequence_add(c->list, CONSEQUENCE_OTHER_PROJECT, name, remedy,
                        "this removes service %s of app %s, which was deployed from elsewhere",
                        removed.v[i], name);
    if (!removed.n && !keeps_some_software(c->before->app, c->after))
        consequence_add(c->list, CONSEQUENCE_OTHER_PROJECT, name, remedy,
                        "this replaces all software of app %s, which was deployed from elsewhere",
                        name);
}

void consequences__removal_by_other_project(const struct app *a, const Orlop__AppRemoveRequest *r,
                                            struct consequences *list) {
    if (!a || !*r->checkout || !r->n_services) return;
    if (*a->checkout.id ? str_eq(r->checkout, a->checkout.id) : !has_commit_in_history(a)) return;

    struct map in_files = {0};
    for (size_t i = 0; i < r->n_services; i++)
        if (map_set(&in_files, r->services[i], list) < 0) list->arena->exhausted = true;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (!is_in_use(def) || map_get(&in_files, def->name)) continue;
        consequence_add(list, CONSEQUENCE_OTHER_PROJECT, tenant_bare(a->name),
                        "if you mean that app, name it with -p",
                        "this removes service %s of app %s, which was deployed from elsewhere",
                        def->name, tenant_bare(a->name));
    }
    map_fini(&in_files);
}

/* --- what a deployment lacks ----------------------------------------------------------------- */

static void list_missing_contents(const struct state *s, const Orlop__App *app, bool configs,
                                  struct consequences *list) {
    Orlop__Content *const *all = configs ? app->configs : app->secrets;
    for (size_t i = 0; i < (configs ? app->n_configs : app->n_secrets); i++) {
        const char *name = all[i]->external;
        if (*name && !secret_store_find(s, app->tenant, configs, name))
            consequence_add(list, CONSEQUENCE_NOTICE, name,
                            configs ? "create it with `orlop secret create --config`"
                                    : "create it with `orlop secret create`",
                            "there is no %s %.255s", configs ? "config" : "secret", name);
    }
}

void consequences_list_missing(const struct state *s, const Orlop__App *manifest,
                               struct consequences *list) {
    for (size_t i = 0; i < manifest->n_networks && list->n < CONSEQUENCES_MAX; i++) {
        const Orlop__Network *def = manifest->networks[i];
        if (!def->external) continue;
        const struct network *n = state_network_named(s, manifest->tenant, def->name);
        if (!n || n->retired)
            consequence_add(list, CONSEQUENCE_NOTICE, def->name,
                            "create it with `orlop network create`", "there is no network %.255s",
                            def->name);
    }
    list_missing_contents(s, manifest, false, list);
    list_missing_contents(s, manifest, true, list);
}
