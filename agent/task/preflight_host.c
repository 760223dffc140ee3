// SPDX-License-Identifier: Apache-2.0
#include "agent/task/preflight_host.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/prepare/apparmor.h"
#include "agent/prepare/confine.h"
#include "agent/prepare/devices.h"
#include "agent/prepare/resources.h"
#include "proto/base/fd.h"
#include "proto/base/sysctl.h"
#include "proto/model/ipv6.h"
#include "proto/platform/os_names.h"
#include "proto/platform/program.h"
#include "runtime/net/iproute.h"
#include "runtime/net/ipv6_routes.h"

/* Binds an ephemeral port, so that no program that starts meanwhile finds its own port taken. */
static bool host_has_ip_address(const char *ip) {
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *a;
    if (getaddrinfo(ip, NULL, &hints, &a) != 0) return false;
    auto_fd int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool bound = fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) == 0;
    freeaddrinfo(a);
    return bound;
}

static int check_port(const Orlop__Port *p, bool for_tenant, struct port_owners *listeners,
                      struct err *err) {
    char holder[PORTS_HOLDER_MAX], at[PORTS_AT_MAX];
    bool udp = p->protocol == ORLOP__PORT__PROTOCOL__UDP;
    const char *protocol = udp ? "udp" : "tcp";
    if (*p->host_ip && !host_has_ip_address(p->host_ip))
        return err_say(err, -EADDRNOTAVAIL,
                       "port %u/%s cannot be published: this node has no address %s", p->published,
                       protocol, p->host_ip);
    if (!port_owner_find(listeners, udp ? IPPROTO_UDP : IPPROTO_TCP, p->host_ip, p->published,
                         holder, at) ||
        !*at)
        return 0;
    if (for_tenant) *holder = 0;
    return err_say(err, -EADDRINUSE, "port %u/%s is taken%s%s", p->published, protocol,
                   *holder ? " by " : "", holder);
}

static int check_subnet(const Orlop__Network *n, struct err *err) {
    uint32_t subnet, prefix_len;
    struct ipv6_network v6;
    struct netlink rt;
    if (n->macvlan)
        return net_link_exists(n->macvlan->parent)
                   ? 0
                   : err_say(err, -ENODEV, "network %s: this node has no interface %s", n->name,
                             n->macvlan->parent);
    int r = netlink_open(&rt, NETLINK_ROUTE, err);
    if (r < 0) return r;
    if (str_to_cidr4(n->subnet, &subnet, &prefix_len) == 0)
        r = iproute_check_free(&rt, subnet, prefix_len, IPROUTE_WIDEST, err);
    if (r == 0 && ipv6_network_parse(n->ipv6, &v6))
        r = ipv6_check_subnet_unused(&rt, &v6.subnet, err);
    netlink_close(&rt);
    return r < 0 ? err_wrap(err, r, "network %s", n->name) : 0;
}

/* The scheduler has already checked CDI devices. */
static int check_devices(const char *app, Orlop__Service *s, struct err *err) {
    static const struct cdi_edits no_edits;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    struct cgroup_limits limits;
    struct cgroup_device *rules;
    size_t n;
    struct prepared *scratch = prepared_new();
    if (!scratch) return err_set(err, -ENOMEM, "cannot check the devices");
    task.app = app;
    task.spec = s;
    int r = devices_add(s, &no_edits, scratch, &rules, &n, err);
    if (r == 0) r = resources_limits(&task, &scratch->arena, &limits, err);
    prepared_free(scratch);
    return r;
}

static int check_confinement(const char *app, const Orlop__Service *s, struct err *err) {
    uint64_t capabilities;
    auto_fd int filter = -1;
    int r = confine_caps(s, &capabilities, err);
    if (r == 0 && s->seccomp_profile) r = confine_filter(app, s, capabilities, &filter, err);
    return r < 0 ? r : apparmor_check_profile_loaded(s->apparmor, err);
}

/* Whether a limit can be raised depends on capabilities, the user namespace and fs.nr_open, so a child process tries it. */
static int check_ulimit(const Orlop__Ulimit *u, bool for_tenant, struct err *err) {
    const struct rlimit wanted = {u->hard, u->hard};
    struct rlimit own;
    int number = os_rlimit(u->name, err);
    if (number < 0) return number;
    const __rlimit_resource_t resource = (__rlimit_resource_t) number;
    if (resource == RLIMIT_NPROC && for_tenant) return 0; /* it becomes a cgroup limit */
    if (getrlimit(resource, &own) < 0) return err_set(err, -errno, "ulimit %s", u->name);
    if (u->hard <= own.rlim_max) return 0;
    pid_t pid = fork();
    if (pid < 0) return err_set(err, -errno, "cannot check the ulimits");
    if (pid == 0) _exit(setrlimit(resource, &wanted) < 0);
    if (program_wait(pid) == 0) return 0;
    return err_say(err, -EPERM, "cannot set %s to %lld:%lld (the node's own limit is %llu)",
                   u->name, (long long) u->soft, (long long) u->hard,
                   (unsigned long long) own.rlim_max);
}

/* --- sysctls --- */

static int try_sysctl(const Orlop__KeyValue *sysctl, struct err *err) {
    char path[256];
    if (!sysctl_is_namespaced(sysctl->key, false, false))
        return err_say(err, -EPERM, "sysctl %.100s is not in a namespace of the container",
                       sysctl->key);
    /* The namespace has no interface but lo, which has the same settings. */
    const char *key = sysctl->key, *group = strstr(key, ".conf.");
    if (!group) group = strstr(key, ".neigh.");
    if (group)
        snprintf(path, sizeof path, "/proc/sys/%.*s.lo%s", (int) (strchr(group + 1, '.') - key),
                 key, strrchr(key, '.'));
    else
        snprintf(path, sizeof path, "/proc/sys/%s", key);
    for (char *p = path; (p = strchr(p, '.'));) *p = '/';
    int r = fd_write_file(AT_FDCWD, path, sysctl->value);
    if (r == -EINVAL)
        return err_say(err, r, "sysctl %s: the kernel rejected the value %.100s", key,
                       sysctl->value);
    return r < 0 ? err_set(err, r, "sysctl %s", key) : 0;
}

struct sysctl_trial {
    const Orlop__Service *service;
    struct err *err;
    int result;
};

static void *try_sysctls(void *arg) {
    struct sysctl_trial *t = arg;
    if (unshare(CLONE_NEWNET | CLONE_NEWIPC) < 0)
        t->result = err_set(t->err, -errno, "cannot create namespaces");
    for (size_t i = 0; t->result == 0 && i < t->service->n_sysctls; i++)
        t->result = try_sysctl(t->service->sysctls[i], t->err);
    return NULL;
}

/* Only the kernel knows which values it accepts. The namespaces of the trial end with its thread. */
static int check_sysctls(const Orlop__Service *s, struct err *err) {
    struct sysctl_trial trial = {.service = s, .err = err};
    pthread_t thread;
    if (!s->n_sysctls) return 0;
    int r = pthread_create(&thread, NULL, try_sysctls, &trial);
    if (r) return err_set(err, -r, "cannot check the sysctls");
    ensure(pthread_join(thread, NULL) == 0);
    return trial.result;
}

int preflight_host_check(const Orlop__PreflightRequest *q, Orlop__Service *s,
                         struct port_owners *listeners, struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < s->n_ports; i++)
        r = check_port(s->ports[i], tenant_of(q->app).set, listeners, err);
    for (size_t i = 0; i < s->n_networks; i++)
        for (size_t k = 0; r == 0 && k < q->n_networks; k++)
            if (str_eq(s->networks[i]->network, q->networks[k]->key))
                r = check_subnet(q->networks[k], err);
    if (r == 0) r = check_devices(q->app, s, err);
    if (r == 0) r = check_confinement(q->app, s, err);
    for (size_t i = 0; r == 0 && i < s->n_ulimits; i++)
        r = check_ulimit(s->ulimits[i], tenant_of(q->app).set, err);
    return r < 0 ? r : check_sysctls(s, err);
}
