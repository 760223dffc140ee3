// SPDX-License-Identifier: Apache-2.0
/* How Buildah is called, what its steps may reach, and what is taken of its result. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cli/images/files.h"
#include "cli/node/build/build_net.h"
#include "cli/node/build/buildah.h"
#include "cli/node/build/mount_source.h"
#include "cli/node/build/result.h"
#include "cli/node/build/step_seccomp.h"
#include "cli/node/build/view.h"
#include "cli/operations/build/build_dir.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

/* ---- without a Compose file ---- */

static void test_a_folder_or_services_are_built_by_what_is_there(void **) {
    char dir[] = "/tmp/build-folder-XXXXXX", before[4096];
    struct strv services = {0};
    struct build_dir_options none = {0}, target = {.target = "x"};
    assert_non_null(getcwd(before, sizeof before));
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir) + mkdir("web", 0700) + mkdir("lib", 0700), 0);
    assert_int_equal(close(creat("web/Dockerfile", 0600)), 0);
    assert_int_equal(strv_add(&services, "web") + strv_add(&services, "db"), 0);
    const struct {
        const struct build_dir_options *o;
        const char *operands[3];
        const struct strv *services;
        enum build_dir_choice choice;
    } cases[] = {
        {&none, {NULL}, NULL, BUILD_DIR_NO},
        {&none, {(char[]){"."}}, NULL, BUILD_DIR_YES},
        {&none, {(char[]){"./web"}}, NULL, BUILD_DIR_YES},
        {&none, {(char[]){"db"}}, NULL, BUILD_DIR_NO},
        {&none, {(char[]){"web"}}, NULL, BUILD_DIR_ASK},
        {&none, {(char[]){"web"}}, &services, BUILD_DIR_BOTH},
        {&none, {(char[]){"lib"}}, &services, BUILD_DIR_YES},
        {&none, {(char[]){"web"}, (char[]){"db"}}, NULL, BUILD_DIR_NO},
        {&target, {(char[]){"web"}}, NULL, BUILD_DIR_YES},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        int n = 0;
        while (cases[i].operands[n]) n++;
        if (build_dir_classify_operands(cases[i].o, cases[i].operands, n, cases[i].services) !=
            cases[i].choice)
            fail_msg("case %zu", i);
    }
    strv_fini(&services);
    assert_int_equal(
        unlink("web/Dockerfile") + rmdir("web") + rmdir("lib") + chdir(before) + rmdir(dir), 0);
}

/* ---- the call ---- */

static bool has(const struct strv *l, const char *option, const char *value) {
    for (size_t i = 0; i + 1 < l->n; i++)
        if (str_eq(l->v[i], option) && str_eq(l->v[i + 1], value)) return true;
    return false;
}

static void test_call_keeps_secrets_out_of_the_arguments(void **) {
    const char *args_in[] = {(char[]){"TOKEN=hidden"},
                             (char[]){"PATH=/x"},
                             (char[]){"GODEBUG=x"},
                             (char[]){"GOOGLE_API_KEY=hidden"},
                             (char[]){"SSH_PRIVATE_KEY=hidden"},
                             (char[]){"REGISTRY_PASSWORD=hidden"},
                             NULL};
    struct compose_build_secret secrets[] = {{"a", "/file", NULL}, {"b", NULL, "hidden"}};
    const struct compose_build b = {.image = "x",
                                    .context = "/c",
                                    .target = "Final",
                                    .args = args_in,
                                    .secrets = secrets,
                                    .n_secrets = 2};
    struct strv folders = {0};
    assert_int_equal(strv_add(&folders, "orlop-context=/seen"), 0);
    const struct build_paths p = {.context = "/seen",
                                  .folders = &folders,
                                  .runtime = "/step",
                                  .cache = "/b",
                                  .run = "/r",
                                  .base = "/i",
                                  .dockerfile = "/d",
                                  .ignorefile = "/g",
                                  .id = "/n",
                                  .files_max = 5,
                                  .processes_max = UINT64_MAX};
    struct strv args = {0}, env = {0};
    buildah_build_args(&b, &p, &args, &env);
    assert_false(strv_has(&args, "--build-arg"));
    assert_true(has(&args, "--secret", "id=a,src=/file"));
    assert_true(has(&args, "--secret", "id=b,env=ORLOP_BUILD_SECRET_1"));
    assert_true(has(&args, "--target", "final"));
    assert_true(has(&args, "--ulimit", "nofile=5:5"));
    assert_true(has(&args, "--ulimit", "nproc=-1:-1"));
    assert_true(has(&args, "--build-context", "orlop-context=/seen"));
    assert_string_equal(args.v[args.n - 1], "/seen");
    strv_fini(&folders);
    for (size_t i = 0; i < args.n; i++) assert_null(strstr(args.v[i], "hidden"));
    assert_int_equal(env.n, 1);
    assert_true(strv_has(&env, "ORLOP_BUILD_SECRET_1=hidden"));
    strv_fini(&args);
    strv_fini(&env);
}

static void test_call_knows_which_image_is_missing(void **) {
    static const char *const cases[][2] = {
        {"Error: creating build container: ghcr.io/a/b:1: image not known", "ghcr.io/a/b:1"},
        {"Error: COPY --from=bar: no stage or image found with that name", "bar"},
        {"Error: building at STEP \"RUN --mount=from=b2,target=/x true\": from=b2,target=/x "
         "from=b2: no stage or "
         "image found with that name",
         "b2"},
        {"Error: building at STEP \"RUN exit 7\": while running runtime: exit status 7", NULL},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *name = buildah_missing_image(cases[i][0]);
        if (cases[i][1])
            assert_string_equal(name, cases[i][1]);
        else
            assert_null(name);
    }
}

/* ---- what a step may reach ---- */

/* STATE is "/a b", and the context lies on the machine's root, which is an overlay. */
static void test_a_step_mounts_what_is_of_its_build(void **) {
    static const char table[] =
        "1 0 0:1 / / rw - overlay overlay rw\n"
        "2 1 8:1 /sub /a\\040b rw shared:1 - ext4 /dev/sda1 rw\n"
        "3 2 8:1 /sub/build/cache/overlay /a\\040b/build/cache/overlay rw - ext4 x rw\n"
        "4 3 0:4 / /a\\040b/build/cache/overlay/1/merged rw - overlay overlay rw\n"
        "5 2 0:1 /app /a\\040b/build/7/views/0/below rw - overlay overlay rw\n"
        "6 2 0:6 / /a\\040b/build/7/views/0/seen rw - overlay overlay rw\n"
        "7 2 0:7 / /a\\040b/tasks/1/root rw - overlay overlay rw\n"
        "8 1 0:8 / /dev/shm rw - tmpfs tmpfs rw\n";
    static const struct {
        const char *bound;
        bool folder, own, of_cache;
    } cases[] = {
        {"0:4 /dist", true, true, false},
        {"0:6 /", true, true, false},
        {"8:1 /sub/build/tmp/buildah-cache/root", true, true, true},
        {"8:1 /sub/build/tmp/buildah-cache/root", true, false, false},
        {"8:1 /sub/build/tmp/buildah-cache/root/file", false, false, false},
        {"8:1 /sub/build/cache/overlay-containers/1/userdata/secrets/s", false, true, false},
        {"8:1 /sub/build/tmp/buildah-external-artifacts1/dist", true, true, false},
        {"0:8 /buildah123", false, true, false},
        {"0:1 /", true, false, false},
        {"0:1 /app/.env", false, false, false},
        {"0:7 /", true, false, false},
        {"0:8 /", true, false, false},
        {"8:1 /sub/build/7/runtime", false, false, false},
        {"8:1 /sub/build/tmp/buildah1", true, false, false},
        {"8:1 /sub/build/cache/overlay/2/diff", true, false, false},
        {"8:1 /build/tmp/buildah-cache/root", true, false, true},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        const struct mount_source o = {"/a b/build/tmp/buildah1/mnt/t", 9, cases[i].folder,
                                       cases[i].of_cache};
        auto_free char *all =
            mem_printf("%s9 2 %s /a\\040b/build/tmp/buildah1/mnt/t rw - overlay x rw\n", table,
                       cases[i].bound);
        if (mount_source_allowed(all, "/a b/build/tmp/buildah1", &o) != cases[i].own)
            fail_msg("%s", cases[i].bound);
    }
}

static void test_a_step_reaches_no_container_and_no_metadata(void **) {
    char routes[] = "old0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0\n"
                    "olt1\t02071DAC\t00000000\t0005\t0\t0\t0\tFFFFFFFF\t0\t0\t0\n"
                    "olx0\t1000500A\t020200C0\t0003\t0\t0\t0\tF0FFFFFF\t0\t0\t0\n"
                    "olx0\t10071DAC\t020200C0\t0003\t0\t0\t0\tF0FFFFFF\t0\t0\t0\n";
    struct buf closed;
    buf_init(&closed, 4096);
    build_net_format_block_routes(routes, &POOLS_FIXED, &closed);
    assert_string_equal(buf_str(&closed), "route replace prohibit 169.254.0.0/16\n"
                                          "route replace prohibit 10.80.0.0/12\n"
                                          "route replace prohibit 10.96.0.0/16\n"
                                          "route replace prohibit 172.29.7.2/32\n"
                                          "route replace prohibit 172.29.7.16/28\n");
    buf_fini(&closed);
}

/* ---- the result ---- */

/* TAKES TEXT. Its digest, mem_free. */
static char *blob_in(const char *dir, char *text, bool private) {
    char hex[FILES_HEX];
    files_sha256(text, strlen(text), hex);
    assert_int_equal(files_write_in_dir(dir, text, strlen(text), NULL, "blobs/sha256/%s", hex), 0);
    auto_free char *path = mem_printf("%s/blobs/sha256/%s", dir, hex);
    if (private) assert_int_equal(setxattr(path, IMAGE_PRIVATE_XATTR, "y", 1, 0), 0);
    mem_free(text);
    return mem_printf("sha256:%s", hex);
}

/* Of the one layer DIFF, which is the blob LAYER. BY: its one step. */
static char *image_by(const char *dir, const char *diff, const char *layer, const char *volumes,
                      const char *by, bool private) {
    auto_free char *config =
        blob_in(dir,
                mem_printf("{\"config\":{\"Volumes\":{%s}},\"rootfs\":{\"diff_ids\":[\"%s\"]},"
                           "\"history\":[{\"created_by\":\"%s\"}]}",
                           volumes, diff, by),
                private);
    return blob_in(dir,
                   mem_printf("{\"config\":{\"digest\":\"%s\"},\"layers\":[{\"digest\":\"%s\"}]}",
                              config, layer),
                   private);
}

static char *image_in(const char *dir, const char *diff, const char *layer, const char *volumes,
                      bool private) {
    return image_by(dir, diff, layer, volumes, "", private);
}

static json_t *json_in(const char *dir, json_t *descriptor) {
    const char *digest = json_string_value(json_object_get(descriptor, "digest"));
    auto_free char *path = mem_printf("%s/blobs/sha256/%s", dir, digest + strlen("sha256:"));
    return json_load_file(path, 0, NULL);
}

/* It is built FROM the image BASE of ALL, and copies from the others that are everybody's. True: its archive has the layer, which is the blob LAYER. */
static bool builds_on(const char *dir, const Orlop__ImageListAnswer *all, size_t base,
                      const char *layer) {
    struct build_base b = {0};
    struct strv names = {0};
    struct err err = {0};
    const char *diff = all->images[base]->layers[0];
    auto_free char *out = mem_printf("%s/out%zu", dir, base),
                   *path = mem_printf("%s/index.json", out);
    auto_free char *mark = mem_printf(BUILD_BASE_MARK "%s", all->images[base]->digest),
                   *made = image_by(out, diff, diff, "", mark, false);
    auto_free char *text = mem_printf("{\"manifests\":[{\"digest\":\"%s\"}]}", made);
    snprintf(b.dir, sizeof b.dir, "%s/base%zu", dir, base);
    snprintf(b.images, sizeof b.images, "%s", dir);
    if (strv_add(&names, "app") ||
        files_write_in_dir(out, text, strlen(text), &err, "index.json") ||
        build_base_open(&b, all, &err))
        fail_msg("%s", err.text);
    for (size_t i = 0; i < base; i++)
        if (build_base_is_public(&b, all->images[i]->digest))
            assert_int_equal(build_base_add(&b, all->images[i], "tool", &err), 0);
    json_auto_t *settings = json_pack("{s:{}}", "config");
    if (build_base_add(&b, all->images[base], "base", &err) ||
        build_result_add_placeholders(&b, out, &err) ||
        build_result_finish(&b, all, out, settings, &names, &err))
        fail_msg("%s", err.text);
    json_t *index = json_load_file(path, 0, NULL);
    json_t *manifest = json_in(out, json_array_get(json_object_get(index, "manifests"), 0));
    json_t *config = json_in(out, json_object_get(manifest, "config"));
    json_t *first = json_array_get(json_object_get(manifest, "layers"), 0),
           *blob = json_in(out, first);
    assert_true(json_equal(json_object_get(config, "config"), json_object_get(settings, "config")));
    assert_string_equal(json_string_value(json_object_get(first, "digest")), layer);
    bool has = blob != NULL;
    json_decref(blob);
    json_decref(config);
    json_decref(manifest);
    json_decref(index);
    strv_fini(&names);
    build_base_close(&b);
    return has;
}

/* Anybody can make an image of the layers of a public one. */
static void test_a_tenants_image_is_no_base_unless_it_is_named(void **) {
    enum { ELSEWHERE, TENANTS, OURS, IMAGES };
    char dir[] = "/tmp/orlop-result-XXXXXX";
    Orlop__ImageInfo infos[IMAGES], *each[IMAGES];
    if (geteuid() != 0) skip();
    assert_non_null(mkdtemp(dir));
    auto_free char *diff = mem_printf("sha256:%064d", 1), *away = mem_printf("sha256:%064d", 2);
    const char *layers[] = {diff};
    auto_free char *theirs = blob_in(dir, mem_strdup("[1]"), true);
    auto_free char *ours = blob_in(dir, mem_strdup("[2]"), false);
    auto_free char *tenants = image_in(dir, diff, theirs, "\"/etc\":{}", true);
    auto_free char *own = image_in(dir, diff, ours, "\"/data\":{}", false);
    assert_int_equal(files_write_in_dir(dir, "", 0, NULL, "layers/%064d/file", 1), 0);
    for (size_t i = 0; i < IMAGES; i++) {
        orlop__image_info__init(each[i] = &infos[i]);
        infos[i].digest = i == OURS ? own : i == TENANTS ? tenants : away;
        infos[i].layers = layers;
        infos[i].n_layers = 1;
    }
    const Orlop__ImageListAnswer all = {.images = each + TENANTS, .n_images = 2},
                                 cluster = {.images = each, .n_images = IMAGES};
    assert_false(builds_on(dir, &all, 1, ours));
    assert_true(builds_on(dir, &all, 0, theirs));
    assert_false(builds_on(dir, &cluster, OURS, ours));
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

/* Nor is one that an administrator has pulled, whatever it says of the same layers. */
static void test_a_pulled_image_is_no_base_unless_from_names_it(void **) {
    char dir[] = "/tmp/orlop-result-XXXXXX";
    Orlop__ImageInfo infos[2], *each[2];
    assert_non_null(mkdtemp(dir));
    auto_free char *diff = mem_printf("sha256:%064d", 1);
    const char *layers[] = {diff};
    auto_free char *wrong = blob_in(dir, mem_strdup("[1]"), false);
    auto_free char *right = blob_in(dir, mem_strdup("[2]"), false);
    auto_free char *other = image_in(dir, diff, wrong, "\"/etc\":{}", false);
    auto_free char *base = image_in(dir, diff, right, "\"/data\":{}", false);
    assert_int_equal(files_write_in_dir(dir, "", 0, NULL, "layers/%064d/file", 1), 0);
    for (size_t i = 0; i < array_len(infos); i++) {
        orlop__image_info__init(each[i] = &infos[i]);
        infos[i].digest = i ? base : other;
        infos[i].layers = layers;
        infos[i].n_layers = 1;
    }
    const Orlop__ImageListAnswer all = {.images = each, .n_images = array_len(each)};
    assert_false(builds_on(dir, &all, 1, right));
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

/* A plain node says that an image of this machine has another name, and a layer that is a path. */
static void test_a_list_says_neither_names_nor_layers(void **) {
    char dir[] = "/tmp/orlop-build-XXXXXX", hex[FILES_HEX], config[FILES_HEX], digest[80];
    struct build_base b = {0};
    struct err err = {0};
    struct arena a;
    assert_non_null(mkdtemp(dir));
    arena_init(&a, 1 << 20);
    snprintf(b.dir, sizeof b.dir, "%s/base", dir);
    snprintf(b.images, sizeof b.images, "%s/images", dir);
    files_sha256("layer", 5, hex);
    auto_free char *layer = mem_printf("sha256:%s", hex), *out = mem_printf("%s/out", dir),
                   *text = mem_printf("{\"rootfs\":{\"diff_ids\":[\"%s\"]}}", layer),
                   *kept = mem_printf("%s/kept", dir);
    assert_int_equal(files_write_in_dir(b.images, "", 0, &err, "layers/%s/file", hex), 0);
    files_sha256(text, strlen(text), config);
    assert_int_equal(
        files_write_in_dir(b.images, text, strlen(text), &err, "blobs/sha256/%s", config), 0);
    auto_free char *manifest = mem_printf("{\"config\":{\"digest\":\"sha256:%s\"}}", config);
    files_sha256(manifest, strlen(manifest), hex);
    assert_int_equal(
        files_write_in_dir(b.images, manifest, strlen(manifest), &err, "blobs/sha256/%s", hex), 0);
    assert_int_equal(files_write_in_dir(dir, "whole", 5, &err, "kept"), 0);
    snprintf(digest, sizeof digest, "sha256:%s", hex);

    auto_free char *path = mem_printf("sha256:../../../../../..%s", kept);
    Orlop__ImageInfo said = ORLOP__IMAGE_INFO__INIT;
    Orlop__ImageListAnswer all = ORLOP__IMAGE_LIST_ANSWER__INIT;
    said.digest = digest;
    said.layers = (const char *[]){layer, path};
    said.n_layers = 2;
    said.names = (const char *[]){(char[]){"debian"}};
    said.n_names = all.n_images = 1;
    all.images = (Orlop__ImageInfo *[]){&said};
    build_base_sanitize_image_list(&b, &all, &a);
    assert_int_equal(build_base_open(&b, &all, &err), 0);
    assert_int_equal(build_result_add_placeholders(&b, out, &err), 0);
    struct stat st;
    assert_true(stat(kept, &st) == 0 && st.st_size == 5);
    assert_true(said.n_names == 0 && said.n_layers == 1);
    assert_string_equal(said.layers[0], layer);
    build_base_close(&b);
    arena_fini(&a);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

static void test_no_link_leads_out_of_the_context(void **) {
    char dir[] = "/tmp/orlop-build-XXXXXX";
    struct strv none = {0}, found = {0};
    struct err err = {0};
    assert_non_null(mkdtemp(dir));
    auto_fd int at = open(dir, O_PATH | O_CLOEXEC);
    auto_free char *context = mem_printf("%s/app", dir), *views = mem_printf("%s/views", dir),
                   *seen = NULL;
    assert_int_equal(files_write_in_dir(dir, "", 0, &err, "app/sub/a"), 0);
    assert_int_equal(files_write_in_dir(dir, "", 0, &err, "app-private/a"), 0);
    assert_int_equal(symlinkat("../app-private", at, "app/out"), 0);
    assert_int_equal(symlinkat("sub", at, "app/in"), 0);
    struct view v = {.context = context, .patterns = &none, .root = "out"};
    assert_int_equal(view_prepare(&v, views, &seen, &err), -ENOENT);
    v.root = "in";
    assert_int_equal(view_prepare(&v, views, &seen, &err), 0);
    v.root = "";
    assert_true(view_is_dir(&v, "in") && !view_is_dir(&v, "out"));
    assert_int_equal(view_find(&v, "*/a", &found, &err), 0);
    assert_int_equal(found.n, 2);
    strv_fini(&found);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

static void test_a_step_has_no_keyring_and_no_user_namespace(void **) {
    json_t *profile = json_pack("{s:[{s:[s,s,s], s:s}, {s:[s,s], s:s}]}", "syscalls", "names",
                                "keyctl", "read", "clone", "action", "SCMP_ACT_ALLOW", "names",
                                "clone3", "socket", "action", "SCMP_ACT_ALLOW");
    step_seccomp_restrict(NULL);
    step_seccomp_restrict(profile);
    auto_free char *text = json_dumps(json_object_get(profile, "syscalls"), JSON_COMPACT);
    for (char *at = text; (at = strchr(at, '"')) != NULL;) *at = '\'';
    assert_string_equal(
        text, "[{'names':['read'],'action':'SCMP_ACT_ALLOW'},"
              "{'names':['keyctl'],'action':'SCMP_ACT_ERRNO','errnoRet':1},"
              "{'names':['clone3'],'action':'SCMP_ACT_ERRNO','errnoRet':38},"
              "{'names':['clone'],'action':'SCMP_ACT_ALLOW','args':"
              "[{'index':0,'value':268435456,'valueTwo':0,'op':'SCMP_CMP_MASKED_EQ'}]},"
              "{'names':['clone'],'action':'SCMP_ACT_ERRNO','errnoRet':1,'args':"
              "[{'index':0,'value':268435456,'valueTwo':268435456,'op':'SCMP_CMP_MASKED_EQ'}]},"
              "{'names':['socket'],'action':'SCMP_ACT_ALLOW','args':"
              "[{'index':0,'value':38,'op':'SCMP_CMP_LT'}]}]");
    json_decref(profile);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_folder_or_services_are_built_by_what_is_there),
        cmocka_unit_test(test_call_keeps_secrets_out_of_the_arguments),
        cmocka_unit_test(test_call_knows_which_image_is_missing),
        cmocka_unit_test(test_a_tenants_image_is_no_base_unless_it_is_named),
        cmocka_unit_test(test_a_pulled_image_is_no_base_unless_from_names_it),
        cmocka_unit_test(test_a_step_mounts_what_is_of_its_build),
        cmocka_unit_test(test_a_step_reaches_no_container_and_no_metadata),
        cmocka_unit_test(test_a_step_has_no_keyring_and_no_user_namespace),
        cmocka_unit_test(test_a_list_says_neither_names_nor_layers),
        cmocka_unit_test(test_no_link_leads_out_of_the_context),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
