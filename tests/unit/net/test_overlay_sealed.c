// SPDX-License-Identifier: Apache-2.0
/* Machines with WireGuard and one without. */
#include <errno.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "far_rig.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/net/netlink.h"
#include "runtime/net/wireguard.h"

static int mss(int from, uint32_t to) {
    auto_fd int fd = world_connect(f.task[from], SOCK_STREAM, to, 80);
    assert_true(fd >= 0);
    assert_true(far_who_got(SOCK_STREAM, NULL, NULL) >= 0);
    int bytes;
    socklen_t n = sizeof bytes;
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, &n), 0);
    return bytes;
}

static void test_frames_are_sealed_where_both_can(void **) {
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, 60);
    assert_int_equal(s.failures, 0);
    assert_true(s.count[WEB1] > 0 && s.count[WEB2] > 0 && s.count[WEB3] > 0);
    s = far_ask(f.outside, SOCK_STREAM, MACHINE(0), 8080, 60);
    assert_int_equal(s.failures, 0);
    assert_int_equal(s.from, OUTSIDE);
    /* 80 bytes less: by the way that it goes. */
    assert_in_range(mss(ASK1, far_tasks[WEB3].address), 1330 + 1, 1410);
    assert_in_range(mss(ASK1, far_tasks[WEB2].address), 1000, 1330);
    /* Machine two rejects cleartext from machine one, which sends none while it knows the key. */
    f.view[0]->peers[0]->wireguard_key.len = 0;
    far_apply(0);
    assert_string_equal(f.said, "");
    assert_false(far_frame_arrives(f.machine[0], 1, far_tasks[ASK1].address));
    assert_true(far_frame_arrives(f.machine[2], 3, OUTSIDE));
}

static void test_the_key_is_made_once_and_kept_closed(void **) {
    struct stat st;
    uint8_t key[NET_KEY_BYTES];
    assert_int_equal(stat(f.key_path[0], &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    net_free(f.net[0]);
    far_open(0);
    far_apply(0);
    assert_int_equal(net_public_key(f.net[0], key, NULL), 0);
    assert_memory_equal(key, f.key[0], sizeof key);
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 3);
    assert_int_equal(s.failures, 0);
}

/* When machine 0 has agreed on secrets with the others, as the kernel tells it. */
struct handshakes {
    uint16_t family;
    size_t n;
    struct {
        int64_t s, ns;
    } at[4];
};

static int on_message(const struct nlmsghdr *h, void *arg) {
    struct handshakes *k = arg;
    const struct nlattr *a, *peer, *b;
    netlink_attrs(a, h, sizeof(struct genlmsghdr)) {
        if (h->nlmsg_type == GENL_ID_CTRL && mnl_attr_get_type(a) == CTRL_ATTR_FAMILY_ID)
            k->family = mnl_attr_get_u16(a);
        if (h->nlmsg_type == GENL_ID_CTRL || mnl_attr_get_type(a) != WGDEVICE_A_PEERS) continue;
        netlink_nested(peer, a) netlink_nested(b, peer) {
            if (mnl_attr_get_type(b) == WGPEER_A_LAST_HANDSHAKE_TIME && k->n < array_len(k->at))
                memcpy(&k->at[k->n++], mnl_attr_get_payload(b), sizeof k->at[0]);
        }
    }
    return 0;
}

static struct handshakes handshakes(void) {
    alignas(struct nlmsghdr) char buf[256];
    struct handshakes k = {0};
    struct netlink genl = {0};
    struct genlmsghdr *g;
    world_enter(f.machine[0]);
    assert_int_equal(netlink_open(&genl, NETLINK_GENERIC, NULL), 0);
    struct nlmsghdr *h = netlink_begin(buf, GENL_ID_CTRL, 0, sizeof *g, &g);
    g->cmd = CTRL_CMD_GETFAMILY;
    g->version = 1;
    mnl_attr_put_strz(h, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    assert_int_equal(netlink_get(&genl, h, on_message, &k), 0);
    h = netlink_begin(buf, k.family, 0, sizeof *g, &g);
    g->cmd = WG_CMD_GET_DEVICE;
    g->version = WG_GENL_VERSION;
    mnl_attr_put_strz(h, WGDEVICE_A_IFNAME, WIREGUARD_DEVICE);
    assert_int_equal(netlink_dump(&genl, h, on_message, &k), 0);
    netlink_close(&genl);
    return k;
}

/* A new handshake is some milliseconds, or seconds, in which nobody hears the others. */
static void test_secrets_outlive_a_new_agent(void **) {
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 3);
    assert_int_equal(s.failures, 0);
    struct handshakes before = handshakes();
    assert_true(before.n > 0 && before.at[0].s > 0);
    net_free(f.net[0]);
    far_open(0);
    far_apply(0);
    s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 3);
    assert_int_equal(s.failures, 0);
    struct handshakes after = handshakes();
    assert_int_equal(after.n, before.n);
    assert_memory_equal(after.at, before.at, sizeof after.at);
}

/* The kernel takes any other bytes for a new key each time. */
static void test_a_key_has_the_bits_that_the_kernel_sets(void **) {
    uint8_t key[NET_KEY_BYTES], same[NET_KEY_BYTES];
    memset(key, 0xff, sizeof key);
    wireguard__clamp_private_key(key);
    assert_int_equal(key[0], 0xf8);
    assert_int_equal(key[31], 0x7f);
    memcpy(same, key, sizeof key);
    wireguard__clamp_private_key(key);
    assert_memory_equal(key, same, sizeof key);
    memset(key, 0, sizeof key);
    wireguard__clamp_private_key(key);
    assert_int_equal(key[0], 0);
    assert_int_equal(key[31], 0x40);
}

/* Is it in this kernel? */
static int look(void) {
    struct err err = {0};
    uint8_t key[NET_KEY_BYTES];
    char path[64];
    snprintf(path, sizeof path, "/tmp/orlop-test-key.%d", getpid());
    struct net_config cfg = {.task_pool = IP(10, 80, 0, 0),
                             .task_pool_prefix = 12,
                             .vip_pool = IP(10, 96, 0, 0),
                             .vip_pool_prefix = 16,
                             .wireguard = path};
    struct net *n;
    world_enter(world_netns());
    int r = net_open(&cfg, &n, &err);
    if (r < 0) return r;
    r = net_public_key(n, key, &err);
    if (r < 0) printf("%s\n", err.text);
    net_free(n);
    unlink(path);
    return r;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        FAR(test_frames_are_sealed_where_both_can),
        FAR(test_the_key_is_made_once_and_kept_closed),
        FAR(test_secrets_outlive_a_new_agent),
    };
    const struct CMUnitTest pure[] = {
        cmocka_unit_test(test_a_key_has_the_bits_that_the_kernel_sets)};
    int r = cmocka_run_group_tests(pure, NULL, NULL);
    if (r) return r;
    f.sealed = true;
    if (geteuid() == 0 && look() == -EOPNOTSUPP) return 0;
    return far_run(tests, array_len(tests));
}
