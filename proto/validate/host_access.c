// SPDX-License-Identifier: Apache-2.0
#include "host_access.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/logging.h"
#include "proto/model/microvm.h"
#include "proto/model/settings.h"
#include "proto/model/shared_ns.h"
#include "proto/platform/os_names.h"

struct listing {
    host_access_visit *visit;
    void *ctx;
    bool ended;
};

static printf_like(3, 4) void report(struct listing *l, const char *what, const char *fmt, ...) {
    char detail[PATH_MAX + 256]; /* only an invalid setting is truncated */
    va_list args;
    if (l->ended) return;
    va_start(args, fmt);
    vsnprintf(detail, sizeof detail, fmt, args);
    va_end(args);
    l->ended = !l->visit(l->ctx, what, detail);
}

static void report_bind_mounts(struct listing *l, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__BIND || docker_socket_is(s, m)) continue;
        report(l, "a bind mount", "%s:%s%s%s%s%s", m->source, m->read_only ? "ro" : "rw",
               *m->propagation ? "," : "", m->propagation, *m->recursive ? "," : "", m->recursive);
    }
}

static void report_privileged_hooks(struct listing *l, Orlop__Hook *const *hooks, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (hooks[i]->privileged) report(l, "a privileged hook", "%s", "");
}

static void report_limits_and_log_drivers(struct listing *l, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_ulimits; i++) /* CPU limits do not apply to real-time threads */
        if (str_eq(s->ulimits[i]->name, "rtprio") && s->ulimits[i]->hard)
            report(l, "real-time priority", "%s", "");
    for (size_t i = 0; s->resources && i < s->resources->n_device_rates; i++)
        report(l, "block device limits", "%s", s->resources->device_rates[i]->path);
    if (s->logging && logging_sends(s->logging->driver))
        report(l, "the syslog or journald logging driver", "%s%s%s", s->logging->driver,
               *s->logging->address ? " " : "", s->logging->address);
}

static void report_shared_namespaces(struct listing *l, const Orlop__Service *s) {
    const char *const modes[] = {s->network_mode, s->pid_mode, s->ipc_mode};
    for (size_t i = 0; i < array_len(modes); i++)
        if (shared_ns_container(modes[i]))
            report(l, "namespaces of another app's container", "%s", modes[i]);
    const struct {
        bool has;
        const char *what;
    } host[] = {
        {*s->pid_mode && !shared_ns_container(s->pid_mode), "the host's PID namespace"},
        {*s->ipc_mode && !shared_ns_container(s->ipc_mode), "the host's IPC namespace"},
        {s->host_cgroup, "the host's cgroup namespace"},
        {s->host_uts, "the host's UTS namespace"},
        {str_eq(s->network_mode, "host"), "the host's network"},
    };
    for (size_t i = 0; i < array_len(host); i++)
        if (host[i].has) report(l, host[i].what, "%s", "");
}

static void report_device_access(struct listing *l, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_devices; i++)
        report(l, "devices", "%s:%s", s->devices[i]->source, s->devices[i]->access);
    for (size_t i = 0; i < s->n_device_rules; i++) {
        const Orlop__DeviceRule *d = s->device_rules[i];
        report(l, "devices", "%s %jd:%jd %s", d->type, (intmax_t) d->major, (intmax_t) d->minor,
               d->access);
    }
    for (size_t i = 0; i < s->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = s->device_requests[i];
        report(l, "devices", "%s=%s", *d->kind ? d->kind : "gpu", d->any ? "any" : d->name);
    }
    for (size_t i = 0; i < s->n_generic_resources; i++)
        report(l, "generic_resources", "%s", s->generic_resources[i]->kind);
}

static void report_weakened_confinement(struct listing *l, const Orlop__Service *s) {
    uint64_t bits;
    for (size_t i = 0; i < s->n_cap_add; i++)
        if (os_capability(s->cap_add[i], &bits, NULL) < 0 || bits & ~os_default_capabilities())
            report(l, "cap_add beyond the default", "%s", s->cap_add[i]);
    if (s->seccomp_unconfined || s->seccomp_profile)
        report(l, "another seccomp profile", "%s", s->seccomp_unconfined ? "unconfined" : "");
    if (*s->apparmor) report(l, "an AppArmor profile", "%s", s->apparmor);
    if (s->system_paths_unconfined) report(l, "systempaths=unconfined", "%s", "");
}

bool host_access_each(const Orlop__Service *s, host_access_visit *visit, void *ctx) {
    struct listing l = {visit, ctx, false};
    report_bind_mounts(&l, s);
    report_privileged_hooks(&l, s->post_start, s->n_post_start);
    report_privileged_hooks(&l, s->pre_stop, s->n_pre_stop);
    report_limits_and_log_drivers(&l, s);
#define REPORT(kind, key, service, sandbox, min, max, monitor, has, what)                          \
    if (has) report(&l, what, "%s", "");
    SETTINGS(REPORT)
    report_shared_namespaces(&l, s);
    report_device_access(&l, s);
    report_weakened_confinement(&l, s);
    return !l.ended;
}
