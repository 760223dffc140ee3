// SPDX-License-Identifier: Apache-2.0
/* Sets the mode of one terminal, and restores it however the process exits. */
#ifndef ORLOP_CLI_OUTPUT_TERM_H
#define ORLOP_CLI_OUTPUT_TERM_H

#include <stdint.h>

#include "proto/base/err.h"

must_use int term_raw(int fd);                                  /* on error, FD is unchanged */
must_use int term_hide(int fd);                                 /* only disables echo */
void term_restore(void);                                        /* idempotent */
void term_size(int fd, uint32_t *ret_rows, uint32_t *ret_cols); /* 0, 0 when unknown */

#endif
