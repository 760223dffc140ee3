// SPDX-License-Identifier: Apache-2.0
#include "stored_variables.h"

#include <errno.h>

#include "open.h"

/* The loader asks for the variables once it knows the app's name. */
struct fetch {
    struct cli *cli;
    struct client **client;
    struct arena *arena;
    bool quiet;
    int failure; /* an exit code */
};

static int connect_once(const struct fetch *f) {
    if (*f->client) return 0;
    if (!f->quiet) return client_open(f->cli, f->client);
    return cli_paths(f->cli) || client_reopen(f->cli, f->client) < 0 ? EXIT_NOT_RUNNING : 0;
}

static const Orlop__AppVariables *fetch_variables(void *ctx, const char *app) {
    struct fetch *f = ctx;
    Orlop__VariableRequest q = ORLOP__VARIABLE_REQUEST__INIT;
    const Orlop__AppVariables *m = NULL;
    struct err err = {0};
    f->failure = connect_once(f);
    if (f->failure) return NULL;

    q.app = (char *) (uintptr_t) app;
    const int r =
        client_try(*f->client, ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, &q, f->arena, &m, &err);
    if (r == 0) return m;

    /* An older cluster has no variables, and a client that may not read them may not deploy the app either. */
    if (client_error_means_absent(r)) return NULL;
    f->failure = f->quiet ? EXIT_FAILED : cli_fail(cli_exit_of(r), "%s", err.text);
    return NULL;
}

static struct compose_options options_with(struct fetch *f, const struct compose_options *extra) {
    struct compose_options o = extra ? *extra : (struct compose_options){0};
    o.stored = fetch_variables;
    o.stored_ctx = f;
    return o;
}

int stored_variables_load_project(struct cli *cli, const struct compose_options *extra,
                                  struct client **client, struct compose_project **ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct fetch f = {.cli = cli, .client = client, .arena = &a};
    const struct compose_options o = options_with(&f, extra);
    const int r = project_load(cli, &o, ret);

    /* Without the cluster, the files are known to be invalid only if they lack nothing that it could store. */
    const bool is_invalid = r && (!f.failure || !*ret || !compose_lacks_variables(*ret));
    return is_invalid ? r : f.failure;
}

int stored_variables_load_quietly(struct cli *cli, const struct compose_options *extra,
                                  struct client **client, struct compose_project **ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct fetch f = {.cli = cli, .client = client, .arena = &a, .quiet = true};
    const struct compose_options o = options_with(&f, extra);
    const int r = project_load_quietly(cli, &o, ret);
    return f.failure ? -ENOTCONN : r;
}

bool stored_variables_list_services(struct cli *cli, bool all, struct strv *ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_client struct client *c = NULL;
    struct fetch f = {.cli = cli, .client = &c, .arena = &a, .quiet = true};
    const struct compose_options o = options_with(&f, NULL);
    struct compose_project *p = NULL;
    const bool loaded = project_load_quietly(cli, &o, &p) == 0;
    if (loaded) ensure(compose_services(p, ret) == 0);
    if (loaded && all) ensure(compose_inactive(p, ret) == 0);
    compose_project_free(p);
    return loaded;
}

void stored_variables_freeze_project(struct cli *cli, const struct strv *services) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_client struct client *c = NULL;
    struct fetch f = {.cli = cli, .client = &c, .arena = &a, .quiet = true};
    const struct compose_options o =
        options_with(&f, &(struct compose_options){.services = *services});
    project_freeze(cli, &o);
}
