// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/view_routes.h - what nodes are told of routes.
 *
 * Role     each node lets proxies through to the ports that routes lead to. Names and keys go to those alone that run a proxy.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_ROUTES_H
#define ORLOP_SCHEDULER_SESSION_VIEW_ROUTES_H

#include "scheduler/state/state.h"

/* Of SVC for NODE, into OUT, which is of its first network that leads outside. OUT borrows from the state and A. -ENOMEM. */
must_use int view_routes(const struct service *svc, const struct node *node, struct arena *a,
                         Orlop__ViewService *out);
/* RET, which borrows from the state; NULL: NODE runs none. */
Orlop__ViewProxy *view_proxy(const struct node *node, Orlop__ViewProxy *ret);

#endif
