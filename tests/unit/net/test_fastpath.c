// SPDX-License-Identifier: Apache-2.0
/* Connections between tasks that pass nftables by: real packets between three machines. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include "far_rig.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "runtime/net/fastpath.h"

static bool never(void) {
    static int rounds;
    return ++rounds % 2 == 0;
}

/* The links' news are read. */
static void far_settle(void) {
    for (int m = 0; m < MACHINES; m++) far_dispatch(m, never);
}

static int connect_to(int from, uint32_t address, int task, int *ret_server) {
    for (int i = 0; i < 200; i++) {
        int fd = world_connect(f.task[from], SOCK_STREAM, address, 80);
        if (fd < 0) fail_msg("connect: %s", err_text(fd));
        int who = far_who_got(SOCK_STREAM, NULL, ret_server);
        assert_true(who >= 0);
        if (who == task) return fd;
        close(fd);
        close(*ret_server);
    }
    fail_msg("never got %s", far_tasks[task].name);
    return -1;
}

static void assert_talks(int a, int b) {
    int ends[] = {a, b};
    for (int i = 0; i < 2; i++) {
        char c = 0;
        assert_int_equal(send(ends[i], "x", 1, MSG_NOSIGNAL), 1);
        assert_true(world_expect(ends[1 - i]));
        assert_int_equal(recv(ends[1 - i], &c, 1, 0), 1);
        assert_int_equal(c, 'x');
    }
}

static int open_at(int machine, int task) {
    struct net_connections c = {.address = far_tasks[task].address};
    world_enter(f.machine[machine]);
    assert_int_equal(net_connections(f.net[machine], &c, 1, NULL), 0);
    return c.open;
}

/* --- what passes --- */

static void test_tasks_talk_past_other_rules(void **) {
    far_settle();
    for (int m = 0; m < MACHINES; m++) far_shut(m);
    struct far_seen s = far_ask(f.task[ASK1], SOCK_STREAM, VIP_WEB, 80, 60);
    if (s.failures) fail_msg("%d failures: %s", s.failures, err_text(s.last_error));
    assert_true(s.count[WEB1] > 5 && s.count[WEB2] > 5 && s.count[WEB3] > 5);
    assert_int_equal(s.from, far_tasks[ASK1].address);
    s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB2].address, 80, 2);
    assert_int_equal(s.count[WEB2], 2);
    s = far_ask(f.task[ASK1], SOCK_STREAM, far_tasks[WEB1].address, 80, 2);
    assert_int_equal(s.count[WEB1], 2);
    /* So they do stand in the way. */
    assert_int_equal(far_ask(f.task[ASK1], SOCK_DGRAM, far_tasks[WEB2].address, 80, 1).failures, 1);
}

static void test_much_gets_there_whole(void **) {
    static char data[1 << 20], got[sizeof data];
    int server;
    far_settle();
    auto_fd int client = connect_to(ASK1, VIP_WEB, WEB2, &server);
    for (size_t i = 0; i < sizeof data; i++) data[i] = (char) (i * 7 + (i >> 12));
    int ends[] = {client, server};
    for (int way = 0; way < 2; way++) {
        size_t sent = 0, received = 0;
        while (received < sizeof data) {
            ssize_t r =
                send(ends[way], data + sent, sizeof data - sent, MSG_DONTWAIT | MSG_NOSIGNAL);
            if (r > 0) sent += (size_t) r;
            assert_true(world_expect(ends[1 - way]));
            r = recv(ends[1 - way], got + received, sizeof got - received, MSG_DONTWAIT);
            if (r > 0) received += (size_t) r;
        }
        assert_memory_equal(data, got, sizeof data);
        memset(got, 0, sizeof got);
    }
    close(server);
}

/* --- what the agent asks --- */

static void test_a_connection_counts_until_its_end(void **) {
    int server;
    char c;
    far_settle();
    int client = connect_to(ASK1, VIP_WEB, WEB2, &server);
    assert_talks(client, server);
    assert_int_equal(open_at(0, WEB2), 1);
    assert_int_equal(open_at(1, WEB2), 1);
    /* The asker has said all; the answer may still come. */
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    assert_true(world_expect(server));
    assert_int_equal(recv(server, &c, 1, 0), 0);
    assert_int_equal(open_at(1, WEB2), 1);
    close(server);
    assert_true(world_expect(client));
    assert_int_equal(recv(client, &c, 1, 0), 0);
    assert_int_equal(open_at(1, WEB2), 0);
    assert_int_equal(open_at(0, WEB2), 0);
    close(client);
}

static void test_clients_of_a_dead_task_hear_of_it(void **) {
    int server;
    char c;
    far_settle();
    auto_fd int client = connect_to(ASK1, VIP_WEB, WEB1, &server);
    struct net_connections dead = {.address = far_tasks[WEB1].address, .forget = NET_FORGET_ALL};
    view_free(f.view[0]);
    f.view[0] = far_view(0, 1 << 0); /* serves no more */
    far_apply(0);
    assert_int_equal(net_forget(f.net[0], &dead, 1, NULL), 0);
    assert_int_equal(send(client, "x", 1, MSG_NOSIGNAL), 1);
    assert_true(world_expect(client));
    assert_int_equal(recv(client, &c, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
    close(server);
}

/* --- what happens to it --- */

static void test_a_link_that_is_made_again_goes_on(void **) {
    int server[2];
    far_settle();
    auto_fd int near = connect_to(ASK1, VIP_WEB, WEB1, &server[0]);
    auto_fd int far = connect_to(ASK1, VIP_WEB, WEB2, &server[1]);
    const int tasks[] = {ASK1, WEB1, WEB2};
    for (int i = 0; i < 3; i++) {
        far_relink(tasks[i]);
        far_settle();
        assert_talks(near, server[0]);
        assert_talks(far, server[1]);
    }
    close(server[0]);
    close(server[1]);
}

static void test_a_link_with_a_limit_gets_no_more(void **) {
    enum { RATE = 1 << 20, BYTES = 640 << 10, LEAST_MS = 400 }; /* 128 KiB pass at once */
    static char data[64 << 10];
    int server;
    world_limit_links(RATE);
    far_relink(WEB1);
    world_limit_links(0);
    far_settle();
    far_shut(0); /* so it is the fast path that carries them */
    auto_fd int client = connect_to(ASK1, far_tasks[WEB1].address, WEB1, &server);
    int64_t begin = clock_mono_ms();
    for (ssize_t got = 0; got < BYTES;) {
        (void) !send(client, data, sizeof data, MSG_DONTWAIT | MSG_NOSIGNAL);
        assert_true(world_expect(server));
        ssize_t n = recv(server, data, sizeof data, MSG_DONTWAIT);
        assert_true(n > 0);
        got += n;
    }
    assert_true(clock_mono_ms() - begin >= LEAST_MS);
    close(server);
}

static int connect_from_port(uint16_t own, uint32_t address) {
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(own)};
    struct timeval patience = {.tv_sec = WORLD_PATIENCE_MS / 1000};
    int on = 1;
    world_enter(f.task[HIDE1]);
    auto_fd int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience), 0);
    assert_int_equal(bind(fd, (struct sockaddr *) &a, sizeof a), 0);
    a = (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = htonl(address)};
    if (connect(fd, (struct sockaddr *) &a, sizeof a) < 0) fail_msg("connect: %s", strerror(errno));
    return steal_fd(&fd);
}

/* By its VIP and directly: to the task both would be the same connection. */
static void test_one_port_may_ask_one_task_twice(void **) {
    int server[2];
    far_settle();
    auto_fd int one = connect_from_port(5000, VIP_HIDE);
    assert_int_equal(far_who_got(SOCK_STREAM, NULL, &server[0]), HIDE2);
    auto_fd int two = connect_from_port(5000, far_tasks[HIDE2].address);
    assert_int_equal(far_who_got(SOCK_STREAM, NULL, &server[1]), HIDE2);
    assert_talks(one, server[0]);
    assert_talks(two, server[1]);
    close(server[0]);
    close(server[1]);
}

/* Connections that TASK has answered and that its client has not confirmed. */
static int half_open(int task) {
    enum { SYN_RECEIVED = 3 };
    char line[256];
    unsigned state;
    int n = 0;
    world_enter(f.task[task]);
    FILE *tcp = fopen("/proc/thread-self/net/tcp", "re");
    assert_non_null(tcp);
    while (fgets(line, sizeof line, tcp))
        if (sscanf(line, "%*s %*s %*s %x", &state) == 1 && state == SYN_RECEIVED) n++;
    fclose(tcp);
    return n;
}

static int connect_deaf(int from, uint32_t address) {
    struct sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);
    struct sock_fprog filter = {.len = 1, .filter = &nothing};
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = htonl(address)};
    world_enter(f.task[from]);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter), 0);
    assert_int_equal(connect(fd, (struct sockaddr *) &a, sizeof a), -1);
    assert_int_equal(errno, EINPROGRESS);
    return fd;
}

static void await_retry(int fd) {
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    for (int i = 0; i < WORLD_PATIENCE_MS && info.tcpi_total_retrans == 0; i++) {
        (void) poll(NULL, 0, 1);
        assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
    }
    assert_true(info.tcpi_total_retrans > 0);
}

/* Its answer was lost: a second task would answer beside it, and the client be reset. */
static void test_a_retry_stays_with_the_task_that_answered(void **) {
    int fds[16], n = 0;
    far_settle();
    for (size_t i = 0; i < array_len(fds); i++) fds[i] = connect_deaf(ASK1, VIP_WEB);
    for (size_t i = 0; i < array_len(fds); i++) await_retry(fds[i]);
    for (int task = WEB1; task <= WEB3; task++) n += half_open(task);
    assert_int_equal(n, array_len(fds));
    for (size_t i = 0; i < array_len(fds); i++) close(fds[i]);
}

/* A machine asks for its own tasks only. What the program does not take meets the rules, which are shut
 * here, as are the answer's: nobody resets what was not asked for. */
static void test_who_asks_lives_where_the_frame_comes_from(void **) {
    far_settle();
    far_shut(0);
    far_shut(1);
    far_send_syn(f.machine[0], 1, far_tasks[WEB3].address, 1001);
    far_send_syn(f.machine[0], 3, far_tasks[ASK1].address, 1002);
    assert_int_equal(half_open(WEB2), 0);
    far_send_syn(f.machine[0], 1, far_tasks[ASK1].address, 1003);
    for (int i = 0; i < WORLD_PATIENCE_MS && half_open(WEB2) == 0; i++) (void) poll(NULL, 0, 1);
    assert_int_equal(half_open(WEB2), 1);
}

/* The program does not look at sequence numbers: it would forget the connection. */
static void test_a_machine_ends_no_connection_of_others(void **) {
    struct sockaddr_in own = {0};
    socklen_t size = sizeof own;
    far_settle();
    auto_fd int server = -1;
    auto_fd int client = connect_to(ASK1, far_tasks[WEB2].address, WEB2, &server);
    assert_int_equal(getsockname(client, (struct sockaddr *) &own, &size), 0);
    far_send_reset(f.machine[2], 3, far_tasks[ASK1].address, ntohs(own.sin_port));
    assert_true(far_frame_arrives(f.machine[2], 3, far_tasks[WEB3].address)); /* comes behind it */
    far_shut(1);
    assert_talks(client, server);
}

/* From ask1 to web2. The program looks at no checksum. */
static void send_tagged_syn(uint8_t vlan) {
    enum { SYN = 2 };
    uint8_t frame[58] = {
        [12] = 0x81,        [15] = vlan, [16] = 0x08, [18] = 0x45, [21] = 40, [26] = 64,
        [27] = IPPROTO_TCP, [39] = 99,   [41] = 80,   [50] = 0x50, [51] = SYN};
    const uint32_t ends[] = {htonl(far_tasks[ASK1].address), htonl(far_tasks[WEB2].address)};
    memcpy(frame + 30, ends, sizeof ends);
    world_enter(f.task[ASK1]);
    const struct sockaddr_ll to = {.sll_family = AF_PACKET,
                                   .sll_ifindex = (int) if_nametoindex("eth0")};
    auto_fd int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    assert_int_equal(sendto(fd, frame, sizeof frame, 0, (const struct sockaddr *) &to, sizeof to),
                     sizeof frame);
}

/* The machine's own frame around it would keep the tag. */
static void test_a_task_chooses_no_vlan(void **) {
    far_settle();
    send_tagged_syn(5);
    assert_int_equal(open_at(0, WEB2), 0);
}

/* --- by time --- */

static bool note(const void *arg, const struct conntrack_entry *e) {
    struct conntrack_entry *const *ret = arg;
    **ret = *e;
    return false;
}

/* An idle connection may be days old, one that has ended only has to see its last packets off. */
static void test_what_is_over_is_forgotten(void **) {
    static const struct {
        uint32_t bits, stays, goes;
    } cases[] = {
        {FASTPATH_ASKER, 30, 90},
        {FASTPATH_ASKER | FASTPATH_ANSWERED, 4 * 24 * 3600, 6 * 24 * 3600},
        {FASTPATH_ASKER | FASTPATH_ANSWERED | FASTPATH_ASKER_FINISHED, 300, 900},
        {FASTPATH_ASKER | FASTPATH_ANSWERED | FASTPATH_ASKER_FINISHED | FASTPATH_ANSWERER_FINISHED,
         5, 20},
    };
    static const struct net__state nothing;
    static struct net__self task;
    static struct net__state one = {.selfs = &task, .n_selfs = 1};
    struct fastpath p = {0};
    struct netlink rt;
    world_enter(f.outside);
    assert_int_equal(netlink_open(&rt, NETLINK_ROUTE, NULL), 0);
    fastpath_apply(&p, &rt, &nothing, &one);
    assert_true(p.open);
    for (size_t i = 0; i < array_len(cases); i++) {
        const uint32_t now = 7;
        struct fastpath_tuple t = {htonl(1), htonl(2), htons(3), htons(4)};
        struct fastpath_flow flow = {
            .to = {htonl(1), htonl(5), htons(3), htons(4)}, .bits = cases[i].bits, .seen = now};
        struct conntrack_entry e = {0}, *ret = &e;
        assert_int_equal(bpf_map_update_elem(p.flows, &t, &flow, BPF_ANY), 0);
        fastpath_delete_expired_flows(&p, now + cases[i].stays);
        assert_int_equal(fastpath_delete_matching_flows(&p, note, &ret), 0);
        assert_int_equal(e.source, 1);
        assert_int_equal(e.destination, 2);
        assert_int_equal(e.reply_source, 5);
        fastpath_delete_expired_flows(&p, now + cases[i].goes);
        assert_int_equal(bpf_map_lookup_elem(p.flows, &t, &flow), -ENOENT);
    }
    fastpath_close(&p);
    netlink_close(&rt);
}

/* --- many links --- */

static thread_local int attachments;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_fastpath__attach(struct netlink *rt, uint32_t link, int program);
int __wrap_fastpath__attach(struct netlink *rt, uint32_t link, int program);
int __wrap_fastpath__attach(struct netlink *rt, uint32_t link, int program) {
    attachments++;
    return __real_fastpath__attach(rt, link, program);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void add_task_links(int first, int last) {
    const char *argv[] = {(char[]){"sh"}, (char[]){"-e"}, NULL};
    char script[256], output[256];
    snprintf(script, sizeof script,
             "seq %d %d | sed 's/.*/link add olv& up group %d type veth/' | ip -batch -", first,
             last, NET__GROUP_BASE + 1);
    if (program_run("/bin/sh", argv, script, 120000, output, sizeof output) != 0)
        fail_msg("%s: %s", script, output);
}

/* The previous agent exited before it had attached its program to most links. */
static void test_a_restart_leaves_new_links_to_the_scan_thread(void **) {
    enum { OLD = 2, ALL = 40 };
    static const struct net__state nothing;
    static struct net__self task;
    static struct net__state one = {.selfs = &task, .n_selfs = 1};
    struct fastpath previous = {0}, next = {0};
    struct netlink rt;
    world_enter(f.outside);
    assert_int_equal(netlink_open(&rt, NETLINK_ROUTE, NULL), 0);
    add_task_links(1, OLD);
    fastpath_apply(&previous, &rt, &nothing, &one);
    fastpath_close(&previous);
    add_task_links(OLD + 1, ALL);

    attachments = 0;
    fastpath_apply(&next, &rt, &nothing, &one);
    assert_in_range(attachments, OLD, ALL / 2);

    while (fastpath_link_scan_is_running(&next)) (void) poll(NULL, 0, 10);
    int registered = 0;
    for (uint32_t index = 0, *key = NULL; bpf_map_get_next_key(next.links, key, &index) == 0;
         key = &index)
        registered++;
    assert_int_equal(registered, ALL);
    fastpath_close(&next);
    netlink_close(&rt);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        FAR(test_tasks_talk_past_other_rules),
        FAR(test_much_gets_there_whole),
        FAR(test_a_connection_counts_until_its_end),
        FAR(test_clients_of_a_dead_task_hear_of_it),
        FAR(test_a_link_that_is_made_again_goes_on),
        FAR(test_a_link_with_a_limit_gets_no_more),
        FAR(test_one_port_may_ask_one_task_twice),
        FAR(test_what_is_over_is_forgotten),
        FAR(test_a_retry_stays_with_the_task_that_answered),
        FAR(test_who_asks_lives_where_the_frame_comes_from),
        FAR(test_a_machine_ends_no_connection_of_others),
        FAR(test_a_task_chooses_no_vlan),
        FAR(test_a_restart_leaves_new_links_to_the_scan_thread),
    };
    if (geteuid() == 0 && libbpf_probe_bpf_prog_type(BPF_PROG_TYPE_SCHED_CLS, NULL) != 1) {
        printf("skipped: this kernel runs no programs for packets\n");
        return 0;
    }
    return far_run(tests, array_len(tests));
}
