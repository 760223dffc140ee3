// SPDX-License-Identifier: Apache-2.0
/* Runs, undoes or confirms an app's migration from Docker. Each function prints its outcome and returns an exit
 * code. */
#ifndef ORLOP_CLI_NODE_MIGRATE_MIGRATE_H
#define ORLOP_CLI_NODE_MIGRATE_MIGRATE_H

#include "engine.h"
#include "journal.h"

struct move {
    struct cli *cli;
    const char *name;
    const char *output;  /* NULL: NAME/compose.yaml */
    struct strv skipped; /* volumes that are not copied */
    uint32_t wait_s;
    struct engine engine;
    struct journal journal;
};

/* Starts the migration, or resumes it from the journal. */
int migrate_run(struct move *m);
int migrate_undo(struct move *m);
int migrate_confirm(struct move *m);

#endif
