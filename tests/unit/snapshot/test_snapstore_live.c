// SPDX-License-Identifier: Apache-2.0
/* Captures into a remote store, and restores of one path, on randomly changed directories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/listing.h"
#include "runtime/snapshot/live.h"
#include "tests/unit/snapshot/folders.h"

static const struct snapstore sent = {.path = "sent"}, remote = {.path = "remote"};
static char dir[64];
static uint64_t received_bytes;
static int received;

static int set_up(void **) {
    folders_seed(1);
    snprintf(dir, sizeof dir, "/tmp/orlop-live-XXXXXX");
    return mkdtemp(dir) && chdir(dir) == 0 ? fd_mkdirs(AT_FDCWD, "data/a/b", 0755) : -1;
}

static int tear_down(void **) {
    return chdir("/") == 0 ? fd_remove_tree(AT_FDCWD, dir) : -1;
}

static void *receive(void *fd) {
    const struct snapstore_pipe pipe = snapstore_pipe_of(fd);
    received = snapstore_receive_live(&remote, &pipe, 1, &received_bytes, NULL);
    fd_close(fd);
    return NULL;
}

static int stream(struct snapstore_tree *ret) {
    auto_fd int data = open("data", O_PATH | O_CLOEXEC);
    pthread_t thread;
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    assert_int_equal(pthread_create(&thread, NULL, receive, &ends[1]), 0);
    const struct snapstore_source source = {.folder = data};
    const struct snapstore_live what = {&source, 1, false, snapstore_pipe_of(&ends[0])};
    int r = snapstore_send_live(&sent, &what, ret, NULL);
    if (r == 0) r = snapstore_end_live(&what.pipe, NULL);
    fd_close(&ends[0]);
    pthread_join(thread, NULL);
    return r < 0 ? r : received;
}

static int restore(const struct snapstore_id *tree, const struct snapstore_id *from,
                   const char *path) {
    if (!from && (fd_remove_tree(AT_FDCWD, "out") < 0 || mkdir("out", 0700) < 0)) return -EIO;
    auto_fd int out = open("out", O_PATH | O_CLOEXEC);
    return snapstore_restore(
        &remote, &(struct snapstore_restore){.tree = *tree, .from = from, .path = path}, out, NULL);
}

static void a_path_follows_random_changes(void **) {
    struct snapstore_tree tree = {0};
    for (int round = 0; round < 8; round++) {
        const struct snapstore_id before = tree.id;
        folders_change("data/a/b", 30);
        assert_int_equal(stream(&tree), 0);
        assert_int_equal(restore(&tree.id, round % 2 ? &before : NULL, "a/b"), 0);
        auto_free char *want = folders_describe("data/a/b");
        auto_free char *got = folders_describe("out/" SNAPSTORE_ENTRY);
        assert_string_equal(got, want);
    }
}

static void hard_links_to_files_outside_the_path_get_their_data(void **) {
    struct snapstore_tree tree;
    struct stat st;
    folders_write("data/0", 0, 100);
    assert_int_equal(link("data/0", "data/a/b/x") | link("data/0", "data/a/y"), 0);
    assert_int_equal(stream(&tree), 0);
    assert_int_equal(restore(&tree.id, NULL, "a"), 0);
    assert_int_equal(stat("out/" SNAPSTORE_ENTRY "/y", &st), 0);
    assert_int_equal(st.st_size, 100);
    assert_int_equal(st.st_nlink, 2);
    assert_int_equal(restore(&tree.id, NULL, "a/y"), 0);
    assert_int_equal(restore(&tree.id, NULL, "a/y/z"), -ENOENT);
    assert_int_equal(restore(&tree.id, NULL, "b"), -ENOENT);
}

static void only_changes_are_sent_and_the_sender_stores_no_data(void **) {
    struct snapstore_tree tree;
    struct stat st;
    glob_t found;
    folders_write("data/big", 0, 16 * (size_t) CHUNK_BYTES);
    assert_int_equal(stream(&tree), 0);
    assert_int_equal(glob("sent/chunks/*.data", 0, NULL, &found), 0);
    assert_int_equal(stat(found.gl_pathv[0], &st), 0);
    globfree(&found);
    assert_true(st.st_blocks * 512 < CHUNK_BYTES);
    folders_write("data/big", 5, 10);
    assert_int_equal(stream(&tree), 0);
    assert_int_equal(received_bytes, CHUNK_BYTES);

    assert_int_equal(fd_remove_tree(AT_FDCWD, remote.path), 0);
    assert_int_equal(stream(&tree), -EAGAIN);
    assert_int_equal(stream(&tree), 0);
    assert_int_equal(restore(&tree.id, NULL, NULL), 0);
}

static void random_input_is_rejected(void **) {
    for (int round = 0; round < 40; round++) {
        static const uint32_t lengths[] = {0, 0, 1, 4, 8, CHUNK_BYTES + 1, UINT32_MAX};
        uint32_t words[64];
        int ends[2];
        for (size_t i = 0; i < array_len(words); i++) /* two zeros would be a valid, empty stream */
            words[i] = i && !words[i - 1] ? 4U >> folders_chance(3)
                                          : lengths[folders_chance(array_len(lengths))];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
        assert_int_equal(fd_write_all(ends[0], words, sizeof words), 0);
        fd_close(&ends[0]);
        receive(&ends[1]);
        assert_true(received == -EBADMSG || received == -ENODATA);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(a_path_follows_random_changes),
        TEST(hard_links_to_files_outside_the_path_get_their_data),
        TEST(only_changes_are_sent_and_the_sender_stores_no_data),
        TEST(random_input_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
