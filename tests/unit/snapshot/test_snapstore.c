// SPDX-License-Identifier: Apache-2.0
/* Folders into a store and out again. tests/integration/snapshots/snapstore.sh runs this on file systems of its own: there
 * ORLOP_TEST_FOLDER says where, and the command ORLOP_TEST_REMOUNT brings that back after a power cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/magic.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/snapshot/listing.h"
#include "runtime/snapshot/pack.h"
#include "tests/unit/snapshot/folders.h"

enum { MIB = 1 << 20 };

static char dir[256];
static struct err err;
static struct snapstore store;
static const struct snapstore other = {.path = "other"};
static unsigned rounds = 1; /* ORLOP_TEST_ROUNDS */

#define ok(call)                                                                                   \
    do {                                                                                           \
        if ((call) < 0) fail_msg("%s: %s (errno %d)", #call, err.text, errno);                     \
    } while (0)

static int set_up(void **) {
    const char *in = getenv("ORLOP_TEST_FOLDER");
    store = (struct snapstore){.path = "stores/one", .quiet_ms = 1};
    folders_seed(1);
    snprintf(dir, sizeof dir, "%s/orlop-snapstore-XXXXXX", in ? in : "/tmp");
    return mkdtemp(dir) && chdir(dir) == 0 ? mkdir("data", 0755) : -1;
}

static int tear_down(void **) {
    return chdir("/") == 0 ? fd_remove_tree(AT_FDCWD, dir) : -1;
}

/* Until all that was written so far is quiet. */
static void let_time_pass(void) {
    int64_t until = clock_unix_ns() + 3000000;
    while (clock__ns(CLOCK_REALTIME_COARSE) < until) nanosleep(&(struct timespec){0, 500000}, NULL);
}

static int try_begin(const char *path, struct snapstore_capture **ret) {
    auto_fd int fd = open(path, O_PATH | O_CLOEXEC);
    return snapstore_begin(&store, &(struct snapstore_source){.folder = fd}, 1, ret, &err);
}

static struct snapstore_capture *warmed(void) {
    struct snapstore_capture *c;
    ok(try_begin("data", &c));
    ok(snapstore_precopy(c, &err));
    return c;
}

static struct snapstore_tree sealed(struct snapstore_capture *c) {
    struct snapstore_tree t;
    ok(snapstore_commit_capture(c, &t, &err));
    snapstore_capture_free(c);
    return t;
}

static int try_capture(struct snapstore_tree *ret) {
    struct snapstore_capture *c = NULL;
    int r = try_begin("data", &c);
    if (r == 0) r = snapstore_precopy(c, &err);
    if (r == 0) r = snapstore_final_pass(c, &err);
    if (r == 0) r = snapstore_commit_capture(c, ret, &err);
    snapstore_capture_free(c);
    return r;
}

static struct snapstore_tree capture(void) {
    struct snapstore_tree t = {0};
    ok(try_capture(&t));
    return t;
}

static int try_restore(const struct snapstore *s, const struct snapstore_id *id,
                       const struct snapstore_id *from, const char *path) {
    if (!from && (fd_remove_tree(AT_FDCWD, path) < 0 || mkdir(path, 0700) < 0)) return -ENOMEM;
    auto_fd int fd = open(path, O_PATH | O_CLOEXEC);
    return snapstore_restore(s, &(struct snapstore_restore){.tree = *id, .from = from}, fd, &err);
}

static void looks_like(const char *path, const char *text) {
    auto_free char *found = folders_describe(path);
    assert_string_equal(found, text);
}

static void restores_as(const struct snapstore *s, const struct snapstore_id *id,
                        const char *text) {
    ok(try_restore(s, id, NULL, "out"));
    looks_like("out", text);
}

static void restores_as_data(const struct snapstore *s, const struct snapstore_id *id) {
    auto_free char *text = folders_describe("data");
    restores_as(s, id, text);
}

static struct snapstore_swept sweep(const struct snapstore_id *roots, size_t n) {
    struct snapstore_swept swept;
    ok(snapstore_sweep(&store, &(struct snapstore_sweep){roots, n, INT64_MAX}, &swept, &err));
    return swept;
}

static uint64_t on_disk(const char *pattern) {
    glob_t g = {0};
    struct stat st;
    uint64_t bytes = 0;
    (void) glob(pattern, 0, NULL, &g);
    for (size_t i = 0; i < g.gl_pathc; i++) {
        ok(stat(g.gl_pathv[i], &st));
        bytes += (uint64_t) st.st_blocks * 512;
    }
    globfree(&g);
    return bytes;
}

/* What a tree is, is what was there at settle, whatever happened before and after. */
static void changes_between_all_steps(void **) {
    struct snapstore_id ids[2];
    auto_free char *before = NULL;
    for (unsigned round = 0; round < 12 * rounds; round++) {
        folders_change("data", 40);
        if (round % 3) let_time_pass();
        struct snapstore_capture *c = warmed();
        folders_change("data", 15);
        if (round % 4 == 1) ok(snapstore_precopy(c, &err));
        folders_change("data", 5);
        auto_free char *text = folders_describe("data");
        ok(snapstore_final_pass(c, &err));
        folders_change("data", 15);
        ids[1] = sealed(c).id;
        ok(try_restore(&store, &ids[1], round ? &ids[0] : NULL, "follower"));
        looks_like("follower", text);
        if (round) sweep(ids, 2);
        restores_as(&store, &ids[1], text);
        if (round) restores_as(&store, &ids[0], before);
        ids[0] = ids[1];
        mem_free(before);
        before = steal_ptr(&text);
    }
}

/* Where there are reflinks, they are made in warm and only mended later. */
static void large_files_that_are_being_written(void **) {
    store.quiet_ms = 3600000;
    for (unsigned round = 0; round < 4 * rounds; round++) {
        struct snapstore_capture *c;
        folders_write("data/table", 0, 2 * MIB + folders_chance(9000));
        ok(try_begin("data", &c));
        for (int pass = 0; pass < 2; pass++) {
            ok(snapstore_precopy(c, &err));
            auto_fd int fd = open("data/table", O_WRONLY | O_CLOEXEC);
            for (int k = 0; k < 4; k++) folders_write("data/table", folders_chance(2 * MIB), 5000);
            ok(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         (off_t) folders_chance(2 * MIB), 70000));
            ok(fallocate(fd, 0, (off_t) folders_chance(2 * MIB), 300000));
            if (folders_chance(2)) ok(ftruncate(fd, (off_t) (MIB + folders_chance(2 * MIB))));
        }
        auto_free char *text = folders_describe("data");
        ok(snapstore_final_pass(c, &err));
        folders_write("data/table", 0, MIB);
        const struct snapstore_tree t = sealed(c);
        restores_as(&store, &t.id, text);
    }
}

static atomic_bool enough;

static void *keep_changing(void *arg) {
    while (!enough) folders_change("data", 1);
    return arg;
}

static void changes_during_warm(void **) {
    for (unsigned round = 0; round < 4 * rounds; round++) {
        pthread_t thread;
        struct snapstore_capture *c = NULL;
        store.quiet_ms = 0; /* a write that is under way can be older than a millisecond */
        folders_change("data", 100);
        enough = false;
        assert_int_equal(pthread_create(&thread, NULL, keep_changing, NULL), 0);
        int r = try_begin("data", &c);
        for (int i = 0; r == 0 && i < 3; i++) r = snapstore_precopy(c, &err);
        enough = true;
        pthread_join(thread, NULL);
        ok(r);
        ok(snapstore_final_pass(c, &err));
        const struct snapstore_tree t = sealed(c);
        restores_as_data(&store, &t.id);
    }
}

static void a_write_through_a_dirty_mapping_is_seen(void **) {
    folders_write("data/file", 0, 2 * MIB);
    auto_fd int fd = open("data/file", O_RDWR | O_CLOEXEC);
    volatile char *map = mmap(NULL, 2 * MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    map[MIB] = 1;
    let_time_pass();
    struct snapstore_capture *c = warmed();
    map[MIB] = 2;
    ok(snapstore_final_pass(c, &err));
    struct snapstore_tree t = sealed(c);
    restores_as_data(&store, &t.id);
    map[MIB] = 3; /* and from one capture to the next */
    t = capture();
    restores_as_data(&store, &t.id);
    ok(munmap((void *) map, 2 * MIB));
}

static void only_idle_files_settle_without_a_freeze(void **) {
    enum { MAPPED_WRITE, WRITE, RENAME, REMOVE, NO_CHANGE, RECENT_CHANGE, CASES };
    struct statfs fs;
    ok(statfs(".", &fs));
    const bool reliable_ctime = fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ||
                                fs.f_type == BTRFS_SUPER_MAGIC;
    folders_write("data/file", 0, 2 * MIB);
    folders_write("data/a", 0, 10);
    auto_fd int fd = open("data/file", O_RDWR | O_CLOEXEC);
    volatile char *map = mmap(NULL, 2 * MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    for (int change = 0; change < CASES; change++) {
        if (change == RECENT_CHANGE) store.quiet_ms = 3600000;
        map[MIB]++;
        let_time_pass();
        struct snapstore_capture *c = warmed();
        if (change == MAPPED_WRITE) map[MIB]++;
        if (change == WRITE) folders_write("data/a", 0, 10);
        if (change == RENAME) ok(rename("data/a", "data/b"));
        if (change == REMOVE) ok(unlink("data/b"));
        let_time_pass();
        int settled = snapstore_final_pass_if_idle(c, &err);
        assert_int_equal(settled, reliable_ctime && change == NO_CHANGE);
        if (!settled) ok(snapstore_final_pass(c, &err));
        const struct snapstore_tree t = sealed(c);
        restores_as_data(&store, &t.id);
    }
    ok(munmap((void *) map, 2 * MIB));
}

static uint64_t bytes_read(void) {
    auto_free char *text = NULL;
    size_t len;
    if (fd_read_file(AT_FDCWD, "/proc/self/io", 4096, &text, &len) < 0) return 0;
    return strtoull(text + strlen("rchar:"), NULL, 10);
}

static void it_costs_what_has_changed(void **) {
    struct statfs fs;
    folders_write("data/cold", 0, 8 * MIB);
    folders_write("data/hot", 0, 2 * MIB);
    let_time_pass();
    struct snapstore_tree first = capture(), again = capture(), look;
    assert_int_equal(first.new_bytes, 10 * MIB);
    assert_memory_equal(&first.id, &again.id, sizeof first.id);
    assert_int_equal(again.new_bytes, 0);
    folders_write("data/hot", MIB, 10);
    uint64_t before = bytes_read();
    struct snapstore_capture *c = warmed();
    assert_in_range(snapstore_estimated_bytes(c), 1, MIB);
    folders_write("data/hot", MIB, 10);
    ok(snapstore_final_pass(c, &err));
    again = sealed(c);
    ok(statfs(".", &fs));
    if (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC)
        assert_in_range(bytes_read() - before, 0, 7 * MIB);
    assert_int_equal(again.new_bytes, CHUNK_BYTES);
    ok(snapstore_stat(&store, &again.id, &look, &err));
    assert_true(look.files == 3 && look.bytes == 10 * MIB && again.bytes == look.bytes);
    assert_in_range(on_disk("stores/one/chunks/*.data"), 10 * MIB, 10 * MIB + 2 * CHUNK_BYTES);
}

static void holes_cost_nothing(void **) {
    struct stat st;
    folders_write("data/disk", 0, 10);
    folders_write("data/disk", (uint64_t) 1 << 39, 10);
    ok(truncate("data/disk", (off_t) 1 << 40));
    const struct snapstore_tree t = capture();
    assert_int_equal(t.bytes, 2 * CHUNK_BYTES);
    ok(try_restore(&store, &t.id, NULL, "out"));
    ok(stat("out/disk", &st));
    assert_true(st.st_size == (off_t) 1 << 40 && st.st_blocks < 1024);
}

static void several_folders_and_one_name(void **) {
    struct snapstore_capture *c;
    struct snapstore_tree t[3];
    folders_write("data/disk", 0, 100);
    folders_write("data/log", 0, 200);
    auto_fd int fd = open("data", O_PATH | O_CLOEXEC);
    const struct snapstore_source s[] = {{fd, "disk"}, {fd, NULL}, {fd, "none"}, {fd, "../data"}};
    assert_int_equal(snapstore_begin(&store, s, 4, &c, &err), -EINVAL);
    ok(snapstore_begin(&store, s, 3, &c, &err));
    ok(snapstore_final_pass(c, &err));
    ok(snapstore_commit_capture(c, t, &err));
    snapstore_capture_free(c);
    assert_true(t[0].bytes == 100 && t[1].bytes == 300 && t[1].new_bytes == 200 && t[2].files == 1);
    restores_as_data(&store, &t[1].id);
}

static void an_acl_is_not_inherited_by_a_restore(void **) {
    static const uint8_t acl[] = {2, 0, 0,   0,   1,   0,   7,  0, 255, 255, 255, 255, 2,   0,  7,
                                  0, 9, 0,   0,   0,   4,   0,  5, 0,   255, 255, 255, 255, 16, 0,
                                  7, 0, 255, 255, 255, 255, 32, 0, 5,   0,   255, 255, 255, 255};
    if (setxattr("data", "system.posix_acl_default", acl, sizeof acl, 0) < 0) skip();
    folders_write("data/heir", 0, 1);
    const struct snapstore_tree a = capture();
    folders_write("stranger", 0, 1);
    ok(rename("stranger", "data/stranger"));
    const struct snapstore_tree b = capture();
    auto_free char *text = folders_describe("data");
    ok(try_restore(&store, &a.id, NULL, "out"));
    ok(try_restore(&store, &b.id, &a.id, "out"));
    looks_like("out", text);
}

static void depth_has_a_bound(void **) {
    char path[2 * SNAPSTORE_DEPTH_MAX + 16] = "data";
    struct snapstore_tree t;
    for (size_t i = 0; i <= SNAPSTORE_DEPTH_MAX; i++) memcpy(path + 4 + 2 * i, "/d", 2);
    ok(fd_mkdirs(AT_FDCWD, path, 0755));
    assert_int_equal(try_capture(&t), -ELOOP);
    ok(rmdir(path));
    t = capture();
    restores_as_data(&store, &t.id);
}

static void a_sweep_gives_room_back(void **) {
    struct snapstore_swept swept;
    assert_int_equal(sweep(NULL, 0).kept_bytes, 0);
    folders_write("data/file", 0, 4 * MIB);
    struct snapstore_tree old = capture();
    folders_write("data/file", MIB, 2 * MIB);
    struct snapstore_sweep young = {.spare_since_unix_ms = clock_unix_ms() + 1};
    let_time_pass();
    struct snapstore_capture *c = warmed();
    assert_int_equal(snapstore_sweep(&store, &young, &swept, &err), -EBUSY);
    ok(snapstore_final_pass(c, &err));
    const struct snapstore_tree t = sealed(c);
    ok(snapstore_sweep(&store, &young, &swept, &err));
    assert_true(swept.spared == 1 && swept.freed_bytes == 2 * MIB && swept.kept_bytes == 4 * MIB);
    assert_in_range(on_disk("stores/one/chunks/*.data"), 4 * MIB, 4 * MIB + CHUNK_BYTES);
    assert_int_equal(snapstore_stat(&store, &old.id, &old, &err), -ENOENT);
    restores_as_data(&store, &t.id);
    sweep(NULL, 0);
    assert_int_equal(on_disk("stores/one/*/*"), 0);
}

static void captures_side_by_side_keep_one_of_each(void **) {
    folders_write("data/file", 0, MIB);
    struct snapstore_capture *a = warmed(), *b = warmed();
    ok(snapstore_final_pass(a, &err));
    ok(snapstore_final_pass(b, &err));
    sealed(a);
    const struct snapstore_tree t = sealed(b);
    assert_int_equal(sweep(&t.id, 1).freed_bytes, MIB);
    restores_as_data(&store, &t.id);
}

static void flip(const char *pattern, off_t at) {
    glob_t g;
    char c;
    assert_int_equal(glob(pattern, 0, NULL, &g), 0);
    auto_fd int fd = open(g.gl_pathv[0], O_RDWR | O_CLOEXEC);
    globfree(&g);
    assert_int_equal(pread(fd, &c, 1, at), 1);
    c ^= 1;
    assert_int_equal(pwrite(fd, &c, 1, at), 1);
}

static void damage_is_told(void **) {
    static const char *const files[] = {"stores/one/trees/*", "stores/one/chunks/*.data",
                                        "stores/one/chunks/*.index"};
    folders_write("data/file", 0, 1000);
    let_time_pass();
    struct snapstore_tree t = capture();
    for (size_t i = 0; i < array_len(files); i++) {
        flip(files[i], 40);
        assert_int_equal(try_restore(&store, &t.id, NULL, "out"), -EBADMSG);
        flip(files[i], 40);
    }
    flip(files[2], 40);
    assert_int_equal(capture().new_bytes, 1000);
    restores_as_data(&store, &t.id);
    auto_fd int fd = open("out", O_PATH | O_CLOEXEC);
    assert_int_equal(snapstore_restore(&store, &(struct snapstore_restore){.tree = t.id}, fd, &err),
                     -ENOTEMPTY);
}

static void refusals_leave_nothing(void **) {
    atomic_bool cancel = false;
    struct snapstore_capture *c;
    folders_write("data/file", 0, MIB);
    store.keep_free_bytes = UINT64_MAX / 2;
    assert_int_equal(try_begin("data", &c), -ENOSPC);
    store.keep_free_bytes = 0;
    store.cancel = &cancel;
    c = warmed();
    cancel = true;
    assert_int_equal(snapstore_final_pass(c, &err), -ECANCELED);
    snapstore_capture_free(c);
    assert_int_equal(on_disk("stores/one/*/*"), 0);
}

/* The estimate cannot know how much has changed in place. */
static void a_disk_that_fills_meanwhile(void **) {
    struct statvfs v;
    struct snapstore_tree t;
    if (!getenv("ORLOP_TEST_FOLDER")) skip();
    folders_write("data/file", 0, 24 * MIB);
    const struct snapstore_tree old = capture();
    auto_free char *text = folders_describe("data");
    folders_write("data/file", 0, 24 * MIB);
    auto_fd int filler = open("filler", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ok(syncfs(filler));
    ok(statvfs(".", &v));
    ok(fallocate(filler, 0, 0, (off_t) (v.f_bavail * v.f_frsize) - 12 * MIB));
    assert_int_equal(try_capture(&t), -ENOSPC);
    assert_int_equal(try_restore(&store, &old.id, NULL, "out"), -ENOSPC);
    assert_int_equal(sweep(&old.id, 1).freed_bytes, 0);
    ok(ftruncate(filler, 0));
    ok(syncfs(filler));
    restores_as(&store, &old.id, text);
}

/* ---- packs ---- */

struct sender {
    struct snapstore_pack pack;
    int fd, result;
};

static void *send_pack(void *arg) {
    struct sender *s = arg;
    s->pack.pipe = snapstore_pipe_of(&s->fd);
    s->result = snapstore_send(&store, &s->pack, NULL);
    fd_close(&s->fd);
    return NULL;
}

static uint64_t talk(const struct snapstore_id *ids, size_t n) {
    int ends[2];
    pthread_t thread;
    uint64_t bytes = 0;
    ok(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
    const struct snapstore_pack pack = {ids, n, snapstore_pipe_of(&ends[0]), true, NULL, 0, NULL};
    struct sender s = {.pack = pack, .fd = ends[1]};
    assert_int_equal(pthread_create(&thread, NULL, send_pack, &s), 0);
    ok(snapstore_receive(&other, &pack, &bytes, &err));
    pthread_join(thread, NULL);
    assert_int_equal(s.result, 0);
    assert_int_equal(read(ends[0], &s.result, 1), 0); /* no more was sent than was asked for */
    close(ends[0]);
    return bytes;
}

static void a_dialogue_sends_what_is_lacking(void **) {
    folders_change("data", 200);
    folders_write("data/file", 0, MIB);
    struct snapstore_tree t = capture();
    assert_int_equal(talk((struct snapstore_id[]){t.id, t.id}, 2), t.new_bytes);
    folders_write("data/file", 5, 5);
    t = capture();
    assert_int_equal(talk(&t.id, 1), CHUNK_BYTES);
    restores_as_data(&other, &t.id);
}

static void a_pack_is_believed_in_nothing(void **) {
    struct snapstore_id ids[2];
    struct snapstore_tree t;
    uint64_t bytes;
    folders_write("data/a", 0, 70000);
    ids[0] = capture().id;
    folders_write("data/b", 0, 100);
    ids[1] = capture().id;
    auto_fd int fd = open("pack", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    uint64_t most[] = {70000, 70100};
    struct snapstore_pack pack = {ids, 2, snapstore_pipe_of(&fd), false, most, 0, NULL};
    ok(snapstore_send(&store, &pack, &err));
    off_t len = lseek(fd, 0, SEEK_CUR);
    assert_in_range(len, 140100, 141000);
    const off_t places[] = {0, 7, 30, 1000, len - 70150, len - 1};
    for (size_t i = 0; i < array_len(places); i++) {
        flip("pack", places[i]);
        ok(lseek(fd, 0, SEEK_SET));
        assert_int_equal(snapstore_receive(&other, &pack, &bytes, &err), -EBADMSG);
        assert_int_equal(snapstore_stat(&other, &ids[1], &t, &err), -ENOENT);
        flip("pack", places[i]);
    }
    most[1]--;
    ok(lseek(fd, 0, SEEK_SET));
    assert_int_equal(snapstore_receive(&other, &pack, &bytes, &err), -EBADMSG);
    most[1]++;
    ok(snapstore_stat(&store, &ids[0], &t, &err));
    pack.most_listing_bytes = t.listing_bytes - 1;
    ok(lseek(fd, 0, SEEK_SET));
    assert_int_equal(snapstore_receive(&other, &pack, &bytes, &err), -EBADMSG);
    assert_int_equal(lseek(fd, 0, SEEK_CUR),
                     sizeof(uint64_t)); /* nothing but its length was taken */
    ok(snapstore_stat(&store, &ids[1], &t, &err));
    pack.most_listing_bytes = t.listing_bytes;
    ok(lseek(fd, 0, SEEK_SET));
    ok(snapstore_receive(&other, &pack, &bytes, &err));
    assert_int_equal(bytes, 100);
    restores_as_data(&other, &ids[1]);
    ok(ftruncate(fd, len - 1));
    ok(lseek(fd, 0, SEEK_SET));
    assert_int_equal(snapstore_receive(&other, &pack, &bytes, &err), -ENODATA);
}

static void a_capture_keeps_to_its_budgets(void **) {
    struct snapstore_source sources[4];
    struct snapstore_capture *c = NULL;
    struct snapstore_tree t;
    char name[256];
    for (uint64_t i = 0; i < 32; i++) folders_write("data/sparse", i * CHUNK_BYTES, 16);
    store.most_written_bytes = MIB; /* more than the file has on its disk */
    assert_int_equal(try_capture(&t), -EDQUOT);
    store.most_written_bytes = 2 * MIB;
    ok(try_capture(&t));

    for (int i = 0; i < 200; i++) {
        snprintf(name, sizeof name, "data/%0200d", i);
        ok(link("data/sparse", name));
    }
    auto_fd int fd = open("data", O_PATH | O_CLOEXEC);
    for (size_t i = 0; i < array_len(sources); i++)
        sources[i] = (struct snapstore_source){.folder = fd};
    store.most_memory_bytes = 100000;
    ok(try_capture(&t));
    assert_int_equal(snapstore_begin(&store, sources, array_len(sources), &c, &err), -EDQUOT);

    _Atomic uint64_t together = 0;
    store.memory_bytes = &together;
    ok(try_begin("data", &c));
    assert_int_equal(try_capture(&t), -EDQUOT);
    snapstore_capture_free(c);
    assert_int_equal(together, 0);
}

/* Each costs whoever opens the store more memory than it has bytes. */
static void a_store_has_only_so_many_small_chunks(void **) {
    struct snapstore_tree t;
    store.most_small_chunks = 30;
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 20; i++) {
            auto_free char *name = mem_printf("data/%d", i);
            folders_write(name, 0, 16);
        }
        assert_int_equal(try_capture(&t), round ? -EDQUOT : 0);
    }
    folders_write("data/large", 0, 40 * CHUNK_BYTES);
    ok(try_capture(&t));
}

struct line {
    unsigned depth;
    const char *name;
    uint32_t mode;
    uint64_t size;
};

static int parse_lines(const struct line *lines) {
    struct buf b;
    auto_listing struct listing l = {0};
    buf_init(&b, 4096);
    buf_puts(&b, LISTING_MAGIC);
    listing_append_entry(&b, 0, ".", &(struct listing_head){.mode = S_IFDIR});
    for (const struct line *n = lines; n < lines + 2 && n->name; n++)
        listing_append_entry(&b, n->depth, n->name,
                             &(struct listing_head){.mode = n->mode, .size = n->size});
    size_t len = b.len;
    return listing_parse(buf_take(&b), len, &l, &err);
}

static void a_listing_names_nothing_outside(void **) {
    static const struct line bad[][2] = {
        {{1, "..", S_IFDIR, 0}},
        {{1, "a/b", S_IFREG, 0}},
        {{1, "", S_IFREG, 0}},
        {{0, "a", S_IFDIR, 0}},
        {{2, "a", S_IFREG, 0}},
        {{1, "a", S_IFLNK, 0}},
        {{1, "a", 0, 0}}, /* a hard link to a folder */
        {{1, "a", 0, 1}}, /* to itself */
        {{1, "a", S_IFREG, 0}, {1, "a", S_IFDIR, 0}},
        {{1, "a", S_IFIFO, 0}, {2, "b", S_IFREG, 0}},
    };
    ok(parse_lines((struct line[]){{1, "a", S_IFREG, 0}, {1, "b", 0, 1}}));
    for (size_t i = 0; i < array_len(bad); i++) assert_int_equal(parse_lines(bad[i]), -EBADMSG);
}

/* ---- deaths ---- */

/* Tells each tree that it has sealed, and sweeps all before the one before. */
[[noreturn]] static void work_until_killed(struct snapstore_id last, int told) {
    struct snapstore_swept swept;
    for (struct snapstore_tree t; try_capture(&t) == 0; last = t.id) {
        const struct snapstore_id roots[] = {last, t.id};
        if (write(told, &t.id, sizeof t.id) < 0 ||
            snapstore_sweep(&store, &(struct snapstore_sweep){roots, 2, INT64_MAX}, &swept, &err))
            break;
        auto_fd int fd = open("data/file", O_WRONLY | O_CLOEXEC);
        if (pwrite(fd, &t.id, sizeof t.id, (off_t) folders_chance(MIB)) < 0) break;
    }
    for (;;) pause(); /* the power is gone */
}

/* What ext4 and XFS have for this: nothing more is written, not even the journal. */
static void cut_power(void) {
    auto_fd int fd = open(".", O_RDONLY | O_CLOEXEC);
    ok(ioctl(fd, _IOR('X', 125, uint32_t), &(uint32_t){2}));
}

static void power_back(void) {
    ok(chdir("/"));
    assert_int_equal(system(getenv("ORLOP_TEST_REMOUNT")), 0); // NOLINT
    ok(chdir(dir));
}

static void every_tree_is_whole(void) {
    glob_t g;
    struct snapstore_id id;
    assert_int_equal(glob("stores/one/trees/*", 0, NULL, &g), 0);
    for (size_t i = 0; i < g.gl_pathc; i++) {
        ok(snapstore_id_parse(strrchr(g.gl_pathv[i], '/') + 1, &id));
        ok(try_restore(&store, &id, NULL, "out"));
    }
    globfree(&g);
}

static void die_at_any_moment(bool power) {
    folders_write("data/file", 0, MIB + 100);
    int64_t began = clock_mono_ns();
    struct snapstore_tree t = capture();
    uint64_t takes_ns = (uint64_t) (clock_mono_ns() - began);
    for (unsigned round = 0; round < 5 * rounds; round++) {
        int told[2];
        ok(pipe2(told, O_CLOEXEC));
        pid_t pid = fork();
        if (!pid) work_until_killed(t.id, told[1]);
        close(told[1]);
        nanosleep(&(struct timespec){0, (long) (folders_chance(2 * takes_ns) % 200000000)}, NULL);
        if (power) cut_power();
        kill(pid, SIGKILL);
        ok(waitpid(pid, NULL, 0));
        while (read(told[0], &t.id, sizeof t.id) > 0) continue;
        close(told[0]);
        if (power) power_back();
        ok(snapstore_stat(&store, &t.id, &t, &err));
        every_tree_is_whole();
    }
    assert_int_equal(sweep(&t.id, 1).kept_bytes, t.bytes);
    assert_int_equal(on_disk("stores/one/work/*"), 0);
}

static void kills(void **) {
    die_at_any_moment(false);
}

static void power_cuts(void **) {
    if (!getenv("ORLOP_TEST_REMOUNT")) skip();
    die_at_any_moment(true);
}

static void what_has_returned_survives_a_power_cut(void **) {
    struct snapstore_id from;
    if (!getenv("ORLOP_TEST_REMOUNT")) skip();
    for (int round = 0; round < 3; round++) {
        folders_change("data", 100);
        auto_free char *text = folders_describe("data");
        const struct snapstore_tree t = capture();
        cut_power();
        power_back();
        ok(try_restore(&store, &t.id, round ? &from : NULL, "out"));
        cut_power();
        power_back();
        looks_like("out", text);
        from = t.id;
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        TEST(changes_between_all_steps),
        TEST(a_capture_keeps_to_its_budgets),
        TEST(a_store_has_only_so_many_small_chunks),
        TEST(large_files_that_are_being_written),
        TEST(changes_during_warm),
        TEST(a_write_through_a_dirty_mapping_is_seen),
        TEST(only_idle_files_settle_without_a_freeze),
        TEST(it_costs_what_has_changed),
        TEST(holes_cost_nothing),
        TEST(several_folders_and_one_name),
        TEST(an_acl_is_not_inherited_by_a_restore),
        TEST(depth_has_a_bound),
        TEST(a_sweep_gives_room_back),
        TEST(captures_side_by_side_keep_one_of_each),
        TEST(damage_is_told),
        TEST(refusals_leave_nothing),
        TEST(a_disk_that_fills_meanwhile),
        TEST(a_dialogue_sends_what_is_lacking),
        TEST(a_pack_is_believed_in_nothing),
        TEST(a_listing_names_nothing_outside),
        TEST(kills),
        TEST(power_cuts),
        TEST(what_has_returned_survives_a_power_cut),
    };
    const char *more = getenv("ORLOP_TEST_ROUNDS");
    if (more && str_to_u32(more, 100000, &rounds) < 0) return 2;
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
