// SPDX-License-Identifier: Apache-2.0
/* Validates decoded messages once, at each trust boundary: manifests (in the CLI, and in the scheduler before
 * proposing and on apply) and agent reports. The functions are pure. They return -EINVAL with a message such as
 * "service web: port 70000 is not between 1 and 65535". */
#ifndef ORLOP_PROTO_VALIDATE_CHECK_H
#define ORLOP_PROTO_VALIDATE_CHECK_H

#include <stddef.h>

#include "agent.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/model/check_bounds.h"

must_use int check_app(const Orlop__App *app, struct err *err);
/* *ret_service is the index of the invalid service, or SIZE_MAX. */
must_use int check_app_at(const Orlop__App *app, size_t *ret_service, struct err *err);
/* For an app that an earlier release accepted. Skips the policy checks, which tighten over time: no code relies on
 * them, and old state must stay readable. */
must_use int check_app_kept(const Orlop__App *a, struct err *err);
/* Likewise for an app in a Raft snapshot written by any release. */
must_use int check_app_stored(const Orlop__App *a, struct err *err);
/* Validates registry credentials. */
must_use int check_logins(Orlop__RegistryLogin *const *v, size_t n, struct err *err);

/* Part of check_app: enforces LIMIT_TARGETS. */
must_use int check_app_targets(const Orlop__App *a, struct err *err);
/* Part of check_app, after check_app_kept: limits the complexity of a tenant's app. */
must_use int check_app_work(const Orlop__App *a, struct err *err);

/* Limits the total size of one task's secrets and configs, which use node memory. Called before and after template
 * expansion. TENANT may be "". */
must_use int check_task_secrets_configs_size(const char *tenant, size_t bytes, struct err *err);

must_use int check_node_label(const char *name, const char *value, struct err *err);

must_use int check_volume(const Orlop__Volume *v, struct err *err); /* a standalone volume */
must_use int check_network(const Orlop__Network *n, struct err *err);

must_use int check_hello(const Orlop__Hello *h, struct err *err); /* an agent's first message */
must_use int check_statuses(Orlop__TaskStatus *const *v, size_t n, struct err *err);

/* -EINVAL if S is a scheduled job or autoscaled, and so cannot be scaled manually. */
must_use int check_manual_scaling_allowed(const Orlop__Service *s, struct err *err);

#endif
