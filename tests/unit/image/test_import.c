// SPDX-License-Identifier: Apache-2.0
/* Imports: the three kinds of archive, and that a failed one leaves nothing.
 * Seen to fail without layer.c's comparison with the diff id (I4). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "archive.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/limits.h"

static const struct tar_entry some_files[] = {
    {'5', "bin/", .mode = 0755},
    {'0', "bin/sh", .data = "#!", .mode = 0755, .mtime = 86400},
    {'0', "etc/motd", .data = "hello"},
};

static int setup(void **state) {
    if (geteuid() != 0) return 0;
    struct test_store *t = mem_zalloc(sizeof *t);
    test_store_open(t);
    *state = t;
    return 0;
}

static int teardown(void **state) {
    if (!*state) return 0;
    test_store_close(*state);
    mem_free(*state);
    return 0;
}

static struct test_store *store_of(void **state) {
    if (!*state) {
        print_message("needs root\n");
        skip();
    }
    return *state;
}

static int import(struct test_store *t, const struct buf *tar, const char *name,
                  struct image_info *info, struct err *err) {
    auto_fd int fd = archive_fd(tar);
    return image_import(t->store, fd, name, info, err);
}

static void assert_nothing(struct test_store *t) {
    struct image_info *list = NULL;
    size_t n = 1;
    assert_int_equal(test_store_count(t, "blobs/sha256"), 0);
    assert_int_equal(test_store_count(t, "layers"), 0);
    assert_int_equal(test_store_count(t, "tmp"), 0);
    assert_int_equal(image_list(t->store, &list, &n, NULL), 0);
    assert_int_equal(n, 0);
    mem_free(list);
}

static void assert_layer_text(const char *dir, const char *path, const char *want) {
    auto_free char *text = NULL;
    auto_fd int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fd_read_file(fd, path, 100, &text, NULL), 0);
    assert_string_equal(text, want);
}

static void some_image(struct archive_image *im, struct buf *tar, const char *name) {
    archive_image_init(im, some_files, array_len(some_files));
    archive_image_describe(im, name);
    buf_init(tar, 64 << 20);
    archive_image_tar(im, tar);
}

static void check_oci(struct test_store *t, const struct buf *tar, const char *digest) {
    struct image_info info = {0};
    struct image_config c = {0};
    struct strv layers = {0};
    struct err err = {0};
    char found[IMAGE_DIGEST_MAX];
    if (import(t, tar, "", &info, &err) < 0) fail_msg("%s", err.text);
    assert_string_equal(info.digest, digest);
    assert_int_equal(info.names.n, 1);
    assert_string_equal(info.names.v[0], "shop:1");
    assert_true(info.created_unix_ms == INT64_C(1706933106000));
    assert_int_equal(image_resolve(t->store, "docker.io/library/shop:1", found, NULL), 0);
    assert_string_equal(found, digest);
    assert_int_equal(image_layers(t->store, digest, &layers, NULL), 0);
    assert_int_equal(layers.n, 1);
    assert_layer_text(layers.v[0], "etc/motd", "hello");
    assert_int_equal(image_read_config(t->store, "shop:1", &c, NULL), 0);
    assert_string_equal(c.cmd.v[0], "/bin/run");
    assert_int_equal(test_store_count(t, "tmp"), 0);
    strv_fini(&layers);
    image_config_fini(&c);
    image_info_fini(&info);
}

static void test_import_oci_layout_plain_and_compressed(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    char digest[IMAGE_DIGEST_MAX];
    some_image(&im, &tar, "shop:1");
    (void) snprintf(digest, sizeof digest, "sha256:%s", im.manifest_hex);
    check_oci(t, &tar, digest);
    archive_compress(&tar, ARCHIVE_FILTER_GZIP);
    check_oci(t, &tar, digest); /* the same once more changes nothing */
    assert_int_equal(test_store_count(t, "blobs/sha256"), 3);
    test_store_reopen(t);
    check_oci(t, &tar, digest);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_import_compressed_layers_are_unpacked(void **state) {
    struct test_store *t = store_of(state);
    static const int filters[] = {ARCHIVE_FILTER_GZIP, ARCHIVE_FILTER_ZSTD};
    for (size_t i = 0; i < array_len(filters); i++) {
        struct archive_image im;
        struct buf tar;
        char digest[IMAGE_DIGEST_MAX];
        archive_image_init(&im, some_files, array_len(some_files));
        archive_compress(&im.layer, filters[i]);
        archive_image_describe(&im, "shop:1");
        buf_init(&tar, 64 << 20);
        archive_image_tar(&im, &tar);
        archive_compress(&tar, ARCHIVE_FILTER_ZSTD);
        (void) snprintf(digest, sizeof digest, "sha256:%s", im.manifest_hex);
        check_oci(t, &tar, digest);
        buf_fini(&tar);
        archive_image_fini(&im);
    }
    assert_int_equal(test_store_count(t, "layers"), 1); /* one diff id */
}

static void test_import_docker_archive_with_shared_layer(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar, doc;
    char name[96];
    struct image_info info = {0};
    struct strv layers = {0};
    struct err err = {0};
    some_image(&im, &tar, NULL);
    buf_reset(&tar);
    buf_init(&doc, 4096);
    (void) snprintf(name, sizeof name, "%s.json", im.config_hex);
    archive_add_data(&tar, name, im.config.data, im.config.len);
    archive_add(&tar, &(struct tar_entry){'2', "two/layer.tar", .link = "../one/layer.tar"});
    archive_add_data(&tar, "one/layer.tar", im.layer.data, im.layer.len);
    buf_printf(&doc,
               "[{\"Config\":\"%s\",\"RepoTags\":[\"a:1\",\"r.io/b:2\"],"
               "\"Layers\":[\"two/layer.tar\"]}]",
               name);
    archive_add_data(&tar, "manifest.json", doc.data, doc.len);
    archive_end(&tar);
    if (import(t, &tar, "", &info, &err) < 0) fail_msg("%s", err.text);
    assert_int_equal(info.names.n, 2);
    assert_string_equal(info.names.v[0], "a:1");
    assert_string_equal(info.names.v[1], "r.io/b:2");
    assert_int_equal(image_layers(t->store, "a:1", &layers, NULL), 0);
    assert_layer_text(layers.v[0], "bin/sh", "#!");
    strv_fini(&layers);
    image_info_fini(&info);
    buf_fini(&doc);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_import_rootfs_makes_one_layer_image(void **state) {
    struct test_store *t = store_of(state);
    struct buf tar;
    struct image_info info = {0}, again = {0};
    struct image_config c = {0};
    buf_init(&tar, 1 << 20);
    for (size_t i = 0; i < array_len(some_files); i++) archive_add(&tar, &some_files[i]);
    archive_add(&tar, &(struct tar_entry){'0', "usr/manifest.json", .data = "{}"});
    archive_end(&tar);
    struct err err = {0};
    assert_int_equal(import(t, &tar, "", &info, &err), -EINVAL); /* nobody says its name */
    assert_nothing(t);
    assert_int_equal(import(t, &tar, "base", &info, NULL), 0);
    assert_string_equal(info.names.v[0], "base:latest");
    assert_int_equal(info.layers.n, 1);
    assert_true(info.created_unix_ms == 86400000);
    assert_int_equal(image_read_config(t->store, "base", &c, NULL), 0);
    assert_string_equal(c.cmd.v[0], "/bin/sh");
    assert_int_equal(import(t, &tar, "base2", &again, NULL), 0);
    assert_string_equal(again.digest, info.digest);
    assert_int_equal(again.names.n, 1); /* what has come, not all that it is called by now */
    assert_string_equal(again.names.v[0], "base2:latest");
    image_config_fini(&c);
    image_info_fini(&info);
    image_info_fini(&again);
    buf_fini(&tar);
}

/* A flipped bit anywhere in a blob, wherever its digest is written. */
static void test_import_damaged_blob_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    some_image(&im, &tar, "x:1");
    static const char *const needles[] = {"hello", "\"Cmd\"", "schemaVersion\":2,\"config"};
    for (size_t i = 0; i < array_len(needles); i++) {
        struct image_info info = {0};
        struct err err = {0};
        char *at = memmem(tar.data, tar.len, needles[i], strlen(needles[i]));
        assert_non_null(at);
        at[1] ^= 1;
        assert_int_equal(import(t, &tar, "", &info, &err), -EBADMSG);
        assert_non_null(strstr(err.text, "digest"));
        at[1] ^= 1;
        assert_nothing(t);
    }
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_import_wrong_diff_id_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    struct image_info info = {0};
    struct err err = {0};
    archive_image_init(&im, some_files, array_len(some_files));
    im.diff_hex[0] = im.diff_hex[0] == 'a' ? 'b' : 'a';
    archive_image_describe(&im, "x:1");
    buf_init(&tar, 1 << 20);
    archive_image_tar(&im, &tar);
    assert_int_equal(import(t, &tar, "", &info, &err), -EBADMSG);
    assert_non_null(strstr(err.text, "layer sha256:"));
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

/* Wherever the stream stops, the image is not there. */
static void test_import_cut_off_anywhere_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    some_image(&im, &tar, "x:1");
    for (size_t n = 0; n < tar.len - 1024;
         n += 379) { /* without its end marker it still has its digests */
        struct image_info info = {0};
        struct buf part = tar;
        part.len = n;
        assert_true(import(t, &part, "x", &info, NULL) < 0);
    }
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_import_hostile_layer_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    static const struct tar_entry hostile[] = {{'0', "ok", .data = "1"},
                                               {'0', "../../canary", .data = "dead"}};
    struct archive_image im;
    struct buf tar;
    struct image_info info = {0};
    struct err err = {0};
    archive_image_init(&im, hostile, array_len(hostile));
    archive_image_describe(&im, "x:1");
    buf_init(&tar, 1 << 20);
    archive_image_tar(&im, &tar);
    assert_int_equal(import(t, &tar, "", &info, &err), -EINVAL);
    assert_non_null(strstr(err.text, "\"..\""));
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

/* 64 MiB of zeros in some kilobytes. */
static void test_import_bomb_stops_within_its_budget(void **state) {
    struct test_store *t = store_of(state);
    static char zeros[32 << 20];
    static const int filters[] = {ARCHIVE_FILTER_GZIP, ARCHIVE_FILTER_ZSTD};
    struct image_limits small = image__limits_default;
    small.reserve_bytes = small.reserve_inodes = 0;
    small.ratio_free = 1 << 20;
    for (size_t i = 0; i < array_len(filters); i++) {
        struct buf tar;
        struct image_info info = {0};
        struct err err = {0};
        buf_init(&tar, 64 << 20);
        archive_add_data(&tar, "zeros", zeros, sizeof zeros);
        archive_end(&tar);
        archive_compress(&tar, filters[i]);
        image__store_set_limits(t->store, &small);
        assert_int_equal(import(t, &tar, "bomb", &info, &err), -EFBIG);
        assert_non_null(strstr(err.text, "expands more than"));
        assert_nothing(t);
        buf_fini(&tar);
    }
    small = image__limits_default;
    small.bytes = 1 << 20;
    small.reserve_bytes = 0;
    image__store_set_limits(t->store, &small);
    struct buf tar;
    struct image_info info = {0};
    buf_init(&tar, 64 << 20);
    archive_add_data(&tar, "zeros", zeros, sizeof zeros);
    archive_end(&tar);
    assert_int_equal(import(t, &tar, "big", &info, NULL), -EFBIG);
    assert_nothing(t);
    buf_fini(&tar);
}

/* As Debian publishes root file systems, and people keep what `docker save` gave them. Some tools leave out the end marker:
 * that all of it came is then for the compression to say. */
static void test_import_packed_with_anything(void **state) {
    struct test_store *t = store_of(state);
    static const int filters[] = {ARCHIVE_FILTER_GZIP, ARCHIVE_FILTER_ZSTD, ARCHIVE_FILTER_XZ,
                                  ARCHIVE_FILTER_BZIP2};
    for (size_t i = 0; i < array_len(filters); i++) {
        struct buf tar, part;
        struct image_info info = {0};
        struct err err = {0};
        buf_init(&tar, 1 << 20);
        archive_add_data(&tar, "bin/sh", "#!", 2);
        archive_compress(&tar, filters[i]);
        part = tar;
        part.len -= 9;
        assert_int_equal(import(t, &part, "x", &info, &err), -EBADMSG);
        assert_nothing(t);
        if (import(t, &tar, "x", &info, &err) < 0) fail_msg("%d: %s", filters[i], err.text);
        assert_int_equal(info.names.n, 1);
        image_info_fini(&info);
        buf_fini(&tar);
        struct image_removed out = {0};
        assert_int_equal(image_remove(t->store, "x", &(struct strv){0}, 0, false, &out, NULL), 0);
        image_removed_fini(&out);
    }
}

static void test_import_of_an_image_packed_once_too_often(void **state) {
    struct test_store *t = store_of(state);
    static const struct {
        const char *names[4], *says;
    } cases[] = {
        {{"t/oci-layout", "t/index.json", "._t"}, "the image is nested in \"t/\""},
        {{"t/manifest.json", "t/x/layer.tar"}, "the image is nested in \"t/\""},
        {{"app.tar.gz"}, "import only \"app.tar.gz\""},
        {{"repositories", "0a/layer.tar", "0a/json"}, "by a Docker before 1.10"},
        {{"t/manifest.json", "bin/sh"}, NULL},
        {{"app.tar", "bin/sh"}, NULL},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct buf tar;
        struct image_info info = {0};
        struct err err = {0};
        buf_init(&tar, 1 << 20);
        for (size_t k = 0; cases[i].names[k]; k++)
            archive_add_data(&tar, cases[i].names[k], "{}", 2);
        archive_end(&tar);
        int r = import(t, &tar, "x", &info, &err);
        if (r != (cases[i].says ? -EINVAL : 0) || (r && !strstr(err.text, cases[i].says)))
            fail_msg("%s: %d %s", cases[i].names[0], r, err.text);
        image_info_fini(&info);
        buf_fini(&tar);
    }
}

static void test_import_what_is_no_archive_is_said_so(void **state) {
    struct test_store *t = store_of(state);
    static const struct {
        const char *text, *says;
    } bad[] = {{"", "import: the archive is empty"},
               {"hello", "import: not a tar archive, or truncated"},
               {"{\"schemaVersion\":2}", "import: not a tar archive"},
               {"\x1f\x8b\x08", "import: "},
               {"\3757zXZ", "import: damaged compressed data"},
               {"BZh91AY&SY", "import: damaged compressed data"},
               {"PK\3\4", "import: zip compression is not supported"}};
    for (size_t i = 0; i < array_len(bad); i++) {
        struct buf b;
        struct image_info info = {0};
        struct err err = {0};
        buf_init(&b, 4096);
        buf_puts(&b, bad[i].text);
        int r = import(t, &b, "x", &info, &err);
        assert_true(r == -EINVAL || r == -EBADMSG);
        if (!str_starts(err.text, bad[i].says)) fail_msg("%s", err.text);
        assert_nothing(t);
        buf_fini(&b);
    }
}

static void test_import_of_another_machines_image_is_refused(void **state) {
    struct test_store *t = store_of(state);
    const char *sibling = str_eq(image__arch(), "amd64") ? "386" : "arm";
    const struct {
        const char *arch, *says; /* NULL: it is taken */
    } cases[] = {
        {"mips", "only for linux/mips"}, {sibling, "does not allow 32-bit programs"}, {"", NULL}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct archive_image im;
        struct buf tar;
        struct image_info info = {0};
        struct err err = {0};
        archive_image_init(&im, some_files, array_len(some_files));
        im.arch = cases[i].arch;
        archive_image_describe(&im, "x:1");
        buf_init(&tar, 1 << 20);
        archive_image_tar(&im, &tar);
        int r = import(t, &tar, "", &info, &err);
        if (r != (cases[i].says ? -EINVAL : 0) || (r && !str_ends(err.text, cases[i].says)))
            fail_msg("%s: %d %s", cases[i].arch, r, err.text);
        if (r) assert_nothing(t);
        image_info_fini(&info);
        buf_fini(&tar);
        archive_image_fini(&im);
    }
}

static void test_import_of_a_changed_config_is_refused(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    struct image_info info = {0};
    archive_image_init(&im, some_files, array_len(some_files));
    archive_image_describe(&im, "x:1");
    memcpy(memmem(im.config.data, im.config.len, "A=b", 3), "A=c", 3);
    buf_init(&tar, 1 << 20);
    archive_image_tar(&im, &tar);
    assert_int_equal(import(t, &tar, "", &info, &(struct err){0}), -EBADMSG);
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static bool no(void *ctx) {
    (*(int *) ctx)++;
    return false;
}

static void test_import_broken_off_by_the_sender_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    struct image_info info = {0};
    int asked = 0;
    some_image(&im, &tar, "x:1");
    auto_fd int fd = archive_fd(&tar);
    assert_int_equal(image_import_if(t->store, fd, "", no, &asked, &info, NULL), -ECANCELED);
    assert_int_equal(asked, 1);
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

/* The importing process is killed while the archive comes in; the next open finds nothing. */
static void test_import_killed_in_the_middle_leaves_nothing(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    int in[2];
    some_image(&im, &tar, "x:1");
    assert_int_equal(pipe2(in, O_CLOEXEC), 0);
    image_store_free(t->store);
    t->store = NULL;
    pid_t pid = fork();
    if (pid == 0) {
        struct image_store *s = NULL;
        struct image_info info = {0};
        fd_close(&in[1]);
        if (image_store_open(t->path, &s, NULL) < 0) _exit(2);
        _exit(image_import(s, in[0], "", &info, NULL) == 0 ? 0 : 1);
    }
    size_t half = tar.len / 2;
    assert_int_equal(fd_write_all(in[1], tar.data, half), 0);
    char begun[128];
    (void) snprintf(begun, sizeof begun, "%s/tmp/0/spool", t->path);
    while (access(begun, F_OK) < 0) {
        struct timespec ms = {.tv_nsec = 1000000};
        nanosleep(&ms, NULL);
    }
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    fd_close(&in[0]);
    struct pollfd readers = {.fd = in[1]}; /* POLLERR: whom it had to read for it is dead, too */
    assert_int_equal(poll(&readers, 1, -1), 1);
    fd_close(&in[1]);
    assert_int_equal(image_store_open(t->path, &t->store, NULL), 0);
    assert_nothing(t);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_import_survives_every_failed_allocation(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im;
    struct buf tar;
    some_image(&im, &tar, "x:1");
    for (unsigned long nth = 1;; nth++) {
        auto_fd int fd = archive_fd(&tar);
        struct image_info info = {0};
        mem_fail_after(nth);
        struct err err = {0};
        int r = image_import(t->store, fd, "", &info, &err);
        mem_fail_after(0);
        if (r == 0) {
            image_info_fini(&info);
            assert_true(nth > 20);
            break;
        }
        if (r != -ENOMEM) fail_msg("allocation %lu: %d (%s)", nth, r, err.text);
        assert_int_equal(test_store_count(t, "tmp"), 0);
    }
    buf_fini(&tar);
    archive_image_fini(&im);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_import_oci_layout_plain_and_compressed),
        T(test_import_compressed_layers_are_unpacked),
        T(test_import_docker_archive_with_shared_layer),
        T(test_import_rootfs_makes_one_layer_image),
        T(test_import_damaged_blob_leaves_nothing),
        T(test_import_wrong_diff_id_leaves_nothing),
        T(test_import_cut_off_anywhere_leaves_nothing),
        T(test_import_hostile_layer_leaves_nothing),
        T(test_import_bomb_stops_within_its_budget),
        T(test_import_packed_with_anything),
        T(test_import_of_an_image_packed_once_too_often),
        T(test_import_what_is_no_archive_is_said_so),
        T(test_import_of_another_machines_image_is_refused),
        T(test_import_of_a_changed_config_is_refused),
        T(test_import_broken_off_by_the_sender_leaves_nothing),
        T(test_import_killed_in_the_middle_leaves_nothing),
        T(test_import_survives_every_failed_allocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
