// SPDX-License-Identifier: Apache-2.0
/* V6. That copies of a machine have other random numbers proves nothing: a kernel soon finds some by itself. So it is looked at
 * what it is told. A filter answers in its place, and nothing reaches the kernel of this machine.
 * Seen to fail without renew.c's seeding (V6). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/random.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/base/mem.h"
#include "runtime/guest/renew.h"
#include "runtime/vm/renew.h"

/* The errno of a renewal when the ioctl REFUSED fails with EXDEV, and all others seem to be done. */
static int renew_without(uint32_t refused) {
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ioctl, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, refused, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EXDEV),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | 0),
    };
    const struct sock_fprog filter = {array_len(code), code};
    Orlop__GuestRenew r = ORLOP__GUEST_RENEW__INIT;
    struct err err = {0};
    int status;
    assert_int_equal(renew_fill(&r, &err), 0);
    r.unix_ns = 0; /* the clock stays */
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) < 0)
            _exit(255);
        _exit(-renew_machine(&r, &err));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_no_workload_runs_before_the_generator_is_seeded_anew(void **state) {
    (void) state;
    assert_int_equal(renew_without(0), 0);
    assert_int_equal(renew_without(RNDADDENTROPY), EXDEV);
    assert_int_equal(renew_without(RNDRESEEDCRNG), EXDEV);
}

static void test_each_machine_gets_bytes_of_its_own(void **state) {
    Orlop__GuestRenew one = ORLOP__GUEST_RENEW__INIT, two = ORLOP__GUEST_RENEW__INIT;
    uint8_t first[32];
    (void) state;
    assert_int_equal(renew_fill(&one, NULL), 0);
    assert_true(one.entropy.len >= sizeof first);
    memcpy(first, one.entropy.data, sizeof first);
    assert_int_equal(renew_fill(&two, NULL), 0);
    assert_memory_not_equal(first, two.entropy.data, sizeof first);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_workload_runs_before_the_generator_is_seeded_anew),
        cmocka_unit_test(test_each_machine_gets_bytes_of_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
