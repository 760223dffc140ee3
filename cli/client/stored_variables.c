// SPDX-License-Identifier: Apache-2.0
#include "stored_variables.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "open.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "proto/platform/program.h"
#include "proto/validate/variables.h"

enum { PACKED_MAX = 2 * VARIABLES_BYTES_PER_APP };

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

    q.app = app;
    const int r =
        client_try(*f->client, ORLOP__VARIABLE_METHOD__VARIABLE_VALUES, &q, f->arena, &m, &err);
    if (r == 0) return m;

    /* A client that may not read the variables may not deploy the app either. */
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
    if (r == 0) client_set_deployed_app(compose_name(*ret));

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

int stored_variables_load_if_valid(struct cli *cli, struct client **client,
                                   struct compose_project **ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct fetch f = {.cli = cli, .client = client, .arena = &a};
    const struct compose_options o = options_with(&f, NULL);
    if (project_load_quietly(cli, &o, ret) < 0 || f.failure) compose_project_free(steal_ptr(ret));
    return f.failure;
}

int stored_variables_list_services(struct cli *cli, bool all, struct strv *ret, bool *ret_loaded) {
    auto_client struct client *c = NULL;
    struct compose_project *p = NULL;
    const int r = stored_variables_load_if_valid(cli, &c, &p);
    if (p) ensure(compose_services(p, ret) == 0);
    if (p && all) ensure(compose_inactive(p, ret) == 0);
    *ret_loaded = p != NULL;
    compose_project_free(p);
    return r;
}

/* --- before a fork --------------------------------------------------------------------------- */

[[noreturn]] static void fetch_and_write(struct fetch *f, const char *app, int fd) {
    size_t len = 0;
    const Orlop__AppVariables *m = fetch_variables(f, app);
    const uint8_t *packed = m ? pb_pack(&m->base, &len) : NULL;
    const bool sent = packed && fd_write_all(fd, packed, len) == 0;
    client_close(*f->client);
    _exit(sent ? EXIT_OK : EXIT_FAILED);
}

/* nng cannot be used after a fork if it was used before, and `up --watch` forks after the freeze. */
static const Orlop__AppVariables *fetch_in_child(void *ctx, const char *app) {
    struct fetch *f = ctx;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return NULL;
    auto_fd int reader = ends[0], writer = ends[1];
    const pid_t pid = fork();
    if (pid < 0) return NULL;
    if (pid == 0) fetch_and_write(f, app, writer);

    fd_close(&writer);
    uint8_t *packed = need(arena_alloc(f->arena, PACKED_MAX));
    const ssize_t len = fd_read_full(reader, packed, PACKED_MAX);
    fd_close(&reader);
    if (program_wait(pid) != 0 || len < 0) return NULL;
    return arena_unpack(f->arena, &orlop__app_variables__descriptor, packed, (size_t) len);
}

void stored_variables_freeze_project(struct cli *cli, const struct strv *services) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct client *of_child = NULL;
    struct fetch f = {.cli = cli, .client = &of_child, .arena = &a, .quiet = true};
    const struct compose_options o = {
        .services = *services, .stored = fetch_in_child, .stored_ctx = &f};
    project_freeze(cli, &o);
}
