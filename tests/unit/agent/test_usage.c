// SPDX-License-Identifier: Apache-2.0
/* What /proc says of processes and networks; and how much a tenant may ask of a node at once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

#include "agent/requests.h"
#include "agent/usage/process.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "metrics.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "runtime/container/cgroup_ops.h"
#include "streams.h"
#include "world.h"

static void test_stat(void **) {
    struct process_stat s;
    assert_true(
        process_parse_stat("42 (a) b) R) S 7 42 42 34816 42 4194560 100 0 0 0 150 50 0 0 20 "
                           "0 1 0 9001 1000 200 18446744073709551615\n",
                           &s));
    assert_int_equal(s.parent, 7);
    assert_int_equal(s.terminal, 34816);
    assert_int_equal(s.cpu_ticks, 200);
    assert_int_equal(s.start_ticks, 9001);
    assert_true(s.state == 'S' && s.session == 42 && s.threads == 1);
    assert_true(s.virtual_bytes == 1000 && s.resident_pages == 200);
    assert_false(process_parse_stat("", &s));
    assert_false(process_parse_stat("42 (sh) S 7", &s));
}

static void test_user(void **) {
    static const char passwd[] = "root:x:0:0:root:/root:/bin/sh\nbroken\n:x:7:7::/:/bin/sh\n"
                                 "www-data:x:33:33:www:/var/www:/bin/sh\nodd:x:33x:33::/:/\n";
    char name[16];
    assert_int_equal(process_parse_uid("Name:\tsh\nUid:\t33\t33\t33\t33\nGid:\t1\n"), 33);
    assert_int_equal(process_parse_uid("Name:\tsh\n"), -1);
    process_lookup_user_name(passwd, 33, name, sizeof name);
    assert_string_equal(name, "www-data");
    process_lookup_user_name(passwd, 0, name, sizeof name);
    assert_string_equal(name, "root");
    process_lookup_user_name(passwd, 7, name, sizeof name);
    assert_string_equal(name, "7");
    process_lookup_user_name("", 1000, name, sizeof name);
    assert_string_equal(name, "1000");
}

static void test_accepted(void **) {
    uint64_t n = 0;
    assert_true(process_parse_tcp_passive_opens(
        "Ip: A\nIp: 1\nTcp: MaxConn ActiveOpens PassiveOpens Fails\nTcp: -1 7 42 3\n", &n));
    assert_int_equal(n, 42);
    assert_false(process_parse_tcp_passive_opens(
        "\nTcp: MaxConn ActiveOpens PassiveOpens Fails\nTcp: -1 7\n", &n));
    assert_false(process_parse_tcp_passive_opens("\nTcp: MaxConn\nTcp: -1 7 42\n", &n));
    assert_false(process_parse_tcp_passive_opens("", &n));
}

static void test_net(void **) {
    struct process_traffic received = {0}, sent = {0};
    process_parse_net(
        "Inter-|   Receive                                                |  Transmit\n"
        " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs "
        "drop "
        "fifo colls carrier compressed\n"
        "    lo:     500       5    0    0    0     0          0         0      500       5    0   "
        " 0 "
        "   0     0       0          0\n"
        "  eth0:    1000      10    0    0    0     0          0         0       70       1    0   "
        " 0 "
        "   0     0       0          0\n"
        "  eth1:       1       1    0    0    0     0          0         0        2       1    0   "
        " 0 "
        "   0     0       0          0\n",
        NULL, &received, &sent);
    assert_int_equal(received.v[0], 1001);
    assert_int_equal(received.v[1], 11);
    assert_int_equal(sent.v[0], 72);
    assert_int_equal(sent.v[1], 2);
}

static void test_io(void **) {
    assert_int_equal(
        cgroup__sum_key_values("8:0 Read 10\n8:0 Write 5\n8:16 Read 7\nTotal 22\n", " Read "), 17);
    assert_int_equal(cgroup__sum_key_values(
                         "8:0 rbytes=4096 wbytes=3 rios=1\n254:0 rbytes=1 wbytes=4\n", " wbytes="),
                     7);
    assert_int_equal(cgroup__sum_key_values("", " Read "), 0);
}

static struct {
    struct agent agent;
    uint32_t method;
    uv_sem_t go_on;
    size_t refused;
} node;

static void serve(struct bus_stream *s, const uint8_t *body, size_t len) {
    requests_open(&node.agent, s, node.method, body, len);
}

static void hang(void *) {
    uv_sem_wait(&node.go_on);
}

static void on_closed(void *, struct bus_stream *, const struct err *err) {
    node.refused += err->code == -EAGAIN;
}

static bool is_idle(void) {
    return node.agent.core.jobs == 0;
}

/* One thread works for the tenant, and does not get through. */
static void flood(uint32_t method, const ProtobufCMessage *tenants,
                  const ProtobufCMessage *others) {
    static const struct bus_stream_ops waits = {.closed = on_closed},
                                       served = {.closed = streams_on_closed};
    struct core *c = &node.agent.core;
    struct bus_stream *s;
    memset(&node, 0, sizeof node);
    node.method = method;
    assert_int_equal(streams_open(serve), 0);
    assert_int_equal(uv_sem_init(&node.go_on, 0), 0);
    node.agent.logs = (void *) &node; /* it is not about to end */
    c->loop = &streams.loop;
    snprintf(c->paths.state, sizeof c->paths.state, "%s", streams.dir);
    core_init_work_queues(c);
    core_queue_job(c, CORE_QUERIES, "acme@shop", hang, NULL, NULL);
    for (size_t i = 0; i < WORKQ_WAITING_MAX + 3; i++)
        assert_int_equal(bus_request_pb(streams.conn, method, tenants, &waits, NULL, &s), 0);
    assert_int_equal(bus_request_pb(streams.conn, method, others, &served, NULL, &s), 0);
    streams_run_until(streams_closed);
    uv_sem_post(&node.go_on);
    streams_run_until(is_idle);
    assert_int_equal(streams.err.code, 0);
    assert_int_equal(node.refused, 3);
    assert_int_equal(streams_close(), 0);
    uv_sem_destroy(&node.go_on);
}

static void test_a_tenants_requests_do_not_pile_up(void **) {
    const Orlop__Empty others = ORLOP__EMPTY__INIT;
    Orlop__VolumeListRequest volumes = ORLOP__VOLUME_LIST_REQUEST__INIT;
    volumes.tenant = (char[]){"acme"};
    flood(ORLOP__METHOD__VOLUME_LIST, &volumes.base, &others.base);
}

/* It ends when it has no job, and who asks on and on would keep it from that. */
static void test_a_node_that_has_halted_takes_no_more_work(void **) {
    static const struct bus_stream_ops ops = {.closed = streams_on_closed};
    struct core *c = &node.agent.core;
    struct bus_stream *s;
    memset(&node, 0, sizeof node);
    node.method = ORLOP__METHOD__VOLUME_LIST;
    assert_int_equal(streams_open(serve), 0);
    node.agent.logs = (void *) &node;
    c->loop = &streams.loop;
    c->stop = CORE_HALTS;
    c->rec.keeper_up = true;
    snprintf(c->paths.state, sizeof c->paths.state, "%s", streams.dir);
    core_init_work_queues(c);
    assert_int_equal(bus_request(streams.conn, node.method, NULL, 0, &ops, NULL, &s), 0);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -ESHUTDOWN);
    assert_int_equal(streams_close(), 0);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __wrap_cgroup_read_usage(const char *parent, const char *name, struct cgroup_usage *ret);
int __wrap_cgroup_read_stats(const char *parent, const char *name, struct cgroup_stats *ret);
int __wrap_cgroup_list_processes(const char *parent, const char *name,
                                 void (*each)(pid_t pid, void *arg), void *arg);
int __real_process_open(pid_t pid, const char *sandbox);
int __wrap_process_open(pid_t pid, const char *sandbox);

int __wrap_cgroup_read_usage(const char *, const char *, struct cgroup_usage *ret) {
    *ret = (struct cgroup_usage){0};
    return 0;
}

int __wrap_cgroup_read_stats(const char *, const char *, struct cgroup_stats *ret) {
    *ret = (struct cgroup_stats){0};
    return 0;
}

/* Each container has this process, and had one whose number is now that of its parent. */
int __wrap_cgroup_list_processes(const char *, const char *, void (*each)(pid_t pid, void *arg),
                                 void *arg) {
    each(getpid(), arg);
    each(getppid(), arg);
    return 0;
}

int __wrap_process_open(pid_t pid, const char *sandbox) {
    if (pid != getpid()) return __real_process_open(pid, sandbox);
    return open("/proc/self", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void on_answer(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    streams_append(body, len);
}

static void test_processes_tell_a_tenant_nothing_of_the_node(void **) {
    static const struct bus_stream_ops ops = {.data = on_answer, .closed = streams_on_closed};
    static struct world w;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    struct bus_stream *s;
    if (geteuid() != 0) skip();
    memset(&node, 0, sizeof node);
    world_init(&w, 1);
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .app = "acme@shop"});
    world_run(&w, &(struct world_task){.id = "1.2.0", .service = "web", .app = "shop"});
    assert_int_equal(streams_open(serve), 0);
    node.method = ORLOP__METHOD__TASK_USAGE;
    node.agent.logs = (void *) &node;
    node.agent.core.loop = &streams.loop;
    node.agent.core.rec = w.rec; /* borrowed */
    core_init_work_queues(&node.agent.core);
    q.processes = true;
    assert_int_equal(setresuid(1, 0, 0), 0); /* daemon */
    assert_int_equal(bus_request_pb(streams.conn, node.method, &q.base, &ops, NULL, &s), 0);
    bus_end(s);
    streams_run_until(streams_closed);
    assert_int_equal(setresuid(0, 0, 0), 0);
    Orlop__TaskUsageAnswer *m =
        orlop__task_usage_answer__unpack(NULL, streams.out_len, (const uint8_t *) streams.out);
    assert_non_null(m);
    assert_int_equal(m->n_tasks, 2);
    for (size_t i = 0; i < m->n_tasks; i++) {
        assert_int_equal(str_eq(m->tasks[i]->processes[0]->user, "1"), i == 0);
        assert_int_equal(m->tasks[i]->n_processes, 1);
    }
    orlop__task_usage_answer__free_unpacked(m, NULL);
    world_fini(&w);
    assert_int_equal(streams_close(), 0);
}

enum { FORWARDED = 8 << 10 }; /* more than the program's socket takes, less than ours */
static int program;           /* its listener, then its connection */

/* The program sends nothing and reads nothing; the client sends all, and both say that this was all. */
static void on_forwarded(void *, struct bus_stream *s, const uint8_t *body, size_t len) {
    static uint8_t bytes[FORWARDED];
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    streams_append(body, len);
    if (streams.out_len == len) {
        auto_fd int listener = program;
        program = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        (void) shutdown(program, SHUT_WR);
        return;
    }
    m.data = (ProtobufCBinaryData){sizeof bytes, bytes};
    m.eof = true;
    (void) bus_send_pb(s, &m.base);
}

static bool forwards_nothing(void) {
    return list_empty(&node.agent.port_forwards.others);
}

static void test_what_a_tenant_leaves_unread_keeps_the_place_of_its_forward(void **) {
    static const struct bus_stream_ops ops = {
        .data = on_forwarded, .end = streams_on_end, .closed = streams_on_closed};
    static struct world w;
    static char got[FORWARDED + 1];
    Orlop__PortForwardRequest q = ORLOP__PORT_FORWARD_REQUEST__INIT;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct bus_stream *s;
    if (geteuid() != 0) skip();
    program = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(program, SOL_SOCKET, SO_RCVBUF, &(int){2048}, sizeof(int)), 0);
    assert_int_equal(bind(program, (struct sockaddr *) &at, sizeof at) + listen(program, 1), 0);
    assert_int_equal(getsockname(program, (struct sockaddr *) &at, &(socklen_t){sizeof at}), 0);
    memset(&node, 0, sizeof node);
    world_init(&w, 1);
    world_list(&w, NULL, 0);
    world_run(&w, &(struct world_task){.id = "1.1.0", .service = "web", .app = "acme@shop"});
    rec_task(&w.rec, "1.1.0")->run.pid = getpid();
    assert_int_equal(streams_open(serve), 0);
    node.method = ORLOP__METHOD__PORT_FORWARD;
    node.agent.logs = (void *) &node;
    node.agent.core.loop = &streams.loop;
    node.agent.core.rec = w.rec; /* borrowed */
    list_init(&node.agent.port_forwards.others);
    node.agent.billing.core = &node.agent.core;
    node.agent.port_forwards.billing = &node.agent.billing;
    core_init_work_queues(&node.agent.core);
    q.task = (char[]){"1.1.0"};
    q.port = ntohs(at.sin_port);
    assert_int_equal(bus_request_pb(streams.conn, node.method, &q.base, &ops, NULL, &s), 0);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, -ESRCH); /* a later process of that number */
    auto_free char *text = NULL;
    struct process_stat own;
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/self/stat", 4096, &text, NULL), 0);
    assert_true(process_parse_stat(text, &own));
    rec_task(&w.rec, "1.1.0")->run.start_ticks = own.start_ticks;
    streams.closed = false;
    assert_int_equal(bus_request_pb(streams.conn, node.method, &q.base, &ops, NULL, &s), 0);
    streams_run_until(streams_closed);
    assert_int_equal(streams.err.code, 0);
    q.task = (char[]){"9.9.9"}; /* its refusal comes behind the end of the first */
    streams.closed = false;
    assert_int_equal(bus_request_pb(streams.conn, node.method, &q.base, &ops, NULL, &s), 0);
    streams_run_until(streams_closed);
    assert_false(forwards_nothing());
    assert_int_equal(fd_read_full(program, got, sizeof got), FORWARDED);
    streams_run_until(forwards_nothing);
    fd_close(&program);
    billing_fini(&node.agent.billing);
    world_fini(&w);
    assert_int_equal(streams_close(), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stat),
        cmocka_unit_test(test_user),
        cmocka_unit_test(test_accepted),
        cmocka_unit_test(test_net),
        cmocka_unit_test(test_io),
        cmocka_unit_test(test_a_tenants_requests_do_not_pile_up),
        cmocka_unit_test(test_a_node_that_has_halted_takes_no_more_work),
        cmocka_unit_test(test_processes_tell_a_tenant_nothing_of_the_node),
        cmocka_unit_test(test_what_a_tenant_leaves_unread_keeps_the_place_of_its_forward),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
