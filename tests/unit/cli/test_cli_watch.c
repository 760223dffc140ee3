// SPDX-License-Identifier: Apache-2.0
/* Which files `orlop watch` is about, and how it hears of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/operations/watch/sync.h"
#include "cli/operations/watch/tree.h"
#include "cli/operations/watch/trigger.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static void write_file(const char *dir, const char *name, const char *text) {
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600), 0);
}

static int setup(void **state) {
    static char dir[64];
    snprintf(dir, sizeof dir, "/tmp/orlop-watch-XXXXXX");
    *state = dir;
    return mkdtemp(dir) ? 0 : -1;
}

static int teardown(void **state) {
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", (const char *) *state);
    return system(command);
}

static const char *none[] = {NULL};

static bool wants(const struct trigger *t, const char *dir, const char *name) {
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return trigger_matches_path(t, path);
}

/* Dockerfile.dockerignore wins over .dockerignore, and "!" brings files back. */
static void test_trigger(void **state) {
    const char *dir = *state, *ignore[] = {"tmp", "*.log", NULL};
    char src[128], path[256], to[64];
    struct trigger t;
    struct err err = {0};
    snprintf(src, sizeof src, "%s/src", dir);
    const struct compose_watch w = {
        .path = src, .target = "/app/", .ignore = ignore, .include = none, .exec = none};
    const struct compose_build b = {.context = dir, .dockerfile = "Dockerfile"};
    write_file(dir, ".dockerignore", "src\n");
    write_file(dir, "Dockerfile.dockerignore", "# own\nsrc/gen\n!src/gen/keep.c\n");
    assert_int_equal(trigger_init(&t, "web", &w, &b, &err), 0);
    assert_true(wants(&t, dir, "src/a.c"));
    assert_true(wants(&t, dir, "src/deep/er/a.c"));
    assert_false(wants(&t, dir, "other/a.c"));
    assert_false(wants(&t, dir, "srcs/a.c"));
    assert_false(wants(&t, dir, "src/tmp/a.c"));
    assert_false(wants(&t, dir, "src/a.log"));
    assert_false(wants(&t, dir, "src/gen/a.c"));
    assert_true(wants(&t, dir, "src/gen/keep.c"));
    assert_false(wants(&t, dir, "src/.a.c.swp"));
    assert_false(wants(&t, dir, "src/.git/index"));
    snprintf(path, sizeof path, "%s/gen", src);
    assert_true(trigger_should_watch_dir(&t, path)); /* keep.c is in it */
    snprintf(path, sizeof path, "%s/deep/a.c", src);
    assert_true(trigger_container_path(&t, path, to, sizeof to));
    assert_string_equal(to, "/app/deep/a.c");
    assert_false(trigger_container_path(&t, path, to, 8));
    trigger_fini(&t);
}

static void test_include(void **state) {
    const char *include[] = {"*.c", "doc/**", NULL};
    const struct compose_watch w = {
        .path = *state, .target = "/", .ignore = none, .include = include, .exec = none};
    struct trigger t;
    assert_int_equal(trigger_init(&t, "web", &w, NULL, NULL), 0);
    assert_true(wants(&t, *state, "a.c"));
    assert_false(wants(&t, *state, "a.h"));
    assert_true(wants(&t, *state, "doc/a/b.h"));
    trigger_fini(&t);
}

static bool not_skipped(void *, const char *folder) {
    return !strstr(folder, "/skipped");
}

static bool has(const struct strv *list, const char *dir, const char *name) {
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return strv_has(list, path);
}

static void make_dir(const char *dir, const char *name) {
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(mkdir(path, 0700), 0);
}

/* Also of folders that are made later, with what is in them by then. */
static void test_tree(void **state) {
    const char *dir = *state;
    struct watch_tree t = {.enters = not_skipped};
    struct strv seen = {0}, changed = {0};
    struct err err = {0};
    make_dir(dir, "a");
    make_dir(dir, "skipped");
    write_file(dir, "a/old", "1");
    assert_int_equal(watch_tree_open(&t, &err), 0);
    assert_int_equal(watch_tree_add(&t, dir, &seen, &err), 0);
    assert_true(seen.n == 1 && has(&seen, dir, "a/old"));
    write_file(dir, "a/old", "2");
    write_file(dir, "skipped/x", "1");
    make_dir(dir, "new");
    make_dir(dir, "new/er");
    write_file(dir, "new/er/file", "1");
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "a/old"));
    assert_true(has(&changed, dir, "new/er/file"));
    assert_false(has(&changed, dir, "skipped/x"));
    strv_fini(&changed);
    char path[256];
    snprintf(path, sizeof path, "%s/a/old", dir);
    unlink(path);
    snprintf(path, sizeof path, "%s/a", dir);
    rmdir(path);
    write_file(dir, "a", "a file now");
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "a/old"));
    assert_true(has(&changed, dir, "a/") && has(&changed, dir, "a"));
    strv_fini(&changed);
    strv_fini(&seen);
    watch_tree_close(&t);
}

static void test_a_folder_is_told_by_each_of_its_paths(void **state) {
    const char *dir = *state;
    struct watch_tree t = {.enters = not_skipped};
    struct strv changed = {0};
    struct err err = {0};
    auto_fd int at = open(dir, O_PATH | O_CLOEXEC);
    auto_free char *src = mem_printf("%s/src", dir), *link = mem_printf("%s/link", dir);
    make_dir(dir, "src");
    make_dir(dir, "src/old");
    assert_int_equal(symlinkat("src", at, "link"), 0);
    assert_int_equal(watch_tree_open(&t, &err), 0);
    assert_int_equal(watch_tree_add(&t, src, NULL, &err), 0);
    assert_int_equal(watch_tree_add(&t, link, NULL, &err), 0);
    assert_int_equal(renameat(at, "src/old", at, "src/new"), 0);
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "src/old/") && has(&changed, dir, "link/old/"));
    strv_fini(&changed);
    write_file(dir, "src/new/file", "1");
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "src/new/file") && has(&changed, dir, "link/new/file"));
    assert_false(has(&changed, dir, "src/old/file") || has(&changed, dir, "link/old/file"));
    strv_fini(&changed);
    watch_tree_close(&t);
}

static bool no_log(void *, const char *path) {
    return !strstr(path, ".log");
}

/* Writes into FILE as fast as it can, until it is killed, or we are. */
static pid_t write_for_ever(const char *dir, const char *name) {
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (pwrite(fd, "x", 1, 0) == 1) {
        }
        _exit(1);
    }
    close(fd);
    return pid;
}

static void test_who_writes_all_the_time_does_not_hold_it_up(void **state) {
    const char *dir = *state;
    struct watch_tree t = {.enters = not_skipped, .wants = no_log};
    struct strv changed = {0};
    struct err err = {0};
    assert_int_equal(watch_tree_open(&t, &err), 0);
    assert_int_equal(watch_tree_add(&t, dir, NULL, &err), 0);
    pid_t log = write_for_ever(dir, "a.log");
    write_file(dir, "file", "1");
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "file"));
    assert_false(has(&changed, dir, "a.log"));
    strv_fini(&changed);
    pid_t data = write_for_ever(dir, "data");
    assert_int_equal(watch_tree_wait(&t, 50, &changed, &err), 0);
    assert_true(has(&changed, dir, "data"));
    strv_fini(&changed);
    kill(log, SIGKILL);
    kill(data, SIGKILL);
    assert_int_equal(waitpid(log, NULL, 0), log);
    assert_int_equal(waitpid(data, NULL, 0), data);
    watch_tree_close(&t);
}

/* TOP and NAME are below DIR. SWAPPED, if any, becomes a link to "private" once TOP is watched. */
static bool is_packed_after(const char *dir, const char *top, const char *swapped, const char *name,
                            const char *text) {
    char watched[256], path[256], tar[8192];
    struct trigger t;
    snprintf(watched, sizeof watched, "%s/%s", dir, top);
    snprintf(path, sizeof path, "%s/%s", dir, name);
    const struct compose_watch what = {
        .path = watched, .target = "/app", .ignore = none, .include = none};
    const struct strv changed = {.v = (const char *[]){path}, .n = 1};
    auto_fd int out = memfd_create("tar", MFD_CLOEXEC), at = open(dir, O_PATH | O_CLOEXEC);
    assert_int_equal(trigger_init(&t, "web", &what, NULL, NULL), 0);
    if (swapped) {
        assert_int_equal(fd_remove_tree(at, swapped), 0);
        assert_int_equal(symlinkat("private", at, swapped), 0);
    }
    assert_int_equal(sync_pack(&t, &changed, out), 0);
    trigger_fini(&t);
    ssize_t n = pread(out, tar, sizeof tar, 0);
    assert_true(n > 0);
    return memmem(tar, (size_t) n, text, strlen(text)) != NULL;
}

static bool is_packed(const char *dir, const char *top, const char *name, const char *text) {
    return is_packed_after(dir, top, NULL, name, text);
}

static void test_a_folder_that_has_become_a_link_is_not_followed(void **state) {
    const char *dir = *state;
    auto_fd int at = open(dir, O_PATH | O_CLOEXEC);
    make_dir(dir, "src");
    make_dir(dir, "src/sub");
    make_dir(dir, "private");
    write_file(dir, "src/sub/a", "of the project");
    write_file(dir, "private/a", "of the machine");
    assert_int_equal(symlinkat("../private", at, "src/link"), 0);
    assert_int_equal(symlinkat("src", at, "named"), 0);
    assert_false(is_packed(dir, "src", "src/link/a", "of the machine"));
    assert_true(is_packed(dir, "src", "src/link", "../private"));
    assert_true(is_packed(dir, "src", "src/sub/a", "of the project"));
    assert_true(is_packed(dir, "named", "named/sub/a", "of the project"));
    assert_true(is_packed(dir, "named/sub/a", "named/sub/a", "of the project"));
    assert_true(is_packed(dir, "src", "src/sub/gone", ".wh.gone"));
    make_dir(dir, "conf");
    assert_false(is_packed_after(dir, "src", "src", "src/a", "of the machine"));
    assert_false(is_packed_after(dir, "conf/a", "conf", "conf/a", "of the machine"));
    assert_false(is_packed_after(dir, "later", "later", "later/a", "of the machine"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_trigger, setup, teardown),
        cmocka_unit_test_setup_teardown(test_include, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tree, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_folder_is_told_by_each_of_its_paths, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_writes_all_the_time_does_not_hold_it_up, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_folder_that_has_become_a_link_is_not_followed, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
