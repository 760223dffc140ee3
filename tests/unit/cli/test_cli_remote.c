// SPDX-License-Identifier: Apache-2.0
/* The parts of remote builds and SSH contexts that need no cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build.pb-c.h"
#include "cli/client/deploy_token.h"
#include "cli/client/ssh.h"
#include "cli/images/ignore.h"
#include "cli/node/build/mirror.h"
#include "cli/operations/hosts/release_files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/host_programs.h"
#include "scheduler/features/images/builds.h"

static char dir[] = "/tmp/orlop-remote-XXXXXX";
static const struct strv no_patterns;

static unsigned pick(unsigned n) {
    static unsigned seed = 1;
    return (unsigned) rand_r(&seed) % n;
}

struct source {
    struct file_tree tree;
    struct file_object forged; /* served for unknown hashes */
    const uint8_t *next;
    bool in_object;
    unsigned reads_left;
    size_t requested;
    char *content;
};

static int request(void *ctx, const uint8_t *hashes, size_t n) {
    struct source *s = ctx;
    s->next = hashes;
    s->requested += n;
    return 0;
}

static int read_chunk(void *ctx, ProtobufCBinaryData *ret) {
    struct source *s = ctx;
    const struct file_object *o = file_tree_find(&s->tree, s->next);
    if (!s->reads_left--) return -ECONNRESET;
    if (!o) o = &s->forged;
    *ret = (ProtobufCBinaryData){o->len, (uint8_t *) (uintptr_t) o->data};
    mem_free(steal_ptr(&s->content));
    if (o->path) assert_int_equal(fd_read_file(AT_FDCWD, o->path, 100, &s->content, &ret->len), 0);
    if (o->path) ret->data = (uint8_t *) s->content;
    if (s->in_object) ret->len = 0;
    s->in_object = ret->len;
    if (!ret->len) s->next += FILE_TREE_HASH;
    return 0;
}

/* Returns the number of requested objects. */
static int synchronize(const struct strv *ignored, unsigned reads) {
    struct source s = {.reads_left = reads};
    uint8_t root[FILE_TREE_HASH];
    file_tree_init(&s.tree);
    assert_int_equal(file_tree_scan(&s.tree, "from", ignored, root, NULL), 0);
    int r = mirror_update("to", root, &(struct mirror_source){request, read_chunk, &s}, NULL);
    file_tree_fini(&s.tree);
    mem_free(s.content);
    return r < 0 ? r : (int) s.requested;
}

/* Fails harmlessly where the parent is not a directory. */
static void change_randomly(void) {
    static const char *const names[] = {"a", "a.b", "\xff\n"};
    char path[64] = "from";
    for (unsigned depth = pick(8) ? 2 + pick(2) : 1; depth--;) {
        (void) mkdir(path, 0755);
        snprintf(path + strlen(path), 8, "/%s", names[pick(3)]);
    }
    unsigned kind = pick(5);
    if (kind) (void) fd_remove_tree(AT_FDCWD, path);
    if (kind == 0) (void) chmod(path, 0700 | pick(0100));
    if (kind == 1) (void) mkdir(path, 0750);
    if (kind == 2) (void) !symlink("nowhere", path);
    auto_fd int fd = kind == 3 ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644) : -1;
    if (fd >= 0) assert_int_equal(fd_write_all(fd, "nowhere", pick(8)), 0);
}

static void test_mirror_converges_after_any_change_and_interruption(void **) {
    for (int round = 0; round < 200; round++) {
        for (unsigned n = 1 + pick(4); n--;) change_randomly();
        int r = synchronize(&no_patterns, pick(12));
        assert_true(r >= 0 || r == -ECONNRESET);
        assert_true(synchronize(&no_patterns, UINT32_MAX) >= 0);
        assert_int_equal(synchronize(&no_patterns, 0), 0);
    }
}

static void test_excluded_directory_is_sent_only_for_an_exception(void **) {
    auto_strv struct strv patterns = {0};
    ignore_parse("*\n!**/*.ts\n", &patterns);
    assert_int_equal(files_write_in_dir("from", "x", 1, NULL, "src/a.ts"), 0);
    assert_int_equal(files_write_in_dir("from", "x", 1, NULL, "out/a.js"), 0);
    assert_int_equal(synchronize(&patterns, UINT32_MAX), 3);
    assert_int_equal(access("to/src/a.ts", F_OK), 0);
    assert_int_equal(access("to/out", F_OK), -1);
}

static void test_mirror_rejects_invalid_listings(void **) {
    static const struct {
        const char *name;
        uint32_t mode;
        size_t copies;
    } cases[] = {{"..", S_IFDIR, 1}, {".", S_IFDIR, 1}, {"../x", S_IFREG, 1},
                 {"", S_IFREG, 1},   {"x", S_IFCHR, 1}, {"x", S_IFLNK, 2}};
    for (size_t i = 0; i < array_len(cases); i++) {
        uint8_t hash[FILE_TREE_HASH] = {0}, packed[256];
        Orlop__BuildEntry e = ORLOP__BUILD_ENTRY__INIT, *entries[] = {&e, &e};
        Orlop__BuildListing l = ORLOP__BUILD_LISTING__INIT;
        e.name =
            (ProtobufCBinaryData){strlen(cases[i].name), (uint8_t *) (uintptr_t) cases[i].name};
        e.mode = cases[i].mode;
        e.hash = (ProtobufCBinaryData){sizeof hash, hash};
        l.entries = entries;
        l.n_entries = cases[i].copies;
        struct source s = {
            .forged = {.data = packed, .len = orlop__build_listing__pack(&l, packed)},
            .reads_left = 10};
        assert_int_equal(
            mirror_update("bad", hash, &(struct mirror_source){request, read_chunk, &s}, NULL),
            -EPROTO);
        assert_int_equal(access("bad", F_OK), -1);
    }
}

static void test_build_node_has_the_architecture_of_the_eligible_nodes(void **) {
    struct build_candidate v[] = {{"a", "amd64", true, false, true, true, false, false},
                                  {"c", "amd64", false, true, true, true, false, false},
                                  {"b", "amd64", false, true, true, true, false, false},
                                  {"d", "arm64", false, false, true, true, false, false},
                                  {"e", "arm64", false, false, true, true, false, false}};
    assert_int_equal(builds_pick_candidate(v, 5, NULL), 2);
    v[2].active = false;
    assert_int_equal(builds_pick_candidate(v, 5, NULL), 1);
    v[1].connected = v[2].connected = false;
    assert_int_equal(builds_pick_candidate(v, 5, NULL), -EAGAIN);
    v[4].eligible = true;
    assert_int_equal(builds_pick_candidate(v, 5, NULL), -EINVAL);
    v[0].eligible = false;
    assert_int_equal(builds_pick_candidate(v, 5, NULL), 4);
    assert_int_equal(builds_pick_candidate(v, 4, NULL), -ENODEV);
}

static void test_build_without_root_prefers_a_designated_node(void **) {
    struct build_candidate v[] = {
        {.name = "a", .arch = "amd64", .eligible = true, .scheduler = true, .connected = true},
        {.name = "b", .arch = "amd64", .eligible = true, .connected = true},
        {.name = "c", .arch = "amd64", .connected = true, .designated = true},
        {.name = "d", .arch = "arm64", .connected = true, .designated = true}};
    assert_int_equal(builds_pick_candidate(v, 4, NULL), 2);
    v[2].connected = false;
    assert_int_equal(builds_pick_candidate(v, 4, NULL), 0);
    v[0].unsupported = true;
    assert_int_equal(builds_pick_candidate(v, 4, NULL), -EAGAIN);
    v[2].unsupported = true;
    assert_int_equal(builds_pick_candidate(v, 4, NULL), -ENOTSUP);
}

static void test_ssh_url_never_yields_an_option_or_shell_syntax(void **) {
    static const char alphabet[] = "ab1-@:[]/ $'";
    struct ssh_target t;
    assert_int_equal(ssh_parse("ssh://ann@corp@[2001:db8::1]:2222", &t, NULL), 0);
    assert_string_equal(t.user, "ann@corp");
    assert_string_equal(t.host, "2001:db8::1");
    assert_string_equal(t.port, "2222");
    assert_int_equal(ssh_parse("ssh://host:65536", &t, NULL), -EINVAL);
    assert_int_equal(ssh_parse("ssh://ann:password@host", &t, NULL), -EINVAL);
    for (int round = 0; round < 50000; round++) {
        char url[16] = SSH_SCHEME;
        for (unsigned n = pick(8); n--;) url[strlen(url)] = alphabet[pick(sizeof alphabet - 1)];
        if (ssh_parse(url, &t, NULL) == 0)
            assert_true(*t.host && *t.host != '-' && *t.user != '-' &&
                        !strpbrk(url + strlen(SSH_SCHEME), "/ $'"));
    }
}

static void test_damaged_deploy_token_writes_nothing(void **) {
    for (int round = 0; round < 2000; round++) {
        /* {"cas":"x","identity":"y","schedulers":["a"]} */
        char token[] = "orlop-deploy-eyJjYXMiOiJ4IiwiaWRlbnRpdHkiOiJ5Iiwic2NoZWR1bGVycyI6WyJhIl19";
        token[pick(sizeof token - 1)] = (char) (pick(4) ? pick(256) : 0);
        assert_int_equal(deploy_token_import(token, "context", NULL), -EINVAL);
    }
    assert_int_equal(access("context", F_OK), -1);
}

static int load_release(const char *sums, const char *arch) {
    auto_release struct release_files r = {0};
    assert_int_equal(files_write_in_dir(".", sums, strlen(sums), NULL, "SHA256SUMS"), 0);
    int result = release_files_load(&(struct release_source){0}, &(struct release_keys){"", ""},
                                    arch, false, &r, NULL);
    if (result == 0) assert_string_equal(r.version, "1.10.0");
    return result;
}

static void test_release_is_chosen_by_architecture_and_verified(void **) {
    char hex[FILES_HEX];
    files_sha256("x", 1, hex);
    assert_int_equal(files_write_in_dir(".", "x", 1, NULL, "install.sh"), 0);
    assert_int_equal(files_write_in_dir(".", "x", 1, NULL, "orlop-1.10.0-linux-arm64.tar.gz"), 0);
    auto_free char *sums =
        mem_printf("\xef\xbb\xbf%s *install.sh\r\n%s  orlop-1.10.0-linux-arm64.tar.gz", hex, hex);
    assert_int_equal(load_release(sums, "arm64"), 0);
    assert_int_equal(load_release(sums, "amd64"), -EINVAL);
    sums[3] = '0';
    assert_int_equal(load_release(sums, "arm64"), -EBADMSG);
    while (*sums) {
        sums[strlen(sums) - 1] = 0;
        assert_int_equal(load_release(sums, "arm64"), -EINVAL);
    }
    assert_true(version_is_older("1.9.5", "1.10.0"));
    assert_false(version_is_older("1.10.0", "1.10.0"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mirror_converges_after_any_change_and_interruption),
        cmocka_unit_test(test_excluded_directory_is_sent_only_for_an_exception),
        cmocka_unit_test(test_mirror_rejects_invalid_listings),
        cmocka_unit_test(test_build_node_has_the_architecture_of_the_eligible_nodes),
        cmocka_unit_test(test_build_without_root_prefers_a_designated_node),
        cmocka_unit_test(test_ssh_url_never_yields_an_option_or_shell_syntax),
        cmocka_unit_test(test_damaged_deploy_token_writes_nothing),
        cmocka_unit_test(test_release_is_chosen_by_architecture_and_verified),
    };
    if (!mkdtemp(dir) || chdir(dir) < 0) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return fd_remove_tree(AT_FDCWD, dir) < 0 || failed;
}
