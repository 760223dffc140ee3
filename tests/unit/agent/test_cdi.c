// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/cdi/cdi.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static char dir[64], low[80], high[80];

struct answer {
    struct arena arena;
    struct cdi_edits edits;
    struct err err;
    int r;
};
static struct answer is;

static int setup(void **state) {
    (void) state;
    snprintf(dir, sizeof dir, "/tmp/orlop-cdi-XXXXXX");
    if (!mkdtemp(dir)) return -1;
    snprintf(low, sizeof low, "%s/low", dir);
    snprintf(high, sizeof high, "%s/high", dir);
    return fd_mkdirs(AT_FDCWD, low, 0700) < 0 ? -1 : fd_mkdirs(AT_FDCWD, high, 0700);
}

static int teardown(void **state) {
    (void) state;
    arena_fini(&is.arena);
    is = (struct answer){.r = 0};
    return fd_remove_tree(AT_FDCWD, dir);
}

static void put(const char *folder, const char *name, const char *text) {
    char path[160];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600), 0);
}

/* Asks for NAMES, "kind=name" each with blanks between them; "=name" is a GPU. */
static int ask(const char *names) {
    const struct cdi_dirs dirs = {.v = {low, high, "/nowhere"}, .n = 3};
    Orlop__DeviceRequest list[8], *v[8];
    char copy[256], *save = NULL;
    size_t n = 0;
    snprintf(copy, sizeof copy, "%s", names);
    for (char *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save), n++) {
        orlop__device_request__init(&list[n]);
        v[n] = &list[n];
        list[n].name = strchr(w, '=') + 1;
        str_writable(list[n].name)[-1] = 0;
        list[n].kind = w;
    }
    arena_fini(&is.arena);
    memset(&is, 0, sizeof is);
    arena_init(&is.arena, 1 << 20);
    return is.r = cdi_resolve(&dirs, v, n, &is.arena, &is.edits, &is.err);
}

static void assert_says(const char *names, int code, const char *part) {
    if (ask(names) != code) fail_msg("%s: %d %s", names, is.r, is.err.text);
    if (!strstr(is.err.text, part)) fail_msg("\"%s\" is not in: %s", part, is.err.text);
}

#define FILE_OF(kind, devices)                                                                     \
    "{\"cdiVersion\":\"0.6.0\",\"kind\":\"" kind "\",\"devices\":[" devices "]}"
#define DEVICE(name, variable)                                                                     \
    "{\"name\":\"" name "\",\"containerEdits\":{\"env\":[\"" variable "\"]}}"

static void test_edits_of_a_file_and_of_its_device_are_decoded(void **state) {
    (void) state;
    put(low, "v.json",
        "{\"cdiVersion\":\"0.7.0\",\"kind\":\"vendor.com/class\",\"annotations\":{\"a\":\"b\"},"
        "\"containerEdits\":{\"env\":[\"ALL=1\"],\"additionalGIDs\":[0,44]},"
        "\"devices\":[{\"name\":\"other\",\"containerEdits\":{\"env\":[\"OTHER=1\"]}},"
        "{\"name\":\"a\",\"containerEdits\":{\"env\":[\"A=b=c\"],"
        "\"deviceNodes\":[{\"path\":\"/dev/a\",\"fileMode\":null},{\"path\":\"/dev/"
        "b\",\"hostPath\":\"/dev/zero\","
        "\"type\":\"c\",\"major\":1,\"minor\":5,\"permissions\":\"rw\",\"fileMode\":384,\"uid\":5,"
        "\"gid\":6}],"
        "\"mounts\":[{\"hostPath\":\"/lib/x\",\"containerPath\":\"/y\","
        "\"options\":[\"ro\",\"nosuid\",\"nodev\",\"rbind\",\"rprivate\"]}],"
        "\"hooks\":[{\"hookName\":\"createContainer\",\"path\":\"/bin/h\",\"args\":[\"h\",\"x\"],"
        "\"env\":[\"D=1\"],\"timeout\":3}]}}]}");
    assert_int_equal(ask("vendor.com/class=a vendor.com/class=a"), 0);
    const struct cdi_edits *e = &is.edits;
    assert_int_equal(e->n_env, 2); /* once, though it was asked for twice */
    assert_string_equal(e->env[0], "ALL=1");
    assert_string_equal(e->env[1], "A=b=c");
    assert_int_equal(e->n_groups, 1);
    assert_int_equal(e->groups[0], 44);
    assert_int_equal(e->n_nodes, 2);
    assert_string_equal(e->nodes[0].host_path, "/dev/a");
    assert_string_equal(e->nodes[0].access, "rwm");
    assert_int_equal(e->nodes[0].mode, 0666);
    assert_false(e->nodes[0].has_numbers);
    assert_string_equal(e->nodes[1].host_path, "/dev/zero");
    assert_true(e->nodes[1].has_numbers);
    assert_int_equal(e->nodes[1].type, 'c');
    assert_int_equal(e->nodes[1].minor, 5);
    assert_int_equal(e->nodes[1].mode, 0600);
    assert_int_equal(e->nodes[1].gid, 6);
    assert_int_equal(e->n_mounts, 1);
    assert_true(e->mounts[0].read_only && e->mounts[0].recursive);
    assert_int_equal(e->mounts[0].attributes, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
    assert_int_equal(e->n_hooks, 1);
    assert_int_equal(e->hooks[0]->n_args, 2);
    assert_string_equal(e->hooks[0]->env[0], "D=1");
    assert_int_equal(e->hooks[0]->timeout_ms, 3000);
}

/* As nvidia-ctk writes it. */
static void test_yaml_is_read(void **state) {
    (void) state;
    put(low, "nvidia.yaml",
        "---\ncdiVersion: 0.5.0\nkind: nvidia.com/gpu\ndevices:\n"
        "- name: \"0\"\n  containerEdits:\n    deviceNodes:\n    - path: /dev/nvidia0\n      "
        "major: 195\n"
        "      fileMode: 0600\n      type: c\n"
        "- name: all\n  containerEdits: {env: [\"N=all\"]}\n"
        "containerEdits:\n  hooks:\n  - hookName: createContainer\n    path: "
        "/usr/bin/nvidia-cdi-hook\n"
        "    args:\n    - nvidia-cdi-hook\n    - update-ldcache\n");
    if (ask("nvidia.com/gpu=0") < 0) fail_msg("%s", is.err.text);
    assert_int_equal(is.edits.nodes[0].major, 195);
    assert_int_equal(is.edits.nodes[0].mode, 0600);
    assert_true(is.edits.nodes[0].has_numbers);
    assert_string_equal(is.edits.hooks[0]->args[1], "update-ldcache");
    assert_int_equal(ask("=all"), 0);
    assert_string_equal(is.edits.env[0], "N=all");
}

static void test_gpus_are_nvidias_before_amds(void **state) {
    (void) state;
    put(low, "a.json", FILE_OF("amd.com/gpu", DEVICE("all", "BY=amd")));
    assert_int_equal(ask("=all"), 0);
    assert_string_equal(is.edits.env[0], "BY=amd");
    put(high, "n.json", FILE_OF("nvidia.com/gpu", DEVICE("all", "BY=nvidia")));
    assert_int_equal(ask("=all"), 0);
    assert_string_equal(is.edits.env[0], "BY=nvidia");
}

static void test_a_later_directory_wins_and_two_files_of_one_conflict(void **state) {
    (void) state;
    put(low, "1.json", FILE_OF("v.com/c", DEVICE("a", "FROM=1") "," DEVICE("b", "FROM=1")));
    put(low, "2.json", FILE_OF("v.com/c", DEVICE("a", "FROM=2")));
    assert_says("v.com/c=a", -EINVAL, "is defined in both");
    assert_int_equal(ask("v.com/c=b"), 0); /* the other one is not concerned */
    put(high, "0.json", FILE_OF("v.com/c", DEVICE("a", "FROM=high")));
    assert_int_equal(ask("v.com/c=a"), 0);
    assert_string_equal(is.edits.env[0], "FROM=high");
    put(high, "1.json", FILE_OF("v.com/c", DEVICE("a", "FROM=high2")));
    assert_says("v.com/c=a", -EINVAL, "high/1.json");
}

static void test_what_is_missing_is_said_with_what_there_is(void **state) {
    (void) state;
    assert_says("v.com/c=a", -ENODEV, "no device v.com/c=a, and no CDI files");
    assert_says("=all", -ENODEV, "no device nvidia.com/gpu=all");
    put(low, "1.json", FILE_OF("v.com/c", DEVICE("a", "A=1") "," DEVICE("b", "A=1")));
    put(low, "notes.txt", "no CDI file");
    assert_says("v.com/c=x", -ENODEV, "available: v.com/c=a, v.com/c=b");
    put(low, "0.json", "{\"cdiVersion\":");
    assert_says("v.com/c=x", -ENODEV, "skipped: /tmp/");
    assert_int_equal(ask("v.com/c=a"), 0); /* a broken file is not its neighbours' fault */
}

static void test_bad_files_are_passed_over_and_named(void **state) {
    (void) state;
    static const struct {
        const char *text, *says;
    } cases[] = {
        {"[]", "must be an object"},
        {"{\"kind\":\"v.com/c\"}", "cdiVersion \"\" is not supported"},
        {"{\"cdiVersion\":\"0.2.0\"}", "cdiVersion \"0.2.0\""},
        {"{\"cdiVersion\":\"2.0.0\"}", "cdiVersion \"2.0.0\""},
        {"{\"cdiVersion\":\"0.6.0\",\"kind\":\"c\"}", "invalid device kind \"c\""},
        {"{\"cdiVersion\":\"0.6.0\",\"more\":1}", "unknown key \"more\""},
        {FILE_OF("v.com/c", ""), "no devices"},
        {FILE_OF("v.com/c", "{}"), "devices[0]: device name \"\""},
        {FILE_OF("v.com/c", DEVICE("a", "A=1") "," DEVICE("a", "A=1")), "duplicate device"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        put(low, "bad.json", cases[i].text);
        assert_says("v.com/c=a", -ENODEV, cases[i].says);
    }
    put(low, "bad.json", FILE_OF("v.com/c", DEVICE("b", "A=1")));
    put(low, "x.yaml", "a: &b 1\nc: *b\n");
    assert_says("v.com/c=a", -ENODEV, "aliases");
    put(low, "x.yaml", "a: [1\n");
    assert_says("v.com/c=a", -ENODEV, "not valid YAML");
}

/* A device that this node can give only in part is not given. */
static void test_permissions_of_a_device_node(void **state) {
    (void) state;
    static const char *const t[][2] = {{"", "rwm"}, {"none", ""}, {"r", "r"}};
    for (size_t i = 0; i < array_len(t); i++) {
        char text[512];
        snprintf(text, sizeof text,
                 FILE_OF("v.com/c", "{\"name\":\"a\",\"containerEdits\":{\"deviceNodes\":"
                                    "[{\"path\":\"/dev/a\",\"permissions\":\"%s\"}]}}"),
                 t[i][0]);
        put(low, "x.json", text);
        assert_int_equal(ask("v.com/c=a"), 0);
        assert_string_equal(is.edits.nodes[0].access, t[i][1]);
    }
}

static void test_edits_that_cannot_be_made_are_refused(void **state) {
    (void) state;
    static const struct {
        const char *edits, *says;
    } cases[] = {
        {"\"intelRdt\":{}", "unknown key \"intelRdt\""},
        {"\"netDevices\":[]", "unknown key \"netDevices\""},
        {"\"env\":[\"A\"]", "env[0]"},
        {"\"env\":\"A=1\"", "must be a list"},
        {"\"deviceNodes\":[{\"path\":\"dev\"}]", "deviceNodes[0]: \"path\" must be an absolute"},
        {"\"deviceNodes\":[{\"path\":\"/d\",\"type\":\"p\"}]", "type \"p\""},
        {"\"deviceNodes\":[{\"path\":\"/d\",\"permissions\":\"x\"}]", "permissions \"x\""},
        {"\"deviceNodes\":[{\"path\":\"/d\",\"major\":99999}]", "\"major\" must be at most"},
        {"\"deviceNodes\":[{\"path\":\"/d\",\"major\":-1}]", "\"major\" must be"},
        {"\"mounts\":[{\"hostPath\":\"/a\"}]", "\"containerPath\""},
        {"\"mounts\":[{\"hostPath\":\"/a\",\"containerPath\":\"/b\",\"options\":[\"rslave\"]}]",
         "option \"rslave\""},
        {"\"mounts\":[{\"hostPath\":\"/a\",\"containerPath\":\"/b\",\"type\":\"ext4\"}]", "ext4"},
        {"\"hooks\":[{\"hookName\":\"poststop\",\"path\":\"/bin/h\"}]",
         "hooks[0]: hook /bin/h: stage \"poststop\""},
        {"\"hooks\":[{\"hookName\":\"createContainer\",\"path\":\"h\"}]", "absolute"},
        {"\"hooks\":[{\"hookName\":\"createContainer\",\"path\":\"/h\",\"timeout\":0}]", "timeout"},
        {"\"additionalGids\":[-1]", "a group must be"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        char text[512];
        snprintf(text, sizeof text,
                 FILE_OF("v.com/c", "{\"name\":\"a\",\"containerEdits\":{%s}}," DEVICE("b", "A=1")),
                 cases[i].edits);
        put(low, "1.json", text);
        assert_says("v.com/c=a", -EINVAL, cases[i].says);
        assert_int_equal(ask("v.com/c=b"), 0);
    }
}

static void test_more_than_the_limit_is_refused(void **state) {
    (void) state;
    char text[8192] =
        "{\"cdiVersion\":\"0.6.0\",\"kind\":\"v.com/c\",\"devices\":[{\"name\":\"a\"}],"
        "\"containerEdits\":{\"env\":[\"A=1\"";
    for (size_t i = 0; i < CDI_VARIABLES_MAX; i++) strcat(text, ",\"A=1\"");
    strcat(text, "]}}");
    put(low, "1.json", text);
    assert_says("v.com/c=a", -EINVAL, "more than 256 env");
}

static void test_without_memory_it_says_so(void **state) {
    (void) state;
    put(low, "1.json", FILE_OF("v.com/c", DEVICE("a", "A=1")));
    int r = -ENOMEM;
    for (unsigned long i = 1; r == -ENOMEM; i++) {
        mem_fail_after(i);
        r = ask("v.com/c=a");
        mem_fail_after(0);
        if (r != 0 && r != -ENOMEM) fail_msg("allocation %lu: %s", i, is.err.text);
    }
    assert_int_equal(is.edits.n_env, 1);
}

static void test_directories_come_from_the_environment(void **state) {
    (void) state;
    struct cdi_dirs d;
    unsetenv("ORLOP_CDI_DIRS");
    cdi_dirs_init(&d);
    assert_int_equal(d.n, 2);
    assert_string_equal(d.v[1], "/var/run/cdi");
    setenv("ORLOP_CDI_DIRS", "/a", 1);
    cdi_dirs_init(&d);
    assert_int_equal(d.n, 1);
    assert_string_equal(d.v[0], "/a");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_edits_of_a_file_and_of_its_device_are_decoded),
        TEST(test_yaml_is_read),
        TEST(test_gpus_are_nvidias_before_amds),
        TEST(test_a_later_directory_wins_and_two_files_of_one_conflict),
        TEST(test_what_is_missing_is_said_with_what_there_is),
        TEST(test_bad_files_are_passed_over_and_named),
        TEST(test_permissions_of_a_device_node),
        TEST(test_edits_that_cannot_be_made_are_refused),
        TEST(test_more_than_the_limit_is_refused),
        TEST(test_without_memory_it_says_so),
        TEST(test_directories_come_from_the_environment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
