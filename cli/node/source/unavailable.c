// SPDX-License-Identifier: Apache-2.0
#include "unavailable.h"

#include <string.h>

#include "checkout_mounts.h"
#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "cli/operations/build/spec.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "report.h"
#include "worker.h"

/* Something that the app reads from the checkout. */
struct use {
    const char *path;           /* absolute; NULL: whatever the errors name */
    const struct strv *ignored; /* for a build context */
};

static bool is_used(const struct use *use, const char *relative) {
    const char *slash = strrchr(relative, '/');
    if (!use->path) return report_mentions(slash ? slash + 1 : relative);

    auto_free char *path = need(mem_printf("/" WORKER_CHECKOUT "/%s", relative));
    const char *inside = subpath_of(path, use->path);
    if (str_empty(inside)) return subpath_of(use->path, path) != NULL;
    return !use->ignored || !ignore_matches(use->ignored, inside) ||
           ignore_may_reinclude_below(use->ignored, inside);
}

static int check_use(const struct unavailable *u, const struct use *use, bool *ret_temporary) {
    const char *remedy =
        use->ignored ? "; if the build does not need it, add it to .dockerignore" : "";
    for (size_t i = 0; i < u->lfs_files.n; i++) {
        if (!is_used(use, u->lfs_files.v[i])) continue;
        if (!use->path) report_forget_errors();
        return cli_fail(EXIT_MANIFEST, "the app uses %s, but files in Git LFS are not supported%s",
                        u->lfs_files.v[i], remedy);
    }

    for (size_t i = 0; i < u->submodules.n; i++) {
        if (!is_used(use, u->submodules.v[i])) continue;
        if (!use->path) report_forget_errors();
        *ret_temporary = u->submodule_may_return;
        return cli_fail(EXIT_MANIFEST, "cannot fetch the submodule %s: %s%s", u->submodules.v[i],
                        u->submodule_error, remedy);
    }
    return 0;
}

int unavailable_check_errors(const struct unavailable *u, bool *ret_temporary) {
    return check_use(u, &(struct use){0}, ret_temporary);
}

static int check_context(const struct unavailable *u, const char *context, const char *dockerfile,
                         bool *ret_temporary) {
    auto_strv struct strv ignored = {0};
    (void) ignore_read(context, dockerfile, &ignored, NULL); /* the build reports a failure */
    return check_use(u, &(struct use){context, &ignored}, ret_temporary);
}

static int check_build(const struct unavailable *u, const struct compose_build *b,
                       bool *ret_temporary) {
    auto_free char *dockerfile = build_dockerfile_path(b);
    int r = check_use(u, &(struct use){.path = dockerfile}, ret_temporary);
    if (!r) r = check_context(u, b->context, dockerfile, ret_temporary);
    for (const char **c = b->contexts; !r && c && *c; c++)
        if (strchr(*c, '=')[1] == '/') r = check_context(u, strchr(*c, '=') + 1, "", ret_temporary);
    return r;
}

int unavailable_check_app(const struct unavailable *u, struct compose_project *p,
                          const Orlop__App *app, bool builds, bool *ret_temporary) {
    if (!u->lfs_files.n && !u->submodules.n) return 0;

    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const struct compose_build *b;
        for (size_t k = 0; !r && k < s->n_mounts; k++)
            if (checkout_mounts_includes(s->mounts[k]))
                r = check_use(u, &(struct use){.path = s->mounts[k]->source}, ret_temporary);
        if (!r && builds && compose_build_of(p, s->name, &b) == 0)
            r = check_build(u, b, ret_temporary);
    }
    return r;
}
