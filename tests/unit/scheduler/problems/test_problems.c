// SPDX-License-Identifier: Apache-2.0
/* Which problems are derived, when they open and resolve, and how the journal replicates them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scenario_int.h"
#include "scheduler/api/problem_list.h"
#include "scheduler/core/command_hint.h"
#include "scheduler/features/audit/audit_target.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/tables.h"

static struct scenario sc;
static struct buf trace, found;
static struct agents agents;
static struct agent n1;
static struct problem_table live;
static struct journal leader, follower;

static void observe(void *events, const struct change *c) {
    events_note(events, c);
}

static void notify(void *events, const Orlop__Problem *m, bool open) {
    events_problem(events, m, open, sc.now_ms);
}

static int setup(void **) {
    buf_init(&trace, 1 << 20);
    buf_init(&found, 1 << 20);
    sc = (struct scenario){.out = &trace, .acks = true, .now_ms = 1000000};
    state_init(&sc.s);
    manifest_text_init(&sc.manifest);
    sc.s.inc = 1;
    sc.s.rules = STATE_VERSION_NEWEST;
    scenario__lines(&sc, "$ node n1 memory=1024");
    n1 = (struct agent){0};
    if (map_set(&agents.by_node, "n1", &n1) < 0) return -1;
    leader = (struct journal){.origin = 1};
    follower = (struct journal){.origin = 3};
    if (events_new(&leader.events) < 0 || events_new(&follower.events) < 0) return -1;
    live = (struct problem_table){.notify = notify, .ctx = leader.events};
    return 0;
}

static int teardown(void **) {
    map_fini(&agents.by_node);
    map_fini(&n1.crowded);
    map_fini(&n1.ipv4_only);
    problem_table_clear(&live);
    problem_table_clear(&leader.logged);
    problem_table_clear(&follower.logged);
    audit_log_clear(&leader.audit);
    audit_log_clear(&follower.audit);
    events_free(leader.events);
    events_free(follower.events);
    scenario__fini(&sc);
    buf_fini(&trace);
    buf_fini(&found);
    return 0;
}

/* --- derivation: "SUBJECT:CODE", with "?" if it counts only after a delay ---------------------- */

static void collect(void *, const Orlop__Problem *m, int64_t delay_ms) {
    assert_true(*m->text && *m->remedy && m->since_unix_ms > 0);
    assert_false(strstr(m->remedy, "NODE") || strstr(m->remedy, "APP") ||
                 strstr(m->remedy, "SERVICE"));
    buf_printf(&found, "%s%s%s:%s%s", found.len ? " " : "", m->node, m->service, m->code,
               delay_ms ? "?" : "");
}

static struct problem_sink collector(void) {
    buf_reset(&found);
    return (struct problem_sink){.add = collect, .now_ms = sc.now_ms};
}

/* The problems of app "a" after the scenario's COMMANDS. */
static const char *after(const char *commands) {
    scenario__lines(&sc, commands);
    struct describe d = {
        .s = &sc.s, .agents = &agents, .acked_idx = UINT64_MAX, .now_ms = sc.now_ms};
    const struct app_facts facts = problem_list_app_callbacks(&d);
    const struct problem_sink to = collector();
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    assert_int_equal(problems_derive_app(&to, state_app(&sc.s, "a"), &facts), 0);
    arena_fini(&d.arena);
    return buf_str(&found);
}

static const char *of_node(struct node_facts facts) {
    const struct problem_sink to = collector();
    problems_derive_node(&to, state_node(&sc.s, "n1"), &facts);
    return buf_str(&found);
}

static const char *of_disk(uint64_t free_mib, uint64_t free_inodes) {
    return of_node(
        (struct node_facts){.disk = {10000ULL << 20, free_mib << 20, 100000, free_inodes}});
}

#define START "$ apply a\n$ settle\n$ obey\n$ settle\n"

static void test_nodes(void **) {
    const int64_t day_s = 86400;
    assert_string_equal(of_node((struct node_facts){0}), "");
    assert_string_equal(of_disk(5000, 90000), "");
    assert_string_equal(of_disk(500, 0), "n1:node.disk_low n1:node.inodes_full");
    assert_string_equal(of_disk(1, 5000), "n1:node.disk_full n1:node.inodes_low");
    assert_string_equal(of_node((struct node_facts){.disk_read_only = true}),
                        "n1:node.disk_read_only");
    assert_string_equal(of_node((struct node_facts){.volumes_disk_read_only = true}),
                        "n1:volume.disk_read_only");
    assert_string_equal(of_node((struct node_facts){.volumes_disk_stalled_ms = 19999}), "");
    assert_string_equal(of_node((struct node_facts){.volumes_disk_stalled_ms = 20000}),
                        "n1:volume.disk_stalled");
    assert_string_equal(of_node((struct node_facts){.clock_skew_ms = PROBLEM_SKEW_MS - 1}), "");
    assert_string_equal(of_node((struct node_facts){.clock_skew_ms = INT64_MIN}),
                        "n1:node.clock_skew?");
    assert_string_equal(of_node((struct node_facts){.cert_until_s = 31 * day_s}), "");
    assert_string_equal(of_node((struct node_facts){.cert_until_s = 29 * day_s}),
                        "n1:node.certificate_expiring?");
    scenario__lines(&sc, "$ down n1");
    assert_string_equal(of_node((struct node_facts){0}), "n1:node.down");
}

static void test_ready_replica_with_a_fault(void **) {
    assert_string_equal(after("$ network default\n$ service web net=default port=80:80\n" START),
                        "");
    assert_string_equal(after("$ say a-web-1 running attempt=2 silent=80"), "");
    assert_string_equal(after("$ time +11000"), "web:service.port_closed?");
    assert_string_equal(after("$ say a-web-1 running attempt=3 reason=logs"),
                        "web:service.impaired?");
    assert_string_equal(after("$ say a-web-1 running attempt=4"), "");
}

#define PUBLISHED "$ network default\n$ service web net=default port=8080:80\n" START

static void test_ipv4_only_listener(void **) {
    assert_string_equal(after(PUBLISHED), "");
    const char *task = scenario__task(&sc, "a-web-1")->id;
    assert_int_equal(map_set(&n1.ipv4_only, task, (void *) 81), 0);
    assert_string_equal(after(""), "");
    assert_int_equal(map_set(&n1.ipv4_only, task, (void *) 80), 0);
    assert_string_equal(after(""), "web:service.port_closed?");
    assert_string_equal(after("$ stop a\n$ settle\n$ obey"), "");
}

static const char *with_host_subnet(uint32_t subnet, uint32_t prefix_len) {
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__Reach lan = ORLOP__REACH__INIT;
    lan.subnet = subnet;
    lan.prefix_len = prefix_len;
    inventory.reaches = (Orlop__Reach *[]){&lan};
    inventory.n_reaches = 1;
    assert_int_equal(state__set_node_inventory(state_node(&sc.s, "n1"), &inventory), 0);
    return after("");
}

static void test_subnet_conflict(void **) {
    assert_string_equal(after(PUBLISHED), "");
    const uint32_t subnet = scenario__task(&sc, "a-web-1")->addresses[0].address & ~0xffU;
    assert_string_equal(with_host_subnet(subnet ^ 0x10000, 24), ""); /* elsewhere in the pool */
    assert_string_equal(with_host_subnet(0x0a000000, 8), "");
    assert_string_equal(with_host_subnet(subnet, 24), "web:service.impaired?");
    assert_string_equal(after("$ stop a\n$ settle\n$ obey"), "");
}

static void test_connection_limit(void **) {
    assert_string_equal(after(PUBLISHED), "");
    struct app *a = state_app(&sc.s, "a");
    a->owner = tenant_of("acme@a");
    assert_int_equal(map_set(&n1.crowded, "other", &n1), 0);
    assert_string_equal(after(""), "");
    assert_int_equal(map_set(&n1.crowded, "acme", &n1), 0);
    assert_string_equal(after(""), "web:service.impaired");
    n1.heard_ms += 120000;
    assert_string_equal(after(""), "");
    a->owner = tenant_of("a");
}

static void test_tenant_hints(void **) {
    static const char hint[] = "`orlop up`, `orlop node ls`, `orlop ps`";
    char text[100];
    command_hint_adapt(hint, (struct hint_target){.tenant = "", .git_app = ""}, text, sizeof text);
    assert_string_equal(text, hint);
    command_hint_adapt(hint, (struct hint_target){.tenant = "t", .git_app = ""}, text, sizeof text);
    assert_string_equal(text, "`orlop --tenant t up`, `orlop node ls`, `orlop --tenant t ps`");
    command_hint_adapt(hint, (struct hint_target){.tenant = "t", .git_app = ""}, text, 10);
    assert_string_equal(text, "`orlop --");
}

static void test_hints_for_a_git_app(void **) {
    const struct hint_target shop = {.tenant = "", .git_app = "shop"};
    const struct hint_target rolled_back = {
        .tenant = "", .git_app = "shop", .is_rolled_back = true};
    const struct hint_target promoted = {.tenant = "", .git_app = "shop", .is_promoted = true};
    char text[100];
    command_hint_adapt("`orlop up`, not `orlop up --no-start`", shop, text, sizeof text);
    assert_string_equal(
        text, "`git push` or `orlop source sync --redeploy shop`, not `orlop up --no-start`");
    command_hint_adapt("`orlop up`, `orlop up`", shop, text, 10);
    assert_string_equal(text, "`git push");
    command_hint_adapt("run `orlop up`", rolled_back, text, sizeof text);
    assert_string_equal(text, "run `git push`");
    command_hint_adapt("`orlop up`.", promoted, text, sizeof text);
    assert_string_equal(text, "`orlop promote FROM shop` or `orlop source sync --redeploy shop`.");
}

static void test_availability(void **) {
    assert_string_equal(after("$ service web replicas=2\n$ apply a\n$ settle"),
                        "web:service.unavailable?");
    assert_string_equal(after("$ obey"), "");
    assert_string_equal(after("$ say a-web-1 preparing attempt=4 failures=3"),
                        "web:service.crash_loop web:service.degraded");
    assert_string_equal(after("$ say a-web-1 running attempt=4 failures=3\n$ time +11000"), "");
    assert_string_equal(after("$ time +600000\n$ say a-web-1 running attempt=6 failures=1 late=2"),
                        "");
    assert_string_equal(after("$ say a-web-1 running attempt=7 failures=1 late=3\n$ time +30000"),
                        "web:service.crash_loop");
    assert_string_equal(after("$ time +600000"), "");
    assert_string_equal(after("$ down n1"), "web:service.unavailable");
    assert_string_equal(after("$ stop a"), "");
}

static void test_late_snapshots_and_copies(void **) {
    char hourly[] = "@hourly", n2[] = "n2";
    const char *copies[] = {n2};
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    policy.schedule = hourly;
    policy.keep_count = 1;
    policy.copies = copies;
    policy.n_copies = 1;
    scenario__lines(&sc, "$ service db");
    sc.manifest.services[0]->snapshot = &policy;
    assert_string_equal(after(START), "db:snapshot.copy_failed");
    assert_string_equal(after("$ node n2"), "");
    assert_string_equal(after("$ snapshot s1 a"), "db:snapshot.copy_overdue?");
    assert_string_equal(after("$ copy s1 n2"), "");
    assert_string_equal(after("$ time +7200000"), "db:snapshot.overdue?");
}

static void test_no_capacity(void **) {
    assert_string_equal(after("$ service web replicas=2 memory=600\n" START),
                        "web:service.unschedulable web:service.degraded");
    assert_string_equal(after("$ scale a web=1"), "");
}

static void test_route_without_proxy(void **) {
    assert_string_equal(after("$ network default\n$ service web net=default route=a.test\n" START),
                        "web:route.unavailable");
}

static void test_jobs(void **) {
    assert_string_equal(after("$ service j schedule=@yearly timeout=5000\n" START "$ tick"), "");
    assert_string_equal(after("$ job a j\n$ settle\n$ say a-j-run-1 failed exit=3 gone"),
                        "j:job.failed");
    assert_string_equal(after("$ job a j\n$ settle\n$ say a-j-run-2 running"), "j:job.failed");
    assert_string_equal(after("$ say a-j-run-2 complete exit=0 gone"), "");
    assert_string_equal(after("$ job a j\n$ settle\n$ say a-j-run-3 running\n$ time +6000\n$ tick"),
                        "j:job.timed_out");
}

static void test_failed_rollout(void **) {
    assert_string_equal(after("$ service web\n" START), "");
    assert_string_equal(after("$ service web image=v2\n$ apply a\n$ settle"), "");
    assert_string_equal(after("$ say a-web-1 failed exit=1 gone\n$ settle"), "web:rollout.failed");
    assert_string_equal(after("$ service web\n" START), "");
}

static void test_stopped_service_blocks_its_release(void **) {
    assert_string_equal(after("$ service web\n" START), "");
    assert_string_equal(after("$ service web image=v2\n$ apply a\n$ stop a web\n$ rest"),
                        "web:rollout.blocked?");
    assert_string_equal(after("$ start a web\n$ rest"), "");
}

static void store_remedy(void *ctx, const Orlop__Problem *m, int64_t) {
    buf_puts(ctx, m->remedy);
}

static void test_remedy_keeps_the_paths_of_users(void **) {
    const struct problem_sink to = {.add = store_remedy, .ctx = &found};
    const struct finding f = {
        .kind = PROBLEM_DATA_DIVERGED, .node = "n1", .app = "a", .remedy = "see /srv/APP/NODE"};
    problem_report(&to, f, "text");
    assert_string_equal(buf_str(&found), f.remedy);
}

#define WITH_STORE "$ network n name=shared\n$ service web\n$ service store net=n\n"
#define WITHOUT_STORE "$ service web image=v2\n$ apply a\n"
#define OTHER_APP_JOINS "$ network n name=shared external\n$ service proxy net=n\n$ apply b\n"

static void test_failed_removals_are_a_problem_until_retried(void **) {
    assert_string_equal(after(WITH_STORE START), "");
    assert_string_equal(after(WITHOUT_STORE OTHER_APP_JOINS "$ rest"), "web:rollout.blocked");
    assert_non_null(state_service(&sc.s, "a", "store"));
    assert_string_equal(after("$ remove b\n$ rest"), "");
    assert_null(state_service(&sc.s, "a", "store"));
}

static void test_failed_migration_rejects_its_release(void **) {
    assert_string_equal(after("$ service web\n" START), "");
    assert_string_equal(after("$ service migrate\n$ service web image=v2 "
                              "needs=migrate:completed\n$ apply a\n$ settle\n"
                              "$ say a-migrate-1 failed exit=1 gone\n$ settle"),
                        "migrate:rollout.failed");
}

/* --- events ---------------------------------------------------------------------------------- */

static const char *events_of(const struct journal *j) {
    Orlop__Event e;
    buf_reset(&found);
    for (uint64_t at = 0; events_get(j->events, &at, &e); at++) {
        buf_printf(&found, "%s%s%s%s", found.len ? " " : "", e.kind, *e.code ? ":" : "", e.code);
        if (e.exited) buf_printf(&found, ":%d", e.exit_code);
    }
    return buf_str(&found);
}

static void restart_after(int exit_code, const char *how) {
    const struct task *t = scenario__task(&sc, "a-web-1");
    Orlop__EntryTaskStatus e = ORLOP__ENTRY_TASK_STATUS__INIT;
    Orlop__TaskStatus st, *list = &st;
    task_export_status(t, &st);
    st.task = t->id;
    st.attempt++;
    st.last_exit_known = true;
    st.last_exit_code = exit_code;
    st.last_end = how;
    e.node = t->node->name;
    e.tasks = &list;
    e.n_tasks = 1;
    scenario__apply_one(&sc, ORLOP__ENTRY__WHAT_TASK_STATUS, &e);
}

static void test_crash_under_a_restart_policy(void **) {
    assert_string_equal(after("$ service web restart=always\n" START), "");
    state_observe(&sc.s, observe, leader.events);
    restart_after(0, "exited with code 0");
    restart_after(137, "out of memory: its limit was reached and the kernel killed it");
    assert_string_equal(events_of(&leader), "task.restarted:0 task.failed:137 task.restarted:137");
    assert_string_equal(after("$ time +1000"), "web:service.oom_killed");
    assert_string_equal(after("$ time +600000"), "");
    restart_after(1,
                  "exited with code 1 after the kernel killed one of its processes: out of memory");
    assert_string_equal(after("$ time +1000"), "web:service.oom_killed");
    restart_after(1,
                  "exited with code 1 after the kernel had killed a process of it: out of memory");
    assert_string_equal(after("$ time +1000"), "web:service.oom_killed"); /* from a 0.3.0 node */
    restart_after(128, "out of memory"); /* an allocation has failed during the start */
    assert_string_equal(after("$ time +1000"), "");
}

static void track(void *ctx, const Orlop__Problem *m, int64_t delay_ms) {
    assert_int_equal(problem_table_add(ctx, m, delay_ms, sc.now_ms), 0);
}

/* One pass at NOW_MS that finds N nodes down. */
static void pass(int64_t now_ms, unsigned n, int64_t delay_ms) {
    const struct problem_sink to = {track, &live, now_ms};
    char name[16];
    sc.now_ms = now_ms;
    for (unsigned i = 0; i < n; i++) {
        snprintf(name, sizeof name, "n%u", i);
        problem_report(
            &to, (struct finding){.kind = PROBLEM_NODE_DOWN, .node = name, .delay_ms = delay_ms},
            "down");
    }
    problem_table_end_pass(&live, "", now_ms);
}

static int64_t start_of_first(const struct problem_table *t) {
    const struct problem *p = problem_table_next(t, &(struct problem_cursor){0});
    return p ? p->m.since_unix_ms : 0;
}

static void test_delay_and_flapping(void **) {
    pass(1000, 1, 2000);
    pass(2000, 0, 0);
    pass(3000, 1, 2000);
    assert_string_equal(events_of(&leader), "");
    pass(5000, 1, 2000);
    pass(6000, 0, 0);
    pass(7000, 1, 9000);
    assert_string_equal(events_of(&leader), "problem.opened:node.down");
    assert_int_equal(start_of_first(&live), 3000);
    pass(7000 + PROBLEM_RESOLVE_MS, 0, 0);
    assert_string_equal(events_of(&leader), "problem.opened:node.down problem.resolved:node.down");
    assert_int_equal(map_len(&live.scopes), 0);
}

/* Returns the number of log entries. */
static unsigned replicate(void) {
    for (unsigned n = 0;; n++) {
        ProtobufCBinaryData entry = {0};
        assert_int_equal(journal_pack_entry(&leader, &live, &entry), 0);
        if (!entry.len) return n;
        assert_int_equal(journal_apply(&leader, entry, sc.now_ms), 0);
        assert_int_equal(journal_apply(&follower, entry, sc.now_ms), 0);
        mem_free(entry.data);
    }
}

static void test_journal_writes_only_changes(void **) {
    ProtobufCBinaryData lost = {0};
    assert_int_equal(replicate(), 0);
    pass(1000, JOURNAL_ENTRY_MAX + 1, 0);
    assert_int_equal(journal_pack_entry(&leader, &live, &lost), 0);
    mem_free(lost.data);
    assert_int_equal(replicate(), 2);
    assert_int_equal(events_next(leader.events), JOURNAL_ENTRY_MAX + 1);
    assert_int_equal(events_next(follower.events), JOURNAL_ENTRY_MAX + 1);
    pass(2000, JOURNAL_ENTRY_MAX + 1, 0);
    assert_int_equal(replicate(), 0);
    assert_int_equal(start_of_first(&follower.logged), 1000);
    pass(9000, 0, 0);
    assert_int_equal(replicate(), 2);
    assert_int_equal(map_len(&follower.logged.scopes), 0);
}

static void test_snapshot_has_each_event_once(void **) {
    ProtobufCBinaryData snapshot = {0};
    pass(1000, 1, 0);
    assert_int_equal(replicate(), 1);
    events_note(leader.events, &(struct change){.kind = CHANGE_LEADER, .idx = 7});
    events_note(leader.events, &(struct change){.kind = CHANGE_SNAP_FAILED, .text = "cut \xc3"});
    assert_int_equal(journal_pack_snapshot(&leader, &snapshot), 0);
    assert_int_equal(journal_restore(&follower, snapshot), 0);
    assert_int_equal(replicate(), 1);
    snapshot.len--;
    assert_int_equal(journal_apply(&follower, snapshot, sc.now_ms), 0); /* malformed: ignored */
    mem_free(snapshot.data);
    assert_string_equal(events_of(&follower),
                        "problem.opened:node.down scheduler.leader snapshot.failed");
    assert_int_equal(start_of_first(&follower.logged), 1000);
}

static void test_no_event_stays_in_the_future(void **) {
    Orlop__Event e;
    pass(9000, 1, 0);
    sc.now_ms = 2000;
    assert_int_equal(replicate(), 1);
    events_note(leader.events,
                &(struct change){.kind = CHANGE_CLOCK_SET, .idx = 7, .time_ms = 2000});
    assert_true(events_get(leader.events, &(uint64_t){0}, &e) && e.time_unix_ms == 2000);
    assert_true(events_get(follower.events, &(uint64_t){0}, &e) && e.time_unix_ms == 2000);
}

static void record(const char *role, const char *tenant, int64_t ms) {
    Orlop__AuditRecord m = ORLOP__AUDIT_RECORD__INIT;
    m.role = role;
    m.tenant = tenant;
    m.time_unix_ms = ms;
    assert_int_equal(audit_log_add(&leader.audit, &m), 0);
}

static void test_a_tenant_cannot_evict_the_audit_records_of_others(void **) {
    ProtobufCBinaryData snapshot = {0};
    struct arena a;
    record("admin", "acme", 1);
    record("tenant", "globex", 2);
    for (int i = 0; i < AUDIT_RECORDS_MAX; i++)
        record(i % 2 ? "tenant" : "container", "acme", 100 + i);
    assert_int_equal(journal_pack_snapshot(&leader, &snapshot), 0);
    for (int i = 0; i < 2; i++) assert_int_equal(journal_restore(&follower, snapshot), 0);
    mem_free(snapshot.data);
    arena_init(&a, AUDIT_LIST_BYTES);
    Orlop__AuditRecord **v = audit_log_list(&follower.audit, &a);
    assert_int_equal(follower.audit.n, AUDIT_RECORDS_MAX);
    assert_int_equal(v[0]->time_unix_ms, 1);
    assert_string_equal(v[1]->tenant, "globex");
    assert_int_equal(v[2]->time_unix_ms, 102);
    arena_fini(&a);
}

static void record_user(const char *user, const char *role, const char *target) {
    Orlop__AuditRecord m = ORLOP__AUDIT_RECORD__INIT;
    m.user = user;
    m.role = role;
    m.target = target;
    assert_int_equal(audit_log_add(&leader.audit, &m), 0);
}

static void test_audit_records_share_only_equal_fields(void **) {
    SCOPED_ARENA(a, AUDIT_LIST_BYTES);
    record_user("ab", "c", "first");
    record_user("ab", "c", "second");
    record_user("a", "bc", "second");

    Orlop__AuditRecord **v = audit_log_list(&leader.audit, &a);
    assert_int_equal(map_len(&leader.audit.templates), 2);
    assert_string_equal(v[0]->target, "first");
    assert_string_equal(v[1]->target, "second");
    assert_string_equal(v[1]->user, "ab");
    assert_string_equal(v[2]->user, "a");
}

static void test_audit_records_expire_after_30_days_but_the_newest_stay(void **) {
    const int64_t minute_ms = 60000, minutes = 40 * 24 * 60;
    ProtobufCBinaryData snapshot = {0};
    for (int64_t i = 1; i <= minutes; i++) record("admin", "", i * minute_ms);
    assert_int_equal(leader.audit.n, AUDIT_DAYS * 24 * 60 + 1);
    assert_int_equal(leader.audit.dropped_ms, (minutes - 1) * minute_ms - AUDIT_RETENTION_MS);
    assert_int_equal(audit_log_count_since(&leader.audit, (minutes - 9) * minute_ms), 10);

    /* A record from a wrong clock evicts no more than two. */
    record("admin", "", 100 * AUDIT_RETENTION_MS);
    assert_int_equal(leader.audit.n, AUDIT_DAYS * 24 * 60);
    assert_int_equal(journal_pack_snapshot(&leader, &snapshot), 0);
    assert_int_equal(journal_restore(&follower, snapshot), 0);
    mem_free(snapshot.data);
    assert_int_equal(follower.audit.n, leader.audit.n);
    assert_int_equal(follower.audit.dropped_ms, leader.audit.dropped_ms);

    for (int64_t i = 1; i <= minutes; i++) record("admin", "", (100 + i) * AUDIT_RETENTION_MS);
    assert_int_equal(leader.audit.n, AUDIT_RECORDS_MIN);
}

static void test_an_audit_target_is_bounded_and_cannot_be_forged(void **) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    char text[AUDIT_TARGET_MAX], name[1000] = "a verb=x\n\xff";
    const char *names[] = {name, name, name, name};
    q.app = (char[]){"acme@shop"};
    q.verb = ORLOP__LIFE_VERB__LIFE_STOP;
    q.names = names;
    q.n_names = 1;
    audit_target(&sc.s, "acme", &q.base, text);
    assert_string_equal(text, "app=shop verb=stop names=a?verb=x??");
    memset(name, 'x', sizeof name - 1);
    q.n_names = array_len(names);
    audit_target(&sc.s, "acme", &q.base, text);
    assert_true(strlen(text) == AUDIT_TARGET_MAX - 1 && str_ends(text, "..."));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_tenant_cannot_evict_the_audit_records_of_others),
        TEST(test_audit_records_share_only_equal_fields),
        TEST(test_audit_records_expire_after_30_days_but_the_newest_stay),
        TEST(test_an_audit_target_is_bounded_and_cannot_be_forged),
        TEST(test_nodes),
        TEST(test_availability),
        TEST(test_ready_replica_with_a_fault),
        TEST(test_ipv4_only_listener),
        TEST(test_subnet_conflict),
        TEST(test_connection_limit),
        TEST(test_tenant_hints),
        TEST(test_hints_for_a_git_app),
        TEST(test_late_snapshots_and_copies),
        TEST(test_no_capacity),
        TEST(test_route_without_proxy),
        TEST(test_jobs),
        TEST(test_failed_rollout),
        TEST(test_stopped_service_blocks_its_release),
        TEST(test_remedy_keeps_the_paths_of_users),
        TEST(test_failed_removals_are_a_problem_until_retried),
        TEST(test_failed_migration_rejects_its_release),
        TEST(test_crash_under_a_restart_policy),
        TEST(test_delay_and_flapping),
        TEST(test_journal_writes_only_changes),
        TEST(test_snapshot_has_each_event_once),
        TEST(test_no_event_stays_in_the_future),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
