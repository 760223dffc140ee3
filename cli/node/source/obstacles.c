// SPDX-License-Identifier: Apache-2.0
#include "obstacles.h"

#include <errno.h>
#include <string.h>

#include "checkout_mounts.h"
#include "cli/core/cli.h"
#include "cli/core/consent.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"
#include "report.h"

enum { NAMES_BYTES = 300 };

/* --- variables and files --------------------------------------------------------------------- */

/* A preview's variables come from its original, where they are separate from the original's own. */
static char *env_command(const char *app, const char *preview_of, const char *verb) {
    return need(*preview_of ? mem_printf("orlop -p %s env %s --previews", preview_of, verb)
                            : mem_printf("orlop -p %s env %s", app, verb));
}

static char *set_command(const char *preview_of) {
    return *preview_of ? env_command("", preview_of, "set") : need(mem_strdup("orlop env set"));
}

static int fail_with_names(const struct strv *names, const char *preview_of) {
    auto_free char *command = set_command(preview_of);
    char text[NAMES_BYTES];
    str_join(names->v, names->n, text, sizeof text);
    report_set_missing_variables(names);
    if (names->n == 1)
        return cli_fail(EXIT_MANIFEST,
                        "variable %s is not set; store it with `%s`, or write ${NAME:-}", text,
                        command);
    return cli_fail(EXIT_MANIFEST,
                    "%zu variables are not set; store them with `%s`, or write ${NAME:-}: %s",
                    names->n, command, text);
}

static int fail_with_file(const char *app, const char *preview_of, const char *path) {
    const bool is_env = str_eq(path, ".env"); /* the app's variables take its place */
    auto_free char *command = env_command(app, preview_of, is_env ? "import" : "set");
    if (is_env)
        return cli_fail(EXIT_MANIFEST,
                        ".env is not in the repository; store its variables with `%s .env`",
                        command);
    return cli_fail(EXIT_MANIFEST, "%s is not in the repository; store it with `%s --path %s`",
                    path, command, path);
}

int obstacles_check_missing_values(const struct compose_project *survey, const char *preview_of) {
    auto_strv struct strv variables = {0}, files = {0};
    ensure(compose_missing_variables(survey, &variables) == 0 &&
           compose_missing_files(survey, &files) == 0);
    if (!variables.n && !files.n) return 0;

    report_forget_errors(); /* most follow from these */
    if (variables.n) (void) fail_with_names(&variables, preview_of);
    for (size_t i = 0; i < files.n; i++)
        (void) fail_with_file(compose_name(survey), preview_of, files.v[i]);
    return EXIT_MANIFEST;
}

int obstacles_check_unset_variables(const struct compose_project *p, const char *preview_of) {
    const struct compose_issue *issues;
    auto_free char *command = set_command(preview_of);
    for (size_t i = 0, n = compose_issues(p, &issues); i < n; i++)
        if (str_eq(issues[i].kind, "unset"))
            return cli_fail(EXIT_MANIFEST, "%.*s; store it with `%s`, or write ${NAME:-}",
                            (int) strcspn(issues[i].text, ":"), issues[i].text, command);
    return 0;
}

/* --- builds ---------------------------------------------------------------------------------- */

/* Without a build, the service would keep the image of an earlier commit. An image of a registry can be pulled instead. */
int obstacles_check_builds(const Orlop__SourceSettings *m, struct compose_project *p,
                           const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const struct compose_build *b;
        if (!compose_pull_of(p, s->name).built) continue;
        if (!source_builds(m) && !strchr(s->image, '/'))
            return cli_fail(EXIT_NOT_PERMITTED,
                            "service %s has `build`; to allow that, repeat the whole `source add` "
                            "command with --replace and "
                            "--build",
                            s->name);
        if (source_builds(m) && compose_build_of(p, s->name, &b) == 0 &&
            (compose_is_git_url(b->context) || b->ssh))
            return cli_fail(EXIT_MANIFEST,
                            "service %s: a source cannot build from a Git URL or with `ssh`; use a "
                            "submodule",
                            s->name);
    }
    return 0;
}

/* --- access ---------------------------------------------------------------------------------- */

static bool is_built(const struct compose_project *p, const Orlop__App *app, const char *image) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->image, image) &&
            compose_pull_of(p, app->services[i]->name).built)
            return true;
    return false;
}

/* The deployment would have replaced these with images and volumes of the app's own. */
static Orlop__App *without_builds_and_checkout(const struct compose_project *p,
                                               const Orlop__App *app, struct arena *a) {
    Orlop__App *copy = need(arena_copy(a, &app->base));
    for (size_t i = 0; i < copy->n_services; i++) {
        Orlop__Service *s = copy->services[i];
        if (!*s->image_digest && is_built(p, app, s->image)) s->image = "localhost/not-built";

        size_t kept = 0;
        for (size_t k = 0; k < s->n_mounts; k++)
            if (!checkout_mounts_includes(s->mounts[k])) s->mounts[kept++] = s->mounts[k];
        s->n_mounts = kept;
    }
    return copy;
}

void obstacles_report_approval(struct client *c, const struct compose_project *p,
                               const Orlop__App *app, Orlop__Commit *commit) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppApplyRequest apply = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__DryRunRequest q = ORLOP__DRY_RUN_REQUEST__INIT;
    const Orlop__DryRunAnswer *plan;
    struct err err = {0};
    apply.app = without_builds_and_checkout(p, app, &a);
    apply.remove_orphans = true;
    apply.commit = commit;
    q.apply = &apply;
    int r = client_try(c, ORLOP__METHOD__DRY_RUN, &q, &a, &plan, &err);
    if (r == 0 && consequences_find_refused(plan->consequences, plan->n_consequences)) {
        const Orlop__Consequences m = {.consequences = plan->consequences,
                                       .n_consequences = plan->n_consequences};
        err.code = -EBUSY; /* as the write would have failed */
        r = consent_handle_failure(&m, &err);
    }
    if (r < 0 && strstr(err.text, SOURCE_NEEDS_APPROVAL))
        (void) cli_fail(EXIT_NOT_PERMITTED, "%s", err.text);
}
