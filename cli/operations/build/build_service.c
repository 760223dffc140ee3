// SPDX-License-Identifier: Apache-2.0
#include "build_service.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/client/context.h"
#include "git_context.h"
#include "local.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "remote.h"

/* `--build-arg` overrides the Compose file. */
static const char **merge_args(const char **file, const struct strv *more, struct arena *a) {
    size_t n = 0, m = 0;
    while (file && file[n]) n++;
    const char **all = need(arena_alloc(a, (n + (more ? more->n : 0) + 1) * sizeof *all));
    for (size_t i = 0; i < n; i++) {
        size_t len = strcspn(file[i], "="), k = 0;
        while (more && k < more->n &&
               !(strncmp(more->v[k], file[i], len) == 0 && strchr("=", more->v[k][len])))
            k++;
        if (!more || k == more->n) all[m++] = file[i];
    }
    for (size_t i = 0; more && i < more->n; i++) {
        bool whole = strchr(more->v[i], '=') != NULL;
        const char *value = whole ? "" : getenv(more->v[i]);
        auto_free char *text =
            need(mem_printf("%s%s%s", more->v[i], whole ? "" : "=", value ? value : ""));
        if (value) all[m++] = need(arena_strdup(a, text));
    }
    return all;
}

/* As in Docker, the environment gives the default for this one argument. */
static const char **add_source_date_epoch_arg(const char **args, struct arena *a) {
    static const char name[] = "SOURCE_DATE_EPOCH";
    for (const char **arg = args; *arg; arg++)
        if (str_starts(*arg, "SOURCE_DATE_EPOCH=")) return args;
    return merge_args(
        args, &(struct strv){.v = (const char *[]){name}, .n = !str_empty(getenv(name))}, a);
}

static int build_locally_or_remotely(struct cli *cli, struct client *c,
                                     const struct compose_build *b, bool quiet, bool print_digest) {
    char context[CONTEXT_NAME_MAX];
    bool possible = build_local_possible() && !cli->commit &&
                    (!b->arch || str_eq(b->arch, compose_host_arch()));
    /* Only a local build can reach the user's SSH agent. */
    if (possible && (!context_current(cli, context) || b->ssh))
        return build_local(cli, c, b, quiet, print_digest);
    return build_remote(c, b, cli->build_reuse, quiet, print_digest);
}

static bool has_keep_git_dir_arg(const char *const *args) {
    static const char name[] = "BUILDKIT_CONTEXT_KEEP_GIT_DIR=";
    bool keep = false;
    for (; args && *args; args++)
        if (str_starts(*args, name)) keep = strspn(*args + strlen(name), "1tT") > 0;
    return keep;
}

static int build_from_git(struct cli *cli, struct client *c, struct compose_build *b, bool quiet,
                          bool print_digest) {
    struct git_context git;
    struct err err = {0};
    if (has_keep_git_dir_arg(b->args))
        return cli_fail(EXIT_FAILED,
                        "%s: BUILDKIT_CONTEXT_KEEP_GIT_DIR is not supported; clone the repository, "
                        "and build that directory",
                        b->image);
    int r = git_context_fetch(b->context, &git, &err);
    b->context = git.dir;
    r = r < 0 ? cli_fail(EXIT_FAILED, "%s: %s", b->image, err.text)
              : build_locally_or_remotely(cli, c, b, quiet, print_digest);
    git_context_remove(&git);
    return r;
}

static int build_with_cli_options(struct cli *cli, struct client *c, const struct compose_build *b,
                                  const struct build_options *o, bool print_digest) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct compose_build one = *b;
    one.no_cache |= o->no_cache;
    one.pull |= o->pull;
    one.args = add_source_date_epoch_arg(merge_args(b->args, o->args, &a), &a);
    if (compose_is_git_url(b->context)) return build_from_git(cli, c, &one, o->quiet, print_digest);
    return build_locally_or_remotely(cli, c, &one, o->quiet, print_digest);
}

/* "service:X" means that X's image is built first. */
static int build_service_dependencies(struct cli *cli, struct client *c, struct compose_project *p,
                                      const struct compose_build *b,
                                      const struct build_options *o) {
    int r = 0;
    for (size_t i = 0; !r && b->services && b->services[i]; i++)
        r = build_service(cli, c, p, b->services[i], o);
    return r;
}

static void append_to_dedup_key(json_t *key, const char *text) {
    ensure(json_array_append_new(key, text ? json_string_nocheck(text) : json_null()) == 0);
}

/* Adds B to DONE. False: another service had the same image name and build definition. */
static bool record_build_if_new(const struct compose_build *b, struct strv *done) {
    const char *const texts[] = {
        b->image, b->context, b->arch, b->dockerfile, b->dockerfile_inline, b->target, b->network};
    const char **const lists[] = {b->constraints, b->args,    b->labels, b->contexts,
                                  b->ssh,         b->ulimits, b->hosts,  b->tags};
    json_auto_t *key =
        need(json_pack("[Ibbb]", (json_int_t) b->shm_bytes, b->no_cache, b->pull, b->privileged));
    for (size_t i = 0; i < array_len(texts); i++) append_to_dedup_key(key, texts[i]);
    for (size_t i = 0; i < array_len(lists); i++) {
        for (const char **item = lists[i]; item && *item; item++) append_to_dedup_key(key, *item);
        append_to_dedup_key(key, NULL);
    }
    for (size_t i = 0; i < b->n_secrets; i++) append_to_dedup_key(key, b->secrets[i].id);
    size_t size = json_dumpb(key, NULL, 0, 0);
    if (!size) return true; /* a value is not UTF-8 */
    auto_free char *text = need(mem_zalloc(size + 1));
    (void) json_dumpb(key, text, size, 0);
    if (strv_has(done, text)) return false;
    ensure(strv_add(done, text) == 0);
    return true;
}

/* Records whether a built image hides the Docker Hub image NAME. The key includes NAME, because other tags and
 * derived images have the same labels. Returns NULL if NAME has a '/' or is invalid. */
static char *format_hub_shadow_label(const char *name, bool shadows) {
    auto_free char *full = NULL;
    if (image_name_parse(name, &full, NULL, NULL) < 0 || strchr(image_name_short(full), '/'))
        return NULL;
    return need(
        mem_printf("orlop.shadows.%s=%s", image_name_short(full), shadows ? "true" : "false"));
}

static bool has_shadow_label(const Orlop__ImageInfo *m, const char *name, bool shadows) {
    auto_free char *label = format_hub_shadow_label(name, shadows);
    for (size_t i = 0; label && i < m->n_labels; i++)
        if (str_eq(m->labels[i], label)) return true;
    return false;
}

bool build_shadows_hub(const Orlop__ImageInfo *m, const char *name) {
    return has_shadow_label(m, name, true);
}

bool build_may_shadow_hub(const Orlop__ImageInfo *m, const char *name) {
    return has_shadow_label(m, name, false);
}

struct name_labels {
    char *default_name; /* APP-SERVICE, which nobody expects from Docker Hub */
    struct strv labels;
    bool in_registry;
};

/* After the build moves the tag NAME, only this label records that NAME was pulled before. Returns an exit code. */
static int add_hub_shadow_label(struct client *c, const char *name, struct name_labels *l) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    auto_free char *local = format_hub_shadow_label(name, false),
                   *shadows = format_hub_shadow_label(name, true);
    struct err err = {0};
    const Orlop__ImageInfo *m = NULL;
    l->in_registry |= strchr(name, '/') != NULL;
    if (!local) return 0;
    q.name = need(arena_strdup(&a, name));
    q.known = q.tenant_pulls = true;
    int r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &m, &err);
    if (r == -EPERM) return 0; /* the build is refused too, with a remedy */
    if (r < 0 && r != -ENOENT)
        return cli_fail(cli_exit_of(r), "cannot build %s: %s", name, err.text);
    const bool pulled =
        r == 0 && (m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY || build_shadows_hub(m, name));
    l->in_registry |= pulled;
    if (pulled || !str_eq(name, l->default_name))
        ensure(strv_add(&l->labels, pulled ? shadows : local) == 0);
    return 0;
}

/* Only an image with a registry name gets the app's label, so that apps with the same sources share a local image. */
static int build_with_app_labels(struct cli *cli, struct client *c, const char *app,
                                 const char *service, const struct compose_build *b,
                                 const struct build_options *o) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct compose_build labelled = *b;
    auto_free char *owner = need(mem_printf(BUILD_APP_LABEL "%s", app));
    auto_free char *default_name = need(mem_printf("%s-%s", app, service));
    struct name_labels l = {.default_name = default_name};
    int r = add_hub_shadow_label(c, b->image, &l);
    for (const char **tag = b->tags; !r && tag && *tag; tag++)
        r = add_hub_shadow_label(c, *tag, &l);
    if (l.in_registry) ensure(strv_add(&l.labels, owner) == 0);
    if (l.labels.n) labelled.labels = merge_args(b->labels, &l.labels, &a);
    if (!r) r = build_with_cli_options(cli, c, &labelled, o, false);
    strv_fini(&l.labels);
    return r;
}

int build_service(struct cli *cli, struct client *c, struct compose_project *p, const char *service,
                  const struct build_options *o) {
    const struct compose_build *b;
    if (strv_has(o->done, service)) return 0;
    ensure(strv_add(o->done, service) == 0); /* marked first, to break dependency cycles */
    int r = compose_build_of(p, service, &b);
    compose_print_issues(p, stderr);
    if (r < 0) return r == -ENOENT ? 0 : EXIT_MANIFEST;
    r = build_service_dependencies(cli, c, p, b, o);
    if (r || !record_build_if_new(b, o->done)) return r;
    if (o->for_all_apps) return build_with_cli_options(cli, c, b, o, false);
    return build_with_app_labels(cli, c, compose_name(p), service, b, o);
}

int build_and_print_digest(struct cli *cli, struct client *c, const struct compose_build *b,
                           const struct build_options *o) {
    return build_with_cli_options(cli, c, b, o, true);
}
