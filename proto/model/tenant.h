// SPDX-License-Identifier: Apache-2.0
/* Tenant-qualified names. In the scheduler and on nodes, a tenant's app, container or volume is named
 * "<tenant>@<name>". Other objects use the bare name, which never contains "@". Tenant users see only bare names.
 * The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_TENANT_H
#define ORLOP_PROTO_MODEL_TENANT_H

#include <stdio.h>
#include <string.h>

enum { TENANT_NAME_MAX = 64, TENANT_FULL_MAX = 384 };

/* The tenant that owns an object. It is parsed once, where a qualified name comes in, and stored with the object. */
struct tenant_id {
    bool set; /* false: the object belongs to no tenant, and the name is empty */
    /* One spare byte, so that a truncated name never equals a valid one. */
    char name[TENANT_NAME_MAX + 1];
};

static inline struct tenant_id tenant_of(const char *qualified) {
    const char *at = strchr(qualified, '@');
    struct tenant_id id = {.set = at != NULL};
    if (at)
        memcpy(id.name, qualified,
               at - qualified < TENANT_NAME_MAX ? (size_t) (at - qualified) : TENANT_NAME_MAX);
    return id;
}

static inline bool tenant_eq(const struct tenant_id *a, const struct tenant_id *b) {
    return a->set == b->set && strcmp(a->name, b->name) == 0;
}

static inline bool tenant_owns(const struct tenant_id *id, const char *qualified) {
    struct tenant_id owner = tenant_of(qualified);
    return tenant_eq(id, &owner);
}

/* Returns FULL without its "<tenant>@" prefix. */
static inline const char *tenant_bare(const char *full) {
    const char *at = strchr(full, '@');
    return at ? at + 1 : full;
}

/* True if both names have the same tenant, or neither has one. */
static inline bool tenant_same(const char *a, const char *b) {
    size_t prefix = (size_t) (tenant_bare(a) - a);
    return prefix ? strncmp(a, b, prefix) == 0 : tenant_bare(b) == b;
}

/* Qualifies NAME with TENANT, which may be "". */
static inline const char *tenant_full(const char *tenant, const char *name,
                                      char buf[static TENANT_FULL_MAX]) {
    snprintf(buf, TENANT_FULL_MAX, "%s%s%s", tenant, *tenant ? "@" : "", name);
    return buf;
}

/* Qualifies NAME with the tenant of OTHER. */
static inline const char *tenant_beside(const char *other, const char *name,
                                        char buf[static TENANT_FULL_MAX]) {
    snprintf(buf, TENANT_FULL_MAX, "%.*s%s", (int) (tenant_bare(other) - other), other, name);
    return buf;
}

#endif
