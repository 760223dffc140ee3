// SPDX-License-Identifier: Apache-2.0
/* Reads the rules of iptables-legacy. They are separate from nftables, in a table that is read and
 * written as a whole. */
#include "firewall_rule.h"

/* Must follow <net/if.h>, so that the kernel header omits duplicate definitions. */
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter_ipv4/ip_tables.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { TABLE_MAX = 64 << 20, SCAN_TRIES = 8 };

/* Checks /proc first, because querying a missing table would create it. */
static bool has_legacy_filter(void) {
    auto_free char *names = NULL;
    if (fd_read_file(AT_FDCWD, "/proc/net/ip_tables_names", 4096, &names, NULL) < 0) return false;
    char *save = NULL;
    for (char *name = strtok_r(names, "\n", &save); name; name = strtok_r(NULL, "\n", &save))
        if (str_eq(name, "filter")) return true;
    return false;
}

/* A built-in chain starts at its hook entry and ends with its policy. */
static void add_legacy_chain(struct firewall *f, const struct ipt_getinfo *info,
                             const char *entries, uint32_t hook, const char *name) {
    if (f->n == FIREWALL_CHAINS_MAX) return;
    struct firewall_chain *c = &f->chains[f->n++];
    *c = (struct firewall_chain){
        .tool = FIREWALL_LEGACY, .family = NFPROTO_IPV4, .table = "filter", .hook = hook};
    memcpy(c->name, name, strlen(name));
    size_t at = info->hook_entry[hook], end = info->underflow[hook];
    const struct ipt_entry *e;
    for (; at < end; at += e->next_offset) {
        e = (const void *) (entries + at);
        firewall__record_scanned_rule(c, e, e->next_offset, 0);
    }
    e = (const void *) (entries + end);
    const struct xt_standard_target *t = (const void *) ((const char *) e + e->target_offset);
    c->drops = t->verdict == -NF_DROP - 1;
}

/* A verdict that is not negative is the offset of the next rule to run. AT is the offset of E. */
static bool may_accept(const struct ipt_entry *e, size_t at) {
    const struct xt_standard_target *t = (const void *) ((const char *) e + e->target_offset);
    if (*t->target.u.user.name) return false;

    const bool jumps = t->verdict >= 0 && (size_t) t->verdict != at + e->next_offset;
    return jumps || t->verdict == -NF_ACCEPT - 1;
}

/* Ports that a rule of any chain may accept by their number. */
static void collect_open_ports(struct firewall *f, const char *entries, size_t size) {
    const struct ipt_entry *e;
    for (size_t at = 0; at < size; at += e->next_offset) {
        e = (const void *) (entries + at);
        if (!may_accept(e, at) || memmem(e, e->next_offset, "orlop:", 6)) continue;

        struct firewall_rule_effect effect = {0};
        const struct xt_entry_match *m;
        for (size_t k = sizeof *e; k < e->target_offset; k += m->u.match_size) {
            m = (const void *) ((const char *) e + k);
            firewall_rule_read_match(&effect, m->u.user.name, m->data, m->u.match_size - sizeof *m);
        }
        for (size_t i = 0; i < effect.n_ports; i++) firewall__add_open_ports(f, effect.ports[i]);
    }
}

int firewall__scan_legacy(struct firewall *f, struct err *err) {
    if (!has_legacy_filter()) return 0;
    auto_fd int fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (fd < 0) return err_set(err, -errno, "cannot open a socket for iptables-legacy's rules");
    int r = -EAGAIN; /* the table grew between the two calls */
    for (int i = 0; r == -EAGAIN && i < SCAN_TRIES; i++) {
        struct ipt_getinfo info = {.name = "filter"};
        socklen_t n = sizeof info;
        if (getsockopt(fd, IPPROTO_IP, IPT_SO_GET_INFO, &info, &n) < 0)
            return err_set(err, -errno, "cannot ask for iptables-legacy's rules");
        if (info.size > TABLE_MAX)
            return err_set(err, -EFBIG, "cannot read iptables-legacy's rules");
        n = (socklen_t) (sizeof(struct ipt_get_entries) + info.size);
        auto_free struct ipt_get_entries *all = mem_zalloc(n);
        if (!all) return err_set(err, -ENOMEM, "cannot read iptables-legacy's rules");
        memcpy(all->name, info.name, sizeof all->name);
        all->size = info.size;
        r = getsockopt(fd, IPPROTO_IP, IPT_SO_GET_ENTRIES, all, &n) < 0 ? -errno : 0;
        if (r < 0) continue;
        const char *entries = (const char *) all->entrytable;
        collect_open_ports(f, entries, info.size);
        add_legacy_chain(f, &info, entries, NF_INET_LOCAL_IN, "INPUT");
        add_legacy_chain(f, &info, entries, NF_INET_FORWARD, "FORWARD");
        add_legacy_chain(f, &info, entries, NF_INET_LOCAL_OUT, "OUTPUT");
    }
    return r < 0 ? err_set(err, r, "cannot read iptables-legacy's rules") : 0;
}
