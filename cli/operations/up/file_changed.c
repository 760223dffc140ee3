// SPDX-License-Identifier: Apache-2.0
#include "file_changed.h"

#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/stored_variables.h"
#include "cli/core/project.h"
#include "image_volumes.h"
#include "proto/model/bind_image.h"

static const Orlop__Service *find_service(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

/* Reuses the deployed digests, so that a changed image does not count as a changed file. */
static void copy_deployed_image_digests(Orlop__App *app, const Orlop__App *runs, struct arena *a) {
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        const Orlop__Service *was = find_service(runs, s->name);
        if (!was) continue;
        if (str_eq(s->image, was->image)) s->image_digest = was->image_digest;
        image_volumes_copy_inherited_mounts(was, s, a);
        for (size_t k = 0; k < s->n_mounts && k < was->n_mounts; k++)
            if (str_starts(was->mounts[k]->source, BIND_IMAGE_PREFIX) &&
                str_eq(s->mounts[k]->target, was->mounts[k]->target))
                s->mounts[k] = was->mounts[k];
            else if (str_eq(s->mounts[k]->source, was->mounts[k]->source)) {
                s->mounts[k]->image_digest = was->mounts[k]->image_digest;
                s->mounts[k]->create_host_path = was->mounts[k]->create_host_path;
            }
    }
}

static bool is_selected(const struct args *names, const Orlop__DryRunChange *c) {
    for (int i = 0; i < names->n; i++)
        if (str_eq(names->operands[i], c->service) || str_eq(names->operands[i], c->name))
            return true;
    return names->n == 0;
}

static void warn_changed(const Orlop__DryRunAnswer *a, const struct args *names) {
    auto_strv struct strv changed = {0};
    for (size_t i = 0; i < a->n_changes; i++)
        if (a->changes[i]->what == ORLOP__DRY_RUN_CHANGE__WHAT__RECREATED &&
            is_selected(names, a->changes[i]) && !strv_has(&changed, a->changes[i]->service))
            ensure(strv_add(&changed, a->changes[i]->service) == 0);
    for (size_t i = 0; i < changed.n; i++)
        fprintf(stderr, "%s%s",
                i ? ", " : "orlop: the Compose file, or an env_file, has changed for ",
                changed.v[i]);
    if (changed.n) fputs(": run 'orlop up' to apply it, a restart does not\n", stderr);
}

static void warn_if_differs_from_deployed(struct client *c, const struct compose_project *p,
                                          Orlop__App *app, const struct args *names,
                                          struct arena *a) {
    Orlop__AppSpecRequest spec = ORLOP__APP_SPEC_REQUEST__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    Orlop__RequestId id;
    auto_strv struct strv keep = {0}, ranked = {0};
    const Orlop__AppSpecAnswer *deployed;
    Orlop__DryRunAnswer *plan;
    spec.app = app->name;
    spec.as_accepted = true;
    if (client_try(c, ORLOP__METHOD__APP_SPEC, &spec, a, &deployed, NULL) < 0) return;
    copy_deployed_image_digests(app, deployed->app, a);
    client_request_id(c, &id);
    ensure(compose_inactive(p, &keep) == 0);
    ensure(compose_ranked(p, &ranked) == 0);
    q.ranked = ranked.v;
    q.n_ranked = ranked.n;
    q.request = &id;
    q.app = app;
    q.remove_orphans = true;
    q.keep = keep.v;
    q.n_keep = keep.n;
    dry.apply = &q;
    if (client_try(c, ORLOP__METHOD__DRY_RUN, &dry, a, &plan, NULL) == 0) warn_changed(plan, names);
}

/* A source deploys its own reading of the file, with other mounts and variables. */
static bool has_source(struct client *c, const char *app, struct arena *a) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    const Orlop__SourceList *list;
    q.app = app;
    return client_try(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &q, a, &list, NULL) == 0 &&
           list->n_sources > 0;
}

void file_changed_warn(struct cli *cli, const struct args *names) {
    struct compose_project *p = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__App *app;
    if (stored_variables_load_quietly(cli, NULL, &c, &p) == 0 &&
        compose_to_manifest(p, &a, &app) == 0 && !has_source(c, app->name, &a))
        warn_if_differs_from_deployed(c, p, app, names, &a);
    compose_project_free(p);
}
