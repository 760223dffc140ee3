// SPDX-License-Identifier: Apache-2.0
/* What goes on in many sessions at once: sets take turns, and heartbeats and leases do not wait for them. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/push.h"
#include "scheduler/session/session.h"
#include "session_rig.h"

enum { MANY = 2 * PUSH_SETS };
static struct bus_stream many[MANY];

/* N nodes that have all there is; from now on each entry is news for them. */
static void begin_sessions(size_t n) {
    char name[32];
    for (size_t i = 0; i < n; i++) {
        snprintf(name, sizeof name, "n%zu", i);
        begin_session_of(&many[i], name);
        sync_is_applied();
    }
    f.news = VIEW_NEWS_OTHERS;
}

static void end_sessions(size_t n) {
    for (size_t i = 0; i < n; i++) close_stream(&many[i]);
}

static void pass_entries(unsigned n) {
    for (unsigned i = 0; i < n; i++) {
        f.sched.state.applied_idx++;
        agents_push(f.agents, false);
    }
}

static void session_send_applied(struct bus_stream *s) {
    Orlop__Applied m = ORLOP__APPLIED__INIT;
    m.idx = ((struct session *) s->ctx)->sent_idx;
    say(s, ORLOP__AGENT_UP__WHAT_APPLIED, &m);
}

static void session_send_heartbeat(struct bus_stream *s) {
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    say(s, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    if (f.confirms) f.confirmed(f.confirmed_ctx, 0);
}

static void test_a_node_dictates_no_command(void **) {
    static const char *const cases[][2] = {
        {"ufw allow PORT/PROTOCOL"},
        {"nft insert rule inet my-table in_1 PROTOCOL dport PORT accept"},
        {"ufw allow PORT/PROTOCOL; true", "see its manual"},
        {"nft insert rule inet t $(true) PROTOCOL dport PORT accept", "see its manual"},
        {"nft insert rule inet", "see its manual"}};
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    Orlop__Firewall wall = ORLOP__FIREWALL__INIT;
    begin_sessions(1);
    h.firewall = &wall;
    wall.name = "ufw";
    for (size_t i = 0; i < array_len(cases); i++) {
        wall.command = cases[i][0];
        say(&many[0], ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
        assert_string_equal(agents_firewall_of(f.agents, "n0")->command,
                            cases[i][cases[i][1] != NULL]);
    }
    end_sessions(1);
}

static unsigned count_sets(void) {
    unsigned n = 0;
    for (size_t i = 0; i < MANY; i++) n += many[i].sets;
    return n;
}

static void test_a_node_gets_no_more_sets_than_it_applies(void **) {
    begin_sessions(1);
    pass_entries(100);
    assert_int_equal(many[0].sets, 1);
    session_send_applied(&many[0]);
    assert_int_equal(agents_acked_idx(f.agents), f.sched.state.applied_idx - 99);
    agents_push(f.agents, false);
    assert_int_equal(many[0].sets, 2);
    assert_int_equal(((struct session *) many[0].ctx)->sent_idx, f.sched.state.applied_idx);
    f.own = state_node(&f.sched.state, "n0");
    pass_entries(100);
    assert_int_equal(many[0].sets, 1 + PUSH_AHEAD);
    f.own = NULL;
    session_send_heartbeat(&many[0]); /* it lives, and cannot apply them */
    pass_entries(100);
    assert_int_equal(many[0].sets, 2 + PUSH_AHEAD);
    end_sessions(1);
}

static void test_nodes_take_turns_and_own_news_is_first(void **) {
    begin_sessions(MANY);
    f.set_bytes = PUSH_SHORT_BYTES + 1;
    f.own = state_node(&f.sched.state, "n127");
    pass_entries(1);
    assert_int_equal(count_sets(), PUSH_SETS);
    assert_int_equal(many[MANY - 1].sets, 1);
    assert_true(timer_active(&f.agents->rounds));
    f.own = NULL;
    for (size_t i = 0; i < MANY; i++) session_send_applied(&many[i]);
    pass_entries(1);
    for (size_t i = 0; i < MANY; i++) assert_int_equal(many[i].sets, 1);
    end_sessions(MANY);
}

static void test_short_sets_go_in_one_turn(void **) {
    begin_sessions(MANY);
    f.set_bytes = PUSH_SHORT_BYTES / 2;
    pass_entries(1);
    assert_int_equal(count_sets(), MANY);
    end_sessions(MANY);
}

static void test_sets_wait_until_those_before_have_left(void **) {
    begin_sessions(MANY);
    f.set_bytes = PUSH_UNSENT_BYTES / 4;
    f.sched.state.applied_idx++;
    assert_true(push_send_due_updates(f.agents, 0, false) &&
                push_send_due_updates(f.agents, 1, false));
    assert_int_equal(count_sets(), 4);
    many[0].conn.queued = 0;
    assert_true(push_send_due_updates(f.agents, 1, false));
    assert_int_equal(count_sets(), 5);
    assert_true(push_send_due_updates(f.agents, 1 + PUSH_UNSENT_MS, false)); /* these do not read */
    assert_int_equal(count_sets(), 9);
    end_sessions(MANY);
}

static void test_a_long_round_waits_a_moment_for_the_planner(void **) {
    begin_sessions(MANY);
    f.set_bytes = PUSH_SHORT_BYTES + 1;
    f.own = state_node(&f.sched.state, "n7");
    f.sched.state.applied_idx++;
    assert_true(push_send_due_updates(f.agents, 1, true) &&
                push_send_due_updates(f.agents, PUSH_PLANS_MS, true));
    assert_true(count_sets() == 1 && many[7].sets == 1);
    assert_true(push_send_due_updates(f.agents, 1 + PUSH_PLANS_MS, true));
    assert_false(push_send_due_updates(f.agents, 1 + PUSH_PLANS_MS, true));
    assert_int_equal(count_sets(), MANY);
    end_sessions(MANY);
}

static void test_an_entry_and_its_plan_share_one_update(void **) {
    begin_sessions(1);
    f.own = state_node(&f.sched.state, "n0");
    f.sched.state.applied_idx++;
    assert_true(push_send_due_updates(f.agents, 1, true));
    f.sched.planning = true;
    assert_true(push_send_due_updates(f.agents, 2, true));
    assert_int_equal(many[0].sets, 0);
    f.sched.planning = false;
    f.sched.state.applied_idx++;
    assert_false(push_send_due_updates(f.agents, 2, true)); /* a second plan does not delay it */
    assert_int_equal(many[0].sets, 1);
    end_sessions(1);
}

static void test_a_slow_commit_does_not_block_updates(void **) {
    begin_sessions(1);
    f.sched.planning = true;
    f.sched.state.applied_idx++;
    assert_true(push_send_due_updates(f.agents, 1, true));
    assert_false(push_send_due_updates(f.agents, 1 + PUSH_COMMIT_MS, true));
    assert_int_equal(many[0].sets, 1);
    end_sessions(1);
}

static void test_the_answer_to_a_heartbeat_overtakes_sets(void **) {
    struct bus_stream *s = &many[0];
    begin_sessions(1);
    f.confirms = s->full = true;
    pass_entries(1);
    for (int i = 0; i < 100; i++) session_send_heartbeat(s);
    s->full = false;
    s->ops->writable(s->ctx, s);
    assert_true(s->answers == 1 && s->sets_at_answer == 0 && s->sets == 1);
    assert_true(s->last_idx < f.sched.state.applied_idx); /* else it would ask for a full set */
    session_send_heartbeat(s);
    assert_int_equal(s->last_idx, f.sched.state.applied_idx);
    end_sessions(1);
}

static void test_a_lease_is_proposed_once_at_a_time(void **) {
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    unsigned *proposed = &f.proposed[ORLOP__ENTRY__WHAT_NODE_UP];
    begin_sessions(2);
    state_node(&f.sched.state, "n0")->up = true;
    *proposed = 0;
    h.leased = f.takes_up = true;
    for (int i = 0; i < 5; i++) say(many, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    assert_int_equal(*proposed, 1);
    f.up(many->ctx, -ENOSPC, 0);
    say(many, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    assert_int_equal(*proposed, 2);
    void *session = many->ctx;
    end_sessions(2);
    f.up(session, 0, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_node_gets_no_more_sets_than_it_applies),
        TEST(test_a_node_dictates_no_command),
        TEST(test_nodes_take_turns_and_own_news_is_first),
        TEST(test_short_sets_go_in_one_turn),
        TEST(test_sets_wait_until_those_before_have_left),
        TEST(test_a_long_round_waits_a_moment_for_the_planner),
        TEST(test_an_entry_and_its_plan_share_one_update),
        TEST(test_a_slow_commit_does_not_block_updates),
        TEST(test_the_answer_to_a_heartbeat_overtakes_sets),
        TEST(test_a_lease_is_proposed_once_at_a_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
