// SPDX-License-Identifier: Apache-2.0
/* What a tenant's images may take of a node, and for whom they count.
 * Seen to fail without share.c's room of a tenant and of its disk (I2). */
#include "runtime/image/partial.h"
#include "runtime/image/pull.h"
#include "runtime/image/quota.h"
#include "tenant_rig.h"

static bool is_here(struct rig *r, const struct registry *g) {
    char found[IMAGE_DIGEST_MAX];
    return image_resolve(r->store.store, g->digest, found, NULL) == 0;
}

/* Whole MiB that heartbeats say of TENANT, once all is measured. */
static uint64_t told_mib(struct rig *r, const char *tenant) {
    uint64_t serial;
    (void) agent_images_tenant_usage(r->images, &serial);
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    const Orlop__ImageUse *m = agent_images_tenant_usage(r->images, &serial);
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
    assert_non_null(strstr(why.text,
                           "disk quota of tenant acme: its images may take 5 MiB on a "
                           "node, compressed plus unpacked; 2 MiB are taken by those in use"));
    assert_int_equal(test_store_count(&r->store, "tmp/parts"), 2);

    /* What the last pull has left goes with the next one. */
    assert_int_equal(pull_for(r, acme, g[SECOND]->name, SHARE, &why), 0);
    assert_int_equal(test_store_count(&r->store, "tmp"), 0);
    assert_int_equal(pull_for(r, no_tenant, g[BOMB]->name, 0, &why), 0);
    registries_end(g, array_len(g));
}

/* A pull is charged what its manifest says, and need not come to that blob: else each would leave one more share. */
static void test_no_part_stays_that_is_larger_than_said(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->store.store;
    struct registry *g = registry_of(r, 'a', 10, false);
    char source[IMAGE_SOURCE_MAX];
    const struct image_part part = {g->image.layer_hex, source};
    struct err why;
    assert_int_equal(image__partial_source_hash("acme@", g->server.host, source), 0);
    for (size_t more = 0; more < 2; more++) {
        int fd = -1;
        assert_int_equal(image__partial_acquire(s, part, &fd, NULL), 0);
        assert_int_equal(ftruncate(fd, (off_t) (g->image.layer.len + more)), 0);
        image__partial_release(s, part, &fd, true);
        assert_int_equal(pull_for(r, acme, g->name, 1, &why), -EDQUOT);
        assert_int_equal(test_store_count(&r->store, "tmp"), !more);
    }
    registries_end(&g, 1);
}

/* As if its containers had stopped whenever a pull began, and had run again when that ended: nothing was shed. */
static void test_images_that_are_used_by_turns_do_not_pile_up(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[4];
    struct err why;
    for (size_t i = 0; i < array_len(g); i++)
        g[i] = registry_of(r, (char) ('a' + i), 3 * MIB / 4, true);
    for (size_t i = 0; i < 3; i++) assert_int_equal(pull_for(r, acme, g[i]->name, 0, &why), 0);
    int first = pull_for(r, acme, g[3]->name, MIB, &why);
    size_t left = r->store.store->index.n;
    int second = pull_for(r, acme, g[3]->name, MIB, &why);
    registries_end(g, array_len(g));
    assert_int_equal(first, -EAGAIN);
    assert_int_equal(left, 1);
    assert_int_equal(second, 0);
}

/* Also without a quota: a container mounts 200, and the index is everybody's. */
static void test_images_in_use_do_not_fill_the_index(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[] = {registry_of(r, 'a', 10, true), registry_of(r, 'b', 10, true)};
    struct err why;
    r->store.store->limits.tenant_images = 1;
    assert_int_equal(pull_for(r, acme, g[0]->name, 0, &why), 0);
    int beside_unused = pull_for(r, acme, g[1]->name, 0, &why);
    memcpy(r->used, g[0]->digest, sizeof r->used);
    int beside_used = pull_for(r, acme, g[1]->name, 0, &why);
    int of_another = pull_for(r, globex, g[1]->name, 0, &why);
    registries_end(g, array_len(g));
    assert_int_equal(beside_unused, -EAGAIN);
    assert_int_equal(beside_used, -EDQUOT);
    assert_int_equal(of_another, 0);
}

static int take_for(struct rig *r, const char *tenant, uint64_t bytes, struct registry *g,
                    bool has_run) {
    const struct strv digests = {.v = (const char *[]){g->digest}, .n = 1};
    const struct image_quota share = {.tenant = tenant, .bytes = bytes};
    return image_quota_charge(r->store.store, &share, &digests, has_run, NULL);
}

static void make_room(struct rig *r, const char *app, uint64_t bytes) {
    agent_images_enforce_quota(r->images, app, bytes);
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
}

/* Each share has room for one of them. acme brings them, globex runs them. */
static void test_an_image_counts_for_who_runs_it(void **state) {
    struct rig *r = rig_of(state);
    enum { SIZE = MIB / 4, SHARE = 3 * SIZE / 2 };
    struct registry *g[] = {registry_of(r, 'a', SIZE, true), registry_of(r, 'b', SIZE, true),
                            registry_of(r, 'c', SIZE, true)};
    struct strv layers = {0};
    struct err why;
    assert_int_equal(pull_for(r, acme, g[0]->name, SHARE, &why), 0);
    assert_int_equal(take_for(r, "globex@", SHARE, g[0], false), 0);
    memcpy(r->used, g[0]->digest, sizeof r->used);
    r->user = "globex@";
    assert_int_equal(pull_for(r, acme, g[1]->name, SHARE, &why), 0);
    assert_true(is_here(r, g[0]) && is_here(r, g[1]));
    assert_int_equal(told_mib(r, "globex"), 0); /* it is told at all */
    assert_int_equal(pull_for(r, globex, g[2]->name, SHARE, &why), -EDQUOT);
    assert_int_equal(image__quota_list_pulled_layers(
                         r->store.store, &(struct image_quota){.tenant = "globex@"}, &layers),
                     0);
    assert_int_equal(layers.n, 0);

    make_room(r, "globex@app", SHARE);
    assert_int_equal(take_for(r, "globex@", SHARE, g[1], false), -EDQUOT);
    assert_int_equal(take_for(r, "globex@", 1, g[0], false), 0); /* one more replica */

    /* A task that was refused keeps nothing here. */
    memcpy(r->used, g[1]->digest, sizeof r->used);
    assert_int_equal(pull_for(r, acme, g[2]->name, SHARE, &why), 0);
    assert_true(is_here(r, g[0]) && !is_here(r, g[1]));

    make_room(r, "globex@app", SHARE);
    assert_false(is_here(r, g[0]));
    assert_int_equal(take_for(r, "globex@", SHARE, g[2], false), 0);
    assert_int_equal(take_for(r, "third@", 1, g[2], false), -EDQUOT);
    assert_int_equal(take_for(r, "third@", 1, g[2], true), 0);
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    registries_end(g, array_len(g));
}

static void test_what_a_tenant_has_asked_for_stays_for_its_task(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, true);
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, MIB, &why), 0);
    memcpy(r->used, g->digest, sizeof r->used);
    r->user = "globex@";
    assert_int_equal(pull_for(r, globex, g->name, MIB, &why), 0);
    make_room(r, "acme@app", 1);
    bool has_stayed = is_here(r, g);
    registries_end(&g, 1);
    assert_true(has_stayed);
}

static void test_a_disk_counts_for_who_runs_it(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->store.store;
    const struct image_quota of_acme = {.tenant = "acme@", .bytes = MIB / 2},
                             of_globex = {.tenant = "globex@", .bytes = MIB / 2};
    struct registry *g[] = {registry_of(r, 'a', 10, false), registry_of(r, 'b', 10, false)};
    auto_free char *files = mem_printf("%s/files", r->store.dir);
    struct err why;
    assert_int_equal(mkdir(files, 0700), 0);
    auto_fd int root = open(files, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int file = openat(root, "data", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(file, MIB / 2), 0);
    assert_int_equal(pull_for(r, acme, g[0]->name, of_acme.bytes, &why), 0);
    memcpy(r->used, g[0]->digest, sizeof r->used); /* in acme's containers */
    r->user = "acme@";
    int first = image_open_vm_root_disk(s, g[0]->digest, root, &of_globex, &why);
    assert_true(first >= 0);
    assert_int_equal(pull_for(r, acme, g[1]->name, of_acme.bytes, &why), 0);
    assert_int_equal(pull_for(r, acme, g[1]->name, 0, &why), 0); /* if it was shed */
    assert_int_equal(image_open_vm_root_disk(s, g[1]->digest, root, &of_globex, &why), -EDQUOT);
    auto_fd int second = image_open_vm_root_disk(s, g[1]->digest, root, &of_acme, &why);
    assert_true(second >= 0);
    assert_int_equal(image_open_vm_root_disk(s, g[1]->digest, root, &of_globex, &why), -EDQUOT);
    fd_close(&first);
    make_room(r, "globex@app", of_globex.bytes);
    assert_int_equal(test_store_count(&r->store, "vmroot"), 1);
    registries_end(g, array_len(g));
}

static void test_tenants_leave_some_of_the_index(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[] = {registry_of(r, 'a', 10, true), registry_of(r, 'b', 10, true)};
    struct err why;
    r->store.store->limits.tenants_index = 1;
    assert_int_equal(pull_for(r, acme, g[0]->name, 0, &why), 0);
    int of_another = pull_for(r, globex, g[1]->name, 0, &why);
    int of_none = pull_for(r, no_tenant, g[1]->name, 0, &why);
    registries_end(g, array_len(g));
    assert_int_equal(of_another, -ENOSPC);
    assert_int_equal(of_none, 0);
}

/* One whose image has a file of BYTES, and N more entries of TYPE: empty files, or hard links to it. */
static struct registry *registry_of_many(const struct rig *r, size_t bytes, char type, size_t n) {
    struct registry *g = mem_zalloc(sizeof *g);
    auto_free struct tar_entry *entries = mem_array(n + 1, sizeof *entries);
    char(*names)[24] = mem_array(n, sizeof *names);
    auto_free char *data = mem_printf("%*s", (int) bytes, "");
    entries[0] = (struct tar_entry){'0', "file", .data = data};
    for (size_t i = 0; i < n; i++) {
        (void) snprintf(names[i], sizeof names[i], "%zu", i);
        entries[i + 1] = (struct tar_entry){type, names[i], .link = type == '1' ? "file" : NULL};
    }
    archive_image_init(&g->image, entries, n + 1);
    archive_compress(&g->image.layer, ARCHIVE_FILTER_GZIP);
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
    admit_registry(r, g->server.host);
    mem_free(names);
    return g;
}

/* As busybox has its programs. */
static void test_a_file_with_many_names_counts_once(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of_many(r, MIB, '1', 20);
    struct err why;
    int code = pull_for(r, acme, g->name, 5 * MIB, &why);
    registries_end(&g, 1);
    assert_int_equal(code, 0);
    assert_int_equal(told_mib(r, "acme"), 1);
}

/* They take no block, but the inodes that all share. */
static void test_empty_files_count(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[] = {registry_of_many(r, 1, '0', 150), registry_of_many(r, 2, '0', 150)};
    struct err why;
    assert_int_equal(pull_for(r, acme, g[0]->name, MIB, &why), 0);
    memcpy(r->used, g[0]->digest, sizeof r->used);
    int code = pull_for(r, acme, g[1]->name, MIB, &why);
    registries_end(g, array_len(g));
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    assert_int_equal(code, -EDQUOT);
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
    assert_int_equal(image_quota_list_over_quota(
                         r->lacking.store, &(struct image_quota){"acme@", MIB, &none}, &excess),
                     0);
    assert_true(strv_has(&excess, digest));
    strv_fini(&excess);
    buf_fini(&tar);
    buf_fini(&q.answer);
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
    assert_int_equal(image_open_vm_root_disk(r->store.store, g->digest, root, NULL, &why), -EFBIG);
    assert_non_null(strstr(why.text, "must not take more than 64 MiB as a disk"));
    assert_int_equal(ftruncate(holes, MIB), 0);
    why = (struct err){0};
    auto_fd int disk = image_open_vm_root_disk(r->store.store, g->digest, root, NULL, &why);
    if (disk < 0) fail_msg("%s", why.text);
    registries_end(&g, 1);
}

/* The images are small, as those that share their layers; each disk has all the files. */
static void test_disks_stay_within_the_share(void **state) {
    struct rig *r = rig_of(state);
    const struct image_quota share = {.tenant = "acme@", .bytes = 3 * MIB};
    struct registry *g[4];
    int disks[array_len(g)];
    auto_free char *files = mem_printf("%s/files", r->store.dir);
    struct err why;
    assert_int_equal(mkdir(files, 0700), 0);
    auto_fd int root = open(files, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int file = openat(root, "data", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(file, 2 * MIB), 0);
    for (size_t i = 0; i < array_len(g); i++) {
        g[i] = registry_of(r, (char) ('a' + i), 10, false);
        assert_int_equal(pull_for(r, acme, g[i]->name, share.bytes, &why), 0);
    }
    for (size_t i = 0; i < 3; i++)
        disks[i] = image_open_vm_root_disk(r->store.store, g[i]->digest, root, &share, &why);
    assert_true(disks[0] >= 0 && disks[1] >= 0);
    assert_int_equal(disks[2], -EDQUOT);
    assert_non_null(strstr(why.text, "disk quota of tenant acme"));

    fd_close(&disks[1]);
    disks[3] = image_open_vm_root_disk(r->store.store, g[3]->digest, root, &share, &why);
    assert_true(disks[3] >= 0);
    assert_int_equal(test_store_count(&r->store, "vmroot"), 2);
    assert_int_equal(faccessat(r->store.store->disks, g[0]->image.manifest_hex, F_OK, 0), 0);

    fd_close(&disks[3]);
    why = (struct err){0};
    disks[1] =
        image_open_vm_root_disk(r->store.store, g[1]->digest, root, &share, &why); /* made again */
    assert_true(disks[1] >= 0);
    fd_close(&disks[0]);
    fd_close(&disks[1]);
    registries_end(g, array_len(g));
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

/* CONFIG NULL: the usual one. Its manifest begins with MORE, and would do as a config, too. */
static struct registry *registry_with(const struct rig *r, const char *config, const char *more) {
    struct registry *g = mem_zalloc(sizeof *g);
    struct archive_image *im = &g->image;
    archive_image_init(im, &(struct tar_entry){'0', "file", .data = "a"}, 1);
    archive_image_describe(im, NULL);
    if (config) buf_reset(&im->config);
    if (config) buf_puts(&im->config, config);
    assert_int_equal(image__hash_bytes(im->config.data, im->config.len, im->config_hex), 0);
    buf_reset(&im->manifest);
    buf_printf(
        &im->manifest,
        "{%s\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"sha256:%s\"]},\"schemaVersion\":2,"
        "\"config\":{\"digest\":\"sha256:%s\",\"size\":%zu},"
        "\"layers\":[{\"mediaType\":\"%s\",\"digest\":\"sha256:%s\",\"size\":%zu}]}",
        more, im->diff_hex, im->config_hex, im->config.len, IMAGE_TYPE_LAYER, im->layer_hex,
        im->layer.len);
    assert_int_equal(image__hash_bytes(im->manifest.data, im->manifest.len, im->manifest_hex), 0);
    registry_serve(g);
    admit_registry(r, g->server.host);
    return g;
}

static bool is_acmes(const struct rig *r, const struct registry *g) {
    struct strv none = {0}, excess = {0};
    const struct image_quota share = {"acme@", 1, &none};
    assert_int_equal(image_quota_list_over_quota(r->store.store, &share, &excess), 0);
    bool is = strv_has(&excess, g->digest);
    strv_fini(&excess);
    return is;
}

static void test_an_image_counts_when_its_manifest_comes_again_as_a_config(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[2] = {registry_with(r, NULL, "")};
    struct err why;
    g[1] = registry_with(r, buf_str(&g[0]->image.manifest), "");
    assert_int_equal(pull_for(r, acme, g[0]->name, 0, &why), 0);
    assert_int_equal(pull_for(r, acme, g[1]->name, 0, &why), 0);
    assert_true(is_acmes(r, g[0]) && is_acmes(r, g[1]));
    registries_end(g, array_len(g));
}

/* Also when its name has gone on to a later one. */
static void test_what_is_imported_counts_no_more(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    struct image_removed removed = {0};
    struct call q = {0};
    struct buf tar;
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    buf_init(&tar, MIB);
    archive_image_tar(&g->image, &tar);
    assert_int_equal(import(r, &q, (char[]){"app"}, &tar), 0);
    assert_int_equal(image_untag(r->store.store, "app", &removed, NULL), 0);
    assert_true(is_here(r, g) && !is_acmes(r, g));
    image_removed_fini(&removed);
    buf_fini(&tar);
    buf_fini(&q.answer);
    registries_end(&g, 1);
}

static void test_a_tenants_documents_are_small(void **state) {
    struct rig *r = rig_of(state);
    struct buf many;
    struct err why;
    buf_init(&many, MIB);
    buf_puts(&many, "\"x\":[");
    for (int i = 0; i < IMAGE_TENANT_VALUES_MAX; i++) buf_puts(&many, "0,");
    buf_puts(&many, "0],");
    struct registry *g[3] = {registry_with(r, NULL, buf_str(&many))};
    auto_free char *wide = mem_printf("%*s", IMAGE_TENANT_JSON_MAX, "");
    g[1] = registry_with(r, NULL, wide);
    g[2] = registry_with(r, buf_str(&g[0]->image.manifest), "");
    for (size_t i = 0; i < array_len(g); i++) {
        assert_int_equal(pull_for(r, acme, g[i]->name, 0, &why), -EFBIG);
        assert_non_null(
            strstr(why.text, "of a tenant's image is limited to 256 KiB and 8192 values"));
        assert_int_equal(pull_for(r, no_tenant, g[i]->name, 0, &why), 0);
    }
    assert_int_equal(fd_remove_tree(r->store.store->tmp, "parts"), 0);
    buf_fini(&many);
    registries_end(g, array_len(g));
}

/* Measuring takes as long as its images have files, and the removal comes behind all that wait. */
static void test_pulls_do_not_put_off_what_is_shed(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    for (int i = 10; i >= 0; i--)
        agent_images__evict_over_quota(r->images,
                                       &(struct image_quota){"acme@", i ? MIB : 1, NULL});
    size_t waiting = workq_count_tenant_waiting(&r->images->threads, "acme@");
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    assert_int_equal(waiting, 0);
    assert_false(is_here(r, g)); /* the last one has counted */
    registries_end(&g, 1);
}

static void note_look(void *ctx, const char *, struct strv *) {
    ++*(int *) ctx;
}

/* Its layers would be deleted under a container that runs. */
static void test_what_is_taken_while_a_removal_waits_stays(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->store.store;
    struct registry *g = registry_of(r, 'a', 10, false);
    const struct image_quota tiny = {"acme@", 1, NULL};
    char digest[IMAGE_DIGEST_MAX];
    struct image_removed removed = {0};
    struct err why;
    int looks = 0;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    r->images->in_use = note_look;
    r->images->ctx = &looks;
    pthread_mutex_lock(&s->ingest);
    agent_images__evict_over_quota(r->images, &tiny);
    while (looks < 2) uv_run(&r->loop, UV_RUN_ONCE);
    uint64_t before = image_takes(s);
    int taken = image_take(s, g->digest, digest, NULL);
    pthread_mutex_unlock(&s->ingest);
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    r->images->in_use = in_use;
    r->images->ctx = r;
    bool has_stayed = is_here(r, g);
    int refused = image_remove(s, g->digest, NULL, before, false, &removed, NULL);

    agent_images__evict_over_quota(r->images, &tiny); /* that task is gone */
    while (r->images->refs > 1) uv_run(&r->loop, UV_RUN_ONCE);
    bool stays_for_ever = is_here(r, g);
    registries_end(&g, 1);
    assert_int_equal(taken, 0);
    assert_true(has_stayed);
    assert_int_equal(refused, -EBUSY);
    assert_false(stays_for_ever);
}

/* And a tenant's pull does not make it younger, which would put off the next look at its name. */
static void test_what_an_administrator_pulls_is_no_tenants(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->store.store;
    struct registry *g = registry_of(r, 'a', 10, false);
    const struct timespec long_ago[2] = {{1, 0}, {1, 0}};
    struct err why;
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    assert_int_equal(utimensat(s->blobs, g->image.manifest_hex, long_ago, 0), 0);
    assert_int_equal(pull_for(r, acme, g->name, 0, &why), 0);
    assert_true(image_age_ms(s, g->digest) > INT32_MAX);
    struct image_removed removed = {0};
    assert_int_equal(pull_for(r, no_tenant, g->name, 0, &why), 0);
    assert_int_equal(image_untag(s, g->name, &removed, NULL), 0);
    assert_false(is_acmes(r, g) || image__is_private(s->layers, g->image.diff_hex));
    image_removed_fini(&removed);
    registries_end(&g, 1);
}

/* Its layer is that of others' images. */
static struct registry *registry_with_label(const struct rig *r, size_t bytes, const char *labels) {
    struct registry *g = mem_zalloc(sizeof *g);
    auto_free char *data = mem_printf("%*s", (int) bytes, "");
    archive_image_init(&g->image, &(struct tar_entry){'0', "file", .data = data}, 1);
    g->image.labels = labels;
    archive_image_describe(&g->image, NULL);
    registry_serve(g);
    admit_registry(r, g->server.host);
    return g;
}

/* To take the other's place it would be read once more, while all wait for the store. */
static void test_a_large_blob_that_is_here_stays(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g[] = {registry_with_label(r, IMAGE_JSON_MAX, NULL),
                            registry_with_label(r, IMAGE_JSON_MAX, "\"a\":\"b\"")};
    struct stat before, after;
    struct err why;
    assert_int_equal(pull_for(r, globex, g[0]->name, 0, &why), 0);
    assert_int_equal(fstatat(r->store.store->blobs, g[0]->image.layer_hex, &before, 0), 0);
    assert_int_equal(pull_for(r, acme, g[1]->name, 0, &why), 0);
    assert_int_equal(fstatat(r->store.store->blobs, g[1]->image.layer_hex, &after, 0), 0);
    registries_end(g, array_len(g));
    assert_int_equal(before.st_ino, after.st_ino);
}

/* Else the refusal would tell which layers others have here. */
static void test_room_is_needed_for_what_only_others_have(void **state) {
    struct rig *r = rig_of(state);
    struct registry *g = registry_of(r, 'a', 10, false);
    struct err why;
    assert_int_equal(pull_for(r, globex, g->name, 0, &why), 0);
    struct image_pull_request q = {.share.tenant = "acme@"};
    struct pull_blob b = {.size = UINT64_C(1) << 60, .state = IMAGE_LAYER_WAITING};
    const struct pull p = {.store = r->store.store, .request = &q, .blobs = &b, .n = 1};
    memcpy(b.hex, g->image.layer_hex, sizeof b.hex);
    registries_end(&g, 1);
    assert_int_equal(pull__check_space(&p, &why), -ENOSPC);
}

/* It names the image's config as the manifest of another platform. The pull has not followed that, but a push would: to
 * the layers of tenants. */
static void test_a_senseless_index_is_refused_and_keeps_no_garbage(void **state) {
    struct rig *r = rig_of(state);
    struct image_store *s = r->store.store;
    struct registry *g[] = {registry_of(r, 'a', 10, false), registry_of(r, 'b', 10, false)};
    const struct archive_image *im = &g[0]->image;
    auto_free char *name = mem_printf("%s:all", g[0]->name);
    const struct image_pull_request q = {
        .name = name, .user = "me", .password = "x", .all_platforms = true};
    struct image_info info;
    struct image_removed removed = {0};
    struct err why = {0};
    (void) snprintf(g[0]->index, sizeof g[0]->index,
                    "{\"schemaVersion\":2,\"manifests\":[{\"platform\":{},\"digest\":\"sha256:%s\","
                    "\"size\":%zu},{\"digest\":\"sha256:%s\",\"size\":%zu}]}",
                    im->config_hex, im->config.len, im->manifest_hex, im->manifest.len);
    assert_int_equal(image_pull(s, &q, &info, &why), -EBADMSG);
    assert_int_equal(pull_for(r, no_tenant, g[0]->name, 0, &why), 0);
    struct image_stage stage;
    assert_int_equal(image__stage_open(s, &stage, NULL), 0);
    assert_int_equal(
        image__stage_document(&stage, g[0]->index, strlen(g[0]->index), s->index.v[0].index, NULL),
        0);
    assert_int_equal(image__stage_commit(&stage, NULL), 0);
    image__stage_discard(&stage);
    assert_int_equal(pull_for(r, acme, g[1]->name, 0, &why), 0);
    int code = image_remove(s, g[1]->digest, NULL, image_takes(s), false, &removed, &why);
    registries_end(g, array_len(g));
    image_removed_fini(&removed);
    assert_int_equal(code, 0);
    assert_int_equal(test_store_count(&r->store, "layers"), 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_a_tenants_images_stay_within_its_share),
        T(test_an_image_counts_for_who_runs_it),
        T(test_what_a_tenant_has_asked_for_stays_for_its_task),
        T(test_a_disk_counts_for_who_runs_it),
        T(test_tenants_leave_some_of_the_index),
        T(test_no_part_stays_that_is_larger_than_said),
        T(test_images_that_are_used_by_turns_do_not_pile_up),
        T(test_images_in_use_do_not_fill_the_index),
        T(test_a_file_with_many_names_counts_once),
        T(test_empty_files_count),
        T(test_what_comes_from_another_machine_counts_for_the_tenant),
        T(test_a_tenants_image_is_no_larger_as_a_disk),
        T(test_disks_stay_within_the_share),
        T(test_a_tenants_index_gets_no_entry),
        T(test_an_image_counts_when_its_manifest_comes_again_as_a_config),
        T(test_what_is_imported_counts_no_more),
        T(test_a_tenants_documents_are_small),
        T(test_pulls_do_not_put_off_what_is_shed),
        T(test_what_is_taken_while_a_removal_waits_stays),
        T(test_what_an_administrator_pulls_is_no_tenants),
        T(test_a_large_blob_that_is_here_stays),
        T(test_room_is_needed_for_what_only_others_have),
        T(test_a_senseless_index_is_refused_and_keeps_no_garbage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
