// SPDX-License-Identifier: Apache-2.0
/* The whole agent against a real keeper, kernel and image store; only the scheduler is a stand-in.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/store/store.h"
#include "node.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os_names.h"
#include "proto/validate/check.h"
#include "runtime/container/cgroup.h"
#include "tests/lib/children.h"

#define STATE(x) ORLOP__TASK_STATE__##x
static struct node n;

static int setup(void **state) {
    (void) state;
    const char *why = node_set_up(&n);
    if (!why) return 0;
    print_message("skipped: %s\n", why);
    if (getenv("MUST_WORK")) return -1;
    exit(77);
}

static int teardown(void **state) {
    (void) state;
    node_tear_down(&n);
    return 0;
}

static char *filled(const char *begin, size_t len) {
    char *s = mem_alloc(len + 1);
    ensure(s && strlen(begin) <= len);
    memset(s, 'x', len);
    for (size_t i = 200; i < len; i += 200) s[i] = '/'; /* no name is too long */
    memcpy(s, begin, strlen(begin));
    s[len] = 0;
    return s;
}

static void test_task_runs_logs_stops_and_leaves_nothing(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(
        &n, "1.6.0", "web", "trap 'exit 3' TERM; echo hello from $HOSTNAME; sleep 1000 & wait");
    t->spec->stop_grace_ms = NODE_DEADLINE_MS; /* its own end is what is looked at */
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_true(node_status_of(&n, "1.6.0")->pid > 1);
    assert_true(node_log_has(&n, "1.6.0", "hello from app-web-1\n"));
    node_set_want(&n, "1.6.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.6.0");
    const Orlop__TaskStatus *s = node_status_of(&n, "1.6.0");
    assert_int_equal(s->state, STATE(SHUTDOWN));
    assert_int_equal(s->exit_code, 3);
    assert_true(node_path_exists(&n, "%s/tasks/1.6.0/log", n.paths.state));
    node_drop(&n, "1.6.0");
    char path[256];
    snprintf(path, sizeof path, "%s/tasks/1.6.0", n.paths.state);
    while (access(path, F_OK) == 0) uv_run(&n.loop, UV_RUN_ONCE);
}

static void want(const char *id, const char *service, const char *script) {
    node_want(&n, node_task(&n, id, service, script));
}

static void test_ends_are_told_with_code_and_cause(void **state) {
    (void) state;
    want("1.6.0", "good", "exit 0");
    want("1.7.0", "bad", "exit 7");
    want("1.8.0", "killed", "sleep 1000");
    Orlop__TaskSpec *t = node_task(&n, "1.9.0", "nope", "");
    t->spec->command[0] = (char *) (uintptr_t) "/bin/nope";
    node_want(&n, t);
    t = node_task(&n, "1.10.0", "noimage", "");
    t->spec->image = t->spec->image_digest = (char *) (uintptr_t) "missing:1";
    node_want(&n, t);
    t = node_task(&n, "1.11.0", "nothing", "");
    t->spec->has_command = false;
    t->spec->has_entrypoint = true; /* empty: hides the command of the image */
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(COMPLETE));
    node_wait_state(&n, "1.7.0", STATE(FAILED));
    assert_int_equal(node_status_of(&n, "1.7.0")->exit_code, 7);
    node_wait_state(&n, "1.8.0", STATE(RUNNING));
    assert_int_equal(kill(node_status_of(&n, "1.8.0")->pid, SIGKILL), 0);
    node_wait_state(&n, "1.8.0", STATE(FAILED));
    assert_int_equal(node_status_of(&n, "1.8.0")->signal, SIGKILL);
    node_wait_state(&n, "1.9.0", STATE(FAILED));
    assert_non_null(strstr(node_status_of(&n, "1.9.0")->reason, "/bin/nope"));
    assert_int_equal(node_status_of(&n, "1.9.0")->exit_code, 127);
    node_wait_state(&n, "1.10.0", STATE(REJECTED));
    assert_non_null(strstr(node_status_of(&n, "1.10.0")->reason, "missing:1 is not on this node"));
    node_wait_state(&n, "1.11.0", STATE(REJECTED));
    assert_non_null(strstr(node_status_of(&n, "1.11.0")->reason, "nothing to run"));
}

static void test_restart_policy_starts_again(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "crash",
                                   "echo x >> /tmp/runs; cat /tmp/runs; [ $(cat /tmp/runs | "
                                   "busybox wc -l) -ge 3 ] && sleep 1000; exit 1");
    node_restart_policy(&n, t, ORLOP__RESTART_POLICY__CONDITION__ALWAYS);
    node_want(&n, t);
    node_wait_attempt(&n, "1.6.0", 3);
    assert_int_equal(node_status_of(&n, "1.6.0")->restarts, 2);
    assert_true(
        node_log_has(&n, "1.6.0", "x\nx\nx\n")); /* the upper layer lives as long as the task */
}

static void test_killed_agent_adopts_and_goes_on(void **state) {
    (void) state;
    want("1.6.0", "web", "sleep 1000");
    want("1.7.0", "job", "while [ ! -e /tmp/end ]; do sleep 0.05; done; exit 5");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    node_wait_state(&n, "1.7.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid, job = node_status_of(&n, "1.7.0")->pid;
    assert_int_equal(node_end_agent(&n, SIGKILL), -SIGKILL);
    assert_int_equal(kill(pid, 0), 0);
    assert_int_equal(kill(job, SIGKILL), 0); /* ends while no agent is there */
    node_start_agent(&n);
    node_wait_state(&n, "1.7.0", STATE(FAILED));
    assert_int_equal(node_status_of(&n, "1.7.0")->signal, SIGKILL);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_int_equal(node_status_of(&n, "1.6.0")->pid, pid);
    assert_int_equal(node_status_of(&n, "1.6.0")->attempt, 1);
    node_set_want(&n, "1.6.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.6.0");
}

static void test_sigterm_leaves_everything_running(void **state) {
    (void) state;
    want("1.6.0", "web", "sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid;
    assert_int_equal(node_end_agent(&n, SIGTERM), 0);
    assert_int_equal(kill(pid, 0), 0);
    node_start_agent(&n);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_int_equal(node_status_of(&n, "1.6.0")->pid, pid);
}

static bool two_more_beats(struct node *node, const void *before) {
    return node->beats >= *(const unsigned *) before + 2;
}

/* Nothing can be stored from now on: what comes later waits for this one. */
static void fill_store(void) {
    static char *command; /* the set of either test keeps it */
    if (!command) command = filled("exit 0;#", 64 << 10);
    node_fill_store(&n);
    want("1.5.0", "large", command);
}

/* What it cannot write is the next one's. */
static void test_sigterm_on_a_full_disk_ends_the_agent(void **state) {
    (void) state;
    want("1.6.0", "web", "sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid;
    fill_store();
    unsigned beats = n.beats;
    assert_true(node_until(&n, two_more_beats, &beats)); /* the set has come by then */
    assert_int_equal(node_end_agent(&n, SIGTERM), 0);
    assert_int_equal(kill(pid, 0), 0);
    node_free_store(&n);
    node_start_agent(&n);
    node_wait_state(&n, "1.5.0", STATE(COMPLETE));
}

/* Their ends are stored in one write. The agent's must not come between what each of them leads to. */
static void test_sigterm_while_tasks_end_is_no_crash(void **state) {
    static const char *const ids[] = {"1.6.0", "1.7.0", "1.8.0", "1.9.0"};
    (void) state;
    for (size_t i = 0; i < array_len(ids); i++) want(ids[i], ids[i], "sleep 1000");
    for (size_t i = 0; i < array_len(ids); i++) node_wait_state(&n, ids[i], STATE(RUNNING));
    fill_store();
    for (size_t i = 0; i < array_len(ids); i++)
        assert_int_equal(kill(node_status_of(&n, ids[i])->pid, SIGKILL), 0);
    unsigned beats = n.beats;
    assert_true(node_until(&n, two_more_beats, &beats)); /* it knows by then */
    assert_int_equal(kill(n.agent, SIGTERM), 0);
    node_free_store(&n);
    assert_int_equal(node_end_agent(&n, 0), 0);
    node_start_agent(&n);
    for (size_t i = 0; i < array_len(ids); i++) node_wait_state(&n, ids[i], STATE(FAILED));
}

static void test_killed_keeper_changes_nothing_for_tasks(void **state) {
    (void) state;
    want("1.6.0", "web", "sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid;
    node_kill_keeper(&n);
    want("1.7.0", "later", "sleep 1000");
    node_wait_state(&n, "1.7.0", STATE(RUNNING));
    assert_int_equal(kill(pid, 0), 0);
    assert_int_equal(node_status_of(&n, "1.6.0")->state, STATE(RUNNING));
    node_set_want(&n, "1.6.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.6.0");
}

/* Kills the keeper in the moment when it has a child more: the sandbox builds itself, no start
 * record is written yet. */
static pid_t kill_at_next_child(pid_t keeper) {
    size_t before = children_of(keeper, NULL, 0);
    pid_t pid = fork();
    if (pid != 0) return pid;
    for (int64_t end = clock_mono_ms() + 10000; clock_mono_ms() < end;)
        if (children_of(keeper, NULL, 0) != before) break;
    kill(keeper, SIGKILL);
    _exit(0);
}

/* A START that is repeated needs a root of its own: the first child may have mounted the other. */
static void test_keeper_killed_while_a_sandbox_builds_fails_no_task(void **state) {
    (void) state;
    char id[16], path[PATHS_FULL_MAX];
    for (int i = 0; i < 10; i++) {
        pid_t keeper = 0;
        while ((keeper = fd_lock_holder(paths_run(&n.paths, "keeper.lock", path))) <= 0) continue;
        pid_t killer = kill_at_next_child(keeper);
        snprintf(id, sizeof id, "1.6.%d", i);
        want(id, "web", "sleep 1000");
        node_wait_state(&n, id, STATE(RUNNING));
        waitpid(killer, NULL, 0);
        assert_int_equal(node_status_of(&n, id)->restarts, 0);
    }
}

static void test_halt_and_start_again_without_a_scheduler(void **state) {
    (void) state;
    Orlop__TaskSpec *t =
        node_task(&n, "1.6.0", "web", "echo run >> /tmp/runs; cat /tmp/runs; sleep 1000");
    node_restart_policy(&n, t, ORLOP__RESTART_POLICY__CONDITION__UNLESS_STOPPED);
    node_want(&n, t);
    want("1.7.0", "once", "echo once; sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    node_wait_state(&n, "1.7.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid;
    assert_int_equal(node_end_agent(&n, SIGUSR1), 0);
    assert_int_equal(kill(pid, 0), -1);
    assert_false(node_path_exists(&n, "/sys/fs/cgroup/unified/%s", n.paths.cgroup));
    assert_false(node_path_exists(&n, "/proc/sys/net/ipv4/conf/olg1"));
    n.deaf = true;
    node_start_agent(&n);
    assert_true(node_log_has(&n, "1.6.0", "run\nrun\n"));
    n.deaf = false;
    node_wait_attempt(&n, "1.6.0", 2);
    node_wait_state(&n, "1.7.0", STATE(FAILED)); /* restart: no */
}

static void test_reboot_starts_what_should_run(void **state) {
    (void) state;
    Orlop__TaskSpec *t =
        node_task(&n, "1.6.0", "web", "echo run >> /tmp/runs; cat /tmp/runs; sleep 1000");
    node_restart_policy(&n, t, ORLOP__RESTART_POLICY__CONDITION__ALWAYS);
    node_want(&n, t);
    want("1.7.0", "once", "echo once; sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    node_wait_state(&n, "1.7.0", STATE(RUNNING));
    assert_int_equal(node_end_agent(&n, SIGUSR1),
                     0); /* what a reboot does to sandboxes, RUN and kernel */
    node_end_anchor(&n, SIGUSR1);
    n.boot_id = "boot-2";
    n.deaf = true;
    node_start_anchor(&n);
    node_start_agent(&n);
    assert_true(node_log_has(&n, "1.6.0", "run\nrun\n"));
    n.deaf = false;
    node_wait_state(&n, "1.7.0", STATE(FAILED));
    assert_int_equal(node_status_of(&n, "1.6.0")->boot, 2);
    assert_int_equal(node_status_of(&n, "1.6.0")->attempt, 1);
}

static bool is_healthy(struct node *node, const void *arg) {
    (void) arg;
    const Orlop__TaskStatus *s = node_status_of(node, "1.6.0");
    return s && s->health == ORLOP__HEALTH__HEALTH_HEALTHY;
}

static bool is_unhealthy(struct node *node, const void *arg) {
    (void) arg;
    const Orlop__TaskStatus *s = node_status_of(node, "1.6.0");
    return s && s->health == ORLOP__HEALTH__HEALTH_UNHEALTHY;
}

static void test_health_is_probed_and_told(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "web", "sleep 1000");
    Orlop__Healthcheck h = ORLOP__HEALTHCHECK__INIT;
    const char *test[] = {(char *) (uintptr_t) "CMD-SHELL",
                          (char *) (uintptr_t) "[ -e ok ] || { echo it is broken; exit 1; }"};
    h.test = test;
    h.n_test = 2;
    h.interval_ms = 100;
    h.retries = 2;
    h.start_period_ms = 60000;
    h.start_interval_ms = 100;
    t->spec->healthcheck = &h;
    t->spec->working_dir = (char *) (uintptr_t) "/tmp"; /* the check's, too */
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_int_equal(node_status_of(&n, "1.6.0")->health, ORLOP__HEALTH__HEALTH_STARTING);
    char ok[64];
    snprintf(ok, sizeof ok, "/proc/%d/root/tmp/ok", (int) node_status_of(&n, "1.6.0")->pid);
    assert_int_equal(mkdir(ok, 0700), 0);
    assert_true(node_until(&n, is_healthy, NULL));
    assert_int_equal(rmdir(ok), 0);
    assert_true(node_until(&n, is_unhealthy, NULL));
    assert_string_equal(node_status_of(&n, "1.6.0")->health_output, "it is broken");
}

/* One status that does not decode would end the session, and every later one. */
static void test_a_character_that_is_cut_is_told_all_the_same(void **state) {
    (void) state;
    char name[256] = "a";
    const char *test[] = {(char[]){"CMD"}, name};
    for (size_t i = 1; i < 200; i += 2) memcpy(name + i, "\u00e9", 2);
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "web", "sleep 1000");
    Orlop__Healthcheck h = ORLOP__HEALTHCHECK__INIT;
    h.test = test;
    h.n_test = 2;
    h.interval_ms = 10;
    h.retries = 1;
    t->spec->healthcheck = &h;
    node_want(&n, t);
    assert_true(node_until(&n, is_unhealthy, NULL));
    assert_non_null(strstr(node_status_of(&n, "1.6.0")->health_output, "not found"));
}

static void note_as_healthy(const char *task) {
    char dir[PATHS_FULL_MAX];
    struct err err = {0};
    struct astore *s;
    paths_state(&n.paths, "agent", dir);
    assert_int_equal(astore_open(dir, n.boot_id, "", &s, &err), 0);
    struct astore_attempt a = astore_task(s, task)->last;
    a.health = ORLOP__HEALTH__HEALTH_HEALTHY;
    assert_int_equal(astore_note_attempt(s, task, &a, &err), 0);
    astore_free(s);
}

/* The others wait for it: not for as long as at its first start. */
static void test_health_after_a_reboot_does_not_wait_for_the_first_probe(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "web", "sleep 1000");
    Orlop__Healthcheck h = ORLOP__HEALTHCHECK__INIT;
    const char *test[] = {(char *) (uintptr_t) "CMD", (char *) (uintptr_t) "true"};
    h.test = test;
    h.n_test = 2;
    h.interval_ms = 3600000;
    t->spec->healthcheck = &h;
    node_restart_policy(&n, t, ORLOP__RESTART_POLICY__CONDITION__ALWAYS);
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_int_equal(node_end_agent(&n, SIGUSR1), 0);
    node_end_anchor(&n, SIGUSR1);
    note_as_healthy("1.6.0");
    n.boot_id = "boot-2";
    node_start_anchor(&n);
    node_start_agent(&n);
    assert_true(node_until(&n, is_healthy, NULL));
}

/* More than a pipe holds. */
static void test_health_check_may_print_much(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "web", "sleep 1000");
    Orlop__Healthcheck h = ORLOP__HEALTHCHECK__INIT;
    const char *test[] = {(char *) (uintptr_t) "CMD-SHELL",
                          (char *) (uintptr_t) "dd if=/dev/zero bs=1024 count=1000"};
    h.test = test;
    h.n_test = 2;
    h.interval_ms = 100;
    t->spec->healthcheck = &h;
    node_want(&n, t);
    assert_true(node_until(&n, is_healthy, NULL));
}

/* ---- as much as the check of a manifest admits ---- */

/* One more in each list than there may be, and as many bytes. What they leave is the process's. */
static void fill_lists(Orlop__Service *s) {
    static Orlop__Device devices[LIMIT_DEVICES + 1], *d[array_len(devices)];
    static Orlop__Ulimit ulimits[LIMIT_ULIMITS + 1], *u[array_len(ulimits)];
    static Orlop__KeyValue sysctl = ORLOP__KEY_VALUE__INIT, *c[LIMIT_SYSCTLS + 1];
    static uint32_t groups[LIMIT_SERVICE_GROUPS + 1];
    for (uint32_t i = 0; i < array_len(groups); i++) groups[i] = 100 + i;
    for (size_t i = 0; i < array_len(d); i++) {
        char target[32];
        snprintf(target, sizeof target, "/dev/own/%03zu", i);
        orlop__device__init(d[i] = &devices[i]);
        d[i]->source = filled("/dev/null", 9);
        d[i]->target = filled(target, 12);
        d[i]->access = filled("rwm", 3);
    }
    for (size_t i = 0; i < array_len(u); i++) {
        struct rlimit now;
        int resource = (int) (i % LIMIT_ULIMITS);
        const char *name = os_rlimit_name((uint32_t) resource);
        assert_int_equal(prlimit(0, resource, NULL, &now), 0);
        orlop__ulimit__init(u[i] = &ulimits[i]);
        u[i]->name = filled(name, strlen(name));
        u[i]->soft = now.rlim_cur;
        u[i]->hard = now.rlim_max;
    }
    sysctl.key = filled("net.ipv4.ip_forward", 19);
    sysctl.value = filled("1", 1);
    for (size_t i = 0; i < array_len(c); i++) c[i] = &sysctl;
    s->devices = d;
    s->n_devices = LIMIT_DEVICES;
    s->ulimits = u;
    s->n_ulimits = LIMIT_ULIMITS;
    s->sysctls = c;
    s->n_sysctls = LIMIT_SYSCTLS;
    s->group_add = groups;
    s->n_group_add = LIMIT_SERVICE_GROUPS;
}

static void fill_mounts(Orlop__TaskSpec *t) {
    static char *targets[LIMIT_SERVICE_MOUNTS];
    size_t left = LIMIT_SERVICE_TEXT_BYTES - LIMIT_DEVICES * 12 - LIMIT_SYSCTLS * 20;
    for (size_t i = LIMIT_SERVICE_MOUNTS; i > 0; i--) {
        char begin[32];
        size_t len = left / i;
        snprintf(begin, sizeof begin, "/m/%03zu/", i);
        targets[i - 1] = filled(begin, len);
        left -= len;
        node_mount(&n, t, ORLOP__MOUNT__KIND__BIND, "/tmp", targets[i - 1]);
    }
}

static void fill_environment(Orlop__Service *s) {
    static Orlop__KeyValue all[LIMIT_LIST], *v[LIMIT_LIST];
    size_t left = LIMIT_SERVICE_COMMAND_BYTES;
    for (size_t i = 0; i < s->n_command; i++) left -= strlen(s->command[i]);
    for (size_t i = LIMIT_LIST; i > 0; i--) {
        char key[16];
        size_t len = left / i;
        snprintf(key, sizeof key, "V%04zu", i);
        orlop__key_value__init(v[i - 1] = &all[i - 1]);
        v[i - 1]->key = filled(key, 5);
        v[i - 1]->value = filled("", len - 5);
        left -= len;
    }
    s->environment = v;
    s->n_environment = LIMIT_LIST;
}

static void test_largest_service_that_is_admitted_starts(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "web", "id -G | wc -w; sleep 1000");
    Orlop__Service *s = t->spec;
    fill_lists(s);
    fill_mounts(t);
    fill_environment(s);
    Orlop__App app = ORLOP__APP__INIT;
    struct err e = {0};
    app.name = t->app;
    app.services = &s;
    app.n_services = 1;
    if (check_app(&app, &e) < 0) fail_msg("%s", e.text);
    size_t *const lists[] = {&s->n_devices, &s->n_ulimits, &s->n_sysctls, &s->n_group_add};
    for (size_t i = 0; i < array_len(lists); i++) {
        ++*lists[i];
        assert_int_equal(check_app(&app, &e), -EINVAL);
        --*lists[i];
    }
    node_want(&n, t);
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    assert_true(node_log_has(&n, "1.6.0", "65\n")); /* and its own */
}

static bool waits_for_volume(struct node *node, const void *arg) {
    const Orlop__TaskStatus *s = node_status_of(node, arg);
    return s && s->state == STATE(PREPARING) &&
           strcmp(s->reason, "waiting for volume app_data to be removed") == 0;
}

static void test_volumes_are_filled_kept_and_removed(void **state) {
    (void) state;
    Orlop__TaskSpec *t = node_task(&n, "1.6.0", "db",
                                   "cat /data/sub/from-image; stat -c %a /data/sub/from-image; "
                                   "ls -l /data/link; echo new > /data/new; sleep 1000");
    node_mount(&n, t, ORLOP__MOUNT__KIND__VOLUME, "app_data", "/data");
    node_want(&n, t);
    assert_true(node_log_has(&n, "1.6.0", "content of the image\n640\n"));
    assert_true(node_log_has(&n, "1.6.0", "link -> /etc/passwd"));
    node_set_want(&n, "1.6.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.6.0");
    t = node_task(&n, "1.7.0", "db", "cat /data/new; sleep 1000");
    node_mount(&n, t, ORLOP__MOUNT__KIND__VOLUME, "app_data", "/data");
    node_want(&n, t);
    assert_true(node_log_has(&n, "1.7.0", "new\n"));
    node_volume_gone(&n, "app_data");
    assert_true(node_path_exists(&n, "%s/volumes/app_data/_data/new", n.paths.state)); /* in use */
    t = node_task(&n, "1.8.0", "late", "sleep 1000");
    node_mount(&n, t, ORLOP__MOUNT__KIND__VOLUME, "app_data", "/data");
    node_want(&n, t);
    assert_true(node_until(&n, waits_for_volume, "1.8.0"));
    node_set_want(&n, "1.8.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.8.0");
    node_set_want(&n, "1.7.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.7.0");
    char path[256];
    snprintf(path, sizeof path, "%s/volumes/app_data", n.paths.state);
    while (access(path, F_OK) == 0) uv_run(&n.loop, UV_RUN_ONCE);
}

static void test_files_of_ours_are_there(void **state) {
    (void) state;
    Orlop__TaskSpec *t =
        node_task(&n, "1.6.0", "web",
                  "cat /etc/hostname /etc/resolv.conf /etc/hosts /run/secrets/key; "
                  "stat -c %a.%u /run/secrets/key; touch /x 2>&1; sleep 1000");
    Orlop__Content c = ORLOP__CONTENT__INIT, *cs[] = {&c};
    Orlop__ContentUse u = ORLOP__CONTENT_USE__INIT, *us[] = {&u};
    c.name = u.source = (char *) (uintptr_t) "key";
    u.target = (char *) (uintptr_t) "/run/secrets/key";
    u.uid = 7;
    u.mode = 0400;
    c.data.data = (uint8_t *) (uintptr_t) "s3cret\n";
    c.data.len = 7;
    t->contents = cs;
    t->n_contents = 1;
    t->spec->secrets = us;
    t->spec->n_secrets = 1;
    node_want(&n, t);
    assert_true(node_log_has(&n, "1.6.0", "400.7\n"));
    auto_free char *log = node_log(&n, "1.6.0");
    assert_non_null(
        strstr(log, "app-web-1\nnameserver 10.80.0.1\noptions ndots:0\n127.0.0.1\tlocalhost"));
    assert_non_null(strstr(log, "10.80.0.10\tapp-web-1\n"));
    assert_non_null(strstr(log, "s3cret\n"));
    node_set_want(&n, "1.6.0", ORLOP__WANT__WANT_STOP);
    node_wait_gone(&n, "1.6.0");
    assert_false(node_path_exists(&n, "%s/private/1.6.0-1.1", n.paths.run));
}

static void test_a_new_store_ends_what_it_does_not_know(void **state) {
    (void) state;
    want("1.6.0", "web", "sleep 1000");
    node_wait_state(&n, "1.6.0", STATE(RUNNING));
    int pid = node_status_of(&n, "1.6.0")->pid;
    assert_int_equal(node_end_agent(&n, SIGKILL), -SIGKILL);
    char path[256];
    snprintf(path, sizeof path, "%s/agent/log", n.paths.state);
    assert_int_equal(unlink(path), 0);
    map_del(&n.wanted, "1.6.0");
    unsigned hellos = n.hellos;
    node_start_agent(&n);
    while (n.hellos == hellos) uv_run(&n.loop, UV_RUN_ONCE);
    assert_int_equal(kill(pid, 0), -1); /* before Hello */
    assert_false(node_path_exists(&n, "%s/tasks/1.6.0", n.paths.state));
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_task_runs_logs_stops_and_leaves_nothing),
        T(test_ends_are_told_with_code_and_cause),
        T(test_restart_policy_starts_again),
        T(test_killed_agent_adopts_and_goes_on),
        T(test_sigterm_leaves_everything_running),
        T(test_sigterm_while_tasks_end_is_no_crash),
        T(test_sigterm_on_a_full_disk_ends_the_agent),
        T(test_killed_keeper_changes_nothing_for_tasks),
        T(test_keeper_killed_while_a_sandbox_builds_fails_no_task),
        T(test_halt_and_start_again_without_a_scheduler),
        T(test_reboot_starts_what_should_run),
        T(test_health_is_probed_and_told),
        T(test_a_character_that_is_cut_is_told_all_the_same),
        T(test_health_after_a_reboot_does_not_wait_for_the_first_probe),
        T(test_health_check_may_print_much),
        T(test_largest_service_that_is_admitted_starts),
        T(test_volumes_are_filled_kept_and_removed),
        T(test_files_of_ours_are_there),
        T(test_a_new_store_ends_what_it_does_not_know),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
