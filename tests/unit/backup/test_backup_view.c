// SPDX-License-Identifier: Apache-2.0
/* Random trees survive the way through a view and an import, and both detect changed files. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/backup/import.h"
#include "runtime/backup/view.h"
#include "runtime/snapshot/pack.h"
#include "tests/unit/snapshot/folders.h"

static char top[] = "/tmp/orlop-backup-view-XXXXXX";

static void copy_node(struct tree_view *v, uint64_t node, int dir, const char *name) {
    static uint8_t data[100003]; /* not a multiple of the chunk size */
    const struct stat st = tree_view_stat(v, node);
    if (S_ISREG(st.st_mode)) {
        auto_fd int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        uint64_t offset = 0;
        for (ssize_t n; (n = tree_view_read(v, node, offset, data, sizeof data, NULL)) > 0;
             offset += (uint64_t) n)
            assert_int_equal(fd_write_all(fd, data, (size_t) n), 0);
        assert_int_equal(offset, st.st_size);
    }
    if (!S_ISDIR(st.st_mode)) return;
    assert_int_equal(mkdirat(dir, name, 0700), 0);
    auto_fd int below = openat(dir, name, O_PATH | O_CLOEXEC);
    assert_int_equal(tree_view_lookup(v, node, "no such name"), 0);
    for (uint64_t position = 0, child; (child = tree_view_readdir(v, node, &position, &name));) {
        assert_int_equal(tree_view_lookup(v, node, name), child);
        copy_node(v, child, below, name);
    }
}

static const struct snapstore old_store = {.path = "old-store", .references = "app", .quiet_ms = 1};
static const struct snapstore new_store = {.path = "new-store"};

/* Afterwards, all files count as idle. */
static void await_clock_tick(void) {
    const int64_t until_ns = clock__ns(CLOCK_REALTIME) + 3000000;
    while (clock__ns(CLOCK_REALTIME_COARSE) < until_ns) poll(NULL, 0, 1);
}

static struct snapstore_tree capture_source(void) {
    auto_fd int source = open("source", O_PATH | O_CLOEXEC);
    struct snapstore_capture *c;
    struct snapstore_tree tree;
    await_clock_tick();
    assert_int_equal(
        snapstore_begin(&old_store, &(struct snapstore_source){.folder = source}, 1, &c, NULL), 0);
    assert_int_equal(snapstore_precopy(c, NULL), 0);
    assert_int_equal(snapstore_final_pass(c, NULL), 0);
    assert_int_equal(snapstore_commit_capture(c, &tree, NULL), 0);
    snapstore_capture_free(c);
    return tree;
}

static void sweep_all(const char *store) {
    const struct snapstore_sweep what = {.spare_since_unix_ms = INT64_MAX};
    struct snapstore_swept swept;
    assert_int_equal(snapstore_sweep(&(struct snapstore){.path = store}, &what, &swept, NULL), 0);
}

static void empty_source(void) {
    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    assert_int_equal(mkdir("source", 0700), 0);
}

/* Captures "source", and copies its view to "files". */
static struct snapstore_id export_source(void) {
    const struct snapstore_tree tree = capture_source();
    const struct tree_view_part part = {"part", tree.id};
    struct tree_view *v;
    assert_int_equal(tree_view_new(&old_store, "app", &part, 1, &v, NULL), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "files"), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "new-store"), 0);
    copy_node(v, TREE_VIEW_ROOT, AT_FDCWD, "files");
    tree_view_free(v);
    sweep_all(old_store.path);
    return tree.id;
}

static int import_files(struct snapstore_id tree, enum import_mode mode, const char *path) {
    auto_snapdir struct snapdir store = SNAPDIR_CLOSED;
    auto_fd int dir = open("files", O_PATH | O_CLOEXEC);
    assert_int_equal(snapdir_open(&store, &new_store, SNAPDIR_WRITE, NULL), 0);
    return backup_import_tree(&store, &(struct backup_import){dir, "app/part", tree, mode, path},
                              NULL);
}

static int restore_tree(struct snapstore_id tree, bool take_loose, const char *path) {
    const struct snapstore_restore what = {.tree = tree, .take_loose = take_loose, .path = path};
    assert_int_equal(fd_remove_tree(AT_FDCWD, "restored"), 0);
    assert_int_equal(mkdir("restored", 0700), 0);
    auto_fd int dir = open("restored", O_PATH | O_CLOEXEC);
    return snapstore_restore(&new_store, &what, dir, NULL);
}

static void expect_source_restored(struct snapstore_id tree, bool take_loose) {
    assert_int_equal(restore_tree(tree, take_loose, NULL), 0);
    auto_free char *before = folders_describe("source"), *after = folders_describe("restored");
    assert_string_equal(before, after);
}

static void test_random_trees_round_trip(void **) {
    for (int round = 0; round < 5; round++) {
        const struct snapstore_id tree = export_source();
        assert_int_equal(import_files(tree, round % 2 ? IMPORT_CHUNKS : IMPORT_LOOSE, ""), 0);
        expect_source_restored(tree, false);
        expect_source_restored(tree, true);
        folders_change("source", 60);
    }
}

static void test_changed_files_are_detected(void **) {
    static const char *const files[] = {"files/app/part/listing", "files/app/part/data/plain",
                                        "files/app/part/sparse.tar"};
    struct snapstore_tree tree;
    empty_source();
    folders_write("source/plain", 0, 70000);
    folders_write("source/sparse-1", 40 << 20, 70001);
    folders_write("source/sparse-2", UINT64_C(1) << 36, 1);
    folders_write("source/sparse-3", 1 << 30, 65536);
    struct snapstore_id id = export_source();
    assert_int_equal(import_files(id, IMPORT_CHUNKS, ""), 0);
    for (size_t i = 0; i < array_len(files); i++)
        for (enum import_mode mode = IMPORT_CHUNKS; mode <= IMPORT_TEST; mode++) {
            id = export_source();
            folders_write(files[i], 5000, 16);
            assert_int_equal(import_files(id, mode, ""), -EBADMSG);
            assert_int_equal(snapstore_stat(&new_store, &id, &tree, NULL), -ENOENT);
            id = export_source();
            assert_true(unlink(files[i]) == 0 && mkfifo(files[i], 0600) == 0);
            assert_int_equal(import_files(id, mode, ""), -EBADMSG);
        }
}

static void test_loose_files_are_moved_once(void **) {
    struct stat downloaded, restored;
    empty_source();
    folders_write("source/file", 200000, 70000);
    const struct snapstore_id id = export_source();
    folders_write("files/app/part/data/file", 5000, 16);   /* in a hole */
    folders_write("files/app/part/data/file", 300000, 16); /* after the end */
    assert_int_equal(stat("files/app/part/data/file", &downloaded), 0);
    assert_int_equal(import_files(id, IMPORT_LOOSE, ""), 0);
    expect_source_restored(id, true);
    assert_int_equal(stat("restored/file", &restored), 0);
    assert_int_equal(restored.st_ino, downloaded.st_ino);
    assert_int_equal(restored.st_nlink, 1);
    assert_int_equal(restore_tree(id, true, NULL), -EBADMSG);
}

static void test_loose_files_reach_another_store(void **) {
    int ends[2], status;
    uint64_t bytes;
    empty_source();
    folders_write("source/file", 0, 70000);
    const struct snapstore_id id = export_source();
    assert_int_equal(import_files(id, IMPORT_LOOSE, ""), 0);
    assert_int_equal(rename(new_store.path, "sender"), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    const pid_t pid = fork();
    const struct snapstore_pack pack = {
        .trees = &id, .n_trees = 1, .pipe = snapstore_pipe_of(&ends[pid == 0]), .dialogue = true};
    fd_close(&ends[pid != 0]);
    if (pid == 0) _exit(snapstore_send(&(struct snapstore){.path = "sender"}, &pack, NULL) < 0);
    assert_int_equal(snapstore_receive(&new_store, &pack, &bytes, NULL), 0);
    fd_close(&ends[0]);
    assert_true(waitpid(pid, &status, 0) == pid && status == 0);
    expect_source_restored(id, true);
}

static void test_import_of_one_path(void **) {
    empty_source();
    folders_write("source/a", 0, 100);
    folders_write("source/other", 0, 100);
    assert_int_equal(link("source/a", "source/link"), 0);
    const struct snapstore_id id = export_source();
    assert_true(unlink("files/app/part/data/a") == 0 && unlink("files/app/part/data/other") == 0);
    assert_int_equal(import_files(id, IMPORT_LOOSE, "typo"), -ENOENT);
    assert_int_equal(import_files(id, IMPORT_LOOSE, "link"), 0);
    assert_int_equal(restore_tree(id, true, NULL), -EBADMSG);
    assert_int_equal(restore_tree(id, false, "link"), 0);
    sweep_all(new_store.path);
    assert_int_equal(rmdir("new-store/loose"), 0);
}

static ssize_t read_from_view(struct snapstore_id tree, const char *file) {
    const struct tree_view_part part = {"part", tree};
    const char *const path[] = {"app", "part", "data", file};
    uint64_t node = TREE_VIEW_ROOT;
    uint8_t data[100];
    struct tree_view *v;
    assert_int_equal(tree_view_new(&old_store, "app", &part, 1, &v, NULL), 0);
    for (size_t i = 0; i < array_len(path); i++) node = tree_view_lookup(v, node, path[i]);
    ssize_t n = tree_view_read(v, node, 0, data, sizeof data, NULL);
    tree_view_free(v);
    return n;
}

static void test_referenced_files_must_not_change(void **) {
    static const char *const files[] = {"source/idle", "source/busy", "source/written",
                                        "source/removed", "source/fifo"};
    struct statfs fs;
    assert_int_equal(statfs(".", &fs), 0);
    /* On other file systems, all files are copied. */
    const size_t referenced = fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ||
                                      fs.f_type == BTRFS_SUPER_MAGIC
                                  ? 4
                                  : 0;
    empty_source();
    for (size_t i = 0; i < array_len(files); i++) folders_write(files[i], 0, 100);
    export_source();
    folders_write("source/busy", 0, 16);
    const struct snapstore_tree tree = capture_source();
    assert_int_equal(tree.new_bytes, 500 - 100 * referenced);
    assert_int_equal(tree.bytes, 500);
    folders_write("source/busy", 0, 16);
    folders_write("source/written", 0, 16);
    assert_true(unlink("source/removed") == 0 && unlink("source/fifo") == 0 &&
                mkfifo("source/fifo", 0600) == 0);
    for (size_t i = 0; i < array_len(files); i++)
        assert_int_equal(read_from_view(tree.id, files[i] + strlen("source/")),
                         i < 2 || !referenced ? 100 : -ETXTBSY);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    sweep_all(old_store.path);
    assert_int_equal(rmdir("old-store/references"), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_trees_round_trip),
                                       cmocka_unit_test(test_changed_files_are_detected),
                                       cmocka_unit_test(test_loose_files_are_moved_once),
                                       cmocka_unit_test(test_loose_files_reach_another_store),
                                       cmocka_unit_test(test_import_of_one_path),
                                       cmocka_unit_test(test_referenced_files_must_not_change)};
    if (!mkdtemp(top) || chdir(top) < 0 || mkdir("source", 0700) < 0) return 1;
    folders_seed(1);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return fd_remove_tree(AT_FDCWD, top) < 0 || failed;
}
