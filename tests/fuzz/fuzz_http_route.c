// SPDX-License-Identifier: Apache-2.0
/* Paths, filters, arguments of ps and the query of a build, of clients of Docker's API; JSON, headers and frames
 * of those of Orlop's. The first byte chooses. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/docker/build.h"
#include "cli/docker/detach_keys.h"
#include "cli/docker/ps.h"
#include "cli/node/gateway/api/calls.h"
#include "cli/node/gateway/api/http_auth.h"
#include "cli/node/gateway/api/message.h"
#include "cli/node/gateway/api/ws_frame.h"
#include "cli/node/gateway/server/endpoint.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void path(const char *text) {
    static const char *const patterns[] = {"/info", "/containers/*/json", "/networks/*"};
    char name[ENDPOINT_NAME_MAX];
    struct err err = {0};
    const char *rest = endpoint_strip_api_version(text, &err);
    ensure(rest ? rest >= text && rest <= text + strlen(text) : err.code < 0);
    for (size_t i = 0; rest && i < array_len(patterns); i++)
        if (endpoint_matches(patterns[i], rest, name) && strchr(patterns[i], '*'))
            ensure(name[0] && strstr(rest, name));
}

static void filters(const char *text) {
    struct err err = {0};
    json_t *f = endpoint_parse_filters(text, ",id,label,name,status,", &err);
    ensure(f ? json_is_object(f) : err.code < 0);
    if (!f) return;
    (void) endpoint_filter_equals(f, "status", "running");
    (void) endpoint_filter_matches_regex(f, "name", "/shop-web-1");
    (void) endpoint_filter_matches_labels(f, f); /* values are lists: none is a label's */
    json_decref(f);
}

/* Names and values, with "&" between them. A builder takes what a worker has taken. */
static void build(char *text) {
    struct strv query = {0};
    struct err err = {0};
    for (char *part; (part = strsep(&text, "&"));) ensure(strv_add(&query, part) == 0);
    json_t *wish = docker_build_parse_options(&query, NULL, "unnamed", &err),
           *again = wish ? schema_validate(wish, docker_build_schema, &err) : NULL;
    ensure(wish ? json_equal(wish, again) && !schema_flag(wish, "prune") : err.code < 0);
    if (wish) mem_free(docker_build_compose_file(wish, "context"));
    json_decref(again);
    json_decref(wish);
    strv_fini(&query);
}

/* What is typed is the text that names them. */
static void keys(const char *text) {
    struct detach_keys k;
    struct buf passed;
    buf_init(&passed, 8192);
    if (detach_keys_parse(text, &k)) {
        (void) detach_keys_filter_input(&k, text, strlen(text), &passed);
        ensure(k.seen < k.n && passed.len <= strlen(text));
    }
    buf_fini(&passed);
}

static void ps(const char *text) {
    Orlop__TaskUsage u = ORLOP__TASK_USAGE__INIT;
    Orlop__Process p = ORLOP__PROCESS__INIT, *all[] = {&p};
    struct err err = {0};
    u.processes = all;
    u.n_processes = 1;
    json_t *table = docker_top_table(&u, text, &err);
    ensure(table || err.code < 0);
    json_decref(table);
}

/* As the request of every call. What is taken, the scheduler can decode. */
static void json(const char *text) {
    for (const struct api_call *call = api_calls; call->name; call++) {
        struct err err = {0};
        struct arena a;
        arena_init(&a, MESSAGE_BYTES);
        const ProtobufCMessage *m = message_parse_json(call->request, text, strlen(text), &a, &err);
        ensure(m ? arena_copy(&a, m) != NULL : err.code < 0);
        arena_fini(&a);
    }
}

static void headers(const char *text) {
    const struct http_auth_headers h = {.host = text, .origin = text, .protocols = text};
    uint8_t secret[TOKEN_SECRET_LEN];
    char tenant[TENANT_NAME_MAX];
    (void) http_auth_is_loopback(text);
    ensure(!http_auth_same_origin(&h, false));
    ensure(http_auth_read_bearer(&h, secret, tenant, NULL) < 0 || strstr(text, "orlop-api-"));
}

static void websocket(const uint8_t *data, size_t size) {
    struct ws_frame_reader f;
    struct ws_frame_message m;
    int r = 0;
    ws_frame_init(&f);
    for (size_t at = 0; at < size && r == 0; at += 7) {
        (void) buf_add(&f.in, data + at, size - at < 7 ? size - at : 7);
        while ((r = ws_frame_next(&f, &m)) > 0) ensure(m.len < size && m.kind != WS_FRAME_MORE);
    }
    ws_frame_fini(&f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 1 || size > 4096) return 0;
    auto_free char *text = mem_strndup((const char *) data + 1, size - 1);
    if (!text) return 0;
    if (data[0] == 'b')
        build(text);
    else if (data[0] == 'J')
        json(text);
    else if (data[0] == 'H')
        headers(text);
    else if (data[0] == 'W')
        websocket(data + 1, size - 1);
    else if (data[0] == 'k')
        keys(text);
    else if (data[0] == 'p')
        ps(text);
    else if (data[0] % 2)
        path(text);
    else
        filters(text);
    return 0;
}
