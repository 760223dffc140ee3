// SPDX-License-Identifier: Apache-2.0
#include "builder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/docker/build.h"
#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/fs/tree.h"
#include "runtime/linux/build_cache.h"

enum { PEER = 3 }; /* the builder's socket to the HTTP worker */

/* --- input ------------------------------------------------------------------------------------- */

static json_t *read_options(struct err *err) {
    uint32_t n = 0;
    bool fits = fd_read_full(PEER, &n, sizeof n) == sizeof n && n <= BUILDER_OPTIONS_MAX;
    auto_free char *text = need(mem_zalloc(fits ? n + 1 : 1));
    json_t *sent = fits && fd_read_full(PEER, text, n) == (ssize_t) n ? json_loads(text, 0, NULL)
                                                                      : NULL,
           *options = schema_validate(sent, docker_build_schema, err);
    json_decref(sent);
    return options;
}

static int unpack_tar_from_fd(int in, const char *to, struct err *err) {
    const struct tree_unpack how = {.in = in, .root = -1, .to = to, .into = true};
    size_t left_out = 0;
    int r = tree_unpack(&how, &left_out, err);
    if (r == 0) tree_warn_skipped(left_out, PEER);
    return r;
}

static int unpack_gzip(const char *to, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    const char *argv[] = {"gzip", "-d", NULL};
    int ends[2];
    pid_t pid = -1;
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot create a pipe");
    auto_fd int from = ends[0], into = ends[1];
    const struct program_fd fds[] = {
        {PEER, STDIN_FILENO}, {into, STDOUT_FILENO}, {PEER, STDERR_FILENO}};
    int r = program_in_path("gzip", path);
    if (r == 0) r = program_spawn(path, argv, fds, array_len(fds), false, &pid);
    if (r < 0) return err_set(err, r, "cannot start gzip");
    fd_close(&into);
    r = unpack_tar_from_fd(from, to, err);
    if (r < 0) (void) kill(pid, SIGKILL);
    return program_wait(pid) != 0 && r == 0 ? err_say(err, -EBADMSG, "invalid gzip data") : r;
}

static int unpack_build_context(const char *to, struct err *err) {
    unsigned char first[2] = {0};
    if (mkdir(to, 0755) < 0) return err_set(err, -errno, "cannot create %s", to);
    /* Input shorter than the gzip magic is rejected later, as an invalid tar. */
    (void) !recv(PEER, first, sizeof first, MSG_PEEK | MSG_WAITALL);
    int r = first[0] == 0x1f && first[1] == 0x8b ? unpack_gzip(to, err)
                                                 : unpack_tar_from_fd(PEER, to, err);
    return r < 0 ? err_wrap(err, r, "cannot unpack the context") : 0;
}

/* --- the build --------------------------------------------------------------------------------- */

/* Frees TEXT. Credentials and build arguments go into a root-only directory, so that they appear in
 * no command line. */
static int write_build_file(const char *name, char *text, struct err *err) {
    int r = files_write_in_dir(".", need(text), strlen(text), err, "%s", name);
    mem_free(text);
    return r;
}

/* Ignores root's own CLI configuration, which may select another cluster or tenant. */
static void set_environment(const char *dir) {
    ensure(setenv("DOCKER_CONFIG", dir, 1) == 0 && setenv("ORLOP_CONFIG_DIR", dir, 1) == 0);
    ensure(unsetenv("ORLOP_CONTEXT") == 0 && unsetenv("ORLOP_TENANT") == 0);
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj",
                         "0"); /* Build steps must not inherit protection from the OOM killer. */
}

/* If the build fails, the child has already written its error to the socket. */
static int run_orlop_build(char *orlop, bool *ret_succeeded, struct err *err) {
    const char *argv[] = {orlop, "-f", "compose.json", "build", "--for-all-apps", NULL};
    const struct program_fd fds[] = {{PEER, STDOUT_FILENO}, {PEER, STDERR_FILENO}};
    pid_t pid = -1;
    int r = program_spawn(orlop, argv, fds, array_len(fds), true, &pid);
    if (r < 0) return err_set(err, r, "cannot start %s", orlop);
    auto_fd int ended = sys_pidfd_open(pid, 0);
    struct pollfd f[] = {{.fd = ended, .events = POLLIN},
                         {.fd = PEER, .events = 0}}; /* poll always reports POLLHUP */
    while (ended >= 0 && poll(f, array_len(f), -1) < 0 && errno == EINTR) continue;
    if (f[1].revents) (void) kill(pid, SIGKILL); /* Buildah and its steps exit with the child */
    *ret_succeeded = program_wait(pid) == 0;
    return 0;
}

static int build(const json_t *options, const struct paths *paths, char *orlop, bool *ret_succeeded,
                 struct err *err) {
    char all[PATHS_FULL_MAX];
    auto_free char *dir = need(mem_printf("%s/XXXXXX", paths_state(paths, "contexts", all)));
    int r = fd_mkdirs(AT_FDCWD, all, 0700);
    if (r == 0 && !mkdtemp(dir)) r = -errno;
    if (r < 0) return err_set(err, r, "cannot create a directory in %s", all);
    set_environment(dir);
    r = chdir(dir) < 0 ? err_set(err, -errno, "cannot enter %s", dir)
                       : unpack_build_context("context", err);
    if (r == 0)
        r = write_build_file("compose.json", docker_build_compose_file(options, "context"), err);
    if (r == 0) r = write_build_file("config.json", docker_build_auth_config(options), err);
    if (r == 0) r = run_orlop_build(orlop, ret_succeeded, err);
    (void) fd_remove_tree(AT_FDCWD, dir); /* the next start removes leftovers */
    return r;
}

void builder_run(const struct paths *paths, char *orlop) {
    struct err err = {0};
    uint64_t freed = 0;
    bool succeeded = false;
    (void) signal(SIGPIPE, SIG_IGN);
    if (fcntl(PEER, F_SETFD, FD_CLOEXEC) < 0) _exit(EXIT_FAILURE);
    json_t *options = read_options(&err);
    int r = options ? 0 : -EINVAL;
    if (schema_flag(options, "prune"))
        succeeded = (r = build_cache_remove(paths, &freed, &err)) == 0;
    else if (options)
        r = build(options, paths, orlop, &succeeded, &err);
    if (r < 0) (void) dprintf(PEER, "orlop: %s\n", err.text);
    (void) dprintf(PEER, "%c%lld", 0, succeeded ? (long long) freed : BUILDER_FAILED);
    _exit(EXIT_SUCCESS);
}
