// SPDX-License-Identifier: Apache-2.0
/* proto/limits.h - how much a container may have.
 *
 * Role     the one home of numbers that several layers need: the check of a manifest admits, the
 *          agent prepares, the keeper takes, the child makes. LIMIT_SERVICE_* is what a service may
 *          ask for; its pair without SERVICE what a sandbox can have with all that the image, the
 *          node and its CDI files add. So what the check admits can start.
 * See      tests/unit/agent/test_node.c: the largest service starts. Numbers of one layer alone
 *          stand there; what applies unless a service says otherwise: defaults.h
 */
#ifndef ORLOP_PROTO_LIMITS_H
#define ORLOP_PROTO_LIMITS_H

#include <stdint.h>

#include "runtime/base/words.h"

enum {
    LIMIT_LIST = 1024, /* items of any list of a service that has no number of its own */

    LIMIT_SERVICE_MOUNTS = 180, /* with secrets and configs */
    LIMIT_MOUNTS = 200,
    LIMIT_SERVICE_GROUPS = 64,
    LIMIT_GROUPS = 128,  /* but for those that its user has in the image */
    LIMIT_DEVICES = 128, /* nodes, with rules for others */
    LIMIT_NETWORKS = 32,
    LIMIT_SYSCTLS = 256,
    LIMIT_ULIMITS = 16, /* as many kinds as Linux has */
    LIMIT_HOOKS = 64,   /* of devices */
    LIMIT_HOOK_WORDS = 900,
    LIMIT_KEEP_FDS = 64, /* that a sandbox's program is handed */

    /* A start is one packet to the keeper. */
    LIMIT_WORDS = 4096,                     /* arguments; variables */
    LIMIT_SERVICE_COMMAND_BYTES = 96 << 10, /* both */
    LIMIT_COMMAND_BYTES = 112 << 10,
    LIMIT_SERVICE_TEXT_BYTES = 40 << 10, /* paths of mounts and devices, sysctls, groups */
    LIMIT_PACKET_BYTES = 192 << 10,
    LIMIT_PACKET_FDS = 250, /* the kernel's own is 253 */

    LIMIT_USER_BYTES = 2 * WORDS_USER_MAX - 1, /* NAME:GROUP */
    LIMIT_APPARMOR_BYTES = 255,
    LIMIT_LOG_FILES = 1000,
    LIMIT_PORTS = 4096,     /* published; of an app, and of a node */
    LIMIT_STATUS_PORTS = 8, /* of those, that a task's status names */

    LIMIT_REPLICAS = 10000, /* of a service, and of an app */
    /* Each replica in each network, and once more for each port that leads to it: of an app. What nftables
     * takes in a few seconds. */
    LIMIT_TARGETS = 65536,

    LIMIT_PRIORITY = 1000000,
    LIMIT_SPREADS = 2,                   /* of its `placement.preferences`, those that count */
    LIMIT_LEANINGS = 8,                  /* of a service's `prefer`, and of its `avoid` */
    LIMIT_OVERCOMMIT_LEAST_PERCENT = 10, /* of a node, that reservations may add up to */
    LIMIT_OVERCOMMIT_PERCENT = 10000,

    LIMIT_TENANT_PIDS = 4096, /* of one of its containers */
};
/* A node takes 64 MiB of wanted set at once: its tasks, twice while they are replaced, and what is known of all
 * services. */
#define LIMIT_NODE_TASKS_BYTES (UINT64_C(20) << 20)
#define LIMIT_VIEW_BYTES (UINT64_C(16) << 20)
#define LIMIT_MICROVM_BYTES (UINT64_C(128) << 20) /* at least, of memory */
#define LIMIT_LOG_BYTES (UINT64_C(1) << 44)       /* of a file */
#define LIMIT_TENANT_CONTENT_BYTES                                                                 \
    (2u << 20) /* of all secrets and configs of one of its containers */
#define LIMIT_TENANT_LOG_BYTES (UINT64_C(1) << 30) /* of all files of one of its containers */

#endif
