// SPDX-License-Identifier: Apache-2.0
/* Adapts the commands that a message suggests to the app that it is about. Pure. */
#ifndef ORLOP_SCHEDULER_CORE_COMMAND_HINT_H
#define ORLOP_SCHEDULER_CORE_COMMAND_HINT_H

#include <stddef.h>

#include "scheduler/state/state.h"

/* Both names may be "". */
struct hint_target {
    /* Adds --tenant. Without it, an administrator who pastes a command would act on another app of the same name. */
    const char *tenant;
    /* An app that is deployed from Git. Its user may have no checkout for `orlop up`, which the next commit undoes. */
    const char *git_app;
    bool is_rolled_back; /* deploying its commit again would undo that */
    bool is_promoted;    /* its source takes only promotions */
};

/* Borrows from A, which may be NULL. */
struct hint_target command_hint_target(const struct app *a);

/* Copies TEXT to TO, truncating it if necessary. */
void command_hint_adapt(const char *text, struct hint_target target, char *to, size_t size);

#endif
