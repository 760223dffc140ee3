// SPDX-License-Identifier: Apache-2.0
/* Schedulers in processes of their own, with certificates, on one machine's loopback: a one-machine
 * install takes in two others; whoever is asked, the leader answers; one that dies is replaced. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"
#include "proto/identity/seal.h"

enum { SCHEDULERS = 3, PATIENCE_MS = 60000, PORT = 7670 };

struct scheduler {
    char run[96], state[96], address[32], name[16];
    pid_t pid;
    struct cli cli;
    struct client *client;
};

struct world {
    char dir[64];
    char *ca, *ca_key;
    struct scheduler s[SCHEDULERS + 1]; /* from 1 */
};

/* --- the world ------------------------------------------------------------------------------- */

static bool own_loopback(void) {
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0) return false;
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
}

static void run_scheduler(struct world *w, int i) {
    struct scheduler *s = &w->s[i];
    s->pid = fork();
    if (s->pid) return;
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* also when a check has failed */
    execl(SCHEDULER_PROGRAM, "scheduler", "--run-dir", s->run, "--state-dir", s->state, NULL);
    _exit(127);
}

static void end_scheduler(struct world *w, int i, int signum) {
    if (!w->s[i].pid) return;
    kill(w->s[i].pid, signum);
    waitpid(w->s[i].pid, NULL, 0);
    w->s[i].pid = 0;
}

static struct client *client_of(struct world *w, int i) {
    struct scheduler *s = &w->s[i];
    struct err err = {0};
    if (s->client) return s->client;
    s->cli = (struct cli){.run_dir = s->run, .state_dir = s->state};
    assert_int_equal(cli_paths(&s->cli), 0);
    assert_int_equal(client_try_open(&s->cli, PATIENCE_MS, &s->client, &err), 0);
    client_set_retry_ms(s->client, PATIENCE_MS);
    return s->client;
}

static void name_scheduler(struct scheduler *s, const char *dir, int i) {
    snprintf(s->run, sizeof s->run, "%s/%d/run", dir, i);
    snprintf(s->state, sizeof s->state, "%s/%d/state", dir, i);
    snprintf(s->address, sizeof s->address, "127.0.0.1:%d", PORT + i);
    snprintf(s->name, sizeof s->name, "m%d", i);
}

static int set_up(void **state) {
    static struct world w;
    struct err err = {0};
    w = (struct world){0};
    if (!own_loopback()) skip();
    char dir[] = "/tmp/orlop-test-cluster-XXXXXX";
    assert_non_null(mkdtemp(dir));
    snprintf(w.dir, sizeof w.dir, "%s", dir);
    assert_int_equal(cert_new_key(&w.ca_key, &err), 0);
    assert_int_equal(cert_new_ca(w.ca_key, &w.ca, &err), 0);
    for (int i = 1; i <= SCHEDULERS; i++) name_scheduler(&w.s[i], dir, i);
    *state = &w;
    return 0;
}

static int tear_down(void **state) {
    struct world *w = *state;
    for (int i = 1; i <= SCHEDULERS; i++) {
        client_close(w->s[i].client);
        end_scheduler(w, i, SIGKILL);
    }
    mem_free(w->ca);
    cert_wipe_and_free_key(w->ca_key);
    return fd_remove_tree(AT_FDCWD, w->dir);
}

/* All read one log. */
static void give_key(struct world *w, const char *dir) {
    char first[128];
    struct seal *s;
    uint8_t key[SEAL_KEY_LEN];
    snprintf(first, sizeof first, "%s/cluster", w->s[1].state);
    assert_int_equal(seal_new(first, &s, NULL), 0);
    assert_int_equal(seal_get_or_create_key(s, key, NULL), 0);
    assert_int_equal(seal_save_key(dir, key, NULL), 0);
    seal_free(s);
}

/* What `orlop init` and `orlop join` leave in STATE/cluster: who I is, and who there is. */
static void give_identity(struct world *w, int i) {
    char dir[128];
    struct err err = {0};
    char *key, *request, *cert;
    int64_t now = clock_unix_ms() / 1000;
    struct cert_grant grant = {
        .role = ROLE_SCHEDULER, .name = w->s[i].name, .now_s = now, .days = 1};
    snprintf(dir, sizeof dir, "%s/cluster", w->s[i].state);
    assert_int_equal(cert_new_key(&key, &err), 0);
    assert_int_equal(cert_create_csr(key, &request, &err), 0);
    assert_int_equal(cert_issue(w->ca, w->ca_key, request, &grant, &cert, &err), 0);
    if (identity_save(dir, w->ca, cert, key, &err) < 0) fail_msg("%s", err.text);
    give_key(w, dir);
    cert_wipe_and_free_key(key);
    mem_free(request);
    mem_free(cert);
    Orlop__Members m = ORLOP__MEMBERS__INIT;
    Orlop__Member all[2] = {ORLOP__MEMBER__INIT, ORLOP__MEMBER__INIT}, *list[] = {&all[0], &all[1]};
    all[0].id = 1;
    all[0].node = w->s[1].name;
    all[0].address = w->s[1].address;
    all[1].node = w->s[i].name;
    all[1].address = w->s[i].address;
    m.members = list;
    m.n_members = i == 1 ? 1 : 2;
    if (members_save(dir, &m, &err) < 0) fail_msg("%s", err.text);
}

/* --- requests -------------------------------------------------------------------------------- */

static int write_one(struct world *w, int asked, int n, struct err *err) {
    struct client *c = client_of(w, asked);
    struct arena a;
    Orlop__WriteAnswer *answer;
    char name[32];
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent content = ORLOP__STORED_CONTENT__INIT;
    Orlop__RequestId id;
    snprintf(name, sizeof name, "c%d", n);
    client_request_id(c, &id);
    content.name = name;
    content.config = true;
    content.data = (ProtobufCBinaryData){1, (uint8_t *) name};
    r.request = &id;
    r.content = &content;
    arena_init(&a, 1 << 20);
    int e = client_try(c, ORLOP__METHOD__CONTENT_CREATE, &r, &a, &answer, err);
    arena_fini(&a);
    return e;
}

static void write_to(struct world *w, int asked, int n) {
    struct err err = {0};
    if (write_one(w, asked, n, &err) < 0) fail_msg("write %d to m%d: %s", n, asked, err.text);
}

static size_t count(struct world *w, int asked) {
    struct arena a;
    struct err err = {0};
    Orlop__ContentListAnswer *answer;
    Orlop__ContentListRequest r = ORLOP__CONTENT_LIST_REQUEST__INIT;
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, asked), ORLOP__METHOD__CONTENT_LIST, &r, &a, &answer, &err);
    if (e < 0) fail_msg("list of m%d: %s", asked, err.text);
    size_t n = answer->n_contents;
    arena_fini(&a);
    return n;
}

/* How many vote, as I sees it; *ret_leader: 0 = none that it hears of. */
static size_t voters(struct world *w, int i, int *ret_leader) {
    struct arena a;
    struct err err = {0};
    Orlop__MemberListAnswer *answer;
    Orlop__Empty r = ORLOP__EMPTY__INIT;
    size_t n = 0;
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, i), ORLOP__METHOD__MEMBER_LIST, &r, &a, &answer, &err);
    if (e < 0) fail_msg("members of m%d: %s", i, err.text);
    *ret_leader = 0;
    for (size_t k = 0; k < answer->n_members; k++) {
        if (answer->members[k]->voter) n++;
        if (answer->members[k]->leads) *ret_leader = answer->members[k]->member->node[1] - '0';
    }
    arena_fini(&a);
    return n;
}

static int wait_for(struct world *w, int i, size_t n, int not_leader) {
    int leader;
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    while (voters(w, i, &leader) != n || !leader || leader == not_leader) {
        if (clock_mono_ms() > end) fail_msg("m%d does not see %zu voters and a leader", i, n);
        (void) client_wait(client_of(w, i), 20);
    }
    return leader;
}

static void start(struct world *w, int n) {
    run_scheduler(w, 1);
    write_to(w, 1, 0); /* as a one-machine install */
    end_scheduler(w, 1, SIGTERM);
    for (int i = 1; i <= n; i++) {
        give_identity(w, i);
        run_scheduler(w, i);
    }
}

static void start_three(struct world *w) {
    start(w, SCHEDULERS);
    for (int i = 1; i <= SCHEDULERS; i++) wait_for(w, i, SCHEDULERS, 0);
}

static bool hears_all(struct world *w, int i) {
    struct arena a;
    Orlop__MemberListAnswer *answer;
    Orlop__Empty r = ORLOP__EMPTY__INIT;
    struct err err = {0};
    size_t n = 0;
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, i), ORLOP__METHOD__MEMBER_LIST, &r, &a, &answer, &err);
    for (size_t k = 0; e == 0 && k < answer->n_members; k++) n += answer->members[k]->heard != 0;
    arena_fini(&a);
    return n == SCHEDULERS;
}

/* That others have made to I. */
static size_t count_connections(int i) {
    char established[16];
    auto_free char *table = NULL;
    size_t n = 0;
    snprintf(established, sizeof established, ":%04X 01 ", PORT + i);
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/self/net/tcp", 1 << 20, &table, NULL), 0);
    for (const char *at = table; (at = strstr(at, established)); at++) n++;
    return n;
}

/* Each has a connection for Raft, and one for requests. Followers hear each other, too: also one that was still joining
 * when the other first spoke. */
static void wait_for_peers(struct world *w, int i) {
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    while (!hears_all(w, i) || count_connections(i) != (size_t) 2 * (SCHEDULERS - 1)) {
        if (clock_mono_ms() > end)
            fail_msg("m%d hears all: %d; by %zu connections", i, hears_all(w, i),
                     count_connections(i));
        (void) client_wait(client_of(w, i), 20);
    }
}

/* --- tests ----------------------------------------------------------------------------------- */

static void test_cluster_of_three_answers_whoever_is_asked(void **state) {
    struct world *w = *state;
    start_three(w);
    for (int i = 1; i <= SCHEDULERS; i++) write_to(w, i, i);
    for (int i = 1; i <= SCHEDULERS; i++) assert_int_equal(count(w, i), 1 + SCHEDULERS);
    for (int i = 1; i <= SCHEDULERS; i++) wait_for_peers(w, i);
}

/* Asked is always another one than who dies. */
static void test_cluster_goes_on_without_its_leader(void **state) {
    struct world *w = *state;
    start_three(w);
    int n = 1;
    static const int signals[] = {SIGKILL, SIGTERM, SIGKILL};
    for (size_t round = 0; round < array_len(signals); round++) {
        int leader = wait_for(w, 1, SCHEDULERS, 0), asked = leader % SCHEDULERS + 1;
        for (int i = 0; i < 10; i++) write_to(w, asked, n++);
        end_scheduler(w, leader, signals[round]);
        for (int i = 0; i < 10; i++) write_to(w, asked, n++);
        assert_int_equal(count(w, asked), n);
        run_scheduler(w, leader);
        wait_for(w, leader, SCHEDULERS, 0);
        assert_int_equal(count(w, leader), n);
    }
}

static int ask_logs(struct world *w, int i) {
    struct arena a;
    struct err err = {0};
    Orlop__LogBatch *answer;
    Orlop__LogsRequest r = ORLOP__LOGS_REQUEST__INIT;
    r.app = "shop";
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, i), ORLOP__METHOD__LOGS, &r, &a, &answer, &err);
    arena_fini(&a);
    return e;
}

static void test_cluster_without_a_majority_says_so(void **state) {
    struct world *w = *state;
    struct err err = {0};
    start_three(w);
    assert_int_equal(ask_logs(w, 1), -ENOENT);
    end_scheduler(w, 2, SIGKILL);
    end_scheduler(w, 3, SIGKILL);
    /* It may still take itself for the leader, while the others might have made that app. */
    client_set_retry_ms(client_of(w, 1), 500);
    assert_int_equal(ask_logs(w, 1), -EAGAIN);
    client_set_retry_ms(client_of(w, 1), 5000);
    assert_int_equal(write_one(w, 1, 7, &err), -EAGAIN);
    assert_non_null(strstr(err.text, "1 of 3 schedulers are reachable"));
    run_scheduler(w, 2);
    client_set_retry_ms(client_of(w, 1), PATIENCE_MS);
    write_to(w, 1, 8);
}

static int recover(struct world *w, int i, const char **lost, size_t n, struct err *err) {
    struct arena a;
    Orlop__WriteAnswer *answer;
    Orlop__MemberRecoverRequest r = ORLOP__MEMBER_RECOVER_REQUEST__INIT;
    r.lost = lost;
    r.n_lost = n;
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, i), ORLOP__METHOD__MEMBER_RECOVER, &r, &a, &answer, err);
    arena_fini(&a);
    return e;
}

/* Until the others are heard no more, and nobody leads, there is nothing to recover from. */
static void wait_until_lost(struct world *w) {
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    for (struct err err = {0}; !strstr(err.text, "confirm each with --lost");) {
        err = (struct err){0};
        assert_true(recover(w, 1, NULL, 0, &err) < 0);
        if (clock_mono_ms() > end) fail_msg("%s", err.text);
        (void) client_wait(client_of(w, 1), 20);
    }
}

/* Those that were given up, and come back all the same, have a majority among themselves. */
static void test_cluster_recovers_from_a_lost_majority(void **state) {
    struct world *w = *state;
    struct err err = {0};
    const char *lost[] = {w->s[2].name, w->s[3].name};
    start_three(w);
    write_to(w, 2, 1);
    assert_int_equal(recover(w, 1, lost, 2, &err), -EINVAL);
    assert_non_null(strstr(err.text, "the cluster has a leader"));
    end_scheduler(w, 2, SIGKILL);
    end_scheduler(w, 3, SIGKILL);
    wait_until_lost(w);
    assert_int_equal(recover(w, 1, lost, 2, &err), 0);
    waitpid(w->s[1].pid, NULL, 0);
    run_scheduler(w, 1);
    write_to(w, 1, 2);
    assert_int_equal(wait_for(w, 1, 1, 0), 1);
    assert_int_equal(count(w, 1), 3);
    run_scheduler(w, 2);
    run_scheduler(w, 3);
    assert_int_equal(write_one(w, 2, 3, &err), -EKEYREVOKED);
    assert_int_equal(write_one(w, 3, 3, &err), -EKEYREVOKED);
    assert_int_equal(count(w, 1), 3);
}

static int remove_member(struct world *w, int asked, int which, struct err *err) {
    struct arena a;
    Orlop__WriteAnswer *answer;
    Orlop__MemberRemoveRequest r = ORLOP__MEMBER_REMOVE_REQUEST__INIT;
    r.node = w->s[which].name;
    arena_init(&a, 1 << 20);
    int e = client_try(client_of(w, asked), ORLOP__METHOD__MEMBER_REMOVE, &r, &a, &answer, err);
    arena_fini(&a);
    return e;
}

/* Who is asked on a machine that is no scheduler any more is told so, without a restart of it. */
static void wait_until_out(struct world *w, int i) {
    struct err err = {0};
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    for (int n = 100; write_one(w, i, n, &err) != -EKEYREVOKED; n++) {
        if (clock_mono_ms() > end) fail_msg("m%d goes on: %s", i, err.text);
        (void) client_wait(client_of(w, i), 100);
    }
    assert_non_null(strstr(err.text, "is no longer a scheduler of its cluster"));
}

/* The second one has no vote: it does not stand for election when it hears nobody. */
static void test_cluster_member_without_a_vote_is_told_that_it_is_out(void **state) {
    struct world *w = *state;
    struct err err = {0};
    start(w, 2);
    write_to(w, 2, 1);
    assert_int_equal(remove_member(w, 1, 2, &err), 0);
    wait_until_out(w, 2);
    assert_int_equal(write_one(w, 1, 2, &err), 0);
}

static void expect_takeover_refused(struct world *w, int i, int lost) {
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    for (struct err err = {0}; !strstr(err.text, "cannot take over: it was demoted");) {
        err = (struct err){0};
        assert_true(recover(w, i, (const char *[]){w->s[lost].name}, 1, &err) < 0);
        if (clock_mono_ms() > end) fail_msg("%s", err.text);
        (void) client_wait(client_of(w, i), 20);
    }
}

static void restart_scheduler(struct world *w, int i) {
    end_scheduler(w, i, SIGKILL);
    client_close(steal_ptr(&w->s[i].client));
    run_scheduler(w, i);
}

/* The leader disconnects when it commits the demotion, and dies before the other learns the outcome. */
static void test_cluster_member_being_demoted_does_not_take_over(void **state) {
    struct world *w = *state;
    struct err err = {0};
    start_three(w);
    const int leader = wait_for(w, 1, SCHEDULERS, 0), other = leader % SCHEDULERS + 1;
    const int third = other % SCHEDULERS + 1;
    assert_int_equal(remove_member(w, leader, third, &err), 0);
    end_scheduler(w, third, SIGKILL);
    wait_for(w, other, 2, 0);
    write_to(w, leader, 1); /* the Raft configuration has two voters by now */

    assert_int_equal(remove_member(w, leader, other, &err), 0);
    end_scheduler(w, leader, SIGKILL);
    expect_takeover_refused(w, other, leader);
    restart_scheduler(w, other);
    expect_takeover_refused(w, other, leader);
}

/* The refused request stays in the log, which a restarted scheduler cannot apply without a leader. */
static void test_cluster_member_takes_over_after_its_refused_demotion(void **state) {
    struct world *w = *state;
    struct err err = {0};
    start(w, 1);
    wait_for(w, 1, 1, 0);
    write_to(w, 1, 1);
    assert_int_equal(remove_member(w, 1, 1, &err), -EBUSY);
    for (int i = 2; i <= SCHEDULERS; i++) {
        give_identity(w, i);
        run_scheduler(w, i);
    }
    wait_for(w, 1, SCHEDULERS, 0);

    end_scheduler(w, 2, SIGKILL);
    end_scheduler(w, 3, SIGKILL);
    restart_scheduler(w, 1);
    wait_until_lost(w);
    assert_int_equal(recover(w, 1, (const char *[]){w->s[2].name, w->s[3].name}, 2, &err), 0);
}

static void test_cluster_only_voter_gives_up_its_learner(void **state) {
    struct world *w = *state;
    struct err err = {0};
    const char *lost[] = {w->s[2].name};
    start(w, 2);
    write_to(w, 2, 1);
    assert_int_equal(recover(w, 1, lost, 1, &err), -EINVAL);

    end_scheduler(w, 2, SIGKILL);
    wait_until_lost(w);
    assert_int_equal(recover(w, 1, lost, 1, &err), 0);
    waitpid(w->s[1].pid, NULL, 0);
    run_scheduler(w, 1);
    write_to(w, 1, 2);
    assert_int_equal(remove_member(w, 1, 2, &err), -ENOENT);
    run_scheduler(w, 2);
    wait_until_out(w, 2);
}

/* It lets another one lead first, is told that it is out, and disturbs nobody. */
struct waiting {
    bool over;
    struct err err;
};

static void wait_over(void *ctx, struct bus_stream *, const struct err *err) {
    struct waiting *x = ctx;
    x->over = true;
    x->err = *err;
}

/* For a container that never comes. */
static void wait_for_task(struct world *w, int asked, struct waiting *x) {
    static const struct bus_stream_ops ops = {.closed = wait_over};
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    struct bus_stream *s;
    q.app = "shop";
    q.task = "shop-web-1";
    q.seen_mark = 1;
    q.hold_ms = PATIENCE_MS;
    assert_int_equal(bus_request_pb(client_conn(client_of(w, asked)), ORLOP__METHOD__TASK_INSPECT,
                                    &q.base, &ops, x, &s),
                     0);
}

static void test_cluster_lets_its_leader_go(void **state) {
    struct world *w = *state;
    struct err err = {0};
    start_three(w);
    int leader = wait_for(w, 1, SCHEDULERS, 0), other = leader % SCHEDULERS + 1;
    struct waiting x = {0};
    write_to(w, other, 1);
    wait_for_task(w, leader, &x);
    assert_int_equal(count(w, leader), 2); /* it waits by now */
    assert_int_equal(remove_member(w, other, leader, &err), 0);
    while (!x.over) client_run_once(client_of(w, leader));
    assert_int_equal(x.err.code, -EAGAIN); /* and not what it knows last */
    assert_int_not_equal(wait_for(w, other, SCHEDULERS - 1, leader), leader);
    write_to(w, other, 2);
    end_scheduler(w, leader, SIGKILL);
    run_scheduler(w, leader);
    assert_int_equal(write_one(w, leader, 3, &err), -EKEYREVOKED);
    assert_int_equal(count(w, other), 3);
    assert_int_equal(remove_member(w, other, leader, &err), -ENOENT);
}

static int take_part(void *ctx, const uint8_t *data, size_t len) {
    return buf_add(ctx, data, len);
}

struct upload {
    bool over;
    struct err err;
};

static void upload_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct upload *u = ctx;
    u->over = true;
    u->err = *err;
}

static struct err restore(struct world *w, int i, const struct buf *file, bool force) {
    static const struct bus_stream_ops ops = {.closed = upload_closed};
    Orlop__RestoreRequest q = ORLOP__RESTORE_REQUEST__INIT;
    struct upload u = {0};
    struct bus_stream *s;
    struct client *c = client_of(w, i);
    q.force = force;
    assert_int_equal(bus_request_pb(client_conn(c), ORLOP__METHOD__RESTORE, &q.base, &ops, &u, &s),
                     0);
    assert_int_equal(bus_send(s, file->data, file->len), 0);
    bus_end(s);
    while (!u.over) client_run_once(c);
    return u.err;
}

/* By way of a scheduler that does not lead. */
static void test_cluster_is_restored_from_a_backup(void **state) {
    struct world *w = *state;
    struct err err = {0};
    struct buf file;
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    start_three(w);
    int asked = wait_for(w, 1, SCHEDULERS, 0) % SCHEDULERS + 1;
    for (int i = 1; i <= 5; i++) write_to(w, asked, i);
    buf_init(&file, 1 << 20);
    assert_int_equal(
        client_stream(client_of(w, asked), ORLOP__METHOD__BACKUP, &q.base, take_part, &file, &err),
        0);
    for (int i = 6; i <= 9; i++) write_to(w, asked, i);
    file.data[file.len - 1] ^= 1;
    assert_int_equal(restore(w, asked, &file, false).code, -EBADMSG);
    assert_int_equal(count(w, asked), 10);
    file.data[file.len - 1] ^= 1;
    assert_int_equal(restore(w, asked, &file, false).code, 0);
    for (int i = 1; i <= SCHEDULERS; i++) assert_int_equal(count(w, i), 6);
    write_to(w, asked, 6);
    wait_for(w, asked, SCHEDULERS, 0);
    buf_fini(&file);
}

/* Alone it hears of no entry that counts, and would be taken for running until another one leads. */
static void test_cluster_member_without_its_key_does_not_start(void **state) {
    struct world *w = *state;
    char key[128];
    int status = 0;
    start_three(w);
    for (int i = 1; i <= SCHEDULERS; i++) end_scheduler(w, i, SIGKILL);
    snprintf(key, sizeof key, "%s/cluster/key", w->s[3].state);
    assert_int_equal(unlink(key), 0);
    run_scheduler(w, 3);
    int64_t end = clock_mono_ms() + PATIENCE_MS;
    while (waitpid(w->s[3].pid, &status, WNOHANG) == 0) {
        if (clock_mono_ms() > end) fail_msg("it runs without its key");
        usleep(10000);
    }
    w->s[3].pid = 0;
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 1);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_cluster_of_three_answers_whoever_is_asked),
        TEST(test_cluster_goes_on_without_its_leader),
        TEST(test_cluster_without_a_majority_says_so),
        TEST(test_cluster_recovers_from_a_lost_majority),
        TEST(test_cluster_is_restored_from_a_backup),
        TEST(test_cluster_member_without_a_vote_is_told_that_it_is_out),
        TEST(test_cluster_member_being_demoted_does_not_take_over),
        TEST(test_cluster_member_takes_over_after_its_refused_demotion),
        TEST(test_cluster_only_voter_gives_up_its_learner),
        TEST(test_cluster_lets_its_leader_go),
        TEST(test_cluster_member_without_its_key_does_not_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
