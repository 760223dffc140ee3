// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/fd.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/nearest.h"
#include "proto/base/paths.h"
#include "proto/base/siphash.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "proto/platform/sys.h"

static void test_err_wrap_keeps_outermost_text(void **state) {
    (void) state;
    struct err e = {0};
    assert_int_equal(err_set(&e, -ENOENT, "open %s", "x"), -ENOENT);
    assert_string_equal(e.text, "open x: No such file or directory");
    assert_int_equal(err_wrap(&e, -ENOENT, "prepare"), -ENOENT);
    assert_string_equal(e.text, "prepare: open x: No such file or directory");
    for (int i = 0; i < 50; i++) (void) err_wrap(&e, -ENOENT, "level %d", i);
    assert_true(str_starts(e.text, "level 49: level 48: "));
    assert_int_equal(strlen(e.text), ERR_TEXT_MAX - 1);
    assert_int_equal(err_set(NULL, -EIO, "nobody listens"), -EIO);
}

static void test_nearest_name_is_found_or_none(void **state) {
    (void) state;
    static const char *const names[] = {"image", "ports", "volumes", "environment", "tty"};
    static const struct {
        const char *key, *near;
    } t[] = {{"imagee", "image"}, {"volume", "volumes"}, {"enviroment", "environment"},
             {"prots", "ports"},  {"x", NULL},           {"something", NULL}};
    for (size_t i = 0; i < array_len(t); i++) {
        const char *near = nearest_name(t[i].key, names, array_len(names));
        if (t[i].near)
            assert_string_equal(near, t[i].near);
        else
            assert_null(near);
    }
}

static void test_str_to_u64_refuses_what_is_no_number(void **state) {
    (void) state;
    uint64_t v = 7;
    static const char *const bad[] = {"",   "-1",  "+1",  " 1",
                                      "1 ", "0x1", "1e3", "18446744073709551616"};
    for (size_t i = 0; i < array_len(bad); i++) assert_true(str_to_u64(bad[i], UINT64_MAX, &v) < 0);
    assert_int_equal(v, 7);
    assert_int_equal(str_to_u64("18446744073709551615", UINT64_MAX, &v), 0);
    assert_true(v == UINT64_MAX);
    assert_int_equal(str_to_u64("256", 255, &v), -ERANGE);
}

static void test_str_is_utf8_refuses_malformed(void **state) {
    (void) state;
    assert_true(str_is_utf8("gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x9a\xa2", 15));
    assert_false(str_is_utf8("\xc0\xaf", 2));         /* overlong */
    assert_false(str_is_utf8("\xed\xa0\x80", 3));     /* surrogate */
    assert_false(str_is_utf8("\xf4\x90\x80\x80", 4)); /* above 10ffff */
    assert_false(str_is_utf8("a\xe2\x82", 3));        /* cut off */
    assert_false(str_is_utf8("a\0b", 3));
}

static void test_str_make_printable_leaves_no_control(void **state) {
    (void) state;
    static const struct {
        const char *text, *keep, *want;
    } t[] = {
        {"", "", ""},
        {"plain \xc3\xbc \xe2\x82\xac", "", "plain \xc3\xbc \xe2\x82\xac"},
        {"\033]0;title\007\033[2J", "", "?]0;title??[2J"},
        {"a\nb\tc\rd", "\n\t", "a\nb\tc?d"},
        {"a\nb\tc\rd", "", "a?b?c?d"},
        {"\xc2\x9b"
         "31mred",
         "", "?31mred"}, /* U+009B: ESC [ in one */
        {"\xc2\xa0\x7f\xff\xc2", "", "\xc2\xa0???"},
    };
    for (size_t i = 0; i < array_len(t); i++) {
        char text[64];
        snprintf(text, sizeof text, "%s", t[i].text);
        str_make_printable(text, t[i].keep);
        assert_string_equal(text, t[i].want);
    }
}

static void test_str_ipv4_is_strict(void **state) {
    (void) state;
    uint32_t a = 1, p = 1;
    char text[STR_IPV4_MAX];
    assert_int_equal(str_to_ipv4("10.77.1.255", &a), 0);
    assert_int_equal(a, 0x0a4d01ff);
    assert_string_equal(str_from_ipv4(a, text), "10.77.1.255");
    static const char *const bad[] = {"", "1.2.3", "1.2.3.4.", "256.1.1.1", "01.2.3.4", "1.2.3.4 "};
    for (size_t i = 0; i < array_len(bad); i++) assert_int_equal(str_to_ipv4(bad[i], &a), -EINVAL);
    assert_int_equal(str_to_cidr4("10.77.0.0/16", &a, &p), 0);
    assert_int_equal(p, 16);
    assert_int_equal(str_to_cidr4("10.77.0.1/16", &a, &p), -EINVAL);
    assert_int_equal(str_to_cidr4("0.0.0.0/0", &a, &p), 0);
}

static void test_str_mac_is_strict(void **state) {
    (void) state;
    uint64_t mac = 1;
    static const char *const bad[] = {"",
                                      "02",
                                      "02:42-ac:11:00:02",
                                      "02:42:ac:11:00",
                                      "2:42:ac:11:00:02",
                                      "02:42:ac:11:00:02:",
                                      "02:42:ac:11:00:0g",
                                      "0242ac110002"};
    for (size_t i = 0; i < array_len(bad); i++) assert_int_equal(str_to_mac(bad[i], &mac), -EINVAL);
    assert_true(mac == 1);
    assert_int_equal(str_to_mac("02:42:Ac:11:00:fe", &mac), 0);
    assert_true(mac == 0x0242ac1100fe);
    assert_int_equal(str_to_mac("02-42-ac-11-00-03", &mac), 0);
    assert_true(mac == 0x0242ac110003);
}

static void test_map_keeps_order_through_growth_and_deletes(void **state) {
    (void) state;
    struct map m = {0};
    char key[16];
    static int values[500];
    for (int i = 0; i < 500; i++) {
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(map_set(&m, key, &values[i]), 0);
        if (i % 3 == 0) assert_ptr_equal(map_del(&m, key), &values[i]);
    }
    const char *k;
    void *v;
    int last = -1, count = 0;
    for (size_t pos = 0; map_next(&m, &pos, &k, &v);) {
        int at = (int) ((int *) v - values);
        assert_true(at > last && at % 3 != 0);
        last = at;
        count++;
    }
    assert_int_equal(count, 333);
    assert_int_equal(map_len(&m), 333);
    assert_null(map_get(&m, "k0"));
    assert_ptr_equal(map_get(&m, "k499"), &values[499]);
    for (int i = 0; i < 499; i++) {
        snprintf(key, sizeof key, "k%d", i);
        map_del(&m, key);
    }
    for (size_t large = m.cap; m.cap == large; map_del(&m, "again")) /* it shrinks, too */
        assert_int_equal(map_set(&m, "again", values), 0);
    assert_int_equal(m.cap, 8);
    assert_ptr_equal(map_get(&m, "k499"), &values[499]);
    map_fini(&m);
}

/* As `openssl mac -macopt c-rounds:1 -macopt d-rounds:3 -macopt size:8 SIPHASH` has them. */
static void test_siphash_is_siphash_1_3(void **state) {
    (void) state;
    uint8_t bytes[SIPHASH_KEY_LEN + 7];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t) i;
    assert_int_equal(siphash(bytes, bytes, 0), 0xabac0158050fc4dcu);
    assert_int_equal(siphash(bytes, bytes, 7), 0xd3927d989bb11140u);
    assert_int_equal(siphash(bytes, bytes, 8), 0x369095118d299a8eu);
    assert_int_equal(siphash(bytes, bytes, 23), 0x525a0e7fdae6c123u);
}

/* Keys that begin at one place under the hash that all can compute: each is looked for behind all the others. */
static void test_map_spreads_keys_that_were_chosen_to_collide(void **state) {
    enum { KEYS = 200, PLACES = 512 };
    (void) state;
    struct map m = {0};
    char key[16];
    for (unsigned i = 0; map_len(&m) < KEYS; i++) {
        int n = snprintf(key, sizeof key, "%x", i);
        if (str_hash(key, (size_t) n) % PLACES == 0) assert_int_equal(map_set(&m, key, &m), 0);
    }
    size_t at_one = 0;
    for (size_t i = 0; i < m.n; i++) at_one += m.entries[i].hash % PLACES == 0;
    assert_true(at_one < KEYS / 4);
    assert_int_equal(m.entries[0].hash,
                     siphash_with_process_key(m.entries[0].key, strlen(m.entries[0].key)));
    map_fini(&m);
}

static void test_map_survives_each_failed_allocation(void **state) {
    (void) state;
    static int value;
    for (unsigned long nth = 1; nth <= 6; nth++) {
        struct map m = {0};
        mem_fail_after(nth);
        int r = map_set(&m, "a", &value);
        mem_fail_after(0);
        assert_true(r == 0 || r == -ENOMEM);
        assert_ptr_equal(map_get(&m, "a"), r == 0 ? &value : NULL);
        map_fini(&m);
    }
}

static void test_buf_stops_at_its_maximum(void **state) {
    (void) state;
    struct buf b;
    buf_init(&b, 10);
    assert_int_equal(buf_puts(&b, "12345678"), 0);
    assert_int_equal(buf_puts(&b, "abc"), -EFBIG);
    assert_int_equal(buf_puts(&b, "a"), -EFBIG); /* sticky */
    assert_string_equal(buf_str(&b), "12345678");
    buf_reset(&b);
    assert_int_equal(buf_printf(&b, "%d-%s", 42, "x"), 0);
    buf_consume(&b, 3);
    assert_string_equal(buf_str(&b), "x");
    buf_fini(&b);
}

static char dir[] = "/tmp/orlop-test-base-XXXXXX";

static int make_dir(void **state) {
    (void) state;
    return mkdtemp(dir) ? 0 : -1;
}

static int drop_dir(void **state) {
    (void) state;
    return fd_remove_tree(AT_FDCWD, dir);
}

static void test_fd_replace_file_is_whole_or_nothing(void **state) {
    (void) state;
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_replace_file(d, "f", "one", 3, 0600), 0);
    assert_int_equal(fd_replace_file(d, "f", "second", 6, 0600), 0);
    char *text;
    size_t n;
    assert_int_equal(fd_read_file(d, "f", 100, &text, &n), 0);
    assert_string_equal(text, "second");
    mem_free(text);
    assert_int_equal(fd_read_file(d, "f", 5, &text, &n), -EFBIG);
    assert_int_equal(fd_replace_file(d, "missing/f", "x", 1, 0600), -ENOENT);
}

static void test_fd_read_file_takes_a_socket_as_input(void **state) {
    (void) state;
    auto_fd int own = dup(STDIN_FILENO);
    auto_free char *text = NULL;
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    assert_int_equal(fd_write_all(pair[1], "word", 4), 0);
    assert_int_equal(dup2(pair[0], STDIN_FILENO), STDIN_FILENO);
    fd_close(&pair[0]);
    fd_close(&pair[1]);
    int r = fd_read_file(AT_FDCWD, "/dev/stdin", 100, &text, NULL);
    assert_int_equal(dup2(own, STDIN_FILENO), STDIN_FILENO);
    assert_int_equal(r, 0);
    assert_string_equal(text, "word");
}

static void test_fd_read_file_takes_another_users_pipe_as_input(void **state) {
    (void) state;
    int ends[2], status;
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    assert_int_equal(fd_write_all(ends[1], "word", 4), 0);
    assert_int_equal(fchmod(ends[0], 0), 0);
    fd_close(&ends[1]);
    pid_t pid = fork();
    if (pid == 0) {
        char *text = NULL;
        (void) !setuid(65534); /* root ignores the mode */
        _exit(dup2(ends[0], STDIN_FILENO) < 0 ||
              fd_read_file(AT_FDCWD, "/dev/stdin", 100, &text, NULL) < 0 || !str_eq(text, "word"));
    }
    fd_close(&ends[0]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

/* Whoever may write to the folder has made the file beforehand. */
static void test_fd_replace_file_writes_to_no_file_of_others(void **state) {
    (void) state;
    char got[8] = "";
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int theirs = openat(d, "g.new", O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    assert_true(theirs >= 0);
    assert_int_equal(fd_replace_file(d, "g", "secret", 6, 0600), 0);
    assert_int_equal(pread(theirs, got, sizeof got, 0), 0);
}

static void test_fd_remove_tree_does_not_follow_symlinks(void **state) {
    (void) state;
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_mkdirs(d, "keep/inside", 0755), 0);
    assert_int_equal(fd_mkdirs(d, "tree/a/b/c", 0755), 0);
    assert_int_equal(symlinkat("../keep", d, "tree/a/link"), 0);
    assert_int_equal(fd_remove_tree(d, "tree"), 0);
    struct stat st;
    assert_int_equal(fstatat(d, "tree", &st, 0), -1);
    assert_int_equal(fstatat(d, "keep/inside", &st, 0), 0);
    assert_int_equal(fd_remove_tree(d, "never-there"), 0);
}

/* As a container makes them, by relative names: no path leads there. */
static void test_fd_remove_tree_of_any_depth(void **state) {
    (void) state;
    enum { DEPTH = 3000 };
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_mkdirs(d, "deep/.deep-0", 0755), 0); /* the name that is tried first */
    int at = openat(d, "deep", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < DEPTH; i++) {
        assert_int_equal(mkdirat(at, "x", 0755), 0);
        int next = openat(at, "x", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        fd_close(&at);
        at = next;
    }
    fd_close(&at);
    assert_int_equal(fd_remove_tree(d, "deep"), 0);
    assert_int_equal(faccessat(d, "deep", F_OK, 0), -1);
}

static void test_fd_lock_names_its_holder(void **state) {
    (void) state;
    char path[64];
    snprintf(path, sizeof path, "%s/lock", dir);
    auto_fd int fd = -1;
    assert_int_equal(fd_lock_holder(path), 0);
    assert_int_equal(fd_lock_file(path, &fd, NULL), 0);
    pid_t child = fork();
    if (child == 0) {
        int other = -1;
        bool refused = fd_lock_file(path, &other, NULL) == -EAGAIN && other < 0;
        _exit(refused && fd_lock_holder(path) == getppid() ? 0 : 1);
    }
    int status;
    waitpid(child, &status, 0);
    assert_int_equal(status, 0);
}

static void test_sys_open_in_root_stays_inside(void **state) {
    (void) state;
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_mkdirs(d, "root/etc", 0755), 0);
    assert_int_equal(fd_replace_file(d, "root/etc/passwd", "inside", 6, 0644), 0);
    auto_fd int root = openat(d, "root", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(symlinkat("/etc", root, "abs"), 0);
    assert_int_equal(symlinkat("../../../etc", root, "up"), 0);
    static const char *const paths[] = {"/etc/passwd", "abs/passwd", "up/passwd",
                                        "../../etc/passwd"};
    for (size_t i = 0; i < array_len(paths); i++) {
        auto_fd int fd = sys_open_in_root(root, paths[i], O_RDONLY, 0);
        assert_true(fd >= 0);
        char text[16] = {0};
        assert_int_equal(read(fd, text, sizeof text - 1), 6);
        assert_string_equal(text, "inside");
    }
}

/* A lease has the kernel answer as it does for ".." while somebody renames without a pause. */
static void test_sys_open_in_root_does_not_try_for_ever(void **state) {
    (void) state;
    auto_fd int d = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int held = openat(d, "held", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    (void) signal(SIGIO, SIG_IGN);
    assert_int_equal(fcntl(held, F_SETLEASE, F_RDLCK), 0);
    assert_int_equal(sys_open_in_root(d, "held", O_WRONLY | O_NONBLOCK, 0), -EAGAIN);
}

static void test_paths_init_checks_and_derives(void **state) {
    (void) state;
    struct paths p;
    struct err e;
    char full[PATHS_FULL_MAX];
    assert_int_equal(paths_init(&p, "relative", NULL, &e), -EINVAL);
    assert_int_equal(paths_init(&p, "/s", "/r//", &e), 0);
    assert_string_equal(p.run, "/r");
    assert_true(str_starts(p.cgroup, "orlop-"));
    assert_string_equal(paths_state(&p, "raft", full), "/s/raft");
    assert_int_equal(paths_init(&p, NULL, "/run/orlop", &e), 0);
    assert_string_equal(p.cgroup, "orlop");
    char deep[200] = "/";
    memset(deep + 1, 'a', 150);
    assert_int_equal(paths_init(&p, NULL, deep, &e), -ENAMETOOLONG);
}

static void test_joined_words_are_cut_behind_a_character(void **state) {
    char one[] = "sh", two[] = "-c", three[] = "\u00e9\u00e9";
    const char *words[] = {one, two, three};
    char text[16];
    (void) state;
    str_join(words, 3, text, sizeof text);
    assert_string_equal(text, "sh -c \u00e9\u00e9");
    str_join(words, 3, text, 10); /* it ends within the second letter */
    assert_string_equal(text, "sh -c \u00e9");
    str_join(words, 3, text, 4);
    assert_string_equal(text, "sh ");
    str_join(words, 0, text, sizeof text);
    assert_string_equal(text, "");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_err_wrap_keeps_outermost_text),
        cmocka_unit_test(test_nearest_name_is_found_or_none),
        cmocka_unit_test(test_str_to_u64_refuses_what_is_no_number),
        cmocka_unit_test(test_str_is_utf8_refuses_malformed),
        cmocka_unit_test(test_str_make_printable_leaves_no_control),
        cmocka_unit_test(test_str_ipv4_is_strict),
        cmocka_unit_test(test_str_mac_is_strict),
        cmocka_unit_test(test_map_keeps_order_through_growth_and_deletes),
        cmocka_unit_test(test_siphash_is_siphash_1_3),
        cmocka_unit_test(test_map_spreads_keys_that_were_chosen_to_collide),
        cmocka_unit_test(test_map_survives_each_failed_allocation),
        cmocka_unit_test(test_buf_stops_at_its_maximum),
        cmocka_unit_test(test_fd_replace_file_is_whole_or_nothing),
        cmocka_unit_test(test_fd_read_file_takes_a_socket_as_input),
        cmocka_unit_test(test_fd_read_file_takes_another_users_pipe_as_input),
        cmocka_unit_test(test_fd_replace_file_writes_to_no_file_of_others),
        cmocka_unit_test(test_fd_remove_tree_does_not_follow_symlinks),
        cmocka_unit_test(test_fd_remove_tree_of_any_depth),
        cmocka_unit_test(test_fd_lock_names_its_holder),
        cmocka_unit_test(test_sys_open_in_root_stays_inside),
        cmocka_unit_test(test_sys_open_in_root_does_not_try_for_ever),
        cmocka_unit_test(test_paths_init_checks_and_derives),
        cmocka_unit_test(test_joined_words_are_cut_behind_a_character),
    };
    return cmocka_run_group_tests(tests, make_dir, drop_dir);
}
