// SPDX-License-Identifier: Apache-2.0
/* Starts whose child runs in this process's memory (runtime/container/launcher.h): what must not reach
 * from one to the other. Under a sanitizer they are copies, and all of this holds for them as well. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/cgroup_tree.h"
#include "runtime/container/prepare.h"
#include "sandbox.h"

enum { AT_ONCE = 12 }; /* more than there are launchers */

/* The request is gone before the go byte, and the others' as well. */
static void test_launcher_children_have_their_own_request(void **state) {
    (void) state;
    need_rig();
    static struct rig_spec s[AT_ONCE];
    struct container_process p[AT_ONCE];
    char script[AT_ONCE][48], want[32];
    for (int i = 0; i < AT_ONCE; i++) {
        snprintf(script[i], sizeof script[i], "echo this is %d; exit %d", i, i);
        rig_spec_init(&rig, &s[i], SH(script[i]));
        assert_int_equal(rig_spawn(&rig, &s[i], &p[i], NULL), 0);
        memset(&s[i].spec, 0x55, sizeof s[i].spec);
        memset(s[i].strings, 0x55, sizeof s[i].strings);
    }
    for (int i = AT_ONCE - 1; i >= 0; i--) {
        memset(&res, 0, sizeof res);
        rig_finish(&rig, &p[i], &res);
        rig_spec_fini(&s[i]);
        snprintf(want, sizeof want, "this is %d\n", i);
        assert_string_equal(res.out, want);
        assert_int_equal(WEXITSTATUS(res.status), i);
    }
}

/* Does PID have "hidden=KEY" anywhere in memory that it writes to? KEY is never spelled out in ours. */
static bool remembers(pid_t pid, char key) {
    static char buf[1 << 20];
    char path[48];
    auto_free char *maps = NULL;
    memset(buf, 0, sizeof buf); /* of the last search */
    snprintf(path, sizeof path, "/proc/%d/maps", (int) pid);
    assert_int_equal(fd_read_file(AT_FDCWD, path, 1 << 20, &maps, NULL), 0);
    snprintf(path, sizeof path, "/proc/%d/mem", (int) pid);
    auto_fd int mem = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(mem >= 0);
    for (char *line = maps; *line; line = strchr(line, '\n') + 1) {
        char *end;
        uint64_t at = strtoull(line, &end, 16), to = strtoull(end + 1, &end, 16);
        if (end[2] != 'w') continue; /* " rw-p" */
        for (ssize_t n; at < to; at += (uint64_t) n) {
            n = pread(mem, buf, to - at < sizeof buf ? to - at : sizeof buf, (off_t) at);
            if (n <= 0) break;
            for (char *p = buf; (p = memmem(p, (size_t) (buf + n - p), "hidden=", 7)); p += 7)
                if (p + 7 < buf + n && p[7] == key) return true;
        }
    }
    return false;
}

/* A secret in its environment is wiped when it has become a program, and no other sandbox that begins as
 * a copy of us (`init: true`) has it meanwhile. */
static void test_launcher_forgets_the_request(void **state) {
    (void) state;
    need_rig();
#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
    skip(); /* its shadow memory would be searched for hours, and there is no launcher */
#endif
    struct rig_spec s, other;
    struct container_process p, init;
    char secret[] = "hidden=?";
    secret[7] = (char) ('A' + getpid() % 20);
    const char key = secret[7];
    rig_spec_init(&rig, &s, SH("echo ${hidden:+is there}"));
    s.spec.env = (const char *[]){secret};
    s.spec.n_env = 1;
    assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
    secret[7] = 0;
    rig_spec_init(&rig, &other, SH("exec sleep 1000"));
    other.spec.init = true;
    start_sleeper(&other, &init);
    assert_false(remembers(init.pid, key));
    assert_true(remembers(p.pid, key)); /* the search finds it where it is */
    end_sleeper(&other, &init);
    memset(&res, 0, sizeof res);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_string_equal(res.out, "is there\n");
    for (int i = 0; i < 1000 && remembers(getpid(), key); i++) (void) poll(NULL, 0, 1);
    assert_false(remembers(getpid(), key));
}

static size_t count_mappings(void) {
    auto_free char *maps = NULL;
    size_t n = 0;
    assert_int_equal(fd_read_file(AT_FDCWD, "/proc/self/maps", 1 << 20, &maps, NULL), 0);
    for (const char *at = maps; (at = strchr(at, '\n')); at++) n++;
    return n;
}

static void test_launcher_is_free_again_when_its_child_was_killed(void **state) {
    (void) state;
    need_rig();
    size_t before = 0;
    for (int i = 0; i < 4 * AT_ONCE; i++) {
        struct rig_spec s;
        struct container_process p;
        if (i == AT_ONCE) before = count_mappings();
        rig_spec_init(&rig, &s, SH("echo ran"));
        s.spec.fd_seccomp = (int) s.n_fds;
        s.fds[s.n_fds++] = prepare_seccomp(s.spec.capabilities, NULL);
        assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
        assert_int_equal(kill(p.pid, SIGKILL), 0);
        memset(&res, 0, sizeof res);
        rig_finish(&rig, &p, &res);
        rig_spec_fini(&s);
        assert_true(WIFSIGNALED(res.status) && WTERMSIG(res.status) == SIGKILL);
    }
    assert_true(count_mappings() < before + AT_ONCE); /* the heap may have grown meanwhile */
    run_sh("echo ran");
    assert_string_equal(res.out, "ran\n");
}

static void test_launcher_takes_as_many_words_as_exec_does(void **state) {
    (void) state;
    need_rig();
    enum { WORDS = 3000, LONG = 100000 };
    static const char *argv[WORDS + 4];
    static char text[LONG];
    struct rig_spec s;
    char number[] = "12345";
    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = 0;
    for (int length = 0; length < 2; length++) { /* many; and more than a launcher has room for */
        int n = length ? 8 : WORDS;
        rig_spec_init(&rig, &s, SH("echo $#; shift $(($# - 1)); echo ${#1}"));
        memcpy(argv, s.argv, 3 * sizeof *argv);
        argv[3] = argv[0];
        for (int i = 0; i < n; i++) argv[4 + i] = length ? text : number;
        s.spec.argv = argv;
        s.spec.n_argv = (size_t) n + 4;
        run(&s);
        assert_int_equal(res.failed, 0);
        assert_string_equal(res.out, length ? "8\n99999\n" : "3000\n5\n");
    }
}

/* Whom the kernel kills when the sandbox's memory is full must not be us. The least that a service may
 * have is enough. */
static void test_launcher_outlives_a_sandbox_without_memory(void **state) {
    (void) state;
    need_rig();
    char name[] = "small";
    for (uint64_t kib = 16; kib <= 1024; kib *= 2) {
        const struct cgroup_limits limits = {.memory_bytes = kib << 10};
        struct rig_spec s;
        assert_int_equal(cgroup_make(rig.cgroup_parent, name, &limits, NULL), 0);
        rig_spec_init(&rig, &s, SH("echo ran"));
        s.spec.cgroup = name;
        rig_run(&rig, &s, &res);
        rig_spec_fini(&s);
        bool killed = WIFSIGNALED(res.status), ran = strcmp(res.out, "ran\n") == 0;
        assert_true(ran || killed || (res.failed < 0 && *res.phase)); /* it can always say why */
        if (kib < 64) assert_false(ran);
        if (kib == 1024) assert_string_equal(res.out, "ran\n");
        assert_int_equal(cgroup_remove(rig.cgroup_parent, name, NULL), 0);
    }
}

/* Its child is born and does not run: who asked for it does not wait for that. */
static void test_launcher_does_not_wait_for_a_frozen_child(void **state) {
    (void) state;
    need_rig();
    const struct cgroup_forest *f = cgroup__forest();
    const struct cgroup_limits limits = {.pids = 16};
    if (!f->has_v2) skip();
    char name[] = "frozen";
    struct rig_spec s;
    struct container_process p;
    assert_int_equal(cgroup_make(rig.cgroup_parent, name, &limits, NULL), 0);
    auto_fd int dir = cgroup__open(f, &f->v2, rig.cgroup_parent, name);
    assert_int_equal(fd_write_file(dir, "cgroup.freeze", "1"), 0);
    rig_spec_init(&rig, &s, SH("echo ran"));
    s.spec.cgroup = name;
    assert_int_equal(rig_spawn(&rig, &s, &p, NULL), 0);
    assert_int_equal(fd_write_file(dir, "cgroup.freeze", "0"), 0);
    memset(&res, 0, sizeof res);
    rig_finish(&rig, &p, &res);
    rig_spec_fini(&s);
    assert_string_equal(res.out, "ran\n");
    assert_int_equal(cgroup_remove(rig.cgroup_parent, name, NULL), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_launcher_children_have_their_own_request),
        cmocka_unit_test(test_launcher_forgets_the_request),
        cmocka_unit_test(test_launcher_is_free_again_when_its_child_was_killed),
        cmocka_unit_test(test_launcher_takes_as_many_words_as_exec_does),
        cmocka_unit_test(test_launcher_outlives_a_sandbox_without_memory),
        cmocka_unit_test(test_launcher_does_not_wait_for_a_frozen_child),
    };
    return sandbox_tests(tests, array_len(tests));
}
