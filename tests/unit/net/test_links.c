// SPDX-License-Identifier: Apache-2.0
/* A task's link carries the first packet, and is gone when its removal returns.
 * Seen to fail without attach.c's IFF_NOARP (A5). */
#include "net_rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/seccomp.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/net/link_remove.h"
#include "runtime/net/netlink.h"

static int host = -1;

static int new_link(void) {
    int task = world_netns();
    world_task_links(&(struct world_link){.host_name = "olvtest",
                                          .group = NET_A,
                                          .netns = task,
                                          .name = "eth0",
                                          .address = addresses[A1],
                                          .prefix_len = 22,
                                          .gateway = GW_A},
                     1);
    return task;
}

/* Older kernels tell nobody when a link is ready. */
static bool kernel_tells(void) {
    struct utsname u;
    int major, minor;
    return uname(&u) == 0 && sscanf(u.release, "%d.%d", &major, &minor) == 2 &&
           (major > 6 || (major == 6 && minor >= 8));
}

static void test_the_first_packet_arrives(void **) {
    enum { ROUNDS = 30 };
    if (!kernel_tells()) skip();
    for (int i = 0; i < ROUNDS; i++) {
        auto_fd int task = new_link();
        auto_fd int server = world_listen(task, SOCK_DGRAM, 53);
        auto_fd int client = world_connect(host, SOCK_DGRAM, addresses[A1], 53);
        assert_true(client >= 0);
        assert_true(world_expect(server));
        assert_int_equal(link_remove(if_nametoindex("olvtest")), 0);
    }
}

static void test_a_removed_link_is_out_of_sight(void **) {
    auto_fd int task = new_link();
    unsigned index = if_nametoindex("olvtest");
    assert_int_not_equal(index, 0);
    assert_int_equal(link_remove(index), 0);
    assert_int_equal(if_nametoindex("olvtest"), 0);
    assert_int_equal(link_remove(index), 0);
    auto_fd int next = new_link(); /* its name and its address are free */
    assert_int_equal(link_remove(if_nametoindex("olvtest")), 0);
}

static void test_a_fully_removed_link_has_left_sysfs(void **) {
    for (int i = 0; i < 30; i++) {
        auto_fd int task = new_link();
        world_enter(task);
        auto_fd int context = fsopen("sysfs", FSOPEN_CLOEXEC);
        world_enter(host);
        assert_int_equal(fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0), 0);
        auto_fd int sys = fsmount(context, FSMOUNT_CLOEXEC, 0);
        assert_int_equal(faccessat(sys, "class/net/eth0", F_OK, 0), 0);
        assert_int_equal(link_remove_and_await_cleanup(if_nametoindex("olvtest")), 0);
        assert_int_equal(faccessat(sys, "class/net/eth0", F_OK, 0), -1);
    }
}

/* ms until BYTES have come from FROM to TO. */
static int64_t carry(int from, int to, size_t bytes) {
    static char data[64 << 10];
    int64_t begin = clock_mono_ms();
    for (size_t sent = 0, got = 0; got < bytes;) {
        struct pollfd p[] = {{.fd = to, .events = POLLIN},
                             {.fd = from, .events = sent < bytes ? POLLOUT : 0}};
        assert_true(poll(p, 2, WORLD_PATIENCE_MS) > 0);
        size_t most = bytes - sent < sizeof data ? bytes - sent : sizeof data;
        ssize_t n = p[1].revents ? send(from, data, most, 0) : 0;
        if (n > 0) sent += (size_t) n;
        n = p[0].revents ? recv(to, data, sizeof data, 0) : 0;
        if (n > 0) got += (size_t) n;
    }
    return clock_mono_ms() - begin;
}

static void test_a_link_carries_what_it_may(void **) {
    enum { RATE = 8 << 20, BYTES = 4 << 20, LEAST_MS = 400 };
    world_limit_links(RATE);
    auto_fd int task = new_link();
    world_limit_links(0);
    auto_fd int listener = world_listen(task, SOCK_STREAM, 80);
    auto_fd int here = world_connect(host, SOCK_STREAM, addresses[A1], 80);
    int there = -1;
    assert_true(here >= 0 && world_expect(listener));
    assert_true(world_take(listener, SOCK_STREAM, NULL, &there));
    assert_true(carry(here, there, BYTES) >= LEAST_MS);
    assert_true(carry(there, here, BYTES) >= LEAST_MS);
    fd_close(&there);
    assert_int_equal(link_remove(if_nametoindex("olvtest")), 0);
}

/* The kernel has one table of neighbours for all its namespaces, and what is permanent or NOARP gives way to others. */
static int count_asked(const struct nlmsghdr *h, void *arg) {
    const struct ndmsg *nd = mnl_nlmsg_get_payload(h);
    unsigned *n = arg;
    if (!(nd->ndm_state & (NUD_PERMANENT | NUD_NOARP))) ++*n;
    return 0;
}

/* Neighbours in the present namespace that somebody was asked for. */
static unsigned asked_neighbours(void) {
    alignas(struct nlmsghdr) char buf[256];
    struct netlink n;
    struct ndmsg *nd;
    unsigned found = 0;
    struct nlmsghdr *h = netlink_begin(buf, RTM_GETNEIGH, 0, sizeof *nd, &nd);
    assert_int_equal(netlink_open(&n, NETLINK_ROUTE, NULL), 0);
    int r = netlink_dump(&n, h, count_asked, &found);
    netlink_close(&n);
    assert_true(r >= 0);
    return found;
}

enum { INVENTED = 32 };

/* Of the present namespace's eth0, for the gateway, in the name of INVENTED others. */
static void ask_as_others(void) {
    struct ether_arp arp = {
        .ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), ETH_ALEN, 4, htons(ARPOP_REQUEST)},
        .arp_sha = {2, 1, 1, 1, 1, 1}};
    struct sockaddr_ll to = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETHERTYPE_ARP),
                             .sll_ifindex = (int) if_nametoindex("eth0"),
                             .sll_halen = ETH_ALEN,
                             .sll_addr = {255, 255, 255, 255, 255, 255}};
    uint32_t gateway = htonl(GW_A);
    auto_fd int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    memcpy(arp.arp_tpa, &gateway, sizeof gateway);
    for (uint32_t i = 0; i < INVENTED; i++) {
        uint32_t sender = htonl(IP(10, 80, 2, 0) + i);
        memcpy(arp.arp_spa, &sender, sizeof sender);
        assert_int_equal(sendto(fd, &arp, sizeof arp, 0, (struct sockaddr *) &to, sizeof to),
                         sizeof arp);
    }
}

/* As if they were on the link: whoever names the device need not follow its routes. */
static void ask_for_others(void) {
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "eth0", 5), 0);
    for (uint32_t i = 0; i < INVENTED; i++) {
        struct sockaddr_in to = {.sin_family = AF_INET,
                                 .sin_port = htons(9),
                                 .sin_addr.s_addr = htonl(IP(10, 80, 3, 0) + i)};
        assert_int_equal(sendto(fd, "x", 1, MSG_DONTROUTE, (struct sockaddr *) &to, sizeof to), 1);
    }
}

static void test_a_task_fills_no_table_of_neighbours(void **) {
    auto_fd int task = new_link();
    auto_fd int server = world_listen(host, SOCK_DGRAM, 53);
    world_enter(task);
    ask_as_others();
    ask_for_others();
    auto_fd int client = world_connect(task, SOCK_DGRAM, GW_A, 53); /* after all of that */
    unsigned inside = asked_neighbours();
    world_enter(host);
    assert_true(client >= 0 && world_expect(server));
    assert_int_equal(asked_neighbours(), 0);
    assert_int_equal(inside, 0);
    assert_int_equal(link_remove(if_nametoindex("olvtest")), 0);
}

/* The rules judge a packet by its first stop. The kernel follows the others only where this switch is on, too. */
static void test_a_task_chooses_no_route(void **) {
    auto_free char *text = NULL;
    assert_int_equal(
        fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/conf/default/accept_source_route", "1"), 0);
    auto_fd int task = new_link();
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/sys/net/ipv4/conf/olvtest/accept_source_route",
                                  16, &text, NULL),
                     0);
    assert_string_equal(text, "0\n");
    assert_int_equal(link_remove(if_nametoindex("olvtest")), 0);
}

/* To this one the kernel would answer after two runs of modprobe. */
static void test_no_ioctl_asks_for_a_link_that_may_be_missing(void **) {
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ioctl, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        struct sock_fprog filter = {array_len(code), code};
        _exit(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) < 0 || !net_link_exists("lo") ||
              net_link_exists("olvnone"));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static int make_host(void **) {
    host = world_netns();
    world_enter(host);
    world_local_address(GW_A);
    return 0;
}

static int leave_host(void **) {
    fd_close(&host); /* the process is still in it */
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_first_packet_arrives, make_host, leave_host),
        cmocka_unit_test_setup_teardown(test_a_link_carries_what_it_may, make_host, leave_host),
        cmocka_unit_test_setup_teardown(test_a_removed_link_is_out_of_sight, make_host, leave_host),
        cmocka_unit_test_setup_teardown(test_a_task_fills_no_table_of_neighbours, make_host,
                                        leave_host),
        cmocka_unit_test_setup_teardown(test_a_task_chooses_no_route, make_host, leave_host),
        cmocka_unit_test_setup_teardown(test_a_fully_removed_link_has_left_sysfs, make_host,
                                        leave_host),
        cmocka_unit_test(test_no_ioctl_asks_for_a_link_that_may_be_missing),
    };
    return run_net_tests(tests, array_len(tests));
}
