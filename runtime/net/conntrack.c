// SPDX-License-Identifier: Apache-2.0
#include "conntrack.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdlib.h>
#include <string.h>

#include "fastpath.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* linux 5.8; the user-space headers of Debian 12 have the attribute, but not what goes into it. */
enum { FILTER_ORIG_FLAGS = 1, FILTER_REPLY_FLAGS = 2, FILTER_IP_SRC = 1, FILTER_PROTO_NUM = 8 };
enum {
    FEW = 1000,         /* so many are sooner read than the table is walked again */
    FLUSHES_MAX = 8,    /* for more addresses one list is sooner read */
    FORGET_MAX = 65536, /* at a time; the rest is found by the next call */
};

int conntrack_open(struct conntrack *c, struct err *err) {
    *c = (struct conntrack){.fastpath = c->fastpath};
    int r = netlink_open(&c->dump, NETLINK_NETFILTER, err);
    if (r == 0) r = netlink_open(&c->change, NETLINK_NETFILTER, err);
    if (r < 0) conntrack_close(c);
    return r;
}

void conntrack_close(struct conntrack *c) {
    netlink_close(&c->dump);
    netlink_close(&c->change);
}

static struct nlmsghdr *begin(void *buf, int type, uint8_t family) {
    struct nfgenmsg *g;
    struct nlmsghdr *h =
        netlink_begin(buf, (uint16_t) (NFNL_SUBSYS_CTNETLINK << 8 | type), 0, sizeof *g, &g);
    g->nfgen_family = family;
    g->version = NFNETLINK_V0;
    return h;
}

/* Those that ADDRESS answers, or that it has asked for. PROTOCOL 0: any. */
static struct nlmsghdr *begin_filtered(void *buf, int type, uint32_t address, bool asked,
                                       uint8_t protocol) {
    uint32_t flags = FILTER_IP_SRC | (protocol ? FILTER_PROTO_NUM : 0);
    struct nlmsghdr *h = begin(buf, type, AF_INET);
    struct nlattr *tuple = mnl_attr_nest_start(h, asked ? CTA_TUPLE_ORIG : CTA_TUPLE_REPLY);
    struct nlattr *part = mnl_attr_nest_start(h, CTA_TUPLE_IP);
    mnl_attr_put_u32(h, CTA_IP_V4_SRC, htonl(address));
    mnl_attr_nest_end(h, part);
    if (protocol) {
        part = mnl_attr_nest_start(h, CTA_TUPLE_PROTO);
        mnl_attr_put_u8(h, CTA_PROTO_NUM, protocol);
        mnl_attr_nest_end(h, part);
    }
    mnl_attr_nest_end(h, tuple);
    struct nlattr *filter = mnl_attr_nest_start(h, CTA_FILTER);
    mnl_attr_put_u32(h, FILTER_ORIG_FLAGS, asked ? flags : 0);
    mnl_attr_put_u32(h, FILTER_REPLY_FLAGS, asked ? 0 : flags);
    mnl_attr_nest_end(h, filter);
    return h;
}

static struct nlmsghdr *begin_dump(void *buf, uint32_t address, bool asked) {
    return begin_filtered(buf, IPCTNL_MSG_CT_GET, address, asked, 0);
}

static struct nlmsghdr *begin_dump_all(void *buf, const struct conntrack *c) {
    return begin(buf, IPCTNL_MSG_CT_GET, c->dual_stack ? AF_UNSPEC : AF_INET);
}

/* --- parsing --- */

struct tuple {
    uint32_t source, destination;
    struct cidr source6, destination6;
    uint16_t port;
    uint8_t protocol;
};

static void parse_address(const struct nlattr *a, struct tuple *t) {
    uint16_t type = mnl_attr_get_type(a);
    uint32_t v4;
    if (type == CTA_IP_V4_SRC && netlink_u32(a, &v4)) t->source = ntohl(v4);
    if (type == CTA_IP_V4_DST && netlink_u32(a, &v4)) t->destination = ntohl(v4);
    if (mnl_attr_get_payload_len(a) != sizeof t->source6.bytes) return;
    if (type == CTA_IP_V6_SRC) t->source6 = cidr_of_ipv6(mnl_attr_get_payload(a));
    if (type == CTA_IP_V6_DST) t->destination6 = cidr_of_ipv6(mnl_attr_get_payload(a));
}

static void parse_part(const struct nlattr *part, struct tuple *t) {
    const struct nlattr *a;
    bool ip = mnl_attr_get_type(part) == CTA_TUPLE_IP;
    netlink_nested(a, part) {
        uint16_t type = mnl_attr_get_type(a), size = mnl_attr_get_payload_len(a);
        if (ip) parse_address(a, t);
        if (!ip && type == CTA_PROTO_NUM && size == 1) t->protocol = mnl_attr_get_u8(a);
        if (!ip && type == CTA_PROTO_DST_PORT && size == 2) t->port = ntohs(mnl_attr_get_u16(a));
    }
}

static struct tuple parse_tuple(const struct nlattr *tuple) {
    struct tuple t = {0};
    const struct nlattr *part;
    netlink_nested(part, tuple) {
        uint16_t type = mnl_attr_get_type(part);
        if (type == CTA_TUPLE_IP || type == CTA_TUPLE_PROTO) parse_part(part, &t);
    }
    return t;
}

static void parse_state(const struct nlattr *info, struct conntrack_entry *e) {
    const struct nlattr *part, *a;
    netlink_nested(part, info) {
        if (mnl_attr_get_type(part) != CTA_PROTOINFO_TCP) continue;
        netlink_nested(a, part) {
            uint16_t type = mnl_attr_get_type(a);
            struct nf_ct_tcp_flags flags;
            if (type == CTA_PROTOINFO_TCP_STATE && mnl_attr_get_payload_len(a) == 1)
                e->tcp_state = mnl_attr_get_u8(a);
            if (type != CTA_PROTOINFO_TCP_FLAGS_ORIGINAL ||
                mnl_attr_get_payload_len(a) != sizeof flags)
                continue;
            memcpy(&flags, mnl_attr_get_payload(a), sizeof flags);
            e->asker_finished = flags.flags & IP_CT_TCP_FLAG_CLOSE_INIT;
        }
    }
}

int conntrack__parse(const struct nlmsghdr *h, struct conntrack_entry *ret) {
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return -EBADMSG;
    const struct nfgenmsg *g = mnl_nlmsg_get_payload(h);
    if (g->nfgen_family != AF_INET && g->nfgen_family != AF_INET6) return -EBADMSG;
    struct conntrack_entry e = {.tcp_state = -1};
    const struct nlattr *a;
    netlink_attrs(a, h, sizeof *g) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == CTA_TUPLE_ORIG) {
            struct tuple t = parse_tuple(a);
            e.original = a;
            e.source = t.source;
            e.destination = t.destination;
            e.source6 = t.source6;
            e.destination6 = t.destination6;
            e.port = t.port;
            e.protocol = t.protocol;
        }
        if (type == CTA_TUPLE_REPLY) {
            struct tuple t = parse_tuple(a);
            e.reply_source = t.source;
            e.reply_source6 = t.source6;
        }
        if (type == CTA_PROTOINFO) parse_state(a, &e);
        if (type == CTA_ID) e.has_id = netlink_u32(a, &e.id);
        if (type == CTA_STATUS && netlink_u32(a, &e.status)) e.status = ntohl(e.status);
        if (type == CTA_ZONE && mnl_attr_get_payload_len(a) == 2) e.zone = a;
    }
    if (!e.original || (e.reply_source == 0 && !e.reply_source6.v6)) return -EBADMSG;
    *ret = e;
    return 0;
}

static uint32_t as_ipv4(const struct conntrack *c, const struct cidr *address) {
    uint32_t ipv4 = ipv6_map_to_ipv4(c->ipv6, address);
    return ipv4 ? ipv4 : 0xf8000000 | (uint32_t) str_hash(address->bytes, 8); /* one for each /64 */
}

static bool read_entry(const struct conntrack *c, const struct nlmsghdr *h,
                       struct conntrack_entry *e) {
    if (conntrack__parse(h, e) < 0) return false;
    if (!e->source6.v6) return true;
    e->source = as_ipv4(c, &e->source6);
    e->destination = as_ipv4(c, &e->destination6);
    e->reply_source = as_ipv4(c, &e->reply_source6);
    return true;
}

/* --- deletion --- */

static void put_copy(struct nlmsghdr *h, const struct nlattr *a) {
    mnl_attr_put(h, a->nla_type, mnl_attr_get_payload_len(a), mnl_attr_get_payload(a));
}

static int delete_entry(struct conntrack *c, const struct conntrack_entry *e) {
    alignas(struct nlmsghdr) char buf[1024];
    if (!e->has_id || mnl_attr_get_payload_len(e->original) > 512) return 0;
    struct nlmsghdr *request = begin(buf, IPCTNL_MSG_CT_DELETE, e->source6.v6 ? AF_INET6 : AF_INET);
    put_copy(request, e->original);
    mnl_attr_put_u32(request, CTA_ID, e->id);
    if (e->zone) put_copy(request, e->zone);
    int r = netlink_talk(&c->change, request);
    if (r == -ENOENT) return 0; /* it went by itself */
    return r < 0 ? r : 1;
}

/* --- of task addresses --- */

struct look {
    struct conntrack *c;
    struct net_connections *v;
    size_t n;
    int deleted;
};

static int by_address(const void *a, const void *b) {
    uint32_t x = ((const struct net_connections *) a)->address;
    uint32_t y = ((const struct net_connections *) b)->address;
    return (x > y) - (x < y);
}

static bool leaves(const struct conntrack_entry *e, enum net_forget what) {
    return what == NET_FORGET_ALL || (what == NET_FORGET_DATAGRAMS && e->protocol == IPPROTO_UDP);
}

/* Something may still have to be answered. A half-open one too: the answer to its SYN may be under
 * way, and forgotten now its next packet would go to another task, which knows nothing of it. */
static bool is_open(const struct conntrack_entry *e) {
    switch (e->protocol == IPPROTO_TCP ? e->tcp_state : TCP_CONNTRACK_NONE) {
    case TCP_CONNTRACK_SYN_SENT:
    case TCP_CONNTRACK_SYN_SENT2:
    case TCP_CONNTRACK_SYN_RECV:
    case TCP_CONNTRACK_ESTABLISHED:
        return true;
    case TCP_CONNTRACK_FIN_WAIT:
    case TCP_CONNTRACK_CLOSE_WAIT:
        return e->asker_finished;
    default:
        return false;
    }
}

static struct net_connections *find(const struct look *l, uint32_t address) {
    struct net_connections key = {.address = address};
    return bsearch(&key, l->v, l->n, sizeof key, by_address);
}

/* What a dead task has asked for is over as well: nobody waits for the answer. */
static bool goes_or_counts(const void *arg, const struct conntrack_entry *e) {
    const struct look *l = arg;
    struct net_connections *found = find(l, e->reply_source), *asker = find(l, e->source);
    if ((found && leaves(e, found->forget)) || (asker && asker->forget == NET_FORGET_ALL))
        return true;
    if (found && is_open(e)) found->open++;
    return false;
}

static int look_at_entry(const struct nlmsghdr *h, void *arg) {
    struct look *l = arg;
    struct conntrack_entry e;
    if (!read_entry(l->c, h, &e) || !goes_or_counts(l, &e)) return 0;
    if (l->deleted >= FORGET_MAX) return -E2BIG;
    int r = delete_entry(l->c, &e);
    if (r > 0) l->deleted++;
    return r < 0 ? r : 0;
}

static uint32_t read_number(const char *path) {
    auto_free char *text = NULL;
    uint32_t n;
    if (fd_read_file(AT_FDCWD, path, 32, &text, NULL) < 0) return 0;
    text[strcspn(text, "\n")] = 0;
    return str_to_u32(text, UINT32_MAX, &n) == 0 ? n : 0;
}

uint32_t conntrack_count(void) {
    return read_number("/proc/sys/net/netfilter/nf_conntrack_count");
}

uint32_t conntrack_size(void) {
    return read_number("/proc/sys/net/netfilter/nf_conntrack_max");
}

/* The kernel walks its whole table for each list, 2 ms, whatever is in there. */
static bool has_few(void) {
    return conntrack_count() <= FEW;
}

/* The kernel's filters match one family, so a dual-stack task needs a full dump. */
static bool any_dual_stack(const struct conntrack *c, const struct net_connections *v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (ipv6_map_network(c->ipv6, v[i].address)) return true;
    return false;
}

int conntrack_scan(struct conntrack *c, struct net_connections *v, size_t n, struct err *err) {
    alignas(struct nlmsghdr) char buf[512];
    if (n == 0) return 0;
    struct look l = {.c = c, .v = v, .n = n};
    for (size_t i = 0; i < n; i++) v[i].open = 0;
    qsort(v, n, sizeof *v, by_address);
    bool both = v->forget == NET_FORGET_ALL; /* what it has asked for, too */
    bool all = n > 1 || any_dual_stack(c, v, n) || (both && has_few());
    struct nlmsghdr *request = all ? begin_dump_all(buf, c) : begin_dump(buf, v->address, false);
    int r = netlink_dump(&c->dump, request, look_at_entry, &l);
    if (r >= 0 && !all && both)
        r = netlink_dump(&c->dump, begin_dump(buf, v->address, true), look_at_entry, &l);
    if (r == -E2BIG) r = 0; /* the rest is found by the next look */
    if (c->fastpath) (void) fastpath_delete_matching_flows(c->fastpath, goes_or_counts, &l);
    return r < 0 ? err_set(err, r, "cannot list conntrack entries") : 0;
}

/* Before Linux 6.12 the tuple is taken for that of one entry, and refused as incomplete. Without a tuple
 * a kernel that knows no filters would flush everything. */
static int flush(struct conntrack *c, uint32_t address, bool asked, uint8_t protocol) {
    alignas(struct nlmsghdr) char buf[512];
    return netlink_talk(&c->change,
                        begin_filtered(buf, IPCTNL_MSG_CT_DELETE, address, asked, protocol));
}

static int flush_each(struct conntrack *c, const struct net_connections *v, size_t n) {
    int r = 0;
    for (size_t i = 0; i < n && r >= 0; i++) {
        if (v[i].forget == NET_FORGET_NOTHING) continue;
        bool all = v[i].forget == NET_FORGET_ALL;
        r = flush(c, v[i].address, false, all ? 0 : IPPROTO_UDP);
        if (r >= 0 && all) r = flush(c, v[i].address, true, 0);
    }
    return r;
}

int conntrack_drop(struct conntrack *c, struct net_connections *v, size_t n, struct err *err) {
    if (n == 0 || n > FLUSHES_MAX || any_dual_stack(c, v, n) || flush_each(c, v, n) < 0)
        return conntrack_scan(c, v, n, err);
    qsort(v, n, sizeof *v, by_address);
    if (c->fastpath)
        (void) fastpath_delete_matching_flows(c->fastpath, goes_or_counts,
                                              &(struct look){.c = c, .v = v, .n = n});
    return 0;
}

/* --- of anything --- */

struct search {
    struct conntrack *c;
    conntrack_wrong_cb wrong;
    const void *arg;
    int deleted;
};

static int forget_if_wrong(const struct nlmsghdr *h, void *arg) {
    struct search *s = arg;
    struct conntrack_entry e;
    if (!read_entry(s->c, h, &e) || !s->wrong(s->arg, &e)) return 0;
    if (s->deleted >= FORGET_MAX) return -E2BIG;
    int r = delete_entry(s->c, &e);
    if (r > 0) s->deleted++;
    return r < 0 ? r : 0;
}

int conntrack_forget(struct conntrack *c, conntrack_wrong_cb wrong, const void *arg,
                     struct err *err) {
    alignas(struct nlmsghdr) char buf[512];
    struct search s = {.c = c, .wrong = wrong, .arg = arg};
    int r = netlink_dump(&c->dump, begin_dump_all(buf, c), forget_if_wrong, &s);
    if (r == -E2BIG) r = 0;
    if (c->fastpath) s.deleted += fastpath_delete_matching_flows(c->fastpath, wrong, arg);
    return r < 0 ? err_set(err, r, "cannot delete conntrack entries") : s.deleted;
}

struct subnet {
    uint32_t address, shift;
};

static bool touches_subnet(const void *arg, const struct conntrack_entry *e) {
    const struct subnet *s = arg;
    uint32_t subnet = s->address >> s->shift;
    return e->reply_source >> s->shift == subnet || e->source >> s->shift == subnet;
}

int conntrack_forget_subnet(struct conntrack *c, uint32_t subnet, uint32_t prefix_len,
                            struct err *err) {
    struct subnet s = {.address = subnet, .shift = 32 - prefix_len};
    return conntrack_forget(c, touches_subnet, &s, err);
}
