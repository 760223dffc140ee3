// SPDX-License-Identifier: Apache-2.0
/* Git repositories as build contexts, in Docker's syntax: URL[#[REF][:DIRECTORY]]. The user's own `git` fetches them on
 * the client, so the cluster needs no credentials. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_GIT_CONTEXT_H
#define ORLOP_CLI_OPERATIONS_BUILD_GIT_CONTEXT_H

#include "proto/base/err.h"

struct git_context {
    char *temporary; /* holds the repository and the checkout */
    char *dir;       /* the build context */
};

/* Call git_context_remove afterwards, also after a failure. Git prints its own errors. */
must_use int git_context_fetch(const char *text, struct git_context *ret, struct err *err);
void git_context_remove(struct git_context *g);

#endif
