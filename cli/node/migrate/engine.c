// SPDX-License-Identifier: Apache-2.0
#include "engine.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/docker/create_parts.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

#define UNIX "unix://"

int engine_locate_docker(struct engine *e, const char *host, const struct paths *own) {
    char path[PATHS_FULL_MAX];
    struct stat its, ours;
    if (!host) host = getenv("DOCKER_HOST");
    e->host = str_empty(host) ? UNIX "/var/run/docker.sock" : host;
    if (!str_starts(e->host, UNIX "/"))
        return cli_fail(EXIT_USAGE,
                        "%s is not " UNIX
                        "/PATH: Docker must run on this node, because volumes are copied locally",
                        e->host);
    const char *socket = e->host + strlen(UNIX);
    if (stat(socket, &its) < 0)
        return cli_fail(EXIT_FAILED, "cannot find Docker at %s: %s", socket, err_text(errno));
    if (stat(paths_run(own, "docker.sock", path), &ours) == 0 && ours.st_dev == its.st_dev &&
        ours.st_ino == its.st_ino)
        return cli_fail(EXIT_USAGE,
                        "%s is Orlop's own socket: name Docker's with --host " UNIX "PATH", socket);
    if (program_in_path("docker", e->program) < 0)
        return cli_fail(EXIT_FAILED, "the program 'docker' is not in the PATH");
    return 0;
}

static void build_argv(const struct engine *e, const char *verb, const json_t *operands,
                       struct strv *ret) {
    json_t *each;
    size_t i;
    ensure(strv_add(ret, "docker") == 0 && strv_add(ret, "--host") == 0 &&
           strv_add(ret, e->host) == 0);
    for (const char *at = verb; *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");
        ensure(strv_take(ret, need(mem_strndup(at, n))) == 0);
        at += n;
    }
    if (operands) ensure(strv_add(ret, "--") == 0); /* operands come from Docker's output */
    json_array_foreach(operands, i, each) {
        if (json_is_string(each)) ensure(strv_add(ret, json_string_value(each)) == 0);
    }
}

int engine_spawn_command(const struct engine *e, const char *verb, const json_t *operands,
                         struct engine_run *ret) {
    struct strv argv = {0};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    auto_fd int from = ends[0], to = ends[1];
    build_argv(e, verb, operands, &argv);
    int r = program_spawn(e->program, argv.v, &(struct program_fd){to, STDOUT_FILENO}, 1, false,
                          &ret->pid);
    strv_fini(&argv);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot start %s: %s", e->program, err_text(r));
    ret->out = steal_fd(&from);
    return 0;
}

int engine_wait_command(struct engine_run *run, const char *verb) {
    fd_close(&run->out);
    return program_wait(run->pid) ? cli_fail(EXIT_FAILED, "'docker %s' failed", verb) : 0;
}

/* The caller must call buf_fini() on RET, even on failure. */
static int run_and_capture(const struct engine *e, const char *verb, const json_t *operands,
                           struct buf *ret) {
    struct engine_run run = {.out = -1};
    char piece[4096];
    ssize_t n;
    buf_init(ret, ENGINE_OUTPUT_MAX);
    if (operands && !json_array_size(operands)) return 0;
    int r = engine_spawn_command(e, verb, operands, &run);
    if (r) return r;
    while ((n = fd_read_full(run.out, piece, sizeof piece)) > 0 && !buf_add(ret, piece, (size_t) n))
        continue;
    if (n)
        r = cli_fail(EXIT_FAILED, "read the output of 'docker %s': %s", verb,
                     err_text(n < 0 ? (int) n : buf_error(ret)));
    int ended = engine_wait_command(&run, verb);
    return r ? r : ended;
}

int engine_run_command(const struct engine *e, const char *verb, const json_t *operands) {
    struct buf output;
    int r = run_and_capture(e, verb, operands, &output);
    buf_fini(&output);
    return r;
}

int engine_capture_lines(const struct engine *e, const char *verb, const json_t *operands,
                         json_t **ret) {
    struct buf output;
    int r = run_and_capture(e, verb, operands, &output);
    if (!r && !str_is_utf8(buf_str(&output), output.len))
        r = cli_fail(EXIT_FAILED, "the output of 'docker %s' is not UTF-8", verb);
    if (!r) *ret = need(json_array());
    for (const char *at = buf_str(&output); !r && *at; at += strspn(at, "\n")) {
        size_t n = strcspn(at, "\n");
        if (n) create_push(*ret, json_stringn(at, n));
        at += n;
    }
    buf_fini(&output);
    return r;
}

int engine_capture_json(const struct engine *e, const char *verb, const json_t *operands,
                        json_t **ret) {
    struct buf output;
    int r = run_and_capture(e, verb, operands, &output);
    bool asked = !operands || json_array_size(operands);
    json_t *answer = r       ? NULL
                     : asked ? json_loadb(buf_str(&output), output.len, 0, NULL)
                             : need(json_array());
    buf_fini(&output);
    if (!r && !answer) r = cli_fail(EXIT_FAILED, "the output of 'docker %s' is not JSON", verb);
    if (!r) *ret = answer;
    return r;
}

int engine_list_and_inspect(const struct engine *e, const char *list, const char *inspect,
                            json_t **ret) {
    json_auto_t *names = NULL;
    int r = engine_capture_lines(e, list, NULL, &names);
    if (!r) r = engine_capture_json(e, inspect, names, ret);
    return r;
}
