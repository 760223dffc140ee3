// SPDX-License-Identifier: Apache-2.0
/* A blob of a pull, step by step, with a socket in orlop-fetch's place. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "archive.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "runtime/image/fetcher.h"
#include "runtime/image/partial.h"
#include "runtime/image/pull.h"

struct rig {
    struct test_store store;
    struct image_pull_request request;
    struct pull pull;
    struct pull_blob blob;
    int fetcher;
};

static void rig_start(struct rig *r) {
    int ends[2];
    if (geteuid() != 0) {
        print_message("needs root\n");
        skip();
    }
    *r = (struct rig){.blob = {.size = 5, .state = IMAGE_LAYER_WAITING, .part = -1}};
    (void) snprintf(r->blob.hex, sizeof r->blob.hex, "%064d", 1);
    test_store_open(&r->store);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
    r->fetcher = ends[1];
    r->pull = (struct pull){.store = r->store.store,
                            .request = &r->request,
                            .fetcher = {.control = ends[0]},
                            .source = "here",
                            .blobs = &r->blob,
                            .n = 1};
    assert_int_equal(image__stage_open(r->store.store, &r->pull.stage, NULL), 0);
}

static void rig_end(struct rig *r) {
    pull__abort_blob(&r->pull, &r->blob, false);
    image__stage_discard(&r->pull.stage);
    fd_close(&r->pull.fetcher.control);
    fd_close(&r->fetcher);
    test_store_close(&r->store);
}

/* Another pull brought the layer, for longer than orlop-fetch may be silent, and was broken off. */
static void test_silence_counts_from_the_first_order(void **) {
    struct rig r;
    struct err err = {0};
    int other;
    rig_start(&r);
    r.pull.heard_ms = clock_mono_ms() - 2 * (int64_t) FETCH_SILENT_MS;
    assert_int_equal(image__partial_acquire(
                         r.store.store, pull__partial_download_key(&r.pull, &r.blob), &other, &err),
                     0);
    assert_int_equal(pull__advance_blob(&r.pull, &r.blob, &err), 0);
    assert_int_equal(r.blob.state, IMAGE_LAYER_WAITING);
    image__partial_release(r.store.store, pull__partial_download_key(&r.pull, &r.blob), &other,
                           true);
    assert_int_equal(pull__advance_blob(&r.pull, &r.blob, &err), 0);
    assert_int_equal(r.blob.state, IMAGE_LAYER_LOADING);
    assert_true(clock_mono_ms() - r.pull.heard_ms < FETCH_SILENT_MS);
    rig_end(&r);
}

/* Another pull has the same layer from elsewhere, and may have it for ever. */
static void test_a_layer_from_another_source_is_not_waited_for(void **) {
    struct rig r;
    struct err err = {0};
    int other;
    rig_start(&r);
    struct image_part strangers = {.hex = r.blob.hex, .source = "elsewhere"};
    assert_int_equal(image__partial_acquire(r.store.store, strangers, &other, &err), 0);
    assert_int_equal(pull__advance_blob(&r.pull, &r.blob, &err), 0);
    assert_int_equal(r.blob.state, IMAGE_LAYER_LOADING);
    image__partial_release(r.store.store, strangers, &other, true);
    rig_end(&r);
}

/* The file that a pull has loaded becomes the store's blob. Other manifests may give it any size. */
static void test_what_is_loaded_is_not_written_again(void **) {
    struct rig r;
    struct err err = {0};
    struct stat st;
    rig_start(&r);
    assert_int_equal(pull__advance_blob(&r.pull, &r.blob, &err), 0);
    assert_int_equal(write(r.blob.part, "layer", 5), 5);
    assert_int_equal(pull__finish_download(&r.pull, &r.blob, &err), 0);
    for (uint64_t size = 5; size <= 6; size++) {
        struct pull next = r.pull;
        struct pull_blob b = {.size = size, .state = IMAGE_LAYER_WAITING, .part = -1};
        memcpy(b.hex, r.blob.hex, sizeof b.hex);
        next.blobs = &b;
        assert_int_equal(image__stage_open(r.store.store, &next.stage, NULL), 0);
        while (b.state == IMAGE_LAYER_WAITING)
            assert_int_equal(pull__advance_blob(&next, &b, &err), 0);
        if (b.part >= 0) assert_int_equal(ftruncate(b.part, 0), 0); /* as orlop-fetch may */
        auto_fd int first = image__stage_blob(&r.pull.stage, b.hex);
        assert_true(fstat(first, &st) == 0 && st.st_size == 5);
        assert_int_equal(b.state, size == 5 ? IMAGE_LAYER_LOADED : IMAGE_LAYER_LOADING);
        assert_true(b.new);
        pull__abort_blob(&next, &b, false);
        image__stage_discard(&next.stage);
    }
    rig_end(&r);
}

/* A registry is a source for each tenant. */
static void test_sources_are_told_apart_by_tenant_and_registry(void **) {
    char a[IMAGE_SOURCE_MAX], b[IMAGE_SOURCE_MAX];
    assert_int_equal(image__partial_source_hash("acme@", "docker.io", a), 0);
    assert_int_equal(image__partial_source_hash("acme@", "docker.io", b), 0);
    assert_string_equal(a, b);
    assert_int_equal(image__partial_source_hash("", "docker.io", b), 0);
    assert_string_not_equal(a, b);
    assert_int_equal(image__partial_source_hash("acme@", "ghcr.io", b), 0);
    assert_string_not_equal(a, b);
}

static time_t skipped_s;

typeof(clock_gettime) __real_clock_gettime, __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t id, struct timespec *ret) {
    int r = __real_clock_gettime(id, ret);
    ret->tv_sec += skipped_s;
    return r;
}

/* Starts nothing, so no reply ever arrives. */
typeof(image__fetcher_start) __wrap_image__fetcher_start;
int __wrap_image__fetcher_start(const struct fetch_image *, int, struct helper *, struct err *err) {
    (void) err;
    return 0;
}

static bool skip_time_then_cancel(void *ctx) {
    skipped_s += FETCH_SILENT_MS / 1000;
    return ++*(unsigned *) ctx > 3;
}

/* A login waits for replies with the same code as a push. */
static void test_push_times_out_on_a_silent_fetcher(void **) {
    unsigned polls = 0;
    const struct image_pull_request q = {
        .name = "localhost/app", .stopped = skip_time_then_cancel, .ctx = &polls};
    int r = image_try_login(&q, NULL);
    skipped_s = 0;
    assert_int_equal(r, -ETIMEDOUT);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_push_times_out_on_a_silent_fetcher),
        cmocka_unit_test(test_silence_counts_from_the_first_order),
        cmocka_unit_test(test_a_layer_from_another_source_is_not_waited_for),
        cmocka_unit_test(test_what_is_loaded_is_not_written_again),
        cmocka_unit_test(test_sources_are_told_apart_by_tenant_and_registry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
