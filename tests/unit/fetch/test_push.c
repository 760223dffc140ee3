// SPDX-License-Identifier: Apache-2.0
/* A push to registries that are slow, odd or stuck: a script each. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "rig.h"
#include "runtime/fetch/blob.h"
#include "runtime/fetch/push.h"
#include "runtime/image/digest.h"
#include "runtime/image/manifest.h"

static void on_sent(void *, uint64_t) {
}

/* A proxy that has taken all of a large layer passes it on, and a registry on S3 copies it at the end: for minutes they
 * say nothing. */
static void test_push_waits_for_the_registry_to_work(void **) {
    static const struct reply script[] = {
        {.to = "POST /v2/web/app/blobs/uploads/ ", .head = "202 Go\r\nLocation: /up?a=1\r\n"},
        {.to = "PATCH /up?a=1 ", .head = "202 Go\r\nLocation: /up?a=2\r\n", .how = LATE},
        {.to = "PUT /up?a=2&digest=sha256%3A" HEX64, .head = "201 Made\r\n", .how = LATE},
        {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_blob b = {.hex = HEX64};
    bool was_there = true;
    rig_start(r, script);
    int code = push_blob(&r->line, &b, r->fd, on_sent, NULL, &was_there, &r->err);
    if (code < 0) fail_msg("%d %s", code, r->err.text);
    assert_false(was_there);
    rig_end(r);
    mem_free(r);
}

/* The numbers are those of Amazon (201 for what has only arrived), Pulp (204) and Quay of old (202 for a manifest); one
 * has trouble first, and one says nothing of where it goes on. */
static void test_push_takes_every_success(void **) {
    static const struct reply script[] = {
        {.to = "GET /v2/ ", .head = "503 Busy\r\n", .times = 1},
        {.to = "GET /v2/ ", .head = JSON, .body = "{}"},
        {.to = "POST /v2/web/app/blobs/uploads/ ", .head = "202 Go\r\nLocation: /up?a=1\r\n"},
        {.to = "PATCH /up?a=1 ", .head = "201 Made\r\nLocation: /up?a=2\r\n", .times = 1},
        {.to = "PUT /up?a=2&digest=sha256%3A" HEX64, .head = "204 Nothing\r\n", .times = 1},
        {.to = "PATCH /up?a=1 ", .head = "204 Nothing\r\n", .times = 1},
        {.to = "PUT /up?a=1&digest=sha256%3A" HEX64, .head = "202 Taken\r\n", .times = 1},
        {.to = "PUT /v2/web/app/manifests/1 ", .head = "202 Taken\r\n"},
        {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_blob b = {.hex = HEX64};
    bool was_there = true;
    rig_start(r, script);
    r->image.mode = FETCH_PUSH;
    int code = registry_ping(&r->line, &r->err);
    for (int i = 0; code == 0 && i < 3; i++) {
        if (i == 2) (void) snprintf(b.type, sizeof b.type, "x/y");
        code = push_blob(&r->line, &b, r->fd, on_sent, NULL, &was_there, &r->err);
    }
    if (code < 0) fail_msg("%d %s", code, r->err.text);
    assert_false(was_there);
    rig_end(r);
    mem_free(r);
}

static int push(struct rig *r, const struct reply *script, struct fetch_blob *b,
                bool *ret_was_there) {
    rig_start(r, script);
    r->image.mode = FETCH_PUSH;
    (void) snprintf(r->image.from, sizeof r->image.from, "base/os");
    r->registry.auth[0].push = true;
    r->registry.auth[0].from = r->image.from;
    int code = push_blob(&r->line, b, r->fd, on_sent, NULL, ret_was_there, &r->err);
    if (code < 0) fail_msg("%d %s", code, r->err.text);
    return code;
}

/* What the registry has in another repository is taken over there, if it wants to and we may read it. */
static void test_push_mounts_what_is_there(void **) {
#define MOUNT "POST /v2/web/app/blobs/uploads/?mount=sha256%3A" HEX64 "&from=base%2Fos "
#define BOTH                                                                                       \
    "GET "                                                                                         \
    "/token?service=a%20b&scope=repository%3Aweb%2Fapp%3Apull%2Cpush&scope=repository%3Abase%"     \
    "2Fos%3Apull "
    static const struct {
        const char *name;
        struct reply script[8];
        bool mounted;
    } cases[] = {
        {"there",
         {{.to = BOTH, .head = JSON, .body = "{\"token\":\"T\"}"},
          {.to = MOUNT, .with = "Bearer T", .head = "201 Made\r\nLocation: /blob\r\n"},
          {.to = "HEAD ", .with = "Bearer T", .head = "404 No\r\n"},
          {.to = "", .head = CHALLENGE}},
         true},
        {"begins an upload instead",
         {{.to = MOUNT, .head = "202 Go\r\nLocation: /up?a\r\n"},
          {.to = "PATCH /up?a ", .head = "202 Go\r\nLocation: /up?b\r\n"},
          {.to = "PUT /up?b&digest", .head = "201 Made\r\n"}},
         false},
        {"knows no such thing",
         {{.to = MOUNT, .head = "405 No\r\n"},
          {.to = "POST /v2/web/app/blobs/uploads/ ", .head = "202 Go\r\nLocation: /up\r\n"},
          {.to = "PATCH /up ", .head = "202 Go\r\n"},
          {.to = "PUT /up?digest", .head = "201 Made\r\n"}},
         false},
        {"fails at it",
         {{.to = MOUNT, .head = "500 Oh\r\n"},
          {.to = "POST /v2/web/app/blobs/uploads/ ", .head = "202 Go\r\nLocation: /up\r\n"},
          {.to = "PATCH /up ", .head = "202 Go\r\n"},
          {.to = "PUT /up?digest", .head = "201 Made\r\n"}},
         false},
        {"gives no token for both",
         {{.to = BOTH, .head = "403 No\r\n"},
          {.to = "GET /token", .head = JSON, .body = "{\"token\":\"T\"}"},
          {.to = "POST ", .with = "Bearer T", .head = "202 Go\r\nLocation: /up\r\n"},
          {.to = "PATCH /up ", .with = "Bearer T", .head = "202 Go\r\n"},
          {.to = "PUT /up?digest", .with = "Bearer T", .head = "201 Made\r\n"},
          {.to = "HEAD ", .with = "Bearer T", .head = "404 No\r\n"},
          {.to = "", .head = CHALLENGE}},
         false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_blob b = {.hex = HEX64};
        bool was_there = false;
        (void) push(r, cases[i].script, &b, &was_there);
        if (was_there != cases[i].mounted) fail_msg("%s", cases[i].name);
        rig_end(r);
        mem_free(r);
    }
}

/* Old registries know Docker's types alone; what they got has another digest then. */
static void test_push_in_dockers_words_where_others_are_refused(void **) {
    static const char *const refusals[] = {"415 No\r\n", "400 No\r\n"};
    for (size_t i = 0; i < array_len(refusals); i++) {
        const struct reply script[] = {
            {.to = "PUT /v2/web/app/manifests/1 ",
             .with = "application/vnd.oci.image.manifest.v1+json",
             .head = refusals[i],
             .body = "{\"errors\":[{\"code\":\"MANIFEST_INVALID\"}]}"},
            {.to = "PUT /v2/web/app/manifests/1 ",
             .with = "Content-Type: application/vnd.docker.distribution.manifest.v2+json\r\n",
             .head = "201 Made\r\n"},
            {0}};
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_blob b = {.hex = HEX64, .size = sizeof MANIFEST - 1};
        bool was_there;
        char hex[IMAGE_HEX_MAX];
        auto_free char *docker = NULL;
        (void) snprintf(b.type, sizeof b.type, "application/vnd.oci.image.manifest.v1+json");
        rig_start(r, script);
        assert_int_equal(write(r->fd, MANIFEST, b.size), b.size);
        int code = push_blob(&r->line, &b, r->fd, on_sent, NULL, &was_there, &r->err);
        if (code < 0) fail_msg("%d %s", code, r->err.text);
        assert_int_equal(image__manifest_to_docker(MANIFEST, sizeof MANIFEST - 1, &docker, NULL),
                         0);
        assert_non_null(strstr(docker, "\"application/vnd.docker.image.rootfs.diff.tar\""));
        assert_int_equal(image__hash_bytes(docker, strlen(docker), hex), 0);
        assert_string_equal(b.hex, hex);
        rig_end(r);
        mem_free(r);
    }
}

/* More than sockets hold, and nobody takes it; then the file here lacks what it should have. */
static void test_push_that_is_stuck_says_where(void **) {
    static const struct reply script[] = {
        {.to = "POST /v2/", .head = "202 Go\r\nLocation: /up\r\n"},
        {.to = "PATCH /up ", .head = "202 Go\r\nLocation: /up\r\n", .how = SILENT},
        {0}};
    static const struct {
        off_t have;
        int code;
        const char *says;
    } cases[] = {{64 << 20, -ETIMEDOUT, "has stopped responding"},
                 {0, -EIO, "read the data to upload"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_blob b = {.hex = HEX64, .size = 64 << 20};
        bool was_there;
        rig_start(r, script);
        if (i == 0) r->registry.patience.tries = 1;
        assert_int_equal(ftruncate(r->fd, cases[i].have), 0);
        int code = push_blob(&r->line, &b, r->fd, on_sent, NULL, &was_there, &r->err);
        if (code != cases[i].code || !strstr(r->err.text, cases[i].says))
            fail_msg("%zu: %d %s", i, code, r->err.text);
        rig_end(r);
        mem_free(r);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_push_takes_every_success),
        cmocka_unit_test(test_push_mounts_what_is_there),
        cmocka_unit_test(test_push_in_dockers_words_where_others_are_refused),
        cmocka_unit_test(test_push_waits_for_the_registry_to_work),
        cmocka_unit_test(test_push_that_is_stuck_says_where),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
