// SPDX-License-Identifier: Apache-2.0
/* Container limits shared by validation, the agent, the container monitor and container setup.
 * LIMIT_SERVICE_X is what a service may request. LIMIT_X also covers what the image, the node and CDI files add, so
 * every valid service can start (tests/unit/agent/test_node.c). See defaults.h for defaults. */
#ifndef ORLOP_PROTO_MODEL_LIMITS_H
#define ORLOP_PROTO_MODEL_LIMITS_H

#include <stdint.h>

#include "proto/platform/os_names.h"

enum {
    LIMIT_LIST = 1024, /* items in a list without a specific limit */

    LIMIT_SERVICE_MOUNTS = 180, /* with secrets and configs */
    LIMIT_MOUNTS = 200,
    LIMIT_SERVICE_GROUPS = 64,
    LIMIT_GROUPS = 128,  /* excluding the user's groups in the image */
    LIMIT_DEVICES = 128, /* device nodes plus device rules */
    LIMIT_NETWORKS = 32,
    LIMIT_SYSCTLS = 256,
    LIMIT_ULIMITS = 16, /* as many kinds as Linux has */
    LIMIT_HOOKS = 64,   /* CDI device hooks */
    LIMIT_HOOK_WORDS = 900,
    LIMIT_KEEP_FDS = 64, /* descriptors passed to a sandboxed program */

    /* A start request must fit one packet to the container monitor. */
    LIMIT_WORDS = 4096,                     /* arguments, and likewise environment variables */
    LIMIT_SERVICE_COMMAND_BYTES = 96 << 10, /* arguments and environment together */
    LIMIT_COMMAND_BYTES = 112 << 10,
    LIMIT_SERVICE_TEXT_BYTES = 40 << 10, /* paths of mounts and devices, sysctls, groups */
    LIMIT_PACKET_BYTES = 192 << 10,
    LIMIT_PACKET_FDS = 250, /* the kernel's own is 253 */

    LIMIT_USER_BYTES = 2 * OS_USER_MAX - 1, /* NAME:GROUP */
    LIMIT_APPARMOR_BYTES = 255,
    LIMIT_LOG_FILES = 1000,
    LIMIT_PORTS = 4096,     /* published; of an app, and of a node */
    LIMIT_STATUS_PORTS = 8, /* ports listed in a task status */

    LIMIT_REPLICAS = 10000, /* of a service, and of an app */
    /* Per app: each replica counts once per network and once per port. nftables loads this many in a few seconds. */
    LIMIT_TARGETS = 65536,

    LIMIT_PRIORITY = 1000000,
    LIMIT_SPREADS = 2,                   /* `placement.preferences` entries that take effect */
    LIMIT_AFFINITIES = 8,                /* of a service's `prefer`, and of its `avoid` */
    LIMIT_OVERCOMMIT_LEAST_PERCENT = 10, /* total reservations, relative to node capacity */
    LIMIT_OVERCOMMIT_PERCENT = 10000,

    LIMIT_TENANT_PIDS = 4096, /* per container */
};
/* A node accepts 64 MiB of desired state: its tasks (doubled during replacement) and the view of all services. */
constexpr uint64_t LIMIT_NODE_TASKS_BYTES = UINT64_C(20) << 20;
constexpr uint64_t LIMIT_VIEW_BYTES = UINT64_C(16) << 20;
constexpr uint64_t LIMIT_MICROVM_BYTES = UINT64_C(128) << 20; /* minimum memory */
constexpr uint64_t LIMIT_LOG_BYTES = UINT64_C(1) << 44;       /* of a file */
constexpr unsigned LIMIT_TENANT_CONTENT_BYTES = 2 << 20; /* secrets and configs per container */
constexpr uint64_t LIMIT_TENANT_LOG_BYTES = UINT64_C(1) << 30; /* all log files of a container */

#endif
