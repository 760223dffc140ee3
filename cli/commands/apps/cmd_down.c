// SPDX-License-Identifier: Apache-2.0
#include "cmd_down.h"

#include <errno.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/core/args.h"
#include "cli/core/consent.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/operations/up/checkout_id.h"
#include "cli/operations/up/deploy.h"
#include "cli/operations/up/lifecycle.h"
#include "cli/operations/up/orphans.h"
#include "cli/operations/up/removed_volumes.h"
#include "cli/operations/up/up.h"
#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "down [OPTIONS] [SERVICE...]",
    .may_harm = true,
    .summary = "Stop and remove an app, in reverse dependency order. Named volumes are kept\n"
               "unless --volumes is given. With SERVICEs, remove only their containers.\n"
               "Without --volumes, a snapshot keeps the data of anonymous volumes.",
    .examples = "orlop down\n"
                "orlop down -p shop -v  # by its name, with its data",
    .max = -1,
};

struct down {
    bool volumes, detach;
    uint32_t wait_s;
    const char *rmi;
    struct project_files files;
};

static Orlop__AppRemoveRequest removal_of(const char *app, const struct down *d, struct arena *a) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    q.app = app;
    q.volumes = d->volumes;
    q.leave_networks = true;
    if (d->files.directory) q.checkout = checkout_id(d->files.directory, a);
    q.services = d->files.services.v;
    q.n_services = d->files.services.n;
    return q;
}

/* A removal that will be refused must not stop the app first. */
static bool removal_is_refused(struct client *c, const char *app, const struct down *d,
                               struct arena *a) {
    Orlop__AppRemoveRequest q = removal_of(app, d, a);
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    const Orlop__DryRunAnswer *answer;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    q.consent = consent_current();
    dry.remove = &q;
    return client_try(c, ORLOP__METHOD__DRY_RUN, &dry, a, &answer, NULL) == 0 &&
           consequences_find_refused(answer->consequences, answer->n_consequences);
}

static int preview_volumes(struct client *c, const char *app, struct arena *a, size_t *ret_n) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    const Orlop__VolumeListAnswer *list;
    const int r = client_call(c, ORLOP__METHOD__VOLUME_LIST, &q, a, &list);
    for (size_t i = 0; !r && i < list->n_volumes; i++) {
        const Orlop__VolumeInfo *v = list->volumes[i];
        if (!str_eq(v->app, app)) continue;
        dry_run_print("Volume", v->name, "Removed%s%s, unless another app uses it",
                      *v->node ? " on " : "", v->node);
        (*ret_n)++;
    }
    return r;
}

static int remove_app(struct client *c, char *app, const struct down *d, bool dry_run,
                      struct arena *a) {
    Orlop__AppRemoveRequest q = removal_of(app, d, a);
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    if (dry_run) {
        Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
        dry.remove = &q;
        return dry_run_preview(c, &dry);
    }
    Orlop__WriteAnswer *answer;
    struct err err = {0};
    int r = client_try(c, ORLOP__METHOD__APP_REMOVE, &q, a, &answer, &err);
    return r == -ENOENT || r == 0 ? r : cli_fail(cli_exit_of(r), "%s", err.text);
}

/* Volumes and networks that other apps use are not removed. */
static void say_kept(struct client *c, char *app, struct arena *a) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    const Orlop__AppStatusAnswer *status;
    if (client_try(c, ORLOP__METHOD__APP_STATUS, &q, a, &status, NULL) < 0) return;
    if (!str_empty(status->volumes_kept)) render_message("orlop: %s", status->volumes_kept);
}

/* What a node says of a volume decides about its own copy alone. TOLD: the names of those that were removed. */
static int remove_volume(struct client *c, const Orlop__VolumeInfo *v, struct strv *told,
                         struct arena *a) {
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    q.name = v->name;
    q.node = v->node;
    q.unless_named = true;
    Orlop__Empty *answer;
    struct err err = {0};
    int r = client_try(c, ORLOP__METHOD__VOLUME_REMOVE, &q, a, &answer, &err);
    if (r == 0 && !strv_has(told, v->name)) {
        ensure(strv_add(told, v->name) == 0);
        render_message("%s: volume %s removed", v->app, v->name);
    }
    if (r == -EBUSY) render_message("orlop: %s", err.text);
    if (r < 0 && r != -EBUSY && r != -ENOENT) return cli_fail(cli_exit_of(r), "%s", err.text);
    return EXIT_OK;
}

/* Ends the backups of its bind mounts, whose files stay, and its being a clone. A client that may not list the
 * records leaves them. */
static int forget_records(struct client *c, const char *app, struct arena *a) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    struct err err = {0};
    const Orlop__DataList *list;
    q.app = need(arena_strdup(a, app));
    int r = client_try(c, ORLOP__DATA_METHOD__DATA_LIST, &q, a, &list, &err);
    if (r < 0) return r == -EPERM ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
    for (size_t i = 0; !r && i < list->n_entries; i++) {
        Orlop__DataRemoveRequest remove = ORLOP__DATA_REMOVE_REQUEST__INIT;
        remove.name = list->entries[i]->name;
        remove.node = list->entries[i]->node;
        if (str_eq(list->entries[i]->kind, "bind"))
            r = client_write(c, ORLOP__DATA_METHOD__DATA_REMOVE, &remove);
    }
    if (r || !list->removed_clone) return r;

    Orlop__DataRemoveRequest forget = ORLOP__DATA_REMOVE_REQUEST__INIT;
    forget.clone = q.app;
    return client_write(c, ORLOP__DATA_METHOD__DATA_REMOVE, &forget);
}

/* There is no such app (any more): its volumes may be there, of a `down` without -v. */
static int remove_left_volumes(struct client *c, const char *app, struct arena *a, size_t *ret_n) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    const Orlop__VolumeListAnswer *list;
    int r = client_call(c, ORLOP__METHOD__VOLUME_LIST, &q, a, &list);
    if (r) return r;
    auto_strv struct strv told = {0};
    for (size_t i = 0; i < list->n_volumes && !r; i++) {
        if (!str_eq(list->volumes[i]->app, app)) continue;
        r = remove_volume(c, list->volumes[i], &told, a);
        (*ret_n)++;
    }
    if (!r) r = removed_volumes_check_unlisted(c, app, list);
    return r ? r : forget_records(c, app, a);
}

/* --rmi: what the app runs, or (local) only what was built and has no name but the one made up for it. */
static void choose_of(const Orlop__App *spec, const char *app, bool local, struct strv *ret) {
    for (size_t i = 0; i < spec->n_services; i++) {
        const Orlop__Service *s = spec->services[i];
        auto_free char *made_up = need(mem_printf("%s-%s", app, s->name));
        if ((!local || str_eq(s->image, made_up)) && !strv_has(ret, s->image))
            ensure(strv_add(ret, s->image) == 0);
    }
}

static bool is_there(struct client *c, const char *image, struct arena *a) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageInfo *answer;
    q.name = image;
    return client_try(c, ORLOP__METHOD__IMAGE_INSPECT, &q, a, &answer, NULL) == 0;
}

/* What the file names and nothing runs: it was built only, or the app has gone already. */
static void choose_of_file(struct cli *cli, struct client *c, const char *app, bool local,
                           struct arena *a, struct strv *ret) {
    struct compose_project *p = NULL;
    auto_strv struct strv named = {0};
    Orlop__App *spec;
    if (stored_variables_load_quietly(cli, NULL, &c, &p) == 0 &&
        compose_to_manifest(p, a, &spec) == 0)
        choose_of(spec, app, local, &named);
    for (size_t i = 0; i < named.n; i++)
        if (!strv_has(ret, named.v[i]) && is_there(c, named.v[i], a))
            ensure(strv_add(ret, named.v[i]) == 0);
    compose_project_free(p);
}

static int choose_images(struct cli *cli, struct client *c, char *app, bool local,
                         struct strv *ret) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppSpecAnswer *answer;
    struct err err = {0};
    q.app = app;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, &q, &a, &answer, &err);
    if (r == 0) choose_of(answer->app, app, local, ret);
    if (r == -ENOENT || (r == 0 && local)) choose_of_file(cli, c, app, local, &a, ret);
    return r < 0 && r != -ENOENT ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

/* Others may use it: then it stays, and that is said. */
static void remove_images(struct client *c, const struct strv *images) {
    for (size_t i = 0; i < images->n; i++) {
        Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
        struct arena a;
        Orlop__ImageRemoveAnswer *answer;
        struct err err = {0};
        q.name = images->v[i];
        arena_init(&a, CLIENT_ARENA_MAX);
        int r = client_try(c, ORLOP__METHOD__IMAGE_REMOVE, &q, &a, &answer, &err);
        if (r == 0)
            fprintf(stderr, " Image %s  Removed\n", q.name);
        else if (r != -ENOENT)
            render_message("orlop: cannot remove image %s: %s", q.name, err.text);
        arena_fini(&a);
    }
}

static int remove_all(struct cli *cli, struct client *c, const struct down *d, char *app,
                      struct arena *a) {
    auto_strv struct strv images = {0};
    int r = d->rmi ? choose_images(cli, c, app, str_eq(d->rmi, "local"), &images) : 0;
    if (!r) r = remove_app(c, app, d, cli->dry_run, a);
    if (cli->dry_run) {
        size_t volumes = 0;
        if (d->volumes && (!r || r == -ENOENT)) r = preview_volumes(c, app, a, &volumes) ?: r;
        if (r == -ENOENT && (images.n || volumes)) r = 0;
        for (size_t i = 0; !r && i < images.n; i++) dry_run_print("Image", images.v[i], "Removed");
    } else if (r == -ENOENT) {
        size_t left = 0;
        r = d->volumes ? remove_left_volumes(c, app, a, &left) : EXIT_OK;
        if (!r) remove_images(c, &images);
        if (!r && !left && !images.n)
            fprintf(stderr, "orlop: no such app %s: nothing to remove\n", app);
    } else if (r == 0 && !d->detach) {
        const struct wait w = wait_start(d->wait_s, clock_mono_ms());
        r = deploy_follow_removal(c, app, d->wait_s);
        if (r == EXIT_OK && d->volumes) r = removed_volumes_wait(c, app, w);
        if (r == EXIT_OK) fprintf(stderr, "%s: removed\n", app);
        if (r == EXIT_OK) say_kept(c, app, a);
        if (r == EXIT_OK) remove_images(c, &images);
    }
    return r;
}

int down_remove_with_all_volumes(struct cli *cli, struct client *c, char *app, uint32_t wait_s,
                                 bool *ret_found) {
    const struct down d = {.volumes = true, .wait_s = wait_s, .rmi = "local"};
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    const Orlop__AppStatusAnswer *status;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    q.app = app;
    int r = client_try(c, ORLOP__METHOD__APP_STATUS, &q, &a, &status, &err);
    if (r < 0 && r != -ENOENT) return cli_fail(cli_exit_of(r), "%s", err.text);

    const bool is_deployed = r == 0 && status->exists;
    size_t n_volumes = 0;
    r = is_deployed ? remove_all(cli, c, &d, app, &a) : 0;
    if (!r) r = remove_left_volumes(c, app, &a, &n_volumes);
    *ret_found = is_deployed || n_volumes;
    return r;
}

/* Of services alone: their containers go, the app stays. */
static int remove_services(struct cli *cli, const struct down *d, const char *timeout,
                           const struct args *args) {
    const struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_REMOVE,
                           .stop = true,
                           .force = true,
                           .volumes = d->volumes,
                           .timeout = timeout,
                           .wait_timeout_s = d->wait_s};
    auto_free char *app = NULL;
    const char *given = cli->project.name;
    int r = project_app(cli, true, &app);
    cli->project.name = app; /* a file on stdin can be read only once */
    if (!r) r = lifecycle_run(cli, &usage, &l, args);
    cli->project.name = given;
    return r;
}

/* Called as Docker Compose, what the file does not have stays, and all that the app shares with it.
 * *RET_SOME: there is such, so the containers of the file's services alone were removed. */
static int leave_orphans(struct cli *cli, const struct down *d, const char *timeout,
                         bool *ret_some) {
    auto_strv struct strv file = {0}, orphans = {0}, own = {0};
    struct client *c = NULL;
    struct arena a;
    auto_free char *app = NULL;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    const Orlop__AppStatusAnswer *now = NULL;
    bool has_file = false;
    int r = mode_of(cli)->by_file ? stored_variables_list_services(cli, true, &file, &has_file) : 0;
    if (!has_file) return r;

    arena_init(&a, CLIENT_ARENA_MAX);
    r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    q.app = app;
    if (!r) r = client_call(c, ORLOP__METHOD__APP_STATUS, &q, &a, &now);
    if (!r) {
        orphans_find(now, &file, &orphans);
        for (size_t i = 0; orphans.n && i < now->n_services; i++)
            if (strv_has(&file, now->services[i]->service))
                ensure(strv_add(&own, now->services[i]->service) == 0);
    }
    client_close(c);
    arena_fini(&a);
    orphans_warn(&orphans);
    *ret_some = orphans.n > 0;
    if (*ret_some && (d->volumes || d->rmi))
        fputs("orlop: named volumes and images are kept while orphan containers exist\n", stderr);
    if (!r && own.n)
        r = remove_services(cli, d, timeout, &(struct args){.operands = own.v, .n = (int) own.n});
    return r;
}

int cmd_down(struct cli *cli, int argc, char **argv) {
    struct down d = {0};
    bool orphans = false;
    struct life stop = {.verb = ORLOP__LIFE_VERB__LIFE_STOP, .whole = true, .before_removal = true};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'t', "timeout", "TIME", OPT_TEXT, &stop.timeout,
         "time before a container is killed (default: its stop_grace_period)"},
        {'v', "volumes", NULL, OPT_FLAG, &d.volumes,
         "remove the named volumes too, unless another app uses them"},
        {0, "rmi", "local|all", OPT_TEXT, &d.rmi,
         "also remove images: all, or only built images without a custom tag"},
        {'d', "detach", NULL, OPT_FLAG, &d.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &d.wait_s, "maximum time to wait"},
        {0, "remove-orphans", NULL, OPT_FLAG, &orphans,
         "also remove services not in the file (default, except in 'orlop compose')"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    bool some = args.n > 0;
    if (d.rmi && !str_eq(d.rmi, "local") && !str_eq(d.rmi, "all"))
        r = args_error(&usage, "--rmi: '%s' is neither 'local' nor 'all'", d.rmi);
    else if (d.rmi && (d.detach || some))
        r = args_error(&usage, "--rmi cannot be combined with --detach or service names");
    else if (some)
        r = remove_services(cli, &d, stop.timeout, &args);
    else if (!orphans)
        r = leave_orphans(cli, &d, stop.timeout, &some);
    if (r || some) return r;
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    if (orphans) consent_allow_kind(CONSEQUENCE_OTHER_PROJECT);
    r = project_app_and_files(cli, false, &app, &d.files);
    if (!r) r = client_open(cli, &c);
    if (!r && stop.timeout && !cli->dry_run && !removal_is_refused(c, app, &d, &a))
        r = lifecycle_run(cli, &usage, &stop, &args);
    if (!r) r = remove_all(cli, c, &d, app, &a);
    project_files_fini(&d.files);
    return r;
}
