// SPDX-License-Identifier: Apache-2.0
/* Several members: who joins, who leads, what is lost (nothing that was acknowledged). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "members.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/raft/rpc.h"

static void three(struct cluster *c) {
    cluster_begin(c);
    member_open(c, 1);
    member_join(c, 2, false);
    member_join(c, 3, false);
}

static void test_members_join_one_that_began_alone(void **) {
    struct cluster c;
    struct store_view v;
    cluster_begin(&c);
    member_open(&c, 1);
    cluster_write(&c, 5);
    member_join(&c, 2, false);
    member_join(&c, 3, false);
    cluster_write(&c, 7);
    cluster_same(&c, 12);
    store_get_membership_status(cluster_leader(&c)->store, &v);
    assert_int_equal(v.n, 3);
    for (size_t i = 0; i < v.n; i++) {
        assert_int_equal(v.members[i].role, STORE_VOTER);
        assert_true(v.members[i].heard);
    }
    cluster_end(&c);
}

static void test_member_that_is_too_old_does_not_count_as_reachable(void **) {
    struct cluster c;
    struct store_view v;
    three(&c);
    cluster_write(&c, 1);
    struct store *leader = cluster_leader(&c)->store;
    const uint64_t old = cluster_leader(&c)->id % 3 + 1;
    store_set_too_old(leader, old, true);
    store_get_membership_status(leader, &v);
    for (size_t i = 0; i < v.n; i++) {
        assert_int_equal(v.members[i].too_old, v.members[i].id == old);
        assert_false(v.members[i].too_old && v.members[i].heard);
    }
    cluster_end(&c);
}

static void test_members_elect_another_when_the_leader_ends(void **) {
    struct cluster c;
    three(&c);
    cluster_write(&c, 1);
    uint64_t first = cluster_leader(&c)->id;
    member_close(&c, first);
    assert_int_not_equal(cluster_leader(&c)->id, first);
    cluster_write(&c, 2);
    member_open(&c, first);
    cluster_write(&c, 4);
    cluster_same(&c, 7);
    cluster_end(&c);
}

static long sync_ms; /* what a disk needs for it */

__attribute__((visibility("default"))) int fsync(int fd) {
    (void) nanosleep(&(struct timespec){.tv_nsec = sync_ms * 1000000}, NULL);
    return (int) syscall(SYS_fsync, fd);
}

/* Here a vote takes longer than an election has at first. */
static void test_members_elect_one_with_slow_disks(void **) {
    struct cluster c;
    three(&c);
    cluster_write(&c, 1);
    uint64_t first = cluster_leader(&c)->id;
    sync_ms = 100;
    member_close(&c, first);
    assert_int_not_equal(cluster_leader(&c)->id, first);
    sync_ms = 0;
    cluster_write(&c, 2);
    cluster_end(&c);
}

static bool nobody_cut_leads(struct cluster *c) {
    for (uint64_t id = 1; id <= MEMBERS_MAX; id++)
        if (c->cut[id] && c->members[id].leading) return false;
    return true;
}

/* Cut off it stops leading, says so to who asks for a confirmation, and follows when it is back. */
static void test_members_go_on_without_a_leader_that_is_cut_off(void **) {
    struct cluster c;
    three(&c);
    struct member *old = cluster_leader(&c);
    uint64_t term = old->term;
    member_cut(&c, old->id, true);
    cluster_write(&c, 10);
    assert_true(cluster_leader(&c)->term > term);
    cluster_until(&c, nobody_cut_leads);
    member_cut(&c, old->id, false);
    cluster_write(&c, 20);
    cluster_same(&c, 30);
    assert_int_equal(cluster_leader(&c)->leading, true);
    cluster_end(&c);
}

static void on_confirmed(void *ctx, int status) {
    int *said = ctx;
    said[0]++;
    said[1] = status;
}

static int *confirmations;
static int wanted;
static bool are_confirmed(struct cluster *) {
    return confirmations[0] == wanted;
}

static int confirm(struct cluster *c, struct member *m, int n) {
    int said[2] = {0};
    confirmations = said;
    wanted = n;
    for (int i = 0; i < n; i++)
        assert_int_equal(store_confirm_leadership(m->store, on_confirmed, said), 0);
    assert_int_equal(said[0], 0); /* never within the call */
    cluster_until(c, are_confirmed);
    return said[1];
}

/* On a busy machine another one may lead meanwhile: then that one is asked. */
static struct member *confirmed_leader(struct cluster *c, int n) {
    for (;;) {
        struct member *m = cluster_leader(c);
        uint64_t term = m->term;
        int r = confirm(c, m, n);
        if (r == 0) return m;
        assert_true(!m->leading || m->term != term);
    }
}

static void test_members_confirm_who_leads(void **) {
    struct cluster c;
    cluster_begin(&c);
    member_open(&c, 1);
    (void) confirmed_leader(&c, 3);
    member_join(&c, 2, false);
    member_join(&c, 3, false);
    struct member *leader = confirmed_leader(&c, 100);
    member_cut(&c, leader->id, true);
    assert_int_equal(confirm(&c, leader, 2), -EAGAIN);
    assert_int_equal(store_confirm_leadership(leader->store, on_confirmed, NULL), -EAGAIN);
    cluster_end(&c);
}

/* The log no longer begins at its begin: the new one needs the snapshot. */
static void test_members_learn_from_a_snapshot(void **) {
    struct cluster c;
    setenv("ORLOP_TEST_SNAPSHOT_ENTRIES", "50", 1);
    cluster_begin(&c);
    member_open(&c, 1);
    for (int i = 0; i < 200; i++) cluster_write(&c, 1);
    member_join(&c, 2, true);
    cluster_write(&c, 1);
    cluster_same(&c, 201);
    assert_true(c.members[2].restored > 0);
    member_close(&c, 2);
    for (int i = 0; i < 200; i++) cluster_write(&c, 1);
    member_open(&c, 2);
    cluster_same(&c, 401);
    unsetenv("ORLOP_TEST_SNAPSHOT_ENTRIES");
    cluster_end(&c);
}

static int copy_file(const char *from, const char *to, const char *name) {
    auto_fd int a = open(from, O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_fd int b = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_free char *data = NULL;
    size_t n;
    int r = fd_read_file(a, name, 1 << 30, &data, &n);
    return r < 0 ? r : fd_replace_file(b, name, data, n, 0600);
}

/* Killed when the leader's snapshot was written, and the log did not name it yet: it comes again. */
static void test_members_take_up_a_snapshot_that_was_interrupted(void **) {
    struct cluster c;
    cluster_begin(&c);
    member_open(&c, 1);
    member_join(&c, 2, true);
    cluster_write(&c, 1);
    cluster_same(&c, 1);
    member_close(&c, 2);
    setenv("ORLOP_TEST_SNAPSHOT_ENTRIES", "50", 1);
    member_close(&c, 1);
    member_open(&c, 1);
    for (int i = 0; i < 200; i++) cluster_write(&c, 1);
    member_close(&c, 1);
    int copied = 0;
    DIR *list = opendir(c.members[1].dir);
    for (struct dirent *e = readdir(list); e; e = readdir(list)) {
        if (!str_starts(e->d_name, "snapshot-")) continue;
        assert_int_equal(copy_file(c.members[1].dir, c.members[2].dir, e->d_name), 0);
        copied++;
    }
    closedir(list);
    assert_true(copied > 0);
    member_open(&c, 2);
    assert_int_equal(c.members[2].sum,
                     0); /* what it has is known to be committed when there is a leader */
    member_close(&c, 2);
    member_open(&c, 1);
    member_open(&c, 2);
    cluster_write(&c, 1);
    cluster_same(&c, 202);
    assert_true(c.members[2].restored > 0);
    unsetenv("ORLOP_TEST_SNAPSHOT_ENTRIES");
    cluster_end(&c);
}

/* So many in a row. A busy machine may elect once in between; a member that hears no leader stands for
 * election again and again. */
static uint64_t write_in_one_term(struct cluster *c, int n) {
    uint64_t written = 0, term = 0;
    for (int in_a_row = 0; in_a_row < n; in_a_row++, written++) {
        cluster_write(c, 1);
        uint64_t now = cluster_leader(c)->term;
        if (now != term) in_a_row = 0;
        term = now;
        assert_true(written < 10 * (uint64_t) n);
    }
    return written;
}

static void on_transferred(void *ctx) {
    *(bool *) ctx = true;
}

static void hand_over(struct cluster *c) {
    struct member *old = cluster_leader(c);
    while (cluster_leader(c) == old) { /* again when an election's time was too short */
        bool done = store_transfer_leadership(old->store, on_transferred, &done) < 0;
        do uv_run(&c->loop, UV_RUN_ONCE);
        while (!done);
        if (c->late) fail_msg("nobody else leads");
    }
}

/* A cluster in which the log of member ID has a disk of its own; fill() makes that full. */
static void begin_with_small_disk(struct cluster *c, uint64_t id) {
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0) skip();
    cluster_begin(c);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mkdir(c->members[id].dir, 0700), 0);
    assert_int_equal(mount("orlop-test", c->members[id].dir, "tmpfs", 0, "size=100m"), 0);
}

static int fill(const struct cluster *c, uint64_t id) { /* the file that does it */
    static const uint8_t block[4096];
    auto_fd int dir = open(c->members[id].dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int filler = openat(dir, "orlop-log-filler", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    while (write(filler, block, sizeof block) > 0) {
    }
    return filler;
}

static void end_with_small_disk(struct cluster *c, uint64_t id) {
    member_close(c, id);
    assert_int_equal(umount2(c->members[id].dir, MNT_DETACH), 0);
    cluster_end(c);
}

/* On a disk without room a member goes on hearing the leader, also a new one, and has all when there is
 * room again. */
static void test_members_go_on_when_one_disk_is_full(void **) {
    struct cluster c;
    uint64_t sum = 0;
    begin_with_small_disk(&c, 3);
    member_open(&c, 1);
    member_join(&c, 2, false);
    member_join(&c, 3, false);
    cluster_write(&c, ++sum);
    int filler = fill(&c, 3);
    uint64_t total = sum + write_in_one_term(&c, 3000);
    assert_true(c.members[3].sum < total);
    hand_over(&c);
    cluster_write(&c, 1);
    total++;
    assert_int_equal(ftruncate(filler, 0), 0);
    fd_close(&filler);
    cluster_write(&c, 1);
    cluster_same(&c, total + 1);
    end_with_small_disk(&c, 3);
}

/* Some entries it takes all the same: without them two such members could write nothing vital. */
static void test_member_takes_some_entries_each_time_its_disk_is_full(void **) {
    struct cluster c;
    uint64_t sum = 0;
    begin_with_small_disk(&c, 3);
    member_open(&c, 1);
    member_join(&c, 2, false);
    member_join(&c, 3, false);
    c.write_bytes = 150 << 10;
    cluster_write(&c, ++sum);
    for (int round = 0; round < 2; round++) {
        cluster_same(&c, sum);
        int filler = fill(&c, 3);
        for (int i = 0; i < 4; i++, sum++) cluster_write(&c, 1);
        cluster_same(&c, sum);
        assert_int_equal(ftruncate(filler, 0), 0);
        fd_close(&filler);
        cluster_write(&c, 1);
        sum++;
    }
    end_with_small_disk(&c, 3);
}

/* Its writes are refused, so one that has room takes the lead. */
static void test_members_are_led_by_one_with_room(void **) {
    struct cluster c;
    begin_with_small_disk(&c, 1);
    member_open(&c, 1);
    member_join(&c, 2, false);
    member_join(&c, 3, false);
    cluster_write(&c, 1);
    int filler = fill(&c, 1);
    cluster_write(&c, 1);
    assert_int_not_equal(cluster_leader(&c)->id, 1);
    fd_close(&filler);
    end_with_small_disk(&c, 1);
}

static void test_members_hand_over(void **) {
    struct cluster c;
    three(&c);
    hand_over(&c);
    cluster_write(&c, 3);
    cluster_same(&c, 3);
    cluster_end(&c);
}

static void test_members_all_come_back(void **) {
    struct cluster c;
    three(&c);
    cluster_write(&c, 9);
    for (uint64_t id = 1; id <= 3; id++) member_close(&c, id);
    for (uint64_t id = 1; id <= 3; id++) member_open(&c, id);
    cluster_write(&c, 1);
    cluster_same(&c, 10);
    cluster_end(&c);
}

/* What it says is committed, of what it has: a heartbeat at entry 861 says nothing of 862. */
static void test_message_commits_nothing_behind_its_last_entry(void **) {
    uint64_t word = 0;
    struct raft_entry entry = {.term = 3, .type = RAFT_COMMAND, .buf = {&word, sizeof word}};
    struct raft_message m = {0}, got;
    m.type = 1; /* AppendEntries, whatever this version calls it */
    for (unsigned n = 0; n < 2; n++) {
        m.append_entries = (struct raft_append_entries){.term = 3,
                                                        .prev_log_index = 861,
                                                        .prev_log_term = 2,
                                                        .leader_commit = 870,
                                                        .entries = &entry,
                                                        .n_entries = n};
        struct rpc_out out;
        struct rpc_in in;
        uint8_t bytes[256];
        assert_int_equal(rpc_encode(&m, &out), 0);
        size_t len = rpc_copy_encoded_bytes(&out, bytes, sizeof bytes);
        const uint8_t *at = bytes;
        rpc_in_init(&in);
        assert_int_equal(rpc_feed_input(&in, &at, &len), 1);
        assert_int_equal(rpc_decode(&in, 2, "2", &got), 0);
        assert_int_equal(got.append_entries.leader_commit, 861 + n);
        rpc_free(&got);
        rpc_in_fini(&in);
        rpc_out_fini(&out);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_message_commits_nothing_behind_its_last_entry),
        cmocka_unit_test(test_members_join_one_that_began_alone),
        cmocka_unit_test(test_member_that_is_too_old_does_not_count_as_reachable),
        cmocka_unit_test(test_members_elect_another_when_the_leader_ends),
        cmocka_unit_test(test_members_elect_one_with_slow_disks),
        cmocka_unit_test(test_members_go_on_without_a_leader_that_is_cut_off),
        cmocka_unit_test(test_members_confirm_who_leads),
        cmocka_unit_test(test_members_learn_from_a_snapshot),
        cmocka_unit_test(test_members_take_up_a_snapshot_that_was_interrupted),
        cmocka_unit_test(test_members_go_on_when_one_disk_is_full),
        cmocka_unit_test(test_member_takes_some_entries_each_time_its_disk_is_full),
        cmocka_unit_test(test_members_are_led_by_one_with_room),
        cmocka_unit_test(test_members_hand_over),
        cmocka_unit_test(test_members_all_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
