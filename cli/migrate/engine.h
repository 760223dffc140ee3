// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/engine.h - Docker, by its own client.
 *
 * Role     whoever moves from Docker has the program `docker`, which fits their engine's version; an HTTP library would be
 *          loaded at each start of `orlop`. The socket is always named: no context of Docker's leads elsewhere.
 *          Functions return 0 or an exit code, with the reason printed.
 * Thread   one.
 * Limits   an answer: ENGINE_ANSWER_MAX bytes.
 */
#ifndef ORLOP_CLI_MIGRATE_ENGINE_H
#define ORLOP_CLI_MIGRATE_ENGINE_H

#include <jansson.h>
#include <sys/types.h>

#include "cli/cli.h"
#include "runtime/base/program.h"

enum { ENGINE_ANSWER_MAX = 64 << 20 };

struct engine {
    const char *host; /* "unix://PATH"; borrowed */
    char program[PROGRAM_PATH_MAX];
};

/* HOST NULL: DOCKER_HOST, else Docker's usual one. The socket of the Orlop at OWN is refused. */
must_use int engine_open(struct engine *e, const char *host, const struct paths *own);

/* VERB: words with blanks between them. OPERANDS: texts, or NULL. With an empty list nothing is run. */
must_use int engine_do(const struct engine *e, const char *verb, const json_t *operands);
/* *RET is the caller's after 0: the lines that it prints; the JSON, which is an empty list where nothing was run. */
must_use int engine_lines(const struct engine *e, const char *verb, const json_t *operands,
                          json_t **ret);
must_use int engine_json(const struct engine *e, const char *verb, const json_t *operands,
                         json_t **ret);
/* `inspect` of what `list` names. */
must_use int engine_all(const struct engine *e, const char *list, const char *inspect,
                        json_t **ret);

struct engine_run {
    int out; /* what it prints */
    pid_t pid;
};
must_use int engine_begin(const struct engine *e, const char *verb, const json_t *operands,
                          struct engine_run *ret);
must_use int engine_end(struct engine_run *run, const char *verb);

#endif
