// SPDX-License-Identifier: Apache-2.0
#include "fastpath_attach.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#include <bpf/bpf.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

constexpr enum bpf_attach_type TCX_INGRESS = 46; /* Debian 12's headers do not have it yet */
enum { PROGRAMS_MAX = 64 };

/* --- tcx --- */

static bool is_fastpath_program(uint32_t id) {
    struct bpf_prog_info info = {0};
    uint32_t size = sizeof info;
    auto_fd int fd = bpf_prog_get_fd_by_id(id);
    return fd >= 0 && bpf_obj_get_info_by_fd(fd, &info, &size) == 0 &&
           str_eq(info.name, FASTPATH_PROGRAM);
}

/* Sets *RET to the ID of Orlop's program, or 0. Returns -EINVAL if the kernel lacks tcx. */
static int find_tcx_program_id(uint32_t link, uint32_t *ret) {
    uint32_t ids[PROGRAMS_MAX] = {0}, n = PROGRAMS_MAX;
    *ret = 0;
    if (bpf_prog_query((int) link, TCX_INGRESS, 0, NULL, ids, &n) < 0) return -errno;
    for (uint32_t i = 0; i < n && i < PROGRAMS_MAX && !*ret; i++)
        if (is_fastpath_program(ids[i])) *ret = ids[i];
    return 0;
}

static int attach_tcx(uint32_t link, int program, uint32_t old) {
    auto_fd int replaced = old ? bpf_prog_get_fd_by_id(old) : -1;
    LIBBPF_OPTS(bpf_prog_attach_opts, o);
    if (replaced >= 0) {
        o.flags = BPF_F_REPLACE;
        o.replace_prog_fd = replaced;
    }
    return bpf_prog_attach_opts(program, (int) link, TCX_INGRESS, &o) < 0 ? -errno : 0;
}

/* --- tc filter, for older kernels --- */

#define NAME "orlop"
enum { PRIORITY = 0x4f52, HANDLE = 1, INGRESS = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS) };

static struct nlmsghdr *begin_tc_request(void *buf, uint16_t type, uint16_t flags, uint32_t link,
                                         struct tcmsg **ret) {
    struct nlmsghdr *h = netlink_begin(buf, type, flags, sizeof **ret, ret);
    (*ret)->tcm_ifindex = (int) link;
    return h;
}

static int add_clsact(struct netlink *rt, uint32_t link) {
    alignas(struct nlmsghdr) char buf[256];
    struct tcmsg *t;
    struct nlmsghdr *h = begin_tc_request(buf, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, link, &t);
    t->tcm_parent = TC_H_CLSACT;
    t->tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0);
    mnl_attr_put_strz(h, TCA_KIND, "clsact");
    int r = netlink_talk(rt, h);
    return r == -EEXIST ? 0 : r;
}

static int set_tc_filter_at_priority(struct netlink *rt, uint32_t link, int program,
                                     uint32_t priority, uint16_t protocol) {
    alignas(struct nlmsghdr) char buf[256];
    struct tcmsg *t;
    struct nlmsghdr *h = begin_tc_request(buf, RTM_NEWTFILTER, NLM_F_CREATE, link, &t);
    t->tcm_parent = INGRESS;
    t->tcm_handle = HANDLE;
    t->tcm_info = TC_H_MAKE(priority << 16, htons(protocol));
    mnl_attr_put_strz(h, TCA_KIND, "bpf");
    struct nlattr *options = mnl_attr_nest_start(h, TCA_OPTIONS);
    mnl_attr_put_u32(h, TCA_BPF_FD, (uint32_t) program);
    mnl_attr_put_strz(h, TCA_BPF_NAME, NAME);
    mnl_attr_put_u32(h, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
    mnl_attr_nest_end(h, options);
    return netlink_talk(rt, h);
}

/* Up to release 0.3 the filter matched only IPv4. Its protocol cannot be changed, so a second one gets the rest. */
static int attach_as_tc_filter(struct netlink *rt, uint32_t link, int program) {
    int r = add_clsact(rt, link);
    if (r < 0) return r;
    r = set_tc_filter_at_priority(rt, link, program, PRIORITY, ETH_P_ALL);
    if (r != -EINVAL) return r;
    r = set_tc_filter_at_priority(rt, link, program, PRIORITY, ETH_P_IP);
    return r < 0 ? r : set_tc_filter_at_priority(rt, link, program, PRIORITY + 1, ETH_P_ALL);
}

uint32_t fastpath__parse_filter_program_id(const struct nlmsghdr *h) {
    const struct nlattr *a, *option;
    uint32_t id = 0;
    char name[16] = "";
    if (h->nlmsg_type != RTM_NEWTFILTER || mnl_nlmsg_get_payload_len(h) < sizeof(struct tcmsg))
        return 0;
    netlink_attrs(a, h, sizeof(struct tcmsg)) {
        if (mnl_attr_get_type(a) != TCA_OPTIONS) continue;
        netlink_nested(option, a) {
            if (mnl_attr_get_type(option) == TCA_BPF_ID) (void) netlink_u32(option, &id);
            if (mnl_attr_get_type(option) == TCA_BPF_NAME)
                (void) netlink_text(option, name, sizeof name);
        }
    }
    return str_eq(name, NAME) ? id : 0;
}

static int on_filter(const struct nlmsghdr *h, void *arg) {
    uint32_t *ret = arg, id = fastpath__parse_filter_program_id(h);
    if (id) *ret = id;
    return 0;
}

static uint32_t find_tc_filter_program_id(struct netlink *rt, uint32_t link) {
    alignas(struct nlmsghdr) char buf[256];
    struct tcmsg *t;
    uint32_t id = 0;
    struct nlmsghdr *h = begin_tc_request(buf, RTM_GETTFILTER, 0, link, &t);
    t->tcm_parent = INGRESS;
    return netlink_dump(rt, h, on_filter, &id) < 0 ? 0 : id;
}

/* --- tcx, with tc as the fallback --- */

int fastpath__attach(struct netlink *rt, uint32_t link, int program) {
    uint32_t old;
    int r = find_tcx_program_id(link, &old);
    return r == -EINVAL ? attach_as_tc_filter(rt, link, program)
           : r < 0      ? r
                        : attach_tcx(link, program, old);
}

uint32_t fastpath__attached_program_id(struct netlink *rt, uint32_t link) {
    uint32_t id;
    return find_tcx_program_id(link, &id) < 0 ? find_tc_filter_program_id(rt, link) : id;
}
