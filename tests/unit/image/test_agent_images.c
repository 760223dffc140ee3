// SPDX-License-Identifier: Apache-2.0
/* The IMAGE_* requests over a real connection: import with a slow thread, a sender that goes away,
 * and the simple ones. Callbacks record, test bodies assert. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/blank.h"
#include "agent/images/internal.h"
#include "api.pb-c.h"
#include "archive.h"
#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/fd.h"
#include "runtime/base/mem.h"
#include "runtime/image/store.h"
#include "tests/lib/authority.h"
#include "tests/unit/fetch/server.h"

enum { DEADLINE_MS = 60000, CHUNK = 48 << 10 };

struct call {
    struct bus_stream *s; /* NULL once closed */
    struct err err;
    bool closed;
    struct buf answer;
    const char *body; /* still to be sent */
    size_t len;
    bool keep_open; /* no END behind it */
};

struct rig {
    uv_loop_t loop;
    struct test_store store;
    struct agent_images *images;
    struct bus *server, *client;
    struct bus_listener *listener;
    struct bus_conn *dialed;
    bool up, late;
    unsigned closed_buses;
    char used[IMAGE_DIGEST_MAX]; /* what in_use says */
    struct test_store lacking;   /* another node's */
    struct agent_images *fetching;
    unsigned cuts; /* as many fetches break off */
    struct relay { /* the scheduler's part, when images go from node to node */
        struct bus_stream *asked, *offered;
        struct bus_listener *breaks; /* a node that is lost when it has sent PART bytes */
        unsigned questions;
        char not_from[16]; /* of the last question */
        uint8_t ticket[16];
    } play;
    int deaf;             /* see want() */
    uint64_t share_bytes; /* of the tenant whose task wants an image; 0: it is of none */
};

static void in_use(void *ctx, struct strv *ret) {
    struct rig *r = ctx;
    if (*r->used) ensure(strv_add(ret, r->used) == 0);
}

/* ---- from node to node: the scheduler is played ---- */

enum { PART = 300000 };

static void tell_source(struct rig *r, char *node, uint32_t port) {
    Orlop__ImageSource m = ORLOP__IMAGE_SOURCE__INIT;
    char address[32];
    (void) snprintf(address, sizeof address, "127.0.0.1:%u", port);
    m.node = node;
    m.address = address;
    m.ticket = (ProtobufCBinaryData){sizeof r->play.ticket, r->play.ticket};
    ensure(bus_send_pb(r->play.asked, &m.base) == 0);
}

static void on_ready(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct rig *r = ctx;
    struct arena a;
    (void) s;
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
    if (r->play.questions++ == 0)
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
    bus_fail(s, ENETDOWN, "the cable is out");
}

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct rig *r = ctx;
    (void) c;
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
    else if (method == ORLOP__IMAGES_METHOD__IMAGE_TAKE)
        send_part(r, s);
    else if (!agent_images_request(r->images, s, method, body, len))
        bus_fail(s, ENOSYS, "not ours");
}

static void on_server(void *ctx, struct bus_conn *c) {
    (void) ctx;
    (void) c;
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct rig *r = ctx;
    (void) c;
    r->up = true;
}

static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    (void) ctx;
    (void) c;
    (void) why;
}

static const struct bus_conn_ops server_ops = {
    .up = on_server, .down = on_down, .request = on_request};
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

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct call *q = ctx;
    (void) s;
    buf_add(&q->answer, body, len);
}

static void on_end(void *ctx, struct bus_stream *s) {
    (void) ctx;
    bus_end(s);
}

static void on_writable(void *ctx, struct bus_stream *s) {
    (void) s;
    pump(ctx);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct call *q = ctx;
    (void) s;
    q->s = NULL;
    q->err = *err;
    q->closed = true;
}

static const struct bus_stream_ops call_ops = {on_data, on_end, on_writable, on_closed};

static void on_late(uv_timer_t *t) {
    *(bool *) t->data = true;
}

/* Run the loop until *FLAG, or fail. */
static void until(struct rig *r, const bool *flag) {
    uv_timer_t timer;
    uv_timer_init(&r->loop, &timer);
    timer.data = &r->late;
    uv_timer_start(&timer, on_late, DEADLINE_MS, 0);
    while (!*flag && !r->late) uv_run(&r->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &timer, NULL);
    uv_run(&r->loop, UV_RUN_NOWAIT);
    assert_false(r->late);
}

static int setup(void **state) {
    char url[128];
    if (geteuid() != 0) return 0;
    struct rig *r = mem_zalloc(sizeof *r);
    r->deaf = -1;
    assert_int_equal(uv_loop_init(&r->loop), 0);
    test_store_open(&r->store);
    assert_int_equal(agent_images_new(&r->loop, r->store.store, in_use, r, &r->images), 0);
    test_store_open(&r->lacking);
    assert_int_equal(agent_images_new(&r->loop, r->lacking.store, NULL, NULL, &r->fetching), 0);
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

static int teardown(void **state) {
    struct rig *r = *state;
    if (!r) return 0;
    bus_close(r->client, on_bus_closed, r);
    bus_close(r->server, on_bus_closed, r);
    agent_images_free(r->images);
    agent_images_free(r->fetching);
    assert_int_equal(uv_run(&r->loop, UV_RUN_DEFAULT), 0); /* everything under way ends by itself */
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

static struct rig *rig_of(void **state) {
    if (!*state) {
        print_message("needs root\n");
        skip();
    }
    return *state;
}

static void call_start(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
                       const struct buf *data) {
    buf_init(&q->answer, 16 << 20);
    if (data) {
        q->body = data->data;
        q->len = data->len;
    }
    assert_int_equal(bus_request_pb(r->dialed, method, m, &call_ops, q, &q->s), 0);
    pump(q);
}

/* A call to its end; the code. */
static int call(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
                const struct buf *data) {
    call_start(r, q, method, m, data);
    until(r, &q->closed);
    return q->err.code;
}

static int import(struct rig *r, struct call *q, char *name, const struct buf *tar) {
    Orlop__ImageImportRequest m = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    m.name = name;
    return call(r, q, ORLOP__METHOD__IMAGE_IMPORT, &m.base, tar);
}

static int ref_call(struct rig *r, struct call *q, uint32_t method, char *name, bool force) {
    Orlop__ImageRef m = ORLOP__IMAGE_REF__INIT;
    m.name = name;
    m.force = force;
    return call(r, q, method, &m.base, NULL);
}

static void rootfs(struct buf *tar, size_t bytes) {
    buf_init(tar, 256 << 20);
    auto_free char *data = mem_alloc(bytes);
    for (size_t i = 0; i < bytes; i++) data[i] = (char) (i * 2654435761u >> 13);
    archive_add_data(tar, "file", data, bytes);
    archive_end(tar);
}

/* Larger than window, socket and chunk by far: goes through by back-pressure alone. */
static void test_import_large_then_list_inspect_resolve(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0}, l = {0}, i = {0}, v = {0};
    struct arena a;
    rootfs(&tar, 20 << 20);
    if (import(r, &q, (char[]){"big"}, &tar) != 0) fail_msg("%s", q.err.text);
    arena_init(&a, 1 << 20);
    const Orlop__ImageInfo *info =
        arena_unpack(&a, &orlop__image_info__descriptor, q.answer.data, q.answer.len);
    assert_non_null(info);
    assert_string_equal(info->names[0], "big:latest");
    assert_true(info->size_bytes > 20 << 20);
    memcpy(r->used, info->digest, strlen(info->digest) + 1);
    Orlop__Empty none = ORLOP__EMPTY__INIT;
    assert_int_equal(call(r, &l, ORLOP__METHOD__IMAGE_LIST, &none.base, NULL), 0);
    const Orlop__ImageListAnswer *list =
        arena_unpack(&a, &orlop__image_list_answer__descriptor, l.answer.data, l.answer.len);
    assert_int_equal(list->n_images, 1);
    assert_true(list->images[0]->in_use);
    assert_string_equal(list->images[0]->config_json, "");
    assert_int_equal(ref_call(r, &i, ORLOP__METHOD__IMAGE_INSPECT, (char[]){"big"}, false), 0);
    info = arena_unpack(&a, &orlop__image_info__descriptor, i.answer.data, i.answer.len);
    assert_non_null(strstr(info->config_json, "diff_ids"));
    assert_int_equal(
        ref_call(r, &v, ORLOP__METHOD__IMAGE_RESOLVE, (char[]){"docker.io/big"}, false), 0);
    arena_fini(&a);
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&l.answer);
    buf_fini(&i.answer);
    buf_fini(&v.answer);
}

/* Its registry is a socket of ours on which nobody listens. */
static bool want(struct rig *r, struct bus_conn *c, const char *digest, struct err *why) {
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
    return agent_images_want(r->fetching, c, &w, why);
}

/* As a task that is prepared again and again; false: nobody has it. */
static bool wait_for_image(struct rig *r, const char *digest, struct err *why) {
    char found[IMAGE_DIGEST_MAX];
    while (image_resolve(r->lacking.store, digest, found, NULL) < 0) {
        if (!want(r, r->dialed, digest, why)) return false;
        uv_run(&r->loop, UV_RUN_ONCE);
    }
    return true;
}

static void test_image_is_fetched_from_who_has_it(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0};
    struct image_info here, there;
    struct err why = {0};
    rootfs(&tar, 5 << 20);
    if (import(r, &q, (char[]){"app"}, &tar) != 0) fail_msg("%s", q.err.text);
    assert_int_equal(image_inspect(r->store.store, "app", &here, NULL), 0);
    r->cuts = 1; /* leaves nothing, and is begun anew */
    assert_true(wait_for_image(r, here.digest, &why));
    assert_int_equal(r->cuts, 0);
    assert_int_equal(image_inspect(r->lacking.store, here.digest, &there, NULL), 0);
    assert_string_equal(here.digest, there.digest);
    assert_string_equal(here.config_json, there.config_json);
    assert_int_equal(there.names.n, 0); /* a name may be another image's here */
    image_info_fini(&here);
    image_info_fini(&there);
    buf_fini(&tar);
    buf_fini(&q.answer);
}

static void meet(struct agent_images *a, struct bus *bus, const char *node,
                 const struct identity *id) {
    static const struct host_ip address = {.v4 = INADDR_LOOPBACK};
    const struct agent_images_self self = {bus, node, &address, 0};
    assert_int_equal(bus_set_identity(bus, id, NULL), 0);
    agent_images_meet(a, &self);
}

/* The first node is lost in the middle; the other one goes on from there. */
static void test_image_goes_from_node_to_node(void **state) {
    struct rig *r = rig_of(state);
    struct authority ca;
    struct buf tar;
    struct call q = {0};
    struct image_info here;
    struct err why = {0};
    authority_init(&ca);
    struct identity *holder = authority_issue(&ca, ROLE_NODE, "holder", 0),
                    *taker = authority_issue(&ca, ROLE_NODE, "taker", 0);
    meet(r->images, r->server, "holder", holder);
    meet(r->fetching, r->client, "taker", taker);
    assert_int_equal(
        bus_listen(r->server, "tls://127.0.0.1:0", &server_ops, r, &r->play.breaks, NULL), 0);
    rootfs(&tar, 5 << 20);
    if (import(r, &q, (char[]){"app"}, &tar) != 0) fail_msg("%s", q.err.text);
    assert_int_equal(image_inspect(r->store.store, "app", &here, NULL), 0);
    memcpy(r->used, here.digest, sizeof here.digest);
    if (!wait_for_image(r, here.digest, &why)) fail_msg("%s", why.text);
    assert_int_equal(r->play.questions, 2); /* not begun anew */
    assert_string_equal(r->play.not_from, "holder");
    image_info_fini(&here);
    buf_fini(&tar);
    buf_fini(&q.answer);
    identity_free(holder);
    identity_free(taker);
    authority_fini(&ca);
}

static void test_image_that_nobody_has_is_not_waited_for(void **state) {
    struct rig *r = rig_of(state);
    struct err why = {0};
    char digest[IMAGE_DIGEST_MAX];
    (void) snprintf(digest, sizeof digest, "sha256:%064d", 7);
    assert_true(want(r, NULL, digest, &why)); /* no scheduler: who knows */
    assert_false(wait_for_image(r, digest, &why));
    assert_int_equal(why.code, -ECONNREFUSED); /* nor has its registry */
}

static size_t images_in(struct rig *r) {
    struct image_info *list = NULL;
    size_t n = 0;
    assert_int_equal(image_list(r->store.store, &list, &n, NULL), 0);
    for (size_t i = 0; i < n; i++) image_info_fini(&list[i]);
    mem_free(list);
    return n;
}

/* A registry that has one image, for whoever logs in as "me". */
struct registry {
    struct archive_image image;
    struct server server;
    struct reply script[7];
    char name[64], digest[IMAGE_DIGEST_MAX], paths[4][128];
    char index[400]; /* of its tag "all", which leads to the image */
};

/* Its image is described. */
static void registry_serve(struct registry *g) {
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

static void registry_start(struct registry *g) {
    archive_image_init(&g->image, &(struct tar_entry){'0', "file", .data = "x"}, 1);
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
}

static void registry_end(struct registry *g) {
    server_stop(&g->server);
    server_free(&g->server);
    archive_image_fini(&g->image);
}

/* As a task that is prepared again and again, with one login too many; false: it cannot be had. */
static bool ask_for_task(struct rig *r, struct registry *g, char *user, char *password,
                         struct err *why) {
    Orlop__RegistryLogin other = ORLOP__REGISTRY_LOGIN__INIT, l = other;
    Orlop__RegistryLogin *const logins[] = {&other, &l};
    other.registry = (char[]){"127.0.0.1"};
    l.registry = g->server.host;
    l.user = user;
    l.password = password;
    const struct agent_images_wanted w = {
        .digest = g->digest, .name = g->name, .logins = logins, .n_logins = 2};
    return agent_images_want(r->fetching, NULL, &w, why);
}

static bool pull_as(struct rig *r, struct registry *g, char *user, char *password,
                    struct err *why) {
    char found[IMAGE_DIGEST_MAX];
    while (image_resolve(r->lacking.store, g->digest, found, NULL) < 0) {
        if (!ask_for_task(r, g, user, password, why)) return false;
        uv_run(&r->loop, UV_RUN_ONCE);
    }
    return true;
}

static bool pull_for_task(struct rig *r, struct registry *g, char *password, struct err *why) {
    return pull_as(r, g, (char[]){"me"}, password, why);
}

static void test_image_comes_from_its_registry(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct image_info info;
    struct err why = {0};
    registry_start(g);
    assert_false(pull_for_task(r, g, (char[]){"wrong"}, &why));
    assert_int_equal(why.code, -EACCES);
    assert_non_null(strstr(why.text, "refuses the login"));
    if (!pull_for_task(r, g, (char[]){"x"}, &why)) fail_msg("%s", why.text);
    assert_int_equal(image_inspect(r->lacking.store, g->name, &info, NULL), 0);
    assert_string_equal(info.digest, g->digest);
    image_info_fini(&info);
    registry_end(g);
    mem_free(g);
}

static void test_nobody_gets_the_answer_to_anothers_login(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct err why = {0};
    registry_start(g);
    assert_true(ask_for_task(r, g, (char[]){"stranger"}, (char[]){"wrong"}, &why));
    if (!pull_as(r, g, (char[]){"me"}, (char[]){"x"}, &why)) fail_msg("%s", why.text);
    registry_end(g);
    mem_free(g);
}

/* An app that goes back to an older image does not change what the tag means. */
static void test_image_for_a_task_takes_no_name_from_another(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct image_info newer, now;
    struct err why = {0};
    struct buf tar;
    registry_start(g);
    rootfs(&tar, 1000);
    int fd = archive_fd(&tar);
    assert_int_equal(image_import(r->lacking.store, fd, g->name, &newer, NULL), 0);
    if (!pull_for_task(r, g, (char[]){"x"}, &why)) fail_msg("%s", why.text);
    assert_int_equal(image_inspect(r->lacking.store, g->name, &now, NULL), 0);
    assert_string_equal(now.digest, newer.digest);
    image_info_fini(&newer);
    image_info_fini(&now);
    fd_close(&fd);
    buf_fini(&tar);
    registry_end(g);
    mem_free(g);
}

static void damage(const struct rig *r, const char *hex) {
    char path[256];
    struct stat st;
    (void) snprintf(path, sizeof path, "%s/blobs/sha256/%s", r->store.path, hex);
    assert_int_equal(stat(path, &st), 0);
    auto_free char *zeros = mem_zalloc((size_t) st.st_size);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, zeros, (size_t) st.st_size, 0600), 0);
}

/* The disk has lost some of its documents. */
static void test_pull_mends_a_damaged_image(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    registry_start(g);
    l.user = (char[]){"me"};
    l.password = (char[]){"x"};
    q.name = g->name;
    q.login = &l;
    const char *const bad[] = {NULL, g->image.manifest_hex, g->image.config_hex};
    for (size_t i = 0; i < array_len(bad); i++) {
        struct call pull = {0};
        struct image_info info;
        struct err err = {0};
        if (bad[i]) damage(r, bad[i]);
        if (call(r, &pull, ORLOP__METHOD__IMAGE_PULL, &q.base, NULL) != 0)
            fail_msg("%zu: %s", i, pull.err.text);
        if (image_inspect(r->store.store, g->name, &info, &err) < 0)
            fail_msg("%zu: %s", i, err.text);
        image_info_fini(&info);
        buf_fini(&pull.answer);
    }
    registry_end(g);
    mem_free(g);
}

/* What its name means there; then the image, by somebody who looks on. */
static void test_resolve_and_pull_ask_the_registry(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct call here = {0}, there = {0}, pull = {0};
    struct arena a;
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    registry_start(g);
    l.user = (char[]){"me"};
    l.password = (char[]){"x"};
    ref.name = q.name = g->name;
    ref.login = q.login = &l;
    assert_int_equal(call(r, &here, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL), -ENOENT);
    ref.ask = ORLOP__IMAGE_REF__ASK__MISSING;
    assert_int_equal(call(r, &there, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL), 0);
    arena_init(&a, 1 << 20);
    const Orlop__ImageInfo *info =
        arena_unpack(&a, &orlop__image_info__descriptor, there.answer.data, there.answer.len);
    assert_true(info->remote);
    assert_string_equal(info->digest, g->digest);
    if (call(r, &pull, ORLOP__METHOD__IMAGE_PULL, &q.base, NULL) != 0)
        fail_msg("%s", pull.err.text);
    assert_int_equal(images_in(r), 1);
    arena_fini(&a);
    buf_fini(&here.answer);
    buf_fini(&there.answer);
    buf_fini(&pull.answer);
    registry_end(g);
    mem_free(g);
}

/* What the tag of an index means for PLATFORM, "": this machine's. */
static void ask_index(struct rig *r, const struct registry *g, Orlop__RegistryLogin *l,
                      char *platform) {
    struct call q = {0};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    auto_free char *name = mem_printf("%s:all", g->name);
    ref.name = name;
    ref.login = l;
    ref.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    ref.platform = platform;
    if (call(r, &q, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL) < 0) fail_msg("%s", q.err.text);
    buf_fini(&q.answer);
}

/* The digest of an index means the image for this machine, whatever others have asked for. */
static void test_an_index_means_no_other_machines_image(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct call pull = {0};
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    char hex[IMAGE_HEX_MAX], index[200], found[IMAGE_DIGEST_MAX];
    char other[] = "linux/s390x", another[] = "linux/amd64", own[] = "";
    registry_start(g);
    assert_int_equal(image__hash_bytes(g->index, strlen(g->index), hex), 0);
    (void) snprintf(index, sizeof index, "%s@sha256:%s", g->name, hex);
    l.user = (char[]){"me"};
    l.password = (char[]){"x"};
    q.name = g->name;
    q.login = &l;
    if (call(r, &pull, ORLOP__METHOD__IMAGE_PULL, &q.base, NULL) != 0)
        fail_msg("%s", pull.err.text);
    ask_index(r, g, &l, str_eq(image__arch(), "s390x") ? another : other);
    assert_int_equal(image_resolve(r->store.store, index, found, NULL), -ENOENT);
    ask_index(r, g, &l, own);
    assert_int_equal(image_resolve(r->store.store, index, found, NULL), 0);
    assert_string_equal(found, g->digest);
    buf_fini(&pull.answer);
    registry_end(g);
    mem_free(g);
}

static void on_unread(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) ctx, (void) body, (void) len;
    bus_stream_hold(s);
}

static void test_who_takes_slowly_keeps_no_other_from_an_image(void **state) {
    static const struct bus_stream_ops slow = {.data = on_unread};
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0}, more = {0}, saved = {0};
    struct image_info here;
    struct bus_stream *s;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageSaveRequest save = ORLOP__IMAGE_SAVE_REQUEST__INIT;
    char *name = (char[]){"app"};
    rootfs(&tar, 2 * BUS_WINDOW);
    assert_int_equal(import(r, &q, name, &tar), 0);
    assert_int_equal(image_inspect(r->store.store, name, &here, NULL), 0);
    ref.name = here.digest;
    for (int i = 0; i < AGENT_IMAGES_SENDINGS_MAX; i++)
        assert_int_equal(
            bus_request_pb(r->dialed, ORLOP__METHOD__IMAGE_FETCH, &ref.base, &slow, NULL, &s), 0);
    assert_int_equal(call(r, &more, ORLOP__METHOD__IMAGE_FETCH, &ref.base, NULL), -EBUSY);
    save.names = &name;
    save.n_names = 1;
    assert_int_equal(call(r, &saved, ORLOP__METHOD__IMAGE_SAVE, &save.base, NULL), 0);
    image_info_fini(&here);
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&saved.answer);
}

static void test_import_of_rubbish_fails_while_it_comes(void **state) {
    struct rig *r = rig_of(state);
    struct buf junk;
    struct call q = {0};
    rootfs(&junk, 4 << 20);
    memset(junk.data, 'x', 1024); /* no tar any more */
    assert_int_equal(import(r, &q, (char[]){"x"}, &junk), -EBADMSG);
    assert_true(str_starts(q.err.text, "import: "));
    buf_fini(&junk);
    buf_fini(&q.answer);
}

static void test_import_name_that_is_none_fails_before_the_data(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0};
    rootfs(&tar, 8 << 20);
    assert_int_equal(import(r, &q, (char[]){"Not A Name"}, &tar), -EINVAL);
    buf_fini(&tar);
    buf_fini(&q.answer);
}

/* All bytes came, but no END: an image that looks whole is not taken. */
static void test_import_sender_gone_before_end_leaves_nothing(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {.keep_open = true};
    Orlop__ImageImportRequest m = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    m.name = (char[]){"gone"};
    rootfs(&tar, 100000);
    call_start(r, &q, ORLOP__METHOD__IMAGE_IMPORT, &m.base, &tar);
    bus_cancel(q.s);
    until(r, &q.closed);
    assert_int_equal(q.err.code, -ECANCELED);
    buf_fini(&tar);
    buf_fini(&q.answer);
    /* The next import ends after it: the store is asked when both are over. */
    rootfs(&tar, 1000);
    struct call second = {0};
    assert_int_equal(import(r, &second, (char[]){"here"}, &tar), 0);
    assert_int_equal(images_in(r), 1);
    buf_fini(&tar);
    buf_fini(&second.answer);
}

static void test_imports_beyond_the_limit_are_refused(void **state) {
    struct rig *r = rig_of(state);
    struct call open[AGENT_IMAGES_IMPORTS_MAX] = {0}, more = {0};
    struct buf none = {0};
    Orlop__ImageImportRequest m = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    m.name = (char[]){"n"};
    for (size_t i = 0; i < AGENT_IMAGES_IMPORTS_MAX; i++) {
        open[i].keep_open = true;
        call_start(r, &open[i], ORLOP__METHOD__IMAGE_IMPORT, &m.base, &none);
    }
    assert_int_equal(import(r, &more, (char[]){"n"}, &none), -EBUSY);
    for (size_t i = 0; i < AGENT_IMAGES_IMPORTS_MAX; i++) bus_cancel(open[i].s);
    for (size_t i = 0; i < AGENT_IMAGES_IMPORTS_MAX; i++) until(r, &open[i].closed);
}

static char acme[] = "acme", globex[] = "globex", no_tenant[] = "";

/* For tenants, too: a folder of certificates, an empty one. */
static void admit_registry(const struct rig *r, const char *host) {
    auto_free char *dirs = mem_printf("%s/certs.d", r->store.dir);
    auto_free char *own = mem_printf("%s/%s", dirs, host);
    assert_true(mkdir(dirs, 0700) == 0 || errno == EEXIST);
    assert_int_equal(mkdir(own, 0700), 0);
    assert_int_equal(setenv("ORLOP_CERTS_DIRS", dirs, 1), 0);
}

static void start_pull(struct rig *r, struct call *q, char *name, char *tenant) {
    Orlop__ImagePullRequest m = ORLOP__IMAGE_PULL_REQUEST__INIT;
    m.name = name;
    m.tenant = tenant;
    call_start(r, q, ORLOP__METHOD__IMAGE_PULL, &m.base, NULL);
}

/* A registry that takes connections and never says a word holds up nobody but the tenant who asks it. */
static void test_pulls_of_tenants_are_in_nobodys_way(void **state) {
    struct rig *r = rig_of(state);
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    char name[64], third[] = "third", none[] = "";
    auto_fd int silent = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(silent, (struct sockaddr *) &a, sizeof a), 0);
    assert_int_equal(listen(silent, 64), 0);
    assert_int_equal(getsockname(silent, (struct sockaddr *) &a, &len), 0);
    (void) snprintf(name, sizeof name, "127.0.0.1:%u", ntohs(a.sin_port));
    admit_registry(r, name);
    (void) snprintf(name, sizeof name, "127.0.0.1:%u/app", ntohs(a.sin_port));
    char *const who[] = {acme, acme, globex, globex, third, none, none, none, none};
    struct call going[array_len(who)] = {0}, refused[3] = {0};
    for (size_t i = 0; i < array_len(who); i++) {
        start_pull(r, &going[i], name, who[i]);
        if (i != 1) continue;
        start_pull(r, &refused[0], name, acme);
        until(r, &refused[0].closed);
        assert_int_equal(refused[0].err.code, -EBUSY);
        assert_string_equal(refused[0].err.text,
                            "2 images of tenant acme are pulled on this node already");
    }
    start_pull(r, &refused[1], name, third);
    start_pull(r, &refused[2], name, none);
    until(r, &refused[1].closed);
    assert_string_equal(refused[1].err.text, "5 images are pulled on this node already");
    until(r, &refused[2].closed);
    assert_string_equal(refused[2].err.text, "4 images are pulled on this node already");
    for (size_t i = 0; i < array_len(who); i++) {
        assert_false(going[i].closed);
        bus_cancel(going[i].s);
    }
    for (size_t i = 0; i < array_len(who); i++) until(r, &going[i].closed);
}

/* It is here by a digest alone, as after an import whose name has gone on: no other tenant is told of it. */
static void test_what_a_tenant_pulls_is_not_everybodys(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = mem_zalloc(sizeof *g);
    struct call pull = {0}, hidden = {0}, shared = {0};
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    registry_start(g);
    admit_registry(r, g->server.host);
    l.user = (char[]){"me"};
    l.password = (char[]){"x"};
    q.name = g->name;
    q.login = &l;
    q.tenant = (char[]){"acme"};
    if (call(r, &pull, ORLOP__METHOD__IMAGE_PULL, &q.base, NULL) != 0)
        fail_msg("%s", pull.err.text);
    ref.name = g->digest;
    ref.tenant = q.tenant;
    ref.imported = true; /* as the scheduler asks for a tenant */
    assert_int_equal(call(r, &hidden, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL), -ENOENT);
    assert_int_equal(image_tag(r->store.store, g->digest, "for-all", false, NULL), 0);
    assert_int_equal(call(r, &shared, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL), 0);
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__ImageInfo *m =
        arena_unpack(&a, &orlop__image_info__descriptor, shared.answer.data, shared.answer.len);
    assert_int_equal(m->n_names, 1);
    assert_string_equal(m->names[0], g->digest); /* as it was asked for */
    arena_fini(&a);
    buf_fini(&pull.answer);
    buf_fini(&hidden.answer);
    buf_fini(&shared.answer);
    registry_end(g);
    mem_free(g);
}

/* ---- what a tenant's images may take ---- */

enum { MIB = 1 << 20 };

/* A registry whose image has BYTES of LETTER; PACKED: they come as a few KiB. */
static struct registry *registry_of(const struct rig *r, char letter, size_t bytes, bool packed) {
    struct registry *g = mem_zalloc(sizeof *g);
    auto_free char *data = mem_zalloc(bytes + 1);
    memset(data, letter, bytes);
    archive_image_init(&g->image, &(struct tar_entry){'0', "file", .data = data}, 1);
    if (packed) archive_compress(&g->image.layer, ARCHIVE_FILTER_GZIP);
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
    admit_registry(r, g->server.host);
    return g;
}

static void registries_end(struct registry **v, size_t n) {
    for (size_t i = 0; i < n; i++) {
        registry_end(v[i]);
        mem_free(v[i]);
    }
}

/* To its end, and to that of what it sheds. */
static int pull_for(struct rig *r, char *tenant, char *name, uint64_t bytes, struct err *ret) {
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT;
    Orlop__ImagePullRequest m = ORLOP__IMAGE_PULL_REQUEST__INIT;
    struct call q = {0};
    l.user = (char[]){"me"};
    l.password = (char[]){"x"};
    m.name = name;
    m.login = &l;
    m.tenant = tenant;
    m.image_bytes = bytes;
    (void) call(r, &q, ORLOP__METHOD__IMAGE_PULL, &m.base, NULL);
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    buf_fini(&q.answer);
    *ret = q.err;
    return q.err.code;
}

static bool is_here(struct rig *r, const struct registry *g) {
    char found[IMAGE_DIGEST_MAX];
    return image_resolve(r->store.store, g->digest, found, NULL) == 0;
}

/* Whole MiB that heartbeats say of TENANT, once all is measured. */
static uint64_t told_mib(struct rig *r, const char *tenant) {
    uint64_t serial;
    (void) agent_images_use(r->images, &serial);
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    const Orlop__ImageUse *m = agent_images_use(r->images, &serial);
    assert_int_equal(r->images->refs, 1); /* nothing has changed, so nothing is measured */
    for (size_t i = 0; i < m->n_tenants; i++)
        if (str_eq(m->tenants[i]->tenant, tenant)) return m->tenants[i]->bytes / MIB;
    return UINT64_MAX;
}

static void test_a_tenants_images_stay_within_its_share(void **state) {
    struct rig *r = rig_of(state);
    enum { FIRST, SECOND, THIRD, BOMB, LARGE, OTHERS, SHARE = 5 * MIB };
    struct registry *g[] = {registry_of(r, 'a', 2 * MIB, true),  registry_of(r, 'b', 2 * MIB, true),
                            registry_of(r, 'c', 2 * MIB, true),  registry_of(r, 'd', 4 * MIB, true),
                            registry_of(r, 'e', 6 * MIB, false), registry_of(r, 'f', 10, true)};
    struct err why;
    assert_int_equal(pull_for(r, globex, g[OTHERS]->name, SHARE, &why), 0);
    assert_int_equal(pull_for(r, acme, g[FIRST]->name, SHARE, &why), 0);
    assert_int_equal(told_mib(r, "acme"), 2);
    memcpy(r->used, g[FIRST]->digest, sizeof r->used);
    assert_int_equal(pull_for(r, acme, g[SECOND]->name, SHARE, &why), 0);
    assert_true(is_here(r, g[SECOND]));
    assert_int_equal(told_mib(r, "acme"), 4);
    assert_int_equal(told_mib(r, "globex"), 0);

    /* The oldest that is not in use makes room. */
    assert_int_equal(pull_for(r, acme, g[THIRD]->name, SHARE, &why), 0);
    assert_false(is_here(r, g[SECOND]));
    assert_true(is_here(r, g[FIRST]) && is_here(r, g[THIRD]) && is_here(r, g[OTHERS]));

    assert_int_equal(pull_for(r, acme, g[LARGE]->name, SHARE, &why), -EDQUOT);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0); /* nothing was loaded */
    assert_int_equal(pull_for(r, acme, g[BOMB]->name, SHARE, &why), -EDQUOT);
    assert_non_null(strstr(why.text, "quota of disk of tenant acme: its images may take 5 MiB on a "
                                     "node, packed and unpacked; 2 MiB are taken by those in use"));
    assert_int_equal(test_store_count(&r->store, "tmp/parts"), 2);

    /* What the last pull has left goes with the next one. */
    assert_int_equal(pull_for(r, acme, g[SECOND]->name, SHARE, &why), 0);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0);
    assert_int_equal(pull_for(r, no_tenant, g[BOMB]->name, 0, &why), 0);
    registries_end(g, array_len(g));
}

static void test_what_comes_from_another_machine_counts_for_the_tenant(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0};
    struct strv none = {0}, excess = {0};
    char digest[IMAGE_DIGEST_MAX];
    struct err why = {0};
    rootfs(&tar, 2 * MIB);
    if (import(r, &q, (char[]){"app"}, &tar) != 0) fail_msg("%s", q.err.text);
    assert_int_equal(image_resolve(r->store.store, "app", digest, NULL), 0);
    r->share_bytes = 3 * MIB;
    assert_false(wait_for_image(r, digest, &why));
    assert_int_equal(why.code, -EDQUOT);
    r->share_bytes = 5 * MIB;
    if (!wait_for_image(r, digest, &why)) fail_msg("%s", why.text);
    assert_int_equal(
        image_share_excess(r->lacking.store, &(struct image_share){"acme@", MIB, &none}, &excess),
        0);
    assert_true(strv_has(&excess, digest));
    strv_fini(&excess);
    buf_fini(&tar);
    buf_fini(&q.answer);
}

/* The loop does not run meanwhile: all that begin are under way together. */
static bool begins_to_fetch(struct rig *r, const char *app, int number) {
    char digest[IMAGE_DIGEST_MAX];
    struct err why = {0};
    (void) snprintf(digest, sizeof digest, "sha256:%064d", number);
    const struct agent_images_wanted w = {
        .digest = digest, .app = app, .name = "app", .machines = true};
    assert_true(agent_images_want(r->fetching, r->dialed, &w, &why));
    return strstr(why.text, "on its way") != NULL;
}

static void test_what_tenants_fetch_is_in_nobodys_way(void **state) {
    struct rig *r = rig_of(state);
    int n = 0;
    for (int i = 0; i < 3; i++) assert_int_equal(begins_to_fetch(r, "acme@a", n++), i < 2);
    for (int i = 0; i < 3; i++) assert_int_equal(begins_to_fetch(r, "globex@a", n++), i < 2);
    for (int i = 0; i < 2; i++) assert_int_equal(begins_to_fetch(r, "third@a", n++), i < 1);
    for (int i = 0; i < 5; i++) assert_int_equal(begins_to_fetch(r, "shop", n++), i < 4);
    while (r->fetching->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
}

/* ---- what takes as long as a tenant likes does not have the store's lock ---- */

static bool is_read(const struct image_store *s) {
    auto_free char *pattern = mem_printf("%s/tmp/*/index.json", s->path);
    glob_t found;
    int r = glob(pattern, 0, NULL, &found);
    globfree(&found);
    return r == 0;
}

static void on_moment(uv_timer_t *t) {
    ++*(int *) t->data;
}

/* Without the lock a removal may take a layer that was there: then it comes again. */
static void test_what_is_fetched_is_unpacked_beside_others(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->lacking.store;
    struct buf tar;
    struct call q = {0};
    struct image_info image;
    struct err why = {0};
    int ms = 0;
    uv_timer_t moments = {.data = &ms};
    rootfs(&tar, 100);
    assert_int_equal(import(r, &q, (char[]){"app"}, &tar), 0);
    assert_int_equal(image_inspect(r->store.store, "app", &image, NULL), 0);
    const char *layer = image.layers.v[0] + strlen("sha256:");
    assert_int_equal(mkdirat(s->layers, layer, 0755), 0);
    pthread_mutex_lock(&s->ingest);
    assert_true(want(r, r->dialed, image.digest, &why));
    uv_timer_init(&r->loop, &moments);
    uv_timer_start(&moments, on_moment, 1, 1);
    while (!is_read(s) && ms < DEADLINE_MS) uv_run(&r->loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &moments, NULL);
    int removed = unlinkat(s->layers, layer, AT_REMOVEDIR);
    pthread_mutex_unlock(&s->ingest);
    uv_run(&r->loop, UV_RUN_NOWAIT);
    assert_true(wait_for_image(r, image.digest, &why));
    assert_true(ms < DEADLINE_MS && removed == 0);
    assert_int_equal(test_store_count(&r->lacking, "layers"), 1);
    image_info_fini(&image);
    buf_fini(&tar);
    buf_fini(&q.answer);
}

static struct {
    struct image_store *_Atomic store; /* NULL: nobody looks */
    int free, taken;                   /* its lock, when a file was deleted or made durable */
} lock_seen;

static void see_lock(void) {
    struct image_store *s = lock_seen.store;
    if (!s) return;
    bool is_free = pthread_mutex_trylock(&s->ingest) == 0;
    if (is_free) pthread_mutex_unlock(&s->ingest);
    ++*(is_free ? &lock_seen.free : &lock_seen.taken);
}

int unlinkat(int dir, const char *name, int flags) {
    if (str_eq(name, "file")) see_lock();
    return (int) syscall(SYS_unlinkat, dir, name, flags);
}

int fdatasync(int fd) {
    struct stat st;
    if (fstat(fd, &st) == 0 && (st.st_mode & 0777) == 0444) see_lock(); /* a disk */
    return (int) syscall(SYS_fdatasync, fd);
}

static void test_disks_are_made_and_layers_deleted_beside_others(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    struct image_removed removed = {0};
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    lock_seen.store = r->store.store;
    auto_fd int disk = image_disk(r->store.store, g->digest, r->store.store->layers, &why);
    int made = lock_seen.free;
    int gone = image_remove(r->store.store, g->digest, NULL, false, &removed, &why);
    lock_seen.store = NULL;
    registries_end(&g, 1);
    image_removed_fini(&removed);
    assert_true(disk >= 0 && gone == 0);
    assert_true(made > 0 && lock_seen.free > made);
    assert_int_equal(lock_seen.taken, 0);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0);
}

/* The files of its root stand for those of a layer with a sparse file, which weighs nothing. */
static void test_a_tenants_image_is_no_larger_as_a_disk(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    auto_free char *files = mem_printf("%s/files", r->store.dir);
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    assert_int_equal(mkdir(files, 0700), 0);
    auto_fd int root = open(files, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int holes = openat(root, "holes", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(holes, 80 * MIB), 0);
    assert_int_equal(image_disk(r->store.store, g->digest, root, &why), -EFBIG);
    assert_non_null(strstr(why.text, "must not take more than 64 MiB as a disk"));
    assert_int_equal(ftruncate(holes, MIB), 0);
    why = (struct err){0};
    auto_fd int disk = image_disk(r->store.store, g->digest, root, &why);
    if (disk < 0) fail_msg("%s", why.text);
    registries_end(&g, 1);
}

/* Each would be an entry of the store's index, which all share. */
static void test_a_tenants_index_gets_no_entry(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    auto_free char *name = mem_printf("%s:all", g->name);
    struct err why;
    assert_int_equal(pull_for(r, acme, name, 0, &why), 0);
    assert_int_equal(r->store.store->index.n, 1);
    assert_null(r->store.store->index.v[0].name);
    registries_end(&g, 1);
}

/* From now on G has its layer twice: as what it was said to be, and as what it is, which is the layer of OWN. */
static void twice(const struct rig *r, struct registry *g, const struct registry *own) {
    struct archive_image *im = &g->image;
    char layer[256];
    server_stop(&g->server);
    server_free(&g->server);
    buf_reset(&im->config);
    buf_reset(&im->manifest);
    buf_printf(&im->config,
               "{\"architecture\":\"%s\",\"os\":\"linux\",\"rootfs\":{\"type\":\"layers\",\"diff_"
               "ids\":[\"sha256:%s\",\"sha256:%s\"]}}",
               image__arch(), im->diff_hex, own->image.diff_hex);
    assert_int_equal(image__hash_bytes(im->config.data, im->config.len, im->config_hex), 0);
    (void) snprintf(layer, sizeof layer,
                    "{\"mediaType\":\"%s\",\"digest\":\"sha256:%s\",\"size\":%zu}",
                    IMAGE_TYPE_LAYER, im->layer_hex, im->layer.len);
    buf_printf(&im->manifest,
               "{\"schemaVersion\":2,\"config\":{\"mediaType\":\"%s\",\"digest\":\"sha256:%s\","
               "\"size\":%zu},\"layers\":[%s,%s]}",
               IMAGE_TYPE_CONFIG, im->config_hex, im->config.len, layer, layer);
    registry_serve(g);
    admit_registry(r, g->server.host);
}

/* Its own manifest names a layer that another one's login has brought: by its blob, or by what that unpacks to. */
static void test_a_tenant_gets_no_layer_by_its_id(void **state) {
    struct rig *r = rig_of(state);
    enum { PRIVATE, OWN, BY_BLOB, BY_DIFF };
    struct registry *g[] = {registry_of(r, 'p', 10, false), registry_of(r, 'o', 10, false),
                            mem_zalloc(sizeof **g), mem_zalloc(sizeof **g)};
    struct err why;
    archive_image_init(&g[BY_BLOB]->image, &(struct tar_entry){'0', "file", .data = "pppppppppp"},
                       1);
    archive_image_init(&g[BY_DIFF]->image, &(struct tar_entry){'0', "file", .data = "oooooooooo"},
                       1);
    memcpy(g[BY_DIFF]->image.diff_hex, g[PRIVATE]->image.diff_hex, IMAGE_HEX_MAX);
    for (int i = BY_BLOB; i <= BY_DIFF; i++) {
        buf_puts(&g[i]->image.config, " "); /* another image than PRIVATE */
        archive_image_describe(&g[i]->image, NULL);
        registry_serve(g[i]);
        admit_registry(r, g[i]->server.host);
    }
    g[BY_BLOB]->script[3].head = "404 No\r\n";
    assert_int_equal(pull_for(r, globex, g[PRIVATE]->name, 0, &why), 0);
    assert_int_equal(pull_for(r, acme, g[OWN]->name, 0, &why), 0);
    assert_int_equal(pull_for(r, acme, g[BY_BLOB]->name, 0, &why), -ENOENT);
    assert_int_equal(pull_for(r, acme, g[BY_DIFF]->name, 0, &why), -EBADMSG);
    assert_int_equal(pull_for(r, globex, g[BY_BLOB]->name, 0, &why), 0); /* it has had that layer */
    twice(r, g[BY_DIFF], g[OWN]);
    assert_int_equal(pull_for(r, acme, g[BY_DIFF]->name, 0, &why), -EBADMSG);
    assert_non_null(strstr(why.text, "is said to be two things"));
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    registries_end(g, array_len(g));
}

static void test_who_may_only_look_sees_no_values_in_a_config(void **state) {
    struct rig *r = rig_of(state);
    auto_free char *blank = blank_image_config(
        "{\"config\":{\"Env\":[\"KEY=hidden\"],\"Entrypoint\":[\"db\",\"hidden\"],"
        "\"Cmd\":[\"hidden\"],\"Healthcheck\":{\"Test\":[\"CMD\",\"hidden\"]},\"User\":\"ada\"},"
        "\"container_config\":{\"Cmd\":[\"hidden\"]},\"history\":[{\"created_by\":\"hidden\"}]}");
    assert_string_equal(
        blank, "{\"config\":{\"Env\":[\"KEY=\"],\"Entrypoint\":[\"db\",\"\"],\"Cmd\":[\"\"],"
               "\"Healthcheck\":{\"Test\":[\"CMD\",\"\"]},\"User\":\"ada\"},\"history\":[{}]}");
    struct archive_image im;
    struct buf tar;
    struct call q = {0}, whole = {0}, looked = {0};
    Orlop__ImageRef m = ORLOP__IMAGE_REF__INIT;
    archive_image_init(&im, &(struct tar_entry){.type = '0', .name = "a", .mode = 0644}, 1);
    archive_image_describe(&im, NULL);
    buf_init(&tar, 1 << 20);
    archive_image_tar(&im, &tar);
    m.name = (char[]){"a"};
    assert_int_equal(import(r, &q, m.name, &tar), 0);
    assert_int_equal(call(r, &whole, ORLOP__METHOD__IMAGE_INSPECT, &m.base, NULL), 0);
    m.without_values = true;
    assert_int_equal(call(r, &looked, ORLOP__METHOD__IMAGE_INSPECT, &m.base, NULL), 0);
    assert_true(looked.answer.len < whole.answer.len);
    assert_non_null(memmem(looked.answer.data, looked.answer.len, "=\"]", 3));
    archive_image_fini(&im);
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&whole.answer);
    buf_fini(&looked.answer);
}

static void test_remove_respects_use(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call q = {0}, busy = {0}, ok = {0}, gone = {0};
    struct arena a;
    rootfs(&tar, 1000);
    assert_int_equal(import(r, &q, (char[]){"a"}, &tar), 0);
    arena_init(&a, 1 << 20);
    const Orlop__ImageInfo *info =
        arena_unpack(&a, &orlop__image_info__descriptor, q.answer.data, q.answer.len);
    memcpy(r->used, info->digest, strlen(info->digest) + 1);
    assert_int_equal(ref_call(r, &busy, ORLOP__METHOD__IMAGE_REMOVE, (char[]){"a"}, false), -EBUSY);
    *r->used = 0;
    assert_int_equal(ref_call(r, &ok, ORLOP__METHOD__IMAGE_REMOVE, (char[]){"a"}, false), 0);
    const Orlop__ImageRemoveAnswer *out =
        arena_unpack(&a, &orlop__image_remove_answer__descriptor, ok.answer.data, ok.answer.len);
    assert_int_equal(out->n_untagged, 1);
    assert_int_equal(out->n_deleted, 1);
    assert_true(out->freed_bytes > 0);
    assert_int_equal(ref_call(r, &gone, ORLOP__METHOD__IMAGE_RESOLVE, (char[]){"a"}, false),
                     -ENOENT);
    arena_fini(&a);
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&ok.answer);
}

static void test_malformed_and_foreign_requests_are_refused(void **state) {
    struct rig *r = rig_of(state);
    struct call bad = {0}, foreign = {0};
    buf_init(&bad.answer, 1024);
    assert_int_equal(bus_request(r->dialed, ORLOP__METHOD__IMAGE_INSPECT, "\xff\xff", 2, &call_ops,
                                 &bad, &bad.s),
                     0);
    until(r, &bad.closed);
    assert_int_equal(bad.err.code, -EBADMSG);
    assert_int_equal(ref_call(r, &foreign, ORLOP__METHOD__LOGS, (char[]){"a"}, false), -ENOSYS);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_import_large_then_list_inspect_resolve),
        T(test_image_is_fetched_from_who_has_it),
        T(test_image_goes_from_node_to_node),
        T(test_image_that_nobody_has_is_not_waited_for),
        T(test_image_comes_from_its_registry),
        T(test_nobody_gets_the_answer_to_anothers_login),
        T(test_image_for_a_task_takes_no_name_from_another),
        T(test_pull_mends_a_damaged_image),
        T(test_resolve_and_pull_ask_the_registry),
        T(test_an_index_means_no_other_machines_image),
        T(test_who_takes_slowly_keeps_no_other_from_an_image),
        T(test_import_of_rubbish_fails_while_it_comes),
        T(test_import_name_that_is_none_fails_before_the_data),
        T(test_import_sender_gone_before_end_leaves_nothing),
        T(test_imports_beyond_the_limit_are_refused),
        T(test_pulls_of_tenants_are_in_nobodys_way),
        T(test_what_a_tenant_pulls_is_not_everybodys),
        T(test_a_tenants_images_stay_within_its_share),
        T(test_what_comes_from_another_machine_counts_for_the_tenant),
        T(test_a_tenants_image_is_no_larger_as_a_disk),
        T(test_what_tenants_fetch_is_in_nobodys_way),
        T(test_what_is_fetched_is_unpacked_beside_others),
        T(test_disks_are_made_and_layers_deleted_beside_others),
        T(test_a_tenants_index_gets_no_entry),
        T(test_a_tenant_gets_no_layer_by_its_id),
        T(test_who_may_only_look_sees_no_values_in_a_config),
        T(test_remove_respects_use),
        T(test_malformed_and_foreign_requests_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
