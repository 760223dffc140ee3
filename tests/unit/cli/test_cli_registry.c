// SPDX-License-Identifier: Apache-2.0
/* Logins in Docker's config.json: whose is which, in every spelling that people's files have; credential helpers. */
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
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/images/registry_auth.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static void parse(struct registry_file *f, const char *path, const char *text, size_t n) {
    registry_file_parse(f, mem_strdup(path), mem_strndup(text, n), n);
}

/* "user:secret" for REPOSITORY, "none", or the sentence. */
static const char *login_in(const struct registry_auths *a, const char *repository) {
    static char text[512];
    struct registry_login l = {0};
    struct err err = {0};
    int r = registry_auths_find(a, repository, &l, &err);
    if (r == 0)
        snprintf(text, sizeof text, "%s%s:%s", l.refresh ? "refresh " : "", l.user, l.secret);
    else
        snprintf(text, sizeof text, "%s", r == -ENOENT ? "none" : err.text);
    registry_login_fini(&l);
    return text;
}

static const char *login_of(const char *file, const char *environment, const char *repository) {
    struct registry_auths a = {0};
    parse(&a.files[REGISTRY_DOCKER], "config.json", file, strlen(file));
    if (environment)
        parse(&a.files[REGISTRY_ENVIRONMENT], "DOCKER_AUTH_CONFIG", environment,
              strlen(environment));
    const char *text = login_in(&a, repository);
    registry_auths_close(&a);
    return text;
}

static void test_login_is_found_in_every_spelling(void **) {
    static const struct {
        const char *key, *repository, *want;
    } cases[] = {
        {"https://index.docker.io/v1/", "docker.io/library/nginx:1", "a:b"},
        {"index.docker.io", "docker.io/library/nginx:1", "a:b"},
        {"docker.io", "docker.io/me/x:1", "a:b"},
        {"registry-1.docker.io", "docker.io/me/x:1", "none"},
        {"ghcr.io", "ghcr.io/me/x:1", "a:b"},
        {"https://ghcr.io", "ghcr.io/me/x:1", "a:b"},
        {"http://host:5000/v2/", "host:5000/x:1", "a:b"},
        {"host:5000", "host/x:1", "none"},
        {"host", "host:5000/x:1", "none"},
        {"quay.io/team", "quay.io/team/x:1", "a:b"},
        {"quay.io/team", "quay.io/teams/x:1", "none"},
        {"quay.io/team/x", "quay.io/team/x:1", "a:b"},
        {"ghcr.io", "ghcr.io.example.org/x:1", "none"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        char file[256];
        snprintf(file, sizeof file, "{\"auths\": {\"%s\": {\"auth\": \"YTpi\"}}}", cases[i].key);
        if (!str_eq(login_of(file, NULL, cases[i].repository), cases[i].want))
            fail_msg("%s for %s", cases[i].key, cases[i].repository);
    }
}

static void test_the_longest_key_wins(void **) {
    static const char file[] = "{\"auths\": {\"quay.io\": {\"auth\": \"YTpi\"}, "
                               "\"quay.io/team\": {\"auth\": \"Yzpk\"}}}";
    assert_string_equal(login_of(file, NULL, "quay.io/team/x:1"), "c:d");
    assert_string_equal(login_of(file, NULL, "quay.io/other/x:1"), "a:b");
}

/* What a login writes now is not overruled by what an old one has left in another spelling. */
static void test_of_several_spellings_the_one_that_a_login_writes_wins(void **) {
    static const struct {
        const char *old, *key, *repository;
    } cases[] = {
        {"https://127.0.0.1:5000", "127.0.0.1:5000", "127.0.0.1:5000/bb:1"},
        {"http://127.0.0.1:5000/v2/", "127.0.0.1:5000", "127.0.0.1:5000/bb:1"},
        {"docker.io", "https://index.docker.io/v1/", "docker.io/library/nginx:1"},
        {"index.docker.io", "https://index.docker.io/v1/", "docker.io/library/nginx:1"},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        for (int turn = 0; turn < 2; turn++) {
            char file[512];
            bool first = turn == 0;
            snprintf(file, sizeof file,
                     "{\"auths\": {\"%s\": {\"auth\": \"%s\"}, \"%s\": {\"auth\": \"%s\"}}}",
                     first ? cases[i].old : cases[i].key, first ? "YTpi" : "Yzpk",
                     first ? cases[i].key : cases[i].old, first ? "Yzpk" : "YTpi");
            assert_string_equal(login_of(file, NULL, cases[i].repository), "c:d");
        }
}

static void test_files_as_docker_reads_them(void **) {
    static const struct {
        const char *name, *text;
        size_t n; /* 0: it is a string */
    } cases[] = {
        {"a line in the middle", "{\"auths\": {\"h.io\": {\"auth\": \"YT\\npi\\r\\n\"}}}", 0},
        {"letters of another case", "{\"Auths\": {\"h.io\": {\"Auth\": \"YTpi\"}}}", 0},
        {"a key twice", "{\"a\": 1, \"a\": 2, \"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}", 0},
        {"a mark", "\xef\xbb\xbf{\"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}", 0},
        {"Latin-1 in a value", "{\"x\": \"K\xf6ln\", \"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}",
         0},
        {"a helper of another machine",
         "{\"credsStore\": \"none-of-this-name\", \"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}", 0},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        if (!str_eq(login_of(cases[i].text, NULL, "h.io/x:1"), "a:b"))
            fail_msg("%s: %s", cases[i].name, login_of(cases[i].text, NULL, "h.io/x:1"));
    static const char *const nothing[] = {"", "\n", "null", "\xef\xbb\xbf", "{}"};
    for (size_t i = 0; i < array_len(nothing); i++)
        assert_string_equal(login_of(nothing[i], NULL, "h.io/x:1"), "none");
}

static void test_entries_of_all_kinds(void **) {
    /* "_json_key:{\"a\": \"b:c\"}\n" with two NULs behind it */
    assert_string_equal(login_of("{\"auths\": {\"gcr.io\": {\"auth\": "
                                 "\"X2pzb25fa2V5OnsiYSI6ICJiOmMifQoAAA==\"}}}",
                                 NULL, "gcr.io/x:1"),
                        "_json_key:{\"a\": \"b:c\"}\n");
    assert_string_equal(
        login_of("{\"auths\": {\"h.io\": {\"identitytoken\": \"t\"}}}", NULL, "h.io/x:1"),
        "refresh <token>:t");
    assert_string_equal(login_of("{\"auths\": {\"h.io\": {}}}", NULL, "h.io/x:1"), "none");
    assert_string_equal(login_of("", NULL, "h.io/x:1"), "none");
    assert_string_equal(login_of("{\"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}",
                                 "{\"auths\": {\"h.io\": {\"auth\": \"Yzpk\"}}}", "h.io/x:1"),
                        "c:d");
}

static void test_a_damaged_file_shows_no_secret(void **) {
    assert_string_equal(login_of("{\"auths\":\n {\"h\": SECRET}}", NULL, "h.io/x:1"),
                        "config.json: invalid JSON at line 2, column 13");
    assert_string_equal(login_of("[]", NULL, "h.io/x:1"), "config.json is not a JSON object");
    assert_non_null(
        strstr(login_of("{\"auths\": {\"h.io\": {\"auth\": \"SECRET\"}}}", NULL, "h.io/x:1"),
               "malformed"));
    assert_null(strstr(
        login_of("{\"auths\": {\"h.io\": {\"auth\": \"SECRET\"}}}", NULL, "h.io/x:1"), "SECRET"));
}

static void test_keys(void **) {
    static const char *const cases[][2] = {
        {"", "https://index.docker.io/v1/"},
        {"docker.io", "https://index.docker.io/v1/"},
        {"https://index.docker.io/v1/", "https://index.docker.io/v1/"},
        {"https://ghcr.io/", "ghcr.io"},
        {"localhost:5000", "localhost:5000"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *key = registry_canonical_key(cases[i][0]);
        assert_string_equal(key, cases[i][1]);
    }
}

/* ---- with files ---- */

struct rig {
    char dir[64], path[128], old_path[2048];
};

static int setup(void **state) {
    struct rig *r = mem_zalloc(sizeof *r);
    snprintf(r->dir, sizeof r->dir, "%s/orlop-login-XXXXXX", P_tmpdir);
    if (!mkdtemp(r->dir)) return -1;
    snprintf(r->path, sizeof r->path, "%s/config.json", r->dir);
    snprintf(r->old_path, sizeof r->old_path, "%s", getenv("PATH"));
    setenv("DOCKER_CONFIG", r->dir, 1);
    setenv("XDG_RUNTIME_DIR", r->dir, 1);
    setenv("XDG_CONFIG_HOME", r->dir, 1);
    unsetenv("DOCKER_AUTH_CONFIG");
    unsetenv("REGISTRY_AUTH_FILE");
    *state = r;
    return 0;
}

static int teardown(void **state) {
    struct rig *r = *state;
    setenv("PATH", r->old_path, 1);
    int e = fd_remove_tree(AT_FDCWD, r->dir);
    mem_free(r);
    return e;
}

static void put(const char *path, const char *text, mode_t mode) {
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), mode), 0);
}

static void test_store_and_erase_leave_the_rest(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    bool plain = false;
    auto_free char *text = NULL;
    size_t n;
    struct stat st;
    put(r->path,
        "{\"HttpHeaders\": {\"A\": \"b\"}, \"auths\": {\"ghcr.io\": {\"auth\": \"YTpi\"}}}", 0644);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    const struct registry_login l = {(char[]){"u"}, (char[]){"p:q"}, false};
    assert_int_equal(registry_auths_store(&a, "host:5000", &l, &plain, &err), 0);
    assert_true(plain);
    registry_auths_close(&a);
    assert_int_equal(stat(r->path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    struct registry_login found = {0};
    assert_int_equal(registry_auths_find(&a, "host:5000/x:1", &found, &err), 0);
    assert_string_equal(found.secret, "p:q");
    registry_login_fini(&found);
    assert_int_equal(registry_auths_erase(&a, "host:5000", &err), 0);
    assert_int_equal(registry_auths_erase(&a, "host:5000", &err), -ENOENT);
    registry_auths_close(&a);
    assert_int_equal(fd_read_file(AT_FDCWD, r->path, 4096, &text, &n), 0);
    assert_non_null(strstr(text, "HttpHeaders"));
    assert_non_null(strstr(text, "YTpi"));
    assert_null(strstr(text, "host:5000"));
}

static void test_helper_is_asked_and_a_missing_one_named(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct registry_login l = {0};
    struct err err = {0};
    char helper[128];
    snprintf(helper, sizeof helper, "%s/docker-credential-fake", r->dir);
    put(helper,
        "#!/bin/sh\nread -r key\n[ \"$1 $key\" = 'get ghcr.io' ] || { echo credentials not found "
        "in native "
        "keychain; exit 1; }\necho '{\"ServerURL\": \"x\", \"Username\": \"<token>\", \"Secret\": "
        "\"s\"}'\n",
        0755);
    put(r->path, "{\"credsStore\": \"fake\", \"credHelpers\": {\"gone.io\": \"gone\"}}", 0600);
    auto_free char *path = mem_printf("%s:%s", r->dir, r->old_path);
    setenv("PATH", path, 1);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_int_equal(registry_auths_find(&a, "ghcr.io/x:1", &l, &err), 0);
    assert_true(l.refresh);
    assert_string_equal(l.secret, "s");
    registry_login_fini(&l);
    assert_int_equal(registry_auths_find(&a, "other.io/x:1", &l, &err), -ENOENT);
    assert_int_equal(registry_auths_find(&a, "gone.io/x:1", &l, &err), -ENOPKG);
    assert_non_null(strstr(err.text, "docker-credential-gone"));
    registry_auths_close(&a);
}

static void test_a_logout_takes_every_spelling(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    put(r->path,
        "{\"auths\": {\"https://h.io\": {\"auth\": \"YTpi\"}, \"h.io\": {\"auth\": \"Yzpk\"}, "
        "\"h.io/team\": {\"auth\": \"YTpi\"}}}",
        0600);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_string_equal(registry_auths_source_path(&a, "h.io"), r->path);
    assert_int_equal(registry_auths_erase(&a, "h.io", &err), 0);
    assert_null(registry_auths_source_path(&a, "h.io"));
    assert_string_equal(login_in(&a, "h.io/team/x:1"), "a:b");
    registry_auths_close(&a);
}

/* Nothing is lost of a file that cannot be read, and who needs no login from it goes on. */
static void test_a_damaged_file_is_left_as_it_is(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    bool plain;
    auto_free char *text = NULL;
    size_t n;
    const struct registry_login l = {(char[]){"u"}, (char[]){"p"}, false};
    put(r->path, "{\"a\": 1,}", 0600);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_null(registry_auths_writable_file(&a)->doc);
    assert_int_equal(registry_auths_store(&a, "h.io", &l, &plain, &err), -EBADMSG);
    assert_int_equal(registry_auths_erase(&a, "h.io", &err), -EBADMSG);
    assert_non_null(strstr(login_in(&a, "h.io/x:1"), "config.json: invalid JSON at line 1"));
    registry_auths_close(&a);
    assert_int_equal(fd_read_file(AT_FDCWD, r->path, 4096, &text, &n), 0);
    assert_string_equal(text, "{\"a\": 1,}");
}

static void test_podmans_logins_are_found_behind_dockers(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    char dir[128], podman[160], named[128];
    bool plain;
    const struct registry_login l = {(char[]){"u"}, (char[]){"p"}, false};
    snprintf(dir, sizeof dir, "%s/containers", r->dir);
    snprintf(podman, sizeof podman, "%s/auth.json", dir);
    snprintf(named, sizeof named, "%s/named.json", r->dir);
    assert_int_equal(mkdir(dir, 0700), 0);
    put(podman,
        "{\"auths\": {\"quay.io/team\": {\"auth\": \"YTpi\"}, \"h.io\": {\"auth\": \"YTpi\"}}}",
        0600);
    put(r->path, "{\"auths\": {\"h.io\": {\"auth\": \"Yzpk\"}}}", 0600);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_string_equal(login_in(&a, "quay.io/team/x:1"), "a:b");
    assert_string_equal(login_in(&a, "h.io/x:1"), "c:d");
    registry_auths_close(&a);

    setenv("REGISTRY_AUTH_FILE", named, 1); /* it is made by the first login */
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_non_null(strstr(login_in(&a, "x.io/x:1"), named));
    assert_int_equal(registry_auths_store(&a, "h.io", &l, &plain, &err), 0);
    assert_string_equal(registry_auths_source_path(&a, "h.io"), named);
    registry_auths_close(&a);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_string_equal(login_in(&a, "h.io/x:1"), "u:p");
    assert_string_equal(login_in(&a, "quay.io/team/x:1"), "a:b");
    registry_auths_close(&a);
    unsetenv("REGISTRY_AUTH_FILE");
}

static void test_podmans_logins_of_somebody_else_are_none(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    char dir[128], podman[160];
    if (geteuid() != 0) skip();
    snprintf(dir, sizeof dir, "%s/containers", r->dir);
    snprintf(podman, sizeof podman, "%s/auth.json", dir);
    assert_int_equal(chmod(r->dir, 0755), 0);
    assert_int_equal(mkdir(dir, 0700), 0);
    put(podman, "{\"auths\": {\"h.io\": {\"auth\": \"YTpi\"}}}", 0600);
    assert_int_equal(seteuid(65534), 0);
    int opened = registry_auths_open(&a, &err);
    assert_int_equal(seteuid(0), 0);
    assert_int_equal(opened, 0);
    assert_string_equal(login_in(&a, "h.io/x:1"), "none");
    registry_auths_close(&a);
}

/* From the moment on when it has its name: what is there a moment later may be a link to anything. */
static void test_a_file_of_somebody_else_stays_his(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    struct stat st;
    bool plain;
    const struct registry_login l = {(char[]){"u"}, (char[]){"p"}, false};
    char events[4096] __attribute__((aligned(8)));
    if (geteuid() != 0) skip();
    put(r->path, "{}", 0600);
    assert_int_equal(chown(r->path, 65534, 65534), 0);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    auto_fd int watch = inotify_init1(IN_CLOEXEC);
    assert_true(inotify_add_watch(watch, r->dir, IN_ATTRIB | IN_MOVED_TO) >= 0);
    assert_int_equal(registry_auths_store(&a, "h.io", &l, &plain, &err), 0);
    registry_auths_close(&a);
    assert_true(stat(r->path, &st) == 0 && st.st_uid == 65534 && (st.st_mode & 0777) == 0600);
    uint32_t last = 0;
    ssize_t n = read(watch, events, sizeof events);
    for (ssize_t at = 0; at < n;) {
        const struct inotify_event *e = (const void *) (events + at);
        last = e->mask;
        at += (ssize_t) (sizeof *e + e->len);
    }
    assert_int_equal(last, IN_MOVED_TO);
}

static void test_a_helper_that_cannot_run_is_named(void **state) {
    struct rig *r = *state;
    struct registry_auths a;
    struct err err = {0};
    char helper[128];
    snprintf(helper, sizeof helper, "%s/docker-credential-crlf", r->dir);
    put(helper, "#!/bin/sh\r\necho\r\n", 0755);
    put(r->path, "{\"credsStore\": \"crlf\"}", 0600);
    auto_free char *path = mem_printf("%s:%s", r->dir, r->old_path);
    setenv("PATH", path, 1);
    assert_int_equal(registry_auths_open(&a, &err), 0);
    assert_non_null(strstr(login_in(&a, "h.io/x:1"), "docker-credential-crlf cannot be run"));
    put(helper, "#!/bin/sh\necho '{\"username\": \"a\", \"secret\": \"b\"}'\n", 0755);
    assert_string_equal(login_in(&a, "h.io/x:1"), "a:b");
    registry_auths_close(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_login_is_found_in_every_spelling),
        cmocka_unit_test(test_the_longest_key_wins),
        cmocka_unit_test(test_of_several_spellings_the_one_that_a_login_writes_wins),
        cmocka_unit_test(test_files_as_docker_reads_them),
        cmocka_unit_test(test_entries_of_all_kinds),
        cmocka_unit_test(test_a_damaged_file_shows_no_secret),
        cmocka_unit_test(test_keys),
        cmocka_unit_test_setup_teardown(test_store_and_erase_leave_the_rest, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_logout_takes_every_spelling, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_file_is_left_as_it_is, setup, teardown),
        cmocka_unit_test_setup_teardown(test_podmans_logins_are_found_behind_dockers, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_podmans_logins_of_somebody_else_are_none, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_file_of_somebody_else_stays_his, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_helper_that_cannot_run_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(test_helper_is_asked_and_a_missing_one_named, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
