// SPDX-License-Identifier: Apache-2.0
/* The state version (state_version.h) that schedulers and nodes need for each setting or command. An older release
 * would ignore the setting silently, so the client and the leader refuse it until the upgrade is complete. Pure.
 * Refusals inside `apply` are not listed: their text is part of the replicated state. */
#ifndef ORLOP_PROTO_MODEL_SETTING_VERSIONS_H
#define ORLOP_PROTO_MODEL_SETTING_VERSIONS_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

enum gated_setting {
    GATED_VOLUME_TEMPLATES,
    GATED_TENANT_RATES,
    GATED_SHARED_NAMESPACES,
    GATED_ROUTES,
    GATED_TENANT_CPUSET,
    GATED_CANARY,
    GATED_CHAT_WEBHOOKS,
    GATED_CLONE_SERVICES,
    GATED_EGRESS,
    GATED_IPV6,
    GATED_MACVLAN,
    GATED_SUSPEND,
    GATED_TENANT_APP,
    GATED_UPSTREAM_PROXIES,
    GATED_USERNS,
    GATED_IMAGE_OUTDATED,
    GATED_IMAGES_IN_USE,
    GATED_KERNEL,
    GATED_SANDBOXES,
    GATED_SILENCES,
    GATED_SOURCES,
    GATED_STANDBY,
    GATED_TENANT_DEFAULTS,
    GATED_TENANT_LOCK,
    GATED_USERS,
    GATED_VARIABLES,
    GATED_SOPS_SETTINGS,
    GATED_CONTENT_VERSIONS,
    GATED_STOP_FIRST,
    GATED_DISPOSABLE,
    GATED_COMMIT_STATUS,
    GATED_OWN_ROUTES,
    GATED_SANDBOX_OPTIONS,
    GATED_IMAGE_WAIT,
    GATED_PROMOTION,
    GATED_UNPRIVILEGED_BUILDS,
    GATED_CHECKOUT_MOUNTS,
    GATED_DEVELOPERS,
    GATED_PREVIEWS,
    GATED_SYSLOG,
    GATED_LOG_SEARCH,
    GATED__COUNT,
};

/* These return -ENOTSUP with the remedy. VERSION is the cluster's state version, or the node's. */
must_use int gated_check_schedulers(enum gated_setting setting, uint32_t version, struct err *why);
must_use int gated_check_node(enum gated_setting setting, const char *node, uint32_t version,
                              struct err *why);
bool gated_node_supports(enum gated_setting setting, uint32_t version);

/* The setting of APP that needs the newest schedulers, or GATED__COUNT if it has none. */
enum gated_setting gated_newest_setting_in_app(const Orlop__App *app);
uint32_t gated_scheduler_version(enum gated_setting setting);

/* Earlier releases deployed files with `order: stop-first` and ignored it, so it is dropped instead of refused.
 * Returns a warning if APP has changed, otherwise NULL. */
const char *gated_drop_stop_first(const Orlop__App *app, uint32_t version);

#endif
