// SPDX-License-Identifier: Apache-2.0
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/cdi/cdi.h"
#include "agent/session/session.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "runtime/container/cgroup.h"
#include "runtime/net/ipv6_forwarding.h"

enum { PROC_MAX = 64 * 1024 };

static uint64_t meminfo_bytes(const char *text, const char *key) {
    uint64_t kib = 0;
    const char *at = strstr(text, key);
    if (at && sscanf(at + strlen(key), ": %" SCNu64, &kib) != 1) kib = 0;
    return kib * 1024;
}

void inventory_read_memory(uint64_t *ret_total, uint64_t *ret_available) {
    auto_free char *text = NULL;
    const bool is_known = fd_read_file(AT_FDCWD, "/proc/meminfo", PROC_MAX, &text, NULL) == 0;
    *ret_total = is_known ? meminfo_bytes(text, "MemTotal") : 0;
    *ret_available = is_known ? meminfo_bytes(text, "MemAvailable") : 0;
}

static uint64_t total_memory(void) {
    uint64_t total, available;
    inventory_read_memory(&total, &available);
    return total;
}

uint64_t inventory_memory_used(void) {
    uint64_t total, available;
    inventory_read_memory(&total, &available);
    return total > available ? total - available : 0;
}

uint32_t inventory_cpu_permille(void) {
    static uint64_t last_busy, last_all; /* [loop] */
    auto_free char *text = NULL;
    uint64_t v[8] = {0};
    if (fd_read_file(AT_FDCWD, "/proc/stat", 16 * PROC_MAX, &text, NULL) < 0) return 0;
    if (sscanf(text,
               "cpu %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64
               " %" SCNu64 " %" SCNu64,
               &v[0], &v[1], &v[2], &v[3], &v[4], &v[5], &v[6], &v[7]) != 8)
        return 0;
    uint64_t idle = v[3] + v[4], all = 0;
    for (size_t i = 0; i < array_len(v); i++) all += v[i];
    uint64_t busy = all - idle, d_all = all - last_all, d_busy = busy - last_busy;
    bool first = last_all == 0;
    last_all = all;
    last_busy = busy;
    return first || d_all == 0 || d_busy > d_all ? 0 : (uint32_t) (d_busy * 1000 / d_all);
}

/* Those of loopback, LO, may be the machine's, too: it is reached by them where each machine is a router. */
static void take_addresses(const struct ifaddrs *list, bool lo, struct inventory_addresses *ret) {
    for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
        struct sockaddr_in in;
        if (!i->ifa_addr || i->ifa_addr->sa_family != AF_INET || str_starts(i->ifa_name, "ol") ||
            lo != ((i->ifa_flags & IFF_LOOPBACK) != 0))
            continue;
        memcpy(&in, i->ifa_addr, sizeof in);
        uint32_t ip = ntohl(in.sin_addr.s_addr);
        if (ip >> 24 == IN_LOOPBACKNET) continue;
        if (ret->n < INVENTORY_ADDRESSES_MAX)
            ret->v[ret->n++] = ip;
        else
            ret->more = true;
    }
}

static void take_addresses6(const struct ifaddrs *list, struct inventory_addresses *ret) {
    for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
        struct sockaddr_in6 in;
        if (!i->ifa_addr || i->ifa_addr->sa_family != AF_INET6 || str_starts(i->ifa_name, "ol"))
            continue;
        memcpy(&in, i->ifa_addr, sizeof in);
        if (IN6_IS_ADDR_LOOPBACK(&in.sin6_addr) || IN6_IS_ADDR_LINKLOCAL(&in.sin6_addr)) continue;
        if (ret->n6 < INVENTORY_ADDRESSES_MAX)
            ret->v6[ret->n6++] = cidr_of_ipv6(&in.sin6_addr);
        else
            ret->more = true;
    }
}

void inventory_addresses(struct inventory_addresses *ret) {
    struct ifaddrs *list = NULL;
    *ret = (struct inventory_addresses){.ipv6_enabled = ipv6_is_enabled()};
    if (getifaddrs(&list) < 0) return; /* none known */
    take_addresses(list, false, ret);
    take_addresses(list, true, ret);
    take_addresses6(list, ret);
    freeifaddrs(list);
}

static int add_addresses(struct arena *a, const struct inventory_addresses *l,
                         Orlop__Inventory *inv) {
    char ip[CIDR_TEXT_MAX];
    if (l->more)
        log_warn("session.addresses",
                 "what=\"this node has more than %d addresses\" next=\"tenants on other nodes can "
                 "reach host services at the remaining addresses\"",
                 INVENTORY_ADDRESSES_MAX);
    inv->addresses = arena_alloc(a, (l->n + 1) * sizeof *inv->addresses);
    inv->addresses6 = arena_alloc(a, (l->n6 + 1) * sizeof *inv->addresses6);
    if (!inv->addresses || !inv->addresses6) return -ENOMEM;
    inv->ipv6 = l->ipv6_enabled;
    for (size_t i = 0; i < l->n6; i++) {
        inv->addresses6[i] = arena_strdup(a, cidr_text(&l->v6[i], ip));
        if (!inv->addresses6[i]) return -ENOMEM;
        inv->n_addresses6++;
    }
    for (size_t i = 0; i < l->n; i++) {
        inv->addresses[i] = arena_strdup(a, str_from_ipv4(l->v[i], ip));
        if (!inv->addresses[i]) return -ENOMEM;
        inv->n_addresses++;
    }
    return 0;
}

static int add_reaches(struct arena *a, const struct host_subnets *r, Orlop__Inventory *inv) {
    Orlop__Reach *v = arena_alloc(a, (r->n + 1) * sizeof *v);
    inv->reaches = arena_alloc(a, (r->n + 1) * sizeof *inv->reaches);
    if (!v || !inv->reaches) return -ENOMEM;
    for (size_t i = 0; i < r->n; i++) {
        orlop__reach__init(&v[i]);
        v[i].subnet = r->v[i].subnet;
        v[i].prefix_len = r->v[i].prefix_len;
        v[i].by = arena_strdup(a, r->v[i].by);
        if (!v[i].by) return -ENOMEM;
        inv->reaches[inv->n_reaches++] = &v[i];
    }
    return 0;
}

int inventory_fill(struct arena *a, const struct inventory_net *net, Orlop__Inventory *inv) {
    struct utsname u;
    if (uname(&u) < 0) return -errno;
    orlop__inventory__init(inv);
    inv->hostname = arena_strdup(a, u.nodename);
    inv->arch = arena_strdup(a, str_eq(u.machine, "x86_64")    ? "amd64"
                                : str_eq(u.machine, "aarch64") ? "arm64"
                                                               : u.machine);
    inv->kernel = arena_strdup(a, u.release);
    inv->cgroup_mode = arena_strdup(a, cgroup_mode_name(cgroup_mode()));
    inv->version = arena_strdup(a, ORLOP_VERSION);
    inv->rules = STATE_VERSION_NEWEST;
    inv->memory_bytes = total_memory();
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    inv->cpu_millis = cpus > 0 ? (uint64_t) cpus * 1000 : 1000;
    if (!inv->hostname || !inv->arch || !inv->kernel || !inv->cgroup_mode || !inv->version)
        return -ENOMEM;
    struct cdi_dirs cdi;
    cdi_dirs_init(&cdi);
    cdi_report(&cdi, a, inv);
    int r = add_addresses(a, &net->addresses, inv);
    return r < 0 ? r : add_reaches(a, &net->reaches, inv);
}
