// SPDX-License-Identifier: Apache-2.0
/* Chooses a migration's Compose files: those given with -f; else the project's, if they match the running app; else
 * a generated file. Functions return 0, or an exit code after printing the error. */
#ifndef ORLOP_CLI_NODE_MIGRATE_SOURCE_H
#define ORLOP_CLI_NODE_MIGRATE_SOURCE_H

#include "plan.h"

struct source {
    struct arena arena;
    Orlop__App *app; /* NULL: the plan has an obstacle that says why */
    json_t *place;   /* Files, EnvFiles and Directory, for the journal */
    char *made;      /* the generated file's text, or NULL */
};

/* OUTPUT is the path for a generated file. Adds messages to P. Always call source_fini on RET. */
must_use int source_choose_compose_files(const struct cli *cli, const json_t *found,
                                         const char *output, struct migration *p,
                                         struct source *ret);
/* Writes the generated file, if any. Never overwrites a file. */
must_use int source_write_generated_file(const struct source *s);
/* Compute the journal's Meaning, and check that the files and current variables still produce it. */
json_t *source_fingerprint(const Orlop__App *app);
bool source_is_unchanged(const json_t *steps);
void source_fini(struct source *s);

#endif
