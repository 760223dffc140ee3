// SPDX-License-Identifier: Apache-2.0
/* The pre-BuildKit `docker build` endpoint. Streams the context to a builder (builder.h) and its output to the
 * client, with backpressure. */
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "builder.h"
#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/build.h"
#include "cli/docker/tar_entry.h"
#include "docker.h"
#include "proto/base/mem.h"

enum { BUILDS_MAX = 8, CHUNK_BYTES = 16 << 10, LINE_MAX_BYTES = 64 << 10 };

/* A running build. It outlives its call until the poll handle is closed. */
struct building {
    struct call *call;
    uv_poll_t poll;
    int fd;
    json_t *wish;
    struct buf up;         /* data not yet sent to the builder */
    struct buf line, last; /* the incomplete line; the previous one, if it may be the error */
    bool sent, verdict;    /* the whole context has arrived; LINE holds the builder's result */
    bool over, packed;
    size_t bytes; /* context bytes received */
    const Orlop__ImageInfo *image;
    const char *invalid; /* the first error about an option, or NULL */
    char *unnamed;       /* the temporary tag of an untagged build, or NULL */
};

static void on_closed(uv_handle_t *h) {
    struct building *b = h->data;
    (void) close(b->fd);
    json_decref(b->wish);
    buf_fini(&b->up);
    buf_fini(&b->line);
    buf_fini(&b->last);
    mem_free(b);
}

static void fini(struct call *c) {
    struct building *b = c->data;
    c->orlop->builds--;
    uv_close((uv_handle_t *) &b->poll, on_closed);
}

static void on_builder_socket_ready(uv_poll_t *p, int status, int events);

static void update_poll(struct building *b) {
    int events = (http_unsent_bytes(b->call->http) <= CALL_AHEAD ? UV_READABLE : 0) |
                 (b->up.len ? UV_WRITABLE : 0);
    if (events && !b->over)
        (void) uv_poll_start(&b->poll, events, on_builder_socket_ready);
    else
        (void) uv_poll_stop(&b->poll);
}

/* --- to the client ----------------------------------------------------------------------------- */

static void on_drained(void *ctx) {
    update_poll(((struct call *) ctx)->data);
}

/* Takes ownership of LINE. */
static void send_progress(struct call *c, json_t *line) {
    if (!http_has_responded(c->http)) http_stream(c->http, 200, "application/json", on_drained);
    docker_write_progress(c, line);
}

static void send_output(struct call *c, const char *text) {
    const struct building *b = c->data;
    if (*text && !schema_flag(b->wish, "q")) send_progress(c, json_pack("{s:s}", "stream", text));
}

static void send_success(struct call *c) {
    const struct building *b = c->data;
    const char *digest = b->image->digest;
    json_t *tag;
    size_t i;
    if (json_array_size(json_object_get(b->wish, "cachefrom")))
        send_output(c, "[Warning] cachefrom has no effect: Buildah uses its own cache\n");
    if (schema_flag(b->wish, "q")) {
        send_progress(c, json_pack("{s:o}", "stream", json_sprintf("%s\n", digest)));
    } else {
        send_progress(c, json_pack("{s:{s:s}}", "aux", "ID", digest));
        send_progress(c, json_pack("{s:o}", "stream",
                                   json_sprintf("Successfully built %.12s\n",
                                                digest + strcspn(digest, ":") + 1)));
        json_array_foreach(b->unnamed ? NULL : json_object_get(b->wish, "t"), i, tag) {
            const char *name = json_string_value(tag), *colon = strrchr(name, ':');
            send_progress(c,
                          json_pack("{s:o}", "stream",
                                    json_sprintf("Successfully tagged %s%s\n", name,
                                                 colon && !strchr(colon, '/') ? "" : ":latest")));
        }
    }
    http_end(c->http);
}

static void remove_temporary_tag(struct call *c) {
    docker_untag_image(c, ((struct building *) c->data)->unnamed, send_success);
}

/* Returns the exit code of the failed RUN in Buildah's message TEXT, or 0. `docker build` exits with it. */
static uint32_t step_exit_code(const char *text) {
    static const char before[] = "while running runtime: exit status ";
    const char *at = strstr(text, before);
    uint32_t code;
    return at && str_to_u32(at + strlen(before), UINT8_MAX, &code) == 0 ? code : 0;
}

/* The builder reports only text. Errors in a Dockerfile have a position, ":LINE:COLUMN: ", unless it is empty. */
static bool is_dockerfile_error(const char *text) {
    for (const char *at = text; (at = strchr(at, ':')); at++) {
        int end = 0;
        (void) sscanf(at, ":%*[0-9]:%*[0-9]:%n", &end);
        if (end && at[end] == ' ') return true;
    }
    return strstr(text, ": no FROM instruction");
}

static void send_failure(struct call *c, const char *line) {
    const char *from = str_starts(line, "orlop: ") ? line + strlen("orlop: ") : line;
    auto_free char *text = need(mem_strndup(from, strcspn(from, "\n")));
    uint32_t code = step_exit_code(text);
    if (!code && !http_has_responded(c->http)) {
        call_refuse(c, is_dockerfile_error(text) ? 400 : 500, "%s", text);
        return;
    }
    json_t *message = code
                          ? json_sprintf("%s: the command returned a non-zero code: %u", text, code)
                          : json_string(text);
    send_progress(c, json_pack("{s:{s:o*, s:O}, s:o}", "errorDetail", "code",
                               code ? json_integer(code) : NULL, "message", message, "error",
                               message));
    http_end(c->http);
}

static void finish_build(struct building *b) {
    struct call *c = b->call;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    uint64_t freed = 0;
    b->over = true;
    update_poll(b);
    if (!b->verdict || str_to_u64(buf_str(&b->line), INT64_MAX, &freed) < 0) {
        send_failure(c, b->last.len  ? buf_str(&b->last)
                        : b->invalid ? b->invalid
                        : b->verdict ? "the build failed"
                                     : "the builder exited unexpectedly");
    } else if (schema_flag(b->wish, "prune")) {
        call_respond(
            c, 200, json_pack("{s:n, s:I}", "CachesDeleted", "SpaceReclaimed", (json_int_t) freed));
    } else {
        send_output(c, buf_str(&b->last));
        q.name =
            call_strdup(c, json_string_value(json_array_get(json_object_get(b->wish, "t"), 0)));
        call_request(c, ORLOP__METHOD__IMAGE_INSPECT, &q, &b->image);
        call_then(c, b->unnamed ? remove_temporary_tag : send_success);
    }
}

/* The banner is suppressed so that a failure before the first step can still set the HTTP
 * status. */
static bool is_start_banner(const struct building *b) {
    const char *colon = strrchr(b->line.data, ':');
    return !http_has_responded(b->call->http) && colon && str_eq(colon, ": building\n");
}

/* Holds back an "orlop: " line until the next line arrives. If it is the last one, it is the error
 * message, which the client prints itself. */
static void forward_output_line(struct building *b) {
    if (!b->line.len) return;
    str_make_printable(b->line.data, "\n\r\t\033");
    /* An invalid option is an error in the builder's Compose file, followed by an excerpt of that file. */
    const char *option = strstr(b->line.data, ": services.image.build.");
    if (option && !b->invalid) b->invalid = call_strdup(b->call, strstr(option, "build."));
    send_output(b->call, buf_str(&b->last));
    buf_reset(&b->last);
    if (str_starts(b->line.data, "orlop: "))
        (void) buf_puts(&b->last, b->line.data);
    else if (!is_start_banner(b))
        send_output(b->call, b->line.data);
    buf_reset(&b->line);
}

static void read_builder_output(struct building *b) {
    char piece[CHUNK_BYTES / 2];
    ssize_t n = recv(b->fd, piece, sizeof piece, MSG_DONTWAIT);
    if (n == 0 || (n < 0 && errno != EAGAIN)) finish_build(b);
    for (ssize_t i = 0; i < n; i++) {
        if (piece[i]) (void) buf_putc(&b->line, piece[i]);
        if (!b->verdict && (!piece[i] || piece[i] == '\n' || b->line.len == CHUNK_BYTES))
            forward_output_line(b);
        b->verdict |= !piece[i];
    }
}

/* --- to the builder ---------------------------------------------------------------------------- */

/* Returns false if the socket would block. Data for a failed builder is discarded; its output
 * reports the error. */
static bool flush_to_builder(struct building *b) {
    while (b->up.len) {
        ssize_t n = send(b->fd, b->up.data, b->up.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno == EAGAIN) return false;
        buf_consume(&b->up, n < 0 ? b->up.len : (size_t) n);
    }
    if (b->sent) (void) shutdown(b->fd, SHUT_WR);
    return true;
}

/* When the Dockerfile is outside the context, `docker` omits the tar padding and end marker. */
static void pad_tar(struct building *b) {
    size_t zeros = -b->bytes % DOCKER_TAR_BLOCK + 2 * DOCKER_TAR_BLOCK;
    while (b->bytes && !b->packed && zeros--) (void) buf_putc(&b->up, 0);
}

static bool on_body_chunk(void *ctx, const char *data, size_t n) {
    struct building *b = ((struct call *) ctx)->data;
    if (n) (void) buf_add(&b->up, data, n);        /* one chunk always fits */
    if (n && !b->bytes) b->packed = *data == 0x1f; /* gzip */
    if (!n) pad_tar(b);
    b->bytes += n;
    b->sent = !n;
    bool more = flush_to_builder(b);
    update_poll(b);
    return more;
}

static void on_builder_socket_ready(uv_poll_t *p, int status, int events) {
    struct building *b = p->data;
    if (b->up.len && flush_to_builder(b)) http_resume_input(b->call->http);
    if (status < 0 || (events & UV_READABLE)) read_builder_output(b);
    update_poll(b);
}

/* Takes ownership of OPTIONS. Returns NULL after sending an error response. */
static struct building *start_builder(struct call *c, json_t *options) {
    if (c->orlop->of_service) {
        json_decref(options);
        call_refuse(c, 403, "images can only be built through the node's own docker.sock");
        return NULL;
    }
    int fd = c->orlop->builds < BUILDS_MAX ? builder_connect(c->orlop->door) : -EAGAIN;
    if (fd < 0) {
        json_decref(options);
        call_refuse(c, 503, "no builder is available (at most %d concurrent builds)", BUILDS_MAX);
        return NULL;
    }
    struct building *b = c->data = need(mem_zalloc(sizeof *b));
    auto_free char *text = need(json_dumps(options, JSON_COMPACT));
    uint32_t n = (uint32_t) strlen(text);
    *b = (struct building){.call = c, .fd = fd, .wish = options};
    buf_init(&b->up, 2 * BUILDER_OPTIONS_MAX);
    buf_init(&b->line, LINE_MAX_BYTES);
    buf_init(&b->last, LINE_MAX_BYTES);
    (void) buf_add(&b->up, &n, sizeof n);
    (void) buf_add(&b->up, text, n);
    ensure(uv_poll_init(c->orlop->loop, &b->poll, fd) == 0);
    b->poll.data = b;
    c->fini = fini;
    c->orlop->builds++;
    update_poll(b);
    return b;
}

void docker_build(struct call *c) {
    struct strv query = {0};
    struct err err = {0};
    json_t *logins = docker_decode_json_header(c, "X-Registry-Config");
    if (http_has_responded(c->http)) return;
    http_query_all(c->http, &query);
    char *temporary_tag = docker_random_image_tag(c);
    json_t *options = docker_build_parse_options(&query, logins, temporary_tag, &err);
    strv_fini(&query);
    json_decref(logins);
    if (!options) call_fail(c, &err);
    struct building *b = options ? start_builder(c, options) : NULL;
    if (!b) return;
    if (str_eq(json_string_value(json_array_get(json_object_get(options, "t"), 0)), temporary_tag))
        b->unnamed = temporary_tag;
    http_set_body_callback(c->http, on_body_chunk);
}

/* Buildah's cache can only be removed as a whole, and has no dangling entries. A partial prune
 * succeeds without effect, because `docker system prune` sends one. */
void docker_prune_builds(struct call *c) {
    const char *keep = http_query(c->http, "keep-storage");
    json_t *filters = call_parse_filters(c, ",label,label!,until,");
    if (!filters) return;
    bool whole = endpoint_parse_bool(http_query(c->http, "all"), false) &&
                 !json_object_size(filters) && !endpoint_parse_bool(keep, false);
    json_decref(filters);
    if (whole)
        (void) start_builder(c, json_pack("{s:b}", "prune", 1));
    else
        call_respond(c, 200, json_pack("{s:n, s:i}", "CachesDeleted", "SpaceReclaimed", 0));
}
