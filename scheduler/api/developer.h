// SPDX-License-Identifier: Apache-2.0
/* The role "developer": a viewer of the cluster, and a deployer (deployer.h) of some apps and their previews. This file finds
 * the app that a request is about, and deployer.c then confines the request to it. So a wrong guess refuses a request, and
 * never grants anything. See deploy/manual/team.md. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_DEVELOPER_H
#define ORLOP_SCHEDULER_API_DEVELOPER_H

#include "scheduler/core/method.h"
#include "scope.h"

/* -EPERM if no developer may call M for Q's tenant. */
must_use int developer_check_method(const struct method *m, const struct scope *q, struct err *why);
/* Whether PEER is a signed-in viewer that asks for another token with its own rights. */
bool developer_may_delegate(const struct state *s, const struct bus_peer *peer, uint32_t method);
/* Sets Q's `deploy_app` if the caller operates the app of REQ; for a deploy token, that may be a preview. Gives a token that
 * a developer or viewer creates the caller's own rights. -EPERM. */
must_use int developer_choose_app(const struct state *s, const struct method *m, struct scope *q,
                                  ProtobufCMessage *req, struct err *why);

#endif
