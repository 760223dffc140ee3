// SPDX-License-Identifier: Apache-2.0
/* Identifies a project directory on this computer, for AppApplyRequest.checkout. */
#ifndef ORLOP_CLI_OPERATIONS_UP_CHECKOUT_ID_H
#define ORLOP_CLI_OPERATIONS_UP_CHECKOUT_ID_H

#include "proto/codec/arena.h"

/* Returns 32 hexadecimal digits in A. */
char *checkout_id(const char *directory, struct arena *a);

#endif
