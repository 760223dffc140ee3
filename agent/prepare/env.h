// SPDX-License-Identifier: Apache-2.0
/* Removes duplicates from a merged environment. Any thread. */
#ifndef ORLOP_AGENT_PREPARE_ENV_H
#define ORLOP_AGENT_PREPARE_ENV_H

#include <stddef.h>

#include "proto/base/err.h"

/* Keeps each name's last value at its first position, updates *N and clears freed slots. Fails with -ENOMEM. */
must_use int env_unique(const char **env, size_t *n);

#endif
