// SPDX-License-Identifier: Apache-2.0
/* Talks to Docker by running the `docker` CLI, which matches the user's engine and avoids loading an HTTP library at
 * each start of `orlop`. The socket is always explicit, so Docker contexts have no effect. Output is limited to
 * ENGINE_OUTPUT_MAX bytes. Functions return 0, or an exit code after printing the error. */
#ifndef ORLOP_CLI_NODE_MIGRATE_ENGINE_H
#define ORLOP_CLI_NODE_MIGRATE_ENGINE_H

#include <jansson.h>
#include <sys/types.h>

#include "cli/core/cli.h"
#include "proto/platform/program.h"

enum { ENGINE_OUTPUT_MAX = 64 << 20 };

struct engine {
    const char *host; /* "unix://PATH"; borrowed */
    char program[PROGRAM_PATH_MAX];
};

/* HOST NULL means DOCKER_HOST, or else Docker's default. Rejects the socket of the Orlop at OWN. */
must_use int engine_locate_docker(struct engine *e, const char *host, const struct paths *own);

/* VERB is a space-separated command. OPERANDS is an array of strings, or NULL; an empty array runs nothing. */
must_use int engine_run_command(const struct engine *e, const char *verb, const json_t *operands);
/* Return the output as lines or as JSON (an empty array if nothing ran). The caller owns *RET on success. */
must_use int engine_capture_lines(const struct engine *e, const char *verb, const json_t *operands,
                                  json_t **ret);
must_use int engine_capture_json(const struct engine *e, const char *verb, const json_t *operands,
                                 json_t **ret);
/* Runs INSPECT on the objects that LIST prints. */
must_use int engine_list_and_inspect(const struct engine *e, const char *list, const char *inspect,
                                     json_t **ret);

struct engine_run {
    int out; /* its stdout */
    pid_t pid;
};
must_use int engine_spawn_command(const struct engine *e, const char *verb, const json_t *operands,
                                  struct engine_run *ret);
must_use int engine_wait_command(struct engine_run *run, const char *verb);

#endif
