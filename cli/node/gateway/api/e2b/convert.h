// SPDX-License-Identifier: Apache-2.0
/* Translates between E2B's JSON and the scheduler's messages. Messages are allocated in A. Readers return -EINVAL for a
 * member that is malformed, unknown or unsupported, and name it. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_E2B_CONVERT_H
#define ORLOP_CLI_GATEWAY_E2B_CONVERT_H

#include <jansson.h>

#include "proto/base/err.h"
#include "proto/codec/arena.h"
#include "sandbox.pb-c.h"

#define E2B_DAEMON_VERSION "0.6.4" /* the SDK enables its features by E2B's version number */

/* KNOWN: names, separated by spaces. Others may be null, false or empty. */
must_use int e2b_reject_unknown_members(json_t *body, const char *known, struct err *err);
/* These leave *RET unchanged if the member is absent or null. */
must_use int e2b_read_flag(const json_t *body, const char *name, bool *ret, struct err *err);
must_use int e2b_read_number(const json_t *body, const char *name, uint64_t max, uint64_t *ret,
                             struct err *err);
must_use int e2b_read_text(struct arena *a, const json_t *body, const char *name, const char **ret,
                           struct err *err);
/* An absent list is empty. */
must_use int e2b_read_texts(struct arena *a, const json_t *body, const char *name,
                            const char ***ret, size_t *ret_n, struct err *err);
must_use int e2b_read_timeout(const json_t *body, uint64_t *ret_ms, struct err *err);

must_use int e2b_parse_create_request(struct arena *a, json_t *body,
                                      Orlop__SandboxCreateRequest *ret, struct err *err);
must_use int e2b_read_network_update(struct arena *a, json_t *body, Orlop__SandboxNetwork **ret,
                                     struct err *err);
must_use int e2b_read_recipe(struct arena *a, const json_t *body, Orlop__SandboxRecipe **ret,
                             struct err *err);

json_t *e2b_time_json(int64_t unix_ms);
json_t *e2b_texts_json(const char *const *texts, size_t n);
/* With the tokens, if M has them. The hosts of its ports are below DOMAIN, unless a route publishes them. */
json_t *e2b_sandbox_json(const Orlop__SandboxInfo *m, const char *domain);
json_t *e2b_snapshot_json(const Orlop__SandboxTemplateInfo *m);
const char *e2b_state(const Orlop__SandboxInfo *m); /* "running" or "paused" */

#endif
