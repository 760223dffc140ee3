// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/raft/snapshot_frame.h"
#include "scheduler/raft/store.h"
#include "scheduler/raft/store_internal.h"

/* A state machine that is a sum and a count; each entry is one uint64. */
struct machine {
    uv_loop_t loop;
    struct store *store;
    uint64_t sum, count, bytes, last_idx;
    int acked, failed, snapshots;
    bool leading, closed;
    bool restored;
};

static void apply(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct machine *m = ctx;
    uint64_t v = 0;
    memcpy(&v, data, len < sizeof v ? len : sizeof v);
    m->sum += v;
    m->bytes += len;
    m->count++;
    m->last_idx = idx;
}

static int snapshot(void *ctx, uint8_t **ret, size_t *ret_len) {
    struct machine *m = ctx;
    uint64_t words[2] = {m->sum, m->count};
    m->snapshots++;
    *ret = mem_dup(words, sizeof words);
    *ret_len = sizeof words;
    return *ret ? 0 : -ENOMEM;
}

static int restore(void *ctx, uint64_t idx, const uint8_t *data, size_t len) {
    struct machine *m = ctx;
    uint64_t words[2];
    if (len != sizeof words) return -EBADMSG;
    memcpy(words, data, sizeof words);
    m->sum = words[0];
    m->count = words[1];
    m->last_idx = idx;
    m->restored = true;
    return 0;
}

static void leading(void *ctx, bool is, uint64_t term) {
    struct machine *m = ctx;
    (void) term;
    m->leading = is;
}

static const struct store_ops ops = {apply, snapshot, restore, leading, NULL};

static char dir[64];

static int fresh_dir(void **state) {
    (void) state;
    snprintf(dir, sizeof dir, "/tmp/orlop-test-store-XXXXXX");
    return mkdtemp(dir) ? 0 : -1;
}

static int drop_dir(void **state) {
    (void) state;
    return fd_remove_tree(AT_FDCWD, dir);
}

static int open_machine(struct machine *m, struct err *err) {
    *m = (struct machine){0};
    uv_loop_init(&m->loop);
    int r = store_open(&m->loop, dir, &ops, m, &m->store, err);
    if (r < 0) {
        uv_run(&m->loop, UV_RUN_DEFAULT);
        assert_int_equal(uv_loop_close(&m->loop), 0);
        return r;
    }
    while (!m->leading) uv_run(&m->loop, UV_RUN_NOWAIT); /* a blocking turn is one of 500 ms */
    return 0;
}

static void on_closed(void *ctx) {
    ((struct machine *) ctx)->closed = true;
}

static void close_machine(struct machine *m) {
    store_close(m->store, on_closed, m);
    while (!m->closed) uv_run(&m->loop, UV_RUN_ONCE);
    uv_run(&m->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&m->loop), 0);
}

static void on_done(void *ctx, int status, uint64_t idx) {
    struct machine *m = ctx;
    if (status == 0) {
        assert_int_equal(idx, m->last_idx);
        m->acked++;
    } else {
        m->failed++;
    }
}

static void propose(struct machine *m, uint64_t v) {
    assert_int_equal(store_propose(m->store, (const uint8_t *) &v, sizeof v, on_done, m), 0);
}

static void wait_acked(struct machine *m, int n) {
    while (m->acked + m->failed < n) uv_run(&m->loop, UV_RUN_ONCE);
    assert_int_equal(m->acked, n);
}

static void test_store_reopen_has_what_was_acknowledged(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(open_machine(&m, &err), 0);
    for (uint64_t v = 1; v <= 700; v++) propose(&m, v);
    wait_acked(&m, 700);
    close_machine(&m);
    assert_int_equal(open_machine(&m, &err), 0);
    assert_int_equal(m.sum, 700 * 701 / 2);
    propose(&m, 5);
    wait_acked(&m, 1);
    close_machine(&m);
}

/* The first write to a block that was only allocated waits for the file system's journal. */
static void test_store_room_is_written_ahead(void **state) {
    enum { EXTENTS = 256, AHEAD_BYTES = 1 << 20 };
    (void) state;
    struct machine m;
    struct err err = {0};
    char path[sizeof dir + 16];
    assert_int_equal(open_machine(&m, &err), 0);
    propose(&m, 1);
    wait_acked(&m, 1);
    snprintf(path, sizeof path, "%s/log", dir);
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    struct fiemap *map = mem_zalloc(sizeof *map + EXTENTS * sizeof(struct fiemap_extent));
    *map = (struct fiemap){
        .fm_length = AHEAD_BYTES, .fm_flags = FIEMAP_FLAG_SYNC, .fm_extent_count = EXTENTS};
    bool known = ioctl(fd, FS_IOC_FIEMAP, map) == 0;
    for (uint32_t i = 0; known && i < map->fm_mapped_extents; i++)
        assert_false(map->fm_extents[i].fe_flags & FIEMAP_EXTENT_UNWRITTEN);
    mem_free(map);
    close_machine(&m);
    if (!known) skip(); /* a file system that does not say */
}

static void test_store_reopen_keeps_entries_of_any_length(void **state) {
    (void) state;
    enum { N = 200 };
    struct machine m;
    struct err err = {0};
    uint64_t bytes = 0;
    assert_int_equal(open_machine(&m, &err), 0);
    for (size_t i = 0; i < N; i++) {
        uint8_t data[64] = {1};
        size_t len = 1 + i % 60;
        bytes += len;
        assert_int_equal(store_propose(m.store, data, len, on_done, &m), 0);
        if (i % 3 == 0) wait_acked(&m, (int) i + 1); /* batches of one and of several */
    }
    wait_acked(&m, N);
    assert_int_equal(m.bytes, bytes);
    close_machine(&m);
    assert_int_equal(open_machine(&m, &err), 0);
    assert_int_equal(m.count, N);
    assert_int_equal(m.sum, N);
    assert_int_equal(m.bytes, bytes);
    close_machine(&m);
}

static void test_store_compacts_and_restores_from_snapshot(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(open_machine(&m, &err), 0);
    enum { N = STORE_SNAPSHOT_ENTRIES * 2 };
    for (int i = 0; i < N; i++) {
        propose(&m, 1);
        if (i % 256 == 255) wait_acked(&m, i + 1);
    }
    wait_acked(&m, N);
    close_machine(&m);
    assert_int_equal(open_machine(&m, &err), 0);
    assert_true(m.restored);
    assert_int_equal(m.count, N);
    assert_int_equal(m.sum, N);
    close_machine(&m);
}

/* However few entries there are: a start reads all of it. */
static void test_store_keeps_its_log_short(void **state) {
    (void) state;
    enum { N = 48 };
    static uint8_t large[1 << 20];
    struct machine m;
    struct err err = {0};
    struct stat st;
    assert_int_equal(open_machine(&m, &err), 0);
    for (int i = 0; i < N; i++) {
        large[0] = 1;
        assert_int_equal(store_propose(m.store, large, sizeof large, on_done, &m), 0);
        wait_acked(&m, i + 1);
    }
    close_machine(&m);
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fstatat(d, "log", &st, 0), 0);
    assert_true(st.st_size < N << 20);
    assert_int_equal(open_machine(&m, &err), 0);
    assert_int_equal(m.count, N);
    assert_int_equal(m.sum, N);
    close_machine(&m);
}

/* However few and small they are: a start applies them all again. */
static void test_store_takes_a_snapshot_behind_slow_entries(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(open_machine(&m, &err), 0);
    m.store->replay_ns = (int64_t) STORE_REPLAY_MS * 1000000 - 1;
    for (int i = 0; i < 32; i++) {
        propose(&m, 1);
        wait_acked(&m, i + 1);
    }
    assert_in_range(m.snapshots, 1, 2); /* and not behind each */
    close_machine(&m);
    assert_int_equal(open_machine(&m, &err), 0);
    assert_true(m.restored);
    assert_int_equal(m.sum, 32);
    close_machine(&m);
}

/* Whatever is under way then: a write, the making of room. */
static void test_store_closes_at_any_moment(void **state) {
    (void) state;
    enum { ROUNDS = 40 };
    struct machine m;
    struct err err = {0};
    for (unsigned round = 0; round < ROUNDS; round++) {
        assert_int_equal(open_machine(&m, &err), 0);
        unsigned turns = round % 7;
        for (unsigned i = 0; i < round % 5; i++) propose(&m, 1);
        while (turns-- > 0) uv_run(&m.loop, UV_RUN_NOWAIT);
        close_machine(&m);
    }
}

/* kill -9 in the middle of a stream of writes: everything that was acknowledged is there. */
static void test_store_killed_keeps_the_acknowledged(void **state) {
    (void) state;
    for (int round = 0; round < 5; round++) {
        int p[2];
        assert_int_equal(pipe2(p, O_CLOEXEC), 0);
        pid_t pid = fork();
        if (pid == 0) {
            struct machine m;
            if (open_machine(&m, NULL) < 0) _exit(1);
            for (int n = 0;; n++) {
                propose(&m, 1);
                while (m.acked + m.failed <= n) uv_run(&m.loop, UV_RUN_ONCE);
                if (m.failed || write(p[1], &m.count, sizeof m.count) < 0) _exit(2);
            }
        }
        close(p[1]);
        uint64_t acked = 0;
        for (int i = 0; i < 20 + 13 * round; i++)
            assert_int_equal(fd_read_full(p[0], &acked, sizeof acked), sizeof acked);
        kill(pid, SIGKILL);
        while (fd_read_full(p[0], &acked, sizeof acked) == sizeof acked) {
        }
        waitpid(pid, NULL, 0);
        close(p[0]);
        struct machine m;
        struct err err = {0};
        assert_int_equal(open_machine(&m, &err), 0);
        assert_true(m.count >= acked);
        assert_true(m.count <= acked + 1);
        close_machine(&m);
    }
}

/* ACT in a process of its own; returns its exit code, or 128 and the signal that ended it. */
static int in_child(void (*act)(void)) {
    pid_t pid = fork();
    if (pid == 0) {
        act();
        _exit(0);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void limit_files(rlim_t bytes) {
    struct rlimit r;
    if (getrlimit(RLIMIT_FSIZE, &r) < 0) _exit(90);
    r.rlim_cur = bytes;
    if (setrlimit(RLIMIT_FSIZE, &r) < 0) _exit(91);
}

static void no_longer_failing(void *ctx, int status, uint64_t idx) {
    on_done(ctx, status, idx);
    limit_files(RLIM_INFINITY);
}

/* The kernel refuses one write; the disk is well again behind it. */
static void write_with_one_failure(void) {
    struct machine m;
    (void) signal(SIGXFSZ, SIG_IGN);
    if (open_machine(&m, NULL) < 0) _exit(92);
    for (int i = 0; i < 600; i++) {
        if (i == 4) limit_files(0);
        uint64_t v[128] = {1};
        if (store_propose(m.store, (uint8_t *) v, sizeof v, no_longer_failing, &m) < 0) _exit(93);
        while (m.acked + m.failed <= i) uv_run(&m.loop, UV_RUN_ONCE);
    }
}

/* Nobody knows what of it is on the disk. */
static void test_store_ends_the_process_at_the_first_failed_write(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(in_child(write_with_one_failure), EXIT_FAILURE);
    if (open_machine(&m, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(m.count, 4);
    close_machine(&m);
}

enum { LARGE = 5 << 20 }; /* more than there is room for beforehand */

static void write_large_and_die(void) {
    struct machine m;
    if (open_machine(&m, NULL) < 0) _exit(92);
    propose(&m, 1);
    wait_acked(&m, 1);
    uint8_t *large = mem_alloc(LARGE);
    memset(large, 0xa5, LARGE);
    if (store_propose(m.store, large, LARGE, on_done, &m) < 0) _exit(93);
    wait_acked(&m, 2);
    raise(SIGKILL);
}

/* As a kill in its write leaves it: the rest of the file is as it was made. */
static void tear_large(off_t size) {
    struct stat st;
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = openat(d, "log", O_WRONLY | O_CLOEXEC);
    assert_int_equal(fstat(fd, &st), 0);
    assert_true(st.st_size > LARGE);
    assert_int_equal(ftruncate(fd, size), 0);
    assert_int_equal(ftruncate(fd, st.st_size), 0);
}

static void test_store_undoes_a_large_write_that_was_torn(void **state) {
    (void) state;
    static const off_t sizes[] = {1 << 20, (1 << 20) + 4096, (4 << 20) + 70003};
    struct machine m;
    struct err err = {0};
    for (size_t i = 0; i < array_len(sizes); i++) {
        assert_int_equal(in_child(write_large_and_die), 128 + SIGKILL);
        tear_large(sizes[i]);
        if (open_machine(&m, &err) < 0) fail_msg("%s", err.text);
        assert_int_equal(m.count, i + 1);
        close_machine(&m);
    }
}

static void fill_disk(int fd) {
    static const uint8_t block[4096];
    while (write(fd, block, sizeof block) > 0) {
    }
}

static void propose_vital(struct machine *m, size_t len, int status) {
    static uint8_t data[1 << 20] = {1};
    int acked = m->acked, failed = m->failed;
    if (store_propose_using_disk_reserve(m->store, data, len, on_done, m) < 0) _exit(97);
    while (m->acked + m->failed == acked + failed) uv_run(&m->loop, UV_RUN_ONCE);
    if ((m->acked > acked) != (status == 0)) _exit(98);
}

/* Starts on a disk without a free byte; takes only vital entries, and more of them when there is room. */
static void start_on_a_full_disk(void) {
    struct machine m;
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("orlop-test", dir, "tmpfs", 0, "size=100m") < 0)
        _exit(77);
    if (open_machine(&m, NULL) < 0) _exit(92);
    propose(&m, 1);
    wait_acked(&m, 1);
    close_machine(&m);
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int filler = openat(d, "orlop-log-filler", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    for (unsigned start = 0; start < 3; start++) {
        fill_disk(filler);
        struct err err = {0};
        if (open_machine(&m, &err) < 0) {
            fprintf(stderr, "start %u: %s\n", start, err.text);
            _exit(93);
        }
        propose(&m, 1);
        while (m.failed == 0) uv_run(&m.loop, UV_RUN_ONCE);
        if (store_disk_reserve_is_low(m.store)) _exit(90);
        for (int i = 0; i < 3; i++) propose_vital(&m, 300 << 10, 0);
        if (!store_disk_reserve_is_low(m.store)) _exit(91);
        propose_vital(&m, 300 << 10, -ENOSPC);
        if (m.count != 1 + 3 * (start + 1)) _exit(94);
        if (start < 2) close_machine(&m);
    }
    /* Still less than STORE_RESERVE_BYTES: vital entries may use that, too. */
    if (ftruncate(filler, lseek(filler, 0, SEEK_END) - (32 << 20)) < 0) _exit(95);
    for (int i = 0; i < 20; i++) propose_vital(&m, 300 << 10, 0);
    close_machine(&m);
    if (open_machine(&m, NULL) < 0 || m.count != 10 + 20) _exit(96);
    close_machine(&m);
}

static void test_store_starts_on_a_full_disk(void **state) {
    (void) state;
    int code = in_child(start_on_a_full_disk);
    if (code == 77) skip();
    assert_int_equal(code, 0);
}

static void test_store_refuses_a_directory_that_is_no_log(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_replace_file(d, "precious", "x", 1, 0600), 0);
    assert_int_equal(open_machine(&m, &err), -EEXIST);
    assert_non_null(strstr(err.text, "no 'orlop-log' marker"));
}

static void delete_files(const char *prefix) {
    DIR *list = opendir(dir);
    for (struct dirent *e = readdir(list); e; e = readdir(list))
        if (e->d_name[0] != '.' && !str_eq(e->d_name, "orlop-log") && str_starts(e->d_name, prefix))
            unlinkat(dirfd(list), e->d_name, 0);
    closedir(list);
}

/* Deleted files must never lead to a second bootstrap, nor to a second vote in one term. */
static void test_store_refuses_a_log_that_lost_its_files(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(open_machine(&m, &err), 0);
    propose(&m, 1);
    wait_acked(&m, 1);
    close_machine(&m);
    delete_files("term-1"); /* the other one has it */
    assert_int_equal(open_machine(&m, &err), 0);
    assert_int_equal(m.count, 1);
    close_machine(&m);
    delete_files("term-");
    assert_int_equal(open_machine(&m, &err), -EBADMSG);
    assert_non_null(strstr(err.text, "term-1 is missing, and term-2 is missing"));
    delete_files("log");
    assert_int_equal(open_machine(&m, &err), -EBADMSG);
    assert_non_null(strstr(err.text, "damaged or missing"));
}

static void test_store_names_a_corrupt_log(void **state) {
    (void) state;
    struct machine m;
    struct err err = {0};
    assert_int_equal(open_machine(&m, &err), 0);
    for (int i = 0; i < 50; i++) {
        propose(&m, 1);
        wait_acked(&m, i + 1);
    }
    close_machine(&m);
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = openat(d, "log", O_RDWR | O_CLOEXEC);
    char byte;
    assert_int_equal(pread(fd, &byte, 1, 1000), 1);
    byte = (char) (byte ^ 0x40);
    assert_int_equal(pwrite(fd, &byte, 1, 1000), 1);
    assert_int_equal(open_machine(&m, &err), -EBADMSG);
    assert_non_null(strstr(err.text, dir));
    assert_non_null(strstr(err.text, "log is damaged at byte"));
}

static void test_snapshot_frame_detects_each_flipped_bit(void **state) {
    (void) state;
    uint8_t buf[sizeof(struct snapshot_frame) + 5];
    struct snapshot_frame f, got;
    snapshot_frame_fill(&f, 42, (const uint8_t *) "hello", 5);
    memcpy(buf, &f, sizeof f);
    memcpy(buf + sizeof f, "hello", 5);
    assert_int_equal(snapshot_frame_check(buf, sizeof buf, &got), 0);
    assert_int_equal(got.idx, 42);
    for (size_t bit = 0; bit < sizeof buf * 8; bit++) {
        buf[bit / 8] ^= (uint8_t) (1u << bit % 8);
        assert_int_equal(snapshot_frame_check(buf, sizeof buf, &got), -EBADMSG);
        buf[bit / 8] ^= (uint8_t) (1u << bit % 8);
    }
    for (size_t n = 0; n < sizeof buf; n++)
        assert_int_equal(snapshot_frame_check(buf, n, &got), -EBADMSG);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, fresh_dir, drop_dir)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_store_reopen_has_what_was_acknowledged),
        TEST(test_store_reopen_keeps_entries_of_any_length),
        TEST(test_store_room_is_written_ahead),
        TEST(test_store_closes_at_any_moment),
        TEST(test_store_keeps_its_log_short),
        TEST(test_store_takes_a_snapshot_behind_slow_entries),
        TEST(test_store_compacts_and_restores_from_snapshot),
        TEST(test_store_killed_keeps_the_acknowledged),
        TEST(test_store_ends_the_process_at_the_first_failed_write),
        TEST(test_store_undoes_a_large_write_that_was_torn),
        TEST(test_store_starts_on_a_full_disk),
        TEST(test_store_refuses_a_directory_that_is_no_log),
        TEST(test_store_refuses_a_log_that_lost_its_files),
        TEST(test_store_names_a_corrupt_log),
        cmocka_unit_test(test_snapshot_frame_detects_each_flipped_bit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
