// SPDX-License-Identifier: Apache-2.0
/* Applies Orlop's device allowlist to a container created by crun or runc. Single-threaded. */
#ifndef ORLOP_CONFINE_DEVICES_H
#define ORLOP_CONFINE_DEVICES_H

#include <sys/types.h>

#include "proto/base/err.h"

/* PID is the init of container NAME, not yet started. Fails unless its cgroup is named after the container, because
 * the cgroup could be shared. */
must_use int confine_to_default_devices(pid_t pid, const char *name, struct err *err);

#endif
