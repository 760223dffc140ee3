// SPDX-License-Identifier: Apache-2.0
/* CDI container edits: environment variables, device nodes, mounts, groups and hooks. */
#ifndef ORLOP_AGENT_CDI_EDITS_H
#define ORLOP_AGENT_CDI_EDITS_H

#include <stddef.h>
#include <stdint.h>

#include "keeper.pb-c.h"
#include "proto/model/limits.h"

enum {
    CDI_NODES_MAX = 100, /* all limits are per task */
    CDI_MOUNTS_MAX = 150,
    CDI_VARIABLES_MAX = 256,
    CDI_GROUPS_MAX = 64,
    CDI_HOOK_SECONDS_MAX = 20, /* less than the start timeout */
};

struct cdi_node {
    const char *path, *host_path;
    char type;        /* 'b', 'c'; 0 = as host_path */
    bool has_numbers; /* false: those of host_path */
    uint32_t major, minor, mode, uid, gid;
    const char *access; /* of "rwm"; "": none */
};

struct cdi_mount {
    const char *source, *target;
    bool recursive, read_only;
    unsigned attributes; /* MOUNT_ATTR_* */
};

struct cdi_edits {
    char *env[CDI_VARIABLES_MAX]; /* "K=V" */
    struct cdi_node nodes[CDI_NODES_MAX];
    struct cdi_mount mounts[CDI_MOUNTS_MAX];
    uint32_t groups[CDI_GROUPS_MAX];
    Orlop__SandboxHook *hooks[LIMIT_HOOKS];
    size_t n_env, n_nodes, n_mounts, n_groups, n_hooks;
};

#endif
