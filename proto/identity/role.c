// SPDX-License-Identifier: Apache-2.0
#include "role.h"

#include "proto/base/mem.h"
#include "proto/base/str.h"

static const char *const names[ROLE__COUNT] = {
    [ROLE_NONE] = "none",
    [ROLE_NODE] = "node",
    [ROLE_SCHEDULER] = "scheduler",
    [ROLE_VIEWER] = "viewer",
    [ROLE_ADMIN] = "admin",
    [ROLE_TENANT] = "tenant",
    [ROLE_TENANT_VIEWER] = "tenant-viewer",
    [ROLE_DEPLOYER] = "deployer",
    [ROLE_SANDBOXES] = "sandboxes",
    [ROLE_DEVELOPER] = "developer",
};

enum role role_in_tenant(enum role r) {
    return r == ROLE_ADMIN ? ROLE_TENANT : r == ROLE_SANDBOXES ? r : ROLE_TENANT_VIEWER;
}

const char *role_name(enum role r) {
    return names[r];
}

enum role role_of_name(const char *s) {
    for (enum role r = ROLE_NONE + 1; r < ROLE__COUNT; r++)
        if (str_eq(s, names[r])) return r;
    return ROLE_NONE;
}
