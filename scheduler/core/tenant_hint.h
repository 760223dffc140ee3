// SPDX-License-Identifier: Apache-2.0
/* Adds --tenant to the commands that a message suggests. Without it, an administrator who pastes one would act on
 * another app of the same name. Pure. */
#ifndef ORLOP_SCHEDULER_CORE_TENANT_HINT_H
#define ORLOP_SCHEDULER_CORE_TENANT_HINT_H

#include <stddef.h>

/* Copies TEXT to TO, truncating it if necessary. TENANT may be "". */
void tenant_hint_insert_option(const char *text, const char *tenant, char *to, size_t size);

#endif
