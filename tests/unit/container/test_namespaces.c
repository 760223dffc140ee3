// SPDX-License-Identifier: Apache-2.0
/* Networks, and namespaces of the host or of another sandbox. */
#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "sandbox.h"

static void test_spawn_host_network_is_the_hosts(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    char ours[64] = "";
    assert_true(readlink("/proc/self/ns/net", ours, sizeof ours - 1) > 0);
    rig_spec_init(&rig, &s, SH("readlink /proc/self/ns/net"));
    s.spec.host_network = true;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_int_equal(strncmp(res.out, ours, strlen(ours)), 0);
}

static void run_joined(const struct container_joins *joins, const char *script) {
    struct rig_spec s;
    rig_spec_init(&rig, &s, SH(script));
    rig.joins = joins;
    run(&s);
    rig.joins = NULL;
}

#define NAMESPACES(pid) "for n in net pid ipc; do readlink /proc/" pid "/ns/$n; done; "

static void test_spawn_joins_another_sandbox(void **state) {
    (void) state;
    need_rig();
    static const char script[] =
        NAMESPACES("self") "cat /dev/shm/mark; ls /proc/1/exe >/dev/null && echo $$";
    struct rig_spec s;
    struct container_process p;
    struct exec_case c;
    rig_spec_init(&rig, &s, SH("echo here >/dev/shm/mark; exec sleep 1000"));
    start_sleeper(&s, &p);
    exec_sh(&c, "until grep -q here /dev/shm/mark; do :; done; " NAMESPACES("1"));
    struct rig_result *there = mem_zalloc(sizeof *there);
    assert_non_null(there);
    run_exec(&p, &c, there);
    const struct container_joins all = {p.pidfd, p.pidfd, p.pidfd}, none = {-1, -1, -1};
    run_joined(&all, script);
    assert_int_equal(res.failed, 0);
    assert_has(res.out, there->out);
    assert_has(res.out, "\nhere\n");
    assert_not(res.out, "\n1\n"); /* pid 1 is the other's */
    run_joined(&none, script);
    assert_not(res.out, "here");
    assert_has(res.out, "\n1\n");
    mem_free(there);
    end_sleeper(&s, &p);
}

/* Each alone, and what is not shared is its own. */
static void test_spawn_joins_one_namespace(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(&rig, &s, SH("exec sleep 1000"));
    start_sleeper(&s, &p);
    for (int i = 0; i < 3; i++) {
        static const char *const names[] = {"net", "pid", "ipc"};
        const struct container_joins joins = {i == 0 ? p.pidfd : -1, i == 1 ? p.pidfd : -1,
                                              i == 2 ? p.pidfd : -1};
        run_joined(&joins, NAMESPACES("self"));
        assert_int_equal(res.failed, 0);
        for (int k = 0; k < 3; k++) {
            char path[64], ns[64] = "";
            snprintf(path, sizeof path, "/proc/%d/ns/%s", p.pid, names[k]);
            assert_true(readlink(path, ns, sizeof ns - 1) > 0);
            (i == k ? assert_has : assert_not)(res.out, ns);
        }
    }
    end_sleeper(&s, &p);
}

/* The workload may have put a mount of its choice there; links of its root are not followed. */
static void test_spawn_shares_no_shm_that_is_none(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(
        &rig, &s,
        SH("umount /dev/shm && rmdir /dev/shm && ln -s /proc /dev/shm && touch /tmp/done; "
           "exec sleep 1000"));
    s.spec.capabilities |= UINT64_C(1) << CAP_SYS_ADMIN;
    start_sleeper(&s, &p);
    struct exec_case c;
    exec_sh(&c, "until [ -e /tmp/done ]; do :; done");
    run_exec(&p, &c, &res);
    const struct container_joins joins = {-1, -1, p.pidfd};
    run_joined(&joins, "echo ran");
    assert_true(res.failed < 0);
    assert_string_equal(res.phase, "ipc");
    end_sleeper(&s, &p);
}

static void test_spawn_joins_none_that_has_ended(void **state) {
    (void) state;
    need_rig();
    for (int i = 0; i < 3; i++) {
        struct rig_spec s;
        struct container_process p;
        siginfo_t info;
        rig_spec_init(&rig, &s, SH("exec sleep 1000"));
        start_sleeper(&s, &p);
        assert_int_equal(sys_pidfd_send_signal(p.pidfd, SIGKILL), 0);
        assert_int_equal(waitid(P_PIDFD, (id_t) p.pidfd, &info, WEXITED | WNOWAIT), 0);
        const struct container_joins joins = {i == 0 ? p.pidfd : -1, i == 1 ? p.pidfd : -1,
                                              i == 2 ? p.pidfd : -1};
        run_joined(&joins, "echo ran");
        assert_int_equal(res.failed, -ESRCH);
        rig_finish(&rig, &p, &res);
        rig_spec_fini(&s);
    }
}

static void test_spawn_links_carry_packets(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxLink link, *list[] = {&link};
    char host[] = "olvtest0", inside[] = "eth0";
    orlop__sandbox_link__init(&link);
    link.host_name = host;
    link.name = inside;
    link.group = 0x4f520001;
    link.address = 0x0a500002;
    link.prefix_len = 22;
    link.gateway = 0x0a500001;
    link.mtu = 1450;
    link.default_route = true;
    rig_spec_init(&rig, &s,
                  SH("ip -o addr; ip route; cat /sys/class/net/eth0/mtu;"
                     "cat /proc/sys/net/ipv4/ip_unprivileged_port_start; ping -c 1 -W 5 10.80.0.1;"
                     "ping -c 1 -W 5 127.0.0.1 >/dev/null && echo lo"));
    s.spec.links = list;
    s.spec.n_links = 1;
    static const char make_gateway[] =
        "/bin/ip link add olg1 type bridge && /bin/ip addr add 10.80.0.1/32 dev "
        "olg1 && /bin/ip link set olg1 up";
    if (run_host(make_gateway) != 0) {
        rig_spec_fini(&s);
        print_message("skipped: cannot make a gateway device\n");
        skip();
    }
    struct container_process p;
    assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
    memset(&res, 0, sizeof res);
    rig_finish(&rig, &p, &res);
    if (res.failed < 0) print_message("%s: %s\n", res.phase, res.text);
    rig_spec_fini(&s);
    assert_int_equal(res.failed, 0);
    assert_has(res.out, "inet 10.80.0.2/22 brd 10.80.3.255");
    assert_not(res.out, "inet6 fe80");
    assert_has(res.out, "default via 10.80.0.1 dev eth0");
    assert_has(res.out, "10.80.0.0/22 via 10.80.0.1 dev eth0"); /* it asks for no other neighbour */
    assert_has(res.out, "\n1450\n0\n");
    assert_has(res.out, "1 packets received");
    assert_has(res.out, "lo\n");
}

/* As in a micro-VM: its network card is there before, under another name and address. */
static void run_with_device(char *host, const char *make) {
    struct rig_spec s;
    Orlop__SandboxLink link, *list[] = {&link};
    char inside[] = "eth0";
    orlop__sandbox_link__init(&link);
    link.host_name = host;
    link.name = inside;
    link.device = true;
    link.mac = 0x024f0a510002;
    link.address = 0x0a510002;
    link.prefix_len = 24;
    link.gateway = 0x0a510001;
    link.mtu = 1400;
    link.default_route = true;
    assert_int_equal(run_host(make), 0);
    rig_spec_init(&rig, &s,
                  SH("cat /sys/class/net/eth0/address /sys/class/net/eth0/mtu; ip route;"
                     "cat /proc/sys/net/ipv4/ip_unprivileged_port_start;"
                     "ping -c 1 -W 5 10.81.0.1; ping -c 1 -W 5 127.0.0.1"));
    s.spec.links = list;
    s.spec.n_links = 1;
    run(&s);
    assert_int_equal(res.failed, 0);
    assert_has(res.out, "02:4f:0a:51:00:02\n1400\ndefault via 10.81.0.1 dev eth0");
    assert_has(res.out, "\n0\nPING 10.81.0.1");
    assert_has(strstr(res.out, "PING 10.81.0.1"), "1 packets received");
    assert_has(strstr(res.out, "PING 127.0.0.1"), "1 packets received");
}

/* The other end is as attach makes it for a tap: no ARP, and both know each other. */
#define MAKE_DEVICE(ours, theirs)                                                                  \
    "/bin/ip link add " ours " address 06:4f:0a:51:00:02 type veth peer name " theirs " && "       \
    "/bin/ip addr add 10.81.0.1/24 dev " ours " && /bin/ip link set " ours " arp off up && "       \
    "/bin/ip neigh add 10.81.0.2 lladdr 02:4f:0a:51:00:02 dev " ours

static void test_spawn_link_is_made_of_a_device(void **state) {
    (void) state;
    need_rig();
    char host[] = "olcard1";
    run_with_device(host, MAKE_DEVICE("olcard0", "olcard1"));
}

static void test_spawn_takes_a_network_that_was_made_ahead(void **state) {
    (void) state;
    need_rig();
    char host[] = "olahead1", path[32], made[64] = "", before[64] = "", after[64] = "";
    struct rig_spec s;
    assert_true(readlink("/proc/self/ns/net", before, sizeof before - 1) > 0);
    assert_int_equal(container_prewarm(&rig.network, NULL), 0);
    assert_true(readlink("/proc/self/ns/net", after, sizeof after - 1) > 0);
    assert_string_equal(before, after);
    snprintf(path, sizeof path, "/proc/self/fd/%d", rig.network);
    assert_true(readlink(path, made, sizeof made - 1) > 0);
    rig_spec_init(&rig, &s, SH("readlink /proc/self/ns/net; ls /proc/self/fd"));
    run(&s);
    assert_int_equal(strncmp(res.out, made, strlen(made)), 0);
    assert_string_equal(res.out + strlen(made), "\n0\n1\n2\n3\n"); /* 3: ls has the folder open */
    run_with_device(host, MAKE_DEVICE("olahead0", "olahead1"));
    fd_close(&rig.network);
    rig.network = 0;
}

static void test_spawn_links_that_clash_fail_as_a_whole(void **state) {
    (void) state;
    need_rig();
    struct rig_spec s;
    Orlop__SandboxLink link[2], *list[] = {&link[0], &link[1]};
    char host[] = "olvtest1", inside[] = "eth0", other[] = "eth1";
    for (int i = 0; i < 2; i++) {
        orlop__sandbox_link__init(&link[i]);
        link[i].host_name = host; /* the same twice */
        link[i].name = i ? other : inside;
        link[i].address = 0x0a500010 + (uint32_t) i;
        link[i].prefix_len = 24;
    }
    rig_spec_init(&rig, &s, SH("echo ran"));
    s.spec.links = list;
    s.spec.n_links = 2;
    rig_run(&rig, &s, &res);
    rig_spec_fini(&s);
    assert_fails(-EEXIST, "network", "eth1: cannot make the link");
    assert_string_equal(res.out, "");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spawn_host_network_is_the_hosts),
        cmocka_unit_test(test_spawn_joins_another_sandbox),
        cmocka_unit_test(test_spawn_joins_one_namespace),
        cmocka_unit_test(test_spawn_shares_no_shm_that_is_none),
        cmocka_unit_test(test_spawn_joins_none_that_has_ended),
        cmocka_unit_test(test_spawn_links_carry_packets),
        cmocka_unit_test(test_spawn_link_is_made_of_a_device),
        cmocka_unit_test(test_spawn_takes_a_network_that_was_made_ahead),
        cmocka_unit_test(test_spawn_links_that_clash_fail_as_a_whole),
    };
    return sandbox_tests(tests, array_len(tests));
}
