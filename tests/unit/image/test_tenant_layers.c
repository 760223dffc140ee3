// SPDX-License-Identifier: Apache-2.0
/* What one has pulled is not another's, by no name and no id.
 * Seen to fail without layer.c's comparison with the diff id (I4). */
#include "runtime/image/pull.h"
#include "tenant_rig.h"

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
    auto_free char *as_if_missing = mem_printf("no image \"%s\" on this node", g->digest);
    assert_string_equal(hidden.err.text, as_if_missing);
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
    assert_non_null(strstr(why.text, "has conflicting descriptors"));
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    registries_end(g, array_len(g));
}

static int fetch_within(const struct rig *r, const struct archive_image *im, uint64_t quota) {
    const struct strv none = {0};
    const struct image_arrival a = {.share = {"acme@", quota, &none}};
    auto_free char *digest = mem_printf("sha256:%s", im->manifest_hex);
    struct image_info info = {0};
    struct buf tar;
    struct err why = {0};
    buf_init(&tar, MIB);
    archive_image_tar(im, &tar);
    auto_fd int fd = archive_fd(&tar);
    int code = image_import_digest(r->store.store, fd, digest, &a, &info, &why);
    image_info_fini(&info);
    buf_fini(&tar);
    return code;
}

/* As from a node that was taken over. */
static int fetch_for_acme(const struct rig *r, const struct archive_image *im) {
    return fetch_within(r, im, UINT64_MAX);
}

static void test_no_node_gives_a_tenant_a_layer_by_its_id(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'p', 10, false);
    struct archive_image by_blob, by_diff;
    struct err why;
    assert_int_equal(pull_for(r, globex, g->name, 0, &why), 0);
    archive_image_init(&by_diff, &(struct tar_entry){'0', "file", .data = "o"}, 1);
    memcpy(by_diff.diff_hex, g->image.diff_hex, IMAGE_HEX_MAX);
    archive_image_describe(&by_diff, NULL);
    archive_image_init(&by_blob, &(struct tar_entry){'0', "file", .data = "pppppppppp"}, 1);
    by_blob.labels = "";
    archive_image_describe(&by_blob, NULL);
    int diff = fetch_for_acme(r, &by_diff);
    by_blob.layer.data[0] ^= 1;
    int blob = fetch_for_acme(r, &by_blob);
    by_blob.layer.data[0] ^= 1;
    assert_int_equal(blob, -EBADMSG);
    assert_int_equal(diff, -EBADMSG);
    assert_int_equal(fetch_for_acme(r, &by_blob), 0); /* who has the layer may give it */
    archive_image_fini(&by_blob);
    archive_image_fini(&by_diff);
    registries_end(&g, 1);
}

static int import_image(struct rig *r, const struct archive_image *im) {
    struct call q = {0};
    struct buf tar;
    buf_init(&tar, MIB);
    archive_image_tar(im, &tar);
    int code = import(r, &q, (char[]){"app"}, &tar);
    buf_fini(&tar);
    buf_fini(&q.answer);
    return code;
}

static void test_a_transfer_is_charged_for_layers_that_the_node_has(void **state) {
    enum { FILE_BYTES = 200 << 10 };
    static char data[FILE_BYTES + 1];
    struct rig *r = rig_of(state);
    struct archive_image im;
    memset(data, 'x', FILE_BYTES);
    archive_image_init(&im, &(struct tar_entry){'0', "file", .data = data}, 1);
    archive_image_describe(&im, NULL);
    assert_int_equal(import_image(r, &im), 0);
    im.labels = ""; /* another image with the same layer */
    buf_reset(&im.config);
    buf_reset(&im.manifest);
    buf_reset(&im.index);
    archive_image_describe(&im, NULL);
    assert_int_equal(fetch_within(r, &im, FILE_BYTES * 3 / 2), -EDQUOT); /* only its blob fits */
    assert_int_equal(fetch_within(r, &im, FILE_BYTES * 5 / 2), 0);
    archive_image_fini(&im);
}

/* A tenant may have written what an administrator pulls or imports. */
static void test_an_administrator_gets_no_private_layer_by_its_id(void **state) {
    struct rig *r = rig_of(state);
    enum { PRIVATE, PUBLIC, BY_BLOB, BY_DIFF };
    struct registry *g[] = {registry_of(r, 'p', 10, false), registry_of(r, 'o', 10, false),
                            mem_zalloc(sizeof **g), mem_zalloc(sizeof **g)};
    struct archive_image *by_blob = &g[BY_BLOB]->image, *by_diff = &g[BY_DIFF]->image;
    struct err why;
    archive_image_init(by_blob, &(struct tar_entry){'0', "file", .data = "pppppppppp"}, 1);
    archive_image_init(by_diff, &(struct tar_entry){'0', "file", .data = "oooooooooo"}, 1);
    memcpy(by_diff->diff_hex, g[PRIVATE]->image.diff_hex, IMAGE_HEX_MAX);
    for (int i = BY_BLOB; i <= BY_DIFF; i++) {
        g[i]->image.labels = ""; /* another image than PRIVATE */
        archive_image_describe(&g[i]->image, NULL);
        registry_serve(g[i]);
        admit_registry(r, g[i]->server.host);
    }
    g[BY_BLOB]->script[3].head = "404 No\r\n";
    assert_int_equal(pull_for(r, globex, g[PRIVATE]->name, 0, &why), 0);
    assert_int_equal(pull_for(r, no_tenant, g[PUBLIC]->name, 0, &why), 0);
    assert_int_equal(pull_for(r, no_tenant, g[BY_BLOB]->name, 0, &why), -ENOENT);
    assert_int_equal(pull_for(r, no_tenant, g[BY_DIFF]->name, 0, &why), -EBADMSG);
    assert_int_equal(import_image(r, by_diff), -EBADMSG);
    by_blob->layer.data[0] ^= 1;
    assert_int_equal(import_image(r, by_blob), -EBADMSG);

    /* Once it has come for no tenant, it need not come again, whoever else brings it. */
    by_blob->layer.data[0] ^= 1;
    assert_int_equal(import_image(r, by_blob), 0);
    assert_false(image__is_private(r->store.store->layers, by_blob->diff_hex));
    assert_int_equal(fetch_for_acme(r, by_blob), 0);
    assert_false(image__is_private(r->store.store->blobs, by_blob->layer_hex));
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    registries_end(g, array_len(g));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_what_a_tenant_pulls_is_not_everybodys),
        T(test_a_tenant_gets_no_layer_by_its_id),
        T(test_no_node_gives_a_tenant_a_layer_by_its_id),
        T(test_a_transfer_is_charged_for_layers_that_the_node_has),
        T(test_an_administrator_gets_no_private_layer_by_its_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
