// SPDX-License-Identifier: Apache-2.0
/* proto/check.h - is a decoded message within bounds? Once at every edge; inside, it is trusted.
 *
 * Role     names, numbers, sizes, references and cycles of a manifest (CLI before it sends,
 *          scheduler before it proposes and when it applies); ranges of what agents say.
 * Thread   [any]. Pure.
 * Errors   -EINVAL and a sentence that names the place: "service web: port 70000 is not 1 to
 *          65535".
 */
#ifndef ORLOP_PROTO_CHECK_H
#define ORLOP_PROTO_CHECK_H

#include <stdbool.h>
#include <stddef.h>

#include "agent.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/check_bounds.h"
#include "runtime/base/err.h"

must_use int check_app(const Orlop__App *app, struct err *err);
/* *ret_service: the number of the service whose fault it is, else SIZE_MAX. */
must_use int check_app_at(const Orlop__App *app, size_t *ret_service, struct err *err);
/* The same of one that an earlier version of Orlop has taken in: without the rules of who may have
 * what, which grow with time. No code relies on them, and the state of before must stay
 * readable. */
must_use int check_app_kept(const Orlop__App *a, struct err *err);
/* The same of one in a snapshot, as the scheduler of any release has left it there. */
must_use int check_app_stored(const Orlop__App *a, struct err *err);
must_use int check_logins(Orlop__RegistryLogin *const *v, size_t n, struct err *err);

/* Part of check_app: what takes the nodes of the cluster longest. */
must_use int check_app_targets(const Orlop__App *a, struct err *err);
/* Part of check_app, after check_app_kept: how much work a tenant's app may be. */
must_use int check_app_work(const Orlop__App *a, struct err *err);

/* Of one task of TENANT ("": of none), all secrets and configs: as the file has them, and again when templates
 * are filled in. They lie in the node's memory. */
must_use int check_task_contents(const char *tenant, size_t bytes, struct err *err);

must_use int check_node_label(const char *name, const char *value, struct err *err);

must_use int check_volume(const Orlop__Volume *v, struct err *err); /* one of no app */
must_use int check_network(const Orlop__Network *n, struct err *err);

must_use int check_hello(const Orlop__Hello *h, struct err *err);
must_use int check_statuses(Orlop__TaskStatus *const *v, size_t n, struct err *err);

/* -EINVAL: S has a schedule, or scales by itself: nobody says how many replicas it has. */
must_use int check_may_scale(const Orlop__Service *s, struct err *err);

#endif
