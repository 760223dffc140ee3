// SPDX-License-Identifier: Apache-2.0
#include "service_images.h"

#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/stored_variables.h"
#include "cli/compose/pre_start.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "image_pull.h"

struct transfer_options {
    struct image_pull image;
    bool deps, lenient, leave_built, dry_run;
    const char *policy;
};

static bool is_image_present(struct client *c, const char *image, struct arena *a) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageInfo *answer;
    q.name = image;
    return client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, a, &answer, NULL) == 0;
}

/* Only images with a `build` section are pushed. Failing to pull such an image is not an error. */
static int transfer_image(struct client *c, struct transfer_options *h,
                          const struct compose_project *p, const Orlop__Service *s,
                          struct strv *done, struct arena *a) {
    const Orlop__ImageInfo *m;
    bool fresh, built = compose_pull_of(p, s->name).built;
    if (strv_has(done, s->image) || (h->image.push && !built)) return 0;
    if (!h->image.push && built && h->leave_built) return 0;
    if (!h->image.push && !h->policy && compose_pull_of(p, s->name).when == COMPOSE_PULL_NEVER) {
        fprintf(stderr, " %s Skipped: its pull_policy is never\n", s->name);
        return 0;
    }
    ensure(strv_add(done, s->image) == 0);
    if (h->policy && str_eq(h->policy, "missing") && is_image_present(c, s->image, a)) return 0;
    if (h->dry_run) {
        dry_run_print("Image", s->image, h->image.push ? "Pushed" : "Pulled");
        dry_run_print("Image", s->image, "Not checked: the registry was not contacted");
        return 0;
    }
    h->image.name = s->image;
    h->image.platform = compose_pull_of(p, s->name).platform;
    int r = image_pull_run(c, &h->image, a, &m, &fresh);
    if (r && (h->lenient || (!h->image.push && built))) {
        fprintf(stderr, "orlop: %s: continuing without %s\n", s->name, s->image);
        return 0;
    }
    if (!r) fprintf(stderr, " %s %s\n", s->name, h->image.push ? "Pushed" : "Pulled");
    return r;
}

static int transfer_images(struct cli *cli, struct client *c, struct transfer_options *h,
                           const struct args *args, struct compose_project *p) {
    const char *missing = NULL;
    h->dry_run = cli->dry_run;
    auto_strv struct strv done = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__App *app = NULL;
    int r = args->n ? compose_select(p, args->operands, (size_t) args->n, &missing) : 0;
    if (r < 0) return cli_fail(EXIT_NOT_FOUND, "no such service '%s'", missing ? missing : "");
    if (compose_to_manifest(p, &a, &app) < 0) r = EXIT_MANIFEST;
    compose_print_issues(p, stderr);
    for (size_t i = 0; !r && i < app->n_services; i++) {
        bool named = !args->n || h->deps;
        for (int k = 0; k < args->n; k++)
            named |= str_eq(args->operands[k], app->services[i]->name) ||
                     str_eq(args->operands[k], app->services[i]->pre_start_of);
        if (named && !pre_start_image_owner(app, app->services[i]))
            r = transfer_image(c, h, p, app->services[i], &done, &a);
    }
    return r;
}

static int run_command(struct cli *cli, const struct usage *u, const struct opt *opts,
                       struct transfer_options *h, int argc, char **argv) {
    struct compose_options extra = {0};
    struct compose_project *p = NULL;
    auto_client struct client *c = NULL;
    auto_args struct args args = {0};
    int r = args_parse(cli, u, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (h->policy && !str_eq(h->policy, "missing") && !str_eq(h->policy, "always"))
        r = args_error(u, "--policy: '%s' is neither 'missing' nor 'always'", h->policy);
    for (int i = 0; i < args.n; i++) ensure(strv_add(&extra.services, args.operands[i]) == 0);
    extra.only = args.n > 0;
    if (!r) r = stored_variables_load_project(cli, &extra, &c, &p);
    if (!r) r = transfer_images(cli, c, h, &args, p);
    compose_project_free(p);
    strv_fini(&extra.services);
    return r;
}

int service_images_pull(struct cli *cli, int argc, char **argv) {
    static const struct usage usage = {.dry_run = true,
                                       .line = "compose pull [OPTIONS] [SERVICE...]",
                                       .summary = "Pull service images from their registries.",
                                       .max = -1};
    struct transfer_options h = {.image.platform = ""};
    const struct opt opts[] = {
        {'q', "quiet", NULL, OPT_FLAG, &h.image.quiet, "show no progress"},
        {0, "include-deps", NULL, OPT_FLAG, &h.deps, "include the services' dependencies"},
        {0, "ignore-buildable", NULL, OPT_FLAG, &h.leave_built, "skip images that can be built"},
        {0, "ignore-pull-failures", NULL, OPT_FLAG, &h.lenient, "continue after a failure"},
        {0, "policy", "missing|always", OPT_TEXT, &h.policy,
         "missing: skip images already present"},
        {0}};
    return run_command(cli, &usage, opts, &h, argc, argv);
}

int service_images_push(struct cli *cli, int argc, char **argv) {
    static const struct usage usage = {.dry_run = true,
                                       .line = "compose push [OPTIONS] [SERVICE...]",
                                       .summary = "Push built service images to their registries.",
                                       .max = -1};
    struct transfer_options h = {.image = {.platform = "", .push = true}};
    const struct opt opts[] = {
        {'q', "quiet", NULL, OPT_FLAG, &h.image.quiet, "show no progress"},
        {0, "include-deps", NULL, OPT_FLAG, &h.deps, "include the services' dependencies"},
        {0, "ignore-push-failures", NULL, OPT_FLAG, &h.lenient, "continue after a failure"},
        {0}};
    return run_command(cli, &usage, opts, &h, argc, argv);
}
