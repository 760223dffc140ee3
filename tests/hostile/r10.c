// SPDX-License-Identifier: Apache-2.0
/* R10: an exec that has more than its container on its way in. The container has CAP_SYS_PTRACE and
 * seizes every process as soon as it shows in its pid namespace: by then it must be as confined as
 * the program that it becomes. (What an exec is once it runs: reach.sh.)
 * Seen to fail when exec.c clones right into the pid namespace. */
#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/container/prepare.h"

enum { EXECS = 100, SEIZED_AT_LEAST = 10 };

static unsigned count(const char *text, const char *word) {
    unsigned n = 0;
    for (const char *at = text; (at = strstr(at, word)); at += strlen(word)) n++;
    return n;
}

static void test_exec_is_confined_before_it_is_seen(void **state) {
    (void) state;
    static struct rig_result got;
    static const char *const program[] = {"/bin/true", NULL};
    const uint64_t caps = caps_default | UINT64_C(1) << CAP_SYS_PTRACE;
    struct rig_spec s;
    struct container_process p;
    rig_spec_init(&rig, &s, (const char *const[]){"/bin/attack", "trace", NULL});
    hostile_add_attack(&s);
    s.spec.capabilities = caps;
    s.spec.fd_seccomp = 1;
    s.fds[s.n_fds++] = prepare_seccomp(caps, NULL);
    hostile_start(&s, &p);
    rig_await(&rig, &res, "waiting\n");
    struct hostile_exec x = {.argv = program, .extra = s.fds[1], .extra_is_filter = true};
    for (unsigned i = 0; i < hostile_tries(EXECS); i++) {
        hostile_exec(&p, &x, &got);
        if (got.failed < 0) fail_msg("%s: %s", got.phase, got.text);
    }
    hostile_end(&s, &p);
    assert_true(count(res.out, "seized\n") >= SEIZED_AT_LEAST);
    for (char *line = strtok(res.out, "\n"); line; line = strtok(NULL, "\n"))
        if (strcmp(line, "seized") != 0 && strcmp(line, "waiting") != 0) fail_msg("%s", line);
}

/* A service's own profile may deny what the way in needs: it holds for the program all the same. */
static void test_profile_that_denies_clone(void **state) {
    (void) state;
    static const struct sock_filter program[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    static struct rig_result got;
    struct rig_spec s;
    struct container_process p;
    auto_fd int filter = sys_memfd_create("profile", MFD_CLOEXEC);
    assert_int_equal(fd_write_all(filter, program, sizeof program), 0);
    rig_spec_init(&rig, &s, SH("sleep 1000"));
    hostile_start(&s, &p);
    struct hostile_exec x = {
        .argv = SH("echo runs; (true) || echo denied"), .extra = filter, .extra_is_filter = true};
    hostile_exec(&p, &x, &got);
    hostile_end(&s, &p);
    assert_has(got.out, "runs\n");
    assert_has(got.out, "fork");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exec_is_confined_before_it_is_seen),
        cmocka_unit_test(test_profile_that_denies_clone),
    };
    return hostile_main(tests, array_len(tests));
}
