// SPDX-License-Identifier: Apache-2.0
/* Builds the app of a sandbox's run. Results are allocated in A, and borrow from the arguments. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_MANIFEST_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_MANIFEST_H

#include "proto/model/egress.h"
#include "state/table.h"

/* The program of a new template, with the default sizes filled in. NULL: out of memory. */
Orlop__SandboxProgram *manifest_from_template_request(struct arena *a,
                                                      const Orlop__SandboxTemplateRequest *q);
/* NULL: out of memory. */
Orlop__App *manifest_for_sandbox_app(struct arena *a, const struct state *s,
                                     const Orlop__Sandbox *m);

/* The egress policy that NETWORK (may be NULL) means for a sandbox of TENANT. It allows nothing if NETWORK is invalid. It may
 * have rules that deny, so it is not valid in a manifest. */
const char *manifest_egress(const struct state *s, const char *tenant,
                            const Orlop__SandboxNetwork *network,
                            char buf[static EGRESS_POLICY_MAX + 1]);
must_use int manifest_check_network(const struct state *s, const char *tenant,
                                    const Orlop__SandboxNetwork *network, struct err *why);
must_use int manifest_check_settings(const struct state *s, const char *tenant,
                                     const Orlop__SandboxSettings *settings, struct err *why);

#endif
