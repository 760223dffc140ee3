// SPDX-License-Identifier: Apache-2.0
/* Records a migration's progress in STATE/migrations/NAME.json.
 * stopping -> copying -> starting -> moved -> confirming -> (none)
 * any phase before confirming -> undoing -> (none)
 * The journal is the plan (plan.h) plus Host, Phase, Started, Files, EnvFiles, Directory and Meaning (a
 * fingerprint). Each phase is synced before its first step, and steps are idempotent. Functions return 0 or an exit
 * code. */
#ifndef ORLOP_CLI_NODE_MIGRATE_JOURNAL_H
#define ORLOP_CLI_NODE_MIGRATE_JOURNAL_H

#include <jansson.h>

#include "cli/core/cli.h"

enum phase {
    PHASE_NONE,
    PHASE_STOPPING,
    PHASE_COPYING,
    PHASE_STARTING, /* from here on, Orlop's volumes may have newer data */
    PHASE_MOVED,
    PHASE_CONFIRMING,
    PHASE_UNDOING,
};

struct journal {
    int folder, lock;
    char *file, *hold_file; /* migration_hold.h */
    enum phase phase;
    json_t *steps; /* NULL: none */
};

/* Waits for the lock, which the children of a killed migration also hold. Always call journal_close, even on
 * failure. */
must_use int journal_open(struct journal *j, const struct paths *p, const char *name);
void journal_close(struct journal *j);
/* Records PHASE on disk. PHASE_NONE deletes the journal. */
must_use int journal_save_phase(struct journal *j, enum phase phase);
const char *journal_phase_name(enum phase phase);
/* Maps app names to phase names; a new reference. */
json_t *journal_list_app_phases(const struct paths *p);

#endif
