// SPDX-License-Identifier: Apache-2.0
/* The store between imports: names, removal, garbage, what it repairs and what it refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "archive.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/commit.h"
#include "runtime/image/stage.h"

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

static const char *labels; /* of those that are put */

/* An image of one file with this text; its digest. */
static void put(struct test_store *t, const char *name, const char *text,
                char ret[static IMAGE_DIGEST_MAX]) {
    struct archive_image im;
    struct buf tar;
    struct image_info info = {0};
    struct err err = {0};
    archive_image_init(&im, &(struct tar_entry){'0', "file", .data = text}, 1);
    im.labels = labels;
    archive_image_describe(&im, NULL);
    buf_init(&tar, 1 << 20);
    archive_image_tar(&im, &tar);
    auto_fd int fd = archive_fd(&tar);
    if (image_import(t->store, fd, name, &info, &err) < 0) fail_msg("%s", err.text);
    memcpy(ret, info.digest, IMAGE_DIGEST_MAX);
    image_info_fini(&info);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static size_t images(struct test_store *t) {
    struct image_info *list = NULL;
    size_t n = 0;
    assert_int_equal(image_list(t->store, &list, &n, NULL), 0);
    for (size_t i = 0; i < n; i++) image_info_fini(&list[i]);
    mem_free(list);
    return n;
}

static int drop(struct test_store *t, const char *name, const char *used, bool force,
                size_t *untagged, size_t *deleted) {
    struct strv in_use = {0};
    struct image_removed out = {0};
    struct err err = {0};
    if (used) assert_int_equal(strv_add(&in_use, used), 0);
    int r = image_remove(t->store, name, &in_use, 0, force, &out, &err);
    if (r == -EBUSY) assert_non_null(strstr(err.text, "is used by a container"));
    *untagged = out.untagged.n;
    *deleted = out.deleted.n;
    if (*deleted) assert_true(out.freed_bytes > 0);
    image_removed_fini(&out);
    strv_fini(&in_use);
    return r;
}

static void test_resolve_by_name_digest_and_prefix(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX], found[IMAGE_DIGEST_MAX], text[160];
    put(t, "a", "1", a);
    put(t, "b:2", "2", b);
    const struct {
        const char *format;
        int code;
    } cases[] = {{"%.71s", 0}, {"%.19s", 0}, {"a@%.71s", 0}, {"zzz@%.71s", 0}, {"%.18s", -ENOENT}};
    for (size_t i = 0; i < array_len(cases); i++) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
        (void) snprintf(text, sizeof text, cases[i].format, a);
#pragma GCC diagnostic pop
        assert_int_equal(image_resolve(t->store, text, found, NULL), cases[i].code);
        if (cases[i].code == 0) assert_string_equal(found, a);
    }
    assert_int_equal(image_resolve(t->store, a + 7, found, NULL), 0);
    (void) snprintf(text, sizeof text, "%.12s", b + 7);
    assert_int_equal(image_resolve(t->store, text, found, NULL), 0);
    assert_string_equal(found, b);
    assert_int_equal(image_resolve(t->store, "b", found, NULL), -ENOENT); /* b:latest */
    struct err err = {0};
    assert_int_equal(image_resolve(t->store, "Not A Name", found, &err), -EINVAL);
    assert_int_equal(image_resolve(t->store, "nothing", found, &err), -ENOENT);
    assert_string_equal(err.text, "no image \"nothing\" on this node");
}

/* An archive says what its image is called, and tasks ask for theirs by digest. */
static void test_no_name_stands_in_for_a_digest(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX], found[IMAGE_DIGEST_MAX];
    put(t, "a", "1", a);
    put(t, "b", "2", b);
    auto_free char *full = mem_printf("docker.io/library/%s", a);
    struct image_index *x = &t->store->index; /* as an older release has left it */
    const struct image_entry e = *image__index_by_hex(x, b + 7);
    assert_int_equal(image__index_add(x, e.hex, e.size, e.type, full), 0);
    assert_int_equal(image_resolve(t->store, a, found, NULL), 0);
    assert_string_equal(found, a);
    assert_int_equal(image_tag(t->store, b, a, false, NULL), -EINVAL);
    assert_int_equal(image_tag(t->store, b, full, false, NULL), -EINVAL);
}

static void test_import_under_a_taken_name_moves_it(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX], found[IMAGE_DIGEST_MAX];
    put(t, "app", "1", a);
    put(t, "app", "2", b);
    assert_int_equal(image_resolve(t->store, "app", found, NULL), 0);
    assert_string_equal(found, b);
    assert_int_equal(images(t), 2); /* the old one stays, by digest: a rollback may want it */
    assert_int_equal(image_resolve(t->store, a, found, NULL), 0);
    test_store_reopen(t);
    assert_int_equal(image_resolve(t->store, a, found, NULL), 0);
    assert_int_equal(images(t), 2);
}

static void test_remove_takes_what_nothing_names(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX];
    size_t untagged, deleted;
    put(t, "a", "1", a);
    put(t, "a2", "1", a);
    put(t, "b", "2", b);
    assert_int_equal(drop(t, "a", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(untagged, 1);
    assert_int_equal(deleted, 0); /* a2 is the same image */
    assert_int_equal(images(t), 2);
    assert_int_equal(drop(t, "a2", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(deleted, 1);
    assert_int_equal(images(t), 1);
    assert_int_equal(test_store_count(t, "blobs/sha256"), 3);
    assert_int_equal(test_store_count(t, "layers"), 1);
    assert_int_equal(drop(t, b, NULL, false, &untagged, &deleted), 0);
    assert_int_equal(test_store_count(t, "blobs/sha256"), 0);
    assert_int_equal(test_store_count(t, "layers"), 0);
    assert_int_equal(test_store_count(t, "tmp"), 0);
    assert_int_equal(drop(t, "b", NULL, false, &untagged, &deleted), -ENOENT);
}

static void test_remove_never_takes_what_a_task_uses(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX];
    struct strv layers = {0};
    size_t untagged, deleted;
    put(t, "a", "1", a);
    put(t, "b", "2", b);
    assert_int_equal(drop(t, "a", a, false, &untagged, &deleted), -EBUSY);
    assert_int_equal(drop(t, a, a, false, &untagged, &deleted), -EBUSY);
    char found[IMAGE_DIGEST_MAX];
    assert_int_equal(image_resolve(t->store, "a", found, NULL), 0); /* untouched */
    assert_int_equal(drop(t, "a", a, true, &untagged, &deleted), 0);
    assert_int_equal(untagged, 1);
    assert_int_equal(deleted, 0);
    assert_int_equal(image_resolve(t->store, "a", found, NULL), -ENOENT);
    test_store_reopen(t); /* the agent starts again, the task still runs */
    assert_int_equal(image_layers(t->store, a, &layers, NULL), 0);
    assert_int_equal(access(layers.v[0], F_OK), 0);
    /* Another removal, now that the task is gone, takes it along. */
    assert_int_equal(drop(t, "b", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(deleted, 2);
    assert_int_equal(access(layers.v[0], F_OK), -1);
    strv_fini(&layers);
}

/* A pull found the image here, and a removal was faster than its new name. */
static void test_removed_image_gets_no_name(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX];
    struct image_index x = {0};
    struct err err = {0};
    size_t untagged, deleted;
    put(t, "a", "1", a);
    put(t, "b", "2", b);
    assert_int_equal(image__index_add(&x, a + 7, 1, "t", "docker.io/library/new:latest"), 0);
    assert_int_equal(image__add_names_if_stored(t->store, &x, &err), 0);
    assert_int_equal(drop(t, "new", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(drop(t, "a", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(deleted, 1);
    assert_int_equal(image__add_names_if_stored(t->store, &x, &err), -ENOENT);
    assert_int_equal(images(t), 1);
    assert_int_equal(drop(t, "b", NULL, false, &untagged, &deleted), 0); /* garbage still goes */
    assert_int_equal(test_store_count(t, "blobs/sha256"), 0);
    image__index_fini(&x);
}

/* Between a task's look at its layers and its place among those that use them. */
static void test_remove_never_takes_what_is_held(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX];
    size_t untagged, deleted;
    put(t, "a", "1", a);
    assert_int_equal(image_hold(t->store, a, NULL), 0);
    assert_int_equal(image_hold(t->store, a, NULL), 0);
    image_release(t->store, a);
    assert_int_equal(drop(t, "a", NULL, false, &untagged, &deleted), -EBUSY);
    image_release(t->store, a);
    assert_int_equal(drop(t, "a", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(deleted, 1);
    struct err err = {0};
    assert_int_equal(image_hold(t->store, a, &err), -ENOENT);
    assert_true(str_starts(err.text, "no image sha256:"));
    assert_int_equal(image_hold(t->store, "a", &err), -EINVAL);
}

static void test_lost_layer_comes_back_from_its_blob(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX];
    struct strv layers = {0};
    put(t, "a", "1", a);
    assert_int_equal(image_layers(t->store, "a", &layers, NULL), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, layers.v[0]), 0);
    strv_fini(&layers);
    assert_int_equal(image_layers(t->store, "a", &layers, NULL), 0);
    assert_int_equal(access(layers.v[0], F_OK), 0);
    assert_int_equal(test_store_count(t, "tmp"), 0);
    strv_fini(&layers);
}

static void test_damaged_blob_is_seen_and_keeps_garbage(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], b[IMAGE_DIGEST_MAX], path[200];
    struct image_config c;
    struct err err = {0};
    size_t untagged, deleted;
    put(t, "a", "1", a);
    put(t, "b", "2", b);
    (void) snprintf(path, sizeof path, "%s/blobs/sha256/%s", t->path, a + 7);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, "{}", 2, 0600), 0);
    assert_int_equal(image_read_config(t->store, "a", &c, &err), -EBADMSG);
    assert_non_null(strstr(err.text, "damaged on the disk"));
    assert_int_equal(images(t), 2); /* both are listed */
    test_store_reopen(t);
    assert_int_equal(image_read_config(t->store, "b", &c, NULL), 0);
    image_config_fini(&c);
    /* What else the damaged one needs is not known, so nothing is swept ... */
    assert_int_equal(drop(t, "b", NULL, false, &untagged, &deleted), -EBADMSG);
    assert_int_equal(test_store_count(t, "layers"), 2);
    /* ... until it is gone itself. */
    assert_int_equal(drop(t, "a", NULL, false, &untagged, &deleted), 0);
    assert_int_equal(test_store_count(t, "layers"), 0);
}

/* As if its name had come from a registry, and it had last been used HOURS ago. */
static void pulled(struct test_store *t, const char *name, const char *digest, int hours) {
    struct image_manifest m = {0};
    struct image_index x = {0};
    struct err err = {0};
    const struct timespec then = {.tv_sec = time(NULL) - (time_t) hours * 3600};
    assert_int_equal(image__index_copy(&t->store->index, &x), 0);
    image__index_set_pulled(&x, name);
    assert_int_equal(image__store_swap(t->store, &x, &err), 0);
    image__index_fini(&x);
    assert_int_equal(image__store_manifest(t->store, digest + 7, &m, &err), 0);
    assert_int_equal(utimensat(t->store->blobs, m.config.hex, (struct timespec[2]){then, then}, 0),
                     0);
    image__manifest_fini(&m);
}

static void expect_prune(struct test_store *t, const struct image_prune *p, const char *digest) {
    struct image_removed out;
    struct err err = {0};
    assert_int_equal(image_prune(t->store, p, &out, &err), 0);
    assert_int_equal(out.deleted.n, digest != NULL);
    if (digest) assert_string_equal(out.deleted.v[0], digest);
    image_removed_fini(&out);
}

static void test_full_disk_takes_what_a_registry_gives_again(void **state) {
    struct test_store *t = store_of(state);
    char file[IMAGE_DIGEST_MAX], old[IMAGE_DIGEST_MAX], older[IMAGE_DIGEST_MAX],
        kept[IMAGE_DIGEST_MAX], tagged[IMAGE_DIGEST_MAX];
    const char *keep[] = {kept};
    struct image_prune p = {.keep = keep, .n_keep = 1, .unused_ms = 3600000};
    put(t, "file", "1", file);
    put(t, "old", "2", old);
    put(t, "older", "3", older);
    put(t, "kept", "4", kept);
    put(t, "tagged", "5", tagged);
    pulled(t, "docker.io/library/old:latest", old, 2);
    pulled(t, "docker.io/library/older:latest", older, 3);
    pulled(t, "docker.io/library/kept:latest", kept, 9);
    pulled(t, "docker.io/library/tagged:latest", tagged, 9);
    assert_int_equal(image_tag(t->store, "tagged", "mine", false, NULL), 0);
    test_store_reopen(t); /* the store remembers which are which */
    expect_prune(t, &p, NULL);
    p.garbage = IMAGE_GARBAGE_UNUSED;
    p.oldest_only = true;
    expect_prune(t, &p, older);
    image_use(t->store, old);
    expect_prune(t, &p, NULL);
    pulled(t, "docker.io/library/old:latest", old, 2);
    p.oldest_only = false;
    expect_prune(t, &p, old);
    assert_int_equal(images(t), 3);
}

static void test_the_store_remembers_superseded_images_until_they_are_held_again(void **state) {
    struct test_store *t = store_of(state);
    char gone[IMAGE_DIGEST_MAX], revived[IMAGE_DIGEST_MAX];
    put(t, "gone", "1", gone);
    put(t, "revived", "2", revived);
    pulled(t, "docker.io/library/gone:latest", gone, 2);
    pulled(t, "docker.io/library/revived:latest", revived, 2);

    /* Old revisions hold both. */
    int64_t since_ms = 1;
    struct map superseded = {0};
    const char *keep[] = {revived, gone};
    struct image_prune p = {
        .keep = keep, .n_keep = 2, .garbage = IMAGE_GARBAGE_EXPIRED, .superseded = &superseded};
    assert_int_equal(map_set(&superseded, gone, &since_ms), 0);
    assert_int_equal(map_set(&superseded, revived, &since_ms), 0);
    expect_prune(t, &p, NULL);

    /* A rollback makes one current. */
    (void) map_del(&superseded, revived);
    expect_prune(t, &p, NULL);

    /* The app is removed. */
    map_fini(&superseded);
    p.n_keep = 0;
    test_store_reopen(t);
    expect_prune(t, &p, gone);
}

static void test_open_of_damaged_index_touches_nothing(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], path[200];
    struct err err = {0};
    put(t, "a", "1", a);
    image_store_free(t->store);
    t->store = NULL;
    (void) snprintf(path, sizeof path, "%s/index.json", t->path);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, "{\"schemaVersion\":", 17, 0600), 0);
    assert_int_equal(image_store_open(t->path, &t->store, &err), -EBADMSG);
    assert_true(str_starts(err.text, "the image store's index.json is damaged"));
    assert_null(t->store);
    assert_int_equal(test_store_count(t, "blobs/sha256"), 3);
}

static void test_open_clears_leftovers(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX], path[200];
    put(t, "a", "1", a);
    (void) snprintf(path, sizeof path, "%s/tmp/9/l.x/deep", t->path);
    assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    (void) snprintf(path, sizeof path, "%s/layers/%064d/x", t->path, 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    (void) snprintf(path, sizeof path, "%s/blobs/sha256/%064d", t->path, 0);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, "x", 1, 0600), 0);
    test_store_reopen(t);
    assert_int_equal(test_store_count(t, "tmp"), 0);
    assert_int_equal(test_store_count(t, "layers"), 1);
    assert_int_equal(test_store_count(t, "blobs/sha256"), 3);
}

/* Another user sees nothing of the store, whatever modes its files have. */
static void test_store_is_closed_to_others(void **state) {
    struct test_store *t = store_of(state);
    char a[IMAGE_DIGEST_MAX];
    struct strv layers = {0};
    put(t, "a", "1", a);
    assert_int_equal(image_layers(t->store, "a", &layers, NULL), 0);
    assert_int_equal(chmod(t->dir, 0755), 0);
    pid_t pid = fork();
    if (pid == 0) {
        if (setgid(65534) < 0 || setuid(65534) < 0) _exit(2);
        bool closed = access(layers.v[0], F_OK) < 0 && errno == EACCES &&
                      open(t->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) < 0 && errno == EACCES;
        _exit(closed ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    strv_fini(&layers);
}

static void test_second_process_cannot_open_the_store(void **state) {
    struct test_store *t = store_of(state);
    pid_t pid = fork();
    if (pid == 0) {
        struct image_store *s = NULL;
        struct err err = {0};
        int r = image_store_open(t->path, &s, &err);
        _exit(r == -EAGAIN && strstr(err.text, "/lock is held by process") ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void test_opaque_root_hides_the_layers_below(void **state) {
    struct test_store *t = store_of(state);
    struct archive_image im, top;
    struct buf tar;
    struct strv layers = {0};
    struct image_info info = {0};
    archive_image_init(&im, &(struct tar_entry){'0', "low", .data = "l"}, 1);
    archive_image_describe(&im, NULL);
    const struct tar_entry up[] = {{'0', ".wh..wh..opq", .data = NULL}, {'0', "high", .data = "h"}};
    archive_image_init(&top, up, 2);
    ensure(image__hash_bytes(top.layer.data, top.layer.len, top.layer_hex) == 0);
    buf_init(&tar, 1 << 20);
    struct buf config, doc;
    buf_init(&config, 4096);
    buf_init(&doc, 4096);
    buf_printf(&config,
               "{\"architecture\":\"%s\",\"os\":\"linux\",\"rootfs\":{\"type\":\"layers\","
               "\"diff_ids\":[\"sha256:%s\",\"sha256:%s\"]}}",
               image__arch(), im.diff_hex, top.diff_hex);
    archive_add_data(&tar, "config.json", config.data, config.len);
    archive_add_data(&tar, "0.tar", im.layer.data, im.layer.len);
    archive_add_data(&tar, "1.tar", top.layer.data, top.layer.len);
    buf_puts(&doc, "[{\"Config\":\"config.json\",\"Layers\":[\"0.tar\",\"1.tar\"]}]");
    archive_add_data(&tar, "manifest.json", doc.data, doc.len);
    archive_end(&tar);
    auto_fd int fd = archive_fd(&tar);
    assert_int_equal(image_import(t->store, fd, "x", &info, NULL), 0);
    assert_int_equal(info.layers.n, 2);
    assert_int_equal(image_layers(t->store, "x", &layers, NULL), 0);
    assert_int_equal(layers.n, 1);
    assert_true(str_ends(layers.v[0], top.diff_hex));
    strv_fini(&layers);
    image_info_fini(&info);
    buf_fini(&tar);
    buf_fini(&config);
    buf_fini(&doc);
    archive_image_fini(&im);
    archive_image_fini(&top);
}

/* --- what a reader of archives that was taken over may leave in its stage --- */

enum { FIFO, FOLDER, LINK, TEXT };

static void leave(struct image_stage *g, const char *name, int what) {
    auto_fd int fd = -1;
    if (what == FIFO) assert_int_equal(mkfifoat(g->dir, name, 0600), 0);
    if (what == FOLDER) assert_int_equal(mkdirat(g->dir, name, 0700), 0);
    if (what == LINK) assert_int_equal(symlinkat("/dev/zero", g->dir, name), 0);
    if (what != TEXT) return;
    fd = openat(g->dir, name, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(fd, "bad", 3), 3);
}

static void test_what_is_no_blob_does_not_get_in(void **state) {
    struct test_store *t = store_of(state);
    char digest[IMAGE_DIGEST_MAX], there[80];
    put(t, "good", "good", digest);
    (void) snprintf(there, sizeof there, "b.%s", digest + strlen("sha256:"));
    const struct {
        const char *name;
        int what;
    } cases[] = {{there, FIFO}, {there, FOLDER},   {there, LINK},
                 {there, TEXT}, {"b.short", TEXT}, {"l.short", FOLDER}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct image_stage g;
        struct err err = {0};
        assert_int_equal(image__stage_open(t->store, &g, &err), 0);
        leave(&g, cases[i].name, cases[i].what);
        if (image__stage_commit(&g, &err) != -EBADMSG) fail_msg("case %zu: %s", i, err.text);
        image__stage_discard(&g);
    }
    struct image_info info;
    struct err err = {0};
    assert_int_equal(image_inspect(t->store, digest, &info, &err), 0);
    image_info_fini(&info);
}

static void test_index_that_is_no_file_is_not_opened(void **state) {
    struct test_store *t = store_of(state);
    for (int what = FIFO; what <= LINK; what++) {
        struct image_stage g;
        struct image_index x = {0};
        struct err err = {0};
        assert_int_equal(image__stage_open(t->store, &g, &err), 0);
        leave(&g, "index.json", what);
        assert_int_equal(image__stage_index(&g, &x, &err), -EBADMSG);
        image__stage_discard(&g);
    }
}

static void test_large_labels_are_listed_of_images_with_a_name_alone(void **state) {
    struct test_store *t = store_of(state);
    char digest[IMAGE_DIGEST_MAX];
    struct image_info *list = NULL;
    size_t n = 0;
    auto_free char *text = mem_printf("\"large\":\"%20000s\",\"small\":\"1\"", "");
    labels = text;
    put(t, "app", "1", digest);
    put(t, "app", "2", digest); /* the first has no name any more */
    labels = NULL;
    assert_int_equal(image_list(t->store, &list, &n, NULL), 0);
    assert_int_equal(n, 2);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(list[i].labels.n, str_eq(list[i].digest, digest) ? 2 : 1);
        assert_true(strv_has(&list[i].labels, "small=1"));
        assert_int_equal(list[i].layers.n, 1);
        image_info_fini(&list[i]);
    }
    mem_free(list);
}

static void test_labels_of_images_with_a_name_fit_into_a_message(void **state) {
    struct test_store *t = store_of(state);
    enum { IMAGES = 5, LARGE = 900000 };
    char digest[IMAGE_DIGEST_MAX];
    struct image_info *list = NULL;
    size_t n = 0, large = 0;
    auto_free char *text = mem_printf("\"large\":\"%*s\",\"small\":\"1\"", LARGE, "");
    labels = text;
    for (const char *name = "abcde"; *name; name++) put(t, name, name, digest);
    labels = NULL;
    assert_int_equal(image_list(t->store, &list, &n, NULL), 0);
    assert_int_equal(n, IMAGES);
    for (size_t i = 0; i < n; i++) {
        assert_true(strv_has(&list[i].labels, "small=1"));
        large += list[i].labels.n - 1;
        image_info_fini(&list[i]);
    }
    mem_free(list);
    assert_int_equal(large, (3 << 20) / LARGE);
}

/* The builder looks for the layers of `FROM name@digest` there. */
static void test_tenants_images_crowd_no_others_out_of_the_list(void **state) {
    struct test_store *t = store_of(state);
    enum { TENANTS = 70 };
    char digest[IMAGE_DIGEST_MAX];
    auto_free char *wide = mem_printf("\"a\":\"%15000s\"", "");
    struct image_info *list = NULL;
    size_t n = 0;
    labels = wide;
    put(t, "a", "1", digest);
    labels = NULL;
    /* Its manifest again and again, with other blanks behind it: an import each would take long. */
    auto_free char *manifest = NULL;
    struct image_index x = {0};
    assert_int_equal(image_read_manifest(t->store, digest, &manifest, &n, NULL), 0);
    for (int i = 0; i <= TENANTS; i++) {
        char hex[IMAGE_HEX_MAX];
        auto_free char *own = mem_printf("%s%*s", manifest, i, "");
        assert_int_equal(image__hash_bytes(own, strlen(own), hex), 0);
        auto_fd int fd = openat(t->store->blobs, hex, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(fd_write_all(fd, own, strlen(own)), 0);
        if (i < TENANTS) assert_int_equal(fsetxattr(fd, IMAGE_PRIVATE_XATTR, "y", 1, 0), 0);
        assert_int_equal(image__index_add(&x, hex, strlen(own), IMAGE_TYPE_MANIFEST, NULL), 0);
    }
    assert_int_equal(image__store_swap(t->store, &x, NULL), 0);
    assert_int_equal(image_list(t->store, &list, &n, NULL), 0);
    assert_int_equal(list[TENANTS - 1].labels.n, 0);
    assert_int_equal(list[TENANTS].labels.n, 1);
    for (size_t i = 0; i < n; i++) image_info_fini(&list[i]);
    mem_free(list);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_resolve_by_name_digest_and_prefix),
        T(test_no_name_stands_in_for_a_digest),
        T(test_import_under_a_taken_name_moves_it),
        T(test_large_labels_are_listed_of_images_with_a_name_alone),
        T(test_labels_of_images_with_a_name_fit_into_a_message),
        T(test_tenants_images_crowd_no_others_out_of_the_list),
        T(test_remove_takes_what_nothing_names),
        T(test_remove_never_takes_what_a_task_uses),
        T(test_removed_image_gets_no_name),
        T(test_remove_never_takes_what_is_held),
        T(test_lost_layer_comes_back_from_its_blob),
        T(test_damaged_blob_is_seen_and_keeps_garbage),
        T(test_full_disk_takes_what_a_registry_gives_again),
        T(test_the_store_remembers_superseded_images_until_they_are_held_again),
        T(test_open_of_damaged_index_touches_nothing),
        T(test_open_clears_leftovers),
        T(test_store_is_closed_to_others),
        T(test_second_process_cannot_open_the_store),
        T(test_opaque_root_hides_the_layers_below),
        T(test_what_is_no_blob_does_not_get_in),
        T(test_index_that_is_no_file_is_not_opened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
