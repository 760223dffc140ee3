// SPDX-License-Identifier: Apache-2.0
/* The machine that QEMU is asked for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "runtime/vm/qmp.h"
#include "runtime/vm/vmm.h"

/* All words of the command line, each followed by a space. */
static char *words(bool emulated) {
    Orlop__VmDisk disk = ORLOP__VM_DISK__INIT, *disks[] = {&disk};
    Orlop__VmTap tap = ORLOP__VM_TAP__INIT, *taps[] = {&tap};
    Orlop__VmOrder o = ORLOP__VM_ORDER__INIT;
    const struct vmm_ends ends = {.control = 4, .monitor = 5, .console = 6, .memory = -1};
    struct strv all = {0};
    o.cpus = 1;
    o.disk_rate_bytes = 4096;
    o.memory_bytes = 256 << 20;
    o.emulated = emulated;
    o.disks = disks;
    o.taps = taps;
    o.n_disks = o.n_taps = 1;
    assert_int_equal(vmm_qemu.arguments(&o, &ends, &all), 0);
    char *text = mem_strdup("");
    for (size_t i = 0; i < all.n; i++) {
        char *longer = mem_printf("%s%s ", text, all.v[i]);
        mem_free(text);
        text = longer;
    }
    strv_fini(&all);
    return text;
}

/* What a kernel measures while the host runs somebody else it can correct by the PM timer, which microvm lacks. */
static void test_an_emulated_machine_has_a_timer_to_measure_by(void **) {
    auto_free char *text = words(true);
    assert_non_null(strstr(text, " -M q35,"));
    assert_non_null(strstr(text, " virtio-blk-pci,"));
    assert_non_null(strstr(text, " virtio-net-pci,"));
    assert_non_null(strstr(text, " no_timer_check "));
    assert_null(strstr(text, "microvm"));
}

static void test_with_kvm_a_machine_has_next_to_nothing(void **) {
    auto_free char *text = words(false);
    assert_non_null(strstr(text, " -M microvm,"));
    assert_non_null(strstr(text, " virtio-blk-device,"));
    assert_null(strstr(text, "-pci"));
    assert_null(strstr(text, "tsc"));
}

static void test_kvm_guest_has_an_rtc_and_no_nested_virtualization(void **) {
    auto_free char *text = words(false);
    assert_non_null(strstr(text, ",rtc=on"));
    assert_non_null(strstr(text, " -cpu host,vmx=off,svm=off,pmu=off "));
}

static void test_guest_memory_is_not_offered_to_ksm(void **) {
    auto_free char *emulated = words(true), *kvm = words(false);
    assert_non_null(strstr(emulated, ",mem-merge=off"));
    assert_non_null(strstr(kvm, ",mem-merge=off"));
}

static int event(struct vmm_monitor *m, const char *name, struct err *err) {
    auto_free char *line = mem_printf("{\"event\": \"%s\", \"data\": {\"nospace\": true}}", name);
    return qmp_handle_line(m, line, strlen(line), err);
}

static void test_an_unrequested_stop_is_a_failure(void **) {
    struct vmm_monitor m = {.stop_requested = true};
    struct err err = {0};
    assert_int_equal(event(&m, "STOP", &err), 0);
    assert_int_equal(event(&m, "RESUME", &err), 0);
    assert_int_equal(event(&m, "STOP", &err), -EPROTO);
    assert_string_equal(err.text, "QEMU stopped the guest: KVM or a virtual device failed");
    assert_int_equal(event(&m, "BLOCK_IO_ERROR", &err), 0);
    assert_int_equal(event(&m, "STOP", &err), -EPROTO);
    assert_string_equal(err.text, "QEMU stopped the guest: the node's disk is full");
    assert_int_equal(event(&m, "SHUTDOWN", &err), 0);
    assert_int_equal(event(&m, "STOP", &err), 0);
}

/* tests/integration/microvm/vm_disks.sh measures the effect. */
static void test_disks_share_one_rate_limit(void **) {
    auto_free char *text = words(false);
    assert_non_null(
        strstr(text, ".group=disks,throttling.bps-read=4096,throttling.bps-write=4096,"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_emulated_machine_has_a_timer_to_measure_by),
        cmocka_unit_test(test_with_kvm_a_machine_has_next_to_nothing),
        cmocka_unit_test(test_kvm_guest_has_an_rtc_and_no_nested_virtualization),
        cmocka_unit_test(test_guest_memory_is_not_offered_to_ksm),
        cmocka_unit_test(test_an_unrequested_stop_is_a_failure),
        cmocka_unit_test(test_disks_share_one_rate_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
