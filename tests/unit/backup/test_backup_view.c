// SPDX-License-Identifier: Apache-2.0
/* Random trees survive the way through a view and an import, and an import detects changed files. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/backup/import.h"
#include "runtime/backup/view.h"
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
    for (uint64_t position = 0, child; (child = tree_view_next(v, node, &position, &name));) {
        assert_int_equal(tree_view_lookup(v, node, name), child);
        copy_node(v, child, below, name);
    }
}

/* Captures "source", and copies its view to "files". */
static struct snapstore_id export_source(void) {
    const struct snapstore store = {.path = "old-store"};
    auto_fd int source = open("source", O_PATH | O_CLOEXEC);
    struct snapstore_capture *c;
    struct snapstore_tree tree;
    struct tree_view *v;
    assert_int_equal(
        snapstore_begin(&store, &(struct snapstore_source){.folder = source}, 1, &c, NULL), 0);
    assert_int_equal(snapstore_settle(c, NULL), 0);
    assert_int_equal(snapstore_seal(c, &tree, NULL), 0);
    snapstore_capture_free(c);
    const struct tree_view_part part = {"part", tree.id};
    assert_int_equal(tree_view_new(&store, "app", &part, 1, &v, NULL), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "files"), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, "new-store"), 0);
    copy_node(v, TREE_VIEW_ROOT, AT_FDCWD, "files");
    tree_view_free(v);
    return tree.id;
}

static const struct snapstore new_store = {.path = "new-store"};

static void test_random_trees_round_trip(void **state) {
    (void) state;
    for (int round = 0; round < 5; round++) {
        const struct snapstore_restore what = {.tree = export_source()};
        assert_int_equal(
            backup_import_tree(&new_store, AT_FDCWD, "files/app/part", &what.tree, NULL), 0);
        assert_int_equal(mkdir("restored", 0700), 0);
        auto_fd int dir = open("restored", O_PATH | O_CLOEXEC);
        assert_int_equal(snapstore_restore(&new_store, &what, dir, NULL), 0);
        auto_free char *before = folders_describe("source"), *after = folders_describe("restored");
        assert_string_equal(before, after);
        assert_int_equal(fd_remove_tree(AT_FDCWD, "restored"), 0);
        folders_change("source", 60);
    }
}

static void test_changed_files_are_detected(void **state) {
    static const char *const files[] = {"files/app/part/listing", "files/app/part/data/plain",
                                        "files/app/part/sparse.tar"};
    struct snapstore_tree tree;
    (void) state;
    assert_int_equal(fd_remove_tree(AT_FDCWD, "source"), 0);
    assert_int_equal(mkdir("source", 0700), 0);
    folders_write("source/plain", 0, 70000);
    folders_write("source/sparse-1", 40 << 20, 70001);
    folders_write("source/sparse-2", UINT64_C(1) << 36, 1);
    folders_write("source/sparse-3", 1 << 30, 65536);
    struct snapstore_id id = export_source();
    assert_int_equal(backup_import_tree(&new_store, AT_FDCWD, "files/app/part", &id, NULL), 0);
    for (size_t i = 0; i < array_len(files); i++) {
        id = export_source();
        folders_write(files[i], 5000, 16);
        assert_int_equal(backup_import_tree(&new_store, AT_FDCWD, "files/app/part", &id, NULL),
                         -EBADMSG);
        assert_true(unlink(files[i]) == 0 && mkfifo(files[i], 0600) == 0);
        assert_int_equal(backup_import_tree(&new_store, AT_FDCWD, "files/app/part", &id, NULL),
                         -EBADMSG);
        assert_int_equal(snapstore_stat(&new_store, &id, &tree, NULL), -ENOENT);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_trees_round_trip),
                                       cmocka_unit_test(test_changed_files_are_detected)};
    if (!mkdtemp(top) || chdir(top) < 0 || mkdir("source", 0700) < 0) return 1;
    folders_seed(1);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return fd_remove_tree(AT_FDCWD, top) < 0 || failed;
}
