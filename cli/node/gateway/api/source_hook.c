// SPDX-License-Identifier: Apache-2.0
#include "source_hook.h"

#include <errno.h>

#include "cli/core/cli.h"
#include "proto/base/str.h"
#include "reply.h"

static char *header_without_prefix(struct call *c, const char *name, const char *prefix) {
    const char *value = http_header(c->http, name);
    char *text = call_strdup(c, value && str_starts(value, prefix) ? value + strlen(prefix) : "");
    str_make_printable(text, "");
    return text;
}

static void reply_accepted(struct call *c) {
    call_respond(c, 202, json_object());
}

void source_hook_forward(struct call *c) {
    Orlop__SourceHookRequest q = ORLOP__SOURCE_HOOK_REQUEST__INIT;
    q.app = call_strdup(c, http_path(c->http) + strlen(SOURCE_HOOK_PATH));
    str_make_printable(str_writable(q.app), "");
    q.body =
        (ProtobufCBinaryData){http_body_len(c->http), (uint8_t *) (uintptr_t) http_body(c->http)};
    q.signature = header_without_prefix(c, "X-Hub-Signature-256", "sha256=");
    if (!*q.signature) q.signature = header_without_prefix(c, "X-Gitea-Signature", "");
    q.token = header_without_prefix(c, "X-Gitlab-Token", "");
    if (q.body.len > SOURCE_HOOK_MAX) {
        reply_error_with_status(c, 413, -E2BIG,
                                "the body exceeds 1 MiB; the next poll finds the commit");
    } else if (!*q.signature && !*q.token) {
        reply_error_with_status(c, 401, -ENOKEY, "the webhook is not signed; set its secret");
    } else {
        Orlop__Empty **unused = need(arena_alloc(&c->arena, sizeof *unused));
        call_request(c, ORLOP__SOURCE_METHOD__SOURCE_HOOK, &q, unused);
        call_then(c, reply_accepted);
    }
}
