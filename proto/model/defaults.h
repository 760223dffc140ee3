// SPDX-License-Identifier: Apache-2.0
/* Defaults for settings that neither the Compose file nor the image specifies. They match Docker's where it has one.
 * See limits.h for maximums. */
#ifndef ORLOP_PROTO_MODEL_DEFAULTS_H
#define ORLOP_PROTO_MODEL_DEFAULTS_H

#include <stdint.h>

enum {
    DEFAULT_STOP_GRACE_MS = 10000, /* stop_grace_period: from the stop signal to SIGKILL */
    DEFAULT_DRAIN_MS = 10000,      /* x-orlop.drain: for connections, before the stop signal */

    DEFAULT_HEALTH_INTERVAL_MS = 30000,
    DEFAULT_HEALTH_TIMEOUT_MS = 30000,
    DEFAULT_HEALTH_START_INTERVAL_MS = 5000,
    DEFAULT_HEALTH_RETRIES = 3,

    DEFAULT_MONITOR_MS = 5000, /* update_config, rollback_config */

    DEFAULT_LOG_FILES = 3, /* logging.options: max-file, max-size */
    DEFAULT_LOG_BYTES = 10 << 20,

    DEFAULT_SHM_BYTES = 64 << 20,
    DEFAULT_PIDS_PERCENT = 15,     /* of the node's process limit */
    DEFAULT_ALL_PIDS_PERCENT = 80, /* the same, for all containers together */
    DEFAULT_TENANT_PIDS = 1024,
    DEFAULT_NOFILE_SOFT = 1024,
    DEFAULT_NOFILE_HARD = 524288,

    DEFAULT_MICROVM_MIB = 512,         /* guest memory; the guest has one CPU */
    DEFAULT_DISK_GIB = 100,            /* size of a guest's sparse root and volume disks */
    DEFAULT_TENANT_DISK_MIB = 1024,    /* the same, for a tenant with a disk quota */
    DEFAULT_TENANT_REQUESTS = 100,     /* scheduler requests per second */
    DEFAULT_TENANT_CONNECTIONS = 8192, /* tracked connections per node */

    DEFAULT_DNS_TTL_S = 5, /* for service names */

    DEFAULT_PORT = 7670,           /* TCP: schedulers */
    DEFAULT_OVERLAY_PORT = 7671,   /* UDP: overlay network (VXLAN) */
    DEFAULT_WIREGUARD_PORT = 7672, /* UDP: the same, encrypted */
    DEFAULT_IMAGES_PORT = 7671,    /* TCP: images, from node to node */
};

/* True for ports reserved for cluster traffic, which cannot be published. */
static inline bool default_is_own_port(uint32_t port) {
    return port == DEFAULT_PORT || port == DEFAULT_OVERLAY_PORT || port == DEFAULT_WIREGUARD_PORT;
}

#define APPARMOR_DEFAULT_PROFILE "orlop-default"

enum { LATE_CRASH_MS = 600000 }; /* the uptime that ends a series of TaskStatus.late_crashes */

#endif
