// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/move.h - the order in which an app is moved, and moved back: README.md.
 * Each returns an exit code, and has said what there is to say. */
#ifndef ORLOP_CLI_MIGRATE_MOVE_H
#define ORLOP_CLI_MIGRATE_MOVE_H

#include "engine.h"
#include "journal.h"

struct move {
    struct cli *cli;
    const char *name;
    const char *output; /* NULL: NAME/compose.yaml */
    struct strv skipped;
    uint32_t wait_s;
    struct engine engine;
    struct journal journal;
};

/* From the beginning, or from where the journal is. */
int move_over(struct move *m);
int move_undo(struct move *m);
int move_confirm(struct move *m);

#endif
