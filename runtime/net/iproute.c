// SPDX-License-Identifier: Apache-2.0
#include "iproute.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "ifname.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/value.h"

enum {
    METRIC = 0x4f52, /* behind everybody's */
    STRAYS_MAX = 64, /* at a time: the rest goes with the next look */
};

/* --- requests --- */

static int request_unreachable(struct netlink *rt, bool add, uint32_t subnet, uint32_t prefix_len) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWROUTE : RTM_DELROUTE,
                                       add ? NLM_F_CREATE | NLM_F_EXCL : 0, sizeof *m, &m);
    m->rtm_family = AF_INET;
    m->rtm_dst_len = (uint8_t) prefix_len;
    m->rtm_table = RT_TABLE_MAIN;
    m->rtm_protocol = IPROUTE_PROTOCOL;
    m->rtm_scope = RT_SCOPE_UNIVERSE;
    m->rtm_type = RTN_UNREACHABLE;
    mnl_attr_put_u32(h, RTA_DST, htonl(subnet));
    mnl_attr_put_u32(h, RTA_PRIORITY, METRIC);
    return netlink_talk(rt, h);
}

int iproute_add_task(struct netlink *rt, uint32_t link, uint32_t address, uint32_t gateway) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, sizeof *m, &m);
    m->rtm_family = AF_INET;
    m->rtm_dst_len = 32;
    m->rtm_table = RT_TABLE_MAIN;
    m->rtm_protocol = RTPROT_BOOT;
    m->rtm_scope = RT_SCOPE_LINK;
    m->rtm_type = RTN_UNICAST;
    mnl_attr_put_u32(h, RTA_DST, htonl(address));
    mnl_attr_put_u32(h, RTA_OIF, link);
    if (gateway) mnl_attr_put_u32(h, RTA_PREFSRC, htonl(gateway)); /* see attach.c */
    return netlink_talk(rt, h);
}

/* --- ours --- */

/* What a dump of the routes says about the wanted networks, which are in the order of their subnets. */
struct place {
    uint32_t first, last; /* addresses */
    const struct net__network *network;
    bool has;   /* its unreachable route is there */
    bool leads; /* the host has a way of its own to some of it */
};

struct survey {
    struct place *places;
    size_t n_places;
    struct netlink_route strays[STRAYS_MAX];
    size_t n_strays;
};

static int by_first(const void *a, const void *b) {
    const struct place *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

static uint32_t last_of(uint32_t subnet, uint32_t prefix_len) {
    return prefix_len >= 32 ? subnet : subnet | UINT32_MAX >> prefix_len;
}

static int survey_init(struct survey *s, const struct net__state *want) {
    size_t n = want ? want->n_networks : 0;
    *s = (struct survey){.places = mem_array(n + 1, sizeof *s->places)};
    if (!s->places) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        const struct net__network *w = &want->networks[i];
        if (!w->refused)
            s->places[s->n_places++] =
                (struct place){w->subnet, last_of(w->subnet, w->prefix_len), w, false, false};
    }
    qsort(s->places, s->n_places, sizeof *s->places, by_first);
    return 0;
}

/* The first place that ends at ADDRESS or behind it. */
static size_t place_from(const struct survey *s, uint32_t address) {
    size_t low = 0, high = s->n_places;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (s->places[mid].last < address)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

/* Of one address: a task's, a gateway's, or one that leads there whatever else there is. */
static bool is_narrow(const struct netlink_route *r) {
    return r->prefix_len == 32;
}

static int survey_route(const struct nlmsghdr *h, void *arg) {
    struct survey *s = arg;
    struct netlink_route r;
    if (netlink_parse_route(h, &r) < 0 || r.protocol == OVERLAY_PROTOCOL) return 0;
    bool ours = r.protocol == IPROUTE_PROTOCOL;
    if (!ours && (is_narrow(&r) || r.prefix_len < IPROUTE_WIDEST || r.type == RTN_BROADCAST))
        return 0;
    size_t i = place_from(s, r.subnet);
    struct place *p = i < s->n_places ? &s->places[i] : NULL;
    if (!ours) {
        uint32_t last = last_of(r.subnet, r.prefix_len);
        for (; i < s->n_places && s->places[i].first <= last; i++) s->places[i].leads = true;
    } else if (p && p->first == r.subnet && p->network->prefix_len == r.prefix_len) {
        p->has = true;
    } else if (s->n_strays < STRAYS_MAX) {
        s->strays[s->n_strays++] = r;
    }
    return 0;
}

static int remove_one(struct netlink *rt, uint32_t subnet, uint32_t prefix_len, struct err *err) {
    int r = request_unreachable(rt, false, subnet, prefix_len);
    /* It may have been there twice in the dump, or be gone already. */
    return r < 0 && r != -ESRCH ? err_set(err, r, "cannot remove an unreachable route") : 0;
}

static int remove_strays(struct netlink *rt, const struct survey *s, struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < s->n_strays; i++)
        r = remove_one(rt, s->strays[i].subnet, s->strays[i].prefix_len, err);
    return r;
}

static int settle(struct netlink *rt, const struct place *p, struct buf *log, struct err *err) {
    const struct net__network *n = p->network;
    char ip[STR_IPV4_MAX];
    if (p->has && p->leads) return remove_one(rt, n->subnet, n->prefix_len, err);
    if (p->has || p->leads) return 0;
    int r = request_unreachable(rt, true, n->subnet, n->prefix_len);
    if (r == -EEXIST) return 0;
    str_from_ipv4(n->subnet, ip);
    if (r < 0)
        return err_set(err, r, "cannot add the unreachable route of %s/%u", ip, n->prefix_len);
    buf_printf(log, "%sunreachable route of %s/%u", log->len ? "; " : "", ip, n->prefix_len);
    return 0;
}

static int survey_take(struct netlink *rt, const struct net__state *want, struct survey *ret,
                       struct err *err) {
    int r = survey_init(ret, want);
    if (r == 0) r = netlink_list(rt, RTM_GETROUTE, sizeof(struct rtmsg), survey_route, ret);
    return r < 0 ? err_set(err, r, "cannot list the routes") : 0;
}

int iproute_ensure(struct netlink *rt, const struct net__state *want, struct buf *log,
                   struct err *err) {
    struct survey s;
    int r = survey_take(rt, want, &s, err);
    for (size_t i = 0; r == 0 && i < s.n_places; i++) r = settle(rt, &s.places[i], log, err);
    if (r == 0) r = remove_strays(rt, &s, err);
    mem_free(s.places);
    return r;
}

int iproute_remove(struct netlink *rt, struct err *err) {
    int r;
    size_t n;
    do {
        struct survey all;
        r = survey_take(rt, NULL, &all, err);
        if (r == 0) r = remove_strays(rt, &all, err);
        n = all.n_strays;
        mem_free(all.places);
    } while (r == 0 && n == STRAYS_MAX);
    return r;
}

/* --- the host's --- */

struct near {
    const struct net_config *cfg;
    struct net_reached found;
};

/* Where one part holds another, the larger one counts. */
static void add_part(struct net_reached *f, const struct netlink_route *r) {
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++) {
        const struct net_part *p = &f->parts[i];
        bool meet = value_subnets_overlap(p->subnet, p->prefix_len, r->subnet, r->prefix_len);
        if (meet && p->prefix_len <= r->prefix_len) return;
        if (!meet) f->parts[n++] = *p;
    }
    f->n = n;
    if (n < NET_REACHED_MAX)
        f->parts[f->n++] = (struct net_part){r->subnet, r->prefix_len};
    else
        f->more = true;
}

/* Counted among the host's, each task that ends would have all tables loaded anew. Its link may have gone just now. */
static bool leads_to_a_task(const struct netlink_route *r) {
    char name[IF_NAMESIZE];
    if (!is_narrow(r)) return false;
    if (r->protocol == RTPROT_BOOT) return true;
    return r->link && (!if_indextoname(r->link, name) || ifname_is_task_link(name));
}

static int find_reached(const struct nlmsghdr *h, void *arg) {
    struct near *f = arg;
    struct netlink_route r;
    if (netlink_parse_route(h, &r) < 0 || r.type != RTN_UNICAST || r.prefix_len < IPROUTE_WIDEST)
        return 0;
    if (r.protocol == OVERLAY_PROTOCOL || leads_to_a_task(&r)) return 0;
    if (value_subnets_overlap(r.subnet, r.prefix_len, f->cfg->task_pool,
                              f->cfg->task_pool_prefix) &&
        r.prefix_len > f->cfg->task_pool_prefix)
        add_part(&f->found, &r);
    return 0;
}

static int by_subnet(const void *a, const void *b) {
    const struct net_part *x = a, *y = b;
    return (x->subnet > y->subnet) - (x->subnet < y->subnet);
}

int iproute_find_reached(struct netlink *rt, const struct net_config *cfg, struct net_reached *ret,
                         struct err *err) {
    struct near f = {.cfg = cfg};
    int r = netlink_list(rt, RTM_GETROUTE, sizeof(struct rtmsg), find_reached, &f);
    if (r < 0) return err_set(err, r, "cannot list the routes");
    if (f.found.n > 1) qsort(f.found.parts, f.found.n, sizeof *f.found.parts, by_subnet);
    *ret = f.found;
    return 0;
}

struct look {
    uint32_t subnet, prefix_len, least;
    struct netlink_route found; /* the widest */
    bool any;
};

static bool is_ours(const struct netlink_route *r) {
    char name[IF_NAMESIZE];
    if (r->protocol == IPROUTE_PROTOCOL || r->protocol == OVERLAY_PROTOCOL) return true;
    return r->link && if_indextoname(r->link, name) &&
           (ifname_is_gateway(name) || ifname_is_task_link(name));
}

static int find_meeting(const struct nlmsghdr *h, void *arg) {
    struct look *l = arg;
    struct netlink_route r;
    if (netlink_parse_route(h, &r) < 0 || r.prefix_len < l->least || r.type == RTN_BROADCAST)
        return 0;
    if (!value_subnets_overlap(r.subnet, r.prefix_len, l->subnet, l->prefix_len)) return 0;
    if ((l->any && l->found.prefix_len <= r.prefix_len) || is_ours(&r)) return 0;
    l->found = r;
    l->any = true;
    return 0;
}

int iproute_check_free(struct netlink *rt, uint32_t subnet, uint32_t prefix_len, uint32_t widest,
                       struct err *err) {
    struct look l = {.subnet = subnet, .prefix_len = prefix_len, .least = widest};
    int r = netlink_list(rt, RTM_GETROUTE, sizeof(struct rtmsg), find_meeting, &l);
    if (r < 0) return err_set(err, r, "cannot list the routes");
    if (!l.any) return 0;
    char ip[STR_IPV4_MAX], there[STR_IPV4_MAX], name[IF_NAMESIZE] = "a route";
    if (l.found.link) (void) if_indextoname(l.found.link, name);
    str_from_ipv4(subnet, ip);
    str_from_ipv4(l.found.subnet, there);
    if (l.found.type == RTN_LOCAL && l.found.prefix_len == 32)
        return err_say(err, -EADDRINUSE,
                       "subnet %s/%u is taken on this node: %s has the address %s", ip, prefix_len,
                       name, there);
    return err_say(err, -EADDRINUSE, "subnet %s/%u is taken on this node: %s leads to %s/%u", ip,
                   prefix_len, name, there, l.found.prefix_len);
}
