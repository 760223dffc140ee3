// SPDX-License-Identifier: Apache-2.0
/* Keeper and anchor die, are replaced and upgraded: what runs, and how it ended, stays known. */
#include "steps.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"
#include "runtime/keeper/reap.h"
#include "tests/lib/children.h"

static void test_keeper_death_while_running_is_adopted_with_exit_code(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    pid_t pid = start_t1(&n, "exec sleep 1000");
    node_kill_keeper(&n);
    Orlop__KeeperMessage *b = node_sh(&n, T1, 1, "never"); /* the id is known to the new one */
    assert_int_equal(b->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_int_equal(b->started->pid, pid);
    keeper_message_free(b);
    kill(pid, SIGTERM);
    size_t e = node_exit(&n, T1, 1);
    assert_true(n.exits[e].known);
    assert_int_equal(WTERMSIG(n.exits[e].wait_status), SIGTERM);
    node_stop(&n);
}

/* Another holder of the lock than OLD. */
static pid_t other_anchor(const struct node *n, pid_t old) {
    char path[PATHS_FULL_MAX];
    paths_run(&n->paths, "anchor.lock", path);
    for (int i = 0; i < 15000; i++, (void) poll(NULL, 0, 2)) {
        pid_t pid = fd_lock_holder(path);
        if (pid > 0 && pid != old) return pid;
    }
    return 0;
}

static void test_anchor_killed_is_replaced_and_keeps_the_keeper(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "while :; do echo tick; sleep 0.01; done")),
                     ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    pid_t keeper = node_keeper(&n), old = n.anchor;
    kill(old, SIGKILL);
    waitpid(old, NULL, 0);
    n.anchor = other_anchor(&n, old);
    assert_true(n.anchor > 0);
    assert_int_equal(node_keeper(&n), keeper);
    assert_true(node_pump(&n, 0)); /* our connection was not touched */
    node_kill_keeper(&n);          /* the new anchor looks after it */
    Orlop__KeeperMessage *m = node_sh(&n, T1, 1, "never");
    assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_false(m->started->ended);
    keeper_message_free(m);
    node_stop(&n);
}

/* An anchor that is killed between the fork of a role and the role's lock leaves one that the next
 * anchor does not see when it comes. */
static void test_anchor_adopts_a_keeper_that_came_beside_its_own(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    node_settle(&n);
    kill(n.anchor, SIGSTOP);
    assert_int_equal(waitpid(n.anchor, NULL, WUNTRACED), n.anchor);
    pid_t old = node_keeper(&n);
    kill(old, SIGKILL);
    wait_state(old, 'Z'); /* until then it holds the lock, and the other would end because of it */
    pid_t other = node_other_keeper(&n);
    kill(n.anchor, SIGCONT);
    char path[PATHS_FULL_MAX], want[64];
    snprintf(path, sizeof path, "%s/anchor.log", n.dir);
    snprintf(want, sizeof want, "ev=role.adopt role=keeper pid=%d\n", (int) other);
    assert_true(comes_to_say(path, want));
    assert_int_equal(node_keeper(&n), other);
    node_connect(&n);
    node_stop(&n); /* ends it as well */
}

/* A keeper that nobody stands behind yet starts nothing: killed, it would be the only one to have
 * held the terminal and the FIFOs. */
static void test_start_waits_until_the_anchor_can_hold_it(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    node_settle(&n);
    kill(n.anchor, SIGSTOP);
    assert_int_equal(waitpid(n.anchor, NULL, WUNTRACED), n.anchor);
    pid_t old = node_keeper(&n);
    kill(old, SIGKILL);
    wait_state(old, 'Z');
    (void) node_other_keeper(&n);
    node_knock(&n);
    Orlop__KeeperRequest r = ORLOP__KEEPER_REQUEST__INIT;
    Orlop__KeeperEmpty e = ORLOP__KEEPER_EMPTY__INIT;
    r.id = ++n.next_id;
    r.what_case = ORLOP__KEEPER_REQUEST__WHAT_LIST;
    r.list = &e;
    assert_int_equal(keeper_client_send(n.client, &r, NULL, 0, NULL), 0);
    struct pollfd answer = {.fd = keeper_client_fd(n.client), .events = POLLIN};
    assert_int_equal(poll(&answer, 1, 200), 0);
    kill(n.anchor, SIGCONT);
    (void) start_t1(&n, "exec sleep 1000");
    node_stop(&n);
}

/* What waits at the gate, `flock -s DIR/go true`, goes on when the test lets it. */
static int gate = -1;

static void shut_gate(const struct node *n) {
    char path[sizeof n->dir + 4];
    snprintf(path, sizeof path, "%s/go", n->dir);
    gate = open(path, O_CREAT | O_RDONLY | O_CLOEXEC, 0600);
    assert_int_equal(flock(gate, LOCK_EX), 0);
}

static void let_go(void) {
    fd_close(&gate);
}

/* What has been started and ends while keeper and anchor are both away is lost to no one, as long
 * as the keeper has named it: the anchor finds the words of a dead keeper in its socket. */
static void test_anchor_takes_the_last_words_of_a_dead_keeper(void **state) {
    (void) state;
    need_node();
    enum { TASKS = 8 };
    struct node n;
    pid_t pids[TASKS];
    char script[256], task[32];
    node_start(&n);
    pid_t keeper = node_keeper(&n);
    node_settle(&n);
    kill(n.anchor, SIGSTOP);
    assert_int_equal(waitpid(n.anchor, NULL, WUNTRACED), n.anchor);
    shut_gate(&n);
    snprintf(script, sizeof script, "flock -s %s/go true; echo out; echo err >&2; exit 3", n.dir);
    for (int i = 0; i < TASKS; i++) {
        snprintf(task, sizeof task, "1.1.%d", i);
        Orlop__KeeperMessage *m = node_sh(&n, task, 1, script);
        assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
        pids[i] = m->started->pid;
        keeper_message_free(m);
    }
    kill(keeper, SIGKILL);
    wait_state(keeper, 'Z');
    let_go();
    for (int i = 0; i < TASKS; i++) wait_state(pids[i], 'Z');
    kill(n.anchor, SIGCONT);
    node_connect(&n);
    Orlop__KeeperMessage *m = node_list(&n);
    assert_int_equal(m->listed->n_entries, TASKS);
    for (int i = 0; i < TASKS; i++) {
        const Orlop__SandboxEntry *x = m->listed->entries[i];
        assert_true(x->ended && x->exit_known);
        assert_int_equal(x->wait_status, 3 << 8);
        auto_free char *log = log_of(&n, x->task, 1);
        assert_non_null(strstr(log, "out\n"));
        assert_non_null(strstr(log, "err\n"));
    }
    keeper_message_free(m);
    node_stop(&n);
}

/* The next anchor is no ancestor of the keeper: when that is dead, too, pid 1 reaps its
 * children. */
static void replace_anchor(struct node *n) {
    node_settle(n);
    kill(n->anchor, SIGKILL);
    waitpid(n->anchor, NULL, 0);
    node_settle(n);
}

/* T1, which ends with 3 after let_go(). */
static pid_t start_waiting(struct node *n) {
    char script[256];
    shut_gate(n);
    snprintf(script, sizeof script, "flock -s %s/go true; exit 3", n->dir);
    return start_t1(n, script);
}

/* What the next keeper comes to say of T1: a START that is repeated is answered with what is
 * known. */
static Orlop__KeeperMessage *end_of_t1(struct node *n) {
    node_connect(n);
    for (;; (void) poll(NULL, 0, 2)) {
        Orlop__KeeperMessage *m = node_sh(n, T1, 1, "true");
        assert_int_equal(m->what_case, ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
        if (m->started->ended) return m;
        keeper_message_free(m);
    }
}

/* Who is slow is waited for: what an anchor knows is not said to be unknown. */
static void test_exit_code_that_only_a_slow_anchor_knows(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    pid_t pid = start_waiting(&n), keeper = node_keeper(&n);
    int pidfd = sys_pidfd_open(pid, 0), status;
    replace_anchor(&n);
    kill(n.anchor, SIGSTOP);
    wait_state(n.anchor, 'T');
    kill(keeper, SIGKILL);
    while (kill(keeper, 0) == 0) (void) poll(NULL, 0, 1);
    let_go();
    while (kill(pid, 0) == 0) (void) poll(NULL, 0, 1);
    if (!reap_status(pidfd, &status)) status = -1; /* before Linux 6.15 nobody knows it */
    close(pidfd);
    (void) node_other_keeper(&n);
    node_knock(&n);
    for (int i = 0; i < 10; i++) assert_true(node_pump(&n, 100));
    kill(n.anchor, SIGCONT);
    Orlop__KeeperMessage *m = end_of_t1(&n);
    assert_int_equal(m->started->exit_known, status >= 0);
    if (status >= 0) assert_int_equal(m->started->wait_status, 3 << 8);
    keeper_message_free(m);
    node_stop(&n);
}

static void test_end_without_keeper_and_anchor_is_unknown(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    pid_t pid = start_waiting(&n), keeper = node_keeper(&n);
    kill(keeper, SIGSTOP); /* it would start another anchor */
    wait_state(keeper, 'T');
    kill(n.anchor, SIGKILL);
    waitpid(n.anchor, NULL, 0);
    kill(keeper, SIGKILL);
    let_go();
    while (kill(pid, 0) == 0) (void) poll(NULL, 0, 1);
    node_anchor(&n);
    Orlop__KeeperMessage *m = end_of_t1(&n);
    assert_false(m->started->exit_known);
    assert_false(m->started->never_ran);
    keeper_message_free(m);
    node_stop(&n);
}

/* As under a pid 1 that never reaps: it is said to have ended, and not how. */
static void test_exit_that_nobody_reaps_is_unknown(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    pid_t pid = start_waiting(&n), keeper = node_keeper(&n);
    replace_anchor(&n);
    kill(keeper, SIGKILL);
    assert_int_equal(waitpid(keeper, NULL, 0), keeper);
    node_connect(&n);
    let_go();
    assert_false(n.exits[node_exit(&n, T1, 1)].known);
    int status;
    assert_int_equal(waitpid(pid, &status, WNOHANG), pid); /* we are its parent, and did not */
    assert_int_equal(status, 3 << 8);
    node_stop(&n);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 0), 0);
}

/* The keeper's child that is not the anchor. */
static pid_t child_of(pid_t keeper, pid_t anchor) {
    for (;; (void) poll(NULL, 0, 1)) {
        pid_t all[8];
        size_t n = children_of(keeper, all, array_len(all));
        for (size_t i = 0; i < n; i++)
            if (all[i] != anchor) return all[i];
    }
}

/* START of T1, whose keeper is killed when no go byte is written and, if RECORDED, its start record
 * is. The lock stops it before the record, which the test then writes itself. */
static void cut_off_start(struct node *n, pid_t keeper, bool recorded) {
    struct records records;
    assert_int_equal(records_open(&records, n->paths.run, NULL), 0);
    auto_fd int starts = openat(records.run, "starts", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    struct flock l = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    assert_int_equal(fcntl(starts, F_OFD_SETLK, &l), 0);
    pid_t starter = fork();
    if (starter == 0) _exit(node_sh(n, T1, 1, "true") != NULL);
    pid_t pid = child_of(keeper, n->anchor);
    struct record_start rec = {.task = T1, .boot = 1, .attempt = 1, .pid = pid};
    rec.start_ticks = process_read_stat(pid).start_ticks;
    kill(keeper, SIGKILL);
    int status;
    assert_int_equal(waitpid(starter, &status, 0), starter);
    assert_int_equal(status, 0);
    while (kill(pid, 0) == 0) (void) poll(NULL, 0, 1);
    fd_close(&starts);
    struct record_unstarted said;
    assert_int_equal(pread(records.unstarted, &said, sizeof said, 0), sizeof said);
    rec.time_unix_ns = said.time_unix_ns;
    if (recorded) assert_int_equal(records_add_start(&records, &rec), 0);
    records_close(&records);
}

static void test_start_cut_off_never_ran_also_when_pid_1_reaps_it(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    pid_t keeper = node_keeper(&n);
    replace_anchor(&n);
    kill(n.anchor, SIGSTOP);
    wait_state(n.anchor, 'T');
    cut_off_start(&n, keeper, true);
    kill(n.anchor, SIGCONT);
    Orlop__KeeperMessage *m = end_of_t1(&n);
    assert_true(m->started->never_ran);
    keeper_message_free(m);
    node_stop(&n);
}

/* The same id, another child: what the first one said is not said of the second. */
static void test_start_repeated_after_one_cut_off_has_run(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    node_settle(&n);
    cut_off_start(&n, node_keeper(&n), false);
    node_connect(&n);
    assert_int_equal(what(node_sh(&n, T1, 1, "exit 5")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    Orlop__KeeperMessage *m = end_of_t1(&n);
    assert_false(m->started->never_ran);
    assert_int_equal(m->started->wait_status, 5 << 8);
    keeper_message_free(m);
    node_stop(&n);
}

static void test_anchor_terminated_leaves_keeper_and_sandboxes(void **state) {
    (void) state;
    need_node();
    struct node n;
    node_start(&n);
    Orlop__KeeperMessage *m = node_sh(&n, T1, 1, "exec sleep 1000");
    pid_t pid = m->started->pid, keeper = node_keeper(&n);
    keeper_message_free(m);
    node_settle(&n);
    kill(n.anchor, SIGSTOP); /* so that it ends with records of the keeper unread */
    assert_int_equal(waitpid(n.anchor, NULL, WUNTRACED), n.anchor);
    assert_int_equal(what(node_sh(&n, "1.1.2", 1, "true")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    kill(keeper, SIGSTOP); /* and has ended before the keeper hears of it */
    kill(n.anchor, SIGTERM);
    kill(n.anchor, SIGCONT);
    int status = -1;
    waitpid(n.anchor, &status, 0);
    kill(keeper, SIGCONT);
    assert_int_equal(status, 0);
    assert_int_equal(node_keeper(&n), keeper);
    assert_int_equal(kill(pid, 0), 0);
    kill(keeper, SIGTERM);        /* something lives: it stays */
    for (int i = 0; i < 2; i++) { /* the second answer comes after it has looked for an anchor */
        Orlop__KeeperMessage *again = node_sh(&n, T1, 1, "never");
        assert_int_equal(again->started->pid, pid);
        keeper_message_free(again);
    }
    char path[PATHS_FULL_MAX];
    auto_free char *said = NULL;
    paths_run(&n.paths, "logs/keeper.log", path);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 1 << 20, &said, NULL), 0);
    assert_null(strstr(said, "ev=anchor.start ")); /* it has heard the goodbye: none is wanted */
    node_anchor(&n);                               /* adopts the keeper */
    node_stop(&n);
}

static bool runs_from(pid_t pid, const char *file) {
    char path[64];
    struct stat is, wanted;
    snprintf(path, sizeof path, "/proc/%d/exe", (int) pid);
    return stat(path, &is) == 0 && stat(file, &wanted) == 0 && is.st_ino == wanted.st_ino;
}

static void end_anchor(struct node *n) {
    node_settle(n);
    kill(n->anchor, SIGTERM);
    waitpid(n->anchor, NULL, 0);
}

static void check_counted(const char *log) {
    long line = 0;
    char *at;
    for (; *log; log = at + 1, line++) {
        assert_int_equal(strtol(log, &at, 10), line);
        assert_int_equal(*at, '\n');
    }
    assert_true(line > 10);
}

/* The keeper goes on as the new executable and is what it was: the same process, never without its
 * lock, parent of its sandboxes. An exec that runs is waited for. */
static void test_anchor_of_another_version_takes_the_keeper_along(void **state) {
    (void) state;
    need_node();
    struct node n;
    char script[256], path[PATHS_FULL_MAX];
    int in, out;
    node_start(&n);
    /* Never so many that the log lets go of its first file, however long all this takes. */
    snprintf(script, sizeof script,
             "i=0; while [ ! -e %s/go ]; do [ $i = 1000000 ] || { echo $i; i=$((i + 1)); }; done; "
             "exit 3",
             n.dir);
    pid_t pid = start_t1(&n, script), keeper = node_keeper(&n);
    start_exec(&n, "exec sleep 1000", &in, &out);
    end_anchor(&n);
    node_new_anchor(&n);
    snprintf(path, sizeof path, "%s/anchor.log", n.dir);
    assert_true(comes_to_say(path, "ev=keeper.upgrade "));
    assert_int_equal(what(node_sh(&n, T1, 1, "never")), ORLOP__KEEPER_MESSAGE__WHAT_STARTED);
    assert_false(runs_from(keeper, n.program)); /* our connection lives, and with it the exec */
    keeper_client_free(n.client);
    n.client = NULL;
    for (int i = 0; !runs_from(keeper, n.program) && i < LOOKS; i++, (void) poll(NULL, 0, 2))
        assert_int_equal(fd_lock_holder(paths_run(&n.paths, "keeper.lock", path)), keeper);
    assert_true(runs_from(keeper, n.program));
    paths_run(&n.paths, "logs/keeper.log", path); /* until then the old socket may answer */
    assert_true(comes_to_say(path, "ev=keeper.recovered tasks=1 living=1"));
    node_connect(&n);
    close(in);
    close(out);
    snprintf(script, sizeof script, "%s/go", n.dir);
    close(open(script, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    size_t e = node_exit(&n, T1, 1);
    assert_true(n.exits[e].known);
    assert_int_equal(n.exits[e].wait_status, 3 << 8);
    assert_true(kill(pid, 0) < 0 && errno == ESRCH); /* reaped: nobody but its parent could */
    auto_free char *log = log_of(&n, T1, 1);
    check_counted(log);
    assert_true(node_pump(&n, 0));
    assert_int_equal(node_keeper(&n), keeper);
    node_stop(&n);
}

static _Atomic pid_t stopped_thread;

static void *be_traced(void *stops) {
    if (ptrace(PTRACE_TRACEME, 0, 0, 0) < 0) _exit(1);
    if (!stops) return NULL;
    stopped_thread = gettid();
    (void) raise(SIGURG);
    return NULL;
}

/* The workload of the next test. Only its parent can reap what it leaves. */
[[noreturn]] static void leave_strays(void) {
    pthread_t ends, stops;
    if (pthread_create(&ends, NULL, be_traced, NULL) != 0 || pthread_join(ends, NULL) != 0 ||
        pthread_create(&stops, NULL, be_traced, &stopped_thread) != 0)
        _exit(1);
    while (!stopped_thread) (void) poll(NULL, 0, 1);
    wait_state(stopped_thread, 't');
    pid_t sibling = sys_clone(CLONE_PARENT, NULL);
    if (sibling <= 0) _exit(1);
    for (int i = 0; i < LOOKS; i++, (void) poll(NULL, 0, 2))
        if (kill(sibling, 0) < 0) _exit(7);
    _exit(1);
}

static void test_what_a_sandbox_leaves_to_its_parent_is_reaped_without_a_record(void **state) {
    (void) state;
    need_node();
    char self[PROGRAM_PATH_MAX], exits[PATHS_FULL_MAX];
    assert_int_equal(program_self(self, NULL), 0);
    auto_free char *script = mem_printf("kill -STOP $$; exec '%s' leave-strays", self);
    for (int adopted = 0; adopted < 2; adopted++) {
        struct node n;
        struct stat st;
        node_start(&n);
        pid_t pid = start_t1(&n, script);
        wait_state(pid, 'T');
        if (adopted) node_kill_keeper(&n);
        assert_int_equal(kill(pid, SIGCONT), 0);
        size_t e = node_exit(&n, T1, 1);
        assert_int_equal(n.exits[e].wait_status, 7 << 8);
        assert_int_equal(stat(paths_run(&n.paths, "exits", exits), &st), 0);
        assert_int_equal(st.st_size, sizeof(struct record_exit));
        node_stop(&n);
    }
}

/* Holds PID before its exit, also after SIGKILL, for as long as it lives itself. */
[[noreturn]] static void hold_at_exit(pid_t pid, int cgroup, int ready) {
    (void) alarm(20); /* if nobody kills it */
    if (fd_write_file(cgroup, "cgroup.procs", "0") < 0 ||
        ptrace(PTRACE_SEIZE, pid, 0, PTRACE_O_TRACEEXIT) < 0 || write(ready, "", 1) != 1)
        _exit(1);
    for (;;) (void) pause();
}

static void test_close_ends_a_sandbox_whose_first_process_is_traced(void **state) {
    (void) state;
    need_node();
    if (cgroup_mode() != CGROUP_MODE_V2 && cgroup_mode() != CGROUP_MODE_HYBRID) skip();
    struct node n;
    int ready[2], status;
    node_start(&n);
    pid_t pid = start_t1(&n, "exec sleep 1000");
    assert_int_equal(cgroup_make(n.paths.cgroup, "none", &(struct cgroup_limits){0}, NULL), 0);
    auto_fd int cgroup = cgroup_open_v2(n.paths.cgroup, "none");
    assert_int_equal(pipe2(ready, O_CLOEXEC), 0);
    pid_t tracer = fork();
    if (tracer == 0) hold_at_exit(pid, cgroup, ready[1]);
    fd_close(&ready[1]);
    assert_int_equal(read(ready[0], &(char){0}, 1), 1);
    fd_close(&ready[0]);
    assert_int_equal(what(node_task(&n, ORLOP__KEEPER_REQUEST__WHAT_CLOSE, T1)),
                     ORLOP__KEEPER_MESSAGE__WHAT_CLOSED);
    assert_int_equal(waitpid(tracer, &status, 0), tracer);
    node_stop(&n);
    assert_int_equal(cgroup_remove(n.paths.cgroup, "none", NULL), 0);
    assert_int_equal(cgroup_remove_parent(n.paths.cgroup, NULL), 0);
    assert_int_equal(status, SIGKILL);
}

/* That file would wait while the process is within execve(2). Here it is empty. */
static void test_a_tenants_sandbox_is_adopted_without_its_stat(void **state) {
    (void) state;
    need_node();
    if (cgroup_mode() != CGROUP_MODE_V2 && cgroup_mode() != CGROUP_MODE_HYBRID) skip();
    struct node n;
    char number[16], path[32];
    node_start(&n);
    n.relayed = true;
    pid_t pid = start_t1(&n, "exec sleep 1000");
    snprintf(number, sizeof number, "%d", (int) pid);
    snprintf(path, sizeof path, "/proc/%d/stat", (int) pid);
    assert_int_equal(cgroup_make(n.paths.cgroup, "none", &(struct cgroup_limits){0}, NULL), 0);
    auto_fd int cgroup = cgroup_open_v2(n.paths.cgroup, "none");
    assert_int_equal(fd_write_file(cgroup, "cgroup.procs", number), 0);
    assert_int_equal(mount("/dev/null", path, NULL, MS_BIND, NULL), 0);
    node_kill_keeper(&n);
    node_settle(&n);
    assert_int_equal(umount2(path, MNT_DETACH), 0);
    char log[PATHS_FULL_MAX];
    bool adopted = comes_to_say(paths_run(&n.paths, "logs/keeper.log", log), "tasks=1 living=1");
    kill(pid, SIGKILL);
    (void) node_exit(&n, T1, 1);
    node_stop(&n);
    assert_int_equal(cgroup_remove(n.paths.cgroup, "none", NULL), 0);
    assert_int_equal(cgroup_remove_parent(n.paths.cgroup, NULL), 0);
    assert_true(adopted);
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "leave-strays") == 0) leave_strays();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_keeper_death_while_running_is_adopted_with_exit_code),
        cmocka_unit_test(test_anchor_killed_is_replaced_and_keeps_the_keeper),
        cmocka_unit_test(test_anchor_adopts_a_keeper_that_came_beside_its_own),
        cmocka_unit_test(test_start_waits_until_the_anchor_can_hold_it),
        cmocka_unit_test(test_anchor_takes_the_last_words_of_a_dead_keeper),
        cmocka_unit_test(test_exit_code_that_only_a_slow_anchor_knows),
        cmocka_unit_test(test_end_without_keeper_and_anchor_is_unknown),
        cmocka_unit_test(test_exit_that_nobody_reaps_is_unknown),
        cmocka_unit_test(test_start_cut_off_never_ran_also_when_pid_1_reaps_it),
        cmocka_unit_test(test_start_repeated_after_one_cut_off_has_run),
        cmocka_unit_test(test_anchor_terminated_leaves_keeper_and_sandboxes),
        cmocka_unit_test(test_anchor_of_another_version_takes_the_keeper_along),
        cmocka_unit_test(test_what_a_sandbox_leaves_to_its_parent_is_reaped_without_a_record),
        cmocka_unit_test(test_close_ends_a_sandbox_whose_first_process_is_traced),
        cmocka_unit_test(test_a_tenants_sandbox_is_adopted_without_its_stat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
