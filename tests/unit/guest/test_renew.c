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
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/random.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/guest/renew.h"
#include "runtime/linux/machine_id.h"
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
    assert_int_equal(renew_set_time_entropy_and_id(&r, &err), 0);
    r.unix_ns = 0; /* the clock stays */
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) < 0)
            _exit(255);
        _exit(-renew_clock_and_entropy(&r, &err));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_no_workload_runs_before_the_generator_is_seeded_anew(void **) {
    assert_int_equal(renew_without(0), 0);
    assert_int_equal(renew_without(RNDADDENTROPY), EXDEV);
    assert_int_equal(renew_without(RNDRESEEDCRNG), EXDEV);
}

static void test_each_machine_gets_bytes_of_its_own(void **) {
    Orlop__GuestRenew one = ORLOP__GUEST_RENEW__INIT, two = ORLOP__GUEST_RENEW__INIT;
    uint8_t first[32];
    assert_int_equal(renew_set_time_entropy_and_id(&one, NULL), 0);
    assert_true(one.entropy.len >= sizeof first);
    memcpy(first, one.entropy.data, sizeof first);
    assert_int_equal(renew_set_time_entropy_and_id(&two, NULL), 0);
    assert_memory_not_equal(first, two.entropy.data, sizeof first);
}

static void test_the_id_goes_into_a_plain_file_only(void **) {
    static const char id[] = "0123456789abcdef0123456789abcdef";
    char dir[] = "/tmp/orlop-renew-XXXXXX", got[40];
    struct stat st = {0};
    assert_non_null(mkdtemp(dir));
    auto_fd int root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool made = mkdirat(root, "etc", 0700) == 0 && mkfifoat(root, "etc/machine-id", 0600) == 0;
    auto_fd int fifo = openat(root, "etc/machine-id", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    int beside_fifo = renew_write_machine_id(root, id, NULL);
    ssize_t n = read(fifo, got, sizeof got);
    made = made && unlinkat(root, "etc/machine-id", 0) == 0 &&
           renew_write_machine_id(root, id, NULL) == 0 &&
           fstatat(root, "etc/machine-id", &st, 0) == 0;
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
    assert_true(made && fifo >= 0);
    assert_int_equal(beside_fifo, 0);
    assert_int_equal(n, -1);
    assert_int_equal(st.st_size, sizeof id);
}

static int rename_in = -1; /* the next fstat renames etc/machine-id in this directory */

int __real_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st) {
    if (rename_in >= 0 && renameat(rename_in, "etc/machine-id", rename_in, "checked") < 0)
        return -1;
    rename_in = -1;
    return __real_fstat(fd, st);
}

static void test_the_checked_file_is_written(void **) {
    static const char id[] = "0123456789abcdef0123456789abcdef";
    char dir[] = "/tmp/orlop-renew-XXXXXX", got[sizeof id] = "";
    assert_non_null(mkdtemp(dir));
    auto_fd int root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool made = mkdirat(root, "etc", 0700) == 0 &&
                renew_write_machine_id(root, "ffffffffffffffffffffffffffffffff", NULL) == 0;
    rename_in = root;
    int r = machine_id_replace(root, id, NULL);
    auto_fd int checked = openat(root, "checked", O_RDONLY | O_CLOEXEC);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
    assert_true(made && fd_read_full(checked, got, sizeof got - 1) > 0);
    assert_int_equal(r, 0);
    assert_string_equal(got, id);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_checked_file_is_written),
        cmocka_unit_test(test_no_workload_runs_before_the_generator_is_seeded_anew),
        cmocka_unit_test(test_each_machine_gets_bytes_of_its_own),
        cmocka_unit_test(test_the_id_goes_into_a_plain_file_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
