// SPDX-License-Identifier: Apache-2.0
/* Tightens the seccomp profile of build steps. Buildah's profile allows nested containers, and a step runs as the
 * host's uid 0. It could otherwise reach root's keyring and the kernel log, and mount writable cgroups in a user
 * namespace. */
#ifndef ORLOP_CLI_BUILD_STEP_SECCOMP_H
#define ORLOP_CLI_BUILD_STEP_SECCOMP_H

#include <jansson.h>

/* Removes those calls from PROFILE, the `linux.seccomp` of a config.json (NULL for a privileged step). */
void step_seccomp_restrict(json_t *profile);

#endif
