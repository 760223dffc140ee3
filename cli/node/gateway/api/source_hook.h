// SPDX-License-Identifier: Apache-2.0
/* POST /hooks/APP: a webhook of GitHub, GitLab or Gitea. The scheduler verifies it, since only it has the secret. */
#ifndef ORLOP_CLI_GATEWAY_API_SOURCE_HOOK_H
#define ORLOP_CLI_GATEWAY_API_SOURCE_HOOK_H

#include "cli/node/gateway/server/call.h"
#include "proto/validate/source_settings.h"

void source_hook_forward(struct call *c);

#endif
