// SPDX-License-Identifier: Apache-2.0
/* orlop watch: syncs changes under the `develop.watch` paths to containers, or rebuilds their images.
 * It runs `up` (unless --no-up), catches up on changes since the images were built, then waits for more. Matching
 * triggers run in the file's order, but rebuilds first. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/commands/images/image_store.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/containers.h"
#include "cli/operations/up/up.h"
#include "cli/operations/watch/restart.h"
#include "cli/operations/watch/sync.h"
#include "cli/operations/watch/tree.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "watch [OPTIONS] [SERVICE...]",
    .may_harm = true,
    .summary = "Watch the paths in 'develop.watch' until Ctrl-C. On a change, either rebuild the\n"
               "image, or sync the files to the containers and optionally restart them or run a\n"
               "command. Syncing needs no tools in the image.",
    .max = -1,
};

enum { QUIET_MS = 300, TRIGGERS_MAX = 1000, TRIES_MAX = 20, TRY_MS = 100 };

struct watch {
    struct cli *cli;
    struct compose_project *project;
    const struct args *args; /* the services that are named */
    bool prune, quiet;
    bool unbuilt; /* `up` failed before deploying; retry on the next change */
    struct trigger *triggers;
    struct strv *owed; /* per trigger: unsynced files, retried with the next change */
    size_t n;
    struct watch_tree tree;
};

/* --- watched paths ---------------------------------------------------------------------------- */

static bool enters(void *ctx, const char *folder) {
    const struct watch *w = ctx;
    for (size_t i = 0; i < w->n; i++)
        if (trigger_should_watch_dir(&w->triggers[i], folder)) return true;
    return false;
}

static bool wants(void *ctx, const char *path) {
    const struct watch *w = ctx;
    for (size_t i = 0; i < w->n; i++)
        if (trigger_matches_path(&w->triggers[i], path)) return true;
    return false;
}

static int add_service_watch_rules(struct watch *w, const char *service) {
    const struct compose_watch *list;
    const struct compose_build *build = NULL;
    struct err err = {0};
    size_t n;
    ensure(compose_get_watch_rules(w->project, service, &list, &n) == 0);
    if (n && compose_build_of(w->project, service, &build) == -EINVAL) {
        compose_print_issues(w->project, stderr);
        return EXIT_MANIFEST;
    }
    for (size_t i = 0; i < n; i++) {
        if (w->n == TRIGGERS_MAX)
            return cli_fail(EXIT_USAGE, "too many watch rules (limit %d)", TRIGGERS_MAX);
        if (list[i].action == COMPOSE_WATCH_REBUILD && !build)
            return cli_fail(EXIT_MANIFEST, "service %s is not built: 'rebuild' needs a 'build'",
                            service);
        if (trigger_init(&w->triggers[w->n++], service, &list[i], build, &err) < 0)
            return cli_fail(EXIT_FAILED, "%s", err.text);
    }
    return 0;
}

static int load_watch_rules(struct watch *w, const struct args *only) {
    struct strv all = {0};
    int r = 0;
    w->triggers = need(mem_array(TRIGGERS_MAX, sizeof *w->triggers));
    w->owed = need(mem_array(TRIGGERS_MAX, sizeof *w->owed));
    ensure(compose_services(w->project, &all) == 0);
    for (int i = 0; i < only->n && !r; i++)
        if (!strv_has(&all, only->operands[i]))
            r = cli_fail(EXIT_NOT_FOUND, "no such service %s", only->operands[i]);
    for (size_t i = 0; i < all.n && !r; i++) {
        bool wanted = only->n == 0;
        for (int k = 0; k < only->n; k++) wanted |= str_eq(only->operands[k], all.v[i]);
        if (wanted) r = add_service_watch_rules(w, all.v[i]);
    }
    strv_fini(&all);
    if (!r && !w->n) r = cli_fail(EXIT_MANIFEST, "none of these services has a 'develop.watch'");
    return r;
}

/* --- actions ---------------------------------------------------------------------------------- */

/* Runs another command with the same app and Compose files. */
static int run_cli_command(struct watch *w, int (*run)(struct cli *, int, char **),
                           const char **words) {
    int n = 0;
    while (words[n]) n++;
    return run(w->cli, n, str_argv(words));
}

/* Deploys the watched services and their dependencies. */
static int run_up_for_watched_services(struct watch *w) {
    const char **up = need(mem_array((size_t) w->args->n + 4, sizeof *up));
    up[0] = "up";
    up[1] = "--build";
    up[2] = "--wait";
    for (int i = 0; i < w->args->n; i++) up[i + 3] = w->args->operands[i];
    int r = run_cli_command(w, cmd_up, up);
    mem_free(up);
    w->unbuilt = r && r != EXIT_DEPLOYMENT;
    return r;
}

static int rebuild(struct watch *w, const char *service) {
    const char *up[] = {
        "up", "--build", "--no-deps", "--wait", service, w->quiet ? "--quiet-pull" : NULL, NULL};
    int r = run_cli_command(w, cmd_up, up);
    return r || !w->prune ? r : image_prune_replaced(w->cli);
}

static int restart(struct watch *w, const char *service) {
    return watch_restart(w->cli, compose_name(w->project), service);
}

static int exec_in_containers(struct watch *w, const struct trigger *t,
                              const struct strv *containers) {
    const struct compose_watch *what = t->what;
    size_t n = 0, most = 9;
    for (const char *const *s = what->exec; *s; s++) most++;
    for (const char *const *s = what->exec_env; *s; s++) most += 2;
    const char **words = need(mem_array(most, sizeof *words));
    words[n++] = "exec";
    words[n++] = "-T";
    if (what->exec_user) words[n++] = "-u", words[n++] = what->exec_user;
    if (what->exec_directory) words[n++] = "-w", words[n++] = what->exec_directory;
    if (what->exec_privileged) words[n++] = "--privileged";
    for (const char *const *s = what->exec_env; *s; s++) {
        words[n++] = "-e";
        words[n++] = *s;
    }
    size_t place = n++;
    for (const char *const *s = what->exec; *s; s++) words[n++] = *s;
    int r = 0;
    for (size_t i = 0; i < containers->n && !r; i++) {
        words[place] = containers->v[i];
        r = run_cli_command(w, cmd_exec, words);
    }
    mem_free(words);
    return r;
}

/* --- files into containers -------------------------------------------------------------------- */

struct found {
    struct strv all, running; /* ids */
    bool failed;              /* a container is down because of an error */
};

/* A container that is waiting to restart cannot receive files, so it is stopped first. */
static int add_sync_target_container(struct watch *w, const Orlop__TaskInfo *t, struct found *ret) {
    Orlop__TaskState state = t->status ? t->status->state : ORLOP__TASK_STATE__PENDING;
    bool between = state > ORLOP__TASK_STATE__ASSIGNED && state < ORLOP__TASK_STATE__RUNNING &&
                   (t->status->started_unix_ms || t->status->restarts);
    bool failed =
        state == ORLOP__TASK_STATE__FAILED || state == ORLOP__TASK_STATE__REJECTED || between;
    ret->failed |= failed && !t->stopped;
    ensure(strv_add(&ret->all, t->task) == 0);
    if (state == ORLOP__TASK_STATE__RUNNING) ensure(strv_add(&ret->running, t->task) == 0);
    return between ? watch_stop_container(w->cli, compose_name(w->project), t->name) : 0;
}

static int find_containers(struct watch *w, const char *service, struct found *ret) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *name = service;
    const struct args names = {.operands = &name, .n = 1};
    const struct containers_query q = {
        .app = compose_name(w->project), .names = &names, .all = true};
    Orlop__TaskListAnswer *list;
    int r = client_open(w->cli, &c);
    if (!r) r = containers_list(c, &q, &a, &list);
    for (size_t i = 0; !r && i < list->n_tasks; i++)
        r = add_sync_target_container(w, list->tasks[i], ret);
    return r;
}

static void queue_unsynced_files(const struct watch *w, const struct trigger *t,
                                 const struct strv *files) {
    char more[32] = "";
    if (files->n > 1) snprintf(more, sizeof more, " and %zu more", files->n - 1);
    (void) cli_fail(EXIT_FAILED,
                    "%s%s reached no container of %s; will retry %s on the next change",
                    files->v[0], more, t->service, files->n > 1 ? "them" : "it");
    struct strv *owed = &w->owed[t - w->triggers];
    for (size_t i = 0; i < files->n; i++)
        if (!strv_has(owed, files->v[i])) ensure(strv_add(owed, files->v[i]) == 0);
}

static void reset_container_lists(struct found *f) {
    strv_fini(&f->all);
    strv_fini(&f->running);
    f->failed = false;
}

/* Retries if a container exits during the copy. */
static int sync_to_service_containers(struct watch *w, const struct trigger *t,
                                      const struct strv *changed, struct found *found,
                                      size_t *ret_reached) {
    int r = 0;
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        bool failed = found->failed;
        reset_container_lists(found);
        if (tries) (void) poll(NULL, 0, TRY_MS);
        r = find_containers(w, t->service, found);
        found->failed |= failed;
        *ret_reached = 0;
        if (!r) r = sync_files(w->cli, t, changed, &found->all, ret_reached);
        if (r != SYNC_AGAIN) return r;
    }
    return cli_fail(EXIT_FAILED, "a container of %s restarts too often to copy files into it",
                    t->service);
}

/* Also syncs to stopped containers. Failed ones are restarted, because the change may fix them. */
static int sync_then_exec_or_restart(struct watch *w, const struct trigger *t,
                                     const struct strv *changed) {
    struct found found = {0};
    size_t reached = 0;
    int r = sync_to_service_containers(w, t, changed, &found, &reached);
    if (reached)
        strv_fini(&w->owed[t - w->triggers]);
    else if (r != EXIT_INTERRUPTED)
        queue_unsynced_files(w, t, changed);
    if (reached && t->what->action == COMPOSE_WATCH_SYNC_EXEC)
        r = exec_in_containers(w, t, &found.running);
    if (reached && (found.failed || t->what->action == COMPOSE_WATCH_SYNC_RESTART))
        r = restart(w, t->service);
    reset_container_lists(&found);
    return r;
}

/* Errors are printed, and the next change retries. */
static void run_trigger(struct watch *w, const struct trigger *t, const struct strv *changed) {
    if (client_ever_interrupted()) return; /* a nested command may have caught Ctrl-C */
    static const char *const words[] = {[COMPOSE_WATCH_REBUILD] = "Rebuilding",
                                        [COMPOSE_WATCH_SYNC] = "Syncing",
                                        [COMPOSE_WATCH_RESTART] = "Restarting",
                                        [COMPOSE_WATCH_SYNC_RESTART] = "Syncing and restarting",
                                        [COMPOSE_WATCH_SYNC_EXEC] = "Syncing"};
    printf("%s service \"%s\" after %zu changes were detected\n", words[t->what->action],
           t->service, changed->n);
    fflush(stdout);
    if (t->what->action == COMPOSE_WATCH_REBUILD)
        (void) rebuild(w, t->service);
    else if (t->what->action == COMPOSE_WATCH_RESTART)
        (void) restart(w, t->service);
    else
        (void) sync_then_exec_or_restart(w, t, changed);
}

/* Returns whether trigger I has acted. */
static bool run_if_matched(struct watch *w, size_t i, const struct strv *changed) {
    auto_strv struct strv own = {0};
    for (size_t k = 0; k < changed->n; k++)
        if (trigger_matches_path(&w->triggers[i], changed->v[k]))
            ensure(strv_add(&own, changed->v[k]) == 0);
    for (size_t k = 0; k < w->owed[i].n && own.n; k++)
        if (!strv_has(&own, w->owed[i].v[k])) ensure(strv_add(&own, w->owed[i].v[k]) == 0);
    if (own.n) run_trigger(w, &w->triggers[i], &own);
    return own.n;
}

/* The other rules also apply after a rebuild, because the new image need not contain their files. */
static void run_triggers(struct watch *w, const struct strv *changed) {
    auto_strv struct strv rebuilt = {0};
    for (size_t i = 0; i < w->n; i++) {
        const struct trigger *t = &w->triggers[i];
        if (t->what->action == COMPOSE_WATCH_REBUILD && !strv_has(&rebuilt, t->service) &&
            run_if_matched(w, i, changed))
            ensure(strv_add(&rebuilt, t->service) == 0);
    }
    for (size_t i = 0; i < w->n; i++)
        if (w->triggers[i].what->action != COMPOSE_WATCH_REBUILD)
            (void) run_if_matched(w, i, changed);
}

/* --- startup ---------------------------------------------------------------------------------- */

/* The creation time of the service's image in Unix seconds, or 0 if unknown. */
static int64_t image_created_at(struct watch *w, const char *service) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *name = service;
    const struct args names = {.operands = &name, .n = 1};
    const struct containers_query q = {
        .app = compose_name(w->project), .names = &names, .all = true};
    Orlop__TaskListAnswer *list;
    Orlop__ImageRef m = ORLOP__IMAGE_REF__INIT;
    struct err err = {0};
    Orlop__ImageInfo *answer;
    int64_t at = 0;
    if (client_open(w->cli, &c) == 0 && containers_list(c, &q, &a, &list) == 0 && list->n_tasks) {
        m.name = list->tasks[0]->image;
        if (client_try(c, ORLOP__METHOD__IMAGE_INSPECT, &m, &a, &answer, &err) == 0)
            at = answer->created_unix_ms / 1000;
    }
    return at;
}

/* Syncs the files that are newer than the image, including those from the same second. */
static void sync_newer_files(struct watch *w, const struct strv *files) {
    for (size_t i = 0; i < w->n; i++) {
        const struct trigger *t = &w->triggers[i];
        struct strv own = {0};
        struct stat st;
        if (!*t->what->target) continue;
        int64_t made = t->what->initial_sync ? 0 : image_created_at(w, t->service);
        for (size_t k = 0; k < files->n; k++)
            if (trigger_matches_path(t, files->v[k]) && lstat(files->v[k], &st) == 0 &&
                (st.st_mtim.tv_sec >= made || st.st_ctim.tv_sec >= made))
                ensure(strv_add(&own, files->v[k]) == 0);
        if (own.n) run_trigger(w, t, &own);
        strv_fini(&own);
    }
}

static int watch_and_list_all_paths(struct watch *w, struct strv *files, struct err *err) {
    int r = 0;
    w->tree.lost = false;
    for (size_t i = 0; i < w->n && r == 0; i++)
        r = watch_tree_add(&w->tree, w->triggers[i].what->path, files, err);
    return r;
}

static int initial_sync(struct watch *w, struct err *err) {
    auto_strv struct strv files = {0};
    int r = watch_and_list_all_paths(w, &files, err);
    if (r == 0 && !w->unbuilt) sync_newer_files(w, &files);
    return r;
}

/* Retries `up` while there are no containers to sync to. */
static int retry_up_and_initial_sync(struct watch *w, struct err *err) {
    (void) run_up_for_watched_services(w); /* it prints its errors, and the next change retries */
    return w->unbuilt ? 0 : initial_sync(w, err);
}

static int watch_loop(struct watch *w) {
    struct err err = {0};
    int r = watch_tree_open(&w->tree, &err);
    w->tree.enters = enters;
    w->tree.wants = wants;
    w->tree.ctx = w;
    if (r == 0) r = initial_sync(w, &err);
    if (r == 0) printf("Watch enabled\n");
    while (r == 0 && !client_ever_interrupted()) {
        struct strv changed = {0};
        fflush(stdout);
        r = watch_tree_wait(&w->tree, QUIET_MS, &changed, &err);
        if (r == 0 && w->tree.lost)
            r = watch_and_list_all_paths(w, &changed, &err); /* anything may have changed */
        if (r == 0 && changed.n && w->unbuilt)
            r = retry_up_and_initial_sync(w, &err);
        else if (r == 0)
            run_triggers(w, &changed);
        strv_fini(&changed);
    }
    watch_tree_close(&w->tree);
    if (client_ever_interrupted()) return EXIT_INTERRUPTED;
    return cli_fail(EXIT_FAILED, "%s", err.text);
}

static int load_project(struct watch *w) {
    const struct strv services = {.v = w->args->operands, .n = (size_t) w->args->n};
    auto_client struct client *c = NULL;
    stored_variables_freeze_project(w->cli, &services);
    return stored_variables_load_project(w->cli, NULL, &c, &w->project);
}

static int run(struct watch *w, enum up_watch from) {
    int r = load_project(w);
    if (!r) r = load_watch_rules(w, w->args);
    w->unbuilt = from == UP_WATCH_UNBUILT;
    if (!r && from == UP_WATCH_FIRST && (r = run_up_for_watched_services(w)) &&
        up_watch_continues_after_error(r))
        r = 0;
    if (!r) r = watch_loop(w);
    for (size_t i = 0; i < w->n; i++) {
        trigger_fini(&w->triggers[i]);
        strv_fini(&w->owed[i]);
    }
    mem_free(w->triggers);
    mem_free(w->owed);
    compose_project_free(w->project);
    return r;
}

int up_watch(struct cli *cli, const struct args *args, enum up_watch begin) {
    struct watch w = {.cli = cli, .args = args, .prune = true};
    return run(&w, begin);
}

int cmd_watch(struct cli *cli, int argc, char **argv) {
    struct watch w = {.cli = cli, .prune = true};
    auto_args struct args args = {0};
    bool no_up = false;
    const struct opt opts[] = {
        {0, "no-up", NULL, OPT_FLAG, &no_up, "do not build and start the services first"},
        {0, "prune", NULL, OPT_FLAG, &w.prune, "run 'image prune' after each rebuild (default)"},
        {0, "quiet", NULL, OPT_FLAG, &w.quiet, "hide build output"},
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    w.args = &args;
    return run(&w, no_up ? UP_WATCH_RUNS : UP_WATCH_FIRST);
}
