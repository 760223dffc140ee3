// SPDX-License-Identifier: Apache-2.0
/* Responds with one page of a list, filtered by the query of C. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_E2B_LISTING_H
#define ORLOP_CLI_GATEWAY_E2B_LISTING_H

#include "cli/node/gateway/server/call.h"
#include "sandbox.pb-c.h"

/* What to ask the scheduler for. */
must_use int e2b_read_sandbox_page(struct call *c, Orlop__SandboxPage **ret, struct err *err);
void e2b_list_sandboxes(struct call *c, const Orlop__SandboxInfoList *all, const char *domain);
void e2b_list_snapshots(struct call *c, const Orlop__SandboxTemplateList *all);

#endif
