// SPDX-License-Identifier: Apache-2.0
/* The KVM probe, on a mock /dev/kvm that fails in each possible way. tests/vm/kvm.sh runs it on the real one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kvm.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "runtime/vm/kvm.h"

static const struct device {
    int open_error;
    uint32_t exit_reason;
    unsigned long failing_request;
} * device;

static int descriptors[3];
static size_t descriptor_count;

static int new_descriptor(void) {
    assert_in_range(descriptor_count, 0, 2);
    return descriptors[descriptor_count++] = memfd_create("kvm", MFD_CLOEXEC);
}

int __real_open(const char *path, int flags, mode_t mode);
int __wrap_open(const char *path, int flags, mode_t mode);
int __wrap_open(const char *path, int flags, mode_t mode) {
    if (strcmp(path, "/dev/kvm") != 0) return __real_open(path, flags, mode);
    errno = device->open_error;
    return device->open_error ? -1 : new_descriptor();
}

int __wrap_ioctl(int fd, unsigned long request, ...);
int __wrap_ioctl(int fd, unsigned long request, ...) {
    const struct kvm_run run = {.exit_reason = device->exit_reason};
    if (request == device->failing_request) {
        errno = EINVAL;
        return -1;
    }
    if (request == KVM_CREATE_VM || request == KVM_CREATE_VCPU) return new_descriptor();
    if (request == KVM_GET_VCPU_MMAP_SIZE) return sizeof run;
    if (request == KVM_RUN) assert_int_equal(pwrite(fd, &run, sizeof run, 0), sizeof run);
    return 0;
}

static void expect_result(struct device mock_device, int code, const char *text) {
    struct err err = {0};
    device = &mock_device;
    descriptor_count = 0;
    assert_int_equal(vm_check_kvm_works(&err), code);
    device = NULL;

    if (!strstr(err.text, text)) fail_msg("expected '%s', got '%s'", text, err.text);
    for (size_t i = 0; i < descriptor_count; i++)
        assert_int_equal(fcntl(descriptors[i], F_GETFD), -1);
}

static void test_kvm_is_probed(void **state) {
    (void) state;
#if defined __x86_64__
    expect_result((struct device){.exit_reason = KVM_EXIT_IO}, 0, "");
    expect_result((struct device){.exit_reason = KVM_EXIT_SHUTDOWN}, -ENOTSUP, "exit reason 8");
    expect_result((struct device){.open_error = ENOENT}, -ENOENT, "has no /dev/kvm");
    expect_result((struct device){.open_error = EACCES}, -EACCES, "/dev/kvm");

#define EXPECT_FAILURE(request)                                                                    \
    expect_result((struct device){0, KVM_EXIT_IO, (request)}, -ENOTSUP, #request)
    EXPECT_FAILURE(KVM_CREATE_VM);
    EXPECT_FAILURE(KVM_SET_USER_MEMORY_REGION);
    EXPECT_FAILURE(KVM_CREATE_VCPU);
    EXPECT_FAILURE(KVM_GET_VCPU_MMAP_SIZE);
    EXPECT_FAILURE(KVM_GET_SUPPORTED_CPUID);
    EXPECT_FAILURE(KVM_SET_CPUID2);
    EXPECT_FAILURE(KVM_GET_SREGS);
    EXPECT_FAILURE(KVM_SET_SREGS);
    EXPECT_FAILURE(KVM_SET_REGS);
    EXPECT_FAILURE(KVM_RUN);
#else
    expect_result((struct device){.exit_reason = KVM_EXIT_IO}, -ENOTSUP, "x86-64");
#endif
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_kvm_is_probed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
