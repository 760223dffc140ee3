// SPDX-License-Identifier: Apache-2.0
/* Size limits, and the syntax of names and paths, for message validation. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_CHECK_BOUNDS_H
#define ORLOP_PROTO_MODEL_CHECK_BOUNDS_H

#include <stddef.h>
#include <stdint.h>

#include "proto/model/limits.h"

enum {
    CHECK_NAME_MAX = 63,           /* app, service */
    CHECK_HOSTNAME_MAX = 63,       /* one label of DNS */
    CHECK_RESOURCE_NAME_MAX = 255, /* volumes, networks */
    CHECK_LABEL_MAX = 200,         /* of a node: name, and value */
    CHECK_SERVICES_MAX = 1000,
    CHECK_TASK_CONTENT_BYTES = 8 << 20, /* a task's secrets and configs, counted per use */
    CHECK_CONTENT_BYTES = 500 << 10,
    CHECK_CONTENTS_BYTES = 5 << 20, /* of all secrets and configs together */
    CHECK_APP_BYTES = 7 << 20,      /* packed: fits one frame and one log entry */
    CHECK_TEXT_MAX = 4096,          /* paths, reasons */
    CHECK_REPORT_TASKS_MAX = 20000,
    CHECK_NETWORKS_MAX = 64,
    CHECK_AUX_MAX = 256, /* reserved addresses per network */
    CHECK_NAMESERVERS_MAX = 3,
    CHECK_TIME_MAX_MS = 86400000, /* a day */
    CHECK_RETRIES_MAX = 1000,
    CHECK_PIDS_MAX = 1 << 22, /* the kernel's limit */
    CHECK_SECCOMP_NAME_MAX = 64,
    CHECK_SECCOMP_NAMES_MAX = 4096, /* of a profile, with those of conditions */
    CHECK_SECCOMP_ARGS_MAX = 6,
    CHECK_SECCOMP_ERRNO_MAX = 4095,
    CHECK_TENANT_RANGES = 1 << 20, /* ports in all ranges of a tenant's app */
    CHECK_TENANT_MENTIONS =
        16384, /* references from its services to networks, mounts, secrets and configs */
    CHECK_TENANT_VOLUMES = 256,
    CHECK_TENANT_TEMPLATES = 32, /* of these, with placeholders in their names */
    CHECK_TENANT_DEFINITION =
        16 << 10, /* packed: a network, a volume, a secret or config without its data */
    CHECK_TENANT_USES = 64 << 20,      /* total bytes of these, counted per service */
    CHECK_TENANT_DEPENDENCIES = 4096,  /* per app: some traversals take one pass per level */
    CHECK_TENANT_CONSTRAINTS = 32,     /* per service: evaluated for each replica */
    CHECK_TENANT_PLACEMENT = 64 << 10, /* packed bytes per app: evaluated for each node */
    CHECK_TENANT_SHARERS = 64,         /* services sharing one's namespaces: checked per replica */
    CHECK_TENANT_SHARERS_NEEDS = 256,  /* their mounts and constraints */
    CHECK_LOGINS_MAX = 64,
    CHECK_LOGIN_BYTES = 16 << 10, /* tokens are long */
};

constexpr uint64_t CHECK_BYTES_MAX = UINT64_C(1) << 50; /* upper bound of memory and tmpfs sizes */

/* [a-z0-9][a-z0-9_-]*, at most CHECK_NAME_MAX. */
bool check_is_app_name(const char *s);
/* [A-Za-z0-9][A-Za-z0-9_.-]*, at most MAX: also safe as a file name. */
bool check_is_name(const char *s, size_t max);
bool check_is_task_id(const char *s); /* "1.23.4" */
/* Absolute, without empty, "." or ".." parts. */
bool check_is_abs_path(const char *s);

#endif
