// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/build/build_dir.h"
#include "cli/operations/build/local.h"

static const struct opt others[] = {
    {0, "push", NULL, OPT_REFUSED, NULL, "use 'orlop push IMAGE'"},
    {0, "builder", NULL, OPT_REFUSED, NULL, "Buildah is the only builder"},
    {0, "check", NULL, OPT_REFUSED, NULL, "errors are reported during the build"},
    {0, "print", NULL, OPT_REFUSED, NULL, "it is for Docker Bake; use 'orlop config'"},
    {0, "provenance", NULL, OPT_REFUSED, NULL, "attestations are not generated"},
    {0, "sbom", NULL, OPT_REFUSED, NULL, "attestations are not generated"},
    {0, "ssh", NULL, OPT_REFUSED, NULL, "set build.ssh in the Compose file"},
    {'m', "memory", NULL, OPT_REFUSED, NULL, "the node's ORLOP_BUILD_MEMORY limits build steps"},
    {0}};

static const struct usage usage = {
    .line = "build [OPTIONS] [SERVICE...|DIR]",
    .summary = "Build the images of the services that have a `build` section. With DIR, build\n"
               "its Dockerfile, like 'docker build'. DIR can also be a Git URL. Builds run on a\n"
               "node, using Buildah; only changed files are sent to it. On that node,\n"
               "'orlop image prune --builds' removes the build cache.",
    .examples = "orlop build            # the services of ./compose.yaml\n"
                "orlop build -t site .  # ./Dockerfile",
    .max = -1,
    .others = others};

/* Services without `build` are skipped, as in Docker Compose. */
static int build_selected_services(struct cli *cli, struct client *c, struct compose_project *p,
                                   const struct args *args, bool deps,
                                   const struct build_options *o) {
    auto_strv struct strv services = {0};
    const char *missing;
    int r = deps && args->n ? compose_select(p, args->operands, (size_t) args->n, &missing) : 0;
    if (r == -ENOENT) return cli_fail(EXIT_NOT_FOUND, "no such service '%s'", missing);
    for (int i = 0; !deps && i < args->n; i++) ensure(strv_add(&services, args->operands[i]) == 0);
    if (deps || !args->n) ensure(compose_services(p, &services) == 0);
    for (size_t i = 0; !r && i < services.n; i++) r = build_service(cli, c, p, services.v[i], o);
    return r;
}

static int choose_build_mode(struct cli *cli, const struct build_dir_options *f,
                             const struct args *args, enum build_dir_choice *ret) {
    auto_strv struct strv services = {0}; /* without a file there are none */
    bool has_file;
    *ret = cli->called == CALLED_COMPOSE
               ? BUILD_DIR_NO
               : build_dir_classify_operands(f, args->operands, args->n, NULL);
    if (*ret != BUILD_DIR_ASK) return 0;

    const int r = stored_variables_list_services(cli, true, &services, &has_file);
    *ret = build_dir_classify_operands(f, args->operands, args->n, &services);
    return r;
}

/* The result refers to the layers of its base image, which a tenant's own store lacks. */
static int explain_failure_for_tenant(const struct client *c, int code) {
    if (code && c && client_acts_for_tenant(c))
        fputs("orlop: tenants cannot build; omit --tenant, since a tenant can use an "
              "administrator's image\n",
              stderr);
    return code;
}

static int build_directory(struct cli *cli, const struct build_dir_options *f,
                           const struct args *args, const struct build_options *o) {
    const struct strv *files = &cli->project.files;
    auto_client struct client *c = NULL;
    if (args->n != 1 || files->n > 1)
        return args_error(&usage,
                          "these options require exactly one directory: 'orlop build -t NAME .'");
    int r = client_open(cli, &c);
    if (!r)
        r = explain_failure_for_tenant(
            c, build_dir_run(cli, c, args->operands[0], files->n ? files->v[0] : NULL, f, o));
    return r;
}

static int build_services(struct cli *cli, const struct args *args, bool deps,
                          const struct build_options *o) {
    struct compose_options extra = {0};
    struct compose_project *p = NULL;
    auto_client struct client *c = NULL;
    for (int i = 0; i < args->n; i++) ensure(strv_add(&extra.services, args->operands[i]) == 0);
    extra.only = args->n > 0;
    extra.alone = !deps;
    int r = stored_variables_load_project(cli, &extra, &c, &p);
    if (r && cli->no_file && !args->n && access("Dockerfile", F_OK) == 0)
        fputs("orlop: to build ./Dockerfile, run 'orlop build -t NAME .'\n", stderr);
    if (!r) r = explain_failure_for_tenant(c, build_selected_services(cli, c, p, args, deps, o));
    compose_project_free(p);
    strv_fini(&extra.services);
    return r;
}

int cmd_build(struct cli *cli, int argc, char **argv) {
    int helper = build_helper_main(cli, argc, argv);
    if (helper >= 0) return helper;
    auto_strv struct strv values = {0}, done = {0};
    struct build_options o = {.args = &values, .done = &done};
    struct build_dir_options f = {0};
    auto_args struct args args = {0};
    bool deps = false, ignored = false;
    const char *progress = NULL;
    const struct opt opts[] = {
        {0, "build-arg", "NAME[=VALUE]", OPT_LIST, &values, "set a Dockerfile ARG (repeatable)"},
        {0, "with-dependencies", NULL, OPT_FLAG, &deps, "also build the services' dependencies"},
        {0, "no-cache", NULL, OPT_FLAG, &o.no_cache, "do not use the build cache"},
        {0, "pull", NULL, OPT_FLAG, &o.pull, "pull newer base images"},
        {'q', "quiet", NULL, OPT_FLAG, &o.quiet, "print output only on failure"},
        {'t', "tag", "NAME", OPT_LIST, &f.tags,
         "with DIR: image name (repeatable); -f selects the Dockerfile"},
        {0, "target", "STAGE", OPT_TEXT, &f.target, "with DIR: build stage to stop at"},
        {0, "platform", "PLATFORM", OPT_TEXT, &f.platform,
         "with DIR: target platform; needs a node of that architecture"},
        {0, "secret", "id=NAME,src=FILE", OPT_LIST, &f.secrets,
         "with DIR: secret for RUN --mount=type=secret; or id=NAME,env=VARIABLE"},
        {0, "label", "NAME=VALUE", OPT_LIST, &f.labels, "with DIR: set an image label"},
        {0, "build-context", "NAME=DIR", OPT_LIST, &f.contexts,
         "with DIR: context for COPY --from=NAME; or NAME=docker-image://IMAGE"},
        {0, "add-host", "NAME:ADDRESS", OPT_LIST, &f.hosts,
         "with DIR: add an /etc/hosts entry for build steps"},
        {0, "network", "default|host|none", OPT_TEXT, &f.network,
         "with DIR: network mode for build steps"},
        {0, "for-all-apps", NULL, OPT_FLAG, &o.for_all_apps, NULL}, /* for the Docker API */
        {0, "load", NULL, OPT_FLAG, &ignored, NULL},                /* images are always loaded */
        {0, "rm", NULL, OPT_FLAG, &ignored, NULL}, /* step containers are always removed */
        {0, "force-rm", NULL, OPT_FLAG, &ignored, NULL},
        {0, "progress", "HOW", OPT_TEXT, &progress, NULL},
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    enum build_dir_choice choice;
    r = choose_build_mode(cli, &f, &args, &choice);
    if (!r && choice == BUILD_DIR_BOTH)
        fprintf(stderr,
                "orlop: %s is a service of the Compose file; use './%s' for the directory\n",
                args.operands[0], args.operands[0]);
    if (!r)
        r = choice == BUILD_DIR_YES ? build_directory(cli, &f, &args, &o)
                                    : build_services(cli, &args, deps, &o);
    build_dir_options_fini(&f);
    return r;
}
