// SPDX-License-Identifier: Apache-2.0
#include "nft_set.h"

#include <endian.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>

#include "rules_int.h"

struct listing {
    nft_element_cb each;
    void *arg;
};

/* NEST may be NULL. */
static const struct nlattr *find_nested_attribute(const struct nlattr *nest, uint16_t type) {
    const struct nlattr *a;
    if (!nest) return NULL;
    netlink_nested(a, nest) {
        if (mnl_attr_get_type(a) == type) return a;
    }
    return NULL;
}

static uint64_t read_be64_attribute(const struct nlattr *a) {
    return a && mnl_attr_get_payload_len(a) == sizeof(uint64_t) ? be64toh(mnl_attr_get_u64(a)) : 0;
}

static void read_element(const struct listing *l, const struct nlattr *a) {
    const struct nlattr *key =
        find_nested_attribute(find_nested_attribute(a, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE);
    const struct nlattr *counter =
        find_nested_attribute(find_nested_attribute(a, NFTA_SET_ELEM_EXPR), NFTA_EXPR_DATA);
    struct nft_element e = {
        .packets = read_be64_attribute(find_nested_attribute(counter, NFTA_COUNTER_PACKETS)),
        .expires_ms = read_be64_attribute(find_nested_attribute(a, NFTA_SET_ELEM_EXPIRATION))};
    if (!key || mnl_attr_get_payload_len(key) > sizeof e.key) return;
    memcpy(e.key, mnl_attr_get_payload(key), mnl_attr_get_payload_len(key));
    l->each(l->arg, &e);
}

static int read_message(const struct nlmsghdr *h, void *arg) {
    const struct nlattr *list, *a;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return 0;
    netlink_attrs(list, h, sizeof(struct nfgenmsg)) {
        if (mnl_attr_get_type(list) != NFTA_SET_ELEM_LIST_ELEMENTS) continue;
        netlink_nested(a, list) {
            read_element(arg, a);
        }
    }
    return 0;
}

int nft_set_list(struct netlink *socket, const char *set, nft_element_cb each, void *arg) {
    alignas(struct nlmsghdr) char buf[2 * NFT_NAME_MAXLEN];
    struct nfgenmsg *g;
    struct nlmsghdr *h =
        netlink_begin(buf, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, 0, sizeof *g, &g);
    g->nfgen_family = NFPROTO_INET;
    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_TABLE, TABLE);
    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_SET, set);
    int r = netlink_dump(socket, h, read_message, &(struct listing){each, arg});
    return r == -EINTR ? 0 : r;
}
