// SPDX-License-Identifier: Apache-2.0
/* Who may have its memory kept and get it back, and what is read for CRIU. The rest: tests/integration/snapshots/snapshot_criu.sh. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "agent/prepare/criu.h"
#include "proto/base/fd.h"
#include "runtime/criu/parse.h"

static void expect_refusal(const char *app, Orlop__Service *s, int code, const char *words) {
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    struct criu_programs programs;
    struct err err = {0};
    task.app = app;
    task.spec = s;
    assert_int_equal(criu_check_task_supported(&task, &programs, &err), code);
    assert_non_null(strstr(err.text, words));
    orlop__service__init(s);
}

static void test_admit_names_the_obstacle(void **) {
    Orlop__Service s = ORLOP__SERVICE__INIT;
    assert_int_equal(setenv("PATH", "/nowhere", 1), 0);
    expect_refusal("app", &s, -EOPNOTSUPP, "needs criu, which is not installed");
    expect_refusal("anna@app", &s, -EPERM, "tenants can save the memory of micro-VMs only");
    s.init = true;
    expect_refusal("app", &s, -EOPNOTSUPP, "with `init`");
    s.privileged = true;
    expect_refusal("app", &s, -EOPNOTSUPP, "with `privileged`");
    s.pid_of = "other";
    expect_refusal("app", &s, -EOPNOTSUPP, "with `pid`");
    s.network_mode = "host";
    expect_refusal("app", &s, -EOPNOTSUPP, "a shared network namespace");
    s.on_partition = ORLOP__SERVICE__ON_PARTITION__STOP;
    expect_refusal("app", &s, -EOPNOTSUPP, "on_partition");
    Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount};
    mount.of_service = "other";
    s.mounts = mounts;
    s.n_mounts = 1;
    expect_refusal("app", &s, -EOPNOTSUPP, "a volume of another service");
    Orlop__Volume volume = ORLOP__VOLUME__INIT, *volumes[] = {&volume};
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    struct err err = {0};
    volume.n_options = task.n_volumes = 1;
    task.volumes = volumes;
    task.spec = &s;
    assert_int_equal(criu_check_task_supported(&task, &(struct criu_programs){0}, &err),
                     -EOPNOTSUPP);
    assert_non_null(strstr(err.text, "driver_opts"));
}

static void test_other_rights_do_not_get_the_memory(void **) {
    char dir[] = "/tmp/orlop-criu-XXXXXX";
    const char *caps[] = {"NET_ADMIN"};
    struct err err;
    assert_non_null(mkdtemp(dir));
    auto_fd int folder = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount};
    Orlop__Service then = ORLOP__SERVICE__INIT;
    then.cap_add = caps;
    then.mounts = mounts;
    then.n_cap_add = then.n_mounts = 1;
    then.seccomp_unconfined = then.new_privileges = true;
    assert_int_equal(criu_check_privileges_unchanged(&then, folder, &err), -ENOENT);
    assert_int_equal(criu_save_privileges(&then, folder, &err), 0);
    Orlop__Service now[] = {then, then, then, then, then, then};
    now[0].n_cap_add = 0;
    now[1].seccomp_unconfined = false;
    now[2].new_privileges = false;
    now[3].read_only = true;
    now[4].user = "nobody";
    now[5].image_digest = "sha256:other";
    for (size_t i = 0; i < sizeof now / sizeof *now; i++)
        assert_int_equal(criu_check_privileges_unchanged(&now[i], folder, &err), -EPERM);
    then.replicas = 3;
    assert_int_equal(criu_check_privileges_unchanged(&then, folder, &err), 0);
    mount.read_only = true;
    assert_int_equal(criu_check_privileges_unchanged(&then, folder, &err), -EPERM);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

static void test_outside_is_all_but_its_own(void **) {
    static const char host[] = "1 0 254:0 / / rw - ext4 /dev/vda rw\n"
                               "2 1 0:5 / /proc rw shared:2 - proc proc rw\n"
                               "3 1 0:42 / /run/orlop/private rw - tmpfs orlop-private rw\n";
    char its[] = "10 9 0:43 / / rw - overlay orlop rw\n"
                 "11 10 254:0 /v/_data /with\\040blank rw master:1 - ext4 /dev/vda rw\n"
                 "12 10 0:42 /1/0 /run/secrets/key ro - tmpfs orlop-private rw\n"
                 "13 10 0:4 / /proc rw - proc none rw\n"
                 "14 10 0:5 / /host/proc ro - proc proc rw\n"
                 "15 10 0:420 / /tmp rw - tmpfs none rw\n"
                 "16 10 0:50 / /image ro - overlay orlop ro\n",
         cut[] = "10 9 0:43 /\n", odd[] = "11 10 254:0 / /a]:b rw - ext4 /dev/vda rw\n", all[128];
    struct strv got = {0};
    struct err err;
    assert_int_equal(criu_parse_external_mounts(its, host, &got, &err), 0);
    str_join(got.v, got.n, all, sizeof all);
    assert_string_equal(all, "/with blank /run/secrets/key /host/proc /image");
    assert_int_equal(criu_parse_external_mounts(cut, host, &got, &err), -EBADMSG);
    assert_int_equal(criu_parse_external_mounts(odd, host, &got, &err), -EINVAL);
    strv_fini(&got);
}

static void test_cause_is_the_first_error_that_counts(void **) {
    char log[] = "Error (criu/util.c:1534): rlimit: Can't setup RLIMIT_NOFILE for self: no\n"
                 "some words\n"
                 "  1: Error (criu/files-reg.c:1): Can't open \033[2J\n"
                 "Error (criu/cr-dump.c:2): Dumping FAILED.\n",
         loader[] = "criu: error while loading shared libraries\nmore\n", none[] = "", cause[64];
    criu_parse_error(log, cause, sizeof cause);
    assert_string_equal(cause, "Can't open ?[2J");
    criu_parse_error(loader, cause, sizeof cause);
    assert_string_equal(cause, "criu: error while loading shared libraries");
    criu_parse_error(none, cause, sizeof cause);
    assert_string_equal(cause, "");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_admit_names_the_obstacle),
        cmocka_unit_test(test_other_rights_do_not_get_the_memory),
        cmocka_unit_test(test_outside_is_all_but_its_own),
        cmocka_unit_test(test_cause_is_the_first_error_that_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
