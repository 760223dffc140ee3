// SPDX-License-Identifier: Apache-2.0
/* Captures, transfers and restores of trees as patches. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/delta.h"
#include "runtime/snapshot/pack.h"
#include "runtime/snapshot/patch.h"
#include "runtime/snapshot/tag_table.h"
#include "tests/unit/snapshot/folders.h"

enum {
    BIG_CHUNKS = 32,
    BIG_BYTES = BIG_CHUNKS * CHUNK_BYTES,
    SMALL_CHANGE_BYTES = BIG_CHUNKS * 1300
};

static const struct snapstore local = {.path = "local", .quiet_ms = 1}, remote = {.path = "remote"};
static const struct snapstore_id no_base;
static char dir[64];
static struct snapstore_id spare_tree, ready_tree;
static bool has_spare;
static size_t sent_bytes, saved_bytes, flipped_offset;

static int set_up(void **) {
    folders_seed(1);
    flipped_offset = SIZE_MAX;
    has_spare = false;
    snprintf(dir, sizeof dir, "/tmp/orlop-delta-XXXXXX");
    return mkdtemp(dir) && chdir(dir) == 0 ? fd_mkdirs(AT_FDCWD, "data/a", 0755) : -1;
}

static int tear_down(void **) {
    return chdir("/") == 0 ? fd_remove_tree(AT_FDCWD, dir) : -1;
}

/* Without BASES, the capture is a snapshot. BETWEEN_PASSES may be NULL. */
static struct snapstore_id capture_with(const struct snapstore_id *bases,
                                        void (*between_passes)(void)) {
    auto_fd int data = open("data", O_PATH | O_CLOEXEC);
    const struct snapstore_source source = {.folder = data};
    struct snapstore store = local;
    struct snapstore_capture *c = NULL;
    struct snapstore_tree tree;
    store.bases = bases;

    assert_int_equal(snapstore_begin(&store, &source, 1, &c, NULL), 0);
    assert_int_equal(snapstore_precopy(c, NULL), 0);
    if (between_passes) between_passes();
    assert_int_equal(snapstore_final_pass(c, NULL), 0);
    assert_int_equal(snapstore_commit_capture(c, &tree, NULL), 0);
    snapstore_capture_free(c);
    return tree.id;
}

static struct snapstore_id capture(struct snapstore_id base) {
    return capture_with(&base, NULL);
}

/* Only such a file gets into the stat cache. */
static void await_big_file_idle(void) {
    struct stat st;
    assert_int_equal(stat("data/a/big", &st), 0);
    const int64_t changed_ns = st.st_ctim.tv_sec * 1000000000 + st.st_ctim.tv_nsec;
    while (clock__ns(CLOCK_REALTIME_COARSE) < changed_ns + 5000000) sched_yield();
}

/* A damaged length may make the receiver wait for more while the sender waits for it, so only data is damaged. */
static int count_and_write(void *fd, const void *data, size_t n, struct err *err) {
    auto_free uint8_t *copy = mem_dup(data, n);
    const bool is_data = n > 3 * sizeof(uint32_t) && n != sizeof(struct patch_head);
    if (is_data && flipped_offset >= sent_bytes && flipped_offset < sent_bytes + n)
        copy[flipped_offset - sent_bytes] ^= 0x10;
    sent_bytes += n;
    return send(*(int *) fd, copy, n, MSG_NOSIGNAL) < 0 ? err_set(err, -errno, "send") : 0;
}

static void count_saving(void *, size_t n) {
    saved_bytes += n;
}

static void *send_pack(void *arg) {
    const struct snapstore_pack *pack = arg;
    (void) snapstore_send(&local, pack, NULL); /* the receiver decides */
    fd_close(pack->pipe.ctx);
    return NULL;
}

static int transfer(struct snapstore_id tree, struct snapstore_id base) {
    struct snapstore_pack in = {.trees = &tree, .n_trees = 1, .dialogue = true, .bases = &base};
    struct snapstore_pack out = in;
    pthread_t thread;
    uint64_t bytes;
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    in.pipe = snapstore_pipe_of(&ends[0]);
    out.pipe = snapstore_pipe_of(&ends[1]);
    out.pipe.write = count_and_write;
    out.pipe.saved = count_saving;
    sent_bytes = saved_bytes = 0;

    assert_int_equal(pthread_create(&thread, NULL, send_pack, &out), 0);
    const int r = snapstore_receive(&remote, &in, &bytes, NULL);
    fd_close(&ends[0]);
    pthread_join(thread, NULL);
    return r;
}

/* As a standby does, updates the directory `spare` to TREE, and then exchanges it with `ready`, which has BASE. */
static int apply(struct snapstore_id tree, struct snapstore_id base) {
    if (!has_spare) assert_int_equal(fd_remove_tree(AT_FDCWD, "spare"), 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "spare", 0700), 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "ready", 0700), 0);
    auto_fd int spare = open("spare", O_PATH | O_CLOEXEC);
    auto_fd int ready = open("ready", O_PATH | O_CLOEXEC);
    const bool has_base = !snapstore_id_eq(&base, &no_base);
    const struct snapstore_restore what = {.tree = tree,
                                           .from = has_spare ? &spare_tree : NULL,
                                           .take_loose = true,
                                           .base = has_base ? &base : NULL,
                                           .base_dir = ready};
    const int r = snapstore_restore(&remote, &what, spare, NULL);
    has_spare = r == 0 && has_base;
    spare_tree = base;
    if (r < 0) return r;

    ready_tree = tree;
    assert_int_equal(renameat2(AT_FDCWD, "spare", AT_FDCWD, "ready", RENAME_EXCHANGE), 0);
    auto_free char *want = folders_describe("data");
    auto_free char *got = folders_describe("ready");
    assert_string_equal(got, want);
    return 0;
}

static struct snapstore_id copy_from(struct snapstore_id base) {
    const struct snapstore_id tree = capture(base);
    assert_int_equal(transfer(tree, base), 0);
    assert_int_equal(apply(tree, base), 0);
    return tree;
}

static size_t count_matches(const char *pattern) {
    glob_t found = {0};
    (void) glob(pattern, 0, NULL, &found);
    const size_t n = found.gl_pathc;
    globfree(&found);
    return n;
}

static struct snapstore_id copy_big_file(void) {
    static uint8_t incompressible[BIG_BYTES];
    for (size_t i = 0; i < BIG_BYTES; i++) incompressible[i] = (uint8_t) folders_chance(256);
    assert_int_equal(fd_replace_file(AT_FDCWD, "data/a/big", incompressible, BIG_BYTES, 0600), 0);
    return copy_from(no_base);
}

static void change_each_chunk(void) {
    for (uint64_t i = 0; i < BIG_CHUNKS; i++)
        folders_write("data/a/big", i * CHUNK_BYTES + folders_chance(CHUNK_BYTES - 20), 20);
}

static void copies_follow_random_changes(void **) {
    struct snapstore_id tree = no_base;
    for (int round = 0; round < 12; round++) {
        folders_change("data", 30);
        tree = copy_from(tree);
    }
}

static void copies_follow_a_file_that_grows_and_shrinks(void **) {
    struct snapstore_id tree = copy_big_file();
    for (int round = 0; round < 30; round++) {
        assert_int_equal(truncate("data/a/big", (off_t) (BIG_BYTES - folders_chance(200000))), 0);
        for (uint64_t n = folders_chance(6); n > 0; n--)
            folders_write("data/a/big", BIG_BYTES - folders_chance(300000),
                          1 + folders_chance(3000));
        if (folders_chance(3))
            tree = copy_from(tree);
        else
            (void) capture(tree); /* a copy that fails */
    }
}

static void a_small_change_costs_few_bytes(void **) {
    struct snapstore_id tree = copy_big_file();
    assert_true(sent_bytes > BIG_BYTES);

    change_each_chunk();
    folders_write("data/0", 0, 1); /* the big file is now another entry of the listing */
    tree = copy_from(tree);
    assert_in_range(sent_bytes, 1, SMALL_CHANGE_BYTES);
    assert_true(sent_bytes + saved_bytes > BIG_BYTES);

    folders_write("data/0", 1, 1);
    (void) copy_from(tree);
    assert_in_range(sent_bytes, 1, 300); /* less than the listing */
}

static void failed_copies_and_snapshots_keep_the_next_copy_small(void **) {
    const struct snapstore_id base = copy_big_file();
    for (int failed = 0; failed < 3; failed++) {
        for (uint64_t i = 0; i < BIG_CHUNKS; i++) folders_write("data/a/big", i * CHUNK_BYTES, 20);
        await_big_file_idle();
        (void) capture(base);
    }

    const struct snapstore_id snapshot = capture_with(NULL, NULL);
    assert_int_equal(snapstore_check_has_data(&local, &snapshot, NULL), 0);
    (void) copy_from(base);
    assert_in_range(sent_bytes, 1, SMALL_CHANGE_BYTES);
}

static void only_the_last_pass_is_sent(void **) {
    const struct snapstore_id base = copy_big_file();
    change_each_chunk();
    const struct snapstore_id tree = capture_with(&base, change_each_chunk);
    assert_int_equal(transfer(tree, base), 0);
    assert_int_equal(apply(tree, base), 0);
    assert_in_range(sent_bytes, 1, 2 * SMALL_CHANGE_BYTES);
}

static void a_copy_without_a_base_has_idle_files_too(void **) {
    const struct snapstore_id tree = copy_big_file();
    await_big_file_idle();
    const struct snapstore_id same = copy_from(tree);
    assert_true(snapstore_id_eq(&tree, &same));

    (void) copy_from(no_base);
    assert_true(sent_bytes > BIG_BYTES);
}

static void a_renamed_file_is_not_sent_again(void **) {
    const struct snapstore_id tree = copy_big_file();
    assert_int_equal(rename("data/a/big", "data/renamed"), 0);
    (void) copy_from(tree);
    assert_in_range(sent_bytes, 1, 1000);
}

static void neither_end_stores_chunks(void **) {
    const struct snapstore_id base = copy_big_file();
    change_each_chunk();
    const struct snapstore_id tree = capture(base);
    assert_int_equal(transfer(tree, base), 0);
    assert_int_equal(snapstore_check_has_data(&remote, &tree, NULL), 0);

    assert_int_equal(apply(tree, base), 0);
    assert_int_equal(count_matches("remote/chunks/*") + count_matches("remote/work/*"), 0);
    assert_int_equal(snapstore_check_has_data(&remote, &tree, NULL), -ENODATA);
    assert_int_equal(count_matches("local/chunks/*"), 0);
}

static void sweep_sender(int64_t spare_since_unix_ms) {
    const struct snapstore_sweep what = {.spare_since_unix_ms = spare_since_unix_ms};
    struct snapstore_swept swept;
    assert_int_equal(snapstore_sweep(&local, &what, &swept, NULL), 0);
}

static void block_hashes_go_with_their_file_or_tree(void **) {
    struct snapstore_id tree = copy_big_file();
    sweep_sender(0);
    assert_int_equal(count_matches("local/blocks/*/*"), 1);
    assert_int_equal(count_matches("local/work/*"), 0);

    assert_int_equal(unlink("data/a/big"), 0);
    tree = copy_from(tree);
    (void) copy_from(tree);
    assert_int_equal(count_matches("local/blocks/*/*"), 0);

    sweep_sender(INT64_MAX);
    assert_int_equal(count_matches("local/blocks/*"), 0);
}

static void the_sender_may_lose_its_store(void **) {
    static const char *const lost[] = {"local", "local/trees", "local/blocks"};
    struct snapstore_id tree = copy_big_file();
    for (size_t i = 0; i < array_len(lost); i++) {
        assert_int_equal(fd_remove_tree(AT_FDCWD, lost[i]), 0);
        change_each_chunk();
        tree = copy_from(tree);
        assert_true(sent_bytes > BIG_BYTES);

        change_each_chunk();
        tree = copy_from(tree);
        assert_in_range(sent_bytes, 1, SMALL_CHANGE_BYTES);
    }
}

static void lose_base_listing(void) {
    char hex[SNAPSTORE_HEX_MAX], path[128];
    snprintf(path, sizeof path, "remote/trees/%s", snapstore_id_hex(&ready_tree, hex));
    assert_int_equal(unlink(path), 0);
}

static void damage_contents(void) {
    folders_write("ready/a/big", 100, 8);
}

static void truncate_file(void) {
    assert_int_equal(truncate("ready/a/big", CHUNK_BYTES + 1), 0);
}

static void replace_with_link(void) {
    assert_int_equal(rename("ready/a/big", "ready/a/target"), 0);
    assert_int_equal(symlink("target", "ready/a/big"), 0);
}

static void truncate_patch(void) {
    glob_t found;
    assert_int_equal(glob("remote/work/*.patch", 0, NULL, &found), 0);
    assert_int_equal(found.gl_pathc, 1);
    assert_int_equal(truncate(found.gl_pathv[0], 20), 0);
    globfree(&found);
}

static void sweep_patch(void) {
    const struct snapstore_sweep keeps_trees = {.spare_since_unix_ms = 0};
    struct snapstore_swept swept;
    assert_int_equal(snapstore_sweep(&remote, &keeps_trees, &swept, NULL), 0);
}

static void damage_fails_only_the_copy_that_uses_it(void **) {
    static void (*const faults[])(void) = {truncate_patch, sweep_patch,       damage_contents,
                                           truncate_file,  replace_with_link, lose_base_listing};
    for (size_t i = 0; i < array_len(faults); i++) {
        const struct snapstore_id base = copy_big_file();
        folders_write("data/a/big", BIG_BYTES - 8, 16);
        const struct snapstore_id tree = capture(base);
        assert_int_equal(transfer(tree, base), 0);
        faults[i]();
        assert_int_equal(apply(tree, base), -EBADMSG);
    }
    (void) copy_from(no_base);
}

static void damage_in_transit_is_never_applied(void **) {
    int refused = 0;
    struct snapstore_id base = copy_big_file();
    for (int round = 0; round < 12; round++) {
        change_each_chunk();
        const struct snapstore_id tree = capture(base);
        flipped_offset = folders_chance(30000);
        int r = transfer(tree, base);
        if (r == 0) r = apply(tree, base);
        if (r == 0) {
            base = tree;
            continue;
        }
        refused++;
        assert_int_equal(r, -EBADMSG);
    }
    assert_true(refused > 0);
}

static void chunks_of_any_two_lengths_round_trip(void **) {
    static const size_t lengths[] = {0,          1, 7, 4095, 4096, 4097, 20000, CHUNK_BYTES - 1,
                                     CHUNK_BYTES};
    static uint8_t old[CHUNK_BYTES], new[CHUNK_BYTES];
    struct delta_codec *codec = delta_codec_new();
    for (size_t i = 0; i < CHUNK_BYTES; i++) new[i] = (uint8_t) folders_chance(256);

    for (int round = 0; round < 1000; round++) {
        const struct delta_bytes from = {old, lengths[folders_chance(array_len(lengths))]},
                                 to = {new, lengths[1 + folders_chance(array_len(lengths) - 1)]};
        memset(old, 0, sizeof old);
        memcpy(old, new, from.len);
        for (uint64_t n = folders_chance(5); n > 0; n--) new[folders_chance(to.len)]++;

        struct delta_hashes had, has;
        struct delta_bytes whole;
        delta_hash_blocks(1, from, &had);
        delta_hash_blocks(1, to, &has);
        assert_int_equal(delta_encode_chunk(codec, to, delta_changed_blocks(&had, &has), &whole),
                         0);
        assert_in_range(whole.len, 1, delta_bound(to.len));
        const struct delta_bytes cut = {whole.data, whole.len - 1};
        assert_int_equal(delta_decode_chunk(codec, cut, old, from.len, to.len), -EBADMSG);
        assert_int_equal(delta_decode_chunk(codec, whole, old, from.len, to.len), 0);
        assert_true(memcmp(old, new, to.len) == 0);
    }
    delta_codec_free(codec);
}

static int compare_hashes(const void *a, const void *b) {
    return memcmp(a, b, sizeof(uint64_t));
}

/* Counters and flags in a page change few bits, often at the same position of their words. */
static void changes_of_two_bits_give_distinct_block_hashes(void **) {
    enum { BITS = 9 * 64, PAIRS = BITS * (BITS - 1) / 2 };
    auto_free uint64_t *all = mem_array(PAIRS, sizeof *all);
    size_t n = 0;
    for (size_t a = 0; a < BITS; a++)
        for (size_t b = 0; b < a; b++) {
            uint8_t block[BITS / 8] = {0};
            struct delta_hashes hashes;
            block[a / 8] |= (uint8_t) (1 << a % 8);
            block[b / 8] |= (uint8_t) (1 << b % 8);
            delta_hash_blocks(1, (struct delta_bytes){block, sizeof block}, &hashes);
            all[n++] = hashes.v[0];
        }

    qsort(all, n, sizeof *all, compare_hashes);
    for (size_t i = 1; i < n; i++) assert_true(all[i] != all[i - 1]);
}

static void make_files_with_long_random_names(const char *parent, int n) {
    assert_int_equal(fd_mkdirs(AT_FDCWD, parent, 0755), 0);
    for (int i = 0; i < n; i++) {
        char path[256] = {0};
        size_t len = (size_t) snprintf(path, sizeof path, "%s/", parent);
        while (len < sizeof path - 1) path[len++] = (char) ('a' + folders_chance(26));
        assert_int_equal(mknod(path, S_IFREG | 0600, 0), 0);
    }
}

static void a_long_listing_is_found_in_its_base(void **) {
    enum { SEGMENT_BYTES = 128 << 10, FILES = 3000 }; /* about seven segments */
    make_files_with_long_random_names("data/a", FILES / 2);
    make_files_with_long_random_names("data/b", FILES);
    struct snapstore_id tree = copy_from(no_base);
    assert_true(sent_bytes > 4 * SEGMENT_BYTES);

    folders_write("data/0", 0, 1);
    tree = copy_from(tree);
    assert_in_range(sent_bytes, 1, 2000);

    assert_int_equal(fd_remove_tree(AT_FDCWD, "data/a"), 0);
    (void) copy_from(tree);
    assert_in_range(sent_bytes, 1, SEGMENT_BYTES);
}

static struct chunk_fingerprint tag_of(uint64_t number) {
    struct chunk_fingerprint tag = {{1}};
    memcpy(tag.v + sizeof number, &number, sizeof number);
    return tag;
}

static void a_tag_table_keeps_its_items_as_it_grows(void **) {
    enum { ITEMS = 20000 };
    auto_snapdir struct snapdir store = SNAPDIR_CLOSED;
    struct tag_table table = {.store = &store};
    assert_int_equal(snapdir_open(&store, &local, SNAPDIR_WRITE, NULL), 0);
    for (uint64_t i = 0; i < ITEMS; i++) {
        const struct chunk_fingerprint tag = tag_of(i);
        assert_int_equal(tag_table_add(&table, &tag, (struct chunk_location){.at = i}), 1);
        assert_int_equal(tag_table_add(&table, &tag, (struct chunk_location){0}), 0);
    }

    for (uint64_t i = 0; i < 2 * ITEMS; i++) {
        const struct chunk_fingerprint tag = tag_of(i);
        struct chunk_location found = {.at = i};
        assert_int_equal(tag_table_find(&table, &tag, &found), i < ITEMS);
        assert_int_equal(found.at, i);
    }
    assert_int_equal(tag_table_find(&table, &(struct chunk_fingerprint){0}, NULL), 0);
    assert_int_equal(count_matches("local/work/*"), 0);
    tag_table_fini(&table);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(copies_follow_random_changes),
        TEST(a_small_change_costs_few_bytes),
        TEST(the_sender_may_lose_its_store),
        TEST(copies_follow_a_file_that_grows_and_shrinks),
        TEST(failed_copies_and_snapshots_keep_the_next_copy_small),
        TEST(only_the_last_pass_is_sent),
        TEST(a_copy_without_a_base_has_idle_files_too),
        TEST(block_hashes_go_with_their_file_or_tree),
        TEST(changes_of_two_bits_give_distinct_block_hashes),
        TEST(a_renamed_file_is_not_sent_again),
        TEST(neither_end_stores_chunks),
        TEST(damage_fails_only_the_copy_that_uses_it),
        TEST(damage_in_transit_is_never_applied),
        TEST(chunks_of_any_two_lengths_round_trip),
        TEST(a_long_listing_is_found_in_its_base),
        TEST(a_tag_table_keeps_its_items_as_it_grows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
