// SPDX-License-Identifier: Apache-2.0
/* Files through a tar and back, and tars that mean harm. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/fs/filter.h"
#include "runtime/fs/tar.h"
#include "runtime/fs/tree.h"

static char dir[32];

static int set_up(void **) {
    snprintf(dir, sizeof dir, "/tmp/orlop-tree-XXXXXX");
    return mkdtemp(dir) && chdir(dir) == 0 ? 0 : -1;
}

static int tear_down(void **) {
    return chdir("/") == 0 ? fd_remove_tree(AT_FDCWD, dir) : -1;
}

static void put(const char *path, const char *text) {
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), 0640), 0);
}

static void holds(const char *path, const char *text) {
    auto_free char *data = NULL;
    size_t len;
    if (fd_read_file(AT_FDCWD, path, 1 << 20, &data, &len) < 0) fail_msg("%s is not there", path);
    assert_string_equal(data, text);
}

static bool changes;
static const char *asked;

static int unpack(int in, int root, const char *to, struct err *err) {
    size_t left_out;
    const struct tree_unpack how = {
        .in = in, .root = root, .to = to, .name = asked, .changes = changes};
    return tree_unpack(&how, &left_out, err);
}

/* FROM by a child that packs it, as both ends do. */
static int copy(const char *from, const char *name, const char *to, struct err *err) {
    int ends[2], status;
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    pid_t pid = fork();
    if (pid == 0) {
        size_t left_out;
        const struct tree_pack how = {
            .top = open(from, O_PATH | O_NOFOLLOW), .name = name, .out = ends[1]};
        _exit(tree_pack(&how, &left_out, err) < 0);
    }
    fd_close(&ends[1]);
    int r = unpack(ends[0], -1, to, err);
    fd_close(&ends[0]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return r;
}

static void test_goes_where_cp_puts_it(void **) {
    struct err err = {0};
    char deep[300];
    struct stat st;
    memset(deep, 'n', 200);
    memcpy(deep, "a/", 2);
    memcpy(deep + 200, "/file", 6);
    assert_int_equal(mkdir("a", 0755), 0);
    put("a/one", "1");
    deep[200] = 0;
    assert_int_equal(mkdir(deep, 0755), 0);
    deep[200] = '/';
    put(deep, "long");
    assert_int_equal(symlink("one", "a/link"), 0);
    assert_int_equal(mkdir("there", 0755), 0);
    assert_int_equal(copy("a", "a", "there", &err), 0);
    holds("there/a/link", "1");
    assert_int_equal(copy("a", "a", "new", &err), 0);
    holds("new/one", "1");
    deep[0] = 'x';
    assert_int_equal(rename("new", "x"), 0);
    holds(deep, "long");
    assert_int_equal(copy("a", ".", "there", &err), 0);
    holds("there/one", "1");
    assert_int_equal(copy("a", ".", "contents", &err), 0);
    holds("contents/one", "1");
    assert_int_equal(copy("a/one", "one", "renamed", &err), 0);
    holds("renamed", "1");
    assert_int_equal(stat("renamed", &st), 0);
    assert_int_equal(st.st_mode & 07777, 0640);
    assert_int_equal(copy("a/one", "one", "no/such", &err), -ENOENT);
    assert_int_equal(copy("a/one", "one", "nothing/", &err), -ENOTDIR);
    assert_int_equal(copy("a", "a", "renamed", &err), -EEXIST);
}

/* --- tars by hand ---------------------------------------------------------------------------- */

static void member(struct buf *b, char type, const char *path, const char *link, const char *text) {
    static const char zeros[TAR_BLOCK];
    auto_free struct tar_member *m = mem_zalloc(sizeof *m);
    m->type = type;
    m->mode = 06755;
    m->size = strlen(text);
    snprintf(m->path, sizeof m->path, "%s", path);
    snprintf(m->link, sizeof m->link, "%s", link);
    assert_int_equal(tar_append_header(b, m), 0);
    assert_int_equal(buf_add(b, text, strlen(text)), 0);
    assert_int_equal(buf_add(b, zeros, tar_padding(strlen(text))), 0);
}

/* As the file "tar". */
static void keep(struct buf *b) {
    static const char end[2 * TAR_BLOCK];
    assert_int_equal(buf_add(b, end, sizeof end), 0);
    assert_int_equal(fd_replace_file(AT_FDCWD, "tar", b->data, b->len, 0600), 0);
    buf_reset(b);
}

static int take(struct buf *b, int root, const char *to, struct err *err) {
    keep(b);
    auto_fd int in = open("tar", O_RDONLY | O_CLOEXEC);
    return unpack(in, root, to, err);
}

static void test_never_leaves(void **) {
    struct buf b;
    struct err err = {0};
    struct stat st;
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("in", 0755), 0);
    put("outside", "safe");
    member(&b, '0', "../outside", "", "bad");
    assert_int_equal(take(&b, -1, "in", &err), -EBADMSG);
    member(&b, '2', "up", "..", "");
    member(&b, '0', "up/outside", "", "bad");
    assert_int_equal(take(&b, -1, "in", &err), -ELOOP);
    member(&b, '0', "up", "", "a file now");
    assert_int_equal(take(&b, -1, "in", &err), 0);
    holds("in/up", "a file now");
    assert_int_equal(stat("in/up", &st), 0);
    assert_int_equal(st.st_mode & 07777, 0755); /* no setuid of others */
    holds("outside", "safe");
    member(&b, '0', "/etc/own", "", "below");
    assert_int_equal(take(&b, -1, "in", &err), 0);
    holds("in/etc/own", "below");
    buf_fini(&b);
}

/* The file "tar" through tree_forward_validated_tar, and what has passed into the folder "passed". */
static int pass(struct err *err) {
    struct err cut = {0};
    auto_fd int in = open("tar", O_RDONLY | O_CLOEXEC);
    auto_fd int out = open("out", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const char *name = steal_ptr(&asked);
    int r = tree_forward_validated_tar(in, out, name, err);
    assert_int_equal(lseek(out, 0, SEEK_SET), 0);
    assert_int_equal(unpack(out, -1, "passed", &cut), r < 0 ? -ENODATA : 0);
    asked = name;
    return r;
}

static void test_takes_nothing_beside_what_was_asked_for(void **) {
    static const struct {
        char type;
        const char *path, *link;
    } others[] = {{'0', ".profile", ""}, {'0', "./.profile", ""}, {'0', "logs2/a", ""},
                  {'2', "log", "x"},     {'5', ".", ""},          {'1', "logs/own", ".profile"}};
    char path[256] = "logs/";
    struct buf b;
    struct err err = {0};
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("in", 0755) | mkdir("passed", 0755), 0);
    put("in/.profile", "safe");
    put("passed/.profile", "safe");
    asked = "logs";
    for (size_t i = 0; i < array_len(others); i++) {
        member(&b, '5', "logs/", "", "");
        member(&b, '0', "logs/a", "", "wanted");
        member(&b, others[i].type, others[i].path, others[i].link, "");
        assert_int_equal(take(&b, -1, "in", &err), -EBADMSG);
        assert_non_null(strstr(err.text, "unexpected entry"));
        assert_int_equal(pass(&err), -EBADMSG);
    }
    memset(path + strlen(path), 'n', 200); /* with a header of its own */
    member(&b, '5', "logs/", "", "");
    member(&b, '0', path, "", "long");
    member(&b, '2', "logs/b", path + strlen("logs/"), "");
    assert_int_equal(take(&b, -1, "in", &err), 0);
    assert_int_equal(pass(&err), 0);
    asked = NULL;
    holds("in/logs/b", "long");
    holds("passed/logs/b", "long");
    holds("in/.profile", "safe");
    holds("passed/.profile", "safe");
    buf_fini(&b);
}

/* Who gets what has passed may follow links, as in a container's root, or read a header in another way. */
static void test_passes_only_what_a_folder_can_be(void **) {
    static const struct {
        char type;
        const char *path, *text;
    } others[][2] = {{{'0', "logs/up/.profile", "changed"}},
                     {{'5', "logs/up/", ""}, {'0', "logs/up/.profile", "changed"}},
                     {{'5', "logs/./", ""}},
                     {{'5', "logs/../", ""}},
                     {{'5', "logs/a/", "a folder has no bytes"}},
                     {{'0', "logs/a/", "nor has what is called like one"}},
                     {{'1', "logs/a", ""}}};
    struct buf b;
    struct err err = {0}, cut = {0};
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("root", 0755), 0);
    put("root/.profile", "safe");
    auto_fd int root = open("root", O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < array_len(others); i++) {
        member(&b, '5', "logs/", "", "");
        member(&b, '2', "logs/up", "/", "");
        for (size_t k = 0; k < 2 && others[i][k].type; k++)
            member(&b, others[i][k].type, others[i][k].path, "logs/up", others[i][k].text);
        keep(&b);
        auto_fd int in = open("tar", O_RDONLY | O_CLOEXEC);
        auto_fd int out = open("out", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        int r = tree_forward_validated_tar(in, out, "logs", &err);
        assert_int_equal(lseek(out, 0, SEEK_SET), 0);
        int unpacked = unpack(out, root, "/", &cut);
        holds("root/.profile", "safe");
        assert_int_equal(r, -EBADMSG);
        assert_int_equal(unpacked, -ENODATA);
    }
    buf_fini(&b);
}

static void test_what_was_packed_passes_in_any_pieces(void **) {
    static const char *const paths[][2] = {{"/a/", "a"}, {"/a/.", "."}};
    char name[210] = "a/b/";
    struct err err = {0};
    memset(name + 4, 'n', 200);
    assert_int_equal(mkdir("a", 0755) | mkdir("a/b", 0755) | mkdir("a/c", 0755), 0);
    assert_int_equal(symlink(name, "a/c/link"), 0);
    put(name, "long");
    put("a/empty", "");
    for (size_t i = 0; i < array_len(paths); i++) {
        auto_free char *tar = NULL;
        size_t len, left_out;
        struct buf passed;
        auto_fd int top = open("a", O_PATH | O_CLOEXEC);
        auto_fd int out = open("tar", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        const struct tree_pack how = {.top = top, .name = paths[i][1], .out = out};
        assert_int_equal(tree_pack(&how, &left_out, &err), 0);
        assert_int_equal(fd_read_file(AT_FDCWD, "tar", 1 << 20, &tar, &len), 0);
        struct tree_filter *s = tree_filter_new(paths[i][0]);
        buf_init(&passed, len);
        for (size_t at = 0; at < len; at++)
            assert_int_equal(tree_filter_feed(s, tar + at, 1, &passed, &err),
                             at + 1 >= len - TAR_BLOCK);
        assert_int_equal(passed.len, len);
        assert_memory_equal(passed.data, tar, len);
        buf_fini(&passed);
        tree_filter_free(s);
    }
}

/* `tar c a/b/file` names no folder by itself. */
static void test_makes_folders_that_are_not_named(void **) {
    struct buf b;
    struct err err = {0};
    auto_free char *deep = mem_zalloc(TAR_PATH_MAX);
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("in", 0755), 0);
    assert_int_equal(symlink("..", "in/up"), 0);
    auto_fd int root = open("in", O_PATH | O_DIRECTORY | O_CLOEXEC);
    member(&b, '0', "a/b/file", "", "one");
    assert_int_equal(take(&b, -1, "in", &err), 0);
    holds("in/a/b/file", "one");
    member(&b, '0', "up/c/d/file", "", "two");
    assert_int_equal(take(&b, root, "/", &err), 0);
    holds("in/c/d/file", "two"); /* the root's ".." is itself */
    member(&b, '0', "up/c/e/file", "", "bad");
    assert_int_equal(take(&b, -1, "in", &err), -ELOOP);
    for (size_t i = 0; i < 1000; i++) memcpy(deep + 2 * i, "d/", 2);
    deep[2000] = 'f';
    member(&b, '0', deep, "", "deep");
    assert_int_equal(take(&b, -1, "in", &err), 0);
    buf_fini(&b);
}

/* A container's own symlinks count as it sees them: "/" is its root. */
static void test_stays_in_the_root(void **) {
    struct buf b;
    struct err err = {0};
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("root", 0755), 0);
    assert_int_equal(mkdir("root/usr", 0755), 0);
    assert_int_equal(symlink("/usr", "root/lib"), 0);
    assert_int_equal(symlink("../../../../..", "root/away"), 0);
    auto_fd int root = open("root", O_PATH | O_DIRECTORY | O_CLOEXEC);
    member(&b, '5', "lib", "", "");
    member(&b, '0', "lib/x", "", "x");
    assert_int_equal(take(&b, root, "/", &err), 0);
    holds("root/usr/x", "x");
    member(&b, '0', "y", "", "y");
    assert_int_equal(take(&b, root, "/away", &err), 0);
    holds("root/y", "y");
    buf_fini(&b);
}

/* `tar c` gives a file's second name so; the command line and a container's root, each in its way. */
static void test_hard_links(void **) {
    struct buf b;
    struct err err = {0};
    struct stat one, two;
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("in", 0755), 0);
    put("outside", "safe");
    auto_fd int root = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    const struct {
        int root;
        const char *to, *first, *second; /* NEW is not there: the tar's folder gets its name */
    } cases[] = {{-1, "in", "in/d/one", "in/d/sub/two"},
                 {-1, "new", "new/one", "new/sub/two"},
                 {root, "/in", "in/d/one", "in/d/sub/two"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        member(&b, '5', "d", "", "");
        member(&b, '0', "d/one", "", "text");
        member(&b, '5', "d/sub", "", "");
        member(&b, '1', "d/sub/two", "d/one", "");
        member(&b, '1', "d/one", "d/one", "");
        if (take(&b, cases[i].root, cases[i].to, &err) < 0) fail_msg("%zu: %s", i, err.text);
        holds(cases[i].second, "text");
        assert_int_equal(stat(cases[i].first, &one) | stat(cases[i].second, &two), 0);
        assert_true(one.st_ino == two.st_ino);
    }
    member(&b, '1', "stolen", "../outside", "");
    assert_int_equal(take(&b, -1, "in", &err), -EBADMSG);
    member(&b, '2', "up", "..", "");
    member(&b, '1', "stolen", "up/outside", "");
    assert_int_equal(take(&b, -1, "in", &err), -ELOOP);
    member(&b, '1', "lost", "nothing", "");
    assert_int_equal(take(&b, -1, "in", &err), -ENOENT);
    assert_string_equal(err.text, "cannot link lost to nothing: No such file or directory");
    buf_fini(&b);
}

/* What GNU tar makes of a file with holes: its map may go on behind the header. */
static void test_sparse_files_are_refused(void **) {
    struct buf b;
    struct err err = {0};
    buf_init(&b, 1 << 20);
    member(&b, 'S', "disk", "", "text");
    assert_int_equal(take(&b, -1, ".", &err), -EBADMSG);
    assert_string_equal(err.text, "disk is a sparse entry: use tar without --sparse");
    buf_fini(&b);
}

static void test_takes_away(void **) {
    struct buf b;
    struct err err = {0};
    buf_init(&b, 1 << 20);
    assert_int_equal(mkdir("d", 0755), 0);
    assert_int_equal(mkdir("d/old", 0755), 0);
    put("d/old/file", "x");
    put("keep", "safe");
    changes = true;
    member(&b, '0', "./.wh.old", "", "");
    member(&b, '0', "./.wh.gone", "", "");
    member(&b, '0', "./new", "", "n");
    assert_int_equal(take(&b, -1, "d", &err), 0);
    buf_reset(&b);
    member(&b, '0', "./.wh...", "", "");
    assert_int_equal(take(&b, -1, "d", &err), -EBADMSG);
    changes = false;
    assert_int_equal(access("d/old", F_OK), -1);
    holds("d/new", "n");
    holds("keep", "safe");
    buf_fini(&b);
}

static void test_numbers_and_names_survive(void **) {
    struct buf b;
    struct err err = {0};
    auto_free struct tar_member *m = mem_zalloc(sizeof *m), *back = mem_zalloc(sizeof *back);
    auto_free struct tar_extra *x = mem_zalloc(sizeof *x);
    *m = (struct tar_member){
        .type = '2', .mode = 0600, .uid = 3000000, .gid = 7, .size = UINT64_C(9) << 33};
    memset(m->path, 'p', 300);
    memset(m->link, 'l', 101);
    buf_init(&b, 1 << 20);
    assert_int_equal(tar_append_header(&b, m), 0);
    const uint8_t *at = (const uint8_t *) b.data;
    assert_int_equal(tar_parse_header(at, back, &err), 1);
    assert_int_equal(back->type, 'x');
    assert_int_equal(tar_parse_extended_header(x, 'x', b.data + TAR_BLOCK, back->size, &err), 0);
    at += TAR_BLOCK + back->size + tar_padding(back->size);
    assert_int_equal(tar_parse_header(at, back, &err), 1);
    tar_apply_extended_header(x, back);
    assert_string_equal(back->path, m->path);
    assert_string_equal(back->link, m->link);
    assert_int_equal(back->uid, m->uid);
    assert_true(back->size == m->size);
    buf_fini(&b);
}

static void test_file_header_holds_any_size(void **) {
    static struct tar_member m;
    uint8_t block[TAR_BLOCK];
    for (uint64_t size = 1; size < UINT64_C(1) << 50; size *= 2) {
        tar_file_header(block, "layer.tar", size);
        assert_int_equal(tar_parse_header(block, &m, NULL), 1);
        assert_true(m.size == size && m.type == '0' && m.mode == 0644);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_goes_where_cp_puts_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_never_leaves, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_takes_nothing_beside_what_was_asked_for, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_passes_only_what_a_folder_can_be, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_was_packed_passes_in_any_pieces, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_makes_folders_that_are_not_named, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_stays_in_the_root, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_hard_links, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_sparse_files_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_takes_away, set_up, tear_down),
        cmocka_unit_test(test_numbers_and_names_survive),
        cmocka_unit_test(test_file_header_holds_any_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
