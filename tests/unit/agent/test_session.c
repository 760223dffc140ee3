// SPDX-License-Identifier: Apache-2.0
/* An agent's side of three schedulers, over TLS on loopback: Hello to all, the newest Welcome counts, a change
 * of leader needs no connection. View and firewall are stand-ins; no task runs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/firewall.h"
#include "agent/network/view.h"
#include "agent/session/schedulers.h"
#include "agent/session/session.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/members.h"
#include "tests/lib/authority.h"

enum { SCHEDULERS = 3, LOUD = 600 };

struct scheduler {
    struct identity *identity;
    struct bus *bus;
    struct bus_listener *listener;
    struct bus_stream *session; /* the newest */
    unsigned hellos, reports, beats, downs, renewals;
    uint64_t reported; /* session number of the last report */
    size_t batches, statuses, first_batch;
    bool standby;     /* in the last Hello */
    bool quiet_first; /* the first batch has ended with the two behind the LOUD ones */
    char name[16], address[32];
};

static struct world {
    uv_loop_t loop;
    char dir[64];
    struct authority ca;
    struct scheduler s[SCHEDULERS];
    struct core core;
    struct bus *bus;
    struct asession *session;
    struct bus_conn *first; /* to s[0] */
    struct schedulers *schedulers;
    unsigned leases;
    uv_sem_t kernel; /* it answers about routes */
    atomic_bool slow, moved;
} w;

/* --- stand-ins for parts of the agent -------------------------------------------------------- */

uint64_t aview_applied_idx(const struct aview *) {
    return astore_info(w.core.store)->idx;
}

size_t aview_taken_ports(const struct aview *, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]) {
    (void) ret;
    return 0;
}

size_t aview_crowded(struct aview *, const char *ret[static NET_CROWDED_MAX]) {
    (void) ret;
    return 0;
}

void aview_report(struct aview *, Orlop__Heartbeat *) {
}

void aview_changed(struct aview *) {
}

void afirewall_status(struct afirewall *, Orlop__Firewall *ret) {
    orlop__firewall__init(ret);
}

int __wrap_host_subnets_scan(struct host_subnets *ret, struct err *err);
int __wrap_host_subnets_scan(struct host_subnets *ret, struct err *err) {
    (void) err;
    if (atomic_exchange(&w.slow, false)) uv_sem_wait(&w.kernel);
    *ret = (struct host_subnets){0};
    if (w.moved) host_subnets_add(ret, 0x0a010000, 16, "eth0");
    return 0;
}

static void perform(void *, const struct rec_action *) {
}

static void settled(void *) {
    asession_open_due_streams(w.session);
}

static const struct core_ops core_ops = {.perform = perform, .settled = settled};

static void on_members(void *, const Orlop__Members *m) {
    schedulers_set_members(w.schedulers, m);
}

static void on_answered(void *, int64_t, bool lease) {
    w.leases += lease;
}

static const struct asession_ops session_ops = {.members = on_members, .answered = on_answered};

static void conn_up(void *, struct bus_conn *c) {
    if (str_eq(bus_conn_peer(c).name, w.s[0].name)) w.first = c;
    asession_conn_up(w.session, c);
}

static void conn_down(void *, struct bus_conn *c) {
    if (w.session) asession_conn_down(w.session, c);
}

static void conn_request(void *, struct bus_stream *s, uint32_t, const uint8_t *, size_t) {
    bus_fail(s, ENOSYS, "not here");
}

static const struct schedulers_ops schedulers_ops = {
    .up = conn_up, .down = conn_down, .request = conn_request};

/* --- the schedulers -------------------------------------------------------------------------- */

static void on_up(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct scheduler *s = ctx;
    struct arena a;
    arena_init(&a, 8 << 20);
    const Orlop__AgentUp *m = arena_unpack(&a, &orlop__agent_up__descriptor, body, len);
    if (m && m->what_case == ORLOP__AGENT_UP__WHAT_HELLO) {
        s->hellos++;
        s->standby = m->hello->inventory->standby;
    }
    if (m && m->what_case == ORLOP__AGENT_UP__WHAT_HEARTBEAT) s->beats++;
    if (m && m->what_case == ORLOP__AGENT_UP__WHAT_REPORT) {
        s->reports++;
        s->reported = m->session;
    }
    if (m && m->what_case == ORLOP__AGENT_UP__WHAT_STATUS) {
        const Orlop__StatusBatch *b = m->status;
        s->statuses += b->n_tasks;
        if (!s->batches++) {
            s->first_batch = b->n_tasks;
            s->quiet_first = b->n_tasks > 1 && atoi(b->tasks[b->n_tasks - 2]->task) == LOUD;
        }
    }
    arena_fini(&a);
}

static void on_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct scheduler *s = ctx;
    (void) err;
    if (s->session == stream) s->session = NULL;
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *stream, uint32_t method,
                       const uint8_t *, size_t) {
    static const struct bus_stream_ops ops = {.data = on_up, .closed = on_closed};
    struct scheduler *s = ctx;
    s->renewals += method == ORLOP__METHOD__RENEW;
    if (method != ORLOP__METHOD__SESSION) {
        bus_fail(stream, ENOSYS, "not here");
        return;
    }
    s->session = stream;
    bus_stream_accept(stream, &ops, s);
}

static void on_down(void *ctx, struct bus_conn *, const struct err *) {
    struct scheduler *s = ctx;
    s->downs++;
}

static const struct bus_conn_ops scheduler_ops = {.request = on_request, .down = on_down};

static void send_down(const struct scheduler *s, Orlop__AgentDown *m) {
    assert_non_null(s->session);
    assert_int_equal(bus_send_pb(s->session, &m->base), 0);
}

static void welcome(const struct scheduler *s, uint64_t inc, uint64_t number) {
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    Orlop__Welcome h = ORLOP__WELCOME__INIT;
    m.inc = h.inc = inc;
    m.session = h.session = number;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_WELCOME;
    m.welcome = &h;
    send_down(s, &m);
}

static void answer(const struct scheduler *s, uint64_t number, uint64_t n) {
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    Orlop__HeartbeatAnswer h = ORLOP__HEARTBEAT_ANSWER__INIT;
    m.inc = 1;
    m.session = number;
    h.n = n;
    h.fence = true;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_ANSWER;
    m.answer = &h;
    send_down(s, &m);
}

/* A set without a task. */
static void send_set(const struct scheduler *s, uint64_t number) {
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    Orlop__Wanted set = ORLOP__WANTED__INIT;
    Orlop__Version to = ORLOP__VERSION__INIT;
    m.inc = to.inc = 1;
    m.session = number;
    to.idx = 7;
    set.full = true;
    set.to = &to;
    set.store.data = (uint8_t *) (uintptr_t) astore_info(w.core.store)->id;
    set.store.len = ASTORE_ID_BYTES;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_WANTED;
    m.wanted = &set;
    send_down(s, &m);
}

/* From FIRST on. */
static void members(Orlop__Members *m, Orlop__Member *all, Orlop__Member **list, size_t first,
                    uint64_t idx) {
    size_t n = SCHEDULERS - first;
    orlop__members__init(m);
    for (size_t i = 0; i < n; i++) {
        orlop__member__init(&all[i]);
        all[i].id = first + i + 1;
        all[i].node = w.s[first + i].name;
        all[i].address = w.s[first + i].address;
        list[i] = &all[i];
    }
    m->idx = idx;
    m->members = list;
    m->n_members = n;
}

/* All but the first one are left, says S. Done when that one has lost its connection. */
static void remove_first(const struct scheduler *s, uint64_t idx) {
    Orlop__AgentDown down = ORLOP__AGENT_DOWN__INIT;
    Orlop__Members m;
    Orlop__Member all[SCHEDULERS], *list[SCHEDULERS];
    members(&m, all, list, 1, idx);
    down.what_case = ORLOP__AGENT_DOWN__WHAT_MEMBERS;
    down.members = &m;
    send_down(s, &down);
    while (!w.s[0].downs) uv_run(&w.loop, UV_RUN_ONCE);
}

/* --- set up ---------------------------------------------------------------------------------- */

static void start_scheduler(struct scheduler *s, int i) {
    struct err err = {0};
    snprintf(s->name, sizeof s->name, "s%d", i);
    s->identity = authority_issue(&w.ca, ROLE_SCHEDULER, s->name, 0);
    assert_int_equal(bus_new(&w.loop, &s->bus), 0);
    assert_int_equal(bus_set_identity(s->bus, s->identity, &err), 0);
    assert_int_equal(bus_listen(s->bus, "tls://127.0.0.1:0", &scheduler_ops, s, &s->listener, &err),
                     0);
    snprintf(s->address, sizeof s->address, "127.0.0.1:%d", bus_listener_port(s->listener));
}

static void writer_failed(void *, const struct err *err) {
    core_fatal(err->text, err->code);
}

/* What `orlop join` leaves in STATE/cluster. */
static struct identity *join(const char *dir) {
    struct err err = {0};
    struct identity *id;
    char *key;
    auto_free char *request = NULL, *cert = NULL;
    struct cert_grant grant = {.role = ROLE_NODE,
                               .name = "n1",
                               .id = 100,
                               .now_s = clock_unix_ms() / 1000,
                               .days = CERT_DAYS};
    assert_int_equal(cert_new_key(&key, &err), 0);
    assert_int_equal(cert_create_csr(key, &request, &err), 0);
    assert_int_equal(cert_issue(w.ca.cert, w.ca.key, request, &grant, &cert, &err), 0);
    assert_int_equal(identity_save(dir, w.ca.cert, cert, key, &err), 0);
    cert_wipe_and_free_key(key);
    assert_int_equal(identity_load(dir, &id, &err), 0);
    return id;
}

static void start_agent(void) {
    struct err err = {0};
    struct core *c = &w.core;
    char dir[PATHS_FULL_MAX], state[128], run[128];
    snprintf(state, sizeof state, "%s/state", w.dir);
    snprintf(run, sizeof run, "%s/run", w.dir);
    assert_int_equal(paths_init(&c->paths, state, run, &err), 0);
    c->loop = &w.loop;
    snprintf(c->node, sizeof c->node, "n1");
    assert_int_equal(fd_mkdirs(AT_FDCWD, c->paths.state, 0700), 0);
    assert_int_equal(
        astore_open(paths_state(&c->paths, "agent", dir), "boot", "n1", &c->store, &err), 0);
    assert_int_equal(writer_new(c->loop, c->store, writer_failed, NULL, &c->writer), 0);
    core_init(c, &core_ops, NULL);
    assert_int_equal(asession_new(c, NULL, NULL, &session_ops, NULL, &w.session), 0);
    assert_int_equal(bus_new(&w.loop, &w.bus), 0);
    struct identity *id = join(paths_state(&c->paths, "cluster", dir));
    assert_int_equal(schedulers_new(c, w.bus, id, &schedulers_ops, NULL, &w.schedulers, &err), 0);
    core_event(c, &(struct rec_event){.kind = REC_EV_LISTED}); /* the keeper has nothing */
}

static int set_up(void **) {
    struct err err = {0};
    char dir[128];
    memset(&w, 0, sizeof w);
    snprintf(w.dir, sizeof w.dir, "/tmp/orlop-session-XXXXXX");
    assert_non_null(mkdtemp(w.dir));
    uv_loop_init(&w.loop);
    authority_init(&w.ca);
    for (int i = 0; i < SCHEDULERS; i++) start_scheduler(&w.s[i], i + 1);
    Orlop__Members m;
    Orlop__Member all[SCHEDULERS], *list[SCHEDULERS];
    members(&m, all, list, 0, 3);
    snprintf(dir, sizeof dir, "%s/state/cluster", w.dir);
    assert_int_equal(members_save(dir, &m, &err), 0);
    start_agent();
    return 0;
}

static int tear_down(void **) {
    asession_close(w.session);
    w.session = NULL;
    schedulers_close(w.schedulers);
    writer_close(w.core.writer);
    core_close(&w.core);
    bus_close(w.bus, NULL, NULL);
    for (int i = 0; i < SCHEDULERS; i++) bus_close(w.s[i].bus, NULL, NULL);
    uv_run(&w.loop, UV_RUN_DEFAULT);
    schedulers_free(w.schedulers);
    core_fini(&w.core);
    astore_free(w.core.store);
    for (int i = 0; i < SCHEDULERS; i++) identity_free(w.s[i].identity);
    authority_fini(&w.ca);
    assert_int_equal(uv_loop_close(&w.loop), 0);
    return fd_remove_tree(AT_FDCWD, w.dir);
}

/* Turns the loop; the test's time limit ends what never comes. */
#define UNTIL(what)                                                                                \
    while (!(what)) uv_run(&w.loop, UV_RUN_ONCE)

/* --- tests ----------------------------------------------------------------------------------- */

static void test_newest_welcome_is_the_session(void **) {
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    welcome(&w.s[1], 1, 10);
    UNTIL(w.s[1].reports);
    assert_int_equal(w.s[1].reported, 10);
    welcome(&w.s[0], 1, 5); /* it has not heard yet that another leads */
    welcome(&w.s[2], 1, 20);
    UNTIL(w.s[2].reports);
    assert_int_equal(w.s[2].reported, 20);
    assert_int_equal(w.s[0].reports, 0);
    UNTIL(w.s[1].hellos == 2); /* for its next turn */
    assert_int_equal(w.s[1].downs, 0);
}

static void test_lost_leader_gives_the_others_another_turn(void **) {
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    welcome(&w.s[2], 2, 3); /* a newer incarnation, whatever the number */
    UNTIL(w.s[2].reports);
    welcome(&w.s[1], 2, 2);
    remove_first(&w.s[1], 4); /* so the Welcome has been heard */
    bus_fail(w.s[2].session, EAGAIN, "another scheduler leads");
    UNTIL(w.s[1].hellos == 2 && w.s[2].hellos == 2);
    welcome(&w.s[1], 2, 4);
    UNTIL(w.s[1].reports);
    assert_int_equal(w.s[1].reported, 4);
}

static void test_no_lease_before_the_set_is_stored(void **) {
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    welcome(&w.s[1], 1, 10);
    UNTIL(w.s[1].beats);
    answer(&w.s[1], 10, 1);
    remove_first(&w.s[1], 4); /* so the answer has been heard */
    assert_int_equal(w.leases, 0);
    unsigned before = w.s[1].beats;
    send_set(&w.s[1], 10);
    UNTIL(w.s[1].beats > before && astore_info(w.core.store)->idx == 7);
    answer(&w.s[1], 10, w.s[1].beats);
    UNTIL(w.leases);
}

/* A connection that is given up has its stream for a moment longer; another may come up before. */
static void test_a_late_end_of_a_stream_is_its_own(void **) {
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    struct bus_stream *old = w.s[0].session;
    asession_conn_down(w.session, w.first);
    asession_conn_up(w.session, w.first);
    UNTIL(w.s[0].hellos == 2);
    bus_fail(old, EAGAIN, "late");
    welcome(&w.s[1], 1, 5);
    UNTIL(w.s[1].reports); /* so the end has been heard */
    welcome(&w.s[0], 1, 10);
    UNTIL(w.s[0].reports);
    assert_int_equal(w.s[0].reported, 10);
    assert_int_equal(w.s[0].hellos, 2);
}

static void test_members_are_kept_and_followed(void **) {
    struct err err = {0};
    struct arena a;
    const Orlop__Members *stored;
    char dir[128];
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    remove_first(&w.s[2], 9); /* whether it leads or not */
    assert_int_equal(w.s[1].downs + w.s[2].downs, 0);
    snprintf(dir, sizeof dir, "%s/state/cluster", w.dir);
    arena_init(&a, 1 << 20);
    assert_int_equal(members_load(dir, &a, &stored, &err), 0);
    assert_int_equal(stored->idx, 9);
    assert_int_equal(stored->n_members, 2);
    arena_fini(&a);
}

static void test_no_heartbeat_waits_for_the_kernels_routes(void **) {
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos && !w.core.jobs);
    assert_int_equal(uv_sem_init(&w.kernel, 0), 0);
    w.slow = w.moved = true;
    asession_rescan_host_network(w.session);
    welcome(&w.s[1], 1, 10);
    UNTIL(w.s[1].beats);
    assert_int_equal(w.s[1].hellos, 1);
    uv_sem_post(&w.kernel);
    UNTIL(w.s[1].hellos == 2); /* it has another route */
    uv_sem_destroy(&w.kernel);
}

/* A tenant's statuses change as often as it likes, and a node that says too much loses its session. */
static void test_a_tenant_has_a_share_of_what_the_node_says(void **) {
    static char loud[] = "loud@app", quiet[] = "quiet@app", own[] = "app";
    static struct task tasks[LOUD + 2];
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec specs[3] = {{.app = loud, .spec = &service},
                                {.app = quiet, .spec = &service},
                                {.app = own, .spec = &service}};
    const struct astore_task stored[3] = {{.owner = tenant_of(loud), .spec = &specs[0]},
                                          {.owner = tenant_of(quiet), .spec = &specs[1]},
                                          {.spec = &specs[2]}};
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos && !w.core.jobs);
    welcome(&w.s[1], 1, 10);
    UNTIL(w.s[1].reports);
    for (size_t i = 0; i < array_len(tasks); i++) {
        struct task *t = &tasks[i];
        t->st = &stored[i < LOUD ? 0 : 1 + i - LOUD];
        t->deadline_ms = INT64_MAX;
        snprintf(t->id, sizeof t->id, "%zu.1", i);
        memset(t->reason, 'r', sizeof t->reason - 1);
        memset(t->command, 'c', sizeof t->command - 1);
        memset(t->run.last.how, 'h', sizeof t->run.last.how - 1);
        assert_int_equal(map_set(&w.core.rec.tasks, t->id, t), 0);
        asession_queue_task_status(w.session, t);
    }
    UNTIL(w.s[1].statuses >= array_len(tasks)); /* none is lost */
    map_fini(&w.core.rec.tasks);
    assert_int_equal(w.s[1].statuses, array_len(tasks));
    assert_in_range(w.s[1].first_batch, 3, LOUD - 1);
    assert_true(w.s[1].quiet_first);
}

/* Makes the first scheduler the one that the agent polls. Returns how often the others were polled. */
static unsigned renew_with_first(void) {
    static const struct bus_stream_ops no_callbacks = {0};
    struct bus_stream *out;
    UNTIL(w.s[0].hellos && w.s[1].hellos && w.s[2].hellos);
    unsigned before = w.s[0].renewals;
    assert_int_equal(bus_request(bus_stream_conn(w.s[0].session), ORLOP__METHOD__RENEW, NULL, 0,
                                 &no_callbacks, NULL, &out),
                     0);
    welcome(&w.s[0], 1, 10); /* its report shows that the earlier request has arrived */
    UNTIL(w.s[0].reports && w.s[0].renewals > before);
    return w.s[1].renewals + w.s[2].renewals;
}

static void test_renewal_continues_without_a_removed_scheduler(void **) {
    unsigned before = renew_with_first();
    remove_first(&w.s[0], 9);
    UNTIL(w.s[1].renewals + w.s[2].renewals > before);
}

static void test_renewal_continues_without_a_lost_scheduler(void **) {
    unsigned before = renew_with_first();
    bus_listener_close(w.s[0].listener);
    UNTIL(w.s[1].renewals + w.s[2].renewals > before);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_newest_welcome_is_the_session),
        TEST(test_lost_leader_gives_the_others_another_turn),
        TEST(test_no_lease_before_the_set_is_stored),
        TEST(test_a_late_end_of_a_stream_is_its_own),
        TEST(test_no_heartbeat_waits_for_the_kernels_routes),
        TEST(test_members_are_kept_and_followed),
        TEST(test_renewal_continues_without_a_removed_scheduler),
        TEST(test_renewal_continues_without_a_lost_scheduler),
        TEST(test_a_tenant_has_a_share_of_what_the_node_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
