// SPDX-License-Identifier: Apache-2.0
/* A plain node that was taken over: what it says of itself, what it asks by docker.sock, and its shares and those of tenants.
 * Seen to fail when session/claims.c believes all (A8). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "two_nodes.h"

constexpr uint32_t SHARED_ADDRESS = 0xc0000207; /* 192.0.2.7 */

static const Orlop__NodeInfo *inspect(struct members *w, const char *node) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    const Orlop__NodeInfo *m;
    q.node = node;
    members_must(w, ORLOP__METHOD__NODE_INSPECT, &q.base, &orlop__node_info__descriptor, &m);
    return m;
}

static bool is_out_of_reach(struct members *w, const char *node) {
    return strstr(inspect(w, node)->network, "unreachable from other nodes") != NULL;
}

/* The address is the one that N comes from, whoever said so before. */
static void test_taken_node_has_no_address_of_another(void **state) {
    struct members *w = *state;
    struct who a = members_join(w, "node", "aaa"), b = members_join(w, "node", "bbb");
    static struct fake_node taken, n;
    taken =
        (struct fake_node){.name = a.name, .id = members_identity(&a), .address = SHARED_ADDRESS};
    n = (struct fake_node){.name = b.name, .id = members_identity(&b), .address = SHARED_ADDRESS};
    members_add_address("192.0.2.7");
    snprintf(taken.url, sizeof taken.url, "%s", members_url);
    snprintf(n.url, sizeof n.url, "tls://192.0.2.7:7671");
    node_start(&taken);
    wait_until_synced(w, &taken);
    assert_false(is_out_of_reach(w, a.name));
    node_start(&n);
    wait_until_synced(w, &n);
    for (int64_t left = MEMBERS_PATIENCE_MS; !is_out_of_reach(w, a.name); left -= 10) {
        if (left < 0) fail_msg("%s has the address of %s", a.name, b.name);
        (void) client_wait(w->root, 10);
    }
    assert_false(is_out_of_reach(w, b.name));
    node_stop(&taken);
    node_stop(&n);
    members_forget(&a, false);
    members_forget(&b, false);
}

/* N says Hello anew, with what AS has: false when it is refused. */
static bool again(struct members *w, struct fake_node *n, const struct who *p,
                  const struct fake_node *as) {
    struct fake_node next = {.name = n->name,
                             .id = p ? members_identity(p) : NULL,
                             .hostname = as->hostname,
                             .other_address = as->other_address,
                             .key = as->key};
    memcpy(next.url, n->url, sizeof next.url);
    node_stop(n);
    *n = next;
    node_start(n);
    for (int64_t left = MEMBERS_PATIENCE_MS; !n->synced && !n->refused; left -= 10) {
        if (left < 0) fail_msg("node %s hears nothing", n->name);
        (void) client_wait(w->root, 10);
    }
    return n->synced;
}

/* With another's key it would get that one's frames, with its hostname the containers that are to run there. */
static void test_taken_node_has_no_key_or_hostname_of_another(void **state) {
    struct members *w = *state;
    struct fake_node *n = &two.taken;
    assert_true(again(w, &two.own, NULL, &(struct fake_node){.hostname = "db1", .key = 1}));
    assert_false(again(w, n, &two.who, &(struct fake_node){.key = 1}));
    assert_int_equal(n->refused, -EEXIST);
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = "renamed", .key = 2}));
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = "DB1", .key = 2}));
    assert_string_equal(inspect(w, n->name)->inventory->hostname, "renamed");
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = two.own.name}));
    assert_string_equal(inspect(w, n->name)->inventory->hostname, "renamed");
}

/* What the other node is told to doubt, once the plain one says that it has ADDRESS. */
static uint32_t doubted(struct members *w, const char *address) {
    assert_true(again(w, &two.taken, &two.who, &(struct fake_node){.other_address = address}));
    assert_true(again(w, &two.own, NULL, &(struct fake_node){0}));
    return two.own.unproven;
}

static void test_taken_node_proves_no_address_by_saying_so(void **state) {
    struct members *w = *state;
    assert_int_equal(doubted(w, "192.0.2.9"), 0); /* it has joined with it */
    assert_int_equal(doubted(w, "198.51.100.5"), STRANGER);
    assert_int_equal(doubted(w, "198.51.100.5"), STRANGER);
    assert_int_equal(doubted(w, "127.0.0.1"), 0); /* it comes from there */
    assert_int_equal(doubted(w, "192.0.2.9"), 0);
}

/* --- docker.sock --- */

static Orlop__Service with_socket(Orlop__Service__DockerApi right) {
    static Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount};
    Orlop__Service s = ORLOP__SERVICE__INIT;
    mount.kind = ORLOP__MOUNT__KIND__BIND;
    mount.source = mount.target = "/var/run/docker.sock";
    s.mounts = mounts;
    s.n_mounts = 1;
    s.docker_api = right;
    return s;
}

static int ask_for(struct members *w, struct client *c, const char *task, uint32_t method) {
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    const void *answer;
    struct err err;
    q.task = task;
    q.method = method;
    return members_ask(w, c, ORLOP__METHOD__FOR_TASK, &q.base, &orlop__empty__descriptor, &answer,
                       &err);
}

/* What TASK follows is ended by the scheduler when it has: here, with its node. */
static int follow_to_its_end(struct members *w, const char *task) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_followed_closed};
    static uint8_t follow[] = {2 << 3, 1}; /* EventsRequest */
    static int heard;
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    Orlop__NodeRemoveRequest rm = ORLOP__NODE_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct bus_stream *s;
    const void *answer;
    q.task = task;
    q.method = ORLOP__METHOD__EVENTS;
    q.body = (ProtobufCBinaryData){sizeof follow, follow};
    assert_int_equal(
        bus_request_pb(client_conn(w->root), ORLOP__METHOD__FOR_TASK, &q.base, &ops, &heard, &s),
        0);
    while (!heard) client_run_once(w->root);
    assert_int_equal(heard, 1);
    client_request_id(w->root, &id);
    rm.request = &id;
    rm.node = two.taken.name;
    rm.force = true;
    members_must(w, ORLOP__METHOD__NODE_REMOVE, &rm.base, &orlop__empty__descriptor, &answer);
    for (int64_t left = MEMBERS_PATIENCE_MS; heard == 1 && left > 0; left -= 10)
        (void) client_wait(w->root, 10);
    return heard;
}

static void test_taken_node_has_the_sockets_of_its_own_containers(void **state) {
    static const uint32_t never[] = {ORLOP__METHOD__APP_APPLY, ORLOP__METHOD__BACKUP,
                                     ORLOP__METHOD__EXEC,      ORLOP__METHOD__FOR_MEMBER,
                                     ORLOP__METHOD__FOR_TASK,  ORLOP__METHOD__RENEW};
    struct members *w = *state;
    const Orlop__Service reads = with_socket(ORLOP__SERVICE__DOCKER_API__READ);
    const char *looks = run_on(w, "looks", two.taken.name, reads),
               *without =
                   run_on(w, "without", two.taken.name, (Orlop__Service) ORLOP__SERVICE__INIT),
               *elsewhere = run_on(w, "elsewhere", two.own.name, reads);
    struct client *c = members_dial(&two.who);
    assert_int_equal(ask_for(w, c, looks, ORLOP__METHOD__TASK_LIST), 0);
    for (size_t i = 0; i < array_len(never); i++)
        assert_int_equal(ask_for(w, c, looks, never[i]), -EPERM);
    assert_int_equal(ask_for(w, c, without, ORLOP__METHOD__TASK_LIST), -EPERM);
    assert_int_equal(ask_for(w, c, elsewhere, ORLOP__METHOD__TASK_LIST), -EPERM);
    assert_int_equal(ask_for(w, c, "1.2.3", ORLOP__METHOD__TASK_LIST), -EPERM);
    client_close(c);
    assert_int_equal(follow_to_its_end(w, looks), -EPERM);
    assert_int_equal(ask_for(w, w->root, looks, ORLOP__METHOD__TASK_LIST), -EPERM);
}

static void test_taken_node_draws_nothing_that_may_do_everything(void **state) {
    struct members *w = *state;
    const Orlop__Service all = with_socket(ORLOP__SERVICE__DOCKER_API__ALL);
    const Orlop__TaskListAnswer *m = run_as(w, w->root, "portainer", NULL, all, 4);
    for (size_t i = 0; i < m->n_tasks; i++) assert_string_equal(m->tasks[i]->node, two.own.name);
    const char *named = run_on(w, "named", two.taken.name, all); /* somebody has decided so */
    struct client *c = members_dial(&two.who);
    assert_int_equal(ask_for(w, c, named, ORLOP__METHOD__TOKEN_LIST), 0);
    client_close(c);
}

static void test_a_demoted_machine_is_no_administrator_by_a_socket(void **state) {
    struct members *w = *state;
    struct who was = members_join(w, "scheduler", "was");
    static struct fake_node node;
    Orlop__MemberHello hello = ORLOP__MEMBER_HELLO__INIT;
    Orlop__MemberRemoveRequest demote = ORLOP__MEMBER_REMOVE_REQUEST__INIT;
    const void *answer;
    struct err err;
    node = (struct fake_node){.name = was.name, .id = members_identity(&was)};
    snprintf(node.url, sizeof node.url, "%s", members_url);
    node_start(&node);
    wait_until_synced(w, &node);
    struct client *c = members_dial(&was);
    hello.address = "127.0.0.1:1";
    hello.state_version = STATE_VERSION_NEWEST;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__MEMBER_HELLO, &hello.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     0);
    const char *task = run_on(w, "portainer", NULL, with_socket(ORLOP__SERVICE__DOCKER_API__ALL));
    assert_int_equal(ask_for(w, c, task, ORLOP__METHOD__TOKEN_LIST), 0);
    demote.node = was.name;
    members_must(w, ORLOP__METHOD__MEMBER_REMOVE, &demote.base, &orlop__empty__descriptor, &answer);
    assert_int_equal(ask_for(w, c, task, ORLOP__METHOD__TOKEN_LIST), -EPERM);
    client_close(c);
    node_stop(&node);
    members_forget(&was, false);
}

static void test_taken_node_enters_no_replica_that_leads_to_another_node(void **state) {
    struct members *w = *state;
    Orlop__Service agent = with_socket(ORLOP__SERVICE__DOCKER_API__APP);
    Orlop__ExecRequest exec = ORLOP__EXEC_REQUEST__INIT;
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    const void *answer;
    struct err err;
    agent.privileged = true;
    const Orlop__TaskListAnswer *m = run_as(w, w->root, "agent", NULL, agent, 2);
    bool first = str_eq(m->tasks[0]->node, two.taken.name);
    assert_string_equal(m->tasks[first]->node, two.own.name);
    exec.task = m->tasks[first]->task;
    auto_free uint8_t *body = pb_pack(&exec.base, &q.body.len);
    q.body.data = body;
    q.task = m->tasks[!first]->task;
    q.method = ORLOP__METHOD__EXEC;
    struct client *c = members_dial(&two.who);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__FOR_TASK, &q.base, &orlop__empty__descriptor,
                                 &answer, &err),
                     -EPERM);
    assert_non_null(strstr(err.text, "has access outside the app"));
    client_close(c);
}

/* Its tenant has saved up 1,000 requests, the node's containers ten times as many. */
static void test_a_tenants_socket_takes_nothing_of_the_others(void **state) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_flood_closed};
    struct members *w = *state;
    const Orlop__Service reads = with_socket(ORLOP__SERVICE__DOCKER_API__READ);
    struct who mallory = members_join(w, "tenant", "mallory");
    struct client *his = members_dial(&mallory), *c = members_dial(&two.who);
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    struct bus_stream *s;
    int heard;
    two.taken.digest = good;
    two.own.says = says_pulled;
    assert_int_equal(pull_and_run(w, his, two.own.name), 0);
    q.task = run_as(w, his, "noisy", two.taken.name, reads, 1)->tasks[0]->task;
    q.method = ORLOP__METHOD__VERSION;
    assert_int_equal(ask_for(w, c, q.task, q.method), 0);
    for (int round = 0; round < 20 && !flood.refused.code; round++) {
        for (; flood.open < 500; flood.open++)
            assert_int_equal(
                bus_request_pb(client_conn(c), ORLOP__METHOD__FOR_TASK, &q.base, &ops, &heard, &s),
                0);
        while (flood.open) client_run_once(c);
    }
    assert_non_null(strstr(flood.refused.text, "tenant acme exceeded its rate limit"));
    client_close(his);
    client_close(c);
    members_forget(&mallory, false);
}

/* --- shares at the door --- */

static void limit_tenant(struct members *w, uint64_t disk_bytes, uint32_t requests) {
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__RequestId id;
    const void *answer;
    client_request_id(w->root, &id);
    t.name = "acme";
    t.disk_bytes = disk_bytes;
    t.requests = requests;
    q.request = &id;
    q.wanted = &t;
    members_must(w, ORLOP__METHOD__TENANT_SET, &q.base, &orlop__write_answer__descriptor, &answer);
}

static void test_a_tenants_pull_is_held_to_its_disk(void **state) {
    struct members *w = *state;
    struct who tenant = members_join(w, "tenant", "t");
    struct client *c = members_dial(&tenant);
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    const void *answer;
    struct err err;
    limit_tenant(w, 5 << 20, 0);
    two.own.says = says_pulled;
    pull.name = image;
    pull.image_bytes = UINT64_MAX;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_PULL, &pull.base,
                                 &orlop__image_pull_answer__descriptor, &answer, &err),
                     0);
    assert_int_equal(two.own.image_bytes, 5 << 20);
    client_close(c);
    members_forget(&tenant, false);
}

/* Else it would have the scheduler decode without end. */
static void test_a_viewers_request_counts_before_it_is_decoded(void **state) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    static int code;
    struct members *w = *state;
    struct who viewer = members_join(w, "tenant-viewer", "v");
    struct client *c = members_dial(&viewer);
    struct bus_stream *s;
    limit_tenant(w, 0, 1);
    code = -EBADMSG;
    for (int i = 0; i < 200 && code == -EBADMSG; i++) {
        code = 0;
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__TASK_LIST, "\xff", 1, &ops, &code, &s), 0);
        while (!code) client_run_once(c);
    }
    assert_int_equal(code, -EAGAIN);
    client_close(c);
    members_forget(&viewer, false);
}

static void hold(void *, struct bus_stream *s, const uint8_t *, size_t) {
    bus_stream_hold(s);
}

static bool says_it_reads_nothing(struct bus_stream *s, uint32_t method) {
    static const struct bus_stream_ops ops = {.data = hold};
    if (method == ORLOP__METHOD__REGISTRY_LOGIN) bus_stream_accept(s, &ops, NULL);
    return method == ORLOP__METHOD__REGISTRY_LOGIN;
}

/* A request that is relayed, of one of TENANT or else of root: the node has a window of what follows, the scheduler LEN more. */
static void leave_unread(struct members *w, const char *tenant, size_t len, int *code) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ForTenant q = ORLOP__FOR_TENANT__INIT;
    const size_t sizes[] = {BUS_WINDOW, len};
    auto_free uint8_t *input = mem_zalloc(len);
    struct bus_stream *s;
    login.registry = "registry.example";
    auto_free uint8_t *body = pb_pack(&login.base, &q.body.len);
    q.body.data = body;
    q.tenant = tenant;
    q.own = true;
    q.method = ORLOP__METHOD__REGISTRY_LOGIN;
    assert_int_equal(bus_request_pb(client_conn(w->root),
                                    tenant ? ORLOP__METHOD__FOR_TENANT : q.method,
                                    tenant ? &q.base : &login.base, &ops, code, &s),
                     0);
    for (size_t i = 0; i < array_len(sizes); i++) {
        while (!*code && !bus_may_send(s, sizes[i])) client_run_once(w->root);
        assert_int_equal(*code, 0);
        assert_int_equal(bus_send(s, input, sizes[i]), 0);
    }
    (void) inspect(w, two.own.name); /* it has all come */
}

/* As by a follower, a node or the API's worker: both ask by one connection. */
static void test_what_a_tenant_leaves_unread_ends_no_stream_of_another(void **state) {
    enum { EACH = 4 << 20, N = BUS_RELAY_BYTES / EACH };
    static int his[N], other;
    struct members *w = *state;
    struct who mallory = members_join(w, "tenant", "mallory");
    bool ended = false;
    two.own.says = says_it_reads_nothing;
    for (size_t i = 0; i < N; i++) leave_unread(w, "acme", EACH - 8, &his[i]);
    leave_unread(w, NULL, EACH, &other);
    for (size_t i = 0; i < N; i++) ended |= his[i] == -EBUSY;
    assert_int_equal(other, 0);
    assert_true(ended);
    members_forget(&mallory, false);
}

static void test_taken_node_piles_up_no_sessions(void **state) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    static int code;
    struct members *w = *state;
    struct who node = members_join(w, "node", "aaa");
    struct client *c = members_dial(&node);
    struct bus_stream *s;
    code = 0;
    for (int i = 0; i < 20; i++)
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__SESSION, NULL, 0, &ops, &code, &s), 0);
    for (int64_t left = MEMBERS_PATIENCE_MS; !code && left > 0; left -= 10)
        (void) client_wait(c, 10);
    assert_int_equal(code, -EBUSY);
    client_close(c);
    members_forget(&node, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_taken_node_has_no_address_of_another),
        TWO(test_taken_node_has_no_key_or_hostname_of_another),
        TWO(test_taken_node_proves_no_address_by_saying_so),
        TWO(test_taken_node_has_the_sockets_of_its_own_containers),
        TWO(test_taken_node_draws_nothing_that_may_do_everything),
        TEST(test_a_demoted_machine_is_no_administrator_by_a_socket),
        TWO(test_taken_node_enters_no_replica_that_leads_to_another_node),
        TWO(test_a_tenants_socket_takes_nothing_of_the_others),
        TWO(test_a_tenants_pull_is_held_to_its_disk),
        TWO(test_what_a_tenant_leaves_unread_ends_no_stream_of_another),
        TEST(test_a_viewers_request_counts_before_it_is_decoded),
        TEST(test_taken_node_piles_up_no_sessions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
