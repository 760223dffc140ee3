// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/journal.h - how far the move of an app is: STATE/migrations/NAME.json.
 *
 *     stopping -> copying -> starting -> moved -> confirming -> (none)
 *         \----------\----------\----------\---> undoing ----> (none)
 *
 * Role     it is the plan (plan.h), with Host, Phase, Started, and the project's Files, EnvFiles, Directory and Meaning.
 *          A phase is on
 *          the disk before its first step, and each step can be done again. Functions return 0 or an exit code.
 * Thread   one.
 */
#ifndef ORLOP_CLI_MIGRATE_JOURNAL_H
#define ORLOP_CLI_MIGRATE_JOURNAL_H

#include <jansson.h>

#include "cli/cli.h"

enum phase {
    PHASE_NONE,
    PHASE_STOPPING,
    PHASE_COPYING,
    PHASE_STARTING, /* from here on Orlop's volumes may have what Docker's have not */
    PHASE_MOVED,
    PHASE_CONFIRMING,
    PHASE_UNDOING,
};

struct journal {
    int folder, lock;
    char *file;
    enum phase phase;
    json_t *steps; /* NULL: none */
};

/* Waits for who has it open, and for programs that a killed one has left running: they inherit the lock. End it with
 * journal_close, whatever this returns. */
must_use int journal_open(struct journal *j, const struct paths *p, const char *name);
void journal_close(struct journal *j);
/* PHASE_NONE removes it. */
must_use int journal_enter(struct journal *j, enum phase phase);
const char *journal_word(enum phase phase);
/* Name -> the word of its phase; a new reference. */
json_t *journal_all(const struct paths *p);

#endif
