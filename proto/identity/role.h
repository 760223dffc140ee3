// SPDX-License-Identifier: Apache-2.0
/* Roles that a certificate can carry. deploy/manual/security.md lists their permissions. */
#ifndef ORLOP_PROTO_IDENTITY_ROLE_H
#define ORLOP_PROTO_IDENTITY_ROLE_H

enum role {
    ROLE_NONE,
    ROLE_NODE,
    ROLE_SCHEDULER,
    ROLE_VIEWER,
    ROLE_ADMIN,
    ROLE_TENANT, /* administrator of one tenant, named in the member record */
    ROLE_TENANT_VIEWER,
    ROLE_DEPLOYER,  /* of one app, named in the member record */
    ROLE_SANDBOXES, /* only for API tokens, which may belong to a tenant */
    ROLE_DEVELOPER, /* a viewer, and a deployer of the apps named in the member record */
    ROLE__COUNT
};

const char *role_name(enum role r);    /* "node"; "none" */
enum role role_of_name(const char *s); /* ROLE_NONE: no such role */
/* What a token with the role R gets in a tenant: a distinct role, to which older versions grant nothing. */
enum role role_in_tenant(enum role r);

#endif
