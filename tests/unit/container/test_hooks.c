// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "sandbox.h"

static char bundle[96];

/* A shell of the host as hook; $B is the bundle. Static: a sandbox has no heap of ours. */
static char shell[] = "/bin/sh", dash_c[] = "-c", variable[128];
static const char *args[] = {shell, dash_c, NULL, NULL}, *env[] = {variable, NULL};
static char preload[] = "LD_PRELOAD=/evil.so";
static const char *container_env[] = {preload};
static Orlop__SandboxHook hook, *hooks[] = {&hook, &hook};

static void set_up_bundle(void) {
    char root[128];
    snprintf(bundle, sizeof bundle, "%s/bundle", rig.dir);
    snprintf(variable, sizeof variable, "B=%s", bundle);
    snprintf(root, sizeof root, "%s/rootfs", bundle);
    assert_int_equal(fd_mkdirs(AT_FDCWD, root, 0700), 0);
}

static void run_hook(const char *script, const char *inside, uint32_t timeout_ms, size_t times) {
    struct rig_spec s;
    need_rig();
    set_up_bundle();
    orlop__sandbox_hook__init(&hook);
    hook.path = shell;
    hook.args = args;
    hook.n_args = 3;
    hook.env = env;
    hook.n_env = 1;
    hook.timeout_ms = timeout_ms;
    args[2] = (char *) (uintptr_t) script;
    rig_spec_init(&rig, &s, (const char *const[]){"/bin/sh", "-c", inside, NULL});
    s.spec.hooks = hooks;
    s.spec.n_hooks = times;
    s.spec.bundle = bundle;
    s.spec.env = container_env;
    s.spec.n_env = 1;
    rig_run(&rig, &s, &res);
    rig_spec_fini(&s);
}

static void test_hook_finishes_the_root(void **state) {
    (void) state;
    run_hook("exec 3>&1 >>$B/rootfs/said; cat; echo; env; ls /proc/self/fd | wc -l; pwd; "
             "ln -sf /said $B/rootfs/link; mkdir -p $B/rootfs/m; mount -t tmpfs x $B/rootfs/m;"
             "echo mounted >$B/rootfs/m/file",
             "cat /link /m/file; ls /; grep -c rootfs /proc/self/mountinfo", 10000, 1);
    if (res.failed) fail_msg("%s: %s", res.phase, res.text);
    assert_has(res.out, "{\"ociVersion\":\"1.0.2\",\"id\":\"");
    assert_has(res.out, "\"status\":\"creating\",\"pid\":1,\"bundle\":\"/tmp/");
    assert_has(res.out, "B=/tmp/");
    assert_has(res.out, "\nmounted\n");
    assert_null(strstr(res.out, "LD_PRELOAD"));
    assert_has(res.out, "\n/\n"); /* its working directory */
    assert_has(res.out, "\n0\n"); /* nothing of the host's path is left */
}

/* As nvidia-cdi-hook runs ldconfig: in namespaces of its own, with the container's root as root. */
static void test_hook_may_enter_the_root(void **state) {
    (void) state;
    run_hook("exec unshare --mount --pid --fork --uts --ipc --net sh -c '"
             "cd $B/rootfs && pivot_root . . && umount -l . && mount -t proc proc /proc && "
             "ls / >/entered && readlink /proc/self >>/entered'",
             "cat /entered; ls /proc/self/ns | grep -c pid", 10000, 1);
    if (res.failed) fail_msg("%s: %s", res.phase, res.text);
    assert_has(res.out, "bin\n");
    assert_null(strstr(res.out, "boot"));
}

static void test_hooks_run_in_order_each(void **state) {
    (void) state;
    run_hook("echo x >>$B/rootfs/count", "cat /count", 10000, 2);
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "x\nx\n");
}

static void test_hook_that_fails_ends_the_start_with_its_words(void **state) {
    (void) state;
    run_hook(
        "i=0; while [ $i -lt 5000 ]; do echo much >&2; i=$((i+1)); done; echo no driver >&2; exit "
        "3",
        "echo ran", 120000, 2);
    assert_int_equal(res.failed, -ECHILD);
    assert_string_equal(res.phase, "hook");
    assert_has(res.text, "/bin/sh -c: exit code 3: ");
    assert_has(res.text, "no driver");
    assert_string_equal(res.out, "");
}

static void test_hook_that_does_not_end_is_killed(void **state) {
    (void) state;
    run_hook("sleep 1000", "echo ran", 50, 1);
    assert_int_equal(res.failed, -ETIMEDOUT);
    assert_has(res.text, "timed out after 50 ms");
    run_hook("sleep 1000 & exit 0", "echo ran", 10000, 1); /* whoever it leaves is not waited for */
    assert_int_equal(res.failed, 0);
    assert_string_equal(res.out, "ran\n");
}

static void test_hook_that_is_not_there_is_named(void **state) {
    (void) state;
    static char missing[] = "/no/such/hook";
    struct rig_spec s;
    run_hook("true", "true", 10000, 1);
    hook.path = missing;
    rig_spec_init(&rig, &s, (const char *const[]){"/bin/sh", NULL});
    s.spec.hooks = hooks;
    s.spec.n_hooks = 1;
    s.spec.bundle = bundle;
    rig_run(&rig, &s, &res);
    rig_spec_fini(&s);
    assert_has(res.text, "/no/such/hook -c: exit code 127: No such file");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hook_finishes_the_root),
        cmocka_unit_test(test_hook_may_enter_the_root),
        cmocka_unit_test(test_hooks_run_in_order_each),
        cmocka_unit_test(test_hook_that_fails_ends_the_start_with_its_words),
        cmocka_unit_test(test_hook_that_does_not_end_is_killed),
        cmocka_unit_test(test_hook_that_is_not_there_is_named),
    };
    return sandbox_tests(tests, array_len(tests));
}
