// SPDX-License-Identifier: Apache-2.0
/* Per-service validation, used by check_app. */
#ifndef ORLOP_PROTO_VALIDATE_CHECK_SERVICE_H
#define ORLOP_PROTO_VALIDATE_CHECK_SERVICE_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/map.h"

/* The objects that a service can refer to, by name. */
struct check_refs {
    const Orlop__App *app;
    bool kept; /* already accepted: skip policy checks (check_app_kept) */
    struct map services, networks, volumes, secrets, configs;
    struct map tracers; /* services with SYS_PTRACE */
    struct map folders; /* volume -> a container (not micro-VM) service that mounts it */
};

must_use int check__refs_init(struct check_refs *r,
                              struct err *err); /* app is set; names are unique */
void check__refs_fini(struct check_refs *r);
/* The caller adds the service name to the error. */
must_use int check__service(const struct check_refs *r, const Orlop__Service *s, struct err *err);

/* Describes a setting of S that gives access to the node, or returns NULL. */
const char *check_opens_node(const Orlop__Service *s);

/* Validates the namespaces that S shares with other services. */
must_use int check__joins(const struct check_refs *r, const Orlop__Service *s, struct err *err);
must_use int check__seccomp(const Orlop__SeccompProfile *p, struct err *err); /* NULL is valid */

/* The parts of check__service. */
must_use int check__ports(const Orlop__Service *s, struct err *err);
/* Rejects the cluster's own ports. Ports are published on every node, so the service would intercept cluster
 * traffic. */
must_use int check__no_reserved_ports(const Orlop__Service *s, struct err *err);
must_use int check__networks(const struct check_refs *r, const Orlop__Service *s, struct err *err);
must_use int check__mounts_and_process_settings(const struct check_refs *r, const Orlop__Service *s,
                                                struct err *err);
must_use int check__resources(const Orlop__Resources *r, struct err *err); /* NULL: none */
must_use int check__tenant_logging(const char *tenant, const Orlop__Logging *l, struct err *err);
must_use int check__logging(const Orlop__Logging *l, struct err *err); /* NULL: none */
must_use int check__hooks(Orlop__Hook *const *v, size_t n, const char *what, struct err *err);
must_use int check__snapshot(const struct check_refs *refs, const Orlop__Service *s,
                             struct err *err);
int check__schedule_and_autoscale(const struct check_refs *r, const Orlop__Service *s,
                                  struct err *err);
must_use int check__routes(const struct check_refs *r, const Orlop__Service *s, struct err *err);
must_use int check__volume_options(const Orlop__App *a, const Orlop__Volume *v, struct err *err);

/* Shared helpers. */
must_use int check__at_most(size_t n, const char *what, struct err *err);
/* Validates the image name and, if pinned, its digest. */
must_use int check__image(const char *image, const char *digest, struct err *err);
/* Validates S with VALUE, unless S is empty. */
must_use int check__unless_empty(const char *s, int (*value)(const char *s, struct err *err),
                                 struct err *err);

/* Part of check_app: calls FOUND for each setting of S that A's tenant must not have. False if FOUND returned false. */
typedef bool check_problem(void *ctx, const char *text);
bool check_tenant_restrictions(const Orlop__App *a, const Orlop__Service *s, check_problem *found,
                               void *ctx);

#endif
