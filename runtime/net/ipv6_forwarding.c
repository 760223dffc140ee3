// SPDX-License-Identifier: Apache-2.0
#include "ipv6_forwarding.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define SETTING "/proc/sys/net/ipv6/conf/%s/%s"
enum { PATH_BYTES = 96, VALUE_BYTES = 32 };

/* The file cfg->ipv6_record stores whether Orlop or the host enabled forwarding. */
static const char by_orlop[] = "orlop\n", by_host[] = "host\n";

static bool ipv6_sysctl_equals(const char *device, const char *name, char digit) {
    char path[PATH_BYTES];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, SETTING, device, name);
    return fd_read_file(AT_FDCWD, path, VALUE_BYTES, &text, NULL) >= 0 && text[0] == digit;
}

/* Keeps the first error in *STATUS. A device may disappear at any time. */
static void set_ipv6_sysctl(const char *device, const char *name, const char *value, int *status) {
    char path[PATH_BYTES];
    snprintf(path, sizeof path, SETTING, device, name);
    int r = fd_write_file(AT_FDCWD, path, value);
    if (*status == 0 && r != -ENOENT) *status = r;
}

bool ipv6_is_enabled(void) {
    return ipv6_sysctl_equals("default", "disable_ipv6", '0');
}

void ipv6_forwarding_load_record(struct net_config *cfg) {
    auto_free char *text = NULL;
    if (!cfg->ipv6_record || fd_read_file(AT_FDCWD, cfg->ipv6_record, VALUE_BYTES, &text, NULL) < 0)
        return;
    cfg->ipv6 = true;
    cfg->no_ipv6_transit = str_eq(text, by_orlop);
}

static bool needs_ipv6(const struct net_view *view) {
    for (size_t i = 0; view && i < view->n_networks; i++)
        if (view->networks[i]->ipv6) return true;
    return false;
}

static bool forwarding_is_managed_by_orlop(const struct net_config *cfg) {
    return cfg->no_ipv6_transit && ipv6_sysctl_equals("default", "forwarding", '0');
}

int ipv6_forwarding_record_owner(struct net_config *cfg, const struct net_view *view,
                                 struct err *err) {
    if (!cfg->ipv6 && !(needs_ipv6(view) && ipv6_is_enabled())) return 0;
    bool ours = ipv6_sysctl_equals("all", "forwarding", '0') || forwarding_is_managed_by_orlop(cfg);
    if (cfg->ipv6 && ours == cfg->no_ipv6_transit) return 0;
    const char *text = ours ? by_orlop : by_host;
    int r = cfg->ipv6_record ? fd_replace_file(AT_FDCWD, cfg->ipv6_record, text, strlen(text), 0600)
                             : 0;
    if (r < 0) return err_set(err, r, "cannot write %s", cfg->ipv6_record);
    cfg->ipv6 = true;
    cfg->no_ipv6_transit = ours;
    return 1;
}

static int enable_globally(const struct if_nameindex *devices) {
    size_t n = 0;
    int r = 0;
    while (devices[n].if_name) n++;
    auto_free struct { bool is_host, accepts_ra; } *was = mem_array(n + 1, sizeof *was);
    if (!was) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        was[i].is_host = ipv6_sysctl_equals(devices[i].if_name, "forwarding", '0');
        was[i].accepts_ra =
            was[i].is_host && ipv6_sysctl_equals(devices[i].if_name, "accept_ra", '1');
        if (was[i].accepts_ra) set_ipv6_sysctl(devices[i].if_name, "accept_ra", "2", &r);
    }
    if (r == 0) set_ipv6_sysctl("all", "forwarding", "1", &r);
    set_ipv6_sysctl("default", "forwarding", "0", &r);
    for (size_t i = 0; i < n; i++) {
        if (was[i].is_host) set_ipv6_sysctl(devices[i].if_name, "forwarding", "0", &r);
        if (was[i].accepts_ra) set_ipv6_sysctl(devices[i].if_name, "accept_ra", "1", &r);
    }
    return r;
}

int ipv6_forwarding_enable(const struct net_config *cfg, struct err *err) {
    if (!cfg->no_ipv6_transit || !ipv6_sysctl_equals("all", "forwarding", '0')) return 0;
    struct if_nameindex *devices = if_nameindex();
    if (!devices) return err_set(err, -errno, "cannot list the network interfaces");
    int r = enable_globally(devices);
    if_freenameindex(devices);
    return r < 0 ? err_set(err, r, "cannot enable IPv6 forwarding") : 0;
}

int ipv6_forwarding_restore(struct net_config *cfg, struct err *err) {
    int r = 0;
    if (forwarding_is_managed_by_orlop(cfg)) set_ipv6_sysctl("all", "forwarding", "0", &r);
    if (r < 0) return err_set(err, r, "cannot disable IPv6 forwarding");
    if (cfg->ipv6_record && unlink(cfg->ipv6_record) < 0 && errno != ENOENT)
        return err_set(err, -errno, "cannot remove %s", cfg->ipv6_record);
    cfg->ipv6 = cfg->no_ipv6_transit = false;
    return 0;
}
