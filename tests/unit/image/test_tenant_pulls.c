// SPDX-License-Identifier: Apache-2.0
/* What takes as long as a tenant likes holds up nobody: it has neither the others' places nor the store's lock. */
#include <sys/wait.h>

#include "tenant_rig.h"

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
    struct call going[array_len(who)] = {0}, refused[2] = {0}, waiting = {0};
    for (size_t i = 0; i < array_len(who); i++) {
        start_pull(r, &going[i], name, who[i]);
        if (i != 1) continue;
        start_pull(r, &refused[0], name, acme);
        until(r, &refused[0].closed);
        assert_int_equal(refused[0].err.code, -EBUSY);
        assert_string_equal(refused[0].err.text,
                            "this node is already pulling 2 images for tenant acme");
    }
    start_pull(r, &refused[1], name, third);
    start_pull(r, &waiting, name, none);
    until(r, &refused[1].closed);
    assert_string_equal(refused[1].err.text, "this node is already pulling 5 images");
    while (!waiting.answer.len && !waiting.closed) uv_run(&r->loop, UV_RUN_ONCE);
    assert_false(waiting.closed);
    bus_cancel(waiting.s);
    until(r, &waiting.closed);
    buf_fini(&waiting.answer);
    for (size_t i = 0; i < array_len(who); i++) {
        assert_false(going[i].closed);
        bus_cancel(going[i].s);
    }
    for (size_t i = 0; i < array_len(who); i++) until(r, &going[i].closed);
}

/* That list is as long as tenants like, and is made on the loop. */
static void test_a_tenants_question_lists_no_images_in_use(void **state) {
    struct rig *r = rig_of(state);
    struct buf tar;
    struct call imported = {0}, found = {0};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    ref.name = (char[]){"app"};
    ref.tenant = acme;
    rootfs(&tar, 10);
    assert_int_equal(import(r, &imported, ref.name, &tar), 0);
    r->use_asked = 0;
    assert_int_equal(call(r, &found, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base, NULL), 0);
    buf_fini(&tar);
    buf_fini(&imported.answer);
    buf_fini(&found.answer);
    assert_int_equal(r->use_asked, 0);
}

/* The loop does not run meanwhile: all that begin are under way together. */
static bool begins_to_fetch(struct rig *r, const char *app, int number) {
    char digest[IMAGE_DIGEST_MAX];
    struct err why = {0};
    (void) snprintf(digest, sizeof digest, "sha256:%064d", number);
    const struct agent_images_wanted w = {
        .digest = digest, .app = app, .name = "app", .machines = true};
    assert_true(agent_images_start_or_poll_fetch(r->fetching, r->dialed, &w, &why));
    return strstr(why.text, "fetching the image") != NULL;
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
    int beside_child;                  /* ... and a process of ours was there */
} lock_seen;

static void see_lock(void) {
    struct image_store *s = lock_seen.store;
    siginfo_t child;
    if (!s) return;
    lock_seen.beside_child += waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0;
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
    auto_fd int disk =
        image_open_vm_root_disk(r->store.store, g->digest, r->store.store->layers, NULL, &why);
    int made = lock_seen.free;
    int gone = image_remove(r->store.store, g->digest, NULL, image_takes(r->store.store), false,
                            &removed, &why);
    lock_seen.store = NULL;
    registries_end(&g, 1);
    image_removed_fini(&removed);
    assert_true(disk >= 0 && gone == 0);
    assert_true(made > 0 && lock_seen.free > made);
    assert_int_equal(lock_seen.taken, 0);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0);
}

/* Its parts are free for the next pull before its stage is removed, which takes as long as that has files. */
static void test_a_fetcher_does_not_outlive_its_parts(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 2 * MIB, true);
    struct err why;
    lock_seen.free = lock_seen.beside_child = 0;
    lock_seen.store = r->store.store;
    int code = pull_for(r, acme, g->name, MIB, &why);
    lock_seen.store = NULL;
    registries_end(&g, 1);
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    assert_true(code == -EDQUOT && lock_seen.free > 0);
    assert_int_equal(lock_seen.beside_child, 0);
}

static struct registry *packed_with_label(const struct rig *r, size_t bytes, const char *labels) {
    struct registry *g = mem_zalloc(sizeof *g);
    auto_free char *data = mem_printf("%*s", (int) bytes, "");
    archive_image_init(&g->image, &(struct tar_entry){'0', "file", .data = data}, 1);
    archive_compress(&g->image.layer, ARCHIVE_FILTER_GZIP);
    g->image.labels = labels;
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
    admit_registry(r, g->server.host);
    return g;
}

static void test_a_layer_that_others_have_brought_must_fit(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[] = {packed_with_label(r, 4 * MIB, NULL),
                            packed_with_label(r, 4 * MIB, "\"a\":\"b\"")};
    struct err why;
    assert_int_equal(pull_for(r, acme, g[1]->name, MIB / 4, &why), -EDQUOT);
    assert_int_equal(pull_for(r, globex, g[0]->name, 8 * MIB, &why), 0);
    int pulled = pull_for(r, acme, g[1]->name, MIB / 4, &why);
    int with_room = pull_for(r, acme, g[1]->name, 8 * MIB, &why);
    registries_end(g, array_len(g));
    (void) fd_remove_tree(r->store.store->tmp, "parts");
    assert_int_equal(pulled, -EDQUOT);
    assert_int_equal(with_room, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_pulls_of_tenants_are_in_nobodys_way),
        T(test_a_tenants_question_lists_no_images_in_use),
        T(test_what_tenants_fetch_is_in_nobodys_way),
        T(test_what_is_fetched_is_unpacked_beside_others),
        T(test_disks_are_made_and_layers_deleted_beside_others),
        T(test_a_fetcher_does_not_outlive_its_parts),
        T(test_a_layer_that_others_have_brought_must_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
