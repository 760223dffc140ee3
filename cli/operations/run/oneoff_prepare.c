// SPDX-License-Identifier: Apache-2.0
#include "oneoff_prepare.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/compose/pre_start.h"
#include "cli/core/project.h"
#include "cli/operations/up/checkout_id.h"
#include "cli/operations/up/client_binds.h"
#include "cli/operations/up/image_volumes.h"
#include "cli/output/render.h"
#include "oneoff_dependencies.h"
#include "oneoff_release.h"
#include "proto/base/mem.h"
#include "proto/model/revision.h"

struct preparation {
    struct oneoff *what;
    struct app_images *images;
    struct arena *arena;
    char *name, *directory;          /* from project_locate() */
    struct compose_project *project; /* without the options */
    Orlop__App *app;
    char *more;                      /* the options as YAML */
    struct compose_project *changed; /* with the options applied */
    Orlop__App *own;
};

/* Without a record that this client may read, the checkout counts as current. */
static int fetch_relation(struct preparation *x, Orlop__AppCheckout__Relation *ret) {
    Orlop__AppCheckoutRequest q = ORLOP__APP_CHECKOUT_REQUEST__INIT;
    const Orlop__AppCheckout *response;
    q.app = x->name;
    q.directory = x->directory;
    q.checkout = checkout_id(x->directory, x->arena);
    const int r = client_lookup(x->images->client, ORLOP__HISTORY_METHOD__APP_CHECKOUT, &q,
                                x->arena, &response);
    *ret = response ? response->relation : ORLOP__APP_CHECKOUT__RELATION__CURRENT;
    return r;
}

/* --- options ---------------------------------------------------------------------------------- */

/* P may be NULL. */
static void collect_undeclared_volumes(struct preparation *x, const struct compose_project *p) {
    struct strv *new = &x->what->new_volumes;
    for (size_t i = 0; i < x->what->volumes.n; i++) {
        auto_free char *name = oneoff_parse_volume_name(x->what->volumes.v[i]);
        if (name && !(p && compose_has_volume(p, name)) && !strv_has(new, name))
            ensure(strv_add(new, name) == 0);
    }
}

/* Reports an issue in the generated YAML under the option that produced its line. Warnings about
 * the Compose files were printed earlier. */
static void print_issues(const struct compose_project *p, const struct strv *options) {
    const struct compose_issue *all;
    size_t n = p ? compose_issues(p, &all) : 0;
    for (size_t i = 0; i < n; i++) {
        const struct compose_issue *issue = &all[i];
        bool ours = str_eq(issue->file, COMPOSE_MORE) && issue->line && issue->line <= options->n;
        const char *option = ours ? options->v[issue->line - 1] : "";
        if (*option)
            (void) cli_fail(EXIT_USAGE, "%s%s: %s", issue->warning ? "warning: " : "", option,
                            issue->text);
        else if (!issue->warning)
            (void) cli_fail(EXIT_USAGE, "with these options %s: %s", issue->path, issue->text);
    }
}

static bool env_has_variable(const struct strv *env, const char *entry) {
    size_t n = strcspn(entry, "=");
    for (size_t i = 0; i < env->n; i++)
        if (strncmp(env->v[i], entry, n) == 0 && (!env->v[i][n] || env->v[i][n] == '='))
            return true;
    return false;
}

/* Env files override the service's variables, and -e overrides both. */
static int read_env_files(struct preparation *x) {
    struct strv all = {0};
    int r = 0;
    for (size_t i = 0; i < x->what->env_files.n && r == 0; i++)
        r = compose_read_env(x->project, x->what->env_files.v[i], &all);
    for (size_t i = all.n; i > 0; i--) /* the last file wins */
        if (!env_has_variable(&x->what->env, all.v[i - 1]))
            ensure(strv_add(&x->what->env, all.v[i - 1]) == 0);
    strv_fini(&all);
    if (r < 0) compose_print_issues(x->project, stderr);
    return r < 0 ? EXIT_MANIFEST : 0;
}

/* APP is the manifest of x->changed, to which --volume may have added bind mounts. */
static int upload_bind_mounts(struct preparation *x, Orlop__App *app) {
    struct app_images how = *x->images;
    how.project = x->changed;
    how.quiet |= !x->what->volumes.n;
    return client_binds_upload_as_images(&how, app, x->arena);
}

/* --- from the Compose files ------------------------------------------------------------------- */

static int load_project(struct preparation *x) {
    const char *service = x->what->service;
    struct compose_options o = {.only = true, .alone = x->what->no_deps};
    const char *missing;
    ensure(strv_add(&o.services, service) == 0);
    int r = stored_variables_load_project(x->images->cli, &o, &x->images->client, &x->project);
    if (!r) collect_undeclared_volumes(x, x->project);
    if (!r) r = compose_select(x->project, &service, 1, &missing);
    if (r == -ENOENT) r = cli_fail(EXIT_NOT_FOUND, "no such service '%s'", service);
    if (r < 0) r = cli_fail(EXIT_MANIFEST, "cannot select the service: %s", err_text(r));
    if (!r && compose_to_manifest(x->project, x->arena, &x->app) < 0) r = EXIT_MANIFEST;
    if (x->project && r != EXIT_NOT_FOUND) compose_print_issues(x->project, stderr);
    strv_fini(&o.services);
    return r;
}

/* Merges the options as an additional Compose file. */
static int load_project_with_run_options(struct preparation *x) {
    const char *service = x->what->service;
    auto_strv struct strv options = {0};
    x->more = oneoff_options_to_yaml(x->what, &options);
    struct compose_options o = {.more = x->more, .only = true, .alone = x->what->no_deps};
    const char *missing;
    ensure(strv_add(&o.services, service) == 0);
    int r = x->more ? 0 : EXIT_USAGE;
    if (!r &&
        (stored_variables_load_quietly(x->images->cli, &o, &x->images->client, &x->changed) < 0 ||
         compose_select(x->changed, &service, 1, &missing) < 0 ||
         compose_to_manifest(x->changed, x->arena, &x->own) < 0))
        r = EXIT_USAGE;
    print_issues(x->changed, &options);
    strv_fini(&o.services);
    return r;
}

/* Reuses the image digests that were resolved or built for the service. */
static void copy_image_digests_and_logins(const Orlop__App *from, Orlop__App *to) {
    for (size_t i = 0; i < to->n_services; i++) {
        const Orlop__Service *s = revisions_find_service(from, to->services[i]->name);
        ensure(s);
        to->services[i]->image_digest = s->image_digest;
        to->services[i]->never_pull = s->never_pull;
        for (size_t k = 0; k < to->services[i]->n_mounts; k++)
            for (size_t m = 0; m < s->n_mounts; m++)
                if (to->services[i]->mounts[k]->kind == ORLOP__MOUNT__KIND__IMAGE &&
                    str_eq(to->services[i]->mounts[k]->source, s->mounts[m]->source))
                    to->services[i]->mounts[k]->image_digest = s->mounts[m]->image_digest;
    }
    to->logins = from->logins;
    to->n_logins = from->n_logins;
}

static int provide_images(struct preparation *x) {
    struct app_images how = *x->images;
    how.project = x->project;
    int r = app_images_pull_or_build(&how, x->app, x->arena);
    if (!r) r = upload_bind_mounts(x, x->own);
    if (r) return r;

    copy_image_digests_and_logins(x->app, x->own);
    image_volumes_copy_inherited_mounts(need(oneoff_find_service(x->what, x->app)),
                                        need(oneoff_find_service(x->what, x->own)), x->arena);
    return 0;
}

static int prepare_from_files(struct preparation *x) {
    struct client *c = x->images->client;
    Orlop__AppCheckout__Relation relation;
    int r = load_project(x);
    if (!r) r = read_env_files(x);
    if (!r) r = load_project_with_run_options(x);
    if (!r) r = provide_images(x);
    if (!r) r = fetch_relation(x, &relation); /* a release may have failed during a build */
    if (r) return r;

    pre_start_drop_dependencies(x->own, need(oneoff_find_service(x->what, x->own)));
    if (relation == ORLOP__APP_CHECKOUT__RELATION__CURRENT)
        return oneoff_dependencies_deploy(c, x->what, x->project, x->app, x->arena);

    if (!x->what->quiet)
        render_message("orlop: warning: running %s as the Compose files define it, although %s; no "
                       "other service is updated",
                       x->what->service,
                       relation == ORLOP__APP_CHECKOUT__RELATION__DIVERGED
                           ? "their last deployment was rejected or replaced"
                           : "the app's release does not come from them");
    return oneoff_dependencies_start(c, x->what, x->own);
}

/* --- from the accepted release ---------------------------------------------------------------- */

/* Loads the options as a Compose file of their own, so that they mean the same as with a checkout. */
static int load_options_alone(struct preparation *x, struct compose_project **ret_project,
                              Orlop__App **ret) {
    auto_strv struct strv options = {0};
    mem_free(x->more);
    x->more = oneoff_options_to_yaml(x->what, &options);
    if (!x->more) return EXIT_USAGE;

    const struct compose_options o = {
        .more = x->more, .no_files = true, .project_name = x->name, .environ = environ};
    if (compose_load(&o, ret_project) == 0 && compose_to_manifest(*ret_project, x->arena, ret) == 0)
        return 0;
    print_issues(*ret_project, &options);
    return EXIT_USAGE;
}

/* A project without files has no working directory. */
static void make_paths_absolute(struct strv *paths) {
    for (size_t i = 0; i < paths->n; i++) {
        if (*paths->v[i] == '/') continue;
        auto_free char *here = need(getcwd(NULL, 0)), *relative = str_writable(paths->v[i]);
        paths->v[i] = need(mem_printf("%s/%s", here, relative));
    }
}

static int prepare_from_release(struct preparation *x, const Orlop__AppSpecAnswer *release) {
    Orlop__App *options;
    x->what->standalone = true;
    collect_undeclared_volumes(x, NULL);
    make_paths_absolute(&x->what->env_files);

    /* Reading env files needs a project, and adds to the options. */
    int r = load_options_alone(x, &x->project, &options);
    if (!r) r = read_env_files(x);
    if (!r) r = load_options_alone(x, &x->changed, &options);
    if (!r) r = upload_bind_mounts(x, options);
    if (r) return r;

    x->own = release->app;
    Orlop__Service *service = need(oneoff_find_service(x->what, x->own));
    oneoff_release_apply_options(x->own, service, x->what, options, x->arena);
    oneoff_release_select(x->own, service);

    if (x->directory && !x->what->quiet)
        render_message("orlop: running %s from the accepted release (revision %llu); add "
                       "--from-file to use the Compose files here",
                       service->name, (unsigned long long) release->revision);
    if (x->images->pull && str_eq(x->images->pull, "always"))
        render_message("orlop: warning: --pull is ignored, because the release pins its images");
    return oneoff_dependencies_start(x->images->client, x->what, x->own);
}

/* --- the choice ------------------------------------------------------------------------------- */

static int fetch_accepted(struct preparation *x, const Orlop__AppSpecAnswer **ret) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = x->name;
    q.accepted = true;
    return client_call(x->images->client, ORLOP__METHOD__APP_SPEC, &q, x->arena, ret);
}

static int prepare(struct preparation *x) {
    if (x->what->from_file && !x->directory)
        return cli_fail(EXIT_MANIFEST, "--from-file and --build need a Compose file");

    Orlop__AppCheckout__Relation relation = ORLOP__APP_CHECKOUT__RELATION__FOREIGN;
    int r = client_open(x->images->cli, &x->images->client);
    if (!r && x->directory) r = fetch_relation(x, &relation);
    if (r) return r;
    if (x->what->from_file || relation != ORLOP__APP_CHECKOUT__RELATION__FOREIGN)
        return prepare_from_files(x);

    const Orlop__AppSpecAnswer *release;
    r = fetch_accepted(x, &release);
    if (r) return r;
    if (oneoff_find_service(x->what, release->app)) return prepare_from_release(x, release);

    /* Tools are often in a profile that is never deployed. */
    if (x->directory) return prepare_from_files(x);
    return cli_fail(EXIT_NOT_FOUND, "the accepted release of %s has no service '%s'", x->name,
                    x->what->service);
}

int oneoff_prepare(struct oneoff *o, struct app_images *images, struct arena *a, Orlop__App **ret) {
    static const struct strv all = {0};
    struct preparation x = {.what = o, .images = images, .arena = a};
    images->only = &all;

    int r = project_locate(images->cli, &x.name, &x.directory);
    if (!r) r = prepare(&x);
    if (!r) *ret = need(arena_copy(a, &x.own->base)); /* it borrows from the projects */

    compose_project_free(x.project);
    compose_project_free(x.changed);
    mem_free(x.more);
    mem_free(x.name);
    mem_free(x.directory);
    return r;
}
