// SPDX-License-Identifier: Apache-2.0
#include "images_rig.h"

void in_use(void *ctx, const char *whose, struct strv *ret) {
    struct rig *r = ctx;
    r->use_asked++;
    if (r->user && whose && !str_starts(whose, "sha256:") && !str_eq(whose, r->user)) return;
    if (*r->used) ensure(strv_add(ret, r->used) == 0);
}

/* ---- from node to node: the scheduler is played ---- */

static void tell_source(struct rig *r, char *node, uint32_t port) {
    Orlop__ImageSource m = ORLOP__IMAGE_SOURCE__INIT;
    char address[32];
    (void) snprintf(address, sizeof address, "127.0.0.1:%u", port);
    m.node = node;
    m.address = address;
    m.ticket = (ProtobufCBinaryData){sizeof r->play.ticket, r->play.ticket};
    ensure(bus_send_pb(r->play.asked, &m.base) == 0);
}

static void on_ready(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct rig *r = ctx;
    struct arena a;
    arena_init(&a, 1024);
    const Orlop__ImageOffered *m = arena_unpack(&a, &orlop__image_offered__descriptor, body, len);
    tell_source(r, (char[]){"holder"}, m->port);
    arena_fini(&a);
}

/* First the node that is lost, then the one that has the image. */
static void answer_source(struct rig *r, struct bus_stream *s, const uint8_t *body, size_t len) {
    static const struct bus_stream_ops none = {0}, offer_ops = {.data = on_ready};
    struct arena a;
    Orlop__ImageOffer o = ORLOP__IMAGE_OFFER__INIT;
    arena_init(&a, 4096);
    const Orlop__ImageWanted *m = arena_unpack(&a, &orlop__image_wanted__descriptor, body, len);
    bus_stream_accept(s, &none, NULL);
    r->play.asked = s;
    (void) snprintf(r->play.not_from, sizeof r->play.not_from, "%s", m->not_from);
    o.digest = m->digest;
    o.node = m->node;
    o.ticket = (ProtobufCBinaryData){sizeof r->play.ticket, r->play.ticket};
    if (r->play.silent_port)
        tell_source(r, (char[]){"holder"}, r->play.silent_port);
    else if (r->play.questions++ == 0)
        tell_source(r, (char[]){"holder"}, (uint32_t) bus_listener_port(r->play.breaks));
    else
        ensure(bus_request_pb(r->dialed, ORLOP__IMAGES_METHOD__IMAGE_OFFER, &o.base, &offer_ops, r,
                              &r->play.offered) == 0);
    arena_fini(&a);
}

static void send_part(struct rig *r, struct bus_stream *s) {
    static const struct bus_stream_ops none = {0};
    struct image_export *e;
    struct err err = {0};
    auto_free char *part = mem_alloc(PART);
    ensure(image_export_open(r->store.store, r->used, 0, &e, &err) == 0);
    ensure(image_export_read(e, part, PART, &err) == PART);
    image_export_close(e);
    bus_stream_accept(s, &none, NULL);
    ensure(bus_send(s, part, PART) == 0);
    r->play.sent_part = true;
    if (!r->play.stalls) bus_fail(s, ENETDOWN, "the cable is out");
}

static struct image_export_blob largest_blob(struct rig *r) {
    auto_free struct image_export_blobs *all = mem_alloc(sizeof *all);
    ensure(image_export_list_blobs(r->store.store, r->used, all, NULL) == 0);
    struct image_export_blob largest = {0};
    for (size_t i = 0; i < all->n; i++)
        if (all->v[i].len > largest.len) largest = all->v[i];
    return largest;
}

static void list_layer(struct rig *r, struct bus_stream *s) {
    struct image_export_blob layer = largest_blob(r);
    Orlop__ImageBlob blob = ORLOP__IMAGE_BLOB__INIT, *all[] = {&blob};
    Orlop__ImageBlobs m = ORLOP__IMAGE_BLOBS__INIT;
    blob.digest = layer.digest;
    blob.offset = layer.offset;
    blob.bytes = layer.len;
    m.blobs = all;
    m.n_blobs = 1;
    bus_respond_pb(s, &m.base);
}

static void send_part_without_layer(struct rig *r, struct bus_stream *s) {
    enum { AFTER = 100 };
    static const struct bus_stream_ops none = {0};
    const struct image_export_blob layer = largest_blob(r);
    auto_free char *part = mem_alloc(layer.offset + AFTER);
    struct image_export *e;
    ensure(image_export_open(r->store.store, r->used, 0, &e, NULL) == 0);
    ensure(image_export_read(e, part, layer.offset, NULL) == (ssize_t) layer.offset);
    ensure(image_export_seek(e, layer.offset + layer.len, NULL) == 0);
    ensure(image_export_read(e, part + layer.offset, AFTER, NULL) == AFTER);
    image_export_close(e);

    bus_stream_accept(s, &none, NULL);
    ensure(bus_send(s, part, layer.offset + AFTER) == 0);
    bus_fail(s, ENETDOWN, "the cable is out");
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct rig *r = ctx;
    if (method == ORLOP__METHOD__IMAGE_FETCH && r->cuts) {
        static const struct bus_stream_ops none = {0};
        static const char part[4096] = "oci-layout";
        r->cuts--;
        bus_stream_accept(s, &none, NULL);
        ensure(bus_send(s, part, sizeof part) == 0);
        bus_fail(s, ENETDOWN, "the cable is out");
        return;
    }
    if (method == ORLOP__IMAGES_METHOD__IMAGE_SOURCE)
        answer_source(r, s, body, len);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_BLOBS && r->play.omits_layer)
        list_layer(r, s);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_TAKE && r->play.omits_layer)
        send_part_without_layer(r, s);
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_TAKE)
        send_part(r, s);
    else if (!agent_images_request(r->images, s, method, body, len))
        bus_fail(s, ENOSYS, "not ours");
}

static void on_server(void *, struct bus_conn *) {
}

static void on_up(void *ctx, struct bus_conn *) {
    struct rig *r = ctx;
    r->up = true;
}

static void on_down(void *, struct bus_conn *, const struct err *) {
}

const struct bus_conn_ops server_ops = {.up = on_server, .down = on_down, .request = on_request};
static const struct bus_conn_ops client_ops = {.up = on_up, .down = on_down};

static void pump(struct call *q) {
    while (q->s && q->len) {
        size_t n = q->len < CHUNK ? q->len : CHUNK;
        if (bus_send(q->s, q->body, n) < 0) return;
        q->body += n;
        q->len -= n;
    }
    if (q->s && !q->keep_open) bus_end(q->s);
}

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct call *q = ctx;
    buf_add(&q->answer, body, len);
}

static void on_end(void *, struct bus_stream *s) {
    bus_end(s);
}

static void on_writable(void *ctx, struct bus_stream *) {
    pump(ctx);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct call *q = ctx;
    q->s = NULL;
    q->err = *err;
    q->closed = true;
}

const struct bus_stream_ops call_ops = {on_data, on_end, on_writable, on_closed};

static void on_late(uv_timer_t *t) {
    *(bool *) t->data = true;
}

bool comes_true(struct rig *r, const bool *flag) {
    uv_timer_t timer;
    uv_timer_init(&r->loop, &timer);
    timer.data = &r->late;
    uv_timer_start(&timer, on_late, DEADLINE_MS, 0);
    while (!*flag && !r->late) uv_run(&r->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &timer, NULL);
    uv_run(&r->loop, UV_RUN_NOWAIT);
    return !r->late;
}

void until(struct rig *r, const bool *flag) {
    assert_true(comes_true(r, flag));
}

int setup(void **state) {
    char url[128];
    if (geteuid() != 0) return 0;
    struct rig *r = mem_zalloc(sizeof *r);
    r->deaf = -1;
    assert_int_equal(uv_loop_init(&r->loop), 0);
    test_store_open(&r->store);
    assert_int_equal(agent_images_new(&r->loop, r->store.store, in_use, r, &r->images), 0);
    test_store_open(&r->lacking);
    assert_int_equal(agent_images_new(&r->loop, r->lacking.store, NULL, NULL, &r->fetching), 0);
    r->fetching->dial_ms = DEADLINE_MS; /* a slow handshake must not switch to the relay */
    (void) snprintf(url, sizeof url, "ipc://%s/sock", r->store.dir);
    assert_int_equal(bus_new(&r->loop, &r->server), 0);
    assert_int_equal(bus_new(&r->loop, &r->client), 0);
    assert_int_equal(bus_listen(r->server, url, &server_ops, r, &r->listener, NULL), 0);
    assert_int_equal(bus_dial(r->client, url, &client_ops, r, &r->dialed, NULL), 0);
    until(r, &r->up);
    *state = r;
    return 0;
}

static void on_bus_closed(void *ctx) {
    ((struct rig *) ctx)->closed_buses++;
}

int teardown(void **state) {
    struct rig *r = *state;
    if (!r) return 0;
    bus_close(r->client, on_bus_closed, r);
    bus_close(r->server, on_bus_closed, r);
    agent_images_free(r->images);
    r->fetching->refs++; /* to detect a leaked reference without a sanitizer */
    agent_images_free(r->fetching);
    assert_int_equal(uv_run(&r->loop, UV_RUN_DEFAULT), 0); /* everything under way ends by itself */
    assert_int_equal(r->fetching->refs, 1);
    agent_images__unref(r->fetching);
    assert_int_equal(r->closed_buses, 2);
    assert_int_equal(uv_loop_close(&r->loop), 0);
    fd_close(&r->deaf);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0);
    test_store_close(&r->store);
    assert_int_equal(test_store_count(&r->lacking, "tmp"), 0);
    test_store_close(&r->lacking);
    mem_free(r);
    return 0;
}

struct rig *rig_of(void **state) {
    if (!*state) {
        print_message("needs root\n");
        skip();
    }
    return *state;
}

void call_start(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
                const struct buf *data) {
    buf_init(&q->answer, 16 << 20);
    if (data) {
        q->body = data->data;
        q->len = data->len;
    }
    assert_int_equal(bus_request_pb(r->dialed, method, m, &call_ops, q, &q->s), 0);
    pump(q);
}

int call(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
         const struct buf *data) {
    call_start(r, q, method, m, data);
    until(r, &q->closed);
    return q->err.code;
}

int import(struct rig *r, struct call *q, const char *name, const struct buf *tar) {
    Orlop__ImageImportRequest m = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    m.name = name;
    return call(r, q, ORLOP__METHOD__IMAGE_IMPORT, &m.base, tar);
}

int ref_call(struct rig *r, struct call *q, uint32_t method, char *name, bool force) {
    Orlop__ImageRef m = ORLOP__IMAGE_REF__INIT;
    m.name = name;
    m.force = force;
    return call(r, q, method, &m.base, NULL);
}

void rootfs(struct buf *tar, size_t bytes) {
    buf_init(tar, 256 << 20);
    auto_free char *data = mem_alloc(bytes);
    for (size_t i = 0; i < bytes; i++) data[i] = (char) (i * 2654435761u >> 13);
    archive_add_data(tar, "file", data, bytes);
    archive_end(tar);
}

bool want(struct rig *r, struct bus_conn *c, const char *digest, struct err *why) {
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    char name[64];
    if (r->deaf < 0) {
        r->deaf = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        ensure(bind(r->deaf, (struct sockaddr *) &a, sizeof a) == 0);
    }
    ensure(getsockname(r->deaf, (struct sockaddr *) &a, &len) == 0);
    (void) snprintf(name, sizeof name, "127.0.0.1:%u/app", ntohs(a.sin_port));
    const struct agent_images_wanted w = {.digest = digest,
                                          .app = r->share_bytes ? "acme@shop" : "shop",
                                          .name = name,
                                          .image_bytes = r->share_bytes,
                                          .machines = true};
    return agent_images_start_or_poll_fetch(r->fetching, c, &w, why);
}

bool wait_for_image(struct rig *r, const char *digest, struct err *why) {
    char found[IMAGE_DIGEST_MAX];
    while (image_resolve(r->lacking.store, digest, found, NULL) < 0) {
        if (!want(r, r->dialed, digest, why)) return false;
        uv_run(&r->loop, UV_RUN_ONCE);
    }
    return true;
}

size_t images_in(struct rig *r) {
    struct image_info *list = NULL;
    size_t n = 0;
    assert_int_equal(image_list(r->store.store, &list, &n, NULL), 0);
    for (size_t i = 0; i < n; i++) image_info_fini(&list[i]);
    mem_free(list);
    return n;
}

void registry_serve(struct registry *g) {
    static const char ok[] = "200 OK\r\n", with[] = "Authorization: Basic bWU6eA==\r\n";
    struct archive_image *im = &g->image;
    const struct buf *bodies[] = {&im->manifest, &im->manifest, &im->config, &im->layer};
    const char *const hex[] = {im->manifest_hex, "", im->config_hex, im->layer_hex};
    for (size_t i = 0; i < array_len(bodies); i++) {
        (void) snprintf(g->paths[i], sizeof g->paths[i], "GET /v2/app/%s%s ",
                        i == 1   ? "manifests/latest"
                        : i == 0 ? "manifests/sha256:"
                                 : "blobs/sha256:",
                        hex[i]);
        g->script[i] = (struct reply){.to = g->paths[i],
                                      .with = with,
                                      .head = ok,
                                      .body = bodies[i]->data,
                                      .size = bodies[i]->len};
    }
    (void) snprintf(
        g->index, sizeof g->index,
        "{\"schemaVersion\":2,\"mediaType\":\"application/vnd.oci.image.index.v1+json\","
        "\"manifests\":[{\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\","
        "\"digest\":\"sha256:%s\",\"size\":%zu}]}",
        im->manifest_hex, im->manifest.len);
    g->script[4] = (struct reply){
        .to = "GET /v2/app/manifests/all ", .with = with, .head = ok, .body = g->index};
    g->script[5] = (struct reply){.to = "GET ", .head = "401 No\r\nWWW-Authenticate: Basic\r\n"};
    server_start(&g->server, g->script);
    (void) snprintf(g->name, sizeof g->name, "%s/app", g->server.host);
    (void) snprintf(g->digest, sizeof g->digest, "sha256:%s", im->manifest_hex);
}

void registry_start(struct registry *g) {
    archive_image_init(&g->image, &(struct tar_entry){'0', "file", .data = "x"}, 1);
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
}

void registry_end(struct registry *g) {
    server_stop(&g->server);
    server_free(&g->server);
    archive_image_fini(&g->image);
}
