// SPDX-License-Identifier: Apache-2.0
/* runtime/confine/join.h - who reads what a container sends takes of what that container may have.
 *
 * Thread   before there is a second one.
 */
#ifndef ORLOP_CONFINE_JOIN_H
#define ORLOP_CONFINE_JOIN_H

#include "runtime/base/err.h"

/* Into the cgroup PARENT/NAME, in every hierarchy. */
must_use int confine_join(const char *parent, const char *name, struct err *err);

#endif
