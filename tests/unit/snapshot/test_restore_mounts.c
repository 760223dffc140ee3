// SPDX-License-Identifier: Apache-2.0
/* Restores a host path that is or contains a mount point. The process is killed before each change in turn. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/snapshot/restore_path.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"

enum { MOUNTS_BELOW = 1, MOUNT_AT_TOP = 2, LAYOUTS = 4 };

static char top[] = "/tmp/orlop-mounts-XXXXXX", host_path[64], tree[SNAPSTORE_HEX_MAX];
static const struct snapstore store = {.path = "store"};
static const struct paths paths = {.state = "state"};
static Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
static Orlop__SwapFill what;
static const struct restore_dir fill = {
    .what = &what, .paths = &paths, .app = "shop", .dir = "state/swaps/1/bind"};
static char *saved, *current; /* descriptions of the host path */
static unsigned changes_left;

#define KILL_BEFORE(name, parameters, arguments)                                                   \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters {                                                                 \
        if (changes_left && !--changes_left) raise(SIGKILL);                                       \
        return __real_##name arguments;                                                            \
    }
KILL_BEFORE(renameat, (int a, const char *from, int b, const char *to), (a, from, b, to))
KILL_BEFORE(unlinkat, (int dir, const char *name, int flags), (dir, name, flags))
KILL_BEFORE(fchmod, (int fd, mode_t mode), (fd, mode))

#define OK(call) assert_int_equal(call, 0)

static void put(const char *directory, const char *name, const char *text) {
    OK(fd_mkdirs(AT_FDCWD, directory, 0755));
    auto_fd int dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    OK(fd_replace_file(dir, name, text, strlen(text), 0644));
}

/* A bind mount has the same device number, so a recursive removal would not stop at it. */
static void bind_directory(const char *from, const char *to) {
    OK(fd_mkdirs(AT_FDCWD, from, 0755));
    OK(fd_mkdirs(AT_FDCWD, to, 0755));
    OK(mount(from, to, "", MS_BIND, NULL));
}

static void describe_into(const char *path, struct buf *out) {
    struct stat st;
    struct dirent **names;
    char label[16] = "";
    auto_free char *text = NULL;
    OK(lstat(path, &st));
    if (S_ISREG(st.st_mode)) OK(fd_read_file(AT_FDCWD, path, 100, &text, NULL));
    (void) getxattr(path, "trusted.label", label, sizeof label - 1);
    buf_printf(out, "%s %o %u %s %s\n", path, st.st_mode, st.st_uid, label, text ? text : "");
    int n = scandir(path, &names, NULL, alphasort);
    for (int i = 0; i < n; i++) {
        auto_free char *below = mem_printf("%s/%s", path, names[i]->d_name);
        if (subpath_is_clean(names[i]->d_name)) describe_into(below, out);
        free(names[i]);
    }
    if (n >= 0) free(names);
}

static char *describe(void) {
    struct buf out;
    buf_init(&out, 1 << 16);
    describe_into("project", &out);
    return buf_take(&out);
}

static void expect_finally(const char *expected) {
    OK(restore_path_remove_host_work_dirs("state/swaps/1"));
    auto_free char *found = describe();
    assert_string_equal(found, expected);
}

static struct snapstore_tree capture(void) {
    struct snapstore_capture *c;
    struct snapstore_tree t;
    auto_fd int dir = open(host_path, O_PATH | O_CLOEXEC);
    OK(snapstore_begin(&store, &(struct snapstore_source){dir, NULL}, 1, &c, NULL));
    OK(snapstore_final_pass(c, NULL));
    OK(snapstore_commit_capture(c, &t, NULL));
    snapstore_capture_free(c);
    return t;
}

static void write_version(const char *word, uid_t owner, mode_t mode) {
    put("project/data", word, "");
    put("project/data/media", "index", word);
    put("project/data/db", "table", word);
    for (int i = 0; i < 2; i++) {
        const char *dir = i ? "project/data/media" : "project/data";
        OK(chown(dir, owner, 0));
        OK(chmod(dir, mode));
        OK(setxattr(dir, "trusted.label", word, strlen(word), 0));
    }
}

static void discard_files(void) {
    OK(chdir("/"));
    (void) umount2(top, MNT_DETACH);
    mem_free(steal_ptr(&saved));
    mem_free(steal_ptr(&current));
}

static void prepare(int layout) {
    discard_files();
    OK(mount("test", top, "tmpfs", 0, NULL));
    OK(chdir(top));
    if (layout & MOUNT_AT_TOP) {
        bind_directory("hidden", "project/data/db");
        bind_directory("disk", "project/data");
        OK(mkdir("disk/lost+found", 0700));
    }
    if (layout & MOUNTS_BELOW) {
        put("photos", "cat", "precious");
        bind_directory("photos", "project/data/media/photos");
        put("project/data", "file", "");
        OK(mount("photos/cat", "project/data/file", "", MS_BIND, NULL));
    }
    write_version("saved", 1, 0750);
    saved = describe();
    const struct snapstore_tree t = capture();
    snapstore_id_hex(&t.id, tree);
    OK(unlink("project/data/saved"));
    write_version("current", 2, 0775);
    current = describe();
    orlop__swap_fill__init(&what);
    what.place = &place;
    what.tree = tree;
    what.bytes = t.bytes;
    what.overwrite = true;
}

static int stage(void) {
    return restore_path_stage(&fill, &store, NULL);
}

static int swap(void) {
    return restore_path_swap(&fill, &store, NULL);
}

static int undo(void) {
    return restore_path_undo(&fill, NULL);
}

/* False: STEP has finished with fewer changes. */
static bool is_killed(int (*step)(void), unsigned change) {
    int status;
    pid_t pid = fork();
    if (!pid) {
        changes_left = change;
        _exit(step() != 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(!status || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
    return status != 0;
}

static void kill_at_each_change(int (*killed)(void), int (*next)(void)) {
    for (int layout = 0; layout < LAYOUTS; layout++) {
        unsigned change = 0;
        for (bool more = true; more;) {
            prepare(layout);
            OK(stage());
            if (killed == undo) OK(swap());
            more = is_killed(killed, ++change);
            OK(next());
            OK(next());
            expect_finally(next == swap ? saved : current);
        }
        assert_true(change > (layout ? 10 : 3));
    }
}

static void test_killed_swap_continues(void **) {
    kill_at_each_change(swap, swap);
}

static void test_killed_swap_is_undone(void **) {
    kill_at_each_change(swap, undo);
}

static void test_killed_undo_continues(void **) {
    kill_at_each_change(undo, undo);
}

static void test_mount_is_missing_after_a_reboot(void **) {
    bool more = true;
    for (unsigned change = 1; more; change++) {
        prepare(MOUNTS_BELOW);
        OK(stage());
        more = is_killed(swap, change);
        OK(umount("project/data/media/photos"));
        OK(swap());
        bind_directory("photos", "project/data/media/photos");
        expect_finally(saved);
    }
}

static void test_undo_waits_for_the_disk(void **) {
    prepare(MOUNT_AT_TOP);
    OK(stage());
    OK(swap());
    OK(umount(host_path));
    assert_int_equal(swap(), -EBUSY);
    assert_int_equal(undo(), -EBUSY);
    bind_directory("disk", host_path);
    OK(undo());
    expect_finally(current);
}

static void test_undo_waits_for_the_parent_disk(void **) {
    prepare(0);
    OK(rename("project", "disk"));
    bind_directory("disk", "project");
    OK(stage());
    OK(swap());
    OK(umount("project"));
    assert_int_equal(undo(), -EBUSY);
    assert_int_equal(swap(), -EBUSY);
    bind_directory("disk", "project");
    OK(undo());
    expect_finally(current);
}

static void test_undo_after_the_app_deleted_empty_directories(void **) {
    glob_t found;
    prepare(MOUNT_AT_TOP);
    OK(stage());
    OK(swap());
    OK(glob("project/data/" SNAPSTORE_WORK_PREFIX "*/*/new", 0, NULL, &found));
    OK(rmdir(found.gl_pathv[0]));
    globfree(&found);
    OK(undo());
    expect_finally(current);
}

static void test_undo_leaves_a_new_mount(void **) {
    prepare(0);
    OK(stage());
    OK(swap());
    put("photos", "cat", "precious");
    bind_directory("photos", "project/data/new");
    OK(undo());
    OK(restore_path_remove_host_work_dirs("state/swaps/1"));
    OK(access("project/data/new/cat", F_OK));
    OK(access("project/data/current", F_OK));
}

static void test_mount_over_saved_files_is_refused(void **) {
    prepare(0);
    bind_directory("project/data/db", "project/data/db");
    assert_int_equal(stage(), -EXDEV);
    expect_finally(current);
}

static void test_new_disks_count_as_empty(void **) {
    prepare(MOUNT_AT_TOP | MOUNTS_BELOW);
    what.overwrite = false;
    OK(unlink("project/data/current"));
    OK(fd_remove_tree(AT_FDCWD, "project/data/db"));
    assert_int_equal(stage(), -EEXIST);
    OK(unlink("project/data/media/index"));
    what.if_missing = true;
    OK(stage());
    OK(swap());
    expect_finally(saved);
}

static void test_capture_skips_the_work_directory(void **) {
    char hex[SNAPSTORE_HEX_MAX];
    prepare(MOUNT_AT_TOP | MOUNTS_BELOW);
    OK(stage());
    OK(swap());
    const struct snapstore_tree t = capture();
    assert_string_equal(snapstore_id_hex(&t.id, hex), tree);
}

static int setup(void **) {
    if (mount("", "/", "", MS_REC | MS_PRIVATE, NULL) < 0 || !mkdtemp(top)) return -1;
    snprintf(host_path, sizeof host_path, "%s/project/data", top);
    place.kind = ORLOP__SNAP_PLACE__KIND__BIND;
    place.path = host_path;
    return 0;
}

static int teardown(void **) {
    discard_files();
    return rmdir(top);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_killed_swap_continues),
        cmocka_unit_test(test_killed_swap_is_undone),
        cmocka_unit_test(test_killed_undo_continues),
        cmocka_unit_test(test_mount_is_missing_after_a_reboot),
        cmocka_unit_test(test_undo_waits_for_the_disk),
        cmocka_unit_test(test_undo_waits_for_the_parent_disk),
        cmocka_unit_test(test_undo_after_the_app_deleted_empty_directories),
        cmocka_unit_test(test_undo_leaves_a_new_mount),
        cmocka_unit_test(test_mount_over_saved_files_is_refused),
        cmocka_unit_test(test_new_disks_count_as_empty),
        cmocka_unit_test(test_capture_skips_the_work_directory),
    };
    if (unshare(CLONE_NEWNS) < 0) {
        puts("SKIP: needs a mount namespace");
        return 77;
    }
    return cmocka_run_group_tests(tests, setup, teardown);
}
