// SPDX-License-Identifier: Apache-2.0
/* What registries do that the specification does not say, and what hostile ones do: a script each.
 * Seen to fail when http.c keeps the login after a redirect (I5). */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "rig.h"
#include "runtime/fetch/blob.h"
#include "runtime/fetch/manifest.h"
#include "runtime/image/digest.h"
#include "runtime/image/limits.h"

static void login(struct rig *r) {
    (void) snprintf(r->image.login.user, sizeof r->image.login.user, "me");
    (void) snprintf(r->image.login.password, sizeof r->image.login.password, "a:b");
}

/* --- manifests ------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    struct reply script[5];
    int code;
    const char *says; /* of the sentence */
    bool login;
} manifests[] = {
    {"plain", {{.to = "GET /v2/web/app/manifests/1 ", .head = JSON, .body = MANIFEST}}, 0, NULL, 0},
    {"token by access_token, without a login",
     {{.to = "GET /v2/", .without = "Authorization", .head = CHALLENGE},
      {.to = "GET /token?service=a%20b&scope=repository%3Aweb%2Fapp%3Apull ",
       .without = "Authorization",
       .head = JSON,
       .body = "{\"access_token\":\"T1\"}"},
      {.to = "GET /v2/", .with = "Authorization: Bearer T1\r\n", .head = JSON, .body = MANIFEST}},
     0,
     NULL,
     0},
    {"login that has run out, public image",
     {{.to = "GET /token", .with = "Authorization: Basic bWU6YTpi\r\n", .head = "403 No\r\n"},
      {.to = "GET /token", .head = JSON, .body = "{\"token\":\"T2\"}"},
      {.to = "GET /v2/", .with = "Authorization: Bearer T2\r\n", .head = JSON, .body = MANIFEST},
      {.to = "GET /v2/", .head = CHALLENGE}},
     0,
     NULL,
     true},
    {"login that has run out, private image",
     {{.to = "GET /token", .head = "401 No\r\n"}, {.to = "GET /v2/", .head = CHALLENGE}},
     -EACCES,
     "rejected the credentials",
     true},
    {"token server that is busy keeps the login",
     {{.to = "GET /token", .head = "429 Too Many\r\n", .times = 1},
      {.to = "GET /token",
       .with = "Authorization: Basic bWU6YTpi\r\n",
       .head = JSON,
       .body = "{\"token\":\"T3\"}"},
      {.to = "GET /v2/", .with = "Authorization: Bearer T3\r\n", .head = JSON, .body = MANIFEST},
      {.to = "GET /v2/", .head = CHALLENGE}},
     0,
     NULL,
     true},
    {"token server that hangs up once",
     {{.to = "GET /token", .head = "", .how = GONE, .times = 1},
      {.to = "GET /token", .head = JSON, .body = "{\"token\":\"T4\"}"},
      {.to = "GET /v2/", .with = "Authorization: Bearer T4\r\n", .head = JSON, .body = MANIFEST},
      {.to = "GET /v2/", .head = CHALLENGE}},
     0,
     NULL,
     0},
    {"token server that stays busy",
     {{.to = "GET /token", .head = "503 Busy\r\n"}, {.to = "GET /v2/", .head = CHALLENGE}},
     -EIO,
     "the token server of 127.0.0.1",
     true},
    {"login that has run out, as the registry says",
     {{.to = "GET /v2/",
       .with = "Authorization",
       .head = "403 No\r\nContent-Type: application/json\r\n",
       .body = "{\"errors\":[{\"message\":\"Your authorization token has expired.\"}]}"},
      {.to = "GET /v2/", .head = "401 No\r\nWWW-Authenticate: Basic realm=x\r\n"}},
     -EACCES,
     "`orlop login reg.example`: Your authorization token has expired.",
     true},
    {"a policy of the registry",
     {{.to = "GET /v2/",
       .head = "404 No\r\n",
       .body = "{\"errors\":[{\"message\":\"quarantined\"}]}"}},
     -ENOENT,
     "has no web/app:1: quarantined",
     0},
    {"basic",
     {{.to = "GET /v2/",
       .with = "Authorization: Basic bWU6YTpi\r\n",
       .head = JSON,
       .body = MANIFEST},
      {.to = "GET /v2/", .head = "401 No\r\nWWW-Authenticate: Basic realm=x\r\n"}},
     0,
     NULL,
     true},
    {"who is not the registry names no server for its login",
     {{.to = "GET /v2/", .head = "307 There\r\nLocation: http://localhost:#/cdn\r\n"},
      {.to = "GET /cdn", .head = CHALLENGE},
      {.to = "GET /token", .head = JSON, .body = "{}"}},
     -EIO,
     "stores its images, returned HTTP 401",
     true},
    {"private, no login",
     {{.to = "GET /v2/", .head = "401 No\r\nWWW-Authenticate: Basic realm=x\r\n"}},
     -EACCES,
     "`orlop login reg.example`",
     0},
    {"token dies at once, and again",
     {{.to = "GET /token", .head = JSON, .body = "{\"token\":\"T\"}"},
      {.to = "GET /v2/", .head = CHALLENGE}},
     -EACCES,
     "reg.example",
     0},
    {"token that would end a header",
     {{.to = "GET /token", .head = JSON, .body = "{\"token\":\"T\\r\\nX: y\"}"},
      {.to = "GET /v2/", .head = CHALLENGE}},
     -EBADMSG,
     "has no token",
     0},
    {"no such tag", {{.to = "GET /v1", .head = JSON}}, -ENOENT, "has no web/app:1", 0},
    {"limit",
     {{.to = "GET /v2/", .head = "429 Too Many\r\nRetry-After: 7200\r\n"}},
     -EDQUOT,
     "for 120 minutes",
     0},
    {"trouble that passes",
     {{.to = "GET /v2/", .head = "503 Busy\r\n", .times = 2},
      {.to = "GET /v2/", .head = JSON, .body = MANIFEST}},
     0,
     NULL,
     0},
    {"trouble that stays",
     {{.to = "GET /v2/",
       .head = "500 Oh\r\nContent-Type: application/json\r\n",
       .body = "{\"errors\":[{\"message\":\"no\\u001bdisk\"}]}"}},
     -EIO,
     "HTTP 500: no?disk",
     0},
    {"a web page",
     {{.to = "GET /v2/", .head = "200 OK\r\nContent-Type: text/html; charset=x\r\n", .body = "<"}},
     -EBADMSG,
     "web page",
     0},
    {"never ends",
     {{.to = "GET /v2/", .head = JSON, .body = "{", .how = ENDLESS}},
     -EFBIG,
     "more than 4 MiB",
     0},
    {"stalls", {{.to = "GET /v2/", .head = JSON, .body = "{", .how = STALL}}, -ETIMEDOUT, "", 0},
    {"refusal that never ends",
     {{.to = "GET /v2/", .head = "404 No\r\n", .body = "x", .how = ENDLESS}},
     -ENOENT,
     "",
     0},
    {"another than its digest",
     {{.to = "GET /v2/",
       .head = JSON "Docker-Content-Digest: sha256:" HEX64 "\r\n",
       .body = MANIFEST}},
     -EBADMSG,
     "manifest that does not match",
     0},
    {"index and manifest in one",
     {{.to = "GET /v2/",
       .head = JSON,
       .body = "{\"schemaVersion\":2,\"manifests\":[],\"layers\":[]}"}},
     -EINVAL,
     "ambiguous",
     0},
    {"schema 1",
     {{.to = "GET /v2/", .head = JSON, .body = "{\"schemaVersion\":1,\"fsLayers\":[]}"}},
     -EINVAL,
     "schema 1",
     0},
    {"other platforms",
     {{.to = "GET /v2/",
       .head = JSON,
       .body = "{\"schemaVersion\":2,\"manifests\":[{\"mediaType\":\"a\",\"digest\":\"sha256:" HEX64
               "\",\"size\":1,\"platform\":{\"os\":\"unknown\",\"architecture\":\"unknown\"}},"
               "{\"mediaType\":\"a\",\"digest\":\"sha256:" HEX64
               "\",\"size\":1,\"platform\":{\"os\":\"linux\",\"architecture\":\"s390x\"}}]}"}},
     -ENOEXEC,
     "no image for linux/amd64, only for linux/s390x",
     0},
    {"in a circle",
     {{.to = "GET /", .head = "302 Found\r\nLocation: /v2/again\r\n"}},
     -ELOOP,
     "redirect loop",
     0},
    {"to a file",
     {{.to = "GET /", .head = "302 Found\r\nLocation: file:///etc/passwd\r\n"}},
     -EBADMSG,
     "non-HTTP URL",
     0},
    {"login in clear",
     {{.to = "GET /",
       .head = "401 No\r\nWWW-Authenticate: Bearer realm=\"http://tokens.example/t\"\r\n"}},
     -EACCES,
     "sent unencrypted",
     true},
};

static void test_manifest(void **) {
    for (size_t i = 0; i < array_len(manifests); i++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct fetch_reply found;
        rig_start(r, manifests[i].script);
        if (manifests[i].login) login(r);
        int code = fetch_manifest(&r->line, r->fd, &found, &r->err);
        if (code != manifests[i].code ||
            (code < 0 && !strstr(r->err.text, manifests[i].says ? manifests[i].says : "")))
            fail_msg("%s: %d %s", manifests[i].name, code, r->err.text);
        if (code == 0) assert_int_equal(found.sizes[0], sizeof MANIFEST - 1);
        assert_null(strstr(r->err.text, "a:b"));
        rig_end(r);
        mem_free(r);
    }
}

/* --- an insecure one, with TLS or without ---------------------------------------------------- */

/* The same server at two places, of which the second is "localhost". */
static void add_second(struct rig *r, const char *first, const char *second) {
    struct fetch_endpoint *e = r->registry.endpoints;
    const char *port = strchr(r->server.host, ':');
    (void) snprintf(e[0].url, sizeof e[0].url, "%s%s", first, r->server.host);
    (void) snprintf(e[1].url, sizeof e[1].url, "%slocalhost%s", second, port);
    (void) snprintf(e[1].host, sizeof e[1].host, "%s", r->server.host);
    auth_init(&r->registry.auth[1], NULL, r->image.repository, true);
    e[0].insecure = e[1].insecure = true;
    r->registry.n = 2;
}

static void test_a_registry_that_has_spoken_is_not_asked_elsewhere(void **) {
    static const struct reply script[] = {
        {.to = "GET /", .head = JSON, .body = MANIFEST, .times = 1},
        {.to = "GET /", .head = "", .how = GONE, .times = 1},
        {.to = "GET /", .head = JSON, .body = MANIFEST},
        {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_reply found;
    rig_start(r, script);
    add_second(r, "http://", "http://");
    for (int i = 0; i < 2; i++)
        assert_int_equal(fetch_manifest(&r->line, r->fd, &found, &r->err), 0);
    server_stop(&r->server);
    assert_int_equal(server_count(&r->server, "GET /"), 3);
    assert_int_equal(server_count(&r->server, "Host: localhost"), 0);
    registry_conn_fini(&r->line);
    registry_fini(&r->registry);
    server_free(&r->server);
    close(r->fd);
    mem_free(r);
}

/* It hung up on a client with TLS, and tells one without that it wants TLS: the first is what counts. */
static void test_a_port_for_tls_is_not_blamed_for_its_400(void **) {
    static const struct reply script[] = {
        {.to = "GET /", .head = "400 Bad Request\r\nContent-Type: text/plain\r\n"}, {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_reply found;
    rig_start(r, script);
    add_second(r, "https://", "http://");
    int code = fetch_manifest(&r->line, r->fd, &found, &r->err);
    if ((code != -ECONNRESET && code != -EPROTO) || strstr(r->err.text, "HTTP 400"))
        fail_msg("%d %s", code, r->err.text);
    rig_end(r);
    mem_free(r);
}

/* It would take a hundred times its bytes. */
static void test_a_tenants_large_manifest_is_not_parsed(void **) {
    static char text[IMAGE_TENANT_JSON_MAX + 2];
    static const struct reply script[] = {{.to = "GET /", .head = JSON, .body = text}, {0}};
    struct rig *r = mem_alloc(sizeof *r);
    struct fetch_reply found;
    (void) snprintf(text, sizeof text, "%*s", (int) sizeof text - 1, MANIFEST);
    rig_start(r, script);
    r->registry.endpoints[0].named = true;
    assert_int_equal(fetch_manifest(&r->line, r->fd, &found, &r->err), 0);
    r->image.foreign = true;
    assert_int_equal(fetch_manifest(&r->line, r->fd, &found, &r->err), -EFBIG);
    rig_end(r);
    mem_free(r);
}

/* --- blobs ----------------------------------------------------------------------------------- */

enum { SIZE = 3 << 20, HAVE = 1 << 20 };
static char content[SIZE], damaged[SIZE]; /* the last byte is another one */

#define PART "206 Partial\r\nContent-Range: bytes 1048576-3145727/3145728\r\n"

static const struct {
    const char *name;
    struct reply script[5];
    size_t have; /* is there already */
    int code;
    size_t requests;
    const char *says;
} blobs[] = {
    {"whole", {{.to = "GET /v2/", .head = OK, .body = content, .size = SIZE}}, 0, 0, 1, NULL},
    {"a cache that fetches it first",
     {{.to = "GET /v2/", .head = OK, .body = content, .size = SIZE, .how = LATE}},
     0,
     0,
     1,
     NULL},
    {"goes on with what is there",
     {{.to = "GET /v2/",
       .with = "Range: bytes=1048576-3145727\r\n",
       .head = PART,
       .body = content + HAVE,
       .size = SIZE - HAVE}},
     HAVE,
     0,
     1,
     NULL},
    {"all of it is there", {{.to = "GET /none", .head = OK}}, SIZE, 0, 0, NULL},
    {"breaks off",
     {{.to = "GET /v2/",
       .without = "Range",
       .head = OK "Content-Length: 3145728\r\n",
       .body = content,
       .size = 2 * HAVE,
       .how = HALF},
      {.to = "GET /v2/",
       .with = "Range",
       .head = PART,
       .body = content + HAVE,
       .size = SIZE - HAVE}},
     0,
     0,
     2,
     NULL},
    {"gives all where a part was asked for",
     {{.to = "GET /v2/", .head = OK, .body = content, .size = SIZE}},
     HAVE,
     0,
     1,
     NULL},
    {"has no parts to give",
     {{.to = "GET /v2/", .with = "Range", .head = "416 No\r\n"},
      {.to = "GET /v2/", .head = OK, .body = content, .size = SIZE}},
     HAVE,
     0,
     2,
     NULL},
    {"breaks off, and has no parts, by turns",
     {{.to = "GET /v2/", .with = "Range", .head = "416 No\r\n"},
      {.to = "GET /v2/", .head = OK, .body = content, .size = SIZE, .how = HALF, .times = 2},
      {.to = "GET /v2/", .head = OK, .body = content, .size = SIZE}},
     0,
     -EIO,
     4,
     "416"},
    {"gives another part",
     {{.to = "GET /v2/",
       .head = "206 Partial\r\nContent-Range: bytes 5-9/3145728\r\n",
       .body = content,
       .size = 5}},
     HAVE,
     -EBADMSG,
     2,
     "wrong byte range"},
    {"more than its size",
     {{.to = "GET /v2/", .head = OK, .body = content, .size = SIZE, .how = ENDLESS}},
     0,
     -EBADMSG,
     1,
     "more of layer"},
    {"damaged",
     {{.to = "GET /v2/", .head = OK, .body = damaged, .size = SIZE}},
     0,
     -EBADMSG,
     1,
     "is damaged"},
    {"what was there is damaged",
     {{.to = "GET /v2/",
       .with = "Range",
       .head = PART,
       .body = damaged + HAVE,
       .size = SIZE - HAVE},
      {.to = "GET /v2/", .head = OK, .body = content, .size = SIZE}},
     HAVE,
     0,
     2,
     NULL},
    {"always the same half",
     {{.to = "GET /v2/", .head = OK, .body = content, .size = HAVE, .how = HALF}},
     0,
     -ECONNRESET,
     3,
     "truncated layer"},
    {"elsewhere, without the login",
     {{.to = "GET /v2/",
       .with = "Authorization",
       .head = "307 There\r\nLocation: http://localhost:#/signed?secret=1\r\n"},
      {.to = "GET /signed?secret=1 ",
       .without = "Authorization",
       .head = OK,
       .body = content,
       .size = SIZE},
      {.to = "GET /v2/", .head = "401 No\r\nWWW-Authenticate: Basic realm=x\r\n"}},
     0,
     0,
     3,
     NULL},
};

static void on_bytes(void *, uint64_t bytes) {
    assert_true(bytes <= SIZE);
}

static void test_blob(void **) {
    struct fetch_blob b = {.size = SIZE};
    for (size_t i = 0; i < SIZE; i++) content[i] = (char) (i * 2654435761u >> 13);
    memcpy(damaged, content, SIZE);
    damaged[SIZE - 1] ^= 1;
    assert_int_equal(image__hash_bytes(content, SIZE, b.hex), 0);
    for (size_t i = 0; i < array_len(blobs); i++) {
        struct rig *r = mem_alloc(sizeof *r);
        struct stat st;
        rig_start(r, blobs[i].script);
        login(r);
        assert_int_equal(write(r->fd, content, blobs[i].have), blobs[i].have);
        int code = fetch_blob(&r->line, &b, r->fd, on_bytes, NULL, &r->err);
        assert_int_equal(fstat(r->fd, &st), 0);
        assert_true(st.st_size <= SIZE);
        server_stop(&r->server);
        size_t asked = server_count(&r->server, "GET /");
        if (code != blobs[i].code || asked != blobs[i].requests ||
            (blobs[i].says && !strstr(r->err.text, blobs[i].says)))
            fail_msg("%s: %d %s, %zu requests", blobs[i].name, code, r->err.text, asked);
        registry_conn_fini(&r->line);
        registry_fini(&r->registry);
        server_free(&r->server);
        close(r->fd);
        mem_free(r);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_manifest),
        cmocka_unit_test(test_a_registry_that_has_spoken_is_not_asked_elsewhere),
        cmocka_unit_test(test_a_port_for_tls_is_not_blamed_for_its_400),
        cmocka_unit_test(test_a_tenants_large_manifest_is_not_parsed),
        cmocka_unit_test(test_blob),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
