// SPDX-License-Identifier: Apache-2.0
/* Keeps piped build secrets off the disk. Buildah copies each secret to disk for every step, so it gets a
 * placeholder file that contains a random name. The secret travels in a memfd to the sandbox (build_sandbox.h), and is stored
 * under that name in its tmpfs root. step.h mounts it instead of the placeholder. */
#ifndef ORLOP_CLI_BUILD_PIPED_SECRET_H
#define ORLOP_CLI_BUILD_PIPED_SECRET_H

#include "proto/base/err.h"

enum { PIPED_SECRET_MAX = 1 << 20, PIPED_SECRET_NAME = 32 };

/* Appends PATH's content to the memfd ALL; RET is the placeholder. PATH is read once and cached for later builds. */
must_use int piped_secret_add(int all, const char *path, char ret[static PIPED_SECRET_NAME + 1]);

/* Call in the sandbox, after changing its root. */
must_use int piped_secret_unpack(int all, struct err *err);

/* In a step: if SOURCE is a placeholder, *RET (mem_free) names the secret, with SOURCE's owner and mode. */
must_use int piped_secret_resolve_placeholder(const char *source, char **ret, struct err *err);

/* In a step, before writing a secret to PATH: makes PATH a symlink into tmpfs if any secret is piped. */
must_use int piped_secret_symlink_to_tmpfs(const char *path, struct err *err);

#endif
