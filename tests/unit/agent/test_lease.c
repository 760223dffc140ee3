// SPDX-License-Identifier: Apache-2.0
/* `on_partition: stop` on a real node: what is under the lease ends when no scheduler answers, whoever of
 * ours is stopped; the rest runs on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

#define STATE(x) ORLOP__TASK_STATE__##x
static struct node n;

static int setup(void **) {
    const char *why = node_set_up(&n);
    n.lease = true;
    n.mute = false;
    if (!why) return 0;
    print_message("skipped: %s\n", why);
    if (getenv("MUST_WORK")) return -1;
    exit(77);
}

static int teardown(void **) {
    node_tear_down(&n);
    return 0;
}

static void want(const char *id, const char *service, bool stop) {
    Orlop__TaskSpec *t = node_task(&n, id, service, "sleep 1000");
    if (stop) t->spec->on_partition = ORLOP__SERVICE__ON_PARTITION__STOP;
    node_restart_policy(&n, t, ORLOP__RESTART_POLICY__CONDITION__ALWAYS);
    node_want(&n, t);
    node_wait_state(&n, id, STATE(RUNNING));
}

static bool has_ended(struct node *node, const void *pidfd) {
    struct pollfd p = {.fd = *(const int *) pidfd, .events = POLLIN};
    (void) node;
    return poll(&p, 1, 0) == 1;
}

static int process_of(const char *id) {
    int fd = sys_pidfd_open(node_status_of(&n, id)->pid, 0);
    assert_true(fd >= 0);
    return fd;
}

static void test_without_answers_only_the_leased_end(void **) {
    want("1.6.0", "db", true);
    want("1.7.0", "web", false);
    auto_fd int db = process_of("1.6.0");
    auto_fd int web = process_of("1.7.0");
    n.mute = true;
    assert_true(node_until(&n, has_ended, &db));
    assert_false(has_ended(&n, &web));
    assert_int_equal(node_end_agent(&n, SIGKILL), -SIGKILL); /* the next one has no lease either */
    node_start_agent(&n);
    node_wait_state(&n, "1.7.0", STATE(RUNNING));
    assert_int_not_equal(node_status_of(&n, "1.6.0")->state, STATE(RUNNING));
    n.mute = false;
    node_wait_attempt(&n, "1.6.0", 2);
    assert_false(has_ended(&n, &web));
}

/* The fuse is no child of the keeper's but has its name. */
static pid_t find_fuse(void) {
    char path[64];
    pid_t found = 0;
    DIR *d = opendir("/proc");
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d));) {
        auto_free char *text = NULL;
        char parent[32];
        snprintf(path, sizeof path, "/proc/%.20s/status", e->d_name);
        snprintf(parent, sizeof parent, "\nPPid:\t%d\n", n.anchor);
        if (fd_read_file(AT_FDCWD, path, 8192, &text, NULL) < 0) continue;
        if (str_starts(text, "Name:\torlop-fuse\n") && strstr(text, parent))
            found = atoi(e->d_name);
    }
    closedir(d);
    return found;
}

static void test_ends_while_all_of_us_stand_still(void **) {
    want("1.6.0", "db", true);
    auto_fd int db = process_of("1.6.0");
    pid_t all[] = {n.anchor, node_keeper(&n), n.agent, find_fuse()};
    for (size_t i = 0; i < array_len(all); i++) {
        assert_true(all[i] > 0);
        assert_int_equal(kill(all[i], SIGSTOP), 0);
    }
    bool ended = node_until(&n, has_ended, &db);
    for (size_t i = 0; i < array_len(all); i++) (void) kill(all[i], SIGCONT); /* the fuse is gone */
    assert_true(ended);
    node_wait_attempt(&n, "1.6.0", 2);
}

/* The fuse cannot end who shares the host's pid namespace. */
static void test_anchor_ends_it_while_the_keeper_stands_still(void **) {
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "db", "sleep 1000");
    t->spec->on_partition = ORLOP__SERVICE__ON_PARTITION__STOP;
    t->spec->pid_mode = "host";
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    auto_fd int db = process_of("1.6.0");
    pid_t keeper = node_keeper(&n);
    assert_int_equal(kill(keeper, SIGSTOP), 0);
    n.mute = true;
    bool ended = node_until(&n, has_ended, &db);
    assert_int_equal(kill(keeper, SIGCONT), 0);
    assert_true(ended);
}

/* A new keeper knows nothing of the fuse that its sandboxes hang on. */
static void test_killed_keeper_leaves_the_lease_as_it_is(void **) {
    want("1.6.0", "db", true);
    auto_fd int db = process_of("1.6.0");
    node_kill_keeper(&n);
    want("1.7.0", "other", true);
    assert_false(has_ended(&n, &db));
    auto_fd int other = process_of("1.7.0");
    n.mute = true;
    assert_true(node_until(&n, has_ended, &db));
    assert_true(node_until(&n, has_ended, &other));
}

static int start_extended(const char *id, const char *service, uint32_t extra_ms, bool host_pid) {
    Orlop__TaskSpec *t = node_task(&n, id, service, "sleep 1000");
    t->spec->start_needs_lease = true;
    t->spec->lease_extra_ms = extra_ms;
    if (host_pid) t->spec->pid_mode = "host";
    node_want(&n, t);
    node_wait_state(&n, id, STATE(RUNNING));
    return process_of(id);
}

/* With the agent stopped, each of the watchdog, the anchor and the keeper must enforce an extension alone. */
static void expect_extension_enforced(bool host_pid, bool stop_anchor, bool stop_keeper) {
    auto_fd int lasting = start_extended("1.6.0", "lasting", 3600000, host_pid);
    auto_fd int brief = start_extended("1.7.0", "brief", 500, host_pid);
    const pid_t stopped[] = {n.agent, stop_anchor ? n.anchor : n.agent,
                             stop_keeper ? node_keeper(&n) : n.agent};
    for (size_t i = 0; i < array_len(stopped); i++) assert_int_equal(kill(stopped[i], SIGSTOP), 0);
    bool ended = node_until(&n, has_ended, &brief);
    for (size_t i = 0; i < array_len(stopped); i++) assert_int_equal(kill(stopped[i], SIGCONT), 0);
    assert_true(ended);
    assert_false(has_ended(&n, &lasting));
}

static void test_watchdog_enforces_each_extension(void **) {
    expect_extension_enforced(false, true, true);
}

static void test_anchor_enforces_each_extension(void **) {
    expect_extension_enforced(true, false, true);
}

static void test_keeper_enforces_each_extension(void **) {
    expect_extension_enforced(true, true, false);
}

static void test_extension_survives_restarts_without_a_lease(void **) {
    auto_fd int lasting = start_extended("1.6.0", "lasting", 3600000, false);
    auto_fd int brief = start_extended("1.7.0", "brief", 1, false);
    n.mute = true;
    assert_true(node_until(&n, has_ended, &brief));
    node_kill_keeper(&n);
    assert_int_equal(node_end_agent(&n, SIGKILL), -SIGKILL);
    node_start_agent(&n);
    want("1.8.0", "web", false);
    assert_false(has_ended(&n, &lasting));
    assert_string_equal(node_status_of(&n, "1.6.0")->reason, "");
}

static bool maps_lease(pid_t pid) {
    char path[32];
    auto_free char *maps = NULL;
    snprintf(path, sizeof path, "/proc/%d/maps", (int) pid);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 1 << 20, &maps, NULL), 0);
    return strstr(maps, "/lease\n");
}

/* Pid 1 of `init: true` is a copy of the keeper, in which a workload with SYS_PTRACE can write. */
static void start_init_without_lease(const char *id, const char *service) {
    Orlop__TaskSpec *t = node_task(&n, id, service, "sleep 1000");
    t->spec->init = true;
    node_want(&n, t);
    node_wait_state(&n, id, STATE(RUNNING));
    assert_true(maps_lease(node_keeper(&n)));
    assert_false(maps_lease(node_status_of(&n, id)->pid));
}

static void test_no_sandbox_has_the_lease_in_its_memory(void **) {
    want("1.6.0", "db", true);
    start_init_without_lease("1.7.0", "web");
    node_kill_keeper(&n); /* the next one starts no fuse */
    start_init_without_lease("1.8.0", "other");
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_without_answers_only_the_leased_end),
        T(test_ends_while_all_of_us_stand_still),
        T(test_anchor_ends_it_while_the_keeper_stands_still),
        T(test_killed_keeper_leaves_the_lease_as_it_is),
        T(test_watchdog_enforces_each_extension),
        T(test_anchor_enforces_each_extension),
        T(test_keeper_enforces_each_extension),
        T(test_extension_survives_restarts_without_a_lease),
        T(test_no_sandbox_has_the_lease_in_its_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
