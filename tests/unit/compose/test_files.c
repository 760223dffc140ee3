// SPDX-License-Identifier: Apache-2.0
/* Which files of a project are found and read, and what is said of them: links, odd names, others' files, files that
 * containers can write. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/compose/cf.h"
#include "proto/base/fd.h"
#include "rig.h"

static char *model_of(const char *file, char *const *environ) {
    struct compose_options o = {.environ = environ};
    struct compose_project *p;
    struct memory m;
    if (file) assert_int_equal(strv_add(&o.files, file), 0);
    assert_int_equal(compose_load(&o, &p), 0);
    assert_int_equal(compose_print_json(p, open_memory(&m)), 0);
    fclose(m.f);
    compose_project_free(p);
    strv_fini(&o.files);
    return m.text;
}

static void put(const char *path, const char *text) {
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

/* As Docker has them; but it is said, and where. */
static void test_letters_that_are_not_utf8_are_told_of(void **) {
    char dir[] = "/tmp/compose-latin-XXXXXX", before[4096];
    char variable[] = "C=K\366ln", unused[] = "UNUSED=\366";
    char *const variables[] = {variable, unused, NULL};
    struct compose_options o = {.environ = variables};
    struct compose_project *p;
    struct memory model, issues;
    assert_non_null(getcwd(before, sizeof before));
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    put("latin", "# \366\nA=1\nB=K\366ln\n");
    put("compose.yaml", "services: {a: {image: x, env_file: latin, label_file: latin, "
                        "environment: [C, 'D=$C']}}\n");
    assert_int_equal(compose_load(&o, &p), 0);
    assert_int_equal(compose_print_json(p, open_memory(&model)), 0);
    compose_print_issues(p, open_memory(&issues));
    fclose(model.f);
    fclose(issues.f);
    static const char *const wanted[] = {"\"B\": \"K\xEF\xBF\xBDln\"", "\"C\": \"K\xEF\xBF\xBDln\"",
                                         "\"D\": \"K\xEF\xBF\xBDln\""};
    for (size_t i = 0; i < array_len(wanted); i++)
        if (!strstr(model.text, wanted[i])) fail_msg("%s is not in %s", wanted[i], model.text);
    assert_non_null(strstr(issues.text, "latin:3:1: "));
    assert_non_null(strstr(issues.text, "B contains invalid UTF-8"));
    assert_non_null(strstr(issues.text, "C contains invalid UTF-8"));
    assert_null(strstr(issues.text, "UNUSED"));
    free(model.text);
    free(issues.text);
    compose_project_free(p);
    assert_int_equal(unlink("latin") + unlink("compose.yaml") + chdir(before) + rmdir(dir), 0);
}

static char *file_of(const char *path, bool json) {
    struct compose_options o = {.environ = (char *[]){NULL}};
    struct compose_project *p;
    struct memory m;
    assert_int_equal(strv_add(&o.files, path), 0);
    assert_int_equal(compose_load(&o, &p), 0);
    assert_int_equal(json ? compose_print_json_file(p, open_memory(&m))
                          : compose_print_yaml(p, open_memory(&m)),
                     0);
    fclose(m.f);
    compose_project_free(p);
    strv_fini(&o.files);
    return m.text;
}

static void test_what_is_printed_reads_as_the_same_again(void **) {
    char dir[] = "/tmp/compose-again-XXXXXX", before[4096];
    assert_non_null(getcwd(before, sizeof before));
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    put("a.yaml", "name: n\nservices: {a: {image: x, environment: {A: 'pa$$word'}, "
                  "command: echo $$HOME}}\n");
    for (int json = 0; json < 2; json++) {
        char *first = file_of("a.yaml", json);
        put("b.yaml", first);
        char *again = file_of("b.yaml", json);
        assert_non_null(strstr(first, "pa$$word"));
        assert_string_equal(first, again);
        free(first);
        free(again);
    }
    assert_int_equal(unlink("a.yaml") + unlink("b.yaml") + chdir(before) + rmdir(dir), 0);
}

/* Its name, and the paths that begin there; and PWD when no shell has set it. */
static void test_load_by_a_link_to_the_folder_is_the_same(void **) {
    char dir[] = "/tmp/compose-link-XXXXXX", before[4096], pwd[4096] = "PWD=";
    char *const none[] = {NULL}, *const shell[] = {pwd, NULL};
    assert_non_null(getcwd(before, sizeof before));
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir) + mkdir("real", 0700) + symlink("real", "link"), 0);
    assert_non_null(getcwd(pwd + 4, sizeof pwd - 4));
    FILE *f = fopen("real/compose.yaml", "we");
    fputs("services: {a: {image: x, volumes: ['../data:/a', './b:/b', '${PWD:?}/c:/c']}}\n", f);
    fclose(f);
    char *by_folder = model_of("real/compose.yaml", none);
    char *by_link = model_of("link/compose.yaml", none);
    assert_int_equal(chdir("link"), 0);
    char *inside = model_of(NULL, shell);
    assert_non_null(strstr(by_folder, "\"name\": \"real\""));
    assert_string_equal(by_link, by_folder);
    assert_string_equal(inside, by_folder);
    free(by_folder);
    free(by_link);
    free(inside);
    assert_int_equal(chdir(dir) + unlink("real/compose.yaml") + unlink("link") + rmdir("real"), 0);
    assert_int_equal(chdir(before) + rmdir(dir), 0);
}

/* --env-file, COMPOSE_ENV_FILES, .env: the first of them alone. */
static void test_env_files_are_those_that_are_named(void **) {
    static const struct {
        const char *environ[3], *image;
    } t[] = {{{NULL}, "nginx:dot"},
             {{"COMPOSE_ENV_FILES=a.env,b.env"}, "nginx:b"},
             {{"COMPOSE_DISABLE_ENV_FILE=true"}, "nginx:none"},
             {{"COMPOSE_ENV_FILES=a.env", "TAG=os"}, "nginx:os"}};
    assert_int_equal(chdir(TEST_DATA "/env-files"), 0);
    for (size_t i = 0; i < array_len(t); i++) {
        struct compose_options o = {.environ = (char *const *) (uintptr_t) t[i].environ};
        struct compose_project *p;
        assert_int_equal(compose_load(&o, &p), 0);
        assert_string_equal(cf_get_str(cf_get(cf_get(p->model, "services"), "web"), "image"),
                            t[i].image);
        compose_project_free(p);
    }
}

/* Each service takes twice what the one before has: 2^40 ways to the first. */
static void write_text(const char *path, const char *text) {
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

/* What a terminal or a reader of JSON gets of a name that a stranger chose. */
static void test_name_of_a_file_may_be_any_bytes(void **) {
    char dir[] = "/tmp/orlop-compose-XXXXXX", path[64];
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/\xff\x1b[31m.yaml", dir);
    write_text(path, "servces: {}\nx-twice: {\"\\e\": 1, \"\\e\": 2}\n");
    struct compose_options o = {.environ = environment};
    struct compose_project *p;
    assert_int_equal(strv_add(&o.files, path), 0);
    assert_true(compose_load(&o, &p) < 0);
    struct memory shown, json;
    open_memory(&shown);
    compose_print_issues(p, shown.f);
    fclose(shown.f);
    open_memory(&json);
    compose_print_error(p, json.f);
    fclose(json.f);
    assert_non_null(strstr(shown.text, "servces"));
    assert_non_null(strstr(json.text, "\\ufffd\\u001b[31m.yaml"));
    const struct memory *both[] = {&shown, &json};
    for (size_t i = 0; i < 2; i++) {
        assert_true(str_is_utf8(both[i]->text, both[i]->len));
        assert_null(strchr(both[i]->text, '\x1b'));
        free(both[i]->text);
    }
    compose_project_free(p);
    strv_fini(&o.files);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

static size_t issues_in(const char *dir) {
    struct compose_options o = {.environ = environment, .project_directory = dir};
    const struct compose_issue *list;
    struct compose_project *p;
    assert_int_equal(compose_load(&o, &p), 0);
    size_t n = compose_issues(p, &list);
    compose_project_free(p);
    return n;
}

static void test_second_default_file_is_told_unless_it_is_the_same(void **) {
    char dir[] = "/tmp/orlop-compose-XXXXXX", path[64], link[64];
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/docker-compose.yml", dir);
    snprintf(link, sizeof link, "%s/compose.yaml", dir);
    write_text(path, "services: {a: {image: a}}\n");
    assert_int_equal(symlink("docker-compose.yml", link), 0);
    assert_int_equal(issues_in(dir), 0);
    assert_int_equal(unlink(link), 0);
    write_text(link, "services: {a: {image: a}}\n");
    assert_int_equal(issues_in(dir), 1);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

/* The image of the project in DIR, and how many files were passed over. */
static void assert_found(const char *dir, const char *image, size_t passed) {
    const struct compose_options o = {
        .environ = environment, .project_directory = dir, .project_name = "t"};
    const struct compose_issue *issues;
    struct compose_project *p;
    struct arena a;
    Orlop__App *app;
    arena_init(&a, 1 << 20);
    assert_int_equal(compose_load(&o, &p), 0);
    assert_int_equal(compose_to_manifest(p, &a, &app), 0);
    assert_string_equal(app->services[0]->image, image);
    assert_int_equal(compose_issues(p, &issues), passed);
    arena_fini(&a);
    compose_project_free(p);
}

static void test_files_of_others_in_a_shared_folder_are_not_found(void **) {
    static const char *const theirs[][2] = {
        {"compose.yaml", "services: {a: {image: first}}\n"},
        {"compose.override.yml", "services: {a: {image: theirs}}\n"},
        {".env", "IMAGE=variable\n"}};
    char dir[] = "/tmp/orlop-compose-XXXXXX", path[64];
    if (geteuid() != 0) skip();
    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < array_len(theirs); i++) {
        snprintf(path, sizeof path, "%s/%s", dir, theirs[i][0]);
        write_text(path, theirs[i][1]);
        assert_int_equal(chown(path, 65534, 65534), 0);
    }
    assert_found(dir, "theirs", 0);
    assert_int_equal(chmod(dir, 01777), 0);
    assert_int_equal(setenv("SUDO_UID", "65534", 1), 0);
    assert_found(dir, "theirs", 0);
    assert_int_equal(unsetenv("SUDO_UID"), 0);
    snprintf(path, sizeof path, "%s/compose.yml", dir);
    write_text(path, "services: {a: {image: '${IMAGE:-ours}'}}\n");
    assert_found(dir, "ours", 3);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

/* The image, the variable and the secret of the one service. WANTED NULL: it is refused. */
static void assert_deployed(const struct compose_options *o, const char *wanted) {
    struct compose_project *p;
    struct arena a;
    Orlop__App *app;
    char got[128];
    arena_init(&a, 1 << 20);
    int r = compose_load(o, &p);
    if (!r) r = compose_to_manifest(p, &a, &app);
    assert_int_equal(r, wanted ? 0 : -EINVAL);
    if (!r) {
        const ProtobufCBinaryData *secret = &app->secrets[0]->data;
        snprintf(got, sizeof got, "%s %s %.*s", app->services[0]->image,
                 app->services[0]->environment[0]->value, (int) secret->len, secret->data);
        assert_string_equal(got, wanted);
    }
    arena_fini(&a);
    compose_project_free(p);
}

static void put_project(const char *image, const char *mount) {
    char text[400];
    snprintf(text, sizeof text,
             "name: h\nservices: {a: {image: %s, environment: [V=$V], secrets: [s], volumes: "
             "['%s']}}\nsecrets: {s: {file: sub/s}}\n"
             "volumes: {vol: {driver_opts: {type: none, o: bind, device: .}}}\n",
             image, mount);
    put("compose.yaml", text);
}

static void test_files_that_containers_can_write_are_held(void **) {
    static const struct {
        const char *mount, *later, *with_override;
    } mounts[] = {{".:/m", "first 1 ours", NULL},
                  {"./link:/m", "first 1 ours", NULL},
                  {"vol:/m", "first 1 ours", NULL},
                  {"./sub:/m", "second  ours", "third  ours"},
                  {"./su:/m", "second  other", "third  other"},
                  {".:/m:ro", "second  other", "third  other"}};
    char before[4096];
    assert_non_null(getcwd(before, sizeof before));
    for (size_t i = 0; i < array_len(mounts); i++) {
        char dir[] = "/tmp/orlop-compose-XXXXXX";
        struct compose_options o = {0};
        assert_non_null(mkdtemp(dir));
        assert_int_equal(chdir(dir), 0);
        assert_int_equal(mkdir("sub", 0700) | symlink(".", "link"), 0);
        put_project("first", mounts[i].mount);
        put(".env", "V=1\n");
        put("sub/s", "ours");
        put("other", "other");
        o.held = compose_frozen_new();
        compose_freeze_writable_files(&o);
        assert_deployed(&o, "first 1 ours");
        put_project("second", mounts[i].mount);
        assert_int_equal(unlink(".env") | unlink("sub/s"), 0);
        assert_int_equal(symlink("../other", "sub/s"), 0);
        assert_deployed(&o, mounts[i].later);
        put("compose.override.yaml", "services: {a: {image: third}}\n");
        assert_deployed(&o, mounts[i].with_override);
        compose_frozen_free(o.held);
        assert_int_equal(chdir(before), 0);
        assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_letters_that_are_not_utf8_are_told_of),
        cmocka_unit_test(test_what_is_printed_reads_as_the_same_again),
        cmocka_unit_test(test_load_by_a_link_to_the_folder_is_the_same),
        cmocka_unit_test(test_env_files_are_those_that_are_named),
        cmocka_unit_test(test_name_of_a_file_may_be_any_bytes),
        cmocka_unit_test(test_second_default_file_is_told_unless_it_is_the_same),
        cmocka_unit_test(test_files_of_others_in_a_shared_folder_are_not_found),
        cmocka_unit_test(test_files_that_containers_can_write_are_held),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
