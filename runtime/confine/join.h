// SPDX-License-Identifier: Apache-2.0
/* Charges a helper process to the container that it serves. Call before creating threads. */
#ifndef ORLOP_CONFINE_JOIN_H
#define ORLOP_CONFINE_JOIN_H

#include "proto/base/err.h"

/* Moves the caller into the cgroup PARENT/NAME in every hierarchy. */
must_use int confine_join_cgroup(const char *parent, const char *name, struct err *err);

#endif
