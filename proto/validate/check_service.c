// SPDX-License-Identifier: Apache-2.0
#include "check_service.h"

#include <errno.h>
#include <stdio.h>

#include "check_canary.h"
#include "host_access.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/sysctl.h"
#include "proto/model/check_bounds.h"
#include "proto/model/constraint.h"
#include "proto/model/device_kinds.h"
#include "proto/model/docker_socket.h"
#include "proto/model/egress.h"
#include "proto/model/logging.h"
#include "proto/model/microvm.h"
#include "proto/model/settings.h"
#include "proto/model/shared_ns.h"
#include "proto/model/value.h"
#include "proto/platform/os_names.h"

static int add_folders(struct check_refs *r, Orlop__Service *s) {
    int e = 0;
    for (size_t i = 0; e == 0 && i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && *s->mounts[i]->source)
            e = map_set(&r->folders, s->mounts[i]->source, s);
    return e;
}

int check__refs_init(struct check_refs *r, struct err *err) {
    const Orlop__App *a = r->app;
    for (size_t i = 0; i < a->n_services; i++) {
        Orlop__Service *s = a->services[i];
        int e = value_service(s->name, err);
        if (e < 0) return e;
        if (map_get(&r->services, s->name))
            return err_say(err, -EINVAL, "service %s is defined twice", s->name);
        if (map_set(&r->services, s->name, s) < 0) return -ENOMEM;
        if (shared_ns_may_trace(s) && map_set(&r->tracers, s->name, s) < 0) return -ENOMEM;
        if (!microvm_wanted(s) && add_folders(r, s) < 0) return -ENOMEM;
    }
    int e = 0;
    for (size_t i = 0; i < a->n_networks; i++)
        e |= map_set(&r->networks, a->networks[i]->key, a->networks[i]);
    for (size_t i = 0; i < a->n_volumes; i++)
        e |= map_set(&r->volumes, a->volumes[i]->key, a->volumes[i]);
    for (size_t i = 0; i < a->n_secrets; i++)
        e |= map_set(&r->secrets, a->secrets[i]->name, a->secrets[i]);
    for (size_t i = 0; i < a->n_configs; i++)
        e |= map_set(&r->configs, a->configs[i]->name, a->configs[i]);
    return e ? -ENOMEM : 0;
}

void check__refs_fini(struct check_refs *r) {
    map_fini(&r->services);
    map_fini(&r->networks);
    map_fini(&r->volumes);
    map_fini(&r->secrets);
    map_fini(&r->configs);
    map_fini(&r->tracers);
    map_fini(&r->folders);
}

/* --- small things ---------------------------------------------------------------------------- */

int check__unless_empty(const char *s, int (*value)(const char *s, struct err *err),
                        struct err *err) {
    return *s ? value(s, err) : 0;
}

int check__at_most(size_t n, const char *what, struct err *err) {
    if (n <= LIMIT_LIST) return 0;
    return err_say(err, -EINVAL, "%zu %s; at most %d", n, what, LIMIT_LIST);
}

static int check_lists(const Orlop__Service *s, struct err *err) {
    const struct {
        size_t n;
        const char *what;
    } lists[] = {
        {s->n_command, "command arguments"},
        {s->n_entrypoint, "entrypoint arguments"},
        {s->n_environment, "environment variables"},
        {s->n_unset_environment, "unset environment variables"},
        {s->n_ports, "ports"},
        {s->n_expose, "exposed ports"},
        {s->n_mounts, "mounts"},
        {s->n_networks, "networks"},
        {s->n_depends_on, "dependencies"},
        {s->n_labels, "labels"},
        {s->n_cap_add, "capabilities"},
        {s->n_cap_drop, "capabilities"},
        {s->n_ulimits, "ulimits"},
        {s->n_secrets, "secrets"},
        {s->n_configs, "configs"},
        {s->n_extra_hosts, "extra hosts"},
        {s->n_external_links, "external links"},
        {s->n_group_add, "groups"},
        {s->n_group_names, "groups"},
        {s->n_annotations, "annotations"},
        {s->n_sysctls, "sysctls"},
        {s->n_dns_search, "search domains"},
        {s->n_dns_options, "resolver options"},
        {s->n_devices, "devices"},
        {s->n_device_rules, "device rules"},
        {s->n_device_requests, "devices"},
        {s->n_service_labels, "labels"},
    };
    for (size_t i = 0; i < array_len(lists); i++) {
        int r = check__at_most(lists[i].n, lists[i].what, err);
        if (r < 0) return r;
    }
    return 0;
}

/* What the packet that starts a task carries beside command and environment. */
static size_t text_bytes(const Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_mounts; i++) n += strlen(s->mounts[i]->target);
    for (size_t i = 0; i < s->n_secrets; i++) n += strlen(s->secrets[i]->target);
    for (size_t i = 0; i < s->n_configs; i++) n += strlen(s->configs[i]->target);
    for (size_t i = 0; i < s->n_devices; i++) n += strlen(s->devices[i]->target);
    for (size_t i = 0; i < s->n_group_names; i++) n += strlen(s->group_names[i]);
    for (size_t i = 0; i < s->n_sysctls; i++)
        n += strlen(s->sysctls[i]->key) + strlen(s->sysctls[i]->value);
    return n;
}

/* No more than a start can do. */
static int check_start(const Orlop__Service *s, struct err *err) {
    const struct {
        size_t n, max;
        const char *what;
    } sums[] = {
        {s->n_group_add + s->n_group_names, LIMIT_SERVICE_GROUPS, "groups (group_add)"},
        {s->n_devices + s->n_device_rules, LIMIT_DEVICES, "devices and device rules"},
        {s->n_generic_resources, GENERIC_RESOURCES_MAX, "generic resources"},
        {s->n_ulimits, LIMIT_ULIMITS, "ulimits"},
        {s->n_sysctls, LIMIT_SYSCTLS, "sysctls"},
        {text_bytes(s), LIMIT_SERVICE_TEXT_BYTES,
         "bytes in the paths of mounts and devices, sysctls and names of groups"},
    };
    for (size_t i = 0; i < array_len(sums); i++)
        if (sums[i].n > sums[i].max)
            return err_say(err, -EINVAL, "%zu %s; at most %zu", sums[i].n, sums[i].what,
                           sums[i].max);
    return 0;
}

/* --- what a task may have of the machine
 * ------------------------------------------------------- */

static bool is_access(const char *s) {
    return *s && strlen(s) <= 3 && strspn(s, "rwm") == strlen(s);
}

/* Mounts are made after the devices. */
static const Orlop__Mount *mount_over(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        size_t n = strnlen(s->mounts[i]->target, CHECK_TEXT_MAX); /* it is checked later */
        if (strncmp(s->mounts[i]->target, target, n) == 0 && (!target[n] || target[n] == '/'))
            return s->mounts[i];
    }
    return NULL;
}

static int check_devices(const Orlop__Service *s, struct err *err) {
    for (size_t i = 0; i < s->n_devices; i++) {
        const Orlop__Device *d = s->devices[i];
        if (!check_is_abs_path(d->source) || !check_is_abs_path(d->target) || !is_access(d->access))
            return err_say(err, -EINVAL, "invalid device \"%.80s:%.80s:%.10s\"", d->source,
                           d->target, d->access);
        const Orlop__Mount *m = mount_over(s, d->target);
        if (m)
            return err_say(err, -EINVAL, "device %.200s would be hidden by the mount at %.200s",
                           d->target, m->target);
    }
    for (size_t i = 0; i < s->n_device_rules; i++) {
        const Orlop__DeviceRule *r = s->device_rules[i];
        bool type = strlen(r->type) == 1 && strchr("abc", *r->type);
        if (!type || !is_access(r->access) || r->major < -1 || r->major > 4095 || r->minor < -1 ||
            r->minor > 1048575)
            return err_say(err, -EINVAL, "device rule %zu is invalid", i + 1);
    }
    int r = 0;
    for (size_t i = 0; i < s->n_device_requests && r == 0; i++) {
        const Orlop__DeviceRequest *d = s->device_requests[i];
        r = check__unless_empty(d->kind, value_device_kind, err);
        if (r == 0) r = value_device_name(d->name, err);
        if (r == 0 && *d->resource &&
            !(d->any &&
              (str_eq(d->resource, d->kind) || check_is_name(d->resource, CHECK_NAME_MAX))))
            r = err_say(err, -EINVAL, "device reservation %zu is invalid", i + 1);
    }
    for (size_t i = 0; i < s->n_generic_resources && r == 0; i++) {
        const Orlop__GenericResource *g = s->generic_resources[i];
        if (!check_is_name(g->kind, CHECK_NAME_MAX) || !g->count || g->count > GENERIC_COUNT_MAX)
            r = err_say(err, -EINVAL, "generic resource %zu is invalid", i + 1);
    }
    return r;
}

/* A word of resolv.conf: nothing in it may start a line of its own. */
static bool is_resolver_word(const char *s) {
    size_t n = strlen(s);
    for (size_t i = 0; i < n; i++)
        if (s[i] <= ' ' || s[i] > '~') return false;
    return n > 0 && n <= 253;
}

static int check_words(const char *const *list, size_t n, const char *what, struct err *err) {
    for (size_t i = 0; i < n; i++)
        if (!is_resolver_word(list[i]))
            return err_say(err, -EINVAL, "%s \"%.80s\" is not valid", what, list[i]);
    return 0;
}

/* resolv.conf takes no more. */
static int check_nameservers(const Orlop__Service *s, struct err *err) {
    int r = 0;
    if (s->n_dns > CHECK_NAMESERVERS_MAX)
        return err_say(err, -EINVAL, "%zu nameservers; at most %d", s->n_dns,
                       CHECK_NAMESERVERS_MAX);
    for (size_t i = 0; i < s->n_dns && r == 0; i++) r = value_address(s->dns[i], err);
    if (r == 0 && s->n_dns && *s->network_of)
        return err_say(err, -EINVAL, "it shares the network of %s, so it cannot set dns",
                       s->network_of);
    return r < 0 ? err_wrap(err, r, "dns") : 0;
}

static int check_placement(const Orlop__Service *s, struct err *err) {
    const Orlop__Placement *p = s->placement;
    struct constraint c;
    bool global =
        s->mode == ORLOP__SERVICE__MODE__GLOBAL || s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
    if (global && s->replicas > 1)
        return err_say(
            err, -EINVAL,
            "a global service runs one replica per node and cannot have a replica count");
    if (*s->container_name && s->replicas > 1)
        return err_say(err, -EINVAL, "container_name %.80s allows only one replica, not %u",
                       s->container_name, s->replicas);
    int r = check__unless_empty(s->container_name, value_container, err);
    if (r < 0) return r;
    r = p ? check__at_most(p->n_constraints, "placement constraints", err) : 0;
    for (size_t i = 0; p && r == 0 && i < p->n_constraints; i++)
        r = constraint_parse(p->constraints[i], &c, err);
    return r;
}

static int check_leanings(const char *const *list, size_t n, const char *key, struct err *err) {
    struct constraint c;
    int r = n > LIMIT_AFFINITIES
                ? err_say(err, -EINVAL, "%zu items; at most %d", n, LIMIT_AFFINITIES)
                : 0;
    for (size_t i = 0; i < n && !r; i++) r = constraint_parse_affinity(list[i], &c, err);
    return r < 0 ? err_wrap(err, r, "%s", key) : 0;
}

static int check_choice(const Orlop__Choice *c, struct err *err) {
    if (!c) return 0;
    if (c->priority > LIMIT_PRIORITY)
        return err_say(err, -EINVAL, "priority %u; at most %d", c->priority, LIMIT_PRIORITY);
    int r = check_leanings(c->prefer, c->n_prefer, "prefer", err);
    return r < 0 ? r : check_leanings(c->avoid, c->n_avoid, "avoid", err);
}

static bool is_shared_mode(const char *mode) {
    const char *id = shared_ns_container(mode);
    if (!id) return !*mode || str_eq(mode, "host");
    return strlen(id) == 64 && !id[strspn(id, "0123456789abcdef")];
}

static int check_machine(const Orlop__Service *s, struct err *err) {
    bool host = str_eq(s->network_mode, "host");
    if (!is_shared_mode(s->network_mode) && !str_eq(s->network_mode, "none"))
        return err_say(err, -EINVAL, "network mode \"%.80s\" is not known", s->network_mode);
    /* A container keeps its ports while it is disconnected from all networks. */
    if (*s->network_mode && (s->n_networks || (s->n_ports && !str_eq(s->network_mode, "none"))))
        return err_say(err, -EINVAL, "networks and ports cannot be used with network mode %s",
                       s->network_mode);
    if (!is_shared_mode(s->pid_mode) || !is_shared_mode(s->ipc_mode))
        return err_say(err, -EINVAL, "pid mode \"%.80s\" or ipc mode \"%.80s\" is not known",
                       s->pid_mode, s->ipc_mode);
    if (*s->ipc_mode && s->shm_size_bytes)
        return err_say(err, -EINVAL, "shm_size cannot be used with a shared /dev/shm");
    if ((unsigned) s->docker_api > ORLOP__SERVICE__DOCKER_API__NODE)
        return err_say(err, -EINVAL, "docker_api %d is not known", (int) s->docker_api);
    Orlop__SandboxSpec passed_on = ORLOP__SANDBOX_SPEC__INIT;
    settings_copy(s, &passed_on);
    int r = settings_check(&passed_on, err);
    if (r < 0) return r;
    bool network = host || *s->network_of || shared_ns_container(s->network_mode),
         ipc = *s->ipc_mode || *s->ipc_of;
    for (size_t i = 0; i < s->n_sysctls; i++)
        if (!sysctl_is_namespaced(s->sysctls[i]->key, network, ipc))
            return err_say(err, -EINVAL, "sysctl \"%.80s\" is not in a namespace of the container",
                           s->sysctls[i]->key);
    r = check_placement(s, err);
    if (r == 0) r = check_choice(s->choice, err);
    if (r == 0) r = check_nameservers(s, err);
    if (r == 0) r = check_words(s->dns_search, s->n_dns_search, "search domain", err);
    if (r == 0) r = check_words(s->dns_options, s->n_dns_options, "resolver option", err);
    if (r == 0) r = check__seccomp(s->seccomp_profile, err);
    for (size_t i = 0; i < s->n_group_names && r == 0; i++) r = value_group(s->group_names[i], err);
    if (r == 0) r = check__unless_empty(s->apparmor, value_apparmor, err);
    return r == 0 ? check_devices(s, err) : r;
}

int check__image(const char *image, const char *digest, struct err *err) {
    char hex[IMAGE_HEX_MAX];
    if (!*image) return err_say(err, -EINVAL, "no image is specified");
    int r = value_image(image, err);
    return r == 0 && *digest ? image_digest_parse(digest, hex, err) : r;
}

static int check_environment(const Orlop__Service *s, struct err *err) {
    int r = 0;
    size_t bytes = 0;
    for (size_t i = 0; i < s->n_environment && !r; i++) {
        r = value_variable(s->environment[i]->key, err);
        bytes += strlen(s->environment[i]->key) + strlen(s->environment[i]->value);
    }
    for (size_t i = 0; i < s->n_command; i++) bytes += strlen(s->command[i]);
    for (size_t i = 0; i < s->n_entrypoint; i++) bytes += strlen(s->entrypoint[i]);
    if (bytes > LIMIT_SERVICE_COMMAND_BYTES)
        return err_say(err, -EINVAL, "command and environment have more than %d KiB together",
                       LIMIT_SERVICE_COMMAND_BYTES >> 10);
    for (size_t i = 0; i < s->n_extra_hosts && !r; i++) {
        r = value_alias(s->extra_hosts[i]->key, err);
        if (!r) r = value_host_address(s->extra_hosts[i]->value, err);
        if (r < 0) return err_wrap(err, r, "extra_hosts");
    }
    for (size_t i = 0; i < s->n_external_links && !r; i++) {
        r = value_alias(s->external_links[i]->key, err);
        if (!r) r = value_alias(s->external_links[i]->value, err);
        if (r < 0) return err_wrap(err, r, "external_links");
    }
    return r;
}

/* --- behaviour ------------------------------------------------------------------------------- */

static int check_dependencies(const struct check_refs *refs, const Orlop__Service *s,
                              struct err *err) {
    for (size_t i = 0; i < s->n_depends_on; i++) {
        const Orlop__Dependency *d = s->depends_on[i];
        if (str_eq(d->service, s->name)) return err_say(err, -EINVAL, "it depends on itself");
        if (!map_get(&refs->services, d->service) && !d->optional)
            return err_say(err, -EINVAL, "it depends on service %s, which is not defined",
                           d->service);
        if (d->condition < ORLOP__DEPENDENCY__CONDITION__STARTED ||
            d->condition > ORLOP__DEPENDENCY__CONDITION__COMPLETED)
            return err_say(err, -EINVAL, "depends_on %s: unknown condition %d", d->service,
                           (int) d->condition);
        for (size_t k = 0; k < i; k++)
            if (str_eq(s->depends_on[k]->service, d->service))
                return err_say(err, -EINVAL, "depends_on %s is listed twice", d->service);
    }
    return 0;
}

static int check_health(const Orlop__Healthcheck *h, struct err *err) {
    if (!h || h->disable) return 0;
    int r = check__at_most(h->n_test, "health check arguments", err);
    if (r < 0) return r;
    bool command = h->n_test > 1 && (str_eq(h->test[0], "CMD") || str_eq(h->test[0], "CMD-SHELL"));
    if (h->n_test && !command)
        return err_say(err, -EINVAL,
                       "healthcheck: test must be CMD or CMD-SHELL followed by a command");
    const uint64_t times[] = {h->interval_ms, h->timeout_ms, h->start_period_ms,
                              h->start_interval_ms};
    for (size_t i = 0; i < array_len(times); i++)
        if (times[i] > CHECK_TIME_MAX_MS)
            return err_say(err, -EINVAL, "healthcheck: a duration exceeds one day");
    if (h->retries > CHECK_RETRIES_MAX)
        return err_say(err, -EINVAL, "healthcheck: %u retries; at most %d", h->retries,
                       CHECK_RETRIES_MAX);
    return 0;
}

static int check_update(const Orlop__UpdateConfig *u, const char *what, struct err *err) {
    if (!u) return 0;
    if (u->delay_ms > CHECK_TIME_MAX_MS || u->monitor_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL, "%s: a duration exceeds one day", what);
    if (u->max_failure_permille > 1000)
        return err_say(err, -EINVAL, "%s: the failure ratio exceeds 1", what);
    if (u->failure_action < ORLOP__UPDATE_CONFIG__ACTION__PAUSE ||
        u->failure_action > ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK)
        return err_say(err, -EINVAL, "%s: unknown failure action %d", what,
                       (int) u->failure_action);
    return 0;
}

static int check_policy(const Orlop__Service *s, struct err *err) {
    const Orlop__RestartPolicy *p = s->restart;
    if (p && (p->condition < ORLOP__RESTART_POLICY__CONDITION__CONDITION_UNSET ||
              p->condition > ORLOP__RESTART_POLICY__CONDITION__UNLESS_STOPPED ||
              p->delay_ms > CHECK_TIME_MAX_MS || p->window_ms > CHECK_TIME_MAX_MS))
        return err_say(
            err, -EINVAL,
            "restart policy out of range: unknown condition, or a delay or window above one day");
    if (s->stop_grace_ms > CHECK_TIME_MAX_MS || s->drain_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL, "stop_grace_period or drain exceeds one day");
    if (*s->userns_mode && !str_eq(s->userns_mode, "private"))
        return err_say(err, -EINVAL, "userns_mode \"%.40s\" is not known", s->userns_mode);
    return check__logging(s->logging, err);
}

/* Beyond every machine there is: sums and multiples of what is accepted do not overflow. */
static int check_amounts(const Orlop__Service *s, struct err *err) {
    static const Orlop__Resources none = ORLOP__RESOURCES__INIT;
    const Orlop__Resources *r = s->resources ? s->resources : &none;
    const struct {
        const char *what;
        uint64_t amount, max;
    } amounts[] = {
        {"memory limit", r->memory_limit_bytes, CHECK_BYTES_MAX},
        {"memory reservation", r->memory_reservation_bytes, CHECK_BYTES_MAX},
        {"CPU limit in millicores", r->cpu_limit_millis, 1000000000},
        {"CPU reservation in millicores", r->cpu_reservation_millis, 1000000000},
        {"storage_opt: size", r->root_bytes, CHECK_BYTES_MAX},
        {"process limit", r->pids_limit, CHECK_PIDS_MAX},
        {"size of a log file", s->logging ? s->logging->max_size_bytes : 0, LIMIT_LOG_BYTES},
    };
    for (size_t i = 0; i < array_len(amounts); i++)
        if (amounts[i].amount > amounts[i].max)
            return err_say(err, -EINVAL, "%s %llu; at most %llu", amounts[i].what,
                           (unsigned long long) amounts[i].amount,
                           (unsigned long long) amounts[i].max);
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->tmpfs_size_bytes > CHECK_BYTES_MAX)
            return err_say(err, -EINVAL, "tmpfs %s: size %llu is too large", s->mounts[i]->target,
                           (unsigned long long) s->mounts[i]->tmpfs_size_bytes);
    return 0;
}

static int check_limits(const Orlop__Service *s, struct err *err) {
    const Orlop__Resources *r = s->resources;
    if (r && r->memory_limit_bytes && r->memory_reservation_bytes > r->memory_limit_bytes)
        return err_say(err, -EINVAL, "the memory reservation is above the limit");
    if (r && r->cpu_limit_millis && r->cpu_reservation_millis > r->cpu_limit_millis)
        return err_say(err, -EINVAL, "the CPU reservation is above the limit");
    int e = 0;
    for (size_t i = 0; i < s->n_ulimits && !e; i++) {
        e = value_ulimit(s->ulimits[i]->name, err);
        if (!e && s->ulimits[i]->soft > s->ulimits[i]->hard)
            e = err_say(err, -EINVAL, "ulimit %s: the soft limit is above the hard one",
                        s->ulimits[i]->name);
    }
    for (size_t i = 0; i < s->n_cap_add && !e; i++) e = value_capability(s->cap_add[i], err);
    for (size_t i = 0; i < s->n_cap_drop && !e; i++) e = value_capability(s->cap_drop[i], err);
    return e;
}

static bool stop_at_first(void *ctx, const char *what, const char *detail) {
    (void) detail;
    *(const char **) ctx = what;
    return false;
}

const char *check_opens_node(const Orlop__Service *s) {
    const char *what = NULL;
    (void) host_access_each(s, stop_at_first, &what);
    return what;
}

/* What all containers of a machine have together, and no limit of one's own holds back. */
static const char *takes_of_all(const Orlop__Service *s) {
    static const char *const by_user[] = {"sigpending", "msgqueue"}; /* root is everybody's */
    const Orlop__Resources *r = s->resources;
    for (size_t i = 0; i < s->n_ulimits; i++)
        for (size_t k = 0; k < array_len(by_user); k++)
            if (str_eq(s->ulimits[i]->name, by_user[k])) return by_user[k];
    if (r && r->pids_limit > LIMIT_TENANT_PIDS) return "a pids_limit above 4096";
    if (r &&
        (r->memory_swap_bytes < 0 || (uint64_t) r->memory_swap_bytes > 2 * r->memory_limit_bytes))
        return "more swap than memory";
    return NULL;
}

/* They are written with the node's rights. Others of the network bound memory that no cgroup counts, load modules, or are the
 * node's in some kernels. What those of IPC allow, its cgroup pays for. NULL: there is none such. */
static const char *unsafe_sysctl(const Orlop__Service *s) {
    static const char *const safe[] = {"net.core.somaxconn",
                                       "net.ipv4.ip_local_port_range",
                                       "net.ipv4.ip_local_reserved_ports",
                                       "net.ipv4.ip_unprivileged_port_start",
                                       "net.ipv4.ping_group_range",
                                       "net.ipv4.tcp_fin_timeout",
                                       "net.ipv4.tcp_keepalive_intvl",
                                       "net.ipv4.tcp_keepalive_probes",
                                       "net.ipv4.tcp_keepalive_time",
                                       "net.ipv4.tcp_max_syn_backlog",
                                       "net.ipv4.tcp_syncookies",
                                       "net.ipv4.tcp_tw_reuse",
                                       "net.ipv6.conf.all.disable_ipv6"};
    for (size_t i = 0; !microvm_wanted(s) && i < s->n_sysctls; i++) {
        const char *key = s->sysctls[i]->key;
        size_t k = 0;
        while (k < array_len(safe) && !str_eq(key, safe[k])) k++;
        if (k == array_len(safe) && str_starts(key, "net.")) return key;
    }
    return NULL;
}

static bool has_low_port(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *p = s->ports[i];
        if ((p->published && p->published < 1024) || (p->slot && p->first < 1024)) return true;
    }
    return false;
}

struct restrictions {
    const char *tenant;
    check_problem *found;
    void *ctx;
};

static bool report_restriction(const struct restrictions *r, const char *what, const char *reason) {
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text, "tenant %s must not have %s%s", r->tenant, what, reason);
    return r->found(r->ctx, text);
}

static bool report_host_access(void *ctx, const char *what, const char *detail) {
    (void) detail;
    return report_restriction(ctx, what, ": it gives access to the node");
}

bool check_tenant_restrictions(const Orlop__App *a, const Orlop__Service *s, check_problem *found,
                               void *ctx) {
    struct restrictions r = {a->tenant, found, ctx};
    const char *sysctl = unsafe_sysctl(s), *shared = takes_of_all(s);
    bool more = !has_low_port(s) || report_restriction(&r, "a port below 1024",
                                                       "; publish a higher one, as in \"8080:80\"");
    more = more && host_access_each(s, report_host_access, &r);
    for (size_t i = 0; more && i < a->n_volumes; i++)
        if (a->volumes[i]->n_options) more = report_host_access(&r, "driver_opts of a volume", "");
    /* A new process briefly has the node's network and mounts, which /proc shows to the whole namespace. */
    if (more && *s->pid_of) more = report_host_access(&r, "a shared PID namespace", "");
    if (more && sysctl) more = report_host_access(&r, sysctl, "");
    if (more && shared)
        more = report_restriction(&r, shared, ": the resource is shared by the whole node");
    return more;
}

static bool fail_with_problem(void *err, const char *text) {
    (void) err_say(err, -EINVAL, "%s", text);
    return false;
}

static int check_tenant(const Orlop__App *a, const Orlop__Service *s, struct err *err) {
    return !*a->tenant || check_tenant_restrictions(a, s, fail_with_problem, err) ? 0 : -EINVAL;
}

/* A disk is in one machine at a time, a folder of the node in none. */
static int check_disks(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Service *o = map_get(&refs->folders, s->mounts[i]->source);
        const Orlop__Volume *v = map_get(&refs->volumes, s->mounts[i]->source);
        if (s->mounts[i]->kind != ORLOP__MOUNT__KIND__VOLUME) continue;
        if (v && v->n_options)
            return err_say(err, -EINVAL,
                           "volume %s has driver_opts, which a micro-VM does not support",
                           s->mounts[i]->source);
        if (o)
            return err_say(
                err, -EINVAL,
                "volume %s cannot be used both by a micro-VM and by the containers of service %s",
                s->mounts[i]->source, o->name);
    }
    return 0;
}

static int check_isolation(const struct check_refs *refs, const Orlop__Service *s,
                           struct err *err) {
    struct microvm_refusal no;
    size_t at = 0;
    const char *error = microvm_suspend_error(s);
    if (!error) error = microvm_kernel_error(s);
    if (error) return err_say(err, -EINVAL, "%s", error);
    if (!*s->isolation || str_eq(s->isolation, "container")) return 0;
    if (!microvm_wanted(s))
        return err_say(err, -EINVAL, "invalid isolation \"%.40s\": use container or microvm",
                       s->isolation);
    if (microvm_next_unsupported_setting(s, &at, &no))
        return err_say(err, -EINVAL, "`%s` is not possible in a micro-VM: %s", no.key, no.why);
    return check_disks(refs, s, err);
}

int check__service(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    int r = check_lists(s, err);
    if (!r) r = check__image(s->image, s->image_digest, err);
    if (!r && s->replicas > LIMIT_REPLICAS)
        r = err_say(err, -EINVAL, "%u replicas; at most %d", s->replicas, LIMIT_REPLICAS);
    if (!r) r = check__schedule_and_autoscale(refs, s, err);
    if (!r && s->canary) r = check_canary(s->canary, err);
    if (!r) r = check__snapshot(refs, s, err);
    if (!r) r = check_environment(s, err);
    if (!r) r = check_machine(s, err);
    if (!r) r = check__ports(s, err);
    if (!r) r = check__networks(refs, s, err);
    if (!r && !refs->kept) r = egress_check_service(s, err);
    if (!r) r = check__routes(refs, s, err);
    if (!r) r = check__mounts_and_process_settings(refs, s, err);
    if (!r) r = check_dependencies(refs, s, err);
    if (!r) r = check__joins(refs, s, err);
    if (!r) r = check_health(s->healthcheck, err);
    if (!r) r = check_policy(s, err);
    if (!r) r = check_update(s->update, "update_config", err);
    if (!r) r = check_update(s->rollback, "rollback_config", err);
    if (!r) r = check_amounts(s, err);
    if (!r) r = check_limits(s, err);
    if (!r) r = check__resources(s->resources, err);
    if (!r) r = check__hooks(s->post_start, s->n_post_start, "post_start", err);
    if (!r) r = check__hooks(s->pre_stop, s->n_pre_stop, "pre_stop", err);
    if (!r && !refs->kept) r = check__no_reserved_ports(s, err);
    if (!r && !refs->kept) r = check_start(s, err);
    if (!r && !refs->kept) r = check_isolation(refs, s, err);
    if (!r && !refs->kept) r = check_tenant(refs->app, s, err);
    if (!r && !refs->kept) r = check__tenant_logging(refs->app->tenant, s->logging, err);
    return r;
}
