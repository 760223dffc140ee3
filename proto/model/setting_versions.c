// SPDX-License-Identifier: Apache-2.0
#include "setting_versions.h"

#include <errno.h>
#include <string.h>

#include "checkout_mount.h"
#include "shared_ns.h"
#include "state_version.h"

static bool has_canary(const Orlop__Service *s) {
    return s->canary != NULL;
}

static bool has_egress(const Orlop__Service *s) {
    return *s->egress != 0;
}

static bool has_kernel(const Orlop__Service *s) {
    return *s->kernel != 0;
}

static bool has_standby(const Orlop__Service *s) {
    return s->standby || s->start_needs_lease || s->lease_extra_ms;
}

static bool has_suspend(const Orlop__Service *s) {
    return s->suspend_after_ms != 0;
}

static bool has_stop_first(const Orlop__Service *s) {
    return (s->update && s->update->stop_first) || (s->rollback && s->rollback->stop_first);
}

static bool is_disposable(const Orlop__Service *s) {
    return s->snapshot && s->snapshot->disposable;
}

static bool joins_container_namespace(const Orlop__Service *s) {
    return shared_ns_any_container(s) != NULL;
}

static bool has_ipv6(const Orlop__Network *n) {
    return n->ipv6 != NULL;
}

static bool has_macvlan(const Orlop__Network *n) {
    return n->macvlan != NULL;
}

static bool has_placeholders(const Orlop__Volume *v) {
    return strstr(v->key, "{{") || strstr(v->name, "{{");
}

static bool is_content_version(const Orlop__Content *c) {
    return *c->version_of != 0;
}

/* Routes have no in_service predicate, because those from Traefik's labels are dropped instead (route_downgrade_for_state_version). */
static const struct gate {
    const char *name;
    uint32_t schedulers, nodes; /* nodes 0: any release */
    bool (*in_service)(const Orlop__Service *s);
    bool (*in_network)(const Orlop__Network *n);
    bool (*in_volume)(const Orlop__Volume *v);
    bool (*in_content)(const Orlop__Content *c);
} gates[GATED__COUNT] = {
    [GATED_VOLUME_TEMPLATES] = {.name = "placeholders in volume names",
                                .schedulers = RULES_VOLUME_TEMPLATES,
                                .in_volume = has_placeholders},
    [GATED_TENANT_RATES] = {.name = "disk quotas and rate limits", .schedulers = RULES_SHARES},
    [GATED_SHARED_NAMESPACES] = {.name = "sharing namespaces between apps",
                                 .schedulers = RULES_JOINS_ANY,
                                 .in_service = joins_container_namespace},
    [GATED_DEVELOPERS] = {.name = "developers and sign-in", .schedulers = RULES_DEVELOPERS},
    [GATED_PREVIEWS] = {.name = "previews", .schedulers = RULES_PREVIEWS},
    [GATED_SYSLOG] = {.name = "a syslog server", .schedulers = RULES_SYSLOG, .nodes = RULES_SYSLOG},
    [GATED_LOG_SEARCH] = {.name = "--grep and --all-apps",
                          .schedulers = RULES_LOG_SEARCH,
                          .nodes = RULES_LOG_SEARCH},
    [GATED_ROUTES] = {.name = "routes", .schedulers = RULES_ROUTES, .nodes = RULES_ROUTES},
    [GATED_TENANT_CPUSET] = {.name = "a tenant's cpuset",
                             .schedulers = RULES_TENANT_CPUSET,
                             .nodes = RULES_TENANT_CPUSET},
    [GATED_CANARY] = {.name = "`x-orlop.canary`",
                      .schedulers = RULES_CANARY,
                      .in_service = has_canary},
    [GATED_CHAT_WEBHOOKS] = {.name = "Slack and Discord webhooks",
                             .schedulers = RULES_CHAT_WEBHOOKS},
    [GATED_CLONE_SERVICES] = {.name = "cloning single services",
                              .schedulers = RULES_PARTIAL_RESTORE},
    [GATED_EGRESS] = {.name = "egress policies",
                      .schedulers = RULES_EGRESS,
                      .nodes = RULES_EGRESS,
                      .in_service = has_egress},
    [GATED_IPV6] = {.name = "IPv6",
                    .schedulers = RULES_IPV6,
                    .nodes = RULES_IPV6,
                    .in_network = has_ipv6},
    [GATED_MACVLAN] = {.name = "macvlan",
                       .schedulers = RULES_MACVLAN,
                       .nodes = RULES_MACVLAN,
                       .in_network = has_macvlan},
    [GATED_SUSPEND] = {.name = "`suspend_after`",
                       .schedulers = RULES_SUSPEND,
                       .in_service = has_suspend},
    [GATED_TENANT_APP] = {.name = "--app", .schedulers = RULES_LEADER_ADMITS},
    [GATED_UPSTREAM_PROXIES] = {.name = "upstream proxies",
                                .schedulers = RULES_ROUTE_OPTIONS,
                                .nodes = RULES_ROUTE_OPTIONS},
    [GATED_USERNS] = {.name = "user namespaces", .schedulers = RULES_USERNS},
    [GATED_IMAGE_OUTDATED] = {.name = "'orlop image outdated'", .schedulers = RULES_SOURCES},
    [GATED_IMAGES_IN_USE] = {.name = "the list of images in use", .nodes = RULES_IMAGES_IN_USE},
    [GATED_KERNEL] = {.name = "`kernel`", .schedulers = RULES_SANDBOXES, .in_service = has_kernel},
    [GATED_SANDBOXES] = {.name = "sandboxes",
                         .schedulers = RULES_SANDBOXES,
                         .nodes = RULES_SANDBOXES},
    [GATED_SILENCES] = {.name = "'orlop silence'", .schedulers = RULES_SILENCES},
    [GATED_SOURCES] = {.name = "'orlop source'", .schedulers = RULES_SOURCES},
    [GATED_STANDBY] = {.name = "`x-orlop.standby`",
                       .schedulers = RULES_STANDBY,
                       .in_service = has_standby},
    [GATED_TENANT_DEFAULTS] = {.name = "default limits", .schedulers = RULES_TENANT_DEFAULTS},
    [GATED_TENANT_LOCK] = {.name = "locking tenants", .schedulers = RULES_TENANT_LOCK},
    [GATED_USERS] = {.name = "users and deploy tokens", .schedulers = RULES_USERS},
    [GATED_VARIABLES] = {.name = "stored variables", .schedulers = RULES_VARIABLES},
    [GATED_SOPS_SETTINGS] = {.name = "--sops-values, --rotate and --retire",
                             .schedulers = RULES_SOPS_SETTINGS},
    [GATED_CONTENT_VERSIONS] = {.name = "several versions of a secret or config",
                                .schedulers = RULES_STORED_RELEASE,
                                .in_content = is_content_version},
    [GATED_STOP_FIRST] = {.name = "`order: stop-first`",
                          .schedulers = RULES_STORED_RELEASE,
                          .in_service = has_stop_first},
    [GATED_DISPOSABLE] = {.name = "`x-orlop.disposable`",
                          .schedulers = RULES_CACHES,
                          .in_service = is_disposable},
    [GATED_COMMIT_STATUS] = {.name = "commit statuses", .schedulers = RULES_COMMIT_STATUS},
    [GATED_OWN_ROUTES] = {.name = "--api-host, --webhook-host and --sandbox-domain",
                          .schedulers = RULES_OWN_ROUTES,
                          .nodes = RULES_OWN_ROUTES},
    [GATED_SANDBOX_OPTIONS] = {.name = "template builds and newer sandbox options",
                               .schedulers = RULES_SANDBOX_RECIPES,
                               .nodes = RULES_SANDBOX_RECIPES},
    [GATED_IMAGE_WAIT] = {.name = "--wait-for-images", .schedulers = RULES_IMAGE_WAIT},
    [GATED_PROMOTION] = {.name = "promotions", .schedulers = RULES_PROMOTION},
    [GATED_UNPRIVILEGED_BUILDS] = {.name = "builds without root",
                                   .schedulers = RULES_UNPRIVILEGED_BUILDS,
                                   .nodes = RULES_UNPRIVILEGED_BUILDS},
    [GATED_CHECKOUT_MOUNTS] = {.name = "writable relative mounts in a source",
                               .schedulers = RULES_CHECKOUT_MOUNTS,
                               .nodes = RULES_CHECKOUT_MOUNTS,
                               .in_service = checkout_mount_is_in_service},
};

uint32_t gated_scheduler_version(enum gated_setting setting) {
    return gates[setting].schedulers;
}

int gated_check_schedulers(enum gated_setting setting, uint32_t version, struct err *why) {
    if (version >= gates[setting].schedulers) return 0;
    return err_say(why, -ENOTSUP, "not every scheduler supports %s yet: upgrade them all first",
                   gates[setting].name);
}

bool gated_node_supports(enum gated_setting setting, uint32_t version) {
    return version >= gates[setting].nodes;
}

int gated_check_node(enum gated_setting setting, const char *node, uint32_t version,
                     struct err *why) {
    if (gated_node_supports(setting, version)) return 0;
    return err_say(why, -ENOTSUP, "node %s does not support %s yet: upgrade or remove it", node,
                   gates[setting].name);
}

static bool app_uses_gated_setting(const struct gate *g, const Orlop__App *app) {
    for (size_t i = 0; g->in_service && i < app->n_services; i++)
        if (g->in_service(app->services[i])) return true;
    for (size_t i = 0; g->in_network && i < app->n_networks; i++)
        if (g->in_network(app->networks[i])) return true;
    for (size_t i = 0; g->in_volume && i < app->n_volumes; i++)
        if (g->in_volume(app->volumes[i])) return true;
    for (size_t i = 0; g->in_content && i < app->n_secrets; i++)
        if (g->in_content(app->secrets[i])) return true;
    for (size_t i = 0; g->in_content && i < app->n_configs; i++)
        if (g->in_content(app->configs[i])) return true;
    return false;
}

enum gated_setting gated_newest_setting_in_app(const Orlop__App *app) {
    enum gated_setting newest = GATED__COUNT;
    for (enum gated_setting s = 0; s < GATED__COUNT; s++)
        if ((newest == GATED__COUNT || gates[s].schedulers > gates[newest].schedulers) &&
            app_uses_gated_setting(&gates[s], app))
            newest = s;
    return newest;
}

const char *gated_drop_stop_first(const Orlop__App *app, uint32_t version) {
    const struct gate *g = &gates[GATED_STOP_FIRST];
    if (version >= g->schedulers || !app_uses_gated_setting(g, app)) return NULL;

    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (s->update) s->update->stop_first = false;
        if (s->rollback) s->rollback->stop_first = false;
    }
    return "`order: stop-first` has no effect, because not every scheduler supports it yet: "
           "upgrade them, and deploy again";
}
