// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/source.h - which Compose files the app is made of: those that -f names; else the project's own, where they
 * are what runs; else one that is made of what runs. 0 or an exit code, with the reason printed. */
#ifndef ORLOP_CLI_MIGRATE_SOURCE_H
#define ORLOP_CLI_MIGRATE_SOURCE_H

#include "plan.h"

struct source {
    struct arena arena;
    Orlop__App *app; /* NULL: the plan has an obstacle that says why */
    json_t *place;   /* Files, EnvFiles and Directory, for the journal */
    char *made;      /* the text of the file that is made; NULL: none is */
};

/* OUTPUT: where a file that is made is to lie. Adds to the plan's sentences. End RET whatever this returns. */
must_use int source_choose(const struct cli *cli, const json_t *found, const char *output,
                           struct migration *p, struct source *ret);
/* The file that is made, if any. It takes the place of no other. */
must_use int source_write(const struct source *s);
/* The journal's Meaning; and whether its files mean that just now, with the variables that there are. */
json_t *source_fingerprint(const Orlop__App *app);
bool source_is_unchanged(const json_t *steps);
void source_fini(struct source *s);

#endif
