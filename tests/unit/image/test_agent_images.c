// SPDX-License-Identifier: Apache-2.0
/* The IMAGE_* requests over a real connection: import with a slow thread, a sender that goes away,
 * and the simple ones. */
#include "agent/images/incoming.h"
#include "images_rig.h"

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
    agent_images_enable_peers(a, &self);
}

/* Gives both nodes an identity and the holder an image, whose digest is then in r->used. */
static void prepare_peers(struct rig *r) {
    struct authority ca;
    struct buf tar;
    struct call q = {0};
    struct image_info here;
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
    image_info_fini(&here);
    buf_fini(&tar);
    buf_fini(&q.answer);
    identity_free(holder);
    identity_free(taker);
    authority_fini(&ca);
}

/* The first node is lost in the middle; the other one goes on from there. */
static void test_image_goes_from_node_to_node(void **state) {
    struct rig *r = rig_of(state);
    struct err why = {0};
    prepare_peers(r);
    if (!wait_for_image(r, r->used, &why)) fail_msg("%s", why.text);
    assert_int_equal(r->play.questions, 2); /* not begun anew */
    assert_string_equal(r->play.not_from, "holder");
}

static void import_with_labels(struct image_store *store, const char *labels,
                               char ret[static IMAGE_DIGEST_MAX]) {
    static char text[20000];
    struct archive_image im;
    struct image_info info;
    struct buf tar;
    unsigned seed = 1;
    for (size_t i = 0; i < sizeof text - 1; i++) text[i] = (char) ('a' + rand_r(&seed) % 26);
    buf_init(&tar, 1 << 20);
    archive_image_init(&im, &(struct tar_entry){.type = '0', .name = "f", .data = text}, 1);
    im.labels = labels;
    archive_image_describe(&im, "example.org/app:1");
    archive_image_tar(&im, &tar);

    auto_fd int fd = archive_fd(&tar);
    assert_int_equal(image_import(store, fd, "", &info, NULL), 0);
    memcpy(ret, info.digest, sizeof info.digest);
    image_info_fini(&info);
    buf_fini(&tar);
    archive_image_fini(&im);
}

static void test_a_transfer_resumes_behind_an_omitted_layer(void **state) {
    struct rig *r = rig_of(state);
    char older[IMAGE_DIGEST_MAX];
    struct err why = {0};
    prepare_peers(r);
    import_with_labels(r->lacking.store, "\"v\":\"1\"", older);
    import_with_labels(r->store.store, "\"v\":\"2\"", r->used);

    r->play.omits_layer = true;
    if (!wait_for_image(r, r->used, &why)) fail_msg("%s", why.text);
    assert_int_equal(r->play.questions, 2); /* it did not start again */
}

/* The download has no spool file, so the receiver can only get the stored image. */
static void test_a_receiver_that_needs_an_omitted_layer_waits_for_the_download(void **state) {
    struct rig *r = rig_of(state);
    struct call fetch = {0}, later = {0};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    import_with_labels(r->store.store, NULL, r->used);
    struct arrival *download = incoming_new(&r->images->arrivals, r->used);
    download->is_planned = true;
    assert_int_equal(omissions_add(&download->omitted, 2048, 512), 0);

    ref.name = r->used;
    call_start(r, &fetch, ORLOP__METHOD__IMAGE_FETCH, &ref.base, NULL);
    assert_int_equal(ref_call(r, &later, ORLOP__METHOD__IMAGE_RESOLVE, r->used, false), 0);
    assert_false(fetch.closed);

    incoming_end_download(download);
    until(r, &fetch.closed);
    assert_int_equal(fetch.err.code, 0);
    assert_true(fetch.answer.len > 2048);
    buf_fini(&fetch.answer);
    buf_fini(&later.answer);
}

/* The teardown closes the bus, and checks that the fetch ends and releases its references. */
static void test_shutdown_during_a_transfer(void **state) {
    struct rig *r = rig_of(state);
    struct err why = {0};
    prepare_peers(r);
    r->play.stalls = true;
    assert_true(want(r, r->dialed, r->used, &why));
    until(r, &r->play.sent_part);
}

static void on_connection_pending(uv_poll_t *h, int status, int events) {
    (void) status;
    (void) events;
    *(bool *) h->data = true;
    uv_close((uv_handle_t *) h, NULL);
}

/* The same before the transfer has a stream: the source node never answers the TLS handshake. */
static void test_shutdown_while_connecting_to_the_source(void **state) {
    struct rig *r = rig_of(state);
    struct err why = {0};
    struct sockaddr_in a = {0};
    socklen_t len = sizeof a;
    bool connected = false;
    uv_poll_t poll = {.data = &connected};
    prepare_peers(r);
    assert_true(want(r, r->dialed, r->used, &why));
    assert_int_equal(listen(r->deaf, 1), 0);
    assert_int_equal(getsockname(r->deaf, (struct sockaddr *) &a, &len), 0);
    r->play.silent_port = ntohs(a.sin_port);
    assert_int_equal(uv_poll_init(&r->loop, &poll, r->deaf), 0);
    assert_int_equal(uv_poll_start(&poll, UV_READABLE, on_connection_pending), 0);
    until(r, &connected);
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

static void test_failure_that_nobody_asks_for_is_forgotten(void **state) {
    struct rig *r = rig_of(state);
    struct err why = {0};
    char digest[IMAGE_DIGEST_MAX];
    for (int i = 1; i <= 4; i++) {
        if (i == 3) r->fetching->failure_ms = 0;
        (void) snprintf(digest, sizeof digest, "sha256:%064d", i);
        assert_true(want(r, r->dialed, digest, &why));
        assert_true(want(r, r->dialed, digest, &why)); /* what is under way stays */
        while (r->fetching->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
        assert_int_equal(map_len(&r->fetching->fetches), i == 2 ? 2 : 1);
    }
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
    return agent_images_start_or_poll_fetch(r->fetching, NULL, &w, why);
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
    assert_non_null(strstr(why.text, "rejected the credentials"));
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
    const char *name = (char[]){"app"};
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

static void test_imports_beyond_the_limit_wait(void **state) {
    enum { CALLS = AGENT_IMAGES_IMPORTS_MAX + AGENT_IMAGES_WAITING_MAX };
    struct rig *r = rig_of(state);
    auto_free struct call *open = mem_array(CALLS, sizeof *open);
    struct call *last = &open[CALLS - 1], more = {0};
    struct buf none = {0}, tar;
    Orlop__ImageImportRequest m = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    m.name = (char[]){"n"};
    rootfs(&tar, 3 << 20);
    for (struct call *c = open; c < last; c++) {
        c->keep_open = true;
        call_start(r, c, ORLOP__METHOD__IMAGE_IMPORT, &m.base, &none);
    }
    call_start(r, last, ORLOP__METHOD__IMAGE_IMPORT, &m.base, &tar);
    assert_int_equal(import(r, &more, (char[]){"n"}, &none), -EBUSY);
    assert_false(last->closed);

    for (struct call *c = open; c < last; c++) bus_cancel(c->s);
    for (struct call *c = open; c <= last; c++) until(r, &c->closed);
    assert_int_equal(last->err.code, 0);
    buf_fini(&last->answer);
    buf_fini(&tar);
}

static void test_who_may_only_look_sees_no_values_in_a_config(void **state) {
    struct rig *r = rig_of(state);
    auto_free char *blank = redact_image_config(
        "{\"config\":{\"Env\":[\"KEY=hidden\"],\"Entrypoint\":[\"db\",\"hidden\"],"
        "\"Cmd\":[\"hidden\"],\"Healthcheck\":{\"Test\":[\"CMD\",\"hidden\"]},\"User\":\"ada\"},"
        "\"moby.buildkit.buildinfo.v1\":\"hidden\","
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

static bool is_any_blob_used(struct rig *r, bool forget) {
    auto_free char *pattern = mem_printf("%s/blobs/sha256/*", r->store.store->path);
    const struct timespec never[2] = {{0}};
    bool used = false;
    struct stat st;
    glob_t all;
    assert_int_equal(glob(pattern, 0, NULL, &all), 0);
    for (size_t i = 0; i < all.gl_pathc; i++) {
        if (forget) assert_int_equal(utimensat(AT_FDCWD, all.gl_pathv[i], never, 0), 0);
        used |= stat(all.gl_pathv[i], &st) == 0 && st.st_mtime;
    }
    globfree(&all);
    return used;
}

/* They take as long as we have the store's lock; a name that is none is refused without it. */
static void test_who_only_looks_holds_up_no_change(void **state) {
    static const uint32_t methods[] = {ORLOP__METHOD__IMAGE_USAGE, ORLOP__METHOD__IMAGE_LIST,
                                       ORLOP__METHOD__IMAGE_INSPECT, ORLOP__METHOD__IMAGE_RESOLVE};
    struct rig *r = rig_of(state);
    struct call q = {0}, change = {0}, looks[2 * array_len(methods)] = {{0}};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageTagRequest tag = ORLOP__IMAGE_TAG_REQUEST__INIT;
    char app[] = "app", other[] = "other", acme[] = "acme", none[] = "";
    struct buf tar;
    rootfs(&tar, 10);
    assert_int_equal(import(r, &q, (char[]){"app"}, &tar), 0);
    assert_false(is_any_blob_used(r, true));
    pthread_mutex_lock(&r->store.store->mutex);
    for (size_t i = 0; i < array_len(looks); i++) {
        ref.name = i + 1 < array_len(looks) ? other : app;
        ref.tenant = methods[i / 2] == ORLOP__METHOD__IMAGE_RESOLVE ? acme : none;
        call_start(r, &looks[i], methods[i / 2], &ref.base, NULL);
    }
    bus_cancel(looks[array_len(looks) - 1].s); /* it would mark the image as used */
    call_start(r, &change, ORLOP__METHOD__IMAGE_TAG, &tag.base, NULL);
    bool answered = comes_true(r, &change.closed);
    pthread_mutex_unlock(&r->store.store->mutex);
    assert_true(answered);
    assert_int_equal(change.err.code, -EINVAL);
    for (size_t i = 0; i < array_len(looks); i++) {
        until(r, &looks[i].closed);
        buf_fini(&looks[i].answer);
    }
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    assert_false(is_any_blob_used(r, false));
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&change.answer);
}

static void test_a_filtered_prune_spares_what_it_does_not_name(void **state) {
    struct rig *r = rig_of(state);
    Orlop__ImagePruneRequest prune = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    struct call q = {0}, spares = {0}, removes = {0};
    struct image_info info;
    struct buf tar;
    char digest[IMAGE_DIGEST_MAX];
    const char *only[] = {digest};
    rootfs(&tar, 1024);
    if (import(r, &q, (char[]){"app"}, &tar) != 0) fail_msg("%s", q.err.text);
    prune.all = prune.filtered = true;
    assert_int_equal(call(r, &spares, ORLOP__METHOD__IMAGE_PRUNE, &prune.base, NULL), 0);
    assert_int_equal(image_resolve(r->store.store, "app", digest, NULL), 0);
    prune.only = only;
    prune.n_only = 1;
    assert_int_equal(call(r, &removes, ORLOP__METHOD__IMAGE_PRUNE, &prune.base, NULL), 0);
    assert_int_equal(image_inspect(r->store.store, "app", &info, NULL), -ENOENT);
    buf_fini(&tar);
    buf_fini(&q.answer);
    buf_fini(&spares.answer);
    buf_fini(&removes.answer);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_import_large_then_list_inspect_resolve),
        T(test_image_is_fetched_from_who_has_it),
        T(test_image_goes_from_node_to_node),
        T(test_a_transfer_resumes_behind_an_omitted_layer),
        T(test_a_receiver_that_needs_an_omitted_layer_waits_for_the_download),
        T(test_shutdown_during_a_transfer),
        T(test_shutdown_while_connecting_to_the_source),
        T(test_image_that_nobody_has_is_not_waited_for),
        T(test_failure_that_nobody_asks_for_is_forgotten),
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
        T(test_imports_beyond_the_limit_wait),
        T(test_who_may_only_look_sees_no_values_in_a_config),
        T(test_who_only_looks_holds_up_no_change),
        T(test_remove_respects_use),
        T(test_a_filtered_prune_spares_what_it_does_not_name),
        T(test_malformed_and_foreign_requests_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
